//! Pings: round-trip times and dead connections, and whether a peer or only its connection is
//! silent.
//!
//! All peers are pinged in *rounds*, on one timer. A connection whose pong is too late is closed as
//! dead, which costs no reputation. A peer that sends a pong, but doesn't answer requests that
//! timed out before the ping, is penalized.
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
    /// When the peer had last sent something, as of the ping or the last extension of its deadline.
    /// Anything later shows that the peer is alive.
    last_sign_of_life: Time,
}

/// Round-trip time and unanswered requests of a peer.
#[derive(Default)]
#[repr(C)]
pub(crate) struct PingState {
    /// Smoothed round-trip time.
    pub(crate) rtt: Option<Duration>,
    pending: Option<PendingPing>,
    /// When this node last sent a ping.
    last_ping_at: Time,
    /// When the peer's own next ping is overdue. It is `Some` while the node relies on the peer's
    /// pings.
    peer_ping_due: Option<Time>,
    /// Bytes sent to the peer that are known to have arrived.
    bytes_confirmed: u64,
    /// The height up to which the peer has requested a long chain. Until it reports that height,
    /// its download may delay pings.
    pub(crate) busy_until_height: u64,
    /// The number of requests that have timed out, and have been neither answered late nor
    /// penalized.
    unanswered: u32,
    /// When the latest of the peer's unanswered requests timed out.
    last_timeout_at: Time,
    /// When the first of the peer's unanswered requests timed out.
    first_timeout_at: Time,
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
        let offset = seconds.clamp((-i32::MAX).into(), i32::MAX.into()) as i32;
        let [previous, _] = self.clock_offsets;
        self.clock_offsets = [offset, previous];
    }

    /// Adds a sample to the round-trip time, which is smoothed as in TCP (RFC 6298). Returns
    /// whether its whole milliseconds have changed.
    fn update_rtt(&mut self, sample: Duration) -> bool {
        let old = self.rtt;
        let new = old.map_or(sample, |old| (old * 7 + sample) / 8);
        self.rtt = Some(new);
        old.is_none_or(|old| old.as_millis() != new.as_millis())
    }

    /// Returns when the pending ping's pong is overdue, if there is such a ping.
    fn pong_deadline(&self) -> Option<Time> {
        self.pending.as_ref().map(|ping| ping.deadline)
    }

    pub(super) fn extend_deadlines(&mut self, pause: Duration) {
        if let Some(ping) = &mut self.pending {
            ping.at = ping.at + pause;
            ping.deadline = ping.deadline + pause;
        }
        self.peer_ping_due = self.peer_ping_due.map(|expected| expected + pause);
        self.last_timeout_at = self.last_timeout_at + pause;
        self.first_timeout_at = self.first_timeout_at + pause;
    }

    /// Counts a late answer against the requests that timed out. Returns `false` if there are none.
    pub(crate) fn take_unanswered(&mut self) -> bool {
        let was_expected = self.unanswered > 0;
        self.unanswered = self.unanswered.saturating_sub(1);
        was_expected
    }
}

impl Peer {
    /// Records that the peer has sent a requested block. That excuses its timed-out requests if it
    /// has sent long messages since, because their answers may have waited behind those.
    pub(crate) fn note_block_delivered(&mut self) {
        if self.has_sent_chunk(self.ping.last_timeout_at) {
            self.ping.unanswered = 0;
        }
    }

    /// Returns how long the peer has been silent, if its pong is overdue. The time in which the
    /// node's own download saturated its link doesn't count.
    pub(crate) fn silence(&self, now: Time, downlink_busy_at: Option<Time>) -> Option<Duration> {
        let silence = self.ping.silence(now, self.last_sign_of_life(downlink_busy_at));
        let round_trip = self.ping.rtt.unwrap_or_default();
        (silence >= SILENCE + round_trip * SILENT_TRIPS).then_some(silence)
    }

    /// Returns when the peer last sent something, or this node's own download last kept it from
    /// being heard.
    fn last_sign_of_life(&self, downlink_busy_at: Option<Time>) -> Time {
        self.times.received.max(downlink_busy_at.unwrap_or_default())
    }

    /// Returns whether the peer is probably downloading a long chain.
    pub(super) fn is_downloading(&self) -> bool {
        self.is_catching_up() || self.reported_height() < self.ping.busy_until_height
    }

    /// Returns how many seconds the peer's clock is ahead, if the difference is worth a warning.
    pub(crate) fn clock_offset(&self) -> Option<i64> {
        // Both samples must be large, because a single ping may just have waited while this node
        // didn't run.
        let [newer, older] = self.ping.clock_offsets;
        let is_large = |seconds: i32| u64::from(seconds.unsigned_abs()) * 1_000 > CLOCK_WARNING;
        (is_large(newer) && is_large(older)).then_some(newer.into())
    }
}

/// Whether the ping and pong timers are set. One timer for all peers wakes the node less often than
/// one for each.
#[derive(Default)]
pub(super) struct PingTimers {
    has_ping_timer: bool,
    has_pong_timer: bool,
}

impl Peers {
    /// Pings a new peer at once, and starts the periodic pings if they aren't running.
    pub(crate) fn start_pings(&mut self, cx: &mut Context, connection: ConnectionId) {
        self.ping_now(cx, vec![connection]);
        if !self.ping_timers.has_ping_timer {
            self.ping_timers.has_ping_timer = true;
            cx.set_timer_with_jitter(cx.config.timing.ping, Timer::Ping);
        }
    }

    /// Pings the peers that are due in this round, and schedules the next round if there are any
    /// peers.
    pub(crate) fn on_ping_timer(&mut self, cx: &mut Context) {
        let now = cx.now;
        let interval = cx.config.timing.ping;

        let mut due = Vec::with_capacity(self.connections.len());
        for (connection, peer) in self.connections.iter_mut().filter(|(_, peer)| peer.is_ready()) {
            // The round also lowers the rate limits that a good reputation has raised, as that
            // decays.
            if peer.has_raised_limits() {
                peer.set_reputation(self.reputations.value(&peer.id, now));
            }

            if let Some(ping) = &peer.ping.pending {
                // The peer isn't pinged again, because a second ping would hide how late the pong
                // is. The pending one has its own deadline.
                if now.since(ping.at) >= interval {
                    peer.health.note_ping(false);
                }
            } else if peer.ping.peer_ping_due.is_none() {
                due.push(*connection);
            }
        }
        self.ping_now(cx, due);

        let has_peers = self.ready().next().is_some();
        self.ping_timers.has_ping_timer = has_peers;
        if has_peers {
            cx.set_timer_with_jitter(interval, Timer::Ping);
        }
    }

    fn ping_now(&mut self, cx: &mut Context, to: Vec<ConnectionId>) {
        let nonce = cx.rng.next_u64();
        let deadline = cx.now + cx.config.timing.pong;
        for connection in &to {
            let Some(peer) = self.connections.get_mut(connection) else { continue };
            peer.ping.last_ping_at = cx.now;
            peer.ping.pending = Some(PendingPing {
                nonce,
                at: cx.now,
                deadline,
                bytes_out: peer.traffic.bytes_out,
                last_sign_of_life: peer.times.received,
            });
        }

        if !to.is_empty() && !self.ping_timers.has_pong_timer {
            self.ping_timers.has_pong_timer = true;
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
            peer.ping.first_timeout_at = cx.now;
        }
        peer.ping.unanswered = peer.ping.unanswered.saturating_add(1);
        peer.ping.last_timeout_at = cx.now;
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
    fn penalize_unanswered(&mut self, cx: &mut Context, connection: ConnectionId, pinged_at: Time) {
        let Some(peer) = self.get_mut(&connection).filter(|peer| peer.ping.unanswered > 0) else {
            return;
        };
        if pinged_at < peer.ping.last_timeout_at {
            // This pong proves nothing, because its ping was sent before the last request timed
            // out. The peer is pinged again.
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
            if cx.now.since(peer.ping.first_timeout_at) >= LONGEST_MESSAGE {
                self.close(cx, connection, CloseReason::Abrupt(DisconnectReason::FrameTimeout));
            }
            return;
        }

        let unanswered = std::mem::take(&mut peer.ping.unanswered);
        for _ in 0..unanswered {
            self.penalize(cx, connection, Misbehavior::NoAnswer);
        }
    }

    /// Answers a ping, including the `height` of this node's tip if the peer supports that. Pings
    /// beyond the rate limit are ignored, because their pongs would fill the outbox even of a peer
    /// that keeps reading.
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

        // The peer's next ping is expected by the latest time at which the node would have sent its
        // own.
        let expected = cx.now + interval + longest_jitter(interval);
        if let Some(earlier) = peer.ping.peer_ping_due.replace(expected) {
            cx.timers.cancel(earlier, Timer::ExpectedPing(connection));
        }
        cx.timers.set(expected, Timer::ExpectedPing(connection));

        // The node still sends a ping now and then, because only a pong reveals the round-trip time
        // and the peer's height. A peer that may be behind is pinged every time.
        let skipped_rounds = if peer.is_known_at(height) { skipped_pings } else { 0 };
        let longest_pause = interval.saturating_mul(skipped_rounds).saturating_add(interval / 2);
        if cx.now.since(peer.ping.last_ping_at) > longest_pause {
            self.ping_if_idle(cx, connection);
        }
    }

    /// Resumes pinging a peer whose own pings have stopped.
    pub(crate) fn on_expected_ping_timer(&mut self, cx: &mut Context, connection: ConnectionId) {
        if let Some(peer) = self.get_mut(&connection) {
            peer.ping.peer_ping_due = None;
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
        peer.on_probe_pong(cx, nonce);
        let Some(ping) = peer.ping.pending.take_if(|ping| ping.nonce == nonce) else { return };

        let time = cx.now.since(ping.at);
        peer.ping.bytes_confirmed = ping.bytes_out;
        peer.health.note_ping(true);
        peer.path.note_round_trip(time, cx.now);
        let has_rtt_changed = peer.ping.update_rtt(time);
        if time >= ANSWER_TIMEOUT && !peer.has_sent_chunk(ping.at) {
            // The ping waited as long as the requests, and not behind a long message, so the peer
            // was frozen or out of reach. It may still have to read its answers from its disk.
            peer.ping.unanswered = 0;
        }
        self.has_new_round_trips |= has_rtt_changed;
        cx.event(Event::RoundTrip { connection, time });

        self.on_reported_tip(cx, connection, height);
        self.penalize_unanswered(cx, connection, ping.at);
    }

    /// Closes the connections whose pong is overdue, and schedules the next check.
    /// `downlink_busy_at` is when the node's own download last saturated its link.
    pub(crate) fn on_pong_timer(&mut self, cx: &mut Context, downlink_busy_at: Option<Time>) {
        let overdue: Vec<_> = self
            .ready()
            .filter(|(_, peer)| {
                peer.ping.pong_deadline().is_some_and(|deadline| deadline <= cx.now)
            })
            .map(|(connection, _)| *connection)
            .collect();
        for connection in overdue {
            self.on_late_pong(cx, connection, downlink_busy_at);
        }

        let next = self.ready().filter_map(|(_, peer)| peer.ping.pong_deadline()).min();
        self.ping_timers.has_pong_timer = next.is_some();
        if let Some(next) = next {
            // New pings don't move the timer, so it must fire by the deadline of one that is sent
            // now.
            cx.timers.set(next.min(cx.now + cx.config.timing.pong), Timer::Pong);
        }
    }

    /// Extends the deadline of an overdue pong if there is an excuse for it, and otherwise closes
    /// the connection.
    fn on_late_pong(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        downlink_busy_at: Option<Time>,
    ) {
        let base_timeout = cx.config.timing.pong;
        let Some(peer) = self.connections.get_mut(&connection) else { return };
        let allowed = allowed_pong_time(peer, base_timeout);
        let sign_of_life = peer.last_sign_of_life(downlink_busy_at);
        let Some(ping) = &mut peer.ping.pending else { return };

        let waited = cx.now.since(ping.at);
        if waited < allowed {
            ping.deadline = ping.at + allowed;
        } else if waited < base_timeout + LONGEST_PONG && sign_of_life > ping.last_sign_of_life {
            // Data is still arriving. On a slow connection, the pong waits behind what the peer
            // sends, or behind this node's download from others.
            ping.last_sign_of_life = sign_of_life;
            ping.deadline = cx.now + base_timeout;
        } else {
            self.close(cx, connection, CloseReason::Abrupt(DisconnectReason::PingTimeout(waited)));
        }
    }
}

/// Returns the timeout for a peer's pong. On a slow connection a ping waits behind what this node
/// sends, and the pong behind what it requested.
fn allowed_pong_time(peer: &Peer, base_timeout: Duration) -> Duration {
    let unconfirmed = peer.traffic.bytes_out.saturating_sub(peer.ping.bytes_confirmed);
    let upload_time = Duration::from_secs(unconfirmed / SLOWEST_CONNECTION).min(LONGEST_PONG);
    let allowed = (base_timeout + upload_time).max(peer.sync.answer_time());

    // A download that saturates the peer's link loses packets, and the ping waits until they are
    // sent again.
    if peer.is_downloading() { allowed.max(ANSWER_TIMEOUT) } else { allowed }
}
