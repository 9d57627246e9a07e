//! The Cluster view: all nodes on one page.

use super::View;
use super::conversation;
use super::logs::{is_watched_and_down, open_last_lines};
use super::stack::{Stack, beside};
use crate::canvas::layout::{self, Size};
use crate::input::edit_keys;
use crate::input::fault_keys;
use crate::input::outcome::Outcome;
use crate::keys::Action;
use crate::panels::events::Events;
use crate::panels::nodes::Nodes;
use crate::panels::ranking::Ranking;
use crate::panels::relays::Relays;
use crate::panels::reports::Reports;
use crate::panels::sequence::Diagram;
use crate::panels::topology::Topology;
use crate::panels::topology::matrix::{self, SharedRows};
use crate::panels::{bandwidth, cards};
use crate::state::location::Screen;
use crate::state::observed_link::ObservedLink;
use crate::state::{RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{HostKind, RunKind};

const NODES: Panel = 0;
const EVENTS: Panel = 1;
/// The panel of relayed messages, or of the sequence diagram if the cluster runs only a custom
/// protocol.
const RELAYS: Panel = 2;
const TOPOLOGY: Panel = 3;
/// The panel with the bandwidth chart, or with the ranking in a class.
const BANDWIDTH: Panel = 4;
/// The panel with the chain's cards, or with the reports if the cluster runs only a custom
/// protocol.
const CHAIN: Panel = 5;
/// The height of a list with one item, including its frame.
const MIN_LIST: u16 = 3;

/// The rows that the table of watched nodes leaves for their events, on small and on large screens.
const MIN_WATCHED_EVENTS: (u16, u16) = (5, 10);
/// The minimum height below the table of watched nodes at which the chain's cards get their full
/// height.
const ROOM_FOR_BRANCHES: u16 = 24;
/// The height of the chain's cards if the watched nodes leave little room below them.
const LOW_CARDS: u16 = 6;

/// The height of a topology that looks about square, as a percentage of its width in columns.
const TOPOLOGY_ROWS: u16 = 40;
/// The width that the table of nodes needs on a small screen.
const TABLE_COLUMNS: u16 = 44;
/// The minimum width of the topology beside the table of nodes on a small screen.
const MIN_TOPOLOGY: u16 = 30;
/// The width that the table of nodes keeps, as long as the link matrix beside it can make its cells
/// narrower.
const WIDE_TABLE: u16 = 84;
/// The minimum width of the link matrix, which its legend needs.
const MIN_MATRIX: u16 = 44;
/// The width that the table of watched nodes keeps beside the link matrix. It also has to show
/// their last half hour.
const WIDE_WATCHED_TABLE: u16 = 98;
/// The minimum width of the link matrix beside the table of watched nodes.
const MIN_WATCHED_MATRIX: u16 = 32;

#[derive(Clone)]
pub(crate) struct Cluster {
    nodes: Nodes,
    events: Events,
    relays: Relays,
    topology: Topology,
    /// The screen rows that the table of nodes last drew, while the network is shown as a matrix
    /// that shares them.
    shared_rows: Option<SharedRows>,
    ranking: Ranking,
    diagram: Diagram,
    reports: Reports,
}

impl Default for Cluster {
    fn default() -> Self {
        Self {
            nodes: Nodes::default(),
            events: Events::default(),
            relays: Relays::short(),
            topology: Topology::default(),
            shared_rows: None,
            ranking: Ranking::default(),
            diagram: Diagram::default(),
            reports: Reports::default(),
        }
    }
}

/// Lays out the Cluster view for a large screen: the topology above the messages on the left;
/// nodes, events and bandwidth on the right; and the chain below them. The sizes depend only on the
/// screen and on the room for the nodes.
fn full_areas(ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
    let (upper, chain) = layout::bottom(area, cards::height(ctx, area));
    let topology_rows = upper.height - (upper.height * 3 / 10).clamp(5, 12).min(upper.height);
    let (left, right) = layout::left(upper, layout::share(area.width, 46));
    let (topology, relays) = layout::top(left, topology_rows);
    let most = layout::share(right.height, 60).min(right.height.saturating_sub(9));
    let (nodes, rest) =
        layout::top(right, Nodes::height(ctx.expected_nodes(), Size::Full).min(most));
    let lower = if ctx.ui.host.kind == HostKind::Class {
        layout::share(rest.height, 60)
    } else {
        (rest.height / 2).clamp(4, 12)
    };
    let (events, bandwidth) = layout::bottom(rest, lower.min(rest.height.saturating_sub(MIN_LIST)));
    vec![
        (TOPOLOGY, topology),
        (NODES, nodes),
        (RELAYS, relays),
        (EVENTS, events),
        (BANDWIDTH, bandwidth),
        (CHAIN, chain),
    ]
}

/// Lays out the Cluster view for a small screen, with one list below the other. The topology is
/// beside the nodes or above them, if there is room for it.
fn compact_areas(ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
    // The table gets what the other panels can spare, if that is enough for all nodes.
    let table = Nodes::height(ctx.expected_nodes(), Size::Compact);
    let spare = area.height.saturating_sub(cards::height(ctx, area) + 2 * MIN_LIST);
    let rows = layout::share(area.height, 48).max(if table <= spare { table } else { 0 });
    let Stack { top, relays, events, bandwidth, chain } = Stack::new(ctx, area, rows);
    let (topology, nodes) = match top.width.saturating_sub(TABLE_COLUMNS + 1) {
        columns @ MIN_TOPOLOGY.. if top.height >= 7 => beside(top, columns),
        _ => layout::top(top, if top.height >= 14 { top.height * 3 / 5 } else { 0 }),
    };
    vec![
        (TOPOLOGY, topology),
        (NODES, nodes),
        (RELAYS, relays),
        (EVENTS, events),
        (BANDWIDTH, bandwidth),
        (CHAIN, chain),
    ]
}

/// Returns the width of the link matrix, if the page has one.
fn matrix_columns(ctx: &RenderContext<'_>) -> Option<u16> {
    let page = ctx.buf.area;
    if ctx.ui.here().enlarged || Size::of(page) == Size::Tiny || is_of_protocol(ctx.ui) {
        return None;
    }

    let (table, least) = match ctx.snapshot.kind {
        RunKind::Watch => (WIDE_WATCHED_TABLE, MIN_WATCHED_MATRIX),
        _ => (WIDE_TABLE, MIN_MATRIX),
    };
    let wanted = matrix::width(ctx.expected_nodes(), page.width.saturating_sub(table)).max(least);
    let columns = wanted.min(page.width.saturating_sub(TABLE_COLUMNS + 1));
    Topology::is_matrix(ctx, columns).then_some(columns)
}

/// Lays out the table of nodes with the link matrix on its right. The table is listed first,
/// because the matrix needs to know its rows.
fn table_and_matrix(ctx: &RenderContext<'_>, area: Rect, columns: u16) -> [(Panel, Rect); 2] {
    let table = area.width.saturating_sub(columns);
    let (nodes, matrix) = if Size::of(ctx.buf.area) == Size::Full {
        layout::left(area, table)
    } else {
        beside(area, table - 1)
    };
    [(NODES, nodes), (TOPOLOGY, matrix)]
}

/// Lays out the Cluster view with a link matrix: the nodes and the matrix above the lists and the
/// bandwidth, and the chain below them.
fn matrix_areas(ctx: &RenderContext<'_>, area: Rect, columns: u16) -> Vec<(Panel, Rect)> {
    let size = Size::of(ctx.buf.area);
    let rows = Nodes::height(ctx.expected_nodes(), size) + matrix::LEGEND_ROWS;
    if size != Size::Full {
        let Stack { top, relays, events, bandwidth, chain } = Stack::new(ctx, area, rows);
        let others = [(RELAYS, relays), (EVENTS, events), (BANDWIDTH, bandwidth), (CHAIN, chain)];
        return table_and_matrix(ctx, top, columns).into_iter().chain(others).collect();
    }

    let (upper, chain) = layout::bottom(area, cards::height(ctx, area));
    let (top, lists) = layout::top(upper, rows.min(upper.height.saturating_sub(2 * MIN_LIST)));
    let (relays, rest) = layout::left(lists, layout::share(area.width, 36));
    let (events, bandwidth) = layout::left(rest, layout::share(rest.width, 58));
    let others = [(RELAYS, relays), (EVENTS, events), (BANDWIDTH, bandwidth), (CHAIN, chain)];
    table_and_matrix(ctx, top, columns).into_iter().chain(others).collect()
}

/// Returns whether the cluster runs a custom protocol and has no blockchain, so that the page is
/// about the protocol.
fn is_of_protocol(ui: &UiState) -> bool {
    ui.snapshot.is_chainless && ui.snapshot.sequence.is_some()
}

/// Lays out the Cluster view for a custom protocol: its values and reports above its messages, and
/// the network beside them if there is room.
fn protocol_areas(ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
    let size = Size::of(ctx.buf.area);
    let table = Nodes::height(ctx.expected_nodes(), size).min(layout::share(area.height, 36));
    let lists = (area.height / 5).clamp(MIN_LIST, 10);
    let (upper, diagram) = layout::top(area, table + lists);
    if size != Size::Full {
        let (nodes, lists) = layout::top(upper, table);
        let (reports, events) = beside(lists, lists.width / 2);
        return vec![(NODES, nodes), (CHAIN, reports), (EVENTS, events), (RELAYS, diagram)];
    }
    let (topology, right) = layout::left(upper, layout::share(area.width, 28));
    let (nodes, lists) = layout::top(right, table);
    let (reports, events) = layout::left(lists, layout::share(lists.width, 42));
    vec![
        (TOPOLOGY, topology),
        (NODES, nodes),
        (CHAIN, reports),
        (EVENTS, events),
        (RELAYS, diagram),
    ]
}

/// Lays out the Cluster view for watched nodes. Their table is at the top, and their events get the
/// most room, because an operator asks what has happened.
fn watch_areas(ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
    let size = Size::of(ctx.buf.area);
    let min_events = if size == Size::Full { MIN_WATCHED_EVENTS.1 } else { MIN_WATCHED_EVENTS.0 };
    let matrix = matrix_columns(ctx);
    let table =
        Nodes::height(ctx.expected_nodes(), size) + matrix.map_or(0, |_| matrix::LEGEND_ROWS);
    let (nodes, rest) = layout::top(area, table.min(area.height.saturating_sub(min_events)));

    // The other panels appear as far as the events have rows to spare.
    let if_room = |rest: Rect, rows: u16| if rest.height >= min_events + rows { rows } else { 0 };
    let cards = cards::height(ctx, area);
    let cards = if rest.height < ROOM_FOR_BRANCHES { cards.min(LOW_CARDS) } else { cards };
    let (rest, chain) = layout::bottom(rest, if_room(rest, cards));
    let (upper, lower) = layout::bottom(rest, if_room(rest, (rest.height / 3).clamp(4, 12)));

    let side_by_side = |area, columns| {
        if size == Size::Full { layout::left(area, columns) } else { beside(area, columns) }
    };
    let columns = layout::share(area.width, 46);
    let (relays, mut bandwidth) = side_by_side(
        lower,
        if area.width >= 100 { columns } else { layout::share(area.width, 62) },
    );

    let (network, events) = match matrix {
        // Many nodes leave no rows for the bandwidth, so it takes some columns of the events.
        Some(columns) if lower.is_empty() && area.width >= 100 => {
            let events;
            (events, bandwidth) = side_by_side(upper, layout::share(area.width, 66));
            (table_and_matrix(ctx, nodes, columns), events)
        }
        Some(columns) => (table_and_matrix(ctx, nodes, columns), upper),
        None => {
            let (topology, events) = if area.width >= 100 {
                side_by_side(upper, columns)
            } else {
                layout::left(upper, 0)
            };
            ([(NODES, nodes), (TOPOLOGY, topology)], events)
        }
    };
    network
        .into_iter()
        .chain([(EVENTS, events), (RELAYS, relays), (BANDWIDTH, bandwidth), (CHAIN, chain)])
        .collect()
}

impl View for Cluster {
    fn opened(&mut self, _ui: &mut UiState) {
        self.events = Events::default();
        self.reports = Reports::default();
        self.relays.cursor.selected = None;
    }

    fn unfocused(&mut self, ui: &UiState, panel: Panel) {
        match panel {
            EVENTS => self.events = Events::default(),
            RELAYS if is_of_protocol(ui) => self.diagram.follow(),
            RELAYS => self.relays.cursor.selected = None,
            CHAIN => self.reports = Reports::default(),
            _ => {}
        }
    }

    /// Selects a visible node, so that keys apply to it.
    fn focused(&mut self, ui: &mut UiState) {
        if ui.focus() == NODES {
            self.nodes.step(ui, 0);
        }
    }

    fn has_panel(&self, ui: &UiState, panel: Panel) -> bool {
        panel != CHAIN || !ui.snapshot.is_chainless || is_of_protocol(ui)
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            EVENTS => self.events.step(by, ui),
            RELAYS if is_of_protocol(ui) => self.diagram.step(by, ui.sequence()),
            CHAIN if is_of_protocol(ui) => self.reports.step(by, ui),
            RELAYS => self.relays.step(by, ui),
            BANDWIDTH if ui.host.kind == HostKind::Class => self.ranking.step(ui, by),
            _ => self.nodes.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Enter if is_of_protocol(ui) && matches!(ui.focus(), RELAYS | CHAIN) => {
                let message = self
                    .diagram
                    .selected(ui.sequence())
                    .map(|(sequence, position)| &*sequence.rows[position]);
                let row = if ui.focus() == RELAYS { message } else { self.reports.selected(ui) };
                return match row {
                    Some(row) => Outcome::Open(Screen::DiagramAt(Box::new(row.clone()))),
                    None => Outcome::open_view(ViewId::Messages),
                };
            }
            Action::Enter if ui.focus() == RELAYS => {
                return Outcome::open_relay(self.relays.selected(ui), &ui.snapshot);
            }
            Action::Enter if ui.focus() == EVENTS => return self.events.open(ui),
            Action::Enter
                if ui.focus() != CHAIN
                    && let Some(other) = ui.here().link_to =>
            {
                return conversation::open(ObservedLink::between(&ui.snapshot, ui.node, other));
            }
            Action::Enter
                if ui.focus() != CHAIN && ui.selected_node().is_some_and(is_watched_and_down) =>
            {
                return open_last_lines(ui);
            }
            Action::Enter => {
                return Outcome::open_view(if ui.focus() == CHAIN {
                    ViewId::Chain
                } else {
                    ViewId::Node
                });
            }
            Action::Topology | Action::Ranking => {
                let panel = if action == Action::Topology { TOPOLOGY } else { BANDWIDTH };
                ui.here_mut().enlarged = !(ui.here().enlarged && ui.focus() == panel);
                ui.set_focus(if ui.here().enlarged { panel } else { NODES });
            }
            Action::Metric => {
                // Only a graph has room for labels.
                if self.shared_rows.take().is_some() {
                    ui.here_mut().enlarged = true;
                    ui.set_focus(TOPOLOGY);
                }
                self.topology.next_metric();
            }
            Action::Back if ui.here().link_to.is_some() => ui.here_mut().link_to = None,
            Action::Back if !ui.here().marked.is_empty() => ui.location.clear_marks(),
            Action::Back => return Outcome::Back,
            Action::NextLink
                if ui.here().link_to.is_none() && ui.snapshot.linked_nodes(ui.node).is_empty() =>
            {
                return Outcome::Rejected(format!(
                    "{} has no links",
                    ui.snapshot.node_name(ui.node)
                ));
            }
            Action::NextLink => ui.next_link(),
            Action::Mark => ui.toggle_mark(),
            Action::AddNode
            | Action::RemoveNode
            | Action::ToggleLink
            | Action::HashPower
            | Action::DoubleSpend => {
                return edit_keys::outcome(action, ui);
            }
            _ => return fault_keys::outcome(action, ui, Ok(ui.here().link_to)),
        }
        Outcome::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        match ui.focus() {
            EVENTS => self.events.select(row, ui),
            CHAIN => self.reports.select(row, ui),
            _ if is_of_protocol(ui) => self.diagram.select(row, ui.sequence()),
            _ => self.relays.select(row, ui),
        }
    }

    fn filter(&mut self, ui: &UiState) -> Option<&mut String> {
        Some(match ui.focus() {
            RELAYS if is_of_protocol(ui) => &mut self.diagram.filter,
            RELAYS => &mut self.relays.filter,
            _ => &mut self.nodes.0.filter,
        })
    }

    fn table(&mut self, _ui: &UiState) -> Option<&mut Table> {
        Some(&mut self.nodes.0)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        match ui.focus() {
            EVENTS => self.events.selected(ui).map(|event| event.text.clone()),
            RELAYS if is_of_protocol(ui) => self.diagram.selection_text(ui),
            CHAIN if is_of_protocol(ui) => {
                self.reports.selected(ui).map(|report| report.entry.label().0)
            }
            RELAYS => self.relays.selection_text(ui),
            _ => ui.selected_node().map(|node| node.address_or_name().to_owned()),
        }
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        match ctx.ui.focus() {
            EVENTS => None,
            RELAYS | CHAIN if is_of_protocol(ctx.ui) => None,
            RELAYS => self.relays.explained(ctx.ui),
            _ => ctx.ui.selected_node().map(|node| ctx.explained_state(node)),
        }
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        match Size::of(ctx.buf.area) {
            Size::Full | Size::Compact if ctx.snapshot.kind == RunKind::Watch => {
                watch_areas(ctx, area)
            }
            _ if is_of_protocol(ctx.ui) => protocol_areas(ctx, area),
            _ if let Some(columns) = matrix_columns(ctx) => matrix_areas(ctx, area, columns),
            Size::Full => full_areas(ctx, area),
            _ => compact_areas(ctx, area),
        }
    }

    /// Lays out the enlarged panel. On an upright screen, such as a phone, an enlarged topology
    /// keeps its shape, and the chain and the messages get the rest.
    fn enlarged_areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let (topology, rest) = layout::top(area, layout::share(area.width, TOPOLOGY_ROWS));
        if ctx.ui.focus() != TOPOLOGY
            || Size::of(ctx.buf.area) != Size::Compact
            || rest.height < 2 * MIN_LIST
        {
            return vec![(ctx.ui.focus(), area)];
        }
        let (chain, relays) = layout::top(rest, cards::height(ctx, area).min(rest.height / 2));
        vec![(TOPOLOGY, topology), (CHAIN, chain), (RELAYS, relays)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let has_matrix = matrix_columns(ctx).is_some();
        if !has_matrix {
            self.shared_rows = None;
        }

        match panel {
            NODES if Size::of(ctx.buf.area) == Size::Tiny => _ = self.nodes.draw_rows(ctx, area),
            NODES if has_matrix => {
                self.shared_rows = Some(self.nodes.draw_beside_matrix(ctx, area))
            }
            NODES => self.nodes.draw(ctx, area),
            EVENTS => self.events.draw(ctx, area),
            RELAYS if is_of_protocol(ctx.ui) => self.diagram.draw(ctx, area),
            CHAIN if is_of_protocol(ctx.ui) => self.reports.draw(ctx, area),
            RELAYS => self.relays.draw(ctx, area),
            TOPOLOGY if let Some(rows) = &self.shared_rows => matrix::draw(ctx, area, rows),
            TOPOLOGY => self.topology.draw(ctx, area),
            CHAIN => cards::draw(ctx, area),
            _ if ctx.ui.host.kind == HostKind::Class => self.ranking.draw(ctx, area),
            _ => bandwidth::draw(ctx, area, None),
        }
    }
}
