//! Checks a scenario's expectations against the events of its nodes.
//!
//! Measurements are updated with each event, so a thousand nodes cost little more than ten, and the result does not depend on
//! when it is read. `docs/reference/presets.md` describes when each expectation is evaluated.

use super::measurement::Measurement;
use super::{PastFault, RunFacts, Tallies};
use crate::preset::expectation::{Expectation, What};
use crate::preset::{Moment, Plan};
use crate::state::model::{ExpectationLine, FailureKind, RunFailure, Sequence, Verdict};
use crate::values::format_duration;
use rumormill_node::proto::{Event, NodeEvent, Time};
use std::sync::Arc;
use std::time::Duration;

struct TrackedExpectation {
    measurement: Measurement,
    verdict: Verdict,
    /// The measured value when the verdict was reached.
    measured: Option<String>,
    /// Whether there was nothing to measure then.
    is_unmeasured: bool,
    /// When it was reached.
    decided: Option<Duration>,
    /// Start of the current period during which the expectation holds.
    held_since: Option<Duration>,
    /// End of the previous such period, while it still counts.
    held_until: Option<Duration>,
    /// How long the expectation may fail to hold before that counts.
    tolerance: Duration,
}

/// Checks the expectations of one run.
pub struct ExpectationChecker {
    start: Time,
    facts: RunFacts,
    expectations: Vec<TrackedExpectation>,
    /// The duration of the preset. A run may be shorter or longer.
    duration: Option<Duration>,
    /// When the measures begin, until then.
    measure_from: Option<Duration>,
    /// Everything before this time has been evaluated.
    now: Duration,
    finished: bool,
}

impl ExpectationChecker {
    /// For a run that starts at `start`.
    pub fn new(plan: &Plan, start: Time) -> Self {
        let facts = RunFacts::new(plan, start);
        let expectations =
            plan.expectations.iter().map(|expectation| TrackedExpectation::new(expectation, plan, &facts)).collect();
        let Plan { duration, measure_from, .. } = *plan;
        Self { start, facts, expectations, duration, measure_from, now: Duration::ZERO, finished: false }
    }

    /// When the measures begin. Until then, read the counters of the nodes at this time, and call
    /// [`close_deadlines`](Self::close_deadlines).
    pub fn measure_from(&self) -> Option<Duration> {
        self.measure_from
    }

    /// Forgets what was measured so far.
    fn restart_measures(&mut self) {
        self.measure_from = None;
        self.facts.restart_measures();
        self.expectations.iter_mut().for_each(|tracked| tracked.measurement.restart());
    }

    /// Processes an event. Events must be in order of time.
    pub fn on_event(&mut self, event: &NodeEvent) {
        self.advance(event.at.since(self.start));
        let traffic = self.facts.on_event(event);
        self.update(|tracked, facts| tracked.measurement.on_event(event, facts, &traffic));
        if let Event::Started { .. } = event.event {
            for tracked in self.expectations.iter_mut().filter(|tracked| tracked.measurement.includes(event.node)) {
                // An earlier agreement did not include this node.
                tracked.held_until = None;
                tracked.update(self.now, &self.facts);
            }
        }
    }

    /// Sets the group of each node: nodes of different groups cannot reach each other.
    pub fn set_groups(&mut self, at: Duration, groups: Vec<u32>) {
        self.advance(at);
        self.facts.groups = groups;
        self.update(|tracked, _| tracked.measurement.expectation.what == What::SameTip);
    }

    /// Evaluates the expectations whose value has changed.
    fn update(&mut self, has_changed: impl Fn(&mut TrackedExpectation, &RunFacts) -> bool) {
        for tracked in &mut self.expectations {
            if has_changed(tracked, &self.facts) {
                tracked.update(self.now, &self.facts);
            }
        }
    }

    /// A node should run: until it reports its tip, the nodes do not agree.
    pub fn expect_node(&mut self, node: u32) {
        if let Some(node) = self.facts.nodes.get_mut(node as usize) {
            node.is_expected = true;
        }
    }

    /// An honest node was added to the run, with the next index.
    pub fn add_node(&mut self) {
        self.facts.add_node();
        self.expectations.iter_mut().for_each(|tracked| tracked.measurement.add_node());
    }

    /// Records the scenes of the run, for its report, when it has ended.
    pub fn set_story(&mut self, story: Vec<Moment>) {
        self.facts.story = story;
    }

    pub(crate) fn set_departure(&mut self, departure: Option<super::Departure>) {
        self.facts.departure = departure;
    }

    /// Records why the run has failed, and what its protocols did last, when it has ended.
    pub(crate) fn set_failures(&mut self, failures: Vec<RunFailure>, sequence: Option<Sequence>) {
        (self.facts.failures, self.facts.sequence) = (failures, sequence);
    }

    /// A transfer of the preset's traffic is due.
    pub fn on_transfer_due(&mut self, is_running: bool) {
        self.facts.planned_transfers.on_due(is_running);
    }

    /// A message of the preset's traffic is due.
    pub fn on_message_due(&mut self, is_running: bool) {
        let (planned, missing) = &mut self.facts.planned_messages;
        *planned += 1;
        *missing += u64::from(!is_running);
    }

    /// A node ended without reporting it in an event.
    pub fn on_node_down(&mut self, at: Duration, node: u32) {
        self.advance(at);
        self.facts.set_down(node);
        self.update(|tracked, facts| tracked.measurement.on_node_changed(node, facts));
    }

    /// Adds the current state of the nodes to the charts of reports.
    pub fn sample(&mut self, at: Duration) {
        self.facts.sample(at);
    }

    /// Records the faults of the run, for its report, when it has ended.
    pub fn set_faults(&mut self, faults: Vec<PastFault>) {
        self.facts.faults = faults;
        if self.measure_from.is_some() {
            // The run was too short to measure anything.
            self.restart_measures();
        }
    }

    /// Records the current resident memory in bytes.
    pub fn set_memory(&mut self, bytes: u64) {
        self.facts.memory = self.facts.memory.max(bytes);
        self.update(|tracked, _| tracked.measurement.expectation.what == What::Memory);
    }

    /// Time has passed without further events.
    pub fn advance(&mut self, now: Duration) {
        if now <= self.now || self.finished {
            return;
        }
        for tracked in self.expectations.iter_mut().filter(|tracked| tracked.verdict == Verdict::Pending) {
            tracked.measurement.advance(self.now, now, &self.facts);
            let Expectation { by, from, .. } = tracked.measurement.expectation;
            if let Some(deadline) = by.filter(|deadline| now > *deadline) {
                tracked.close(deadline, &self.facts);
            }
            let Some(from) = from else { continue };
            let lapse = tracked.held_until.map(|until| until.saturating_add(tracked.tolerance)).filter(|lapse| *lapse > from);
            for moment in [Some(from), lapse].into_iter().flatten().filter(|at| self.now < *at && *at <= now) {
                tracked.update(moment, &self.facts);
                if tracked.verdict == Verdict::Pending && tracked.measurement.lacks_value(&self.facts) {
                    tracked.decide(Verdict::Missed, moment, &self.facts);
                }
            }
        }
        self.now = now;
        self.facts.fee_waits.now = self.start + now;
    }

    /// All events up to and including `now` have been processed: evaluates deadlines at `now`, before the timeline acts at the
    /// same time.
    pub fn close_deadlines(&mut self, now: Duration) {
        self.advance(now);
        for tracked in &mut self.expectations {
            if tracked.measurement.expectation.by.is_some_and(|deadline| deadline <= now) {
                tracked.close(now, &self.facts);
            }
        }
        if self.measure_from.is_some_and(|from| from <= now) {
            self.restart_measures();
        }
    }

    /// Whether a run that ends now is long enough for each expectation. False if there are none.
    pub fn can_decide_all(&self, now: Duration) -> bool {
        let is_decided = |tracked: &TrackedExpectation| tracked.verdict != Verdict::Pending || tracked.can_decide(now);
        !self.expectations.is_empty() && self.expectations.iter().all(is_decided)
    }

    /// Ends the run: every expectation for which it was long enough gets its verdict.
    pub fn finish(&mut self, now: Duration) {
        self.advance(now);
        self.finished = true;
        let is_shortened = self.duration.is_some_and(|duration| now < duration);
        let undecided = |tracked: &&mut TrackedExpectation| tracked.verdict == Verdict::Pending && tracked.can_decide(now);
        for tracked in self.expectations.iter_mut().filter(undecided) {
            let holds = tracked.is_met(now, &self.facts);
            if let Some(duration) = self.duration.filter(|duration| !holds && tracked.held_until > Some(*duration))
                && tracked.measurement.has_limit_for_count()
            {
                let measured = tracked.measurement.describe(&self.facts);
                tracked.measured = Some(format!("{measured}: the limit is for {}", format_duration(duration)));
                continue;
            }
            // An expectation that must hold throughout would not be pending if it had ever failed.
            if !is_shortened || holds || !tracked.measurement.may_still_hold(&self.facts) {
                tracked.close(now, &self.facts);
            } else if tracked.measurement.is_share_of_blocks() {
                tracked.measured = Some(format!("{}: too few blocks to decide", tracked.measurement.describe(&self.facts)));
            }
        }
    }

    /// Whether the expectations for the end of the run hold now, as far as a little more time could still help.
    pub fn is_settled(&self) -> bool {
        let may_still_settle = |tracked: &&TrackedExpectation| {
            matches!(
                tracked.measurement.expectation.what,
                What::SameTip | What::TransactionsMined | What::Synced | What::SameValue { .. }
            ) && tracked.measurement.expectation.time().is_none()
        };
        self.expectations.iter().filter(may_still_settle).all(|tracked| tracked.measurement.is_within_bounds(&self.facts))
    }

    pub fn lines(&self) -> Vec<ExpectationLine> {
        let line = |TrackedExpectation { measurement, verdict, measured, .. }: &TrackedExpectation| ExpectationLine {
            text: measurement.expectation.to_string(),
            verdict: *verdict,
            measured: measured.clone().unwrap_or_else(|| measurement.describe(&self.facts)),
        };
        self.expectations.iter().map(line).collect()
    }

    /// When each expectation got its verdict, in the order of [`Self::lines`].
    pub fn decided(&self) -> impl Iterator<Item = Option<Duration>> {
        self.expectations.iter().map(|tracked| tracked.decided)
    }

    /// The failures of protocols, and then the missed expectations.
    pub(crate) fn failures(&self) -> impl Iterator<Item = RunFailure> {
        let missed = self.missed().map(|tracked| {
            let expectation = tracked.measurement.expectation.to_string();
            let text = format!("missed: {expectation} ({})", tracked.measured.as_deref().unwrap_or_default());
            let at = tracked.decided.unwrap_or(self.now);
            let failure = RunFailure::new(at, FailureKind::Expectation(expectation), "an expectation is missed".to_owned(), text);
            RunFailure { is_unmeasured: tracked.is_unmeasured, ..failure }
        });
        self.facts.verdicts.failures().cloned().chain(missed)
    }

    pub(crate) fn failure_count(&self) -> usize {
        self.facts.verdicts.failures().count() + self.missed().count()
    }

    fn missed(&self) -> impl Iterator<Item = &TrackedExpectation> {
        self.expectations.iter().filter(|tracked| tracked.verdict == Verdict::Missed)
    }

    /// The lines that custom protocols add to those of the expectations, each with the time at which it was missed.
    pub(crate) fn protocol_lines(&self) -> impl Iterator<Item = (ExpectationLine, Option<Duration>)> {
        self.facts.verdicts.lines(self.finished, !self.expectations.is_empty())
    }

    /// Counts frequent events on the threads of the nodes: [`on_event`](Self::on_event) does not need those that it counted. `None` if an
    /// expectation is about them.
    pub fn tallies(&self) -> Option<Arc<Tallies>> {
        let is_expected = self.expectations.iter().any(|tracked| match &tracked.measurement.expectation.what {
            What::Events { kind } => Tallies::includes(kind),
            What::Reputation => true,
            _ => false,
        });
        (!is_expected).then(|| Arc::clone(&self.facts.tallies))
    }

    pub fn facts(&self) -> &RunFacts {
        &self.facts
    }
}

impl TrackedExpectation {
    fn new(expectation: &Expectation, plan: &Plan, facts: &RunFacts) -> Self {
        let may_lapse = expectation.what == What::SameTip && expectation.time().is_some();
        let mut tracked = Self {
            measurement: Measurement::new(expectation, plan),
            verdict: Verdict::Pending,
            measured: None,
            is_unmeasured: false,
            decided: None,
            held_since: None,
            held_until: None,
            tolerance: if may_lapse { plan.settling_time() } else { Duration::ZERO },
        };
        tracked.holds(Duration::ZERO, facts);
        tracked
    }

    /// Whether a run that ends now is long enough to decide it.
    fn can_decide(&self, now: Duration) -> bool {
        self.measurement.expectation.time().is_none_or(|at| at <= now)
    }

    /// Whether it holds now, or did within the tolerance.
    fn holds(&mut self, now: Duration, facts: &RunFacts) -> bool {
        match (self.measurement.is_within_bounds(facts), self.held_since) {
            (true, None) => self.held_since = Some(now),
            (false, Some(_)) => (self.held_since, self.held_until) = (None, Some(now)),
            _ => {}
        }
        // Without tolerance, it does not matter what held before.
        if !self.tolerance.is_zero() && self.measurement.partitions(facts) > 1 {
            self.held_until = None;
        }
        self.held_since.is_some() || self.held_until.is_some_and(|until| now < until.saturating_add(self.tolerance))
    }

    /// Whether it is met if this is its last moment.
    fn is_met(&mut self, now: Duration, facts: &RunFacts) -> bool {
        self.holds(now, facts) && !self.measurement.lacks_value(facts)
    }

    fn update(&mut self, now: Duration, facts: &RunFacts) {
        if self.verdict != Verdict::Pending {
            return;
        }
        let Expectation { by, from, .. } = self.measurement.expectation;
        match self.holds(now, facts) {
            true if by.is_some() && self.measurement.is_final() => self.decide(Verdict::Met, now, facts),
            false if from.is_some_and(|from| now >= from) => self.decide(Verdict::Missed, now, facts),
            _ => {}
        }
    }

    /// Decides a pending expectation at its last moment.
    fn close(&mut self, at: Duration, facts: &RunFacts) {
        if self.verdict == Verdict::Pending {
            let verdict = if self.is_met(at, facts) { Verdict::Met } else { Verdict::Missed };
            self.decide(verdict, at, facts);
        }
    }

    fn decide(&mut self, verdict: Verdict, at: Duration, facts: &RunFacts) {
        (self.verdict, self.decided) = (verdict, Some(at));
        self.is_unmeasured = self.measurement.is_empty(facts);
        let measured = self.measurement.describe(facts);
        let Expectation { by, from, .. } = self.measurement.expectation;
        self.measured = Some(match (verdict, self.held_since, self.held_until) {
            _ if by.or(from).is_none() => measured,
            (Verdict::Met, Some(since), _) if by.is_some() => format!("{measured}, since {}", format_duration(since)),
            (Verdict::Met, None, Some(until)) => format!("{measured}; one tip until {}", format_duration(until)),
            _ => format!("{measured}, at {}", format_duration(at)),
        });
    }
}

#[cfg(test)]
mod tests;
