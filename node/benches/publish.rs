//! Gossip in the simulation, beside the shortest paths: `cargo bench --bench publish`
//!
//! Times are virtual, so they do not depend on the machine.

use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Config, Timing};
use rumormill_node::testing::gossip::{Item, Link, Load, Network, random_links};
use std::time::Duration;

/// The number of items sent before measuring, while the nodes choose their eager-push peers.
const WARM_UP: usize = 150;
const MEASURED: usize = 250;
const MESSAGES: Load = Load { item: Item::Message(1_024), per_second: 10, sender: None };

fn report(name: &str, network: &mut Network, load: Load) {
    let outcome = network.measure(load, MEASURED);
    println!(
        "{name:<48} median {} ms, p95 {} ms, shortest paths {} ms; {} bytes for each delivery; {} \
         missed",
        outcome.median.as_millis(),
        outcome.p95.as_millis(),
        outcome.shortest.as_millis(),
        outcome.bytes_per_delivery,
        outcome.missed,
    );
}

fn run(name: &str, mut network: Network, load: Load) -> Network {
    network.send(load, WARM_UP);
    report(name, &mut network, load);
    network
}

fn grid(width: usize, delay: Duration) -> Vec<Link> {
    let mut links = Vec::new();
    for dialer in 0..width * width {
        if dialer % width > 0 {
            links.push(Link { dialer, listener: dialer - 1, delay });
        }
        if dialer >= width {
            links.push(Link { dialer, listener: dialer - width, delay });
        }
    }
    links
}

fn main() {
    let lab = Config::default();
    run(
        "25 nodes in a grid, 100 ms",
        Network::new(grid(5, Duration::from_millis(100)), &lab),
        MESSAGES,
    );
    if std::env::args().any(|argument| argument == "--test") {
        return;
    }
    run(
        "25 nodes in a full mesh, 100 ms",
        Network::new(random_links(25, 24, 100..=100), &lab),
        MESSAGES,
    );

    let mut large = run(
        "1,000 nodes, 10 to 50 ms",
        Network::new(random_links(1_000, 4, 10..=50), &lab),
        MESSAGES,
    );
    for node in (5..1_000).step_by(10) {
        large.kill(node);
    }
    report("1,000 nodes, 100 of them die at once", &mut large, MESSAGES);

    let links = random_links(50, 4, 10..=110);
    let payments = Load { item: Item::Payment, ..MESSAGES };
    let public = Config { timing: Timing::PUBLIC, ..Config::default() };
    run("50 nodes, 10 to 110 ms, payments", Network::new(links.clone(), &lab), payments);
    run("the same with public timing", Network::new(links.clone(), &public), payments);

    for (name, sender) in
        [("10 kB over 1 Mbit/s, 20 a second", None), ("the same from one node", Some(25))]
    {
        let mut slow = Network::new(links.clone(), &lab);
        slow.change_links(|latency| LinkConditions {
            latency,
            bandwidth: Some(125_000),
            ..LinkConditions::default()
        });
        run(name, slow, Load { item: Item::Message(10_000), per_second: 20, sender });
    }
}
