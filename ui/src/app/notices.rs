//! What the dashboard says for a while: its answer to a key, the run's notice, the meaning of the
//! selection, and the description.
//!
//! Their time is counted in snapshots, of which there are four a second, regardless of the run's
//! speed.

use crate::state::UiState;
use rumormill_scenario::state::model::{
    Answer, HostCommand, PlaybackRequest, Snapshot, answer_text,
};

/// For a notice and for the meaning of the selection: six seconds.
const NOTICE_SNAPSHOTS: u8 = 24;
/// For the description of the run, or until a key is pressed: 12 seconds, enough to read three
/// lines.
const INTRODUCTION_SNAPSHOTS: u8 = 48;
/// For a description that the user has asked for.
const REQUESTED_SNAPSHOTS: u8 = u8::MAX;

/// Why the description of the run is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Description {
    Introduction,
    Requested,
}

#[derive(Default)]
pub(super) struct Notices {
    /// What the last key did, or why it had no effect.
    pub message: Option<String>,
    /// The user has changed the run, and has not seen the result yet.
    awaits_notice: bool,
    /// The host's answer to the user's command. While it is shown, no other notice takes its place.
    answer: Option<String>,
    notice_left: u8,
    description_left: u8,
    explanation_left: u8,
}

impl Notices {
    /// Counts a snapshot that is about to replace the one in `ui`.
    pub(super) fn age(&mut self, ui: &UiState, next: &Snapshot) {
        if self.notice_left == 0 {
            self.answer = None;
        }
        if next.notice == ui.snapshot.notice || self.answer.is_some() {
            self.notice_left = self.notice_left.saturating_sub(1);
        } else {
            // On a stage, the notes tell of the story's faults, and the user's own action has the
            // line while it is followed.
            let is_free = ui.stage().is_none() && ui.play.deeds.progress.is_none();
            let is_wanted = std::mem::take(&mut self.awaits_notice) || is_free;
            self.notice_left = if is_wanted { NOTICE_SNAPSHOTS } else { 0 };
        }

        if next.about == ui.snapshot.about {
            // A requested description must not turn into an introduction, over which `q` quits.
            let is_last_requested = self.description_left == INTRODUCTION_SNAPSHOTS + 1;
            self.description_left =
                if is_last_requested { 0 } else { self.description_left.saturating_sub(1) };
        } else {
            self.description_left = INTRODUCTION_SNAPSHOTS;
        }

        self.explanation_left = self.explanation_left.saturating_sub(1);
    }

    /// Any key ends the message and the description.
    pub(super) fn dismiss(&mut self) {
        self.message = None;
        self.description_left = 0;
    }

    /// Shows a message, and neither the notice nor the description.
    pub(super) fn replace_all(&mut self, message: String) {
        self.message = Some(message);
        self.notice_left = 0;
        self.description_left = 0;
    }

    /// An earlier notice must not come back after a message.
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

    /// A replay or another program answers only with a notice. One about the pace isn't worth the
    /// line.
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
        self.message = Some(match copied {
            Some(text) if text.lines().count() > 1 => {
                format!("copied {} lines", text.lines().count())
            }
            Some(text) => format!("copied {text}"),
            None => "nothing is selected".to_owned(),
        });
    }

    /// The message, the answer, or else the notice of the run.
    pub(super) fn line<'a>(&'a self, snapshot: &'a Snapshot) -> Option<&'a str> {
        if self.message.is_some() || self.notice_left == 0 {
            return self.message.as_deref();
        }
        self.answer.as_deref().or_else(|| Some(&snapshot.notice.as_ref()?.1))
    }

    pub(super) const fn describe(&mut self) {
        self.description_left = REQUESTED_SNAPSHOTS;
    }

    /// A story or a stage introduces its run itself, so the description then appears only on
    /// request.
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
