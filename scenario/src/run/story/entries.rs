//! The entries of a timeline that wait for something, and how they wait for each other.
//!
//! Only the entries that can occur now are looked at, so a long timeline doesn't slow down each of
//! its steps.

use super::RunView;
use super::entry::Entry;
use crate::preset::{Trigger, When};
use rumormill_node::proto::NodeEvent;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(super) struct Entries {
    pub all: Vec<Entry>,
    /// The positions of the entries that can occur now, or whose event can. Some may have occurred
    /// or expired since they were added.
    armed: BTreeSet<usize>,
    /// The times and positions of the entries that wait only for a time that hasn't come.
    timers: BTreeSet<(Duration, usize)>,
    /// For each name, the positions of the entries that have it in `after` or `before`.
    dependents: BTreeMap<String, Vec<usize>>,
    /// Whether entries with a fault have to wait, because no fault may begin.
    pub holds_faults: bool,
}

impl Entries {
    pub(super) fn new(triggers: &[Trigger]) -> Self {
        let mut entries = Self {
            all: Entry::all(triggers),
            armed: BTreeSet::new(),
            timers: BTreeSet::new(),
            dependents: BTreeMap::new(),
            holds_faults: false,
        };
        for (position, trigger) in triggers.iter().enumerate() {
            for name in trigger.after.iter().chain(&trigger.before) {
                entries.dependents.entry(name.clone()).or_default().push(position);
            }
            entries.arm(position);
        }
        entries
    }

    fn arm(&mut self, position: usize) {
        let entry = &self.all[position];
        let Some(due) = entry.due else { return };
        // An alternative is always looked at, because it is disarmed when its storyline is left.
        if entry.trigger.when == When::Time && entry.replaces.is_none() {
            self.timers.insert((due, position));
        } else {
            self.armed.insert(position);
        }
    }

    fn is_held(&self, entry: &Entry) -> bool {
        self.holds_faults && entry.trigger.fault.is_some()
    }

    /// Returns the run time of the next entry that waits only for a time.
    pub(super) fn next_due(&self) -> Option<Duration> {
        let armed = self.armed.iter().map(|position| &self.all[*position]);
        let times = armed
            .filter(|entry| entry.trigger.when == When::Time && !self.is_held(entry))
            .filter_map(|entry| entry.due);
        times.chain(self.timers.first().map(|(due, _)| *due)).min()
    }

    pub(super) fn on_event(&mut self, event: &NodeEvent, run: RunView<'_>) {
        for position in &self.armed {
            self.all[*position].on_event(event, run);
        }
    }

    /// Returns the positions of the entries that may occur at `now`, in the order of the timeline.
    pub(super) fn candidates(&mut self, now: Duration) -> Vec<usize> {
        while let Some(&(due, position)) = self.timers.first()
            && due <= now
        {
            self.timers.pop_first();
            self.armed.insert(position);
        }
        self.armed.retain(|position| self.all[*position].due.is_some());
        self.armed.iter().copied().filter(|position| !self.is_held(&self.all[*position])).collect()
    }

    /// Records that the entry at `position` has occurred, which arms or expires those that depend
    /// on it. Returns whether this is its first time.
    pub(super) fn on_occurred(&mut self, position: usize, now: Duration) -> bool {
        if std::mem::replace(&mut self.all[position].has_occurred, true) {
            return false;
        }

        let Some(name) = self.all[position].trigger.name.clone() else { return true };
        for dependent in self.dependents.remove(&name).unwrap_or_default() {
            let entry = &mut self.all[dependent];
            if let Some(due) = entry.due {
                self.timers.remove(&(due, dependent));
            }
            entry.on_other_entry(&name, now);
            self.arm(dependent);
        }
        true
    }

    /// Returns the entries with a one-time fault that haven't occurred. It leaves out those that
    /// `before` has voided, and those that come after a voided one.
    pub(super) fn unplayed_faults(&self) -> impl Iterator<Item = &Entry> {
        let mut voided = BTreeSet::new();
        let mut open: Vec<usize> = (0..self.all.len())
            .filter(|position| self.all[*position].has_expired && !self.all[*position].has_occurred)
            .collect();
        while let Some(position) = open.pop() {
            if !voided.insert(position) {
                continue;
            }
            let trigger = &self.all[position].trigger;
            let dependents = trigger.name.as_ref().and_then(|name| self.dependents.get(name));
            let followers = dependents.into_iter().flatten();
            open.extend(followers.filter(|other| self.all[**other].trigger.follows(trigger)));
        }

        let remaining = self.all.iter().enumerate();
        remaining
            .filter(move |(position, _)| !voided.contains(position))
            .map(|(_, entry)| entry)
            .filter(|entry| {
                entry.trigger.fault.is_some() && !entry.trigger.repeat && !entry.has_occurred
            })
    }
}
