//! The block tree: branches, stale blocks, tips and reorgs; and one block or reorg in detail.

use super::View;
use crate::canvas::layout::{self, Size};
use crate::input::outcome::Outcome;
use crate::keys::Action;
use crate::panels::block_details;
use crate::panels::chain::{self, Chain as Blocks};
use crate::panels::reorgs::Reorgs;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::list::{Scroll, rows};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{BlockPlace, Reorg};
use std::sync::Arc;

const BLOCKS: Panel = 0;
const TIPS: Panel = 1;
const REORGS: Panel = 2;
/// The selected block beside the list. It never has the focus.
const PREVIEW: Panel = 3;
/// Rows for the reorgs, once there are any.
const REORG_ROWS: usize = 4;
/// Rows for the tips: those of a fork, and of a node that is behind on each branch.
const TIP_ROWS: usize = 4;

#[derive(Default)]
pub(crate) struct Chain {
    blocks: Blocks,
    tips: Scroll,
    reorgs: Reorgs,
    /// What is shown in detail.
    open: Option<Detail>,
    /// It was opened in another view, to which Esc returns.
    is_from_elsewhere: bool,
}

enum Detail {
    /// The selected block, with the position in the list of its transactions.
    Block(Scroll),
    Reorg(Arc<Reorg>),
}

impl View for Chain {
    fn opened(&mut self, ui: &mut UiState) {
        ui.focus = BLOCKS;
        self.is_from_elsewhere = ui.reorg.is_some();
        if let Some(reorg) = ui.reorg.take() {
            ui.focus = REORGS;
            self.open = Some(Detail::Reorg(reorg));
        }
    }

    fn has_panel(&self, ui: &UiState, panel: Panel) -> bool {
        match panel {
            // A single node has one tip.
            TIPS => !ui.snapshot.is_single(),
            REORGS => !ui.snapshot.reorgs.is_empty() || matches!(self.open, Some(Detail::Reorg(_))),
            _ => panel == BLOCKS,
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match (&mut self.open, ui.focus) {
            (Some(Detail::Block(transactions)), _) => transactions.step(by),
            (Some(Detail::Reorg(_)), _) => self.reorgs.scroll(by),
            (None, TIPS) => self.tips.step(by),
            (None, REORGS) => self.reorgs.step(ui, by),
            (None, _) => self.blocks.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Left | Action::Right if let Some(Detail::Block(transactions)) = &mut self.open => {
                *transactions = Scroll::default();
                self.blocks.step(ui, if action == Action::Left { 1 } else { -1 });
                // Newer blocks must not replace it.
                ui.block = self.blocks.selected(ui).map(|block| block.id.clone());
            }
            Action::Left | Action::Right | Action::AllNodes if self.open.is_none() => ui.choose_node(action),
            Action::Enter if let Some(Detail::Block(_)) = self.open => {
                let relay = self.blocks.selected(ui).and_then(|block| chain::relay(&ui.snapshot, block));
                return ui.trace(relay.filter(|relay| !relay.hops.is_empty()).cloned()).map_or(Outcome::Nothing, Outcome::Open);
            }
            Action::Enter if self.open.is_none() && ui.focus == REORGS => self.open = self.reorgs.selected(ui).map(Detail::Reorg),
            Action::Enter if self.open.is_none() && ui.focus == BLOCKS => {
                ui.block = self.blocks.selected(ui).map(|block| block.id.clone());
                self.open = ui.block.is_some().then(|| Detail::Block(Scroll::default()));
            }
            Action::Back if self.open.take().is_some() => {
                return if std::mem::take(&mut self.is_from_elsewhere) { Outcome::Leave } else { Outcome::Nothing };
            }
            Action::Back if ui.focus != BLOCKS => ui.focus = BLOCKS,
            Action::Back => return Outcome::Back,
            _ => {}
        }
        Outcome::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        if ui.focus == REORGS { self.reorgs.select(ui, row) } else { self.blocks.select(ui, row) }
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.blocks.filter)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        self.blocks.selected(ui).map(|block| block.id.clone())
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        let block = match (&self.open, ctx.ui.focus) {
            (Some(Detail::Reorg(_)), _) | (None, REORGS) => return Some(("reorg".to_owned(), "reorg")),
            (None, TIPS) if ctx.snapshot.fork().is_some() => return Some(("work".to_owned(), "work")),
            (None, TIPS) => return Some(("tip".to_owned(), "tip")),
            _ => self.blocks.selected(ctx.ui)?,
        };
        Some(match block.place {
            BlockPlace::Shared => ("block".to_owned(), "block"),
            BlockPlace::Branch(number) => (format!("branch {}", ctx.theme.branch(number).0), "branch"),
            BlockPlace::Stale => ("stale".to_owned(), "stale"),
        })
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        if self.open.is_some() {
            return vec![(ctx.ui.focus, area)];
        }

        let size = Size::of(ctx.buf.area);
        let height = |panel, count| if self.has_panel(ctx.ui, panel) { rows(count, size.border_rows() + 1) } else { 0 };
        if size == Size::Full {
            let (blocks, side) = layout::left(area, area.width - layout::share(area.width, 40).min(64));
            let (tips, rest) = layout::top(side, height(TIPS, TIP_ROWS));
            let (preview, reorgs) = layout::bottom(rest, height(REORGS, REORG_ROWS.max(usize::from(rest.height) / 4)));
            return vec![(BLOCKS, blocks), (TIPS, tips), (PREVIEW, preview), (REORGS, reorgs)];
        }

        let (rest, reorgs) = layout::bottom(area, if area.height < 15 { 0 } else { height(REORGS, 2) });
        let (blocks, tips) = layout::bottom(rest, height(TIPS, TIP_ROWS).min(rest.height / 4));
        vec![(BLOCKS, blocks), (TIPS, tips), (REORGS, reorgs)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        match (&mut self.open, panel) {
            (Some(Detail::Block(transactions)), _) if let Some(block) = self.blocks.selected(ctx.ui) => {
                block_details::draw(ctx, area, block, transactions);
            }
            (Some(Detail::Reorg(reorg)), _) => {
                // More nodes may have switched.
                if let Some(newer) = ctx.snapshot.reorgs.iter().find(|newer| newer.key() == reorg.key()) {
                    *reorg = Arc::clone(newer);
                }
                let reorg = Arc::clone(reorg);
                self.reorgs.draw_one(ctx, area, &reorg);
            }
            (_, PREVIEW) => match self.blocks.selected(ctx.ui) {
                Some(block) => block_details::draw(ctx, area, block, &mut Scroll::default()),
                None => {
                    let inside = ctx.frame(area, "Block", "");
                    ctx.placeholder(inside, "none yet");
                }
            },
            (_, TIPS) => chain::draw_tips(ctx, area, &mut self.tips),
            (_, REORGS) => self.reorgs.draw(ctx, area),
            _ => self.blocks.draw(ctx, area),
        }
    }
}
