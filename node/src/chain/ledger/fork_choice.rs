//! Fork choice: which branches may be chosen, and what makes one better than another.
//!
//! A branch may be chosen if it is valid and contains the final block, if there is one. The other
//! valid branches are *rivals*. Of two branches that may be chosen, the better one is
//!
//! 1. the one with more work, which is the sum of its difficulties (Nakamoto consensus);
//! 2. with equal work, the one that ends with a block of a preferred miner;
//! 3. otherwise the one that was validated first.
//!
//! The ledger and the synchronization ask this file wherever they weigh a branch against the main
//! chain.

use super::Ledger;
use super::tree::{GENESIS, Index, Tree};
use crate::chain::{AccountId, BlockId, Header};
use std::cmp::Reverse;
use std::sync::Arc;

#[derive(Default)]
pub(super) struct ForkChoice {
    /// Miners whose blocks win a tie, sorted by account.
    preferred: Arc<[AccountId]>,
    /// The last final block, which is on the main chain; genesis if there is none.
    pub(super) finalized: Index,
    /// The blocks that are validated regardless of their work, because they may become final or the
    /// parent of a block that is mined on demand.
    pub(super) wanted: Vec<BlockId>,
}

/// The criteria that decide which unvalidated blocks are worth downloading and validating.
pub(super) struct Threshold {
    /// The total work that a branch must exceed to become the main chain.
    work: u128,
    pub(super) wanted: Vec<Index>,
}

impl Threshold {
    pub(super) fn is_passed_by(&self, tree: &Tree, index: Index) -> bool {
        tree.get(index).work > self.work || self.wanted.contains(&index)
    }
}

/// Returns whether fork choice may pick the branch that ends with this block: it isn't known to be
/// invalid or to conflict with the final block.
pub(super) fn may_be_chosen(tree: &Tree, index: Index) -> bool {
    let entry = tree.get(index);
    !entry.invalid && !entry.is_rival
}

/// Returns the sort key of the unvalidated branch that ends with `last`, which puts the branch with
/// the most work first.
pub(super) fn download_order(tree: &Tree, last: Index) -> impl Ord + use<> {
    (Reverse(tree.get(last).work), last)
}

impl Ledger {
    /// Sets whose blocks win when two branches have equal work, sorted by account. By default, the
    /// first block wins.
    pub(crate) fn prefer_miners(&mut self, miners: Arc<[AccountId]>) {
        self.choice.preferred = miners;
    }

    fn is_preferred(&self, index: Index) -> bool {
        self.choice.preferred.binary_search(&self.tree.get(index).header.miner).is_ok()
    }

    /// Returns whether fork choice prefers the validated block `index` to `earlier`, which was
    /// validated before it. A branch that may not be chosen is never better.
    pub(super) fn is_better(&self, index: Index, earlier: Index) -> bool {
        let work = self.tree.get(index).work;
        let earlier_work = self.tree.get(earlier).work;
        let wins_tie =
            work == earlier_work && self.is_preferred(index) && !self.is_preferred(earlier);
        may_be_chosen(&self.tree, index) && (work > earlier_work || wins_tie)
    }

    /// Whether a branch with this work is better than the main chain, provided that it may be
    /// chosen.
    pub(crate) fn is_outweighed_by(&self, work: u128) -> bool {
        work > self.tip().work
    }

    /// The work that a branch needs to be at most about `blocks` blocks behind the main chain.
    pub(crate) fn work_behind_tip(&self, blocks: u128) -> u128 {
        let tip = self.tree.get(self.main.last());
        tip.work.saturating_sub(u128::from(tip.header.difficulty) * blocks)
    }

    pub(super) fn threshold(&self) -> Threshold {
        let may_lose_tie =
            !self.choice.preferred.is_empty() && !self.is_preferred(self.main.last());
        let wanted = self.choice.wanted.iter().filter_map(|id| self.tree.find(id)).collect();
        Threshold { work: self.tip().work - u128::from(may_lose_tie), wanted }
    }

    /// Whether a header is known to be on a branch without the final block. It need not be in the
    /// ledger.
    pub(crate) fn is_rival(&self, id: &BlockId, header: &Header) -> bool {
        if self.choice.finalized == GENESIS {
            return false;
        }
        let is_marked = |id| self.tree.find(id).map(|index| self.tree.get(index).is_rival);
        // The ledger knows the whole main chain, so an unknown block at or below the final block's
        // height must be on another branch.
        is_marked(id).unwrap_or_else(|| {
            header.height <= self.tree.height(self.choice.finalized)
                || is_marked(&header.parent) == Some(true)
        })
    }

    /// Returns whether the ledger has this block, and it is on a branch that doesn't contain the
    /// final block.
    pub(crate) fn is_known_rival(&self, id: &BlockId) -> bool {
        self.header(id).is_some_and(|header| self.is_rival(id, header))
    }

    /// Makes a block of the main chain the final one, and marks the blocks that conflict with it.
    pub(super) fn exclude_rivals(&mut self, finalized: Index) {
        let earlier = std::mem::replace(&mut self.choice.finalized, finalized);
        let height = self.tree.height(finalized);

        // Only headers that arrived after the earlier final block need a look, because a new rival
        // descends from that block.
        for index in self.tree.after(earlier) {
            let entry = self.tree.get(index);
            let is_beside = entry.header.height <= height && !self.main.contains(&self.tree, index);
            if !entry.is_rival && (is_beside || self.tree.get(entry.parent).is_rival) {
                self.tree.update(index, |entry| entry.is_rival = true);
            }
        }
    }

    /// Returns the validated block that would be the tip if the validated block at `index` were
    /// made final.
    pub(super) fn best_tip_above(&self, index: Index) -> Index {
        if self.main.contains(&self.tree, index) {
            return self.main.last();
        }
        // This walks all later headers, but a side block waits to become final only until the state
        // of this tip is computed.
        let validated = self
            .tree
            .with_descendants(index)
            .into_iter()
            .filter(|index| self.tree.get(*index).validated);
        validated.fold(index, |best, other| if self.is_better(other, best) { other } else { best })
    }
}
