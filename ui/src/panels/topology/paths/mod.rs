//! A network with too many links to draw, as the paths of its latest block or message: the origin
//! in the middle, and a ring for each hop. The more room a node has, the more of it is drawn: a
//! dot, a symbol, its name.

mod key;
mod names;
mod rings;

use super::counts;
use crate::canvas::layout;
use crate::panels::protocol::values::Colors;
use crate::state::{Condition, Hit, RenderContext};
use crate::widgets::dots::Dots;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rings::{Disk, Dot, Rings};
use rumormill_scenario::state::model::{Hop, NodeSnapshot};
use std::collections::BTreeMap;

/// The number of screen cells needed per node for all paths to be drawn without hiding each other.
const CELLS_FOR_PATH: usize = 8;
/// The number of screen cells needed per path if only those near the origin are drawn. They share
/// the middle of the picture, so each needs more.
const CELLS_FOR_INNER_PATH: usize = 20;
/// The number of screen cells needed per node for nodes to be drawn as symbols instead of dots.
const CELLS_FOR_SYMBOL: usize = 4;

/// The drawing rank of a path that the block has not covered yet. The highest rank in a cell
/// determines its color.
const PATH_AHEAD: u8 = 0;
const PATH: u8 = 1;
const FIRST_NODE: usize = 2;
const TO_PEER: u8 = u8::MAX;

/// A node's position and appearance in the picture of propagation paths.
struct Mark<'a> {
    node: &'a NodeSnapshot,
    dot: Dot,
    symbol: &'static str,
    style: Style,
    /// Whether the node gets its symbol even where other nodes are only dots.
    stands_out: bool,
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    note: &str,
    colors: Option<&Colors<'_>>,
) {
    let snapshot = ctx.snapshot;
    let subject = ctx.ui.spread.name().unwrap_or_default();
    let inside = ctx.frame(area, "Network", if note.is_empty() { &subject } else { note });
    let groups = if colors.is_none() { key::groups(ctx) } else { Vec::new() };
    let (drawing, legend) = layout::bottom(inside, key::rows(ctx, inside, &groups));

    // Until something has spread, there are no rings, and the nodes are scattered evenly, or
    // around the one whose peers the story's note counts.
    let hops = ctx.ui.spread.latest().map(|relay| relay.hops.as_slice());
    let rings = hops.map(|hops| Rings::new(hops, &snapshot.nodes));
    let mut dots = Dots::new(drawing);
    let disk = Disk::of(&dots);
    let center = if rings.is_none() { counts::node_with_named_peers(ctx) } else { None };
    let places = match (&rings, center) {
        (Some(rings), _) => rings.dots(disk),
        (None, Some(center)) => disk.neighborhood(center, &snapshot.nodes),
        (None, None) => {
            let indices = snapshot.nodes.iter().map(|node| node.index);
            indices.zip(disk.scatter(snapshot.nodes.len())).collect()
        }
    };

    let mut path_count = 0;
    if let Some((hops, rings)) = hops.zip(rings.as_ref()) {
        let cells = drawing.area() as usize;
        let all_fit = hops.len() * CELLS_FOR_PATH <= cells;
        let max_paths = if all_fit { hops.len() } else { cells / CELLS_FOR_INNER_PATH };
        path_count = draw_paths(ctx, &mut dots, hops, rings, &places, max_paths);
    }
    let peers = draw_chosen_links(ctx, &mut dots, &places);
    ctx.mark_undrawn_links(snapshot.links.len().saturating_sub(path_count + peers.len()), "");

    let mut marks = Vec::new();
    for node in &snapshot.nodes {
        let Some(dot) = places.get(&node.index) else { continue };
        let mut mark = Mark::new(ctx, node, *dot, rings.as_ref(), colors);
        if peers.contains(&node.index) && !mark.stands_out {
            mark.symbol = ctx.glyphs.ok;
            mark.style = ctx.theme.accent;
            mark.stands_out = true;
        } else if let Some(center) = center
            && !mark.stands_out
        {
            mark.stands_out = node.index == center.index;
            mark.style = if mark.stands_out { ctx.theme.title } else { ctx.theme.label };
        } else if !groups.is_empty() && mark.symbol == ctx.glyphs.ok {
            // Color the node by its group instead of its hops, which its ring already shows.
            mark.style = ctx.name_style(&node.name);
        }
        marks.push(mark);
    }

    draw_marks(ctx, drawing, dots, &marks);
    names::draw(ctx, drawing, &marks);
    key::draw(ctx, legend, rings.as_ref(), colors, &groups);
}

impl<'a> Mark<'a> {
    fn new(
        ctx: &RenderContext<'_>,
        node: &'a NodeSnapshot,
        dot: Dot,
        rings: Option<&Rings>,
        colors: Option<&Colors<'_>>,
    ) -> Self {
        let theme = ctx.theme;
        let glyphs = ctx.glyphs;
        let condition = ctx.condition(node);
        let hops = rings.and_then(|rings| rings.hops(node.index));
        let has_it = hops.is_some() && ctx.ui.spread.has_arrived(node.index) != Some(false);
        let is_in_trouble =
            !node.is_running() || condition.is_trouble() || condition == Condition::Adversary;

        let (symbol, style) = match (condition, rings.zip(hops)) {
            _ if is_in_trouble => ctx.look(condition),
            (_, Some((_, 0))) => {
                (glyphs.message, colors.map_or(theme.title, |colors| colors.style(theme, node)))
            }
            _ if let Some(colors) = colors => {
                let symbol = if has_it || rings.is_none() { glyphs.ok } else { glyphs.starting };
                (symbol, colors.style(theme, node))
            }
            (Condition::Branch(branch), _) => theme.branch(branch),
            (Condition::InSync, Some((rings, hops))) if has_it => {
                (glyphs.ok, theme.step(hops - 1, rings.depth))
            }
            (Condition::InSync, _) if rings.is_some() => (glyphs.starting, theme.label),
            _ => ctx.look(condition),
        };
        Self { node, dot, symbol, style, stands_out: is_in_trouble || hops == Some(0) }
    }

    fn cell(&self, area: Rect) -> Rect {
        let (x, y) = self.dot;
        Rect::new(area.x + x.max(0) as u16 / 2, area.y + y.max(0) as u16 / 4, 1, 1)
            .intersection(area)
    }
}

/// Draws the links over which a block has spread, limited to the innermost rings that together hold
/// at most `most` nodes. Returns the number of links drawn.
fn draw_paths(
    ctx: &RenderContext<'_>,
    dots: &mut Dots,
    hops: &[Hop],
    rings: &Rings,
    places: &BTreeMap<u32, Dot>,
    most: usize,
) -> usize {
    let with_paths = rings.holding(most);
    let mut count = 0;
    for hop in hops {
        let is_near = rings.hops(hop.node).is_some_and(|ring| ring < with_paths);
        let has_arrived = ctx.ui.spread.has_arrived(hop.node) != Some(false);
        let from = hop.from.and_then(|sender| places.get(&sender));
        if is_near && let Some((from, to)) = from.zip(places.get(&hop.node)) {
            dots.line(*from, *to, if has_arrived { PATH } else { PATH_AHEAD }, |_, _| true);
            count += 1;
        }
    }
    count
}

/// Draws a node's links to its peers if the story's note mentions how many peers it has, or else
/// the selected link. Returns the nodes at the far ends.
fn draw_chosen_links(
    ctx: &RenderContext<'_>,
    dots: &mut Dots,
    places: &BTreeMap<u32, Dot>,
) -> Vec<u32> {
    let (node, peers): (u32, Vec<u32>) = match counts::node_with_named_peers(ctx) {
        Some(node) => (node.index, node.peers.iter().filter_map(|peer| peer.node).collect()),
        None => (ctx.ui.node, ctx.ui.here().link_to.into_iter().collect()),
    };
    for peer in &peers {
        if let Some((from, to)) = places.get(&node).zip(places.get(peer)) {
            dots.line(*from, *to, TO_PEER, |_, _| true);
        }
    }
    peers
}

/// Adds a dot for each node to the canvas `dots`, which already holds the propagation paths, and
/// paints it. Then draws the nodes' symbols over their dots where there is room.
fn draw_marks(ctx: &mut RenderContext<'_>, area: Rect, mut dots: Dots, marks: &[Mark<'_>]) {
    let theme = ctx.theme;

    // A dot's rank is an index into `styles`: `PATH_AHEAD`, `PATH`, and then each distinct style
    // of a node. `TO_PEER` is beyond the list.
    let mut styles = vec![theme.border, theme.link];
    for mark in marks {
        let rank = match styles[FIRST_NODE..].iter().position(|style| *style == mark.style) {
            Some(position) => FIRST_NODE + position,
            None => {
                styles.push(mark.style);
                styles.len() - 1
            }
        };
        dots.line(mark.dot, mark.dot, u8::try_from(rank).unwrap_or(u8::MAX), |_, _| true);
    }
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| {
        styles.get(usize::from(rank)).copied().unwrap_or(theme.title)
    });

    let has_symbols = marks.len() * CELLS_FOR_SYMBOL <= area.area() as usize;
    // Draw the nodes that stand out last, so that nothing covers them and a click finds them.
    for stands_out in [false, true] {
        for mark in marks.iter().filter(|mark| mark.stands_out == stands_out) {
            if has_symbols || stands_out {
                ctx.line(mark.cell(area)).put(mark.symbol, mark.style);
            }
            ctx.hit(mark.cell(area), Hit::Node(mark.node.index));
        }
    }
}
