//! A reproducible chain for tests of stores. Each block has a transfer to a new account.

use super::{Batch, Store};
use crate::chain::{
    AccountId, Block, BlockId, ChainSpec, Header, KeyPair, LedgerState, MiningJob, Transfer,
    ValidationJob,
};
use std::sync::Arc;

/// Returns the parameters of a test chain on which every nonce is a valid seal.
pub(crate) fn spec() -> ChainSpec {
    ChainSpec { initial_difficulty: 1, ..ChainSpec::lab() }
}

#[derive(Clone)]
pub(crate) struct Chain {
    spec: Arc<ChainSpec>,
    parent: Header,
    state: LedgerState,
    miner: u8,
    /// Ids of all blocks, genesis first.
    pub ids: Vec<BlockId>,
}

impl Chain {
    pub(crate) fn new() -> Self {
        let spec = Arc::new(spec());
        let (genesis, state) = spec.genesis();
        Self { ids: vec![genesis.id()], parent: genesis.header, state, miner: 1, spec }
    }

    /// Returns a copy of the chain that another miner continues, so that it forks off after the
    /// last block.
    pub(crate) fn fork(&self, miner: u8) -> Self {
        Self { miner, ..self.clone() }
    }

    pub(crate) fn height(&self) -> u64 {
        self.parent.height
    }

    /// Mines the next block.
    pub(crate) fn block(&mut self) -> Arc<Block> {
        let faucet = ChainSpec::lab_faucet();
        let from = faucet.account_id();
        let nonce = self.state.get(&from).map_or(0, |account| account.nonce);
        let mut to = KeyPair::from_seed([7; 32]).account_id();
        to.0[..8].copy_from_slice(&self.parent.height.to_le_bytes());
        let transfer = Transfer { chain: self.spec.chain, from, to, amount: 5, fee: 1, nonce };
        let job = MiningJob {
            spec: Arc::clone(&self.spec),
            parent: self.parent,
            parent_id: self.parent.id(),
            state: self.state.clone(),
            difficulties: vec![1],
            earliest_time: self.parent.time + 1,
            miner: AccountId([self.miner; 32]),
            transactions: vec![transfer.sign(&faucet)],
            clock_skew: 0,
            tries_per_second: 0,
            plot_entries: 1,
        };
        let block = Arc::new(job.build(self.parent.time + 4_000).search(0, 1_000).unwrap());
        let validation = ValidationJob {
            spec: Arc::clone(&self.spec),
            block: Arc::clone(&block),
            id: block.id(),
            parent_state: self.state.clone(),
            check_signatures: false,
            following: Vec::new(),
        };
        self.state = validation.run().result.unwrap_or_else(|error| panic!("{error}"));
        self.parent = block.header;
        self.ids.push(block.id());
        block
    }

    /// Mines the next block, and returns it as a batch for a store.
    pub(crate) fn batch(&mut self) -> Batch {
        self.batch_of(1)
    }

    /// Mines the next `count` blocks, and returns them as a batch for a store.
    pub(crate) fn batch_of(&mut self, count: usize) -> Batch {
        let blocks: Vec<_> = (0..count).map(|_| self.block()).collect();
        Batch::new(blocks, self.parent.id(), self.state.clone())
    }
}

/// Checks that a store contains a complete chain. Returns id and height of the tip, or `None` if
/// the store is empty.
pub(crate) fn check(store: &mut dyn Store) -> Option<(BlockId, u64)> {
    let stored = store.load().unwrap()?;
    let find = |id: BlockId| stored.headers.iter().find(|header| header.id() == id).unwrap();
    let tip = find(stored.tip);
    assert_eq!(stored.state.root(), tip.state_root);
    assert!(stored.headers.is_sorted_by_key(|header| header.height), "parents come first");
    let mut header = *tip;
    loop {
        let block = store.block(&header.id()).unwrap().unwrap();
        assert_eq!(block.header, header);
        if header.height == 1 {
            assert_eq!(header.parent, spec().genesis_id());
            return Some((stored.tip, tip.height));
        }
        header = *find(header.parent);
    }
}
