//! Applies the changes of `--set` to a preset, before it is checked.

use crate::preset::format::schema::{Variant, is_free_table};
use crate::preset::model::claim::NEVER;
use crate::preset::model::variable::without_event_values;
use crate::values::toml_errors::{Diagnostic, Report, nearest};
use serde_json::Value;
use std::collections::BTreeSet;
use toml::Spanned;
use toml::de::{DeArray, DeString, DeTable, DeValue};

/// Replaces the values of a table. Tables in it keep their other keys. Reports changes that have no place in it.
pub(crate) fn apply<'i>(table: &mut DeTable<'i>, changes: &DeTable<'i>, schema: &'static Value, report: &Report) {
    let variants = Variant::all(schema);
    let has_tag = |(tag, name)| changes.get(tag).is_some_and(|value| value.get_ref().as_str() == Some(name));
    // In a timeline, a fixed time replaces the event that an entry waits for.
    let replaces_event = changes.contains_key("at") && table.contains_key("when");
    let is_chosen = |variant: &&Variant<'static>| match variant.tag() {
        Some(tag) => has_tag(tag),
        None => replaces_event && variant.required().eq(["at"]),
    };
    if let Some(variant) = variants.iter().find(is_chosen) {
        // Such as another kind of topology: the keys of the old one do not belong to it.
        *table = std::mem::take(table).into_iter().filter(|(key, _)| variant.property(key.get_ref()).is_some()).collect();
    }
    if replaces_event && let Some(DeValue::String(note)) = table.get_mut("note").map(Spanned::get_mut) {
        *note = without_event_values(note).into();
    }
    for (key, value) in changes {
        if is_free_table(schema)
            && !table.contains_key(key.get_ref().as_ref())
            && let Some(meant) = nearest(key.get_ref(), table.keys().map(|known| known.get_ref().as_ref()))
        {
            let added = Diagnostic::new(key.span(), format!("this adds the parameter `{}`", key.get_ref()));
            report.add(added.label(format!("did you mean `{meant}`?")).warning());
        }
        let schema = variants.iter().find_map(|variant| variant.property(key.get_ref())).unwrap_or(&Value::Null);
        match (table.get_mut(key.get_ref().as_ref()).map(Spanned::get_mut), value.get_ref()) {
            (Some(DeValue::Table(old)), DeValue::Table(new)) => apply(old, new, schema, report),
            (Some(DeValue::Array(old)), DeValue::Table(new)) => apply_to_list(key, old, new, &schema["items"], report),
            _ => drop(table.insert(key.clone(), value.clone())),
        }
    }
}

/// In an array of tables, a change applies to the entry with the given number (`expect.0.at_most`), or to all (`expect.at_most`).
fn apply_to_list<'i>(
    name: &Spanned<DeString<'i>>,
    list: &mut DeArray<'i>,
    changes: &DeTable<'i>,
    schema: &'static Value,
    report: &Report,
) {
    let (span, name) = (name.span(), name.get_ref());
    let entries = list.iter_mut().map(|entry| if let DeValue::Table(entry) = entry.get_mut() { Some(entry) } else { None });
    let Some(mut entries) = entries.collect::<Option<Vec<_>>>() else {
        let label = format!("set the whole array, as in '{name}=[...]'");
        return report.add(Diagnostic::new(span, format!("`{name}` is not an array of tables")).label(label));
    };
    let number = |key: &str| key.parse::<usize>().ok();
    let known: BTreeSet<String> = entries.iter().flat_map(|entry| entry.keys().map(|key| key.get_ref().to_string())).collect();
    for entry in &mut entries {
        // Where only some entries have a table, such as the faults of a timeline, the others do not get a part of one.
        let applies = |key: &str, value: &DeValue<'_>| {
            number(key).is_none() && (!value.is_table() || entry.contains_key(key) || !known.contains(key))
        };
        let general = changes.clone().into_iter().filter(|(key, value)| applies(key.get_ref(), value.get_ref())).collect();
        apply(entry, &general, schema, report);
    }
    let last = entries.len().checked_sub(1);
    for (key, value) in changes {
        let Some(number) = number(key.get_ref()) else {
            if last.is_none() {
                report.add(Diagnostic::new(key.span(), "this changes nothing").label(format!("`{name}` is empty")).warning());
            }
            continue;
        };
        match (entries.get_mut(number), value.get_ref()) {
            (Some(entry), DeValue::Table(new)) => apply(entry, new, schema, report),
            (Some(_), _) => {
                let label = format!("set one of its keys, as in {name}.{number}.KEY=VALUE");
                report.add(Diagnostic::new(value.span(), format!("entry {number} of `{name}` is a table")).label(label));
            }
            (None, _) => {
                let label = last.map_or("the list is empty".to_owned(), |last| format!("its entries are numbered 0 to {last}"));
                let missing = Diagnostic::new(key.span(), format!("`{name}` has no entry {number}")).label(label);
                report.add(missing.note(format!("to add an entry, set the whole array, as in '{name}=[{{ ... }}]'")));
            }
        }
    }
}

/// Keeps the claims of a built-in preset in step with its notes. `original` is the document before the changes.
///
/// A note of the user's needs none of them. A built-in note reports the event that its entry waits for, so if a change has replaced
/// that event, the note gets a claim that never holds.
pub(crate) fn update_claims(original: &DeTable<'_>, changed: &mut DeTable<'_>) {
    let Some(before) = original.get("timeline").and_then(|list| list.get_ref().as_array()) else { return };
    let Some(DeValue::Array(after)) = changed.get_mut("timeline").map(Spanned::get_mut) else { return };

    for (old, new) in before.iter().zip(after.iter_mut()) {
        let old = old.get_ref();
        let Some(note) = old.get("note") else { continue };
        let DeValue::Table(entry) = new.get_mut() else { continue };
        let is_kept = |key: &str| entry.get(key).map(Spanned::span) == old.get(key).map(Spanned::span);
        if !is_kept("if") {
            continue;
        }

        let event = old.get("when").and_then(|event| event.get_ref().as_str());
        let has_lost_event = event.is_some() && event != entry.get("when").and_then(|event| event.get_ref().as_str());
        if !is_kept("note") {
            entry.remove("if");
        } else if has_lost_event {
            let mut claims = DeArray::new();
            claims.push(Spanned::new(note.span(), DeValue::String(NEVER.into())));
            entry.insert(Spanned::new(note.span(), "if".into()), Spanned::new(note.span(), DeValue::Array(claims)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::{Preset, When};
    use serde::Deserialize;

    #[test]
    fn change_of_a_part_applies_where_the_whole_exists() {
        let mut document = DeTable::parse("entry = [{ fault = { for = 1 } }, { note = 2 }]").unwrap().into_inner();
        for (change, expected) in [
            ("entry.fault.for = 5", "entry = [{ fault = { for = 5 } }, { note = 2 }]"),
            ("entry.note = 6", "entry = [{ fault = { for = 5 }, note = 6 }, { note = 6 }]"),
            (
                "entry.falt.for = 7",
                "entry = [{ fault = { for = 5 }, note = 6, falt = { for = 7 } }, { note = 6, falt = { for = 7 } }]",
            ),
        ] {
            apply(&mut document, DeTable::parse(change).unwrap().get_ref(), &Value::Null, &Report::default());
            let changed = toml::Table::deserialize(toml::Deserializer::from(Spanned::new(0..0, document.clone()))).unwrap();
            assert_eq!(changed, expected.parse().unwrap(), "{change}");
        }
    }

    fn changed(changes: &[&str]) -> Result<Preset, String> {
        let text = "title = ''\nabout = ''\nseed = 1\nduration = '1m'\nnodes.count = 2\n\
                    topology = { kind = 'edges', edges = [['n0', 'n1']] }\nexpect = [{ what = 'same-tip' }, { what = 'synced' }]";
        let changes: Vec<_> = changes.iter().map(|change| (*change).to_owned()).collect();
        Preset::parse_with("two", text, &changes).map_err(|error| error.to_string())
    }

    #[test]
    fn change_of_an_entry_that_does_not_exist_is_a_mistake() {
        for (changes, parts) in [
            (&["expect.99.nonsense = 1"][..], ["`expect` has no entry 99", "--set:1:8", "numbered 0 to 1"]),
            (&["expect.2.by = '5s'"], ["`expect` has no entry 2", "--set:1:8", "numbered 0 to 1"]),
            (&["expect = []", "expect.0.by = '5s'"], ["`expect` has no entry 0", "--set:2:8", "the list is empty"]),
            (&["expect.1 = 5"], ["entry 1 of `expect` is a table", "--set:1:12", "expect.1.KEY=VALUE"]),
            (&["topology.edges.0 = ['n1', 'n0']"], ["`edges` is not an array of tables", "--set:1:10", "the whole array"]),
            (&["topology.edges.to = 'n1'"], ["`edges` is not an array of tables", "--set:1:10", "the whole array"]),
        ] {
            let error = changed(changes).unwrap_err();
            assert!(parts.iter().all(|part| error.contains(part)), "{error}");
        }
    }

    fn built_in(name: &str, changes: &[&str]) -> Result<Preset, String> {
        let changes: Vec<_> = changes.iter().map(|change| (*change).to_owned()).collect();
        Preset::find_with(name, &changes).map_err(|error| error.to_string())
    }

    #[test]
    fn time_replaces_the_event_of_an_entry() {
        let preset = built_in("partition-heal", &["timeline.5.at = '55s'"]).unwrap();
        let moment = preset.story.iter().find(|moment| moment.at.as_secs() == 55).unwrap();
        assert!(moment.scene.note.as_ref().unwrap().starts_with("-- has dropped -- for"), "{moment:?}");
        assert_eq!(moment.scene.claims, [NEVER], "nobody knows whether there was a reorg");
        let own = built_in("partition-heal", &["timeline.4 = { at = '55s', note = 'Mine.' }"]).unwrap();
        assert!(own.story.iter().any(|moment| moment.at.as_secs() == 55 && moment.scene.claims.is_empty()));
        // The next entry still follows this one.
        let named = preset.triggers.iter().find(|trigger| trigger.name.as_deref() == Some("reorg")).unwrap();
        assert_eq!((named.when, named.delay.as_secs(), &named.after), (When::Time, 55, &None));

        let all = built_in("world", &["timeline.at = '9s'"]).unwrap();
        assert!(all.story.len() == 4 && all.story.iter().all(|moment| moment.at.as_secs() == 9), "{:?}", all.story);
        assert!(all.story[1].scene.note.as_ref().unwrap().contains("{propagation}"), "the values of the whole run stay");
        let both = built_in("world", &["timeline.1 = { at = '9s', when = 'reorg' }"]).unwrap_err();
        assert!(both.contains("cannot be used with"), "{both}");
    }

    #[test]
    fn fault_with_a_name_and_a_note_can_become_random() {
        let preset = built_in("partition-heal", &["timeline.2.every = '40s'"]).unwrap();
        assert_eq!((preset.timeline.len(), preset.random_faults.len(), preset.warnings.len()), (0, 1, 0));
        assert!(preset.story.iter().any(|moment| moment.at.as_secs() == 30), "{:?}", preset.story);
    }

    #[test]
    fn story_of_a_built_in_preset_gives_way_to_changes() {
        let honest = ["adversary = []", "expect = []"];
        let preset = built_in("spam", &honest).unwrap();
        assert!(preset.warnings.concat().contains("is skipped"), "{:?}", preset.warnings);
        assert!(built_in("spam", &["nodes.count = 13"]).unwrap().warnings.is_empty());
        assert!(built_in("spam", &["timeline.0.select = 'n99'"]).unwrap_err().contains("n99"));
        let own = Preset::text("spam").unwrap().replace("floods", "spams");
        assert!(Preset::parse_with("own", &own, &honest.map(str::to_owned)).is_err(), "its author can correct it");
    }

    #[test]
    fn new_parameter_with_a_similar_name_is_a_warning() {
        for (name, warnings) in [("batch", 0), ("bacth", 1), ("timeout", 0)] {
            assert_eq!(changed(&["params.batch = 1", &format!("params.{name} = 2")]).unwrap().warnings.len(), warnings, "{name}");
        }
    }

    #[test]
    fn number_of_an_entry_can_have_leading_zeros() {
        let preset = changed(&["expect.01.by = '5s'"]).unwrap();
        assert_eq!(preset.expectations.iter().map(|expectation| expectation.by.is_some()).collect::<Vec<_>>(), [false, true]);
    }

    #[test]
    fn change_without_effect_is_a_warning() {
        for (changes, part) in [(&["expect = []", "expect.by = '5s'"][..], "`expect` is empty"), (&["#seed = 2"], "--set:1:1")] {
            let warnings = changed(changes).unwrap().warnings;
            assert!(
                matches!(&warnings[..], [only] if only.contains("this changes nothing") && only.contains(part)),
                "{warnings:?}"
            );
        }
    }

    #[test]
    fn misspelled_placeholder_is_a_warning() {
        for (entry, warnings) in [
            ("at = '1s', note = '{heigth}'", 1),
            ("at = '1s', note = '{depth}'", 1),
            ("when = 'reorg', note = '{Depth} {block_p59} { height }'", 3),
            ("at = '1s', note = '{height} {} {1, 2}'", 0),
        ] {
            assert_eq!(changed(&[&format!("timeline = [{{ {entry} }}]")]).unwrap().warnings.len(), warnings, "{entry}");
        }
    }
}
