//! State that the node task and a connection's task share: the outbox, link conditions, and whether
//! to close.

use super::frame_memory::FrameMemory;
use super::limits::TURN_DELAY;
use super::pause_control::PauseControl;
use super::tap::Tap;
use crate::capture::{FrameDirection, FrameSample};
use crate::link::{LinkConditions, Packets, Shaper};
use crate::proto::limits::SMALL_CHUNK;
use crate::proto::{
    Backlog, Bandwidth, CloseReason, Envelope, Outbox, OutboxFull, OutboxStats, Pacer, Priority,
    ReceiveLimits, Time, is_reported, is_request,
};
use crate::util::lock;
use crate::wire::limits::{LENGTH_BYTES, MAX_CHUNK};
use crate::wire::{Capabilities, Message, chunk_header};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

#[derive(Clone)]
struct QueuedFrame {
    frame: Bytes,
    /// The message to report if the frame is dropped. Only those that are [reported](is_reported)
    /// are kept.
    message: Option<Arc<Message>>,
    /// How many bytes the connection had [written](ConnectionHandle::written) when the frame was
    /// queued.
    written: u64,
}

#[derive(Default)]
struct SharedState {
    outbox: Outbox<QueuedFrame>,
    pacer: Pacer,
    /// The time until which the bandwidth limits hold back the frame that
    /// [`ConnectionHandle::pop_frames`] last tried to take.
    held_until: Time,
    /// When the connection last used the uplink for a frame that wasn't urgent.
    last_turn: Time,
    backlog: BacklogReport,
    close: Option<CloseReason>,
    /// New link conditions that the connection's task hasn't picked up yet.
    new_conditions: Option<LinkConditions>,
    packets: Packets,
    /// The shaper that loses, delays and duplicates datagrams, if the link has conditions.
    datagrams: Option<Box<Shaper>>,
}

impl SharedState {
    fn current_backlog(&self) -> Backlog {
        let mut backlog = self.outbox.backlog(self.backlog.is_link_full);
        backlog.block_bytes += self.backlog.long_frame;
        backlog
    }

    /// Returns whether the bandwidth limits let a frame of this priority be sent at `time`. If they
    /// do, it takes the connection's turn on the shared uplink, and otherwise records the wait.
    fn claim_bandwidth(
        &mut self,
        priority: Priority,
        time: Time,
        uplink: Option<&mut UplinkState>,
    ) -> bool {
        let link_ready = self.pacer.ready(priority);
        let ready = uplink
            .as_ref()
            .map_or(link_ready, |uplink| uplink.ready(priority, self.last_turn).max(link_ready));
        // Urgent frames don't take turns with other connections.
        let takes_turns = priority >= Priority::Normal;

        if ready > time {
            self.held_until = ready;
            self.backlog.is_refused_by_uplink = ready > link_ready;
            if let Some(uplink) = uplink
                && takes_turns
                && self.backlog.is_refused_by_uplink
            {
                uplink.note_waiting(priority, self.last_turn);
            }
            return false;
        }

        if let Some(uplink) = uplink
            && takes_turns
        {
            uplink.end_turn(priority);
            self.last_turn = time;
        }
        true
    }
}

/// The state of reporting a connection's send backlog to the node task.
#[derive(Default)]
struct BacklogReport {
    /// Whether the node's total bandwidth limit has held back a frame during the connection task's
    /// current attempt to send.
    is_refused_by_uplink: bool,
    /// Whether frames were left in the outbox when the connection task last tried to send, for a
    /// reason other than the node's total bandwidth limit.
    is_link_full: bool,
    /// The bytes of a frame that has left the outbox whole, as it does for a peer without chunks,
    /// and that didn't fit into the current write. They count as a waiting block.
    long_frame: usize,
    /// The backlog that the node task read last.
    taken: Backlog,
    /// Whether the node task has been signaled to read the backlog again.
    is_signaled: bool,
}

/// Limits what a node sends to all peers together.
pub struct Uplink {
    /// The instant from which the bandwidth limiters count their time.
    started: Instant,
    bandwidth: Bandwidth,
    state: Mutex<UplinkState>,
    pub(super) memory: FrameMemory,
}

/// The state of the uplink that all peers share: its rate limiter, and which connection goes next.
///
/// Connections that wait with the same priority would all wake at the same time, and the same one
/// could always get there first. So all but the longest-waiting connection wake [`TURN_DELAY`]
/// later. No bandwidth is lost if that connection doesn't take its turn.
struct UplinkState {
    pacer: Pacer,
    /// For each priority, when the longest-waiting connection last used the uplink. This only
    /// considers connections that have been held back since a frame of that priority was last sent.
    longest_waiting: [Option<Time>; Priority::ALL.len()],
}

impl UplinkState {
    /// Returns when a connection that last used the uplink at `last_turn` may send a frame of this
    /// priority.
    fn ready(&self, priority: Priority, last_turn: Time) -> Time {
        let is_behind =
            self.longest_waiting[priority as usize].is_some_and(|other| other < last_turn);
        self.pacer.ready(priority) + if is_behind { TURN_DELAY } else { Duration::ZERO }
    }

    fn note_waiting(&mut self, priority: Priority, last_turn: Time) {
        let longest = &mut self.longest_waiting[priority as usize];
        *longest = Some(longest.map_or(last_turn, |other| other.min(last_turn)));
    }

    fn end_turn(&mut self, priority: Priority) {
        self.longest_waiting[priority as usize] = None;
    }
}

impl Uplink {
    pub fn new(bandwidth: Bandwidth) -> Self {
        let state =
            UplinkState { pacer: Pacer::new(bandwidth.total), longest_waiting: Default::default() };
        Self {
            started: Instant::now(),
            bandwidth,
            state: Mutex::new(state),
            memory: FrameMemory::default(),
        }
    }
}

impl Default for Uplink {
    fn default() -> Self {
        Self::new(Bandwidth::default())
    }
}

/// The node task's access to one connection.
#[derive(Default)]
pub struct ConnectionHandle {
    state: Mutex<SharedState>,
    pub limits: ReceiveLimits,
    /// The number of bytes written to the connection's socket so far.
    written: AtomicU64,
    /// The received bytes of incomplete messages that the node hasn't counted yet.
    arriving: AtomicUsize,
    /// Whether the timeouts of partly received frames should restart, because the node's own
    /// download has slowed those frames down.
    restarts_frame_timeouts: AtomicBool,
    /// The peer's [`Capabilities`].
    capabilities: AtomicU64,
    uplink: Arc<Uplink>,
    /// The seed of the random numbers that decide which packets the link loses.
    pub(super) seed: u64,
    pub(super) pause: Arc<PauseControl>,
    /// The hook that records the connection's frames. It is set before the first frame, if the node
    /// captures them.
    pub(super) tap: OnceLock<Tap>,
    wake: Notify,
}

/// Creates the shaper for a connection's datagrams. Its random numbers differ from those of the
/// stream.
fn datagram_shaper(conditions: LinkConditions, seed: u64) -> Box<Shaper> {
    Box::new(Shaper::new(conditions, !seed))
}

impl ConnectionHandle {
    pub(super) fn new(
        pause: Arc<PauseControl>,
        uplink: Arc<Uplink>,
        conditions: LinkConditions,
        seed: u64,
    ) -> Self {
        let new_conditions = Some(conditions).filter(|conditions| !conditions.is_clear());
        let datagrams = new_conditions.map(|conditions| datagram_shaper(conditions, seed));
        let pacer = Pacer::new(uplink.bandwidth.peer);
        Self {
            state: Mutex::new(SharedState {
                new_conditions,
                pacer,
                datagrams,
                ..SharedState::default()
            }),
            seed,
            pause,
            uplink,
            ..Self::default()
        }
    }

    pub(super) fn add_arriving(&self, bytes: usize) {
        self.arriving.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(super) fn take_arriving(&self) -> usize {
        self.arriving.swap(0, Ordering::Relaxed)
    }

    /// Asks for the timeouts of partly received frames to restart, once more data has arrived.
    pub(super) fn restart_frame_timeouts(&self) {
        self.restarts_frame_timeouts.store(true, Ordering::Relaxed);
    }

    pub(super) fn take_timeout_restart(&self) -> bool {
        self.restarts_frame_timeouts.swap(false, Ordering::Relaxed)
    }

    /// Records the capabilities that the peer announced in its handshake.
    pub fn set_capabilities(&self, capabilities: Capabilities) {
        self.capabilities.store(capabilities.0, Ordering::Relaxed);
    }

    fn supports(&self, feature: Capabilities) -> bool {
        Capabilities(self.capabilities.load(Ordering::Relaxed)).has(feature)
    }

    /// Returns whether messages to the peer are compressed. That requires the peer's support and a
    /// bandwidth limit, since compression would otherwise only cost time.
    pub(crate) fn compresses(&self) -> bool {
        self.uplink.bandwidth != Bandwidth::default() && self.supports(Capabilities::COMPRESSION)
    }

    /// Changes the link conditions of frames sent from now on.
    pub(crate) fn set_conditions(&self, conditions: LinkConditions) {
        let mut state = lock(&self.state);
        state.new_conditions = Some(conditions);
        state.datagrams.get_or_insert_with(|| datagram_shaper(conditions, self.seed)).conditions =
            conditions;
        drop(state);
        self.wake.notify_one();
    }

    /// Applies the link conditions to a datagram. Returns how long each copy waits before it is
    /// queued, and whether the link is cut. A lost datagram has no copies.
    pub(super) fn datagram_copies(&self) -> ([Option<Duration>; 2], bool) {
        let unshaped = ([Some(Duration::ZERO), None], false);
        lock(&self.state)
            .datagrams
            .as_mut()
            .map_or(unshaped, |shaper| (shaper.datagram_copies(), shaper.conditions.cut))
    }

    /// Returns the link conditions, if they have changed since the last call.
    pub(super) fn take_conditions(&self) -> Option<LinkConditions> {
        lock(&self.state).new_conditions.take()
    }

    /// Queues an encoded frame. Does nothing once the connection is being closed.
    ///
    /// # Errors
    /// [`OutboxFull`]: the connection must be closed.
    pub fn push(&self, frame: &Bytes, priority: Priority, now: Instant) -> Result<(), OutboxFull> {
        self.enqueue(
            self.queued(frame, None),
            Envelope::new(frame.len(), priority),
            now,
            &mut |_| {},
        )
    }

    /// Queues the frame of a message like [`ConnectionHandle::push`], and adds the
    /// [reported](is_reported) messages that the outbox drops to `dropped`.
    pub(super) fn push_and_report(
        &self,
        frame: &Bytes,
        message: &Arc<Message>,
        priority: Priority,
        now: Instant,
        dropped: &mut Vec<Arc<Message>>,
    ) -> Result<(), OutboxFull> {
        let envelope = Envelope::of(message, frame.len(), priority);
        let message = is_reported(message, priority).then(|| Arc::clone(message));
        self.enqueue(self.queued(frame, message), envelope, now, &mut |queued| {
            dropped.extend(queued.message)
        })
    }

    /// Queues a datagram that its link has delayed, or drops it if the outbox is full. It never
    /// evicts another message, because only the node task could report that loss.
    pub(super) fn push_delayed_datagram(&self, frame: &Bytes, priority: Priority, now: Instant) {
        let mut state = lock(&self.state);
        if state.close.is_some() || !state.outbox.has_room(frame.len()) {
            return;
        }
        state.outbox.push_unbounded(
            self.queued(frame, None),
            Envelope::new(frame.len(), priority),
            self.time(now),
        );
        drop(state);
        self.wake.notify_one();
    }

    fn queued(&self, frame: &Bytes, message: Option<Arc<Message>>) -> QueuedFrame {
        QueuedFrame { frame: frame.clone(), message, written: self.written.load(Ordering::Relaxed) }
    }

    fn enqueue(
        &self,
        queued: QueuedFrame,
        envelope: Envelope,
        now: Instant,
        on_dropped: &mut dyn FnMut(QueuedFrame),
    ) -> Result<(), OutboxFull> {
        let mut state = lock(&self.state);
        if state.close.is_some() {
            return Ok(());
        }

        let priority = envelope.priority;
        let is_request = queued.message.as_deref().is_some_and(is_request);
        let is_next = state.outbox.next_turn(|_| false).is_none_or(|turn| priority < turn.paced_as);
        if self.uplink.memory.is_short() {
            state.outbox.push_within_share(queued, envelope, self.time(now), on_dropped)?;
        } else {
            state.outbox.push_and_report(queued, envelope, self.time(now), on_dropped)?;
        }
        if is_request {
            state.outbox.mark_request(priority);
        }
        drop(state);

        // Wake the task only if this frame goes next. In any other case it is awake, or waits until
        // it may send a frame that is at least as urgent.
        if is_next {
            self.wake.notify_one();
        }
        Ok(())
    }

    /// Closes the connection. The first reason counts, but an abrupt close overrides a graceful
    /// one.
    pub fn close(&self, reason: CloseReason) {
        let mut state = lock(&self.state);
        let overrides = matches!(
            (&state.close, &reason),
            (Some(CloseReason::Graceful(_)), CloseReason::Abrupt(_))
        );
        if state.close.is_none() || overrides {
            state.close = Some(reason);
        }
        drop(state);
        self.wake.notify_one();
    }

    pub(super) fn close_reason(&self) -> Option<CloseReason> {
        lock(&self.state).close.clone()
    }

    /// Moves frames from the outbox to `into`, in its order, until they reach `bytes` or the
    /// bandwidth is used up. Long frames are moved in chunks if the peer supports that. Returns
    /// whether there were any.
    pub(super) fn pop_frames(
        &self,
        now: Instant,
        bytes: usize,
        into: &mut VecDeque<Bytes>,
    ) -> bool {
        let mut state = lock(&self.state);
        let mut uplink = self.shares_limited_uplink().then(|| lock(&self.uplink.state));
        let time = self.time(now);
        state.held_until = Time(0);

        let mut taken = 0;
        while taken < bytes
            && let Some(turn) = state.outbox.next_turn(|_| false)
        {
            if !state.claim_bandwidth(turn.paced_as, time, uplink.as_deref_mut()) {
                break;
            }

            let uplink_pacer = uplink.as_mut().map(|uplink| &mut uplink.pacer);
            let is_paced = uplink_pacer.is_some() || state.pacer.is_limited();
            let max_chunk = if !self.supports(Capabilities::CHUNKS) {
                usize::MAX
            } else if is_paced || bytes < SMALL_CHUNK {
                state.pacer.max_chunk(uplink_pacer.as_deref())
            } else {
                // The chunk may fill the batch. No urgent frame can overtake within a single write,
                // so smaller chunks would gain nothing.
                (bytes - taken).clamp(SMALL_CHUNK, MAX_CHUNK)
            };
            let Some(chunk) = state.outbox.pop_turn(turn, max_chunk, time, uplink_pacer) else {
                break;
            };

            let data = chunk.message.frame.slice(chunk.range.clone());
            let is_chunked = !chunk.is_whole();
            if is_chunked {
                into.push_back(Bytes::copy_from_slice(&chunk_header(chunk.priority, data.len())));
            }
            if chunk.is_last {
                self.capture_sent(&chunk.message.frame, is_chunked);
            }
            taken += data.len();
            state.pacer.spend(data.len(), time);
            into.push_back(data);
        }
        taken > 0
    }

    /// Passes a frame that has left the outbox completely to the capture, if there is one.
    fn capture_sent(&self, frame: &[u8], is_chunked: bool) {
        if let Some(tap) = self.tap.get()
            && let Some([code, payload @ ..]) = frame.get(LENGTH_BYTES..)
        {
            tap.on_sent(|| FrameSample {
                is_chunked,
                ..FrameSample::from_wire(FrameDirection::Sent, *code, payload)
            });
        }
    }

    /// Updates the backlog after the connection's task has taken all the frames that it can.
    /// `unwritten` are those that it still holds. Returns whether the node task must be signaled
    /// about a change.
    pub(super) fn update_backlog(&self, unwritten: &VecDeque<Bytes>) -> bool {
        let mut state = lock(&self.state);
        let SharedState { outbox, backlog, .. } = &mut *state;
        let is_refused_by_uplink = std::mem::take(&mut backlog.is_refused_by_uplink);
        backlog.is_link_full = !outbox.is_empty() && !is_refused_by_uplink;
        // A frame that is longer than a batch ends it.
        backlog.long_frame = unwritten.back().map_or(0, Bytes::len);

        let has_news = !state.backlog.is_signaled && state.current_backlog() != state.backlog.taken;
        state.backlog.is_signaled |= has_news;
        has_news
    }

    /// Records that the node task has received the signal of [`Self::update_backlog`], so that the
    /// next change sends another one.
    pub(super) fn clear_backlog_signal(&self) {
        lock(&self.state).backlog.is_signaled = false;
    }

    /// Returns the connection's send backlog, if it has changed since the last call.
    pub(super) fn take_backlog(&self) -> Option<Backlog> {
        let mut state = lock(&self.state);
        let backlog = state.current_backlog();
        (std::mem::replace(&mut state.backlog.taken, backlog) != backlog).then_some(backlog)
    }

    /// Whether the node limits what it sends to all peers together.
    pub(super) fn shares_limited_uplink(&self) -> bool {
        self.uplink.bandwidth.total.is_some()
    }

    /// Returns when the bandwidth limits allow the next frame to be sent, if they are holding one
    /// back.
    pub(super) fn next_send(&self, now: Instant) -> Option<Instant> {
        if self.uplink.bandwidth == Bandwidth::default() {
            return None;
        }
        let state = lock(&self.state);
        let priority = state.outbox.next_turn(|_| false)?.paced_as;
        let total = self
            .uplink
            .bandwidth
            .total
            .map_or(Time(0), |_| lock(&self.uplink.state).ready(priority, state.last_turn));
        let ready = state.pacer.ready(priority).max(total);

        // Fall back to `held_until`: another connection may have made it this one's turn since
        // `pop_frames` gave up, and the task still needs a timer to wake it then.
        let time = self.time(now);
        let wait = if ready > time { ready.since(time) } else { state.held_until.since(time) };
        (!wait.is_zero()).then(|| now + wait)
    }

    fn time(&self, now: Instant) -> Time {
        Time(0) + now.saturating_duration_since(self.uplink.started)
    }

    pub(super) fn on_written(&self, bytes: usize) {
        self.written.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Returns when the oldest waiting message of critical or high priority was queued, and how
    /// many bytes the peer has accepted since then.
    pub(super) fn oldest_urgent(&self) -> Option<(Instant, u64)> {
        let state = lock(&self.state);
        let urgent = [Priority::Critical, Priority::High]
            .into_iter()
            .filter_map(|priority| state.outbox.oldest(priority));
        let (oldest, since) = urgent.min_by_key(|(_, since)| *since)?;
        let written = self.written.load(Ordering::Relaxed).saturating_sub(oldest.written);
        Some((self.uplink.started + since.since(Time(0)), written))
    }

    /// Waits until a frame is queued, conditions change or the connection is to close.
    pub(super) fn notified(&self) -> tokio::sync::futures::Notified<'_> {
        self.wake.notified()
    }

    pub fn outbox(&self) -> OutboxStats {
        lock(&self.state).outbox.stats(self.time(Instant::now()))
    }

    /// Returns whether the connection is congested, with much data in its outbox; see
    /// [`Outbox::is_backed_up`].
    pub(crate) fn is_backed_up(&self) -> bool {
        lock(&self.state).outbox.is_backed_up()
    }

    /// Packets sent over the link while it was lossy.
    pub(crate) fn packets(&self) -> Packets {
        lock(&self.state).packets
    }

    pub(super) fn set_packets(&self, packets: Packets) {
        lock(&self.state).packets = packets;
    }
}
