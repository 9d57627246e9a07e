//! The blocks that a node downloads: a map of their states, and the columns for the peers that send them.

use super::peer_details;
use super::peer_table::{SortValue, name_columns};
use crate::canvas::layout;
use crate::canvas::line_writer::{LineWriter, width};
use crate::state::RenderContext;
use crate::style::glyphs::Glyphs;
use crate::style::theme::Theme;
use crate::widgets::table::{Cell, Column, SortKey};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{DownloadState, Node, Peer};
use rumormill_scenario::values::format;

/// With more blocks for each symbol, the map of a whole download would not show those that are requested.
const MAX_SCALE: u64 = 10;

/// The state of a symbol on the map.
#[derive(Clone, Copy)]
enum BlockState {
    Validated,
    Downloaded,
    Requested,
    Missing,
}

impl BlockState {
    const ALL: [Self; 4] = [Self::Validated, Self::Downloaded, Self::Requested, Self::Missing];

    /// The state of the blocks from `first` to `last` together. Blocks that are being downloaded matter most, because there are
    /// few of them.
    fn of(node: &Node, first: u64, last: u64) -> Self {
        // The ranges may be older than the tip.
        let (ranges, first) = (&node.sync.ranges, first.max(node.height.saturating_add(1)));
        if first > last {
            return Self::Validated;
        }
        let (mut requested, mut downloaded) = (0_u64, 0_u64);
        let start = ranges.partition_point(|range| range.last < first);
        for range in ranges[start..].iter().take_while(|range| range.first <= last) {
            let sum = if range.state == DownloadState::Requested { &mut requested } else { &mut downloaded };
            *sum = sum.saturating_add(range.last.min(last).saturating_sub(range.first.max(first))).saturating_add(1);
        }
        match (requested, downloaded) {
            (0, 0) => Self::Missing,
            _ if downloaded > requested => Self::Downloaded,
            _ => Self::Requested,
        }
    }

    fn label(self, glyphs: &Glyphs, theme: &Theme) -> (&'static str, &'static str, Style) {
        let choose = |unicode, ascii| glyphs.set.choose(unicode, ascii);
        match self {
            Self::Validated => (choose("■", "#"), "validated", theme.ok),
            Self::Downloaded => (choose("▣", "+"), "downloaded", theme.busy),
            Self::Requested => (choose("□", "-"), "requested", theme.text),
            Self::Missing => (choose("·", "."), "missing", theme.label),
        }
    }
}

/// Writes a symbol for the blocks from `first` to `last`.
fn put_blocks(writer: &mut LineWriter<'_>, theme: &Theme, node: &Node, first: u64, last: u64) {
    let (symbol, _, style) = BlockState::of(node, first, last).label(writer.glyphs, theme);
    writer.put(symbol, style);
}

/// Draws all blocks of the synchronization in one row, and those above the tip enlarged below it.
pub(crate) fn map(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let (theme, sync) = (ctx.theme, &node.sync);
    let rate = sync.speed().map(|speed| format!("{} blocks/s", format::decimal(speed)));
    let note = ctx.join([rate, sync.eta.map(|eta| format!("{} left", format::duration(eta)))]);
    let inside = ctx.frame(area, &ctx.title_of("Download", node), &note);
    let (inside, legend) = layout::bottom(inside, u16::from(inside.height > 1));
    let (counts, rest) = layout::top(inside, u16::from(inside.height > 2));
    let (all, window) = layout::top(rest, 1);
    let mut writer = ctx.line(counts);
    for (label, count) in [("headers", sync.headers), ("downloaded", sync.downloaded), ("validated", sync.validated)] {
        writer.skip(1).put(label, theme.label).skip(1).put(&format::exact(count), theme.title).skip(2);
    }

    let target = sync.target.max(node.height);
    let (from, to) = (format!("{} ", format::exact(sync.start)), format!(" {}", format::exact(target)));
    let mut writer = ctx.line(all);
    writer.skip(1).put(&from, theme.label);
    let columns = writer.room().saturating_sub(width(&to) + 1) as u64;
    let first = sync.start.saturating_add(1);
    let count = u128::from(target.saturating_sub(sync.start));
    // The first block of the symbol in a column.
    let block = |column: u64| first.saturating_add((count * u128::from(column) / u128::from(columns)) as u64);
    for column in 0..columns {
        let start = block(column);
        put_blocks(&mut writer, theme, node, start, block(column + 1).saturating_sub(1).max(start));
    }
    writer.put(&to, theme.label);

    // Large frames have an empty row around the window.
    let gap = u16::from(window.height > 4);
    draw_window(ctx, layout::bottom(layout::top(window, gap).1, gap).0, node);

    let mut writer = ctx.line(legend);
    for state in BlockState::ALL {
        let (symbol, label, style) = state.label(writer.glyphs, theme);
        if writer.room() > label.len() + 3 {
            writer.skip(1).put(symbol, style).skip(1).put(label, theme.label).skip(1);
        }
    }
}

/// Draws all blocks if there is room, or else those above the tip up to the last requested one. A row begins with a round height and
/// stays in place until all of its blocks are validated.
fn draw_window(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let (theme, sync) = (ctx.theme, &node.sync);
    // A new block can arrive long before those below it.
    let requested = sync.ranges.iter().rfind(|range| range.state == DownloadState::Requested);
    let first = node.height.saturating_add(1);
    let last = requested.or(sync.ranges.last()).map_or(first, |range| range.last);
    let label = sync.target.to_string().len();
    let columns = u64::from(area.width).saturating_sub(label as u64 + 3);
    let columns = match columns {
        0..10 => columns.max(1),
        10..100 => columns - columns % 10,
        _ => columns - columns % 100,
    };
    // The first block, and the blocks for each symbol with which all up to the last one fit.
    let arrange = |first: u64, last: u64| {
        let start = |scale: u64| first - first % columns.saturating_mul(scale);
        let fits = |scale: &u64| last.saturating_sub(start(*scale)) / columns.saturating_mul(*scale) < u64::from(area.height);
        let mut scales = (0..19).flat_map(|exponent| [1, 2, 5].map(|factor| factor * 10_u64.pow(exponent)));
        let scale = scales.find(fits).unwrap_or(u64::MAX);
        (start(scale), scale)
    };
    let all = Some(arrange(sync.start, sync.target)).filter(|(_, scale)| *scale <= MAX_SCALE);
    let (mut block, scale) = all.unwrap_or_else(|| arrange(first, last));
    for row in 0..usize::from(area.height) {
        let mut writer = ctx.line(layout::row(area, row));
        if block > sync.target {
            return;
        }
        writer.skip(1).right(label, &block.to_string(), theme.label).skip(1);
        for _ in 0..columns {
            let end = block.saturating_add(scale - 1);
            if block <= sync.target {
                put_blocks(&mut writer, theme, node, block, end.min(sync.target));
            }
            block = end.saturating_add(1);
        }
    }
}

pub(crate) const SORT_KEYS: [SortKey<SortValue>; 6] = [
    (0, "name", |_| 0.0),
    (1, "height", |peer| peer.height as f64),
    (2, "window", |peer| f64::from(peer.requested_blocks.0)),
    (4, "blocks", |peer| peer.received_blocks as f64),
    (5, "blocks/s", |peer| peer.blocks_per_second),
    (6, "ping", |peer| peer.rtt.map_or(-1.0, |rtt| rtt.as_secs_f64())),
];

/// The titles of the columns that can be hidden.
pub(crate) const TITLES: &[&str] = &["height", "window", "blocks", "blocks/s", "ping", "last request", "last received"];

/// Width of the bar for the window of a peer.
const MAX_BAR: usize = 17;

/// Returns a function for the cells of a peer. Their columns have room for those of all peers.
pub(crate) fn peer_cells<'a>(node: &'a Node) -> impl Fn(&RenderContext<'_>, &'a Peer, &[Column]) -> [Cell<'a>; 9] {
    let names = name_columns(node);
    let heights = peer_details::height_columns(node);
    // Without a download there are no windows and rates.
    let is_downloading = node.peers.iter().any(|peer| peer.requested_blocks.1 > 0);
    move |ctx, peer, _| {
        let (theme, color) = (ctx.theme, ctx.name_style(&peer.name));
        let (requested, window) = peer.requested_blocks;
        let (ping, ping_style) = peer_details::ping(theme, peer);
        let trouble = ctx.snapshot.peer_trouble(node, peer);
        let symbol = if trouble.is_some() { (ctx.glyphs.lagging, theme.warn) } else { (ctx.glyphs.ok, color) };
        let when_downloading = |columns| if is_downloading { columns } else { 0 };
        let item = |item: &Option<String>| format!("  {}", item.as_deref().unwrap_or_default());
        [
            Column::text(0, "  peer", names).marked(symbol, &peer.name, color.bold()),
            Column::number(1, "height", heights)
                .cell(peer_details::height(ctx, peer), peer_details::height_style(theme, trouble)),
            Column::number(1, "window", when_downloading(8)).cell(format!("{requested}/{window}"), theme.text),
            Column::number(4, "", when_downloading(9)).bar(requested.into(), window.into(), color),
            Column::number(2, "blocks", 8).cell(format::count(peer.received_blocks), theme.text),
            Column::number(2, "blocks/s", when_downloading(10))
                .cell(peer.speed().map(format::decimal).unwrap_or_default(), theme.text),
            Column::number(3, "ping", format::MILLIS_WIDTH + 2).cell(ping, ping_style),
            Column::text(5, "  last request", 23).cell(item(&peer.last_request), theme.text),
            Column::text(6, "  last received", 25).cell(item(&peer.last_received), theme.text),
        ]
    }
}

/// Gives the free width to the bar for the window of a peer.
pub(crate) fn stretch_window(columns: &mut [Column; 9], free: usize) {
    if columns[3].width > 0 {
        columns[3].width = (columns[3].width + free).min(MAX_BAR);
    }
}
