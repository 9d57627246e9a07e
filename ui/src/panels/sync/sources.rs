//! The peers that send a node its blocks.

use crate::canvas::layout;
use crate::panels::peers::order::{Rank, SortValue};
use crate::panels::peers::peer_table::{Peers, name_columns};
use crate::panels::peers::{join_hints, peer_details};
use crate::panels::traffic::bandwidth;
use crate::state::RenderContext;
use crate::state::peer_rows::PeerRow;
use crate::widgets::table::{Cell, Column, SortKey};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{NodeSnapshot, Peer};
use rumormill_scenario::values::format;
use std::time::Duration;

const SORT_KEYS: [SortKey<SortValue>; 8] = [
    (0, "arrival", |_| Rank::Number(0.0)),
    (0, "name", |peer| Rank::of_text(&peer.name)),
    (1, "blocks", |peer| Rank::Number(peer.received_blocks as f64)),
    (3, "in/s", |peer| Rank::Number(peer.rate.0 as f64)),
    (5, "window", |peer| Rank::Number(f64::from(peer.requested_blocks.0))),
    (6, "blocks/s", |peer| Rank::Number(peer.blocks_per_second)),
    (7, "height", |peer| Rank::Number(peer.height as f64)),
    (8, "ping", |peer| Rank::Number(peer.rtt.map_or(-1.0, |rtt| rtt.as_secs_f64()))),
];

/// The titles of the columns that can be hidden.
const TITLES: &[&str] =
    &["blocks", "in/s", "window", "blocks/s", "height", "ping", "last request", "last received"];

/// The index of the column with the bar for the blocks that a peer has sent.
const BAR: usize = 2;
/// The maximum width of the bar for the blocks that a peer has sent.
const MAX_BAR: usize = 25;
/// How long validation must have waited for a peer's block before the peer is called slow.
const SLOW: Duration = Duration::from_secs(3);

pub(crate) fn table() -> Peers {
    Peers::new("downloads", TITLES, &SORT_KEYS, is_source)
}

fn is_source(node: &NodeSnapshot, row: PeerRow<'_>) -> bool {
    let is_asked =
        |peer: &Peer| peer.requested_blocks.0 > 0 || node.sync.from.as_ref() == Some(&peer.name);
    row.connected().is_some_and(|peer| peer.received_blocks > 0 || is_asked(peer))
}

pub(crate) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: &NodeSnapshot,
    table: &mut Peers,
) {
    let details = ctx.snapshot.sync_details.get(&node.index);
    let period = if node.download().is_some() {
        "of this download"
    } else if details.is_some_and(|details| details.last.is_some()) {
        "of the last catch-up"
    } else {
        "since connected"
    };
    let note = ctx.join([Some(period.to_owned())].into_iter().chain(table.choices(ctx)));
    let inside = ctx.frame(area, "Sources", &note);
    if node.peers.is_empty() {
        join_hints::draw(ctx, inside, node, 0);
        return;
    }

    let sources = PeerRow::all(node).into_iter().filter(|row| is_source(node, *row)).count();
    if sources == 0 {
        return ctx.placeholder(inside, "no connected peer has sent a block");
    }

    let others = node.peers.iter().filter(|peer| peer.is_ready).count().saturating_sub(sources);
    let has_room = others > 0 && usize::from(inside.height) > sources + 1;
    let (list, last_row) = layout::bottom(inside, u16::from(has_room));
    table.draw_rows(ctx, list, node, cells(node), stretch);
    ctx.placeholder(
        last_row,
        &format!(
            "{} sent no block",
            format::plural(others as u64, "other peer has", "other peers have")
        ),
    );
}

/// Returns the remark for a download source, and whether it is a warning: `slow` if it holds up the
/// download, or `headers` if it is asked for those.
fn remark(ctx: &RenderContext<'_>, node: &NodeSnapshot, peer: &Peer) -> (&'static str, bool) {
    let awaited =
        ctx.ui.snapshot.sync_details.get(&node.index).and_then(|details| details.awaited.as_ref());
    let is_late = |at: Duration| ctx.snapshot.clock.elapsed.saturating_sub(at) >= SLOW;
    if awaited.is_some_and(|block| block.from == peer.name && is_late(block.requested_at)) {
        ("  slow", true)
    } else if node.sync.from.as_ref() == Some(&peer.name) {
        ("  headers", false)
    } else {
        ("", false)
    }
}

/// Returns a function that builds a peer's cells in the table of download sources. The columns are
/// wide enough for all peers.
fn cells<'a>(
    node: &'a NodeSnapshot,
) -> impl Fn(&RenderContext<'_>, &'a Peer, &[Column]) -> [Cell<'a>; 11] {
    let names = name_columns(node);
    let heights = peer_details::height_columns(node);
    let most = node.peers.iter().map(|peer| peer.received_blocks).max().unwrap_or(0);
    let is_downloading = node.download().is_some();
    let when_downloading = move |columns| if is_downloading { columns } else { 0 };

    move |ctx, peer, _| {
        let theme = ctx.theme;
        let color = ctx.name_style(&peer.name);
        let trouble = ctx.snapshot.peer_trouble(node, peer);
        let symbol = if trouble.is_some() {
            (ctx.glyphs.lagging, theme.warn)
        } else {
            (ctx.glyphs.ok, color)
        };
        let (remark, is_warning) = remark(ctx, node, peer);
        let (requested, window) = peer.requested_blocks;
        let (ping, ping_style) = peer_details::ping(theme, peer);
        let item = |item: &Option<String>| format!("  {}", item.as_deref().unwrap_or_default());
        [
            Column::text(0, "  peer", names).marked(symbol, &peer.name, color.bold()),
            Column::number(0, "blocks", 7).cell(format::exact(peer.received_blocks), theme.text),
            Column::number(3, "", 11).bar(peer.received_blocks as f64, most as f64, color),
            Column::number(1, "in/s", when_downloading(format::BYTES_WIDTH + 2))
                .cell(bandwidth::rate(node, peer.rate.0), theme.text),
            Column::text(2, "  remark", when_downloading(10))
                .untitled()
                .cell(remark, if is_warning { theme.warn } else { theme.label }),
            Column::number(8, "window", when_downloading(8))
                .cell(format!("{requested}/{window}"), theme.text),
            Column::number(8, "blocks/s", when_downloading(10))
                .cell(peer.speed().map(format::decimal).unwrap_or_default(), theme.text),
            Column::number(4, "height", heights + 1)
                .cell(peer_details::height(ctx, peer), peer_details::height_style(theme, trouble)),
            Column::number(5, "ping", format::MILLIS_WIDTH + 2).cell(ping, ping_style),
            Column::text(9, "  last request", when_downloading(23))
                .cell(item(&peer.last_request), theme.text),
            Column::text(8, "  last received", 25).cell(item(&peer.last_received), theme.text),
        ]
    }
}

fn stretch(columns: &mut [Column; 11], free: usize) {
    if columns[BAR].width > 0 {
        columns[BAR].width = (columns[BAR].width + free).min(MAX_BAR);
    }
}
