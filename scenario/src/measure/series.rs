//! What happened over time, for the charts of reports.

use super::{Arrival, Propagation};
use crate::catalogue::micros;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Time;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The most samples that are kept of a run. No chart is wider than that.
const SAMPLES: usize = 600;
/// The number of recent blocks, and of recent transactions, whose arrivals are kept.
const TRACES: usize = 64;
/// The number of blocks, and of transactions, whose propagation is drawn as a diagram.
const DIAGRAMS: usize = 16;
/// The most nodes in a propagation diagram, since more lines are not readable.
const DIAGRAM_NODES: u32 = 100;
/// The most nodes that the spread of a block lists. In larger networks, it shows those that got the
/// block first.
const SPREAD_NODES: usize = 1_000;

/// The data for the charts of a report. The first five lists are time series, with an item for each
/// sample.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Charts {
    /// The time of each sample, in milliseconds since the start of the run.
    pub at_ms: Vec<u64>,
    /// The greatest height of an honest node at each sample.
    pub height: Vec<u64>,
    /// The number of distinct tips among the honest nodes at each sample.
    pub tips: Vec<u64>,
    /// The bytes that all nodes had sent since the start, at each sample.
    pub bytes: Vec<u64>,
    /// The messages that all nodes had sent since the start, at each sample.
    pub messages: Vec<u64>,
    /// Pairs of a percentage of the nodes, and the median time in microseconds in which a block
    /// reached it.
    pub propagation: Vec<(usize, u64)>,
    /// The percentages in `propagation` whose time is only a lower bound, because overdue blocks
    /// decide it.
    pub lower_bounds: Vec<usize>,
    /// The paths that the last blocks took through the network.
    pub blocks: Vec<Diagram>,
    /// The paths that the last transactions took through the network.
    pub transactions: Vec<Diagram>,
}

/// The path of a block or transaction through the first nodes of a network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagram {
    pub id: String,
    /// The height of the block, or `None` for a transaction.
    pub height: Option<u64>,
    /// The item's arrival at each node, in order of node index.
    pub(crate) arrivals: Vec<Arrival>,
}

/// How a block spread to all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemSpread {
    pub id: String,
    pub height: Option<u64>,
    /// When the block was mined, in milliseconds since the start of the run.
    pub at_ms: u64,
    /// How long the block took to reach all nodes, in microseconds.
    pub took_us: u64,
    /// The median time that blocks took to reach all nodes, in microseconds.
    pub median_us: u64,
    /// The number of nodes that the block reached.
    pub nodes: usize,
    /// The block's earliest arrivals at nodes, in order of time.
    pub(crate) arrivals: Vec<Arrival>,
}

/// The state of all nodes at a moment. Traffic is counted since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ChartPoint {
    pub(super) at: Duration,
    pub(super) height: u64,
    /// The number of distinct tips among the honest nodes.
    pub(super) tips: usize,
    pub(super) bytes: u64,
    pub(super) messages: u64,
}

/// The propagation of a block or transaction.
struct Trace {
    id: [u8; 32],
    /// The height of the block, or `None` for a transaction.
    height: Option<u64>,
    created: Time,
    /// For each node, how long after its creation the item arrived, and from which node.
    arrivals: BTreeMap<u32, (Duration, Option<u32>)>,
    /// How long the block took to reach all running nodes, if it has and is timed.
    took: Option<Duration>,
}

#[derive(Default)]
pub struct Series {
    samples: Vec<ChartPoint>,
    /// The number of samples to skip after each one that is kept.
    samples_to_skip: usize,
    /// The number of samples that were skipped since the last one that was kept.
    skipped: usize,
    blocks: VecDeque<Trace>,
    transactions: VecDeque<Trace>,
}

impl Series {
    /// Adds a sample to the time series. In a long run, most are skipped.
    pub(super) fn add(&mut self, sample: ChartPoint) {
        if !self.samples.is_empty() && self.skipped < self.samples_to_skip {
            self.skipped += 1;
            return;
        }
        self.skipped = 0;
        self.samples.push(sample);

        // A full series drops every second sample, and doubles the distance between future ones.
        if self.samples.len() >= SAMPLES {
            self.samples_to_skip = self.samples_to_skip * 2 + 1;
            let mut position = 0;
            self.samples.retain(|_| {
                position += 1;
                position % 2 == 1
            });
        }
    }

    /// Ends the warm-up by discarding the traces of how blocks and transactions spread.
    pub(super) fn end_warm_up(&mut self) {
        self.blocks.clear();
        self.transactions.clear();
    }

    /// Starts tracing a block that a node has mined, or a transaction that it has submitted, which
    /// has no height.
    pub(super) fn on_created(&mut self, id: [u8; 32], height: Option<u64>, at: Time, node: u32) {
        let traces = if height.is_some() { &mut self.blocks } else { &mut self.transactions };
        if traces.iter().any(|trace| trace.id == id) {
            return;
        }
        traces.push_back(Trace {
            id,
            height,
            created: at,
            arrivals: [(node, (Duration::ZERO, None))].into(),
            took: None,
        });
        if traces.len() > TRACES {
            traces.pop_front();
        }
    }

    pub(super) fn on_block(&mut self, id: &[u8; 32], at: Time, node: u32, from: Option<u32>) {
        note_arrival(&mut self.blocks, id, at, node, from);
    }

    pub(super) fn on_transaction(&mut self, id: &[u8; 32], at: Time, node: u32, from: Option<u32>) {
        // Transactions appear only in diagrams, so arrivals at nodes that no diagram shows are
        // skipped.
        if node < DIAGRAM_NODES {
            note_arrival(&mut self.transactions, id, at, node, from);
        }
    }

    /// Records how long a block took to reach all running nodes.
    pub(super) fn on_complete(&mut self, id: &[u8; 32], took: Duration) {
        if let Some(trace) = self.blocks.iter_mut().rev().find(|trace| trace.id == *id) {
            trace.took = Some(took);
        }
    }

    /// Returns how the block whose time to all nodes is closest to `median` has spread, in a run
    /// that began at `start`. Nodes that got it later, after a restart, are left out.
    pub(super) fn typical_spread(&self, median: Duration, start: Time) -> Option<ItemSpread> {
        let complete = self.blocks.iter().filter_map(|trace| Some((trace.took?, trace)));
        let (took, trace) = complete.min_by_key(|(took, _)| took.abs_diff(median))?;
        let mut arrivals: Vec<_> =
            trace.arrivals.iter().filter(|(_, (after, _))| *after <= took).collect();
        // Among arrivals at the same time, the miner, which has no sender, comes first.
        arrivals.sort_by_key(|(_, (after, from))| (*after, from.is_some()));
        let count = arrivals.len();
        arrivals.truncate(SPREAD_NODES);
        Some(ItemSpread {
            id: Hash256(trace.id).short(),
            height: trace.height,
            at_ms: trace.created.since(start).as_millis() as u64,
            took_us: took.as_micros() as u64,
            median_us: median.as_micros() as u64,
            nodes: count,
            arrivals: arrivals.into_iter().map(arrival).collect(),
        })
    }

    /// Returns the data for a report's charts: the samples, the propagation curve of `blocks`, and
    /// the paths of the last blocks and transactions.
    pub(super) fn charts(&self, blocks: &Propagation) -> Charts {
        let mut propagation = Vec::new();
        let mut lower_bounds = Vec::new();
        for (percent, median) in blocks.curve() {
            propagation.push((percent as usize, micros(median.value)));
            lower_bounds.extend(median.is_lower_bound().then_some(percent as usize));
        }
        if !propagation.is_empty() {
            propagation.insert(0, (0, 0));
        }

        let column =
            |value: fn(&ChartPoint) -> u64| self.samples.iter().map(value).collect::<Vec<_>>();
        let last = |traces: &VecDeque<Trace>| -> Vec<Diagram> {
            traces
                .iter()
                .filter(|trace| trace.arrivals.len() > 1)
                .rev()
                .take(DIAGRAMS)
                .map(Trace::diagram)
                .collect()
        };
        Charts {
            at_ms: column(|sample| sample.at.as_millis() as u64),
            height: column(|sample| sample.height),
            tips: column(|sample| sample.tips as u64),
            bytes: column(|sample| sample.bytes),
            messages: column(|sample| sample.messages),
            propagation,
            lower_bounds,
            blocks: last(&self.blocks),
            transactions: last(&self.transactions),
        }
    }
}

impl Trace {
    fn diagram(&self) -> Diagram {
        let arrivals = self.arrivals.range(..DIAGRAM_NODES).map(arrival).collect();
        Diagram { id: Hash256(self.id).short(), height: self.height, arrivals }
    }
}

fn arrival((&node, &(after, from)): (&u32, &(Duration, Option<u32>))) -> Arrival {
    Arrival { node, from, delay: after.as_micros() as u64 }
}

fn note_arrival(
    traces: &mut VecDeque<Trace>,
    id: &[u8; 32],
    at: Time,
    node: u32,
    from: Option<u32>,
) {
    if let Some(trace) = traces.iter_mut().rev().find(|trace| trace.id == *id) {
        trace.arrivals.entry(node).or_insert((at.since(trace.created), from));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn long_runs_have_fewer_samples() {
        let mut series = Series::default();
        for second in 0..100_000 {
            series.add(ChartPoint {
                at: Duration::from_secs(second),
                height: second,
                ..ChartPoint::default()
            });
        }
        assert!((SAMPLES / 2..SAMPLES).contains(&series.samples.len()), "{}", series.samples.len());
        assert!(series.samples.is_sorted_by_key(|sample| sample.at));
        assert!(series.samples.last().unwrap().at > Duration::from_secs(99_000));
    }

    #[test]
    fn diagrams_have_the_arrivals_of_the_latest_items() {
        let mut series = Series::default();
        for (number, delay) in [(1, 10), (2, 20), (3, 90)] {
            let (id, mined) = ([number; 32], Time(1_000));
            series.on_created(id, Some(number.into()), mined, 0);
            series.on_created(id, None, mined, 0);
            for node in 1..4 {
                series.on_block(&id, Time(1_000 + delay * u64::from(node)), node, Some(node - 1));
            }
        }
        let charts =
            |series: &Series| serde_json::to_value(series.charts(&Propagation::default())).unwrap();
        let json = charts(&series);
        assert_eq!(
            json["blocks"][0]["arrivals"],
            json!([[0, 0, null], [1, 90, 0], [2, 180, 1], [3, 270, 2]])
        );
        assert_eq!(json["transactions"], json!([]), "none has reached another node");
        series.on_transaction(&[3; 32], Time(1_050), 2, None);
        assert_eq!(
            charts(&series)["transactions"][0]["arrivals"],
            json!([[0, 0, null], [2, 50, null]])
        );
    }
}
