//! What the user types or pastes into a command, a filter or a pop-up.

use super::App;
use crate::input::line::{InputLine, MAX_TEXT};
use crate::input::payment;
use crate::input::popup::Mistake;
use crate::keys::InputMode;
use rumormill_scenario::state::model::UserCommand;

impl App {
    /// The filter of the panel with the focus, or the search of the help, which is for all keys.
    pub(super) fn applied_filter(&mut self) -> Option<&mut String> {
        match &mut self.help {
            Some(help) => {
                help.is_full = true;
                Some(&mut help.search)
            }
            None => self.views[self.ui.page(self.current)].filter(&self.ui),
        }
    }

    /// Changes the command, the filter or the amount, if the user types one.
    pub(super) fn edit(&mut self, change: impl FnOnce(&mut InputLine)) {
        match self.input {
            Some(InputMode::Command) => self.command_line.edit(change),
            Some(InputMode::Amount) => self.edit_amount(change),
            Some(_) => {
                change(&mut self.filter);
                let text = self.filter.text().to_owned();
                if let Some(filter) = self.applied_filter() {
                    *filter = text;
                }
            }
            None => {}
        }
    }

    pub(super) fn type_char(&mut self, character: char) {
        match &mut self.popup {
            Some(popup) => popup.type_char(character),
            None => self.insert(character.encode_utf8(&mut [0; 4])),
        }
    }

    /// Inserts all of a text, or says why it inserts nothing.
    pub(super) fn paste(&mut self, text: &str) {
        let text = text.trim_end_matches(['\r', '\n']);
        self.message = None;
        match &mut self.popup {
            Some(popup) => popup.paste(text),
            None if self.input.is_some() => self.insert(text),
            None => self.message = Some("nothing was pasted: first open the command line, a filter or a form".to_owned()),
        }
    }

    fn insert(&mut self, text: &str) {
        let mut fits = true;
        self.edit(|line| fits = line.insert(text));
        if !fits {
            self.message = Some(format!("too long, so nothing was added: a line holds {MAX_TEXT} characters"));
        }
    }

    /// Goes to the next empty field of the pop-up, or applies it. A mistake keeps it open.
    pub(super) fn confirm(&mut self) -> Option<UserCommand> {
        if self.popup.as_mut()?.go_to_empty_field() {
            return None;
        }

        let mut popup = self.popup.take()?;
        let mistake = if popup.is_form {
            match payment::submit(&popup, &self.ui) {
                Ok(outcome) => return self.apply(outcome),
                Err(mistake) => mistake,
            }
        } else if let Some(command) = popup.command() {
            return Some(command);
        } else {
            let text = self.views[self.ui.page(self.current)].choose(&popup, &self.ui).err()?;
            Mistake { field: None, text }
        };

        popup.reject(mistake);
        self.popup = Some(popup);
        None
    }
}
