//! Fits the faults, notes and expectations of a built-in preset to the values of `--set`.
//!
//! The reader's ordinary checks find the conflicts. A time or a range of nodes is clamped to the value that its check suggests, and an
//! entry that is still invalid is skipped. That can invalidate the entries that wait for it, so the checks run until nothing changes.
//! The user's own values are never touched.

use crate::preset::check::document::SpannedValue;
use crate::values::toml_errors::{Diagnostic, Span};
use rumormill_node::small_map::SmallMap;
use toml::de::{DeArray, DeTable, DeValue};

/// The parts of a preset that give way.
const LISTS: [List; 5] = [
    List { path: &["timeline"], entry: Some("timeline entry"), keys: &["until", "nodes", "payers", "fault"] },
    List { path: &["expect"], entry: Some("expectation"), keys: &["by", "nodes"] },
    List { path: &["topology", "link"], entry: Some("link"), keys: &["from", "to"] },
    List { path: &["nodes", "group"], entry: None, keys: &["joins"] },
    List { path: &["adversary"], entry: None, keys: &[] },
];

/// An entry still makes sense without these.
const OPTIONAL_KEYS: [&str; 3] = ["select", "before", "starve"];

/// An array of tables.
struct List {
    path: &'static [&'static str],
    /// What an entry is called, if it can be skipped.
    entry: Option<&'static str>,
    /// The keys whose values can be clamped.
    keys: &'static [&'static str],
}

impl List {
    fn entries<'d, 'i>(&self, document: &'d mut DeTable<'i>) -> Option<&'d mut DeArray<'i>> {
        let mut table = document;
        for key in self.path {
            match table.get_mut(*key)?.get_mut() {
                DeValue::Table(inner) => table = inner,
                DeValue::Array(entries) => return Some(entries),
                _ => break,
            }
        }
        None
    }
}

#[derive(Default)]
pub(crate) struct Adjustments {
    /// Where the skipped entries are written.
    pub skipped: Vec<Span>,
    /// By position in the file.
    changes: SmallMap<usize, Adjustment>,
}

struct Adjustment {
    cause: String,
    effect: String,
}

impl Adjustments {
    pub(crate) fn warning(&self, name: &str, text: &str) -> Option<String> {
        if self.changes.is_empty() {
            return None;
        }
        let mut warning = format!("warning: {name} was adjusted to fit the changed values (see `rumormill preset show {name}`):");
        for (position, Adjustment { cause, effect }) in &self.changes {
            let line = text[..*position].matches('\n').count() + 1;
            warning += &format!("\n  line {line}: {cause}, so {effect}");
        }
        Some(warning)
    }

    /// Resolves a conflict if it is in this list, and returns what was done.
    fn resolve(&mut self, list: &List, document: &mut DeTable<'_>, conflict: &Diagnostic, file_length: usize) -> Option<String> {
        let entries = list.entries(document)?;
        let entry = entries.iter_mut().find(|entry| spans(entry).contains(&conflict.span))?;
        let entry_span = entry.span();
        let is_untouched = spans(entry).iter().all(|span| span.end <= file_length);
        let DeValue::Table(table) = entry.get_mut() else { return None };

        for key in OPTIONAL_KEYS {
            if table.get(key).is_some_and(|value| value.span() == conflict.span) {
                table.remove(key);
                return Some(format!("`{key}` is skipped"));
            }
        }

        if let Some(clamped) = &conflict.clamped {
            for key in list.keys {
                if let Some(value) = table.get_mut(*key).and_then(|value| find(value, &conflict.span))
                    && value.as_str() != Some(clamped)
                {
                    *value = DeValue::String(clamped.clone().into());
                    return Some(format!("the value becomes {clamped:?}"));
                }
            }
        }

        // Otherwise the mistake may be in the user's change, and skipping the entry would hide it.
        if !is_untouched {
            return None;
        }
        let noun = list.entry?;
        *entries = entries.iter().filter(|entry| entry.span() != entry_span).cloned().collect();
        self.skipped.push(entry_span);
        Some(format!("this {noun} is skipped"))
    }
}

/// Adjusts a document until `check` finds no more mistakes that can be resolved. The user's values are behind `file_length`.
pub(crate) fn fit<'i>(
    document: &mut DeTable<'i>,
    file_length: usize,
    check: impl Fn(&DeTable<'i>) -> Vec<Diagnostic>,
) -> Adjustments {
    let mut adjustments = Adjustments::default();
    'check: loop {
        for conflict in check(document).into_iter().filter(|mistake| mistake.span.end <= file_length) {
            if let Some(effect) = LISTS.iter().find_map(|list| adjustments.resolve(list, document, &conflict, file_length)) {
                // If clamping has left nothing of a value, its first conflict is the cause.
                let cause = adjustments.changes.remove(&conflict.span.start).map_or(conflict.what, |first| first.cause);
                adjustments.changes.insert(conflict.span.start, Adjustment { cause, effect });
                // The other mistakes may have followed from this one.
                continue 'check;
            }
        }
        return adjustments;
    }
}

/// Where a value is written, and each key and value in it.
fn spans(value: &SpannedValue<'_>) -> Vec<Span> {
    let mut all = vec![value.span()];
    match value.get_ref() {
        DeValue::Array(items) => all.extend(items.iter().flat_map(spans)),
        DeValue::Table(table) => {
            for (key, value) in table {
                all.push(key.span());
                all.extend(spans(value));
            }
        }
        _ => {}
    }
    all
}

/// The part of a value that is written at this place.
fn find<'d, 'i>(value: &'d mut SpannedValue<'i>, span: &Span) -> Option<&'d mut DeValue<'i>> {
    if value.span() == *span {
        return Some(value.get_mut());
    }
    match value.get_mut() {
        DeValue::Array(items) => items.iter_mut().find_map(|item| find(item, span)),
        DeValue::Table(table) => table.iter_mut().find_map(|(_, value)| find(value, span)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::preset::{Preset, PresetError};
    use std::time::Duration;

    fn changed(name: &str, change: &str) -> Result<Preset, PresetError> {
        Preset::find_with(name, &[change.to_owned()])
    }

    #[test]
    fn times_are_clamped_to_the_run() {
        let preset = changed("partition-heal", "duration = '40s'").unwrap();
        let end = Some(Duration::from_secs(40));
        assert_eq!(preset.timeline[0].end(), end);
        assert!(preset.expectations.iter().all(|expectation| expectation.time() <= end));
        assert!(preset.warnings.concat().contains("the value becomes \"10s\""), "{:?}", preset.warnings);
        assert_eq!(changed("tristream", "duration = '40s'").unwrap().random_faults[0].until, end);
    }

    #[test]
    fn ranges_are_clamped_to_the_nodes_that_are_left() {
        let preset = changed("tristream", "nodes.count = 4").unwrap();
        assert_eq!(preset.random_faults[0].fault.kind.to_string(), "partition n0..n1 | n2..n3");
        let preset = changed("eclipse", "adversary.nodes = 'n0..n8,n28'").unwrap();
        assert_eq!(preset.expectations[1].nodes.to_string(), "n9..n27, n29");
    }

    #[test]
    fn what_is_left_empty_is_skipped() {
        assert_eq!(changed("tristream", "nodes.count = 2").unwrap().random_faults, []);
        assert_eq!(changed("partition-heal", "duration = '30s'").unwrap().timeline, []);

        let preset = changed("eclipse", "duration = '299s'").unwrap();
        assert_eq!(preset.expectations.len(), 2);
        assert_eq!(preset.skipped_expectations, [Preset::find("eclipse").unwrap().expectations[0].to_string()]);
        assert_eq!(changed("eclipse", "duration = '5m'").unwrap().expectations.len(), 3);
    }

    #[test]
    fn mistakes_in_the_users_values_are_refused() {
        for change in ["timeline.4.until = '4m'", "expect.0.nodes = 'n6'", "expect.0.at_most = 1", "expect.1.what = 'height'"] {
            assert!(changed("tristream", change).is_err(), "{change}");
        }
    }
}
