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
    /// The value as text.
    pub text: String,
    pub style: Style,
}

/// The cells of a bar for a part of a whole that has so many columns. A part above zero is always visible.
pub(super) fn filled(ctx: &RenderContext<'_>, part: u64, whole: u64, columns: usize) -> String {
    let cells = (part.min(whole) as f64 / whole.max(1) as f64 * columns as f64).round() as usize;
    // A full block would merge with the bar in the next row.
    if cells == 0 && part > 0 {
        ctx.glyphs.set.choose("▖", ":").to_owned()
    } else {
        ctx.glyphs.set.choose("▆", "#").repeat(cells)
    }
}

/// Draws a bar in every `step`th row, between its label and its value.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, bars: &[Bar], step: usize) {
    let widest = |text: fn(&Bar) -> &str| bars.iter().map(|bar| width(text(bar))).max().unwrap_or(0) + 1;
    let (labels, theme) = (widest(|bar| &bar.label), ctx.theme);
    let columns = usize::from(area.width).saturating_sub(labels + widest(|bar| &bar.text));
    let highest = bars.iter().map(|bar| bar.value).max().unwrap_or(0);
    for (row, bar) in bars.iter().enumerate() {
        let cells = filled(ctx, bar.value, highest, columns);
        let mut writer = ctx.line(layout::row(area, row * step));
        writer
            .left(labels, &bar.label, theme.text)
            .put(&cells, bar.style)
            .skip((!cells.is_empty()).into())
            .put(&bar.text, theme.title);
    }
}

/// The color for a rank, of which neighbors differ.
pub(super) fn numbered(ctx: &RenderContext<'_>, rank: usize) -> Style {
    if ctx.theme.has_palette { ctx.theme.tint(Tint::Numbered(rank)) } else { ctx.theme.accent }
}

/// What a stream is called by its block time, and its color.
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
