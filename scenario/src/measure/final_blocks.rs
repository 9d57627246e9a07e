//! Checks that the final blocks of all honest nodes are on one chain.

use super::BlockHistory;
use crate::limits::FINAL_HEIGHTS;
use rumormill_node::chain::BlockId;
use std::collections::BTreeMap;
use std::time::Duration;

/// A block that a node has made final.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FinalBlock {
    pub id: BlockId,
    pub height: u64,
    pub node: u32,
    pub at: Duration,
}

#[derive(Default)]
pub(super) struct FinalBlocks {
    /// The first final block at each height.
    by_height: BTreeMap<u64, FinalBlock>,
    /// The height of the highest block that two different nodes have made final.
    compared_height: Option<u64>,
}

impl FinalBlocks {
    /// Adds a block and its ancestors, which are final with it. Returns the earlier and the later
    /// block of a conflict, if there is one.
    pub(super) fn add(
        &mut self,
        mut block: FinalBlock,
        history: &BlockHistory,
    ) -> Option<[FinalBlock; 2]> {
        while !self.by_height.contains_key(&block.height) {
            self.by_height.insert(block.height, block);
            if self.by_height.len() > FINAL_HEIGHTS {
                self.by_height.pop_first();
            }
            block = FinalBlock {
                id: history.parent(block.height, block.id)?,
                height: block.height.checked_sub(1)?,
                ..block
            };
        }

        let first = *self.by_height.get(&block.height)?;
        if first.id != block.id {
            return Some([first, block]);
        }
        // Agreeing on the genesis block doesn't count as a comparison, since all nodes begin with
        // it.
        if first.node != block.node && block.height > 0 {
            self.compared_height = self.compared_height.max(Some(block.height));
        }
        None
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_height.is_empty()
    }

    pub(super) fn compared_height(&self) -> Option<u64> {
        self.compared_height
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::BlockRef;

    /// Blocks 1 to 3 are a chain, and 12 to 14 a branch on block 1. The last digit is the height.
    fn finalize(blocks: &[(u32, u8)]) -> (Option<[u8; 2]>, Option<u64>) {
        let id = |number: u8| BlockId([number; 32]);
        let mut history = BlockHistory::default();
        for (number, parent) in [(1, 0), (2, 1), (3, 2), (12, 1), (13, 12), (14, 13)] {
            let block = BlockRef {
                parent: id(parent),
                miner: 0,
                was_misbehaving: false,
                at: Duration::ZERO,
                arrivals: Vec::new(),
            };
            history.insert((u64::from(number % 10), id(number)), block, 0);
        }

        let mut all = FinalBlocks::default();
        let conflict = blocks.iter().find_map(|&(node, number)| {
            all.add(
                FinalBlock {
                    id: id(number),
                    height: u64::from(number % 10),
                    node,
                    at: Duration::ZERO,
                },
                &history,
            )
        });
        (conflict.map(|pair| pair.map(|block| block.id.0[0])), all.compared_height())
    }

    #[test]
    fn blocks_of_one_chain_agree_in_any_order() {
        assert_eq!(finalize(&[(0, 3), (1, 2)]), (None, Some(2)));
        assert_eq!(finalize(&[(0, 1), (1, 14)]), (None, Some(1)));
        assert_eq!(finalize(&[(0, 1), (0, 3)]), (None, None), "one node is compared with nobody");
    }

    #[test]
    fn conflict_is_found_between_different_heights() {
        assert_eq!(finalize(&[(0, 2), (1, 14)]).0, Some([2, 12]));
        assert_eq!(finalize(&[(0, 14), (1, 3)]).0, Some([13, 3]));
    }
}
