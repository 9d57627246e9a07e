//! Kademlia lookups in a simulated network: rounds, cost and success:
//! `cargo bench --bench discovery -- [nodes] [lookups]`
//!
//! Nodes fill their tables only by joining and refreshing. [`CONCURRENT`] lookups run at a time,
//! each from another node, because the simulation of all other traffic takes longer than a lookup.

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

use rumormill_node::chain::ChainSpec;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Config, DiscoveryConfig};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_node::testing::bench::{keys, random};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Virtual time between two joining nodes.
const JOIN_INTERVAL: Duration = Duration::from_millis(50);
/// Virtual time for refreshes after the last node has joined.
const REFRESH_TIME: Duration = Duration::from_secs(60);
const CONCURRENT: usize = 100;
/// Virtual time between two checks of pending lookups.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// Timeout of a lookup, in virtual time.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Creates nodes that join one after the other. Each knows two earlier ones, and finds the others
/// by lookups.
fn join(nodes: usize, seed: &mut u64) -> Simulation {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 1);
    sim.set_links(LinkConditions {
        latency: Duration::from_millis(50),
        ..LinkConditions::default()
    });
    for index in 0..nodes {
        let known: Vec<_> = (0..2)
            .filter(|_| index > 0)
            .map(|_| Simulation::address(random(seed, index)))
            .collect();
        let discovery = DiscoveryConfig { exchange: false, ..DiscoveryConfig::default() };
        let config = Config { bootstrap: known, discovery, max_outbound: 4, ..Config::default() };
        sim.add(config, keys(index), Box::new(MemoryStore::new())).expect("memory holds it");
        sim.run_for(JOIN_INTERVAL);
        if (index + 1) % 100 == 0 {
            eprintln!("{} nodes joined", index + 1);
        }
    }
    sim.run_for(REFRESH_TIME);
    sim
}

fn main() {
    let mut numbers = std::env::args().filter_map(|argument| argument.parse::<usize>().ok());
    let nodes = numbers.next().unwrap_or(1_000).max(2);
    let lookups = numbers.next().unwrap_or(1_000);
    let mut seed = 0x1234_5678_9abc_def0;

    let start = Instant::now();
    let mut sim = join(nodes, &mut seed);
    let known = sim.nodes().filter(|node| node.own_address().is_some()).count();
    let table = sim.nodes().map(|node| node.routing_table_len()).sum::<usize>() / nodes;
    let took = start.elapsed();
    println!(
        "{nodes} nodes joined in {:.0?} of virtual time ({took:.1?} real, {} messages)",
        sim.elapsed(),
        sim.delivered()
    );
    println!("nodes in a table, on average: {table}; nodes that know their own address: {known}");

    let mut results = Results::default();
    let mut done = 0;
    while done < lookups {
        let batch = draw_lookups(CONCURRENT.min(lookups - done).min(nodes), nodes, &mut seed);
        done += batch.len();
        let timed_out = results.run(&mut sim, batch);
        eprintln!("{done} lookups, {timed_out} timed out");
    }
    results.print(lookups);
}

/// Draws `count` lookups, each from another node. Returns the target of each of those nodes.
fn draw_lookups(count: usize, nodes: usize, seed: &mut u64) -> BTreeMap<usize, usize> {
    let mut targets = BTreeMap::new();
    while targets.len() < count {
        let from = random(seed, nodes);
        let to = (from + 1 + random(seed, nodes - 1)) % nodes;
        targets.entry(from).or_insert(to);
    }
    targets
}

/// The totals of the lookups that have ended.
#[derive(Default)]
struct Results {
    /// How many lookups found their target, by the number of rounds that they took.
    found_by_rounds: BTreeMap<usize, usize>,
    requests: usize,
    times: Vec<Duration>,
}

impl Results {
    /// Runs a batch of lookups at the same time, and returns how many of them timed out.
    fn run(&mut self, sim: &mut Simulation, mut pending: BTreeMap<usize, usize>) -> usize {
        let start = sim.now();
        for (&from, &to) in &pending {
            sim.command(from, Command::LookUp(keys(to).node_id()));
        }

        while !pending.is_empty() && sim.now().since(start) < TIMEOUT {
            sim.run_for(CHECK_INTERVAL);
            pending.retain(|&from, &mut to| {
                let ended = sim.node(from).and_then(|node| node.looked_up());
                let Some(ended) = ended.filter(|ended| ended.target == keys(to).node_id()) else {
                    return true;
                };
                self.times.push(sim.now().since(start));
                self.requests += ended.asked;
                if ended.found == Some(Simulation::address(to)) {
                    *self.found_by_rounds.entry(ended.rounds).or_default() += 1;
                }
                false
            });
        }
        pending.len()
    }

    fn print(mut self, lookups: usize) {
        let percent = |count: usize| 100.0 * count as f64 / lookups as f64;
        let found: usize = self.found_by_rounds.values().sum();
        println!(
            "{lookups} lookups, {found} found their target ({:.1} %), {:.1} requests each",
            percent(found),
            self.requests as f64 / lookups as f64
        );

        let mut within = 0;
        for (round, count) in &self.found_by_rounds {
            within += count;
            println!("  in {round:>2} rounds: {count:>5}   up to here {:>5.1} %", percent(within));
        }

        self.times.sort_unstable();
        let last = self.times.len().saturating_sub(1);
        let at = |share: usize| self.times.get(last * share / 100).copied().unwrap_or_default();
        println!(
            "virtual time of a lookup, 50 ms one way: median {:.0?}, 99th percentile {:.0?}",
            at(50),
            at(99)
        );
    }
}
