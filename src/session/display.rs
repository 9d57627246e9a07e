//! How to show a run: as a dashboard on a terminal, or as plain lines or JSON lines.

use super::log::{self, LogError, LogGuard};
use super::{signals, start_runtime};
use crate::config::preferences;
use crate::error::CliError;
use crate::live_run::RunSlot;
use crate::output::stdio::{Backpressure, Printer, abandon_terminal};
use crate::output::write_stderr;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_node::util::lock;
use rumormill_scenario::state::control::HostCommand;
use rumormill_scenario::state::model::LogLevel;
use rumormill_scenario::state::{Format, LineTime, Lines, Names, RunInfo};
use rumormill_ui::{GlyphSet, Options, Switching, ThemeName};
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::Duration;

/// How long to wait for the dashboard's thread. On a frozen terminal it may never return, and ends
/// with the process.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Display")]
pub(crate) struct DisplayArguments {
    /// Print log lines instead of showing the dashboard. This is the default without a terminal
    ///
    /// In a pipe, passing this option also leaves out the closing summary on standard error.
    #[arg(long)]
    headless: bool,
    /// Print every event as a line of JSON instead of showing the dashboard
    #[arg(long)]
    json: bool,
    /// Draw with ASCII characters only
    #[arg(long)]
    ascii: bool,
    /// Colors: default (asks the terminal), dark, light, high-contrast, color-blind or mono
    /// [default: the theme in config.toml, or mono if NO_COLOR is set]
    #[arg(long, value_name = "NAME")]
    theme: Option<ThemeName>,
    /// Do not capture the mouse
    #[arg(long)]
    no_mouse: bool,
    /// Log level, for the log file and printed lines: error, warn, info, debug or trace, or a
    /// filter such as info,rumormill_node::net=debug [default: RUST_LOG for the log, or info]
    #[arg(long, value_name = "LEVEL", value_parser = log_filter)]
    log_level: Option<String>,
    /// Timestamps of printed lines: seconds or millis for UTC, or elapsed for the time since the
    /// start
    #[arg(long, value_name = "FORM", default_value = "seconds", hide_possible_values = true)]
    log_time: LineTime,
}

fn log_filter(text: &str) -> Result<String, String> {
    match log::parse_filter(text) {
        Ok(_) if !text.is_empty() => Ok(text.to_owned()),
        _ => Err("choose error, warn, info, debug or trace, or a filter such as \
                  info,rumormill_node::net=debug"
            .to_owned()),
    }
}

impl DisplayArguments {
    /// Returns the format of the lines, or `None` for the dashboard.
    pub(crate) fn format(&self) -> Option<Format> {
        self.format_with(false)
    }

    /// Returns the format of printed lines, or `None` for the dashboard, for a command that may
    /// read its data from standard input. The dashboard then reads keys from the terminal itself.
    pub(crate) fn format_with(&self, reads_stdin: bool) -> Option<Format> {
        if self.json {
            Some(Format::Json)
        } else if self.headless || !has_terminal(reads_stdin) {
            Some(Format::Plain)
        } else {
            None
        }
    }

    pub(super) const fn asks_for_lines(&self) -> bool {
        self.json || self.headless
    }

    /// Reports mistakes in the user's configuration of the dashboard before anything starts.
    pub(crate) fn check(&self) -> Result<(), CliError> {
        if self.format().is_none() { self.dashboard_options().map(drop) } else { Ok(()) }
    }

    /// Returns the options of the dashboard: arguments override the user's configuration. Fails if
    /// that is invalid.
    pub(crate) fn dashboard_options(&self) -> Result<Options, CliError> {
        let mut options = configured_options(self.theme)?;
        options.mouse &= !self.no_mouse;
        if self.ascii {
            options.glyphs = GlyphSet::Ascii;
        }
        Ok(options)
    }

    /// Creates the printer of event lines on standard output, which shows the same events as a log
    /// with `--log-level`.
    pub(crate) fn lines(
        &self,
        format: Format,
        run: &RunInfo,
        backpressure: Backpressure,
    ) -> Lines<Printer> {
        Lines::new(Printer::new(backpressure), format, Names::of_run(run))
            .with_level(self.line_level())
            .with_time(self.log_time, run.start)
    }

    /// Returns the most verbose level of the events that are printed as lines.
    pub(crate) fn line_level(&self) -> LogLevel {
        let filter = self.log_level.as_deref().and_then(|level| log::parse_filter(level).ok());
        filter.map_or(LogLevel::Info, |filter| log::event_level(&filter))
    }

    /// Returns whether warnings are printed as lines. The dashboard has them only in its log.
    pub(crate) fn prints_warnings(&self) -> bool {
        self.format()
            .is_some_and(|format| format == Format::Json || self.line_level() >= LogLevel::Warn)
    }

    /// Returns the level of the dashboard's log: `--log-level` if it is a single level.
    pub(crate) fn log_level(&self) -> LogLevel {
        self.log_level.as_deref().and_then(|level| level.parse().ok()).unwrap_or(LogLevel::Debug)
    }

    /// Opens the log in a node's data directory. A node without one has no log file; dashboard and
    /// lines show the same events.
    ///
    /// # Errors
    /// The run can go on without a log.
    pub(crate) fn open_log(&self, data_dir: Option<&Path>) -> Result<Option<LogGuard>, LogError> {
        data_dir
            .map(|data_dir| log::init(&data_dir.join("logs"), self.log_level.as_deref()))
            .transpose()
    }
}

/// Returns the options of the dashboard in the user's configuration, with another theme if there is
/// one.
pub(crate) fn configured_options(theme: Option<ThemeName>) -> Result<Options, CliError> {
    let mut options = preferences::load(Options::from_environment())?;
    options.theme = theme.unwrap_or(options.theme);
    options.time_zone = crate::output::time_zone::LOCAL;
    Ok(options)
}

/// Returns whether a dashboard can be shown. A command that `reads_stdin` for its data takes the
/// keys from the terminal itself.
pub(crate) fn has_terminal(reads_stdin: bool) -> bool {
    let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    io::stdout().is_terminal()
        && (reads_stdin || io::stdin().is_terminal())
        && is_in_foreground()
        && !is_dumb
}

/// Returns whether this process may read keys. A terminal stops background jobs
/// (`rumormill node 8080 &`) that try.
fn is_in_foreground() -> bool {
    #[cfg(unix)]
    return rustix::termios::tcgetpgrp(io::stdout())
        .is_ok_and(|group| group == rustix::process::getpgrp());
    #[cfg(not(unix))]
    true
}

/// The message that a dashboard sends when it ends for a switch of presets, to say that the next
/// one takes over the terminal.
pub(crate) struct HandOver;

/// Waits until the dashboard has ended, but not longer than [`CLOSE_TIMEOUT`], and restores the
/// terminal unless it is handed over.
pub(crate) fn wait_for_dashboard(ended: &Receiver<HandOver>) {
    if ended.recv_timeout(CLOSE_TIMEOUT).is_err() {
        restore_terminal();
    }
}

/// Shows only the picker, until the user has chosen or a signal arrives.
pub(crate) fn pick_first_run(
    options: Options,
    shutdown: &Shutdown,
) -> Result<ShutdownReason, CliError> {
    let (guard, ended) = channel();
    start_dashboard(
        options,
        Switching::BeforeFirstRun,
        RunSlot::default(),
        shutdown.clone(),
        guard,
        drop,
    )
    .map_err(CliError::thread)?;

    let reason = start_runtime(1)?.block_on(shutdown.wait());
    wait_for_dashboard(&ended);
    Ok(reason)
}

/// Restores the terminal, or abandons it if it takes no output for [`CLOSE_TIMEOUT`], as behind a
/// stalled SSH connection.
pub(crate) fn restore_terminal() {
    if !io::stdout().is_terminal() {
        return;
    }
    let (guard, restored) = channel::<()>();
    let restore = move || {
        rumormill_ui::terminal::restore_terminal();
        // Flushing takes the lock of standard output, so it also waits for any thread that is
        // blocked in a write.
        let _ = io::stdout().flush();
        drop(guard);
    };
    if thread::Builder::new().name("restore".into()).spawn(restore).is_err() {
        rumormill_ui::terminal::restore_terminal();
    } else if restored.recv_timeout(CLOSE_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
        abandon_terminal();
    }
}

/// Starts the dashboard's thread. When the dashboard ends for any reason, so does the run, because
/// the user could neither see nor quit it.
///
/// The thread drops `guard` at its end, which [`wait_for_dashboard`] waits for.
pub(crate) fn start_dashboard(
    options: Options,
    switching: Switching,
    slot: RunSlot,
    shutdown: Shutdown,
    guard: Sender<HandOver>,
    on_command: impl Fn(HostCommand) + Send + 'static,
) -> io::Result<()> {
    let draw = move || {
        let mut drawn_generation = None;
        let newer_snapshot = || {
            let snapshot = lock(&slot).clone();
            let is_new = drawn_generation != Some(snapshot.generation);
            drawn_generation = Some(snapshot.generation);
            is_new.then_some(snapshot)
        };
        let ended = rumormill_ui::terminal::serve(
            options,
            switching,
            newer_snapshot,
            &shutdown.flag,
            on_command,
            signals::suspend,
        );

        match ended {
            Ok(None) => shutdown.trigger(ShutdownReason::Quit),
            Ok(Some(choice)) => {
                shutdown.trigger(ShutdownReason::Switch(choice));
                let _ = guard.send(HandOver);
            }
            // The window was closed, and its SIGHUP hasn't arrived yet.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                shutdown.trigger(ShutdownReason::Signal)
            }
            Err(error) => {
                write_stderr(format_args!(
                    "error: the dashboard failed: {error}. Use --headless to run without it"
                ));
                shutdown.fail(ShutdownReason::DashboardFailed, format!("dashboard: {error}"))
            }
        }
        drop(guard);
    };
    thread::Builder::new().name("dashboard".into()).spawn(draw).map(drop)
}
