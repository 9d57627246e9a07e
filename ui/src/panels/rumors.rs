//! The rumors among the relayed messages: which of them a short list has room for, and their rows.

use super::feed::{self, Words};
use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::state::{RenderContext, UiState};
use ratatui::layout::Rect;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::state::model::Relay;

/// The most that a short list shows, however tall it is.
const MAX_SHOWN: usize = 4;
/// Columns between a text and its route.
const GAP: usize = 2;

/// Leaves as many rumors as fill less than half of `rows`. Each sender's latest goes first, so that a flood doesn't hide the others.
pub(super) fn thin_out(ui: &UiState, newest_first: &mut Vec<&Relay>, rows: usize) {
    let mut senders = Vec::new();
    let mut ranked = Vec::new();
    for relay in newest_first.iter() {
        let Some(sender) = ui.rumor_sender(relay) else { continue };
        ranked.push((senders.contains(&sender), relay.key));
        senders.push(sender);
    }

    ranked.shared_sort_by_key(|(is_superseded, _)| *is_superseded);
    ranked.truncate((rows.saturating_sub(1) / 2).clamp(1, MAX_SHOWN));
    newest_first.retain(|relay| ui.rumor_sender(relay).is_none() || ranked.iter().any(|(_, key)| *key == relay.key));
}

pub(super) fn quoted(relay: &Relay) -> String {
    format!("\"{}\"", relay.note)
}

/// Draws a rumor into the first row of an area, and into the second if it needs that. Returns the rows that it has taken.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, relay: &Relay, sender: &str) -> u16 {
    let (name, style) = ctx.name(sender);
    ctx.line(area).put(name, style);
    let area = layout::left(area, width(name) as u16 + 1).1;

    let columns = usize::from(area.width);
    let route = route(ctx, relay, columns / 2);
    let beside_route = columns.saturating_sub(feed::columns(&route) + GAP);

    let text = quoted(relay);
    let mut last_line = text.as_str();
    let mut rows = 1;
    let style = ctx.theme.title;
    if width(&text) > beside_route && area.height > 1 {
        let first_line = wrap(&text, columns)[0];
        ctx.line(area).put(first_line, style);
        last_line = text[first_line.len()..].trim_start();
        rows = 2;
    }

    let (left, right) = layout::left(layout::row(area, rows - 1), beside_route as u16);
    ctx.line(left).put(last_line, style);
    feed::put(ctx, layout::left(right, GAP as u16).1, &route);
    rows as u16
}

/// A single node only knows the peer that a rumor has come through.
fn route(ctx: &RenderContext<'_>, relay: &Relay, room: usize) -> Words {
    match &relay.path[..] {
        [peer, _] if ctx.ui.is_single() => vec![("via ".to_owned(), ctx.theme.label), feed::named(ctx, peer)],
        _ => feed::path_of(ctx, relay, room),
    }
}
