//! The recent blocks of all nodes, and the branches that the nodes are on.
//!
//! The tree has each block that any node has reported, and the tip of each running node. It
//! validates nothing, and these always hold:
//!
//! - The blocks are sorted by height, so a parent comes before its children. A block's *position*
//!   in that list is valid until the list changes.
//! - A block is there once, however many nodes report it. Later reports only fill in its header and
//!   its transfers.
//! - A parent or the block of a tip may be missing: it is too old, has not arrived yet, or a
//!   recording lacks it. That alone is never taken for a fork.
//! - A block is secret from when a node that hides its blocks mines it, until an honest node has it
//!   or one of its secret descendants.
//!
//! `pruning` says which blocks are kept, and `branches` which of them are shared, on a branch or
//! stale.

mod branches;
mod pruning;

pub(crate) use branches::BranchEnd;

use super::block::{Block, Stretch, TreeBlock};
use crate::state::limits::TREE_BLOCKS;
use crate::state::model::{BlockPlace, ChainBlock, RefusedCopy};
use crate::state::topics::context::Context;
use crate::state::topics::lifecycle::Lifecycle;
use crate::state::topics::names::Names;
use rumormill_node::chain::{BlockError, BlockId, NodeId};
use rumormill_node::proto::{Event, HeaderDetails};
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct BlockTree {
    blocks: Vec<TreeBlock>,
    /// Height and id of the tip of each running node.
    tips: BTreeMap<u32, (u64, BlockId)>,
    /// The height of the highest tip so far.
    top: u64,
    /// Whether blocks or tips have changed since the last tick.
    has_changed: bool,
}

impl BlockTree {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event, node: &Lifecycle) {
        match event {
            Event::Started { height, tip: id, .. } | Event::TipChanged { height, id, .. } => {
                self.set_tip(context.node, *height, *id)
            }
            Event::StoredBlocks { blocks } => {
                for block in blocks {
                    self.add(Block::stored(context, block), block.header.as_ref());
                }
            }
            Event::BlockMined { id, height, header, .. }
            | Event::BlockReceived { id, height, header, .. }
                if let Some(block) = Block::new(context, event) =>
            {
                self.add(block, header.as_deref());
                let Some(position) = self.position(*height, id) else { return };
                if !node.hides_blocks() {
                    self.reveal(position);
                } else if matches!(event, Event::BlockMined { .. }) {
                    self.blocks[position].is_secret = true;
                }
            }
            Event::Transfers { id, transfers } if let Some(known) = self.get_mut(id) => {
                known.transfers.get_or_insert_with(|| transfers.as_slice().into());
            }
            Event::BlockInvalid { id, changed: Some(body), .. }
                if let Some(known) = self.get_mut(id) =>
            {
                let node = context.names.node(context.node).into_owned();
                let sender = context.names.peer(&body.peer);
                known
                    .refused
                    .get_or_insert_with(|| Arc::new(RefusedCopy { node, sender, body: **body }));
            }
            // These errors don't show that the block itself is invalid.
            Event::BlockInvalid {
                reason: BlockError::BodyMismatch | BlockError::Unchecked,
                ..
            } => {}
            Event::BlockInvalid { id, reason, .. } if let Some(known) = self.get_mut(id) => {
                known.flaw = Some(reason.to_string());
            }
            _ => {}
        }
    }

    fn add(&mut self, block: Block, header: Option<&HeaderDetails>) {
        self.merge(TreeBlock { header: header.copied(), ..TreeBlock::new(block) });
    }

    /// Adds a recent block to the tree. If the block is already known, fills in its missing details
    /// instead.
    fn merge(&mut self, mut new: TreeBlock) {
        if let Some(position) = self.position(new.height(), &new.block.id) {
            let known = &mut self.blocks[position];
            known.transfers = known.transfers.take().or(new.transfers);
            known.header = known.header.or(new.header);
            known.flaw = known.flaw.take().or(new.flaw);
            return;
        }

        // An old block is added only if it extends a known one, because a branch that has fallen
        // far behind still grows.
        if self.is_too_old(&new) {
            let Some(parent) = self.parent_of(&new.block) else { return };
            new.branch = self.blocks[parent].branch;
        }

        let position = self.blocks.partition_point(|known| known.height() <= new.height());
        self.blocks.insert(position, new);
        self.has_changed = true;
        if self.blocks.len() > TREE_BLOCKS {
            self.shrink();
        }
    }

    /// Marks a block and its ancestors as no longer secret, because an honest node has it.
    fn reveal(&mut self, position: usize) {
        let mut next = Some(position);
        while let Some(position) = next
            && self.blocks[position].is_secret
        {
            self.blocks[position].is_secret = false;
            next = self.parent(position);
        }
    }

    fn get_mut(&mut self, id: &BlockId) -> Option<&mut TreeBlock> {
        self.blocks.iter_mut().rfind(|known| known.block.id == *id)
    }

    fn set_tip(&mut self, node: u32, height: u64, id: BlockId) {
        self.tips.insert(node, (height, id));
        self.has_changed = true;
        if height > self.top {
            self.top = height;
            self.drop_old_blocks();
        }
    }

    /// Forgets the tip of a node that has stopped.
    pub(crate) fn remove_tip(&mut self, node: u32) {
        self.has_changed |= self.tips.remove(&node).is_some();
    }

    pub(crate) fn rename(&mut self, ids: &BTreeSet<NodeId>, names: &Names) {
        for known in &mut self.blocks {
            known.block.rename(ids, names);
        }
    }

    /// Stores each block's branch number, so that the numbers don't depend on when snapshots are
    /// taken. Returns whether the tree has changed since the last tick.
    pub(crate) fn tick(&mut self) -> bool {
        let has_changed = std::mem::take(&mut self.has_changed);
        if has_changed {
            let places = self.places(&self.parents());
            for (block, place) in self.blocks.iter_mut().zip(places) {
                block.branch =
                    if let BlockPlace::Branch(number) = place { Some(number) } else { None };
            }
        }
        has_changed
    }

    /// Returns a copy of the blocks for the history that is sent to a watcher. At most `room`
    /// transfers are included, starting with the highest block, and `room` is reduced by their
    /// number.
    pub(crate) fn save(&self, room: &mut usize) -> Vec<TreeBlock> {
        let mut blocks = self.blocks.clone();
        for block in blocks.iter_mut().rev() {
            block.limit_transfers(room);
        }
        blocks
    }

    /// Adds the blocks from the history of a watched node.
    pub(crate) fn restore(&mut self, blocks: Vec<TreeBlock>) {
        for block in blocks {
            self.merge(block);
        }
        self.blocks.sort_by_key(|known| (known.height(), known.block.at));
    }

    /// Iterates over a block and its known ancestors, highest first.
    pub(super) fn ancestry(&self, tip: &BlockId) -> impl Iterator<Item = &TreeBlock> {
        let position = self.blocks.iter().rposition(|known| known.block.id == *tip);
        successors(position, |position| self.parent(*position))
            .map(|position| &self.blocks[position])
    }

    /// Returns whether a branch number now belongs to a different branch than the one that begins
    /// with `first`.
    pub(super) fn has_reused(&self, number: u8, first: BlockId) -> bool {
        let mut holders =
            self.blocks.iter().filter(|known| known.branch == Some(number)).peekable();
        holders.peek().is_some()
            && holders.all(|known| {
                known.block.id != first
                    && known.dropped.iter().all(|stretch| stretch.first != first)
            })
    }

    /// Returns the blocks for a snapshot, up to the highest tip. Higher ones are still waiting for
    /// validation.
    pub(crate) fn output(&self) -> Vec<ChainBlock> {
        let parents = self.parents();
        let places = self.places(&parents);
        let count = self.blocks.partition_point(|block| block.height() <= self.top);

        let mut lines = Vec::with_capacity(count);
        for (position, block) in self.blocks[..count].iter().enumerate() {
            lines.push(ChainBlock {
                parent: parents[position],
                place: places[position],
                ..block.output()
            });
        }
        for (node, tip) in self.tip_positions() {
            lines[tip].tip_of.push(node);
        }
        self.add_dropped_totals(&mut lines);
        lines
    }

    /// Adds each invalid block and its descendants to `flaws`, with the reason why it is invalid.
    pub(crate) fn list_flaws(&self, flaws: &mut BTreeMap<BlockId, String>) {
        for known in &self.blocks {
            if let Some(flaw) = &known.flaw {
                flaws.insert(known.block.id, flaw.clone());
            } else if flaws.contains_key(&known.block.parent) {
                flaws.insert(known.block.id, "it builds on an invalid block".to_owned());
            }
        }
    }

    /// Gives the lowest block of each branch the totals of its dropped ancestors.
    fn add_dropped_totals(&self, lines: &mut [ChainBlock]) {
        let begins_branch = |line: &ChainBlock| {
            line.parent.is_none() && matches!(line.place, BlockPlace::Branch(_))
        };
        let roots: Vec<usize> =
            (0..lines.len()).filter(|position| begins_branch(&lines[*position])).collect();

        // Skip the stretches that all remaining branches share, which are no longer part of the
        // fork.
        let is_common = |stretch: &&Stretch| {
            roots.iter().all(|root| self.blocks[*root].dropped.contains(stretch))
        };
        for &root in &roots {
            let own = self.blocks[root].dropped.iter().skip_while(is_common);
            lines[root].earlier = Stretch::sum(own).map(Stretch::output);
        }
    }

    /// Each running node with the position of its tip, unless that block is missing.
    fn tip_positions(&self) -> impl Iterator<Item = (u32, usize)> {
        self.tips
            .iter()
            .filter_map(|(node, (height, id))| Some((*node, self.position(*height, id)?)))
    }

    fn position(&self, height: u64, id: &BlockId) -> Option<usize> {
        let first = self.blocks.partition_point(|block| block.height() < height);
        let found = self.blocks[first..]
            .iter()
            .take_while(|block| block.height() == height)
            .position(|known| known.block.id == *id);
        found.map(|offset| first + offset)
    }

    fn parent(&self, position: usize) -> Option<usize> {
        self.parent_of(&self.blocks[position].block)
    }

    fn parent_of(&self, block: &Block) -> Option<usize> {
        self.position(block.height.checked_sub(1)?, &block.parent)
    }

    /// The position of each block's parent.
    fn parents(&self) -> Vec<Option<usize>> {
        (0..self.blocks.len()).map(|position| self.parent(position)).collect()
    }
}

#[cfg(test)]
mod tests;
