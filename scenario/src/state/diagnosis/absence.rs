//! Nodes that don't run or don't answer, and the chain that halts without them.

use super::finding::Finding;
use crate::state::model::{FaultKind, NodeSnapshot, NodeState, Peer, Severity, Snapshot};
use std::time::Duration;

/// How long after a process ends its peers have received its last messages and lost their
/// connections to it.
const DISCONNECT_DELAY: Duration = Duration::from_secs(2);

/// Whether the watcher has lost a node that its peers still reach.
pub(super) fn is_unreachable(snapshot: &Snapshot, node: &NodeSnapshot) -> bool {
    if !snapshot.viewpoint().is_watching()
        || node.state != NodeState::Down
        || node.has_stopped_cleanly
    {
        return false;
    }

    let noticed = node.state_since.saturating_add(DISCONNECT_DELAY);
    let mut answering =
        connections_to(snapshot, node).filter(|peer| peer.is_ready && peer.silent_since.is_none());
    if node.is_silent {
        // A frozen node keeps its connections, so only a message since then proves that it runs.
        answering.any(|peer| peer.heard_at > Some(noticed))
    } else {
        snapshot.clock.elapsed >= noticed && answering.next().is_some()
    }
}

/// Returns the connections that other nodes have to `node`. A node that has never answered has no
/// id yet, and is matched by its address.
fn connections_to<'a>(
    snapshot: &'a Snapshot,
    node: &'a NodeSnapshot,
) -> impl Iterator<Item = &'a Peer> {
    let peers = snapshot.nodes.iter().flat_map(|other| &other.peers);
    peers.filter(|peer| peer.node == Some(node.index) || peer.address == node.name)
}

/// Returns when a node started, or when its last sleep, freeze or silence ended, whichever is
/// later. In its track record, those are the only troubles with the severity of a warning that have
/// a duration.
pub(super) fn awake_since(node: &NodeSnapshot) -> Duration {
    let troubles = node.record.iter().flat_map(|record| &record.troubles);
    let absences = troubles
        .filter(|trouble| trouble.severity == Severity::Warning && trouble.from < trouble.until);
    absences.map(|absence| absence.until).fold(node.started_at, Duration::max)
}

impl Snapshot {
    /// Returns the mining nodes if the chain has halted because none of them runs. The list is
    /// empty otherwise, and while peers that aren't observed may mine.
    pub(super) fn lost_miners(&self) -> Vec<&NodeSnapshot> {
        let miners: Vec<&NodeSnapshot> = self
            .nodes
            .iter()
            .filter(|node| node.mining.is_some_and(|it| it.tries_per_second > 0))
            .collect();
        let is_gone = |node: &&NodeSnapshot| {
            node.state == NodeState::Down && !node.is_silent && !is_unreachable(self, node)
        };
        let is_network_known =
            self.external_peers.is_empty() && self.nodes.iter().any(NodeSnapshot::is_running);
        if is_network_known && miners.iter().all(is_gone) { miners } else { Vec::new() }
    }
}

pub(super) fn find<'a>(snapshot: &Snapshot, node: &'a NodeSnapshot) -> Option<Finding<'a>> {
    if node.is_running() {
        snapshot.active_fault(FaultKind::Pause, node.index).map(|_| Finding::Paused(node))
    } else if node.state != NodeState::Down || node.has_stopped_cleanly {
        None
    } else if is_unreachable(snapshot, node) {
        Some(Finding::Unreachable(node))
    } else if node.is_silent {
        Some(Finding::Silent(vec![node]))
    } else {
        Some(Finding::Down(node))
    }
}
