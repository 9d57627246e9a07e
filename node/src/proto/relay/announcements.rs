//! How peers learn of new transactions.
//!
//! At first, nodes send them in full to all peers. A node that gets them from more than a few peers asks the others to only announce
//! them. Over the links that remain, a transaction needs one latency per hop, and few copies are redundant. The announcements follow
//! later, for nodes that missed it.

use super::Relay;
use crate::chain::{Hash256, Mempool, Transaction, TxId};
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::limits::{FULL_LINKS, LATE_ANNOUNCEMENT, SEEN_IDS, TRANSACTIONS_BYTES};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Message};
use rand::RngExt;
use std::time::Duration;

impl Relay {
    /// Sends or announces new transactions to all peers that do not have them. Those that were submitted to this node (`is_own`) go
    /// to all peers in full, because nobody else has them.
    pub(super) fn announce(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool, ids: &[TxId], is_own: bool) {
        let (mixed, mut any, mut late) = (cx.config.relay.is_mixed(), false, false);
        for id in ids {
            let mut holders = self.inventory.entry(*id, cx.now);
            for (connection, peer) in peers.iter_mut().filter(|(_, peer)| relays(peer)) {
                // More bytes would only delay a slow peer, and the end of a dead connection.
                let is_slow = peer.ping.is_overdue(cx.now, LATE_ANNOUNCEMENT);
                if mixed && (is_slow || peer.relay.announce_only && !is_own) {
                    late = true;
                } else if holders.add(*connection) {
                    let in_full =
                        cx.config.relay.push_transactions || mixed && peer.capabilities.has(Capabilities::ANNOUNCE_ONLY);
                    let queue = if in_full { &mut peer.relay.transactions } else { &mut peer.relay.announcements };
                    queue.push(*id);
                    any = true;
                }
            }
        }
        if late {
            self.announce_late(cx, ids);
        }
        // Only what follows other announcements soon is collected.
        if any && mixed && !self.announcing && cx.now >= self.next_announcement {
            self.send_announcements(cx, peers, mempool);
        } else if any {
            self.schedule_announcements(cx);
        }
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
            self.schedule_announcements(cx);
        }
    }

    fn schedule_announcements(&mut self, cx: &mut Context) {
        if !self.announcing {
            self.announcing = true;
            let mixed = cx.config.relay.is_mixed();
            let wait = if mixed { self.next_announcement.since(cx.now) } else { cx.config.timing.announce };
            cx.set_timer(wait, Timer::Announce);
        }
    }

    /// Sends what was collected.
    pub(crate) fn on_announce_timer(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool) {
        self.announcing = false;
        self.send_announcements(cx, peers, mempool);
    }

    /// Sends the queued transactions and announcements. Peers with the same ones share a message.
    fn send_announcements(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool) {
        self.next_announcement = cx.now + cx.config.timing.announce;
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
            let most = TRANSACTIONS_BYTES / Transaction::SIZE;
            send_in_parts(cx, peers, to, transactions, most, |transactions| Message::Transactions { transactions });
        }
        for (ids, to) in announced.0 {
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

    /// A peer sent only transactions that this node has already.
    pub(super) fn on_copies(&self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        if peers.values().filter(|peer| peer.is_ready() && sends_in_full(peer)).count() > FULL_LINKS {
            self.decline_transactions(cx, peers, connection);
        }
    }

    /// Asks a peer to announce transactions instead of sending them.
    pub(crate) fn decline_transactions(&self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        let mixed = cx.config.relay.is_mixed();
        if let Some(peer) = peers.get_mut(&connection).filter(|peer| mixed && sends_in_full(peer)) {
            peer.relay.declined = true;
            peers.send(cx, connection, Message::AnnounceOnly);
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
    peer.is_ready() && peer.capabilities.has(Capabilities::RELAY)
}

/// Whether a peer sends new transactions without a request.
fn sends_in_full(peer: &Peer) -> bool {
    peer.capabilities.has(Capabilities::ANNOUNCE_ONLY) && !peer.relay.declined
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
