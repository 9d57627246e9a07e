//! Keyboard input: decides whether a key or a paste is text, closes something, or triggers an
//! action. Text never acts as keys.

use super::App;
use super::notices::Description;
use crate::input::command_line;
use crate::input::followup::Followup;
use crate::input::popup::PopUp;
use crate::keys::{Action, CONTROL_C, Input, InputMode, Key, KeyCode};
use crate::state::Switching;
use rumormill_scenario::state::control::HostCommand;

impl App {
    /// Returns whether a key requests to suspend the process (Ctrl-Z).
    pub(crate) fn is_suspend(&self, input: &Input) -> bool {
        self.is_for_terminal(input, Action::Suspend)
    }

    /// Returns whether `input` is a key that is bound to `action`. This is for actions that the
    /// terminal front end handles itself, and that work even while a text field is open.
    pub(crate) fn is_for_terminal(&self, input: &Input, action: Action) -> bool {
        let Input::Key(key) = input else { return false };
        !self.is_text(*key)
            && self.keys.lookup(*key, InputMode::Help, self.ui.key_context()) == Some(action)
    }

    fn is_text(&self, key: Key) -> bool {
        key.character().is_some() && self.input_mode().takes_text()
    }

    /// Returns whether the user has opened an overlay over the view. The quit key then only closes
    /// it, as in a pager, and doesn't end the run.
    pub(super) fn is_covered(&self) -> bool {
        let has_picker = self.picker.is_some() && self.ui.switching != Switching::BeforeFirstRun;
        let has_description = self.notices.description(&self.ui) == Some(Description::Requested);
        has_picker || has_description || self.ui.location.is_covered()
    }

    pub(super) fn handle_key(&mut self, key: Key) -> Option<HostCommand> {
        let mode = self.input_mode();
        if key == CONTROL_C && (mode.takes_text() || mode == InputMode::PopUp) {
            return self.leave_field();
        }

        if !self.is_text(key)
            && let Some(action) = self.keys.lookup(key, mode, self.ui.key_context())
        {
            return match action {
                Action::Quit if key != CONTROL_C && self.is_covered() => self.act(Action::Back),
                _ if self.is_meant_for_previous_slide(action) => None,
                _ => self.act(action),
            };
        }

        self.notices.dismiss();
        if !mode.takes_text() {
            self.notices.set_message(self.keys.unavailable(key, mode, self.ui.key_context()));
        }
        self.type_char(key.character()?)
    }

    /// Handles Ctrl-C by cancelling the open pop-up or text input. Also leaves any text field on
    /// the presentation screen behind it, so that the next Ctrl-C quits.
    fn leave_field(&mut self) -> Option<HostCommand> {
        let command =
            self.act(if self.popup.is_some() { Action::Cancel } else { Action::CancelInput });
        self.stage.stop_typing();
        command
    }

    pub(super) fn handle_alt(&mut self, key: Key) -> Option<HostCommand> {
        if !self.input_mode().takes_text() {
            return None;
        }
        self.act(key.edit_with_alt()?)
    }

    /// Returns whether a key with Alt is an editing key for the open field. That includes number
    /// fields, which people edit with the same habits as text.
    pub(crate) fn takes_alt(&self, key: Key) -> bool {
        let edits_number =
            self.popup.as_ref().is_some_and(PopUp::takes_number) && key.edit_with_alt().is_some();
        edits_number || self.input_mode().takes_text()
    }

    /// Returns whether a "next" key press came so soon after a new slide that it was meant for the
    /// previous one, and should be ignored.
    fn is_meant_for_previous_slide(&self, action: Action) -> bool {
        action == Action::NextStep && self.playback.has_unread_slide()
    }

    fn type_char(&mut self, character: char) -> Option<HostCommand> {
        if let Some(popup) = &mut self.popup {
            popup.type_char(character);
            return None;
        }

        self.insert(character.encode_utf8(&mut [0; 4]))
    }

    fn insert(&mut self, text: &str) -> Option<HostCommand> {
        if let Some(picker) = &mut self.picker {
            picker.insert(text);
            return None;
        }

        let followup = match self.stage.insert(text, self.input_mode()) {
            Some(followup) => {
                self.playback.stop_autoplay();
                followup
            }
            None => self.typing.insert(text, &mut self.pages, &self.ui),
        };
        self.apply(followup)
    }

    pub(super) fn paste(&mut self, text: &str) -> Option<HostCommand> {
        let text = text.trim_end_matches(['\r', '\n']);
        self.notices.set_message(None);
        if let Some(popup) = &mut self.popup {
            popup.paste(text);
            return None;
        }

        let mode = self.input_mode();
        if mode == InputMode::Command && self.typing.command_line.line().text().is_empty() {
            return self.insert(command_line::without_prompt(text));
        }
        if !mode.takes_text() {
            return self.apply(Followup::rejected(
                "nothing was pasted: first open the command line, a filter or a form",
            ));
        }
        self.insert(text)
    }
}

impl Key {
    const fn character(self) -> Option<char> {
        match self.code {
            KeyCode::Char(character) if !self.control => Some(character),
            _ => None,
        }
    }

    /// Returns the editing action of this key while Alt is held, as in a shell.
    const fn edit_with_alt(self) -> Option<Action> {
        match (self.code, self.control) {
            (KeyCode::Char('b') | KeyCode::Left, false) => Some(Action::WordLeft),
            (KeyCode::Char('f') | KeyCode::Right, false) => Some(Action::WordRight),
            (KeyCode::Char('d') | KeyCode::Delete, false) => Some(Action::DeleteNextWord),
            (KeyCode::Backspace, _) | (KeyCode::Char('h'), true) => Some(Action::DeleteWord),
            _ => None,
        }
    }
}
