//! The progress bar of a replay, with its position and marks.

use crate::canvas::line_writer::{LineWriter, width};
use crate::state::RenderContext;
use crate::style::theme::Theme;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Recording;
use rumormill_scenario::values::format;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::time::Duration;

/// The minimum width of a replay's progress bar. A narrower one is left out.
const MIN_PROGRESS: usize = 10;
/// The maximum width of the text about a replay's next mark.
const MAX_MARK_TEXT: usize = 45;

/// Returns the column of a point in time on a replay's progress bar.
fn progress_column(at: Duration, length: Duration, columns: usize) -> usize {
    let last = columns.saturating_sub(1);
    if length.is_zero() {
        return last;
    }
    let column = at.min(length).as_millis() * last as u128 / length.as_millis().max(1);
    usize::try_from(column).unwrap_or(last).min(last)
}

/// Draws a replay's progress bar with its marks, the position, and the text of the next mark.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, recording: &Recording) {
    let theme = ctx.theme;
    let now = ctx.snapshot.clock.position();
    let length = format::minutes(recording.length);
    let times = format!("{:>1$} / {length}", format::minutes(now), length.len());

    let next_mark = match recording.marks.iter().find(|(at, _)| *at > now) {
        Some((at, text)) => format!("next {}: {text}", format::minutes(*at)),
        None if recording.marks.is_empty() => "no marks".to_owned(),
        None => "no more marks".to_owned(),
    };
    let (text, style, max_text) = match warning(recording) {
        Some(warning) => (format!("{warning}  {next_mark}"), theme.warn, MAX_MARK_TEXT + 16),
        None => (next_mark, theme.label, MAX_MARK_TEXT),
    };

    let mut writer = ctx.line(area);
    writer.skip(1);
    // Reserve a fixed width for the text, so that the bar keeps its length from mark to mark.
    let text_columns = max_text.min(writer.room() * 2 / 5);
    let bar_columns = writer.room().saturating_sub(width(&times) + 2 + text_columns + 3);
    if bar_columns >= MIN_PROGRESS {
        write_bar(&mut writer, theme, recording, now, bar_columns);
        writer.skip(2);
    }
    writer.put(&times, theme.title).skip(2).put(&text, style);
}

/// Says what a replay is missing of its recording, if anything.
fn warning(recording: &Recording) -> Option<String> {
    if recording.truncated {
        Some("truncated: it ends in the middle of a line".to_owned())
    } else if recording.unknown_events > 0 {
        let events = format::plural(recording.unknown_events, "event", "events");
        Some(format!("{events} from a newer version skipped"))
    } else {
        None
    }
}

/// Writes the bar, with a dot at `now` and a tick for each mark. The next mark stands out, because
/// the text beside the bar is about it.
fn write_bar(
    writer: &mut LineWriter<'_>,
    theme: &Theme,
    recording: &Recording,
    now: Duration,
    columns: usize,
) {
    let column_of = |at: Duration| progress_column(at, recording.length, columns);
    let current = column_of(now);
    let marks: BTreeSet<usize> = recording.marks.iter().map(|(at, _)| column_of(*at)).collect();
    let next = recording.marks.iter().find(|(at, _)| *at > now).map(|(at, _)| column_of(*at));

    let set = writer.glyphs.set;
    let [before, after, position, next_mark] =
        set.choose(["━", "─", "●", "┃"], ["=", "-", "O", "!"]);
    let [mark_before, mark_after] = set.choose(["┿", "┼"], ["+", "+"]);
    for column in 0..columns {
        let is_mark = marks.contains(&column);
        let (symbol, style) = match column.cmp(&current) {
            Ordering::Equal => (position, theme.title),
            _ if next == Some(column) => (next_mark, theme.title),
            Ordering::Less => (if is_mark { mark_before } else { before }, theme.accent),
            Ordering::Greater if is_mark => (mark_after, theme.text),
            Ordering::Greater => (after, theme.border),
        };
        writer.put(symbol, style);
    }
}
