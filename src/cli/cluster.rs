//! `rumormill cluster`: runs the nodes of a preset, in this process or one process each.

use super::preset::check_story;
use crate::config::values;
use crate::error::CliError;
use crate::output::progress::replace_line;
use crate::output::report::{self, ReportArguments};
use crate::output::{write_stderr, write_stdout};
use crate::rpc;
use crate::session::display::DisplayArguments;
use crate::session::rpc::start_for_cluster;
use crate::session::shutdown::{Reason, Shutdown};
use crate::session::{Outputs, RunClock, Session, signals, start_runtime, thread_count};
use crate::study::compare::{self, Runs};
use crate::study::runs::{self, FinishedRun};
use rumormill_node::net::Workers;
use rumormill_node::proto::{ProtocolFactories, Time};
use rumormill_node::store::StoreError;
use rumormill_scenario;
use rumormill_scenario::preset::{EngineKind, TimelineEntry};
use rumormill_scenario::report::Report;
use rumormill_scenario::state::model::{LogLevel, UserCommand, Verdict};
use rumormill_scenario::state::{Format, RunEvent, RunInfo};
use rumormill_scenario::values::format_duration;
use rumormill_scenario::{
    Backend, DEFAULT, Outcome, Plan, Preset, Readers, RunDirectory, RunListener, RunSettings, ScenarioRunner, SocketBackend,
    Speed, preset_change,
};
use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tokio::runtime::Handle;

/// Minimum number of initial blocks for which a message explains the delay.
const LONG_CHAIN: u32 = 1_000;

/// The exit code of a run with `--duration` or `--seeds`, or of a study, that the user ended before its verdict, as shells use it for
/// Ctrl-C.
pub const INTERRUPTED: u8 = 130;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct ClusterArguments {
    /// Name of a built-in preset (see `rumormill preset list`), or path of a preset file
    #[arg(value_name = "PRESET", default_value = DEFAULT)]
    preset: String,
    /// Run the nodes in a simulation (virtual time, reproducible) or on real sockets [default: the preset's engine]
    #[arg(long, value_name = "ENGINE", value_parser = engine)]
    engine: Option<EngineKind>,
    /// Change a value of the preset, such as relay.fan_out=5 or links.latency=100ms; can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = preset_change)]
    set: Vec<String>,
    /// Run each node in its own process, so that killing a node is a real kill -9 (not in a simulation)
    #[arg(long)]
    processes: bool,
    /// Seed of keys, links and traffic [default: the preset's seed]
    #[arg(long, value_name = "N", value_parser = values::run_seed, allow_negative_numbers = true)]
    seed: Option<u64>,
    /// Run once for each seed from the first to the last, such as 1..5, on all cores and without the dashboard, and print the mean of
    /// the results
    #[arg(long, value_name = "RANGE", value_parser = seed_range, conflicts_with_all = ["seed", "record", "junit", "keep"])]
    seeds: Option<RangeInclusive<u64>>,
    /// End after this time, such as 30s or 5m, and check the expectations: exit code 0 if they are met, 1 if not
    #[arg(long, value_name = "TIME", value_parser = values::duration, allow_hyphen_values = true)]
    duration: Option<Duration>,
    /// Speed of virtual time (simulation only): a factor such as 10x, or max [default: 1x on the dashboard, max without]
    #[arg(long, value_name = "SPEED", allow_hyphen_values = true)]
    speed: Option<Speed>,
    /// Record the run into this file, for `rumormill replay`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Leave the nodes running if an expectation is missed
    #[arg(long)]
    keep: bool,
    /// Answer JSON-RPC requests on this port of the loopback interface; without PORT on any free one
    #[arg(long, value_name = "PORT", num_args = 0..=1, default_missing_value = "0", require_equals = true)]
    rpc: Option<u16>,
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
  rumormill cluster                                      eight nodes in a ring
  rumormill cluster hello                                three nodes on a line
  rumormill cluster hello --headless --duration 30s      prints log lines and the result
  rumormill cluster churn --engine simulation            virtual time: P pauses, . steps, + is faster
  rumormill cluster churn --engine simulation --headless  as fast as possible
  rumormill cluster mesh-16 --set relay.fan_out=0        with another value in the preset
  rumormill cluster mesh-16 --seeds 1..5 --report runs.json  for `rumormill compare`
  rumormill cluster churn --record run.jsonl             for `rumormill replay run.jsonl`
  rumormill cluster churn --processes                    one process per node: kill one and watch
  rumormill cluster my-preset.toml --seed 7 --report report.json --junit report.xml";

fn engine(text: &str) -> Result<EngineKind, String> {
    text.parse().map_err(|_| "choose simulation or sockets".to_owned())
}

pub fn seed_range(text: &str) -> Result<RangeInclusive<u64>, String> {
    let range = text.split_once("..").and_then(|(first, last)| Some(first.parse().ok()?..=last.parse().ok()?));
    range.filter(|range| !range.is_empty()).ok_or_else(|| "write the first and the last seed, as in 1..5".to_owned())
}

pub fn run(arguments: ClusterArguments, protocols: ProtocolFactories, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    if arguments.processes && !protocols.is_empty() {
        return Err(CliError::Usage("--processes: custom protocols run in this process only".to_owned()));
    }
    let mut preset = Preset::find_with(&arguments.preset, &arguments.set)?;
    check_story(&preset).map_err(|error| CliError::Usage(format!("PRESET: {error}")))?;
    preset.warnings.iter().for_each(|warning| write_stderr(format_args!("{warning}\n")));
    preset.seed = arguments.seed.unwrap_or(preset.seed);
    // The runtime's threads handle signals and sockets, and this one runs the scenario.
    let runtime = start_runtime(thread_count())?;
    let _context = runtime.enter();
    // Before any node runs, a signal can end the process at once: the first blocks of a long chain take a while.
    let listens_first = arguments.processes || arguments.seeds.is_some();
    if listens_first {
        signals::listen(shutdown.clone())?;
    }
    arguments.reports.check()?;
    preset.engine = arguments.engine.unwrap_or(preset.engine);
    arguments.check(&preset)?;
    if let Some(seeds) = &arguments.seeds {
        return run_seeds(&arguments, &preset, &protocols, seeds.clone(), runtime.handle(), &shutdown);
    }
    let mut plan = Plan::new(&preset);
    arguments.reports.prepare(&mut plan);
    arguments.display.check()?;
    let mut backend = arguments.create_backend(&preset, &protocols, runtime.handle())?;
    if !listens_first {
        signals::listen(shutdown.clone())?;
    }

    let start = backend.start_time();
    let virtual_time = preset.engine == EngineKind::Simulation;
    let speed = arguments.speed(arguments.display.format().is_some());
    let info = RunInfo::new(&preset, plan.count, start, if virtual_time { speed } else { Speed::REAL });
    let record = arguments.record.as_deref();
    let clock = RunClock::starting_at(start);
    let mut session = Session::new(info, clock, &arguments.display, record, arguments.rpc.is_some(), |_| {})?;
    let format = session.format;
    let readers = Readers {
        observers: session.reads_traffic() || arguments.display.line_level() > LogLevel::Info,
        lines: format.is_some(),
        charts: arguments.reports.has_charts(),
    };
    let settings = arguments.run_settings(&preset, &plan, format.is_some(), readers);

    let (sender, commands) = mpsc::channel();
    let rpc = match arguments.rpc.zip(session.outputs.state.clone()) {
        Some((port, run)) => {
            let sender = sender.clone();
            // The run may have ended already.
            let commands = Box::new(move |request| drop(sender.send(request)));
            let (nodes, is_readonly) = (backend.clients(), arguments.readonly);
            let context = rpc::Context { run, nodes, commands: Some(commands), set_log_level: None, is_readonly };
            Some(start_for_cluster(port, context, start)?)
        }
        None => None,
    };
    let observer = Arc::new(ClusterObserver {
        outputs: Arc::clone(&session.outputs),
        has_dashboard: format.is_none(),
        // The lines go to a file or a pipe, and the terminal would show nothing.
        show_progress: format.is_some() && virtual_time && !std::io::stdout().is_terminal() && std::io::stderr().is_terminal(),
        shutdown: Arc::clone(&shutdown.flag),
    });
    let controls = rumormill_scenario::supported_controls(preset.engine, arguments.readonly);
    let on_command = move |command: UserCommand| drop(sender.send(command.into()));
    session.show(&arguments.display, controls, on_command, shutdown.clone())?;

    let saved_preset = preset.clone();
    let directory = std::env::current_dir().unwrap_or_default();
    let save = Box::new(move |faults: &[TimelineEntry]| rumormill_scenario::save_preset(&saved_preset, faults, &directory));
    let runner = ScenarioRunner::new(backend.as_mut(), &plan, settings, session.outputs.sinks(), observer, save);
    let (outcome, checker, _) = runner.run(&commands, &shutdown.flag);
    if outcome.has_verdict {
        shutdown.trigger(Reason::TimeUp);
    }
    if let Some(rpc) = rpc {
        rpc.stop();
    }
    backend.stop();
    let last = session.close(start + backend.elapsed());

    let report = Report { preset: &preset, plan: &plan, outcome: &outcome, facts: checker.facts() };
    if arguments.duration.is_some() || format.is_some() || outcome.has_failed() {
        report::print(format, &report);
    }
    if let Some(last) = last {
        report::print_summary(&last, None, record);
    }
    arguments.reports.write(&report)?;
    let is_missing = arguments.duration.is_some() && !outcome.has_verdict;
    let has_failed = outcome.has_failed() || outcome.count(Verdict::Missed) > 0;
    Ok(exit_code(has_failed, is_missing, shutdown.reason().unwrap_or(Reason::TimeUp)))
}

/// The exit code of a run. `is_missing`: the user requested a verdict, but ended the run before.
fn exit_code(has_failed: bool, is_missing: bool, reason: Reason) -> ExitCode {
    match reason {
        _ if has_failed => ExitCode::FAILURE,
        Reason::Signal | Reason::Quit if is_missing => ExitCode::from(INTERRUPTED),
        _ => reason.exit_code(),
    }
}

/// Runs a preset with several seeds, in a simulation on all cores. If it is ended early, it reports the runs that are complete.
fn run_seeds(
    arguments: &ClusterArguments,
    preset: &Preset,
    protocols: &ProtocolFactories,
    seeds: RangeInclusive<u64>,
    runtime: &Handle,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    let is_json = arguments.display.format() == Some(Format::Json);
    let count = (seeds.end() - seeds.start()).saturating_add(1);
    let readers = Readers { charts: arguments.reports.has_charts(), ..Readers::default() };
    let progress = Arc::new(AtomicU64::new(0));
    let work = |seed: u64| {
        let _context = runtime.enter();
        let preset = Preset { seed, ..preset.clone() };
        let mut plan = Plan::new(&preset);
        arguments.reports.prepare(&mut plan);
        let settings = arguments.run_settings(&preset, &plan, true, readers);
        let mut backend = arguments.create_backend(&preset, protocols, runtime)?;
        let observer = Arc::new(SeedObserver { all: Arc::clone(&progress), own: AtomicU64::new(0) });
        let run = runs::finish(backend.as_mut(), &preset, &plan, settings, observer.clone(), &shutdown.flag);
        observer.set(100);
        Ok((seed, run))
    };
    let (mut reports, mut has_failed, mut error) = (Vec::new(), false, None);
    let mut show = |run: FinishedRun| {
        replace_line("");
        write_stdout(&if is_json { format!("{}\n", serde_json::json!(run.report)) } else { format!("{}\n", run.line) });
        has_failed |= run.has_failed;
        let written = arguments.reports.write_arrivals(reports.is_empty(), |out| out.write_all(&run.arrivals));
        reports.push(run.report);
        written
    };
    let fail = |error: &mut Option<CliError>, failed| {
        error.get_or_insert(failed);
        shutdown.flag.store(true, Ordering::Release);
    };
    // Runs are shown in the order of their seeds, and wait for earlier ones.
    let (mut waiting, mut next) = (BTreeMap::new(), *seeds.start());
    runs::for_each(runs::parallel_runs(preset), seeds, &shutdown.flag, work, |result| match result {
        Some(Ok((seed, run))) if run.is_complete => {
            waiting.insert(seed, run);
            while let Some(run) = waiting.remove(&next) {
                show(run).unwrap_or_else(|failed| fail(&mut error, failed));
                next = next.wrapping_add(1);
            }
        }
        Some(Err(failed)) => fail(&mut error, failed),
        _ => replace_line(&format!("{}% of {count} runs", progress.load(Ordering::Relaxed) / count)),
    })?;
    replace_line("");
    waiting.into_values().for_each(|run| show(run).unwrap_or_else(|failed| fail(&mut error, failed)));
    let completed = reports.len() as u64;
    let is_missing = completed < count;
    if is_missing {
        write_stderr(format_args!("ended after {completed} of {count} runs"));
    }
    if completed > 0 {
        let name = if is_missing { format!("{completed} of {count} runs") } else { format!("{count} runs") };
        let runs = Runs { name, reports };
        if !is_json {
            write_stdout(&format!("\n{}", compare::side_by_side(std::slice::from_ref(&runs))));
        }
        arguments.reports.write_runs(&runs.reports)?;
    }
    error.map_or_else(|| Ok(exit_code(has_failed, is_missing, shutdown.reason().unwrap_or(Reason::TimeUp))), Err)
}

/// Prepares a process for each node, with data in a temporary directory. Removes the directories of runs that were killed.
fn start_processes(preset: &Preset) -> Result<SocketBackend, CliError> {
    let failed = |error: String| CliError::Runtime(format!("--processes: {error}"));
    let program = std::env::current_exe().map_err(|error| failed(format!("cannot find the path of this program: {error}")))?;
    let parent = std::env::temp_dir();
    let directory = RunDirectory::create(&parent).map_err(|error| match error {
        StoreError::NotWritable { reason, .. } => {
            failed(format!("cannot write to {}: {reason}. Set TMPDIR to another directory", parent.display()))
        }
        error => failed(error.to_string()),
    })?;
    for path in directory.remove_abandoned() {
        write_stderr(format_args!("removed {}, left by a run that was killed", path.display()));
    }
    Ok(SocketBackend::processes(preset, program, directory))
}

/// Runs one node of `cluster --processes` until its parent process stops it or ends.
pub fn run_child(shutdown: Shutdown) -> Result<ExitCode, CliError> {
    // Many of these processes share the machine.
    const THREADS: usize = 1;
    let runtime = start_runtime(THREADS)?;
    let _context = runtime.enter();
    signals::listen_as_child(shutdown.clone())?;
    let setup = rumormill_scenario::read_setup().map_err(CliError::Usage)?;
    let result = rumormill_scenario::run_child(&setup, &runtime, Workers::new(THREADS), shutdown.wait());
    result.map_err(|error| CliError::Runtime(error.to_string()))?;
    Ok(shutdown.reason().map_or(ExitCode::SUCCESS, Reason::exit_code))
}

impl ClusterArguments {
    /// Rejects arguments that the preset or the engine does not support.
    fn check(&self, preset: &Preset) -> Result<(), CliError> {
        let error = if let Some(error) = preset.rejected_by(preset.engine) {
            format!("--engine: {error}")
        } else if self.processes && preset.engine == EngineKind::Simulation {
            "--processes: a simulation runs in one process. Use --engine sockets, or omit --processes".to_owned()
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

    fn create_backend(
        &self,
        preset: &Preset,
        protocols: &ProtocolFactories,
        runtime: &Handle,
    ) -> Result<Box<dyn Backend>, CliError> {
        if preset.chain.blocks >= LONG_CHAIN {
            write_stderr(format_args!("mining the first {} blocks of the chain…", preset.chain.blocks));
        }
        Ok(match preset.engine {
            EngineKind::Simulation => Box::new(runs::simulation(preset, protocols)),
            EngineKind::Sockets if self.processes => Box::new(start_processes(preset)?),
            EngineKind::Sockets => {
                Box::new(SocketBackend::in_process(preset, protocols.clone(), Workers::new(thread_count()), runtime.clone()))
            }
        })
    }

    fn speed(&self, headless: bool) -> Speed {
        self.speed.unwrap_or(if headless { Speed::FULL } else { Speed::REAL })
    }

    fn run_settings(&self, preset: &Preset, plan: &Plan, headless: bool, readers: Readers) -> RunSettings {
        let ends_by_itself = headless && (preset.engine == EngineKind::Simulation || !plan.expectations.is_empty());
        let duration = self.duration.or(plan.duration).or_else(|| ends_by_itself.then(|| plan.default_duration()));
        RunSettings {
            duration,
            end_after_verdict: self.duration.is_some() || headless,
            keep_if_failed: self.keep,
            speed: self.speed(headless),
            readonly: self.readonly,
            readers,
            pauses: !headless,
        }
    }
}

/// Measures the progress of one of several runs.
struct SeedObserver {
    /// The percentages of all runs, added up.
    all: Arc<AtomicU64>,
    own: AtomicU64,
}

impl SeedObserver {
    fn set(&self, percent: u64) {
        let before = self.own.fetch_max(percent, Ordering::Relaxed);
        self.all.fetch_add(percent.saturating_sub(before), Ordering::Relaxed);
    }
}

impl RunListener for SeedObserver {
    fn follows_expectations(&self) -> bool {
        false
    }

    fn progress(&self, so_far: &Outcome, end: Option<Duration>) {
        let part = end.map_or(0.0, |end| so_far.elapsed.as_secs_f64() / end.as_secs_f64().max(0.001));
        self.set(((part * 100.0) as u64).min(100));
    }
}

/// Passes what happens in a run to the dashboard, the recording and the terminal.
struct ClusterObserver {
    outputs: Arc<Outputs>,
    has_dashboard: bool,
    show_progress: bool,
    shutdown: Arc<AtomicBool>,
}

impl RunListener for ClusterObserver {
    fn follows_expectations(&self) -> bool {
        self.outputs.records_state()
    }

    fn control(&self, at: Time, control: RunEvent) {
        self.outputs.control_at(at, control);
    }

    fn set_time(&self, now: Time, lag: Duration) {
        self.outputs.clock.set(now, lag);
    }

    fn wait_until_caught_up(&self) {
        self.outputs.wait_until_caught_up(&self.shutdown);
    }

    fn progress(&self, so_far: &Outcome, end: Option<Duration>) {
        if !self.show_progress {
            return;
        }
        let whole_seconds = |time: Duration| format_duration(Duration::from_secs(time.as_secs()));
        let end = end.map_or_else(String::new, |end| format!(" of {}", whole_seconds(end)));
        let [met, missed, pending] = [Verdict::Met, Verdict::Missed, Verdict::Pending].map(|verdict| so_far.count(verdict));
        write_stderr(format_args!(
            "{}{end}: {}; {met} met, {missed} missed, {pending} pending",
            whole_seconds(so_far.elapsed),
            so_far.tips.summary()
        ));
    }

    fn on_failed_run_kept(&self, outcome: &Outcome) {
        if self.has_dashboard {
            let text = "the run failed; --keep leaves the nodes running until you quit".to_owned();
            return self.outputs.control(RunEvent::Notice { text });
        }
        let missed = outcome.lines.iter().filter(|line| line.verdict == Verdict::Missed);
        let missed: Vec<_> = missed.map(|line| format!("missed: {} ({})", line.text, line.measured)).collect();
        let reason = if missed.is_empty() { outcome.tips.to_string() } else { missed.join("; ") };
        write_stderr(format_args!(
            "the run failed: {reason}\n--keep leaves the nodes running. Press Ctrl-C, or send SIGTERM to process {}, to stop them and print \
             the report",
            std::process::id()
        ));
    }
}
