//! Writes text, bars and sparklines into a row of a buffer, from left to right and never outside
//! its area.
//!
//! Names, user agents and reasons come from untrusted peers. Control characters in them do not
//! reach the terminal, and wide characters do not shift columns.

use crate::style::glyphs::Glyphs;
use ratatui::buffer::{Buffer, CellWidth as _};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::values::is_unprintable;
use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};
use unicode_segmentation::UnicodeSegmentation as _;

/// Returns whether a character is left out when text is drawn. That applies to unprintable
/// characters, and to those that join or restyle their neighbors: terminals disagree about the
/// width of the result, which would shift columns. An emoji is therefore drawn in its plain form.
fn is_omitted(character: char) -> bool {
    let is_joiner = matches!(character, '\u{200c}' | '\u{200d}');
    let is_variation_selector =
        matches!(character, '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}');
    let is_skin_tone = matches!(character, '\u{1f3fb}'..='\u{1f3ff}');
    let is_keycap = character == '\u{20e3}';
    let is_flag_tag = matches!(character, '\u{e0020}'..='\u{e007f}');
    is_unprintable(character)
        || is_joiner
        || is_variation_selector
        || is_skin_tone
        || is_keycap
        || is_flag_tag
}

/// Returns a text without the characters that are never drawn.
fn visible(text: &str) -> Cow<'_, str> {
    if text.contains(is_omitted) { text.replace(is_omitted, "").into() } else { text.into() }
}

/// Returns the number of columns that a text takes on the screen.
pub(crate) fn width(text: &str) -> usize {
    if text.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ') {
        return text.len();
    }
    // The buffer gives each grapheme its own cells, even where a font has a ligature for two.
    visible(text).graphemes(true).map(|grapheme| usize::from(grapheme.cell_width())).sum()
}

/// Shortens an IP address that is wider than `columns` by cutting off its beginning, which the
/// machines on one network share. Other names stay as they are.
pub(crate) fn fit_address<'a>(name: &'a str, columns: usize, ellipsis: &str) -> Cow<'a, str> {
    let is_address = name.parse::<SocketAddr>().is_ok() || name.parse::<IpAddr>().is_ok();
    if !is_address || width(name) <= columns {
        return name.into();
    }

    // Keep the longest ending that fits and has at least two parts, such as the host's last number
    // and the port. If there is none, drop the port, because the host tells more.
    let host = name
        .parse::<SocketAddr>()
        .map_or_else(|_| name.to_owned(), |address| address.ip().to_string());
    let room = columns.saturating_sub(width(ellipsis));
    let mut ends = name
        .match_indices(['.', ':'])
        .map(|(at, _)| &name[at + 1..])
        .filter(|end| end.contains(['.', ':']));
    match ends.find(|end| end.len() <= room) {
        Some(end) => format!("{ellipsis}{end}").into(),
        None => format!("{ellipsis}{}", last_columns(&host, room)).into(),
    }
}

/// Returns the longest suffix of a text that fits into `columns`.
pub(crate) fn last_columns(text: &str, columns: usize) -> &str {
    let mut used = 0;
    for (byte, grapheme) in text.grapheme_indices(true).rev() {
        used += width(grapheme);
        if used > columns {
            return &text[byte + grapheme.len()..];
        }
    }
    text
}

/// Returns whether the word after a space is a unit that belongs to the number before it, as in
/// `14 s`.
fn is_before_unit(text: &str, space: usize) -> bool {
    let unit =
        text[space + 1..].split(' ').next().unwrap_or_default().trim_end_matches(['.', ',', ';']);
    unit.len() <= 2 && text[..space].ends_with(|character: char| character.is_ascii_digit())
}

/// Breaks a text into lines at its spaces. Words longer than a line are split.
pub(crate) fn wrap(text: &str, columns: usize) -> Vec<&str> {
    let columns = columns.max(1);
    let mut lines = Vec::new();
    let mut rest = text.trim();
    while width(rest) > columns {
        let (line, after) = rest.split_at(first_line_end(rest, columns));
        lines.push(line.trim_end());
        rest = after.trim_start();
    }
    if !rest.is_empty() || lines.is_empty() {
        lines.push(rest);
    }
    lines
}

/// Returns the byte offset at which to break a text that is wider than `columns`: at the last space
/// that doesn't part a number from its unit, or else after the last grapheme that fits.
fn first_line_end(text: &str, columns: usize) -> usize {
    let mut used = 0;
    let mut last_fitting = 0;
    let mut last_space = None;
    for (at, grapheme) in text.grapheme_indices(true) {
        let is_space = grapheme == " ";
        used += width(grapheme);
        // A space may overhang the end of a line, because it isn't shown there.
        if used > columns + usize::from(is_space) {
            break;
        }
        if is_space && !is_before_unit(text, at) {
            last_space = Some(at);
        }
        last_fitting = at + grapheme.len();
    }

    // Take at least one grapheme, even one that is wider than the line, so that wrapping ends.
    let first_grapheme = text.graphemes(true).next().map_or(1, str::len);
    last_space.unwrap_or(last_fitting).max(first_grapheme)
}

/// The block characters that fill a cell from below, by one to eight eighths.
pub(crate) const EIGHTHS: [&str; 8] = ["▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"];

pub(crate) struct LineWriter<'a> {
    buf: &'a mut Buffer,
    x: u16,
    y: u16,
    start: u16,
    end: u16,
    pub(crate) glyphs: &'a Glyphs,
}

impl<'a> LineWriter<'a> {
    /// Creates a writer for the first row of `area`.
    pub(crate) fn new(buf: &'a mut Buffer, area: Rect, glyphs: &'a Glyphs) -> Self {
        let area = area.intersection(buf.area);
        let end = if area.height == 0 { area.x } else { area.right() };
        Self { buf, x: area.x, y: area.y, start: area.x, end, glyphs }
    }

    /// Returns the number of columns left in the row.
    pub(crate) fn room(&self) -> usize {
        usize::from(self.end.saturating_sub(self.x))
    }

    /// Calls `write`, and returns the cells that it filled.
    pub(crate) fn area_of(&mut self, write: impl FnOnce(&mut Self) -> &mut Self) -> Rect {
        let start = self.x;
        write(self);
        Rect::new(start, self.y, self.x - start, 1)
    }

    /// Writes a text. If it does not fit, it ends with an ellipsis.
    pub(crate) fn put(&mut self, text: &str, style: Style) -> &mut Self {
        let room = self.room();
        self.write(text, room, style);
        self
    }

    /// Writes a text left-aligned in a field that is `columns` wide.
    pub(crate) fn left(&mut self, columns: usize, text: &str, style: Style) -> &mut Self {
        let columns = columns.min(self.room());
        let start = self.x;
        self.write(text, columns, style);
        self.x = start.saturating_add(columns as u16);
        self
    }

    /// Writes a text right-aligned in a field that is `columns` wide.
    pub(crate) fn right(&mut self, columns: usize, text: &str, style: Style) -> &mut Self {
        let columns = columns.min(self.room());
        let padding = columns.saturating_sub(width(text));
        self.skip(padding).left(columns - padding, text, style)
    }

    pub(crate) fn skip(&mut self, columns: usize) -> &mut Self {
        self.x = self.x.saturating_add(columns.min(self.room()) as u16);
        self
    }

    /// Moves the write position forward until it is `columns` away from the right edge.
    pub(crate) fn end_at(&mut self, columns: usize) -> &mut Self {
        let x = self.end.saturating_sub(u16::try_from(columns).unwrap_or(u16::MAX));
        self.x = self.x.max(x);
        self
    }

    /// Moves the write position forward to a column, counted from the start of the row.
    pub(crate) fn column(&mut self, column: usize) -> &mut Self {
        let x = self.start.saturating_add(u16::try_from(column).unwrap_or(u16::MAX)).min(self.end);
        self.x = self.x.max(x);
        self
    }

    /// Draws a bar, `columns` wide including its ends: `━━━╸────` or `[|||   ]`. A value above zero
    /// fills at least half a cell.
    pub(crate) fn bar(
        &mut self,
        columns: usize,
        value: f64,
        max: f64,
        fill: Style,
        track: Style,
    ) -> &mut Self {
        let [start, end] = self.glyphs.set.choose(["", ""], ["[", "]"]);
        // The symbols for an empty, a half-full and a full cell. They are thin, so that bars in
        // adjacent rows stay apart.
        let symbols = self.glyphs.set.choose(["─", "╸", "━"], [" ", "|", "|"]);
        let cells = columns.saturating_sub(start.len() + end.len());
        if cells == 0 {
            return self;
        }
        let share = if max > 0.0 { (value / max).clamp(0.0, 1.0) } else { 0.0 };
        let min = usize::from(share > 0.0);
        let halves = ((share * (cells * 2) as f64).round() as usize).max(min);
        self.put(start, track);
        for cell in 0..cells {
            let level = halves.saturating_sub(cell * 2).min(2);
            self.put(symbols[level], if level == 0 { track } else { fill });
        }
        self.put(end, track)
    }

    /// Draws a bar that begins in the middle of about `columns`, and reaches the right end for 1
    /// and the left one for -1.
    pub(crate) fn centered_bar(
        &mut self,
        columns: usize,
        share: f64,
        fill: Style,
        track: Style,
    ) -> &mut Self {
        let [empty, middle, full, to_right, to_left] =
            self.glyphs.set.choose(["─", "┼", "━", "╸", "╺"], ["-", "|", "=", "=", "="]);
        let cells = columns.saturating_sub(1) / 2;
        let halves = (share.abs().min(1.0) * (cells * 2) as f64).ceil() as usize;
        let cell =
            |distance: usize, is_filled: bool, half| match halves.saturating_sub(distance * 2) {
                1 if is_filled => (half, fill),
                2.. if is_filled => (full, fill),
                _ => (empty, track),
            };
        let left = (0..cells).rev().map(|distance| cell(distance, share < 0.0, to_left));
        let right = (0..cells).map(|distance| cell(distance, share > 0.0, to_right));
        for (symbol, style) in left.chain([(middle, track)]).chain(right) {
            self.put(symbol, style);
        }
        self
    }

    /// Draws a sparkline of the last `columns` values, newest on the right. Even `max` doesn't fill
    /// its cell, so that rows stay apart.
    pub(crate) fn sparkline(
        &mut self,
        columns: usize,
        values: &[u64],
        max: u64,
        style: Style,
    ) -> &mut Self {
        let symbols = self.glyphs.set.choose(&EIGHTHS[..6], &["_", ".", "-", "=", "*", "#"]);
        let values = &values[values.len().saturating_sub(columns)..];
        self.skip(columns - values.len());
        for value in values {
            let level =
                u128::from(*value.min(&max)) * (symbols.len() - 1) as u128 / u128::from(max.max(1));
            self.put(symbols[level as usize], style);
        }
        self
    }

    fn write(&mut self, text: &str, columns: usize, style: Style) {
        if columns == 0 || self.room() == 0 {
            return;
        }
        let text = visible(text);
        let needed = width(&text);
        // Reset the cells first, or they would keep the style of what was drawn there before.
        let area = Rect { x: self.x, y: self.y, width: needed.min(columns) as u16, height: 1 };
        self.buf.set_style(area, Style::reset());
        if needed <= columns {
            (self.x, _) = self.buf.set_stringn(self.x, self.y, &text, columns, style);
        } else {
            let (x, _) = self.buf.set_stringn(self.x, self.y, &text, columns - 1, style);
            (self.x, _) = self.buf.set_stringn(x, self.y, self.glyphs.ellipsis, 1, style);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::style::glyphs::GlyphSet;

    /// The content of a row after something was written.
    fn written(columns: u16, write: impl FnOnce(&mut LineWriter<'_>)) -> String {
        let mut buf = Buffer::empty(Rect::new(0, 0, columns, 1));
        let area = buf.area;
        write(&mut LineWriter::new(&mut buf, area, &Glyphs::new(GlyphSet::Unicode)));
        buf.content().iter().map(ratatui::buffer::Cell::symbol).collect()
    }

    #[test]
    fn long_address_keeps_the_end_that_tells_it_from_its_neighbors() {
        for (name, fitted) in [
            ("192.168.1.7:8080", "~7:8080"),
            ("192.168.1.17", "~1.17"),
            ("10.20.30.117:8080", "~.30.117"),
            ("10.0.0.7", "10.0.0.7"),
            ("bartholomew", "bartholomew"),
        ] {
            assert_eq!(fit_address(name, 8, "~"), fitted);
        }
    }

    #[test]
    fn long_text_ends_with_an_ellipsis() {
        let row = written(12, |writer| {
            writer
                .left(5, "abcdefg", Style::new())
                .right(4, "42", Style::new())
                .put("xyzzy", Style::new());
        });
        assert_eq!(row, "abcd…  42xy…");
    }

    #[test]
    fn centered_bar_grows_from_zero_to_both_sides() {
        let bar = |share| {
            written(9, |writer| _ = writer.centered_bar(9, share, Style::new(), Style::new()))
        };
        assert_eq!(
            [0.0, 0.05, 0.5, -0.3, -7.0].map(bar),
            ["────┼────", "────┼╸───", "────┼━━──", "──╺━┼────", "━━━━┼────"]
        );
    }

    #[test]
    fn wide_characters_stay_in_their_cell() {
        let row = written(6, |writer| {
            writer.left(4, "漢字漢字", Style::new()).put("ab", Style::new());
        });
        assert!(row.ends_with("ab"), "{row}");
    }

    #[test]
    fn control_characters_are_removed() {
        let row = written(8, |writer| {
            writer.put("a\u{1b}[31m\u{202e}b\n", Style::new());
        });
        assert_eq!(row, "a[31mb  ");
        assert_eq!(width("a\u{1b}[31m\u{202e}b\n"), 6);
        assert_eq!(visible("a\u{2028}\u{61c}\u{200d}b"), "ab");
    }

    #[test]
    fn emoji_are_drawn_without_what_changes_their_width() {
        for (text, drawn) in [
            ("❤\u{fe0f}", "❤"),
            ("⌚\u{fe0e}", "⌚"),
            ("1\u{fe0f}\u{20e3}", "1"),
            ("👍\u{1f3fd}", "👍"),
            ("👩\u{1f3fd}\u{200d}⚕\u{fe0f}", "👩⚕"),
            ("🏴\u{e0067}\u{e0062}\u{e007f}", "🏴"),
            ("e\u{301}", "e\u{301}"),
        ] {
            let row = written(8, |writer| _ = writer.put(text, Style::new()));
            assert_eq!(row.replace(' ', ""), drawn);
        }
    }

    #[test]
    fn text_is_as_wide_as_the_cells_that_it_fills() {
        for text in ["لا", "ｶﾞ", "e\u{301}", "☝\u{1f3fd}", "🇳🇴"] {
            written(8, |writer| {
                let cells = writer.area_of(|writer| writer.put(text, Style::new()));
                assert_eq!(width(text), usize::from(cells.width), "{text}");
            });
        }
        assert_eq!(wrap("👍\u{1f3fd}👍\u{1f3fd}👍", 4), ["👍\u{1f3fd}👍\u{1f3fd}", "👍"]);
    }

    #[test]
    fn nothing_is_written_outside_the_buffer() {
        let mut buf = Buffer::empty(Rect::new(0, 0, 4, 1));
        LineWriter::new(&mut buf, Rect::new(9, 9, 5, 5), &Glyphs::new(GlyphSet::Unicode))
            .put("text", Style::new())
            .right(9, "1", Style::new())
            .end_at(3)
            .column(7)
            .skip(70);
        assert_eq!(buf, Buffer::empty(buf.area));
    }

    #[test]
    fn text_is_wrapped_at_spaces() {
        assert_eq!(wrap("one two  three", 7), ["one two", "three"]);
        assert_eq!(wrap("abcdefgh ij", 3), ["abc", "def", "gh", "ij"]);
        assert_eq!(wrap("漢字漢字", 5), ["漢字", "漢字"]);
        assert_eq!(wrap("", 5), [""]);
        assert_eq!(wrap("left: 14 s. Press u", 8), ["left:", "14 s.", "Press u"]);
    }
}
