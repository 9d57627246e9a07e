//! Polls the mempools of peers, which repairs any loss of a transaction, whatever its cause.
//!
//! The answer to `GetMempool` lists the transactions that the peer would mine next, so repeated
//! polls drain any backlog as it's mined. The node polls one peer at a time, the one that has
//! waited longest:
//!
//! | Peer | When it's due |
//! |---|---|
//! | One whose transactions the node knows it has missed | after the next block |
//! | Any other | in its turn, which comes later after a long answer with nothing new |
//!
//! Both kinds wait for the budget for repairs, which pays for the known ids in their answers.

use super::Relayer;
use crate::chain::{Mempool, TxId};
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, MEMPOOL_ANSWER, POLL_INTERVAL, POLL_PAUSE_PER_ID, POLL_PINGS, POLL_REPEAT,
};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Message};
use std::time::Duration;

/// The upload backlog, in sending time, above which the node answers mempool polls with an empty
/// list. The send queue alone never fills the uplink that far.
const LONGEST_BACKLOG: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(super) struct Polls {
    /// When the last routine mempool poll was sent. Only its answer delays the next one, so that no
    /// peer can keep the others from being polled.
    last_turn: Time,
    /// When the next routine mempool poll is due.
    next_turn: Time,
    /// The time from which peers' answers to mempool polls reflect the last block; `None` until an
    /// extra poll is needed.
    fresh_from: Option<Time>,
}

impl Polls {
    /// Returns whether a routine mempool poll is due, and `peer` hasn't listed its mempool
    /// recently.
    fn has_turn(&self, peer: &Peer, now: Time) -> bool {
        now >= self.next_turn && now.since(last_listing(peer)) >= POLL_REPEAT
    }

    /// Returns whether the peer is due for an extra poll, and hasn't had one since the last block.
    fn is_owed(&self, peer: &Peer, now: Time) -> bool {
        peer.relay.owed_polls > 0
            && self.fresh_from.is_some_and(|from| peer.relay.polled < from && from <= now)
    }
}

impl Relayer {
    /// Polls the mempool of the peer that is due, if there is one.
    pub(crate) fn poll_due(&mut self, cx: &mut Context, peers: &mut Peers) {
        let polls = &self.polls;
        let may_be_due = cx.now >= polls.next_turn || polls.fresh_from.is_some();
        if !may_be_due || !peers.has_repair_budget(cx.now) {
            return;
        }

        let due = peers
            .ready()
            .filter(|(_, peer)| polls.has_turn(peer, cx.now) || polls.is_owed(peer, cx.now));
        let able = due.filter(|(connection, _)| self.can_poll(peers, **connection, cx.now));
        if let Some((&connection, _)) = able.min_by_key(|(_, peer)| last_listing(peer)) {
            self.poll(cx, peers, connection);
        }
    }

    pub(super) fn poll(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        if self.polls.has_turn(peer, cx.now) {
            let (shortest, longest) = POLL_INTERVAL;
            self.polls.last_turn = cx.now;
            self.polls.next_turn =
                cx.now + cx.config.timing.ping.saturating_mul(POLL_PINGS).clamp(shortest, longest);
        }

        peer.relay.owed_polls = peer.relay.owed_polls.saturating_sub(1);
        peer.relay.polled = cx.now;
        peer.relay.listing_until = cx.now + ANSWER_TIMEOUT;
        peers.send_routine(cx, connection, Message::GetMempool { limit: MAX_IDS as u32 });
    }

    /// Schedules the pending extra mempool polls after a new block, since peers will then list
    /// other transactions.
    pub(super) fn poll_after_block(&mut self, cx: &mut Context, peers: &Peers) {
        if self.polls.fresh_from.is_none_or(|from| from <= cx.now)
            && peers.values().any(|peer| peer.relay.owed_polls > 0)
        {
            self.polls.fresh_from = Some(cx.now + MEMPOOL_ANSWER);
            cx.set_timer(MEMPOOL_ANSWER, Timer::Repair);
        }
    }

    /// Answers a peer's mempool poll. The list is empty while the uplink is backlogged, because all
    /// peers would fetch the same transactions here, and keep new ones from leaving. They get them
    /// from each other, or at a later poll.
    pub(crate) fn on_get_mempool(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &mut Mempool,
        from: ConnectionId,
        limit: usize,
    ) {
        let is_behind = cx.uplink.time_for(peers.uplink_backlog()) > LONGEST_BACKLOG;
        let ids = if is_behind { Vec::new() } else { self.best_ids(cx.now, mempool, limit) };
        peers.serve(cx, from, Message::Announce { ids });
    }

    /// Returns whether a peer supports mempool polls, and its link has room for one.
    fn can_poll(&self, peers: &Peers, connection: ConnectionId, now: Time) -> bool {
        let answers = |peer: &Peer| {
            peer.capabilities.has(Capabilities::RANGES)
                && peer.capabilities.has(Capabilities::RELAY)
        };
        peers.get(&connection).is_some_and(answers)
            && peers.may_repair(connection, now)
            && !self.gossip.fetcher.is_busy_with(connection)
    }

    /// Handles the answer to a mempool poll, which lists `ids` of which the node lacks `unknown`.
    /// The known ones count against the repair budget, and delay the next poll.
    pub(super) fn on_listing(
        &mut self,
        now: Time,
        peers: &mut Peers,
        mempool: &Mempool,
        from: ConnectionId,
        ids: &[TxId],
        unknown: usize,
    ) {
        let wasted = ids.len() - unknown;
        peers.charge_repair(from, wasted * size_of::<TxId>(), now);

        // Nothing marks a message as the answer, and ordinary announcements can arrive before it.
        // But those are short, while the answer is about as long as this node's own would be.
        let Some(peer) = peers.get_mut(&from) else { return };
        if 2 * ids.len() >= mempool.best_len(MAX_IDS) {
            peer.relay.listing_until = now;
        }
        if self.polls.last_turn == peer.relay.polled {
            self.polls.next_turn =
                self.polls.next_turn.max(self.polls.last_turn + POLL_PAUSE_PER_ID * wasted as u32);
        }
    }
}

/// Returns when a peer last listed its mempool: at the last poll, or else when it connected.
fn last_listing(peer: &Peer) -> Time {
    peer.relay.polled.max(peer.times.ready.unwrap_or_default())
}
