//! The cache of states in memory, and which of them it keeps as the chain grows.

use super::tree::{Chain, GENESIS, Index, Tree};
use crate::chain::LedgerState;
use crate::chain::limits::{
    CHECKPOINTS_PER_OCTAVE, RECENT_STATES, RECENT_TRANSACTIONS, SNAPSHOT_DEPTH, SNAPSHOT_INTERVAL,
    SNAPSHOTS,
};
use crate::small_map::SmallMap;

/// States that are kept: those of recent blocks, checkpoints of the main chain with increasing
/// distances, and snapshots for peers.
///
/// A reorg replays blocks from the nearest state below the fork. States share unchanged accounts,
/// so each takes memory for its changes only.
pub(super) struct States {
    entries: SmallMap<Index, CachedState>,
    inserted: u64,
    /// The total number of transactions in the blocks of all states inserted so far.
    transactions: u64,
    /// The number of states that had been inserted when the cache was last pruned.
    pruned: u64,
    /// The total number of transactions when the cache was last pruned.
    pruned_transactions: u64,
}

struct CachedState {
    state: LedgerState,
    /// The state's sequence number in the order of insertion.
    number: u64,
    /// The total number of transactions in the blocks of all states inserted up to and including
    /// this one.
    transactions: u64,
}

impl States {
    pub(super) fn new(genesis: LedgerState) -> Self {
        let genesis = CachedState { state: genesis, number: 0, transactions: 0 };
        Self {
            entries: SmallMap::from_iter([(GENESIS, genesis)]),
            inserted: 0,
            transactions: 0,
            pruned: 0,
            pruned_transactions: 0,
        }
    }

    pub(super) fn get(&self, index: Index) -> Option<&LedgerState> {
        self.entries.get(&index).map(|entry| &entry.state)
    }

    pub(super) fn indexes(&self) -> impl Iterator<Item = Index> {
        self.entries.keys().copied()
    }

    /// Caches the state after the block at `index`. `transactions` is the number of transactions in
    /// that block.
    pub(super) fn insert(&mut self, index: Index, state: LedgerState, transactions: usize) {
        self.inserted += 1;
        self.transactions += transactions as u64;
        self.entries.insert(
            index,
            CachedState { state, number: self.inserted, transactions: self.transactions },
        );
    }

    /// Drops the cached states other than those of recent blocks, checkpoints and snapshots.
    pub(super) fn prune(&mut self, tree: &Tree, main: &Chain) {
        // Prune only now and then, because looking at all states takes as long as validating a
        // small block.
        if self.inserted - self.pruned < RECENT_STATES / 8
            && self.transactions - self.pruned_transactions < RECENT_TRANSACTIONS / 8
        {
            return;
        }
        self.pruned = self.inserted;
        self.pruned_transactions = self.transactions;

        self.entries.retain(|index, entry| {
            let few_transactions_since =
                self.transactions - entry.transactions < RECENT_TRANSACTIONS;
            if few_transactions_since && self.inserted - entry.number < RECENT_STATES {
                return true;
            }
            if !main.contains(tree, *index) {
                return false;
            }

            let height = tree.height(*index);
            let distance = main.height() - height;
            let per_octave = if few_transactions_since { CHECKPOINTS_PER_OCTAVE } else { 1 };
            is_checkpoint(height, distance, per_octave) || is_snapshot(height, distance)
        });
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }
}

/// Whether the state at this height is or will be a snapshot when the tip is `distance` above it.
pub(super) fn is_snapshot(height: u64, distance: u64) -> bool {
    height.is_multiple_of(SNAPSHOT_INTERVAL)
        && distance < SNAPSHOT_DEPTH + SNAPSHOTS * SNAPSHOT_INTERVAL
}

/// Whether the state at this height is a checkpoint when the tip is `distance` above it.
///
/// The spacing doubles with the distance, so a height that is no checkpoint any more never becomes
/// one again. Genesis and the tip always are.
fn is_checkpoint(height: u64, distance: u64, per_octave: u64) -> bool {
    // The largest power of two up to the distance.
    let octave = 1u64 << distance.max(1).ilog2();
    height.is_multiple_of((octave / per_octave).max(1))
}
