//! What gossip has chosen to send. It handles only ids, so the owner of the items turns this into
//! messages.

use super::{Form, Route};
use crate::chain::Hash256;
use crate::proto::ConnectionId;
use crate::small_map::SmallMap;

/// The id and size of a transaction, published message or piece that gossip is spreading.
#[derive(Clone, Copy)]
pub(in crate::proto) struct Item {
    pub(in crate::proto) id: Hash256,
    pub(in crate::proto) bytes: usize,
    /// The size of the message that the item is a piece of, or else `bytes`. Pieces come together,
    /// so they cause queues of that size.
    pub(in crate::proto) whole_bytes: usize,
    /// Whether the item originates at this node, so that no peer has it yet.
    pub(in crate::proto) is_own: bool,
    pub(in crate::proto) form: Form,
}

impl Item {
    /// Describes another node's item that has only one form.
    pub(in crate::proto) fn new(id: Hash256, bytes: usize) -> Self {
        Self { id, bytes, whole_bytes: bytes, is_own: false, form: Form::Only }
    }
}

#[derive(Default)]
pub(in crate::proto) struct Deliveries {
    pub(in crate::proto) in_full: Batches,
    pub(in crate::proto) by_id: Batches,
    /// Requested items that have waited in the send queue, each with the connection that asked for
    /// it.
    pub(in crate::proto) answers: Vec<(ConnectionId, Hash256)>,
}

impl Deliveries {
    pub(in crate::proto) fn is_empty(&self) -> bool {
        self.in_full.is_empty() && self.by_id.is_empty() && self.answers.is_empty()
    }

    /// Schedules an item, or just its id, to be sent to a peer. Returns the bytes that this will
    /// take.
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

/// A list of item ids to send to each peer.
#[derive(Default)]
pub(in crate::proto) struct Batches(SmallMap<ConnectionId, Vec<Hash256>>);

impl Batches {
    pub(super) fn add(&mut self, id: Hash256, to: ConnectionId) {
        self.0.get_or_default(to).push(id);
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Groups the peers by the list of ids that they get, so that each group shares one message,
    /// which is encoded once.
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
