//! The stage of a preset: its note, and up to three large panels. `arrangement` places them, and
//! `head` has what is above them.
//!
//! A panel first computes its geometry from its data and its area, and then draws it.

mod arrangement;
mod bars;
mod block;
mod chain;
mod comparison;
mod conversation;
mod curve;
mod digits;
mod download;
mod figures;
mod hash;
pub(super) mod head;
mod link_diagram;
mod mempool;
mod mining;
pub(super) mod missing_mentions;
mod peers;
mod phrase;
mod punch;
mod streams;
mod tamper;

use super::StageState;
use crate::canvas::layout::{self, Size};
use crate::panels::topology::Topology;
use crate::state::RenderContext;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Style;
use rumormill_scenario::preset::{MentionTarget, Stage, StagePanel};
use rumormill_scenario::state::model::{AccountId, NodeSnapshot};

/// The inner height of a panel's frame, in rows, from which its first row is left empty as a
/// margin.
const ROOM_FOR_MARGIN: u16 = 12;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, state: &StageState) {
    ctx.active = false;
    if let Some(comparison) = &stage.comparison {
        return comparison::draw(ctx, area, stage, comparison);
    }

    for (panel, area) in arrangement::arrange(stage, area, Size::of(ctx.buf.area)) {
        draw_panel(ctx, area, stage, state, &panel);
    }
}

fn draw_panel(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    stage: &Stage,
    state: &StageState,
    panel: &StagePanel,
) {
    match panel {
        StagePanel::Network => Topology::default().draw(ctx, area),
        StagePanel::Chain => chain::draw(ctx, area, stage),
        StagePanel::Figures { title, show } => {
            figures::draw(ctx, area, stage, title.as_deref(), show)
        }
        StagePanel::Curve { figure, beside } => curve::draw(ctx, area, stage, *figure, *beside),
        StagePanel::Mempool => mempool::draw(ctx, area, stage),
        StagePanel::Peers if let Some(node) = subject(ctx, stage) => {
            peers::draw(ctx, area, stage, node)
        }
        StagePanel::Download if let Some(node) = subject(ctx, stage) => {
            download::draw(ctx, area, node)
        }
        StagePanel::Block { mark } => block::draw(ctx, area, stage, *mark),
        StagePanel::Conversation { node, peer } => {
            conversation::draw(ctx, area, stage, *node, *peer)
        }
        StagePanel::Punch { until } => punch::draw(ctx, area, stage.punch.as_deref(), *until),
        StagePanel::Streams => streams::draw(ctx, area, stage),
        StagePanel::Tamper => tamper::draw(ctx, area, state.shown_copy(ctx.ui)),
        StagePanel::Hash { zeros } => hash::draw(ctx, area, &state.hashed, *zeros),
        _ => {}
    }
}

/// Returns the node that the story is about, which is node 0 by default.
fn subject<'a>(ctx: &RenderContext<'a>, stage: &Stage) -> Option<&'a NodeSnapshot> {
    ctx.snapshot.node(stage.subject.unwrap_or(0))
}

/// Returns whether a node is a character in the story, whose payments are shown: the preset has
/// given it a name, or it double-spends.
fn is_named(node: &NodeSnapshot) -> bool {
    node.spends_twice() || !node.is_numbered()
}

/// Returns the node that owns an account, if it's a character in the story (see [`is_named`]).
fn named<'a>(ctx: &RenderContext<'a>, account: &AccountId) -> Option<&'a NodeSnapshot> {
    let id = account.to_string();
    ctx.snapshot.nodes.iter().find(|node| node.id == id).filter(|node| is_named(node))
}

/// Draws a panel's frame, and returns the area inside it, less a margin if there is room for one.
fn frame(ctx: &mut RenderContext<'_>, area: Rect, title: &str, note: &str) -> Rect {
    let inside = ctx.frame(area, title, note);
    let columns = if Size::of(ctx.buf.area) == Size::Full { 2 } else { 1 };
    layout::top(inside, u16::from(inside.height >= ROOM_FOR_MARGIN))
        .1
        .inner(Margin::new(columns, 0))
}

/// Highlights cells that are already drawn if the slide's note mentions their subject. This is
/// needed for a frame's title, which has no style of its own.
fn spot_cells(ctx: &mut RenderContext<'_>, cells: Rect, subject: &MentionTarget) {
    if !cells.is_empty() {
        let style = ctx.spot(subject, Style::new());
        ctx.buf.set_style(cells.intersection(ctx.buf.area), style);
    }
}
