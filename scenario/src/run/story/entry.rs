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
    /// The storyline that this entry is an alternative to, if it has `what_if`.
    pub replaces: Option<Storyline>,
    /// The run time from which the story entry can occur. It is `None` in three cases: the entry
    /// that must precede it hasn't occurred yet, it has had its last occurrence, or it has expired.
    pub due: Option<Duration>,
    pub has_occurred: bool,
    /// Whether the story entry can no longer occur, because an entry that it must precede has
    /// already occurred.
    pub has_expired: bool,
    /// The events that have matched the entry's trigger and haven't been used yet, oldest first.
    occurrences: VecDeque<Occurrence>,
    /// Whether the entry's condition has held ever since the entry last occurred. A state has to
    /// end before it can trigger the entry again.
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

    /// Returns whether the entry is a step of the story that hasn't occurred, and still can.
    pub(super) const fn is_awaited_step(&self) -> bool {
        self.trigger.scene.note.is_some()
            && !self.trigger.repeat
            && !self.has_occurred
            && !self.has_expired
    }

    /// Says why the entry hasn't occurred so far.
    pub(super) fn obstacle(&self) -> String {
        match (&self.trigger.after, self.due, self.trigger.when) {
            (Some(earlier), None, _) => format!("it comes after {earlier:?}, which never occurred"),
            (_, _, When::Time) => "the run ended before its time".to_owned(),
            (_, _, event) => format!("the event {:?} hadn't come by the end", event.into_str()),
        }
    }

    pub(super) fn on_event(&mut self, event: &NodeEvent, run: RunView<'_>) {
        if self.due.is_some() {
            conditions::note_event(&self.trigger, &mut self.occurrences, event, run);
        }
    }

    /// Arms or expires this entry, if it depends on the entry called `name`, which has just
    /// occurred for the first time.
    pub(super) fn on_other_entry(&mut self, name: &str, now: Duration) {
        self.has_expired |= self.trigger.before.as_deref() == Some(name);
        if self.has_expired {
            self.due = None;
        } else if self.trigger.after.as_deref() == Some(name) {
            self.due = Some(now.saturating_add(self.trigger.delay));
        }
    }

    /// Returns the values for the entry's note if the entry occurs now, and uses up the event that
    /// triggered it.
    pub(super) fn occurs(&mut self, run: RunView<'_>) -> Option<Values> {
        if self.due? > run.elapsed {
            return None;
        }

        let event = conditions::take_event(&self.trigger, &mut self.occurrences, run);
        let is_state = event.is_none();
        let values = event.or_else(|| conditions::check(&self.trigger, run));

        // An event is used up, but a state lasts, so it counts only at the moment at which it
        // begins.
        let held_before = self.still_holds;
        self.still_holds = is_state && values.is_some();
        if held_before {
            return None;
        }

        if values.is_some() && !self.trigger.repeat {
            self.due = None;
        }
        values
    }

    /// Returns the values for the note of a `what_if` entry, if it occurs now and its claims hold.
    /// If a claim is false, the entry keeps waiting, unless its trigger is a fixed time, which
    /// doesn't come again.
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
