//! Nodes whose upload rate is limited where they can't see it.

use super::{Net, SECOND, config, keys, spec};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{
    Command, Config, Counters, DiscoveryConfig, Event, Time, UplinkReading,
};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_node::testing::gossip::{noise, percentile};
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

const MS: Duration = Duration::from_millis(1);
/// A megabit per second, in bytes per second.
const MBIT: u64 = 125_000;
const PUBLISHER: usize = 0;

/// Starts a full mesh with 20 ms links. `prepare` limits the lines before the nodes start.
fn mesh(nodes: usize, prepare: impl Fn(&mut Simulation)) -> Net {
    let mut net = Net::new(spec(0), 1);
    for node in 0..nodes {
        let config = Config {
            bootstrap: (0..node).map(Simulation::address).collect(),
            discovery: DiscoveryConfig::FIXED,
            max_outbound: nodes,
            ..Config::default()
        };
        net.sim.add_stopped(config, keys(node), Box::new(MemoryStore::new()));
    }
    prepare(&mut net.sim);
    for node in 0..nodes {
        net.sim.restart(node).unwrap();
    }
    net.sim.run_for(3 * SECOND);
    net
}

fn limit_link(sim: &mut Simulation, to: usize, bandwidth: u64) {
    let conditions = LinkConditions {
        latency: 20 * MS,
        bandwidth: Some(bandwidth),
        ..LinkConditions::default()
    };
    sim.set_link(PUBLISHER, to, conditions);
}

impl Net {
    fn publish_at(&mut self, node: usize, bytes: usize) {
        let topic = "test".to_owned();
        let kind = "noise".to_owned();
        self.sim.command(node, Command::Publish { topic, kind, data: noise(bytes) });
    }

    /// Publishes messages of `bytes` for some seconds. Returns the publisher's reading after each.
    fn publish(
        &mut self,
        bytes: usize,
        per_second: u32,
        seconds: u32,
    ) -> Vec<Option<UplinkReading>> {
        let mut readings = Vec::new();
        for _ in 0..seconds {
            for _ in 0..per_second {
                self.publish_at(PUBLISHER, bytes);
                self.sim.run_for(SECOND / per_second);
            }
            readings.push(self.uplink());
        }
        readings
    }

    fn uplink(&mut self) -> Option<UplinkReading> {
        self.sim.read(PUBLISHER, Counters::Traffic);
        let events = self.events.lock().unwrap();
        let own = events.iter().rev().filter(|event| event.node as usize == PUBLISHER);
        let mut readings = own.filter_map(|event| match &event.event {
            Event::TrafficStats { condition, .. } => Some(condition.uplink),
            _ => None,
        });
        readings.next().unwrap()
    }

    fn assert_rate(&mut self, line: u64) {
        let rate = self.uplink().expect("a reading").rate;
        assert!((line * 4 / 5..line * 5 / 4).contains(&rate), "{rate} on a line of {line}");
    }

    /// Returns the median time to the last of `receivers`, of the messages published from `since`.
    fn median_delay(&mut self, since: Time, receivers: Range<usize>) -> Duration {
        self.sim.run_for(30 * SECOND);
        let mut arrivals: BTreeMap<_, BTreeMap<usize, Time>> = BTreeMap::new();
        for event in self.events.lock().unwrap().iter() {
            if let Event::Published { id, .. } = event.event {
                arrivals.entry(id).or_default().insert(event.node as usize, event.at);
            }
        }

        let mut delays = Vec::new();
        for times in arrivals.values() {
            let published = *times.values().min().unwrap();
            if published >= since {
                let last = receivers.clone().map(|node| times[&node]).max().unwrap();
                delays.push(last.since(published));
            }
        }
        assert!(!delays.is_empty());
        percentile(&delays, 50)
    }
}

#[test]
fn publisher_at_half_of_its_line_keeps_up() {
    let mut net = mesh(12, |sim| (0..12).for_each(|node| sim.set_line_bandwidth(node, MBIT)));
    net.publish(2_000, 30, 15);
    let since = net.sim.now();
    let readings = net.publish(2_000, 30, 10);

    net.assert_rate(MBIT);
    assert!(readings.iter().flatten().any(|uplink| uplink.is_full));
    let median = net.median_delay(since, 1..12);
    assert!(median < 700 * MS, "{median:?}");
    net.assert_no_penalties();
}

#[test]
fn estimate_follows_the_line_within_half_a_minute() {
    for (bytes, per_second) in [(2_000, 5), (20_000, 1)] {
        let mut net = mesh(6, |sim| sim.set_line_bandwidth(PUBLISHER, 2 * MBIT));
        for line in [2 * MBIT, MBIT / 2, 4 * MBIT, 3 * MBIT] {
            net.sim.set_line_bandwidth(PUBLISHER, line);
            net.publish(bytes, per_second, 30);
            net.assert_rate(line);
        }

        net.sim.set_line_bandwidth(PUBLISHER, 10_000 * MBIT);
        net.publish(bytes, per_second, 30);
        assert_eq!(net.uplink(), None, "a limit that is gone is forgotten");
    }
}

#[test]
fn one_fast_message_does_not_hide_the_reading() {
    let mut net = mesh(6, |sim| sim.set_line_bandwidth(PUBLISHER, MBIT));
    net.publish(10_000, 1, 30);

    // Only some messages are measured, so each repetition begins at another point of that cycle.
    for seconds in 20..40 {
        net.sim.set_line_bandwidth(PUBLISHER, 2 * MBIT);
        let mut readings = net.publish(10_000, 1, 1);
        net.sim.set_line_bandwidth(PUBLISHER, MBIT);
        readings.extend(net.publish(10_000, 1, seconds));
        assert!(readings.iter().all(Option::is_some), "{readings:?}");
    }
}

#[test]
fn uplink_is_no_longer_full_once_the_traffic_stops() {
    let mut net = mesh(6, |sim| sim.set_line_bandwidth(PUBLISHER, MBIT));
    net.publish(4_000, 15, 15);
    assert!(net.uplink().unwrap().is_full);
    net.sim.run_for(5 * SECOND);
    assert!(!net.uplink().unwrap().is_full);
}

#[test]
fn slow_receivers_are_not_taken_for_a_slow_uplink() {
    type Prepare = fn(&mut Simulation);
    let cases: [(&str, Prepare); 5] = [
        ("one slow link", |sim| limit_link(sim, 1, MBIT)),
        ("all links slow", |sim| (1..6).for_each(|to| limit_link(sim, to, MBIT))),
        ("links of different speeds", |sim| {
            (1..6).for_each(|to| limit_link(sim, to, to as u64 * MBIT));
        }),
        ("slow downlinks", |sim| (1..6).for_each(|to| sim.set_download_bandwidth(to, Some(MBIT)))),
        ("lost packets", |sim| {
            let clear = LinkConditions::default();
            sim.set_links(LinkConditions { latency: 20 * MS, loss: 50_000, ..clear });
        }),
    ];
    for (name, prepare) in cases {
        let readings = mesh(6, prepare).publish(4_000, 5, 60);
        assert_eq!(readings.into_iter().flatten().next(), None, "{name}");
    }
}

#[test]
fn messages_that_take_long_on_separate_links_are_not_paced() {
    let mut net = mesh(12, |sim| (1..12).for_each(|to| limit_link(sim, to, MBIT / 2)));
    net.publish(16_000, 1, 10);
    let since = net.sim.now();
    net.publish(16_000, 1, 20);

    // A copy takes 256 ms.
    let median = net.median_delay(since, 1..12);
    assert!(median < 400 * MS, "{median:?}");
}

/// Returns links on which jitter is much longer than the time of a message.
fn unsteady_links() -> LinkConditions {
    LinkConditions { latency: 100 * MS, jitter: 100 * MS, ..LinkConditions::default() }
}

#[test]
fn retransmissions_on_separate_links_do_not_hold_gossip_back() {
    let links = LinkConditions { loss: 30_000, bandwidth: Some(MBIT), ..unsteady_links() };
    for nodes in [4, 6] {
        let mut net = mesh(nodes, |sim| sim.set_links(links));
        net.publish(4_000, 20, 10);
        let since = net.sim.now();
        net.publish(4_000, 20, 30);

        let median = net.median_delay(since, 1..nodes);
        assert!(median < SECOND, "{median:?} with {nodes} nodes");
    }
}

#[test]
fn jitter_and_loss_do_not_keep_a_busy_line_underused() {
    let mut net = mesh(5, |sim| {
        sim.set_links(LinkConditions { loss: 10_000, ..unsteady_links() });
        for node in 0..5 {
            sim.set_line_bandwidth(node, MBIT);
        }
    });
    net.publish(4_000, 24, 10);
    let since = net.sim.now();
    net.publish(4_000, 24, 30);

    let median = net.median_delay(since, 1..5);
    assert!(median < 5 * SECOND, "{median:?}");
}

#[test]
fn rare_messages_are_not_paced_by_slow_downlinks() {
    let mut net = mesh(16, |sim| {
        for node in 0..16 {
            sim.set_download_bandwidth(node, Some(MBIT));
        }
    });

    let mut since = Time(0);
    for number in 0..24 {
        if number == 8 {
            since = net.sim.now();
        }
        net.publish_at(number % 16, 16_000);
        net.sim.run_for(3 * SECOND);
    }

    // A copy takes 128 ms.
    let median = net.median_delay(since, 0..16);
    assert!(median < 200 * MS, "{median:?}");
}

#[test]
fn jitter_is_not_shown_as_a_slow_uplink() {
    for jitter in [5 * MS, 40 * MS] {
        let links = LinkConditions { latency: 100 * MS, jitter, ..LinkConditions::default() };
        for nodes in 3..=5 {
            for bytes in [100, 200, 400, 1_000] {
                let readings = mesh(nodes, |sim| sim.set_links(links)).publish(bytes, 3, 150);
                let first = readings.into_iter().flatten().next();
                assert_eq!(first, None, "{jitter:?}, {nodes} nodes, {bytes} bytes");
            }
        }
    }
}

#[test]
fn single_peer_is_no_evidence() {
    let mut net = mesh(2, |sim| sim.set_line_bandwidth(PUBLISHER, MBIT));
    assert!(net.publish(10_000, 10, 30).iter().all(Option::is_none));
}

#[test]
fn slow_receiver_does_not_lower_the_estimate() {
    let mut net = mesh(6, |sim| {
        sim.set_line_bandwidth(PUBLISHER, 2 * MBIT);
        limit_link(sim, 1, MBIT / 4);
    });
    net.publish(4_000, 5, 40);
    net.assert_rate(2 * MBIT);
}

#[test]
fn small_step_in_size_does_not_double_the_delay() {
    let delay = |bytes| {
        let mut net =
            mesh(4, |sim| (0..4).for_each(|node| sim.set_line_bandwidth(node, 100 * MBIT)));
        net.publish(bytes, 2, 10);
        let since = net.sim.now();
        net.publish(bytes, 2, 10);
        net.median_delay(since, 1..4)
    };
    for bytes in [8_000, 16_000, 32_000] {
        let (smaller, larger) = (delay(bytes), delay(bytes * 11 / 10));
        assert!(larger < smaller * 3 / 2, "{smaller:?} for {bytes} bytes, then {larger:?}");
    }
}

#[test]
fn retransmissions_end_with_the_loss() {
    let mut net = mesh(2, |_| {});
    let clear = LinkConditions { latency: 20 * MS, ..LinkConditions::default() };
    net.sim.set_links(LinkConditions { loss: 990_000, ..clear });
    let since = net.sim.now();
    net.publish(100, 1, 1);

    net.sim.set_links(clear);
    let delay = net.median_delay(since, 1..2);
    assert!((SECOND..SECOND + 300 * MS).contains(&delay), "{delay:?}");
}

#[test]
fn block_comes_from_a_fast_peer_although_a_slow_one_has_offered_it_first() {
    let mut net = Net::new(spec(1), 1);
    net.sim.set_block_padding(250_000);
    let miner = net.add(config(&[], true));
    let relay = net.add(config(&[miner], false));
    let receiver = net.add(config(&[miner, relay], false));
    limit_link(&mut net.sim, receiver, MBIT);
    net.sim.run_for(30 * SECOND);

    let height = |sim: &Simulation, node| sim.node(node).unwrap().ledger().tip().height;
    let first = height(&net.sim, miner);
    let mut behind = Duration::ZERO;
    for _ in 0..2_400 {
        net.sim.run_for(50 * MS);
        behind += 50 * MS * (height(&net.sim, miner) - height(&net.sim, receiver)) as u32;
    }

    // A block needs two seconds to cross the slow link.
    let mean = behind / (height(&net.sim, miner) - first) as u32;
    assert!(mean < 700 * MS, "{mean:?}");
    net.assert_no_penalties();
}
