//! Compares published messages of Rumormill with a bare flood and with libp2p's gossipsub. `--help`
//! explains the options.

#![forbid(unsafe_code)]

mod delayed;
mod deliveries;
mod flood;
mod gossipsub;
mod limited;
mod loopback;
mod namespace;
mod network;
mod rumormill;
mod run;
mod uplink;

use deliveries::Deliveries;
use gossipsub::Settings;
use limited::{MAIN_ROWS, ROWS};
use network::Network;
use rumormill_node::proto::Timing;
use std::io::{self, Write};
use std::process::ExitCode;
use std::sync::Arc;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

const HELP: &str = "\
Compares published messages of Rumormill and libp2p's gossipsub on the same graph, over TCP with
Noise and in one process. By default, it runs the first five rows below, which takes 35 minutes.
Each node then has a limited uplink, whose rate only rumormill-told knows. The systems that end in
-cut publish each large message as several, which are as large as Rumormill's pieces.

  --row N        runs only this row, and can be repeated
  --all-rows     runs all rows
  --unlimited    runs links with a delay and no limit instead, for 12 minutes
  --no-delay     runs links without a delay instead, and adds a bare flood
  --only NAME    runs one system: rumormill, rumormill-told, rumormill-public, flood, gossipsub,
                 gossipsub-mesh-3, gossipsub-cut, gossipsub-mesh-3-cut or gossipsub-defaults
  --nodes N      number of nodes, at least 2 [50]
  --dials N      connections that each node dials [4]
  --rounds N     rounds without delay, but only one of gossipsub with its default settings [3]
  --threads N    threads of the runtime [2]

Rows:";

pub const SMALL_BYTES: usize = 1_024;
pub const LARGE_BYTES: usize = 1_000_000;

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// A callback that publishes a message from one node. Dropping it stops the node.
pub type Publish = Box<dyn Fn(Vec<u8>) + Send>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum System {
    Rumormill,
    /// Rumormill with the rate of its uplink in its settings.
    RumormillTold,
    /// Rumormill with the timing of the public profile.
    RumormillPublic,
    Flood,
    Gossipsub,
    GossipsubSmallMesh,
    GossipsubCut,
    GossipsubSmallMeshCut,
    GossipsubDefaults,
}

impl System {
    const ALL: [Self; 9] = [
        Self::Rumormill,
        Self::RumormillTold,
        Self::RumormillPublic,
        Self::Flood,
        Self::Gossipsub,
        Self::GossipsubSmallMesh,
        Self::GossipsubCut,
        Self::GossipsubSmallMeshCut,
        Self::GossipsubDefaults,
    ];

    fn name(self) -> &'static str {
        match self {
            Self::Rumormill => "rumormill",
            Self::RumormillPublic => "rumormill-public",
            Self::RumormillTold => "rumormill-told",
            Self::Flood => "flood",
            Self::GossipsubSmallMesh => "gossipsub-mesh-3",
            Self::Gossipsub => "gossipsub",
            Self::GossipsubCut => "gossipsub-cut",
            Self::GossipsubSmallMeshCut => "gossipsub-mesh-3-cut",
            Self::GossipsubDefaults => "gossipsub-defaults",
        }
    }

    async fn start(
        self,
        network: &mut Network,
        deliveries: &Arc<Deliveries>,
    ) -> Result<Vec<Publish>> {
        match self {
            Self::Rumormill => rumormill::start(Timing::LAB, None, network, deliveries).await,
            Self::RumormillTold => {
                rumormill::start(Timing::LAB, network.upload_rate, network, deliveries).await
            }
            Self::RumormillPublic => {
                rumormill::start(Timing::PUBLIC, None, network, deliveries).await
            }
            Self::Flood => flood::start(network, deliveries).await,
            Self::Gossipsub | Self::GossipsubCut => {
                gossipsub::start(Settings::Tuned { mesh: 6 }, network, deliveries).await
            }
            Self::GossipsubSmallMesh | Self::GossipsubSmallMeshCut => {
                gossipsub::start(Settings::Tuned { mesh: 3 }, network, deliveries).await
            }
            Self::GossipsubDefaults => {
                gossipsub::start(Settings::Defaults, network, deliveries).await
            }
        }
    }
}

pub struct Options {
    nodes: usize,
    dials: usize,
    rounds: usize,
    threads: usize,
    only: Option<System>,
}

impl Options {
    fn includes(&self, system: System) -> bool {
        self.only.is_none_or(|only| only == system)
    }

    /// Runs a measurement on a runtime of its own. Dropping the runtime stops all tasks, so that
    /// only one system runs at a time.
    fn run<T>(&self, measurement: impl Future<Output = Result<T>>) -> Result<T> {
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(self.threads)
            .enable_all()
            .build()?
            .block_on(measurement)
    }
}

enum Comparison {
    Limited,
    Unlimited,
    NoDelay,
}

fn print_help() -> io::Result<()> {
    let mut out = io::stdout();
    writeln!(out, "{HELP}")?;
    for (number, row) in (1..).zip(ROWS) {
        writeln!(out, "{number:>4}  {}", row.title())?;
    }
    Ok(())
}

fn run() -> Result<ExitCode> {
    let mut options = Options { nodes: 50, dials: 4, rounds: 3, threads: 2, only: None };
    let mut comparison = Comparison::Limited;
    let mut rows = Vec::new();

    let mut arguments = std::env::args().skip(1);
    while let Some(name) = arguments.next() {
        let mut number = || {
            let value = arguments.next().and_then(|value| value.parse::<usize>().ok());
            value.filter(|value| *value > 0).ok_or_else(|| format!("{name} needs a number above 0"))
        };
        match name.as_str() {
            "--help" | "-h" => {
                print_help()?;
                return Ok(ExitCode::SUCCESS);
            }
            "--nodes" => options.nodes = number()?.max(2),
            "--dials" => options.dials = number()?,
            "--rounds" => options.rounds = number()?,
            "--threads" => options.threads = number()?,
            "--row" => rows.push(*ROWS.get(number()? - 1).ok_or("no such row; see --help")?),
            "--all-rows" => rows = ROWS.to_vec(),
            "--unlimited" => comparison = Comparison::Unlimited,
            "--no-delay" => comparison = Comparison::NoDelay,
            "--only" => {
                let value = arguments.next().unwrap_or_default();
                let system = System::ALL.into_iter().find(|system| system.name() == value);
                options.only = Some(system.ok_or("--only needs the name of a system")?);
            }
            _ => return Err(format!("unknown option {name}; see --help").into()),
        }
    }

    if matches!(comparison, Comparison::Limited)
        && let Some(result) = namespace::enter()?
    {
        return Ok(result);
    }

    println!(
        "{} nodes that each dial {} others, {} threads",
        options.nodes, options.dials, options.threads
    );
    match comparison {
        Comparison::Limited if rows.is_empty() => limited::compare(&options, &ROWS[..MAIN_ROWS])?,
        Comparison::Limited => limited::compare(&options, &rows)?,
        Comparison::Unlimited => delayed::compare(&options)?,
        Comparison::NoDelay => loopback::compare(&options)?,
    }
    Ok(ExitCode::SUCCESS)
}

fn main() -> ExitCode {
    run().unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::FAILURE
    })
}
