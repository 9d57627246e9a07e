//! The picture of an eclipse attack: the victim in the middle, the adversaries on a ring around it,
//! and the honest nodes outside of that.

use super::links::{self, Kind, Kinds, Lines};
use super::places::Place;
use super::routes::Route;
use super::{legend, points};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::preset::MentionTarget;
use rumormill_scenario::state::model::{Layout, NodeSnapshot};
use std::f64::consts::TAU;

/// The radius of the adversaries' inner ring in the picture of an eclipse attack, as a fraction of
/// the outer ring's radius.
const INNER_RADIUS: f64 = 0.55;
/// The minimum width and height at which the two rings of the eclipse picture stay apart.
const MIN_SIZE: (u16, u16) = (34, 11);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ring {
    Middle,
    Adversaries,
    Others,
}

/// A node's position in the eclipse picture: its ring, its rank there, and the number of nodes on
/// that ring.
#[derive(Clone, Copy)]
struct Seat {
    ring: Ring,
    rank: usize,
    count: usize,
}

impl Seat {
    fn is_beside(self, other: Self) -> bool {
        let distance = self.rank.abs_diff(other.rank);
        self.ring == other.ring && (distance == 1 || distance + 1 == self.count)
    }

    fn cell(self, area: Rect) -> (u16, u16) {
        let radius = match self.ring {
            Ring::Middle => 0.0,
            Ring::Adversaries => INNER_RADIUS,
            Ring::Others => 1.0,
        };
        let (sine, cosine) = (TAU * self.rank as f64 / self.count as f64).sin_cos();
        let height = f64::from(area.height - 1) / 2.0;
        let middle = f64::from(area.width - 1) / 2.0;
        // Limit the ring's width, because a very flat ellipse would hardly look like a ring.
        let width = middle.min(4.0 * height);

        let column = middle + radius * sine * width;
        let row = height - radius * cosine * height;
        (area.x + column.round() as u16, area.y + row.round() as u16)
    }
}

/// Returns the node that the story is about, if all its peers are adversaries and there is room to
/// draw the eclipse.
pub(super) fn victim(ctx: &RenderContext<'_>, inside: Rect) -> Option<u32> {
    let snapshot = ctx.snapshot;
    let node = snapshot.node(ctx.poster?.subject?)?;
    let is_eclipsed = node.adversary.is_none()
        && node.peers.len() > 1
        && snapshot.adversary_peers(node) == node.peers.len();
    let has_room = inside.width >= MIN_SIZE.0 && inside.height >= MIN_SIZE.1;
    let fits =
        has_room && snapshot.nodes.len() <= Layout::MAX_NODES && snapshot.external_peers.is_empty();
    (is_eclipsed && fits).then_some(node.index)
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, victim: u32) {
    let inside = ctx.frame(area, "Network", "");
    let (drawing, legend) = layout::bottom(inside, 1);
    let drawing = drawing.inner(Margin::new(2, drawing.height / 16));

    let nodes = &ctx.snapshot.nodes;
    let seats = seats(nodes, victim);
    let places: Vec<Place> =
        nodes.iter().zip(&seats).map(|(node, seat)| place(ctx, node, *seat, drawing)).collect();

    // Draw only the victim's links and those between neighbors on a ring. Any other link would
    // cross the wall of adversaries, which is the point of the picture.
    let kinds = Kinds::new(ctx);
    let mut routes: Vec<(Route, Kind)> = Vec::new();
    let mut left_out = 0;
    for (link, (from, to)) in links::existing(ctx) {
        let is_victims = seats[from].ring == Ring::Middle || seats[to].ring == Ring::Middle;
        if !is_victims && !seats[from].is_beside(seats[to]) {
            left_out += 1;
            continue;
        }

        let kind = match seats[from].ring {
            _ if link.cut || is_victims => kinds.of(link),
            Ring::Adversaries => Kind::Hostile,
            Ring::Middle | Ring::Others => Kind::Faint,
        };
        routes.push((Route::straight(places[from].cell, places[to].cell), kind));
    }

    links::draw(ctx, drawing, &routes);
    points::draw(ctx, inside, &places, None);
    let drawn: Vec<Kind> = routes.iter().map(|(_, kind)| *kind).collect();
    legend::draw(ctx, legend, Lines::All, &drawn);
    ctx.mark_undrawn_links(left_out, "");
}

/// Assigns each node a position on its ring. The victim's peers are spread evenly, so that its
/// links lead in all directions.
fn seats(nodes: &[NodeSnapshot], victim: u32) -> Vec<Seat> {
    let rings: Vec<Ring> = nodes.iter().map(|node| ring_of(node, victim)).collect();
    let mut seats = vec![Seat { ring: Ring::Middle, rank: 0, count: 1 }; nodes.len()];
    for ring in [Ring::Adversaries, Ring::Others] {
        let members = (0..nodes.len()).filter(|position| rings[*position] == ring);
        let (peers, mut order): (Vec<usize>, Vec<usize>) =
            members.partition(|position| is_peer(&nodes[*position], victim));
        let count = peers.len() + order.len();
        for (rank, peer) in peers.iter().enumerate() {
            order.insert(rank * count / peers.len(), *peer);
        }

        for (rank, position) in order.into_iter().enumerate() {
            seats[position] = Seat { ring, rank, count };
        }
    }
    seats
}

fn is_peer(node: &NodeSnapshot, other: u32) -> bool {
    node.peers.iter().any(|peer| peer.node == Some(other))
}

fn ring_of(node: &NodeSnapshot, victim: u32) -> Ring {
    if node.index == victim {
        Ring::Middle
    } else if node.adversary.is_some() {
        Ring::Adversaries
    } else {
        Ring::Others
    }
}

/// Returns a node's place on the screen. Only the victim and the nodes that the story's note
/// mentions get room for a name.
fn place(ctx: &RenderContext<'_>, node: &NodeSnapshot, seat: Seat, area: Rect) -> Place {
    let (column, row) = seat.cell(area);
    let has_name =
        seat.ring == Ring::Middle || ctx.spotlight.names(&MentionTarget::Node(node.index));
    if !has_name {
        return Place { cell: (column, row), label: Rect::new(column, row, 1, 1) };
    }

    let columns = (width(&node.name) + 2).min(usize::from(area.width / 3)) as u16;
    let left = column.saturating_sub(columns / 2).clamp(area.x, area.right() - columns);
    Place { cell: (column, row), label: Rect::new(left, row, columns, 1) }
}
