//! The API for controls outside the dashboard, such as the buttons of a web page. Unlike keys, they
//! have the same effect whatever the user is typing.

use super::App;
use crate::keys::{Action, InputMode};
use crate::panels::frame::footer::has_use;
use crate::state::location::Overlay;
use crate::state::pacing::Approach;
use rumormill_scenario::state::control::HostCommand;

/// The field of the dashboard that typing goes into.
pub struct OpenField<'a> {
    pub name: &'a str,
    /// The text in the field, or `None` if the field holds a number.
    pub text: Option<&'a str>,
}

impl App {
    /// Returns the actions that apply to the current view, by their names in the configuration.
    pub fn actions(&self) -> impl Iterator<Item = String> {
        self.applicable().map(Action::name)
    }

    /// Cancels any open pop-up or text input, and performs the action called `name`. Does nothing
    /// if `name` isn't one of the [`actions`](Self::actions).
    pub(super) fn press_control(&mut self, name: &str) -> Option<HostCommand> {
        let action = self.applicable().find(|action| action.name() == name)?;
        self.uncover_page();
        self.act(action)
    }

    /// Returns the field of a pop-up, the command line or another input that the user is typing
    /// into. A web page mirrors it in a field of its own, which a phone needs to show its keyboard.
    pub fn open_field(&self) -> Option<OpenField<'_>> {
        if let Some(popup) = &self.popup {
            let field = popup.fields.get(popup.selected)?;
            let text = popup.takes_text().then(|| field.line.text());
            let is_typed = popup.takes_text() || popup.takes_number();
            return is_typed.then_some(OpenField { name: &field.name, text });
        }

        let amount = self.stage.amount_input().map(|input| ("amount", &input.line));
        let (name, line) = self.typing.line().or(amount)?;
        Some(OpenField { name, text: Some(line.text()) })
    }

    /// Returns the editable text of the stage's `hash` panel, while that panel is on the screen. A
    /// web page mirrors it in an input field, which a phone needs to show its keyboard.
    pub fn hashed_text(&self) -> Option<&str> {
        self.stage.hashed_text(&self.ui)
    }

    /// Replaces the editable text of the stage's `hash` panel. A text that is too long leaves it
    /// empty.
    pub fn set_hashed_text(&mut self, text: &str) {
        self.playback.stop_autoplay();
        let followup = self.stage.set_hashed_text(text);
        self.apply(followup);
    }

    /// Returns whether the presenter has advanced past a note and the run has not reached the next
    /// one yet.
    pub fn approaches_slide(&self) -> bool {
        self.playback.approach(&self.ui.snapshot).is_some()
    }

    /// Returns whether the presenter has asked to fast-forward to the next slide, which has not
    /// been reached yet.
    pub fn skips_to_slide(&self) -> bool {
        self.playback.approach(&self.ui.snapshot) == Some(Approach::Skipping)
    }

    /// Returns whether the stage (the presentation screen of a demo or lesson) is shown in place of
    /// the views, provided that the screen has room for it.
    pub fn is_on_stage(&self) -> bool {
        self.ui.stage().is_some()
    }

    fn uncover_page(&mut self) {
        self.close_input();
        self.popup = None;
        self.ui.location.close(Overlay::Problems);
        self.ui.location.close(Overlay::Menu);
    }

    /// Returns the actions that a control outside the dashboard can perform on the open screen.
    fn applicable(&self) -> impl Iterator<Item = Action> {
        let mode = self.page_mode();
        let is_on_stage = self.is_on_stage();
        let enabled = self.keys.enabled(mode, self.ui.key_context());

        // A story's actions don't always have keys in the views, but a web page shows their buttons
        // beside the note in every view.
        let lacks_story_keys = mode != InputMode::Stage && self.ui.has_steps();
        let story: &[Action] = if lacks_story_keys {
            &[Action::PreviousStep, Action::NextStep, Action::Autoplay]
        } else {
            &[]
        };

        enabled.chain(story.iter().copied()).filter(move |action| match *action {
            Action::Show(view) => view.applies_to(&self.ui) && mode != InputMode::View(view),
            Action::Stage | Action::Topology | Action::NextView => !is_on_stage,
            Action::Undo | Action::Presets => has_use(&self.ui, *action),
            _ => true,
        })
    }
}
