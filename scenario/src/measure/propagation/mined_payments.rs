//! Which blocks contain the payments that are still being traced. A payment that reaches a node
//! inside a block has arrived, but the node reports only the block.

use super::Propagation;
use rumormill_node::chain::{AccountId, BlockId, Transfer, TxId};
use rumormill_node::proto::Time;
use rumormill_node::util::id_prefix;
use std::collections::HashMap;

/// The least number of entries that are added between two prunings.
const PRUNING_INTERVAL: usize = 1_024;

// The maps are iterated only to prune them, so their order does not matter.
#[derive(Clone, Default)]
pub(in crate::measure) struct MinedPayments {
    /// The submitted payments by payer and nonce, because a miner reports transfers without ids.
    submitted: HashMap<(AccountId, u64), (TxId, Transfer)>,
    by_block: HashMap<BlockId, Vec<TxId>>,
    /// The number of entries in both maps at which those of finished traces are dropped.
    prune_at: usize,
}

impl MinedPayments {
    pub(super) fn on_submitted(&mut self, id: TxId, transfer: Transfer, payments: &Propagation) {
        self.prune(payments);
        self.submitted.insert((transfer.from, transfer.nonce), (id, transfer));
    }

    /// Records the content of a block. A traced payment whose nonce the block uses for another
    /// transfer can no longer be mined, so nodes stop waiting for it.
    pub(super) fn on_mined(
        &mut self,
        at: Time,
        block: BlockId,
        transfers: &[Transfer],
        payments: &mut Propagation,
    ) {
        self.prune(payments);
        let mut traced = Vec::new();
        for transfer in transfers {
            match self.submitted.get(&(transfer.from, transfer.nonce)) {
                Some((id, submitted)) if submitted != transfer => {
                    payments.abandon(id_prefix(&id.0), at);
                }
                Some((id, _)) if payments.trace(&id.0).is_some() => traced.push(*id),
                _ => {}
            }
        }
        if !traced.is_empty() {
            self.by_block.entry(block).or_insert(traced);
        }
    }

    /// Records that a block contains a traced payment.
    pub(super) fn add(&mut self, block: BlockId, payment: TxId) {
        let payments = self.by_block.entry(block).or_default();
        if !payments.contains(&payment) {
            payments.push(payment);
        }
    }

    pub(super) fn in_block(&self, block: &BlockId) -> &[TxId] {
        self.by_block.get(block).map_or(&[], Vec::as_slice)
    }

    fn prune(&mut self, payments: &Propagation) {
        if self.submitted.len() + self.by_block.len() < self.prune_at {
            return;
        }

        let is_traced = |id: &TxId| payments.trace(&id.0).is_some();
        self.submitted.retain(|_, (id, _)| is_traced(id));
        self.by_block.retain(|_, ids| ids.iter().any(is_traced));
        self.prune_at = 2 * (self.submitted.len() + self.by_block.len()) + PRUNING_INTERVAL;
    }
}
