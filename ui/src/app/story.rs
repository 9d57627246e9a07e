//! Follows the story of a preset, and goes to its stage and away from it.

use super::App;
use crate::keys::Action;
use crate::view_id::ViewId;
use rumormill_scenario::Moment;
use std::sync::Arc;

impl App {
    /// Does what the new scenes of the story ask for.
    pub(super) fn follow_story(&mut self) {
        let snapshot = Arc::clone(&self.ui.snapshot);
        let seen = std::mem::replace(&mut self.scenes, snapshot.unlisted_scenes + snapshot.story.len());
        if !self.has_own_view {
            for Moment { scene, .. } in snapshot.story.iter().skip(seen.saturating_sub(snapshot.unlisted_scenes)) {
                scene.select.into_iter().for_each(|node| self.ui.select_node(node));
                if let Some(view) = scene.view.as_deref().and_then(ViewId::find) {
                    self.returns_to_stage |= self.ui.stage().is_some();
                    self.open(view, true);
                } else if !scene.stage.is_empty() && self.returns_to_stage {
                    self.open_stage();
                }
            }
        }
        // A stage that begins later does not replace the view that somebody has chosen.
        self.ui.has_left_stage |= snapshot.stage.is_some() && self.current != ViewId::Cluster;
    }

    /// The first view is behind the stage, so that its keys work there.
    pub(super) fn open_stage(&mut self) {
        self.open(ViewId::Cluster, false);
        self.history.clear();
        (self.ui.has_left_stage, self.ui.focus, self.ui.enlarged) = (false, 0, false);
        (self.returns_to_stage, self.has_own_view) = (false, false);
    }

    /// Shows the first view if an action changes only that.
    pub(super) fn leave_stage_for(&mut self, action: Action) {
        use Action::*;
        let is_for_view = matches!(
            action,
            Topology | Ranking | Metric | Sort | Reverse | Columns | Filter | NextPanel | PreviousPanel | Enlarge
        );
        self.ui.has_left_stage |= is_for_view && self.ui.stage().is_some() && self.help.is_none() && self.input.is_none();
    }
}
