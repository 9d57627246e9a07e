//! An entry of the timeline that waits for something to happen, and how far it has got.

use super::RunView;
use super::conditions::{self, Occurrence};
use super::values::Values;
use crate::measure::Scope;
use crate::preset::{Storyline, Trigger, When};
use rumormill_node::proto::NodeEvent;
use std::collections::VecDeque;
use std::time::Duration;

pub(super) struct Entry {
    pub trigger: Trigger,
    pub storyline: Storyline,
    /// The storyline that it is an alternative to, if it has `what_if`.
    pub replaces: Option<Storyline>,
    /// From when it can occur; `None` until the entry that it follows has occurred, after its last
    /// time, and when it has expired.
    pub due: Option<Duration>,
    pub has_occurred: bool,
    /// Whether the entry that it has to precede has occurred.
    has_expired: bool,
    /// The events that it waits for, as far as they have happened, oldest first.
    occurrences: VecDeque<Occurrence>,
    /// Whether its condition has held since it last occurred. A state has to end before it can
    /// occur again.
    still_holds: bool,
}

impl Entry {
    pub(super) fn all(triggers: &[Trigger]) -> Vec<Self> {
        let storylines = Storyline::of_each(&triggers.iter().collect::<Vec<_>>());
        let mut entries = Vec::new();
        for (trigger, &storyline) in triggers.iter().zip(&storylines) {
            let mut replaces = None;
            if trigger.is_what_if() {
                let earlier = triggers.iter().position(|other| trigger.follows(other));
                replaces = Some(earlier.map_or(Storyline::Script, |position| storylines[position]));
            }

            entries.push(Self {
                trigger: trigger.clone(),
                storyline,
                replaces,
                due: trigger.after.is_none().then_some(trigger.delay),
                has_occurred: false,
                has_expired: false,
                occurrences: VecDeque::new(),
                still_holds: false,
            });
        }
        entries
    }

    /// Whether it is a step that hasn't occurred, and still can.
    pub(super) const fn is_awaited_step(&self) -> bool {
        self.trigger.scene.note.is_some()
            && !self.trigger.repeat
            && !self.has_occurred
            && !self.has_expired
    }

    pub(super) fn on_event(&mut self, event: &NodeEvent, run: RunView<'_>) {
        if self.due.is_some() {
            conditions::note_event(&self.trigger, &mut self.occurrences, event, run);
        }
    }

    /// The entry with this name has occurred for the first time.
    pub(super) fn on_other_entry(&mut self, name: &str, now: Duration) {
        self.has_expired |= self.trigger.before.as_deref() == Some(name);
        if self.has_expired {
            self.due = None;
        } else if self.trigger.after.as_deref() == Some(name) {
            self.due = Some(now.saturating_add(self.trigger.delay));
        }
    }

    /// The values for its note, if it occurs now.
    pub(super) fn occurs(&mut self, run: RunView<'_>) -> Option<Values> {
        self.due.filter(|due| *due <= run.elapsed)?;
        // An event is used up, unlike a state.
        let event = conditions::take_event(&self.trigger, &mut self.occurrences, run);
        let is_state = event.is_none();
        let values = event.or_else(|| conditions::check(&self.trigger, run));
        if std::mem::replace(&mut self.still_holds, values.is_some() && is_state) {
            return None;
        }
        if values.is_some() && !self.trigger.repeat {
            self.due = None;
        }
        values
    }

    /// The same for an alternative. If its claims are false it goes on waiting, except for a time,
    /// which doesn't come again.
    pub(super) fn takes_over(&mut self, scope: &Scope<'_>, run: RunView<'_>) -> Option<Values> {
        let due = self.due;
        let values = self.occurs(run)?;
        if values.false_claim(&self.trigger.what_if, scope, run.names).is_none() {
            return Some(values);
        }

        if self.trigger.when != When::Time {
            self.due = due;
            self.still_holds = false;
        }
        None
    }
}
