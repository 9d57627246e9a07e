//! The user's own notes. Each is a step of the story, whichever storyline the preset has taken.

use super::values::Values;
use super::{Queued, Role, RunView, Story, mentions};
use crate::preset::{ManualEntry, Moment, Plan, Scene};

/// Where a note of the user comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum NoteSource {
    /// The user has just typed the note, which therefore neither moves the view nor pauses the run.
    Typed,
    Preset,
}

/// Iterates over the scenes of a plan's manual entries.
pub(super) fn scenes(plan: &Plan) -> impl Iterator<Item = &Scene> {
    plan.manual.iter().filter_map(ManualEntry::note).map(|moment| &moment.scene)
}

impl Story {
    /// Fills in the values of the user's scene, and makes it the next one to be shown.
    pub(in crate::run) fn play_manual(
        &mut self,
        mut scene: Scene,
        source: NoteSource,
        run: RunView<'_>,
    ) {
        let selected = scene.select.unwrap_or(self.selected);
        let scope = run.scope(selected);
        let values = Values::default();

        let note = scene.note.as_deref().unwrap_or_default();
        let mentions = mentions::of_note(note, &values, &scope, run.names);
        scene.note = scene.note.map(|note| values.fill(&note, &scope, run.names));

        if source == NoteSource::Typed {
            // The user has chosen the screen already, and may have moved on since.
            scene = Scene { note: scene.note, ..Scene::default() };
        }

        self.scenes.push(Moment { at: run.elapsed, scene: scene.clone() });
        self.queue.push_front(Queued {
            role: Role::of(&scene, false),
            scene,
            mentions,
            is_manual: true,
        });
    }

    /// Records that a scene of the preset's manual entries is about to be played.
    pub(in crate::run) fn on_manual_scene_due(&mut self, scene: &Scene) {
        self.manual_steps -= usize::from(scene.note.is_some());
    }

    /// Returns whether a presenter has another note to go on to.
    pub(in crate::run) fn has_next_slide(&self) -> bool {
        self.manual_steps > 0 || self.has_steps_left()
    }
}
