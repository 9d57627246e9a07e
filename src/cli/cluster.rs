//! `rumormill cluster`: runs the nodes of a preset, in this process or one process each.

use super::overridden::refuse_change;
use super::preset::{check_story, print_remarks};
use super::{guesses, help};
use crate::config::{paths, values};
use crate::error::CliError;
use crate::local::description::PresetArguments;
use crate::local::{Description, ServerlessCluster};
use crate::output::guard::Files;
use crate::output::report::ReportArguments;
use crate::protocol_program::{ProgramArguments, Protocols};
use crate::rpc::PORT_OFFSET;
use crate::session::cluster::{self, ClusterSettings};
use crate::session::display::DisplayArguments;
use crate::session::rpc::ClusterServer;
use crate::session::{SessionPlan, signals, start_runtime, thread_count};
use crate::shutdown::Shutdown;
use crate::study;
use crate::study::seed_list::Seeds;
use crate::study::seeds::SeedSearch;
use crate::study::shrink::Shrink;
use clap::{Args as _, FromArgMatches as _};
use rumormill_node::proto::ProtocolFactories;
use rumormill_node::util::sanitize;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{BUILT_IN, DEFAULT, EngineKind, TransportKind, preset_change};
use rumormill_scenario::values::{Speed, shell};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use tokio::runtime::Handle;

#[derive(Debug, clap::Args)]
#[command(help_template = help::EXAMPLES_FIRST, before_help = EXAMPLES, after_long_help = DETAILS)]
#[command(mut_args = |argument| help::shorten(argument, &SHORT_HELP))]
pub(super) struct ClusterArguments {
    /// A built-in preset (see `rumormill preset list`) or a preset file [default: the one in
    /// --data-dir, or ring-8]
    #[arg(value_name = "PRESET")]
    preset: Option<String>,
    /// Keep the cluster in this directory, and resume it from there. The nodes run on sockets
    #[arg(long, value_name = "DIR", conflicts_with_all = ["seeds", "shrink"])]
    data_dir: Option<PathBuf>,
    /// The first node's port; the others count up from it [default: the same as last time, or any
    /// free ports]
    #[arg(
        long,
        value_name = "PORT",
        value_parser = first_port,
        conflicts_with_all = ["seeds", "shrink"]
    )]
    port: Option<u16>,
    /// Run the nodes in a simulation (virtual time, reproducible) or on real sockets [default: the
    /// preset's engine]
    #[arg(long, value_name = "ENGINE", value_parser = engine)]
    engine: Option<EngineKind>,
    /// Transport for nodes on sockets [default: the preset's transport]
    #[arg(long, value_name = "NAME")]
    transport: Option<TransportKind>,

    /// Override a preset value, such as nodes.count=5 or links.latency=100ms; can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = preset_change)]
    set: Vec<String>,
    #[command(flatten)]
    programs: ProgramArguments,
    /// Resume the cluster in --data-dir even if you omit a --protocol that it last ran with
    #[arg(long, requires = "data_dir")]
    forget_protocols: bool,

    /// Run each node in its own process, so that killing a node is a real kill -9 (sockets only)
    #[arg(long)]
    processes: bool,
    /// Random seed for keys, links and traffic [default: the preset's seed]
    #[arg(long, value_name = "N", value_parser = values::run_seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Run once per seed, such as 1..5 or 1,5,9, and print the mean results instead of the
    /// dashboard
    #[arg(long, value_name = "SEEDS", conflicts_with_all = ["seed", "record", "keep"])]
    seeds: Option<Seeds>,
    /// Number of seeds to run in parallel, with --seeds or --shrink [default: one per core]
    #[arg(long, value_name = "N", value_parser = values::jobs)]
    jobs: Option<NonZeroUsize>,
    /// With --seeds, stop at the first seed that fails
    #[arg(long, requires = "seeds")]
    fail_fast: bool,
    /// Find the first seed that fails, remove as many faults as possible, and save the result as a
    /// preset (simulation only)
    #[arg(
        long,
        conflicts_with_all = [
            "record", "junit", "report", "arrivals", "keep",
            "rpc", "rpc_listen", "processes", "json",
        ]
    )]
    shrink: bool,
    /// Stop after this long, such as 30s or 5m, and exit with 1 if an expectation is missed
    #[arg(long, value_name = "TIME", value_parser = values::duration, allow_hyphen_values = true)]
    duration: Option<Duration>,
    /// Speed of virtual time (simulation only): a factor such as 10x, or max [default: the preset's
    /// on the dashboard, max without]
    #[arg(long, value_name = "SPEED", allow_hyphen_values = true)]
    speed: Option<Speed>,
    /// Record the run to this file, for `rumormill replay`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Leave the nodes running if an expectation is missed
    #[arg(long)]
    keep: bool,
    /// Serve JSON-RPC on this port, or on any free one. A cluster on sockets with a dashboard or
    /// --data-dir does so by default, on --port + 1000 or a free port
    #[arg(
        long,
        value_name = "PORT",
        num_args = 0..=1,
        default_missing_value = "0",
        require_equals = true
    )]
    rpc: Option<u16>,
    /// Address of the JSON-RPC server, on port 9080 unless --rpc or --port says otherwise. If other
    /// machines can reach it, every call needs the token, but /metrics, /health and /ready stay
    /// open [default: 127.0.0.1]
    #[arg(
        long,
        value_name = "ADDR",
        value_parser = values::listen_address,
        conflicts_with = "seeds"
    )]
    rpc_listen: Option<IpAddr>,
    /// Do not serve JSON-RPC
    #[arg(long, conflicts_with_all = ["rpc", "rpc_listen"])]
    no_rpc: bool,
    /// Do not allow faults from the dashboard
    #[arg(long)]
    readonly: bool,
    /// Print only a demo's notes, the dashboard's events and a summary, instead of showing the
    /// dashboard
    #[arg(long, conflicts_with_all = ["json", "log_time", "seeds", "shrink"])]
    brief: bool,
    #[command(flatten)]
    reports: ReportArguments,
    #[command(flatten)]
    pub display: DisplayArguments,
}

const EXAMPLES: &str = "\
Examples:
  rumormill cluster
  rumormill cluster partition-heal
  rumormill cluster hello --headless --duration 30s";

/// The arguments that `cluster -h` shows, each with a short help text, so that the page fits on an
/// 80x24 screen.
const SHORT_HELP: [(&str, &str); 8] = [
    ("preset", "A name from `rumormill preset list`, or a file [default: ring-8]"),
    ("data_dir", "Keep the cluster here, and resume it from here"),
    ("engine", "Run in a simulation, or on sockets"),
    ("set", "Override a preset value, such as nodes.count=5"),
    ("seed", "Random seed for keys, links and traffic"),
    ("duration", "Stop after this long, and check the expectations"),
    ("record", "Record the run, for `rumormill replay`"),
    ("brief", "Print the main events instead of the dashboard"),
];

const DETAILS: &str = "\
More examples:
  Read a demo as text:
    rumormill cluster partition-heal --brief
  Run a cluster that you can stop and resume:
    rumormill cluster hello --data-dir lab --port 9000
  Run in virtual time, where P pauses and + speeds up:
    rumormill cluster churn --engine simulation
  Give each node its own process:
    rumormill cluster churn --processes
  Make a recording for `rumormill replay`:
    rumormill cluster churn --record run.jsonl
  Use QUIC instead of TCP:
    rumormill cluster ring-8 --transport quic
  Override a preset value:
    rumormill cluster mesh-16 --set relay.fan_out=0
  Write reports:
    rumormill cluster mesh-16 --seeds 1..5 --report runs.json
    rumormill cluster mine.toml --seed 7 --report run.json --junit run.xml
  Search for a bug in a protocol:
    rumormill cluster chaos --protocol \"node app.js\" --seeds 1..200 --shrink

Without a dashboard, the run ends when its preset says so, unless you pass --duration. A run that \
you change from the dashboard gets no verdict, unless you pass --duration or --junit.

A resumed cluster keeps generating traffic, but has no timeline, notes or expectations. You can \
change its --port and --processes. Wallet commands and mining_mine don't work with --processes, \
and lab_snapshot and lab_revert don't work with --data-dir.

A report replaces an earlier report only once it has been written in full. You can also write a \
report to a pipe or a device, such as /dev/stdout.

Press O on the dashboard to switch to another preset. The new run keeps only the display options, \
--readonly and --no-rpc, and it decides the exit code.";

fn engine(text: &str) -> Result<EngineKind, String> {
    text.parse().map_err(|_| "choose simulation or sockets".to_owned())
}

fn first_port(text: &str) -> Result<u16, &'static str> {
    text.parse()
        .ok()
        .filter(|port| *port > 0)
        .ok_or("write a port from 1 to 65535, or omit --port to use any free ones")
}

/// Returns the words of the user's command line, without the program's name.
fn typed_words() -> Vec<String> {
    std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect()
}

/// Returns the path given to `cluster --junit`, if any. It scans the raw arguments, because another
/// one may fail to parse.
pub(super) fn junit_file() -> Option<PathBuf> {
    let mut words = typed_words().into_iter();
    if words.next()? != "cluster" {
        return None;
    }
    let option = words.find(|word| word == "--junit" || word.starts_with("--junit="))?;
    let path = option.strip_prefix("--junit=").map(str::to_owned).or_else(|| words.next())?;
    Some(paths::expand_text(&path).into())
}

/// How `rumormill cluster` runs its preset: once, once per seed, or to shrink a failure.
#[derive(Clone, Copy)]
enum Mode<'a> {
    Once,
    /// Runs the preset with each of these seeds, and compares the results.
    Seeds(&'a Seeds),
    /// Searches for a seed that fails, and simplifies that run.
    Shrink,
}

pub(super) fn run(
    arguments: &ClusterArguments,
    protocols: ProtocolFactories,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    let protocols = arguments.protocols(protocols, shutdown)?;
    let preset = arguments.checked_preset(&protocols)?;

    // The runtime's threads handle signals and sockets, and this one runs the scenario.
    let runtime = start_runtime(thread_count())?;
    let _context = runtime.enter();
    let preset_arguments = arguments.preset_arguments();
    let settings = arguments.settings(&preset, &preset_arguments, &protocols, runtime.handle());

    match arguments.mode() {
        Mode::Once => {
            if settings.session.has_dashboard() {
                arguments.display.check()?;
            }
            cluster::run(&settings, &preset, shutdown)
        }
        Mode::Seeds(seeds) => {
            signals::listen(shutdown.clone())?;
            let cluster = ServerlessCluster {
                name: preset.name.clone(),
                process: std::process::id(),
                has_several_seeds: true,
            };
            let _listing = if preset.engine == EngineKind::Sockets { cluster.list() } else { None };

            let search =
                SeedSearch { seeds, jobs: arguments.jobs, stops_at_failure: arguments.fail_fast };
            study::seeds::run(&settings, &preset, search, shutdown)
        }
        Mode::Shrink => {
            signals::listen(shutdown.clone())?;
            arguments.shrink(&preset, &protocols).run(&shutdown.flag)
        }
    }
}

impl ClusterArguments {
    /// Returns the arguments of a plain `rumormill cluster`, without any options.
    pub(super) fn by_default() -> Result<Self, CliError> {
        let matches =
            Self::augment_args(clap::Command::new("cluster")).try_get_matches_from(["cluster"]);
        matches
            .and_then(|matches| Self::from_arg_matches(&matches))
            .map_err(|error| CliError::Usage(error.to_string()))
    }

    /// Returns the arguments for running a preset that the user has picked next. They keep the
    /// display options and the restrictions, but nothing specific to the previous preset.
    pub(super) fn switched_to(&self, preset: &str) -> Result<Self, CliError> {
        Ok(Self {
            preset: Some(preset.to_owned()),
            no_rpc: self.no_rpc,
            readonly: self.readonly,
            display: self.display.clone(),
            ..Self::by_default()?
        })
    }

    const fn mode(&self) -> Mode<'_> {
        match &self.seeds {
            _ if self.shrink => Mode::Shrink,
            Some(seeds) => Mode::Seeds(seeds),
            None => Mode::Once,
        }
    }

    /// Combines the protocols that are compiled into the program with those given by `--protocol`.
    fn protocols(
        &self,
        compiled: ProtocolFactories,
        shutdown: &Shutdown,
    ) -> Result<Protocols, CliError> {
        let mut protocols = Protocols::new(compiled, &self.programs, shutdown);
        protocols.is_watched = self.shows_messages();
        if self.processes && !protocols.is_empty() {
            let error = "--processes: custom protocols run only with all nodes in one process. \
                         Omit --processes";
            return Err(CliError::Usage(error.to_owned()));
        }
        Ok(protocols)
    }

    /// Loads the preset and applies all overrides from the arguments. Fails unless it suits the
    /// protocols, the files and the other arguments.
    fn checked_preset(&self, protocols: &Protocols) -> Result<Preset, CliError> {
        let stored = self.data_dir.as_deref().map(Description::read).transpose()?.flatten();
        let mut preset = self.find_preset(stored.as_ref())?;
        // A stored cluster resumes with the command that created it, whatever that has overridden.
        if stored.is_none() {
            self.check_changes(&preset)?;
        }
        if let Some(seed) = self.seed {
            preset = preset.with_seed(seed)?;
        }
        self.check_earlier_protocols(protocols)?;
        protocols.check_needs(&preset)?;

        let name = self.preset.as_deref().unwrap_or(DEFAULT);
        let inputs = Files::default().reads(self.programs.files()).reads_preset(name, &preset);
        self.reports.check(inputs.writes("--record", self.record.as_deref()))?;

        let implied_engine = self.data_dir.as_ref().map(|_| EngineKind::Sockets);
        preset.engine = self.engine.or(implied_engine).unwrap_or(preset.engine);
        preset.transport = self.transport.unwrap_or(preset.transport);
        self.check(&preset)?;
        Ok(preset)
    }

    /// Refuses a `--set` that an option overrides. The options aren't yet applied to `preset`.
    fn check_changes(&self, preset: &Preset) -> Result<(), CliError> {
        if self.seed.is_some_and(|seed| seed != preset.seed) {
            refuse_change(&self.set, "seed", "--seed")?;
        }
        if self.seeds.as_ref().is_some_and(|seeds| !seeds.all().contains(&preset.seed)) {
            refuse_change(&self.set, "seed", "--seeds")?;
        }
        if self.engine.is_some_and(|engine| engine != preset.engine) {
            refuse_change(&self.set, "engine", "--engine")?;
        }
        if self.data_dir.is_some() && preset.engine != EngineKind::Sockets {
            refuse_change(&self.set, "engine", "--data-dir")?;
        }
        if self.transport.is_some_and(|transport| transport != preset.transport) {
            refuse_change(&self.set, "transport", "--transport")?;
        }
        Ok(())
    }

    /// Refuses to resume a cluster without a protocol that it last ran with, unless the user asks
    /// for that. Its chain would go on without the protocol's rules.
    fn check_earlier_protocols(&self, protocols: &Protocols) -> Result<(), CliError> {
        if self.forget_protocols {
            return Ok(());
        }
        let Some(path) = &self.data_dir else { return Ok(()) };
        let Some(description) = Description::read(path)? else { return Ok(()) };
        let omitted = protocols.omitted(&description.protocols);
        if omitted.is_empty() {
            return Ok(());
        }

        let options: Vec<&str> = omitted.iter().flat_map(|line| ["--protocol", line]).collect();
        Err(CliError::Usage(sanitize(&format!(
            "--data-dir {}: its cluster last ran with a protocol that you've omitted. Resume it \
             with `rumormill {} {}`, or add --forget-protocols to go on without that protocol",
            path.display(),
            shell::join(&typed_words()),
            shell::join(&options)
        ))))
    }

    /// Loads the named preset, or else the one stored in the data directory, and applies the
    /// `--set` overrides. `stored` describes the cluster in that directory, if it has one.
    fn find_preset(&self, stored: Option<&Description>) -> Result<Preset, CliError> {
        if let (None, Some(path)) = (&self.preset, &self.data_dir)
            && let Some(description) = stored
        {
            // If `--set` doesn't fit the stored preset, fall back to the default preset. This very
            // command may have created the cluster from that, with overrides that apply only to the
            // original.
            let preset = description.preset(path, &self.set);
            if preset.is_ok() || self.set.is_empty() || description.name != DEFAULT {
                return preset;
            }
        }

        let name = self.preset.as_deref().unwrap_or(DEFAULT);
        let find = if stored.is_some() { Preset::find_to_resume } else { Preset::find_with };
        let preset = find(name, &self.set)
            .map_err(|error| guesses::with_tip(error.into(), "cluster", name))?;
        check_story(&preset).map_err(|error| CliError::Usage(format!("PRESET: {error}")))?;
        print_remarks(&preset);
        Ok(preset)
    }

    fn preset_arguments(&self) -> PresetArguments {
        let name = self.preset.as_deref().unwrap_or(DEFAULT);
        let is_built_in = BUILT_IN.iter().any(|(built_in, _)| *built_in == name);
        PresetArguments {
            is_built_in,
            set: self.set.clone(),
            seed: self.seed,
            transport: self.transport,
        }
    }

    fn settings<'a>(
        &'a self,
        preset: &Preset,
        preset_arguments: &'a PresetArguments,
        protocols: &'a Protocols,
        runtime: &'a Handle,
    ) -> ClusterSettings<'a> {
        ClusterSettings {
            protocols,
            runtime,
            processes: self.processes,
            duration: self.duration,
            speed: self.speed,
            keep: self.keep,
            rpc: self.server(preset),
            data_dir: self.data_dir.as_deref(),
            preset_arguments,
            port: self.port,
            readonly: self.readonly,
            reports: &self.reports,
            session: self.session(),
        }
    }

    fn session(&self) -> SessionPlan<'_> {
        let plan = SessionPlan::new(&self.display, self.record.as_deref());
        if self.brief { plan.brief() } else { plan }
    }

    fn shrink<'a>(&'a self, preset: &'a Preset, protocols: &'a Protocols) -> Shrink<'a> {
        let seeds = self.seeds.as_ref().map_or(std::slice::from_ref(&preset.seed), Seeds::all);
        Shrink {
            preset,
            seeds,
            duration: self.duration,
            jobs: self.jobs,
            protocols,
            search_command: self.without_shrink(),
        }
    }

    /// Returns the user's command line without `--shrink`, so that it only runs the seeds.
    fn without_shrink(&self) -> String {
        let mut words = typed_words();
        words.retain(|word| word != "--shrink");
        let headless = if self.seeds.is_none() && self.display.format().is_none() {
            " --headless"
        } else {
            ""
        };
        format!("rumormill {}{headless}", shell::join(&words))
    }

    fn server(&self, preset: &Preset) -> Option<ClusterServer> {
        let has_default = preset.engine == EngineKind::Sockets && self.wants_default_server();
        self.requested_server()
            .map(ClusterServer::Requested)
            .or(has_default.then_some(ClusterServer::Default))
    }

    /// Returns the RPC server address that `--rpc` or `--rpc-listen` asks for, if any. Remote
    /// clients must know the port, so with `--rpc-listen` it defaults to the one that a single node
    /// would use.
    fn requested_server(&self) -> Option<SocketAddr> {
        const FIRST_PORT: u16 = 8080;
        let Some(ip) = self.rpc_listen else {
            return self.rpc.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        };
        let usual = self.port.unwrap_or(FIRST_PORT).checked_add(PORT_OFFSET).unwrap_or(0);
        Some(SocketAddr::new(ip, self.rpc.unwrap_or(usual)))
    }

    /// Returns whether a cluster on sockets should serve JSON-RPC without being asked to.
    fn wants_default_server(&self) -> bool {
        let shows_dashboard = self.session().has_dashboard() && self.seeds.is_none();
        let is_interactive = self.data_dir.is_some() || shows_dashboard;
        cfg!(feature = "rpc") && is_interactive && !self.no_rpc && !self.readonly
    }

    /// Returns whether any output of this run can show the messages of custom protocols.
    fn shows_messages(&self) -> bool {
        let is_followed = match self.mode() {
            Mode::Once => {
                self.session().shows_messages()
                    || self.requested_server().is_some()
                    || self.wants_default_server()
            }
            Mode::Seeds(_) | Mode::Shrink => false,
        };
        is_followed || self.reports.is_page()
    }

    /// Rejects arguments that the preset or the engine does not support.
    fn check(&self, preset: &Preset) -> Result<(), CliError> {
        let reject = |text: &str| Err(CliError::Usage(text.to_owned()));
        let is_simulation = preset.engine == EngineKind::Simulation;
        let is_on_sockets = preset.engine == EngineKind::Sockets;

        if is_simulation && self.data_dir.is_some() {
            return reject(
                "--data-dir: a simulation can't be resumed; it repeats from its seed instead. Omit \
                 --engine or --data-dir",
            );
        }
        if let Some(error) = preset.rejected_by(preset.engine) {
            let option = if self.data_dir.is_some() { "--data-dir" } else { "--engine" };
            return reject(&format!("{option}: {error}"));
        }

        if is_simulation && self.port.is_some() {
            return reject(
                "--port: a simulation has no sockets. Use --engine sockets, or omit --port",
            );
        }
        if is_simulation && self.processes {
            return reject(
                "--processes: a simulation runs in one process. Use --engine sockets, or omit \
                 --processes",
            );
        }
        if is_simulation && self.transport.is_some() {
            return reject(
                "--transport: a simulation has no sockets. Use --engine sockets, or omit \
                 --transport",
            );
        }

        if is_on_sockets && self.shrink {
            return reject(
                "--shrink: only a simulation repeats a failure. Use --engine simulation",
            );
        }
        if is_on_sockets && self.speed.is_some() {
            let fix = match preset.rejected_by(EngineKind::Simulation) {
                None => "Use --engine simulation, or omit --speed",
                Some(_) => "Omit --speed",
            };
            return reject(&format!("--speed: nodes on sockets run in real time. {fix}"));
        }
        Ok(())
    }
}
