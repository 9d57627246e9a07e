//! The ranking of the members, by the blocks that they mined and then by their balance.

use crate::state::model::Standing;
use rumormill_node::chain::{AccountId, BlockId, NodeId};
use rumormill_node::proto;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The most blocks that one update of the class ranking counts, because the node is blocked during
/// the update. The rest are counted a second later.
const BLOCKS_PER_UPDATE: usize = 20_000;

/// Counts the blocks of each miner in a class. It uses the main chain of the dashboard's own node,
/// and ignores what the members report.
#[derive(Default)]
pub(super) struct Ranking {
    /// The id and miner of each block counted so far, in order of height, without the genesis
    /// block.
    chain: Vec<(BlockId, AccountId)>,
    counts: BTreeMap<AccountId, u64>,
}

impl Ranking {
    fn update(&mut self, state: &proto::State) {
        let ledger = state.ledger();

        // Take back the blocks that a reorg has removed from the main chain.
        while let Some((id, miner)) = self.chain.last()
            && ledger.at_height(self.chain.len() as u64) != Some(*id)
        {
            if let Some(count) = self.counts.get_mut(miner) {
                *count -= 1;
            }
            self.chain.pop();
        }

        for _ in 0..BLOCKS_PER_UPDATE {
            let Some(id) = ledger.at_height(self.chain.len() as u64 + 1) else { return };
            let Some(header) = ledger.header(&id) else { return };
            self.chain.push((id, header.miner));
            *self.counts.entry(header.miner).or_default() += 1;
        }
    }

    /// Ranks the class members by mined blocks and then by balance. `members` has the id and
    /// dashboard index of each.
    pub(super) fn places(
        &mut self,
        state: &proto::State,
        members: &[(NodeId, u32)],
    ) -> Vec<Standing> {
        self.update(state);
        let accounts = state.ledger().state();
        let standing = |(id, node): &(NodeId, u32)| {
            let account = id.account();
            let blocks = self.counts.get(&account).copied().unwrap_or(0);
            Standing {
                place: 0,
                node: *node,
                blocks,
                balance: accounts.get(&account).unwrap_or_default().balance,
            }
        };
        let mut places: Vec<_> = members.iter().map(standing).collect();
        places
            .sort_by_key(|standing| (Reverse((standing.blocks, standing.balance)), standing.node));

        // Members with the same blocks and balance share a place.
        let mut last = Standing::default();
        for (position, standing) in (1..).zip(&mut places) {
            let is_equal = (standing.blocks, standing.balance) == (last.blocks, last.balance)
                && last.place > 0;
            standing.place = if is_equal { last.place } else { position };
            last = *standing;
        }
        places
    }
}
