//! Log lines, filtered by node, level and text. A line that repeats has one row, with a count.

use super::View;
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::input::outcome::Outcome;
use crate::keys::Action;
use crate::panels::relays::contains;
use crate::state::location::Screen;
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::frame::filter_note;
use ratatui::layout::Rect;
use ratatui::widgets::{Scrollbar, ScrollbarOrientation, ScrollbarState, StatefulWidget as _};
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::state::model::{LogLevel, LogLine, Node, NodeState};
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

const LEVELS: [LogLevel; 5] =
    [LogLevel::Error, LogLevel::Warn, LogLevel::Info, LogLevel::Debug, LogLevel::Trace];

/// Columns before the name of the node.
const TIME_AND_LEVEL: usize = 16;
/// Columns of what the line is about.
const TARGET: usize = 10;
/// A line within this time of an event belongs to it.
const NEAR: Duration = Duration::from_secs(3);
/// Columns of the number of repeats.
const TIMES: usize = 6;
/// A line is counted in the row of an equal one that is at most this much older, however many nodes
/// write in between.
const REPEAT_GAP: Duration = Duration::from_secs(60);
/// After a longer gap, that row must be among this many last ones, so that the news is on the
/// screen.
const REPEAT_ROWS: usize = 8;

/// Equal lines of one node. The row stays where the first one is.
struct Row<'a> {
    first: &'a LogLine,
    last: &'a LogLine,
    count: usize,
}

#[derive(Clone)]
pub(crate) struct Logs {
    /// The most verbose level shown.
    level: LogLevel,
    /// Blocks and payments are left out, unless the user searches.
    hides_routine: bool,
    filter: String,
    /// Matching lines after the last visible one.
    lines_below: usize,
    /// Number of visible lines in the last frame. Long ones take several rows.
    rows: usize,
    /// Scroll to new lines.
    following: bool,
    /// The number of the last visible line in the last frame, and the rows that were below it.
    anchor: Option<(u64, usize)>,
    /// The moment at which it was opened. The line that is nearest to it is marked.
    moment: Option<Duration>,
    /// That line is kept in view until the user scrolls. Lines of nodes that attach later can be
    /// inserted anywhere.
    seeks_moment: bool,
}

/// Whether a node has nothing to show but its last lines.
pub(crate) fn is_watched_and_down(node: &Node) -> bool {
    node.record.is_some() && node.state == NodeState::Down
}

/// Opens the log of the selected node where it ends.
pub(super) fn open_last_lines(ui: &UiState) -> Outcome {
    let last = ui.snapshot.logs.iter().rfind(|line| line.node == Some(ui.node));
    let at = last.map_or(ui.snapshot.clock.elapsed, |line| line.at);
    Outcome::Open(Screen::LogAt { node: Some(ui.node), at })
}

impl Default for Logs {
    fn default() -> Self {
        Self {
            level: LogLevel::Info,
            hides_routine: true,
            filter: String::new(),
            lines_below: 0,
            rows: 0,
            following: true,
            anchor: None,
            moment: None,
            seeks_moment: false,
        }
    }
}

impl Logs {
    /// What led up to an event can be a block.
    fn is_brief(&self) -> bool {
        self.hides_routine
            && self.level == LogLevel::Info
            && self.filter.is_empty()
            && self.moment.is_none()
    }

    /// The level info comes twice: first without the routine lines, and then with them.
    fn next_level(&mut self) {
        if self.is_brief() {
            self.hides_routine = false;
            return;
        }
        self.level =
            LEVELS.into_iter().find(|level| *level > self.level).unwrap_or(LogLevel::Error);
        self.hides_routine = true;
    }

    fn matches(&self, line: &LogLine, ui: &UiState) -> bool {
        line.level <= self.level
            && !(self.is_brief() && line.is_routine())
            && (!ui.here().one_node || line.node == Some(ui.node))
            && (contains(&line.text, &self.filter) || contains(&line.target, &self.filter))
    }

    /// The matching lines, with their repeats counted.
    fn matching<'a>(&self, lines: &'a [Arc<LogLine>], ui: &UiState) -> Vec<Row<'a>> {
        let mut rows: Vec<Row<'a>> = Vec::new();
        let mut positions: SmallMap<(Option<u32>, &str), usize> = SmallMap::new();
        for line in lines.iter().filter(|line| self.matches(line, ui)) {
            let position = positions.get_or_insert_with((line.node, &line.text), || rows.len());
            let is_in_view = rows.len() - *position <= REPEAT_ROWS;

            if let Some(row) = rows.get_mut(*position)
                && self.is_same_period(row.last, line)
                && (is_in_view || line.at.saturating_sub(row.last.at) <= REPEAT_GAP)
            {
                row.last = line;
                row.count += 1;
            } else {
                *position = rows.len();
                rows.push(Row { first: line, last: line, count: 1 });
            }
        }
        rows
    }

    /// Counts start over with the run, and at the event for which the log was opened, whose line
    /// needs a row to be marked.
    fn is_same_period(&self, earlier: &LogLine, later: &LogLine) -> bool {
        let spans_moment = self
            .moment
            .is_some_and(|moment| earlier.at < moment && moment <= later.at.saturating_add(NEAR));
        !spans_moment && earlier.before_start.is_some() == later.before_start.is_some()
    }

    /// The position of the line for the moment at which the log was opened. Of those at the same
    /// time, a warning says most.
    fn marked_line(&self, matching: &[Row<'_>]) -> Option<usize> {
        let moment = self.moment?;
        (0..matching.len()).min_by_key(|position| {
            let line = matching[*position].first;
            (line.at.abs_diff(moment), line.before_start, line.level, Reverse(*position))
        })
    }

    /// Keeps the visible lines in place when new ones arrive.
    fn hold_position(&mut self, matching: &[Row<'_>]) {
        if !self.following
            && let Some((number, were_below)) = self.anchor.take()
        {
            // Old lines are dropped, so the total does not show how many are new.
            let are_below =
                matching.iter().rev().take_while(|row| row.first.number > number).count();
            self.lines_below =
                self.lines_below.saturating_add(are_below).saturating_sub(were_below);
        }
    }
}

impl View for Logs {
    fn opened(&mut self, ui: &mut UiState) {
        let Self { level, hides_routine, rows, .. } = *self;
        *self = Self {
            level,
            hides_routine,
            rows,
            filter: std::mem::take(&mut self.filter),
            ..Self::default()
        };
        let Screen::LogAt { node, at } = *ui.screen() else { return };

        self.following = false;
        self.moment = Some(at);
        self.seeks_moment = true;
        self.filter.clear();
        self.level = self.level.max(LogLevel::Info);
        if let Some(node) = node.filter(|node| ui.snapshot.node(*node).is_some()) {
            ui.select_node(node);
            ui.here_mut().one_node = true;
        }
    }

    fn step(&mut self, _ui: &mut UiState, by: isize) {
        self.lines_below = self.lines_below.saturating_add_signed(by.saturating_neg());
        self.following = self.lines_below == 0;
        self.seeks_moment = false;
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Left | Action::Right => {
                ui.choose_node(action);
                self.lines_below = 0;
                self.anchor = None;
                self.seeks_moment = self.moment.is_some();
            }
            Action::AllNodes => {
                ui.choose_node(action);
                self.seeks_moment = self.moment.is_some();
            }
            Action::NextLevel => self.next_level(),
            Action::Follow => {
                self.following = !self.following;
                self.seeks_moment = false;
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
        let matching = self.matching(&ui.snapshot.logs, ui).into_iter().rev();
        let mut lines: Vec<String> = matching
            .skip(self.lines_below)
            .take(self.rows)
            .map(|row| copied_text(&row, ui))
            .collect();
        lines.reverse();
        Some(lines.join("\n"))
    }

    fn areas(&self, _ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        vec![(0, area)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, _panel: Panel) {
        let (theme, glyphs, snapshot) = (ctx.theme, ctx.glyphs, ctx.snapshot);
        let matching = self.matching(&snapshot.logs, ctx.ui);
        let marked = self.marked_line(&matching);
        let is_too_early = |moment: &Duration| {
            matching.first().is_none_or(|row| moment.saturating_add(NEAR) < row.first.at)
        };
        let note = ctx.join([
            self.moment
                .filter(is_too_early)
                .map(|moment| format!("no lines from {} are kept", ctx.ui.date_and_time(moment))),
            (!ctx.ui.is_single()).then(|| {
                ctx.ui
                    .shown_node()
                    .map_or("all nodes".into(), |node| snapshot.node_name(node))
                    .into_owned()
            }),
            Some(match ctx.key_label(Action::NextLevel) {
                Some(key) if self.is_brief() => format!("{key} adds blocks and payments"),
                _ => format!("{} and above", self.level.into_str()),
            }),
            Some(if self.following { "following" } else { "not following" }.to_owned()),
            filter_note(&self.filter),
        ]);
        let inside = ctx.frame(area, "Logs", &note);
        self.hold_position(&matching);
        if let Some(marked) = marked
            && self.seeks_moment
        {
            // Most of the screen is for what led up to it.
            self.lines_below =
                (matching.len() - 1 - marked).saturating_sub(usize::from(inside.height) / 4);
        }
        if matching.is_empty() {
            let filtered =
                "no match: press v for the next level, a for all nodes, Esc to clear the filter";
            return ctx.placeholder(
                inside,
                if snapshot.logs.is_empty() { "no log lines yet" } else { filtered },
            );
        }
        let longest = snapshot.nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0);
        let names = if ctx.ui.is_single() { 0 } else { longest.clamp(4, 12) + 1 };
        let titles = format!(
            "     time level {:<names$}{:<TARGET$}times text",
            if names > 0 { "node" } else { "" },
            "topic"
        );
        let inside = ctx.column_titles(inside, matching.len(), &titles, "");
        let (mut list, scrollbar) = layout::left(inside, inside.width.saturating_sub(1));
        let (height, columns) = (usize::from(list.height), usize::from(list.width));
        let columns = columns.saturating_sub(TIME_AND_LEVEL + names + TARGET + TIMES);
        // The number of successive lines that fit.
        let count_fitting = |lines: &mut dyn Iterator<Item = &Row<'_>>| {
            let rows = lines.scan(0, |rows, line| {
                *rows += wrap(&line.first.text, columns).len();
                Some(*rows)
            });
            rows.take_while(|rows| *rows <= height).count().max(1)
        };
        let hidden = matching.len() - count_fitting(&mut matching.iter());
        self.lines_below = self.lines_below.min(hidden);
        let shown = &matching[..matching.len() - self.lines_below];
        let first = shown.len() - count_fitting(&mut shown.iter().rev());
        self.rows = shown.len() - first;
        self.anchor = shown.last().map(|row| (row.first.number, self.lines_below));
        ctx.mark_cut(&(first..shown.len()), matching.len());
        for (position, line) in shown.iter().enumerate().skip(first) {
            let texts = wrap(&line.first.text, columns);
            let (at, below) = layout::top(list, texts.len() as u16);
            draw_line(ctx, at, line, &texts, names);
            ctx.finish_row(at, marked == Some(position), Hit::Row(position));
            list = below;
        }
        if hidden > 0 {
            let mut state =
                ScrollbarState::new(hidden + 1).position(first).viewport_content_length(self.rows);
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

fn copied_text(row: &Row<'_>, ui: &UiState) -> String {
    let line = row.first;
    let repeats = match row.count {
        1 => String::new(),
        count => format!(" ({count} times, until {})", ui.log_time(row.last)),
    };
    let node = line.node.map_or("-".into(), |index| ui.snapshot.node_name(index));
    format!(
        "{} {} {node} {} {}{repeats}",
        ui.log_time(line),
        line.level.into_str().to_uppercase(),
        line.target,
        line.text
    )
}

/// Draws a line whose text is wrapped into `texts`. `names` is the width of the column for the
/// node.
fn draw_line(ctx: &mut RenderContext<'_>, area: Rect, row: &Row<'_>, texts: &[&str], names: usize) {
    let line = row.first;
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let (level, text) = match line.level {
        LogLevel::Error => (theme.bad, theme.title),
        LogLevel::Warn => (theme.warn, theme.title),
        LogLevel::Info => (theme.label, theme.text),
        LogLevel::Debug | LogLevel::Trace => (theme.label, theme.label),
    };
    let node = line.node.map_or("-".into(), |index| snapshot.node_name(index));
    let (color, time) = (ctx.name_style(&node), ctx.ui.log_time(line));
    let times = ctx.glyphs.set.choose("×", "x");
    let mut writer = ctx.line(area);
    writer.skip(1).right(8, &time, theme.label).skip(1).left(
        6,
        &line.level.into_str().to_uppercase(),
        level,
    );
    if names > 0 {
        writer.left(names - 1, &node, color.bold()).skip(1);
    }
    writer.left(TARGET, &line.target, theme.label);
    if row.count > 1 {
        writer.right(TIMES - 1, &format!("{}{times}", row.count), theme.accent);

        // Wrapping it would move the rows below.
        let until = format!("  until {}", ctx.ui.log_time(row.last));
        let end =
            TIME_AND_LEVEL + names + TARGET + TIMES + texts.last().map_or(0, |text| width(text));
        if row.last.at > line.at && end + width(&until) <= usize::from(area.width) {
            ctx.line(layout::row(area, texts.len().saturating_sub(1)))
                .skip(end)
                .put(&until, theme.label);
        }
    }
    for (row, part) in texts.iter().enumerate() {
        ctx.put_with_names(
            layout::left(layout::row(area, row), (TIME_AND_LEVEL + names + TARGET + TIMES) as u16)
                .1,
            part,
            text,
        );
    }
}
