//! What [`crate::state::diagnosis`] concludes from a snapshot.

use super::condition::Condition;
use super::{Problem, Severity};
use rumormill_node::small_map::SmallMap;
use std::time::Duration;

/// The condition of each node and each link of a snapshot, and the status of the whole run.
#[derive(Debug, Default, PartialEq)]
pub struct Assessment {
    /// By the index of the node.
    pub(crate) conditions: SmallMap<u32, Condition>,
    pub(crate) reasons: SmallMap<u32, String>,
    /// By the indices of their ends, the lower one first.
    pub(crate) links: SmallMap<(u32, u32), LinkTrouble>,
    pub(crate) problems: Vec<ProblemGroup>,
    pub(crate) status: Status,
    /// What [`health`](crate::state::diagnosis::health) returns.
    #[doc(hidden)]
    pub health: (Option<Severity>, String),
    /// What the peers of the user's own node have done about its latest misbehavior.
    #[doc(hidden)]
    pub sanctions: Sanctions,
}

/// The drops and bans that peers have told a misbehaving node about. It can't see its reputation
/// itself.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sanctions {
    /// How many connections its peers have ended because of its reputation.
    pub drops: u64,
    /// The names of the peers that have dropped it.
    pub dropped_by: Vec<String>,
    /// The names of the peers that have banned it, even if the ban is over.
    pub banned_by: Vec<String>,
}

/// The state of a run or of a node in one short sentence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// `None` if all is well.
    pub severity: Option<Severity>,
    pub text: String,
}

/// What is wrong with a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LinkTrouble {
    /// It has broken this often in the last five minutes.
    Dropping(u64),
    /// One end has waited for a pong since then, and nothing else has arrived.
    Silent(Duration),
}

/// One incident, with the problems that it causes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProblemGroup {
    /// One sentence, which fits a line of 80 columns unless it quotes a long error or name.
    pub headline: String,
    /// A sentence about what to do. May be empty.
    pub advice: String,
    /// The whole incident. Its severity is that of its worst part.
    pub problem: Problem,
    /// The others of [`Snapshot::problems`](super::Snapshot::problems) that it stands for.
    pub parts: Vec<Problem>,
    #[doc(hidden)]
    pub remedy: Option<Remedy>,
}

/// An action that helps with a problem while its node is selected.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    Restart,
    Connect,
    SlowDown,
    ShowPeers,
    ShowLog,
    ShowLastLines,
}

impl Remedy {
    pub fn with_key(self, key: &str) -> String {
        let purpose = match self {
            Self::Restart => "restart it",
            Self::Connect => "connect to one",
            Self::SlowDown => "slow down the run",
            Self::ShowPeers => "see the peers",
            Self::ShowLog => "see the log",
            Self::ShowLastLines => "see its last log lines",
        };
        format!("Press {key} to {purpose}")
    }

    /// Only for the released [`Problem::keys`]. The dashboard knows the user's own keys.
    pub(crate) const fn default_key(self) -> &'static str {
        match self {
            Self::Restart => "r",
            Self::Connect => "a",
            Self::SlowDown => "-",
            Self::ShowPeers => "3",
            Self::ShowLog => "8",
            Self::ShowLastLines => "Enter",
        }
    }
}
