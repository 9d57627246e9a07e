//! Large numbers, to be read from the back of a room.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::Widget as _;
use tui_big_text::{BigText, PixelSize};

pub(super) const ROWS: u16 = 4;
/// Columns of a decimal point or a comma. The font would make them as wide as a digit.
const SEPARATOR: u16 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DigitWidth {
    Wide,
    Narrow,
}

impl DigitWidth {
    /// The widest digits with which a text fits.
    pub(super) fn fitting(text: &str, columns: u16) -> Option<Self> {
        [Self::Wide, Self::Narrow].into_iter().find(|digits| digits.columns(text) <= columns.into())
    }

    fn columns(self, text: &str) -> usize {
        let (number, unit) = split(text);
        number.chars().map(|character| usize::from(self.advance(character))).sum::<usize>() + width(unit) + 1
    }

    const fn advance(self, character: char) -> u16 {
        match self {
            _ if !character.is_ascii_digit() => SEPARATOR,
            Self::Wide => 8,
            Self::Narrow => 4,
        }
    }
}

/// The number at the start of a text, and the rest.
fn split(text: &str) -> (&str, &str) {
    let is_part = |character: char| character.is_ascii_digit() || ".,".contains(character);
    let (number, rest) = text.split_at(text.find(|character| !is_part(character)).unwrap_or(text.len()));
    (number, rest.trim_start())
}

/// Draws the number at the start of a text in large digits, and the rest, such as a unit, as usual.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, text: &str, digits: DigitWidth, style: Style) {
    let area = layout::top(area, ROWS).0.intersection(ctx.buf.area);
    let (number, unit) = split(text);
    let pixels = if digits == DigitWidth::Wide { PixelSize::HalfHeight } else { PixelSize::Quadrant };

    let mut rest = area;
    for character in number.chars() {
        let cell;
        (cell, rest) = layout::left(rest, digits.advance(character));
        match character {
            '.' => _ = ctx.line(layout::bottom(cell, 1).1).put("▀", style),
            ',' => _ = ctx.line(layout::bottom(cell, 1).1).put("▞", style),
            digit => {
                // The font's zero has a slash, which makes it look like an eight.
                let glyph = if digit == '0' { 'O' } else { digit }.to_string();
                BigText::builder().pixel_size(pixels).style(style).lines([glyph.into()]).build().render(cell, ctx.buf);
            }
        }
    }
    ctx.line(layout::bottom(rest, 1).1).skip(1).put(unit, style.bold());
    ctx.transcript.push((area, text.to_owned()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_are_as_wide_as_their_area_allows() {
        let fitting = [30, 29, 18, 17].map(|columns| DigitWidth::fitting("1.25 ms", columns - 1));
        assert_eq!(fitting, [Some(DigitWidth::Wide), Some(DigitWidth::Narrow), Some(DigitWidth::Narrow), None]);
    }
}
