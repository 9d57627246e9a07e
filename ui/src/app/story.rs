//! Decides who chooses what is shown: the story of a preset, or the user.
//!
//! The story does until the user opens something, and again once the user lets the run go on or
//! returns to the stage.

use crate::input::followup::Followup;
use crate::keys::Action;
use crate::state::UiState;
use crate::view_id::ViewId;
use rumormill_scenario::preset::{Moment, Scene};
use rumormill_scenario::state::model::Snapshot;

#[derive(Default)]
pub(super) struct Story {
    /// The number of the story's scenes that have been played or skipped.
    scenes: usize,
    /// Whether the user has chosen the view, in which case the story does not change it.
    has_own_view: bool,
    /// Whether the story has switched from the stage (the presentation screen) to a view, and
    /// should switch back at its next scene that has stage panels.
    returns_to_stage: bool,
}

impl Story {
    /// Returns the story's scenes that are new in a snapshot. If the user has chosen a view
    /// themselves, returns none, and those scenes are never played.
    pub(super) fn scenes_to_play<'a>(&mut self, snapshot: &'a Snapshot) -> &'a [Moment] {
        let first_new = self.scenes.saturating_sub(snapshot.unlisted_scenes);
        self.scenes = snapshot.unlisted_scenes + snapshot.story.len();
        if self.has_own_view {
            return &[];
        }
        snapshot.story.get(first_new..).unwrap_or_default()
    }

    pub(super) fn play(&mut self, scene: &Scene, ui: &mut UiState) -> Followup {
        if let Some(node) = scene.select {
            ui.select_node(node);
        }

        if let Some(view) = scene.view.as_deref().and_then(ViewId::find) {
            self.returns_to_stage |= ui.stage().is_some();
            Followup::open_view(view)
        } else if !scene.stage.is_empty() && self.returns_to_stage {
            Followup::LeaveAll
        } else {
            Followup::Nothing
        }
    }

    /// Records whether an action takes control of the view from the story or hands it back. Called
    /// before the action's handler runs.
    pub(super) const fn note_action(&mut self, action: Action) {
        use Action::*;
        match action {
            Show(_) | NextView | PreviousView | Enter => self.has_own_view = true,
            Pause | NextStep => self.has_own_view = false,
            _ => {}
        }
    }

    /// Lets the story switch views again if the user has navigated back to the stage (the
    /// presentation screen).
    pub(super) fn note_location(&mut self, ui: &UiState) {
        if ui.stage().is_some() {
            self.returns_to_stage = false;
            self.has_own_view = false;
        }
    }
}
