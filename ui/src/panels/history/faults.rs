//! The active faults, as a one-line summary or as a list.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::keys::Action;
use crate::state::{Hit, RenderContext};
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::model::{FaultLine, Viewpoint};
use rumormill_scenario::values::format;
use std::time::Duration;

/// The width of the bar that shows a fault's remaining time.
const BAR: usize = 6;
/// The minimum panel width at which a fault's remaining time gets a bar.
const ROOM_FOR_BAR: u16 = 52;

fn time_left(fault: &FaultLine, now: Duration) -> String {
    fault.time_left(now).map_or_else(
        || "until undone".to_owned(),
        |left| format!("{} left", format::duration(left)),
    )
}

/// Draws as many faults side by side as fit into a line.
pub(crate) fn short(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let faults = &ctx.snapshot.faults;
    let now = ctx.snapshot.clock.elapsed;
    let mut writer = ctx.line(area);
    writer.skip(1).put("faults", theme.warn);
    for (position, fault) in faults.iter().enumerate() {
        let number = format!("#{} ", fault.number);
        let left = time_left(fault, now);
        let more = format!("and {} more", faults.len() - position);
        let columns = number.len() + width(&fault.text) + 1 + left.len();
        writer.skip(2);
        let others = if position + 1 < faults.len() { more.len() + 2 } else { 0 };
        if position > 0 && writer.room() < columns + others {
            writer.put(&more, theme.label);
            return;
        }
        writer
            .put(&number, theme.warn)
            .put(&fault.text, theme.text)
            .skip(1)
            .put(&left, theme.label);
    }
}

/// Draws the list of active faults, in which one can be selected.
pub(crate) fn list(ctx: &mut RenderContext<'_>, area: Rect, cursor: &mut Cursor<u32>) {
    let theme = ctx.theme;
    let faults = &ctx.snapshot.faults;
    let inside = ctx.frame(area, "Active faults", &faults.len().to_string());
    if faults.is_empty() {
        let hint = match ctx.key_label(Action::Menu) {
            Some(key) if ctx.ui.snapshot.host.can(Capability::Faults) => {
                format!("none: press {key} to choose one")
            }
            _ => "none".to_owned(),
        };
        return ctx.placeholder(inside, &hint);
    }
    let title = if ctx.ui.viewpoint() == Viewpoint::OwnNode {
        "  #   fault"
    } else {
        "  #   fault and its line in a preset"
    };
    let inside = ctx.column_titles(inside, faults.len() * 2, title, "time left");
    // With enough room, each fault has a second row for its line in a preset.
    let height = if usize::from(inside.height) >= faults.len() * 2 { 2 } else { 1 };
    let (selected, visible) =
        cursor.visible(usize::from(inside.height) / height, faults, |fault| fault.number);
    ctx.mark_cut(&visible, faults.len());
    for (row, position) in visible.enumerate() {
        let at = layout::row(inside, row * height);
        draw_fault(ctx, at, &faults[position]);
        ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        if height == 2 {
            ctx.line(layout::row(inside, row * height + 1))
                .skip(6)
                .put(&faults[position].preset, theme.label);
        }
    }
}

fn draw_fault(ctx: &mut RenderContext<'_>, area: Rect, fault: &FaultLine) {
    let theme = ctx.theme;
    let now = ctx.snapshot.clock.elapsed;
    let left = time_left(fault, now);
    let has_bar = area.width >= ROOM_FOR_BAR;
    let right = width(&left) + 1 + if has_bar { BAR + 2 } else { 0 };
    let mut writer = ctx.line(area);
    writer.skip(2).left(4, &format!("#{}", fault.number), theme.warn);
    let room = writer.room().saturating_sub(right + 2);
    writer.left(room, &fault.text, theme.text).end_at(right).put(&left, theme.label);
    if has_bar && let Some(until) = fault.until {
        let left = until.saturating_sub(now);
        let total = until.saturating_sub(fault.since);
        writer.skip(2).bar(BAR, left.as_secs_f64(), total.as_secs_f64(), theme.warn, theme.border);
    }
}
