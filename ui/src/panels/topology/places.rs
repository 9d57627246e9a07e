//! Finds a cell of the screen for each node: from the layout of the run or on an ellipse, and apart
//! for the sides of a partition.

use ratatui::layout::{Margin, Rect};
use rumormill_scenario::state::model::{Layout, Snapshot};
use std::f64::consts::TAU;

/// The row offsets by which a node may move from its place to find room for its label, the nearest
/// first.
const ROWS: [i32; 5] = [0, 1, -1, 2, -2];
/// The column offsets by which a node may move from its place to find room for its label, the
/// nearest first.
const COLUMNS: [i32; 9] = [0, 1, -1, 2, -2, 3, -3, 5, -5];
/// The maximum number of a partition's sides that are drawn apart. More would be too narrow.
const MAX_SIDES: usize = 4;
/// The number of columns between the nodes of two sides of a partition.
const DIVIDE: u16 = 3;

/// The number of steps along each axis of the grid on which added nodes are placed.
const GRID: u8 = 8;
/// The maximum number of positions in the network's layout that stay empty after their nodes are
/// removed. With more, the gaps are closed.
const MAX_GAPS: usize = 32;
/// The minimum width reserved for a node's name, so that adding `n10` moves nothing.
const MIN_NAME: u16 = 4;

/// The margin that a card's frame adds around a node's label.
pub(super) const CARD_MARGIN: Margin = Margin::new(2, 1);
/// The minimum gap between two nodes' cards, in which a link can be seen.
const CARD_GAP: Margin = Margin::new(2, 1);

/// A position in the drawing, as fractions of its width and height.
type Point = (f64, f64);

/// The screen position of a node in the picture of the network.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    /// The cell of the node's symbol, where its links end.
    pub cell: (u16, u16),
    /// The area of the node's symbol and name, including the frame if it is drawn as a card.
    pub label: Rect,
}

impl Place {
    pub(super) const fn is_card(&self) -> bool {
        self.label.height > 1
    }
}

/// Returns an area enlarged by a margin on all sides.
pub(super) const fn grown(area: Rect, margin: Margin) -> Rect {
    Rect {
        x: area.x.saturating_sub(margin.horizontal),
        y: area.y.saturating_sub(margin.vertical),
        width: area.width.saturating_add(2 * margin.horizontal),
        height: area.height.saturating_add(2 * margin.vertical),
    }
}

/// Returns whether all labels are at least `gap` apart.
pub(super) fn are_apart(places: &[Place], gap: Margin) -> bool {
    let mut all = places.iter().enumerate();
    all.all(|(position, place)| {
        places[..position].iter().all(|other| !other.label.intersects(grown(place.label, gap)))
    })
}

pub(super) struct Places {
    /// The screen position of each node, followed by that of each external peer.
    pub places: Vec<Place>,
    /// The screen columns of the dividers between the sides of a partition.
    pub dividers: Vec<u16>,
    /// Whether all labels fit, without overlapping or leaving the area.
    pub all_fit: bool,
}

impl Places {
    /// Places the nodes in an area, keeping `sides` apart. `names` holds the width of each name. If
    /// the run has no layout, the first `planned` nodes go on an ellipse.
    pub(super) fn new(
        snapshot: &Snapshot,
        planned: usize,
        sides: &[Vec<u32>],
        area: Rect,
        names: &[u16],
    ) -> Self {
        let points = points(snapshot, planned);
        let members = members_of_sides(snapshot, sides, points.len());
        let bands = bands(area, &members);

        let is_ellipse = snapshot.layout.is_empty();
        let mut places = vec![Place { cell: (area.x, area.y), label: Rect::ZERO }; points.len()];
        let mut all_fit = true;
        for (members, band) in members.iter().zip(&bands) {
            all_fit &= place_side(&points, members, *band, names, is_ellipse, &mut places);
        }

        let dividers =
            bands.iter().skip(1).map(|band| band.x.saturating_sub(DIVIDE.div_ceil(2))).collect();
        Self { places, dividers, all_fit }
    }

    /// Turns each node's label into a framed card, and moves the ends of its links to the card's
    /// center. Returns whether the cards leave room for the links.
    pub(super) fn grow_into_cards(&mut self) -> bool {
        for place in &mut self.places {
            place.cell.0 = place.label.x + place.label.width / 2;
            place.label = grown(place.label, CARD_MARGIN);
        }

        let mut columns =
            self.places.iter().flat_map(|place| place.label.left()..place.label.right());
        self.all_fit
            && are_apart(&self.places, CARD_GAP)
            && !columns.any(|x| self.dividers.contains(&x))
    }
}

/// Returns the relative positions of the nodes and the external peers, whatever the size of the
/// screen. A node's position depends only on its index.
fn points(snapshot: &Snapshot, planned: usize) -> Vec<Point> {
    let share = |at: u16| f64::from(at.min(Layout::SIZE)) / f64::from(Layout::SIZE);
    let mut points: Vec<Point> = match &snapshot.layout.places[..] {
        [] => (0..planned).map(|slot| on_circle(slot, planned)).collect(),
        places => places.iter().map(|(column, row)| (share(*column), share(*row))).collect(),
    };

    // Nodes that were added later, and external peers, go where there is the most room.
    let slots = slots(snapshot);
    while slots.last().is_some_and(|last| *last >= points.len()) {
        points.push(emptiest(&points));
    }
    slots.into_iter().map(|slot| points[slot]).collect()
}

/// Returns one of `count` evenly spaced points on a circle, clockwise from the top. A single point
/// is in the middle.
fn on_circle(slot: usize, count: usize) -> Point {
    if count == 1 {
        return (0.5, 0.5);
    }
    let (sine, cosine) = (TAU * (slot as f64 + 0.5) / count as f64).sin_cos();
    (0.5 + sine / 2.0, 0.5 - cosine / 2.0)
}

/// Returns the index of the layout point for each node, and then for each external peer. A node
/// normally uses the point with its own index, so that nothing moves when another node leaves.
fn slots(snapshot: &Snapshot) -> Vec<usize> {
    let first_external = snapshot.layout.places.len().max(snapshot.next_index() as usize);
    let of_nodes = snapshot.nodes.iter().map(|node| node.index as usize);
    let of_external_peers = (first_external..).take(snapshot.external_peers.len());
    let slots: Vec<usize> = of_nodes.chain(of_external_peers).collect();

    // Close the gaps if many nodes have left. Watched nodes never keep theirs, because they share
    // their indices with other networks.
    let has_many_gaps = slots.last().is_some_and(|last| *last >= slots.len() + MAX_GAPS);
    if has_many_gaps || snapshot.viewpoint().is_watching() {
        return (0..slots.len()).collect();
    }
    slots
}

/// Groups the positions of `count` nodes and external peers by their side of a network partition.
/// Nodes on no side, such as a node that is down, join the first group. Returns a single group
/// if there are no sides, or too many.
fn members_of_sides(snapshot: &Snapshot, sides: &[Vec<u32>], count: usize) -> Vec<Vec<usize>> {
    let sides = if sides.len() <= MAX_SIDES { sides } else { &[] };
    let mut members = vec![Vec::new(); sides.len().max(1)];
    for position in 0..count {
        let node = snapshot.nodes.get(position);
        let side = node.and_then(|node| sides.iter().position(|side| side.contains(&node.index)));
        members[side.unwrap_or(0)].push(position);
    }
    members
}

/// Returns the grid point that is farthest from all `points`.
fn emptiest(points: &[Point]) -> Point {
    let grid = (0..=GRID)
        .flat_map(|row| (0..=GRID).map(move |column| (f64::from(column), f64::from(row))));
    let distance = |(x, y): &Point| {
        points.iter().map(|other| (other.0 - x).hypot(other.1 - y)).fold(f64::MAX, f64::min)
    };
    let candidates = grid
        .map(|(column, row)| (column / f64::from(GRID), row / f64::from(GRID)))
        .map(|point| (distance(&point), point));
    candidates.max_by(|a, b| a.0.total_cmp(&b.0)).map_or((0.5, 0.5), |(_, point)| point)
}

/// Divides an area into a vertical band for each side of a partition, in proportion to their
/// numbers of nodes.
fn bands(area: Rect, sides: &[Vec<usize>]) -> Vec<Rect> {
    // Add a constant to each weight, so that a side with a single node has room for its name.
    let weight = |side: &Vec<usize>| side.len() as u32 + 2;
    let room = u32::from(area.width.saturating_sub(DIVIDE * (sides.len() as u16 - 1)));
    let total_weight: u32 = sides.iter().map(weight).sum();

    let mut bands = Vec::new();
    let mut x = area.x;
    for side in sides {
        let band = Rect { x, width: (room * weight(side) / total_weight) as u16, ..area };
        x = band.right().saturating_add(DIVIDE);
        bands.push(band);
    }
    bands
}

/// A linear map from one coordinate of the nodes' relative positions to screen cells.
struct Axis {
    /// The lowest and the highest coordinate, which are mapped to the two ends of the axis.
    bounds: (f64, f64),
    start: u16,
    length: u16,
}

impl Axis {
    /// Returns how far along the axis a coordinate is, from 0 to 1. If all nodes have the same
    /// coordinate, they are centered.
    fn share(&self, coordinate: f64) -> f64 {
        let (low, high) = self.bounds;
        if high - low < 1e-6 { 0.5 } else { (coordinate - low) / (high - low) }
    }

    fn cell(&self, coordinate: f64) -> i32 {
        i32::from(self.start) + (self.share(coordinate) * f64::from(self.length)).round() as i32
    }
}

/// Returns the range of one coordinate that is scaled to fill the area for one side of a network
/// partition. This is the whole layout if `members` lists all nodes, and otherwise only the extent
/// of those nodes.
fn bounds(points: &[Point], members: &[usize], coordinate: fn(&Point) -> f64) -> (f64, f64) {
    let initial = if members.len() == points.len() { (0.0, 1.0) } else { (f64::MAX, f64::MIN) };
    let values = members.iter().map(|member| coordinate(&points[*member]));
    values.fold(initial, |(low, high), value| (low.min(value), high.max(value)))
}

/// Returns the place of a node whose symbol is at a cell, with a name of `name` columns to its left
/// or right. Returns `None` if that is off the screen.
fn place_at(x: i32, y: i32, name: u16, is_name_on_left: bool) -> Option<Place> {
    let x = u16::try_from(x).ok()?;
    let y = u16::try_from(y).ok()?;
    let left = if is_name_on_left { x.checked_sub(name)? } else { x };
    Some(Place { cell: (x, y), label: Rect::new(left, y, name + 1, 1) })
}

/// Returns whether a label lies within `area`, and leaves a gap to all `taken` labels in its row.
fn is_free(label: Rect, area: Rect, taken: &[Rect]) -> bool {
    let with_gaps = Rect { x: label.x.saturating_sub(1), width: label.width + 2, ..label };
    label.intersection(area) == label && taken.iter().all(|other| !other.intersects(with_gaps))
}

/// Scales the `points` listed in `members` (all nodes, or one side of a network partition) to fill
/// an area, and moves each to the nearest cell with room for its label. Returns whether all labels
/// fit. On an ellipse, names go on the outside.
fn place_side(
    points: &[Point],
    members: &[usize],
    area: Rect,
    names: &[u16],
    is_ellipse: bool,
    places: &mut [Place],
) -> bool {
    let longest = members.iter().map(|member| names[*member]).max().unwrap_or(0);
    let name_room = if longest > 0 { longest.max(MIN_NAME) } else { 0 };
    let left_margin = if is_ellipse { name_room + 1 } else { 1 };
    let right_margin = name_room + 1;
    let room = area.width.saturating_sub(left_margin + right_margin + 1);
    // Limit an ellipse's width, because a flat one is hard to follow. A cell is twice as high as
    // wide.
    let width = if is_ellipse { room.min(area.height.saturating_mul(7) / 2) } else { room };

    let horizontal = Axis {
        bounds: bounds(points, members, |point| point.0),
        start: area.x.saturating_add(left_margin + (room - width) / 2),
        length: width,
    };
    let vertical = Axis {
        bounds: bounds(points, members, |point| point.1),
        start: area.y,
        length: area.height.saturating_sub(1),
    };

    let mut taken: Vec<Rect> = Vec::new();
    let mut all_fit = true;
    for &member in members {
        let point = points[member];
        let x = horizontal.cell(point.0);
        let y = vertical.cell(point.1);
        let name = names[member];
        let is_name_on_left = is_ellipse && horizontal.share(point.0) < 0.5;

        let free = ROWS
            .into_iter()
            .flat_map(|down| COLUMNS.map(|right| (right, down)))
            .filter_map(|(right, down)| place_at(x + right, y + down, name, is_name_on_left))
            .find(|place| is_free(place.label, area, &taken));
        all_fit &= free.is_some();
        if let Some(place) = free.or_else(|| place_at(x, y, name, is_name_on_left)) {
            taken.push(place.label);
            places[member] = place;
        }
    }
    all_fit
}
