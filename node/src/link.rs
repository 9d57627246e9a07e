//! Simulated link conditions: latency, jitter, loss, bandwidth and more, separately for each
//! direction.
//!
//! Both drivers use a [`Shaper`], so a preset behaves the same on TCP and in the simulation. Nodes
//! communicate over TCP, so lost, reordered and duplicated packets only delay data: a lost packet
//! costs a retransmission timeout, a reordered one delays the data after it, a duplicated one uses
//! bandwidth twice. A corrupted packet makes decryption fail and ends the connection.
//!
//! A datagram is a single packet that nobody repeats, so it is really lost, overtaken or delivered
//! twice.

use crate::proto::Time;
use rand::rngs::Xoshiro128PlusPlus;
use rand::{RngExt, SeedableRng};
use std::time::Duration;

/// Denominator of probabilities, which are integers so that results do not depend on floating
/// point.
pub const MILLION: u32 = 1_000_000;

/// Conditions of one direction of a link. The default has no effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct LinkConditions {
    /// One-way delay, in addition to that of the real network.
    pub latency: Duration,
    /// Upper bound of an additional random delay.
    pub jitter: Duration,
    /// The packet loss rate, in packets per million.
    pub loss: u32,
    /// The link's bandwidth in bytes per second, or `None` for no limit.
    pub bandwidth: Option<u64>,
    /// The rate of reordered packets, per million.
    #[serde(default)]
    pub reorder: u32,
    /// The rate of duplicated packets, per million.
    #[serde(default)]
    pub duplicate: u32,
    /// Packets in a million that are corrupted without detection by a checksum.
    #[serde(default)]
    pub corrupt: u32,
    /// Whether the link is cut, so that nothing is delivered.
    pub cut: bool,
}

impl LinkConditions {
    /// Whether the conditions have no effect.
    pub fn is_clear(&self) -> bool {
        *self == Self::default()
    }
}

/// Payload of a packet in bytes: an Ethernet frame without the headers of IPv4 and TCP.
const PACKET: u64 = 1_448;
/// Lowest retransmission timeout, as in Linux.
const MIN_TIMEOUT: Duration = Duration::from_millis(200);
/// The maximum number of simulated retransmissions of a packet. The sixth timeout of TCP is 12.8 s.
const MAX_RETRANSMISSIONS: u32 = 6;
/// The maximum number of packets per message for which loss is simulated: as many as the largest
/// message has.
const MAX_SIMULATED_PACKETS: u64 = 12_000;

/// How long a datagram may wait for a link with limited bandwidth. Later ones are dropped, as by a
/// router whose queue is full.
pub(crate) const DATAGRAM_QUEUE: Duration = Duration::from_secs(1);
/// The longest additional delay of a reordered datagram, unless four times the latency is longer.
/// It is long enough for later datagrams to overtake, even when they are sent at a protocol's usual
/// intervals.
const DATAGRAM_REORDERING: Duration = Duration::from_millis(200);

/// The outcome of sending a message over a simulated link: when it arrives, and whether it is
/// corrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Transmission {
    /// When the data arrives.
    pub arrives: Time,
    /// Whether the data was corrupted on the way, so that the receiver cannot decrypt it.
    pub corrupted: bool,
}

/// The counts of packets sent and lost on a link, for the time in which it simulated loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct Packets {
    /// The number of packets sent, including retransmissions.
    pub sent: u64,
    /// The number of packets lost.
    pub lost: u64,
}

/// A traffic shaper that applies latency, loss and a bandwidth limit to one direction of a
/// connection.
#[derive(Debug)]
#[doc(hidden)]
pub struct Shaper {
    /// The link conditions that apply to the following transmissions.
    pub conditions: LinkConditions,
    /// The link's random number generator. This kind takes only 16 bytes, which matters with
    /// thousands of links, and nobody gains anything by predicting it.
    rng: Xoshiro128PlusPlus,
    /// When the link is free to start its next transmission.
    free: Time,
    /// When the last transmission arrives. Later ones do not overtake it.
    last_arrival: Time,
    /// When the link's first transmission arrives, which ends the handshake. Datagrams do not
    /// overtake it.
    first_arrival: Time,
    packets: Packets,
}

impl Shaper {
    /// Creates a shaper with random numbers from `seed`.
    pub fn new(conditions: LinkConditions, seed: u64) -> Self {
        let rng = Xoshiro128PlusPlus::seed_from_u64(seed);
        Self {
            conditions,
            rng,
            free: Time(0),
            last_arrival: Time(0),
            first_arrival: Time::MAX,
            packets: Packets::default(),
        }
    }

    /// Returns when the link is free to start its next transmission.
    pub(crate) fn free(&self) -> Time {
        self.free
    }

    /// Packets transmitted so far.
    pub(crate) fn packets(&self) -> Packets {
        self.packets
    }

    /// Changes the conditions at `now`. If fewer packets are lost from here on, returns the time by
    /// which all earlier transmissions have arrived. Their retransmissions were drawn in advance,
    /// and would otherwise outlast the loss.
    pub(crate) fn change(&mut self, conditions: LinkConditions, now: Time) -> Option<Time> {
        let latest = self.first_retransmission(now);
        let earlier = std::mem::replace(&mut self.conditions, conditions);
        if conditions.loss >= earlier.loss {
            return None;
        }
        self.last_arrival = self.last_arrival.min(latest);
        Some(latest)
    }

    /// Returns by when all that is sent until `now` has arrived, unless a packet is lost twice.
    pub(crate) fn first_retransmission(&self, now: Time) -> Time {
        let LinkConditions { latency, jitter, .. } = self.conditions;
        self.free.max(now) + self.timeout() + latency + jitter
    }

    /// Makes later transmissions arrive no earlier than `time`.
    pub(crate) fn keep_behind(&mut self, time: Time) {
        self.last_arrival = self.last_arrival.max(time);
    }

    /// Returns the time after which TCP first retransmits a packet.
    fn timeout(&self) -> Duration {
        MIN_TIMEOUT.max(self.conditions.latency.saturating_mul(3))
    }

    /// Transmits a message of `bytes` at `now`. The caller must not transmit while the link is
    /// [cut](LinkConditions::cut).
    pub(crate) fn transmit(&mut self, now: Time, bytes: usize) -> Transmission {
        let conditions = self.conditions;
        let bytes = bytes as u64;
        let packets = bytes.div_ceil(PACKET).max(1);
        let start = self.free.max(now);
        let mut delay = self.losses(packets);
        let duplicated = self.happens(conditions.duplicate, packets);
        let copies = if duplicated { 2 } else { 1 };
        let sent = start + transmission_time(bytes.saturating_mul(copies), conditions.bandwidth);

        delay = delay.saturating_add(self.up_to(conditions.jitter));
        if self.happens(conditions.reorder, packets) {
            let reordering = conditions.jitter.max(conditions.latency / 4);
            delay = delay.saturating_add(reordering.max(Duration::from_millis(1)));
        }
        let corrupted = self.happens(conditions.corrupt, packets);

        let arrives = (sent + conditions.latency + delay).max(self.last_arrival);
        self.free = sent;
        self.last_arrival = arrives;
        self.first_arrival = self.first_arrival.min(arrives);
        Transmission { arrives, corrupted }
    }

    /// Transmits a datagram of `bytes` at `start`. Returns when its copies arrive.
    pub(crate) fn transmit_datagram(&mut self, start: Time, bytes: usize) -> [Option<Time>; 2] {
        let LinkConditions { latency, jitter, bandwidth, cut, .. } = self.conditions;
        if cut || self.first_arrival == Time::MAX {
            return [None; 2];
        }
        let sent = start.max(self.free) + transmission_time(bytes as u64, bandwidth);
        if bandwidth.is_some() {
            self.free = sent;
        }
        self.datagram_copies().map(|delay| {
            Some((sent + latency + delay? + self.up_to(jitter)).max(self.first_arrival))
        })
    }

    /// Decides whether a datagram is lost, duplicated or reordered. Returns the additional delay of
    /// each copy that arrives.
    pub(crate) fn datagram_copies(&mut self) -> [Option<Duration>; 2] {
        let LinkConditions { loss, duplicate, corrupt, cut, .. } = self.conditions;
        // A corrupted datagram counts as lost, because the receiver cannot decrypt it.
        let is_lost = cut || self.happens(loss, 1) || self.happens(corrupt, 1);
        if loss > 0 {
            self.packets.sent += 1;
            self.packets.lost += u64::from(is_lost);
        }
        if is_lost {
            return [None; 2];
        }

        let is_duplicated = self.happens(duplicate, 1);
        let first = self.reordering_delay();
        let second = is_duplicated.then(|| self.reordering_delay());
        [Some(first), second]
    }

    /// Draws whether a datagram is reordered, and returns its additional delay: zero if it isn't.
    fn reordering_delay(&mut self) -> Duration {
        if !self.happens(self.conditions.reorder, 1) {
            return Duration::ZERO;
        }
        self.up_to(DATAGRAM_REORDERING.max(self.conditions.latency.saturating_mul(4)))
    }

    /// Draws a random duration of up to `most`. Uses no random number if `most` is zero.
    fn up_to(&mut self, most: Duration) -> Duration {
        if most.is_zero() {
            most
        } else {
            Duration::from_micros(self.rng.random_range(0..=most.as_micros() as u64))
        }
    }

    /// Simulates the loss of packets, and returns the delay that it causes. TCP retransmits after a
    /// timeout that doubles each time.
    fn losses(&mut self, packets: u64) -> Duration {
        if self.conditions.loss == 0 {
            return Duration::ZERO;
        }
        let timeout = self.timeout();
        let mut lost = 0;
        let mut delay = Duration::ZERO;
        // All lost packets of a flight are retransmitted together (RFC 6675).
        let mut flight = packets.min(MAX_SIMULATED_PACKETS);
        for retransmission in 0..MAX_RETRANSMISSIONS {
            flight = (0..flight).filter(|_| self.happens(self.conditions.loss, 1)).count() as u64;
            if flight == 0 {
                break;
            }
            delay = delay.saturating_add(timeout.saturating_mul(1 << retransmission));
            lost += flight;
        }
        self.packets.sent = self.packets.sent.saturating_add(packets).saturating_add(lost);
        self.packets.lost = self.packets.lost.saturating_add(lost);
        delay
    }

    /// Draws whether an event with this probability, in parts per million, happens to any of the
    /// packets. Uses no random number if the probability is zero.
    fn happens(&mut self, probability: u32, packets: u64) -> bool {
        if probability == 0 {
            return false;
        }
        // The union bound is precise enough for probabilities of a few percent, and needs no
        // floating point.
        let probability = u64::from(probability).saturating_mul(packets).min(u64::from(MILLION));
        self.rng.random_range(0..u64::from(MILLION)) < probability
    }
}

fn transmission_time(bytes: u64, bandwidth: Option<u64>) -> Duration {
    bandwidth.map_or(Duration::ZERO, |rate| {
        let micros = u128::from(bytes) * 1_000_000 / u128::from(rate.max(1));
        Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn shaper(conditions: LinkConditions) -> Shaper {
        Shaper::new(conditions, 7)
    }

    #[test]
    fn clear_link_delivers_immediately() {
        let transmission = shaper(LinkConditions::default()).transmit(Time(5), 1 << 20);
        assert_eq!(transmission, Transmission { arrives: Time(5), corrupted: false });
    }

    #[test]
    fn bandwidth_delays_the_next_transmission_and_latency_does_not() {
        let mut shaper = shaper(LinkConditions {
            latency: 50 * MS,
            bandwidth: Some(1_000_000),
            ..Default::default()
        });
        let first = shaper.transmit(Time(0), 100_000);
        assert_eq!((shaper.free(), first.arrives), (Time(100_000), Time(150_000)));
        let second = shaper.transmit(Time(10), 100_000);
        assert_eq!((shaper.free(), second.arrives), (Time(200_000), Time(250_000)));
    }

    #[test]
    fn transmissions_arrive_in_order() {
        let mut shaper = shaper(LinkConditions {
            latency: 10 * MS,
            jitter: 30 * MS,
            loss: 100_000,
            ..Default::default()
        });
        let mut last = Time(0);
        for n in 0..1_000 {
            let transmission = shaper.transmit(Time(n * 1_000), 100);
            assert!(transmission.arrives >= last);
            last = transmission.arrives;
        }
    }

    #[test]
    fn lost_packet_costs_a_timeout() {
        let mut shaper =
            shaper(LinkConditions { latency: 10 * MS, loss: 100_000, ..Default::default() });
        for n in 0..10_000u64 {
            let start = Time(n * 100_000_000);
            let lost = shaper.packets().lost;
            let transmission = shaper.transmit(start, 100);
            if shaper.packets().lost == lost {
                assert_eq!(transmission.arrives, start + 10 * MS);
            } else {
                assert!(transmission.arrives >= start + 210 * MS);
            }
        }
        let lost = shaper.packets().lost;
        assert!((900..1_250).contains(&lost), "{lost} of 10,000 at 10 %");
    }

    #[test]
    fn loss_rate_does_not_depend_on_the_size_of_messages() {
        for (bytes, messages) in [(100, 40_000u64), (50_000, 1_000), (1_000_000, 60)] {
            for loss in [10_000u32, 200_000, 500_000] {
                let mut shaper = shaper(LinkConditions { loss, ..Default::default() });
                for n in 0..messages {
                    shaper.transmit(Time(n), bytes);
                }
                let Packets { sent, lost } = shaper.packets();
                assert_eq!(sent, messages * (bytes as u64).div_ceil(PACKET) + lost);
                let measured = lost * u64::from(MILLION) / sent;
                let expected = u64::from(loss / 10 * 9)..u64::from(loss / 10 * 11);
                assert!(
                    expected.contains(&measured),
                    "{measured} of a million instead of {loss}, {bytes} bytes each"
                );
            }
        }
    }

    #[test]
    fn packets_are_counted_only_while_the_link_has_losses() {
        let mut shaper = shaper(LinkConditions {
            latency: 10 * MS,
            bandwidth: Some(1_000_000),
            ..Default::default()
        });
        shaper.transmit(Time(0), 5_000);
        assert_eq!(shaper.packets(), Packets::default());
        shaper.conditions = LinkConditions { loss: 1, ..Default::default() };
        shaper.transmit(Time(0), 5_000);
        shaper.conditions = LinkConditions::default();
        shaper.transmit(Time(0), 5_000);
        assert_eq!(shaper.packets(), Packets { sent: 4, lost: 0 });
    }

    #[test]
    fn same_seed_gives_the_same_transmissions() {
        let run = |seed| {
            let conditions = LinkConditions {
                jitter: 30 * MS,
                loss: 50_000,
                corrupt: 10_000,
                ..Default::default()
            };
            let mut shaper = Shaper::new(conditions, seed);
            (0..100).map(|n| shaper.transmit(Time(n), 5_000)).collect::<Vec<_>>()
        };
        assert_eq!(run(1), run(1));
        assert_ne!(run(1), run(2));
    }

    #[test]
    fn extreme_conditions_do_not_overflow() {
        let conditions = LinkConditions {
            latency: Duration::from_secs(1 << 40),
            jitter: Duration::from_secs(1 << 20),
            loss: MILLION,
            bandwidth: Some(1),
            reorder: MILLION,
            duplicate: MILLION,
            corrupt: MILLION,
            cut: false,
        };
        let transmission = shaper(conditions).transmit(Time(u64::MAX - 1), usize::MAX);
        assert_eq!(transmission.arrives, Time::MAX);
        assert!(transmission.corrupted);
    }
}
