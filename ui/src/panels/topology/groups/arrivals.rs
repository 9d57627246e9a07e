//! The last block's route through the groups, shown while a note says how long a typical block
//! takes to propagate.

use super::boxes::Group;
use super::{Boxes, Line, draw_arrowhead, draw_solid, route};
use crate::canvas::layout;
use crate::panels::topology::legend;
use crate::panels::topology::links::{self, Kind};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{MentionTarget, StageFigure};
use rumormill_scenario::state::model::{Hop, RelayTrace};
use rumormill_scenario::values::format;

/// Returns the latest block to spread, if the story's current note mentions the propagation time.
pub(super) fn timed_block<'a>(ctx: &RenderContext<'a>) -> Option<&'a RelayTrace> {
    if !ctx.spotlight.names(&MentionTarget::Figure(StageFigure::Number(Figure::Propagation))) {
        return None;
    }
    ctx.ui.spread.latest()
}

/// Draws an arrow for the link over which the block first entered each group. Returns how many
/// there are.
pub(super) fn draw_route(ctx: &mut RenderContext<'_>, boxes: &Boxes, block: &RelayTrace) -> usize {
    let mut arrows = Vec::new();
    for (position, group) in boxes.groups.iter().enumerate() {
        let first = hops_of(ctx, group, block).into_iter().min_by_key(|hop| hop.after);
        let Some(sender) = first.and_then(|hop| ctx.snapshot.position(hop.from?)) else { continue };
        let groups = (boxes.group_of[sender], position);
        if groups.0 != groups.1
            && let Some(route) = route(boxes, groups)
        {
            arrows.push(Line {
                groups,
                route,
                kind: Kind::Named,
                label: (Rect::ZERO, String::new()),
            });
        }
    }

    let routes: Vec<_> = arrows.iter().map(|arrow| (arrow.route, arrow.kind)).collect();
    links::draw(ctx, boxes.area, &routes);
    for arrow in &arrows {
        if arrow.is_axis_aligned() {
            draw_solid(ctx, arrow);
        }
        draw_arrowhead(ctx, arrow, arrow.groups.1);
    }
    arrows.len()
}

/// Writes into the lower border of a group's box when all its nodes had the block, or that one of
/// them mined it.
pub(super) fn draw_time(ctx: &mut RenderContext<'_>, group: &Group, block: &RelayTrace) {
    let hops = hops_of(ctx, group, block);
    let text = match hops.iter().map(|hop| hop.after).max() {
        _ if hops.iter().any(|hop| hop.from.is_none()) => "miner".to_owned(),
        Some(after) if hops.len() == group.members.len() => format::millis(after),
        _ if ctx.ui.spread.untraced() > 0 => "unknown".to_owned(),
        _ => "not yet".to_owned(),
    };
    let text = format!(" {} {text} ", ctx.glyphs.message);
    let style = ctx.theme.title;
    ctx.line(layout::bottom(layout::inset(group.frame), 1).1).put(&text, style);
}

pub(super) fn draw_legend(ctx: &mut RenderContext<'_>, row: Rect) {
    let style = ctx.theme.title;
    let route = (ctx.glyphs.set.choose("▶", ">"), style, "last block's route".to_owned());
    let time = (ctx.glyphs.message, style, "when a whole box had it".to_owned());
    legend::draw_entries(ctx, row, &[route, time]);
}

fn hops_of<'a>(ctx: &RenderContext<'_>, group: &Group, block: &'a RelayTrace) -> Vec<&'a Hop> {
    let nodes = group.members.iter().filter_map(|member| ctx.snapshot.nodes.get(*member));
    nodes.filter_map(|node| block.hops.iter().find(|hop| hop.node == node.index)).collect()
}
