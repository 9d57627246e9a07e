//! Indexes of the address book: the worst address of each source, the next due dial, dials.

use super::entry::{AddressEntry, ConnectionState};
use crate::proto::Time;
use crate::proto::scope::group;
use crate::small_set::SmallSet;
use crate::store::AddressSource;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

/// The address book's secondary indexes. They are updated with the entries, so that no operation
/// has to scan all addresses.
#[derive(Default)]
pub(super) struct Index {
    /// The addresses that have not been tried successfully, grouped by source.
    pub(super) new: RankedGroups<AddressSource>,
    /// The addresses that have answered, grouped by network group.
    pub(super) tried: RankedGroups<Option<IpAddr>>,
    pub(super) idle: DialQueue,
    pub(super) bootstrap: usize,
    /// The number of bootstrap addresses that have ever answered.
    pub(super) bootstrap_tried: usize,
    /// The addresses that are being dialed for a peer connection, not counting feelers (probe
    /// connections).
    pub(super) dialing: SmallSet<SocketAddr>,
}

impl Index {
    pub(super) fn insert(&mut self, address: SocketAddr, entry: &AddressEntry) {
        match entry.kind() {
            AddressKind::Bootstrap => {
                self.bootstrap += 1;
                self.bootstrap_tried += usize::from(entry.tried);
            }
            AddressKind::New => self.new.insert(&entry.origin, entry.rank(), address),
            AddressKind::Tried => self.tried.insert(&group(address.ip()), entry.rank(), address),
        }
        match entry.connection {
            ConnectionState::None => self.idle.insert(entry.kind(), entry.next_dial, address),
            ConnectionState::Dialing { feeler: false } => drop(self.dialing.insert(address)),
            ConnectionState::Dialing { feeler: true } | ConnectionState::Connected(_) => {}
        }
    }

    pub(super) fn remove(&mut self, address: SocketAddr, entry: &AddressEntry) {
        match entry.kind() {
            AddressKind::Bootstrap => {
                self.bootstrap -= 1;
                self.bootstrap_tried -= usize::from(entry.tried);
            }
            AddressKind::New => self.new.remove(&entry.origin, entry.rank(), address),
            AddressKind::Tried => self.tried.remove(&group(address.ip()), entry.rank(), address),
        }
        match entry.connection {
            ConnectionState::None => {
                self.idle.remove(entry.kind(), entry.next_dial, entry.order, address)
            }
            ConnectionState::Dialing { feeler: false } => drop(self.dialing.remove(&address)),
            ConnectionState::Dialing { feeler: true } | ConnectionState::Connected(_) => {}
        }
    }
}

/// The eviction rank of an address: its success rate and when it was last seen. The lowest is
/// evicted first.
pub(super) type Rank = (u16, Time);

/// Addresses by group and rank, so that the worst one of the largest group is found quickly.
pub(super) struct RankedGroups<K> {
    rows: BTreeMap<K, SmallSet<(Rank, SocketAddr)>>,
    /// Sizes of the groups, the largest last.
    sizes: BTreeSet<(usize, K)>,
    len: usize,
}

impl<K> Default for RankedGroups<K> {
    fn default() -> Self {
        Self { rows: BTreeMap::new(), sizes: BTreeSet::new(), len: 0 }
    }
}

impl<K: Ord + Clone> RankedGroups<K> {
    pub(super) fn insert(&mut self, key: &K, rank: Rank, address: SocketAddr) {
        self.change(key, |row| row.insert((rank, address)));
    }

    pub(super) fn remove(&mut self, key: &K, rank: Rank, address: SocketAddr) {
        self.change(key, |row| row.remove(&(rank, address)));
    }

    fn change(&mut self, key: &K, change: impl FnOnce(&mut SmallSet<(Rank, SocketAddr)>) -> bool) {
        let row = self.rows.entry(key.clone()).or_default();
        let before = row.len();
        change(row);
        let after = row.len();
        self.len = self.len + after - before;
        self.sizes.remove(&(before, key.clone()));
        if after > 0 {
            self.sizes.insert((after, key.clone()));
        } else {
            self.rows.remove(key);
        }
    }

    /// Returns the number of addresses in all groups.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the number of addresses in the group with this key.
    pub(super) fn share(&self, key: &K) -> usize {
        self.rows.get(key).map_or(0, |row| row.len())
    }

    /// Returns the key of the group with the most addresses.
    pub(super) fn largest(&self) -> Option<&K> {
        self.shares().next().map(|(_, key)| key)
    }

    /// Returns the size and key of each group, the largest first.
    pub(super) fn shares(&self) -> impl Iterator<Item = (usize, &K)> + '_ {
        self.sizes.iter().rev().map(|(share, key)| (*share, key))
    }

    /// Returns the addresses of a group, the lowest ranked first.
    pub(super) fn worst(&self, key: &K) -> impl Iterator<Item = SocketAddr> + '_ {
        self.rows.get(key).into_iter().flatten().map(|(_, address)| *address)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AddressKind {
    /// An address from the bootstrap list.
    Bootstrap,
    /// An address that hasn't been dialed successfully.
    New,
    /// An address that has answered at least once.
    Tried,
}

/// Addresses without a connection or dial, in a random order. Iterating from a random position
/// gives each the same chance.
#[derive(Default)]
pub(super) struct DialQueue {
    /// Bootstrap addresses by the time of their next dial.
    bootstrap: BTreeSet<(Time, SocketAddr)>,
    /// Non-bootstrap addresses that are waiting for their next dial, ordered by its time.
    waiting: BTreeSet<(Time, SocketAddr)>,
    /// Untried addresses that are due to be dialed, in random order.
    new: BTreeSet<(u64, SocketAddr)>,
    /// Addresses that have answered before and are due to be dialed, in random order.
    tried: BTreeSet<(u64, SocketAddr)>,
}

impl DialQueue {
    /// Queues an idle address, which can be dialed from `next` on.
    pub(super) fn insert(&mut self, kind: AddressKind, next: Time, address: SocketAddr) {
        match kind {
            AddressKind::Bootstrap => self.bootstrap.insert((next, address)),
            AddressKind::New | AddressKind::Tried => self.waiting.insert((next, address)),
        };
    }

    /// Removes an address from the dial queue, because it is no longer idle or its entry is
    /// changing.
    pub(super) fn remove(
        &mut self,
        kind: AddressKind,
        next: Time,
        order: u64,
        address: SocketAddr,
    ) {
        match kind {
            AddressKind::Bootstrap => {
                self.bootstrap.remove(&(next, address));
            }
            AddressKind::New | AddressKind::Tried => {
                if !self.waiting.remove(&(next, address)) {
                    self.new.remove(&(order, address));
                    self.tried.remove(&(order, address));
                }
            }
        }
    }

    /// Moves the waiting addresses that have become due into the sets that can be dialed. `about`
    /// gives an address's kind and random sort key.
    pub(super) fn promote_due(
        &mut self,
        now: Time,
        about: impl Fn(&SocketAddr) -> Option<(AddressKind, u64)>,
    ) {
        while let Some((next, address)) =
            self.waiting.first().copied().filter(|(next, _)| *next <= now)
        {
            self.waiting.remove(&(next, address));
            match about(&address) {
                Some((AddressKind::Tried, order)) => self.tried.insert((order, address)),
                Some((_, order)) => self.new.insert((order, address)),
                None => continue,
            };
        }
    }

    /// Returns the bootstrap addresses that are due to be dialed, the longest overdue first.
    pub(super) fn bootstrap(&self, now: Time) -> impl Iterator<Item = SocketAddr> + '_ {
        self.bootstrap.iter().take_while(move |(next, _)| *next <= now).map(|(_, address)| *address)
    }

    /// Iterates once over the due addresses of one kind, beginning at the random position `from`.
    pub(super) fn draw(
        &self,
        kind: AddressKind,
        from: u64,
    ) -> impl Iterator<Item = SocketAddr> + '_ {
        let set = if kind == AddressKind::Tried { &self.tried } else { &self.new };
        let start = (from, SocketAddr::from(([0, 0, 0, 0], 0)));
        set.range(start..).chain(set.range(..start)).map(|(_, address)| *address)
    }

    /// Returns how many addresses of one kind are due to be dialed.
    pub(super) fn due_count(&self, kind: AddressKind) -> usize {
        if kind == AddressKind::Tried { self.tried.len() } else { self.new.len() }
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.bootstrap.len() + self.waiting.len() + self.new.len() + self.tried.len()
    }

    /// Returns the earliest time after `now` at which a waiting address becomes due.
    pub(super) fn next(&self, now: Time) -> Option<Time> {
        let after = (Time(now.0.saturating_add(1)), SocketAddr::from(([0, 0, 0, 0], 0)));
        let bootstrap = self.bootstrap.range(after..).next();
        let waiting = self.waiting.range(after..).next();
        [bootstrap, waiting].into_iter().flatten().map(|(next, _)| *next).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(n: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], n))
    }

    #[test]
    fn largest_group_and_its_worst_address_are_found() {
        let mut groups = RankedGroups::default();
        for n in 1..=5u16 {
            groups.insert(&"a", (n, Time(0)), address(n));
            if n <= 3 {
                groups.insert(&"b", (n, Time(0)), address(n));
            }
        }
        assert_eq!((groups.len(), groups.share(&"a"), groups.largest()), (8, 5, Some(&"a")));
        assert_eq!(groups.worst(&"a").next(), Some(address(1)));
        for n in 1..=4 {
            groups.remove(&"a", (n, Time(0)), address(n));
        }
        groups.remove(&"a", (9, Time(0)), address(5));
        assert_eq!(
            (groups.len(), groups.share(&"a"), groups.largest()),
            (4, 1, Some(&"b")),
            "what is not here is not removed"
        );
        groups.remove(&"a", (5, Time(0)), address(5));
        assert_eq!(
            (groups.share(&"a"), groups.worst(&"a").next(), groups.rows.len()),
            (0, None, 1)
        );
    }
}
