//! The table of nodes.

use super::peer_details::reputation_style;
use super::relays::contains;
use super::topology::matrix::{self, SharedRows};
use super::{bandwidth, track_record, values};
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::state::{Condition, Hit, RenderContext, UiState, known_text, word};
use crate::widgets::frame::filter_note;
use crate::widgets::list::rows;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::state::model::{
    FaultKind, Known, Node, NodeState, RunKind, Snapshot, SyncPhase,
};
use rumormill_scenario::values::format::{self, short_id};

/// A node and its mean reputation.
type Row<'a> = (&'a Node, Option<f64>);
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

/// Columns for the sign of the selected node, or of a marked one.
const SIGN: usize = 1;
/// Columns for its letter in a matrix.
const LETTER: u16 = 2;
/// Position of the column, and the most that it is widened for its bar.
const REPUTATION: usize = 8;
const MAX_BAR: usize = 11;
/// Columns for the number and its title, and those that watched nodes always have for the bar.
const REPUTATION_NUMBER: usize = 11;
const WATCHED_BAR: usize = 5;
/// Columns of a name. The longest are the addresses of watched nodes.
const MAX_NAME: usize = 12;
const MAX_ADDRESS: usize = 21;
/// The priority of a column that is empty or zero for all nodes.
const SAYS_NOTHING: u8 = 11;
/// Columns for the parentheses around an old value.
pub(super) const PARENTHESES: usize = 2;
/// Seconds that a column of a sparkline stands for.
const SPARKLINE_STEP: usize = 5;

/// The columns for the names and the states of nodes.
pub(crate) fn name_and_state(nodes: &[Node], state_priority: u8) -> [Column; 2] {
    let longest =
        |text: fn(&Node) -> &str| nodes.iter().map(|node| width(text(node))).max().unwrap_or(0);
    let behavior = longest(|node| node.adversary.as_deref().unwrap_or_default());
    // The longest words come up only after a call of RPC, or in `watch`.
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

/// The bytes per second of a node in the last minute, oldest first.
fn last_minute(node: &Node) -> impl DoubleEndedIterator<Item = u64> {
    let samples = node.traffic.iter().rev().step_by(SPARKLINE_STEP).take(table::SPARKLINE).rev();
    samples.map(|sample| sample.bytes_in.saturating_add(sample.bytes_out))
}

/// Returns a function for the cells of a node. Their columns have room for those of all nodes.
fn cells<'a>(snapshot: &'a Snapshot) -> impl Fn(&RenderContext<'_>, Row<'a>) -> [Cell<'a>; 16] {
    let nodes = &snapshot.nodes;
    let [name, state] = name_and_state(nodes, 0);
    let heights =
        format::exact(nodes.iter().map(|node| node.height).max().unwrap_or(0)).len().max(5)
            + PARENTHESES;
    let balances =
        format::coins(nodes.iter().map(|node| node.balance).max().unwrap_or(0)).len().max(8)
            + PARENTHESES
            + 1;
    let has_adversaries = nodes.iter().any(|node| node.adversary.is_some());
    // A node that misbehaves for a moment doesn't get a column, which would take the room of the
    // reputation's bar.
    let is_for_good = |node: &Node| {
        node.adversary.is_some() && snapshot.active_fault(FaultKind::Other, node.index).is_none()
    };
    let hostile_columns = if nodes.iter().any(is_for_good) { 10 } else { 0 };
    let groups = nodes
        .iter()
        .filter_map(|node| node.group.as_deref())
        .map(width)
        .max()
        .map_or(0, |group| group.clamp(5, 12) + 3);
    let tries = |node: &Node| {
        node.mining.filter(|_| node.is_running()).map_or(0, |mining| mining.tries_per_second)
    };
    let all_tries = nodes.iter().map(tries).fold(0, u64::saturating_add);
    // The shares matter where they differ.
    let speeds: SmallSet<u64> = nodes.iter().map(tries).filter(|tries| *tries > 0).collect();
    let peak = nodes.iter().flat_map(last_minute).max().unwrap_or(0);
    let rates = format::BYTES_WIDTH + 2;
    let is_watch = snapshot.kind == RunKind::Watch;
    let has_restarted =
        |node: &Node| node.record.as_ref().is_some_and(|record| record.restarts > 0);
    let restarts_priority = if nodes.iter().any(has_restarted) { 6 } else { SAYS_NOTHING + 1 };
    let lag_priority =
        if is_watch && nodes.iter().any(|node| node.state >= NodeState::Syncing && node.lag > 0) {
            5
        } else {
            SAYS_NOTHING
        };
    move |ctx, (node, reputation)| {
        let (theme, color) = (ctx.theme, ctx.name_style(&node.name));
        let (_, word, state_style) = ctx.node_state(node);
        let word = match (ctx.condition(node), node.synced_percent()) {
            (Condition::Syncing, Some(percent)) => format!("sync {percent}%"),
            _ => word.to_owned(),
        };
        let numbers =
            if matches!(node.lasting(()), Known::Now(())) { theme.text } else { theme.label };
        // The row of a node that doesn't run says so, and needs no question mark in every column.
        let shown = |value: Known<String>| match value {
            Known::Old(text) | Known::Now(text) if text.is_empty() => text,
            Known::Unknown if !node.is_silent => String::new(),
            value => known_text(value),
        };
        let running = |text: String| shown(node.passing(text));
        let started = |text: String| shown(node.lasting(text));
        let [watched, unwatched] = [is_watch, !is_watch].map(usize::from);
        let chain = usize::from(!ctx.snapshot.is_chainless);
        let uptime = format::duration(ctx.snapshot.clock.elapsed.saturating_sub(node.started_at));
        let restarts = node.record.as_ref().map_or(0, |record| record.restarts);
        let more = if node.record.as_ref().is_some_and(|record| record.has_more_restarts) {
            "+"
        } else {
            ""
        };
        let unless_zero = |count: u64, text: String| if count > 0 { text } else { String::new() };
        let hostile = ctx.snapshot.adversary_peers(node) as u64;
        let tip_style = node.branch.map_or(theme.label, |branch| theme.branch(branch).1);
        let power = format!("{:.0}%", tries(node) as f64 * 100.0 / all_tries as f64);
        let reputations = Column::number(
            if has_adversaries { 1 } else { 3 },
            "reputation",
            REPUTATION_NUMBER + WATCHED_BAR * watched,
        );
        [
            name.marked(ctx.node_symbol(node), &node.name, color.bold()),
            state.cell(word, state_style),
            Column::number(7, "up", 8 * watched).cell(running(uptime), numbers),
            Column::number(restarts_priority, "restarts", 10 * watched).cell(
                node.record.as_ref().map(|_| format!("{restarts}{more}")).unwrap_or_default(),
                if restarts > 0 { theme.warn } else { theme.label },
            ),
            Column::number(0, "height", (heights + watched) * chain)
                .cell(started(format::exact(node.height)), numbers),
            Column::number(lag_priority, "behind", 8 * chain)
                .cell(unless_zero(node.lag, format::count(node.lag)), numbers),
            Column::number(2, "peers", 6).cell(running(node.peers.len().to_string()), numbers),
            Column::number(2, "attackers", hostile_columns)
                .cell(unless_zero(hostile, hostile.to_string()), theme.bad),
            reputation.map_or(reputations.cell("", numbers), |value| {
                reputations.centered(value, reputation_style(theme, value))
            }),
            Column::number(4, "in/s", rates)
                .cell(running(bandwidth::rate(node, node.rate().0)), numbers),
            Column::number(4, "out/s", rates)
                .cell(running(bandwidth::rate(node, node.rate().1)), numbers),
            Column::text(5, "  last minute", (table::SPARKLINE + 3) * unwatched).sparkline(
                last_minute(node).collect(),
                peak,
                if color == theme.text { theme.link } else { color },
            ),
            Column::number(if speeds.len() > 1 { 0 } else { 8 }, "power", 6 * unwatched * chain)
                .cell(unless_zero(tries(node), power), numbers),
            Column::number(9, "balance", balances * chain)
                .cell(started(format::coins(node.balance)), numbers),
            Column::text(6, "  group", groups)
                .cell(format!("  {}", node.group.as_deref().unwrap_or_default()), theme.label),
            Column::text(10, "  block id", 11 * unwatched * chain)
                .cell(format!("  {}", short_id(&node.tip)), tip_style),
        ]
    }
}

/// Columns for the last half hour of watched nodes, with its margins.
fn strip_columns(ctx: &RenderContext<'_>, area: Rect) -> u16 {
    /// What the table needs for the state of each node, and for all columns that an operator wants.
    const NARROW_TABLE: u16 = 62;
    const WHOLE_TABLE: u16 = 98;
    let least = track_record::TITLE.len() as u16 + 2;
    if ctx.snapshot.kind != RunKind::Watch || area.width < NARROW_TABLE + least {
        return 0;
    }
    area.width.saturating_sub(WHOLE_TABLE).clamp(least, track_record::MAX_COLUMNS as u16 + 2)
}

/// How many nodes have each kind of trouble: `1 down`, `2 behind`
fn trouble_counts(ctx: &RenderContext<'_>) -> Vec<(String, Style)> {
    let troubles = ctx
        .ui
        .summary
        .assessment
        .counts()
        .into_iter()
        .filter(|(condition, _)| condition.is_trouble());
    troubles.map(|(condition, count)| (condition.counted(count), ctx.look(condition).1)).collect()
}

/// Says why a watched node is in trouble, in place of numbers that it doesn't have or that miss the
/// point.
fn draw_cause(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    if ctx.snapshot.kind != RunKind::Watch {
        return;
    }

    let condition = ctx.condition(node);
    let since = ctx.ui.date_and_time(node.state_since);
    let cause = match (condition, ctx.ui.summary.assessment.reason(node)) {
        (Condition::Stopped, _) => format!("at {since}"),
        (Condition::NoAnswer, _) if !node.id.is_empty() => format!("since {since}"),
        (Condition::Unreachable, _) => format!("from here since {since}, but its peers reach it"),
        (Condition::NoAnswer | Condition::Down, _) => {
            match node.reason.as_deref().unwrap_or_default() {
                // Nobody knows since when.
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

/// The row of the selected node.
fn selected_row(rows: &[Row<'_>], ui: &UiState) -> usize {
    rows.iter().position(|(node, _)| node.index == ui.node).unwrap_or(0)
}

/// Whether a column or the address of a node contains a text.
pub(crate) fn matches(node: &Node, ui: &UiState, filter: &str) -> bool {
    let state = word(ui.summary.assessment.condition(node), node, &ui.snapshot);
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

    /// Rows of the table with its header and border.
    pub(crate) fn height(nodes: usize, size: Size) -> u16 {
        rows(nodes, size.border_rows() + 1)
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let inside = self.draw_frame(ctx, area);
        self.draw_rows(ctx, inside);
    }

    /// Draws it with the letters by which a matrix of links names the nodes.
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
        let (ui, snapshot) = (ctx.ui, ctx.snapshot);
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

    /// Draws the table without a border.
    pub(crate) fn draw_rows(&mut self, ctx: &mut RenderContext<'_>, area: Rect) -> SharedRows {
        let nodes = &ctx.snapshot.nodes;
        let mut drawn = SharedRows::new();
        let Some(first) = nodes.first().filter(|_| !area.is_empty()) else { return drawn };
        let cells = cells(ctx.snapshot);
        // The last column does not touch the frame.
        let (area, strips) = layout::left(area, area.width - strip_columns(ctx, area));
        let room = usize::from(area.width).saturating_sub(SIGN + 1);
        // Whoever runs a protocol watches its values, so they come before all columns that can be
        // left out.
        let (required, _) = table::fit(&cells(ctx, (first, None)), &self.0.hidden, 0);
        let values = values::Columns::new(
            ctx.snapshot,
            room.saturating_sub(required.iter().map(|column| column.width).sum()),
        );
        let (mut columns, free) =
            table::fit(&cells(ctx, (first, None)), &self.0.hidden, room - values.width());
        if columns[REPUTATION].width > 0 {
            columns[REPUTATION].width += free.min(MAX_BAR);
        }
        let (header, list) =
            layout::top(area, u16::from(area.height > 2 || usize::from(area.height) > nodes.len()));
        table::header(ctx, header, SIGN, &columns, self.0.sorted_column());
        let (theme, ui) = (ctx.theme, ctx.ui);
        values.header(
            ctx.line(header).skip(SIGN + columns.iter().map(|column| column.width).sum::<usize>()),
            theme,
        );
        let strip_at = |row: Rect| layout::inset(Rect { y: row.y, height: row.height, ..strips });
        track_record::header(ctx, strip_at(header));
        let rows = self.rows(ui);
        if rows.is_empty() {
            ctx.placeholder(list, "no match; Esc clears the filter");
            return drawn;
        }
        let is_trouble: Vec<bool> =
            rows.iter().map(|(node, _)| ctx.condition(node).is_trouble()).collect();
        let folded = self.0.scroll.fold(selected_row(&rows, ui), list.height.into(), &is_trouble);
        ctx.mark_hidden(folded.hidden);
        for (at, position) in layout::rows(list, folded.shown) {
            let index = rows[position].0.index;
            let cells = cells(ctx, rows[position]);
            let mut writer = ctx.line(at);
            writer.skip(SIGN);
            table::row(&mut writer, theme, &columns, cells);
            values.row(&mut writer, theme, rows[position].0);
            let seen = ctx.ui.past().and_then(|past| past.records.get(&rows[position].0.index));
            if let Some(record) = seen.or(rows[position].0.record.as_ref()) {
                track_record::draw(ctx, strip_at(at), record);
            }
            let numbers = layout::left(at, (SIGN + columns[0].width + columns[1].width) as u16).1;
            draw_cause(ctx, numbers, rows[position].0);
            ctx.finish_row(
                at.union(Rect { y: at.y, height: 1, ..strips }),
                index == ui.node,
                Hit::Node(index),
            );
            let sign = if ui.here().marked.contains(&index) {
                Some("*")
            } else {
                (ui.here().link_to == Some(index)).then_some("=")
            };
            if let Some((cell, sign)) = ctx.buf.cell_mut(at.as_position()).zip(sign) {
                cell.set_symbol(sign);
            }
            drawn.push((at.y, index));
        }
        drawn
    }
}
