//! The dashboard without a terminal: snapshots and inputs in, frames and commands out. It neither
//! blocks nor reads a clock.
//!
//! [`App`] owns the parts of the dashboard, and routes between them. The parts don't know it.
//!
//! | What arrives | Where it goes |
//! |---|---|
//! | A key | `keyboard` looks up its action, and `route` passes that to one of the `handlers` |
//! | A click, or a button of a page | `mouse` and `controls` turn it into an action or a selection |
//! | A snapshot | This file passes it to the playback, which decides what is shown, and that to the `notices`, the `story` and `failures` |
//! | A request for a frame | `draw`, and `announcement` for screen readers |

mod announcement;
pub(crate) mod compat;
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

use crate::input::outcome::Outcome;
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
pub use announcement::plain_text;
use failures::Failures;
use handlers::pages::{self, Pages};
use handlers::playback::{self, Playback};
use handlers::run::Listener;
use handlers::typing::Typing;
use notices::Notices;
use options::Options;
use ratatui::layout::Rect;
use rumormill_scenario::preset::gallery::Choice;
use rumormill_scenario::state::model::{
    CommandSet, HostCommand, HostStatus, PlaybackRequest, RunSnapshot, Snapshot,
};
use std::sync::Arc;
use std::time::Duration;
use story::Story;

/// The dashboard.
#[derive(Default)]
pub struct App {
    theme: Theme,
    glyphs: Glyphs,
    keys: KeyMap,
    draws_notes: bool,

    /// The shown snapshot, the location and the selection.
    ui: UiState,
    pages: Pages,
    stage: StageState,
    playback: Playback,
    typing: Typing,
    popup: Option<PopUp>,
    /// It covers the whole screen, while the run goes on behind it.
    picker: Option<Picker>,
    notices: Notices,
    story: Story,
    failures: Failures,
    listener: Listener,
    /// How many of the host's answers have been taken.
    answer_count: usize,

    /// The areas of the last frame that react to the mouse.
    hits: Vec<(Rect, Hit)>,
    announced: Announced,

    /// The slide that autoplay wants the run to go to, until it is taken.
    due_slide: Option<u32>,
    /// A text for the clipboard, until it is taken.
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

    /// Says whether the program can start what the user picks. It then has to ask for the
    /// [`choice`](Self::choice) after each input.
    pub fn set_switching(&mut self, switching: Switching) {
        self.ui.switching = switching;
        self.picker = (switching == Switching::BeforeFirstRun).then(|| Picker::new(&self.ui));
    }

    pub(crate) const fn set_command_set(&mut self, commands: CommandSet) {
        self.ui.host.commands = commands;
    }

    /// What the user has picked in place of this run.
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
    pub fn set_run_snapshot(&mut self, snapshot: RunSnapshot) -> bool {
        self.take_answers(&snapshot.host);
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

    fn show(
        &mut self,
        RunSnapshot { snapshot, sync_details, pasts, host, flaws, rumor_senders, .. }: RunSnapshot,
    ) {
        self.ui.host_status = host;
        self.ui.flaws = flaws;
        self.ui.rumor_senders = rumor_senders;
        self.ui.pasts = pasts;
        self.ui.sync_details = sync_details;
        let is_first = self.ui.snapshot.nodes.is_empty();
        self.notices.age(&self.ui, &snapshot);
        self.playback.age_requests();
        self.stage.prepare_for(&snapshot, &mut self.ui);
        if playback::starts_over(&self.ui.snapshot, &snapshot) {
            self.ui.start_over();
        }
        self.ui.show(snapshot);
        // The progress says more than the answer to the command.
        if self.ui.play.deeds.has_just_advanced() && self.ui.stage().is_none() {
            self.notices.withdraw_notice();
        }

        if is_first && pages::has_nothing_to_compare(&self.ui) {
            self.apply(Outcome::Switch(Screen::View(ViewId::Node)));
        }
        self.follow_story();
        self.follow_failures();
    }

    /// Does what the new scenes of the story ask for. They wait for somebody who types, because
    /// another view would close the text.
    fn follow_story(&mut self) {
        if self.typing.is_active() {
            return;
        }

        let snapshot = Arc::clone(&self.ui.snapshot);
        for moment in self.story.scenes_to_play(&snapshot) {
            let outcome = self.story.play(&moment.scene, &mut self.ui);
            self.apply(outcome);
        }
    }

    /// Opens the failure that the shown snapshot adds, unless that would interrupt somebody who
    /// types.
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

    /// Whether a pop-up, the picker or a text input is open.
    fn is_asking(&self) -> bool {
        self.popup.is_some()
            || self.picker.is_some()
            || self.typing.is_active()
            || self.stage.is_asking()
    }

    /// Lets time pass on the screen, for what moves there. Returns whether the screen changes.
    pub fn animate(&mut self, by: Duration) -> bool {
        self.playback.pass_time(by);
        let has_advanced = self.advance_autoplay(by);
        let has_mined = self.stage.animate(by, &self.ui);
        let has_spread = self.shows_movement() && self.ui.spread.advance(&self.ui.snapshot, by);
        has_advanced || has_mined || has_spread
    }

    /// Returns whether the screen changes.
    fn advance_autoplay(&mut self, by: Duration) -> bool {
        if self.ui.location.shows(Overlay::Help)
            || self.ui.location.shows(Overlay::Menu)
            || self.is_asking()
        {
            return false;
        }

        let Some(outcome) = self.playback.advance_autoplay(&mut self.ui, by) else { return false };
        if let Some(HostCommand::Playback(PlaybackRequest::Slide(slide))) = self.apply(outcome) {
            self.due_slide = Some(slide);
        }
        true
    }

    /// Whether something moves on the screen.
    pub fn is_animated(&self) -> bool {
        self.shows_movement() && self.ui.spread.is_running() || self.stage.is_animated(&self.ui)
    }

    /// Only the topology moves, which is in the first view.
    fn shows_movement(&self) -> bool {
        let is_covered = self.ui.location.shows(Overlay::Help) || self.picker.is_some();
        self.ui.view() == ViewId::Cluster && !is_covered && !self.playback.is_frozen()
    }

    /// Whether the picture stands still at a note until somebody goes on.
    pub fn waits_on_slide(&self) -> bool {
        self.playback.waits_on_slide(&self.ui.snapshot)
    }

    /// Whether the last slide of a lesson is shown, after which nothing comes.
    pub fn is_at_answer(&self) -> bool {
        playback::is_at_answer(&self.ui.snapshot)
    }

    pub const fn is_autoplaying(&self) -> bool {
        self.playback.is_autoplaying()
    }

    /// The command that autoplay has for the run, once. Ask for it after
    /// [`animate`](Self::animate).
    #[doc(hidden)]
    pub fn due_command(&mut self) -> Option<HostCommand> {
        let slide = self.due_slide.take()?;
        Some(HostCommand::Playback(PlaybackRequest::Slide(slide)))
    }

    /// What is on the screen, which may be an earlier moment of the run.
    pub fn shown(&self) -> &Snapshot {
        &self.ui.snapshot
    }
}

#[cfg(test)]
mod tests;
