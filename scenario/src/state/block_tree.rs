//! The recent blocks of all nodes, and the branches that the nodes are on.

use super::limits::{TREE_BLOCKS, TREE_HEIGHTS};
use super::model::{BlockLine, BlockPlace, Branch, ChainBlock};
use rumormill_node::chain::{BlockId, NodeId, Transfer};
use rumormill_node::proto::HeaderDetails;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct TreeBlock {
    id: BlockId,
    parent: BlockId,
    /// Without `parent`, `place` and `tip_of`, which are added to each snapshot.
    pub line: ChainBlock,
    /// The branch that it was on at the last update. Keeps the numbers of branches stable between updates.
    branch: Option<u8>,
}

#[derive(Clone, Default)]
pub(super) struct BlockTree {
    /// Sorted by height and then by time.
    blocks: Vec<TreeBlock>,
    /// Height and id of the tip of each running node.
    tips: BTreeMap<u32, (u64, BlockId)>,
    /// The highest tip so far.
    top: u64,
    has_changed: bool,
}

impl BlockTree {
    /// Adds a block that a node mined or received.
    pub(super) fn add(&mut self, id: BlockId, parent: BlockId, line: &BlockLine) {
        let BlockLine { height, transactions, size, difficulty, stream, at, age, .. } = *line;
        if !self.lacks(height, &id) {
            return;
        }
        let (short_id, miner, miner_id) = (line.id.clone(), line.miner.clone(), line.miner_id);
        let line = ChainBlock {
            height,
            id: short_id,
            miner,
            miner_id,
            transactions,
            size,
            difficulty,
            stream,
            at,
            age,
            hashes: (id, parent),
            ..ChainBlock::default()
        };
        self.insert(TreeBlock { id, parent, line, branch: None });
    }

    pub(super) fn blocks(&self) -> &[TreeBlock] {
        &self.blocks
    }

    /// Adds the blocks of a watched node's own tree.
    pub(super) fn merge(&mut self, blocks: Vec<TreeBlock>) {
        for block in blocks {
            if let Some(position) = self.position(block.line.height, &block.id) {
                let known = &mut self.blocks[position].line;
                known.transfers = known.transfers.take().or(block.line.transfers);
                known.header = known.header.or(block.line.header);
            } else if self.lacks(block.line.height, &block.id) {
                self.insert(TreeBlock { branch: None, ..block });
            }
        }
        self.blocks.sort_by_key(|block| (block.line.height, block.line.at));
    }

    /// Whether a block is recent, and not here.
    fn lacks(&self, height: u64, id: &BlockId) -> bool {
        self.top.saturating_sub(height) < TREE_HEIGHTS && self.position(height, id).is_none()
    }

    fn insert(&mut self, block: TreeBlock) {
        let position = self.blocks.partition_point(|known| known.line.height <= block.line.height);
        self.blocks.insert(position, block);
        self.has_changed = true;
        if self.blocks.len() > TREE_BLOCKS {
            self.shrink();
        }
    }

    /// Marks a block that an adversary has just mined as secret, or one that an honest node has as public, with all before it.
    pub(super) fn set_secret(&mut self, height: u64, id: &BlockId, is_secret: bool) {
        let mut next = self.position(height, id);
        while let Some(block) = next.map(|position| &mut self.blocks[position]).filter(|block| block.line.is_secret != is_secret)
        {
            block.line.is_secret = is_secret;
            let (height, parent) = (block.line.height.saturating_sub(1), block.parent);
            next = self.position(height, &parent).filter(|_| !is_secret);
        }
    }

    /// A block, if it is still here.
    pub(super) fn get_mut(&mut self, id: &BlockId) -> Option<&mut ChainBlock> {
        self.blocks.iter_mut().rev().find(|block| block.id == *id).map(|block| &mut block.line)
    }

    pub(super) fn set_header(&mut self, id: &BlockId, header: Option<&HeaderDetails>) {
        if let Some(block) = header.and_then(|_| self.get_mut(id)) {
            block.header = header.copied();
        }
    }

    /// Adds what a block transfers.
    pub(super) fn set_transfers(&mut self, id: &BlockId, transfers: &[Transfer]) {
        if let Some(block) = self.get_mut(id) {
            block.transfers.get_or_insert_with(|| transfers.into());
        }
    }

    /// The part of a chain above the height `fork`, as it is now.
    pub(super) fn branch(&self, tip: &BlockId, fork: u64) -> Branch {
        let position = self.blocks.iter().rposition(|block| block.id == *tip);
        let parent = |position: &usize| {
            let TreeBlock { line, parent, .. } = &self.blocks[*position];
            self.position(line.height.checked_sub(1)?, parent)
        };
        let mut blocks: Vec<&TreeBlock> = successors(position, parent)
            .map(|position| &self.blocks[position])
            .take_while(|block| block.line.height > fork)
            .collect();
        blocks.reverse();
        Branch {
            number: blocks.iter().rev().find_map(|block| block.branch),
            id: blocks.first().map_or_else(|| tip.short(), |block| block.line.id.clone()),
            blocks: blocks.into_iter().map(|block| block.line.clone()).collect(),
        }
    }

    /// Whether the number that a branch once had belongs to another one now.
    pub(super) fn has_reused_number(&self, branch: &Branch) -> bool {
        let Some(number) = branch.number else { return false };
        let mut holders = self.blocks.iter().filter(|block| block.branch == Some(number)).peekable();
        holders.peek().is_some() && holders.all(|block| block.line.id != branch.id)
    }

    /// Ids and names of the miners of all blocks.
    pub(super) fn miners_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut String)> {
        self.blocks.iter_mut().map(|block| (block.line.miner_id, &mut block.line.miner))
    }

    pub(super) fn set_tip(&mut self, node: u32, height: u64, id: BlockId) {
        self.tips.insert(node, (height, id));
        self.has_changed = true;
        if height > self.top {
            self.top = height;
            let old = self.blocks.partition_point(|block| height.saturating_sub(block.line.height) >= TREE_HEIGHTS);
            self.blocks.drain(..old);
        }
    }

    /// A node no longer runs.
    pub(super) fn remove_tip(&mut self, node: u32) {
        self.has_changed |= self.tips.remove(&node).is_some();
    }

    /// Stores the branches, so that they keep their numbers. It must be called at fixed times, so that the numbers do not depend
    /// on when snapshots are taken. Returns whether anything has changed.
    pub(super) fn update(&mut self) -> bool {
        let has_changed = std::mem::take(&mut self.has_changed);
        if has_changed {
            let places = self.places(&self.parents());
            for (block, place) in self.blocks.iter_mut().zip(places) {
                block.branch = if let BlockPlace::Branch(number) = place { Some(number) } else { None };
            }
        }
        has_changed
    }

    /// The blocks up to the highest tip. Higher ones are waiting for validation.
    pub(super) fn snapshot(&self) -> Vec<ChainBlock> {
        let parents = self.parents();
        let blocks = self.blocks.iter().take_while(|block| block.line.height <= self.top);
        let mut lines: Vec<_> = blocks
            .zip(parents.iter().zip(self.places(&parents)))
            .map(|(block, (&parent, place))| ChainBlock { parent, place, ..block.line.clone() })
            .collect();
        for (node, (height, id)) in &self.tips {
            if let Some(position) = self.position(*height, id) {
                lines[position].tip_of.push(*node);
            }
        }
        lines
    }

    /// For each running node, the highest tip that descends from its own, where its branch ends, and whether other nodes follow that
    /// branch too. Nodes whose tip is secret or not here are omitted.
    pub(super) fn branch_ends(&self) -> BTreeMap<u32, (u64, bool)> {
        let parents = self.parents();
        let tips = self.tips.iter().filter_map(|(node, (height, id))| Some((*node, self.position(*height, id)?)));
        let tips: Vec<_> = tips.filter(|(_, tip)| !self.blocks[*tip].line.is_secret).collect();
        let mut ends = vec![None; self.blocks.len()];
        // The highest first, so that each block keeps the first end.
        for tip in tips.iter().map(|(_, tip)| *tip).collect::<BTreeSet<_>>().into_iter().rev() {
            for position in successors(Some(tip), |position| parents[*position]) {
                if ends[position].is_some() {
                    break;
                }
                ends[position] = Some(tip);
            }
        }
        let mut followers = BTreeMap::<usize, u32>::new();
        tips.iter().filter_map(|(_, tip)| ends[*tip]).for_each(|end| *followers.entry(end).or_default() += 1);
        let end = |tip: usize| ends[tip].map(|end| (self.blocks[end].line.height, followers[&end] > 1));
        tips.into_iter().filter_map(|(node, tip)| Some((node, end(tip)?))).collect()
    }

    fn position(&self, height: u64, id: &BlockId) -> Option<usize> {
        let first = self.blocks.partition_point(|block| block.line.height < height);
        let found = self.blocks[first..].iter().take_while(|block| block.line.height == height).position(|block| block.id == *id);
        found.map(|offset| first + offset)
    }

    /// The position of each block's parent.
    fn parents(&self) -> Vec<Option<usize>> {
        self.blocks.iter().map(|block| self.position(block.line.height.checked_sub(1)?, &block.parent)).collect()
    }

    /// The place of each block.
    fn places(&self, parents: &[Option<usize>]) -> Vec<BlockPlace> {
        let chain = |tip: usize| successors(Some(tip), |position| parents[*position]);
        let tips: BTreeSet<_> = self.tips.values().filter_map(|(height, id)| self.position(*height, id)).collect();
        // The tips that no other tip descends from, and how many of them descend from each block.
        let mut heads = Vec::new();
        let mut descendants = vec![0; self.blocks.len()];
        // Below this height the chains are unknown, since a parent is missing.
        let mut known = u64::MAX;
        for tip in tips.into_iter().rev() {
            if descendants[tip] > 0 || !heads.is_empty() && self.blocks[tip].line.height < known {
                continue;
            }
            heads.push(tip);
            for position in chain(tip) {
                descendants[position] += 1;
                known = known.min(self.blocks[position].line.height);
            }
        }
        let is_known = |block: &TreeBlock| (known..=self.top).contains(&block.line.height);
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
        branches.sort_unstable();
        let mut used: BTreeSet<u8> = branches.iter().filter_map(|(Reverse(old), _)| old.map(|(_, number)| number)).collect();
        let free: Vec<_> = (0..=u8::MAX).filter(|number| !used.contains(number)).collect();
        let mut free = free.into_iter();
        let mut numbered: Vec<_> = (branches.into_iter())
            .map(|(Reverse(old), branch)| {
                let old = old.map(|(_, number)| number).filter(|number| used.remove(number));
                (old.or_else(|| free.next()).unwrap_or(u8::MAX), branch)
            })
            .collect();
        numbered.sort_unstable();
        numbered
    }

    /// Removes stale blocks, and the lowest ones if that is not enough.
    fn shrink(&mut self) {
        let mut places = self.places(&self.parents()).into_iter();
        self.blocks.retain(|_| places.next() != Some(BlockPlace::Stale));
        self.blocks.drain(..self.blocks.len().saturating_sub(TREE_BLOCKS / 2));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::{Run, block};
    use BlockPlace::{Branch, Shared, Stale};
    use rumormill_node::proto::Event;

    /// Adds blocks on top of each other, and makes the last one the tip of the nodes. Their heights are the last two digits of their
    /// numbers.
    fn grow(tree: &mut BlockTree, parent: u64, numbers: impl IntoIterator<Item = u64>, nodes: &[u32]) {
        let mut last = parent;
        for number in numbers {
            let line = BlockLine { height: number % 100, id: number.to_string(), ..BlockLine::default() };
            tree.add(block(number), block(last), &line);
            last = number;
        }
        nodes.iter().for_each(|node| tree.set_tip(*node, last % 100, block(last)));
        tree.update();
    }

    /// The blocks that are not shared by all nodes.
    fn places(tree: &BlockTree) -> Vec<(String, BlockPlace)> {
        let blocks = tree.snapshot().into_iter().filter(|block| block.place != Shared);
        blocks.map(|block| (block.id, block.place)).collect()
    }

    fn named<const N: usize>(places: [(u64, BlockPlace); N]) -> Vec<(String, BlockPlace)> {
        places.map(|(number, place)| (number.to_string(), place)).to_vec()
    }

    #[test]
    fn nodes_that_are_behind_are_on_the_same_branch() {
        let mut tree = BlockTree::default();
        grow(&mut tree, 0, 1..=3, &[0]);
        tree.set_tip(1, 1, block(1));
        tree.set_tip(3, 3, block(3));
        tree.set_tip(2, 0, block(0));
        assert_eq!(places(&tree), []);
        let blocks = tree.snapshot();
        assert_eq!(blocks.iter().map(|block| block.parent).collect::<Vec<_>>(), [None, Some(0), Some(1)]);
        assert_eq!(blocks.iter().map(|block| &*block.tip_of).collect::<Vec<_>>(), [&[1][..], &[], &[0, 3]]);
    }

    #[test]
    fn branch_ends_at_its_highest_tip() {
        let mut tree = BlockTree::default();
        grow(&mut tree, 0, 1..=2, &[0, 1, 2, 3]);
        grow(&mut tree, 2, [103], &[1]);
        grow(&mut tree, 2, [203, 204, 205], &[2]);
        tree.set_tip(3, 3, block(203));
        tree.set_tip(4, 77, block(77));
        assert_eq!(
            tree.branch_ends(),
            [(0, (5, true)), (1, (3, false)), (2, (5, true)), (3, (5, true))].into(),
            "the chain of n4 is unknown"
        );
    }

    #[test]
    fn branches_keep_their_numbers_until_they_end() {
        let mut tree = BlockTree::default();
        grow(&mut tree, 0, 1..=2, &[0, 1, 2, 3]);
        grow(&mut tree, 2, [103], &[1]);
        grow(&mut tree, 2, [203], &[2]);
        assert_eq!(places(&tree), named([(103, Branch(0)), (203, Branch(1))]), "n0 and n3 are behind");
        // The second branch becomes the longer one, and splits.
        grow(&mut tree, 203, [204, 205], &[2, 3]);
        grow(&mut tree, 204, [305], &[0]);
        let split = [(103, Branch(0)), (203, Branch(1)), (204, Branch(1)), (205, Branch(1)), (305, Branch(2))];
        assert_eq!(places(&tree), named(split));
        // The new part wins.
        grow(&mut tree, 305, [306], &[0, 2, 3]);
        let won = [(103, Branch(0)), (203, Branch(2)), (204, Branch(2)), (205, Stale), (305, Branch(2)), (306, Branch(2))];
        assert_eq!(places(&tree), named(won));
        // A new branch gets the free number.
        grow(&mut tree, 2, [403], &[3]);
        assert_eq!(places(&tree)[2], ("403".to_owned(), Branch(1)));
        // All nodes agree again, and then another fork begins.
        grow(&mut tree, 306, [], &[1, 3]);
        assert_eq!(places(&tree), named([(103, Stale), (403, Stale), (205, Stale)]));
        grow(&mut tree, 306, [507], &[1]);
        grow(&mut tree, 306, [607], &[2]);
        assert_eq!(places(&tree)[3..], named([(507, Branch(0)), (607, Branch(1))]));
    }

    #[test]
    fn numbers_do_not_depend_on_snapshots() {
        let mut trees = [BlockTree::default(), BlockTree::default()];
        for (tree, has_snapshots) in trees.iter_mut().zip([true, false]) {
            for step in [2, 1, 3, 1, 2, 3, 2] {
                let height = tree.top + 1;
                let parent = tree.tips.get(&step).map_or(0, |(height, _)| u64::from(step) * 100 + height);
                tree.add(block(parent + 1), block(parent), &BlockLine { height, ..BlockLine::default() });
                tree.set_tip(step, height, block(parent + 1));
                if has_snapshots {
                    tree.snapshot();
                }
            }
            tree.update();
        }
        assert_eq!(trees[0].snapshot(), trees[1].snapshot());
    }

    #[test]
    fn nodes_with_different_tips_are_on_branches_while_they_run() {
        let mut run = Run::new(3);
        run.mined(1_000, 0, 11, 1);
        run.mined(1_000, 1, 21, 1);
        let mut branches = |millis| run.snapshot(millis).nodes.iter().map(|node| node.branch).collect::<Vec<_>>();
        assert_eq!(branches(2_000), [Some(0), Some(1), None]);
        run.event(2_100, 0, Event::Stopped);
        let snapshot = run.snapshot(3_000);
        assert!(snapshot.nodes.iter().all(|node| node.branch.is_none()));
        assert_eq!(snapshot.chain.iter().map(|block| block.place).collect::<Vec<_>>(), [Stale, Shared]);
        run.event(3_100, 1, Event::Stopped);
        run.event(3_100, 2, Event::Stopped);
        assert!(run.snapshot(4_000).chain.iter().all(|block| block.place == Shared), "nothing is known without running nodes");
    }

    #[test]
    fn missing_parents_are_not_forks() {
        let mut tree = BlockTree::default();
        // Old recordings lack all parents.
        for height in 1..=9 {
            tree.add(block(height), BlockId::default(), &BlockLine { height, ..BlockLine::default() });
        }
        tree.set_tip(0, 9, block(9));
        tree.set_tip(1, 8, block(8));
        tree.set_tip(2, 7, block(77));
        assert_eq!(places(&tree), []);
        // Two blocks of the same height are.
        grow(&mut tree, 0, [109], &[1]);
        assert_eq!(places(&tree).len(), 2);
    }

    #[test]
    fn last_hundred_heights_are_kept() {
        let mut tree = BlockTree::default();
        for height in (1..=150).chain([152]) {
            tree.add(block(height), block(height - 1), &BlockLine { height, ..BlockLine::default() });
            tree.set_tip(0, height.min(150), block(height.min(150)));
        }
        let heights = |tree: &BlockTree| tree.snapshot().iter().map(|block| block.height).collect::<Vec<_>>();
        assert_eq!(heights(&tree), (51..=150).collect::<Vec<_>>(), "block 152 waits for its parent");
        tree.add(block(999), block(49), &BlockLine { height: 50, ..BlockLine::default() });
        tree.set_tip(0, u64::MAX, block(3));
        tree.add(block(4), block(3), &BlockLine { height: u64::MAX, ..BlockLine::default() });
        assert_eq!(heights(&tree), [u64::MAX]);
    }

    #[test]
    fn many_side_blocks_do_not_displace_the_chain() {
        let mut tree = BlockTree::default();
        grow(&mut tree, 0, 1..=20, &[0]);
        for number in 0..10_000 {
            tree.add(block(1_000 + number), block(number % 20), &BlockLine { height: number % 20 + 1, ..BlockLine::default() });
            assert!(tree.blocks.len() <= TREE_BLOCKS);
        }
        grow(&mut tree, 20, 21..=25, &[0]);
        let chain = tree.snapshot().into_iter().filter(|block| block.place == Shared);
        assert!(chain.map(|block| block.height).eq(1..=25));
    }

    #[test]
    fn thousand_branches_are_numbered() {
        let mut tree = BlockTree::default();
        grow(&mut tree, 0, 1..=90, &[]);
        for node in 0..1_000 {
            tree.add(block(1_000 + u64::from(node)), block(90), &BlockLine { height: 91, ..BlockLine::default() });
            tree.set_tip(node, 91, block(1_000 + u64::from(node)));
        }
        tree.update();
        let blocks = tree.snapshot();
        let numbers = blocks[90..].iter().map(|block| block.place);
        assert!(numbers.eq((0..1_000_u32).map(|node| Branch(node.min(255) as u8))));
    }
}
