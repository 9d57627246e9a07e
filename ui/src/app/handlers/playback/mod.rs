//! Which moment of the run is shown, and how fast the run goes on.
//!
//! The dashboard shows the latest snapshot, unless one of these applies. The run goes on meanwhile,
//! and any command ends all three.
//!
//! | The user has | What is shown |
//! |---|---|
//! | Gone back to an earlier note | The run at that note, from `slides` |
//! | Frozen the screen | What was shown then |
//! | Rewound a live run | The run a fixed time ago, from `rewind` |
//!
//! A replay keeps no past, because it can be asked for any moment. Those commands come from
//! `requests`, as do the ones for the speed.

mod footprint;
mod requests;
mod rewind;
mod slides;

use crate::input::followup::Followup;
use crate::keys::Action;
use crate::state::UiState;
use crate::state::pacing::{Approach, Pacing};
use crate::state::spread::Spread;
use requests::Requests;
use rewind::RewindBuffer;
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::{ClockMode, Snapshot};
use slides::{Autoplay, Slides};
use std::sync::Arc;
use std::time::Duration;

/// The time after a slide appears during which "next" key presses are ignored. Nobody reacts this
/// fast, so such a key was meant to get to that slide.
const REACTION_TIME: Duration = Duration::from_millis(400);

#[derive(Default)]
pub(crate) struct Playback {
    slides: Slides,
    rewind: RewindBuffer,
    is_frozen: bool,
    /// The snapshot to show when the screen is unfrozen.
    pending: Option<Arc<Snapshot>>,
    autoplay: Option<Autoplay>,
    requests: Requests,
    /// The slide that the presenter has advanced from, and whether the run plays or skips ahead.
    /// Cleared when the next slide arrives.
    leaving: Option<(u32, Approach)>,
    latest_slide: u32,
    /// The time since the latest slide arrived.
    slide_age: Duration,
}

impl Playback {
    pub(crate) fn new(autoplays: bool) -> Self {
        Self { autoplay: autoplays.then(Autoplay::default), ..Self::default() }
    }

    /// Stores the latest snapshot. Returns the snapshot to show, or `None` while the screen is
    /// frozen or shows an earlier slide.
    pub(crate) fn receive(&mut self, latest: Arc<Snapshot>) -> Option<Arc<Snapshot>> {
        self.leaving.take_if(|(slide, _)| *slide != latest.slide);
        if self.latest_slide != latest.slide {
            self.latest_slide = latest.slide;
            self.slide_age = Duration::ZERO;
        }
        self.slides.add(&latest);
        let due = self.rewind.add(latest);
        if self.slides.is_in_past() {
            return None;
        }
        if self.is_frozen {
            self.pending = Some(due);
            return None;
        }
        Some(due)
    }

    pub(crate) const fn pass_time(&mut self, by: Duration) {
        self.slide_age = self.slide_age.saturating_add(by);
    }

    /// Returns whether the slide on the screen has only just arrived.
    pub(crate) fn has_unread_slide(&self) -> bool {
        self.latest_slide > 0 && self.slide_age < REACTION_TIME && !self.slides.is_in_past()
    }

    /// Ages the pending speed and seek requests by one displayed snapshot.
    pub(crate) fn age_requests(&mut self) {
        self.requests.snapshot_received();
    }

    /// Ends freezing, rewinding and viewing earlier slides. Returns the snapshot to show, or `None`
    /// if the present is already shown.
    pub(crate) fn return_to_present(&mut self) -> Option<Arc<Snapshot>> {
        self.is_frozen = false;
        let pending = self.pending.take();
        let latest = self.rewind.end();
        self.slides.end().or(latest).or(pending)
    }

    pub(crate) fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        if matches!(action, Action::NextStep | Action::PreviousStep | Action::Pause) {
            // Stepping or pausing by hand ends autoplay.
            self.stop_autoplay();
        }

        let shown = &*ui.snapshot;
        match action {
            Action::NextStep | Action::PreviousStep | Action::Autoplay if !ui.has_steps() => {
                Followup::rejected("this preset has no steps, so just watch it")
            }
            Action::NextStep => self.next_slide(ui),
            Action::PreviousStep => self.previous_slide(ui),
            Action::Autoplay => self.toggle_autoplay(ui),
            Action::Pause | Action::SeekForward if self.slides.is_in_past() => self.next_slide(ui),
            Action::SeekBack if self.slides.is_in_past() => self.previous_slide(ui),

            Action::Freeze => self.toggle_freeze(),
            // While rewound, pausing only freezes the screen. The run goes on unseen.
            Action::Pause if self.is_rewound() => self.toggle_freeze(),
            Action::Pause => {
                // Pausing makes the run forget a request for the next slide, so forget it here too.
                self.leaving = None;
                Followup::Send(HostCommand::Playback(PlaybackRequest::TogglePause))
            }
            Action::Step => Followup::Send(HostCommand::Playback(PlaybackRequest::Step)),
            Action::Faster => {
                send_or(self.requests.change_speed(shown, true), "there is no higher speed")
            }
            Action::Slower => send_or(
                self.requests.change_speed(shown, false),
                "there is no lower speed; P pauses",
            ),

            Action::SeekBack | Action::SeekForward => {
                self.seek(shown, action == Action::SeekForward)
            }
            Action::PreviousMark => {
                send_or(self.requests.seek_mark(shown, false), "no earlier mark")
            }
            Action::NextMark => send_or(self.requests.seek_mark(shown, true), "no later mark"),
            Action::Home | Action::End if let Some(recording) = &shown.recording => {
                Followup::Send(self.requests.seek_to_end(recording, action == Action::End))
            }
            Action::Home => Followup::Perform(Action::First),
            Action::End => Followup::Perform(Action::Last),
            _ => Followup::Nothing,
        }
    }

    fn toggle_freeze(&mut self) -> Followup {
        self.is_frozen = !self.is_frozen;
        self.pending.take().map_or(Followup::Nothing, Followup::Show)
    }

    /// Seeks a few seconds forward or back, in a replay or in the rewind buffer of a live run.
    fn seek(&mut self, shown: &Snapshot, forward: bool) -> Followup {
        if let Some(command) = self.requests.seek(shown, forward) {
            return Followup::Send(command);
        }
        match self.rewind.step(!forward) {
            Some(snapshot) => Followup::Show(snapshot),
            None if forward => Followup::rejected("this is the present"),
            None => Followup::rejected("this is the oldest moment that is kept"),
        }
    }

    /// Advances to the next slide: catches up with the run if the screen is behind it, and
    /// otherwise asks the run to continue.
    fn next_slide(&mut self, ui: &mut UiState) -> Followup {
        if self.slides.is_in_past() {
            let slide = self.slides.forward();
            return self.show_slide(slide, ui);
        }
        if self.is_frozen || self.is_rewound() {
            return self.return_to_present().map_or(Followup::Nothing, Followup::Show);
        }

        let shown = &ui.snapshot;
        if shown.host.abilities.pause {
            let is_second_press = self.leaving.is_some() && shown.clock.mode == ClockMode::Live;
            self.leaving = Some((
                shown.slide,
                if is_second_press { Approach::Skipping } else { Approach::Playing },
            ));
            Followup::Send(HostCommand::Playback(PlaybackRequest::Slide(
                shown.slide.saturating_add(1),
            )))
        } else if is_at_answer(shown) {
            Followup::rejected("this is the last step")
        } else {
            Followup::rejected("real nodes don't wait: the next step comes by itself")
        }
    }

    fn previous_slide(&mut self, ui: &mut UiState) -> Followup {
        let position = slides::position(&ui.snapshot);
        if ui.snapshot.recording.is_some() && position > 1 {
            return Followup::Send(HostCommand::Playback(PlaybackRequest::Slide(position - 1)));
        }

        match self.slides.back() {
            Some(slide) => self.show_slide(slide, ui),
            None => Followup::rejected("this is the first step"),
        }
    }

    fn show_slide(&mut self, slide: Arc<Snapshot>, ui: &mut UiState) -> Followup {
        self.is_frozen = false;
        self.pending = None;
        self.rewind.end();
        ui.spread = Spread::default();
        Followup::Show(slide)
    }

    fn toggle_autoplay(&mut self, ui: &mut UiState) -> Followup {
        if self.autoplay.take().is_some() {
            return Followup::Nothing;
        }

        self.autoplay = Some(Autoplay::default());
        // If the run is playing, ask for the next slide: the run stops at a note without `pause`
        // only on request.
        if self.waits_on_slide(&ui.snapshot) { Followup::Nothing } else { self.next_slide(ui) }
    }

    /// Advances the autoplay timer. Returns the follow-up of moving to the next slide once that is
    /// due, and `None` until then.
    pub(crate) fn advance_autoplay(&mut self, ui: &mut UiState, by: Duration) -> Option<Followup> {
        if self.is_frozen || !self.waits_on_slide(&ui.snapshot) || is_at_answer(&ui.snapshot) {
            return None;
        }

        let is_due = self.autoplay.as_mut()?.is_due(&ui.snapshot, by);
        is_due.then(|| self.next_slide(ui))
    }

    pub(crate) const fn stop_autoplay(&mut self) {
        self.autoplay = None;
    }

    pub(crate) const fn is_autoplaying(&self) -> bool {
        self.autoplay.is_some()
    }

    pub(crate) const fn is_frozen(&self) -> bool {
        self.is_frozen
    }

    pub(crate) const fn set_frozen(&mut self, is_frozen: bool) {
        self.is_frozen = is_frozen;
    }

    fn is_rewound(&self) -> bool {
        self.rewind.age().is_some()
    }

    /// Returns whether the presentation is paused at a note, waiting for the user to continue.
    pub(crate) fn waits_on_slide(&self, shown: &Snapshot) -> bool {
        self.slides.is_in_past() || (!self.is_rewound() && shown.waits_for_reader())
    }

    /// Returns whether the run is playing or skipping to the slide that the presenter asked for, or
    /// `None` if no slide is pending or the screen isn't following the run live.
    pub(crate) fn approach(&self, shown: &Snapshot) -> Option<Approach> {
        let is_live = shown.clock.mode == ClockMode::Live
            && !self.is_frozen
            && !self.is_rewound()
            && !self.slides.is_in_past();
        let (_, approach) = self.leaving?;
        is_live.then_some(approach)
    }

    pub(crate) fn pacing(&self, shown: &Snapshot) -> Pacing {
        Pacing {
            is_waiting: self.waits_on_slide(shown),
            approach: self.approach(shown),
            is_autoplaying: self.is_autoplaying(),
            is_frozen: self.is_frozen,
            age: self.rewind.age(),
        }
    }
}

fn send_or(command: Option<HostCommand>, reason: &str) -> Followup {
    command.map_or_else(|| Followup::rejected(reason), Followup::Send)
}

/// Returns whether the snapshot is at the final slide of a lesson, which gives its answer.
pub(crate) fn is_at_answer(shown: &Snapshot) -> bool {
    shown.stage.as_ref().is_some_and(|stage| stage.comparison.is_some())
}

/// Returns whether a replay has gone back to another slide, or a lesson has begun another run.
pub(crate) fn starts_over(shown: &Snapshot, next: &Snapshot) -> bool {
    let is_other_slide = next.slide != shown.slide || next.title != shown.title;
    is_other_slide && next.clock.elapsed < shown.clock.elapsed
}
