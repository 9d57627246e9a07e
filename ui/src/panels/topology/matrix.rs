//! A dense network as a matrix beside the table of nodes. It shares the rows of that table, and has
//! a column for each node.
//!
//! A letter stands for each node, because a column has no room for a name.

use super::legend;
use crate::canvas::layout;
use crate::keys::Action;
use crate::state::{Hit, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::diagnosis::{LinkState, LinkStates};
use rumormill_scenario::state::model::{LinkEnd, NodeSnapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;

const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
/// The number of columns before a matrix row's cells, which hold its letter.
const BEFORE_CELLS: u16 = 3;
/// The margin after a matrix row's cells, in columns.
const AFTER_CELLS: u16 = 1;
const FRAME: u16 = 2;
const WIDEST_CELL: u16 = 3;
/// The number of rows at the bottom of the node table that are reserved for the legend of the
/// adjacent link matrix.
pub(crate) const LEGEND_ROWS: u16 = 1;

/// The rows that the table of nodes has drawn: where each is on the screen, and the index of its
/// node.
pub(crate) type SharedRows = Vec<(u16, u32)>;

/// Returns the letter that stands for the node at a position in the snapshot.
pub(crate) fn letter(position: usize) -> &'static str {
    LETTERS.get(position..=position).unwrap_or(" ")
}

pub(super) fn fits(nodes: usize, columns: u16) -> bool {
    nodes <= LETTERS.len()
        && nodes + usize::from(BEFORE_CELLS + AFTER_CELLS) <= usize::from(columns)
}

/// Returns the width of the widest link matrix that needs no more than `spare` columns, or else of
/// the narrowest.
pub(crate) fn width(nodes: usize, spare: u16) -> u16 {
    let nodes = nodes.min(LETTERS.len()) as u16;
    let with_cells = |cell_width: u16| nodes * cell_width + BEFORE_CELLS + AFTER_CELLS + FRAME;
    let widest = (1..=WIDEST_CELL).rev().map(with_cells).find(|columns| *columns <= spare);
    widest.unwrap_or_else(|| with_cells(1))
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, rows: &SharedRows) {
    let snapshot = ctx.snapshot;
    let states = LinkStates::new(snapshot, &ctx.ui.snapshot.assessment);
    let connected = states.iter().filter(|(_, state)| state.is_connected()).count();
    let inside =
        ctx.frame(area, "Links", &format!("{} connected", format::exact(connected as u64)));
    let (cells, legend) = layout::bottom(inside, LEGEND_ROWS);

    let room = cells.width.saturating_sub(BEFORE_CELLS + AFTER_CELLS);
    // The last cell needs no gap after it.
    let gaps = snapshot.nodes.len().saturating_sub(1).max(1) as u16;
    let cell_width = (room.saturating_sub(1) / gaps).clamp(1, WIDEST_CELL);
    if rows.first().is_some_and(|(y, _)| *y > cells.y) {
        draw_letters(ctx, layout::row(cells, 0), cell_width);
    }
    for (y, index) in rows {
        if let Some(node) = snapshot.node(*index) {
            draw_row(
                ctx,
                Rect { y: *y, height: 1, ..cells }.intersection(cells),
                cell_width,
                node,
                &states,
            );
        }
    }

    draw_legend(ctx, legend, &states);
    ctx.mark_undrawn_links(left_out(ctx, rows), "");
}

/// Counts the links without a matrix cell: those to peers that aren't observed, and those between
/// two nodes that the table has no row for.
fn left_out(ctx: &RenderContext<'_>, rows: &SharedRows) -> usize {
    let has_row = |node: u32| rows.iter().any(|(_, index)| *index == node);
    let links = ctx.snapshot.links.iter();
    links
        .filter(|link| !matches!(link.to, LinkEnd::Node(to) if has_row(link.from) || has_row(to)))
        .count()
}

/// Returns the cell of a matrix row that belongs to the node at `position`.
fn cell_at(row: Rect, cell_width: u16, position: usize) -> Rect {
    Rect { x: row.x + BEFORE_CELLS + position as u16 * cell_width, width: 1, ..row }
        .intersection(row)
}

fn draw_letters(ctx: &mut RenderContext<'_>, row: Rect, cell_width: u16) {
    for (position, node) in ctx.snapshot.nodes.iter().enumerate() {
        let is_selected = node.index == ctx.ui.here().link_to.unwrap_or(ctx.ui.node);
        let style = if is_selected { ctx.theme.title } else { ctx.theme.label };
        ctx.line(cell_at(row, cell_width, position)).put(letter(position), style);
    }
}

fn draw_row(
    ctx: &mut RenderContext<'_>,
    row: Rect,
    cell_width: u16,
    node: &NodeSnapshot,
    states: &LinkStates,
) {
    let snapshot = ctx.snapshot;
    let label = ctx.theme.label;
    ctx.line(row).skip(1).put(letter(snapshot.position(node.index).unwrap_or_default()), label);
    ctx.hit(row, Hit::Node(node.index));

    let mut selected_link = None;
    for (position, other) in snapshot.nodes.iter().enumerate() {
        let at = cell_at(row, cell_width, position);
        let (symbol, style) = match states.between(node.index, other.index) {
            Some(state) => {
                ctx.hit(at, Hit::Link(node.index, other.index));
                look(ctx, state, Some(node))
            }
            None if node.index != other.index && node.is_running() && other.is_running() => {
                (ctx.glyphs.set.choose("·", "."), ctx.theme.border)
            }
            None => continue,
        };
        ctx.line(at).put(symbol, style);
        if ctx.ui.here().link_to == Some(other.index) {
            selected_link = Some(at);
        }
    }

    match selected_link {
        _ if node.index != ctx.ui.node => {}
        Some(at) => ctx.highlight(at),
        None => ctx.highlight_row(row),
    }
}

/// Returns the symbol and the style for a link's state. During a fork, the open links of `node`
/// have the color of its branch.
pub(crate) fn look(
    ctx: &RenderContext<'_>,
    state: LinkState,
    node: Option<&NodeSnapshot>,
) -> (&'static str, Style) {
    let glyphs = ctx.glyphs;
    match state {
        LinkState::Open => {
            let branch = node.and_then(|node| node.branch);
            let style = match branch {
                Some(branch) if ctx.ui.summary.has_fork => ctx.theme.branch(branch).1,
                _ => ctx.theme.ok,
            };
            (glyphs.set.choose("■", "#"), style)
        }
        LinkState::Lost => (glyphs.down, ctx.theme.bad),
        LinkState::Banned | LinkState::Cut => ("/", ctx.theme.bad),
        _ => (glyphs.lagging, ctx.theme.warn),
    }
}

/// Draws the matrix's legend, which explains the symbols that occur. While a link is selected, it
/// describes that link instead.
fn draw_legend(ctx: &mut RenderContext<'_>, area: Rect, states: &LinkStates) {
    let selected =
        ctx.ui.here().link_to.and_then(|other| Some((other, states.between(ctx.ui.node, other)?)));
    let (mut entries, action, hint) = match selected {
        Some((other, state)) => {
            let (symbol, style) = look(ctx, state, None);
            let text = format!("to {}: {}", ctx.snapshot.node_name(other), state.word());
            (vec![(symbol, style, text)], Action::Enter, "its messages")
        }
        None => (occurring(ctx, states), Action::NextLink, "select a link"),
    };

    let key = ctx.key_label(action);
    entries.extend(key.as_deref().map(|key| (key, ctx.theme.accent, hint.to_owned())));
    legend::draw_entries(ctx, area, &entries);
}

/// Returns a legend entry for each symbol that occurs in the link matrix, the worst state first.
fn occurring(ctx: &RenderContext<'_>, states: &LinkStates) -> Vec<(&'static str, Style, String)> {
    let occurring: BTreeSet<LinkState> = states.iter().map(|(_, state)| state).collect();
    let mut entries: Vec<(&str, Style, String)> = Vec::new();
    for state in occurring {
        let (symbol, style) = look(ctx, state, None);
        match entries.last_mut() {
            Some((last, _, words)) if *last == symbol => {
                *words = format!("{words}, {}", state.word())
            }
            _ => entries.push((symbol, style, state.word().to_owned())),
        }
    }
    entries.reverse();
    entries
}
