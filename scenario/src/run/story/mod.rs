//! Plays the story of a preset: its scenes at fixed times, and the entries that wait for something to happen.
//!
//! Events are noted as they arrive, but entries occur only when the runner asks, which it does at fixed times of the run. So a
//! story and its faults are the same at any speed and on any number of threads.

mod conditions;
mod figures;
mod values;

use crate::measure::RunFacts;
use crate::preset::{Moment, Plan, Scene, Stage, StageFigure, StagePanel, TimedFault, Trigger, When};
use crate::values::NameTable;
use conditions::Occurrence;
use rumormill_node::proto::NodeEvent;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use values::Values;

/// What the story knows of a run.
#[derive(Clone, Copy)]
pub(super) struct RunView<'a> {
    pub facts: &'a RunFacts,
    pub names: &'a NameTable,
    pub has_faults: bool,
}

struct Entry {
    trigger: Trigger,
    /// From when it can occur; `None` until the entry that it follows has occurred, after its last time, and when it has expired.
    due: Option<Duration>,
    has_occurred: bool,
    /// Whether the entry that it has to precede has occurred.
    has_expired: bool,
    /// The events that it waits for, as far as they have happened, oldest first.
    occurrences: VecDeque<Occurrence>,
    /// Whether its condition has held since it last occurred. A state has to end before it can occur again.
    still_holds: bool,
}

pub(super) struct Story {
    timed: VecDeque<Moment>,
    entries: Vec<Entry>,
    headline: Option<String>,
    /// The headline with its last values.
    shown: String,
    /// The scenes so far, each only the first time.
    pub scenes: Vec<Moment>,
    /// The stage as the scenes have left it, and as it was published last.
    stage: Option<Stage>,
    published: Option<Stage>,
    /// Those of all scenes.
    figures: BTreeSet<StageFigure>,
    conversations: BTreeSet<(u32, u32)>,
    block_time: Duration,
}

impl Story {
    pub(super) fn new(plan: &Plan) -> Self {
        let entry = |trigger: &Trigger| {
            let due = trigger.after.is_none().then_some(trigger.delay);
            let (trigger, occurrences) = (trigger.clone(), VecDeque::new());
            Entry { trigger, due, has_occurred: false, has_expired: false, occurrences, still_holds: false }
        };
        let scenes = plan.story.iter().map(|moment| &moment.scene).chain(plan.triggers.iter().map(|trigger| &trigger.scene));
        let panels = scenes.flat_map(|scene| &scene.stage).chain(plan.stage.iter().flat_map(|stage| &stage.panels));
        let conversations = panels.clone().filter_map(|panel| match *panel {
            StagePanel::Conversation { node, peer } => Some((node, peer)),
            _ => None,
        });
        Self {
            conversations: conversations.collect(),
            timed: plan.story.iter().cloned().collect(),
            entries: plan.triggers.iter().map(entry).collect(),
            headline: plan.headline.clone(),
            shown: String::new(),
            scenes: Vec::new(),
            stage: plan.stage.clone(),
            published: None,
            figures: panels.flat_map(|panel| panel.figures()).collect(),
            block_time: plan.block_time,
        }
    }

    /// When the next entry occurs that waits only for a time.
    pub(super) fn next_due(&self) -> Option<Duration> {
        let times = self.entries.iter().filter(|entry| entry.trigger.when == When::Time).filter_map(|entry| entry.due);
        times.chain(self.timed.front().map(|moment| moment.at)).min()
    }

    /// Notes an event that entries wait for.
    pub(super) fn on_event(&mut self, event: &NodeEvent, run: RunView<'_>) {
        for entry in self.entries.iter_mut().filter(|entry| entry.due.is_some()) {
            conditions::note_event(&entry.trigger, &mut entry.occurrences, event, run);
        }
    }

    /// The next entry that occurs now: its fault, and its scene with the values of this moment. The caller begins the fault before
    /// it asks again, because the entries after it depend on that.
    pub(super) fn next(&mut self, now: Duration, run: RunView<'_>) -> Option<(Option<TimedFault>, Scene)> {
        if let Some(Moment { at, scene }) = self.timed.pop_front_if(|moment| moment.at <= now) {
            let scene = Values::default().fill_scene(scene, run);
            self.scenes.push(Moment { at, scene: scene.clone() });
            self.change_stage(&scene, true);
            return Some((None, scene));
        }
        let (position, values) =
            self.entries.iter_mut().enumerate().find_map(|(position, entry)| Some((position, entry.occurs(now, run)?)))?;
        let Trigger { name, fault, scene, repeat, .. } = self.entries[position].trigger.clone();
        let scene = values.fill_scene(scene, run);
        self.change_stage(&scene, !repeat);
        if !std::mem::replace(&mut self.entries[position].has_occurred, true) {
            self.scenes.extend((scene != Scene::default()).then(|| Moment { at: now, scene: scene.clone() }));
            if let Some(name) = &name {
                self.entries.iter_mut().for_each(|entry| entry.on_other_entry(name, now));
            }
        }
        Some((fault, scene))
    }

    pub(super) fn has_stage(&self) -> bool {
        self.stage.is_some()
    }

    /// The links whose messages any scene shows: a node and its peer.
    pub(super) const fn conversations(&self) -> &BTreeSet<(u32, u32)> {
        &self.conversations
    }

    pub(super) fn shows(&self, panel: &StagePanel) -> bool {
        self.stage.as_ref().is_some_and(|stage| stage.panels.contains(panel))
    }

    fn change_stage(&mut self, scene: &Scene, is_step: bool) {
        let Some(stage) = &mut self.stage else { return };
        stage.subject = scene.select.or(stage.subject);
        stage.steps.0 += u32::from(is_step && scene.note.is_some());
        if !scene.stage.is_empty() {
            stage.panels.clone_from(&scene.stage);
        }
    }

    /// The stage with the figures of this moment, if anything on it has changed.
    pub(super) fn new_stage(&mut self, now: Duration, run: RunView<'_>) -> Option<Stage> {
        let stage = self.stage.as_mut()?;
        let open = self.entries.iter().filter(|entry| !entry.has_occurred && !entry.has_expired && !entry.trigger.repeat);
        let open = open.map(|entry| &entry.trigger.scene).chain(self.timed.iter().map(|moment| &moment.scene));
        stage.steps.1 = stage.steps.0.saturating_add(open.filter(|scene| scene.note.is_some()).count() as u32);
        stage.end = stage.end.or((stage.steps.0 > 0 && stage.steps.0 == stage.steps.1).then_some(now));
        let number = |figure: StageFigure| match figure {
            StageFigure::ExpectedBlocks => u64::try_from(now.as_micros().checked_div(self.block_time.as_micros())?).ok(),
            StageFigure::NodeHeight => run.facts.heights().nth(stage.subject.unwrap_or(0) as usize),
            StageFigure::Waiting => Some(run.facts.waiting_payments()),
            _ => figures::number(figure, run.facts),
        };
        let numbers = self.figures.iter().filter_map(|figure| Some((*figure, number(*figure)?))).collect();
        stage.numbers = numbers;
        stage.bars = self.figures.iter().filter_map(|figure| Some((*figure, figures::bars(*figure, run.facts)?))).collect();
        if self.published == self.stage {
            return None;
        }
        self.published.clone_from(&self.stage);
        self.stage.clone()
    }

    /// The headline, if its values have changed.
    pub(super) fn new_headline(&mut self, run: RunView<'_>) -> Option<String> {
        let text = Some(Values::default().fill(self.headline.as_ref()?, run)).filter(|text| *text != self.shown)?;
        self.shown.clone_from(&text);
        Some(text)
    }
}

impl Entry {
    /// The entry with this name has occurred for the first time.
    fn on_other_entry(&mut self, name: &str, now: Duration) {
        self.has_expired |= self.trigger.before.as_deref() == Some(name);
        if self.has_expired {
            self.due = None;
        } else if self.trigger.after.as_deref() == Some(name) {
            self.due = Some(now.saturating_add(self.trigger.delay));
        }
    }

    /// The values for its note, if it occurs now.
    fn occurs(&mut self, now: Duration, run: RunView<'_>) -> Option<Values> {
        self.due.filter(|due| *due <= now)?;
        // An event is used up, unlike a state.
        let event = conditions::take_event(&self.trigger, &mut self.occurrences, run);
        let is_state = event.is_none();
        let values = event.or_else(|| conditions::check(&self.trigger, run));
        if std::mem::replace(&mut self.still_holds, values.is_some() && is_state) {
            return None;
        }
        if values.is_some() && !self.trigger.repeat {
            self.due = None;
        }
        values
    }
}
