//! Divides the screen into areas.

use ratatui::layout::{Margin, Rect};

/// The screen's size class, which determines the layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Size {
    /// The layout for the smallest screens: the status line and one list.
    Tiny,
    /// The layout for medium screens: lists stacked vertically, without frames.
    Compact,
    /// The layout for large screens: framed panels side by side.
    Full,
}

/// The minimum screen width and height for the compact layout.
const COMPACT: (u16, u16) = (60, 15);
/// The minimum screen width and height for the full layout.
const FULL: (u16, u16) = (100, 30);

impl Size {
    pub(crate) const fn of(area: Rect) -> Self {
        if area.width < COMPACT.0 || area.height < COMPACT.1 {
            Self::Tiny
        } else if area.width < FULL.0 || area.height < FULL.1 {
            Self::Compact
        } else {
            Self::Full
        }
    }

    /// Returns the number of rows that the frame of a panel takes.
    pub(crate) fn border_rows(self) -> u16 {
        if self == Self::Full { 2 } else { 1 }
    }
}

/// Splits an area into its upper `rows` rows and the rest.
pub(crate) fn top(area: Rect, rows: u16) -> (Rect, Rect) {
    let rows = rows.min(area.height);
    (Rect { height: rows, ..area }, Rect { y: area.y + rows, height: area.height - rows, ..area })
}

/// Splits off the lower `rows` rows of an area. Returns the rest first, and then those rows.
pub(crate) fn bottom(area: Rect, rows: u16) -> (Rect, Rect) {
    top(area, area.height - rows.min(area.height))
}

/// Splits an area into its left `columns` columns and the rest.
pub(crate) fn left(area: Rect, columns: u16) -> (Rect, Rect) {
    let columns = columns.min(area.width);
    (
        Rect { width: columns, ..area },
        Rect { x: area.x + columns, width: area.width - columns, ..area },
    )
}

/// Returns an area without its first and last column, so that text does not touch a frame.
pub(crate) fn inset(area: Rect) -> Rect {
    area.inner(Margin::new(1, 0))
}

/// Returns one row of an area, which is empty if the area is not high enough.
pub(crate) fn row(area: Rect, index: usize) -> Rect {
    let index = index.min(usize::from(area.height)) as u16;
    Rect { y: area.y + index, height: u16::from(index < area.height), ..area }
}

/// Pairs the successive rows of `list` with the positions of the items to draw in them.
pub(crate) fn rows(
    list: Rect,
    positions: impl IntoIterator<Item = usize>,
) -> impl Iterator<Item = (Rect, usize)> {
    positions.into_iter().enumerate().map(move |(index, position)| (row(list, index), position))
}

pub(crate) fn share(whole: u16, percent: u16) -> u16 {
    (u32::from(whole) * u32::from(percent) / 100) as u16
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_fill_the_area() {
        for rows in 0..40 {
            let area = Rect::new(3, 2, 20, 30);
            let (upper, lower) = top(area, rows);
            assert_eq!(upper.height + lower.height, 30);
            assert_eq!(upper.bottom(), lower.y);
            let (upper, lower) = bottom(area, rows);
            assert_eq!(upper.height + lower.height, 30);
            assert_eq!(lower.height, rows.min(30));
            let (near, far) = left(area, rows);
            assert_eq!(near.width + far.width, 20);
            assert_eq!(near.right(), far.x);
            assert_eq!(row(area, usize::from(rows)).height, u16::from(rows < 30));
        }
    }

    #[test]
    fn layout_depends_on_both_dimensions() {
        assert_eq!(Size::of(Rect::new(0, 0, 120, 36)), Size::Full);
        assert_eq!(Size::of(Rect::new(0, 0, 80, 24)), Size::Compact);
        assert_eq!(Size::of(Rect::new(0, 0, 60, 15)), Size::Compact);
        assert_eq!(Size::of(Rect::new(0, 0, 59, 15)), Size::Tiny);
        assert_eq!(Size::of(Rect::new(0, 0, 60, 14)), Size::Tiny);
    }
}
