//! The encoding of messages, and of blocks in the chain database.
//!
//! Integers have a fixed width and are little-endian. An enum is its number as u32; an option, a byte and the value; a list or
//! text, its length as u64 and its elements. The fields of a struct follow each other. Each value has exactly one encoding.
//!
//! Decoding handles untrusted bytes. The length of a list is checked against the limit of its element type, and against the bytes
//! that are there, before memory is allocated. Elements have a fixed size and contain no lists, so a decoded message takes at
//! most [`MEMORY_FACTOR`] times the memory of its payload.

use super::frame::{decompress, message_kind};
use super::limits::{
    FRAME_HEADER, LENGTH_BYTES, MAX_ACCOUNTS, MAX_BLOCK_TRANSACTIONS, MAX_DATA, MAX_HEADERS, MAX_IDS, MAX_LOCATOR, MAX_PEERS,
    MAX_RECORDS, MAX_TEXT,
};
use super::{Capabilities, Hello, Message, MessageKind, NodeRecord, PeerAddress, StateEntry};
use crate::chain::limits::MAX_BLOCK_BYTES;
use crate::chain::{
    Account, AccountId, Block, BlockId, ChainId, Hash256, Header, NodeId, Prefix, Seal, Signature, Transaction, Transfer, TxId,
};
use bytes::Bytes;
use std::sync::Arc;

/// A frame or payload that is not valid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The frame exceeds the size cap.
    #[error("the payload has {length} bytes; at most {max} are allowed")]
    TooLong {
        /// Size of the payload in bytes.
        length: usize,
        /// Size cap in bytes.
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
        /// Kind of the message.
        kind: MessageKind,
        /// What is wrong.
        error: DecodeError,
    },
}

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The bytes end within a value.
    #[error("unexpected end")]
    Truncated,
    /// Bytes follow the last field.
    #[error("{0} bytes after the last field")]
    TrailingBytes(usize),
    /// A list has too many elements, or a text too many bytes.
    #[error("a list or text of length {length}; at most {max} is allowed")]
    TooLong {
        /// Encoded length.
        length: u64,
        /// Longest allowed length.
        max: usize,
    },
    /// A byte or number that does not stand for a value of its type.
    #[error("invalid value")]
    InvalidValue,
    /// A text is not UTF-8.
    #[error("invalid UTF-8")]
    InvalidUtf8,
}

/// Encodes a message as a frame. Truncates texts to [`MAX_TEXT`] bytes. The caller must keep lists within their
/// [limits](super::limits), or the peer rejects the message.
pub fn encode(message: &Message) -> Bytes {
    let mut frame = Vec::with_capacity(encoded_len(message));
    append(message, &mut frame);
    Bytes::from(frame)
}

/// Appends a message as a frame and returns the frame's size in bytes.
pub fn append(message: &Message, out: &mut Vec<u8>) -> usize {
    let (start, size) = (out.len(), encoded_len(message));
    out.reserve(size);
    // A frame whose length does not fit exceeds every size cap, so the peer rejects it anyway.
    u32::try_from(size - LENGTH_BYTES).unwrap_or(u32::MAX).write(out);
    (message.kind() as u8).write(out);
    message.write_payload(out);
    debug_assert_eq!(out.len() - start, size, "Encoding::encoded_size and Encoding::write disagree");
    size
}

/// Size of the message's frame in bytes, in constant time.
pub fn encoded_len(message: &Message) -> usize {
    FRAME_HEADER + message.payload_size()
}

/// Largest payload of a block on a chain that allows this many transactions in a block.
pub fn block_payload(max_transactions: usize) -> usize {
    let bytes = max_transactions.saturating_mul(Transaction::MAX_SIZE).saturating_add(Block::MAX_SIZE);
    bytes.min(MessageKind::Block.max_payload())
}

/// Decodes a payload, which may be [compressed](super::compress). Returns `None` if the message code is unknown.
///
/// # Errors
/// [`WireError::TooLong`] if the payload exceeds the size cap, [`WireError::Malformed`] if it cannot be decoded.
pub fn decode(code: u8, payload: &[u8]) -> Result<Option<Message>, WireError> {
    let Some((kind, is_compressed)) = message_kind(code) else { return Ok(None) };
    let max = kind.max_payload();
    if payload.len() > max {
        return Err(WireError::TooLong { length: payload.len(), max });
    }
    let read = |payload: &[u8]| read_all(payload, |input| Message::read_payload(kind, input));
    let message = if is_compressed { decompress(payload, max).and_then(|payload| read(&payload)) } else { read(payload) };
    message.map(Some).map_err(|error| WireError::Malformed { kind, error })
}

/// Reads a value that must take up all of `input`.
pub(crate) fn read_all<T>(mut input: &[u8], read: impl FnOnce(&mut &[u8]) -> Result<T, DecodeError>) -> Result<T, DecodeError> {
    let value = read(&mut input)?;
    if input.is_empty() { Ok(value) } else { Err(DecodeError::TrailingBytes(input.len())) }
}

/// A decoded message takes at most this many times the memory of its payload, besides the message itself: fields are padded in
/// memory.
const MEMORY_FACTOR: usize = 2;

/// A value with an encoding.
pub(crate) trait Encoding: Sized {
    /// Size of the longest encoding in bytes.
    const MAX_SIZE: usize;

    /// Size of the encoding in bytes.
    fn encoded_size(&self) -> usize {
        Self::MAX_SIZE
    }

    fn write(&self, out: &mut Vec<u8>);

    /// Reads a value and removes it from the front of `input`.
    fn read(input: &mut &[u8]) -> Result<Self, DecodeError>;
}

/// An element of lists: a value whose encodings all have the same size.
trait Element: Encoding {
    /// Longest list in a message.
    const MAX_COUNT: usize;
}

macro_rules! elements {
    ($($type:ident: $max:expr,)*) => {
        $(impl Element for $type {
            const MAX_COUNT: usize = $max;
        })*
    };
}

elements! {
    BlockId: MAX_LOCATOR,
    Hash256: MAX_IDS,
    Header: MAX_HEADERS,
    NodeRecord: MAX_RECORDS,
    PeerAddress: MAX_PEERS,
    StateEntry: MAX_ACCOUNTS,
    Transaction: MAX_IDS,
    TxId: MAX_IDS,
    u32: MAX_BLOCK_TRANSACTIONS,
}

/// Implements [`Encoding`] for structs: the fields in this order.
macro_rules! structs {
    ($($type:ident { $($field:tt),* })*) => {
        $(impl Encoding for $type {
            const MAX_SIZE: usize = 0 $(+ max_size_of(|value: &Self| &value.$field))*;

            fn encoded_size(&self) -> usize {
                0 $(+ self.$field.encoded_size())*
            }

            #[inline]
            fn write(&self, out: &mut Vec<u8>) {
                $(self.$field.write(out);)*
            }

            #[inline]
            fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
                Ok(Self { $($field: Encoding::read(input)?),* })
            }
        })*
    };
}

const fn max_size_of<S, F: Encoding>(_field: fn(&S) -> &F) -> usize {
    F::MAX_SIZE
}

structs! {
    Account { balance, nonce }
    AccountId { 0 }
    BlockId { 0 }
    Capabilities { 0 }
    ChainId { 0 }
    Hash256 { 0 }
    NodeId { 0 }
    Signature { 0 }
    TxId { 0 }
    Header { version, height, parent, tx_root, state_root, time, stream, difficulty, miner, seal }
    Hello {
        version_lowest, version_highest, chain, genesis, node, agent, port, height, work, tip, capabilities, time, nonce
    }
    NodeRecord { node, ip, port, sequence, signature }
    PeerAddress { ip, port, node, age }
    Prefix { digits, key }
    StateEntry { id, account }
    Transaction { transfer, signature }
    Transfer { chain, from, to, amount, fee, nonce }
}

macro_rules! integers {
    ($($type:ty)*) => {
        $(impl Encoding for $type {
            const MAX_SIZE: usize = size_of::<$type>();

            #[inline]
            fn write(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_le_bytes());
            }

            #[inline]
            fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
                <[u8; size_of::<$type>()]>::read(input).map(<$type>::from_le_bytes)
            }
        })*
    };
}

integers! { u8 u16 u32 u64 u128 }

impl<const N: usize> Encoding for [u8; N] {
    const MAX_SIZE: usize = N;

    #[inline]
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }

    #[inline]
    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        let (value, rest) = input.split_first_chunk().ok_or(DecodeError::Truncated)?;
        *input = rest;
        Ok(*value)
    }
}

impl Encoding for bool {
    const MAX_SIZE: usize = 1;

    fn write(&self, out: &mut Vec<u8>) {
        u8::from(*self).write(out);
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        match u8::read(input)? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(DecodeError::InvalidValue),
        }
    }
}

impl<T: Encoding> Encoding for Option<T> {
    const MAX_SIZE: usize = 1 + T::MAX_SIZE;

    fn encoded_size(&self) -> usize {
        1 + self.as_ref().map_or(0, T::encoded_size)
    }

    fn write(&self, out: &mut Vec<u8>) {
        self.is_some().write(out);
        if let Some(value) = self {
            value.write(out);
        }
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        bool::read(input)?.then(|| T::read(input)).transpose()
    }
}

impl<T: Encoding> Encoding for Arc<T> {
    const MAX_SIZE: usize = T::MAX_SIZE;

    fn encoded_size(&self) -> usize {
        T::encoded_size(self)
    }

    fn write(&self, out: &mut Vec<u8>) {
        T::write(self, out);
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        T::read(input).map(Arc::new)
    }
}

impl Encoding for Seal {
    const MAX_SIZE: usize = u32::MAX_SIZE + u64::MAX_SIZE;

    fn write(&self, out: &mut Vec<u8>) {
        (self.kind() as u32).write(out);
        self.number().write(out);
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        Self::from_code(u32::read(input)?, u64::read(input)?).ok_or(DecodeError::InvalidValue)
    }
}

/// Size of the length before a list or text in bytes.
const LIST_HEADER: usize = u64::MAX_SIZE;

fn write_list<T: Element>(elements: &[T], out: &mut Vec<u8>) {
    (elements.len() as u64).write(out);
    for element in elements {
        element.write(out);
    }
}

fn read_length(input: &mut &[u8], max: usize) -> Result<usize, DecodeError> {
    let length = u64::read(input)?;
    usize::try_from(length).ok().filter(|length| *length <= max).ok_or(DecodeError::TooLong { length, max })
}

/// Reads a list of at most `max` elements. Allocates memory only if the bytes of all elements are there.
fn read_list<T: Element>(input: &mut &[u8], max: usize) -> Result<Vec<T>, DecodeError> {
    const { assert!(T::MAX_SIZE > 0 && size_of::<T>() <= MEMORY_FACTOR * T::MAX_SIZE) };
    let count = read_length(input, max)?;
    let bytes = count.checked_mul(T::MAX_SIZE).ok_or(DecodeError::Truncated)?;
    let (bytes, rest) = input.split_at_checked(bytes).ok_or(DecodeError::Truncated)?;
    *input = rest;
    let mut elements = Vec::with_capacity(count);
    for mut element in bytes.chunks_exact(T::MAX_SIZE) {
        elements.push(T::read(&mut element)?);
    }
    Ok(elements)
}

impl<T: Element> Encoding for Vec<T> {
    const MAX_SIZE: usize = LIST_HEADER + T::MAX_COUNT * T::MAX_SIZE;

    fn encoded_size(&self) -> usize {
        LIST_HEADER + self.len() * T::MAX_SIZE
    }

    fn write(&self, out: &mut Vec<u8>) {
        write_list(self, out);
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        read_list(input, T::MAX_COUNT)
    }
}

impl Encoding for Block {
    /// Without transactions: the size cap of the message limits them.
    const MAX_SIZE: usize = Header::MAX_SIZE + LIST_HEADER;

    fn encoded_size(&self) -> usize {
        Self::MAX_SIZE + self.transactions.len() * Transaction::MAX_SIZE
    }

    fn write(&self, out: &mut Vec<u8>) {
        self.header.write(out);
        write_list(&self.transactions, out);
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        Ok(Self { header: Header::read(input)?, transactions: read_list(input, usize::MAX)? })
    }
}

const _: () = assert!(Block::MAX_SIZE + MAX_BLOCK_BYTES <= MessageKind::Block.max_payload());

impl Encoding for String {
    const MAX_SIZE: usize = LIST_HEADER + MAX_TEXT;

    fn encoded_size(&self) -> usize {
        LIST_HEADER + truncated(self).len()
    }

    fn write(&self, out: &mut Vec<u8>) {
        let text = truncated(self);
        (text.len() as u64).write(out);
        out.extend_from_slice(text.as_bytes());
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        let length = read_length(input, MAX_TEXT)?;
        let (text, rest) = input.split_at_checked(length).ok_or(DecodeError::Truncated)?;
        *input = rest;
        str::from_utf8(text).map(str::to_owned).map_err(|_| DecodeError::InvalidUtf8)
    }
}

impl Encoding for Bytes {
    const MAX_SIZE: usize = LIST_HEADER + MAX_DATA;

    fn encoded_size(&self) -> usize {
        LIST_HEADER + self.len()
    }

    fn write(&self, out: &mut Vec<u8>) {
        (self.len() as u64).write(out);
        out.extend_from_slice(self);
    }

    fn read(input: &mut &[u8]) -> Result<Self, DecodeError> {
        let length = read_length(input, MAX_DATA)?;
        let (data, rest) = input.split_at_checked(length).ok_or(DecodeError::Truncated)?;
        *input = rest;
        Ok(Self::copy_from_slice(data))
    }
}

/// At most [`MAX_TEXT`] bytes of a text, cut at a character boundary.
fn truncated(text: &str) -> &str {
    text.get(..text.floor_char_boundary(MAX_TEXT)).unwrap_or_default()
}

#[cfg(test)]
mod tests;
