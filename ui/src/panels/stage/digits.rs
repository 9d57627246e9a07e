//! Numbers that are three rows high, to be read from the back of a room.

use crate::canvas::layout;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;

pub(super) const ROWS: u16 = 3;

const DIGITS: [[&str; ROWS as usize]; 10] = [
    ["┏━┓", "┃ ┃", "┗━┛"],
    ["╺┓ ", " ┃ ", "╺┻╸"],
    ["╺━┓", "┏━┛", "┗━╸"],
    ["╺━┓", " ━┫", "╺━┛"],
    ["╻ ╻", "┗━┫", "  ╹"],
    ["┏━╸", "┗━┓", "╺━┛"],
    ["┏━╸", "┣━┓", "┗━┛"],
    ["╺━┓", "  ┃", "  ╹"],
    ["┏━┓", "┣━┫", "┗━┛"],
    ["┏━┓", "┗━┫", "╺━┛"],
];

/// Draws the number at the start of a text in large digits, and the rest, such as a unit, as usual.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, text: &str, style: Style) {
    let is_part = |character: char| character.is_ascii_digit() || ".,".contains(character);
    let (number, rest) = text.split_at(text.find(|character| !is_part(character)).unwrap_or(text.len()));
    for (line, row) in layout::rows(area, 0..usize::from(ROWS)) {
        let (mut writer, is_last) = (ctx.line(line), row + 1 == usize::from(ROWS));
        for (at, character) in number.char_indices() {
            let other = if is_last { &number[at..=at] } else { " " };
            writer.put(character.to_digit(10).map_or(other, |digit| DIGITS[digit as usize][row]), style.bold());
        }
        if is_last {
            writer.skip(1).put(rest.trim_start(), style.bold());
        }
    }
}
