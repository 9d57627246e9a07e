//! The nodes as cells of a grid, for clusters with too many nodes to draw their links.

use super::topology::draw_states;
use super::values::Colors;
use crate::canvas::layout;
use crate::canvas::line_writer::width as columns;
use crate::state::{Condition, Hit, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::state::model::Node;
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use strum::VariantArray;

/// What the cells show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
pub(crate) enum CellContent {
    State,
    Lag,
    Branch,
}

impl CellContent {
    const fn title(self) -> &'static str {
        match self {
            Self::State => "",
            Self::Lag => "blocks behind",
            Self::Branch => "branches",
        }
    }
}

/// While the network is split, the cells are grouped by these.
const SIDES: [&str; 4] = ["side 1", "side 2", "side 3", "side 4+"];
const DIGITS: [&str; 10] = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"];

/// The arrangement of the cells.
struct Grid<'a> {
    /// With more than one group, their names are before the cells.
    groups: SmallMap<&'a str, Vec<&'a Node>>,
    /// Columns of the names.
    names: usize,
    nodes_per_cell: usize,
    /// Columns of a cell: more than 2 with the name of its node, 2 with a gap, or else 1.
    cell_width: usize,
}

impl<'a> Grid<'a> {
    /// Finds the largest cells with which all nodes fit.
    fn new(nodes: &'a [Node], sides: &[Vec<u32>], area: Rect) -> Self {
        let (width, height) = (usize::from(area.width), usize::from(area.height));
        let mut groups: SmallMap<&str, Vec<&Node>> = SmallMap::new();
        for node in nodes {
            let side = sides.iter().position(|side| side.binary_search(&node.index).is_ok());
            let group = if sides.is_empty() { node.group.as_deref() } else { side.map(|side| SIDES[side.min(SIDES.len() - 1)]) };
            groups.get_or_default(group.unwrap_or_default()).push(node);
        }
        let mut names = groups.keys().map(|name| columns(name)).max().unwrap_or(0) + 1;
        if groups.len() < 2 || groups.len() > height || names > width / 2 {
            groups = SmallMap::from_iter([("", groups.into_values().flatten().collect())]);
            names = 0;
        }
        let width = width - names;
        let fits = |cell_width: usize, nodes_per_cell: usize| {
            let rows = groups.values().map(|nodes| nodes.len().div_ceil(nodes_per_cell).div_ceil((width / cell_width).max(1)));
            rows.sum::<usize>() <= height
        };
        let named = nodes.iter().map(|node| columns(&node.name)).max().unwrap_or(0) + 3;
        // A group should not need a second row only for names.
        let has_room = groups.len() == 1 || groups.values().all(|nodes| nodes.len() * named <= width);
        let (cell_width, nodes_per_cell) = if has_room && fits(named, 1) {
            (named, 1)
        } else if fits(2, 1) {
            (2, 1)
        } else {
            // More than all nodes in a cell does not help.
            (1, (1..nodes.len()).find(|count| fits(1, *count)).unwrap_or(nodes.len()).max(1))
        };
        Self { groups, names, nodes_per_cell, cell_width }
    }
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, content: CellContent, colors: Option<&Colors<'_>>) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let shows_spread = content == CellContent::State && colors.is_none();
    let spread = ctx.ui.spread.title(&snapshot.clock).filter(|_| shows_spread);
    let note = colors.map(|colors| format!("colors: {}", colors.name)).or(spread);
    let inside = ctx.frame(area, "Network", &note.unwrap_or_else(|| content.title().to_owned()));
    ctx.mark_undrawn_links(snapshot.links.len(), "");
    let (area, legend) = layout::bottom(inside, if inside.height >= 8 { 2 } else { u16::from(inside.height >= 4) });
    if area.is_empty() {
        return;
    }
    let mut grid = Grid::new(&snapshot.nodes, &ctx.ui.summary.sides, layout::left(area, 1).1);
    if shows_spread && grid.cell_width == 1 {
        // Such cells are too small to tell nodes apart. In this order, a block runs through them as a wave.
        grid.groups.values_mut().for_each(|nodes| nodes.shared_sort_by_key(|node| ctx.ui.spread.order(node.index)));
    }
    let linked = snapshot.linked_nodes(ctx.ui.node);
    let mut row = 0;
    for (name, nodes) in &grid.groups {
        ctx.line(layout::row(area, row)).skip(1).left(grid.names, name, theme.label);
        let cells: Vec<&[&Node]> = nodes.chunks(grid.nodes_per_cell).collect();
        for cells in cells.chunks((usize::from(area.width).saturating_sub(1 + grid.names) / grid.cell_width).max(1)) {
            for (column, nodes) in cells.iter().enumerate() {
                let x = area.x.saturating_add((1 + grid.names + column * grid.cell_width) as u16);
                let at = Rect { x, width: (grid.cell_width as u16 - 1).max(1), ..layout::row(area, row) }.intersection(area);
                draw_cell(ctx, at, nodes, (content, colors), &linked);
            }
            row += 1;
        }
    }
    let legend = if draw_states(ctx, legend) { layout::row(legend, 1) } else { legend };
    match colors {
        Some(colors) => colors.draw_legend(ctx, legend),
        None => draw_legend(ctx, legend, content, grid.nodes_per_cell),
    }
}

/// Draws a cell with the state of its worst node.
fn draw_cell(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    nodes: &[&Node],
    (content, colors): (CellContent, Option<&Colors<'_>>),
    linked: &BTreeSet<u32>,
) {
    let selected = nodes.iter().find(|node| node.index == ctx.ui.node);
    let Some(node) = nodes.iter().min_by_key(|node| (ctx.condition(node), Reverse(node.lag))) else {
        return;
    };
    let color = colors.filter(|_| node.is_running()).map(|colors| (ctx.glyphs.ok, colors.style(ctx.theme, node)));
    let (symbol, style) = color.unwrap_or_else(|| cell(ctx, node, content));
    let is_linked = nodes.iter().any(|node| linked.contains(&node.index));
    let underlined = |style: Style| if is_linked { style.add_modifier(Modifier::UNDERLINED) } else { style };
    let name_style = underlined(ctx.name_style(&node.name));
    let mut writer = ctx.line(area);
    writer.put(symbol, underlined(style));
    if area.width > 1 {
        writer.skip(1).put(&node.name, name_style);
    }
    if selected.is_some() {
        ctx.highlight(area);
    }
    ctx.hit(area, Hit::Node(node.index));
}

fn cell(ctx: &RenderContext<'_>, node: &Node, content: CellContent) -> (&'static str, Style) {
    let theme = ctx.theme;
    match content {
        _ if !node.is_running() => ctx.look(ctx.condition(node)),
        CellContent::State => {
            match (ctx.ui.spread.has_arrived(node.index), ctx.ui.spread.hops(node.index), ctx.condition(node)) {
                (Some(false), ..) => (ctx.glyphs.separator, theme.label),
                (_, _, Condition::Branch(branch)) => theme.branch(branch),
                (_, Some(hops), Condition::InSync) => wave(ctx, hops),
                _ => ctx.node_symbol(node),
            }
        }
        CellContent::Lag if node.lag == 0 => (ctx.glyphs.ok, theme.ok),
        CellContent::Lag => match DIGITS.get(node.lag as usize) {
            Some(digit) => (digit, theme.warn),
            None => ("+", theme.bad),
        },
        CellContent::Branch => match node.branch {
            Some(branch) => theme.branch(branch),
            None => (ctx.glyphs.ok, theme.text),
        },
    }
}

/// The symbol of the nodes that a block has reached over this many hops.
fn wave(ctx: &RenderContext<'_>, hops: u8) -> (&'static str, Style) {
    let theme = ctx.theme;
    (
        DIGITS.get(usize::from(hops)).unwrap_or(&"+"),
        [theme.title, theme.accent, theme.outbound, theme.text, theme.inbound][usize::from(hops) % 5],
    )
}

fn draw_legend(ctx: &mut RenderContext<'_>, area: Rect, content: CellContent, nodes_per_cell: usize) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let selected = snapshot.node_name(ctx.ui.node);
    let mut waves: SmallMap<u8, u64> = SmallMap::new();
    snapshot.nodes.iter().filter_map(|node| ctx.ui.spread.hops(node.index)).for_each(|hops| *waves.get_or_default(hops) += 1);
    let waves: Vec<_> = waves.into_iter().skip(1).map(|(hops, count)| (wave(ctx, hops), count)).collect();
    let mut writer = ctx.line(area);
    writer.skip(1);
    if nodes_per_cell > 1 {
        writer.put(&format!("{nodes_per_cell} nodes per cell"), theme.label).skip(2);
    }
    match content {
        CellContent::State if !waves.is_empty() => {
            writer.put("nodes by hops", theme.label);
            for ((digit, style), count) in waves {
                writer.skip(2).put(digit, style).put(&format!(":{}", format::exact(count)), theme.label);
            }
            writer.skip(2);
        }
        CellContent::State => {
            writer.put("peers", theme.label.add_modifier(Modifier::UNDERLINED)).put(&format!(" of {selected}  "), theme.label);
        }
        CellContent::Lag => {
            writer.put("1-9", theme.warn).put(" blocks behind  ", theme.label).put("+", theme.bad).put(" more  ", theme.label);
        }
        CellContent::Branch => {
            let mut branches: SmallMap<u8, u64> = SmallMap::new();
            snapshot.nodes.iter().filter_map(|node| node.branch).for_each(|branch| *branches.get_or_default(branch) += 1);
            if branches.is_empty() {
                writer.put("all tips are on one chain  ", theme.label);
            }
            for (branch, count) in branches {
                let (letter, style) = theme.branch(branch);
                writer.put(letter, style).put(&format!(" {}  ", format::exact(count)), theme.label);
            }
        }
    }
}
