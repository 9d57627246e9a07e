//! The events panel: what has happened apart from traffic, such as peers that joined and left,
//! bans, reorgs and faults.

use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::wrap;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::state::location::Screen;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{EventGroup, RecentEvent, Time, Viewpoint};
use std::sync::Arc;
use std::time::Duration;

/// The most by which a crash event can predate the node's last log lines. The event is stamped with
/// the last time that the node was known to be alive.
const LAST_SIGN_OF_LIFE: Duration = Duration::from_secs(2);
/// The number of columns by which the parts of a grouped event are indented.
const INDENT: usize = 2;
/// The maximum number of rows for one event. The event about lost block rewards needs that many in
/// a narrow panel.
const MAX_ROWS: usize = 3;

/// A row of the event list: an event, or one part of an expanded group.
#[derive(Clone, Copy)]
struct Row<'a> {
    event: &'a RecentEvent,
    /// The events that are grouped into this row. Empty if the row is itself such a part.
    parts: &'a [Arc<RecentEvent>],
    is_part: bool,
}

impl<'a> Row<'a> {
    fn of_group(group: &'a EventGroup) -> Self {
        Self { event: &group.event, parts: &group.parts, is_part: false }
    }

    fn without_parts(event: &'a Arc<RecentEvent>) -> Self {
        Self { event, parts: &[], is_part: false }
    }

    const fn indent(self) -> usize {
        if self.is_part { INDENT } else { 0 }
    }

    /// Draws the event's time, and beside it the `lines` into which its text is wrapped.
    fn draw(self, ctx: &mut RenderContext<'_>, area: Rect, time_columns: usize, lines: &[&str]) {
        let theme = ctx.theme;
        let time = ctx.ui.event_time(self.event);
        ctx.line(area).skip(1).right(time_columns, &time, theme.label);

        let before_text = (time_columns + 2 + self.indent()) as u16;
        for (row, line) in lines.iter().enumerate() {
            let (_, text) = layout::left(layout::inset(layout::row(area, row)), before_text);
            if let Some(severity) = self.event.severity {
                let (_, style) = ctx.severity(severity);
                ctx.line(text).put(line, style);
            } else {
                ctx.put_with_names(text, line, theme.text);
            }
        }
    }
}

/// The identity of an event's row across snapshots. It omits the text and the latest time, which
/// change when the event is repeated.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Key {
    since: Time,
    first_node: Option<u32>,
    is_part: bool,
}

fn key(row: &Row<'_>) -> Key {
    Key {
        since: row.event.since,
        first_node: row.event.nodes.first().copied(),
        is_part: row.is_part,
    }
}

/// Returns the events of the run, or only those that involve the shown node.
fn matching(ui: &UiState) -> Vec<Row<'_>> {
    let node = ui.shown_node();
    let past = &ui.snapshot.past;
    if let Some(own) = node.and_then(|node| past.events_of_nodes.get(&node)) {
        return own.iter().map(Row::of_group).collect();
    }

    let mut rows: Vec<Row<'_>> = past.events.iter().map(Row::of_group).collect();
    if let Some(node) = node {
        let takes_part =
            |event: &RecentEvent| event.nodes.is_empty() || event.nodes.contains(&node);
        rows.retain(|row| takes_part(row.event) || row.parts.iter().any(|part| takes_part(part)));
    }
    rows
}

/// Returns whether the log reaches back to an event. For earlier runs, the log has only the last
/// lines before a crash.
fn is_logged(ui: &UiState, event: &RecentEvent) -> bool {
    let Some(origin) = ui.snapshot.clock.origin else { return true };
    let reach = ui.snapshot.logs.first().and_then(|line| line.before_start);
    event.time >= origin
        || reach.is_some_and(|reach| {
            origin.since(event.time) <= reach.saturating_add(LAST_SIGN_OF_LIFE)
        })
}

/// Wraps a text into at most `rows` lines. The last line holds all the remaining text, so that it
/// ends with an ellipsis when it is drawn.
fn wrap_within(text: &str, columns: usize, rows: usize) -> Vec<&str> {
    let mut lines = wrap(text, columns);
    lines.truncate(rows);
    lines.pop();

    let rest = lines.iter().fold(text.trim(), |rest, line| rest[line.len()..].trim_start());
    lines.push(rest);
    lines
}

#[derive(Clone, Default)]
pub(crate) struct Events {
    cursor: Cursor<Key>,
    /// The grouped event that is expanded, with its parts listed below it.
    opened: Option<Key>,
}

impl Events {
    fn rows<'a>(&self, ui: &'a UiState) -> Vec<Row<'a>> {
        let mut rows = Vec::new();
        for row in matching(ui) {
            rows.push(row);
            if self.opened == Some(key(&row)) {
                rows.extend(
                    row.parts.iter().map(|part| Row { is_part: true, ..Row::without_parts(part) }),
                );
            }
        }
        rows
    }

    fn selected_row<'a>(&self, ui: &'a UiState) -> Option<Row<'a>> {
        let rows = self.rows(ui);
        rows.get(self.cursor.position(&rows, key)).copied()
    }

    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a RecentEvent> {
        self.selected_row(ui).map(|row| row.event)
    }

    pub(crate) fn select(&mut self, position: usize, ui: &UiState) {
        self.cursor.select(position, &self.rows(ui), key);
    }

    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        self.cursor.step(by, &self.rows(ui), key);
    }

    /// Expands or collapses the selected event if it is a group. Otherwise opens the event's reorg
    /// if it has one, or else the reporting node's log at the time of the event.
    pub(crate) fn open(&mut self, ui: &UiState) -> Followup {
        let Some(row) = self.selected_row(ui) else { return Followup::Nothing };
        if !row.parts.is_empty() {
            let selected = Some(key(&row));
            self.opened = if self.opened == selected { None } else { selected };
            self.cursor.selected = selected;
            return Followup::Nothing;
        }

        let event = row.event.clone();
        if let Some(reorg) = event.reorg {
            return Followup::Open(Screen::Reorg(reorg));
        }
        if !is_logged(ui, &event) {
            return Followup::Rejected(
                "that was in an earlier run: see the logs in the node's data directory".to_owned(),
            );
        }
        Followup::Open(Screen::LogAt { node: event.reporter, at: event.at })
    }

    /// Draws the event list. The newest events wrap onto extra rows if necessary, as long as three
    /// events remain visible. A single node's dashboard keeps only two visible, so that its user
    /// can read the full explanation of lost coins.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let events = self.rows(ctx.ui);
        let size = Size::of(ctx.buf.area);
        let rows = usize::from(area.height.saturating_sub(size.border_rows()));
        let (selected, visible) = self.cursor.visible(rows, &events, key);

        let mut rest = ctx.frame(area, "Events", &self.note(ctx, events.get(selected)));
        if events.is_empty() {
            return ctx.placeholder(rest, "none yet");
        }

        // The oldest visible event has the longest time, which may include a date.
        let oldest = events[visible.clone()].last();
        let longest_time = oldest.map_or(0, |oldest| ctx.ui.event_time(oldest.event).len());
        let time_columns = longest_time.max(ctx.time_columns());
        let margins = if size == Size::Full { 6 } else { 4 };
        let text_columns = usize::from(area.width).saturating_sub(time_columns + margins);

        // Long events may wrap into the rows that aren't needed to show the fewest events, and all
        // up to the selected one.
        let fewest = if ctx.ui.viewpoint() == Viewpoint::OwnNode { 2 } else { 3 };
        let up_to_selected = (selected + 1).saturating_sub(visible.start);
        let mut spare_rows = rows.saturating_sub(up_to_selected.max(events.len().min(fewest)));

        let mut drawn = visible.start..visible.start;
        for position in visible {
            if rest.is_empty() {
                break;
            }
            let row = events[position];
            let max_rows = MAX_ROWS.min(1 + spare_rows).min(rest.height.into());
            let columns = text_columns.saturating_sub(row.indent());
            let lines = wrap_within(&row.event.text, columns, max_rows);
            spare_rows -= lines.len() - 1;

            let (at, below) = layout::top(rest, lines.len() as u16);
            row.draw(ctx, at, time_columns, &lines);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
            rest = below;
            drawn.end = position + 1;
        }
        ctx.mark_cut(&drawn, events.len());
    }

    /// Returns the caption for the events panel, which says whether earlier events are missing, and
    /// whether the selected event can be expanded.
    fn note(&self, ctx: &RenderContext<'_>, selected: Option<&Row<'_>>) -> String {
        let is_incomplete = ctx.snapshot.nodes.iter().any(|node| node.lacks_history);
        let can_expand =
            selected.is_some_and(|row| !row.parts.is_empty() && self.opened != Some(key(row)));
        let expand_key = if ctx.active && can_expand { ctx.key_label(Action::Enter) } else { None };
        ctx.join([
            is_incomplete.then(|| "earlier ones unknown".to_owned()),
            expand_key.map(|key| format!("{key} shows details")),
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_row_of_an_event_has_the_rest() {
        assert_eq!(wrap_within("one two six ten", 3, MAX_ROWS), ["one", "two", "six ten"]);
        assert_eq!(wrap_within("one two", 3, MAX_ROWS), ["one", "two"]);
        assert_eq!(wrap_within("one two", 3, 1), ["one two"]);
        assert_eq!(wrap_within("", 0, 1), [""]);
    }
}
