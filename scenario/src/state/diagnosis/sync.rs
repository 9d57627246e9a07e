//! Whether a node is in sync, and why not.
//!
//! Once a node has caught up with a peer, only verified headers decide that. What peers merely
//! claim, about their height or their clock, then leads to a notice at most.

use super::absence::is_unreachable;
use super::condition::own_condition;
use super::finding::Finding;
use super::readiness::is_alone;
use super::{Survey, has_no_peers, is_settled, time_since};
use crate::state::model::{
    FaultKind, NodeSnapshot, NodeState, Obstacle, Peer, Snapshot, SyncPhase, SyncStatus,
};
use crate::state::topics::sync::is_searching;
use crate::values::format::exact;

impl NodeSnapshot {
    /// Returns whether the node is in sync, or else the first reason why it isn't.
    pub fn sync_status(&self) -> SyncStatus {
        let sync = &self.sync;
        if !self.is_running() {
            SyncStatus::NotRunning
        } else if self.is_paused || sync.phase == SyncPhase::Paused {
            SyncStatus::Paused
        } else if self.sync_failure().is_some() {
            SyncStatus::Stalled
        } else if is_alone(self) {
            SyncStatus::Alone
        } else if sync.obstacle.is_some() {
            SyncStatus::CannotFollow
        } else if sync.stalled_since.is_some() {
            SyncStatus::Stalled
        } else if self.state == NodeState::Lagging {
            SyncStatus::Behind
        } else if self.is_downloading() {
            SyncStatus::Downloading
        } else {
            SyncStatus::InSync
        }
    }

    /// Returns the number of blocks that the node is known to lack.
    pub fn missing_blocks(&self) -> u64 {
        self.sync.target.saturating_sub(self.height).max(self.lag)
    }

    pub(super) fn has_peer_ahead(&self) -> bool {
        self.peers.iter().any(|peer| peer.height > self.height)
    }

    fn is_downloading(&self) -> bool {
        match self.sync.phase {
            _ if self.state == NodeState::Syncing => true,
            SyncPhase::Synced | SyncPhase::Idle => false,
            // Anyone can claim a better chain, so a mere claim is no download for a node that had
            // the whole chain.
            _ if self.awaits_headers() => !self.is_first && !self.sync.was_complete,
            _ => true,
        }
    }

    /// Returns whether the node is requesting the headers of a chain that a peer has only claimed
    /// so far.
    pub(super) fn awaits_headers(&self) -> bool {
        is_searching(self.sync.phase) && self.sync.target <= self.height
    }
}

/// Describes the [sync status](NodeSnapshot::sync_status) of a node in a few words, such as
/// `syncing: 753 of 2,000`.
pub fn describe_sync(snapshot: &Snapshot, node: &NodeSnapshot) -> String {
    let height = exact(node.height);
    let missing = node.missing_blocks();
    let target = exact(node.height.saturating_add(missing));
    let at_block =
        if snapshot.is_chainless { String::new() } else { format!(" at block {height}") };

    match node.sync_status() {
        SyncStatus::InSync | SyncStatus::Downloading if let Some(since) = node.outdated_since => {
            format!("no news for {}{}", time_since(snapshot, since), last_at_block(snapshot, node))
        }
        SyncStatus::InSync if snapshot.is_chainless => "running".to_owned(),
        SyncStatus::InSync => {
            let ahead = node.peers.iter().filter(|peer| has_unproven_lead(snapshot, node, peer));
            match ahead.map(|peer| peer.height).max() {
                Some(reported) => format!("at block {height}; a peer reports {}", exact(reported)),
                None => format!("in sync{at_block}"),
            }
        }
        SyncStatus::Downloading => match node.sync.phase {
            SyncPhase::State => format!("syncing the state: {}%", node.sync.state.unwrap_or(0)),
            _ if missing == 0 && node.awaits_headers() => {
                "syncing: looking for a longer chain".to_owned()
            }
            SyncPhase::Headers => format!("syncing headers: {}", exact(node.sync.headers)),
            _ if missing == 0 => "syncing a branch with more work".to_owned(),
            _ => format!("syncing: {height} of {target}"),
        },
        SyncStatus::Stalled if missing == 0 => format!("stalled{at_block}"),
        SyncStatus::Stalled => format!("stalled at block {height} of {target}"),
        SyncStatus::Behind => format!("behind: at block {height} of {target}"),
        SyncStatus::Alone if snapshot.is_offline(node) => format!("offline{at_block}"),
        SyncStatus::Alone if missing > 0 => format!("alone{at_block}, {} behind", exact(missing)),
        SyncStatus::Alone => format!("alone{at_block}"),
        SyncStatus::CannotFollow => match node.sync.obstacle {
            Some(Obstacle::FinalBlock { .. }) => "stuck: its peers lack its final block".to_owned(),
            _ => "stuck: its clock is behind its peers'".to_owned(),
        },
        SyncStatus::Paused if node.is_paused => format!("paused{at_block}"),
        SyncStatus::Paused => format!("sync paused at block {height}"),
        SyncStatus::NotRunning if node.is_silent && !is_unreachable(snapshot, node) => {
            format!("no answer for {}", time_since(snapshot, node.state_since))
        }
        SyncStatus::NotRunning => {
            format!("{}{}", own_condition(snapshot, node).word(), last_at_block(snapshot, node))
        }
    }
}

/// Returns a suffix such as `, last at block 936`, if the node's last height is known.
fn last_at_block(snapshot: &Snapshot, node: &NodeSnapshot) -> String {
    match node.lasting(node.height).last() {
        Some(height) if !snapshot.is_chainless => format!(", last at block {}", exact(height)),
        _ => String::new(),
    }
}

pub(super) fn download(node: &NodeSnapshot) -> Option<Finding<'_>> {
    match node.sync_status() {
        // The failed sync is already reported as a failing component.
        _ if node.sync_failure().is_some() => None,
        SyncStatus::CannotFollow => Some(Finding::Stuck(node, node.sync.obstacle?)),
        SyncStatus::Paused if !node.is_paused => Some(Finding::SyncPaused(node)),
        SyncStatus::Stalled => Some(Finding::SyncStalled(node, node.sync.stalled_since?)),
        SyncStatus::Downloading if node.state == NodeState::Syncing => Some(Finding::Syncing(node)),
        _ => None,
    }
}

pub(super) fn lag<'a>(
    Survey { snapshot, sides, .. }: &Survey<'_>,
    node: &'a NodeSnapshot,
) -> Option<Finding<'a>> {
    if node.state != NodeState::Lagging || node.adversary.is_some() {
        return None;
    }

    let is_cut_off = sides.is_some() && !node.has_peer_ahead() && !node.peers.is_empty();
    let is_paused = node.sync.phase == SyncPhase::Paused
        || snapshot.active_fault(FaultKind::Pause, node.index).is_some();
    let is_stuck = matches!(node.sync_status(), SyncStatus::CannotFollow | SyncStatus::Stalled);
    let has_other_finding = is_cut_off || is_paused || is_stuck || has_no_peers(snapshot, node);
    (!has_other_finding).then_some(Finding::Lagging(node))
}

/// Adds findings for peers with a refused chain, a different clock or an unproven height, which
/// don't keep the node from being in sync. Only the first peer of each kind is reported.
pub(super) fn odd_peers<'a>(
    snapshot: &Snapshot,
    node: &'a NodeSnapshot,
    findings: &mut Vec<Finding<'a>>,
) {
    let status = node.sync_status();
    if node.adversary.is_some() || matches!(status, SyncStatus::CannotFollow | SyncStatus::Paused) {
        return;
    }

    findings.extend(
        node.peers.iter().find_map(|peer| Some(Finding::RefusedChain(node, peer, peer.obstacle?))),
    );
    let mut followed = node.peers.iter().filter(|peer| peer.obstacle.is_none());
    if let Some(peer) = followed.clone().find(|peer| peer.clock_offset.is_some()) {
        findings.push(Finding::ClockDiffers(node, peer));
    }
    if status == SyncStatus::InSync
        && let Some(peer) = followed.find(|peer| has_unproven_lead(snapshot, node, peer))
    {
        findings.push(Finding::UnprovenHeight(node, peer));
    }
}

/// Returns whether a peer has long claimed to be ahead, and the node can neither confirm nor refute
/// that.
fn has_unproven_lead(snapshot: &Snapshot, node: &NodeSnapshot, peer: &Peer) -> bool {
    let is_refused = matches!(
        peer.obstacle,
        Some(Obstacle::Clock { .. } | Obstacle::FinalBlock { has_more_work: true, .. })
    );
    !is_refused
        && peer.height > node.height
        && peer.ahead_since.is_some_and(|since| is_settled(snapshot, since))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::diagnosis::unready;
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::{ConnectionId, Direction, Event, NodeCondition, PeerCondition};
    use std::time::Duration;

    /// The offset of a peer's clock, and why its chain is refused.
    type Report = (Option<i64>, Option<Obstacle>);

    const GOOD: Report = (None, None);
    const AHEAD: Report = (Some(300), None);
    const FROM_THE_FUTURE: Report =
        (Some(300), Some(Obstacle::Clock { height: 180, ahead: Duration::from_secs(300) }));
    const HEAVIER_RIVAL: Report =
        (None, Some(Obstacle::FinalBlock { fork: 9, has_more_work: true }));
    const LIGHTER_RIVAL: Report =
        (None, Some(Obstacle::FinalBlock { fork: 9, has_more_work: false }));

    /// The status of a node with these peers, and why it isn't ready.
    fn judge(peers: &[Report]) -> (SyncStatus, Option<String>) {
        let mut run = Run::new(1);
        let mut condition = NodeCondition::default();
        for (number, (clock_offset, obstacle)) in (1..).zip(peers) {
            run.connect_end(100, 0, id(number), number.into(), Direction::Outbound);
            let mut peer = PeerCondition::new(ConnectionId(number.into()));
            peer.clock_offset = *clock_offset;
            peer.obstacle = *obstacle;
            condition.peers.push(peer);
        }
        run.sync(200, 0, SyncPhase::Synced, 0, 0);

        let stats = Event::TrafficStats {
            peers: Vec::new(),
            duplicates: 0,
            mempool: 0,
            mempool_bytes: 0,
            messages: Vec::new(),
            peer_bandwidth: None,
            condition,
            next_block: None,
        };
        run.event(1_000, 0, stats);
        let snapshot = run.snapshot(1_100);
        (snapshot.nodes[0].sync_status(), unready(&snapshot))
    }

    #[test]
    fn claims_and_a_minority_leave_a_node_ready() {
        for peers in [
            &[AHEAD; 3][..],
            &[FROM_THE_FUTURE, GOOD],
            &[HEAVIER_RIVAL, AHEAD],
            &[LIGHTER_RIVAL; 2],
        ] {
            assert_eq!(judge(peers), (SyncStatus::InSync, None), "{peers:?}");
        }
    }

    #[test]
    fn node_that_cannot_follow_most_peers_names_the_remedy() {
        for (peers, remedy) in [
            (&[FROM_THE_FUTURE, FROM_THE_FUTURE, GOOD][..], "Check the time"),
            (&[AHEAD, FROM_THE_FUTURE], "Check the time"),
            (&[HEAVIER_RIVAL], "final"),
        ] {
            let (status, reason) = judge(peers);
            assert_eq!(status, SyncStatus::CannotFollow, "{peers:?}");
            assert!(reason.as_ref().is_some_and(|reason| reason.contains(remedy)), "{reason:?}");
        }
    }
}
