//! Compares published messages of Rumormill with a bare flood and with libp2p's gossipsub. `--help`
//! explains the options.

#![forbid(unsafe_code)]

mod delayed;
mod deliveries;
mod flood;
mod gossipsub;
mod loopback;
mod network;
mod rumormill;

use deliveries::Deliveries;
use network::Network;
use rumormill_node::proto::Timing;
use std::process::ExitCode;
use std::sync::Arc;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

const HELP: &str = "\
Compares published messages of Rumormill and libp2p's gossipsub on the same graph, over TCP with \
Noise and in one process. The
main comparison delays the links, and takes 12 minutes. The second has no delay, and adds a bare \
flood.

  --nodes N      number of nodes, at least 2 [50]
  --dials N      connections that each node dials [4]
  --rounds N     rounds without delay, but only one of gossipsub with its default settings [3]
  --threads N    threads of the runtime [2]
  --only NAME    runs one system: rumormill, rumormill-public, flood, gossipsub or \
gossipsub-defaults
  --no-delay     skips the main comparison";

pub const SMALL_BYTES: usize = 1_024;
pub const LARGE_BYTES: usize = 1_000_000;

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// A callback that publishes a message from one node. Dropping it stops the node.
pub type Publish = Box<dyn Fn(Vec<u8>) + Send>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum System {
    Rumormill,
    /// Rumormill with the timing of the public profile.
    RumormillPublic,
    Flood,
    Gossipsub,
    GossipsubDefaults,
}

impl System {
    const ALL: [Self; 5] = [
        Self::Rumormill,
        Self::RumormillPublic,
        Self::Flood,
        Self::Gossipsub,
        Self::GossipsubDefaults,
    ];

    fn name(self) -> &'static str {
        match self {
            Self::Rumormill => "rumormill",
            Self::RumormillPublic => "rumormill-public",
            Self::Flood => "flood",
            Self::Gossipsub => "gossipsub",
            Self::GossipsubDefaults => "gossipsub-defaults",
        }
    }

    async fn start(
        self,
        network: &mut Network,
        deliveries: &Arc<Deliveries>,
    ) -> Result<Vec<Publish>> {
        match self {
            Self::Rumormill => rumormill::start(Timing::LAB, network, deliveries).await,
            Self::RumormillPublic => rumormill::start(Timing::PUBLIC, network, deliveries).await,
            Self::Flood => flood::start(network, deliveries).await,
            Self::Gossipsub => gossipsub::start(true, network, deliveries).await,
            Self::GossipsubDefaults => gossipsub::start(false, network, deliveries).await,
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

fn run() -> Result<()> {
    let mut options = Options { nodes: 50, dials: 4, rounds: 3, threads: 2, only: None };
    let mut has_delay = true;
    let mut arguments = std::env::args().skip(1);
    while let Some(name) = arguments.next() {
        let number = match name.as_str() {
            "--help" | "-h" => {
                println!("{HELP}");
                return Ok(());
            }
            "--nodes" => &mut options.nodes,
            "--dials" => &mut options.dials,
            "--rounds" => &mut options.rounds,
            "--threads" => &mut options.threads,
            "--only" => {
                let value = arguments.next().unwrap_or_default();
                let system = System::ALL.into_iter().find(|system| system.name() == value);
                options.only = Some(system.ok_or("--only needs the name of a system")?);
                continue;
            }
            "--no-delay" => {
                has_delay = false;
                continue;
            }
            _ => return Err(format!("unknown option {name}; see --help").into()),
        };
        let value =
            arguments.next().and_then(|value| value.parse().ok()).filter(|value| *value > 0);
        *number = value.ok_or_else(|| format!("{name} needs a number above 0"))?;
    }
    options.nodes = options.nodes.max(2);

    println!(
        "{} nodes that each dial {} others, {} threads",
        options.nodes, options.dials, options.threads
    );
    if has_delay {
        delayed::compare(&options)?;
    }
    loopback::compare(&options)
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
