//! Decides which outputs a run has, and what they need it to collect.

use super::display::DisplayArguments;
use crate::output::stdio::Backpressure;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_scenario::state::Format;
use rumormill_scenario::state::model::LogLevel;
use rumormill_ui::Switching;
use std::path::Path;

/// The display and output settings of a session, which single nodes, clusters and `watch` have in
/// common.
#[derive(Clone, Copy)]
pub(crate) struct SessionPlan<'a> {
    pub display: &'a DisplayArguments,
    /// The format of the printed lines, or `None` if there is a dashboard.
    pub format: Option<Format>,
    /// Whether the printed lines are those of `--brief`, instead of the log.
    pub is_brief: bool,
    pub backpressure: Backpressure,
    pub record: Option<&'a Path>,
    /// Whether something besides the dashboard reads the state of the run, such as an RPC server or
    /// a node's journal.
    pub has_state_readers: bool,
    /// Whether the run goes on if its lines cannot be written, as on a full disk.
    pub survives_lost_lines: bool,
    /// Whether the run has to end without anybody pressing a key, so that its dashboard resumes
    /// from pauses by itself.
    pub is_unattended: bool,
    pub switching: Switching,
}

impl<'a> SessionPlan<'a> {
    /// Creates a session plan, choosing between a dashboard and printed lines by looking at the
    /// terminal. The flags are off until a run's own plan sets them.
    pub(crate) fn new(display: &'a DisplayArguments, record: Option<&'a Path>) -> Self {
        Self {
            display,
            format: display.format(),
            is_brief: false,
            backpressure: Backpressure::Drop,
            record,
            has_state_readers: false,
            survives_lost_lines: false,
            is_unattended: false,
            switching: Switching::Unsupported,
        }
    }

    pub(crate) const fn brief(self) -> Self {
        Self { format: Some(Format::Plain), is_brief: true, ..self }
    }

    /// Returns whether the log is printed only because there is no terminal for a dashboard.
    pub(crate) const fn falls_back_to_log(&self) -> bool {
        !self.has_dashboard() && !self.is_brief && !self.display.asks_for_lines()
    }

    /// Returns whether the log is followed by a summary for people. A reader that has closed the
    /// pipe, like `head`, wants no more.
    pub(crate) fn ends_with_summary(&self, shutdown: &Shutdown) -> bool {
        self.falls_back_to_log() && shutdown.reason() != Some(ShutdownReason::OutputClosed)
    }

    pub(super) fn prints_warnings(&self) -> bool {
        !self.is_brief && self.display.prints_warnings()
    }

    pub(crate) const fn has_dashboard(&self) -> bool {
        self.format.is_none()
    }

    /// Returns whether events are folded into a state while the run goes on.
    pub(super) const fn has_state(&self) -> bool {
        self.has_dashboard() || self.has_state_readers
    }

    /// Returns whether anything shows the run's state, either live or in a later replay.
    pub(super) const fn records_state(&self) -> bool {
        self.has_state() || self.is_brief || self.record.is_some()
    }

    /// Returns whether anybody reads the counters of connections and messages. Plain log lines do
    /// not contain them.
    pub(super) fn reads_traffic(&self) -> bool {
        self.format != Some(Format::Plain) || self.records_state()
    }

    /// Returns whether anybody can see the messages of custom protocols.
    pub(crate) fn shows_messages(&self) -> bool {
        let prints_them =
            self.format == Some(Format::Plain) && self.display.line_level() == LogLevel::Trace;
        prints_them || self.records_state()
    }
}
