//! Graph layout: positions for the nodes of a drawing that show the structure of their network.
//!
//! Grids, lines and trees are drawn as such, and regions near their places on a map of the world.
//! Other networks are laid out by stress majorization (Gansner, Koren and North, 2004): the
//! distance of two nodes approaches the number of hops between them.

use super::{REGIONS, Topology};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::f64::consts::TAU;

/// The number of iterations of the stress majorization layout. The positions of 40 nodes no longer
/// move by a column after half as many.
const ROUNDS: usize = 200;
/// How many nodes of a line topology are drawn in a row before it turns back.
const LINE_WIDTH: u32 = 8;
/// The positions of [`REGIONS`] on a map from the west of America to Australia, in percent. They
/// are spread as far apart as the drawing allows.
const MAP: [Point; 9] = [
    (30.0, 35.0),
    (0.0, 0.0),
    (20.0, 100.0),
    (55.0, 0.0),
    (55.0, 100.0),
    (65.0, 45.0),
    (85.0, 60.0),
    (100.0, 10.0),
    (100.0, 100.0),
];

type Point = (f64, f64);

/// Where to draw the nodes of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Layout {
    /// The column and row of each node, from 0 to [`Layout::SIZE`]. If it's empty, the nodes are
    /// drawn on a circle.
    pub places: Vec<(u16, u16)>,
    /// Whether the nodes of each group or region are drawn close together.
    pub is_grouped: bool,
}

impl Layout {
    pub const SIZE: u16 = 1_000;
    /// The most nodes that get a computed layout. With more, a terminal has no room for their
    /// links.
    pub const MAX_NODES: usize = 40;

    /// Computes where to draw the nodes of a topology. `groups` are names with their nodes, and are
    /// drawn apart if there are several and they contain all nodes.
    pub(crate) fn new(
        topology: &Topology,
        count: u32,
        edges: impl FnOnce() -> Vec<(u32, u32)>,
        groups: &[(&str, Vec<u32>)],
    ) -> Self {
        let is_grouped = groups.len() > 1
            && groups.iter().map(|(_, nodes)| nodes.len()).sum::<usize>() == count as usize;
        let points = match topology {
            _ if count as usize > Self::MAX_NODES => Vec::new(),
            _ if is_grouped => grouped(count, groups),
            Topology::Ring | Topology::Mesh { degree: None } => Vec::new(),
            Topology::Line => (0..count).map(on_line).collect(),
            Topology::Grid { width } => {
                let width = super::grid_width(count, *width);
                (0..count).map(|node| (f64::from(node % width), f64::from(node / width))).collect()
            }
            Topology::Tree { arity } => tree(count, (*arity).max(1)),
            _ => stress_majorization(&hops(count as usize, &edges())),
        };
        Self { places: scaled(&points), is_grouped: is_grouped && !points.is_empty() }
    }

    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }
}

/// Returns the position of a node on a line that runs back and forth in rows.
fn on_line(node: u32) -> Point {
    let (column, row) = (node % LINE_WIDTH, node / LINE_WIDTH);
    (f64::from(if row % 2 == 0 { column } else { LINE_WIDTH - 1 - column }), f64::from(row))
}

/// Lays out a tree, with evenly spaced leaves and each parent above the middle of its children.
fn tree(count: u32, arity: u32) -> Vec<Point> {
    /// Places a subtree, and returns the column of its root. `leaves` counts those placed so far.
    fn place(node: u32, depth: f64, arity: u32, leaves: &mut f64, points: &mut [Point]) -> f64 {
        let first = node.saturating_mul(arity).saturating_add(1);
        let children = first..first.saturating_add(arity).min(points.len() as u32);
        let columns: Vec<f64> =
            children.map(|child| place(child, depth + 1.0, arity, leaves, points)).collect();
        if columns.is_empty() {
            *leaves += 1.0;
        }
        let column = columns
            .first()
            .zip(columns.last())
            .map_or(*leaves, |(first, last)| (first + last) / 2.0);
        points[node as usize] = (column, depth);
        column
    }
    let mut points = vec![(0.0, 0.0); count as usize];
    if count > 0 {
        place(0, 0.0, arity, &mut 0.0, &mut points);
    }
    points
}

/// Lays out each group of nodes as a small circle: on the world map if all groups are known
/// regions, and otherwise around a large circle.
fn grouped(count: u32, groups: &[(&str, Vec<u32>)]) -> Vec<Point> {
    let on_map =
        |(name, _): &(&str, _)| Some(MAP[REGIONS.iter().position(|region| region == name)?]);
    let map: Option<Vec<Point>> = groups.iter().map(on_map).collect();
    let mut points = vec![(0.0, 0.0); count as usize];
    for (position, (_, nodes)) in groups.iter().enumerate() {
        let center = map.as_ref().map_or_else(
            || on_circle((0.0, 0.0), 50.0, position, groups.len()),
            |map| map[position],
        );
        let radius = if map.is_some() {
            9.0
        } else {
            90.0 / groups.len() as f64 * (nodes.len() as f64 / f64::from(count)).sqrt()
        };
        for (rank, node) in nodes.iter().enumerate() {
            points[*node as usize] = on_circle(center, radius, rank, nodes.len());
        }
    }
    points
}

/// Returns one of `count` evenly spaced points on a circle, counted clockwise from its leftmost
/// point.
fn on_circle(center: Point, radius: f64, position: usize, count: usize) -> Point {
    let (sine, cosine) = (TAU * position as f64 / count as f64).sin_cos();
    (center.0 - radius * cosine, center.1 - radius * sine)
}

/// Returns the number of hops between each pair of nodes. Nodes without a path are a little further
/// apart than any others.
fn hops(count: usize, edges: &[(u32, u32)]) -> Vec<Vec<f64>> {
    let known: Vec<_> = (0..count).map(|start| hops_from(start, count, edges)).collect();
    let apart = known.iter().flatten().flatten().max().map_or(0, |most| most + 2);
    known
        .iter()
        .map(|row| row.iter().map(|hops| f64::from(hops.unwrap_or(apart))).collect())
        .collect()
}

/// Returns the number of hops from `start` to each node that it can reach, by breadth-first search.
fn hops_from(start: usize, count: usize, edges: &[(u32, u32)]) -> Vec<Option<u32>> {
    let mut hops = vec![None; count];
    hops[start] = Some(0);

    let mut queue = VecDeque::from([start]);
    while let Some(node) = queue.pop_front() {
        for &(a, b) in edges {
            for (from, to) in [(a as usize, b as usize), (b as usize, a as usize)] {
                if from == node && hops[to].is_none() {
                    hops[to] = hops[node].map(|hops| hops + 1);
                    queue.push_back(to);
                }
            }
        }
    }
    hops
}

/// Lays out a graph by stress majorization, so that the distances between nodes approach their hop
/// counts. Near nodes carry more weight.
fn stress_majorization(hops: &[Vec<f64>]) -> Vec<Point> {
    let mut points: Vec<Point> =
        (0..hops.len()).map(|node| on_circle((0.0, 0.0), 2.0, node, hops.len())).collect();
    for _ in 0..ROUNDS {
        for (node, distances) in hops.iter().enumerate() {
            points[node] = relaxed_position(points[node], &points, distances);
        }
    }
    points
}

/// Returns the next position of the node at `own`: the weighted mean of the places at which it
/// would have its ideal distance from each of the other `points`.
fn relaxed_position(own: Point, points: &[Point], distances: &[f64]) -> Point {
    let mut sum_x = 0.0;
    let mut sum_y = 0.0;
    let mut weights = 0.0;

    for (other, ideal) in points.iter().zip(distances).filter(|(_, ideal)| **ideal > 0.0) {
        let x = own.0 - other.0;
        let y = own.1 - other.1;
        let stretch = ideal / x.hypot(y).max(f64::EPSILON);
        let weight = ideal.powi(-2);

        sum_x += weight * (other.0 + x * stretch);
        sum_y += weight * (other.1 + y * stretch);
        weights += weight;
    }

    if weights > 0.0 { (sum_x / weights, sum_y / weights) } else { own }
}

/// Scales the points to fill the layout's whole coordinate range on both axes.
fn scaled(points: &[Point]) -> Vec<(u16, u16)> {
    let columns = scaled_axis(points.iter().map(|point| point.0).collect());
    let rows = scaled_axis(points.iter().map(|point| point.1).collect());
    columns.into_iter().zip(rows).collect()
}

/// Scales coordinates to the range from 0 to [`Layout::SIZE`], or centers them if all are equal.
fn scaled_axis(coordinates: Vec<f64>) -> Vec<u16> {
    let low = coordinates.iter().copied().fold(f64::MAX, f64::min);
    let high = coordinates.iter().copied().fold(f64::MIN, f64::max);
    let scale = |at: f64| {
        let share = if high - low < 1e-6 { 0.5 } else { (at - low) / (high - low) };
        (share * f64::from(Layout::SIZE)).round() as u16
    };
    coordinates.into_iter().map(scale).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn places(topology: &Topology, count: u32) -> Vec<(u16, u16)> {
        Layout::new(topology, count, || topology.edges(count, 1), &[]).places
    }

    #[test]
    fn grid_and_tree_keep_their_shapes() {
        let grid = [(0, 0), (500, 0), (1_000, 0), (0, 1_000), (500, 1_000), (1_000, 1_000)];
        assert_eq!(places(&Topology::Grid { width: Some(3) }, 6), grid);
        assert_eq!(
            places(&Topology::Tree { arity: 2 }, 5),
            [(625, 0), (250, 500), (1_000, 500), (0, 1_000), (500, 1_000)]
        );
    }

    #[test]
    fn center_of_a_star_is_in_the_middle() {
        let (column, row) = places(&Topology::Star, 9)[0];
        assert!(column.abs_diff(500) < 100 && row.abs_diff(500) < 100, "{column}, {row}");
    }

    #[test]
    fn regions_are_where_a_map_has_them() {
        let groups = [("australia", vec![0, 1]), ("us-west", vec![2, 3]), ("europe", vec![4, 5])];
        let Layout { places, is_grouped } = Layout::new(&Topology::Ring, 6, Vec::new, &groups);
        let (australia, america, europe) = (places[0], places[2], places[4]);
        assert!(
            is_grouped && america.0 < europe.0 && europe.0 < australia.0 && europe.1 < australia.1,
            "{places:?}"
        );
    }

    #[test]
    fn nodes_without_links_get_different_places() {
        let places = places(&Topology::Edges { edges: Vec::new() }, 5);
        assert_eq!(places.iter().collect::<std::collections::BTreeSet<_>>().len(), 5);
    }
}
