//! The index of the blocks that a run has mined.
//!
//! Its size is limited. A block that is dropped passes its credits on to its children, so the
//! totals of a chain stay exact however long ago it has forked.

use super::miners::Credits;
use rumormill_node::chain::BlockId;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::iter::successors;
use std::time::Duration;

/// The most blocks that the index keeps. If there are more, those far from a fork are evicted
/// first.
pub(super) const MAX_BLOCKS: usize = 8_192;
/// The number of heights below the highest block that are always kept, since a branch may still
/// begin there. No reorg is deeper.
const RECENT_HEIGHTS: u64 = 1_024;

/// Height and id of a block.
pub(crate) type BlockKey = (u64, BlockId);

#[derive(Clone)]
pub struct BlockRef {
    pub parent: BlockId,
    pub miner: u32,
    /// Whether the miner was misbehaving when it found the block.
    pub(crate) was_misbehaving: bool,
    /// When the block was mined, as time since the start of the run.
    pub at: Duration,
    /// The block's arrivals at other nodes, in order of time. Empty unless the run keeps arrivals.
    pub(crate) arrivals: Vec<Arrival>,
}

/// The arrival of a block or transaction at a node. Reports have many, so they write each compactly
/// as `[node, delay, from]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "ShortArrival", into = "ShortArrival")]
pub(crate) struct Arrival {
    pub node: u32,
    /// The node that sent the block or transaction.
    pub from: Option<u32>,
    /// The time from the creation of the block or transaction to its arrival, in microseconds.
    pub delay: u64,
}

type ShortArrival = (u32, u64, Option<u32>);

impl From<ShortArrival> for Arrival {
    fn from((node, delay, from): ShortArrival) -> Self {
        Self { node, from, delay }
    }
}

impl From<Arrival> for ShortArrival {
    fn from(Arrival { node, from, delay }: Arrival) -> Self {
        (node, delay, from)
    }
}

#[derive(Clone)]
pub(super) struct Entry {
    pub block: BlockRef,
    /// The block's nearest ancestor that is still in the index.
    pub previous: Option<BlockKey>,
    /// The miners' credits for this block, and for the evicted blocks between `previous` and it.
    pub credits: Credits,
}

/// The blocks that a run has mined. In a long run, only the latest ones and those around its forks
/// are kept.
#[derive(Clone, Default)]
pub struct BlockHistory {
    pub(super) blocks: BTreeMap<BlockKey, Entry>,
    /// The first block that was mined at the greatest height.
    pub(super) longest_tip: BlockKey,
    /// A counter that rises whenever existing entries get different ancestors, which invalidates
    /// the totals of chains.
    pub(super) revision: u64,
    /// The greatest height with which a node has joined the run.
    pub(crate) preloaded_height: u64,
    /// The lowest height at which a block was mined.
    pub(super) first: Option<u64>,
    /// The lowest height at which all branches are still known. Blocks near forks have been evicted
    /// below it.
    pub(super) complete_from: u64,
    /// Whether every block is kept, so that reports can show the whole tree.
    pub(super) keeps_all_blocks: bool,
    keeps_arrivals: bool,
}

impl BlockHistory {
    pub(crate) fn new(keeps_all_blocks: bool, keeps_arrivals: bool) -> Self {
        Self { keeps_all_blocks, keeps_arrivals, ..Self::default() }
    }

    pub(crate) fn on_first_start(&mut self, height: u64) {
        self.preloaded_height = self.preloaded_height.max(height);
    }

    /// Adds a block. Returns whether it is new.
    pub(crate) fn insert(&mut self, key: BlockKey, block: BlockRef, reward: u64) -> bool {
        let (height, _) = key;
        // Nobody mines the genesis block, but the members of a class can report anything, so a
        // block at height 0 is ignored.
        if height == 0 || self.blocks.contains_key(&key) {
            return false;
        }

        self.first = Some(self.first.map_or(height, |first| first.min(height)));
        if height > self.longest_tip.0 {
            self.longest_tip = key;
        }

        let previous = self.nearest((height - 1, block.parent));
        let credits = Credits::of_block(&block, reward);
        self.blocks.insert(key, Entry { block, previous, credits });

        // The events of different processes can overtake each other, so the block's children may be
        // in the index already. Link them to their real parent.
        let children: Vec<_> = self.children(key).collect();
        for child in children {
            self.blocks.entry(child).and_modify(|entry| entry.previous = Some(key));
            self.revision += 1;
        }
        true
    }

    pub(crate) fn on_received(
        &mut self,
        id: BlockId,
        height: u64,
        node: u32,
        from: Option<u32>,
        at: Duration,
    ) {
        if self.keeps_arrivals
            && let Some(Entry { block, .. }) = self.blocks.get_mut(&(height, id))
        {
            let delay = at.saturating_sub(block.at).as_micros() as u64;
            block.arrivals.push(Arrival { node, from, delay });
        }
    }

    pub(crate) fn end_warm_up(&mut self) {
        for entry in self.blocks.values_mut() {
            entry.credits.end_warm_up();
        }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.blocks.len() > MAX_BLOCKS && !self.keeps_all_blocks && !self.keeps_arrivals
    }

    /// Evicts blocks to make room. The nodes' `tips` stay, since each may yet become the tip of the
    /// main chain.
    pub(crate) fn shrink(&mut self, tips: &BTreeSet<BlockKey>) {
        // If the blocks worth keeping fill more than half of the index, the lowest of them go too.
        let mut wanted = self.recent_or_near_forks();
        let excess = wanted.len().saturating_sub(MAX_BLOCKS / 2);
        let highest_excess = wanted.drain(..excess).next_back();
        if let Some((height, _)) = highest_excess {
            self.complete_from = self.complete_from.max(height.saturating_add(1));
        }

        // Blocks are visited in order of height, so each inherits the link and the credits of an
        // evicted ancestor that has already inherited those of its own.
        let mut evicted: BTreeMap<BlockKey, Entry> = BTreeMap::new();
        for (key, mut entry) in std::mem::take(&mut self.blocks) {
            if let Some(ancestor) = entry.previous.and_then(|previous| evicted.get(&previous)) {
                entry.previous = ancestor.previous;
                entry.credits.add(&ancestor.credits);
            }

            if wanted.binary_search(&key).is_ok() || tips.contains(&key) {
                self.blocks.insert(key, entry);
            } else {
                evicted.insert(key, entry);
            }
        }
        self.revision += 1;
    }

    fn recent_or_near_forks(&self) -> Vec<BlockKey> {
        let keys = self.blocks.keys().copied();
        keys.filter(|(height, _)| {
            self.longest_tip.0 - height < RECENT_HEIGHTS || self.is_near_fork(*height)
        })
        .collect()
    }

    /// Returns whether this height or an adjacent one has competing blocks. The blocks before and
    /// after a branch show where it is.
    fn is_near_fork(&self, height: u64) -> bool {
        (height.saturating_sub(1)..=height.saturating_add(1))
            .any(|near| self.at(near).nth(1).is_some())
    }

    /// Returns the tip of the main chain, given the number of running honest nodes on each tip.
    /// Among the highest tips, the one with the most nodes wins, and then the oldest.
    pub(super) fn main_tip(&self, followers: &BTreeMap<BlockKey, usize>) -> BlockKey {
        let top = followers.iter().next_back().map(|((height, _), _)| *height);
        let highest = followers.iter().rev().take_while(|((height, _), _)| Some(*height) == top);
        let best = highest
            .max_by_key(|(tip, count)| (**count, self.block(**tip).map(|block| Reverse(block.at))));
        best.map_or(self.longest_tip, |(tip, _)| *tip)
    }

    /// Returns `key` if the index has that block, and otherwise the highest indexed block below it,
    /// which is presumed to be its ancestor.
    pub(super) fn nearest(&self, key: BlockKey) -> Option<BlockKey> {
        if self.blocks.contains_key(&key) {
            return Some(key);
        }

        let (below, _) = self.blocks.range(..(key.0, BlockId::default())).next_back()?;
        // A block within the preloaded heights isn't taken as the ancestor: a newcomer mined it
        // before it had the preloaded chain, so it isn't on that chain.
        (below.0 > self.preloaded_height).then_some(*below)
    }

    /// Iterates from `tip` back through its ancestors, as far as the index has them.
    pub(in crate::measure) fn chain(&self, tip: BlockKey) -> impl Iterator<Item = BlockKey> {
        successors(self.nearest(tip), |key| self.blocks.get(key)?.previous)
    }

    /// Iterates over the blocks of all branches above the height `fork`, up to the height `top`.
    pub(in crate::measure) fn between(
        &self,
        fork: u64,
        top: u64,
    ) -> impl Iterator<Item = BlockKey> {
        let onward = self.blocks.range((fork.saturating_add(1), BlockId::default())..);
        onward.map(|(key, _)| *key).take_while(move |(height, _)| *height <= top)
    }

    pub(super) fn at(&self, height: u64) -> impl Iterator<Item = (&BlockKey, &BlockRef)> {
        let onward = self.blocks.range((height, BlockId::default())..);
        onward
            .take_while(move |((other, _), _)| *other == height)
            .map(|(key, entry)| (key, &entry.block))
    }

    fn block(&self, key: BlockKey) -> Option<&BlockRef> {
        self.blocks.get(&key).map(|entry| &entry.block)
    }

    fn children(&self, (height, id): BlockKey) -> impl Iterator<Item = BlockKey> {
        // Wrapping around is harmless, because no indexed block has the height 0.
        self.at(height.wrapping_add(1))
            .filter(move |(_, block)| block.parent == id)
            .map(|(key, _)| *key)
    }

    /// Whether a block was mined on top of the one with this height and id.
    pub(crate) fn has_child(&self, height: u64, id: BlockId) -> bool {
        self.children((height, id)).next().is_some()
    }

    pub(crate) fn parent(&self, height: u64, id: BlockId) -> Option<BlockId> {
        self.block((height, id)).map(|block| block.parent)
    }

    /// The height of the last block that two chains have in common, each given by the height and id
    /// of its tip.
    pub(crate) fn common_height(&self, mut first: BlockKey, mut second: BlockKey) -> Option<u64> {
        while first != second {
            let higher = if first.0 >= second.0 { &mut first } else { &mut second };
            *higher = (higher.0.checked_sub(1)?, self.block(*higher)?.parent);
        }
        Some(first.0)
    }

    /// Returns the miner of the first block above the height `fork` in the chain that ends with
    /// `tip`.
    pub(crate) fn first_miner_above(&self, fork: u64, tip: BlockId) -> Option<u32> {
        let first_height = fork.checked_add(1)?;
        let (tip, _) = self
            .blocks
            .range((first_height, BlockId::default())..)
            .find(|((_, id), _)| *id == tip)?;
        let first = self.chain(*tip).find(|(height, _)| *height == first_height)?;
        Some(self.block(first)?.miner)
    }
}
