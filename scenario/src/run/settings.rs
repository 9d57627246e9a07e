//! How a run goes on and ends, and who watches it.

use crate::values::Speed;
use std::time::Duration;

#[derive(Clone, Debug)]
pub struct RunSettings {
    /// When the expectations are evaluated; `None`: never.
    pub duration: Option<Duration>,
    /// End the run once its expectations have been evaluated.
    pub end_after_verdict: bool,
    /// Continue even if the run failed.
    pub keep_if_failed: bool,
    /// The speed of virtual time.
    pub speed: Speed,
    /// Reject commands that change the run.
    pub readonly: bool,
    /// Who reads the counters of the nodes.
    pub readers: Readers,
    /// Pause a simulation where its story asks for it, and at a failure: somebody can continue it.
    pub pauses: bool,
    /// Give no verdict once the user has changed the run on the dashboard.
    pub allows_play: bool,
    /// A scene with a speed changes `speed`: nobody has asked for a certain one.
    pub story_sets_speed: bool,
    /// A dashboard or an RPC server can ask for the messages on a link, so the nodes capture them.
    pub is_inspectable: bool,
    /// A report shows the peak memory. Otherwise it's measured only for an expectation, because
    /// some systems start a process for it.
    pub reports_memory: bool,
}

/// Runs as fast as it can, until the verdict.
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

/// Who reads the counters of the nodes during a run. A simulation in which nobody does is faster.
/// At the end they are always read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Readers {
    /// A dashboard, a recording, an RPC server, or whoever reads all events.
    pub observers: bool,
    /// People who read log lines up to level info.
    pub lines: bool,
    /// A report with charts.
    pub charts: bool,
}
