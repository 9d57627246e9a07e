//! The statistics to which the traces add as they pass their milestones.

use super::trace::Trace;
use crate::measure::waits::{DEFAULT_PATIENCE, Waits};
use rumormill_node::proto::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// The percentage of its audience at which an item counts as having arrived.
pub(super) const ALMOST_ALL: u64 = 95;

#[derive(Clone)]
pub(super) struct Milestone {
    pub percent: u64,
    pub waits: Waits,
}

/// How the wait for a milestone ends.
#[derive(Clone, Copy)]
enum End {
    Reached(Duration),
    /// The item was overdue, and is no longer followed.
    Abandoned(Duration),
    /// The wait says nothing about the network, because it was cut short before it was overdue.
    Void,
}

#[derive(Default)]
pub(super) struct Totals {
    /// The milestones in ascending order. The last one is 100%.
    pub milestones: Vec<Milestone>,
    pub reached_95_percent: u64,
    /// How many items took each number of hops to their most distant node.
    pub hops: BTreeMap<u8, u64>,
    /// How many abandoned items had taken each number of hops.
    pub abandoned_hops: BTreeMap<u8, u64>,
    /// The times from a block's creation to its arrival at each other node: first for all nodes,
    /// and then for each region. Empty for other items.
    pub arrivals: Vec<Waits>,
    /// The region of each node as its position in `arrivals`; 0 for none.
    pub regions: Vec<usize>,
    /// The number of nodes that should have received an item and are no longer followed, summed
    /// over all items.
    pub audience: u64,
    /// The number of the nodes in `audience` that did receive their item.
    pub covered: u64,
    /// A counter that rises whenever a wait for a milestone begins or ends.
    pub revision: u64,
}

impl Totals {
    pub(super) fn new(percentages: impl Iterator<Item = u64>, regions: Vec<usize>) -> Self {
        let milestones = percentages.map(|percent| Milestone { percent, waits: Waits::default() });
        let tables = regions.iter().max().map_or(0, |last| last + 1);
        Self {
            milestones: milestones.collect(),
            arrivals: vec![Waits::default(); tables],
            regions,
            ..Self::default()
        }
    }

    /// Returns the time after which an item that hasn't reached `percent` of its audience is
    /// overdue. If no item has got that far, the pace is that to the highest milestone below.
    pub(super) fn patience(&self, percent: u64) -> Duration {
        let lower = self.milestones.iter().rev().filter(|milestone| milestone.percent <= percent);
        lower
            .map(|milestone| &milestone.waits)
            .find_map(Waits::patience)
            .unwrap_or(DEFAULT_PATIENCE)
    }

    /// Returns the [patience](Self::patience) for each milestone.
    pub(super) fn patiences(&self) -> Vec<Duration> {
        self.milestones.iter().map(|milestone| self.patience(milestone.percent)).collect()
    }

    /// Returns the percentage of an item's next milestone, or `None` if it has passed them all.
    pub(super) fn next_milestone(&self, trace: &Trace) -> Option<u64> {
        self.milestones.get(trace.milestones).map(|milestone| milestone.percent)
    }

    /// Returns the positions in `arrivals` at which a node counts.
    pub(super) fn tables_of(&self, node: u32) -> impl Iterator<Item = usize> + use<> {
        let region = self.regions.get(node as usize).copied().filter(|region| *region > 0);
        (0..self.arrivals.len().min(1)).chain(region)
    }

    /// Opens the waits for an item's remaining milestones, if it is awaited.
    pub(super) fn open(&mut self, trace: &Trace) {
        self.revision += 1;
        if trace.is_awaited() {
            for milestone in &mut self.milestones[trace.milestones..] {
                milestone.waits.open(trace.created);
            }
        }
    }

    /// Applies a change that can decide whether an item is awaited.
    pub(super) fn reclassify(&mut self, trace: &mut Trace, change: impl FnOnce(&mut Trace)) {
        if trace.is_awaited() {
            for milestone in &mut self.milestones[trace.milestones..] {
                milestone.waits.close(trace.created);
            }
        }
        change(trace);
        self.open(trace);
    }

    /// Counts an item's arrival at a node of its audience.
    pub(super) fn on_arrival(&mut self, trace: &mut Trace, node: u32, delay: Duration) {
        while self.is_at_milestone(trace) {
            self.pass(trace, End::Reached(delay));
        }

        if trace.is_timed && !self.arrivals.is_empty() {
            trace.held_back.push((node, delay));
            if self.next_milestone(trace).is_none_or(|percent| percent > ALMOST_ALL) {
                self.count_held_back(trace);
            }
        }
    }

    /// Removes a node from an item's audience. If the item was overdue there, that stays on record.
    pub(super) fn on_leave(
        &mut self,
        trace: &mut Trace,
        node: u32,
        at: Time,
        patience: &[Duration],
    ) {
        let Some(had_item) = trace.remove(node) else { return };
        let wait = at.since(trace.created);
        if had_item {
            self.audience += 1;
            self.covered += 1;
        } else if trace.is_awaited() && patience.last().is_some_and(|patience| wait > *patience) {
            self.audience += 1;
            self.abandon_arrival(node, wait);
        }

        while self.is_at_milestone(trace) {
            let end = if wait > patience[trace.milestones] {
                End::Abandoned(wait)
            } else {
                trace.last_arrival.map_or(End::Void, End::Reached)
            };
            self.pass(trace, end);
        }
    }

    /// Stops following an item that hasn't reached its whole audience.
    pub(super) fn abandon(&mut self, trace: &mut Trace, at: Time) {
        let wait = at.since(trace.created);
        if trace.is_awaited() && wait > self.patience(100) {
            for node in trace.waiting_nodes() {
                self.abandon_arrival(node, wait);
            }
        }

        while let Some(percent) = self.next_milestone(trace) {
            let is_overdue = wait > self.patience(percent);
            self.pass(trace, if is_overdue { End::Abandoned(wait) } else { End::Void });
        }
    }

    /// Adds the rest of a trace that has ended to the totals.
    pub(super) fn finish(&mut self, mut trace: Trace) {
        self.audience += trace.audience;
        self.covered += trace.reached;
        if trace.is_awaited() {
            self.count_held_back(&mut trace);
        }
    }

    fn is_at_milestone(&self, trace: &Trace) -> bool {
        self.next_milestone(trace).is_some_and(|percent| trace.has_reached(percent))
    }

    /// Ends an item's wait for its next milestone.
    fn pass(&mut self, trace: &mut Trace, end: End) {
        let Milestone { percent, waits } = &mut self.milestones[trace.milestones];
        trace.milestones += 1;
        self.revision += 1;
        self.reached_95_percent +=
            u64::from(*percent == ALMOST_ALL && matches!(end, End::Reached(_)));
        if trace.is_awaited() {
            waits.close(trace.created);
        }

        let hops = match end {
            End::Reached(wait) if trace.is_timed => {
                waits.add_completed(wait);
                &mut self.hops
            }
            End::Abandoned(wait) if trace.is_awaited() => {
                waits.add_abandoned(wait);
                &mut self.abandoned_hops
            }
            _ => return,
        };
        if *percent == 100 {
            *hops.entry(trace.max_hops).or_default() += 1;
        }
    }

    fn count_held_back(&mut self, trace: &mut Trace) {
        for (node, delay) in std::mem::take(&mut trace.held_back) {
            for table in self.tables_of(node) {
                self.arrivals[table].add_completed(delay);
            }
        }
    }

    fn abandon_arrival(&mut self, node: u32, wait: Duration) {
        for table in self.tables_of(node) {
            self.arrivals[table].add_abandoned(wait);
        }
    }
}
