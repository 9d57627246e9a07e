//! The keys that work in the current view, on one screen.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::keys::{Action, KeyBinding, Scope};
use crate::panels::frame::footer::has_use;
use crate::state::RenderContext;
use crate::view_id::ViewId;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;

/// The width of an entry in the short help.
const ENTRY: u16 = 26;
/// The minimum width of the keys in an entry of the short help.
const KEYS: usize = 6;
/// The maximum number of entries in a row of the short help.
const MAX_COLUMNS: u16 = 4;

struct Entry {
    keys: Vec<String>,
    summary: &'static str,
    scope: Scope,
    /// Whether the menu lists the key too, which means that it acts on the network rather than on
    /// the view.
    is_in_menu: bool,
}

enum Line<'a> {
    Heading(String),
    Entries(Vec<&'a Entry>),
}

/// Returns whether a binding's first key performs its action on this screen, and is of use there.
fn works_here(
    ctx: &RenderContext<'_>,
    binding: &KeyBinding,
    view: ViewId,
    can_filter: bool,
) -> bool {
    if !ctx.keys.has_own_key(binding, ctx.ui.screen_mode(), ctx.ui.key_context()) {
        return false;
    }

    match binding.action {
        Action::Filter => can_filter,
        // Undo is always listed, because people want to know about it before they try an action.
        Action::Undo => true,
        Action::Columns if view == ViewId::Messages => ctx.ui.shows_diagram(),
        Action::NextPanel | Action::PreviousPanel | Action::Enlarge => view.panels() > 1,
        action => has_use(ctx.ui, action),
    }
}

/// Returns the entries for the keys that work in a view. Keys with the same summary share one.
fn entries(ctx: &RenderContext<'_>, view: ViewId, can_filter: bool) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    let mut listed = Vec::new();
    for binding in ctx.keys.bindings() {
        if !works_here(ctx, binding, view, can_filter) {
            continue;
        }
        let Some((summary, key)) = binding.summary().zip(binding.keys.first()) else { continue };
        // List only an action's first binding. It can have further keys in some views.
        if listed.contains(&binding.action) {
            continue;
        }
        listed.push(binding.action);

        let key = key.label(ctx.glyphs.set);
        match entries.iter_mut().find(|entry| entry.summary == summary) {
            Some(entry) => entry.keys.push(key),
            None => entries.push(Entry {
                keys: vec![key],
                summary,
                scope: binding.scope,
                is_in_menu: binding.menu.is_some(),
            }),
        }
    }

    // The keys of the stage go first, because a presenter looks for them.
    entries.sort_by_key(|entry| entry.scope != Scope::Stage);
    entries
}

/// Arranges entries in columns, to be read from top to bottom.
fn section<'a>(heading: String, entries: &[&'a Entry], columns: usize) -> Vec<Line<'a>> {
    let rows = entries.len().div_ceil(columns);
    let lines = (0..rows)
        .map(|row| Line::Entries(entries.iter().skip(row).step_by(rows).copied().collect()));
    (rows > 0).then_some(Line::Heading(heading)).into_iter().chain(lines).collect()
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    view: ViewId,
    can_filter: bool,
    scroll: &mut Scroll,
) {
    let theme = ctx.theme;
    let more = ctx.key_label(Action::Help).map(|key| format!("{key} again: all keys and words"));
    let note = ctx.join([more, ctx.hint(Action::Back, "closes")]);
    let inside = ctx.frame(area, "Help", &note);

    let entries = entries(ctx, view, can_filter);
    let (actions, others): (Vec<&Entry>, Vec<&Entry>) =
        entries.iter().partition(|entry| entry.is_in_menu);
    let (local, general): (Vec<&Entry>, Vec<&Entry>) =
        others.into_iter().partition(|entry| entry.scope != Scope::Everywhere);
    let columns = usize::from((inside.width / ENTRY).clamp(1, MAX_COLUMNS));
    let here = if ctx.ui.stage().is_some() {
        "On the stage".to_owned()
    } else {
        format!("In {}", view.title(ctx.snapshot))
    };
    let mut lines = section(here, &local, columns);
    lines.extend(section("Actions".to_owned(), &actions, columns));
    lines.extend(section("Everywhere".to_owned(), &general, columns));

    let visible = scroll.visible(inside.height.into(), lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (at, position) in layout::rows(inside, visible) {
        match &lines[position] {
            Line::Heading(text) => {
                ctx.line(at).skip(1).put(text, theme.title);
            }
            Line::Entries(entries) => draw_entries(ctx, at, entries),
        }
    }
}

fn draw_entries(ctx: &mut RenderContext<'_>, row: Rect, entries: &[&Entry]) {
    let theme = ctx.theme;
    let columns = usize::from((row.width / (row.width / ENTRY).clamp(1, MAX_COLUMNS)).max(1));
    let mut writer = ctx.line(row);
    for (position, entry) in entries.iter().enumerate() {
        let keys = match &entry.keys[..] {
            [first, _, .., last] => format!("{first}-{last}"),
            keys => keys.join(" "),
        };
        writer
            .column(position * columns)
            .right(KEYS.max(width(&keys)), &keys, theme.accent)
            .skip(1)
            .put(entry.summary, theme.text);
    }
}
