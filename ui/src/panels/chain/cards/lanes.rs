//! Puts each recent block into a lane, so that the blocks of a branch stand in a row.

use rumormill_scenario::state::model::{BlockPlace, ChainBlock};
use std::cmp::Reverse;
use std::ops::RangeInclusive;

/// The sort key for the lanes of blocks: public blocks come before secret ones, and stale ones
/// last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Shared,
    Branch(u8),
    Secret,
    Stale,
}

fn rank(block: &ChainBlock) -> Rank {
    match block.place {
        BlockPlace::Stale => Rank::Stale,
        BlockPlace::Shared if block.is_secret => Rank::Secret,
        BlockPlace::Shared => Rank::Shared,
        BlockPlace::Branch(number) => Rank::Branch(number),
    }
}

/// Returns the lane (the row of cards) of each block. On a chain with several streams, each stream
/// has a lane, and blocks off the main chain have none.
pub(super) fn lanes(blocks: &[ChainBlock]) -> Vec<Option<usize>> {
    let has_streams = blocks.iter().any(|block| block.stream > 0);
    if !has_streams {
        return of_branches(blocks).into_iter().map(Some).collect();
    }

    // Only the first block at each height that isn't stale gets a lane.
    let mut lanes = Vec::new();
    let mut last_height = None;
    for block in blocks {
        if block.place == BlockPlace::Stale || last_height == Some(block.height) {
            lanes.push(None);
        } else {
            last_height = Some(block.height);
            lanes.push(Some(block.stream.into()));
        }
    }
    lanes
}

/// Returns the lane (the row of cards) of each block by its branch alone, ignoring streams.
pub(crate) fn of_branches(blocks: &[ChainBlock]) -> Vec<usize> {
    let mut lanes = vec![0; blocks.len()];
    let mut taken: Vec<(usize, RangeInclusive<u64>)> = Vec::new();
    for (rank, run) in runs(blocks) {
        let heights = blocks[run[run.len() - 1]].height..=blocks[run[0]].height;
        let overlaps = |other: &RangeInclusive<u64>| {
            other.start() <= heights.end() && heights.start() <= other.end()
        };
        let is_free =
            |lane: &usize| taken.iter().all(|(other, used)| other != lane || !overlaps(used));
        // Keep secret and stale blocks out of the first lane, which is for what honest nodes
        // follow.
        let lane = (usize::from(rank >= Rank::Secret)..).find(is_free).unwrap_or_default();
        for position in run {
            lanes[position] = lane;
        }
        taken.push((lane, heights));
    }
    lanes
}

/// Splits the blocks into chains in which each block is followed by its parent and all have the
/// same rank. Each chain lists positions in `blocks`. The chains are sorted by rank, and then by
/// height, highest first.
fn runs(blocks: &[ChainBlock]) -> Vec<(Rank, Vec<usize>)> {
    let mut is_used = vec![false; blocks.len()];
    let mut runs = Vec::new();
    for top in (0..blocks.len()).rev() {
        let mut run = Vec::new();
        let mut next = Some(top);
        while let Some(position) = next.filter(|position| {
            !is_used[*position] && rank(&blocks[*position]) == rank(&blocks[top])
        }) {
            is_used[position] = true;
            run.push(position);
            next = blocks[position].parent.filter(|parent| *parent < position);
        }
        if !run.is_empty() {
            // Rank a whole run as secret if its newest block is, because even its published blocks
            // are an adversary's.
            let is_secret = blocks[top].is_secret && blocks[top].place != BlockPlace::Stale;
            runs.push((if is_secret { Rank::Secret } else { rank(&blocks[top]) }, run));
        }
    }
    runs.sort_by_key(|(rank, run)| (*rank, Reverse(run[0])));
    runs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block(height: u64, parent: Option<usize>, place: BlockPlace) -> ChainBlock {
        ChainBlock { height, parent, place, ..ChainBlock::default() }
    }

    #[test]
    fn second_branch_and_stale_blocks_go_below() {
        use BlockPlace::{Branch, Shared, Stale};
        let blocks = [
            block(1, None, Shared),
            block(2, Some(0), Stale),
            block(2, Some(0), Shared),
            block(3, Some(2), Branch(1)),
            block(3, Some(2), Branch(0)),
            block(3, Some(2), Stale),
            block(4, Some(3), Branch(1)),
        ];
        assert_eq!(lanes(&blocks), [0, 1, 0, 1, 0, 2, 1].map(Some));
    }

    #[test]
    fn secret_blocks_leave_the_first_lane_free() {
        let secret = ChainBlock { is_secret: true, ..block(2, Some(0), BlockPlace::Shared) };
        assert_eq!(lanes(&[block(1, None, BlockPlace::Shared), secret]), [Some(0), Some(1)]);
    }

    #[test]
    fn streams_have_their_own_lanes() {
        let third = ChainBlock { stream: 2, ..block(2, Some(0), BlockPlace::Shared) };
        let blocks =
            [block(1, None, BlockPlace::Shared), block(2, Some(0), BlockPlace::Stale), third];
        assert_eq!(lanes(&blocks), [Some(0), None, Some(2)]);
    }
}
