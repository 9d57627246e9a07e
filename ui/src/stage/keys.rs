//! What keys do on the stage. Those that it has no use for go on to the playback and to the Cluster
//! view.

use super::StageState;
use super::chain_copy::{AmountInput, ChainCopy};
use crate::input::followup::Followup;
use crate::keys::{Action, InputMode};
use crate::state::UiState;
use crate::state::input_line::InputLine;
use crate::state::location::Screen;
use crate::view_id::ViewId;

/// Performs an action that switches to the presentation stage or away from it. Returns `None` for
/// any other action.
pub(crate) fn enter_or_leave(
    action: Action,
    mode: InputMode,
    ui: &mut UiState,
) -> Option<Followup> {
    use Action::*;
    match action {
        Stage => Some(Followup::LeaveAll),
        // These actions affect only the Cluster view behind the stage, so they open that view
        // first.
        Topology | Ranking | Metric | Sort | Reverse | Columns | Filter | NextPanel
        | PreviousPanel | Enlarge
            if mode == InputMode::Stage =>
        {
            ui.location.open(Screen::View(ViewId::Cluster));
            Some(Followup::Perform(action))
        }
        _ => None,
    }
}

impl StageState {
    /// Returns whether the presentation stage handles the keys in this input mode.
    pub(crate) const fn has_keys(mode: InputMode) -> bool {
        matches!(mode, InputMode::Stage | InputMode::Amount | InputMode::HashedText)
    }

    /// Returns the input mode of the presentation stage's text field that is being typed into, if
    /// any. A hidden field must not capture the keyboard.
    pub(crate) fn text_mode(&self, ui: &UiState) -> Option<InputMode> {
        if self.is_asking() {
            return Some(InputMode::Amount);
        }
        (self.hashed.is_typing && self.shows_text(ui)).then_some(InputMode::HashedText)
    }

    /// Applies an action to the tampering demo's copy of blocks or to the hashing demo's text.
    /// Returns `None` if the action is for neither demo.
    pub(crate) fn experiment(
        &mut self,
        action: Action,
        mode: InputMode,
        ui: &UiState,
    ) -> Option<Followup> {
        match mode {
            InputMode::Amount => return Some(edit_amount(action, self.copy.as_mut()?)),
            InputMode::Stage if let Some(copy) = self.shown_copy_mut(ui) => {
                return tamper(action, copy);
            }
            InputMode::Stage if action == Action::Enter && self.hashed.is_on_stage() => {
                self.hashed.is_typing = true
            }
            InputMode::HashedText if action == Action::CancelInput => self.stop_typing(),
            InputMode::HashedText if InputLine::is_edited_by(action) => {
                self.hashed.edit(&mut |line| line.edit(action))
            }
            _ => return None,
        }
        Some(Followup::Nothing)
    }

    /// Inserts a text into the stage's active field, either whole or not at all. Returns `None` if
    /// the user is typing somewhere else.
    pub(crate) fn insert(&mut self, text: &str, mode: InputMode) -> Option<Followup> {
        let mut fits = true;
        match mode {
            InputMode::Amount => self.copy.as_mut()?.edit(&mut |line| fits = line.insert(text)),
            InputMode::HashedText => self.hashed.edit(&mut |line| fits = line.insert(text)),
            _ => return None,
        }
        Some(if fits { Followup::Nothing } else { Followup::too_long() })
    }

    pub(crate) fn set_hashed_text(&mut self, text: &str) -> Followup {
        self.hashed.edit(&mut |line| *line = InputLine::default());
        self.insert(text, InputMode::HashedText).unwrap_or(Followup::Nothing)
    }

    /// Returns whether clicks on rows select the copied blocks of the tampering demo.
    pub(crate) fn has_rows(&self, ui: &UiState) -> bool {
        self.shown_copy(ui).is_some()
    }

    pub(crate) fn select(&mut self, row: usize) {
        if let Some(copy) = &mut self.copy {
            copy.select(row);
        }
    }

    pub(crate) fn amount_input(&self) -> Option<&AmountInput> {
        self.copy.as_ref()?.input.as_ref()
    }

    /// Returns whether the footer is prompting for a payment amount.
    pub(crate) fn is_asking(&self) -> bool {
        self.amount_input().is_some()
    }

    /// Stops typing into the text to hash, so that letters act as shortcut keys again.
    pub(crate) const fn stop_typing(&mut self) {
        self.hashed.is_typing = false;
    }

    /// Closes the prompt for a payment amount. The amount stays as it is.
    pub(crate) fn close_input(&mut self) {
        if let Some(copy) = &mut self.copy {
            copy.input = None;
        }
    }
}

fn tamper(action: Action, copy: &mut ChainCopy) -> Option<Followup> {
    match action {
        Action::Up => copy.select(copy.selected.saturating_sub(1)),
        Action::Down => copy.select(copy.selected + 1),
        Action::Back => copy.start_over(),
        Action::EditPayment | Action::Enter => {
            let Some(previous) = copy.amount() else {
                return Some(Followup::rejected("this block has no payment"));
            };
            copy.input = Some(AmountInput { line: InputLine::default(), previous });
        }
        Action::Remine => {
            let has_started = copy.mine();
            if !has_started {
                return Some(Followup::rejected("this block's hash is already below the target"));
            }
        }
        _ => return None,
    }
    Some(Followup::Nothing)
}

fn edit_amount(action: Action, copy: &mut ChainCopy) -> Followup {
    let Some(input) = &copy.input else { return Followup::Nothing };
    match action {
        Action::Accept if !input.line.text().is_empty() && input.amount().is_none() => {
            return Followup::rejected("write an amount such as 900 or 2.50");
        }
        Action::Accept => copy.input = None,
        Action::CancelInput => {
            copy.edit(&mut |line| *line = InputLine::default());
            copy.input = None;
        }
        _ => copy.edit(&mut |line| line.edit(action)),
    }
    Followup::Nothing
}
