//! Offers states of recent blocks to peers, starts from a downloaded one, and tracks older blocks
//! that are missing.

use super::states::States;
use super::tree::{GENESIS, Index};
use super::{Ledger, Reorg, Replay, Tip};
use crate::chain::limits::{
    SNAPSHOT_DEPTH, SNAPSHOT_HEADERS, SNAPSHOT_INTERVAL, UNVALIDATED_HEADERS,
};
use crate::chain::{BlockId, Header, State};
use std::ops::Range;

/// The height of the newest snapshot on a chain of this height; `None` if the chain is too short.
fn snapshot_height(height: u64) -> Option<u64> {
    let highest = height.checked_sub(SNAPSHOT_DEPTH)?;
    Some(highest - highest % SNAPSHOT_INTERVAL).filter(|height| *height > 0)
}

/// The result of moving the tip straight to a snapshot's block.
pub(crate) struct Jump {
    /// The reorg, if the main chain lost blocks.
    pub(crate) reorg: Option<Reorg>,
}

impl Ledger {
    /// The state after a block of the main chain, if it is kept.
    pub fn state_after(&self, id: &BlockId) -> Option<&State> {
        self.states.get(self.tree.find(id)?)
    }

    /// The newest snapshot that this node offers: a block and the state after it.
    pub fn snapshot(&self) -> Option<(Tip, &State)> {
        let index = self.main.at(snapshot_height(self.main.height())?)?;
        Some((self.tree.tip(index), self.states.get(index)?))
    }

    /// The block whose snapshot a node should start from: the newest on the best branch, unless
    /// that would skip a block that is to become final.
    pub fn snapshot_to_download(&self) -> Option<Tip> {
        let best = self.best_header();
        let height = snapshot_height(best.height)?;
        let index = self
            .tree
            .back_from(self.tree.find(&best.id)?)
            .find(|index| self.tree.height(*index) == height)?;
        self.may_start_from(index).then(|| self.tree.tip(index))
    }

    /// Returns whether the node may start from the snapshot after this block. The block may have
    /// less work than the tip if it leads to a better one. Otherwise a node that can't undo its own
    /// branch would have to wait for the next snapshot.
    fn may_start_from(&self, index: Index) -> bool {
        let is_better = |index| self.is_better(index, self.main.last());
        let leads_to_better = self
            .paths
            .iter()
            .any(|path| path.position(&self.tree, index).is_some() && is_better(path.last()));
        (is_better(index) || leads_to_better) && !self.skips_wanted(index)
    }

    /// Raises the limit of headers while the node looks for a snapshot, which needs the headers of
    /// the whole chain.
    pub fn set_snapshot_search(&mut self, active: bool) {
        // If no snapshot was found, the headers that have arrived stay, and their blocks are
        // downloaded.
        self.exempt_height =
            if active { u64::MAX } else { self.exempt_height.min(self.best_header().height) };
        self.header_limit = if active { SNAPSHOT_HEADERS } else { UNVALIDATED_HEADERS };
    }

    /// Returns the maximum number of headers whose blocks are not validated yet.
    pub fn header_limit(&self) -> usize {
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
    /// blocks before it, which can be [downloaded later](Ledger::missing_history): the store
    /// removes those that it has. Returns false if the state does not belong to the block, if the
    /// block's branch is not better than the main chain, or if that would skip a block that is to
    /// become final.
    pub fn start_from(&mut self, id: &BlockId, state: State) -> bool {
        let has_jumped = self.jump_to(id, state).is_some();
        self.finish_jump();
        has_jumped
    }

    /// Continues from a downloaded state like [`Ledger::start_from`], but the store keeps its
    /// blocks until [`Ledger::finish_jump`], so that those of a dropped branch can still be read.
    /// If the node stops before that, it treats the skipped blocks as lost, and fetches them.
    pub(crate) fn jump_to(&mut self, id: &BlockId, state: State) -> Option<Jump> {
        let index = self.tree.find(id)?;
        let entry = self.tree.get(index);
        if !self.may_start_from(index) || entry.header.state_root != state.root() {
            return None;
        }

        let height = entry.header.height;
        let (fork, removed) = self.main.set_last(&self.tree, index);
        let skipped: Vec<Index> = self
            .main
            .from(1)
            .iter()
            .copied()
            .filter(|index| !self.tree.get(*index).validated)
            .collect();
        for index in skipped {
            self.tree.update(index, |entry| entry.validated = true);
            self.paths.validated(index);
        }
        self.forget_blocks(1..height + 1);
        let genesis = self.states.get(GENESIS).cloned();
        self.states = States::new(genesis.unwrap_or_else(|| state.clone()));
        self.states.insert(index, state.clone(), 0);
        (self.state, self.replay, self.job) = (state, Replay::default(), None);
        self.first_block_before_jump = Some(self.first_unpruned_block());
        self.first_block = height + 1;
        self.paths.drop_hopeless(&self.tree, &self.threshold());
        Some(Jump { reorg: self.describe_reorg(fork, &removed) })
    }

    /// Lets the store remove the blocks from before a [jump](Ledger::jump_to), if there was one.
    pub(crate) fn finish_jump(&mut self) {
        if self.first_block_before_jump.take().is_some() {
            // The store also removes the old blocks that have arrived since the jump, unless they
            // have lowered the first one.
            self.forget_blocks(1..self.first_block);
        }
    }

    /// The height below which the store may remove the blocks of all branches.
    pub(crate) fn first_unpruned_block(&self) -> u64 {
        self.first_block_before_jump.map_or(self.first_block, |before| before.min(self.first_block))
    }

    /// Returns the height from which on the node has all blocks of the main chain.
    pub fn first_block(&self) -> u64 {
        self.holes().next().map_or(self.first_block, |height| height + 1)
    }

    /// The height from which the store keeps the main chain. Unlike [`Ledger::first_block`], it
    /// doesn't rise when a block is lost.
    pub(crate) fn first_kept_block(&self) -> u64 {
        self.first_block
    }

    /// The heights of the main chain's blocks that the store has lost, the highest first.
    fn holes(&self) -> impl Iterator<Item = u64> + '_ {
        let on_main =
            self.lost.iter().rev().filter(|index| self.main.contains(&self.tree, **index));
        on_main
            .map(|index| self.tree.height(*index))
            .take_while(|height| *height >= self.first_block)
    }

    /// Returns the id and height of up to `count` missing blocks below [`Ledger::first_block`], the
    /// highest first.
    pub fn missing_history(&self, count: usize) -> impl Iterator<Item = (BlockId, u64)> + '_ {
        let heights = self.holes().chain((1..self.first_block).rev()).take(count);
        let entries =
            heights.filter_map(|height| self.main.at(height)).map(|index| self.tree.get(index));
        entries.filter(|entry| !entry.has_body()).map(|entry| (entry.id, entry.header.height))
    }

    /// Returns the headers of the main chain's blocks that are older than the [first kept
    /// block](Ledger::first_block), lowest first.
    pub fn headers_before_first(&self) -> Vec<Header> {
        (1..self.first_block)
            .filter_map(|height| self.main.at(height))
            .map(|index| self.tree.get(index).header)
            .collect()
    }

    /// Lowers [`Ledger::first_block`] after blocks were stored.
    pub(super) fn extend_history(&mut self) {
        while let Some(before) = self.first_block.checked_sub(1).filter(|before| *before > 0)
            && self.main.at(before).is_some_and(|index| self.tree.get(index).stored)
        {
            self.first_block = before;
        }
    }

    /// Forgets the bodies of all but the last `keep` blocks of the main chain. The store removes
    /// them too.
    ///
    /// The blocks after the last two snapshots remain, because a peer that starts from one needs
    /// them: the newest may have appeared during its download. Before the first snapshot a peer
    /// needs all blocks, so they remain too, unless `keep` is less than the depth of a snapshot.
    pub fn prune_history(&mut self, keep: u64) {
        let newest_snapshot = snapshot_height(self.main.height()).unwrap_or(0);
        if newest_snapshot == 0 && keep >= SNAPSHOT_DEPTH {
            return;
        }
        let older_snapshot =
            newest_snapshot.saturating_sub(SNAPSHOT_INTERVAL).max(SNAPSHOT_INTERVAL);
        let first = (self.main.height() + 1).saturating_sub(keep).clamp(1, older_snapshot + 1);
        self.forget_blocks(self.first_block..first);
        self.first_block = self.first_block.max(first);
    }

    /// Forgets the bodies of the main chain at these heights.
    fn forget_blocks(&mut self, heights: Range<u64>) {
        for height in heights {
            if let Some(index) = self.main.at(height) {
                self.drop_body(index);
                self.tree.update(index, |entry| entry.stored = false);
            }
        }
    }
}
