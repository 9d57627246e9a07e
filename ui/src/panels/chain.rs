//! The recent blocks of all branches as a tree, and the tips of the nodes.

use super::blocks::known;
use super::relays::contains;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::state::{Hit, RenderContext, UiState};
use crate::style::glyphs::GlyphSet;
use crate::style::theme::Theme;
use crate::widgets::frame::filter_note;
use crate::widgets::graph::graph;
use crate::widgets::list::{Cursor, Scroll};
use crate::widgets::table::{self, Cell, Column};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, Node, Relay, Snapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;

/// As many names as fit into `columns`, and the number of the others: `n0 n1 n4 +12`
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

/// The numbers of the branches that tips are on, sorted.
fn branches(snapshot: &Snapshot) -> SmallSet<u8> {
    snapshot.nodes.iter().filter_map(|node| node.branch).collect()
}

/// Symbol and style of a block.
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

/// For each block, whether it is on the main chain of a node.
pub(crate) fn main_chain(snapshot: &Snapshot, node: &Node) -> Vec<bool> {
    let tip = node.tip.parse().ok();
    let mut next = snapshot.chain.iter().position(|block| Some(block.hashes.0) == tip);
    let mut main_chain = vec![false; snapshot.chain.len()];
    while let Some(position) = next {
        main_chain[position] = true;
        next = snapshot.chain[position].parent.filter(|parent| *parent < position);
    }
    main_chain
}

/// The block tree, the newest block first.
#[derive(Clone, Default)]
pub(crate) struct Chain {
    pub filter: String,
    cursor: Cursor<String>,
}

impl Chain {
    /// The matching blocks with their positions. If the view shows one node, those of its main
    /// chain.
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

    /// Selects the block with a short id, or else always the newest one.
    pub(crate) fn select_id(&mut self, id: Option<String>) {
        self.cursor.selected = id;
    }

    /// Selects the block in a row.
    pub(crate) fn select(&mut self, ui: &UiState, row: usize) {
        self.cursor.select(row, &self.matching(ui), id);
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let snapshot = ctx.snapshot;
        let (blocks, matching) = (&snapshot.chain, self.matching(ctx.ui));
        let header_height = u16::from(area.height > 3);
        let rows = area.height.saturating_sub(Size::of(ctx.buf.area).border_rows() + header_height);
        let (selected, visible) = self.cursor.visible(rows.into(), &matching, id);

        let note = ctx.join([
            ctx.ui.shown_node().map(|node| format!("chain of {}", snapshot.node_name(node))),
            filter_note(&self.filter),
        ]);
        let inside = ctx.frame(area, "Blocks", &note);
        ctx.mark_cut(&visible, matching.len());
        if matching.is_empty() {
            let text = match ctx.ui.here().one_node {
                _ if !self.filter.is_empty() => "no match; Esc clears the filter",
                true => "only the genesis block",
                false => "no blocks yet",
            };
            return ctx.placeholder(inside, text);
        }
        let branches = branches(snapshot);
        let lane = |position: usize| match blocks[position].place {
            BlockPlace::Shared => 0,
            BlockPlace::Branch(number) => branches.partition_point(|other| *other < number),
            BlockPlace::Stale => branches.len().max(1),
        };
        let parents: Vec<_> = blocks.iter().map(|block| block.parent).collect();
        let graph = graph(&parents, lane);
        // A stale block must not move the columns.
        let graph_width = graph.iter().map(|row| row.cells.len()).max().unwrap_or(0).max(4);
        // Between rows that are not neighbors, lines would lead nowhere.
        let has_lines = self.filter.is_empty() && !ctx.ui.here().one_node;

        let (header, list) = layout::top(inside, header_height);
        let indent = 1 + graph_width;
        let cells = cells(blocks);
        let room = usize::from(inside.width).saturating_sub(indent);
        let (mut columns, free) = table::fit(&cells(ctx, matching[0].1, 0), &BTreeSet::new(), room);
        if columns[TIPS].width > 0 {
            columns[TIPS].width += free;
        }
        table::header(ctx, header, indent, &columns, None);
        let (theme, set) = (ctx.theme, ctx.glyphs.set);
        let marker = |position: usize| marker(theme, set, blocks[position].place);
        for (at, index) in layout::rows(list, visible) {
            let (position, block) = matching[index];
            let (symbol, style) = marker(position);
            let style = if block.place == BlockPlace::Shared {
                ctx.name_style(&block.miner)
            } else {
                style
            };
            let lines = &graph[blocks.len() - 1 - position];
            let cells = cells(ctx, block, columns[TIPS].width);
            let mut writer = ctx.line(at);
            writer.skip(1);
            for column in 0..graph_width {
                match lines.cells.get(column) {
                    _ if column == lines.column => writer.put(symbol, style),
                    Some((line, item)) if has_lines => {
                        writer.put(line.symbol(set), marker(*item).1)
                    }
                    _ => writer.skip(1),
                };
            }
            table::row(&mut writer, theme, &columns, cells);
            ctx.finish_row(at, ctx.active && index == selected, Hit::Row(index));
        }
    }
}

/// Position of the column with the nodes.
const TIPS: usize = 7;

/// Returns a function for the cells of a block. Their columns have room for those of all blocks.
/// Its last argument is the width of the last column.
fn cells<'a>(
    blocks: &'a [ChainBlock],
) -> impl Fn(&RenderContext<'_>, &'a ChainBlock, usize) -> [Cell<'a>; 8] {
    let heights = blocks.last().map_or(0, |block| block.height.to_string().len()).max(6) + 1;
    let miners = blocks.iter().map(|block| width(&block.miner)).max().unwrap_or(0).clamp(5, 9) + 1;
    let works =
        blocks.iter().map(|block| work(Some(block.difficulty)).len()).max().unwrap_or(0).max(4) + 1;
    move |ctx, block, columns| {
        let theme = ctx.theme;
        let (text, title, tips) = match block.place {
            BlockPlace::Stale => {
                (theme.label, theme.label, ctx.ui.stale_or_invalid(block).to_owned())
            }
            _ => (
                theme.text,
                theme.title,
                names(ctx.snapshot, &block.tip_of, columns.saturating_sub(3)),
            ),
        };
        let (miner, color) = ctx.short_name(&block.miner, miners - 1);
        let id_style = if let BlockPlace::Branch(number) = block.place {
            theme.branch(number).1
        } else {
            theme.label
        };
        let transactions = known(block.size, || format::count(block.transactions.into()));
        let size = known(block.size, || format::bytes(block.size));
        let age = format::duration(block.age_at(ctx.snapshot.clock.elapsed));
        [
            Column::number(0, "height", heights).cell(block.height.to_string(), title),
            Column::text(0, " id", 10).cell(format!(" {}", block.id), id_style),
            Column::text(2, "miner", miners)
                .cell(miner, if block.place == BlockPlace::Stale { text } else { color }),
            Column::number(3, "work", works)
                .cell(known(block.difficulty, || work(Some(block.difficulty))), text),
            Column::number(5, "payments", 9).cell(transactions, text),
            Column::number(6, "size", format::BYTES_WIDTH + 1).cell(size, theme.label),
            Column::number(4, "age", format::DURATION_WIDTH + 1).cell(age, theme.label),
            Column::text(1, "  tip of", if ctx.ui.is_single() { 0 } else { 15 })
                .cell(format!("  {tips}"), text),
        ]
    }
}

/// The relay of a block, if it is still in the snapshot.
pub(crate) fn relay<'a>(snapshot: &'a Snapshot, block: &ChainBlock) -> Option<&'a Relay> {
    snapshot.relays.iter().map(|relay| &**relay).find(|relay| relay.is_of(block))
}

/// `5,120`; `--` if it is unknown.
pub(crate) fn work(work: Option<u64>) -> String {
    work.map_or_else(|| "--".to_owned(), format::exact)
}

/// The branch that will stay, if it is known: no other one has as much work.
pub(crate) fn heaviest_branch(snapshot: &Snapshot) -> Option<u8> {
    let mut works: SmallMap<u8, u64> = SmallMap::new();
    for tip in tips(snapshot) {
        if let BlockPlace::Branch(number) = tip.place {
            let work = works.get_or_default(number);
            *work = snapshot.branch_work(tip)?.max(*work);
        }
    }
    let most = works.values().max()?;
    let mut heaviest = works.iter().filter(|(_, work)| *work == most);
    heaviest.next().filter(|_| heaviest.next().is_none()).map(|(branch, _)| *branch)
}

/// The tips of the running nodes by branch, the highest first, and the work in each branch.
pub(crate) fn draw_tips(ctx: &mut RenderContext<'_>, area: Rect, scroll: &mut Scroll) {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let note = match (snapshot.fork(), branches(snapshot).len()) {
        (Some(fork), _) => format!("fork since block {}", fork.since),
        (None, 0) => "one chain".to_owned(),
        (None, count) => format!("{count} branches"),
    };
    let heaviest =
        heaviest_branch(snapshot).map(|branch| format!("{} has more work", theme.branch(branch).0));
    let all = ctx.join([heaviest.clone(), Some(note.clone())]);
    // The header also shows the fork.
    let note = if width(&all) + " Tips    ".len() <= area.width.into() {
        all
    } else {
        heaviest.unwrap_or(note)
    };
    let inside = ctx.frame(area, "Tips", &note);
    let tips = tips(snapshot);
    if tips.is_empty() {
        return ctx.placeholder(inside, "no node has a block yet");
    }
    // Without branches, there is nothing to compare, and no column.
    let branch_work = |tip: &&ChainBlock| match tip.place {
        BlockPlace::Branch(_) => work(snapshot.branch_work(tip)),
        _ => String::new(),
    };
    let works: Vec<String> = tips.iter().map(branch_work).collect();
    let columns = works
        .iter()
        .map(String::len)
        .filter(|columns| *columns > 0)
        .max()
        .map_or(0, |columns| columns.max(4));
    let (title, gap) = if columns > 0 { ("work", 2) } else { ("", 0) };
    let heights =
        tips.iter().map(|tip| tip.height.to_string().len()).max().unwrap_or(0).max("height".len());
    let inside = ctx.column_titles(
        inside,
        tips.len(),
        &format!("   {:>heights$} {:<9}{title:>columns$}{:gap$}nodes", "height", "id", ""),
        "",
    );
    let visible = scroll.visible(inside.height.into(), tips.len());
    ctx.mark_cut(&visible, tips.len());
    for (at, position) in layout::rows(inside, visible) {
        let tip = tips[position];
        let (symbol, style) = marker(theme, ctx.glyphs.set, tip.place);
        let mut writer = ctx.line(at);
        writer
            .skip(1)
            .put(symbol, style)
            .skip(1)
            .right(heights, &tip.height.to_string(), theme.title)
            .skip(1);
        writer.left(9, &tip.id, style).right(columns, &works[position], theme.title).skip(gap);
        let room = writer.room();
        let names = names(snapshot, &tip.tip_of, room.saturating_sub(1));
        ctx.put_with_names(layout::left(at, at.width - room as u16).1, &names, theme.text);
    }
}

/// The blocks that are tips: by branch, and then those on a common chain.
pub(crate) fn tips(snapshot: &Snapshot) -> Vec<&ChainBlock> {
    let mut tips: Vec<_> =
        snapshot.chain.iter().rev().filter(|block| !block.tip_of.is_empty()).collect();
    tips.shared_sort_by_key(|tip| {
        if let BlockPlace::Branch(number) = tip.place { number.into() } else { u16::MAX }
    });
    tips
}
