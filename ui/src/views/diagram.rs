//! The Messages view of a run with custom protocols: their sequence diagram, the selected row in
//! full, and the values at its moment.

use super::View;
use super::stack::side_by_side;
use crate::canvas::layout::{self, Size};
use crate::input::followup::Followup;
use crate::input::popup::PopUp;
use crate::keys::Action;
use crate::panels::protocol::sequence::{Diagram, details};
use crate::state::location::Screen;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::list::{self, Scroll};
use ratatui::layout::Rect;

const DIAGRAM: Panel = 0;
const DETAILS: Panel = 1;
const VALUES: Panel = 2;
/// The minimum height of the details panel: enough for the data of a short message and its times.
const MIN_DETAILS: u16 = 4;

#[derive(Clone, Default)]
pub(crate) struct DiagramPage {
    diagram: Diagram,
    details: Scroll,
    values: Scroll,
}

impl View for DiagramPage {
    fn opened(&mut self, ui: &mut UiState) {
        self.details = Scroll::default();
        self.values = Scroll::default();
        if let Screen::DiagramAt(row) = ui.screen() {
            self.diagram.open(row);
        }
    }

    fn show_failure(&mut self, ui: &mut UiState) {
        self.diagram.select_failure(ui);
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            DETAILS => self.details.step(by),
            VALUES => self.values.step(by),
            _ => {
                self.details = Scroll::default();
                self.diagram.step(by, ui.sequence());
            }
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Left | Action::Right => {
                self.diagram.choice.shift(if action == Action::Left { -1 } else { 1 })
            }
            Action::AllNodes => self.diagram.choice.show_all_nodes(),
            Action::NextCause => {
                self.details = Scroll::default();
                self.diagram.select_next_cause(ui.sequence());
            }
            Action::NextKind | Action::Columns => {
                return Followup::Prompt(
                    self.diagram.ask(ui.sequence(), action == Action::Columns),
                );
            }
            Action::Enter if ui.focus() == DIAGRAM => {
                // Pin the selection to this row, so that it stays open while newer rows arrive.
                self.diagram.step(0, ui.sequence());
                ui.set_focus(DETAILS);
            }
            Action::Back if ui.focus() != DIAGRAM => ui.set_focus(DIAGRAM),
            Action::Back => return Followup::Back,
            _ => {}
        }
        Followup::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        self.details = Scroll::default();
        self.diagram.select(row, ui.sequence());
    }

    fn choose(&mut self, popup: &PopUp, ui: &UiState) -> Result<(), String> {
        self.diagram.choose(popup, ui)
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.diagram.filter)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        self.diagram.selection_text(ui)
    }

    /// Lays out the diagram above the details and the values. An open message gets the whole width,
    /// and most of the rows.
    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let size = Size::of(ctx.buf.area);
        let value_rows = list::rows(ctx.ui.planned, 1).max(MIN_DETAILS);
        let lower_rows = value_rows.saturating_add(size.border_rows()).min(area.height / 3);
        let (upper, lower) = layout::bottom(area, lower_rows);
        if ctx.ui.focus() == DETAILS {
            let (diagram, details) = layout::top(upper, upper.height / 3);
            return vec![(DIAGRAM, diagram), (DETAILS, details), (VALUES, lower)];
        }

        // The values get the width that they need, from a half to two thirds of the page.
        let needed = ctx.snapshot.sequence.as_ref().map_or(0, details::values_width);
        let min_columns = lower.width / 2;
        let max_columns = layout::share(lower.width, 66).max(min_columns);
        let value_columns = needed.clamp(min_columns, max_columns);
        let (details, values) = side_by_side(size, lower, lower.width - value_columns);
        vec![(DIAGRAM, upper), (DETAILS, details), (VALUES, values)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        match panel {
            DETAILS => details::draw(
                ctx,
                area,
                self.diagram.selected(ctx.ui.sequence()),
                &mut self.details,
            ),
            VALUES => details::draw_values(
                ctx,
                area,
                self.diagram.selected(ctx.ui.sequence()),
                self.diagram.columns(),
                &mut self.values,
            ),
            _ => self.diagram.draw(ctx, area),
        }
    }
}
