//! The message line that shows the progress of the user's latest action, or the answer to it.

use super::problems;
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::action_tracker::{Progress, Tone};
use crate::state::{Hit, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::FaultLine;
use rumormill_scenario::values::format;

/// The maximum number of rows for a long text in the message line. All but the last row are drawn
/// over the page.
const MAX_ROWS: usize = 3;
/// The width of a message's symbol with the gap after it.
const SYMBOL: usize = 2;
/// The maximum width of an action's progress bar.
const BAR: usize = 20;
const GAP: usize = 2;

/// Draws the answer to a key or a command in the message line.
pub(super) fn draw_message(
    ctx: &mut RenderContext<'_>,
    line: Rect,
    message: &str,
    offers_problems: bool,
) {
    let rest = draw_sentence(ctx, line, (ctx.glyphs.notice, ctx.theme.busy), message);
    if offers_problems {
        offer_problems(ctx, rest);
    }
}

pub(super) fn draw_progress(ctx: &mut RenderContext<'_>, line: Rect, progress: &Progress) {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let symbol = match progress.tone {
        Tone::Yours => (glyphs.yours, theme.ok),
        Tone::Hostile => (glyphs.adversary, theme.bad),
        Tone::Busy => (glyphs.syncing, theme.busy),
        Tone::Good => (glyphs.ok, theme.ok),
    };
    let mut rest = draw_sentence(ctx, line, symbol, &progress.text);

    if let Some((done, all)) = progress.bar
        && usize::from(rest.width) >= GAP + BAR / 2
    {
        let columns = BAR.min(usize::from(rest.width) - GAP);
        ctx.line(rest).skip(GAP).bar(columns, done as f64, all as f64, theme.busy, theme.border);
        rest = layout::left(rest, (GAP + columns) as u16).1;
    }
    if let Some(fault) = &progress.fault {
        rest = draw_time_left(ctx, rest, fault);
    }
    offer_problems(ctx, rest);
}

/// Draws a symbol and a message, wrapping upwards over the page if necessary. Returns the unused
/// part of the line.
fn draw_sentence(
    ctx: &mut RenderContext<'_>,
    line: Rect,
    symbol: (&str, Style),
    text: &str,
) -> Rect {
    if line.is_empty() {
        return line;
    }
    let inside = layout::inset(line);
    let mut rows = wrap(text, usize::from(inside.width).saturating_sub(SYMBOL));
    if rows.len() > MAX_ROWS {
        rows = vec![text];
    }

    let top = line.y.saturating_sub(rows.len().saturating_sub(1) as u16);
    ctx.clear(Rect { y: top, height: rows.len() as u16, ..line });
    ctx.line(Rect { y: top, ..inside }).put(symbol.0, symbol.1);

    let style = ctx.theme.title;
    for (y, row) in (top..).zip(&rows) {
        ctx.line(Rect { y, ..inside }).skip(SYMBOL).put(row, style);
    }
    let used = SYMBOL + rows.last().map_or(0, |row| width(row));
    layout::left(inside, u16::try_from(used).unwrap_or(u16::MAX)).1
}

/// Draws a fault's remaining time and its undo key, as in `18 s left · u stops it`, if that fits.
/// Returns the unused part of the area.
fn draw_time_left(ctx: &mut RenderContext<'_>, area: Rect, fault: &FaultLine) -> Rect {
    let left = fault
        .time_left(ctx.snapshot.clock.elapsed)
        .map(|left| format!("{} left", format::duration(left)));
    let is_latest = ctx.ui.next_undo().is_some_and(|next| next.fault == Some(fault.number));
    let undo = if is_latest { ctx.key_label(Action::Undo) } else { None };
    let text = ctx.join([left, undo.map(|key| format!("{key} stops it"))]);
    let columns = GAP + width(&text);
    if columns > area.width.into() {
        return area;
    }

    let (own, rest) = layout::left(area, columns as u16);
    let style = ctx.theme.label;
    ctx.line(own).skip(GAP).put(&text, style);
    if is_latest {
        ctx.hit(own, Hit::Action(Action::Undo));
    }
    rest
}

/// Draws the key hint for the list of problems if there is room, since a message has displaced the
/// worst problem from the line.
fn offer_problems(ctx: &mut RenderContext<'_>, area: Rect) {
    /// The width of the key's label in the hint for the list of problems, including the gaps around
    /// it.
    const KEY: usize = 6;
    let count = ctx.ui.snapshot.assessment.problems().len();
    let hint = format::plural(count as u64, "problem", "problems");
    if count > 0 && hint.len() + KEY <= area.width.into() {
        problems::draw_hint(ctx, area, &hint);
    }
}
