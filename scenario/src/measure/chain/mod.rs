//! The model of the chain that all figures read.
//!
//! [`BlockHistory`] is the index of the blocks that the run has mined. Two chains lead through it:
//!
//! - The *main* chain is the longest one that a running honest node has accepted. Miners' shares,
//!   stale blocks, growth, confirmed payments and the block tree all refer to it. While no honest
//!   node runs, the longest mined chain takes its place.
//! - The *longest mined* chain may be secret, or known only to a node that is down.
//!
//! Each keeps running totals. When its tip moves, only the blocks between the old and the new tip
//! are visited. A miner's *credits* are its blocks and their rewards. A *follower* is a running
//! honest node whose tip counts toward the main chain.

mod history;
mod miners;
#[cfg(test)]
mod tests;
mod tree;

pub(crate) use history::Arrival;
pub(super) use history::BlockKey;
pub use history::{BlockHistory, BlockRef};
pub(super) use miners::Miners;
pub use tree::{BranchKind, TreeRow};

use miners::Credits;
use std::collections::BTreeMap;

/// A chain of blocks in the [`BlockHistory`], with running totals of what each miner contributed.
#[derive(Clone, Default)]
pub(super) struct Chain {
    tip: BlockKey,
    /// The chain's highest block in the index. That is the tip, unless the tip was mined outside
    /// the run.
    last_indexed: Option<BlockKey>,
    credits: Credits,
}

impl Chain {
    pub(super) const fn tip(&self) -> BlockKey {
        self.tip
    }

    /// Returns the share of the chain's blocks since the warm-up that `includes` accepts, given
    /// their miner and whether it was misbehaving when it found them.
    pub(super) fn share(&self, includes: &dyn Fn(u32, bool) -> bool) -> Option<f64> {
        self.credits.share(includes)
    }

    /// Returns how many of the chain's blocks were preloaded, or mined by a guest from outside the
    /// run.
    const fn foreign_blocks(&self) -> u64 {
        self.tip.0.saturating_sub(self.credits.length())
    }

    fn move_to(&mut self, tip: BlockKey, history: &BlockHistory) {
        let mut old = self.last_indexed;
        let mut new = history.nearest(tip);
        self.tip = tip;
        self.last_indexed = new;

        // Step back on whichever branch is higher, until the two meet.
        while old != new
            && let Some(entry) = old.max(new).and_then(|key| history.blocks.get(&key))
        {
            if old > new {
                self.credits.subtract(&entry.credits);
                old = entry.previous;
            } else {
                self.credits.add(&entry.credits);
                new = entry.previous;
            }
        }
    }
}

/// Tracks the main chain and the longest mined chain of a run.
#[derive(Clone, Default)]
pub(super) struct Chains {
    main: Chain,
    longest_mined: Chain,
    /// The revision of the block index from which both chains' totals were computed.
    revision: u64,
    /// The number of running honest nodes on each tip.
    followers: BTreeMap<BlockKey, usize>,
    /// The number of preloaded and guest-mined blocks in the main chain at the end of the warm-up.
    earlier_foreign_blocks: u64,
    /// The difficulty of the last block in the first stream.
    pub(super) difficulty: Option<u64>,
}

impl Chains {
    pub(super) const fn main(&self) -> &Chain {
        &self.main
    }

    pub(super) const fn longest_mined(&self) -> &Chain {
        &self.longest_mined
    }

    /// Returns how many blocks the main chain has gained since the warm-up, whoever mined them.
    pub(super) fn growth(&self, history: &BlockHistory) -> u64 {
        let earlier = self.earlier_foreign_blocks.max(history.preloaded_height);
        let guest_blocks = self.main.foreign_blocks().saturating_sub(earlier);
        self.main.credits.credited_blocks().saturating_add(guest_blocks)
    }

    /// Records that an honest node has moved from one tip to another. A node that is down has no
    /// tip.
    pub(super) fn move_follower(&mut self, from: Option<BlockKey>, to: Option<BlockKey>) {
        if let Some(tip) = from
            && let Some(count) = self.followers.get_mut(&tip)
        {
            *count -= 1;
            if *count == 0 {
                self.followers.remove(&tip);
            }
        }
        if let Some(tip) = to {
            *self.followers.entry(tip).or_default() += 1;
        }
    }

    /// Moves both chains to their current tips, and credits the miners with their blocks of the
    /// main chain.
    pub(super) fn update(&mut self, history: &BlockHistory, miners: &mut Miners) {
        let is_outdated = self.revision != history.revision;
        if is_outdated {
            self.revision = history.revision;
            self.main = Chain::default();
            self.longest_mined = Chain::default();
        }

        if self.longest_mined.tip != history.longest_tip {
            self.longest_mined.move_to(history.longest_tip, history);
        }

        let before = self.main.last_indexed;
        self.main.move_to(history.main_tip(&self.followers), history);
        if is_outdated || self.main.last_indexed != before {
            miners.set_main_chain(&self.main.credits);
        }
    }

    pub(super) fn end_warm_up(&mut self) {
        self.earlier_foreign_blocks = self.main.foreign_blocks();
        self.main.credits.end_warm_up();
        self.longest_mined.credits.end_warm_up();
    }
}
