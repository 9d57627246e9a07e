//! Link conditions of a node's connections: which apply to a peer, and the frames in transit over a
//! link with conditions.

use super::connection_handle::{ConnectionHandle, Uplink};
use super::frame_memory::FrameMemory;
use super::limits::{MAX_TIMER, TRANSIT_AHEAD, TRANSIT_BYTES, TRANSIT_FRAMES};
use super::pause_control::PauseControl;
use crate::chain::NodeId;
use crate::link::{LinkConditions, Shaper};
use crate::proto::{Bandwidth, Time};
use crate::small_map::SmallMap;
use crate::util::lock;
use bytes::Bytes;
use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, Weak};
use tokio::time::Instant;

/// The link conditions that apply to what this node sends, by peer, for current and future
/// connections.
pub(super) struct LinkTable {
    seed: u64,
    node: NodeId,
    pause: Arc<PauseControl>,
    uplink: Arc<Uplink>,
    state: Mutex<Links>,
}

#[derive(Default)]
struct Links {
    /// The peers that have link conditions of their own.
    conditioned: SmallMap<NodeId, ConditionedLink>,
    connections: Vec<(NodeId, Weak<ConnectionHandle>)>,
    /// The link conditions for peers that have none of their own.
    general: LinkConditions,
}

impl Links {
    fn conditions(&self, peer: &NodeId) -> LinkConditions {
        self.conditioned.get(peer).map_or(self.general, |link| link.conditions)
    }
}

#[derive(Default)]
struct ConditionedLink {
    conditions: LinkConditions,
    /// The number of connections made while the link had conditions. It goes into each one's random
    /// seed.
    connections: u64,
}

impl LinkTable {
    /// Creates a table without any link conditions. Each direction of a link draws its losses from
    /// `seed` and both node ids.
    pub(super) fn new(
        seed: u64,
        node: NodeId,
        pause: Arc<PauseControl>,
        bandwidth: Bandwidth,
    ) -> Self {
        Self {
            seed,
            node,
            pause,
            uplink: Arc::new(Uplink::new(bandwidth)),
            state: Mutex::default(),
        }
    }

    /// Returns the count of the memory that the unsent frames of all connections take.
    pub(super) fn frame_memory(&self) -> &FrameMemory {
        &self.uplink.memory
    }

    pub(super) fn set(&self, peer: NodeId, conditions: LinkConditions) {
        let mut state = lock(&self.state);
        if conditions.is_clear() {
            state.conditioned.remove(&peer);
        } else {
            state.conditioned.get_or_default(peer).conditions = conditions;
        }
        for handle in state
            .connections
            .iter()
            .filter(|(id, _)| *id == peer)
            .filter_map(|(_, handle)| handle.upgrade())
        {
            handle.set_conditions(state.conditions(&peer));
        }
    }

    pub(super) fn set_general(&self, conditions: LinkConditions) {
        let mut state = lock(&self.state);
        state.general = conditions;
        for (peer, handle) in &state.connections {
            if let Some(handle) = handle.upgrade() {
                handle.set_conditions(state.conditions(peer));
            }
        }
    }

    /// Returns the handle of a new connection to `peer`, or `None` if the link is cut.
    pub(super) fn connect(&self, peer: NodeId) -> Option<Arc<ConnectionHandle>> {
        let mut state = lock(&self.state);
        let conditions = state.conditions(&peer);
        if conditions.cut {
            return None;
        }

        let mut number = 0;
        if let Some(link) = state.conditioned.get_mut(&peer) {
            link.connections += 1;
            number = link.connections;
        }
        // The seed differs for each direction and each connection, so that they lose different
        // packets.
        let mut seed = crate::util::FixedHasher::default();
        (self.seed, self.node, peer, number).hash(&mut seed);
        let handle = Arc::new(ConnectionHandle::new(
            Arc::clone(&self.pause),
            Arc::clone(&self.uplink),
            conditions,
            seed.finish(),
        ));
        state.connections.retain(|(_, handle)| handle.strong_count() > 0);
        state.connections.push((peer, Arc::downgrade(&handle)));
        Some(handle)
    }
}

struct FrameInTransit {
    arrives: Time,
    frame: Bytes,
    corrupted: bool,
}

/// Frames in transit over a link with conditions, between a connection's outbox and its socket.
///
/// The queue is bounded. Further frames wait in the outbox, where urgent ones overtake others.
pub(super) struct DelayQueue {
    pub shaper: Shaper,
    /// The instant from which the traffic shaper counts its time.
    anchor: Instant,
    queue: VecDeque<FrameInTransit>,
    bytes: usize,
}

impl DelayQueue {
    pub(super) fn new(conditions: LinkConditions, seed: u64, now: Instant) -> Self {
        Self {
            shaper: Shaper::new(conditions, seed),
            anchor: now,
            queue: VecDeque::new(),
            bytes: 0,
        }
    }

    /// Returns whether frames can bypass the delay queue, because the link has no conditions and
    /// nothing is in transit.
    pub(super) fn is_idle(&self) -> bool {
        self.queue.is_empty() && self.shaper.conditions.is_clear()
    }

    pub(super) fn set_conditions(&mut self, conditions: LinkConditions, now: Instant) {
        let Some(latest) = self.shaper.change(conditions, self.time(now)) else { return };
        for frame in &mut self.queue {
            frame.arrives = frame.arrives.min(latest);
        }
    }

    pub(super) fn is_cut(&self) -> bool {
        self.shaper.conditions.cut
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    fn has_room(&self) -> bool {
        self.queue.len() < TRANSIT_FRAMES && self.bytes < TRANSIT_BYTES
    }

    pub(super) fn accepts(&self, now: Instant) -> bool {
        !self.is_cut() && self.has_room() && self.shaper.free() <= self.time(now) + TRANSIT_AHEAD
    }

    pub(super) fn push(&mut self, frame: Bytes, now: Instant) {
        let transmission = self.shaper.transmit(self.time(now), frame.len());
        self.bytes += frame.len();
        self.queue.push_back(FrameInTransit {
            arrives: transmission.arrives,
            frame,
            corrupted: transmission.corrupted,
        });
    }

    /// Moves frames that have arrived by `now` to `into`, until they exceed `max_bytes`. A
    /// corrupted frame is returned alone, with `true`.
    pub(super) fn pop_arrived(
        &mut self,
        now: Instant,
        max_bytes: usize,
        into: &mut VecDeque<Bytes>,
    ) -> bool {
        if self.is_cut() {
            return false;
        }

        let now = self.time(now);
        let mut taken = 0;
        while taken < max_bytes
            && let Some(first) = self.queue.front()
        {
            let needs_own_batch = first.corrupted && taken > 0;
            if first.arrives > now || needs_own_batch {
                break;
            }
            let Some(FrameInTransit { frame, corrupted, .. }) = self.queue.pop_front() else {
                break;
            };
            self.bytes -= frame.len();
            taken += frame.len();
            into.push_back(frame);
            if corrupted {
                return true;
            }
        }
        false
    }

    /// When a frame arrives or the queue accepts the next one, whichever is first.
    pub(super) fn next_deadline(&self, now: Instant) -> Option<Instant> {
        if self.is_cut() {
            return None;
        }
        let now_here = self.time(now);
        let arrives = self.queue.front().map(|first| first.arrives);
        let free = Some(self.shaper.free())
            .filter(|free| self.has_room() && *free > now_here + TRANSIT_AHEAD);
        // Only future times need a timer. Frames that have already arrived wait for the socket,
        // which wakes the task itself.
        let next = [arrives, free].into_iter().flatten().filter(|at| *at > now_here).min()?;
        Some(now + next.since(now_here).min(MAX_TIMER))
    }

    fn time(&self, at: Instant) -> Time {
        Time(0) + at.saturating_duration_since(self.anchor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    const MS: Duration = Duration::from_millis(1);

    fn slow() -> LinkConditions {
        LinkConditions { latency: 50 * MS, ..Default::default() }
    }

    fn table(node: u8) -> LinkTable {
        LinkTable::new(5, NodeId([node; 32]), Arc::default(), Bandwidth::default())
    }

    #[tokio::test]
    async fn general_conditions_apply_to_peers_without_their_own() {
        let table = table(1);
        let connected = table.connect(NodeId([2; 32])).unwrap();
        table.set(NodeId([3; 32]), LinkConditions { cut: true, ..slow() });

        table.set_general(slow());
        assert_eq!(connected.take_conditions(), Some(slow()));
        assert!(table.connect(NodeId([3; 32])).is_none());
        assert_eq!(table.connect(NodeId([4; 32])).unwrap().take_conditions(), Some(slow()));

        table.set_general(LinkConditions::default());
        assert_eq!(connected.take_conditions(), Some(LinkConditions::default()));
    }

    #[tokio::test]
    async fn conditions_apply_to_current_and_future_connections() {
        let table = table(1);
        let (near, far) = (NodeId([2; 32]), NodeId([3; 32]));
        let connected = table.connect(near).unwrap();
        assert_eq!(connected.take_conditions(), None);
        table.set(near, slow());
        assert_eq!(connected.take_conditions(), Some(slow()));
        assert_eq!(table.connect(near).unwrap().take_conditions(), Some(slow()));
        assert_eq!(table.connect(far).unwrap().take_conditions(), None);
        table.set(near, LinkConditions { cut: true, ..slow() });
        assert!(table.connect(near).is_none() && table.connect(far).is_some());
        table.set(near, LinkConditions::default());
        assert_eq!(connected.take_conditions(), Some(LinkConditions::default()));
        assert_eq!(table.connect(near).unwrap().take_conditions(), None);
        let state = lock(&table.state);
        assert!(
            state.conditioned.is_empty() && state.connections.len() <= 2,
            "closed connections and clear links take no memory"
        );
    }

    #[tokio::test]
    async fn each_direction_and_connection_has_its_own_seed() {
        let (one, two) = (NodeId([1; 32]), NodeId([2; 32]));
        let run = || {
            let (there, back) = (table(1), table(2));
            there.set(two, slow());
            back.set(one, slow());
            [there.connect(two), back.connect(one), there.connect(two)]
                .map(|handle| handle.unwrap().seed)
        };
        let seeds = run();
        assert_eq!(seeds, run());
        assert!(seeds[0] != seeds[1] && seeds[0] != seeds[2]);
    }

    fn queue(conditions: LinkConditions) -> (DelayQueue, Instant) {
        let now = Instant::now();
        (DelayQueue::new(conditions, 1, now), now)
    }

    fn frame(bytes: usize) -> Bytes {
        Bytes::from(vec![0; bytes])
    }

    #[tokio::test(start_paused = true)]
    async fn frames_in_transit_are_bounded_in_number_and_bytes() {
        let slow = LinkConditions { latency: Duration::from_secs(100), ..Default::default() };
        for (size, most) in [(1, TRANSIT_FRAMES), (1 << 20, TRANSIT_BYTES >> 20)] {
            let (mut queue, now) = queue(slow);
            let mut pushed = 0;
            while queue.accepts(now) {
                queue.push(frame(size), now);
                pushed += 1;
            }
            assert_eq!(pushed, most);
            assert_eq!(queue.next_deadline(now), Some(now + Duration::from_secs(100)));
            let mut out = VecDeque::new();
            assert!(!queue.pop_arrived(now + Duration::from_secs(100), usize::MAX, &mut out));
            assert_eq!((out.len(), queue.bytes, queue.is_empty()), (pushed, 0, true));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn bandwidth_delays_the_next_frame() {
        let (mut queue, now) =
            queue(LinkConditions { bandwidth: Some(1_000), ..Default::default() });
        queue.push(frame(1_000), now);
        assert!(!queue.accepts(now));
        // Timers are coarse: frames are accepted a little ahead, so that no bandwidth is lost.
        assert!(queue.accepts(now + Duration::from_secs(1) - TRANSIT_AHEAD));
        assert_eq!(queue.next_deadline(now), Some(now + Duration::from_secs(1)));
    }

    #[tokio::test(start_paused = true)]
    async fn corrupted_frames_are_returned_alone() {
        let (mut queue, now) = queue(LinkConditions { latency: MS, ..Default::default() });
        queue.push(frame(1), now);
        queue.shaper.conditions =
            LinkConditions { latency: MS, corrupt: crate::link::MILLION, ..Default::default() };
        queue.push(frame(2), now);
        queue.shaper.conditions = LinkConditions::default();
        queue.push(frame(3), now);
        assert!(!queue.is_idle(), "frames in transit would be overtaken");
        let mut out = VecDeque::new();
        let mut sizes = Vec::new();
        for corrupted in [false, true, false] {
            assert_eq!(queue.pop_arrived(now + MS, 100, &mut out), corrupted);
            sizes.extend(out.drain(..).map(|frame| frame.len()));
        }
        assert_eq!(sizes, [1, 2, 3]);
        assert!(queue.is_idle());
    }

    #[tokio::test(start_paused = true)]
    async fn extreme_conditions_saturate() {
        let (mut queue, now) = queue(LinkConditions {
            latency: Duration::MAX,
            bandwidth: Some(1),
            ..Default::default()
        });
        queue.push(frame(1_000_000), now);
        assert_eq!(queue.next_deadline(now), Some(now + MAX_TIMER));
        assert!(!queue.pop_arrived(now + Duration::from_secs(1 << 30), 1, &mut VecDeque::new()));
    }
}
