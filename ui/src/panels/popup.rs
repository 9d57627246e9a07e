//! Pop-ups over the page.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::input::popup::PopUp;
use crate::keys::Action;
use crate::state::{Hit, RenderContext};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::UserCommand;

const MIN_WIDTH: u16 = 46;
/// Rows around the fields: frame, help, keys and gaps.
const EXTRA_ROWS: u16 = 7;
/// Columns of a value between its arrows.
const MIN_VALUE: usize = 12;

/// Draws a pop-up, in one line if there is no room for a box.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, popup: &PopUp) {
    let theme = ctx.theme;
    let fields = popup.fields.len() as u16;
    let warnings = popup.warnings.len();
    let height = EXTRA_ROWS + warnings as u16 + fields - u16::from(fields == 0);
    if area.height < height || area.width < MIN_WIDTH {
        let line = layout::bottom(area, 1).1;
        ctx.clear(line);
        ctx.line(line).put(&popup.line(), theme.title);
        return;
    }
    let longest = popup.warnings.iter().chain([&popup.title]).map(|text| width(text)).fold(width(popup.help), usize::max) + 6;
    let columns = u16::try_from(longest).unwrap_or(u16::MAX).clamp(MIN_WIDTH, area.width);
    let area = Rect { x: area.x + (area.width - columns) / 2, y: area.y + (area.height - height) / 3, width: columns, height };
    let inside = ctx.floating_frame(area, &popup.title, "", true);
    for (position, warning) in popup.warnings.iter().enumerate() {
        ctx.line(layout::row(inside, 1 + position)).skip(2).put(warning, theme.warn);
    }
    ctx.line(layout::row(inside, 1 + warnings)).skip(2).put(popup.help, theme.label);
    let names = popup.fields.iter().map(|field| width(&field.name)).max().unwrap_or(0).max(7) + 1;
    let [decrease, increase] = ctx.glyphs.set.choose(["◂", "▸"], ["<", ">"]);
    for (position, field) in popup.fields.iter().enumerate() {
        let row = layout::row(inside, 3 + warnings + position);
        let selected = position == popup.selected;
        let text = field.text();
        ctx.hit(row, Hit::Field(position));
        let mut writer = ctx.line(row);
        writer.put(if selected { " > " } else { "   " }, theme.title).left(names, &field.name, theme.label);
        if field.is_text() {
            if selected {
                field.line.draw(&mut writer, usize::MAX, theme);
            } else {
                writer.put(&text, theme.title);
            }
            continue;
        }
        let arrows = if selected { theme.accent } else { theme.border };
        let less = writer.area_of(|writer| writer.put(decrease, arrows).skip(1));
        let x = row.right() - writer.room() as u16;
        let columns = width(&text).max(MIN_VALUE);
        // Centered, so that the arrows do not move.
        writer.skip((columns - width(&text)) / 2).put(&text, theme.title);
        let more = writer.column(usize::from(x - row.x) + columns).area_of(|writer| writer.skip(1).put(increase, arrows));
        ctx.hit(less, Hit::Action(Action::Decrease));
        ctx.hit(more, Hit::Action(Action::Increase));
        if selected {
            ctx.highlight(Rect { x, width: columns as u16, ..row });
        }
    }
    let mut writer = ctx.line(layout::bottom(inside, 1).1);
    let verb = if fields == 0 { " confirms" } else { " applies" };
    let confirm = writer.skip(2).area_of(|writer| writer.put("Enter", theme.title).put(verb, theme.label));
    // To cancel is what such a pop-up may confirm.
    let verb = if matches!(popup.command(), Some(UserCommand::Replace { .. })) { " goes back" } else { " cancels" };
    let cancel = writer.skip(3).area_of(|writer| writer.put("Esc", theme.title).put(verb, theme.label));
    ctx.hit(confirm, Hit::Action(Action::Confirm));
    ctx.hit(cancel, Hit::Action(Action::Cancel));
}
