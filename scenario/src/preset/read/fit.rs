//! The third stage: checks the document, and fits the faults, notes and expectations of a built-in
//! preset to the values of `--set`.
//!
//! Users cannot edit a built-in preset, so its entries give way. The user's own values and files
//! are never touched. The ordinary checks find the conflicts, and each gets the first [`Remedy`]
//! that applies to it.
//!
//! A *conflict* is a mistake that the checks find in the preset's own text after the changes.
//! A remedy can cause or cure other conflicts: a skipped entry leaves those that wait for it
//! without their event. So the stage works in rounds, until a check finds nothing that it can
//! resolve. That check has the result, and without conflicts it is the only one.

use super::Draft;
use super::sources::{Origin, Sources};
use crate::catalogue::Figure;
use crate::preset::check::{SpannedValue, check};
use crate::preset::model::claim::NEVER;
use crate::preset::{Expectation, Preset};
use crate::values::toml_errors::{Diagnostic, Diagnostics, Span};
use std::collections::BTreeMap;
use toml::Spanned;
use toml::de::{DeArray, DeTable, DeValue};

/// The arrays of a built-in preset whose entries may be adjusted to fit `--set`. A mistake in one
/// of them can cause mistakes in those after it.
const ADJUSTABLE_ARRAYS: [AdjustableArray; 5] = [
    AdjustableArray {
        path: &["topology", "link"],
        noun: Some("link"),
        clampable_keys: &["from", "to"],
    },
    AdjustableArray { path: &["adversary"], noun: None, clampable_keys: &[] },
    AdjustableArray { path: &["nodes", "group"], noun: None, clampable_keys: &["joins"] },
    AdjustableArray {
        path: &["timeline"],
        noun: Some("timeline entry"),
        clampable_keys: &["until", "nodes", "payers", "fault"],
    },
    AdjustableArray {
        path: &["expect"],
        noun: Some("expectation"),
        clampable_keys: &["by", "nodes"],
    },
];

/// The keys that can be dropped from an entry to resolve a conflict, because it still makes sense
/// without them.
const OPTIONAL_KEYS: [&str; 3] = ["select", "before", "starve"];

/// Checks the document, and adjusts a built-in preset's entries to the user's changes. Returns the
/// preset, or `None` if mistakes prevent building one.
pub(super) fn fit(draft: &mut Draft<'_>) -> Option<Preset> {
    let sources = draft.sources;
    if sources.changes.is_empty() || !sources.is_built_in() {
        return check(&draft.document, sources.file_name, &draft.report);
    }

    update_claims(&draft.original, &mut draft.document);
    follow_confirmations(&draft.original, &mut draft.document);
    let mut adjustments = Adjustments::default();
    loop {
        let found = Diagnostics::default();
        let preset = check(&draft.document, sources.file_name, &found);
        let mut conflicts = found.errors();
        if let Some(preset) = &preset
            && conflicts.is_empty()
        {
            conflicts = outdated_expectations(draft, preset);
        }

        if !adjustments.resolve_round(draft, &conflicts) {
            draft.report.add_all(found.into_diagnostics());
            return preset.map(|preset| adjustments.add_warning_to(preset, draft));
        }
    }
}

/// Returns a conflict for each expectation that only restates a setting which the changes have
/// replaced.
fn outdated_expectations(draft: &Draft<'_>, preset: &Preset) -> Vec<Diagnostic> {
    let Some(tables) = draft.document.get("expect").and_then(|list| list.get_ref().as_array())
    else {
        return Vec::new();
    };

    let mut conflicts = Vec::new();
    for (expectation, table) in preset.expectations.iter().zip(tables) {
        if let Some(cause) = replaced_setting(expectation, &draft.original, preset) {
            conflicts.push(Diagnostic::new(table.span(), cause));
        }
    }
    conflicts
}

/// Returns why an expectation is obsolete, if it only restates a setting that has been changed. An
/// exact number of peers restates the topology, and a height that the prepared chain has reached
/// restates its length. All other expectations are about what the nodes achieve, which a change may
/// well spoil.
fn replaced_setting(
    expectation: &Expectation,
    original: &DeTable<'_>,
    preset: &Preset,
) -> Option<String> {
    let bound = expectation.at_least? as u64;
    match expectation.what.figure()? {
        Figure::SelectedPeers if expectation.at_least == expectation.at_most => {
            let mut peers = vec![0; preset.nodes.count as usize];
            for (from, to) in preset.edges() {
                peers[from as usize] += 1;
                peers[to as usize] += 1;
            }

            let is_replaced =
                preset.nodes.seek_peers() || peers.iter().any(|count| *count != bound);
            is_replaced.then(|| format!("the nodes no longer have {bound} peers each"))
        }
        Figure::SelectedHeight => {
            let prepared = integer(original.get("chain")?.get_ref().get("blocks")?)?;
            let is_replaced = bound == prepared && u64::from(preset.chain.blocks) < prepared;
            is_replaced.then(|| format!("the chain no longer starts with {prepared} blocks"))
        }
        _ => None,
    }
}

/// Updates the claims in a built-in preset's timeline, the `if` conditions of its notes, after
/// `--set` changes. `original` is the document before the changes.
///
/// A note that the user has replaced loses its claims. A built-in note reports the event that its
/// entry waits for, so if a change has replaced that event, the note gets a claim that never holds.
fn update_claims(original: &DeTable<'_>, changed: &mut DeTable<'_>) {
    let Some(before) = original.get("timeline").and_then(|list| list.get_ref().as_array()) else {
        return;
    };
    let Some(DeValue::Array(after)) = changed.get_mut("timeline").map(Spanned::get_mut) else {
        return;
    };

    for (old, new) in before.iter().zip(after.iter_mut()) {
        let old = old.get_ref();
        let Some(note) = old.get("note") else { continue };
        let DeValue::Table(entry) = new.get_mut() else { continue };
        // A value that no change has replaced still has its position in the file.
        let is_kept =
            |key: &str| entry.get(key).map(Spanned::span) == old.get(key).map(Spanned::span);
        if !is_kept("if") {
            continue;
        }

        let event = old.get("when").and_then(|event| event.get_ref().as_str());
        let has_lost_event = event.is_some()
            && event != entry.get("when").and_then(|event| event.get_ref().as_str());
        if !is_kept("note") {
            entry.remove("if");
        } else if has_lost_event {
            let mut claims = DeArray::new();
            claims.push(Spanned::new(note.span(), DeValue::String(NEVER.into())));
            entry.insert(
                Spanned::new(note.span(), "if".into()),
                Spanned::new(note.span(), DeValue::Array(claims)),
            );
        }
    }
}

/// Updates the notes that call a payment safe, so that they wait for as many confirmations as the
/// double spend's victim does.
fn follow_confirmations<'i>(original: &DeTable<'i>, changed: &mut DeTable<'i>) {
    let Some(before) = victims_confirmations(original).and_then(integer) else { return };
    let Some(after) =
        victims_confirmations(changed).filter(|after| integer(after) > Some(0)).cloned()
    else {
        return;
    };
    let Some(entries) = original.get("timeline").and_then(|list| list.get_ref().as_array()) else {
        return;
    };
    let Some(DeValue::Array(changed_entries)) = changed.get_mut("timeline").map(Spanned::get_mut)
    else {
        return;
    };

    for (old, new) in entries.iter().zip(changed_entries.iter_mut()) {
        let old = old.get_ref();
        let Some(threshold) = old.get("at_least") else { continue };
        let is_confirmation =
            old.get("when").and_then(|event| event.get_ref().as_str()) == Some("confirmed");
        if !is_confirmation || old.get("fault").is_some() || integer(threshold) != Some(before) {
            continue;
        }

        // The threshold is looked up by its position in the file, so one that the user has replaced
        // isn't found, and stays.
        if let Some(value) = find_by_span(new, &threshold.span()) {
            value.clone_from(after.get_ref());
        }
    }
}

fn victims_confirmations<'d, 'i>(document: &'d DeTable<'i>) -> Option<&'d SpannedValue<'i>> {
    document.get("adversary")?.get_ref().as_array()?.first()?.get_ref().get("confirmations")
}

fn integer(value: &SpannedValue<'_>) -> Option<u64> {
    let integer = value.get_ref().as_integer()?;
    u64::from_str_radix(integer.as_str(), integer.radix()).ok()
}

/// An array of tables in a built-in preset whose entries may be adjusted to fit `--set`.
struct AdjustableArray {
    path: &'static [&'static str],
    /// The noun for an entry of this array in warnings, or `None` if its entries can't be skipped.
    noun: Option<&'static str>,
    /// The keys of an entry whose values can be clamped to resolve a conflict.
    clampable_keys: &'static [&'static str],
}

/// A way to resolve a conflict between a built-in preset and `--set`. The variants are ordered from
/// the mildest to the harshest.
enum Remedy {
    /// Remove one of the [`OPTIONAL_KEYS`].
    DropKey(&'static str),
    /// Replace an out-of-range time or range of nodes with this value, which the preset's
    /// validation suggests.
    Clamp(String),
    /// Remove the whole entry. Holds the noun for it, for the warning.
    Skip(&'static str),
}

/// A conflict in one entry of a preset's array, with the remedy that was chosen for it.
struct Fix<'c> {
    index: usize,
    conflict: &'c Diagnostic,
    remedy: Remedy,
}

impl AdjustableArray {
    fn entries<'d, 't>(&self, document: &'d mut DeTable<'t>) -> Option<&'d mut DeArray<'t>> {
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

    /// Chooses the fixes for one round of conflicts, in the order of the entries.
    ///
    /// An entry gets only one, because its other conflicts may follow from the first. Skipping
    /// waits until no milder remedy is left, which might save the entry.
    fn plan<'c>(
        &self,
        entries: &mut DeArray<'_>,
        conflicts: &[&'c Diagnostic],
        sources: &Sources<'_>,
    ) -> Vec<Fix<'c>> {
        let mut fixes = Vec::new();
        for (index, entry) in entries.iter_mut().enumerate() {
            let spans = all_spans(entry);
            let is_untouched = spans.iter().all(|span| sources.origin(span) == Origin::File);
            let mut own =
                conflicts.iter().copied().filter(|conflict| spans.contains(&conflict.span));
            fixes.extend(own.find_map(|conflict| {
                Some(Fix { index, conflict, remedy: self.remedy(entry, conflict, is_untouched)? })
            }));
        }

        if fixes.iter().any(Fix::is_mild) {
            fixes.retain(Fix::is_mild);
        }
        fixes
    }

    fn remedy(
        &self,
        entry: &mut SpannedValue<'_>,
        conflict: &Diagnostic,
        is_untouched: bool,
    ) -> Option<Remedy> {
        let DeValue::Table(table) = entry.get_mut() else { return None };
        for key in OPTIONAL_KEYS {
            if table.get(key).is_some_and(|value| value.span() == conflict.span) {
                return Some(Remedy::DropKey(key));
            }
        }

        if let Some(clamped) = &conflict.clamped {
            for key in self.clampable_keys {
                if let Some(value) =
                    table.get_mut(*key).and_then(|value| find_by_span(value, &conflict.span))
                    && value.as_str() != Some(clamped)
                {
                    return Some(Remedy::Clamp(clamped.clone()));
                }
            }
        }

        // An entry that the user has changed is never skipped: the mistake may be in that change,
        // and skipping would hide it.
        if is_untouched { self.noun.map(Remedy::Skip) } else { None }
    }
}

impl Fix<'_> {
    fn is_mild(&self) -> bool {
        !matches!(self.remedy, Remedy::Skip(_))
    }
}

/// The adjustments that were made to a built-in preset to fit `--set`, for the warning about them.
#[derive(Default)]
struct Adjustments {
    /// The positions in the file of the entries that were skipped.
    skipped: Vec<Span>,
    by_position: BTreeMap<usize, Adjustment>,
}

struct Adjustment {
    cause: String,
    effect: String,
}

impl Adjustments {
    /// Applies one round of fixes to the first of the [`ADJUSTABLE_ARRAYS`] that has conflicts
    /// which can be resolved. Returns false if no array has any.
    fn resolve_round(&mut self, draft: &mut Draft<'_>, mistakes: &[Diagnostic]) -> bool {
        let sources = draft.sources;
        let conflicts: Vec<_> = mistakes
            .iter()
            .filter(|mistake| sources.origin(&mistake.span) == Origin::File)
            .collect();
        for array in &ADJUSTABLE_ARRAYS {
            let Some(entries) = array.entries(&mut draft.document) else { continue };
            let fixes = array.plan(entries, &conflicts, sources);
            if fixes.is_empty() {
                continue;
            }

            // Backwards, so that skipping an entry doesn't move those that still have to be fixed.
            for fix in fixes.into_iter().rev() {
                self.apply(fix, entries);
            }
            return true;
        }
        false
    }

    fn apply(&mut self, fix: Fix<'_>, entries: &mut DeArray<'_>) {
        let Fix { index, conflict, remedy } = fix;
        let effect = match remedy {
            Remedy::DropKey(key) => {
                if let DeValue::Table(table) = entries.as_mut()[index].get_mut() {
                    table.remove(key);
                }
                format!("`{key}` is skipped")
            }
            Remedy::Clamp(clamped) => {
                if let Some(value) = find_by_span(&mut entries.as_mut()[index], &conflict.span) {
                    *value = DeValue::String(clamped.clone().into());
                }
                format!("the value becomes {clamped:?}")
            }
            Remedy::Skip(noun) => {
                let skipped = entries[index].span();
                *entries =
                    entries.iter().filter(|entry| entry.span() != skipped).cloned().collect();
                self.skipped.push(skipped);
                format!("this {noun} is skipped")
            }
        };

        // A value that is adjusted again, because clamping has left nothing of it, keeps the cause
        // of its first conflict.
        let first = self.by_position.remove(&conflict.span.start);
        let cause = first.map_or_else(|| conflict.what.clone(), |first| first.cause);
        self.by_position.insert(conflict.span.start, Adjustment { cause, effect });
    }

    fn add_warning_to(&self, mut preset: Preset, draft: &Draft<'_>) -> Preset {
        if !self.by_position.is_empty() {
            preset.warnings.push(self.warning(draft.sources));
            preset.skipped_expectations = self.skipped_expectations(draft).unwrap_or_default();
        }
        preset
    }

    fn warning(&self, sources: &Sources<'_>) -> String {
        let name = sources.file_name;
        let mut warning = format!(
            "warning: {name} was adjusted to fit the changed values (see `rumormill preset show \
             {name}`):"
        );
        for (position, Adjustment { cause, effect }) in &self.by_position {
            let line = sources.file[..*position].matches('\n').count() + 1;
            warning += &format!("\n  line {line}: {cause}, so {effect}");
        }
        warning
    }

    /// Describes the expectations that were skipped to fit `--set`, or returns `None` if there are
    /// none. It uses the unchanged preset, since they make no sense in the changed one.
    fn skipped_expectations(&self, draft: &Draft<'_>) -> Option<Vec<String>> {
        let tables = draft.original.get("expect")?.get_ref().as_array()?;
        let is_skipped = |table: &SpannedValue<'_>| self.skipped.contains(&table.span());
        if !tables.iter().any(is_skipped) {
            return None;
        }

        let unchanged = check(&draft.original, draft.sources.file_name, &Diagnostics::default())?;
        let skipped =
            unchanged.expectations.iter().zip(tables).filter(|(_, table)| is_skipped(table));
        let names =
            (0..unchanged.nodes.count).map(|node| (node, unchanged.node_name(node))).collect();
        Some(skipped.map(|(expectation, _)| expectation.named(&names)).collect())
    }
}

/// Returns the span of a TOML value, and of every key and value nested in it.
fn all_spans(value: &SpannedValue<'_>) -> Vec<Span> {
    let mut all = vec![value.span()];
    match value.get_ref() {
        DeValue::Array(items) => all.extend(items.iter().flat_map(all_spans)),
        DeValue::Table(table) => {
            for (key, value) in table {
                all.push(key.span());
                all.extend(all_spans(value));
            }
        }
        _ => {}
    }
    all
}

/// Finds the TOML value with exactly this span, in `value` or nested inside it.
fn find_by_span<'d, 'i>(
    value: &'d mut SpannedValue<'i>,
    span: &Span,
) -> Option<&'d mut DeValue<'i>> {
    if value.span() == *span {
        return Some(value.get_mut());
    }
    match value.get_mut() {
        DeValue::Array(items) => items.iter_mut().find_map(|item| find_by_span(item, span)),
        DeValue::Table(table) => table.iter_mut().find_map(|(_, value)| find_by_span(value, span)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::PresetError;
    use crate::preset::read::merge::merge;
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
        assert!(
            preset.warnings.concat().contains("the value becomes \"10s\""),
            "{:?}",
            preset.warnings
        );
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
    fn note_waits_for_as_many_confirmations_as_the_victim() {
        let threshold = |changes: &[&str]| {
            let changes: Vec<_> = changes.iter().copied().map(str::to_owned).collect();
            let preset = Preset::find_with("double-spend", &changes).unwrap();
            preset
                .triggers
                .iter()
                .find(|trigger| trigger.name.as_deref() == Some("confirmed"))
                .unwrap()
                .at_least
        };
        assert_eq!(threshold(&["adversary.confirmations = 6"]), 6);
        assert_eq!(threshold(&["adversary.confirmations = 6", "timeline.2.at_least = 3"]), 3);
        assert_eq!(threshold(&["seed = 1"]), 2);
    }

    #[test]
    fn what_is_left_empty_is_skipped() {
        assert_eq!(changed("tristream", "nodes.count = 2").unwrap().random_faults, []);
        assert_eq!(changed("partition-heal", "duration = '30s'").unwrap().timeline, []);

        let preset = changed("eclipse", "duration = '299s'").unwrap();
        assert_eq!(preset.expectations.len(), 2);
        assert_eq!(
            preset.skipped_expectations,
            [Preset::find("eclipse").unwrap().expectations[0].to_string()]
        );
        assert_eq!(changed("eclipse", "duration = '5m'").unwrap().expectations.len(), 3);
    }

    #[test]
    fn mistakes_in_the_users_values_are_refused() {
        for change in [
            "timeline.4.until = '4m'",
            "expect.0.nodes = 'n6'",
            "expect.0.at_most = 1",
            "expect.1.what = 'height'",
        ] {
            assert!(changed("tristream", change).is_err(), "{change}");
        }
    }

    #[test]
    fn one_round_resolves_the_conflicts_of_many_entries() {
        let entry = "[[expect]]\nwhat = 'same-tip'\nby = '1m'\n";
        let text = format!(
            "title = ''\nabout = ''\nseed = 1\nnodes.count = 2\ntopology.kind = 'line'\n{}",
            entry.repeat(20)
        );
        let changes = ["duration = '10s'".to_owned()];
        let sources = Sources::new("mine", &text, &changes);
        let mut draft = merge(&sources);
        let conflicts = |draft: &Draft<'_>| {
            let found = Diagnostics::default();
            check(&draft.document, "mine", &found);
            found.errors()
        };

        let before = conflicts(&draft);
        assert_eq!(before.len(), 20);
        assert!(Adjustments::default().resolve_round(&mut draft, &before));
        assert!(conflicts(&draft).is_empty());
    }

    #[test]
    fn expectation_that_restates_a_replaced_setting_is_skipped() {
        for (name, change, skipped) in [
            ("ring-8", "topology.kind = 'line'", 1),
            ("ring-8", "nodes.count = 5", 0),
            ("ring-8", "links.loss = '90%'", 0),
            ("mesh-16", "nodes.count = 20", 1),
            ("late-joiner", "chain.blocks = 100", 2),
            ("late-joiner", "chain.blocks = 30000", 0),
            ("small-world-50", "topology.kind = 'line'", 0),
        ] {
            let preset = changed(name, change).unwrap();
            assert_eq!(preset.skipped_expectations.len(), skipped, "{name} with {change}");
            assert_eq!(
                preset.warnings.concat().matches("this expectation is skipped").count(),
                skipped
            );
        }
    }

    #[test]
    fn expectation_that_the_user_has_changed_stays() {
        let changes = ["topology.kind = 'line'", "expect.2.by = '20s'"].map(str::to_owned);
        assert_eq!(Preset::find_with("ring-8", &changes).unwrap().expectations.len(), 4);
    }
}
