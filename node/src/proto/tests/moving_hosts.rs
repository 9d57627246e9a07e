//! Containers that stop, lose their names, and return at each other's addresses.

use super::*;
use crate::sim::Simulation;
use crate::store::MemoryStore;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

const NODES: usize = 6;

fn name(node: usize) -> String {
    format!("n{node}")
}

fn neighbors(node: usize) -> [usize; 2] {
    [(node + 1) % NODES, (node + NODES - 1) % NODES]
}

fn start(sim: &mut Simulation, node: usize) {
    sim.name(&name(node), vec![sim.address_of(node).ip()]);
    sim.restart(node).unwrap();
}

fn stop(sim: &mut Simulation, node: usize) {
    sim.name(&name(node), Vec::new());
    sim.kill(node);
}

/// A ring as it is exported for containers.
fn ring(seed: u64) -> Simulation {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), seed);
    for node in 0..NODES {
        let port = Simulation::address(node).port();
        let hosts =
            neighbors(node).map(|other| HostPeer { host: name(other), port, node: None }).into();
        let config = Config {
            hosts,
            discovery: DiscoveryConfig::FIXED,
            dials_only_given: true,
            min_peers: 2,
            ..Config::default()
        };
        sim.add_stopped(config, peer_keys(node as u8), Box::new(MemoryStore::new()));
        sim.set_network(node, 0);
    }
    for node in 0..NODES {
        start(&mut sim, node);
    }
    sim
}

#[track_caller]
fn assert_is_healthy_ring(sim: &Simulation, seed: u64) {
    for node in 0..NODES {
        let state = sim.node(node).unwrap();
        let mut peers = state.ready_peers();
        let mut expected = neighbors(node).map(|other| peer_keys(other as u8).node_id());
        peers.sort_unstable();
        expected.sort_unstable();
        assert_eq!(peers, expected, "n{node} with seed {seed}");
        assert!(state.cx.failures.is_empty(), "n{node} with seed {seed}: {:?}", state.cx.failures);
    }
}

fn restart_some(sim: &mut Simulation, rng: &mut ChaCha8Rng) {
    let mut nodes: Vec<usize> = (0..NODES).collect();
    nodes.shuffle(rng);
    nodes.truncate(rng.random_range(1..=NODES));

    for &node in &nodes {
        stop(sim, node);
        sim.run_for(Duration::from_millis(rng.random_range(0..1_500)));
    }
    for pair in nodes.windows(2) {
        sim.swap_addresses(pair[0], pair[1]);
    }

    nodes.shuffle(rng);
    for &node in &nodes {
        // Some are back before anybody has looked up their name, and others much later.
        let longest = if rng.random_bool(0.7) { 500 } else { 40_000 };
        sim.run_for(Duration::from_millis(rng.random_range(0..longest)));
        start(sim, node);
    }
}

#[test]
fn ring_keeps_its_links_whatever_addresses_its_nodes_return_at() {
    for seed in 0..20 {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let mut sim = ring(seed);
        for _ in 0..4 {
            // A node is confirmed in some rounds, and not yet in others.
            sim.run_for(rng.random_range(5..100) * SECOND);
            restart_some(&mut sim, rng);
            sim.run_for(30 * SECOND);
            assert_is_healthy_ring(&sim, seed);
        }
    }
}

#[test]
fn name_that_worked_before_a_restart_is_no_failure() {
    let mut sim = ring(1);
    sim.run_for(120 * SECOND);
    stop(&mut sim, 0);
    stop(&mut sim, 1);
    start(&mut sim, 1);
    sim.run_for(10 * SECOND);
    assert!(sim.node(1).unwrap().cx.failures.is_empty());
}
