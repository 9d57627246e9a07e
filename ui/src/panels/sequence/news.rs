//! On a stage, sets the rows of the current step apart from those that the audience has seen.

use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::Subject;
use rumormill_scenario::state::model::SequenceRow;
use rumormill_scenario::values::format;
use std::time::Duration;

#[derive(Clone, Copy)]
pub(crate) struct News {
    /// Later rows are new.
    pub since: Duration,
    /// The number of the row that is explained beside the diagram.
    pub explained: Option<u64>,
}

impl News {
    /// Restyles a row that has been drawn.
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

/// A run of messages is new as long as it grows.
pub(crate) fn is_new(row: &SequenceRow, since: Duration) -> bool {
    let last = row.entry.message().and_then(|message| message.frames.last());
    last.map_or(row.at, |line| line.at) > since
}

/// How the summary of a message has a subject.
fn spellings(ctx: &RenderContext<'_>, subject: &Subject) -> Vec<String> {
    match subject {
        Subject::Node(index) => {
            ctx.snapshot.node(*index).map(|node| node.name.clone()).into_iter().collect()
        }
        Subject::Block(height) => {
            ["height", "block"].map(|word| format!("{word} {}", format::exact(*height))).into()
        }
        // It may also be the number of headers or blocks from the first one on.
        Subject::Value(text) => vec![format!("blocks 1 to {text}")],
        _ => Vec::new(),
    }
}

/// The cells of a row that have these whole words.
fn find(ctx: &RenderContext<'_>, row: Rect, words: &str) -> Option<Rect> {
    // One byte for each cell, so that a position in the text is a column.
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
