//! Decides what is wrong with a connected peer.

use super::{NodeSnapshot, Peer, Reason, ReputationCause, ReputationTerm, Snapshot};
use crate::state::limits::{DOWNLOAD_BLOCKS, LAG_BLOCKS, PEER_LAG_GRACE, RATE_SECONDS};
use std::time::Duration;

/// The reputation at or below which a peer counts as penalized: it has made more than a small
/// mistake.
const POOR_REPUTATION: f64 = -4.0;
/// The fewest messages per second from a peer that can count as a flood.
const FLOOD_RATE: u64 = 200;
/// How many times the median peer's message rate a peer must send to count as flooding.
const FLOOD_FACTOR: u64 = 10;
/// How long a finished download still shows in the traffic rates, which are averages that lag by a
/// second.
const DOWNLOAD_ECHO: Duration = Duration::from_secs(RATE_SECONDS as u64 + 1);
/// The fewest other peers that are needed to tell what a usual message rate is.
const MIN_OTHERS: usize = 2;

/// The worst thing that a node has observed about a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerTrouble {
    /// The peer has sent nothing for the given time, and a pong is overdue.
    Silent(Duration),
    /// Penalties have given the peer a poor reputation.
    Penalized,
    /// The peer sends far more messages than the others: the given number per second. Messages of
    /// custom protocols cost no reputation.
    Flooding(u64),
    /// The node refuses the peer's chain, or their clocks differ too much.
    Incompatible,
    /// The peer lacks the given number of the node's blocks.
    Behind(u64),
}

impl Peer {
    /// Returns the reason for which the peer has lost the most reputation.
    pub fn worst_penalty(&self) -> Option<&Reason> {
        match self.reputation_terms.first() {
            Some(ReputationTerm { cause: ReputationCause::Conduct { reason, .. }, points })
                if *points < 0.0 =>
            {
                Some(reason)
            }
            // The history of an earlier release has no terms, so take the latest penalty instead.
            _ => self
                .reputation_history
                .iter()
                .find(|change| change.delta < 0.0)
                .map(|change| &change.reason),
        }
    }
}

impl Snapshot {
    /// Returns the worst thing that is wrong with a node's peer, if anything is.
    pub fn peer_trouble(&self, node: &NodeSnapshot, peer: &Peer) -> Option<PeerTrouble> {
        if !peer.is_ready {
            None
        } else if let Some(since) = peer.silent_since {
            Some(PeerTrouble::Silent(self.clock.elapsed.saturating_sub(since)))
        } else if peer.reputation <= POOR_REPUTATION {
            Some(PeerTrouble::Penalized)
        } else if is_flooding(node, peer) && !self.counts_download(node, peer) {
            Some(PeerTrouble::Flooding(peer.message_rate))
        } else if peer.obstacle.is_some() || peer.clock_offset.is_some() {
            Some(PeerTrouble::Incompatible)
        } else {
            self.blocks_behind(node, peer).map(PeerTrouble::Behind)
        }
    }

    /// Whether the rates of a link still include a download that one of its ends has just finished.
    fn counts_download(&self, node: &NodeSnapshot, peer: &Peer) -> bool {
        let own = (node.sync.downloaded >= DOWNLOAD_BLOCKS).then_some(node.sync.since);
        [own, peer.downloaded_at]
            .into_iter()
            .flatten()
            .any(|at| self.clock.elapsed.saturating_sub(at) <= DOWNLOAD_ECHO)
    }

    /// Returns how many blocks a peer is behind the node, but only if it lacks a block that it has
    /// had time to fetch and report.
    fn blocks_behind(&self, node: &NodeSnapshot, peer: &Peer) -> Option<u64> {
        let lag = node.height.saturating_sub(peer.height);
        if lag < LAG_BLOCKS || peer.is_height_lower_bound {
            return None;
        }

        // Measure from the oldest listed block that the peer lacks. The node lists only its latest
        // blocks, so the peer may have been behind for longer.
        let oldest_missing = node.blocks.iter().rfind(|block| block.height > peer.height);
        let since = oldest_missing.map_or(node.tip_since, |block| block.at);
        let has_had_time = since.saturating_add(PEER_LAG_GRACE) <= self.clock.elapsed;
        has_had_time.then_some(lag)
    }
}

fn is_flooding(node: &NodeSnapshot, peer: &Peer) -> bool {
    // A peer at another height isn't flooding, because a download in either direction takes many
    // messages.
    if peer.message_rate < FLOOD_RATE || node.height.abs_diff(peer.height) >= LAG_BLOCKS {
        return false;
    }

    let others =
        node.peers.iter().filter(|other| other.is_ready && other.connection != peer.connection);
    let mut rates: Vec<u64> = others.map(|other| other.message_rate).collect();
    rates.sort_unstable();
    rates.len() >= MIN_OTHERS
        && rates[rates.len() / 2].saturating_mul(FLOOD_FACTOR) <= peer.message_rate
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::{BlockLine, Clock, NodeSync};
    use crate::testing::run::Run;

    /// The trouble of the first peer of a node that has had block 9 since second 10, and block 10
    /// since second 19.
    fn trouble(first: Peer, other_rates: &[u64], now: Duration) -> Option<PeerTrouble> {
        let other = |(connection, rate): (u64, &u64)| Peer {
            connection,
            is_ready: true,
            message_rate: *rate,
            ..Peer::default()
        };
        let block = |(height, second)| BlockLine {
            height,
            at: Duration::from_secs(second),
            ..BlockLine::default()
        };
        let node = NodeSnapshot {
            height: 10,
            blocks: [(10, 19), (9, 10)].map(block).into(),
            peers: [Peer { is_ready: true, ..first }]
                .into_iter()
                .chain((1..).zip(other_rates).map(other))
                .collect(),
            ..NodeSnapshot::default()
        };
        let snapshot =
            Snapshot { clock: Clock { elapsed: now, ..Clock::default() }, ..Snapshot::default() };
        snapshot.peer_trouble(&node, &node.peers[0])
    }

    #[test]
    fn peer_is_behind_once_it_has_had_time_to_catch_up() {
        let at = |height| Peer { height, ..Peer::default() };
        let due = Duration::from_secs(10) + PEER_LAG_GRACE;
        assert_eq!(trouble(at(8), &[], due - Duration::from_millis(1)), None);
        assert_eq!(trouble(at(8), &[], due), Some(PeerTrouble::Behind(2)));
        assert_eq!(trouble(at(9), &[], 10 * due), None);
        assert_eq!(trouble(Peer { is_height_lower_bound: true, ..at(0) }, &[], due), None);
    }

    #[test]
    fn flood_is_much_more_than_the_other_peers_send() {
        let is_flood = |message_rate, height, others: &[u64]| {
            trouble(Peer { message_rate, height, ..Peer::default() }, others, Duration::ZERO)
                .is_some()
        };
        assert!(is_flood(FLOOD_RATE, 10, &[0, 20]));
        assert!(!is_flood(FLOOD_RATE - 1, 10, &[0, 0]));
        assert!(!is_flood(FLOOD_RATE, 10, &[0, 21]));
        assert!(!is_flood(FLOOD_RATE, 10, &[0]));
        assert!(!is_flood(FLOOD_RATE, 500, &[0, 0]), "the node downloads from it");
    }

    #[test]
    fn download_that_has_just_ended_is_no_flood() {
        let peer = Peer {
            message_rate: FLOOD_RATE,
            height: 10,
            downloaded_at: Some(Duration::ZERO),
            ..Peer::default()
        };
        assert_eq!(trouble(peer.clone(), &[0, 0], DOWNLOAD_ECHO), None);
        assert_eq!(
            trouble(peer, &[0, 0], DOWNLOAD_ECHO + Duration::from_millis(1)),
            Some(PeerTrouble::Flooding(FLOOD_RATE))
        );
    }

    #[test]
    fn only_a_large_jump_in_height_is_a_download() {
        let mut run = Run::new(2);
        run.connect(0, 0, 1, 7);
        let mut height = run.snapshot(0).nodes[0].peers[0].height;
        let mut downloaded_at = |millis, jump| {
            height += jump;
            run.peer_tip(millis, 0, 7, height);
            run.snapshot(millis).nodes[0].peers[0].downloaded_at
        };

        assert_eq!(downloaded_at(1_000, DOWNLOAD_BLOCKS - 1), None);
        assert_eq!(downloaded_at(2_000, DOWNLOAD_BLOCKS), Some(Duration::from_secs(2)));
    }

    #[test]
    fn own_download_explains_a_rate_only_if_it_was_large() {
        let peer = |connection, message_rate| Peer {
            connection,
            message_rate,
            is_ready: true,
            ..Peer::default()
        };
        let is_flood = |downloaded| {
            let peers = vec![peer(0, FLOOD_RATE), peer(1, 0), peer(2, 0)];
            let node = NodeSnapshot {
                peers,
                sync: NodeSync { downloaded, ..NodeSync::default() },
                ..NodeSnapshot::default()
            };
            Snapshot::default().peer_trouble(&node, &node.peers[0]).is_some()
        };
        assert_eq!([DOWNLOAD_BLOCKS - 1, DOWNLOAD_BLOCKS].map(is_flood), [true, false]);
    }

    #[test]
    fn small_mistake_is_no_trouble() {
        let with = |reputation| {
            trouble(Peer { reputation, height: 10, ..Peer::default() }, &[], Duration::ZERO)
        };
        assert_eq!(
            [with(POOR_REPUTATION + 0.01), with(POOR_REPUTATION)],
            [None, Some(PeerTrouble::Penalized)]
        );
    }
}
