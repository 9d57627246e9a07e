//! Kills a node at random moments while it downloads a chain.

use crate::common::TestNodes;
use rand::{RngExt, SeedableRng, rngs::ChaCha8Rng};
use rumormill_node::chain::{ChainId, ChainSpec, KeyPair, Ledger, Need, SealKind};
use rumormill_node::store::{Batch, DiskStore, Store};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

const BLOCKS: u64 = 3_000;

/// The chain of `--chain clock`, whose blocks take no work.
fn spec() -> ChainSpec {
    ChainSpec {
        chain: ChainId(3),
        seal: SealKind::Clock,
        initial_difficulty: 1,
        ..ChainSpec::lab()
    }
}

/// Stores a chain for a node with this data directory.
fn store_chain(directory: &Path) {
    let mut ledger = Ledger::new(Arc::new(spec()));
    let miner = KeyPair::from_seed([8; 32]).account_id();
    let mut blocks = Vec::new();
    for _ in 0..BLOCKS {
        let (time, block) = ledger.mining_job(miner).build(0).wait(None).unwrap().unwrap();
        let (id, block) = (block.id(), Arc::new(block));
        ledger.insert_header(&block.header, time).unwrap();
        ledger.insert_body(id, Arc::clone(&block));
        let Need::Validate(job) = ledger.next_need() else { panic!("nothing to validate") };
        ledger.connect(&job.run());
        ledger.stored(&id);
        blocks.push(block);
    }
    let mut store = DiskStore::open(directory, &spec()).unwrap();
    store.commit(&Batch::new(blocks, ledger.tip().id, ledger.state().clone())).unwrap();
}

/// The height of a stored chain in which everything is intact.
fn check(directory: &Path) -> u64 {
    if !DiskStore::exists(directory) {
        return 0;
    }
    DiskStore::open(directory, &spec()).unwrap().check(|_, _| {}).unwrap().height
}

fn kill_while_synchronizing(kills: u32) {
    let (source, target) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    store_chain(source.path());
    let mut nodes = TestNodes::new();
    let arguments = |path: &Path| {
        ["--no-mine", "--chain", "clock", "--data-dir"]
            .map(str::to_owned)
            .into_iter()
            .chain([path.display().to_string()])
            .collect::<Vec<_>>()
    };
    let of_source = arguments(source.path());
    nodes.start(&[&["0"], &*of_source.iter().map(String::as_str).collect::<Vec<_>>()].concat());
    let peer = nodes.known[0].address.clone();
    let of_target = arguments(target.path());
    let all = [&["0", &peer], &*of_target.iter().map(String::as_str).collect::<Vec<_>>()].concat();
    let mut random = ChaCha8Rng::seed_from_u64(u64::from(kills));
    let mut height = 0;
    for kill in 0..kills {
        let node = nodes.start(&all);
        // Long enough for some kills to hit a commit, for which the node collects blocks for half a
        // second.
        std::thread::sleep(Duration::from_millis(random.random_range(0..900)));
        nodes.kill(node);
        let stored = check(target.path());
        assert!(
            stored >= height,
            "kill {kill}: the chain has shrunk from {height} to {stored} blocks"
        );
        // Begins again when the download was faster than the kills.
        height = stored;
        if height == BLOCKS {
            std::fs::remove_file(target.path().join("chain.redb")).unwrap();
            height = 0;
        }
    }
    let last = nodes.start(&all);
    nodes.wait("the download completes", |known| known[last].height() == BLOCKS);
}

#[test]
fn node_that_is_killed_while_it_synchronizes_continues() {
    kill_while_synchronizing(8);
}

#[test]
#[ignore = "takes minutes"]
fn by_hand_node_that_is_killed_100_times_while_it_synchronizes_continues() {
    kill_while_synchronizing(100);
}
