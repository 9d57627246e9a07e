//! Tracks payments into the blocks of the main chain, and out of those that a reorg drops.

use super::earlier::report_downloaded;
use super::review::{Spending, Spent};
use super::{Payments, TrackedPayment, is_own, key, new_payment};
use crate::chain::limits::LOAD_BATCH;
use crate::chain::{
    Block, BlockId, Ledger, Mempool, PaymentStatus, Reorg, Transaction, Transfer, TxId,
    transaction_root,
};
use crate::proto::Output;
use crate::proto::context::Context;
use crate::small_set::SmallSet;
use std::sync::Arc;

impl Payments {
    /// Updates the tracked payments for a new tip of the main chain. `is_recent` means that the
    /// node is not far behind, so its user wants to hear of single payments.
    ///
    /// Returns the transactions that came back to the mempool, which have to be announced.
    pub(crate) fn on_new_tip(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        connected: &[Arc<Block>],
        reorg: Option<&Reorg>,
        is_recent: bool,
    ) -> Vec<TxId> {
        if is_recent {
            self.track_connected(cx, mempool, connected);
        }

        if let Some(reorg) = reorg
            && !is_in_memory(ledger, reorg, connected)
        {
            // Read the dropped blocks first, because the new ones decide what becomes of their
            // payments.
            self.add_unread(ledger, &mut reorg.missing.iter().copied());
            self.read_main_chain(cx, ledger, reorg.fork_height + 1);
            if self.loading.is_some() {
                self.reorgs.begin(reorg.old_tip);
            }
        }
        let returned = self.update(
            cx,
            ledger,
            mempool,
            connected,
            reorg.map_or(&[], |reorg| &reorg.disconnected),
        );

        if cx.config.reports_transfers {
            if let Some(reorg) = reorg {
                self.lost_rewards.on_reorg(cx, ledger, reorg);
            }
            if !is_recent {
                report_downloaded(cx, connected);
            }
        }
        returned
    }

    /// Updates the tracked payments with blocks that were read from the store. `has_failed` means
    /// that a missing block may still exist.
    ///
    /// Returns the transactions that came back to the mempool, which have to be announced.
    pub(crate) fn on_loaded(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        blocks: Vec<(BlockId, Option<Arc<Block>>)>,
        has_failed: bool,
    ) -> Vec<TxId> {
        // Look in memory too, because a block that waits for a full disk is not in the store yet.
        let blocks: Vec<_> = blocks
            .into_iter()
            .map(|(id, block)| (id, block.or_else(|| ledger.body(&id))))
            .collect();
        self.lost_rewards.on_loaded(cx, &blocks);

        if has_failed {
            self.unreadable
                .extend(blocks.iter().filter(|(_, block)| block.is_none()).map(|(id, _)| *id));
        }
        self.loading = None;
        self.load_unread(cx);
        self.finish_reorgs_if_read();

        let is_main =
            |block: &Arc<Block>| ledger.at_height(block.header.height) == Some(block.id());
        let (mut main, dropped): (Vec<_>, Vec<_>) =
            blocks.into_iter().filter_map(|(_, block)| block).partition(is_main);
        if transactions(&dropped).next().is_none() {
            return self.on_old_blocks(cx, ledger, mempool, &main);
        }
        // The new branch decides what becomes of the dropped payments. Its blocks were just
        // validated, so most are still in memory.
        main.extend(
            (1..=ledger.tip().height)
                .rev()
                .map_while(|height| ledger.body(&ledger.at_height(height)?)),
        );
        self.update(cx, ledger, mempool, &main, &dropped)
    }

    /// Updates the tracked payments with blocks below the tip that were downloaded or read from the
    /// store. Returns the transactions that came back to the mempool.
    pub(crate) fn on_old_blocks(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        blocks: &[Arc<Block>],
    ) -> Vec<TxId> {
        let mut spent = self.spent_in(blocks);
        spent.retain(|_, spending| ledger.at_height(spending.height) == Some(spending.block));
        if spent.is_empty() { Vec::new() } else { self.review(cx, ledger, mempool, &spent, false) }
    }

    /// Retries the blocks that the store failed to read, now that it has recovered at least in
    /// part.
    pub(crate) fn read_again(&mut self, cx: &mut Context) {
        self.unread.extend(self.unreadable.drain(..));
        self.load_unread(cx);
    }

    /// Reads the blocks of the reorgs that an earlier run didn't finish.
    pub(super) fn resume_reorgs(&mut self, cx: &mut Context, ledger: &Ledger) {
        for mut id in self.reorgs.old_tips().to_vec() {
            let mut dropped = Vec::new();
            while let Some(header) =
                ledger.header(&id).filter(|header| ledger.at_height(header.height) != Some(id))
            {
                dropped.push(id);
                id = header.parent;
            }

            self.add_unread(ledger, &mut dropped.into_iter().rev());
            if let Some(fork) = ledger.header(&id) {
                self.read_main_chain(cx, ledger, fork.height + 1);
            }
        }
        self.finish_reorgs_if_read();
    }

    fn finish_reorgs_if_read(&mut self) {
        if self.loading.is_none() && self.unreadable.is_empty() {
            self.reorgs.finish_all();
        }
    }

    /// Starts reading the stored blocks of the main chain from a height on, to update the status of
    /// payments.
    pub(super) fn read_main_chain(&mut self, cx: &mut Context, ledger: &Ledger, from: u64) {
        let heights = from.max(ledger.first_kept_block())..=ledger.tip().height;
        let ids = heights.filter_map(|height| ledger.at_height(height));
        // A missing block is reviewed when it has been fetched.
        self.add_unread(ledger, &mut ids.filter(|id| ledger.has_body(id)));
        self.load_unread(cx);
    }

    /// Queues blocks to be read from the store, skipping those without transactions.
    fn add_unread(&mut self, ledger: &Ledger, ids: &mut dyn Iterator<Item = BlockId>) {
        let no_transactions = transaction_root(&[]);
        self.unread.extend(ids.filter(|id| {
            ledger.header(id).is_some_and(|header| header.tx_root != no_transactions)
        }));
    }

    /// Requests the next few queued blocks from the store. A deep reorg drops more than fit into
    /// memory at once.
    fn load_unread(&mut self, cx: &mut Context) {
        if self.loading.is_none() && !self.unread.is_empty() {
            let request = *self.loading.insert(cx.next_request());
            let ids = self.unread.drain(..self.unread.len().min(LOAD_BATCH)).collect();
            cx.out.push(Output::Load { request, ids });
        }
    }

    /// Starts tracking the node's own payments in new blocks, and the mempool transactions that
    /// lose their nonce to those blocks.
    fn track_connected(&mut self, cx: &Context, mempool: &Mempool, connected: &[Arc<Block>]) {
        let account = cx.id.account();
        for transaction in transactions(connected) {
            let Transfer { from, to, nonce, .. } = transaction.transfer;
            if from == account || to == account {
                self.track_if_new(cx, transaction, PaymentStatus::Pending);
            }
            if let Some((_, waiting)) = mempool.with_nonce(&from, nonce)
                && waiting != transaction
            {
                self.track_if_new(cx, waiting, PaymentStatus::Pending);
            }
        }
    }

    /// Updates the mempool and the tracked payments for blocks that have joined and left the main
    /// chain. Returns the transactions that came back to the mempool.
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
            self.track_dropped(cx, mempool, connected, dropped);
        }
        let mut back: Vec<_> =
            returned.iter().map(Transaction::id).filter(|id| mempool.contains(id)).collect();
        let spent = self.spent_in(connected);
        back.extend(self.review(cx, ledger, mempool, &spent, !returned.is_empty()));
        back
    }

    /// Starts tracking the payments of blocks that a reorg dropped. If there are too many, the
    /// node's own come first, then those that the new branch lacks, and then those that the mempool
    /// does not hold.
    fn track_dropped(
        &mut self,
        cx: &Context,
        mempool: &Mempool,
        connected: &[Arc<Block>],
        dropped: &[Arc<Block>],
    ) {
        for block in dropped {
            for transaction in &block.transactions {
                self.note_dropped(transaction, block.header.height);
            }
        }

        let adopted: SmallSet<_> =
            transactions(connected).map(|transaction| &transaction.signature.0).collect();
        let mut payments = Vec::new();
        for block in dropped {
            let status =
                PaymentStatus::Confirmed { block: block.id(), height: block.header.height };
            payments.extend(block.transactions.iter().map(|transaction| (transaction, status)));
        }
        payments.sort_by_cached_key(|(transaction, _)| {
            let is_foreign = !is_own(cx, &new_payment(cx, transaction, PaymentStatus::Pending));
            let is_on_new_branch = adopted.contains(&&transaction.signature.0);
            (is_foreign, is_on_new_branch, mempool.contains(&transaction.id()))
        });
        for (transaction, status) in payments {
            self.track_if_new(cx, transaction, status);
        }
    }

    /// Stores an already tracked payment whose block at this `height` was dropped. The node may
    /// know it only as pending, because a peer's copy can arrive before the block has been read.
    fn note_dropped(&mut self, transaction: &Transaction, height: u64) {
        let id = transaction.id();
        let Some(TrackedPayment { payment, .. }) = self.entries.get_mut(&key(id, transaction))
        else {
            return;
        };

        // The review checks whether the block of a confirmed payment is still on the main chain.
        let is_confirmed = matches!(payment.status, PaymentStatus::Confirmed { .. });
        if !is_confirmed && payment.dropped_at.is_none() {
            payment.dropped_at = Some(height);
            self.changes.payments.insert(id, Some(*payment));
        }
    }

    /// Returns the transactions in these blocks that use the nonces of tracked payments.
    fn spent_in<'a>(&self, blocks: &'a [Arc<Block>]) -> Spent<'a> {
        let mut spent = Spent::new();
        if self.entries.is_empty() {
            return spent;
        }

        for block in blocks {
            let id = block.id();
            let height = block.header.height;
            for transaction in &block.transactions {
                let transfer = &transaction.transfer;
                if self.with_nonce(transfer).next().is_some() {
                    spent.insert(
                        (transfer.from, transfer.nonce),
                        Spending { transaction, block: id, height },
                    );
                }
            }
        }
        spent
    }
}

/// Returns whether all blocks that a reorg has dropped or added are in memory. `connected` has the
/// added ones that are.
fn is_in_memory(ledger: &Ledger, reorg: &Reorg, connected: &[Arc<Block>]) -> bool {
    reorg.missing.is_empty() && connected.len() as u64 >= ledger.tip().height - reorg.fork_height
}

fn transactions(blocks: &[Arc<Block>]) -> impl Iterator<Item = &Transaction> {
    blocks.iter().flat_map(|block| &block.transactions)
}
