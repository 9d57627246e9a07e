//! Receiving: opens records, cuts frames, decodes messages and passes them to the node task.

use super::{ChunkedFrame, Socket, Task};
use crate::capture::{self, Way};
use crate::net::limits::{MAX_READ, MIN_READ};
use crate::proto::{DisconnectReason, Input, Priority};
use crate::wire::{Frame, FrameReader, Message, WireError, decode, encoded_len};
use bytes::{Buf, BytesMut};
use std::sync::Arc;
use tokio::time::Instant;

impl<S: Socket> Task<S> {
    /// Adapts the read size: it grows while reads fill it, and shrinks while they do not.
    pub(super) fn on_read(&mut self, count: usize) {
        self.received += count as u64;
        if self.closing.is_some() {
            self.incoming.clear();
        }
        if count >= self.read_size {
            self.read_size = (self.read_size * 2).min(MAX_READ);
        } else if count < self.read_size / 4 {
            self.read_size = (self.read_size / 2).max(MIN_READ);
        }
    }

    /// Passes on all frames that have arrived, until the inbox is full.
    pub(super) fn receive_frames(&mut self, now: Instant) -> Result<(), DisconnectReason> {
        if self.closing.is_some() {
            return Ok(());
        }
        let mut progress = false;
        while self.blocked.is_none() && self.malformed_since.is_none() {
            if self.plain.is_empty() && !self.open_record()? {
                break;
            }
            progress |= self.receive_frame(now)?;
        }
        if self.blocked.is_none() && std::mem::take(&mut self.received_chunk) {
            self.blocked = self.conn.inbox.try_send(Input::ReceivedChunk { connection: self.conn.id }, 0)?;
        }
        let partial = self.frames.partial().is_some() || !self.incoming.is_empty() || !self.plain.is_empty();
        match (partial, self.partial_since) {
            (false, _) => self.partial_since = None,
            (true, Some(_)) if !progress => {}
            (true, _) => self.partial_since = Some(now),
        }
        if !partial && self.read_size == MIN_READ {
            // Idle connections keep no memory.
            (self.incoming, self.plain) = (BytesMut::new(), BytesMut::new());
        }
        Ok(())
    }

    /// Opens the next record. Returns false if it is incomplete.
    fn open_record(&mut self) -> Result<bool, DisconnectReason> {
        let Some(length) = self.conn.channel.next(&self.incoming)? else { return Ok(false) };
        self.conn.channel.open(&self.incoming[..length], &mut self.plain)?;
        self.incoming.advance(length);
        Ok(true)
    }

    /// Passes on the next frame of the opened record. Returns false if the frame is incomplete.
    fn receive_frame(&mut self, now: Instant) -> Result<bool, DisconnectReason> {
        let limits = &self.conn.handle.limits;
        if limits.is_established() {
            self.frames.set_established();
        }
        self.frames.set_block_requested(limits.expects_block());
        let connection = self.conn.id;
        let mut rest = &self.plain[..];
        let mut frame = self.frames.next(&mut rest);
        let read = self.plain.len() - rest.len();
        let mut chunked = None;
        if let Ok(Some(Frame::Chunk { priority, mut data })) = frame {
            let chunked_frame = self.chunked[priority].get_or_insert_with(|| {
                let mut reader = FrameReader::new(self.conn.largest_block);
                reader.set_established();
                Box::new(ChunkedFrame { reader, since: now, received: self.received })
            });
            let reader = &mut chunked_frame.reader;
            // Blocks have this priority. With others, a peer could make the node buffer several at a time.
            reader.set_block_requested(limits.expects_block() && priority == Priority::Normal as usize);
            frame = match reader.next(&mut data) {
                Ok(None) => {
                    self.plain.advance(read);
                    // Over a slow connection, a whole chunk may take longer than a silent peer is given.
                    self.received_chunk = true;
                    return Ok(self.frames.partial().is_none());
                }
                Ok(Some(Frame::Chunk { .. })) => Err(WireError::Chunk),
                Ok(_) if !data.is_empty() => Err(WireError::Chunk),
                frame => frame,
            };
            chunked = Some(priority);
        }
        let tap = self.conn.handle.tap.get();
        let captured = tap.and_then(|_| captured(frame.as_ref().ok()?.as_ref()?));
        let (input, bytes) = match frame {
            Ok(None) => {
                self.plain.clear();
                return Ok(false);
            }
            Ok(Some(Frame::Known { code, payload, bytes })) => match decode(code, payload) {
                Ok(Some(message)) => {
                    // It may have been compressed.
                    let bytes = encoded_len(&message);
                    limits.on_received(&message, self.conn.direction);
                    if let Message::Handshake { hello } | Message::HandshakeAck { hello, .. } = &message {
                        self.conn.handle.set_capabilities(hello.capabilities);
                    }
                    (Input::Received { connection, message: Arc::new(message), bytes }, bytes)
                }
                Ok(None) => (Input::Unknown { connection, code, bytes }, bytes),
                Err(error) => (Input::Malformed { connection, error }, bytes),
            },
            Ok(Some(Frame::Unknown { code, bytes })) => (Input::Unknown { connection, code, bytes }, 0),
            Ok(Some(Frame::Chunk { .. })) => (Input::Malformed { connection, error: WireError::Chunk }, 0),
            Err(error) => (Input::Malformed { connection, error }, 0),
        };
        if let Some(tap) = tap {
            let frame = captured.unwrap_or_else(|| self.refused_frame(read, chunked.is_some()));
            tap.on_arrived(capture::Frame { is_chunked: chunked.is_some(), ..frame });
        }
        self.plain.advance(read);
        if matches!(input, Input::Malformed { .. }) {
            self.malformed_since = Some(now);
        }
        // The input may wait for the inbox. Its bytes are decoded, and not needed any more.
        self.frames.release();
        if let Some(priority) = chunked {
            self.chunked[priority] = None;
        }
        self.blocked = self.conn.inbox.try_send(input, bytes)?;
        Ok(true)
    }

    /// What there is of a frame that the reader has refused after it took `read` bytes of the record.
    fn refused_frame(&self, read: usize, is_chunk: bool) -> capture::Frame {
        let (taken, rest) = self.plain.split_at(read);
        let parts: &[&[u8]] = if is_chunk { &[taken] } else { &[self.frames.buffered(), rest] };
        capture::Frame::from_start(Way::Received, parts)
    }
}

fn captured(frame: &Frame<'_>) -> Option<capture::Frame> {
    match *frame {
        Frame::Known { code, payload, .. } => Some(capture::Frame::from_wire(Way::Received, code, payload)),
        Frame::Unknown { code, bytes } => Some(capture::Frame::skipped(code, bytes)),
        Frame::Chunk { .. } => None,
    }
}
