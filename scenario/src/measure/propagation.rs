//! How long blocks, transactions or published messages take to reach the nodes, and over how many
//! hops.

use super::histogram::{Histogram, lower_median};
use rumormill_node::proto::Time;
use rumormill_node::small_map::SmallMap;
use rumormill_node::util::id_prefix;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::time::Duration;

/// Items traced at once; the oldest is dropped for a new one. A thousand transactions per second
/// reach it after 16 s, longer than they take in a network that still works.
const MAX_TRACES: usize = 16_384;

/// The shares of the running nodes to which times are measured, in percent.
const PERCENTAGES: [u64; 3] = [50, 95, 100];

/// Latest items among which a block may still get a competitor.
const UNDECIDED: usize = 16;

/// Marks a node that does not have the item yet.
const NOT_REACHED: u8 = u8::MAX;

#[derive(Clone, Default)]
struct Trace {
    created: Time,
    /// Whether its times count.
    is_timed: bool,
    /// Hops to each node. Empty once all nodes have the item.
    hops: Vec<u8>,
    reached: u32,
    /// For each node, whether it was running when a message was published, and still lacks it. Only
    /// these add to the coverage.
    awaited: Vec<bool>,
    max_hops: u8,
    /// How many of [`PERCENTAGES`] it has reached.
    stages: usize,
    /// Arrivals of a block that may still get a competitor: times and regions.
    undecided: Option<Vec<(Duration, usize)>>,
}

impl Trace {
    /// A node has the message. Returns whether that adds to its coverage.
    fn cover(&mut self, node: u32) -> bool {
        self.awaited.get_mut(node as usize).is_some_and(std::mem::take)
    }
}

/// Propagation of all blocks, or of all transactions, through a network.
#[derive(Clone, Default)]
pub struct Propagation {
    nodes: usize,
    // Never iterated, so the order of a hash map does not matter. Keys are the first eight bytes of
    // hashes.
    traces: HashMap<u64, Trace>,
    /// Keys of the traces, oldest first.
    order: VecDeque<u64>,
    /// The latest block at each height.
    heights: BTreeMap<u64, u64>,
    /// Times to 50, 95 and 100 % of the running nodes. Competing blocks and those of adversaries
    /// are not timed.
    pub times: [Histogram; 3],
    /// How many items took each number of hops to their most distant node.
    hops: SmallMap<u8, u64>,
    pub created: u64,
    pub reached_95_percent: u64,
    /// Times from creation to the arrival at each other honest node: at all nodes, and then in each
    /// region. The same blocks count as in `times`.
    pub arrivals: Vec<Histogram>,
    /// The region of each node as its position in `arrivals`; 0 for none.
    regions: Vec<usize>,
    /// The sum of the audiences of all published messages, and how many of those nodes they have
    /// reached.
    audience: u64,
    covered: u64,
}

impl Propagation {
    /// `regions` contains the region of each node, counted from 1; 0 for none.
    pub(super) fn new(regions: Vec<usize>) -> Self {
        let arrivals = vec![Histogram::default(); regions.iter().max().unwrap_or(&0) + 1];
        Self { nodes: regions.len(), arrivals, regions, ..Self::default() }
    }

    /// A node without a region was added. It counts for the items from now on.
    pub(super) fn add_node(&mut self) {
        self.nodes += 1;
        self.regions.push(0);
    }

    /// Forgets what was measured. Items created before do not count.
    pub(super) fn end_warm_up(&mut self) {
        let heights = std::mem::take(&mut self.heights);
        *self = Self { heights, ..Self::new(std::mem::take(&mut self.regions)) };
    }

    /// A node mined a block.
    ///
    /// Blocks that compete at one height are not timed, unless the first one has reached almost all
    /// nodes before: a node fetches the body of a second block only when its branch wins. Nor are
    /// those of adversaries, which may publish them late.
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
        if let Some(competitor) =
            competitor.and_then(|key| self.traces.get_mut(&key)).filter(|trace| trace.stages < 2)
        {
            (competitor.is_timed, competitor.undecided) = (false, None);
        }
        if let Some(trace) = self.traces.get_mut(&id_prefix(id)) {
            trace.is_timed = is_honest && is_first;
            trace.undecided = trace.is_timed.then(Vec::new);
            // Only honest nodes count as reached.
            trace.reached = u32::from(is_honest);
        }
        // Few nodes get a block so late that another one still competes with it.
        if let Some(old) = self
            .order
            .len()
            .checked_sub(UNDECIDED)
            .and_then(|position| self.order.get(position))
            .copied()
        {
            self.count_arrivals(old);
        }
    }

    /// No other block will compete with this one.
    fn count_arrivals(&mut self, key: u64) {
        let undecided = self.traces.get_mut(&key).and_then(|trace| trace.undecided.take());
        undecided
            .into_iter()
            .flatten()
            .for_each(|(elapsed, region)| self.add_arrival(elapsed, region));
    }

    fn add_arrival(&mut self, elapsed: Duration, region: usize) {
        self.arrivals[0].add(elapsed);
        if region > 0 {
            self.arrivals[region].add(elapsed);
        }
    }

    /// A node created an item. Returns false if it is traced already.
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

    /// A node published a message, or started a rumor. `audience` says of each node whether it is
    /// honest and running.
    pub(super) fn on_published(&mut self, id: &[u8; 32], at: Time, node: u32, audience: Vec<bool>) {
        let running = audience.iter().filter(|is_running| **is_running).count() as u32;
        if !self.on_created(id, at, node) {
            // Several nodes can start the same rumor.
            self.on_received(id, at, node, None, running);
        } else if let Some(trace) = self.traces.get_mut(&id_prefix(id)) {
            trace.awaited = audience;
            self.audience += u64::from(running);
            self.covered += u64::from(trace.cover(node));
        }
    }

    /// The share of the running nodes that a published message has reached, on average.
    pub(crate) fn coverage(&self) -> Option<f64> {
        (self.audience > 0).then(|| self.covered as f64 / self.audience as f64)
    }

    /// A node received an item while `running` honest nodes were running. Returns the time since
    /// its creation if this was the last of them, and the times of the item count.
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

        let sender_hops = from
            .and_then(|from| trace.hops.get(from as usize))
            .copied()
            .filter(|hops| *hops != NOT_REACHED);
        let hops = trace.hops.get_mut(node as usize).filter(|hops| **hops == NOT_REACHED)?;
        *hops = sender_hops.unwrap_or(0).saturating_add(1).min(NOT_REACHED - 1);
        trace.max_hops = trace.max_hops.max(*hops);
        trace.reached += 1;
        let elapsed = at.since(trace.created);
        let region = self.regions.get(node as usize).copied().unwrap_or(0);
        let is_decided =
            trace.undecided.as_mut().map(|undecided| undecided.push((elapsed, region))).is_none();
        let counts_now = is_decided && trace.is_timed;
        // Nodes that had the item may have ended, so more nodes than `running` may have been
        // reached.
        while let Some(percentage) = PERCENTAGES.get(trace.stages)
            && u64::from(trace.reached) * 100 >= u64::from(running) * percentage
        {
            if trace.is_timed {
                self.times[trace.stages].add(elapsed);
            }
            trace.stages += 1;
            self.reached_95_percent += u64::from(*percentage == 95);
        }
        let is_complete = trace.stages == PERCENTAGES.len();
        let took = (is_complete && trace.is_timed).then_some(elapsed);
        if is_complete {
            if trace.is_timed {
                *self.hops.get_or_default(trace.max_hops) += 1;
            }
            // Nodes that join later do not count.
            trace.hops = Vec::new();
        }
        if trace.stages >= 2 {
            self.count_arrivals(id_prefix(id));
        }
        if counts_now {
            self.add_arrival(elapsed, region);
        }
        took
    }

    /// The median time to 50 or 95 percent of the nodes.
    pub(crate) fn median(&self, percentile: u8) -> Option<Duration> {
        self.times[usize::from(percentile > 50)].median()
    }

    /// The median time until an item has reached all nodes.
    pub(crate) fn time_to_all(&self) -> Option<Duration> {
        let [.., all] = &self.times;
        all.median()
    }

    /// The number of items whose times count.
    pub(super) fn timed(&self) -> u64 {
        self.times[0].count
    }

    /// The median number of hops to the most distant node.
    pub fn median_hops(&self) -> Option<u8> {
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
