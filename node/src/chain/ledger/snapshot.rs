//! Offers states of recent blocks to peers, starts from a downloaded one, and tracks older blocks
//! that are missing.
//!
//! A *snapshot* is the state after a block at a multiple of [`SNAPSHOT_INTERVAL`]. A node *jumps*
//! to a downloaded one by making its block the tip, without validating the blocks before it.
//!
//! A node that has jumped or pruned keeps all headers, but the bodies of the main chain only from
//! some height on. That height is the field `kept_from`, and three methods report it:
//!
//! | Method | Answers | Differs from `kept_from` |
//! |---|---|---|
//! | [`Ledger::first_kept_block`] | Which blocks should the node have? | never |
//! | [`Ledger::first_block`] | Which does it have, without a gap? | higher after a lost block |
//! | [`Ledger::first_unpruned_block`] | Which must the store keep? | lower during a jump |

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
    /// Returns the state after a block of any branch, if it is kept.
    pub fn state_after(&self, id: &BlockId) -> Option<&State> {
        self.states.get(self.tree.find(id)?)
    }

    /// Returns the newest snapshot that this node offers: a block and the state after it.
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
    /// less work than the tip if it leads to a better one. Without that rule, a node that can't
    /// undo its own branch would have to wait for the next snapshot.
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
    ///
    /// The best branch has no limit meanwhile. An attacker who can make up the heaviest headers can
    /// make their empty blocks too, and the node would keep those as well.
    pub fn set_snapshot_search(&mut self, active: bool) {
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
    /// blocks before it. The store removes any of those that it has, and they can be [downloaded
    /// later](Ledger::missing_history).
    ///
    /// Returns false if the state does not belong to the block, if the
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
        self.assume_main_chain_valid();
        self.reset_states(index, state);

        // The node keeps only the blocks after the snapshot, but the store must not remove the
        // others before `finish_jump`.
        self.forget_blocks(1..height + 1);
        self.kept_from_before_jump = Some(self.first_unpruned_block());
        self.kept_from = height + 1;

        self.paths.drop_hopeless(&self.tree, &self.threshold());
        Some(Jump { reorg: self.describe_reorg(fork, &removed) })
    }

    /// Marks as validated the blocks of the main chain that were skipped by starting from a
    /// snapshot.
    fn assume_main_chain_valid(&mut self) {
        for &index in self.main.from(1) {
            if !self.tree.get(index).validated {
                self.tree.update(index, |entry| entry.validated = true);
                self.paths.validated(index);
            }
        }
    }

    /// Makes `state` the state after the new tip, and drops all others except that of genesis. It
    /// also abandons the validation and the replay in progress.
    fn reset_states(&mut self, tip: Index, state: State) {
        let genesis = self.states.get(GENESIS).unwrap_or(&state).clone();
        self.states = States::new(genesis);
        self.states.insert(tip, state.clone(), 0);
        self.state = state;
        self.replay = Replay::default();
        self.job = None;
    }

    /// Lets the store remove the blocks from before a [jump to a snapshot](Ledger::jump_to), if
    /// there was one.
    pub(crate) fn finish_jump(&mut self) {
        if self.kept_from_before_jump.take().is_some() {
            // Forget the old blocks that have arrived since the jump but are still below
            // `kept_from`, because the store removes those too.
            self.forget_blocks(1..self.kept_from);
        }
    }

    /// The height below which the store may remove the blocks of all branches.
    pub(crate) fn first_unpruned_block(&self) -> u64 {
        self.kept_from_before_jump.map_or(self.kept_from, |before| before.min(self.kept_from))
    }

    /// Returns the height from which on the node has all blocks of the main chain.
    pub fn first_block(&self) -> u64 {
        self.lost_heights().next().map_or(self.kept_from, |height| height + 1)
    }

    /// The height from which the store keeps the main chain. Unlike [`Ledger::first_block`], it
    /// doesn't rise when a block is lost.
    pub(crate) fn first_kept_block(&self) -> u64 {
        self.kept_from
    }

    /// The heights of the main chain's blocks that the store has lost, the highest first.
    fn lost_heights(&self) -> impl Iterator<Item = u64> + '_ {
        let on_main =
            self.lost.iter().rev().filter(|index| self.main.contains(&self.tree, **index));
        on_main.map(|index| self.tree.height(*index)).take_while(|height| *height >= self.kept_from)
    }

    /// Returns the id and height of up to `count` missing blocks below [`Ledger::first_block`], the
    /// highest first.
    pub fn missing_history(&self, count: usize) -> impl Iterator<Item = (BlockId, u64)> + '_ {
        let heights = self.lost_heights().chain((1..self.kept_from).rev()).take(count);
        let entries =
            heights.filter_map(|height| self.main.at(height)).map(|index| self.tree.get(index));
        entries.filter(|entry| !entry.has_body()).map(|entry| (entry.id, entry.header.height))
    }

    /// Returns the headers of the main chain's blocks that are older than the first kept block,
    /// lowest first.
    pub fn headers_before_first(&self) -> Vec<Header> {
        (1..self.kept_from)
            .filter_map(|height| self.main.at(height))
            .map(|index| self.tree.get(index).header)
            .collect()
    }

    /// Lowers [`Ledger::first_kept_block`] after blocks were stored.
    pub(super) fn extend_history(&mut self) {
        let is_stored =
            |height| self.main.at(height).is_some_and(|index| self.tree.get(index).stored);
        while self.kept_from > 1 && is_stored(self.kept_from - 1) {
            self.kept_from -= 1;
        }
    }

    /// Forgets the bodies of all but the last `keep` blocks of the main chain. The store removes
    /// them too.
    ///
    /// The blocks after the last two snapshots remain, because a peer that starts from one needs
    /// them: the newest may have appeared during its download. Before the first snapshot a peer
    /// needs all blocks, so they remain too, unless `keep` is less than the depth of a snapshot.
    pub fn prune_history(&mut self, keep: u64) {
        let height = self.main.height();
        let newest_snapshot = snapshot_height(height).unwrap_or(0);
        let is_before_first_snapshot = newest_snapshot == 0;
        if is_before_first_snapshot && keep >= SNAPSHOT_DEPTH {
            return;
        }

        // Until the chain has two snapshots, the height of the first one stands in for the older.
        let older_snapshot =
            newest_snapshot.saturating_sub(SNAPSHOT_INTERVAL).max(SNAPSHOT_INTERVAL);
        let needed_by_peers_from = older_snapshot + 1;
        let asked_from = (height + 1).saturating_sub(keep).max(1);
        let keep_from = asked_from.min(needed_by_peers_from);

        self.forget_blocks(self.kept_from..keep_from);
        self.kept_from = self.kept_from.max(keep_from);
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
