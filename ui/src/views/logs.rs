//! Log lines, filtered by node, level and text. A line that repeats has one row, with a count.

use super::View;
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::traffic::relays::contains;
use crate::state::location::Screen;
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::frame::filter_note;
use ratatui::layout::Rect;
use ratatui::widgets::{Scrollbar, ScrollbarOrientation, ScrollbarState, StatefulWidget as _};
use rumormill_scenario::state::model::{LogLevel, LogLine, NodeSnapshot, NodeState};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const LEVELS: [LogLevel; 5] =
    [LogLevel::Error, LogLevel::Warn, LogLevel::Info, LogLevel::Debug, LogLevel::Trace];

/// The width of a log line's time and level, which come before the node's name.
const TIME_AND_LEVEL: usize = 16;
/// The width of the column for a log line's topic.
const TARGET: usize = 10;
/// The time within which a log line counts as belonging to an event.
const NEAR: Duration = Duration::from_secs(3);
/// The width of the column for a log line's number of repeats.
const TIMES: usize = 6;
/// The longest gap across which a repeated log line is counted in the row of its earlier copy,
/// however many other lines come in between.
const REPEAT_GAP: Duration = Duration::from_secs(60);
/// The number of most recent rows into which a repeated log line is merged even after a long gap.
/// An older row could be off the screen, and the repeat would go unnoticed.
const REPEAT_ROWS: usize = 8;

/// A row of the log, which merges identical lines of one node. The row stays at the position of its
/// first line.
struct Row<'a> {
    first: &'a LogLine,
    last: &'a LogLine,
    count: usize,
}

#[derive(Clone)]
pub(crate) struct Logs {
    /// The most verbose level shown.
    level: LogLevel,
    /// Whether routine log lines about blocks and payments are left out, unless the user searches.
    hides_routine: bool,
    filter: String,
    /// The log's scroll position: the number of matching lines after the last visible one.
    lines_below: usize,
    /// The number of log lines that were visible in the last frame. Long ones take several screen
    /// rows.
    visible_lines: usize,
    /// Whether the log scrolls to new lines as they arrive.
    following: bool,
    /// The scroll anchor from the last frame: the number of the last visible line, and how many
    /// lines were below it.
    anchor: Option<(u64, usize)>,
    /// The time of the event for which the log was opened. The line that is nearest to it is
    /// marked.
    moment: Option<Duration>,
    /// Whether the marked log line is kept in view, which lasts until the user scrolls. The line
    /// could otherwise move away, because the lines of nodes that attach later can be inserted
    /// anywhere.
    seeks_moment: bool,
}

/// Returns whether a node is a watched one that is down, and so has nothing to show but its last
/// log lines.
pub(crate) fn is_watched_and_down(node: &NodeSnapshot) -> bool {
    node.record.is_some() && node.state == NodeState::Down
}

/// Opens the log of the selected node at its last line.
pub(super) fn open_last_lines(ui: &UiState) -> Followup {
    let last = ui.snapshot.logs.iter().rfind(|line| line.node == Some(ui.node));
    let at = last.map_or(ui.snapshot.clock.elapsed, |line| line.at);
    Followup::Open(Screen::LogAt { node: Some(ui.node), at })
}

impl Default for Logs {
    fn default() -> Self {
        Self {
            level: LogLevel::Info,
            hides_routine: true,
            filter: String::new(),
            lines_below: 0,
            visible_lines: 0,
            following: true,
            anchor: None,
            moment: None,
            seeks_moment: false,
        }
    }
}

impl Logs {
    /// Returns whether routine lines about blocks and payments are hidden. They are shown if the
    /// log was opened at an event, because a block may have led up to it.
    fn is_brief(&self) -> bool {
        self.hides_routine
            && self.level == LogLevel::Info
            && self.filter.is_empty()
            && self.moment.is_none()
    }

    /// Cycles to the next log level. The level info comes twice: first without the routine lines,
    /// and then with them.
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

    /// Returns the log lines that pass the filters, with repeats merged into one row.
    fn matching<'a>(&self, lines: &'a [Arc<LogLine>], ui: &UiState) -> Vec<Row<'a>> {
        let mut rows: Vec<Row<'a>> = Vec::new();
        // The position of the latest row for each node and text.
        let mut positions: BTreeMap<(Option<u32>, &str), usize> = BTreeMap::new();
        for line in lines.iter().filter(|line| self.matches(line, ui)) {
            let position = positions.entry((line.node, &line.text)).or_insert_with(|| rows.len());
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

    /// Returns whether two identical log lines may share a row. They may not if the start of the
    /// run lies between them, or the event for which the log was opened, because that event's line
    /// needs its own row to be marked.
    fn is_same_period(&self, earlier: &LogLine, later: &LogLine) -> bool {
        let spans_moment = self
            .moment
            .is_some_and(|moment| earlier.at < moment && moment <= later.at.saturating_add(NEAR));
        !spans_moment && earlier.before_start.is_some() == later.before_start.is_some()
    }

    /// Returns the position of the line nearest to the moment at which the log was opened. Among
    /// lines of the same time, the most severe wins.
    fn marked_line(&self, matching: &[Row<'_>]) -> Option<usize> {
        let moment = self.moment?;
        (0..matching.len()).min_by_key(|position| {
            let line = matching[*position].first;
            (line.at.abs_diff(moment), line.before_start, line.level, Reverse(*position))
        })
    }

    /// Returns the note for the log's frame, which says what is shown.
    fn note(&self, ctx: &RenderContext<'_>, matching: &[Row<'_>]) -> String {
        let mut notes = Vec::new();
        if let Some(moment) = self.moment
            && matching.first().is_none_or(|row| moment.saturating_add(NEAR) < row.first.at)
        {
            notes.push(format!("no lines from {} are kept", ctx.ui.date_and_time(moment)));
        }
        if !ctx.ui.viewpoint().is_single() {
            notes.push(match ctx.ui.shown_node() {
                Some(node) => ctx.snapshot.node_name(node).into_owned(),
                None => "all nodes".to_owned(),
            });
        }
        notes.push(match ctx.key_label(Action::NextLevel) {
            Some(key) if self.is_brief() => format!("{key} adds blocks and payments"),
            _ => format!("{} and above", self.level.into_str()),
        });
        notes.push(if self.following { "following" } else { "not following" }.to_owned());
        notes.extend(filter_note(&self.filter));
        ctx.join(notes.into_iter().map(Some))
    }

    /// Keeps the visible lines in place when new ones arrive.
    fn hold_position(&mut self, matching: &[Row<'_>]) {
        if self.following {
            return;
        }
        let Some((number, were_below)) = self.anchor.take() else { return };

        // Count the rows after the anchor. The total doesn't show how many are new, because old
        // lines are dropped.
        let are_below = matching.iter().rev().take_while(|row| row.first.number > number).count();
        self.lines_below = self.lines_below.saturating_add(are_below).saturating_sub(were_below);
    }

    /// Explains an empty list of log lines, and names the keys that would show more of them.
    fn placeholder(&self, ctx: &RenderContext<'_>) -> String {
        if ctx.snapshot.logs.is_empty() {
            return "no log lines yet".to_owned();
        }

        let mut hints = vec![Some("no match".to_owned())];
        hints.push(ctx.hint(Action::NextLevel, "changes the level"));
        if ctx.ui.shown_node().is_some() && ctx.snapshot.nodes.len() > 1 {
            hints.push(ctx.hint(Action::AllNodes, "shows all nodes"));
        }
        if !self.filter.is_empty() {
            hints.push(ctx.hint(Action::Back, "clears the filter"));
        }
        hints.into_iter().flatten().collect::<Vec<_>>().join("; ")
    }

    /// Draws the column titles, the visible rows and the scrollbar, and remembers what was visible.
    /// `matching` must not be empty.
    fn draw_rows(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        matching: &[Row<'_>],
        marked: Option<usize>,
    ) {
        let names = name_width(ctx.ui);
        let node_title = if names > 0 { "node" } else { "" };
        let titles = format!("     time level {node_title:<names$}{:<TARGET$}times text", "topic");
        let inside = ctx.column_titles(area, matching.len(), &titles, "");
        let (mut list, scrollbar) = layout::left(inside, inside.width.saturating_sub(1));
        let height = usize::from(list.height);
        let text_width = usize::from(list.width).saturating_sub(text_column(names));

        // The log can scroll up until its first line is at the top.
        let max_lines_below =
            matching.len() - count_fitting(&mut matching.iter(), text_width, height);
        self.lines_below = self.lines_below.min(max_lines_below);

        // The scroll position gives the last visible line. The screen is filled upward from there.
        let end = matching.len() - self.lines_below;
        self.visible_lines = count_fitting(&mut matching[..end].iter().rev(), text_width, height);
        let first = end - self.visible_lines;
        self.anchor = matching[..end].last().map(|row| (row.first.number, self.lines_below));

        ctx.mark_cut(&(first..end), matching.len());
        for (position, line) in matching[..end].iter().enumerate().skip(first) {
            let texts = wrap(&line.first.text, text_width);
            let (at, below) = layout::top(list, texts.len() as u16);
            draw_line(ctx, at, line, &texts, names);
            ctx.finish_row(at, marked == Some(position), Hit::Row(position));
            list = below;
        }

        if max_lines_below > 0 {
            let state = ScrollbarState::new(max_lines_below + 1)
                .position(first)
                .viewport_content_length(self.visible_lines);
            draw_scrollbar(ctx, scrollbar, state);
        }
    }
}

impl View for Logs {
    fn opened(&mut self, ui: &mut UiState) {
        let Self { level, hides_routine, visible_lines, .. } = *self;
        *self = Self {
            level,
            hides_routine,
            visible_lines,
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

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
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
            Action::Back => return Followup::Back,
            _ => {}
        }
        Followup::Nothing
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.filter)
    }

    /// Returns the visible log lines, for the clipboard.
    fn selection_text(&self, ui: &UiState) -> Option<String> {
        let matching = self.matching(&ui.snapshot.logs, ui).into_iter().rev();
        let mut lines: Vec<String> = matching
            .skip(self.lines_below)
            .take(self.visible_lines)
            .map(|row| copied_text(&row, ui))
            .collect();
        lines.reverse();
        Some(lines.join("\n"))
    }

    fn areas(&self, _ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        vec![(0, area)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, _panel: Panel) {
        let matching = self.matching(&ctx.snapshot.logs, ctx.ui);
        let marked = self.marked_line(&matching);
        let inside = ctx.frame(area, "Logs", &self.note(ctx, &matching));

        self.hold_position(&matching);
        if let Some(marked) = marked
            && self.seeks_moment
        {
            // Put the marked line low on the screen, so that most of it shows what led up to it.
            let lines_after = matching.len() - 1 - marked;
            self.lines_below = lines_after.saturating_sub(usize::from(inside.height) / 4);
        }

        if matching.is_empty() {
            return ctx.placeholder(inside, &self.placeholder(ctx));
        }
        self.draw_rows(ctx, inside, &matching, marked);
    }
}

/// Returns the width of the log's column for node names, which a single node doesn't have.
fn name_width(ui: &UiState) -> usize {
    if ui.viewpoint().is_single() {
        return 0;
    }
    let longest = ui.snapshot.nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0);
    longest.clamp(4, 12) + 1
}

/// Returns the column where the text of a log line begins, given the width of the node names.
const fn text_column(names: usize) -> usize {
    TIME_AND_LEVEL + names + TARGET + TIMES
}

/// Returns how many successive log lines fit into `height` rows when wrapped, but at least one.
fn count_fitting(
    lines: &mut dyn Iterator<Item = &Row<'_>>,
    text_width: usize,
    height: usize,
) -> usize {
    let mut count = 0;
    let mut used_rows = 0;
    for line in lines {
        used_rows += wrap(&line.first.text, text_width).len();
        if used_rows > height {
            break;
        }
        count += 1;
    }
    count.max(1)
}

fn draw_scrollbar(ctx: &mut RenderContext<'_>, area: Rect, mut state: ScrollbarState) {
    Scrollbar::new(ScrollbarOrientation::VerticalRight)
        .begin_symbol(None)
        .end_symbol(None)
        .track_symbol(Some(" "))
        .thumb_symbol(ctx.glyphs.set.choose("┃", "#"))
        .thumb_style(ctx.theme.accent)
        .render(area, ctx.buf, &mut state);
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

/// Draws a log line whose text is wrapped into `texts`. `names` is the width of the column for the
/// node.
fn draw_line(ctx: &mut RenderContext<'_>, area: Rect, row: &Row<'_>, texts: &[&str], names: usize) {
    let line = row.first;
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let (level, text) = match line.level {
        LogLevel::Error => (theme.bad, theme.title),
        LogLevel::Warn => (theme.warn, theme.title),
        LogLevel::Info => (theme.label, theme.text),
        LogLevel::Debug | LogLevel::Trace => (theme.label, theme.label),
    };
    let node = line.node.map_or("-".into(), |index| snapshot.node_name(index));
    let color = ctx.name_style(&node);
    let time = ctx.ui.log_time(line);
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

        // The time of the last repeat is shown only if it fits, because wrapping it would move the
        // rows below.
        let until = format!("  until {}", ctx.ui.log_time(row.last));
        let end = text_column(names) + texts.last().map_or(0, |text| width(text));
        if row.last.at > line.at && end + width(&until) <= usize::from(area.width) {
            ctx.line(layout::row(area, texts.len().saturating_sub(1)))
                .skip(end)
                .put(&until, theme.label);
        }
    }
    for (row, part) in texts.iter().enumerate() {
        let (_, text_area) = layout::left(layout::row(area, row), text_column(names) as u16);
        ctx.put_with_names(text_area, part, text);
    }
}
