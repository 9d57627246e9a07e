//! The dashboard without a terminal: snapshots and inputs in, frames and commands out. It neither
//! blocks nor reads a clock.
//!
//! [`App`] owns the parts of the dashboard, and routes between them. The parts don't know it.
//!
//! - A key: `keyboard` looks up its action, and `route` passes that to one of the `handlers`.
//! - A click, or a web page's button: `mouse` and `controls` turn it into an action or a selection.
//! - A snapshot: this file passes it to the playback, which decides what is shown. The shown
//!   snapshot then goes to the `notices`, the `story` and `failures`.
//! - A request for a frame: `draw` handles it, and `announcement` serves screen readers.

mod announcement;
mod controls;
mod draw;
mod failures;
mod handlers;
mod keyboard;
mod mouse;
mod notices;
pub(crate) mod options;
mod route;
mod story;

pub use controls::OpenField;

use crate::input::followup::Followup;
use crate::input::popup::PopUp;
use crate::keys::KeyMap;
use crate::picker::Picker;
use crate::stage::StageState;
use crate::state::location::{Overlay, Screen};
use crate::state::{Hit, Switching, UiState};
use crate::style::glyphs::Glyphs;
use crate::style::theme::Theme;
use crate::view_id::ViewId;
use announcement::Announced;
use failures::Failures;
use handlers::pages::{self, Pages};
use handlers::playback::{self, Playback};
use handlers::run::Listener;
use handlers::typing::Typing;
use notices::Notices;
use options::Options;
use ratatui::layout::Rect;
use rumormill_scenario::preset::gallery::Choice;
use rumormill_scenario::state::control::{HostCommand, HostStatus, PlaybackRequest};
use rumormill_scenario::state::model::Snapshot;
use std::sync::Arc;
use std::time::Duration;
use story::Story;

/// The dashboard's state machine: it takes snapshots and user input, and produces frames and
/// commands for the run.
#[derive(Default)]
pub struct App {
    theme: Theme,
    glyphs: Glyphs,
    keys: KeyMap,
    draws_notes: bool,

    /// The state that all panels share: the displayed snapshot, the stack of screens and the
    /// selection.
    ui: UiState,
    pages: Pages,
    stage: StageState,
    playback: Playback,
    typing: Typing,
    popup: Option<PopUp>,
    /// The preset picker, while it is open. It covers the whole screen, and the run goes on behind
    /// it.
    picker: Option<Picker>,
    notices: Notices,
    story: Story,
    failures: Failures,
    listener: Listener,
    /// The number of the host's answers to commands that have already been processed.
    answer_count: usize,

    /// The areas of the last frame that react to the mouse.
    hits: Vec<(Rect, Hit)>,
    announced: Announced,

    /// The slide that autoplay wants the run to advance to, kept until the caller collects the
    /// command.
    due_slide: Option<u32>,
    /// The text that the user has copied, kept until the caller takes it and puts it on the
    /// clipboard.
    pub copied: Option<String>,
}

impl App {
    pub fn new(options: Options) -> Self {
        let ui = UiState::new(options.time_zone);
        Self {
            theme: Theme::new(options.theme, options.colors),
            glyphs: Glyphs::new(options.glyphs),
            keys: options.keys,
            draws_notes: options.notes,
            pages: Pages::new(&options.columns, &ui),
            playback: Playback::new(options.autoplay),
            ui,
            ..Self::default()
        }
    }

    /// Sets whether the user can switch to another preset or lesson. If so, the host program must
    /// call [`choice`](Self::choice) after each input to learn what was picked.
    pub fn set_switching(&mut self, switching: Switching) {
        self.ui.switching = switching;
        self.picker = (switching == Switching::BeforeFirstRun).then(|| Picker::new(&self.ui));
    }

    /// Returns the preset or lesson that the user has picked to replace the current run, if any.
    pub fn choice(&self) -> Option<Choice> {
        self.picker.as_ref()?.choice()
    }

    /// Chooses the colors that suit the terminal's background.
    #[cfg(any(feature = "terminal", test))]
    pub(crate) fn set_background(
        &mut self,
        background: crate::style::contrast::Rgb,
        depth: crate::style::palette::ColorDepth,
    ) {
        self.theme = Theme::on_background(background, depth);
    }

    /// Shows a newer snapshot, or keeps it until the screen is unfrozen. Returns whether the screen
    /// changes.
    pub fn set_run_snapshot(&mut self, snapshot: Arc<Snapshot>) -> bool {
        self.take_answers(&snapshot.host_status);
        let Some(snapshot) = self.playback.receive(snapshot) else { return false };
        self.show(snapshot);
        true
    }

    fn take_answers(&mut self, host: &HostStatus) {
        for answer in host.answers_after(self.answer_count) {
            self.notices.show_answer(answer);
            self.typing.on_answer(answer);
            self.ui.on_answer(answer);
        }
        self.answer_count = host.answer_count;
    }

    fn show(&mut self, snapshot: Arc<Snapshot>) {
        let is_first = self.ui.snapshot.nodes.is_empty();
        self.notices.age(&self.ui, &snapshot);
        self.playback.age_requests();
        self.stage.prepare_for(&snapshot, &mut self.ui);
        if playback::starts_over(&self.ui.snapshot, &snapshot) {
            self.ui.start_over();
        }
        self.ui.show(snapshot);
        // Hide the host's answer to the command, because the action's progress says more.
        if self.ui.changes.tracker.has_just_advanced() && self.ui.stage().is_none() {
            self.notices.withdraw_notice();
        }

        if is_first && pages::has_nothing_to_compare(&self.ui) {
            self.apply(Followup::Switch(Screen::View(ViewId::Node)));
        }
        self.follow_story();
        self.follow_failures();
    }

    /// Applies the view and selection changes of the story's new scenes. This is deferred while the
    /// user types, because switching views would close the text input.
    fn follow_story(&mut self) {
        if self.typing.is_active() {
            return;
        }

        for scene in self.story.scenes_to_play(&self.ui.snapshot) {
            let followup = self.story.screen_change(&scene, &self.ui);
            self.apply(followup);
            story::select(&scene, &mut self.ui);
        }
    }

    /// Opens the view of a failure that is new in the displayed snapshot, unless that would
    /// interrupt the user's input.
    fn follow_failures(&mut self) {
        let Some(halt) = self.failures.halt_at(&self.ui.snapshot) else { return };
        if self.is_asking() {
            return;
        }

        self.ui.location.close(Overlay::Problems);
        self.ui.location.close(Overlay::Menu);
        self.apply(failures::open_view(&self.ui));
        self.pages.view(&self.ui).show_failure(&mut self.ui);
        self.playback.set_frozen(halt == failures::Halt::Screen);
        self.notices.replace_all(halt.message(&self.ui, &self.keys, self.glyphs.set));
    }

    /// Returns whether a pop-up, the picker or a text input is open.
    fn is_asking(&self) -> bool {
        self.popup.is_some()
            || self.picker.is_some()
            || self.typing.is_active()
            || self.stage.is_asking()
    }

    /// Advances animations and the autoplay timer by `by`. Returns whether the screen changes.
    pub fn animate(&mut self, by: Duration) -> bool {
        self.playback.pass_time(by);
        let has_advanced = self.advance_autoplay(by);
        let has_mined = self.stage.animate(by, &self.ui);
        let has_spread = self.shows_movement() && self.ui.spread.advance(&self.ui.snapshot, by);
        has_advanced || has_mined || has_spread
    }

    /// Advances the autoplay timer, unless an overlay or an input is open, and moves to the next
    /// slide when it is due. Returns whether the screen changes.
    fn advance_autoplay(&mut self, by: Duration) -> bool {
        if self.ui.location.shows(Overlay::Help)
            || self.ui.location.shows(Overlay::Menu)
            || self.is_asking()
        {
            return false;
        }

        let Some(followup) = self.playback.advance_autoplay(&mut self.ui, by) else { return false };
        if let Some(HostCommand::Playback(PlaybackRequest::Slide(slide))) = self.apply(followup) {
            self.due_slide = Some(slide);
        }
        true
    }

    /// Returns whether an animation is running on the screen.
    pub fn is_animated(&self) -> bool {
        let shows_spread = self.shows_movement() && self.ui.spread.is_running();
        shows_spread || self.stage.is_animated(&self.ui)
    }

    /// Returns whether the animated topology is visible, which requires the Cluster view to be
    /// open, uncovered and not frozen.
    fn shows_movement(&self) -> bool {
        let is_covered = self.ui.location.shows(Overlay::Help) || self.picker.is_some();
        self.ui.view() == ViewId::Cluster && !is_covered && !self.playback.is_frozen()
    }

    /// Returns whether the presentation is paused at a note, waiting for the user to continue.
    pub fn waits_on_slide(&self) -> bool {
        self.playback.waits_on_slide(&self.ui.snapshot)
    }

    /// Returns whether the final slide of a lesson, which gives its answer, is shown.
    pub fn is_at_answer(&self) -> bool {
        playback::is_at_answer(&self.ui.snapshot)
    }

    pub const fn is_autoplaying(&self) -> bool {
        self.playback.is_autoplaying()
    }

    /// Takes the pending command that autoplay wants to send to the run, if any. Call it after
    /// [`animate`](Self::animate).
    #[doc(hidden)]
    pub fn due_command(&mut self) -> Option<HostCommand> {
        let slide = self.due_slide.take()?;
        Some(HostCommand::Playback(PlaybackRequest::Slide(slide)))
    }

    /// Returns the snapshot on the screen, which may be from an earlier moment of the run.
    pub fn shown(&self) -> &Snapshot {
        &self.ui.snapshot
    }
}

#[cfg(test)]
mod tests;
