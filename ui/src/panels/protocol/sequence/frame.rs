//! One captured message: its purpose, its fields, and its first bytes in the colors of those
//! fields.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::state::RenderContext;
use crate::style::theme::{Theme, Tint};
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{
    ConversationLine, FieldLine, FrameSample, Glossary, SequenceMessage, SequenceRow,
};
use rumormill_scenario::values::format;

/// The number of columns by which the parts of a struct or a list are indented.
const INDENT: usize = 1;
/// The number of blank columns between a field's name and its value.
const GAP: usize = 2;
/// The width of the offset that begins a row of the hex dump.
const OFFSET: usize = 5;
/// The width of each byte in the hex dump, including the space before it.
const BYTE: usize = 3;
/// The granularity of the hex dump: each row has a multiple of this many bytes.
const BYTE_GROUP: usize = 4;

/// The panel to draw for a captured message, fields or bytes, with its scroll position.
pub(crate) enum Part<'a> {
    Fields(&'a mut Scroll),
    Bytes(&'a mut Scroll),
}

/// A line of the panel with a captured message's fields.
enum Line {
    Text(String, Style),
    Field(FieldLine, Style),
}

/// Draws the decoded fields or the raw bytes of the captured message in a diagram's row. A row
/// without a captured message has only a text, and no bytes.
pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    row: Option<(&Glossary<'_>, &SequenceRow)>,
    part: Part<'_>,
) {
    let Some((glossary, row)) = row else {
        let title = match part {
            Part::Fields(_) => "Message",
            Part::Bytes(_) => "Bytes",
        };
        ctx.frame(area, title, "");
        return;
    };

    let captured = row.entry.message().and_then(|message| Some((message, message.frames.first()?)));
    match (captured, part) {
        (Some((message, line)), Part::Fields(scroll)) => {
            draw_fields(ctx, area, glossary, message, line, scroll)
        }
        (Some((_, line)), Part::Bytes(scroll)) => draw_bytes(ctx, area, glossary, line, scroll),
        (None, Part::Fields(scroll)) => {
            let inside = ctx.frame(area, "Note", "");
            let lines = paragraph(&row.entry.label().0, inside, ctx.theme.text);
            draw_lines(ctx, inside, &lines, scroll);
        }
        (None, Part::Bytes(_)) => {
            let inside = ctx.frame(area, "Bytes", "");
            ctx.placeholder(inside, "a note has none: select an arrow");
        }
    }
}

/// Returns a style for each field of a message, so that adjacent fields differ, even without
/// colors.
fn styles(theme: &Theme, fields: &[FieldLine]) -> Vec<Style> {
    let mut styles = Vec::with_capacity(fields.len());
    let mut colored = 0;
    for field in fields {
        styles.push(match theme.tint(Tint::Numbered(colored)) {
            _ if field.bytes.is_empty() => theme.text,
            plain if plain == theme.text && colored % 2 == 1 => plain.underlined(),
            color => color,
        });
        colored += usize::from(!field.bytes.is_empty());
    }
    styles
}

fn paragraph(text: &str, inside: Rect, style: Style) -> Vec<Line> {
    wrap(text, usize::from(inside.width).saturating_sub(2))
        .into_iter()
        .map(|line| Line::Text(line.to_owned(), style))
        .collect()
}

/// Returns remarks on a captured frame: whether it is the first of a series, compressed, chunked or
/// truncated.
fn remarks(message: &SequenceMessage, frame: &FrameSample) -> Vec<String> {
    let run = message.frames.len() as u64;
    let is_cut = frame.start.len() < frame.size as usize;
    let remarks = [
        (run > 1).then(|| format!("This is the first of {}.", format::exact(run))),
        frame
            .compressed
            .map(|size| format!("It was compressed to {}.", format::bytes(size.into()))),
        frame.is_chunked.then(|| "It was sent in chunks.".to_owned()),
        is_cut.then(|| {
            format!(
                "Its first {} of {} bytes were kept.",
                frame.start.len(),
                format::exact(frame.size.into())
            )
        }),
    ];
    remarks.into_iter().flatten().collect()
}

fn draw_fields(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    glossary: &Glossary<'_>,
    message: &SequenceMessage,
    line: &ConversationLine,
    scroll: &mut Scroll,
) {
    let theme = ctx.theme;
    let to = message.to.as_deref().unwrap_or_default();
    let way = format!(
        "{} {} {}",
        ctx.name(&message.from).0,
        ctx.glyphs.set.choose("→", "->"),
        ctx.name(to).0
    );
    let inside = ctx.frame(area, line.kind(), &way);

    let mut lines = paragraph(line.purpose(), inside, theme.text);
    let remarks = line.frame().map(|frame| remarks(message, frame)).unwrap_or_default();
    if !remarks.is_empty() {
        lines.extend(paragraph(&remarks.join(" "), inside, theme.label));
    }
    lines.push(Line::Text(String::new(), theme.text));

    let fields = glossary.fields(line);
    let styles = styles(theme, &fields);
    let columns = usize::from(inside.width).saturating_sub(name_columns(&fields) + 2);
    for (field, style) in fields.into_iter().zip(styles) {
        // A long text goes on below itself.
        let mut name = field.name.clone();
        for part in if field.value.is_empty() { vec![""] } else { wrap(&field.value, columns) } {
            let mut continued = field.clone();
            continued.name = std::mem::take(&mut name);
            part.clone_into(&mut continued.value);
            lines.push(Line::Field(continued, style));
        }
    }
    draw_lines(ctx, inside, &lines, scroll);
}

fn name_columns<'a>(fields: impl IntoIterator<Item = &'a FieldLine>) -> usize {
    fields.into_iter().map(|field| field.depth * INDENT + width(&field.name)).max().unwrap_or(0)
        + GAP
}

fn draw_lines(ctx: &mut RenderContext<'_>, inside: Rect, lines: &[Line], scroll: &mut Scroll) {
    let label = ctx.theme.label;
    let names = name_columns(
        lines
            .iter()
            .filter_map(|line| if let Line::Field(field, _) = line { Some(field) } else { None }),
    );

    let visible = scroll.visible(inside.height.into(), lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (at, position) in layout::rows(inside, visible) {
        let mut writer = ctx.line(layout::inset(at));
        match &lines[position] {
            Line::Text(text, style) => writer.put(text, *style),
            Line::Field(field, style) => {
                let indent = field.depth * INDENT;
                writer
                    .skip(indent)
                    .left(names - indent, &field.name, label)
                    .put(&field.value, *style)
            }
        };
    }
}

/// Returns the number of bytes that fit into a row of the hex dump.
fn bytes_per_row(columns: u16) -> usize {
    let fitting = usize::from(columns).saturating_sub(OFFSET + 1) / BYTE;
    (fitting - fitting % BYTE_GROUP).max(BYTE_GROUP)
}

fn draw_bytes(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    glossary: &Glossary<'_>,
    line: &ConversationLine,
    scroll: &mut Scroll,
) {
    let Some(frame) = line.frame() else { return };
    let theme = ctx.theme;
    let note = if frame.compressed.is_some() { "before compression" } else { "before encryption" };
    let inside = ctx.frame(area, "Bytes", note);

    // Bytes that belong to no field stay gray.
    let mut byte_styles = vec![theme.label; frame.start.len()];
    let fields = glossary.fields(line);
    for (field, style) in fields.iter().zip(styles(theme, &fields)) {
        byte_styles[field.bytes.clone()].fill(style);
    }

    let per_row = bytes_per_row(inside.width);
    let count = frame.start.len().div_ceil(per_row);
    let visible = scroll.visible(inside.height.into(), count);
    ctx.mark_cut(&visible, count);
    for (at, row) in layout::rows(inside, visible) {
        let mut writer = ctx.line(at);
        writer.skip(1).left(OFFSET, &format!("{:04x}", row * per_row), theme.label);
        for (byte, style) in frame.start.iter().zip(&byte_styles).skip(row * per_row).take(per_row)
        {
            writer.skip(1).put(&format!("{byte:02x}"), *style);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn row_has_as_many_groups_of_bytes_as_fit() {
        assert_eq!([0, 29, 30, 41, 42, 54].map(bytes_per_row), [4, 4, 8, 8, 12, 16]);
    }
}
