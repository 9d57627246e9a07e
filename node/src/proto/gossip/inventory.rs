//! The items that have arrived recently, and the peers that have them.
//!
//! Items live in two generations. New ones go into the young one. When that is full or old, it
//! replaces the old one. So an item is remembered for at least half of its `seen_time`, unless more
//! than half of [`SEEN_IDS`] newer ones arrive.
//!
//! A generation numbers its items, and has one bit for each of them and each peer. So an entry
//! takes about 30 bytes and no allocation, which matters when thousands of simulated nodes remember
//! the same items.

use crate::chain::Hash256;
use crate::proto::limits::SEEN_IDS;
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::util::id_prefix;
#[allow(clippy::disallowed_types, reason = "see `Generation`")]
use std::collections::HashMap;
use std::time::Duration;

/// A bitmap for each peer that says which of 64 consecutive items it has. The bits of one item lie
/// together, because they are read together.
type Group = SmallMap<ConnectionId, u64>;

/// One generation of the cache of seen items. They aren't requested again, whether they were valid
/// or not.
#[derive(Default)]
#[allow(clippy::disallowed_types, reason = "never iterated")]
struct Generation {
    /// The number of each item, by its [`id_prefix`]. The map is never iterated, so its order has
    /// no effect.
    numbers: HashMap<u64, usize>,
    /// The number that the next new item gets. Numbers aren't reused when their items are
    /// forgotten.
    next_number: usize,
    groups: Vec<Group>,
}

impl Generation {
    fn holders(&mut self, number: usize) -> Holders<'_> {
        Holders { group: &mut self.groups[number / 64], mask: 1 << (number % 64) }
    }

    /// Returns the number of an item, and gives it one if it's new.
    fn number(&mut self, key: u64) -> usize {
        let number = *self.numbers.entry(key).or_insert(self.next_number);
        self.next_number = self.next_number.max(number + 1);
        self.groups.resize_with(self.next_number.div_ceil(64), Group::new);
        number
    }
}

/// The peers that have an item, or have been told about it.
pub(in crate::proto) struct Holders<'a> {
    group: &'a mut Group,
    mask: u64,
}

impl Holders<'_> {
    pub(super) fn contains(&self, connection: ConnectionId) -> bool {
        self.group.get(&connection).is_some_and(|bits| bits & self.mask != 0)
    }

    pub(super) fn count(&self) -> usize {
        self.group.values().filter(|bits| *bits & self.mask != 0).count()
    }

    /// Marks a peer as having the item, and returns whether it wasn't marked before.
    pub(in crate::proto) fn add(&mut self, connection: ConnectionId) -> bool {
        let bits = self.group.get_or_default(connection);
        let is_new = *bits & self.mask == 0;
        *bits |= self.mask;
        is_new
    }
}

pub(in crate::proto) struct Inventory {
    young: Generation,
    old: Generation,
    since: Time,
    seen_time: Duration,
}

impl Inventory {
    pub(super) fn new(seen_time: Duration, now: Time) -> Self {
        Self { young: Generation::default(), old: Generation::default(), since: now, seen_time }
    }

    /// Returns the peers that have an item, or `None` if the item hasn't been seen.
    pub(in crate::proto) fn holders(&mut self, id: &Hash256) -> Option<Holders<'_>> {
        [&mut self.young, &mut self.old].into_iter().find_map(|generation| {
            let number = *generation.numbers.get(&id_prefix(&id.0))?;
            Some(generation.holders(number))
        })
    }

    /// Marks an item as seen, and returns the peers that have it.
    pub(in crate::proto) fn entry(&mut self, id: &Hash256, now: Time) -> Holders<'_> {
        // Rotate first, so that the entry isn't split between generations.
        self.rotate(now);
        let Self { young, old, .. } = self;
        let key = id_prefix(&id.0);
        if let Some(number) = old.numbers.get(&key) {
            return old.holders(*number);
        }
        let number = young.number(key);
        young.holders(number)
    }

    pub(super) fn len(&self) -> usize {
        self.young.numbers.len() + self.old.numbers.len()
    }

    /// Forgets that an item was seen, so that it can be requested again.
    pub(in crate::proto) fn forget(&mut self, id: &Hash256) {
        self.young.numbers.remove(&id_prefix(&id.0));
        self.old.numbers.remove(&id_prefix(&id.0));
    }

    /// Forgets which items the peer of a closed connection has.
    pub(super) fn forget_holder(&mut self, connection: ConnectionId) {
        for group in self.young.groups.iter_mut().chain(&mut self.old.groups) {
            group.remove(&connection);
        }
    }

    /// Starts a new generation of seen items, and drops the oldest, if the current one is full or
    /// has reached half of the retention time.
    pub(in crate::proto) fn rotate(&mut self, now: Time) {
        if self.young.next_number >= SEEN_IDS / 2 || now.since(self.since) > self.seen_time / 2 {
            self.old = std::mem::take(&mut self.young);
            self.since = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::limits::SEEN_TIME;

    fn id(n: u32) -> Hash256 {
        let mut bytes = [0; 32];
        bytes[..4].copy_from_slice(&n.to_be_bytes());
        Hash256(bytes)
    }

    #[test]
    fn size_is_limited() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        for n in 0..3 * SEEN_IDS as u32 {
            inventory.entry(&id(n), Time(0));
            assert!(inventory.len() <= SEEN_IDS);
        }
        assert!(inventory.holders(&id(2 * SEEN_IDS as u32)).is_some());
        assert!(
            inventory.holders(&id(2 * SEEN_IDS as u32 - 1)).is_none(),
            "dropped after two rotations"
        );
    }

    #[test]
    fn entries_expire() {
        for seen_time in [Duration::from_secs(2), SEEN_TIME] {
            let mut inventory = Inventory::new(seen_time, Time(0));
            inventory.entry(&id(1), Time(0));
            let later = Time(0) + seen_time + Duration::from_secs(1);
            inventory.entry(&id(2), later);
            assert!(inventory.holders(&id(1)).is_some(), "kept for one rotation");
            inventory.entry(&id(3), later + seen_time / 2);
            assert!(inventory.holders(&id(1)).is_some(), "the generation is not old yet");
            inventory.entry(&id(4), later + seen_time);
            assert!(inventory.holders(&id(1)).is_none());
        }
    }

    #[test]
    fn holder_is_added_once_to_each_item_until_its_connection_closes() {
        let mut inventory = Inventory::new(SEEN_TIME, Time(0));
        let mut add = |number, peer| inventory.entry(&id(number), Time(0)).add(ConnectionId(peer));
        assert!((0..200).all(|number| add(number, 1) && !add(number, 1) && add(number, 2)));
        inventory.forget_holder(ConnectionId(1));
        for number in 0..200 {
            let holders = inventory.holders(&id(number)).unwrap();
            assert!(holders.count() == 1 && holders.contains(ConnectionId(2)), "item {number}");
        }
        // A forgotten item that returns does not inherit the holders of its earlier entry.
        inventory.forget(&id(199));
        assert!(inventory.entry(&id(199), Time(0)).add(ConnectionId(2)));
    }
}
