//! Chains, keys and payments for tests.

use crate::chain::*;
use std::sync::{Arc, LazyLock};

pub(crate) const BLOCK_TIME: u64 = 4_000;

/// A chain on which every nonce is a valid seal, with 20 funded accounts.
pub fn easy_spec() -> Arc<ChainSpec> {
    // The spec is built once, because tests need it thousands of times and deriving the keys is
    // slow.
    static SPEC: LazyLock<Arc<ChainSpec>> = LazyLock::new(|| {
        let allocation = (0..20).map(|n| (keys(n).account_id(), 1_000_000)).collect();
        Arc::new(ChainSpec {
            initial_difficulty: 1,
            reward: 50,
            genesis_time: 1_000_000,
            allocation,
            ..ChainSpec::lab()
        })
    });
    Arc::clone(&SPEC)
}

pub fn keys(n: u8) -> KeyPair {
    KeyPair::from_seed([n + 100; 32])
}

pub fn pay(from: u8, nonce: u64, amount: u64, fee: u64) -> Transaction {
    let keys_from = keys(from);
    Transfer {
        chain: ChainId(1),
        from: keys_from.account_id(),
        to: keys(from + 1).account_id(),
        amount,
        fee,
        nonce,
    }
    .sign(&keys_from)
}

/// A test helper that builds chains of valid blocks without a ledger.
#[derive(Clone)]
pub struct Builder {
    pub spec: Arc<ChainSpec>,
    pub blocks: Vec<Arc<Block>>,
    pub state: LedgerState,
}

impl Builder {
    pub fn new(spec: Arc<ChainSpec>) -> Self {
        let (genesis, state) = spec.genesis();
        Self { spec, blocks: vec![Arc::new(genesis)], state }
    }

    pub(crate) fn job(&self, transactions: Vec<Transaction>, miner: u8) -> MiningJob {
        let parent = self.blocks[self.blocks.len() - 1].header;
        MiningJob {
            spec: Arc::clone(&self.spec),
            parent,
            parent_id: parent.id(),
            state: self.state.clone(),
            difficulties: vec![self.difficulty()],
            earliest_time: parent.time + 1,
            miner: AccountId([miner; 32]),
            transactions,
            clock_skew: 0,
            tries_per_second: 0,
            plot_entries: 1,
        }
    }

    fn difficulty(&self) -> u64 {
        match self.blocks.as_slice() {
            [.., before, parent] if parent.header.height >= 2 => {
                let parent = parent.header;
                next_difficulty(
                    parent.difficulty,
                    parent.time,
                    before.header.time,
                    self.spec.block_time_ms,
                )
            }
            _ => self.spec.initial_difficulty,
        }
    }

    /// Adds a block `after` milliseconds after the last one.
    pub fn mine_after(
        &mut self,
        transactions: Vec<Transaction>,
        miner: u8,
        after: u64,
    ) -> Arc<Block> {
        let job = self.job(transactions, miner);
        let template = job.build(job.parent.time + after);
        let block = Arc::new(template.search(0, u64::MAX).unwrap());
        let validation = ValidationJob {
            spec: Arc::clone(&self.spec),
            id: block.id(),
            block: Arc::clone(&block),
            parent_state: self.state.clone(),
            check_signatures: false,
            following: Vec::new(),
        };
        self.state = validation.run().result.unwrap_or_else(|error| panic!("{error}"));
        self.blocks.push(Arc::clone(&block));
        block
    }

    /// Mines a block one block time after the last one.
    pub fn mine(&mut self, transactions: Vec<Transaction>, miner: u8) -> Arc<Block> {
        self.mine_after(transactions, miner, BLOCK_TIME)
    }

    /// Mines `count` empty blocks, one block time apart.
    pub fn grow(&mut self, count: usize, miner: u8) {
        for _ in 0..count {
            self.mine(Vec::new(), miner);
        }
    }

    /// Returns a builder with a copy of this chain up to `height`, from which a fork can be mined.
    pub fn fork_at(&self, height: usize) -> Self {
        let mut fork = Self::new(Arc::clone(&self.spec));
        for block in &self.blocks[1..=height] {
            let validation = ValidationJob {
                spec: Arc::clone(&self.spec),
                id: block.id(),
                block: Arc::clone(block),
                parent_state: fork.state.clone(),
                check_signatures: false,
                following: Vec::new(),
            };
            fork.state = validation.run().result.unwrap_or_else(|error| panic!("{error}"));
            fork.blocks.push(Arc::clone(block));
        }
        fork
    }

    pub fn tip(&self) -> BlockId {
        self.blocks[self.blocks.len() - 1].id()
    }
}

/// Returns a copy of a block with a changed header. The seal stays valid on the chain of
/// [`easy_spec`].
pub fn with_header(block: &Block, change: impl FnOnce(&mut Header)) -> Arc<Block> {
    let mut block = block.clone();
    change(&mut block.header);
    Arc::new(block)
}
