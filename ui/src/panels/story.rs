//! The story of a run: the current note below the page, and the description with all notes.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::{Hit, RenderContext};
use crate::style::glyphs::GlyphSet;
use crate::view_id::ViewId;
use ratatui::layout::Rect;
use ratatui::style::{Color, Style};
use rumormill_scenario::values::format;

/// The maximum number of lines for a story's note.
const NOTE_LINES: usize = 4;
/// The length in columns of a long note with its time and a hint, for which rows are reserved.
const USUAL_NOTE: u16 = 200;
/// The width of a time such as `1:02:03`.
const TIME: usize = 8;

/// Draws the story's latest note at the lower edge of an area, and returns the rest. `is_past` says
/// whether the screen is rewound.
pub(crate) fn note(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    current: ViewId,
    is_past: bool,
) -> Rect {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let bar = ctx.glyphs.set.choose("▌", "|");

    // Always reserve the rows of a long note, so that the panels keep still while notes change.
    let reserved = if snapshot.story.is_empty() {
        0
    } else {
        USUAL_NOTE.div_ceil(area.width.max(1)).min(area.height / 6)
    };
    let Some((at, note)) = snapshot.note() else { return layout::bottom(area, reserved).0 };

    // Show the note's time, because it stays on the screen while the run goes on.
    let time = format::minutes(at);
    let hint = hint(ctx, current, is_past);
    let hint_columns = hint.as_ref().map_or(0, |hint| width(&hint.text) + 2);
    let columns = usize::from(area.width).saturating_sub(time.len() + 5 + hint_columns);
    let mut lines = wrap(note, columns);
    lines.truncate(NOTE_LINES.min(usize::from(area.height / 4)));

    let (rest, area) = layout::bottom(area, reserved.max(lines.len() as u16));
    let area = layout::bottom(area, lines.len() as u16).1;
    for (row, line) in lines.iter().enumerate() {
        let mut writer = ctx.line(layout::row(area, row));
        writer.skip(1).left(time.len() + 1, if row == 0 { &time } else { "" }, theme.label);
        writer.put(bar, theme.accent).skip(1).put(line, theme.title);

        let is_last = row + 1 == lines.len();
        if is_last && let Some(Hint { text, style, action }) = &hint {
            let button = writer.end_at(width(text) + 1).area_of(|writer| writer.put(text, *style));
            ctx.hit(button, Hit::Action(*action));
        }
    }
    rest
}

/// A button at the end of a note, which names the key to press.
struct Hint {
    text: String,
    style: Style,
    action: Action,
}

/// Returns the key hint for continuing a run that is paused at a note. Otherwise, if the user has
/// left the view that the story chose, returns the hint for going back to it.
fn hint(ctx: &RenderContext<'_>, current: ViewId, is_past: bool) -> Option<Hint> {
    if !is_past && ctx.snapshot.waits_for_reader() {
        // This hint is highlighted, because nothing happens until the user notices it.
        let text = " press P to continue ".to_owned();
        return Some(Hint { text, style: ctx.theme.tab, action: Action::Pause });
    }

    let view = ViewId::find(ctx.snapshot.story.last()?.scene.view.as_deref()?)?;
    if view == current {
        return None;
    }
    let text = format!("press {}", view.digit());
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
