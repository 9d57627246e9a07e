//! Splits the bytes of a frame into its fields, for people to read.
//!
//! The layout follows from the table of messages and from the types of their fields, so a new
//! message needs nothing here. Unlike the decoder, this accepts any bytes, and explains them as far
//! as they go.

use super::codec::{Element, Encoding, Fixed, decode_start};
use super::limits::{FRAME_HEADER, LENGTH_BYTES};
use super::{Capabilities, ErrorCode, GoodbyeReason, MessageKind, Piece};
use crate::chain::{
    AccountId, Block, BlockId, ChainId, Hash256, Header, NodeId, Seal, Signature, Transaction,
    Transfer, TxId,
};
use bytes::Bytes;
use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::sync::Arc;

/// A frame, or its start, split into named fields for display.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Dissection {
    /// The kind of message in the frame, or `None` if its code is unknown or missing.
    pub kind: Option<MessageKind>,
    /// The frame's fields in wire order: the length, the code, and then those of the message. A
    /// struct or a list is followed by its parts.
    pub fields: Vec<Field>,
}

/// One value in a frame.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// The field's name in the message definition, or its position if it's an element of a list.
    pub name: Cow<'static, str>,
    /// The field's nesting depth: the number of structs and lists that contain it.
    pub depth: usize,
    /// The field's byte range in the frame, without its parts: empty for a struct, and just the
    /// length prefix for a list.
    pub bytes: Range<usize>,
    /// The field's decoded value.
    pub value: Value,
}

/// The value of a [`Field`].
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// An integer.
    Number(u128),
    /// A boolean, a variant of an enum, or a code, as it is usually written.
    Word(String),
    /// Text from the sender, which can contain anything and may be truncated.
    Text(String),
    /// Binary data of this length.
    Bytes(u64),
    /// An IP address.
    Ip(IpAddr),
    /// The id of a block.
    Block(BlockId),
    /// The id of a node, or its account.
    Node(NodeId),
    /// Any other id or hash.
    Hash(Hash256),
    /// A list with this many elements.
    List(u64),
    /// A struct field that holds a block header.
    Header(Box<Header>),
    /// A struct field that holds a payment.
    Transfer(Transfer),
    /// A struct field that holds the address at which a node listens.
    Address(SocketAddr),
    /// A struct field without a special representation, or one that is truncated.
    Struct,
}

/// Splits a frame into its named fields, for display. `start` begins with the frame's length
/// prefix, and may be cut off anywhere.
pub fn dissect(start: &[u8]) -> Dissection {
    let mut dissector = Dissector { bytes: start, position: 0, depth: 0, fields: Vec::new() };
    let kind = start.get(LENGTH_BYTES).copied().and_then(MessageKind::from_code);

    // The fields end with the bytes, or with the first invalid value.
    let _ = dissector.frame(kind);
    Dissection { kind, fields: dissector.fields }
}

pub(super) struct Dissector<'a> {
    bytes: &'a [u8],
    position: usize,
    depth: usize,
    fields: Vec<Field>,
}

/// A type whose encoding can be split into fields.
pub(super) trait Dissect {
    /// Reads the next value and adds it to the dissection. Returns `None` if the bytes end within
    /// it or are invalid.
    fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()>;
}

impl Dissector<'_> {
    fn frame(&mut self, kind: Option<MessageKind>) -> Option<()> {
        self.field::<u32>("length")?;
        self.leaf("code".into(), |code: u8| Value::Word(format!("{code:#04x}")))?;
        debug_assert_eq!(self.position, FRAME_HEADER);
        kind?.dissect_payload(self)
    }

    pub(super) fn field<T: Dissect>(&mut self, name: &'static str) -> Option<()> {
        T::dissect(name.into(), self)
    }

    /// Dissects the next bytes as a struct's field, whose type is inferred from `_accessor`.
    pub(super) fn field_of<S, T: Dissect>(
        &mut self,
        name: &'static str,
        _accessor: fn(&S) -> &T,
    ) -> Option<()> {
        self.field::<T>(name)
    }

    pub(super) fn peek<T: Encoding>(&self) -> Option<T> {
        decode_start(&self.bytes[self.position..]).ok()
    }

    /// Adds a struct or a list that has `size` bytes of its own, and then its parts.
    pub(super) fn group(
        &mut self,
        name: Cow<'static, str>,
        size: usize,
        value: Value,
        parts: impl FnOnce(&mut Self) -> Option<()>,
    ) -> Option<()> {
        if self.position == self.bytes.len() {
            return None;
        }
        self.add(name, size, value);
        self.depth += 1;
        parts(self)?;
        self.depth -= 1;
        Some(())
    }

    fn add(&mut self, name: Cow<'static, str>, size: usize, value: Value) {
        let bytes = self.position..self.position + size;
        self.position = bytes.end;
        self.fields.push(Field { name, depth: self.depth, bytes, value });
    }

    fn leaf<T: Fixed>(
        &mut self,
        name: Cow<'static, str>,
        value: impl FnOnce(T) -> Value,
    ) -> Option<()> {
        if self.bytes.len() - self.position < T::ENCODED_SIZE {
            return None;
        }

        let decoded = self.peek();
        let is_valid = decoded.is_some();
        self.add(
            name,
            T::ENCODED_SIZE,
            decoded.map_or_else(|| Value::Word("invalid".to_owned()), value),
        );
        is_valid.then_some(())
    }

    fn list<T: Dissect>(&mut self, name: Cow<'static, str>) -> Option<()> {
        let count: u64 = self.peek()?;
        self.group(name, u64::ENCODED_SIZE, Value::List(count), |dissector| {
            (0..count)
                .try_for_each(|position| T::dissect(format!("[{position}]").into(), dissector))
        })
    }

    /// Dissects a length prefix and that many bytes, which are shown as text if they look like it.
    fn data(&mut self, name: Cow<'static, str>) -> Option<()> {
        let length: u64 = self.peek()?;
        let rest = &self.bytes[self.position + u64::ENCODED_SIZE..];
        let data = &rest[..usize::try_from(length).unwrap_or(usize::MAX).min(rest.len())];
        let is_whole = data.len() as u64 == length;

        let text = data.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        // Data that is cut off may end within a character, and still counts as text.
        let tolerated = if is_whole { 0 } else { char::MAX.len_utf8() - 1 };
        let is_text = !text.contains('\0') && data.len() - text.len() <= tolerated;

        let value = if is_text { Value::Text(text.to_owned()) } else { Value::Bytes(length) };
        self.add(name, u64::ENCODED_SIZE + data.len(), value);
        is_whole.then_some(())
    }
}

/// Implements [`Dissect`] for types without parts.
macro_rules! leaves {
    ($($type:ty => $value:expr,)*) => {
        $(impl Dissect for $type {
            fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
                dissector.leaf::<Self>(name, $value)
            }
        })*
    };
}

fn number(value: impl Into<u128>) -> Value {
    Value::Number(value.into())
}

/// Returns the name of an enum variant as it is spelled in events.
fn variant(value: impl serde::Serialize) -> Value {
    let name = serde_json::to_value(value).ok().and_then(|name| name.as_str().map(str::to_owned));
    Value::Word(name.unwrap_or_default())
}

leaves! {
    bool => |value| Value::Word(value.to_string()),
    u8 => number,
    u16 => number,
    u32 => number,
    u64 => number,
    u128 => number,
    [u8; 16] => |ip| Value::Ip(IpAddr::from(ip).to_canonical()),
    [u8; 32] => |hash| Value::Hash(Hash256(hash)),
    AccountId => |id| Value::Node(NodeId(id.0)),
    BlockId => Value::Block,
    Capabilities => |bits| Value::Word(format!("{:#x}", bits.0)),
    ChainId => |id| number(id.0),
    ErrorCode => variant,
    GoodbyeReason => variant,
    Hash256 => Value::Hash,
    NodeId => Value::Node,
    Seal => |seal| Value::Word(format!("{:?} {}", seal.kind(), seal.number()).to_lowercase()),
    Signature => |signature| Value::Bytes(signature.0.len() as u64),
    TxId => |id| Value::Hash(Hash256(id.0)),
}

impl<T: Fixed + Dissect> Dissect for Option<T> {
    fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
        if dissector.peek::<bool>() != Some(true) {
            return dissector.leaf(name, |_: bool| Value::Word("none".to_owned()));
        }
        dissector.group(name, bool::ENCODED_SIZE, Value::Word("some".to_owned()), |dissector| {
            dissector.field::<T>("value")
        })
    }
}

impl<T: Element + Dissect> Dissect for Vec<T> {
    fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
        dissector.list::<T>(name)
    }
}

impl Dissect for String {
    fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
        dissector.data(name)
    }
}

impl Dissect for Bytes {
    fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
        dissector.data(name)
    }
}

/// Dissects a block as its header and its transactions, without an enclosing struct, since its
/// message has no other field.
impl Dissect for Arc<Block> {
    fn dissect(_name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
        dissector.field::<Header>("header")?;
        dissector.field::<Vec<Transaction>>("transactions")
    }
}

impl Dissect for Arc<Piece> {
    fn dissect(name: Cow<'static, str>, dissector: &mut Dissector<'_>) -> Option<()> {
        Piece::dissect(name, dissector)
    }
}
