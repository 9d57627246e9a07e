//! What is above the panels of a stage: the title with the steps of the story, and the note.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::panels::header;
use crate::state::{Hit, RenderContext};
use ratatui::layout::Rect;
use rumormill_scenario::preset::Stage;
use rumormill_scenario::values::format;
use std::time::Duration;

/// Columns between the parts of the title line.
const GAP: usize = 3;
/// A longer story has only the numbers of its steps.
const MAX_DOTS: u32 = 10;
/// Columns of a long note. The panels keep still as long as notes are no longer.
const USUAL_NOTE: usize = 190;
/// Rows of the screen from which the note has a margin.
const ROOMY: u16 = 36;

/// `age` is how far back the page is.
pub(crate) fn title(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, frozen: bool, age: Option<Duration>) {
    let (theme, snapshot, (step, steps)) = (ctx.theme, ctx.snapshot, stage.steps);
    let clock = header::clock(ctx, frozen, age);
    let [done, open] = ctx.glyphs.set.choose(["●", "○"], ["*", "."]);
    let dots = |symbol: &str, count: u32| symbol.repeat(if steps <= MAX_DOTS && area.width >= 90 { count as usize } else { 0 });
    let (done, open) = (dots(done, step.min(steps)), dots(open, steps.saturating_sub(step)));
    let progress = match step {
        0 => String::new(),
        _ if stage.end.is_some() => "the end  ".to_owned(),
        _ => format!("step {step} of {steps}  "),
    };
    let right = width(&progress) + width(&done) + width(&open) + clock.iter().map(|(text, _)| width(text) + GAP).sum::<usize>();
    let nodes = format::plural(snapshot.nodes.len() as u64, "node", "nodes");
    let mut writer = ctx.line(layout::inset(area));
    writer.left(width(&snapshot.title).min(writer.room().saturating_sub(right + 1)), &snapshot.title, theme.title);
    if writer.room() >= right + width(&nodes) + 2 * GAP {
        writer.skip(2).put(&nodes, theme.label);
    }
    writer.end_at(right).put(&progress, theme.label).put(&done, theme.accent).put(&open, theme.border);
    for (text, style) in &clock {
        writer.skip(GAP).put(text, *style);
    }
}

/// Draws the last note at the upper edge of an area, with the key that continues the run, and returns the rest.
pub(crate) fn note(ctx: &mut RenderContext<'_>, area: Rect, is_past: bool) -> Rect {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let text = snapshot.note().map_or(snapshot.about.as_str(), |(_, note)| note);
    let button = format!(" {} continue ", ctx.key_label(Action::Pause).unwrap_or_default());
    let columns = usize::from(area.width).saturating_sub(width(&button) + 8).max(1);
    let reserved = USUAL_NOTE.div_ceil(columns);
    let mut lines = sentences(text, columns, reserved).unwrap_or_else(|| wrap(text, columns));
    lines.truncate((area.height / 3).into());
    let margin = u16::from(ctx.buf.area.height >= ROOMY);
    let rows = (lines.len().max(reserved) as u16).min(area.height / 3) + 2 * margin;
    let (whole, rest) = layout::top(area, rows + 2 * margin);
    let boxed = layout::inset(layout::top(layout::top(whole, margin).1, rows).0);
    for row in 0..usize::from(rows) {
        let (bar, line) = (ctx.glyphs.set.choose("▌", "|"), row.checked_sub(margin.into()).and_then(|row| lines.get(row)));
        ctx.line(layout::row(boxed, row)).put(bar, theme.accent).skip(2).put(line.unwrap_or(&""), theme.title);
    }
    if theme.has_palette {
        ctx.highlight_row(boxed);
    }
    if !is_past && snapshot.waits_for_reader() {
        let mut writer = ctx.line(layout::row(boxed, rows.saturating_sub(margin + 1).into()));
        let cells = writer.end_at(width(&button) + 1).area_of(|writer| writer.put(&button, theme.tab));
        ctx.hit(cells, Hit::Action(Action::Pause));
    }
    rest
}

/// The lines of a text if they can break between its sentences, which reads best.
fn sentences(mut text: &str, columns: usize, most: usize) -> Option<Vec<&str>> {
    let mut lines = Vec::new();
    while width(text) > columns {
        let ends = text.match_indices(' ').map(|(at, _)| at).filter(|at| text[..*at].ends_with(['.', '?', '!']));
        let (line, rest) = text.split_at(ends.take_while(|at| width(&text[..*at]) <= columns).last()?);
        lines.push(line);
        text = rest.trim_start();
    }
    lines.push(text);
    (lines.len() <= most).then_some(lines)
}
