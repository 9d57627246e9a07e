//! Chooses the blocks that get a card, and their lanes. A fork stays in sight: where not all of its
//! blocks fit, those in the middle are left out.
//!
//! - A *lane* is the horizontal track of a branch. Lane 0 has the main chain.
//! - *The fork* is the one that the picture is about. It's given as the height of the last common
//!   block.
//! - The *rivals* are the branches that begin right after the fork, and their first blocks are the
//!   *roots*.
//! - A *lone* stale block is the only block of its branch.

use super::ancestors;
use super::focus::Focus;
use crate::panels::chain::cards::lanes;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// For how many blocks a dropped branch stays in view.
const REMEMBERED: u64 = 30;

/// The properties of a block, beyond its place in the chain, that affect whether and where it is
/// shown.
#[derive(Clone, Copy, Default)]
pub(super) struct Role {
    /// Whether the block gets a card before others when a fork doesn't fit.
    pub is_important: bool,
    pub is_hostile: bool,
}

/// How many lanes and cards the chain panel has room for.
pub(super) struct Room<'a> {
    pub lanes: usize,
    /// A callback that says whether a given number of cards fits into a row, with a given number of
    /// gaps between them.
    pub fits: &'a dyn Fn(usize, usize) -> bool,
}

pub(super) struct Viewport {
    /// The lane (horizontal track) of each block, by its index.
    pub lanes: Vec<usize>,
    /// The lanes that are shown as rows of cards, from top to bottom.
    pub shown_lanes: Vec<usize>,
    /// The height of the last block before the fork that the picture is about, if any.
    pub fork: Option<u64>,
    /// The block heights that get a column of cards, from left to right.
    pub heights: Vec<u64>,
    /// The indices of the blocks that get a card.
    pub shown: Vec<usize>,
    /// The number of lone stale blocks at the visible heights that get no card, because they would
    /// be in the way of a fork.
    pub left_out: usize,
    /// The number of branches that aren't shown for lack of rows.
    pub other_branches: usize,
}

impl Viewport {
    /// Chooses which blocks get a card, and their lanes. `roles` has an entry for each block.
    pub(super) fn new(
        blocks: &[ChainBlock],
        roles: &[Role],
        focus: &Focus,
        room: &Room<'_>,
    ) -> Self {
        let mut viewport = Self {
            lanes: lanes::of_branches(blocks),
            shown_lanes: Vec::new(),
            fork: focus.fork.or_else(|| fork(blocks, room)),
            heights: Vec::new(),
            shown: Vec::new(),
            left_out: 0,
            other_branches: 0,
        };

        viewport.separate_later_forks(blocks);
        let forked = viewport.forked(blocks);
        viewport.choose_heights(blocks, &viewport.wanted(blocks, roles, focus, &forked), room);
        viewport.choose_blocks(blocks, &forked);
        viewport.choose_lanes(blocks, room.lanes);
        viewport.order_rivals(blocks, roles);
        viewport
    }

    fn is_root(&self, block: &ChainBlock) -> bool {
        self.fork.is_some_and(|fork| block.height == fork + 1)
    }

    /// Moves later branches out of the lanes (rows of cards) that the displayed fork's branches
    /// use, where they would look like a continuation of those branches.
    fn separate_later_forks(&mut self, blocks: &[ChainBlock]) {
        // `is_rival` marks the blocks of the rivals outside of lane 0. Any other block in one of
        // their lanes moves to an unused lane.
        let mut is_rival = vec![false; blocks.len()];
        let mut rival_lanes = Vec::new();
        let first_unused = self.lanes.iter().max().map_or(0, |lane| lane + 1);
        for (position, block) in blocks.iter().enumerate() {
            let lane = self.lanes[position];
            if self.is_root(block) && lane > 0 {
                is_rival[position] = true;
                rival_lanes.push(lane);
            } else if block.parent.is_some_and(|parent| is_rival[parent]) {
                is_rival[position] = true;
            } else if rival_lanes.contains(&lane) {
                self.lanes[position] += first_unused;
            }
        }
    }

    /// Returns the indices of the blocks after the fork. Lone stale blocks are left out, except
    /// that those directly after the fork are kept if it has fewer than two other branches.
    fn forked(&self, blocks: &[ChainBlock]) -> Vec<usize> {
        let Some(fork) = self.fork else { return Vec::new() };
        let mut forked = Vec::new();
        let mut lone_roots = Vec::new();
        for (position, block) in blocks.iter().enumerate().filter(|(_, block)| block.height > fork)
        {
            if !is_lone_stale(blocks, &self.lanes, position) {
                forked.push(position);
            } else if self.is_root(block) {
                lone_roots.push(position);
            }
        }

        let rivals = forked.iter().filter(|position| self.is_root(&blocks[**position])).count();
        if rivals < 2 { [lone_roots, forked].concat() } else { forked }
    }

    /// Returns the block heights that should get a card, the most important first.
    fn wanted(
        &self,
        blocks: &[ChainBlock],
        roles: &[Role],
        focus: &Focus,
        forked: &[usize],
    ) -> Vec<u64> {
        let mut important: Vec<_> = forked
            .iter()
            .filter(|position| roles[**position].is_important)
            .map(|position| &blocks[*position])
            .collect();
        important
            .sort_by_key(|block| (block.place == BlockPlace::Stale, Reverse(block.difficulty)));

        // First come the blocks of the note, and the newest one in the first two lanes, which are
        // nearly always shown.
        let mut wanted = focus.heights.clone();
        let newest = self.lanes.iter().rposition(|lane| *lane < 2);
        wanted.extend(newest.map(|position| blocks[position].height));

        // Then the outline of the fork: its roots, its most important block, the last common block,
        // and the tips in the first three lanes.
        wanted.extend(self.fork.map(|fork| fork + 1));
        wanted.extend(important.first().map(|block| block.height));
        wanted.extend(self.fork);
        for lane in 0..3 {
            let tip = forked.iter().rfind(|position| self.lanes[**position] == lane);
            wanted.extend(tip.map(|tip| blocks[*tip].height));
        }

        // Any room that is left goes to the other important blocks, and then to the newest ones.
        wanted.extend(important.iter().map(|block| block.height));
        wanted.extend(blocks.iter().rev().map(|block| block.height));
        wanted
    }

    /// Assigns a column of cards to each wanted block height that has a block and still fits. The
    /// first height always gets one.
    fn choose_heights(&mut self, blocks: &[ChainBlock], wanted: &[u64], room: &Room<'_>) {
        for height in wanted {
            let Err(column) = self.heights.binary_search(height) else { continue };
            if blocks.binary_search_by_key(height, |block| block.height).is_err() {
                continue;
            }

            self.heights.insert(column, *height);
            if self.heights.len() > 1 && !(room.fits)(self.heights.len(), gaps(&self.heights)) {
                self.heights.remove(column);
            }
        }
    }

    /// Gives a card to the blocks at the chosen heights, except for lone stale blocks beside a
    /// fork.
    fn choose_blocks(&mut self, blocks: &[ChainBlock], forked: &[usize]) {
        let has_rival = forked.iter().any(|position| self.lanes[*position] > 0);
        for (position, block) in blocks.iter().enumerate() {
            if !self.heights.contains(&block.height) {
                continue;
            }

            // After the fork, a lone stale block would take the place of a caption. In a third
            // lane, it would make all cards smaller.
            let is_after_fork = self.fork.is_some_and(|fork| block.height > fork);
            let is_in_the_way = has_rival && (is_after_fork || self.lanes[position] > 1);
            if is_in_the_way
                && !forked.contains(&position)
                && is_lone_stale(blocks, &self.lanes, position)
            {
                self.left_out += 1;
            } else {
                self.shown.push(position);
            }
        }
    }

    /// Chooses up to `count` lanes to show: the main chain first, and then the branches of the
    /// fork.
    fn choose_lanes(&mut self, blocks: &[ChainBlock], count: usize) {
        let used: BTreeSet<_> = self.shown.iter().map(|position| self.lanes[*position]).collect();
        let rivals: Vec<_> =
            self.roots(blocks).into_iter().map(|position| self.lanes[position]).collect();
        let is_preferred = |lane: &usize| *lane == 0 || rivals.contains(lane);

        let mut lanes = Vec::from_iter(used);
        let branches = lanes.len();
        // Beside two rivals, another branch is shown only if the block that it leaves is shown too.
        if rivals.len() > 1 {
            lanes.retain(|lane| is_preferred(lane) || self.is_attached(blocks, *lane));
        }
        lanes.sort_by_key(|lane| !is_preferred(lane));
        lanes.truncate(count);
        lanes.sort_by_key(|lane| *lane);
        self.other_branches = branches - lanes.len();

        // The cards in the other lanes go, and so do the columns that are then empty.
        self.shown.retain(|position| lanes.contains(&self.lanes[*position]));
        self.heights
            .retain(|height| self.shown.iter().any(|position| blocks[*position].height == *height));
        self.shown_lanes = lanes;
    }

    /// Returns whether the picture shows the block from which the branch in a lane forks off.
    fn is_attached(&self, blocks: &[ChainBlock], lane: usize) -> bool {
        let first = self.shown.iter().find(|position| self.lanes[**position] == lane);
        first
            .and_then(|position| blocks[*position].parent)
            .is_some_and(|parent| self.shown.contains(&parent))
    }

    /// Returns the index of the first block of each visible branch of the fork.
    fn roots(&self, blocks: &[ChainBlock]) -> Vec<usize> {
        self.shown.iter().copied().filter(|position| self.is_root(&blocks[*position])).collect()
    }

    /// Orders a fork's branches by when they began, with those of adversaries last. Unlike an order
    /// by rank, this one doesn't change when a branch wins.
    fn order_rivals(&mut self, blocks: &[ChainBlock], roles: &[Role]) {
        let Some(fork) = self.fork else { return };
        let mut roots = self.roots(blocks);
        roots.sort_by_key(|position| roles[*position].is_hostile);

        // The rivals keep the same set of lanes, which is dealt out again in the order of `roots`.
        let old: Vec<_> = roots.iter().map(|position| self.lanes[*position]).collect();
        let mut new = old.clone();
        new.sort_by_key(|lane| *lane);
        for (block, lane) in blocks.iter().zip(&mut self.lanes) {
            if block.height > fork
                && let Some(rank) = old.iter().position(|own| own == lane)
            {
                *lane = new[rank];
            }
        }
    }
}

/// Returns the number of gaps in a sorted list of block heights.
pub(super) fn gaps(heights: &[u64]) -> usize {
    heights.windows(2).filter(|pair| pair[1] - pair[0] > 1).count()
}

/// Returns whether a block is stale, and the only one of its branch.
fn is_lone_stale(blocks: &[ChainBlock], lanes: &[usize], position: usize) -> bool {
    if blocks[position].place != BlockPlace::Stale {
        return false;
    }
    let mut same_lane = (0..blocks.len()).filter(|other| lanes[*other] == lanes[position]);
    !same_lane.any(|other| {
        blocks[other].parent == Some(position) || blocks[position].parent == Some(other)
    })
}

/// Returns the number of consecutive stale blocks that end with the block at index `tip`.
pub(super) fn dropped_length(blocks: &[ChainBlock], tip: usize) -> u64 {
    ancestors(blocks, tip)
        .take_while(|position| blocks[*position].place == BlockPlace::Stale)
        .count() as u64
}

/// Returns the height of the fork to show: where the branches that nodes follow diverge, or else
/// where the last dropped branch began.
fn fork(blocks: &[ChainBlock], room: &Room<'_>) -> Option<u64> {
    let top = blocks.last()?;

    // An undecided fork goes first, unless it's only a race between public blocks of one height.
    // That is soon decided, and would only make the picture jump.
    let undecided =
        blocks.iter().find(|block| is_undecided(block)).map(|block| block.height.saturating_sub(1));
    if undecided.is_some_and(|fork| top.height - fork > 1 || top.is_secret) {
        return undecided;
    }

    // Next is a recently dropped branch. One of only two blocks must end at the newest stale block,
    // which matters more than a short branch where blocks often become stale.
    let last_stale =
        blocks.iter().rfind(|block| block.place == BlockPlace::Stale).map(|block| block.height);
    for (position, tip) in blocks.iter().enumerate().rev() {
        if top.height - tip.height > REMEMBERED {
            break;
        }
        let length = dropped_length(blocks, position);
        if length > 2 || (length == 2 && Some(tip.height) == last_stale) {
            return Some(tip.height.saturating_sub(length));
        }
    }

    // Last is a race. Once decided, it keeps its lanes until it leaves the picture.
    let decided = last_stale.filter(|height| (room.fits)((top.height - height + 1) as usize, 0));
    undecided.or_else(|| decided.map(|height| height.saturating_sub(1)))
}

/// Returns whether a block is on a branch that may still win or lose: one that only some nodes
/// follow, or a withheld one.
fn is_undecided(block: &ChainBlock) -> bool {
    match block.place {
        BlockPlace::Branch(_) => true,
        BlockPlace::Shared => block.is_secret,
        BlockPlace::Stale => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use BlockPlace::{Branch, Shared, Stale};

    const SIX_CARDS: Room<'_> = Room { lanes: 2, fits: &|cards, _| cards <= 6 };

    /// Two branches after block 1, each with its place and its last height. The first one has begun
    /// earlier.
    fn chain(branches: [(BlockPlace, u64); 2]) -> Vec<ChainBlock> {
        let mut blocks = vec![ChainBlock { height: 1, place: Shared, ..ChainBlock::default() }];
        let mut tips = [0, 0];
        for height in 2..100 {
            for (tip, (place, last)) in tips.iter_mut().zip(branches) {
                if height <= last {
                    blocks.push(ChainBlock {
                        height,
                        parent: Some(*tip),
                        place,
                        ..ChainBlock::default()
                    });
                    *tip = blocks.len() - 1;
                }
            }
        }
        blocks
    }

    fn viewport(blocks: &[ChainBlock], focus: &Focus) -> Viewport {
        let roles: Vec<_> = blocks
            .iter()
            .map(|block| Role { is_important: block.height == 5, is_hostile: false })
            .collect();
        Viewport::new(blocks, &roles, focus, &SIX_CARDS)
    }

    #[test]
    fn both_ends_of_a_dropped_branch_stay_in_sight() {
        let mut blocks = chain([(Shared, 20), (Stale, 9)]);
        blocks.push(ChainBlock {
            height: 20,
            parent: Some(blocks.len() - 2),
            place: Stale,
            ..ChainBlock::default()
        });

        let viewport = viewport(&blocks, &Focus::default());
        assert_eq!(
            (viewport.fork, viewport.heights, viewport.left_out),
            (Some(1), vec![1, 2, 5, 9, 19, 20], 1)
        );
    }

    #[test]
    fn branches_keep_their_rows_when_one_wins() {
        for length in [2, 4] {
            for [first, second] in [[Branch(0), Branch(1)], [Branch(1), Branch(0)], [Stale, Shared]]
            {
                let lanes =
                    viewport(&chain([(first, length), (second, length + 1)]), &Focus::default())
                        .lanes;
                assert_eq!(lanes[..3], [0, 0, 1], "{first:?} and {second:?}");
                assert_eq!(lanes.last(), Some(&1));
            }
        }
    }

    #[test]
    fn what_a_note_names_is_not_folded_away() {
        let blocks = chain([(Shared, 60), (Stale, 2)]);
        assert_eq!(viewport(&blocks, &Focus::default()).heights, [55, 56, 57, 58, 59, 60]);

        let viewport = viewport(&blocks, &Focus { fork: Some(1), heights: vec![30] });
        assert_eq!(viewport.heights, [1, 2, 5, 30, 59, 60]);
        assert_eq!(viewport.shown_lanes, [0, 1]);
    }

    #[test]
    fn later_branch_does_not_continue_a_dropped_one() {
        let mut blocks = chain([(Shared, 7), (Stale, 2)]);
        let parent = Some(blocks.len() - 1);
        blocks.extend([0, 1].map(|number| ChainBlock {
            height: 8,
            parent,
            place: Branch(number),
            ..ChainBlock::default()
        }));

        let viewport = viewport(&blocks, &Focus { fork: Some(1), heights: Vec::new() });
        let below: Vec<_> = viewport
            .shown
            .iter()
            .filter(|it| viewport.lanes[**it] > 0)
            .map(|it| blocks[*it].place)
            .collect();
        assert_eq!((below, viewport.other_branches), (vec![Stale], 1));
    }
}
