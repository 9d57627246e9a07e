//! How far a node is with the three steps of its download.

use super::{bars, frame};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Node;
use rumormill_scenario::values::format;

/// Columns of a label.
const LABEL: usize = 12;

/// The rows that the panel needs with its frame.
pub(super) const ROWS: u16 = 9;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let (theme, sync) = (ctx.theme, &node.sync);
    let rate = (sync.blocks_per_second > 0.0).then(|| format!("{} blocks/s", format::decimal(sync.blocks_per_second)));
    let note = ctx.join([rate, sync.eta.map(|eta| format!("{} left", format::duration(eta)))]);
    let inside = frame(ctx, area, &format!("Chain of {}", node.name), &note);
    if !node.is_running() {
        return ctx.placeholder(inside, &format!("{} does not run yet", node.name));
    }
    // A node reports each new tip, but the other steps only now and then.
    let received = node.peers.iter().fold(0_u64, |sum, peer| sum.saturating_add(peer.received_blocks));
    let downloaded = sync.start.saturating_add(sync.downloaded.max(received)).clamp(node.height, sync.headers.max(node.height));
    let (headers, whole) = (sync.headers.max(downloaded), sync.target.max(sync.headers).max(downloaded));
    let total = format!(" of {}", format::exact(whole));
    let columns = usize::from(inside.width).saturating_sub(LABEL + 2 * width(&total) - 2);
    let steps =
        [("headers", headers, theme.link), ("downloaded", downloaded, theme.accent), ("validated", node.height, theme.ok)];
    let step = 1 + usize::from(inside.height >= 6);
    for (row, (label, count, style)) in steps.into_iter().enumerate() {
        let (cells, track) = (bars::filled(ctx, count, whole, columns), ctx.glyphs.set.choose("▁", "."));
        let mut writer = ctx.line(layout::row(inside, (row + 1) * step - 1));
        writer
            .left(LABEL, label, theme.text)
            .put(&cells, style)
            .put(&track.repeat(columns.saturating_sub(width(&cells))), theme.border);
        writer.right(width(&total) - 2, &format::exact(count), theme.title).put(&total, theme.label);
    }
}
