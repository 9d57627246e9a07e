//! A network with too many links to draw, as the paths of its last block: the miner in the middle, and a ring for each hop.

use super::{bars, frame};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::widgets::dots::Dots;
use ratatui::layout::Rect;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::state::model::Hop;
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
    ctx.mark_undrawn_links(ctx.snapshot.links.len(), "");
    let (drawing, legend) = layout::bottom(inside, 1);

    match spread.last_block() {
        Some(block) => draw_block(ctx, drawing, legend, &block.hops),
        None => draw_waiting(ctx, drawing, legend),
    }
}

fn draw_waiting(ctx: &mut RenderContext<'_>, area: Rect, legend: Rect) {
    let style = ctx.theme.label;
    let count = ctx.snapshot.nodes.len();

    let mut dots = Dots::new(area);
    for dot in Disk::of(&dots).scatter(count) {
        dots.line(dot, dot, 0, |_, _| true);
    }
    dots.paint(ctx.buf, ctx.glyphs.set, |_| style);

    let nodes = format::plural(count as u64, "node waits", "nodes wait");
    ctx.line(legend).put(&format!("{nodes} for a block"), style);
}

fn draw_block(ctx: &mut RenderContext<'_>, area: Rect, legend: Rect, hops: &[Hop]) {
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

    let styles: Vec<_> =
        (0..=rings.sizes.len()).map(|ring| if ring == 0 { theme.border } else { bars::numbered(ctx, ring) }).collect();
    let style = |ring: u8| styles.get(usize::from(ring)).copied().unwrap_or_default();
    dots.paint(ctx.buf, ctx.glyphs.set, style);

    if rings.places.len() <= SYMBOLS {
        let symbol = ctx.glyphs.ok;
        for &(_, ring, (x, y)) in &reached {
            let cell = Rect::new(area.x + x.max(0) as u16 / 2, area.y + y.max(0) as u16 / 4, 1, 1);
            ctx.line(cell.intersection(area)).put(symbol, style(ring));
        }
    }

    let miner = ctx.glyphs.message;
    let middle = layout::left(layout::row(area, (area.height / 2).into()), area.width / 2).1;
    ctx.line(middle).put(miner, theme.title);

    let long = "miner of the block; a dot is a node, a ring is a hop";
    let text = if width(long) + 2 <= legend.width.into() { long } else { "miner; a ring is a hop" };
    ctx.line(legend).put(miner, theme.title).skip(1).put(text, theme.label);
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
