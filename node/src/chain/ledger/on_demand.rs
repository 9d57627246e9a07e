//! Mining on demand: the timestamps of such blocks, and how many can be mined in a row without
//! raising the difficulty.

use super::tree::{GENESIS, Index, Tree, median};
use super::validation::next_difficulty;
use crate::chain::limits::{
    MAX_SOLVE_BLOCK_TIMES, MEDIAN_SPAN, REQUESTED_FUTURE_MS, REQUESTED_STEP_PERCENT,
};
use crate::chain::{ChainSpec, SealKind, seal};
use std::collections::VecDeque;

/// The most blocks among the last [`MEDIAN_SPAN`] that may be dated in the future without moving
/// the median time.
const RUN: usize = MEDIAN_SPAN / 2;
/// The longest interval between blocks that are dated in the future, in milliseconds.
const LONGEST_STEP: u64 = REQUESTED_FUTURE_MS / RUN as u64;

/// The recent block times and the difficulty, from which the timestamp of a block that is mined on
/// demand is chosen.
pub(super) struct BlockTiming<'a> {
    spec: &'a ChainSpec,
    height: u64,
    /// The times of the last [`MEDIAN_SPAN`] blocks, the latest block first.
    times: VecDeque<u64>,
    /// The time of the first stream's last block, unless that is genesis.
    last: Option<u64>,
    /// The difficulty of the next block.
    difficulty: u64,
}

impl<'a> BlockTiming<'a> {
    pub(super) fn new(tree: &Tree, spec: &'a ChainSpec, tip: Index) -> Self {
        let last = tree.last_of_stream(tip, 0);
        Self {
            spec,
            height: tree.height(tip),
            times: tree
                .back_from(tip)
                .take(MEDIAN_SPAN)
                .map(|index| tree.get(index).header.time)
                .collect(),
            last: (last != GENESIS).then(|| tree.get(last).header.time),
            difficulty: next_difficulty(tree, spec, tip, 0, &spec.first_stream()),
        }
    }

    /// Returns how many blocks, up to `count`, can be mined on demand in a row and leave the
    /// difficulty at or below `highest` once a regular block follows. `usual` and `now` are as in
    /// [`Self::next_time`].
    pub(super) fn without_exceeding(
        mut self,
        highest: u64,
        usual: u64,
        now: u64,
        count: u32,
    ) -> u32 {
        if !self.can_choose_times() || self.step() <= LONGEST_STEP {
            return count;
        }

        for mined in 0..count {
            let earliest = median(self.times.iter().copied()).saturating_add(1);
            let time = self.next_time(usual, now).max(earliest);
            self.add_block(time);

            // Check the difficulty after a regular block, which follows one block time from now and
            // is not dated ahead.
            let block_time = self.spec.block_time_ms;
            let regular = now.saturating_add(block_time);
            if seal::next_difficulty(self.difficulty, regular, time, block_time) > highest {
                return mined;
            }
        }
        count
    }

    /// Advances as if a block of the first stream had been mined with this timestamp.
    fn add_block(&mut self, time: u64) {
        if let Some(last) = self.last.replace(time) {
            self.difficulty =
                seal::next_difficulty(self.difficulty, time, last, self.spec.block_time_ms);
        }
        self.height = self.height.saturating_add(1);
        self.times.push_front(time);
        self.times.truncate(MEDIAN_SPAN);
    }

    /// Returns the interval in milliseconds between future-dated blocks that keeps the difficulty
    /// steady. If that interval is too long to use, each block mined on demand raises the
    /// difficulty.
    fn step(&self) -> u64 {
        self.spec.block_time_ms.saturating_mul(REQUESTED_STEP_PERCENT) / 100
    }

    /// Returns whether block timestamps affect the difficulty, and a miner can choose them. Miners
    /// that wait for their turn can't: they wait from the time of the last block.
    fn can_choose_times(&self) -> bool {
        !self.spec.constant_difficulty
            && self.spec.streams().all(|(_, stream)| stream.seal == SealKind::Work)
    }

    /// Returns the timestamp for the next on-demand block that keeps the difficulty near `usual`.
    /// Both `now` and the result are Unix milliseconds.
    ///
    /// The difficulty follows the intervals between blocks, so many blocks at once would raise it.
    /// But it counts a step back of any length as [`MAX_SOLVE_BLOCK_TIMES`]. So some blocks are
    /// dated further and further ahead, and then others at the current time until the difficulty is
    /// back. Most are dated at the current time, which leaves the median where it is. With block
    /// times over 5 s, the limit for future times leaves no room for that.
    ///
    /// After the chain has stalled, because its difficulty is too high, the steps are longer and
    /// lower it.
    pub(super) fn next_time(&self, usual: u64, now: u64) -> u64 {
        // In a shorter chain, blocks that are dated ahead would move the median.
        if !self.can_choose_times() || self.height < MEDIAN_SPAN as u64 / 2 {
            return now;
        }

        // After a stall, the block takes the longest solve time that counts, which is in the past.
        let last = self.last.unwrap_or(self.spec.genesis_time);
        let longest_solve_time = self.block_times(MAX_SOLVE_BLOCK_TIMES);
        let after_longest = last.saturating_add(longest_solve_time);
        let is_too_high = self.difficulty > self.spec.initial_difficulty;
        if is_too_high && after_longest <= now {
            return after_longest;
        }

        // A run of blocks ahead begins only if it fits as a whole, because each step back raises
        // the difficulty.
        let dates_ahead = if self.is_ahead(last, now) {
            self.has_room_ahead(1, now)
        } else {
            self.difficulty >= usual && self.has_room_ahead(RUN, now)
        };
        if !dates_ahead {
            return now;
        }

        let was_stalled = is_too_high && self.has_long_gap();
        if self.step() > LONGEST_STEP && !was_stalled {
            return now;
        }

        let lowers = was_stalled || self.difficulty > usual.saturating_add(usual / 8);
        let step = if lowers { longest_solve_time } else { self.step() };
        let time = last.max(now).saturating_add(step.min(LONGEST_STEP));
        time.min(now.saturating_add(REQUESTED_FUTURE_MS))
    }

    /// Converts a number of target block times to milliseconds.
    fn block_times(&self, count: u64) -> u64 {
        self.spec.block_time_ms.saturating_mul(count)
    }

    /// Returns whether a timestamp is more than one block time in the future.
    fn is_ahead(&self, time: u64, now: u64) -> bool {
        time > now.saturating_add(self.spec.block_time_ms)
    }

    /// Returns whether `count` more blocks in a row can be dated in the future without moving the
    /// median time of the recent blocks.
    fn has_room_ahead(&self, count: usize, now: u64) -> bool {
        (0..count).all(|added| {
            let still_in_span = self.times.iter().take(MEDIAN_SPAN - 1 - added);
            let ahead = still_in_span.filter(|time| self.is_ahead(**time, now)).count();
            ahead + added < RUN
        })
    }

    /// Returns whether one of the recent blocks took nearly as long as the difficulty adjustment's
    /// cap on solve times, or longer.
    fn has_long_gap(&self) -> bool {
        let gap = self.block_times(MAX_SOLVE_BLOCK_TIMES - 1);
        let times = self.times.iter().take(MEDIAN_SPAN - 1);
        let earlier = times.clone().skip(1);
        times.zip(earlier).any(|(time, before)| *time >= before.saturating_add(gap))
    }
}
