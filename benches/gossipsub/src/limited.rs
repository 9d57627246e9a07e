//! The main comparison: each node has one uplink for all its peers, which is limited outside the
//! program.

use crate::run::{DELAY_MS, NEVER, Run, Sample, Traffic, milliseconds};
use crate::{Options, Result, System};
use rumormill_node::testing::gossip::percentile;
use rumormill_node::wire::piece_count;
use std::time::Duration;

const GOSSIPSUBS: [System; 2] = [System::Gossipsub, System::GossipsubSmallMesh];
const CUT_GOSSIPSUBS: [System; 2] = [System::GossipsubCut, System::GossipsubSmallMeshCut];
const WARM_UP: Duration = Duration::from_secs(30);
const MEASURED: Duration = Duration::from_secs(40);

/// The number of rows that run by default.
pub const MAIN_ROWS: usize = 5;

/// A row's *load* is the share of an uplink that one copy of each message takes.
pub const ROWS: [Row; 10] = [
    Row::new(60, 1_000, 5_000),
    Row::new(60, 4_000, 2_000),
    Row::new(60, 20_000, 1_000),
    Row::new(10, 1_000, 500),
    Row::new(1, 256, 200),
    // Nearly idle lines.
    Row::new(1, 1_000, 500),
    Row::new(10, 20_000, 500),
    // Half load.
    Row::new(1, 256, 64),
    Row::new(10, 1_000, 160),
    Row::new(60, 4_000, 240),
];

#[derive(Clone, Copy)]
pub struct Row {
    traffic: Traffic,
    kilobits: u64,
}

impl Row {
    const fn new(kilobytes: usize, kilobits: u64, gap_ms: u64) -> Self {
        let gap = Duration::from_millis(gap_ms);
        Self { traffic: Traffic { bytes: kilobytes * 1_000, burst: 1, gap }, kilobits }
    }

    /// Returns the row with each message published as several, unless Rumormill sends it whole.
    fn cut(self) -> Option<Self> {
        let burst = piece_count(self.traffic.bytes);
        let bytes = self.traffic.bytes.checked_div(burst)?;
        Some(Self { traffic: Traffic { bytes, burst, ..self.traffic }, ..self })
    }

    fn bytes_per_second(self) -> u64 {
        self.kilobits * 125
    }

    pub fn title(self) -> String {
        let Traffic { bytes, gap, .. } = self.traffic;
        let line = match self.kilobits {
            kilobits @ ..1_000 => format!("{kilobits} kbit/s"),
            kilobits => format!("{} Mbit/s", kilobits / 1_000),
        };
        let load = bytes as f64 / gap.as_secs_f64() / self.bytes_per_second() as f64;
        format!("{} kB at {line}, {:.0}% load", bytes / 1_000, load * 100.0)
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
        if let Some(cut) = row.cut() {
            for system in CUT_GOSSIPSUBS {
                print_system(system, options, cut)?;
            }
        }
        let ours = print_system(System::Rumormill, options, *row)?;
        print_system(System::RumormillTold, options, *row)?;

        if let Some((theirs, ours)) = theirs.into_iter().min().zip(ours)
            && theirs.max(ours) != NEVER
        {
            let speed = theirs.div_duration_f64(ours);
            println!("rumormill is {speed:.2} times as fast as gossipsub with whole messages");
        }
    }
    Ok(())
}
