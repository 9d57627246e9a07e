//! A network of groups as boxes. One line stands for all links between two groups, and says how
//! many they are.

mod arrivals;
mod boxes;
mod filling;

pub(super) use boxes::Boxes;

use super::links::{self, Kind, Kinds, Lines};
use super::routes::{self, BULGES, Route};
use super::{legend, points};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::protocol::values::Colors;
use crate::state::RenderContext;
use boxes::Group;
use ratatui::layout::{Position, Rect};
use ratatui::widgets::{Block, Widget as _};
use rumormill_scenario::state::model::{Direction, Reachability, RelayTrace, Snapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;

/// The maximum number of lines between groups that get a descriptive label. With more lines, each
/// is labeled only with its number of links.
const MAX_WORDY_LINES: usize = 6;

/// The minimum picture height for drawing many slanted lines on a stage. In a lower one, they merge
/// into a blot.
const ROOM_FOR_SLANTS: u16 = 20;

/// All links between two groups of nodes, or within one group.
#[derive(Default)]
struct Bundle {
    /// The positions of the ends of each link, and its kind.
    links: Vec<((usize, usize), Kind)>,
}

impl Bundle {
    fn count(&self, kind: Kind) -> usize {
        self.links.iter().filter(|(_, own)| *own == kind).count()
    }

    /// Returns the kind of the bundle's most notable link. The bundle counts as cut or slow only if
    /// all its links are.
    fn kind(&self) -> Kind {
        let kinds = self.links.iter().map(|(_, kind)| *kind);
        kinds.filter(|kind| *kind != Kind::Cut).max().unwrap_or(Kind::Cut)
    }

    /// Returns the possible labels for a bundle of links, the longest first.
    fn labels(&self) -> Vec<String> {
        let all = self.links.len();
        let links = format::plural(all as u64, "link", "links");
        let mut labels = match (self.count(Kind::Cut), self.count(Kind::Punched)) {
            (0, 0) => Vec::new(),
            (cut, _) if cut == all => vec![format!("{links} cut"), format!("{all} cut")],
            (0, punched) if punched == all => {
                vec![format!("{links} punched"), format!("{all} punched")]
            }
            (0, punched) => vec![format!("{links}, {punched} punched")],
            (cut, _) => vec![format!("{links}, {cut} cut")],
        };
        labels.extend([links, all.to_string()]);
        labels
    }
}

/// The line that stands for all links between two groups, starting at the group that comes first.
struct Line {
    groups: (usize, usize),
    route: Route,
    kind: Kind,
    label: (Rect, String),
}

impl Line {
    /// Returns whether the line is straight and either horizontal or vertical.
    fn is_axis_aligned(&self) -> bool {
        let [from, to] = [0.0, 1.0].map(|share| self.route.cell(share));
        self.route.is_straight() && (from.x == to.x || from.y == to.y)
    }
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    boxes: &Boxes,
    colors: Option<&Colors<'_>>,
) {
    let inside = ctx.frame(area, "Network", &super::note(ctx, area, colors));
    let legend = layout::bottom(inside, 1).1;
    if let Some(block) = arrivals::timed_block(ctx) {
        return draw_arrivals(ctx, legend, boxes, block);
    }

    let bundles = bundles(ctx, boxes);
    let is_poster = ctx.poster.is_some();
    let (lines, left_out) = lines(boxes, &bundles, is_poster);

    let mut routes: Vec<(Route, Kind)> = lines.iter().map(|line| (line.route, line.kind)).collect();
    routes.extend(routes_within(boxes, &bundles, is_poster));
    links::draw(ctx, boxes.area, &routes);

    // A poster draws its horizontal and vertical lines solid, with arrows where NAT decides who
    // dials.
    let mut has_arrows = false;
    if is_poster {
        for line in lines.iter().filter(|line| line.is_axis_aligned()) {
            draw_solid(ctx, line);
            if let Some(dialed) =
                dialed_from_behind_routers(ctx.snapshot, boxes, &bundles[&line.groups])
            {
                draw_arrowhead(ctx, line, dialed);
                has_arrows = true;
            }
        }
    }

    for (position, group) in boxes.groups.iter().enumerate() {
        draw_box(ctx, group);
        draw_links_within(ctx, group, bundles.get(&(position, position)));
    }
    draw_blocks(ctx, boxes, &lines);
    for Line { label: (place, text), .. } in &lines {
        let style = ctx.theme.title;
        ctx.line(*place).put(text, style);
    }
    points::draw(ctx, boxes.area, &boxes.places, colors);

    let kinds: Vec<Kind> = routes.iter().map(|(_, kind)| *kind).collect();
    let has_bare_numbers = lines.iter().any(|line| line.label.1.parse::<usize>().is_ok());
    match colors {
        Some(colors) => colors.draw_legend(ctx, legend),
        None if has_bare_numbers => legend::draw(ctx, legend, Lines::Counted, &kinds),
        None if has_arrows => legend::draw(ctx, legend, Lines::Directed, &kinds),
        None => legend::draw(ctx, legend, Lines::All, &kinds),
    }
    ctx.mark_undrawn_links(left_out, "");
}

/// Draws the groups with the route and arrival times of a block, in place of the links.
fn draw_arrivals(ctx: &mut RenderContext<'_>, legend: Rect, boxes: &Boxes, block: &RelayTrace) {
    let arrows = arrivals::draw_route(ctx, boxes, block);
    for group in &boxes.groups {
        draw_box(ctx, group);
        arrivals::draw_time(ctx, group, block);
    }
    points::draw(ctx, boxes.area, &boxes.places, None);

    arrivals::draw_legend(ctx, legend);
    ctx.mark_undrawn_links(ctx.snapshot.links.len().saturating_sub(arrows), "");
}

/// Collects the links into bundles, keyed by the positions of their two groups, the lower one
/// first.
fn bundles(ctx: &RenderContext<'_>, boxes: &Boxes) -> BTreeMap<(usize, usize), Bundle> {
    let kinds = Kinds::new(ctx);
    let mut bundles: BTreeMap<(usize, usize), Bundle> = BTreeMap::new();
    for (link, ends) in links::existing(ctx) {
        let [one, other] = [ends.0, ends.1].map(|end| boxes.group_of[end]);
        let kind = match kinds.of(link) {
            // A poster draws slow links as normal ones. Links between groups are often all slow,
            // and a projector washes out dotted lines.
            Kind::Slow if ctx.poster.is_some() => Kind::Normal,
            kind => kind,
        };
        bundles.entry((one.min(other), one.max(other))).or_default().links.push((ends, kind));
    }
    bundles
}

/// Lays out a labeled line for each bundle between two groups. Also returns the number of links
/// left out for lack of a free route or of a place for the label.
fn lines(
    boxes: &Boxes,
    bundles: &BTreeMap<(usize, usize), Bundle>,
    is_poster: bool,
) -> (Vec<Line>, usize) {
    let mut between: Vec<_> = bundles.iter().filter(|((one, other), _)| one != other).collect();
    // Lay out the shortest lines first, because they have the fewest places for their labels.
    between.sort_by_key(|((one, other), _)| {
        distance(boxes.groups[*one].frame, boxes.groups[*other].frame)
    });

    // Many lines get bare numbers as labels. A low poster instead leaves out the slanted ones,
    // which frees the room for words.
    let are_many = between.len() > MAX_WORDY_LINES;
    let allows_slants = !is_poster || !are_many || boxes.area.height >= ROOM_FOR_SLANTS;
    let is_terse = are_many && allows_slants;
    let mut taken: Vec<Rect> = boxes.groups.iter().map(|group| group.frame).collect();
    let mut lines = Vec::new();
    let mut left_out = 0;
    for (groups, bundle) in between {
        let line = route(boxes, *groups).and_then(|route| {
            let label = label(&route, bundle, is_terse, boxes.area, &taken)?;
            Some(Line { groups: *groups, route, kind: bundle.kind(), label })
        });

        match line {
            Some(line) if allows_slants || line.is_axis_aligned() || line.kind.is_selected() => {
                taken.push(line.label.0);
                lines.push(line);
            }
            _ => left_out += bundle.links.len(),
        }
    }
    (lines, left_out)
}

/// Returns the longest of a bundle's labels that fits along its route, and where it goes.
fn label(
    route: &Route,
    bundle: &Bundle,
    is_terse: bool,
    area: Rect,
    taken: &[Rect],
) -> Option<(Rect, String)> {
    let mut texts = bundle.labels();
    if is_terse {
        // Keep only the last label, which is the bare number.
        texts.drain(..texts.len() - 1);
    }
    for text in texts {
        // Pad a label of several words, to set it off from the line.
        let text = if text.contains(' ') { format!(" {text} ") } else { text };
        if let Some(place) = routes::label_place(route, width(&text) as u16, area, taken) {
            return Some((place, text));
        }
    }
    None
}

fn middle(area: Rect) -> (u16, u16) {
    (area.x + area.width / 2, area.y + area.height / 2)
}

/// Returns the Manhattan distance between the centers of two areas, in columns. A row counts as
/// two.
fn distance(one: Rect, other: Rect) -> u16 {
    let [one, other] = [one, other].map(middle);
    one.0.abs_diff(other.0) + 2 * one.1.abs_diff(other.1)
}

/// Returns the cell of a frame that is nearest to a point outside of it.
fn nearest(frame: Rect, (x, y): (u16, u16)) -> (u16, u16) {
    (x.clamp(frame.x, frame.right() - 1), y.clamp(frame.y, frame.bottom() - 1))
}

/// Finds the least curved route between two groups' boxes that touches no other box. It may have to
/// pass through the middle of the picture.
fn route(boxes: &Boxes, (one, other): (usize, usize)) -> Option<Route> {
    let ends = [one, other].map(|group| boxes.groups[group].frame);
    // Aim at the point halfway between the boxes. If they share rows or columns, it lies within
    // those, which makes the line horizontal or vertical.
    let [first, second] = ends;
    let halfway = (
        first.left().max(second.left()).midpoint(first.right().min(second.right())),
        first.top().max(second.top()).midpoint(first.bottom().min(second.bottom()) - 1),
    );

    let others: Vec<Rect> = boxes
        .groups
        .iter()
        .map(|group| group.frame)
        .filter(|frame| !ends.contains(frame))
        .collect();
    let is_free = |cell: Position| {
        boxes.area.contains(cell) && !others.iter().any(|frame| frame.contains(cell))
    };
    for via in [halfway, (halfway.0, middle(boxes.area).1), middle(boxes.area)] {
        for bulge in BULGES {
            let route = Route::new(nearest(ends[0], via), nearest(ends[1], via), bulge);
            if route.cells().all(|cell| cell.is_some_and(is_free)) {
                return Some(route);
            }
        }
    }
    None
}

/// Returns the routes of the links inside those groups whose nodes stand on a ring, and so have
/// room for lines.
fn routes_within(
    boxes: &Boxes,
    bundles: &BTreeMap<(usize, usize), Bundle>,
    is_poster: bool,
) -> Vec<(Route, Kind)> {
    let mut routes = Vec::new();
    for (_, bundle) in
        bundles.iter().filter(|((one, other), _)| one == other && boxes.groups[*one].is_ring)
    {
        // If all links are punched, a poster draws them solid: many dotted lines can't be followed,
        // and the box's border says that they are punched.
        let is_solid = is_poster && bundle.count(Kind::Punched) == bundle.links.len();
        for ((from, to), kind) in &bundle.links {
            let kind = if is_solid { Kind::Normal } else { *kind };
            routes.push((Route::straight(boxes.places[*from].cell, boxes.places[*to].cell), kind));
        }
    }
    routes
}

/// Redraws a horizontal or vertical line with box-drawing characters instead of dots, unless its
/// dot pattern conveys its kind.
fn draw_solid(ctx: &mut RenderContext<'_>, line: &Line) {
    let [level, vertical] = match line.kind {
        Kind::Normal | Kind::Hostile | Kind::Named => {
            [ctx.glyphs.border.horizontal_top, ctx.glyphs.border.vertical_left]
        }
        Kind::Selected => ctx.glyphs.set.choose(["━", "┃"], ["=", "#"]),
        _ => return,
    };
    let symbol = if line.route.cell(0.0).y == line.route.cell(1.0).y { level } else { vertical };
    let style = line.kind.style(ctx);
    for cell in line.route.cells().flatten() {
        ctx.line(Rect::new(cell.x, cell.y, 1, 1)).put(symbol, style);
    }
}

/// Returns the group that accepted all of a bundle's connections, provided that nodes behind NAT
/// dialed all of them.
fn dialed_from_behind_routers(
    snapshot: &Snapshot,
    boxes: &Boxes,
    bundle: &Bundle,
) -> Option<usize> {
    let mut dialed_group = None;
    for &((one, other), _) in &bundle.links {
        let index = snapshot.nodes.get(other)?.index;
        let peer = snapshot.nodes.get(one)?.peers.iter().find(|peer| peer.node == Some(index))?;
        let (dialer, dialed) =
            if peer.direction == Direction::Outbound { (one, other) } else { (other, one) };
        if peer.is_punched || !snapshot.nodes[dialer].reachability.is_behind_router() {
            return None;
        }

        let group = boxes.group_of[dialed];
        if dialed_group.is_some_and(|earlier| earlier != group) {
            return None;
        }
        dialed_group = Some(group);
    }
    dialed_group
}

/// Draws an arrowhead on a line, in the last cell before the box of `group`.
fn draw_arrowhead(ctx: &mut RenderContext<'_>, line: &Line, group: usize) {
    let route = if group == line.groups.1 { line.route } else { line.route.reversed() };
    let [from, to] = [0.0, 1.0].map(|share| route.cell(share));
    let [left, right, up, down] = ctx.glyphs.set.choose(["◀", "▶", "▲", "▼"], ["<", ">", "^", "v"]);

    let (cell, symbol) = if to.x < from.x {
        (Rect { x: to.x + 1, ..to }, left)
    } else if to.x > from.x {
        (Rect { x: to.x - 1, ..to }, right)
    } else if to.y < from.y {
        (Rect { y: to.y + 1, ..to }, up)
    } else {
        (Rect { y: to.y.saturating_sub(1), ..to }, down)
    };
    let style = ctx.theme.title;
    ctx.line(cell).put(symbol, style);
}

fn is_true_of_all(ctx: &RenderContext<'_>, group: &Group, test: fn(Reachability) -> bool) -> bool {
    group
        .members
        .iter()
        .all(|member| ctx.snapshot.nodes.get(*member).is_some_and(|node| test(node.reachability)))
}

/// Returns the title of a group's box. On a stage, it also says if all the group's nodes are behind
/// NAT.
fn title(ctx: &RenderContext<'_>, group: &Group, columns: usize) -> String {
    let is_behind_nat = is_true_of_all(ctx, group, |known| known.is_behind_router());
    let long = format!(" {}, behind NAT ", group.name);
    if is_behind_nat && ctx.poster.is_some() && width(&long) <= columns {
        long
    } else if width(&group.name) + 2 <= columns {
        format!(" {} ", group.name)
    } else {
        group.name.clone()
    }
}

fn draw_box(ctx: &mut RenderContext<'_>, group: &Group) {
    let first = group.members.first().and_then(|member| ctx.snapshot.nodes.get(*member));
    let style = first.map_or(ctx.theme.text, |node| ctx.name_style(&node.name));
    Block::bordered()
        .border_set(ctx.glyphs.border)
        .border_style(style)
        .render(group.frame.intersection(ctx.buf.area), ctx.buf);

    let borders = layout::inset(group.frame);
    let title = title(ctx, group, borders.width.into());
    ctx.line(borders).put(&title, style.bold());
}

/// Writes the number of links within a group into the bottom border of its box. The number is
/// omitted if those links are drawn as lines, except on a stage (the presentation screen).
fn draw_links_within(ctx: &mut RenderContext<'_>, group: &Group, within: Option<&Bundle>) {
    let borders = layout::inset(group.frame);
    let has_random_ports = is_true_of_all(ctx, group, |known| {
        matches!(known, Reachability::BehindRouter { keeps_port: false, .. })
    });
    let texts = match within {
        None if has_random_ports && ctx.poster.is_some() => {
            vec!["its NAT picks random ports".to_owned(), "random ports".to_owned()]
        }
        None if group.members.len() > 1 => {
            vec!["no links between them".to_owned(), "no links".to_owned()]
        }
        Some(bundle) if !group.is_ring || ctx.poster.is_some() => {
            let labels = bundle.labels();
            std::iter::once(format!("{} inside", labels[0])).chain(labels).collect()
        }
        _ => return,
    };
    if let Some(text) = texts.iter().find(|text| width(text) + 2 <= borders.width.into()) {
        let style = ctx.theme.label;
        ctx.line(layout::bottom(borders, 1).1)
            .end_at(width(text) + 2)
            .put(&format!(" {text} "), style);
    }
}

/// Draws the copies of a block that are in transit. One that goes to another group travels along
/// the line between the groups.
fn draw_blocks(ctx: &mut RenderContext<'_>, boxes: &Boxes, lines: &[Line]) {
    let snapshot = ctx.snapshot;
    for (from, to, share) in ctx.ui.spread.in_transit() {
        let Some((from, to)) = snapshot.position(from).zip(snapshot.position(to)) else { continue };
        let [sender, receiver] = [from, to].map(|node| boxes.group_of[node]);
        let groups = (sender.min(receiver), sender.max(receiver));

        let route = match lines.iter().find(|line| line.groups == groups) {
            Some(line) if sender < receiver => line.route,
            Some(line) => line.route.reversed(),
            None if sender == receiver && boxes.groups[sender].is_ring => {
                Route::straight(boxes.places[from].cell, boxes.places[to].cell)
            }
            None => continue,
        };
        links::draw_block(ctx, &route, share);
    }
}
