//! `rumormill cluster`: runs the nodes of a preset, in this process or one process each.

use super::preset::{check_story, print_remarks};
use crate::config::{paths, values};
use crate::error::CliError;
use crate::output::guard::Files;
use crate::output::report::ReportArguments;
use crate::program::{ProgramArguments, Protocols};
use crate::session::cluster::Cluster;
use crate::session::cluster_directory::{ClusterDirectory, Description};
use crate::session::display::DisplayArguments;
use crate::session::rpc::ClusterServer;
use crate::session::{signals, start_runtime, thread_count};
use crate::shutdown::Shutdown;
use crate::study;
use crate::study::seed_list::Seeds;
use crate::study::shrink::Shrink;
use rumormill_node::net::bind_tcp;
use rumormill_node::proto::ProtocolFactories;
use rumormill_scenario::preset::{EngineKind, TransportKind};
use rumormill_scenario::values::shell;
use rumormill_scenario::{DEFAULT, Preset, Speed, preset_change};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long a port of `--port` may take to become free.
const PORT_PATIENCE: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ClusterArguments {
    /// Name of a built-in preset (see `rumormill preset list`), or path of a preset file [default: the one in --data-dir, or ring-8]
    #[arg(value_name = "PRESET")]
    preset: Option<String>,
    /// Keep the cluster in this directory, and resume it from there. The nodes run on sockets
    #[arg(long, value_name = "DIR", conflicts_with_all = ["seeds", "shrink"])]
    data_dir: Option<PathBuf>,
    /// Port of the first node on sockets; the rest use consecutive ports [default: the same as last time, or any free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..), conflicts_with_all = ["seeds", "shrink"])]
    port: Option<u16>,
    /// Run the nodes in a simulation (virtual time, reproducible) or on real sockets [default: the preset's engine]
    #[arg(long, value_name = "ENGINE", value_parser = engine)]
    engine: Option<EngineKind>,
    /// Transport for nodes on sockets [default: the preset's transport]
    #[arg(long, value_name = "NAME")]
    transport: Option<TransportKind>,

    /// Change a value of the preset, such as relay.fan_out=5 or links.latency=100ms; can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = preset_change)]
    set: Vec<String>,
    #[command(flatten)]
    programs: ProgramArguments,

    /// Run each node in its own process, so that killing a node is a real kill -9 (not in a simulation)
    #[arg(long)]
    processes: bool,
    /// Random seed for keys, links and traffic [default: the preset's seed]
    #[arg(long, value_name = "N", value_parser = values::run_seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Run once for each seed, such as 1..5 or 1,5,9, on all cores and without the dashboard, and print the mean of the results
    #[arg(long, value_name = "SEEDS", conflicts_with_all = ["seed", "record", "keep"])]
    seeds: Option<Seeds>,
    /// Number of seeds to run in parallel, with --seeds or --shrink [default: one for each core]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// Find the first seed that fails, remove as many faults as possible, and save the result as a preset (simulation only)
    #[arg(long, conflicts_with_all = ["record", "junit", "report", "arrivals", "keep", "rpc", "processes", "json"])]
    shrink: bool,
    /// End after this time, such as 30s or 5m, and check the expectations: exit code 0 if they are met, 1 if not
    #[arg(long, value_name = "TIME", value_parser = values::duration, allow_hyphen_values = true)]
    duration: Option<Duration>,
    /// Speed of virtual time (simulation only): a factor such as 10x, or max [default: 1x on the dashboard, max without]
    #[arg(long, value_name = "SPEED", allow_hyphen_values = true)]
    speed: Option<Speed>,
    /// Record the run to this file, for `rumormill replay`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Leave the nodes running if an expectation is missed
    #[arg(long)]
    keep: bool,
    /// Answer JSON-RPC requests on this loopback port, or on any free one if PORT is omitted. A cluster on sockets with a
    /// dashboard or --data-dir does so by default, on --port + 1000 or a free port
    #[arg(long, value_name = "PORT", num_args = 0..=1, default_missing_value = "0", require_equals = true)]
    rpc: Option<u16>,
    /// Do not answer JSON-RPC requests
    #[arg(long, conflicts_with = "rpc")]
    no_rpc: bool,
    /// Do not allow faults from the dashboard
    #[arg(long)]
    readonly: bool,
    #[command(flatten)]
    reports: ReportArguments,
    #[command(flatten)]
    display: DisplayArguments,
}

const EXAMPLES: &str = "\
Examples:
  Run eight nodes in a ring:
    rumormill cluster
  Play a demo:
    rumormill cluster partition-heal
  Run a cluster that you can stop and resume:
    rumormill cluster hello --data-dir lab --port 9000
  Print log lines and a verdict:
    rumormill cluster hello --headless --duration 30s

More examples:
  Run in virtual time, where P pauses and + speeds up:
    rumormill cluster churn --engine simulation
  Give each node its own process:
    rumormill cluster churn --processes
  Make a recording for `rumormill replay`:
    rumormill cluster churn --record run.jsonl
  Use QUIC instead of TCP:
    rumormill cluster ring-8 --transport quic
  Change a value of the preset:
    rumormill cluster mesh-16 --set relay.fan_out=0
  Write reports:
    rumormill cluster mesh-16 --seeds 1..5 --report runs.json
    rumormill cluster mine.toml --seed 7 --report run.json --junit run.xml
  Search for a bug in a protocol:
    rumormill cluster chaos --protocol \"node app.js\" --seeds 1..200 --shrink";

fn engine(text: &str) -> Result<EngineKind, String> {
    text.parse().map_err(|_| "choose simulation or sockets".to_owned())
}

/// The file of `cluster --junit`. It is taken from the bare words, because another argument may be invalid.
pub(super) fn junit_file() -> Option<PathBuf> {
    let mut words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    if words.next()? != "cluster" {
        return None;
    }
    let option = words.find(|word| word == "--junit" || word.starts_with("--junit="))?;
    let path = option.strip_prefix("--junit=").map(str::to_owned).or_else(|| words.next())?;
    Some(paths::expand_text(&path).into())
}

pub(super) fn run(arguments: ClusterArguments, protocols: ProtocolFactories, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    let mut protocols = Protocols::new(protocols, &arguments.programs, &shutdown);
    protocols.is_watched = arguments.shows_messages();
    if arguments.processes && !protocols.is_empty() {
        return Err(CliError::Usage(
            "--processes: custom protocols run only with all nodes in one process. Omit --processes".to_owned(),
        ));
    }
    let mut preset = arguments.find_preset()?;
    if let Some(seed) = arguments.seed {
        preset = preset.with_seed(seed)?;
    }
    protocols.check_needs(&preset)?;
    // The runtime's threads handle signals and sockets, and this one runs the scenario.
    let runtime = start_runtime(thread_count())?;
    let _context = runtime.enter();
    // Before any node runs, a signal can end the process at once: the first blocks of a long chain take a while.
    let listens_first = arguments.processes || arguments.seeds.is_some() || arguments.shrink;
    if listens_first {
        signals::listen(shutdown.clone())?;
    }
    let inputs =
        Files::default().reads(arguments.programs.files()).reads_preset(arguments.preset.as_deref().unwrap_or(DEFAULT), &preset);
    arguments.reports.check(inputs.writes("--record", arguments.record.as_deref()))?;
    let implied = arguments.data_dir.as_ref().map(|_| EngineKind::Sockets);
    preset.engine = arguments.engine.or(implied).unwrap_or(preset.engine);
    preset.transport = arguments.transport.unwrap_or(preset.transport);
    arguments.check(&preset)?;
    if arguments.shrink {
        let seeds = arguments.seeds.as_ref().map_or(std::slice::from_ref(&preset.seed), Seeds::all);
        let ClusterArguments { duration, jobs, .. } = arguments;
        let search_command = arguments.without_shrink();
        return Shrink { preset: &preset, seeds, duration, jobs, protocols: &protocols, search_command }.run(&shutdown.flag);
    }
    if arguments.seeds.is_none() {
        arguments.display.check()?;
    }
    let (directory, port) = arguments.open_directory(&preset)?;
    if let Some(directory) = &directory {
        preset = directory.preset.clone();
    }
    let cluster = Cluster {
        protocols: &protocols,
        runtime: runtime.handle(),
        processes: arguments.processes,
        duration: arguments.duration,
        speed: arguments.speed,
        record: arguments.record.as_deref(),
        keep: arguments.keep,
        rpc: arguments.server(&preset),
        directory,
        port,
        readonly: arguments.readonly,
        reports: &arguments.reports,
        display: &arguments.display,
    };
    if let Some(seeds) = &arguments.seeds {
        return study::seeds::run(&cluster, &preset, seeds, arguments.jobs, &shutdown);
    }
    let backend = cluster.create_backend(&preset)?;
    if !listens_first {
        signals::listen(shutdown.clone())?;
    }
    cluster.run(&preset, backend, &shutdown)
}

impl ClusterArguments {
    /// The named preset, or else the one of the data directory, with the changes of `--set`.
    fn find_preset(&self) -> Result<Preset, CliError> {
        if let (None, Some(path)) = (&self.preset, &self.data_dir)
            && let Some(description) = Description::read(path)?
        {
            return description.preset(path, &self.set);
        }

        let preset = Preset::find_with(self.preset.as_deref().unwrap_or(DEFAULT), &self.set)?;
        check_story(&preset).map_err(|error| CliError::Usage(format!("PRESET: {error}")))?;
        print_remarks(&preset);
        Ok(preset)
    }

    /// The user's command, as one that only runs its seeds.
    fn without_shrink(&self) -> String {
        let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
        let words: Vec<_> = words.filter(|word| word != "--shrink").collect();
        let headless = if self.seeds.is_none() && self.display.format().is_none() { " --headless" } else { "" };
        format!("rumormill {}{headless}", shell::join(&words))
    }

    /// Opens the data directory, if there is one. Also returns the port of the first node, which the directory remembers.
    fn open_directory(&self, preset: &Preset) -> Result<(Option<Arc<ClusterDirectory>>, Option<u16>), CliError> {
        let Some(path) = &self.data_dir else {
            check_ports(self.port, preset.nodes.count as usize, preset)?;
            return Ok((None, self.port));
        };

        let directory = ClusterDirectory::open(path, preset)?;
        let Description { first_port: stored, network, .. } = directory.description();
        let port = self.port.or(stored);
        check_ports(port, network.map_or(preset.nodes.count as usize, |network| network.ports().len()), preset)?;
        if port != stored {
            directory.update(|description| description.first_port = port).map_err(CliError::Runtime)?;
        }
        Ok((Some(Arc::new(directory)), port))
    }

    fn server(&self, preset: &Preset) -> Option<ClusterServer> {
        let has_default = preset.engine == EngineKind::Sockets && self.wants_default_server();
        self.rpc.map(ClusterServer::Requested).or(has_default.then_some(ClusterServer::Default))
    }

    fn wants_default_server(&self) -> bool {
        let has_user = self.data_dir.is_some() || self.display.format().is_none() && self.seeds.is_none();
        cfg!(feature = "rpc") && has_user && !self.no_rpc && !self.readonly
    }

    /// Whether anybody can see the messages of custom protocols.
    fn shows_messages(&self) -> bool {
        let is_followed =
            self.display.shows_messages() || self.record.is_some() || self.rpc.is_some() || self.wants_default_server();
        is_followed && self.seeds.is_none() && !self.shrink || self.reports.is_page()
    }

    /// Rejects arguments that the preset or the engine does not support.
    fn check(&self, preset: &Preset) -> Result<(), CliError> {
        let error = if self.data_dir.is_some() && preset.engine == EngineKind::Simulation {
            "--data-dir: a simulation can't be resumed; it repeats from its seed instead. Omit --engine or --data-dir".to_owned()
        } else if let Some(error) = preset.rejected_by(preset.engine) {
            format!("{}: {error}", if self.data_dir.is_some() { "--data-dir" } else { "--engine" })
        } else if self.port.is_some() && preset.engine == EngineKind::Simulation {
            "--port: a simulation has no sockets. Use --engine sockets, or omit --port".to_owned()
        } else if self.processes && preset.engine == EngineKind::Simulation {
            "--processes: a simulation runs in one process. Use --engine sockets, or omit --processes".to_owned()
        } else if self.shrink && preset.engine == EngineKind::Sockets {
            "--shrink: only a simulation repeats a failure. Use --engine simulation".to_owned()
        } else if self.transport.is_some() && preset.engine == EngineKind::Simulation {
            "--transport: a simulation has no sockets. Use --engine sockets, or omit --transport".to_owned()
        } else if self.speed.is_some() && preset.engine == EngineKind::Sockets {
            let fix = match preset.rejected_by(EngineKind::Simulation) {
                None => "Use --engine simulation, or omit --speed",
                Some(_) => "Omit --speed",
            };
            format!("--speed: nodes on sockets run in real time. {fix}")
        } else {
            return Ok(());
        };
        Err(CliError::Usage(error))
    }
}

/// Checks that this many ports from `first` on exist and are free, so that no node is missing from the start.
fn check_ports(first: Option<u16>, count: usize, preset: &Preset) -> Result<(), CliError> {
    let Some(first) = first else { return Ok(()) };
    let last = usize::from(first) + count.saturating_sub(1);
    let Ok(last) = u16::try_from(last) else {
        return Err(CliError::Usage(format!(
            "--port {first}: {count} nodes would need ports up to {last}, but the highest is 65535"
        )));
    };

    // The processes of a killed cluster hold their ports for a moment.
    let deadline = Instant::now() + PORT_PATIENCE;
    for port in first..=last {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let bind = || {
            if preset.transport == TransportKind::Quic { UdpSocket::bind(address).map(drop) } else { bind_tcp(address).map(drop) }
        };
        while let Err(error) = bind() {
            if Instant::now() >= deadline {
                let error = format!("--port {first}: a node cannot listen on port {port}: {error}. Choose another --port");
                return Err(CliError::Runtime(error));
            }
            std::thread::sleep(PORT_PATIENCE / 20);
        }
    }
    Ok(())
}
