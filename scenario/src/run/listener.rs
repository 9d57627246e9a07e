//! How a program follows a run.

use crate::measure::Outcome;
use crate::state::RunEvent;
use crate::state::model::HostReport;
use rumormill_node::proto::Time;
use std::time::Duration;

/// Receives the state of a run that its events do not contain.
pub trait RunListener: Send + Sync {
    fn control(&self, _at: Time, _control: RunEvent) {}
    /// What only the dashboard that sends the commands needs to know.
    #[doc(hidden)]
    fn report(&self, _report: HostReport) {}
    /// Whether [`control`](Self::control) needs the state of the expectations several times a
    /// second.
    fn follows_expectations(&self) -> bool {
        true
    }
    /// Whether it needs the active faults, the timeline and the links whenever they change.
    fn follows_faults(&self) -> bool {
        true
    }
    /// The run has reached `_now`, and is behind its own clock by `_lag` of real time.
    fn set_time(&self, _now: Time, _lag: Duration) {}
    /// Blocks until those who follow the run have processed the events so far, so that virtual time
    /// does not get ahead of them.
    fn wait_until_caught_up(&self) {}
    /// Reports the state of the run so far, and when its expectations are evaluated.
    fn progress(&self, _so_far: &Outcome, _end: Option<Duration>) {}
    /// The run failed, and its nodes keep running because of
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
