//! The last rows of the table of peers: those that a node dials, has lost or has banned.

use super::peer_table::name_columns;
use crate::canvas::layout;
use crate::state::RenderContext;
use crate::state::peer_rows::{PeerRow, PeerStanding};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Absence, EndedBy, NodeSnapshot};
use rumormill_scenario::values::format;
use std::time::Duration;

/// Returns the status text of a peer that isn't connected, such as `dialing`, and the reason for it
/// if one is known.
pub(super) fn absence<'a>(
    ctx: &RenderContext<'_>,
    node: &'a NodeSnapshot,
    row: PeerRow<'a>,
) -> (String, Option<&'a str>) {
    let now = ctx.snapshot.clock.elapsed;
    if let Some(ban) = row.ban(node) {
        return (
            format!("banned for another {}", format::duration(ban.until.saturating_sub(now))),
            Some(ban.reason.short()),
        );
    }
    let PeerRow::Absent(peer) = row else { return (String::new(), None) };
    match &peer.absence {
        _ if peer.has_banned_node() && ctx.ui.viewpoint().is_single() => (
            format!("banned you, gone for {}", format::duration(now.saturating_sub(peer.since))),
            None,
        ),
        Absence::Dialing => ("dialing".to_owned(), None),
        Absence::Refused(reason) => ("not reached".to_owned(), Some(reason)),
        Absence::Left(reason) => {
            let verb = peer.ended_by.unwrap_or(EndedBy::Network).verb();
            (
                format!("{verb} {} ago", format::duration(now.saturating_sub(peer.since))),
                Some(reason),
            )
        }
    }
}

/// Returns when the node will redial an absent peer, as in `in 12 s`.
pub(super) fn next_attempt(
    ctx: &RenderContext<'_>,
    node: &NodeSnapshot,
    row: PeerRow<'_>,
) -> Option<String> {
    let PeerRow::Absent(peer) = row else { return None };
    let wait = peer.next_attempt?.saturating_sub(ctx.snapshot.clock.elapsed);
    (!wait.is_zero() && row.ban(node).is_none())
        .then(|| format!("in {}", format::duration(wait.max(Duration::from_secs(1)))))
}

/// Returns the symbol and the style for the row of a peer that isn't connected.
pub(super) fn marks(
    ctx: &RenderContext<'_>,
    node: &NodeSnapshot,
    row: PeerRow<'_>,
) -> (&'static str, Style) {
    match row.standing(ctx.snapshot, node) {
        PeerStanding::Banned => (ctx.glyphs.down, ctx.theme.bad),
        PeerStanding::Lost => (ctx.glyphs.down, ctx.theme.warn),
        _ => (ctx.glyphs.external_peer, ctx.theme.label),
    }
}

pub(super) fn draw_row(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: &NodeSnapshot,
    row: PeerRow<'_>,
) {
    let (symbol, style) = marks(ctx, node, row);
    let (mut text, reason) = absence(ctx, node, row);
    if let Some(next) = next_attempt(ctx, node, row) {
        text = format!("{text}, next attempt {next}");
    }
    // The reason comes last, because it may be too long for the row.
    if let Some(reason) = reason {
        text = format!("{text}: {reason}");
    }
    ctx.line(layout::inset(area))
        .left(2, symbol, style)
        .left(name_columns(node) - 3, row.name(), style)
        .skip(1)
        .put(&text, style);
}
