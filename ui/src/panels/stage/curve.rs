//! A figure over time, beside another one.

use super::{frame, subject};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::widgets::dots::Dots;
use ratatui::layout::Rect;
use rumormill_scenario::preset::{Stage, StageFigure};
use rumormill_scenario::values::format;
use std::time::Duration;

type Points<'a> = &'a [(Duration, u64)];

/// The axis of a share ends at multiples of this many parts per million.
const SHARE_STEP: u64 = 50_000;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, figure: StageFigure, beside: Option<StageFigure>) {
    let (theme, snapshot, now) = (ctx.theme, ctx.snapshot, ctx.snapshot.clock.elapsed);
    let inside = frame(ctx, area, "Over time", "");
    let own = if figure == StageFigure::AdversaryShare { theme.bad } else { theme.warn };
    // Beside it, blue is the color of the honest nodes.
    let other = if beside == Some(StageFigure::AdversaryPower) { theme.text } else { theme.accent };
    // The figure is drawn last, on top of the other one.
    let styles = [other.not_bold(), own.not_bold()];
    let curves = [beside, Some(figure)].map(|figure| snapshot.curves.get(&figure?).map(|curve| curve.points()));
    let Some((lowest, highest)) = range(curves.into_iter().flatten(), figure.is_share(), now) else {
        return ctx.placeholder(inside, "nothing is measured yet");
    };
    let name = subject(ctx, stage).map_or("", |node| &node.name);
    let entries = [(Some(figure), 1), (beside, 0)].map(|(figure, rank): (Option<StageFigure>, usize)| {
        Some((figure?.label(name), figure?.format(curves[rank]?.last()?.1), rank))
    });
    let is_one_line =
        entries.iter().flatten().map(|(label, value, _)| width(label) + width(value) + 8).sum::<usize>() <= inside.width.into();
    let (legend, rest) = layout::top(inside, if is_one_line { 1 } else { 2 });
    let mut column = 0;
    for (row, (label, value, rank)) in entries.iter().flatten().enumerate() {
        let line = ctx.glyphs.set.choose(["╌╌", "──"], ["- ", "--"])[(*rank).max(theme.has_palette.into())];
        let mut writer = ctx.line(layout::row(legend, if is_one_line { 0 } else { row }));
        writer.column(column).put(line, styles[*rank]).skip(1).put(label, theme.text).skip(1).put(value, styles[*rank].bold());
        column += if is_one_line { width(label) + width(value) + 8 } else { 0 };
    }

    let labels = [highest, lowest].map(|value| figure.format(value));
    let (rest, times) = layout::bottom(rest, 1);
    let (axis, plot) = layout::left(rest, labels.iter().map(|label| width(label)).max().unwrap_or(0) as u16 + 2);
    for row in 0..usize::from(axis.height) {
        let label = [0, usize::from(axis.height) - 1].iter().position(|own| *own == row).map_or("", |end| &labels[end]);
        let line = ctx.glyphs.border.vertical_left;
        ctx.line(layout::row(axis, row))
            .right(usize::from(axis.width).saturating_sub(2), label, theme.label)
            .skip(1)
            .put(line, theme.border);
    }
    let end = format::minutes(now);
    ctx.line(times).skip(axis.width.into()).put("0:00", theme.label).end_at(width(&end)).put(&end, theme.label);

    let mut dots = Dots::new(plot);
    let (columns, rows) = dots.size();
    let x = |at: Duration| (at.div_duration_f64(now.max(Duration::from_secs(1))).min(1.0) * f64::from(columns - 1)) as i32;
    let share = |value: u64| (value.clamp(lowest, highest) - lowest) as f64 / (highest - lowest) as f64;
    let y = |value| ((1.0 - share(value)) * f64::from(rows - 1)).round() as i32;
    for (rank, points) in (0..).zip(curves).filter_map(|(rank, points)| Some((rank, points?))) {
        let ends = points.iter().skip(1).copied().chain(points.last().map(|(_, value)| (now, *value)));
        for ((at, value), (until, next)) in points.iter().copied().zip(ends) {
            // Without colors, the other curve is dashed.
            let keep = |x: i32, _| rank == 1 || theme.has_palette || x % 4 < 2;
            dots.line((x(at), y(value)), (x(until), y(value)), rank, keep);
            dots.line((x(until), y(value)), (x(until), y(next)), rank, keep);
        }
    }
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| styles[usize::from(rank)]);
}

/// The ends of the axis. A share jumps while it is that of few blocks, so its start does not count.
fn range<'a>(curves: impl Iterator<Item = Points<'a>>, is_share: bool, now: Duration) -> Option<(u64, u64)> {
    let from = if is_share { now / 8 } else { Duration::ZERO };
    let later = |points: Points<'a>| &points[points.partition_point(|(at, _)| *at <= from).saturating_sub(1)..];
    let values: Vec<u64> = curves.flat_map(later).map(|(_, value)| *value).collect();
    let (lowest, highest) = (*values.iter().min()?, *values.iter().max()?);
    let steps = ((lowest / SHARE_STEP).saturating_sub(1), (highest / SHARE_STEP + 2).min(1_000_000 / SHARE_STEP));
    Some(if is_share && steps.0 < steps.1 { (steps.0 * SHARE_STEP, steps.1 * SHARE_STEP) } else { (0, highest.max(1)) })
}
