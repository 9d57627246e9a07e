//! The chart of how many blocks a node has been behind in the last minutes.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::{RenderContext, UiState};
use crate::widgets::area_chart::{self, Side};
use ratatui::layout::Rect;
use rumormill_scenario::state::limits::LAG_HISTORY;
use rumormill_scenario::state::model::NodeSnapshot;
use rumormill_scenario::values::format;

/// The lowest full-scale value of a lag chart, in blocks, so that two late blocks don't look like a
/// long download.
pub(super) const MIN_SCALE: u64 = 10;

/// Returns a node's highest lag in blocks for each column of a chart, oldest first. Columns from
/// before the node was seen are left out.
pub(super) fn along_time_axis(
    ctx: &RenderContext<'_>,
    node: &NodeSnapshot,
    columns: u32,
) -> Vec<u64> {
    let Some(details) = ctx.ui.snapshot.sync_details.get(&node.index) else { return Vec::new() };
    let before_now = |columns_back: u32| {
        ctx.snapshot.clock.elapsed.checked_sub(LAG_HISTORY * columns_back / columns)
    };
    let highest = |from_right: u32| {
        details.highest_lag(before_now(from_right + 1).unwrap_or_default(), before_now(from_right)?)
    };
    (0..columns).rev().filter_map(highest).collect()
}

/// Returns whether the selected node has lagged recently, so that its chart would show more than a
/// flat line.
pub(crate) fn has_lagged(ui: &UiState) -> bool {
    let now = ui.snapshot.clock.elapsed;
    let highest = ui
        .snapshot
        .sync_details
        .get(&ui.node)
        .and_then(|details| details.highest_lag(now.saturating_sub(LAG_HISTORY), now));
    highest.is_some_and(|lag| lag > 0)
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
    let theme = ctx.theme;
    let title = if ctx.ui.viewpoint().is_single() {
        "Blocks behind".to_owned()
    } else {
        format!("How far {} is behind", node.name)
    };
    let now = node.is_running().then(|| format!("now {}", format::exact(node.missing_blocks())));
    let note = ctx.join([now, Some(format!("last {} minutes", LAG_HISTORY.as_secs() / 60))]);
    let inside = layout::inset(ctx.frame(area, &title, &note));

    let highest = along_time_axis(ctx, node, 1).pop().unwrap_or(0);
    let scale = highest.max(MIN_SCALE);
    let top = format::exact(scale);
    let (axis, chart) = layout::left(inside, width(&top) as u16 + 1);
    ctx.line(layout::bottom(axis, 1).1).right(width(&top), "0", theme.label);
    ctx.line(axis).put(&top, theme.label);

    let values = along_time_axis(ctx, node, chart.width.into());
    area_chart::draw(ctx, chart, &values, scale, Side::Above, theme.busy);
}
