//! Recently announced transactions: whether they arrived, which peer they are requested from, and which peers have them.
//!
//! Arrived transactions live in two generations. New ones go into the young one. When that is full or old, it replaces the old one. So
//! a transaction is remembered for at least half of its `seen_time`, unless more than half of [`SEEN_IDS`] newer ones arrive.
//!
//! A generation numbers its transactions, and has one bit for each of them and each peer. So an entry takes about 30 bytes and no
//! allocation, which matters when thousands of simulated nodes remember the same transactions.

use crate::chain::TxId;
use crate::proto::limits::SEEN_IDS;
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::util::id_prefix;
use std::collections::BTreeMap;
#[allow(clippy::disallowed_types, reason = "see `Generation`")]
use std::collections::HashMap;
use std::time::Duration;

/// A transaction that has not arrived yet.
pub(crate) struct Request {
    /// The peer that it is requested from.
    peer: ConnectionId,
    pub(super) deadline: Time,
    /// Peers that have it, in the order of their announcements.
    pub(crate) holders: Vec<ConnectionId>,
}

/// For each peer, a bit for each number of a transaction.
type Bits = SmallMap<ConnectionId, Vec<u64>>;

/// Transactions that have arrived. They are not requested again, whether they were valid or not.
#[derive(Default)]
#[allow(clippy::disallowed_types, reason = "never iterated")]
struct Generation {
    /// The number of each transaction, by its [`id_prefix`]. The map is never iterated, so its order has no effect.
    numbers: HashMap<u64, usize>,
    /// Numbers are not reused when their transactions are forgotten.
    next_number: usize,
    holders: Bits,
}

/// The peers that have a transaction.
pub(crate) enum Holders<'a> {
    Requested(&'a mut Vec<ConnectionId>),
    Arrived(&'a mut Bits, usize),
}

impl Holders<'_> {
    /// Returns whether this is new.
    pub(crate) fn add(&mut self, connection: ConnectionId) -> bool {
        match self {
            Self::Requested(holders) => {
                let is_new = !holders.contains(&connection);
                holders.extend(is_new.then_some(connection));
                is_new
            }
            Self::Arrived(bits, number) => {
                let (words, word, bit) = (bits.get_or_insert_with(connection, Vec::new), *number / 64, 1 << (*number % 64));
                words.resize(words.len().max(word + 1), 0);
                let is_new = words[word] & bit == 0;
                words[word] |= bit;
                is_new
            }
        }
    }
}

pub(crate) struct Inventory {
    requests: BTreeMap<TxId, Request>,
    young: Generation,
    old: Generation,
    since: Time,
    seen_time: Duration,
}

impl Inventory {
    pub(crate) fn new(seen_time: Duration, now: Time) -> Self {
        Self { requests: BTreeMap::new(), young: Generation::default(), old: Generation::default(), since: now, seen_time }
    }

    /// The peers that have a transaction; `None` if it is unknown.
    pub(crate) fn holders(&mut self, id: &TxId) -> Option<Holders<'_>> {
        if let Some(request) = self.requests.get_mut(id) {
            return Some(Holders::Requested(&mut request.holders));
        }
        [&mut self.young, &mut self.old].into_iter().find_map(|generation| {
            let number = *generation.numbers.get(&id_prefix(&id.0))?;
            Some(Holders::Arrived(&mut generation.holders, number))
        })
    }

    /// The same, but an unknown transaction counts as arrived.
    pub(crate) fn entry(&mut self, id: TxId, now: Time) -> Holders<'_> {
        // First, so that the entry is not split between generations.
        self.rotate(now);
        let (Self { requests, young, old, .. }, key) = (self, id_prefix(&id.0));
        if let Some(request) = requests.get_mut(&id) {
            return Holders::Requested(&mut request.holders);
        }
        if let Some(number) = old.numbers.get(&key) {
            return Holders::Arrived(&mut old.holders, *number);
        }
        let number = *young.numbers.entry(key).or_insert(young.next_number);
        young.next_number = young.next_number.max(number + 1);
        Holders::Arrived(&mut young.holders, number)
    }

    /// A transaction arrived `from` a peer, or was submitted. Returns the pending request with its deadline, and whether the
    /// transaction is new.
    pub(crate) fn arrive(&mut self, id: TxId, from: Option<ConnectionId>, now: Time) -> (Option<(ConnectionId, Time)>, bool) {
        let request = self.requests.remove(&id);
        let (mut holders, is_new) = match self.holders(&id) {
            Some(holders) => (holders, request.is_some()),
            None => (self.entry(id, now), true),
        };
        for holder in request.iter().flat_map(|request| &request.holders).chain(&from) {
            holders.add(*holder);
        }
        (request.map(|request| (request.peer, request.deadline)), is_new)
    }

    /// A transaction that has not arrived is requested from a peer.
    pub(crate) fn request(&mut self, id: TxId, peer: ConnectionId, deadline: Time) {
        let request = self.requests.entry(id).or_insert_with(|| Request { peer, deadline, holders: vec![peer] });
        (request.peer, request.deadline) = (peer, deadline);
    }

    /// The peer that a transaction is requested from, and the deadline.
    pub(crate) fn requested(&self, id: &TxId) -> Option<(ConnectionId, Time)> {
        self.requests.get(id).map(|request| (request.peer, request.deadline))
    }

    /// The request for a transaction, if it went to this peer.
    pub(crate) fn request_to(&mut self, id: &TxId, peer: ConnectionId) -> Option<&mut Request> {
        self.requests.get_mut(id).filter(|request| request.peer == peer)
    }

    /// All requested transactions, in order.
    pub(crate) fn all_requested(&self) -> impl Iterator<Item = &TxId> {
        self.requests.keys()
    }

    pub(crate) fn len(&self) -> usize {
        self.requests.len() + self.young.numbers.len() + self.old.numbers.len()
    }

    /// Drops an entry, so that the transaction can be requested again.
    pub(crate) fn forget(&mut self, id: &TxId) {
        if self.requests.remove(id).is_none() {
            self.forget_seen(id);
        }
    }

    /// The same, unless the transaction is requested: the peer's count of requests depends on that entry.
    pub(crate) fn forget_seen(&mut self, id: &TxId) {
        self.young.numbers.remove(&id_prefix(&id.0));
        self.old.numbers.remove(&id_prefix(&id.0));
    }

    /// Forgets which transactions the peer of a closed connection has.
    pub(crate) fn forget_holder(&mut self, connection: ConnectionId) {
        self.requests.values_mut().for_each(|request| request.holders.retain(|holder| *holder != connection));
        self.young.holders.remove(&connection);
        self.old.holders.remove(&connection);
    }

    /// Drops the old generation if the young one is full or old.
    pub(crate) fn rotate(&mut self, now: Time) {
        if self.young.next_number >= SEEN_IDS / 2 || now.since(self.since) > self.seen_time / 2 {
            (self.old, self.since) = (std::mem::take(&mut self.young), now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::limits::SEEN_TIME;

    fn id(n: u32) -> TxId {
        let mut bytes = [0; 32];
        bytes[..4].copy_from_slice(&n.to_be_bytes());
        TxId(bytes)
    }

    #[test]
    fn transaction_is_new_once() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        assert!(inventory.arrive(id(1), None, Time(0)).1);
        assert!(!inventory.arrive(id(1), None, Time(0)).1);
        inventory.forget(&id(1));
        assert!(inventory.arrive(id(1), None, Time(0)).1);
    }

    #[test]
    fn requested_transaction_is_new_when_it_arrives() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        inventory.request(id(1), ConnectionId(7), Time(9));
        assert_eq!(inventory.requested(&id(1)), Some((ConnectionId(7), Time(9))));
        assert_eq!(inventory.all_requested().collect::<Vec<_>>(), [&id(1)]);
        assert!(inventory.arrive(id(1), None, Time(0)).1);
        assert_eq!(inventory.requested(&id(1)), None);
        assert_eq!(inventory.all_requested().count(), 0);
    }

    #[test]
    fn arrival_ends_the_request_and_is_new_once() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        inventory.request(id(1), ConnectionId(7), Time(9));
        assert_eq!(inventory.arrive(id(1), Some(ConnectionId(8)), Time(1)), (Some((ConnectionId(7), Time(9))), true));
        assert_eq!(inventory.arrive(id(1), Some(ConnectionId(7)), Time(2)), (None, false));
        assert_eq!(inventory.arrive(id(2), Some(ConnectionId(7)), Time(2)), (None, true));
        let mut holders = inventory.holders(&id(1)).unwrap();
        assert_eq!([7, 8, 9].map(|number| holders.add(ConnectionId(number))), [false, false, true]);
        assert_eq!(inventory.all_requested().count(), 0);
    }

    #[test]
    fn requested_entry_survives_a_new_generation() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        inventory.request(id(1), ConnectionId(7), Time(9));
        let later = Time(0) + SEEN_TIME;
        assert!(!inventory.entry(id(1), later).add(ConnectionId(7)));
        assert_eq!(inventory.requested(&id(1)), Some((ConnectionId(7), Time(9))));
        assert_eq!(inventory.len(), 1);
    }

    #[test]
    fn size_is_limited_and_requests_are_kept() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        let asked = id(u32::MAX);
        inventory.request(asked, ConnectionId(7), Time(9));
        for n in 0..3 * SEEN_IDS as u32 {
            inventory.arrive(id(n), None, Time(0));
            assert!(inventory.len() <= SEEN_IDS + 1);
        }
        assert!(!inventory.arrive(id(3 * SEEN_IDS as u32 - SEEN_IDS as u32 / 2 + 1), None, Time(0)).1);
        assert!(inventory.arrive(id(0), None, Time(0)).1, "dropped after two rotations");
        assert_eq!(inventory.requested(&asked), Some((ConnectionId(7), Time(9))));
    }

    #[test]
    fn entries_expire() {
        for seen_time in [Duration::from_secs(2), SEEN_TIME] {
            let mut inventory = Inventory::new(seen_time, Time(0));
            inventory.arrive(id(1), None, Time(0));
            let later = Time(0) + seen_time + Duration::from_secs(1);
            inventory.arrive(id(2), None, later);
            assert!(inventory.holders(&id(1)).is_some(), "kept for one rotation");
            inventory.arrive(id(3), None, later + seen_time / 2);
            assert!(inventory.holders(&id(1)).is_some(), "the generation is not old yet");
            inventory.arrive(id(4), None, later + seen_time);
            assert!(inventory.holders(&id(1)).is_none());
        }
    }

    #[test]
    fn holder_is_added_once_to_each_transaction_until_its_connection_closes() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        let mut add = |number, peer| inventory.entry(id(number), Time(0)).add(ConnectionId(peer));
        assert!((0..200).all(|number| add(number, 1) && !add(number, 1) && add(number, 2)));
        inventory.forget_holder(ConnectionId(1));
        assert_eq!(inventory.young.holders.keys().collect::<Vec<_>>(), [&ConnectionId(2)]);
        // It does not inherit the holders of its earlier entry.
        inventory.forget(&id(199));
        assert!(inventory.entry(id(199), Time(0)).add(ConnectionId(2)));
    }
}
