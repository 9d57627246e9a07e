//! Decides who chooses what is shown: the story of a preset, or the user.
//!
//! The story does until the user opens something, and again once the user goes to another step,
//! lets the run go on or returns to the stage.

use crate::input::followup::Followup;
use crate::keys::Action;
use crate::state::UiState;
use crate::state::location::Screen;
use crate::view_id::ViewId;
use rumormill_scenario::preset::{Moment, Scene};
use rumormill_scenario::state::control::Capability;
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
    /// Returns the scenes that bring the view and the selection in line with a snapshot: those that
    /// are new, or the one that restores an earlier step. Scenes that the user has overruled by
    /// choosing a view are never played.
    pub(super) fn scenes_to_play(&mut self, snapshot: &Snapshot) -> Vec<Scene> {
        let played = self.scenes;
        self.scenes = snapshot.unlisted_scenes + snapshot.story.len();
        let is_demo = snapshot.steps().is_some();
        if self.scenes < played && is_demo && !self.has_own_view {
            return vec![summary(snapshot)];
        }

        let first_new = played.saturating_sub(snapshot.unlisted_scenes);
        let new = snapshot.story.get(first_new..).unwrap_or_default();
        // A demo's step that waits in a view is about that view, wherever the presenter has gone.
        let waits_in_view =
            new.iter().any(|Moment { scene, .. }| scene.pause && scene.view.is_some());
        if is_demo && waits_in_view && snapshot.host.can(Capability::Pause) {
            self.has_own_view = false;
            self.returns_to_stage = snapshot.stage.is_some();
        }

        if self.has_own_view {
            return Vec::new();
        }
        new.iter().map(|moment| moment.scene.clone()).collect()
    }

    /// Returns how to get to the screen that a scene asks for.
    pub(super) fn screen_change(&mut self, scene: &Scene, ui: &UiState) -> Followup {
        let Some(view) = scene.view.as_deref().and_then(ViewId::find) else {
            let returns = !scene.stage.is_empty() && self.returns_to_stage;
            return if returns { Followup::LeaveAll } else { Followup::Nothing };
        };

        self.returns_to_stage |= ui.stage().is_some();
        if view == ui.view() {
            // Opening the view would leave it as it is, perhaps showing the details of one item.
            Followup::Switch(Screen::View(view))
        } else {
            Followup::open_view(view)
        }
    }

    /// Records whether an action takes control of the view from the story or hands it back. Called
    /// before the action's handler runs.
    pub(super) const fn note_action(&mut self, action: Action) {
        use Action::*;
        match action {
            Show(_) | NextView | PreviousView | Enter => self.has_own_view = true,
            Pause | NextStep | PreviousStep => self.has_own_view = false,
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

/// Returns one scene with the screen and the selection that the story has chosen so far.
fn summary(snapshot: &Snapshot) -> Scene {
    let select = snapshot.story.iter().rev().find_map(|moment| moment.scene.select);
    let view = snapshot.latest_screen_change().and_then(|scene| scene.view.clone());
    let stage = snapshot.stage.as_ref().map(|stage| stage.panels.clone()).unwrap_or_default();
    Scene { view, select, stage, ..Scene::default() }
}

/// Selects the node that a scene names. The scene's view must be open already, because the Sync
/// view opens on a node of its own choice.
pub(super) fn select(scene: &Scene, ui: &mut UiState) {
    let Some(node) = scene.select else { return };
    if scene.view.is_some() && ui.view() == ViewId::Sync && ui.node != node {
        // The view's choice is the node with a download to watch, so keep that in sight.
        ui.here_mut().one_node = false;
    }
    ui.select_node(node);
}
