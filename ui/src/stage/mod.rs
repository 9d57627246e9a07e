//! The stage: the presentation screen that a demo or a lesson shows in place of the dashboard's
//! views. Only `app` uses this folder.
//!
//! Each step of a story is a slide, with a *note* (the narration at the top) and up to three large
//! panels. The note *names* nodes, blocks and *figures* (metrics), which the panels then highlight.
//!
//! This file has the stage's state, and puts it on the stack of screens. `keys` has what its keys
//! do, `draw` its parts of a frame, and `panels` its pictures. The audience can experiment with a
//! `chain_copy` and a `hashed_text`, both of which `search` for a nonce.
//!
//! The stage draws its own cards, bars and tables, because they need a color for each part and an
//! ASCII form.

mod chain_copy;
mod draw;
mod hashed_text;
mod keys;
mod panels;
mod search;

pub(crate) use draw::ShownStage;
pub(crate) use keys::enter_or_leave;

use crate::keys::KeyContext;
use crate::state::UiState;
use crate::state::location::{Overlay, Screen};
use crate::view_id::ViewId;
use chain_copy::ChainCopy;
use hashed_text::HashedText;
use rumormill_scenario::state::model::Snapshot;
use std::time::Duration;

#[derive(Default)]
pub(crate) struct StageState {
    /// The editable copy of blocks for the tampering demo. It is kept when the slide changes, so
    /// that the presenter can return to it.
    copy: Option<ChainCopy>,
    hashed: HashedText,
    /// Whether the last frame was too small to show the presentation stage.
    lacks_room: bool,
}

impl StageState {
    /// Updates the presentation stage for a new snapshot, before it replaces the one in `ui`.
    pub(crate) fn prepare_for(&mut self, next: &Snapshot, ui: &mut UiState) {
        self.hashed.follow(next.stage.as_deref());
        if let Some(stage) = &next.stage {
            take_place(next, ui);
            forget_previous_slide(next, ui);

            let blocks = &stage.copied_blocks;
            if !blocks.is_empty() && self.copy.as_ref().is_none_or(|copy| !copy.is_of(blocks)) {
                self.copy = Some(ChainCopy::new(blocks));
            }
        }

        if ui.stage().is_none() || !KeyContext::new(next).has_copied_blocks {
            self.close_input();
        }
    }

    pub(crate) const fn set_room(&mut self, has_room: bool) {
        self.lacks_room = !has_room;
    }

    /// Advances the visible nonce searches by the elapsed time, and returns whether the screen
    /// needs redrawing.
    pub(crate) fn animate(&mut self, by: Duration, ui: &UiState) -> bool {
        let has_mined = self.shown_copy_mut(ui).is_some_and(|copy| copy.advance(by));
        let has_hashed = self.shows_text(ui) && self.hashed.advance(by);
        has_mined || has_hashed
    }

    pub(crate) fn is_animated(&self, ui: &UiState) -> bool {
        let mines_copy = self.shown_copy(ui).is_some_and(ChainCopy::is_mining);
        let mines_text = self.shows_text(ui) && self.hashed.is_mining();
        mines_copy || mines_text
    }

    /// Returns the text in the hashing demo, while that is on the screen.
    pub(crate) fn hashed_text(&self, ui: &UiState) -> Option<&str> {
        self.shows_text(ui).then(|| self.hashed.line().text())
    }

    fn shows_text(&self, ui: &UiState) -> bool {
        let is_in_sight =
            ui.stage().is_some() && !ui.location.shows(Overlay::Help) && !self.lacks_room;
        is_in_sight && self.hashed.is_on_stage()
    }

    fn shown_copy(&self, ui: &UiState) -> Option<&ChainCopy> {
        if ui.stage().is_none() || !ui.key_context().has_copied_blocks {
            return None;
        }
        self.copy.as_ref()
    }

    fn shown_copy_mut(&mut self, ui: &UiState) -> Option<&mut ChainCopy> {
        self.shown_copy(ui)?;
        self.copy.as_mut()
    }
}

/// Puts the presentation stage at the bottom of the stack of screens. The stage is shown at once,
/// unless the user has chosen another view or is running a custom protocol, which only the
/// dashboard's views can show.
fn take_place(next: &Snapshot, ui: &mut UiState) {
    if !matches!(ui.location.first(), Screen::Stage) {
        ui.location.insert_first(Screen::Stage);
        if ui.view() == ViewId::Cluster && next.sequence.is_none() {
            ui.location.pop_all();
        }
    }

    let starts_protocol = next.sequence.is_some() && ui.snapshot.sequence.is_none();
    if starts_protocol && matches!(ui.screen(), Screen::Stage) {
        ui.location.open(Screen::View(ViewId::Cluster));
    }
}

/// Resets the view state when the slide or the run changes, so that a slide looks the same
/// whichever one came before it.
fn forget_previous_slide(next: &Snapshot, ui: &mut UiState) {
    // A new title means that a lesson has begun its next run.
    let is_next_run = next.title != ui.snapshot.title;
    if is_next_run {
        ui.planned = next.nodes.len();
        ui.location.clear_marks();
        ui.location.deselect_links();
    }
    if is_next_run || next.slide != ui.snapshot.slide {
        ui.density = Default::default();
    }
}
