//! The peers of one node: who they are, what it thinks of them, and how much they send.

use super::{bars, frame};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::peer_details::reputation_style;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::state::model::{Node, Peer};
use rumormill_scenario::values::format;

/// Columns of a number with the gaps around it.
const NUMBER: usize = 6;
/// Columns of what an adversary is called.
const ROLE: usize = 10;
/// Bytes per second. Less does not fill a bar, so that pings do not look like a flood.
const MIN_SCALE: u64 = 10_000;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let behind = |peer: &Peer| peer.node.and_then(|index| snapshot.node(index));
    let mut peers: Vec<_> = node.peers.iter().filter(|peer| peer.is_ready).collect();
    peers.shared_sort_by_key(|peer| (behind(peer).is_none_or(|node| node.adversary.is_none()), peer.node));
    let note = match snapshot.adversary_peers(node) {
        0 => format::plural(peers.len() as u64, "peer", "peers"),
        hostile => format!("{hostile} of {} hostile", node.peers.len()),
    };
    let (head, list) = layout::top(frame(ctx, area, &format!("Peers of {}", node.name), &note), 1);
    let names = peers.iter().map(|peer| &peer.name).chain(node.bans.iter().map(|ban| &ban.name));
    let names = names.map(|name| width(name)).max().unwrap_or(0) + 4;
    let columns = usize::from(list.width).saturating_sub(names + ROLE + NUMBER + format::RATE_WIDTH + 1) / 2;
    ctx.line(head).skip(names + ROLE).left(columns + NUMBER, "reputation", theme.label).put("sends", theme.label);
    let step = 1 + usize::from(usize::from(list.height) >= 2 * (peers.len() + node.bans.len()));
    let mut rows = (step - 1..).step_by(step).map(|row| layout::row(list, row));
    for (ban, row) in node.bans.iter().zip(&mut rows) {
        let text =
            format!("banned for {} more: {}", format::duration(ban.until.saturating_sub(snapshot.clock.elapsed)), ban.reason);
        let symbol = ctx.glyphs.down;
        ctx.line(row).put(symbol, theme.bad).skip(1).left(names - 2, &ban.name, theme.bad.bold()).put(&text, theme.bad);
    }
    let busiest = peers.iter().map(|peer| peer.rate.0).fold(MIN_SCALE, u64::max);
    for (peer, row) in peers.iter().zip(rows) {
        let (symbol, style) = behind(peer).map_or((ctx.glyphs.ok, theme.text), |node| ctx.node_symbol(node));
        let role = behind(peer).and_then(|node| node.adversary.as_deref());
        let (judged, traffic) = (reputation_style(theme, peer.reputation), bars::filled(ctx, peer.rate.0, busiest, columns));
        let mut writer = ctx.line(row);
        writer.put(symbol, style).skip(1).left(names - 2, &peer.name, style.bold());
        writer.left(ROLE, role.map_or("honest", |_| "attacker"), if role.is_some() { theme.bad } else { theme.label });
        writer.centered_bar(columns, peer.reputation.round() / 100.0, judged, theme.border).column(names + ROLE + columns);
        writer.right(NUMBER - 2, &format!("{}", peer.reputation.round() as i64), judged).skip(2);
        writer.put(&traffic, style).skip(1).put(&format::rate(peer.rate.0), theme.text);
    }
}
