//! Checks a scenario's expectations against the events of its nodes.
//!
//! Probes are updated with each event, so a thousand nodes cost little more than ten, and the
//! result does not depend on when it is read. `docs/reference/presets.md` describes when each
//! expectation is evaluated. Whatever a preset expects, `plan` checks that it has taken place.

mod check;
mod coverage;
mod plan;
mod window;

pub(crate) use plan::{Deviation, NO_DEATHS, Order, Task};

use super::{PastFault, RunFacts, Tallies};
use crate::preset::expectation::What;
use crate::preset::{Moment, Plan};
use crate::state::model::{ExpectationLine, RunFailure, Sequence};
use crate::values::format_duration;
use check::Check;
use plan::PlanCheck;
use rumormill_node::proto::{NodeEvent, Time};
use std::sync::Arc;
use std::time::Duration;

/// Checks the expectations of one run.
pub struct ExpectationChecker {
    facts: RunFacts,
    checks: Vec<Check>,
    pub(crate) plan: PlanCheck,
    /// The duration of the preset. A run may be shorter or longer.
    duration: Option<Duration>,
    /// When the warm-up ends, or `None` once it has ended.
    measure_from: Option<Duration>,
    /// The time of the run up to which the expectations have been evaluated.
    now: Duration,
    finished: bool,
}

impl ExpectationChecker {
    /// Creates a checker for the expectations of `plan`, in a run that starts at `start`.
    pub fn new(plan: &Plan, start: Time) -> Self {
        let facts = RunFacts::new(plan, start);
        let checks = plan
            .expectations
            .iter()
            .map(|expectation| Check::new(expectation, plan, &facts))
            .collect();
        Self {
            facts,
            checks,
            plan: PlanCheck::default(),
            duration: plan.duration,
            measure_from: plan.measure_from,
            now: Duration::ZERO,
            finished: false,
        }
    }

    /// Returns when the warm-up ends, or `None` once it has ended. At that time, the caller must
    /// read the counters of the nodes and call [`close_deadlines`](Self::close_deadlines).
    pub(crate) fn measure_from(&self) -> Option<Duration> {
        self.measure_from
    }

    /// Ends the warm-up by discarding what was measured so far.
    fn end_warm_up(&mut self) {
        self.measure_from = None;
        self.facts.end_warm_up();
        for check in &mut self.checks {
            check.end_warm_up();
        }
    }

    /// Processes an event. Events must be in order of time.
    pub(crate) fn on_event(&mut self, event: &NodeEvent) {
        self.advance(event.at.since(self.facts.start));
        let traffic = self.facts.on_event(event);
        self.plan.on_event(event);
        for check in &mut self.checks {
            check.on_event(event, traffic, self.now, &self.facts);
        }
    }

    /// Sets the group of each node: nodes of different groups cannot reach each other.
    pub(crate) fn set_groups(&mut self, at: Duration, groups: Vec<u32>) {
        self.advance(at);
        self.facts.network.groups = groups;
        self.update(&What::SameTip);
        self.update(&What::Synced);
    }

    /// Evaluates the expectations about `what` again, after it has changed without an event.
    fn update(&mut self, what: &What) {
        for check in self.checks.iter_mut().filter(|check| check.expectation.what == *what) {
            check.update(self.now, &self.facts);
        }
    }

    /// Records that a node should be running. Until it reports its tip, the nodes don't count as
    /// agreeing.
    pub(crate) fn expect_node(&mut self, node: u32) {
        if let Some(node) = self.facts.network.nodes.get_mut(node as usize) {
            node.is_expected = true;
        }
    }

    /// Records that a node which is starting has a standing order to misbehave. The node reports
    /// that only after its start, and mustn't count as honest in between.
    pub(crate) fn expect_misbehavior(&mut self, node: u32) {
        self.facts.set_misbehaving(self.facts.now, node, true);
        for check in &mut self.checks {
            check.on_conduct_changed(self.now, &self.facts);
        }
    }

    /// Records that an honest node was added to the run, with the next index.
    pub(crate) fn add_node(&mut self) {
        self.facts.add_node();
    }

    /// Records the scenes of the run, for its report, when it has ended.
    pub(crate) fn set_story(&mut self, story: Vec<Moment>) {
        self.facts.story = story;
    }

    pub(crate) fn set_departure(&mut self, departure: Option<super::Departure>) {
        self.facts.departure = departure;
    }

    /// Records, at the end of a run, why it failed and the last steps of its custom protocols.
    pub(crate) fn set_failures(&mut self, failures: Vec<RunFailure>, sequence: Option<Sequence>) {
        (self.facts.failures, self.facts.sequence) = (failures, sequence);
    }

    /// Records that a transfer of the preset's traffic is due, and whether its sender is running.
    pub(crate) fn on_transfer_due(&mut self, is_running: bool) {
        self.facts.transfers.on_due(is_running, &mut self.facts.planned_transfers);
    }

    /// Records that a message of the preset's traffic is due, and whether its sender is running.
    pub(crate) fn on_message_due(&mut self, is_running: bool) {
        let (planned, missing) = &mut self.facts.planned_messages;
        *planned += 1;
        *missing += u64::from(!is_running);
    }

    /// Records that a node has gone down without reporting it in an event.
    pub(crate) fn on_node_down(&mut self, at: Duration, node: u32) {
        self.advance(at);
        self.facts.set_down(node);
        self.plan.on_node_down(node);
        for check in &mut self.checks {
            check.on_node_down(node, self.now, &self.facts);
        }
    }

    /// Records that a node has ended or has failed to start, although it should be running.
    pub(crate) fn on_death(&mut self, at: Duration, node: u32, reason: &str) {
        self.facts.network.dead.insert(node);
        self.on_node_down(at, node);
        // The node is still expected, because the others' agreement does not make up for it.
        self.expect_node(node);

        let name = self.facts.network.names.of(node);
        let text = format!("{name} died at {}: {reason}", format_duration(at));
        self.plan.on_death(Deviation { at, text });
    }

    /// Adds the current state of the nodes to the charts of reports.
    pub(crate) fn sample(&mut self, at: Duration) {
        self.facts.sample(at);
    }

    /// Records the faults of the run, for its report, when it has ended.
    pub(crate) fn set_faults(&mut self, faults: Vec<PastFault>) {
        self.facts.faults = faults;
        if self.measure_from.is_some() {
            // The run has ended during its warm-up, so nothing that was measured counts.
            self.end_warm_up();
        }
    }

    /// Records the current resident memory in bytes.
    pub(crate) fn set_memory(&mut self, bytes: u64) {
        self.facts.memory = self.facts.memory.max(bytes);
        self.update(&What::Memory);
    }

    /// Advances the checker's clock to `now`, and evaluates the deadlines that pass on the way.
    pub(crate) fn advance(&mut self, now: Duration) {
        if now <= self.now || self.finished {
            return;
        }

        for check in &mut self.checks {
            check.advance(self.now, now, &self.facts);
        }
        self.now = now;
        self.facts.advance(now);
    }

    /// Evaluates the deadlines at `now`. Call it after all events up to and including `now`, and
    /// before the timeline acts at the same time.
    pub(crate) fn close_deadlines(&mut self, now: Duration) {
        self.advance(now);
        for check in &mut self.checks {
            check.close_deadline(now, &self.facts);
        }
        if self.measure_from.is_some_and(|from| from <= now) {
            self.end_warm_up();
        }
    }

    /// Returns whether a run that ends at `now` is long enough to decide every expectation, or
    /// false if there are no expectations.
    pub(crate) fn can_decide_all(&self, now: Duration) -> bool {
        !self.checks.is_empty()
            && self.checks.iter().all(|check| check.can_decide(now, &self.facts))
    }

    /// Ends the run: every expectation for which it was long enough gets its verdict.
    pub(crate) fn finish(&mut self, now: Duration) {
        self.advance(now);
        self.finished = true;
        for check in &mut self.checks {
            check.finish(now, self.duration, &self.facts);
        }
    }

    /// Returns whether the run can end now: false while an expectation for its end fails, but might
    /// hold if the nodes had a little more time to converge, and while a node is still carrying out
    /// an entry of the timeline.
    pub(crate) fn is_settled(&self) -> bool {
        !self.plan.awaits_tasks() && !self.checks.iter().any(|check| check.is_settling(&self.facts))
    }

    /// Returns a line for each expectation, and then one for each way in which the run has departed
    /// from its plan.
    pub(crate) fn lines(&self) -> Vec<ExpectationLine> {
        let of_plan = self.plan.failures().into_iter().map(|(_, line)| line);
        self.checks.iter().map(|check| check.line(&self.facts)).chain(of_plan).collect()
    }

    /// When each expectation got its verdict, in the order of [`Self::lines`].
    pub(crate) fn decided(&self) -> impl Iterator<Item = Option<Duration>> {
        let of_plan = self.plan.failures().into_iter().map(|(failure, _)| Some(failure.at));
        self.checks.iter().map(Check::decided_at).chain(of_plan)
    }

    /// Names the nodes that any verdict has left out because the plan had stopped them.
    pub(crate) fn skipped_nodes(&self) -> Option<String> {
        let nodes = self.checks.iter().filter_map(Check::skipped_nodes).flatten();
        coverage::list_nodes(&nodes.copied().collect(), &self.facts)
    }

    /// Returns the run's failures: those of custom protocols, those of its plan, and then the
    /// missed expectations.
    pub(crate) fn failures(&self) -> impl Iterator<Item = RunFailure> {
        let missed = self.checks.iter().filter_map(|check| check.failure(&self.facts));
        let of_plan = self.plan.failures().into_iter().map(|(failure, _)| failure);
        self.facts.verdicts.failures().cloned().chain(of_plan).chain(missed)
    }

    pub(crate) fn failure_count(&self) -> usize {
        self.facts.verdicts.failures().count()
            + self.plan.failures().len()
            + self.checks.iter().filter(|check| check.is_missed()).count()
    }

    /// Returns the verdict lines that custom protocols add to those of the expectations, each with
    /// the time at which it was missed.
    pub(crate) fn protocol_lines(
        &self,
    ) -> impl Iterator<Item = (ExpectationLine, Option<Duration>)> {
        self.facts.verdicts.lines(self.finished, !self.checks.is_empty())
    }

    /// Returns the counters with which the nodes' threads count frequent events, so that
    /// [`on_event`](Self::on_event) doesn't need those events. Returns `None` if an expectation is
    /// about them.
    pub(crate) fn tallies(&self) -> Option<Arc<Tallies>> {
        let is_expected = self.checks.iter().any(|check| match &check.expectation.what {
            What::Events { kind } => Tallies::includes(kind),
            What::Reputation => true,
            _ => false,
        });
        (!is_expected).then(|| Arc::clone(&self.facts.events.tallies))
    }

    pub fn facts(&self) -> &RunFacts {
        &self.facts
    }
}

#[cfg(test)]
mod tests;
