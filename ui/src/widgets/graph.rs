//! Lines that connect the items of a list with their parents, as in `git log --graph`.

use crate::style::glyphs::GlyphSet;

/// The maximum number of parallel lines in the tree graph. Further ones are omitted.
const MAX_LANES: usize = 8;

/// The piece of line in one cell of the tree graph.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Connector {
    None,
    Vertical,
    Horizontal,
    /// A line that comes from above and turns to the left.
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

/// One row of the tree graph: the position of its item, and the lines around it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct GraphRow {
    /// The column of the row's item in the tree graph.
    pub column: usize,
    /// For each column of the row, its piece of line and the child item that the line comes from.
    pub cells: Vec<(Connector, usize)>,
}

/// Lays out a tree as rows of connecting lines, from the last item to the first.
///
/// `parents` holds the position of each item's parent, which must come before the item.
/// `preferred_lane` returns the lane that an item should take if it can.
pub(crate) fn graph(
    parents: &[Option<usize>],
    preferred_lane: impl Fn(usize) -> usize,
) -> Vec<GraphRow> {
    let mut lanes = Lanes::default();
    let mut rows = Vec::with_capacity(parents.len());
    for (item, parent) in parents.iter().enumerate().rev() {
        let lane = lanes.claim(item, preferred_lane(item).min(MAX_LANES - 1));
        rows.push(lanes.row(item, lane));
        lanes.advance(item, lane, parent.filter(|parent| *parent < item));
    }
    rows
}

/// A line that runs down from an item's row and has not reached the row of its parent yet.
#[derive(Clone, Copy)]
struct Edge {
    child: usize,
    parent: usize,
}

/// The edge that each lane carries into the next row, from left to right.
#[derive(Default)]
struct Lanes(Vec<Option<Edge>>);

impl Lanes {
    fn is_free(&self, lane: usize) -> bool {
        self.0.get(lane).is_none_or(Option::is_none)
    }

    /// Returns the lanes whose edges end at `item`, from left to right.
    fn leading_to(&self, item: usize) -> impl DoubleEndedIterator<Item = usize> {
        (0..self.0.len()).filter(move |lane| self.0[*lane].is_some_and(|edge| edge.parent == item))
    }

    /// Chooses the column (lane) of the graph in which the tree's node `item` is drawn, and adds
    /// lanes if that one doesn't exist yet.
    fn claim(&mut self, item: usize, preferred: usize) -> usize {
        let leftmost_child = self.leading_to(item).next();
        let lane = match leftmost_child {
            // Edges can only bend to the left, so an item is never to the right of a child.
            Some(leftmost) if preferred < leftmost && self.is_free(preferred) => preferred,
            Some(leftmost) => leftmost,
            None => (preferred..).find(|lane| self.is_free(*lane)).unwrap_or(preferred),
        };
        if self.0.len() <= lane {
            self.0.resize(lane + 1, None);
        }
        lane
    }

    /// Returns the row of `item`, which is in lane `own`. Each lane takes two cells: one for its
    /// edge, and one for the gap to the next lane.
    fn row(&self, item: usize, own: usize) -> GraphRow {
        // A horizontal line runs from the item to the rightmost edge that ends at it, and belongs
        // to the child of that edge.
        let rightmost = self.leading_to(item).next_back().unwrap_or(own).max(own);
        let rightmost_child = self.0[rightmost].map_or(item, |edge| edge.child);

        let mut cells = Vec::with_capacity(2 * MAX_LANES);
        for (lane, edge) in self.0.iter().enumerate().take(MAX_LANES) {
            let is_crossed = own < lane && lane < rightmost;
            cells.push(match edge {
                _ if lane == own => (Connector::None, item),
                Some(edge) if lane == rightmost => (Connector::Corner, edge.child),
                Some(edge) if edge.parent == item => (Connector::Joint, edge.child),
                Some(edge) if is_crossed => (Connector::Crossing, edge.child),
                Some(edge) => (Connector::Vertical, edge.child),
                None if is_crossed => (Connector::Horizontal, rightmost_child),
                None => (Connector::None, rightmost_child),
            });

            let is_gap_crossed = (own..rightmost).contains(&lane);
            let gap = if is_gap_crossed { Connector::Horizontal } else { Connector::None };
            cells.push((gap, rightmost_child));
        }
        GraphRow { column: own.min(MAX_LANES - 1) * 2, cells }
    }

    /// Ends the edges that lead to `item`, and starts the edge to its parent in lane `own`.
    fn advance(&mut self, item: usize, own: usize, parent: Option<usize>) {
        for lane in &mut self.0 {
            lane.take_if(|edge| edge.parent == item);
        }
        self.0[own] = parent.map(|parent| Edge { child: item, parent });
        while let Some(None) = self.0.last() {
            self.0.pop();
        }
    }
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
