//! What a story knows beside the facts of its run.

use super::RunView;
use crate::measure::{AdversaryScope, PlanSettings, Scope, StoryFacts};
use crate::preset::Plan;
use std::time::Duration;

pub(super) struct Observer {
    settings: PlanSettings,
    /// The adversaries that notes, claims and the headline speak of. If the preset lists any, its
    /// text was written for those: "mallory has {adversary_power}" must stay true when another
    /// node misbehaves.
    adversaries: AdversaryScope,
    /// The node that the story has selected last.
    pub selected: u32,
    /// The number of commands that the user has sent to single nodes, which count as faults.
    pub commands: usize,
    /// When the counters were read last, and the bytes that all nodes had sent by then.
    last_reading: (Duration, u64),
    /// The bytes per second that all nodes sent between the last two readings of their counters.
    byte_rate: Option<u64>,
}

impl Observer {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            settings: PlanSettings::new(plan),
            adversaries: if plan.adversaries.is_empty() {
                AdversaryScope::All
            } else {
                AdversaryScope::Listed
            },
            selected: 0,
            commands: 0,
            last_reading: (Duration::ZERO, 0),
            byte_rate: None,
        }
    }

    pub(super) fn on_reading(&mut self, run: RunView<'_>) {
        let bytes = run.facts.sent_since_start().bytes;
        let (then, before) = std::mem::replace(&mut self.last_reading, (run.elapsed, bytes));
        if run.elapsed > then {
            self.byte_rate = Some(
                (bytes.saturating_sub(before) as f64 / (run.elapsed - then).as_secs_f64()) as u64,
            );
        }
    }

    /// Excludes a period in which the machine slept or the process was frozen from the next
    /// calculation of the byte rate.
    pub(super) fn on_absence(&mut self, length: Duration) {
        let (read_at, _) = &mut self.last_reading;
        *read_at = read_at.saturating_add(length);
    }

    /// Returns the scope in which the metrics of notes and claims are evaluated at this moment.
    pub(super) fn scope<'a>(&'a self, run: RunView<'a>) -> Scope<'a> {
        let story = StoryFacts {
            elapsed: run.elapsed,
            faults: run.faults_so_far + self.commands,
            byte_rate: self.byte_rate,
            settings: &self.settings,
        };
        Scope::new(run.facts)
            .with_story(story)
            .with_adversaries(self.adversaries)
            .with_selected(self.selected)
    }
}
