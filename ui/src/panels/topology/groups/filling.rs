//! Spreads the nodes of a group over the inside of its box: on a ring, in a grid, or as bare
//! symbols in lines.

use crate::panels::topology::places::{self, Place};
use ratatui::layout::{Margin, Rect};
use std::f64::consts::TAU;

/// The minimum height of a ring of nodes, in rows.
pub(super) const RING_ROWS: u16 = 5;
/// The maximum number of nodes that are arranged in a circle inside their group's box. With more,
/// the links between them would be too hard to follow.
const MAX_RING: usize = 10;
/// The width in columns that a ring of nodes needs for each node, not counting the names at its
/// sides.
const RING_COLUMNS: u16 = 2;

/// The size requirement of a node's label, which is its symbol and its name.
#[derive(Clone, Copy)]
pub(super) struct Label {
    pub columns: u16,
    /// Whether the story's note mentions the node, so that it keeps its name when the others lose
    /// theirs.
    pub is_named: bool,
}

fn widest(labels: &[Label]) -> u16 {
    labels.iter().map(|label| label.columns).max().unwrap_or(1)
}

/// Places nodes on the largest ring that fits, or returns `None` if none does. Names are dropped to
/// make room, unless the story's note mentions one of them.
pub(super) fn ring(room: Rect, labels: &[Label]) -> Option<Vec<Place>> {
    let with_names = ring_of(room, labels.len(), widest(labels));
    if with_names.is_some() || labels.iter().any(|label| label.is_named) {
        return with_names;
    }
    ring_of(room, labels.len(), 1)
}

/// Places `count` labels that are `label` columns wide on a ring, or returns `None` if they are too
/// few, too many, or would touch each other.
fn ring_of(room: Rect, count: usize, label: u16) -> Option<Vec<Place>> {
    // The names stand outside the ring, on both sides.
    let columns = room.width.checked_sub(2 * label - 1)?;
    if !(2..=MAX_RING).contains(&count)
        || room.height < RING_ROWS
        || columns + 1 < RING_COLUMNS * count as u16
    {
        return None;
    }

    // A cell is twice as high as wide, so the ring takes fewer rows than columns. Round down to an
    // odd number, which makes the ring the same above and below its middle.
    let max_rows = (columns * 2 / 3).clamp(RING_ROWS, room.height);
    let rows = (max_rows - 1) | 1;
    let centered = Rect { y: room.y + (room.height - rows) / 2, height: rows, ..room };

    let places = on_ring(centered, count, label);
    places::are_apart(&places, Margin::new(1, 0)).then_some(places)
}

pub(super) fn on_ring(room: Rect, count: usize, label: u16) -> Vec<Place> {
    let name = label - 1;
    let columns = (room.width - 2 * name - 1).min(4 * room.height);
    let left = room.x + (room.width - columns) / 2;

    let mut places = Vec::new();
    for position in 0..count {
        let (sine, cosine) = (TAU * position as f64 / count as f64).sin_cos();
        let x = left + (f64::from(columns - 1) * (1.0 - cosine) / 2.0).round() as u16;
        let y = room.y + (f64::from(room.height - 1) * (1.0 - sine) / 2.0).round() as u16;
        // Put names on the outside of the ring: before the symbol on its left half.
        let start = if cosine > 0.1 { x.saturating_sub(name) } else { x };
        places.push(Place { cell: (x, y), label: Rect::new(start, y, label, 1) });
    }
    places
}

/// Places nodes in rows: with all names if they fit, or else with those that the story's note
/// mentions, or else with none.
pub(super) fn rows(room: Rect, labels: &[Label]) -> Option<Vec<Place>> {
    if let Some(places) = grid(room, labels.len(), widest(labels)) {
        return Some(places);
    }

    let bare = vec![1; labels.len()];
    let named: Vec<u16> =
        labels.iter().map(|label| if label.is_named { label.columns } else { 1 }).collect();
    if named != bare
        && let Some(places) = lines(room, &named, 1).or_else(|| lines(room, &named, 0))
    {
        return Some(places);
    }
    grid(room, labels.len(), 1).or_else(|| lines(room, &bare, 0))
}

/// Places `count` labels of equal width in the grid that leaves the most room between them.
fn grid(room: Rect, count: usize, label: u16) -> Option<Vec<Place>> {
    let count = u16::try_from(count).ok()?;
    let per_row = best_per_row(room, count, label)?;
    let rows = count.div_ceil(per_row);

    let column_step = (room.width + 1) / per_row;
    let max_row_step = room.height.saturating_sub(1) / (rows - 1).max(1);
    let row_step = ((room.height + 1) / rows).min(max_row_step);
    let left = room.x + (room.width - (per_row - 1) * column_step - label) / 2;
    let top = room.y + (room.height - (rows - 1) * row_step - 1) / 2;

    let place = |position: u16| {
        at(left + position % per_row * column_step, top + position / per_row * row_step, label)
    };
    Some((0..count).map(place).collect())
}

/// Returns the number of labels per row that keeps them farthest apart, or `None` if no grid fits.
fn best_per_row(room: Rect, count: u16, label: u16) -> Option<u16> {
    let max_per_row = count.min((room.width + 1) / (label + 1));
    let mut best: Option<(u16, u16)> = None;
    for per_row in 1..=max_per_row {
        let rows = count.div_ceil(per_row);
        let horizontal_gap = (room.width + 1) / per_row - label;
        // A row counts as two columns, because a cell is twice as high as wide.
        let vertical_gap = 2 * ((room.height + 1) / rows);
        let gap = horizontal_gap.min(vertical_gap);
        if rows <= room.height && best.is_none_or(|(widest, _)| gap > widest) {
            best = Some((gap, per_row));
        }
    }
    best.map(|(_, per_row)| per_row)
}

/// Places labels of different widths one after the other, wrapping them like words.
fn lines(room: Rect, widths: &[u16], gap: u16) -> Option<Vec<Place>> {
    let mut places = Vec::new();
    let mut x = room.x;
    let mut y = room.y;
    for &columns in widths {
        if x.saturating_add(columns) > room.right() {
            x = room.x;
            y += 1;
        }
        if columns > room.width || y >= room.bottom() {
            return None;
        }

        places.push(at(x, y, columns));
        // Leave at least one column after a name, so that it doesn't touch the next symbol.
        x = x.saturating_add(columns + gap.max(u16::from(columns > 1)));
    }
    Some(places)
}

const fn at(x: u16, y: u16, columns: u16) -> Place {
    Place { cell: (x, y), label: Rect { x, y, width: columns, height: 1 } }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(count: usize, named: usize) -> Vec<Label> {
        (0..count).map(|position| Label { columns: 5, is_named: position == named }).collect()
    }

    #[test]
    fn named_node_keeps_its_name_when_the_others_lose_theirs() {
        let places = rows(Rect::new(3, 2, 11, 1), &labels(6, 4)).unwrap();
        assert_eq!(
            places.iter().map(|place| place.label.width).collect::<Vec<_>>(),
            [1, 1, 1, 1, 5, 1]
        );
    }

    #[test]
    fn narrow_ring_gives_up_names_that_the_note_lacks() {
        let room = Rect::new(0, 0, 17, 7);
        assert!(ring(room, &labels(8, 8)).unwrap().iter().all(|place| place.label.width == 1));
        assert!(ring(room, &labels(8, 0)).is_none());
    }

    #[test]
    fn grid_spreads_over_a_large_box() {
        let places = rows(Rect::new(0, 0, 39, 11), &labels(12, 0)).unwrap();
        let covered = places.iter().fold(places[0].label, |all, place| all.union(place.label));
        assert!(covered.width >= 30 && covered.height >= 9, "{covered:?}");
    }

    #[test]
    fn labels_stay_inside_and_apart() {
        for (width, height) in (0..45).flat_map(|width| (0..14).map(move |height| (width, height)))
        {
            let room = Rect::new(2, 1, width, height);
            for count in [1, 2, 3, 8, 10, 21] {
                for places in [ring(room, &labels(count, 1)), rows(room, &labels(count, 1))]
                    .into_iter()
                    .flatten()
                {
                    assert!(
                        places.iter().all(|place| place.label.intersection(room) == place.label),
                        "{room:?}: {places:?}"
                    );
                    assert!(places::are_apart(&places, Margin::new(0, 0)), "{room:?}: {places:?}");
                }
            }
        }
    }
}
