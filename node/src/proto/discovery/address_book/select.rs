//! Selects the address to dial next.

use super::index::AddressKind;
use super::{AddressBook, ConnectionState};
use crate::chain::NodeId;
use crate::proto::Time;
use crate::proto::limits::{FAILURES_WEIGHED, SELECT_DRAWS};
use rand::seq::IndexedRandom;
use rand::{Rng, RngExt};
use std::net::SocketAddr;

/// A filter that says whether an address, with the node expected there, may be dialed.
pub(crate) type AddressFilter<'a> = &'a dyn Fn(SocketAddr, Option<&NodeId>) -> bool;

impl AddressBook {
    /// Removes and returns up to `most` anchors (peers of the previous run) that can be dialed.
    /// Anchors that can't are discarded along the way.
    pub(crate) fn take_anchors(
        &mut self,
        most: usize,
        wanted: AddressFilter<'_>,
    ) -> Vec<SocketAddr> {
        let mut taken = Vec::new();
        while taken.len() < most
            && let Some(anchor) = self.anchors.pop()
        {
            let known = self.entries.get(&anchor);
            if known.is_some_and(|entry| {
                entry.connection == ConnectionState::None && wanted(anchor, entry.node.as_ref())
            }) {
                taken.push(anchor);
            }
        }
        taken
    }

    /// Returns at most `most` bootstrap addresses that are due, those with the fewest failures
    /// first.
    pub(crate) fn due_bootstrap(
        &self,
        now: Time,
        most: usize,
        wanted: AddressFilter<'_>,
    ) -> Vec<SocketAddr> {
        let due = self.index.idle.bootstrap(now).filter_map(|address| {
            let entry = self.entries.get(&address)?;
            wanted(address, entry.node.as_ref()).then_some((entry.failures, address))
        });
        let mut due: Vec<_> = due.collect();
        due.sort();
        due.into_iter().take(most).map(|(_, address)| address).collect()
    }

    /// Selects an address for a connection: a tried or a new one with equal probability, at random
    /// among those that are due. Each failure in a row reduces the chance of an address by a third.
    pub(crate) fn choose(&mut self, now: Time, wanted: AddressFilter<'_>) -> Option<SocketAddr> {
        self.promote_due(now);
        let kinds = if self.rng.random_range(0..2) == 0 {
            [AddressKind::New, AddressKind::Tried]
        } else {
            [AddressKind::Tried, AddressKind::New]
        };
        kinds.into_iter().find_map(|kind| self.choose_of(kind, wanted))
    }

    /// Selects an address of one kind that is due to be dialed. Candidates are skipped at random
    /// according to their failures, and if all are skipped, the first of them is returned anyway.
    fn choose_of(&mut self, kind: AddressKind, wanted: AddressFilter<'_>) -> Option<SocketAddr> {
        let from = self.rng.next_u64();
        let mut passed_over = None;
        for address in self.index.idle.draw(kind, from).take(SELECT_DRAWS) {
            let Some(entry) = self.entries.get(&address) else { continue };
            if !wanted(address, entry.node.as_ref()) {
                continue;
            }

            // For each failure, the address must survive a draw with a chance of two in three.
            let draws = entry.failures.min(FAILURES_WEIGHED);
            let survives = (0..draws).all(|_| self.rng.random_range(0..3) > 0);
            if survives {
                return Some(address);
            }
            passed_over.get_or_insert(address);
        }
        passed_over
    }

    /// Selects an address for a feeler (probe connection): a tried address that is being tested for
    /// replacement, or else, with `new_too`, an untried one.
    pub(crate) fn choose_feeler(
        &mut self,
        now: Time,
        new_too: bool,
        wanted: AddressFilter<'_>,
    ) -> Option<SocketAddr> {
        self.promote_due(now);
        let is_due = |address: &&SocketAddr| {
            let idle = self.entries.get(*address).filter(|entry| {
                entry.connection == ConnectionState::None && entry.next_dial <= now
            });
            idle.is_some_and(|entry| wanted(**address, entry.node.as_ref()))
        };
        let challenged = self.challenges.keys().find(is_due).copied();
        if challenged.is_some() || !new_too {
            return challenged;
        }
        self.choose_of(AddressKind::New, wanted)
    }

    /// Selects an address that may be on the other side of a network partition. Half of the time,
    /// it's one that was unreachable after `since`.
    pub(crate) fn choose_extra(
        &mut self,
        now: Time,
        since: Time,
        wanted: AddressFilter<'_>,
    ) -> Option<SocketAddr> {
        let prefers_lost: bool = self.rng.random();

        let mut candidates = Vec::new();
        for (address, entry) in &self.entries {
            let is_due = entry.connection == ConnectionState::None && entry.next_dial <= now;
            // Bootstrap addresses count as lost too, because `choose` never returns them.
            let is_lost = entry.unreachable_at > since || entry.bootstrap;
            if is_due && is_lost && wanted(*address, entry.node.as_ref()) {
                candidates.push(*address);
            }
        }
        let lost = candidates.choose(&mut self.rng).copied();

        if prefers_lost && lost.is_some() { lost } else { self.choose(now, wanted).or(lost) }
    }

    fn promote_due(&mut self, now: Time) {
        let entries = &self.entries;
        self.index.idle.promote_due(now, |address| {
            entries.get(address).map(|entry| (entry.kind(), entry.order))
        });
    }

    /// Returns the earliest time after `now` at which another address becomes due for a dial.
    pub(crate) fn next_due(&self, now: Time) -> Option<Time> {
        self.index.idle.next(now)
    }

    /// Returns whether more addresses are due than one random search examines.
    pub(crate) fn has_more(&self) -> bool {
        self.index.idle.due_count(AddressKind::New) > SELECT_DRAWS
            || self.index.idle.due_count(AddressKind::Tried) > SELECT_DRAWS
    }

    /// Returns the addresses that are being dialed for a peer connection.
    pub(crate) fn dialed(&self) -> impl Iterator<Item = SocketAddr> + '_ {
        self.index.dialing.iter().copied()
    }

    /// Returns the id of the node that is expected at an address.
    pub(crate) fn node_at(&self, address: SocketAddr) -> Option<NodeId> {
        self.entry(&address)?.node
    }
}
