//! Probes of the nodes' tips: whether they are the same, and whether they are recent.

use super::ProbedNodes;
use super::sorted_values::SortedValues;
use crate::measure::{RunFacts, TipStatus};
use crate::preset::Plan;
use crate::values::format::plural;
use rumormill_node::chain::BlockId;
use rumormill_node::proto::SyncPhase;
use std::collections::{BTreeMap, BTreeSet};

/// The number of blocks by which a node may lag and still count as synchronized, because they may
/// be on their way.
const NEWEST_BLOCKS: u64 = 3;

pub(in crate::measure) struct SameTip {
    /// The tip and height of each running node that the expectation is about.
    tips: SortedValues<u32, (BlockId, u64)>,
    /// The number of blocks by which the chain must grow before a common tip counts. All nodes
    /// start with the same tip, so if they mine, agreement takes a block.
    min_growth: u64,
}

impl SameTip {
    pub(super) fn new(plan: &Plan) -> Self {
        Self { tips: SortedValues::default(), min_growth: plan.mines.into() }
    }

    pub(super) fn on_node_changed(&mut self, index: u32, subject: ProbedNodes<'_>) -> bool {
        self.tips.set(index, subject.running_member(index).map(|node| (node.tip, node.height)))
    }

    pub(super) fn holds(&self, facts: &RunFacts) -> bool {
        let is_same = self.tips.range().is_some_and(|(first, last)| first == last);
        // A common tip doesn't count across partitions, since it lasts only until a node finds a
        // block.
        is_same && !self.lacks_block(facts) && self.partitions(facts) == 1
    }

    /// Returns whether all nodes are still at the tip that they have started with.
    fn lacks_block(&self, facts: &RunFacts) -> bool {
        let min_height = facts.block_history.preloaded_height + self.min_growth;
        self.tips.range().is_some_and(|(first, last)| first == last && first.1 < min_height)
    }

    /// Returns how many nodes are off the most common tip. Each further partition counts as all of
    /// them, since a common tip across partitions is no agreement.
    pub(super) fn shortfall(&self, facts: &RunFacts) -> Option<f64> {
        let all = self.tips.values.len();
        let agreeing = if self.lacks_block(facts) { 0 } else { self.tips.most_common()? };
        Some((all - agreeing + all * self.partitions(facts).saturating_sub(1)) as f64)
    }

    /// Returns the number of network partitions over which the nodes with a tip are spread.
    pub(super) fn partitions(&self, facts: &RunFacts) -> usize {
        self.tips
            .values
            .keys()
            .filter_map(|node| facts.network.groups.get(*node as usize))
            .collect::<BTreeSet<_>>()
            .len()
    }

    pub(super) fn describe(&self, facts: &RunFacts) -> String {
        let groups =
            TipStatus::new(self.tips.values.iter().map(|(node, tip)| (*node, Some(*tip)))).groups;
        let all = self.tips.values.len();
        let partitions = self.partitions(facts);
        match groups.as_slice() {
            [] => "no node runs".to_owned(),
            [(_, height, _)] if partitions > 1 => {
                format!("one tip, block {height}, on {all} nodes in {partitions} partitions")
            }
            [(_, height, _)] if self.lacks_block(facts) => {
                format!("no new block: still at block {height}")
            }
            [(_, height, _)] => {
                format!("one tip, block {height}, on {}", plural(all as u64, "node", "nodes"))
            }
            [(.., most), ..] => {
                format!("{} tips, {} of {all} nodes agree", groups.len(), most.len())
            }
        }
    }
}

#[derive(Default)]
pub(in crate::measure) struct Synced {
    /// The height of each running node that the expectation is about, or `None` if the node doesn't
    /// consider itself synchronized.
    heights: SortedValues<u32, Option<u64>>,
}

impl Synced {
    pub(super) fn on_node_changed(&mut self, index: u32, subject: ProbedNodes<'_>) {
        let height = subject
            .running_member(index)
            .map(|node| (node.phase == SyncPhase::Synced).then_some(node.height));
        self.heights.set(index, height);
    }

    pub(super) fn holds(&self, facts: &RunFacts) -> bool {
        let Some((Some(lowest), _)) = self.heights.range() else { return false };
        // Partitions only lower a node's target, so they matter only if some node lags.
        has_caught_up(lowest, best_height(facts)) || self.count(facts) == self.heights.values.len()
    }

    /// Returns how many of the nodes aren't synced.
    pub(super) fn shortfall(&self, facts: &RunFacts) -> Option<f64> {
        let all = self.heights.values.len();
        (all > 0).then(|| (all - self.count(facts)) as f64)
    }

    /// Returns how many of the nodes have caught up with the honest nodes that they can reach.
    ///
    /// A node that can reach none, because it is paused or cut off, has to keep up with all of
    /// them. It would otherwise be synced at any height.
    fn count(&self, facts: &RunFacts) -> usize {
        let group_of = |node: u32| facts.network.groups.get(node as usize);
        let mut groups: BTreeMap<_, Vec<u64>> = BTreeMap::new();
        for (node, height) in facts.network.honest_heights() {
            groups.entry(group_of(node)).or_default().push(height);
        }
        let targets: BTreeMap<_, _> = groups
            .into_iter()
            .filter(|(_, heights)| heights.len() > 1)
            .filter_map(|(group, heights)| Some((group, heights.into_iter().max()?)))
            .collect();

        let best = best_height(facts);
        let is_synced = |(node, height): &(&u32, &Option<u64>)| {
            let target = targets.get(&group_of(**node)).copied().unwrap_or(best);
            height.is_some_and(|height| has_caught_up(height, target))
        };
        self.heights.values.iter().filter(is_synced).count()
    }

    pub(super) fn describe(&self, facts: &RunFacts) -> String {
        let all = self.heights.values.len();
        let synced = self.count(facts);

        if all == 0 {
            "no node runs".to_owned()
        } else if synced == all {
            format!("all {all} synced")
        } else {
            format!("{synced} of {all} synced")
        }
    }
}

fn best_height(facts: &RunFacts) -> u64 {
    facts.network.honest_heights().map(|(_, height)| height).max().unwrap_or(0)
}

/// Returns whether a node at `height` has all but the newest blocks up to `best`. The node's own
/// sync status may be out of date: it does not know what its peers cannot tell it.
pub(crate) fn has_caught_up(height: u64, best: u64) -> bool {
    height.saturating_add(NEWEST_BLOCKS) >= best
}
