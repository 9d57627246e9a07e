//! Estimates the current block time: how fast the chain grows.

use super::absence::awake_since;
use crate::state::model::{BlockPlace, ChainBlock, Snapshot};
use std::time::Duration;

/// The number of recent blocks over which the block time is averaged.
const AVERAGED_BLOCKS: usize = 20;
/// The fewest block intervals that give a block time. A mean of fewer is mostly noise.
const MIN_INTERVALS: u32 = 4;
/// The number of mean intervals without a new block after which the mean block time no longer
/// holds. By chance, one block in 400 takes that long.
const OVERDUE: u32 = 6;

/// Returns the mean time between the latest blocks, or `None` if there are too few or the chain has
/// halted.
///
/// It follows the blocks that all nodes have, and then `branch`, or else the first branch. Blocks
/// from before a break in mining don't count.
pub fn block_time(snapshot: &Snapshot, branch: Option<u8>) -> Option<Duration> {
    if !snapshot.lost_miners().is_empty() {
        return None;
    }

    let now = snapshot.clock.elapsed;
    let mining_time = mining_time(snapshot)?;
    let chain = snapshot.chain.iter().rev().filter(|block| is_followed(block, branch));
    let mut blocks =
        chain.take_while(|block| block.age_at(now) <= mining_time).take(AVERAGED_BLOCKS);
    let newest = blocks.next()?;
    let oldest = blocks.last()?;

    let intervals = u32::try_from(newest.height.saturating_sub(oldest.height)).ok()?;
    if intervals < MIN_INTERVALS {
        return None;
    }

    let mean = oldest.age_at(now).checked_sub(newest.age_at(now))? / intervals;
    (newest.age_at(now) < mean.saturating_mul(OVERDUE)).then_some(mean)
}

fn is_followed(block: &ChainBlock, branch: Option<u8>) -> bool {
    match block.place {
        // A secret block has no rival yet, but it isn't shared.
        BlockPlace::Shared => !block.is_secret,
        BlockPlace::Branch(number) => number == branch.unwrap_or(0),
        BlockPlace::Stale => false,
    }
}

/// Returns how long mining has gone on without a break, as far as the snapshot shows: the longest
/// time that a miner has been awake, or any node if none mines.
fn mining_time(snapshot: &Snapshot) -> Option<Duration> {
    let running = snapshot.nodes.iter().filter(|node| node.is_running());
    let first = running.min_by_key(|node| (node.mining.is_none(), awake_since(node)))?;
    Some(snapshot.clock.elapsed.saturating_sub(awake_since(first)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::{
        Clock, NodeMining, NodeSnapshot, NodeState, Severity, TrackRecord, Trouble,
    };

    const SECOND: Duration = Duration::from_secs(1);

    fn node(started: u32, mines: bool) -> NodeSnapshot {
        NodeSnapshot {
            state: NodeState::Ok,
            started_at: started * SECOND,
            mining: mines.then(NodeMining::default),
            ..NodeSnapshot::default()
        }
    }

    /// The run at 920 s, after six blocks 2 s apart, a gap, and some blocks 4 s apart from 904 s
    /// on.
    fn with_gap(later_blocks: u32, nodes: Vec<NodeSnapshot>) -> Snapshot {
        let times =
            (1..=6).map(|block| 2 * block).chain((1..=later_blocks).map(|block| 900 + 4 * block));
        let chain = (1..).zip(times).map(|(height, at)| ChainBlock {
            height,
            at: at * SECOND,
            ..ChainBlock::default()
        });
        let clock = Clock { elapsed: 920 * SECOND, ..Clock::default() };
        Snapshot { chain: chain.collect(), nodes, clock, ..Snapshot::default() }
    }

    fn after_gap(later_blocks: u32, nodes: Vec<NodeSnapshot>) -> Option<Duration> {
        block_time(&with_gap(later_blocks, nodes), None)
    }

    #[test]
    fn time_without_a_miner_is_left_out() {
        assert_eq!(after_gap(5, vec![node(900, true)]), Some(4 * SECOND));
        assert_eq!(
            after_gap(5, vec![node(0, false), node(900, true), node(915, true)]),
            Some(4 * SECOND)
        );
        assert_eq!(after_gap(4, vec![node(900, true)]), None);
        assert_eq!(
            after_gap(5, vec![node(0, true), node(900, true)]),
            Some(Duration::from_millis(91_800))
        );
    }

    #[test]
    fn sleep_is_left_out() {
        let sleep = Trouble {
            from: 13 * SECOND,
            until: 900 * SECOND,
            severity: Severity::Warning,
            is_planned: false,
        };
        let reorg = Trouble { from: 915 * SECOND, until: 915 * SECOND, ..sleep };
        let record = Some(TrackRecord { troubles: vec![sleep, reorg], ..TrackRecord::default() });
        assert_eq!(after_gap(5, vec![NodeSnapshot { record, ..node(0, true) }]), Some(4 * SECOND));
    }

    #[test]
    fn halted_chain_has_none() {
        let mut snapshot = with_gap(5, vec![node(900, true)]);
        snapshot.clock.elapsed += OVERDUE * 4 * SECOND;
        assert_eq!(block_time(&snapshot, None), None);
        snapshot.clock.elapsed -= SECOND;
        assert_eq!(block_time(&snapshot, None), Some(4 * SECOND));
    }

    #[test]
    fn each_branch_of_a_fork_has_its_own() {
        let mut snapshot = with_gap(5, vec![node(900, true)]);
        snapshot.clock.elapsed = 934 * SECOND;
        for (branch, at) in [(0, 929), (1, 934)] {
            let place = BlockPlace::Branch(branch);
            snapshot.chain.push(ChainBlock {
                height: 12,
                at: at * SECOND,
                place,
                ..ChainBlock::default()
            });
        }
        assert_eq!(block_time(&snapshot, Some(0)), Some(5 * SECOND));
        assert_eq!(block_time(&snapshot, Some(1)), Some(6 * SECOND));
        assert_eq!(
            block_time(&snapshot, None),
            Some(5 * SECOND),
            "for a node that is down or behind the fork"
        );
    }
}
