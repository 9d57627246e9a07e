//! Sets up a run, and names its result.

use super::backend::{Backend, BackendHandle, SimulationBackend};
use super::commands::CommandRequest;
use super::faults::FaultScheduler;
use super::listener::RunListener;
use super::node_factory::NodeFactory;
use super::runner::{SavePreset, ScenarioRunner};
use super::settings::RunSettings;
use crate::measure::{ExpectationChecker, Outcome, RunFacts};
use crate::preset::{Plan, Preset};
use rumormill_node::proto::{EventSink, Time};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, mpsc};
use std::time::Duration;

/// A run that is ready to start. The [crate documentation](crate#run-a-preset) has an example.
///
/// By default, it runs as fast as it can for the preset's duration, with no listener.
#[must_use = "a scenario does nothing until it is run"]
pub struct Scenario<'a> {
    pub(super) backend: BackendHandle<'a>,
    pub(super) plan: Plan,
    pub(super) settings: RunSettings,
    pub(super) sinks: Vec<EventSink>,
    pub(super) listener: Arc<dyn RunListener>,
    pub(super) save: Option<SavePreset>,
}

impl<'a> Scenario<'a> {
    /// Sets up a run of a preset in the simulation, whichever engine it names.
    pub fn simulated(preset: &Preset) -> Self {
        let backend = SimulationBackend::new(&NodeFactory::new(preset, None));
        Self::with_backend(BackendHandle::Owned(Box::new(backend)), Plan::new(preset))
    }

    /// Sets up a run of a plan on a backend of your own, on which no node runs yet. Its nodes still
    /// run afterwards.
    pub fn new(backend: &'a mut dyn Backend, plan: &Plan) -> Self {
        Self::with_backend(BackendHandle::Borrowed(backend), plan.clone())
    }

    fn with_backend(backend: BackendHandle<'a>, plan: Plan) -> Self {
        let settings =
            RunSettings { duration: Some(plan.default_duration()), ..RunSettings::default() };
        Self { backend, plan, settings, sinks: Vec::new(), listener: Arc::new(()), save: None }
    }

    /// Returns when the run begins, by the clock of its events.
    pub fn start_time(&self) -> Time {
        self.backend.start_time()
    }

    /// Evaluates the expectations after this time, instead of the preset's.
    pub fn duration(mut self, duration: Duration) -> Self {
        self.settings.duration = Some(duration);
        self
    }

    /// Replaces all settings, including the duration.
    pub fn settings(self, settings: RunSettings) -> Self {
        Self { settings, ..self }
    }

    /// Adds a receiver for the events of the nodes.
    pub fn sink(mut self, sink: EventSink) -> Self {
        self.sinks.push(sink);
        self
    }

    /// Sets the listener for faults, notes and everything else that the nodes' events don't
    /// contain.
    pub fn listener(self, listener: Arc<dyn RunListener>) -> Self {
        Self { listener, ..self }
    }

    /// Sets the callback that saves the run as a preset. Without one, that command is
    /// refused.
    pub fn on_save(self, save: SavePreset) -> Self {
        Self { save: Some(save), ..self }
    }

    /// Runs the scenario to its end, and returns the result.
    pub fn run(self) -> RunResult {
        self.run_until(&AtomicBool::new(false))
    }

    /// Runs the scenario to its end, or until `cancelled` is set, and returns the result.
    pub fn run_until(self, cancelled: &AtomicBool) -> RunResult {
        let (_, commands) = mpsc::channel::<CommandRequest>();
        self.into_runner().serve(&commands, cancelled)
    }

    /// Turns the scenario into a runner, for a run that takes commands, or that is advanced turn by
    /// turn.
    pub fn into_runner(self) -> ScenarioRunner<'a> {
        ScenarioRunner::of(self)
    }
}

/// The result of a finished run: its outcome, its faults and its measurements.
#[non_exhaustive]
pub struct RunResult {
    /// The verdict on each expectation, and where the nodes ended up.
    pub outcome: Outcome,
    /// The run's fault scheduler, which knows which faults occurred, and when.
    pub faults: FaultScheduler,
    /// The checker of the run's expectations, which holds the measured [facts](Self::facts).
    pub checker: ExpectationChecker,
}

impl RunResult {
    /// Returns everything that was measured during the run.
    pub fn facts(&self) -> &RunFacts {
        self.checker.facts()
    }
}
