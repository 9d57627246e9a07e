//! The stage's parts of a frame, from the title down to the keys.

use super::StageState;
use super::panels::{self, head, missing_mentions};
use crate::canvas::layout;
use crate::keys::Action::*;
use crate::keys::InputMode;
use crate::panels::frame::footer::{self, FooterHints};
use crate::state::location::Overlay;
use crate::state::pacing::Pacing;
use crate::state::poster::Poster;
use crate::state::spotlight::Spotlight;
use crate::state::{RenderContext, UiState};
use crate::view_id::ViewId;
use ratatui::layout::Rect;
use rumormill_scenario::preset;

/// The keys that the footer normally lists on the presentation stage. The keys of the dashboard's
/// first view also work there, although they aren't listed.
const USUAL_KEYS: FooterHints = FooterHints {
    actions: Some(&[
        PreviousStep,
        NextStep,
        Autoplay,
        Show(ViewId::Cluster),
        Slower,
        Faster,
        Pause,
        SeekBack,
        SeekForward,
        Presets,
        Help,
        Quit,
    ]),
    names: &[(Show(ViewId::Cluster), "dashboard")],
};

/// The keys that the footer lists while an editable copy of blocks is shown.
const COPY_KEYS: FooterHints = FooterHints {
    actions: Some(&[PreviousStep, NextStep, Up, Down, EditPayment, Remine, Back, Help, Quit]),
    names: &[(Up, "block"), (Down, "block"), (Back, "start over")],
};

/// The keys that the footer lists while the user types a text to hash.
const HASHING_KEYS: FooterHints = FooterHints {
    actions: Some(&[PreviousStep, NextStep, EmptyInput, CancelInput]),
    names: &[(CancelInput, "stop typing")],
};

impl StageState {
    /// Returns the presentation stage to draw in this frame, or `None` while a dashboard view is
    /// drawn instead.
    pub(crate) fn shown<'a>(&'a self, ui: &'a UiState, pacing: Pacing) -> Option<ShownStage<'a>> {
        if self.lacks_room {
            return None;
        }
        Some(ShownStage { stage: ui.stage()?, state: self, pacing })
    }

    pub(crate) fn draw_keys(&self, ctx: &mut RenderContext<'_>, line: Rect, mode: InputMode) {
        if let Some(input) = self.amount_input() {
            return footer::input(ctx, line, "new amount: ", &input.line, mode);
        }

        let offer = match mode {
            InputMode::HashedText => HASHING_KEYS,
            _ if self.shown_copy(ctx.ui).is_some() => COPY_KEYS,
            _ => USUAL_KEYS,
        };
        footer::offered_keys(ctx, line, mode, None, offer);
    }
}

/// The presentation stage as it is drawn in one frame.
#[derive(Clone, Copy)]
pub(crate) struct ShownStage<'a> {
    stage: &'a preset::Stage,
    state: &'a StageState,
    pacing: Pacing,
}

impl<'a> ShownStage<'a> {
    /// Returns what the slide's note mentions, for the panels to highlight. Nothing is highlighted
    /// once the run continues, because the values in the note were only true when it appeared.
    pub(crate) fn spotlight(self) -> Spotlight<'a> {
        if self.pacing.is_waiting {
            Spotlight::new(&self.stage.mentions)
        } else {
            Spotlight::default()
        }
    }

    pub(crate) fn poster(self) -> Poster<'a> {
        Poster { subject: self.stage.subject, sides: &self.stage.sides }
    }

    pub(crate) fn draw_title(self, ctx: &mut RenderContext<'_>, line: Rect) {
        head::title(ctx, line, self.stage, self.pacing);
    }

    /// Draws the slide's note at the top of the page, and returns the area that is left.
    pub(crate) fn draw_note(self, ctx: &mut RenderContext<'_>, page: Rect) -> Rect {
        head::note(ctx, page, self.stage, self.pacing)
    }

    pub(crate) fn draw_panels(self, ctx: &mut RenderContext<'_>, page: Rect) {
        panels::draw(ctx, page, self.stage, self.state);
    }

    /// Draws a line with the values that the slide's note mentions but no panel has shown, or else
    /// with what comes next. Returns false if there is neither.
    pub(crate) fn draw_remark(
        self,
        ctx: &mut RenderContext<'_>,
        line: Rect,
        draws_notes: bool,
    ) -> bool {
        if !ctx.ui.location.shows(Overlay::Help) && !ctx.spotlight.missing().is_empty() {
            missing_mentions::draw(ctx, line);
            return true;
        }

        // The outlook is drawn only along with the note. A browser page shows both itself.
        draws_notes && head::draw_outlook(ctx, layout::inset(line), self.stage, self.pacing)
    }
}
