//! Draws the nodes and the external peers of a picture at their places.

use super::places::{CARD_MARGIN, Place};
use crate::canvas::line_writer::width;
use crate::panels::values::Colors;
use crate::state::{Condition, Hit, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Block, Widget as _};
use rumormill_scenario::preset::Subject;
use rumormill_scenario::state::model::Node;

/// Draws the nodes and the external peers. `places` holds the position of each node, followed by
/// that of each external peer.
pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    places: &[Place],
    colors: Option<&Colors<'_>>,
) {
    let snapshot = ctx.snapshot;
    let style = ctx.theme.label;
    for (peer, place) in snapshot.external_peers.iter().zip(&places[snapshot.nodes.len()..]) {
        draw_point(ctx, area, place, (ctx.glyphs.external_peer, style), (&peer.name, style));
    }

    // Those that the note names come last, so that nothing covers them.
    for is_named in [false, true] {
        for (node, place) in snapshot.nodes.iter().zip(places) {
            if ctx.spotlight.names(&Subject::Node(node.index)) == is_named {
                draw_node(ctx, area, node, place, colors);
            }
        }
    }
}

fn draw_node(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: &Node,
    place: &Place,
    colors: Option<&Colors<'_>>,
) {
    let theme = ctx.theme;
    let condition = ctx.condition(node);
    let (symbol, style) = ctx.node_symbol(node);
    let color = colors.filter(|_| node.is_running()).map(|colors| colors.style(theme, node));
    let symbol = match condition {
        _ if color.is_some() => ctx.glyphs.ok,
        Condition::Branch(branch) => theme.branch(branch).0,
        Condition::InSync if ctx.ui.spread.is_unreached(node) => ctx.glyphs.starting,
        _ if node.is_running()
            && node.adversary.is_none()
            && ctx.ui.spread.has_arrived(node.index) == Some(false) =>
        {
            ctx.glyphs.starting
        }
        _ => symbol,
    };
    let style = color.unwrap_or(if symbol == ctx.glyphs.starting { theme.label } else { style });
    let name_style = if ctx.ui.here().marked.contains(&node.index) {
        theme.accent.underlined()
    } else {
        color.unwrap_or(ctx.name_style(&node.name))
    };

    let has_whole_name =
        usize::from(text_area(place).intersection(area).width) >= width(&node.name) + 2;
    let spotted = if has_whole_name {
        ctx.spot(&Subject::Node(node.index), name_style.bold())
    } else {
        name_style.bold()
    };
    let label = draw_point(ctx, area, place, (symbol, style), (&node.name, spotted));
    if has_cursor(ctx, node) {
        ctx.buf.set_style(label, name_style.bold());
        ctx.highlight(label);
    }
    ctx.hit(place.label.intersection(area), Hit::Node(node.index));
}

pub(super) fn has_cursor(ctx: &RenderContext<'_>, node: &Node) -> bool {
    if node.index != ctx.ui.node || ctx.snapshot.nodes.len() < 2 {
        return false;
    }

    let Some(poster) = ctx.poster else { return true };
    if poster.subject.unwrap_or(0) != node.index {
        return true;
    }
    // The cursor looks like the mark of a note, so the story's own selection gives way to the nodes
    // that a note names.
    poster.subject.is_some()
        && !ctx.spotlight.subjects().any(|subject| matches!(subject, Subject::Node(_)))
}

/// Returns the area of a node's symbol and name, without the frame of a card.
const fn text_area(place: &Place) -> Rect {
    if place.is_card() { place.label.inner(CARD_MARGIN) } else { place.label }
}

/// Draws a symbol, and its name if it has room for one. Returns their area.
fn draw_point(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    place: &Place,
    symbol: (&str, Style),
    name: (&str, Style),
) -> Rect {
    if place.is_card() {
        let card = place.label.intersection(area).intersection(ctx.buf.area);
        ctx.clear(card);
        Block::bordered()
            .border_set(ctx.glyphs.border)
            .border_style(symbol.1)
            .render(card, ctx.buf);
    }

    let label = text_area(place).intersection(area);
    let columns = usize::from(text_area(place).width).saturating_sub(2);
    ctx.clear(label);
    let mut writer = ctx.line(label);
    if place.label.x < place.cell.0 && !place.is_card() {
        writer.right(columns, name.0, name.1).skip(1).put(symbol.0, symbol.1);
    } else {
        writer.put(symbol.0, symbol.1).skip(1).left(columns, name.0, name.1);
    }
    label
}
