//! One connection, from the end of the transport's handshake until it closes: one task for both
//! directions.
//!
//! The task reads, opens records, cuts frames, decodes messages and passes them to the node task.
//! It also takes frames from the outbox, seals them and writes. Each round polls both directions,
//! so neither waits for the other: a peer that does not read is still read from, and a node that
//! accepts no input still sends.

mod frame_timer;
mod receiving;
mod sending;

use super::connection_handle::ConnectionHandle;
use super::inbox::{Inbox, Item, Permit, PermitFuture};
use super::limits::{
    FLUSH_TIMEOUT, MALFORMED_TIMEOUT, MAX_TIMER, MAX_UNSENT, MIN_RATE, MIN_READ,
    SLOW_WRITE_INTERVAL,
};
use super::links::DelayQueue;
use super::pending_inbound::PendingSlot;
use super::secure::{Channel, SecureError};
use crate::proto::limits::SMALL_CHUNK;
use crate::proto::{
    CloseReason, ConnectionId, Direction, DisconnectReason, Input, Misbehavior, Timing,
};
use crate::wire::Decoder;
use bytes::{Buf, Bytes, BytesMut};
use frame_timer::FrameTimer;
use std::collections::VecDeque;
use std::future::{Future, poll_fn};
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::AcquireError;
use tokio::time::{Instant, Sleep, sleep_until};

pub struct Connection<S> {
    pub id: ConnectionId,
    pub direction: Direction,
    pub channel: Channel,
    pub socket: S,
    pub handle: Arc<ConnectionHandle>,
    pub inbox: Inbox,
    /// The slot that an inbound connection holds among the pending handshakes, until its own is
    /// complete.
    pub pending_slot: Option<PendingSlot>,
    pub timing: Timing,
    /// Longest payload of a block on this chain, in bytes.
    pub largest_block: usize,
}

/// A connection's stream. Once it is dropped, the system still delivers what is in the send buffer,
/// up to 4 MiB.
pub trait Socket: AsyncRead + AsyncWrite + Unpin {
    /// Makes dropping the socket reset the connection, which frees the send buffer.
    fn reset_on_drop(&self) {}

    /// Limits the bytes that the system buffers before it sends them.
    fn limit_buffer(&self, _: u32) {}

    /// Makes the system reset the connection once the peer has accepted no data for this long.
    /// Otherwise it tries for some minutes.
    fn set_send_timeout(&self, _: Duration) {}

    /// Simulates corruption by ending the connection as a tampered record would, if the stream does
    /// its own encryption below the record layer. Returns whether it did.
    fn corrupt(&self) -> bool {
        false
    }
}

impl Socket for TcpStream {
    fn reset_on_drop(&self) {
        // If the system refuses, the close is orderly.
        let _ = self.set_zero_linger();
    }

    #[cfg(target_os = "linux")]
    fn limit_buffer(&self, bytes: u32) {
        // A failure is ignored, because without the limit urgent messages only take longer.
        let _ = socket2::SockRef::from(self).set_tcp_notsent_lowat(bytes);
    }

    #[cfg(target_os = "linux")]
    fn set_send_timeout(&self, timeout: Duration) {
        let _ = socket2::SockRef::from(self).set_tcp_user_timeout(Some(timeout));
    }
}

/// Reports the end of a connection exactly once, even after a panic or when the runtime shuts down.
struct DisconnectGuard {
    id: ConnectionId,
    inbox: Inbox,
    reason: DisconnectReason,
}

impl Drop for DisconnectGuard {
    fn drop(&mut self) {
        let reason = std::mem::replace(&mut self.reason, DisconnectReason::Aborted);
        // The node task may have ended.
        let _ =
            self.inbox.send(Item::Input(Input::Disconnected { connection: self.id, reason }), None);
    }
}

impl From<SecureError> for DisconnectReason {
    fn from(error: SecureError) -> Self {
        Self::Encryption(error.to_string())
    }
}

impl From<io::Error> for DisconnectReason {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::ConnectionReset
            | io::ErrorKind::BrokenPipe
            | io::ErrorKind::ConnectionAborted => Self::ConnectionReset,
            io::ErrorKind::InvalidData
                if error.get_ref().is_some_and(|inner| inner.is::<SecureError>()) =>
            {
                Self::Encryption(error.to_string())
            }
            _ => Self::Network(error.to_string()),
        }
    }
}

impl<S: Socket> Connection<S> {
    /// Runs until the connection ends, and reports that to the inbox. The caller has sent
    /// [`Item::Connected`].
    pub async fn run(self) {
        let mut guard = DisconnectGuard {
            id: self.id,
            inbox: self.inbox.clone(),
            reason: DisconnectReason::Aborted,
        };
        let mut task = Task::new(self);
        let reason = task.run().await;
        task.peer_stopped_reading =
            matches!(reason, DisconnectReason::NotReading | DisconnectReason::ReadsTooSlowly);
        // Dropping the task closes the socket, which must happen before the guard reports the end
        // to the node.
        drop(task);
        guard.reason = reason;
    }
}

/// The state of a connection during a graceful close, in which it sends what is queued and discards
/// incoming data.
struct Closing {
    reason: DisconnectReason,
    deadline: Instant,
    /// Whether everything is sent. The peer then has until the deadline to close as well: closing
    /// with unread data would reset the connection and discard what the peer has not read yet (RFC
    /// 1122, section 4.2.2.13).
    flushed: bool,
}

/// The results of one round of polling a connection: a read, a write and room in the inbox, as far
/// as they were ready.
#[derive(Default)]
struct Round {
    read: Option<io::Result<usize>>,
    written: Option<io::Result<usize>>,
    permit: Option<Result<Permit, AcquireError>>,
}

/// A deadline, and the reason with which the connection ends if it passes.
type Timeout = (Instant, DisconnectReason);

/// The state of the task that runs one connection in both directions.
struct Task<S: Socket> {
    conn: Connection<S>,
    closing: Option<Closing>,
    timer: Pin<Box<Sleep>>,
    /// Whether the connection ended because the peer doesn't read. Closing the socket then discards
    /// unsent data.
    peer_stopped_reading: bool,

    // The receiving side: `incoming` has the bytes from the socket, and `plain` the opened record.
    incoming: BytesMut,
    read_size: usize,
    plain: BytesMut,
    decoder: Decoder,
    frame_timer: FrameTimer,
    /// Whether a chunk of a long message has arrived that hasn't been reported to the node task
    /// yet.
    received_chunk: bool,
    /// Bytes that were read since the node task was last told of a message or a chunk.
    unreported: usize,
    /// Bytes that the decoder has taken for messages that aren't complete yet.
    undelivered: usize,
    /// An input that waits for room in the inbox.
    blocked: Option<(Input, PermitFuture)>,
    malformed_since: Option<Instant>,

    // The sending side: `batch` has frames, `staging` the next record, and `outgoing` sealed
    // records.
    batch: VecDeque<Bytes>,
    staging: Vec<u8>,
    outgoing: BytesMut,
    /// How many bytes the next write gathers.
    write_size: usize,
    /// When the bytes in `outgoing` were sealed, and how many they were.
    last_write: Option<(Instant, usize)>,
    /// When the peer last accepted data, or when there was none to send.
    stalled_since: Instant,
    /// The queue in which link conditions delay outgoing frames, or `None` until conditions are
    /// first set.
    transit: Option<Box<DelayQueue>>,
    /// When link conditions or limited bandwidth last delayed frames. The peer is not responsible
    /// for that time.
    last_delayed: Instant,
    /// When a node with slow writes may write its next byte.
    next_byte: Instant,
}

impl<S: Socket> Task<S> {
    fn new(conn: Connection<S>) -> Self {
        let decoder = Decoder::new(conn.largest_block);
        conn.socket.limit_buffer(MAX_UNSENT);
        let now = Instant::now();
        Self {
            conn,
            closing: None,
            timer: Box::pin(sleep_until(now)),
            peer_stopped_reading: false,
            incoming: BytesMut::new(),
            read_size: MIN_READ,
            plain: BytesMut::new(),
            decoder,
            frame_timer: FrameTimer::new(now),
            received_chunk: false,
            unreported: 0,
            undelivered: 0,
            blocked: None,
            malformed_since: None,
            batch: VecDeque::new(),
            staging: Vec::new(),
            outgoing: BytesMut::new(),
            write_size: SMALL_CHUNK,
            last_write: None,
            stalled_since: now,
            transit: None,
            last_delayed: now,
            next_byte: now,
        }
    }

    async fn run(&mut self) -> DisconnectReason {
        loop {
            if self.conn.handle.pause.is_suspended() {
                self.wait_until_resumed().await;
            }
            if let Err(end) = self.round().await {
                return end;
            }
        }
    }

    /// Waits for the end of a pause, which does not count against the peer.
    async fn wait_until_resumed(&mut self) {
        let began = Instant::now();
        self.conn.handle.pause.running().await;
        let now = Instant::now();
        self.frame_timer.restart(now);
        self.malformed_since = self.malformed_since.map(|_| now);
        self.stalled_since = now;
        self.last_delayed = now;
        if let Some(closing) = &mut self.closing {
            closing.deadline += now - began;
        }
    }

    /// Decodes and seals what is ready, then waits for the socket, the inbox or a timer, and
    /// handles the results. An error ends the connection.
    async fn round(&mut self) -> Result<(), DisconnectReason> {
        let now = Instant::now();
        // Free the handshake's slot here, because waiting for the peer's next frame may take long.
        if self.conn.pending_slot.is_some() && self.conn.handle.limits.is_established() {
            self.conn.pending_slot = None;
        }
        self.receive(now)?;
        self.seal_frames(now)?;
        if self.conn.handle.update_backlog(&self.batch) {
            self.conn.inbox.send(Item::Backlog(self.conn.id), None)?;
        }
        self.update_closing(now).await?;
        let due = self.check_deadlines(now)?;
        self.timer.as_mut().reset(due);

        let round = self.poll(now).await;
        if let Some(written) = round.written {
            match written? {
                0 => return Err(DisconnectReason::ClosedByPeer),
                count => {
                    self.outgoing.advance(count);
                    self.conn.handle.on_written(count);
                }
            }
            self.stalled_since = Instant::now();
            self.next_byte = self.stalled_since + SLOW_WRITE_INTERVAL;
        }
        if let Some(read) = round.read {
            match read? {
                0 => return Err(self.closed_by_peer()),
                count => self.on_read(count),
            }
        }
        if let Some(permit) = round.permit {
            let permit = permit.map_err(|_| DisconnectReason::ShuttingDown)?;
            if let Some((input, _)) = self.blocked.take() {
                self.conn.inbox.send(Item::Input(input), Some(permit))?;
            }
            self.frame_timer.restart(Instant::now());
        }
        Ok(())
    }

    /// Polls both directions until one makes progress, the timer elapses or the handle wakes the
    /// task.
    async fn poll(&mut self, now: Instant) -> Round {
        let write_limit = self.write_limit(now);
        let Self {
            conn,
            closing,
            timer,
            incoming,
            read_size,
            blocked,
            outgoing,
            malformed_since,
            ..
        } = self;
        let reads = closing.is_some() || (blocked.is_none() && malformed_since.is_none());
        let mut notified = pin!(conn.handle.notified());
        let mut round = Round::default();
        poll_fn(|cx| {
            if conn.handle.pause.is_suspended() {
                return Poll::Ready(());
            }
            let mut ready = false;
            if reads {
                incoming.reserve(*read_size);
                if let Poll::Ready(read) = pin!(conn.socket.read_buf(incoming)).poll(cx) {
                    round.read = Some(read);
                    ready = true;
                }
            }
            let unsent = &outgoing[..outgoing.len().min(write_limit)];
            if !unsent.is_empty()
                && let Poll::Ready(written) = Pin::new(&mut conn.socket).poll_write(cx, unsent)
            {
                round.written = Some(written);
                ready = true;
            }
            if let Some((_, permit)) = blocked
                && let Poll::Ready(permit) = permit.as_mut().poll(cx)
            {
                round.permit = Some(permit);
                ready = true;
            }
            ready |= notified.as_mut().poll(cx).is_ready();
            ready |= timer.as_mut().poll(cx).is_ready();
            if ready { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        round
    }

    fn closed_by_peer(&self) -> DisconnectReason {
        self.closing
            .as_ref()
            .map_or(DisconnectReason::ClosedByPeer, |closing| closing.reason.clone())
    }

    /// Advances the closing of the connection, if the node has asked to close it.
    async fn update_closing(&mut self, now: Instant) -> Result<(), DisconnectReason> {
        match self.conn.handle.close_reason() {
            None => return Ok(()),
            Some(CloseReason::Abrupt(reason)) => return Err(reason),
            Some(CloseReason::Graceful(reason)) => {
                if self.closing.is_none() {
                    self.closing =
                        Some(Closing { reason, deadline: now + FLUSH_TIMEOUT, flushed: false });
                    self.incoming.clear();
                    self.blocked = None;
                }
            }
        }
        // Shut the socket down once nothing is left to send. `seal_frames` ran just before, so
        // nothing waits if nothing is sealed.
        if let Some(closing) = &mut self.closing
            && !closing.flushed
            && self.outgoing.is_empty()
            && self.batch.is_empty()
            && self.transit.as_ref().is_none_or(|transit| transit.is_empty())
            && self.conn.handle.outbox().messages == 0
        {
            match tokio::time::timeout_at(closing.deadline, self.conn.socket.shutdown()).await {
                Ok(Ok(())) => closing.flushed = true,
                Ok(Err(_)) | Err(_) => return Err(closing.reason.clone()),
            }
        }
        Ok(())
    }

    /// Ends the connection if a deadline has passed. Otherwise returns the next one.
    fn check_deadlines(&self, now: Instant) -> Result<Instant, DisconnectReason> {
        let timeouts = match &self.closing {
            Some(closing) => [Some((closing.deadline, closing.reason.clone())), None, None, None],
            None => [
                self.handshake_timeout(),
                self.receive_timeout(),
                self.write_timeout(),
                self.urgent_message_timeout(),
            ],
        };

        let mut next = now + MAX_TIMER;
        for (due, reason) in timeouts.into_iter().flatten() {
            if due <= now {
                return Err(reason);
            }
            next = next.min(due);
        }
        Ok(self.next_send_attempt(now).map_or(next, |attempt| attempt.min(next)))
    }

    /// Returns the timeout for an inbound peer to complete its handshake, until it has.
    fn handshake_timeout(&self) -> Option<Timeout> {
        let slot = self.conn.pending_slot.as_ref()?;
        if self.conn.handle.limits.is_established() {
            return None;
        }
        Some((slot.deadline.due(), DisconnectReason::HandshakeTimeout))
    }

    /// Returns the timeout for the peer to finish the frames that it has begun, or for the node to
    /// close the connection after a malformed one.
    fn receive_timeout(&self) -> Option<Timeout> {
        if let Some(since) = self.malformed_since {
            let reason = DisconnectReason::Misbehavior(Misbehavior::MalformedFrame);
            return Some((since + MALFORMED_TIMEOUT, reason));
        }
        // There is no timeout while the inbox is full, because then it is this node that doesn't
        // read.
        if self.blocked.is_some() {
            return None;
        }

        let due = self.frame_timer.deadline(&self.decoder, self.conn.timing.frame)?;
        Some((due, DisconnectReason::FrameTimeout))
    }

    /// Returns whether data is ready to be written, and only waits for the peer to read it.
    fn waits_for_peer(&self) -> bool {
        !self.outgoing.is_empty() && !self.is_cut()
    }

    /// Returns the timeout for the peer to accept any of the data that waits for it.
    fn write_timeout(&self) -> Option<Timeout> {
        if !self.waits_for_peer() {
            return None;
        }
        Some((self.stalled_since + self.conn.timing.stalled, DisconnectReason::NotReading))
    }

    /// Returns the timeout for the peer to read up to the oldest urgent message in the outbox.
    fn urgent_message_timeout(&self) -> Option<Timeout> {
        // The peer is not responsible for frames that this node holds back.
        let link_delays = self.transit.as_ref().is_some_and(|transit| !transit.is_idle());
        if !self.waits_for_peer() || link_delays || self.has_slow_writes() {
            return None;
        }

        // The peer gets extra time for the bytes that it has read meanwhile, because a large frame
        // ahead of the message takes long on a slow link.
        let (since, written) = self.conn.handle.oldest_urgent()?;
        let due =
            since.max(self.last_delayed) + self.conn.timing.stalled + slowest_transfer(written);
        Some((due, DisconnectReason::ReadsTooSlowly))
    }

    /// Returns when the bandwidth limits, the link conditions or slow writes next let data through.
    fn next_send_attempt(&self, now: Instant) -> Option<Instant> {
        let bandwidth = self.conn.handle.next_send(now);
        let arrival = self.transit.as_ref().and_then(|transit| transit.next_deadline(now));
        let waits_for_byte =
            self.has_slow_writes() && !self.outgoing.is_empty() && self.next_byte > now;
        let byte = waits_for_byte.then_some(self.next_byte);
        [arrival, byte, bandwidth].into_iter().flatten().min()
    }
}

impl<S: Socket> Drop for Task<S> {
    fn drop(&mut self) {
        let Connection { socket, handle, timing, .. } = &self.conn;
        if self.peer_stopped_reading || handle.pause.is_killed() {
            socket.reset_on_drop();
        } else {
            socket.set_send_timeout(timing.stalled);
        }
    }
}

/// Returns how long this many bytes take over the slowest link that a node tolerates.
fn slowest_transfer(bytes: u64) -> Duration {
    Duration::from_millis(bytes.saturating_mul(1_000) / MIN_RATE)
}

#[cfg(test)]
mod tests;
