//! How a run goes on and ends, and who watches it.

use crate::values::Speed;
use std::time::Duration;

/// The settings of a run: its speed, when it ends, and who watches and controls it.
#[derive(Clone, Debug)]
pub struct RunSettings {
    /// The run time at which the expectations are evaluated, or `None` for never.
    pub duration: Option<Duration>,
    /// Whether the run ends once its expectations have been evaluated.
    pub end_after_verdict: bool,
    /// Whether a run that has failed keeps going after its verdict, so that it can be inspected.
    pub keep_if_failed: bool,
    /// The speed of virtual time.
    pub speed: Speed,
    /// Whether commands that change the run are rejected.
    pub readonly: bool,
    /// Who consumes the nodes' counters during the run, which decides how often they are read.
    pub readers: Readers,
    /// Whether a simulation pauses where its story asks for it, and at a failure. Set it only if
    /// somebody can resume the run.
    pub pauses: bool,
    /// Whether the run gets no verdict once the user has changed it on the dashboard.
    pub allows_play: bool,
    /// Whether a story's scene can change the run's speed. Set this unless the user has asked for a
    /// specific speed.
    pub story_sets_speed: bool,
    /// Whether a dashboard or an RPC server can ask for the messages on a link, so that the nodes
    /// must capture them.
    pub is_inspectable: bool,
    /// Whether a report shows the peak memory usage. If not, memory is measured only when an
    /// expectation needs it, because on some systems each measurement starts a process.
    pub reports_memory: bool,
}

/// By default, a run goes as fast as it can, until the verdict.
impl Default for RunSettings {
    fn default() -> Self {
        Self {
            duration: None,
            end_after_verdict: true,
            keep_if_failed: false,
            speed: Speed::FULL,
            readonly: false,
            readers: Readers::default(),
            pauses: false,
            allows_play: false,
            story_sets_speed: false,
            is_inspectable: false,
            reports_memory: true,
        }
    }
}

/// The kinds of consumers that need the nodes' counters during a run. A simulation is faster if it
/// has none. The counters are always read at the end of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Readers {
    /// Whether a dashboard, a recording, an RPC server or anything else reads all events of the
    /// run.
    pub observers: bool,
    /// Whether people read the run's log lines, up to level info.
    pub lines: bool,
    /// Whether a report with charts is made of the run.
    pub charts: bool,
}
