//! Stops the dashboard at a failure of its run.

use super::App;
use crate::keys::Action;
use crate::view_id::ViewId;
use rumormill_scenario::state::model::ClockMode;
use std::sync::Arc;

impl App {
    /// Opens the failure that the shown snapshot adds, if there is one. A simulation and a replay have paused there.
    pub(super) fn follow_failures(&mut self) {
        let snapshot = Arc::clone(&self.ui.snapshot);
        let seen = std::mem::replace(&mut self.failures, snapshot.failures.len());
        let Some(failure) = snapshot.failures.last().filter(|_| self.failures > seen) else { return };
        let is_typing = self.popup.is_some() || self.input.is_some();
        // Real nodes go on, and only a diagram would lose what has happened.
        if is_typing || !snapshot.controls.pause && !failure.is_of_protocol() {
            return;
        }
        (self.about, self.notice, self.problems, self.ui.traced, self.ui.lists_relays) = (0, 0, None, None, false);
        self.open(if snapshot.sequence.is_some() { ViewId::Messages } else { ViewId::Faults }, true);
        self.ui.enlarged = false;
        self.views[self.ui.page(self.current)].show_failure(&mut self.ui);
        self.frozen = !snapshot.controls.pause;
        let (action, text) = match self.frozen {
            true => (Action::Freeze, "the screen stands still at the failure, while the nodes go on"),
            false => (Action::Pause, "the run has stopped at its failure"),
        };
        let key = self.keys.label(action, &snapshot, self.glyphs.set).filter(|_| snapshot.clock.mode != ClockMode::Ended);
        self.message = Some(key.map_or_else(|| text.to_owned(), |key| format!("{text}; {key} continues")));
    }
}
