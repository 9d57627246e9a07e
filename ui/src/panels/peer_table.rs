//! The table of a node's peers.

use super::absent_peers;
use super::peer_details::{self, signed};
use super::relays::contains;
use crate::app::state::{Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::layout::{self, Size};
use crate::widgets::line_writer::width;
use crate::widgets::list;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use rumormill_scenario::state::MAX_NAME;
use rumormill_scenario::state::model::{Direction, Node, NodeState, Peer};
use rumormill_scenario::values::format::{self, id_prefix};

pub(crate) type SortValue = fn(&Peer) -> f64;

const SORT_KEYS: [SortKey<SortValue>; 8] = [
    (0, "name", |_| 0.0),
    (2, "dir", |peer| f64::from(peer.direction == Direction::Outbound)),
    (3, "state", |peer| f64::from(!peer.is_ready)),
    (4, "height", |peer| peer.height as f64),
    (5, "RTT", |peer| peer.rtt.map_or(-1.0, |rtt| rtt.as_secs_f64())),
    (7, "in/s", |peer| peer.rate.0 as f64),
    (8, "out/s", |peer| peer.rate.1 as f64),
    (9, "rep", |peer| -peer.reputation),
];

/// Columns for the sign of the selected peer.
const SIGN: usize = 2;
/// Columns of a sparkline of round-trip times.
const RTT_HISTORY: usize = 8;
/// Columns of the last change of the reputation, which takes the rest of the row: `+2 first to send a valid block`.
const LAST_CHANGE: usize = 31;
/// Smallest and largest width of the bar for the reputation.
const MIN_BAR: usize = 7;
const MAX_BAR: usize = 13;

/// Returns a function for the cells of a peer. Their columns have room for those of all peers. Its last argument is the free width.
fn cells<'a>(node: &'a Node) -> impl Fn(&RenderContext<'_>, &'a Peer, usize) -> [Cell<'a>; 15] {
    let longest = |text: fn(&Peer) -> &str| node.peers.iter().map(|peer| width(text(peer))).max().unwrap_or(0);
    let addresses = if longest(|peer| &peer.address) <= "127.0.0.1:65535".len() { 17 } else { 23 };
    let heights = node.peers.iter().map(|peer| peer.height).max().unwrap_or(0).to_string().len().max(6) + 1;
    // Before its handshake, the name of an external peer is its id.
    let has_names = node.peers.iter().any(|peer| peer.name != id_prefix(&peer.id));
    let (names, id_priority) = if has_names { (longest(|peer| &peer.name).clamp(4, MAX_NAME) + 1, 7) } else { (0, 0) };
    let rates = format::BYTES_WIDTH + 1;
    move |ctx, peer, _| {
        let (theme, glyphs) = (ctx.theme, ctx.glyphs);
        let adversary = peer.node.and_then(|index| ctx.snapshot.node(index)).and_then(|node| node.adversary.as_deref());
        let (symbol, word, state_style) = match adversary {
            _ if !peer.is_ready => (glyphs.syncing, "handshake", theme.busy),
            Some(behavior) => (glyphs.adversary, behavior, theme.bad),
            None if peer.is_punched => (glyphs.router, "punched", theme.ok),
            None => (glyphs.ok, "ready", theme.ok),
        };
        let reputation_style = peer_details::reputation_style(theme, peer.reputation);
        let (last_change, change_style) = match peer.reputation_history.first() {
            Some(change) => {
                let style = if change.delta < 0.0 { theme.warn } else { theme.label };
                (format!(" {} {}", signed(change.delta), change.reason), style)
            }
            None => (String::new(), theme.label),
        };
        [
            Column::text(0, "name", names).cell(&peer.name, if adversary.is_some() { theme.bad } else { theme.text }),
            Column::text(id_priority, "id", 9).cell(id_prefix(&peer.id), theme.accent),
            Column::text(0, "dir", 4).cell(if peer.direction == Direction::Inbound { "in" } else { "out" }, theme.text),
            Column::text(1, "state", 12).cell(format!("{symbol} {word}"), state_style),
            Column::number(0, "height", heights).cell(peer.height.to_string(), theme.text),
            Column::number(0, "RTT", format::MILLIS_WIDTH + 1)
                .cell(peer.rtt.map_or_else(|| "--".to_owned(), format::millis), theme.text),
            Column::number(6, "", RTT_HISTORY + 1).sparkline(&peer.rtt_history, theme.link),
            Column::number(2, "in/s", rates).cell(format::bytes(peer.rate.0), theme.text),
            Column::number(2, "out/s", rates).cell(format::bytes(peer.rate.1), theme.text),
            Column::number(0, "rep", 5).cell(format!("{:.0}", peer.reputation), reputation_style),
            Column::number(1, "", MIN_BAR).bar(peer.reputation + 100.0, 200.0, reputation_style),
            Column::text(4, " last change", LAST_CHANGE + 1).cell(last_change, change_style),
            Column::number(3, "up", format::DURATION_WIDTH + 1)
                .cell(format::duration(ctx.snapshot.clock.elapsed.saturating_sub(peer.connected_at)), theme.label),
            Column::text(5, " address", addresses).cell(format!(" {}", peer.address), theme.text),
            Column::text(8, "version", 16).cell(if peer.agent.is_empty() { "--" } else { &peer.agent }, theme.label),
        ]
    }
}

/// Gives the free width to the bar for the reputation, and then to its last change.
fn stretch(columns: &mut [Column; 15], free: usize) {
    let bar = if columns[10].width > 0 { free.min(MAX_BAR - MIN_BAR) } else { 0 };
    columns[10].width += bar;
    if columns[11].width > 0 {
        columns[11].width += free - bar;
    }
}

/// The titles of the columns that can be hidden.
const TITLES: &[&str] =
    &["id", "dir", "state", "height", "RTT", "in/s", "out/s", "rep", "last change", "up", "address", "version"];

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
    pub fn new(name: &'static str, titles: &'static [&'static str], sort_keys: &'static [SortKey<SortValue>]) -> Self {
        Self { table: Table::new(name, titles, sort_keys), sort_keys, highlighted: None }
    }

    /// The peers in the order of the rows: nodes of the cluster by number, then external peers by name, unless the user sorts them.
    pub fn rows<'a>(&self, node: &'a Node) -> Vec<&'a Peer> {
        let mut rows: Vec<&Peer> = node.peers.iter().filter(|peer| self.matches(peer)).collect();
        rows.sort_by_key(|peer| (peer.node.unwrap_or(u32::MAX), &peer.name, &peer.id, peer.connection));
        self.table.sort(self.sort_keys, &mut rows, |value, peer| value(peer));
        rows
    }

    /// Whether the filter shows a peer.
    fn matches(&self, peer: &Peer) -> bool {
        [&peer.name, &peer.id, &peer.address, &peer.agent].into_iter().any(|text| contains(text, &self.table.filter))
    }

    /// The selected peer, or else the one that was highlighted, or else the first one. Keys must not apply to a hidden peer.
    pub fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a Peer> {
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
    pub fn has_disconnected(&self, node: &Node) -> bool {
        let highlighted = self.highlighted.as_ref().filter(|(index, _)| *index == node.index);
        highlighted.is_some_and(|(_, id)| node.peers.iter().all(|peer| peer.id != *id))
    }

    fn selected_row(&self, ui: &UiState, rows: &[&Peer]) -> usize {
        let connection = self.selected(ui).map(|peer| peer.connection);
        rows.iter().position(|peer| Some(peer.connection) == connection).unwrap_or(0)
    }

    /// Selects a peer `by` rows away. Returns false if the last row was selected already.
    pub fn step(&mut self, ui: &mut UiState, by: isize) -> bool {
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

    /// Draws the table of a node. The selected peer is highlighted if the panel has the focus.
    pub fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
        let rest = self.draw_columns(ctx, area, node, cells(node), stretch);
        if self.table.filter.is_empty() {
            absent_peers::draw(ctx, rest, node);
        }
    }

    /// The same with other columns. `cells` returns those of a peer, and `stretch` makes columns wider if there is a free width.
    /// Returns the area below the rows.
    pub fn draw_columns<'a, const N: usize>(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        node: &'a Node,
        cells: impl Fn(&RenderContext<'_>, &'a Peer, usize) -> [Cell<'a>; N],
        stretch: fn(&mut [Column; N], usize),
    ) -> Rect {
        self.highlighted = self.selected(ctx.ui).map(|peer| (node.index, peer.id.clone()));
        let outbound = node.peers.iter().filter(|peer| peer.direction == Direction::Outbound).count();
        let adversaries = ctx.snapshot.adversary_peers(node);
        let note = ctx.join([
            Some(format!("{} of {}, {outbound} outbound", node.peers.len(), node.max_peers)),
            (adversaries > 0).then(|| format::plural(adversaries as u64, "adversary", "adversaries")),
            filter_note(&self.table.filter),
            Some(self.table.order(ctx.glyphs.set)),
        ]);
        let inside = ctx.frame(area, &ctx.title_of("Peers", node), &note);
        let rows = self.rows(node);
        let Some(first) = rows.first() else {
            let text = match node.state {
                _ if !node.peers.is_empty() => "no match; Esc clears the filter",
                NodeState::Down => "none: the node is down",
                _ => "none is connected",
            };
            ctx.placeholder(inside, text);
            return layout::top(inside, 1).1;
        };
        let room = usize::from(inside.width).saturating_sub(SIGN);
        let (mut columns, free) = table::fit(&cells(ctx, first, 0), &self.table.hidden, room);
        stretch(&mut columns, free);
        let (header, list) = layout::top(inside, u16::from(inside.height > 1 && Size::of(ctx.buf.area) != Size::Tiny));
        table::header(ctx, header, SIGN, &columns, self.table.sorted_column());
        let selected = self.selected_row(ctx.ui, &rows);
        let visible = self.table.scroll.visible_with(selected, usize::from(list.height), rows.len());
        for (at, position) in layout::rows(list, visible) {
            let (theme, peer) = (ctx.theme, rows[position]);
            let cells = cells(ctx, peer, free);
            table::row(ctx.line(at).skip(SIGN), theme, &columns, cells);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Peer(peer.connection));
        }
        layout::top(list, list::rows(rows.len(), 0)).1
    }
}
