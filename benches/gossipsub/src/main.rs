//! Compares published messages of Rumormill with a bare flood and with libp2p's gossipsub. `--help` explains the options.

#![forbid(unsafe_code)]

mod deliveries;
mod flood;
mod gossipsub;
mod measure;
mod rumormill;

use measure::{Sample, measure};
use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

const HELP: &str = "\
Compares published messages of Rumormill, a bare flood and libp2p's gossipsub: the same graph, loopback TCP with Noise, one
process, alternating rounds. Prints medians over the rounds.

  --nodes N      number of nodes, at least 2 [50]
  --dials N      connections that each node dials [4]
  --rounds N     rounds of each system, but only one of gossipsub with its default settings [3]
  --threads N    threads of the runtime [2]
  --only NAME    runs one system: rumormill, flood, gossipsub or gossipsub-defaults";

/// Size of a large message.
pub const LARGE_BYTES: usize = 1_000_000;

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// For each node, the earlier nodes that it dials.
pub type Graph = [Vec<usize>];

/// Publishes a message from one node. Dropping it stops the node.
pub type Publish = Box<dyn Fn(Vec<u8>) + Send>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum System {
    Rumormill,
    Flood,
    Gossipsub,
    GossipsubDefaults,
}

const SYSTEMS: [(System, &str); 4] = [
    (System::Rumormill, "rumormill"),
    (System::Flood, "flood"),
    (System::Gossipsub, "gossipsub"),
    (System::GossipsubDefaults, "gossipsub-defaults"),
];

/// A row of the table: its name, its value, and the highest accepted ratios of Rumormill to the flood and to gossipsub.
type Row = (&'static str, fn(&Sample) -> f64, Option<f64>, Option<f64>);

const ROWS: [Row; 6] = [
    ("1 KiB to all nodes, median, ms", |sample| sample.median, None, Some(0.5)),
    ("1 KiB to all nodes, p99, ms", |sample| sample.p99, None, None),
    ("CPU time per 1 KiB delivery, µs", |sample| sample.cpu, Some(2.0), Some(0.2)),
    ("1 MB to all nodes, ms", |sample| sample.large, Some(1.0), None),
    ("1 MB in pieces, ms", |sample| sample.pieces, None, None),
    ("heap per node, KiB", |sample| sample.heap, None, None),
];

/// The number of links of a node.
pub fn degree(graph: &Graph, node: usize) -> usize {
    graph[node].len() + graph.iter().flatten().filter(|dialed| **dialed == node).count()
}

/// Returns a graph in which each node dials random earlier ones. It is the same in every run.
fn create_graph(nodes: usize, dials: usize) -> Vec<Vec<usize>> {
    let mut seed = 1;
    let mut choose = |node: usize| {
        let mut earlier: Vec<_> = (0..node).collect();
        while earlier.len() > dials {
            earlier.swap_remove(rumormill_node::testing::bench::random(&mut seed, earlier.len()));
        }
        earlier
    };
    (0..nodes).map(&mut choose).collect()
}

fn median(samples: &[Sample], value: fn(&Sample) -> f64) -> f64 {
    let mut values: Vec<_> = samples.iter().map(value).collect();
    values.sort_unstable_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

fn print_table(samples: &[Vec<Sample>; SYSTEMS.len()]) {
    let print_row = |name: &str, cells: &[String]| {
        print!("{name:<32}");
        cells.iter().for_each(|cell| print!("{cell:>20}"));
        println!();
    };
    // Without a value, the system was not selected, or a message did not arrive.
    let cell = |value: f64| if value.is_nan() { "-".to_owned() } else { format!("{value:.2}") };
    let names = SYSTEMS.map(|(_, name)| name).into_iter().chain(["rumormill/flood", "rumormill/gossipsub"]);
    print_row("", &names.map(str::to_owned).collect::<Vec<_>>());
    for (name, value, flood_target, gossipsub_target) in ROWS {
        let medians = samples.each_ref().map(|samples| median(samples, value));
        let ratios = [(medians[1], flood_target), (medians[2], gossipsub_target)].map(|(reference, target)| {
            let target = target.map_or(String::new(), |target| format!(" (max {target})"));
            cell(medians[0] / reference) + &target
        });
        print_row(name, &medians.map(cell).into_iter().chain(ratios).collect::<Vec<_>>());
    }
    let sums =
        |count: fn(&Sample) -> usize| samples.each_ref().map(|samples| samples.iter().map(count).sum::<usize>().to_string());
    print_row("missed deliveries", &sums(|sample| sample.missed));
    print_row("repeated or damaged deliveries", &sums(|sample| sample.repeated));
}

fn run() -> Result<()> {
    let (mut nodes, mut dials, mut rounds, mut threads, mut only) = (50, 4, 3, 2, None);
    let mut arguments = std::env::args().skip(1);
    while let Some(name) = arguments.next() {
        let number = match name.as_str() {
            "--help" | "-h" => {
                println!("{HELP}");
                return Ok(());
            }
            "--nodes" => &mut nodes,
            "--dials" => &mut dials,
            "--rounds" => &mut rounds,
            "--threads" => &mut threads,
            "--only" => {
                let value = arguments.next().unwrap_or_default();
                only = Some(SYSTEMS.iter().find(|(_, name)| *name == value).ok_or("--only needs the name of a system")?.0);
                continue;
            }
            _ => return Err(format!("unknown option {name}; see --help").into()),
        };
        let value = arguments.next().and_then(|value| value.parse().ok()).filter(|value| *value > 0);
        *number = value.ok_or_else(|| format!("{name} needs a number above 0"))?;
    }
    let graph = create_graph(nodes.max(2), dials);
    let links = graph.iter().map(Vec::len).sum::<usize>();
    println!("{} nodes, {links} links, {rounds} rounds, {threads} threads", graph.len());
    let mut samples = [const { Vec::new() }; SYSTEMS.len()];
    for round in 1..=rounds {
        for ((system, name), samples) in SYSTEMS.into_iter().zip(&mut samples) {
            // The defaults take as much time as all others together, so one round must do.
            let is_selected = only.map_or(round == 1 || system != System::GossipsubDefaults, |only| only == system);
            if !is_selected {
                continue;
            }
            // Its end stops all tasks, so that only one system runs.
            let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build()?;
            let sample = runtime.block_on(measure(system, &graph))?;
            eprintln!("round {round}, {name}: {:.2} ms, {:.1} µs, {:.0} ms", sample.median, sample.cpu, sample.large);
            samples.push(sample);
        }
    }
    print_table(&samples);
    Ok(())
}

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}
