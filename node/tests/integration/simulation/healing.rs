//! Nodes get back the payments, chains and stored blocks that they have missed.

use super::snapshot::{height, joining};
use super::*;
use rumormill_node::chain::{Block, BlockId, StateSnapshot, Stored};
use rumormill_node::proto::SyncConfig;
use rumormill_node::store::{SharedStore, StoreError};
use rumormill_node::testing::chain::{easy_spec, keys as payer, pay};
use std::sync::atomic::{AtomicBool, Ordering};

pub(super) fn fixed(peers: &[usize], mines: bool) -> Config {
    Config { discovery: DiscoveryConfig::FIXED, ..config(peers, mines) }
}

pub(super) fn chain_of(blocks: usize) -> Builder {
    let mut chain = Builder::new(easy_spec());
    chain.grow(blocks, 1);
    chain
}

pub(super) fn batch_of(chain: &Builder) -> Batch {
    Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone())
}

/// An empty network at the time when a chain ends.
pub(super) fn net_after(chain: &Builder) -> Net {
    let mut net = Net::new(easy_spec(), 1);
    net.sim.run_for(after(chain));
    net
}

pub(super) fn add_with(net: &mut Net, config: Config, batch: Option<Batch>) -> SharedStore {
    let mut store = SharedStore::new(Box::new(MemoryStore::new()));
    if let Some(batch) = batch {
        store.commit(&batch).unwrap();
    }
    net.sim.add(config, keys(net.sim.len()), Box::new(store.clone())).unwrap();
    store
}

pub(super) fn is_complete(store: &SharedStore, chain: &Builder) -> bool {
    chain.blocks[1..].iter().all(|block| store.block(&block.id()).unwrap().is_some())
}

/// Ten accounts pay, as no single one can fill the mempool.
fn drain_backlog(payments_per_account: u64) {
    const PAYERS: usize = 10;
    let to = AccountId([9; 32]);
    let mut net = Net::new(spec(1), 1);
    net.sim.set_event_filter(Arc::new(|event| matches!(event.event, Event::Reputation { .. })));
    net.add(fixed(&[], true));
    let relay = net.add(fixed(&[0], false));
    let holder = net.add(fixed(&[], false));
    for _ in 0..PAYERS {
        let node = net.add(fixed(&[holder], false));
        net.sim.run_for(SECOND);
        for _ in 0..payments_per_account {
            net.sim.command(node, Command::SampleTransfer { to, amount: 1, fee: 1 });
        }
        net.sim.run_for(5 * SECOND);
        net.sim.kill(node);
    }
    let backlog = payments_per_account * PAYERS as u64;
    assert_eq!(net.sim.node(holder).unwrap().mempool().len() as u64, backlog);

    net.sim.command(holder, Command::Connect(Simulation::address(relay)));
    let mined = |sim: &Simulation| {
        sim.node(0).unwrap().ledger().state().get(&to).unwrap_or_default().balance
    };
    let limit = Duration::from_secs(60 + backlog / 100);
    assert!(
        net.sim.run_until(limit, SECOND, |sim| mined(sim) == backlog),
        "{} are mined",
        mined(&net.sim)
    );
    net.assert_no_penalties();
}

#[test]
fn backlog_of_several_lists_reaches_a_miner() {
    drain_backlog(350);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn full_mempool_reaches_a_miner() {
    drain_backlog(10_000);
}

#[test]
fn better_chain_of_any_height_arrives_without_an_announcement() {
    let spec = Arc::new(ChainSpec { initial_difficulty: 100, ..(*easy_spec()).clone() });
    let mut light = Builder::new(Arc::clone(&spec));
    light.grow(20, 1);

    for blocks in [19, 20, 21] {
        let mut heavy = Builder::new(Arc::clone(&spec));
        for _ in 0..blocks {
            heavy.mine_after(Vec::new(), 2, 100);
        }
        let mut net = Net::new(Arc::clone(&spec), 1);
        net.sim.run_for(after(&light));
        add_with(&mut net, fixed(&[], false), Some(batch_of(&light)));
        add_with(&mut net, fixed(&[0], false), Some(batch_of(&light)));
        net.sim.run_for(SECOND);

        net.sim.command(0, Command::Ignore([keys(1).node_id()].into()));
        add_with(&mut net, fixed(&[1], false), Some(batch_of(&heavy)));
        net.sim.run_for(120 * SECOND);
        assert_eq!(
            net.sim.node(0).unwrap().ledger().tip().id,
            light.tip(),
            "an ignored peer isn't asked"
        );

        net.sim.command(0, Command::Ignore([].into()));
        settle(&mut net);
        assert_eq!(net.sim.node(0).unwrap().ledger().tip().id, heavy.tip());
        net.assert_no_penalties();
    }
}

#[test]
fn history_stays_stored_if_the_snapshot_waits_for_the_disk() {
    let chain = chain_of(200);
    let snapshot = StateSnapshot { id: chain.blocks[128].id(), state: chain.fork_at(128).state };
    for is_full in [false, true] {
        let mut net = net_after(&chain);
        add_with(
            &mut net,
            fixed(&[], false),
            Some(Batch { snapshot: Some(snapshot.clone()), ..batch_of(&chain) }),
        );
        let store = add_with(&mut net, joining(&[0]), None);
        net.sim.set_disk_latency(1, 2 * SECOND);
        net.sim.set_disk_full(1, is_full);
        net.sim.run_for(20 * SECOND);
        net.sim.set_disk_full(1, false);
        net.sim.run_for(20 * SECOND);

        assert!(is_complete(&store, &chain), "full disk: {is_full}");
    }
}

#[test]
fn holes_are_fetched_but_pruned_blocks_are_not() {
    let chain = chain_of(500);
    let mut net = net_after(&chain);
    add_with(&mut net, fixed(&[], false), Some(batch_of(&chain)));

    let mut damaged = batch_of(&chain);
    let holes =
        damaged.blocks.extract_if(.., |block| [7, 300, 301, 499].contains(&block.header.height));
    damaged.headers = holes.map(|block| block.header).collect();
    let pruning = Config {
        sync: SyncConfig { keep_blocks: Some(100), ..SyncConfig::default() },
        ..fixed(&[0], false)
    };
    let whole = add_with(&mut net, fixed(&[0], false), Some(damaged.clone()));
    let pruned = add_with(&mut net, pruning, Some(damaged));
    assert_eq!(net.sim.node(1).unwrap().ledger().first_block(), 500);

    net.sim.run_for(5 * SECOND);
    assert!(is_complete(&whole, &chain));
    assert_eq!(net.sim.node(1).unwrap().ledger().first_block(), 1);
    assert_eq!(pruned.missing_blocks(257).unwrap(), []);
    assert_eq!(net.count(|event| matches!(event, Event::RequestSent { .. })), 4 + 3);
}

#[test]
fn block_that_is_lost_while_the_node_runs_is_fetched_once_it_is_missed() {
    let chain = chain_of(100);
    let mut net = net_after(&chain);
    add_with(&mut net, fixed(&[], false), Some(batch_of(&chain)));
    let store = add_with(&mut net, fixed(&[0], false), Some(batch_of(&chain)));

    let mut rest = batch_of(&chain);
    rest.blocks.remove(50);
    store.replace(Box::new(MemoryStore::new()));
    store.clone().commit(&rest).unwrap();

    net.add(fixed(&[1], false));
    settle(&mut net);
    assert!(is_complete(&store, &chain));
}

const PAYMENTS: u64 = 6;

/// A branch of 126 blocks after `common`. Most of its payments are too deep to be in memory after a
/// start.
fn branch_with_payments(common: &Builder) -> Builder {
    let mut branch = common.clone();
    for nonce in 0..PAYMENTS {
        branch.mine(vec![pay(0, nonce, 5, 1)], 2);
        branch.grow(20, 2);
    }
    branch
}

/// The number of those payments that have reached the mempool of the first node.
fn returned_payments(net: &Net) -> u64 {
    net.sim.node(0).unwrap().next_nonce(&payer(0).account_id())
}

/// A store that fails to read the blocks for which `fails` is true.
struct Unreliable<F> {
    inner: SharedStore,
    fails: F,
}

impl<F: Fn(&BlockId) -> bool + Send> Store for Unreliable<F> {
    fn load(&mut self) -> Result<Option<Stored>, StoreError> {
        self.inner.load()
    }

    fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
        if (self.fails)(id) {
            Err(StoreError::Io("the disk doesn't answer".to_owned()))
        } else {
            self.inner.block(id)
        }
    }

    fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        self.inner.commit(batch)
    }
}

fn add_unreliable(
    net: &mut Net,
    config: Config,
    batch: &Batch,
    fails: impl Fn(&BlockId) -> bool + Send + 'static,
) -> SharedStore {
    let mut inner = SharedStore::new(Box::new(MemoryStore::new()));
    inner.commit(batch).unwrap();
    net.sim
        .add(config, keys(net.sim.len()), Box::new(Unreliable { inner: inner.clone(), fails }))
        .unwrap();
    inner
}

/// Adds a node whose store reads no block until the returned flag is cleared.
fn add_failing(net: &mut Net, config: Config, batch: &Batch) -> (SharedStore, Arc<AtomicBool>) {
    let fails = Arc::new(AtomicBool::new(true));
    let flag = Arc::clone(&fails);
    (add_unreliable(net, config, batch, move |_| flag.load(Ordering::Relaxed)), fails)
}

#[test]
fn payments_of_a_reorg_return_once_their_blocks_can_be_read() {
    let dropped = branch_with_payments(&chain_of(0));
    let better = chain_of(300);
    let mut net = net_after(&better);
    add_with(&mut net, fixed(&[], false), Some(batch_of(&better)));

    let pruning = Config {
        sync: SyncConfig { keep_blocks: Some(100), ..SyncConfig::default() },
        ..fixed(&[0], false)
    };
    let (mut store, fails) = add_failing(&mut net, pruning, &batch_of(&dropped));
    net.sim.run_for(600 * SECOND);
    assert_eq!(height(&net.sim, 1), 300);
    assert_eq!(returned_payments(&net), 0);

    // After a restart, the ledger forgets the headers of a side branch that it can't read.
    net.sim.kill(1);
    net.sim.restart(1).unwrap();
    net.sim.run_for(60 * SECOND);

    fails.store(false, Ordering::Relaxed);
    net.sim.run_for(30 * SECOND);
    assert_eq!(returned_payments(&net), PAYMENTS);

    let stored = store.load().unwrap().unwrap();
    assert!(stored.protocols.is_empty(), "the reorg is finished");
    assert_eq!(stored.first_block, 129, "pruning goes on");
}

#[test]
fn damaged_block_does_not_keep_the_other_payments_from_returning() {
    let dropped = branch_with_payments(&chain_of(0));
    let better = chain_of(150);
    let mut net = net_after(&better);
    add_with(&mut net, fixed(&[], false), Some(batch_of(&better)));

    let damaged = dropped.blocks[1].id();
    add_unreliable(&mut net, fixed(&[0], false), &batch_of(&dropped), move |id| *id == damaged);
    net.sim.run_for(60 * SECOND);
    assert_eq!(net.sim.node(0).unwrap().mempool().len() as u64, PAYMENTS - 1);
}

#[test]
fn only_holder_of_a_chain_serves_it_once_its_disk_works_again() {
    let chain = chain_of(100);
    let mut net = net_after(&chain);
    let (_, fails) = add_failing(&mut net, fixed(&[], false), &batch_of(&chain));
    net.add(fixed(&[0], false));
    net.sim.run_for(10 * SECOND);
    assert_eq!(height(&net.sim, 1), 0);

    fails.store(false, Ordering::Relaxed);
    assert!(net.sim.run_until(300 * SECOND, SECOND, |sim| height(sim, 1) == 100));
    assert_eq!(net.sim.node(0).unwrap().ledger().first_block(), 1);
}

/// A network whose only node has pruned the blocks up to its snapshot at 256, and a store with
/// another branch after block 10.
fn pruned_peer_and_own_branch() -> (Net, Batch) {
    let mut better = chain_of(10);
    let own = batch_of(&branch_with_payments(&better));
    better.grow(330, 1);

    let mut pruned = batch_of(&better);
    pruned.headers = pruned.blocks.drain(..256).map(|block| block.header).collect();
    pruned.first_block = 257;
    pruned.snapshot =
        Some(StateSnapshot { id: better.blocks[256].id(), state: better.fork_at(256).state });

    let mut net = net_after(&better);
    add_with(&mut net, fixed(&[], false), Some(pruned));
    (net, own)
}

#[test]
fn jump_to_a_snapshot_is_a_reorg_that_returns_its_payments() {
    let (mut net, own) = pruned_peer_and_own_branch();
    let first_payment = own.blocks[10].id();
    let (mut store, fails) = add_failing(&mut net, joining(&[0]), &own);
    assert!(net.sim.run_until(300 * SECOND, SECOND, |sim| height(sim, 1) == 340));
    assert_eq!(
        net.count(|event| matches!(event, Event::Reorg { depth: 126, fork_height: 10, .. })),
        1
    );

    fails.store(false, Ordering::Relaxed);
    net.sim.run_for(30 * SECOND);
    assert_eq!(returned_payments(&net), PAYMENTS);

    assert!(store.load().unwrap().unwrap().protocols.is_empty(), "the reorg is finished");
    assert!(store.block(&first_payment).unwrap().is_some(), "the branch stays stored");
}

#[test]
fn payments_of_a_jump_return_whenever_the_node_is_killed() {
    for steps in 0..12 {
        let (mut net, own) = pruned_peer_and_own_branch();
        add_with(&mut net, joining(&[0]), Some(own));
        net.sim.set_disk_latency(1, SECOND);
        assert!(net.sim.run_until(300 * SECOND, SECOND / 10, |sim| height(sim, 1) >= 256));

        net.sim.run_for(steps * SECOND / 3);
        net.sim.kill(1);
        net.sim.restart(1).unwrap();
        net.sim.run_for(300 * SECOND);

        assert_eq!(height(&net.sim, 1), 340, "after {steps} steps");
        assert_eq!(returned_payments(&net), PAYMENTS, "after {steps} steps");
    }
}

#[test]
fn payments_of_a_deep_reorg_return_whenever_the_node_is_killed() {
    let dropped = branch_with_payments(&chain_of(0));
    let better = chain_of(150);

    for steps in 0..24 {
        let mut net = net_after(&better);
        add_with(&mut net, fixed(&[], false), Some(batch_of(&better)));
        let mut store = add_with(&mut net, fixed(&[0], false), Some(batch_of(&dropped)));
        net.sim.set_disk_latency(1, SECOND);
        assert!(net.sim.run_until(60 * SECOND, SECOND / 10, |sim| height(sim, 1) == 150));

        net.sim.run_for(steps * SECOND * 3 / 4);
        net.sim.kill(1);
        net.sim.restart(1).unwrap();
        net.sim.run_for(60 * SECOND);

        assert_eq!(returned_payments(&net), PAYMENTS, "after {steps} steps");
        assert!(store.load().unwrap().unwrap().protocols.is_empty(), "the reorg is finished");
    }
}

#[test]
fn returned_payments_survive_a_kill_if_the_copies_of_a_peer_came_first() {
    let dropped = branch_with_payments(&chain_of(0));
    let better = chain_of(150);
    let mut net = net_after(&better);
    add_with(&mut net, fixed(&[], false), Some(batch_of(&better)));
    let reporting = Config { reports_transfers: true, ..fixed(&[0], false) };
    let (_, fails) = add_failing(&mut net, reporting, &batch_of(&dropped));
    assert!(net.sim.run_until(60 * SECOND, SECOND, |sim| height(sim, 1) == 150));

    let pending = |sim: &Simulation| sim.node(1).unwrap().mempool().len() as u64;
    for nonce in 0..PAYMENTS {
        net.sim.command(0, Command::Submit(Box::new(pay(0, nonce, 5, 1))));
    }
    assert!(net.sim.run_until(120 * SECOND, SECOND, |sim| pending(sim) == PAYMENTS));
    fails.store(false, Ordering::Relaxed);
    net.sim.run_for(30 * SECOND);

    net.sim.kill(0);
    net.sim.kill(1);
    net.sim.restart(1).unwrap();
    assert_eq!(pending(&net.sim), PAYMENTS);
}
