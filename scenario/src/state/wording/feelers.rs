//! Recognizes the connections of feelers, which would add two lines to a log every few seconds.

use rumormill_node::proto::{Direction, DisconnectReason, Event};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// The most unanswered addresses that are remembered for each node.
const MAX_ADDRESSES: usize = 256;

/// Recognizes feeler connections, which only test an address. They are the outbound connections
/// whose dial the node hasn't reported.
#[derive(Clone, Debug, Default)]
pub(super) struct Feelers {
    /// The addresses that each node has reported dialing and that haven't answered yet, by node
    /// index.
    dialed: BTreeMap<u32, BTreeSet<SocketAddr>>,
}

impl Feelers {
    /// Returns whether an event is the start or the end of a feeler connection. Call it for each
    /// event, in order.
    pub(super) fn is_of_feeler(&mut self, node: u32, event: &Event) -> bool {
        match event {
            Event::Connecting { address } => {
                let dialed = self.dialed.entry(node).or_default();
                if dialed.len() >= MAX_ADDRESSES {
                    dialed.pop_first();
                }
                dialed.insert(*address);
                false
            }
            Event::Connected { address, direction: Direction::Outbound, .. } => {
                let Some(dialed) = self.dialed.get_mut(&node) else { return false };
                let was_reported = dialed.remove(address);
                !was_reported
            }
            Event::Disconnected { reason, .. } => *reason == DisconnectReason::FeelerAnswered,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::id;
    use rumormill_node::proto::{ConnectionId, PeerTraffic};

    #[test]
    fn connection_without_a_reported_dial_is_a_feeler() {
        let address = ([127, 0, 0, 1], 8080).into();
        let connection = ConnectionId(1);
        let connected =
            Event::Connected { connection, address, direction: Direction::Outbound, peer: id(1) };
        let mut feelers = Feelers::default();
        assert!(!feelers.is_of_feeler(0, &Event::Connecting { address }));

        for (reason, expected) in
            [(DisconnectReason::ClosedByPeer, false), (DisconnectReason::FeelerAnswered, true)]
        {
            let ended = Event::Disconnected {
                connection,
                peer: id(1),
                address,
                reason,
                query: false,
                traffic: PeerTraffic::default(),
            };
            assert_eq!(feelers.is_of_feeler(0, &connected), expected);
            assert_eq!(feelers.is_of_feeler(0, &ended), expected);
        }
    }
}
