//! Chain synchronization: the progress of all nodes, or the downloads of one.

use super::{View, conversation};
use crate::canvas::layout::{self, Size};
use crate::input::fault_keys;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::chain::blocks::Blocks;
use crate::panels::chain::tree;
use crate::panels::peers::peer_table::Peers;
use crate::panels::sync::downloads::Map;
use crate::panels::sync::progress::Progress;
use crate::panels::sync::{catch_up, lag, sources};
use crate::state::location::Screen;
use crate::state::observed_link::ObservedLink;
use crate::state::{RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::list::rows;
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_scenario::state::diagnosis::describe_sync;
use rumormill_scenario::state::limits::LAG_BLOCKS;
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The panel that lists the download sources of one node, or the progress of all nodes.
const LIST: Panel = 0;
const BLOCKS: Panel = 1;
const LAG: Panel = 2;
/// The minimum height of the blocks and their sources above the lag chart.
const MIN_BLOCKS: u16 = 6;
/// The minimum height of the lag chart.
const MIN_CHART: u16 = 5;
/// The maximum height of the lag chart, which mostly has just a few bars.
const MAX_CHART: u16 = 7;

#[derive(Clone)]
pub(crate) struct SyncPage {
    nodes: Progress,
    peers: Peers,
    blocks: Blocks,
}

impl Default for SyncPage {
    fn default() -> Self {
        Self { nodes: Progress::default(), peers: sources::table(), blocks: Blocks::default() }
    }
}

impl View for SyncPage {
    fn opened(&mut self, ui: &mut UiState) {
        self.blocks = Blocks::default();
        ui.here_mut().one_node =
            matches!(ui.screen(), Screen::Downloads) || ui.snapshot.nodes.len() == 1;

        if !ui.here().one_node
            && let Some(node) = furthest_behind(&ui.snapshot)
        {
            ui.select_node(node);
            ui.here_mut().one_node = true;
        }
    }

    /// Selects a visible node, so that keys apply to the highlighted row.
    fn focused(&mut self, ui: &mut UiState) {
        if !ui.here().one_node {
            self.nodes.step(ui, 0);
        }
    }

    fn has_panel(&self, ui: &UiState, panel: Panel) -> bool {
        panel != LAG || lag::has_lagged(ui)
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            BLOCKS => self.blocks.step(by, ui),
            _ if ui.here().one_node => self.peers.step(ui, by),
            _ => self.nodes.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::AllNodes if matches!(ui.screen(), Screen::Downloads) => return Followup::Leave,
            Action::AllNodes => {
                ui.choose_node(action);
                ui.set_focus(LIST);
            }
            Action::Left | Action::Right | Action::Enter if !ui.here().one_node => {
                return Followup::Open(Screen::Downloads);
            }
            Action::Left | Action::Right => ui.choose_node(action),
            Action::Enter
                if ui.focus() == LIST
                    && let Some(peer) = self.peers.selected(ui) =>
            {
                return conversation::open(Some(ObservedLink::to_peer(ui.node, peer)));
            }
            Action::Enter => return Followup::open_view(ViewId::Peers),
            Action::Back => return Followup::Back,
            Action::AddNode => return fault_keys::followup(action, ui, Ok(None)),
            _ => {}
        }
        Followup::Nothing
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
        // A single node needs no line for its state, which is in the header, except on a tiny
        // screen.
        let (state, rest) = layout::top(area, u16::from(is_tiny || ctx.snapshot.nodes.len() > 1));
        draw_state(ctx, state, node);
        if is_tiny || ctx.ui.here().enlarged {
            return rest;
        }

        let (steps, rest) = layout::top(rest, catch_up::height(Size::of(ctx.buf.area), node));
        ctx.active = false;
        catch_up::draw(ctx, steps, node);
        rest
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        if ctx.ui.here().one_node { one_node_areas(ctx, area) } else { all_nodes_areas(ctx, area) }
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let Some(node) = ctx.ui.selected_node() else { return };
        match panel {
            LIST if !ctx.ui.here().one_node => self.nodes.draw(ctx, area),
            LIST => sources::draw(ctx, area, node, &mut self.peers),
            BLOCKS if let Some(map) = Map::of(ctx, node) => {
                let title = if node.download().is_some() { "Blocks" } else { "Last catch-up" };
                let title = if ctx.ui.here().one_node {
                    title.to_owned()
                } else {
                    ctx.title_of(title, node)
                };
                map.draw(
                    ctx,
                    area,
                    &title,
                    if ctx.theme.has_palette { "colored by who sent them" } else { "" },
                );
            }
            BLOCKS => self.blocks.draw(ctx, area, node),
            _ => lag::draw(ctx, area, node),
        }
    }
}

/// Returns the first of the honest nodes that lack the most blocks, if any is behind.
fn furthest_behind(snapshot: &Snapshot) -> Option<u32> {
    let honest = snapshot.nodes.iter().filter(|node| node.adversary.is_none());
    let behind =
        honest.filter(|node| node.sync_progress().is_some() && node.missing_blocks() >= LAG_BLOCKS);
    behind.min_by_key(|node| Reverse(node.missing_blocks())).map(|node| node.index)
}

/// Returns the height of a table with `count` rows, including its frame and titles.
fn table_rows(count: usize, size: Size) -> u16 {
    rows(count.max(1), size.border_rows() + 1)
}

/// Lays out the table with the sync progress of all nodes, and below it the blocks panel and the
/// lag chart as far as they fit.
fn all_nodes_areas(ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
    let size = Size::of(ctx.buf.area);
    let (nodes, rest) = layout::top(area, table_rows(ctx.expected_nodes(), size));
    if rest.height < MIN_CHART {
        return vec![(LIST, area)];
    }
    if !lag::has_lagged(ctx.ui) {
        return vec![(LIST, nodes), (BLOCKS, rest)];
    }

    let has_blocks = rest.height >= MIN_BLOCKS + MAX_CHART;
    let (blocks, lag) = layout::bottom(rest, if has_blocks { MAX_CHART } else { rest.height });
    vec![(LIST, nodes), (BLOCKS, blocks), (LAG, lag)]
}

/// Lays out one node's blocks beside their sources, above its lag chart.
fn one_node_areas(ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
    let size = Size::of(ctx.buf.area);
    let spare_rows = area.height.saturating_sub(table_rows(ctx.ui.peer_room.rows() + 1, size));
    let chart_rows = spare_rows.min(area.height / 3).clamp(MIN_CHART, MAX_CHART);
    let has_chart = lag::has_lagged(ctx.ui) && area.height >= MIN_BLOCKS + MIN_CHART;
    let (middle, lag) = layout::bottom(area, if has_chart { chart_rows } else { 0 });

    let (blocks, sources) = layout::left(middle, layout::share(middle.width, 52));
    // Without frames, a gap keeps the blocks and their sources apart.
    let (_gap, sources) = layout::left(sources, u16::from(size != Size::Full));
    vec![(BLOCKS, blocks), (LIST, sources), (LAG, lag)]
}

/// Draws a line that summarizes the sync state of all nodes: how many are in each condition, or
/// whether they have forked.
fn draw_summary(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let counts = ctx.ui.snapshot.assessment.counts();
    if counts.iter().all(|(condition, _)| condition.severity().is_none()) {
        return draw_agreement(ctx, area);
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

/// Draws the summary of nodes that are all healthy: whether they follow the same chain.
fn draw_agreement(ctx: &mut RenderContext<'_>, area: Rect) {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let branches: BTreeSet<u8> = ctx.snapshot.nodes.iter().filter_map(|node| node.branch).collect();
    let (symbol, style, text, explanation) = match ctx.snapshot.fork() {
        Some(fork) => {
            let heaviest = tree::heaviest_branch(ctx.snapshot)
                .map(|branch| format!(": {} has the most work", theme.branch(branch).0));
            let text = format!(
                "fork of {} branches since block {}{}",
                fork.branches,
                fork.since,
                heaviest.unwrap_or_default()
            );
            (glyphs.lagging, theme.warn, text, ". Each node has all blocks of its own branch")
        }
        None if branches.len() > 1 => (
            glyphs.ok,
            theme.ok,
            "two blocks at once: each node has one of them".to_owned(),
            ", and the next block decides",
        ),
        None => (glyphs.ok, theme.ok, "all nodes are in sync".to_owned(), ""),
    };

    let mut writer = ctx.line(area);
    writer.skip(1).put(symbol, style).skip(1).put(&text, theme.text);
    if writer.room() >= explanation.len() {
        writer.put(explanation, theme.text);
    }
}

/// Draws a line with a node's name, its sync state and its position among the nodes.
fn draw_state(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
    let theme = ctx.theme;
    let (symbol, word, style) = ctx.node_state(node);
    let text = if Size::of(ctx.buf.area) == Size::Tiny {
        describe_sync(ctx.snapshot, node)
    } else {
        word.to_owned()
    };
    let position = ctx.node_position(node);

    let mut writer = ctx.line(area);
    writer
        .skip(1)
        .put(&node.name, theme.title)
        .skip(1)
        .put(symbol, style)
        .skip(1)
        .put(&text, theme.text);
    if writer.room() > position.len() + 2 {
        writer.end_at(position.len() + 1).put(&position, theme.label);
    }
}
