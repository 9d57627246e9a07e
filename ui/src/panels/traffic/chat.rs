//! The rumors of a single node as a chat: the last ones, oldest first, then the line for the next
//! one, and a rule.

use super::feed;
use super::rumors::{self, RumorRow};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::input_line::InputLine;
use crate::state::{Hit, RenderContext};
use ratatui::layout::Rect;
use rumormill_node::proto::chat::MAX_LENGTH;
use rumormill_scenario::state::model::RelayTrace;
use rumormill_scenario::values::format;

/// The number of rows for rumors in a chat panel of the usual height. A taller panel gives them a
/// third of its rows.
const USUAL_ROWS: usize = 6;
/// The maximum width to which the chat pads senders' names, so that one long name doesn't take the
/// room of all texts.
const MAX_PADDED_NAME: usize = 16;
/// The minimum panel height at which a separator line is drawn below the chat while the user isn't
/// typing.
const ROOM_FOR_RULE: u16 = 7;

/// A rumor that the chat has room for.
struct Entry<'a> {
    relay: &'a RelayTrace,
    row: RumorRow,
    height: u16,
}

/// The chat of rumors at the top of a single node's panel of relayed messages. It is empty until
/// there is a rumor, or the user begins typing one.
#[derive(Default)]
pub(super) struct Chat<'a> {
    /// The rumors that the chat shows, oldest first.
    entries: Vec<Entry<'a>>,
    /// The rumor that the user is typing.
    line: Option<&'a InputLine>,
    has_rule: bool,
    /// The number of rumors that the chat has no room for.
    hidden: usize,
}

impl<'a> Chat<'a> {
    /// Lays out the chat, choosing the rumors that fit into a panel with the area `inside`.
    pub(super) fn new(
        ctx: &RenderContext<'a>,
        inside: Rect,
        newest_first: &[&'a RelayTrace],
    ) -> Self {
        let name_widths = newest_first.iter().map(|relay| width(&rumors::sender(ctx, relay).0));
        let names = name_widths.filter(|columns| *columns <= MAX_PADDED_NAME).max().unwrap_or(0);
        let room = feed::after_start(ctx, inside, true).width;

        let mut rows = Vec::new();
        let mut demands = Vec::new();
        for relay in newest_first {
            let row = RumorRow::in_chat(ctx, relay, room, names);
            demands.push(Demand {
                sender: ctx.ui.rumor_sender(relay).unwrap_or_default(),
                rows: row.height(),
            });
            rows.push(row);
        }

        let line = ctx.rumor_line;
        let has_rule =
            line.is_some() || (!newest_first.is_empty() && inside.height >= ROOM_FOR_RULE);
        let free = inside.height.saturating_sub(u16::from(line.is_some()) + u16::from(has_rule));
        let heights = share_rows(&demands, rows_for_rumors(free.into(), ctx.ui.here().enlarged));

        let mut entries = Vec::new();
        for ((relay, row), height) in newest_first.iter().zip(rows).zip(heights).rev() {
            if height > 0 {
                entries.push(Entry { relay, row, height: height as u16 });
            }
        }
        let hidden = newest_first.len() - entries.len();
        Self { entries, line, has_rule, hidden }
    }

    /// Returns a note that says where to find the rumors that don't fit, so that they don't look
    /// lost.
    pub(super) fn note(&self) -> Option<String> {
        (self.hidden > 0).then(|| {
            format!(
                "{} in Messages",
                format::plural(self.hidden as u64, "more rumor", "more rumors")
            )
        })
    }

    /// Returns the [keys](RelayTrace::key) of the shown rumors, from the top down.
    pub(super) fn keys(&self) -> Vec<Option<u64>> {
        self.entries.iter().map(|entry| entry.relay.key).collect()
    }

    /// Returns the number of rows that the chat takes, including its separator line.
    pub(super) fn height(&self) -> u16 {
        let rumors: u16 = self.entries.iter().map(|entry| entry.height).sum();
        rumors + u16::from(self.line.is_some()) + u16::from(self.has_rule)
    }

    /// Draws the chat. `selected` is a position in the panel's list, which begins with the rumors.
    pub(super) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect, selected: usize) {
        let mut rest = area;
        for (position, entry) in self.entries.iter().enumerate() {
            let (at, below) = layout::top(rest, entry.height);
            let text = feed::draw_start(ctx, at, entry.relay, ctx.glyphs.yours, true);
            entry.row.draw(ctx, text);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
            rest = below;
        }

        if let Some(line) = self.line {
            let (at, below) = layout::top(rest, 1);
            draw_line(ctx, at, line);
            rest = below;
        }

        // Draw the rule in the remaining row. Without `has_rule` there is none, and this draws
        // nothing.
        let rule = layout::inset(rest);
        let style = ctx.theme.border;
        let symbols = ctx.glyphs.border.horizontal_top.repeat(rule.width.into());
        ctx.line(rule).put(&symbols, style);
    }
}

/// Draws the text that the user is typing, and its length once that is too much for a rumor.
fn draw_line(ctx: &mut RenderContext<'_>, row: Rect, line: &InputLine) {
    let theme = ctx.theme;
    let prompt = ctx.glyphs.set.choose("› ", "> ");
    let length = line.text().trim().chars().count();
    let warning = if length > MAX_LENGTH {
        format!(" {length}/{MAX_LENGTH} characters")
    } else {
        String::new()
    };

    let mut writer = ctx.line(layout::inset(row));
    let columns = writer.put(prompt, theme.ok).room().saturating_sub(width(&warning));
    let cursor = line.draw(&mut writer, columns, theme);
    writer.end_at(width(&warning)).put(&warning, theme.bad);
    ctx.cursor = cursor;

    // Highlight the row only with a palette. Otherwise it would be reversed, which hides the
    // cursor.
    if theme.has_palette {
        ctx.highlight_row(row);
    }
}

/// Returns how many of a panel's `free` rows the rumors may take. The other messages keep at least
/// about a third.
fn rows_for_rumors(free: usize, is_enlarged: bool) -> usize {
    let most = free - (free + 1) / 3;
    if is_enlarged { most } else { most.min(USUAL_ROWS.max(free / 3)) }
}

/// A rumor's sender, and the number of rows that the rumor needs to be read in full.
struct Demand<'a> {
    sender: &'a str,
    rows: usize,
}

/// Divides `total` rows among rumors, and returns the height of each. Newer rumors come first, but
/// no sender gets the last third while another one needs it, so that a flood doesn't hide the
/// others.
fn share_rows(newest_first: &[Demand<'_>], total: usize) -> Vec<usize> {
    let fair_share = total - total.div_ceil(3);
    let mut heights = vec![0; newest_first.len()];
    let mut free = total;

    for limit in [fair_share, total] {
        for (position, demand) in newest_first.iter().enumerate() {
            let of_sender = newest_first
                .iter()
                .zip(&heights)
                .filter(|(other, _)| other.sender == demand.sender);
            let taken: usize = of_sender.map(|(_, height)| height).sum();
            let granted = (demand.rows - heights[position]).min(limit - taken).min(free);
            heights[position] += granted;
            free -= granted;
        }
    }
    heights
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shares(newest_first: &[(&str, usize)], total: usize) -> Vec<usize> {
        let demands: Vec<_> =
            newest_first.iter().map(|&(sender, rows)| Demand { sender, rows }).collect();
        share_rows(&demands, total)
    }

    #[test]
    fn newest_rumors_get_the_rows() {
        assert_eq!(shares(&[("ann", 1), ("ann", 2), ("ben", 3), ("eve", 1)], 6), [1, 2, 3, 0]);
        assert_eq!(shares(&[("ann", 2), ("ben", 1)], 1), [1, 0]);
    }

    #[test]
    fn one_sender_gets_all_rows_only_if_nobody_else_needs_them() {
        assert_eq!(shares(&[("eve", 2), ("eve", 2), ("eve", 2)], 6), [2, 2, 2]);
        assert_eq!(
            shares(&[("eve", 2), ("eve", 2), ("eve", 2), ("ann", 1), ("ben", 1)], 6),
            [2, 2, 0, 1, 1]
        );
    }
}
