//! Several newcomers share one source. All times are virtual.

use super::*;
use rumormill_node::proto::limits::INITIAL_DOWNLOAD;
use rumormill_node::proto::{Bandwidth, SyncPhase};

const BLOCKS: usize = 1_000;
const UPLINK: u64 = 500_000;
/// How long the source takes to upload the chain once.
const UPLOAD: Duration = Duration::from_secs(22);

fn with_uplink(peers: &[usize], uplink: u64) -> Config {
    let bandwidth = Bandwidth { total: Some(uplink), ..Bandwidth::default() };
    Config {
        discovery: DiscoveryConfig::FIXED,
        bandwidth,
        max_outbound: 12,
        ..config(peers, false)
    }
}

fn source() -> Net {
    source_with(BLOCKS, 10_000)
}

fn source_with(blocks: usize, padding: usize) -> Net {
    let (spec, chain) = long_chain(blocks);
    let mut net = Net::new(spec, 1);
    net.sim.set_block_padding(padding);
    net.sim.run_for(after(&chain));
    net.sim.add(with_uplink(&[], UPLINK), keys(0), stored(&chain)).unwrap();
    net
}

/// Adds a newcomer that dials all earlier nodes.
fn join(net: &mut Net, uplink: u64) {
    let peers: Vec<_> = (0..net.sim.len()).collect();
    net.add(with_uplink(&peers, uplink));
}

/// Of the first two newcomers, the one that leads, and the one that follows it.
fn guide_and_follower() -> [usize; 2] {
    if keys(1).node_id() < keys(2).node_id() { [1, 2] } else { [2, 1] }
}

fn times_synced(net: &Net, heights: std::ops::Range<u64>) -> usize {
    net.count(|event| {
        matches!(
            event,
            Event::Sync { phase: SyncPhase::Synced, height, .. } if heights.contains(height)
        )
    })
}

fn has_chain(sim: &Simulation, node: usize) -> bool {
    sim.node(node).unwrap().ledger().tip().height == BLOCKS as u64
}

#[test]
fn newcomers_download_through_each_other() {
    for interval in [Duration::ZERO, SECOND] {
        let mut net = source();
        for _ in 0..6 {
            join(&mut net, UPLINK);
            net.sim.run_for(interval);
        }

        assert!(
            net.sim.run_until(UPLOAD * 2, SECOND, Simulation::agrees),
            "they joined {interval:?} apart"
        );
        net.assert_no_penalties();
    }
}

#[test]
fn newcomers_line_up_even_if_each_block_takes_them_twelve_seconds() {
    let mut net = source_with(100, 500_000);
    for _ in 0..12 {
        join(&mut net, UPLINK);
    }

    // This chain is five times as large.
    assert!(net.sim.run_until(UPLOAD * 5 * 3, SECOND, Simulation::agrees));
}

#[test]
fn node_behind_a_newcomer_downloads_meanwhile_and_is_synced_only_at_the_end() {
    let mut net = source();
    net.add(with_uplink(&[0], UPLINK));
    net.add(with_uplink(&[1], UPLINK));
    assert!(net.sim.run_until(UPLOAD + 4 * SECOND, SECOND, Simulation::agrees));
    net.sim.run_for(5 * SECOND);

    let near_the_end = BLOCKS as u64 - INITIAL_DOWNLOAD;
    assert_eq!(times_synced(&net, 1..near_the_end), 0);
    assert!(times_synced(&net, near_the_end..u64::MAX) >= 3);
}

#[test]
fn guide_with_a_slow_uplink_costs_only_seconds() {
    let [guide, _] = guide_and_follower();
    let mut net = source();
    for node in 1..=2 {
        join(&mut net, if node == guide { UPLINK / 30 } else { UPLINK });
    }

    assert!(net.sim.run_until(UPLOAD * 2 + 10 * SECOND, SECOND, Simulation::agrees));
    net.assert_no_penalties();
}

#[test]
fn guide_that_stops_is_replaced() {
    let stops: [fn(&mut Simulation, usize); 3] = [
        Simulation::kill,
        |sim, node| sim.set_paused(node, true),
        |sim, node| sim.command(node, Command::PauseSync(true)),
    ];
    let [guide, follower] = guide_and_follower();

    for (number, stop) in stops.into_iter().enumerate() {
        let mut net = source();
        join(&mut net, UPLINK);
        join(&mut net, UPLINK);
        net.sim.run_for(10 * SECOND);
        let from_guide = net.count(|event| {
            matches!(event, Event::BlockReceived { peer, .. } if *peer == keys(guide).node_id())
        });
        assert!(from_guide > 100, "{from_guide} blocks");

        stop(&mut net.sim, guide);
        assert!(
            net.sim.run_until(UPLOAD + 5 * SECOND, SECOND, |sim| has_chain(sim, follower)),
            "case {number}"
        );
    }
}
