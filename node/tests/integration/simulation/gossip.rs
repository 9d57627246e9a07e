//! How fast payments and published messages spread over links with a delay, and what that costs.

use super::SECOND;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Bandwidth, Config, RelayConfig, RelayMode, Timing};
use rumormill_node::testing::gossip::{Item, Link, Load, Network, Outcome, random_links};
use std::time::Duration;

const MILLISECOND: Duration = Duration::from_millis(1);
/// In bytes per second.
const MEGABIT: u64 = 125_000;

const MESSAGES: Load = Load { item: Item::Message(1_024), per_second: 10, sender: None };
const PAYMENTS: Load = Load { item: Item::Payment, ..MESSAGES };
const LARGE_MESSAGES: Load = Load { item: Item::Message(20_000), ..MESSAGES };

fn public() -> Config {
    Config { timing: Timing::PUBLIC, ..Config::default() }
}

/// With 50 nodes, this is the network of `benches/gossipsub`.
fn warmed_up(nodes: usize, config: &Config, load: Load) -> Network {
    let mut network = Network::new(random_links(nodes, 4, 10..=110), config);
    network.send(load, 15 * load.per_second as usize);
    network
}

fn with_latency(latency: Duration) -> LinkConditions {
    LinkConditions { latency, ..LinkConditions::default() }
}

#[track_caller]
fn assert_stretch(outcome: &Outcome, most: f64) {
    assert_eq!(outcome.missed, 0, "{outcome:?}");
    assert!(outcome.stretch() <= most, "{outcome:?}");
}

#[track_caller]
fn assert_within(outcome: &Outcome, longest: Duration) {
    assert_eq!(outcome.missed, 0, "{outcome:?}");
    assert!(outcome.longest <= longest, "{outcome:?}");
}

#[test]
fn messages_nearly_take_the_shortest_paths_with_three_copies() {
    for config in [Config::default(), public()] {
        for load in
            [MESSAGES, Load { per_second: 2, ..MESSAGES }, Load { sender: Some(25), ..MESSAGES }]
        {
            let outcome = warmed_up(50, &config, load).measure(load, 50);
            assert_stretch(&outcome, 1.15);
            assert!(outcome.bytes_per_delivery <= 3 * 1_024, "{load:?}: {outcome:?}");
        }
    }
}

#[test]
fn payments_nearly_take_the_shortest_paths() {
    for config in [Config::default(), public()] {
        assert_stretch(&warmed_up(50, &config, PAYMENTS).measure(PAYMENTS, 50), 1.15);
    }
}

#[test]
fn explicit_settings_still_batch_payments() {
    let delayed = RelayConfig { delay: Some(2 * SECOND), ..RelayConfig::default() };
    let pushed = RelayConfig { transactions: RelayMode::Push, ..RelayConfig::default() };
    for relay in [delayed, pushed] {
        let config = Config { relay, ..public() };
        let outcome = warmed_up(12, &config, PAYMENTS).measure(PAYMENTS, 30);
        assert!(outcome.median > SECOND, "{outcome:?}");
    }
}

#[test]
fn dead_pushers_are_replaced_at_once() {
    for load in [MESSAGES, PAYMENTS] {
        let mut network = warmed_up(50, &public(), load);
        for node in (2..50).step_by(5) {
            network.kill(node);
        }
        assert_stretch(&network.measure(load, 40), 1.15);
    }
}

#[test]
fn pushers_change_when_the_fastest_links_become_the_slowest() {
    for load in [MESSAGES, PAYMENTS] {
        let mut network = warmed_up(50, &public(), load);
        network.change_links(|delay| {
            with_latency(if delay < 40 * MILLISECOND { delay + 150 * MILLISECOND } else { delay })
        });
        let at_first = network.measure(load, 10);
        assert!(at_first.stretch() > 1.5, "{at_first:?}");

        // A node needs up to a minute to relearn the idle round trip of a link.
        network.send(load, 60 * load.per_second as usize);
        assert_stretch(&network.measure(load, 50), 1.2);
    }
}

#[test]
fn what_silent_pushers_miss_is_fetched_within_a_few_round_trips() {
    let mut network = warmed_up(50, &public(), MESSAGES);
    for node in (4..50).step_by(3) {
        network.freeze(node);
    }
    assert_within(&network.measure(MESSAGES, 50), 3 * SECOND / 2);
}

/// Every node has enough near peers to do without a distant one.
#[test]
fn long_links_between_two_regions_keep_pushing() {
    let mut links = random_links(12, 5, 5..=15);
    for link in random_links(12, 5, 5..=15) {
        links.push(Link { dialer: link.dialer + 12, listener: link.listener + 12, ..link });
    }
    for listener in [1, 5, 9] {
        links.push(Link { dialer: listener + 12, listener, delay: 150 * MILLISECOND });
    }

    for load in [MESSAGES, PAYMENTS] {
        let mut network = Network::new(links.clone(), &Config::default());
        network.send(load, 100);
        assert_within(&network.measure(load, 300), 300 * MILLISECOND);
    }
}

/// A single link carries 6 of them a second.
#[test]
fn large_messages_spread_over_several_slow_links_at_once() {
    for sender in [None, Some(12)] {
        let load = Load { per_second: 8, sender, ..LARGE_MESSAGES };
        let mut network = Network::new(random_links(16, 4, 10..=110), &Config::default());
        network.change_links(|delay| LinkConditions {
            bandwidth: Some(MEGABIT),
            ..with_latency(delay)
        });

        let outcome = network.measure(load, 160);
        assert_within(&outcome, 3 * SECOND);
        assert!(outcome.median < SECOND * 3 / 2, "{outcome:?}");
        assert!(outcome.bytes_per_delivery < 40_000, "{outcome:?}");
    }
}

#[test]
fn large_messages_fill_a_long_slow_line() {
    let mut network = Network::new(random_links(2, 1, 300..=300), &public());
    network
        .change_links(|delay| LinkConditions { bandwidth: Some(MEGABIT), ..with_latency(delay) });
    assert_within(
        &network.measure(Load { per_second: 6, sender: Some(0), ..LARGE_MESSAGES }, 180),
        2 * SECOND,
    );
}

/// The uplinks of the nodes with the most peers have no room for three copies of everything.
#[test]
fn congested_links_get_ids_instead_of_copies() {
    let config =
        Config { bandwidth: Bandwidth { total: Some(MEGABIT / 10), peer: None }, ..public() };
    let load = Load { per_second: 3, ..MESSAGES };
    assert_within(&warmed_up(25, &config, load).measure(load, 180), 6 * SECOND);
}

#[test]
fn slow_downlink_keeps_up_with_what_fits_only_once() {
    let mut network = Network::new(random_links(12, 4, 10..=110), &public());
    network.sim.set_download_bandwidth(11, Some(MEGABIT / 10));
    let load = Load { per_second: 7, ..MESSAGES };
    assert_within(&network.measure(load, 420), 10 * SECOND);
}

#[test]
fn pushing_resumes_after_congestion() {
    let mut network = warmed_up(12, &public(), MESSAGES);
    network.change_links(|delay| LinkConditions {
        bandwidth: Some(MEGABIT / 25),
        ..with_latency(delay)
    });
    network.send(MESSAGES, 100);

    network.change_links(with_latency);
    network.send(MESSAGES, 400);
    assert_stretch(&network.measure(MESSAGES, 48), 1.15);
}

#[test]
fn very_long_link_is_not_taken_for_a_congested_one() {
    let timing = Timing { connect: 20 * SECOND, handshake: 20 * SECOND, ..Timing::PUBLIC };
    let mut network =
        Network::new(random_links(2, 1, 1_500..=1_500), &Config { timing, ..public() });
    network.sim.run_for(20 * SECOND);
    assert_stretch(&network.measure(MESSAGES, 300), 1.15);
}
