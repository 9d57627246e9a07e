//! Messages by kind, the most frequent first.

use crate::canvas::layout;
use crate::canvas::line_writer::{LineWriter, width};
use crate::state::RenderContext;
use crate::widgets::list::{Scroll, rows};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::state::model::MessageCount;
use rumormill_scenario::values::format;
use std::cmp::Reverse;

/// Columns of the longest kind that is shown in full.
const MAX_KIND: usize = 19;
const COUNT: usize = format::COUNT_WIDTH + 2;
const RATE: usize = format::COUNT_WIDTH + 3;
const BYTES: usize = format::BYTES_WIDTH + 2;
const GAP: usize = 2;
/// Rows below the kinds: received, duplicates, lost.
const TOTALS: u16 = 3;

/// Columns of a kind and its count where several share a row. The longest kinds are cut off.
fn short_columns(kinds: &[&MessageCount]) -> usize {
    kinds.iter().map(|kind| width(&kind.kind)).max().unwrap_or(0).min(MAX_KIND) + 1 + format::COUNT_WIDTH
}

/// A line for each kind, and a second one with the reasons if messages were dropped.
fn lines<'a>(kinds: &'a [&'a MessageCount]) -> impl Iterator<Item = (&'a MessageCount, bool)> {
    kinds
        .iter()
        .flat_map(|kind| [(*kind, false), (*kind, true)])
        .filter(|(kind, has_reasons)| !has_reasons || !kind.dropped.is_empty())
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, scroll: &mut Scroll) {
    let theme = ctx.theme;
    let totals = ctx.snapshot.totals;
    let mut kinds: Vec<&MessageCount> = ctx.snapshot.messages.iter().collect();
    kinds.shared_sort_by_key(|kind| Reverse((kind.count, kind.sent)));
    let kinds = &kinds[..];

    let rate = format!("{} msg/s", format::count(kinds.iter().map(|kind| kind.rate).sum()));
    let note = if ctx.snapshot.nodes.len() > 1 { format!("all nodes {} {rate}", ctx.glyphs.separator) } else { rate };
    let inside = ctx.frame(area, "Messages by kind", &note);
    let duplicates = format!("{}%", format::percent(totals.duplicates, totals.messages_in.max(1)));
    let drops_style = if totals.drops > 0 { theme.warn } else { theme.text };
    // A few rows of the table would hide most kinds.
    let has_all_rows = usize::from(inside.height) > lines(kinds).count() + usize::from(TOTALS);
    if inside.height <= TOTALS + 2 || area.width == ctx.buf.area.width && !has_all_rows {
        let (list, totals_area) = layout::bottom(inside, u16::from(inside.height > 1));
        draw_short(ctx, list, kinds);
        let mut writer = ctx.line(totals_area);
        writer.skip(1).put("duplicates ", theme.label).put(&format::count(totals.duplicates), theme.text);
        writer.put(&format!(" ({duplicates})  lost "), theme.label).put(&format::count(totals.drops), drops_style);
        return;
    }
    let names = kinds.iter().map(|kind| width(&kind.kind)).max().unwrap_or(0).clamp(10, MAX_KIND) + 1;
    let (list, _) = layout::bottom(inside, TOTALS);
    // The totals follow the last kind, with a gap if there is room.
    let (list, _) = layout::top(list, rows(lines(kinds).count().max(1), 2));
    let totals_area = layout::top(inside, list.height).1;
    let (header, list) = layout::top(list, 1);
    let mut writer = ctx.line(header);
    writer.skip(1).left(names, "kind", theme.label).right(COUNT, "in", theme.label);
    writer.right(RATE, "in/s", theme.label).right(BYTES, "bytes", theme.label);
    for title in ["out", "known"] {
        put_if_it_fits(&mut writer, title, theme.label);
    }
    if kinds.is_empty() {
        ctx.placeholder(list, "no messages yet");
    }
    let max_rate = kinds.iter().map(|kind| kind.rate).max().unwrap_or(0);
    let lines: Vec<_> = lines(kinds).collect();
    let visible = scroll.visible(usize::from(list.height), lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (row, (kind, has_reasons)) in lines[visible].iter().enumerate() {
        if *has_reasons {
            let reasons = kind.dropped.iter().map(|(reason, count)| format!("{} {reason}", format::count(*count)));
            let reasons = format!("dropped: {}", reasons.collect::<Vec<_>>().join(", "));
            ctx.line(layout::row(list, row)).skip(3).put(&reasons, theme.warn);
        } else {
            draw_kind(ctx, layout::row(list, row), kind, max_rate, names);
        }
    }

    let mut writer = ctx.line(totals_area);
    writer.skip(1).left(names, "received", theme.label).right(COUNT, &format::count(totals.messages_in), theme.title);
    writer.skip(RATE).right(BYTES, &format::bytes(totals.bytes_in), theme.title);
    for (row, label, count, share, style, meaning) in [
        (1, "duplicates", totals.duplicates, &*duplicates, theme.text, "already known"),
        (2, "lost", totals.drops, "", drops_style, "on links or in full outboxes"),
    ] {
        let mut writer = ctx.line(layout::row(totals_area, row));
        writer.skip(1).left(names, label, theme.label).right(COUNT, &format::count(count), style).right(RATE, share, style);
        if writer.room() > meaning.len() + 2 {
            writer.skip(2).put(meaning, theme.label);
        }
    }
}

/// Kinds and their counts, several in a row. A single row has nothing to be aligned with.
fn draw_short(ctx: &mut RenderContext<'_>, area: Rect, kinds: &[&MessageCount]) {
    let theme = ctx.theme;
    let columns = if area.height == 1 { 0 } else { short_columns(kinds) };

    let mut kinds = kinds.iter().copied().peekable();
    for row in 0..usize::from(area.height) {
        let mut writer = ctx.line(layout::row(area, row));
        writer.skip(1);
        let needed = |kind: &MessageCount| columns.max(width(&kind.kind).min(MAX_KIND) + 1 + format::count(kind.count).len());
        while let Some(kind) = kinds.next_if(|kind| writer.room() >= needed(kind)) {
            let count = format::count(kind.count);
            writer.left(needed(kind) - count.len() - 1, &kind.kind, theme.text).skip(1).put(&count, theme.text).skip(GAP);
        }
    }
}

/// Numbers that are cut off, or run into each other, would be wrong.
fn put_if_it_fits(writer: &mut LineWriter<'_>, text: &str, style: Style) {
    if writer.room() >= COUNT {
        writer.right(COUNT, text, style);
    }
}

fn draw_kind(ctx: &mut RenderContext<'_>, area: Rect, kind: &MessageCount, max_rate: u64, names: usize) {
    let theme = ctx.theme;
    let mut writer = ctx.line(area);
    writer.skip(1).left(names - 1, &kind.kind, theme.text).skip(1);
    writer.right(COUNT, &format::count(kind.count), theme.text).right(RATE, &format::count(kind.rate), theme.text);
    writer.right(BYTES, &format::bytes(kind.bytes), theme.text);
    for count in [kind.sent, kind.duplicates] {
        put_if_it_fits(&mut writer, &format::count(count), theme.text);
    }
    writer.skip(2);
    let columns = writer.room().saturating_sub(1).min(24);
    if columns >= 4 {
        writer.bar(columns, kind.rate as f64, max_rate as f64, theme.inbound, theme.border);
    }
}
