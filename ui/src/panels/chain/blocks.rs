//! The last blocks of a node's main chain.

use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::{LineWriter, width};
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{BlockLine, NodeSnapshot};
use rumormill_scenario::values::format;

/// Returns `text()` for a fact about a block's content, or `?` if `size` is 0, which means that the
/// content is unknown.
pub(crate) fn known(size: u64, text: impl FnOnce() -> String) -> String {
    if size == 0 { "?".to_owned() } else { text() }
}

/// Returns the latest blocks of the selected node's main chain.
fn blocks(ui: &UiState) -> &[BlockLine] {
    ui.selected_node().map_or(&[], |node| &node.blocks)
}

fn id(block: &BlockLine) -> String {
    block.id.clone()
}

#[derive(Clone, Default)]
pub(crate) struct Blocks(Cursor<String>);

impl Blocks {
    pub(crate) fn select(&mut self, position: usize, ui: &UiState) {
        self.0.select(position, blocks(ui), id);
    }

    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        self.0.step(by, blocks(ui), id);
    }

    /// Draws the blocks, newest first.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
        let theme = ctx.theme;
        let inside = ctx.frame(area, &ctx.title_of("Last blocks", node), "");
        if node.blocks.is_empty() {
            return ctx.placeholder(inside, "only the genesis block");
        }

        let widths = Widths::of(&node.blocks);
        let (header, list) = layout::top(inside, u16::from(Size::of(ctx.buf.area) != Size::Tiny));
        let titles = ["height", "id", "miner", "payments", "size", "age", "from"];
        widths.write_row(&mut ctx.line(header), titles.map(|title| (title, theme.label)));

        let (selected, visible) = self.0.visible(list.height.into(), &node.blocks, id);
        ctx.mark_cut(&visible, node.blocks.len());
        for (at, position) in layout::rows(list, visible) {
            let block = &node.blocks[position];
            let height = block.height.to_string();
            let payments = known(block.size, || block.transactions.to_string());
            let size = known(block.size, || format::bytes(block.size));
            let age = format::duration(block.age_at(ctx.snapshot.clock.elapsed));
            let (source, source_style) = source(ctx, block);
            let cells = [
                (height.as_str(), theme.title),
                (block.id.as_str(), theme.label),
                ctx.name(&block.miner),
                (payments.as_str(), theme.text),
                (size.as_str(), theme.label),
                (age.as_str(), theme.label),
                (source.as_str(), source_style),
            ];
            widths.write_row(&mut ctx.line(at), cells);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }
}

/// Names the peer that a block came from, or says that the node has mined it.
fn source(ctx: &RenderContext<'_>, block: &BlockLine) -> (String, Style) {
    match (&block.from, block.accepted) {
        (Some(from), _) => (from.clone(), ctx.name_style(from)),
        (None, 0) => ("mined here".to_owned(), ctx.theme.label),
        (None, accepted) => {
            let peers = format::plural(accepted.into(), "peer", "peers");
            (format!("mined here, reached {peers}"), ctx.theme.label)
        }
    }
}

/// The widths of the columns that have to fit the values of all blocks.
struct Widths {
    height: usize,
    miner: usize,
}

impl Widths {
    fn of(blocks: &[BlockLine]) -> Self {
        let height = blocks.iter().map(|block| block.height.to_string().len()).max().unwrap_or(0);
        let miner = blocks.iter().map(|block| width(&block.miner)).max().unwrap_or(0);
        Self { height: height.max(6) + 1, miner: miner.clamp(5, 9) + 1 }
    }

    /// Writes the header or a block's row from the text and the style of each cell. A narrow row
    /// leaves out the size, and the source if it has no room for a node's name.
    fn write_row(&self, writer: &mut LineWriter<'_>, cells: [(&str, Style); 7]) {
        let [height, id, miner, payments, size, age, source] = cells;
        writer.skip(1).right(self.height, height.0, height.1);
        writer.skip(2).left(9, id.0, id.1);
        writer.left(self.miner, miner.0, miner.1);
        writer.right(9, payments.0, payments.1);
        if writer.room() >= 27 {
            writer.right(format::BYTES_WIDTH + 2, size.0, size.1);
        }
        writer.right(format::DURATION_WIDTH + 1, age.0, age.1).skip(2);
        if writer.room() >= 4 {
            writer.put(source.0, source.1);
        }
    }
}
