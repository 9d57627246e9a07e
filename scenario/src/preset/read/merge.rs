//! The first stage: puts the values of `--set` into the document of the file, in their order.
//!
//! - A table is merged into a table, which keeps its other keys, except those that a new variant
//!   doesn't have.
//! - In an array of tables, a number, as in `expect.0.by`, changes that entry.
//! - In an array of tables, a key, as in `expect.by`, changes all entries.
//! - Anywhere else, the new value replaces the old one, if there was one.

use super::Draft;
use super::sources::Sources;
use crate::preset::check::SpannedValue;
use crate::preset::format::schema::{Variant, is_free_table, schema};
use crate::preset::model::variable::without_event_values;
use crate::preset::renamed::spelled_name;
use crate::values::toml_errors::{Diagnostic, Diagnostics, MAX_CANDIDATES, nearest};
use serde_json::Value;
use toml::Spanned;
use toml::de::{DeArray, DeString, DeTable, DeValue};

type Key<'t> = Spanned<DeString<'t>>;

pub(super) fn merge<'t>(sources: &'t Sources<'t>) -> Draft<'t> {
    let (mut document, syntax_errors) = sources.parse_file();
    let original = original_parts(&document, sources);
    let report = Diagnostics::default();

    for change in sources.parse_changes() {
        match change.content {
            Ok(table) if table.is_empty() => {
                let nothing = Diagnostic::new(change.span, "this changes nothing");
                report.add(nothing.label("write KEY=VALUE, as in relay.fan_out=5").warning());
            }
            Ok(table) => merge_table(&mut document, &table, schema(), &report),
            Err(errors) => report.add_all(errors),
        }
    }
    Draft { sources, original, syntax_errors, document, report }
}

/// Copies what later stages compare with the changed document: all of a built-in preset, but only
/// the tables with protocol parameters of a file, whose lists of links can take a gigabyte.
fn original_parts<'t>(document: &DeTable<'t>, sources: &Sources<'_>) -> DeTable<'t> {
    if sources.is_built_in() {
        return document.clone();
    }
    let parts = document.iter().filter(|(key, _)| matches!(&**key.get_ref(), "params" | "nodes"));
    parts.map(|(key, value)| (key.clone(), value.clone())).collect()
}

/// Merges `changes` into a TOML table recursively, and reports those that have no place in it.
pub(super) fn merge_table<'t>(
    table: &mut DeTable<'t>,
    changes: &DeTable<'t>,
    schema: &'static Value,
    report: &Diagnostics,
) {
    let variants = Variant::all(schema);
    switch_variant(table, changes, &variants);

    for (key, value) in changes {
        let name: &str = key.get_ref();
        if is_free_table(schema) && !table.contains_key(name) {
            warn_of_similar_parameter(table, key, report);
        }

        let schema =
            variants.iter().find_map(|variant| variant.property(name)).unwrap_or(&Value::Null);
        match (table.get_mut(name).map(Spanned::get_mut), value.get_ref()) {
            (Some(DeValue::Table(old)), DeValue::Table(new)) => {
                merge_table(old, new, schema, report)
            }
            (Some(DeValue::Array(entries)), DeValue::Table(new)) => {
                ArrayOfTables { name: key, entries, schema: &schema["items"], report }.merge(new);
            }
            _ => drop(table.insert(key.clone(), value.clone())),
        }
    }
}

/// If the changes switch a table to another variant, such as another kind of topology, removes the
/// keys that don't belong to the new variant.
fn switch_variant(table: &mut DeTable<'_>, changes: &DeTable<'_>, variants: &[Variant<'_>]) {
    // In a timeline, a fixed time replaces the event that an entry waits for.
    let replaces_event = changes.contains_key("at") && table.contains_key("when");
    let chosen = variants.iter().find(|variant| match variant.tag() {
        Some((tag, names)) => {
            let written = changes.get(tag).and_then(|value| value.get_ref().as_str());
            written.is_some_and(|written| spelled_name(written, &names).is_some())
        }
        None => replaces_event && variant.required().eq(["at"]),
    });

    if let Some(variant) = chosen {
        *table = std::mem::take(table)
            .into_iter()
            .filter(|(key, _)| variant.property(key.get_ref()).is_some())
            .collect();
    }

    // Without its event, the entry's note can't name that event's values.
    if replaces_event
        && let Some(DeValue::String(note)) = table.get_mut("note").map(Spanned::get_mut)
    {
        *note = without_event_values(note).into();
    }
}

/// Warns if a new parameter's name is similar to an existing one. Parameters can have any names, so
/// a misspelled one would otherwise go unnoticed.
fn warn_of_similar_parameter(table: &DeTable<'_>, key: &Key<'_>, report: &Diagnostics) {
    let known = table.keys().take(MAX_CANDIDATES).map(|known| known.get_ref().as_ref());
    if let Some(meant) = nearest(key.get_ref(), known) {
        let added =
            Diagnostic::new(key.span(), format!("this adds the parameter `{}`", key.get_ref()));
        report.add(added.label(format!("did you mean `{meant}`?")).warning());
    }
}

/// An array of the document whose entries are being changed.
struct ArrayOfTables<'a, 't> {
    /// The array's key, as it is written in the change.
    name: &'a Key<'t>,
    entries: &'a mut DeArray<'t>,
    /// The schema of one entry of the array.
    schema: &'static Value,
    report: &'a Diagnostics,
}

impl<'t> ArrayOfTables<'_, 't> {
    /// Merges `changes` into the array's entries. The keys for all entries are applied first, so
    /// that a numbered entry can differ.
    fn merge(&mut self, changes: &DeTable<'t>) {
        let mut for_all = Vec::new();
        let mut numbered = Vec::new();
        for (key, value) in changes {
            match key.get_ref().parse::<usize>() {
                Ok(number) => numbered.push((number, key, value)),
                Err(_) => for_all.push((key, value)),
            }
        }

        // Only one entry is looked at, so that the time to change an entry doesn't grow with the
        // array.
        if self.entries.first().is_some_and(|entry| !entry.get_ref().is_table()) {
            return self.report_not_tables();
        }
        if !for_all.is_empty() {
            self.merge_into_all(&for_all);
        }
        for (number, key, value) in numbered {
            self.merge_into_one(number, key, value);
        }
    }

    fn merge_into_all(&mut self, changes: &[(&Key<'t>, &SpannedValue<'t>)]) {
        if self.entries.is_empty() {
            for (key, _) in changes {
                let label = format!("`{}` is empty", self.name.get_ref());
                self.report.add(
                    Diagnostic::new(key.span(), "this changes nothing").label(label).warning(),
                );
            }
        }
        if self.entries.iter().any(|entry| !entry.get_ref().is_table()) {
            return self.report_not_tables();
        }

        // If some entries have a table, such as the `fault` of a timeline entry, a change inside it
        // skips the other entries, which would get an incomplete table.
        let needs_table: Vec<bool> = changes
            .iter()
            .map(|(key, value)| value.get_ref().is_table() && self.any_has(key))
            .collect();
        for entry in self.entries.iter_mut() {
            let DeValue::Table(entry) = entry.get_mut() else { continue };
            let mut own = DeTable::new();
            for (&(key, value), needs_table) in changes.iter().zip(&needs_table) {
                if !needs_table || entry.contains_key(key) {
                    own.insert(key.clone(), value.clone());
                }
            }
            merge_table(entry, &own, self.schema, self.report);
        }
    }

    fn any_has(&self, key: &Key<'_>) -> bool {
        let key: &str = key.get_ref();
        self.entries.iter().any(|entry| entry.get_ref().get(key).is_some())
    }

    fn merge_into_one(&mut self, number: usize, key: &Key<'t>, value: &SpannedValue<'t>) {
        let name = self.name.get_ref();
        let last = self.entries.len().checked_sub(1);
        match (self.entries.get_mut(number).map(Spanned::get_mut), value.get_ref()) {
            (Some(DeValue::Table(entry)), DeValue::Table(new)) => {
                merge_table(entry, new, self.schema, self.report)
            }
            (Some(DeValue::Table(_)), _) => {
                let label = format!("set one of its keys, as in {name}.{number}.KEY=VALUE");
                self.report.add(
                    Diagnostic::new(value.span(), format!("entry {number} of `{name}` is a table"))
                        .label(label),
                );
            }
            (Some(_), _) => self.report_not_tables(),
            (None, _) => {
                let label = last.map_or("the list is empty".to_owned(), |last| {
                    format!("its entries are numbered 0 to {last}")
                });
                let missing =
                    Diagnostic::new(key.span(), format!("`{name}` has no entry {number}"))
                        .label(label);
                self.report.add(missing.note(format!(
                    "to add an entry, set the whole array, as in '{name}=[{{ ... }}]'"
                )));
            }
        }
    }

    fn report_not_tables(&self) {
        let name = self.name.get_ref();
        let mistake =
            Diagnostic::new(self.name.span(), format!("`{name}` is not an array of tables"));
        self.report.add(mistake.label(format!("set the whole array, as in '{name}=[...]'")));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::model::claim::NEVER;
    use crate::preset::{Preset, When};
    use serde::Deserialize;

    #[test]
    fn change_of_a_part_applies_where_the_whole_exists() {
        let mut document =
            DeTable::parse("entry = [{ fault = { for = 1 } }, { note = 2 }]").unwrap().into_inner();
        for (change, expected) in [
            ("entry.fault.for = 5", "entry = [{ fault = { for = 5 } }, { note = 2 }]"),
            ("entry.note = 6", "entry = [{ fault = { for = 5 }, note = 6 }, { note = 6 }]"),
            (
                "entry.falt.for = 7",
                "entry = [{ fault = { for = 5 }, note = 6, falt = { for = 7 } }, { note = 6, falt \
                 = { for = 7 } }]",
            ),
        ] {
            merge_table(
                &mut document,
                DeTable::parse(change).unwrap().get_ref(),
                &Value::Null,
                &Diagnostics::default(),
            );
            let changed = toml::Table::deserialize(toml::Deserializer::from(Spanned::new(
                0..0,
                document.clone(),
            )))
            .unwrap();
            assert_eq!(changed, expected.parse().unwrap(), "{change}");
        }
    }

    fn changed(changes: &[&str]) -> Result<Preset, String> {
        let text = "title = ''\nabout = ''\nseed = 1\nduration = '1m'\nnodes.count = 2\ntopology \
                    = { kind = 'edges', edges = [['n0', 'n1']] }\nexpect = [{ what = 'same-tip' \
                    }, { what = 'synced' }]";
        let changes: Vec<_> = changes.iter().map(|change| (*change).to_owned()).collect();
        Preset::parse_with("two", text, &changes).map_err(|error| error.to_string())
    }

    #[test]
    fn change_of_an_entry_that_does_not_exist_is_a_mistake() {
        for (changes, parts) in [
            (
                &["expect.99.nonsense = 1"][..],
                ["`expect` has no entry 99", "--set:1:8", "numbered 0 to 1"],
            ),
            (&["expect.2.by = '5s'"], ["`expect` has no entry 2", "--set:1:8", "numbered 0 to 1"]),
            (
                &["expect = []", "expect.0.by = '5s'"],
                ["`expect` has no entry 0", "--set:2:8", "the list is empty"],
            ),
            (
                &["expect.1 = 5"],
                ["entry 1 of `expect` is a table", "--set:1:12", "expect.1.KEY=VALUE"],
            ),
            (
                &["topology.edges.0 = ['n1', 'n0']"],
                ["`edges` is not an array of tables", "--set:1:10", "the whole array"],
            ),
            (
                &["topology.edges.to = 'n1'"],
                ["`edges` is not an array of tables", "--set:1:10", "the whole array"],
            ),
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
        assert!(
            moment.scene.note.as_ref().unwrap().starts_with("-- has dropped -- for"),
            "{moment:?}"
        );
        assert_eq!(moment.scene.claims, [NEVER], "nobody knows whether there was a reorg");
        let own =
            built_in("partition-heal", &["timeline.4 = { at = '55s', note = 'Mine.' }"]).unwrap();
        assert!(
            own.story
                .iter()
                .any(|moment| moment.at.as_secs() == 55 && moment.scene.claims.is_empty())
        );
        // The next entry still follows this one.
        let named = preset
            .triggers
            .iter()
            .find(|trigger| trigger.name.as_deref() == Some("reorg"))
            .unwrap();
        assert_eq!((named.when, named.delay.as_secs(), &named.after), (When::Time, 55, &None));

        let all = built_in("world", &["timeline.at = '9s'"]).unwrap();
        assert!(
            all.story.len() == 6 && all.story.iter().all(|moment| moment.at.as_secs() == 9),
            "{:?}",
            all.story
        );
        assert!(
            all.story[1].scene.note.as_ref().unwrap().contains("{propagation}"),
            "the values of the whole run stay"
        );
        let both = built_in("world", &["timeline.1 = { at = '9s', when = 'reorg' }"]).unwrap_err();
        assert!(both.contains("cannot be used with"), "{both}");
    }

    #[test]
    fn fault_with_a_name_and_a_note_can_become_random() {
        let preset = built_in("partition-heal", &["timeline.2.every = '40s'"]).unwrap();
        assert_eq!(
            (preset.timeline.len(), preset.random_faults.len(), preset.warnings.len()),
            (0, 1, 0)
        );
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
        assert!(
            Preset::parse_with("own", &own, &honest.map(str::to_owned)).is_err(),
            "its author can correct it"
        );
    }

    #[test]
    fn new_parameter_with_a_similar_name_is_a_warning() {
        for (name, warnings) in [("batch", 0), ("bacth", 1), ("timeout", 0)] {
            assert_eq!(
                changed(&["params.batch = 1", &format!("params.{name} = 2")])
                    .unwrap()
                    .warnings
                    .len(),
                warnings,
                "{name}"
            );
        }
    }

    #[test]
    fn number_of_an_entry_can_have_leading_zeros() {
        let preset = changed(&["expect.01.by = '5s'"]).unwrap();
        assert_eq!(
            preset
                .expectations
                .iter()
                .map(|expectation| expectation.by.is_some())
                .collect::<Vec<_>>(),
            [false, true]
        );
    }

    #[test]
    fn change_without_effect_is_a_warning() {
        for (changes, part) in [
            (&["expect = []", "expect.by = '5s'"][..], "`expect` is empty"),
            (&["#seed = 2"], "--set:1:1"),
        ] {
            let warnings = changed(changes).unwrap().warnings;
            let [only] = &warnings[..] else { panic!("{warnings:?}") };
            assert!(only.contains("this changes nothing"), "{only}");
            assert!(only.contains(part), "{only}");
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
            assert_eq!(
                changed(&[&format!("timeline = [{{ {entry} }}]")]).unwrap().warnings.len(),
                warnings,
                "{entry}"
            );
        }
    }
}
