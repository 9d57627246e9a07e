//! The keys while the menu is open.

use crate::keys::Action;
use crate::panels::frame::menu::{self, Entry};
use crate::widgets::list::row_step;

/// The result of an action while the menu is open.
pub(crate) enum Effect {
    /// The menu has handled the action by moving its selection, and nothing else happens.
    Nothing,
    Close,
    /// The menu closes, and this action is performed: the selected entry, or the one whose key was
    /// pressed.
    Perform(Action),
    /// The action is routed as usual, and the menu stays open.
    Elsewhere,
}

pub(crate) fn perform(
    action: Action,
    menu: &mut menu::Menu,
    entries: &[Entry],
    page_rows: u16,
) -> Effect {
    use Action::*;
    match action {
        Menu | Back => return Effect::Close,
        Enter => return menu.selected(entries).map_or(Effect::Close, Effect::Perform),
        Pause | Step | Faster | Slower | Freeze | Redraw => return Effect::Elsewhere,
        // The left and right arrows are bound to different actions, depending on the view.
        Left | PreviousPanel | PreviousStep => menu.step_sideways(-1, entries),
        Right | NextPanel | NextStep => menu.step_sideways(1, entries),
        _ => match row_step(action, page_rows) {
            Some(by) => menu.step(by, entries),
            None => return Effect::Perform(action),
        },
    }
    Effect::Nothing
}
