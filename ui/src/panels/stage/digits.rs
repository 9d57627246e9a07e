//! Large numbers, to be read from the back of a room.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use font8x8::legacy::BASIC_LEGACY;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::pixel::QUADRANTS;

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

    /// Two bits for the left and the right quadrant that a row of pixels fills in a column of cells.
    const fn half_cell(self, pixels: u8, column: u16) -> u8 {
        match self {
            Self::Wide => (pixels >> column & 1) * 0b11,
            Self::Narrow => pixels >> (2 * column) & 0b11,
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

    let mut rest = area;
    for character in number.chars() {
        let cell;
        (cell, rest) = layout::left(rest, digits.advance(character));
        match character {
            '.' => _ = ctx.line(layout::bottom(cell, 1).1).put("▀", style),
            ',' => _ = ctx.line(layout::bottom(cell, 1).1).put("▞", style),
            // The font's zero has a slash, which makes it look like an eight.
            '0' => draw_glyph(ctx.buf, cell, 'O', digits, style),
            digit => draw_glyph(ctx.buf, cell, digit, digits, style),
        }
    }
    ctx.line(layout::bottom(rest, 1).1).skip(1).put(unit, style.bold());
    ctx.transcript.push((area, text.to_owned()));
}

/// Draws an ASCII character of 8 by 8 pixels. A cell shows two rows of pixels, and one or two columns.
fn draw_glyph(buf: &mut Buffer, area: Rect, character: char, digits: DigitWidth, style: Style) {
    let glyph = BASIC_LEGACY[character as usize];
    for position in area.positions() {
        let column = position.x - area.x;
        let row = 2 * usize::from(position.y - area.y);
        let upper = digits.half_cell(glyph[row], column);
        let lower = digits.half_cell(glyph[row + 1], column);
        buf[position].set_char(QUADRANTS[usize::from(upper | lower << 2)]).set_style(style);
    }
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
