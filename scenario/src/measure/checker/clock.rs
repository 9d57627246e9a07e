//! How an expectation that goes by the run's clock gets its verdict.
//!
//! - At the end: the condition decides when the run ends.
//! - By a time: it decides at that time, or as soon as it holds for good.
//! - From a time: the expectation is missed as soon as the condition fails, and otherwise met when
//!   the run ends.
//!
//! An expectation stays pending if the run ends before its window, or if it may fail only because
//! the run is shorter or longer than its preset says. It is missed if its `coverage` has a gap.

use super::condition::{Condition, Decision, Ending};
use super::window::{Streak, Window};
use crate::measure::RunFacts;
use crate::measure::probe::{Probe, ProbedNodes};
use crate::preset::{Plan, What};
use crate::values::format_duration;
use std::time::Duration;

pub(super) struct Clock {
    window: Window,
    /// The grace period: how long the condition may fail before the expectation counts as missed.
    tolerance: Duration,
    streak: Streak,
}

impl Clock {
    pub(super) fn new(condition: &mut Condition, plan: &Plan, facts: &RunFacts) -> Self {
        let window = Window::of(&condition.expectation);
        // At any fixed time, a block may be on its way, so a common tip gets a grace period. At its
        // end, a run waits for the block instead.
        let may_lapse = condition.expectation.what == What::SameTip && window != Window::AtEnd;
        let tolerance = if may_lapse { plan.settling_time() } else { Duration::ZERO };

        let mut clock = Self { window, tolerance, streak: Streak::None };
        clock.observe(condition, Duration::ZERO, facts);
        clock
    }

    /// Records that one of the expectation's nodes has started. An agreement that has ended didn't
    /// include that node, so it earns no grace period.
    pub(super) const fn on_started(&mut self) {
        self.streak.forget_if_ended();
    }

    /// Evaluates the condition again after it may have changed, and returns the verdict if that
    /// settles it.
    pub(super) fn update(
        &mut self,
        condition: &mut Condition,
        now: Duration,
        facts: &RunFacts,
    ) -> Option<Decision> {
        self.observe(condition, now, facts);
        let holds = self.streak.covers(now, self.tolerance);
        let is_settled = match self.window {
            Window::By(_) => {
                holds && condition.probe.is_irreversible() && condition.gap(facts).is_none()
            }
            Window::From(start) => !holds && start <= now,
            Window::AtEnd => false,
        };
        is_settled.then(|| self.decide(condition, now, facts))
    }

    /// Advances from `now` to `then` without events, and returns any verdict that falls due in
    /// between.
    pub(super) fn advance(
        &mut self,
        condition: &mut Condition,
        now: Duration,
        then: Duration,
        facts: &RunFacts,
    ) -> Option<Decision> {
        match self.window {
            Window::By(deadline) if deadline < then => {
                self.close_deadline(condition, deadline, facts)
            }
            Window::From(start) => {
                // Without an event, the expectation can be missed at two moments only: when its
                // window opens, and when a grace period runs out inside the window.
                let expiry = self.streak.expiry(self.tolerance).filter(|expiry| *expiry > start);
                let moments = [Some(start), expiry].into_iter().flatten();
                for moment in moments.filter(|at| now < *at && *at <= then) {
                    self.observe(condition, moment, facts);
                    if !self.holds(condition, moment, facts) {
                        return Some(self.decide(condition, moment, facts));
                    }
                }
                None
            }
            Window::By(_) | Window::AtEnd => None,
        }
    }

    /// Returns the verdict if the expectation's deadline has come.
    pub(super) fn close_deadline(
        &mut self,
        condition: &mut Condition,
        now: Duration,
        facts: &RunFacts,
    ) -> Option<Decision> {
        if !matches!(self.window, Window::By(deadline) if deadline <= now) {
            return None;
        }
        self.observe(condition, now, facts);
        Some(self.decide(condition, now, facts))
    }

    /// Ends the run, whose preset has the duration `planned`. Returns `None` if the expectation
    /// needed more time.
    pub(super) fn finish(
        &mut self,
        condition: &mut Condition,
        now: Duration,
        planned: Option<Duration>,
        facts: &RunFacts,
    ) -> Option<Ending> {
        if !self.window.is_reached(now) {
            return None;
        }

        self.observe(condition, now, facts);
        let holds = self.holds(condition, now, facts);
        let decided = || Some(Ending::Decided(self.decide(condition, now, facts)));
        let is_met = holds && condition.gap(facts).is_none();
        let Some(planned) = planned.filter(|_| !is_met) else { return decided() };

        // The expectation is missed, unless the length of the run may be to blame.
        let is_shortened = now < planned;
        if is_shortened && holds {
            // Only something to check is lacking, which may come later.
            return None;
        }
        let Probe::Quantity(quantity) = &condition.probe else {
            return if is_shortened { None } else { decided() };
        };

        let has_held_as_planned = matches!(self.streak, Streak::Until(end) if end > planned);
        let reason = if has_held_as_planned && quantity.limits_count() {
            format!("the limit is for {}", format_duration(planned))
        } else if is_shortened && quantity.is_share_of_blocks() {
            "too few blocks to decide".to_owned()
        } else if is_shortened && quantity.may_still_hold(condition.subject(facts)) {
            return None;
        } else {
            return decided();
        };
        Some(Ending::Excused { measured: format!("{}: {reason}", condition.describe(facts)) })
    }

    /// Returns whether a run that ends at `now` is long enough to decide the expectation.
    pub(super) fn can_decide(
        &self,
        condition: &Condition,
        now: Duration,
        facts: &RunFacts,
    ) -> bool {
        // More time may bring something to check, but it doesn't bring back a dead node.
        let has_dead_node = condition.subject(facts).dead_members().next().is_some();
        self.window.is_reached(now) && (has_dead_node || condition.gap(facts).is_none())
    }

    /// Returns whether the expectation is being checked continuously at `now`.
    pub(super) fn is_open(&self, now: Duration) -> bool {
        self.window.is_open(now)
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.window == Window::AtEnd
    }

    fn observe(&mut self, condition: &mut Condition, now: Duration, facts: &RunFacts) {
        self.streak.record(condition.holds(facts), now);
        condition.coverage.observe(now, ProbedNodes { facts, nodes: &condition.expectation.nodes });
        // The grace period is for blocks on their way. No block crosses a partition, so a partition
        // cancels it.
        if !self.tolerance.is_zero() && condition.probe.is_partitioned(facts) {
            self.streak.forget_if_ended();
        }
    }

    /// Gives the verdict as if `at` were the expectation's last moment.
    fn decide(&self, condition: &Condition, at: Duration, facts: &RunFacts) -> Decision {
        let seen = condition.describe(facts);
        let holds = self.holds(condition, at, facts);
        let is_met = holds && condition.gap(facts).is_none();
        let measured = match (self.window, self.streak) {
            (Window::AtEnd, _) => seen,
            (Window::By(_), Streak::Since(start)) if is_met => {
                format!("{seen}, since {}", format_duration(start))
            }
            (_, Streak::Until(end)) if is_met => {
                format!("{seen}; one tip until {}", format_duration(end))
            }
            _ => format!("{seen}, at {}", format_duration(at)),
        };
        condition.decide(holds, at, measured, facts)
    }

    /// Returns whether the condition holds for whatever there is to check.
    fn holds(&self, condition: &Condition, now: Duration, facts: &RunFacts) -> bool {
        self.streak.covers(now, self.tolerance)
            && !condition.probe.lacks_value(condition.subject(facts))
    }
}
