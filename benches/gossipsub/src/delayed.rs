//! The comparison on links with a delay and unlimited bandwidth, where nodes publish 1 KiB.

use crate::run::{DELAY_MS, NEVER, Run, Sample, Traffic, milliseconds};
use crate::{Options, Result, SMALL_BYTES, System};
use rumormill_node::testing::gossip::percentile;
use std::time::Duration;

const SYSTEMS: [System; 3] = [System::Gossipsub, System::Rumormill, System::RumormillPublic];
const WARM_UP: Duration = Duration::from_secs(15);
const MEASURED: Duration = Duration::from_secs(25);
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

async fn measure(
    system: System,
    options: &Options,
    publishers: Publishers,
    per_second: u32,
) -> Result<Sample> {
    let nodes = options.nodes;
    let traffic =
        Traffic { bytes: SMALL_BYTES, burst: 1, gap: Duration::from_secs(1) / per_second };
    let mut run = Run::start(system, options, None, traffic, WARM_UP + MEASURED).await?;
    if publishers == Publishers::One {
        run.senders = vec![nodes / 2];
    }
    run.publish(WARM_UP).await;

    if publishers == Publishers::Survivors {
        for dead in (DEATH_STRIDE / 2..nodes).step_by(DEATH_STRIDE) {
            run.kill(dead);
        }
    }
    Ok(run.publish(MEASURED).await)
}

fn print_row(name: &str, sample: &Sample) {
    let median = percentile(&sample.times, 50);
    let stretch = match median {
        NEVER => f64::INFINITY,
        _ => median.div_duration_f64(percentile(&sample.shortest, 50)),
    };
    println!(
        "{name:<20}{:>12}{:>12}{stretch:>12.2}{:>12.2}{:>12}",
        milliseconds(median),
        milliseconds(percentile(&sample.times, 95)),
        sample.bytes,
        sample.missed()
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
        print_row("shortest paths", &Sample { times: shortest.clone(), shortest, bytes: 1.0 });
    }
    Ok(())
}
