//! How one expectation gets its verdict, from a probe and a window.
//!
//! - At the end: the probe decides when the run ends.
//! - By a time: it decides at that time, or as soon as it holds for good.
//! - From a time: the expectation is missed as soon as the probe fails, and otherwise met when the
//!   run ends.
//!
//! An expectation stays pending if the run ends before its window, or if it may fail only because
//! the run is shorter or longer than its preset says. It is missed if its `coverage` has a gap.

use super::coverage::{Coverage, list_nodes};
use super::window::{Streak, Window};
use crate::measure::probe::{Probe, ProbedNodes};
use crate::measure::{RunFacts, Traffic};
use crate::preset::Plan;
use crate::preset::expectation::{Expectation, What};
use crate::state::model::{ExpectationLine, FailureKind, RunFailure, Verdict};
use crate::values::format_duration;
use rumormill_node::proto::{Event, NodeEvent};
use std::collections::BTreeSet;
use std::time::Duration;

enum Status {
    Open,
    /// The run has ended without deciding the expectation, and `measured` says why.
    Excused {
        measured: String,
    },
    Decided {
        verdict: Verdict,
        at: Duration,
        measured: String,
        is_unmeasured: bool,
        /// The nodes that were left out, because the plan had stopped them.
        skipped: BTreeSet<u32>,
    },
}

/// The evaluation of one expectation: its condition, when that must hold, and the verdict so far.
pub(super) struct Check {
    pub(super) expectation: Expectation,
    probe: Probe,
    window: Window,
    /// The grace period: how long the probe may fail before the expectation counts as missed.
    tolerance: Duration,
    streak: Streak,
    coverage: Coverage,
    status: Status,
}

impl Check {
    pub(super) fn new(expectation: &Expectation, plan: &Plan, facts: &RunFacts) -> Self {
        let window = Window::of(expectation);
        // At any fixed time, a block may be on its way, so a common tip gets a grace period. At its
        // end, a run waits for the block instead.
        let may_lapse = expectation.what == What::SameTip && window != Window::AtEnd;

        let mut check = Self {
            expectation: expectation.clone(),
            probe: Probe::new(expectation, plan),
            window,
            tolerance: if may_lapse { plan.settling_time() } else { Duration::ZERO },
            streak: Streak::None,
            coverage: Coverage::new(expectation),
            status: Status::Open,
        };
        check.observe(Duration::ZERO, facts);
        check
    }

    pub(super) fn end_warm_up(&mut self) {
        self.probe.end_warm_up();
    }

    pub(super) fn on_event(
        &mut self,
        event: &NodeEvent,
        traffic: Traffic,
        now: Duration,
        facts: &RunFacts,
    ) {
        if matches!(event.event, Event::Misbehaving { .. }) {
            self.on_conduct_changed(now, facts);
        }

        let subject = ProbedNodes { facts, nodes: &self.expectation.nodes };
        if matches!(event.event, Event::Stopped) {
            self.coverage.on_node_down(event.node, now, subject);
        }
        if self.probe.on_event(event, traffic, subject) {
            self.update(now, facts);
        }

        if matches!(event.event, Event::Started { .. }) && self.subject(facts).includes(event.node)
        {
            // An agreement that has ended didn't include the node that just started, so it earns no
            // grace period.
            self.streak.forget_if_ended();
            self.update(now, facts);
        }
    }

    pub(super) fn on_node_down(&mut self, node: u32, now: Duration, facts: &RunFacts) {
        let subject = ProbedNodes { facts, nodes: &self.expectation.nodes };
        self.coverage.on_node_down(node, now, subject);
        if self.probe.on_node_changed(node, subject) {
            self.update(now, facts);
        }
    }

    /// Evaluates the probe again after a node has begun or ceased to misbehave.
    pub(super) fn on_conduct_changed(&mut self, now: Duration, facts: &RunFacts) {
        self.probe.on_conduct_changed(ProbedNodes { facts, nodes: &self.expectation.nodes });
        self.update(now, facts);
    }

    /// Evaluates the probe again after its result may have changed, and gives the verdict if that
    /// settles it.
    pub(super) fn update(&mut self, now: Duration, facts: &RunFacts) {
        if self.is_decided() {
            return;
        }

        self.observe(now, facts);
        let holds = self.streak.covers(now, self.tolerance);
        match self.window {
            Window::By(_) if holds && self.probe.is_irreversible() => {
                self.decide(Verdict::Met, now, facts)
            }
            Window::From(start) if !holds && start <= now => {
                self.decide(Verdict::Missed, now, facts)
            }
            _ => {}
        }
    }

    /// Advances from `now` to `then` without events, and gives any verdict that falls due in
    /// between.
    pub(super) fn advance(&mut self, now: Duration, then: Duration, facts: &RunFacts) {
        if self.is_decided() {
            return;
        }

        self.probe.advance(now, then, facts);
        match self.window {
            Window::By(deadline) if deadline < then => self.close_deadline(deadline, facts),
            Window::From(start) => {
                // Without an event, the expectation can be missed at two moments only: when its
                // window opens, and when a grace period runs out inside the window.
                let expiry = self.streak.expiry(self.tolerance).filter(|expiry| *expiry > start);
                let moments = [Some(start), expiry].into_iter().flatten();
                for moment in moments.filter(|at| now < *at && *at <= then) {
                    self.observe(moment, facts);
                    if !self.holds(moment, facts) {
                        return self.decide(Verdict::Missed, moment, facts);
                    }
                }
            }
            Window::By(_) | Window::AtEnd => {}
        }
    }

    /// Gives the expectation its verdict if its deadline has come.
    pub(super) fn close_deadline(&mut self, now: Duration, facts: &RunFacts) {
        if !self.is_decided() && matches!(self.window, Window::By(deadline) if deadline <= now) {
            self.observe(now, facts);
            let verdict = if self.is_met(now, facts) { Verdict::Met } else { Verdict::Missed };
            self.decide(verdict, now, facts);
        }
    }

    /// Gives the expectation its verdict at the end of the run. `planned` is the duration of the
    /// preset.
    pub(super) fn finish(&mut self, now: Duration, planned: Option<Duration>, facts: &RunFacts) {
        if self.is_decided() || !self.window.is_reached(now) {
            return;
        }

        self.observe(now, facts);
        if self.is_met(now, facts) {
            self.decide(Verdict::Met, now, facts);
        } else if let Some(status) =
            planned.and_then(|planned| self.undecided_status(now, planned, facts))
        {
            self.status = status;
        } else {
            self.decide(Verdict::Missed, now, facts);
        }
    }

    /// Returns the status that leaves an unmet expectation undecided, if the length of the run may
    /// be to blame. Returns `None` if the expectation is really missed.
    fn undecided_status(
        &self,
        now: Duration,
        planned: Duration,
        facts: &RunFacts,
    ) -> Option<Status> {
        let subject = self.subject(facts);
        let is_shortened = now < planned;
        if is_shortened && self.holds(now, facts) {
            // Only something to check is lacking, which may come later.
            return Some(Status::Open);
        }
        let Probe::Quantity(quantity) = &self.probe else {
            return is_shortened.then_some(Status::Open);
        };

        let has_held_as_planned = matches!(self.streak, Streak::Until(end) if end > planned);
        let reason = if has_held_as_planned && quantity.limits_count() {
            format!("the limit is for {}", format_duration(planned))
        } else if is_shortened && quantity.is_share_of_blocks() {
            "too few blocks to decide".to_owned()
        } else if is_shortened && quantity.may_still_hold(subject) {
            return Some(Status::Open);
        } else {
            return None;
        };
        Some(Status::Excused { measured: format!("{}: {reason}", self.probe.describe(subject)) })
    }

    fn observe(&mut self, now: Duration, facts: &RunFacts) {
        self.streak.record(self.probe.holds(self.subject(facts)), now);
        self.coverage.observe(now, ProbedNodes { facts, nodes: &self.expectation.nodes });
        // The grace period is for blocks on their way. No block crosses a partition, so a partition
        // cancels it.
        if !self.tolerance.is_zero() && self.probe.is_partitioned(facts) {
            self.streak.forget_if_ended();
        }
    }

    fn decide(&mut self, verdict: Verdict, at: Duration, facts: &RunFacts) {
        let subject = self.subject(facts);
        let seen = self.probe.describe(subject);
        let mut measured = match (self.window, verdict, self.streak) {
            (Window::AtEnd, ..) => seen,
            (Window::By(_), Verdict::Met, Streak::Since(start)) => {
                format!("{seen}, since {}", format_duration(start))
            }
            (_, Verdict::Met, Streak::Until(end)) => {
                format!("{seen}; one tip until {}", format_duration(end))
            }
            _ => format!("{seen}, at {}", format_duration(at)),
        };

        // A gap is mentioned only if it is the reason for the verdict.
        let is_gap_to_blame = verdict == Verdict::Missed && self.holds(at, facts);
        let gap = if is_gap_to_blame { self.coverage.gap(subject) } else { None };
        let is_unmeasured = gap.is_some() || self.probe.is_empty(subject);
        if let Some(gap) = gap {
            measured = format!("{measured}; {gap}");
        }

        let skipped = self.coverage.skipped_nodes(subject);
        if let Some(nodes) = list_nodes(&skipped, facts) {
            measured = format!("{measured}; skipped {nodes} while stopped");
        }
        self.status = Status::Decided { verdict, at, measured, is_unmeasured, skipped };
    }

    fn subject<'a>(&'a self, facts: &'a RunFacts) -> ProbedNodes<'a> {
        ProbedNodes { facts, nodes: &self.expectation.nodes }
    }

    /// Returns whether the expectation would be met if `now` were its last moment.
    fn is_met(&self, now: Duration, facts: &RunFacts) -> bool {
        self.holds(now, facts) && self.coverage.gap(self.subject(facts)).is_none()
    }

    /// Returns whether the condition holds for whatever there is to check.
    fn holds(&self, now: Duration, facts: &RunFacts) -> bool {
        self.streak.covers(now, self.tolerance) && !self.probe.lacks_value(self.subject(facts))
    }

    const fn is_decided(&self) -> bool {
        matches!(self.status, Status::Decided { .. })
    }

    pub(super) const fn is_missed(&self) -> bool {
        matches!(self.status, Status::Decided { verdict: Verdict::Missed, .. })
    }

    pub(super) const fn decided_at(&self) -> Option<Duration> {
        if let Status::Decided { at, .. } = self.status { Some(at) } else { None }
    }

    /// Returns the nodes that the verdict has left out, if there is one.
    pub(super) const fn skipped_nodes(&self) -> Option<&BTreeSet<u32>> {
        if let Status::Decided { skipped, .. } = &self.status { Some(skipped) } else { None }
    }

    /// Returns whether a run that ends at `now` is long enough to decide the expectation.
    pub(super) fn can_decide(&self, now: Duration, facts: &RunFacts) -> bool {
        // More time may bring something to check, but it doesn't bring back a dead node.
        let subject = self.subject(facts);
        let lacks_data =
            subject.dead_members().next().is_none() && self.coverage.gap(subject).is_some();
        self.is_decided() || (self.window.is_reached(now) && !lacks_data)
    }

    /// Returns whether the end of the run should wait a little for this expectation to hold.
    pub(super) fn is_settling(&self, facts: &RunFacts) -> bool {
        // Expectations without bounds are about nodes that converge.
        let converges = self.expectation.what.unit().is_none();
        self.window == Window::AtEnd && converges && !self.probe.holds(self.subject(facts))
    }

    pub(super) fn line(&self, facts: &RunFacts) -> ExpectationLine {
        let (verdict, measured) = match &self.status {
            Status::Open => (Verdict::Pending, self.probe.describe(self.subject(facts))),
            Status::Excused { measured } => (Verdict::Pending, measured.clone()),
            Status::Decided { verdict, measured, .. } => (*verdict, measured.clone()),
        };
        ExpectationLine { text: self.expectation.named(&facts.network.names), verdict, measured }
    }

    pub(super) fn failure(&self, facts: &RunFacts) -> Option<RunFailure> {
        let Status::Decided { verdict: Verdict::Missed, at, ref measured, is_unmeasured, .. } =
            self.status
        else {
            return None;
        };
        // The kind identifies the failure across runs, whatever their nodes are called.
        let kind = FailureKind::Expectation(self.expectation.to_string());
        let text = format!("missed: {} ({measured})", self.expectation.named(&facts.network.names));
        Some(RunFailure {
            is_unmeasured,
            ..RunFailure::new(at, kind, "an expectation is missed".to_owned(), text)
        })
    }
}
