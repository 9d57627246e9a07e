//! Works out what the delays of a round say about the uplink.
//!
//! A probe's delay tells by when its message had left. The bytes of some messages, divided by the
//! time in which any of them was still waiting, are a rate that the uplink has certainly reached.
//! That holds whether a router serves its queue in order or in turns.

use super::recent::Sent;
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::wire::limits::MAX_WHOLE_DATA;
use std::time::Duration;

/// The error of a measured delay. Shorter ones count as none.
pub(in crate::proto) const NOISE: Duration = Duration::from_millis(1);
/// The shortest wait that yields a rate, so that [`NOISE`] matters little.
const SHORTEST_QUEUE: Duration = Duration::from_millis(10);
/// The fewest bytes that yield a rate. A few ids are more likely to have waited for something else.
const FEWEST_BYTES: usize = 512;
/// How many peers must wait at once on average, in percent, for a queue to count as shared. Two
/// messages that leave one after the other reach 150.
const SHARED_PERCENT: u32 = 140;
/// How much faster than a queue drains it must have been filled, in percent. Otherwise its rate may
/// only be that at which the node has sent.
const FILLED_PERCENT: u32 = 150;
/// The time that is added to spans when choosing the fastest, which favors the longer ones.
const HANDICAP: Duration = Duration::from_millis(20);
/// How many times faster than a queue drains a message must be to have passed it.
const PASSING_FACTOR: u64 = 3;
/// The delay up to which a probe that follows nothing has found the uplink idle.
const IDLE_DELAY: Duration = Duration::from_millis(30);
/// How many times longer than the jitter a queue must be to stand out from it.
const JITTER_FACTOR: u32 = 8;
/// The delay of most messages from which a round counts as jammed.
const JAM: Duration = Duration::from_millis(200);
/// How late a message may leave and still be on time, beyond half of its predicted delay.
const TOLERANCE: Duration = Duration::from_millis(5);
/// By how much a delay may come out too short on a link whose idle times aren't known.
const UNCALIBRATED_ERROR: Duration = Duration::from_millis(100);

/// A message that a probe has followed.
#[derive(Clone, Copy)]
pub(in crate::proto) struct Transfer {
    pub(in crate::proto) to: ConnectionId,
    /// The number of the probe.
    pub(in crate::proto) number: u32,
    /// The size of the message, or zero if the probe follows nothing.
    pub(in crate::proto) bytes: usize,
    pub(in crate::proto) is_block: bool,
    pub(in crate::proto) sent: Time,
    /// When the message should have left, by the rate that the node has assumed.
    pub(in crate::proto) due: Time,
    /// Whether the times of the idle link are known. Otherwise delays may come out too short.
    pub(in crate::proto) is_calibrated: bool,
    /// Whether the peer is so near that it may not be behind the uplink.
    pub(in crate::proto) is_near: bool,
}

/// What a round has found. Rates are in bytes per second.
#[derive(Default)]
pub(super) struct Findings {
    /// The rate at which a queue drained that several peers were waiting in.
    pub(super) shared: Option<u64>,
    /// The highest rate that several peers have received together, with or without a queue.
    pub(super) reached: u64,
    /// The average rate from shortly before the round to its end. It may be far below the uplink's,
    /// but jitter, a lost packet or an earlier queue hardly changes it.
    pub(super) carried: u64,
    /// The highest rate that each peer has received by itself.
    pub(super) alone: SmallMap<ConnectionId, u64>,
    /// Whether a message was larger than [`MAX_WHOLE_DATA`].
    pub(super) has_large_message: bool,
    /// Whether the node has sent ahead of its pace on purpose.
    pub(super) is_test: bool,
    /// Whether the round has begun behind a queue, so that its rates are too low.
    pub(super) began_in_queue: bool,
    /// Whether there is enough jitter to hide a short queue.
    pub(super) is_unsteady: bool,
    /// Whether the messages have waited much longer than jitter can explain.
    pub(super) exceeds_jitter: bool,
    /// Whether messages took time to leave, and most of them left about when they were due.
    pub(super) is_punctual: bool,
    /// Whether most gossip has taken long, as it does when the uplink is overloaded.
    pub(super) is_jammed: bool,
    /// By how much all of the last gossip has left later than it was due.
    pub(super) lag: Duration,
}

impl Findings {
    /// Evaluates transfers, each with its delay if that is known, that have followed the `earlier`
    /// bytes.
    pub(super) fn new(
        transfers: &[(Transfer, Option<Duration>)],
        earlier: Sent,
        is_test: bool,
    ) -> Self {
        let mut timed = timed(transfers);
        let mut shared = shared_rate(&timed);
        if let Some(queue_rate) = shared {
            // Peers in the local network would add their bytes, but take no time on the uplink.
            timed.retain(|timed| !timed.is_local(queue_rate));
            shared = shared_rate(&timed).filter(|rate| !was_passed(&timed, *rate));
        }
        let alone = rates_alone(&timed);

        // Near peers may be local, so they only count if there are no others.
        if timed.iter().any(|timed| !timed.transfer.is_near) {
            timed.retain(|timed| !timed.transfer.is_near);
        }
        let is_gossip = timed.iter().all(|timed| !timed.transfer.is_block);
        let slow = timed.iter().filter(|timed| timed.delay() > JAM).count();
        let carried = carried_rate(&timed, earlier);
        let jitter = jitter(transfers, &timed);
        let longest_delay = timed.iter().map(Timed::delay).max().unwrap_or_default();

        Self {
            shared: shared.map(|shared| shared.max(carried)),
            reached: reached_rate(&timed),
            carried,
            alone,
            has_large_message: timed.iter().any(|timed| timed.transfer.bytes > MAX_WHOLE_DATA),
            is_test,
            began_in_queue: began_in_queue(transfers, &timed),
            is_unsteady: jitter.is_some_and(|jitter| jitter >= SHORTEST_QUEUE),
            exceeds_jitter: jitter.is_some_and(|jitter| longest_delay > jitter * JITTER_FACTOR),
            is_punctual: is_punctual(&timed),
            is_jammed: is_gossip && slow * 2 > timed.len(),
            lag: if is_gossip { lag(&timed) } else { Duration::ZERO },
        }
    }

    pub(super) fn fastest_rate_alone(&self) -> u64 {
        self.alone.values().copied().max().unwrap_or(0)
    }

    /// Returns the median of the rates that the peers have received by themselves.
    pub(super) fn typical_rate_alone(&self) -> u64 {
        let mut rates: Vec<_> = self.alone.values().copied().collect();
        rates.sort_unstable();
        rates.get(rates.len() / 2).copied().unwrap_or(0)
    }
}

/// A message whose probe was answered.
#[derive(Clone, Copy)]
struct Timed {
    transfer: Transfer,
    left: Time,
    /// How long the message took once the earlier ones to the same peer had left.
    own_time: Duration,
}

impl Timed {
    fn delay(&self) -> Duration {
        self.left.since(self.transfer.sent)
    }

    fn is_local(&self, queue_rate: u64) -> bool {
        self.transfer.is_near && self.is_much_faster_than(queue_rate)
    }

    fn is_on_time(&self) -> bool {
        let Transfer { sent, due, .. } = self.transfer;
        self.left <= due + due.since(sent) / 2 + TOLERANCE
    }

    fn is_much_faster_than(&self, queue_rate: u64) -> bool {
        rate(self.transfer.bytes, self.delay() + NOISE / 2) > queue_rate * PASSING_FACTOR
    }
}

fn timed(transfers: &[(Transfer, Option<Duration>)]) -> Vec<Timed> {
    let mut last_left: SmallMap<ConnectionId, Time> = SmallMap::new();
    let mut timed = Vec::with_capacity(transfers.len());
    for &(transfer, delay) in transfers {
        let Some(delay) = delay else { continue };
        if transfer.bytes == 0 {
            continue;
        }

        let last_left = last_left.get_or_default(transfer.to);
        let began = transfer.sent.max(*last_left);
        *last_left = began.max(transfer.sent + delay);
        timed.push(Timed { transfer, left: *last_left, own_time: last_left.since(began) });
    }
    timed
}

/// The messages that have left by some time.
#[derive(Clone, Copy, Default)]
struct Span {
    bytes: usize,
    /// The time in which any of the messages was waiting.
    busy: Duration,
    /// How much longer than `busy` the messages may really have taken.
    error: Duration,
    /// The part of `busy` in which the messages were being sent.
    filling: Duration,
    /// The sum of the times in which each peer was waiting.
    waited: Duration,
    has_several_peers: bool,
}

impl Span {
    fn until(timed: &[Timed], end: Time) -> Self {
        let mut span = Self::default();
        let mut first_peer = None;
        let mut busy_until = Time(0);
        let mut last_sent = Time(0);
        for Timed { transfer, left, own_time } in timed.iter().filter(|timed| timed.left <= end) {
            if transfer.sent < busy_until {
                span.filling += transfer.sent.since(last_sent);
            } else {
                span.error += NOISE;
            }
            span.bytes += transfer.bytes;
            span.busy += left.since(transfer.sent.max(busy_until));
            span.waited += *own_time;
            span.has_several_peers |= *first_peer.get_or_insert(transfer.to) != transfer.to;

            last_sent = transfer.sent;
            busy_until = busy_until.max(*left);
        }
        span
    }

    fn is_shared_queue(&self) -> bool {
        self.busy >= SHORTEST_QUEUE
            && self.bytes >= FEWEST_BYTES
            && self.waited * 100 >= self.busy * SHARED_PERCENT
            && self.busy * 100 >= self.filling * FILLED_PERCENT
    }
}

/// Returns the rate of the fastest span that `counts`. Each message ends one, so a slow receiver
/// only spoils the last ones.
fn fastest(timed: &[Timed], counts: fn(&Span) -> bool) -> Option<u64> {
    let spans = timed.iter().map(|last| Span::until(timed, last.left)).filter(counts);
    let fastest = spans.max_by_key(|span| rate(span.bytes, span.busy + HANDICAP))?;
    Some(rate(fastest.bytes, fastest.busy + fastest.error))
}

fn shared_rate(timed: &[Timed]) -> Option<u64> {
    // A token bucket lets the first bytes pass at once, and they say nothing about its rate.
    let delayed: Vec<_> = timed.iter().filter(|timed| timed.delay() > NOISE).copied().collect();
    fastest(&delayed, Span::is_shared_queue)
}

fn reached_rate(timed: &[Timed]) -> u64 {
    let exact: Vec<_> =
        timed.iter().filter(|timed| timed.transfer.is_calibrated).copied().collect();
    fastest(&exact, |span| span.has_several_peers).unwrap_or(0)
}

fn carried_rate(timed: &[Timed], earlier: Sent) -> u64 {
    let Some(end) = timed.iter().map(|timed| timed.left).max() else { return 0 };
    let bytes: usize = timed.iter().map(|timed| timed.transfer.bytes).sum();
    rate(earlier.bytes + bytes, end.since(earlier.since) + UNCALIBRATED_ERROR)
}

fn rates_alone(timed: &[Timed]) -> SmallMap<ConnectionId, u64> {
    let mut totals: SmallMap<ConnectionId, (usize, Duration)> = SmallMap::new();
    let mut rates: SmallMap<ConnectionId, u64> = SmallMap::new();
    for Timed { transfer, own_time, .. } in timed {
        let (bytes, time) = totals.get_or_default(transfer.to);
        *bytes += transfer.bytes;
        *time += *own_time;
        if *time > NOISE {
            let best = rates.get_or_default(transfer.to);
            *best = rate(*bytes, *time).max(*best);
        }
    }
    rates
}

/// Returns whether a message has passed an earlier one much faster than a queue of this rate would
/// let it. Then lost packets or slow receivers have caused the delays.
fn was_passed(timed: &[Timed], queue_rate: u64) -> bool {
    let mut busy_until = Time(0);
    for timed in timed {
        if timed.left + NOISE < busy_until && timed.is_much_faster_than(queue_rate) {
            return true;
        }
        busy_until = busy_until.max(timed.left);
    }
    false
}

/// Returns the delays of the probes that went ahead of the messages.
fn empty_probes(
    transfers: &[(Transfer, Option<Duration>)],
) -> impl Iterator<Item = Option<Duration>> {
    transfers.iter().filter(|(transfer, _)| transfer.bytes == 0).map(|(_, delay)| *delay)
}

/// Returns whether most of the probes that went ahead of the messages were delayed.
///
/// Connections write to their sockets in any order, so the first message can overtake probes. Those
/// then arrive after it, and say nothing about an earlier queue.
fn began_in_queue(transfers: &[(Transfer, Option<Duration>)], timed: &[Timed]) -> bool {
    let first_delay = timed.first().map(Timed::delay);
    let mut prompt = 0;
    let mut overtaken = 0;
    for delay in empty_probes(transfers).flatten() {
        if delay <= IDLE_DELAY {
            prompt += 1;
        } else if first_delay.is_some_and(|first| delay.abs_diff(first) <= NOISE * 2) {
            overtaken += 1;
        }
    }

    // Without a prompt probe, they may all have waited in a queue together with the first message.
    let ignored = if prompt > 0 { overtaken } else { 0 };
    prompt * 2 < empty_probes(transfers).count() - ignored
}

/// Returns the jitter of the probes that went ahead of the messages. Without any, each has either
/// no delay, or that of the first message if that has overtaken it.
fn jitter(transfers: &[(Transfer, Option<Duration>)], timed: &[Timed]) -> Option<Duration> {
    let first = timed.first()?;
    let delays = empty_probes(transfers).flatten();
    let error = delays.map(|delay| delay.min(delay.abs_diff(first.delay()))).max()?;
    Some(error.saturating_sub(NOISE).max(NOISE))
}

fn is_punctual(timed: &[Timed]) -> bool {
    let mut total_bytes = 0;
    let mut punctual_bytes = 0;
    for timed in timed {
        total_bytes += timed.transfer.bytes;
        if timed.is_on_time() {
            punctual_bytes += timed.transfer.bytes;
        }
    }

    let has_delays = timed.iter().any(|timed| timed.delay() > NOISE);
    has_delays && punctual_bytes * 3 >= total_bytes * 2
}

/// Returns by how much the later half of the messages has at least been late, or zero unless they
/// went to several peers.
fn lag(timed: &[Timed]) -> Duration {
    let Some(last) = timed.last() else { return Duration::ZERO };
    let Some(other) = timed.iter().rposition(|timed| timed.transfer.to != last.transfer.to) else {
        return Duration::ZERO;
    };
    let later = &timed[other.min(timed.len() / 2)..];
    later.iter().map(|timed| timed.left.since(timed.transfer.due)).min().unwrap_or_default()
}

fn rate(bytes: usize, time: Duration) -> u64 {
    bytes as u64 * 1_000_000 / (time.as_micros() as u64).max(1)
}
