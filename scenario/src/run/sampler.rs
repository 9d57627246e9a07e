//! Reads what no event reports by itself: the nodes' counters, and the memory of the process.
//!
//! Reading slows a simulation down, so it happens only as often as somebody needs it.

use super::cluster::Cluster;
use super::settings::{Readers, RunSettings};
use crate::catalogue::Figure;
use crate::measure::resident_memory;
use crate::preset::Plan;
use rumormill_node::proto::{Counters, Event};
use std::collections::BTreeSet;
use std::time::Duration;
use web_time::Instant;

/// The interval between readings of the nodes' traffic counters, in run time.
const TRAFFIC_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest interval between readings of the nodes' statistics, in run time.
const STATISTICS_INTERVAL: Duration = Duration::from_secs(10);
/// Real time between readings of the process's memory.
const MEMORY_INTERVAL: Duration = Duration::from_millis(500);
/// How long the end of a run waits for the counters of nodes on sockets.
const FINAL_READING_TIMEOUT: Duration = Duration::from_secs(1);
/// The least number of points in the charts of a long run, and also the most log lines with one
/// node's statistics.
const CHART_POINTS: u32 = 200;
/// The most lines with statistics in the log of a simulation, unless the simulation has more nodes
/// than this. More would bury all other lines.
const STATISTICS_LINES: u32 = 2_000;

pub(super) struct Sampler {
    /// The timer for reading [`Counters::Traffic`], or `None` if nobody needs regular readings.
    traffic: Option<Interval>,
    /// The timer for reading [`Counters::Statistics`], or `None` if nobody reads them.
    statistics: Option<Interval>,
    /// The timer that selects which readings of the traffic become points of the charts.
    chart: Interval,
    /// Whether an expectation depends on traffic.
    expects_traffic: bool,
    /// When the memory usage was last read, or `None` if neither a report nor an expectation needs
    /// it.
    memory_read: Option<Instant>,
}

impl Sampler {
    pub(super) fn new(plan: &Plan, settings: &RunSettings, cluster: &Cluster<'_>) -> Self {
        let Readers { observers, lines, charts } = settings.readers;
        let duration = settings.duration.unwrap_or_default();
        // Outside a simulation the counters are always read, because real time passes slowly
        // enough.
        let is_watched = observers || !cluster.is_simulation();

        let is_continuous = is_watched || plan.counts_traffic();
        let chart = if is_continuous {
            TRAFFIC_INTERVAL
        } else {
            TRAFFIC_INTERVAL.max(duration / CHART_POINTS)
        };
        let traffic = if is_continuous || cluster.story.needs_readings() {
            Some(TRAFFIC_INTERVAL)
        } else {
            charts.then_some(chart)
        };

        let lines_per_node = (STATISTICS_LINES / plan.count.max(1)).clamp(1, CHART_POINTS);
        let statistics = if is_watched {
            STATISTICS_INTERVAL
        } else {
            STATISTICS_INTERVAL.max(duration / lines_per_node)
        };

        let expects_memory =
            plan.expectations.iter().any(|expectation| expectation.what == Figure::Memory.into());
        Self {
            traffic: traffic.map(Interval::new),
            statistics: (observers || lines).then(|| Interval::new(statistics)),
            chart: Interval::new(chart),
            expects_traffic: plan.counts_traffic(),
            memory_read: (settings.reports_memory || expects_memory).then(Instant::now),
        }
    }

    /// Takes the regular readings that are due.
    pub(super) fn sample(&mut self, cluster: &mut Cluster<'_>, now: Duration) {
        if self.traffic.as_mut().is_some_and(|traffic| traffic.fire(now)) {
            cluster.read(Counters::Traffic);
            cluster.checker.on_reading(now);
            if self.chart.fire(now) {
                cluster.checker.sample(now);
            }
        }

        if self.statistics.as_mut().is_some_and(|statistics| statistics.fire(now)) {
            cluster.read(Counters::Statistics);
        }
    }

    /// Reads the nodes' traffic counters early, if a deadline or a note at this moment may depend
    /// on them.
    pub(super) fn refresh(&self, cluster: &mut Cluster<'_>, now: Duration) {
        // On a stage, a reading that is due comes before the note, so that the note and the metric
        // beside it agree.
        let is_on_stage = cluster.story.staging.is_some()
            && self.traffic.as_ref().is_some_and(|traffic| traffic.next <= now);
        let ends_warm_up = cluster.checker.measure_from().is_some_and(|from| from <= now);
        if self.expects_traffic || is_on_stage || ends_warm_up {
            cluster.read(Counters::Traffic);
        }
    }

    /// Takes a final reading of memory and traffic, so that the totals and charts are complete.
    pub(super) fn complete(&mut self, cluster: &mut Cluster<'_>, now: Duration) {
        self.read_memory(cluster);
        cluster.read(Counters::Traffic);
        cluster.checker.sample(now);
    }

    pub(super) fn read_memory_if_due(&mut self, cluster: &mut Cluster<'_>) {
        if self.memory_read.is_some_and(|last| last.elapsed() >= MEMORY_INTERVAL) {
            self.read_memory(cluster);
        }
    }

    /// Reads the resident memory of this process and of the nodes' child processes, if a report or
    /// an expectation needs it.
    pub(super) fn read_memory(&mut self, cluster: &mut Cluster<'_>) {
        let Some(last) = &mut self.memory_read else { return };
        *last = Instant::now();
        if let Some(memory) = resident_memory("self") {
            cluster.checker.set_memory(memory.saturating_add(cluster.backend.memory()));
        }
    }
}

/// Waits for the final traffic counters, which nodes on sockets report asynchronously. Other events
/// are dropped: the run has ended.
pub(super) fn await_traffic(cluster: &mut Cluster<'_>) {
    let running = cluster.checker.facts().running_tips().map(|(node, ..)| node);
    let mut awaited: BTreeSet<_> =
        running.filter(|node| cluster.faults.is_responsive(*node)).collect();
    for node in &awaited {
        cluster.backend.read(*node, Counters::Traffic);
    }

    let deadline = Instant::now() + FINAL_READING_TIMEOUT;
    while !awaited.is_empty()
        && let Some(wait) = deadline.checked_duration_since(Instant::now())
        && let Some(event) = cluster.await_event(wait)
    {
        if let Event::TrafficStats { .. } = event.event {
            awaited.remove(&event.node);
            cluster.checker.on_event(&event);
        }
    }
}

/// A periodic timer in run time.
pub(super) struct Interval {
    period: Duration,
    pub next: Duration,
}

impl Interval {
    pub(super) const fn new(period: Duration) -> Self {
        Self { period, next: period }
    }

    /// Returns whether the timer is due, and if so sets it again for one period later.
    pub(super) fn fire(&mut self, now: Duration) -> bool {
        let is_due = self.next <= now;
        if is_due {
            self.next = now + self.period;
        }
        is_due
    }
}
