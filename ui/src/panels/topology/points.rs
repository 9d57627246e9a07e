//! Draws the nodes and the external peers of a picture at their places.

use super::places::Place;
use crate::panels::values::Colors;
use crate::state::{Condition, Hit, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::Node;

/// `places` has those of the nodes, and then those of the external peers.
pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, places: &[Place], colors: Option<&Colors<'_>>) {
    let snapshot = ctx.snapshot;
    let style = ctx.theme.label;
    for (peer, place) in snapshot.external_peers.iter().zip(&places[snapshot.nodes.len()..]) {
        draw_point(ctx, area, place, (ctx.glyphs.external_peer, style), (&peer.name, style));
    }
    for (node, place) in snapshot.nodes.iter().zip(places) {
        draw_node(ctx, area, node, place, colors);
    }
}

fn draw_node(ctx: &mut RenderContext<'_>, area: Rect, node: &Node, place: &Place, colors: Option<&Colors<'_>>) {
    let (theme, condition) = (ctx.theme, ctx.condition(node));
    let (symbol, style) = ctx.node_symbol(node);
    let color = colors.filter(|_| node.is_running()).map(|colors| colors.style(theme, node));
    let symbol = match condition {
        _ if color.is_some() => ctx.glyphs.ok,
        Condition::Branch(branch) => theme.branch(branch).0,
        Condition::InSync if ctx.ui.spread.is_unreached(node) => ctx.glyphs.starting,
        _ if node.is_running() && node.adversary.is_none() && ctx.ui.spread.has_arrived(node.index) == Some(false) => {
            ctx.glyphs.starting
        }
        _ => symbol,
    };
    let style = color.unwrap_or(if symbol == ctx.glyphs.starting { theme.label } else { style });
    let name_style =
        if ctx.ui.marked.contains(&node.index) { theme.accent.underlined() } else { color.unwrap_or(ctx.name_style(&node.name)) };
    let label = draw_point(ctx, area, place, (symbol, style), (&node.name, name_style.bold()));
    // A stage needs no selection until somebody chooses a node.
    let is_chosen = ctx.ui.stage().is_none_or(|stage| stage.subject.is_some() || ctx.ui.node != 0);
    if node.index == ctx.ui.node && ctx.snapshot.nodes.len() > 1 && is_chosen {
        ctx.buf.set_style(label, name_style.bold());
        ctx.highlight(label);
    }
    ctx.hit(label, Hit::Node(node.index));
}

/// Draws a symbol, and its name if it has room for one. Returns their area.
fn draw_point(ctx: &mut RenderContext<'_>, area: Rect, place: &Place, symbol: (&str, Style), name: (&str, Style)) -> Rect {
    let (label, columns) = (place.label.intersection(area), usize::from(place.label.width).saturating_sub(2));
    ctx.clear(label);
    let mut writer = ctx.line(label);
    if place.label.x < place.cell.0 {
        writer.right(columns, name.0, name.1).skip(1).put(symbol.0, symbol.1);
    } else {
        writer.put(symbol.0, symbol.1).skip(1).left(columns, name.0, name.1);
    }
    label
}
