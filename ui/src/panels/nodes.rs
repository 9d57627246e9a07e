//! The table of nodes.

use super::relays::contains;
use super::values;
use crate::app::state::{Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::layout::{self, Size};
use crate::widgets::line_writer::width;
use crate::widgets::list::rows;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Node, NodeState};
use rumormill_scenario::values::format::{self, short_id};
use std::collections::BTreeSet;

/// A node and its mean reputation.
type Row<'a> = (&'a Node, Option<f64>);
type SortValue = fn(Row<'_>) -> f64;

const SORT_KEYS: [SortKey<SortValue>; 8] = [
    (0, "node", |_| 0.0),
    (1, "state", |(node, _)| f64::from(node.state as u8)),
    (2, "tip", |(node, _)| node.height as f64),
    (4, "lag", |(node, _)| node.lag as f64),
    (5, "peers", |(node, _)| node.peers.len() as f64),
    (7, "rep", |(_, reputation)| -reputation.unwrap_or(f64::MAX)),
    (8, "in/s", |(node, _)| node.rate().0 as f64),
    (10, "out/s", |(node, _)| node.rate().1 as f64),
];

/// The titles of the columns that can be hidden.
const TITLES: &[&str] =
    &["state", "tip", "block", "lag", "peers", "adv", "rep", "in/s", "out/s", "sync", "group", "power", "balance"];

/// Columns for the signs of selected and marked nodes.
const SIGNS: usize = 2;
const MAX_BAR: usize = 40;

/// The columns for the names and the states of nodes.
pub(crate) fn name_and_state(nodes: &[Node], state_priority: u8) -> [Column; 2] {
    let longest = |text: fn(&Node) -> &str| nodes.iter().map(|node| width(text(node))).max().unwrap_or(0);
    let names = longest(|node| &node.name).clamp(2, 12) + 1;
    let behavior = longest(|node| node.adversary.as_deref().unwrap_or_default());
    let name = Column::text(0, if names > 4 { "node" } else { "id" }, names);
    [name, Column::text(state_priority, "state", (behavior + 3).clamp(11, 19))]
}

/// Returns a function for the cells of a node. Their columns have room for those of all nodes.
fn cells<'a>(nodes: &'a [Node]) -> impl Fn(&RenderContext<'_>, Row<'a>) -> [Cell<'a>; 16] {
    let [name, state] = name_and_state(nodes, 0);
    let heights = nodes.iter().map(|node| node.height).max().unwrap_or(0).to_string().len().max(5) + 1;
    let adversaries = if nodes.iter().any(|node| node.adversary.is_some()) { 4 } else { 0 };
    let groups = nodes.iter().filter_map(|node| node.group.as_deref()).map(width).max().map_or(0, |group| group.clamp(5, 12) + 2);
    let peers = |node: &Node| format!("{}/{}", node.peers.len(), node.max_peers);
    let peers_width = nodes.iter().map(|node| peers(node).len()).max().unwrap_or(0).max(5) + 1;
    let tries = |node: &Node| node.mining.filter(|_| node.is_running()).map_or(0, |mining| mining.tries_per_second);
    let all_tries = nodes.iter().map(tries).fold(0, u64::saturating_add);
    // The shares matter where they differ.
    let speeds: BTreeSet<u64> = nodes.iter().map(tries).filter(|tries| *tries > 0).collect();
    let is_syncing = nodes.iter().any(|node| node.state == NodeState::Syncing);
    let rates = format::BYTES_WIDTH + 1;
    move |ctx, (node, reputation)| {
        let theme = ctx.theme;
        let (symbol, word, state_style) = ctx.node_state(node);
        let peak = ctx.ui.summary.peak_rate as f64;
        let is_down = node.state == NodeState::Down;
        let (inbound, outbound) = if is_down { (0, 0) } else { node.rate() };
        let numbers = if is_down { theme.label } else { theme.text };
        let (adversary_peers, adversary_style) = match ctx.snapshot.adversary_peers(node) {
            0 => ("-".to_owned(), theme.label),
            count => (count.to_string(), theme.warn),
        };
        let tip = short_id(&node.tip).get(..4).unwrap_or_default();
        let (branch, tip_style) = node.branch.map_or(("", theme.accent), |branch| theme.branch(branch));
        let reputation_style = if reputation.is_some_and(|value| value < 0.0) { theme.warn } else { numbers };
        let reputation = reputation.map_or_else(|| "-".to_owned(), |value| format!("{value:.0}"));
        // It has not started yet.
        let lag = if node.state == NodeState::Starting { "-".to_owned() } else { format::count(node.lag) };
        let power =
            if tries(node) == 0 { "-".to_owned() } else { format!("{:.0}%", tries(node) as f64 * 100.0 / all_tries as f64) };
        let synced = node.synced_percent().map_or_else(|| "--".to_owned(), |percent| format!("{percent}%"));
        [
            name.cell(&node.name, theme.text),
            state.cell(format!("{symbol} {word}"), state_style),
            Column::number(0, "tip", heights).cell(node.height.to_string(), numbers),
            Column::text(if adversaries > 0 { 3 } else { 1 }, " block", 8)
                .cell(if branch.is_empty() { format!(" {tip}") } else { format!(" {branch} {tip}") }, tip_style),
            Column::number(if adversaries > 0 { 3 } else { 1 }, "lag", format::COUNT_WIDTH + 1)
                .cell(lag, if node.lag > 0 { theme.text } else { theme.label }),
            Column::number(2, "peers", peers_width).cell(peers(node), numbers),
            Column::number(2, "adv", adversaries).cell(adversary_peers, adversary_style),
            Column::number(if adversaries > 0 { 1 } else { 4 }, "rep", 5).cell(reputation, reputation_style),
            Column::number(3, "in/s", rates).cell(format::bytes(inbound), numbers),
            Column::number(3, "", 0).bar(inbound as f64, peak, theme.inbound),
            Column::number(3, "out/s", rates).cell(format::bytes(outbound), numbers),
            Column::number(3, "", 0).bar(outbound as f64, peak, theme.outbound),
            Column::number(if is_syncing { 1 } else { 5 }, "sync", 5)
                .cell(synced, if node.state == NodeState::Syncing { theme.busy } else { numbers }),
            Column::text(6, " group", groups).cell(format!(" {}", node.group.as_deref().unwrap_or_default()), theme.label),
            Column::number(if speeds.len() > 1 { 0 } else { 7 }, "power", 6).cell(power, numbers),
            Column::number(8, "balance", 10).cell(format::coins(node.balance), numbers),
        ]
    }
}

pub(crate) struct Nodes(pub Table);

impl Default for Nodes {
    fn default() -> Self {
        Self(Table::new("nodes", TITLES, &SORT_KEYS))
    }
}

/// The row of the selected node.
fn selected_row(rows: &[Row<'_>], ui: &UiState) -> usize {
    rows.iter().position(|(node, _)| node.index == ui.node).unwrap_or(0)
}

/// Whether a column or the address of a node contains a text.
pub(crate) fn matches(node: &Node, filter: &str) -> bool {
    let state = if node.is_paused { "paused" } else { node.state.into_str() };
    let texts = [&*node.name, state, &node.address, &node.tip];
    let optional = [node.group.as_deref(), node.adversary.as_deref()];
    texts.into_iter().chain(optional.into_iter().flatten()).any(|text| contains(text, filter))
}

impl Nodes {
    fn rows<'a>(&self, ui: &'a UiState) -> Vec<Row<'a>> {
        let rows = ui.snapshot.nodes.iter().zip(ui.summary.reputation.iter().copied());
        let mut rows: Vec<Row<'a>> = rows.filter(|(node, _)| matches(node, &self.0.filter)).collect();
        self.0.sort(&SORT_KEYS, &mut rows, |value, row| value(row));
        rows
    }

    /// Selects a node `by` rows away.
    pub fn step(&self, ui: &mut UiState, by: isize) {
        let nodes: Vec<u32> = self.rows(ui).iter().map(|(node, _)| node.index).collect();
        ui.step_node(&nodes, by);
    }

    /// Rows of the table with its header and border.
    pub fn height(nodes: usize, size: Size) -> u16 {
        rows(nodes, size.border_rows() + 1)
    }

    pub fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let (ui, snapshot) = (ctx.ui, ctx.snapshot);
        let count = snapshot.nodes.len();
        let position = || format::exact(selected_row(&self.rows(ui), ui) as u64 + 1);
        let note = ctx.join([
            ui.link_to.map(|to| format!("link {}-{}", snapshot.node_name(ui.node), snapshot.node_name(to))),
            filter_note(&self.0.filter),
            (!ui.marked.is_empty()).then(|| format!("{} marked", ui.marked.len())),
            (Self::height(count, Size::of(ctx.buf.area)) > area.height)
                .then(|| format!("{}/{}", position(), format::exact(count as u64))),
            Some(self.0.order(ctx.glyphs.set)),
        ]);
        let inside = ctx.frame(area, "Nodes", &note);
        self.draw_rows(ctx, inside);
    }

    /// Draws the table without a border.
    pub fn draw_rows(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let nodes = &ctx.snapshot.nodes;
        let Some(first) = nodes.first().filter(|_| !area.is_empty()) else { return };
        let cells = cells(nodes);
        // The last column does not touch the frame.
        let room = usize::from(area.width).saturating_sub(SIGNS + 1);
        // Whoever runs a protocol watches its values, so they come before all columns that can be left out.
        let (required, _) = table::fit(&cells(ctx, (first, None)), &self.0.hidden, 0);
        let values = values::Columns::new(nodes, room.saturating_sub(required.iter().map(|column| column.width).sum()));
        let (mut columns, free) = table::fit(&cells(ctx, (first, None)), &self.0.hidden, room - values.width());
        for rate in [8, 10] {
            if free >= 8 && columns[rate].width > 0 {
                columns[rate + 1].width = (free / 2).min(MAX_BAR);
            }
        }
        let (header, list) = layout::top(area, u16::from(area.height > 2 || usize::from(area.height) > nodes.len()));
        table::header(ctx, header, SIGNS, &columns, self.0.sorted_column());
        let (theme, ui) = (ctx.theme, ctx.ui);
        values.header(ctx.line(header).skip(SIGNS + columns.iter().map(|column| column.width).sum::<usize>()), theme);
        let rows = self.rows(ui);
        if rows.is_empty() {
            return ctx.placeholder(list, "no match; Esc clears the filter");
        }
        let visible = self.0.scroll.visible_with(selected_row(&rows, ui), usize::from(list.height), rows.len());
        for (at, position) in layout::rows(list, visible) {
            let index = rows[position].0.index;
            let cells = cells(ctx, rows[position]);
            let mut writer = ctx.line(at);
            writer.put(if ui.link_to == Some(index) { "=" } else { " " }, theme.title);
            writer.put(if ui.marked.contains(&index) { "*" } else { " " }, theme.warn);
            table::row(&mut writer, theme, &columns, cells);
            values.row(&mut writer, theme, rows[position].0);
            ctx.finish_row(at, index == ui.node, Hit::Node(index));
        }
    }
}
