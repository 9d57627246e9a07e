//! What the dashboard says for a while: its answer to a key, the run's notice, the meaning of the
//! selection, and the description.
//!
//! Their time is counted in snapshots, of which there are four a second, regardless of the run's
//! speed. A new problem ends whatever the message line says, so that it is never hidden.

use crate::state::UiState;
use crate::state::new_problems::has_new_problem;
use rumormill_scenario::state::control::{Answer, HostCommand, PlaybackRequest, answer_text};
use rumormill_scenario::state::model::Snapshot;

/// How long a notice or the explanation of the selection stays on the screen, in snapshots: six
/// seconds.
const NOTICE_SNAPSHOTS: u8 = 24;
/// How long the answer to a key stays on the screen, in snapshots: 15 seconds, because it may list
/// a command's arguments.
const MESSAGE_SNAPSHOTS: u8 = 60;
/// How long the run's description is shown at the start unless a key is pressed, in snapshots: 12
/// seconds, enough to read three lines.
const INTRODUCTION_SNAPSHOTS: u8 = 48;
/// How long the run's description stays on the screen when the user has asked for it, in snapshots.
const REQUESTED_SNAPSHOTS: u8 = u8::MAX;

/// Why the description of the run is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Description {
    Introduction,
    Requested,
}

#[derive(Default)]
pub(super) struct Notices {
    /// The message that says what the last key did, or why it had no effect.
    pub message: Option<String>,
    /// The snapshots until the message disappears, or `None` if it stays until the next key.
    message_left: Option<u8>,
    /// Whether the user has sent a command to the run and has not seen its result yet.
    awaits_notice: bool,
    /// The host's answer to the user's command. While it is shown, no other notice takes its place.
    answer: Option<String>,
    notice_left: u8,
    description_left: u8,
    explanation_left: u8,
}

impl Notices {
    /// Counts down the display time of notices, and picks up new ones, as `next` is about to
    /// replace the snapshot in `ui`.
    pub(super) fn age(&mut self, ui: &UiState, next: &Snapshot) {
        self.age_message();
        // This comes first, because a notice that arrives together with a problem is about it.
        if has_new_problem(&ui.snapshot, next) {
            self.make_way();
        }
        self.age_notice(ui, next);
        self.age_description(ui, next);
        self.explanation_left = self.explanation_left.saturating_sub(1);
    }

    fn age_message(&mut self) {
        match &mut self.message_left {
            Some(0) => self.message = None,
            Some(left) => *left -= 1,
            None => {}
        }
    }

    /// Frees the message line, unless it says why the run has halted.
    fn make_way(&mut self) {
        if self.message_left.is_some() {
            self.message = None;
        }
        self.notice_left = 0;
    }

    fn age_notice(&mut self, ui: &UiState, next: &Snapshot) {
        if self.notice_left == 0 {
            self.answer = None;
        }
        let has_new_notice = next.notice != ui.snapshot.notice;
        if !has_new_notice || self.answer.is_some() {
            self.notice_left = self.notice_left.saturating_sub(1);
            return;
        }

        // Show a notice that the user isn't waiting for only if the line is free. It isn't free on
        // a stage, whose notes already describe the story's faults, nor while it shows the progress
        // of the user's own action.
        let is_line_free = ui.stage().is_none() && ui.changes.tracker.progress.is_none();
        self.notice_left = if self.awaits_notice || is_line_free { NOTICE_SNAPSHOTS } else { 0 };
        self.awaits_notice = false;
    }

    fn age_description(&mut self, ui: &UiState, next: &Snapshot) {
        if next.about != ui.snapshot.about {
            self.description_left = INTRODUCTION_SNAPSHOTS;
        } else if self.description_left == INTRODUCTION_SNAPSHOTS + 1 {
            // Only the countdown tells a requested description from the introduction. End it before
            // it enters the introduction's range, where `q` would quit instead of closing it.
            self.description_left = 0;
        } else {
            self.description_left = self.description_left.saturating_sub(1);
        }
    }

    /// Clears the text in the message line and hides the run's description, as happens on any key
    /// press.
    pub(super) fn dismiss(&mut self) {
        self.message = None;
        self.description_left = 0;
    }

    /// Shows the answer to a key for a while, or clears the previous one.
    pub(super) fn set_message(&mut self, message: Option<String>) {
        self.message = message;
        self.message_left = Some(MESSAGE_SNAPSHOTS);
    }

    /// Shows a message until the next key, and hides the run's notice and description.
    pub(super) fn replace_all(&mut self, message: String) {
        self.message = Some(message);
        self.message_left = None;
        self.notice_left = 0;
        self.description_left = 0;
    }

    /// Expires the run's notice if a message is shown, so that the older notice doesn't come back
    /// after it.
    pub(super) const fn prefer_message(&mut self) {
        if self.message.is_some() {
            self.notice_left = 0;
        }
    }

    pub(super) fn show_answer(&mut self, answer: &Answer) {
        self.answer = Some(answer_text(answer));
        self.awaits_notice = false;
        self.notice_left = NOTICE_SNAPSHOTS;
    }

    /// Prepares to show the run's next notice as the result of `command`, because a replay or
    /// another host program answers only with a notice. No notice is awaited for commands that
    /// pause, change the speed or go to a slide.
    pub(super) fn await_result(&mut self, command: &HostCommand) {
        use PlaybackRequest::{Slide, Speed, TogglePause};
        if self.answer.take().is_some() {
            self.notice_left = 0;
        }
        self.awaits_notice =
            !matches!(command, HostCommand::Playback(TogglePause | Speed(_) | Slide(_)));
    }

    pub(super) const fn withdraw_notice(&mut self) {
        self.awaits_notice = false;
        self.notice_left = 0;
    }

    pub(super) fn confirm_copy(&mut self, copied: Option<&str>) {
        self.set_message(Some(match copied {
            Some(text) if text.lines().count() > 1 => {
                format!("copied {} lines", text.lines().count())
            }
            Some(text) => format!("copied {text}"),
            None => "nothing is selected".to_owned(),
        }));
    }

    /// Returns the text for the message line: the dashboard's own message, or else the host's
    /// answer, or else the run's notice.
    pub(super) fn line<'a>(&'a self, snapshot: &'a Snapshot) -> Option<&'a str> {
        if self.message.is_some() || self.notice_left == 0 {
            return self.message.as_deref();
        }
        self.answer.as_deref().or_else(|| Some(&snapshot.notice.as_ref()?.1))
    }

    pub(super) const fn describe(&mut self) {
        self.description_left = REQUESTED_SNAPSHOTS;
    }

    /// Returns why the run's description is on the screen, or `None` if it isn't. A run with a
    /// story or a stage introduces itself, so its description appears only on request.
    pub(super) fn description(&self, ui: &UiState) -> Option<Description> {
        if self.description_left > INTRODUCTION_SNAPSHOTS {
            return Some(Description::Requested);
        }

        let introduces_itself = !ui.snapshot.story.is_empty() || ui.stage().is_some();
        (self.description_left > 0 && !introduces_itself).then_some(Description::Introduction)
    }

    pub(super) const fn explain_selection(&mut self) {
        self.explanation_left = NOTICE_SNAPSHOTS;
    }

    pub(super) const fn explains_selection(&self) -> bool {
        self.explanation_left > 0
    }
}
