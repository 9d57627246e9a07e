//! The comparison over links without any delay, which shows the CPU cost of each system.

use crate::deliveries::{Deliveries, message};
use crate::network::Network;
use crate::{LARGE_BYTES, Options, Publish, Result, SMALL_BYTES, System};
use rumormill_node::testing::bench::processor_time;
use rumormill_node::testing::gossip::random_links;
use rumormill_node::wire::limits::MAX_DATA;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tikv_jemalloc_ctl::{epoch, stats};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{sleep, timeout};

const SYSTEMS: [System; 4] =
    [System::Rumormill, System::Flood, System::Gossipsub, System::GossipsubDefaults];
/// The number of warm-up messages, during which Rumormill chooses its eager-push peers and
/// gossipsub its mesh.
const WARM_UP: usize = 100;
/// The number of messages whose latency is measured, one at a time.
const TIMED: usize = 100;
/// The number of messages in the load test, which measures CPU time.
const LOAD: usize = 400;
/// How many messages are in flight at any time during the load test.
const IN_FLIGHT: usize = 16;
/// How long to wait for the next message to reach all nodes. It's longer than a relay needs to
/// repair a loss.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait between measurements for Rumormill's rate limit to refill.
///
/// A node accepts a burst of 1,000 KiB of new messages from a peer, and then 250 KiB per second. A
/// message counts 1 KiB more than its size. There is no setting for this, so each measurement stays
/// below the burst.
const REFILL: Duration = Duration::from_millis(4_100);

/// A row of the results table: its name, its value, and the highest accepted ratios of Rumormill's
/// value to that of plain flooding and to that of gossipsub.
type Row = (&'static str, fn(&Sample) -> f64, Option<f64>, Option<f64>);

const ROWS: [Row; 6] = [
    ("1 KiB to all nodes, median, ms", |sample| sample.median, None, Some(1.0)),
    ("1 KiB to all nodes, p99, ms", |sample| sample.p99, None, None),
    ("CPU time per 1 KiB delivery, µs", |sample| sample.cpu, None, Some(1.0)),
    ("1 MB to all nodes, ms", |sample| sample.large, Some(1.0), None),
    ("1 MB in pieces, ms", |sample| sample.pieces, None, None),
    ("heap per node, KiB", |sample| sample.heap, None, None),
];

/// The measurements of one system in one round of the benchmark.
struct Sample {
    /// The median time for a small message to reach all nodes, in milliseconds.
    median: f64,
    /// The 99th percentile of the time for a small message to reach all nodes, in milliseconds.
    p99: f64,
    /// Microseconds of CPU time for each delivery of a small message under load.
    cpu: f64,
    /// Milliseconds until a large payload has reached all nodes, as a single message if the system
    /// allows it.
    large: f64,
    /// Milliseconds until a large payload that is published in pieces has reached all nodes.
    pieces: f64,
    /// KiB of heap for each node after the warm-up.
    heap: f64,
    missed: usize,
    repeated: usize,
}

struct Run {
    publish: Vec<Publish>,
    complete: UnboundedReceiver<(usize, Instant)>,
    /// The number of messages published so far.
    published: usize,
}

impl Run {
    /// Publishes messages of the given sizes, at most `in_flight` at a time, and returns how many
    /// milliseconds each took to reach all nodes, sorted. Gives up when a message does not arrive.
    async fn publish(
        &mut self,
        sizes: &[usize],
        in_flight: usize,
        sender: impl Fn(usize) -> usize,
    ) -> Vec<f64> {
        let first = self.published;
        let (mut started, mut times) = (Vec::new(), Vec::new());
        while times.len() < sizes.len() {
            while started.len() < sizes.len().min(times.len() + in_flight) {
                let data = message(self.published, sizes[started.len()]);
                started.push(Instant::now());
                self.publish[sender(self.published) % self.publish.len()](data);
                self.published += 1;
            }
            let Ok(Some((number, at))) = timeout(TIMEOUT, self.complete.recv()).await else {
                break;
            };
            // A lower number is a late message from an earlier call.
            if number >= first {
                times.push((at - started[number - first]).as_secs_f64() * 1e3);
            }
        }
        times.sort_unstable_by(f64::total_cmp);
        times
    }
}

async fn measure(system: System, options: &Options) -> Result<Sample> {
    let nodes = options.nodes;
    let mut network = Network::new(nodes, random_links(nodes, options.dials, 0..=0));
    let (sender, complete) = unbounded_channel();
    let pieces = piece_sizes();
    let messages = WARM_UP + TIMED + LOAD + pieces.len() + 1;
    let deliveries = Arc::new(Deliveries::new(nodes, messages, sender));

    let heap_before = allocated()?;
    let publish = system.start(&mut network, &deliveries).await?;
    let mut run = Run { publish, complete, published: 0 };
    let refill = if system == System::Rumormill { REFILL } else { Duration::ZERO };
    let rotating = |number| number * 37;

    run.publish(&[SMALL_BYTES; WARM_UP], 1, rotating).await;
    let heap = (allocated()? - heap_before) / 1024.0 / nodes as f64;

    // The latency of small messages, one at a time.
    let times = run.publish(&[SMALL_BYTES; TIMED], 1, rotating).await;

    // The CPU time of small messages under load.
    sleep(refill).await;
    let cpu_before = processor_time().ok_or("the CPU time is only available on Linux")?;
    let completed = run.publish(&[SMALL_BYTES; LOAD], IN_FLIGHT, rotating).await.len();
    let cpu_used = processor_time().unwrap_or_default() - cpu_before;
    let cpu = cpu_used.as_secs_f64() * 1e6 / (completed * (nodes - 1)) as f64;

    // The latency of a large payload, which Rumormill can only publish in pieces.
    sleep(refill).await;
    let in_pieces = slowest(&run.publish(&pieces, pieces.len(), |_| 0).await, pieces.len());
    let large = match system {
        System::Rumormill => in_pieces,
        _ => slowest(&run.publish(&[LARGE_BYTES], 1, |_| 0).await, 1),
    };

    let (missed, repeated) = deliveries.errors(run.published);
    Ok(Sample {
        median: nearest_rank(&times, 50),
        p99: nearest_rank(&times, 99),
        cpu,
        large,
        pieces: in_pieces,
        heap,
        missed,
        repeated,
    })
}

/// Returns the sizes of the pieces into which the large payload is cut to fit Rumormill's messages.
fn piece_sizes() -> Vec<usize> {
    let piece = MAX_DATA.min(LARGE_BYTES);
    (0..LARGE_BYTES).step_by(piece).map(|start| piece.min(LARGE_BYTES - start)).collect()
}

/// Returns the longest of the sorted times, or NaN unless all `expected` messages arrived.
fn slowest(times: &[f64], expected: usize) -> f64 {
    if times.len() == expected { times[expected - 1] } else { f64::NAN }
}

/// Returns a percentile of the sorted times, or NaN if there are none.
fn nearest_rank(times: &[f64], percent: usize) -> f64 {
    let rank = (times.len() * percent).div_ceil(100);
    times.get(rank.saturating_sub(1)).copied().unwrap_or(f64::NAN)
}

/// Returns how many bytes of the heap are in use.
fn allocated() -> Result<f64> {
    // jemalloc refreshes its statistics only when the epoch advances.
    let bytes = epoch::advance().and_then(|_| stats::allocated::read());
    Ok(bytes.map_err(|error| error.to_string())? as f64)
}

fn median(samples: &[Sample], value: fn(&Sample) -> f64) -> f64 {
    let mut values: Vec<_> = samples.iter().map(value).collect();
    values.sort_unstable_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

/// Prints the medians of each system's samples, which are given in the order of [`SYSTEMS`].
fn print_table(samples: &[Vec<Sample>; SYSTEMS.len()]) {
    let mut header = SYSTEMS.map(|system| system.name().to_owned()).to_vec();
    header.push("rumormill/flood".to_owned());
    header.push("rumormill/gossipsub".to_owned());
    print_row("", &header);

    for (name, value, flood_target, gossipsub_target) in ROWS {
        let medians = samples.each_ref().map(|samples| median(samples, value));
        let [rumormill, flood, gossipsub, _] = medians;
        let mut cells = medians.map(value_cell).to_vec();
        cells.push(ratio_cell(rumormill / flood, flood_target));
        cells.push(ratio_cell(rumormill / gossipsub, gossipsub_target));
        print_row(name, &cells);
    }

    let sums = |count: fn(&Sample) -> usize| {
        samples.each_ref().map(|samples| samples.iter().map(count).sum::<usize>().to_string())
    };
    print_row("missed deliveries", &sums(|sample| sample.missed));
    print_row("repeated or damaged deliveries", &sums(|sample| sample.repeated));
}

fn print_row(name: &str, cells: &[String]) {
    print!("{name:<32}");
    for cell in cells {
        print!("{cell:>20}");
    }
    println!();
}

/// Formats a value. NaN, which means that the system was not selected or that a message did not
/// arrive, becomes a dash.
fn value_cell(value: f64) -> String {
    if value.is_nan() { "-".to_owned() } else { format!("{value:.2}") }
}

/// Formats a ratio, followed by the highest accepted one if there is a target.
fn ratio_cell(ratio: f64, target: Option<f64>) -> String {
    match target {
        Some(target) => format!("{} (max {target})", value_cell(ratio)),
        None => value_cell(ratio),
    }
}

pub fn compare(options: &Options) -> Result<()> {
    if !SYSTEMS.into_iter().any(|system| options.includes(system)) {
        return Ok(());
    }
    println!("\nLinks without delay, and medians of {} rounds", options.rounds);

    let mut samples = [const { Vec::new() }; SYSTEMS.len()];
    for round in 1..=options.rounds {
        for (system, samples) in SYSTEMS.into_iter().zip(&mut samples) {
            // Gossipsub with its defaults takes as long as all other systems together, so it gets
            // only one round, unless it is the only system.
            let is_done =
                system == System::GossipsubDefaults && round > 1 && options.only.is_none();
            if is_done || !options.includes(system) {
                continue;
            }
            let sample = options.run(measure(system, options))?;
            eprintln!(
                "round {round}, {}: {:.2} ms, {:.1} µs, {:.0} ms",
                system.name(),
                sample.median,
                sample.cpu,
                sample.large
            );
            samples.push(sample);
        }
    }
    print_table(&samples);
    Ok(())
}
