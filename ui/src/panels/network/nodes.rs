//! The table of nodes.

use super::track_record;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::panels::peers::peer_details::reputation_style;
use crate::panels::protocol::values;
use crate::panels::topology::matrix::{self, SharedRows};
use crate::panels::traffic::bandwidth;
use crate::panels::traffic::relays::contains;
use crate::state::{Condition, Hit, RenderContext, UiState, known_text, word};
use crate::widgets::frame::filter_note;
use crate::widgets::list::rows;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::limits::LAG_BLOCKS;
use rumormill_scenario::state::model::{
    FaultKind, Known, NodeSnapshot, ReputationRules, Snapshot, SyncPhase,
};
use rumormill_scenario::values::format::{self, short_id};
use std::collections::BTreeSet;

/// A row of the node table: a node and its mean reputation among its peers.
type Row<'a> = (&'a NodeSnapshot, Option<f64>);
type SortValue = fn(Row<'_>) -> f64;

const SORT_KEYS: [SortKey<SortValue>; 8] = [
    (0, "node", |_| 0.0),
    (1, "state", |(node, _)| f64::from(node.state as u8)),
    (4, "height", |(node, _)| node.height as f64),
    (5, "behind", |(node, _)| node.lag as f64),
    (6, "peers", |(node, _)| node.peers.len() as f64),
    (REPUTATION, "reputation", |(_, reputation)| -reputation.unwrap_or(f64::MAX)),
    (9, "in/s", |(node, _)| node.rate().0 as f64),
    (10, "out/s", |(node, _)| node.rate().1 as f64),
];

/// The titles of the columns that can be hidden.
const TITLES: &[&str] = &[
    "state",
    "height",
    "behind",
    "peers",
    "attackers",
    "reputation",
    "in/s",
    "out/s",
    "last minute",
    "power",
    "balance",
    "group",
    "block id",
    "up",
    "restarts",
];

/// The width of the marker before the row of the selected node, or of a node that the user has
/// marked.
const SIGN: usize = 1;
/// The width of the column for the letter that names a node in the link matrix.
const LETTER: u16 = 2;
/// The index of the node table's reputation column.
const REPUTATION: usize = 8;
/// The most columns by which the reputation column is widened for its bar.
const MAX_BAR: usize = 11;
/// The width of the reputation column without a bar, which fits its title.
const REPUTATION_NUMBER: usize = 11;
/// The width that is always reserved for the reputation bar of watched nodes.
const WATCHED_BAR: usize = 5;
/// The maximum width of a node's name in the table.
const MAX_NAME: usize = 12;
/// The maximum width of a node's name if unnamed nodes are listed by their addresses.
const MAX_ADDRESS: usize = 21;
/// The low priority given to a column that is empty or zero for all nodes.
const SAYS_NOTHING: u8 = 11;
/// The extra width for the parentheses around a stale value.
pub(crate) const PARENTHESES: usize = 2;
/// The number of seconds that one column of a traffic sparkline stands for.
const SPARKLINE_STEP: usize = 5;

/// Returns the table columns for the names and the states of nodes.
pub(crate) fn name_and_state(nodes: &[NodeSnapshot], state_priority: u8) -> [Column; 2] {
    let longest = |text: fn(&NodeSnapshot) -> &str| {
        nodes.iter().map(|node| width(text(node))).max().unwrap_or(0)
    };
    let behavior = longest(|node| node.adversary.as_deref().unwrap_or_default());
    // Reserve room for the longest state name that this run can have. The longest of all occur only
    // after an RPC call, or in `watch`.
    let longest_word = if nodes.iter().any(|node| node.sync.phase == SyncPhase::Paused) {
        Condition::SyncPaused
    } else if nodes.iter().any(|node| node.record.is_some()) {
        Condition::Unreachable
    } else {
        Condition::BadLinks
    };
    let max_name = if nodes.iter().any(|node| node.is_unnamed || node.id.is_empty()) {
        MAX_ADDRESS
    } else {
        MAX_NAME
    };
    [
        Column::text(0, "  node", longest(|node| &node.name).clamp(4, max_name) + 3),
        Column::text(state_priority, "state", behavior.clamp(longest_word.word().len(), 16) + 1),
    ]
}

/// Returns samples of a node's total traffic over the last minute, in bytes per second, oldest
/// first.
fn last_minute(node: &NodeSnapshot) -> impl DoubleEndedIterator<Item = u64> {
    let samples = node.traffic.iter().rev().step_by(SPARKLINE_STEP).take(table::SPARKLINE).rev();
    samples.map(|sample| sample.bytes_in.saturating_add(sample.bytes_out))
}

/// Returns a node's mining power in hashes per second, which is 0 while it isn't running.
fn hash_rate(node: &NodeSnapshot) -> u64 {
    match node.mining {
        Some(mining) if node.is_running() => mining.tries_per_second,
        _ => 0,
    }
}

fn has_restarted(node: &NodeSnapshot) -> bool {
    node.record.as_ref().is_some_and(|record| record.restarts > 0)
}

/// The columns of the node table, each wide enough for the values of all nodes. A column that
/// doesn't apply to the run has width 0, which hides it.
struct NodeColumns {
    name: Column,
    state: Column,
    uptime: Column,
    restarts: Column,
    height: Column,
    lag: Column,
    peers: Column,
    attackers: Column,
    reputation: Column,
    rate_in: Column,
    rate_out: Column,
    traffic: Column,
    power: Column,
    balance: Column,
    group: Column,
    tip: Column,
    /// The combined mining power of all running nodes, in hashes per second.
    total_hash_rate: u64,
    /// The highest traffic of any node in the last minute, in bytes per second. All sparklines are
    /// scaled to it.
    peak_traffic: u64,
    /// The rules of the node that is the last to drop a peer.
    most_lenient_rules: Option<ReputationRules>,
}

impl NodeColumns {
    fn new(snapshot: &Snapshot) -> Self {
        let nodes = &snapshot.nodes;
        let is_watch = snapshot.viewpoint().is_watching();
        let has_chain = !snapshot.is_chainless;
        let [name, state] = name_and_state(nodes, 0);
        let rate_width = format::BYTES_WIDTH + 2;
        let traffic_width = width_if(!is_watch, table::SPARKLINE + 3);

        Self {
            name,
            state,
            uptime: Column::number(7, "up", width_if(is_watch, 8)),
            restarts: restarts_column(snapshot, is_watch),
            height: height_column(snapshot, is_watch),
            lag: lag_column(snapshot, is_watch),
            peers: Column::number(2, "peers", 6),
            attackers: attackers_column(snapshot),
            reputation: reputation_column(snapshot, is_watch),
            rate_in: Column::number(4, "in/s", rate_width),
            rate_out: Column::number(4, "out/s", rate_width),
            traffic: Column::text(5, "  last minute", traffic_width),
            power: power_column(snapshot, is_watch),
            balance: balance_column(snapshot),
            group: group_column(nodes),
            tip: Column::text(10, "  block id", width_if(has_chain && !is_watch, 11)),
            total_hash_rate: nodes.iter().map(hash_rate).fold(0, u64::saturating_add),
            peak_traffic: nodes.iter().flat_map(last_minute).max().unwrap_or(0),
            most_lenient_rules: nodes
                .iter()
                .filter_map(|node| node.rules)
                .min_by_key(|rules| rules.disconnect),
        }
    }

    /// Returns the cells of one node's row, from left to right.
    fn cells<'a>(&self, ctx: &RenderContext<'_>, (node, reputation): Row<'a>) -> [Cell<'a>; 16] {
        let theme = ctx.theme;
        let name_style = ctx.name_style(&node.name);
        let is_current = matches!(node.lasting(()), Known::Now(()));
        let number_style = if is_current { theme.text } else { theme.label };
        let traffic_style = if name_style == theme.text { theme.link } else { name_style };
        let tip_style = node.branch.map_or(theme.label, |branch| theme.branch(branch).1);

        let uptime = ctx.snapshot.clock.elapsed.saturating_sub(node.started_at);
        let (bytes_in, bytes_out) = node.rate();
        let attackers = ctx.snapshot.adversary_peers(node) as u64;
        let power = hash_rate(node) as f64 * 100.0 / self.total_hash_rate as f64;
        let group = node.group.as_deref().unwrap_or_default();
        let reputation = match reputation {
            Some(value) => {
                let style = reputation_style(theme, value, self.most_lenient_rules);
                self.reputation.centered(value, style)
            }
            None => self.reputation.cell("", number_style),
        };

        [
            self.name.marked(ctx.node_symbol(node), &node.name, name_style.bold()),
            self.state_cell(ctx, node),
            self.uptime.cell(passing_text(node, format::duration(uptime)), number_style),
            self.restarts_cell(ctx, node),
            self.height.cell(lasting_text(node, format::exact(node.height)), number_style),
            self.lag.cell(unless_zero(node.lag, format::count(node.lag)), number_style),
            self.peers.cell(passing_text(node, node.peers.len().to_string()), number_style),
            self.attackers.cell(unless_zero(attackers, attackers.to_string()), theme.bad),
            reputation,
            self.rate_in.cell(passing_text(node, bandwidth::rate(node, bytes_in)), number_style),
            self.rate_out.cell(passing_text(node, bandwidth::rate(node, bytes_out)), number_style),
            self.traffic.sparkline(last_minute(node).collect(), self.peak_traffic, traffic_style),
            self.power.cell(unless_zero(hash_rate(node), format!("{power:.0}%")), number_style),
            self.balance.cell(lasting_text(node, format::coins(node.balance)), number_style),
            self.group.cell(format!("  {group}"), theme.label),
            self.tip.cell(format!("  {}", short_id(&node.tip)), tip_style),
        ]
    }

    fn state_cell<'a>(&self, ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Cell<'a> {
        let (_, word, style) = ctx.node_state(node);
        let percent = node.sync_progress().and_then(|progress| progress.percent);
        let text = match (ctx.condition(node), percent) {
            (Condition::Syncing, Some(percent)) => format!("sync {percent}%"),
            _ => word.to_owned(),
        };
        self.state.cell(text, style)
    }

    fn restarts_cell<'a>(&self, ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Cell<'a> {
        let text = match &node.record {
            Some(record) if record.has_more_restarts => format!("{}+", record.restarts),
            Some(record) => record.restarts.to_string(),
            None => String::new(),
        };
        let style = if has_restarted(node) { ctx.theme.warn } else { ctx.theme.label };
        self.restarts.cell(text, style)
    }
}

/// Returns `width` if a column is shown, and otherwise 0, which hides it.
fn width_if(is_shown: bool, width: usize) -> usize {
    if is_shown { width } else { 0 }
}

fn restarts_column(snapshot: &Snapshot, is_watch: bool) -> Column {
    let priority = if snapshot.nodes.iter().any(has_restarted) { 6 } else { SAYS_NOTHING + 1 };
    Column::number(priority, "restarts", width_if(is_watch, 10))
}

fn height_column(snapshot: &Snapshot, is_watch: bool) -> Column {
    let highest = snapshot.nodes.iter().map(|node| node.height).max().unwrap_or(0);
    let margin = usize::from(is_watch);
    let width = format::exact(highest).len().max(5) + PARENTHESES + margin;
    Column::number(0, "height", width_if(!snapshot.is_chainless, width))
}

fn lag_column(snapshot: &Snapshot, is_watch: bool) -> Column {
    let matters = is_watch && snapshot.nodes.iter().any(|node| node.lag >= LAG_BLOCKS);
    let priority = if matters { 5 } else { SAYS_NOTHING };
    Column::number(priority, "behind", width_if(!snapshot.is_chainless, 8))
}

fn attackers_column(snapshot: &Snapshot) -> Column {
    // A node that misbehaves only for the length of a fault doesn't get a column, which would take
    // the room of the reputation's bar.
    let has_permanent_adversary = snapshot.nodes.iter().any(|node| {
        node.adversary.is_some() && snapshot.active_fault(FaultKind::Other, node.index).is_none()
    });
    Column::number(2, "attackers", width_if(has_permanent_adversary, 10))
}

fn reputation_column(snapshot: &Snapshot, is_watch: bool) -> Column {
    let has_adversaries = snapshot.nodes.iter().any(|node| node.adversary.is_some());
    let priority = if has_adversaries { 1 } else { 3 };
    let bar = width_if(is_watch, WATCHED_BAR);
    Column::number(priority, "reputation", REPUTATION_NUMBER + bar)
}

fn power_column(snapshot: &Snapshot, is_watch: bool) -> Column {
    // The shares of mining power are always shown if they differ.
    let distinct_rates: BTreeSet<u64> =
        snapshot.nodes.iter().map(hash_rate).filter(|rate| *rate > 0).collect();
    let priority = if distinct_rates.len() > 1 { 0 } else { 8 };
    let is_shown = !is_watch && !snapshot.is_chainless;
    Column::number(priority, "power", width_if(is_shown, 6))
}

fn balance_column(snapshot: &Snapshot) -> Column {
    let highest = snapshot.nodes.iter().map(|node| node.balance).max().unwrap_or(0);
    let width = format::coins(highest).len().max(8) + PARENTHESES + 1;
    Column::number(9, "balance", width_if(!snapshot.is_chainless, width))
}

fn group_column(nodes: &[NodeSnapshot]) -> Column {
    let longest = nodes.iter().filter_map(|node| node.group.as_deref()).map(width).max();
    Column::text(6, "  group", longest.map_or(0, |longest| longest.clamp(5, 12) + 3))
}

/// Returns the cell text for a value that exists only while a node runs, such as its peer count.
fn passing_text(node: &NodeSnapshot, text: String) -> String {
    cell_text(node, node.passing(text))
}

/// Returns the cell text for a value that a node keeps when it stops, such as its height.
fn lasting_text(node: &NodeSnapshot, text: String) -> String {
    cell_text(node, node.lasting(text))
}

fn cell_text(node: &NodeSnapshot, value: Known<String>) -> String {
    match value {
        Known::Old(text) | Known::Now(text) if text.is_empty() => text,
        // The row of a node that doesn't run says so, and needs no question mark in every column.
        Known::Unknown if !node.is_silent => String::new(),
        value => known_text(value),
    }
}

fn unless_zero(count: u64, text: String) -> String {
    if count > 0 { text } else { String::new() }
}

/// Returns the width of the strips that show each watched node's last half hour, including margins,
/// or 0 if they aren't shown.
fn strip_columns(ctx: &RenderContext<'_>, area: Rect) -> u16 {
    /// The width that the node table needs to show the state of each node.
    const NARROW_TABLE: u16 = 62;
    /// The width that the node table needs to show all the columns that are useful for monitoring
    /// nodes.
    const WHOLE_TABLE: u16 = 98;
    let least = track_record::TITLE.len() as u16 + 2;
    if !ctx.ui.viewpoint().is_watching() || area.width < NARROW_TABLE + least {
        return 0;
    }
    area.width.saturating_sub(WHOLE_TABLE).clamp(least, track_record::MAX_COLUMNS as u16 + 2)
}

/// Returns a styled count of the nodes in each troubled condition, such as `1 down` or `2 behind`.
fn trouble_counts(ctx: &RenderContext<'_>) -> Vec<(String, Style)> {
    let troubles = ctx
        .ui
        .snapshot
        .assessment
        .counts()
        .into_iter()
        .filter(|(condition, _)| condition.is_trouble());
    troubles.map(|(condition, count)| (condition.counted(count), ctx.look(condition).1)).collect()
}

/// Draws why a watched node is in trouble, in place of numbers that are missing or irrelevant.
fn draw_cause(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
    if !ctx.ui.viewpoint().is_watching() {
        return;
    }

    let condition = ctx.condition(node);
    let since = ctx.ui.date_and_time(node.state_since);
    let cause = match (condition, ctx.ui.snapshot.assessment.reason(node)) {
        (Condition::Stopped, _) => format!("at {since}"),
        (Condition::NoAnswer, _) if !node.id.is_empty() => format!("since {since}"),
        (Condition::Unreachable, _) => format!("from here since {since}, but its peers reach it"),
        (Condition::NoAnswer | Condition::Down, _) => {
            match node.reason.as_deref().unwrap_or_default() {
                // A node without an id has never answered, so there is no time to show.
                reason if node.id.is_empty() => reason.to_owned(),
                reason => format!("{since} {reason}"),
            }
        }
        (Condition::Banned | Condition::Penalized | Condition::Flooding, Some(reason)) => reason,
        _ => return,
    };

    let style = ctx.look(condition).1;
    ctx.clear(area);
    ctx.line(area).put(&cause, style);
}

#[derive(Clone)]
pub(crate) struct Nodes(pub Table);

impl Default for Nodes {
    fn default() -> Self {
        Self(Table::new("nodes", TITLES, &SORT_KEYS))
    }
}

/// Returns the position of the selected node among the table's rows, or 0 if it isn't listed.
fn selected_row(rows: &[Row<'_>], ui: &UiState) -> usize {
    rows.iter().position(|(node, _)| node.index == ui.node).unwrap_or(0)
}

/// Returns whether a node's name, state, address, tip, group or misbehavior contains the filter
/// text.
pub(crate) fn matches(node: &NodeSnapshot, ui: &UiState, filter: &str) -> bool {
    let state = word(ui.snapshot.assessment.condition(node), node, &ui.snapshot);
    let texts = [&*node.name, state, &node.address, &node.tip];
    let optional = [node.group.as_deref(), node.adversary.as_deref()];
    texts.into_iter().chain(optional.into_iter().flatten()).any(|text| contains(text, filter))
}

impl Nodes {
    fn rows<'a>(&self, ui: &'a UiState) -> Vec<Row<'a>> {
        let rows = ui.snapshot.nodes.iter().zip(ui.summary.reputation.iter().copied());
        let mut rows: Vec<Row<'a>> =
            rows.filter(|(node, _)| matches(node, ui, &self.0.filter)).collect();
        self.0.sort(&SORT_KEYS, &mut rows, |value, row| value(row));
        rows
    }

    /// Selects a node `by` rows away.
    pub(crate) fn step(&self, ui: &mut UiState, by: isize) {
        let nodes: Vec<u32> = self.rows(ui).iter().map(|(node, _)| node.index).collect();
        ui.step_node(&nodes, by);
    }

    /// Returns the height of the node table, including its header and border.
    pub(crate) fn height(nodes: usize, size: Size) -> u16 {
        rows(nodes, size.border_rows() + 1)
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let inside = self.draw_frame(ctx, area);
        self.draw_rows(ctx, inside);
    }

    /// Draws the node table with the letters by which the link matrix names the nodes. Returns the
    /// screen row of each drawn node.
    pub(crate) fn draw_beside_matrix(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
    ) -> SharedRows {
        let inside = self.draw_frame(ctx, area);
        let (letters, table) = layout::left(layout::bottom(inside, matrix::LEGEND_ROWS).0, LETTER);
        let rows = self.draw_rows(ctx, table);

        let style = ctx.theme.label;
        for (y, node) in &rows {
            let letter = matrix::letter(ctx.snapshot.position(*node).unwrap_or_default());
            ctx.line(Rect { y: *y, height: 1, ..letters }).end_at(1).put(letter, style);
        }
        rows
    }

    fn draw_frame(&self, ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
        let ui = ctx.ui;
        let snapshot = ctx.snapshot;
        let notes = [
            ui.here().link_to.map(|to| {
                format!("link {}-{}", snapshot.node_name(ui.node), snapshot.node_name(to))
            }),
            filter_note(&self.0.filter),
            (!ui.here().marked.is_empty()).then(|| format!("{} marked", ui.here().marked.len())),
            self.0.order(ctx.glyphs.set),
        ];
        let mut parts: Vec<_> =
            notes.into_iter().flatten().map(|note| (note, ctx.theme.title)).collect();
        parts.extend(trouble_counts(ctx));
        ctx.frame_with_counts(area, "Nodes", parts)
    }

    /// Draws the node table without a border. Returns the screen row of each drawn node.
    pub(crate) fn draw_rows(&mut self, ctx: &mut RenderContext<'_>, area: Rect) -> SharedRows {
        let theme = ctx.theme;
        let ui = ctx.ui;
        let nodes = &ctx.snapshot.nodes;
        let mut drawn = SharedRows::new();
        let Some(first) = nodes.first() else { return drawn };
        if area.is_empty() {
            return drawn;
        }

        // A row has a sign, the table's columns, the protocols' values, and a watched node's strip.
        let (area, strips) = layout::left(area, area.width - strip_columns(ctx, area));
        let strip_at = |row: Rect| layout::inset(Rect { y: row.y, height: row.height, ..strips });
        let node_columns = NodeColumns::new(ctx.snapshot);
        let sample_row = node_columns.cells(ctx, (first, None));
        let (columns, values) = self.fit_columns(ctx.snapshot, &sample_row, area.width);

        let has_header = area.height > 2 || usize::from(area.height) > nodes.len();
        let (header, list) = layout::top(area, u16::from(has_header));
        table::header(ctx, header, SIGN, &columns, self.0.sorted_column());
        let table_width: usize = columns.iter().map(|column| column.width).sum();
        values.header(ctx.line(header).skip(SIGN + table_width), theme);
        track_record::header(ctx, strip_at(header));

        let rows = self.rows(ui);
        if rows.is_empty() {
            ctx.placeholder(list, &ctx.no_match());
            return drawn;
        }

        let is_trouble: Vec<bool> =
            rows.iter().map(|(node, _)| ctx.condition(node).is_trouble()).collect();
        let folded = self.0.scroll.fold(selected_row(&rows, ui), list.height.into(), &is_trouble);
        ctx.mark_hidden(folded.hidden);

        let name_and_state_width = (SIGN + columns[0].width + columns[1].width) as u16;
        for (at, position) in layout::rows(list, folded.shown) {
            let (node, _) = rows[position];
            let cells = node_columns.cells(ctx, rows[position]);
            let mut writer = ctx.line(at);
            writer.skip(SIGN);
            table::row(&mut writer, theme, &columns, cells);
            values.row(&mut writer, theme, node);

            let seen = ui.snapshot.past.records.get(&node.index);
            if let Some(record) = seen.or(node.record.as_ref()) {
                track_record::draw(ctx, strip_at(at), record);
            }
            let (_, numbers) = layout::left(at, name_and_state_width);
            draw_cause(ctx, numbers, node);

            let whole_row = at.union(Rect { y: at.y, height: 1, ..strips });
            ctx.finish_row(whole_row, node.index == ui.node, Hit::Node(node.index));
            if let Some(sign) = row_sign(ui, node.index)
                && let Some(cell) = ctx.buf.cell_mut(at.as_position())
            {
                cell.set_symbol(sign);
            }
            drawn.push((at.y, node.index));
        }
        drawn
    }

    /// Divides a row's width between the node table's own columns and those for custom protocols'
    /// values. The values take precedence over all optional columns, because they matter most to
    /// someone who runs a protocol.
    fn fit_columns<'a>(
        &self,
        snapshot: &'a Snapshot,
        sample_row: &[Cell<'_>; 16],
        width: u16,
    ) -> ([Column; 16], values::Columns<'a>) {
        // Leave a blank column at the right, so that the table doesn't touch the frame.
        let room = usize::from(width).saturating_sub(SIGN + 1);

        let (required, _) = table::fit(sample_row, &self.0.hidden, 0);
        let required_width: usize = required.iter().map(|column| column.width).sum();
        let values = values::Columns::new(snapshot, room.saturating_sub(required_width));

        let (mut columns, free) = table::fit(sample_row, &self.0.hidden, room - values.width());
        if columns[REPUTATION].width > 0 {
            columns[REPUTATION].width += free.min(MAX_BAR);
        }
        (columns, values)
    }
}

/// Returns the sign at the start of a node's row: `*` if the user has marked the node, and `=` if
/// it is the other end of the selected link.
fn row_sign(ui: &UiState, node: u32) -> Option<&'static str> {
    if ui.here().marked.contains(&node) {
        Some("*")
    } else if ui.here().link_to == Some(node) {
        Some("=")
    } else {
        None
    }
}
