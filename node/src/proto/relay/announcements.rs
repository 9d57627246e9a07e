//! How peers learn of new transactions.
//!
//! In the mixed mode, a few peers get them in full, and the others get their ids seconds later; `pushers` has that rule. The two other
//! modes treat all peers alike. A peer that is catching up gets nothing.
//!
//! Transactions and ids are queued for each peer, and leave in batches, when a timer fires. In the mixed mode, the first ones after a
//! pause leave at once.

use super::Relay;
use crate::chain::{Hash256, Mempool, Transaction, TxId};
use crate::proto::config::RelayMode;
use crate::proto::context::Context;
use crate::proto::limits::{LATE_ANNOUNCEMENT, SEEN_IDS, TRANSACTIONS_BYTES};
use crate::proto::payments::Origin;
use crate::proto::peers::{Peer, Peers};
use crate::proto::pushers::{Audience, Feed, Route};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Message};
use rand::RngExt;
use std::time::Duration;

/// How a new transaction reaches a peer. `None` if the peer takes no transactions.
fn route(peer: &Peer, mode: RelayMode, origin: Origin, now: Time) -> Option<Route> {
    if !relays(peer) {
        return None;
    }
    let audience = if origin == Origin::Peer { Audience::Willing } else { Audience::All };
    Some(match mode {
        RelayMode::Push => Route::InFull,
        RelayMode::Announce => Route::Id,
        RelayMode::Mixed => Feed::Transactions.route(peer, audience, now),
    })
}

/// When the queues of the peers are sent next.
#[derive(Clone, Copy)]
pub(super) enum Pace {
    /// No timer is set. In the mixed mode, a batch may leave from this time on.
    Idle { next_batch: Time },
    /// [`Timer::Announce`] is set, and sends whatever is queued until then.
    Collecting,
}

impl Relay {
    /// Sends or announces new transactions to all peers that do not have them.
    pub(super) fn announce(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool, ids: &[TxId], origin: Origin) {
        if ids.is_empty() {
            return;
        }
        let mode = cx.config.relay.mode();

        let queued = self.enqueue(peers, ids, mode, origin, cx.now);
        if peers.values().any(|peer| route(peer, mode, origin, cx.now) == Some(Route::LateId)) {
            self.announce_late(cx, ids);
        }
        if queued == 0 {
            return;
        }

        match self.pace {
            Pace::Idle { next_batch } if mode == RelayMode::Mixed && cx.now >= next_batch => {
                self.send_announcements(cx, peers, mempool);
            }
            Pace::Idle { .. } | Pace::Collecting => self.start_collecting(cx),
        }
    }

    /// Queues transactions for the peers that lack them, except on late routes. Returns the number of new entries in all queues.
    fn enqueue(&mut self, peers: &mut Peers, ids: &[TxId], mode: RelayMode, origin: Origin, now: Time) -> usize {
        let mut queued = 0;
        for id in ids {
            let mut holders = self.inventory.entry(*id, now);
            for (connection, peer) in peers.iter_mut() {
                let queue = match route(peer, mode, origin, now) {
                    Some(Route::InFull) => &mut peer.relay.transactions,
                    Some(Route::Id) => &mut peer.relay.announcements,
                    Some(Route::LateId) | None => continue,
                };
                if holders.add(*connection) {
                    queue.push(*id);
                    queued += 1;
                }
            }
        }
        queued
    }

    /// Announces transactions to one peer.
    pub(crate) fn announce_to(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, ids: &[TxId]) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        for id in ids {
            if self.inventory.entry(*id, cx.now).add(connection) {
                peer.relay.announcements.push(*id);
            }
        }
        if !peer.relay.announcements.is_empty() {
            self.start_collecting(cx);
        }
    }

    /// Sets the timer for the next batch, unless it is set.
    fn start_collecting(&mut self, cx: &mut Context) {
        let Pace::Idle { next_batch } = self.pace else { return };
        let wait = match cx.config.relay.mode() {
            RelayMode::Mixed => next_batch.since(cx.now),
            RelayMode::Push | RelayMode::Announce => cx.config.timing.announce,
        };
        cx.set_timer(wait, Timer::Announce);
        self.pace = Pace::Collecting;
    }

    /// Sends what was collected.
    pub(crate) fn on_announce_timer(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool) {
        self.pace = Pace::Idle { next_batch: cx.now };
        self.send_announcements(cx, peers, mempool);
    }

    /// Sends the queued transactions and announcements. Peers with the same ones share a message.
    fn send_announcements(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool) {
        if let Pace::Idle { next_batch } = &mut self.pace {
            *next_batch = cx.now + cx.config.push_delay();
        }

        let mut in_full = Batches::default();
        let mut announced = Batches::default();
        for (connection, peer) in peers.iter_mut().filter(|(_, peer)| peer.is_ready()) {
            in_full.take(&mut peer.relay.transactions, *connection);
            announced.take(&mut peer.relay.announcements, *connection);
        }
        for (ids, to) in in_full.0.iter().chain(&announced.0) {
            for id in ids {
                cx.report_relayed(Hash256(id.0), to);
            }
        }

        for (ids, to) in in_full.0 {
            // Some may have been mined meanwhile.
            let mut transactions = Vec::with_capacity(ids.len());
            transactions.extend(ids.iter().filter_map(|id| mempool.get(id).copied()));
            if cx.config.relay.mode() == RelayMode::Mixed {
                peers.probe(cx, &to, transactions.len() * Transaction::SIZE);
            }
            let most = TRANSACTIONS_BYTES / Transaction::SIZE;
            send_in_parts(cx, peers, to, transactions, most, |transactions| Message::Transactions { transactions });
        }
        for (ids, to) in announced.0 {
            peers.probe(cx, &to, 0);
            send_in_parts(cx, peers, to, ids, MAX_IDS, |ids| Message::Announce { ids });
        }
    }

    /// Announces transactions later to the peers that do not get them in full. By then, half of these have announced them first.
    fn announce_late(&mut self, cx: &mut Context, ids: &[TxId]) {
        if self.late.is_empty() {
            set_late_timer(cx);
        }
        self.late.extend(ids.iter().map(|id| (cx.now, *id)));
        let excess = self.late.len().saturating_sub(SEEN_IDS);
        self.late.drain(..excess);
    }

    pub(crate) fn on_late_timer(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool) {
        let waits = late_time(cx) / 2;
        let due = self.late.partition_point(|(accepted, _)| cx.now.since(*accepted) >= waits);
        for (_, id) in self.late.drain(..due) {
            let Some(mut holders) = self.inventory.holders(&id) else { continue };
            for (connection, peer) in peers.iter_mut().filter(|(_, peer)| relays(peer)) {
                if holders.add(*connection) {
                    peer.relay.announcements.push(id);
                }
            }
        }
        self.send_announcements(cx, peers, mempool);
        if !self.late.is_empty() {
            set_late_timer(cx);
        }
    }
}

/// Lists of transactions in sorted order, each with the peers that get it.
#[derive(Default)]
struct Batches(Vec<(Vec<TxId>, Vec<ConnectionId>)>);

impl Batches {
    /// Empties the queue of a peer.
    fn take(&mut self, queue: &mut Vec<TxId>, peer: ConnectionId) {
        if queue.is_empty() {
            return;
        }

        let ids = std::mem::take(queue);
        match self.0.binary_search_by(|(other, _)| other.cmp(&ids)) {
            Ok(place) => self.0[place].1.push(peer),
            Err(place) => self.0.insert(place, (ids, vec![peer])),
        }
    }
}

/// Sends a list in messages of at most `most` items. Nearly all lists fit into one, and aren't copied.
fn send_in_parts<T: Clone>(
    cx: &mut Context,
    peers: &mut Peers,
    to: Vec<ConnectionId>,
    items: Vec<T>,
    most: usize,
    message: fn(Vec<T>) -> Message,
) {
    if (1..=most).contains(&items.len()) {
        return peers.broadcast(cx, to, message(items));
    }
    for part in items.chunks(most) {
        peers.broadcast(cx, to.clone(), message(part.to_vec()));
    }
}

/// Whether a peer takes transactions.
fn relays(peer: &Peer) -> bool {
    peer.is_ready() && peer.capabilities.has(Capabilities::RELAY) && !peer.is_catching_up()
}

/// Time before transactions are announced to peers that do not get them in full; at most twice as long.
fn late_time(cx: &Context) -> Duration {
    LATE_ANNOUNCEMENT.max(cx.config.timing.announce * 3)
}

fn set_late_timer(cx: &mut Context) {
    // Random, so that usually only one of two peers announces.
    let after = cx.rng.random_range(late_time(cx)..late_time(cx) * 2);
    cx.set_timer(after, Timer::AnnounceLate);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::testing::Fixture;
    use crate::proto::{Config, Direction};

    #[test]
    fn only_the_mixed_mode_tells_peers_apart() {
        use Route::{Id, InFull, LateId};
        let mut fixture = Fixture::new(Config::default());
        let connection = fixture.add_peer(1, Direction::Inbound);
        let now = fixture.cx.now;
        let peer = fixture.peers.get_mut(&connection).unwrap();
        let modes = [RelayMode::Push, RelayMode::Announce, RelayMode::Mixed];
        let routes = |peer: &Peer, origin| modes.map(|mode| route(peer, mode, origin, now));

        assert_eq!(routes(peer, Origin::Peer), [InFull, Id, Id].map(Some), "an older node");

        peer.capabilities.0 |= Capabilities::ANNOUNCE_ONLY.0;
        assert_eq!(routes(peer, Origin::Peer), [InFull, Id, InFull].map(Some));

        peer.relay.push.announce_only = true;
        assert_eq!(routes(peer, Origin::Peer), [InFull, Id, LateId].map(Some));
        assert_eq!(routes(peer, Origin::User), [InFull, Id, InFull].map(Some));
        assert_eq!(routes(peer, Origin::Traffic), [InFull, Id, InFull].map(Some));

        peer.capabilities = Capabilities(0);
        assert_eq!(routes(peer, Origin::User), [None; 3]);
    }
}
