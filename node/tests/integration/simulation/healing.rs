//! Nodes get back the payments, chains and stored blocks that they have missed.

use super::snapshot::{height, joining};
use super::*;
use rumormill_node::chain::Snapshot;
use rumormill_node::proto::Sync;
use rumormill_node::store::SharedStore;
use rumormill_node::testing::chain::{easy_spec, keys as payer, pay};

fn fixed(peers: &[usize], mines: bool) -> Config {
    Config { discovery: Discovery::FIXED, ..config(peers, mines) }
}

fn chain_of(blocks: usize) -> Builder {
    let mut chain = Builder::new(easy_spec());
    chain.grow(blocks, 1);
    chain
}

fn batch_of(chain: &Builder) -> Batch {
    Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone())
}

/// An empty network at the time when a chain ends.
fn net_after(chain: &Builder) -> Net {
    let mut net = Net::new(easy_spec(), 1);
    net.sim.run_for(after(chain));
    net
}

fn add_with(net: &mut Net, config: Config, batch: Option<Batch>) -> SharedStore {
    let mut store = SharedStore::new(Box::new(MemoryStore::new()));
    if let Some(batch) = batch {
        store.commit(&batch).unwrap();
    }
    net.sim.add(config, keys(net.sim.len()), Box::new(store.clone())).unwrap();
    store
}

fn is_complete(store: &SharedStore, chain: &Builder) -> bool {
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
    let mined = |sim: &Simulation| sim.node(0).unwrap().ledger().state().get(&to).unwrap_or_default().balance;
    let limit = Duration::from_secs(60 + backlog / 100);
    assert!(net.sim.run_until(limit, SECOND, |sim| mined(sim) == backlog), "{} are mined", mined(&net.sim));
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
        assert_eq!(net.sim.node(0).unwrap().ledger().tip().id, light.tip(), "an ignored peer isn't asked");

        net.sim.command(0, Command::Ignore([].into()));
        settle(&mut net);
        assert_eq!(net.sim.node(0).unwrap().ledger().tip().id, heavy.tip());
        net.assert_no_penalties();
    }
}

#[test]
fn history_stays_stored_if_the_snapshot_waits_for_the_disk() {
    let chain = chain_of(200);
    let snapshot = Snapshot { id: chain.blocks[128].id(), state: chain.fork_at(128).state };
    for is_full in [false, true] {
        let mut net = net_after(&chain);
        add_with(&mut net, fixed(&[], false), Some(Batch { snapshot: Some(snapshot.clone()), ..batch_of(&chain) }));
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
    let holes = damaged.blocks.extract_if(.., |block| [7, 300, 301, 499].contains(&block.header.height));
    damaged.headers = holes.map(|block| block.header).collect();
    let pruning = Config { sync: Sync { keep_blocks: Some(100), ..Sync::default() }, ..fixed(&[0], false) };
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

#[test]
fn payments_of_a_deep_reorg_return_whenever_the_node_is_killed() {
    const PAYMENTS: u64 = 6;
    let mut dropped = chain_of(0);
    for nonce in 0..PAYMENTS {
        dropped.mine(vec![pay(0, nonce, 5, 1)], 2);
        dropped.grow(20, 2);
    }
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

        assert_eq!(net.sim.node(0).unwrap().next_nonce(&payer(0).account_id()), PAYMENTS, "after {steps} steps");
        assert!(store.load().unwrap().unwrap().protocols.is_empty(), "the reorg is finished");
    }
}
