//! Puts the screen together: the header, a page, the line for problems, the keys, and what floats above them.

use super::{ABOUT_SNAPSHOTS, App};
use crate::canvas::layout::{self, Size};
use crate::keys::InputMode;
use crate::panels::stage::head::Pacing;
use crate::panels::{footer, header, popup, position, stage, story};
use crate::state::{DrawnFrame, RenderContext};
use crate::style::glossary;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use std::sync::Arc;

impl App {
    pub fn draw(&mut self, area: Rect, buf: &mut Buffer) {
        self.hits.clear();
        self.announced.transcript.clear();
        if area.is_empty() {
            return;
        }
        self.keep_focus_visible();
        let snapshot = Arc::clone(&self.ui.snapshot);
        let (mode, shows_description) = (self.input_mode(), self.shows_description());
        let pacing = Pacing {
            is_waiting: self.waits_on_slide(),
            is_autoplaying: self.is_autoplaying(),
            is_frozen: self.frozen,
            age: self.moments.age(),
        };
        let mut ctx = RenderContext {
            ui: &self.ui,
            snapshot: &snapshot,
            theme: &self.theme,
            keys: &self.keys,
            glyphs: &self.glyphs,
            hits: &mut self.hits,
            transcript: &mut self.announced.transcript,
            active: true,
            page_rows: self.page_rows,
            selection: None,
            last_frame: DrawnFrame::default(),
            buf,
        };
        let ctx = &mut ctx;
        if snapshot.nodes.is_empty() {
            footer::starting(ctx, area);
            if let Some(help) = &mut self.help {
                help.draw(ctx, layout::top(area, 1).1, self.current);
            }
            return;
        }
        let size = Size::of(area);
        let (status, mut rest) = layout::top(area, 1);
        let (on_stage, is_past) = (self.ui.stage().filter(|_| size != Size::Tiny), self.moments.age().is_some());
        match on_stage {
            Some(shown) => stage::head::title(ctx, status, shown, pacing),
            None => header::draw(ctx, status, self.frozen, self.moments.age()),
        }
        if size != Size::Tiny && on_stage.is_none() {
            let (tabs, below) = layout::top(rest, 1);
            header::tabs(ctx, tabs, self.current);
            rest = header::networks(ctx, below);
            rest = story::headline(ctx, rest);
        }
        // A page has its own slider beside its own notes.
        if let Some(recording) =
            snapshot.recording.as_ref().filter(|_| size != Size::Tiny && (self.draws_notes || on_stage.is_none()))
        {
            let (line, below) = layout::top(rest, 1);
            position::draw(ctx, line, recording);
            rest = below;
        }
        let has_footer = size != Size::Tiny || self.input.is_some() || self.popup.is_some();
        let (rest, keys) = layout::bottom(rest, u16::from(has_footer));
        let (page, messages) = layout::bottom(rest, u16::from(size != Size::Tiny));
        let has_note = self.draws_notes && size != Size::Tiny;
        let page = match on_stage {
            _ if !has_note => page,
            Some(shown) => stage::head::note(ctx, page, shown, pacing),
            None => story::note(ctx, page, self.current, is_past),
        };
        match &mut self.help {
            Some(help) => help.draw(ctx, page, self.current),
            None => {
                match on_stage {
                    Some(shown) => stage::draw(ctx, page, shown),
                    None => self.views[self.ui.page(self.current)].draw(ctx, page),
                }
                if shows_description && size != Size::Tiny {
                    story::description(ctx, page, self.about > ABOUT_SNAPSHOTS);
                }
            }
        }
        if let Some(problems) = &mut self.problems {
            ctx.selection = None;
            problems.draw(ctx, page);
        }
        let notice = snapshot.notice.as_ref().filter(|_| self.notice > 0).map(|(_, text)| text.as_str());
        let explained =
            self.views[self.ui.page(self.current)].explained(ctx).filter(|_| self.help.is_none() && self.selected > 0);
        let explanation = explained.and_then(|(name, word)| glossary::explain(&name, word));
        // The problems of a demo are its subject, and its note explains them.
        let view = (self.problems.is_none() && on_stage.is_none()).then_some(self.current);
        footer::messages(ctx, messages, self.message.as_deref().or(notice), explanation.as_deref(), view);
        match self.input {
            Some(InputMode::Command) => footer::input(ctx, keys, ":", self.command_line.line(), mode),
            Some(InputMode::Amount) => footer::input(ctx, keys, "new amount: ", &self.amount.line, mode),
            Some(_) => footer::input(ctx, keys, "/", &self.filter, mode),
            None if has_footer => footer::keys(ctx, keys, mode, self.popup.as_ref()),
            None => {}
        }
        if self.input == Some(InputMode::Command) {
            self.command_line.draw(ctx, page);
        }
        if let Some(popup) = &self.popup {
            popup::draw(ctx, if size == Size::Tiny { keys } else { page }, popup);
        }
        self.page_rows = ctx.page_rows;
        self.announced.selection = ctx.selection;
        (self.announced.page, self.announced.messages) = (page, messages);
    }
}
