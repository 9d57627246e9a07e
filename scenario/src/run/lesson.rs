//! Makes one story of a lesson's two runs, and ends it with a slide that compares them.

use super::PlayedRun;
use crate::preset::lessons::LessonRuns;
use crate::preset::variable::{UNKNOWN, fill};
use crate::preset::{
    Comparison, Mention, MentionTarget, Moment, Preset, Scene, Stage, StageFigure, StagePanel,
};
use crate::state::control::{Abilities, HostCommand, PlaybackRequest};
use crate::state::model::{ClockMode, Snapshot};
use rumormill_node::util::sanitize;
use std::sync::Arc;

/// The note on the last slide of a lesson whose runs have no prepared conclusion.
const OWN_SETTING: &str =
    "Here are the two runs side by side. Remember that a single run varies by chance.";
/// The note on the last slide of a lesson that has left its script.
const INTERFERED: &str = "Here are the two runs side by side. They have left the script, so the \
                          lesson's answer doesn't apply to them.";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Before,
    After,
    Answer,
}

pub(super) struct LessonProgress {
    runs: LessonRuns,
    /// The last snapshot of each run that is over.
    finished: Vec<Arc<Snapshot>>,
    /// How each run that is over was played, with the generation of its last presented snapshot.
    played: Vec<(PlayedRun, u64)>,
    has_left_script: bool,
    /// The number of story steps that the lesson's second run plans.
    later_steps: u32,
    generation: u64,
}

impl LessonProgress {
    pub(super) fn new(runs: LessonRuns) -> Self {
        let later_steps = Stage::new(&runs.after).map_or(0, |stage| stage.steps.1);
        Self {
            runs,
            finished: Vec::new(),
            played: Vec::new(),
            has_left_script: false,
            later_steps,
            generation: 0,
        }
    }

    pub(super) const fn part(&self) -> Part {
        match self.finished.len() {
            0 => Part::Before,
            1 => Part::After,
            _ => Part::Answer,
        }
    }

    pub(super) fn set_prediction(&mut self, text: &str) {
        self.runs.prediction = sanitize(text.trim());
    }

    /// Converts a command to go to a slide from the lesson's numbering to that of the current run.
    /// Other commands pass unchanged.
    pub(super) fn localize(&self, command: HostCommand) -> HostCommand {
        match command {
            HostCommand::Playback(PlaybackRequest::Slide(slide)) => HostCommand::Playback(
                PlaybackRequest::Slide(slide.saturating_sub(self.earlier_slides())),
            ),
            other => other,
        }
    }

    /// Returns whether a command advances past the last slide of a run, and so ends that run.
    pub(super) fn ends_run(command: &HostCommand, run: &Snapshot) -> bool {
        let HostCommand::Playback(request) = command else { return false };
        let Some(stage) = &run.stage else {
            return *request == PlaybackRequest::Slide(run.slide + 1);
        };
        match request {
            PlaybackRequest::Slide(slide) => stage.is_over() && *slide == run.slide + 1,
            // Resuming ends a run only at the end of its story. After leaving the script, it lets
            // the user go on watching.
            PlaybackRequest::TogglePause => stage.end.is_some() && run.waits_for_reader(),
            _ => false,
        }
    }

    /// Records the last snapshot of a lesson's run that has ended, and returns the preset of the
    /// next run, if there is one.
    pub(super) fn finish_run(
        &mut self,
        last: Arc<Snapshot>,
        played: PlayedRun,
        was_changed: bool,
    ) -> Option<Preset> {
        self.has_left_script |=
            was_changed || last.stage.as_ref().is_none_or(|stage| stage.is_off_script);
        self.played.push((played.up_to(&last), self.generation));
        self.finished.push(last);
        (self.part() == Part::After).then(|| self.runs.after.clone())
    }

    /// Returns the lesson's runs up to a snapshot that it has presented, which may belong to a run
    /// that is over.
    pub(super) fn played_up_to(&self, shown: &Snapshot, current: PlayedRun) -> Vec<PlayedRun> {
        let mut runs = Vec::new();
        for (run, last_generation) in &self.played {
            if shown.generation <= *last_generation {
                runs.push(run.clone().up_to(shown));
                return runs;
            }
            runs.push(run.clone());
        }

        if self.part() != Part::Answer {
            runs.push(current.up_to(shown));
        }
        runs
    }

    /// Adapts a snapshot of the current run to the whole lesson, with its title, and with slides
    /// and steps numbered across both runs.
    pub(super) fn present(&mut self, run: Arc<Snapshot>) -> Arc<Snapshot> {
        let (mut snapshot, suffix) = match self.part() {
            Part::Before => (Arc::unwrap_or_clone(run), "before"),
            Part::After => (Arc::unwrap_or_clone(run), "after"),
            Part::Answer => (self.answer(), "the answer"),
        };

        self.generation += 1;
        snapshot.generation = self.generation;
        snapshot.title = format!("{} ({suffix})", snapshot.title);
        snapshot.slide += self.earlier_slides();
        // The scenes of earlier runs are counted too, because the dashboard recognizes new scenes
        // by their number.
        snapshot.unlisted_scenes +=
            self.finished.iter().map(|run| run.unlisted_scenes + run.story.len()).sum::<usize>();

        if let Some(stage) = snapshot.stage.as_mut().map(Arc::make_mut) {
            let earlier: u32 = self
                .finished
                .iter()
                .filter_map(|run| run.stage.as_ref())
                .map(|stage| stage.steps.0)
                .sum();
            // The answer counts as one more step.
            let later = match self.part() {
                Part::Before => self.later_steps + 1,
                Part::After => 1,
                Part::Answer => 0,
            };
            stage.steps = (earlier + stage.steps.0, earlier + stage.steps.1 + later);
            stage.sequel.clone_from(&self.runs.sequel);
            if later > 0 {
                stage.end = None;
            }
        }
        Arc::new(snapshot)
    }

    fn earlier_slides(&self) -> u32 {
        self.finished.iter().map(|run| run.slide).sum()
    }

    /// Builds the lesson's final snapshot: the second run as it ended, with a single slide that
    /// compares the two runs.
    fn answer(&self) -> Snapshot {
        let mut snapshot = Snapshot::clone(&self.finished[1]);
        let mut stage = snapshot.stage.as_deref().cloned().unwrap_or_default();

        let template = match &self.runs.conclusion {
            _ if self.has_left_script => INTERFERED,
            Some(text) => text,
            None => OWN_SETTING,
        };
        let mut named = Vec::new();
        let note = fill(template, |name| {
            let (run, figure) = figure_of(name)?;
            named.push((run, figure));
            let text = self.text(run, figure);
            Some(match self.caption(run, figure) {
                Some(caption) => format!("{text} ({caption})"),
                None => text,
            })
        });

        let mut comparison = Comparison {
            change: self.runs.change.clone(),
            figures: Vec::new(),
            prediction: self.runs.prediction.clone(),
        };
        for figure in by_importance(&named, &stage.panels) {
            comparison.figures.push((figure, [0, 1].map(|run| self.number(run, figure))));
            stage.bars.insert(figure, self.captions(figure));
        }

        stage.mentions = labels_in(&note, &comparison, &snapshot);
        for (run, figure) in named {
            stage.mentions.push(value(&self.text(run, figure)));
        }

        let at = snapshot.clock.elapsed;
        snapshot.story =
            vec![Moment { at, scene: Scene { note: Some(note), pause: true, ..Scene::default() } }];
        snapshot.unlisted_scenes = 0;
        snapshot.slide = 1;
        snapshot.clock.mode = ClockMode::Paused;
        snapshot.host.abilities = Abilities::default();
        snapshot.faults.clear();

        stage.steps = (1, 1);
        stage.end = Some(at);
        stage.is_off_script = false;
        stage.comparison = Some(Box::new(comparison));
        snapshot.stage = Some(Arc::new(stage));
        snapshot
    }

    fn number(&self, run: usize, figure: StageFigure) -> Option<u64> {
        self.finished[run].stage.as_ref()?.numbers.get(&figure).copied()
    }

    /// Returns the caveat with which a run's stage has shown a figure, if there was one.
    fn caption(&self, run: usize, figure: StageFigure) -> Option<&str> {
        let (caption, _) = self.finished[run].stage.as_ref()?.bars.get(&figure)?.first()?;
        Some(caption)
    }

    /// Returns the caveat of a figure in each run, empty if there is none, with its value.
    fn captions(&self, figure: StageFigure) -> Vec<(String, u64)> {
        let of_run = |run| {
            let caption = self.caption(run, figure).unwrap_or_default().to_owned();
            (caption, self.number(run, figure).unwrap_or(0))
        };
        vec![of_run(0), of_run(1)]
    }

    fn text(&self, run: usize, figure: StageFigure) -> String {
        self.number(run, figure).map_or_else(|| UNKNOWN.to_owned(), |value| figure.format(value))
    }
}

/// Parses a placeholder such as `before.stale-rate` into the index of a lesson's run and a figure.
fn figure_of(name: &str) -> Option<(usize, StageFigure)> {
    let (run, figure) = match name.split_once('.')? {
        ("before", figure) => (0, figure),
        ("after", figure) => (1, figure),
        _ => return None,
    };
    Some((run, serde_json::from_value(figure.into()).ok()?))
}

/// Orders the figures for a lesson's comparison. First come those that the lesson's answer names
/// for both runs, then the others that it names, and then those on the last panels.
fn by_importance(named: &[(usize, StageFigure)], panels: &[StagePanel]) -> Vec<StageFigure> {
    let mut candidates = Vec::new();
    for &(run, figure) in named {
        if named.contains(&(1 - run, figure)) {
            candidates.push(figure);
        }
    }
    candidates.extend(named.iter().map(|(_, figure)| figure));
    candidates.extend(panels.iter().flat_map(StagePanel::figures));

    let mut figures = Vec::new();
    for figure in candidates {
        if figure.is_number() && !figures.contains(&figure) {
            figures.push(figure);
        }
    }
    figures
}

/// Returns the names and numbers, such as `n29` or `95%`, that occur both in `note` and in the
/// labels of the compared figures, so that they can be highlighted.
fn labels_in(note: &str, comparison: &Comparison, run: &Snapshot) -> Vec<Mention> {
    let selected = run.stage.as_ref().and_then(|stage| stage.subject).unwrap_or(0);
    let name = run.node(selected).map_or("", |node| &node.name);

    let mut mentions = Vec::new();
    for (figure, _) in &comparison.figures {
        for word in figure.label(name).split(' ') {
            let is_subject =
                word == name || word.starts_with(|character: char| character.is_ascii_digit());
            if is_subject && note.contains(word) {
                mentions.push(value(word));
            }
        }
    }
    mentions
}

fn value(text: &str) -> Mention {
    Mention {
        subject: MentionTarget::Value(text.to_owned()),
        text: text.to_owned(),
        label: String::new(),
        figure: None,
    }
}
