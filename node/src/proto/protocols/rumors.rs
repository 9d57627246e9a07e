//! Rumors that a protocol spreads by itself. Once it reports their arrivals, observers follow them
//! like published messages.

use super::ProtocolContext;
use super::observation::shortened;
use crate::chain::{Hash256, NodeId};
use crate::proto::{DropReason, Event};
use crate::wire::limits::MAX_TEXT;
use sha2::{Digest, Sha256};

impl ProtocolContext<'_> {
    /// Reports that a copy of a rumor has arrived from a peer, or with `None` that this node starts
    /// the rumor. Call it for every copy: the first is an [`Event::Published`] without bytes, and
    /// any other an [`Event::Dropped`]. It sends nothing.
    ///
    /// `rumor` is any name that is the same on all nodes, and that no other rumor of this protocol
    /// has. The node remembers at least the last 32,768 of them, until it restarts.
    ///
    /// Returns false, and reports nothing, if `from` is neither a connected peer nor this node.
    pub fn heard(&mut self, rumor: &str, from: Option<NodeId>) -> bool {
        let connection = match from {
            Some(peer) if peer != self.cx.id => {
                let Some(connection) = self.relay.connection(self.peers, &peer) else {
                    return false;
                };
                Some(connection)
            }
            _ => None,
        };

        let id = rumor_id(self.protocol, rumor);
        if self.rumors.insert(&id.0) {
            let topic = self.protocol.to_owned();
            self.cx.event(Event::Published {
                id,
                topic,
                kind: shortened(rumor, MAX_TEXT),
                bytes: 0,
                from: connection,
            });
        } else if let Some(connection) = connection {
            self.cx.report_dropped(id, connection, DropReason::Duplicate);
        }
        true
    }
}

fn rumor_id(protocol: &str, rumor: &str) -> Hash256 {
    let mut hasher = Sha256::new();
    hasher.update((protocol.len() as u64).to_le_bytes());
    hasher.update(protocol);
    hasher.update(rumor);
    Hash256(hasher.finalize().into())
}
