//! The recent blocks of all nodes, and the branches that the nodes are on.
//!
//! The tree keeps the last [`TREE_HEIGHTS`] heights. A fork can be older, so a block that is dropped from a branch leaves its totals with
//! its children. The tip of a branch that has fallen further behind stays, because the fork lasts as long as a node follows it.

use super::block::{Block, Stretch, TreeBlock};
use crate::state::limits::{TREE_BLOCKS, TREE_HEIGHTS};
use crate::state::model::{BlockPlace, ChainBlock, RefusedCopy};
use crate::state::topics::context::Context;
use crate::state::topics::lifecycle::Lifecycle;
use crate::state::topics::names::Names;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{Event, HeaderDetails};
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_set::SmallSet;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct BlockTree {
    /// Sorted by height and then by time.
    blocks: Vec<TreeBlock>,
    /// Height and id of the tip of each running node.
    tips: BTreeMap<u32, (u64, BlockId)>,
    /// The highest tip so far.
    top: u64,
    has_changed: bool,
}

/// The highest tip that descends from a node's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BranchEnd {
    pub height: u64,
    /// Other nodes follow that branch too.
    pub is_shared: bool,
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
            Event::BlockMined { id, height, header, .. } | Event::BlockReceived { id, height, header, .. }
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
            Event::BlockInvalid { id, changed: Some(body), .. } if let Some(known) = self.get_mut(id) => {
                let node = context.names.node(context.node).into_owned();
                let sender = context.names.peer(&body.peer);
                known.refused.get_or_insert_with(|| Arc::new(RefusedCopy { node, sender, body: **body }));
            }
            _ => {}
        }
    }

    fn add(&mut self, block: Block, header: Option<&HeaderDetails>) {
        self.merge(TreeBlock { header: header.copied(), ..TreeBlock::new(block) });
    }

    /// Adds a recent block, or what is new about a known one.
    fn merge(&mut self, mut new: TreeBlock) {
        if let Some(position) = self.position(new.height(), &new.block.id) {
            let known = &mut self.blocks[position];
            known.transfers = known.transfers.take().or(new.transfers);
            known.header = known.header.or(new.header);
            return;
        }
        if self.is_too_old(&new) {
            let parent = new.height().checked_sub(1).and_then(|height| self.position(height, &new.block.parent));
            let Some(parent) = parent else { return };
            new.branch = self.blocks[parent].branch;
        }

        let position = self.blocks.partition_point(|known| known.height() <= new.height());
        self.blocks.insert(position, new);
        self.has_changed = true;
        if self.blocks.len() > TREE_BLOCKS {
            self.shrink();
        }
    }

    const fn is_too_old(&self, block: &TreeBlock) -> bool {
        self.top.saturating_sub(block.height()) >= TREE_HEIGHTS
    }

    /// An honest node has a block, so neither it nor its ancestors are secret.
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
            self.drop_lowest(self.blocks.partition_point(|block| self.is_too_old(block)));
        }
    }

    fn drop_lowest(&mut self, count: usize) {
        let mut kept = Vec::new();
        for position in 0..count {
            if self.ends_followed_branch(position) {
                kept.push(self.blocks[position].clone());
            } else if self.blocks[position].branch.is_some() || self.has_rival(position) {
                // While the nodes of one side are down, no block is on a branch. The fork is back when they are.
                self.pass_totals_on(position);
            }
        }
        self.blocks.splice(..count, kept);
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
        let neighbors = self.blocks[..position].last().into_iter().chain(self.blocks.get(position + 1));
        neighbors.map(TreeBlock::height).any(|height| height == self.blocks[position].height())
    }

    /// Leaves the totals of a block and its dropped ancestors with its children.
    fn pass_totals_on(&mut self, position: usize) {
        let [parent, higher @ ..] = &mut self.blocks[position..] else { return };
        let mut last = parent.dropped.pop().unwrap_or_else(|| Stretch::before(&parent.block));
        last.add(&parent.block);
        parent.dropped.push(last);

        let children: Vec<_> = higher.iter_mut().filter(|child| child.block.parent == parent.block.id).collect();
        // A stale block beside a branch doesn't split it.
        let splits = children.iter().filter(|child| child.branch.is_some() || parent.branch.is_none()).count() > 1;
        for child in children {
            child.dropped.clone_from(&parent.dropped);
            if splits {
                child.dropped.push(Stretch::before(&child.block));
            }
        }
    }

    /// A node no longer runs.
    pub(crate) fn remove_tip(&mut self, node: u32) {
        self.has_changed |= self.tips.remove(&node).is_some();
    }

    /// Drops the highest block and all that are related to it, if none of them is the tip of a running node. Otherwise a chain that was
    /// reset would be hidden below the old one.
    pub(crate) fn forget_abandoned_chain(&mut self) {
        let Some(highest_tip) = self.tips.values().map(|(height, _)| *height).max() else { return };

        // A parent comes before its children.
        let mut roots = Vec::with_capacity(self.blocks.len());
        for position in 0..self.blocks.len() {
            roots.push(self.parent(position).map_or(position, |parent| roots[parent]));
        }
        let tips = self.tips.values().filter_map(|(height, id)| self.position(*height, id));
        let followed: SmallSet<usize> = tips.map(|position| roots[position]).collect();
        if roots.last().is_none_or(|highest| followed.contains(highest)) {
            return;
        }

        let blocks = std::mem::take(&mut self.blocks).into_iter().zip(roots);
        self.blocks = blocks.filter(|(_, root)| followed.contains(root)).map(|(block, _)| block).collect();
        self.top = highest_tip;
        self.has_changed = true;
    }

    pub(crate) fn rename(&mut self, ids: &BTreeSet<NodeId>, names: &Names) {
        for known in &mut self.blocks {
            known.block.rename(ids, names);
        }
    }

    /// Stores the branches, so that they keep their numbers whenever snapshots are taken. Returns whether anything has changed.
    pub(crate) fn tick(&mut self) -> bool {
        let has_changed = std::mem::take(&mut self.has_changed);
        if has_changed {
            let places = self.places(&self.parents());
            for (block, place) in self.blocks.iter_mut().zip(places) {
                block.branch = if let BlockPlace::Branch(number) = place { Some(number) } else { None };
            }
        }
        has_changed
    }

    /// The blocks for a history. The highest ones keep their transfers, as long as there is `room`.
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
        self.blocks.shared_sort_by_key(|known| (known.height(), known.block.at));
    }

    /// A block and its known ancestors, highest first.
    pub(super) fn ancestry(&self, tip: &BlockId) -> impl Iterator<Item = &TreeBlock> {
        let position = self.blocks.iter().rposition(|known| known.block.id == *tip);
        successors(position, |position| self.parent(*position)).map(|position| &self.blocks[position])
    }

    /// Whether a number belongs to another branch than the one that begins with `first`.
    pub(super) fn has_reused(&self, number: u8, first: BlockId) -> bool {
        let mut holders = self.blocks.iter().filter(|known| known.branch == Some(number)).peekable();
        holders.peek().is_some()
            && holders.all(|known| known.block.id != first && known.dropped.iter().all(|stretch| stretch.first != first))
    }

    /// The blocks up to the highest tip. Higher ones are waiting for validation.
    pub(crate) fn output(&self) -> Vec<ChainBlock> {
        let parents = self.parents();
        let places = self.places(&parents);
        let count = self.blocks.partition_point(|block| block.height() <= self.top);
        let mut lines: Vec<_> = (0..count)
            .map(|position| ChainBlock { parent: parents[position], place: places[position], ..self.blocks[position].output() })
            .collect();

        for (node, (height, id)) in &self.tips {
            if let Some(position) = self.position(*height, id) {
                lines[position].tip_of.push(*node);
            }
        }

        // What all remaining branches have in common is no longer part of the fork.
        let roots: Vec<_> = (0..count)
            .filter(|position| parents[*position].is_none() && matches!(places[*position], BlockPlace::Branch(_)))
            .collect();
        let is_common = |stretch: &&Stretch| roots.iter().all(|root| self.blocks[*root].dropped.contains(stretch));
        for root in &roots {
            lines[*root].earlier = Stretch::sum(self.blocks[*root].dropped.iter().skip_while(is_common)).map(Stretch::output);
        }
        lines
    }

    /// Where the branch of each running node ends. Nodes whose tip is secret or not here are omitted.
    pub(crate) fn branch_ends(&self) -> BTreeMap<u32, BranchEnd> {
        let parents = self.parents();
        let tips = self.tips.iter().filter_map(|(node, (height, id))| Some((*node, self.position(*height, id)?)));
        let tips: Vec<_> = tips.filter(|(_, tip)| !self.blocks[*tip].is_secret).collect();
        let mut ends = vec![None; self.blocks.len()];
        // The highest first, so that each block keeps the first end.
        for tip in tips.iter().map(|(_, tip)| *tip).collect::<SmallSet<_>>().into_iter().rev() {
            for position in successors(Some(tip), |position| parents[*position]) {
                if ends[position].is_some() {
                    break;
                }
                ends[position] = Some(tip);
            }
        }
        let mut followers = BTreeMap::<usize, u32>::new();
        tips.iter().filter_map(|(_, tip)| ends[*tip]).for_each(|end| *followers.entry(end).or_default() += 1);
        let end =
            |tip: usize| ends[tip].map(|end| BranchEnd { height: self.blocks[end].height(), is_shared: followers[&end] > 1 });
        tips.into_iter().filter_map(|(node, tip)| Some((node, end(tip)?))).collect()
    }

    fn position(&self, height: u64, id: &BlockId) -> Option<usize> {
        let first = self.blocks.partition_point(|block| block.height() < height);
        let found =
            self.blocks[first..].iter().take_while(|block| block.height() == height).position(|known| known.block.id == *id);
        found.map(|offset| first + offset)
    }

    fn parent(&self, position: usize) -> Option<usize> {
        let block = &self.blocks[position].block;
        self.position(block.height.checked_sub(1)?, &block.parent)
    }

    /// The position of each block's parent.
    fn parents(&self) -> Vec<Option<usize>> {
        (0..self.blocks.len()).map(|position| self.parent(position)).collect()
    }

    /// The place of each block.
    fn places(&self, parents: &[Option<usize>]) -> Vec<BlockPlace> {
        let chain = |tip: usize| successors(Some(tip), |position| parents[*position]);
        let tips: SmallSet<_> = self.tips.values().filter_map(|(height, id)| self.position(*height, id)).collect();
        // The tips that no other tip descends from, and how many of them descend from each block.
        let mut heads = Vec::new();
        let mut descendants = vec![0; self.blocks.len()];
        // Below this height the chains are unknown, since a parent is missing.
        let mut known = u64::MAX;
        for tip in tips.into_iter().rev() {
            let block = &self.blocks[tip];
            let is_unplaced = !heads.is_empty() && block.height() < known && !(self.is_too_old(block) && block.branch.is_some());
            if descendants[tip] > 0 || is_unplaced {
                continue;
            }
            heads.push(tip);
            for position in chain(tip) {
                descendants[position] += 1;
                known = known.min(self.blocks[position].height());
            }
        }
        let is_known = |block: &TreeBlock| (known..=self.top).contains(&block.height());
        let place = |(block, heads)| if is_known(block) && heads == 0 { BlockPlace::Stale } else { BlockPlace::Shared };
        let mut places: Vec<_> = self.blocks.iter().zip(descendants.iter().copied()).map(place).collect();
        if heads.len() > 1 {
            let branch = |&head: &usize| chain(head).take_while(|position| descendants[*position] < heads.len()).collect();
            // Branches can share blocks that others do not have. These get the smallest of their numbers.
            for (number, branch) in self.number(heads.iter().map(branch).collect()).into_iter().rev() {
                branch.into_iter().for_each(|position| places[position] = BlockPlace::Branch(number));
            }
        }
        places
    }

    /// Gives each branch its number, and sorts them by it. A branch is a list of positions, the highest first.
    fn number(&self, branches: Vec<Vec<usize>>) -> Vec<(u8, Vec<usize>)> {
        let old = |branch: &[usize]| branch.iter().find_map(|position| Some((*position, self.blocks[*position].branch?)));
        // When a branch splits, the part with its highest block keeps the number.
        let mut branches: Vec<_> = branches.into_iter().map(|branch| (Reverse(old(&branch)), branch)).collect();
        branches.shared_sort();
        let mut used: SmallSet<u8> = branches.iter().filter_map(|(Reverse(old), _)| old.map(|(_, number)| number)).collect();
        let free: Vec<_> = (0..=u8::MAX).filter(|number| !used.contains(number)).collect();
        let mut free = free.into_iter();
        let mut numbered: Vec<_> = (branches.into_iter())
            .map(|(Reverse(old), branch)| {
                let old = old.map(|(_, number)| number).filter(|number| used.remove(number));
                (old.or_else(|| free.next()).unwrap_or(u8::MAX), branch)
            })
            .collect();
        numbered.shared_sort();
        numbered
    }

    /// Removes stale blocks, and the lowest ones if that is not enough.
    fn shrink(&mut self) {
        let mut places = self.places(&self.parents()).into_iter();
        self.blocks.retain(|_| places.next() != Some(BlockPlace::Stale));
        self.drop_lowest(self.blocks.len().saturating_sub(TREE_BLOCKS / 2));
    }
}

#[cfg(test)]
mod tests;
