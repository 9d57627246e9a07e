//! Synchronization over slow lines.

use super::*;
use rumormill_node::proto::{Bandwidth, Counters, Requested, SyncPhase};

const MEGABYTE: usize = 1_000_000;
/// A block of one megabyte over a line of 1 Mbit/s.
const BLOCK: Duration = SECOND.saturating_mul(8);

/// A node downloads `blocks` blocks of 1 MB from `sources` peers, over a line of 1 Mbit/s from
/// each. Returns how long that takes.
fn download(sources: usize, blocks: usize) -> Duration {
    let (spec, chain) = long_chain(blocks);
    let mut net = Net::new(spec, 50 + sources as u64);
    net.sim.set_block_padding(MEGABYTE);
    let line = LinkConditions {
        latency: Duration::from_millis(50),
        bandwidth: Some(125_000),
        ..LinkConditions::default()
    };
    net.sim.set_links(line);
    net.sim.run_for(after(&chain));
    for index in 0..sources {
        net.sim
            .add(
                Config { discovery: DiscoveryConfig::FIXED, ..config(&[], false) },
                keys(index),
                stored(&chain),
            )
            .unwrap();
    }
    let (start, peers) = (net.sim.now(), (0..sources).collect::<Vec<_>>());
    let node = net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&peers, false) });
    let done = |sim: &Simulation| sim.node(node).unwrap().ledger().tip().height == blocks as u64;
    assert!(net.sim.run_until(BLOCK * blocks as u32 * 4, SECOND / 10, done), "{sources} sources");
    let time = net.sim.now().since(start);
    net.sim.run_for(SECOND);
    let requests =
        |event: &Event| matches!(event, Event::RequestSent { request: Requested::Block(_), .. });
    assert_eq!(net.count(requests), blocks, "each block is sent once");
    assert_eq!(net.count(|event| matches!(event, Event::Disconnected { .. })), 0);
    net.assert_no_penalties();
    let events = net.events.lock().unwrap();
    let synced = events.iter().find_map(|event| match event.event {
        Event::Sync { phase: SyncPhase::Synced, height, .. } if event.node as usize == node => {
            Some(height)
        }
        _ => None,
    });
    assert_eq!(synced, Some(blocks as u64), "the node is not at the tip before");
    time
}

#[test]
fn slow_line_is_used_without_pauses_and_repetitions() {
    let ideal = BLOCK * 12;
    let time = download(1, 12);
    assert!(time < ideal + ideal / 20, "{time:?} instead of {ideal:?}");
    let time = download(3, 12);
    assert!(time < ideal * 3 / 4, "{time:?} with three peers, {ideal:?} with one");
}

/// Peers with slow lines are asked for few blocks at a time, and for more again after a late one.
#[test]
fn all_slow_peers_are_used() {
    for (peers, bandwidth, blocks) in [(3, 25_000, 60), (8, 15_625, 100)] {
        let (spec, chain) = long_chain(blocks);
        let mut net = Net::new(spec, peers as u64);
        net.sim.set_block_padding(100_000);
        let latency = Duration::from_millis(50);
        net.sim.set_links(LinkConditions {
            latency,
            bandwidth: Some(bandwidth),
            ..LinkConditions::default()
        });
        net.sim.run_for(after(&chain));
        let fixed =
            |peers: &[usize]| Config { discovery: DiscoveryConfig::FIXED, ..config(peers, false) };
        for index in 0..peers {
            net.sim.add(fixed(&[]), keys(index), stored(&chain)).unwrap();
        }
        let (start, sources) = (net.sim.now(), (0..peers).collect::<Vec<_>>());
        let node = net.add(fixed(&sources));
        let ideal = SECOND * (100_000 * blocks as u32) / (bandwidth as u32 * peers as u32);
        let done =
            |sim: &Simulation| sim.node(node).unwrap().ledger().tip().height == blocks as u64;
        assert!(
            net.sim.run_until(ideal * 5, SECOND, done),
            "{peers} peers: {ideal:?} would be enough"
        );
        let time = net.sim.now().since(start);
        assert!(time < ideal * 3 / 2, "{peers} peers: {time:?} instead of {ideal:?}");
        net.assert_no_penalties();
    }
}

/// Large new blocks are announced, and each node requests them once, however slow the lines are.
#[test]
fn large_new_blocks_arrive_once() {
    for (seed, padding) in [(7, MEGABYTE), (8, 20_000)] {
        new_blocks_arrive_once(seed, padding);
    }
}

fn new_blocks_arrive_once(seed: u64, padding: usize) {
    let mut net = Net::new(spec(0), seed);
    net.sim.set_block_padding(padding);
    let line = LinkConditions {
        latency: Duration::from_millis(50),
        bandwidth: Some(125_000),
        ..LinkConditions::default()
    };
    net.sim.set_links(line);
    for index in 0..8 {
        let peers: Vec<_> = (0..index).collect();
        net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&peers, false) });
    }
    net.sim.run_for(5 * SECOND);
    for height in 1..=3 {
        net.sim.command(0, Command::MineBlock);
        let done = |sim: &Simulation| sim.nodes().all(|node| node.ledger().tip().height == height);
        assert!(net.sim.run_until(BLOCK * 8, SECOND, done));
    }
    net.sim.run_for(BLOCK * 8);
    assert_eq!(net.count(|event| matches!(event, Event::BlockReceived { .. })), 3 * 7);
    assert_eq!(
        net.count(|event| matches!(event, Event::Dropped { .. })),
        0,
        "no node receives a block again"
    );
    net.assert_no_penalties();
}

/// All nodes share their uplinks between a new node and the blocks that they relay.
#[test]
fn busy_uplinks_cost_no_reputation() {
    const BANDWIDTH: u64 = 62_500;
    for seed in 1..=3 {
        let (spec, chain) = long_chain(60);
        let mut net = Net::new(spec, seed);
        net.sim.set_block_padding(300_000);
        let latency = Duration::from_millis(50);
        net.sim.set_links(LinkConditions {
            latency,
            bandwidth: Some(BANDWIDTH),
            ..LinkConditions::default()
        });
        net.sim.run_for(after(&chain));
        let limited = |peers: &[usize]| Config {
            bandwidth: Bandwidth { total: Some(BANDWIDTH), ..Bandwidth::default() },
            ..config(peers, false)
        };
        for index in 0..6 {
            let peers: Vec<_> = (0..index).collect();
            net.sim.add(limited(&peers), keys(index), stored(&chain)).unwrap();
        }
        net.sim.run_for(5 * SECOND);
        net.add(limited(&[0, 1, 2, 3, 4, 5]));
        for _ in 0..5 {
            net.sim.command(0, Command::MineBlock);
            net.sim.run_for(60 * SECOND);
        }
        net.assert_no_penalties();
        assert_eq!(
            net.count(|event| matches!(event, Event::Disconnected { .. })),
            0,
            "seed {seed}"
        );
    }
}

/// What waits for a peer on a slow line is replaced by headers, and counts as them.
#[test]
fn blocks_that_were_not_sent_are_not_counted() {
    let mut net = Net::new(spec(0), 4);
    net.sim.set_block_padding(MEGABYTE);
    net.sim.set_links(LinkConditions { bandwidth: Some(12_500), ..LinkConditions::default() });
    net.add(config(&[], false));
    net.add(config(&[0], false));
    net.sim.run_for(SECOND);
    for _ in 0..30 {
        net.sim.command(0, Command::MineBlock);
        net.sim.run_for(SECOND);
    }
    net.sim.read(0, Counters::Traffic);
    let events = net.events.lock().unwrap();
    let mut sent = events.iter().filter_map(|event| match &event.event {
        Event::TrafficStats { peers, .. } if event.node == 0 => {
            Some(peers.iter().map(|peer| peer.bytes_out).sum::<u64>())
        }
        _ => None,
    });
    let sent = sent.next_back().unwrap();
    assert!((1_000_000..4_000_000).contains(&sent), "{sent}");
}

/// All lines lose most of their bandwidth during a download, and get it back.
#[test]
fn lines_that_become_slow_cost_no_reputation() {
    let (spec, chain) = long_chain(60);
    let mut net = Net::new(spec, 61);
    net.sim.set_block_padding(MEGABYTE);
    let line = |bandwidth| LinkConditions {
        latency: Duration::from_millis(50),
        bandwidth: Some(bandwidth),
        ..LinkConditions::default()
    };
    net.sim.set_links(line(6_250_000));
    net.sim.run_for(after(&chain));
    let fixed =
        |peers: &[usize]| Config { discovery: DiscoveryConfig::FIXED, ..config(peers, false) };
    for index in 0..4 {
        net.sim.add(fixed(&[]), keys(index), stored(&chain)).unwrap();
    }
    let node = net.add(fixed(&[0, 1, 2, 3]));
    net.sim.run_for(SECOND);
    let height = |net: &Net| net.sim.node(node).unwrap().ledger().tip().height;
    let before = height(&net);
    assert!((4..40).contains(&before), "{before}");
    // A block takes 40 s.
    net.sim.set_links(line(25_000));
    net.sim.run_for(300 * SECOND);
    // Each of the peers can send seven.
    assert!(height(&net) >= before + 18, "{} after {before}", height(&net));
    net.sim.set_links(line(6_250_000));
    net.sim.run_for(60 * SECOND);
    assert_eq!(height(&net), 60);
    net.assert_no_penalties();
    let requests =
        |event: &Event| matches!(event, Event::RequestSent { request: Requested::Block(_), .. });
    assert!(net.count(requests) < 80, "{} requests for 60 blocks", net.count(requests));
}

/// Peers announce their tips at the same time. One of them sends the headers.
#[test]
fn headers_are_requested_once() {
    let (spec, chain) = long_chain(300);
    let mut net = Net::new(spec, 62);
    net.sim.run_for(after(&chain));
    for index in 0..6 {
        net.sim.add(config(&[], false), keys(index), stored(&chain)).unwrap();
    }
    net.add(config(&[0, 1, 2, 3, 4, 5], false));
    net.sim.run_for(10 * SECOND);
    assert_eq!(net.sim.node(6).unwrap().ledger().tip().height, 300);
    let requests =
        |event: &Event| matches!(event, Event::RequestSent { request: Requested::Headers, .. });
    assert_eq!(net.count(requests), 1);
}

/// Connections end because pongs are late. The peer notices it later, and refuses new ones until
/// then.
#[test]
fn long_delays_are_no_sign_of_a_duplicate_key() {
    let mut net = Net::new(spec(0), 63);
    let delay = |latency| LinkConditions { latency, ..LinkConditions::default() };
    net.sim.set_links(delay(SECOND / 20));
    for index in 0..5 {
        let peers: Vec<_> = (0..index).collect();
        net.add(config(&peers, true));
    }
    net.sim.run_for(10 * SECOND);
    net.sim.set_links(delay(5 * SECOND));
    net.sim.run_for(1_200 * SECOND);
    assert_eq!(
        net.count(
            |event| matches!(event, Event::Warning { text } if text.contains("duplicate node key"))
        ),
        0
    );
}
