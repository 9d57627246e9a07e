//! All nodes on one page.

use super::{Panel, View, ViewId};
use crate::app::state::{RenderContext, UiState};
use crate::input::edit_keys;
use crate::input::fault_keys::{self, Outcome};
use crate::input::keys::Action;
use crate::panels::nodes::Nodes;
use crate::panels::problems::{self, Problems};
use crate::panels::ranking::Ranking;
use crate::panels::relays::Relays;
use crate::panels::topology::Topology;
use crate::panels::{bandwidth, cards};
use crate::widgets::layout::{self, Size};
use crate::widgets::list::rows;
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Subject;

const NODES: Panel = 0;
const PROBLEMS: Panel = 1;
const RELAYS: Panel = 2;
const TOPOLOGY: Panel = 3;
/// In a class, the ranking.
const TRAFFIC: Panel = 4;
const CHAIN: Panel = 5;
/// Rows of a list with one item, and of the smallest chart, with their borders.
const MIN_EVENTS: u16 = 3;
const MIN_CHART: u16 = 7;
/// With more nodes, their cells get more rows.
const MANY_NODES: usize = 500;

/// Rows of a topology that is about as high as wide, in percent of its columns.
const TOPOLOGY_ROWS: u16 = 40;

/// Below this height, small screens omit the relayed messages.
const ROOM_FOR_RELAYS: u16 = 13;

pub(crate) struct Cluster {
    nodes: Nodes,
    problems: Problems,
    relays: Relays,
    topology: Topology,
    ranking: Ranking,
}

impl Default for Cluster {
    fn default() -> Self {
        let relays = Relays { is_short: true, ..Relays::default() };
        let (nodes, problems, topology, ranking) = Default::default();
        Self { nodes, problems, relays, topology, ranking }
    }
}

impl Cluster {
    /// The subject of the selected problem, if the problems have the focus.
    fn selected_subject(&self, ui: &UiState) -> Option<Subject> {
        let problems = &ui.snapshot.problems;
        let selected = self.problems.selected(problems).filter(|_| ui.focus == PROBLEMS)?;
        Some(problems[selected].subject)
    }

    fn enter(&mut self, ui: &mut UiState) -> Outcome {
        match self.selected_subject(ui) {
            None if ui.focus == RELAYS => return ui.trace(self.relays.selected(ui).cloned()),
            None if ui.focus == PROBLEMS => {}
            None if ui.focus == CHAIN => return Outcome::Open(ViewId::Chain),
            None => return Outcome::Open(ViewId::Node),
            Some(Subject::Cluster) => (ui.focus, ui.enlarged) = (TOPOLOGY, true),
            Some(Subject::Node(index)) => {
                ui.select_node(index);
                return Outcome::Open(ViewId::Node);
            }
            Some(Subject::Peer { node, connection }) => {
                ui.select_node(node);
                ui.connection = Some(connection);
                return Outcome::Open(ViewId::Peers);
            }
        }
        Outcome::Nothing
    }

    /// Topology beside nodes, the chain below them, and then problems beside events. The traffic takes room that is left over.
    fn full_areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let (snapshot, screen) = (ctx.snapshot, ctx.buf.area.height);
        // It depends on the screen and not on the page, so that the topology keeps still when a note gets another line.
        let node_rows = Nodes::height(snapshot.nodes.len(), Size::Full);
        let most = if snapshot.nodes.len() > MANY_NODES { 52 } else { 42 };
        let (upper, rest) = layout::top(area, node_rows.clamp(layout::share(screen, 38), layout::share(screen, most)));
        let cells = Topology::cells_width(snapshot.nodes.len(), upper.height).min(layout::share(upper.width, 66));
        let (topology, right) = layout::left(upper, layout::share(upper.width, 46).min(100).max(cells));
        let (chain, lower) = layout::top(rest, cards::height(ctx, area.width, rest.height.saturating_sub(MIN_EVENTS)));

        let has_chart_above = right.height >= node_rows.saturating_add(MIN_CHART);
        let (nodes, chart_above) = layout::top(right, if has_chart_above { node_rows } else { right.height });
        let (side, relays) = layout::left(lower, layout::share(lower.width, 40).min(80));
        let problem_rows = problems::height(ctx, side.width).max(if ctx.ui.focus == PROBLEMS { MIN_EVENTS } else { 0 });
        let has_chart_below = !has_chart_above && side.height >= problem_rows.saturating_add(MIN_CHART);
        let (problems, traffic, relays) = if has_chart_below {
            let (problems, traffic) = layout::top(side, problem_rows);
            (problems, traffic, relays)
        } else {
            let rows = problems::height(ctx, lower.width).max(problem_rows.min(MIN_EVENTS));
            let (problems, relays) =
                layout::top(lower, if rows + MIN_EVENTS > lower.height && rows > 0 { lower.height } else { rows });
            (problems, if has_chart_above { chart_above } else { Rect::ZERO }, relays)
        };
        vec![(TOPOLOGY, topology), (NODES, nodes), (CHAIN, chain), (PROBLEMS, problems), (TRAFFIC, traffic), (RELAYS, relays)]
    }

    /// One list below the other, and the traffic in one line.
    fn compact_areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let snapshot = ctx.snapshot;
        let (area, traffic) = layout::bottom(area, 1);
        let (area, chain) =
            layout::bottom(area, if area.height > ROOM_FOR_RELAYS { cards::height(ctx, area.width, 3) } else { 0 });
        let has_relays = area.height >= ROOM_FOR_RELAYS;
        // With a row to wrap the first one.
        let problem_rows =
            if snapshot.problems.is_empty() && ctx.ui.focus != PROBLEMS { 0 } else { rows(snapshot.problems.len(), 2) };
        let max_nodes =
            if has_relays { (area.height / 2).max(area.height - 9) } else { area.height.saturating_sub(problem_rows.min(4)) };
        let (nodes, rest) = layout::top(area, Nodes::height(snapshot.nodes.len(), Size::Compact).min(max_nodes));
        let problems_height = problem_rows.min((rest.height * 3 / 5).max(2));
        let (problems, relays) = layout::top(rest, if has_relays || problem_rows == 0 { problems_height } else { rest.height });
        vec![(NODES, nodes), (PROBLEMS, problems), (RELAYS, relays), (CHAIN, chain), (TRAFFIC, traffic)]
    }
}

impl View for Cluster {
    fn opened(&mut self, ui: &mut UiState) {
        ui.spread.skip(&ui.snapshot);
    }

    /// Selects the node that the selected problem is about, or a visible one, so that keys apply to it.
    fn focused(&mut self, ui: &mut UiState) {
        if let Some(Subject::Node(node) | Subject::Peer { node, .. }) = self.selected_subject(ui) {
            ui.select_node(node);
        } else if ui.focus == NODES {
            self.nodes.step(ui, 0);
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus {
            PROBLEMS => {
                self.problems.step(by, &ui.snapshot.problems);
                self.focused(ui);
            }
            RELAYS => self.relays.step(by, ui),
            TRAFFIC if ui.snapshot.ranking.is_some() => self.ranking.step(ui, by),
            _ => self.nodes.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Enter => return self.enter(ui),
            Action::Topology | Action::Ranking => {
                let panel = if action == Action::Topology { TOPOLOGY } else { TRAFFIC };
                ui.enlarged = !(ui.enlarged && ui.focus == panel);
                ui.focus = if ui.enlarged { panel } else { NODES };
            }
            Action::Metric => self.topology.next_metric(),
            Action::Back if ui.link_to.is_some() => ui.link_to = None,
            Action::Back => return Outcome::Back,
            Action::NextLink => ui.next_link(),
            Action::Mark => ui.toggle_mark(),
            Action::AddNode | Action::RemoveNode | Action::ToggleLink | Action::HashPower | Action::DoubleSpend => {
                return edit_keys::outcome(action, ui);
            }
            _ => return fault_keys::outcome(action, ui, Ok(ui.link_to)),
        }
        Outcome::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        if ui.focus == PROBLEMS {
            self.problems.select(row, &ui.snapshot.problems);
            self.focused(ui);
        } else {
            self.relays.select(row, ui);
        }
    }

    fn filter(&mut self, ui: &UiState) -> Option<&mut String> {
        Some(if ui.focus == RELAYS { &mut self.relays.filter } else { &mut self.nodes.0.filter })
    }

    fn table(&mut self, _ui: &UiState) -> Option<&mut Table> {
        Some(&mut self.nodes.0)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        match ui.focus {
            PROBLEMS => {
                self.problems.selected(&ui.snapshot.problems).map(|selected| ui.snapshot.problems[selected].text_with_keys())
            }
            RELAYS => self.relays.selection_text(ui),
            _ => ui.selected_node().map(|node| node.address_or_name().to_owned()),
        }
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        match ctx.ui.focus {
            PROBLEMS => None,
            RELAYS => self.relays.explained(ctx.ui),
            _ => ctx.ui.selected_node().map(|node| ctx.explained_state(node)),
        }
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        if Size::of(ctx.buf.area) == Size::Full { self.full_areas(ctx, area) } else { self.compact_areas(ctx, area) }
    }

    /// On an upright screen, such as a phone, the topology keeps its shape, and the chain and the events get the rest.
    fn enlarged_areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let (topology, rest) = layout::top(area, layout::share(area.width, TOPOLOGY_ROWS));
        if ctx.ui.focus != TOPOLOGY || Size::of(ctx.buf.area) != Size::Compact || rest.height < 2 * MIN_EVENTS {
            return vec![(ctx.ui.focus, area)];
        }
        let (chain, relays) = layout::top(rest, cards::height(ctx, area.width, rest.height / 2));
        vec![(TOPOLOGY, topology), (CHAIN, chain), (RELAYS, relays)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        match panel {
            NODES if Size::of(ctx.buf.area) == Size::Tiny => self.nodes.draw_rows(ctx, area),
            NODES => self.nodes.draw(ctx, area),
            PROBLEMS => self.problems.draw(ctx, area),
            RELAYS => self.relays.draw(ctx, area),
            TOPOLOGY => self.topology.draw(ctx, area),
            CHAIN => cards::draw(ctx, area),
            _ if ctx.snapshot.ranking.is_some() && area.height > 1 => self.ranking.draw(ctx, area),
            _ if area.height == 1 => bandwidth::short(ctx, area),
            _ => bandwidth::draw(ctx, area, "Traffic", &ctx.snapshot.traffic),
        }
    }
}
