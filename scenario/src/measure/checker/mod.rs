//! Checks a scenario's expectations against the events of its nodes.
//!
//! Probes are updated with each event, so a thousand nodes cost little more than ten, and the
//! result does not depend on when it is read. `docs/reference/presets.md` describes when each
//! expectation is evaluated. Whatever a preset expects, `plan` checks that it has taken place.

mod check;
mod checks;
mod clock;
mod condition;
mod coverage;
mod plan;
mod step;
mod window;

pub(crate) use plan::{Deviation, NO_DEATHS, Order, Task};

use super::{PastFault, RunFacts, Tallies};
use crate::catalogue::Figure;
use crate::preset::{Moment, Plan, What};
use crate::state::model::{ExpectationLine, RunFailure, Sequence};
use crate::values::format_duration;
use checks::Checks;
use plan::PlanCheck;
use rumormill_node::proto::{NodeEvent, Time};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// How long before an entry at a fixed time its steps begin to count: one tick of the nodes' clock.
/// What a node does at that very time, such as starting a rumor, comes before the entry.
const LEAD: Duration = Duration::from_micros(1);

/// Checks the expectations of one run.
pub struct ExpectationChecker {
    checks: Checks,
    pub(crate) plan: PlanCheck,
    /// The entries at fixed times from which steps have yet to count, the earliest first.
    fixed_entries: VecDeque<(Duration, String)>,
    /// When each entry of the timeline occurred that an expectation follows.
    entry_times: BTreeMap<String, Duration>,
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
        let checks = Checks::new(plan, RunFacts::new(plan, start));
        let mut fixed_entries: Vec<_> = plan
            .triggers
            .iter()
            .filter_map(|entry| Some((entry.fixed_time()?, entry.name.clone()?)))
            .filter(|(_, name)| checks.waits_for(name))
            .collect();
        fixed_entries.sort();

        let mut checker = Self {
            checks,
            plan: PlanCheck::default(),
            fixed_entries: fixed_entries.into(),
            entry_times: BTreeMap::new(),
            duration: plan.duration,
            measure_from: plan.measure_from,
            now: Duration::ZERO,
            finished: false,
        };
        checker.count_from_fixed_entries(Duration::ZERO);
        checker
    }

    /// Returns when the warm-up ends, or `None` once it has ended. At that time, the caller must
    /// read the counters of the nodes and call [`close_deadlines`](Self::close_deadlines).
    pub(crate) fn measure_from(&self) -> Option<Duration> {
        self.measure_from
    }

    /// Ends the warm-up by discarding what was measured so far.
    fn end_warm_up(&mut self) {
        self.measure_from = None;
        self.checks.facts.end_warm_up();
        self.checks.update(|check, _| check.end_warm_up());
    }

    /// Processes an event. Events must be in order of time.
    pub(crate) fn on_event(&mut self, event: &NodeEvent) {
        self.advance(event.at.since(self.facts().start));
        let traffic = self.checks.change_facts(|facts| facts.on_event(event));
        self.plan.on_event(event);
        self.checks.update(|check, facts| check.on_event(event, traffic, self.now, facts));
    }

    /// Returns whether the caller must read the nodes' counters before it calls
    /// [`before_entry`](Self::before_entry), because a step will count traffic from there.
    pub(crate) fn counts_traffic_from(&self, entry: &str) -> bool {
        self.checks.uncounted_steps(entry).any(|check| check.expectation().what.counts_traffic())
    }

    /// Records that a named entry of the timeline occurs now, and that its fault is about to begin.
    pub(crate) fn before_entry(&mut self, entry: &str, now: Duration) {
        self.checks.count_from(entry, now);
    }

    /// Records that a named entry of the timeline has occurred, and that its fault has begun.
    pub(crate) fn after_entry(&mut self, entry: &str, now: Duration) {
        if self.checks.waits_for(entry) {
            self.advance(now);
            self.entry_times.insert(entry.to_owned(), now);
            self.checks.open_steps(entry, now, self.plan.owed_payments());
        }
    }

    fn count_from_fixed_entries(&mut self, now: Duration) {
        while let Some((at, entry)) = self.fixed_entries.pop_front_if(|(at, _)| *at <= now + LEAD) {
            self.checks.count_from(&entry, at);
        }
    }

    /// Returns when each entry of the timeline occurred that an expectation follows.
    pub const fn entry_times(&self) -> &BTreeMap<String, Duration> {
        &self.entry_times
    }

    /// Returns when the next step begins to count, or its window closes. At that time, the caller
    /// must read any counters that expectations need, and call
    /// [`close_deadlines`](Self::close_deadlines).
    pub(crate) fn next_step_due(&self) -> Option<Duration> {
        let start = self.fixed_entries.front().map(|(at, _)| at.saturating_sub(LEAD));
        start.into_iter().chain(self.checks.next_step_deadline()).min()
    }

    /// Sets the group of each node: nodes of different groups cannot reach each other.
    pub(crate) fn set_groups(&mut self, at: Duration, groups: Vec<u32>) {
        self.advance(at);
        self.checks.change_facts(|facts| facts.network.groups.clone_from(&groups));
        for what in [What::SameTip, What::Synced, Figure::Sides.into()] {
            self.update(|expected| *expected == what);
        }
    }

    /// Evaluates the expectations that `is_affected` accepts again, after a change without an
    /// event.
    fn update(&mut self, is_affected: impl Fn(&What) -> bool) {
        self.checks.update(|check, facts| {
            if is_affected(&check.expectation().what) {
                check.update(self.now, facts);
            }
        });
    }

    fn update_figure(&mut self, figure: Figure) {
        self.update(|what| what.figure() == Some(figure));
    }

    /// Records that a node should be running. Until it reports its tip, the nodes don't count as
    /// agreeing.
    pub(crate) fn expect_node(&mut self, node: u32) {
        self.checks.change_facts(|facts| {
            if let Some(node) = facts.network.nodes.get_mut(node as usize) {
                node.is_expected = true;
            }
        });
    }

    /// Records that a node which is starting has a standing order to misbehave. The node reports
    /// that only after its start, and mustn't count as honest in between.
    pub(crate) fn expect_misbehavior(&mut self, node: u32) {
        self.checks.change_facts(|facts| facts.set_misbehaving(facts.now, node, true));
        self.checks.update(|check, facts| check.review_all_nodes(self.now, facts));
    }

    /// Records that an honest node was added to the run, with the next index.
    pub(crate) fn add_node(&mut self) {
        self.checks.change_facts(RunFacts::add_node);
    }

    /// Records the scenes of the run, for its report, when it has ended.
    pub(crate) fn set_story(&mut self, story: Vec<Moment>) {
        self.checks.facts.story = story;
    }

    pub(crate) fn set_departure(&mut self, departure: Option<super::Departure>) {
        self.checks.facts.departure = departure;
    }

    /// Records, at the end of a run, why it failed and the last steps of its custom protocols.
    pub(crate) fn set_failures(&mut self, failures: Vec<RunFailure>, sequence: Option<Sequence>) {
        (self.checks.facts.failures, self.checks.facts.sequence) = (failures, sequence);
    }

    /// Records that a transfer of the preset's traffic is due, and whether its sender is running.
    pub(crate) fn on_transfer_due(&mut self, is_running: bool) {
        self.checks.change_facts(|facts| {
            facts.transfers.on_due(is_running, &mut facts.planned_transfers);
        });
        self.update_figure(Figure::TransfersPlanned);
    }

    /// Records that a message of the preset's traffic is due, and whether its sender is running.
    pub(crate) fn on_message_due(&mut self, is_running: bool) {
        let (planned, missing) = &mut self.checks.facts.planned_messages;
        *planned += 1;
        *missing += u64::from(!is_running);
    }

    /// Records that a node has gone down without reporting it in an event.
    pub(crate) fn on_node_down(&mut self, at: Duration, node: u32) {
        self.advance(at);
        self.checks.change_facts(|facts| facts.set_down(node));
        self.plan.on_node_down(node);
        self.checks.update(|check, facts| check.on_node_down(node, self.now, facts));
    }

    /// Records that a node has ended or has failed to start, although it should be running.
    pub(crate) fn on_death(&mut self, at: Duration, node: u32, reason: &str) {
        self.checks.change_facts(|facts| facts.network.dead.insert(node));
        self.on_node_down(at, node);
        // The node is still expected, because the others' agreement does not make up for it.
        self.expect_node(node);

        let name = self.checks.facts.network.names.of(node);
        let text = format!("{name} died at {}: {reason}", format_duration(at));
        self.plan.on_death(Deviation { at, text });
    }

    pub(crate) fn on_paused(&mut self, node: u32, is_paused: bool) {
        self.checks.change_facts(|facts| {
            if let Some(node) = facts.network.nodes.get_mut(node as usize) {
                node.is_paused = is_paused;
            }
        });
        self.update_figure(Figure::Running);
    }

    /// Counts faults that have begun, or commands that the user has sent to single nodes.
    pub(crate) fn on_faults(&mut self, count: usize) {
        self.checks.change_facts(|facts| facts.fault_count += count as u64);
        self.update_figure(Figure::Faults);
    }

    /// Records that the nodes have just reported their counters.
    pub(crate) fn on_reading(&mut self, now: Duration) {
        let bytes = self.checks.facts.sent_since_start().bytes;
        self.checks.facts.byte_rate.on_reading(now, bytes);
        self.update_figure(Figure::ByteRate);
        self.update_figure(Figure::Waiting);
    }

    /// Records that the run has slept for `length` since the counters were last read.
    pub(crate) fn on_absence(&mut self, length: Duration) {
        self.checks.facts.byte_rate.on_absence(length);
    }

    /// Adds the current state of the nodes to the charts of reports.
    pub(crate) fn sample(&mut self, at: Duration) {
        self.checks.facts.sample(at);
    }

    /// Records the faults of the run, for its report, when it has ended.
    pub(crate) fn set_faults(&mut self, faults: Vec<PastFault>) {
        self.checks.facts.faults = faults;
        if self.measure_from.is_some() {
            // The run has ended during its warm-up, so nothing that was measured counts.
            self.end_warm_up();
        }
    }

    /// Records the current resident memory in bytes.
    pub(crate) fn set_memory(&mut self, bytes: u64) {
        self.checks.facts.memory = self.checks.facts.memory.max(bytes);
        self.update_figure(Figure::Memory);
    }

    /// Advances the checker's clock to `now`, and evaluates the deadlines that pass on the way.
    pub(crate) fn advance(&mut self, now: Duration) {
        if now <= self.now || self.finished {
            return;
        }

        let before = std::mem::replace(&mut self.now, now);
        self.checks.update(|check, facts| check.advance(before, now, facts));
        self.checks.change_facts(|facts| facts.advance(now));

        // Time alone changes some figures: items become overdue, and races end.
        if now.as_secs() > before.as_secs() {
            self.update(|what| what.figure().is_some());
        }
    }

    /// Evaluates the deadlines at `now`. Call it after all events up to and including `now`, and
    /// before the timeline acts at the same time.
    pub(crate) fn close_deadlines(&mut self, now: Duration) {
        self.advance(now);
        self.checks.update(|check, facts| check.close_deadline(now, facts));
        self.count_from_fixed_entries(now);
        if self.measure_from.is_some_and(|from| from <= now) {
            self.end_warm_up();
        }
    }

    /// Returns whether a run that ends at `now` is long enough to decide every expectation, or
    /// false if there are no expectations.
    pub(crate) fn can_decide_all(&self, now: Duration) -> bool {
        !self.checks.all.is_empty()
            && self.checks.with_facts().all(|(check, facts)| check.can_decide(now, facts))
    }

    /// Ends the run: every expectation for which it was long enough gets its verdict.
    pub(crate) fn finish(&mut self, now: Duration) {
        self.advance(now);
        self.finished = true;
        self.checks.finish(now, self.duration);
    }

    /// Returns whether the run can end now: false while an expectation for its end fails, but might
    /// hold if the nodes had a little more time to converge, and while a node is still carrying out
    /// an entry of the timeline.
    pub(crate) fn is_settled(&self) -> bool {
        !self.plan.awaits_tasks()
            && !self.checks.with_facts().any(|(check, facts)| check.is_settling(facts))
    }

    /// Returns a line for each expectation, and then one for each way in which the run has departed
    /// from its plan.
    pub(crate) fn lines(&self) -> Vec<ExpectationLine> {
        let of_plan = self.plan.failures().into_iter().map(|(_, line)| line);
        let lines = self.checks.with_facts().map(|(check, facts)| check.line(self.duration, facts));
        lines.chain(of_plan).collect()
    }

    /// When each expectation got its verdict, in the order of [`Self::lines`].
    pub(crate) fn decided(&self) -> impl Iterator<Item = Option<Duration>> {
        let of_plan = self.plan.failures().into_iter().map(|(failure, _)| Some(failure.at));
        self.checks.all.iter().map(|check| Some(check.decision()?.at)).chain(of_plan)
    }

    /// Names the nodes that any verdict has left out because the plan had stopped them.
    pub(crate) fn skipped_nodes(&self) -> Option<String> {
        let nodes =
            self.checks.all.iter().filter_map(|check| Some(&check.decision()?.skipped)).flatten();
        coverage::list_nodes(&nodes.copied().collect(), &self.checks.facts)
    }

    /// Returns the run's failures: those of custom protocols, those of its plan, and then the
    /// missed expectations.
    pub(crate) fn failures(&self) -> impl Iterator<Item = RunFailure> {
        let missed = self.checks.all.iter().filter_map(|check| check.failure(&self.checks.facts));
        let of_plan = self.plan.failures().into_iter().map(|(failure, _)| failure);
        self.checks.facts.verdicts.failures().cloned().chain(of_plan).chain(missed)
    }

    pub(crate) fn failure_count(&self) -> usize {
        self.checks.facts.verdicts.failures().count()
            + self.plan.failures().len()
            + self.checks.all.iter().filter(|check| check.is_missed()).count()
    }

    /// Returns the verdict lines that custom protocols add to those of the expectations, each with
    /// the time at which it was missed.
    pub(crate) fn protocol_lines(
        &self,
    ) -> impl Iterator<Item = (ExpectationLine, Option<Duration>)> {
        self.checks.facts.verdicts.lines(self.finished, !self.checks.all.is_empty())
    }

    /// Returns the counters with which the nodes' threads count frequent events, so that
    /// [`on_event`](Self::on_event) doesn't need those events. Returns `None` if an expectation is
    /// about them.
    pub(crate) fn tallies(&self) -> Option<Arc<Tallies>> {
        let is_expected = self.checks.all.iter().any(|check| match &check.expectation().what {
            What::Events { kind } => Tallies::includes(kind),
            What::Reputation => true,
            _ => false,
        });
        (!is_expected).then(|| Arc::clone(&self.checks.facts.events.tallies))
    }

    pub fn facts(&self) -> &RunFacts {
        &self.checks.facts
    }
}

#[cfg(test)]
mod tests;
