//! Lines with a higher resolution than cells: two by four dots each, drawn as braille characters.
//! In ASCII, a character shows the slope.

use crate::style::glyphs::GlyphSet;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

/// The bit of each dot in a braille character, by row and column.
const BITS: [[u8; 2]; 4] = [[0x01, 0x08], [0x02, 0x10], [0x04, 0x20], [0x40, 0x80]];

#[derive(Clone, Copy, Default)]
struct Cell {
    bits: u8,
    /// The highest rank of the lines in this cell; it determines the style.
    rank: u8,
    slope: u8,
}

/// A canvas of Braille dots, two by four for each cell of an area.
pub(crate) struct Dots {
    area: Rect,
    cells: Vec<Cell>,
}

impl Dots {
    pub(crate) fn new(area: Rect) -> Self {
        Self {
            area,
            cells: vec![Cell::default(); usize::from(area.width) * usize::from(area.height)],
        }
    }

    /// Returns the canvas's width and height in dots.
    pub(crate) fn size(&self) -> (i32, i32) {
        (i32::from(self.area.width) * 2, i32::from(self.area.height) * 4)
    }

    fn set(&mut self, x: i32, y: i32, rank: u8, slope: u8) {
        let (width, height) = self.size();
        if x < 0 || y < 0 || x >= width || y >= height {
            return;
        }
        let cell = &mut self.cells[(y / 4 * i32::from(self.area.width) + x / 2) as usize];
        cell.bits |= BITS[(y % 4) as usize][(x % 2) as usize];
        if rank >= cell.rank {
            cell.rank = rank;
            cell.slope = slope;
        }
    }

    /// Draws a straight line between two dots. `keep` selects its dots by their coordinates.
    pub(crate) fn line(
        &mut self,
        from: (i32, i32),
        to: (i32, i32),
        rank: u8,
        keep: impl Fn(i32, i32) -> bool,
    ) {
        let width = to.0 - from.0;
        let height = to.1 - from.1;
        let steps = width.abs().max(height.abs());
        let slope = if width.abs() > height.abs() * 2 {
            b'-'
        } else if height.abs() > width.abs() * 2 {
            b'|'
        } else if (width > 0) == (height > 0) {
            b'\\'
        } else {
            b'/'
        };
        for step in 0..=steps {
            // Rounds to the nearest dot.
            let at = |start: i32, length: i32| {
                if steps == 0 {
                    start
                } else {
                    start + (length * step * 2 + steps * length.signum()) / (steps * 2)
                }
            };
            let x = at(from.0, width);
            let y = at(from.1, height);
            if keep(x, y) {
                self.set(x, y, rank, slope);
            }
        }
    }

    /// Writes the dots into a buffer. `style` returns the style of a rank.
    pub(crate) fn paint(&self, buf: &mut Buffer, set: GlyphSet, style: impl Fn(u8) -> Style) {
        for (cell, position) in
            self.cells.iter().zip(self.area.positions()).filter(|(cell, _)| cell.bits != 0)
        {
            if let Some(target) = buf.cell_mut(position) {
                target.set_char(match set {
                    GlyphSet::Unicode => {
                        char::from_u32(0x2800 + u32::from(cell.bits)).unwrap_or(' ')
                    }
                    GlyphSet::Ascii => char::from(cell.slope),
                });
                target.set_style(style(cell.rank));
            }
        }
    }
}
