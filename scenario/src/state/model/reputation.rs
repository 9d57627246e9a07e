//! Why a peer has its reputation.

use serde::{Deserialize, Serialize};

/// One term of the sum that a reputation is.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReputationTerm {
    pub cause: ReputationCause,
    pub points: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReputationCause {
    /// A penalty or a reward, and how often it was given.
    Conduct { reason: String, count: u64 },
    /// Changes that weren't observed, such as those from before a watcher began.
    Unknown,
    /// What went beyond the limit of 100 points in either direction.
    Cap,
    /// What has faded with time.
    Decay,
}
