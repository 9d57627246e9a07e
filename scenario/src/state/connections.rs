//! The connections of one node, with reputations and packet loss.

use super::history::Shift;
use super::limits::{LOSS_SAMPLES, LOSS_WINDOW, PEER_TRAFFIC_SAMPLES, RATE_SECONDS, REMEMBERED_PEERS, REPUTATION_CHANGES};
use super::model::{Peer, ReputationChange, TrafficSample};
use super::sync_progress::Progress;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, PeerTraffic, decayed};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::time::Duration;

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct PeerConnection {
    pub peer: Peer,
    /// The peer's node id.
    pub id: NodeId,
    /// Bytes and messages a second; [`Peer::rate`] contains the bytes.
    pub rate: TrafficSample,
    /// In the order of the fields of [`TrafficSample`].
    pub recent: [RecentCounts; 4],
    pub losses: Losses,
    /// The rate of blocks received in the current download.
    pub blocks: Option<Progress>,
    /// The height of the highest block that the peer has mined. The node does not count it if another peer sent it first.
    pub mined: u64,
}

/// Connections by number. A late event of an old connection cannot affect a newer one to the same peer.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Connections {
    pub list: Vec<PeerConnection>,
    /// Reputations of disconnected peers, the latest last. The node remembers them too.
    pub remembered: Vec<(NodeId, Vec<ReputationChange>)>,
    /// Seconds since the last sample of [`Peer::rate_history`] began.
    sampled_seconds: usize,
}

impl Connections {
    fn position(&self, id: ConnectionId) -> Result<usize, usize> {
        self.list.binary_search_by_key(&id.0, |connection| connection.peer.connection)
    }

    pub(super) fn get(&self, id: ConnectionId) -> Option<&PeerConnection> {
        self.position(id).ok().map(|position| &self.list[position])
    }

    pub(super) fn get_mut(&mut self, id: ConnectionId) -> Option<&mut PeerConnection> {
        self.position(id).ok().map(|position| &mut self.list[position])
    }

    /// Adds a connection. A known peer keeps its reputation.
    pub(super) fn insert(&mut self, mut connection: PeerConnection) {
        let peer = &mut connection.peer;
        if let Some(position) = self.remembered.iter().position(|(id, _)| *id == connection.id) {
            (_, peer.reputation_history) = self.remembered.remove(position);
        } else if let Some(other) = self.list.iter().find(|other| other.id == connection.id) {
            peer.reputation_history.clone_from(&other.peer.reputation_history);
        }
        match self.position(ConnectionId(connection.peer.connection)) {
            Ok(position) => self.list[position] = connection,
            Err(position) => self.list.insert(position, connection),
        }
    }

    pub(super) fn remove(&mut self, id: ConnectionId) -> Option<PeerConnection> {
        let removed = self.list.remove(self.position(id).ok()?);
        let history = &removed.peer.reputation_history;
        if !history.is_empty() && self.list.iter().all(|other| other.id != removed.id) {
            push_bounded(&mut self.remembered, (removed.id, history.clone()), REMEMBERED_PEERS);
        }
        Some(removed)
    }

    /// Takes the counters of all connections, and returns the traffic since the last update.
    pub(super) fn update_traffic(&mut self, counters: &[PeerTraffic]) -> TrafficSample {
        sum_traffic(counters.iter().filter_map(|counter| {
            let connection = self.get_mut(ConnectionId(counter.connection))?;
            let PeerTraffic { bytes_in, bytes_out, messages_in, messages_out, rate_used, receipt, .. } = *counter;
            let peer = &mut connection.peer;
            let before = [peer.bytes.0, peer.bytes.1, peer.messages.0, peer.messages.1];
            (peer.bytes, peer.messages) = ((bytes_in, bytes_out), (messages_in, messages_out));
            (peer.rate_used, peer.receipt) = (rate_used, receipt);
            let mut counts = [bytes_in, bytes_out, messages_in, messages_out];
            for ((count, before), recent) in counts.iter_mut().zip(before).zip(&mut connection.recent) {
                *count = count.saturating_sub(before);
                recent.add(*count);
            }
            let [bytes_in, bytes_out, messages_in, messages_out] = counts;
            Some(TrafficSample { bytes_in, bytes_out, messages_in, messages_out })
        }))
    }

    pub(super) fn forget_rates(&mut self) {
        for connection in &mut self.list {
            (connection.rate, connection.recent, connection.peer.rate) = Default::default();
            connection.peer.rate_history.clear();
        }
    }

    /// Moves all their moments.
    pub(super) fn shift(&mut self, shift: Shift<'_>) {
        for PeerConnection { peer, losses, blocks, .. } in &mut self.list {
            peer.reputation_history.iter_mut().map(|change| &mut change.at).chain([&mut peer.connected_at]).for_each(shift);
            losses.samples.iter_mut().for_each(|(at, ..)| shift(at));
            blocks.iter_mut().for_each(|progress| progress.shift(shift));
        }
        self.remembered.iter_mut().flat_map(|(_, changes)| changes).for_each(|change| shift(&mut change.at));
    }

    /// Begins a second.
    pub(super) fn begin_second(&mut self) {
        self.list.iter_mut().flat_map(|connection| &mut connection.recent).for_each(RecentCounts::begin_second);
    }

    /// Computes all rates from the last `seconds`.
    pub(super) fn update_rates(&mut self, seconds: u32) {
        for connection in &mut self.list {
            let [bytes_in, bytes_out, messages_in, messages_out] =
                connection.recent.map(|recent| recent.rate(seconds).round() as u64);
            connection.rate = TrafficSample { bytes_in, bytes_out, messages_in, messages_out };
            connection.peer.rate = (bytes_in, bytes_out);
            let history = &mut connection.peer.rate_history;
            if self.sampled_seconds > 0 {
                history.pop();
            }
            push_bounded(history, bytes_in.saturating_add(bytes_out), PEER_TRAFFIC_SAMPLES);
        }
        self.sampled_seconds = self.sampled_seconds.wrapping_add(1) % RATE_SECONDS;
    }

    /// Bytes and messages a second of all connections together.
    pub(super) fn rate(&self) -> TrafficSample {
        sum_traffic(self.list.iter().map(|connection| connection.rate))
    }
}

impl PeerConnection {
    pub(super) fn count_block(&mut self, at: Duration, is_downloading: bool) {
        let received = &mut self.peer.received_blocks;
        *received = received.saturating_add(1);
        if is_downloading {
            self.blocks.get_or_insert_with(|| Progress::new(at, *received)).update(at, *received);
        }
    }

    /// The peer at a moment. Nodes report a reputation when it changes, and it decays in between.
    pub(super) fn peer_at(&self, now: Duration) -> Peer {
        let mut peer = self.peer.clone();
        peer.blocks_per_second = self.blocks.as_ref().map_or(0.0, |blocks| blocks.rate(now));
        if let Some(last) = peer.reputation_history.first() {
            let reported = (last.value * 100.0).round() as i32;
            peer.reputation = f64::from(decayed(reported, now.saturating_sub(last.at))) / 100.0;
        }
        peer
    }

    /// `delta` and `value` are in hundredths.
    pub(super) fn change_reputation(&mut self, at: Duration, delta: i32, value: i32, reason: String) {
        let (delta, value) = (f64::from(delta) / 100.0, f64::from(value) / 100.0);
        let history = &mut self.peer.reputation_history;
        history.truncate(REPUTATION_CHANGES - 1);
        history.insert(0, ReputationChange { at, delta, value, reason });
    }
}

/// What was counted in each of the last seconds, the current one last. All rates of traffic are computed from it, so that the
/// rate of a node is the sum of those of its peers.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct RecentCounts([u32; RATE_SECONDS]);

impl RecentCounts {
    pub(super) fn begin_second(&mut self) {
        self.0.rotate_left(1);
        self.0[RATE_SECONDS - 1] = 0;
    }

    pub(super) fn add(&mut self, count: u64) {
        let current = &mut self.0[RATE_SECONDS - 1];
        *current = current.saturating_add(u32::try_from(count).unwrap_or(u32::MAX));
    }

    /// The average of the last `seconds`, at most [`RATE_SECONDS`].
    pub(super) fn rate(self, seconds: u32) -> f64 {
        let sum: f64 = self.0.into_iter().map(f64::from).sum();
        sum / f64::from(seconds.clamp(1, RATE_SECONDS as u32))
    }
}

/// Packets sent and lost on one direction of a connection within [`LOSS_WINDOW`].
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Losses {
    /// Time, packets sent and packets lost since the previous sample.
    samples: VecDeque<(Duration, u64, u64)>,
    /// The last values of the counters.
    counters: (u64, u64),
}

impl Losses {
    /// Takes the counters since the connection was made. Returns how many more packets were lost.
    pub(super) fn update(&mut self, at: Duration, sent: u64, lost: u64) -> u64 {
        let last = std::mem::replace(&mut self.counters, (sent, lost));
        let (sent, lost) = (sent.saturating_sub(last.0), lost.saturating_sub(last.1));
        let is_full = self.samples.len() >= LOSS_SAMPLES;
        match self.samples.back_mut() {
            Some(newest) if is_full => *newest = (at, newest.1.saturating_add(sent), newest.2.saturating_add(lost)),
            _ => self.samples.push_back((at, sent, lost)),
        }
        lost
    }

    pub(super) fn expire(&mut self, now: Duration) {
        while self.samples.front().is_some_and(|(at, ..)| now.saturating_sub(*at) > LOSS_WINDOW) {
            self.samples.pop_front();
        }
    }

    /// Packets sent and lost within the window; `None` if none were sent.
    pub(super) fn recent(&self) -> Option<(u64, u64)> {
        let add =
            |sum: (u64, u64), sample: &(Duration, u64, u64)| (sum.0.saturating_add(sample.1), sum.1.saturating_add(sample.2));
        Some(self.samples.iter().fold((0, 0), add)).filter(|(sent, _)| *sent > 0)
    }
}

/// Appends an item. If there are `max` items already, the first one is removed.
pub(crate) fn push_bounded<T>(list: &mut Vec<T>, item: T, max: usize) {
    if list.len() >= max {
        list.remove(0);
    }
    list.push(item);
}

pub(super) fn sum_traffic(samples: impl Iterator<Item = TrafficSample>) -> TrafficSample {
    samples.fold(TrafficSample::default(), |sum, sample| TrafficSample {
        bytes_in: sum.bytes_in.saturating_add(sample.bytes_in),
        bytes_out: sum.bytes_out.saturating_add(sample.bytes_out),
        messages_in: sum.messages_in.saturating_add(sample.messages_in),
        messages_out: sum.messages_out.saturating_add(sample.messages_out),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn losses_are_summed_over_a_sliding_window() {
        let mut losses = Losses::default();
        assert_eq!(losses.recent(), None);
        for second in 1..=60u32 {
            let (sent, lost) = (u64::from(second) * 10, u64::from(second.min(30)) * 2);
            assert_eq!(losses.update(SECOND * second, sent, lost), if second <= 30 { 2 } else { 0 });
            losses.expire(SECOND * second);
        }
        let (sent, lost) = losses.recent().unwrap();
        assert!((300..=310).contains(&sent) && lost <= 2, "{sent} {lost}");
        losses.expire(SECOND * 91);
        assert_eq!(losses.recent(), None);
        assert_eq!(losses.update(SECOND * 92, 610, 61), 1);
        assert_eq!(losses.recent(), Some((10, 1)));
    }

    #[test]
    fn losses_are_bounded_and_accept_falling_counters() {
        let mut losses = Losses::default();
        for count in 0..10_000 {
            losses.update(SECOND, count, count);
        }
        assert!(losses.samples.len() <= LOSS_SAMPLES);
        assert_eq!(losses.recent(), Some((9_999, 9_999)));
        assert_eq!(losses.update(SECOND, 0, 0), 0);
        losses.update(SECOND, u64::MAX, u64::MAX);
        losses.update(SECOND, 0, 0);
        losses.update(SECOND, u64::MAX, u64::MAX);
        assert_eq!(losses.recent(), Some((u64::MAX, u64::MAX)));
    }
}
