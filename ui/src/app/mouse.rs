//! Clicks and the wheel, on the areas that the last frame has registered.

use super::App;
use crate::keys::Action;
use crate::state::Hit;
use crate::state::location::Overlay;
use rumormill_scenario::state::control::HostCommand;

/// Rows that the mouse wheel scrolls by.
const WHEEL_ROWS: usize = 3;

impl App {
    pub(super) fn click(&mut self, position: (u16, u16)) -> Option<HostCommand> {
        if self.picker.is_some() {
            return self.click_over_picker(position);
        }
        if self.ui.location.shows(Overlay::Menu) {
            return self.click_over_menu(position);
        }

        self.focus_at(position);
        let hit = self.hit_at(position, |_| true)?;
        // Check that the action is still enabled: a pop-up may have opened since the last frame, as
        // after the first half of a double click.
        if let Hit::Action(action) = hit
            && self.is_enabled(action)
        {
            return self.act(action);
        }
        if self.popup.is_some() || self.typing.rumor_line().is_some() {
            return None;
        }

        match hit {
            Hit::Tab(view) => return self.act(Action::Show(view)),
            // A click on the page behind the list of problems only closes that list.
            Hit::Node(_) | Hit::Link(..) | Hit::Column(_) | Hit::Row(_)
                if self.ui.location.shows(Overlay::Problems) =>
            {
                self.ui.location.pop()
            }
            Hit::Node(index) => {
                self.ui.select_node(index);
                self.ui.here_mut().link_to = None;
            }
            Hit::Link(from, to) => {
                self.ui.select_node(from);
                self.ui.here_mut().link_to = Some(to);
            }
            Hit::Column(column) => {
                if let Some(table) = self.pages.view(&self.ui).table(&self.ui) {
                    table.sort_by(column);
                    self.notices.set_message(table.explanation());
                }
            }
            Hit::Row(position) if self.stage.has_rows(&self.ui) => {
                self.close_input();
                self.stage.select(position);
            }
            Hit::Row(row) => self.pages.view(&self.ui).select(&mut self.ui, row),
            Hit::Problem(position) => self.pages.problems.select(position, &self.ui),
            Hit::Action(_) | Hit::Field(_) | Hit::Panel(_) | Hit::Entry(_) | Hit::Menu => {}
        }
        None
    }

    fn is_enabled(&self, action: Action) -> bool {
        self.keys.enabled(self.input_mode(), self.ui.key_context()).any(|enabled| enabled == action)
    }

    fn click_over_picker(&mut self, position: (u16, u16)) -> Option<HostCommand> {
        match self.hit_at(position, |_| true)? {
            Hit::Row(row) => self.picker.as_mut()?.select(row),
            Hit::Action(action) => return self.act(action),
            _ => {}
        }
        None
    }

    /// Handles a click while the menu is open. A click outside the menu closes it.
    fn click_over_menu(&mut self, position: (u16, u16)) -> Option<HostCommand> {
        match self.hit_at(position, |_| true) {
            Some(Hit::Menu) => None,
            Some(Hit::Action(action)) => self.act(action),
            Some(Hit::Entry(action)) => {
                self.ui.location.close(Overlay::Menu);
                self.act(action)
            }
            _ => self.act(Action::Back),
        }
    }

    /// Selects the node, link or peer under the mouse, and opens its menu.
    pub(super) fn right_click(&mut self, position: (u16, u16)) -> Option<HostCommand> {
        if self.is_asking() || !self.is_enabled(Action::Menu) {
            return None;
        }
        self.ui.location.close(Overlay::Menu);
        self.ui.location.close(Overlay::Problems);

        if let Some(Hit::Node(_) | Hit::Link(..) | Hit::Row(_)) = self.hit_at(position, |_| true) {
            self.click(position);
        }
        self.act(Action::Menu)
    }

    /// Returns the topmost click target at `position` that `accept` approves.
    fn hit_at(&self, position: (u16, u16), accept: impl Fn(Hit) -> bool) -> Option<Hit> {
        self.hits
            .iter()
            .rev()
            .find(|(area, hit)| area.contains(position.into()) && accept(*hit))
            .map(|(_, hit)| *hit)
    }

    /// Moves the focus to the field of a pop-up or the panel under the mouse.
    fn focus_at(&mut self, position: (u16, u16)) {
        match (
            self.hit_at(position, |hit| matches!(hit, Hit::Field(_) | Hit::Panel(_))),
            &mut self.popup,
        ) {
            (Some(Hit::Field(field)), Some(popup)) if field < popup.fields.len() => {
                popup.selected = field
            }
            (Some(Hit::Panel(panel)), None)
                if !self.ui.location.is_covered() && self.typing.rumor_line().is_none() =>
            {
                self.ui.set_focus(panel);
                self.pages.view(&self.ui).focused(&mut self.ui);
            }
            _ => {}
        }
    }

    /// Scrolls the panel under the mouse.
    pub(super) fn scroll_panel(&mut self, position: (u16, u16), action: Action) {
        if self.is_asking() && self.picker.is_none() {
            return;
        }
        self.focus_at(position);
        for _ in 0..WHEEL_ROWS {
            self.perform(action);
        }
    }
}
