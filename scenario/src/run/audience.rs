//! Publishes to a run's listeners what the events of its nodes don't say: faults, expectations,
//! failures and progress.

use super::cluster::Cluster;
use super::failures::Failures;
use super::judge::Judge;
use super::listener::RunListener;
use crate::state::RunEvent;
use crate::state::control::{EntryId, HostReport};
use crate::state::model::RunFailure;
use rumormill_node::proto::Time;
use std::sync::Arc;
use std::time::Duration;
use web_time::Instant;

/// The most entries of a long timeline that are published with each fault: a screenful before the
/// present and one after it.
const TIMELINE_EXCERPT: usize = 60;
/// The most entries of a timeline that are published at the start and the end of a run. A replay
/// would have to skip a much longer line.
const LONG_TIMELINE_EXCERPT: usize = 5_000;
/// The length up to which the list of faults or links is published whole at every change.
const SHORT_LIST: usize = 16;
/// The number of times that a list of any length is published whole. Readers of all but the
/// busiest runs then needn't keep track of changes.
const WHOLE_UPDATES: usize = 100;
/// The most changes to a list that are published on their own. A replay reads only whole lists in
/// pieces, so any other line has to be small.
const MOST_CHANGES: usize = 1_000;
/// Real time between progress messages without a dashboard.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Decides whether to publish a whole list, or only its changes. The whole list is repeated once it
/// has had as many changes as it has items, so that the cost of a change doesn't grow with the
/// list, and a late subscriber has few changes to catch up on.
#[derive(Default)]
struct ListUpdates {
    /// The number of changes since the whole list was last published.
    changes: usize,
    /// The number of times that the list was published, in any way.
    updates: usize,
}

impl ListUpdates {
    /// Counts `new` changes to a list of this `length`. Returns whether to publish all of it.
    fn is_whole_due(&mut self, new: usize, length: usize) -> bool {
        self.updates += 1;
        self.changes += new;

        let is_cheap = length <= SHORT_LIST || self.updates <= WHOLE_UPDATES;
        let is_due = is_cheap || self.changes >= length || new > MOST_CHANGES;
        if is_due {
            self.changes = 0;
        }
        is_due
    }
}

pub(super) struct Audience {
    pub listener: Arc<dyn RunListener>,
    /// Collects the run's failures for its report, from the events that are published.
    pub failures: Failures,
    last_progress: Instant,
    /// The fault or change that an undo would take back, as last published to the listener.
    next_undo: Option<EntryId>,
    /// Whether automatic payments are on, as last published to the listener.
    sends_payments: bool,
    fault_updates: ListUpdates,
    link_updates: ListUpdates,
}

impl Audience {
    pub(super) fn new(listener: Arc<dyn RunListener>, failures: Failures) -> Self {
        Self {
            listener,
            failures,
            last_progress: Instant::now(),
            next_undo: None,
            sends_payments: false,
            fault_updates: ListUpdates::default(),
            link_updates: ListUpdates::default(),
        }
    }

    /// Returns whether anybody can see the stage and the expectations, now or in a replay.
    pub(super) fn follows_state(&self) -> bool {
        self.listener.follows_expectations()
    }

    pub(super) fn publish(&self, at: Time, control: RunEvent) {
        self.failures.apply(at, &control);
        self.listener.control(at, control);
    }

    pub(super) fn publish_failure(&mut self, at: Time, failure: RunFailure) {
        self.publish(at, RunEvent::Failure { failure: failure.clone() });
        self.failures.add(failure, at);
    }

    pub(super) fn publish_expectations(&self, cluster: &Cluster<'_>, judge: &Judge) {
        if self.follows_state() {
            self.publish(
                cluster.now(),
                RunEvent::Expectations { lines: judge.expectations(&cluster.checker) },
            );
        }
    }

    /// Tells the listener the run's time, and now and then its progress. `lag` is how far the run
    /// is behind its own clock.
    pub(super) fn publish_progress(&mut self, cluster: &Cluster<'_>, judge: &Judge, lag: Duration) {
        self.listener.set_time(cluster.now(), lag);
        if self.last_progress.elapsed() >= PROGRESS_INTERVAL {
            self.last_progress = Instant::now();
            self.listener.progress(&judge.outcome_so_far(cluster), judge.planned_end());
        }
    }

    /// Publishes whether automatic payments are on, and what the next undo would take back, if
    /// either has changed. The list of faults doesn't show these.
    pub(super) fn publish_changes(&mut self, cluster: &Cluster<'_>) {
        if !self.listener.follows_faults() {
            return;
        }

        let faults = &cluster.faults;
        if self.sends_payments != faults.sends_payments() {
            self.sends_payments = faults.sends_payments();
            self.publish(cluster.now(), RunEvent::SamplePayments { is_on: self.sends_payments });
        }
        if self.next_undo != faults.next_undo_id() {
            self.next_undo = faults.next_undo_id();
            self.listener.report(HostReport::NextUndo(faults.next_undo()));
        }
    }

    pub(super) fn publish_faults(&mut self, cluster: &mut Cluster<'_>) {
        self.publish_faults_with(cluster, TIMELINE_EXCERPT);
    }

    pub(super) fn publish_long_timeline(&mut self, cluster: &mut Cluster<'_>) {
        self.publish_faults_with(cluster, LONG_TIMELINE_EXCERPT);
    }

    /// Publishes the faults and links, with an excerpt of this many entries of the timeline.
    fn publish_faults_with(&mut self, cluster: &mut Cluster<'_>, entries: usize) {
        if !self.listener.follows_faults() {
            return;
        }

        self.publish_active_faults(cluster);
        self.publish_links(cluster);
        let lines = cluster.faults.timeline_excerpt(cluster.elapsed(), entries);
        self.publish(cluster.now(), RunEvent::Timeline { lines });
    }

    fn publish_active_faults(&mut self, cluster: &mut Cluster<'_>) {
        let (faults, ended) = cluster.faults.take_changed_faults();
        let changes = faults.len() + ended.len();
        if self.fault_updates.is_whole_due(changes, cluster.faults.fault_count()) {
            self.publish(cluster.now(), RunEvent::Faults { faults: cluster.faults.faults() });
        } else if changes > 0 {
            self.publish(cluster.now(), RunEvent::FaultChanges { faults, ended });
        }
    }

    fn publish_links(&mut self, cluster: &mut Cluster<'_>) {
        let changed = cluster.faults.take_changed_links();
        if changed.is_empty() {
            return;
        }

        let now = cluster.now();
        let faults = &cluster.faults;
        if self.link_updates.is_whole_due(changed.len(), faults.link_count()) {
            self.publish(
                now,
                RunEvent::Cuts { pairs: faults.cut_links().iter().copied().collect() },
            );
            self.publish(now, RunEvent::Links { links: faults.link_lines() });
        } else {
            let links = changed.into_iter().map(|pair| faults.link_line(pair)).collect();
            self.publish(now, RunEvent::LinkChanges { links });
        }
    }
}
