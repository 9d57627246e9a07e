//! Relays transactions: a peer announces their ids, the node requests them from one peer at a time, checks them, adds them to the
//! mempool and announces them to other peers.

use super::Relay;
use crate::chain::{Hash256, Header, Mempool, Transaction, TransactionError, TxId};
use crate::proto::config::RelayMode;
use crate::proto::context::Context;
use crate::proto::limits::{
    BACKLOG_POLLS, TRANSACTION_REQUEST, TRANSACTIONS_BYTES, TRANSACTIONS_CHECKING, TRANSACTIONS_IN_FLIGHT,
};
use crate::proto::payments::{Origin, Payments};
use crate::proto::peer_data::Asked;
use crate::proto::peers::{Peers, Sender};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Contribution, DropReason, Event, Misbehavior, Output, Requested, SubmitError, Time};
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Message};
use std::collections::BTreeSet;

impl Relay {
    /// A peer announces transactions. Requests the unknown ones. If one is requested from another peer already, remembers this
    /// one as a further sender.
    pub(crate) fn on_announce(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        connection: ConnectionId,
        ids: &[TxId],
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let is_listing = cx.now < peer.relay.listing_until;
        let mut unknown = 0;
        for id in ids {
            if let Some(is_news) = self.note_holder(mempool, id, connection, cx.now) {
                if !is_listing {
                    cx.metrics.count_drop(DropReason::Duplicate);
                }
                if !is_listing && is_news {
                    peer.note_use(cx.now);
                }
            } else if !(is_listing && mempool.has_expired(id)) {
                // Nodes that polled for expired transactions would hand them back to each other forever.
                peer.relay.offer(*id);
                unknown += 1;
            }
        }

        if ids.len() >= MAX_IDS && unknown > 0 {
            peer.relay.owed_polls = BACKLOG_POLLS;
        }
        if is_listing {
            self.on_listing(cx.now, peer, mempool, ids, unknown);
        }
        self.request_offered(cx, peers, mempool, connection);
    }

    /// A peer has a transaction. Returns whether that is news, or `None` if the transaction is unknown.
    fn note_holder(&mut self, mempool: &Mempool, id: &TxId, connection: ConnectionId, now: Time) -> Option<bool> {
        if let Some(mut holders) = self.inventory.holders(id) {
            return Some(holders.add(connection));
        }
        mempool.contains(id).then(|| self.inventory.entry(*id, now).add(connection))
    }

    /// Requests as many of a peer's announced transactions as its limit allows. It follows each of the peer's answers, so a slow link
    /// sets its own pace.
    pub(crate) fn request_offered(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool, connection: ConnectionId) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let mut wanted = Vec::new();
        while peer.relay.requested + wanted.len() < TRANSACTIONS_IN_FLIGHT
            && let Some(id) = peer.relay.offered.pop_front()
        {
            if self.note_holder(mempool, &id, connection, cx.now).is_none() {
                self.inventory.request(id, connection, cx.now + TRANSACTION_REQUEST);
                wanted.push(id);
            }
        }
        if peer.relay.offered.is_empty() {
            peer.relay.offered.shrink_to_fit();
        }
        send_request(cx, peers, connection, wanted);
    }

    /// A peer offers transactions while the node is catching up.
    pub(crate) fn postpone_transactions(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        self.missed_transactions = true;
        if let Some(peer) = peers.get_mut(&connection) {
            peer.relay.note_missed();
        }
        self.pushers.suspend(cx, peers, connection);
    }

    /// The node has caught up. It requests the transactions that it has missed from the healthiest peer, and shows its `tip` to those that
    /// hold back new ones.
    pub(crate) fn resume_transactions(&mut self, cx: &mut Context, peers: &mut Peers, tip: &Header) {
        let able = peers.ready().filter(|(_, peer)| peer.capabilities.has(Capabilities::RANGES));
        let best = able.max_by_key(|(_, peer)| peer.health.score()).map(|(connection, _)| *connection);
        let Some(connection) = best else { return };
        self.missed_transactions = false;

        let declined = peers
            .ready()
            .filter(|(_, peer)| peer.relay.push.asked == Asked::ToAnnounce)
            .map(|(connection, _)| *connection)
            .collect();
        peers.broadcast(cx, declined, Message::Headers { answer: false, headers: vec![*tip] });
        self.poll(cx, peers, connection);
    }

    /// A peer did not send a transaction in time.
    pub(crate) fn on_transaction_timer(&mut self, cx: &mut Context, peers: &mut Peers, id: TxId) {
        // Since the timer was set, the transaction may have been requested from another peer.
        if let Some((peer, deadline)) = self.inventory.requested(&id)
            && cx.now >= deadline
        {
            if let Some(peer) = peers.get_mut(&peer) {
                peer.note_request(false);
                peer.relay.note_missed();
            }
            self.request_elsewhere(cx, peers, id, peer);
        }
    }

    /// Requests a transaction that was requested from `failed` from another peer that has it.
    fn request_elsewhere(&mut self, cx: &mut Context, peers: &mut Peers, id: TxId, failed: ConnectionId) {
        let Some(request) = self.inventory.request_to(&id, failed) else { return };
        cx.timers.cancel(request.deadline, Timer::Transaction(id));
        if let Some(peer) = peers.get_mut(&failed) {
            peer.relay.requested = peer.relay.requested.saturating_sub(1);
        }
        request.holders.retain(|holder| *holder != failed);
        // The healthiest peer; of equal ones the first to announce it.
        let ready = |holder: &ConnectionId| peers.get(holder).filter(|peer| peer.is_ready());
        let scored = request.holders.iter().rev().filter_map(|holder| Some((ready(holder)?.health.score(), *holder)));
        match scored.max_by_key(|(score, _)| *score).map(|(_, holder)| holder) {
            Some(next) => {
                self.inventory.request(id, next, cx.now + TRANSACTION_REQUEST);
                send_request(cx, peers, next, vec![id]);
            }
            None => self.inventory.forget(&id),
        }
    }

    /// A connection was closed: what was requested over it is requested from other peers.
    pub(crate) fn release_requests(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        self.inventory.forget_holder(connection);
        let requested: Vec<_> = self.inventory.all_requested().copied().collect();
        for id in requested {
            self.request_elsewhere(cx, peers, id, connection);
        }
        self.pushers.invite_best(cx, peers);
    }

    /// Sends requested transactions from the mempool, each once, however often the request names it.
    pub(crate) fn on_get_data(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        connection: ConnectionId,
        ids: &[TxId],
    ) {
        if let Some(peer) = peers.get_mut(&connection) {
            // It has missed them or invites this node, so it gets later ones in full.
            peer.relay.push.announce_only = false;
        }
        let (mut requested, mut found, mut missing) = (BTreeSet::new(), Vec::new(), Vec::new());
        for id in ids.iter().filter(|id| requested.insert(**id)) {
            match mempool.get(id) {
                Some(transaction) => found.push(*transaction),
                None => missing.push(Hash256(id.0)),
            }
        }
        for batch in found.chunks(TRANSACTIONS_BYTES / Transaction::SIZE) {
            peers.serve(cx, connection, Message::Transactions { transactions: batch.to_vec() });
        }
        if !missing.is_empty() {
            peers.send(cx, connection, Message::NotFound { ids: missing });
        }
    }

    /// A peer does not have a transaction that it announced. The transaction may have been mined meanwhile, so this is not
    /// misbehavior.
    pub(crate) fn on_not_found(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, id: TxId) {
        self.request_elsewhere(cx, peers, id, connection);
    }

    pub(crate) fn on_transactions(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        transactions: &[Transaction],
    ) {
        let (mut new, mut ids) = (Vec::new(), Vec::new());
        for transaction in transactions {
            let id = transaction.id();
            if self.note_arrival(cx, peers, id, Some(connection)) {
                new.push(*transaction);
                ids.push(id);
            } else {
                cx.report_dropped(Hash256(id.0), connection, DropReason::Duplicate);
            }
        }
        // Under load, nearly every batch has something new.
        if cx.config.relay.mode() == RelayMode::Mixed && new.len() * 2 < transactions.len() {
            self.pushers.on_duplicate(cx, peers, connection);
        }
        self.check(cx, peers.sender(connection), new, ids);
    }

    /// A transaction arrived from a peer or was submitted. Returns whether it is new.
    fn note_arrival(&mut self, cx: &mut Context, peers: &mut Peers, id: TxId, from: Option<ConnectionId>) -> bool {
        let (request, is_new) = self.inventory.arrive(id, from, cx.now);
        if let Some((requested_from, deadline)) = request {
            cx.timers.cancel(deadline, Timer::Transaction(id));
            if let Some(peer) = peers.get_mut(&requested_from) {
                peer.relay.requested = peer.relay.requested.saturating_sub(1);
                if Some(requested_from) == from {
                    peer.note_request(true);
                    self.pushers.on_fetched(cx, peers, requested_from);
                }
            }
        }
        is_new
    }

    /// Has the signatures of transactions checked by the driver.
    fn check(&mut self, cx: &mut Context, sender: Option<Sender>, transactions: Vec<Transaction>, ids: Vec<TxId>) {
        if transactions.is_empty() {
            return;
        }
        if self.checking + transactions.len() > TRANSACTIONS_CHECKING {
            // This node is too slow. A poll brings them back.
            for id in ids {
                self.inventory.forget(&id);
                reject(cx, id, SubmitError::Overloaded, sender.map(|sender| sender.connection));
            }
            return;
        }
        let request = cx.next_request();
        self.checking += ids.len();
        self.checks.insert(request, (sender, ids));
        cx.out.push(Output::CheckTransactions { request, transactions });
    }

    /// Signatures were checked: valid transactions go into the mempool and are announced. Returns whether the mempool changed.
    pub(crate) fn on_checked(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &mut Mempool,
        payments: &mut Payments,
        request: u64,
        results: Vec<(Transaction, Result<(), TransactionError>)>,
    ) -> bool {
        let Some((sender, ids)) = self.checks.remove(&request) else { return false };
        self.checking -= ids.len();

        let from = sender.map(|sender| sender.connection);
        let origin = if from.is_some() { Origin::Peer } else { Origin::User };
        let mut accepted = Vec::new();
        for ((transaction, result), id) in results.into_iter().zip(ids) {
            match (result, sender) {
                (Ok(()), _) => match payments.submit(cx, mempool, id, transaction, origin) {
                    Ok(()) => {
                        cx.event(Event::TransactionAccepted { id, from });
                        accepted.push(id);
                        self.credit_sender(cx, peers, from, &transaction);
                    }
                    Err(error) => {
                        self.note_rejection(mempool, id, transaction.transfer.from, &error, from);
                        reject(cx, id, error, from);
                    }
                },
                (Err(error), _) => {
                    reject(cx, id, error.into(), from);
                    if let Some(sender) = sender {
                        peers.penalize_sender(cx, sender, Misbehavior::InvalidTransaction);
                    }
                }
            }
        }
        if let Some(connection) = from.filter(|_| !accepted.is_empty()) {
            peers.reward(cx, connection, Contribution::Transactions(accepted.len()));
        }
        self.announce(cx, peers, mempool, &accepted, origin);
        !accepted.is_empty()
    }

    /// Only accepted transactions count, so that a peer can't raise its share by sending junk.
    fn credit_sender(&mut self, cx: &mut Context, peers: &mut Peers, from: Option<ConnectionId>, transaction: &Transaction) {
        if cx.config.relay.mode() == RelayMode::Mixed
            && let Some(connection) = from
            && let Some(peer) = peers.get(&connection)
        {
            let is_its_own = peer.id.account() == transaction.transfer.from;
            self.pushers.on_first(cx, peers, connection, is_its_own);
        }
    }

    /// Adds a transaction that this node has signed to the mempool. Returns whether that succeeded.
    pub(crate) fn submit_own(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &mut Mempool,
        payments: &mut Payments,
        transaction: Transaction,
        origin: Origin,
    ) -> bool {
        let id = transaction.id();
        self.note_arrival(cx, peers, id, None);
        if let Err(error) = payments.submit(cx, mempool, id, transaction, origin) {
            self.note_rejection(mempool, id, transaction.transfer.from, &error, None);
            reject(cx, id, error, None);
            return false;
        }

        cx.event(Event::TransactionAccepted { id, from: None });
        self.announce(cx, peers, mempool, &[id], origin);
        true
    }

    /// Announces transactions that came back to the mempool to the peers that are not known to have them.
    pub(crate) fn announce_returned(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool, ids: &[TxId]) {
        // They were in a block, so most peers have them.
        self.announce(cx, peers, mempool, ids, Origin::Peer);
    }

    /// Sends transactions to all peers again, because these may have lost or rejected them.
    pub(crate) fn announce_again(&mut self, cx: &mut Context, peers: &mut Peers, mempool: &Mempool, ids: &[TxId]) {
        ids.iter().for_each(|id| self.inventory.forget_seen(id));
        self.announce(cx, peers, mempool, ids, Origin::User);
    }

    /// Submits a transaction that was signed elsewhere.
    pub(crate) fn submit(&mut self, cx: &mut Context, peers: &mut Peers, transaction: Transaction) {
        let id = transaction.id();
        self.note_arrival(cx, peers, id, None);
        self.check(cx, None, vec![transaction], vec![id]);
    }
}

fn send_request(cx: &mut Context, peers: &mut Peers, connection: ConnectionId, ids: Vec<TxId>) {
    if ids.is_empty() {
        return;
    }
    let Some(peer) = peers.get_mut(&connection) else { return };
    peer.relay.requested += ids.len();
    // It sends later ones in full.
    peer.relay.push.asked = Asked::ToPush;
    for id in &ids {
        cx.set_timer(TRANSACTION_REQUEST, Timer::Transaction(*id));
    }
    let request = if let [id] = ids[..] { Requested::Transaction(id) } else { Requested::Transactions(ids.len()) };
    cx.event(Event::RequestSent { connection, request });
    peers.send(cx, connection, Message::GetData { ids });
}

/// Reports that a transaction was rejected.
fn reject(cx: &mut Context, id: TxId, reason: SubmitError, from: Option<ConnectionId>) {
    match from {
        Some(connection) => cx.report_dropped(Hash256(id.0), connection, reason.into()),
        None => cx.event(Event::TransactionRejected { id, reason }),
    }
}
