//! Who has mined how much of a chain.

use super::BlockRef;
use crate::measure::formulas::ratio;
use std::collections::BTreeMap;

#[derive(Clone, Copy, Default)]
struct Credit {
    blocks: u64,
    /// How many of the `blocks` the miner found while it was misbehaving.
    while_misbehaving: u64,
    /// The sum of a miner's rewards. It is wide enough never to saturate, so each reward can be
    /// subtracted again exactly.
    revenue: u128,
}

/// The blocks and revenue that each miner has contributed to a stretch of a chain.
#[derive(Clone, Default)]
pub(super) struct Credits {
    length: u64,
    /// Each miner's blocks and revenue, excluding the blocks of the warm-up.
    by_miner: BTreeMap<u32, Credit>,
}

impl Credits {
    pub(super) fn of_block(block: &BlockRef, reward: u64) -> Self {
        let credit = Credit {
            blocks: 1,
            while_misbehaving: block.was_misbehaving.into(),
            revenue: reward.into(),
        };
        Self { length: 1, by_miner: BTreeMap::from([(block.miner, credit)]) }
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.length += other.length;
        for (miner, credit) in other.by_miner.iter() {
            let total = self.by_miner.entry(*miner).or_default();
            total.blocks += credit.blocks;
            total.while_misbehaving += credit.while_misbehaving;
            total.revenue += credit.revenue;
        }
    }

    /// Subtracts miners' credits that were added before.
    pub(super) fn subtract(&mut self, other: &Self) {
        self.length -= other.length;
        for (miner, credit) in other.by_miner.iter() {
            let total = self.by_miner.entry(*miner).or_default();
            total.blocks -= credit.blocks;
            total.while_misbehaving -= credit.while_misbehaving;
            total.revenue -= credit.revenue;
        }
    }

    pub(super) fn end_warm_up(&mut self) {
        self.by_miner.clear();
    }

    /// Returns the number of blocks in this stretch of the chain, including those of the warm-up.
    pub(super) const fn length(&self) -> u64 {
        self.length
    }

    pub(super) fn credited_blocks(&self) -> u64 {
        self.by_miner.values().map(|credit| credit.blocks).sum()
    }

    pub(super) fn share(&self, includes: &dyn Fn(u32, bool) -> bool) -> Option<f64> {
        let mut blocks = 0;
        for (&miner, credit) in &self.by_miner {
            if includes(miner, false) {
                blocks += credit.blocks - credit.while_misbehaving;
            }
            if includes(miner, true) {
                blocks += credit.while_misbehaving;
            }
        }
        ratio(blocks, self.credited_blocks())
    }
}

/// How many blocks one miner has found, and what it has earned.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct MinedBlocks {
    pub all: u64,
    pub on_main_chain: u64,
    /// The rewards and fees of the miner's blocks on the main chain, in the smallest unit.
    pub revenue: u64,
}

/// The blocks that each miner has found since the warm-up.
#[derive(Default)]
pub struct Miners {
    pub(crate) counts: BTreeMap<u32, MinedBlocks>,
}

impl Miners {
    pub(crate) fn on_mined(&mut self, miner: u32) {
        self.counts.entry(miner).or_default().all += 1;
    }

    pub(super) fn set_main_chain(&mut self, credits: &Credits) {
        for (miner, count) in &mut self.counts {
            let credit = credits.by_miner.get(miner).copied().unwrap_or_default();
            count.on_main_chain = credit.blocks;
            count.revenue = u64::try_from(credit.revenue).unwrap_or(u64::MAX);
        }
    }

    /// Returns the number of main-chain blocks that were mined since the warm-up.
    pub(crate) fn chain_length(&self) -> u64 {
        self.counts.values().map(|count| count.on_main_chain).sum()
    }

    /// Returns the number of mined blocks that are not on the main chain.
    pub(crate) fn stale_blocks(&self) -> u64 {
        self.counts.values().map(|count| count.all.saturating_sub(count.on_main_chain)).sum()
    }

    /// Returns the share of all mined blocks that are not on the main chain.
    pub(crate) fn stale_rate(&self) -> Option<f64> {
        ratio(self.stale_blocks(), self.counts.values().map(|count| count.all).sum())
    }

    /// Returns the share of the main chain that a node has mined.
    pub(crate) fn share(&self, miner: u32) -> Option<f64> {
        let blocks = self.counts.get(&miner).map_or(0, |count| count.on_main_chain);
        ratio(blocks, self.chain_length())
    }
}
