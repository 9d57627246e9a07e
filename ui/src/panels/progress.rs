//! The table of nodes with the progress of their synchronization.

use super::nodes;
use super::relays::contains;
use crate::canvas::layout::{self, Size};
use crate::state::{Condition, Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::state::model::{Node, SyncPhase, SyncStatus};
use rumormill_scenario::values::format;

type SortValue = fn(&Node) -> f64;

const SORT_KEYS: [SortKey<SortValue>; 8] = [
    (0, "syncing first", |_| 0.0),
    (0, "node", |node| -f64::from(node.index)),
    (1, "state", |node| f64::from(node.state as u8)),
    (3, "height", |node| node.height as f64),
    (4, "target", |node| node.sync.target as f64),
    (5, "sync", |node| -(node.synced_percent().unwrap_or(0) as f64)),
    (7, "blocks/s", |node| node.sync.blocks_per_second),
    (8, "ETA", |node| node.sync.eta.map_or(-1.0, |eta| eta.as_secs_f64())),
];

/// The titles of the columns that can be hidden.
const TITLES: &[&str] = &["state", "phase", "height", "target", "blocks/s", "ETA", "headers from"];

/// Columns for the sign of the selected node.
const SIGN: usize = 1;
const MAX_BAR: usize = 40;

/// Whether a node searches, downloads or validates blocks of a longer chain.
pub(crate) fn is_syncing(node: &Node) -> bool {
    let is_stuck = node.sync_status() == SyncStatus::CannotFollow;
    node.is_running() && !is_stuck && !matches!(node.sync.phase, SyncPhase::Idle | SyncPhase::Synced | SyncPhase::Paused)
}

/// Returns a function for the cells of a node. Their columns have room for those of all nodes.
fn cells<'a>(nodes: &'a [Node]) -> impl Fn(&RenderContext<'_>, &'a Node) -> [Cell<'a>; 10] {
    let [name, state] = nodes::name_and_state(nodes, 2);
    let highest = nodes.iter().map(|node| node.sync.target.max(node.height)).max().unwrap_or(0);
    let heights = format::exact(highest).len().max(6) + nodes::PARENTHESES;
    move |ctx, node| {
        let (theme, sync) = (ctx.theme, &node.sync);
        let (_, word, state_style) = ctx.node_state(node);
        let percent = node.synced_percent();
        let (style, bar_style) = if is_syncing(node) { (theme.text, theme.busy) } else { (theme.label, theme.ok) };
        let (height, height_style) = ctx.known(node.lasting(format::exact(node.height)), theme.text);
        let when_syncing = |text: String| if is_syncing(node) { text } else { String::new() };
        [
            name.marked(ctx.node_symbol(node), &node.name, ctx.name_style(&node.name)),
            state.cell(word, state_style),
            Column::text(6, "phase", 11).cell(when_syncing(format::phase(sync.phase).to_owned()), style),
            Column::number(3, "height", heights).cell(height, height_style),
            Column::number(3, "target", heights).cell(when_syncing(format::exact(sync.target.max(node.height))), style),
            Column::number(0, "sync", 6).cell(percent.map(|percent| format!("{percent}%")).unwrap_or_default(), theme.text),
            Column::number(1, "", 11).bar(percent.unwrap_or(0) as f64, 100.0, bar_style),
            Column::number(5, "blocks/s", 9).cell(when_syncing(sync.speed().map(format::decimal).unwrap_or_default()), style),
            Column::number(4, "ETA", format::DURATION_WIDTH + 1).cell(sync.eta.map(format::duration).unwrap_or_default(), style),
            Column::text(7, "  headers from", 15).cell(format!("  {}", sync.from.as_deref().unwrap_or_default()), style),
        ]
    }
}

#[derive(Clone)]
pub(crate) struct Progress(pub Table);

impl Default for Progress {
    fn default() -> Self {
        Self(Table::new("sync", TITLES, &SORT_KEYS))
    }
}

impl Progress {
    fn rows<'a>(&self, ui: &'a UiState) -> Vec<&'a Node> {
        let filter = &self.0.filter;
        let matches = |node: &&Node| nodes::matches(node, ui, filter) || contains(format::phase(node.sync.phase), filter);
        let mut rows: Vec<&Node> = ui.snapshot.nodes.iter().filter(matches).collect();
        rows.shared_sort_by_key(|node| (!is_syncing(node), ui.summary.assessment.condition(node) != Condition::Behind));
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
        let inside = if Size::of(ctx.buf.area) == Size::Tiny { area } else { ctx.frame(area, "Synchronization", &note) };
        let Some(first) = ctx.snapshot.nodes.first() else { return };
        let cells = cells(&ctx.snapshot.nodes);
        let room = usize::from(inside.width).saturating_sub(SIGN);
        let (mut columns, free) = table::fit(&cells(ctx, first), &self.0.hidden, room);
        if columns[6].width > 0 {
            columns[6].width = (columns[6].width + free).min(MAX_BAR);
        }
        let (header, list) = layout::top(inside, u16::from(inside.height > 2));
        table::header(ctx, header, SIGN, &columns, self.0.sorted_column());
        let rows = self.rows(ctx.ui);
        if rows.is_empty() {
            return ctx.placeholder(list, "no match; Esc clears the filter");
        }
        let selected = rows.iter().position(|node| node.index == ctx.ui.node).unwrap_or(0);
        let is_trouble: Vec<bool> = rows.iter().map(|node| ctx.condition(node).is_trouble()).collect();
        let folded = self.0.scroll.fold(selected, list.height.into(), &is_trouble);
        ctx.mark_hidden(folded.hidden);
        for (at, position) in layout::rows(list, folded.shown) {
            let (theme, node) = (ctx.theme, rows[position]);
            let cells = cells(ctx, node);
            table::row(ctx.line(at).skip(SIGN), theme, &columns, cells);
            ctx.finish_row(at, position == selected, Hit::Node(node.index));
        }
    }
}
