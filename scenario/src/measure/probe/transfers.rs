//! The probe of whether the submitted transfers are on the main chain.

use crate::measure::RunFacts;
use crate::preset::Plan;
use std::time::Duration;

/// The transfers that must be on the main chain for an expectation to hold.
pub(in crate::measure) enum RequiredTransfers {
    /// All transfers that were submitted so far.
    All,
    /// The transfers that were submitted before this time of the run. Later ones may still wait for
    /// a block.
    SubmittedBefore(Duration),
    Count(u64),
}

impl RequiredTransfers {
    pub(super) fn new(deadline: Option<Duration>, plan: &Plan) -> Self {
        match deadline {
            Some(deadline) if plan.traffic.transactions_per_second > 0.0 => {
                Self::SubmittedBefore(deadline.saturating_sub(plan.settling_time()))
            }
            _ => Self::All,
        }
    }

    /// Advances from `now` to `then`, a period without events. If the cutoff time falls within it,
    /// the transfers submitted so far become the required number.
    pub(super) fn advance(&mut self, now: Duration, then: Duration, facts: &RunFacts) {
        if let Self::SubmittedBefore(at) = *self
            && now <= at
            && at < then
        {
            // There is traffic, so at least one transfer has to be mined.
            *self = Self::Count(facts.transfers().0.max(1));
        }
    }

    pub(super) fn holds(&self, facts: &RunFacts) -> bool {
        let (submitted, mined) = facts.transfers();
        match *self {
            Self::All => mined >= submitted,
            Self::SubmittedBefore(_) => false,
            Self::Count(required) => mined >= required,
        }
    }

    pub(super) fn describe(&self, facts: &RunFacts) -> String {
        let (submitted, mined) = facts.transfers();
        match *self {
            Self::Count(required) if required <= mined && mined < submitted => {
                format!(
                    "{mined} of {submitted} on the main chain; the last {} were too recent to \
                     count",
                    submitted - required
                )
            }
            _ => format!("{mined} of {submitted} on the main chain"),
        }
    }
}
