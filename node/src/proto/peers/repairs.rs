//! The budget for repairs: the bytes that a node spends in case something was lost, and that
//! usually bring nothing new.
//!
//! Faults cause many repairs at once, just when the links are saturated. So they all share one
//! budget, and one peer can take half of it. Polls and repeated announcements wait for the budget.
//! Checks of a tip and requests to a second holder only count against it, because the first are
//! tiny, and the second must not be delayed.

use super::Peers;
use crate::proto::limits::{REPAIR_BURST, REPAIR_RATE};
use crate::proto::{ConnectionId, Time};
use std::time::Duration;

/// The burst allowance for repair traffic, as time: repairs wait while their debt takes at least
/// this long to pay off.
const CREDIT: Duration = Duration::from_secs(REPAIR_BURST / REPAIR_RATE);
/// The cap on the debt for repair traffic, so that one peer leaves at least a quarter of the node's
/// credit to the others. A debt can exceed the credit, because the cost of a poll is known only
/// afterwards.
const LARGEST_DEBT: Duration = Duration::from_secs(CREDIT.as_secs() * 3 / 2);
/// How many times more slowly a single peer's debt for repair traffic is paid off than the whole
/// node's.
const SHARES: u32 = 2;

/// A rate limiter for repair traffic (polls and repeats), stored as the time at which its past cost
/// is paid off. Unlike a token bucket, it also says who has waited longest.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RepairDebt(Time);

impl RepairDebt {
    fn has_credit(self, now: Time) -> bool {
        self.0.since(now) < CREDIT
    }

    /// Adds as much of `cost` to the repair traffic's rate-limit debt as fits under its cap, and
    /// returns the amount added.
    fn add(&mut self, cost: Duration, now: Time) -> Duration {
        let added = cost.min(LARGEST_DEBT.saturating_sub(self.0.since(now)));
        self.0 = self.0.max(now) + added;
        added
    }
}

/// Returns how long the rate limit on repair traffic takes to pay off `bytes`.
fn cost(bytes: usize) -> Duration {
    Duration::from_micros(bytes as u64 * 1_000_000 / REPAIR_RATE)
}

impl Peers {
    /// Charges `bytes` of repair traffic to both the peer's and the node's budget. What exceeds the
    /// peer's share isn't held against the other peers.
    pub(crate) fn charge_repair(&mut self, connection: ConnectionId, bytes: usize, now: Time) {
        let Some(peer) = self.connections.get_mut(&connection) else { return };
        let added = peer.repair_debt.add(cost(bytes) * SHARES, now);
        self.repair_debt.add(added / SHARES, now);
    }

    /// Charges a check of a peer's tip to the node's budget for repair traffic, but not to the
    /// peer's. One peer's checks are far below its share, and shouldn't move it back in the order
    /// in which peers get repairs.
    pub(crate) fn charge_tip_check(&mut self, bytes: usize, now: Time) {
        self.repair_debt.add(cost(bytes), now);
    }

    pub(crate) fn has_repair_budget(&self, now: Time) -> bool {
        self.repair_debt.has_credit(now)
    }

    /// Returns whether a peer has budget left for repair traffic, and its link isn't congested.
    pub(crate) fn may_repair(&self, connection: ConnectionId, now: Time) -> bool {
        let Some(peer) = self.get(&connection) else { return false };
        peer.is_ready() && peer.repair_debt.has_credit(now) && !peer.is_congested(now)
    }

    /// Returns the peers that have budget left for repair traffic, starting with the one whose debt
    /// is paid off first.
    pub(crate) fn in_repair_order(&self, now: Time) -> Vec<ConnectionId> {
        let mut order: Vec<_> = self
            .connections
            .keys()
            .copied()
            .filter(|connection| self.may_repair(*connection, now))
            .collect();
        order.sort_by_key(|connection| self.get(connection).map(|peer| peer.repair_debt));
        order
    }
}
