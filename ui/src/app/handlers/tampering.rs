//! The keys that change what the stage lets one experiment with: a copy of blocks, and a text to hash.

use super::typing::{Typing, too_long};
use crate::input::outcome::Outcome;
use crate::keys::Action;
use crate::state::UiState;
use crate::state::hashed_text::HashedText;

/// Whether a copy on the stage keeps an action from the view behind it.
pub(super) const fn takes(action: Action) -> bool {
    matches!(action, Action::Up | Action::Down | Action::Back | Action::Enter)
}

pub(crate) fn perform(action: Action, typing: &mut Typing, ui: &mut UiState) -> Outcome {
    let Some(copy) = ui.shown_copy_mut() else { return Outcome::Nothing };
    match action {
        Action::Up => copy.select(copy.selected.saturating_sub(1)),
        Action::Down => copy.select(copy.selected + 1),
        Action::Back => copy.start_over(),
        Action::EditPayment | Action::Enter => {
            let Some(amount) = copy.amount() else { return Outcome::rejected("this block has no payment") };
            copy.is_editing = true;
            typing.ask_for_amount(amount);
        }
        Action::Remine if copy.mine() => {}
        Action::Remine => return Outcome::rejected("this block's hash is already below the target"),
        _ => {}
    }
    Outcome::Nothing
}

pub(crate) fn edit_text(action: Action, text: &mut HashedText) -> Outcome {
    match action {
        Action::Enter => text.is_typing = true,
        Action::CancelInput => text.is_typing = false,
        _ => text.edit(&mut |line| line.edit(action)),
    }
    Outcome::Nothing
}

pub(crate) fn insert_text(typed: &str, text: &mut HashedText) -> Outcome {
    let mut fits = true;
    text.edit(&mut |line| fits = line.insert(typed));
    if fits { Outcome::Nothing } else { too_long() }
}
