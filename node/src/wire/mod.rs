//! The wire protocol: messages, their encoding and size caps, and frames.
//!
//! A frame is a length, a message code and a payload. Payloads are encoded by bincode, and large
//! ones may be compressed with LZ4. [`encode`] turns a message into a frame, and a [`Decoder`]
//! turns a stream of them back into messages.
//!
//! `docs/internals/protocol.md` describes it for other implementations. To add a message, add an
//! entry to the table in `message.rs` and a handler in [`proto`](crate::proto).

mod address;
mod capabilities;
mod codec;
mod compression;
mod decoder;
mod dissection;
mod frame;
pub mod limits;
mod message;
mod piece;

#[doc(hidden)]
pub use address::mapped;
pub(crate) use address::unmapped;
pub use address::{Introduction, NodeRecord, PeerAddress};
pub use capabilities::Capabilities;
pub(crate) use codec::append;
pub use codec::{DecodeError, WireError, decode, encode};
#[cfg(feature = "tcp")]
pub(crate) use codec::{Encoding, decode_value};
#[doc(hidden)]
pub use codec::{block_payload, encoded_len};
pub(crate) use compression::{compress, expand};
#[cfg(feature = "tcp")]
pub(crate) use decoder::RawFrame;
#[doc(hidden)]
pub use decoder::{Decoded, Decoder};
#[doc(hidden)]
pub use dissection::{Dissection, Field, Value, dissect};
pub(crate) use frame::chunk_header;
pub use frame::{Frame, FrameReader};
pub(crate) use message::Unrequested;
pub use message::{ErrorCode, GoodbyeReason, Hello, Message, MessageKind, Priority, StateEntry};
pub use piece::Piece;
#[doc(hidden)]
pub use piece::piece_count;
pub(crate) use piece::{piece_id, piece_index};
