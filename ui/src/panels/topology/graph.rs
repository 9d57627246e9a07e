//! The network as a graph: each node at its place, and a line for each link.

use super::links::{self, DrawnLink, Kind, Lines, MAX_LABELS};
use super::places::{CARD_MARGIN, Places};
use super::routes::{Route, Router};
use super::{Metric, counts, labels, legend, picture, points};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::protocol::values::Colors;
use crate::state::{Hit, RenderContext};
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::preset::MentionTarget;
use rumormill_scenario::state::model::Layout;

/// The minimum graph height at which a row is spared for an optional legend.
const ROOM_FOR_LEGEND: u16 = 9;
/// The maximum number of links that are made clickable. Among more, a click could mean any of
/// several.
const MAX_CLICKABLE: usize = 100;

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    lines: Lines,
    metric: Metric,
    colors: Option<&Colors<'_>>,
) {
    let inside = ctx.frame(area, "Network", &note(ctx, area, lines, metric, colors));
    let needs_legend = colors.is_some() || lines != Lines::All || !counts::named(ctx).is_empty();
    let has_legend = needs_legend || inside.height >= ROOM_FOR_LEGEND;
    let (drawing, legend) = layout::bottom(inside, has_legend.into());
    // Leave a margin that grows with the drawing, so that a large one doesn't touch its frame.
    let drawing = drawing.inner(Margin::new(drawing.width / 24, drawing.height / 14));

    let Places { places, dividers, .. } = place(ctx, drawing);
    let chosen = links::choose(ctx, lines, metric, !dividers.is_empty());
    let router = Router::new(drawing, &places);

    // Use straight lines in a crowded graph: hundreds of detours would take long to find, and
    // nobody could follow them.
    let is_crowded = lines == Lines::Faint && places.len() > Layout::MAX_NODES;
    let mut routes = Vec::new();
    for &DrawnLink { ends: (from, to), kind, .. } in &chosen.drawn {
        let route = if is_crowded {
            Route::straight(places[from].cell, places[to].cell)
        } else {
            router.route(from, to)
        };
        routes.push((route, kind));
    }

    links::draw(ctx, drawing, &routes);
    // A poster has dividers only while links are cut, or a healed partition would seem to go on.
    let has_cuts = ctx.snapshot.links.iter().any(|link| link.cut);
    if has_cuts || ctx.poster.is_none() {
        draw_dividers(ctx, drawing, &dividers, has_cuts);
    }
    make_clickable(ctx, &chosen.drawn, &routes);
    labels::draw(ctx, drawing, &chosen.drawn, &places, &router);
    draw_blocks(ctx, &router);
    points::draw(ctx, drawing, &places, colors);

    let kinds: Vec<_> = routes.iter().map(|(_, kind)| *kind).collect();
    match colors {
        Some(colors) => colors.draw_legend(ctx, legend),
        None => legend::draw(ctx, legend, lines, &kinds),
    }

    let covered = routes.iter().filter(|(route, _)| !router.is_visible(route)).count();
    let are_all_cut = covered == 0 && chosen.left_out.iter().all(|link| link.cut);
    ctx.mark_undrawn_links(chosen.left_out.len() + covered, if are_all_cut { "cut " } else { "" });
}

fn note(
    ctx: &RenderContext<'_>,
    area: Rect,
    lines: Lines,
    metric: Metric,
    colors: Option<&Colors<'_>>,
) -> String {
    match metric {
        Metric::Off => super::note(ctx, area, colors),
        _ if ctx.snapshot.links.len() > MAX_LABELS && !matches!(lines, Lines::Of(_)) => {
            "too many links to label".to_owned()
        }
        Metric::Bandwidth => "links: bandwidth".to_owned(),
        Metric::Rtt => "links: ping".to_owned(),
    }
}

/// Positions the nodes in the graph, with as much detail as fits: cards (only on a stage), or else
/// all names, or else only the names that the story is about.
fn place(ctx: &RenderContext<'_>, area: Rect) -> Places {
    let is_poster = ctx.poster.is_some();
    let longest = area.width / 4;

    if !is_poster || picture::points(ctx) <= Layout::MAX_NODES {
        let names = name_columns(ctx, Naming::All, longest);
        if is_poster {
            let mut cards = place_with(ctx, area.inner(CARD_MARGIN), &names);
            if cards.grow_into_cards() {
                return cards;
            }
        }

        let places = place_with(ctx, area, &names);
        if places.all_fit {
            return places;
        }
    }
    place_with(ctx, area, &name_columns(ctx, Naming::Subjects, longest))
}

/// Positions the nodes, given the widths of their names. Disconnected parts of the network are
/// drawn apart. A presentation can also name sets of nodes that are drawn apart even while they are
/// connected.
fn place_with(ctx: &RenderContext<'_>, area: Rect, names: &[u16]) -> Places {
    let points = picture::points(ctx);
    let parts = &ctx.ui.summary.sides;
    match ctx.poster {
        Some(poster) if parts.is_empty() => Places {
            dividers: Vec::new(),
            ..Places::new(ctx.snapshot, points, poster.sides, area, names)
        },
        _ => Places::new(ctx.snapshot, points, parts, area, names),
    }
}

/// The choice of which nodes in the graph are labeled with their names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Naming {
    All,
    /// Only the node that a story has selected, and those that its note mentions, get a name.
    Subjects,
}

/// Returns the width for the name of each node and external peer, or 0 if it gets none. Only names
/// that a note mentions may be longer than `longest`.
fn name_columns(ctx: &RenderContext<'_>, naming: Naming, longest: u16) -> Vec<u16> {
    let selected = ctx.poster.and_then(|poster| poster.subject);
    let mut columns = Vec::new();
    for node in &ctx.snapshot.nodes {
        columns.push(if ctx.spotlight.names(&MentionTarget::Node(node.index)) {
            with_gap(&node.name, 2 * longest)
        } else if naming == Naming::All || selected == Some(node.index) {
            with_gap(&node.name, longest)
        } else {
            0
        });
    }
    for peer in &ctx.snapshot.external_peers {
        columns.push(if naming == Naming::All { with_gap(&peer.name, longest) } else { 0 });
    }
    columns
}

fn with_gap(name: &str, longest: u16) -> u16 {
    width(name).min(longest.into()) as u16 + 1
}

fn draw_dividers(ctx: &mut RenderContext<'_>, area: Rect, columns: &[u16], has_cuts: bool) {
    let symbol = ctx.glyphs.set.choose("╏", "#");
    let style = if has_cuts { ctx.theme.bad } else { ctx.theme.warn };
    for x in columns {
        for y in area.top()..area.bottom() {
            ctx.line(Rect::new(*x, y, 1, 1).intersection(area)).put(symbol, style);
        }
    }
}

/// Registers each link's line as a click target. A line is thin, so the cells on either side of it
/// count too.
fn make_clickable(ctx: &mut RenderContext<'_>, links: &[DrawnLink], routes: &[(Route, Kind)]) {
    if links.len() > MAX_CLICKABLE || ctx.poster.is_some() {
        return;
    }

    let nodes = &ctx.snapshot.nodes;
    for (link, (route, _)) in links.iter().zip(routes) {
        let Some((from, to)) = nodes.get(link.ends.0).zip(nodes.get(link.ends.1)) else { continue };
        let mut cells: Vec<_> = route.cells().flatten().collect();
        cells.dedup();
        for cell in cells {
            ctx.hit(
                Rect::new(cell.x.saturating_sub(1), cell.y, 3, 1),
                Hit::Link(from.index, to.index),
            );
        }
    }
}

fn draw_blocks(ctx: &mut RenderContext<'_>, router: &Router<'_>) {
    let snapshot = ctx.snapshot;
    for (from, to, share) in ctx.ui.spread.in_transit() {
        if let Some((from, to)) = snapshot.position(from).zip(snapshot.position(to)) {
            links::draw_block(ctx, &router.route(from, to), share);
        }
    }
}
