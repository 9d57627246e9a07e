//! Routes a key press to its effect:
//!
//! 1. `keyboard` looks up its [`Action`] among the bindings of the current [`InputMode`].
//! 2. `route` passes that to the [`Handler`] for what it acts on, together with the state that this
//!    handler needs. A stage takes its own keys first.
//! 3. `apply` carries out the handler's [`Followup`], which may be a command for the run.
//! 4. `finish` prepares the screen for the result of that command, and returns it.

use super::App;
use super::handlers::menu::{self, Effect};
use super::handlers::pages::Pages;
use super::handlers::problems::{self, Purpose};
use super::handlers::{Handler, contents, help, popup, run, table};
use crate::input::followup::Followup;
use crate::keys::{Action, Input, InputMode};
use crate::panels::frame::menu::{Menu, entries};
use crate::panels::frame::problems::Problems;
use crate::picker::Picker;
use crate::stage;
use crate::state::location::{Location, Overlay, Screen};
use crate::state::{Switching, UiState};
use crate::view_id::ViewId;
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};

impl App {
    /// Handles whatever the user does. Returns the command that the run has to carry out, if any.
    #[doc(hidden)]
    pub fn command_for(&mut self, input: &Input) -> Option<HostCommand> {
        let command = self.dispatch(input);
        self.finish(command)
    }

    fn dispatch(&mut self, input: &Input) -> Option<HostCommand> {
        match *input {
            Input::Key(key) => self.handle_key(key),
            Input::Alt(key) => self.handle_alt(key),
            Input::Click { column, row } => self.click((column, row)),
            Input::Wheel { column, row, up } => {
                self.scroll_panel((column, row), if up { Action::Up } else { Action::Down });
                None
            }
            Input::RightClick { column, row } => self.right_click((column, row)),
            Input::Paste(ref text) => self.paste(text),
            Input::Action(ref name) => self.press_control(name),
        }
    }

    /// Returns the input mode, which decides which keys work. It comes from the topmost thing on
    /// the screen.
    pub(super) fn input_mode(&self) -> InputMode {
        if let Some(picker) = &self.picker {
            picker.mode()
        } else if let Some(popup) = &self.popup {
            if popup.takes_text() { InputMode::Form } else { InputMode::PopUp }
        } else if let Some(mode) = self.typing.mode() {
            mode
        } else if self.ui.location.shows(Overlay::Problems) {
            InputMode::View(problems::home(&self.ui))
        } else {
            self.stage.text_mode(&self.ui).unwrap_or_else(|| self.page_mode())
        }
    }

    /// Returns the input mode that applies while no pop-up or text input is open over the page.
    pub(super) fn page_mode(&self) -> InputMode {
        if self.ui.location.shows(Overlay::Help) { InputMode::Help } else { self.ui.screen_mode() }
    }

    /// Dismisses the last message and the run's description, and performs the action that the user
    /// has chosen.
    pub(super) fn act(&mut self, action: Action) -> Option<HostCommand> {
        let was_described = self.notices.description(&self.ui).is_some();
        self.notices.dismiss();
        match action {
            // While the description is shown, these actions do nothing more than close it.
            Action::Back | Action::Describe if was_described => None,
            Action::Describe => {
                self.notices.describe();
                None
            }
            _ => self.perform(action),
        }
    }

    pub(super) fn perform(&mut self, action: Action) -> Option<HostCommand> {
        let followup = if let Some(picker) = &mut self.picker {
            match picker.perform(action) {
                Followup::Back => self.close_picker(),
                followup => followup,
            }
        } else if self.ui.location.shows(Overlay::Problems) {
            self.route_over_problems(action)
        } else if self.ui.location.shows(Overlay::Menu) {
            self.route_over_menu(action)
        } else {
            self.route(action)
        };
        self.apply(followup)
    }

    fn route(&mut self, action: Action) -> Followup {
        let mode = self.input_mode();
        let Self { ui, pages, stage, playback, typing, notices, story, .. } = self;
        if let Some(followup) = stage.experiment(action, mode, ui) {
            // Stop autoplay, because an experiment takes longer than reading the note.
            playback.stop_autoplay();
            return followup;
        }
        if let Some(followup) = stage::enter_or_leave(action, mode, ui) {
            return followup;
        }

        story.note_action(action);
        match Handler::of(action, mode) {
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
            Handler::Problems => {
                pages.problems = Problems::default();
                ui.location.cover(Overlay::Problems);
                Followup::Nothing
            }
            Handler::Menu => {
                // The menu is about the selected node, and the Faults view has none, so leave it
                // first.
                if ui.view() == ViewId::Faults {
                    pages.open(Screen::View(problems::home(ui)), ui);
                }
                pages.menu = Menu::new(ui);
                ui.location.cover(Overlay::Menu);
                Followup::Nothing
            }
            Handler::Picker => self.open_picker(),
            Handler::Nobody => Followup::Nothing,
        }
    }

    fn open_picker(&mut self) -> Followup {
        match self.ui.switching {
            Switching::Unsupported => {
                Followup::rejected("presets: only on the dashboard of `rumormill cluster`")
            }
            Switching::Refused(reason) => Followup::rejected(reason),
            Switching::Allowed | Switching::BeforeFirstRun => {
                self.picker = Some(Picker::new(&self.ui));
                Followup::Nothing
            }
        }
    }

    fn close_picker(&mut self) -> Followup {
        if self.ui.switching == Switching::BeforeFirstRun {
            return Followup::Send(HostCommand::Playback(PlaybackRequest::Quit));
        }
        self.picker = None;
        Followup::Nothing
    }

    fn route_over_problems(&mut self, action: Action) -> Followup {
        match Purpose::of(action) {
            Purpose::Close => {
                self.ui.location.pop();
                Followup::Nothing
            }
            Purpose::List => {
                problems::perform(action, &mut self.pages.problems, self.pages.rows, &self.ui)
            }
            Purpose::Elsewhere => self.route(action),
            Purpose::Subject
                if action == Action::Enter && self.pages.problems.toggle_parts(&self.ui) =>
            {
                Followup::Nothing
            }
            Purpose::Subject => {
                let selected = self.pages.problems.selected(&self.ui).cloned();
                self.ui.location.pop();
                self.apply(Followup::open_view(problems::home(&self.ui)));
                Followup::Perform(problems::select_subject(selected.as_ref(), action, &mut self.ui))
            }
        }
    }

    fn route_over_menu(&mut self, action: Action) -> Followup {
        let entries = entries(&self.keys, &self.ui);
        let next = match menu::perform(action, &mut self.pages.menu, &entries, self.pages.rows) {
            Effect::Nothing => return Followup::Nothing,
            Effect::Elsewhere => return self.route(action),
            Effect::Close => Followup::Nothing,
            Effect::Perform(action) => Followup::Perform(action),
        };
        self.ui.location.close(Overlay::Menu);
        next
    }

    /// Carries out a handler's follow-up. Returns the command for the run, if the follow-up is one.
    pub(super) fn apply(&mut self, followup: Followup) -> Option<HostCommand> {
        match followup {
            Followup::Nothing => {}
            Followup::Open(screen) => return self.navigate(|pages, ui| pages.open(screen, ui)),
            Followup::Switch(screen) => return self.navigate(|pages, ui| pages.switch(screen, ui)),
            Followup::Leave => return self.navigate(|pages, ui| pages.leave(Location::pop, ui)),
            Followup::LeaveAll => {
                return self.navigate(|pages, ui| pages.leave(Location::pop_all, ui));
            }
            Followup::Back => {
                let next = self.pages.back(&mut self.ui);
                return self.apply(next);
            }
            Followup::Show(snapshot) => self.show(snapshot),
            Followup::Perform(action) => return self.perform(action),
            Followup::Send(command) => return Some(command),
            Followup::Prompt(popup) => self.popup = Some(popup),
            Followup::Chat => {
                self.apply(Followup::open_view(ViewId::Node));
                self.typing.open_rumor_line(&mut self.pages, &mut self.ui);
            }
            Followup::Copy(text) => {
                self.copied = text.filter(|text| !text.is_empty());
                self.notices.confirm_copy(self.copied.as_deref());
            }
            Followup::Done(message) | Followup::Rejected(message) => {
                self.notices.set_message(Some(message))
            }
        }
        None
    }

    /// Goes to another screen by calling `go`. First closes the text input, the help and the menu,
    /// which belong to the screen that is left.
    fn navigate(
        &mut self,
        go: impl FnOnce(&mut Pages, &mut UiState) -> Followup,
    ) -> Option<HostCommand> {
        self.close_input();
        self.ui.location.close(Overlay::Help);
        self.ui.location.close(Overlay::Menu);

        let left = self.ui.view();
        let followup = go(&mut self.pages, &mut self.ui);
        self.story.note_location(&self.ui);
        // On returning to the topology, skip the animations of what happened while it was hidden.
        if left != ViewId::Cluster && self.ui.view() == ViewId::Cluster {
            self.ui.spread.skip(&self.ui.snapshot);
        }
        self.apply(followup)
    }

    pub(super) fn close_input(&mut self) {
        self.typing.close();
        self.stage.close_input();
    }

    /// Prepares the screen for the result of `command`, and returns the command to send to the run.
    /// If `command` is `None`, returns the command that starts or stops capturing a link's
    /// messages, if the user has just opened or left such a screen.
    fn finish(&mut self, command: Option<HostCommand>) -> Option<HostCommand> {
        let command = command.map(|command| run::with_known_address(command, &self.ui));
        if let Some(command) = &command {
            if run::uses_up_marks(command) {
                self.ui.location.clear_marks();
            }
            self.notices.await_result(command);
            self.show_present();
            self.ui.await_outcome(command);
        }
        self.notices.prefer_message();
        command.or_else(|| self.follow_listening())
    }

    fn follow_listening(&mut self) -> Option<HostCommand> {
        let command = self.listener.update(&self.ui)?;
        if self.ui.observed_link().is_some() {
            self.show_present();
        }
        Some(command)
    }

    /// Unfreezes the screen and returns from the past, so that the user sees the effect of a
    /// command.
    fn show_present(&mut self) {
        if let Some(snapshot) = self.playback.return_to_present() {
            self.show(snapshot);
        }
    }
}
