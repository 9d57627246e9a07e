//! Draws the nodes and the external peers of a picture at their places.

use super::places::{CARD_MARGIN, Place};
use crate::canvas::line_writer::width;
use crate::panels::protocol::values::Colors;
use crate::state::{Condition, Hit, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Block, Widget as _};
use rumormill_scenario::preset::MentionTarget;
use rumormill_scenario::state::model::NodeSnapshot;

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

    // Draw the nodes that the story's note mentions last, so that nothing covers them.
    for is_named in [false, true] {
        for (node, place) in snapshot.nodes.iter().zip(places) {
            if ctx.spotlight.names(&MentionTarget::Node(node.index)) == is_named {
                draw_node(ctx, area, node, place, colors);
            }
        }
    }
}

fn draw_node(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: &NodeSnapshot,
    place: &Place,
    colors: Option<&Colors<'_>>,
) {
    let theme = ctx.theme;

    // While the nodes are colored by a value, that color replaces a running node's usual look.
    let value_style = match colors {
        Some(colors) if node.is_running() => Some(colors.style(theme, node)),
        _ => None,
    };
    let symbol = match value_style {
        Some(style) => (ctx.glyphs.ok, style),
        None => usual_symbol(ctx, node),
    };

    let name_style = if ctx.ui.here().marked.contains(&node.index) {
        theme.accent.underlined().bold()
    } else {
        value_style.unwrap_or(ctx.name_style(&node.name)).bold()
    };
    let has_whole_name =
        usize::from(text_area(place).intersection(area).width) >= width(&node.name) + 2;
    let spotlit_style = if has_whole_name {
        ctx.spot(&MentionTarget::Node(node.index), name_style)
    } else {
        name_style
    };

    let label = draw_point(ctx, area, place, symbol, (&node.name, spotlit_style));
    if has_cursor(ctx, node) {
        ctx.buf.set_style(label, name_style);
        ctx.highlight(label);
    }
    ctx.hit(place.label.intersection(area), Hit::Node(node.index));
}

/// Returns the symbol and style for a node's branch or condition. It is hollow and gray while the
/// node lacks the block or message that is spreading.
fn usual_symbol(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> (&'static str, Style) {
    let hollow = ctx.glyphs.starting;
    let spread = &ctx.ui.spread;
    let is_honest_and_running = node.is_running() && node.adversary.is_none();
    let (of_condition, style) = ctx.node_symbol(node);

    let symbol = match ctx.condition(node) {
        Condition::Branch(branch) => ctx.theme.branch(branch).0,
        Condition::InSync if spread.is_unreached(node) => hollow,
        _ if is_honest_and_running && spread.has_arrived(node.index) == Some(false) => hollow,
        _ => of_condition,
    };
    (symbol, if symbol == hollow { ctx.theme.label } else { style })
}

/// Returns whether a node is highlighted as the selected one.
pub(super) fn has_cursor(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> bool {
    if node.index != ctx.ui.node || ctx.snapshot.nodes.len() < 2 {
        return false;
    }

    let Some(poster) = ctx.poster else { return true };
    let is_users_choice = poster.subject.unwrap_or(0) != node.index;
    if is_users_choice {
        return true;
    }
    // The cursor looks like a note's highlight, so hide it
    // while the note mentions any node.
    poster.subject.is_some()
        && !ctx.spotlight.subjects().any(|subject| matches!(subject, MentionTarget::Node(_)))
}

/// Returns the area of a node's symbol and name, without the frame of a card.
const fn text_area(place: &Place) -> Rect {
    if place.is_card() { place.label.inner(CARD_MARGIN) } else { place.label }
}

/// Draws the symbol of a node or an external peer, and its name if there is room. Returns the area
/// that they cover.
fn draw_point(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    place: &Place,
    (symbol, symbol_style): (&str, Style),
    (name, name_style): (&str, Style),
) -> Rect {
    if place.is_card() {
        let card = place.label.intersection(area).intersection(ctx.buf.area);
        ctx.clear(card);
        Block::bordered()
            .border_set(ctx.glyphs.border)
            .border_style(symbol_style)
            .render(card, ctx.buf);
    }

    let label = text_area(place).intersection(area);
    let columns = usize::from(text_area(place).width).saturating_sub(2);
    let is_name_on_left = place.label.x < place.cell.0 && !place.is_card();
    ctx.clear(label);
    let mut writer = ctx.line(label);
    if is_name_on_left {
        writer.right(columns, name, name_style).skip(1).put(symbol, symbol_style);
    } else {
        writer.put(symbol, symbol_style).skip(1).left(columns, name, name_style);
    }
    label
}
