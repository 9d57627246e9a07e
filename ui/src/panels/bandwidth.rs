//! The traffic of the last minute.

use crate::app::state::RenderContext;
use crate::widgets::dots::Dots;
use crate::widgets::layout;
use crate::widgets::line_writer::Baseline;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::TrafficSample;
use rumormill_scenario::values::format;

/// Width from which rates are written with `/s`.
const ROOM_FOR_UNIT: u16 = 44;
/// Seconds on the chart.
const SECONDS: usize = 60;
/// Columns of the scale on the left of the chart.
const SCALE: u16 = (format::COUNT_WIDTH + " msg/s ".len()) as u16;
const INBOUND: u8 = 1;
const OUTBOUND: u8 = 2;

/// Sent messages would count each message within a cluster twice.
fn messages(sample: &TrafficSample) -> u64 {
    sample.messages_in
}

/// Draws bytes in and out as lines, and received messages as a sparkline.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, title: &str, samples: &[TrafficSample]) {
    let now = samples.last().copied().unwrap_or_default();
    let [solid, dashed] = ctx.glyphs.set.choose(["──", "╌╌"], ["--", "- "]);
    let inside = ctx.frame(area, title, "");
    let theme = ctx.theme;
    // The widths are fixed, so that the words do not move.
    let (columns, rate): (_, fn(u64) -> String) =
        if area.width >= ROOM_FOR_UNIT { (format::RATE_WIDTH, format::rate) } else { (format::BYTES_WIDTH, format::bytes) };
    let legend = layout::row(Rect { width: area.width.saturating_sub(1), ..area }, 0);
    let mut writer = ctx.line(legend);
    if writer.room() > title.len() + 2 * columns + 18 {
        writer.end_at(2 * columns + 16).put(" ", theme.label);
        for (symbol, style, label, bytes) in
            [(solid, theme.outbound, " out ", now.bytes_out), (dashed, theme.inbound, " in ", now.bytes_in)]
        {
            writer.put(symbol, style).put(label, theme.label).put(&format!("{:>columns$} ", rate(bytes)), theme.label);
        }
    }
    if samples.len() < 2 {
        return ctx.placeholder(inside, "no traffic yet");
    }
    let (upper, lower) = layout::bottom(inside, u16::from(inside.height >= 5));
    draw_chart(ctx, upper, samples);
    let mut writer = ctx.line(lower);
    writer.right(format::COUNT_WIDTH, &format::count(messages(&now)), theme.title).put(" msg/s ", theme.label);
    let columns = writer.room();
    writer.sparkline(columns, along_time_axis(samples, columns).into_iter(), Baseline::Zero, theme.link);
}

/// The most messages in the seconds of each column of the chart. Columns from before the first sample are left out.
fn along_time_axis(samples: &[TrafficSample], columns: usize) -> Vec<u64> {
    let highest = |from_right: usize| {
        let (first, end) = (from_right * SECONDS / columns, (from_right + 1) * SECONDS / columns);
        samples.iter().rev().skip(first).take((end - first).max(1)).map(messages).max()
    };
    (0..columns).rev().filter_map(highest).collect()
}

/// Draws the bytes in and out of one node in one line.
pub(crate) fn sparklines(ctx: &mut RenderContext<'_>, area: Rect, samples: &[TrafficSample]) {
    let theme = ctx.theme;
    let columns = (usize::from(area.width) / 2).saturating_sub(format::RATE_WIDTH + 8);
    let mut writer = ctx.line(area);
    let mut draw = |label: &str, bytes: fn(&TrafficSample) -> u64, style| {
        let rate = format::rate(samples.last().map_or(0, bytes));
        writer.skip(1).left(5, label, theme.label).sparkline(columns, samples.iter().map(bytes), Baseline::Zero, style);
        writer.right(format::RATE_WIDTH + 1, &rate, theme.title).skip(1);
    };
    draw("in", |sample| sample.bytes_in, theme.inbound);
    draw("out", |sample| sample.bytes_out, theme.outbound);
}

/// Draws the traffic in one line, for small screens.
pub(crate) fn short(ctx: &mut RenderContext<'_>, area: Rect) {
    let (theme, samples) = (ctx.theme, &ctx.snapshot.traffic);
    let now = samples.last().copied().unwrap_or_default();
    let mut writer = ctx.line(area);
    let room = writer.room();
    writer.skip(1).put("out", theme.label).right(format::RATE_WIDTH + 1, &format::rate(now.bytes_out), theme.title);
    writer.put("  in", theme.label).right(format::RATE_WIDTH + 1, &format::rate(now.bytes_in), theme.title).skip(2);
    if room >= 70 {
        writer.sparkline(12, samples.iter().map(messages), Baseline::Zero, theme.link);
    }
    writer.right(format::COUNT_WIDTH + 1, &format::count(messages(&now)), theme.title).put(" msg/s", theme.label);
}

/// The next round number, so that the scale rarely changes.
fn round_up(value: u64) -> u64 {
    let mut steps = (2..18).flat_map(|exponent| [10, 15, 20, 30, 40, 60, 80].map(|factor| factor * 10_u64.pow(exponent)));
    steps.find(|step| *step >= value).unwrap_or(value)
}

/// A chart of bytes sent (solid) and received (dotted) over time.
fn draw_chart(ctx: &mut RenderContext<'_>, area: Rect, samples: &[TrafficSample]) {
    if area.width <= SCALE + 4 || area.height < 2 {
        return;
    }
    let theme = ctx.theme;
    let visible: Vec<_> = samples.iter().rev().take(SECONDS + 1).collect();
    let max = round_up(visible.iter().map(|sample| sample.bytes_in.max(sample.bytes_out)).max().unwrap_or(0));
    let (plot, times) = layout::bottom(layout::left(area, SCALE).1, 1);
    let mut scale = |row: u16, value: &str| {
        ctx.line(layout::row(area, row.into())).right(usize::from(SCALE) - 1, value, theme.label);
    };
    scale(0, &format::rate(max));
    if plot.height >= 5 {
        scale((plot.height - 1) / 2, &format::rate(max / 2));
    }
    if plot.height >= 2 {
        scale(plot.height - 1, "0");
    }
    let mut writer = ctx.line(times);
    writer.put("-60 s", theme.label);
    if plot.width >= 24 {
        writer.column(usize::from(plot.width) / 2 - 2).put("-30 s", theme.label);
    }
    writer.end_at(3).put("now", theme.label);

    let mut dots = Dots::new(plot);
    let (width, height) = dots.size();
    let dot = |seconds_ago: usize, bytes: u64| {
        let x = width - 1 - (seconds_ago as i64 * i64::from(width - 1) / SECONDS as i64) as i32;
        let y = height - 1 - (u128::from(bytes) * (height - 1) as u128 / u128::from(max.max(1))) as i32;
        (x, y)
    };
    let mut draw_line = |rank: u8, bytes: fn(&TrafficSample) -> u64, keep: fn(i32, i32) -> bool| {
        for (ago, pair) in visible.windows(2).enumerate() {
            dots.line(dot(ago, bytes(pair[0])), dot(ago + 1, bytes(pair[1])), rank, keep);
        }
    };
    draw_line(INBOUND, |sample| sample.bytes_in, |x, _| x % 2 == 0);
    draw_line(OUTBOUND, |sample| sample.bytes_out, |_, _| true);
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| if rank == OUTBOUND { theme.outbound } else { theme.inbound });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_of_messages_follow_the_time_axis() {
        let samples: Vec<_> = (1..=30).map(|messages_in| TrafficSample { messages_in, ..TrafficSample::default() }).collect();
        assert_eq!(along_time_axis(&samples, 6), [10, 20, 30], "half a minute fills half of the columns");
        assert_eq!(along_time_axis(&samples, 120).len(), 60);
    }
}
