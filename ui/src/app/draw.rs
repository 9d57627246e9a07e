//! Puts the screen together: the header, a page, the line for problems, the keys, and what floats above them.
//!
//! A tiny screen has only the first line and the page, and a last line while the user has to enter something.

use super::App;
use super::handlers::pages::Pages;
use super::handlers::typing::Typing;
use super::notices::{Description, Notices};
use crate::canvas::layout::{self, Size};
use crate::input::popup::PopUp;
use crate::keys::InputMode;
use crate::panels::problems::Problems;
use crate::panels::stage::head::Pacing;
use crate::panels::{footer, header, popup, position, stage, story};
use crate::state::spotlight::Spotlight;
use crate::state::{DrawnFrame, RenderContext};
use crate::style::glossary;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rumormill_scenario::preset::Stage;

impl App {
    pub fn draw(&mut self, area: Rect, buf: &mut Buffer) {
        self.hits.clear();
        self.announced.transcript.clear();
        if area.is_empty() {
            return;
        }
        self.pages.keep_focus_visible(&mut self.ui);

        let is_tiny = Size::of(area) == Size::Tiny;
        self.is_tiny = is_tiny;
        let stage = if is_tiny { None } else { self.ui.stage() };
        let mut screen = Screen {
            is_tiny,
            draws_notes: self.draws_notes,
            stage,
            mode: self.input_mode(),
            pacing: self.playback.pacing(&self.ui.snapshot),
            pages: &mut self.pages,
            problems: self.problems.as_mut(),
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
            page_rows: screen.pages.rows,
            selection: None,
            last_frame: DrawnFrame::default(),
            spotlight: spotlight(stage, screen.pacing),
            buf,
        };
        if ctx.snapshot.nodes.is_empty() {
            return screen.draw_starting(&mut ctx, area);
        }

        let areas = screen.draw(&mut ctx, area);
        self.pages.rows = ctx.page_rows;
        self.announced.selection = ctx.selection;
        self.announced.page = areas.page;
        self.announced.messages = areas.messages;
    }
}

/// A note's values are those of its moment, so the picture has them only while it stands still.
fn spotlight(stage: Option<&Stage>, pacing: Pacing) -> Spotlight<'_> {
    match stage {
        Some(stage) if pacing.is_waiting => Spotlight::new(&stage.mentions),
        _ => Spotlight::default(),
    }
}

/// What one frame shows.
struct Screen<'a> {
    is_tiny: bool,
    draws_notes: bool,
    /// The stage, if it is drawn in place of the views.
    stage: Option<&'a Stage>,
    mode: InputMode,
    pacing: Pacing,
    pages: &'a mut Pages,
    problems: Option<&'a mut Problems>,
    popup: Option<&'a PopUp>,
    typing: &'a Typing,
    notices: &'a Notices,
}

/// The parts below the header, from the top down.
struct Areas {
    page: Rect,
    messages: Rect,
    keys: Rect,
}

impl Screen<'_> {
    /// Before the run has any node.
    fn draw_starting(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        footer::starting(ctx, area);
        let current = self.pages.current();
        if let Some(help) = &mut self.pages.help {
            help.draw(ctx, layout::top(area, 1).1, current);
        }
    }

    fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) -> Areas {
        let body = self.draw_header(ctx, area);
        let mut areas = self.divide(body);
        areas.page = self.draw_note(ctx, areas.page);

        self.draw_page(ctx, areas.page);
        if let Some(problems) = &mut self.problems {
            ctx.selection = None;
            problems.draw(ctx, areas.page);
        }

        self.draw_messages(ctx, areas.messages);
        if self.typing.is_active() {
            self.typing.draw(ctx, areas.keys, areas.page, self.mode);
        } else if self.has_footer() {
            footer::keys(ctx, areas.keys, self.mode, self.popup);
        }
        if let Some(popup) = self.popup {
            popup::draw(ctx, if self.is_tiny { areas.keys } else { areas.page }, popup);
        }
        areas
    }

    const fn has_footer(&self) -> bool {
        !self.is_tiny || self.typing.is_active() || self.popup.is_some()
    }

    fn divide(&self, body: Rect) -> Areas {
        let (rest, keys) = layout::bottom(body, u16::from(self.has_footer()));
        let (page, messages) = layout::bottom(rest, u16::from(!self.is_tiny));
        Areas { page, messages, keys }
    }

    /// Returns the area below it.
    fn draw_header(&self, ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
        let (status, mut rest) = layout::top(area, 1);
        match self.stage {
            Some(shown) => stage::head::title(ctx, status, shown, self.pacing),
            None => header::draw(ctx, status, self.pacing.is_frozen, self.pacing.age),
        }
        if self.is_tiny {
            return rest;
        }

        if self.stage.is_none() {
            let (tabs, below) = layout::top(rest, 1);
            header::tabs(ctx, tabs, self.pages.current());
            rest = header::networks(ctx, below);
            rest = story::headline(ctx, rest);
        }

        // A browser page has its own slider beside its own notes.
        let has_slider = self.draws_notes || self.stage.is_none();
        if has_slider && let Some(recording) = &ctx.snapshot.recording {
            let (line, below) = layout::top(rest, 1);
            position::draw(ctx, line, recording);
            rest = below;
        }
        rest
    }

    /// Returns what the note of the story leaves of the page.
    fn draw_note(&self, ctx: &mut RenderContext<'_>, page: Rect) -> Rect {
        if self.is_tiny || !self.draws_notes {
            return page;
        }
        match self.stage {
            Some(shown) => stage::head::note(ctx, page, shown, self.pacing),
            None => story::note(ctx, page, self.pages.current(), self.pacing.age.is_some()),
        }
    }

    fn draw_page(&mut self, ctx: &mut RenderContext<'_>, page: Rect) {
        let current = self.pages.current();
        if let Some(help) = &mut self.pages.help {
            return help.draw(ctx, page, current);
        }

        match self.stage {
            Some(shown) => stage::draw(ctx, page, shown),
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
        if notice.is_none() && self.pages.help.is_none() && !ctx.spotlight.missing().is_empty() {
            return stage::leftovers::draw(ctx, line);
        }

        // A browser page offers it as a link.
        if let Some(shown) = self.stage
            && shown.sequel.is_some()
            && shown.end.is_some()
            && self.pacing.is_waiting
            && self.draws_notes
            && notice.is_none()
        {
            return stage::head::draw_sequel(ctx, layout::inset(line), shown);
        }

        let explanation = self.explanation(ctx);
        // The problems of a demo are its subject, and its note explains them.
        let shows_problem = self.problems.is_none() && self.stage.is_none();
        let view = shows_problem.then_some(self.pages.current());
        footer::messages(ctx, line, notice, explanation.as_deref(), view);
    }

    /// What the word in a newly selected row means.
    fn explanation(&mut self, ctx: &RenderContext<'_>) -> Option<String> {
        if self.pages.help.is_some() || !self.notices.explains_selection() {
            return None;
        }
        let (name, word) = self.pages.view(ctx.ui).explained(ctx)?;
        glossary::explain(&name, word)
    }
}
