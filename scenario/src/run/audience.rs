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
/// Real time between progress messages without a dashboard.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct Audience {
    pub listener: Arc<dyn RunListener>,
    /// Collects the run's failures for its report, from the events that are published.
    pub failures: Failures,
    last_progress: Instant,
    /// The fault or change that an undo would take back, as last published to the listener.
    next_undo: Option<EntryId>,
    /// Whether automatic payments are on, as last published to the listener.
    sends_payments: bool,
}

impl Audience {
    pub(super) fn new(listener: Arc<dyn RunListener>, failures: Failures) -> Self {
        Self {
            listener,
            failures,
            last_progress: Instant::now(),
            next_undo: None,
            sends_payments: false,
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

    pub(super) fn publish_faults(&self, cluster: &mut Cluster<'_>) {
        self.publish_faults_with(cluster, TIMELINE_EXCERPT);
    }

    pub(super) fn publish_whole_timeline(&self, cluster: &mut Cluster<'_>) {
        self.publish_faults_with(cluster, usize::MAX);
    }

    /// Publishes the faults and links, with an excerpt of this many entries of the timeline.
    fn publish_faults_with(&self, cluster: &mut Cluster<'_>, entries: usize) {
        if !self.listener.follows_faults() {
            return;
        }
        let now = cluster.now();
        let has_changed_links = std::mem::take(&mut cluster.faults.has_changed_links);
        let faults = &cluster.faults;

        self.publish(now, RunEvent::Faults { faults: faults.faults() });
        if has_changed_links {
            self.publish(now, RunEvent::Cuts { pairs: faults.cut_links().into_iter().collect() });
        }
        self.publish(
            now,
            RunEvent::Timeline { lines: faults.timeline_excerpt(cluster.elapsed(), entries) },
        );
        if has_changed_links {
            self.publish(now, RunEvent::Links { links: faults.link_lines() });
        }
    }
}
