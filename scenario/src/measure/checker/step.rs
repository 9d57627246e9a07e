//! How a *step* gets its verdict: an expectation whose window opens with an entry of the timeline.
//!
//! A step with an upper limit is judged at the end of its window, or it would be met at once. Any
//! other is met at the first moment at which its condition holds.

use super::condition::{Condition, Decision, Ending};
use crate::catalogue::Covers;
use crate::measure::RunFacts;
use crate::state::model::{StepProgress, Verdict};
use crate::values::format::measured;
use crate::values::format_duration;
use std::collections::BTreeSet;
use std::time::Duration;

/// What the condition looked like at one moment of the window.
struct Observation {
    at: Duration,
    seen: String,
    /// How far the condition was from holding.
    shortfall: f64,
}

pub(super) struct Step {
    /// The name of the entry that the step follows.
    pub entry: String,
    within: Option<Duration>,
    has_limit: bool,
    /// When the entry occurred.
    start: Option<Duration>,
    closest: Option<Observation>,
    /// The nodes that the entry has stopped or started, and that haven't come up yet. The others
    /// alone would meet "synced after a restart" at once.
    awaited: BTreeSet<u32>,
    /// The verdict from a moment without the awaited nodes, which counts if they stay down.
    without_awaited: Option<Decision>,
}

impl Step {
    pub(super) fn new(entry: &str, condition: &Condition) -> Self {
        Self {
            entry: entry.to_owned(),
            within: condition.expectation.within,
            has_limit: condition.expectation.at_most.is_some(),
            start: None,
            closest: None,
            awaited: BTreeSet::new(),
            without_awaited: None,
        }
    }

    /// Opens the window. The entry's fault must have begun.
    pub(super) fn open(&mut self, condition: &Condition, now: Duration, facts: &RunFacts) {
        self.start = Some(now);
        if condition.expectation.what.covers() != Covers::EachNode {
            return;
        }

        let is_restarting = |node: &u32| {
            let node = &facts.network.nodes[*node as usize];
            node.is_expected || node.down_at.is_some_and(|at| at.since(facts.start) >= now)
        };
        self.awaited = condition.subject(facts).absent_members().filter(is_restarting).collect();
    }

    /// Returns when the window closes, if it is open and has a length.
    pub(super) fn deadline(&self) -> Option<Duration> {
        Some(self.start?.saturating_add(self.within?))
    }

    pub(super) fn on_started(&mut self, node: u32) {
        if self.awaited.remove(&node) {
            self.without_awaited = None;
        }
    }

    /// Evaluates the condition again after it may have changed, and returns the verdict if the step
    /// is met.
    pub(super) fn update(
        &mut self,
        condition: &Condition,
        now: Duration,
        facts: &RunFacts,
    ) -> Option<Decision> {
        let start = self.start.filter(|_| !self.has_limit)?;
        if !condition.holds(facts) || condition.gap(facts).is_some() {
            self.observe(condition, now, facts);
            return None;
        }
        if condition.probe.ignores_late_rumor(facts) || condition.probe.is_provisional(facts) {
            return None;
        }

        let decide = || {
            let text = match now.saturating_sub(start) {
                Duration::ZERO => format!("{}, at once", condition.describe(facts)),
                wait => format!("{}, after {}", condition.describe(facts), measured(wait)),
            };
            condition.decide(true, now, text, facts)
        };
        if self.awaited.is_empty() {
            return Some(decide());
        }
        self.without_awaited.get_or_insert_with(decide);
        None
    }

    fn observe(&mut self, condition: &Condition, now: Duration, facts: &RunFacts) {
        let Some(shortfall) = condition.probe.shortfall(condition.subject(facts)) else { return };
        if self.closest.as_ref().is_none_or(|closest| shortfall < closest.shortfall) {
            self.closest =
                Some(Observation { at: now, seen: condition.describe(facts), shortfall });
        }
    }

    /// Closes the window at `end`, and returns the verdict.
    pub(super) fn close(
        &mut self,
        condition: &Condition,
        end: Duration,
        facts: &RunFacts,
    ) -> Decision {
        if let Some(met) = self.update(condition, end, facts).or(self.without_awaited.take()) {
            return Decision { at: end, ..met };
        }

        // A step with a limit is judged as a report of its window would be.
        let holds = condition.holds(facts)
            && (self.has_limit || !condition.probe.ignores_late_rumor(facts));
        let window = self.window(end);
        let text = match &self.closest {
            Some(Observation { at, seen, .. }) if !holds => {
                format!("{seen}, at {}, was the closest in {window}", format_duration(*at))
            }
            _ => format!("{}, at the end of {window}", condition.describe(facts)),
        };
        condition.decide(holds, end, text, facts)
    }

    /// Ends the run, whose preset has the duration `planned`. Returns `None` if the step needed
    /// more time.
    pub(super) fn finish(
        &mut self,
        condition: &Condition,
        now: Duration,
        planned: Option<Duration>,
        facts: &RunFacts,
    ) -> Option<Ending> {
        let is_shortened = planned.is_some_and(|planned| now < planned);
        if self.start.is_none() {
            let never = Decision {
                verdict: Verdict::Missed,
                at: now,
                measured: format!("{:?} never occurred", self.entry),
                is_unmeasured: true,
                skipped: BTreeSet::new(),
            };
            return (!is_shortened).then_some(Ending::Decided(never));
        }

        let is_cut_short = self.deadline().map_or(is_shortened, |deadline| now < deadline);
        if !is_cut_short {
            return Some(Ending::Decided(self.close(condition, now, facts)));
        }
        if let Some(met) = self.update(condition, now, facts) {
            return Some(Ending::Decided(met));
        }
        if is_shortened {
            return None;
        }

        // The entry has come too late for its window, so a pass would rest on a part of it.
        let mut decision = self.close(condition, now, facts);
        decision.measured += "; the run ended before the window did";
        decision.is_unmeasured |= decision.verdict == Verdict::Met;
        decision.verdict = Verdict::Missed;
        Some(Ending::Decided(decision))
    }

    /// Returns whether the window is open, and lasts until the run ends.
    pub(super) const fn is_open_to_end(&self) -> bool {
        self.start.is_some() && self.within.is_none()
    }

    /// Returns how far the step has got, in a run of the `planned` duration.
    pub(super) fn progress(&self, planned: Option<Duration>) -> StepProgress {
        match self.start {
            None => StepProgress::Waiting,
            Some(_) => StepProgress::Running { until: self.deadline().or(planned) },
        }
    }

    fn window(&self, end: Duration) -> String {
        let start = format_duration(self.start.unwrap_or_default());
        format!("the window from {start} to {}", format_duration(end))
    }
}
