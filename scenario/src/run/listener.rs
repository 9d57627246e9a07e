//! How a program follows a run.

use crate::measure::Outcome;
use crate::state::RunEvent;
use crate::state::control::HostReport;
use rumormill_node::proto::Time;
use std::time::Duration;

/// Callbacks for the state of a run that its nodes' events do not contain, such as faults, scenes
/// and progress.
pub trait RunListener: Send + Sync {
    /// Receives a run event, such as a fault or a scene, that happened at the time `_at`.
    fn control(&self, _at: Time, _control: RunEvent) {}
    /// Receives a report, such as the answer to a command, that is only of interest to the
    /// dashboard that sends the commands.
    fn report(&self, _report: HostReport) {}
    /// Returns whether [`control`](Self::control) needs the state of the expectations several times
    /// a second.
    fn follows_expectations(&self) -> bool {
        true
    }
    /// Returns whether the listener needs the active faults, the timeline and the links whenever
    /// they change.
    fn follows_faults(&self) -> bool {
        true
    }
    /// Called when the run has reached the time `_now`. It is behind its own clock by `_lag` of
    /// real time.
    fn set_time(&self, _now: Time, _lag: Duration) {}
    /// Blocks until those who follow the run have processed the events so far, so that virtual time
    /// does not get ahead of them.
    fn wait_until_caught_up(&self) {}
    /// Called periodically with the outcome of the run so far, and the time at which its
    /// expectations are evaluated.
    fn progress(&self, _so_far: &Outcome, _end: Option<Duration>) {}
    /// Called when the run has failed, and its nodes keep running because of
    /// [`keep_if_failed`](super::RunSettings::keep_if_failed).
    fn on_failed_run_kept(&self, _outcome: &Outcome) {}
}

impl RunListener for () {
    fn follows_expectations(&self) -> bool {
        false
    }

    fn follows_faults(&self) -> bool {
        false
    }
}
