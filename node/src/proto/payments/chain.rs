//! Follows payments into the blocks of the main chain, and out of those that a reorg drops.

use super::review::{Spending, Spent};
use super::{Payments, is_own, key, keys};
use crate::chain::limits::LOAD_BATCH;
use crate::chain::{Block, BlockId, Ledger, Mempool, Payment, PaymentStatus, Reorg, Transaction, TxId};
use crate::proto::Output;
use crate::proto::context::Context;
use crate::proto::limits::RETURNED_PAYMENTS;
use std::collections::BTreeSet;
use std::sync::Arc;

impl Payments {
    /// The main chain has a new tip. `is_news`: the node is not far behind, so its user wants to hear of received coins.
    ///
    /// Returns the transactions that came back to the mempool, which have to be announced.
    pub(crate) fn on_new_tip(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        connected: &[Arc<Block>],
        reorg: Option<&Reorg>,
        is_news: bool,
    ) -> Vec<TxId> {
        if is_news {
            let account = cx.id.account();
            for transaction in transactions(connected).filter(|transaction| transaction.transfer.to == account) {
                self.follow_new(cx, transaction, PaymentStatus::Pending);
            }
        }
        if let Some(reorg) = reorg {
            self.unread.extend(&reorg.missing);
            self.load_unread(cx);
        }
        self.update(cx, ledger, mempool, connected, reorg.map_or(&[], |reorg| &reorg.disconnected))
    }

    /// Dropped blocks were read from the store. Returns the same as [`Payments::on_new_tip`].
    pub(crate) fn on_loaded(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        blocks: Vec<(BlockId, Option<Arc<Block>>)>,
    ) -> Vec<TxId> {
        self.loading = None;
        self.load_unread(cx);
        let dropped: Vec<_> = blocks.into_iter().filter_map(|(_, block)| block).collect();
        if transactions(&dropped).next().is_none() {
            return Vec::new();
        }
        // The blocks of the new branch were just validated, so they are in memory.
        let in_memory = (1..=ledger.tip().height).rev().map_while(|height| ledger.body(&ledger.at_height(height)?));
        self.update(cx, ledger, mempool, &in_memory.collect::<Vec<_>>(), &dropped)
    }

    /// Reads a few blocks at a time, because a deep reorg drops more than fit into memory.
    fn load_unread(&mut self, cx: &mut Context) {
        if self.loading.is_none() && !self.unread.is_empty() {
            let request = *self.loading.insert(cx.next_request());
            let ids = self.unread.drain(..self.unread.len().min(LOAD_BATCH)).collect();
            cx.out.push(Output::Load { request, ids });
        }
    }

    fn update(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        connected: &[Arc<Block>],
        dropped: &[Arc<Block>],
    ) -> Vec<TxId> {
        let returned: Vec<_> = transactions(dropped).copied().collect();
        mempool.tip_changed(&returned, ledger.state(), cx.now.as_millis());
        if !returned.is_empty() {
            self.follow_dropped(cx, mempool, connected, dropped);
        }
        let mut back: Vec<_> = returned.iter().map(Transaction::id).filter(|id| mempool.contains(id)).collect();
        let spent = self.spent_in(connected);
        back.extend(self.review(cx, ledger, mempool, &spent, !returned.is_empty()));
        back
    }

    /// Follows the payments of dropped blocks. If there are too many, those that the mempool does not hold come first.
    fn follow_dropped(&mut self, cx: &Context, mempool: &Mempool, connected: &[Arc<Block>], dropped: &[Arc<Block>]) {
        let adopted: BTreeSet<_> = transactions(connected).map(|transaction| &transaction.signature.0).collect();
        let mut payments = Vec::new();
        for block in dropped {
            let status = PaymentStatus::Confirmed { block: block.id(), height: block.header.height };
            payments.extend(block.transactions.iter().map(|transaction| (transaction, status)));
        }
        payments.sort_by_cached_key(|(transaction, _)| {
            let is_foreign = !is_own(cx, &new_payment(cx, transaction, PaymentStatus::Pending));
            (is_foreign, adopted.contains(&transaction.signature.0), mempool.contains(&transaction.id()))
        });
        payments.into_iter().for_each(|(transaction, status)| self.follow_new(cx, transaction, status));
    }

    /// Follows a payment without a report, unless it is followed already.
    fn follow_new(&mut self, cx: &Context, transaction: &Transaction, status: PaymentStatus) {
        let id = transaction.id();
        if self.unkept() < RETURNED_PAYMENTS && !self.entries.contains_key(&key(id, transaction)) {
            self.follow(id, new_payment(cx, transaction, status), cx.now);
        }
    }

    /// The transactions in these blocks that use the nonces of followed payments.
    fn spent_in<'a>(&self, blocks: &'a [Arc<Block>]) -> Spent<'a> {
        let mut spent = Spent::new();
        for block in blocks.iter().filter(|_| !self.entries.is_empty()) {
            let (id, height) = (block.id(), block.header.height);
            for transaction in &block.transactions {
                let (from, nonce) = (transaction.transfer.from, transaction.transfer.nonce);
                if self.entries.range(keys(from, nonce..=nonce)).next().is_some() {
                    spent.insert((from, nonce), Spending { transaction, block: id, height });
                }
            }
        }
        spent
    }
}

fn transactions(blocks: &[Arc<Block>]) -> impl Iterator<Item = &Transaction> {
    blocks.iter().flat_map(|block| &block.transactions)
}

fn new_payment(cx: &Context, transaction: &Transaction, status: PaymentStatus) -> Payment {
    Payment { transaction: *transaction, status, since: cx.now.as_millis(), is_kept: false, dropped_at: None }
}
