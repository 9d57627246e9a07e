//! One node: its address, synchronization, peers, relayed messages and chain.

use super::{Panel, View, ViewId};
use crate::app::state::{Condition, RenderContext, UiState};
use crate::input::fault_keys::{self, Outcome};
use crate::input::keys::Action;
use crate::input::peer_keys;
use crate::panels::bandwidth;
use crate::panels::blocks::Blocks;
use crate::panels::cards;
use crate::panels::peer_table::Peers;
use crate::panels::problems::{self, Problems};
use crate::panels::relays::Relays;
use crate::widgets::layout::{self, Size};
use crate::widgets::list::rows;
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{self, NodeState, Reachability, SyncPhase};
use rumormill_scenario::values::format::{self, id_prefix};
use std::time::Duration;

const PEERS: Panel = 0;
const RELAYS: Panel = 1;
const CHAIN: Panel = 2;
const DETAILS: Panel = 3;
const TRAFFIC: Panel = 4;
const PROBLEMS: Panel = 5;

/// Columns of a label.
const LABEL: usize = 12;
/// Columns of the id with its label and the gaps.
const ID_COLUMNS: usize = 16;
/// Rows of the details, with the border.
const DETAIL_ROWS: u16 = 9;
/// Rows below which the chart of the traffic is not worth drawing, with the border.
const CHART_ROWS: u16 = 7;
/// Columns of the screen below which the chart would cut off the messages.
const CHART_WIDTH: u16 = 120;

#[derive(Default)]
pub(crate) struct NodePage {
    peers: Peers,
    relays: Relays,
    blocks: Blocks,
    problems: Problems,
}

/// What a node does to synchronize.
pub(crate) const fn phase_label(phase: SyncPhase) -> &'static str {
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

impl View for NodePage {
    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus {
            RELAYS => self.relays.step(by, ui),
            // Its cards have no selection.
            CHAIN if ui.snapshot.is_single() => {}
            CHAIN => self.blocks.step(by, ui),
            _ => drop(self.peers.step(ui, by)),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Left | Action::Right => ui.choose_node(action),
            Action::Enter if ui.focus == RELAYS => return ui.trace(self.relays.selected(ui).cloned()),
            Action::Enter if ui.focus == CHAIN => {
                ui.block = self.blocks.selected(ui).map(|block| block.id.clone());
                return Outcome::Open(ViewId::Chain);
            }
            Action::Enter => {
                ui.connection = self.peers.selected(ui).map(|peer| peer.connection);
                return Outcome::Open(ViewId::Peers);
            }
            Action::Back => return Outcome::Back,
            Action::Connect | Action::Ban => return peer_keys::outcome(action, ui, &self.peers, ui.focus == PEERS),
            _ => return fault_keys::outcome(action, ui, Ok(None)),
        }
        Outcome::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        match ui.focus {
            CHAIN => self.blocks.select(row, ui),
            RELAYS => self.relays.select(row, ui),
            _ => {}
        }
    }

    fn filter(&mut self, ui: &UiState) -> Option<&mut String> {
        Some(if ui.focus == RELAYS { &mut self.relays.filter } else { &mut self.peers.table.filter })
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        match ui.focus {
            PEERS => self.peers.selected(ui).map(|peer| peer.address.clone()),
            RELAYS => self.relays.selection_text(ui),
            CHAIN => self.blocks.selected(ui).map(|block| block.id.clone()),
            _ => ui.selected_node().map(|node| node.address_or_name().to_owned()),
        }
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        match ctx.ui.focus {
            RELAYS => self.relays.explained(ctx.ui),
            CHAIN => Some(("block".to_owned(), "block")),
            _ => ctx.ui.selected_node().map(|node| ctx.explained_state(node)),
        }
    }

    fn draw_head(&mut self, ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
        let Some(node) = ctx.ui.selected_node() else { return area };
        let rows = match Size::of(ctx.buf.area) {
            Size::Tiny => 1,
            _ if ctx.snapshot.is_single() && !has_chart(ctx) => 3,
            _ => 2,
        };
        let (head, rest) = layout::top(area, rows);
        draw_identity(ctx, head, node);
        draw_progress(ctx, layout::row(head, 1), node);
        bandwidth::sparklines(ctx, layout::row(head, 2), &node.traffic);
        rest
    }

    fn table(&mut self, _ui: &UiState) -> Option<&mut Table> {
        Some(&mut self.peers.table)
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let Some(node) = ctx.ui.selected_node() else { return Vec::new() };
        if ctx.snapshot.is_single() {
            return areas_of_single_node(ctx, area, node);
        }
        if Size::of(ctx.buf.area) != Size::Full {
            let third = area.height / 3;
            let (peers, rest) = layout::top(area, rows(peer_rows(node), 2).clamp(3, third.max(3)));
            let (relays, chain) = layout::top(rest, rest.height.div_ceil(2));
            return vec![(PEERS, peers), (RELAYS, relays), (CHAIN, chain)];
        }
        let (upper, lower) = layout::bottom(area, DETAIL_ROWS);
        let (peers, middle) = layout::top(upper, rows(peer_rows(node), 3).clamp(5, upper.height / 2));
        let (relays, chain) = layout::left(middle, layout::share(middle.width, 56));
        let (traffic, rest) = layout::left(lower, layout::share(lower.width, 38));
        let (details, problems) = layout::left(rest, layout::share(rest.width, 50));
        vec![(PEERS, peers), (RELAYS, relays), (CHAIN, chain), (TRAFFIC, traffic), (DETAILS, details), (PROBLEMS, problems)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let Some(node) = ctx.ui.selected_node() else { return };
        match panel {
            PEERS => self.peers.draw(ctx, area, node),
            RELAYS => self.relays.draw(ctx, area),
            CHAIN if ctx.snapshot.is_single() => cards::draw(ctx, area),
            CHAIN => self.blocks.draw(ctx, area, node),
            DETAILS => draw_details(ctx, area, node),
            TRAFFIC => bandwidth::draw(ctx, area, "Traffic", &node.traffic),
            _ => self.problems.draw_node(ctx, area, node.index),
        }
    }
}

/// Whether the page of a single node has room for a chart of the traffic beside the messages.
fn has_chart(ctx: &RenderContext<'_>) -> bool {
    Size::of(ctx.buf.area) == Size::Full && ctx.buf.area.width >= CHART_WIDTH
}

fn peer_rows(node: &model::Node) -> usize {
    node.peers.len().max(1) + node.absent_peers.len()
}

/// Peers at the top and the chain at the bottom. Problems take room only while there are any.
fn areas_of_single_node(ctx: &RenderContext<'_>, area: Rect, node: &model::Node) -> Vec<(Panel, Rect)> {
    let border = Size::of(ctx.buf.area).border_rows();
    let (rest, chain) = layout::bottom(area, cards::height(ctx, area.width, area.height / 4));
    let (peers, middle) =
        layout::top(rest, rows(peer_rows(node), border + u16::from(!node.peers.is_empty())).min(rest.height / 2));
    let (problems, middle) = layout::top(middle, problems::height(ctx, area.width).min(area.height / 4));
    let (relays, side) = layout::left(middle, if has_chart(ctx) { layout::share(middle.width, 65) } else { middle.width });
    let (traffic, details) = layout::bottom(side, if side.height >= DETAIL_ROWS + CHART_ROWS { DETAIL_ROWS } else { 0 });
    vec![(PEERS, peers), (RELAYS, relays), (CHAIN, chain), (TRAFFIC, traffic), (DETAILS, details), (PROBLEMS, problems)]
}

/// Name, state, and the address that other nodes can dial.
fn draw_identity(ctx: &mut RenderContext<'_>, area: Rect, node: &model::Node) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let (symbol, word, style) = ctx.node_state(node);
    // A node is also ok while it has no peers, so that time would only be its uptime.
    let has_duration = ctx.condition(node) != Condition::State(NodeState::Ok);
    let since = format::duration(snapshot.clock.elapsed.saturating_sub(ctx.state_since(node)));
    let position =
        if snapshot.is_single() { format!("balance {}", format::coins(node.balance)) } else { ctx.node_position(node) };
    let mut writer = ctx.line(area);
    writer.skip(1).put(&node.name, theme.title).skip(2).put(symbol, style).put(" ", theme.text).put(word, style);
    if has_duration {
        writer.put(" for ", theme.label).put(&since, theme.text);
    }
    if let Some(reason) = node.reason.as_deref().filter(|_| node.state == NodeState::Down) {
        writer.put(": ", theme.label).put(reason, theme.bad);
    } else {
        // In a simulation, no one can dial it.
        if !node.address.is_empty() {
            writer.skip(3).put("at ", theme.label).put(&node.address, theme.accent);
        }
        let (reachability, style) = match node.reachability {
            Reachability::Reachable { address } if address.to_string() == node.address => ("reachable".to_owned(), theme.ok),
            Reachability::Reachable { .. } => (node.reachability.to_string(), theme.ok),
            Reachability::BehindRouter { .. } => ("behind a router".to_owned(), theme.warn),
            Reachability::Unknown => ("reachability unknown".to_owned(), theme.label),
        };
        // The nodes of a cluster test it only if some are behind routers.
        let is_tested = snapshot.is_single() || node.reachability != Reachability::Unknown;
        // The id is of more use than an open question.
        let reserved = if node.reachability == Reachability::Unknown { ID_COLUMNS } else { 0 };
        if is_tested && writer.room() > position.len() + reserved + reachability.len() + 4 {
            writer.skip(3).put(&reachability, style);
        }
        if !node.id.is_empty() && writer.room() > position.len() + ID_COLUMNS {
            writer.skip(3).put("id ", theme.label).put(id_prefix(&node.id), theme.text);
        }
    }
    if let Some(group) = &node.group {
        writer.skip(3).put("group ", theme.label).put(group, theme.text);
    }
    if writer.room() > position.len() + 2 {
        writer.end_at(position.len() + 1).put(&position, theme.label);
    }
}

/// A bar for the synchronization, with rate and ETA.
fn draw_progress(ctx: &mut RenderContext<'_>, area: Rect, node: &model::Node) {
    let (theme, sync) = (ctx.theme, &node.sync);
    let percent = node.synced_percent();
    let style = ctx.node_state(node).2;
    let target = sync.target.max(node.height);
    let text = match (node.state, sync.phase) {
        (NodeState::Down, _) => format!("stopped at block {}", node.height),
        _ if node.sync_failure().is_some() => format!("stalled at {} of {target}: no peer has the next block", node.height),
        (_, SyncPhase::Synced | SyncPhase::Idle | SyncPhase::Paused) => {
            format!("{}, block {}", phase_label(sync.phase), node.height)
        }
        (_, phase) => {
            let eta = sync.eta.map_or_else(|| "no ETA yet".to_owned(), |eta| format!("ETA {}", format::duration(eta)));
            let rate = format!("{:.0}/s", sync.blocks_per_second);
            format!("{}: {} of {target}, {rate}, {eta}", phase_label(phase), node.height)
        }
    };
    let mut writer = ctx.line(area);
    let columns = (usize::from(area.width) / 5).clamp(8, 40);
    writer.skip(1).put("sync ", theme.label).bar(columns, percent.unwrap_or(0) as f64, 100.0, style, theme.border);
    writer.right(5, &percent.map_or_else(|| "--".to_owned(), |percent| format!("{percent}%")), theme.title);
    writer.skip(2).put(&text, theme.text);
    for (name, value) in &node.values {
        writer.skip(3).put(name, theme.accent).skip(1).put(&value.to_string(), theme.text);
    }
}

fn draw_details(ctx: &mut RenderContext<'_>, area: Rect, node: &model::Node) {
    let theme = ctx.theme;
    let inside = ctx.frame(area, "Mining and mempool", "");
    let (count, bytes) = node.mempool;
    let mining = node.mining.filter(|_| node.state != NodeState::Down);
    let tries = mining.map_or_else(|| "off".to_owned(), |mining| format!("{} hashes/s", format::count(mining.tries_per_second)));
    let mining = mining.filter(|mining| mining.tries_per_second > 0);
    let own_block = match mining.map(|mining| mining.difficulty as f64 / mining.tries_per_second as f64) {
        Some(seconds) if seconds < 60.0 => format!("about every {}", format::millis(Duration::from_secs_f64(seconds))),
        Some(seconds) => {
            format!("about every {}", format::duration(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)))
        }
        None => "--".to_owned(),
    };
    let reorgs = match node.reorgs {
        (0, _) => "none".to_owned(),
        (count, deepest) => format!("{} (deepest {deepest})", format::count(count)),
    };
    let rows = [
        ("mining", tries),
        ("own block", own_block),
        ("mempool", format!("{} txs, {}", format::count(count), format::bytes(bytes))),
        ("this run", format!("mined {}, received {}", format::count(node.blocks_mined), format::count(node.blocks_received))),
        ("balance", format::coins(node.balance)),
        ("reorgs", reorgs),
        ("addresses", format!("{} known", node.known_addresses)),
    ];
    for (row, (label, value)) in rows.iter().enumerate() {
        ctx.line(layout::row(inside, row)).skip(1).left(LABEL, label, theme.label).put(value, theme.text);
    }
}
