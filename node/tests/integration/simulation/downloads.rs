//! Downloads from several peers over one line.

use super::*;
use rumormill_node::proto::Counters;

const MEGABYTE: usize = 1_000_000;

/// A new node with a line of 1 Mbit/s, and three peers that have blocks of 1 MB. Each takes 8 s.
fn joining_node(blocks: usize, seed: u64) -> (Net, usize) {
    let (spec, chain) = long_chain(blocks);
    let mut net = Net::new(spec, seed);
    net.sim.set_block_padding(MEGABYTE);
    net.sim.run_for(after(&chain));
    let fixed =
        |peers: &[usize]| Config { discovery: DiscoveryConfig::FIXED, ..config(peers, false) };
    for index in 0..3 {
        net.sim.add(fixed(&[]), keys(index), stored(&chain)).unwrap();
    }
    let node = net.sim.add_stopped(fixed(&[0, 1, 2]), keys(3), Box::new(MemoryStore::new()));
    net.sim.set_download_bandwidth(node, Some(125_000));
    net.sim.restart(node).unwrap();
    (net, node)
}

#[test]
fn peers_share_the_line_of_the_receiver() {
    let (mut net, node) = joining_node(3, 61);
    let start = net.sim.now();
    assert!(
        net.sim.run_until(SECOND * 60, SECOND / 10, |sim| sim
            .node(node)
            .unwrap()
            .ledger()
            .tip()
            .height
            == 3)
    );
    let time = net.sim.now().since(start);
    assert!((24..27).contains(&time.as_secs()), "{time:?}");
    net.assert_no_penalties();
    net.sim.read(node, Counters::Traffic);
    let events = net.events.lock().unwrap();
    assert!(!events.iter().any(|event| matches!(event.event, Event::Disconnected { .. })));
    // Short messages pass between the chunks of blocks.
    let longest = events.iter().filter_map(|event| match event.event {
        Event::RoundTrip { time, .. } if event.node as usize == node => Some(time),
        _ => None,
    });
    let longest = longest.max().unwrap();
    assert!(longest < SECOND, "{longest:?}");
}

/// What was sent to a process that has ended does not delay the next one.
#[test]
fn line_is_free_after_a_restart() {
    let (mut net, node) = joining_node(12, 62);
    net.sim.run_for(SECOND * 30);
    net.sim.kill(node);
    net.sim.run_for(SECOND);
    net.sim.restart(node).unwrap();
    let received = |net: &Net| net.count(|event| matches!(event, Event::BlockReceived { .. }));
    let before = received(&net);
    net.sim.run_for(SECOND * 30);
    assert!(received(&net) >= before + 2, "{before} and {} blocks of 8 s each", received(&net));
}
