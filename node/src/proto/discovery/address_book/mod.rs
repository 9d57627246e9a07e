//! The address book: addresses that can be dialed, and when.
//!
//! Only the user removes bootstrap addresses. Other addresses are *new* until they answer, and
//! *tried* from then on. Both kinds have their own limits, so that a flood of new addresses cannot
//! replace working ones. Each new address counts against the limit of its source. If the book is
//! full, the largest source loses its worst address, so that a flood replaces itself. The idea is
//! that of Bitcoin Core's address manager (Heilman et al. 2015, *Eclipse Attacks on Bitcoin's
//! Peer-to-Peer Network*), with exact shares instead of buckets.
//!
//! A source's *share* is its number of new addresses. An address is *idle* while it has neither a
//! connection nor a pending dial, and only then can it be evicted.
//!
//! | File | Topic |
//! |---|---|
//! | `entry` | one address, and its source |
//! | `index` | indexes: the worst address of a source, the next due dial |
//! | `outcome` | the results of dials and connections |
//! | `dropped` | the backoff of removed addresses |
//! | `redials` | the rate limit for addresses that keep failing |
//! | `select` | which address is dialed next |
//! | `saved` | conversion for saving |
//! | `listing` | what users see of an address |

mod dropped;
mod entry;
mod index;
mod listing;
mod outcome;
mod redials;
mod saved;
mod select;

pub(crate) use entry::Source;
pub(crate) use outcome::ConnectionEnd;
pub(super) use select::AddressFilter;

use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::limits::{
    ADDRESSES_PER_GROUP, ADDRESSES_PER_SOURCE, DATES_SAVED, DROPPED_ADDRESSES, FORGOTTEN_ADDRESS,
    OWN_ADDRESSES, PREVIOUS_SOURCES, SEEN_STEP, STALE_NEW, STALE_TRIED, TRIED_CHALLENGES,
    TRIED_PER_GROUP,
};
use crate::proto::peer_data::KnownAddress;
use crate::proto::scope::{self, GROUP, Prefix, SUBNET};
use crate::proto::{AddressScope, Config, Limits, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::store::AddressSource;
use dropped::RemovedAddresses;
use entry::{AddressEntry, ConnectionState};
use index::Index;
use rand::rngs::ChaCha8Rng;
use rand::{Rng, SeedableRng};
use redials::Redials;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

/// The stream number of the address book's random number generator. It differs from the node's own
/// stream of the same seed, so that neither influences the other.
const STREAM: u64 = 1;

/// Converts an address book entry into the form that is sent to peers, if its node is known and was
/// seen alive. Otherwise dead addresses would circulate forever.
fn known(address: SocketAddr, entry: &AddressEntry) -> Option<KnownAddress> {
    if entry.seen == Time(0) {
        return None;
    }
    Some(KnownAddress { address, node: entry.node?, seen: entry.seen })
}

pub(crate) struct AddressBook {
    scope: AddressScope,
    limits: Limits,
    rng: ChaCha8Rng,
    entries: BTreeMap<SocketAddr, AddressEntry>,
    index: Index,
    /// This node's own addresses, at most [`OWN_ADDRESSES`].
    own: SmallSet<SocketAddr>,
    /// Addresses removed by the user or because they did not answer.
    dropped: RemovedAddresses,
    redials: Redials,
    /// Tried addresses that are awaiting a liveness test, each with the new address that replaces
    /// it if it fails.
    challenges: SmallMap<SocketAddr, SocketAddr>,
    /// The addresses of peers from the previous run, which are dialed before all others.
    anchors: Vec<SocketAddr>,
    /// Whether the address book has changes that haven't been saved yet.
    pub(crate) changed: bool,
    /// A counter that rises whenever an address book entry changes.
    pub(crate) revision: u64,
    /// When the address book was last marked for saving merely to refresh its last-seen times.
    last_seen_saved: Time,
}

impl AddressBook {
    pub(crate) fn new(config: &Config, seed: u64, now: Time) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(STREAM);
        let mut book = Self {
            scope: config.address_scope,
            limits: config.limits,
            rng,
            entries: BTreeMap::new(),
            index: Index::default(),
            own: SmallSet::new(),
            dropped: RemovedAddresses::default(),
            redials: Redials::default(),
            challenges: SmallMap::new(),
            anchors: Vec::new(),
            changed: false,
            revision: 0,
            last_seen_saved: now,
        };
        if config.discovery.bootstrap {
            for address in &config.bootstrap {
                book.add_bootstrap(*address, now);
            }
        }
        book
    }

    fn entry(&self, address: &SocketAddr) -> Option<&AddressEntry> {
        self.entries.get(&scope::canonical(*address))
    }

    /// Applies `change` to an address's entry and keeps the indexes in step. Returns `None` if the
    /// address is unknown.
    fn update<T>(
        &mut self,
        address: &SocketAddr,
        change: impl FnOnce(&mut AddressEntry) -> T,
    ) -> Option<T> {
        let address = scope::canonical(*address);
        let entry = self.entries.get_mut(&address)?;
        self.index.remove(address, entry);
        let result = change(entry);
        self.index.insert(address, entry);
        self.revision += 1;
        Some(result)
    }

    fn insert(&mut self, address: SocketAddr, entry: AddressEntry) {
        self.remove(&address);
        self.dropped.remove(&address);
        self.index.insert(address, &entry);
        self.entries.insert(address, entry);
        self.revision += 1;
        self.changed = true;
    }

    fn remove(&mut self, address: &SocketAddr) -> Option<AddressEntry> {
        let entry = self.entries.remove(address)?;
        self.index.remove(*address, &entry);
        self.challenges.remove(address);
        if entry.failures > 0 {
            self.dropped.insert(*address, &entry);
        }
        self.revision += 1;
        self.changed = true;
        Some(entry)
    }

    /// Adds a bootstrap address, which is dialed from `now` on until it answers. The node's own
    /// addresses are ignored.
    pub(crate) fn add_bootstrap(&mut self, address: SocketAddr, now: Time) {
        let address = scope::canonical(address);
        if self.own.contains(&address) {
            return;
        }
        if !self.entries.contains_key(&address) {
            if self.entries.len() >= self.limits.addresses {
                self.drop_worst();
            }
            let order = self.rng.next_u64();
            self.insert(
                address,
                AddressEntry::new(
                    None,
                    Source::Bootstrap.origin(address.ip(), None),
                    Time(0),
                    now,
                    order,
                ),
            );
        }
        self.update(&address, |entry| {
            entry.bootstrap = true;
            entry.next_dial = now;
        });
    }

    /// Records a host name as the source of an address, so that the name is saved with it.
    pub(crate) fn note_name(&mut self, address: &SocketAddr, name: &str) {
        self.update(address, |entry| entry.origin = AddressSource::Seed(name.into()));
        self.changed = true;
    }

    /// Returns whether any address in the book was found by resolving this host name.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.entries
            .values()
            .any(|entry| matches!(&entry.origin, AddressSource::Seed(source) if **source == *name))
    }

    /// Stops treating an address as a bootstrap address. It stays as an ordinary entry if it ever
    /// answered or is in use, and is removed otherwise.
    pub(crate) fn remove_bootstrap(&mut self, address: &SocketAddr) {
        let address = scope::canonical(*address);
        let Some(entry) = self.entries.get(&address).filter(|entry| entry.bootstrap) else {
            return;
        };
        if entry.tried || entry.connection != ConnectionState::None {
            self.update(&address, |entry| entry.bootstrap = false);
        } else {
            self.remove(&address);
        }
    }

    /// Removes an address of any kind, and keeps peers from bringing it back for a while. Returns
    /// whether it was in the book.
    pub(crate) fn forget(&mut self, cx: &Context, address: SocketAddr) -> bool {
        self.block(address, cx.now + FORGOTTEN_ADDRESS)
    }

    /// Returns whether an address may be stored and dialed: it is within scope and not the node's
    /// own.
    fn is_usable(&self, address: SocketAddr) -> bool {
        self.scope.takes(&address) && !self.own.contains(&address)
    }

    /// Adds an address from `source`. Returns whether it is new. `node` is the node expected there,
    /// `seen` when it was last known alive (`Time(0)` for never).
    pub(crate) fn learn(
        &mut self,
        source: &Source,
        address: SocketAddr,
        node: Option<NodeId>,
        seen: Time,
        now: Time,
    ) -> bool {
        let address = scope::canonical(address);
        let origin = source.origin(address.ip(), node);
        if self.entries.contains_key(&address) {
            self.merge_report(address, origin, node, seen.min(now));
            return false;
        }

        // A node that connects to this one has proved that it is back, so its address starts
        // afresh. An address that others report is still subject to the backoff that it had when it
        // was removed.
        let is_hearsay = *source != Source::Inbound;
        let is_blocked = is_hearsay && self.dropped.is_blocked(&address, now);
        let is_recent = now.since(seen.min(now)) <= STALE_NEW || seen == Time(0);
        if is_blocked || !is_recent || !self.is_usable(address) {
            return false;
        }

        let order = self.rng.next_u64();
        let mut entry = AddressEntry::new(node, origin, seen, now, order);
        if is_hearsay {
            self.dropped.resume(&address, &mut entry);
        }
        self.admit(address, entry, source.is_confirmed())
    }

    /// Updates an address that is already in the book with what another report of it says.
    fn merge_report(
        &mut self,
        address: SocketAddr,
        origin: AddressSource,
        node: Option<NodeId>,
        seen: Time,
    ) {
        let Some(entry) = self.entries.get(&address) else { return };

        // If a source with fewer addresses sends it as well, the address counts for that one from
        // now on. Otherwise an attacker could report an address first and then exceed its share, so
        // that the address is removed. An address that was taken over returns to its previous
        // source instead.
        let is_smaller_source =
            self.index.new.share(&origin).saturating_add(1) < self.index.new.share(&entry.origin);
        let has_room = entry.previous.len() < PREVIOUS_SOURCES || entry.previous.contains(&origin);
        let changes_source = !entry.bootstrap && !entry.tried && has_room && is_smaller_source;

        let is_more_recent = seen.since(entry.seen) >= SEEN_STEP;
        let adds_node = entry.node.is_none() && node.is_some();
        if !changes_source && !is_more_recent && !adds_node {
            return;
        }

        self.update(&address, |entry| {
            // A reported node id never replaces a known one, which this node may have found itself.
            entry.node = entry.node.or(node);
            if is_more_recent {
                entry.seen = seen;
            }
            if changes_source {
                entry.move_to(origin);
            }
        });
    }

    /// Inserts a new entry if the limits allow it or a worse entry can be evicted, and returns
    /// whether it did. `is_confirmed` means that the node is known to be at that address.
    fn admit(&mut self, address: SocketAddr, entry: AddressEntry, is_confirmed: bool) -> bool {
        let mut evicted = None;
        if let Some(network) = self.full_network(address.ip()) {
            evicted = self.select_from_network(address.ip(), network, &entry.origin, is_confirmed);
            if evicted.is_none() {
                return false;
            }
        }

        // Removing an address of the same network makes room in the book, but not in another
        // source's share.
        let has_room =
            evicted.is_some() && self.index.new.share(&entry.origin) < ADDRESSES_PER_SOURCE;
        if !has_room && !self.make_room(&entry) {
            return false;
        }

        if let Some(evicted) = evicted {
            self.remove(&evicted);
        }
        self.insert(address, entry);
        true
    }

    /// Returns the subnet of `ip` if that has reached its limit of addresses, or else its network
    /// group if that has. Addresses outside of any network group have no such limits.
    fn full_network(&self, ip: IpAddr) -> Option<Prefix> {
        scope::group(ip)?;
        [(SUBNET, self.limits.addresses_per_subnet), (GROUP, ADDRESSES_PER_GROUP)]
            .into_iter()
            .find(|(network, limit)| self.in_network(ip, *network).count() >= *limit)
            .map(|(network, _)| network)
    }

    /// Returns the entries in the same network as `ip`, except bootstrap addresses. The per-network
    /// limit keeps them to a few hundred.
    fn in_network(
        &self,
        ip: IpAddr,
        network: Prefix,
    ) -> impl Iterator<Item = (&SocketAddr, &AddressEntry)> {
        let (first, last) = scope::span(ip, network);
        self.entries.range(first..=last).filter(|(_, entry)| !entry.bootstrap)
    }

    /// Selects an address to evict from a subnet or network group that has reached its limit of
    /// addresses.
    ///
    /// The choice is the worst address of the source with the most addresses there, provided that
    /// the new address's source, `origin`, has fewer both there and in the network group. This
    /// keeps the first source from monopolizing a network. A confirmed address, whose node is known
    /// to be there, skips that comparison.
    fn select_from_network(
        &self,
        ip: IpAddr,
        network: Prefix,
        origin: &AddressSource,
        is_confirmed: bool,
    ) -> Option<SocketAddr> {
        let in_group = self.shares_in_network(ip, GROUP, origin);
        let has_fair_share = in_group.values().all(|share| *share <= in_group[origin] + 1);
        if has_fair_share && !is_confirmed {
            return None;
        }

        let shares = self.shares_in_network(ip, network, origin);
        self.in_network(ip, network)
            .filter(|(_, entry)| !entry.tried && entry.connection == ConnectionState::None)
            .filter(|(_, entry)| is_confirmed || shares[origin] + 1 < shares[&entry.origin])
            .min_by_key(|(address, entry)| {
                (Reverse(shares[&entry.origin]), entry.rank(), **address)
            })
            .map(|(address, _)| *address)
    }

    /// Counts the untried addresses of each source in the network of `ip`. The result includes
    /// `origin` even if that has none.
    fn shares_in_network<'a>(
        &'a self,
        ip: IpAddr,
        network: Prefix,
        origin: &'a AddressSource,
    ) -> SmallMap<&'a AddressSource, usize> {
        let mut shares = SmallMap::from_iter([(origin, 0)]);
        for (_, entry) in self.in_network(ip, network).filter(|(_, entry)| !entry.tried) {
            *shares.get_or_default(&entry.origin) += 1;
        }
        shares
    }

    /// Makes room for a new entry, both within its source's quota and in the address book as a
    /// whole. Returns false if there is no worse address to evict.
    fn make_room(&mut self, entry: &AddressEntry) -> bool {
        // A round that only returns an address to a smaller source may not have made room yet.
        while let Some(source) = self.source_to_shrink(&entry.origin) {
            let Some(worst) = self.index.new.worst(&source).find(|address| self.is_idle(address))
            else {
                return false;
            };

            // A source that makes room in its own share can only replace a worse address.
            if source == entry.origin
                && self.entries.get(&worst).is_none_or(|worst| worst.rank() >= entry.rank())
            {
                return false;
            }

            let has_other_source = self.return_to_previous(&worst);
            if !has_other_source {
                self.remove(&worst);
                break;
            }
        }
        true
    }

    /// Returns the source that must give up an address before `origin` can add one, or `None` if
    /// there is room already.
    fn source_to_shrink(&self, origin: &AddressSource) -> Option<AddressSource> {
        let new = &self.index.new;
        let share = new.share(origin);
        if share >= ADDRESSES_PER_SOURCE {
            return Some(origin.clone());
        }

        let is_full =
            new.len() >= self.limits.new_addresses() || self.entries.len() >= self.limits.addresses;
        if !is_full {
            return None;
        }

        // If `origin` would then have the most addresses, it loses one itself.
        let larger = new.largest().filter(|largest| share.saturating_add(1) < new.share(largest));
        Some(larger.unwrap_or(origin).clone())
    }

    /// Attributes an address to the most recent of its previous sources that has fewer addresses
    /// than its current one. Returns false if there is none.
    fn return_to_previous(&mut self, address: &SocketAddr) -> bool {
        let Some(entry) = self.entries.get(address) else { return false };
        let share = self.index.new.share(&entry.origin);
        let Some(at) = entry
            .previous
            .iter()
            .rposition(|previous| self.index.new.share(previous).saturating_add(1) < share)
        else {
            return false;
        };
        self.update(address, |entry| {
            entry.previous.truncate(at + 1);
            if let Some(previous) = entry.previous.pop() {
                entry.origin = previous;
            }
        });
        true
    }

    fn is_idle(&self, address: &SocketAddr) -> bool {
        self.entries.get(address).is_some_and(|entry| entry.connection == ConnectionState::None)
    }

    /// Makes room for a bootstrap address by evicting the worst idle, untried address of the source
    /// that has the most addresses.
    fn drop_worst(&mut self) {
        let largest = self.index.new.largest();
        let worst = largest
            .and_then(|origin| self.index.new.worst(origin).find(|address| self.is_idle(address)));
        if let Some(worst) = worst {
            self.remove(&worst);
        }
    }

    /// Records that an inbound peer says it listens at this address.
    pub(crate) fn note_inbound(&mut self, address: SocketAddr, node: NodeId, now: Time) {
        self.learn(&Source::Inbound, address, Some(node), now, now);
        self.update(&address, |entry| {
            // The connection proves the peer's IP address, but not its port. So the peer doesn't
            // replace a node that was found at this address by dialing, or that was configured.
            if entry.node.is_none() || !(entry.tried || entry.bootstrap) {
                entry.node = Some(node);
            }
            entry.seen = now;
        });
        self.note_seen(now);
    }

    /// Records that the node at an address was seen alive at `now`.
    pub(crate) fn alive(&mut self, address: SocketAddr, now: Time) {
        self.update(&address, |entry| entry.seen = now);
        self.note_seen(now);
    }

    /// Marks the address book for saving if its saved last-seen times are getting old. Among stable
    /// peers nothing else may change for weeks, and the saved entries must not expire.
    fn note_seen(&mut self, now: Time) {
        if now.since(self.last_seen_saved) >= DATES_SAVED {
            self.last_seen_saved = now;
            self.changed = true;
        }
    }

    /// Records that an address is this node's own, and removes it so that it is not dialed again.
    pub(crate) fn add_own(&mut self, address: &SocketAddr) {
        let address = scope::canonical(*address);
        self.remove(&address);
        if self.own.len() < OWN_ADDRESSES {
            self.own.insert(address);
        }
    }

    /// Records that an address is no longer this node's own, so that it may be learned again.
    pub(crate) fn remove_own(&mut self, address: &SocketAddr) {
        self.own.remove(&scope::canonical(*address));
    }

    /// Removes addresses that were not seen for long.
    pub(crate) fn drop_stale(&mut self, now: Time) {
        self.dropped.expire(now);
        let is_stale = |entry: &AddressEntry| {
            let max_age = if entry.tried { STALE_TRIED } else { STALE_NEW };
            !entry.bootstrap
                && entry.connection == ConnectionState::None
                && now.since(entry.seen.max(entry.added_at)) > max_age
        };
        let stale: Vec<_> = self
            .entries
            .iter()
            .filter(|(_, entry)| is_stale(entry))
            .map(|(address, _)| *address)
            .collect();
        for address in &stale {
            self.remove(address);
        }
    }

    /// Removes an address, and keeps peers from adding it again before `until`. Returns whether it
    /// was in the book.
    fn block(&mut self, address: SocketAddr, until: Time) -> bool {
        let Some(mut entry) = self.remove(&address) else { return false };
        entry.next_dial = entry.next_dial.max(until);
        self.dropped.insert(address, &entry);
        true
    }

    /// Returns whether an address is connected or being dialed.
    pub(crate) fn is_busy(&self, address: &SocketAddr) -> bool {
        self.entry(address).is_some_and(|entry| entry.connection != ConnectionState::None)
    }

    /// Returns whether an address is in backoff after failures. The count survives being removed
    /// and added again.
    pub(super) fn has_failed(&self, address: &SocketAddr) -> bool {
        self.entry(address).is_some_and(|entry| entry.failures > 0)
    }

    /// Returns whether the last dial of an address failed, and did so later than `after`.
    pub(super) fn was_unreachable(&self, address: &SocketAddr, after: Time) -> bool {
        self.entry(address).is_some_and(|entry| entry.unreachable_at > after)
    }

    pub(crate) fn is_bootstrap(&self, address: &SocketAddr) -> bool {
        self.entry(address).is_some_and(|entry| entry.bootstrap)
    }

    pub(crate) fn has_bootstrap(&self) -> bool {
        self.index.bootstrap > 0
    }

    /// Returns the number of pending dials for peer connections, not counting feelers (probe
    /// connections).
    pub(crate) fn dials(&self) -> usize {
        self.index.dialing.len()
    }

    /// Returns the addresses that can be passed on to peers: those with a known node that was seen
    /// alive.
    pub(crate) fn known(&self) -> impl Iterator<Item = KnownAddress> + '_ {
        self.entries.iter().filter_map(|(address, entry)| known(*address, entry))
    }

    /// Returns an address in the form that is passed on to peers, or `None` if it was never seen
    /// alive, or is unreliable and only kept in case it comes back.
    pub(crate) fn known_at(&self, address: &SocketAddr) -> Option<KnownAddress> {
        let entry = self.entries.get(address)?;
        if entry.is_unreliable() && entry.unreachable_at > entry.seen {
            None
        } else {
            known(*address, entry)
        }
    }

    /// Returns the number of addresses that have ever answered.
    pub(crate) fn tried(&self) -> usize {
        self.index.tried.len() + self.index.bootstrap_tried
    }

    /// Returns the number of addresses in the book.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the number of addresses in the most populated network, not counting bootstrap
    /// addresses.
    fn largest_network(&self, network: fn(IpAddr) -> Option<IpAddr>) -> usize {
        let entries = self.entries.iter().filter(|(_, entry)| !entry.bootstrap);
        let networks: Vec<_> = entries.filter_map(|(address, _)| network(address.ip())).collect();
        networks.chunk_by(|a, b| a == b).map(<[_]>::len).max().unwrap_or(0)
    }

    /// Returns the name, current size and limit of each bounded collection in the address book.
    pub(crate) fn sizes(&self) -> [(&'static str, usize, usize); 10] {
        let origin = self.index.new.shares().next().map_or(0, |(share, _)| share);
        let tried_group = self
            .index
            .tried
            .shares()
            .find(|(_, group)| group.is_some())
            .map_or(0, |(share, _)| share);
        [
            ("addresses", self.entries.len(), self.limits.addresses.max(self.index.bootstrap)),
            (
                "addresses that were never reached",
                self.index.new.len(),
                self.limits.new_addresses(),
            ),
            ("addresses that were reached", self.index.tried.len(), self.limits.tried_addresses()),
            (
                "addresses of one subnet",
                self.largest_network(scope::subnet),
                self.limits.addresses_per_subnet,
            ),
            (
                "addresses of one network group",
                self.largest_network(scope::group),
                ADDRESSES_PER_GROUP,
            ),
            ("addresses from one source", origin, ADDRESSES_PER_SOURCE),
            ("addresses of one network group that were reached", tried_group, TRIED_PER_GROUP),
            ("addresses of our own", self.own.len(), OWN_ADDRESSES),
            ("addresses that were dropped", self.dropped.len(), DROPPED_ADDRESSES),
            ("addresses to be tested", self.challenges.len(), TRIED_CHALLENGES),
        ]
    }
}

#[cfg(test)]
mod tests;
