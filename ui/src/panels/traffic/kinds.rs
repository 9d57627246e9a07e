//! The received messages by kind, as bars of their bytes. The rows always add up to the total below
//! them.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::wire::MessageKind;
use rumormill_scenario::state::model::MessageCount;
use rumormill_scenario::values::format;
use std::cmp::Reverse;

/// The minimum width of the column for the names of message kinds.
const MIN_KIND: usize = 14;
/// The maximum width of the column for the names of message kinds.
const MAX_KIND: usize = 19;
const COUNT: usize = format::COUNT_WIDTH + 5;
const BYTES: usize = format::BYTES_WIDTH + 2;
const MAX_BAR: usize = 40;
/// The minimum panel height at which the table of message kinds has column titles.
const ROOM_FOR_TITLES: u16 = 7;
/// The minimum panel height at which the reasons for dropped messages are listed.
const ROOM_FOR_DROPS: u16 = 12;
/// The maximum number of reasons for dropped messages that are listed.
const DROPS: usize = 3;

#[derive(Debug, PartialEq, Eq)]
struct Bar {
    name: String,
    messages: u64,
    bytes: u64,
}

impl Bar {
    fn sum(name: String, kinds: &[&MessageCount]) -> Self {
        let messages = kinds.iter().map(|kind| kind.count).fold(0, u64::saturating_add);
        let bytes = kinds.iter().map(|kind| kind.bytes).fold(0, u64::saturating_add);
        Self { name, messages, bytes }
    }
}

/// Returns the message kinds that have been received, those with the most bytes first.
fn received(messages: &[MessageCount]) -> Vec<&MessageCount> {
    let mut kinds: Vec<&MessageCount> = messages.iter().filter(|kind| kind.count > 0).collect();
    kinds.sort_by_key(|kind| Reverse(kind.bytes));
    kinds
}

/// Returns a bar for each message kind. If there are too few rows, the last bar sums up the
/// remaining kinds.
fn bars(kinds: &[&MessageCount], rows: usize) -> Vec<Bar> {
    let own = if kinds.len() <= rows { kinds.len() } else { rows.saturating_sub(1) };
    let (listed, rest) = kinds.split_at(own);

    let mut bars: Vec<Bar> =
        listed.iter().map(|kind| Bar::sum(kind.kind.clone(), &[kind])).collect();
    if !rest.is_empty() && own > 0 {
        bars.push(Bar::sum(format!("{} other kinds", rest.len()), rest));
    }
    bars
}

/// Returns lines such as `transaction dropped: 12 rate limit` for the most frequent reasons for
/// dropping messages.
fn drops(messages: &[MessageCount]) -> Vec<String> {
    let mut drops: Vec<(u64, String)> = Vec::new();
    for kind in messages {
        for (reason, count) in &kind.dropped {
            drops.push((
                *count,
                format!("{} dropped: {} {reason}", kind.kind, format::count(*count)),
            ));
        }
    }
    drops.sort_by_key(|(count, _)| Reverse(*count));
    drops.into_iter().take(DROPS).map(|(_, line)| line).collect()
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let messages = &ctx.snapshot.messages;
    let rate = format!("{} msg/s", format::count(messages.iter().map(|kind| kind.rate).sum()));
    let note =
        ctx.join([(ctx.snapshot.nodes.len() > 1).then(|| "all nodes".to_owned()), Some(rate)]);
    let inside = ctx.frame(area, "Messages by kind", &note);

    let kinds = received(messages);
    if kinds.is_empty() {
        return ctx.placeholder(inside, "no messages yet");
    }
    let drops = if inside.height >= ROOM_FOR_DROPS { drops(messages) } else { Vec::new() };
    let names =
        kinds.iter().map(|kind| width(&kind.kind)).max().unwrap_or(0).clamp(MIN_KIND, MAX_KIND) + 1;
    let columns = Columns {
        names,
        bar: usize::from(inside.width).saturating_sub(names + BYTES + COUNT + 2).min(MAX_BAR),
    };

    let (titles, list) = layout::top(inside, u16::from(inside.height >= ROOM_FOR_TITLES));
    let mut writer = ctx.line(titles);
    writer.skip(1).left(names + columns.bar, "received", theme.label);
    writer.right(BYTES, "bytes", theme.label).right(COUNT, "messages", theme.label);

    // Leave two rows below the bars, for the total and for the line about waste.
    let bars = bars(&kinds, usize::from(list.height).saturating_sub(2 + drops.len()));
    let longest = bars.iter().map(|bar| bar.bytes).max();
    for (row, bar) in bars.iter().enumerate() {
        columns.draw(ctx, layout::row(list, row), bar, longest, theme.text);
    }
    columns.draw(
        ctx,
        layout::row(list, bars.len()),
        &Bar::sum("total".to_owned(), &kinds),
        None,
        theme.title,
    );

    draw_waste(ctx, layout::row(list, bars.len() + 1));
    for (row, line) in (bars.len() + 2..).zip(&drops) {
        ctx.line(layout::row(list, row)).skip(1).put(line, theme.warn);
    }
}

/// The widths of the name and bar columns in the table of message kinds.
struct Columns {
    names: usize,
    bar: usize,
}

impl Columns {
    /// Draws the row of one message kind. `longest` is the number of bytes that fills a bar, and
    /// `None` leaves the bar out.
    fn draw(
        &self,
        ctx: &mut RenderContext<'_>,
        row: Rect,
        bar: &Bar,
        longest: Option<u64>,
        style: Style,
    ) {
        let theme = ctx.theme;
        let mut writer = ctx.line(row);
        writer.skip(1).left(self.names - 1, &bar.name, style).skip(1);
        if let Some(longest) = longest {
            writer.bar(self.bar, bar.bytes as f64, longest as f64, theme.inbound, theme.border);
        }

        // Leave out a number that doesn't fit, because a truncated one would be wrong.
        writer.column(1 + self.names + self.bar);
        for (columns, number) in
            [(BYTES, format::bytes(bar.bytes)), (COUNT, format::count(bar.messages))]
        {
            if writer.room() >= columns {
                writer.right(columns, &number, style);
            }
        }
    }
}

/// Counts the blocks, payments and published messages that arrived more than once. `duplicates`
/// also includes announcements of ids that a node already knew, so those are subtracted.
fn copies(duplicates: u64, messages: &[MessageCount]) -> u64 {
    let announcements = messages.iter().find(|kind| kind.kind == MessageKind::Announce.name());
    duplicates.saturating_sub(announcements.map_or(0, |kind| kind.duplicates))
}

/// Draws the totals of wasted messages, as in `12 duplicates, 3 lost`.
fn draw_waste(ctx: &mut RenderContext<'_>, row: Rect) {
    let theme = ctx.theme;
    let totals = ctx.snapshot.totals;
    let duplicates = format::plural(
        copies(totals.duplicates, &ctx.snapshot.messages),
        "duplicate",
        "duplicates",
    );

    let mut writer = ctx.line(row);
    writer.skip(1).put(&duplicates, theme.label);
    if totals.drops > 0 {
        writer
            .put(", ", theme.label)
            .put(&format!("{} lost", format::count(totals.drops)), theme.warn);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_add_up_to_the_total_in_any_number_of_rows() {
        let messages: Vec<MessageCount> = (0..6)
            .map(|size| MessageCount {
                kind: format!("kind {size}"),
                count: size,
                bytes: 100 * size,
                ..MessageCount::default()
            })
            .collect();
        let kinds = received(&messages);

        for rows in 2..=6 {
            let bars = bars(&kinds, rows);
            assert_eq!(bars.len(), rows.min(5));
            assert_eq!(bars.iter().map(|bar| bar.bytes).sum::<u64>(), 1_500);
            assert_eq!(bars.iter().map(|bar| bar.messages).sum::<u64>(), 15);
        }
        assert_eq!(
            bars(&kinds, 4)[3],
            Bar { name: "2 other kinds".to_owned(), messages: 3, bytes: 300 }
        );
        assert_eq!(bars(&kinds, 1), []);
    }

    #[test]
    fn announced_ids_are_not_duplicates() {
        let ids = MessageCount {
            kind: "announce".to_owned(),
            count: 10,
            duplicates: 400,
            ..MessageCount::default()
        };
        let payments = MessageCount {
            kind: "transaction".to_owned(),
            count: 50,
            duplicates: 7,
            ..MessageCount::default()
        };
        assert_eq!(copies(407, &[ids, payments]), 7);
    }
}
