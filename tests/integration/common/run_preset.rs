//! Runs a preset in the simulation, as fast as possible.

use rumormill_node::proto::EventSink;
use rumormill_scenario::measure::ExpectationChecker;
use rumormill_scenario::state::model::UserCommand;
use rumormill_scenario::{Outcome, Plan, Readers, RunListener, RunSettings, ScenarioRunner, SimulationBackend};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::channel;
use std::time::Duration;

struct NoObserver;

impl RunListener for NoObserver {}

/// Runs a plan for `duration`. Its events also go to `sinks`.
pub(crate) fn run_preset(
    backend: &mut SimulationBackend,
    plan: &Plan,
    duration: Duration,
    sinks: Vec<EventSink>,
) -> (Outcome, ExpectationChecker) {
    let settings = RunSettings { duration: Some(duration), readers: Readers::default(), ..RunSettings::default() };
    let (_sender, commands) = channel::<UserCommand>();
    let runner = ScenarioRunner::new(backend, plan, settings, sinks, Arc::new(NoObserver), Box::new(|_| String::new()));
    let (outcome, checker, _) = runner.run(&commands, &AtomicBool::new(false));
    (outcome, checker)
}
