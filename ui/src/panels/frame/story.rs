//! The story of a run: the current note below the page, and the description with all notes.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::pacing::{Approach, Pacing};
use crate::state::{Hit, RenderContext};
use crate::style::glyphs::GlyphSet;
use crate::view_id::ViewId;
use ratatui::layout::Rect;
use ratatui::style::{Color, Style};
use rumormill_scenario::values::format;

/// The width beside a demo's note, for its progress and its button: `step 10 of 12`.
const CORNER: usize = 13;
/// The length in columns of a long note with its time and a hint, for which rows are reserved.
const USUAL_NOTE: u16 = 200;
/// The width of a time such as `1:02:03`.
const TIME: usize = 8;

/// Draws the story's latest note at the lower edge of an area, and returns the rest.
pub(crate) fn note(ctx: &mut RenderContext<'_>, area: Rect, pacing: Pacing) -> Rect {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let bar = ctx.glyphs.set.choose("▌", "|");
    let progress = progress(ctx);

    // Always reserve the rows of a long note, so that the panels keep still while notes change.
    let reserved = if snapshot.story.is_empty() && progress.is_none() {
        0
    } else {
        USUAL_NOTE.div_ceil(area.width.max(1)).min(area.height / 6)
    };
    if snapshot.note().is_none() && progress.is_none() {
        return layout::bottom(area, reserved).0;
    }

    // Show the note's time, because it stays on the screen while the run goes on.
    let (time, note) = match snapshot.note() {
        Some((at, note)) => (format::minutes(at), note),
        None => (String::new(), ""),
    };
    let hint = hint(ctx, pacing);
    let hint_width = hint.as_ref().map_or(0, |hint| width(&hint.text));
    // A demo's lines keep their length while its button comes and goes.
    let corner = if progress.is_some() { hint_width.max(CORNER) } else { hint_width };
    let gap = if corner > 0 { 2 } else { 0 };

    let mut lines =
        wrap(note, usize::from(area.width).saturating_sub(time.len() + 5 + corner + gap));
    if progress.is_some() && lines.len() < 2 {
        // The progress and the button have a row each.
        lines.push("");
    }
    lines.truncate(usize::from(area.height / 2));

    let (rest, area) = layout::bottom(area, reserved.max(lines.len() as u16));
    let area = layout::bottom(area, lines.len() as u16).1;
    if !note.is_empty() {
        for (row, line) in lines.iter().enumerate() {
            let mut writer = ctx.line(layout::row(area, row));
            writer.skip(1).left(time.len() + 1, if row == 0 { &time } else { "" }, theme.label);
            writer.put(bar, theme.accent).skip(1).put(line, theme.title);
        }
    }

    let (above, last_row) = layout::bottom(area, 1);
    if let Some(text) = progress {
        ctx.line(layout::bottom(above, 1).1).end_at(width(&text) + 1).put(&text, theme.label);
    }
    if let Some(Hint { text, style, action }) = hint {
        let mut writer = ctx.line(last_row);
        let button = writer.end_at(hint_width + 1).area_of(|writer| writer.put(&text, style));
        ctx.hit(button, Hit::Action(action));
    }
    rest
}

/// Returns how far a demo that is being presented in the views has come, such as `step 2 of 5`.
fn progress(ctx: &RenderContext<'_>) -> Option<String> {
    if !ctx.ui.key_context().steps_in_views {
        return None;
    }
    Some(match ctx.snapshot.steps()? {
        (0, total) => format::plural(total.into(), "step", "steps"),
        (told, total) => format!("step {told} of {total}"),
    })
}

/// A button at the end of a note, which names the key to press.
struct Hint {
    text: String,
    style: Style,
    action: Action,
}

/// Returns the key hint for continuing a demo, or another run that is paused at a note. Otherwise,
/// if the user has left the view that the story chose, returns the hint for going back to it.
fn hint(ctx: &RenderContext<'_>, pacing: Pacing) -> Option<Hint> {
    // The hints for continuing are highlighted, because nothing happens until the user notices.
    if ctx.ui.key_context().steps_in_views
        && let Some(key) = ctx.key_label(Action::NextStep)
    {
        let effect = match pacing.approach {
            Some(Approach::Skipping) => return None,
            Some(Approach::Playing) => "skip",
            None if ctx.snapshot.has_steps_left() => "next",
            // No step follows the last one, but the run goes on.
            None => "resume",
        };
        let text = format!(" {key} {effect} ");
        return Some(Hint { text, style: ctx.theme.tab, action: Action::NextStep });
    }
    if pacing.age.is_none() && ctx.snapshot.waits_for_reader() {
        let text = format!(" press {} to continue ", ctx.key_label(Action::Pause)?);
        return Some(Hint { text, style: ctx.theme.tab, action: Action::Pause });
    }

    let view = ViewId::find(ctx.snapshot.story.last()?.scene.view.as_deref()?)?;
    if view == ctx.ui.view() {
        return None;
    }
    let text = format!("press {}", ctx.key_label(Action::Show(view))?);
    Some(Hint { text, style: ctx.theme.accent, action: Action::Show(view) })
}

/// Draws the headline of the preset at the upper edge of an area, and returns the rest.
pub(crate) fn headline(ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
    let text = &ctx.snapshot.headline;
    let style = ctx.theme.accent.bold();
    let (row, rest) = layout::top(area, (!text.is_empty()).into());
    ctx.line(row).skip(1).put(text, style);
    rest
}

/// Draws the run's description at the bottom of the page. If `has_notes` is set, the story's notes
/// so far follow it.
pub(crate) fn description(ctx: &mut RenderContext<'_>, area: Rect, has_notes: bool) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let columns = usize::from(area.width).saturating_sub(4);

    // Each line of a note has a column for its time, which only the first one fills.
    let mut lines: Vec<(Option<String>, &str)> = Vec::new();
    let can_draw_code = ctx.glyphs.set != GlyphSet::Ascii;
    for paragraph in snapshot.about.lines().filter(|line| can_draw_code || !is_code(line)) {
        lines.extend(wrap(paragraph, columns).into_iter().map(|line| (None, line)));
    }
    if has_notes {
        for moment in &snapshot.story {
            let Some(note) = &moment.scene.note else { continue };
            let note_lines = wrap(note, columns.saturating_sub(TIME + 1));
            for (row, line) in note_lines.into_iter().enumerate() {
                let time = if row == 0 { format::minutes(moment.at) } else { " ".to_owned() };
                lines.push((Some(time), line));
            }
        }
    }
    if lines.is_empty() {
        return;
    }

    let area = layout::bottom(area, lines.len() as u16 + 2).1;
    let inside = ctx.floating_frame(area, &snapshot.title, "", false);
    // If not all lines fit, drop the first ones, because the latest notes matter most.
    let hidden = lines.len().saturating_sub(inside.height.into());
    // A QR code is white on black whatever the theme is, so that cameras can read it.
    let code_style = Style::new().fg(Color::White).bg(Color::Black);
    for (row, (time, line)) in lines.into_iter().skip(hidden).enumerate() {
        let mut writer = ctx.line(layout::row(inside, row));
        writer.skip(1);
        if let Some(time) = time {
            writer.right(TIME, &time, theme.label).skip(1);
        }
        writer.put(line, if is_code(line) { code_style } else { theme.text });
    }
}

/// Returns whether a line is part of a QR code.
fn is_code(line: &str) -> bool {
    line.contains('█') && line.chars().all(|character| matches!(character, '█' | '▀' | '▄' | ' '))
}
