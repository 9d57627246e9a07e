//! Decides which condition a node is in.

use super::absence::is_unreachable;
use super::readiness::{is_alone, is_failing, needs_peers};
use super::{Condition, has_no_peers};
use crate::state::model::{NodeSnapshot, NodeState, Snapshot, SyncStatus};

/// Returns the condition of a node, judging only by its own reports.
pub(super) fn own_condition(snapshot: &Snapshot, node: &NodeSnapshot) -> Condition {
    let of_sync = match node.sync_status() {
        SyncStatus::NotRunning if is_unreachable(snapshot, node) => return Condition::Unreachable,
        SyncStatus::NotRunning if node.is_silent => return Condition::NoAnswer,
        SyncStatus::NotRunning if node.has_stopped_cleanly => return Condition::Stopped,
        SyncStatus::NotRunning if node.state == NodeState::Down => return Condition::Down,
        SyncStatus::NotRunning if snapshot.viewpoint().is_watching() => {
            return Condition::Connecting;
        }
        SyncStatus::NotRunning => return Condition::ToStart,
        SyncStatus::Paused if node.is_paused => return Condition::Paused,
        SyncStatus::Alone if snapshot.is_offline(node) => return Condition::Offline,
        _ if node.adversary.is_some() => return Condition::Adversary,

        SyncStatus::Paused => Condition::SyncPaused,
        SyncStatus::CannotFollow => Condition::Stuck,
        SyncStatus::Stalled => Condition::Stalled,
        SyncStatus::Behind => Condition::Behind,
        SyncStatus::Alone if !needs_peers(snapshot, node) => Condition::First,
        SyncStatus::Alone if has_no_peers(snapshot, node) => Condition::Alone,
        SyncStatus::Alone => Condition::Starting,
        _ if node.outdated_since.is_some() => Condition::NoNews,
        // Fetching a block or two is part of following the chain, and doesn't count as syncing.
        SyncStatus::Downloading
            if node.state == NodeState::Syncing || snapshot.viewpoint().is_single() =>
        {
            Condition::Syncing
        }
        SyncStatus::Downloading | SyncStatus::InSync => Condition::InSync,
    };

    if is_failing(node) { of_sync.min(Condition::Failing) } else { of_sync }
}

pub(super) fn is_eclipsed(snapshot: &Snapshot, node: &NodeSnapshot) -> bool {
    !is_alone(node) && snapshot.adversary_peers(node) == node.peers.len()
}
