//! A simulation whose time passes while the page asks for it.

use rumormill_scenario::Preset;
use rumormill_scenario::preset::lessons::{self, Lesson};
use rumormill_scenario::preset::{EngineKind, preset_change};
use rumormill_scenario::run::{LiveSimulation, SaveRun};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::values::{Speed, format, parse_moment};
use serde_json::json;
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
}

impl Settings {
    pub(crate) fn parse(
        name: &str,
        text: &str,
        changes: &[String],
        seed: &str,
        speed: &str,
        at: &str,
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
        let moment =
            || parse_moment(at).ok_or_else(|| format!("{at:?} is not a moment: write 1:10 or 70s"));
        let at = if at.is_empty() { None } else { Some(moment()?) };
        Ok(Self { preset, speed, at })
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
}

impl Run {
    pub(crate) fn start(Settings { preset, speed, at }: Settings) -> Self {
        let mut run = Self::new(|save| LiveSimulation::start(preset, speed, save));
        if let Some(moment) = at {
            run.simulation.skip_to(moment);
        }
        run
    }

    /// Starts the lesson with this number. `tried` are the user's settings for its second run.
    pub(crate) fn start_lesson(number: usize, tried: &[String]) -> Result<Self, String> {
        let lesson = lessons::numbered().nth(number).and_then(|(_, page)| Lesson::parse(page));
        let runs = lesson
            .ok_or_else(|| format!("there is no lesson {number}"))?
            .runs(tried)
            .map_err(|error| error.to_string())?;
        if let Some(reason) = runs.after.rejected_by(EngineKind::Simulation) {
            return Err(format!("a page can only simulate: {reason}"));
        }
        Ok(Self::new(|save| LiveSimulation::start_lesson(runs, save)))
    }

    fn new(start: impl FnOnce(SaveRun) -> LiveSimulation) -> Self {
        let saved = Rc::new(RefCell::default());
        let slot = Rc::clone(&saved);
        let save: SaveRun = Rc::new(move |preset, run, name| {
            slot.replace(Saved { text: Some(run.to_toml(preset)), name: name.map(str::to_owned) });
            Ok("saved as a file".to_owned())
        });

        Self { simulation: start(save), saved, wanted_slide: None }
    }

    /// Advances toward the slide that the page's URL names by pressing "next" as a presenter would,
    /// so that it also crosses the runs of a lesson, and the slides on the way can be returned to.
    pub(crate) fn approach_wanted_slide(&mut self, latest: &Snapshot) {
        let Some(wanted) = self.wanted_slide else { return };
        if self.simulation.is_skipping() {
            return;
        }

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
        self.simulation.is_skipping() || self.wanted_slide.is_some()
    }

    pub(crate) fn has_manual_faults(&self) -> bool {
        self.simulation.has_actions()
    }

    /// Returns the TOML of a preset that repeats this run, with its changes, its seed and the
    /// manual faults.
    pub(crate) fn whole_preset(&mut self) -> String {
        let run = self.simulation.saved_run();
        let preset = self.simulation.preset();
        if run.has_actions() { run.to_toml(preset) } else { preset.to_toml() }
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
