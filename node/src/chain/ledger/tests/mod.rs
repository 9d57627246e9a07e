//! Tests of the ledger with a store.

mod long_chains;
mod reorg;
mod rules;
mod store;

use super::*;
use crate::testing::chain::*;
use std::collections::BTreeMap;

/// After the time of all blocks.
const NOW: u64 = 1 << 50;

impl Ledger {
    /// Missing bodies of all branches, the heaviest branch first.
    fn missing_bodies(&self, window: usize, count: usize) -> Vec<BlockId> {
        let mut missing = Vec::new();
        for (id, _) in
            self.branches().flat_map(|branch| branch.missing_bodies(window).collect::<Vec<_>>())
        {
            if !missing.contains(&id) && missing.len() < count {
                missing.push(id);
            }
        }
        missing
    }
}

struct Node {
    ledger: Ledger,
    store: BTreeMap<BlockId, Arc<Block>>,
    /// Results of all verdicts.
    connected: Vec<Connected>,
    /// Number of bodies requested from the store.
    loads: usize,
    replays: usize,
    /// The loads and replays up to the latest reorg. Later ones compute the new chain's snapshots.
    until_reorg: (usize, usize),
}

impl Node {
    fn new(spec: Arc<ChainSpec>) -> Self {
        Self {
            ledger: Ledger::new(spec),
            store: BTreeMap::new(),
            connected: Vec::new(),
            loads: 0,
            replays: 0,
            until_reorg: (0, 0),
        }
    }

    fn headers(&mut self, blocks: &[Arc<Block>]) {
        for block in blocks {
            self.ledger.insert_header(&block.header, NOW).unwrap();
        }
    }

    /// Performs steps until none is left.
    fn run(&mut self) {
        loop {
            match self.ledger.next_need() {
                Need::Nothing => return,
                Need::Load(ids) => {
                    self.loads += ids.len();
                    for id in ids {
                        match self.store.get(&id) {
                            Some(block) => assert!(self.ledger.insert_body(id, Arc::clone(block))),
                            None => self.ledger.forget_body(&id),
                        }
                    }
                }
                Need::Validate(job) => {
                    assert!(
                        matches!(self.ledger.next_need(), Need::Nothing),
                        "there is one job at a time"
                    );
                    self.replays += usize::from(!job.check_signatures);
                    let verdict = job.run();
                    let connected = self.ledger.connect(&verdict);
                    if verdict.result.is_ok() && !self.store.contains_key(&verdict.id) {
                        self.store.insert(verdict.id, verdict.block);
                        self.ledger.stored(&verdict.id);
                    }
                    if matches!(connected, Connected::Tip { reorg: Some(_), .. }) {
                        self.until_reorg = (self.loads, self.replays);
                    }
                    self.connected.push(connected);
                }
            }
        }
    }

    /// Adds headers and bodies, and validates them.
    fn add(&mut self, blocks: &[Arc<Block>]) {
        self.headers(blocks);
        for block in blocks {
            self.ledger.insert_body(block.id(), Arc::clone(block));
            self.run();
        }
    }

    fn reorgs(&self) -> Vec<&Reorg> {
        let reorg = |connected: &'_ _| matches!(connected, Connected::Tip { reorg: Some(_), .. });
        let reorgs = self.connected.iter().filter(|connected| reorg(connected));
        reorgs
            .filter_map(|connected| {
                if let Connected::Tip { reorg, .. } = connected { reorg.as_ref() } else { None }
            })
            .collect()
    }
}

fn supply(state: &LedgerState) -> u128 {
    state.iter().map(|(_, account)| u128::from(account.balance)).sum()
}

fn ids(blocks: &[Arc<Block>]) -> Vec<BlockId> {
    blocks.iter().map(|block| block.id()).collect()
}
