//! The main comparison: each node has one uplink for all its peers, which is limited outside the
//! program.

use crate::run::{DELAY_MS, NEVER, Run, Sample, Traffic, milliseconds};
use crate::{Options, Result, System};
use rumormill_node::testing::gossip::percentile;
use std::time::Duration;

const GOSSIPSUBS: [System; 2] = [System::Gossipsub, System::GossipsubSmallMesh];
const RUMORMILLS: [System; 2] = [System::Rumormill, System::RumormillTold];
const WARM_UP: Duration = Duration::from_secs(30);
const MEASURED: Duration = Duration::from_secs(40);

/// The number of rows that run by default.
pub const MAIN_ROWS: usize = 5;

/// A row's *load* is the share of an uplink that one copy of each message takes.
pub const ROWS: [Row; 14] = [
    Row::single(60, 1_000, 5_000),
    Row::single(60, 4_000, 2_000),
    Row::single(60, 20_000, 1_000),
    Row::single(10, 1_000, 500),
    Row::single(1, 256, 200),
    // Nearly idle lines.
    Row::single(1, 1_000, 500),
    Row::single(10, 20_000, 500),
    // Half load.
    Row::single(1, 256, 64),
    Row::single(10, 1_000, 160),
    Row::single(60, 4_000, 240),
    // Bursts, as a large message in pieces would be.
    Row::burst(1_000, 5_000),
    Row::burst(4_000, 2_000),
    Row::burst(20_000, 1_000),
    Row::burst(4_000, 240),
];

#[derive(Clone, Copy)]
pub struct Row {
    traffic: Traffic,
    kilobits: u64,
}

impl Row {
    const fn single(kilobytes: usize, kilobits: u64, gap_ms: u64) -> Self {
        let gap = Duration::from_millis(gap_ms);
        Self { traffic: Traffic { bytes: kilobytes * 1_000, burst: 1, gap }, kilobits }
    }

    const fn burst(kilobits: u64, gap_ms: u64) -> Self {
        let gap = Duration::from_millis(gap_ms);
        Self { traffic: Traffic { bytes: 4_000, burst: 15, gap }, kilobits }
    }

    fn bytes_per_second(self) -> u64 {
        self.kilobits * 125
    }

    pub fn title(self) -> String {
        let Traffic { bytes, burst, gap } = self.traffic;
        let count = if burst > 1 { format!("{burst} x ") } else { String::new() };
        let line = match self.kilobits {
            kilobits @ ..1_000 => format!("{kilobits} kbit/s"),
            kilobits => format!("{} Mbit/s", kilobits / 1_000),
        };
        let load = (bytes * burst) as f64 / gap.as_secs_f64() / self.bytes_per_second() as f64;
        format!("{count}{} kB at {line}, {:.0}% load", bytes / 1_000, load * 100.0)
    }
}

async fn measure(system: System, options: &Options, row: Row) -> Result<Sample> {
    let uplink = Some(row.bytes_per_second());
    let mut run = Run::start(system, options, uplink, row.traffic, WARM_UP + MEASURED).await?;
    run.publish(WARM_UP).await;
    Ok(run.publish(MEASURED).await)
}

/// Measures a system and prints its line. Returns its median, unless it was left out.
fn print_system(system: System, options: &Options, row: Row) -> Result<Option<Duration>> {
    if !options.includes(system) {
        return Ok(None);
    }

    let sample = options.run(measure(system, options, row))?;
    let median = percentile(&sample.times, 50);
    println!(
        "{:<20}{:>12}{:>12}{:>12.2}{:>12}{:>12}",
        system.name(),
        milliseconds(median),
        milliseconds(percentile(&sample.times, 95)),
        sample.bytes,
        sample.times.len(),
        sample.missed()
    );
    Ok(Some(median))
}

pub fn compare(options: &Options, rows: &[Row]) -> Result<()> {
    println!(
        "\nLinks of {} to {} ms. Times are to the last node, and bytes for each byte delivered.",
        DELAY_MS.start(),
        DELAY_MS.end()
    );

    for row in rows {
        println!("\n{}", row.title());
        println!("{:>32}{:>12}{:>12}{:>12}{:>12}", "median", "p95", "bytes", "samples", "missed");

        let mut theirs = Vec::new();
        for system in GOSSIPSUBS {
            theirs.extend(print_system(system, options, *row)?);
        }
        let [hidden, told] = RUMORMILLS;
        let ours = print_system(hidden, options, *row)?;
        print_system(told, options, *row)?;

        if let Some((theirs, ours)) = theirs.into_iter().min().zip(ours)
            && theirs.max(ours) != NEVER
        {
            let speed = theirs.div_duration_f64(ours);
            println!("rumormill is {speed:.2} times as fast as the faster gossipsub");
        }
    }
    Ok(())
}
