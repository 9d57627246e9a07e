//! The main comparison: links have a delay, and messages leave on a timer, so that they overlap.
//!
//! By default, 50 nodes in one process each connect to four earlier nodes, over TCP with Noise. A
//! proxy adds a fixed delay to each link, and counts its bytes. The nodes take turns publishing
//! 1 KiB that doesn't compress. Each figure comes from a single run, after a warm-up.

use crate::deliveries::{Deliveries, message};
use crate::network::Network;
use crate::{Options, Publish, Result, SMALL_BYTES, System};
use rumormill_node::testing::gossip::{percentile, random_links, sender, shortest_time};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{interval, timeout};

const SYSTEMS: [System; 3] = [System::Gossipsub, System::Rumormill, System::RumormillPublic];
const DELAY_MS: RangeInclusive<usize> = 10..=110;
const WARM_UP_SECONDS: u32 = 15;
const MEASURED_SECONDS: u32 = 25;
/// How long to wait for the next message to reach all nodes, before counting the rest as missed.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The spacing of the nodes that are killed in the failure test: one node in this many dies.
const DEATH_STRIDE: usize = 5;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Publishers {
    All,
    One,
    /// All surviving nodes publish, right after a fifth of the nodes have been killed.
    Survivors,
}

/// The workloads to measure: which nodes publish, and how many messages a second in total.
const LOADS: [(Publishers, u32); 6] = [
    (Publishers::All, 2),
    (Publishers::All, 10),
    (Publishers::One, 2),
    (Publishers::One, 10),
    (Publishers::Survivors, 2),
    (Publishers::Survivors, 10),
];

struct Sample {
    /// The time that each message took to reach the last node.
    times: Vec<Duration>,
    /// The time that each message would take to reach the last node over the shortest paths.
    shortest: Vec<Duration>,
    /// Bytes sent for each byte delivered.
    bytes: f64,
    /// The number of messages that didn't reach every node.
    missed: usize,
}

struct Run {
    network: Network,
    publish: Vec<Publish>,
    complete: UnboundedReceiver<(usize, Instant)>,
    senders: Vec<usize>,
    receivers: usize,
    /// When each message was published.
    started: Vec<Instant>,
}

impl Run {
    async fn publish(&mut self, per_second: u32, seconds: u32) -> Sample {
        let first = self.started.len();
        let numbers = first..first + (per_second * seconds) as usize;
        let bytes_before = self.network.bytes();

        let mut timer = interval(Duration::from_secs(1) / per_second);
        timer.tick().await;
        for number in numbers.clone() {
            self.started.push(Instant::now());
            self.publish[sender(&self.senders, number)](message(number, SMALL_BYTES));
            timer.tick().await;
        }

        let mut times = Vec::new();
        while times.len() < numbers.len()
            && let Ok(Some((number, at))) = timeout(TIMEOUT, self.complete.recv()).await
        {
            if numbers.contains(&number) {
                times.push(at - self.started[number]);
            }
        }

        let delivered = numbers.len() * self.receivers * SMALL_BYTES;
        Sample {
            bytes: (self.network.bytes() - bytes_before) as f64 / delivered as f64,
            missed: numbers.len() - times.len(),
            shortest: numbers
                .map(|number| shortest_time(&self.network.links, sender(&self.senders, number)))
                .collect(),
            times,
        }
    }
}

async fn measure(
    system: System,
    options: &Options,
    publishers: Publishers,
    per_second: u32,
) -> Result<Sample> {
    let nodes = options.nodes;
    let mut network = Network::new(nodes, random_links(nodes, options.dials, DELAY_MS));
    let (completions, complete) = unbounded_channel();
    let messages = per_second * (WARM_UP_SECONDS + MEASURED_SECONDS);
    let deliveries = Arc::new(Deliveries::new(nodes, messages as usize, completions));
    let publish = system.start(&mut network, &deliveries).await?;

    let senders =
        if publishers == Publishers::One { vec![nodes / 2] } else { (0..nodes).collect() };
    let mut run =
        Run { network, publish, complete, senders, receivers: nodes - 1, started: Vec::new() };
    run.publish(per_second, WARM_UP_SECONDS).await;

    if publishers == Publishers::Survivors {
        for dead in (DEATH_STRIDE / 2..nodes).step_by(DEATH_STRIDE) {
            run.network.kill(dead);
            run.senders.retain(|node| *node != dead);
        }
        run.receivers = run.senders.len() - 1;
        deliveries.expect_receivers(run.receivers);
    }
    Ok(run.publish(per_second, MEASURED_SECONDS).await)
}

fn print_row(name: &str, sample: &Sample) {
    let median = percentile(&sample.times, 50);
    let p95 = percentile(&sample.times, 95).as_millis();
    let stretch = median.div_duration_f64(percentile(&sample.shortest, 50));
    println!(
        "{name:<20}{:>9} ms{p95:>9} ms{stretch:>12.2}{:>12.2}{:>12}",
        median.as_millis(),
        sample.bytes,
        sample.missed
    );
}

pub fn compare(options: &Options) -> Result<()> {
    let systems: Vec<_> = SYSTEMS.into_iter().filter(|system| options.includes(*system)).collect();
    if systems.is_empty() {
        return Ok(());
    }
    println!(
        "\nLinks of {} to {} ms. Times are to the last node, and bytes for each byte delivered.",
        DELAY_MS.start(),
        DELAY_MS.end()
    );

    for (publishers, per_second) in LOADS {
        let who = match publishers {
            Publishers::All => "All nodes publish",
            Publishers::One => "One node publishes",
            Publishers::Survivors => "A fifth of the nodes have just died, and the others publish",
        };
        println!("\n{who} {per_second} messages a second");
        println!("{:>32}{:>12}{:>12}{:>12}{:>12}", "median", "p95", "/shortest", "bytes", "missed");

        let mut shortest = Vec::new();
        for system in &systems {
            let sample = options.run(measure(*system, options, publishers, per_second))?;
            print_row(system.name(), &sample);
            shortest = sample.shortest;
        }
        print_row(
            "shortest paths",
            &Sample { times: shortest.clone(), shortest, bytes: 1.0, missed: 0 },
        );
    }
    Ok(())
}
