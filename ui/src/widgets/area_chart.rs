//! Charts as filled areas, with eight steps in each row.

use crate::canvas::layout;
use crate::canvas::line_writer::EIGHTHS;
use crate::state::RenderContext;
use crate::style::glyphs::GlyphSet;
use ratatui::layout::Rect;
use ratatui::style::Style;

/// The side of its baseline that a chart is on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Above,
    Below,
}

/// Draws a column for each value, the last one at the right edge. `max` fills the area, and a value
/// above zero is always visible.
pub(crate) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    values: &[u64],
    max: u64,
    side: Side,
    style: Style,
) {
    let rows = usize::from(area.height);
    let set = ctx.glyphs.set;
    let eighths = |value: u64| {
        (u128::from(value.min(max)) * 8 * rows as u128).div_ceil(max.max(1).into()) as usize
    };
    if side == Side::Above {
        let baseline = set.choose(EIGHTHS[0], "_").repeat(area.width.into());
        let style = ctx.theme.border;
        ctx.line(layout::bottom(area, 1).1).put(&baseline, style);
    }
    for row in 0..rows {
        let mut writer =
            ctx.line(layout::row(area, if side == Side::Above { rows - 1 - row } else { row }));
        writer.end_at(values.len());
        for value in values {
            match (eighths(*value).saturating_sub(8 * row).min(8), side) {
                (0, _) => writer.skip(1),
                (5.., _) if set == GlyphSet::Ascii => writer.put("#", style),
                _ if set == GlyphSet::Ascii => {
                    writer.put(if side == Side::Above { "." } else { "'" }, style)
                }
                // Common fonts have no eighths that hang from the top, so the empty part is drawn
                // in reverse.
                (filled @ 1..8, Side::Below) => writer.put(EIGHTHS[7 - filled], style.reversed()),
                (filled, _) => writer.put(EIGHTHS[filled - 1], style),
            };
        }
    }
}
