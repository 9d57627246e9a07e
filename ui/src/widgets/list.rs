//! Scrolling lists.

use crate::keys::Action;
use std::ops::Range;

/// Returns the number of rows that an action moves by, negative for up, or `None` if it isn't a
/// movement. `page` is the height of the list.
pub(crate) fn row_step(action: Action, page: u16) -> Option<isize> {
    let rows = |rows: u16| isize::from(rows.max(1).cast_signed());
    Some(match action {
        Action::Up => -1,
        Action::Down => 1,
        Action::PageUp => -rows(page),
        Action::PageDown => rows(page),
        Action::HalfPageUp => -rows(page / 2),
        Action::HalfPageDown => rows(page / 2),
        Action::First => isize::MIN,
        Action::Last => isize::MAX,
        _ => return None,
    })
}

/// Returns the height of a list of `count` items with `extra` rows around them.
pub(crate) fn rows(count: usize, extra: u16) -> u16 {
    u16::try_from(count).unwrap_or(u16::MAX).saturating_add(extra)
}

/// The scroll position of a list, as the index of its first visible row.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Scroll(usize);

impl Scroll {
    /// Scrolls by `by` rows. The position is clamped to the end of the list only when that is
    /// drawn.
    pub(crate) fn step(&mut self, by: isize) {
        self.0 = if by == isize::MIN { 0 } else { self.0.saturating_add_signed(by) };
    }

    /// Clamps the scroll position, and returns the range of the `count` rows that is shown if
    /// `visible` rows fit.
    pub(crate) fn visible(&mut self, visible: usize, count: usize) -> Range<usize> {
        self.0 = self.0.min(count.saturating_sub(visible.max(1)));
        self.0..self.0.saturating_add(visible).min(count)
    }

    /// Scrolls as little as possible to include the `selected` row, and returns the range of the
    /// `count` rows that is shown if `visible` rows fit.
    pub(crate) fn visible_with(
        &mut self,
        selected: usize,
        visible: usize,
        count: usize,
    ) -> Range<usize> {
        let selected = selected.min(count.saturating_sub(1));
        let first = self.0.min(count.saturating_sub(visible));
        self.0 = match visible {
            0 => 0,
            _ if selected < first => selected,
            _ => first.max((selected + 1).saturating_sub(visible)),
        };
        self.0..self.0.saturating_add(visible).min(count)
    }
}

/// The choice of a table's rows that fit on the screen, and the counts of those left out.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Folded {
    /// The positions of the rows that are shown, in ascending order.
    pub shown: Vec<usize>,
    pub hidden: Hidden,
}

/// The counts of the rows that a list has no room for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Hidden {
    pub above: usize,
    pub below: usize,
    /// The number of hidden rows, above and below, that show a node or peer in trouble.
    pub in_trouble: usize,
}

impl Hidden {
    /// Counts the rows of a list of `count` that are above and below the `visible` range.
    pub(crate) const fn around(visible: &Range<usize>, count: usize) -> Self {
        Self { above: visible.start, below: count.saturating_sub(visible.end), in_trouble: 0 }
    }
}

impl Scroll {
    /// Chooses up to `room` rows of a table to show: the selected row, the rows that report
    /// trouble, and a scrolling window of the others in the remaining space. `is_trouble` has an
    /// entry for each row.
    pub(crate) fn fold(&mut self, selected: usize, room: usize, is_trouble: &[bool]) -> Folded {
        let all = 0..is_trouble.len();
        let (troubled, healthy): (Vec<usize>, Vec<usize>) =
            all.clone().partition(|row| is_trouble[*row]);

        // Pin the rows in trouble and scroll through the healthy ones. If the former fill the room
        // alone, scroll through those instead, and show no healthy row but the selected one.
        let (mut shown, scrolling) = if troubled.len() < room {
            (troubled, healthy)
        } else {
            (Vec::new(), all.clone().filter(|row| is_trouble[*row] || *row == selected).collect())
        };

        let room = room - shown.len();
        let window = match scrolling.binary_search(&selected) {
            Ok(position) => self.visible_with(position, room, scrolling.len()),
            Err(_) => self.visible(room, scrolling.len()),
        };
        shown.extend(&scrolling[window]);
        shown.sort_unstable();

        let mut hidden = Hidden::default();
        for row in all.filter(|row| shown.binary_search(row).is_err()) {
            hidden.above += usize::from(row < selected);
            hidden.below += usize::from(row >= selected);
            hidden.in_trouble += usize::from(is_trouble[row]);
        }
        Folded { shown, hidden }
    }
}

/// The selected row of a list with the newest items first. It keeps its item while others appear
/// and disappear.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cursor<K> {
    /// The key of the selected item, or `None` to always select the newest one.
    pub selected: Option<K>,
    /// The last position of the selected item in the list. If that item disappears, the one at this
    /// position is selected.
    position: usize,
    scroll: Scroll,
}

/// Methods for moving and locating the selection. In all of them, `key` returns the identity of an
/// item.
impl<K: PartialEq> Cursor<K> {
    /// Returns the position of the selected item, or its last known position if it has disappeared.
    pub(crate) fn position<T>(&self, items: &[T], key: impl Fn(&T) -> K) -> usize {
        let Some(selected) = &self.selected else { return 0 };
        let is_selected = |item: &T| key(item) == *selected;

        // Look at the previous position first, because several items can have the same key.
        if items.get(self.position).is_some_and(is_selected) {
            return self.position;
        }
        items
            .iter()
            .position(is_selected)
            .unwrap_or(self.position)
            .min(items.len().saturating_sub(1))
    }

    pub(crate) fn select<T>(&mut self, position: usize, items: &[T], key: impl Fn(&T) -> K) {
        self.position = position.min(items.len().saturating_sub(1));
        self.selected = items.get(self.position).map(key);
    }

    /// Moves the selection by `by` rows. Stepping up from the first row, or jumping to the top,
    /// makes it follow the newest item.
    pub(crate) fn step<T>(&mut self, by: isize, items: &[T], key: impl Fn(&T) -> K) {
        let before = self.position(items, &key);
        self.select(before.saturating_add_signed(by), items, key);
        if by == isize::MIN || (before == 0 && by < 0) {
            self.selected = None;
        }
    }

    /// Returns the position of the selected item, and the range of items that is visible in a list
    /// of `rows` rows.
    pub(crate) fn visible<T>(
        &mut self,
        rows: usize,
        items: &[T],
        key: impl Fn(&T) -> K,
    ) -> (usize, Range<usize>) {
        self.visible_below(0, rows, items, key)
    }

    /// Returns the position of the selected item and the visible range, like
    /// [`visible`](Self::visible), for a list whose first `fixed` items don't scroll. They count
    /// neither in `rows` nor in the range.
    pub(crate) fn visible_below<T>(
        &mut self,
        fixed: usize,
        rows: usize,
        items: &[T],
        key: impl Fn(&T) -> K,
    ) -> (usize, Range<usize>) {
        let position = self.position(items, &key);
        // Scroll along with a selected item that newer ones push down, so that it keeps its row.
        if self.selected.is_some() {
            self.scroll.step(position.saturating_sub(self.position).cast_signed());
            // If the item is gone, the one at its position is followed instead.
            self.selected = items.get(position).map(key);
        }
        self.position = position;
        let visible = self.scroll.visible_with(
            position.saturating_sub(fixed),
            rows,
            items.len().saturating_sub(fixed),
        );
        (position, fixed + visible.start..fixed + visible.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selected_row_is_visible() {
        let visible_with =
            |first, selected, visible, count| Scroll(first).visible_with(selected, visible, count);
        assert_eq!(visible_with(0, 5, 10, 100), 0..10);
        assert_eq!(visible_with(0, 10, 10, 100), 1..11);
        assert_eq!(visible_with(50, 10, 10, 100), 10..20);
        assert_eq!(visible_with(95, 99, 10, 100), 90..100);
        assert_eq!(visible_with(5, 2, 0, 3), 0..0);
        assert_eq!(visible_with(0, 2, 10, 3), 0..3);
    }

    /// Folds ten rows into four.
    fn folded(selected: usize, troubled: &[usize]) -> Folded {
        let is_trouble: Vec<bool> = (0..10).map(|row| troubled.contains(&row)).collect();
        Scroll::default().fold(selected, 4, &is_trouble)
    }

    #[test]
    fn healthy_rows_are_folded_away_first() {
        assert_eq!(
            folded(0, &[7, 9]),
            Folded {
                shown: vec![0, 1, 7, 9],
                hidden: Hidden { above: 0, below: 6, in_trouble: 0 }
            }
        );
        assert_eq!(
            folded(5, &[0, 9]),
            Folded {
                shown: vec![0, 4, 5, 9],
                hidden: Hidden { above: 3, below: 3, in_trouble: 0 }
            }
        );
        assert_eq!(folded(9, &[9]).shown, [0, 1, 2, 9]);
    }

    #[test]
    fn trouble_that_has_no_room_is_counted() {
        assert_eq!(folded(0, &[6, 7, 8]).hidden.in_trouble, 0);
        assert_eq!(
            folded(0, &[6, 7, 8, 9]),
            Folded {
                shown: vec![0, 6, 7, 8],
                hidden: Hidden { above: 0, below: 6, in_trouble: 1 }
            }
        );
        assert_eq!(Scroll::default().fold(0, 0, &[true]).hidden.in_trouble, 1);
    }

    #[test]
    fn scrolling_stops_at_the_ends() {
        let mut scroll = Scroll::default();
        let steps = [
            (isize::MAX, 90..100),
            (isize::MAX, 90..100),
            (-1, 89..99),
            (isize::MIN, 0..10),
            (-1, 0..10),
            (3, 3..13),
        ];
        for (by, visible) in steps {
            scroll.step(by);
            assert_eq!(scroll.visible(10, 100), visible);
        }
        scroll.step(isize::MAX);
        scroll.step(isize::MAX);
        scroll.step(isize::MIN);
        assert_eq!(scroll.visible(0, 0), 0..0);
        assert_eq!(scroll.visible(4, 3), 0..3);
    }

    #[test]
    fn selected_item_stays_selected_when_newer_ones_arrive() {
        let mut cursor = Cursor::default();
        let selected =
            |cursor: &Cursor<u32>, items: &[u32]| items[cursor.position(items, |item| *item)];
        assert_eq!(selected(&cursor, &[3, 2, 1]), 3);
        cursor.step(1, &[3, 2, 1], |item| *item);
        cursor.step(-1, &[3, 2, 1], |item| *item);
        assert_eq!(selected(&cursor, &[4, 3, 2, 1]), 3, "also in the first row");
        cursor.step(isize::MIN, &[4, 3, 2, 1], |item| *item);
        assert_eq!(selected(&cursor, &[5, 4, 3]), 5, "the first row of all is the newest item");
    }
}
