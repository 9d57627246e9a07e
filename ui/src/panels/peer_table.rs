//! The table of a node's peers.

use super::absent_peers;
use super::peer_details;
use super::relays::contains;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::list;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::MAX_NAME;
use rumormill_scenario::state::model::{Direction, Node, Obstacle, Peer};
use rumormill_scenario::values::format::{self, id_prefix};
use std::borrow::Cow;
use std::time::Duration;

pub(crate) type SortValue = fn(&Peer) -> f64;

const SORT_KEYS: [SortKey<SortValue>; 7] = [
    (0, "name", |_| 0.0),
    (1, "connected", |peer| -peer.connected_at.as_secs_f64()),
    (2, "height", |peer| peer.height as f64),
    (3, "ping", |peer| peer.rtt.map_or(-1.0, |rtt| rtt.as_secs_f64())),
    (REPUTATION, "reputation", |peer| -peer.reputation),
    (5, "in/s", |peer| peer.rate.0 as f64),
    (6, "out/s", |peer| peer.rate.1 as f64),
];

/// Columns for the sign of the selected peer.
const SIGN: usize = 1;
/// Positions of columns.
const REPUTATION: usize = 4;
const LAST_MINUTE: usize = 7;
const REMARK: usize = 11;
/// Smallest and largest width of the reputation with its bar.
const MIN_REPUTATION: usize = 16;
const MAX_REPUTATION: usize = 25;
/// How long the reason of a penalty stands beside a peer whose reputation is still good.
const RECENT_PENALTY: Duration = Duration::from_secs(30);

/// Columns of the names of a node's peers, with their symbols. Most names fit, so that a new peer does not move the others.
pub(super) fn name_columns(node: &Node) -> usize {
    let names = node.peers.iter().map(|peer| &peer.name).chain(node.absent_peers.iter().map(|peer| &peer.name));
    names.map(|name| width(name)).max().unwrap_or(0).clamp(8, MAX_NAME) + 3
}

/// Why the node and a peer don't accept each other's blocks.
fn trouble(peer: &Peer) -> Option<String> {
    match (peer.obstacle, peer.clock_offset) {
        (Some(Obstacle::FinalBlock { .. }), _) => Some("lacks the final block".to_owned()),
        (_, Some(offset)) => {
            let side = if offset > 0 { "ahead" } else { "behind" };
            Some(format!("clock {} {side}", format::duration(Duration::from_secs(offset.unsigned_abs()))))
        }
        (Some(_), None) => Some("blocks from the future".to_owned()),
        (None, None) => None,
    }
}

/// What is unusual about a peer: a handshake, trouble with its blocks, a penalty that it has not made up for, or how the node has reached it.
fn remark<'a>(ctx: &RenderContext<'_>, peer: &'a Peer) -> Option<(Cow<'a, str>, Style)> {
    let theme = ctx.theme;
    let adversary = peer.node.and_then(|index| ctx.snapshot.node(index)).and_then(|node| node.adversary.as_deref());
    let is_current = |at: Duration| peer.reputation <= -1.0 || ctx.snapshot.clock.elapsed.saturating_sub(at) < RECENT_PENALTY;
    match (peer.reputation_history.iter().find(|change| change.delta < 0.0 && is_current(change.at)), adversary) {
        _ if !peer.is_ready => Some(("handshake".into(), theme.busy)),
        _ if let Some(trouble) = trouble(peer) => Some((trouble.into(), theme.warn)),
        (Some(penalty), _) => Some((penalty.reason.as_str().into(), theme.warn)),
        (_, Some(behavior)) => Some((format!("adversary: {behavior}").into(), theme.bad)),
        _ => peer.is_punched.then(|| ("hole punching".into(), theme.label)),
    }
}

/// Returns a function for the cells of a peer. Their columns have room for those of all peers. Its last argument is the columns that
/// are shown. `is_short` leaves out the details.
fn cells<'a>(node: &'a Node, is_short: bool) -> impl Fn(&RenderContext<'_>, &'a Peer, &[Column]) -> [Cell<'a>; 12] {
    let longest = |text: fn(&Peer) -> &str| node.peers.iter().map(|peer| width(text(peer))).max().unwrap_or(0);
    let addresses = if longest(|peer| &peer.address) <= "127.0.0.1:65535".len() { 18 } else { 24 };
    let heights = peer_details::height_columns(node);
    let peak = node.peers.iter().flat_map(|peer| &peer.rate_history).copied().max().unwrap_or(0);
    let (names, rates) = (name_columns(node), format::BYTES_WIDTH + 2);
    let detail = move |columns| if is_short { 0 } else { columns };
    move |ctx, peer, shown| {
        let (theme, glyphs, color) = (ctx.theme, ctx.glyphs, ctx.name_style(&peer.name));
        let symbol = match peer.node.and_then(|index| ctx.snapshot.node(index)) {
            _ if !peer.is_ready => (glyphs.syncing, theme.busy),
            Some(node) if node.adversary.is_some() => (glyphs.adversary, theme.bad),
            _ => (if peer.is_punched { glyphs.router } else { glyphs.ok }, color),
        };
        let (ping, ping_style) = peer_details::ping(theme, peer);
        let direction = if peer.direction == Direction::Inbound { "in" } else { "out" };
        let age = format::duration(ctx.snapshot.clock.elapsed.saturating_sub(peer.connected_at));
        let (remark, remark_style) =
            remark(ctx, peer).map_or_else(Default::default, |(text, style)| (format!("  {text}"), style));
        let last_minute = Column::text(3, "  last minute", table::SPARKLINE + 3);
        // A remark matters more than the traffic.
        let is_displaced = !remark.is_empty() && shown.get(REMARK).is_some_and(|column| column.width == 0);
        [
            Column::text(0, "  peer", names).marked(symbol, &peer.name, color.bold()),
            Column::text(2, "connected", 12).cell(format!("{direction:<4}{age:>7}"), theme.text),
            Column::number(0, "height", heights).cell(peer_details::height(ctx, peer), theme.text),
            Column::number(0, "ping", format::MILLIS_WIDTH + 2).cell(ping, ping_style),
            Column::number(0, "reputation", MIN_REPUTATION)
                .centered(peer.reputation, peer_details::reputation_style(theme, peer.reputation)),
            Column::number(1, "in/s", rates).cell(format::bytes(peer.rate.0), theme.text),
            Column::number(1, "out/s", rates).cell(format::bytes(peer.rate.1), theme.text),
            if is_displaced {
                last_minute.cell(remark.clone(), remark_style)
            } else {
                last_minute.sparkline(peer.rate_history.clone(), peak, color)
            },
            Column::text(5, "  address", detail(addresses)).cell(format!("  {}", peer.address), theme.label),
            Column::text(5, " id", detail(10)).cell(format!(" {}", id_prefix(&peer.id)), theme.label),
            Column::text(5, " version", detail(17)).cell(format!(" {}", peer.agent), theme.label),
            Column::text(4, "  remark", 26).untitled().cell(remark, remark_style),
        ]
    }
}

/// Gives the free width to the bar for the reputation, and to the column that has the remarks.
fn stretch(columns: &mut [Column; 12], free: usize) {
    let remarks = [REMARK, LAST_MINUTE].into_iter().find(|column| columns[*column].width > 0);
    let wanted = if remarks == Some(LAST_MINUTE) { free.saturating_sub(12) } else { free };
    let bar = if columns[REPUTATION].width > 0 { wanted.min(MAX_REPUTATION - MIN_REPUTATION) } else { 0 };
    columns[REPUTATION].width += bar;
    remarks.into_iter().for_each(|column| columns[column].width += free - bar);
}

/// The titles of the columns that can be hidden.
const TITLES: &[&str] =
    &["connected", "height", "ping", "reputation", "in/s", "out/s", "last minute", "address", "id", "version", "remark"];

pub(crate) struct Peers {
    pub table: Table,
    sort_keys: &'static [SortKey<SortValue>],
    /// The node and the id of the peer that is highlighted on the screen. It stays selected when it reconnects.
    highlighted: Option<(u32, String)>,
}

impl Default for Peers {
    fn default() -> Self {
        Self::new("peers", TITLES, &SORT_KEYS)
    }
}

impl Peers {
    pub(crate) fn new(name: &'static str, titles: &'static [&'static str], sort_keys: &'static [SortKey<SortValue>]) -> Self {
        Self { table: Table::new(name, titles, sort_keys), sort_keys, highlighted: None }
    }

    /// The peers in the order of the rows: nodes of the cluster by number, then external peers in the order in which they connected,
    /// unless the user sorts them.
    pub(crate) fn rows<'a>(&self, node: &'a Node) -> Vec<&'a Peer> {
        let mut rows: Vec<&Peer> = node.peers.iter().filter(|peer| self.matches(peer)).collect();
        rows.sort_by_key(|peer| (peer.node.unwrap_or(u32::MAX), peer.connection));
        self.table.sort(self.sort_keys, &mut rows, |value, peer| value(peer));
        rows
    }

    /// Whether the filter shows a peer.
    fn matches(&self, peer: &Peer) -> bool {
        [&peer.name, &peer.id, &peer.address, &peer.agent].into_iter().any(|text| contains(text, &self.table.filter))
    }

    /// The selected peer, or else the one that was highlighted, or else the first one. Keys must not apply to a hidden peer.
    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a Peer> {
        let node = ui.selected_node()?;
        let selected = ui.connection.and_then(|connection| node.peer(connection));
        let highlighted = || {
            let (_, id) = self.highlighted.as_ref().filter(|(index, _)| *index == node.index)?;
            node.peers.iter().find(|peer| peer.id == *id)
        };
        let visible = selected.or_else(highlighted).filter(|peer| self.matches(peer));
        visible.or_else(|| self.rows(node).first().copied())
    }

    /// Whether the highlighted peer has disconnected since the last frame. Keys must not affect another peer in its place.
    pub(crate) fn has_disconnected(&self, node: &Node) -> bool {
        let highlighted = self.highlighted.as_ref().filter(|(index, _)| *index == node.index);
        highlighted.is_some_and(|(_, id)| node.peers.iter().all(|peer| peer.id != *id))
    }

    fn selected_row(&self, ui: &UiState, rows: &[&Peer]) -> usize {
        let connection = self.selected(ui).map(|peer| peer.connection);
        rows.iter().position(|peer| Some(peer.connection) == connection).unwrap_or(0)
    }

    /// Selects a peer `by` rows away. Returns false if the last row was selected already.
    pub(crate) fn step(&mut self, ui: &mut UiState, by: isize) -> bool {
        let snapshot = std::sync::Arc::clone(&ui.snapshot);
        let Some(node) = snapshot.node(ui.node) else { return false };
        let rows = self.rows(node);
        let row = self.selected_row(ui, &rows);
        let next = row.saturating_add_signed(by).min(rows.len().saturating_sub(1));
        if let Some(peer) = rows.get(next) {
            self.highlighted = Some((node.index, peer.id.clone()));
            ui.connection = Some(peer.connection);
        }
        by < 0 || next > row
    }

    /// Draws the table of a node. The selected peer is highlighted if the panel has the focus. `is_short` leaves out the details.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect, node: &Node, is_short: bool) {
        let rest = self.draw_columns(ctx, area, node, cells(node, is_short), stretch);
        if self.table.filter.is_empty() {
            absent_peers::draw(ctx, rest, node);
        }
    }

    /// The same with other columns. `cells` returns those of a peer, and `stretch` makes columns wider if there is a free width.
    /// Returns the area below the rows.
    pub(crate) fn draw_columns<'a, const N: usize>(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        node: &'a Node,
        cells: impl Fn(&RenderContext<'_>, &'a Peer, &[Column]) -> [Cell<'a>; N],
        stretch: fn(&mut [Column; N], usize),
    ) -> Rect {
        self.highlighted = self.selected(ctx.ui).map(|peer| (node.index, peer.id.clone()));
        let (connected, adversaries) =
            (node.peers.iter().filter(|peer| peer.is_ready).count(), ctx.snapshot.adversary_peers(node));
        let is_full = connected > 0 && connected >= node.max_peers as usize;
        let note = ctx.join([
            Some(format!("{connected} connected{}", if is_full { ", the limit" } else { "" })),
            (adversaries > 0).then(|| format::plural(adversaries as u64, "adversary", "adversaries")),
            filter_note(&self.table.filter),
            self.table.order(ctx.glyphs.set),
        ]);
        let inside = ctx.frame(area, &ctx.title_of("Peers", node), &note);
        let rows = self.rows(node);
        let Some(first) = rows.first() else {
            if !node.peers.is_empty() {
                ctx.placeholder(inside, "no match; Esc clears the filter");
            }
            return inside;
        };
        let room = usize::from(inside.width).saturating_sub(SIGN + 1);
        let (mut columns, free) = table::fit(&cells(ctx, first, &[]), &self.table.hidden, room);
        stretch(&mut columns, free);
        let (header, list) = layout::top(inside, u16::from(inside.height > 1 && Size::of(ctx.buf.area) != Size::Tiny));
        table::header(ctx, header, SIGN, &columns, self.table.sorted_column());
        let selected = self.selected_row(ctx.ui, &rows);
        let visible = self.table.scroll.visible_with(selected, usize::from(list.height), rows.len());
        for (at, position) in layout::rows(list, visible) {
            let (theme, peer) = (ctx.theme, rows[position]);
            let cells = cells(ctx, peer, &columns);
            table::row(ctx.line(at).skip(SIGN), theme, &columns, cells);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Peer(peer.connection));
        }
        layout::top(list, list::rows(rows.len(), 0)).1
    }
}
