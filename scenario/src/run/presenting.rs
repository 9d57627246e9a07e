//! Shows the scenes of a story, and lets a presenter go from one note to the next.
//!
//! Each note is a *slide*, numbered from 1. The presenter only decides when time passes, never what happens.

use super::runner::{ScenarioRunner, view};
use crate::preset::{EngineKind, PanelKind};
use crate::state::RunEvent;
use rumormill_node::proto::Counters;
use std::time::Duration;

#[derive(Default)]
pub(super) struct Presentation {
    /// The number of the last slide that was shown.
    pub slide: u32,
    /// A scene has paused the run, and those of the same moment wait behind it.
    is_waiting: bool,
    /// The presenter has asked for the next slide, so that one pauses whether its entry says so or not.
    awaits_slide: bool,
    /// They have asked again while the run was on its way there.
    pub is_hurrying: bool,
}

impl ScenarioRunner<'_> {
    /// Plays the entries of the story that occur now.
    pub(super) fn tell_story(&mut self, elapsed: Duration) {
        if self.outcome.is_some() && !self.is_over() && self.settings.duration.is_some_and(|duration| elapsed > duration) {
            self.story.on_overtime(elapsed);
        }
        self.show_scenes(elapsed);

        while let Some(mut cue) = self.story.next(view(&self.checker, &self.faults, elapsed)) {
            if let Some(fault) = cue.fault.take() {
                self.faults.trigger(elapsed, fault);
                self.apply_scheduled();
            }
            self.story.play(cue, view(&self.checker, &self.faults, elapsed));
            self.show_scenes(elapsed);
        }
    }

    /// Shows the scenes that have occurred, up to one that pauses the run.
    fn show_scenes(&mut self, elapsed: Duration) {
        let is_simulation = self.backend.kind() == EngineKind::Simulation;
        while !self.presentation.is_waiting
            && let Some(scene) = self.story.show_next()
        {
            let is_slide = scene.note.is_some();
            let is_awaited = is_slide && self.presentation.awaits_slide;
            let pauses = is_simulation && (scene.pause || is_awaited) && self.settings.pauses && !self.is_skipping();
            let speed = if is_simulation && self.settings.story_sets_speed { scene.speed } else { None };

            // A replay pauses at the scene, and needs the figures of its note then.
            self.publish_stage(elapsed);
            self.listener.control(self.now(), RunEvent::Scene(scene));

            self.presentation.slide += u32::from(is_slide);
            if pauses {
                self.presentation = Presentation { slide: self.presentation.slide, is_waiting: true, ..Presentation::default() };
            }
            if pauses || speed.is_some() {
                self.set_pace(speed.unwrap_or(self.pace.speed), pauses || self.pace.is_paused);
            }
        }
    }

    pub(super) fn toggle_pause(&mut self) {
        self.presentation.awaits_slide = false;
        self.presentation.is_hurrying = false;
        if self.pace.is_paused {
            self.resume();
        } else {
            self.set_pace(self.pace.speed, true);
        }
    }

    /// Goes on to a slide if it is the next one. A key press that was meant for an earlier slide has no effect.
    pub(super) fn go_to_slide(&mut self, slide: u32) {
        if slide != self.presentation.slide + 1 {
            return;
        }

        let was_awaited = std::mem::replace(&mut self.presentation.awaits_slide, true);
        if self.pace.is_paused {
            self.resume();
        } else {
            self.presentation.is_hurrying = was_awaited && self.story.has_steps_left();
        }
    }

    /// Lets time pass again, unless another scene of this moment pauses the run.
    fn resume(&mut self) {
        if !self.release_scenes() {
            self.set_pace(self.pace.speed, false);
        }
    }

    /// Shows the scenes that wait behind the current one. Returns whether one of them pauses the run.
    pub(super) fn release_scenes(&mut self) -> bool {
        self.presentation.is_waiting = false;
        self.show_scenes(self.backend.elapsed());
        self.presentation.is_waiting
    }

    pub(super) fn publish_stage(&mut self, elapsed: Duration) {
        if !self.listener.follows_expectations() {
            return;
        }

        self.publish_stage_conversations();
        self.collect_exhibits();
        if self.story.staging.as_ref().is_some_and(|staging| staging.shows(PanelKind::Mempool))
            && let Some(miner) = self.first_miner.into_iter().chain(0..self.count).find(|node| self.faults.is_responsive(*node))
        {
            self.backend.read(miner, Counters::NextBlock);
        }
        if let Some(stage) = self.story.new_stage(view(&self.checker, &self.faults, elapsed)) {
            self.listener.control(self.now(), RunEvent::Stage { stage });
        }
    }
}
