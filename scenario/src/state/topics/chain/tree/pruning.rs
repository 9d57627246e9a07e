//! Prunes the block tree.
//!
//! - When the highest tip rises, the blocks that are [`TREE_HEIGHTS`] or more below it are dropped.
//! - When there are more than [`TREE_BLOCKS`], stale blocks are dropped, and then the lowest ones,
//!   down to half of that limit.
//! - In `watch`, when a node starts or stops and no running one follows the highest chain, every
//!   chain that none follows is dropped.
//!
//! A fork can be older than the lowest block, so dropping the lowest ones has two exceptions:
//!
//! - The last block of a branch stays, because the fork lasts as long as a node follows it.
//! - Any other block of a fork leaves its totals with its children, so that the whole length of
//!   each branch is still known.

use super::BlockTree;
use crate::state::limits::{TREE_BLOCKS, TREE_HEIGHTS};
use crate::state::model::BlockPlace;
use crate::state::topics::chain::block::{Stretch, TreeBlock};
use std::collections::BTreeSet;

impl BlockTree {
    pub(super) const fn is_too_old(&self, block: &TreeBlock) -> bool {
        self.top.saturating_sub(block.height()) >= TREE_HEIGHTS
    }

    pub(super) fn drop_old_blocks(&mut self) {
        let count = self.blocks.partition_point(|block| self.is_too_old(block));
        self.drop_lowest(count);
    }

    /// Drops the blocks that are on no node's main chain, and then the lowest blocks if the tree is
    /// still more than half full.
    pub(super) fn shrink(&mut self) {
        let mut places = self.places(&self.parents()).into_iter();
        self.blocks.retain(|_| places.next() != Some(BlockPlace::Stale));

        let excess = self.blocks.len().saturating_sub(TREE_BLOCKS / 2);
        self.drop_lowest(excess);
    }

    fn drop_lowest(&mut self, count: usize) {
        let mut kept = Vec::new();
        for position in 0..count {
            if self.ends_followed_branch(position) {
                kept.push(self.blocks[position].clone());
            } else if self.is_in_fork(position) {
                self.pass_totals_on(position);
            }
        }
        self.blocks.splice(..count, kept);
    }

    /// Returns whether a block is part of a fork: it is on a branch, or has a rival at its height.
    /// Rivals count because no block is on a branch while the nodes of one side are down.
    fn is_in_fork(&self, position: usize) -> bool {
        self.blocks[position].branch.is_some() || self.has_rival(position)
    }

    /// Whether a block is the last one of a branch, and is a node's tip or about to be.
    fn ends_followed_branch(&self, position: usize) -> bool {
        let TreeBlock { block, branch, .. } = &self.blocks[position];
        branch.is_some()
            && self.tips.values().any(|(_, tip)| *tip == block.id || *tip == block.parent)
            && self.blocks[position..].iter().all(|higher| higher.block.parent != block.id)
    }

    /// Whether another block has the same height.
    fn has_rival(&self, position: usize) -> bool {
        let neighbors =
            self.blocks[..position].last().into_iter().chain(self.blocks.get(position + 1));
        neighbors.map(TreeBlock::height).any(|height| height == self.blocks[position].height())
    }

    /// Hands the totals of a block and its pruned ancestors to its children, before the block is
    /// pruned.
    fn pass_totals_on(&mut self, position: usize) {
        let [parent, higher @ ..] = &mut self.blocks[position..] else { return };
        let mut last = parent.dropped.pop().unwrap_or_else(|| Stretch::before(&parent.block));
        last.add(&parent.block);
        parent.dropped.push(last);

        let children: Vec<_> =
            higher.iter_mut().filter(|child| child.block.parent == parent.block.id).collect();
        // The branch splits here if several children continue it. A stale child beside a branch
        // doesn't count.
        let continuing =
            children.iter().filter(|child| child.branch.is_some() || parent.branch.is_none());
        let splits = continuing.count() > 1;
        for child in children {
            child.dropped.clone_from(&parent.dropped);
            if splits {
                child.dropped.push(Stretch::before(&child.block));
            }
        }
    }

    /// Drops the chains that no running node follows, if the highest block is on one of them.
    /// Otherwise a chain that was reset would be hidden below the old one.
    pub(crate) fn forget_abandoned_chain(&mut self) {
        let Some(highest_tip) = self.tips.values().map(|(height, _)| *height).max() else { return };
        let roots = self.roots();
        let followed: BTreeSet<usize> = self.tip_positions().map(|(_, tip)| roots[tip]).collect();
        if roots.last().is_none_or(|highest| followed.contains(highest)) {
            return;
        }

        let mut roots = roots.iter();
        self.blocks.retain(|_| roots.next().is_some_and(|root| followed.contains(root)));
        self.top = highest_tip;
        self.has_changed = true;
    }

    /// The position of each block's lowest ancestor.
    fn roots(&self) -> Vec<usize> {
        let mut roots = Vec::with_capacity(self.blocks.len());
        for position in 0..self.blocks.len() {
            roots.push(self.parent(position).map_or(position, |parent| roots[parent]));
        }
        roots
    }
}
