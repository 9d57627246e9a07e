//! Why a peer has its reputation.

use rumormill_node::proto::Contribution;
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
    Conduct { reason: String, count: u64 },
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
        // Histories and RPC identify a cause by its name.
        let contributions = [Contribution::Block, Contribution::Transactions(1)];
        let contribution =
            contributions.into_iter().find(|contribution| contribution.to_string() == *reason)?;
        Some(f64::from(contribution.hourly_limit()?) / 100.0)
    }
}
