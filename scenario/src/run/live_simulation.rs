//! A simulation for a dashboard that runs on its caller's thread: time passes only while the caller
//! takes turns.

use super::lesson::{LessonProgress, Part};
use super::{
    PlayedRun, Readers, RunListener, RunSettings, SavePreset, SavedRun, Scenario, ScenarioRunner,
};
use crate::measure::{Outcome, SpeedMeter};
use crate::preset::lessons::LessonRuns;
use crate::preset::{EngineKind, Preset};
use crate::state::control::{HostCommand, HostReport};
use crate::state::model::Snapshot;
use crate::state::{EventFold, EventQueue, Record, RunEvent, RunInfo};
use crate::values::Speed;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Time;
use rumormill_node::util::lock;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The capacity of a live simulation's event queue: several times the events of one turn.
const EVENT_CAPACITY: usize = 1 << 18;
/// The largest recording of a live simulation, in bytes. It is held in memory until it is saved,
/// and ends at this size.
const MAX_RECORDING: usize = 256 << 20;

/// A callback that saves a run of a preset, under the name that the user has chosen, if any. That
/// name is safe to use for a file. Either result is a message for the user.
pub type SaveRun = Rc<dyn Fn(&Preset, &SavedRun, Option<&str>) -> Result<String, String>>;

/// The listener of a live simulation, which buffers its run events, reports and current time until
/// the next snapshot.
struct Collector {
    lines: Arc<EventQueue>,
    reports: Mutex<Vec<HostReport>>,
    now: Mutex<Time>,
}

impl RunListener for Collector {
    fn control(&self, at: Time, control: RunEvent) {
        self.lines.control(at, control);
    }

    fn report(&self, report: HostReport) {
        lock(&self.reports).push(report);
    }

    fn set_time(&self, now: Time, _lag: Duration) {
        *lock(&self.now) = now;
    }
}

/// A simulation for a dashboard that advances only when its caller takes a turn, as in a browser.
/// It plays one run of a preset, or the two runs of a lesson and its answer.
pub struct LiveSimulation {
    runner: ScenarioRunner<'static>,
    preset: Preset,
    /// The run time at which the expectations are evaluated.
    duration: Duration,
    collector: Arc<Collector>,
    info: RunInfo,
    fold: EventFold,
    /// The JSON lines of the recording so far, if the run is being recorded.
    recording: Option<Vec<u8>>,
    save: SaveRun,
    meter: SpeedMeter,
    /// The time of the last snapshot.
    shown: Time,
    /// The slide of the last snapshot.
    shown_slide: u32,
    lesson: Option<Box<LessonProgress>>,
}

impl LiveSimulation {
    /// Starts simulating a preset. Without a `speed`, the preset and its story set it.
    pub fn start(preset: Preset, speed: Option<Speed>, save: SaveRun) -> Self {
        let preset = Preset { engine: EngineKind::Simulation, ..preset };
        let scenario = Scenario::simulated(&preset);
        let start = scenario.start_time();
        let duration = scenario.plan.default_duration();
        let settings = RunSettings {
            duration: Some(duration),
            end_after_verdict: false,
            speed: speed.unwrap_or(preset.dashboard_speed()),
            story_sets_speed: speed.is_none(),
            readers: Readers { observers: true, ..Readers::default() },
            pauses: true,
            allows_play: true,
            is_inspectable: true,
            ..RunSettings::default()
        };

        let info = RunInfo::new(&preset, scenario.plan.count, start, settings.speed);
        let collector = Arc::new(Collector {
            lines: EventQueue::with_capacity(EVENT_CAPACITY),
            reports: Mutex::default(),
            now: Mutex::new(start),
        });
        let fold = EventFold::new(&info, Arc::clone(&collector.lines)).keeping_current();

        let scenario =
            scenario.settings(settings).sink(collector.lines.sink()).listener(collector.clone());
        let mut runner = scenario.on_save(for_preset(&save, &preset)).into_runner();
        runner.play_freely(&preset);
        runner.start();

        Self {
            runner,
            preset,
            duration,
            collector,
            info,
            fold,
            recording: None,
            save,
            meter: SpeedMeter::default(),
            shown: start,
            shown_slide: 0,
            lesson: None,
        }
    }

    /// Starts the first of a lesson's two runs. Advancing past that run's last slide starts the
    /// second run, and advancing past the second run's last slide shows the answer.
    pub fn start_lesson(runs: LessonRuns, save: SaveRun) -> Self {
        Self {
            lesson: Some(Box::new(LessonProgress::new(runs.clone()))),
            ..Self::start(runs.before, None, save)
        }
    }

    /// Advances the simulation by one short slice. Returns how long to wait before the next turn.
    pub fn turn(&mut self) -> Duration {
        let wait = self.runner.turn().unwrap_or(Duration::MAX);
        self.collect();
        wait
    }

    /// Applies the buffered events to the run's state, and appends them to any recording.
    fn collect(&mut self) {
        let now = *lock(&self.collector.now);
        self.fold.catch_up(now, |line| {
            let Some(recording) = &mut self.recording else { return };
            let is_private =
                matches!(line, Record::Control { control, .. } if !control.is_recorded());
            if !is_private && recording.len() < MAX_RECORDING {
                push_line(recording, line.to_json(self.info.start).get());
            }
        });
        for report in lock(&self.collector.reports).drain(..) {
            self.fold.state.report(report);
        }
    }

    /// Returns whether the story has reached a slide that no snapshot has shown. A dashboard can
    /// only return to the slides that it has seen.
    pub fn has_new_slide(&self) -> bool {
        self.fold.state.base.slide != self.shown_slide
    }

    /// Returns a snapshot of the run's current state. `interval` is the real time since the last
    /// snapshot.
    pub fn snapshot(&mut self, interval: Duration) -> Arc<Snapshot> {
        let now = *lock(&self.collector.now);
        let passed = now.since(std::mem::replace(&mut self.shown, now));
        let clock = &mut self.fold.state.base.clock;
        clock.measured_percent = self.meter.add_at(clock.live_speed(), interval, passed);

        let run = self.own_snapshot();
        self.shown_slide = run.slide;
        match &mut self.lesson {
            Some(lesson) => lesson.present(run),
            None => run,
        }
    }

    /// Returns a snapshot of the current run alone, without adapting it to any lesson.
    fn own_snapshot(&mut self) -> Arc<Snapshot> {
        self.collect();
        self.fold.state.run_snapshot(*lock(&self.collector.now))
    }

    /// Carries out a command. A later snapshot has the answer.
    pub fn perform(&mut self, command: HostCommand) {
        let command = match &self.lesson {
            None => return self.perform_on_run(command),
            // Both runs are over, so the command is ignored.
            Some(lesson) if lesson.part() == Part::Answer => return,
            Some(lesson) => lesson.localize(command),
        };

        if LessonProgress::ends_run(&command, &self.own_snapshot()) {
            self.end_lesson_run();
        } else {
            self.perform_on_run(command);
        }
    }

    /// Ends a lesson's current run where it is, and goes on to the second run or the answer.
    pub fn end_lesson_run(&mut self) {
        // The lesson is taken out, so that it survives when the next run replaces `self`.
        let Some(mut lesson) = self.lesson.take() else { return };

        let snapshot = self.own_snapshot();
        match lesson.finish_run(snapshot, self.played_run(), self.runner.judge.is_waived()) {
            Some(next) => *self = Self::start(next, None, Rc::clone(&self.save)),
            None => self.runner.presenter.pause(&self.runner.cluster),
        }
        self.lesson = Some(lesson);
    }

    fn perform_on_run(&mut self, command: HostCommand) {
        self.runner.handle_command(command.into());
        self.collect();
    }

    pub const fn is_lesson(&self) -> bool {
        self.lesson.is_some()
    }

    /// Stores what the student predicts that a lesson will show, which the lesson's answer slide
    /// repeats.
    pub fn set_prediction(&mut self, text: &str) {
        if let Some(lesson) = &mut self.lesson {
            lesson.set_prediction(text);
        }
    }

    /// Returns the preset of the current run.
    pub const fn preset(&self) -> &Preset {
        &self.preset
    }

    /// Returns the run time at which the expectations are evaluated. The run goes on after that.
    pub const fn duration(&self) -> Duration {
        self.duration
    }

    /// Returns what a preset needs in order to repeat the run up to now.
    pub fn saved_run(&mut self) -> SavedRun {
        self.runner.saved_run()
    }

    /// Returns how many entries and omissions the log of the user's actions has so far.
    pub fn log_length(&self) -> usize {
        let log = &self.runner.cluster.faults.manual;
        log.past().len() + log.omitted().len()
    }

    /// Returns the runs that lead to a snapshot of this simulation. Only a lesson has more than
    /// one.
    #[doc(hidden)]
    pub fn played_up_to(&self, shown: &Snapshot) -> Vec<PlayedRun> {
        match &self.lesson {
            Some(lesson) => lesson.played_up_to(shown, self.played_run()),
            None => vec![self.played_run().up_to(shown)],
        }
    }

    fn played_run(&self) -> PlayedRun {
        let log = &self.runner.cluster.faults.manual;
        let omissions = log.omitted().iter().copied().collect();
        PlayedRun::new(&self.preset, [log.past(), log.ahead()].concat(), omissions)
    }

    /// Plays the rest of the current microsecond, so that skipping to this moment gives the same
    /// state. A run that waits at a note stays as it is.
    pub fn finish_moment(&mut self) {
        if !self.runner.presenter.is_held() {
            self.runner.finish_moment();
        }
    }

    /// Returns the hash of everything that has happened in the current run so far.
    pub fn trace_hash(&self) -> Option<Hash256> {
        self.runner.cluster.backend.trace_hash()
    }

    /// Returns the run's outcome, once the expectations have been evaluated.
    pub fn outcome(&self) -> Option<&Outcome> {
        self.runner.outcome()
    }

    /// Goes to a later moment as fast as possible, and pauses there.
    pub fn skip_to(&mut self, moment: Duration) {
        self.runner.skip_to(moment);
    }

    pub fn is_skipping(&self) -> bool {
        self.runner.is_skipping()
    }

    /// Begins to record from the present state of the run.
    pub fn record(&mut self) {
        let mut recording = Vec::new();
        push_line(&mut recording, self.info.to_json().get());
        for line in self.fold.current() {
            push_line(&mut recording, line.to_json(self.info.start).get());
        }
        self.recording = Some(recording);
    }

    /// Ends the recording, and returns it.
    pub fn take_recording(&mut self) -> Vec<u8> {
        self.recording.take().unwrap_or_default()
    }
}

fn for_preset(save: &SaveRun, preset: &Preset) -> SavePreset {
    let save = Rc::clone(save);
    let preset = preset.clone();
    Box::new(move |run, name| save(&preset, run, name))
}

fn push_line(recording: &mut Vec<u8>, json: &str) {
    recording.extend_from_slice(json.trim_end().as_bytes());
    recording.push(b'\n');
}
