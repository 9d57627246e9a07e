//! How peers learn of new transactions.
//!
//! In the mixed mode, a few peers get them in full, and the others get their ids a little later;
//! `gossip` has that rule. The two other modes treat all peers alike. A peer that is catching up
//! gets nothing.
//!
//! New transactions leave in batches, when a timer fires. In the mixed mode, the first ones after a
//! pause leave at once.

use super::Relayer;
use crate::chain::{Hash256, Mempool, Transaction, TxId};
use crate::proto::config::RelayMode;
use crate::proto::context::Context;
use crate::proto::feed::{AnnouncementStage, Feed};
use crate::proto::gossip::{Audience, Deliveries, Item, Route};
use crate::proto::limits::TRANSACTIONS_BYTES;
use crate::proto::payments::Origin;
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::wire::Message;

/// The transactions that are sent next. [`Timer::Announce`] is set while there are any.
#[derive(Default)]
pub(super) struct Batch {
    transactions: Vec<(TxId, Origin)>,
    /// The earliest time at which the next batch of transactions may be sent, in the mixed relay
    /// mode.
    earliest: Time,
}

impl Relayer {
    /// Sends or announces new transactions to all peers that do not have them.
    pub(super) fn announce(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        ids: &[TxId],
        origin: Origin,
    ) {
        let is_collecting = !self.batch.transactions.is_empty();
        self.batch.transactions.extend(ids.iter().map(|id| (*id, origin)));
        if is_collecting || ids.is_empty() {
            return;
        }

        match cx.config.relay.transactions {
            RelayMode::Mixed if cx.now >= self.batch.earliest => {
                self.send_batch(cx, peers, mempool)
            }
            RelayMode::Mixed => cx.timers.set(self.batch.earliest, Timer::Announce),
            RelayMode::Push | RelayMode::Announce => {
                cx.set_timer(cx.config.batch_delay(), Timer::Announce)
            }
        }
    }

    /// Sends the collected transactions to the peers that still lack them.
    pub(crate) fn send_batch(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool) {
        let now = cx.now;
        let mut deliveries = Deliveries::default();
        // Transactions that have been mined since they were collected are left out.
        for (id, origin) in std::mem::take(&mut self.batch.transactions)
            .into_iter()
            .filter(|(id, _)| mempool.contains(id))
        {
            let item = Item {
                is_own: origin != Origin::Peer,
                ..Item::new(Hash256(id.0), Transaction::SIZE)
            };
            match cx.config.relay.transactions {
                RelayMode::Push => {
                    self.gossip.flood(peers, item, Route::InFull, now, &mut deliveries)
                }
                RelayMode::Announce => {
                    self.gossip.flood(peers, item, Route::Id, now, &mut deliveries)
                }
                RelayMode::Mixed => {
                    let audience = if item.is_own { Audience::All } else { Audience::Willing };
                    self.gossip.spread(
                        cx,
                        peers,
                        item,
                        |peer| Feed::Transactions.route(peer, audience, now),
                        &mut deliveries,
                    );
                }
            }
        }
        if !deliveries.is_empty() || self.gossip.has_queued() {
            self.batch.earliest = now + cx.config.push_delay();
        }
        self.deliver(cx, peers, mempool, deliveries);
    }

    /// Sends the transactions and ids that gossip has chosen.
    pub(crate) fn deliver(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        deliveries: Deliveries,
    ) {
        for (ids, to) in deliveries.in_full.into_groups() {
            push(cx, peers, mempool, &ids, &to);
        }
        for (ids, to) in deliveries.by_id.into_groups() {
            self.send_ids(cx, peers, &ids, &to);
        }
    }

    /// Sends a batch of late announcements, without the transactions that have been mined
    /// meanwhile.
    pub(crate) fn announce_late(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        stage: AnnouncementStage,
    ) {
        let due = self.gossip.on_late_timer(cx, peers, stage, &|id| mempool.contains(&TxId(id.0)));
        for (ids, to) in due.into_groups() {
            self.send_ids(cx, peers, &ids, &to);
        }
    }

    /// Announces transactions again that a peer may have missed.
    pub(crate) fn send_repeats(&mut self, cx: &mut Context, peers: &mut Peers, to: ConnectionId) {
        let ids = self.gossip.take_repeats(cx, peers, to);
        self.send_ids(cx, peers, &ids, &[to]);
    }

    fn send_ids(&self, cx: &mut Context, peers: &mut Peers, ids: &[Hash256], to: &[ConnectionId]) {
        for id in ids {
            cx.report_relayed(*id, to);
        }
        self.gossip.announce(cx, peers, ids, to);
    }

    /// Announces transactions to a new peer.
    pub(crate) fn announce_to(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        ids: &[TxId],
    ) {
        let ids = hashes(ids);
        for id in &ids {
            self.gossip.inventory.entry(id, cx.now).add(connection);
        }
        self.send_ids(cx, peers, &ids, &[connection]);
    }

    /// Announces transactions that came back to the mempool to the peers that are not known to have
    /// them.
    pub(crate) fn announce_returned(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        ids: &[TxId],
    ) {
        for id in ids {
            self.gossip.note_arrival(&Hash256(id.0), None, cx.now);
        }
        // The transactions were in a block, so most peers have them, and they spread like those of
        // a peer.
        self.announce(cx, peers, mempool, ids, Origin::Peer);
    }

    /// Queues transactions to be announced to all peers again, because these may have lost or
    /// rejected them.
    pub(crate) fn announce_again(&mut self, peers: &Peers, ids: &[TxId]) {
        let ids = hashes(ids);
        for (connection, _) in
            peers.iter().filter(|(_, peer)| Feed::Transactions.is_relayed_to(peer))
        {
            self.gossip.repeat(*connection, &ids);
        }
    }

    /// Handles a message that an outbox dropped, by announcing or requesting its transactions
    /// again.
    pub(crate) fn on_dropped(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        to: ConnectionId,
        message: &Message,
    ) {
        let mut ids = match message {
            Message::Transactions { transactions } => {
                transactions.iter().map(Transaction::id).collect()
            }
            Message::Announce { ids } => ids.clone(),
            Message::GetData { ids } => {
                return self.gossip.on_dropped_request(cx, peers, to, &hashes(ids));
            }
            _ => return,
        };
        ids.retain(|id| mempool.contains(id));
        self.gossip.repeat(to, &hashes(&ids));
    }
}

fn hashes(ids: &[TxId]) -> Vec<Hash256> {
    ids.iter().map(|id| Hash256(id.0)).collect()
}

/// Sends transactions of the mempool in full.
fn push(
    cx: &mut Context,
    peers: &mut Peers,
    mempool: &Mempool,
    ids: &[Hash256],
    to: &[ConnectionId],
) {
    for id in ids {
        cx.report_relayed(*id, to);
    }

    for part in ids.chunks(TRANSACTIONS_BYTES / Transaction::SIZE) {
        let mut transactions = Vec::with_capacity(part.len());
        transactions.extend(part.iter().filter_map(|id| mempool.get(&TxId(id.0)).copied()));
        // The part is empty if all of its transactions were mined while they were queued.
        if transactions.is_empty() {
            continue;
        }

        // Only the mixed mode adapts to what probes find.
        let message = Message::Transactions { transactions };
        if cx.config.relay.transactions == RelayMode::Mixed {
            peers.broadcast_probed(cx, to.to_vec(), message);
        } else {
            peers.broadcast(cx, to.to_vec(), message);
        }
    }
}
