//! Chain synchronization: the progress of all nodes, or the downloads of one.

use super::{View, conversation};
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::input::outcome::Outcome;
use crate::keys::Action;
use crate::panels::blocks::Blocks;
use crate::panels::peer_table::Peers;
use crate::panels::progress::{Progress, is_syncing};
use crate::panels::{bandwidth, chain, downloads};
use crate::state::listening::Listening;
use crate::state::location::Screen;
use crate::state::{Condition, RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::list::rows;
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::state::diagnosis::{describe_sync, explain_obstacle};
use rumormill_scenario::state::model::{self, SyncPhase};
use rumormill_scenario::values::format;

/// The peers of one node, or the table of all nodes.
const LIST: Panel = 0;
const BLOCKS: Panel = 1;
const TRAFFIC: Panel = 2;
/// Smallest height of the blocks below the table.
const MIN_BLOCKS: u16 = 7;
/// Smallest height of the traffic chart.
const MIN_CHART: u16 = 8;
/// Smallest and largest width of the bar for the progress.
const MIN_BAR: usize = 8;
const MAX_BAR: usize = 60;

#[derive(Clone)]
pub(crate) struct SyncPage {
    nodes: Progress,
    peers: Peers,
    blocks: Blocks,
}

impl Default for SyncPage {
    fn default() -> Self {
        Self {
            nodes: Progress::default(),
            peers: Peers::new("downloads", downloads::TITLES, &downloads::SORT_KEYS),
            blocks: Blocks::default(),
        }
    }
}

/// What a node does to synchronize.
const fn phase_label(phase: SyncPhase) -> &'static str {
    match phase {
        SyncPhase::Idle => "idle: no peer to ask",
        SyncPhase::Discovering => "looking for a longer chain",
        SyncPhase::Headers => "downloading headers",
        SyncPhase::State => "downloading the state",
        SyncPhase::Blocks => "downloading blocks",
        SyncPhase::Validating => "validating blocks",
        SyncPhase::Synced => "synchronized",
        SyncPhase::Paused => "synchronization is paused",
    }
}

impl View for SyncPage {
    fn opened(&mut self, ui: &mut UiState) {
        self.blocks = Blocks::default();
        ui.here_mut().one_node = matches!(ui.screen(), Screen::Downloads) || ui.snapshot.nodes.len() == 1;
    }

    /// Selects a visible node, so that keys apply to the highlighted row.
    fn focused(&mut self, ui: &mut UiState) {
        if !ui.here().one_node {
            self.nodes.step(ui, 0);
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            BLOCKS => self.blocks.step(by, ui),
            _ if ui.here().one_node => self.peers.step(ui, by),
            _ => self.nodes.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::AllNodes if matches!(ui.screen(), Screen::Downloads) => return Outcome::Leave,
            Action::AllNodes => {
                ui.choose_node(action);
                ui.set_focus(LIST);
            }
            Action::Left | Action::Right | Action::Enter if !ui.here().one_node => return Outcome::Open(Screen::Downloads),
            Action::Left | Action::Right => ui.choose_node(action),
            Action::Enter
                if ui.focus() == LIST
                    && let Some(peer) = self.peers.selected(ui) =>
            {
                return conversation::open(Some(Listening::to_peer(ui.node, peer)));
            }
            Action::Enter => return Outcome::open_view(ViewId::Peers),
            Action::Back => return Outcome::Back,
            _ => {}
        }
        Outcome::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        if ui.focus() == BLOCKS { self.blocks.select(row, ui) } else { self.peers.select(ui, row) }
    }

    fn table(&mut self, ui: &UiState) -> Option<&mut Table> {
        Some(if ui.here().one_node { &mut self.peers.table } else { &mut self.nodes.0 })
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        let node = ui.selected_node()?;
        let peer = if ui.here().one_node { self.peers.selected(ui) } else { None };
        Some(peer.and_then(|row| row.address()).unwrap_or(node.address_or_name()).to_owned())
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        ctx.ui.selected_node().map(|node| ctx.explained_state(node))
    }

    fn draw_head(&mut self, ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
        let is_tiny = Size::of(ctx.buf.area) == Size::Tiny;
        if !ctx.ui.here().one_node {
            let (head, rest) = layout::top(area, u16::from(!is_tiny));
            draw_summary(ctx, head);
            return rest;
        }
        let Some(node) = ctx.ui.selected_node() else { return area };
        // On the smallest screens the bar takes the place of the list.
        let (head, rest) = layout::top(area, if !is_tiny || is_syncing(node) && area.height < 4 { 2 } else { 1 });
        draw_state(ctx, head, node);
        draw_progress(ctx, layout::row(head, 1), node);
        rest
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let size = Size::of(ctx.buf.area);
        let table_rows = |count: usize| rows(count.max(1), size.border_rows() + 1);
        let block_rows = layout::share(area.height, 36);
        if !ctx.ui.here().one_node {
            let (nodes, rest) = layout::top(area, table_rows(ctx.expected_nodes()));
            if rest.height < MIN_BLOCKS {
                return vec![(LIST, area)];
            }
            let has_chart = size == Size::Full && rest.height >= block_rows + MIN_CHART;
            let (blocks, traffic) = layout::top(rest, if has_chart { block_rows } else { rest.height });
            return vec![(LIST, nodes), (BLOCKS, blocks), (TRAFFIC, traffic)];
        }
        let peer_rows = table_rows(ctx.ui.peer_room.rows());
        if size != Size::Full {
            let (blocks, peers) = layout::bottom(area, peer_rows.min(area.height.saturating_sub(MIN_BLOCKS)).max(3));
            return vec![(BLOCKS, blocks), (LIST, peers)];
        }
        let (blocks, rest) = layout::top(area, block_rows);
        let has_chart = rest.height >= peer_rows.saturating_add(MIN_CHART);
        let (peers, traffic) = layout::top(rest, if has_chart { peer_rows } else { rest.height });
        vec![(BLOCKS, blocks), (LIST, peers), (TRAFFIC, traffic)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let Some(node) = ctx.ui.selected_node() else { return };
        match panel {
            LIST if !ctx.ui.here().one_node => self.nodes.draw(ctx, area),
            LIST => self.peers.draw_columns(ctx, area, node, downloads::peer_cells(node), downloads::stretch_window),
            BLOCKS if is_syncing(node) && node.sync.target > node.height => downloads::map(ctx, area, node),
            BLOCKS => self.blocks.draw(ctx, area, node),
            _ => bandwidth::draw(ctx, area, Some(node)),
        }
    }
}

/// How many nodes synchronize.
fn draw_summary(ctx: &mut RenderContext<'_>, area: Rect) {
    let (theme, glyphs, nodes) = (ctx.theme, ctx.glyphs, &ctx.snapshot.nodes);
    let counts = ctx.ui.summary.assessment.counts();
    if counts.iter().all(|(condition, _)| condition.severity().is_none()) {
        let branches: SmallSet<u8> = nodes.iter().filter_map(|node| node.branch).collect();
        let (symbol, style, text, more) = match ctx.snapshot.fork() {
            Some(fork) => {
                let heaviest =
                    chain::heaviest_branch(ctx.snapshot).map(|branch| format!(": {} has the most work", theme.branch(branch).0));
                let text =
                    format!("fork of {} branches since block {}{}", fork.branches, fork.since, heaviest.unwrap_or_default());
                (glyphs.lagging, theme.warn, text, ". Each node has all blocks of its own branch")
            }
            None if branches.len() > 1 => {
                (glyphs.ok, theme.ok, "two blocks at once: each node has one of them".to_owned(), ", and the next block decides")
            }
            None => (glyphs.ok, theme.ok, "all nodes are in sync".to_owned(), ""),
        };
        let mut writer = ctx.line(area);
        writer.skip(1).put(symbol, style).skip(1).put(&text, theme.text);
        if writer.room() >= more.len() {
            writer.put(more, theme.text);
        }
        return;
    }
    let mut parts = Vec::new();
    for (condition, count) in counts {
        parts.push((ctx.look(condition), condition.counted(count)));
    }
    let mut writer = ctx.line(area);
    writer.skip(1);
    for ((symbol, style), text) in parts {
        writer.put(symbol, style).skip(1).put(&text, theme.text).skip(3);
    }
}

/// What a node does, since when, and its height.
fn draw_state(ctx: &mut RenderContext<'_>, area: Rect, node: &model::Node) {
    let (theme, snapshot, sync) = (ctx.theme, ctx.snapshot, &node.sync);
    let (symbol, _, style) = ctx.node_state(node);
    let elapsed = format!(" for {}", format::duration(snapshot.clock.elapsed.saturating_sub(sync.since)));
    let (text, parts) = match ctx.condition(node) {
        Condition::Syncing => {
            let from = sync.from.as_ref().map(|from| format!(", headers from {from}"));
            (phase_label(sync.phase).to_owned(), [elapsed, from.unwrap_or_default()])
        }
        _ if sync.history > 0 => {
            let history = format!(", without the first {} blocks", format::exact(sync.history));
            (describe_sync(snapshot, node), [history, String::new()])
        }
        _ => (describe_sync(snapshot, node), Default::default()),
    };
    let position = ctx.node_position(node);
    let mut writer = ctx.line(area);
    writer.skip(1).put(&node.name, theme.title).skip(1).put(symbol, style).skip(1);
    if writer.room() < text.len() {
        writer.put(&node.synced_percent().map_or_else(|| "--".to_owned(), |percent| format!("{percent}%")), theme.title);
        return;
    }
    writer.put(&text, theme.title);
    for part in parts {
        if writer.room() > width(&part) {
            writer.put(&part, theme.text);
        }
    }
    if writer.room() > position.len() + 2 {
        writer.end_at(position.len() + 1).put(&position, theme.label);
    }
}

/// A bar with the percentage, followed by the height, the ETA and the rate as far as they fit; or why there is no progress.
fn draw_progress(ctx: &mut RenderContext<'_>, area: Rect, node: &model::Node) {
    let (theme, sync) = (ctx.theme, &node.sync);
    if let Some(reason) = node.sync_failure().map(str::to_owned).or_else(|| explain_obstacle(ctx.snapshot, node)) {
        ctx.line(area).skip(1).put(&reason, theme.warn);
        return;
    }
    let Some(percent) = node.synced_percent() else { return };
    let mut parts =
        vec![format!("  {percent}%"), format!("  {} of {}", node.height, sync.target.max(node.height.saturating_add(node.lag)))];
    if is_syncing(node) && sync.stalled_since.is_none() {
        parts.push(sync.eta.map_or_else(|| "  no ETA yet".to_owned(), |eta| format!("  ETA {}", format::duration(eta))));
        parts.extend(sync.speed().map(|speed| format!("  {} blocks/s", format::decimal(speed))));
    }
    let room = usize::from(area.width).saturating_sub(2);
    let columns = |parts: &[String]| room.saturating_sub(parts.iter().map(String::len).sum());
    while columns(&parts) < MIN_BAR && parts.pop().is_some() {}
    let mut writer = ctx.line(area);
    writer.skip(1).bar(
        columns(&parts).min(MAX_BAR),
        percent as f64,
        100.0,
        if is_syncing(node) { theme.busy } else { theme.ok },
        theme.border,
    );
    for (position, part) in parts.iter().enumerate() {
        writer.put(part, if position == 0 { theme.title } else { theme.text });
    }
}
