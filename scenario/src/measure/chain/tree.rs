//! The block tree of reports.

use super::history::{BlockHistory, BlockKey, BlockRef, Entry};
use crate::measure::TipStatus;
use rumormill_node::chain::BlockId;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use strum::IntoStaticStr;

/// The most blocks that a run can have for its report to show all of them.
const MAX_UNABRIDGED: usize = 30;
/// The number of blocks that the report of a long run shows, around its longest branches.
const SHOWN_BLOCKS: usize = 60;
/// The number of heights that a report shows at each end of a branch.
const END_HEIGHTS: u64 = 10;

/// The kind of branch that a block is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum BranchKind {
    /// The longest chain that a running honest node has accepted.
    Main,
    /// A branch other than the main chain that ends in the tip of some node.
    Open,
    /// A branch that all nodes have left.
    Lost,
}

/// A row of the block tree in a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum TreeRow {
    /// A block with its short id and that of its parent.
    Block { height: u64, id: String, parent: String, miner: u32, at_ms: u64, place: BranchKind },
    /// Heights that are left out, and the number of blocks beside the main chain there, if it is
    /// still known.
    Gap { first: u64, last: u64, lost: Option<usize> },
}

/// The extent of a branch that has forked off the main chain.
struct SideBranch {
    blocks: usize,
    first_height: u64,
    last_height: u64,
}

impl SideBranch {
    /// Returns the heights that a report shows for the branch: those at its two ends, starting one
    /// below it and ending one above it.
    fn shown_heights(&self) -> impl Iterator<Item = u64> {
        let first = self.first_height.saturating_sub(1);
        let last = self.last_height + 1;
        (first..=last)
            .filter(move |height| height - first <= END_HEIGHTS || last - height <= END_HEIGHTS)
    }
}

impl BlockHistory {
    /// Iterates over all blocks with their heights, ids, and places in the tree: `main`, `open` for
    /// another branch with a tip, or `lost`.
    pub(crate) fn blocks(
        &self,
        tips: &TipStatus,
    ) -> impl Iterator<Item = (u64, BlockId, &'static str, &BlockRef)> {
        let places = self.places(tips);
        self.blocks.iter().map(move |(key, Entry { block, .. })| {
            (key.0, key.1, places.get(key).unwrap_or(&BranchKind::Lost).into_str(), block)
        })
    }

    /// Returns the kind of branch for each block that is on the main chain, or on another branch
    /// that ends in a node's tip.
    fn places(&self, tips: &TipStatus) -> BTreeMap<BlockKey, BranchKind> {
        let followers =
            tips.groups.iter().map(|(id, height, nodes)| ((*height, *id), nodes.len())).collect();
        let mut places: BTreeMap<_, _> =
            self.chain(self.main_tip(&followers)).map(|key| (key, BranchKind::Main)).collect();
        for tip in followers.keys() {
            let branch: Vec<_> =
                self.chain(*tip).take_while(|key| !places.contains_key(key)).collect();
            places.extend(branch.into_iter().map(|key| (key, BranchKind::Open)));
        }
        places
    }

    /// Chooses the heights whose blocks a report shows: all in a short run, and otherwise those
    /// around the longest branches.
    fn heights(&self, places: &BTreeMap<BlockKey, BranchKind>) -> BTreeSet<u64> {
        if self.blocks.len() <= MAX_UNABRIDGED || self.keeps_all_blocks {
            return self.blocks.keys().map(|(height, _)| *height).collect();
        }

        let mut heights = BTreeSet::new();
        let mut room = SHOWN_BLOCKS;
        for branch in self.side_branches(places) {
            let added: Vec<_> =
                branch.shown_heights().filter(|height| !heights.contains(height)).collect();
            let added_blocks: usize = added.iter().map(|height| self.at(*height).count()).sum();
            // A branch that doesn't fit is left out, except the first and longest, which is cut
            // short: it can be one of many at the same heights.
            if !heights.is_empty() && added_blocks > room {
                break;
            }

            for height in added {
                let Some(left) = room.checked_sub(self.at(height).count()) else { return heights };
                room = left;
                heights.insert(height);
            }
        }
        heights
    }

    /// Groups the blocks that aren't on the main chain into branches, the largest first.
    fn side_branches(&self, places: &BTreeMap<BlockKey, BranchKind>) -> Vec<SideBranch> {
        // A branch is identified by its first block.
        let mut first_of: BTreeMap<BlockKey, BlockKey> = BTreeMap::new();
        let mut branches = BTreeMap::new();
        for (key, Entry { block, .. }) in &self.blocks {
            if places.get(key) == Some(&BranchKind::Main) {
                continue;
            }

            let (height, _) = *key;
            let parent = (height.saturating_sub(1), block.parent);
            let first = first_of.get(&parent).copied().unwrap_or(*key);
            first_of.insert(*key, first);

            let branch = branches.entry(first).or_insert_with(|| SideBranch {
                blocks: 0,
                first_height: height,
                last_height: height,
            });
            branch.blocks += 1;
            branch.last_height = height;
        }

        let mut branches: Vec<_> = branches.into_values().collect();
        branches.sort_by_key(|branch| {
            (Reverse(branch.blocks), branch.first_height, branch.last_height)
        });
        branches
    }

    /// Returns the rows of the block tree, from the lowest block to the highest. A long run has
    /// only the blocks around the longest branches. Gaps stand for the heights that are left out,
    /// and count the stale blocks there.
    pub(crate) fn tree(&self, tips: &TipStatus) -> Vec<TreeRow> {
        let Some(mut next_height) = self.first else { return Vec::new() };
        let places = self.places(tips);
        let place = |key: &BlockKey| places.get(key).copied().unwrap_or(BranchKind::Lost);

        let mut rows = Vec::new();
        for height in self.heights(&places) {
            let mut blocks: Vec<_> = self.at(height).collect();
            if blocks.is_empty() {
                continue;
            }
            blocks.sort_by_cached_key(|(key, block)| (place(key) != BranchKind::Main, block.at));

            rows.extend(self.gap(next_height, height, &places));
            rows.extend(blocks.into_iter().map(|(key, block)| TreeRow::Block {
                height,
                id: key.1.short(),
                parent: block.parent.short(),
                miner: block.miner,
                at_ms: block.at.as_millis() as u64,
                place: place(key),
            }));
            next_height = height + 1;
        }
        rows.extend(self.gap(next_height, self.longest_tip.0 + 1, &places));
        rows
    }

    /// Returns the row that stands for the heights `first..end`, or `None` if there are none.
    fn gap(
        &self,
        first: u64,
        end: u64,
        places: &BTreeMap<BlockKey, BranchKind>,
    ) -> Option<TreeRow> {
        if first >= end {
            return None;
        }

        let blocks = self.blocks.range((first, BlockId::default())..(end, BlockId::default()));
        let stale = blocks.filter(|(key, _)| places.get(*key) != Some(&BranchKind::Main));
        let knows_all_branches = first >= self.complete_from;
        let lost = knows_all_branches.then(|| stale.count());
        Some(TreeRow::Gap { first, last: end - 1, lost })
    }
}

#[cfg(test)]
mod tests {
    use super::super::history::MAX_BLOCKS;
    use super::super::tests::id;
    use super::*;
    use std::time::Duration;

    /// Mines the blocks after `from` up to `to`. Branch 1 is the main chain, and others begin on
    /// it. The miner has the number of the branch.
    fn mine(history: &mut BlockHistory, branch: u8, from: u64, to: u64) {
        for height in from + 1..=to {
            let parent = id(if height == from + 1 { 1 } else { branch }, height - 1);
            let block = BlockRef {
                parent,
                miner: branch.into(),
                was_misbehaving: false,
                at: Duration::from_secs(height),
                arrivals: Vec::new(),
            };
            history.insert((height, id(branch, height)), block, 0);
            if history.is_full() {
                history.shrink(&BTreeSet::default());
            }
        }
    }

    fn tips(tips: &[(u8, u64)]) -> TipStatus {
        let nodes = tips
            .iter()
            .enumerate()
            .map(|(node, (branch, height))| (node as u32, Some((id(*branch, *height), *height))));
        TipStatus::new(nodes)
    }

    /// `1` for a block of the main chain, `2 lost` for others, and `3-9:1` for heights that are
    /// left out with a block beside the main chain.
    fn show(rows: &[TreeRow]) -> String {
        let row = |row: &TreeRow| match row {
            TreeRow::Block { height, place: BranchKind::Main, .. } => height.to_string(),
            TreeRow::Block { height, place, .. } => format!("{height} {}", place.into_str()),
            TreeRow::Gap { first, last, lost } => {
                format!("{first}-{last}:{}", lost.map_or("?".to_owned(), |lost| lost.to_string()))
            }
        };
        rows.iter().map(row).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn short_run_has_all_blocks() {
        let mut history = BlockHistory::default();
        assert_eq!(history.tree(&tips(&[])), []);
        mine(&mut history, 1, 0, 5);
        mine(&mut history, 2, 2, 4);
        let rows = history.tree(&tips(&[(1, 4), (1, 4), (1, 5)]));
        assert_eq!(
            show(&rows),
            "1, 2, 3, 3 lost, 4, 4 lost, 5",
            "one node already has the last block"
        );
        let first = serde_json::json!({
            "height": 3,
            "id": id(2, 3).short(),
            "parent": id(1, 2).short(),
            "miner": 2,
            "at_ms": 3_000,
            "place": "lost",
        });
        assert_eq!(serde_json::to_value(&rows[3]).unwrap(), first);
        assert_eq!(
            show(&history.tree(&tips(&[(1, 5), (1, 5), (2, 4)]))),
            "1, 2, 3, 3 open, 4, 4 open, 5"
        );
        // The longest chain is not always the one that the nodes follow.
        assert_eq!(show(&history.tree(&tips(&[(2, 4)]))), "1, 2, 3, 3 lost, 4, 4 lost, 5 lost");
    }

    #[test]
    fn long_run_has_the_blocks_around_the_longest_branches() {
        let mut history = BlockHistory::default();
        mine(&mut history, 1, 0, 500);
        assert_eq!(show(&history.tree(&tips(&[(1, 500)]))), "1-500:0");
        mine(&mut history, 2, 100, 102);
        assert_eq!(
            show(&history.tree(&tips(&[(1, 500)]))),
            "1-99:0, 100, 101, 101 lost, 102, 102 lost, 103, 104-500:0"
        );
        mine(&mut history, 3, 200, 400);
        let rows = history.tree(&tips(&[(1, 500)]));
        let text = show(&rows);
        assert!(
            text.starts_with("1-99:0, 100, ") && text.contains("210, 210 lost, 211-390:180, "),
            "{text}"
        );
    }

    #[test]
    fn branches_of_a_very_long_run_are_kept() {
        let mut history = BlockHistory::default();
        mine(&mut history, 1, 0, 20);
        mine(&mut history, 2, 10, 13);
        mine(&mut history, 1, 20, 4 * MAX_BLOCKS as u64);
        assert!(history.blocks.len() <= MAX_BLOCKS);
        let last = 4 * MAX_BLOCKS as u64;
        let text = "1-9:0, 10, 11, 11 lost, 12, 12 lost, 13, 13 lost, 14";
        assert_eq!(show(&history.tree(&tips(&[(1, last)]))), format!("{text}, 15-{last}:0"));
    }

    #[test]
    fn oldest_branches_are_dropped_if_there_are_too_many() {
        let (mut history, last) = (BlockHistory::default(), 3 * MAX_BLOCKS as u64);
        for height in (0..last).step_by(3) {
            mine(&mut history, 1, height, height + 3);
            mine(&mut history, 2, height, height + 1);
        }
        assert!(history.blocks.len() <= MAX_BLOCKS);
        let rows = history.tree(&tips(&[(1, last)]));
        assert!(
            rows.len() > SHOWN_BLOCKS / 2
                && matches!(rows[0], TreeRow::Gap { first: 1, lost: None, .. }),
            "{}",
            show(&rows)
        );
    }
}
