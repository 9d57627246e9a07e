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

/// Draws the last note at the lower edge of an area, and returns the rest.
pub(crate) fn note(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    current: ViewId,
    is_past: bool,
) -> Rect {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let snapshot = ctx.snapshot;
    // The panels keep still while the notes change.
    let reserved = if snapshot.story.is_empty() {
        0
    } else {
        USUAL_NOTE.div_ceil(area.width.max(1)).min(area.height / 6)
    };
    let Some((at, note)) = snapshot.note() else { return layout::bottom(area, reserved).0 };
    let is_waiting = !is_past && snapshot.waits_for_reader();
    // The user has chosen another view.
    let view = snapshot
        .story
        .last()
        .and_then(|moment| ViewId::find(moment.scene.view.as_deref()?))
        .filter(|view| *view != current);
    let (hint, action) = match view {
        _ if is_waiting => (" press P to continue ".to_owned(), Some(Action::Pause)),
        Some(view) => (format!("press {}", view.digit()), Some(Action::Show(view))),
        None => (String::new(), None),
    };
    // A note tells of its moment, and stays while the run goes on.
    let time = format::minutes(at);
    let columns = usize::from(area.width).saturating_sub(time.len() + 5);
    let mut lines =
        wrap(note, columns.saturating_sub(if hint.is_empty() { 0 } else { width(&hint) + 2 }));
    lines.truncate(NOTE_LINES.min(usize::from(area.height / 4)));
    let (rest, area) = layout::bottom(area, reserved.max(lines.len() as u16));
    let area = layout::bottom(area, lines.len() as u16).1;
    for (row, line) in lines.iter().enumerate() {
        let mut writer = ctx.line(layout::row(area, row));
        writer
            .skip(1)
            .left(time.len() + 1, if row == 0 { &time } else { "" }, theme.label)
            .put(glyphs.set.choose("▌", "|"), theme.accent)
            .skip(1)
            .put(line, theme.title);
        if let Some(action) = action.filter(|_| row + 1 == lines.len()) {
            // The run waits, so this must not be overlooked.
            let style = if is_waiting { theme.tab } else { theme.accent };
            let button = writer.end_at(width(&hint) + 1).area_of(|writer| writer.put(&hint, style));
            ctx.hit(button, Hit::Action(action));
        }
    }
    rest
}

/// Draws the headline of the preset at the upper edge of an area, and returns the rest.
pub(crate) fn headline(ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
    let text = &ctx.snapshot.headline;
    let style = ctx.theme.accent.bold();
    let (row, rest) = layout::top(area, (!text.is_empty()).into());
    ctx.line(row).skip(1).put(text, style);
    rest
}

/// Draws the description of the run at the lower edge of the page, and its notes so far if the user
/// asked for them.
pub(crate) fn description(ctx: &mut RenderContext<'_>, area: Rect, has_notes: bool) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let columns = usize::from(area.width).saturating_sub(4);
    let about = Some(&snapshot.about).filter(|about| !about.is_empty());
    let about = about
        .into_iter()
        .flat_map(|about| about.lines())
        .filter(|line| !is_code(line) || ctx.glyphs.set != GlyphSet::Ascii);
    let about = about.flat_map(|line| wrap(line, columns));
    let mut lines: Vec<_> = about.map(|line| (String::new(), line)).collect();
    for moment in snapshot.story.iter().filter(|_| has_notes) {
        let Some(note) = &moment.scene.note else { continue };
        for (row, line) in wrap(note, columns.saturating_sub(TIME + 1)).into_iter().enumerate() {
            lines.push((if row == 0 { format::minutes(moment.at) } else { " ".to_owned() }, line));
        }
    }
    if lines.is_empty() {
        return;
    }
    let area = layout::bottom(area, lines.len() as u16 + 2).1;
    let inside = ctx.floating_frame(area, &snapshot.title, "", false);
    // The last notes matter most.
    let hidden = lines.len().saturating_sub(inside.height.into());
    for (row, (time, line)) in lines.into_iter().skip(hidden).enumerate() {
        let mut writer = ctx.line(layout::row(inside, row));
        writer.skip(1);
        if !time.is_empty() {
            writer.right(TIME, &time, theme.label).skip(1);
        }
        // Cameras need the colors of a QR code, whatever the theme is.
        writer.put(
            line,
            if is_code(line) { Style::new().fg(Color::White).bg(Color::Black) } else { theme.text },
        );
    }
}

/// Returns whether a line is part of a QR code.
fn is_code(line: &str) -> bool {
    line.contains('█') && line.chars().all(|character| matches!(character, '█' | '▀' | '▄' | ' '))
}
