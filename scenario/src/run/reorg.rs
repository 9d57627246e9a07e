//! Replaces the last blocks of a node's chain, to show what a reorg does.

use super::offline_mining::{connect_block, mine_block};
use crate::limits::{REORG_BLOCKS, REORG_TIMEOUT};
use crate::values::format::plural;
use rumormill_node::chain::{AccountId, Block, BlockId, KeyPair, Ledger, SealKind};
use rumormill_node::net::{MiningError, NodeClient, RequestError, node_time};
use rumormill_node::proto::{Event, State};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

/// Forces a reorg by mining a branch of empty blocks that replaces a node's last `depth` blocks,
/// and any that the node adds meanwhile. The node's peers adopt the branch as they would any other.
/// Calls `on_change` before the node gets the first block, and returns once it has stored them all.
///
/// # Errors
/// The reason why the reorg failed.
pub async fn reorg(
    client: &NodeClient,
    depth: u64,
    on_change: impl FnOnce(),
) -> Result<String, String> {
    let fork =
        client.query(move |state| Fork::find(state.ledger(), depth)).await.map_err(stopped)??;

    let node = client.clone();
    let runtime = Handle::current();
    let branch = spawn_blocking(move || fork.replay(&node, &runtime))
        .await
        .map_err(|error| error.to_string())??;

    on_change();
    let switched = tokio::time::timeout(REORG_TIMEOUT, branch.replace_main_chain(client)).await;
    let description = switched.map_err(|_| {
        "the node did not switch to the new branch: its own grows faster".to_owned()
    })??;

    if !client.confirm_stored().await.map_err(stopped)? {
        return Err(format!(
            "{description}, but the node cannot store it: see the problems in its status"
        ));
    }
    Ok(description)
}

fn stopped(error: RequestError) -> String {
    error.to_string()
}

/// The data for rebuilding the ledger at the fork point of a forced reorg. A node keeps the states
/// of only some blocks, and of very few after a restart.
struct Fork {
    /// The ledger up to the last block, at or before the fork point, whose state the node has kept.
    base: Ledger,
    /// The blocks that must be replayed on the base ledger to reach the fork point.
    blocks: Vec<BlockId>,
    miner: AccountId,
}

impl Fork {
    fn find(ledger: &Ledger, depth: u64) -> Result<Self, String> {
        let height = fork_height(ledger, depth)?;
        let base = (0..=height)
            .rev()
            .find_map(|height| ledger.truncated(height))
            .ok_or_else(dropped_blocks)?;
        let blocks = (base.tip().height + 1..=height)
            .filter_map(|height| ledger.at_height(height))
            .collect();
        Ok(Self { base, blocks, miner: new_miner(ledger.tip().id) })
    }

    /// Replays the node's stored blocks up to the fork point, and returns an empty branch there. It
    /// blocks the thread.
    fn replay(self, client: &NodeClient, runtime: &Handle) -> Result<Branch, String> {
        let mut ledger = self.base;
        for id in self.blocks {
            let block =
                runtime.block_on(client.block(id)).map_err(stopped)?.ok_or_else(dropped_blocks)?;
            // The block's time isn't checked again, because the node has accepted it before,
            // whatever the clock shows now.
            connect_block(&mut ledger, &block, u64::MAX);
            if ledger.tip().id != id {
                return Err(format!("the stored block {id} is damaged"));
            }
        }
        Ok(Branch {
            usual_difficulty: ledger.difficulty(),
            ledger,
            miner: self.miner,
            blocks: Vec::new(),
        })
    }
}

/// Returns the height of the last block that a reorg of this depth leaves in place, or why that
/// reorg is impossible.
fn fork_height(ledger: &Ledger, depth: u64) -> Result<u64, String> {
    let tip = ledger.tip();
    let limit = REORG_BLOCKS.min(tip.height);
    if limit == 0 {
        return Err("the chain has no block to replace yet".to_owned());
    }
    if !(1..=limit).contains(&depth) {
        return Err(format!("the depth is {depth}: choose 1 to {limit}"));
    }
    if ledger.spec().seal != SealKind::Work {
        return Err("on this chain blocks take their time: only proof of work can be done faster"
            .to_owned());
    }

    let height = tip.height - depth;
    match ledger.final_block() {
        Some(block) if block.height > height => Err(format!(
            "block {} is final, so only the blocks after it can be replaced",
            block.height
        )),
        _ => Ok(height),
    }
}

fn dropped_blocks() -> String {
    "the node has dropped the blocks that it needs to go back that far: choose a smaller depth, or \
     mine more blocks first"
        .to_owned()
}

/// Returns a fresh miner account for a reorg's branch, so that its blocks differ from the old ones,
/// and from those of any other reorg.
fn new_miner(tip: BlockId) -> AccountId {
    static REORGS: AtomicU64 = AtomicU64::new(0);

    let number = REORGS.fetch_add(1, Ordering::Relaxed).to_le_bytes();
    let mut seed = tip.0;
    seed[..number.len()].copy_from_slice(&number);
    KeyPair::from_seed(seed).account_id()
}

/// The branch that is mined to replace the end of a node's main chain.
struct Branch {
    /// A ledger whose main chain ends with the new branch.
    ledger: Ledger,
    miner: AccountId,
    usual_difficulty: u64,
    blocks: Vec<Arc<Block>>,
}

/// The work of a node's main chain, which a new branch has to outweigh, and the node's clock.
struct MainChain {
    work: u128,
    /// The node's clock, in Unix milliseconds.
    now: u64,
}

impl MainChain {
    /// Reads the node's chain work and clock, or returns `None` if its main chain already has the
    /// branch that begins with the block `first`.
    fn of(state: &State, first: Option<&Block>) -> Option<Self> {
        let ledger = state.ledger();
        if first.is_some_and(|block| ledger.at_height(block.header.height) == Some(block.id())) {
            return None;
        }
        Some(Self { work: ledger.tip().work, now: state.clock(node_time()) })
    }
}

impl Branch {
    /// Keeps the branch ahead of the node's chain until the node has switched to it. Returns a
    /// description of the reorg.
    async fn replace_main_chain(self, client: &NodeClient) -> Result<String, String> {
        let mut events = client.events();
        let mut branch = self.overtake(client).await?;
        while let Some(event) = events.next().await {
            match event {
                Event::Reorg { depth, new_tip, .. }
                    if branch.blocks.iter().any(|block| block.id() == new_tip) =>
                {
                    return Ok(format!(
                        "replaced {}; the tip is {new_tip}",
                        plural(depth, "block", "blocks")
                    ));
                }
                Event::TipChanged { .. } => branch = branch.overtake(client).await?,
                _ => {}
            }
        }
        Err(stopped(RequestError::Stopped))
    }

    /// Makes the branch heavier than the node's chain, unless it is already, and submits it.
    async fn overtake(self, client: &NodeClient) -> Result<Self, String> {
        let first = self.blocks.first().cloned();
        let main_chain = client
            .query(move |state| MainChain::of(state, first.as_deref()))
            .await
            .map_err(stopped)?;
        let Some(main_chain) =
            main_chain.filter(|main_chain| main_chain.work >= self.ledger.tip().work)
        else {
            return Ok(self);
        };

        let branch = spawn_blocking(move || self.outweigh(&main_chain))
            .await
            .map_err(|error| error.to_string())??;
        // The whole branch is submitted each time, because the node may have dropped one that fell
        // behind.
        for block in &branch.blocks {
            client.add_block(Arc::clone(block));
        }
        Ok(branch)
    }

    /// Mines blocks on the branch until it has more work than the node's main chain. It blocks the
    /// thread.
    fn outweigh(mut self, main_chain: &MainChain) -> Result<Self, String> {
        // The loop goes by work and not by length, because the old blocks may have a higher
        // difficulty.
        while self.ledger.tip().work <= main_chain.work {
            let job =
                self.ledger.requested_mining_job(self.miner, self.usual_difficulty, main_chain.now);
            let Some(block) = mine_block(&mut self.ledger, &job, main_chain.now) else {
                return Err(MiningError::ClockBehind.to_string());
            };
            self.blocks.push(block);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::ChainSpec;
    use rumormill_node::proto::{Config, Input, NodeBehavior, Output, Time};
    use std::time::Duration;

    fn chain(
        spec: &Arc<ChainSpec>,
        length: usize,
        miner: u8,
        now: Time,
    ) -> (Ledger, Vec<Arc<Block>>) {
        let mut ledger = Ledger::new(Arc::clone(spec));
        let mut blocks = Vec::new();
        for _ in 0..length {
            let job = ledger.mining_job(AccountId([miner; 32]));
            blocks.push(mine_block(&mut ledger, &job, now.as_millis()).unwrap());
        }
        (ledger, blocks)
    }

    #[test]
    fn node_keeps_the_start_of_a_branch_until_the_rest_arrives() {
        let spec = Arc::new(ChainSpec {
            initial_difficulty: 1,
            constant_difficulty: true,
            ..ChainSpec::lab()
        });
        let mut now = Time(spec.genesis_time * 1_000) + Duration::from_secs(1);
        let (main, _) = chain(&spec, 2, 1, now);
        let (branch, blocks) = chain(&spec, 3, 2, now);
        let mut node = State::new(Config::default(), KeyPair::from_seed([3; 32]), main, 0, now);
        let mut outputs = Vec::new();
        node.start(now, &mut outputs);

        for block in blocks {
            // Once a second, a node drops the blocks that lead nowhere.
            now = now + Duration::from_secs(1);
            node.handle(now, Input::Submitted(block), &mut outputs);
        }
        while let Some(output) = outputs.pop() {
            if let Output::Validate(job) = output {
                node.handle(now, Input::Validated(Arc::new(job.run())), &mut outputs);
            }
        }

        assert_eq!(node.ledger().tip(), branch.tip());
    }
}
