//! A network with too many links to draw, as the paths of its last block: the miner in the middle, and a ring for each hop.

use super::{bars, frame};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::widgets::dots::Dots;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Hop;
use rumormill_scenario::values::format;
use std::collections::BTreeMap;
use std::f64::consts::TAU;

/// With more, the paths would hide the nodes. Those near the miner are drawn.
const PATHS: usize = 32;
/// Up to so many nodes have a symbol in place of a dot.
const SYMBOLS: usize = 128;
/// Nodes on a ring from which it is a band, so that they stay apart.
const CROWDED: usize = 60;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect) {
    let (theme, spread) = (ctx.theme, &ctx.ui.spread);
    let inside = frame(ctx, area, "Network", &spread.title(&ctx.snapshot.clock).unwrap_or_default());
    let Some(block) = spread.last_block() else {
        let nodes = format::plural(ctx.snapshot.nodes.len() as u64, "node waits", "nodes wait");
        return ctx.placeholder(inside, &format!("{nodes} for a block"));
    };
    let (drawing, legend) = layout::bottom(inside, 1);
    let places = places(&block.hops);
    let mut rings = BTreeMap::<u8, usize>::new();
    places.values().for_each(|(hops, _)| *rings.entry(*hops).or_default() += 1);
    let mut dots = Dots::new(drawing);
    let (center, depth) = ((dots.size().0 / 2, dots.size().1 / 2), rings.len() as f64 - 0.75);
    let dot = |node: u32| {
        let (hops, turn) = *places.get(&node)?;
        // Nodes with successive numbers get different offsets.
        let offset = if rings[&hops] >= CROWDED { (f64::from(node) * 0.618).fract() * 0.4 - 0.2 } else { 0.0 };
        let (radius, (sine, cosine)) = ((f64::from(hops) + offset) / depth, (turn * TAU).sin_cos());
        let across = f64::from(center.0.min(2 * center.1));
        Some((center.0 + (radius * sine * across) as i32, center.1 - (radius * cosine * f64::from(center.1)) as i32))
    };
    let mut drawn = 0;
    let near = rings.values().take_while(|count| {
        drawn += **count;
        drawn <= PATHS
    });
    let near = near.count();
    for hop in &block.hops {
        let Some((hops, to)) = spread.hops(hop.node).zip(dot(hop.node)) else { continue };
        if let Some(from) = hop.from.and_then(dot).filter(|_| usize::from(hops) < near) {
            dots.line(from, to, 0, |_, _| true);
        }
        dots.line(to, to, hops.max(1), |_, _| true);
    }
    let styles: Vec<_> = (0..=rings.len()).map(|hops| if hops == 0 { theme.border } else { bars::numbered(ctx, hops) }).collect();
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| styles.get(usize::from(rank)).copied().unwrap_or_default());
    for hop in block.hops.iter().filter(|_| places.len() <= SYMBOLS) {
        let Some((hops, (x, y))) = spread.hops(hop.node).zip(dot(hop.node)) else { continue };
        let (cell, symbol) = (Rect::new(drawing.x + x.max(0) as u16 / 2, drawing.y + y.max(0) as u16 / 4, 1, 1), ctx.glyphs.ok);
        ctx.line(cell.intersection(drawing)).put(symbol, styles.get(usize::from(hops)).copied().unwrap_or_default());
    }
    let (middle, symbol) =
        (layout::left(layout::row(drawing, (drawing.height / 2).into()), drawing.width / 2).1, ctx.glyphs.message);
    ctx.line(middle).put(symbol, theme.title);
    let texts = ["miner of the block; a dot is a node, a ring is a hop", "miner; a ring is a hop"];
    let text = texts[usize::from(width(texts[0]) + 2 > legend.width.into())];
    ctx.line(legend).put(symbol, theme.title).skip(1).put(text, theme.label);
}

/// The hops to each node, and its place on its ring as a share of a turn. Nodes are in the order of their senders, so that paths do
/// not cross. `hops` has each sender before its receivers.
fn places(hops: &[Hop]) -> BTreeMap<u32, (u8, f64)> {
    let mut places = BTreeMap::new();
    let mut ring: Vec<(f64, u32)> = hops.first().map(|miner| (0.0, miner.node)).into_iter().collect();
    for depth in 0..u8::MAX {
        ring.sort_by(|first, second| first.0.total_cmp(&second.0));
        let turn = |rank: usize| (rank as f64 + 0.5) / ring.len() as f64;
        places.extend(ring.iter().enumerate().map(|(rank, (_, node))| (*node, (depth, turn(rank)))));
        let after_sender = |hop: &Hop| places.get(&hop.from?).filter(|(own, _)| *own == depth).map(|(_, turn)| (*turn, hop.node));
        ring = hops.iter().filter_map(after_sender).collect();
        if ring.is_empty() {
            break;
        }
    }
    places
}
