//! The figures of a [`Propagation`], all of which count overdue items.
//!
//! The times to the milestones come from running totals. The other figures visit the overdue
//! traces, of which a working network has next to none.

use super::Propagation;
use super::totals::Milestone;
use super::trace::Trace;
use crate::measure::cases::{Cases, Estimate};
use crate::measure::formulas::ratio;
use crate::measure::waits::{Waits, WaitsSoFar};
use rumormill_node::proto::Time;
use std::time::Duration;

impl Propagation {
    /// Returns the times that items take to reach 50, 95 or 100 percent of the nodes.
    pub(crate) fn waits(&self, percent: u8) -> WaitsSoFar<'_> {
        let mut milestones = self.totals.milestones.iter();
        let milestone = milestones.find(|milestone| milestone.percent == u64::from(percent));
        milestone.map_or_else(WaitsSoFar::default, |milestone| self.waits_at(milestone))
    }

    fn waits_at<'a>(&self, milestone: &'a Milestone) -> WaitsSoFar<'a> {
        milestone.waits.so_far(self.now, self.totals.patience(milestone.percent))
    }

    /// Returns the median time that an item takes to reach 50, 95 or 100 percent of the nodes.
    pub(crate) fn median(&self, percent: u8) -> Option<Estimate<Duration>> {
        self.waits(percent).median()
    }

    /// Returns the percentage of each milestone, with the median time that an item takes to it.
    pub(in crate::measure) fn curve(&self) -> impl Iterator<Item = (u64, Estimate<Duration>)> {
        let milestones = self.totals.milestones.iter();
        milestones
            .filter_map(|milestone| Some((milestone.percent, self.waits_at(milestone).median()?)))
    }

    /// Returns the number of items that have reached 95% of their audience, timed or not.
    pub(crate) const fn reached_95_percent(&self) -> u64 {
        self.totals.reached_95_percent
    }

    /// Returns a number that changes whenever an item begins or ends its wait for a milestone.
    pub(in crate::measure) const fn revision(&self) -> u64 {
        self.totals.revision
    }

    /// Returns the median number of hops that an item takes to its most distant node. An overdue
    /// item counts with the hops that it has taken so far.
    pub(crate) fn median_hops(&self) -> Option<Estimate<u64>> {
        let completed = self.totals.hops.clone();
        let mut overdue = self.totals.abandoned_hops.clone();
        for trace in self.overdue_traces() {
            *overdue.entry(trace.max_hops).or_default() += 1;
        }

        let cases = Cases::new(completed.values().sum(), overdue.values().sum());
        let widen = |(hops, count): (u8, u64)| (u64::from(hops), count);
        Estimate::percentile(
            50,
            cases,
            completed.into_iter().map(widen),
            overdue.into_iter().map(widen),
        )
    }

    /// Returns the times from a block's creation to its arrival at each other node: first for all
    /// nodes, and then for each region.
    pub(crate) fn arrivals(&self) -> Vec<WaitsSoFar<'_>> {
        let mut tables: Vec<_> = self.totals.arrivals.iter().map(Waits::ended).collect();
        for trace in self.overdue_traces() {
            for &(node, delay) in &trace.held_back {
                for table in self.totals.tables_of(node) {
                    tables[table].completed.to_mut().add(delay);
                }
            }
            for table in trace.waiting_nodes().flat_map(|node| self.totals.tables_of(node)) {
                tables[table].overdue.add(self.now.since(trace.created));
            }
        }
        tables
    }

    /// Returns the share of its audience that an item has reached, on average. Items that are still
    /// spreading at the normal pace count only if there are no others.
    pub(crate) fn coverage(&self) -> Option<f64> {
        self.coverage_with(&mut self.overdue_traces())
            .or_else(|| self.coverage_with(&mut self.open_traces()))
    }

    /// Returns the [coverage](Self::coverage) at `now` if every item counts that has taken longer
    /// than the median, although it isn't overdue yet.
    pub(in crate::measure) fn strict_coverage(&self, now: Time) -> Option<f64> {
        let usual = self.totals.milestones.last()?.waits.ended().median();
        let is_late =
            |trace: &&Trace| usual.is_none_or(|usual| now.since(trace.created) >= usual.value);
        self.coverage_with(&mut self.open_traces().take_while(is_late))
    }

    /// Returns whether any timed item has yet to reach some node.
    pub(in crate::measure) fn is_spreading(&self) -> bool {
        self.open_traces().any(Trace::is_awaited)
    }

    fn coverage_with(&self, traces: &mut dyn Iterator<Item = &Trace>) -> Option<f64> {
        let mut covered = self.totals.covered;
        let mut audience = self.totals.audience;
        for trace in traces {
            covered += trace.reached;
            audience += trace.audience;
        }
        ratio(covered, audience)
    }

    /// Iterates over the traces of the items that some node still lacks, oldest first.
    fn open_traces(&self) -> impl Iterator<Item = &Trace> {
        self.by_age.iter().filter_map(|(_, key)| self.traces.get(key))
    }

    /// Iterates over the traces of the items that should have reached all nodes by now.
    fn overdue_traces(&self) -> impl Iterator<Item = &Trace> {
        let patience = self.totals.patience(100);
        self.open_traces()
            .take_while(move |trace| self.now.since(trace.created) > patience)
            .filter(|trace| trace.is_awaited())
    }
}
