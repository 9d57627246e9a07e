//! Timers as data.
//!
//! Timers are one ordered set, from which the driver learns when to call again.
//!
//! The handler of a timer checks whether its condition still holds. Timers for answers that usually
//! arrive in time are [cancelled](Timers::cancel), because a needless call would cost more.

use super::feed::{AnnouncementStage, Feed};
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
    /// Checks whether any pong is overdue.
    Pong,
    /// Deadline of the answer to this request for headers.
    Headers(ConnectionId, u64),
    /// Deadline of a body requested from this peer.
    Body(BlockId, ConnectionId),
    /// Deadline of a body that this peer announced and did not send in time.
    OverdueBlock(BlockId, ConnectionId),
    /// Resumes block requests once the download rate limit allows them again.
    Downloads,
    /// Checks whether any requested parts of a state snapshot are late.
    StateParts,
    /// Checks the timeouts of requests for announced items, and requests more of them.
    Fetch(Feed),
    /// Sends the batch of new transactions to peers.
    Announce,
    /// Announces items to the peers that did not get them in full.
    AnnounceLate(Feed, AnnouncementStage),
    /// Dials any address that is due.
    Dial,
    /// Requests addresses from peers.
    Exchange,
    /// Opens a feeler connection, which tests whether a known address answers.
    Feeler,
    /// Saves the address book.
    SaveAddresses,
    /// Sends queued announcements of addresses.
    AddressGossip,
    /// Queries the DNS seeds if necessary.
    Seeds,
    /// Resolves the names of peers that are not connected.
    Hosts,
    /// Refreshes the Kademlia routing table.
    Lookup,
    /// Deadline of the answer to the `FindNode` with this nonce.
    FindNode(u64),
    /// Deadline of an inbound query connection.
    InboundQuery(ConnectionId),
    /// End of a node id's ban.
    Unban(NodeId),
    /// End of an IP address's ban.
    UnbanAddress(IpAddr),
    /// Checks whether the miner should start, stop, or mine a block to lower the difficulty.
    Mine,
    /// Rebuilds the mining template with the newest transactions.
    Template,
    /// Removes old transactions from the mempool.
    ExpireMempool,
    /// A timer set by a custom protocol, with the protocol's index and its own id for the timer.
    Protocol(usize, u64),
    /// The deadline for the delivery receipt with the given number.
    Receipt(u64),
    /// Retries writing the unconfirmed blocks after the store has failed.
    StoreRetry,
    /// Emits the periodic report of the given counters.
    Report(Counters),
    /// Checks whether the chain has stalled.
    ChainStall,
    /// Wakes the node for periodic maintenance, so that synchronization goes on even if nothing
    /// arrives.
    Maintenance,
    /// Checks whether the download of the next block to validate has stalled.
    DownloadStall,
    /// Announces payments again that are still in no block.
    Reannounce,
    /// Requests reachability checks and introductions for NAT traversal, if they are due.
    Traversal,
    /// The start or the deadline of the hole punching attempt with the given number.
    Punch(u64),
    /// Resolves the name that the node announces.
    AnnouncedName,
    /// Delivers the messages that protocols have sent to their own node.
    OwnMessages,
    /// The deadline for the next ping of a peer whose pings this node relies on.
    ExpectedPing(ConnectionId),
    /// Sends any mempool poll or repeated announcement that is due.
    Repair,
    /// Announces how far the node has caught up.
    Share,
    /// Offers a large block to the next peer.
    Turn,
    /// Stores the blocks that a catch-up has collected.
    Store,
    /// Reads the blocks again that the store has failed to read.
    ReadRetry,
    /// Sends queued gossip items, if the uplink has room.
    SendQueued,
    /// Gives up the published messages whose pieces have stopped arriving.
    ExpirePieces,
    /// Continues with the blocks that this peer has requested, if its outbox has room.
    Upload(ConnectionId),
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

    /// Cancels every pending instance of a timer, whatever time it is set for.
    pub(super) fn cancel_all(&mut self, timer: Timer) {
        self.queue.retain(|(_, set)| *set != timer);
        self.update_next();
    }

    fn update_next(&mut self) {
        self.next = self.queue.first().map(|(at, _)| *at);
    }

    /// Returns when the first timer is due, or [`Time::MAX`] if there is none.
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

    /// Detects that this node was suspended, which shows as a timer overdue by more than
    /// `tolerance`. Postpones all timers by the length of that pause and returns it.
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
        timers.set(Time(20), Timer::ChainStall);
        timers.set(Time(10), Timer::Dial);
        assert_eq!(timers.next(), Time(10));
        assert_eq!(timers.pop_due(Time(9)), None);
        assert_eq!(timers.pop_due(Time(20)), Some(Timer::Dial));
        assert_eq!(timers.pop_due(Time(20)), Some(Timer::ChainStall));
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
        timers.set(Time(2_000_000), Timer::ChainStall);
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
