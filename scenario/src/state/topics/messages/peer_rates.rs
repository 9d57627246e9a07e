//! The traffic rates of one peer, which outlast its connections.

use super::rates::{RecentCounts, sum_traffic};
use crate::state::limits::PEER_TRAFFIC_SAMPLES;
use crate::state::model::{Peer, TrafficSample};
use crate::state::topics::bounded::{increase, push_bounded};
use rumormill_node::chain::NodeId;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct PeerRates {
    /// The peer's id. It is `None` for a sum of several peers, and in the histories of earlier
    /// releases.
    peer: Option<NodeId>,
    /// The traffic since the node's last reading, which a connection reports when it closes. It
    /// belongs to the second that the next reading completes.
    #[serde(default)]
    unread: TrafficSample,
    /// The sliding windows of bytes in, bytes out, messages in and messages out.
    recent: [RecentCounts; 4],
    rate: TrafficSample,
    rate_history: Vec<u64>,
}

impl PeerRates {
    pub(super) fn new(peer: NodeId) -> Self {
        Self { peer: Some(peer), ..Self::default() }
    }

    pub(super) const fn peer(&self) -> Option<NodeId> {
        self.peer
    }

    pub(super) const fn rate(&self) -> TrafficSample {
        self.rate
    }

    /// Returns whether nothing has been sent or received for as long as the history goes back.
    pub(super) fn is_idle(&self) -> bool {
        self.unread == TrafficSample::default() && self.rate_history.iter().all(|rate| *rate == 0)
    }

    pub(super) fn add(&mut self, traffic: TrafficSample) {
        self.unread = sum_traffic([self.unread, traffic].into_iter());
    }

    /// Counts the traffic since the last reading for the current second.
    pub(super) fn take_reading(&mut self) {
        let new = std::mem::take(&mut self.unread);
        let counts = [new.bytes_in, new.bytes_out, new.messages_in, new.messages_out];
        for (recent, count) in self.recent.iter_mut().zip(counts) {
            recent.add(count);
        }
    }

    pub(super) fn begin_second(&mut self) {
        for recent in &mut self.recent {
            recent.begin_second();
        }
    }

    /// Computes the rates from windows that have been filled for `seconds`. A sample of the history
    /// covers several seconds, and is overwritten until the next one begins.
    pub(super) fn end_second(&mut self, seconds: u32, begins_sample: bool) {
        let [bytes_in, bytes_out, messages_in, messages_out] =
            self.recent.map(|recent| recent.rate(seconds).round() as u64);
        self.rate = TrafficSample { bytes_in, bytes_out, messages_in, messages_out };

        if !begins_sample {
            self.rate_history.pop();
        }
        let both_ways = bytes_in.saturating_add(bytes_out);
        push_bounded(&mut self.rate_history, both_ways, PEER_TRAFFIC_SAMPLES);
    }

    pub(super) fn reset(&mut self) {
        *self = Self { peer: self.peer, ..Self::default() };
    }

    /// Adds the traffic of another connection. A sum of different peers belongs to neither.
    pub(super) fn merge(&mut self, mut other: Self) {
        if self.peer != other.peer {
            self.peer = None;
        }
        self.add(other.unread);
        self.rate = sum_traffic([self.rate, other.rate].into_iter());
        for (recent, more) in self.recent.iter_mut().zip(other.recent) {
            recent.merge(more);
        }

        // Both histories end now, so the shorter one is added to the end of the longer one.
        if other.rate_history.len() > self.rate_history.len() {
            std::mem::swap(&mut self.rate_history, &mut other.rate_history);
        }
        let newest_first = self.rate_history.iter_mut().rev();
        for (sample, more) in newest_first.zip(other.rate_history.into_iter().rev()) {
            increase(sample, more);
        }
    }

    pub(super) fn fill(&self, peer: &mut Peer) {
        peer.rate = (self.rate.bytes_in, self.rate.bytes_out);
        peer.message_rate = self.rate.messages_in;
        peer.rate_history.clone_from(&self.rate_history);
    }
}

#[cfg(test)]
mod tests {
    use crate::state::limits::REMEMBERED_PEERS;
    use crate::state::model::{Direction, NodeSnapshot};
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::{ConnectionId, DisconnectReason, Event, PeerTraffic};

    /// The bytes that each connection carries to the node before it closes.
    const BURST: u64 = 10_000;

    fn disconnect(run: &mut Run, millis: u64, peer: u32, connection: u64) {
        let event = Event::Disconnected {
            connection: ConnectionId(connection),
            peer: id(peer),
            address: ([10, 0, 0, 1], 8080).into(),
            query: false,
            reason: DisconnectReason::Evicted,
            traffic: PeerTraffic { connection, bytes_in: BURST, ..PeerTraffic::default() },
        };
        run.event(millis, 0, event);
    }

    fn read_counters(run: &mut Run, millis: u64) -> NodeSnapshot {
        run.traffic(millis, 0, &[]);
        run.snapshot(millis).nodes[0].clone()
    }

    #[test]
    fn connections_that_never_last_until_a_reading_count() {
        let mut run = Run::new(1);
        for second in 0..10 {
            run.connect_end(second * 1_000 + 100, 0, id(7), second, Direction::Inbound);
            disconnect(&mut run, second * 1_000 + 500, 7, second);
            let node = read_counters(&mut run, (second + 1) * 1_000);
            assert_eq!(node.rate(), (BURST, 0), "second {second}");
        }

        run.connect_end(10_100, 0, id(7), 10, Direction::Inbound);
        let snapshot = run.snapshot(10_100);
        assert_eq!(snapshot.nodes[0].peers[0].rate, (BURST, 0));
        assert_eq!(snapshot.nodes[0].bytes, (10 * BURST, 0));
    }

    #[test]
    fn rate_goes_to_a_connection_that_opened_before_the_old_one_closed() {
        let mut run = Run::new(1);
        run.connect_end(100, 0, id(7), 1, Direction::Inbound);
        run.connect_end(200, 0, id(7), 2, Direction::Outbound);
        disconnect(&mut run, 300, 7, 1);

        assert_eq!(read_counters(&mut run, 1_000).peers[0].rate, (BURST, 0));
    }

    #[test]
    fn more_peers_than_are_remembered_count_for_the_node() {
        let mut run = Run::new(1);
        let peers = 3 * REMEMBERED_PEERS as u32;
        for peer in 1..=peers {
            run.connect_end(100, 0, id(peer), peer.into(), Direction::Inbound);
            disconnect(&mut run, 100, peer, peer.into());
        }

        assert_eq!(read_counters(&mut run, 1_000).rate(), (u64::from(peers) * BURST, 0));
    }
}
