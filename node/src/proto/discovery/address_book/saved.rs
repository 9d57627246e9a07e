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
            since: entry.since.0 / SECOND,
            tried: entry.tried,
            attempts: entry.attempts,
            successes: entry.successes,
        });
        SavedAddresses { anchors, addresses: addresses.collect(), ..SavedAddresses::default() }
    }

    /// Loads saved addresses into the book, under the usual limits, since another program may have
    /// written them. With `anchors`, the peers of the previous run are dialed first.
    pub(crate) fn restore(&mut self, saved: &SavedAddresses, anchors: bool, now: Time) {
        let kept = saved.addresses.iter().take(MAX_BOOK_ADDRESSES);
        // Tried ones first: they count against their source's limit only for a moment.
        for kept in kept.clone().filter(|kept| kept.tried).chain(kept.filter(|kept| !kept.tried)) {
            let address = canonical(kept.address);
            if self.entries.contains_key(&address) || !self.is_usable(address) {
                continue;
            }
            let seen = Time(kept.seen.saturating_mul(SECOND)).min(now);
            let order = self.rng.next_u64();
            let mut entry = AddressEntry::new(kept.node, kept.source.clone(), seen, now, order);
            entry.since = Time(kept.since.saturating_mul(SECOND)).min(now);
            entry.attempts = kept.attempts;
            entry.successes = kept.successes.min(kept.attempts);
            if self.admit(address, entry, false) && kept.tried {
                self.promote(address);
            }
        }
        // None of them was tested, so none has to be replaced.
        self.challenges.clear();
        self.drop_stale(now);
        if anchors {
            for anchor in saved.anchors.iter().take(ANCHORS).map(|anchor| canonical(*anchor)) {
                if !self.entries.contains_key(&anchor) && self.is_usable(anchor) {
                    let order = self.rng.next_u64();
                    self.admit(
                        anchor,
                        AddressEntry::new(None, AddressSource::Own, now, now, order),
                        true,
                    );
                }
                if self.entries.get(&anchor).is_some_and(|entry| !entry.bootstrap) {
                    self.anchors.push(anchor);
                }
            }
        }
        self.changed = !saved.anchors.is_empty();
    }

    /// Returns whether a peer can be saved as an anchor, to be redialed first after a restart.
    /// Bootstrap addresses can't, since they are dialed first anyway.
    pub(crate) fn may_anchor(&self, address: SocketAddr, node: &NodeId) -> bool {
        self.entry(&address)
            .is_some_and(|entry| !entry.bootstrap && entry.node.as_ref() == Some(node))
    }
}
