//! Receiving: reads, decodes and delivers.
//!
//! ```text
//! socket → incoming → Channel::open → plain → Decoder → the node's inbox
//! ```
//!
//! When the inbox is full, one input waits in `blocked` and the task stops reading, so that the
//! transport slows the peer down.

use super::{Socket, Task};
use crate::net::limits::{MAX_READ, MIN_READ, REPORTED_PART};
use crate::proto::{DisconnectReason, Input};
use crate::wire::{Decoded, Message, WireError, encoded_len};
use bytes::{Buf, BytesMut};
use std::sync::Arc;
use tokio::time::Instant;

impl<S: Socket> Task<S> {
    /// Records a read of `count` bytes, and adapts the read size: it grows while reads fill it, and
    /// shrinks while they do not.
    pub(super) fn on_read(&mut self, count: usize) {
        self.frame_timer.on_read(count);
        self.unreported += count;
        if self.closing.is_some() {
            self.incoming.clear();
        }
        if count >= self.read_size {
            self.read_size = (self.read_size * 2).min(MAX_READ);
        } else if count < self.read_size / 4 {
            self.read_size = (self.read_size / 2).max(MIN_READ);
        }
    }

    /// Delivers all messages that have arrived, until the inbox is full or a frame is malformed.
    pub(super) fn receive(&mut self, now: Instant) -> Result<(), DisconnectReason> {
        if self.closing.is_some() {
            return Ok(());
        }

        let connection = self.conn.id;
        if self.conn.handle.take_timeout_restart() {
            self.frame_timer.restart(now);
        }

        while self.blocked.is_none() && self.malformed_since.is_none() {
            if self.plain.is_empty() && !self.open_record()? {
                break;
            }

            match self.decode(now) {
                Ok(Decoded::Message(message)) => self.deliver_message(message)?,
                Ok(Decoded::Skipped { code, bytes }) => {
                    let bytes = self.end_message(bytes);
                    self.deliver(Input::Unknown { connection, code, bytes }, 0)?;
                }
                Ok(Decoded::Part { .. }) => self.received_chunk = true,
                Ok(Decoded::Incomplete) => {}
                Err(error) => {
                    self.malformed_since = Some(now);
                    self.deliver(Input::Malformed { connection, error }, 0)?;
                }
            }
        }

        let is_partial =
            self.decoder.partial().is_some() || !self.incoming.is_empty() || !self.plain.is_empty();
        self.report_part(is_partial)?;

        self.frame_timer.set_partial(is_partial, now);
        if !is_partial && self.read_size == MIN_READ {
            // Free the buffers, so that an idle connection keeps no memory.
            self.incoming = BytesMut::new();
            self.plain = BytesMut::new();
        }
        Ok(())
    }

    /// Tells the node that a long message is arriving. Over a slow connection, even one record of
    /// such a message can take longer than the timeout for a silent peer.
    fn report_part(&mut self, is_partial: bool) -> Result<(), DisconnectReason> {
        let has_news = self.received_chunk || (is_partial && self.unreported >= REPORTED_PART);
        if !has_news || self.blocked.is_some() {
            return Ok(());
        }

        self.received_chunk = false;
        self.conn.handle.add_arriving(std::mem::take(&mut self.unreported));
        self.deliver(Input::ReceivedChunk { connection: self.conn.id }, 0)
    }

    /// Decrypts the next record. Returns false if it hasn't fully arrived yet.
    fn open_record(&mut self) -> Result<bool, DisconnectReason> {
        let Some(length) = self.conn.channel.next(&self.incoming)? else { return Ok(false) };
        self.conn.channel.open(&self.incoming[..length], &mut self.plain)?;
        self.incoming.advance(length);
        Ok(true)
    }

    /// Decodes the next frame from the decrypted record, within the limits that currently apply to
    /// the peer.
    fn decode(&mut self, now: Instant) -> Result<Decoded, WireError> {
        let handle = &self.conn.handle;
        if handle.limits.is_established() {
            self.decoder.set_established();
        }
        self.decoder.set_block_requested(handle.limits.expects_block());

        let mut rest = &self.plain[..];
        let decoded = match handle.tap.get() {
            Some(tap) => self.decoder.decode_and_inspect(&mut rest, &mut |frame, is_chunked| {
                tap.on_arrived(frame, is_chunked)
            })?,
            None => self.decoder.decode(&mut rest)?,
        };
        let taken = self.plain.len() - rest.len();
        self.plain.advance(taken);
        self.undelivered += taken;

        self.frame_timer.on_decoded(&decoded, &self.decoder, now);
        Ok(decoded)
    }

    fn deliver_message(&mut self, message: Message) -> Result<(), DisconnectReason> {
        // Update the limits and capabilities here, because decoding the next frame may depend on
        // them and can't wait for the node to handle this one.
        self.conn.handle.limits.on_received(&message, self.conn.direction);
        if let Message::Handshake { hello } | Message::HandshakeAck { hello, .. } = &message {
            self.conn.handle.set_capabilities(hello.capabilities);
        }

        let size = encoded_len(&message);
        let bytes = self.end_message(size);
        self.deliver(
            Input::Received { connection: self.conn.id, message: Arc::new(message), bytes },
            size,
        )
    }

    /// Records that a message of this size is complete. Returns the bytes that the link has carried
    /// for it, which are fewer if it was compressed.
    fn end_message(&mut self, size: usize) -> usize {
        let bytes = size.min(self.undelivered);
        self.undelivered -= bytes;
        self.unreported = 0;
        bytes
    }

    /// Passes an input to the node's inbox, where it takes up `bytes`, or holds it back if the
    /// inbox is full.
    fn deliver(&mut self, input: Input, bytes: usize) -> Result<(), DisconnectReason> {
        self.blocked = self.conn.inbox.try_send(input, bytes)?;
        Ok(())
    }
}
