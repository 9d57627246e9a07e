//! The answer of a lesson: each figure before and after the change, the first one in large digits,
//! and the student's prediction.

use super::bars::{self, Bar};
use super::digits::{self, DigitSize};
use super::figures::with_caption;
use super::{frame, subject};
use crate::canvas::layout;
use crate::state::RenderContext;
use crate::style::glyphs::GlyphSet;
use ratatui::layout::Rect;
use rumormill_scenario::preset::{Comparison, Stage, StageFigure};

/// The minimum height in rows of a metric in the comparison: its label, and a bar for each run.
const FIGURE_ROWS: u16 = 3;
const MAX_GAP: u16 = 2;
/// The width in columns of the arrow between a metric's large before and after values.
const ARROW: u16 = 9;

/// The layout of a lesson's before-and-after comparison.
#[derive(Debug)]
struct AnswerLayout {
    /// The digit size of the first metric's values. With [`DigitSize::Text`], the metric shows only
    /// its bars, without large numbers.
    digits: DigitSize,
    /// The rows from one bar to the next.
    step: u16,
    cells: Vec<Rect>,
}

impl AnswerLayout {
    /// Lays out `count` metrics in an area. Spare rows go to the large digits first, then to the
    /// gaps, and then to the bars. `texts` are the values of the first metric, if they can be
    /// large.
    fn new(count: u16, texts: Option<&[String; 2]>, area: Rect) -> Self {
        let mut spare = area.height.saturating_sub(count * FIGURE_ROWS);
        let digits = texts.map_or(DigitSize::Text, |texts| digit_size(texts, area.width, spare));
        spare -= digit_rows(digits);

        let gaps = count.saturating_sub(1);
        let for_bars = spare.saturating_sub(gaps) / count.max(1);
        let step = (1..=bars::MAX_STEP)
            .rfind(|step| bar_rows(*step) <= bar_rows(1) + for_bars)
            .unwrap_or(1);
        spare -= count * (bar_rows(step) - bar_rows(1));
        let gap = (spare / gaps.max(1)).min(MAX_GAP);

        let mut cells = Vec::new();
        let mut rest = area;
        for position in 0..count {
            let large = if position == 0 { digit_rows(digits) } else { 0 };
            let (cell, below) = layout::top(rest, 1 + large + bar_rows(step));
            cells.push(cell);
            rest = layout::top(below, gap).1;
        }
        Self { digits, step, cells }
    }
}

/// Returns the largest digit size at which a metric's before and after values fit side by side.
fn digit_size([before, after]: &[String; 2], columns: u16, rows: u16) -> DigitSize {
    let mut sizes = DigitSize::LARGEST_FIRST.into_iter();
    let fitting = sizes.find(|size| {
        size.rows() <= rows
            && size.columns(before) + usize::from(ARROW) + size.columns(after) <= columns.into()
    });
    fitting.unwrap_or(DigitSize::Text)
}

fn digit_rows(size: DigitSize) -> u16 {
    if size == DigitSize::Text { 0 } else { size.rows() }
}

/// Returns the number of rows that two bars take, `step` rows apart. The second one needs no gap
/// below it.
fn bar_rows(step: u16) -> u16 {
    (2 * step - 1).max(2)
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    stage: &Stage,
    comparison: &Comparison,
) {
    let theme = ctx.theme;
    let mut inside = frame(ctx, area, "Before and after", &comparison.change);
    if !comparison.prediction.is_empty() {
        ctx.line(inside)
            .put("You predicted: ", theme.text)
            .put(&comparison.prediction, theme.title);
        inside = layout::top(inside, 2).1;
    }

    let large = match comparison.figures.first() {
        Some(&(figure, [Some(before), Some(after)])) if ctx.glyphs.set == GlyphSet::Unicode => {
            Some([figure.format(before), figure.format(after)])
        }
        _ => None,
    };
    let place = AnswerLayout::new(comparison.figures.len() as u16, large.as_ref(), inside);

    let name = subject(ctx, stage).map_or("", |node| &node.name);
    for (position, (&(figure, [before, after]), cell)) in
        comparison.figures.iter().zip(place.cells).enumerate()
    {
        let (head, mut body) = layout::top(cell, 1);
        ctx.put_spotted(head, &figure.label(name), theme.title);

        if position == 0
            && place.digits != DigitSize::Text
            && let Some(texts) = &large
        {
            draw_change(ctx, body, texts, place.digits);
            body = layout::top(body, place.digits.rows()).1;
        }

        let before = Bar { style: theme.label, ..bar(ctx, stage, 0, figure, before) };
        let after = bar(ctx, stage, 1, figure, after);
        bars::draw(ctx, body, &[before, after], place.step.into());
    }
}

/// Draws a metric's before and after values in large digits, with an arrow between them.
fn draw_change(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    [before, after]: &[String; 2],
    size: DigitSize,
) {
    let theme = ctx.theme;
    let (left, rest) = layout::left(area, size.columns(before) as u16);
    let (arrow, right) = layout::left(rest, ARROW);

    digits::draw(ctx, left, before, size, theme.label);
    ctx.line(layout::row(arrow, usize::from(size.rows() / 2 - 1))).put("  ───→", theme.title);
    digits::draw(ctx, right, after, size, theme.accent);
}

/// Returns the bar of a metric in the first (0) or the second (1) run.
fn bar(
    ctx: &RenderContext<'_>,
    stage: &Stage,
    run: usize,
    figure: StageFigure,
    value: Option<u64>,
) -> Bar {
    let text = match value {
        Some(value) => with_caption(stage, figure, run, value),
        None => "not measured".to_owned(),
    };
    let label = ["before", "after"][run].to_owned();
    Bar { label, value: value.unwrap_or(0), text, style: ctx.theme.accent }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(count: u16, columns: u16, rows: u16) -> AnswerLayout {
        AnswerLayout::new(
            count,
            Some(&["55%", "31%"].map(str::to_owned)),
            Rect::new(0, 0, columns, rows),
        )
    }

    #[test]
    fn digits_and_gaps_give_way_before_any_figure_is_cut_off() {
        let tight = place(3, 76, 9);
        assert_eq!(tight.digits, DigitSize::Text);
        assert_eq!(tight.cells, [0, 3, 6].map(|top| Rect::new(0, top, 76, 3)));
    }

    #[test]
    fn digits_and_bars_grow_to_fill_the_panel() {
        let small = place(2, 76, 14);
        assert_eq!((small.digits, small.step), (DigitSize::Tall, 1));

        let large = place(2, 124, 26);
        assert_eq!((large.digits, large.step), (DigitSize::Huge, bars::MAX_STEP));
        assert_eq!(large.cells[1].bottom(), 26);
    }
}
