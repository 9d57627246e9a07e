//! Large numbers, to be read from the back of a room.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use font8x8::legacy::BASIC_LEGACY;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::pixel::QUADRANTS;

/// The width and the height of a character in the bitmap font, in pixels.
const PIXELS: u16 = 8;
/// The width of a decimal point or a comma, in pixels. The font would make them as wide as a digit.
const SEPARATOR_PIXELS: u16 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DigitSize {
    /// The size of ordinary terminal text, one cell per character.
    Text,
    Narrow,
    Wide,
    Tall,
    Huge,
}

impl DigitSize {
    pub(super) const LARGEST_FIRST: [Self; 5] =
        [Self::Huge, Self::Tall, Self::Wide, Self::Narrow, Self::Text];

    /// Returns the width and the height of a font pixel at this size, in half cells.
    const fn pixel(self) -> (u16, u16) {
        match self {
            Self::Text | Self::Narrow => (1, 1),
            Self::Wide => (2, 1),
            Self::Tall => (2, 2),
            Self::Huge => (4, 2),
        }
    }

    pub(super) const fn rows(self) -> u16 {
        match self {
            Self::Text => 1,
            _ => PIXELS * self.pixel().1 / 2,
        }
    }

    pub(super) fn columns(self, text: &str) -> usize {
        if self == Self::Text {
            return width(text);
        }

        let (number, unit) = split(text);
        let digits: usize =
            number.chars().map(|character| usize::from(self.advance(character))).sum();
        if unit.is_empty() { digits } else { digits + 1 + width(unit) }
    }

    /// Returns the size at which a character is drawn. A percent sign is smaller than its digits,
    /// where it can be.
    const fn of(self, character: char) -> Self {
        match (self, character) {
            (Self::Huge | Self::Tall, '%') => Self::Wide,
            _ => self,
        }
    }

    const fn advance(self, character: char) -> u16 {
        let pixels = if matches!(character, '.' | ',') { SEPARATOR_PIXELS } else { PIXELS };
        pixels * self.of(character).pixel().0 / 2
    }
}

/// Splits a text into the number at its start, and the rest.
fn split(text: &str) -> (&str, &str) {
    let end =
        text.find(|character: char| !character.is_ascii_digit() && !".,%".contains(character));
    let (number, rest) = text.split_at(end.unwrap_or(text.len()));
    (number, rest.trim_start())
}

/// Draws the number at the start of a text in large digits, and the rest, such as a unit, as usual.
pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    text: &str,
    size: DigitSize,
    style: Style,
) {
    if size == DigitSize::Text {
        ctx.line(area).put(text, style.bold());
        return;
    }

    let area = layout::top(area, size.rows()).0.intersection(ctx.buf.area);
    let (number, unit) = split(text);
    let mut rest = area;
    for character in number.chars() {
        let cell;
        (cell, rest) = layout::left(rest, size.advance(character));
        let own = size.of(character);
        draw_glyph(ctx.buf, layout::bottom(cell, own.rows()).1, glyph(character), own, style);
    }

    ctx.line(layout::bottom(rest, 1).1).skip(1).put(unit, style.bold());

    let columns = u16::try_from(size.columns(text)).unwrap_or(u16::MAX);
    ctx.transcript.push((layout::left(area, columns).0, text.to_owned()));
}

/// Draws an ASCII character, such as a hex digit, at the start of an area.
pub(super) fn draw_character(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    character: char,
    size: DigitSize,
    style: Style,
) {
    let cell = layout::left(layout::top(area, size.rows()).0, size.advance(character)).0;
    draw_glyph(ctx.buf, cell.intersection(ctx.buf.area), glyph(character), size, style);
}

/// Returns the bitmap of an ASCII character as eight rows, each with its leftmost pixel in the
/// lowest bit.
fn glyph(character: char) -> [u8; 8] {
    let mut rows = match character {
        '.' => BASIC_LEGACY[character as usize].map(|row| row >> 2),
        ',' => return BASIC_LEGACY[character as usize].map(|row| row >> 1),
        // A zero is drawn as the letter O, because the slash in the font's zero makes it look like
        // an eight.
        '0' => BASIC_LEGACY[usize::from(b'O')],
        _ => BASIC_LEGACY[character as usize],
    };
    // The font's empty last row moves to the top, where it keeps a number apart from its label.
    rows.rotate_right(1);
    rows
}

fn draw_glyph(buf: &mut Buffer, area: Rect, glyph: [u8; 8], size: DigitSize, style: Style) {
    let (pixel_width, pixel_height) = size.pixel();
    for position in area.positions() {
        let mut quadrants = 0;
        for (bit, (right, down)) in [(0, 0), (1, 0), (0, 1), (1, 1)].into_iter().enumerate() {
            let column = (2 * (position.x - area.x) + right) / pixel_width;
            let row = (2 * (position.y - area.y) + down) / pixel_height;
            quadrants |= (glyph[usize::from(row)] >> column & 1) << bit;
        }
        buf[position].set_char(QUADRANTS[usize::from(quadrants)]).set_style(style);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_stays_text_at_every_size() {
        assert_eq!(
            DigitSize::LARGEST_FIRST.map(|size| size.columns("1.25 ms")),
            [59, 31, 31, 17, 7]
        );
        assert_eq!(DigitSize::LARGEST_FIRST.map(|size| size.columns("38%")), [40, 24, 24, 12, 3]);
    }
}
