//! Lists the address book for users.

use super::entry::ConnectionState;
use super::{AddressBook, AddressEntry};
use crate::proto::{BookEntry, DialState, Time};
use std::cmp::Reverse;
use std::net::SocketAddr;

impl AddressBook {
    /// Lists at most `limit` address book entries: bootstrap addresses first, then those that have
    /// answered, and within each kind the most recently seen first.
    pub(crate) fn list(&self, now: Time, limit: usize) -> Vec<BookEntry> {
        let mut entries: Vec<_> = self.entries.iter().collect();
        entries.sort_by_key(|(_, entry)| Reverse((entry.bootstrap, entry.tried, entry.seen)));
        entries
            .into_iter()
            .take(limit)
            .map(|(address, entry)| describe(*address, entry, now))
            .collect()
    }
}

fn describe(address: SocketAddr, entry: &AddressEntry, now: Time) -> BookEntry {
    let age = |at: Time| (at > Time(0)).then(|| now.since(at));
    BookEntry {
        address,
        node: entry.node,
        source: (!entry.bootstrap).then(|| entry.origin.clone()),
        last_seen: age(entry.seen),
        has_answered: entry.successes > 0,
        last_success: age(entry.answered_at),
        failures: entry.failures,
        state: match entry.connection {
            ConnectionState::None => DialState::Idle(entry.next_dial.since(now)),
            ConnectionState::Dialing { .. } => DialState::Dialing,
            ConnectionState::Connected(_) => DialState::Connected,
        },
    }
}
