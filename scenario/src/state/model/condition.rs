//! The conditions that a node can be in, with their ranking and their words.

use super::Severity;

/// What matters most about a node. They are ordered from the worst to the best, and a node is in
/// the first one that applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Condition {
    /// It has crashed or failed, or a fault has ended it.
    Down,
    /// It doesn't answer its watcher, and may still run.
    NoAnswer,
    /// Its watcher has lost it, but its peers still reach it.
    Unreachable,
    /// A fault has frozen it.
    Paused,
    /// Faults cut all its links.
    CutOff,
    /// Another watched node has banned it for what it did.
    Banned,
    /// All its peers are adversaries.
    Eclipsed,
    /// It refuses the chain of most of its peers.
    Stuck,
    /// Its download makes no progress.
    Stalled,
    /// It has had the time to find a peer, and has none.
    Alone,
    /// The user has paused its download.
    SyncPaused,
    /// It lacks blocks that others have, and isn't downloading them.
    Behind,
    /// A part of it fails, such as its store.
    Failing,
    /// At least half of its links are silent or keep dropping.
    BadLinks,
    /// It has a poor reputation at another watched node.
    Penalized,
    /// It floods another watched node.
    Flooding,
    /// Its [last news](super::Node::outdated_since) is from before a sleep.
    NoNews,
    Syncing,
    /// It has just started, and has no peer yet.
    Starting,
    /// Its watcher has yet to reach it.
    Connecting,
    /// It is the first node of its network, and waits for others.
    First,
    /// It has shut down in order.
    Stopped,
    /// It joins later.
    ToStart,
    /// It misbehaves on purpose, so what happens to it is no trouble.
    Adversary,
    /// It is in sync with this branch of a fork.
    Branch(u8),
    InSync,
}

impl Condition {
    /// What every screen and RPC call it.
    pub fn word(self) -> &'static str {
        const BRANCHES: [&str; 6] =
            ["branch A", "branch B", "branch C", "branch D", "branch E", "branch F"];
        match self {
            Self::Down => "down",
            Self::NoAnswer => "no answer",
            Self::Unreachable => "unreachable",
            Self::Paused => "paused",
            Self::CutOff => "cut off",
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

    /// `None` if all is well.
    pub fn severity(self) -> Option<Severity> {
        match self {
            Self::Down => Some(Severity::Critical),
            _ if self <= Self::Flooding => Some(Severity::Warning),
            _ if self <= Self::ToStart => Some(Severity::Notice),
            _ => None,
        }
    }

    /// Whether somebody may have to do something about it.
    pub fn is_trouble(self) -> bool {
        self.severity() >= Some(Severity::Warning)
    }

    /// Says that this many nodes are in it: `2 behind`, or `1 with no answer`.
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

    /// The verb that comes before its word in a sentence, for one node and for several.
    pub(crate) const fn verbs(self) -> [&'static str; 2] {
        match self {
            Self::NoAnswer => ["gives", "give"],
            Self::SyncPaused => ["has its", "have their"],
            Self::BadLinks | Self::NoNews => ["has", "have"],
            _ => ["is", "are"],
        }
    }
}
