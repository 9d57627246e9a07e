//! Signs the payments of the node's account, and passes on what returns to the mempool.

use super::State;
use crate::chain::{AccountId, Block, Payment, StoredPayments, Transfer, TxId};
use crate::proto::limits::MEMPOOL_EXPIRY_CHECK;
use crate::proto::payments::Origin;
use crate::proto::timers::Timer;
use std::sync::Arc;

impl State {
    /// Restores the payments and the mempool that an earlier run stored. Call it before
    /// [`State::start`](super::NodeBehavior::start).
    pub fn restore_payments(&mut self, stored: StoredPayments) {
        self.payments.restore(stored, self.cx.now);
    }

    /// Returns the payments that the node tracks, ordered by payer and nonce: those of its users,
    /// those that a reorg took out of the chain, and some in the mempool.
    pub fn payments(&self) -> impl Iterator<Item = (TxId, &Payment)> {
        self.payments.iter()
    }

    /// Returns the nonce for an account's next payment, which replaces neither a transaction in the
    /// mempool nor a payment that the node keeps for a user.
    pub fn next_nonce(&self, account: &AccountId) -> u64 {
        self.payments.next_nonce(&self.mempool, account)
    }

    /// Returns the lowest fee that replaces a transfer and all other known ones with its nonce, or
    /// `None` if a block has used the nonce.
    pub fn replacement_fee(&self, transfer: &Transfer) -> Option<u64> {
        let is_unspent = transfer.nonce
            >= self.sync.ledger.state().get(&transfer.from).unwrap_or_default().nonce;
        is_unspent.then(|| self.payments.replacement_fee(&self.mempool, transfer))
    }

    /// Pays from the node's account, by default with its next nonce.
    pub(super) fn transfer(
        &mut self,
        to: AccountId,
        amount: u64,
        fee: u64,
        nonce: Option<u64>,
        origin: Origin,
    ) {
        let from = self.cx.id.account();
        let nonce = nonce.unwrap_or_else(|| self.next_nonce(&from));
        let Self { cx, peers, mempool, payments, .. } = self;
        let transaction = Transfer { chain: cx.chain, from, to, amount, fee, nonce }.sign(&cx.keys);
        if self.relay.submit_own(cx, peers, mempool, payments, transaction, origin) {
            self.miner.on_new_transactions(cx);
        }
    }

    /// Signs generated transfers from before a restart again, and returns them to the mempool.
    pub(super) fn restore_transfers(&mut self, transfers: Vec<Transfer>) {
        let Self { cx, mempool, payments, .. } = self;
        let account = cx.id.account();
        let first_unspent = mempool.account(&account).nonce;

        let mut returned = Vec::new();
        for transfer in transfers {
            let is_taken = transfer.nonce < first_unspent
                || mempool.with_nonce(&account, transfer.nonce).is_some();
            if is_taken || transfer.from != account || transfer.chain != cx.chain {
                continue;
            }

            let transaction = transfer.sign(&cx.keys);
            let id = transaction.id();
            if payments.submit(cx, mempool, id, transaction, Origin::Traffic).is_ok() {
                returned.push(id);
            }
        }
        self.on_returned(&returned);
    }

    /// Stores downloaded blocks from before the snapshot, and checks whether they have used the
    /// nonce of a tracked payment.
    pub(super) fn on_history(&mut self, blocks: &[Arc<Block>]) {
        let returned =
            self.payments.on_old_blocks(&mut self.cx, &self.sync.ledger, &mut self.mempool, blocks);
        self.store(blocks);
        self.on_returned(&returned);
    }

    /// Announces the transactions that have returned to the mempool, and tells the miner about
    /// them.
    pub(super) fn on_returned(&mut self, ids: &[TxId]) {
        if !ids.is_empty() {
            self.relay.announce_returned(&mut self.cx, &mut self.peers, &self.mempool, ids);
            self.miner.on_new_transactions(&mut self.cx);
        }
    }

    /// Removes expired transactions from the mempool. Payments that the node keeps for its users
    /// return at once.
    pub(super) fn expire_mempool(&mut self) {
        self.mempool.expire(self.cx.now.as_millis());
        self.review_payments();
        self.cx.set_timer(MEMPOOL_EXPIRY_CHECK, Timer::ExpireMempool);
    }

    pub(super) fn announce_payments_again(&mut self) {
        let due = self.payments.take_due(self.cx.now, &self.mempool);
        self.relay.announce_again(&self.peers, &due);
        self.repair();
        self.review_payments();
    }

    fn review_payments(&mut self) {
        let returned = self.payments.refresh(&mut self.cx, &self.sync.ledger, &mut self.mempool);
        self.on_returned(&returned);
    }
}
