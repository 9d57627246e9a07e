//! The words on a graph besides the names: on its links, where a ban has ended one, and beside the
//! nodes that the user has set to work.
//!
//! Whatever finds no free place is left out.

use super::links::{DrawnLink, Kind, MAX_LABELS};
use super::places::Place;
use super::routes::{self, Route, Router};
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{FaultKind, Snapshot};

/// The distance in columns that a link's label keeps from the name of an unrelated node, in
/// addition to the usual gap.
const CLEARANCE: u16 = 2;

/// The graph's area and the parts of it that are occupied, for finding free places for labels.
struct Board<'a> {
    area: Rect,
    places: &'a [Place],
    taken: Vec<Rect>,
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    links: &[DrawnLink],
    places: &[Place],
    router: &Router<'_>,
) {
    let theme = ctx.theme;
    let mut board = Board { area, places, taken: places.iter().map(|place| place.label).collect() };

    if ctx.poster.is_none() {
        for (from, to) in bans(ctx.snapshot) {
            board.put_on(ctx, &router.route(from, to), &[to], "banned", theme.bad);
        }
        for (position, text, style) in tags(ctx) {
            board.put_beside(ctx, places[position].label, &text, style);
        }
    }

    for link in links {
        let Some(label) = &link.label else { continue };
        let is_of_fault = matches!(link.kind.unselected(), Kind::Cut | Kind::Impaired);
        let style = if is_of_fault { link.kind.style(ctx) } else { theme.text };
        let (from, to) = link.ends;
        board.put_on(ctx, &router.route(from, to), &[from, to], label, style);
    }
}

/// Returns the pairs of node positions in which the first has banned the second, or none if there
/// are too many to label. Two nodes that have banned each other are listed once.
fn bans(snapshot: &Snapshot) -> Vec<(usize, usize)> {
    let mut pairs = Vec::new();
    for (judge, node) in snapshot.nodes.iter().enumerate().filter(|(_, node)| node.is_running()) {
        for ban in &node.bans {
            if let Some(banned) = snapshot.nodes.iter().position(|other| other.id == ban.id)
                && !pairs.contains(&(banned, judge))
            {
                pairs.push((judge, banned));
            }
        }
    }
    if pairs.len() > MAX_LABELS { Vec::new() } else { pairs }
}

/// Returns a tag for each node that is carrying out a user's action: the node's position, a text
/// that says what it does, and a style.
fn tags(ctx: &RenderContext<'_>) -> Vec<(usize, String, Style)> {
    let snapshot = ctx.snapshot;
    let mut tags = Vec::new();
    for (position, node) in snapshot.nodes.iter().enumerate() {
        if let Some(behavior) = &node.adversary
            && snapshot.active_fault(FaultKind::Other, node.index).is_some()
        {
            tags.push((position, behavior.clone(), ctx.theme.bad));
        }
    }

    if let Some(progress) = &ctx.ui.changes.tracker.progress
        && let Some((node, text)) = &progress.tag
        && let Some(position) = snapshot.position(*node)
    {
        tags.push((position, text.clone(), ctx.theme.busy));
    }
    tags
}

impl Board<'_> {
    /// Draws a label at a free place along a route. A label right beside a name reads as a remark
    /// on that node, so it keeps away from all nodes but those that it is `about`.
    fn put_on(
        &mut self,
        ctx: &mut RenderContext<'_>,
        route: &Route,
        about: &[usize],
        text: &str,
        style: Style,
    ) {
        let mut avoided = self.taken.clone();
        for (position, Place { label, .. }) in self.places.iter().enumerate() {
            if !about.contains(&position) {
                avoided.push(Rect {
                    x: label.x.saturating_sub(CLEARANCE),
                    width: label.width + 2 * CLEARANCE,
                    ..*label
                });
            }
        }

        if let Some(place) = routes::label_place(route, width(text) as u16, self.area, &avoided) {
            self.put(ctx, place, text, style);
        }
    }

    /// Draws a label at a free place beside a node's name, preferring the side that faces away from
    /// the middle, where the links are.
    fn put_beside(&mut self, ctx: &mut RenderContext<'_>, name: Rect, text: &str, style: Style) {
        let columns = width(text) as u16;
        let centered = (name.x + name.width / 2).saturating_sub(columns / 2);
        let x = centered.min(self.area.right().saturating_sub(columns)).max(self.area.x);

        let right = (name.right() + 1, name.y);
        let left = (name.x.saturating_sub(columns + 1), name.y);
        let [outer, inner] =
            if name.x >= self.area.x + self.area.width / 2 { [right, left] } else { [left, right] };
        for (x, y) in [outer, (x, name.y + 1), (x, name.y.saturating_sub(1)), inner] {
            let place = Rect::new(x, y, columns, 1);
            if place.intersection(self.area) == place
                && self.taken.iter().all(|other| !other.intersects(place))
            {
                return self.put(ctx, place, text, style);
            }
        }
    }

    fn put(&mut self, ctx: &mut RenderContext<'_>, place: Rect, text: &str, style: Style) {
        ctx.line(place).put(text, style);
        self.taken.push(place);
    }
}
