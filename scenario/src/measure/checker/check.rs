//! The evaluation of one expectation: its condition, when that must hold, and the verdict so far.

use super::clock::Clock;
use super::condition::{Condition, Decision, Ending};
use super::step::Step;
use crate::catalogue::Period;
use crate::measure::probe::ProbedNodes;
use crate::measure::{RunFacts, Traffic};
use crate::preset::{Expectation, Plan, What};
use crate::state::model::{ExpectationLine, FailureKind, RunFailure, StepProgress, Verdict};
use rumormill_node::proto::{Event, NodeEvent};
use std::time::Duration;

enum Timing {
    Clock(Clock),
    Step(Step),
}

pub(super) struct Check {
    condition: Condition,
    timing: Timing,
    ending: Option<Ending>,
}

impl Check {
    pub(super) fn new(expectation: &Expectation, plan: &Plan, facts: &RunFacts) -> Self {
        let mut condition = Condition::new(expectation, plan);
        let timing = match &expectation.after {
            Some(entry) => Timing::Step(Step::new(entry, &condition)),
            None => Timing::Clock(Clock::new(&mut condition, plan, facts)),
        };
        Self { condition, timing, ending: None }
    }

    pub(super) const fn expectation(&self) -> &Expectation {
        &self.condition.expectation
    }

    /// Returns whether the check needs the run's events from its start. A step usually needs none
    /// before its entry, but only events tell the nodes' reputations.
    pub(super) fn needs_all_events(&self) -> bool {
        self.expectation().after.is_none() || self.expectation().what == What::Reputation
    }

    /// Returns the entry from which the check's facts are counted, unless they are the whole run's.
    pub(super) fn counted_from(&self) -> Option<&str> {
        let Expectation { after, what, .. } = self.expectation();
        after.as_deref().filter(|_| what.figure().is_some() && what.period() != Period::Now)
    }

    /// Opens the window of a step. `owed_payments` are those that the timeline has ordered, and
    /// that their nodes have yet to submit.
    pub(super) fn open(&mut self, now: Duration, owed_payments: u64, facts: &RunFacts) {
        let Timing::Step(step) = &mut self.timing else { return };
        step.open(&self.condition, now, facts);
        self.condition.probe.on_window_opened(now, step.deadline(), owed_payments, facts);
        self.review_all_nodes(now, facts);
    }

    pub(super) fn end_warm_up(&mut self) {
        if self.expectation().has_warm_up() {
            self.condition.probe.restart(&self.condition.expectation);
        }
    }

    pub(super) fn on_event(
        &mut self,
        event: &NodeEvent,
        traffic: Traffic,
        now: Duration,
        facts: &RunFacts,
    ) {
        if matches!(event.event, Event::Misbehaving { .. }) {
            self.review_all_nodes(now, facts);
        }

        let Condition { expectation, probe, coverage } = &mut self.condition;
        let subject = ProbedNodes { facts, nodes: &expectation.nodes };
        if matches!(event.event, Event::Stopped) {
            coverage.on_node_down(event.node, now, subject);
        }
        let has_started = matches!(event.event, Event::Started { .. });
        let has_member_started = has_started && subject.includes(event.node);
        if has_started && let Timing::Step(step) = &mut self.timing {
            step.on_started(event.node);
        }
        if probe.on_event(event, traffic, subject) && self.needs_each_change(now) {
            self.update(now, facts);
        }

        if has_member_started {
            if let Timing::Clock(clock) = &mut self.timing {
                clock.on_started();
            }
            self.update(now, facts);
        }
    }

    /// Returns whether every change of the condition has to be evaluated at this time. A figure
    /// that looks at all nodes is slow, and once a second is enough until a moment can decide it.
    fn needs_each_change(&self, now: Duration) -> bool {
        match &self.timing {
            Timing::Clock(clock) => !self.condition.probe.scans_network() || clock.is_open(now),
            Timing::Step(_) => true,
        }
    }

    pub(super) fn on_node_down(&mut self, node: u32, now: Duration, facts: &RunFacts) {
        let Condition { expectation, probe, coverage } = &mut self.condition;
        let subject = ProbedNodes { facts, nodes: &expectation.nodes };
        coverage.on_node_down(node, now, subject);
        if probe.on_node_changed(node, subject) {
            self.update(now, facts);
        }
    }

    /// Looks at every node again, for example after one has begun or ceased to misbehave.
    pub(super) fn review_all_nodes(&mut self, now: Duration, facts: &RunFacts) {
        let Condition { expectation, probe, .. } = &mut self.condition;
        probe.review_all_nodes(ProbedNodes { facts, nodes: &expectation.nodes });
        self.update(now, facts);
    }

    /// Evaluates the condition again after it may have changed, and gives the verdict if that
    /// settles it.
    pub(super) fn update(&mut self, now: Duration, facts: &RunFacts) {
        if self.decision().is_some() {
            return;
        }

        let decision = match &mut self.timing {
            Timing::Clock(clock) => clock.update(&mut self.condition, now, facts),
            Timing::Step(step) => step.update(&self.condition, now, facts),
        };
        self.record(decision);
    }

    /// Advances from `now` to `then` without events, and gives any verdict that falls due in
    /// between.
    pub(super) fn advance(&mut self, now: Duration, then: Duration, facts: &RunFacts) {
        self.condition.probe.advance(then, facts);
        let decision = match &mut self.timing {
            Timing::Clock(clock) => clock.advance(&mut self.condition, now, then, facts),
            Timing::Step(step) => {
                let deadline = step.deadline().filter(|deadline| *deadline < then);
                deadline.map(|deadline| step.close(&self.condition, deadline, facts))
            }
        };
        self.record(decision);
    }

    /// Gives the expectation its verdict if its deadline has come.
    pub(super) fn close_deadline(&mut self, now: Duration, facts: &RunFacts) {
        let decision = match &mut self.timing {
            Timing::Clock(clock) => clock.close_deadline(&mut self.condition, now, facts),
            Timing::Step(step) => {
                let deadline = step.deadline().filter(|deadline| *deadline <= now);
                deadline.map(|deadline| step.close(&self.condition, deadline, facts))
            }
        };
        self.record(decision);
    }

    /// Gives the expectation its verdict at the end of the run. `planned` is the duration of the
    /// preset.
    pub(super) fn finish(&mut self, now: Duration, planned: Option<Duration>, facts: &RunFacts) {
        if self.decision().is_some() {
            return;
        }

        self.ending = match &mut self.timing {
            Timing::Clock(clock) => clock.finish(&mut self.condition, now, planned, facts),
            Timing::Step(step) => step.finish(&self.condition, now, planned, facts),
        };
    }

    fn record(&mut self, decision: Option<Decision>) {
        if let Some(decision) = decision {
            self.ending = Some(Ending::Decided(decision));
        }
    }

    pub(super) const fn decision(&self) -> Option<&Decision> {
        if let Some(Ending::Decided(decision)) = &self.ending { Some(decision) } else { None }
    }

    pub(super) fn is_missed(&self) -> bool {
        self.decision().is_some_and(|decision| decision.verdict == Verdict::Missed)
    }

    /// Returns when the window of a step closes, if it is open and has a length.
    pub(super) fn step_deadline(&self) -> Option<Duration> {
        if let Timing::Step(step) = &self.timing { step.deadline() } else { None }
    }

    /// Returns whether a run that ends at `now` is long enough to decide the expectation.
    pub(super) fn can_decide(&self, now: Duration, facts: &RunFacts) -> bool {
        match &self.timing {
            _ if self.decision().is_some() => true,
            Timing::Clock(clock) => clock.can_decide(&self.condition, now, facts),
            Timing::Step(step) => step.is_open_to_end() && self.condition.holds(facts),
        }
    }

    /// Returns whether the end of the run should wait a little for this expectation to hold.
    pub(super) fn is_settling(&self, facts: &RunFacts) -> bool {
        let is_at_end = match &self.timing {
            Timing::Clock(clock) => clock.is_at_end(),
            Timing::Step(step) => step.is_open_to_end(),
        };
        is_at_end && self.decision().is_none() && self.condition.is_converging(facts)
    }

    /// Returns the expectation's line, in a run of the `planned` duration.
    pub(super) fn line(&self, planned: Option<Duration>, facts: &RunFacts) -> ExpectationLine {
        let text = self.expectation().named(&facts.network.names);
        let pending = |measured| ExpectationLine::new(text.clone(), Verdict::Pending, measured);
        match (&self.ending, &self.timing) {
            (Some(Ending::Decided(Decision { verdict, measured, .. })), _) => {
                ExpectationLine::new(text, *verdict, measured.clone())
            }
            (Some(Ending::Excused { measured }), _) => pending(measured.clone()),
            (None, Timing::Clock(_)) => pending(self.condition.describe(facts)),
            (None, Timing::Step(step)) => {
                let progress = step.progress(planned);
                let measured = match progress {
                    StepProgress::Waiting => format!("{:?} hasn't occurred yet", step.entry),
                    StepProgress::Running { .. } => self.condition.describe(facts),
                };
                ExpectationLine { step: Some(progress), ..pending(measured) }
            }
        }
    }

    pub(super) fn failure(&self, facts: &RunFacts) -> Option<RunFailure> {
        let Decision { verdict: Verdict::Missed, at, ref measured, is_unmeasured, .. } =
            *self.decision()?
        else {
            return None;
        };
        // The kind identifies the failure across runs, whatever their nodes are called.
        let kind = FailureKind::Expectation(self.expectation().to_string());
        let name = self.expectation().named(&facts.network.names);
        let text = format!("missed: {name} ({measured})");
        Some(RunFailure {
            is_unmeasured,
            ..RunFailure::new(at, kind, "an expectation is missed".to_owned(), text)
        })
    }
}
