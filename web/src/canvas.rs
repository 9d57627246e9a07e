//! The picture of the dashboard, as cells for a canvas.
//!
//! A changed cell has four numbers: its position from the top left, row by row; its foreground; its
//! background; and the bits of ratatui's `Modifier`. Color 0 is that of the page, 1 to 16 are the
//! colors of a terminal, 256 to 511 those of its palette, and from 2^24 on follow red, green and
//! blue.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Color;

/// The number that encodes the first of the 256 palette colors for the page's canvas.
const PALETTE: u32 = 0x100;
/// The offset that is added to a 24-bit RGB color to encode it for the page's canvas.
const RGB: u32 = 0x0100_0000;

#[derive(Default)]
pub(crate) struct CanvasBuffer {
    pub shown: Buffer,
    next: Buffer,
    /// The symbols of the cells that changed in the last draw, one per line.
    pub symbols: String,
}

impl CanvasBuffer {
    pub(crate) fn new(area: Rect) -> Self {
        Self { shown: Buffer::empty(area), next: Buffer::empty(area), symbols: String::new() }
    }

    /// Draws a frame with `draw`, and returns the cells that have changed, as four numbers each.
    pub(crate) fn draw(&mut self, draw: impl FnOnce(Rect, &mut Buffer)) -> Vec<u32> {
        let area = self.next.area;
        self.next.reset();
        draw(area, &mut self.next);
        self.symbols.clear();
        let mut cells = Vec::new();
        for (column, row, cell) in self.shown.diff(&self.next) {
            let position = u32::from(row) * u32::from(area.width) + u32::from(column);
            cells.extend([
                position,
                number(cell.fg),
                number(cell.bg),
                u32::from(cell.modifier.bits()),
            ]);
            self.symbols.push_str(cell.symbol());
            self.symbols.push('\n');
        }
        std::mem::swap(&mut self.shown, &mut self.next);
        cells
    }
}

fn number(color: Color) -> u32 {
    match color {
        Color::Reset => 0,
        Color::Black => 1,
        Color::Red => 2,
        Color::Green => 3,
        Color::Yellow => 4,
        Color::Blue => 5,
        Color::Magenta => 6,
        Color::Cyan => 7,
        Color::Gray => 8,
        Color::DarkGray => 9,
        Color::LightRed => 10,
        Color::LightGreen => 11,
        Color::LightYellow => 12,
        Color::LightBlue => 13,
        Color::LightMagenta => 14,
        Color::LightCyan => 15,
        Color::White => 16,
        Color::Indexed(index) => PALETTE + u32::from(index),
        Color::Rgb(red, green, blue) => RGB + u32::from_be_bytes([0, red, green, blue]),
    }
}
