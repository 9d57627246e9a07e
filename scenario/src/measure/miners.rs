//! Who mined the blocks of the longest chain.

use rumormill_node::chain::BlockId;
use std::collections::BTreeMap;

/// Heights that are kept. No reorg is deeper.
const HEIGHTS: usize = 1_024;
/// Blocks that are kept, those on forks included.
const BLOCKS: usize = 4 * HEIGHTS;

/// The blocks of one miner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MinedBlocks {
    pub all: u64,
    pub on_main_chain: u64,
    /// Rewards and fees of those on the main chain, in the smallest unit.
    pub revenue: u64,
}

struct MinedBlock {
    parent: BlockId,
    miner: u32,
    reward: u64,
    /// Whether it was mined since the measures began.
    counts: bool,
}

/// Counts the blocks of each miner. Of two branches with the same length, the one that was first has the main chain.
#[derive(Default)]
pub struct Miners {
    blocks: BTreeMap<(u64, BlockId), MinedBlock>,
    /// The recent blocks of the main chain, by height.
    main_chain: BTreeMap<u64, BlockId>,
    pub counts: BTreeMap<u32, MinedBlocks>,
}

impl Miners {
    pub(super) fn on_mined(&mut self, id: BlockId, parent: BlockId, height: u64, node: u32, reward: u64) {
        // The first block is not mined. Whoever reports that could make a circle of blocks.
        if height == 0 || self.blocks.contains_key(&(height, id)) {
            return;
        }
        self.blocks.insert((height, id), MinedBlock { parent, miner: node, reward, counts: true });
        self.counts.entry(node).or_default().all += 1;
        if self.main_chain.last_key_value().is_none_or(|(highest, _)| height > *highest) {
            self.set_tip(height, id);
        }
        while self.blocks.len() > BLOCKS {
            self.blocks.pop_first();
        }
        while self.main_chain.len() > HEIGHTS {
            self.main_chain.pop_first();
        }
    }

    /// The blocks so far do not count.
    pub(super) fn restart(&mut self) {
        self.counts.clear();
        self.blocks.values_mut().for_each(|block| block.counts = false);
    }

    fn set_tip(&mut self, mut height: u64, mut id: BlockId) {
        while self.main_chain.get(&height) != Some(&id)
            && let Some(block) = self.blocks.get(&(height, id))
        {
            if block.counts {
                let count = self.counts.entry(block.miner).or_default();
                count.on_main_chain += 1;
                count.revenue = count.revenue.saturating_add(block.reward);
            }
            let replaced = self.main_chain.insert(height, id).and_then(|replaced| self.blocks.get(&(height, replaced)));
            if let Some(replaced) = replaced.filter(|replaced| replaced.counts)
                && let Some(count) = self.counts.get_mut(&replaced.miner)
            {
                count.on_main_chain -= 1;
                count.revenue = count.revenue.saturating_sub(replaced.reward);
            }
            (height, id) = (height.saturating_sub(1), block.parent);
        }
    }

    /// The height of the last block that two chains have in common, each given by the height and id of its tip.
    pub(crate) fn common_height(&self, mut first: (u64, BlockId), mut second: (u64, BlockId)) -> Option<u64> {
        while first != second {
            let higher = if first.0 >= second.0 { &mut first } else { &mut second };
            *higher = (higher.0.checked_sub(1)?, self.blocks.get(higher)?.parent);
        }
        Some(first.0)
    }

    /// Who mined the first block after the height `fork` in the chain that ends with `tip`.
    pub(crate) fn first_miner_above(&self, fork: u64, tip: BlockId) -> Option<u32> {
        let mut above = self.blocks.range((fork.checked_add(1)?, BlockId::default())..);
        let (&(top, _), mut block) = above.find(|((_, id), _)| *id == tip)?;
        for height in (fork + 1..top).rev() {
            block = self.blocks.get(&(height, block.parent))?;
        }
        Some(block.miner)
    }

    /// The part that these nodes mined of the chain that ends with `tip`. That differs from the main chain while a longer one is secret.
    pub(crate) fn share_up_to(&self, mut tip: (u64, BlockId), includes: impl Fn(u32) -> bool) -> Option<f64> {
        let mut all = self.chain_length();
        let mut theirs: u64 = self.counts.iter().filter(|(node, _)| includes(**node)).map(|(_, count)| count.on_main_chain).sum();

        while self.main_chain.get(&tip.0) != Some(&tip.1)
            && let Some(block) = self.blocks.get(&tip)
        {
            all += u64::from(block.counts);
            theirs += u64::from(block.counts && includes(block.miner));
            tip = (tip.0 - 1, block.parent);
        }

        let above_fork = self.main_chain.range(tip.0.saturating_add(1)..);
        for block in above_fork.filter_map(|(height, id)| self.blocks.get(&(*height, *id))).filter(|block| block.counts) {
            all -= 1;
            theirs -= u64::from(includes(block.miner));
        }
        (all > 0).then(|| theirs as f64 / all as f64)
    }

    pub(crate) fn parent(&self, height: u64, id: BlockId) -> Option<BlockId> {
        self.blocks.get(&(height, id)).map(|block| block.parent)
    }

    /// Whether a block was mined on top of the one with this height and id.
    pub(crate) fn has_child(&self, height: u64, id: BlockId) -> bool {
        let above = self.blocks.range((height.saturating_add(1), BlockId::default())..);
        above.take_while(|((own, _), _)| own - 1 == height).any(|(_, block)| block.parent == id)
    }

    /// The number of blocks of the main chain.
    pub fn chain_length(&self) -> u64 {
        self.counts.values().map(|count| count.on_main_chain).sum()
    }

    /// The part of all mined blocks that is not on the main chain.
    pub fn stale_rate(&self) -> Option<f64> {
        let all: u64 = self.counts.values().map(|count| count.all).sum();
        (all > 0).then(|| (all - self.chain_length()) as f64 / all as f64)
    }

    /// The part of the main chain that these nodes mined.
    pub fn share(&self, includes: impl Fn(u32) -> bool) -> Option<f64> {
        let length = self.chain_length();
        let counts = self.counts.iter().filter(|(node, _)| includes(**node));
        (length > 0).then(|| counts.map(|(_, count)| count.on_main_chain).sum::<u64>() as f64 / length as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u8) -> BlockId {
        BlockId([number; 32])
    }

    #[test]
    fn longer_branch_replaces_the_main_chain() {
        let mut miners = Miners::default();
        // n0 mines 1 and 2; n1 mines 3 to 5 on top of 1.
        for (block, parent, height, node) in [(1, 0, 1, 0), (2, 1, 2, 0), (3, 1, 2, 1), (4, 3, 3, 1), (5, 4, 4, 1)] {
            miners.on_mined(id(block), id(parent), height, node, 10 * height);
            miners.on_mined(id(block), id(parent), height, node, 10 * height);
        }
        assert_eq!(miners.counts[&0], MinedBlocks { all: 2, on_main_chain: 1, revenue: 10 });
        assert_eq!(miners.counts[&1], MinedBlocks { all: 3, on_main_chain: 3, revenue: 90 });
        assert_eq!(miners.stale_rate(), Some(0.2));
        assert_eq!(miners.share(|node| node == 1), Some(0.75));
    }

    #[test]
    fn secret_blocks_count_only_once_they_are_public() {
        let mut miners = Miners::default();
        // n0 mines 1 and 2; n1 mines 3 to 5 on top of 1.
        for (block, parent, height, node) in [(1, 0, 1, 0), (3, 1, 2, 1), (4, 3, 3, 1), (5, 4, 4, 1), (2, 1, 2, 0)] {
            miners.on_mined(id(block), id(parent), height, node, 0);
        }
        let share = |height, tip| miners.share_up_to((height, id(tip)), |node| node == 1);
        assert_eq!([share(0, 0), share(1, 1), share(2, 2), share(4, 5)], [None, Some(0.0), Some(0.0), Some(0.75)]);
        assert_eq!([1, 0].map(|fork| miners.first_miner_above(fork, id(5))), [Some(1), Some(0)]);
    }

    #[test]
    fn memory_is_limited() {
        let mut miners = Miners::default();
        for height in 1..=3 * BLOCKS as u64 {
            let id = |height: u64| BlockId(std::array::from_fn(|at| height.to_le_bytes()[at % 8]));
            miners.on_mined(id(height), id(height - 1), height, 0, 1);
        }
        assert_eq!((miners.blocks.len(), miners.main_chain.len()), (BLOCKS, HEIGHTS));
        assert_eq!(miners.counts[&0].on_main_chain, 3 * BLOCKS as u64);
        assert_eq!(miners.stale_rate(), Some(0.0));
    }
}
