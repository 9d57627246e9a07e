//! How a run comes to its verdict: at its end, or when a protocol fails.

use super::runner::ScenarioRunner;
use crate::limits::AGREEMENT_GRACE;
use crate::measure::Outcome;
use crate::state::model::{ExpectationLine, Verdict};
use crate::values::Speed;
use std::time::Duration;
use web_time::Instant;

/// By how much a run is extended at a time if its nodes do not agree at the end.
const EXTENSION: Duration = Duration::from_millis(100);

impl ScenarioRunner<'_> {
    /// Evaluates the expectations, or extends the run if a little more time may let the nodes agree.
    pub(super) fn on_end(&mut self, end: Duration, elapsed: Duration) {
        self.faults.begin_grace_period();
        let agree = || self.checker.facts().tips().is_agreed_at(self.min_height);
        let is_settled = self.checker.is_settled() && (self.checker.can_decide_all(elapsed) || agree());
        // The run waits while a node starts, so on a busy machine it can get here long after its planned end.
        let grace_start = *self.grace_start.get_or_insert_with(|| end.max(self.backend.elapsed()));
        if !is_settled && end < grace_start.saturating_add(AGREEMENT_GRACE) {
            self.end = Some(end + EXTENSION);
            return;
        }
        if self.end_on_failure(elapsed) {
            return;
        }
        self.measure_memory();
        self.read_last(elapsed);
        self.checker.finish(elapsed);
        self.give_verdict(elapsed);
    }

    /// Whether a protocol has a failure that the outcome does not have yet.
    pub(super) fn has_unjudged_failure(&self) -> bool {
        self.checker.facts().verdicts.failures().count() > self.judged_failures
    }

    /// Gives the verdict if a protocol has failed, and returns whether it has. The expectations that are open stay so.
    ///
    /// Events arrive in portions that depend on the speed. So this is called only at fixed times of the run, and one seed always ends at
    /// the same time.
    pub(super) fn end_on_failure(&mut self, elapsed: Duration) -> bool {
        if !self.has_unjudged_failure() {
            return false;
        }
        let verdicts = &self.checker.facts().verdicts;
        self.judged_failures = verdicts.failures().count();
        // Its nodes would only seem to run. A dashboard says why they do not.
        if verdicts.error().is_some() && !self.settings.pauses {
            (self.settings.end_after_verdict, self.settings.keep_if_failed) = (true, false);
        }
        self.measure_memory();
        self.read_last(elapsed);
        self.give_verdict(elapsed);
        true
    }

    fn give_verdict(&mut self, elapsed: Duration) {
        let outcome = self.outcome.insert(self.create_outcome(!self.is_play)).clone();
        self.announce_failures();
        if !self.is_over() {
            self.faults.end_grace_period(elapsed);
            if self.settings.end_after_verdict {
                if self.pace.speed == Speed::FULL {
                    // Otherwise days of virtual time would pass before the user reacts.
                    self.pace.set(Speed::FULL, true, Instant::now(), elapsed);
                }
                self.listener.on_failed_run_kept(&outcome);
            }
        }
        self.publish_all();
    }

    pub(super) fn create_outcome(&self, has_verdict: bool) -> Outcome {
        Outcome {
            elapsed: self.backend.elapsed(),
            has_verdict,
            lines: self.expectations(),
            decided: self.checker.decided().chain(self.checker.protocol_lines().map(|(_, at)| at)).collect(),
            tips: self.checker.facts().tips(),
            min_height: self.min_height,
            trace_hash: self.backend.trace_hash(),
        }
    }

    pub(super) fn expectations(&self) -> Vec<ExpectationLine> {
        let mut lines = self.checker.lines();
        lines
            .iter_mut()
            .filter(|line| self.is_play && line.verdict == Verdict::Missed)
            .for_each(|line| line.verdict = Verdict::Ungraded);
        // The faults of a user are no excuse for these.
        lines.extend(self.checker.protocol_lines().map(|(line, _)| line));
        lines
    }

    /// Whether the run ends after its verdict.
    pub(super) fn is_over(&self) -> bool {
        let has_failed = self.outcome.as_ref().is_some_and(Outcome::has_failed);
        self.settings.end_after_verdict && !(self.settings.keep_if_failed && has_failed)
    }
}
