//! Those who follow a run, and what the runner publishes to them.

use super::runner::ScenarioRunner;
use crate::measure::Outcome;
use crate::preset::EngineKind;
use crate::state::RunEvent;
use crate::state::model::ClockMode;
use crate::values::Speed;
use rumormill_node::proto::Time;
use std::time::Duration;

/// Entries of a long timeline that are published with each fault: a screenful before the present and one after it.
const TIMELINE_EXCERPT: usize = 60;

/// Receives the state of a run that its events do not contain.
pub trait RunListener: Send + Sync {
    fn control(&self, _at: Time, _control: RunEvent) {}
    /// Whether [`control`](Self::control) needs the state of the expectations several times a second.
    fn follows_expectations(&self) -> bool {
        true
    }
    /// Whether it needs the active faults, the timeline and the links whenever they change.
    fn follows_faults(&self) -> bool {
        true
    }
    /// The run has reached `_now`, and is behind its own clock by `_lag` of real time.
    fn set_time(&self, _now: Time, _lag: Duration) {}
    /// Blocks until those who follow the run have processed the events so far, so that virtual time does not get ahead of them.
    fn wait_until_caught_up(&self) {}
    /// Reports the state of the run so far, and when its expectations are evaluated.
    fn progress(&self, _so_far: &Outcome, _end: Option<Duration>) {}
    /// The run failed, and its nodes keep running because of [`keep_if_failed`](super::RunSettings::keep_if_failed).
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

impl ScenarioRunner<'_> {
    pub(super) fn publish_all(&mut self) {
        self.publish_clock();
        self.publish_faults_with(usize::MAX);
        self.publish_expectations();
    }

    pub(super) fn publish_clock(&self) {
        let mode = if self.pace.is_paused { ClockMode::Paused } else { ClockMode::Live };
        let speed_percent = match self.backend.kind() {
            EngineKind::Simulation => self.pace.speed.percent(),
            EngineKind::Sockets => Speed::REAL.percent(),
        };
        self.listener.control(self.now(), RunEvent::Clock { mode, speed_percent });
    }

    pub(super) fn publish_faults(&mut self) {
        self.publish_faults_with(TIMELINE_EXCERPT);
    }

    /// Publishes the faults and links, with an excerpt of this many entries of the timeline.
    fn publish_faults_with(&mut self, entries: usize) {
        if !self.listener.follows_faults() {
            return;
        }
        let (now, has_changed_links) = (self.now(), std::mem::take(&mut self.faults.has_changed_links));
        self.listener.control(now, RunEvent::Faults { faults: self.faults.faults() });
        if has_changed_links {
            self.listener.control(now, RunEvent::Cuts { pairs: self.faults.cut_links().into_iter().collect() });
        }
        self.listener.control(now, RunEvent::Timeline { lines: self.faults.timeline_excerpt(self.backend.elapsed(), entries) });
        if has_changed_links {
            self.listener.control(now, RunEvent::Links { links: self.faults.link_lines() });
        }
    }

    pub(super) fn publish_expectations(&self) {
        if self.listener.follows_expectations() {
            self.listener.control(self.now(), RunEvent::Expectations { lines: self.expectations() });
        }
    }

    pub(super) fn log_fault(&self, message: &str) {
        self.tell(self.now(), RunEvent::fault(message.to_owned()));
    }

    /// Publishes what a sequence diagram shows.
    pub(super) fn tell(&self, at: Time, control: RunEvent) {
        self.failures.apply(at, &control);
        self.listener.control(at, control);
    }
}
