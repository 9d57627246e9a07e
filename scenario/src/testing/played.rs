//! Snapshots with real data, from a simulation of a built-in preset.

use crate::preset::{Plan, Preset};
use crate::run::{Readers, RunListener, RunSettings, Scenario};
use crate::state::control::HostReport;
use crate::state::model::Snapshot;
use crate::state::{RunEvent, RunInfo, RunState};
use crate::values::Speed;
use rumormill_node::proto::{EventSink, Time};
use rumormill_node::util::lock;
use std::sync::{Arc, Mutex};
use std::time::Duration;

struct Audience(Mutex<RunState>);

impl RunListener for Audience {
    fn control(&self, at: Time, control: RunEvent) {
        lock(&self.0).apply(at, &control);
    }

    fn report(&self, report: HostReport) {
        lock(&self.0).report(report);
    }
}

/// Simulates a preset up to the time `until`, and returns its snapshot.
pub fn played_preset(preset: &Preset, until: Duration) -> Arc<Snapshot> {
    let scenario = Scenario::simulated(preset);
    let start = scenario.start_time();

    let state = RunState::new(&RunInfo::new(preset, Plan::new(preset).count, start, Speed::REAL));
    let audience = Arc::new(Audience(Mutex::new(state)));
    let for_events = Arc::clone(&audience);
    let sink: EventSink = Arc::new(move |event| lock(&for_events.0).observe(&event));

    let settings = RunSettings {
        readers: Readers { observers: true, ..Readers::default() },
        ..RunSettings::default()
    };
    let mut runner =
        scenario.settings(settings).sink(sink).listener(audience.clone()).into_runner();
    runner.start();
    runner.skip_to(until);
    while runner.is_skipping() {
        runner.turn();
    }
    lock(&audience.0).run_snapshot(start + until)
}
