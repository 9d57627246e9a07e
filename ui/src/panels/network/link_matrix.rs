//! The links between watched nodes as a matrix of their pings, above the facts about the selected
//! one.
//!
//! The selected node is the row, and the other end of the selected link is the column.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::topology::matrix::{letter, look};
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use rumormill_scenario::state::diagnosis::{LinkState, LinkStates};
use rumormill_scenario::state::model::{Absence, LinkEnd, NodeSnapshot, Peer};
use rumormill_scenario::values::format;
use std::ops::Range;
use std::time::Duration;

/// The width of a link matrix cell that shows only its symbol.
const NARROW_CELL: usize = 3;
/// The minimum width of a link matrix cell that also shows the ping.
const CELL_WITH_PING: usize = 9;
/// The maximum width of a link matrix cell.
const WIDEST_CELL: usize = 13;
/// The width of a matrix row's letter with its margins.
const LETTER: usize = 3;
/// The maximum width of a node's name in the link matrix.
const MAX_NAME: usize = 21;
/// The number of rows for the selected link's details, including the gap above them.
const FACTS: u16 = 4;

#[derive(Clone, Default)]
pub(crate) struct LinkMatrix {
    rows: Scroll,
    columns: Scroll,
}

/// The widths of the link matrix's name column and of each of its cells.
#[derive(Debug, PartialEq, Eq)]
struct Widths {
    names: usize,
    cell: usize,
}

impl Widths {
    fn new(nodes: &[NodeSnapshot], columns: u16) -> Self {
        let names = LETTER
            + nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0).min(MAX_NAME)
            + 2;
        let cell = usize::from(columns).saturating_sub(names) / nodes.len().max(1);
        Self { names, cell: cell.clamp(NARROW_CELL, WIDEST_CELL) }
    }

    /// Returns the area of the cell in `row` at a position among the visible columns.
    fn cell(&self, row: Rect, position: usize) -> Rect {
        let x = row.x.saturating_add((self.names + position * self.cell) as u16);
        Rect { x, width: self.cell as u16 - 1, ..row }.intersection(row)
    }
}

/// Returns the node at the other end of the selected link. Until the user chooses one, the selected
/// node's worst link is used.
pub(crate) fn other_end(ui: &UiState) -> Option<u32> {
    if let Some(chosen) = ui.here().link_to.filter(|chosen| *chosen != ui.node) {
        return Some(chosen);
    }

    let states = LinkStates::new(&ui.snapshot, &ui.snapshot.assessment);
    let others = ui.snapshot.nodes.iter().map(|node| node.index).filter(|other| *other != ui.node);
    others.rev().max_by_key(|other| states.between(ui.node, *other))
}

/// Moves the link matrix's selection by `by` rows, staying in the same column.
pub(crate) fn step_row(ui: &mut UiState, by: isize) {
    let column = ui.here().link_to.or_else(|| other_end(ui));
    let rows: Vec<u32> = ui.snapshot.nodes.iter().map(|node| node.index).collect();
    ui.step_node(&rows, by);
    ui.here_mut().link_to = column;
}

pub(crate) fn step_column(ui: &mut UiState, by: isize) {
    let columns: Vec<u32> =
        ui.snapshot.nodes.iter().map(|node| node.index).filter(|other| *other != ui.node).collect();
    let selected = other_end(ui);
    let position = columns.iter().position(|column| Some(*column) == selected).unwrap_or(0);
    ui.here_mut().link_to = columns.get(position.saturating_add_signed(by)).copied().or(selected);
}

impl LinkMatrix {
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let snapshot = ctx.snapshot;
        let nodes = &snapshot.nodes;
        let states = LinkStates::new(snapshot, &ctx.ui.snapshot.assessment);
        let connected = states.iter().filter(|(_, state)| state.is_connected()).count();
        let note = format!("{} connected", format::exact(connected as u64));
        let inside = ctx.frame(area, "Links", &note);

        // The matrix leaves room for the facts, but keeps at least three rows.
        let max_rows = inside.height.saturating_sub(FACTS).max(inside.height.min(3));
        let wanted_rows = u16::try_from(nodes.len() + 1).unwrap_or(u16::MAX);
        let (matrix, facts) = layout::top(inside, wanted_rows.min(max_rows));
        let (titles, list) = layout::top(matrix, 1);
        let widths = Widths::new(nodes, inside.width);
        let max_columns = usize::from(inside.width).saturating_sub(widths.names) / widths.cell;

        // Scroll both ways to keep the selected link in sight.
        let other = other_end(ctx.ui);
        let selected_column = other.and_then(|other| snapshot.position(other)).unwrap_or(0);
        let selected_row = snapshot.position(ctx.ui.node).unwrap_or(0);
        let columns = self.columns.visible_with(selected_column, max_columns, nodes.len());
        let rows = self.rows.visible_with(selected_row, list.height.into(), nodes.len());
        ctx.mark_cut(&rows, nodes.len());
        let unobserved =
            snapshot.links.iter().filter(|link| matches!(link.to, LinkEnd::ExternalPeer(_)));
        ctx.mark_undrawn_links(unobserved.count(), "");

        let grid = Grid { widths, columns, states: &states, other };
        grid.draw_titles(ctx, titles);
        for (at, position) in layout::rows(list, rows) {
            grid.draw_row(ctx, at, position);
        }

        if let Some(one) = ctx.ui.selected_node()
            && let Some(other) = other.and_then(|other| snapshot.node(other))
        {
            let state = states.between(one.index, other.index);
            draw_facts(ctx, layout::top(facts, 1).1, [one, other], state);
        }
    }
}

struct Grid<'a> {
    widths: Widths,
    /// The positions of the nodes whose columns are visible.
    columns: Range<usize>,
    states: &'a LinkStates,
    /// The index of the node whose column of the link matrix is selected.
    other: Option<u32>,
}

impl Grid<'_> {
    /// Draws the matrix's column titles: the nodes' names if they all fit, and otherwise the
    /// letters of their rows.
    fn draw_titles(&self, ctx: &mut RenderContext<'_>, row: Rect) {
        let nodes = &ctx.snapshot.nodes;
        let have_room = nodes.iter().all(|node| width(&node.name) < self.widths.cell);
        for (shown, position) in self.columns.clone().enumerate() {
            let node = &nodes[position];
            let style =
                if Some(node.index) == self.other { ctx.theme.title } else { ctx.theme.label };
            ctx.line(self.widths.cell(row, shown))
                .put(if have_room { &node.name } else { letter(position) }, style);
        }
    }

    fn draw_row(&self, ctx: &mut RenderContext<'_>, row: Rect, position: usize) {
        let theme = ctx.theme;
        let nodes = &ctx.snapshot.nodes;
        let node = &nodes[position];
        let name_style = ctx.name_style(&node.name).bold();
        let mut writer = ctx.line(row);
        writer.skip(1).put(letter(position), theme.label).skip(1);
        writer.left(self.widths.names - LETTER - 1, &node.name, name_style);
        ctx.hit(row, Hit::Node(node.index));

        for (shown, other) in nodes[self.columns.clone()].iter().enumerate() {
            if other.index != node.index {
                self.draw_cell(ctx, self.widths.cell(row, shown), node, other);
            }
        }
    }

    /// Draws the symbol for the link between two nodes and, in a wide cell, its ping or its
    /// trouble.
    fn draw_cell(
        &self,
        ctx: &mut RenderContext<'_>,
        cell: Rect,
        node: &NodeSnapshot,
        other: &NodeSnapshot,
    ) {
        let theme = ctx.theme;
        let state = self.states.between(node.index, other.index);
        let (symbol, style) = match state {
            Some(state) => look(ctx, state, None),
            None => (ctx.glyphs.set.choose("·", "."), theme.border),
        };
        let text = match state {
            Some(LinkState::Open) | None => {
                connection(node, other).and_then(|peer| peer.rtt).map(format::millis)
            }
            // Name the trouble instead of the ping, which is often quick even on a lossy link.
            Some(state) => Some(state.word().to_owned()),
        };
        let text_style = if state == Some(LinkState::Open) { theme.label } else { style };

        let mut writer = ctx.line(cell);
        writer.put(symbol, style);
        if self.widths.cell >= CELL_WITH_PING {
            writer.skip(1).put(&text.unwrap_or_default(), text_style);
        }

        ctx.hit(cell, Hit::Link(node.index, other.index));
        if node.index == ctx.ui.node && Some(other.index) == self.other {
            ctx.highlight(cell);
        }
    }
}

fn connection<'a>(node: &'a NodeSnapshot, other: &NodeSnapshot) -> Option<&'a Peer> {
    node.peers.iter().find(|peer| peer.is_ready && peer.node == Some(other.index))
}

/// Draws the state of a link, and how each of its ends sees it.
fn draw_facts(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    [one, other]: [&NodeSnapshot; 2],
    state: Option<LinkState>,
) {
    let theme = ctx.theme;
    let meaning = match state {
        None => "have no link",
        Some(LinkState::Open) => "are connected",
        Some(LinkState::Slow) => "have a slow link: its pongs are often late",
        Some(LinkState::Silent) => "have a silent link: a pong is overdue",
        Some(LinkState::Unsteady) => "have a link that keeps dropping",
        Some(LinkState::Banned) => "are kept apart by a ban",
        Some(LinkState::Cut) => "are kept apart by a fault",
        Some(_) => "have lost their link",
    };
    let style = state.map_or(theme.text, |state| look(ctx, state, None).1);
    ctx.line(layout::row(area, 0))
        .skip(1)
        .put(&format!("{} and {} {meaning}", one.name, other.name), style.bold());

    for (row, (node, other)) in (1..).zip([(one, other), (other, one)]) {
        let view = format!("{} {}", node.name, view_of(node, other, ctx.snapshot.clock.elapsed));
        ctx.put_with_names(layout::inset(layout::row(area, row)), &view, theme.text);
    }
}

/// Describes a node's link to another from its own point of view, as a phrase that follows the
/// node's name.
fn view_of(node: &NodeSnapshot, other: &NodeSnapshot, now: Duration) -> String {
    let name = &other.name;
    if !node.is_running() {
        return "reports nothing".to_owned();
    }
    if let Some(ban) = node.bans.iter().find(|ban| ban.id == other.id) {
        return format!(
            "has banned {name} for another {}: {}",
            format::duration(ban.until.saturating_sub(now)),
            ban.reason.short()
        );
    }

    if let Some(peer) = connection(node, other) {
        let ping = match (peer.silent_since, peer.rtt) {
            (Some(since), _) => {
                format!("no pong for {}", format::duration(now.saturating_sub(since)))
            }
            (None, Some(rtt)) => {
                let slowest = peer
                    .rtt_history
                    .iter()
                    .max()
                    .map_or(rtt, |micros| Duration::from_micros(*micros));
                format!("ping {} (up to {})", format::millis(rtt), format::millis(slowest))
            }
            (None, None) => "no ping yet".to_owned(),
        };
        let age = format::duration(now.saturating_sub(peer.connected_at));
        return format!(
            "sends {}, {ping}, rates {name} {:+.0}, connected {age} ago",
            format::rate(peer.rate.1),
            peer.reputation
        );
    }

    match node.absent_peers.iter().find(|peer| peer.id.as_ref() == Some(&other.id)) {
        Some(absent) => {
            let reason = match &absent.absence {
                Absence::Left(reason) | Absence::Refused(reason) => reason,
                Absence::Dialing => "it is dialing",
            };
            format!(
                "has been without {name} for {}: {reason}",
                format::duration(now.saturating_sub(absent.since))
            )
        }
        None => format!("has no connection to {name}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dozen_nodes_have_pings_in_130_columns_and_all_fit_in_80() {
        let nodes =
            vec![NodeSnapshot { name: "192.0.2.12".to_owned(), ..NodeSnapshot::default() }; 12];
        assert_eq!(Widths::new(&nodes, 128), Widths { names: 15, cell: CELL_WITH_PING });
        assert_eq!(Widths::new(&nodes, 78), Widths { names: 15, cell: 5 });
        assert_eq!(Widths::new(&nodes, 20).cell, NARROW_CELL);
    }
}
