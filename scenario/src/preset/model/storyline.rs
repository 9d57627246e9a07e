//! The script of a story, and the alternatives that `what_if` adds to it.

use super::{Preset, Scene, Trigger};
use std::collections::BTreeMap;

/// A sequence of timeline entries whose notes build on each other: the main script, or an
/// alternative. A run follows one storyline at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Storyline {
    Script,
    /// An alternative storyline. It begins with the `what_if` entry at this position among the
    /// triggers, and includes all entries that follow that one through `after`.
    Alternative(usize),
}

impl Storyline {
    pub(crate) fn of_each(triggers: &[&Trigger]) -> Vec<Self> {
        let mut storylines = vec![Self::Script; triggers.len()];
        let mut followers = BTreeMap::<&str, Vec<usize>>::new();
        let mut open = Vec::new();
        for (position, trigger) in triggers.iter().enumerate() {
            if trigger.is_what_if() {
                storylines[position] = Self::Alternative(position);
                open.push(position);
            } else if let Some(after) = &trigger.after {
                followers.entry(after.as_str()).or_default().push(position);
            }
        }

        while let Some(position) = open.pop() {
            let Some(name) = triggers[position].name.as_deref() else { continue };
            for follower in followers.remove(&name).unwrap_or_default() {
                storylines[follower] = storylines[position];
                open.push(follower);
            }
        }
        storylines
    }
}

impl Preset {
    /// Returns the scenes that are the steps of the preset's script: those with a note, unless they
    /// repeat or belong to an alternative.
    pub fn steps(&self) -> Vec<&Scene> {
        let mut scenes: Vec<_> = self.story.iter().map(|moment| &moment.scene).collect();
        let triggers: Vec<_> = self.triggers.iter().collect();
        for (trigger, storyline) in triggers.iter().zip(Storyline::of_each(&triggers)) {
            if storyline == Storyline::Script && !trigger.repeat {
                scenes.push(&trigger.scene);
            }
        }

        scenes.retain(|scene| scene.note.is_some());
        scenes
    }
}
