//! Payments: those that wait and recent ones, the life of one, and the balances.

use super::View;
use crate::canvas::layout::{self, Size};
use crate::input::followup::Followup;
use crate::input::payment;
use crate::keys::Action;
use crate::panels::chain::payments::{Balances, Payments, draw_life};
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use ratatui::layout::Rect;

const PAYMENTS: Panel = 0;
const LIFE: Panel = 1;
const BALANCES: Panel = 2;

/// The height of the panels below the list of payments, without their frames.
const LOWER_ROWS: u16 = 7;
/// The maximum width of the balances panel.
const BALANCES_WIDTH: u16 = 34;

#[derive(Clone, Default)]
pub(crate) struct PaymentsPage {
    payments: Payments,
    balances: Balances,
}

impl View for PaymentsPage {
    fn opened(&mut self, _ui: &mut UiState) {
        let earlier = std::mem::take(self);
        self.payments.filter = earlier.payments.filter;
    }

    fn unfocused(&mut self, ui: &UiState, panel: Panel) {
        if panel == PAYMENTS && ui.focus() != LIFE {
            self.payments.cursor.selected = None;
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        if ui.focus() == BALANCES { Balances::step(ui, by) } else { self.payments.step(ui, by) }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        let replace = match action {
            Action::Bump => payment::bump,
            Action::CancelPayment => payment::cancel,
            Action::Back => return Followup::Back,
            _ => return Followup::Nothing,
        };
        match self.payments.selected(ui) {
            Some(payment) if ui.focus() != BALANCES => {
                replace(&ui.snapshot, payment).unwrap_or_else(Followup::Rejected)
            }
            _ => Followup::Rejected("select a payment first".to_owned()),
        }
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        self.payments.select(ui, row);
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.payments.filter)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        match ui.focus() {
            BALANCES => ui.selected_node().map(|node| node.id.clone()),
            _ => self.payments.selected(ui).map(|payment| payment.id.to_string()),
        }
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let size = Size::of(ctx.buf.area);
        let (payments, lower) =
            layout::bottom(area, (LOWER_ROWS + size.border_rows()).min(area.height / 2));
        let (life, balances) =
            layout::left(lower, lower.width - (lower.width / 3).min(BALANCES_WIDTH));
        vec![(PAYMENTS, payments), (LIFE, life), (BALANCES, balances)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        match panel {
            PAYMENTS => self.payments.draw(ctx, area),
            LIFE => draw_life(ctx, area, self.payments.selected(ctx.ui)),
            _ => self.balances.draw(ctx, area),
        }
    }
}
