//! Log lines, filtered by node, level and text.

use super::View;
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::input::fault_keys::Outcome;
use crate::keys::Action;
use crate::panels::relays::contains;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::frame::filter_note;
use ratatui::layout::Rect;
use ratatui::widgets::{Scrollbar, ScrollbarOrientation, ScrollbarState, StatefulWidget as _};
use rumormill_scenario::state::model::{LogLevel, LogLine};

const LEVELS: [LogLevel; 5] = [LogLevel::Error, LogLevel::Warn, LogLevel::Info, LogLevel::Debug, LogLevel::Trace];

/// Columns before the name of the node.
const TIME_AND_LEVEL: usize = 15;
/// Columns of what the line is about.
const TARGET: usize = 10;

pub(crate) struct Logs {
    /// The most verbose level shown.
    level: LogLevel,
    filter: String,
    /// Matching lines after the last visible one.
    lines_below: usize,
    /// Number of visible lines in the last frame. Long ones take several rows.
    rows: usize,
    /// Scroll to new lines.
    following: bool,
    /// The number of the newest matching line in the last frame.
    newest: Option<u64>,
}

impl Default for Logs {
    fn default() -> Self {
        Self { level: LogLevel::Info, filter: String::new(), lines_below: 0, rows: 0, following: true, newest: None }
    }
}

impl Logs {
    fn matches(&self, line: &LogLine, ui: &UiState) -> bool {
        line.level <= self.level
            && (!ui.one_node || line.node == Some(ui.node))
            && (contains(&line.text, &self.filter) || contains(&line.target, &self.filter))
    }

    /// Keeps the visible lines in place when new ones arrive.
    fn hold_position(&mut self, matching: &[&LogLine]) {
        if !self.following
            && let Some(newest) = self.newest
        {
            // Old lines are dropped, so the total does not show how many are new.
            self.lines_below += matching.iter().rev().take_while(|line| line.number > newest).count();
        }
        self.newest = matching.last().map(|line| line.number);
    }
}

impl View for Logs {
    fn opened(&mut self, _ui: &mut UiState) {
        self.lines_below = 0;
        self.following = true;
    }

    fn step(&mut self, _ui: &mut UiState, by: isize) {
        self.lines_below = self.lines_below.saturating_add_signed(by.saturating_neg());
        self.following = self.lines_below == 0;
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Left | Action::Right => {
                ui.choose_node(action);
                self.lines_below = 0;
            }
            Action::AllNodes => ui.choose_node(action),
            Action::NextLevel => self.level = LEVELS.into_iter().find(|level| *level > self.level).unwrap_or(LogLevel::Error),
            Action::Follow => {
                self.following = !self.following;
                if self.following {
                    self.lines_below = 0;
                }
            }
            Action::Back => return Outcome::Back,
            _ => {}
        }
        Outcome::Nothing
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.filter)
    }

    /// The visible lines.
    fn selection_text(&self, ui: &UiState) -> Option<String> {
        let matching = ui.snapshot.logs.iter().rev().filter(|line| self.matches(line, ui));
        let mut lines: Vec<String> = matching.skip(self.lines_below).take(self.rows).map(|line| copied_text(line, ui)).collect();
        lines.reverse();
        Some(lines.join("\n"))
    }

    fn areas(&self, _ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        vec![(0, area)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, _panel: Panel) {
        let (theme, glyphs, snapshot) = (ctx.theme, ctx.glyphs, ctx.snapshot);
        let note = ctx.join([
            (!snapshot.is_single())
                .then(|| ctx.ui.shown_node().map_or("all nodes".into(), |node| snapshot.node_name(node)).into_owned()),
            Some(format!("{} and above", self.level.into_str())),
            Some(if self.following { "following" } else { "not following" }.to_owned()),
            filter_note(&self.filter),
        ]);
        let inside = ctx.frame(area, "Logs", &note);
        let matching: Vec<&LogLine> =
            snapshot.logs.iter().map(|line| &**line).filter(|line| self.matches(line, ctx.ui)).collect();
        self.hold_position(&matching);
        if matching.is_empty() {
            let filtered = "no match: press v for the next level, a for all nodes, Esc to clear the filter";
            return ctx.placeholder(inside, if snapshot.logs.is_empty() { "no log lines yet" } else { filtered });
        }
        let names = snapshot.nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0).clamp(4, 12) + 1;
        let inside =
            ctx.column_titles(inside, matching.len(), &format!("    time level {:<names$}{:<10}text", "node", "topic"), "");
        let (mut list, scrollbar) = layout::left(inside, inside.width.saturating_sub(1));
        let (height, columns) = (usize::from(list.height), usize::from(list.width));
        let columns = columns.saturating_sub(TIME_AND_LEVEL + names + TARGET);
        // The number of successive lines that fit.
        let count_fitting = |lines: &mut dyn Iterator<Item = &&LogLine>| {
            let rows = lines.scan(0, |rows, line| {
                *rows += wrap(&line.text, columns).len();
                Some(*rows)
            });
            rows.take_while(|rows| *rows <= height).count().max(1)
        };
        let hidden = matching.len() - count_fitting(&mut matching.iter());
        self.lines_below = self.lines_below.min(hidden);
        let shown = &matching[..matching.len() - self.lines_below];
        let first = shown.len() - count_fitting(&mut shown.iter().rev());
        self.rows = shown.len() - first;
        for line in &shown[first..] {
            let texts = wrap(&line.text, columns);
            let (at, below) = layout::top(list, texts.len() as u16);
            draw_line(ctx, at, line, &texts, names);
            list = below;
        }
        if hidden > 0 {
            let mut state = ScrollbarState::new(hidden + 1).position(first).viewport_content_length(self.rows);
            Scrollbar::new(ScrollbarOrientation::VerticalRight)
                .begin_symbol(None)
                .end_symbol(None)
                .track_symbol(Some(" "))
                .thumb_symbol(glyphs.set.choose("┃", "#"))
                .thumb_style(theme.accent)
                .render(scrollbar, ctx.buf, &mut state);
        }
    }
}

fn copied_text(line: &LogLine, ui: &UiState) -> String {
    let node = line.node.map_or("-".into(), |index| ui.snapshot.node_name(index));
    format!("{} {} {node} {} {}", ui.moment(line.at), line.level.into_str().to_uppercase(), line.target, line.text)
}

/// Draws a line whose text is wrapped into `texts`. `names` is the width of the column for the node.
fn draw_line(ctx: &mut RenderContext<'_>, area: Rect, line: &LogLine, texts: &[&str], names: usize) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let (level, text) = match line.level {
        LogLevel::Error => (theme.bad, theme.title),
        LogLevel::Warn => (theme.warn, theme.title),
        LogLevel::Info => (theme.label, theme.text),
        LogLevel::Debug | LogLevel::Trace => (theme.label, theme.label),
    };
    let node = line.node.map_or("-".into(), |index| snapshot.node_name(index));
    let (color, time) = (ctx.name_style(&node), ctx.ui.moment(line.at));
    let mut writer = ctx.line(area);
    writer.right(8, &time, theme.label).skip(1).left(6, &line.level.into_str().to_uppercase(), level);
    writer.left(names - 1, &node, color.bold()).skip(1).left(TARGET, &line.target, theme.label);
    for (row, part) in texts.iter().enumerate() {
        ctx.put_with_names(layout::left(layout::row(area, row), (TIME_AND_LEVEL + names + TARGET) as u16).1, part, text);
    }
}
