//! A network with too many links to draw, as the paths of its last block: the miner in the middle, and a ring for each hop.

use super::{bars, frame};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::topology::counts;
use crate::state::RenderContext;
use crate::widgets::dots::Dots;
use ratatui::layout::Rect;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::preset::Subject;
use rumormill_scenario::state::model::{Hop, Node};
use rumormill_scenario::values::format;
use std::f64::consts::TAU;

/// With more, the paths would hide the nodes. Those near the miner are drawn.
const PATHS: usize = 32;
/// With no more nodes than this, each has a symbol instead of a dot.
const SYMBOLS: usize = 128;
/// A ring with this many nodes is drawn as a band, so that they stay apart.
const CROWDED: usize = 60;
/// The width of such a band, and the margin around the last ring, as shares of the distance between two rings.
const BAND: f64 = 0.4;
const MARGIN: f64 = 0.25;
/// The fractional parts of its multiples are spread evenly, however many there are.
const GOLDEN_RATIO: f64 = 1.618_033_988_749_895;

/// The rank of the lines from a node to its peers, which are drawn over all dots.
const TO_PEER: u8 = u8::MAX;

/// The dot of each node that has one.
type NodeDots = SmallMap<u32, (i32, i32)>;

/// The ellipse that holds the nodes, in dots. It is at most twice as wide as high.
#[derive(Clone, Copy)]
struct Disk {
    center: (i32, i32),
}

impl Disk {
    fn of(dots: &Dots) -> Self {
        let (width, height) = dots.size();
        Self { center: (width / 2, height / 2) }
    }

    /// The dot at a share of the radius and a share of a turn, clockwise from the top.
    fn dot(self, radius: f64, turn: f64) -> (i32, i32) {
        let (x, y) = self.center;
        let (sine, cosine) = (turn * TAU).sin_cos();
        (x + (radius * sine * f64::from(x.min(2 * y))) as i32, y - (radius * cosine * f64::from(y)) as i32)
    }

    /// Dots that cover the disk evenly, like the seeds of a sunflower.
    fn scatter(self, count: usize) -> impl Iterator<Item = (i32, i32)> {
        (0..count).map(move |index| self.dot((index as f64 / count as f64).sqrt(), index as f64 * GOLDEN_RATIO))
    }
}

/// Where the nodes that have a block are.
struct Rings {
    places: SmallMap<u32, (u8, f64)>,
    /// The number of nodes at each number of hops.
    sizes: SmallMap<u8, usize>,
}

impl Rings {
    fn new(hops: &[Hop]) -> Self {
        let places = places(hops);
        let mut sizes = SmallMap::new();
        for (hops, _) in places.values() {
            *sizes.get_or_default(*hops) += 1;
        }
        Self { places, sizes }
    }

    fn dot(&self, disk: Disk, node: u32) -> Option<(i32, i32)> {
        let (hops, turn) = *self.places.get(&node)?;
        let offset = if self.sizes[&hops] >= CROWDED { ((f64::from(node) * GOLDEN_RATIO).fract() - 0.5) * BAND } else { 0.0 };
        let depth = (self.sizes.len() - 1) as f64 + MARGIN;
        Some(disk.dot((f64::from(hops) + offset) / depth, turn))
    }

    /// The number of inner rings that have few enough nodes to draw their paths.
    fn with_paths(&self) -> usize {
        let mut nodes = 0;
        for (ring, size) in self.sizes.values().enumerate() {
            nodes += size;
            if nodes > PATHS {
                return ring;
            }
        }
        self.sizes.len()
    }
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect) {
    let spread = &ctx.ui.spread;
    let inside = frame(ctx, area, "Network", &spread.title(&ctx.snapshot.clock).unwrap_or_default());
    let drawn = counts::node_with_named_peers(ctx).map_or(0, |node| node.peers.len());
    ctx.mark_undrawn_links(ctx.snapshot.links.len().saturating_sub(drawn), "");
    let (drawing, legend) = layout::bottom(inside, 1);

    let named = counts::named(ctx);
    let legend = counts::draw(ctx, legend, &named);
    let legend = layout::left(legend, u16::from(!named.is_empty())).1;

    let dots = match spread.last_block() {
        Some(block) => draw_block(ctx, drawing, legend, &block.hops),
        None => draw_waiting(ctx, drawing, legend, named.is_empty()),
    };
    draw_names(ctx, drawing, &dots);
}

/// `counts_nodes` is false if the legend has numbers already.
fn draw_waiting(ctx: &mut RenderContext<'_>, area: Rect, legend: Rect, counts_nodes: bool) -> NodeDots {
    let theme = ctx.theme;
    let nodes = &ctx.snapshot.nodes;

    let mut dots = Dots::new(area);
    let places: NodeDots = nodes.iter().map(|node| node.index).zip(Disk::of(&dots).scatter(nodes.len())).collect();
    for dot in places.values() {
        dots.line(*dot, *dot, 0, |_, _| true);
    }
    let peers = draw_named_links(ctx, &mut dots, &places);
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| if rank == TO_PEER { theme.title } else { theme.link });
    draw_peers(ctx, area, &peers);

    let waiting = format!("{} for a block", format::plural(nodes.len() as u64, "node waits", "nodes wait"));
    put_longest(ctx, legend, &[if counts_nodes { &waiting } else { "a dot is a node" }]);
    places
}

/// Links a node to its peers, if the note counts them. Returns their dots.
fn draw_named_links(ctx: &RenderContext<'_>, dots: &mut Dots, places: &NodeDots) -> Vec<(i32, i32)> {
    let Some(node) = counts::node_with_named_peers(ctx) else { return Vec::new() };
    let Some(from) = places.get(&node.index) else { return Vec::new() };

    let peers: Vec<_> = node.peers.iter().filter_map(|peer| places.get(&peer.node?).copied()).collect();
    for to in &peers {
        dots.line(*from, *to, TO_PEER, |_, _| true);
    }
    peers
}

fn draw_peers(ctx: &mut RenderContext<'_>, area: Rect, peers: &[(i32, i32)]) {
    let symbol = ctx.glyphs.ok;
    let style = ctx.theme.accent;
    for dot in peers {
        ctx.line(cell(area, *dot)).put(symbol, style);
    }
}

fn cell(area: Rect, (x, y): (i32, i32)) -> Rect {
    Rect::new(area.x + x.max(0) as u16 / 2, area.y + y.max(0) as u16 / 4, 1, 1).intersection(area)
}

/// Labels the nodes that the note names. One without a dot lacks the block, and stands in the corner.
fn draw_names(ctx: &mut RenderContext<'_>, area: Rect, dots: &NodeDots) {
    let mut taken: Vec<Rect> = Vec::new();
    for subject in ctx.spotlight.subjects() {
        let Subject::Node(index) = *subject else { continue };
        let Some(node) = ctx.snapshot.node(index) else { continue };
        let own = cell(area, dots.get(&index).copied().unwrap_or_default());
        let Some(label) = label_place(own, width(&node.name) + 2, area, &taken) else { continue };

        draw_label(ctx, label, node);
        taken.push(label);
    }
}

/// The free place for a label that is nearest to a cell.
fn label_place(cell: Rect, columns: usize, area: Rect, taken: &[Rect]) -> Option<Rect> {
    let columns = u16::try_from(columns).ok()?;
    let x = cell.x.min(area.right().checked_sub(columns)?);
    let rows = [0, 1, -1, 2, -2].into_iter().filter_map(|down| cell.y.checked_add_signed(down));
    let mut places = rows.map(|y| Rect::new(x, y, columns, 1));
    places.find(|place| place.intersection(area) == *place && taken.iter().all(|other| !other.intersects(*place)))
}

fn draw_label(ctx: &mut RenderContext<'_>, label: Rect, node: &Node) {
    let is_miner = ctx.ui.spread.hops(node.index) == Some(0);
    let (symbol, style) = if is_miner { (ctx.glyphs.message, ctx.theme.title) } else { ctx.node_symbol(node) };
    let spotted = ctx.spot(&Subject::Node(node.index), ctx.name_style(&node.name));
    ctx.line(label).put(symbol, style).put(" ", style).put(&node.name, spotted);
}

/// Writes the first text that fits.
fn put_longest(ctx: &mut RenderContext<'_>, row: Rect, texts: &[&str]) {
    let style = ctx.theme.label;
    if let Some(text) = texts.iter().find(|text| width(text) <= row.width.into()) {
        ctx.line(row).put(text, style);
    }
}

fn draw_block(ctx: &mut RenderContext<'_>, area: Rect, legend: Rect, hops: &[Hop]) -> NodeDots {
    let theme = ctx.theme;
    let spread = &ctx.ui.spread;
    let rings = Rings::new(hops);
    let mut dots = Dots::new(area);
    let disk = Disk::of(&dots);
    let reached: Vec<_> =
        hops.iter().filter_map(|hop| Some((hop.from, spread.hops(hop.node)?, rings.dot(disk, hop.node)?))).collect();

    let with_paths = rings.with_paths();
    for &(sender, ring, dot) in &reached {
        if usize::from(ring) < with_paths
            && let Some(from) = sender.and_then(|sender| rings.dot(disk, sender))
        {
            dots.line(from, dot, 0, |_, _| true);
        }
        dots.line(dot, dot, ring.max(1), |_, _| true);
    }

    let places: NodeDots = hops.iter().filter_map(|hop| Some((hop.node, rings.dot(disk, hop.node)?))).collect();
    let peers = draw_named_links(ctx, &mut dots, &places);

    let styles: Vec<_> =
        (0..=rings.sizes.len()).map(|ring| if ring == 0 { theme.border } else { bars::numbered(ctx, ring) }).collect();
    let style = |ring: u8| styles.get(usize::from(ring)).copied().unwrap_or(theme.title);
    dots.paint(ctx.buf, ctx.glyphs.set, style);

    if rings.places.len() <= SYMBOLS {
        let symbol = ctx.glyphs.ok;
        for &(_, ring, dot) in &reached {
            ctx.line(cell(area, dot)).put(symbol, style(ring));
        }
    }
    draw_peers(ctx, area, &peers);

    let miner = ctx.glyphs.message;
    let middle = layout::left(layout::row(area, (area.height / 2).into()), area.width / 2).1;
    ctx.line(middle).put(miner, theme.title);

    let long = format!("{miner} miner of the block; a dot is a node, a ring is a hop");
    put_longest(ctx, legend, &[&long, &format!("{miner} miner; a ring is a hop"), &format!("{miner} miner")]);
    places
}

/// The hops to each node, and its place on its ring as a share of a turn. Nodes are in the order of their senders, so that paths do
/// not cross. `hops` has each sender before its receivers.
fn places(hops: &[Hop]) -> SmallMap<u32, (u8, f64)> {
    let mut places = SmallMap::new();
    let mut ring: Vec<(f64, u32)> = hops.first().map(|miner| (0.0, miner.node)).into_iter().collect();
    for depth in 0..u8::MAX {
        ring.shared_sort_by(|first, second| first.0.total_cmp(&second.0));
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

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn wide_disk_is_twice_as_wide_as_high() {
        let disk = Disk { center: (100, 20) };
        assert_eq!([disk.dot(0.0, 0.3), disk.dot(1.0, 0.0), disk.dot(1.0, 0.25)], [(100, 20), (100, 0), (140, 20)]);
    }

    #[test]
    fn thousand_waiting_nodes_have_a_dot_each_on_a_projector() {
        let dots = Dots::new(Rect::new(0, 0, 48, 16));
        let (width, height) = dots.size();
        let scattered: BTreeSet<_> = Disk::of(&dots).scatter(1_000).collect();

        assert!(scattered.len() >= 990, "{}", scattered.len());
        assert!(scattered.iter().all(|(x, y)| (0..width).contains(x) && (0..height).contains(y)));
    }
}
