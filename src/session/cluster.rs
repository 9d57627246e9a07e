//! Runs the nodes of a preset in a session: in a simulation, in this process, or in one process each.

use super::cluster_directory::{ClusterDirectory, for_later_runs};
use super::display::DisplayArguments;
use super::invitation::Invitation;
use super::rpc::{ClusterServer, start_for_cluster};
use super::{Outputs, RunClock, Session, signals, start_runtime, thread_count};
use crate::error::CliError;
use crate::output::report::{self, ReportArguments};
use crate::output::write_stderr;
use crate::own_path::own_path;
use crate::program::Protocols;
use crate::rpc;
use crate::shutdown::{Reason, Shutdown};
use rumormill_node::net::{Workers, open_files};
use rumormill_node::proto::Config;
use rumormill_node::proto::Time;
use rumormill_node::store::StoreError;
use rumormill_scenario::preset::{EngineKind, TimelineEntry};
use rumormill_scenario::report::Report;
use rumormill_scenario::state::model::{LogLevel, UserCommand, Verdict};
use rumormill_scenario::state::{Format, RunEvent, RunInfo};
use rumormill_scenario::values::format_duration;
use rumormill_scenario::{
    Backend, Outcome, Plan, Preset, Readers, RunDirectory, RunListener, RunSettings, SavedNetwork, ScenarioRunner, SocketBackend,
    Speed,
};
use std::io::IsTerminal;
use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tokio::runtime::Handle;

/// Minimum number of initial blocks for which a message explains the delay.
const LONG_CHAIN: u32 = 1_000;

/// The exit code of a run with `--duration` or `--seeds`, or of a study, that the user ended before its verdict, as shells use it for
/// Ctrl-C.
pub(crate) const INTERRUPTED: u8 = 130;

/// How a preset runs. The arguments of `rumormill cluster` with the same names describe the fields.
pub(crate) struct Cluster<'a> {
    pub protocols: &'a Protocols,
    pub runtime: &'a Handle,
    pub processes: bool,
    pub duration: Option<Duration>,
    pub speed: Option<Speed>,
    pub record: Option<&'a Path>,
    pub keep: bool,
    pub rpc: Option<ClusterServer>,
    pub directory: Option<Arc<ClusterDirectory>>,
    pub port: Option<u16>,
    pub readonly: bool,
    pub reports: &'a ReportArguments,
    pub display: &'a DisplayArguments,
}

impl Cluster<'_> {
    /// Runs until the end or the shutdown, and reports the result.
    pub(crate) fn run(&self, preset: &Preset, mut backend: Box<dyn Backend>, shutdown: &Shutdown) -> Result<ExitCode, CliError> {
        let data_directory = self.directory.as_ref().map(|directory| directory.path.as_path());
        let invitation = backend.start_ms().and_then(|start_ms| Invitation::new(preset, start_ms, data_directory));
        let earlier = self.earlier_network();
        let preset = &if earlier.is_some() { for_later_runs(preset) } else { preset.clone() };

        let mut plan = Plan::new(preset);
        if earlier.is_some() {
            // Its chain has blocks to show already.
            plan.first_miner = None;
        }
        self.reports.prepare(&mut plan, !self.protocols.is_empty());
        let start = backend.start_time();
        let virtual_time = preset.engine == EngineKind::Simulation;
        let speed = self.speed(preset, self.display.format().is_some());
        let mut info = RunInfo::new(preset, plan.count, start, if virtual_time { speed } else { Speed::REAL });
        match invitation.as_ref().map(Invitation::text) {
            Some(text) if self.display.format().is_none() => info.about = format!("{}\n{text}", info.about),
            Some(text) if std::io::stderr().is_terminal() => write_stderr(format_args!("{text}")),
            _ => {}
        }
        let clock = RunClock::starting_at(start);
        let mut session = Session::new(info, clock, self.display, self.record, self.rpc.is_some(), |_| {})?;
        session.is_unattended = self.duration.is_some();
        let format = session.format;
        let readers = Readers {
            observers: session.reads_traffic() || self.display.line_level() > LogLevel::Info,
            lines: format.is_some(),
            charts: self.reports.has_report(),
        };
        let settings = self.run_settings(preset, &plan, format.is_some(), readers);

        let (sender, commands) = mpsc::channel();
        let rpc = match self.rpc.zip(session.outputs.state.clone()) {
            Some((server, run)) => {
                let sender = sender.clone();
                // The run may have ended already.
                let commands = Box::new(move |request| drop(sender.send(request)));
                let (nodes, is_readonly) = (backend.clients(), self.readonly);
                let context = rpc::Context { run, nodes, commands: Some(commands), set_log_level: None, is_readonly };
                start_for_cluster(server, self.port, data_directory, context, start)?
            }
            None => None,
        };
        let listener = Arc::new(ClusterListener {
            outputs: Arc::clone(&session.outputs),
            has_dashboard: format.is_none(),
            // The lines go to a file or a pipe, and the terminal would show nothing.
            show_progress: format.is_some()
                && virtual_time
                && !std::io::stdout().is_terminal()
                && std::io::stderr().is_terminal(),
            shutdown: Arc::clone(&shutdown.flag),
        });
        let controls = rumormill_scenario::supported_controls(preset.engine, self.readonly);
        let on_command = move |command: UserCommand| drop(sender.send(command.into()));
        session.show(self.display, controls, on_command, shutdown.clone())?;

        let (saved_preset, run) = (preset.clone(), session.outputs.state.clone().filter(|_| virtual_time));
        let save = Box::new(move |changes: &[TimelineEntry]| {
            let speed = run.as_ref().map(|run| Speed::new(run.snapshot().clock.speed_percent));
            save(saved_preset.clone(), speed, changes)
        });
        let mut sinks = session.outputs.sinks();
        sinks.extend(invitation.as_ref().map(Invitation::sink));
        let mut runner = ScenarioRunner::new(backend.as_mut(), &plan, settings, sinks, listener, save);
        if let Some(directory) = self.directory.clone() {
            runner.keep_network(earlier, move |network| {
                directory.update(|description| description.network = Some(network.clone()))
            });
        }
        let (outcome, checker, _) = runner.run(&commands, &shutdown.flag);
        if outcome.has_verdict {
            shutdown.trigger(Reason::TimeUp);
        }
        if let Some(rpc) = rpc {
            rpc.stop();
        }
        backend.stop();
        let last = session.close(start + backend.elapsed());

        self.protocols.check()?;
        let report = Report { preset, plan: &plan, outcome: &outcome, facts: checker.facts() };
        let has_failed = outcome.has_failed() || outcome.count(Verdict::Missed) > 0;
        let has_protocol_failed = checker.facts().verdicts.failures().next().is_some();
        if self.duration.is_some() || format.is_some() || outcome.has_failed() || has_protocol_failed {
            report::print(format, &report);
        }
        if let Some(last) = last {
            report::print_summary(&last, None, self.record);
        }
        // They may be the cause of a failure, far up in the log.
        if has_failed || !self.display.prints_warnings() {
            self.protocols.print_warnings();
        }
        let written = self.reports.write(&report);
        checker.facts().verdicts.error().iter().for_each(|error| report::print_error(&error.details));
        written?;
        let is_missing = self.duration.is_some() && !outcome.has_verdict;
        Ok(exit_code(has_failed, is_missing, shutdown.reason().unwrap_or(Reason::TimeUp)))
    }

    pub(crate) fn create_backend(&self, preset: &Preset) -> Result<Box<dyn Backend>, CliError> {
        let earlier = self.earlier_network();
        if preset.chain.blocks >= LONG_CHAIN && earlier.is_none() {
            write_stderr(format_args!("mining the first {} blocks of the chain…", preset.chain.blocks));
        }
        if preset.engine == EngineKind::Simulation {
            return Ok(Box::new(self.protocols.simulation(preset)));
        }

        raise_file_limit(preset, self.processes);
        let mut backend = self.socket_backend(preset)?;
        match (self.port, earlier) {
            (Some(port), _) => backend.set_first_port(port),
            (None, Some(earlier)) => backend.prefer_ports(earlier.ports()),
            (None, None) => {}
        }
        Ok(Box::new(backend))
    }

    fn socket_backend(&self, preset: &Preset) -> Result<SocketBackend, CliError> {
        let stored = self.directory.as_ref().map(|directory| (directory.path.clone(), directory.description().start_ms));
        if self.processes {
            let failed = |error| CliError::Runtime(format!("--processes: cannot find the path of this program: {error}"));
            let program = own_path().map_err(failed)?;
            return Ok(match stored {
                Some((path, start_ms)) => SocketBackend::processes_at(path, start_ms, preset, program),
                None => SocketBackend::processes(preset, program, temporary_directory()?),
            });
        }

        let protocols = self.protocols.for_run(Some(preset));
        let workers = Workers::new(thread_count());
        Ok(match stored {
            Some((path, start_ms)) => {
                SocketBackend::in_process_at(path, start_ms, preset, protocols, workers, self.runtime.clone())
            }
            None => SocketBackend::in_process(preset, protocols, workers, self.runtime.clone()),
        })
    }

    /// The nodes and links of the run that this one resumes.
    fn earlier_network(&self) -> Option<SavedNetwork> {
        self.directory.as_ref()?.description().network
    }

    fn speed(&self, preset: &Preset, headless: bool) -> Speed {
        self.speed.unwrap_or(if headless { Speed::FULL } else { preset.dashboard_speed() })
    }

    pub(crate) fn run_settings(&self, preset: &Preset, plan: &Plan, headless: bool, readers: Readers) -> RunSettings {
        let ends_by_itself = headless && (preset.engine == EngineKind::Simulation || !plan.expectations.is_empty());
        let duration = self.duration.or(plan.duration).or_else(|| ends_by_itself.then(|| plan.default_duration()));
        RunSettings {
            duration,
            end_after_verdict: self.duration.is_some() || headless,
            keep_if_failed: self.keep,
            speed: self.speed(preset, headless),
            readonly: self.readonly,
            readers,
            pauses: !headless,
            story_sets_speed: !headless && self.speed.is_none(),
            reports_memory: self.reports.has_report() || self.display.format() == Some(Format::Json),
            is_inspectable: !headless || self.rpc.is_some(),
            allows_play: !headless && self.duration.is_none() && !self.reports.has_junit(),
        }
    }
}

/// Warns if the nodes of a cluster on sockets may not get their links. With `has_processes`, this process has only pipes to them.
fn raise_file_limit(preset: &Preset, has_processes: bool) {
    let nodes = u64::from(preset.nodes.count);
    let sought = if preset.nodes.seek_peers() { nodes * (Config::default().max_outbound as u64).min(nodes / 2) } else { 0 };
    let links = if has_processes { 0 } else { sought.max(preset.edges().len() as u64) };
    // Both ends of each link are here. A node also has its listener, and a connection that is being replaced.
    let needed = 2 * links + 3 * nodes + open_files::BESIDE_CONNECTIONS;
    if let Some(allowed) = open_files::raise(needed) {
        write_stderr(format_args!(
            "warning: {nodes} nodes on sockets need up to {needed} open files, but this system allows {allowed}, so links may be missing. \
             Raise the limit (ulimit -n {needed}), or use fewer nodes or --engine simulation"
        ));
    }
}

/// The exit code of a run. `is_missing`: the user requested a verdict, but ended the run before.
pub(crate) fn exit_code(has_failed: bool, is_missing: bool, reason: Reason) -> ExitCode {
    match reason {
        _ if has_failed => ExitCode::FAILURE,
        Reason::Signal | Reason::Quit if is_missing => ExitCode::from(INTERRUPTED),
        _ => reason.exit_code(),
    }
}

/// Creates a directory for the data of the nodes' processes. Removes the directories of runs that were killed.
fn temporary_directory() -> Result<RunDirectory, CliError> {
    let failed = |error: String| CliError::Runtime(format!("--processes: {error}"));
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
    Ok(directory)
}

/// Runs one node of `cluster --processes` until its parent process stops it or ends.
pub(crate) fn run_child(shutdown: Shutdown) -> Result<ExitCode, CliError> {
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

/// Passes what happens in a run to the dashboard, the recording and the terminal.
struct ClusterListener {
    outputs: Arc<Outputs>,
    has_dashboard: bool,
    show_progress: bool,
    shutdown: Arc<AtomicBool>,
}

impl RunListener for ClusterListener {
    fn follows_expectations(&self) -> bool {
        self.outputs.records_state()
    }

    fn follows_faults(&self) -> bool {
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

/// Saves a preset with the user's changes in the current directory, and with the `speed` of a simulation unless that has no limit.
fn save(mut preset: Preset, speed: Option<Speed>, changes: &[TimelineEntry]) -> String {
    if let Some(speed) = speed.filter(|speed| ![Speed::FULL, preset.dashboard_speed()].contains(speed)) {
        preset.speed = Some(f64::from(speed.percent()) / 100.0);
    }
    rumormill_scenario::save_preset(&preset, changes, &std::env::current_dir().unwrap_or_default())
}
