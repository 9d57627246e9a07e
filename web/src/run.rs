//! A simulation whose time passes while the page asks for it.

use crate::history::{self, LinkedRun};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::lessons::{self, Lesson};
use rumormill_scenario::preset::{EngineKind, ManualEntry, preset_change};
use rumormill_scenario::run::{LiveSimulation, SaveRun, with_actions};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::values::{Speed, format};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

/// The preset that the page is to simulate, with its speed and the time at which to pause.
pub(crate) struct Settings {
    preset: Preset,
    /// The speed of the simulation, or `None` to let the preset and its story set it.
    speed: Option<Speed>,
    /// The run time to which the simulation skips, and at which it then pauses.
    at: Option<Duration>,
    /// What the user has done in the run, as a link lists it.
    actions: Vec<String>,
}

impl Settings {
    pub(crate) fn parse(
        name: &str,
        text: &str,
        changes: &[String],
        seed: &str,
        speed: &str,
        at: &str,
        actions: Vec<String>,
    ) -> Result<Self, String> {
        let changes =
            changes.iter().map(|change| preset_change(change)).collect::<Result<Vec<_>, _>>()?;
        let mut preset =
            Preset::parse_with(name, text, &changes).map_err(|error| error.to_string())?;
        if let Some(reason) = preset.rejected_by(EngineKind::Simulation) {
            return Err(format!("a page can only simulate: {reason}"));
        }
        if let Some(protocol) = &preset.needs_protocol {
            return Err(format!(
                "this preset needs the protocol {protocol:?}, and a page can't run protocols"
            ));
        }
        preset.engine = EngineKind::Simulation;
        if !seed.is_empty() {
            let seed =
                seed.parse().map_err(|_| format!("{seed:?} is not a seed: write an integer"))?;
            preset = preset.with_seed(seed).map_err(|error| error.to_string())?;
        }
        let speed = if speed.is_empty() { None } else { Some(speed.parse()?) };
        let at = if at.is_empty() { None } else { Some(history::moment(at)?) };
        Ok(Self { preset: with_actions(preset, &actions)?, speed, at, actions })
    }
}

/// The preset that the user has saved last.
#[derive(Default)]
struct Saved {
    /// The saved preset as TOML, until the page takes it to offer as a file.
    text: Option<String>,
    name: Option<String>,
}

pub(crate) struct Run {
    pub simulation: LiveSimulation,
    saved: Rc<RefCell<Saved>>,
    /// The slide that the page's URL names, while the run is on its way there.
    pub wanted_slide: Option<u32>,
    /// The moment in a lesson's second run that the URL names, while the first run is being played.
    wanted_in_second_run: Option<Duration>,
    /// The actions with which the run has started.
    linked_actions: Vec<String>,
    /// How many actions and notes the user has added since then.
    pub change_count: u32,
}

impl Run {
    pub(crate) fn start(Settings { preset, speed, at, actions }: Settings) -> Self {
        let mut run = Self::new(|save| LiveSimulation::start(preset, speed, save));
        run.linked_actions = actions;
        if let Some(moment) = at {
            run.simulation.skip_to(moment);
        }
        run
    }

    /// Starts the lesson with this number. `tried` are the user's settings for its second run.
    /// The lesson first repeats the `linked` runs, and pauses at the end of the last one.
    pub(crate) fn start_lesson(
        number: usize,
        tried: &[String],
        linked: &[LinkedRun],
    ) -> Result<Self, String> {
        let lesson = lessons::numbered().nth(number).and_then(|(_, page)| Lesson::parse(page));
        let mut runs = lesson
            .ok_or_else(|| format!("there is no lesson {number}"))?
            .runs(tried)
            .map_err(|error| error.to_string())?;
        if let Some(reason) = runs.after.rejected_by(EngineKind::Simulation) {
            return Err(format!("a page can only simulate: {reason}"));
        }

        if let Some(first) = linked.first() {
            runs.before = with_actions(runs.before, &first.actions)?;
        }
        if let Some(second) = linked.get(1) {
            runs.after = with_actions(runs.after, &second.actions)?;
        }

        let mut run = Self::new(|save| LiveSimulation::start_lesson(runs, save));
        if let Some(first) = linked.first() {
            run.simulation.skip_to(first.until);
        }
        run.wanted_in_second_run = linked.get(1).map(|second| second.until);
        Ok(run)
    }

    fn new(start: impl FnOnce(SaveRun) -> LiveSimulation) -> Self {
        let saved = Rc::new(RefCell::default());
        let slot = Rc::clone(&saved);
        let save: SaveRun = Rc::new(move |preset, run, name| {
            slot.replace(Saved { text: Some(run.to_toml(preset)), name: name.map(str::to_owned) });
            Ok("saved as a file".to_owned())
        });

        Self {
            simulation: start(save),
            saved,
            wanted_slide: None,
            wanted_in_second_run: None,
            linked_actions: Vec::new(),
            change_count: 0,
        }
    }

    /// Carries out a command of the user.
    pub(crate) fn perform(&mut self, command: HostCommand) {
        if let HostCommand::Playback(request) = &command {
            // A pause can fall between two events of a microsecond, where no link leads.
            if *request == PlaybackRequest::TogglePause {
                self.simulation.finish_moment();
            }
            return self.simulation.perform(command);
        }

        let earlier_length = self.simulation.log_length();
        self.simulation.perform(command);
        if self.simulation.log_length() > earlier_length {
            self.change_count += 1;
        }
    }

    /// Takes the next step toward what the page's URL names, unless the run is still skipping.
    pub(crate) fn follow_link(&mut self, latest: &Snapshot) {
        if self.simulation.is_skipping() {
            return;
        }

        if let Some(moment) = self.wanted_in_second_run.take() {
            self.simulation.end_lesson_run();
            self.simulation.skip_to(moment);
        } else if let Some(slide) = self.wanted_slide {
            self.approach_slide(slide, latest);
        }
    }

    /// Advances toward the slide that the page's URL names by pressing "next" as a presenter would,
    /// so that it also crosses the runs of a lesson, and the slides on the way can be returned to.
    fn approach_slide(&mut self, wanted: u32, latest: &Snapshot) {
        if latest.slide < wanted && self.has_steps_left(latest) {
            self.simulation
                .perform(HostCommand::Playback(PlaybackRequest::Slide(latest.slide + 1)));
        } else {
            self.wanted_slide = None;
        }
    }

    fn has_steps_left(&self, latest: &Snapshot) -> bool {
        let Some(stage) = &latest.stage else {
            // The first snapshots of a run do not have its stage yet.
            let preset = self.simulation.preset();
            return !preset.stage.is_empty()
                || preset.scenes().any(|scene| !scene.stage.is_empty());
        };

        let (step, steps) = stage.steps;
        // A lesson goes on after a run that has left its script.
        step < steps && (self.simulation.is_lesson() || !stage.is_over())
    }

    /// Returns whether the run is fast-forwarding to a moment or to a slide.
    pub(crate) fn is_skipping(&self) -> bool {
        self.simulation.is_skipping()
            || self.wanted_slide.is_some()
            || self.wanted_in_second_run.is_some()
    }

    /// Returns the runs that lead to the `shown` snapshot, as a JSON list.
    pub(crate) fn played_runs(&self, shown: &Snapshot) -> Value {
        let mut runs = self.simulation.played_up_to(shown);
        if self.change_count == 0 && !self.simulation.is_lesson() {
            // The log also has the manual entries in the preset's own text, which a link needn't
            // repeat.
            runs[0].actions.clone_from(&self.linked_actions);
        }
        runs.iter().map(history::to_json).collect()
    }

    /// Returns the time of the last action or note that the run has started with.
    pub(crate) fn last_planned_action(&self) -> Duration {
        self.simulation.preset().manual.last().map_or(Duration::ZERO, ManualEntry::at)
    }

    pub(crate) fn saved_preset(&self) -> Option<String> {
        self.saved.borrow_mut().text.take()
    }

    pub(crate) fn saved_name(&self) -> Option<String> {
        self.saved.borrow().name.clone()
    }

    /// Returns the run's outcome as JSON, or an empty string if there is none yet. A lesson has
    /// none: it has no expectations, and its runs are better compared on its last slide.
    pub(crate) fn result(&self) -> String {
        if self.simulation.is_lesson() {
            return String::new();
        }
        let Some(outcome) = self.simulation.outcome() else { return String::new() };
        // The hash equals that of `rumormill cluster --engine simulation --headless` with the same
        // preset and seed, so users can compare the two.
        let hash = outcome.trace_hash.map(|hash| hash.to_string());
        json!({
            "trace_hash": hash,
            "elapsed": format::clock(outcome.elapsed),
            "failed": outcome.has_failed(),
            "graded": outcome.has_verdict,
        })
        .to_string()
    }
}
