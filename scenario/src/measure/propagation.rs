//! How long blocks, transactions or published messages take to reach the nodes, and over how many
//! hops.
//!
//! An *item* is any of those, and its *trace* follows it from node to node. It passes a *milestone*
//! when it has reached 50%, 95% or 100% of the running honest nodes. Only the times of *timed*
//! items enter the statistics. A block stops being timed if a *competitor* is mined at its height
//! too soon, so its arrivals are *held back* until that is ruled out.

use super::histogram::{Histogram, lower_median};
use rumormill_node::proto::Time;
use rumormill_node::util::id_prefix;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::time::Duration;

/// The most blocks or transactions that are traced at once; the oldest is dropped for a new one. A
/// thousand transactions per second reach the limit after 16 s, longer than they take in a network
/// that still works.
const MAX_TRACES: usize = 16_384;

/// The percentages of the running nodes at which an item's propagation time is recorded.
const PERCENTAGES: [u64; 3] = [50, 95, 100];

/// The number of milestones in [`PERCENTAGES`] after which an item has reached almost all nodes.
const ALMOST_ALL_MILESTONES: usize = 2;

/// The number of most recent blocks that may still get a competitor at their height.
const CONTESTABLE_BLOCKS: usize = 16;

/// The hop count that marks a node which hasn't received the item yet.
const NOT_REACHED: u8 = u8::MAX;

#[derive(Clone, Default)]
struct Trace {
    created: Time,
    /// Whether the item's propagation times count toward the statistics.
    is_timed: bool,
    /// The number of hops that the block or transaction took to reach each node. Empty once all
    /// nodes have it.
    hops: Vec<u8>,
    reached: u32,
    /// For each node, whether it was running when a message was published, and still lacks it. Only
    /// these add to the coverage.
    awaited: Vec<bool>,
    max_hops: u8,
    /// How many of the milestones in [`PERCENTAGES`] the item has reached.
    milestones: usize,
    /// The arrival times and regions of a block that may still get a competitor, held back until it
    /// is clear whether they count.
    held_back: Option<Vec<(Duration, usize)>>,
}

impl Trace {
    /// Records that a node has received a published message. Returns whether it was among the nodes
    /// that were still waiting for it.
    fn cover(&mut self, node: u32) -> bool {
        self.awaited.get_mut(node as usize).is_some_and(std::mem::take)
    }

    /// Records that `node` got the item, one hop after `from`. Returns false if the node had it
    /// already, or isn't being traced.
    fn reach(&mut self, node: u32, from: Option<u32>) -> bool {
        if self.hops.get(node as usize) != Some(&NOT_REACHED) {
            return false;
        }

        let sender_hops = match from.and_then(|from| self.hops.get(from as usize)) {
            None | Some(&NOT_REACHED) => 0,
            Some(&hops) => hops,
        };
        let hops = sender_hops.saturating_add(1).min(NOT_REACHED - 1);
        self.hops[node as usize] = hops;
        self.max_hops = self.max_hops.max(hops);
        self.reached += 1;
        true
    }
}

/// Statistics on how fast all blocks, or all transactions, propagate through a network.
#[derive(Clone, Default)]
pub struct Propagation {
    nodes: usize,
    // Never iterated, so the order of a hash map does not matter. Keys are the first eight bytes of
    // hashes.
    traces: HashMap<u64, Trace>,
    /// The keys of the traces, oldest first, for eviction.
    order: VecDeque<u64>,
    /// The trace key of the latest block at each height.
    heights: BTreeMap<u64, u64>,
    /// The times that items took to reach 50%, 95% and 100% of the running nodes. Competing blocks
    /// and those of adversaries are not timed.
    pub times: [Histogram; 3],
    /// How many items took each number of hops to their most distant node.
    hops: BTreeMap<u8, u64>,
    pub created: u64,
    pub reached_95_percent: u64,
    /// The times from an item's creation to its arrival at each other honest node: first for all
    /// nodes, and then for each region. The same blocks count as in `times`.
    pub arrivals: Vec<Histogram>,
    /// The region of each node as its position in `arrivals`; 0 for none.
    regions: Vec<usize>,
    /// The number of nodes that should have received a published message, summed over all messages.
    audience: u64,
    /// The number of nodes that did receive a published message, summed over all messages.
    covered: u64,
}

impl Propagation {
    /// Creates empty statistics. `regions` has the region of each node, counted from 1, or 0 for
    /// none.
    pub(super) fn new(regions: Vec<usize>) -> Self {
        let arrivals = vec![Histogram::default(); regions.iter().max().unwrap_or(&0) + 1];
        Self { nodes: regions.len(), arrivals, regions, ..Self::default() }
    }

    /// Adds a node without a region. It counts for the items that are created from now on.
    pub(super) fn add_node(&mut self) {
        self.nodes += 1;
        self.regions.push(0);
    }

    /// Ends the warm-up by discarding what was measured. Items that were created before do not
    /// count.
    pub(super) fn end_warm_up(&mut self) {
        let heights = std::mem::take(&mut self.heights);
        *self = Self { heights, ..Self::new(std::mem::take(&mut self.regions)) };
    }

    /// Starts tracing a block that a node has mined.
    ///
    /// Blocks that compete at one height are not timed, because a node fetches the body of a second
    /// block only when its branch wins. The exception is a first block that had already reached
    /// almost all nodes. The blocks of adversaries are not timed either, since they may be
    /// published late.
    pub(super) fn on_mined(
        &mut self,
        id: &[u8; 32],
        height: u64,
        at: Time,
        node: u32,
        is_honest: bool,
    ) {
        if !self.on_created(id, at, node) {
            return;
        }

        let competitor = self.heights.insert(height, id_prefix(id));
        if self.heights.len() > MAX_TRACES {
            self.heights.pop_first();
        }

        let is_first = competitor.is_none();
        if let Some(key) = competitor
            && let Some(competitor) = self.traces.get_mut(&key)
            && competitor.milestones < ALMOST_ALL_MILESTONES
        {
            competitor.is_timed = false;
            competitor.held_back = None;
        }

        if let Some(trace) = self.traces.get_mut(&id_prefix(id)) {
            trace.is_timed = is_honest && is_first;
            trace.held_back = trace.is_timed.then(Vec::new);
            // Only honest nodes count as reached, so an adversary doesn't count for its own block.
            trace.reached = u32::from(is_honest);
        }

        // A block that is no longer among the most recent is very unlikely to get a competitor, so
        // its held-back arrivals count.
        if let Some(position) = self.order.len().checked_sub(CONTESTABLE_BLOCKS)
            && let Some(&old) = self.order.get(position)
        {
            self.count_held_back(old);
        }
    }

    /// Adds a block's held-back arrivals to the statistics, once no other block will compete with
    /// it.
    fn count_held_back(&mut self, key: u64) {
        let held_back = self.traces.get_mut(&key).and_then(|trace| trace.held_back.take());
        for (elapsed, region) in held_back.unwrap_or_default() {
            self.add_arrival(elapsed, region);
        }
    }

    fn add_arrival(&mut self, elapsed: Duration, region: usize) {
        self.arrivals[0].add(elapsed);
        if region > 0 {
            self.arrivals[region].add(elapsed);
        }
    }

    /// Starts tracing an item that a node has created. Returns false if it is traced already.
    pub(super) fn on_created(&mut self, id: &[u8; 32], at: Time, node: u32) -> bool {
        let key = id_prefix(id);
        if self.traces.contains_key(&key) {
            return false;
        }

        self.created += 1;
        let mut hops = vec![NOT_REACHED; self.nodes];
        if let Some(own) = hops.get_mut(node as usize) {
            *own = 0;
        }
        let trace = Trace { created: at, is_timed: true, hops, reached: 1, ..Trace::default() };
        self.traces.insert(key, trace);

        self.order.push_back(key);
        if self.order.len() > MAX_TRACES
            && let Some(oldest) = self.order.pop_front()
        {
            self.traces.remove(&oldest);
        }
        true
    }

    /// Starts tracing a message that a node has published, or a rumor that it has started.
    /// `audience` says of each node whether it is honest and running.
    pub(super) fn on_published(&mut self, id: &[u8; 32], at: Time, node: u32, audience: Vec<bool>) {
        let running = audience.iter().filter(|is_running| **is_running).count() as u32;
        if !self.on_created(id, at, node) {
            // Another node has started the same rumor before, so this counts as an arrival.
            self.on_received(id, at, node, None, running);
        } else if let Some(trace) = self.traces.get_mut(&id_prefix(id)) {
            trace.awaited = audience;
            self.audience += u64::from(running);
            self.covered += u64::from(trace.cover(node));
        }
    }

    /// Returns the share of the running nodes that a published message has reached, on average.
    pub(crate) fn coverage(&self) -> Option<f64> {
        (self.audience > 0).then(|| self.covered as f64 / self.audience as f64)
    }

    /// Records that a node received an item while `running` honest nodes were running. Returns the
    /// time since the item's creation if this was the last of those nodes and the item is timed.
    pub(super) fn on_received(
        &mut self,
        id: &[u8; 32],
        at: Time,
        node: u32,
        from: Option<u32>,
        running: u32,
    ) -> Option<Duration> {
        let trace = self.traces.get_mut(&id_prefix(id))?;
        self.covered += u64::from(trace.cover(node));
        if !trace.reach(node, from) {
            return None;
        }

        // An arrival is held back while the block may still get a competitor.
        let elapsed = at.since(trace.created);
        let region = self.regions.get(node as usize).copied().unwrap_or(0);
        let counts_now = trace.is_timed && trace.held_back.is_none();
        if let Some(held_back) = &mut trace.held_back {
            held_back.push((elapsed, region));
        }

        // Nodes that had the item may have ended, so more nodes than `running` may have been
        // reached.
        while let Some(percentage) = PERCENTAGES.get(trace.milestones)
            && u64::from(trace.reached) * 100 >= u64::from(running) * percentage
        {
            if trace.is_timed {
                self.times[trace.milestones].add(elapsed);
            }
            trace.milestones += 1;
            self.reached_95_percent += u64::from(*percentage == 95);
        }

        let is_complete = trace.milestones == PERCENTAGES.len();
        let took = (is_complete && trace.is_timed).then_some(elapsed);
        if is_complete {
            if trace.is_timed {
                *self.hops.entry(trace.max_hops).or_default() += 1;
            }
            // Dropping the hop counts ends the trace, so that nodes that join later don't count.
            trace.hops = Vec::new();
        }

        if trace.milestones >= ALMOST_ALL_MILESTONES {
            self.count_held_back(id_prefix(id));
        }
        if counts_now {
            self.add_arrival(elapsed, region);
        }
        took
    }

    /// Returns the median time that an item takes to reach 50 or 95 percent of the nodes.
    pub(crate) fn median(&self, percentile: u8) -> Option<Duration> {
        self.times[usize::from(percentile > 50)].median()
    }

    /// The median time until an item has reached all nodes.
    pub(crate) fn time_to_all(&self) -> Option<Duration> {
        let [.., all] = &self.times;
        all.median()
    }

    /// Returns the number of items whose propagation was timed.
    pub(super) fn timed(&self) -> u64 {
        self.times[0].count
    }

    /// Returns the median number of hops that an item takes to its most distant node.
    pub(crate) fn median_hops(&self) -> Option<u8> {
        lower_median(self.times[2].count, self.hops.iter().map(|(hops, count)| (*hops, *count)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RUMOR: [u8; 32] = [1; 32];

    #[test]
    fn restarted_node_does_not_stand_in_for_one_that_never_heard_a_rumor() {
        let mut rumors = Propagation::new(vec![0; 3]);
        rumors.on_published(&RUMOR, Time(0), 0, vec![true, true, false]);
        rumors.on_received(&RUMOR, Time(1), 2, Some(0), 3);
        rumors.on_received(&RUMOR, Time(2), 0, Some(2), 3);
        assert_eq!(rumors.coverage(), Some(0.5));
    }

    #[test]
    fn node_that_hears_a_rumor_after_its_restart_is_covered() {
        let mut rumors = Propagation::new(vec![0; 3]);
        rumors.on_published(&RUMOR, Time(0), 0, vec![true; 3]);
        rumors.on_received(&RUMOR, Time(1), 1, Some(0), 2);
        rumors.on_received(&RUMOR, Time(2), 2, Some(0), 3);
        assert_eq!(rumors.coverage(), Some(1.0));
    }
}
