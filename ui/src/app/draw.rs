//! Puts the screen together: the header, a page, the line for problems, the keys, and what floats
//! above them.
//!
//! A tiny screen has only the first line and the page, and a last line while the user has to enter
//! something.

use super::App;
use super::handlers::pages::Pages;
use super::handlers::typing::Typing;
use super::notices::{Description, Notices};
use crate::canvas::layout::{self, Size};
use crate::input::popup::PopUp;
use crate::keys::InputMode;
use crate::panels::frame::{footer, header, popup, position, story};
use crate::stage::{ShownStage, StageState};
use crate::state::location::Overlay;
use crate::state::pacing::Pacing;
use crate::state::{DrawnFrame, RenderContext};
use crate::style::glossary;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

impl App {
    /// Draws the dashboard. The cursor of a text field is a highlighted cell.
    pub fn draw(&mut self, area: Rect, buf: &mut Buffer) {
        if let Some(cursor) = self.draw_without_cursor(area, buf) {
            buf[cursor].set_style(self.theme.cursor);
        }
    }

    /// Draws the dashboard for a terminal, which has a cursor of its own. Returns the position for
    /// that cursor while the user types.
    pub(crate) fn draw_without_cursor(&mut self, area: Rect, buf: &mut Buffer) -> Option<Position> {
        let cursor = self.draw_frame(area, buf);
        let is_visible = self.input_mode().takes_text() && !cursor.is_empty();
        is_visible.then_some(cursor.as_position())
    }

    /// Draws the whole dashboard. Returns the cell of the text cursor, which is empty if no text
    /// field was drawn.
    fn draw_frame(&mut self, area: Rect, buf: &mut Buffer) -> Rect {
        self.hits.clear();
        self.announced.transcript.clear();
        if area.is_empty() {
            return Rect::ZERO;
        }
        self.pages.keep_focus_visible(&mut self.ui);

        let is_tiny = Size::of(area) == Size::Tiny;
        self.stage.set_room(!is_tiny);
        let is_covered = self.is_covered();
        let pacing = self.playback.pacing(&self.ui.snapshot);
        let stage = self.stage.shown(&self.ui, pacing);
        let mut frame = Frame {
            is_tiny,
            draws_notes: self.draws_notes,
            stage,
            stage_state: &self.stage,
            has_footer: !is_tiny || self.is_asking(),
            mode: self.input_mode(),
            pacing,
            pages: &mut self.pages,
            popup: self.popup.as_ref(),
            typing: &self.typing,
            notices: &self.notices,
        };
        let mut ctx = RenderContext {
            ui: &self.ui,
            snapshot: &self.ui.snapshot,
            theme: &self.theme,
            keys: &self.keys,
            glyphs: &self.glyphs,
            hits: &mut self.hits,
            transcript: &mut self.announced.transcript,
            active: true,
            is_covered,
            page_rows: frame.pages.rows,
            selection: None,
            cursor: Rect::ZERO,
            rumor_line: self.typing.rumor_line(),
            last_frame: DrawnFrame::default(),
            spotlight: stage.map(ShownStage::spotlight).unwrap_or_default(),
            poster: stage.map(ShownStage::poster),
            buf,
        };
        if let Some(picker) = &mut self.picker {
            picker.draw(&mut ctx, area);
            return ctx.cursor;
        }
        if ctx.snapshot.nodes.is_empty() {
            frame.draw_starting(&mut ctx, area);
            return ctx.cursor;
        }

        let areas = frame.draw(&mut ctx, area);
        self.pages.rows = ctx.page_rows;
        self.announced.selection = ctx.selection;
        self.announced.page = areas.page;
        self.announced.messages = areas.messages;
        ctx.cursor
    }
}

/// The state that is needed to draw one frame of the dashboard.
struct Frame<'a> {
    is_tiny: bool,
    draws_notes: bool,
    /// The stage (the presentation screen of a demo or lesson), if it is drawn in place of the
    /// views.
    stage: Option<ShownStage<'a>>,
    /// The stage's state, which is needed even on a screen too small for the stage, because its
    /// keys still work there.
    stage_state: &'a StageState,
    has_footer: bool,
    mode: InputMode,
    pacing: Pacing,
    pages: &'a mut Pages,
    popup: Option<&'a PopUp>,
    typing: &'a Typing,
    notices: &'a Notices,
}

/// The areas of the screen below the header, from the top down.
struct Areas {
    page: Rect,
    messages: Rect,
    keys: Rect,
}

impl Frame<'_> {
    /// Draws the startup screen, which is shown until the run has a node.
    fn draw_starting(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        footer::starting(ctx, area);
        if ctx.ui.location.shows(Overlay::Help) {
            self.pages.help.draw(ctx, layout::top(area, 1).1, ctx.ui.view());
        }
    }

    fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) -> Areas {
        let body = self.draw_header(ctx, area);
        let mut areas = self.divide(body);
        areas.page = self.draw_note(ctx, areas.page);

        self.draw_page(ctx, areas.page);
        if ctx.ui.location.shows(Overlay::Problems) {
            ctx.selection = None;
            self.pages.problems.draw(ctx, areas.page);
        }

        self.draw_messages(ctx, areas.messages);
        let has_menu = ctx.ui.location.shows(Overlay::Menu);
        if has_menu {
            ctx.selection = None;
            self.pages.menu.draw(ctx, areas.page);
        }
        if self.typing.is_active() {
            self.typing.draw(ctx, areas.keys, areas.page, self.mode);
        } else if self.has_footer && StageState::has_keys(self.mode) && !has_menu {
            self.stage_state.draw_keys(ctx, areas.keys, self.mode);
        } else if self.has_footer {
            footer::keys(ctx, areas.keys, self.mode, self.popup);
        }
        if let Some(popup) = self.popup {
            popup::draw(ctx, if self.is_tiny { areas.keys } else { areas.page }, popup);
        }
        areas
    }

    fn divide(&self, body: Rect) -> Areas {
        let (rest, keys) = layout::bottom(body, u16::from(self.has_footer));
        let (page, messages) = layout::bottom(rest, u16::from(!self.is_tiny));
        Areas { page, messages, keys }
    }

    /// Draws the title or status line, the tabs and a replay's position bar. Returns the area below
    /// them.
    fn draw_header(&self, ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
        let (status, mut rest) = layout::top(area, 1);
        match self.stage {
            Some(stage) => stage.draw_title(ctx, status),
            None => header::draw(ctx, status, self.pacing.is_frozen, self.pacing.age),
        }
        if self.is_tiny {
            return rest;
        }

        if self.stage.is_none() {
            let (tabs, below) = layout::top(rest, 1);
            header::tabs(ctx, tabs, ctx.ui.view());
            rest = header::networks(ctx, below);
            rest = story::headline(ctx, rest);
        }

        // On a stage, a web page that shows the notes itself also has its own position slider.
        let has_slider = self.draws_notes || self.stage.is_none();
        if has_slider && let Some(recording) = &ctx.snapshot.recording {
            let (line, below) = layout::top(rest, 1);
            position::draw(ctx, line, recording);
            rest = below;
        }
        rest
    }

    /// Draws the story's current note, and returns the area that remains for the page.
    fn draw_note(&self, ctx: &mut RenderContext<'_>, page: Rect) -> Rect {
        if self.is_tiny || !self.draws_notes {
            return page;
        }
        match self.stage {
            Some(stage) => stage.draw_note(ctx, page),
            None => story::note(ctx, page, self.pacing),
        }
    }

    fn draw_page(&mut self, ctx: &mut RenderContext<'_>, page: Rect) {
        if ctx.ui.location.shows(Overlay::Help) {
            return self.pages.help.draw(ctx, page, ctx.ui.view());
        }

        match self.stage {
            Some(stage) => stage.draw_panels(ctx, page),
            None => self.pages.view(ctx.ui).draw(ctx, page),
        }
        if !self.is_tiny
            && let Some(description) = self.notices.description(ctx.ui)
        {
            story::description(ctx, page, description == Description::Requested);
        }
    }

    fn draw_messages(&mut self, ctx: &mut RenderContext<'_>, line: Rect) {
        let notice = self.notices.line(ctx.snapshot);
        if notice.is_none()
            && self.stage.is_some_and(|stage| stage.draw_remark(ctx, line, self.draws_notes))
        {
            return;
        }

        let explanation = self.explanation(ctx);
        // Don't report a problem on a stage: a demo's problems are its subject, and its note
        // explains them.
        let shows_problem = !ctx.ui.location.shows(Overlay::Problems) && self.stage.is_none();
        let view = shows_problem.then_some(ctx.ui.view());
        footer::messages(ctx, line, notice, explanation.as_deref(), view);
    }

    /// Returns the glossary's explanation of the status word in a newly selected row.
    fn explanation(&mut self, ctx: &RenderContext<'_>) -> Option<String> {
        if ctx.ui.location.shows(Overlay::Help) || !self.notices.explains_selection() {
            return None;
        }
        let (name, word) = self.pages.view(ctx.ui).explained(ctx)?;
        glossary::explain(&name, word)
    }
}
