//! What [`crate::state::diagnosis`] concludes from a snapshot.

use super::condition::Condition;
use super::{Problem, Severity};
use std::collections::BTreeMap;
use std::time::Duration;

/// The condition of each node and each link of a snapshot, and the status of the whole run.
#[derive(Debug, Default, PartialEq)]
pub struct Assessment {
    /// The condition of each node, by node index.
    pub(crate) conditions: BTreeMap<u32, Condition>,
    pub(crate) reasons: BTreeMap<u32, String>,
    /// What is wrong with each bad link, keyed by the indices of its ends, the lower one first.
    pub(crate) links: BTreeMap<(u32, u32), LinkTrouble>,
    pub(crate) problems: Vec<ProblemGroup>,
    pub(crate) status: Status,
    /// The network's health summary and its severity, for `status` and RPC.
    pub health: (Option<Severity>, String),
    /// The drops and bans that peers have imposed on the user's own node for its latest
    /// misbehavior.
    pub sanctions: Sanctions,
}

/// The drops and bans that peers have told a misbehaving node about. It can't see its reputation
/// itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sanctions {
    /// The number of connections that peers have ended because of the node's reputation.
    pub drops: u64,
    /// The names of the peers that have dropped the misbehaving node.
    pub dropped_by: Vec<String>,
    /// The names of the peers that have banned the misbehaving node, even if the ban is over.
    pub banned_by: Vec<String>,
}

/// The state of a run or of a node in one short sentence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// How serious the status is, or `None` if all is well.
    pub severity: Option<Severity>,
    pub text: String,
}

/// What is wrong with a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkTrouble {
    /// The link keeps dropping: it has broken the given number of times in the last five minutes.
    Dropping(u64),
    /// The link is silent: one end has waited for a pong since the given time, and nothing else has
    /// arrived.
    Silent(Duration),
}

/// A root cause, with the problems that follow from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProblemGroup {
    /// A summary of the problem in one sentence, which fits in 80 columns unless it quotes a long
    /// error or name.
    pub headline: String,
    /// A sentence about what to do about the problem. May be empty.
    pub advice: String,
    /// The problem that stands for the whole group. Its severity is that of the group's worst part.
    pub problem: Problem,
    /// The other entries of [`Snapshot::problems`](super::Snapshot::problems) that have the same
    /// cause.
    pub parts: Vec<Problem>,
}
