//! What probes reveal about the path to one peer.
//!
//! A probe's *delay* is how much later it arrives than it would over an idle link. The peer reports
//! the time of arrival, so the queue in its own uplink doesn't count.

use crate::proto::Time;
use crate::proto::limits::LONGEST_QUEUE;
use crate::proto::uplink::{NOISE, Uplink};
use std::collections::VecDeque;
use std::time::Duration;

/// The cap on a probe's measured round trip, unless that of the idle link is longer, so that an
/// outage doesn't distort the estimate.
const LONGEST_TRIP: Duration = Duration::from_secs(2);
/// How long a link counts as congested after a late probe.
const CONGESTION: Duration = Duration::from_secs(5);
/// How long a probe may be overdue before it counts as lost.
const LOST: Duration = Duration::from_secs(20);
/// The most unanswered probes that are remembered.
const PENDING_PROBES: usize = 32;
/// The time after which the idle round trip is taken from newer measurements alone, because the
/// link's latency may have grown.
const IDLE_MEMORY: Duration = Duration::from_secs(30);
/// The fewest measurements that the idle round trip is taken from.
const IDLE_SAMPLES: u8 = 8;
/// The difference up to which a probe's round trip confirms the idle one.
const SAME_TRIP: Duration = Duration::from_millis(16);
/// The round trip below which a peer may be in the local network.
const LOCAL_TRIP: Duration = Duration::from_millis(8);
/// The size of the smallest message whose delay says how fast a link is.
const SMALLEST_SAMPLE: usize = 512;
/// How long the speed of a link is remembered. It is measured again by pushing.
const SPEED_MEMORY: Duration = Duration::from_secs(120);
/// How long the queues on a link are remembered.
const QUEUE_MEMORY: Duration = Duration::from_secs(5);
/// How many times larger than any measured message one may be for its time to be predicted.
const SAMPLE_FACTOR: usize = 8;

#[derive(Clone, Copy)]
struct Probe {
    number: u32,
    sent: Time,
    deadline: Time,
    /// The size of the message that the probe follows.
    bytes: usize,
    /// The part of the probe's delay that this node's uplink explains.
    expected: Duration,
}

/// The shortest round trip since some time.
#[derive(Clone, Copy)]
struct Shortest {
    trip: Duration,
    since: Time,
    samples: u8,
}

#[derive(Default)]
pub(crate) struct Path {
    /// The unanswered probes, oldest first.
    pending: VecDeque<Probe>,
    pub(super) last_probe: Time,
    /// When the peer last got a probe that followed nothing.
    pub(super) last_empty_probe: Time,
    /// Whether a probe that followed nothing has met no queue, and none has been faster since.
    pub(super) is_calibrated: bool,
    congested_until: Time,
    /// What a probe's time of arrival exceeds its time of sending by on an idle link, in
    /// microseconds. It includes the difference between the two clocks.
    idle_offset: Option<i64>,
    /// The microseconds that a thousand bytes took beyond the uplink, for the last three probes.
    slowness: Option<[u32; 3]>,
    largest_sample: usize,
    slowness_at: Time,
    /// Whether the peer has lately received faster than the uplink could send.
    outruns_uplink: bool,
    /// The estimated round-trip time to the peer without any queuing.
    pub(crate) idle_trip: Option<Duration>,
    next_idle_trip: Option<Shortest>,
    /// The round trip of the last few probes and pings. It follows a change much sooner than the
    /// smoothed one.
    pub(crate) round_trip: Option<Duration>,
}

impl Path {
    /// Returns whether a probe is overdue, or one has just been late.
    pub(super) fn is_late(&self, now: Time) -> bool {
        let is_overdue = |probe: &Probe| probe.deadline < now && now.since(probe.deadline) < LOST;
        now < self.congested_until || self.pending.iter().any(is_overdue)
    }

    /// Extends the deadlines by the time spent waiting for this node's own uplink, which says
    /// nothing about the path to the peer.
    pub(super) fn excuse_wait(&mut self, since: Time, now: Time) {
        for probe in self.pending.iter_mut().filter(|probe| since <= probe.deadline) {
            probe.deadline = probe.deadline + now.since(since.max(probe.sent));
        }
    }

    /// Returns how long `bytes` take on the way to the peer, beyond this node's uplink and the
    /// latency, or `None` if no message of a similar size has been measured lately.
    pub(crate) fn time_for(&self, bytes: usize, now: Time) -> Option<Duration> {
        let age = now.since(self.slowness_at);
        if age > SPEED_MEMORY || self.largest_sample * SAMPLE_FACTOR < bytes {
            return None;
        }

        // The median leaves out a lost packet. Later, the queues are gone, and the fastest remains.
        let mut sorted = self.slowness?;
        sorted.sort_unstable();
        let slowness = if age > QUEUE_MEMORY { sorted[0] } else { sorted[1] };
        Some(Duration::from_micros(u64::from(slowness) * bytes as u64 / 1_000))
    }

    pub(super) fn is_near(&self) -> bool {
        self.idle_trip.is_some_and(|trip| trip < LOCAL_TRIP)
    }

    /// Returns whether the peer is reached without the uplink, as in a local network.
    pub(super) fn is_local(&self) -> bool {
        self.outruns_uplink && self.is_near()
    }

    pub(super) fn note_round_trip(&mut self, trip: Duration, now: Time) {
        self.round_trip = Some(self.round_trip.map_or(trip, |earlier| (earlier + trip) / 2));
        self.idle_trip = Some(self.idle_trip.map_or(trip, |idle| idle.min(trip)));

        let next = self.next_idle_trip.get_or_insert(Shortest { trip, since: now, samples: 0 });
        next.trip = next.trip.min(trip);
        next.samples = next.samples.saturating_add(1);
        if next.samples >= IDLE_SAMPLES && now.since(next.since) >= IDLE_MEMORY {
            self.idle_trip = Some(next.trip);
            self.next_idle_trip = None;
        }
    }

    /// Records a probe that follows a message of `bytes`. One that follows a block is never late,
    /// because the block may take any time.
    pub(super) fn add_probe(
        &mut self,
        number: u32,
        bytes: usize,
        follows_block: bool,
        uplink: &Uplink,
        now: Time,
    ) {
        let expected = uplink.backlog(follows_block, now);
        // The driver reports the wait for its own limit; see `excuse_wait`.
        let excused = if uplink.is_measured() { expected } else { Duration::ZERO };
        let allowed = self.idle_trip.unwrap_or(LONGEST_TRIP) + excused + LONGEST_QUEUE;
        let deadline = if follows_block { Time::MAX } else { now + allowed };

        if self.pending.len() == PENDING_PROBES {
            self.pending.pop_front();
        }
        self.pending.push_back(Probe { number, sent: now, deadline, bytes, expected });
        self.last_probe = now;
    }

    /// Handles the answer to a probe, and returns the probe's delay. `arrived` is by any clock.
    pub(super) fn on_answer(
        &mut self,
        number: u32,
        arrived: Time,
        uplink: &Uplink,
        now: Time,
    ) -> Option<Duration> {
        let place = self.pending.iter().position(|probe| probe.number == number)?;
        let probe = self.pending.remove(place)?;
        // Probes of one priority arrive in order, so earlier ones were dropped.
        self.pending.retain(|other| other.sent >= probe.sent || other.deadline > probe.deadline);
        self.pending.shrink_to(self.pending.len() * 2);

        let trip = now.since(probe.sent);
        let earlier = self.idle_trip?;
        let idle_trip = earlier.min(trip);
        self.idle_trip = Some(idle_trip);
        let offset = arrived.0.wrapping_sub(probe.sent.0).cast_signed();
        let delay = self.one_way_delay(offset, trip - idle_trip);

        if probe.bytes == 0 {
            self.is_calibrated |= delay <= NOISE && trip.abs_diff(earlier) <= SAME_TRIP;
        } else if trip + NOISE < earlier {
            self.is_calibrated = false;
        }
        if probe.sent + idle_trip + delay > probe.deadline {
            self.congested_until = now + CONGESTION;
        }
        if probe.bytes >= SMALLEST_SAMPLE {
            self.note_speed(&probe, delay, now);
        } else {
            self.note_round_trip(trip.min(LONGEST_TRIP.max(idle_trip)), now);
        }

        let upload = uplink.time_for(probe.bytes);
        if upload > NOISE * 2 {
            self.outruns_uplink = delay * 2 < upload;
        }
        Some(delay)
    }

    fn note_speed(&mut self, probe: &Probe, delay: Duration, now: Time) {
        let beyond_uplink = delay.saturating_sub(probe.expected + NOISE * 2);
        let slowness = beyond_uplink.as_micros() * 1_000 / probe.bytes as u128;
        let newest = u32::try_from(slowness).unwrap_or(u32::MAX);
        let [second, third, _] = self.slowness.unwrap_or([newest; 3]);
        self.slowness = Some([newest, second, third]);
        self.largest_sample = self.largest_sample.max(probe.bytes);
        self.slowness_at = now;
    }

    /// Returns a probe's delay from the `offset` between its times of sending and of arrival.
    ///
    /// The delay lies between zero and the `excess` of its round trip over that of the idle link.
    /// Keeping it there finds the idle offset, follows clocks that drift or jump, and bounds what a
    /// peer can make up.
    fn one_way_delay(&mut self, offset: i64, excess: Duration) -> Duration {
        let excess = excess.as_micros() as i64;
        let delay = match self.idle_offset {
            Some(idle) => offset.wrapping_sub(idle).clamp(0, excess),
            None => excess,
        };
        self.idle_offset = Some(offset.wrapping_sub(delay));
        Duration::from_micros(delay as u64)
    }
}
