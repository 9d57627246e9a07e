//! The recent blocks of all branches as a tree, and the tips of the nodes.

use super::blocks::known;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::{LineWriter, width};
use crate::panels::traffic::relays::contains;
use crate::state::{Hit, RenderContext, UiState};
use crate::style::glyphs::GlyphSet;
use crate::style::theme::Theme;
use crate::widgets::frame::filter_note;
use crate::widgets::graph::{GraphRow, graph};
use crate::widgets::list::{Cursor, Scroll};
use crate::widgets::table::{self, Cell, Column};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{
    BlockPlace, ChainBlock, NodeSnapshot, RelayTrace, Snapshot,
};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// Lists as many node names as fit into `columns`, followed by the number of the others:
/// `n0 n1 n4 +12`.
pub(crate) fn names(snapshot: &Snapshot, nodes: &[u32], columns: usize) -> String {
    let mut text = String::new();
    for (position, index) in nodes.iter().enumerate() {
        let name = snapshot.node_name(*index);
        let others = nodes.len() - position;
        let needed = if others > 1 { format!(" +{}", others - 1).len() } else { 0 };
        if width(&text) + 1 + width(&name) + needed > columns {
            return format!("{text}{}+{others}", if text.is_empty() { "" } else { " " });
        }
        if !text.is_empty() {
            text.push(' ');
        }
        text.push_str(&name);
    }
    text
}

/// Returns the sorted numbers of the branches that the nodes' tips are on.
fn branches(snapshot: &Snapshot) -> BTreeSet<u8> {
    snapshot.nodes.iter().filter_map(|node| node.branch).collect()
}

/// Returns the symbol and the style of a block in the tree: shared, on a branch, or stale.
pub(crate) fn marker(theme: &Theme, set: GlyphSet, place: BlockPlace) -> (&'static str, Style) {
    match place {
        BlockPlace::Shared => (set.choose("●", "*"), theme.text),
        BlockPlace::Branch(number) => theme.branch(number),
        BlockPlace::Stale => (set.choose("○", "o"), theme.label),
    }
}

fn id((_, block): &(usize, &ChainBlock)) -> String {
    block.id.clone()
}

/// Returns a flag for each block of the snapshot that says whether it is on the main chain of
/// `node`.
pub(crate) fn main_chain(snapshot: &Snapshot, node: &NodeSnapshot) -> Vec<bool> {
    let tip = node.tip.parse().ok();
    let mut next = snapshot.chain.iter().position(|block| Some(block.hashes.0) == tip);
    let mut main_chain = vec![false; snapshot.chain.len()];
    while let Some(position) = next {
        main_chain[position] = true;
        next = snapshot.chain[position].parent.filter(|parent| *parent < position);
    }
    main_chain
}

/// The panel that lists the block tree, the newest block first.
#[derive(Clone, Default)]
pub(crate) struct Chain {
    pub filter: String,
    cursor: Cursor<String>,
}

impl Chain {
    /// Returns the blocks that match the filter, newest first, with their positions in the
    /// snapshot. If the view shows one node, only blocks of its main chain are included.
    fn matching<'a>(&self, ui: &'a UiState) -> Vec<(usize, &'a ChainBlock)> {
        let snapshot = &ui.snapshot;
        let matches = |block: &ChainBlock| {
            [&block.id, &block.miner].into_iter().any(|text| contains(text, &self.filter))
                || contains(&block.height.to_string(), &self.filter)
        };
        let main_chain = ui
            .selected_node()
            .filter(|_| ui.here().one_node)
            .map(|node| main_chain(snapshot, node));
        let is_shown = |(position, block): &(usize, &ChainBlock)| {
            main_chain.as_ref().is_none_or(|chain| chain[*position])
                && (self.filter.is_empty() || matches(block))
        };
        snapshot.chain.iter().enumerate().rev().filter(is_shown).collect()
    }

    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a ChainBlock> {
        let matching = self.matching(ui);
        matching.get(self.cursor.position(&matching, id)).map(|(_, block)| *block)
    }

    pub(crate) fn step(&mut self, ui: &UiState, by: isize) {
        self.cursor.step(by, &self.matching(ui), id);
    }

    /// Selects the block with this short id. With `None`, the selection follows the newest block.
    pub(crate) fn select_id(&mut self, id: Option<String>) {
        self.cursor.selected = id;
    }

    /// Selects the block in a row.
    pub(crate) fn select(&mut self, ui: &UiState, row: usize) {
        self.cursor.select(row, &self.matching(ui), id);
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let snapshot = ctx.snapshot;
        let theme = ctx.theme;
        let matching = self.matching(ctx.ui);
        let header_height = u16::from(area.height > 3);
        let rows = area.height.saturating_sub(Size::of(ctx.buf.area).border_rows() + header_height);
        let (selected, visible) = self.cursor.visible(rows.into(), &matching, id);

        let note = ctx.join([
            ctx.ui.shown_node().map(|node| format!("chain of {}", snapshot.node_name(node))),
            filter_note(&self.filter),
        ]);
        let inside = ctx.frame(area, "Blocks", &note);
        ctx.mark_cut(&visible, matching.len());
        let Some(&(_, newest)) = matching.first() else {
            return ctx.placeholder(inside, &self.placeholder(ctx));
        };

        // Draw no lines if some blocks are left out of the list, because they would lead nowhere.
        let has_lines = self.filter.is_empty() && !ctx.ui.here().one_node;
        let tree = Tree::new(snapshot, has_lines);
        let indent = 1 + tree.width;

        let widths = ColumnWidths::of(&snapshot.chain);
        let room = usize::from(inside.width).saturating_sub(indent);
        let sample_row = cells(ctx, newest, &widths, 0);
        let (mut columns, free) = table::fit(&sample_row, &BTreeSet::new(), room);
        if columns[TIPS].width > 0 {
            columns[TIPS].width += free;
        }
        let (header, list) = layout::top(inside, header_height);
        table::header(ctx, header, indent, &columns, None);

        for (at, index) in layout::rows(list, visible) {
            let (position, block) = matching[index];
            let cells = cells(ctx, block, &widths, columns[TIPS].width);
            let miner_style = ctx.name_style(&block.miner);
            let mut writer = ctx.line(at);
            writer.skip(1);
            tree.draw_row(&mut writer, theme, position, miner_style);
            table::row(&mut writer, theme, &columns, cells);
            ctx.finish_row(at, ctx.active && index == selected, Hit::Row(index));
        }
    }

    /// Returns the text that the panel shows when it has no block to list.
    fn placeholder(&self, ctx: &RenderContext<'_>) -> String {
        if !self.filter.is_empty() {
            ctx.no_match()
        } else if ctx.ui.here().one_node {
            "only the genesis block".to_owned()
        } else {
            "no blocks yet".to_owned()
        }
    }
}

/// The graph to the left of the block table, which connects each block with its parent.
struct Tree<'a> {
    blocks: &'a [ChainBlock],
    /// The graph's row for each block, newest first.
    rows: Vec<GraphRow>,
    width: usize,
    /// Whether the connecting lines are drawn, or only the blocks' symbols.
    has_lines: bool,
}

impl<'a> Tree<'a> {
    /// The graph's minimum width, which has room for two lanes, so that a stale block doesn't move
    /// the table's columns.
    const MIN_WIDTH: usize = 4;

    fn new(snapshot: &'a Snapshot, has_lines: bool) -> Self {
        let blocks = &snapshot.chain;
        let branches = branches(snapshot);
        let parents: Vec<_> = blocks.iter().map(|block| block.parent).collect();
        let rows = graph(&parents, |position| match blocks[position].place {
            BlockPlace::Shared => 0,
            BlockPlace::Branch(number) => branches.range(..number).count(),
            BlockPlace::Stale => branches.len().max(1),
        });
        let widest = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
        Self { blocks, rows, width: widest.max(Self::MIN_WIDTH), has_lines }
    }

    /// Draws the graph's row for the block at `position`. A block on the shared chain has its
    /// miner's color, and any other has its branch's.
    fn draw_row(
        &self,
        writer: &mut LineWriter<'_>,
        theme: &Theme,
        position: usize,
        miner_style: Style,
    ) {
        let set = writer.glyphs.set;
        let place = self.blocks[position].place;
        let (symbol, branch_style) = marker(theme, set, place);
        let style = if place == BlockPlace::Shared { miner_style } else { branch_style };

        let row = &self.rows[self.blocks.len() - 1 - position];
        for column in 0..self.width {
            match row.cells.get(column) {
                _ if column == row.column => writer.put(symbol, style),
                Some((line, child)) if self.has_lines => {
                    let (_, line_style) = marker(theme, set, self.blocks[*child].place);
                    writer.put(line.symbol(set), line_style)
                }
                _ => writer.skip(1),
            };
        }
    }
}

/// The index of the block table's "tip of" column.
const TIPS: usize = 7;

/// The widths of the block table's columns that have to fit the values of all blocks.
struct ColumnWidths {
    height: usize,
    miner: usize,
    work: usize,
}

impl ColumnWidths {
    fn of(blocks: &[ChainBlock]) -> Self {
        let height = blocks.last().map_or(0, |block| block.height.to_string().len());
        let miner = blocks.iter().map(|block| width(&block.miner)).max().unwrap_or(0);
        let work = blocks.iter().map(|block| work(Some(block.difficulty)).len()).max().unwrap_or(0);
        Self { height: height.max(6) + 1, miner: miner.clamp(5, 9) + 1, work: work.max(4) + 1 }
    }
}

/// Returns the table cells of a block. `tips_width` is the width of the last column, which lists
/// the nodes whose tip the block is.
fn cells<'a>(
    ctx: &RenderContext<'_>,
    block: &'a ChainBlock,
    widths: &ColumnWidths,
    tips_width: usize,
) -> [Cell<'a>; 8] {
    let theme = ctx.theme;
    let is_stale = block.place == BlockPlace::Stale;
    let text_style = if is_stale { theme.label } else { theme.text };
    let height_style = if is_stale { theme.label } else { theme.title };
    let id_style = match block.place {
        BlockPlace::Branch(number) => theme.branch(number).1,
        _ => theme.label,
    };
    let (miner, miner_color) = ctx.short_name(&block.miner, widths.miner - 1);
    let miner_style = if is_stale { theme.label } else { miner_color };

    let difficulty = known(block.difficulty, || work(Some(block.difficulty)));
    let transactions = known(block.size, || format::count(block.transactions.into()));
    let size = known(block.size, || format::bytes(block.size));
    let age = format::duration(block.age_at(ctx.snapshot.clock.elapsed));
    let tips = if is_stale {
        ctx.ui.stale_or_invalid(block).to_owned()
    } else {
        names(ctx.snapshot, &block.tip_of, tips_width.saturating_sub(3))
    };
    let tips_column =
        Column::text(1, "  tip of", if ctx.ui.viewpoint().is_single() { 0 } else { 15 });

    [
        Column::number(0, "height", widths.height).cell(block.height.to_string(), height_style),
        Column::text(0, " id", 10).cell(format!(" {}", block.id), id_style),
        Column::text(2, "miner", widths.miner).cell(miner, miner_style),
        Column::number(3, "work", widths.work).cell(difficulty, text_style),
        Column::number(5, "payments", 9).cell(transactions, text_style),
        Column::number(6, "size", format::BYTES_WIDTH + 1).cell(size, theme.label),
        Column::number(4, "age", format::DURATION_WIDTH + 1).cell(age, theme.label),
        tips_column.cell(format!("  {tips}"), text_style),
    ]
}

/// Returns the record of how a block was relayed, if it is still in the snapshot.
pub(crate) fn relay<'a>(snapshot: &'a Snapshot, block: &ChainBlock) -> Option<&'a RelayTrace> {
    snapshot.relays.iter().map(|relay| &**relay).find(|relay| relay.is_of(block))
}

/// Formats an amount of proof of work, as in `5,120`, or as `--` if it is unknown.
pub(crate) fn work(work: Option<u64>) -> String {
    work.map_or_else(|| "--".to_owned(), format::exact)
}

/// Returns the branch that has strictly more work than any other, or `None` if there is a tie or
/// some work is unknown.
pub(crate) fn heaviest_branch(snapshot: &Snapshot) -> Option<u8> {
    let mut works: BTreeMap<u8, u64> = BTreeMap::new();
    for tip in tips(snapshot) {
        if let BlockPlace::Branch(number) = tip.place {
            let work = works.entry(number).or_default();
            *work = snapshot.branch_work(tip)?.max(*work);
        }
    }
    let most = works.values().max()?;
    let mut heaviest = works.iter().filter(|(_, work)| *work == most);
    let (branch, _) = heaviest.next()?;
    let is_tied = heaviest.next().is_some();
    (!is_tied).then_some(*branch)
}

/// Draws the tips of the running nodes by branch, the highest first, with the work in each branch.
pub(crate) fn draw_tips(ctx: &mut RenderContext<'_>, area: Rect, scroll: &mut Scroll) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let inside = ctx.frame(area, "Tips", &tips_note(ctx, area.width));
    let tips = tips(snapshot);
    if tips.is_empty() {
        return ctx.placeholder(inside, "no node has a block yet");
    }

    // Only branches have work to compare. Without any, that column is left out.
    let branch_work = |tip: &&ChainBlock| match tip.place {
        BlockPlace::Branch(_) => work(snapshot.branch_work(tip)),
        _ => String::new(),
    };
    let works: Vec<String> = tips.iter().map(branch_work).collect();
    let longest_work = works.iter().map(String::len).max().unwrap_or(0);
    let (work_title, gap) = if longest_work > 0 { ("work", 2) } else { ("", 0) };
    let work_columns = longest_work.max(work_title.len());
    let longest_height = tips.iter().map(|tip| tip.height.to_string().len()).max().unwrap_or(0);
    let height_columns = longest_height.max("height".len());

    let titles = format!(
        "   {:>height_columns$} {:<9}{work_title:>work_columns$}{:gap$}nodes",
        "height", "id", ""
    );
    let list = ctx.column_titles(inside, tips.len(), &titles, "");
    let visible = scroll.visible(list.height.into(), tips.len());
    ctx.mark_cut(&visible, tips.len());

    for (at, position) in layout::rows(list, visible) {
        let tip = tips[position];
        let (symbol, style) = marker(theme, ctx.glyphs.set, tip.place);
        let mut writer = ctx.line(at);
        writer.skip(1).put(symbol, style).skip(1);
        writer.right(height_columns, &tip.height.to_string(), theme.title).skip(1);
        writer.left(9, &tip.id, style).right(work_columns, &works[position], theme.title).skip(gap);

        let room = writer.room();
        let names = names(snapshot, &tip.tip_of, room.saturating_sub(1));
        ctx.put_with_names(layout::left(at, at.width - room as u16).1, &names, theme.text);
    }
}

/// Returns the caption for the panel of chain tips: which branch has more work, and whether there
/// is a fork. If `columns` has no room for both, the fork is omitted, because the header also shows
/// it.
fn tips_note(ctx: &RenderContext<'_>, columns: u16) -> String {
    let snapshot = ctx.snapshot;
    let fork = match (snapshot.fork(), branches(snapshot).len()) {
        (Some(fork), _) => format!("fork since block {}", fork.since),
        (None, 0) => "one chain".to_owned(),
        (None, count) => format!("{count} branches"),
    };
    let Some(branch) = heaviest_branch(snapshot) else { return fork };

    let heaviest = format!("{} has more work", ctx.theme.branch(branch).0);
    let both = ctx.join([Some(heaviest.clone()), Some(fork)]);
    if width(&both) + " Tips    ".len() <= columns.into() { both } else { heaviest }
}

/// Returns the blocks that are some node's tip: sorted by branch, and then those on the shared
/// chain.
pub(crate) fn tips(snapshot: &Snapshot) -> Vec<&ChainBlock> {
    let mut tips: Vec<_> =
        snapshot.chain.iter().rev().filter(|block| !block.tip_of.is_empty()).collect();
    tips.sort_by_key(|tip| {
        if let BlockPlace::Branch(number) = tip.place { number.into() } else { u16::MAX }
    });
    tips
}
