//! The pages that draw the screens, and the keys that go from screen to screen and from panel to
//! panel.
//!
//! Going back undoes one thing at a time: an enlarged panel, what the view has selected, the
//! filter, the focus, and the screen.

use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::frame::menu::Menu;
use crate::panels::frame::problems::Problems;
use crate::state::UiState;
use crate::state::location::{Location, Overlay, Screen};
use crate::view_id::{Panel, ViewId};
use crate::views::View;
use crate::views::conversation::ConversationPage;
use crate::views::diagram::DiagramPage;
use crate::views::help::Help;
use crate::views::links::LinksView;
use crate::views::page::Page;
use crate::widgets::list::row_step;
use rumormill_scenario::values::shell;
use std::collections::BTreeMap;

pub(crate) struct Pages {
    /// The page of each view, in the order of [`ViewId::ALL`].
    views: Vec<Page>,
    diagram: Page,
    conversation: Page,
    links: Page,
    pub help: Help,
    pub problems: Problems,
    pub menu: Menu,
    /// The height in rows of the focused panel in the last frame, which is the distance for paging.
    pub rows: u16,
}

impl Default for Pages {
    fn default() -> Self {
        Self {
            views: ViewId::ALL.iter().map(|view| Page::new(view.create())).collect(),
            diagram: Page::new(Box::<DiagramPage>::default()),
            conversation: Page::new(Box::<ConversationPage>::default()),
            links: Page::new(Box::<LinksView>::default()),
            help: Help::default(),
            problems: Problems::default(),
            menu: Menu::default(),
            rows: 0,
        }
    }
}

impl Pages {
    /// Creates the pages of all views. `columns` lists the columns that the user has chosen, by the
    /// name of their table.
    pub(crate) fn new(columns: &BTreeMap<String, Vec<String>>, ui: &UiState) -> Self {
        let mut pages = Self::default();
        for table in pages.views.iter_mut().filter_map(|page| page.view.table(ui)) {
            if let Some(shown) = columns.get(table.name) {
                table.show_only(shown);
            }
        }
        pages
    }

    /// Returns the page of the open screen.
    fn page(&mut self, ui: &UiState) -> &mut Page {
        match ui.screen() {
            Screen::Conversation(_) => &mut self.conversation,
            _ if ui.shows_diagram() => &mut self.diagram,
            screen if screen.view().is_links(&ui.snapshot) => &mut self.links,
            screen => &mut self.views[screen.view() as usize],
        }
    }

    /// Returns the view that draws the open screen.
    pub(crate) fn view(&mut self, ui: &UiState) -> &mut dyn View {
        &mut *self.page(ui).view
    }

    pub(crate) fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        let view = ui.view();
        match action {
            Action::Show(other) => return Followup::open_view(other),
            Action::NextView => return Followup::Switch(Screen::View(view.step(1, ui))),
            Action::PreviousView => {
                return Followup::Switch(Screen::View(view.step(ViewId::ALL.len() - 1, ui)));
            }
            Action::NextPanel | Action::PreviousPanel => {
                // Some views use these keys themselves. Stepping by all panels but one moves back.
                let (by, panels) =
                    if action == Action::NextPanel { (1, 1) } else { (-1, view.panels() - 1) };
                let is_handled = self.view(ui).step_sideways(ui, by);
                if !is_handled {
                    self.move_focus(panels, ui);
                }
            }
            Action::Enlarge => ui.here_mut().enlarged = !ui.here().enlarged,
            // These screens have a single panel, so there is nothing to undo before leaving them.
            Action::Back
                if matches!(
                    ui.screen(),
                    Screen::Trace(_) | Screen::Block(_) | Screen::Reorg(_)
                ) =>
            {
                return Followup::Leave;
            }
            Action::Back if ui.here().enlarged => ui.here_mut().enlarged = false,
            Action::Back => return self.view(ui).perform(action, ui),
            _ => {}
        }
        Followup::Nothing
    }

    pub(crate) fn move_selection(&mut self, action: Action, ui: &mut UiState) -> Followup {
        if let Some(by) = row_step(action, self.rows) {
            self.view(ui).step(ui, by);
        }
        Followup::Nothing
    }

    /// Moves the focus `by` panels at a time, wrapping around, until it reaches a panel that is
    /// shown in this run.
    fn move_focus(&mut self, by: Panel, ui: &mut UiState) {
        let count = ui.view().panels();
        let view = self.view(ui);
        let mut panels = (1..=count).map(|steps| (ui.focus() + steps * by) % count);
        let next = panels.find(|panel| view.has_panel(ui, *panel));
        ui.set_focus(next.unwrap_or(0));
        view.focused(ui);
    }

    /// Moves the focus to the next panel if the focused one is no longer shown.
    pub(crate) fn keep_focus_visible(&mut self, ui: &mut UiState) {
        if !self.view(ui).has_panel(ui, ui.focus()) {
            self.move_focus(1, ui);
        }
    }

    /// Returns the filter text of the focused panel. If the help is open, switches it to the full
    /// list of keys and returns its search text.
    pub(super) fn filter(&mut self, ui: &UiState) -> Option<&mut String> {
        if ui.location.shows(Overlay::Help) {
            self.help.is_full = true;
            return Some(&mut self.help.search);
        }
        self.view(ui).filter(ui)
    }

    /// Goes back one step in a view that has nothing of its own to close: clears the filter, or
    /// else resets the focus, or else leaves the screen.
    pub(crate) fn back(&mut self, ui: &mut UiState) -> Followup {
        match self.view(ui).filter(ui) {
            Some(filter) if !filter.is_empty() => filter.clear(),
            _ if ui.focus() > 0 => ui.set_focus(0),
            _ => return Followup::Leave,
        }
        Followup::Nothing
    }

    /// Opens a screen, from which going back returns to the current one.
    pub(crate) fn open(&mut self, screen: Screen, ui: &mut UiState) -> Followup {
        let view = screen.view();
        if view != ui.view() && !view.applies_to(ui) {
            return Followup::Rejected(format!(
                "the {} view is only for a cluster: try `{} cluster`",
                view.name(),
                shell::program()
            ));
        }

        if ui.location.open(screen) {
            self.page(ui).open(ui);
        }
        Followup::Nothing
    }

    pub(crate) fn switch(&mut self, screen: Screen, ui: &mut UiState) -> Followup {
        ui.location.switch(screen);
        self.page(ui).open(ui);
        Followup::Nothing
    }

    /// Leaves one or more screens by applying `pop` to the screen stack, and resumes the screen
    /// below.
    pub(crate) fn leave(&mut self, pop: fn(&mut Location), ui: &mut UiState) -> Followup {
        pop(&mut ui.location);
        // A view may have been opened before the run turned out to be a single node.
        if matches!(ui.screen(), Screen::View(view) if !view.applies_to(ui)) {
            return self.switch(Screen::View(ViewId::Node), ui);
        }

        self.page(ui).resume(ui);
        Followup::Nothing
    }
}

/// Returns whether the Cluster view is open although the run has only one node, which no others can
/// join.
pub(crate) fn has_nothing_to_compare(ui: &UiState) -> bool {
    let is_alone = ui.snapshot.nodes.len() == 1 && !ui.snapshot.host.abilities.joining;
    is_alone && matches!(ui.screen(), Screen::View(ViewId::Cluster))
}
