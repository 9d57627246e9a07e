//! Decides when branches are a fork, and when the network is split.

use super::SETTLED;
use super::agreement::partitions;
use crate::state::model::{BlockPlace, Fork, NodeSnapshot, Snapshot};
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// The length in blocks of the second longest branch at which competing branches count as a fork,
/// because they no longer resolve by themselves.
const FORK_BLOCKS: u64 = 2;

impl Snapshot {
    /// Returns the current fork, if any. Two blocks found at the same time aren't a fork yet,
    /// because the next block decides between them, unless it can't reach both sides of a split
    /// network.
    pub fn fork(&self) -> Option<Fork> {
        let tip_heights = self.branch_tip_heights();
        let first = self.chain.iter().find(|block| matches!(block.place, BlockPlace::Branch(_)))?;
        let since = first.height.saturating_sub(first.span());

        let mut lengths: Vec<u64> =
            tip_heights.values().map(|tip| tip.saturating_sub(since)).collect();
        lengths.sort_unstable();
        let second_longest = *lengths.iter().rev().nth(1)?;

        let is_old = first.at.saturating_add(SETTLED) <= self.clock.elapsed;
        let is_fork =
            second_longest >= FORK_BLOCKS || is_old || self.has_sides_without_common_branch();
        is_fork.then_some(Fork { branches: tip_heights.len(), since })
    }

    /// Returns the height of each branch's highest node. Secret branches are left out, because the
    /// other nodes don't know of them.
    fn branch_tip_heights(&self) -> BTreeMap<u8, u64> {
        let mut heights: BTreeMap<u8, u64> = BTreeMap::new();
        for node in self.nodes.iter().filter(|node| !node.hides_blocks()) {
            if let Some(branch) = node.branch {
                let height = heights.entry(branch).or_default();
                *height = node.height.max(*height);
            }
        }
        heights
    }

    /// Returns the height of the highest block that all of `nodes` have. A block that is still
    /// propagating, or that has a rival, doesn't count.
    pub(crate) fn common_height(&self, nodes: &[&NodeSnapshot]) -> u64 {
        let branches: BTreeSet<u8> = nodes.iter().filter_map(|node| node.branch).collect();
        let is_contested = |place| {
            branches.len() > 1
                && matches!(place, BlockPlace::Branch(number) if branches.contains(&number))
        };
        let contested = self
            .chain
            .iter()
            .find(|block| is_contested(block.place))
            .map(|block| block.height.saturating_sub(1));
        nodes.iter().map(|node| node.height).chain(contested).min().unwrap_or(0)
    }

    fn has_sides_without_common_branch(&self) -> bool {
        let branches =
            |side: &Vec<&NodeSnapshot>| side.iter().filter_map(|node| node.branch).collect();
        let mut sides: Vec<BTreeSet<u8>> = partitions(self).iter().map(branches).collect();
        sides.retain(|side| !side.is_empty());
        sides.iter().any(|side| sides.iter().any(|other| side.is_disjoint(other)))
    }

    /// The number of parts of the network that cannot reach each other, whether a fault separates
    /// them or not.
    pub fn parts(&self) -> usize {
        partitions(self).len()
    }

    /// Returns the node indices in each partition while the network is split for any reason, and
    /// nothing otherwise.
    pub fn nodes_of_parts(&self) -> Vec<Vec<u32>> {
        let parts = partitions(self);
        if parts.len() < 2 {
            return Vec::new();
        }
        parts.iter().map(|part| part.iter().map(|node| node.index).collect()).collect()
    }
}
