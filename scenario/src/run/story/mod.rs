//! Plays the story of a preset: its scenes at fixed times, and the entries that wait for something
//! to happen.
//!
//! Events are noted as they arrive, but entries occur only when the runner asks, which it does at
//! fixed times of the run. So a story and its faults are the same at any speed and on any number of
//! threads. The scene of an entry then queues up until the runner shows it, so a presenter can hold
//! back scenes but never a fault.
//!
//! An entry with `what_if` turns the story to another storyline. A note whose claims don't hold
//! ends it, because later notes build on that one, and so does a note that follows a refused fault.
//! The faults go on in all these cases.

mod bars;
mod conditions;
mod entries;
mod entry;
mod manual;
mod mentions;
mod off_script;
mod staging;
mod values;

use crate::measure::{Departure, Deviation, RunFacts, Scope};
use crate::preset::claim::Claim;
use crate::preset::variable::{Variable, named_in};
use crate::preset::{Mention, Moment, Plan, Scene, Stage, Storyline, TimedFault, Trigger, When};
use crate::values::NameTable;
use entries::Entries;
use entry::Entry;
pub(super) use manual::NoteSource;
use rumormill_node::proto::{NodeEvent, Time};
use staging::Staging;
use std::collections::VecDeque;
use std::time::Duration;
use values::Values;

/// The read-only view of a run that its story works from: the measurements, the nodes' names, the
/// time and the faults.
#[derive(Clone, Copy)]
pub(super) struct RunView<'a> {
    pub facts: &'a RunFacts,
    pub names: &'a NameTable,
    pub now: Time,
    pub elapsed: Duration,
    /// Whether any of the preset's own faults is active.
    pub has_scripted_faults: bool,
}

impl<'a> RunView<'a> {
    /// Returns the scope in which the figures of notes and claims are evaluated at this moment.
    fn scope(self, selected: u32) -> Scope<'a> {
        Scope::of_preset(self.facts).at(self.elapsed).with_selected(selected)
    }
}

/// Which entries of a story may occur at a moment of the run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Poll {
    All,
    /// Only the scenes with a fixed time. An entry that waits for an event isn't looked at, or
    /// adding a note could move its fault.
    Scenes,
}

/// A story entry that is due now, with the fault to begin and the scene to play.
pub(super) struct Cue {
    pub fault: Option<TimedFault>,
    /// The name by which expectations can follow the entry.
    pub name: Option<String>,
    scene: Scene,
    values: Values,
    role: Role,
    storyline: Storyline,
    /// Whether this is the first time that the entry occurs.
    is_first: bool,
    /// Whether the entry can occur again, so that the run doesn't depend on this occurrence.
    pub repeats: bool,
}

/// How a scene counts toward the progress of its story.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// A scene that has a note and occurs only once. The stage shows how many such steps of the
    /// story have been told.
    Step,
    /// A scene that isn't counted as a step of the story, because it has no note or because it
    /// repeats.
    Aside,
    /// A scene that tells the audience that the run no longer follows the story's script.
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
    /// The things that the scene's note mentions, such as nodes and values, for highlighting on the
    /// stage.
    mentions: Vec<Mention>,
    is_manual: bool,
}

pub(super) struct Story {
    /// The scenes at fixed times that are still to come.
    timed: VecDeque<Moment>,
    /// The story entries that wait for a trigger, as opposed to a fixed time.
    entries: Entries,
    /// The number of notes in the preset's manual entries that are still to come.
    manual_steps: usize,
    /// The variables that those notes name.
    manual_variables: Vec<Variable>,
    headline: Option<String>,
    /// The headline as it was last published, with its values filled in.
    shown: String,
    /// The scenes that have occurred so far. A repeating scene is listed only for its first time.
    pub scenes: Vec<Moment>,
    queue: VecDeque<Queued>,
    /// The storyline whose notes are being shown: the script, or a what-if alternative.
    storyline: Storyline,
    pub departure: Option<Departure>,
    /// What was refused, if a fault of the script was. The next note would tell it as done.
    refusal: Option<String>,
    /// The run time by which the story should have ended, if it is shown on a stage.
    duration: Duration,
    /// The node that the story has selected last.
    selected: u32,
    pub staging: Option<Staging>,
    /// The steps that have been told and their total, as last published. `None` unless the preset
    /// is a demo that is told in the views.
    view_steps: Option<(u32, u32)>,
    told_steps: u32,
}

impl Story {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            timed: plan.story.iter().cloned().collect(),
            entries: Entries::new(&plan.triggers),
            manual_steps: manual::scenes(plan).filter(|scene| scene.note.is_some()).count(),
            manual_variables: manual::scenes(plan)
                .flat_map(|scene| variables_of(scene, &[]))
                .collect(),
            headline: plan.headline.clone(),
            shown: String::new(),
            scenes: Vec::new(),
            queue: VecDeque::new(),
            storyline: Storyline::Script,
            departure: None,
            refusal: None,
            duration: plan.default_duration(),
            selected: 0,
            staging: Staging::new(plan),
            view_steps: is_told_in_views(plan).then_some((0, 0)),
            told_steps: 0,
        }
    }

    /// Returns the run time of the next `when` entry that waits only for a time.
    pub(super) fn next_entry_due(&self) -> Option<Duration> {
        self.entries.next_due()
    }

    /// Returns the run time of the next scene with a fixed time.
    pub(super) fn next_scene_due(&self) -> Option<Duration> {
        self.timed.front().map(|moment| moment.at)
    }

    /// Returns whether a `when` entry that occurs only once is still to come.
    pub(super) fn has_waiting_entries(&self) -> bool {
        self.entries.unplayed_faults().next().is_some() || self.has_steps_left()
    }

    /// Passes a node's event to the story entries that may be waiting for it.
    pub(super) fn on_event(&mut self, event: &NodeEvent, run: RunView<'_>) {
        self.entries.on_event(event, run);
    }

    /// Makes the entries that have a fault wait, or lets them go on. Their notes wait with them.
    pub(super) const fn hold_faults(&mut self, is_held: bool) {
        self.entries.holds_faults = is_held;
    }

    /// Records that a one-time fault of the timeline was refused.
    pub(super) fn on_refused(&mut self, refusal: &Deviation) {
        if self.storyline == Storyline::Script {
            self.refusal.get_or_insert_with(|| refusal.text.clone());
        }
    }

    /// Returns the one-time faults that should have occurred by the end of the run at `now`, but
    /// are still waiting.
    pub(super) fn unplayed_faults(&self, now: Duration, names: &NameTable) -> Vec<Deviation> {
        let describe = |entry: &Entry| {
            let fault = entry.trigger.fault.as_ref()?.kind.named(names);
            Some(Deviation::skipped(now, &fault, &entry.obstacle()))
        };
        self.entries.unplayed_faults().filter_map(describe).collect()
    }

    /// Returns whether the story's notes or triggers depend on the nodes' counters, which then have
    /// to be read even if nobody watches.
    pub(super) fn needs_readings(&self) -> bool {
        let mut variables = self.manual_variables.clone();
        for moment in &self.timed {
            variables.extend(variables_of(&moment.scene, &[]));
        }
        for Entry { trigger, .. } in &self.entries.all {
            variables.extend(variables_of(&trigger.scene, &trigger.what_if));
        }

        let uses_counters = variables.iter().any(|variable| match variable {
            Variable::Figure(figure) => figure.entry().needs_readings,
            Variable::Event(_) => false,
        });
        uses_counters || self.entries.all.iter().any(|entry| entry.trigger.when == When::Waiting)
    }

    /// Returns the next story entry that is due now. The caller begins its fault and then
    /// [plays](Self::play) it before asking again, because its note and the entries after it depend
    /// on that fault.
    pub(super) fn next(&mut self, run: RunView<'_>, poll: Poll) -> Option<Cue> {
        let candidates = self.entries.candidates(run.elapsed);
        if let Some((position, values)) = self.next_alternative(&candidates, run) {
            self.storyline = Storyline::Alternative(position);
            self.refusal = None;
            if let Some(staging) = &mut self.staging {
                staging.stage.is_alternative = true;
            }
            return Some(self.cue(position, values, run.elapsed));
        }

        if let Some(Moment { scene, .. }) =
            self.timed.pop_front_if(|moment| moment.at <= run.elapsed)
        {
            let role = Role::of(&scene, false);
            return Some(Cue {
                fault: None,
                name: None,
                scene,
                values: Values::default(),
                role,
                storyline: Storyline::Script,
                is_first: true,
                repeats: false,
            });
        }

        if poll == Poll::Scenes {
            return None;
        }
        for position in candidates {
            let entry = &mut self.entries.all[position];
            if entry.replaces.is_none()
                && let Some(values) = entry.occurs(run)
            {
                return Some(self.cue(position, values, run.elapsed));
            }
        }
        None
    }

    /// Returns the position and values of a `what_if` entry that takes over the story now, if any.
    /// Such an entry takes precedence over the note that it replaces.
    fn next_alternative(
        &mut self,
        candidates: &[usize],
        run: RunView<'_>,
    ) -> Option<(usize, Values)> {
        for &position in candidates {
            let Some(replaced) = self.entries.all[position].replaces else { continue };
            let is_obsolete = replaced != self.storyline || !self.has_steps_left();

            let entry = &mut self.entries.all[position];
            if is_obsolete {
                // An entry whose storyline has been left or has ended is disarmed, because a story
                // never returns to a storyline.
                entry.due = None;
                continue;
            }

            let selected = entry.trigger.scene.select.unwrap_or(self.selected);
            if let Some(values) = entry.takes_over(&run.scope(selected), run) {
                return Some((position, values));
            }
        }
        None
    }

    /// Marks the story entry at `position` as having occurred, and returns its fault and scene for
    /// playing.
    fn cue(&mut self, position: usize, values: Values, now: Duration) -> Cue {
        let is_first = self.entries.on_occurred(position, now);
        let Entry { trigger, storyline, .. } = &self.entries.all[position];
        let Trigger { fault, name, scene, repeat, .. } = trigger.clone();

        let role = Role::of(&scene, repeat);
        Cue { fault, name, role, scene, values, storyline: *storyline, is_first, repeats: repeat }
    }

    /// Checks the claims that a story entry makes about the run, and queues the entry's scene with
    /// the current values filled in.
    pub(super) fn play(
        &mut self,
        Cue { mut scene, values, role, storyline, is_first, .. }: Cue,
        run: RunView<'_>,
    ) {
        if self.departure.is_some() || storyline != self.storyline {
            return;
        }

        self.selected = scene.select.unwrap_or(self.selected);
        let scope = run.scope(self.selected);
        let claims = std::mem::take(&mut scene.claims);
        if let Some(claim) = values.false_claim(&claims, &scope, run.names) {
            let reason = values.explain_false_claim(claim, &scope, run.names);
            let departure = Departure { at: run.elapsed, reason, note: scene.note };
            return self.leave_script(
                departure,
                off_script::of_claim(claim, &scope, run.names),
                scene.select,
            );
        }
        if role == Role::Step
            && let Some(reason) = self.refusal.take()
        {
            let note = off_script::note(&reason);
            let departure = Departure { at: run.elapsed, reason, note: scene.note };
            return self.leave_script(departure, note, scene.select);
        }
        if scene == Scene::default() {
            return;
        }

        let mentions = mentions::of_note(
            scene.note.as_deref().unwrap_or_default(),
            &values,
            &scope,
            run.names,
        );
        scene.note = scene.note.map(|note| values.fill(&note, &scope, run.names));
        if is_first {
            self.scenes.push(Moment { at: run.elapsed, scene: scene.clone() });
        }
        self.queue.push_back(Queued { scene, role, mentions, is_manual: false });
    }

    /// Takes the story off its script if it is still waiting for a step when the run exceeds its
    /// duration. A story that is shown on a stage should have ended by then.
    pub(super) fn on_overtime(&mut self, now: Duration) {
        if let Some((event, departure)) = self.overdue(now) {
            self.leave_script(departure, off_script::of_wait(event), None);
        }
    }

    /// Returns why the story has left its script, if it has, for a run that ends now. Steps that
    /// weren't reached don't count if the run is cut short.
    pub(super) fn final_departure(&self, now: Duration) -> Option<Departure> {
        if self.departure.is_some() || now < self.duration {
            return self.departure.clone();
        }
        self.overdue(now).map(|(_, departure)| departure)
    }

    /// Returns the event that the story is still waiting for, if it is shown on a stage, together
    /// with the departure from the script that results from giving up on that event.
    fn overdue(&self, now: Duration) -> Option<(When, Departure)> {
        if self.staging.is_none() || !self.has_steps_left() {
            return None;
        }

        let step = self
            .entries
            .all
            .iter()
            .find(|entry| entry.storyline == self.storyline && entry.is_awaited_step());
        let (when, scene) = match step {
            Some(step) => (self.blocking_entry(step).trigger.when, &step.trigger.scene),
            None => {
                (When::Time, &self.timed.iter().find(|moment| moment.scene.note.is_some())?.scene)
            }
        };
        let reason = match when {
            When::Time => "it waits for a time that hasn't come".to_owned(),
            event => {
                format!("it waits for the event {:?}, which hasn't happened", event.into_str())
            }
        };
        Some((when, Departure { at: now, reason, note: scene.note.clone() }))
    }

    /// Returns the story entry that is blocking `step`: the earliest one that hasn't occurred,
    /// among `step` and the entries that must precede it.
    fn blocking_entry<'a>(&'a self, step: &'a Entry) -> &'a Entry {
        let waits = std::iter::successors(Some(step), |later| {
            self.entries
                .all
                .iter()
                .find(|entry| later.trigger.follows(&entry.trigger) && !entry.has_occurred)
        });
        // The walk is bounded, because a plan that no preset has checked may have a cycle.
        waits.take(self.entries.all.len()).last().unwrap_or(step)
    }

    fn leave_script(&mut self, departure: Departure, note: String, select: Option<u32>) {
        let scene = Scene { note: Some(note), pause: true, select, ..Scene::default() };
        self.scenes.push(Moment { at: departure.at, scene: scene.clone() });
        self.departure = Some(departure);
        self.queue.push_back(Queued {
            scene,
            role: Role::Departure,
            mentions: Vec::new(),
            is_manual: false,
        });
    }

    /// Returns why the story has left its script, if the next scene in the queue says that it has.
    pub(super) fn next_departure(&self) -> Option<&Departure> {
        if self.queue.front()?.role == Role::Departure { self.departure.as_ref() } else { None }
    }

    /// Takes the next scene from the queue, and changes the stage for it.
    pub(super) fn show_next(&mut self) -> Option<Scene> {
        let Queued { mut scene, role, mentions, is_manual } = self.queue.pop_front()?;
        self.told_steps += u32::from(role == Role::Step);
        if let Some(staging) = &mut self.staging {
            if is_manual {
                staging.begin_detour(&scene);
            } else {
                staging.end_detour(&mut scene);
            }
            staging.apply(&scene, mentions);
            staging.stage.steps.0 = self.told_steps;
            staging.stage.is_off_script |= role == Role::Departure;
        }
        Some(scene)
    }

    /// Returns whether any note that doesn't repeat is still to come, not counting manual ones.
    pub(super) fn has_steps_left(&self) -> bool {
        let has_timed_step = || self.timed.iter().any(|moment| moment.scene.note.is_some());
        let is_awaited =
            |entry: &Entry| entry.storyline == self.storyline && entry.is_awaited_step();
        self.departure.is_none()
            && ((self.storyline == Storyline::Script && has_timed_step())
                || self.entries.all.iter().any(is_awaited))
    }

    /// Returns the number of story steps that haven't occurred, and still can.
    fn awaited_steps(&self) -> usize {
        let mut steps = self
            .entries
            .all
            .iter()
            .filter(|entry| entry.storyline == self.storyline && entry.is_awaited_step())
            .count();
        if self.storyline == Storyline::Script {
            steps += self.timed.iter().filter(|moment| moment.scene.note.is_some()).count();
        }
        steps
    }

    /// Returns the stage with the figures of this moment, if anything on it has changed.
    pub(super) fn new_stage(&mut self, run: RunView<'_>) -> Option<Stage> {
        self.staging.as_ref()?;
        let steps_left = self.awaited_steps()
            + self.manual_steps
            + self.queue.iter().filter(|queued| queued.role != Role::Aside).count();
        self.staging.as_mut()?.update(steps_left as u32, run.scope(self.selected), run)
    }

    /// Returns the steps that a demo in the views has told and their total, if either has changed.
    pub(super) fn new_steps(&mut self) -> Option<(u32, u32)> {
        let published = self.view_steps?;
        let queued = self.queue.iter().filter(|queued| queued.role == Role::Step).count();
        let awaited = if self.departure.is_none() { self.awaited_steps() } else { 0 };

        let steps =
            (self.told_steps, self.told_steps + (queued + awaited + self.manual_steps) as u32);
        self.view_steps = Some(steps);
        (steps != published).then_some(steps)
    }

    /// Returns the story's headline with its current values, if they have changed.
    pub(super) fn new_headline(&mut self, run: RunView<'_>) -> Option<String> {
        let headline = self.headline.as_ref()?;
        let text = Values::default().fill(headline, &run.scope(self.selected), run.names);
        if text == self.shown {
            return None;
        }
        self.shown.clone_from(&text);
        Some(text)
    }
}

/// Returns whether a plan has steps that wait for a presenter, and that no stage can count: it has
/// none, or the steps are the user's notes, which go on after the stage has left its script.
fn is_told_in_views(plan: &Plan) -> bool {
    let timed = plan.story.iter().map(|moment| &moment.scene);
    let mut scripted = timed.chain(plan.triggers.iter().map(|trigger| &trigger.scene));
    manual::scenes(plan).any(is_waiting_step)
        || (plan.stage.is_none() && scripted.any(is_waiting_step))
}

const fn is_waiting_step(scene: &Scene) -> bool {
    scene.pause && scene.note.is_some()
}

/// Returns the variables that a story entry's note, claims and `what_if` conditions refer to.
fn variables_of(scene: &Scene, what_if: &[String]) -> Vec<Variable> {
    let mut variables = scene.note.as_deref().map(named_in).unwrap_or_default();
    for claim in scene.claims.iter().chain(what_if).filter_map(|claim| claim.parse::<Claim>().ok())
    {
        variables.extend(claim.variables());
    }
    variables
}
