//! The last rows of the table of peers: those that a node dials, has lost or has banned, and how to get one.

use super::peer_table::name_columns;
use crate::canvas::layout;
use crate::keys::{Action, Requires};
use crate::state::peer_rows::{PeerRow, Standing};
use crate::state::{Condition, RenderContext};
use crate::widgets::list::rows;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Absence, EndedBy, Node};
use rumormill_scenario::values::format;
use rumormill_scenario::values::shell;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

/// Says how to get a peer, below room for the `listed` rows. Returns the area for these.
pub(super) fn draw_advice(ctx: &mut RenderContext<'_>, area: Rect, node: &Node, listed: usize) -> Rect {
    let theme = ctx.theme;
    let advice = advice(ctx, node);
    // The first peer that is missing matters more than the advice, and the advice more than the others.
    let room = area.height.saturating_sub(rows(advice.len(), 0)).max(1);
    let (list, rest) = layout::top(area, rows(listed, 0).min(room));

    let rest = layout::top(rest, rest.height.saturating_sub(rows(advice.len(), 0)).div_ceil(2)).1;
    for (row, (text, typed)) in advice.iter().enumerate() {
        ctx.line(layout::row(rest, row)).skip(3).put(text, theme.text).put(typed, theme.accent.bold());
    }
    list
}

/// Ways to get a peer, each with what the user has to type.
fn advice(ctx: &RenderContext<'_>, node: &Node) -> Vec<(&'static str, String)> {
    if matches!(ctx.condition(node), Condition::Connecting | Condition::NoAnswer | Condition::Unreachable) {
        return vec![("The node hasn't answered.", String::new())];
    }
    if !node.is_running() {
        return vec![("The node is not running.", String::new())];
    }
    if !Requires::SingleNode.is_met(ctx.snapshot) || !ctx.snapshot.is_single() {
        return vec![("No peer is connected.", String::new())];
    }
    let command = node.address.parse().ok().map(|address: SocketAddr| {
        let ip = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { address.ip() };
        let port = address.port().checked_add(1).unwrap_or(u16::MAX - 1);
        let own = SocketAddr::new(ip, address.port()).to_string();
        ("Start a peer in another terminal:  ", format!("{} node {port} {}", shell::program(), shell::quote(&own)))
    });
    let key = ctx.key_label(Action::Connect).map(|key| ("Or connect to a running node:      ", format!("press {key}")));
    command.into_iter().chain(key).collect()
}

/// What has become of a peer that isn't connected, and why.
pub(super) fn absence<'a>(ctx: &RenderContext<'_>, node: &'a Node, row: PeerRow<'a>) -> (String, Option<&'a str>) {
    let now = ctx.snapshot.clock.elapsed;
    if let Some(ban) = row.ban(node) {
        return (
            format!("banned for another {}", format::duration(ban.until.saturating_sub(now))),
            Some(format::offense(&ban.reason)),
        );
    }
    let PeerRow::Absent(peer) = row else { return (String::new(), None) };
    match &peer.absence {
        _ if peer.has_banned_node() && ctx.snapshot.is_single() => ("banned you".to_owned(), None),
        Absence::Dialing => ("dialing".to_owned(), None),
        Absence::Refused(reason) => ("not reached".to_owned(), Some(reason)),
        Absence::Left(reason) => {
            let verb = peer.ended_by.unwrap_or(EndedBy::Network).verb();
            (format!("{verb} {} ago", format::duration(now.saturating_sub(peer.since))), Some(reason))
        }
    }
}

/// When the node dials a peer again: `in 12 s`
pub(super) fn next_attempt(ctx: &RenderContext<'_>, node: &Node, row: PeerRow<'_>) -> Option<String> {
    let PeerRow::Absent(peer) = row else { return None };
    let wait = peer.next_attempt?.saturating_sub(ctx.snapshot.clock.elapsed);
    (!wait.is_zero() && row.ban(node).is_none()).then(|| format!("in {}", format::duration(wait.max(Duration::from_secs(1)))))
}

/// The symbol and the style of a row.
pub(super) fn marks(ctx: &RenderContext<'_>, node: &Node, row: PeerRow<'_>) -> (&'static str, Style) {
    match row.standing(ctx.snapshot, node) {
        Standing::Banned => (ctx.glyphs.down, ctx.theme.bad),
        Standing::Lost => (ctx.glyphs.down, ctx.theme.warn),
        _ => (ctx.glyphs.external_peer, ctx.theme.label),
    }
}

pub(super) fn draw_row(ctx: &mut RenderContext<'_>, area: Rect, node: &Node, row: PeerRow<'_>) {
    let (symbol, style) = marks(ctx, node, row);
    let (mut text, reason) = absence(ctx, node, row);
    if let Some(next) = next_attempt(ctx, node, row) {
        text = format!("{text}, next attempt {next}");
    }
    // The reason comes last, because it may be too long for the row.
    if let Some(reason) = reason {
        text = format!("{text}: {reason}");
    }
    ctx.line(layout::inset(area))
        .left(2, symbol, style)
        .left(name_columns(node) - 3, row.name(), style)
        .skip(1)
        .put(&text, style);
}
