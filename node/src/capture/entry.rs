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
    /// The entry's sequence number, which grows with each entry of a node, even across restarts.
    pub number: u64,
    /// The time at which the entry was captured.
    pub at: Time,
    /// The connection on which the entry was captured.
    pub connection: ConnectionId,
    /// The node at the other end of the connection.
    pub peer: NodeId,
    /// The frame or note that was captured.
    #[serde(flatten)]
    pub content: Content,
}

/// The content of a captured entry: a frame, or a note that explains the frames around it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Content {
    /// A frame was sent or received.
    Frame(FrameSample),
    /// A note about something other than a frame, such as a ban. It is boxed, because most entries
    /// are frames.
    Note(Box<Note>),
}

/// A captured frame: its size and its first bytes, before compression and encryption.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FrameSample {
    /// The number of frames that the connection carried before this one, in both directions. A gap
    /// shows that some were not kept.
    pub index: u64,
    /// Whether the capturing node sent the frame, rather than received it.
    pub is_sent: bool,
    /// The size of the whole frame in bytes, before compression.
    pub size: u32,
    /// The frame's size on the wire in bytes, if it was compressed.
    pub compressed: Option<u32>,
    /// Whether the frame was sent in several chunks.
    pub is_chunked: bool,
    /// The first bytes of the frame, beginning with its length prefix: at most [`FRAME_START`].
    #[serde(with = "hex_bytes")]
    pub start: Box<[u8]>,
}

/// Whether a captured frame was sent or received.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FrameDirection {
    Sent,
    Received,
}

impl FrameSample {
    /// Builds a captured frame from its first bytes, given in `parts`, which need not be valid.
    pub(crate) fn from_start(direction: FrameDirection, parts: &[&[u8]]) -> Self {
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
            is_sent: direction == FrameDirection::Sent,
            size,
            compressed: None,
            is_chunked: false,
            start: start.into(),
        }
    }

    /// Builds a captured frame from the type code and payload on the wire, decompressing it if
    /// needed.
    pub(crate) fn from_wire(direction: FrameDirection, code: u8, payload: &[u8]) -> Self {
        match expand(code, payload) {
            Some((kind, expanded)) => {
                let header = header(kind as u8, FRAME_HEADER + expanded.len());
                Self {
                    compressed: Some(saturated(FRAME_HEADER + payload.len())),
                    ..Self::from_start(direction, &[&header, &expanded])
                }
            }
            None => {
                Self::from_start(direction, &[&header(code, FRAME_HEADER + payload.len()), payload])
            }
        }
    }

    /// Builds the captured form of a received frame of `size` bytes whose payload was skipped.
    pub(crate) fn skipped(code: u8, size: usize) -> Self {
        Self::from_start(FrameDirection::Received, &[&header(code, size)])
    }

    /// Builds the captured frame of a message that took `wire_size` bytes on the wire.
    pub(crate) fn of_message(
        direction: FrameDirection,
        message: &Message,
        wire_size: usize,
    ) -> Self {
        let frame = encode(message);
        let compressed = (wire_size < frame.len()).then(|| saturated(wire_size));
        Self { compressed, ..Self::from_start(direction, &[&frame]) }
    }
}

fn header(code: u8, size: usize) -> [u8; FRAME_HEADER] {
    let [a, b, c, d] = saturated(size.saturating_sub(LENGTH_BYTES)).to_le_bytes();
    [a, b, c, d, code]
}

fn saturated(size: usize) -> u32 {
    u32::try_from(size).unwrap_or(u32::MAX)
}

/// An annotation in a capture that explains the frames around it, such as a ban or a validated
/// block. Its texts may quote the peer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "what", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Note {
    /// The connection was opened. This is the first entry of a connection that is captured from its
    /// start.
    Opened {
        /// Which side dialed.
        direction: Direction,
        /// The peer's address.
        address: SocketAddr,
        /// The name of the transport; `None` in a simulation.
        transport: Option<String>,
    },
    /// Capturing began on a connection that was already open. This is then its first entry, in
    /// place of `Opened`.
    Joined,
    /// The last frame received could not be decoded as a message.
    Malformed {
        /// Why the frame could not be decoded.
        reason: String,
    },
    /// The node has validated a block that came over this connection.
    Valid {
        /// The block's height.
        height: u64,
    },
    /// A block that came over this connection breaks a consensus rule.
    Invalid {
        /// The block's height.
        height: u64,
        /// The consensus rule that the block breaks.
        reason: String,
    },
    /// The node received a new item from the peer, but doesn't relay it.
    Dropped {
        /// Why the node doesn't relay the item.
        reason: String,
    },
    /// The peer has lost reputation.
    Penalized {
        /// The reputation that the peer lost, in hundredths of a point.
        points: u32,
        /// What the peer was penalized for.
        reason: String,
    },
    /// The node has banned the peer.
    Banned {
        /// Why the peer was banned.
        reason: String,
    },
    /// The node has mined a block.
    Mined {
        /// The block's height.
        height: u64,
    },
    /// The node has finished downloading the chain.
    Synced {
        /// The height of the node's tip after the download.
        height: u64,
    },
    /// The connection has ended.
    Closed {
        /// Why the connection was closed.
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
