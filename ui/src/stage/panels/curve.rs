//! A line chart of a metric over time, optionally beside a second one.

use super::figures::with_caption;
use super::{frame, subject};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::style::glyphs::GlyphSet;
use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::Line;
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Widget as _};
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{MentionTarget, Stage, StageFigure};
use rumormill_scenario::values::format;
use std::time::Duration;

type Points<'a> = &'a [(Duration, u64)];

/// The step, in parts per million, to which the bounds of a percentage axis are rounded.
const SHARE_STEP: u64 = 50_000;
/// The first `1 / SETTLING` of a run is ignored when scaling a percentage axis, because a
/// percentage fluctuates while it's based on few blocks.
const SETTLING: u32 = 8;
/// The columns that a legend entry takes in addition to its label and its value.
const LEGEND_SPACING: usize = 8;
/// The distance in columns between the dots of a curve that has no color of its own.
const DOT_SPACING: u16 = 2;

struct Series<'a> {
    figure: StageFigure,
    points: Points<'a>,
    /// The present value, and its text for the legend. It's `None` while the figure is unknown, as
    /// a rate is while open cases could change it much.
    value: Option<(u64, String)>,
    style: Style,
    is_dotted: bool,
}

impl Series<'_> {
    /// Returns the width in columns of this curve's legend entry. `name` is that of the node that
    /// the story is about.
    fn legend_columns(&self, name: &str) -> usize {
        let value = self.value.as_ref().map_or("", |(_, text)| text);
        width(&self.figure.label(name)) + width(value) + LEGEND_SPACING
    }
}

/// The values and the time that a chart covers.
#[derive(Debug, PartialEq, Eq)]
struct Bounds {
    lowest: u64,
    highest: u64,
    end: Duration,
}

impl Bounds {
    /// Computes the axis bounds that cover the curves, or returns `None` if they have no points.
    fn new<'a>(
        curves: impl Iterator<Item = Points<'a>>,
        is_share: bool,
        now: Duration,
    ) -> Option<Self> {
        // The axis covers each curve from the value that holds at `from`.
        let from = if is_share { now / SETTLING } else { Duration::ZERO };
        let later = |points: Points<'a>| {
            &points[points.partition_point(|(at, _)| *at <= from).saturating_sub(1)..]
        };
        let values: Vec<u64> = curves.flat_map(later).map(|(_, value)| *value).collect();
        let lowest = *values.iter().min()?;
        let highest = *values.iter().max()?;

        let end = now.max(Duration::from_secs(1));

        // A share is rounded outward to whole steps, with one more as a margin on each side.
        let first_step = (lowest / SHARE_STEP).saturating_sub(1);
        let last_step = (highest / SHARE_STEP + 2).min(1_000_000 / SHARE_STEP);
        if is_share && first_step < last_step {
            return Some(Self {
                lowest: first_step * SHARE_STEP,
                highest: last_step * SHARE_STEP,
                end,
            });
        }
        Some(Self { lowest: 0, highest: highest.max(1), end })
    }

    /// Converts a sample to chart coordinates. A value beyond the axis isn't clamped, so that its
    /// curve leaves the chart instead of running along the edge.
    fn point(&self, at: Duration, value: u64) -> (f64, f64) {
        (at.min(self.end).as_secs_f64(), value as f64)
    }

    /// Returns the corner points of a step curve, in which each value holds until the next one.
    fn staircase(&self, points: Points<'_>) -> Vec<(f64, f64)> {
        let ends = points.iter().skip(1).map(|(at, _)| *at).chain([self.end]);
        points
            .iter()
            .zip(ends)
            .flat_map(|(&(at, value), until)| [self.point(at, value), self.point(until, value)])
            .collect()
    }

    /// Samples a curve at evenly spaced times, for drawing it as dots.
    fn samples(&self, points: Points<'_>, dots: u32) -> Vec<(f64, f64)> {
        let mut samples = Vec::new();
        for dot in 0..=dots {
            let at = self.end / dots * dot;
            if let Some((_, value)) = points.iter().rfind(|(since, _)| *since <= at) {
                samples.push(self.point(at, *value));
            }
        }
        samples
    }
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    stage: &Stage,
    figure: StageFigure,
    beside: Option<StageFigure>,
) {
    let inside = frame(ctx, area, "Over time", "");
    let all = series(ctx, stage, figure, beside);
    let Some(bounds) = Bounds::new(
        all.iter().map(|series| series.points),
        figure.is_share(),
        ctx.snapshot.clock.elapsed,
    ) else {
        return ctx.placeholder(inside, "nothing measured yet");
    };

    let plot = draw_legend(ctx, inside, stage, &all).intersection(ctx.buf.area);
    draw_chart(ctx, plot, &all, &bounds);
}

/// Returns the curves to draw, with their styles: that of `figure` first, and then that of
/// `beside`.
fn series<'a>(
    ctx: &RenderContext<'a>,
    stage: &Stage,
    figure: StageFigure,
    beside: Option<StageFigure>,
) -> Vec<Series<'a>> {
    let theme = ctx.theme;
    let is_hostile = match figure {
        StageFigure::Number(Figure::SelectedHeight) => {
            subject(ctx, stage).is_some_and(|node| node.adversary.is_some())
        }
        _ => figure == StageFigure::Number(Figure::AdversaryShare),
    };
    let own = if is_hostile { theme.bad } else { theme.warn };
    // The second curve is blue, the color of the honest nodes, unless it shows the adversaries'
    // power.
    let other = if beside == Some(StageFigure::Number(Figure::AdversaryPower)) {
        theme.text
    } else {
        theme.accent
    };

    let mut all = Vec::new();
    for (figure, style, is_dotted) in
        [(Some(figure), own, false), (beside, other, !theme.has_palette)]
    {
        if let Some((figure, curve)) =
            figure.and_then(|figure| ctx.snapshot.curves.get_key_value(&figure))
        {
            all.push(Series {
                figure: *figure,
                points: curve.points(),
                value: stage
                    .numbers
                    .get(figure)
                    .map(|&value| (value, with_caption(stage, *figure, 0, value))),
                style: style.not_bold(),
                is_dotted,
            });
        }
    }
    all
}

/// Names each curve with its present value, on one row if they fit. Returns the area below.
fn draw_legend(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, all: &[Series<'_>]) -> Rect {
    let name = subject(ctx, stage).map_or("", |node| &node.name);
    let columns: usize = all.iter().map(|series| series.legend_columns(name)).sum();
    let is_one_row = columns <= area.width.into();
    let (mut rest, below) = layout::top(area, if is_one_row { 1 } else { all.len() as u16 });

    for series in all {
        let entry;
        (entry, rest) = if is_one_row {
            layout::left(rest, series.legend_columns(name) as u16)
        } else {
            layout::top(rest, 1)
        };
        draw_legend_entry(ctx, entry, series, name);
    }
    below
}

fn draw_legend_entry(ctx: &mut RenderContext<'_>, area: Rect, series: &Series<'_>, name: &str) {
    let line = if series.is_dotted {
        ctx.glyphs.set.choose("·· ", ".. ")
    } else {
        ctx.glyphs.set.choose("── ", "** ")
    };
    let label = series.figure.label(name);
    let (sample, rest) = layout::left(area, width(line) as u16);
    ctx.line(sample).put(line, series.style);
    ctx.put_spotted(rest, &label, ctx.theme.text);

    if let Some((value, text)) = &series.value {
        let style = ctx.spot(&MentionTarget::of_figure(series.figure, *value), series.style.bold());
        ctx.line(rest).skip(width(&label) + 1).put(text, style);
    }
}

fn chart<'a>(
    ctx: &RenderContext<'_>,
    series: &Series<'_>,
    data: &'a [(f64, f64)],
    bounds: &Bounds,
) -> Chart<'a> {
    let theme = ctx.theme;
    let (kind, ascii) =
        if series.is_dotted { (GraphType::Scatter, '.') } else { (GraphType::Line, '*') };
    let marker = ctx.glyphs.set.choose(Marker::Braille, Marker::Custom(ascii));
    let dataset = Dataset::default().data(data).graph_type(kind).marker(marker).style(series.style);

    let axis = Axis::default().style(theme.border);
    let times =
        [Duration::ZERO, bounds.end].map(|time| Line::styled(format::minutes(time), theme.label));
    let values = [bounds.lowest, bounds.highest]
        .map(|value| Line::styled(series.figure.format(value), theme.label));
    let x_axis = axis.clone().bounds([0.0, bounds.end.as_secs_f64()]).labels(times);
    let y_axis = axis
        .bounds([bounds.lowest as f64, bounds.highest as f64])
        .labels(values)
        .labels_alignment(Alignment::Right);
    Chart::new(vec![dataset]).x_axis(x_axis).y_axis(y_axis)
}

/// Merges a layer into a picture. Where both have a curve, they alternate by column, so that
/// neither hides the other.
fn interleave(picture: &mut Buffer, layer: &Buffer) {
    for position in layer.area.positions() {
        let is_free = picture[position].symbol() == " ";
        if layer[position].symbol() != " " && (is_free || position.x.is_multiple_of(2)) {
            picture[position] = layer[position].clone();
        }
    }
}

fn draw_chart(ctx: &mut RenderContext<'_>, area: Rect, all: &[Series<'_>], bounds: &Bounds) {
    let set = ctx.glyphs.set;
    for series in all {
        let dots = u32::from(area.width / DOT_SPACING).max(1);
        let data = if series.is_dotted {
            bounds.samples(series.points, dots)
        } else {
            bounds.staircase(series.points)
        };
        let mut layer = Buffer::empty(area);
        chart(ctx, series, &data, bounds).render(area, &mut layer);
        interleave(ctx.buf, &layer);
    }

    if set == GlyphSet::Ascii {
        // The axes are converted to ASCII afterwards, because a chart has no setting for their
        // lines.
        for position in area.positions() {
            let cell = &mut ctx.buf[position];
            if let Some((_, ascii)) = [("│", "|"), ("─", "-"), ("└", "+")]
                .into_iter()
                .find(|(line, _)| *line == cell.symbol())
            {
                cell.set_symbol(ascii);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points(values: &[(u64, u64)]) -> Vec<(Duration, u64)> {
        values.iter().map(|(second, value)| (Duration::from_secs(*second), *value)).collect()
    }

    #[test]
    fn count_starts_at_zero_and_holds_each_value_until_the_next() {
        let points = points(&[(1, 5), (4, 7)]);
        let bounds =
            Bounds::new([&points[..]].into_iter(), false, Duration::from_secs(10)).unwrap();
        assert_eq!((bounds.lowest, bounds.highest), (0, 7));
        assert_eq!(bounds.staircase(&points), [(1.0, 5.0), (4.0, 5.0), (4.0, 7.0), (10.0, 7.0)]);
    }

    #[test]
    fn axis_of_a_share_ignores_its_wild_start() {
        let points = points(&[(1, 1_000_000), (5, 330_000), (60, 390_000)]);
        let bounds = Bounds::new([&points[..]].into_iter(), true, Duration::from_secs(80)).unwrap();
        assert_eq!((bounds.lowest, bounds.highest), (250_000, 450_000));
        assert_eq!(bounds.staircase(&points)[0], (1.0, 1_000_000.0));
    }

    #[test]
    fn curves_that_coincide_take_turns() {
        let mut picture = Buffer::with_lines(["aaaa  "]);
        interleave(&mut picture, &Buffer::with_lines([" bbbbb"]));
        assert_eq!(picture, Buffer::with_lines(["aababb"]));
    }
}
