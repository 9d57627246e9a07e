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

    /// The payments that the node follows, by payer and nonce: those of its users, those that a
    /// reorg took out of the chain, and some in the mempool.
    pub fn payments(&self) -> impl Iterator<Item = (TxId, &Payment)> {
        self.payments.iter()
    }

    /// The nonce for the next payment of an account, which replaces neither a transaction in the
    /// mempool nor a kept payment.
    pub fn next_nonce(&self, account: &AccountId) -> u64 {
        self.payments.next_nonce(&self.mempool, account)
    }

    /// The lowest fee that replaces a transfer and all others with its nonce that the node knows;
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

    /// Blocks from before the snapshot have arrived. They can hold the nonce of a followed payment.
    pub(super) fn on_history(&mut self, blocks: &[Arc<Block>]) {
        let returned =
            self.payments.on_old_blocks(&mut self.cx, &self.sync.ledger, &mut self.mempool, blocks);
        self.store(blocks);
        self.on_returned(&returned);
    }

    /// Transactions came back to the mempool.
    pub(super) fn on_returned(&mut self, ids: &[TxId]) {
        if !ids.is_empty() {
            self.relay.announce_returned(&mut self.cx, &mut self.peers, &self.mempool, ids);
            self.miner.on_new_transactions(&mut self.cx);
        }
    }

    /// Removes old transactions. Kept payments return at once.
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
