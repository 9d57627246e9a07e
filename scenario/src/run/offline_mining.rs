//! Mines blocks directly on a ledger, without a node: for preloaded chains, forced reorgs and the
//! secret branch of a double spend.

use rumormill_node::chain::{AccountId, Block, ChainSpec, Ledger, MiningJob, Need, StateSnapshot};
use rumormill_node::store::Batch;
use std::sync::Arc;

/// Mines a chain before the run, for nodes that others have to catch up with: `count` empty blocks
/// on top of genesis, one block time apart, by each of `miners` in turn.
pub(super) fn mine_chain(spec: &Arc<ChainSpec>, count: u32, miners: &[AccountId]) -> Batch {
    let mut ledger = Ledger::new(Arc::clone(spec));
    let blocks = extend_chain(&mut ledger, count, miners);
    Batch {
        snapshot: ledger
            .snapshot()
            .map(|(tip, state)| StateSnapshot { id: tip.id, state: state.clone() }),
        ..Batch::new(blocks, ledger.tip().id, ledger.state().clone())
    }
}

/// Mines empty blocks on the tip of a ledger, one block time apart.
fn extend_chain(ledger: &mut Ledger, count: u32, miners: &[AccountId]) -> Vec<Arc<Block>> {
    let mut blocks = Vec::with_capacity(count as usize);
    for miner in miners.iter().cycle().take(count as usize) {
        let job = ledger.mining_job(*miner);
        let time = job.parent.time.saturating_add(job.spec.block_time_ms);
        let Some(block) = mine_block(ledger, &job, time) else { break };
        blocks.push(block);
    }
    blocks
}

/// Mines a block and adds it to the ledger. Returns `None` on a chain without proof of work.
pub(super) fn mine_block(ledger: &mut Ledger, job: &MiningJob, now: u64) -> Option<Arc<Block>> {
    let template = job.build(now);
    let sealed = if template.needs_work() { template.search(0, u64::MAX) } else { None };
    let block = Arc::new(sealed?);
    connect_block(ledger, &block, now).map(|()| block)
}

/// Validates a block on the tip of a ledger, and adds it. `now` is Unix milliseconds.
pub(super) fn connect_block(ledger: &mut Ledger, block: &Arc<Block>, now: u64) -> Option<()> {
    let id = block.id();
    let _ = ledger.insert_header(&block.header, now);
    ledger.insert_body(id, Arc::clone(block));
    let Need::Validate(job) = ledger.next_need() else { return None };
    ledger.connect(&job.run());
    // Marking the block as stored lets the ledger drop its body from memory.
    ledger.stored(&id);
    Some(())
}
