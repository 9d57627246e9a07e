//! The block tree: branches, stale blocks, tips and reorgs; and one block or reorg in detail.

use super::View;
use crate::canvas::layout::{self, Size};
use crate::input::fault_keys;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::chain::block_details;
use crate::panels::chain::reorgs::Reorgs;
use crate::panels::chain::tree::{self, Chain as Blocks};
use crate::state::location::Screen;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::list::{Scroll, rows};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::BlockPlace;

const BLOCKS: Panel = 0;
const TIPS: Panel = 1;
const REORGS: Panel = 2;
/// The panel that previews the selected block beside the list. It never has the focus.
const PREVIEW: Panel = 3;
/// The width that the list of blocks needs, without its "tip of" column.
const LIST_COLUMNS: u16 = 63;
/// The extra width for the "tip of" column, which lists the nodes at each tip.
const TIP_OF_COLUMNS: u16 = 15;
/// The maximum width of the panels beside the list of blocks, at which they have room for a whole
/// hash.
const MAX_SIDE: u16 = 80;
/// The minimum number of rows for the list of reorgs, once there are any.
const REORG_ROWS: usize = 4;
/// The number of rows for the list of tips: enough for a fork with a lagging node on each branch.
const TIP_ROWS: usize = 4;

#[derive(Clone, Default)]
pub(crate) struct ChainView {
    blocks: Blocks,
    tips: Scroll,
    reorgs: Reorgs,
    /// The scroll position in the transactions of the open block.
    transactions: Scroll,
    /// The scroll position in the branches of the open reorg.
    branches: Scroll,
}

impl ChainView {
    fn selected_block(&self, ui: &UiState) -> Option<Screen> {
        self.blocks.selected(ui).map(|block| Screen::Block(block.id.clone()))
    }

    fn perform_in_lists(&self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Left | Action::Right | Action::AllNodes => ui.choose_node(action),
            Action::AddNode => return fault_keys::followup(action, ui, Ok(None)),
            Action::Enter => {
                let detail = match ui.focus() {
                    BLOCKS => self.selected_block(ui),
                    REORGS => self.reorgs.selected(ui).map(Screen::Reorg),
                    _ => None,
                };
                return detail.map_or(Followup::Nothing, Followup::Open);
            }
            Action::Back if ui.focus() != BLOCKS => ui.set_focus(BLOCKS),
            Action::Back => return Followup::Back,
            _ => {}
        }
        Followup::Nothing
    }

    fn perform_in_block(&mut self, action: Action, ui: &UiState) -> Followup {
        match action {
            Action::Left | Action::Right => {
                self.blocks.step(ui, if action == Action::Left { 1 } else { -1 });
                self.selected_block(ui).map_or(Followup::Nothing, Followup::Open)
            }
            Action::Enter => {
                let relay =
                    self.blocks.selected(ui).and_then(|block| tree::relay(&ui.snapshot, block));
                Followup::open_relay(relay.filter(|relay| !relay.hops.is_empty()), &ui.snapshot)
            }
            _ => Followup::Nothing,
        }
    }
}

impl View for ChainView {
    fn opened(&mut self, ui: &mut UiState) {
        match ui.screen() {
            Screen::Block(id) | Screen::ChainAt(id) => {
                self.blocks.select_id(Some(id.clone()));
                self.transactions = Scroll::default();
            }
            Screen::Reorg(_) => self.branches = Scroll::default(),
            _ => {
                self.blocks.select_id(None);
                self.tips = Scroll::default();
                self.reorgs = Reorgs::default();
            }
        }
    }

    fn unfocused(&mut self, ui: &UiState, panel: Panel) {
        match panel {
            _ if ui.screen().is_detail() => {}
            BLOCKS => self.blocks.select_id(None),
            REORGS => self.reorgs = Reorgs::default(),
            _ => {}
        }
    }

    fn resumed(&mut self, ui: &UiState) {
        if let Screen::Block(id) = ui.screen() {
            self.blocks.select_id(Some(id.clone()));
        }
    }

    fn has_panel(&self, ui: &UiState, panel: Panel) -> bool {
        match panel {
            // A single node has only one tip, which needs no list.
            TIPS => !ui.viewpoint().is_single(),
            REORGS => !ui.snapshot.reorgs.is_empty(),
            _ => panel == BLOCKS,
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match (ui.screen(), ui.focus()) {
            (Screen::Block(_), _) => self.transactions.step(by),
            (Screen::Reorg(_), _) => self.branches.step(by),
            (_, TIPS) => self.tips.step(by),
            (_, REORGS) => self.reorgs.step(ui, by),
            _ => self.blocks.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match ui.screen() {
            Screen::Block(_) => self.perform_in_block(action, ui),
            Screen::Reorg(_) => Followup::Nothing,
            _ => self.perform_in_lists(action, ui),
        }
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        if ui.focus() == REORGS { self.reorgs.select(ui, row) } else { self.blocks.select(ui, row) }
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.blocks.filter)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        self.blocks.selected(ui).map(|block| block.id.clone())
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        let block = match (ctx.ui.screen(), ctx.ui.focus()) {
            (Screen::Reorg(_), _) | (_, REORGS) => return Some(("reorg".to_owned(), "reorg")),
            (_, TIPS) if ctx.snapshot.fork().is_some() => return Some(("work".to_owned(), "work")),
            (_, TIPS) => return Some(("tip".to_owned(), "tip")),
            _ => self.blocks.selected(ctx.ui)?,
        };
        Some(match block.place {
            BlockPlace::Shared => ("block".to_owned(), "block"),
            BlockPlace::Branch(number) => {
                (format!("branch {}", ctx.theme.branch(number).0), "branch")
            }
            BlockPlace::Stale => {
                let word = ctx.ui.stale_or_invalid(block);
                (word.to_owned(), word)
            }
        })
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        if ctx.ui.screen().is_detail() {
            return vec![(ctx.ui.focus(), area)];
        }

        let size = Size::of(ctx.buf.area);
        let height = |panel, count| {
            if self.has_panel(ctx.ui, panel) { rows(count, size.border_rows() + 1) } else { 0 }
        };

        // On a small screen, the lists are one below the other, and there is no preview.
        if size != Size::Full {
            let reorg_rows = if area.height < 15 { 0 } else { height(REORGS, 2) };
            let (rest, reorgs) = layout::bottom(area, reorg_rows);
            let (blocks, tips) = layout::bottom(rest, height(TIPS, TIP_ROWS).min(rest.height / 4));
            return vec![(BLOCKS, blocks), (TIPS, tips), (REORGS, reorgs)];
        }

        let list_columns = if ctx.ui.viewpoint().is_single() {
            LIST_COLUMNS
        } else {
            LIST_COLUMNS + TIP_OF_COLUMNS
        };
        let spare_columns = area.width.saturating_sub(list_columns);
        let side_columns = spare_columns.max(layout::share(area.width, 40)).min(MAX_SIDE);
        let (blocks, side) = layout::left(area, area.width - side_columns);

        let (tips, rest) = layout::top(side, height(TIPS, TIP_ROWS));
        let listed_reorgs = REORG_ROWS.max(usize::from(rest.height) / 4);
        let (preview, reorgs) = layout::bottom(rest, height(REORGS, listed_reorgs));
        vec![(BLOCKS, blocks), (TIPS, tips), (PREVIEW, preview), (REORGS, reorgs)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        match (ctx.ui.screen(), panel) {
            (Screen::Block(_), _) if let Some(block) = self.blocks.selected(ctx.ui) => {
                block_details::draw(ctx, area, block, &mut self.transactions);
            }
            (Screen::Reorg(reorg), _) => Reorgs::draw_one(ctx, area, reorg, &mut self.branches),
            (_, PREVIEW) => match self.blocks.selected(ctx.ui) {
                Some(block) => block_details::draw(ctx, area, block, &mut Scroll::default()),
                None => {
                    let inside = ctx.frame(area, "Block", "");
                    ctx.placeholder(inside, "none yet");
                }
            },
            (_, TIPS) => tree::draw_tips(ctx, area, &mut self.tips),
            (_, REORGS) => self.reorgs.draw(ctx, area),
            _ => self.blocks.draw(ctx, area),
        }
    }
}
