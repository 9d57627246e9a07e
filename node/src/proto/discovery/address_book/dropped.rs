//! Remembers removed addresses, because peers keep handing them back.

use super::entry::AddressEntry;
use crate::proto::Time;
use crate::proto::limits::{DROPPED_ADDRESSES, STALE_NEW};
use crate::small_map::SmallMap;
use std::net::SocketAddr;

/// The backoff state that an address had when it was removed from the address book.
struct BackOff {
    /// The time before which the removed address cannot be added again.
    until: Time,
    failures: u32,
    failing_since: Time,
    answered_at: Time,
}

#[derive(Default)]
pub(super) struct RemovedAddresses(SmallMap<SocketAddr, BackOff>);

impl RemovedAddresses {
    /// Remembers a removed address, and keeps it out of the book until its next dial would have
    /// been due.
    pub(super) fn insert(&mut self, address: SocketAddr, entry: &AddressEntry) {
        let AddressEntry { next_dial: until, failures, failing_since, answered_at, .. } = *entry;
        self.0.insert(address, BackOff { until, failures, failing_since, answered_at });
        if self.0.len() > DROPPED_ADDRESSES
            && let Some((&earliest, _)) = self.0.iter().min_by_key(|(_, back_off)| back_off.until)
        {
            self.0.remove(&earliest);
        }
    }

    pub(super) fn remove(&mut self, address: &SocketAddr) {
        self.0.remove(address);
    }

    pub(super) fn is_blocked(&self, address: &SocketAddr, now: Time) -> bool {
        self.0.get(address).is_some_and(|back_off| back_off.until > now)
    }

    /// Copies the backoff state that an address had when it was removed into its new entry.
    pub(super) fn resume(&self, address: &SocketAddr, entry: &mut AddressEntry) {
        if let Some(back_off) = self.0.get(address) {
            entry.failures = back_off.failures;
            entry.failing_since = back_off.failing_since;
            entry.answered_at = back_off.answered_at;
        }
    }

    /// Forgets the addresses that have been dead for so long that reports of them are ignored
    /// anyway.
    pub(super) fn expire(&mut self, now: Time) {
        self.0.retain(|_, back_off| now.since(back_off.until) <= STALE_NEW);
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}
