//! How a run on sockets goes on after its machine has slept, or its process was suspended.
//!
//! Its clock has moved on, so the timeline catches up, which leaves the network as the preset has it at that time. Traffic and random
//! faults have a rate instead, and catching up would deliver hours of them at once.

use super::runner::ScenarioRunner;
use crate::state::{Happening, RunEvent};
use crate::values::format;

impl ScenarioRunner<'_> {
    /// Call it after reading the clock, and before acting on what is due by then.
    pub(super) fn skip_absences(&mut self) {
        for incident in self.backend.take_absences() {
            let Some((from, until)) = incident.absence() else { continue };
            let length = until.since(from);
            self.faults.skip_recurring(until.since(self.backend.start_time()));
            self.story.on_absence(length);

            for node in (0..self.count).filter(|node| self.faults.is_running(*node)) {
                self.listener.control(self.now(), RunEvent::Incidents { node, incidents: vec![incident.clone()] });
            }

            let text = match incident.what {
                Happening::Slept { .. } => format!("the cluster slept for {}, or its clock jumped", format::duration(length)),
                _ => format!("the cluster was frozen for {}", format::duration(length)),
            };
            self.log_fault(&text);
            self.listener.control(self.now(), RunEvent::Notice { text });
        }
    }
}
