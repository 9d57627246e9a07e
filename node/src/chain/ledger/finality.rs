//! Blocks that a custom protocol names: the ledger validates them whatever their work, and makes
//! them final. `fork_choice` says what follows from that.
//!
//! Fork choice obeys a decision at once, and a final block outside the main chain causes an
//! ordinary reorg. Releases without finality ignore the stored final block and may leave its
//! branch, to which the node returns after the next upgrade.

use super::branches::Paths;
use super::fork_choice::may_be_chosen;
use super::tree::{GENESIS, Index};
use super::{Connected, Ledger, Tip};
use crate::chain::BlockId;

/// Why a node does not make a block final, does not build on it, or does not fetch it.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RefusalReason {
    /// The block or one of its ancestors breaks a rule.
    #[error("it is invalid")]
    Invalid,
    /// The block conflicts with a final block, so the node would have to leave that block's branch.
    #[error("that would contradict a final block")]
    Rival,
    /// The node gave up waiting for the block, because a protocol has asked for too many later
    /// ones.
    #[error("it has not arrived, and too many later blocks wait")]
    Displaced,
}

/// Whether the ledger can continue from a block: right away, after more work, or never.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Readiness {
    /// The block is validated, and the state after it is kept.
    Ready,
    /// The ledger first has to download and validate this block, or compute its state again; see
    /// [`Ledger::set_wanted`].
    Needs(BlockId),
    Refused(RefusalReason),
}

impl Ledger {
    /// The last block that a protocol has made final. The main chain always contains it.
    pub fn final_block(&self) -> Option<Tip> {
        (self.choice.finalized != GENESIS).then(|| self.tree.tip(self.choice.finalized))
    }

    /// Whether a block can be [made final](Ledger::finalize).
    pub(crate) fn can_finalize(&self, id: &BlockId) -> Readiness {
        self.readiness(id, |index| self.best_tip_above(index))
    }

    /// Whether a block can be the parent of a new one.
    pub(crate) fn can_extend(&self, id: &BlockId) -> Readiness {
        let is_below_final = self
            .header(id)
            .is_some_and(|header| header.height < self.tree.height(self.choice.finalized));
        if is_below_final {
            Readiness::Refused(RefusalReason::Rival)
        } else {
            self.readiness(id, |index| index)
        }
    }

    /// Checks whether a block is validated and may become part of the main chain, whether or not
    /// its state is kept.
    pub(crate) fn has_validated(&self, id: &BlockId) -> Readiness {
        self.readiness(id, |_| self.main.last())
    }

    /// Checks whether a block is validated, may be chosen, and has the state that it needs. `goal`
    /// maps the block to the one whose state must be kept.
    fn readiness(&self, id: &BlockId, goal: impl Fn(Index) -> Index) -> Readiness {
        let Some(index) = self.tree.find(id) else { return Readiness::Needs(*id) };
        match self.tree.get(index) {
            entry if entry.invalid => Readiness::Refused(RefusalReason::Invalid),
            entry if entry.is_rival => Readiness::Refused(RefusalReason::Rival),
            entry if !entry.validated => Readiness::Needs(*id),
            _ => match goal(index) {
                goal if self.states.get(goal).is_some() => Readiness::Ready,
                goal => Readiness::Needs(self.tree.get(goal).id),
            },
        }
    }

    /// Returns the blocks that custom protocols have asked for. The ledger validates them and
    /// computes their states whatever their work.
    pub(crate) fn wanted(&self) -> &[BlockId] {
        &self.choice.wanted
    }

    pub(crate) fn set_wanted(&mut self, wanted: Vec<BlockId>) {
        self.choice.wanted = wanted;
        let threshold = self.threshold();
        for index in threshold.wanted.iter().filter(|index| may_be_chosen(&self.tree, **index)) {
            self.paths.include(&self.tree, *index);
        }
        self.paths.drop_hopeless(&self.tree, &threshold);
    }

    /// Returns the validated blocks that custom protocols have asked for, but whose states aren't
    /// cached.
    pub(super) fn wanted_states(&self) -> Vec<Index> {
        let known = self.choice.wanted.iter().filter_map(|id| self.tree.find(id));
        known
            .filter(|index| self.tree.get(*index).validated && self.states.get(*index).is_none())
            .collect()
    }

    /// Returns the validated blocks that the store has lost, and that are needed to compute the
    /// state of a block that a custom protocol has asked for.
    pub(crate) fn lost_bodies(&self) -> impl Iterator<Item = BlockId> + '_ {
        // The first block without a state is the next one that a replay needs.
        let next_to_replay = |last| {
            self.tree.back_from(last).take_while(|index| self.states.get(*index).is_none()).last()
        };
        let entries = self
            .wanted_states()
            .into_iter()
            .filter_map(next_to_replay)
            .map(|index| self.tree.get(index));
        entries.filter(|entry| !entry.has_body()).map(|entry| entry.id)
    }

    /// Makes a block final, if it [can](Ledger::can_finalize) be and is above the last final one.
    /// Returns the new tip, if the main chain did not contain the block.
    pub(crate) fn finalize(&mut self, id: &BlockId) -> Option<Connected> {
        let index = self.tree.find(id)?;
        if self.can_finalize(id) != Readiness::Ready
            || self.tree.height(index) <= self.tree.height(self.choice.finalized)
        {
            return None;
        }

        let tip = self.best_tip_above(index);
        let moved = match self.states.get(tip) {
            Some(state) if tip != self.main.last() => Some(self.move_tip(tip, state.clone())),
            _ => None,
        };
        self.exclude_rivals(index);

        let threshold = self.threshold();
        if moved.is_some() {
            // Rebuild the paths, because branches that were lighter than the old tip may be better
            // than the new one.
            self.paths = Paths::default();
            for later in self.tree.after(index) {
                if !self.tree.get(later).validated {
                    self.paths.add(&self.tree, later, &threshold);
                }
            }
        } else {
            self.paths.truncate(&self.tree, &threshold, |index| may_be_chosen(&self.tree, index));
        }
        moved
    }

    /// Restores the final block that a store has recorded. An earlier release ignores that record
    /// and may have left the block's branch, in which case the ledger validates the block
    /// regardless of its work.
    pub(super) fn restore_final(&mut self, id: BlockId) {
        match self.tree.find(&id).filter(|index| self.main.contains(&self.tree, *index)) {
            Some(index) => self.exclude_rivals(index),
            None => self.choice.wanted = vec![id],
        }
    }

    /// Returns whether starting from the snapshot after this block would skip the validation of a
    /// block that a custom protocol has asked for, or abandon that block's branch.
    pub(super) fn skips_wanted(&self, snapshot: Index) -> bool {
        let height = self.tree.height(snapshot);
        let descends_from_snapshot = |index: Index| {
            index != snapshot
                && self.tree.back_from(index).find(|below| self.tree.height(*below) <= height)
                    == Some(snapshot)
        };
        !self.threshold().wanted.into_iter().all(descends_from_snapshot)
    }
}
