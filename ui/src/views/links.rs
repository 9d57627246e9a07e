//! The links between watched nodes. It takes the place of the Faults view, because nobody
//! configures them.

use super::{View, conversation};
use crate::input::fault_keys;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::network::link_matrix::{self, LinkMatrix};
use crate::state::observed_link::ObservedLink;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use ratatui::layout::Rect;

#[derive(Clone, Default)]
pub(crate) struct LinksView(LinkMatrix);

impl View for LinksView {
    fn opened(&mut self, _ui: &mut UiState) {
        *self = Self::default();
    }

    fn has_panel(&self, _ui: &UiState, panel: Panel) -> bool {
        panel == 0
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        link_matrix::step_row(ui, by);
    }

    fn step_sideways(&mut self, ui: &mut UiState, by: isize) -> bool {
        link_matrix::step_column(ui, by);
        true
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Enter => conversation::open(
                link_matrix::other_end(ui)
                    .and_then(|other| ObservedLink::between(&ui.snapshot, ui.node, other)),
            ),
            Action::Back => Followup::Leave,
            _ => fault_keys::followup(action, ui, Ok(None)),
        }
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        let other = ui.snapshot.node(link_matrix::other_end(ui)?)?;
        Some(format!("{} {}", ui.selected_node()?.address_or_name(), other.address_or_name()))
    }

    fn areas(&self, _ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        vec![(0, area)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, _panel: Panel) {
        self.0.draw(ctx, area);
    }
}
