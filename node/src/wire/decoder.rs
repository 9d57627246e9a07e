//! Turns the bytes of a connection into messages, without I/O or a clock.
//!
//! The stream consists of frames. Most hold a whole message. A long frame can also be cut into
//! *chunks*, so that more urgent messages can pass it. The chunks of each priority form a stream of
//! their own, which is read in the same way, except that it can't contain further chunks.

use super::{Frame, FrameReader, Message, Priority, WireError, decode};

/// The result of decoding the next bytes of a connection's stream.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
#[allow(
    clippy::large_enum_variant,
    reason = "nearly all are messages, and a box would cost each an allocation"
)]
pub enum Decoded {
    /// A whole message, which may have come in chunks.
    Message(Message),
    /// A frame that was skipped, because it has an unknown code or holds a large block that wasn't
    /// requested.
    Skipped {
        /// The message code in the skipped frame's header.
        code: u8,
        /// The size of the skipped frame in bytes, including its header.
        bytes: usize,
    },
    /// A part of a chunked frame that has more to come.
    Part {
        /// The priority of the chunked frame, which identifies it, since each priority has only one
        /// at a time.
        priority: Priority,
        /// Whether this is the first part of the chunked frame.
        is_first: bool,
    },
    /// The input ran out before a frame was complete.
    Incomplete,
}

/// An undecoded frame as it was on the wire, for packet capture.
pub(crate) enum RawFrame<'a> {
    Whole {
        code: u8,
        payload: &'a [u8],
    },
    Skipped {
        code: u8,
        bytes: usize,
    },
    /// A frame that was rejected as invalid: as much of its beginning as has arrived, in pieces.
    Refused(&'a [&'a [u8]]),
}

/// Decodes one direction of a connection.
///
/// ```
/// use rumormill_node::wire::{Decoded, Decoder, Message, MessageKind, encode};
///
/// let frame = encode(&Message::GetBlock { id: Default::default() });
/// let (mut first, mut second) = frame.split_at(3);
///
/// let mut decoder = Decoder::new(MessageKind::Block.max_payload());
/// assert_eq!(decoder.decode(&mut first)?, Decoded::Incomplete);
/// assert!(matches!(decoder.decode(&mut second)?, Decoded::Message(_)));
/// # Ok::<(), rumormill_node::wire::WireError>(())
/// ```
#[derive(Debug)]
pub struct Decoder {
    frames: FrameReader,
    /// The reader of the partly received chunked frame of each priority, if there is one.
    chunked: [Option<Box<FrameReader>>; Priority::ALL.len()],
    largest_block: usize,
    is_block_requested: bool,
}

impl Decoder {
    /// Creates a decoder for a new connection, with the size limits of [`FrameReader::new`].
    /// `largest_block` is the largest payload of a block on this chain, in bytes.
    pub fn new(largest_block: usize) -> Self {
        Self {
            frames: FrameReader::new(largest_block),
            chunked: Default::default(),
            largest_block,
            is_block_requested: false,
        }
    }

    /// Marks the handshake as complete, which lifts its small limit on payloads. See
    /// [`FrameReader::set_established`].
    pub fn set_established(&mut self) {
        self.frames.set_established();
    }

    /// Sets whether a requested block is expected. If not, large blocks are skipped. See
    /// [`FrameReader::set_block_requested`].
    pub fn set_block_requested(&mut self, is_requested: bool) {
        self.is_block_requested = is_requested;
        self.frames.set_block_requested(is_requested);
    }

    /// Decodes at most one frame from the front of `input`. The limits can change between calls,
    /// since a message may lift them.
    ///
    /// # Errors
    /// If the frame is malformed or too long. The rest of the stream can't be decoded after that.
    pub fn decode(&mut self, input: &mut &[u8]) -> Result<Decoded, WireError> {
        self.decode_and_inspect(input, &mut |_, _| {})
    }

    /// Decodes at most one frame from `input`, and passes `inspect` the raw frame behind each
    /// message, skipped frame or error, and whether it came in chunks.
    pub(crate) fn decode_and_inspect(
        &mut self,
        input: &mut &[u8],
        inspect: &mut dyn FnMut(RawFrame<'_>, bool),
    ) -> Result<Decoded, WireError> {
        let start = *input;
        let decoded = match self.frames.next(input) {
            Ok(None) => Ok(Decoded::Incomplete),
            Ok(Some(Frame::Chunk { priority, data })) => {
                let taken = &start[..start.len() - input.len()];
                let data = &taken[taken.len() - data.len()..];
                self.decode_chunk(Priority::ALL[priority], data, taken, &mut |raw| {
                    inspect(raw, true)
                })
            }
            Ok(Some(frame)) => decode_frame(frame, &mut |raw| inspect(raw, false)),
            Err(error) => {
                inspect(RawFrame::Refused(&[self.frames.buffered(), input]), false);
                Err(error)
            }
        };

        // The frame's buffer is freed at once, although its message may have to wait for the node.
        self.frames.release();
        decoded
    }

    /// Appends `data` to the frame that is being reassembled from chunks of this priority. `taken`
    /// is the input that was just consumed, including the chunk's header if that arrived with it.
    fn decode_chunk(
        &mut self,
        priority: Priority,
        mut data: &[u8],
        taken: &[u8],
        inspect: &mut dyn FnMut(RawFrame<'_>),
    ) -> Result<Decoded, WireError> {
        let slot = &mut self.chunked[priority as usize];
        let is_first = slot.is_none();
        let mut reader =
            slot.take().unwrap_or_else(|| Box::new(FrameReader::new(self.largest_block)));
        reader.set_established();
        // A large block is accepted only at the priority that blocks are sent with. Otherwise a
        // peer could make the node buffer several at a time.
        reader.set_block_requested(self.is_block_requested && priority == Priority::Normal);

        let error = match reader.next(&mut data) {
            Ok(None) => {
                *slot = Some(reader);
                return Ok(Decoded::Part { priority, is_first });
            }
            Ok(Some(frame @ (Frame::Known { .. } | Frame::Unknown { .. }))) if data.is_empty() => {
                return decode_frame(frame, inspect);
            }
            // A chunk within a chunk, or bytes beyond the frame's end.
            Ok(Some(_)) => WireError::Chunk,
            Err(error) => error,
        };
        inspect(RawFrame::Refused(&[taken]));
        Err(error)
    }

    /// Returns the size of the frame or chunk that is arriving, as far as it's known, or `None`
    /// between frames.
    #[cfg(feature = "tcp")]
    pub(crate) fn partial(&self) -> Option<usize> {
        self.frames.partial()
    }

    /// Returns the size of the partly received chunked frame of a priority, as far as it's known,
    /// or `None` if there is none.
    #[cfg(feature = "tcp")]
    pub(crate) fn partial_chunked(&self, priority: Priority) -> Option<usize> {
        self.chunked[priority as usize].as_ref()?.partial()
    }
}

fn decode_frame(
    frame: Frame<'_>,
    inspect: &mut dyn FnMut(RawFrame<'_>),
) -> Result<Decoded, WireError> {
    match frame {
        Frame::Known { code, payload, bytes } => {
            inspect(RawFrame::Whole { code, payload });
            Ok(decode(code, payload)?.map_or(Decoded::Skipped { code, bytes }, Decoded::Message))
        }
        Frame::Unknown { code, bytes } => {
            inspect(RawFrame::Skipped { code, bytes });
            Ok(Decoded::Skipped { code, bytes })
        }
        Frame::Chunk { .. } => Err(WireError::Chunk),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::BlockId;
    use crate::wire::{MessageKind, chunk_header, encode};

    fn request(block: u8) -> Message {
        Message::GetBlock { id: BlockId([block; 32]) }
    }

    fn chunk(priority: Priority, data: &[u8]) -> Vec<u8> {
        [&chunk_header(priority, data.len()), data].concat()
    }

    /// Decodes a stream that arrives in pieces of this size.
    fn messages(stream: &[u8], size: usize) -> Result<Vec<Message>, WireError> {
        let mut decoder = Decoder::new(MessageKind::Block.max_payload());
        decoder.set_established();

        let mut messages = Vec::new();
        for mut piece in stream.chunks(size) {
            while !piece.is_empty() {
                if let Decoded::Message(message) = decoder.decode(&mut piece)? {
                    messages.push(message);
                }
            }
        }
        Ok(messages)
    }

    #[test]
    fn interleaved_chunks_decode_however_the_stream_is_cut() {
        let [whole, normal, low] = [1, 2, 3].map(|block| encode(&request(block)));
        let parts = [
            chunk(Priority::Low, &low[..2]),
            chunk(Priority::Normal, &normal[..20]),
            whole.to_vec(),
            chunk(Priority::Normal, &normal[20..]),
            chunk(Priority::Low, &low[2..]),
        ];

        let stream = parts.concat();
        for size in 1..=stream.len() {
            assert_eq!(
                messages(&stream, size),
                Ok([1, 2, 3].map(request).to_vec()),
                "in pieces of {size}"
            );
        }
    }

    #[test]
    fn chunk_holds_no_other_chunk_and_nothing_beyond_its_frame() {
        let frame = encode(&request(1));
        for data in [chunk(Priority::Low, &frame), [&frame[..], &[0]].concat()] {
            assert_eq!(messages(&chunk(Priority::Low, &data), usize::MAX), Err(WireError::Chunk));
        }
    }
}
