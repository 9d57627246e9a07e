//! Pop-ups over the page.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::input::popup::{Field, PopUp};
use crate::keys::Action;
use crate::state::{Hit, RenderContext};
use crate::widgets::list::{self, Scroll};
use ratatui::layout::Rect;
use rumormill_scenario::state::control::{HostCommand, NodeRequest};

const MIN_WIDTH: u16 = 46;
/// The number of a pop-up's rows that aren't fields: frame, help, keys and gaps.
const EXTRA_ROWS: u16 = 7;
/// The minimum number of field rows that must fit for a pop-up to be drawn as a box. Further ones
/// scroll.
const MIN_FIELDS: usize = 3;
/// The indentation of a field's name in a pop-up, in columns.
const INDENT: usize = 3;
/// The minimum width of a field's value between its arrows.
const MIN_VALUE: usize = 12;

/// Draws a pop-up, in one line if there is no room for a box. From the top down, the box has the
/// warnings, the help, the fields with their errors, and the keys.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, popup: &PopUp) {
    let theme = ctx.theme;
    let warnings = popup.warnings.len();
    let columns = wanted_width(popup).min(area.width);
    let longest_name = popup.fields.iter().map(|field| width(&field.name)).max().unwrap_or(0);
    let name_columns = longest_name.max(7) + 1;
    let rows = field_rows(popup, usize::from(columns).saturating_sub(INDENT + name_columns + 3));

    // A pop-up without fields needs one gap less.
    let other_rows = EXTRA_ROWS + warnings as u16 - u16::from(rows.is_empty());
    let height = list::rows(rows.len(), other_rows).min(area.height);
    let min_height = list::rows(rows.len().min(MIN_FIELDS), other_rows);
    if height < min_height || area.width < MIN_WIDTH {
        return draw_in_one_line(ctx, layout::bottom(area, 1).1, popup);
    }

    let area = Rect {
        x: area.x + (area.width - columns) / 2,
        y: area.y + (area.height - height) / 3,
        width: columns,
        height,
    };
    let inside = ctx.floating_frame(area, &popup.title, "", true);
    for (position, warning) in popup.warnings.iter().enumerate() {
        ctx.line(layout::row(inside, 1 + position)).skip(2).put(warning, theme.warn);
    }
    ctx.line(layout::row(inside, 1 + warnings)).skip(2).put(&popup.help, theme.label);

    // Scroll to the last row of the selected field, so that its error is in sight too.
    let selected = rows.iter().rposition(|(position, _)| *position == popup.selected).unwrap_or(0);
    let room = usize::from(height - other_rows);
    let visible = Scroll::default().visible_with(selected, room, rows.len());
    ctx.mark_cut(&visible, rows.len());
    for (at, row) in layout::rows(layout::top(inside, 3 + warnings as u16).1, visible) {
        match rows[row] {
            (_, Some(error)) => {
                ctx.line(at).skip(INDENT + name_columns).put(error, theme.bad);
            }
            (position, None) => draw_field(ctx, at, popup, position, name_columns),
        }
    }

    draw_keys(ctx, layout::bottom(inside, 1).1, popup);
}

/// Returns the width of a box that has room for a pop-up's title, help and warnings.
fn wanted_width(popup: &PopUp) -> u16 {
    let texts = popup.warnings.iter().chain([&popup.title]);
    let longest = texts.map(|text| width(text)).fold(width(&popup.help), usize::max);
    u16::try_from(longest + 6).unwrap_or(u16::MAX).max(MIN_WIDTH)
}

/// Draws the clickable hints for confirming and cancelling a pop-up.
fn draw_keys(ctx: &mut RenderContext<'_>, row: Rect, popup: &PopUp) {
    let theme = ctx.theme;
    let enter = if popup.fields.is_empty() { " confirms" } else { " applies" };
    // This pop-up may itself confirm cancelling a payment, so "cancels" would be ambiguous.
    let replaces_payment =
        matches!(popup.command(), Some(HostCommand::Node(_, NodeRequest::Replace { .. })));
    let escape = if replaces_payment { " goes back" } else { " cancels" };

    let mut writer = ctx.line(row);
    let confirm =
        writer.skip(2).area_of(|writer| writer.put("Enter", theme.title).put(enter, theme.label));
    let cancel =
        writer.skip(3).area_of(|writer| writer.put("Esc", theme.title).put(escape, theme.label));
    ctx.hit(confirm, Hit::Action(Action::Confirm));
    ctx.hit(cancel, Hit::Action(Action::Cancel));
}

/// Draws a pop-up in a single line. While the user types a text, the line has only that field, so
/// that its cursor stays in sight.
fn draw_in_one_line(ctx: &mut RenderContext<'_>, line: Rect, popup: &PopUp) {
    let style = ctx.theme.title;
    ctx.clear(line);
    if popup.error().is_some() || !popup.takes_text() {
        ctx.line(line).put(popup.error().unwrap_or(&popup.line()), style);
        return;
    }

    let field = &popup.fields[popup.selected];
    let mut prompt = format!("{}: {} ", popup.title, field.name);
    if width(&prompt) + MIN_VALUE > line.width.into() {
        prompt = format!("{} ", field.name);
    }
    let written = ctx.line(line).area_of(|writer| writer.put(&prompt, style));
    draw_selected_text(ctx, layout::left(line, written.width).1, field);
}

/// Draws the text that the user is typing. A proposal is highlighted, because typing replaces it.
fn draw_selected_text(ctx: &mut RenderContext<'_>, area: Rect, field: &Field) {
    let theme = ctx.theme;
    ctx.cursor = field.line.draw(&mut ctx.line(area), usize::MAX, theme);
    if field.is_proposal {
        ctx.highlight(layout::left(area, ctx.cursor.x.saturating_sub(area.x)).0);
    }
}

/// Returns the rows for a pop-up's fields: one for each field, followed by the lines of its error,
/// wrapped to `columns`. Each row has its field's position.
fn field_rows(popup: &PopUp, columns: usize) -> Vec<(usize, Option<&str>)> {
    let mut rows = Vec::new();
    for (position, field) in popup.fields.iter().enumerate() {
        rows.push((position, None));
        if let Some(error) = &field.error {
            rows.extend(wrap(error, columns).into_iter().map(|line| (position, Some(line))));
        }
    }
    rows
}

/// Draws the pop-up's field at `position`. `names` is the width of the column for field names.
fn draw_field(
    ctx: &mut RenderContext<'_>,
    row: Rect,
    popup: &PopUp,
    position: usize,
    names: usize,
) {
    let theme = ctx.theme;
    let [decrease, increase] = ctx.glyphs.set.choose(["◂", "▸"], ["<", ">"]);
    let field = &popup.fields[position];
    let selected = position == popup.selected;
    let text = field.text();
    ctx.hit(row, Hit::Field(position));

    let mut writer = ctx.line(row);
    writer.left(INDENT, if selected { " >" } else { "" }, theme.title).left(
        names,
        &field.name,
        theme.label,
    );
    if field.is_text() {
        if selected {
            let value = layout::left(row, row.width.saturating_sub(writer.room() as u16)).1;
            draw_selected_text(ctx, value, field);
        } else {
            writer.put(&text, theme.title);
        }
        return;
    }

    let arrows = if selected { theme.accent } else { theme.border };
    let less = writer.area_of(|writer| writer.put(decrease, arrows).skip(1));
    let x = row.right() - writer.room() as u16;
    let columns = width(&text).max(MIN_VALUE);
    // Center the value in a field of a minimum width, so that the arrows don't move when it
    // changes.
    writer.skip((columns - width(&text)) / 2).put(&text, theme.title);
    let more = writer
        .column(usize::from(x - row.x) + columns)
        .area_of(|writer| writer.skip(1).put(increase, arrows));
    ctx.hit(less, Hit::Action(Action::Decrease));
    ctx.hit(more, Hit::Action(Action::Increase));
    if selected {
        ctx.highlight(Rect { x, width: columns as u16, ..row });
    }
}
