//! The log file: one for each day (UTC), with a limited size. `tracing-appender` writes it on a
//! background thread. Nothing is logged to the screen.
//!
//! Each record has a priority. The queue of the `writer` thread and the daily `limit` keep room for
//! the higher ones, so routine records never displace warnings or the payments of users. `events`
//! has the lines of a node's events, and `files` the rotation.

mod events;
mod files;
mod limit;
mod tail;
mod writer;

pub(crate) use events::EventLog;
pub use events::event;
pub(crate) use tail::last_lines;

pub use crate::live_run::SetLevel;
use crate::output::is_disk_full;
use files::DailyFiles;
use limit::DailyLimit;
use rumormill_scenario::state::model::LogLevel;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use tokio::sync::watch;
use tracing::{Level, Metadata};
use tracing_subscriber::filter::{ParseError, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Registry, fmt, registry, reload};
use writer::WriterThread;

/// The maximum number of bytes logged in a day by all runs with the same data directory. A quiet
/// node writes about 3 MiB at level info.
pub(crate) const LOG_BYTES: u64 = 32 << 20;

#[derive(Debug, thiserror::Error)]
pub(crate) enum LogError {
    #[error(
        "'{filter}' is not a log level: {reason}. Use error, warn, info, debug or trace, or a \
         list such as info,rumormill_node=debug"
    )]
    Filter { filter: String, reason: String },
    #[error(
        "cannot write logs to {}: {reason}. Choose another directory, or make this one writable",
        directory.display()
    )]
    Directory { directory: PathBuf, reason: String },
    #[error("cannot start the thread that writes logs: {0}")]
    Thread(#[source] std::io::Error),
    #[error("logging is already set up")]
    AlreadySetUp,
}

/// A guard that keeps logging to files active, and flushes the remaining records when it is
/// dropped.
#[must_use = "logging ends when this is dropped"]
pub(crate) struct LogGuard {
    /// The directory of the log files.
    pub directory: PathBuf,
    /// The reason why log records are currently being lost, if they are.
    pub failure: watch::Receiver<Option<String>>,
    filter: reload::Handle<Targets, Registry>,
    _writer: WriterThread,
}

impl LogGuard {
    /// Returns a function that changes the level. It takes the same text as [`init`].
    pub(crate) fn level_setter(&self) -> SetLevel {
        let handle = self.filter.clone();
        Box::new(move |level| {
            let filter = parse_filter(level).map_err(|error| error.to_string())?;
            handle.reload(filter).map_err(|error| error.to_string())
        })
    }
}

/// Logs to `rumormill.<day>.log` in `directory`, which is created if necessary. Keeps the files of
/// a week and writes at most `LOG_BYTES` a day.
///
/// `level` is a level or a list of `target=level`. The default is the environment variable
/// `RUST_LOG`, or else `info`.
pub(crate) fn init(directory: &Path, level: Option<&str>) -> Result<LogGuard, LogError> {
    let filter = match level {
        Some(level) => parse_filter(level)?,
        None => environment_filter(&std::env::var("RUST_LOG").unwrap_or_default()),
    };
    let mut limited = DailyLimit::new(open(directory)?, bytes_written_today(directory), today);
    let failure = limited.failure.subscribe();
    let writer = WriterThread::start(move |priority, record| limited.write(priority, record))
        .map_err(LogError::Thread)?;
    let (layer, filter) = reload::Layer::new(filter);
    let lines = fmt::layer().with_writer(writer.records.clone()).with_ansi(false);
    registry().with(layer).with(lines).try_init().map_err(|_| LogError::AlreadySetUp)?;
    Ok(LogGuard { directory: directory.to_owned(), failure, filter, _writer: writer })
}

/// Returns the most verbose level of node events that a log with this filter contains.
pub(crate) fn event_level(filter: &Targets) -> LogLevel {
    let levels = [
        (LogLevel::Trace, Level::TRACE),
        (LogLevel::Debug, Level::DEBUG),
        (LogLevel::Info, Level::INFO),
        (LogLevel::Warn, Level::WARN),
    ];
    let enabled = levels.into_iter().find(|(_, level)| filter.would_enable(EVENT_TARGET, level));
    enabled.map_or(LogLevel::Error, |(level, _)| level)
}

/// Parses a level, or a list of `target=level`. An empty text is `info`.
pub(crate) fn parse_filter(text: &str) -> Result<Targets, LogError> {
    let text = text.trim();
    let invalid = |reason: String| LogError::Filter { filter: text.to_owned(), reason };
    let directives = if text.is_empty() { "info" } else { text };

    // Check bare words here, because `Targets` takes a misspelled level for the name of a target.
    let is_known = |directive: &str| {
        directive.contains('=') || directive.to_ascii_lowercase().parse::<LogLevel>().is_ok()
    };
    if let Some(unknown) = directives.split(',').find(|directive| !is_known(directive)) {
        return Err(invalid(format!("{unknown} is not known")));
    }
    directives.parse().map_err(|error: ParseError| invalid(error.to_string()))
}

/// Returns the filter in `RUST_LOG`. The variable may be meant for other programs: what is not a
/// filter is ignored, and without a level for this program, it is `info`.
fn environment_filter(text: &str) -> Targets {
    let valid: Vec<_> = text
        .split(',')
        .map(str::trim)
        .filter(|part| !part.is_empty() && parse_filter(part).is_ok())
        .collect();
    let is_ours = |part: &&str| !part.contains('=') || part.starts_with("rumormill");
    let default = if valid.iter().any(is_ours) { "" } else { "info," };
    parse_filter(format!("{default}{}", valid.join(",")).trim_end_matches(',')).unwrap_or_default()
}

fn open(directory: &Path) -> Result<DailyFiles, LogError> {
    match DailyFiles::open(directory) {
        // A full disk doesn't prevent the start. The first record reports the failure, and logging
        // resumes once there is space.
        Err(error) if is_disk_full(&error) => Ok(DailyFiles::unopened(directory)),
        opened => opened.map_err(|error| LogError::Directory {
            directory: directory.to_owned(),
            reason: error.to_string(),
        }),
    }
}

/// Returns the total size of the log files that were modified since midnight (UTC).
fn bytes_written_today(directory: &Path) -> u64 {
    let files = std::fs::read_dir(directory)
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| entry.metadata().ok());
    let today = today();
    let changed_today =
        files.filter(|file| file.is_file() && file.modified().is_ok_and(|at| day(at) == today));
    changed_today.fold(0, |sum, file| sum.saturating_add(file.len()))
}

fn today() -> u64 {
    day(SystemTime::now())
}

/// Returns the number of days from the Unix epoch to `time`.
fn day(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs() / 86_400
}

/// The `tracing` target under which node events are logged.
const EVENT_TARGET: &str = "rumormill::event";

/// The `tracing` event name that marks a log record as being about a user's payment. It doesn't
/// appear in the line.
const USERS_PAYMENT: &str = "payment of a user";

/// The priority of a log record, which decides what is kept when there is no room for all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    Routine,
    /// A warning or an error. Peers can cause any number of these, so they rank below payments.
    Warning,
    Payment,
}

impl Priority {
    fn of(record: &Metadata<'_>) -> Self {
        match *record.level() {
            _ if record.name() == USERS_PAYMENT => Self::Payment,
            Level::ERROR | Level::WARN => Self::Warning,
            _ => Self::Routine,
        }
    }
}

#[cfg(test)]
mod tests;
