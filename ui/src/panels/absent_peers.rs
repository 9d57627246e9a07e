//! The rows below the table of peers: those that a node dials, those that left, and how to get one.

use super::peer_table::name_columns;
use crate::canvas::layout;
use crate::keys::{Action, Requires};
use crate::state::RenderContext;
use crate::widgets::list::rows;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Absence, AbsentPeer, Node};
use rumormill_scenario::values::format;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

/// Draws as many as fit.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let advice = if node.peers.is_empty() { advice(ctx, node) } else { Vec::new() };
    // The first peer that is missing matters more than the advice, and the advice more than the others.
    let room = area.height.saturating_sub(rows(advice.len(), 0)).max(1);
    let (absent, rest) = layout::top(area, rows(node.absent_peers.len(), 0).min(room));
    for (row, peer) in node.absent_peers.iter().enumerate() {
        draw_peer(ctx, layout::row(absent, row), node, peer);
    }
    let (theme, rest) = (ctx.theme, layout::top(rest, rest.height.saturating_sub(rows(advice.len(), 0)).div_ceil(2)).1);
    for (row, (text, typed)) in advice.iter().enumerate() {
        ctx.line(layout::row(rest, row)).skip(3).put(text, theme.text).put(typed, theme.accent.bold());
    }
}

/// Ways to get a peer, each with what the user has to type.
fn advice(ctx: &RenderContext<'_>, node: &Node) -> Vec<(&'static str, String)> {
    if !node.is_running() {
        return vec![("The node is not running.", String::new())];
    }
    if !Requires::SingleNode.is_met(ctx.snapshot) || !ctx.snapshot.is_single() {
        return vec![("No peer is connected.", String::new())];
    }
    let command = node.address.parse().ok().map(|address: SocketAddr| {
        let ip = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { address.ip() };
        let port = address.port().checked_add(1).unwrap_or(u16::MAX - 1);
        ("Start a peer in another terminal:  ", format!("rumormill node {port} {}", SocketAddr::new(ip, address.port())))
    });
    let key = ctx.key_label(Action::Connect).map(|key| ("Or connect to a running node:      ", format!("press {key}")));
    command.into_iter().chain(key).collect()
}

fn draw_peer(ctx: &mut RenderContext<'_>, row: Rect, node: &Node, peer: &AbsentPeer) {
    let (theme, glyphs, now) = (ctx.theme, ctx.glyphs, ctx.snapshot.clock.elapsed);
    let ban = node.bans.iter().find(|ban| Some(&ban.id) == peer.id.as_ref());
    let (state, reason) = match (ban, &peer.absence) {
        (Some(ban), _) => (format!("banned for another {}", format::duration(ban.until.saturating_sub(now))), Some(&ban.reason)),
        (_, Absence::Dialing) => ("dialing".to_owned(), None),
        (_, Absence::Refused(reason)) => ("not reached".to_owned(), Some(reason)),
        (_, Absence::Left(reason)) => (format!("left {} ago", format::duration(now.saturating_sub(peer.since))), Some(reason)),
    };
    let (symbol, style) = if ban.is_some() { (glyphs.down, theme.bad) } else { (glyphs.external_peer, theme.label) };
    let mut writer = ctx.line(layout::inset(row));
    writer.left(2, symbol, style).left(name_columns(node) - 3, &peer.name, style).skip(1).put(&state, theme.label);
    // The reason comes last, because it may be too long for the row.
    if let Some(at) = peer.next_attempt.filter(|at| *at > now && ban.is_none()) {
        writer.put(&format!(", next attempt in {}", format::duration((at - now).max(Duration::from_secs(1)))), theme.label);
    }
    if let Some(reason) = reason {
        writer.put(": ", theme.label).put(reason, theme.label);
    }
}
