//! The checks of a run, and the facts that each of them reads.
//!
//! Only the *active* checks get events: those that are undecided, and don't wait for their entry.
//! While a step counts from its entry, a second set of facts is kept from there on, so that every
//! figure has the same formula in a window as in the whole run.
//!
//! A step begins to count just before its entry, so that it sees the payment or the rumor that the
//! entry starts. Its window opens just after, so that it never judges the state before the fault.

use super::check::Check;
use crate::measure::RunFacts;
use crate::preset::Plan;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub(super) struct Checks {
    /// A check for each expectation, in the order of the preset.
    pub all: Vec<Check>,
    /// The positions of the active checks.
    active: Vec<usize>,
    /// The positions of the steps that wait for each entry.
    waiting: BTreeMap<String, Vec<usize>>,
    /// The entries from which their steps don't count yet.
    uncounted: BTreeSet<String>,
    /// The facts of the whole run.
    pub facts: RunFacts,
    /// The facts since each entry from which an active step counts.
    since_entry: BTreeMap<String, RunFacts>,
}

impl Checks {
    pub(super) fn new(plan: &Plan, facts: RunFacts) -> Self {
        let checks = plan.expectations.iter().map(|expected| Check::new(expected, plan, &facts));
        let all: Vec<_> = checks.collect();

        let mut active = Vec::new();
        let mut waiting: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (position, check) in all.iter().enumerate() {
            if check.needs_all_events() {
                active.push(position);
            }
            if let Some(entry) = &check.expectation().after {
                waiting.entry(entry.clone()).or_default().push(position);
            }
        }
        let uncounted = waiting.keys().cloned().collect();
        Self { all, active, waiting, uncounted, facts, since_entry: BTreeMap::new() }
    }

    /// Applies a change to the facts of the whole run and to those of each window. Returns its
    /// result for the whole run.
    pub(super) fn change_facts<T>(&mut self, change: impl Fn(&mut RunFacts) -> T) -> T {
        for facts in self.since_entry.values_mut() {
            change(facts);
        }
        change(&mut self.facts)
    }

    /// Calls `update` for each active check with its facts, and retires those that it decides.
    pub(super) fn update(&mut self, mut update: impl FnMut(&mut Check, &RunFacts)) {
        let Self { all, active, facts, since_entry, .. } = self;
        let before = active.len();
        active.retain(|position| {
            let check = &mut all[*position];
            update(check, facts_of(check, facts, since_entry));
            check.decision().is_none()
        });

        if active.len() < before {
            self.drop_unread_facts();
        }
    }

    fn drop_unread_facts(&mut self) {
        let Self { all, active, since_entry, .. } = self;
        since_entry.retain(|entry, _| {
            active.iter().any(|position| all[*position].counted_from() == Some(entry))
        });
    }

    /// Returns whether any step waits for an entry.
    pub(super) fn waits_for(&self, entry: &str) -> bool {
        self.waiting.contains_key(entry)
    }

    /// Iterates over the steps that have yet to count from an entry.
    pub(super) fn uncounted_steps(&self, entry: &str) -> impl Iterator<Item = &Check> {
        let positions = self.waiting.get(entry).filter(|_| self.uncounted.contains(entry));
        positions.into_iter().flatten().map(|position| &self.all[*position])
    }

    /// Has the steps that wait for an entry count from its time `at`, unless they do already.
    pub(super) fn count_from(&mut self, entry: &str, at: Duration) {
        if self.uncounted_steps(entry).any(|check| check.counted_from().is_some()) {
            self.since_entry.insert(entry.to_owned(), self.facts.counted_from(at));
        }
        if self.uncounted.remove(entry) {
            let steps = self.waiting.get(entry).into_iter().flatten();
            self.active.extend(steps.filter(|position| !self.all[**position].needs_all_events()));
        }
    }

    /// Opens the windows of the steps that wait for an entry, which has occurred at `now`. See
    /// [`Check::open`] for `owed_payments`.
    pub(super) fn open_steps(&mut self, entry: &str, now: Duration, owed_payments: u64) {
        self.count_from(entry, now);
        for position in self.waiting.remove(entry).unwrap_or_default() {
            let check = &mut self.all[position];
            check.open(now, owed_payments, facts_of(check, &self.facts, &self.since_entry));
        }
        self.active.retain(|position| self.all[*position].decision().is_none());
        self.drop_unread_facts();
    }

    /// Ends the run at `now`. `planned` is the duration of the preset.
    pub(super) fn finish(&mut self, now: Duration, planned: Option<Duration>) {
        for check in &mut self.all {
            check.finish(now, planned, facts_of(check, &self.facts, &self.since_entry));
        }
        self.waiting.clear();
        // An undecided step stays so, although a run may go on after its verdict.
        self.active.retain(|position| {
            let check = &self.all[*position];
            check.decision().is_none() && check.expectation().after.is_none()
        });
    }

    /// Returns when the next window of a step closes.
    pub(super) fn next_step_deadline(&self) -> Option<Duration> {
        self.active.iter().filter_map(|position| self.all[*position].step_deadline()).min()
    }

    /// Iterates over all checks, each with its facts.
    pub(super) fn with_facts(&self) -> impl Iterator<Item = (&Check, &RunFacts)> {
        self.all.iter().map(|check| (check, facts_of(check, &self.facts, &self.since_entry)))
    }
}

fn facts_of<'f>(
    check: &Check,
    of_run: &'f RunFacts,
    since_entry: &'f BTreeMap<String, RunFacts>,
) -> &'f RunFacts {
    check.counted_from().and_then(|entry| since_entry.get(entry)).unwrap_or(of_run)
}
