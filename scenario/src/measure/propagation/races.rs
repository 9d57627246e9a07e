//! Tells a race between blocks from a lasting split.
//!
//! A node fetches a second block at one height only when its branch wins, so the times of racing
//! blocks say more about the block time than about the network. But if a fork goes on, the nodes
//! evidently don't get each other's blocks, and the figures have to show that.

use super::MAX_TRACES;
use rumormill_node::chain::BlockId;
use std::collections::BTreeMap;

/// The most heights in a row at which a fork counts as a race.
const MAX_RACE_LENGTH: u64 = 3;

#[derive(Clone, Copy)]
struct LatestBlock {
    id: BlockId,
    parent: BlockId,
    /// The number of heights, up to this one, at which the fork has competing blocks.
    fork_length: u64,
}

/// The block that was mined last at each of the recent heights.
#[derive(Clone, Default)]
pub(super) struct Races(BTreeMap<u64, LatestBlock>);

impl Races {
    /// Records a mined block. Returns its rival at the same height, if their fork is still short.
    pub(super) fn add(&mut self, height: u64, id: BlockId, parent: BlockId) -> Option<BlockId> {
        let rival = self.0.get(&height).copied();
        let below = self.0.get(&height.saturating_sub(1)).map_or(0, |block| block.fork_length);
        let fork_length = match rival {
            None => 0,
            Some(rival) if rival.parent == parent => 1,
            Some(_) => below + 1,
        };

        self.0.insert(height, LatestBlock { id, parent, fork_length });
        if self.0.len() > MAX_TRACES {
            self.0.pop_first();
        }
        (fork_length <= MAX_RACE_LENGTH).then_some(rival?.id)
    }
}
