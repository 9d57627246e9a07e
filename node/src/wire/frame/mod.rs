//! Splits a byte stream into frames: length of the rest (u32, little-endian), message code,
//! payload.
//!
//! The length is checked as soon as its four bytes have arrived, and the size cap of the message
//! with the fifth. Memory grows with the bytes received, not with the announced length. A frame
//! that arrives in one piece is not copied.

use super::compression::message_kind;
use super::limits::{
    FRAME_BUFFER_KEPT, FRAME_HEADER, LENGTH_BYTES, MAX_CHUNK, MAX_HANDSHAKE_PAYLOAD, MAX_PAYLOAD,
    MAX_UNREQUESTED_BLOCK,
};
use super::{MessageKind, Priority, WireError};

/// The first of four codes for chunks, one for each priority. A chunk contains bytes of a longer
/// frame, so that more urgent messages can be sent before the frame is complete.
const CHUNK: u8 = 0x60;

/// Returns the frame header for a chunk that carries this many bytes of a longer frame.
pub(crate) fn chunk_header(priority: Priority, bytes: usize) -> [u8; FRAME_HEADER] {
    let [a, b, c, d] = (bytes as u32 + 1).to_le_bytes();
    [a, b, c, d, CHUNK + priority as u8]
}

/// A frame that was read from a connection's byte stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Frame<'a> {
    /// A complete frame with a known message code, within that message's size cap.
    Known {
        /// The frame's message code. With the payload, it is the input of
        /// [`decode`](super::decode).
        code: u8,
        /// The frame's undecoded payload, which follows the message code.
        payload: &'a [u8],
        /// The size of the whole frame in bytes.
        bytes: usize,
    },
    /// A skipped frame: its code is unknown, or it is a large block that was not requested.
    Unknown {
        /// The message code of the skipped frame.
        code: u8,
        /// The size of the skipped frame in bytes.
        bytes: usize,
    },
    /// A chunk: the next bytes of a longer frame, to be passed to the reader for its priority.
    Chunk {
        /// The chunk's priority, as an index into [`Priority::ALL`].
        priority: usize,
        /// The bytes of the longer frame that have just arrived, at least one.
        data: &'a [u8],
    },
}

/// A frame whose bytes are dropped as they arrive.
#[derive(Clone, Copy, Debug)]
struct Skip {
    code: u8,
    bytes: usize,
    left: usize,
}

/// A chunk whose data is passed on as it arrives.
#[derive(Clone, Copy, Debug)]
struct Chunk {
    priority: usize,
    /// The size of the chunk's data, without its header.
    bytes: usize,
    /// How many bytes of the chunk's data are still to come.
    left: usize,
}

/// A checked frame header, which says how to read the rest of the frame.
enum Header {
    Incomplete,
    /// The header of a message, with the size of its whole frame.
    Known {
        code: u8,
        bytes: usize,
    },
    Skipped(Skip),
    Chunk(Chunk),
}

/// Splits a stream into frames.
#[derive(Debug)]
pub struct FrameReader {
    /// The start of a frame that arrives in pieces.
    buffer: Vec<u8>,
    /// Whether the buffered frame has been returned to the caller, so that the buffer can be
    /// cleared.
    delivered: bool,
    skip: Option<Skip>,
    /// The chunk that is being received.
    chunk: Option<Chunk>,
    established: bool,
    largest_block: usize,
    block_requested: bool,
}

impl Default for FrameReader {
    fn default() -> Self {
        Self::new(MessageKind::Block.max_payload())
    }
}

impl FrameReader {
    /// Creates the reader of a new connection. `largest_block` is the largest payload of a block on
    /// this chain ([`block_payload`](super::block_payload)). Payloads are limited to 1 KiB until
    /// [`FrameReader::set_established`].
    pub fn new(largest_block: usize) -> Self {
        Self {
            buffer: Vec::new(),
            delivered: false,
            skip: None,
            chunk: None,
            established: false,
            largest_block,
            block_requested: false,
        }
    }

    /// Marks the handshake as complete, so that each message's own size cap applies from the next
    /// frame on.
    pub fn set_established(&mut self) {
        self.established = true;
    }

    /// Sets whether a requested block is expected. If not, blocks of more than 128 KiB are skipped,
    /// so that peers cannot make the node buffer them.
    pub(crate) fn set_block_requested(&mut self, requested: bool) {
        self.block_requested = requested;
    }

    /// Frees the memory of the last returned frame.
    pub(crate) fn release(&mut self) {
        if std::mem::take(&mut self.delivered) {
            self.buffer.clear();
            self.buffer.shrink_to(FRAME_BUFFER_KEPT);
        }
    }

    /// Removes the next frame from `input`, the next bytes of the stream. Returns `None` if the
    /// frame is incomplete; then `input` is empty.
    ///
    /// # Errors
    /// [`WireError::TooLong`] and [`WireError::Empty`]. The rest of the stream cannot be read after
    /// an error.
    pub fn next<'a, 'i: 'a>(
        &'a mut self,
        input: &mut &'i [u8],
    ) -> Result<Option<Frame<'a>>, WireError> {
        self.release();

        // A skipped frame or a chunk from an earlier call goes on.
        if let Some(skip) = self.skip.take() {
            return Ok(self.skip(skip, input));
        }
        if let Some(chunk) = self.chunk.take() {
            return Ok(self.chunk(chunk, input));
        }

        // The fast path reads a new frame straight from `input`, without copying it.
        if self.buffer.is_empty() {
            match self.header(input)? {
                Header::Chunk(chunk) => {
                    take(input, FRAME_HEADER);
                    return Ok(self.chunk(chunk, input));
                }
                Header::Skipped(skip) => {
                    take(input, FRAME_HEADER);
                    return Ok(self.skip(skip, input));
                }
                Header::Known { code, bytes } if bytes <= input.len() => {
                    let payload = take(input, bytes).get(FRAME_HEADER..).unwrap_or_default();
                    return Ok(Some(Frame::Known { code, payload, bytes }));
                }
                Header::Known { .. } | Header::Incomplete => {}
            }
        }

        // The frame arrives in pieces. Its header is checked after each byte, so that a bad length
        // fails as early as possible.
        while self.buffer.len() < FRAME_HEADER {
            let [byte] = take(input, 1) else { return Ok(None) };
            self.buffer.push(*byte);
            self.header(&self.buffer)?;
        }
        match self.header(&self.buffer)? {
            Header::Skipped(skip) => {
                self.buffer.clear();
                Ok(self.skip(skip, input))
            }
            Header::Chunk(chunk) => {
                self.buffer.clear();
                Ok(self.chunk(chunk, input))
            }
            Header::Known { code, bytes } => {
                self.fill(bytes, input);
                if self.buffer.len() < bytes {
                    return Ok(None);
                }
                self.delivered = true;
                let payload = self.buffer.get(FRAME_HEADER..).unwrap_or_default();
                Ok(Some(Frame::Known { code, payload, bytes }))
            }
            Header::Incomplete => Ok(None),
        }
    }

    /// Returns the size in bytes of the incomplete frame, as far as it is known, or `None` between
    /// frames.
    pub(crate) fn partial(&self) -> Option<usize> {
        if let Some(chunk) = self.chunk {
            return Some(chunk.bytes);
        }
        if let Some(skip) = self.skip {
            return Some(skip.bytes);
        }
        if self.delivered || self.buffer.is_empty() {
            return None;
        }
        Some(
            length(&self.buffer).map_or(FRAME_HEADER, |length| length.saturating_add(LENGTH_BYTES)),
        )
    }

    /// Returns the bytes of the current frame that arrived in earlier reads.
    pub(super) fn buffered(&self) -> &[u8] {
        &self.buffer
    }

    /// Returns how many bytes the reader has allocated for its buffer.
    #[cfg(test)]
    fn capacity(&self) -> usize {
        self.buffer.capacity()
    }

    /// Checks the header of a frame, as far as it has arrived.
    fn header(&self, bytes: &[u8]) -> Result<Header, WireError> {
        // The length alone is checked against the limit for all frames. It includes the code's
        // byte.
        let Some(length) = length(bytes) else { return Ok(Header::Incomplete) };
        let max = if self.established { MAX_PAYLOAD } else { MAX_HANDSHAKE_PAYLOAD };
        let payload = length.checked_sub(1).ok_or(WireError::Empty)?;
        if payload > max {
            return Err(WireError::TooLong { length: payload, max });
        }

        let Some(&code) = bytes.get(LENGTH_BYTES) else { return Ok(Header::Incomplete) };
        if self.established && (CHUNK..CHUNK + Priority::ALL.len() as u8).contains(&code) {
            let priority = usize::from(code - CHUNK);
            return match payload {
                0 => Err(WireError::Empty),
                1..=MAX_CHUNK => {
                    Ok(Header::Chunk(Chunk { priority, bytes: payload, left: payload }))
                }
                _ => Err(WireError::TooLong { length: payload, max: MAX_CHUNK }),
            };
        }

        // With the code, the size cap of its message applies too.
        let bytes = FRAME_HEADER + payload;
        let skipped = Header::Skipped(Skip { code, bytes, left: payload });
        let Some((kind, _)) = message_kind(code) else { return Ok(skipped) };
        let is_block = kind == MessageKind::Block;
        let mut max = max.min(kind.max_payload());
        if is_block {
            max = max.min(self.largest_block);
        }
        if payload > max {
            return Err(WireError::TooLong { length: payload, max });
        }

        if is_block && payload > MAX_UNREQUESTED_BLOCK && !self.block_requested {
            return Ok(skipped);
        }
        Ok(Header::Known { code, bytes })
    }

    fn skip<'a>(&mut self, mut skip: Skip, input: &mut &[u8]) -> Option<Frame<'a>> {
        skip.left -= take(input, skip.left).len();
        if skip.left > 0 {
            self.skip = Some(skip);
            return None;
        }
        Some(Frame::Unknown { code: skip.code, bytes: skip.bytes })
    }

    /// Returns as much of a chunk's data as `input` has, and remembers the chunk if more is to
    /// come.
    fn chunk<'a>(&mut self, mut chunk: Chunk, input: &mut &'a [u8]) -> Option<Frame<'a>> {
        let data = take(input, chunk.left);
        chunk.left -= data.len();
        self.chunk = (chunk.left > 0).then_some(chunk);
        (!data.is_empty()).then_some(Frame::Chunk { priority: chunk.priority, data })
    }

    /// Buffers the next bytes of a frame of size `bytes`. The capacity at most doubles, and never
    /// exceeds the frame.
    fn fill(&mut self, bytes: usize, input: &mut &[u8]) {
        let piece = take(input, bytes.saturating_sub(self.buffer.len()));
        let needed = self.buffer.len() + piece.len();
        if needed > self.buffer.capacity() {
            let capacity = needed.max(bytes.min(self.buffer.capacity().saturating_mul(2)));
            self.buffer.reserve_exact(capacity - self.buffer.len());
        }
        self.buffer.extend_from_slice(piece);
    }
}

/// Returns the value of a frame's length prefix, if all four bytes of it have arrived.
fn length(bytes: &[u8]) -> Option<usize> {
    bytes.first_chunk().map(|length| u32::from_le_bytes(*length) as usize)
}

/// Removes at most `count` bytes from the front of `input`, and returns them.
fn take<'a>(input: &mut &'a [u8], count: usize) -> &'a [u8] {
    let (taken, rest) = input.split_at(count.min(input.len()));
    *input = rest;
    taken
}

#[cfg(test)]
mod tests;
