//! Offers states of recent blocks to peers, and starts from a downloaded one.
//!
//! A *snapshot* is the state after a block at a multiple of [`SNAPSHOT_INTERVAL`]. A node *jumps*
//! to a downloaded one by making its block the tip, without validating the blocks before it.
//!
//! Only the newest snapshot is stored. The ledger computes the others from its blocks whenever it
//! lacks them, as after a restart or a deep reorg.

use super::states::{States, is_snapshot};
use super::tree::{GENESIS, Index};
use super::{Ledger, Need, Reorg, Replay, Tip};
use crate::chain::limits::{
    SNAPSHOT_DEPTH, SNAPSHOT_HEADERS, SNAPSHOT_INTERVAL, UNVALIDATED_HEADERS,
};
use crate::chain::{BlockId, LedgerState};

/// The height of the newest snapshot on a chain of this height; `None` if the chain is too short.
pub(super) fn snapshot_height(height: u64) -> Option<u64> {
    let highest = height.checked_sub(SNAPSHOT_DEPTH)?;
    Some(highest - highest % SNAPSHOT_INTERVAL).filter(|height| *height > 0)
}

/// The result of moving the tip straight to a snapshot's block.
pub(crate) struct Jump {
    /// The reorg, if the main chain lost blocks.
    pub(crate) reorg: Option<Reorg>,
}

impl Ledger {
    /// Returns the state after a block of any branch, if it is kept.
    pub fn state_after(&self, id: &BlockId) -> Option<&LedgerState> {
        self.states.get(self.tree.find(id)?)
    }

    /// Returns the newest snapshot that this node offers: a block and the state after it.
    pub fn snapshot(&self) -> Option<(Tip, &LedgerState)> {
        let index = self.main.at(snapshot_height(self.main.height())?)?;
        Some((self.tree.tip(index), self.states.get(index)?))
    }

    /// Returns the next step toward computing a snapshot that the node lacks, or `None` if there is
    /// nothing to do.
    pub(super) fn recover_snapshot(&mut self) -> Option<Need> {
        while let Some(index) = self.newest_lacking_snapshot() {
            let need = self.replay_to(index);
            if self.states.get(index).is_none() {
                return need;
            }
        }

        // Blocks may have been loaded for a snapshot that has become too old meanwhile.
        self.loads.clear();
        None
    }

    /// Returns the newest block whose state is or will be a snapshot, but isn't cached. It counts
    /// only if the node has the blocks after it, without which a snapshot is of no use to a peer.
    fn newest_lacking_snapshot(&self) -> Option<Index> {
        let tip = self.height();
        let heights = (1..=tip / SNAPSHOT_INTERVAL).rev().map(|number| number * SNAPSHOT_INTERVAL);
        heights
            .take_while(|height| is_snapshot(*height, tip - height))
            .take_while(|height| height + 1 >= self.first_block())
            .filter_map(|height| self.main.at(height))
            .find(|index| self.states.get(*index).is_none())
    }

    /// The block whose snapshot a node should start from: the newest on the best branch, unless
    /// that would skip a block that is to become final.
    pub(crate) fn snapshot_to_download(&self) -> Option<Tip> {
        let best = self.best_header();
        let height = snapshot_height(best.height)?;
        let index = self
            .tree
            .back_from(self.tree.find(&best.id)?)
            .find(|index| self.tree.height(*index) == height)?;
        self.may_start_from(index).then(|| self.tree.tip(index))
    }

    /// Returns whether the node may start from the snapshot after this block. The block may have
    /// less work than the tip if it leads to a better one. Without that rule, a node that can't
    /// undo its own branch would have to wait for the next snapshot.
    fn may_start_from(&self, index: Index) -> bool {
        let is_better = |index| self.is_better(index, self.main.last());
        let leads_to_better = || {
            self.paths
                .iter()
                .any(|path| is_better(path.last()) && self.leads_to(index, path.last()))
        };
        (is_better(index) || leads_to_better()) && !self.skips_wanted(index)
    }

    /// Returns whether a block is beside the main chain, and is `last` or one of its ancestors. It
    /// may count as validated, if the node has jumped to its branch before and left it again.
    fn leads_to(&self, index: Index, last: Index) -> bool {
        let height = self.tree.height(index);
        let ancestor = self.tree.back_from(last).find(|other| self.tree.height(*other) <= height);
        ancestor == Some(index) && !self.main.contains(&self.tree, index)
    }

    /// Raises the limit of headers while the node looks for a snapshot, which needs the headers of
    /// the whole chain.
    ///
    /// The best branch has no limit meanwhile. An attacker who can make up the heaviest headers can
    /// make their empty blocks too, and the node would keep those as well.
    pub(crate) fn set_snapshot_search(&mut self, active: bool) {
        if active {
            self.exempt_height = u64::MAX;
            self.header_limit = SNAPSHOT_HEADERS;
        } else {
            // The headers that have arrived stay exempt from the limit, so that their blocks can be
            // downloaded if no snapshot was found.
            self.exempt_height = self.exempt_height.min(self.best_header().height);
            self.header_limit = UNVALIDATED_HEADERS;
        }
    }

    /// Returns the maximum number of headers whose blocks are not validated yet.
    pub(crate) fn header_limit(&self) -> usize {
        self.header_limit + self.exempt_headers()
    }

    /// Returns how many of the best branch's headers don't count against the limit on unvalidated
    /// headers.
    ///
    /// That branch may have any length while the node looks for a snapshot. This gives an attacker
    /// nothing new: whoever can make up the heaviest chain of headers can make empty blocks for
    /// them, and a node that validates those keeps their headers too.
    pub(super) fn exempt_headers(&self) -> usize {
        self.best_branch().map_or(0, |branch| branch.len_up_to(self.exempt_height))
    }

    /// Continues from a downloaded state. Its block becomes the tip without a validation of the
    /// blocks before it. The node keeps those that it has, and the others count as
    /// [missing](Ledger::missing_blocks).
    ///
    /// Returns `None` if the state does not belong to the block, if the block's branch is not
    /// better than the main chain, or if that would skip a block that is to become final.
    pub(crate) fn jump_to(&mut self, id: &BlockId, state: LedgerState) -> Option<Jump> {
        let index = self.tree.find(id)?;
        let entry = self.tree.get(index);
        if !self.may_start_from(index) || entry.header.state_root != state.root() {
            return None;
        }

        self.assume_valid(index);
        let (fork, removed) = self.set_main_chain(index);
        self.reset_states(index, state);

        self.paths.drop_hopeless(&self.tree, &self.threshold());
        Some(Jump { reorg: self.describe_reorg(fork, &removed) })
    }

    /// Marks a snapshot's block and its ancestors as validated.
    fn assume_valid(&mut self, last: Index) {
        let skipped: Vec<Index> = self
            .tree
            .back_from(last)
            .take_while(|index| !self.tree.get(*index).validated)
            .collect();
        for index in skipped.into_iter().rev() {
            // A body that has arrived early was never compared with its header.
            self.drop_body(index);
            self.tree.update(index, |entry| entry.validated = true);
            self.paths.validated(index);
        }
    }

    /// Makes `state` the state after the new tip, and drops all others except that of genesis. It
    /// also abandons the validation and the replay in progress.
    fn reset_states(&mut self, tip: Index, state: LedgerState) {
        let genesis = self.states.get(GENESIS).unwrap_or(&state).clone();
        self.states = States::new(genesis);
        self.states.insert(tip, state.clone(), 0);
        self.state = state;
        self.replay = Replay::default();
        self.job = None;
    }
}
