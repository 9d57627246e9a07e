//! How much a node requests at a time. All times are virtual.

use super::*;
use rumormill_node::proto::{Bandwidth, Requested, SyncConfig};
use rumormill_node::testing::chain::pay;

const TRIP: Duration = Duration::from_millis(300);
const BLOCKS: usize = 4_000;

/// Sources with an uplink of 20 Mbit/s, and then a distant newcomer.
fn distant(chain: &Builder, sources: usize, adjust: impl Fn(&mut Config)) -> Net {
    let mut net = Net::new(Arc::clone(&chain.spec), 1);
    net.sim.set_links(LinkConditions { latency: TRIP / 2, ..LinkConditions::default() });
    net.sim.run_for(after(chain));

    let bandwidth = Bandwidth { total: Some(2_500_000), ..Bandwidth::default() };
    let mut config = Config { discovery: DiscoveryConfig::FIXED, bandwidth, ..Config::default() };
    adjust(&mut config);
    for index in 0..sources {
        net.sim.add(config.clone(), keys(index), stored(chain)).unwrap();
        net.sim.set_disk_latency(index, Duration::from_millis(2));
    }
    net.add(Config { bootstrap: (0..sources).map(Simulation::address).collect(), ..config });
    net
}

fn height(sim: &Simulation) -> u64 {
    sim.node(sim.len() - 1).unwrap().ledger().tip().height
}

#[track_caller]
fn assert_synced_within(net: &mut Net, time: Duration) {
    assert!(
        net.sim.run_until(time, SECOND / 10, Simulation::agrees),
        "at block {}",
        height(&net.sim)
    );
    assert_eq!(net.sim.nodes().find_map(|node| node.exceeded_limit()), None);
}

fn requests(net: &Net) -> usize {
    net.count(|event| matches!(event, Event::RequestSent { request: Requested::Block(_), .. }))
}

#[test]
fn tiny_blocks_take_few_round_trips_and_keep_their_events() {
    let mut net = distant(&long_chain(BLOCKS).1, 1, |_| {});
    assert_synced_within(&mut net, TRIP * 20);

    assert_eq!(requests(&net), BLOCKS);
    assert_eq!(net.count(|event| matches!(event, Event::BlockReceived { .. })), BLOCKS);
    assert_eq!(net.count(|event| matches!(event, Event::TipChanged { .. })), BLOCKS);
    net.assert_no_penalties();
}

#[test]
fn larger_setting_is_never_slower() {
    let (_, chain) = long_chain(BLOCKS);
    for (parallel_downloads, trips) in [(16, 270), (33, 140), (1_000, 20)] {
        let mut net = distant(&chain, 1, |config| {
            config.sync = SyncConfig { parallel_downloads, ..config.sync }
        });
        assert_synced_within(&mut net, TRIP * trips);
        assert_eq!(requests(&net), BLOCKS, "{parallel_downloads} at a time");
    }
}

#[test]
fn limited_download_stays_even() {
    let mut net = distant(&long_chain(BLOCKS).1, 1, |config| config.sync.bandwidth = Some(20_000));
    net.sim.run_for(4 * SECOND);

    for _ in 0..10 {
        let before = height(&net.sim);
        net.sim.run_for(2 * SECOND);
        let blocks = height(&net.sim) - before;
        assert!((50..350).contains(&blocks), "{blocks} blocks, where the limit allows 235");
    }
}

#[test]
fn peer_that_stalls_with_a_large_window_is_replaced() {
    let mut net = distant(&long_chain(BLOCKS).1, 2, |_| {});
    assert!(net.sim.run_until(TRIP * 20, TRIP / 10, |sim| height(sim) > 1_000));

    net.sim.set_paused(0, true);
    assert_synced_within(&mut net, 6 * SECOND);
}

#[test]
fn outage_with_a_large_window_bans_nobody() {
    let mut net = distant(&long_chain(BLOCKS).1, 1, |_| {});
    assert!(net.sim.run_until(TRIP * 20, TRIP / 10, |sim| height(sim) > 1_000));

    // The source answers pings, but no requests.
    net.sim.set_disk_latency(0, 30 * SECOND);
    net.sim.run_for(SECOND);
    net.sim.set_disk_latency(0, Duration::ZERO);

    assert_synced_within(&mut net, 60 * SECOND);
    assert_eq!(net.count(|event| matches!(event, Event::Banned { .. })), 0);
}

#[test]
fn crash_loses_only_the_last_moment_of_a_download() {
    let mut net = distant(&long_chain(BLOCKS).1, 1, |_| {});
    assert!(net.sim.run_until(TRIP * 20, TRIP / 10, |sim| height(sim) > 500));
    let reached = height(&net.sim);

    net.sim.run_for(SECOND / 2);
    net.sim.kill(1);
    net.sim.restart(1).unwrap();
    assert!(height(&net.sim) >= reached);
    assert_synced_within(&mut net, TRIP * 30);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn huge_blocks_after_tiny_ones_arrive_at_the_speed_of_the_line() {
    const PAYMENTS: u64 = 1_000;
    let (_, mut chain) = long_chain(2_000);
    for block in 0..100 {
        chain
            .mine((0..PAYMENTS).map(|number| pay(0, block * PAYMENTS + number, 1, 1)).collect(), 1);
    }
    chain.grow(2_000, 1);

    // Their 16 MB are twice what an outbox holds, and take 7 s unless they are compressed.
    let mut net = distant(&chain, 1, |config| config.bandwidth = Bandwidth::default());
    net.sim.set_links(LinkConditions {
        latency: TRIP / 2,
        bandwidth: Some(2_500_000),
        ..LinkConditions::default()
    });
    assert_synced_within(&mut net, 15 * SECOND);

    assert_eq!(
        net.count(|event| matches!(event, Event::Outbox { stats, .. } if stats.dropped > 0)),
        0
    );
    net.assert_no_penalties();
}

#[test]
fn strict_message_limit_does_not_slow_large_blocks() {
    let (spec, chain) = long_chain(100);
    let mut net = Net::new(spec, 1);
    net.sim.set_block_padding(1_200_000);
    net.sim.run_for(after(&chain));

    let mut strict = Config { discovery: DiscoveryConfig::FIXED, ..config(&[0], false) };
    strict.limits.message_rate = 1;
    strict.limits.message_burst = 5;
    net.sim
        .add(Config { bootstrap: Vec::new(), ..strict.clone() }, keys(0), stored(&chain))
        .unwrap();
    net.add(strict);

    assert_synced_within(&mut net, 3 * SECOND);
    net.assert_no_penalties();
}
