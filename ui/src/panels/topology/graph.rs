//! The network as a graph: each node at its place, and a line for each link.

use super::links::{self, DrawnLink, Lines, MAX_LABELS};
use super::places::{Place, Places};
use super::routes::{self, Router};
use super::{Metric, legend, picture, points};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::values::Colors;
use crate::state::RenderContext;
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::state::model::{Layout, Node};

/// Rows from which a graph has one to spare for its legend.
const ROOM_FOR_LEGEND: u16 = 9;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, lines: Lines, metric: Metric, colors: Option<&Colors<'_>>) {
    let inside = ctx.frame(area, "Network", &note(ctx, lines, metric, colors));
    let has_legend = inside.height >= ROOM_FOR_LEGEND || colors.is_some() || lines != Lines::All;
    let (drawing, legend) = layout::bottom(inside, has_legend.into());
    // A large drawing does not touch its frame.
    let drawing = drawing.inner(Margin::new(drawing.width / 24, drawing.height / 14));

    let Places { places, dividers } = place(ctx, drawing);
    let has_cuts = ctx.snapshot.links.iter().any(|link| link.cut);
    let chosen = links::choose(ctx, lines, metric, !dividers.is_empty());
    let router = Router::new(drawing, &places);

    let routes: Vec<_> = chosen.drawn.iter().map(|link| (router.route(link.ends.0, link.ends.1), link.kind)).collect();
    links::draw(ctx, drawing, &routes);
    draw_dividers(ctx, drawing, &dividers, has_cuts);
    draw_labels(ctx, drawing, &chosen.drawn, &places, &router);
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

fn note(ctx: &RenderContext<'_>, lines: Lines, metric: Metric, colors: Option<&Colors<'_>>) -> String {
    match metric {
        Metric::Off => super::note(ctx, colors),
        _ if ctx.snapshot.links.len() > MAX_LABELS && lines != Lines::OfSelected => "too many links to label".to_owned(),
        Metric::Bandwidth => "links: bandwidth".to_owned(),
        Metric::Rtt => "links: ping".to_owned(),
    }
}

/// Parts that aren't connected are drawn apart. A stage keeps the sides of its story apart even while they are connected.
fn place(ctx: &RenderContext<'_>, area: Rect) -> Places {
    let points = picture::points(ctx);
    let names = name_columns(ctx, points, area.width / 4);

    let parts = &ctx.ui.summary.sides;
    match ctx.ui.stage() {
        Some(stage) if parts.is_empty() => {
            Places { dividers: Vec::new(), ..Places::new(ctx.snapshot, points, &stage.sides, area, &names) }
        }
        _ => Places::new(ctx.snapshot, points, parts, area, &names),
    }
}

/// The columns for the name of each node and external peer. On a stage with many nodes, only its subject has a name.
fn name_columns(ctx: &RenderContext<'_>, points: usize, most: u16) -> Vec<u16> {
    let stage = ctx.ui.stage();
    let shows_all = stage.is_none() || points <= Layout::MAX_NODES;
    let is_subject = |node: &Node| stage.is_some_and(|stage| stage.subject == Some(node.index));
    let columns = |name: &str, is_shown: bool| if is_shown { width(name).min(most.into()) as u16 + 1 } else { 0 };

    let of_nodes = ctx.snapshot.nodes.iter().map(|node| columns(&node.name, shows_all || is_subject(node)));
    let of_peers = ctx.snapshot.external_peers.iter().map(|peer| columns(&peer.name, shows_all));
    of_nodes.chain(of_peers).collect()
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

/// Writes the label of each link near its middle. Without a free place, it is left out.
fn draw_labels(ctx: &mut RenderContext<'_>, area: Rect, links: &[DrawnLink], places: &[Place], router: &Router<'_>) {
    let style = ctx.theme.text;
    let mut taken: Vec<Rect> = places.iter().map(|place| place.label).collect();
    for link in links {
        let Some(label) = &link.label else { continue };
        let route = router.route(link.ends.0, link.ends.1);
        if let Some(place) = routes::label_place(&route, width(label) as u16, area, &taken) {
            ctx.line(place).put(label, style);
            taken.push(place);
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
