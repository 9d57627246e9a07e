//! The table of nodes with the progress of their synchronization.

use super::lag;
use crate::canvas::layout::{self, Size};
use crate::panels::network::nodes;
use crate::panels::traffic::relays::contains;
use crate::state::{Condition, Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::NodeSnapshot;
use rumormill_scenario::values::format;

type SortValue = fn(&NodeSnapshot) -> f64;

const SORT_KEYS: [SortKey<SortValue>; 8] = [
    (0, "syncing first", |_| 0.0),
    (0, "node", |node| -f64::from(node.index)),
    (1, "state", |node| f64::from(node.state as u8)),
    (3, "height", |node| node.height as f64),
    (4, "target", |node| node.sync.target as f64),
    (5, "sync", |node| -(percent(node).unwrap_or(100) as f64)),
    (7, "blocks/s", |node| node.sync.blocks_per_second),
    (8, "ETA", |node| node.sync.eta.map_or(-1.0, |eta| eta.as_secs_f64())),
];

/// The titles of the columns that can be hidden.
const TITLES: &[&str] = &[
    "state",
    "phase",
    "height",
    "target",
    "blocks/s",
    "ETA",
    "headers from",
    "recent lag",
    "last catch-up",
];

/// The width of the marker before the selected node's row.
const SIGN: usize = 1;
/// The index of the sync table's column with the progress bar.
const BAR: usize = 6;
const MAX_BAR: usize = 40;
/// The width of the column that describes a node's last catch-up.
const LAST_CATCH_UP: usize = 38;

fn percent(node: &NodeSnapshot) -> Option<u64> {
    node.sync_progress()?.percent
}

/// Returns the word for what a node is doing in its download, or nothing if it has none.
fn phase(node: &NodeSnapshot) -> &'static str {
    node.download().map_or("", |download| format::phase(download.phase))
}

/// Returns a function that builds a node's cells in the sync table. The columns are wide enough for
/// all nodes, and those that would be empty are hidden.
fn cells<'a>(
    nodes: &'a [NodeSnapshot],
) -> impl Fn(&RenderContext<'_>, &'a NodeSnapshot) -> [Cell<'a>; 12] {
    let [name, state] = nodes::name_and_state(nodes, 2);
    let highest = nodes.iter().map(|node| node.sync.target.max(node.height)).max().unwrap_or(0);
    let heights = format::exact(highest).len().max(6) + nodes::PARENTHESES;

    let any_progress = nodes.iter().any(|node| node.sync_progress().is_some());
    let any_download = nodes.iter().any(|node| node.download().is_some());
    let if_any_progress = move |columns| if any_progress { columns } else { 0 };
    let if_any_download = move |columns| if any_download { columns } else { 0 };

    move |ctx, node| {
        let theme = ctx.theme;
        let sync = &node.sync;
        let (_, word, state_style) = ctx.node_state(node);
        let (height, height_style) =
            ctx.known(node.lasting(format::exact(node.height)), theme.text);
        let when_syncing =
            |text: String| if node.download().is_some() { text } else { String::new() };

        let percent = percent(node);
        let target = node.sync_progress().map_or(node.height, |progress| progress.target);
        let bar = Column::number(1, "", if_any_progress(11));
        let lags = lag::along_time_axis(ctx, node, table::SPARKLINE as u32);
        let scale = lags.iter().copied().fold(lag::MIN_SCALE, u64::max);
        [
            name.marked(ctx.node_symbol(node), &node.name, ctx.name_style(&node.name)),
            state.cell(word, state_style),
            Column::text(6, "phase", if_any_download(11)).cell(phase(node), theme.text),
            Column::number(3, "height", heights).cell(height, height_style),
            Column::number(3, "target", if_any_download(heights))
                .cell(when_syncing(format::exact(target)), theme.text),
            Column::number(0, "sync", if_any_progress(6))
                .cell(percent.map(|percent| format!("{percent}%")).unwrap_or_default(), theme.text),
            percent.map_or_else(
                || bar.cell("", theme.text),
                |percent| bar.bar(percent as f64, 100.0, theme.busy),
            ),
            Column::number(5, "blocks/s", if_any_download(9)).cell(
                when_syncing(sync.speed().map(format::decimal).unwrap_or_default()),
                theme.text,
            ),
            Column::number(4, "ETA", if_any_download(format::DURATION_WIDTH + 1))
                .cell(sync.eta.map(format::duration).unwrap_or_default(), theme.text),
            Column::text(7, "  headers from", if_any_download(15))
                .cell(format!("  {}", sync.from.as_deref().unwrap_or_default()), theme.text),
            Column::text(8, "  recent lag", table::SPARKLINE + 4)
                .sparkline(lags, scale, theme.busy),
            Column::text(9, "last catch-up", LAST_CATCH_UP)
                .cell(last_catch_up(ctx, node), theme.text),
        ]
    }
}

/// Describes a node's last catch-up, as in `1,912 blocks in 58.0 s, 2m 10s ago`.
fn last_catch_up(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> String {
    let Some(details) = ctx.ui.snapshot.sync_details.get(&node.index) else { return String::new() };
    let Some(last) = &details.last else { return "none".to_owned() };
    let age = format::duration(ctx.snapshot.clock.elapsed.saturating_sub(last.ended_at));
    format!("{} blocks in {}, {age} ago", format::exact(last.blocks), format::millis(last.took))
}

#[derive(Clone)]
pub(crate) struct Progress(pub Table);

impl Default for Progress {
    fn default() -> Self {
        Self(Table::new("sync", TITLES, &SORT_KEYS))
    }
}

impl Progress {
    fn rows<'a>(&self, ui: &'a UiState) -> Vec<&'a NodeSnapshot> {
        let filter = &self.0.filter;
        let matches = |node: &&NodeSnapshot| {
            nodes::matches(node, ui, filter) || contains(phase(node), filter)
        };
        let mut rows: Vec<&NodeSnapshot> = ui.snapshot.nodes.iter().filter(matches).collect();
        // The usual order has the syncing nodes first, and then those that are behind.
        rows.sort_by_key(|node| {
            (node.download().is_none(), ui.snapshot.assessment.condition(node) != Condition::Behind)
        });
        self.0.sort(&SORT_KEYS, &mut rows, |value, node| value(node));
        rows
    }

    /// Selects a node `by` rows away.
    pub(crate) fn step(&self, ui: &mut UiState, by: isize) {
        let nodes: Vec<u32> = self.rows(ui).iter().map(|node| node.index).collect();
        ui.step_node(&nodes, by);
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let note = ctx.join([filter_note(&self.0.filter), self.0.order(ctx.glyphs.set)]);
        let inside = if Size::of(ctx.buf.area) == Size::Tiny {
            area
        } else {
            ctx.frame(area, "Synchronization", &note)
        };
        let Some(first) = ctx.snapshot.nodes.first() else { return };

        let cells = cells(&ctx.snapshot.nodes);
        let room = usize::from(inside.width).saturating_sub(SIGN);
        let (mut columns, free) = table::fit(&cells(ctx, first), &self.0.hidden, room);
        if columns[BAR].width > 0 {
            columns[BAR].width = (columns[BAR].width + free).min(MAX_BAR);
        }
        let (header, list) = layout::top(inside, u16::from(inside.height > 2));
        table::header(ctx, header, SIGN, &columns, self.0.sorted_column());

        let rows = self.rows(ctx.ui);
        if rows.is_empty() {
            return ctx.placeholder(list, &ctx.no_match());
        }

        let selected = rows.iter().position(|node| node.index == ctx.ui.node).unwrap_or(0);
        let is_trouble: Vec<bool> =
            rows.iter().map(|node| ctx.condition(node).is_trouble()).collect();
        let folded = self.0.scroll.fold(selected, list.height.into(), &is_trouble);
        ctx.mark_hidden(folded.hidden);
        for (at, position) in layout::rows(list, folded.shown) {
            let theme = ctx.theme;
            let node = rows[position];
            let cells = cells(ctx, node);
            table::row(ctx.line(at).skip(SIGN), theme, &columns, cells);
            ctx.finish_row(at, position == selected, Hit::Node(node.index));
        }
    }
}
