//! The conditions that a node can be in, with their ranking and their words.

use super::Severity;

/// The most important fact about a node's health. The variants are ordered from worst to best, and
/// a node is in the first one that applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Condition {
    /// The node has crashed or failed, or a fault has killed it.
    Down,
    /// The node doesn't answer its watcher, but may still be running.
    NoAnswer,
    /// The watcher can't reach the node, but its peers still can.
    Unreachable,
    /// A fault has paused the node.
    Paused,
    /// Faults cut all of the node's links.
    CutOff,
    /// The node's user has taken it offline.
    Offline,
    /// Another watched node has banned this node for misbehaving.
    Banned,
    /// All of the node's peers are adversaries.
    Eclipsed,
    /// The node refuses the chain of most of its peers.
    Stuck,
    /// The node's download of the chain makes no progress.
    Stalled,
    /// The node has had time to find a peer, but has none.
    Alone,
    /// The user has paused the node's download of the chain.
    SyncPaused,
    /// The node lacks blocks that others have, and isn't downloading them.
    Behind,
    /// A component of the node is failing, such as its store.
    Failing,
    /// At least half of the node's links are silent or keep dropping.
    BadLinks,
    /// The node has a poor reputation at another watched node.
    Penalized,
    /// The node floods another watched node with messages.
    Flooding,
    /// The information about the node is [stale](super::NodeSnapshot::outdated_since): it is from
    /// before a machine went to sleep.
    NoNews,
    Syncing,
    /// The node has just started, and has no peer yet.
    Starting,
    /// The watcher hasn't reached the node yet.
    Connecting,
    /// The node is the first of its network, and is waiting for others.
    First,
    /// The node has shut down cleanly.
    Stopped,
    /// The node joins the run later.
    ToStart,
    /// The node misbehaves on purpose, so what happens to it isn't a problem.
    Adversary,
    /// The node is in sync with the given branch of a fork.
    Branch(u8),
    InSync,
}

impl Condition {
    /// Returns the label that every screen and RPC use for the condition, such as `cut off`.
    pub fn word(self) -> &'static str {
        const BRANCHES: [&str; 6] =
            ["branch A", "branch B", "branch C", "branch D", "branch E", "branch F"];
        match self {
            Self::Down => "down",
            Self::NoAnswer => "no answer",
            Self::Unreachable => "unreachable",
            Self::Paused => "paused",
            Self::CutOff => "cut off",
            Self::Offline => "offline",
            Self::Banned => "banned",
            Self::Eclipsed => "eclipsed",
            Self::Stuck => "stuck",
            Self::Stalled => "stalled",
            Self::Alone | Self::First => "alone",
            Self::SyncPaused => "sync paused",
            Self::Behind => "behind",
            Self::Failing => "failing",
            Self::BadLinks => "bad links",
            Self::Penalized => "penalized",
            Self::Flooding => "flooding",
            Self::NoNews => "no news",
            Self::Syncing => "syncing",
            Self::Starting => "starting",
            Self::Connecting => "connecting",
            Self::Stopped => "stopped",
            Self::ToStart => "to start",
            Self::Adversary => "adversary",
            Self::Branch(branch) => {
                BRANCHES.get(usize::from(branch)).copied().unwrap_or("branch *")
            }
            Self::InSync => "in sync",
        }
    }

    /// Returns how serious the condition is, or `None` if all is well.
    pub fn severity(self) -> Option<Severity> {
        match self {
            Self::Down => Some(Severity::Critical),
            _ if self <= Self::Flooding => Some(Severity::Warning),
            _ if self <= Self::ToStart => Some(Severity::Notice),
            _ => None,
        }
    }

    /// Returns whether the condition is a warning or worse, so that somebody may have to act.
    pub fn is_trouble(self) -> bool {
        self.severity() >= Some(Severity::Warning)
    }

    /// Describes a number of nodes in this condition, such as `2 behind` or `1 with no answer`.
    pub fn counted(self, count: u64) -> String {
        let count = crate::values::format::exact(count);
        match self {
            Self::NoAnswer | Self::SyncPaused | Self::BadLinks | Self::NoNews => {
                format!("{count} with {}", self.word())
            }
            Self::Alone => format!("{count} with no peers"),
            _ => format!("{count} {}", self.word()),
        }
    }

    /// Returns the verb that precedes the condition's label in a sentence, in the singular and the
    /// plural.
    pub(crate) const fn verbs(self) -> [&'static str; 2] {
        match self {
            Self::NoAnswer => ["gives", "give"],
            Self::SyncPaused => ["has its", "have their"],
            Self::BadLinks | Self::NoNews => ["has", "have"],
            _ => ["is", "are"],
        }
    }
}
