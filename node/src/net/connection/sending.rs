//! Sending: takes frames from the outbox, delays them by the link conditions, and seals them into
//! records.

use super::{Socket, Task};
use crate::link::LinkConditions;
use crate::net::limits::{
    MAX_RECORD, MAX_RECORD_PLAIN, RECORD_HEADER, SHARED_RECORD, SLOW_WRITE, WRITE_BATCH,
};
use crate::net::links::DelayQueue;
use crate::proto::DisconnectReason;
use crate::proto::limits::SMALL_CHUNK;
use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;
use tokio::time::Instant;

impl<S: Socket> Task<S> {
    /// How many bytes may be written now: none over a cut link, one at a time with slow writes.
    pub(super) fn write_limit(&self, now: Instant) -> usize {
        if self.is_cut() {
            0
        } else if self.has_slow_writes() {
            usize::from(self.next_byte <= now)
        } else {
            usize::MAX
        }
    }

    pub(super) fn is_cut(&self) -> bool {
        self.transit.as_ref().is_some_and(|transit| transit.is_cut())
    }

    /// Returns whether the connection writes one byte at a time, to simulate a stalling peer. That
    /// only begins after the handshake.
    pub(super) fn has_slow_writes(&self) -> bool {
        self.conn.handle.pause.has_slow_writes() && self.conn.handle.limits.is_established()
    }

    fn update_conditions(&mut self, conditions: LinkConditions, now: Instant) {
        let was_cut = self.is_cut();
        match &mut self.transit {
            Some(transit) => transit.set_conditions(conditions, now),
            None => {
                self.transit =
                    Some(Box::new(DelayQueue::new(conditions, self.conn.handle.seed, now)))
            }
        }
        if was_cut {
            // Restart the timeouts, because the peer could not receive anything while the link was
            // cut.
            self.stalled_since = now;
            self.last_delayed = now;
        }
    }

    /// Moves frames from the outbox into the delay queue, while the link has conditions.
    fn fill_transit(&mut self, now: Instant) {
        let Some(transit) = self.transit.as_mut().filter(|transit| !transit.is_idle()) else {
            return;
        };
        self.last_delayed = now;
        let counted = transit.shaper.packets();
        let mut next = VecDeque::new();
        // Take one frame at a time, so that the most urgent frame of that moment goes next.
        while transit.accepts(now) && self.conn.handle.pop_frames(now, 1, &mut next) {
            let frame = match next.pop_front() {
                Some(frame) if next.is_empty() => frame,
                // A chunk and its header are sent together.
                header => {
                    header.into_iter().chain(next.drain(..)).collect::<Vec<_>>().concat().into()
                }
            };
            transit.push(frame, now);
        }
        let packets = transit.shaper.packets();
        if packets != counted {
            self.conn.handle.set_packets(packets);
        }
    }

    /// Moves the next frames to send into `batch`. Returns whether the link corrupts them, in which
    /// case there is only one.
    fn fill_batch(&mut self, now: Instant) -> bool {
        match self.transit.as_mut().filter(|transit| !transit.is_idle()) {
            None => {
                self.conn.handle.pop_frames(now, self.write_size, &mut self.batch);
                false
            }
            Some(transit) => transit.pop_arrived(now, self.write_size, &mut self.batch),
        }
    }

    /// Encrypts as many frames as fit into one large write, once the previous write is complete.
    pub(super) fn seal_frames(&mut self, now: Instant) -> Result<(), DisconnectReason> {
        if let Some(conditions) = self.conn.handle.take_conditions() {
            self.update_conditions(conditions, now);
        }
        if self.conn.handle.next_send(now).is_some() {
            self.last_delayed = now;
        }
        self.fill_transit(now);
        if !self.outgoing.is_empty() || self.closing.as_ref().is_some_and(|closing| closing.flushed)
        {
            return Ok(());
        }

        self.stalled_since = now;
        self.adapt_write_size(now);
        let corrupted = if self.batch.is_empty() { self.fill_batch(now) } else { false };
        if self.batch.is_empty() {
            // Free the buffers, so that an idle connection keeps no memory.
            self.outgoing = BytesMut::new();
            self.staging = Vec::new();
            return Ok(());
        }

        if self.batch.iter().map(Bytes::len).sum::<usize>() > MAX_RECORD_PLAIN {
            // Reserve room for the whole batch, so that each record doesn't make the buffer move
            // the ones before it.
            self.outgoing.reserve(WRITE_BATCH + RECORD_HEADER + MAX_RECORD);
        }
        while self.outgoing.len() < WRITE_BATCH
            && let Some(front) = self.batch.front()
        {
            if front.len() > SHARED_RECORD {
                self.seal_long_frame()?;
            } else {
                self.seal_short_frames()?;
            }
        }

        self.last_write = Some((now, self.outgoing.len()));
        if corrupted {
            self.corrupt_record();
        }
        Ok(())
    }

    /// Halves the size of writes after a slow one, and doubles it after a full and fast one.
    /// Nothing can overtake a write, so on a slow line it has to be short.
    fn adapt_write_size(&mut self, now: Instant) {
        let Some((began, bytes)) = self.last_write.take() else { return };
        if now - began > SLOW_WRITE {
            self.write_size = (self.write_size / 2).max(SMALL_CHUNK);
        } else if bytes >= self.write_size {
            self.write_size = (self.write_size * 2).min(WRITE_BATCH);
        }
    }

    /// Damages the record that was just sealed, unless the socket simulates corruption by itself.
    fn corrupt_record(&mut self) {
        if self.conn.socket.corrupt() {
            return;
        }
        if let Some(byte) = self.outgoing.get_mut(self.conn.channel.header()) {
            // Flip one bit of the content, as if no checksum had caught the error.
            *byte ^= 1;
        }
    }

    /// Encrypts as much of the batch's first frame as fits into one record, without copying it.
    fn seal_long_frame(&mut self) -> Result<(), DisconnectReason> {
        let Some(front) = self.batch.front_mut() else { return Ok(()) };
        let part = front.split_to(front.len().min(MAX_RECORD_PLAIN));
        self.conn.channel.seal(&part, &mut self.outgoing)?;
        if front.is_empty() {
            self.batch.pop_front();
        }
        Ok(())
    }

    /// Copies the short frames at the front of the batch together, and encrypts them as one record.
    fn seal_short_frames(&mut self) -> Result<(), DisconnectReason> {
        self.staging.clear();
        while let Some(frame) =
            self.batch.pop_front_if(|frame| self.staging.len() + frame.len() <= SHARED_RECORD)
        {
            self.staging.extend_from_slice(&frame);
        }
        self.conn.channel.seal(&self.staging, &mut self.outgoing)?;
        Ok(())
    }
}
