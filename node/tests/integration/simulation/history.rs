//! A node keeps its blocks and its snapshots through jumps, reorgs and restarts, and fetches the
//! blocks that it lacks.

use super::healing::{add_with, batch_of, chain_of, fixed, is_complete, net_after};
use super::snapshot::height;
use super::*;
use rumormill_node::chain::StateSnapshot;
use rumormill_node::proto::{SyncConfig, SyncMode};

fn jumping(peers: &[usize], keep_blocks: Option<u64>) -> Config {
    let sync = SyncConfig { mode: SyncMode::Snapshot, keep_blocks, ..SyncConfig::default() };
    Config { sync, ..fixed(peers, false) }
}

/// Returns the store of a node that has only the blocks after its snapshot at this height.
fn pruned_batch(chain: &Builder, snapshot: usize) -> Batch {
    let mut batch = batch_of(chain);
    batch.headers = batch.blocks.drain(..snapshot).map(|block| block.header).collect();
    batch.first_block = snapshot as u64 + 1;
    batch.snapshot = Some(StateSnapshot {
        id: chain.blocks[snapshot].id(),
        state: chain.fork_at(snapshot).state,
    });
    batch
}

fn restart(net: &mut Net, node: usize) {
    net.sim.kill(node);
    net.sim.restart(node).unwrap();
}

fn reach(net: &mut Net, node: usize, chain: &Builder) {
    let has_tip = |sim: &Simulation| sim.node(node).unwrap().ledger().tip().id == chain.tip();
    assert!(net.sim.run_until(300 * SECOND, SECOND, has_tip), "at {}", height(&net.sim, node));
}

/// Returns the heights of the snapshots that a node can serve.
fn snapshots(net: &Net, node: usize) -> Vec<u64> {
    let ledger = net.sim.node(node).unwrap().ledger();
    let has_state =
        |height: &u64| ledger.state_after(&ledger.at_height(*height).unwrap()).is_some();
    (128..=ledger.tip().height).step_by(128).filter(has_state).collect()
}

#[test]
fn jump_keeps_the_only_copy_of_earlier_blocks() {
    let chain = chain_of(340);
    let own = chain.fork_at(60);
    let mut net = net_after(&chain);
    add_with(&mut net, fixed(&[], false), Some(pruned_batch(&chain, 256)));
    let store = add_with(&mut net, jumping(&[0], None), Some(batch_of(&own)));
    reach(&mut net, 1, &chain);

    for _ in 0..2 {
        net.sim.run_for(30 * SECOND);
        assert!(is_complete(&store, &own));
        let ledger = net.sim.node(1).unwrap().ledger();
        assert!(ledger.has_body(&own.tip()));
        assert_eq!(ledger.first_block(), 257);
        restart(&mut net, 1);
    }

    // A peer with the blocks in between fills the gap.
    add_with(&mut net, fixed(&[1], false), Some(batch_of(&chain)));
    net.sim.run_for(60 * SECOND);
    assert!(is_complete(&store, &chain));
    assert_eq!(net.sim.node(1).unwrap().ledger().first_block(), 1);
}

#[test]
fn jump_prunes_only_as_far_as_the_user_has_asked() {
    let chain = chain_of(340);
    let own = chain.fork_at(200);
    let mut net = net_after(&chain);
    add_with(&mut net, fixed(&[], false), Some(pruned_batch(&chain, 256)));
    let store = add_with(&mut net, jumping(&[0], Some(300)), Some(batch_of(&own)));
    reach(&mut net, 1, &chain);
    net.sim.run_for(SECOND);

    let is_stored = |height: &usize| store.block(&own.blocks[*height].id()).unwrap().is_some();
    assert!((1..=200).filter(is_stored).eq(41..=200));
}

#[test]
fn skipped_blocks_are_fetched_after_a_reorg_away_and_back() {
    for restarts in [false, true] {
        let mut first = chain_of(210);
        let mut second = Builder::new(first.spec.clone());
        second.grow(215, 2);
        let pruned = pruned_batch(&first, 128);
        let jumped_to = first.clone();
        first.grow(30, 1);

        let mut net = net_after(&first);
        let store = add_with(&mut net, jumping(&[], None), None);
        add_with(&mut net, fixed(&[0], false), Some(pruned));
        reach(&mut net, 0, &jumped_to);
        assert_eq!(net.sim.node(0).unwrap().ledger().first_block(), 129);
        net.sim.kill(1);

        add_with(&mut net, fixed(&[0], false), Some(batch_of(&second)));
        reach(&mut net, 0, &second);
        net.sim.run_for(5 * SECOND);
        assert_eq!(net.sim.node(0).unwrap().ledger().first_block(), 1);
        net.sim.kill(2);
        if restarts {
            restart(&mut net, 0);
        }

        add_with(&mut net, fixed(&[0], false), Some(batch_of(&first)));
        reach(&mut net, 0, &first);
        net.sim.run_for(30 * SECOND);
        assert!(is_complete(&store, &first), "with a restart: {restarts}");
        assert!(is_complete(&store, &second), "with a restart: {restarts}");
    }
}

#[test]
fn pruned_blocks_are_fetched_once_the_user_wants_them() {
    let chain = chain_of(340);
    let mut net = net_after(&chain);
    add_with(&mut net, fixed(&[], false), Some(batch_of(&chain)));
    let store = add_with(&mut net, fixed(&[0], false), Some(pruned_batch(&chain, 256)));
    net.sim.run_for(30 * SECOND);
    assert!(is_complete(&store, &chain));
}

#[test]
fn restarted_node_has_the_snapshots_that_it_had() {
    // At these heights, the newest multiple of 128 is only about to become a snapshot, or is one.
    for blocks in [530, 600] {
        let chain = chain_of(blocks);
        let mut net = net_after(&chain);
        add_with(&mut net, fixed(&[], false), Some(batch_of(&chain)));
        add_with(&mut net, fixed(&[0], false), None);
        reach(&mut net, 1, &chain);
        net.sim.run_for(SECOND);
        net.sim.kill(0);

        let before = snapshots(&net, 1);
        assert!(before.ends_with(&[256, 384, 512]), "{before:?}");
        restart(&mut net, 1);
        net.sim.run_for(SECOND);
        let kept_from = blocks as u64 - 448;
        assert!(snapshots(&net, 1).into_iter().eq(before.into_iter().filter(|at| *at > kept_from)));
    }
}

#[test]
fn node_has_the_snapshots_of_its_new_chain_after_a_deep_reorg() {
    let mut better = Builder::new(chain_of(0).spec);
    better.grow(420, 2);
    let mut net = net_after(&better);
    add_with(&mut net, fixed(&[], false), Some(batch_of(&better)));
    add_with(&mut net, fixed(&[0], false), Some(batch_of(&chain_of(410))));
    reach(&mut net, 1, &better);
    net.sim.run_for(SECOND);
    assert_eq!(snapshots(&net, 1), [128, 256, 384]);
}
