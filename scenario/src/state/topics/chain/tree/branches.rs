//! Finds the branches that the nodes are on, and numbers them.
//!
//! A *head* is a tip from which no other tip descends. A node that is merely behind has no head of
//! its own. A block's place depends on how many heads descend from it:
//!
//! - All: it is shared.
//! - Some: it is on their branch. If they are several, on the one with the smallest number.
//! - None: it is stale, unless it is above the highest tip or below all known chains, where it may
//!   still be shared.
//!
//! The dashboard names and colors a branch by its number, so numbers are stable:
//!
//! - A branch keeps the number that its highest numbered block had at the last tick.
//! - When a branch splits, the part with the highest such block keeps it.
//! - Any other branch gets the smallest free number. Beyond 255, all share that one.

use super::BlockTree;
use crate::state::model::BlockPlace;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::iter::successors;

/// The end of the branch that a node follows: the highest tip that descends from the node's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BranchEnd {
    pub height: u64,
    /// Whether other nodes follow the same branch.
    pub is_shared: bool,
}

struct Heads {
    /// The positions of the heads, the tips from which no other tip descends, highest first.
    positions: Vec<usize>,
    /// For each block, the number of chain heads that descend from it or are that block.
    above: Vec<usize>,
    /// The height below which the ancestors of the chain heads are unknown, because a parent is
    /// missing.
    known_from: u64,
}

/// One branch of a fork: a chain head, with those of its ancestors that some other head lacks.
struct HeadBranch {
    head: usize,
    positions: Vec<usize>,
    /// The position of the branch's highest block that had a branch number at the last tick.
    numbered: Option<usize>,
}

/// The position of a block and those of its known ancestors, highest first.
fn chain(tip: usize, parents: &[Option<usize>]) -> impl Iterator<Item = usize> {
    successors(Some(tip), |position| parents[*position])
}

impl BlockTree {
    /// Returns whether each block is shared, on a branch or stale. `parents` has the position of
    /// each block's parent.
    pub(super) fn places(&self, parents: &[Option<usize>]) -> Vec<BlockPlace> {
        let heads = self.heads(parents);
        let known = heads.known_from..=self.top;

        let mut places = Vec::with_capacity(self.blocks.len());
        for (block, above) in self.blocks.iter().zip(&heads.above) {
            let is_stale = *above == 0 && known.contains(&block.height());
            places.push(if is_stale { BlockPlace::Stale } else { BlockPlace::Shared });
        }

        let branches = self.branches(&heads, parents);
        for (branch, number) in branches.iter().zip(self.numbers(&branches)) {
            for &position in &branch.positions {
                places[position] = match places[position] {
                    BlockPlace::Branch(other) => BlockPlace::Branch(number.min(other)),
                    _ => BlockPlace::Branch(number),
                };
            }
        }
        places
    }

    fn heads(&self, parents: &[Option<usize>]) -> Heads {
        let mut heads = Heads {
            positions: Vec::new(),
            above: vec![0; self.blocks.len()],
            known_from: u64::MAX,
        };
        let tips: BTreeSet<usize> = self.tip_positions().map(|(_, tip)| tip).collect();
        for tip in tips.into_iter().rev() {
            if !self.is_further_head(tip, &heads) {
                continue;
            }

            heads.positions.push(tip);
            for position in chain(tip, parents) {
                heads.above[position] += 1;
                heads.known_from = heads.known_from.min(self.blocks[position].height());
            }
        }
        heads
    }

    /// Returns whether a tip is the head of a separate branch, that is, known not to be an ancestor
    /// of any of the `higher` heads.
    fn is_further_head(&self, tip: usize, higher: &Heads) -> bool {
        if higher.positions.is_empty() {
            return true;
        }

        let block = &self.blocks[tip];
        let is_beside_their_chains = block.height() >= higher.known_from;
        let was_left_behind_on_a_branch = self.is_too_old(block) && block.branch.is_some();
        higher.above[tip] == 0 && (is_beside_their_chains || was_left_behind_on_a_branch)
    }

    /// Returns the branch of each chain head, in the order in which they claim their numbers. There
    /// are none without a fork.
    fn branches(&self, heads: &Heads, parents: &[Option<usize>]) -> Vec<HeadBranch> {
        let count = heads.positions.len();
        if count < 2 {
            return Vec::new();
        }

        let mut branches = Vec::with_capacity(count);
        for &head in &heads.positions {
            let positions: Vec<usize> = chain(head, parents)
                .take_while(|position| heads.above[*position] < count)
                .collect();
            let numbered =
                positions.iter().copied().find(|position| self.blocks[*position].branch.is_some());
            branches.push(HeadBranch { head, positions, numbered });
        }
        branches.sort_by_key(|branch| (Reverse(branch.numbered), branch.head));
        branches
    }

    /// Assigns a number to each branch, keeping the one from the last tick where possible.
    fn numbers(&self, branches: &[HeadBranch]) -> Vec<u8> {
        let mut taken = BTreeSet::<u8>::default();
        let mut kept = Vec::with_capacity(branches.len());
        for branch in branches {
            match branch.numbered.and_then(|position| self.blocks[position].branch) {
                Some(number) if taken.insert(number) => kept.push(Some(number)),
                _ => kept.push(None),
            }
        }

        let mut free = (0..=u8::MAX).filter(|number| !taken.contains(number));
        kept.into_iter().map(|number| number.or_else(|| free.next()).unwrap_or(u8::MAX)).collect()
    }

    /// Returns where the branch of each running node ends. Nodes whose tip is secret or not in the
    /// tree are omitted.
    pub(crate) fn branch_ends(&self) -> BTreeMap<u32, BranchEnd> {
        let tips: Vec<(u32, usize)> =
            self.tip_positions().filter(|(_, tip)| !self.blocks[*tip].is_secret).collect();
        let highest = self.highest_descendants(tips.iter().map(|(_, tip)| *tip).collect());

        let mut followers = vec![0_u32; self.blocks.len()];
        for (_, tip) in &tips {
            followers[highest[*tip]] += 1;
        }

        let mut ends = BTreeMap::new();
        for (node, tip) in tips {
            let end = highest[tip];
            ends.insert(
                node,
                BranchEnd { height: self.blocks[end].height(), is_shared: followers[end] > 1 },
            );
        }
        ends
    }

    /// Returns, for each block, the position of the highest of `tips` that descends from it, or
    /// else its own position.
    fn highest_descendants(&self, tips: BTreeSet<usize>) -> Vec<usize> {
        let parents = self.parents();
        let mut highest: Vec<usize> = (0..self.blocks.len()).collect();
        for tip in tips.into_iter().rev() {
            for position in chain(tip, &parents) {
                // A higher tip has already claimed this block and all its ancestors.
                if highest[position] > tip {
                    break;
                }
                highest[position] = tip;
            }
        }
        highest
    }
}
