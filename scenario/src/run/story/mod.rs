//! Plays the story of a preset: its scenes at fixed times, and the entries that wait for something to happen.
//!
//! Events are noted as they arrive, but entries occur only when the runner asks, which it does at fixed times of the run. So a
//! story and its faults are the same at any speed and on any number of threads.

mod conditions;
mod values;

use crate::measure::RunFacts;
use crate::preset::{Moment, Plan, Scene, TimedFault, Trigger, When};
use crate::values::NameTable;
use conditions::Occurrence;
use rumormill_node::proto::NodeEvent;
use std::collections::VecDeque;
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
    /// The event that it waits for, once that has happened.
    occurrence: Option<Occurrence>,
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
}

impl Story {
    pub(super) fn new(plan: &Plan) -> Self {
        let entry = |trigger: &Trigger| {
            let due = trigger.after.is_none().then_some(trigger.delay);
            Entry { trigger: trigger.clone(), due, has_occurred: false, has_expired: false, occurrence: None, still_holds: false }
        };
        let (timed, entries) = (plan.story.iter().cloned().collect(), plan.triggers.iter().map(entry).collect());
        Self { timed, entries, headline: plan.headline.clone(), shown: String::new(), scenes: Vec::new() }
    }

    /// When the next entry occurs that waits only for a time.
    pub(super) fn next_due(&self) -> Option<Duration> {
        let times = self.entries.iter().filter(|entry| entry.trigger.when == When::Time).filter_map(|entry| entry.due);
        times.chain(self.timed.front().map(|moment| moment.at)).min()
    }

    /// Notes an event that entries wait for.
    pub(super) fn on_event(&mut self, event: &NodeEvent, run: RunView<'_>) {
        for entry in self.entries.iter_mut().filter(|entry| entry.due.is_some()) {
            conditions::note_event(&entry.trigger, &mut entry.occurrence, event, run);
        }
    }

    /// The next entry that occurs now: its fault, and its scene with the values of this moment. The caller begins the fault before
    /// it asks again, because the entries after it depend on that.
    pub(super) fn next(&mut self, now: Duration, run: RunView<'_>) -> Option<(Option<TimedFault>, Scene)> {
        if let Some(Moment { at, scene }) = self.timed.pop_front_if(|moment| moment.at <= now) {
            let scene = Values::default().fill_scene(scene, run);
            self.scenes.push(Moment { at, scene: scene.clone() });
            return Some((None, scene));
        }
        let (position, values) =
            self.entries.iter_mut().enumerate().find_map(|(position, entry)| Some((position, entry.occurs(now, run)?)))?;
        let Trigger { name, fault, scene, .. } = self.entries[position].trigger.clone();
        let scene = values.fill_scene(scene, run);
        if !std::mem::replace(&mut self.entries[position].has_occurred, true) {
            self.scenes.extend((scene != Scene::default()).then(|| Moment { at: now, scene: scene.clone() }));
            if let Some(name) = &name {
                self.entries.iter_mut().for_each(|entry| entry.on_other_entry(name, now));
            }
        }
        Some((fault, scene))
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
        let values = conditions::check(&self.trigger, self.occurrence.as_ref(), run);
        // An event is used up, unlike a state.
        let is_state = values.is_none() || self.occurrence.take().is_none();
        if std::mem::replace(&mut self.still_holds, values.is_some() && is_state) {
            return None;
        }
        if values.is_some() && !self.trigger.repeat {
            self.due = None;
        }
        values
    }
}
