//! What gossip has chosen to send. It handles only ids, so the owner of the items turns this into
//! messages.

use super::Route;
use crate::chain::Hash256;
use crate::proto::ConnectionId;
use crate::small_map::SmallMap;

/// A transaction or published message that is to be sent.
#[derive(Clone, Copy)]
pub(in crate::proto) struct Item {
    pub(in crate::proto) id: Hash256,
    pub(in crate::proto) bytes: usize,
    /// Whether it starts at this node, so that no peer has it yet.
    pub(in crate::proto) is_own: bool,
}

#[derive(Default)]
pub(in crate::proto) struct Deliveries {
    pub(in crate::proto) in_full: Batches,
    pub(in crate::proto) by_id: Batches,
    /// Requested items that have waited in the send queue.
    pub(in crate::proto) answers: Vec<(ConnectionId, Hash256)>,
}

impl Deliveries {
    pub(in crate::proto) fn is_empty(&self) -> bool {
        self.in_full.is_empty() && self.by_id.is_empty() && self.answers.is_empty()
    }

    /// Adds an item or its id, and returns the bytes that this takes.
    pub(super) fn add(&mut self, item: Item, to: ConnectionId, route: Route) -> usize {
        if route == Route::InFull {
            self.in_full.add(item.id, to);
            item.bytes
        } else {
            self.by_id.add(item.id, to);
            size_of::<Hash256>()
        }
    }
}

/// A list of items for each peer.
#[derive(Default)]
pub(in crate::proto) struct Batches(SmallMap<ConnectionId, Vec<Hash256>>);

impl Batches {
    pub(super) fn add(&mut self, id: Hash256, to: ConnectionId) {
        self.0.get_or_default(to).push(id);
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The different lists, each with the peers that get it. They share a message, which is encoded
    /// once.
    pub(in crate::proto) fn into_groups(self) -> Vec<(Vec<Hash256>, Vec<ConnectionId>)> {
        let mut groups: Vec<(Vec<Hash256>, Vec<ConnectionId>)> = Vec::new();
        for (connection, ids) in self.0 {
            match groups.binary_search_by(|(other, _)| other.cmp(&ids)) {
                Ok(place) => groups[place].1.push(connection),
                Err(place) => groups.insert(place, (ids, vec![connection])),
            }
        }
        groups
    }
}
