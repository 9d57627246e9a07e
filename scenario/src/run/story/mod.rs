//! Plays the story of a preset: its scenes at fixed times, and the entries that wait for something to happen.
//!
//! Events are noted as they arrive, but entries occur only when the runner asks, which it does at fixed times of the run. So a
//! story and its faults are the same at any speed and on any number of threads. The scene of an entry then queues up until the runner
//! shows it, so a presenter can hold back scenes but never a fault.
//!
//! A note whose claims don't hold ends the story, because later notes build on it. The faults go on.

mod bars;
mod conditions;
mod mentions;
mod observer;
mod staging;
mod values;

use crate::measure::RunFacts;
use crate::preset::claim::Claim;
use crate::preset::variable::{Variable, named_in};
use crate::preset::{Mention, Moment, Plan, Scene, Stage, TimedFault, Trigger, When};
use crate::values::NameTable;
use conditions::Occurrence;
use observer::Observer;
use rumormill_node::proto::{NodeEvent, Time};
use staging::Staging;
use std::collections::VecDeque;
use std::time::Duration;
use values::Values;

const CLAIM_FAILED: &str = "This run has left the script: what the next note says isn't true here. The panels stay live.";
const OVERDUE: &str = "This run has left the script: what the story was waiting for hasn't happened. The panels stay live.";

/// What the story knows of a run.
#[derive(Clone, Copy)]
pub(super) struct RunView<'a> {
    pub facts: &'a RunFacts,
    pub names: &'a NameTable,
    pub now: Time,
    pub elapsed: Duration,
    /// Whether any of the preset's own faults is active.
    pub has_scripted_faults: bool,
    /// Those of the preset and of the user, active or not.
    pub faults_so_far: usize,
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

/// An entry that occurs now.
pub(super) struct Cue {
    pub fault: Option<TimedFault>,
    scene: Scene,
    values: Values,
    role: Role,
    /// It hasn't occurred before.
    is_first: bool,
}

/// What a scene means for the progress of its story.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Step,
    /// It has no note, or it repeats.
    Aside,
    /// It says that the run has left the script.
    Departure,
}

impl Role {
    const fn of(scene: &Scene, repeats: bool) -> Self {
        if scene.note.is_some() && !repeats { Self::Step } else { Self::Aside }
    }
}

/// A scene that has occurred, but was not shown yet.
struct Queued {
    scene: Scene,
    role: Role,
    /// What its note names.
    mentions: Vec<Mention>,
}

pub(super) struct Story {
    timed: VecDeque<Moment>,
    entries: Vec<Entry>,
    headline: Option<String>,
    /// The headline with its last values.
    shown: String,
    /// The scenes so far, each only the first time.
    pub scenes: Vec<Moment>,
    queue: VecDeque<Queued>,
    has_left_script: bool,
    observer: Observer,
    pub staging: Option<Staging>,
}

impl Story {
    pub(super) fn new(plan: &Plan) -> Self {
        let entry = |trigger: &Trigger| {
            let due = trigger.after.is_none().then_some(trigger.delay);
            let (trigger, occurrences) = (trigger.clone(), VecDeque::new());
            Entry { trigger, due, has_occurred: false, has_expired: false, occurrences, still_holds: false }
        };
        Self {
            timed: plan.story.iter().cloned().collect(),
            entries: plan.triggers.iter().map(entry).collect(),
            headline: plan.headline.clone(),
            shown: String::new(),
            scenes: Vec::new(),
            queue: VecDeque::new(),
            has_left_script: false,
            observer: Observer::new(plan),
            staging: Staging::new(plan),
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

    /// Whether what it says or does depends on the counters of the nodes. They then have to be read even if nobody watches.
    pub(super) fn needs_readings(&self) -> bool {
        let triggers = self.entries.iter().map(|entry| &entry.trigger);
        let mut scenes = triggers.clone().map(|trigger| &trigger.scene).chain(self.timed.iter().map(|moment| &moment.scene));
        triggers.clone().any(|trigger| trigger.when == When::Waiting) || scenes.any(needs_readings)
    }

    /// The nodes have just reported their counters.
    pub(super) fn on_reading(&mut self, run: RunView<'_>) {
        self.observer.on_reading(run);
    }

    /// The user has sent a command to a node.
    pub(super) const fn on_command(&mut self) {
        self.observer.commands += 1;
    }

    /// The next entry that occurs now. The caller begins its fault and then [plays](Self::play) it before asking again, because its note
    /// and the entries after it depend on that fault.
    pub(super) fn next(&mut self, run: RunView<'_>) -> Option<Cue> {
        let now = run.elapsed;
        if let Some(Moment { scene, .. }) = self.timed.pop_front_if(|moment| moment.at <= now) {
            return Some(Cue { fault: None, role: Role::of(&scene, false), scene, values: Values::default(), is_first: true });
        }

        let (entry, values) = self.entries.iter_mut().find_map(|entry| entry.occurs(now, run).map(|values| (entry, values)))?;
        let is_first = !std::mem::replace(&mut entry.has_occurred, true);
        let Trigger { name, fault, scene, repeat, .. } = entry.trigger.clone();
        if is_first && let Some(name) = name {
            for entry in &mut self.entries {
                entry.on_other_entry(&name, now);
            }
        }
        Some(Cue { fault, role: Role::of(&scene, repeat), scene, values, is_first })
    }

    /// Checks the claims of an entry, and queues its scene with the values of this moment.
    pub(super) fn play(&mut self, Cue { mut scene, values, role, is_first, .. }: Cue, run: RunView<'_>) {
        if self.has_left_script {
            return;
        }

        self.observer.selected = scene.select.unwrap_or(self.observer.selected);
        let scope = self.observer.scope(run);
        let claims = std::mem::take(&mut scene.claims);
        if !claims.iter().all(|claim| values.bear_out(claim, &scope, run.names)) {
            return self.leave_script(CLAIM_FAILED, scene.select, run.elapsed);
        }
        if scene == Scene::default() {
            return;
        }

        let mentions = mentions::of_note(scene.note.as_deref().unwrap_or_default(), &values, &scope, run.names);
        scene.note = scene.note.map(|note| values.fill(&note, &scope, run.names));
        if is_first {
            self.scenes.push(Moment { at: run.elapsed, scene: scene.clone() });
        }
        self.queue.push_back(Queued { scene, role, mentions });
    }

    /// The run goes on beyond its duration, by which the story of a stage should have ended.
    pub(super) fn on_overtime(&mut self, now: Duration) {
        if self.staging.is_some() && self.has_steps_left() {
            self.leave_script(OVERDUE, None, now);
        }
    }

    fn leave_script(&mut self, note: &str, select: Option<u32>, now: Duration) {
        self.has_left_script = true;
        let scene = Scene { note: Some(note.to_owned()), pause: true, select, ..Scene::default() };
        self.scenes.push(Moment { at: now, scene: scene.clone() });
        self.queue.push_back(Queued { scene, role: Role::Departure, mentions: Vec::new() });
    }

    /// Takes the next scene from the queue, and changes the stage for it.
    pub(super) fn show_next(&mut self) -> Option<Scene> {
        let Queued { scene, role, mentions } = self.queue.pop_front()?;
        if let Some(staging) = &mut self.staging {
            staging.apply(&scene, mentions);
            staging.stage.steps.0 += u32::from(role == Role::Step);
            staging.stage.is_off_script |= role == Role::Departure;
        }
        Some(scene)
    }

    /// Whether any note that doesn't repeat is still to come.
    pub(super) fn has_steps_left(&self) -> bool {
        !self.has_left_script && self.awaited_steps() > 0
    }

    /// The steps that haven't occurred, and still can.
    fn awaited_steps(&self) -> usize {
        let entries = self.entries.iter().filter(|entry| !entry.has_occurred && !entry.has_expired && !entry.trigger.repeat);
        let scenes = entries.map(|entry| &entry.trigger.scene).chain(self.timed.iter().map(|moment| &moment.scene));
        scenes.filter(|scene| scene.note.is_some()).count()
    }

    /// The stage with the figures of this moment, if anything on it has changed.
    pub(super) fn new_stage(&mut self, run: RunView<'_>) -> Option<Stage> {
        let steps_left = self.awaited_steps() + self.queue.iter().filter(|queued| queued.role != Role::Aside).count();
        self.staging.as_mut()?.update(steps_left as u32, self.observer.scope(run), run)
    }

    /// The headline, if its values have changed.
    pub(super) fn new_headline(&mut self, run: RunView<'_>) -> Option<String> {
        let text = Values::default().fill(self.headline.as_ref()?, &self.observer.scope(run), run.names);
        if text == self.shown {
            return None;
        }
        self.shown.clone_from(&text);
        Some(text)
    }
}

fn needs_readings(scene: &Scene) -> bool {
    let mut variables = scene.note.as_deref().map(named_in).unwrap_or_default();
    for claim in scene.claims.iter().filter_map(|claim| claim.parse::<Claim>().ok()) {
        variables.extend(claim.variables());
    }
    variables.iter().any(|variable| matches!(variable, Variable::Measure(measure) if measure.entry().needs_readings))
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
