//! Indexes of the address book: the worst address of each source, the next due dial, dials.

use super::entry::{AddressEntry, ConnectionState};
use crate::proto::Time;
use crate::proto::scope::group;
use crate::small_set::SmallSet;
use crate::store::AddressSource;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

/// Follows from the entries and is updated with them, so that no operation has to look at all
/// addresses.
#[derive(Default)]
pub(super) struct Index {
    /// New addresses by source.
    pub(super) new: RankedGroups<AddressSource>,
    /// Tried addresses by network group.
    pub(super) tried: RankedGroups<Option<IpAddr>>,
    pub(super) idle: DialQueue,
    pub(super) bootstrap: usize,
    /// Those of them that ever answered.
    pub(super) bootstrap_tried: usize,
    /// Dials for connections, without feelers.
    pub(super) dialing: SmallSet<SocketAddr>,
}

impl Index {
    pub(super) fn insert(&mut self, address: SocketAddr, entry: &AddressEntry) {
        match entry.kind() {
            Kind::Bootstrap => {
                self.bootstrap += 1;
                self.bootstrap_tried += usize::from(entry.tried);
            }
            Kind::New => self.new.insert(&entry.origin, entry.rank(), address),
            Kind::Tried => self.tried.insert(&group(address.ip()), entry.rank(), address),
        }
        match entry.connection {
            ConnectionState::None => self.idle.insert(entry.kind(), entry.next, address),
            ConnectionState::Dialing { feeler: false } => drop(self.dialing.insert(address)),
            ConnectionState::Dialing { feeler: true } | ConnectionState::Connected(_) => {}
        }
    }

    pub(super) fn remove(&mut self, address: SocketAddr, entry: &AddressEntry) {
        match entry.kind() {
            Kind::Bootstrap => {
                self.bootstrap -= 1;
                self.bootstrap_tried -= usize::from(entry.tried);
            }
            Kind::New => self.new.remove(&entry.origin, entry.rank(), address),
            Kind::Tried => self.tried.remove(&group(address.ip()), entry.rank(), address),
        }
        match entry.connection {
            ConnectionState::None => {
                self.idle.remove(entry.kind(), entry.next, entry.order, address)
            }
            ConnectionState::Dialing { feeler: false } => drop(self.dialing.remove(&address)),
            ConnectionState::Dialing { feeler: true } | ConnectionState::Connected(_) => {}
        }
    }
}

/// Rank of an address. The lowest is removed first.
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

    /// Number of addresses.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Number of addresses in a group.
    pub(super) fn share(&self, key: &K) -> usize {
        self.rows.get(key).map_or(0, |row| row.len())
    }

    /// The largest group.
    pub(super) fn largest(&self) -> Option<&K> {
        self.shares().next().map(|(_, key)| key)
    }

    /// All groups with their sizes, the largest first.
    pub(super) fn shares(&self) -> impl Iterator<Item = (usize, &K)> + '_ {
        self.sizes.iter().rev().map(|(share, key)| (*share, key))
    }

    /// The addresses of a group, the worst first.
    pub(super) fn worst(&self, key: &K) -> impl Iterator<Item = SocketAddr> + '_ {
        self.rows.get(key).into_iter().flatten().map(|(_, address)| *address)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// From the bootstrap list.
    Bootstrap,
    /// Never answered.
    New,
    /// Answered once.
    Tried,
}

/// Addresses without a connection or dial, in a random order. Iterating from a random position
/// gives each the same chance.
#[derive(Default)]
pub(super) struct DialQueue {
    /// Bootstrap addresses by the time of their next dial.
    bootstrap: BTreeSet<(Time, SocketAddr)>,
    /// Others that have to wait.
    waiting: BTreeSet<(Time, SocketAddr)>,
    /// Others that can be dialed, in the random order.
    new: BTreeSet<(u64, SocketAddr)>,
    tried: BTreeSet<(u64, SocketAddr)>,
}

impl DialQueue {
    /// An address is idle, and can be dialed at `next`.
    pub(super) fn insert(&mut self, kind: Kind, next: Time, address: SocketAddr) {
        match kind {
            Kind::Bootstrap => self.bootstrap.insert((next, address)),
            Kind::New | Kind::Tried => self.waiting.insert((next, address)),
        };
    }

    /// An address is no longer idle, or changes.
    pub(super) fn remove(&mut self, kind: Kind, next: Time, order: u64, address: SocketAddr) {
        match kind {
            Kind::Bootstrap => {
                self.bootstrap.remove(&(next, address));
            }
            Kind::New | Kind::Tried => {
                if !self.waiting.remove(&(next, address)) {
                    self.new.remove(&(order, address));
                    self.tried.remove(&(order, address));
                }
            }
        }
    }

    /// Moves addresses that are due to those that can be dialed.
    pub(super) fn promote_due(
        &mut self,
        now: Time,
        about: impl Fn(&SocketAddr) -> Option<(Kind, u64)>,
    ) {
        while let Some((next, address)) =
            self.waiting.first().copied().filter(|(next, _)| *next <= now)
        {
            self.waiting.remove(&(next, address));
            match about(&address) {
                Some((Kind::Tried, order)) => self.tried.insert((order, address)),
                Some((_, order)) => self.new.insert((order, address)),
                None => continue,
            };
        }
    }

    /// Bootstrap addresses that can be dialed, the one due for longest first.
    pub(super) fn bootstrap(&self, now: Time) -> impl Iterator<Item = SocketAddr> + '_ {
        self.bootstrap.iter().take_while(move |(next, _)| *next <= now).map(|(_, address)| *address)
    }

    /// Due addresses of one kind, each once, beginning at a random position.
    pub(super) fn draw(&self, kind: Kind, from: u64) -> impl Iterator<Item = SocketAddr> + '_ {
        let set = if kind == Kind::Tried { &self.tried } else { &self.new };
        let start = (from, SocketAddr::from(([0, 0, 0, 0], 0)));
        set.range(start..).chain(set.range(..start)).map(|(_, address)| *address)
    }

    /// Number of due addresses of one kind.
    pub(super) fn due_count(&self, kind: Kind) -> usize {
        if kind == Kind::Tried { self.tried.len() } else { self.new.len() }
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.bootstrap.len() + self.waiting.len() + self.new.len() + self.tried.len()
    }

    /// When the next waiting address is due.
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
