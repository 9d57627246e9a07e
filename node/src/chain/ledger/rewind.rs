//! Finds the state at a fork by undoing blocks of the main chain.
//!
//! A reorg needs the state at its fork, and usually replays a few blocks from a checkpoint below
//! it. After a restart, the only checkpoint may be genesis, and a pruned node lacks the blocks
//! above that. So the ledger goes back from a later state instead, whenever that is shorter or the
//! only way.

use super::tree::Index;
use super::{Ledger, Need};
use crate::chain::limits::LOAD_BATCH;
use crate::chain::undo::state_before;

impl Ledger {
    /// Undoes blocks of the main chain down to where the branch of `last` forks off. Returns the
    /// bodies to load before undoing can continue, or `None` if all that is left is to replay
    /// blocks forward.
    pub(super) fn rewind_for(&mut self, last: Index) -> Option<Need> {
        let fork = self.fork_without_state(last)?;
        let mut height = self.start_of_rewind(fork)?;
        while height > fork {
            let index = self.main.at(height)?;
            if self.bodies.get(index).is_none() {
                let next = (fork + 1..=height).rev().filter_map(|height| self.main.at(height));
                return self.load(next.take(LOAD_BATCH).collect());
            }

            if !self.undo(index) {
                self.irreversible = Some(index);
                return None;
            }
            height -= 1;
        }
        None
    }

    /// Returns whether undoing blocks is the way to the state at which the branch of `last` forks.
    pub(super) fn should_rewind_for(&self, last: Index) -> bool {
        self.fork_without_state(last).and_then(|fork| self.start_of_rewind(fork)).is_some()
    }

    /// Returns the height at which the branch of `last` forks off the main chain, or `None` if the
    /// ledger has cached the state of a block between that fork and `last`.
    fn fork_without_state(&self, last: Index) -> Option<u64> {
        let mut without_state =
            self.tree.back_from(last).take_while(|index| self.states.get(*index).is_none());
        without_state
            .find(|index| self.main.contains(&self.tree, *index))
            .map(|index| self.tree.height(index))
    }

    /// Returns the height of the nearest kept state above a fork, from which to undo blocks, or
    /// `None` if replaying from below is better.
    fn start_of_rewind(&self, fork: u64) -> Option<u64> {
        let above = self.heights_with_state().filter(|height| *height > fork).min()?;
        let below = self.heights_with_state().filter(|height| *height < fork).max()?;

        let can_rewind =
            self.missing.has_all(fork + 1..=above) && self.main.at(above) != self.irreversible;
        let can_replay = self.missing.has_all(below + 1..=fork);
        (can_rewind && (!can_replay || above - fork < fork - below)).then_some(above)
    }

    /// Iterates over the heights of the main chain whose states are cached, in no particular order.
    pub(super) fn heights_with_state(&self) -> impl Iterator<Item = u64> {
        self.states
            .indexes()
            .filter(|index| self.main.contains(&self.tree, *index))
            .map(|index| self.tree.height(index))
    }

    /// Computes and keeps the state before a block by undoing it. The block's body must be in
    /// memory, and its own state kept. Returns whether that was possible.
    fn undo(&mut self, index: Index) -> bool {
        self.loads.remove(&index);
        let (Some(block), Some(after)) = (self.bodies.get(index), self.states.get(index)) else {
            return false;
        };
        let parent = self.tree.get(index).parent;
        let Some(state) =
            state_before(&self.spec, block, after, self.tree.get(parent).header.state_root)
        else {
            return false;
        };

        self.states.insert(parent, state, block.transactions.len());
        self.states.prune(&self.tree, &self.main);
        true
    }
}
