//! Events of which only the number matters, and round-trip times. They are counted on the threads
//! of the nodes, because they are most of the events of a large simulation.

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Event, NodeEvent};
use rumormill_node::util::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Round-trip times that one node measured to another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RoundTrips {
    pub count: u64,
    pub min: Duration,
    pub max: Duration,
    sum: Duration,
}

impl RoundTrips {
    /// Returns the mean round-trip time, or zero if none was measured.
    pub(crate) fn mean(&self) -> Duration {
        u32::try_from(self.count)
            .ok()
            .filter(|count| *count > 0)
            .map_or(Duration::ZERO, |count| self.sum / count)
    }

    fn add(&mut self, other: &Self) {
        if other.count > 0 {
            self.min = if self.count == 0 { other.min } else { self.min.min(other.min) };
            self.max = self.max.max(other.max);
            self.sum = self.sum.saturating_add(other.sum);
            self.count += other.count;
        }
    }
}

/// The kinds of events that are only counted, unless an expectation is about them.
const KINDS: [&str; 5] = ["round-trip", "dropped", "peer-height", "peer-tip", "reputation"];

#[derive(Default)]
struct Tally {
    /// The number of events of each kind, in the order of [`KINDS`].
    counts: [u64; KINDS.len()],
    /// The peer and the round-trip times of each open connection.
    connections: BTreeMap<ConnectionId, (NodeId, RoundTrips)>,
    /// The round-trip times of the connections that have ended, by peer.
    earlier: BTreeMap<NodeId, RoundTrips>,
}

impl Tally {
    fn end(&mut self, connection: ConnectionId) {
        if let Some((peer, times)) = self.connections.remove(&connection) {
            self.earlier.entry(peer).or_default().add(&times);
        }
    }
}

/// Counters for frequent events and round-trip times, one set for each node, which the nodes' own
/// threads update.
#[derive(Default)]
pub(crate) struct Tallies(Vec<Mutex<Tally>>);

impl Tallies {
    fn new(nodes: u32) -> Self {
        Self((0..nodes).map(|_| Mutex::default()).collect())
    }

    /// Returns whether events of this kind are only counted, and not processed further.
    pub(crate) fn includes(kind: &str) -> bool {
        KINDS.contains(&kind)
    }

    /// Counts an event if it is of a kind that is only counted, and returns whether it was. Passing
    /// any other event more than once is harmless.
    pub(crate) fn count(&self, event: &NodeEvent) -> bool {
        let Some(tally) = self.0.get(event.node as usize) else { return false };
        // The position of the event's kind in `KINDS`.
        let kind = match &event.event {
            // A loss of reputation is logged, so it must be processed like any other event.
            Event::Reputation { delta: ..0, .. } => return false,
            Event::RoundTrip { .. } => 0,
            Event::Dropped { .. } => 1,
            Event::PeerHeight { .. } => 2,
            Event::PeerTip { .. } => 3,
            Event::Reputation { .. } => 4,
            Event::Connected { connection, peer, .. } => {
                lock(tally)
                    .connections
                    .entry(*connection)
                    .or_insert_with(|| (*peer, RoundTrips::default()));
                return false;
            }
            Event::Disconnected { connection, .. } => {
                lock(tally).end(*connection);
                return false;
            }
            Event::Started { .. } => {
                // If the node was killed, its connections ended without an event.
                let mut tally = lock(tally);
                let ended: Vec<_> = tally.connections.keys().copied().collect();
                for connection in ended {
                    tally.end(connection);
                }
                return false;
            }
            _ => return false,
        };
        debug_assert_eq!(KINDS[kind], event.event.name());

        let mut tally = lock(tally);
        tally.counts[kind] += 1;
        if let Event::RoundTrip { connection, time } = event.event
            && let Some((_, times)) = tally.connections.get_mut(&connection)
        {
            times.add(&RoundTrips { count: 1, min: time, max: time, sum: time });
        }
        true
    }

    /// Ends the warm-up by resetting the event counts. The round-trip times stay.
    fn end_warm_up(&self) {
        for tally in &self.0 {
            lock(tally).counts = Default::default();
        }
    }

    /// Adds the nodes' event counts to `all`, by kind.
    fn add_counts(&self, all: &mut BTreeMap<&'static str, u64>) {
        for tally in &self.0 {
            let counts = lock(tally).counts;
            for (kind, count) in KINDS.into_iter().zip(counts) {
                if count > 0 {
                    *all.entry(kind).or_default() += count;
                }
            }
        }
    }

    /// The round-trip times that each node measured to each peer.
    pub(super) fn round_trips(&self) -> BTreeMap<(u32, NodeId), RoundTrips> {
        let mut all: BTreeMap<_, RoundTrips> = BTreeMap::new();
        for (node, tally) in (0..).zip(&self.0) {
            let tally = lock(tally);
            let current = tally.connections.values().map(|(peer, times)| (peer, times));
            for (peer, times) in
                tally.earlier.iter().chain(current).filter(|(_, times)| times.count > 0)
            {
                all.entry((node, *peer)).or_default().add(times);
            }
        }
        all
    }
}

/// The number of events of each kind, whether the nodes' threads or the checker counted them.
#[derive(Default)]
pub(super) struct EventCounts {
    pub(super) tallies: Arc<Tallies>,
    others: BTreeMap<&'static str, u64>,
}

impl EventCounts {
    pub(super) fn new(nodes: u32) -> Self {
        Self { tallies: Arc::new(Tallies::new(nodes)), others: BTreeMap::new() }
    }

    /// Counts an event. Returns whether it is of a kind that is only counted, and needs no further
    /// processing.
    pub(super) fn count(&mut self, event: &NodeEvent) -> bool {
        let is_tallied = self.tallies.count(event);
        if !is_tallied && !event.event.is_reading() {
            *self.others.entry(event.event.name()).or_default() += 1;
        }
        is_tallied
    }

    /// Returns the number of events of a kind that isn't among the [`Tallies`].
    pub(super) fn of_kind(&self, kind: &str) -> u64 {
        self.others.get(kind).copied().unwrap_or(0)
    }

    pub(super) fn by_kind(&self) -> BTreeMap<&'static str, u64> {
        let mut all = self.others.clone();
        self.tallies.add_counts(&mut all);
        all
    }

    pub(super) fn end_warm_up(&mut self) {
        self.others.clear();
        self.tallies.end_warm_up();
    }
}
