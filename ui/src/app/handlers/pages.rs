//! Which view is open, which of its panels has the focus, and the way back.
//!
//! Going back undoes one thing at a time: an enlarged panel, whatever the view itself has opened, the filter, the focus, and the view.

use crate::input::outcome::Outcome;
use crate::keys::{Action, InputMode};
use crate::state::UiState;
use crate::view_id::{Panel, ViewId};
use crate::views::help::Help;
use crate::views::{self, View};
use crate::widgets::list::row_step;
use std::collections::BTreeMap;

/// Views remembered for going back.
const MAX_WAY_BACK: usize = 16;

/// What opening a view does to the way back.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum WayBack {
    /// It leads to the view that is left.
    Remember,
    Keep,
    Forget,
}

#[derive(Default)]
pub(crate) struct Pages {
    /// In the order of [`UiState::page`].
    views: Vec<Box<dyn View>>,
    current: ViewId,
    /// The panel of each view that had the focus when it was left.
    focus: [Panel; ViewId::ALL.len()],
    /// Previous views, the latest last.
    way_back: Vec<ViewId>,
    /// The help, while it covers the view.
    pub help: Option<Help>,
    /// Rows of the panel with the focus in the last frame.
    pub rows: u16,
}

impl Pages {
    /// `columns` has those that the user has chosen, by the name of their table.
    pub(crate) fn new(columns: &BTreeMap<String, Vec<String>>, ui: &UiState) -> Self {
        let mut views = views::create_all();
        for table in views.iter_mut().filter_map(|view| view.table(ui)) {
            if let Some(shown) = columns.get(table.name) {
                table.show_only(shown);
            }
        }
        Self { views, ..Self::default() }
    }

    pub(crate) const fn current(&self) -> ViewId {
        self.current
    }

    /// The open view. The help or a stage may cover it.
    pub(crate) fn view(&mut self, ui: &UiState) -> &mut dyn View {
        &mut *self.views[ui.page(self.current)]
    }

    /// Which keys work while nothing floats above the page.
    pub(crate) fn mode(&self, ui: &UiState) -> InputMode {
        if self.help.is_some() {
            InputMode::Help
        } else if ui.stage().is_some() {
            InputMode::Stage
        } else {
            InputMode::View(self.current)
        }
    }

    /// Whether the Cluster view is shown for one node, which no others can join.
    pub(crate) fn has_nothing_to_compare(&self, ui: &UiState) -> bool {
        let is_alone = ui.snapshot.nodes.len() == 1 && !ui.snapshot.controls.joining;
        is_alone && self.current == ViewId::Cluster && ui.stage().is_none()
    }

    pub(crate) fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Show(view) => return Outcome::Open(view),
            Action::NextView => return Outcome::Switch(self.current.step(1, &ui.snapshot)),
            Action::PreviousView => return Outcome::Switch(self.current.step(ViewId::ALL.len() - 1, &ui.snapshot)),
            Action::Stage => return Outcome::Stage,
            Action::NextPanel => self.move_focus(1, ui),
            Action::PreviousPanel => self.move_focus(self.current.panels() - 1, ui),
            Action::Enlarge => ui.enlarged = !ui.enlarged,
            // The path of a message closes first.
            Action::Back if ui.enlarged && !self.shows_path(ui) => ui.enlarged = false,
            Action::Back => return self.view(ui).perform(action, ui),
            _ => {}
        }
        Outcome::Nothing
    }

    fn shows_path(&self, ui: &UiState) -> bool {
        self.current == ViewId::Messages && ui.traced.is_some() && ui.listening.is_none()
    }

    pub(crate) fn move_selection(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        if let Some(by) = row_step(action, self.rows) {
            self.view(ui).step(ui, by);
        }
        Outcome::Nothing
    }

    /// Moves the focus in steps of `by` panels, to the first one that this run has.
    fn move_focus(&mut self, by: Panel, ui: &mut UiState) {
        let count = self.current.panels();
        let view = self.view(ui);
        let mut panels = (1..=count).map(|steps| (ui.focus + steps * by) % count);
        ui.focus = panels.find(|panel| view.has_panel(ui, *panel)).unwrap_or(0);
        view.focused(ui);
    }

    /// The panel with the focus can lose what it shows.
    pub(crate) fn keep_focus_visible(&mut self, ui: &mut UiState) {
        if !self.view(ui).has_panel(ui, ui.focus) {
            self.move_focus(1, ui);
        }
    }

    /// The filter of the panel with the focus, or the search of the help, which is for all keys.
    pub(super) fn filter(&mut self, ui: &UiState) -> Option<&mut String> {
        match &mut self.help {
            Some(help) => {
                help.is_full = true;
                Some(&mut help.search)
            }
            None => self.views[ui.page(self.current)].filter(ui),
        }
    }

    /// Goes back in a view that has nothing of its own to close.
    pub(crate) fn back(&mut self, ui: &mut UiState) -> Outcome {
        match self.view(ui).filter(ui) {
            Some(filter) if !filter.is_empty() => filter.clear(),
            _ if ui.focus > 0 => ui.focus = 0,
            _ => return Outcome::Leave,
        }
        Outcome::Nothing
    }

    /// Where leaving the view leads. The stage comes before the first one.
    pub(crate) fn leave(&mut self, ui: &UiState) -> Outcome {
        match self.way_back.pop() {
            Some(view) => Outcome::Switch(view),
            None if ui.snapshot.stage.is_some() => Outcome::Stage,
            None => Outcome::Nothing,
        }
    }

    /// Closes the help and the stage, and opens a view. An error is a message for the user.
    pub(crate) fn open(&mut self, view: ViewId, way_back: WayBack, ui: &mut UiState) -> Result<(), String> {
        let was_on_stage = ui.stage().is_some();
        ui.has_left_stage |= was_on_stage;
        self.help = None;
        if way_back == WayBack::Forget {
            self.way_back.clear();
        }
        if view != self.current && !view.applies_to(&ui.snapshot) {
            return Err(format!("the {} view is only for a cluster", view.name()));
        }

        // The messages on a link are only opened from other views.
        if self.current == ViewId::Messages && ui.listening.take().is_some() {
            ui.focus = 0;
        }
        if view != self.current {
            if way_back == WayBack::Remember && !was_on_stage {
                self.remember_current();
            }
            self.switch_to(view, ui);
        }
        Ok(())
    }

    fn remember_current(&mut self) {
        if self.way_back.len() == MAX_WAY_BACK {
            self.way_back.remove(0);
        }
        self.way_back.push(self.current);
    }

    fn switch_to(&mut self, view: ViewId, ui: &mut UiState) {
        self.focus[self.current as usize] = ui.focus;
        self.current = view;
        ui.focus = self.focus[view as usize];
        ui.enlarged = false;
        // The other views show all nodes until the user asks for one.
        ui.one_node = matches!(view, ViewId::Node | ViewId::Peers);
        self.view(ui).opened(ui);
    }

    pub(crate) fn show_failure(&mut self, ui: &mut UiState) {
        ui.enlarged = false;
        self.view(ui).show_failure(ui);
    }
}
