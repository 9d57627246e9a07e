//! Compares the share of stale blocks in the simulation with theory.
//!
//! Of `n` equal miners, one finds a competing block while a block is on its way to it with a
//! probability of 1 - exp(-(1 - 1/n) * delay / interval). The default test compares a few thousand
//! blocks for each ratio of delay to interval. For longer runs: `cargo test --release -p node-tests
//! stale_blocks -- --ignored --nocapture`.

use rumormill_node::chain::{BlockId, ChainSpec, KeyPair};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Config, DiscoveryConfig, Event, Mining, NodeEvent, Time};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const INTERVAL: Duration = Duration::from_millis(200);
const TRIES: u64 = 50;
/// Ratios of delay to interval.
const RATIOS: [f64; 4] = [0.001, 0.003, 0.01, 0.05];

#[derive(Default)]
struct Stats {
    mined: HashMap<BlockId, Time>,
    at_height: HashMap<u64, u32>,
    /// Height and propagation time of each received block.
    received: Vec<(u64, Duration)>,
}

impl Stats {
    fn add(&mut self, event: &NodeEvent) {
        match &event.event {
            Event::BlockMined { id, height, .. } => {
                self.mined.insert(*id, event.at);
                *self.at_height.entry(*height).or_default() += 1;
            }
            Event::BlockReceived { id, height, .. } => {
                self.received.push((*height, event.at.since(self.mined[id])))
            }
            _ => {}
        }
    }

    fn reset(&mut self) {
        self.at_height.clear();
        self.received.clear();
    }

    /// Returns the mean propagation time in seconds. Nodes request competing blocks only when they
    /// need them, so heights with several blocks do not count.
    fn delay(&self) -> f64 {
        let uncontested =
            self.received.iter().filter(|(height, _)| self.at_height.get(height) == Some(&1));
        let times: Vec<_> = uncontested.map(|(_, time)| time.as_secs_f64()).collect();
        times.iter().sum::<f64>() / times.len() as f64
    }
}

/// Runs a full mesh of equal miners for about this many blocks. Returns the measured and the
/// expected number of stale blocks.
fn stale_blocks(miners: u64, ratio: f64, blocks: u32) -> (f64, f64) {
    let keys = |index: u64| KeyPair::from_seed([u8::try_from(index).unwrap() + 1; 32]);
    let spec = ChainSpec::lab().with_miners(INTERVAL.as_millis() as u64, miners * TRIES);
    let mut sim = Simulation::new(Arc::new(spec), 1);
    let stats = Arc::new(Mutex::new(Stats::default()));
    let sink = Arc::clone(&stats);
    sim.set_events(Arc::new(move |event| sink.lock().unwrap().add(&event)));
    sim.set_links(LinkConditions { latency: INTERVAL.mul_f64(ratio), ..LinkConditions::default() });
    for index in 0..miners {
        let config = Config {
            bootstrap: (0..index as usize).map(Simulation::address).collect(),
            discovery: DiscoveryConfig::FIXED,
            max_outbound: miners as usize,
            mining: Some(Mining { tries_per_second: TRIES }),
            ..Config::default()
        };
        sim.add(config, keys(index), Box::new(MemoryStore::new())).unwrap();
    }
    // The first blocks are mined before the nodes are connected.
    sim.run_for(INTERVAL * 20);
    let height =
        |sim: &Simulation| sim.nodes().map(|node| node.ledger().tip().height).max().unwrap();
    let (begun, started) = (height(&sim), sim.now());
    stats.lock().unwrap().reset();
    sim.run_for(INTERVAL * blocks);
    let stats = stats.lock().unwrap();
    let mined = stats.at_height.values().sum::<u32>();
    let stale = f64::from(mined) - (height(&sim) - begun) as f64;
    let interval = sim.now().since(started).as_secs_f64() / f64::from(mined);
    let share = 1.0 - (-(1.0 - 1.0 / miners as f64) * stats.delay() / interval).exp();
    (stale, share * f64::from(mined))
}

/// The difference may be four standard deviations plus `tolerance` times the expected number.
fn compare(miners: u64, ratio: f64, blocks: u32, tolerance: f64) {
    let (stale, expected) = stale_blocks(miners, ratio, blocks);
    println!(
        "{miners} miners, ratio {ratio}: {stale} stale blocks of {blocks}, {expected:.1} expected"
    );
    let most = 4.0 * expected.sqrt() + tolerance * expected;
    assert!(
        (stale - expected).abs() <= most,
        "{miners} miners, ratio {ratio}: {stale} stale blocks instead of {expected:.1}"
    );
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn stale_blocks_match_theory() {
    for ratio in RATIOS {
        compare(4, ratio, 7_500, 0.05);
    }
}

#[test]
#[ignore = "takes minutes"]
fn by_hand_stale_blocks_match_theory_in_long_runs() {
    for miners in [2, 4, 10] {
        for ratio in RATIOS {
            compare(miners, ratio, 20_000, 0.05);
        }
    }
}
