//! Turns a run into the preset that repeats it: its own preset, with the log of the user's actions
//! and notes as manual entries.

use super::runner::ScenarioRunner;
use crate::limits::MAX_DURATION;
use crate::preset::{EngineKind, ManualEntry, Plan, Preset};
use crate::values::Speed;
use std::time::Duration;

/// How long a saved run goes on after the user's last fault has ended. A node that was down redials
/// within half a minute.
const SETTLING_TIME: Duration = Duration::from_secs(30);
/// The shortest duration that a preset can have.
const MIN_DURATION: Duration = Duration::from_secs(1);

/// What a run has beyond its preset, at the moment of saving.
#[derive(Clone, Debug)]
pub struct SavedRun {
    /// The user's actions and notes, including those that the preset still has ahead.
    entries: Vec<ManualEntry>,
    /// The moment of saving.
    moment: Duration,
    /// When the user's actions have ended and settled, which is never before `moment`.
    end: Duration,
    /// The time of the run's verdict, if that is still to come and the user hasn't waived it.
    verdict_at: Option<Duration>,
    /// Whether an entry of the preset still waits for its event.
    has_waiting_entries: bool,
    /// The speed of a simulation, unless it has no limit.
    speed: Option<Speed>,
    /// Descriptions of the user's changes that no preset can express.
    omitted: Vec<&'static str>,
}

impl ScenarioRunner<'_> {
    /// Returns what a preset needs in order to repeat the run up to now.
    pub fn saved_run(&mut self) -> SavedRun {
        self.finish_moment();
        self.collect_answers();
        let moment = self.cluster.elapsed();
        let faults = &self.cluster.faults;
        let entries = [faults.manual.past(), faults.manual.ahead()].concat();

        let settled = faults.last_manual_end(moment).map(|end| {
            let end = end.saturating_add(SETTLING_TIME);
            Duration::from_secs(end.as_secs())
        });
        let last_entry = entries.last().map(ManualEntry::at);

        let speed = self.presenter.pace.speed;
        SavedRun {
            entries,
            moment,
            end: [settled, last_entry].into_iter().flatten().fold(moment, Duration::max),
            verdict_at: self.judge.open_verdict(),
            has_waiting_entries: self.cluster.story.has_waiting_entries(),
            speed: (self.cluster.is_simulation() && speed != Speed::FULL).then_some(speed),
            omitted: faults.manual.omitted().iter().copied().collect(),
        }
    }
}

impl SavedRun {
    /// Returns whether the run has any action or note of the user, so that its own preset isn't
    /// enough to repeat it.
    pub fn has_actions(&self) -> bool {
        !self.entries.iter().all(ManualEntry::is_settling)
    }

    /// Checks that there is anything to save, and otherwise returns the reason for the user.
    pub(super) fn check_has_actions(&self) -> Result<(), String> {
        match &self.omitted[..] {
            _ if self.has_actions() => Ok(()),
            [] => Err("nothing to save: you haven't changed this run, or added a note".to_owned()),
            omitted => {
                Err(format!("nothing to save: a preset cannot contain {}", omitted.join(", ")))
            }
        }
    }

    /// Returns the end of a message that tells the user what the saved preset lacks, which is empty
    /// if it lacks nothing.
    pub fn remark(&self) -> String {
        if self.omitted.is_empty() {
            return String::new();
        }
        format!("; without {}", self.omitted.join(", "))
    }

    /// Returns the text of the preset that repeats this run of `preset`.
    pub fn to_toml(&self, preset: &Preset) -> String {
        self.to_preset(preset).to_saved_toml()
    }

    fn to_preset(&self, original: &Preset) -> Preset {
        let mut preset = Preset { manual: Vec::new(), ..original.clone() };
        if self.verdict_at.is_none() {
            preset.is_judged = false;
            preset.expectations.clear();
        }
        preset.duration = Some(self.duration(&preset));
        preset.manual = self.entries.clone();
        // Only a simulation can wait at a note, and a run on sockets wouldn't repeat exactly
        // anyway.
        let has_notes = self.entries.iter().any(|entry| entry.note().is_some());
        if has_notes && preset.rejected_by(EngineKind::Simulation).is_none() {
            preset.engine = EngineKind::Simulation;
        }

        if let Some(speed) = self.speed.filter(|speed| *speed != preset.dashboard_speed()) {
            preset.speed = Some(speed.into());
        }
        preset
    }

    /// Returns how long the saved run lasts. If the preset has anything ahead, such as a fault or
    /// the verdict, that is at least as long as the preset.
    fn duration(&self, preset: &Preset) -> Duration {
        let mut end = self.end.max(self.verdict_at.unwrap_or(MIN_DURATION));

        let plan = Plan::new(preset);
        if self.verdict_at.is_some() || self.has_waiting_entries || plan.script_end() >= self.moment
        {
            end = end.max(plan.default_duration());
        }
        end.min(MAX_DURATION)
    }
}
