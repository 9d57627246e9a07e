//! Finds a cell of the screen for each node: from the layout of the run or on an ellipse, and apart
//! for the sides of a partition.

use ratatui::layout::{Margin, Rect};
use rumormill_scenario::state::model::{Layout, RunKind, Snapshot};
use std::f64::consts::TAU;

/// How far a node may move from its place to find room for its label, in rows and columns. The
/// nearest come first.
const ROWS: [i32; 5] = [0, 1, -1, 2, -2];
const COLUMNS: [i32; 9] = [0, 1, -1, 2, -2, 3, -3, 5, -5];
/// More sides would be too narrow.
const MAX_SIDES: usize = 4;
/// Columns between the nodes of two sides.
const DIVIDE: u16 = 3;

/// Steps of the grid on which added nodes are placed.
const GRID: u8 = 8;
/// Most places that are kept for removed nodes.
const MAX_GAPS: usize = 32;
/// Columns that are left for a name at least, so that `n10` moves nothing.
const MIN_NAME: u16 = 4;

/// What the frame of a card adds to a label.
pub(super) const CARD_MARGIN: Margin = Margin::new(2, 1);
/// The room between two cards in which a link can be seen.
const CARD_GAP: Margin = Margin::new(2, 1);

/// Shares of the width and the height.
type Point = (f64, f64);

/// Where a node is drawn.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    /// The cell of its symbol, where its links end.
    pub cell: (u16, u16),
    /// The symbol together with the name, and the frame of a card.
    pub label: Rect,
}

impl Place {
    pub(super) const fn is_card(&self) -> bool {
        self.label.height > 1
    }
}

/// An area with a margin around it.
pub(super) const fn grown(area: Rect, margin: Margin) -> Rect {
    Rect {
        x: area.x.saturating_sub(margin.horizontal),
        y: area.y.saturating_sub(margin.vertical),
        width: area.width.saturating_add(2 * margin.horizontal),
        height: area.height.saturating_add(2 * margin.vertical),
    }
}

/// Whether each label has this much room around it.
pub(super) fn are_apart(places: &[Place], gap: Margin) -> bool {
    let mut all = places.iter().enumerate();
    all.all(|(position, place)| {
        places[..position].iter().all(|other| !other.label.intersects(grown(place.label, gap)))
    })
}

pub(super) struct Places {
    /// Those of the nodes, and then those of the external peers.
    pub places: Vec<Place>,
    /// The columns between the sides of a partition.
    pub dividers: Vec<u16>,
    /// No label covers another, or leaves the area.
    pub all_fit: bool,
}

impl Places {
    /// `names` are the columns of each name. Without a layout, an ellipse has places for the first
    /// `planned` nodes.
    pub(super) fn new(
        snapshot: &Snapshot,
        planned: usize,
        sides: &[Vec<u32>],
        area: Rect,
        names: &[u16],
    ) -> Self {
        let points = points(snapshot, planned);
        let sides = if sides.len() <= MAX_SIDES { sides } else { &[] };
        // What is on no side, such as a node that is down, goes with the first one.
        let side_of = |position: usize| {
            sides.iter().position(|side| {
                snapshot.nodes.get(position).is_some_and(|node| side.contains(&node.index))
            })
        };
        let members = |side: usize| {
            (0..points.len()).filter(|position| side_of(*position).unwrap_or(0) == side).collect()
        };
        let members: Vec<Vec<usize>> = (0..sides.len().max(1)).map(members).collect();
        let bands = bands(area, &members);

        let mut places = vec![Place { cell: (area.x, area.y), label: Rect::ZERO }; points.len()];
        let mut all_fit = true;
        for (members, band) in members.iter().zip(&bands) {
            all_fit &=
                place_side(&points, members, *band, names, snapshot.layout.is_empty(), &mut places);
        }

        let dividers =
            bands.iter().skip(1).map(|band| band.x.saturating_sub(DIVIDE.div_ceil(2))).collect();
        Self { places, dividers, all_fit }
    }

    /// Puts a frame around each label, at whose middle the links aim. Returns whether that leaves
    /// room for them.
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

/// The places of the nodes and the external peers, whatever the size of the screen. That of a node
/// depends only on its index.
fn points(snapshot: &Snapshot, planned: usize) -> Vec<Point> {
    let share = |at: u16| f64::from(at.min(Layout::SIZE)) / f64::from(Layout::SIZE);
    let on_circle = |position: usize| {
        let (sine, cosine) = (TAU * (position as f64 + 0.5) / planned as f64).sin_cos();
        if planned == 1 { (0.5, 0.5) } else { (0.5 + sine / 2.0, 0.5 - cosine / 2.0) }
    };
    let mut points: Vec<Point> = match &snapshot.layout.places[..] {
        [] => (0..planned).map(on_circle).collect(),
        places => places.iter().map(|(column, row)| (share(*column), share(*row))).collect(),
    };
    let first_external = snapshot.layout.places.len().max(snapshot.next_index() as usize);
    let slots = snapshot
        .nodes
        .iter()
        .map(|node| node.index as usize)
        .chain((first_external..).take(snapshot.external_peers.len()));
    let mut slots: Vec<usize> = slots.collect();
    // Nodes that have left keep their places only as long as they are few. Watched nodes share
    // their numbers with other networks.
    if snapshot.kind == RunKind::Watch
        || slots.last().is_some_and(|last| *last >= slots.len() + MAX_GAPS)
    {
        slots = (0..slots.len()).collect();
    }
    while slots.last().is_some_and(|last| *last >= points.len()) {
        points.push(emptiest(&points));
    }
    slots.into_iter().map(|slot| points[slot]).collect()
}

/// The point of a grid that is farthest from all others.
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

/// Divides the width among the sides, by their numbers of nodes.
fn bands(area: Rect, sides: &[Vec<usize>]) -> Vec<Rect> {
    // A single node needs room for its name too.
    let weight = |side: &Vec<usize>| side.len() as u32 + 2;
    let room = u32::from(area.width.saturating_sub(DIVIDE * (sides.len() as u16 - 1)));
    let (all, mut x) = (sides.iter().map(weight).sum::<u32>(), area.x);
    let band = |side| {
        let band = Rect { x, width: (room * weight(side) / all) as u16, ..area };
        x = band.right().saturating_add(DIVIDE);
        band
    };
    sides.iter().map(band).collect()
}

/// Stretches all points, or those of one side of a partition, over an area, and moves each to the
/// nearest cell with room for its label. Returns whether all have room. On an ellipse, names are on
/// the outside.
fn place_side(
    points: &[Point],
    members: &[usize],
    area: Rect,
    names: &[u16],
    is_ellipse: bool,
    places: &mut [Place],
) -> bool {
    let longest = members
        .iter()
        .map(|member| names[*member])
        .max()
        .filter(|longest| *longest > 0)
        .map_or(0, |longest| longest.max(MIN_NAME));
    let margins = (if is_ellipse { longest + 1 } else { 1 }, longest + 1);
    let room = area.width.saturating_sub(margins.0 + margins.1 + 1);
    // A cell is twice as high as wide, and a flat ellipse is hard to follow.
    let width = if is_ellipse { room.min(area.height.saturating_mul(7) / 2) } else { room };
    let scale = |axis: fn(&Point) -> f64, start: u16, length: u16| {
        let values = members.iter().map(|member| axis(&points[*member]));
        let bounds = if members.len() == points.len() { (0.0, 1.0) } else { (f64::MAX, f64::MIN) };
        let (low, high) = values.fold(bounds, |(low, high), at| (low.min(at), high.max(at)));
        move |point: &Point| {
            let share = if high - low < 1e-6 { 0.5 } else { (axis(point) - low) / (high - low) };
            (i32::from(start) + (share * f64::from(length)).round() as i32, share)
        }
    };
    let column =
        scale(|point| point.0, area.x.saturating_add(margins.0 + (room - width) / 2), width);
    let row = scale(|point| point.1, area.y, area.height.saturating_sub(1));
    let mut taken: Vec<Rect> = Vec::new();
    let mut all_fit = true;
    for &member in members {
        let ((x, share), (y, _), name) =
            (column(&points[member]), row(&points[member]), names[member]);
        let moved = |(right, down): (i32, i32)| {
            let cell = (u16::try_from(x + right).ok()?, u16::try_from(y + down).ok()?);
            let left = if is_ellipse && share < 0.5 { cell.0.checked_sub(name)? } else { cell.0 };
            Some(Place { cell, label: Rect::new(left, cell.1, name + 1, 1) })
        };
        let is_free = |Place { label, .. }: &Place| {
            let with_gaps = Rect { x: label.x.saturating_sub(1), width: label.width + 2, ..*label };
            label.intersection(area) == *label
                && taken.iter().all(|other| !other.intersects(with_gaps))
        };
        let free = ROWS
            .into_iter()
            .flat_map(|down| COLUMNS.map(|right| (right, down)))
            .filter_map(moved)
            .find(is_free);
        all_fit &= free.is_some();
        if let Some(place) = free.or_else(|| moved((0, 0))) {
            taken.push(place.label);
            places[member] = place;
        }
    }
    all_fit
}
