//! Uploads to several peers, at a time or one after the other.

use super::*;
use rumormill_node::proto::Bandwidth;

const MEGABYTE: usize = 1_000_000;
/// Bytes per second. A megabyte takes 8 s.
const BANDWIDTH: u64 = 125_000;

/// A node sends a block of 1 MB to three others. Returns when each of them has it, in seconds.
fn arrivals(sequential: bool) -> Vec<f64> {
    let (spec, chain) = long_chain(1);
    let mut net = Net::new(spec, 60);
    net.sim.set_block_padding(MEGABYTE);
    net.sim.run_for(after(&chain));
    let bandwidth = Bandwidth { total: Some(BANDWIDTH), peer: None };
    let source = Config { discovery: DiscoveryConfig::FIXED, bandwidth, ..config(&[], false) };
    net.sim.add_stopped(source, keys(0), stored(&chain));
    net.sim.set_sequential_uploads(0, sequential);
    net.sim.restart(0).unwrap();
    for _ in 0..3 {
        net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&[0], false) });
    }
    let start = net.sim.now();
    assert!(net.sim.run_until(SECOND * 60, SECOND / 10, |sim| {
        sim.nodes().all(|node| node.ledger().tip().height == 1)
    }));
    net.assert_no_penalties();
    let events = net.events.lock().unwrap();
    assert!(!events.iter().any(|event| matches!(event.event, Event::Disconnected { .. })));
    let received = events.iter().filter(|event| matches!(event.event, Event::BlockReceived { .. }));
    received.map(|event| event.at.since(start).as_secs_f64()).collect()
}

#[test]
fn uploads_share_the_bandwidth_or_follow_each_other() {
    let (shared, sequential) = (arrivals(false), arrivals(true));
    assert!(
        shared.len() == 3 && shared.iter().all(|time| (23.0..28.0).contains(time)),
        "{shared:?}"
    );
    for (number, time) in (1..).zip(&sequential) {
        let expected = f64::from(number) * 8.0;
        assert!((expected..expected * 1.1 + 1.0).contains(time), "{sequential:?}");
    }
    assert_eq!(sequential.len(), 3);
}

/// The last peer waits for a minute, and learns meanwhile that the others get the block.
#[test]
fn peers_that_wait_for_their_turn_blame_nobody() {
    let mut net = Net::new(spec(0), 62);
    net.sim.set_block_padding(MEGABYTE);
    for index in 0..8 {
        let peers: Vec<_> = (0..index).collect();
        let bandwidth = Bandwidth { total: Some(BANDWIDTH), peer: None };
        let config =
            Config { discovery: DiscoveryConfig::FIXED, bandwidth, ..config(&peers, false) };
        net.sim.add_stopped(config, keys(index), Box::new(MemoryStore::new()));
        net.sim.set_sequential_uploads(index, true);
        net.sim.restart(index).unwrap();
    }
    net.sim.run_for(SECOND * 5);
    for height in 1..=5 {
        net.sim.command(height % 3, Command::MineBlock);
        net.sim.run_for(SECOND * 120);
        assert!(net.sim.nodes().all(|node| node.ledger().tip().height == height as u64));
    }
    net.assert_no_penalties();
    assert_eq!(net.count(|event| matches!(event, Event::Disconnected { .. })), 0);
}
