//! Thick bars, and the colors of fees and of streams.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::style::theme::Tint;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::Stage;

pub(super) struct Bar {
    pub label: String,
    pub value: u64,
    /// The bar's value, formatted for display.
    pub text: String,
    pub style: Style,
}

/// Returns the filled cells of a bar that shows `part` of `whole`, where the whole takes `columns`.
/// A part above zero is always visible.
pub(super) fn filled(ctx: &RenderContext<'_>, part: u64, whole: u64, columns: usize) -> String {
    let cells = (part.min(whole) as f64 / whole.max(1) as f64 * columns as f64).round() as usize;
    // Bars use lower blocks, because full ones would merge with the bar in the next row.
    if cells == 0 && part > 0 {
        ctx.glyphs.set.choose("▖", ":").to_owned()
    } else {
        ctx.glyphs.set.choose("▆", "#").repeat(cells)
    }
}

/// The most rows that one bar of a bar chart takes, including the gap below it.
pub(super) const MAX_STEP: u16 = 4;

/// Returns the number of rows from one bar to the next, so that `count` bars fill `rows`. The last
/// one needs no gap.
pub(super) fn step(rows: u16, count: usize) -> usize {
    (usize::from(rows + 1) / count.max(1)).clamp(1, MAX_STEP.into())
}

/// Draws a bar chart with a bar every `step` rows, each between its label and its value. The bars
/// are as thick as `step` allows.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, bars: &[Bar], step: usize) {
    let theme = ctx.theme;
    let label_columns = bars.iter().map(|bar| width(&bar.label) + 1).max().unwrap_or(0);
    let value_columns = bars.iter().map(|bar| width(&bar.text) + 1).max().unwrap_or(0);
    let (labels, rest) = layout::left(area, label_columns as u16);
    let columns = usize::from(rest.width).saturating_sub(value_columns);
    let highest = bars.iter().map(|bar| bar.value).max().unwrap_or(0);
    let thickness = step.saturating_sub(1).max(1);

    for (position, bar) in bars.iter().enumerate() {
        let top = position * step;
        let mut cells = filled(ctx, bar.value, highest, columns);
        if thickness > 1 {
            cells = cells.replace('▆', "█").replace('▖', "▌");
        }
        for row in top..top + thickness {
            ctx.line(layout::row(rest, row)).put(&cells, bar.style);
        }

        let middle = top + (thickness - 1) / 2;
        let before_value = width(&cells) + usize::from(!cells.is_empty());
        ctx.put_spotted(layout::row(labels, middle), &bar.label, theme.text);
        ctx.put_spotted(
            layout::row(layout::left(rest, before_value as u16).1, middle),
            &bar.text,
            theme.title,
        );
    }
}

/// Returns the palette color for an index, such that adjacent indices differ.
pub(super) fn numbered(ctx: &RenderContext<'_>, rank: usize) -> Style {
    if ctx.theme.has_palette { ctx.theme.tint(Tint::Numbered(rank)) } else { ctx.theme.accent }
}

/// Returns the name of a block stream ("slow", "medium" or "fast", by its block time) and its
/// color.
pub(super) fn stream(ctx: &RenderContext<'_>, stage: &Stage, stream: u8) -> (&'static str, Style) {
    let own = stage.streams.get(usize::from(stream));
    let rank = stage.streams.iter().filter(|time| Some(*time) > own).count();
    let name = match rank {
        0 => "slow",
        _ if rank + 1 == stage.streams.len() => "fast",
        _ => "medium",
    };
    (name, numbered(ctx, [2, 1, 0, 4][rank % 4]))
}
