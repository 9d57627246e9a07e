//! Finds the payments of the node's account in old blocks, so that its dashboard still lists them
//! after a restart.
//!
//! The store has no index by account. The node reads the latest blocks that contain payments, a few
//! at a time and while it already runs.

use crate::chain::limits::LOAD_BATCH;
use crate::chain::{Block, BlockId, Ledger, PaymentStatus, transaction_root};
use crate::proto::context::Context;
use crate::proto::limits::{EARLIER_PAYMENTS, SEARCHED_BLOCKS, SEARCHED_PAYMENTS, SMALL_PAYMENT};
use crate::proto::{Event, Output};
use std::collections::VecDeque;
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct EarlierPayments {
    /// The blocks that remain to be searched for the node's earlier payments, the highest first.
    unread: VecDeque<BlockId>,
    /// The id of the pending store request for blocks to search for earlier payments.
    pub(crate) loading: Option<u64>,
    /// How many payments, of all accounts, the search has gone through so far.
    searched: usize,
    quota: ReportQuota,
}

/// How many more earlier payments may be reported. Small, automatic payments have a separate quota,
/// since a few minutes of them would otherwise hide all the others.
#[derive(Default)]
struct ReportQuota {
    small: usize,
    others: usize,
}

impl EarlierPayments {
    pub(super) fn start(&mut self, cx: &mut Context, ledger: &Ledger) {
        let no_transactions = transaction_root(&[]);
        let concerning = ledger.blocks_concerning(cx.id.account(), u64::MAX).map(|(_, id)| id);
        let with_payments = concerning
            .filter(|id| ledger.header(id).is_some_and(|header| header.tx_root != no_transactions));

        self.unread.extend(with_payments.take(SEARCHED_BLOCKS));
        self.quota = ReportQuota { small: EARLIER_PAYMENTS, others: EARLIER_PAYMENTS };
        self.load_next(cx);
    }

    pub(crate) fn on_loaded(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        blocks: &[(BlockId, Option<Arc<Block>>)],
    ) {
        for (id, block) in blocks {
            let Some(block) = block else { continue };
            self.searched += block.transactions.len();

            // Skip a block that a reorg has dropped since the search began.
            if ledger.at_height(block.header.height) == Some(*id) {
                report_own(cx, block, &mut self.quota);
            }
        }
        self.load_next(cx);
    }

    fn load_next(&mut self, cx: &mut Context) {
        if self.unread.is_empty()
            || self.quota.others == 0
            || self.searched >= SEARCHED_PAYMENTS
            || cx.stopping
        {
            *self = Self::default();
            return;
        }

        let request = *self.loading.insert(cx.next_request());
        let ids = self.unread.drain(..self.unread.len().min(LOAD_BATCH)).collect();
        cx.out.push(Output::Load { request, ids });
    }
}

/// Reports the node's payments in blocks that it downloaded after a long absence. The node doesn't
/// track the individual payments of such blocks.
pub(super) fn report_downloaded(cx: &mut Context, blocks: &[Arc<Block>]) {
    let mut quota = ReportQuota { small: 0, others: EARLIER_PAYMENTS };
    for block in blocks.iter().rev() {
        report_own(cx, block, &mut quota);
    }
}

fn report_own(cx: &mut Context, block: &Block, quota: &mut ReportQuota) {
    let account = cx.id.account();
    for transaction in block.transactions.iter().rev() {
        let transfer = transaction.transfer;
        let left =
            if transfer.amount <= SMALL_PAYMENT { &mut quota.small } else { &mut quota.others };
        if *left == 0 || (transfer.from != account && transfer.to != account) {
            continue;
        }

        *left -= 1;
        let status = PaymentStatus::Confirmed { block: block.id(), height: block.header.height };
        cx.event(Event::EarlierPayment { id: transaction.id(), transfer, status, is_kept: false });
    }
}
