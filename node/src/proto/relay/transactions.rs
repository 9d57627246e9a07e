//! Relays transactions: takes them from peers, checks them, adds them to the mempool and passes
//! them on.

use super::Relayer;
use crate::chain::{Hash256, Header, Mempool, Transaction, TransactionError, TxId};
use crate::proto::config::RelayMode;
use crate::proto::context::Context;
use crate::proto::gossip::Arrival;
use crate::proto::limits::{BACKLOG_POLLS, TRANSACTIONS_BYTES, TRANSACTIONS_CHECKING};
use crate::proto::payments::{Origin, Payments};
use crate::proto::peer_data::Asked;
use crate::proto::peers::{Peers, Sender};
use crate::proto::{
    ConnectionId, Contribution, DropReason, Event, Misbehavior, Output, SubmitError, Time,
};
use crate::wire::limits::MAX_IDS;
use crate::wire::{Capabilities, Message};
use std::collections::BTreeSet;

/// Transactions whose signatures are being checked.
pub(super) struct Check {
    /// The peer that sent the transactions, or `None` if they were submitted to this node.
    sender: Option<Sender>,
    ids: Vec<TxId>,
    /// Whether all transactions of the message were requested from the sender.
    was_requested: bool,
}

/// What an announced transaction id tells this node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum News {
    /// The transaction is unknown.
    Transaction,
    /// The transaction is known, but the peer wasn't known to have it.
    Holder,
    Nothing,
}

impl Relayer {
    /// Handles a peer's announcement of transactions, and fetches the unknown ones.
    pub(crate) fn on_announce(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        connection: ConnectionId,
        ids: &[TxId],
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let is_poll_answer = cx.now < peer.relay.listing_until;

        let mut wanted = Vec::new();
        for id in ids {
            let hash = Hash256(id.0);
            let news = self.note_announced(mempool, connection, id, cx.now);
            let is_unknown = news == News::Transaction;

            // The answer to a poll repeats known ids by design, and doesn't make the connection
            // useful.
            if !is_poll_answer {
                if !is_unknown || self.gossip.fetcher.is_missing(&hash) {
                    cx.metrics.count_drop(DropReason::Duplicate);
                }
                if news != News::Nothing {
                    peer.note_use(cx.now);
                }
            }

            if !is_unknown {
                continue;
            }
            // Nodes that polled for expired transactions would hand them back to each other
            // forever.
            if !is_poll_answer || !mempool.has_expired(id) {
                wanted.push(hash);
            }
        }

        // A full list with something new suggests that the peer has more.
        if ids.len() >= MAX_IDS && !wanted.is_empty() {
            peer.relay.owed_polls = BACKLOG_POLLS;
        }
        if is_poll_answer {
            self.on_listing(cx.now, peers, mempool, connection, ids, wanted.len());
        }

        for id in wanted {
            self.gossip.fetcher.offer(peers, connection, id, cx.now);
        }
        self.gossip.fetcher.request(cx, peers, connection);
    }

    /// Records that a peer has an announced transaction, if this node knows it, and returns what
    /// was new.
    fn note_announced(
        &mut self,
        mempool: &Mempool,
        from: ConnectionId,
        id: &TxId,
        now: Time,
    ) -> News {
        let hash = Hash256(id.0);
        let is_new_holder = match self.gossip.inventory.holders(&hash) {
            Some(mut holders) => holders.add(from),
            None if mempool.contains(id) => self.gossip.inventory.entry(&hash, now).add(from),
            None => return News::Transaction,
        };
        if is_new_holder { News::Holder } else { News::Nothing }
    }

    /// Puts off the transactions that a peer offers while the node is catching up, and asks the
    /// peer to stop pushing them.
    pub(crate) fn postpone_transactions(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        self.missed_transactions = true;
        if let Some(peer) = peers.get_mut(&connection) {
            peer.relay.note_missed();
        }
        self.gossip.fetcher.remove_source(cx, peers, connection);
        self.gossip.pushers.suspend(cx, peers, connection);
    }

    /// Resumes transaction relay after a catch-up: polls the healthiest peer for missed
    /// transactions, and sends the `tip` to peers that are holding back new ones.
    pub(crate) fn resume_transactions(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        tip: &Header,
    ) {
        let able = peers.ready().filter(|(_, peer)| peer.capabilities.has(Capabilities::RANGES));
        let best =
            able.max_by_key(|(_, peer)| peer.health.score()).map(|(connection, _)| *connection);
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

    /// Sends requested transactions from the mempool, each once, however often the request names
    /// it.
    pub(crate) fn on_get_data(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &Mempool,
        connection: ConnectionId,
        ids: &[TxId],
    ) {
        if let Some(peer) = peers.get_mut(&connection) {
            // The peer has missed these transactions or is inviting this node to push, so it gets
            // later ones in full.
            peer.relay.push.announce_only = false;
        }
        let mut requested = BTreeSet::new();
        let mut found = Vec::new();
        let mut missing = Vec::new();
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

    /// Handles transactions from a peer, requested or pushed, and has the signatures of the new
    /// ones checked.
    pub(crate) fn on_transactions(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        transactions: &[Transaction],
    ) {
        let mut new = Vec::new();
        let mut check =
            Check { sender: peers.sender(connection), ids: Vec::new(), was_requested: true };
        for transaction in transactions {
            let id = transaction.id();
            let hash = Hash256(id.0);
            let was_requested =
                self.gossip.fetcher.on_item(peers, connection, &hash, Transaction::SIZE, cx.now);
            check.was_requested &= was_requested;

            let is_new = self.gossip.note_arrival(&hash, Some(connection), cx.now);
            if is_new {
                new.push(*transaction);
                check.ids.push(id);
            } else {
                cx.report_dropped(hash, connection, DropReason::Duplicate);
            }
        }

        // A batch counts as a duplicate if less than half of it is new. Under load, nearly every
        // batch has something new.
        if cx.config.relay.transactions == RelayMode::Mixed && new.len() * 2 < transactions.len() {
            self.gossip.pushers.on_duplicate(cx, peers, connection);
        }
        self.check(cx, check, new);
        self.gossip.fetcher.request(cx, peers, connection);
    }

    /// Has the signatures of transactions checked by the driver.
    fn check(&mut self, cx: &mut Context, check: Check, transactions: Vec<Transaction>) {
        if transactions.is_empty() {
            return;
        }
        if self.checking + transactions.len() > TRANSACTIONS_CHECKING {
            for id in check.ids {
                self.drop_unchecked(cx, id, check.sender.map(|sender| sender.connection));
            }
            return;
        }
        let request = cx.next_request();
        self.checking += check.ids.len();
        self.checks.insert(request, check);
        cx.out.push(Output::CheckTransactions { request, transactions });
    }

    /// Handles the results of signature checks: adds valid transactions to the mempool and
    /// announces them. Returns whether the mempool changed.
    pub(crate) fn on_checked(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        mempool: &mut Mempool,
        payments: &mut Payments,
        request: u64,
        results: Vec<(Transaction, Result<(), TransactionError>)>,
    ) -> bool {
        let Some(Check { sender, ids, was_requested }) = self.checks.remove(&request) else {
            return false;
        };
        self.checking -= ids.len();

        let from = sender.map(|sender| sender.connection);
        let origin = if from.is_some() { Origin::Peer } else { Origin::User };
        let mut accepted = Vec::new();
        for (id, transaction, result) in self.match_results(cx, ids, results, from) {
            if let Err(error) = result {
                reject(cx, id, error.into(), from);
                if let Some(sender) = sender {
                    peers.penalize_sender(cx, sender, Misbehavior::InvalidTransaction);
                }
                continue;
            }

            match payments.submit(cx, mempool, id, transaction, origin) {
                Ok(()) => {
                    cx.event(Event::TransactionAccepted { id, from });
                    accepted.push(id);
                    self.credit_sender(cx, peers, from, &transaction, was_requested);
                }
                Err(error) => {
                    self.note_rejection(mempool, id, transaction.transfer.from, &error, from);
                    reject(cx, id, error, from);
                }
            }
        }

        if let Some(connection) = from
            && !accepted.is_empty()
        {
            peers.reward(cx, connection, Contribution::Transactions(accepted.len()));
        }
        self.announce(cx, peers, mempool, &accepted, origin);
        !accepted.is_empty()
    }

    /// Pairs the results of a check with the `ids` that were checked. A driver leaves out a
    /// transaction whose check has panicked, and that one is dropped like any that can't be
    /// checked.
    fn match_results(
        &mut self,
        cx: &mut Context,
        ids: Vec<TxId>,
        results: Vec<(Transaction, Result<(), TransactionError>)>,
        from: Option<ConnectionId>,
    ) -> Vec<(TxId, Transaction, Result<(), TransactionError>)> {
        // Hashing is needed only if the positions don't correspond.
        let is_complete = results.len() == ids.len();
        let mut results = results.into_iter().peekable();

        let mut matched = Vec::with_capacity(ids.len());
        for id in ids {
            match results.next_if(|(transaction, _)| is_complete || transaction.id() == id) {
                Some((transaction, result)) => matched.push((id, transaction, result)),
                None => self.drop_unchecked(cx, id, from),
            }
        }
        matched
    }

    /// Drops a transaction that couldn't be checked, and forgets it, so that a later mempool poll
    /// brings it back.
    fn drop_unchecked(&mut self, cx: &mut Context, id: TxId, from: Option<ConnectionId>) {
        self.gossip.inventory.forget(&Hash256(id.0));
        reject(cx, id, SubmitError::Overloaded, from);
    }

    /// Credits a peer for being the first to deliver a transaction, when ranking pushers. Only
    /// accepted transactions count, so that a peer can't raise its share by sending junk.
    fn credit_sender(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: Option<ConnectionId>,
        transaction: &Transaction,
        was_requested: bool,
    ) {
        if cx.config.relay.transactions == RelayMode::Mixed
            && let Some(connection) = from
            && let Some(peer) = peers.get(&connection)
        {
            let is_its_own = peer.id.account() == transaction.transfer.from;
            self.gossip.pushers.on_first(
                cx,
                peers,
                connection,
                Arrival::new(was_requested, is_its_own),
            );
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
        self.gossip.note_arrival(&Hash256(id.0), None, cx.now);
        if let Err(error) = payments.submit(cx, mempool, id, transaction, origin) {
            self.note_rejection(mempool, id, transaction.transfer.from, &error, None);
            reject(cx, id, error, None);
            return false;
        }

        cx.event(Event::TransactionAccepted { id, from: None });
        self.announce(cx, peers, mempool, &[id], origin);
        true
    }

    /// Submits a transaction that was signed elsewhere.
    pub(crate) fn submit(&mut self, cx: &mut Context, transaction: Transaction) {
        let id = transaction.id();
        self.gossip.note_arrival(&Hash256(id.0), None, cx.now);
        self.check(
            cx,
            Check { sender: None, ids: vec![id], was_requested: false },
            vec![transaction],
        );
    }
}

/// Reports that a transaction was rejected.
fn reject(cx: &mut Context, id: TxId, reason: SubmitError, from: Option<ConnectionId>) {
    match from {
        Some(connection) => cx.report_dropped(Hash256(id.0), connection, reason.into()),
        None => cx.event(Event::TransactionRejected { id, reason }),
    }
}
