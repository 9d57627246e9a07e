//! Knows which blocks of the main chain the store lacks, and prunes old ones.
//!
//! A node has the headers of its whole chain, but a block itself can be absent for three reasons:
//!
//! - The node has *pruned* it, because the user wants to keep only recent blocks.
//! - The node has skipped it, by jumping to a snapshot.
//! - The store has lost it, or can't read it.
//!
//! Only pruning ever removes a block from the store. The other two kinds are *missing*, and are
//! fetched from peers without any distinction. [`MissingBlocks`] has their heights, and follows the
//! main chain through jumps and reorgs. After a restart, the store says which blocks it lacks.

use super::Ledger;
use super::snapshot::snapshot_height;
use super::tree::Index;
use crate::chain::limits::{SNAPSHOT_DEPTH, SNAPSHOT_INTERVAL};
use crate::chain::{BlockId, Header};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The heights at which the store lacks the block of the main chain.
pub(super) struct MissingBlocks {
    /// The blocks below this height are pruned.
    kept_from: u64,
    /// The heights of the missing blocks, none of which is below `kept_from`. A block that has been
    /// fetched stays here until the store has it.
    heights: BTreeSet<u64>,
}

impl MissingBlocks {
    /// Describes a store that has all blocks from the height `kept_from` on.
    pub(super) const fn none_from(kept_from: u64) -> Self {
        Self { kept_from, heights: BTreeSet::new() }
    }

    /// Returns whether no block at these heights is pruned or missing.
    pub(super) fn has_all(&self, heights: RangeInclusive<u64>) -> bool {
        heights.is_empty()
            || (*heights.start() >= self.kept_from && self.heights.range(heights).next().is_none())
    }

    fn insert(&mut self, height: u64) {
        if height >= self.kept_from {
            self.heights.insert(height);
        }
    }
}

impl Ledger {
    /// Returns the height from which on the node has all blocks of the main chain.
    pub fn first_block(&self) -> u64 {
        self.missing.heights.last().map_or(self.missing.kept_from, |height| height + 1)
    }

    /// Returns the height below which blocks are pruned. It is 1 unless the user asks for pruning.
    pub(crate) fn first_kept_block(&self) -> u64 {
        self.missing.kept_from
    }

    /// Returns how many blocks of the main chain are pruned or missing.
    pub(crate) fn absent_blocks(&self) -> u64 {
        self.missing.kept_from.saturating_sub(1) + self.missing.heights.len() as u64
    }

    /// Returns whether the main chain has blocks that the node should fetch.
    pub(crate) fn has_missing_blocks(&self) -> bool {
        !self.missing.heights.is_empty()
    }

    /// Returns the id and height of the `count` highest missing blocks, except those that have
    /// arrived and are waiting for the store.
    pub(crate) fn missing_blocks(&self, count: usize) -> impl Iterator<Item = (BlockId, u64)> + '_ {
        let heights = self.missing.heights.iter().rev().take(count);
        let entries =
            heights.filter_map(|height| self.main.at(*height)).map(|index| self.tree.get(index));
        entries.filter(|entry| !entry.has_body()).map(|entry| (entry.id, entry.header.height))
    }

    /// Returns the headers of the main chain's blocks that aren't stored, lowest first.
    pub(crate) fn unstored_headers(&self) -> Vec<Header> {
        let entries = self.main.from(1).iter().map(|index| self.tree.get(*index));
        entries.filter(|entry| !entry.stored).map(|entry| entry.header).collect()
    }

    /// Makes a block the end of the main chain. Returns the height of the fork, and the blocks that
    /// the main chain has lost, lowest first.
    pub(super) fn set_main_chain(&mut self, last: Index) -> (u64, Vec<Index>) {
        let (fork, removed) = self.main.set_last(&self.tree, last);

        // The new main chain may end below the first kept block of the old one.
        self.missing.kept_from = self.missing.kept_from.min(self.main.height() + 1);
        while self.missing.heights.last().is_some_and(|height| *height > fork) {
            self.missing.heights.pop_last();
        }
        for index in self.main.from(fork + 1) {
            let entry = self.tree.get(*index);
            if !entry.has_body() {
                self.missing.insert(entry.header.height);
            }
        }
        (fork, removed)
    }

    /// Records whether the store has a validated block of any branch.
    pub(super) fn set_stored(&mut self, index: Index, is_stored: bool) {
        self.tree.update(index, |entry| entry.stored = is_stored);
        if !self.main.contains(&self.tree, index) {
            return;
        }

        let height = self.tree.height(index);
        if is_stored {
            self.missing.heights.remove(&height);
        } else {
            self.missing.insert(height);
        }
    }

    /// Keeps the last `keep` blocks of the main chain, or all with `None`. Older ones are
    /// forgotten, and the store removes them too. If that is more than the node has kept so far,
    /// the others count as missing.
    pub(crate) fn keep_last_blocks(&mut self, keep: Option<u64>) {
        let before = self.missing.kept_from;
        let kept_from = keep.map_or(1, |keep| first_to_keep(self.height(), keep));
        self.missing.kept_from = kept_from;

        // Whichever way the limit has moved, the store won't have the blocks in between.
        for height in before.min(kept_from).max(1)..before.max(kept_from) {
            self.missing.heights.remove(&height);
            if let Some(index) = self.main.at(height) {
                self.drop_body(index);
                self.set_stored(index, false);
            }
        }
    }
}

/// Returns the height of the oldest block that a node keeps if it's told to keep the last `keep`
/// blocks of a chain of this `height`.
///
/// The blocks after the last two snapshots remain, because a peer that starts from one needs them:
/// the newest may have appeared during its download. Before the first snapshot a peer needs all
/// blocks, so they remain too, unless `keep` is less than the depth of a snapshot.
fn first_to_keep(height: u64, keep: u64) -> u64 {
    let newest_snapshot = snapshot_height(height).unwrap_or(0);
    let is_before_first_snapshot = newest_snapshot == 0;
    if is_before_first_snapshot && keep >= SNAPSHOT_DEPTH {
        return 1;
    }

    // Until the chain has two snapshots, the height of the first one stands in for the older.
    let older_snapshot = newest_snapshot.saturating_sub(SNAPSHOT_INTERVAL).max(SNAPSHOT_INTERVAL);
    let needed_by_peers_from = older_snapshot + 1;
    let asked_from = (height + 1).saturating_sub(keep).max(1);
    asked_from.min(needed_by_peers_from)
}
