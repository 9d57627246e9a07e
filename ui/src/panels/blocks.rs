//! The last blocks of a node's main chain.

use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::{LineWriter, width};
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{BlockLine, Node};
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
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
        let inside = ctx.frame(area, &ctx.title_of("Last blocks", node), "");
        if node.blocks.is_empty() {
            return ctx.placeholder(inside, "only the genesis block");
        }
        let theme = ctx.theme;
        let elapsed = ctx.snapshot.clock.elapsed;
        let heights = node
            .blocks
            .iter()
            .map(|block| block.height.to_string().len())
            .max()
            .unwrap_or(0)
            .max(6)
            + 1;
        let miners =
            node.blocks.iter().map(|block| width(&block.miner)).max().unwrap_or(0).clamp(5, 9) + 1;
        let write_row = |writer: &mut LineWriter<'_>, cells: [&str; 7], styles: [Style; 7]| {
            writer.skip(1).right(heights, cells[0], styles[0]).skip(2).left(9, cells[1], styles[1]);
            writer.left(miners, cells[2], styles[2]).right(9, cells[3], styles[3]);
            if writer.room() >= 27 {
                writer.right(format::BYTES_WIDTH + 2, cells[4], styles[4]);
            }
            writer.right(format::DURATION_WIDTH + 1, cells[5], styles[5]).skip(2);
            // The last column needs room for the name of a node.
            if writer.room() >= 4 {
                writer.put(cells[6], styles[6]);
            }
        };
        let (header, list) = layout::top(inside, u16::from(Size::of(ctx.buf.area) != Size::Tiny));
        write_row(
            &mut ctx.line(header),
            ["height", "id", "miner", "payments", "size", "age", "from"],
            [theme.label; 7],
        );
        let (selected, visible) = self.0.visible(list.height.into(), &node.blocks, id);
        ctx.mark_cut(&visible, node.blocks.len());
        for (at, position) in layout::rows(list, visible) {
            let block = &node.blocks[position];
            let from = match (&block.from, block.accepted) {
                (Some(from), _) => from.clone(),
                (None, 0) => "mined here".to_owned(),
                (None, accepted) => format!(
                    "mined here, reached {}",
                    format::plural(accepted.into(), "peer", "peers")
                ),
            };
            let (miner, color) = ctx.name(&block.miner);
            let cells = [
                &*block.height.to_string(),
                &block.id,
                miner,
                &known(block.size, || block.transactions.to_string()),
                &known(block.size, || format::bytes(block.size)),
                &format::duration(block.age_at(elapsed)),
                &from,
            ];
            let source = block.from.as_ref().map_or(theme.label, |from| ctx.name_style(from));
            let styles =
                [theme.title, theme.label, color, theme.text, theme.label, theme.label, source];
            write_row(&mut ctx.line(at), cells, styles);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }
}
