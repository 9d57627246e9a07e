//! Opens the help, moves in it, and closes it.

use super::pages::Pages;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::state::UiState;
use crate::state::location::Overlay;
use crate::views::help::Help;
use crate::widgets::list::row_step;

/// Returns whether the open help intercepts an action, so that the view behind it doesn't get it.
/// The help also intercepts row movement, which is checked separately.
pub(super) const fn takes(action: Action) -> bool {
    matches!(action, Action::Back | Action::NextPanel | Action::PreviousPanel)
}

/// Opens, scrolls or closes the help. The help key opens the short help, then the full help, and
/// then closes it.
pub(crate) fn perform(action: Action, pages: &mut Pages, ui: &mut UiState) -> Followup {
    if !ui.location.shows(Overlay::Help) {
        let can_filter = pages.view(ui).filter(ui).is_some();
        pages.help = Help { can_filter, ..Help::default() };
        ui.location.cover(Overlay::Help);
        return Followup::Nothing;
    }

    let help = &mut pages.help;
    match action {
        Action::Help if !help.is_full => *help = Help { is_full: true, ..Help::default() },
        Action::Help | Action::Back => ui.location.pop(),
        _ if let Some(by) = row_step(action, pages.rows) => help.scroll.step(by),
        _ => {}
    }
    Followup::Nothing
}
