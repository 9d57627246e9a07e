//! The values that messages consist of: the sizes of their encodings, and the limits of lists and
//! texts.

use super::{DecodeError, Decoder, LAYOUT, MEMORY_FACTOR};
use crate::chain::limits::MAX_BLOCK_BYTES;
use crate::chain::{
    Account, AccountId, Block, BlockId, ChainId, Hash256, Header, NodeId, Prefix, Seal, Signature,
    Transaction, Transfer, TxId,
};
use crate::wire::dissection::{Dissect, Dissector, Value};
use crate::wire::limits::{
    MAX_ACCOUNTS, MAX_BLOCK_TRANSACTIONS, MAX_DATA, MAX_HEADERS, MAX_IDS, MAX_LOCATOR, MAX_PEERS,
    MAX_PIECES, MAX_RECORDS, MAX_TEXT,
};
use crate::wire::{
    Capabilities, ErrorCode, GoodbyeReason, Hello, Introduction, MessageKind, NodeRecord,
    PeerAddress, Piece, StateEntry,
};
use bincode::de::Decoder as _;
use bincode::de::read::Reader;
use bincode::error::{DecodeError as BincodeError, EncodeError};
use bincode::{Decode, Encode};
use bytes::Bytes;
use std::borrow::Cow;
use std::sync::Arc;

/// A value that bincode writes and reads, with a known size and within limits.
pub(crate) trait Encoding: Sized {
    /// Size of the longest encoding in bytes.
    const MAX_SIZE: usize;

    /// Returns the size of the value's encoding in bytes, in constant time.
    fn encoded_size(&self) -> usize;

    fn write(&self, out: &mut Vec<u8>);

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError>;
}

#[inline]
fn write(value: impl Encode, out: &mut Vec<u8>) {
    let written = bincode::encode_into_std_write(value, out, LAYOUT);
    debug_assert!(written.is_ok(), "a vector accepts all bytes, and every value has an encoding");
}

/// Decodes a value without checking lengths first. It must contain no list, or [`check_length`]
/// must have accepted the list.
#[inline]
fn read<T: Decode<()>>(decoder: &mut Decoder<'_>) -> Result<T, DecodeError> {
    T::decode(decoder).map_err(|error| match error {
        BincodeError::UnexpectedEnd { .. } => DecodeError::Truncated,
        BincodeError::Utf8 { .. } => DecodeError::InvalidUtf8,
        _ => DecodeError::InvalidValue,
    })
}

/// A value whose encodings all have the same size.
pub(crate) trait Fixed: Encode + Decode<()> {
    /// Size of the encoding in bytes.
    const ENCODED_SIZE: usize;
}

impl<T: Fixed> Encoding for T {
    const MAX_SIZE: usize = T::ENCODED_SIZE;

    fn encoded_size(&self) -> usize {
        T::ENCODED_SIZE
    }

    fn write(&self, out: &mut Vec<u8>) {
        write(self, out);
    }

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        read(decoder)
    }
}

/// Implements [`Fixed`] for types with the size of the given type, and for structs with the sizes
/// of their fields.
macro_rules! fixed {
    ($($type:ty as $encoded:ty,)*) => {
        $(impl Fixed for $type {
            const ENCODED_SIZE: usize = size_of::<$encoded>();
        })*
    };
    ($($type:ident { $($field:tt),* })*) => {
        $(impl Fixed for $type {
            const ENCODED_SIZE: usize = 0 $(+ max_size_of(|value: &Self| &value.$field))*;
        })*
    };
}

const fn max_size_of<S, F: Encoding>(_field: fn(&S) -> &F) -> usize {
    F::MAX_SIZE
}

fixed! {
    bool as u8,
    u8 as u8,
    u16 as u16,
    u32 as u32,
    u64 as u64,
    u128 as u128,
    ErrorCode as u32,
    GoodbyeReason as u32,
}

fixed! {
    AccountId { 0 }
    BlockId { 0 }
    Capabilities { 0 }
    ChainId { 0 }
    Hash256 { 0 }
    NodeId { 0 }
    Signature { 0 }
    TxId { 0 }
}

/// Implements [`Dissect`] for a struct. `$whole` gives the value that represents the struct as a
/// whole.
macro_rules! dissect_struct {
    ($type:ident { $($field:ident),* } $(=> $whole:expr)?) => {
        impl Dissect for $type {
            fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
                let whole = None $(.or(dissector.peek::<Self>().map($whole)))?;
                dissector.group(name, 0, whole.unwrap_or(Value::Struct), |dissector| {
                    $(dissector.field_of(stringify!($field), |value: &Self| &value.$field)?;)*
                    Some(())
                })
            }
        }
    };
}

/// Implements [`Fixed`] and [`Dissect`] for structs, whose fields have to be listed in their order.
macro_rules! structs {
    ($($type:ident { $($field:ident),* } $(=> $whole:expr)?;)*) => {
        $(
            fixed! { $type { $($field),* } }
            dissect_struct! { $type { $($field),* } $(=> $whole)? }
        )*
    };
}

structs! {
    Account { balance, nonce };
    Header { version, height, parent, tx_root, state_root, time, stream, difficulty, miner, seal }
        => |header| Value::Header(Box::new(header));
    Introduction { node, ip, port, keeps_port, initiator, delay }
        => |introduction| Value::Address(introduction.socket());
    NodeRecord { node, ip, port, sequence, signature };
    PeerAddress { ip, port, node, age } => |address| Value::Address(address.socket());
    Prefix { digits, key };
    StateEntry { id, account };
    Transaction { transfer, signature };
    Transfer { chain, from, to, amount, fee, nonce } => Value::Transfer;
}

impl<const N: usize> Fixed for [u8; N] {
    const ENCODED_SIZE: usize = N;
}

impl Fixed for Seal {
    const ENCODED_SIZE: usize = u32::ENCODED_SIZE + u64::ENCODED_SIZE;
}

/// Encodes a seal by hand, with a zero after the code of [`Seal::Clock`], so that all headers have
/// the same size.
impl Encode for Seal {
    fn encode<E: bincode::enc::Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.kind() as u32, self.number()).encode(encoder)
    }
}

impl<Context> Decode<Context> for Seal {
    fn decode<D: bincode::de::Decoder<Context = Context>>(
        decoder: &mut D,
    ) -> Result<Self, BincodeError> {
        let (code, number) = Decode::decode(decoder)?;
        Self::from_code(code, number).ok_or(BincodeError::Other("invalid seal"))
    }
}

bincode::impl_borrow_decode!(Seal);

impl<T: Fixed> Encoding for Option<T> {
    const MAX_SIZE: usize = bool::ENCODED_SIZE + T::ENCODED_SIZE;

    fn encoded_size(&self) -> usize {
        if self.is_some() { Self::MAX_SIZE } else { bool::ENCODED_SIZE }
    }

    fn write(&self, out: &mut Vec<u8>) {
        write(self, out);
    }

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        read(decoder)
    }
}

/// The size in bytes of the length prefix before a list or text.
const LIST_HEADER: usize = u64::ENCODED_SIZE;

/// Checks that the next list has at most `max` elements, and that the bytes of all of them are
/// there. Consumes nothing.
fn check_length<T: Fixed>(decoder: &mut Decoder<'_>, max: usize) -> Result<(), DecodeError> {
    const { assert!(T::ENCODED_SIZE > 0 && size_of::<T>() <= MEMORY_FACTOR * T::ENCODED_SIZE) };
    let input = decoder.reader();
    let header = input
        .peek_read(LIST_HEADER)
        .and_then(|bytes| bincode::decode_from_slice(bytes, LAYOUT).ok());
    let (length, _): (u64, _) = header.ok_or(DecodeError::Truncated)?;
    let count = usize::try_from(length)
        .ok()
        .filter(|count| *count <= max)
        .ok_or(DecodeError::TooLong { length, max })?;
    let size = count.saturating_mul(T::ENCODED_SIZE).saturating_add(LIST_HEADER);
    input.peek_read(size).map(drop).ok_or(DecodeError::Truncated)
}

fn read_list<T: Fixed>(decoder: &mut Decoder<'_>, max: usize) -> Result<Vec<T>, DecodeError> {
    check_length::<T>(decoder, max)?;
    read(decoder)
}

/// A fixed-size type that can be an element of a list in a message.
pub(crate) trait Element: Fixed {
    /// The most elements of this type that a list in a message may have.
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
    NodeId: MAX_IDS,
    NodeRecord: MAX_RECORDS,
    PeerAddress: MAX_PEERS,
    StateEntry: MAX_ACCOUNTS,
    Transaction: MAX_IDS,
    TxId: MAX_IDS,
    u32: MAX_BLOCK_TRANSACTIONS,
}

/// The hashes in the proof of a [`Piece`].
impl Element for [u8; 32] {
    const MAX_COUNT: usize = MAX_PIECES.ilog2() as usize;
}

impl<T: Element> Encoding for Vec<T> {
    const MAX_SIZE: usize = LIST_HEADER + T::MAX_COUNT * T::ENCODED_SIZE;

    fn encoded_size(&self) -> usize {
        LIST_HEADER + self.len() * T::ENCODED_SIZE
    }

    fn write(&self, out: &mut Vec<u8>) {
        write(self, out);
    }

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        read_list(decoder, T::MAX_COUNT)
    }
}

impl Encoding for Bytes {
    const MAX_SIZE: usize = LIST_HEADER + MAX_DATA;

    fn encoded_size(&self) -> usize {
        LIST_HEADER + self.len()
    }

    fn write(&self, out: &mut Vec<u8>) {
        write(&self[..], out);
    }

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        read_list::<u8>(decoder, MAX_DATA).map(Self::from)
    }
}

impl Encoding for String {
    const MAX_SIZE: usize = LIST_HEADER + MAX_TEXT;

    fn encoded_size(&self) -> usize {
        LIST_HEADER + truncated(self).len()
    }

    fn write(&self, out: &mut Vec<u8>) {
        write(truncated(self), out);
    }

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        check_length::<u8>(decoder, MAX_TEXT)?;
        read(decoder)
    }
}

/// Returns at most the first [`MAX_TEXT`] bytes of a text, cut at a character boundary.
fn truncated(text: &str) -> &str {
    text.get(..text.floor_char_boundary(MAX_TEXT)).unwrap_or_default()
}

/// Encodes and decodes a block by hand, because a derived `Decode` would not check the length of
/// its transaction list.
impl Encoding for Block {
    /// The size of a block without its transactions. Their size is limited by the message's size
    /// cap instead.
    const MAX_SIZE: usize = Header::ENCODED_SIZE + LIST_HEADER;

    fn encoded_size(&self) -> usize {
        Header::ENCODED_SIZE + self.transactions.encoded_size()
    }

    fn write(&self, out: &mut Vec<u8>) {
        write(self, out);
    }

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        Ok(Self { header: read(decoder)?, transactions: read_list(decoder, usize::MAX)? })
    }
}

const _: () = assert!(Block::MAX_SIZE + MAX_BLOCK_BYTES <= MessageKind::Block.max_payload());

impl<T: Encoding> Encoding for Arc<T> {
    const MAX_SIZE: usize = T::MAX_SIZE;

    fn encoded_size(&self) -> usize {
        T::encoded_size(self)
    }

    fn write(&self, out: &mut Vec<u8>) {
        T::write(self, out);
    }

    fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        T::read(decoder).map(Arc::new)
    }
}

/// Implements [`Encoding`] field by field, in the given order, for a struct that contains a text. A
/// derived implementation would ignore the text's limit.
macro_rules! field_by_field {
    ($type:ident { $($field:ident),* }) => {
        impl Encoding for $type {
            const MAX_SIZE: usize = 0 $(+ max_size_of(|value: &Self| &value.$field))*;

            fn encoded_size(&self) -> usize {
                0 $(+ self.$field.encoded_size())*
            }

            fn write(&self, out: &mut Vec<u8>) {
                $(self.$field.write(out);)*
            }

            fn read(decoder: &mut Decoder<'_>) -> Result<Self, DecodeError> {
                Ok(Self { $($field: Encoding::read(decoder)?),* })
            }
        }

        dissect_struct! { $type { $($field),* } }
    };
}

field_by_field! {
    Hello {
        version_lowest, version_highest, chain, genesis, node, agent, port, height, work, tip,
        capabilities, time, nonce
    }
}

field_by_field! {
    Piece { origin, nonce, topic, kind, size, root, index, proof, data }
}
