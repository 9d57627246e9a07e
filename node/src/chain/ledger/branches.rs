//! Branches: unvalidated blocks that may lead to a better tip.
//!
//! The ledger downloads and validates all branches at the same time, so a branch whose bodies never
//! arrive does not delay others.
//!
//! The ledger stores each branch as a [`Path`], and [`Branch`] is the public view of one. Paths
//! that fork from each other both contain the blocks that they share.

use super::Ledger;
use super::fork_choice::{Threshold, download_order, may_be_chosen};
use super::tree::{Index, Tree};
use crate::chain::limits::BRANCHES;
use crate::chain::{BlockId, Tip};
use std::collections::{BTreeSet, VecDeque};

/// A branch of unvalidated blocks, from the child of a validated block up to a header that nothing
/// builds on. It is never empty.
pub(super) struct Path {
    blocks: VecDeque<Index>,
    /// Whether more headers are expected, in which case the branch is kept even if it has less work
    /// than the tip.
    growing: bool,
}

impl Path {
    pub(super) fn first(&self) -> Index {
        self.blocks[0]
    }

    pub(super) fn last(&self) -> Index {
        self.blocks[self.blocks.len() - 1]
    }

    pub(super) fn blocks(&self) -> impl Iterator<Item = Index> + '_ {
        self.blocks.iter().copied()
    }

    /// Returns a block's position on this unvalidated branch, counted from 0, or `None` if it is
    /// not on the branch.
    pub(super) fn position(&self, tree: &Tree, index: Index) -> Option<usize> {
        let above = tree.height(index).checked_sub(tree.height(self.first()))?;
        let position = usize::try_from(above).ok()?;
        (self.blocks.get(position) == Some(&index)).then_some(position)
    }

    pub(super) fn at_height(&self, tree: &Tree, height: u64) -> Option<Index> {
        let position = height.checked_sub(tree.height(self.first()))?;
        self.blocks.get(usize::try_from(position).ok()?).copied()
    }

    fn has_wanted(&self, tree: &Tree, threshold: &Threshold) -> bool {
        threshold.wanted.iter().any(|wanted| self.position(tree, *wanted).is_some())
    }

    fn is_worth_keeping(&self, tree: &Tree, threshold: &Threshold) -> bool {
        self.growing
            || threshold.is_passed_by(tree, self.last())
            || self.has_wanted(tree, threshold)
    }
}

#[derive(Default)]
pub(super) struct Paths(Vec<Path>);

impl Paths {
    pub(super) fn iter(&self) -> impl Iterator<Item = &Path> {
        self.0.iter()
    }

    /// Appends a header to the unvalidated branch that ends with its parent. If there is none,
    /// starts a new branch, provided that the header passes `threshold`.
    pub(super) fn add(&mut self, tree: &Tree, index: Index, threshold: &Threshold) {
        let entry = tree.get(index);
        if !may_be_chosen(tree, index) {
            return;
        }
        if let Some(path) = self.0.iter_mut().find(|path| path.last() == entry.parent) {
            path.blocks.push_back(index);
        } else if threshold.is_passed_by(tree, index) {
            self.begin(tree, index);
        }
    }

    fn begin(&mut self, tree: &Tree, last: Index) {
        // Copying the shared blocks from another path is much faster than looking up each of them.
        let parent = tree.get(last).parent;
        if let Some((path, position)) =
            self.0.iter().find_map(|path| Some((path, path.position(tree, parent)?)))
        {
            let blocks = path.blocks.range(..=position).copied().chain([last]).collect();
            return self.0.push(Path { blocks, growing: false });
        }

        let mut blocks: VecDeque<Index> =
            tree.back_from(last).take_while(|index| !tree.get(*index).validated).collect();
        blocks.make_contiguous().reverse();
        if !blocks.is_empty() {
            self.0.push(Path { blocks, growing: false });
        }
    }

    /// Starts tracking the unvalidated branch that leads to this block, unless the block is
    /// validated or already on a tracked branch.
    pub(super) fn include(&mut self, tree: &Tree, index: Index) {
        if self.0.iter().all(|path| path.position(tree, index).is_none()) {
            self.begin(tree, index);
        }
    }

    /// Sets whether more headers are expected after `last`.
    pub(super) fn set_growing(&mut self, tree: &Tree, last: Index, growing: bool) {
        if growing && self.0.iter().all(|path| path.last() != last) {
            self.begin(tree, last);
        }
        if let Some(path) = self.0.iter_mut().find(|path| path.last() == last) {
            path.growing = growing;
        }
    }

    /// Removes a newly validated block from the unvalidated branches that start with it.
    pub(super) fn validated(&mut self, index: Index) {
        for path in &mut self.0 {
            if path.first() == index && path.blocks.len() > 1 {
                path.blocks.pop_front();
            }
        }
        self.0.retain(|path| path.first() != index);
    }

    /// Drops the unvalidated branches that can't beat the main chain, unless they expect more
    /// headers or contain a block that a custom protocol has asked for.
    pub(super) fn drop_hopeless(&mut self, tree: &Tree, threshold: &Threshold) {
        self.0.retain(|path| path.is_worth_keeping(tree, threshold));
    }

    /// Truncates each unvalidated branch before its first block for which `passes` is false. If a
    /// block passes, its unvalidated ancestors must pass too.
    pub(super) fn truncate(
        &mut self,
        tree: &Tree,
        threshold: &Threshold,
        passes: impl Fn(Index) -> bool,
    ) {
        for mut path in std::mem::take(&mut self.0) {
            let length = path.blocks.partition_point(|index| passes(*index));
            path.blocks.truncate(length);
            if length > 0
                && path.is_worth_keeping(tree, threshold)
                && self.0.iter().all(|other| other.last() != path.last())
            {
                self.0.push(path);
            }
        }
    }

    /// Returns the positions of all unvalidated branches, the one with the most work first.
    pub(super) fn heaviest_first(&self, tree: &Tree) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.0.len()).collect();
        order.sort_by_key(|position| download_order(tree, self.0[*position].last()));
        order
    }

    pub(super) fn get(&self, position: usize) -> &Path {
        &self.0[position]
    }
}

/// A view of one branch of unvalidated blocks, which chain sync uses to decide what to download.
pub struct Branch<'a> {
    ledger: &'a Ledger,
    path: &'a Path,
}

impl Branch<'_> {
    /// Returns the branch's last header as a tip.
    pub(crate) fn tip(&self) -> Tip {
        self.ledger.tree.tip(self.path.last())
    }

    /// Returns the number of the branch's blocks at or below a height.
    pub(super) fn len_up_to(&self, height: u64) -> usize {
        let above = self.tip().height.saturating_sub(height);
        self.path.blocks.len().saturating_sub(usize::try_from(above).unwrap_or(usize::MAX))
    }

    /// Returns whether the branch has a block that a custom protocol has asked for. Any peer may
    /// have that block without announcing it.
    pub(crate) fn is_wanted(&self) -> bool {
        self.path.has_wanted(&self.ledger.tree, &self.ledger.threshold())
    }

    /// Returns the height up to which a peer whose best block is `best` has this branch, or `None`
    /// if that block is not on it.
    pub(crate) fn shared_height(&self, best: &BlockId) -> Option<u64> {
        let index = self.ledger.tree.find(best)?;
        self.path.position(&self.ledger.tree, index)?;
        Some(self.ledger.tree.height(index))
    }

    /// Iterates over the branch's next `window` blocks, lowest first, yielding each one's id, its
    /// height and whether its body is known.
    pub fn blocks(&self, window: usize) -> impl Iterator<Item = (BlockId, u64, bool)> + '_ {
        let entries = self.path.blocks().take(window).map(|index| self.ledger.tree.get(index));
        entries.map(|entry| (entry.id, entry.header.height, entry.has_body()))
    }

    /// Returns the id and height of each missing body among the branch's next `window` blocks,
    /// lowest first.
    ///
    /// While unvalidated bodies take up at least half of their memory limit, only the very next
    /// block is considered.
    pub(crate) fn missing_bodies(
        &self,
        window: usize,
    ) -> impl Iterator<Item = (BlockId, u64)> + '_ {
        self.without_body(window, true)
    }

    /// Returns the id and height of each body among the branch's next `window` blocks that is
    /// missing and not yet [requested](Ledger::set_requested), lowest first.
    pub(crate) fn wanted_bodies(&self, window: usize) -> impl Iterator<Item = (BlockId, u64)> + '_ {
        self.without_body(window, false)
    }

    /// Returns the id and height of each missing body among the next `window` blocks, lowest first.
    fn without_body(
        &self,
        window: usize,
        with_requested: bool,
    ) -> impl Iterator<Item = (BlockId, u64)> + '_ {
        let window = if self.ledger.bodies.is_half_full() { 1 } else { window };
        let Self { ledger: Ledger { tree, replay, .. }, path } = self;
        // If the branch waits for a replay, the bodies that the store has lost of the replayed
        // blocks come before its own.
        let awaits_replay = tree.get(path.first()).parent == replay.last;
        let replay_window = if awaits_replay { window } else { 0 };
        let is_missing = move |index: &Index| {
            let entry = tree.get(*index);
            if with_requested { !entry.has_body() } else { entry.needs_request() }
        };
        let replayed = replay.blocks.iter().copied().take(replay_window).filter(is_missing);

        let last = path.blocks[window.clamp(1, path.blocks.len()) - 1];
        let missing = tree
            .without_body(path.first()..=last, with_requested)
            .filter(|index| path.position(tree, *index).is_some());
        replayed
            .chain(missing)
            .map(|index| tree.get(index))
            .map(|entry| (entry.id, entry.header.height))
    }
}

impl Ledger {
    /// Branches that may become the main chain, the one with the most work first.
    pub(crate) fn branches(&self) -> impl Iterator<Item = Branch<'_>> {
        let order = self.paths.heaviest_first(&self.tree);
        order.into_iter().map(|position| Branch { ledger: self, path: self.paths.get(position) })
    }

    /// Returns the unvalidated branch with the most work, if there is one.
    pub(crate) fn best_branch(&self) -> Option<Branch<'_>> {
        let path = self.paths.iter().min_by_key(|path| download_order(&self.tree, path.last()))?;
        Some(Branch { ledger: self, path })
    }

    /// Returns whether any unvalidated branch has a block among its next `window` blocks whose body
    /// is missing and not yet requested.
    pub(crate) fn wants_bodies(&self, window: usize) -> bool {
        self.paths
            .iter()
            .any(|path| Branch { ledger: self, path }.wanted_bodies(window).next().is_some())
    }

    /// Returns the number of known blocks that are left to validate on the chain that contains the
    /// block `member`.
    pub(crate) fn headers_ahead(&self, member: &BlockId) -> usize {
        let Some(member) = self.tree.find(member) else { return 0 };
        let is_on_main = self.main.contains(&self.tree, member);
        let same_chain = self.paths.iter().filter(|path| match is_on_main {
            true => self.tree.get(path.first()).parent == self.main.last(),
            false => path.position(&self.tree, member).is_some(),
        });
        same_chain.map(|path| path.blocks.len()).max().unwrap_or(0)
    }

    /// Sets whether more headers are expected after `last`. While they are, its branch is
    /// downloaded even if it has less work than the tip.
    pub(crate) fn expect_more_headers(&mut self, last: &BlockId, more: bool) {
        if let Some(last) = self.tree.find(last).filter(|last| may_be_chosen(&self.tree, *last)) {
            self.paths.set_growing(&self.tree, last, more);
            self.paths.drop_hopeless(&self.tree, &self.threshold());
        }
    }

    /// Records whether a block's body has been requested from a peer.
    pub(crate) fn set_requested(&mut self, id: &BlockId, requested: bool) {
        if let Some(index) = self.tree.find(id) {
            self.tree.update(index, |entry| entry.requested = requested);
        }
    }

    /// Whether there is a branch that may become the main chain, or an unvalidated block.
    pub(crate) fn has_branches(&self) -> bool {
        !self.paths.0.is_empty() || self.tree.unvalidated_len() > 0
    }

    /// Number of headers of unvalidated blocks.
    pub(crate) fn unvalidated_headers(&self) -> usize {
        self.tree.unvalidated_len()
    }

    /// Whether unvalidated headers or branches exceed `1 / divisor` of their limit, so that the
    /// caller should [`prune`](Ledger::prune).
    pub(crate) fn exceeds_limit(&self, divisor: usize) -> bool {
        self.tree.unvalidated_len() > self.header_limit / divisor + self.exempt_headers()
            || self.paths.0.len() > BRANCHES / divisor
    }

    /// Removes unvalidated blocks. It keeps the ancestors of `offered` and of the blocks that
    /// custom protocols have asked for, and the blocks that can be validated immediately.
    pub(crate) fn prune(&mut self, offered: impl IntoIterator<Item = BlockId>) {
        if self.tree.unvalidated_len() == 0 {
            return;
        }

        let offered: Vec<Index> = offered
            .into_iter()
            .chain(self.choice.wanted.iter().copied())
            .filter_map(|id| self.tree.find(&id))
            .collect();

        // Return early if the only path holds all unvalidated blocks and would stay whole. This
        // runs every second, and that is the usual case during the download of a long chain.
        if let [path] = &self.paths.0[..]
            && path.blocks.len() == self.tree.unvalidated_len()
            && offered.contains(&path.last())
            && !self.tree.get(path.first()).stored
            && path.is_worth_keeping(&self.tree, &self.threshold())
        {
            return;
        }

        let mut keep: BTreeSet<Index> = self.job.into_iter().collect();
        for path in self.paths.iter() {
            keep.extend(path.blocks().take_while(|index| self.tree.get(*index).has_body()));
        }
        for last in offered {
            for index in
                self.tree.back_from(last).take_while(|index| !self.tree.get(*index).validated)
            {
                if !keep.insert(index) {
                    break;
                }
            }
        }
        self.paths.truncate(&self.tree, &self.threshold(), |index| keep.contains(&index));
        for index in self.tree.prune(&keep) {
            self.bodies.remove(index);
            self.loads.remove(&index);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Header;
    use crate::testing::chain::{Builder, easy_spec};
    use std::cell::Cell;

    const LENGTH: usize = 200;

    /// A ledger with an unvalidated branch, and with a sibling of its last header.
    fn forked_ledger() -> Ledger {
        let mut builder = Builder::new(easy_spec());
        builder.grow(LENGTH, 1);
        let sibling = builder.fork_at(LENGTH - 1).mine(Vec::new(), 2);

        let mut ledger = Ledger::new(easy_spec());
        let headers: Vec<Header> =
            builder.blocks[1..].iter().chain([&sibling]).map(|block| block.header).collect();
        for header in &headers {
            ledger.insert_header(header, 1 << 50).unwrap();
        }
        ledger
    }

    #[test]
    fn path_of_a_sibling_has_all_its_unvalidated_ancestors() {
        let ledger = forked_ledger();
        assert_eq!(ledger.paths.iter().count(), 2);
        for path in ledger.paths.iter() {
            let mut ancestors: Vec<Index> =
                ledger.tree.back_from(path.last()).take(LENGTH).collect();
            ancestors.reverse();
            assert_eq!(path.blocks, ancestors);
        }
    }

    #[test]
    fn truncating_tests_only_a_few_blocks_of_each_path() {
        let mut ledger = forked_ledger();
        let threshold = ledger.threshold();
        let tested = Cell::new(0);
        ledger.paths.truncate(&ledger.tree, &threshold, |index| {
            tested.set(tested.get() + 1);
            ledger.tree.height(index) <= 150
        });

        let lengths: Vec<usize> = ledger.paths.iter().map(|path| path.blocks.len()).collect();
        assert_eq!(lengths, [150]);
        assert!(tested.get() < 30, "{} blocks", tested.get());
    }
}
