//! A failing run, and the smaller ones that can be made from it.

use super::super::runs::FinishedRun;
use rumormill_scenario::preset::{Draws, Expectation, Fault, Plan, Scene, TimelineEntry, Trigger};
use rumormill_scenario::state::model::{FailureKind, RunFailure};
use rumormill_scenario::values::format::plural;
use rumormill_scenario::values::format_duration;
use rumormill_scenario::{Preset, PresetError};
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::time::Duration;

/// The time to which the first remaining fault is moved when earlier ones are dropped. The nodes
/// need that long to connect and begin their work.
const WARM_UP: Duration = Duration::from_secs(2);
/// The extra time that a smaller preset gets to reproduce the failure, beyond what the larger one
/// had.
const SLACK: Duration = Duration::from_secs(2);
/// Faults are not made shorter than this.
const SHORTEST_FAULT: Duration = Duration::from_millis(250);

/// A test case for shrinking: a preset, and the failure that it produces or is expected to produce.
#[derive(Clone)]
pub(super) struct Case {
    pub preset: Preset,
    pub failure: RunFailure,
    /// The start times of the faults that shrinking must keep. An expectation assumes its preset's
    /// scripted faults, so without them even a correct program could miss it. A protocol's
    /// violation or exception needs no such faults, because it is a bug whatever has led to it.
    pub required_faults: BTreeSet<Duration>,
    /// When each entry of the timeline occurred that an expectation follows.
    pub entry_times: BTreeMap<String, Duration>,
}

impl Case {
    /// Creates a case from a preset exactly as it was run. `duration` is that of `--duration`.
    pub(super) fn as_run(
        preset: &Preset,
        duration: Option<Duration>,
        run: &FinishedRun,
        failure: RunFailure,
    ) -> Self {
        let preset = Preset {
            duration: duration.or(preset.duration),
            draws: Draws::default(),
            ..preset.clone()
        };
        let required_faults =
            if failure.is_of_protocol() { BTreeSet::new() } else { run.scripted_times.clone() };
        Self { preset, failure, required_faults, entry_times: run.entry_times.clone() }
    }

    /// Returns whether all faults of this case are plain entries with a fixed time, so that they
    /// can be removed one by one.
    pub(super) fn has_fixed_faults(&self) -> bool {
        self.preset.random_faults.is_empty()
            && self.preset.triggers.iter().all(|trigger| trigger.fault.is_none())
            && !self.has_manual_faults()
    }

    /// Returns whether this case is a saved run that still has the user's actions as such.
    pub(super) fn has_manual_faults(&self) -> bool {
        self.preset.manual.iter().any(|entry| entry.fault().is_some())
    }

    /// Returns two versions of this case that end at its failure. Both have the `faults` that
    /// occurred as their timeline, including those of manual entries, and drop all other
    /// expectations and the story, except for the entry that the missed expectation follows.
    ///
    /// A preset can't undo a fault after the end of the run. In the first version, faults that
    /// would last that long end with the run, and in the second they are permanent. Neither version
    /// is sure to fail.
    pub(super) fn trimmed(&self, faults: Vec<TimelineEntry>) -> [Self; 2] {
        let Self { preset, failure, .. } = self;
        let is_missed = |expectation: &&Expectation| {
            failure.kind == FailureKind::Expectation(expectation.to_string())
        };
        let expectations: Vec<_> =
            preset.expectations.iter().find(is_missed).cloned().into_iter().collect();
        // End the run soon after the failure, unless the expectation is about the end of the run,
        // and so would mean something else in a shorter one.
        let has_deadline =
            |expectation: &Expectation| expectation.time().or(expectation.within).is_some();
        let has_moment = failure.is_of_protocol() || expectations.iter().any(has_deadline);
        let followed = expectations.first().and_then(|expectation| expectation.after.as_deref());
        let triggers = followed.map(|name| self.entries_for(name)).unwrap_or_default();
        let whole = Plan::new(preset).default_duration();
        let duration = if has_moment {
            whole.min(Duration::from_secs(failure.at.as_secs() + 1))
        } else {
            whole
        };

        let preset = Preset {
            timeline: faults.into_iter().filter(|entry| entry.at <= failure.at).collect(),
            expectations,
            random_faults: Vec::new(),
            story: Vec::new(),
            triggers,
            manual: Vec::new(),
            measure_from: preset.measure_from.filter(|from| *from < duration),
            headline: None,
            stage: Vec::new(),
            ..preset.clone()
        };
        let ending = Self { preset, ..self.clone() };

        let mut lasting = ending.clone();
        for entry in &mut lasting.preset.timeline {
            if entry.end().is_some_and(|end| end > duration) {
                entry.fault.duration = None;
            }
        }
        [ending.ending_at(duration), lasting.ending_at(duration)]
    }

    /// Returns the entries to keep for a step that follows the entry `name`: only that name, at the
    /// time when it occurred. If it never did, all named entries stay, since it may wait for them.
    fn entries_for(&self, name: &str) -> Vec<Trigger> {
        if let Some(at) = self.entry_times.get(name) {
            return vec![Trigger::named_time(name.to_owned(), *at)];
        }

        let named = self.preset.triggers.iter().filter(|entry| entry.name.is_some());
        named
            .map(|entry| Trigger { fault: None, scene: Scene::default(), ..entry.clone() })
            .collect()
    }

    /// Makes the case end at `end`, and shortens the faults that would outlast it. They aren't made
    /// permanent, because no program could recover from that.
    fn ending_at(mut self, end: Duration) -> Self {
        self.preset.duration = Some(end);

        // A temporary fault that begins at the very end would have no length.
        self.preset.timeline.retain(|entry| match entry.fault.duration {
            Some(_) => entry.at < end,
            None => entry.at <= end,
        });
        for entry in &mut self.preset.timeline {
            entry.fault.duration =
                entry.fault.duration.map(|duration| duration.min(end - entry.at));
        }
        self
    }

    /// Returns the case's preset as it would be after saving it to a file and reading it back.
    ///
    /// # Errors
    /// Removing one fault may have made another one invalid.
    pub(super) fn as_saved(&self) -> Result<Preset, PresetError> {
        Preset::parse(&self.preset.name, &self.preset.to_toml())
    }

    /// Returns whether another failure is of the same kind as this case's, and so reproduces it.
    pub(super) fn is_repeated_by(&self, other: &RunFailure) -> bool {
        other.kind == self.failure.kind && other.is_unmeasured == self.failure.is_unmeasured
    }

    pub(super) fn faults(&self) -> String {
        plural(self.preset.timeline.len() as u64, "fault", "faults")
    }

    /// Formats the size of the case, as in `5 faults in 9s`.
    pub(super) fn size(&self) -> String {
        format!(
            "{} in {}",
            self.faults(),
            format_duration(self.preset.duration.unwrap_or_default())
        )
    }

    /// Returns the positions of the faults that may be removed or changed.
    pub(super) fn optional(&self) -> Vec<usize> {
        let timeline = &self.preset.timeline;
        (0..timeline.len())
            .filter(|position| !self.required_faults.contains(&timeline[*position].at))
            .collect()
    }

    /// Returns the cases with fewer, earlier or shorter faults, the largest steps first. None runs
    /// for more than `longest`.
    pub(super) fn smaller(&self, longest: Duration) -> Vec<Self> {
        let duration = self.preset.duration.unwrap_or(longest);
        let with_timeline = |mut timeline: Vec<TimelineEntry>, moved_by: Duration| {
            forget_numbers(&mut timeline);
            let case = Self { preset: Preset { timeline, ..self.preset.clone() }, ..self.clone() };
            case.ending_at(longest.min(duration.saturating_sub(moved_by) + SLACK))
        };

        let mut cases = Vec::new();
        // Try the last faults alone first, because the cause is usually among them. This moves them
        // earlier, so it doesn't suit an expectation, which has its own times.
        if self.failure.is_of_protocol() {
            for (timeline, moved_by) in self.last_faults() {
                cases.push(with_timeline(timeline, moved_by));
            }
        }
        for timeline in self.fewer_faults().into_iter().chain(self.shorter_faults()) {
            cases.push(with_timeline(timeline, Duration::ZERO));
        }
        cases
    }

    /// Returns ever longer suffixes of the timeline, moved to the start of the run, each with how
    /// far it was moved.
    fn last_faults(&self) -> Vec<(Vec<TimelineEntry>, Duration)> {
        let timeline = &self.preset.timeline;
        // The lengths grow by about a third each time: 1, 2, 3, 5, 7, 10 and so on.
        let counts = successors(Some(1), |count| Some(count + 1 + count / 3))
            .take_while(|count| *count < timeline.len())
            .chain([timeline.len()]);

        let mut suffixes = Vec::new();
        for count in counts {
            let suffix = &timeline[timeline.len() - count..];
            let Some(first) = suffix.first() else { continue };
            let moved_by = first.at.saturating_sub(WARM_UP);
            if moved_by.is_zero() {
                continue;
            }

            let moved = suffix
                .iter()
                .map(|entry| TimelineEntry { at: entry.at - moved_by, ..entry.clone() });
            suffixes.push((moved.collect(), moved_by));
        }
        suffixes
    }

    /// Returns candidate timelines with fewer faults: first without all removable faults, then
    /// without each half of them, each quarter, and so on.
    fn fewer_faults(&self) -> Vec<Vec<TimelineEntry>> {
        let optional = self.optional();
        let mut timelines = Vec::new();
        for length in successors(Some(optional.len()), |length| Some(length / 2))
            .take_while(|length| *length > 0)
        {
            for removed in optional.chunks(length) {
                let kept = self
                    .preset
                    .timeline
                    .iter()
                    .enumerate()
                    .filter(|(position, _)| removed.binary_search(position).is_err());
                timelines.push(kept.map(|(_, entry)| entry.clone()).collect());
            }
        }
        timelines
    }

    fn shorter_faults(&self) -> Vec<Vec<TimelineEntry>> {
        let mut timelines = Vec::new();
        for position in self.optional() {
            let Some(duration) = self.preset.timeline[position].fault.duration else { continue };
            let half = Duration::from_millis(duration.as_millis() as u64 / 2);
            if half >= SHORTEST_FAULT {
                let mut shorter = self.preset.timeline.clone();
                shorter[position].fault.duration = Some(half);
                timelines.push(shorter);
            }
        }
        timelines
    }
}

/// Makes each undo end the latest fault of its kind. Faults are numbered in order, so an undo that
/// kept its number would miss its fault as soon as an earlier one is removed.
fn forget_numbers(timeline: &mut [TimelineEntry]) {
    for entry in timeline {
        if let Fault::Undo { number, .. } = &mut entry.fault.kind {
            *number = None;
        }
    }
}
