//! Builds the simulation of a condition, with the settings that a preset would give its nodes.

use crate::conditions::Condition;
use crate::withholder::Withholder;
use rumormill_node::chain::limits::{COIN, RETARGET_BLOCKS};
use rumormill_node::chain::{AccountId, ChainSpec, KeyPair, SealKind};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Bandwidth, Config, DiscoveryConfig, EventSink, Mining, Timing};
use rumormill_node::sim::Simulation;
use rumormill_node::store::{Batch, MemoryStore, Store};
use rumormill_node::testing::chain::Builder;
use std::sync::Arc;
use std::time::Duration;

/// The balance of each node, which no run uses up.
const BALANCE: u64 = 100_000 * COIN;

/// Each miner's weight in the lottery of a chain without proof of work, as in a simulated preset.
const LOTTERY_WEIGHT: u64 = 50;

/// Each miner's hash rate on a chain with proof of work. A low rate makes a long chain cheap to
/// prepare.
const MINER: Mining = Mining { tries_per_second: 1 };

pub(crate) struct Network {
    pub(crate) sim: Simulation,
    /// The account of each node.
    pub(crate) accounts: Vec<AccountId>,
}

/// Builds the simulation for a scorecard row and starts all its nodes, which report to `events`.
pub(crate) fn start(condition: &Condition, seed: u64, events: EventSink) -> Network {
    let keys: Vec<_> = (0..condition.graph.nodes).map(|node| keys(seed, node)).collect();
    let accounts: Vec<_> = keys.iter().map(KeyPair::account_id).collect();
    let spec = Arc::new(chain_spec(condition, &accounts));

    let mut sim = Simulation::new(Arc::clone(&spec), seed);
    // Each simulation uses one thread, because the other cores are busy with other rows.
    sim.set_threads(1);
    sim.set_events(events);
    sim.set_block_padding(condition.padding);
    // The clock advances first, so that the timestamps of the prepared chain lie in the past.
    sim.run_for(Duration::from_millis(spec.block_time_ms * condition.prepared_blocks as u64));

    for (node, keys) in keys.into_iter().enumerate() {
        let blocks = if node == 0 { condition.prepared_blocks } else { 0 };
        sim.add_stopped(config(condition, node), keys, Box::new(store(&spec, blocks)));
        if let Some(uplink) = condition.uplink_of(node) {
            sim.set_line_bandwidth(node, uplink);
        }
        sim.set_download_bandwidth(node, condition.downlink);
    }
    for node in condition.withholders.clone() {
        sim.set_behavior(node, Some(Arc::new(|state| Box::new(Withholder(state)))));
    }
    set_links(&mut sim, condition);

    for node in 0..condition.graph.nodes {
        sim.restart(node).expect("the store has this chain");
    }
    Network { sim, accounts }
}

/// Derives a node's keys from the seed, so that the seed also decides who wins the block lottery.
fn keys(seed: u64, node: usize) -> KeyPair {
    let mut secret = [0; 32];
    secret[..8].copy_from_slice(&seed.to_le_bytes());
    secret[8..16].copy_from_slice(&(node as u64).to_le_bytes());
    KeyPair::from_seed(secret)
}

fn chain_spec(condition: &Condition, accounts: &[AccountId]) -> ChainSpec {
    let mut allocation: Vec<_> = accounts.iter().map(|account| (*account, BALANCE)).collect();
    allocation.sort_unstable();
    let lab = ChainSpec { allocation, ..ChainSpec::lab() };

    let Some(miners) = &condition.miners else {
        let block_time_ms = lab.block_time_ms;
        return lab.with_miners(block_time_ms, MINER.tries_per_second);
    };

    // Retargeting over N blocks makes the mean interval 1 + 1 / 2N times its target.
    let mean_ms = miners.block_time.as_millis() as u64;
    let block_time_ms = mean_ms * 2 * RETARGET_BLOCKS / (2 * RETARGET_BLOCKS + 1);

    // Only a chain with proof of work can be prepared.
    if condition.prepared_blocks > 0 {
        let power = miners.nodes.len() as u64 * MINER.tries_per_second;
        return ChainSpec { block_time_ms, ..lab.with_miners(mean_ms, power) };
    }

    let mut weights: Vec<_> =
        miners.nodes.clone().map(|node| (accounts[node], LOTTERY_WEIGHT)).collect();
    weights.sort_unstable();
    let initial_difficulty = miners.nodes.len() as u64 * LOTTERY_WEIGHT;
    ChainSpec { seal: SealKind::Clock, block_time_ms, initial_difficulty, weights, ..lab }
}

/// Returns an in-memory store with a chain of `blocks` empty blocks, one block time apart.
fn store(spec: &Arc<ChainSpec>, blocks: usize) -> MemoryStore {
    let mut store = MemoryStore::new();
    if blocks == 0 {
        return store;
    }

    let mut builder = Builder::new(Arc::clone(spec));
    let chain =
        (0..blocks).map(|_| builder.mine_after(Vec::new(), 1, spec.block_time_ms)).collect();
    store
        .commit(&Batch::new(chain, builder.tip(), builder.state))
        .expect("a store in memory doesn't fail");
    store
}

fn config(condition: &Condition, node: usize) -> Config {
    let links = &condition.graph.links;
    let degree = links.iter().filter(|link| link.has_end(node)).count();
    let dialed = links.iter().filter(|link| link.dialer == node);

    let is_miner = condition.miners.as_ref().is_some_and(|miners| miners.nodes.contains(&node));
    let uplink = condition.uplink_of(node).filter(|_| condition.tells_uplink);

    let defaults = Config::default();
    Config {
        bootstrap: dialed.map(|link| Simulation::address(link.listener)).collect(),
        discovery: DiscoveryConfig::FIXED,
        min_peers: degree,
        max_inbound: defaults.max_inbound.max(degree),
        max_outbound: defaults.max_outbound.max(degree),
        mining: is_miner.then_some(MINER),
        bandwidth: Bandwidth { total: uplink, ..defaults.bandwidth },
        timing: timing(condition),
        ..defaults
    }
}

/// Returns the protocol timing for a scorecard row, with timeouts of at least three round trips,
/// and without periodic reports.
fn timing(condition: &Condition) -> Timing {
    let longest_round_trip =
        condition.graph.links.iter().map(|link| 2 * link.delay).max().unwrap_or_default();
    let timeout = 3 * longest_round_trip;
    Timing {
        handshake: condition.timing.handshake.max(timeout),
        pong: condition.timing.pong.max(timeout),
        report: (Duration::ZERO, Duration::ZERO),
        ..condition.timing
    }
}

fn set_links(sim: &mut Simulation, condition: &Condition) {
    // The lowest latency is the simulation's lookahead, so even the pairs that never connect need
    // one.
    let common = LinkConditions {
        latency: condition.graph.shortest_delay(),
        loss: condition.loss,
        bandwidth: condition.link_bandwidth,
        ..LinkConditions::default()
    };
    sim.set_links(common);

    for link in &condition.graph.links {
        let conditions = LinkConditions { latency: link.delay, ..common };
        sim.set_link(link.dialer, link.listener, conditions);
        sim.set_link(link.listener, link.dialer, conditions);
    }
}
