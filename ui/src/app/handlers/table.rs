//! The order and the columns of the open view's table.

use super::pages::Pages;
use crate::input::followup::Followup;
use crate::input::popup::PopUp;
use crate::keys::Action;
use crate::state::UiState;

pub(crate) fn perform(action: Action, pages: &mut Pages, ui: &mut UiState) -> Followup {
    // A diagram handles these actions itself, because its columns are nodes and it has no table.
    if ui.shows_diagram() {
        return pages.view(ui).perform(action, ui);
    }
    let Some(table) = pages.view(ui).table(ui) else {
        return Followup::rejected("this view has no table with columns to choose");
    };

    match action {
        Action::Sort => {
            table.sort_by_next();
            table.explanation().map_or(Followup::Nothing, Followup::Done)
        }
        Action::Reverse => {
            table.reversed = !table.reversed;
            Followup::Nothing
        }
        Action::Columns => Followup::Prompt(PopUp::columns(table)),
        _ => Followup::Nothing,
    }
}
