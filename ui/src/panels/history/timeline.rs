//! The timeline of the scenario, with the current time among its entries.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::TimelineLine;
use rumormill_scenario::values::format;
use std::cmp::Ordering;

/// The width of a time such as `1:02:03`.
const TIME: usize = 8;

/// Draws the scenario's timeline around the current time. `offset` is the number of rows scrolled
/// away from it.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, offset: &mut isize) {
    let lines = &ctx.snapshot.timeline;
    // A line can stand for several entries.
    let entries = |line: &TimelineLine| line.more.saturating_add(1);
    let done = lines.iter().filter(|line| line.done).map(entries).fold(0, usize::saturating_add);
    let all = lines.iter().map(entries).fold(0, usize::saturating_add);
    let occurred = done.saturating_sub(lines.iter().filter(|line| line.is_skipped).count());
    let note =
        if lines.is_empty() { String::new() } else { format!("{occurred} of {all} have occurred") };
    let inside = ctx.frame(area, "Timeline", &note);
    if lines.is_empty() {
        return ctx.placeholder(inside, "no planned faults");
    }

    // The row of the current time comes before the first entry that is not done, even if that entry
    // is overdue.
    let now_row = lines.iter().position(|line| !line.done).unwrap_or(lines.len());
    let count = lines.len() + 1;
    let countdown_title = if done < all { "starts" } else { "" };
    let list = ctx.column_titles(inside, count, "       time fault", countdown_title);

    // Center the current time, and scroll from there. Store the offset as it was clamped, so that
    // scrolling past an end doesn't pile up.
    let room = usize::from(list.height);
    let max_first = count.saturating_sub(room);
    let centered = now_row.saturating_sub(room / 2).min(max_first);
    let first = centered.saturating_add_signed(*offset).min(max_first);
    *offset = first as isize - centered as isize;

    let visible = first..count.min(first + room);
    ctx.mark_cut(&visible, count);
    for (at, row) in layout::rows(list, visible) {
        match row.cmp(&now_row) {
            Ordering::Less => draw_entry(ctx, at, &lines[row], false),
            Ordering::Equal => draw_now(ctx, at),
            Ordering::Greater => {
                let is_next = row == now_row + 1;
                draw_entry(ctx, at, &lines[row - 1], is_next);
            }
        }
    }
}

fn draw_now(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let now = ctx.snapshot.clock.elapsed;
    let mut writer = ctx.line(area);
    writer
        .skip(1)
        .put(glyphs.play, theme.accent)
        .right(TIME, &format::minutes(now), theme.title)
        .put(" now ", theme.title);
    let columns = writer.room().saturating_sub(1);
    writer.put(&glyphs.border.horizontal_top.repeat(columns), theme.accent);
}

fn draw_entry(ctx: &mut RenderContext<'_>, area: Rect, line: &TimelineLine, next: bool) {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let now = ctx.snapshot.clock.elapsed;
    let (symbol, style, text) = match (line.done, next) {
        _ if line.is_skipped => (glyphs.set.choose("✗", "x"), theme.warn, theme.text),
        (true, _) => (glyphs.set.choose("✓", "+"), theme.ok, theme.label),
        (false, true) => (glyphs.arrow, theme.warn, theme.title),
        (false, false) => (glyphs.separator, theme.label, theme.text),
    };
    let countdown = match line.at.checked_sub(now) {
        _ if line.is_skipped => "skipped".to_owned(),
        _ if line.done => String::new(),
        Some(left) => format!("in {}", format::minutes(left)),
        None => "due".to_owned(),
    };
    let mut writer = ctx.line(area);
    writer
        .skip(1)
        .left(1, symbol, style)
        .right(TIME, &format::minutes(line.at), theme.label)
        .skip(1);
    let room = writer.room().saturating_sub(width(&countdown) + 3);
    writer.left(room, &line.text, text);
    writer
        .end_at(width(&countdown) + 1)
        .put(&countdown, if next { theme.warn } else { theme.label });
}
