//! The network as a drawing: the nodes at their places, their links as lines, and the copies of a block on their way.

mod legend;
mod links;
mod places;
mod routes;

pub(super) use legend::draw_states;

use super::cells::{self, CellContent};
use super::values::{self, Colors};
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::state::{Condition, Hit, RenderContext};
use crate::style::palette::NODE_COLORS;
use links::{DrawnLink, MAX_LABELS};
use places::{Place, Places};
use ratatui::layout::{Margin, Rect};
use ratatui::style::Style;
use routes::Router;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::state::model::{Layout, Node, Snapshot};
use strum::VariantArray;

/// The labels of links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
enum Metric {
    Off,
    Bandwidth,
    Rtt,
}

/// Rows of the frame and the legend.
const OTHER_ROWS: u16 = 4;
/// Columns of the frame and a gap.
const OTHER_COLUMNS: u16 = 3;
/// Links for each node up to which they can be told apart in a large network.
const SPARSE_LINKS: usize = 3;
/// Nodes that a large panel can have on one ring.
const MAX_RING: usize = 80;
/// Nodes and external peers that can be added without moving the others.
const ADDED_NODES: usize = 12;
/// The smallest area in which links can be followed.
const MIN_DRAWING: (u16, u16) = (12, 4);

/// The network, and what is shown about its links or nodes.
#[derive(Default)]
pub(crate) struct Topology {
    /// How often the user has asked for the next one. The values of protocols come first, then [`Metric::VARIANTS`] or
    /// [`CellContent::VARIANTS`].
    metric: usize,
}

impl Topology {
    pub(crate) fn next_metric(&mut self) {
        self.metric += 1;
    }

    /// The width from which each node of a large network has a cell of its own.
    pub(crate) fn cells_width(nodes: usize, height: u16) -> u16 {
        let rows = usize::from(height.saturating_sub(OTHER_ROWS)).max(1);
        u16::try_from(nodes.div_ceil(rows)).unwrap_or(u16::MAX).saturating_add(OTHER_COLUMNS)
    }

    /// Whether a large panel has room for each node and its links.
    pub(crate) fn can_show_links(snapshot: &Snapshot) -> bool {
        snapshot.nodes.len() <= Layout::MAX_NODES || snapshot.nodes.len() <= MAX_RING && is_sparse(snapshot, snapshot.nodes.len())
    }

    pub(crate) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let snapshot = ctx.snapshot;
        // Nodes that are added find room between the others, unless they become many.
        let all = snapshot.nodes.len() + snapshot.external_peers.len();
        let points = if all > ctx.ui.planned + ADDED_NODES || snapshot.ranking.is_some() { all } else { ctx.ui.planned };
        let rows = area.height.saturating_sub(Size::of(ctx.buf.area).border_rows());
        let names = values::names(ctx.snapshot);
        let position = self.metric % (names.len() + Metric::VARIANTS.len());
        let colors = names.get(position).map(|name| Colors::new(&ctx.snapshot.nodes, name));
        let (colors, metric) = (colors.as_ref(), position.saturating_sub(names.len()));
        // Each side of an ellipse has room for one name in a row. A stage is about the shape, and does without names.
        let has_room =
            !snapshot.layout.is_empty() || ctx.ui.stage().is_some() || points <= usize::from(rows.saturating_sub(1)) * 2;
        let is_blot = points > Layout::MAX_NODES && !is_sparse(snapshot, points);
        if !has_room || is_blot || area.width < MIN_DRAWING.0 || rows < MIN_DRAWING.1 {
            cells::draw(ctx, area, CellContent::VARIANTS[metric], colors);
        } else {
            draw_network(ctx, area, points, Metric::VARIANTS[metric], colors);
        }
    }
}

fn is_sparse(snapshot: &Snapshot, points: usize) -> bool {
    snapshot.links.len() <= SPARSE_LINKS * points && snapshot.nodes.iter().all(|node| node.group.is_none())
}

/// `planned` is the number of nodes for which a circle has places.
fn draw_network(ctx: &mut RenderContext<'_>, area: Rect, planned: usize, metric: Metric, colors: Option<&Colors<'_>>) {
    let (theme, snapshot, spread) = (ctx.theme, ctx.snapshot, &ctx.ui.spread);
    let note = match metric {
        _ if let Some(colors) = colors => format!("colors: {}", colors.name),
        Metric::Bandwidth | Metric::Rtt if snapshot.links.len() > MAX_LABELS && !links::is_focused(ctx) => {
            "too many links to label".to_owned()
        }
        Metric::Bandwidth => "links: bandwidth".to_owned(),
        Metric::Rtt => "links: ping".to_owned(),
        Metric::Off => spread.title(&snapshot.clock).unwrap_or_default(),
    };
    let inside = ctx.frame(area, "Network", &note);
    let (drawing, legend) = layout::bottom(inside, u16::from(inside.height >= 9 || colors.is_some() || links::is_focused(ctx)));
    // A large drawing does not touch its frame.
    let drawing = drawing.inner(Margin::new(drawing.width / 24, drawing.height / 14));
    let is_grouped = snapshot.layout.is_grouped;
    // In a group, only the group has a name, in the row above it.
    let subject = ctx.ui.stage().and_then(|stage| stage.subject);
    let shows_names = !is_grouped && (ctx.ui.stage().is_none() || planned <= Layout::MAX_NODES);
    let has_name = |node: &Node| {
        if subject == Some(node.index) { node.group.as_ref() != Some(&node.name) || !is_grouped } else { shows_names }
    };
    let name_columns = |name: &str, is_shown: bool| {
        if is_shown { width(name).min(usize::from(drawing.width) / 4) as u16 + 1 } else { 0 }
    };
    let of_nodes = snapshot.nodes.iter().map(|node| name_columns(&node.name, has_name(node)));
    let of_peers = snapshot.external_peers.iter().map(|peer| name_columns(&peer.name, shows_names));
    let columns: Vec<u16> = of_nodes.chain(of_peers).collect();
    let is_split = !ctx.ui.summary.sides.is_empty();
    let sides = match ctx.ui.stage() {
        Some(stage) if !is_split => &stage.sides,
        _ => &ctx.ui.summary.sides,
    };
    let Places { places, mut dividers } =
        Places::new(snapshot, planned, sides, layout::top(drawing, is_grouped.into()).1, &columns);
    if !is_split {
        dividers.clear();
    }

    let links = links::choose(ctx, metric, !dividers.is_empty());
    let router = Router::new(drawing, &places);
    links::draw(ctx, drawing, &links, &router);
    for (x, row) in dividers.iter().flat_map(|x| (0..drawing.height).map(move |row| (*x, row))) {
        let symbol = ctx.glyphs.set.choose("╏", "#");
        ctx.line(Rect::new(x, drawing.y + row, 1, 1).intersection(drawing)).put(symbol, theme.bad);
    }
    draw_labels(ctx, drawing, &links, &places, &router);
    if is_grouped {
        draw_groups(ctx, drawing, &places);
    }
    for (from, to, share) in spread.in_transit() {
        let Some((from, to)) = snapshot.position(from).zip(snapshot.position(to)) else { continue };
        // Beside the nodes, which are drawn later.
        let cell = router.route(from, to).cell(0.08 + 0.84 * share);
        let symbol = ctx.glyphs.message;
        ctx.line(cell).put(symbol, theme.title);
    }
    for (peer, place) in snapshot.external_peers.iter().zip(&places[snapshot.nodes.len()..]) {
        draw_point(ctx, drawing, place, (ctx.glyphs.external_peer, theme.label), (&peer.name, theme.label));
    }
    snapshot.nodes.iter().zip(&places).for_each(|(node, place)| draw_node(ctx, drawing, node, place, colors));

    match colors {
        Some(colors) => colors.draw_legend(ctx, legend),
        None => legend::draw(ctx, legend, &links),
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

/// Writes the name of each group above its nodes.
fn draw_groups(ctx: &mut RenderContext<'_>, area: Rect, places: &[Place]) {
    let mut groups: SmallMap<&str, Rect> = SmallMap::new();
    for (group, place) in ctx.snapshot.nodes.iter().zip(places).filter_map(|(node, place)| Some((node.group.as_deref()?, place)))
    {
        let all = groups.get_or_insert_with(group, || place.label);
        *all = all.union(place.label);
    }
    for (name, all) in groups {
        let member = ctx.snapshot.nodes.iter().find(|node| node.group.as_deref() == Some(name));
        let style =
            member.filter(|_| ctx.ui.planned > NODE_COLORS).map_or(ctx.theme.text, |node| ctx.name_style(&node.name)).bold();
        let above = Rect::new(all.x + all.width / 2, all.y.saturating_sub(1), 1, 1);
        ctx.line(label_area(area, above, width(name) as u16)).put(name, style);
    }
}

/// Writes the label of each link near its middle. Without a free place, it is left out.
fn draw_labels(ctx: &mut RenderContext<'_>, area: Rect, links: &[DrawnLink], places: &[Place], router: &Router<'_>) {
    let mut taken: Vec<Rect> = places.iter().map(|place| place.label).collect();
    for (label, (from, to)) in links.iter().filter_map(|link| Some((link.label.as_ref()?, link.ends))) {
        let route = router.route(from, to);
        let place = |share| label_area(area, route.cell(share), width(label) as u16);
        let is_free = |place: &Rect| {
            let with_gap = Rect { x: place.x.saturating_sub(1), width: place.width + 2, ..*place };
            taken.iter().all(|other| !other.intersects(with_gap))
        };
        if let Some(place) = [0.5, 0.38, 0.62, 0.26, 0.74].map(place).into_iter().find(is_free) {
            let style = ctx.theme.text;
            ctx.line(place).put(label, style);
            taken.push(place);
        }
    }
}

/// The area of a label around a cell.
fn label_area(area: Rect, middle: Rect, columns: u16) -> Rect {
    let x = middle.x.saturating_sub(columns / 2).min(area.right().saturating_sub(columns)).max(area.x);
    Rect { x, width: columns, ..middle }.intersection(area)
}
