//! Connection ids and directions, peers given by host name, and limits on incoming frames.

use crate::chain::NodeId;
use crate::wire::{Message, MessageKind};
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// Identifies a connection. A driver never reuses a number within a node's life, so that a late
/// input cannot reach a newer connection.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
#[serde(transparent)]
pub struct ConnectionId(pub u64);

/// Which side of a connection dialed the other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Direction {
    /// The peer dialed this node.
    #[default]
    Inbound,
    /// This node dialed the peer.
    Outbound,
}

/// A peer with a host name, whose addresses may change.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct HostPeer {
    /// The peer's DNS host name.
    pub host: String,
    /// The port that the peer listens on.
    pub port: u16,
    /// The node id that the host must present, or `None` to accept any node.
    pub node: Option<NodeId>,
}

impl fmt::Display for HostPeer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(node) = &self.node {
            write!(f, "{node}@")?;
        }
        write!(f, "{}:{}", self.host, self.port)
    }
}

/// Limits for incoming frames of one connection. A driver reports each message it sends or
/// receives; its frame reader applies the limits.
///
/// Until the handshake is complete, frames are small. A large block is accepted only as the answer
/// to a request.
#[derive(Default)]
pub struct ReceiveLimits {
    established: AtomicBool,
    requested_blocks: AtomicUsize,
}

impl ReceiveLimits {
    /// Updates the receive limits for an outgoing message. Call it before the peer can receive the
    /// message.
    pub fn on_sent(&self, kind: MessageKind) {
        match kind {
            MessageKind::HandshakeAck => self.establish(),
            MessageKind::GetBlock | MessageKind::GetCompactBlock => {
                self.requested_blocks.fetch_add(1, Ordering::AcqRel);
            }
            _ => {}
        }
    }

    /// Updates the receive limits for an incoming message. Call it before reading the next frame.
    pub(crate) fn on_received(&self, message: &Message, direction: Direction) {
        match message {
            // Only the node that was dialed acknowledges a handshake.
            Message::HandshakeAck { .. } if direction == Direction::Outbound => self.establish(),
            Message::Block { .. } | Message::CompactBlock { answer: true, .. } => {
                // The count stays at zero if no block was requested.
                let _ = self.requested_blocks.try_update(
                    Ordering::AcqRel,
                    Ordering::Acquire,
                    |count| count.checked_sub(1),
                );
            }
            _ => {}
        }
    }

    fn establish(&self) {
        self.established.store(true, Ordering::Release);
    }

    /// Returns whether the connection's handshake is complete.
    pub(crate) fn is_established(&self) -> bool {
        self.established.load(Ordering::Acquire)
    }

    /// Returns whether a block has been requested on the connection and hasn't arrived yet.
    pub(crate) fn expects_block(&self) -> bool {
        self.requested_blocks.load(Ordering::Acquire) > 0
    }
}
