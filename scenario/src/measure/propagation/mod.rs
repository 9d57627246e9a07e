//! How long blocks, transactions or published messages take to reach the nodes, and over how many
//! hops.
//!
//! An *item* is any of those, and its *trace* follows it from node to node. Its *audience* is the
//! honest nodes that have been running since its creation. It passes a *milestone* when it has
//! reached a certain share of them, such as 95%, and until then it [waits](super::waits) for that
//! milestone. Only *timed* items enter the statistics, which leaves out the blocks of adversaries
//! and those in a race.
//!
//! `tracking` turns the events of a run into calls of [`Propagation`], and `figures` reads it.

mod figures;
mod mined_payments;
mod races;
#[cfg(test)]
mod tests;
mod totals;
mod trace;
mod tracking;

pub(super) use mined_payments::MinedPayments;

use races::Races;
use rumormill_node::chain::BlockId;
use rumormill_node::proto::Time;
use rumormill_node::util::id_prefix;
use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::time::Duration;
use totals::{ALMOST_ALL, Totals};
use trace::Trace;

/// The most items that are traced at once. A thousand transactions per second that never arrive
/// reach the limit after 16 s.
const MAX_TRACES: usize = 16_384;

/// The most arrivals that are kept of items whose creation hasn't been reported yet.
const MAX_EARLY_ARRIVALS: usize = 1_024;

/// The distance between the milestones of blocks in percent, which are the points of a report's
/// propagation curve.
const CURVE_STEP: usize = 5;

/// The creation of an item, or its arrival at a node.
#[derive(Clone, Copy)]
struct Sighting {
    id: [u8; 32],
    at: Time,
    node: u32,
    from: Option<u32>,
}

/// Statistics on how fast all blocks, all transactions or all published messages propagate.
#[derive(Default)]
pub struct Propagation {
    pub created: u64,
    /// The time up to which overdue items have waited.
    pub(super) now: Time,
    /// The traces of the items that some node still lacks, by the first eight bytes of their ids.
    /// Iteration goes through `by_age`, so the order of the hash map does not matter.
    traces: HashMap<u64, Trace>,
    by_age: BTreeSet<(Time, u64)>,
    /// The keys of the latest items, so that one that is submitted again counts once.
    known: HashSet<u64>,
    /// The keys in `known`, oldest first.
    known_order: VecDeque<u64>,
    /// The latest arrivals of unknown items. The events of different processes can overtake each
    /// other, and an arrival that got lost would make its item overdue.
    early_arrivals: VecDeque<Sighting>,
    races: Races,
    totals: Totals,
}

impl Propagation {
    /// Creates empty statistics for transactions or published messages.
    pub(super) fn of_messages() -> Self {
        let percentages = [50, ALMOST_ALL, 100].into_iter();
        Self { totals: Totals::new(percentages, Vec::new()), ..Self::default() }
    }

    /// Creates empty statistics for blocks. `regions` has the region of each node, counted from 1,
    /// or 0 for none.
    pub(super) fn of_blocks(regions: Vec<usize>) -> Self {
        let percentages = (0..=100).step_by(CURVE_STEP).skip(1);
        Self { totals: Totals::new(percentages, regions), ..Self::default() }
    }

    /// Ends the warm-up by discarding what was measured. Items that were created before do not
    /// count.
    pub(super) fn end_warm_up(&mut self) {
        *self = self.emptied();
    }

    /// Returns statistics of the same kind, for the items that are created from now on.
    pub(super) fn emptied(&self) -> Self {
        let percentages = self.totals.milestones.iter().map(|milestone| milestone.percent);
        let totals = Totals::new(percentages, self.totals.regions.clone());
        Self { now: self.now, races: self.races.clone(), totals, ..Self::default() }
    }

    /// Starts tracing an item. `audience` says of each node whether it is honest and running.
    /// Returns false if the item is known already.
    fn on_created(&mut self, origin: Sighting, audience: &[bool], is_timed: bool) -> bool {
        let key = id_prefix(&origin.id);
        if self.traces.contains_key(&key) || !self.known.insert(key) {
            return false;
        }

        self.created += 1;
        self.known_order.push_back(key);
        if self.known_order.len() > MAX_TRACES
            && let Some(oldest) = self.known_order.pop_front()
        {
            self.known.remove(&oldest);
        }

        let mut trace = Trace::new(origin.at, origin.node, audience);
        trace.is_timed = is_timed;
        if trace.reached == trace.audience {
            // There is nobody to reach, and so nothing to time.
            self.totals.finish(trace);
        } else if self.make_room(origin.at) {
            self.totals.open(&trace);
            self.by_age.insert((origin.at, key));
            self.traces.insert(key, trace);
            self.apply_early_arrivals(&origin.id);
        }
        true
    }

    /// Makes room for another trace, and returns whether there is any. The oldest trace isn't
    /// dropped before it's overdue, since that would leave out exactly the slow items. A burst is
    /// sampled instead.
    fn make_room(&mut self, now: Time) -> bool {
        if self.traces.len() < MAX_TRACES {
            return true;
        }

        let Some(&(_, key)) = self.by_age.first() else { return true };
        let oldest = &self.traces[&key];
        if oldest.is_awaited() && !self.is_overdue(oldest, now) {
            return false;
        }
        self.abandon(key, now);
        true
    }

    /// Returns whether an item is overdue at its next milestone.
    fn is_overdue(&self, trace: &Trace, now: Time) -> bool {
        let next = self.totals.next_milestone(trace);
        next.is_some_and(|percent| now.since(trace.created) > self.totals.patience(percent))
    }

    fn apply_early_arrivals(&mut self, id: &[u8; 32]) {
        let early: Vec<_> =
            self.early_arrivals.iter().filter(|arrival| arrival.id == *id).copied().collect();
        for arrival in early {
            self.on_received(arrival);
        }
    }

    /// Records that a block was mined, and returns whether it races another one. In that case, the
    /// other block isn't timed either, unless it had already reached almost all nodes.
    fn starts_race(&mut self, at: Time, height: u64, id: BlockId, parent: BlockId) -> bool {
        let Some(rival) = self.races.add(height, id, parent) else { return false };
        let key = id_prefix(&rival.0);
        let Some(trace) = self.traces.get(&key).filter(|trace| trace.is_timed) else { return true };
        if rival == id || self.totals.next_milestone(trace) == Some(100) {
            return true;
        }
        // A block that should have arrived long ago wasn't in a race. It has caused the fork.
        if at.since(trace.created) > self.totals.patience(ALMOST_ALL) {
            return false;
        }

        if let Some(trace) = self.traces.get_mut(&key) {
            self.totals.reclassify(trace, |trace| trace.is_timed = false);
            trace.held_back = Vec::new();
        }
        true
    }

    fn set_stale(&mut self, id: &BlockId, is_stale: bool) {
        if let Some(trace) = self.traces.get_mut(&id_prefix(&id.0))
            && trace.is_stale != is_stale
        {
            self.totals.reclassify(trace, |trace| trace.is_stale = is_stale);
        }
    }

    /// Records that a node received an item. Returns the time since the item's creation if this was
    /// the last node of its audience and the item is timed.
    fn on_received(&mut self, arrival: Sighting) -> Option<Duration> {
        let key = id_prefix(&arrival.id);
        let Some(trace) = self.traces.get_mut(&key) else {
            if !self.known.contains(&key) {
                if self.early_arrivals.len() == MAX_EARLY_ARRIVALS {
                    self.early_arrivals.pop_front();
                }
                self.early_arrivals.push_back(arrival);
            }
            return None;
        };

        let delay = trace.reach(arrival.at, arrival.node, arrival.from)?;
        self.totals.on_arrival(trace, arrival.node, delay);
        if trace.reached < trace.audience {
            return None;
        }

        let took = trace.is_timed.then_some(delay);
        self.finish(key);
        took
    }

    /// Stops all waiting at a node that has gone down or has become an adversary.
    pub(super) fn on_node_left(&mut self, at: Time, node: u32) {
        if self.traces.is_empty() {
            return;
        }

        let patience = self.totals.patiences();
        let mut ended = Vec::new();
        for (_, key) in &self.by_age {
            let Some(trace) = self.traces.get_mut(key) else { continue };
            self.totals.on_leave(trace, node, at, &patience);
            if trace.reached == trace.audience {
                ended.push(*key);
            }
        }
        for key in ended {
            self.finish(key);
        }
    }

    /// Stops following an item that some nodes still lack.
    fn abandon(&mut self, key: u64, at: Time) {
        if let Some(trace) = self.traces.get_mut(&key) {
            self.totals.abandon(trace, at);
            self.finish(key);
        }
    }

    fn finish(&mut self, key: u64) {
        if let Some(trace) = self.traces.remove(&key) {
            self.by_age.remove(&(trace.created, key));
            self.totals.finish(trace);
        }
    }

    /// Returns the trace of an item that some node still lacks.
    fn trace(&self, id: &[u8; 32]) -> Option<&Trace> {
        self.traces.get(&id_prefix(id))
    }

    fn is_waiting_at(&self, id: &[u8; 32], node: u32) -> bool {
        self.trace(id).is_some_and(|trace| trace.is_waiting_at(node))
    }
}
