//! Checks that each fault of the timeline suits its entry and the preset's nodes.

use super::document::SpannedValue;
use super::{Reader, items, key_span, value_span};
use crate::preset::{
    Fault, FaultContext, FaultProblem, FaultRate, RandomFault, TimedFault, TimelineEntry, Trigger,
};
use crate::values::toml_errors::Diagnostic;
use crate::values::{Selection, exact};

impl Reader<'_, '_> {
    pub(super) fn check_timed_faults(
        &self,
        entries: &[(TimelineEntry, &SpannedValue<'_>)],
        context: &FaultContext<'_>,
    ) {
        for (TimelineEntry { at, fault }, table) in entries {
            self.check_within_run(table, "at", *at);
            let Some(table) = table.get_ref().get("fault") else { continue };
            self.check_fault(fault, table, context);
            if fault.kind.can_be_undone()
                && let (Some(duration), Some(end)) = (fault.duration, self.duration)
                && *at <= end
                && at.saturating_add(duration) > end
            {
                let label = format!("the run ends {} after it begins", exact::duration(end - *at));
                let mistake = Diagnostic::new(
                    value_span(table, "for"),
                    "this fault is undone after the end of the run",
                );
                self.report.add(mistake.label(label).follows().clamped(exact::duration(end - *at)));
            }
        }
    }

    /// Checks the faults of manual entries for the mistakes that no run could accept. The rest is
    /// checked when they are played, under the rules for the user's commands.
    pub(super) fn check_manual_faults(
        &self,
        entries: &[(TimelineEntry, &SpannedValue<'_>)],
        context: &FaultContext<'_>,
        removed: &Selection,
    ) {
        for (TimelineEntry { fault, .. }, table) in entries {
            let Some(table) = table.get_ref().get("fault") else { continue };
            for problem in fault.problems(context) {
                if let FaultProblem::CannotBeUndone | FaultProblem::Value("heal" | "undo", ..) =
                    problem
                {
                    self.report_fault_problem(problem, fault, table);
                }
            }

            // This is only a warning, because a resumed cluster may have lost the node earlier.
            if let Fault::Add { node, .. } = fault.kind
                && node < self.count()
                && !removed.contains(node)
            {
                let what = format!("n{node} exists already, so it can't be added");
                let label = format!("the next node is n{}", self.count());
                self.report
                    .add(Diagnostic::new(value_span(table, "add"), what).label(label).warning());
            }
        }
    }

    /// Reports `repeat` in an entry that waits only for its `delay`.
    pub(super) fn report_repeated_time(&self, trigger: &Trigger, table: &SpannedValue<'_>) {
        let mut mistake = Diagnostic::new(key_span(table, "repeat"), "a time does not repeat")
            .label("remove `repeat`");
        if trigger.fault.as_ref().is_some_and(|fault| can_occur_at_random(&fault.kind)) {
            mistake = mistake.note("an entry with `every` instead of `when` repeats its fault");
        }
        self.report.add(mistake.follows());
    }

    pub(super) fn check_random_faults(
        &self,
        faults: &[(RandomFault, &SpannedValue<'_>)],
        context: &FaultContext<'_>,
    ) {
        for (RandomFault { at, rate, until, fault }, table) in faults {
            self.check_within_run(table, "at", *at);
            if let Some(until) = until {
                self.check_within_run(table, "until", *until);
            }
            if until.is_some_and(|until| until <= *at) {
                self.mistake(
                    value_span(table, "until"),
                    "this fault never occurs",
                    format!("wanted: after {}", exact::duration(*at)),
                );
            }
            self.check_rate(&fault.kind, *rate, table);
            if let Some(table) = table.get_ref().get("fault") {
                self.check_fault(fault, table, context);
            }
        }
    }

    /// Checks that a fault can occur at the `rate` of its entry.
    fn check_rate(&self, fault: &Fault, rate: FaultRate, table: &SpannedValue<'_>) {
        let is_session = matches!(rate, FaultRate::Session { .. });
        let key = if is_session { "session" } else { "every" };

        if !can_occur_at_random(fault) {
            let what = "this fault cannot occur at random";
            self.mistake(key_span(table, key), what, fixed_time_hint(table, key));
        } else if is_session && (fault.is_partition() || fault.is_repeatable()) {
            let what = "`session` works only with a fault that hits one node at a time";
            self.mistake(key_span(table, key), what, "replace `session` with `every`");
        }
    }

    pub(super) fn check_fault(
        &self,
        fault: &TimedFault,
        table: &SpannedValue<'_>,
        context: &FaultContext<'_>,
    ) {
        for problem in fault.problems(context) {
            self.report_fault_problem(problem, fault, table);
        }
    }

    fn report_fault_problem(
        &self,
        problem: FaultProblem<'_>,
        fault: &TimedFault,
        table: &SpannedValue<'_>,
    ) {
        match problem {
            FaultProblem::CannotBeUndone => {
                let label = if fault.kind.is_failure() {
                    "remove `for`, and add a `kill` or a `leave`"
                } else {
                    "remove `for`"
                };
                self.mistake(key_span(table, "for"), "this fault cannot be undone", label);
            }
            FaultProblem::RunsFromStart(node) => {
                let what = format!("n{node} runs from the start and cannot join");
                let label = "leave it out of `starts` in [nodes], or use `restart`";
                self.mistake(value_span(table, "join"), what, label);
            }
            FaultProblem::NoLink { from, to } => {
                let key = if table.get_ref().get("to").is_some() { "to" } else { "from" };
                let what = format!("no link goes from {from} to {to}");
                self.mistake(value_span(table, key), what, "wanted: nodes that the topology links");
            }
            FaultProblem::InTwoGroups { node, group } => {
                let written = items(Some(table), "partition").nth(group).unwrap_or(table);
                let what = format!("n{node} is in two groups of the partition");
                self.mistake(written.span(), what, "a node can be in one group");
            }
            FaultProblem::Value(key, what, label) => {
                self.mistake(value_span(table, key), what, label)
            }
            FaultProblem::SeparatesNothing => {
                let what = "this partition separates no nodes";
                let label = "wanted: two groups, or one without all nodes";
                self.mistake(value_span(table, "partition"), what, label);
            }
        }
    }
}

const fn can_occur_at_random(fault: &Fault) -> bool {
    fault.is_failure() || fault.is_repeatable()
}

/// Returns the hint on how to give a random entry a fixed time. `rate` is `every` or `session`.
fn fixed_time_hint(table: &SpannedValue<'_>, rate: &str) -> String {
    let mut needless = vec!["until", "enabled"];
    needless.retain(|key| table.get_ref().get(key).is_some());

    if table.get_ref().get("at").is_some() {
        needless.insert(0, rate);
        format!("remove `{}`", needless.join("` and `"))
    } else if needless.is_empty() {
        format!("replace `{rate}` with `at`")
    } else {
        format!("replace `{rate}` with `at`, and remove `{}`", needless.join("` and `"))
    }
}
