//! Recently announced transactions: whether they arrived, which peer they are requested from, and which peers have them.
//!
//! Entries live in two generations. New entries go into the young one. When that is full or old, it becomes the old one, whose
//! entries are dropped except for pending requests. So an entry is kept for at least half of [`SEEN_TIME`], unless more than half
//! of [`SEEN_IDS`] newer ones arrive.

use crate::chain::TxId;
use crate::proto::limits::{SEEN_IDS, SEEN_TIME, TYPICAL_PEERS};
use crate::proto::{ConnectionId, Time};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KnownTransaction {
    /// Peers that have it, in the order of their announcements. Closed connections stay; their numbers are never reused.
    pub(crate) holders: Vec<ConnectionId>,
    pub(crate) status: Status,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Status {
    /// It arrived. It is not requested again, whether it was valid or not.
    #[default]
    Seen,
    /// It is requested from this peer and must arrive by this time.
    Requested(ConnectionId, Time),
}

impl KnownTransaction {
    /// Returns whether this is new.
    pub(crate) fn add_holder(&mut self, connection: ConnectionId) -> bool {
        let new = !self.holders.contains(&connection);
        if new {
            if self.holders.capacity() == 0 {
                // One allocation is enough for most nodes.
                self.holders.reserve_exact(TYPICAL_PEERS);
            }
            self.holders.push(connection);
        }
        new
    }

    fn note_sender(&mut self, from: Option<ConnectionId>) {
        if let Some(from) = from {
            self.add_holder(from);
        }
    }
}

pub(crate) struct Inventory {
    young: BTreeMap<TxId, KnownTransaction>,
    old: BTreeMap<TxId, KnownTransaction>,
    since: Time,
    /// Transactions that are requested.
    requested: BTreeSet<TxId>,
}

impl Inventory {
    pub(crate) fn new(now: Time) -> Self {
        Self { young: BTreeMap::new(), old: BTreeMap::new(), since: now, requested: BTreeSet::new() }
    }

    pub(crate) fn get_mut(&mut self, id: &TxId) -> Option<&mut KnownTransaction> {
        match self.young.get_mut(id) {
            Some(entry) => Some(entry),
            None => self.old.get_mut(id),
        }
    }

    /// The entry of a transaction. A new one counts as arrived.
    pub(crate) fn entry(&mut self, id: TxId, now: Time) -> &mut KnownTransaction {
        // First, so that the entry is not split between generations.
        self.rotate(now);
        if self.old.contains_key(&id) {
            return self.old.entry(id).or_default();
        }
        self.young.entry(id).or_default()
    }

    /// A transaction arrived `from` a peer, or was submitted. Returns the pending request with its deadline, and whether the
    /// transaction is new.
    pub(crate) fn arrive(&mut self, id: TxId, from: Option<ConnectionId>, now: Time) -> (Option<(ConnectionId, Time)>, bool) {
        if let Some(entry) = self.get_mut(&id) {
            entry.note_sender(from);
            return match std::mem::take(&mut entry.status) {
                Status::Seen => (None, false),
                Status::Requested(peer, deadline) => {
                    self.requested.remove(&id);
                    (Some((peer, deadline)), true)
                }
            };
        }
        let entry = self.entry(id, now);
        entry.note_sender(from);
        (None, true)
    }

    /// A transaction is requested from a peer.
    pub(crate) fn request(&mut self, id: TxId, peer: ConnectionId, deadline: Time, now: Time) {
        let entry = self.entry(id, now);
        entry.status = Status::Requested(peer, deadline);
        entry.add_holder(peer);
        self.requested.insert(id);
    }

    /// The peer that a transaction is requested from, and the deadline.
    pub(crate) fn requested(&mut self, id: &TxId) -> Option<(ConnectionId, Time)> {
        match self.get_mut(id)?.status {
            Status::Requested(peer, deadline) => Some((peer, deadline)),
            Status::Seen => None,
        }
    }

    /// All requested transactions, in order.
    pub(crate) fn all_requested(&self) -> impl Iterator<Item = &TxId> {
        self.requested.iter()
    }

    pub(crate) fn len(&self) -> usize {
        self.young.len() + self.old.len()
    }

    /// Drops an entry, so that the transaction can be requested again.
    pub(crate) fn forget(&mut self, id: &TxId) {
        self.young.remove(id);
        self.old.remove(id);
        self.requested.remove(id);
    }

    /// The same, unless the transaction is requested: the peer's count of requests depends on that entry.
    pub(crate) fn forget_seen(&mut self, id: &TxId) {
        if !self.requested.contains(id) {
            self.forget(id);
        }
    }

    /// Drops the old generation if the young one is full or old.
    pub(crate) fn rotate(&mut self, now: Time) {
        if self.young.len() >= SEEN_IDS / 2 || now.since(self.since) > SEEN_TIME / 2 {
            let dropped = std::mem::replace(&mut self.old, std::mem::take(&mut self.young));
            self.young.extend(dropped.into_iter().filter(|(_, entry)| entry.status != Status::Seen));
            self.since = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn id(n: u32) -> TxId {
        let mut bytes = [0; 32];
        bytes[..4].copy_from_slice(&n.to_be_bytes());
        TxId(bytes)
    }

    #[test]
    fn transaction_is_new_once() {
        let mut inventory = Inventory::new(Time(0));
        assert!(inventory.arrive(id(1), None, Time(0)).1);
        assert!(!inventory.arrive(id(1), None, Time(0)).1);
        inventory.forget(&id(1));
        assert!(inventory.arrive(id(1), None, Time(0)).1);
    }

    #[test]
    fn requested_transaction_is_new_when_it_arrives() {
        let mut inventory = Inventory::new(Time(0));
        inventory.request(id(1), ConnectionId(7), Time(9), Time(0));
        assert_eq!(inventory.requested(&id(1)), Some((ConnectionId(7), Time(9))));
        assert_eq!(inventory.all_requested().collect::<Vec<_>>(), [&id(1)]);
        assert!(inventory.arrive(id(1), None, Time(0)).1);
        assert_eq!(inventory.requested(&id(1)), None);
        assert_eq!(inventory.all_requested().count(), 0);
    }

    #[test]
    fn arrival_ends_the_request_and_is_new_once() {
        let mut inventory = Inventory::new(Time(0));
        inventory.request(id(1), ConnectionId(7), Time(9), Time(0));
        assert_eq!(inventory.arrive(id(1), Some(ConnectionId(8)), Time(1)), (Some((ConnectionId(7), Time(9))), true));
        assert_eq!(inventory.arrive(id(1), Some(ConnectionId(7)), Time(2)), (None, false));
        assert_eq!(inventory.arrive(id(2), Some(ConnectionId(7)), Time(2)), (None, true));
        assert_eq!(inventory.get_mut(&id(1)).unwrap().holders, [ConnectionId(7), ConnectionId(8)]);
        assert_eq!(inventory.all_requested().count(), 0);
    }

    #[test]
    fn requested_entry_survives_a_new_generation() {
        let mut inventory = Inventory::new(Time(0));
        inventory.request(id(1), ConnectionId(7), Time(9), Time(0));
        let later = Time(0) + SEEN_TIME;
        assert!(!inventory.entry(id(1), later).add_holder(ConnectionId(7)));
        assert_eq!(inventory.requested(&id(1)), Some((ConnectionId(7), Time(9))));
        assert_eq!(inventory.len(), 1);
    }

    #[test]
    fn size_is_limited_and_requests_are_kept() {
        let mut inventory = Inventory::new(Time(0));
        let asked = id(u32::MAX);
        inventory.request(asked, ConnectionId(7), Time(9), Time(0));
        for n in 0..3 * SEEN_IDS as u32 {
            inventory.arrive(id(n), None, Time(0));
            assert!(inventory.young.len() + inventory.old.len() <= SEEN_IDS + 1);
        }
        assert!(!inventory.arrive(id(3 * SEEN_IDS as u32 - SEEN_IDS as u32 / 2 + 1), None, Time(0)).1);
        assert!(inventory.arrive(id(0), None, Time(0)).1, "dropped after two rotations");
        assert_eq!(inventory.requested(&asked), Some((ConnectionId(7), Time(9))));
    }

    #[test]
    fn entries_expire() {
        let mut inventory = Inventory::new(Time(0));
        inventory.arrive(id(1), None, Time(0));
        let later = Time(0) + SEEN_TIME + Duration::from_secs(1);
        inventory.arrive(id(2), None, later);
        assert!(inventory.get_mut(&id(1)).is_some(), "kept for one rotation");
        inventory.arrive(id(3), None, later + SEEN_TIME);
        assert!(inventory.get_mut(&id(1)).is_none());
    }

    #[test]
    fn holder_is_added_once() {
        let mut entry = KnownTransaction::default();
        assert!(entry.add_holder(ConnectionId(1)));
        assert!(!entry.add_holder(ConnectionId(1)));
        assert!(entry.add_holder(ConnectionId(2)));
    }
}
