//! Replaces the last blocks of a node's chain, to show what a reorg does.

use super::backend::clock_time;
use super::node_factory::mine_block;
use crate::limits::{REORG_BLOCKS, REORG_TIMEOUT};
use rumormill_node::chain::{KeyPair, SealKind};
use rumormill_node::net::{NodeClient, RequestError};
use rumormill_node::proto::Event;

/// Mines a branch of empty blocks that replaces the last `depth` blocks of a node. Its peers follow, like any others.
///
/// # Errors
/// Why that is not possible.
pub async fn reorg(client: &NodeClient, depth: u64) -> Result<String, String> {
    let stopped = |error: RequestError| error.to_string();
    let tip = client.tip().await.map_err(stopped)?;
    let limit = REORG_BLOCKS.min(tip.height);
    if limit == 0 {
        return Err("the chain has no block to replace yet".to_owned());
    }
    if !(1..=limit).contains(&depth) {
        return Err(format!("the depth is {depth}: choose 1 to {limit}"));
    }
    let needs_work = client.query(|state| state.ledger().spec().seal == SealKind::Work).await.map_err(stopped)?;
    if !needs_work {
        return Err("on this chain blocks take their time: only proof of work can be done faster".to_owned());
    }
    let fork = tip.height - depth;
    let final_block = client.query(|state| state.ledger().final_block()).await.map_err(stopped)?;
    if let Some(block) = final_block.filter(|block| block.height > fork) {
        return Err(format!("block {} is final, so only the blocks after it can be replaced", block.height));
    }
    let branch = client.query(move |state| state.ledger().truncated(fork)).await.map_err(stopped)?;
    let mut branch = branch.ok_or_else(|| format!("the node has no state at height {fork} any more: choose a smaller depth"))?;
    // With a new miner each time, the blocks differ from the old ones, also from those of an earlier reorg.
    let miner = KeyPair::from_seed(tip.id.0).account_id();
    let mining = tokio::task::spawn_blocking(move || {
        let (usual, mut blocks) = (branch.difficulty(), Vec::new());
        // The old blocks may have a higher difficulty.
        while branch.tip().work <= tip.work {
            let now = clock_time().as_millis();
            let job = branch.requested_mining_job(miner, usual, now);
            let Some(block) = mine_block(&mut branch, &job, now) else { break };
            blocks.push(block);
        }
        blocks
    });
    let blocks = mining.await.map_err(|error| error.to_string())?;
    let mut events = client.events();
    blocks.into_iter().for_each(|block| client.add_block(block));
    let reorganized = async {
        while let Some(event) = events.next().await {
            if let Event::Reorg { depth, new_tip, .. } = event {
                return Ok(format!("replaced {depth} blocks; the tip is {new_tip}"));
            }
        }
        Err("the node has stopped".to_owned())
    };
    let timeout = |_| "the node did not switch to the new branch: its peers have a heavier one".to_owned();
    tokio::time::timeout(REORG_TIMEOUT, reorganized).await.map_err(timeout)?
}
