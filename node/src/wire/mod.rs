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

pub(crate) use address::unmapped;
pub use address::{Introduction, NodeRecord, PeerAddress, mapped};
pub use capabilities::Capabilities;
pub use codec::{DecodeError, WireError, append, block_payload, decode, encode, encoded_len};
#[cfg(feature = "tcp")]
pub(crate) use codec::{Encoding, decode_value};
pub use compression::compress;
pub(crate) use compression::expand;
#[cfg(feature = "tcp")]
pub(crate) use decoder::RawFrame;
pub use decoder::{Decoded, Decoder};
pub use dissection::{Dissection, Field, Value, dissect};
pub use frame::{Frame, FrameReader, chunk_header};
pub use message::{
    ErrorCode, GoodbyeReason, Hello, Message, MessageKind, Priority, StateEntry, Unrequested,
};
