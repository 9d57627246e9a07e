//! Leads each link around the nodes that it has nothing to do with.
//!
//! A link is a straight line if that is free. Otherwise it is the flattest arc that is, or that
//! crosses the fewest names.

use super::places::Place;
use ratatui::layout::{Position, Rect};

/// The curvatures to try for a link, as the distance in rows between the arc's middle and the
/// straight line. The flattest come first.
pub(super) const BULGES: [f64; 9] = [0.0, 1.0, -1.0, 2.0, -2.0, 3.0, -3.0, 4.5, -4.5];
/// The aspect ratio of a terminal cell, which is twice as high as it is wide.
const ASPECT: f64 = 2.0;
/// The routing cost of crossing a node's symbol. That looks like a link to the node, so it is worse
/// than crossing its name, which costs 1.
const SYMBOL_COST: u32 = 20;
/// The routing cost of leaving the drawing, which is worse than any crossing.
const OUTSIDE_COST: u32 = 1_000;

/// A screen position as a fractional column and row.
type Point = (f64, f64);

/// The path of a link on the screen, as a quadratic Bézier curve.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Route {
    from: Point,
    control: Point,
    to: Point,
}

impl Route {
    /// Creates an arc between two cells, whose middle is `bulge` rows off the straight line.
    pub(super) fn new(from: (u16, u16), to: (u16, u16), bulge: f64) -> Self {
        let [from, to] = [from, to].map(|(x, y)| (f64::from(x), f64::from(y)));
        let width = (to.0 - from.0) / ASPECT;
        let height = to.1 - from.1;
        // A quadratic curve gets only halfway to its control point, so that is twice as far out as
        // the bulge.
        let scale = 2.0 * bulge / width.hypot(height).max(1.0);
        let control = (
            f64::midpoint(from.0, to.0) - height * scale * ASPECT,
            f64::midpoint(from.1, to.1) + width * scale,
        );
        Self { from, control, to }
    }

    pub(super) fn straight(from: (u16, u16), to: (u16, u16)) -> Self {
        Self::new(from, to, 0.0)
    }

    pub(super) fn is_straight(&self) -> bool {
        self.control
            == (f64::midpoint(self.from.0, self.to.0), f64::midpoint(self.from.1, self.to.1))
    }

    /// Returns the point at a fraction of the route, from 0 at its start to 1 at its end.
    pub(super) fn point(&self, share: f64) -> Point {
        let rest = 1.0 - share;
        let mix = |from: f64, control: f64, to: f64| {
            rest * rest * from + 2.0 * rest * share * control + share * share * to
        };
        (mix(self.from.0, self.control.0, self.to.0), mix(self.from.1, self.control.1, self.to.1))
    }

    /// Returns the screen cell at a fraction of the route, from 0 at its start to 1 at its end.
    pub(super) fn cell(&self, share: f64) -> Rect {
        let (x, y) = self.point(share);
        Rect::new(x.round() as u16, y.round() as u16, 1, 1)
    }

    /// Returns the same route in the opposite direction.
    pub(super) const fn reversed(self) -> Self {
        Self { from: self.to, control: self.control, to: self.from }
    }

    /// Returns the cells along the route, some of them several times. `None` stands for one that is
    /// above or left of the screen.
    pub(super) fn cells(&self) -> impl Iterator<Item = Option<Position>> {
        self.samples().map(|(x, y)| {
            (x >= -0.5 && y >= -0.5).then(|| Position::new(x.round() as u16, y.round() as u16))
        })
    }

    /// Returns enough points along the route to hit every cell on it.
    fn samples(&self) -> impl Iterator<Item = Point> {
        let distance = |a: Point, b: Point| (a.0 - b.0).abs().max((a.1 - b.1).abs());
        let steps = (2.0 * (distance(self.from, self.control) + distance(self.control, self.to)))
            .ceil()
            .max(1.0) as u32;
        (0..=steps).map(move |step| self.point(f64::from(step) / f64::from(steps)))
    }
}

/// Finds the place for a label that is nearest to a route's middle and leaves a gap to all `taken`
/// areas.
pub(super) fn label_place(route: &Route, columns: u16, area: Rect, taken: &[Rect]) -> Option<Rect> {
    for share in [0.5, 0.38, 0.62, 0.26, 0.74, 0.15, 0.85] {
        let middle = route.cell(share);
        let x = middle
            .x
            .saturating_sub(columns / 2)
            .min(area.right().saturating_sub(columns))
            .max(area.x);
        let place = Rect { x, width: columns, ..middle }.intersection(area);

        let with_gap = Rect { x: place.x.saturating_sub(1), width: place.width + 2, ..place };
        if place.width == columns && taken.iter().all(|other| !other.intersects(with_gap)) {
            return Some(place);
        }
    }
    None
}

/// A route finder for links, which knows the node that covers each cell of a drawing.
pub(super) struct Router<'a> {
    area: Rect,
    places: &'a [Place],
    /// For each cell of the drawing, row by row, the position in `places` of the node that covers
    /// it.
    owners: Vec<Option<usize>>,
}

impl<'a> Router<'a> {
    pub(super) fn new(area: Rect, places: &'a [Place]) -> Self {
        let mut router = Self { area, places, owners: vec![None; area.area() as usize] };
        for (owner, place) in places.iter().enumerate() {
            for cell in place.label.intersection(area).positions() {
                let index = router.index(cell);
                router.owners[index] = Some(owner);
            }
        }
        router
    }

    fn index(&self, cell: Position) -> usize {
        usize::from(cell.y - self.area.y) * usize::from(self.area.width)
            + usize::from(cell.x - self.area.x)
    }

    /// Returns the route between two nodes that crosses the fewest others. It is the same in both
    /// directions.
    pub(super) fn route(&self, from: usize, to: usize) -> Route {
        if from > to {
            return self.route(to, from).reversed();
        }

        let straight = Route::straight(self.places[from].cell, self.places[to].cell);
        let mut best = (u32::MAX, straight);
        for bulge in BULGES {
            let route = Route::new(self.places[from].cell, self.places[to].cell, bulge);
            let cost = route.cells().map(|cell| self.cost(cell, [from, to])).sum();
            if cost < best.0 {
                best = (cost, route);
            }
            if cost == 0 {
                break;
            }
        }
        best.1
    }

    /// Returns whether any part of a route is left uncovered by the names and symbols of nodes.
    pub(super) fn is_visible(&self, route: &Route) -> bool {
        route
            .cells()
            .flatten()
            .any(|cell| self.area.contains(cell) && self.owners[self.index(cell)].is_none())
    }

    fn cost(&self, cell: Option<Position>, ends: [usize; 2]) -> u32 {
        let Some(cell) = cell.filter(|cell| self.area.contains(*cell)) else { return OUTSIDE_COST };
        match self.owners[self.index(cell)] {
            Some(owner) if ends.contains(&owner) => 0,
            Some(owner) if self.places[owner].cell == (cell.x, cell.y) => SYMBOL_COST,
            Some(_) => 1,
            None => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn places(cells: &[(u16, u16)]) -> Vec<Place> {
        cells.iter().map(|&(x, y)| Place { cell: (x, y), label: Rect::new(x, y, 4, 1) }).collect()
    }

    #[test]
    fn link_goes_around_a_node_between_its_ends() {
        for cells in
            [[(2, 0), (40, 0), (20, 0)], [(5, 0), (5, 8), (5, 4)], [(2, 0), (42, 8), (22, 4)]]
        {
            let places = places(&cells);
            let area = Rect::new(0, 0, 50, 9);
            let router = Router::new(area, &places);

            let route = router.route(0, 1);
            for cell in (0..=200).map(|step| route.cell(f64::from(step) / 200.0)) {
                assert!(
                    !cell.intersects(places[2].label) && cell.intersects(area),
                    "{cells:?}: {cell:?}"
                );
            }
            assert_eq!(router.route(1, 0).cell(0.25), route.cell(0.75));
            assert!(router.route(0, 2).is_straight());
        }
    }

    #[test]
    fn link_stays_straight_without_room_to_bend() {
        let places = places(&[(2, 0), (40, 0), (20, 0)]);
        assert!(Router::new(Rect::new(0, 0, 50, 1), &places).route(0, 1).is_straight());
    }
}
