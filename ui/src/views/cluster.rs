//! The Cluster view: all nodes on one page.

use super::logs::{is_watched_and_down, open_last_lines};
use super::stack::{Stack, beside, side_by_side};
use super::{View, conversation};
use crate::canvas::layout::{self, Size};
use crate::input::followup::Followup;
use crate::input::{edit_keys, fault_keys};
use crate::keys::Action;
use crate::panels::chain::cards;
use crate::panels::history::events::Events;
use crate::panels::network::nodes::Nodes;
use crate::panels::network::ranking::Ranking;
use crate::panels::protocol::reports::Reports;
use crate::panels::protocol::sequence::Diagram;
use crate::panels::topology::Topology;
use crate::panels::topology::matrix::{self, SharedRows};
use crate::panels::traffic::bandwidth;
use crate::panels::traffic::relays::Relays;
use crate::state::location::Screen;
use crate::state::observed_link::ObservedLink;
use crate::state::{RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Viewpoint;

const NODES: Panel = 0;
const EVENTS: Panel = 1;
/// The panel of relayed messages, or of the sequence diagram if the cluster runs only a custom
/// protocol.
const RELAYS: Panel = 2;
const TOPOLOGY: Panel = 3;
/// The panel with the bandwidth chart. In a class, it shows the ranking of the students instead.
const BANDWIDTH: Panel = 4;
/// The panel that draws the chain's blocks as cards. If the cluster runs only a custom protocol, it
/// shows that protocol's reports instead.
const CHAIN: Panel = 5;
/// The height of a list with one item, including its frame.
const MIN_LIST: u16 = 3;

/// The rows that the other panels leave for the events of watched nodes, on a large screen.
const MIN_WATCHED_EVENTS: u16 = 10;
/// The rows that the other panels leave for the events of watched nodes, on a small screen.
const MIN_WATCHED_EVENTS_COMPACT: u16 = 5;
/// The minimum width at which the events of watched nodes share their rows with another panel.
const WIDE_WATCH_PAGE: u16 = 100;
/// The minimum height below the table of watched nodes at which the chain's cards get their full
/// height.
const ROOM_FOR_BRANCHES: u16 = 24;
/// The height of the chain panel if the table of watched nodes leaves little room below it.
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
/// The width that the table of watched nodes keeps beside the link matrix. This table needs extra
/// room for each node's uptime in the last half hour.
const WIDE_WATCHED_TABLE: u16 = 98;
/// The height that the messages and the bandwidth of watched nodes get before the chain is shown.
const MIN_WATCHED_TRAFFIC: u16 = 5;
/// The minimum width of the link matrix beside the table of watched nodes.
const MIN_WATCHED_MATRIX: u16 = 32;

#[derive(Clone)]
pub(crate) struct ClusterView {
    nodes: Nodes,
    events: Events,
    relays: Relays,
    topology: Topology,
    /// The screen rows in which the table of nodes was last drawn. It is only set while the link
    /// matrix is shown beside the table, because the matrix uses the same rows.
    shared_rows: Option<SharedRows>,
    ranking: Ranking,
    diagram: Diagram,
    reports: Reports,
}

impl Default for ClusterView {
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
/// screen and on the expected number of nodes.
fn full_areas(ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
    let (upper, chain) = layout::bottom(area, cards::height(ctx, area));
    let (left, right) = layout::left(upper, layout::share(area.width, 46));

    let relay_rows = (upper.height * 3 / 10).clamp(5, 12).min(upper.height);
    let (topology, relays) = layout::top(left, upper.height - relay_rows);

    let max_table_rows = layout::share(right.height, 60).min(right.height.saturating_sub(9));
    let table_rows = Nodes::height(ctx.expected_nodes(), Size::Full).min(max_table_rows);
    let (nodes, rest) = layout::top(right, table_rows);

    // In a class, the bandwidth panel shows the ranking, which needs more rows.
    let bandwidth_rows = if ctx.ui.viewpoint() == Viewpoint::Class {
        layout::share(rest.height, 60)
    } else {
        (rest.height / 2).clamp(4, 12)
    };
    let (events, bandwidth) =
        layout::bottom(rest, bandwidth_rows.min(rest.height.saturating_sub(MIN_LIST)));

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
    // The top grows into what the other panels can spare, if that is enough to list all nodes.
    let table_rows = Nodes::height(ctx.expected_nodes(), Size::Compact);
    let spare_rows = area.height.saturating_sub(cards::height(ctx, area) + 2 * MIN_LIST);
    let mut top_rows = layout::share(area.height, 48);
    if table_rows <= spare_rows {
        top_rows = top_rows.max(table_rows);
    }
    let Stack { top, relays, events, bandwidth, chain } = Stack::new(ctx, area, top_rows);

    let spare_columns = top.width.saturating_sub(TABLE_COLUMNS + 1);
    let (topology, nodes) = if spare_columns >= MIN_TOPOLOGY && top.height >= 7 {
        beside(top, spare_columns)
    } else {
        let topology_rows = if top.height >= 14 { top.height * 3 / 5 } else { 0 };
        layout::top(top, topology_rows)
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

    let (table, least) = match ctx.ui.viewpoint() {
        Viewpoint::WatchedNodes => (WIDE_WATCHED_TABLE, MIN_WATCHED_MATRIX),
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
    let is_wide = area.width >= WIDE_WATCH_PAGE;
    let matrix = matrix_columns(ctx);
    let legend_rows = if matrix.is_some() { matrix::LEGEND_ROWS } else { 0 };
    let bands = WatchBands::new(ctx, area, Nodes::height(ctx.expected_nodes(), size) + legend_rows);

    // On a wide page, the messages line up with the topology above them.
    let topology_columns = layout::share(area.width, 46);
    let relay_columns = if is_wide { topology_columns } else { layout::share(area.width, 62) };
    let (relays, mut bandwidth) = side_by_side(size, bands.traffic, relay_columns);

    // The network is a matrix beside the table, or else a graph beside the events.
    let mut events = bands.events;
    let network = if let Some(columns) = matrix {
        table_and_matrix(ctx, bands.table, columns)
    } else {
        let topology;
        (topology, events) = if is_wide {
            side_by_side(size, events, topology_columns)
        } else {
            layout::left(events, 0)
        };
        [(NODES, bands.table), (TOPOLOGY, topology)]
    };

    // If many nodes leave no rows for the bandwidth, it takes some columns from the events.
    if matrix.is_some() && bands.traffic.is_empty() && is_wide {
        (events, bandwidth) = side_by_side(size, events, layout::share(area.width, 66));
    }

    let others = [(EVENTS, events), (RELAYS, relays), (BANDWIDTH, bandwidth), (CHAIN, bands.chain)];
    network.into_iter().chain(others).collect()
}

/// The horizontal bands of the page for watched nodes, from top to bottom.
struct WatchBands {
    table: Rect,
    events: Rect,
    /// The area for the messages and the bandwidth chart. It is empty if the list of events needs
    /// those rows.
    traffic: Rect,
    /// The area of the chain panel. It is empty if the list of events needs those rows.
    chain: Rect,
}

impl WatchBands {
    /// Divides the page for watched nodes into horizontal bands. The events keep their minimum
    /// height, and the rest goes first to the table, which wants `table_rows`, then to the traffic,
    /// and then to the chain.
    fn new(ctx: &RenderContext<'_>, page: Rect, table_rows: u16) -> Self {
        let is_large = Size::of(ctx.buf.area) == Size::Full;
        let min_events = if is_large { MIN_WATCHED_EVENTS } else { MIN_WATCHED_EVENTS_COMPACT };

        let (table, rest) =
            layout::top(page, table_rows.min(page.height.saturating_sub(min_events)));

        let mut card_rows = cards::height(ctx, page);
        if rest.height < ROOM_FOR_BRANCHES {
            card_rows = card_rows.min(LOW_CARDS);
        }
        let has_cards = rest.height >= min_events + MIN_WATCHED_TRAFFIC + card_rows;
        let (rest, chain) = layout::bottom(rest, if has_cards { card_rows } else { 0 });

        let spare_rows = rest.height.saturating_sub(min_events);
        let traffic_rows = (rest.height / 3).clamp(MIN_WATCHED_TRAFFIC, 12).min(spare_rows);
        let has_traffic = traffic_rows >= MIN_LIST;
        let (events, traffic) = layout::bottom(rest, if has_traffic { traffic_rows } else { 0 });
        Self { table, events, traffic, chain }
    }
}

/// Enlarges a panel, or returns to the table of nodes if it is enlarged already.
fn toggle_enlarged(ui: &mut UiState, panel: Panel) {
    let was_enlarged = ui.here().enlarged && ui.focus() == panel;
    ui.here_mut().enlarged = !was_enlarged;
    ui.set_focus(if was_enlarged { NODES } else { panel });
}

impl ClusterView {
    /// Opens what is selected in the panel with the focus.
    fn open_selection(&mut self, ui: &mut UiState) -> Followup {
        match ui.focus() {
            RELAYS | CHAIN if is_of_protocol(ui) => {
                let message = self
                    .diagram
                    .selected(ui.sequence())
                    .map(|(sequence, position)| &*sequence.rows[position]);
                let row = if ui.focus() == RELAYS { message } else { self.reports.selected(ui) };
                match row {
                    Some(row) => Followup::Open(Screen::DiagramAt(Box::new(row.clone()))),
                    None => Followup::open_view(ViewId::Messages),
                }
            }
            RELAYS => Followup::open_relay(self.relays.selected(ui), &ui.snapshot),
            EVENTS => self.events.open(ui),
            CHAIN => Followup::open_view(ViewId::Chain),

            // The other panels select a node, or one of its links.
            _ if let Some(other) = ui.here().link_to => {
                conversation::open(ObservedLink::between(&ui.snapshot, ui.node, other))
            }
            _ if ui.selected_node().is_some_and(is_watched_and_down) => open_last_lines(ui),
            _ => Followup::open_view(ViewId::Node),
        }
    }
}

impl View for ClusterView {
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
            BANDWIDTH if ui.viewpoint() == Viewpoint::Class => self.ranking.step(ui, by),
            _ => self.nodes.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Enter => return self.open_selection(ui),
            Action::Topology => toggle_enlarged(ui, TOPOLOGY),
            Action::Ranking => toggle_enlarged(ui, BANDWIDTH),
            Action::Metric => {
                // The matrix has no room for the metric's labels, so switch to the enlarged graph.
                if self.shared_rows.is_some() {
                    self.shared_rows = None;
                    ui.here_mut().enlarged = true;
                    ui.set_focus(TOPOLOGY);
                }
                self.topology.next_metric();
            }
            Action::Back if ui.here().link_to.is_some() => ui.here_mut().link_to = None,
            Action::Back if !ui.here().marked.is_empty() => ui.location.clear_marks(),
            Action::Back => return Followup::Back,
            Action::NextLink => {
                if ui.here().link_to.is_none() && ui.snapshot.linked_nodes(ui.node).is_empty() {
                    let name = ui.snapshot.node_name(ui.node);
                    return Followup::Rejected(format!("{name} has no links"));
                }
                ui.next_link();
            }
            Action::Mark => ui.toggle_mark(),
            Action::AddNode
            | Action::RemoveNode
            | Action::ToggleLink
            | Action::HashPower
            | Action::DoubleSpend => {
                return edit_keys::followup(action, ui);
            }
            _ => return fault_keys::followup(action, ui, Ok(ui.here().link_to)),
        }
        Followup::Nothing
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
            Size::Full | Size::Compact if ctx.ui.viewpoint().is_watching() => {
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
            _ if ctx.ui.viewpoint() == Viewpoint::Class => self.ranking.draw(ctx, area),
            _ => bandwidth::draw(ctx, area, None),
        }
    }
}
