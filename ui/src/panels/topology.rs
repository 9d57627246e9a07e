//! The nodes on an ellipse, with their links as lines.

use super::cells::{self, CellContent};
use crate::app::state::{Condition, Hit, RenderContext};
use crate::widgets::dots::Dots;
use crate::widgets::layout;
use crate::widgets::line_writer::width;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Link, LinkEnd, Node, NodeState};
use rumormill_scenario::values::format::{self, short_id};
use std::cmp::Reverse;
use strum::{IntoStaticStr, VariantArray};

/// The labels of links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case", const_into_str)]
enum Metric {
    Off,
    Bandwidth,
    Rtt,
}

/// Share of the busiest link's rate from which a link is drawn as busy, in percent.
const BUSY_SHARE: u64 = 75;
/// Minimum rate of a busy link, in bytes per second.
const BUSY_RATE: u64 = 10_000;
/// With more links, their labels would overlap.
const MAX_LABELS: usize = 24;
/// With more, only the links of the selected node are drawn.
const MAX_LINKS: usize = 60;

/// With more nodes and peers, each node is drawn as a cell.
const MAX_POINTS: usize = 40;
/// Rows of the frame and the legend.
const OTHER_ROWS: u16 = 4;
/// Columns of the frame and a gap.
const OTHER_COLUMNS: u16 = 3;
/// Columns of the text below a node's name: `withheld-bodies`.
const DETAIL_WIDTH: usize = 15;
/// Digits of a tip's id.
const TIP_DIGITS: usize = 4;

#[derive(Default)]
struct Point<'a> {
    symbol: &'a str,
    style: Style,
    name: &'a str,
    /// The short id of its tip, or how it misbehaves.
    detail: &'a str,
    detail_style: Style,
    selected: bool,
    /// Points with a higher rank are drawn over the others.
    rank: u8,
    /// Drawn in the center, not on the ellipse.
    in_center: bool,
}

/// Later kinds are drawn over earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Normal = 1,
    Busy = 2,
    Cut = 3,
    Selected = 4,
}

struct DrawnLink {
    /// Positions of two points.
    ends: (usize, usize),
    kind: Kind,
    label: Option<String>,
}

/// The network, and what is shown about its links or nodes.
#[derive(Default)]
pub(crate) struct Topology {
    /// Position in [`Metric::VARIANTS`], and in [`CellContent::VARIANTS`].
    metric: usize,
}

impl Topology {
    pub fn next_metric(&mut self) {
        self.metric = (self.metric + 1) % Metric::VARIANTS.len();
    }

    /// The width from which each node of a large network has a cell of its own.
    pub fn cells_width(nodes: usize, height: u16) -> u16 {
        let rows = usize::from(height.saturating_sub(OTHER_ROWS)).max(1);
        u16::try_from(nodes.div_ceil(rows)).unwrap_or(u16::MAX).saturating_add(OTHER_COLUMNS)
    }

    pub fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let points = ctx.snapshot.nodes.len() + ctx.snapshot.external_peers.len();
        // Each side of the ellipse has room for one name in a row.
        let room = usize::from(area.height.saturating_sub(OTHER_ROWS)) * 2;
        if points > room.min(MAX_POINTS) {
            cells::draw(ctx, area, CellContent::VARIANTS[self.metric]);
        } else {
            draw_ellipse(ctx, area, Metric::VARIANTS[self.metric]);
        }
    }
}

/// Whether there is a free row below each name.
fn has_details_below(points: usize, area: Rect) -> bool {
    points <= usize::from(area.height)
}

/// What is shown below the name of a node; beside it there is only room for the letter of its branch.
fn detail<'a>(ctx: &RenderContext<'_>, node: &'a Node, is_below: bool) -> (&'a str, Style) {
    let tip = short_id(&node.tip).get(..TIP_DIGITS).unwrap_or_default();
    match (&node.adversary, node.branch) {
        (_, Some(branch)) if !is_below => ctx.theme.branch(branch),
        _ if !is_below => ("", ctx.theme.label),
        (Some(behavior), _) => (behavior, ctx.theme.bad),
        (None, Some(branch)) => (tip, ctx.theme.branch(branch).1),
        (None, None) => (tip, ctx.theme.label),
    }
}

fn draw_ellipse(ctx: &mut RenderContext<'_>, area: Rect, metric: Metric) {
    let (theme, snapshot, spread) = (ctx.theme, ctx.snapshot, &ctx.ui.spread);
    let has_labels = snapshot.links.len() <= MAX_LABELS;
    let note = match metric {
        _ if let Some(title) = spread.title(&snapshot.clock) => title,
        Metric::Bandwidth | Metric::Rtt if !has_labels => "too many links to label".to_owned(),
        _ => format!("m metric: {}", metric.into_str()),
    };
    let inside = ctx.frame(area, "Topology", &note);
    let (drawing, legend) = layout::bottom(inside, if inside.height >= 10 { 2 } else { u16::from(inside.height >= 6) });

    let max_rate = snapshot.links.iter().map(|link| link.rate).max().unwrap_or(0);
    let has_all_links = snapshot.links.len() <= MAX_LINKS;
    // All members of a class report to the dashboard, n0. That would hide how they are linked.
    let is_report = |link: &Link| snapshot.ranking.is_some() && link.from == 0 && ctx.ui.node != 0;
    let in_transit = spread.in_transit();
    let carries_block = |link: &Link| {
        in_transit.iter().any(|(from, to, _)| (link.from, link.to) == (*from.min(to), LinkEnd::Node(*from.max(to))))
    };
    let is_drawn = |link: &&Link| {
        (has_all_links && !is_report(link))
            || link.from == ctx.ui.node
            || link.to == LinkEnd::Node(ctx.ui.node)
            || carries_block(link)
    };
    let lines: Vec<DrawnLink> = snapshot
        .links
        .iter()
        .filter(is_drawn)
        .filter_map(|link| {
            let label = match metric {
                Metric::Bandwidth if has_labels && !link.cut => Some(format::rate(link.rate)),
                Metric::Rtt if has_labels && !link.cut => link.rtt.map(format::millis),
                _ => None,
            };
            Some(DrawnLink { ends: ends(ctx, link)?, kind: kind(ctx, link, max_rate), label })
        })
        .collect();
    let is_single = snapshot.nodes.len() == 1;
    let has_details_below = has_details_below(snapshot.nodes.len() + snapshot.external_peers.len(), drawing);
    let nodes = snapshot.nodes.iter().map(|node| {
        let (symbol, _, style) = ctx.node_state(node);
        let (detail, detail_style) = detail(ctx, node, has_details_below);
        let (style, detail) = match spread.has_arrived(node.index).filter(|_| node.is_running()) {
            Some(false) => (theme.label, ""),
            // The tip may be newer than the block that spreads.
            Some(true) if has_details_below && node.adversary.is_none() && node.branch.is_none() => {
                (style, spread.id().get(..TIP_DIGITS).unwrap_or_default())
            }
            _ => (style, detail),
        };
        let selected = node.index == ctx.ui.node && !is_single;
        Point { symbol, style, name: &node.name, detail, detail_style, selected, rank: node.state as u8, in_center: is_single }
    });
    let (symbol, style) = (ctx.glyphs.external_peer, theme.accent);
    let external_peers = snapshot.external_peers.iter().map(|peer| Point { symbol, style, name: &peer.name, ..Point::default() });
    let points: Vec<Point<'_>> = nodes.chain(external_peers).collect();
    let place = |node| snapshot.position(node);
    let copies = in_transit.iter().copied().filter_map(|(from, to, share)| Some((place(from)?, place(to)?, share)));
    let copies: Vec<_> = copies.collect();
    let areas = draw_network(ctx, drawing, &points, &lines, &copies);
    for (node, area) in snapshot.nodes.iter().zip(areas) {
        ctx.hit(area, Hit::Node(node.index));
    }
    draw_states(ctx, legend);
    let link = if has_all_links { "link".to_owned() } else { format!("link of {}", snapshot.node_name(ctx.ui.node)) };
    draw_legend(ctx, layout::row(legend, 1), &link);
}

/// Positions of the ends of a link among all points.
fn ends(ctx: &RenderContext<'_>, link: &Link) -> Option<(usize, usize)> {
    let to = match link.to {
        LinkEnd::Node(index) => ctx.snapshot.position(index)?,
        LinkEnd::ExternalPeer(position) => ctx.snapshot.nodes.len() + position as usize,
    };
    Some((ctx.snapshot.position(link.from)?, to))
}

fn kind(ctx: &RenderContext<'_>, link: &Link, max_rate: u64) -> Kind {
    let node = ctx.ui.node;
    let is_selected = |to: u32| (link.from, link.to) == (node.min(to), LinkEnd::Node(node.max(to)));
    if ctx.ui.link_to.is_some_and(is_selected) {
        Kind::Selected
    } else if link.cut {
        Kind::Cut
    } else if link.rate >= BUSY_RATE && link.rate.saturating_mul(100) >= max_rate.saturating_mul(BUSY_SHARE) {
        Kind::Busy
    } else {
        Kind::Normal
    }
}

/// Explains the symbols of nodes, with the number of nodes for each.
pub(super) fn draw_states(ctx: &mut RenderContext<'_>, area: Rect) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let mut states: Vec<(Condition<'_>, NodeState, u64)> = Vec::new();
    for node in &snapshot.nodes {
        let condition = match ctx.condition(node) {
            Condition::Adversary(_) => Condition::Adversary("adversary"),
            condition => condition,
        };
        match states.iter_mut().find(|(known, ..)| *known == condition) {
            Some((.., count)) => *count += 1,
            None => states.push((condition, node.state, 1)),
        }
    }
    // `ok` and branches first, then the most severe, so that the least severe are cut off.
    let is_good = |condition| matches!(condition, Condition::State(NodeState::Ok) | Condition::Branch(_));
    states.sort_by_key(|(condition, state, _)| (!is_good(*condition), Reverse(*state), ctx.describe(*condition).1));
    let described = states.into_iter().map(|(condition, _, count)| {
        let (symbol, word, style) = ctx.describe(condition);
        let count_text = format::exact(count);
        let text = match condition {
            Condition::Branch(branch) => format!(" {count_text} on {}", theme.branch(branch).0),
            Condition::Adversary(_) if count > 1 => format!(" {count_text} adversaries"),
            _ => format!(" {count_text} {word}"),
        };
        (symbol, style, text)
    });
    let described: Vec<_> = described.collect();
    let gap = if area.width < 56 { 1 } else { 2 };
    let mut writer = ctx.line(area);
    writer.skip(1);
    for (symbol, style, text) in described {
        writer.put(symbol, style).put(&text, theme.text).skip(gap);
    }
    if !snapshot.external_peers.is_empty() {
        let text = format!(" {} external", snapshot.external_peers.len());
        writer.put(writer.glyphs.external_peer, theme.accent).put(&text, theme.text);
    }
}

/// Explains the lines.
fn draw_legend(ctx: &mut RenderContext<'_>, area: Rect, link: &str) {
    let (theme, glyphs) = (ctx.theme, ctx.glyphs);
    let [normal, cut, busy] = glyphs.set.choose(["──", "╌╌", "━━"], ["---", "- -", "==="]);
    let mut writer = ctx.line(area);
    let lines =
        [(normal, theme.link, link), (busy, theme.hot, "busy"), (cut, theme.bad, "cut"), (glyphs.message, theme.title, "block")];
    for (symbol, style, text) in lines {
        writer.skip(1).put(symbol, style).skip(1).put(text, theme.label).skip(1);
    }
}

/// Draws points, lines, and copies of a block on their way from one point to another. Returns the area of each point.
fn draw_network(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    points: &[Point<'_>],
    lines: &[DrawnLink],
    copies: &[(usize, usize, f64)],
) -> Vec<Rect> {
    let area = area.intersection(ctx.buf.area);
    if area.width < 8 || area.height < 3 {
        return vec![Rect::ZERO; points.len()];
    }
    let has_details_below = has_details_below(points.len(), area);
    // Beside the names, there is always room for a letter, so that no node moves.
    let (below, detail_width) = if has_details_below { (TIP_DIGITS, 0) } else { (0, 2) };
    let longest = points.iter().map(|point| width(point.name).max(below)).max().unwrap_or(0);
    let name_width = longest.min(usize::from(area.width) / 4) as u16;
    let places = place_points(area, points, name_width + detail_width + 3);

    let drawn = || lines.iter().filter(|line| line.ends.0 < points.len() && line.ends.1 < points.len());
    let mut dots = Dots::new(area);
    for line in drawn() {
        draw_line(&mut dots, area, places[line.ends.0], places[line.ends.1], line.kind);
    }
    let theme = ctx.theme;
    dots.paint(ctx.buf, ctx.glyphs.set, |rank| match rank {
        1 => theme.link,
        2 => theme.hot,
        4 => theme.title,
        _ => theme.bad,
    });
    let mut labels: Vec<Rect> = Vec::new();
    for line in drawn() {
        let Some(label) = &line.label else { continue };
        // Beside the middle if another label is there. Without a free place, it is left out.
        let place = |share| label_area(area, between(places[line.ends.0], places[line.ends.1], share), width(label) as u16);
        let is_free = |place: &Rect| {
            let with_gap = Rect { x: place.x.saturating_sub(1), width: place.width + 2, ..*place };
            labels.iter().all(|other| !other.intersects(with_gap))
        };
        if let Some(place) = [0.5, 0.38, 0.62, 0.26, 0.74].map(place).into_iter().find(is_free) {
            ctx.line(place).put(label, theme.text);
            labels.push(place);
        }
    }
    for (from, to, share) in copies {
        // Beside the points, which are drawn later.
        let cell = between(places[*from], places[*to], 0.08 + 0.84 * share);
        let (symbol, style) = (ctx.glyphs.message, ctx.theme.title);
        ctx.line(cell).put(symbol, style);
    }

    let mut order: Vec<usize> = (0..points.len()).collect();
    order.sort_by_key(|&position| (points[position].selected, points[position].rank));
    let mut areas = vec![Rect::ZERO; points.len()];
    for position in order {
        let (point, (x, y)) = (&points[position], places[position]);
        let on_left = x < area.x + (area.width - 1) / 2;
        if has_details_below {
            draw_detail(ctx, area, point, (x, y + 1), on_left);
        }
        areas[position] = draw_point(ctx, area, point, (x, y), (name_width, detail_width), on_left);
    }
    areas
}

/// Draws the detail of a point below its name.
fn draw_detail(ctx: &mut RenderContext<'_>, area: Rect, point: &Point<'_>, (x, y): (u16, u16), on_left: bool) {
    let columns = width(point.detail).min(DETAIL_WIDTH) as u16;
    let x = if on_left { x.saturating_sub(columns + 1) } else { x + 2 };
    let visible = Rect::new(x, y, columns, 1).intersection(area);
    ctx.line(visible).put(point.detail, point.detail_style);
}

/// The cell of each point: clockwise on an ellipse. Each row has a point on both sides, except the first one if their number is odd.
/// All rows have the same distance, so that names do not overlap.
fn place_points(area: Rect, points: &[Point<'_>], margin: u16) -> Vec<(u16, u16)> {
    let (width, height) = (f64::from(area.width), f64::from(area.height));
    // A cell is twice as high as wide. Limits the width, so that the ellipse does not become too flat.
    let radius = (width / 2.0 - f64::from(margin)).max(1.0).min(height * 1.45);
    let count = points.iter().filter(|point| !point.in_center).count();
    let (rows, is_odd) = (count.div_ceil(2), count % 2);
    let place = |position: usize| {
        let (side, row) = match position {
            // A single point would cover the one in the center.
            0 if is_odd == 1 && count > 1 => (0.0, 0),
            _ if position < rows => (1.0, position),
            _ => (-1.0, count - 1 + is_odd - position),
        };
        let (row, rows) = (row as f64, rows as f64);
        let above_center = 1.0 - (row + 0.5) / rows * 2.0;
        let x = (width - 1.0) / 2.0 + side * radius * (1.0 - above_center * above_center).sqrt();
        let y = (row * height + (height - rows) / 2.0) / rows;
        (area.x + x.round() as u16, area.y + y as u16)
    };
    let center = (area.x + (area.width - 1) / 2, area.y + (area.height - 1) / 2);
    let mut on_ellipse = (0..count).map(place);
    points.iter().map(|point| if point.in_center { center } else { on_ellipse.next().unwrap_or(center) }).collect()
}

fn draw_line(dots: &mut Dots, area: Rect, from: (u16, u16), to: (u16, u16), kind: Kind) {
    let dot = |(x, y): (u16, u16)| (i32::from(x - area.x) * 2, i32::from(y - area.y) * 4 + 1);
    let (from, to) = (dot(from), dot(to));
    let is_flat = (to.0 - from.0).abs() > (to.1 - from.1).abs();
    // A cut link omits every other cell, which is visible in ASCII too.
    let keep = |x: i32, y: i32| kind != Kind::Cut || if is_flat { x / 2 % 2 == 0 } else { y / 4 % 2 == 0 };
    dots.line(from, to, kind as u8, keep);
    if matches!(kind, Kind::Busy | Kind::Selected) {
        // Twice as thick, so that it differs without colors.
        let beside = |(x, y): (i32, i32)| if is_flat { (x, y + 1) } else { (x + 1, y) };
        dots.line(beside(from), beside(to), kind as u8, keep);
    }
}

/// The cell at a share of the way from one cell to another.
fn between(from: (u16, u16), to: (u16, u16), share: f64) -> Rect {
    let x = f64::from(from.0) + (f64::from(to.0) - f64::from(from.0)) * share;
    let y = f64::from(from.1) + (f64::from(to.1) - f64::from(from.1)) * share;
    Rect::new(x.round() as u16, y.round() as u16, 1, 1)
}

/// The area of a label around a cell.
fn label_area(area: Rect, middle: Rect, columns: u16) -> Rect {
    let x = middle.x.saturating_sub(columns / 2).max(area.x);
    Rect { x, width: columns.min(area.right().saturating_sub(x)), ..middle }
}

/// Draws a point with its name and detail on the outer side, and returns its area. The detail's width includes a gap.
fn draw_point(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    point: &Point<'_>,
    (x, y): (u16, u16),
    (name_width, detail_width): (u16, u16),
    on_left: bool,
) -> Rect {
    let theme = ctx.theme;
    let name = (width(point.name) as u16).min(name_width);
    let detail = (width(point.detail) as u16 + 1).min(detail_width);
    let whole = match (name + detail, on_left) {
        (0, _) => Rect::new(x, y, 1, 1),
        (columns, true) => Rect::new(x.saturating_sub(columns + 1), y, columns + 2, 1),
        (columns, false) => Rect::new(x, y, columns + 2, 1),
    };
    let visible = whole.intersection(area);
    let mut writer = ctx.line(visible);
    if name == 0 {
        writer.put(point.symbol, point.style);
    } else if on_left {
        if detail > 0 {
            writer.left(usize::from(detail) - 1, point.detail, point.detail_style).skip(1);
        }
        writer.right(name.into(), point.name, theme.text).put(" ", theme.text).put(point.symbol, point.style);
    } else {
        writer.put(point.symbol, point.style).put(" ", theme.text).left(name.into(), point.name, theme.text);
        if detail > 0 {
            writer.skip(1).left(usize::from(detail) - 1, point.detail, point.detail_style);
        }
    }
    if point.selected {
        ctx.highlight(visible);
        let (beside, arrow) =
            if on_left { (whole.x.checked_sub(2), ">") } else { (Some(whole.right() + 1), ctx.glyphs.set.choose("◀", "<")) };
        if let Some(x) = beside.filter(|x| *x >= area.x && *x < area.right() && name > 0) {
            ctx.line(Rect::new(x, y, 1, 1)).put(arrow, theme.title);
        }
    }
    visible
}
