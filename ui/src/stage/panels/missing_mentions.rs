//! A line below the panels, for whatever the note names and no panel has shown.

use crate::canvas::layout;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::preset::{Mention, MentionTarget};
use rumormill_scenario::values::format;

/// Columns between two entries.
const GAP: usize = 3;

struct Entry {
    before: String,
    subject: MentionTarget,
    text: String,
    after: String,
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let mut rest = layout::inset(area);
    for mention in ctx.spotlight.missing() {
        let Some(entry) = entry(ctx, mention) else { continue };
        let style = ctx.spot(&entry.subject, theme.accent);

        let mut writer = ctx.line(rest);
        writer
            .put(&entry.before, theme.text)
            .put(&entry.text, style)
            .put(&entry.after, theme.text)
            .skip(GAP);
        rest = layout::left(rest, rest.width - writer.room() as u16).1;
    }
}

/// Returns the entry to display for something that a slide's note mentions, or `None` for a word
/// that only looks like the name of a node.
fn entry(ctx: &RenderContext<'_>, mention: &Mention) -> Option<Entry> {
    let mut entry = Entry {
        before: String::new(),
        subject: mention.subject.clone(),
        text: mention.text.clone(),
        after: String::new(),
    };

    if let MentionTarget::Node(index) = mention.subject {
        let node = ctx.snapshot.node(index)?;
        entry.after = if node.is_running() {
            format!(" is at block {}", format::exact(node.height))
        } else {
            " isn't running".to_owned()
        };
    } else if !mention.text.contains(&mention.label) {
        entry.before = format!("{}: ", mention.label);
    }
    Some(entry)
}
