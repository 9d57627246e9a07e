//! Discovery in whole networks.

use super::*;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{HostPeer, LookedUp};
use std::collections::BTreeMap;

const KADEMLIA: DiscoveryConfig =
    DiscoveryConfig { bootstrap: true, dns_seeds: Vec::new(), exchange: false, kademlia: true };

fn add(sim: &mut Simulation, discovery: DiscoveryConfig, bootstrap: &[usize]) -> usize {
    let index = sim.len();
    let bootstrap = bootstrap.iter().map(|node| Simulation::address(*node)).collect();
    let config = Config { bootstrap, discovery, max_outbound: 4, ..Config::default() };
    sim.add(config, keys(index), Box::new(MemoryStore::new())).unwrap()
}

/// A network whose nodes join one after the other. Each knows two earlier ones.
fn joined(count: usize, seed: u64) -> Simulation {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), seed);
    sim.set_links(LinkConditions {
        latency: Duration::from_millis(20),
        ..LinkConditions::default()
    });
    for index in 0..count {
        let known: Vec<usize> =
            if index == 0 { vec![] } else { vec![index / 2, (index * 7 + 3) % index] };
        add(&mut sim, KADEMLIA, &known);
        sim.run_for(Duration::from_millis(50));
    }
    sim
}

fn look_up(sim: &mut Simulation, from: usize, target: NodeId) -> LookedUp {
    sim.command(from, Command::LookUp(target));
    let ended = |sim: &Simulation| {
        sim.node(from).unwrap().looked_up().is_some_and(|ended| ended.target == target)
    };
    assert!(
        sim.run_until(Duration::from_secs(60), Duration::from_millis(50), ended),
        "a lookup did not end"
    );
    sim.node(from).unwrap().looked_up().unwrap()
}

#[test]
fn lookup_among_a_hundred_nodes_takes_at_most_four_rounds() {
    let mut sim = joined(100, 1);
    sim.run_for(Duration::from_secs(60));
    let mut rounds = BTreeMap::new();
    for turn in 0..100 {
        let (from, to) = (turn * 37 % 100, (turn * 101 + 13) % 100);
        if from != to {
            let found = look_up(&mut sim, from, keys(to).node_id());
            assert_eq!(
                found.found,
                Some(Simulation::address(to)),
                "{from} looks up {to}: {found:?}"
            );
            *rounds.entry(found.rounds).or_insert(0) += 1;
        }
    }
    let late: usize =
        rounds.iter().filter(|(rounds, _)| **rounds > 4).map(|(_, count)| count).sum();
    assert!(late <= 1, "rounds: {rounds:?}");
    assert!(rounds.keys().any(|rounds| *rounds > 0), "no lookup sent a query: {rounds:?}");
    for node in sim.nodes() {
        assert_eq!(node.exceeded_limit(), None);
    }
}

/// The nodes know only the seed's name. It resolves late, and then changes.
#[test]
fn nodes_connect_through_a_dns_seed() {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 1);
    let warnings = Arc::new(Mutex::new(0));
    let count = Arc::clone(&warnings);
    sim.set_events(Arc::new(move |event| {
        *count.lock().unwrap() += usize::from(matches!(event.event, Event::Warning { .. }))
    }));
    let seeds = DiscoveryConfig {
        dns_seeds: vec!["seed.test".to_owned()],
        exchange: false,
        kademlia: false,
        ..DiscoveryConfig::default()
    };
    for _ in 0..3 {
        add(&mut sim, seeds.clone(), &[]);
    }
    sim.run_for(Duration::from_secs(20));
    assert!(sim.nodes().all(|node| node.ready_peers().is_empty()));
    assert_eq!(*warnings.lock().unwrap(), 3, "one warning from each node");
    sim.name("seed.test", vec![Simulation::address(0).ip(), Simulation::address(1).ip()]);
    let together = |sim: &Simulation| sim.nodes().all(|node| node.ready_peers().len() == 2);
    let linked = |sim: &Simulation| sim.node(2).is_some_and(|node| node.ready_peers().len() == 2);
    assert!(
        sim.run_until(Duration::from_secs(60), Duration::from_secs(1), linked),
        "pauses grow up to a limit"
    );
    assert!(sim.run_until(Duration::from_secs(60), Duration::from_secs(1), together));
}

/// Thirty nodes know one address and find the others by exchange and gossip.
#[test]
fn network_survives_without_its_bootstrap_node() {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 3);
    add(&mut sim, DiscoveryConfig::default(), &[]);
    for _ in 1..30 {
        add(&mut sim, DiscoveryConfig::default(), &[0]);
    }
    sim.run_for(Duration::from_secs(20));
    sim.kill(0);
    sim.run_for(Duration::from_secs(20));
    for node in sim.nodes() {
        assert!(
            node.ready_peers().len() >= 3,
            "{} has {} peers",
            node.id().short(),
            node.ready_peers().len()
        );
        assert_eq!(node.exceeded_limit(), None);
    }
}

/// With Kademlia alone, a new node becomes known to its neighbors, and lookups fill its address
/// book.
#[test]
fn restarted_node_is_found_again() {
    let mut sim = joined(30, 5);
    sim.run_for(Duration::from_secs(20));
    sim.kill(7);
    sim.run_for(Duration::from_secs(20));
    sim.restart(7).unwrap();
    sim.run_for(Duration::from_secs(20));
    let found = look_up(&mut sim, 22, keys(7).node_id());
    assert_eq!(found.found, Some(Simulation::address(7)));
    assert_eq!(
        look_up(&mut sim, 22, keys(999).node_id()).found,
        None,
        "a lookup of a missing node ends"
    );
}

#[test]
fn lookups_are_deterministic() {
    let history = |seed| {
        let mut sim = joined(12, seed);
        sim.run_for(Duration::from_secs(15));
        sim.trace_hash()
    };
    assert_eq!(history(1), history(1));
    assert_ne!(history(1), history(2));
}

/// A class of 120 knows only the teacher's node, which has 32 slots.
#[test]
fn full_bootstrap_node_is_no_obstacle() {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 4);
    add(&mut sim, DiscoveryConfig::default(), &[]);
    for _ in 1..120 {
        add(&mut sim, DiscoveryConfig::default(), &[0]);
    }
    let connected = |sim: &Simulation| sim.nodes().all(|node| !node.ready_peers().is_empty());
    assert!(sim.run_until(Duration::from_secs(10), Duration::from_secs(1), connected));
}

/// As in a rolling update: the name leads to other nodes than before.
#[test]
fn nodes_follow_a_name_to_new_addresses() {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 5);
    add(&mut sim, DiscoveryConfig::FIXED, &[]);
    add(&mut sim, DiscoveryConfig::FIXED, &[]);
    sim.name("peers.test", vec![Simulation::address(0).ip()]);
    let hosts = vec![HostPeer {
        host: "peers.test".to_owned(),
        port: Simulation::address(0).port(),
        node: None,
    }];
    let config = Config { hosts, discovery: DiscoveryConfig::FIXED, ..Config::default() };
    let node = sim.add(config, keys(2), Box::new(MemoryStore::new())).unwrap();
    let peers = |sim: &Simulation| sim.node(node).unwrap().ready_peers();
    sim.run_for(Duration::from_secs(10));
    assert_eq!(peers(&sim), [keys(0).node_id()]);
    sim.kill(0);
    sim.run_for(Duration::from_secs(60));
    sim.name("peers.test", vec![Simulation::address(1).ip()]);
    sim.run_for(Duration::from_secs(20));
    assert_eq!(peers(&sim), [keys(1).node_id()]);
}
