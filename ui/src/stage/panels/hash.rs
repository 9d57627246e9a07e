//! A text that the user types, and its hash. Below are the hashes of shorter texts, or the tries of
//! a search for a nonce.

use super::digits::DigitSize;
use super::frame;
use super::mining::{self, HASH_DIGITS};
use crate::canvas::layout;
use crate::canvas::line_writer::{last_columns, width};
use crate::keys::Action;
use crate::panels::chain::block_details::put_hash;
use crate::panels::chain::cards::draw_outline;
use crate::stage::hashed_text::{self, HashedText};
use crate::state::{Hit, RenderContext};
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::values::format;

/// The height in rows of the text field, with its outline.
const FIELD_ROWS: u16 = 3;
/// The number of rows that large digits must leave for the rest of the hash panel: the text field,
/// an arrow, the whole hash, a gap, a heading, and a few rows below the heading.
const OTHER_ROWS: u16 = FIELD_ROWS + 4 + 4;
/// The number of columns between a shortened version of the typed text and its hash.
const GAP: usize = 2;

#[derive(Debug)]
struct HashLayout {
    field: Rect,
    arrow: Rect,
    large: Rect,
    whole: Rect,
    heading: Rect,
    list: Rect,
}

impl HashLayout {
    fn new(area: Rect, size: Option<DigitSize>) -> Self {
        let (field, rest) = layout::top(area, FIELD_ROWS);
        let (arrow, rest) = layout::top(rest, 1);
        let (large, rest) = layout::top(rest, size.map_or(0, DigitSize::rows));
        let (whole, rest) = layout::top(rest, 1 + u16::from(area.height >= OTHER_ROWS));
        let (heading, list) = layout::top(rest, 1);
        Self { field, arrow, large, whole, heading, list }
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, text: &HashedText, zeros: Option<u8>) {
    let theme = ctx.theme;
    let wanted = format::plural(zeros.unwrap_or(0).into(), "zero", "zeros");
    let title = if zeros.is_some() {
        format!("The search for a hash with {wanted}")
    } else {
        "A text and its hash".to_owned()
    };
    let inside = frame(ctx, area, &title, "");
    let size = mining::large_size(ctx, inside.height.saturating_sub(OTHER_ROWS));
    let parts = HashLayout::new(inside, size);

    let last_try = text.search.as_ref().and_then(|search| search.latest.back());
    let suffix = last_try.map(|(nonce, _)| hashed_text::suffix(*nonce)).unwrap_or_default();
    draw_field(ctx, parts.field, text, &suffix);

    let hash = hashed_text::hash(&format!("{}{suffix}", text.line().text())).to_string();
    let arrow = format!("{} its hash (SHA-256)", ctx.glyphs.set.choose("↓", "v"));
    ctx.line(parts.arrow).skip(2).put(&arrow, theme.label);
    if let Some(size) = size {
        mining::draw_large_hash(ctx, parts.large, &hash, size, theme.accent);
    }
    put_hash(&mut ctx.line(parts.whole), theme, &hash, HASH_DIGITS);

    match &text.search {
        Some(search) => {
            ctx.line(parts.heading).put(&mining::progress(search), theme.title);
            mining::draw_tries(ctx, parts.list, search, "too few zeros", &format!("has {wanted}"));
        }
        None => draw_shorter_texts(ctx, &parts, text.line().text()),
    }
}

/// Draws the field with the text to hash. `suffix` has the nonce that is hashed with the text.
fn draw_field(ctx: &mut RenderContext<'_>, field: Rect, text: &HashedText, suffix: &str) {
    let theme = ctx.theme;
    let (prompt, style) = if text.is_typing {
        (" type here ".to_owned(), theme.accent)
    } else {
        (
            format!(" press {} to type ", ctx.key_label(Action::Enter).unwrap_or_default()),
            theme.label,
        )
    };
    draw_outline(ctx, field, style.not_bold(), false);
    ctx.line(layout::inset(field)).put(&prompt, style.bold());
    ctx.hit(field, Hit::Action(Action::Enter));

    let remark = if suffix.is_empty() {
        String::new()
    } else {
        format!("  {} the nonce", ctx.glyphs.set.choose("←", "<-"))
    };
    let ellipsis = ctx.glyphs.ellipsis;
    let mut writer = ctx.line(field.inner(Margin::new(2, 1)));
    let columns = writer.room().saturating_sub(width(suffix) + width(&remark));
    let cursor = if text.is_typing {
        text.line().draw(&mut writer, columns, theme)
    } else {
        writer.put(&end_of(text.line().text(), columns, ellipsis), theme.title);
        Rect::ZERO
    };
    // A cursor at the end of the text takes the place of the space before the nonce.
    let ends_with_cursor = text.is_typing && text.line().at_cursor().is_none();
    writer
        .put(if ends_with_cursor { suffix.trim_start() } else { suffix }, theme.warn.bold())
        .put(&remark, theme.label);
    ctx.cursor = cursor;
}

/// Draws the hashes of the text without its last character, its last two, and so on.
fn draw_shorter_texts(ctx: &mut RenderContext<'_>, parts: &HashLayout, text: &str) {
    let theme = ctx.theme;
    if text.chars().nth(1).is_none() {
        return;
    }
    ctx.line(parts.heading)
        .put("One character less, and the hash is entirely different", theme.title);

    let columns = width(text).min(usize::from(parts.list.width) / 3);
    let ends = text.char_indices().rev().map(|(end, _)| end).filter(|end| *end > 0);
    for (row, end) in parts.list.rows().zip(ends) {
        // The quotes show a space at the end.
        let shorter = format!("\"{}\"", end_of(&text[..end], columns, ctx.glyphs.ellipsis));
        let mut writer = ctx.line(row);
        writer
            .left(columns + 2, &shorter, theme.text)
            .skip(GAP)
            .put(&hashed_text::hash(&text[..end]).to_string(), theme.label);
    }
}

/// Shortens a text to `columns` by replacing its start with an ellipsis. The end is kept because
/// that is the part that changes.
fn end_of(text: &str, columns: usize, ellipsis: &str) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }

    format!("{ellipsis}{}", last_columns(text, columns.saturating_sub(width(ellipsis))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn projector_has_room_for_large_digits_and_five_tries() {
        let parts = HashLayout::new(Rect::new(1, 6, 78, 16), Some(DigitSize::Wide));
        assert_eq!((parts.large.height, parts.list.height), (4, 5));
    }

    #[test]
    fn long_text_keeps_its_end() {
        assert_eq!(
            ["abcd", "abcdef", "漢字漢字"].map(|text| end_of(text, 4, "…")),
            ["abcd", "…def", "…字"]
        );
    }
}
