//! The keys that change a copy of blocks on the stage.

use super::App;
use crate::input::line::InputLine;
use crate::keys::{Action, InputMode};
use rumormill_scenario::values::parse_coins;

/// The amount that the user is typing.
#[derive(Default)]
pub(super) struct AmountInput {
    pub line: InputLine,
    /// What the payment had before.
    previous: u64,
}

impl App {
    /// Performs an action if it is for the copy. Returns whether it was.
    pub(super) fn tamper(&mut self, action: Action) -> bool {
        if self.input == Some(InputMode::Amount) {
            return self.end_amount(action);
        }
        if self.input_mode() != InputMode::Stage {
            return false;
        }
        let Some(copy) = self.ui.shown_copy_mut() else { return false };

        match action {
            Action::Up => copy.select(copy.selected.saturating_sub(1)),
            Action::Down => copy.select(copy.selected + 1),
            Action::Back => copy.start_over(),
            Action::EditPayment | Action::Enter => match copy.amount() {
                Some(previous) => {
                    copy.is_editing = true;
                    self.amount = AmountInput { line: InputLine::default(), previous };
                    self.input = Some(InputMode::Amount);
                }
                None => self.message = Some("this block has no payment".to_owned()),
            },
            Action::Remine if copy.mine() => {}
            Action::Remine => self.message = Some("this block's hash is already below the target".to_owned()),
            _ => return false,
        }
        // Whoever experiments needs more time than the note takes to read.
        self.autoplay = None;
        true
    }

    /// Keeps or discards the typed amount, if the action does either.
    fn end_amount(&mut self, action: Action) -> bool {
        match action {
            Action::Accept if !self.amount.line.text().is_empty() && self.typed_amount().is_none() => {
                self.message = Some("write an amount such as 900 or 2.50".to_owned());
            }
            Action::Accept => self.close_input(),
            Action::CancelInput => {
                self.edit_amount(|line| *line = InputLine::default());
                self.close_input();
            }
            _ => return false,
        }
        true
    }

    /// The block follows each key, so that one can watch its hash change.
    pub(super) fn edit_amount(&mut self, change: impl FnOnce(&mut InputLine)) {
        change(&mut self.amount.line);
        let amount = self.typed_amount().unwrap_or(self.amount.previous);
        if let Some(copy) = self.ui.shown_copy_mut() {
            copy.set_amount(amount);
        }
    }

    fn typed_amount(&self) -> Option<u64> {
        parse_coins(self.amount.line.text().trim().trim_end_matches('.')).ok()
    }

    /// Leaves any text input.
    pub(super) fn close_input(&mut self) {
        self.input = None;
        if let Some(copy) = &mut self.ui.copy {
            copy.is_editing = false;
        }
    }
}
