//! The rules for `[[expect]]` that a schema cannot express.

use super::document::SpannedValue;
use super::{Reader, key_span, value_span};
use crate::catalogue::Covers;
use crate::preset::{Expectation, Trigger, What};
use crate::values::toml_errors::Diagnostic;
use crate::values::{Selection, exact};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

impl Reader<'_, '_> {
    /// Reports a `measure_from` that is so late that the run, or one of its expectations, would
    /// measure nothing.
    pub(super) fn check_measure_from(
        &self,
        from: Option<Duration>,
        expectations: &[(Expectation, &SpannedValue<'_>)],
    ) {
        let (Some(from), Some(written)) = (from, self.top_level("measure_from")) else { return };
        if let Some(end) = self.duration.filter(|end| from >= *end) {
            self.mistake(
                written.span(),
                "nothing is measured",
                format!("the run ends at {}", exact::duration(end)),
            );
        }
        for (expectation, table) in
            expectations.iter().filter(|(expectation, _)| expectation.has_warm_up())
        {
            if expectation.time().is_some_and(|time| time <= from) {
                let key = if expectation.by.is_some() { "by" } else { "from" };
                let label = format!("`measure_from` is {}", exact::duration(from));
                self.mistake(value_span(table, key), "nothing is measured until then", label);
            }
        }
    }

    /// Checks the expectations that follow an entry of the timeline.
    pub(super) fn check_steps(
        &self,
        expectations: &[(Expectation, &SpannedValue<'_>)],
        triggers: &[Trigger],
    ) {
        let defined = self.entry_names();
        let entries: BTreeMap<_, _> =
            triggers.iter().filter_map(|entry| Some((entry.name.as_deref()?, entry))).collect();
        // The name of such an entry stands for the time from which its faults may come.
        let random: BTreeSet<_> = self
            .timeline_tables()
            .map(SpannedValue::get_ref)
            .filter(|entry| entry.get("every").or(entry.get("session")).is_some())
            .filter_map(|entry| entry.get("name")?.get_ref().as_str())
            .collect();

        for (expectation, table) in expectations {
            let Some(name) = expectation.after.as_deref() else { continue };
            if !defined.contains(name) {
                self.report_unknown_entry(
                    value_span(table, "after"),
                    name,
                    entries.keys().copied(),
                );
            }

            if random.contains(name) {
                let what = "a step can't follow a fault that comes again and again";
                let label = "follow an entry with only `name` and `at`, or one with `when`";
                self.mistake(value_span(table, "after"), what, label);
            }

            // A limit proves nothing before its window is over.
            if let Some(start) = entries.get(name).and_then(|entry| entry.fixed_time())
                && let (Some(within), Some(_)) = (expectation.within, expectation.at_most)
                && let Some(end) = self.duration.filter(|end| start.saturating_add(within) > *end)
            {
                let label = format!("the run ends at {}", exact::duration(end));
                self.mistake(value_span(table, "within"), "this window outlasts the run", label);
            }
        }
    }

    pub(super) fn check_expectation(
        &self,
        expectation: &Expectation,
        table: &SpannedValue<'_>,
        adversaries: &Selection,
    ) {
        self.check_expectation_time(expectation, table);
        self.check_expectation_bounds(expectation, table);
        if let Some(name) = expectation.what.value_name()
            && let Err(error) = rumormill_node::proto::ProtocolValue::from(0).check(name)
        {
            let what = "no protocol can set this value";
            self.mistake(value_span(table, "name"), what, error.to_string());
        }
        self.check_expectation_nodes(expectation, table, adversaries);
    }

    fn check_expectation_time(&self, expectation: &Expectation, table: &SpannedValue<'_>) {
        let Expectation { by, from, .. } = *expectation;
        if let Some(time) = by {
            self.check_within_run(table, "by", time);
        }
        if let Some(time) = from {
            self.check_within_run(table, "from", time);
        }

        if by.is_some() && from.is_some() {
            let label =
                "`by`: evaluated once, at that time; `from`: at every moment from that time";
            self.mistake(key_span(table, "from"), "`by` and `from` cannot be used together", label);
        }
        if expectation.after.is_some() {
            return self.check_window(expectation, table);
        }

        if expectation.within.is_some() {
            let label = "name a timeline entry in `after`, or use `by` for a time of the run";
            self.mistake(key_span(table, "within"), "`within` needs `after`", label);
        }
        if by.is_none() && self.top_level("duration").is_none() {
            let what = "this is evaluated at the end of the run, but the run has no end";
            let label = "add a `duration` to the preset, or a `by` to this expectation";
            self.mistake(table.span(), what, label);
        }
    }

    fn check_window(&self, expectation: &Expectation, table: &SpannedValue<'_>) {
        if expectation.time().is_some() {
            let key = if expectation.by.is_some() { "by" } else { "from" };
            let what = format!("`{key}` and `after` cannot be used together");
            let label = "it's a time of the run, while `within` counts from the entry";
            self.mistake(key_span(table, key), what, label);
        }
        if self.top_level("duration").is_none() {
            let what = "this is missed if its entry never occurs, but the run has no end";
            self.mistake(key_span(table, "after"), what, "add a `duration` to the preset");
        }
    }

    fn check_expectation_bounds(&self, expectation: &Expectation, table: &SpannedValue<'_>) {
        match (expectation.at_least, expectation.at_most, expectation.what.unit()) {
            (None, None, Some(unit)) => {
                let label = format!("wanted: at_least or at_most, {}", unit.example());
                self.mistake(value_span(table, "what"), "this expectation has no bound", label);
            }
            (Some(least), Some(most), _) if least > most => {
                let label = "wanted: at most the value of `at_most`";
                self.mistake(
                    value_span(table, "at_least"),
                    "`at_least` is more than `at_most`",
                    label,
                );
            }
            _ => {}
        }
    }

    fn check_expectation_nodes(
        &self,
        expectation: &Expectation,
        table: &SpannedValue<'_>,
        adversaries: &Selection,
    ) {
        let nodes = &expectation.nodes;
        if *nodes == Selection::All {
            return;
        }

        if expectation.what.covers() == Covers::Network {
            let what = "`nodes` has no effect on this measurement";
            let label = "it covers the whole network: remove `nodes`";
            self.mistake(key_span(table, "nodes"), what, label);
        }
        if matches!(expectation.what, What::SameTip | What::Synced)
            && let Some(node) = nodes.first_common(adversaries, self.count())
        {
            let what = format!("n{node} is an adversary, so it need not agree with the others");
            let honest = nodes.without(adversaries, self.count());
            let mistake = Diagnostic::new(value_span(table, "nodes"), what)
                .label("leave it out, or select \"honest\"");
            self.report.add(mistake.follows().clamped(honest.to_string()));
        }
    }
}
