//! The probe of whether the submitted transfers are on the main chain.

use crate::measure::RunFacts;
use crate::preset::Plan;
use std::time::Duration;

/// The transfers that must be on the main chain for an expectation to hold.
pub(in crate::measure) struct RequiredTransfers {
    /// How recent a transfer may be at a deadline and still wait for a block, or `None` if the
    /// preset has no traffic that keeps submitting them.
    grace: Option<Duration>,
    /// The time of the run after which transfers don't count, until it has come.
    cutoff: Option<Duration>,
    /// The number of transfers that were submitted by the cutoff. Until then, all count.
    before_cutoff: Option<u64>,
    /// The least number of transfers, which includes those that were ordered and not yet submitted.
    least: u64,
}

impl RequiredTransfers {
    pub(super) fn new(deadline: Option<Duration>, plan: &Plan) -> Self {
        let grace = (plan.traffic.transactions_per_second > 0.0).then(|| plan.settling_time());
        Self { grace, cutoff: cutoff(deadline, grace), before_cutoff: None, least: 0 }
    }

    /// Requires the transfers up to the entry that has opened a step's window, however short that
    /// is.
    pub(super) fn on_window_opened(
        &mut self,
        now: Duration,
        deadline: Option<Duration>,
        owed_payments: u64,
        facts: &RunFacts,
    ) {
        self.cutoff = cutoff(deadline, self.grace).map(|cutoff| cutoff.max(now));
        self.least = facts.transfers().0 + owed_payments;
    }

    /// Advances to `then` without events. If the cutoff comes on the way, the transfers submitted
    /// so far become the required number.
    pub(super) fn advance(&mut self, then: Duration, facts: &RunFacts) {
        if self.cutoff.take_if(|cutoff| *cutoff < then).is_some() {
            // There is traffic, so at least one transfer has to be mined.
            self.before_cutoff = Some(facts.transfers().0.max(1));
        }
    }

    pub(super) fn holds(&self, facts: &RunFacts) -> bool {
        self.missing(facts) == 0
    }

    pub(super) fn shortfall(&self, facts: &RunFacts) -> Option<f64> {
        (facts.transfers().0 > 0).then(|| self.missing(facts) as f64)
    }

    fn missing(&self, facts: &RunFacts) -> u64 {
        let (submitted, mined) = facts.transfers();
        self.before_cutoff.unwrap_or(submitted).max(self.least).saturating_sub(mined)
    }

    pub(super) fn describe(&self, facts: &RunFacts) -> String {
        let (submitted, mined) = facts.transfers();
        let text = format!("{mined} of {submitted} on the main chain");
        match self.before_cutoff {
            Some(required) if self.holds(facts) && mined < submitted => {
                format!("{text}; the last {} were too recent to count", submitted - required)
            }
            _ => text,
        }
    }
}

fn cutoff(deadline: Option<Duration>, grace: Option<Duration>) -> Option<Duration> {
    Some(deadline?.saturating_sub(grace?))
}
