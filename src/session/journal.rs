//! Keeps the journal of a single node in its data directory, and notices when the node has not run.
//!
//! A thread wakes up every second, saves the journal if that has changed, and leaves a heartbeat.
//! [`crate::local::journal`] describes both.

use super::LiveRun;
use crate::local::journal::JournalFiles;
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use rumormill_scenario::run::{Heartbeat, system_time};
use rumormill_scenario::state::model::LogLevel;
use rumormill_scenario::state::{Happening, Incident, RunEvent};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// A handle to the thread that saves a node's journal. Dropping it records a clean end of the run.
pub(super) struct JournalWriter {
    /// Tells the journal's thread that the run has ended, and with which error, if any.
    end: mpsc::Sender<Option<String>>,
    thread: Option<JoinHandle<()>>,
}

impl JournalWriter {
    /// Reports the incidents of earlier runs in a data directory, and starts the thread that saves
    /// those of this one. `report` adds an event to the run.
    pub(super) fn start(
        run: Arc<LiveRun>,
        directory: Option<&Path>,
        report: impl Fn(RunEvent) + Send + 'static,
    ) -> io::Result<Self> {
        let add_incidents = move |incidents: Vec<Incident>| {
            if !incidents.is_empty() {
                report(RunEvent::Incidents { node: 0, incidents });
            }
        };

        let heartbeat = Heartbeat::start();
        let mut files = directory.map(JournalFiles::new);
        if let Some(files) = &mut files {
            add_incidents(files.earlier_runs(run.info().start));
            files.update(with_start(&run), run.clock_lead());
        }

        let (end, ended) = mpsc::channel();
        let keep = move || keep_journal(&run, files, &heartbeat, &ended, &add_incidents);
        let thread = thread::Builder::new().name("journal".into()).spawn(keep)?;
        Ok(Self { end, thread: Some(thread) })
    }

    /// Records that the run has ended with an error.
    pub(super) fn fail(self, cause: String) {
        // Sending fails only if the thread has panicked.
        let _ = self.end.send(Some(cause));
    }
}

impl Drop for JournalWriter {
    fn drop(&mut self) {
        // Ignore errors: the thread may have ended after `fail`, or have panicked.
        let _ = self.end.send(None);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

/// The journal's thread: saves the journal at each heartbeat until `ended` gets a message, and then
/// records how the run has ended.
fn keep_journal(
    run: &LiveRun,
    mut files: Option<JournalFiles>,
    heartbeat: &Heartbeat,
    ended: &mpsc::Receiver<Option<String>>,
    add_incidents: &dyn Fn(Vec<Incident>),
) {
    let failure = loop {
        match ended.recv_timeout(HEARTBEAT_INTERVAL) {
            Ok(failure) => break failure,
            Err(RecvTimeoutError::Disconnected) => break None,
            Err(RecvTimeoutError::Timeout) => {}
        }

        add_incidents(heartbeat.take_absences());
        if let Some(files) = &mut files {
            files.update(with_start(run), run.clock_lead());
        }
    };

    let is_clean = failure.is_none();
    if let Some(reason) = failure {
        let failed =
            Incident { at: system_time(), what: Happening::Failed { reason: reason.into() } };
        add_incidents(missing_start(&run.journal(), run).into_iter().chain([failed]).collect());
    }
    if let Some(files) = files {
        files.finish(run.journal(), run.clock_lead(), is_clean);
    }
}

/// Puts the last lines of the previous run into the dashboard's log, if that run didn't end
/// cleanly.
pub(super) fn show_last_lines(run: &LiveRun, lines: Vec<(Time, LogLevel, String)>) {
    let end = run.journal().into_iter().rfind(|incident| incident.what.ending().is_some());
    if end.is_none_or(|end| end.what == Happening::Stopped) {
        return;
    }

    // Skip lines that are dated after this run's start, because the clock has been set back since
    // they were written.
    for (at, level, text) in lines.into_iter().filter(|(at, ..)| *at < run.info().start) {
        run.control(
            at,
            RunEvent::Log {
                level,
                node: Some(0),
                target: "last run".to_owned(),
                text: sanitize(&text),
            },
        );
    }
}

/// Returns a `Started` incident for this run, unless the journal has one. A node that crashes or
/// fails before reporting its start has been started too.
fn missing_start(journal: &[Incident], run: &LiveRun) -> Option<Incident> {
    let at = run.info().start;
    let has_started = journal.iter().any(|incident| incident.at >= at);
    (!has_started).then_some(Incident { at, what: Happening::Started })
}

/// Returns the run's journal, with its start added if that is missing.
fn with_start(run: &LiveRun) -> Vec<Incident> {
    let mut journal = run.journal();
    journal.extend(missing_start(&journal, run));
    journal
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_beat_is_a_freeze_or_a_sleep() {
        let after = |waited, passed| {
            Incident::of_late_beat(
                Time(0),
                Duration::from_secs(waited),
                Time(0) + Duration::from_secs(passed),
            )
            .map(|incident| incident.what)
        };
        let time = Duration::from_secs(20);
        assert_eq!(
            [after(3, 3), after(20, 20), after(1, 20)],
            [None, Some(Happening::Frozen { time }), Some(Happening::Slept { time })]
        );
    }
}
