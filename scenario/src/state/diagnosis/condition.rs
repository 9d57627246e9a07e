//! The conditions that a node can be in: their ranking, their words, and when each applies.

use super::absence::is_unreachable;
use super::has_no_peers;
use super::readiness::{is_alone, is_failing, needs_peers};
use crate::state::model::{Node, NodeState, RunKind, Severity, Snapshot, SyncStatus};

/// What matters most about a node. They are ordered from the worst to the best, and a node is in the first one that applies.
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
    /// Its [last news](Node::outdated_since) is from before a sleep.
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
        const BRANCHES: [&str; 6] = ["branch A", "branch B", "branch C", "branch D", "branch E", "branch F"];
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
            Self::Branch(branch) => BRANCHES.get(usize::from(branch)).copied().unwrap_or("branch *"),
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
            Self::NoAnswer | Self::SyncPaused | Self::BadLinks | Self::NoNews => format!("{count} with {}", self.word()),
            _ => format!("{count} {}", self.word()),
        }
    }

    /// The verb that comes before its word in a sentence, for one node and for several.
    pub(super) const fn verbs(self) -> [&'static str; 2] {
        match self {
            Self::NoAnswer => ["gives", "give"],
            Self::SyncPaused => ["has its", "have their"],
            Self::BadLinks | Self::NoNews => ["has", "have"],
            _ => ["is", "are"],
        }
    }
}

/// The condition of a node as far as its own reports go.
pub(super) fn own_condition(snapshot: &Snapshot, node: &Node) -> Condition {
    let of_sync = match node.sync_status() {
        SyncStatus::NotRunning if is_unreachable(snapshot, node) => return Condition::Unreachable,
        SyncStatus::NotRunning if node.is_silent => return Condition::NoAnswer,
        SyncStatus::NotRunning if node.has_stopped_cleanly => return Condition::Stopped,
        SyncStatus::NotRunning if node.state == NodeState::Down => return Condition::Down,
        SyncStatus::NotRunning if snapshot.kind == RunKind::Watch => return Condition::Connecting,
        SyncStatus::NotRunning => return Condition::ToStart,
        SyncStatus::Paused if node.is_paused => return Condition::Paused,
        _ if node.adversary.is_some() => return Condition::Adversary,

        SyncStatus::Paused => Condition::SyncPaused,
        SyncStatus::CannotFollow => Condition::Stuck,
        SyncStatus::Stalled => Condition::Stalled,
        SyncStatus::Behind => Condition::Behind,
        SyncStatus::Alone if !needs_peers(snapshot, node) => Condition::First,
        SyncStatus::Alone if has_no_peers(snapshot, node) => Condition::Alone,
        SyncStatus::Alone => Condition::Starting,
        _ if node.outdated_since.is_some() => Condition::NoNews,
        // Fetching a block or two is part of following the chain.
        SyncStatus::Downloading if node.state == NodeState::Syncing || snapshot.is_single() => Condition::Syncing,
        SyncStatus::Downloading | SyncStatus::InSync => Condition::InSync,
    };

    if is_failing(node) { of_sync.min(Condition::Failing) } else { of_sync }
}

pub(super) fn is_eclipsed(snapshot: &Snapshot, node: &Node) -> bool {
    !is_alone(node) && snapshot.adversary_peers(node) == node.peers.len()
}
