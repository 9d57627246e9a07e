//! Tells those who follow a run of each failure, and stops a dashboard there.

use super::runner::ScenarioRunner;
use crate::preset::{EngineKind, Plan};
use crate::state::model::{FailureKind, LogLevel, RunFailure, Sequence};
use crate::state::{RunEvent, RunInfo, RunState};
use rumormill_node::proto::{EventSink, Time};
use rumormill_node::util::lock;
use std::sync::{Arc, Mutex};

/// The failures of a run so far, and what has led to them.
pub(super) struct Failures {
    pub announced: Vec<RunFailure>,
    /// The diagram at the first failure of a protocol, or else at the first one.
    pub sequence: Option<Sequence>,
    /// The same state as a dashboard has, if a report needs its sequence diagram.
    state: Option<Arc<Mutex<RunState>>>,
}

impl Failures {
    pub(super) fn new(plan: &Plan, start: Time) -> Self {
        let state = plan.keeps_sequence.then(|| {
            let mut state = RunState::new(&RunInfo { start, nodes: plan.names.clone(), ..RunInfo::default() });
            state.log_level = LogLevel::Error;
            Arc::new(Mutex::new(state))
        });
        Self { announced: Vec::new(), sequence: None, state }
    }

    /// A sink for the nodes' events, if they are needed.
    pub(super) fn sink(&self) -> Option<EventSink> {
        let state = Arc::clone(self.state.as_ref()?);
        Some(Arc::new(move |event| lock(&state).observe(&event)))
    }

    pub(super) fn apply(&self, at: Time, control: &RunEvent) {
        self.state.iter().for_each(|state| lock(state).apply(at, control));
    }

    fn add(&mut self, failure: RunFailure, now: Time) {
        // The diagram has limited room, and a run can go on for long after a missed expectation.
        let is_main = self.announced.iter().all(|earlier| failure.is_of_protocol() && !earlier.is_of_protocol());
        if let Some(state) = self.state.as_ref().filter(|_| is_main) {
            self.sequence = lock(state).snapshot(now).sequence.clone();
        }
        self.announced.push(failure);
    }
}

impl ScenarioRunner<'_> {
    /// Whether a failure pauses the run.
    pub(super) fn stops_at_failures(&self) -> bool {
        let goes_on = !self.settings.end_after_verdict || self.settings.keep_if_failed;
        self.settings.pauses && goes_on && self.backend.kind() == EngineKind::Simulation
    }

    /// Publishes the failures that are new. Unless they pause the run, call it only at fixed times, so that recordings of a seed are equal.
    pub(super) fn announce_failures(&mut self) {
        let disagreement =
            self.outcome.as_ref().filter(|outcome| outcome.has_failed() && self.checker.failure_count() == 0).map(|outcome| {
                RunFailure::new(
                    outcome.elapsed,
                    FailureKind::Disagreement,
                    "the nodes do not agree".to_owned(),
                    outcome.tips.to_string(),
                )
            });
        let is_new = |failure: &RunFailure| self.failures.announced.iter().all(|known| known.kind != failure.kind);
        // The preset promises nothing about a run that the user has changed.
        let graded = self.checker.failures().filter(|failure| failure.is_of_protocol() || !self.is_play);
        let new: Vec<_> = graded.chain(disagreement).filter(is_new).collect();
        let stage = self.story.staging.as_ref().map(|staging| &staging.stage);
        if new.iter().any(|failure| failure.interrupts(stage)) && self.stops_at_failures() {
            self.set_pace(self.pace.speed, true);
            self.publish_expectations();
        }
        for failure in new {
            self.tell(self.now(), RunEvent::Failure { failure: failure.clone() });
            self.failures.add(failure, self.now());
        }
    }
}
