//! The way of a key to its effect:
//!
//! 1. `handle_key` looks up its [`Action`] among the bindings of the current [`InputMode`].
//! 2. `route` passes that to the [`Handler`] for what it acts on, together with the state that this handler needs.
//! 3. `apply` carries out the handler's [`Outcome`], which may be a command for the run.
//! 4. `finish` prepares the screen for the result of that command, and returns it.

use super::App;
use super::handlers::pages::WayBack;
use super::handlers::problems::{self, Purpose};
use super::handlers::{Handler, contents, help, popup, run, table, tampering};
use crate::input::outcome::Outcome;
use crate::keys::{Action, Input, InputMode, Key, KeyCode};
use crate::panels::problems::Problems;
use crate::view_id::ViewId;
use rumormill_scenario::state::model::UserCommand;

impl App {
    /// Handles an input. Returns the command that the run has to carry out, if any.
    pub fn handle(&mut self, input: &Input) -> Option<UserCommand> {
        let command = match *input {
            Input::Key(key) => self.handle_key(key),
            Input::Click { column, row } => self.click((column, row)),
            Input::Wheel { column, row, up } => {
                self.scroll_panel((column, row), if up { Action::Up } else { Action::Down });
                return None;
            }
            Input::Paste(ref text) => self.paste(text),
        };
        self.finish(command)
    }

    /// Whether a key requests to suspend the process (Ctrl-Z).
    pub fn is_suspend(&self, input: &Input) -> bool {
        self.is_for_terminal(input, Action::Suspend)
    }

    /// Whether a key has an action that the terminal carries out, whatever the user is typing.
    pub(crate) fn is_for_terminal(&self, input: &Input, action: Action) -> bool {
        let Input::Key(key) = input else { return false };
        self.keys.lookup(*key, InputMode::Help, &self.ui.snapshot) == Some(action)
    }

    /// The topmost thing on the screen decides which keys work.
    pub(super) fn input_mode(&self) -> InputMode {
        if let Some(popup) = &self.popup {
            if popup.takes_text() { InputMode::Form } else { InputMode::PopUp }
        } else if let Some(mode) = self.typing.mode() {
            mode
        } else if self.problems.is_some() {
            InputMode::View(problems::home(&self.ui.snapshot))
        } else if self.ui.hashed.is_typing && self.shows_hashed_text() {
            InputMode::HashedText
        } else {
            self.pages.mode(&self.ui)
        }
    }

    /// A text that nobody sees must not take the keys.
    pub(super) const fn shows_hashed_text(&self) -> bool {
        self.ui.shows_hashed_text() && self.pages.help.is_none() && !self.is_tiny
    }

    fn handle_key(&mut self, key: Key) -> Option<UserCommand> {
        let mode = self.input_mode();
        let character = match key.code {
            KeyCode::Char(character) if !key.control => Some(character),
            _ => None,
        };

        let is_text = character.is_some() && mode.takes_text();
        if !is_text && let Some(action) = self.keys.lookup(key, mode, &self.ui.snapshot) {
            return self.act(action);
        }

        self.notices.dismiss();
        if !mode.takes_text() {
            self.notices.message = self.keys.unavailable(key, mode, &self.ui.snapshot);
        }
        self.type_char(character?)
    }

    fn type_char(&mut self, character: char) -> Option<UserCommand> {
        if let Some(popup) = &mut self.popup {
            popup.type_char(character);
            return None;
        }

        self.insert(character.encode_utf8(&mut [0; 4]))
    }

    fn insert(&mut self, text: &str) -> Option<UserCommand> {
        let outcome = if self.input_mode() == InputMode::HashedText {
            self.playback.stop_autoplay();
            tampering::insert_text(text, &mut self.ui.hashed)
        } else {
            self.typing.insert(text, &mut self.pages, &mut self.ui)
        };
        self.apply(outcome)
    }

    fn paste(&mut self, text: &str) -> Option<UserCommand> {
        let text = text.trim_end_matches(['\r', '\n']);
        self.notices.message = None;
        if let Some(popup) = &mut self.popup {
            popup.paste(text);
            return None;
        }

        if !self.input_mode().takes_text() {
            return self.apply(Outcome::rejected("nothing was pasted: first open the command line, a filter or a form"));
        }
        self.insert(text)
    }

    /// Performs the action that the user has chosen, in place of the last message and the description.
    pub(super) fn act(&mut self, action: Action) -> Option<UserCommand> {
        let was_described = self.notices.description(&self.ui).is_some();
        self.notices.dismiss();
        match action {
            // These only close the description.
            Action::Back | Action::Describe if was_described => None,
            Action::Describe => {
                self.notices.describe();
                None
            }
            _ => self.perform(action),
        }
    }

    pub(super) fn perform(&mut self, action: Action) -> Option<UserCommand> {
        if let Some(list) = self.problems.take() {
            return self.perform_over_problems(list, action);
        }

        let outcome = self.route(action);
        self.apply(outcome)
    }

    fn route(&mut self, action: Action) -> Outcome {
        let mode = self.input_mode();
        let Self { ui, pages, playback, typing, notices, story, .. } = self;
        let handler = Handler::of(action, mode, ui);
        if !matches!(handler, Handler::Tampering | Handler::Hashing) {
            story.note_action(action, mode, ui);
        }

        match handler {
            Handler::Run => run::perform(action, pages.view(ui), ui),
            Handler::Playback => playback.perform(action, ui),
            Handler::Pages => pages.perform(action, ui),
            Handler::Help => help::perform(action, pages, ui),
            Handler::Contents => contents::perform(action, pages.view(ui), ui),
            Handler::Table => table::perform(action, pages, ui),
            Handler::View => pages.view(ui).perform(action, ui),
            Handler::Typing => typing.perform(action, pages, ui),
            Handler::PopUp => popup::perform(action, &mut self.popup, pages.view(ui), ui),
            Handler::Rows => {
                notices.explain_selection();
                pages.move_selection(action, ui)
            }
            Handler::Tampering => {
                // Whoever experiments needs more time than the note takes to read.
                playback.stop_autoplay();
                tampering::perform(action, typing, ui)
            }
            Handler::Hashing => {
                playback.stop_autoplay();
                tampering::edit_text(action, &mut ui.hashed)
            }
            Handler::Problems => {
                pages.help = None;
                self.problems = Some(Problems::default());
                Outcome::Nothing
            }
            Handler::Nobody => Outcome::Nothing,
        }
    }

    /// The list is taken out of `self.problems` meanwhile, so that an action can go on to its usual handler.
    fn perform_over_problems(&mut self, mut list: Problems, action: Action) -> Option<UserCommand> {
        let outcome = match Purpose::of(action) {
            Purpose::Close => return None,
            Purpose::List => problems::perform(action, &mut list, self.pages.rows, &self.ui),
            Purpose::Elsewhere => Outcome::Perform(action),
            Purpose::Subject => {
                let selected = list.selected(&self.ui).cloned();
                self.open(problems::home(&self.ui.snapshot), WayBack::Remember);
                let action = problems::select_subject(selected.as_ref(), action, &mut self.ui);
                return self.perform(action);
            }
        };

        let command = self.apply(outcome);
        self.problems = Some(list);
        command
    }

    /// Returns the command for the run, if that is the outcome.
    pub(super) fn apply(&mut self, outcome: Outcome) -> Option<UserCommand> {
        match outcome {
            Outcome::Nothing => {}
            Outcome::Open(view) => self.open(view, WayBack::Remember),
            Outcome::Switch(view) => self.open(view, WayBack::Keep),
            Outcome::Stage => self.open_stage(),
            Outcome::Back => {
                let next = self.pages.back(&mut self.ui);
                return self.apply(next);
            }
            Outcome::Leave => {
                let next = self.pages.leave(&self.ui);
                return self.apply(next);
            }
            Outcome::Show(snapshot) => self.show(snapshot),
            Outcome::Perform(action) => return self.perform(action),
            Outcome::Send(command) => return Some(command),
            Outcome::Prompt(popup) => self.popup = Some(popup),
            Outcome::Copy(text) => {
                self.copied = text.filter(|text| !text.is_empty());
                self.notices.confirm_copy(self.copied.as_deref());
            }
            Outcome::Done(message) | Outcome::Rejected(message) => self.notices.message = Some(message),
        }
        None
    }

    pub(super) fn open(&mut self, view: ViewId, way_back: WayBack) {
        self.typing.close(&mut self.ui);
        if let Err(reason) = self.pages.open(view, way_back, &mut self.ui) {
            self.notices.message = Some(reason);
        }
    }

    /// The first view is behind the stage, so that its keys work there.
    fn open_stage(&mut self) {
        self.open(ViewId::Cluster, WayBack::Forget);
        self.story.return_to_stage(&mut self.ui);
    }

    /// Returns what the run has to do after an input: its command, or else a change of the link that the user listens to.
    pub(super) fn finish(&mut self, command: Option<UserCommand>) -> Option<UserCommand> {
        let command = command.map(|command| run::with_known_address(command, &self.ui));
        if let Some(command) = &command {
            self.notices.await_result(command);
            self.show_present();
        }
        self.notices.prefer_message();
        command.or_else(|| self.follow_listening())
    }

    fn follow_listening(&mut self) -> Option<UserCommand> {
        let command = self.listener.update(&self.ui)?;
        if self.ui.listening.is_some() {
            self.show_present();
        }
        Some(command)
    }

    /// Ends freezing and going back: a command has its effect on the run now.
    fn show_present(&mut self) {
        if let Some(snapshot) = self.playback.return_to_present() {
            self.show(snapshot);
        }
    }
}
