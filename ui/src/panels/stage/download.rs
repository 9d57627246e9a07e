//! How far a node is with the three steps of its download.

use super::frame;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::text::Line;
use ratatui::widgets::{LineGauge, Widget as _};
use rumormill_scenario::state::model::Node;
use rumormill_scenario::values::format;

/// Columns of a label.
const LABEL: usize = 11;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let (theme, sync) = (ctx.theme, &node.sync);
    let rate = sync.speed().map(|speed| format!("{} blocks/s", format::decimal(speed)));
    let note = ctx.join([rate, sync.eta.map(|eta| format!("{} left", format::duration(eta)))]);
    let inside = frame(ctx, area, &format!("Chain of {}", node.name), &note);
    if !node.is_running() {
        return ctx.placeholder(inside, &format!("{} isn't running yet", node.name));
    }
    // A node reports each new tip, but the other steps only now and then.
    let received = node.peers.iter().fold(0_u64, |sum, peer| sum.saturating_add(peer.received_blocks));
    let downloaded = sync.start.saturating_add(sync.downloaded.max(received)).clamp(node.height, sync.headers.max(node.height));
    let (headers, whole) = (sync.headers.max(downloaded), sync.target.max(sync.headers).max(downloaded));
    let total = format!(" of {}", format::exact(whole));
    // The count is as wide as the total.
    let numbers = 2 * width(&total) as u16 - 2;
    let steps =
        [("headers", headers, theme.link), ("downloaded", downloaded, theme.accent), ("validated", node.height, theme.ok)];
    let [filled, track] = ctx.glyphs.set.choose(["▆", "▁"], ["#", "."]);

    let spacing = if usize::from(inside.height) >= 2 * steps.len() { 2 } else { 1 };
    for (position, (label, count, style)) in steps.into_iter().enumerate() {
        let row = layout::row(inside, (position + 1) * spacing - 1).intersection(ctx.buf.area);
        let (gauge, rest) = layout::left(row, row.width.saturating_sub(numbers));
        LineGauge::default()
            .label(Line::styled(format!("{label:LABEL$}"), theme.text))
            .ratio(count.min(whole) as f64 / whole.max(1) as f64)
            .filled_symbol(filled)
            .filled_style(style)
            .unfilled_symbol(track)
            .unfilled_style(theme.border)
            .render(gauge, ctx.buf);
        ctx.line(rest).right(width(&total) - 2, &format::exact(count), theme.title).put(&total, theme.label);
    }
}
