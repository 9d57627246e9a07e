//! The rumors among the relayed messages: their rows, and which of them a cluster's short list has
//! room for.

use super::feed::{self, Words};
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::state::{RenderContext, UiState};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::proto::chat::OFFER_TIME;
use rumormill_scenario::state::model::RelayTrace;

/// The maximum number of rumors in a cluster's short message list, however tall it is.
const MAX_SHOWN: usize = 4;
/// The number of blank columns between a rumor's text and its route, and in a chat between the
/// sender and the text.
const GAP: usize = 2;

/// Removes rumors from a message list until they fill less than half of `rows`. Each sender's
/// latest is kept first, so that a flood doesn't hide the others.
pub(super) fn thin_out(ui: &UiState, newest_first: &mut Vec<&RelayTrace>, rows: usize) {
    let mut senders = Vec::new();
    let mut kept = Vec::new();
    let mut superseded = Vec::new();
    for relay in newest_first.iter() {
        let Some(sender) = ui.rumor_sender(relay) else { continue };
        if senders.contains(&sender) {
            superseded.push(relay.key);
        } else {
            senders.push(sender);
            kept.push(relay.key);
        }
    }

    kept.extend(superseded);
    kept.truncate((rows.saturating_sub(1) / 2).clamp(1, MAX_SHOWN));
    newest_first.retain(|relay| ui.rumor_sender(relay).is_none() || kept.contains(&relay.key));
}

pub(super) fn quoted(relay: &RelayTrace) -> String {
    format!("\"{}\"", relay.note)
}

/// A rumor with its sender and its route, laid out for a certain width.
pub(super) struct RumorRow {
    sender: (String, Style),
    text: String,
    route: Words,
    /// The number of columns before a rumor's text, which hold the sender's name.
    indent: usize,
    /// The width of each line of a rumor's text except the last, which also holds the rumor's
    /// route.
    columns: usize,
    /// The column where the rumor's route begins, counted from the start of the text. A longer text
    /// pushes it to the right.
    route_column: usize,
}

impl RumorRow {
    /// Lays out a rumor for a list of other messages, with its text in quotes and its route at the
    /// right edge.
    pub(super) fn quoted(ctx: &RenderContext<'_>, relay: &RelayTrace, room: u16) -> Self {
        let sender = sender(ctx, relay);
        let indent = width(&sender.0) + 1;
        let columns = usize::from(room).saturating_sub(indent);
        Self {
            sender,
            text: quoted(relay),
            route: route(ctx, relay, columns / 2),
            indent,
            columns,
            route_column: columns,
        }
    }

    /// Lays out a rumor for the chat, whose senders are padded to `names` columns. Its route lines
    /// up with those of the other messages.
    pub(super) fn in_chat(
        ctx: &RenderContext<'_>,
        relay: &RelayTrace,
        room: u16,
        names: usize,
    ) -> Self {
        let sender = sender(ctx, relay);
        let indent = width(&sender.0).max(names) + GAP;
        let columns = usize::from(room).saturating_sub(indent);
        let (sentence, _) = feed::sentence_and_path(room.into(), true);
        let route_column = sentence.saturating_sub(indent);

        // Drop a route that takes more than half of the width, because the text matters more.
        let mut route = route(ctx, relay, columns / 2);
        if feed::columns(&route) > columns / 2 {
            route.clear();
        }
        Self { sender, text: relay.note.clone(), route, indent, columns, route_column }
    }

    /// Returns the number of rows that the rumor needs to be read in full.
    pub(super) fn height(&self) -> usize {
        let lines = wrap(&self.text, self.columns);
        let displaces_route = lines.last().is_some_and(|last| width(last) > self.beside_route());
        lines.len() + usize::from(displaces_route)
    }

    /// Returns the width left for the rumor's text in the last line, beside its route.
    fn beside_route(&self) -> usize {
        if self.route.is_empty() {
            self.columns
        } else {
            self.columns.saturating_sub(feed::columns(&self.route) + GAP)
        }
    }

    /// Draws as much of the rumor as the area has rows for, and returns the number of rows taken.
    pub(super) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) -> u16 {
        let style = ctx.theme.title;
        let (name, name_style) = &self.sender;
        ctx.line(area).put(name, *name_style);

        let area = layout::left(area, self.indent as u16).1;
        let last_row = self.height().min(area.height.into()).saturating_sub(1);
        let mut rest = self.text.trim();
        for row in 0..last_row {
            let line = wrap(rest, self.columns)[0];
            ctx.line(layout::row(area, row)).put(line, style);
            rest = rest[line.len()..].trim_start();
        }

        let text_columns =
            width(rest).max(self.route_column.saturating_sub(GAP)).min(self.beside_route());
        let (left, right) = layout::left(layout::row(area, last_row), text_columns as u16);
        ctx.line(left).put(rest, style);
        feed::put(ctx, layout::left(right, GAP as u16).1, &self.route);
        last_row as u16 + 1
    }
}

/// Returns the name that a rumor claims to come from, and its color.
pub(super) fn sender(ctx: &RenderContext<'_>, relay: &RelayTrace) -> (String, Style) {
    feed::named(ctx, ctx.ui.rumor_sender(relay).unwrap_or_default())
}

/// Returns the route that a rumor took, as styled node names. A single node only knows the peer
/// that a rumor came through, or the peers that it sent its own to.
fn route(ctx: &RenderContext<'_>, relay: &RelayTrace, room: usize) -> Words {
    match &relay.path[..] {
        [peer, own] if ctx.ui.viewpoint().is_single() => {
            let arrow = (format!(" {} ", ctx.glyphs.arrow), ctx.theme.label);
            vec![feed::named(ctx, peer), arrow, feed::named(ctx, own)]
        }
        [_] if ctx.ui.viewpoint().is_single()
            && !relay.has_unknown_start
            && relay.sent_to.is_empty() =>
        {
            vec![unsent_mark(ctx, relay)]
        }
        _ => feed::path_of(ctx, relay, room),
    }
}

/// Returns the word, `waiting` or `expired`, that replaces the route of the node's own rumor while
/// it has reached no peer.
fn unsent_mark(ctx: &RenderContext<'_>, relay: &RelayTrace) -> (String, Style) {
    if ctx.snapshot.clock.elapsed <= relay.at + OFFER_TIME {
        ("waiting".to_owned(), ctx.theme.warn)
    } else {
        ("expired".to_owned(), ctx.theme.label)
    }
}
