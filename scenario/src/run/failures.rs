//! Keeps the failures of a run for its report, with the sequence diagram that led to them.

use crate::preset::Plan;
use crate::state::model::{LogLevel, RunFailure, Sequence};
use crate::state::{RunEvent, RunInfo, RunState};
use rumormill_node::proto::{EventSink, Time};
use rumormill_node::util::lock;
use std::sync::{Arc, Mutex};

/// The failures of a run so far, and what has led to them.
pub(super) struct Failures {
    pub announced: Vec<RunFailure>,
    /// The sequence diagram as it was at the first failure of a protocol, or else at the first
    /// failure of any kind.
    pub sequence: Option<Sequence>,
    /// A copy of the run's state as a dashboard would have it, kept only if a report needs its
    /// sequence diagram.
    state: Option<Arc<Mutex<RunState>>>,
}

impl Failures {
    pub(super) fn new(plan: &Plan, start: Time) -> Self {
        let state = plan.keeps_sequence.then(|| {
            let mut state =
                RunState::new(&RunInfo { start, nodes: plan.names.clone(), ..RunInfo::default() });
            state.log_level = LogLevel::Error;
            Arc::new(Mutex::new(state))
        });
        Self { announced: Vec::new(), sequence: None, state }
    }

    /// Returns a sink that feeds the nodes' events into the sequence diagram, or `None` if no
    /// diagram is kept.
    pub(super) fn sink(&self) -> Option<EventSink> {
        let state = Arc::clone(self.state.as_ref()?);
        Some(Arc::new(move |event| lock(&state).observe(&event)))
    }

    /// Adds a run event to the sequence diagram if it is of a kind shown there: a fault, a node
    /// going down, or a failure.
    pub(super) fn apply(&self, at: Time, control: &RunEvent) {
        if let Some(state) = &self.state
            && matches!(
                control,
                RunEvent::Log { .. } | RunEvent::Down { .. } | RunEvent::Failure { .. }
            )
        {
            lock(state).apply(at, control);
        }
    }

    pub(super) fn is_new(&self, failure: &RunFailure) -> bool {
        self.announced.iter().all(|known| known.kind != failure.kind)
    }

    pub(super) fn add(&mut self, failure: RunFailure, now: Time) {
        // The diagram is copied at the first failure, and again at the first one of a protocol. It
        // has limited room, and a run can go on for long after a missed expectation.
        let is_first_of_protocol =
            failure.is_of_protocol() && !self.announced.iter().any(RunFailure::is_of_protocol);
        if let Some(state) = &self.state
            && (self.announced.is_empty() || is_first_of_protocol)
        {
            self.sequence = lock(state).snapshot(now).sequence.clone();
        }
        self.announced.push(failure);
    }
}
