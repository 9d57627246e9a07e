//! Notices when pushed items queue up on their way to a peer, so that redundant copies don't crowd
//! out needed ones.
//!
//! The driver reports the outbox, but can't see into the socket, a router or a slow receiver.
//! Ordinary pings overtake the items and can be minutes apart, so a *probe* follows the items: a
//! ping with their low priority. If its pong is late, the link counts as congested until a later
//! probe is on time.

use super::Peers;
use crate::proto::context::Context;
use crate::proto::limits::LONGEST_QUEUE;
use crate::proto::{ConnectionId, Time};
use crate::wire::{Message, Priority};
use std::time::Duration;

/// The minimum bytes pushed to a peer between two congestion probes, which keeps their cost near
/// one percent.
const PROBE_BYTES: usize = 8 << 10;
/// The minimum time between two congestion probes to a peer.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The cap on a congestion probe's measured round trip, unless that of the idle link is longer, so
/// that an outage doesn't distort the estimate.
const LONGEST_TRIP: Duration = Duration::from_secs(2);
/// The time from a late congestion probe to the next one.
const PAUSE: Duration = Duration::from_secs(20);

#[derive(Clone, Copy)]
struct Probe {
    nonce: u64,
    deadline: Time,
    follows_late_one: bool,
}

#[derive(Default)]
pub(crate) struct Probes {
    /// The bytes pushed to the peer since the last congestion probe.
    pushed: usize,
    last_probe: Time,
    /// The last congestion probe, unless it was answered in time.
    probe: Option<Probe>,
    /// The estimated round-trip time to the peer without any queuing.
    pub(crate) idle_trip: Option<Duration>,
    /// The round trip of the last few probes and pings. It follows a change much sooner than the
    /// smoothed one.
    pub(crate) round_trip: Option<Duration>,
}

impl Probes {
    pub(super) fn is_late(&self, now: Time) -> bool {
        self.probe.is_some_and(|probe| probe.follows_late_one || probe.deadline < now)
    }

    /// Extends the probe's deadline by the time spent waiting for this node's own uplink, which
    /// says nothing about the path to the peer.
    pub(super) fn excuse_wait(&mut self, since: Time, now: Time) {
        if let Some(probe) = self.probe.as_mut().filter(|probe| since <= probe.deadline) {
            probe.deadline = probe.deadline + now.since(since.max(self.last_probe));
        }
    }

    /// Counts bytes pushed to the peer, and returns the nonce for a congestion probe if one is due.
    fn on_pushed(&mut self, cx: &mut Context, bytes: usize) -> Option<u64> {
        self.pushed += bytes;
        let is_due = match self.probe {
            Some(probe) => cx.now >= probe.deadline + PAUSE,
            None => {
                self.pushed >= PROBE_BYTES && cx.now.since(self.last_probe) >= probe_interval(cx)
            }
        };
        if !is_due {
            return None;
        }

        let idle_trip = self.idle_trip.as_mut()?;
        // After a late probe, the estimate for the idle link rises a little, because the link's
        // latency may have grown rather than its queue.
        let follows_late_one = self.probe.is_some();
        if follows_late_one {
            *idle_trip += LONGEST_QUEUE / 4;
        }

        let nonce = cx.next_request();
        self.probe =
            Some(Probe { nonce, deadline: cx.now + *idle_trip + LONGEST_QUEUE, follows_late_one });
        self.last_probe = cx.now;
        self.pushed = 0;
        Some(nonce)
    }

    pub(super) fn note_round_trip(&mut self, trip: Duration) {
        self.idle_trip = Some(self.idle_trip.map_or(trip, |idle| idle.min(trip)));
        self.round_trip = Some(self.round_trip.map_or(trip, |earlier| (earlier + trip) / 2));
    }

    pub(super) fn on_pong(&mut self, nonce: u64, now: Time) {
        let Some(probe) = self.probe.filter(|probe| probe.nonce == nonce) else { return };
        let longest = LONGEST_TRIP.max(self.idle_trip.unwrap_or_default());
        self.note_round_trip(now.since(self.last_probe).min(longest));
        if now <= probe.deadline {
            self.probe = None;
        }
    }
}

/// Returns the minimum time between congestion probes. Peers probably limit unrequested messages as
/// this node does, and probes take at most a tenth of that limit.
fn probe_interval(cx: &Context) -> Duration {
    PROBE_INTERVAL.max(Duration::from_secs(10 / cx.config.limits.message_rate.max(1)))
}

impl Peers {
    /// Returns the mean of all peers' recent round-trip times.
    pub(crate) fn typical_round_trip(&self) -> Duration {
        let trips = self.values().filter_map(|peer| peer.probes.round_trip);
        let count = trips.clone().count().max(1);
        trips.sum::<Duration>() / count as u32
    }

    /// Repeats a peer's late congestion probe once that is due. Otherwise, a link on which this
    /// node has no items to send would count as congested forever, and get no repairs.
    pub(super) fn repeat_late_probe(&mut self, cx: &mut Context, connection: ConnectionId) {
        if self.get(&connection).is_some_and(|peer| peer.probes.is_late(cx.now)) {
            self.probe(cx, &[connection], 0);
        }
    }

    /// Sends any congestion probes that are due to the peers that are about to get new items.
    /// `bytes` is the size of the pushed items, or zero for announcements.
    pub(crate) fn probe(&mut self, cx: &mut Context, to: &[ConnectionId], bytes: usize) {
        for connection in to {
            if let Some(peer) = self.get_mut(connection)
                && let Some(nonce) = peer.probes.on_pushed(cx, bytes)
            {
                self.broadcast_with_priority(
                    cx,
                    vec![*connection],
                    Message::Ping { nonce, time: cx.clock() },
                    Priority::Low,
                );
            }
        }
    }
}
