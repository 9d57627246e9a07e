//! On a stage, sets the rows of the current step apart from those that the audience has seen.

use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::MentionTarget;
use rumormill_scenario::state::model::SequenceRow;
use rumormill_scenario::values::format;
use std::time::Duration;

#[derive(Clone, Copy)]
pub(crate) struct News {
    /// The run time after which a diagram's rows count as new in the current step.
    pub since: Duration,
    /// The number of the row that is explained beside the diagram.
    pub explained: Option<u64>,
}

impl News {
    /// Restyles a diagram's row after it has been drawn. A row from before the story's current step
    /// is dimmed. A newer row is highlighted, as is anything in it that the story's note mentions.
    pub(super) fn mark(self, ctx: &mut RenderContext<'_>, area: Rect, row: &SequenceRow) {
        let theme = ctx.theme;
        let area = area.intersection(ctx.buf.area);
        if !is_new(row, self.since) {
            ctx.buf.set_style(area, Style::reset().patch(theme.label));
            return;
        }

        let mark = if self.explained == Some(row.number) { ctx.glyphs.play } else { "+" };
        ctx.line(area).put(mark, theme.accent.bold());
        if theme.has_palette {
            ctx.highlight_row(area);
        }

        for subject in ctx.spotlight.subjects() {
            for words in spellings(ctx, subject) {
                if let Some(cells) = find(ctx, area, &words) {
                    let style = ctx.spot(subject, theme.title);
                    ctx.buf.set_style(cells, Style::reset().patch(style));
                }
            }
        }
    }
}

/// Returns whether a diagram's row is later than `since`. A row that stands for a series of
/// messages is judged by the last of them.
pub(crate) fn is_new(row: &SequenceRow, since: Duration) -> bool {
    let last = row.entry.message().and_then(|message| message.frames.last());
    last.map_or(row.at, |line| line.at) > since
}

/// Returns the phrases by which a message's summary may refer to a node, block or number that the
/// story's note mentions.
fn spellings(ctx: &RenderContext<'_>, subject: &MentionTarget) -> Vec<String> {
    match subject {
        MentionTarget::Node(index) => {
            ctx.snapshot.node(*index).map(|node| node.name.clone()).into_iter().collect()
        }
        MentionTarget::Block(height) => {
            ["height", "block"].map(|word| format!("{word} {}", format::exact(*height))).into()
        }
        // A value may also be a number of headers or blocks, counted from the first one.
        MentionTarget::Value(text) => vec![format!("blocks 1 to {text}")],
        _ => Vec::new(),
    }
}

/// Finds these whole words in a row on the screen, and returns their cells.
fn find(ctx: &RenderContext<'_>, row: Rect, words: &str) -> Option<Rect> {
    // Build a text with one byte for each cell, so that a position in it is a column.
    let mut text = String::new();
    for position in row.positions() {
        text.push(ctx.buf[position].symbol().chars().next().filter(char::is_ascii).unwrap_or(' '));
    }

    let start = text.match_indices(words).map(|(start, _)| start).find(|start| {
        let after = text[start + words.len()..].trim_start_matches(',');
        text[..*start].ends_with([' ', '[']) && after.starts_with([' ', ']'])
    })?;
    Some(Rect { x: row.x + start as u16, width: words.len() as u16, ..row })
}
