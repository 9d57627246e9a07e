//! Honest chains that outgrow the limits of the ledger and of the synchronization.

use super::snapshot::{add_without_snapshots, height, joining, warnings};
use super::*;
use rumormill_node::chain::StateSnapshot;
use rumormill_node::chain::limits::{
    MAX_BODIES, SNAPSHOT_DEPTH, SNAPSHOT_INTERVAL, UNVALIDATED_HEADERS,
};
use rumormill_node::proto::limits::LOW_WORK_HEADERS;
use rumormill_node::proto::{Misbehavior, ReputationReason, SyncConfig};
use rumormill_node::wire::limits::MAX_HEADERS;

const TIMEOUT: Duration = Duration::from_secs(600);

fn length(chain: &Builder) -> u64 {
    chain.blocks.len() as u64 - 1
}

fn snapshot_of(chain: &Builder) -> StateSnapshot {
    let height = (length(chain) - SNAPSHOT_DEPTH) / SNAPSHOT_INTERVAL * SNAPSHOT_INTERVAL;
    let until = chain.fork_at(height as usize);
    StateSnapshot { id: until.tip(), state: until.state }
}

fn stored_with(chain: &Builder, snapshot: &StateSnapshot) -> Box<MemoryStore> {
    let batch = Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone());
    let mut store = Box::new(MemoryStore::new());
    store.commit(&Batch { snapshot: Some(snapshot.clone()), ..batch }).unwrap();
    store
}

/// Adds a node that has this chain, and offers its snapshot.
fn add_with(net: &mut Net, config: Config, chain: &Builder) -> usize {
    let keys = keys(net.sim.len());
    net.sim.add(config, keys, stored_with(chain, &snapshot_of(chain))).unwrap()
}

fn network_after(chain: &Builder, seed: u64) -> Net {
    let mut net = Net::new(Arc::clone(&chain.spec), seed);
    net.sim.run_for(after(chain));
    net
}

fn pruning(keep: u64, config: Config) -> Config {
    Config { sync: SyncConfig { keep_blocks: Some(keep), ..config.sync }, ..config }
}

/// A chain of this length, and a longer one that leaves it after the height `fork`.
fn rivals(length: usize, fork: usize) -> (Builder, Builder) {
    let (_, own) = long_chain(length);
    let mut longer = own.fork_at(fork);
    longer.grow(length - fork + 20, 2);
    (own, longer)
}

fn reaches(net: &mut Net, node: usize, chain: &Builder) -> bool {
    net.sim
        .run_until(TIMEOUT, SECOND, |sim| sim.node(node).unwrap().ledger().tip().id == chain.tip())
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn snapshot_join_survives_peers_that_come_and_go() {
    let (_, chain) = long_chain(3 * MAX_HEADERS + 500);
    let snapshot = snapshot_of(&chain);

    for step in 0..24 {
        let mut net = network_after(&chain, step.into());
        let node = net.add(joining(&[]));
        let first =
            net.sim.add(config(&[node], false), keys(1), stored_with(&chain, &snapshot)).unwrap();
        let second =
            net.sim.add_stopped(config(&[node], false), keys(2), stored_with(&chain, &snapshot));

        // The headers and the state take about ten round trips.
        net.sim.run_for(Duration::from_millis(50) * (step / 4));
        net.sim.restart(second).unwrap();
        if step % 4 > 0 {
            net.sim.run_for(Duration::from_millis(50) * (step % 4));
            net.sim.kill(first);
        }

        assert!(
            net.sim.run_until(TIMEOUT, SECOND / 100, |sim| height(sim, node) > 0),
            "step {step}"
        );
        assert!(
            net.sim.node(node).unwrap().ledger().first_block() > 1,
            "step {step}: it has begun at genesis"
        );
        assert!(reaches(&mut net, node, &chain), "step {step}");
        net.assert_no_penalties();
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn blocks_follow_more_headers_than_the_limit_if_no_peer_offers_a_snapshot() {
    let (_, chain) = long_chain(UNVALIDATED_HEADERS + MAX_HEADERS);
    let mut net = network_after(&chain, 1);
    add_without_snapshots(&mut net, &chain);
    let node = net.add(joining(&[0]));
    assert!(net.sim.run_until(TIMEOUT, SECOND / 10, |sim| height(sim, node) > 0));
    assert_eq!(warnings(&net, "no peer offers a snapshot"), 1);

    // Headers from a second peer make the node check its limit.
    net.sim.add(config(&[node], false), keys(2), stored(&chain)).unwrap();
    let headers = |sim: &Simulation| sim.node(node).unwrap().ledger().headers();
    net.sim
        .run_until(TIMEOUT, SECOND / 10, |sim| sim.agrees() || headers(sim) < chain.blocks.len());
    assert_eq!(height(&net.sim, node), length(&chain));
}

fn follow_reorg_of(depth: usize) {
    let (own, longer) = rivals(depth + 100, 100);
    let mut net = network_after(&longer, 2);
    let source = add_with(&mut net, config(&[], false), &longer);
    let node = add_with(&mut net, config(&[source], false), &own);
    assert!(reaches(&mut net, node, &longer));
    net.assert_no_penalties();

    // The store has the whole new branch, although memory never held it.
    net.sim.kill(source);
    net.sim.kill(node);
    net.sim.restart(node).unwrap();
    let next = net.add(config(&[node], false));
    assert!(reaches(&mut net, next, &longer));
}

#[test]
fn reorg_may_be_deeper_than_the_bodies_in_memory() {
    follow_reorg_of(MAX_BODIES + 100);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn reorg_may_be_deeper_than_the_limit_of_headers() {
    follow_reorg_of(UNVALIDATED_HEADERS + 100);
}

/// A short chain of a fast miner, and one that outweighs it only after more headers than a chain of
/// low work may have.
fn heavy_and_long() -> (Builder, Builder) {
    let length = LOW_WORK_HEADERS as usize + 2 * MAX_HEADERS;
    let work =
        |chain: &Builder| chain.blocks.iter().map(|block| block.header.difficulty).sum::<u64>();

    let (_, mut heavy) = long_chain(0);
    while work(&heavy) < length as u64 {
        heavy.mine_after(Vec::new(), 2, 1);
    }
    // A chain has enough work once it is within a few blocks of the tip.
    heavy.grow(20, 2);

    let (_, long) = long_chain(work(&heavy) as usize + 100);
    (heavy, long)
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn only_a_peer_that_the_node_has_dialed_may_outweigh_heavy_blocks_with_many_light_ones() {
    let (heavy, long) = heavy_and_long();
    let is_penalty = |event: &Event| {
        matches!(
            event,
            Event::Reputation { reason: ReputationReason::Misbehavior(Misbehavior::LowWork), .. }
        )
    };
    let fixed =
        |peers: &[usize]| Config { discovery: DiscoveryConfig::FIXED, ..config(peers, false) };

    let mut net = network_after(&long, 6);
    let source = net.sim.add(fixed(&[]), keys(0), stored(&long)).unwrap();
    let node = net.sim.add(fixed(&[source]), keys(1), stored(&heavy)).unwrap();
    assert!(reaches(&mut net, node, &long));
    assert_eq!(net.count(is_penalty), 0);

    let mut net = network_after(&long, 6);
    let node = net.sim.add(fixed(&[]), keys(0), stored(&heavy)).unwrap();
    net.sim.add(fixed(&[node]), keys(1), stored(&long)).unwrap();
    net.sim.run_for(3 * SECOND);
    assert!(net.count(is_penalty) > 0);
}

/// Starts a node that lacks the first 200 blocks of the longer chain, and one that keeps 500 of its
/// own. Returns the latter.
fn pruned_rivals(net: &mut Net, config: Config, own: &Builder, longer: &Builder) -> usize {
    add_with(net, pruning(longer.blocks.len() as u64 - 200, self::config(&[], false)), longer);
    add_with(net, pruning(500, config), own)
}

#[test]
fn pruned_node_follows_a_reorg_of_all_its_blocks_after_a_restart() {
    let (own, longer) = rivals(800, 300);
    let mut net = network_after(&longer, 3);
    let node = pruned_rivals(&mut net, config(&[0], false), &own, &longer);
    assert_eq!(net.sim.node(node).unwrap().ledger().first_block(), 301);
    assert!(reaches(&mut net, node, &longer));
    assert_eq!(warnings(&net, "no peer has block"), 0);
}

#[test]
fn peer_with_all_blocks_helps_a_pruned_node_through_a_deeper_reorg() {
    let (own, longer) = rivals(800, 299);
    let mut net = network_after(&longer, 4);
    let node = pruned_rivals(&mut net, config(&[0], false), &own, &longer);
    net.sim.run_for(60 * SECOND);
    assert_eq!(height(&net.sim, node), 800);
    assert_eq!(
        warnings(&net, "Add a peer that keeps all blocks, or restart with --sync snapshot"),
        1
    );

    add_with(&mut net, config(&[node], false), &longer);
    assert!(reaches(&mut net, node, &longer));
}

#[test]
fn snapshot_below_its_tip_helps_a_pruned_node_through_a_deeper_reorg() {
    let (own, longer) = rivals(800, 299);
    let mut net = network_after(&longer, 5);
    let node = pruned_rivals(&mut net, joining(&[0]), &own, &longer);
    assert!(reaches(&mut net, node, &longer));
    assert_eq!(net.sim.node(node).unwrap().ledger().state().root(), longer.state.root());
}
