//! Speed and memory of the simulation, and the cost of a message:
//! `cargo bench --bench sim -- [nodes] [seconds] [threads]`
//!
//! Each size runs without transactions and with five per second. Without arguments it runs several
//! sizes, and the setting of SimBlock. `seconds` are virtual time. By default all cores are used.
//! `cargo bench --bench sim -- simblock [blocks]` runs only that setting.

#![allow(clippy::disallowed_methods, reason = "benchmarks use the real clock")]

use rumormill_node::chain::{ChainSpec, SealKind};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Config, DiscoveryConfig, Mining, Timing};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_node::testing::bench::{keys, processor_time, random, resident_memory};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The number of connections that each node dials. It accepts about as many.
const DIALS: usize = 4;
const BLOCK_TIME: Duration = Duration::from_secs(10);
const TRANSACTIONS_PER_SECOND: [u32; 2] = [0, 5];
const MINERS: usize = 10;
/// Each miner's hashes per second. The rate is low because mining is not what is measured.
const TRIES: u64 = 50;

fn build(nodes: usize, timing: Timing) -> Simulation {
    let mut allocation: Vec<_> =
        (0..nodes).map(|index| (keys(index).account_id(), 1_000_000)).collect();
    allocation.sort_unstable();
    let spec = ChainSpec { allocation, ..ChainSpec::lab() };
    let spec =
        Arc::new(spec.with_miners(BLOCK_TIME.as_millis() as u64, MINERS.min(nodes) as u64 * TRIES));
    let mut sim = Simulation::new(spec, 1);
    sim.set_links(LinkConditions {
        latency: Duration::from_millis(50),
        ..LinkConditions::default()
    });
    let mut seed = 0x1234_5678_9abc_def0;
    for index in 0..nodes {
        let mut peers: Vec<_> =
            (0..DIALS).filter(|_| index > 0).map(|_| random(&mut seed, index)).collect();
        peers.sort_unstable();
        peers.dedup();
        let config = Config {
            bootstrap: peers.into_iter().map(Simulation::address).collect(),
            discovery: DiscoveryConfig::FIXED,
            max_inbound: 1_000,
            // Periodic reports are off, because nobody reads their counters.
            timing: Timing { report: (Duration::ZERO, Duration::ZERO), ..timing },
            mining: (index < MINERS).then_some(Mining { tries_per_second: TRIES }),
            ..Config::default()
        };
        sim.add(config, keys(index), Box::new(MemoryStore::new())).expect("memory holds it");
    }
    sim
}

/// Simulates one network, prints its statistics, and returns the CPU time per delivered message in
/// seconds.
fn run(
    nodes: usize,
    timing: Timing,
    load: u32,
    virtual_time: Duration,
    threads: Option<usize>,
) -> f64 {
    let began = Instant::now();
    let mut sim = build(nodes, timing);
    if let Some(threads) = threads {
        sim.set_threads(threads);
    }
    sim.run_for(Duration::from_secs(5));
    let started = began.elapsed();

    let delivered_before = sim.delivered();
    let clock = Instant::now();
    let processor_before = processor_time();
    run_with_payments(&mut sim, nodes, load, virtual_time);
    let wall = clock.elapsed();
    let messages = sim.delivered() - delivered_before;
    let took =
        processor_time().zip(processor_before).map_or(wall, |(after, before)| after - before);

    let cost = took.as_secs_f64() / messages as f64;
    println!(
        "{nodes} nodes, {} intervals, {load} transactions per second: start {started:.1?}; \
         {virtual_time:?} in {took:.2?} of processor time, {wall:.2?} on the clock, {:.1} x real \
         time; {messages} messages at {:.2} us; all at height {} or more; {} MiB; trace {}",
        if timing == Timing::LAB { "lab" } else { "public" },
        virtual_time.as_secs_f64() / wall.as_secs_f64(),
        cost * 1e6,
        sim.nodes().map(|node| node.ledger().tip().height).min().unwrap_or(0),
        resident_memory().map_or("?".to_owned(), |kib| (kib >> 10).to_string()),
        sim.trace_hash().short(),
    );
    cost
}

/// Runs the simulation for `virtual_time`, while random nodes make `per_second` payments in all.
fn run_with_payments(sim: &mut Simulation, nodes: usize, per_second: u32, virtual_time: Duration) {
    let mut seed = 0x0fed_cba9_8765_4321;
    let gap = Duration::from_secs(1).checked_div(per_second).unwrap_or(virtual_time);
    let end = sim.elapsed() + virtual_time;
    while sim.elapsed() < end {
        if per_second > 0 {
            let from = random(&mut seed, nodes);
            let to = keys(random(&mut seed, nodes)).account_id();
            sim.command(from, Command::Transfer { to, amount: 1, fee: 1 });
        }
        sim.run_for(gap);
    }
}

/// The default length of the SimBlock benchmark, in block times.
const BLOCKS: u32 = 100;

/// Runs and reports the scenario of the SimBlock simulator
/// (<https://github.com/dsg-titech/simblock>): every node mines and has about 17 links.
fn simblock(blocks: u32) {
    const NODES: usize = 600;
    const LINKS: usize = 17;
    const BLOCK_TIME: Duration = Duration::from_secs(600);
    let processor = processor_time();
    let spec = ChainSpec {
        seal: SealKind::Clock,
        block_time_ms: BLOCK_TIME.as_millis() as u64,
        // Each node has a weight of 1.
        initial_difficulty: NODES as u64,
        constant_difficulty: true,
        ..ChainSpec::lab()
    };
    let mut sim = Simulation::new(Arc::new(spec), 1);
    let bandwidth = Some(25_000_000 / 8);
    sim.set_links(LinkConditions {
        latency: Duration::from_millis(80),
        bandwidth,
        ..LinkConditions::default()
    });
    sim.set_block_padding(535_000);
    // Build cycles through all nodes in random order. Each gives a node two links, except the last,
    // which has only every other link.
    let mut peers = vec![BTreeSet::new(); NODES];
    let mut seed = 0x1234_5678_9abc_def0;
    for circle in 0..LINKS.div_ceil(2) {
        let mut order: Vec<_> = (0..NODES).collect();
        (1..NODES).for_each(|index| order.swap(index, random(&mut seed, index + 1)));
        let step = if 2 * circle + 1 == LINKS { 2 } else { 1 };
        for (a, b) in order.iter().zip(order.iter().cycle().skip(1)).step_by(step) {
            peers[*a.max(b)].insert(*a.min(b));
        }
    }
    for (index, peers) in peers.iter().enumerate() {
        let config = Config {
            bootstrap: peers.iter().copied().map(Simulation::address).collect(),
            discovery: DiscoveryConfig::FIXED,
            max_outbound: LINKS,
            timing: Timing { report: (Duration::ZERO, Duration::ZERO), ..Timing::PUBLIC },
            mining: Some(Mining { tries_per_second: 1 }),
            ..Config::default()
        };
        sim.add(config, keys(index), Box::new(MemoryStore::new())).expect("memory holds it");
    }
    sim.run_for(BLOCK_TIME * blocks);
    let took =
        processor_time().zip(processor).map_or(Duration::ZERO, |(after, before)| after - before);
    println!(
        "setting of SimBlock: {:?} with {} blocks in {took:.1?} of processor time; {} messages at \
         {:.2} us; trace {}",
        sim.elapsed(),
        sim.nodes().map(|node| node.ledger().tip().height).max().unwrap_or(0),
        sim.delivered(),
        took.as_secs_f64() * 1e6 / sim.delivered() as f64,
        sim.trace_hash().short(),
    );
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    if arguments.iter().any(|argument| argument == "--test") {
        for load in TRANSACTIONS_PER_SECOND {
            run(8, Timing::LAB, load, Duration::from_secs(10), None);
        }
        return;
    }
    let numbers: Vec<u64> = arguments.iter().filter_map(|argument| argument.parse().ok()).collect();
    if arguments.iter().any(|argument| argument == "simblock") {
        return simblock(numbers.first().map_or(BLOCKS, |blocks| *blocks as u32));
    }
    if let Some(nodes) = numbers.first().map(|nodes| *nodes as usize) {
        let seconds = Duration::from_secs(numbers.get(1).copied().unwrap_or(if nodes > 2_000 {
            30
        } else {
            60
        }));
        let threads = numbers.get(2).map(|threads| *threads as usize);
        for timing in [Timing::LAB, Timing::PUBLIC] {
            for load in TRANSACTIONS_PER_SECOND {
                run(nodes, timing, load, seconds, threads);
            }
        }
        return;
    }
    for timing in [Timing::LAB, Timing::PUBLIC] {
        for load in TRANSACTIONS_PER_SECOND {
            let small = run(8, timing, load, Duration::from_secs(600), None);
            run(100, timing, load, Duration::from_secs(60), None);
            let large = run(1_000, timing, load, Duration::from_secs(60), None);
            println!("cost of a delivered message, 1,000 nodes against 8: {:.2}", large / small);
        }
    }
    simblock(BLOCKS);
}
