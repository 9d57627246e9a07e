//! Shows a run to its [`Audience`], and sets its pace: the scenes of its story, the stage, failures
//! and the verdict.
//!
//! Each note of the story is a *slide*, numbered from 1. The presenter only decides when time
//! passes, never what happens.

use super::audience::Audience;
use super::cluster::Cluster;
use super::conversations::Conversations;
use super::judge::{AfterVerdict, Judge};
use super::pace::{Pace, end_of_microsecond};
use super::panel_data;
use super::settings::RunSettings;
use crate::state::RunEvent;
use crate::state::model::{ClockMode, LogLevel};
use crate::values::Speed;
use std::time::Duration;
use web_time::Instant;

pub(super) struct Presenter {
    pub audience: Audience,
    pub conversations: Conversations,
    pub pace: Pace,
    /// The run time to which the run is fast-forwarding, if it is.
    goal: Option<Duration>,
    slides: Slides,
    /// Whether a scene of the story can pause the run, which is possible only in virtual time.
    pauses_at_scenes: bool,
    /// Whether a failure pauses the run, which is possible only in virtual time.
    pub pauses_at_failures: bool,
    /// Whether a scene can change the run's speed, which is possible only in virtual time.
    story_sets_speed: bool,
    /// Whether the dashboard hides the preset's expectations, so that the run must not pause when
    /// one is missed.
    pub hides_expectations: bool,
}

#[derive(Default)]
struct Slides {
    /// The number of the last slide that was shown.
    current: u32,
    /// Whether a scene has paused the run, so that other scenes of the same moment wait behind it.
    is_held: bool,
    request: SlideRequest,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum SlideRequest {
    #[default]
    None,
    /// The user has asked for the next slide, so the run pauses there even if the slide's story
    /// entry doesn't ask for a pause.
    Next,
    /// The user has asked for the next slide again while the run was on its way there, so it runs
    /// at full speed until then.
    Hurry,
}

impl Presenter {
    pub(super) fn new(audience: Audience, settings: &RunSettings, cluster: &Cluster<'_>) -> Self {
        let pauses = settings.pauses && cluster.is_simulation();
        Self {
            audience,
            conversations: Conversations::new(settings.is_inspectable),
            pace: Pace::new(settings.speed, Instant::now()),
            goal: None,
            slides: Slides::default(),
            pauses_at_scenes: pauses,
            pauses_at_failures: pauses && AfterVerdict::of(settings) != AfterVerdict::End,
            story_sets_speed: settings.story_sets_speed && cluster.is_simulation(),
            hides_expectations: false,
        }
    }

    /// Returns whether the run is paused and not fast-forwarding, so that no time may pass.
    pub(super) const fn is_idle(&self) -> bool {
        self.pace.is_paused && !self.is_skipping()
    }

    /// Returns whether a scene has paused the run, so that the rest of its moment waits.
    pub(super) const fn is_held(&self) -> bool {
        self.slides.is_held
    }

    pub(super) const fn is_skipping(&self) -> bool {
        self.goal.is_some()
    }

    /// Returns the run time that a simulation should have reached by `now`, or `None` if it should
    /// run as fast as it can.
    pub(super) fn target(&mut self, now: Instant, elapsed: Duration) -> Option<Duration> {
        if self.is_skipping() || self.slides.request == SlideRequest::Hurry {
            return self.goal;
        }
        self.pace.target(now, elapsed)
    }

    pub(super) fn skip_to(&mut self, cluster: &mut Cluster<'_>, moment: Duration) {
        self.goal = Some(end_of_microsecond(moment));
        self.release_scenes(cluster);
    }

    pub(super) fn pause_at_goal(&mut self, cluster: &Cluster<'_>, now: Duration) {
        if self.goal.take_if(|goal| *goal <= now).is_some() {
            self.pause(cluster);
        }
    }

    pub(super) fn set_speed(&mut self, cluster: &Cluster<'_>, speed: Speed) {
        self.set_pace(cluster, speed, self.pace.is_paused);
    }

    pub(super) fn pause(&mut self, cluster: &Cluster<'_>) {
        self.set_pace(cluster, self.pace.speed, true);
    }

    /// Resumes the run, unless another scene that is due at the same moment pauses it again.
    fn resume(&mut self, cluster: &mut Cluster<'_>) {
        if !self.release_scenes(cluster) {
            self.set_pace(cluster, self.pace.speed, false);
        }
    }

    pub(super) fn toggle_pause(&mut self, cluster: &mut Cluster<'_>) {
        self.slides.request = SlideRequest::None;
        if self.pace.is_paused {
            self.resume(cluster);
        } else {
            self.pause(cluster);
        }
    }

    fn set_pace(&mut self, cluster: &Cluster<'_>, speed: Speed, is_paused: bool) {
        self.pace.set(speed, is_paused, Instant::now(), cluster.elapsed());
        self.show_clock(cluster);
    }

    /// Goes on to a slide if it is the next one. A key press that was meant for an earlier slide
    /// has no effect.
    pub(super) fn go_to_slide(&mut self, cluster: &mut Cluster<'_>, slide: u32) {
        if slide != self.slides.current + 1 {
            return;
        }

        let is_on_its_way = self.slides.request != SlideRequest::None && !self.pace.is_paused;
        self.slides.request = if is_on_its_way && cluster.story.has_next_slide() {
            SlideRequest::Hurry
        } else {
            SlideRequest::Next
        };
        if self.pace.is_paused {
            self.resume(cluster);
        }
    }

    /// Shows the scenes that wait behind the current one. Returns whether one of them pauses the
    /// run.
    pub(super) fn release_scenes(&mut self, cluster: &mut Cluster<'_>) -> bool {
        self.slides.is_held = false;
        self.show_scenes(cluster, cluster.elapsed());
        self.slides.is_held
    }

    /// Shows the scenes that have occurred, up to one that pauses the run.
    pub(super) fn show_scenes(&mut self, cluster: &mut Cluster<'_>, now: Duration) {
        while !self.slides.is_held && self.show_scene(cluster, now) {}
    }

    /// Shows a note that the user has just typed. A pending request for the next slide isn't meant
    /// for that note, so the run doesn't pause.
    pub(super) fn show_typed_note(&mut self, cluster: &mut Cluster<'_>, now: Duration) {
        let request = std::mem::take(&mut self.slides.request);
        self.show_scene(cluster, now);
        self.slides.request = request;
    }

    /// Shows the next scene that has occurred. Returns whether there was one.
    pub(super) fn show_scene(&mut self, cluster: &mut Cluster<'_>, now: Duration) -> bool {
        self.log_departure(cluster);
        let Some(scene) = cluster.story.show_next() else { return false };

        let is_slide = scene.note.is_some();
        let is_requested = is_slide && self.slides.request != SlideRequest::None;
        let pauses = self.pauses_at_scenes && (scene.pause || is_requested) && !self.is_skipping();
        let speed = if self.story_sets_speed { scene.speed } else { None };

        // The stage is published first, because a replay pauses at the scene and then needs the
        // metrics of its note.
        self.show_stage(cluster, now);
        self.audience.publish(cluster.now(), RunEvent::Scene(scene));

        self.slides.current += u32::from(is_slide);
        if pauses {
            self.slides.is_held = true;
            self.slides.request = SlideRequest::None;
        }
        if pauses || speed.is_some() {
            self.set_pace(cluster, speed.unwrap_or(self.pace.speed), pauses || self.pace.is_paused);
        }
        true
    }

    /// Logs which claim has failed, if the next scene says that the story has left its script. That
    /// scene's note is for the audience, and the log is for the script's author.
    fn log_departure(&self, cluster: &Cluster<'_>) {
        if let Some(departure) = cluster.story.next_departure() {
            let log = RunEvent::Log {
                level: LogLevel::Warn,
                node: None,
                target: "story".to_owned(),
                text: departure.to_string(),
            };
            self.audience.publish(cluster.now(), log);
        }
    }

    /// Publishes everything that changes from one tick to the next: the headline, the stage,
    /// failures and expectations.
    pub(super) fn show_tick(&mut self, cluster: &mut Cluster<'_>, judge: &Judge, now: Duration) {
        let (story, run) = cluster.story_at(now);
        if self.audience.follows_state()
            && let Some(text) = story.new_headline(run)
        {
            self.audience.publish(cluster.now(), RunEvent::Headline { text });
        }

        self.show_stage(cluster, now);
        self.show_failures(cluster, judge);
        self.audience.publish_expectations(cluster, judge);
    }

    /// Publishes what is updated by real time rather than by run time: the progress, and the
    /// messages on the user's chosen link.
    pub(super) fn show_turn(&mut self, cluster: &mut Cluster<'_>, judge: &Judge) {
        self.conversations.publish_chosen(cluster, &self.audience);
        self.audience.publish_progress(cluster, judge, self.pace.lag);
    }

    fn show_stage(&mut self, cluster: &mut Cluster<'_>, now: Duration) {
        if !self.audience.follows_state() {
            return;
        }

        self.conversations.publish_on_stage(cluster, &self.audience);
        panel_data::collect(cluster);

        let (story, run) = cluster.story_at(now);
        if let Some(stage) = story.new_stage(run) {
            self.audience.publish(cluster.now(), RunEvent::Stage { stage });
        }
        if let Some((told, total)) = cluster.story.new_steps() {
            self.audience.publish(cluster.now(), RunEvent::Steps { told, total });
        }
    }

    /// Publishes any new failures. Unless failures pause the run, call this only at fixed run
    /// times, so that recordings with the same seed are identical.
    pub(super) fn show_failures(&mut self, cluster: &Cluster<'_>, judge: &Judge) {
        let mut failures = judge.failures(cluster);
        failures.retain(|failure| self.audience.failures.is_new(failure));

        let stage = cluster.story.staging.as_ref().map(|staging| &staging.stage);
        let mut shown =
            failures.iter().filter(|failure| failure.is_of_protocol() || !self.hides_expectations);
        if self.pauses_at_failures && shown.any(|failure| failure.interrupts(stage)) {
            self.pause(cluster);
            self.audience.publish_expectations(cluster, judge);
        }
        for failure in failures {
            self.audience.publish_failure(cluster.now(), failure);
        }
    }

    pub(super) fn show_verdict(&mut self, cluster: &mut Cluster<'_>, judge: &Judge) {
        self.show_failures(cluster, judge);
        if let Some(outcome) = judge.kept_outcome() {
            if self.pace.speed == Speed::FULL {
                // A run at full speed pauses, or days of virtual time would pass before the user
                // reacts.
                self.pause(cluster);
            }
            self.audience.listener.on_failed_run_kept(outcome);
        }
        self.show_all(cluster, judge);
    }

    pub(super) fn show_all(&mut self, cluster: &mut Cluster<'_>, judge: &Judge) {
        self.show_clock(cluster);
        self.audience.publish_long_timeline(cluster);
        self.audience.publish_expectations(cluster, judge);
    }

    fn show_clock(&self, cluster: &Cluster<'_>) {
        let mode = if self.pace.is_paused { ClockMode::Paused } else { ClockMode::Live };
        let speed = if cluster.is_simulation() { self.pace.speed } else { Speed::REAL };
        self.audience
            .publish(cluster.now(), RunEvent::Clock { mode, speed_percent: speed.percent() });
    }
}
