//! Lines that connect the items of a list with their parents, as in `git log --graph`.

use crate::style::glyphs::GlyphSet;

/// Lines beside each other. Further ones are omitted.
const MAX_LANES: usize = 8;

/// Connects a cell with its neighbors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Connector {
    None,
    Vertical,
    Horizontal,
    /// Comes from above and goes to the left.
    Corner,
    /// A line from above joins a horizontal one.
    Joint,
    Crossing,
}

impl Connector {
    pub(crate) fn symbol(self, set: GlyphSet) -> &'static str {
        match self {
            Self::None => " ",
            Self::Vertical => set.choose("│", "|"),
            Self::Horizontal => set.choose("─", "-"),
            Self::Corner => set.choose("┘", "'"),
            Self::Joint => set.choose("┴", "+"),
            Self::Crossing => set.choose("┼", "+"),
        }
    }
}

/// The lines in one row.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct GraphRow {
    /// The column of the item.
    pub column: usize,
    /// For each column, a line and the item at its start.
    pub cells: Vec<(Connector, usize)>,
}

/// Arranges items with the position of their parents, which come before them. The first row is that
/// of the last item. `lane` returns the preferred lane of an item.
pub(crate) fn graph(parents: &[Option<usize>], lane: impl Fn(usize) -> usize) -> Vec<GraphRow> {
    // In each lane, the end of the line and its start, which is a child of the end.
    let mut lanes: Vec<Option<(usize, usize)>> = Vec::new();
    let row = |item: usize| {
        let is_joined = |line: &Option<(usize, usize)>| line.is_some_and(|(end, _)| end == item);
        let is_free = |lane: usize| lanes.get(lane).is_none_or(Option::is_none);
        let preferred = lane(item).min(MAX_LANES - 1);
        let own = match lanes.iter().position(is_joined) {
            Some(first) if preferred >= first || !is_free(preferred) => first,
            Some(_) => preferred,
            None => (preferred..).find(|lane| is_free(*lane)).unwrap_or(preferred),
        };
        if lanes.len() <= own {
            lanes.resize(own + 1, None);
        }
        let last = lanes.iter().rposition(is_joined).unwrap_or(own).max(own);
        let last_child = lanes[last].map_or(item, |(_, child)| child);
        let mut cells = Vec::with_capacity(2 * MAX_LANES);
        for (lane, line) in lanes.iter().enumerate().take(MAX_LANES) {
            let is_between = own < lane && lane < last;
            cells.push(match line {
                _ if lane == own => (Connector::None, item),
                Some((end, child)) if *end == item => {
                    (if lane == last { Connector::Corner } else { Connector::Joint }, *child)
                }
                Some((_, child)) => {
                    (if is_between { Connector::Crossing } else { Connector::Vertical }, *child)
                }
                None => {
                    (if is_between { Connector::Horizontal } else { Connector::None }, last_child)
                }
            });
            cells.push((
                if own <= lane && lane < last { Connector::Horizontal } else { Connector::None },
                last_child,
            ));
        }
        lanes.iter_mut().filter(|line| is_joined(line)).for_each(|line| *line = None);
        lanes[own] = parents[item].filter(|parent| *parent < item).map(|parent| (parent, item));
        while lanes.pop_if(|line| line.is_none()).is_some() {}
        GraphRow { column: own.min(MAX_LANES - 1) * 2, cells }
    };
    (0..parents.len()).rev().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn(parents: &[Option<usize>], lane: impl Fn(usize) -> usize) -> Vec<String> {
        let symbol = |row: &GraphRow, column: usize| {
            if column == row.column { "*" } else { row.cells[column].0.symbol(GlyphSet::Unicode) }
        };
        let text = |row: GraphRow| {
            (0..row.cells.len())
                .map(|column| symbol(&row, column))
                .collect::<String>()
                .trim_end()
                .to_owned()
        };
        graph(parents, lane).into_iter().map(text).collect()
    }

    #[test]
    fn lines_lead_to_parents() {
        // Two branches from item 1, and a single block on item 3.
        let parents = [None, Some(0), Some(1), Some(1), Some(2), Some(3), Some(3), Some(4)];
        let lanes = [0, 0, 0, 1, 0, 1, 2, 0];
        assert_eq!(
            drawn(&parents, |item| lanes[item]),
            ["*", "│   *", "│ * │", "* │ │", "│ *─┘", "* │", "*─┘", "*"]
        );
    }

    #[test]
    fn lines_cross_other_lines() {
        let parents = [None, None, Some(1), Some(0), Some(1)];
        assert_eq!(
            drawn(&parents, |item| [0, 0, 0, 1, 2][item]),
            ["    *", "  * │", "* │ │", "*─┼─┘", "*─┘"]
        );
    }

    #[test]
    fn number_of_lines_is_limited() {
        let parents: Vec<_> = (0..100).map(|item: usize| item.checked_sub(1).map(|_| 0)).collect();
        let rows = graph(&parents, |item| item.min(1));
        assert!(
            rows.iter().all(|row| row.cells.len() <= 2 * MAX_LANES && row.column < 2 * MAX_LANES)
        );
        assert_eq!(rows.last().map(|row| row.column), Some(0));
        assert_eq!(
            graph(&[Some(7), Some(1)], |_| usize::MAX).len(),
            2,
            "parents must come before their children"
        );
    }
}
