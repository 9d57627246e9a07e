//! The log of what the user has done in a run, and what a saved run still has ahead.

use super::FaultScheduler;
use crate::limits::{MAX_DURATION, MAX_MANUAL_ENTRIES};
use crate::preset::{Fault, ManualEntry};
use std::collections::BTreeSet;
use std::time::Duration;

#[derive(Default)]
pub(in crate::run) struct ManualLog {
    /// The actions and notes so far, in the order in which they took place.
    past: Vec<ManualEntry>,
    /// The manual entries of the preset. Each is logged anew when it is played.
    planned: Vec<ManualEntry>,
    /// The position in `planned` of the next entry to play.
    next: usize,
    /// Descriptions of the user's changes that the log lacks.
    omitted: BTreeSet<&'static str>,
}

impl ManualLog {
    pub(super) fn new(planned: Vec<ManualEntry>) -> Self {
        Self { planned, ..Self::default() }
    }

    /// Logs an entry, unless it is beyond the limits of a preset. Returns whether it was logged.
    pub(in crate::run) fn add(&mut self, entry: ManualEntry) -> bool {
        if entry.at() > MAX_DURATION {
            self.omit("the actions after the first 7 days");
            return false;
        }
        if self.past.len() >= MAX_MANUAL_ENTRIES {
            self.omit("the actions after the first 100,000");
            return false;
        }

        // On sockets, a payment is logged once its node has accepted it, which can be after later
        // actions.
        let position = self.past.partition_point(|earlier| earlier.at() <= entry.at());
        self.past.insert(position, entry);
        true
    }

    /// Records a change that no preset can express, so that saving the run names it.
    pub(in crate::run) fn omit(&mut self, what: &'static str) {
        self.omitted.insert(what);
    }

    pub(in crate::run) fn past(&self) -> &[ManualEntry] {
        &self.past
    }

    /// Returns the manual entries of the preset that haven't been played yet.
    pub(in crate::run) fn ahead(&self) -> &[ManualEntry] {
        &self.planned[self.next..]
    }

    pub(in crate::run) fn take_next(&mut self) -> Option<ManualEntry> {
        let entry = self.ahead().first()?.clone();
        self.next += 1;
        Some(entry)
    }

    pub(in crate::run) const fn omitted(&self) -> &BTreeSet<&'static str> {
        &self.omitted
    }
}

impl FaultScheduler {
    /// Returns when the last of the user's faults and attacks has ended or will end, if any does.
    /// An undecided double spend is given as much time as one with borrowed hash power.
    pub(in crate::run) fn last_manual_end(&self, now: Duration) -> Option<Duration> {
        let numbered =
            self.history.iter().filter(|fault| fault.is_manual && fault.number.is_some());
        let mut ends: Vec<Duration> = numbered.filter_map(|fault| fault.end).collect();

        for entry in self.in_force.iter().filter(|entry| entry.is_manual) {
            ends.extend(entry.until.or_else(|| self.race_end(entry.action()?, now)));
        }
        for entry in self.manual.ahead().iter().filter_map(ManualEntry::fault) {
            ends.extend(entry.end().or_else(|| self.race_end(&entry.fault.kind, entry.at)));
        }
        ends.into_iter().max()
    }

    fn race_end(&self, fault: &Fault, from: Duration) -> Option<Duration> {
        let Fault::DoubleSpend { attempt, .. } = *fault else { return None };
        Some(from.saturating_add(self.race_time(attempt)))
    }
}
