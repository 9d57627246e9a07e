//! Timers as data.
//!
//! Timers are one ordered set, from which the driver learns when to call again.
//!
//! The handler of a timer checks whether its condition still holds. Timers for answers that usually
//! arrive in time are [cancelled](Timers::cancel), because a needless call would cost more.

use super::feed::{Feed, Stage};
use super::{ConnectionId, Counters, Time};
use crate::chain::{BlockId, NodeId};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

/// What a timer is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// Deadline of a handshake.
    Handshake(ConnectionId),
    /// Pings all peers at once.
    Ping,
    /// A pong may be overdue.
    Pong,
    /// Deadline of the answer to this request for headers.
    Headers(ConnectionId, u64),
    /// Deadline of a body requested from this peer.
    Body(BlockId, ConnectionId),
    /// Deadline of a body that this peer announced and did not send in time.
    OverdueBlock(BlockId, ConnectionId),
    /// The limit of the bandwidth allows to request blocks again.
    Downloads,
    /// Some requested parts of a state may be late.
    StateParts,
    /// Checks on the announced items that are missing.
    Fetch(Feed),
    /// Sends the collected transactions.
    Announce,
    /// Announces items to the peers that did not get them in full.
    AnnounceLate(Feed, Stage),
    /// An address may be due for a dial.
    Dial,
    /// Requests addresses from peers.
    Exchange,
    /// Sends a feeler.
    Feeler,
    /// Saves the address book.
    SaveAddresses,
    /// Sends queued announcements of addresses.
    Gossip,
    /// Queries the DNS seeds if necessary.
    Seeds,
    /// Resolves the names of peers that are not connected.
    Hosts,
    /// Refreshes the routing table.
    Lookup,
    /// Deadline of the answer to the `FindNode` with this nonce.
    FindNode(u64),
    /// Deadline of an inbound query connection.
    InboundQuery(ConnectionId),
    /// End of a node id's ban.
    Unban(NodeId),
    /// End of an IP address's ban.
    UnbanAddress(IpAddr),
    /// The miner may start, stop, or lower the difficulty.
    Mine,
    /// The miner gets a template with the newest transactions.
    Template,
    /// Removes old transactions from the mempool.
    ExpireMempool,
    /// Timer of the custom protocol at a position.
    Protocol(usize, u64),
    /// The receipt with this number should have arrived.
    Receipt(u64),
    /// Stores unconfirmed blocks again.
    StoreRetry,
    /// Reports counters by itself.
    Report(Counters),
    /// The chain may have stalled.
    Stall,
    /// A synchronization goes on although nothing arrives.
    Maintenance,
    /// The block that is validated next may be late.
    Stalled,
    /// Announces payments again that are still in no block.
    Reannounce,
    /// Has the node's address checked, and asks for introductions, if that is due.
    Traversal,
    /// The moment or the deadline of this attempt at hole punching.
    Punch(u64),
    /// Resolves the name that the node announces.
    AnnouncedName,
    /// Delivers the messages that protocols have sent to their own node.
    OwnMessages,
    /// This peer should have pinged the node again.
    ExpectedPing(ConnectionId),
    /// A poll of a mempool or a repeated announcement may be due.
    Repair,
    /// Announces how far the node has caught up.
    Share,
    /// Offers a large block to the next peer.
    Turn,
    /// Stores the blocks that a catch-up has collected.
    Store,
    /// Reads the blocks again that the store has failed to read.
    ReadRetry,
    /// The uplink may have room for queued items.
    SendQueued,
}

#[derive(Default)]
pub(super) struct Timers {
    queue: BTreeSet<(Time, Timer)>,
    /// Time of the first timer. It is read much more often than it changes.
    next: Option<Time>,
}

impl Timers {
    pub(super) fn set(&mut self, at: Time, timer: Timer) {
        self.queue.insert((at, timer));
        self.next = Some(at.min(self.next()));
    }

    pub(super) fn cancel(&mut self, at: Time, timer: Timer) {
        self.queue.remove(&(at, timer));
        self.update_next();
    }

    /// Cancels a timer, however often and for whichever times it is set.
    pub(super) fn cancel_all(&mut self, timer: Timer) {
        self.queue.retain(|(_, set)| *set != timer);
        self.update_next();
    }

    fn update_next(&mut self) {
        self.next = self.queue.first().map(|(at, _)| *at);
    }

    /// Time of the first timer; [`Time::MAX`] if there is none.
    pub(super) fn next(&self) -> Time {
        self.next.unwrap_or(Time::MAX)
    }

    #[cfg(test)]
    pub(super) fn count(&self, timer: Timer) -> usize {
        self.queue.iter().filter(|(_, set)| *set == timer).count()
    }

    /// Removes and returns the next due timer.
    pub(super) fn pop_due(&mut self, now: Time) -> Option<Timer> {
        if self.next() > now {
            return None;
        }
        let (_, timer) = self.queue.pop_first()?;
        self.update_next();
        Some(timer)
    }

    /// If the first timer is overdue by more than `tolerance`, this node itself did not run.
    /// Postpones all timers by the length of that pause and returns it.
    pub(super) fn postpone_after_pause(
        &mut self,
        now: Time,
        tolerance: Duration,
    ) -> Option<Duration> {
        let pause = now.since(self.next());
        if pause <= tolerance {
            return None;
        }
        for (at, timer) in std::mem::take(&mut self.queue) {
            self.queue.insert((at + pause, timer));
        }
        self.update_next();
        Some(pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_fire_in_order_and_not_early() {
        let mut timers = Timers::default();
        timers.set(Time(20), Timer::Stall);
        timers.set(Time(10), Timer::Dial);
        assert_eq!(timers.next(), Time(10));
        assert_eq!(timers.pop_due(Time(9)), None);
        assert_eq!(timers.pop_due(Time(20)), Some(Timer::Dial));
        assert_eq!(timers.pop_due(Time(20)), Some(Timer::Stall));
        assert_eq!(timers.next(), Time::MAX);
    }

    #[test]
    fn cancelled_timer_does_not_fire() {
        let mut timers = Timers::default();
        timers.set(Time(10), Timer::Dial);
        timers.set(Time(20), Timer::Dial);
        timers.cancel(Time(10), Timer::Dial);
        timers.cancel(Time(15), Timer::Dial);
        assert_eq!(timers.next(), Time(20), "only the timer at this time");
    }

    #[test]
    fn pause_postpones_all_timers() {
        let mut timers = Timers::default();
        timers.set(Time(1_000_000), Timer::Dial);
        timers.set(Time(2_000_000), Timer::Stall);
        assert_eq!(timers.postpone_after_pause(Time(1_500_000), Duration::from_secs(1)), None);
        assert_eq!(timers.next(), Time(1_000_000), "half a second is within the tolerance");
        assert_eq!(
            timers.postpone_after_pause(Time(11_000_000), Duration::from_secs(1)),
            Some(Duration::from_secs(10))
        );
        assert_eq!(timers.next(), Time(11_000_000));
        assert_eq!(timers.pop_due(Time(11_000_000)), Some(Timer::Dial));
        assert_eq!(timers.pop_due(Time(11_000_000)), None, "the second timer is postponed as well");
        assert_eq!(timers.next(), Time(12_000_000));
    }
}
