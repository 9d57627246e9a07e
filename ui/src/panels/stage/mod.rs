//! The stage of a preset: its note, and up to three large panels. This file arranges them, and `head` has what is above them.

mod bars;
mod block;
mod chain;
mod curve;
mod digits;
mod download;
mod figures;
pub(crate) mod head;
mod mempool;
mod peers;
mod wave;

use super::sequence::conversation;
use super::topology::Topology;
use crate::canvas::layout::{self, Size};
use crate::state::RenderContext;
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::preset::{Stage, StagePanel};
use rumormill_scenario::state::model::{AccountId, Node};

/// The least width for two panels side by side.
const SIDE_BY_SIDE: u16 = 80;
/// A panel with fewer rows shows too little, and is left out.
const MIN_ROWS: u16 = 6;
/// The same for a panel that has the whole width.
const STACKED_ROWS: u16 = 8;

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) {
    ctx.active = false;
    for (panel, area) in arrange(stage, area) {
        match panel {
            StagePanel::Network if Topology::can_show_links(ctx.snapshot) => Topology::default().draw(ctx, area),
            StagePanel::Network => wave::draw(ctx, area),
            StagePanel::Chain => chain::draw(ctx, area, stage),
            StagePanel::Figures { title, show } => figures::draw(ctx, area, stage, title.as_deref(), show),
            StagePanel::Curve { figure, beside } => curve::draw(ctx, area, stage, *figure, *beside),
            StagePanel::Mempool => mempool::draw(ctx, area),
            StagePanel::Peers => subject(ctx, stage).into_iter().for_each(|node| peers::draw(ctx, area, node)),
            StagePanel::Download => subject(ctx, stage).into_iter().for_each(|node| download::draw(ctx, area, node)),
            StagePanel::Block { mark } => block::draw(ctx, area, *mark),
            StagePanel::Conversation { node, peer } => conversation::draw_on_stage(ctx, area, *node, *peer),
            _ => {}
        }
    }
}

/// The last panel has the whole width, below the others. A small screen leaves out the first ones.
fn arrange(stage: &Stage, area: Rect) -> Vec<(&StagePanel, Rect)> {
    let is_wide =
        |panel: &StagePanel| matches!(panel, StagePanel::Chain | StagePanel::Download | StagePanel::Conversation { .. });
    let beside = |left, right, area: Rect| {
        let percent = match (left, right) {
            (&StagePanel::Figures { .. }, _) => 36,
            (_, &StagePanel::Figures { .. }) => 64,
            _ => 50,
        };
        let (first, second) = layout::left(area, layout::share(area.width, percent));
        vec![(left, first), (right, second)]
    };
    let lowest = |panel: &StagePanel, rows: u16| match panel {
        // Smaller cards are better than no other panel.
        StagePanel::Chain => chain::rows(stage).min(rows * 3 / 5).min(rows.saturating_sub(STACKED_ROWS).max(STACKED_ROWS)),
        StagePanel::Download => download::ROWS.min(rows / 2),
        StagePanel::Conversation { .. } => rows * 3 / 4,
        _ => rows / 2,
    };
    let panels = &stage.panels[..stage.panels.len().min(3)];
    match panels {
        [left, right] if area.width >= SIDE_BY_SIDE && !is_wide(left) && !is_wide(right) => beside(left, right, area),
        [left, right, last] if area.width >= SIDE_BY_SIDE && area.height >= 3 * MIN_ROWS => {
            let (upper, lower) = layout::bottom(area, lowest(last, area.height));
            [beside(left, right, upper), vec![(last, lower)]].concat()
        }
        [] => Vec::new(),
        [others @ .., last] => {
            let rows = lowest(last, area.height);
            let others = &others[others.len().saturating_sub(((area.height - rows) / STACKED_ROWS).into())..];
            let (mut upper, lower) = layout::bottom(area, if others.is_empty() { area.height } else { rows });
            let mut areas = vec![(last, lower)];
            for (panel, left) in others.iter().zip((1..=others.len() as u16).rev()) {
                let own;
                (own, upper) = layout::top(upper, upper.height / left);
                areas.push((panel, own));
            }
            areas
        }
    }
}

/// The node that the story is about.
fn subject<'a>(ctx: &RenderContext<'a>, stage: &Stage) -> Option<&'a Node> {
    ctx.snapshot.node(stage.subject.unwrap_or(0))
}

/// Whether the preset has given a node a name, or it spends coins twice. Its payments are a part of the story.
fn is_named(node: &Node) -> bool {
    node.spends_twice() || !node.is_numbered()
}

/// The node of an account, if it [`is_named`].
fn named<'a>(ctx: &RenderContext<'a>, account: &AccountId) -> Option<&'a Node> {
    let id = account.to_string();
    ctx.snapshot.nodes.iter().find(|node| node.id == id).filter(|node| is_named(node))
}

/// Draws a frame, and returns the area inside with a margin, as far as there is room for one.
fn frame(ctx: &mut RenderContext<'_>, area: Rect, title: &str, note: &str) -> Rect {
    let inside = ctx.frame(area, title, note);
    let columns = if Size::of(ctx.buf.area) == Size::Full { 2 } else { 1 };
    layout::top(inside, u16::from(inside.height > 11)).1.inner(Margin::new(columns, 0))
}
