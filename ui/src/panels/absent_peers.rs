//! The rows below the table of peers: those that a node dials, and those that left.

use crate::app::state::RenderContext;
use crate::widgets::layout;
use crate::widgets::line_writer::width;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Absence, Node};
use rumormill_scenario::values::format;
use std::time::Duration;

/// Draws as many as fit.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let (theme, now) = (ctx.theme, ctx.snapshot.clock.elapsed);
    let names = node.absent_peers.iter().map(|peer| &peer.name).chain(node.peers.iter().map(|peer| &peer.name));
    let names = names.map(|name| width(name)).max().unwrap_or(0).max(4) + 1;
    for (row, peer) in node.absent_peers.iter().enumerate() {
        let ban = node.bans.iter().find(|ban| Some(&ban.id) == peer.id.as_ref());
        let (state, reason, style) = match (ban, &peer.absence) {
            (Some(ban), _) => {
                (format!("banned, {} left", format::duration(ban.until.saturating_sub(now))), Some(&ban.reason), theme.bad)
            }
            (_, Absence::Dialing) => ("dialing".to_owned(), None, theme.busy),
            (_, Absence::Refused(reason)) => ("not reached".to_owned(), Some(reason), theme.warn),
            (_, Absence::Left(reason)) => {
                (format!("left {} ago", format::duration(now.saturating_sub(peer.since))), Some(reason), theme.warn)
            }
        };
        let mut writer = ctx.line(layout::row(area, row));
        writer.skip(2).left(names, &peer.name, theme.label).put(&state, style);
        // The reason comes last, because it may be too long for the row.
        if let Some(at) = peer.next_attempt.filter(|at| *at > now && ban.is_none()) {
            writer.put(&format!(", next attempt in {}", format::duration((at - now).max(Duration::from_secs(1)))), theme.label);
        }
        if let Some(reason) = reason {
            writer.put(": ", theme.label).put(reason, theme.text);
        }
    }
}
