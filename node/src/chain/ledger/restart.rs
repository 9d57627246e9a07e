//! Continues from what a store holds.
//!
//! A ledger that was restored has the stored headers, and the states of genesis, tip and snapshot.
//! It takes only the main chain for validated. A simulation gets the same ledger by reopening the
//! one that it had, which saves reading and hashing all headers.

use super::branches::Paths;
use super::fork_choice::ForkChoice;
use super::missing::MissingBlocks;
use super::states::States;
use super::tree::GENESIS;
use super::{Ledger, StateSnapshot, Stored};
use crate::chain::limits::BODIES_AT_START;
use crate::chain::{Block, BlockId, ChainSpec, Header, RestoreError};
use std::sync::Arc;

impl Ledger {
    /// Restores a ledger from a store. The ancestors of the tip were validated, or a snapshot made
    /// that unnecessary.
    ///
    /// Checks that the headers form a tree and the states belong to their blocks, but not the rules
    /// for headers. Only the states of genesis, tip and newest snapshot are available at first. The
    /// ledger computes the other snapshots again, and a reorg begins by undoing blocks.
    pub fn restore(spec: Arc<ChainSpec>, stored: Stored) -> Result<Self, RestoreError> {
        Self::new(spec).with_stored(stored)
    }

    /// Restores the stored chain into a ledger that has only the genesis block, as
    /// [`Ledger::restore`] does.
    pub(crate) fn with_stored(mut self, mut stored: Stored) -> Result<Self, RestoreError> {
        let headers = std::mem::take(&mut stored.headers);
        self.tree.reserve(headers.len());
        self.with_headers(drain_and_shrink(headers).map(|header| (header.id(), header)), &stored)
    }

    /// Restores a chain from `stored`, but takes the headers from `headers`, whose ids are already
    /// computed.
    pub(super) fn with_headers(
        self,
        headers: impl Iterator<Item = (BlockId, Header)>,
        stored: &Stored,
    ) -> Result<Self, RestoreError> {
        let mut ledger = self;
        let &Stored { tip, first_block, .. } = stored;
        let expected = ledger.tip().id;
        let damaged = |what: String| Err(RestoreError::Damaged(what));

        for (id, header) in headers {
            if ledger.tree.find(&id).is_some() {
                return damaged(format!("duplicate block {id}"));
            }
            let Some(parent) = ledger.tree.find(&header.parent) else {
                return match header.height {
                    1 => Err(RestoreError::WrongGenesis { found: header.parent, expected }),
                    height => damaged(format!("missing parent of block {id} at height {height}")),
                };
            };
            if ledger.tree.height(parent).checked_add(1) != Some(header.height) {
                return damaged(format!("block {id} has the wrong height {}", header.height));
            }
            let index = ledger.tree.insert(id, header, parent);
            ledger.tree.update(index, |entry| entry.stored = entry.header.height >= first_block);
        }

        let Some(index) = ledger.tree.find(&tip) else {
            return match ledger.tree.len() {
                1 => Err(RestoreError::WrongGenesis { found: tip, expected }),
                _ => damaged(format!("missing tip {tip}")),
            };
        };
        if stored.state.root() != ledger.tree.get(index).header.state_root {
            return damaged(format!("the state does not match the tip {tip}"));
        }
        ledger.main.set_last(&ledger.tree, index);
        for index in ledger.main.from(1) {
            ledger.tree.update(*index, |entry| entry.validated = true);
        }

        // A side branch that has lost its first blocks to pruning is forgotten as a whole, because
        // no header may outlast its parent.
        for index in ledger.tree.beside(&ledger.main) {
            let parent = ledger.tree.get(ledger.tree.get(index).parent);
            if !parent.validated && !parent.stored {
                ledger.tree.update(index, |entry| entry.stored = false);
            }
        }
        Ok(ledger.resume(stored))
    }

    /// Resets the ledger to what the store has, with the same result as [`Ledger::restore`]. It
    /// does not read `stored.headers`.
    ///
    /// All validated blocks must be in the store. Returns `None` if the store has another tip, or
    /// lacks old blocks.
    pub(crate) fn reopen(mut self, stored: &Stored) -> Option<Self> {
        if stored.tip != self.tip().id || stored.first_block > 1 || self.first_block() > 1 {
            return None;
        }

        // Drop all that a restart would lose: bodies, work in progress and unvalidated headers.
        let in_memory: Vec<_> = self.bodies.indexes().filter(|index| *index != GENESIS).collect();
        for index in in_memory {
            self.drop_body(index);
        }
        (self.job, self.replay, self.irreversible, self.loads) = Default::default();
        self.paths = Paths::default();
        self.choice = ForkChoice::default();
        self.prune([]);
        if self.tree.without_body(GENESIS..=usize::MAX, true).next().is_some() {
            return None;
        }

        // A store doesn't record the verdicts on side branches.
        for index in self.tree.beside(&self.main) {
            self.tree.update(index, |entry| {
                (entry.validated, entry.invalid, entry.is_rival) = (false, false, false)
            });
        }
        self.states = States::new(self.states.get(GENESIS)?.clone());
        Some(self.resume(stored))
    }

    /// Finishes restoring a ledger that already has the stored headers and its main chain: sets the
    /// states, the final block and the side branches.
    fn resume(mut self, stored: &Stored) -> Self {
        self.states.insert(self.main.last(), stored.state.clone(), 0);
        self.state = stored.state.clone();
        self.missing = MissingBlocks::none_from(stored.first_block);

        // After a reorg, the store can still have the snapshot of the dropped branch.
        if let Some(StateSnapshot { id, state }) = &stored.snapshot
            && let Some(index) = self.tree.find(id)
            && self.main.contains(&self.tree, index)
            && self.tree.get(index).header.state_root == state.root()
        {
            self.states.insert(index, state.clone(), 0);
        }
        if let Some(id) = stored.finalized {
            self.restore_final(id);
        }

        // Stored blocks of other branches may still become part of a better chain.
        let threshold = self.threshold();
        for index in
            self.tree.beside(&self.main).into_iter().filter(|index| self.tree.get(*index).stored)
        {
            self.paths.add(&self.tree, index, &threshold);
        }
        self
    }

    /// Loads the last blocks of the main chain into memory, skipping any that `read` doesn't find
    /// intact in the store.
    pub(crate) fn read_last_bodies(&mut self, read: impl Fn(&BlockId) -> Option<Arc<Block>>) {
        let tip = self.tip().height;
        for height in tip.saturating_sub(BODIES_AT_START) + 1..=tip {
            let Some(index) = self.main.at(height) else { continue };
            let entry = self.tree.get(index);
            if entry.stored
                && !entry.in_memory
                && let Some(block) = read(&entry.id)
                && block.header == entry.header
                && block.body_matches()
            {
                self.keep_body(index, block);
            }
        }
        self.shrink_bodies();
    }
}

/// Yields headers in their order and frees their memory on the way, so that a long chain is never
/// in memory twice.
fn drain_and_shrink(mut headers: Vec<Header>) -> impl Iterator<Item = Header> {
    headers.reverse();
    let step = headers.len() / 32;
    std::iter::from_fn(move || {
        if headers.capacity() - headers.len() > step {
            headers.shrink_to_fit();
        }
        headers.pop()
    })
}
