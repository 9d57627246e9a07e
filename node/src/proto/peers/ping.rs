//! Pings: round-trip times and dead connections, and whether a peer or only its connection is
//! silent.
//!
//! One exchange shows both ends that a connection works. So a node can rely on the pings of a peer
//! that has dialed it, and leave that peer out of its own rounds. It pings as soon as one is
//! overdue, so a dead peer is noticed just as quickly.

use super::{Peer, Peers};
use crate::proto::context::{Context, longest_jitter};
use crate::proto::limits::{
    ANSWER_TIMEOUT, CLOCK_WARNING, LONGEST_MESSAGE, LONGEST_PONG, SILENCE, SILENT_TRIPS,
    SLOWEST_CONNECTION,
};
use crate::proto::timers::Timer;
use crate::proto::{
    CloseReason, ConnectionId, Direction, DisconnectReason, DropReason, Event, Misbehavior, Time,
    Timing,
};
use crate::wire::{Capabilities, Message};
use rand::Rng;
use std::time::Duration;

/// A ping without a pong yet.
struct PendingPing {
    nonce: u64,
    at: Time,
    /// The time at which the connection counts as dead if the pong hasn't arrived.
    deadline: Time,
    /// The total bytes sent to the peer before the ping. The pong shows that they arrived.
    bytes_out: u64,
    /// When the peer had last sent something, as of the ping. Anything later shows that it is
    /// alive.
    received: Time,
}

/// Round-trip time and unanswered requests of a peer.
#[derive(Default)]
#[repr(C)]
pub(crate) struct PingState {
    /// Smoothed round-trip time.
    pub(crate) rtt: Option<Duration>,
    pending: Option<PendingPing>,
    /// When this node last sent a ping.
    sent: Time,
    /// When the peer's next ping is overdue, while the node relies on them.
    expected: Option<Time>,
    /// Bytes sent to the peer that are known to have arrived.
    bytes_confirmed: u64,
    /// The height up to which the peer has requested a long chain. Until it reports that height,
    /// its download may delay pings.
    pub(crate) busy_until_height: u64,
    /// Requests that the peer seems not to answer.
    unanswered: u32,
    /// When the latest of the peer's unanswered requests timed out.
    given_up: Time,
    /// When the first of the peer's unanswered requests timed out.
    silent_since: Time,
    /// How many seconds the peer's clock was ahead in its last two timestamped messages, the newer
    /// one first.
    clock_offsets: [i32; 2],
}

impl PingState {
    /// Returns whether a ping has been unanswered for longer than `time`.
    pub(crate) fn is_overdue(&self, now: Time, time: Duration) -> bool {
        self.pending.as_ref().is_some_and(|ping| now.since(ping.at) > time)
    }

    /// Returns how long nothing has arrived while a ping is pending. `received` is when the peer
    /// last sent something.
    pub(super) fn silence(&self, now: Time, received: Time) -> Duration {
        self.pending.as_ref().map_or(Duration::ZERO, |ping| now.since(ping.at.max(received)))
    }

    /// Records the offset of the peer's clock, which it says shows `time`. Clients without a clock
    /// send zero.
    pub(crate) fn note_clock(&mut self, cx: &Context, time: u64) {
        let seconds =
            if time == 0 { 0 } else { (i128::from(time) - i128::from(cx.clock())) / 1_000 };
        self.clock_offsets =
            [seconds.clamp((-i32::MAX).into(), i32::MAX.into()) as i32, self.clock_offsets[0]];
    }

    pub(super) fn extend_deadlines(&mut self, pause: Duration) {
        if let Some(ping) = &mut self.pending {
            ping.at = ping.at + pause;
            ping.deadline = ping.deadline + pause;
        }
        self.expected = self.expected.map(|expected| expected + pause);
        self.given_up = self.given_up + pause;
        self.silent_since = self.silent_since + pause;
    }

    /// Counts a late answer against the requests that timed out. Returns `false` if there are none.
    pub(crate) fn take_unanswered(&mut self) -> bool {
        let was_expected = self.unanswered > 0;
        self.unanswered = self.unanswered.saturating_sub(1);
        was_expected
    }
}

impl Peer {
    /// Returns how long the peer has been silent, if its pong is overdue. The time in which the
    /// node's own download saturated its link doesn't count.
    pub(crate) fn silence(&self, now: Time, downlink_busy_at: Option<Time>) -> Option<Duration> {
        let silence =
            self.ping.silence(now, self.times.received.max(downlink_busy_at.unwrap_or_default()));
        let usual = self.ping.rtt.unwrap_or_default();
        (silence >= SILENCE + usual * SILENT_TRIPS).then_some(silence)
    }

    /// Returns how many seconds the peer's clock is ahead, if the difference is worth a warning.
    pub(crate) fn clock_offset(&self) -> Option<i64> {
        // One ping alone may have waited while this node didn't run.
        let [newer, older] = self.ping.clock_offsets;
        let is_large = |seconds: i32| u64::from(seconds.unsigned_abs()) * 1_000 > CLOCK_WARNING;
        (is_large(newer) && is_large(older)).then_some(newer.into())
    }
}

/// Whether the ping and pong timers are set. One timer for all peers wakes the node less often than
/// one for each.
#[derive(Default)]
pub(super) struct PingTimers {
    pings: bool,
    pongs: bool,
}

impl Peers {
    /// Pings a new peer at once, and starts the periodic pings if they aren't running.
    pub(crate) fn start_pings(&mut self, cx: &mut Context, connection: ConnectionId) {
        self.ping_now(cx, vec![connection]);
        if !std::mem::replace(&mut self.ping_timers.pings, true) {
            cx.set_timer_with_jitter(cx.config.timing.ping, Timer::Ping);
        }
    }

    /// Pings all peers, and schedules the next pings.
    pub(crate) fn on_ping_timer(&mut self, cx: &mut Context) {
        let now = cx.now;
        let interval = cx.config.timing.ping;
        let mut answered = Vec::with_capacity(self.connections.len());
        self.ping_timers.pings = false;
        for (connection, peer) in self.connections.iter_mut().filter(|(_, peer)| peer.is_ready()) {
            self.ping_timers.pings = true;
            // A good reputation decays, and with it the limits that it has raised.
            if peer.has_raised_limits() {
                peer.set_reputation(self.reputations.value(&peer.id, now));
            }
            match &peer.ping.pending {
                None if peer.ping.expected.is_some() => {}
                None => answered.push(*connection),
                Some(ping) if now.since(ping.at) < interval => {}
                // It has its own deadline. A second one would hide how late the pong is.
                Some(_) => peer.health.note_ping(false),
            }
        }
        self.ping_now(cx, answered);
        if self.ping_timers.pings {
            cx.set_timer_with_jitter(interval, Timer::Ping);
        }
    }

    fn ping_now(&mut self, cx: &mut Context, to: Vec<ConnectionId>) {
        let nonce = cx.rng.next_u64();
        let at = cx.now;
        let deadline = cx.now + cx.config.timing.pong;
        for connection in &to {
            let Some(peer) = self.connections.get_mut(connection) else { continue };
            peer.ping.sent = at;
            peer.ping.pending = Some(PendingPing {
                nonce,
                at,
                deadline,
                bytes_out: peer.traffic.bytes_out,
                received: peer.times.received,
            });
        }
        if !to.is_empty() && !std::mem::replace(&mut self.ping_timers.pongs, true) {
            cx.timers.set(deadline, Timer::Pong);
        }
        self.broadcast(cx, to, Message::Ping { nonce, time: cx.clock() });
    }

    /// Handles a request that got no answer within the longest timeout, by pinging the peer to
    /// learn whether the peer or the connection is silent.
    ///
    /// A pong without the answer, or a part of it, means that the peer doesn't answer. Without a
    /// pong the connection is dead, which costs no reputation.
    pub(crate) fn on_request_timeout(&mut self, cx: &mut Context, connection: ConnectionId) {
        let Some(peer) = self.get_mut(&connection) else { return };
        if peer.ping.unanswered == 0 {
            peer.ping.silent_since = cx.now;
        }
        peer.ping.unanswered = peer.ping.unanswered.saturating_add(1);
        peer.ping.given_up = cx.now;
        self.ping_if_idle(cx, connection);
    }

    /// Pings a peer now, unless a ping is pending.
    pub(super) fn ping_if_idle(&mut self, cx: &mut Context, connection: ConnectionId) {
        if self.get(&connection).is_some_and(|peer| peer.is_ready() && peer.ping.pending.is_none())
        {
            self.ping_now(cx, vec![connection]);
        }
    }

    /// Penalizes a peer that answered a ping but not its timed-out requests, unless those answers
    /// may still be on their way.
    fn penalize_unanswered(&mut self, cx: &mut Context, connection: ConnectionId, pinged: Time) {
        let Some(peer) = self.get_mut(&connection).filter(|peer| peer.ping.unanswered > 0) else {
            return;
        };
        if pinged < peer.ping.given_up {
            // This ping was sent before the request was given up.
            return self.ping_now(cx, vec![connection]);
        }
        if peer.time_to_answer(Time(0), cx.now) < ANSWER_TIMEOUT {
            // The ping has overtaken a request that waited in this node's outbox. A later pong
            // shows whether that was answered.
            return;
        }
        if peer.times.chunk.is_some_and(|at| cx.now.since(at) < ANSWER_TIMEOUT) {
            // The peer sends long messages, with pauses if it also sends to others over a slow
            // link. The answer may be among them: a later pong shows whether it was.
            if cx.now.since(peer.ping.silent_since) >= LONGEST_MESSAGE {
                self.close(cx, connection, CloseReason::Abrupt(DisconnectReason::FrameTimeout));
            }
            return;
        }
        for _ in 0..std::mem::take(&mut peer.ping.unanswered) {
            self.penalize(cx, connection, Misbehavior::NoAnswer);
        }
    }

    /// Answers a ping, with the `height` of this node's tip if the peer understands that. Pings
    /// beyond the limit are ignored, because their pongs would fill the outbox of a peer that
    /// reads.
    pub(crate) fn on_ping(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        nonce: u64,
        time: u64,
        height: u64,
    ) {
        let Some(peer) = self.get_mut(&connection) else { return };
        if !peer.may_ping(cx.now) {
            return cx.metrics.count_drop(DropReason::RateLimited);
        }

        peer.ping.note_clock(cx, time);
        let pong = if peer.capabilities.has(Capabilities::TIP_PONGS) {
            Message::TipPong { nonce, height }
        } else {
            Message::Pong { nonce, time: cx.clock() }
        };
        self.send(cx, connection, pong);
        self.rely_on_pings(cx, connection, height);
    }

    /// Lets the pings of an inbound peer stand in for this node's own, after one has arrived.
    /// `height` is that of this node's tip.
    fn rely_on_pings(&mut self, cx: &mut Context, connection: ConnectionId, height: u64) {
        let Timing { ping: interval, skipped_pings, .. } = cx.config.timing;
        let Some(peer) = self.get_mut(&connection) else { return };
        if skipped_pings == 0 || peer.direction == Direction::Outbound || !peer.is_ready() {
            return;
        }

        // The latest time at which the node would have sent its own next ping.
        let expected = cx.now + interval + longest_jitter(interval);
        if let Some(earlier) = peer.ping.expected.replace(expected) {
            cx.timers.cancel(earlier, Timer::ExpectedPing(connection));
        }
        cx.timers.set(expected, Timer::ExpectedPing(connection));

        // Only a pong reveals the round-trip time and the peer's height. A peer that may be behind
        // is asked every time.
        let may_skip = if peer.is_known_at(height) { skipped_pings } else { 0 };
        if cx.now.since(peer.ping.sent)
            > interval.saturating_mul(may_skip).saturating_add(interval / 2)
        {
            self.ping_if_idle(cx, connection);
        }
    }

    /// Resumes pinging a peer whose own pings have stopped.
    pub(crate) fn on_expected_ping_timer(&mut self, cx: &mut Context, connection: ConnectionId) {
        if let Some(peer) = self.get_mut(&connection) {
            peer.ping.expected = None;
            self.ping_if_idle(cx, connection);
        }
    }

    /// Handles a pong: updates the peer's round-trip time and health, and its tip if the pong
    /// reports a `height`.
    pub(crate) fn on_pong(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        nonce: u64,
        height: Option<u64>,
    ) {
        let Some(peer) = self.get_mut(&connection) else { return };
        peer.probes.on_pong(nonce, cx.now);
        let Some(ping) = peer.ping.pending.take_if(|ping| ping.nonce == nonce) else { return };
        let time = cx.now.since(ping.at);
        peer.ping.bytes_confirmed = ping.bytes_out;
        peer.health.note_ping(true);
        peer.probes.note_round_trip(time);
        // Smoothed as in TCP (RFC 6298).
        let rtt = peer.ping.rtt.map_or(time, |old| (old * 7 + time) / 8);
        let has_changed =
            peer.ping.rtt.replace(rtt).is_none_or(|old| old.as_millis() != rtt.as_millis());
        self.has_new_round_trips |= has_changed;
        cx.event(Event::RoundTrip { connection, time });
        self.on_reported_tip(cx, connection, height);
        self.penalize_unanswered(cx, connection, ping.at);
    }

    /// Closes the connections whose pong is overdue, and schedules the next check.
    /// `downlink_busy_at` is when the node's own download last saturated its link.
    pub(crate) fn on_pong_timer(&mut self, cx: &mut Context, downlink_busy_at: Option<Time>) {
        let pending = |(connection, peer): (&ConnectionId, &Peer)| {
            Some((peer.ping.pending.as_ref()?.deadline, *connection))
        };
        let overdue: Vec<_> =
            self.ready().filter_map(pending).filter(|(deadline, _)| *deadline <= cx.now).collect();
        for (_, connection) in overdue {
            self.on_late_pong(cx, connection, downlink_busy_at);
        }

        let next = self.ready().filter_map(pending).map(|(deadline, _)| deadline).min();
        self.ping_timers.pongs = next.is_some();
        if let Some(next) = next {
            // Not later than the deadline of a ping that is sent now.
            cx.timers.set(next.min(cx.now + cx.config.timing.pong), Timer::Pong);
        }
    }

    fn on_late_pong(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        downlink_busy_at: Option<Time>,
    ) {
        let least = cx.config.timing.pong;
        let Some(peer) = self.connections.get_mut(&connection) else { return };
        let allowed = allowed_pong_time(peer, least);
        let received = peer.times.received.max(downlink_busy_at.unwrap_or_default());
        let Some(ping) = &mut peer.ping.pending else { return };
        let waited = cx.now.since(ping.at);
        if waited < allowed {
            ping.deadline = ping.at + allowed;
        } else if waited < least + LONGEST_PONG && ping.received < received {
            // On a slow connection, the pong waits behind what the peer sends, or behind this
            // node's download from others.
            ping.received = received;
            ping.deadline = cx.now + least;
        } else {
            self.close(cx, connection, CloseReason::Abrupt(DisconnectReason::PingTimeout(waited)));
        }
    }
}

/// Returns the timeout for a peer's pong. On a slow connection a ping waits behind what this node
/// sends, and the pong behind what it requested.
fn allowed_pong_time(peer: &Peer, least: Duration) -> Duration {
    let unconfirmed = peer.traffic.bytes_out.saturating_sub(peer.ping.bytes_confirmed);
    let allowed = least + Duration::from_secs(unconfirmed / SLOWEST_CONNECTION).min(LONGEST_PONG);

    // A download that saturates the peer's link loses packets, and the ping waits until they are
    // sent again.
    let is_downloading =
        peer.is_catching_up() || peer.reported_height() < peer.ping.busy_until_height;
    let busy = if is_downloading { ANSWER_TIMEOUT } else { Duration::ZERO };
    allowed.max(peer.sync.answer_time()).max(busy)
}
