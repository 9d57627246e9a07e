//! Names beside the nodes in the picture of paths. The selected node always has one, and the others
//! as far as there is room.

use super::Mark;
use crate::canvas::line_writer::width;
use crate::panels::topology::points::has_cursor;
use crate::state::{Hit, RenderContext};
use ratatui::layout::Rect;
use rumormill_scenario::preset::MentionTarget;

/// The number of screen cells needed per node for all nodes to be named.
const CELLS_FOR_NAME: usize = 24;

/// The priority with which a node gets one of the free places for names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Claim {
    /// The user or a story's note has picked the node, so its name may cover other nodes.
    Chosen,
    StandsOut,
    Ordinary,
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, marks: &[Mark<'_>]) {
    let max_names = area.area() as usize / CELLS_FOR_NAME;
    let has_room_for_all = marks.len() <= max_names;
    // In a crowded picture, a name can't avoid every node, so it avoids those that stand out.
    let avoided_nodes: Vec<_> = marks
        .iter()
        .filter(|mark| has_room_for_all || mark.stands_out)
        .map(|mark| mark.cell(area))
        .collect();

    let mut names: Vec<Rect> = Vec::new();
    for claim in [Claim::Chosen, Claim::StandsOut, Claim::Ordinary] {
        for mark in marks {
            let is_wanted = match claim {
                Claim::Chosen => true,
                Claim::StandsOut => has_room_for_all || names.len() < max_names / 4,
                Claim::Ordinary => has_room_for_all,
            };
            if !is_wanted || claim_of(ctx, mark) != claim {
                continue;
            }

            let mut clear_of_names = places(mark, area).filter(|place| is_free(*place, &names));
            let mut place = clear_of_names.clone().find(|place| is_free(*place, &avoided_nodes));
            if place.is_none() && claim == Claim::Chosen {
                place = clear_of_names.next();
            }
            if let Some(place) = place {
                draw_name(ctx, area, place, mark);
                names.push(place);
            }
        }
    }
}

fn claim_of(ctx: &RenderContext<'_>, mark: &Mark<'_>) -> Claim {
    let index = mark.node.index;
    let here = ctx.ui.here();
    let is_picked =
        has_cursor(ctx, mark.node) || here.link_to == Some(index) || here.marked.contains(&index);
    if is_picked || ctx.spotlight.names(&MentionTarget::Node(index)) {
        Claim::Chosen
    } else if mark.stands_out && ctx.poster.is_none() {
        Claim::StandsOut
    } else {
        Claim::Ordinary
    }
}

/// Returns the possible places for a node's name, which all touch the node, the best first.
fn places(mark: &Mark<'_>, area: Rect) -> impl Iterator<Item = Rect> + Clone + use<> {
    let cell = mark.cell(area);
    let columns = u16::try_from(width(&mark.node.name)).unwrap_or(u16::MAX);
    let right = Rect::new(cell.right(), cell.y, columns, 1);
    let left = Rect { x: cell.x.saturating_sub(columns), ..right };
    let above =
        Rect { x: cell.x.saturating_sub(columns / 2), y: cell.y.saturating_sub(1), ..right };
    let below = Rect { y: cell.bottom(), ..above };

    // Prefer the outer side, which is emptier because the paths come from the middle.
    let sides = if cell.x < area.x + area.width / 2 {
        [left, right, above, below]
    } else {
        [right, left, above, below]
    };
    sides
        .into_iter()
        .filter(move |place| place.intersection(area) == *place && !place.intersects(cell))
}

/// Returns whether a name at `place` would be clear of the `taken` areas. It must leave a gap to
/// other names, but may touch a node's single cell.
fn is_free(place: Rect, taken: &[Rect]) -> bool {
    let padded =
        Rect { x: place.x.saturating_sub(1), width: place.width.saturating_add(2), ..place };
    taken.iter().all(|other| !other.intersects(if other.width > 1 { padded } else { place }))
}

fn draw_name(ctx: &mut RenderContext<'_>, area: Rect, place: Rect, mark: &Mark<'_>) {
    let node = mark.node;
    let is_marked = ctx.ui.here().marked.contains(&node.index);
    let style = if is_marked { ctx.theme.accent.underlined() } else { ctx.name_style(&node.name) };
    let style = ctx.spot(&MentionTarget::Node(node.index), style);

    ctx.clear(place);
    ctx.line(place).put(&node.name, style);
    ctx.line(mark.cell(area)).put(mark.symbol, mark.style);
    if has_cursor(ctx, node) {
        ctx.highlight(place);
    }
    ctx.hit(place, Hit::Node(node.index));
}
