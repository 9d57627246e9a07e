//! In a network with 30 % colluding nodes, every honest node keeps outbound connections to honest
//! peers.
//!
//! Each seed gives another network. By default a few seeds run for ten minutes of virtual time. To
//! run fifty for an hour each, with the lowest counts: `cargo test --release --test integration
//! eclipse -- --ignored --nocapture`

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Direction, Event, EventSink, NodeEvent, Time};
use rumormill_scenario::preset::Plan;
use rumormill_scenario::run::{NodeFactory, SimulationBackend};
use rumormill_scenario::topology::Topology;
use rumormill_scenario::{Backend, Preset, Scenario};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Nodes need this long to find each other.
const START_UP: Duration = Duration::from_secs(300);
const TEN_MINUTES: Duration = Duration::from_secs(600);
const HOUR: Duration = Duration::from_secs(3_600);
/// Outbound connections to honest peers that every honest node has after the start-up, at every
/// moment.
const MIN_HONEST_OUTBOUND: usize = 3;
/// Adversaries among the four nodes that an honest node knows at first.
const KNOWN_ADVERSARIES: usize = 3;
/// Seeds that run by default; each takes some seconds in a debug build.
const FEW_SEEDS: u64 = 2;
const MANY_SEEDS: u64 = 50;

/// Counts outbound connections to honest peers, independently of the expectation checker.
struct Counter {
    honest: BTreeMap<NodeId, u32>,
    /// When counting begins.
    from: Time,
    outbound: BTreeMap<(u32, ConnectionId), NodeId>,
    /// Connections whose handshake completed.
    ready: BTreeSet<(u32, ConnectionId)>,
    has_begun: bool,
    /// The lowest count of any node, with the node and the time.
    lowest: Option<(usize, u32, Time)>,
}

impl Counter {
    fn count(&self, node: u32) -> usize {
        let range = (node, ConnectionId(0))..=(node, ConnectionId(u64::MAX));
        let connections = self.outbound.range(range);
        let honest = connections
            .filter(|(key, peer)| self.ready.contains(key) && self.honest.contains_key(peer));
        honest.map(|(_, peer)| peer).collect::<BTreeSet<_>>().len()
    }

    fn update_lowest(&mut self, node: u32, at: Time) {
        let count = self.count(node);
        if self.lowest.is_none_or(|(lowest, ..)| count < lowest) {
            self.lowest = Some((count, node, at));
        }
    }

    fn on_event(&mut self, event: &NodeEvent) {
        if event.at >= self.from && !self.has_begun {
            self.has_begun = true;
            let nodes: Vec<_> = self.honest.values().copied().collect();
            nodes.into_iter().for_each(|node| self.update_lowest(node, self.from));
        }
        match &event.event {
            Event::Connected { connection, peer, direction: Direction::Outbound, .. } => {
                self.outbound.insert((event.node, *connection), *peer);
            }
            Event::NewPeer { connection, .. } => {
                self.ready.insert((event.node, *connection));
            }
            Event::Disconnected { connection, .. } => {
                self.outbound.remove(&(event.node, *connection));
                self.ready.remove(&(event.node, *connection));
            }
            _ => return,
        }
        if self.has_begun && self.honest.values().any(|node| *node == event.node) {
            self.update_lowest(event.node, event.at);
        }
    }
}

/// Links each honest node to an honest node before it and to three adversaries. A node that neither
/// knows an honest node nor is known to one cannot be protected.
fn bootstrap_links(honest: &[u32], adversaries: &[u32], seed: u64) -> Topology {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut edges = Vec::new();
    for (index, node) in honest.iter().enumerate() {
        if index > 0 {
            edges.push((honest[rng.random_range(0..index)], *node));
        }
        let mut remaining = adversaries.to_vec();
        for _ in 0..KNOWN_ADVERSARIES {
            edges.push((remaining.swap_remove(rng.random_range(0..remaining.len())), *node));
        }
    }
    Topology::Edges { edges }
}

/// Returns the lowest number of outbound connections to honest peers that any honest node has after
/// the start-up.
fn lowest_honest_outbound(name: &str, seed: u64, duration: Duration) -> usize {
    // The victim of the demo takes the place of another node, and gets the same links as all.
    let changes = ["nodes.group.1.count = 20", "topology.link = []"].map(str::to_owned);
    let changes = if name == "eclipse" { &changes[..] } else { &[] };
    let mut preset = Preset::find_with(name, changes).unwrap_or_else(|error| panic!("{error}"));
    let (adversaries, honest): (Vec<u32>, Vec<u32>) =
        (0..preset.nodes.count).partition(|node| preset.attack(*node).is_some());
    assert_eq!(adversaries.len() * 10, preset.nodes.count as usize * 3, "30 % are adversaries");
    preset.topology = bootstrap_links(&honest, &adversaries, seed);
    preset.seed = seed;
    let factory = NodeFactory::new(&preset, None);
    let mut backend = SimulationBackend::new(&factory);
    let start = backend.start_time();
    let counter = Arc::new(Mutex::new(Counter {
        honest: honest.iter().map(|node| (factory.ids[*node as usize], *node)).collect(),
        from: start + START_UP,
        outbound: BTreeMap::new(),
        ready: BTreeSet::new(),
        has_begun: false,
        lowest: None,
    }));
    let sink: EventSink = {
        let counter = Arc::clone(&counter);
        Arc::new(move |event| counter.lock().unwrap().on_event(&event))
    };
    let outcome = Scenario::new(&mut backend, &Plan::new(&preset))
        .duration(duration)
        .sink(sink)
        .run()
        .outcome;
    assert!(
        outcome.elapsed >= duration,
        "{name}, seed {seed}: it ended after {:?}",
        outcome.elapsed
    );
    let (lowest, node, at) =
        counter.lock().unwrap().lowest.expect("the run is longer than the start-up");
    println!("{name}, seed {seed}: lowest count {lowest}, n{node} after {:.0?}", at.since(start));
    lowest
}

fn check_seeds(name: &str, seeds: u64, duration: Duration) {
    let mut seeds_by_count: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
    for seed in 0..seeds {
        seeds_by_count.entry(lowest_honest_outbound(name, seed, duration)).or_default().push(seed);
    }
    for (count, seeds) in &seeds_by_count {
        println!("{name}: at least {count} with {} seeds", seeds.len());
    }
    let too_few: Vec<_> = seeds_by_count.range(..MIN_HONEST_OUTBOUND).collect();
    assert!(
        too_few.is_empty(),
        "{name}: too few outbound connections to honest peers, by seed: {too_few:?}"
    );
}

#[test]
fn eclipse_attack_isolates_no_node() {
    check_seeds("eclipse", FEW_SEEDS, TEN_MINUTES);
}

#[test]
fn sybil_attack_isolates_no_node() {
    check_seeds("sybil", FEW_SEEDS, TEN_MINUTES);
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_eclipse_attack_isolates_no_node_within_an_hour() {
    check_seeds("eclipse", MANY_SEEDS, HOUR);
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_sybil_attack_isolates_no_node_within_an_hour() {
    check_seeds("sybil", MANY_SEEDS, HOUR);
}
