//! What a capture consists of: frames, and notes about what they led to.

use super::limits::FRAME_START;
use crate::chain::NodeId;
use crate::proto::{ConnectionId, Direction, Time};
use crate::wire::limits::{FRAME_HEADER, LENGTH_BYTES};
use crate::wire::{Message, encode, expand};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

/// One thing that happened on a connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Grows with each entry of a node, even across restarts.
    pub number: u64,
    /// When it happened.
    pub at: Time,
    /// The connection.
    pub connection: ConnectionId,
    /// The node at its other end.
    pub peer: NodeId,
    /// What happened.
    #[serde(flatten)]
    pub content: Content,
}

/// A frame or a note.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Content {
    /// A frame was sent or received.
    Frame(Frame),
    /// Something else happened. It is boxed, because most entries are frames.
    Note(Box<Note>),
}

/// The start of a frame, before compression and encryption.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// How many frames the connection had carried before it, in both directions. A jump shows that
    /// some were not kept.
    pub index: u64,
    /// Whether the node sent it, rather than received it.
    pub is_sent: bool,
    /// Its whole size in bytes.
    pub size: u32,
    /// The size with which it was sent, if it was compressed.
    pub compressed: Option<u32>,
    /// Whether it was sent in several chunks.
    pub is_chunked: bool,
    /// At most [`FRAME_START`] bytes, beginning with its length.
    #[serde(with = "hex_bytes")]
    pub start: Box<[u8]>,
}

/// Which way a frame went.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Way {
    Sent,
    Received,
}

impl Frame {
    /// From the first bytes of a frame, which need not be valid.
    pub(crate) fn from_start(way: Way, parts: &[&[u8]]) -> Self {
        let mut start =
            Vec::with_capacity(parts.iter().map(|part| part.len()).sum::<usize>().min(FRAME_START));
        for part in parts {
            start.extend_from_slice(&part[..part.len().min(FRAME_START - start.len())]);
        }

        let length = start.first_chunk().map_or(0, |length| u32::from_le_bytes(*length));
        let size = length.saturating_add(LENGTH_BYTES as u32);
        start.truncate(size as usize);
        Self {
            index: 0,
            is_sent: way == Way::Sent,
            size,
            compressed: None,
            is_chunked: false,
            start: start.into(),
        }
    }

    /// From a whole frame as a connection carries it.
    #[cfg_attr(not(feature = "tcp"), allow(dead_code))]
    pub(crate) fn from_wire(way: Way, code: u8, payload: &[u8]) -> Self {
        match expand(code, payload) {
            Some((kind, expanded)) => {
                let header = header(kind as u8, FRAME_HEADER + expanded.len());
                Self {
                    compressed: Some(saturated(FRAME_HEADER + payload.len())),
                    ..Self::from_start(way, &[&header, &expanded])
                }
            }
            None => Self::from_start(way, &[&header(code, FRAME_HEADER + payload.len()), payload]),
        }
    }

    /// A frame of this size whose payload was skipped.
    #[cfg_attr(not(feature = "tcp"), allow(dead_code))]
    pub(crate) fn skipped(code: u8, size: usize) -> Self {
        Self::from_start(Way::Received, &[&header(code, size)])
    }

    /// The frame of a message that was sent with `wire_size` bytes.
    pub(crate) fn of_message(way: Way, message: &Message, wire_size: usize) -> Self {
        let frame = encode(message);
        let compressed = (wire_size < frame.len()).then(|| saturated(wire_size));
        Self { compressed, ..Self::from_start(way, &[&frame]) }
    }
}

fn header(code: u8, size: usize) -> [u8; FRAME_HEADER] {
    let [a, b, c, d] = saturated(size.saturating_sub(LENGTH_BYTES)).to_le_bytes();
    [a, b, c, d, code]
}

fn saturated(size: usize) -> u32 {
    u32::try_from(size).unwrap_or(u32::MAX)
}

/// Something that explains the frames around it. Its texts may quote the peer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "what", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Note {
    /// The first entry of every connection.
    Opened {
        /// Which side dialed.
        direction: Direction,
        /// The peer's address.
        address: SocketAddr,
        /// The name of the transport; `None` in a simulation.
        transport: Option<String>,
    },
    /// The first entry instead, if the connection is older than its capture.
    Joined,
    /// The last frame is not a message.
    Malformed {
        /// What is wrong with it.
        reason: String,
    },
    /// The node has validated a block that came over this connection.
    Valid {
        /// The block's height.
        height: u64,
    },
    /// Such a block breaks a rule.
    Invalid {
        /// The block's height.
        height: u64,
        /// The rule.
        reason: String,
    },
    /// The node doesn't relay something that it got, although it is new.
    Dropped {
        /// Why not.
        reason: String,
    },
    /// The peer has lost reputation.
    Penalized {
        /// How much, in hundredths.
        points: u32,
        /// What for.
        reason: String,
    },
    /// The node has banned the peer.
    Banned {
        /// Why.
        reason: String,
    },
    /// The node has mined a block.
    Mined {
        /// The block's height.
        height: u64,
    },
    /// The node has finished a download.
    Synced {
        /// The height of its tip.
        height: u64,
    },
    /// The connection has ended.
    Closed {
        /// Why.
        reason: String,
    },
}

mod hex_bytes {
    use super::FRAME_START;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&hex::encode(bytes))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Box<[u8]>, D::Error> {
        let mut bytes =
            hex::decode(String::deserialize(deserializer)?).map_err(D::Error::custom)?;
        bytes.truncate(FRAME_START);
        Ok(bytes.into())
    }
}
