//! Converts the address book for saving, and back.

use super::{AddressBook, AddressEntry};
use crate::chain::NodeId;
use crate::proto::Time;
use crate::proto::limits::{ANCHORS, MAX_BOOK_ADDRESSES};
use crate::proto::scope::canonical;
use crate::store::{AddressSource, SavedAddress, SavedAddresses};
use rand::Rng;
use std::net::SocketAddr;

/// Microseconds in a second.
const SECOND: u64 = 1_000_000;

impl AddressBook {
    /// Converts the address book into the form that is saved to disk. It includes the bootstrap
    /// addresses, in case the node is restarted without them.
    pub(crate) fn to_saved(&self, anchors: Vec<SocketAddr>) -> SavedAddresses {
        let addresses = self.entries.iter().map(|(address, entry)| SavedAddress {
            address: *address,
            node: entry.node,
            source: entry.origin.clone(),
            seen: entry.seen.0 / SECOND,
            since: entry.added_at.0 / SECOND,
            tried: entry.tried,
            attempts: entry.attempts,
            successes: entry.successes,
        });
        SavedAddresses { anchors, addresses: addresses.collect(), ..SavedAddresses::default() }
    }

    /// Loads saved addresses into the book, under the usual limits, since another program may have
    /// written them. With `anchors`, the peers of the previous run are dialed first.
    pub(crate) fn restore(&mut self, saved: &SavedAddresses, anchors: bool, now: Time) {
        // Tried addresses go first. Each enters as a new one and is promoted at once, so it takes
        // up its source's share only for a moment.
        let addresses = saved.addresses.iter().take(MAX_BOOK_ADDRESSES);
        let tried = addresses.clone().filter(|address| address.tried);
        let new = addresses.filter(|address| !address.tried);
        for address in tried.chain(new) {
            self.restore_address(address, now);
        }
        // Promotions beyond the limits have scheduled liveness tests, but no address has answered
        // in this run, so none may replace another.
        self.challenges.clear();
        self.drop_stale(now);

        if anchors {
            for anchor in saved.anchors.iter().take(ANCHORS) {
                self.restore_anchor(canonical(*anchor), now);
            }
        }
        self.changed = !saved.anchors.is_empty();
    }

    fn restore_address(&mut self, saved: &SavedAddress, now: Time) {
        let address = canonical(saved.address);
        if self.entries.contains_key(&address) || !self.is_usable(address) {
            return;
        }

        let seen = Time(saved.seen.saturating_mul(SECOND)).min(now);
        let order = self.rng.next_u64();
        let mut entry = AddressEntry::new(saved.node, saved.source.clone(), seen, now, order);
        entry.added_at = Time(saved.since.saturating_mul(SECOND)).min(now);
        entry.attempts = saved.attempts;
        entry.successes = saved.successes.min(saved.attempts);

        let is_admitted = self.admit(address, entry, false);
        if is_admitted && saved.tried {
            self.promote(address);
        }
    }

    /// Queues a peer of the previous run to be dialed first, and adds its address if that is
    /// missing.
    fn restore_anchor(&mut self, anchor: SocketAddr, now: Time) {
        if !self.entries.contains_key(&anchor) && self.is_usable(anchor) {
            let order = self.rng.next_u64();
            let entry = AddressEntry::new(None, AddressSource::Own, now, now, order);
            self.admit(anchor, entry, true);
        }
        if self.entries.get(&anchor).is_some_and(|entry| !entry.bootstrap) {
            self.anchors.push(anchor);
        }
    }

    /// Returns whether a peer can be saved as an anchor, to be redialed first after a restart.
    /// Bootstrap addresses can't, since they are dialed first anyway.
    pub(crate) fn may_anchor(&self, address: SocketAddr, node: &NodeId) -> bool {
        self.entry(&address)
            .is_some_and(|entry| !entry.bootstrap && entry.node.as_ref() == Some(node))
    }
}
