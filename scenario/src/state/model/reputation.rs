//! Why a peer has its reputation.

use super::{Reason, ReasonKind};
use serde::{Deserialize, Serialize};

/// One term of the sum that makes up a peer's reputation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReputationTerm {
    pub cause: ReputationCause,
    pub points: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReputationCause {
    /// A penalty or a reward, and how often it was given.
    Conduct { reason: Reason, count: u64 },
    /// Changes of reputation that weren't observed, such as those from before a watcher began.
    Unknown,
    /// The reputation that was cut off by the limit of 100 points in either direction.
    Cap,
    /// The reputation that has decayed with time.
    Decay,
}

impl ReputationCause {
    /// Returns the most reputation points that this cause can earn in an hour, if it has a limit.
    /// The cause's `count` then omits the rewards beyond that limit.
    pub fn hourly_limit(&self) -> Option<f64> {
        let Self::Conduct { reason, .. } = self else { return None };
        let ReasonKind::Reward { hourly_limit } = reason.kind() else { return None };
        Some(f64::from(hourly_limit?) / 100.0)
    }
}
