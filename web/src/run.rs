//! A simulation whose time passes while the page asks for it.

use rumormill_node::proto::Time;
use rumormill_node::util::lock;
use rumormill_scenario::measure::SpeedMeter;
use rumormill_scenario::preset::{EngineKind, TimelineEntry};
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use rumormill_scenario::state::{EventFold, EventQueue, Record, RunEvent, RunInfo};
use rumormill_scenario::values::{format, parse_moment};
use rumormill_scenario::{
    Backend, NodeFactory, Plan, Preset, Readers, RunListener, RunSettings, ScenarioRunner, SimulationBackend, Speed,
    preset_change, preset_with_faults, supported_controls,
};
use serde_json::json;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Capacity for events: several times those of one turn.
const EVENTS: usize = 1 << 18;
/// A recording is in memory until it is saved. It ends when it is longer.
const MAX_RECORDING: usize = 256 << 20;

/// What runs, and how.
pub(crate) struct Settings {
    preset: Preset,
    /// `None`: that of the preset and its story.
    speed: Option<Speed>,
    /// When the run pauses.
    at: Option<Duration>,
}

impl Settings {
    pub(crate) fn parse(name: &str, text: &str, changes: &[String], seed: &str, speed: &str, at: &str) -> Result<Self, String> {
        let changes = changes.iter().map(|change| preset_change(change)).collect::<Result<Vec<_>, _>>()?;
        let mut preset = Preset::parse_with(name, text, &changes).map_err(|error| error.to_string())?;
        if let Some(reason) = preset.rejected_by(EngineKind::Simulation) {
            return Err(format!("a page can only simulate: {reason}"));
        }
        if let Some(protocol) = &preset.needs_protocol {
            return Err(format!("this preset needs the protocol {protocol:?}, and a page can't run protocols"));
        }
        preset.engine = EngineKind::Simulation;
        if !seed.is_empty() {
            let seed = seed.parse().map_err(|_| format!("{seed:?} is not a seed: write an integer"))?;
            preset = preset.with_seed(seed).map_err(|error| error.to_string())?;
        }
        let speed = if speed.is_empty() { None } else { Some(speed.parse()?) };
        let moment = || parse_moment(at).ok_or_else(|| format!("{at:?} is not a moment: write 1:10 or 70s"));
        let at = if at.is_empty() { None } else { Some(moment()?) };
        Ok(Self { preset, speed, at })
    }
}

/// Collects what the events do not contain.
struct Collector {
    lines: Arc<EventQueue>,
    now: Mutex<Time>,
}

impl RunListener for Collector {
    fn control(&self, at: Time, control: RunEvent) {
        self.lines.control(at, control);
    }

    fn set_time(&self, now: Time, _lag: Duration) {
        *lock(&self.now) = now;
    }
}

pub(crate) struct Run {
    runner: ScenarioRunner<'static>,
    preset: Preset,
    /// When the expectations are evaluated.
    pub duration: Duration,
    collector: Arc<Collector>,
    info: RunInfo,
    fold: EventFold,
    /// The lines of the recording, if there is one.
    recording: Option<Vec<u8>>,
    saved: Arc<Mutex<Option<String>>>,
    meter: SpeedMeter,
    /// The time of the last snapshot.
    shown: Time,
}

impl Run {
    pub(crate) fn start(Settings { preset, speed, at }: Settings) -> Result<Self, String> {
        let plan = Plan::new(&preset);
        let (story_sets_speed, speed) = (speed.is_none(), speed.unwrap_or(preset.dashboard_speed()));
        // Each run has a page's worker for itself, which ends with it.
        let backend = Box::leak(Box::new(SimulationBackend::new(&NodeFactory::new(&preset, None))));
        let start = backend.start_time();
        let info = RunInfo::new(&preset, plan.count, start, speed);
        let lines = EventQueue::with_capacity(EVENTS);
        let collector = Arc::new(Collector { lines, now: Mutex::new(start) });
        let settings = RunSettings {
            duration: Some(plan.default_duration()),
            end_after_verdict: false,
            speed,
            story_sets_speed,
            readers: Readers { observers: true, ..Readers::default() },
            pauses: true,
            allows_play: true,
            is_inspectable: true,
            ..RunSettings::default()
        };
        let saved: Arc<Mutex<Option<String>>> = Arc::default();
        let (slot, original) = (Arc::clone(&saved), preset.clone());
        let mut fold = EventFold::new(&info, Arc::clone(&collector.lines)).keeping_current();
        fold.state.base.controls = supported_controls(EngineKind::Simulation, false);
        let save = Box::new(move |faults: &[TimelineEntry]| {
            let (text, remark) = preset_with_faults(&original, faults);
            *lock(&slot) = Some(text);
            format!("saved as a file{remark}")
        });
        let sinks = vec![collector.lines.sink()];
        let mut runner = ScenarioRunner::new(backend, &plan, settings, sinks, Arc::clone(&collector) as _, save);
        runner.start();
        at.into_iter().for_each(|moment| runner.skip_to(moment));
        Ok(Self {
            runner,
            preset,
            duration: plan.default_duration(),
            collector,
            info,
            fold,
            recording: None,
            saved,
            meter: SpeedMeter::default(),
            shown: start,
        })
    }

    /// Lets time pass for a moment. Returns how long to wait.
    pub(crate) fn turn(&mut self) -> Duration {
        let wait = self.runner.turn().unwrap_or(Duration::MAX);
        self.collect();
        wait
    }

    /// Folds what has happened into the state.
    fn collect(&mut self) {
        let now = *lock(&self.collector.now);
        self.fold.catch_up(now, |line| {
            let is_private = matches!(line, Record::Control { control, .. } if !control.is_recorded());
            if let Some(recording) = self.recording.as_mut().filter(|recording| recording.len() < MAX_RECORDING && !is_private) {
                push_line(recording, line.to_json(self.info.start).get());
            }
        });
    }

    /// The state now. `interval` is the real time since the last one.
    pub(crate) fn snapshot(&mut self, interval: Duration) -> Arc<Snapshot> {
        self.collect();
        let now = *lock(&self.collector.now);
        let passed = now.since(std::mem::replace(&mut self.shown, now));
        let clock = &mut self.fold.state.base.clock;
        clock.measured_percent = self.meter.add_at(clock.live_speed(), interval, passed);
        self.fold.state.snapshot(now)
    }

    pub(crate) fn command(&mut self, command: UserCommand) {
        self.runner.handle_command(command.into());
        self.collect();
    }

    pub(crate) fn has_manual_faults(&self) -> bool {
        !self.runner.manual_changes().is_empty()
    }

    /// The preset that repeats this run, with its changes, its seed and the manual faults.
    pub(crate) fn whole_preset(&self) -> String {
        match &self.runner.manual_changes()[..] {
            [] => self.preset.to_toml(),
            faults => preset_with_faults(&self.preset, faults).0,
        }
    }

    /// Goes to a later moment as fast as possible, and pauses there.
    pub(crate) fn skip_to(&mut self, moment: Duration) {
        self.runner.skip_to(moment);
    }

    pub(crate) fn is_skipping(&self) -> bool {
        self.runner.is_skipping()
    }

    pub(crate) fn saved_preset(&mut self) -> Option<String> {
        lock(&self.saved).take()
    }

    pub(crate) fn record(&mut self) {
        let mut recording = Vec::new();
        push_line(&mut recording, self.info.to_json().get());
        self.fold.current().for_each(|line| push_line(&mut recording, line.to_json(self.info.start).get()));
        self.recording = Some(recording);
    }

    pub(crate) fn recording(&mut self) -> Vec<u8> {
        self.recording.take().unwrap_or_default()
    }

    pub(crate) fn result(&self) -> String {
        let Some(outcome) = self.runner.outcome() else { return String::new() };
        let hash = outcome.trace_hash.map(|hash| hash.to_string());
        let (elapsed, graded) = (format::clock(outcome.elapsed), outcome.has_verdict);
        json!({ "trace_hash": hash, "elapsed": elapsed, "failed": outcome.has_failed(), "graded": graded }).to_string()
    }
}

fn push_line(recording: &mut Vec<u8>, json: &str) {
    recording.extend_from_slice(json.trim_end().as_bytes());
    recording.push(b'\n');
}
