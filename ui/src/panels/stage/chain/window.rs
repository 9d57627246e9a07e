//! Chooses the heights that get a card. A fork stays in sight: where not all of its blocks fit, those in the middle are left out.

use crate::panels::cards::lanes;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::iter::successors;

/// Heights for which a dropped branch stays in sight.
const REMEMBERED: u64 = 30;

pub(super) struct Window {
    /// The lane of each block.
    pub lanes: Vec<usize>,
    /// The height of the last block before the branches that the picture is about.
    pub fork: Option<u64>,
    /// From left to right.
    pub heights: Vec<u64>,
    /// The positions of the blocks that get a card.
    pub shown: Vec<usize>,
    /// Single stale blocks at these heights that get none, because they would be in the way of a fork.
    pub left_out: usize,
}

impl Window {
    /// `fits` tells whether there is room for so many cards, and for so many gaps between them. Blocks of a fork that are
    /// `important` get a card before the others.
    pub(super) fn new(
        blocks: &[ChainBlock],
        important: impl Fn(&ChainBlock) -> bool,
        fits: impl Fn(usize, usize) -> bool,
    ) -> Self {
        let (lanes, fork) = (lanes::of_branches(blocks), fork(blocks));
        let (lowest, top) = (blocks.first().map_or(1, |block| block.height), blocks.last().map_or(0, |block| block.height));
        let is_single = |position: usize| is_single(blocks, &lanes, position);
        let is_forked = |position: &usize| fork.is_some_and(|fork| blocks[*position].height > fork) && !is_single(*position);
        let forked: Vec<_> = (0..blocks.len()).filter(is_forked).map(|position| (&blocks[position], lanes[position])).collect();
        let tip = |lane: usize| forked.iter().rfind(|(_, own)| *own == lane).map(|(block, _)| block.height);
        let mut important: Vec<_> = forked.iter().map(|(block, _)| *block).filter(|block| important(block)).collect();
        important.shared_sort_by_key(|block| (block.place == BlockPlace::Stale, Reverse(block.difficulty)));
        let mut important = important.into_iter().map(|block| block.height);
        let wanted = ([Some(top), fork.map(|fork| fork + 1), fork, important.next()].into_iter().flatten())
            .chain((0..3).filter_map(tip))
            .chain(important)
            .chain((lowest..=top).rev());
        let mut heights = BTreeSet::new();
        for height in wanted.filter(|height| (lowest..=top).contains(height)) {
            let is_new = heights.insert(height);
            let gaps = heights.iter().zip(heights.iter().skip(1)).filter(|(left, right)| **right - **left > 1).count();
            if is_new && heights.len() > 1 && !fits(heights.len(), gaps) {
                heights.remove(&height);
            }
        }
        // Beside a fork, such a block would take the place of a caption, or make all cards smaller.
        let has_room = |position: &usize| !is_single(*position) || forked.iter().all(|(_, lane)| *lane == 0);
        let (shown, left_out): (Vec<_>, Vec<_>) =
            (0..blocks.len()).filter(|position| heights.contains(&blocks[*position].height)).partition(has_room);
        Self { lanes, fork, heights: heights.into_iter().collect(), shown, left_out: left_out.len() }
    }
}

/// Whether a block is stale, and the only one of its branch.
fn is_single(blocks: &[ChainBlock], lanes: &[usize], position: usize) -> bool {
    let is_next_to = |other: usize| blocks[other].parent == Some(position) || blocks[position].parent == Some(other);
    blocks[position].place == BlockPlace::Stale
        && !(0..blocks.len()).any(|other| lanes[other] == lanes[position] && is_next_to(other))
}

/// Where the branches that nodes follow part, or else where the last long branch began that they have dropped.
fn fork(blocks: &[ChainBlock]) -> Option<u64> {
    let top = blocks.last()?.height;
    let is_open =
        |block: &&ChainBlock| matches!(block.place, BlockPlace::Branch(_)) || block.is_secret && block.place != BlockPlace::Stale;
    let open = blocks.iter().find(is_open).map(|block| block.height.saturating_sub(1));
    let last_stale = blocks.iter().rfind(|block| block.place == BlockPlace::Stale).map(|block| block.height);
    let dropped = |tip: &ChainBlock| {
        let branch =
            successors(Some(tip), |block| blocks.get(block.parent?)).take_while(|block| block.place == BlockPlace::Stale);
        let length = branch.count() as u64;
        // Where blocks often become stale, the newest one matters more than a short branch.
        (length > 2 || length == 2 && Some(tip.height) == last_stale).then(|| tip.height.saturating_sub(length))
    };
    let dropped = blocks.iter().rev().take_while(|block| top - block.height <= REMEMBERED).find_map(dropped);
    // Two blocks of one height are soon decided, and would only make the picture jump.
    let is_lasting = |fork: &u64| top - fork > 1 || blocks.last().is_some_and(|block| block.is_secret);
    open.filter(is_lasting).or(dropped).or(open)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ends_of_a_dropped_branch_stay_in_sight() {
        let block = |height, parent, place| ChainBlock { height, parent, place, ..ChainBlock::default() };
        let mut blocks = vec![block(1, None, BlockPlace::Shared)];
        let mut tips = [0, 0];
        for height in 2..=20 {
            for (tip, place) in tips.iter_mut().zip([BlockPlace::Shared, BlockPlace::Stale]).take(if height <= 9 { 2 } else { 1 })
            {
                blocks.push(block(height, Some(*tip), place));
                *tip = blocks.len() - 1;
            }
        }
        blocks.push(block(20, Some(tips[0] - 1), BlockPlace::Stale));
        let window = Window::new(&blocks, |block| block.height == 5, |cards, _| cards <= 6);
        assert_eq!((window.fork, window.heights, window.left_out), (Some(1), vec![1, 2, 5, 9, 19, 20], 1));
    }
}
