//! The encoding of messages, and of blocks in the chain database: bincode with its `legacy` layout.
//!
//! Integers have a fixed width and are little-endian. An enum is its number as u32; an option, a
//! byte and the value; a list or text, its length as u64 and its elements. The fields of a struct
//! follow each other in the order of their declaration. Each value has exactly one encoding.
//! `values` has the sizes and limits of the types.
//!
//! Decoding handles untrusted bytes, and bincode allocates as much as a length announces. So the
//! length of a list is first checked against the limit of its element type, and against the bytes
//! that are there. Elements have a fixed size and contain no lists, so a decoded message takes at
//! most [`MEMORY_FACTOR`] times the memory of its payload.

mod values;

pub(crate) use values::{Element, Encoding, Fixed};

use super::compression::{decompress, message_kind};
use super::limits::{FRAME_HEADER, LENGTH_BYTES, MAX_PAYLOAD};
use super::{Message, MessageKind};
use crate::chain::{Block, Transaction};
use bincode::config::{Configuration, Fixint, Limit, LittleEndian};
use bincode::de::DecoderImpl;
use bincode::de::read::SliceReader;
use bytes::Bytes;

/// A decoded message takes at most this many times the memory of its payload, besides the message
/// itself: fields are padded in memory.
const MEMORY_FACTOR: usize = 2;

/// The bincode configuration of the wire format. Its limit counts bytes in memory, not those of the
/// payload.
type Layout = Configuration<LittleEndian, Fixint, Limit<{ MEMORY_FACTOR * MAX_PAYLOAD }>>;
const LAYOUT: Layout = bincode::config::legacy().with_limit();

pub(crate) type Decoder<'a> = DecoderImpl<SliceReader<'a>, Layout, ()>;

/// The error for a frame or payload that is not valid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The frame exceeds the size cap.
    #[error("the payload has {length} bytes; at most {max} are allowed")]
    TooLong {
        /// The size of the rejected payload in bytes.
        length: usize,
        /// The largest allowed payload in bytes.
        max: usize,
    },
    /// The frame has no message code.
    #[error("the frame is empty")]
    Empty,
    /// A chunk contains more than the rest of one frame.
    #[error("a chunk contains more than one message")]
    Chunk,
    /// The payload cannot be decoded.
    #[error("malformed {} message: {error}", kind.name())]
    Malformed {
        /// The kind of message that could not be decoded.
        kind: MessageKind,
        /// Why the payload could not be decoded.
        error: DecodeError,
    },
}

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input ends in the middle of a value.
    #[error("unexpected end")]
    Truncated,
    /// This many extra bytes follow the last field.
    #[error("{0} bytes after the last field")]
    TrailingBytes(usize),
    /// A list has too many elements, or a text too many bytes.
    #[error("a list or text of length {length}; at most {max} is allowed")]
    TooLong {
        /// The length that the encoded list or text claims to have.
        length: u64,
        /// The greatest length that the list or text may have.
        max: usize,
    },
    /// A byte or number does not stand for any value of its type.
    #[error("invalid value")]
    InvalidValue,
    /// A text is not UTF-8.
    #[error("invalid UTF-8")]
    InvalidUtf8,
}

/// Encodes a message as a frame. Truncates texts to [`MAX_TEXT`](super::limits::MAX_TEXT) bytes.
/// The caller must keep lists within their [limits](super::limits), or the peer rejects the
/// message.
pub fn encode(message: &Message) -> Bytes {
    let mut frame = Vec::with_capacity(encoded_len(message));
    append(message, &mut frame);
    Bytes::from(frame)
}

/// Appends a message as a frame and returns the frame's size in bytes.
pub(crate) fn append(message: &Message, out: &mut Vec<u8>) -> usize {
    let (start, size) = (out.len(), encoded_len(message));
    out.reserve(size);
    // A frame whose length does not fit exceeds every size cap, so the peer rejects it anyway.
    u32::try_from(size - LENGTH_BYTES).unwrap_or(u32::MAX).write(out);
    (message.kind() as u8).write(out);
    message.write_payload(out);
    debug_assert_eq!(
        out.len() - start,
        size,
        "Encoding::encoded_size and Encoding::write disagree"
    );
    size
}

/// Returns the size of the message's frame in bytes, in constant time.
pub fn encoded_len(message: &Message) -> usize {
    FRAME_HEADER + message.payload_size()
}

/// Returns the largest payload of a block, in bytes, on a chain that allows this many transactions
/// in a block.
pub fn block_payload(max_transactions: usize) -> usize {
    let bytes =
        max_transactions.saturating_mul(Transaction::MAX_SIZE).saturating_add(Block::MAX_SIZE);
    bytes.min(MessageKind::Block.max_payload())
}

/// Decodes a payload, which may be compressed. Returns `None` if the message
/// code is unknown.
///
/// # Errors
/// [`WireError::TooLong`] if the payload exceeds the size cap, [`WireError::Malformed`] if it
/// cannot be decoded.
pub fn decode(code: u8, payload: &[u8]) -> Result<Option<Message>, WireError> {
    let Some((kind, is_compressed)) = message_kind(code) else { return Ok(None) };
    let max = kind.max_payload();
    if payload.len() > max {
        return Err(WireError::TooLong { length: payload.len(), max });
    }
    let read = |payload: &[u8]| {
        read_all(payload, |decoder| Message::read_payload(kind, decoder), Message::payload_size)
    };
    let message = if is_compressed {
        decompress(payload, max).and_then(|payload| read(&payload))
    } else {
        read(payload)
    };
    message.map(Some).map_err(|error| WireError::Malformed { kind, error })
}

/// Decodes a value that must take up all of `input`.
#[cfg(feature = "tcp")]
pub(crate) fn decode_value<T: Encoding>(input: &[u8]) -> Result<T, DecodeError> {
    read_all(input, T::read, T::encoded_size)
}

/// Decodes the value with which `input` begins.
pub(super) fn decode_start<T: Encoding>(input: &[u8]) -> Result<T, DecodeError> {
    T::read(&mut Decoder::new(SliceReader::new(input), LAYOUT, ()))
}

/// Reads a value that must take up all of `input`. It has only one encoding, so its `size` is the
/// number of bytes that were read.
fn read_all<T>(
    input: &[u8],
    read: impl FnOnce(&mut Decoder<'_>) -> Result<T, DecodeError>,
    size: impl FnOnce(&T) -> usize,
) -> Result<T, DecodeError> {
    let value = read(&mut Decoder::new(SliceReader::new(input), LAYOUT, ()))?;
    match input.len().saturating_sub(size(&value)) {
        0 => Ok(value),
        trailing => Err(DecodeError::TrailingBytes(trailing)),
    }
}

#[cfg(test)]
mod tests;
