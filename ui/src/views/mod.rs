//! The pages of the dashboard. Each [`View`] arranges panels for the size of the screen, keeps
//! their scroll positions and sort orders, and performs the actions of the keys that work in it.

pub(crate) mod chain;
pub(crate) mod cluster;
pub(crate) mod conversation;
pub(crate) mod diagram;
pub(crate) mod faults;
pub(crate) mod help;
pub(crate) mod links;
pub(crate) mod logs;
pub(crate) mod messages;
pub(crate) mod node;
pub(crate) mod page;
pub(crate) mod payments;
mod peer_keys;
pub(crate) mod peers;
mod stack;
pub(crate) mod sync;

use crate::canvas::layout::Size;
use crate::input::followup::Followup;
use crate::input::popup::PopUp;
use crate::keys::Action;
use crate::state::peer_rows::PeerRow;
use crate::state::{DrawnFrame, Hit, RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::table::Table;
use page::CopyView;
use ratatui::layout::Rect;
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::model::{Snapshot, Viewpoint};

/// A page of panels. A view keeps the scroll positions and sort orders of its panels, while the
/// screen's arguments and the focus are in the UI's `Location`.
pub(crate) trait View: CopyView {
    /// Called when one of the view's screens is opened, to drop the selections and scroll positions
    /// of an earlier visit. What the user has set up, such as filters and columns, stays.
    fn opened(&mut self, ui: &mut UiState);
    /// Called when the user has gone back to one of the view's screens.
    fn resumed(&mut self, _ui: &UiState) {}
    /// Called when the run has failed, and the view is shown for that reason.
    fn show_failure(&mut self, _ui: &mut UiState) {}
    /// Called after the focus moved to another panel, or a filter was accepted.
    fn focused(&mut self, _ui: &mut UiState) {}
    /// Called before a panel without the focus is drawn. The panel's list should resume following
    /// new rows, unless the user is reading about the selected row.
    fn unfocused(&mut self, _ui: &UiState, _panel: Panel) {}
    /// Returns whether a panel has anything to show in this run. If not, it gets neither room nor
    /// the focus.
    fn has_panel(&self, _ui: &UiState, _panel: Panel) -> bool {
        true
    }
    /// Returns the peer that is visibly selected in the view, if any.
    fn selected_peer<'a>(&self, _ui: &'a UiState) -> Option<PeerRow<'a>> {
        None
    }
    /// Moves the selection by some rows in the panel with the focus.
    fn step(&mut self, ui: &mut UiState, by: isize);
    /// Moves the selection by `by` columns, if the view has columns in place of several panels.
    /// Returns whether it does.
    fn step_sideways(&mut self, _ui: &mut UiState, _by: isize) -> bool {
        false
    }
    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup;
    /// Selects a row of the list in the panel with the focus.
    fn select(&mut self, _ui: &mut UiState, _row: usize) {}
    /// Returns the view's table whose sort order and columns can be chosen, if it has one.
    fn table(&mut self, _ui: &UiState) -> Option<&mut Table> {
        None
    }
    /// Applies the user's choices in a pop-up that selects what is shown, such as a table's
    /// columns. An error is a message for the user.
    fn choose(&mut self, popup: &PopUp, ui: &UiState) -> Result<(), String> {
        if let Some(table) = self.table(ui) {
            table.hidden = table
                .titles
                .iter()
                .copied()
                .filter(|title| popup.hidden().any(|hidden| hidden == *title))
                .collect();
        }
        Ok(())
    }
    /// Returns the filter text of the focused panel, if it can be filtered.
    fn filter(&mut self, ui: &UiState) -> Option<&mut String> {
        self.table(ui).map(|table| &mut table.filter)
    }
    /// Returns the view's selection as a text for the clipboard.
    fn selection_text(&self, ui: &UiState) -> Option<String> {
        ui.selected_node().map(|node| node.address_or_name().to_owned())
    }
    /// Returns the name of the selected item, and the glossary term that explains it.
    fn explained(&self, _ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        None
    }
    /// Draws what is above the panels, and returns the rest of the area.
    fn draw_head(&mut self, _ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
        area
    }
    /// Lays out the view's panels on a page that has room for several, and returns the area of
    /// each.
    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)>;
    /// Returns the areas of the view's panels while the focused one is enlarged, or is the only one
    /// that fits.
    fn enlarged_areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        vec![(ctx.ui.focus(), area)]
    }
    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel);

    fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let area = self.draw_head(ctx, area);
        let focus = ctx.ui.focus();
        let mut areas = if ctx.ui.here().enlarged || Size::of(ctx.buf.area) == Size::Tiny {
            Vec::new()
        } else {
            self.areas(ctx, area)
        };
        // If the layout has no room for the focused panel, enlarge it, because keys must not apply
        // to a panel that is not shown.
        if areas.iter().all(|(panel, area)| *panel != focus || area.is_empty()) {
            areas = self.enlarged_areas(ctx, area);
        }
        for (panel, area) in areas.into_iter().filter(|(_, area)| !area.is_empty()) {
            ctx.hit(area, Hit::Panel(panel));
            ctx.active = panel == focus;
            if !ctx.active {
                self.unfocused(ctx.ui, panel);
            }
            ctx.last_frame = DrawnFrame::default();
            self.draw_panel(ctx, area, panel);
        }
    }
}

impl ViewId {
    pub(crate) fn create(self) -> Box<dyn View> {
        match self {
            Self::Cluster => Box::<cluster::ClusterView>::default(),
            Self::Node => Box::<node::NodePage>::default(),
            Self::Peers => Box::<peers::Peers>::default(),
            Self::Messages => Box::<messages::Messages>::default(),
            Self::Sync => Box::<sync::SyncPage>::default(),
            Self::Chain => Box::<chain::ChainView>::default(),
            Self::Faults => Box::<faults::Faults>::default(),
            Self::Logs => Box::<logs::Logs>::default(),
            Self::Payments => Box::<payments::PaymentsPage>::default(),
        }
    }

    /// Returns whether the run has anything for this view to show.
    pub(crate) fn applies_to(self, ui: &UiState) -> bool {
        match self {
            Self::Cluster => !ui.viewpoint().is_single(),
            Self::Faults => match ui.viewpoint() {
                Viewpoint::OwnNode => {
                    ui.snapshot.host.can(Capability::Faults) || ui.snapshot.host.is_replay
                }
                Viewpoint::WatchedNode => false,
                Viewpoint::WatchedNodes | Viewpoint::Cluster | Viewpoint::Class => true,
            },
            _ => true,
        }
    }

    /// Returns the title of the view's tab. For watched nodes, Faults is called Links, because
    /// nobody can inject faults into them.
    pub(crate) fn title(self, snapshot: &Snapshot) -> &'static str {
        if self.is_links(snapshot) { "Links" } else { self.name() }
    }

    pub(crate) fn is_links(self, snapshot: &Snapshot) -> bool {
        self == Self::Faults && snapshot.viewpoint().is_watching()
    }

    /// Returns the next view that applies to the run, moving in steps of `by` places and wrapping
    /// around.
    pub(crate) fn step(self, by: usize, ui: &UiState) -> Self {
        let next = Self::ALL[(self as usize + by) % Self::ALL.len()];
        if next.applies_to(ui) { next } else { next.step(by, ui) }
    }
}
