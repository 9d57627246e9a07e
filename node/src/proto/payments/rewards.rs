//! Adds up the rewards that a reorg takes from the node's account.
//!
//! Headers tell whom each dropped block paid, however deep the reorg is. Its fees are in the body,
//! which may have to come from the store.

use crate::chain::{Block, BlockId, Ledger, Reorg, transaction_root};
use crate::proto::Event;
use crate::proto::context::Context;
use crate::small_set::SmallSet;
use std::sync::Arc;

/// The mining rewards lost in reorgs that can't be reported yet, because some of their fees are
/// still unknown.
#[derive(Default)]
pub(super) struct LostRewards(Vec<Loss>);

/// The mining rewards that one reorg took from the node's account. [`Event::RewardsLost`] describes
/// the fields.
#[derive(Default)]
struct Loss {
    depth: u64,
    fork_height: u64,
    blocks: u64,
    amount: u64,
    is_lower_bound: bool,
    has_more_work: bool,
    /// The dropped blocks whose fees still have to be read and added to the loss.
    unread: SmallSet<BlockId>,
}

impl LostRewards {
    /// Adds up the rewards that a reorg took from the node, and reports them once the fees are
    /// known.
    ///
    /// The caller reads the [missing](Reorg::missing) blocks anyway, and passes them to
    /// [`LostRewards::on_loaded`].
    pub(super) fn on_reorg(&mut self, cx: &mut Context, ledger: &Ledger, reorg: &Reorg) {
        let has_more_work = ledger.work(&reorg.old_tip) < Some(ledger.tip().work);
        let mut loss = Loss {
            depth: reorg.depth,
            fork_height: reorg.fork_height,
            has_more_work,
            ..Loss::default()
        };
        let account = cx.id.account();

        for block in reorg.disconnected.iter().filter(|block| block.header.miner == account) {
            loss.add_reward(ledger, block.header.stream);
            loss.add_fees(block);
        }

        let no_transactions = transaction_root(&[]);
        for id in &reorg.missing {
            let Some(header) = ledger.header(id).filter(|header| header.miner == account) else {
                continue;
            };
            loss.add_reward(ledger, header.stream);
            if header.tx_root != no_transactions {
                loss.unread.insert(*id);
            }
        }

        if loss.blocks > 0 {
            self.0.push(loss);
            self.report_complete(cx);
        }
    }

    pub(super) fn on_loaded(&mut self, cx: &mut Context, blocks: &[(BlockId, Option<Arc<Block>>)]) {
        for loss in &mut self.0 {
            for (id, block) in blocks {
                if !loss.unread.remove(id) {
                    continue;
                }
                match block {
                    Some(block) => loss.add_fees(block),
                    None => loss.is_lower_bound = true,
                }
            }
        }
        self.report_complete(cx);
    }

    fn report_complete(&mut self, cx: &mut Context) {
        for loss in self.0.extract_if(.., |loss| loss.unread.is_empty()) {
            let Loss { depth, fork_height, blocks, amount, is_lower_bound, has_more_work, .. } =
                loss;
            cx.event(Event::RewardsLost {
                depth,
                fork_height,
                blocks,
                amount,
                is_lower_bound,
                has_more_work,
            });
        }
    }
}

impl Loss {
    fn add_reward(&mut self, ledger: &Ledger, stream: u8) {
        let reward = ledger.spec().stream(stream).map_or(0, |stream| stream.reward);
        self.amount = self.amount.saturating_add(reward);
        self.blocks += 1;
    }

    fn add_fees(&mut self, block: &Block) {
        for transaction in &block.transactions {
            self.amount = self.amount.saturating_add(transaction.transfer.fee);
        }
    }
}
