//! Whether the nodes can reach each other, and whether they agree on the chain.

use super::finding::{Finding, MinorityFork};
use super::{Survey, WARM_UP, has_no_peers, is_settled};
use crate::state::model::{Link, LinkEnd, NodeSnapshot, NodeState, Snapshot, Viewpoint};
use rumormill_node::chain::BlockId;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// The most blocks that a node may lag behind the best tip and still be checked for a fork. Nodes
/// further behind are reported as lagging.
const SIMILAR_LAG: u64 = 2;
/// The most names or name ranges that a list of nodes spells out before it says "and N more".
const MAX_NAMES: usize = 6;

/// Groups the running nodes into partitions, whose members can reach each other. A single node is a
/// partition only if a fault cuts its links.
pub(crate) fn partitions(snapshot: &Snapshot) -> Vec<Vec<&NodeSnapshot>> {
    // In a class, the dashboard gets the blocks of all members, but does not pass them on between
    // those that a fault separates.
    let is_class_with_cuts =
        snapshot.viewpoint() == Viewpoint::Class && snapshot.links.iter().any(|link| link.cut);

    let mut sets = DisjointSets::new(snapshot.nodes.len());
    for link in &snapshot.links {
        let is_cut = link.cut || (is_class_with_cuts && link.from == 0);
        if !is_cut && let Some((from, to)) = usable_ends(snapshot, link) {
            sets.union(from, to);
        }
    }

    let mut components: BTreeMap<usize, Vec<&NodeSnapshot>> = BTreeMap::new();
    for (position, node) in snapshot.nodes.iter().enumerate() {
        if node.is_running() {
            components.entry(sets.find(position)).or_default().push(node);
        }
    }
    components.into_values().filter(|nodes| is_partition(snapshot, nodes)).collect()
}

/// Returns the positions of a link's ends, if both are running nodes with no ban between them.
fn usable_ends(snapshot: &Snapshot, link: &Link) -> Option<(usize, usize)> {
    let LinkEnd::Node(to) = link.to else { return None };
    let from_position = snapshot.position(link.from)?;
    let to_position = snapshot.position(to)?;

    let is_usable = snapshot.nodes[from_position].is_running()
        && snapshot.nodes[to_position].is_running()
        && !snapshot.has_ban_between(link.from, to);
    is_usable.then_some((from_position, to_position))
}

/// Returns whether a connected component of the network counts as a partition.
fn is_partition(snapshot: &Snapshot, nodes: &[&NodeSnapshot]) -> bool {
    // At the start, only faults separate nodes: the others are still connecting.
    let is_established = nodes.len() > 1 && snapshot.clock.elapsed >= WARM_UP;
    is_established || nodes.iter().any(|node| snapshot.has_cut_link(node.index))
}

/// A union-find structure over the positions of nodes. The root of a set is its lowest member.
struct DisjointSets {
    parents: Vec<usize>,
}

impl DisjointSets {
    fn new(count: usize) -> Self {
        Self { parents: (0..count).collect() }
    }

    fn find(&mut self, mut member: usize) -> usize {
        while self.parents[member] != member {
            self.parents[member] = self.parents[self.parents[member]];
            member = self.parents[member];
        }
        member
    }

    fn union(&mut self, one: usize, other: usize) {
        let one = self.find(one);
        let other = self.find(other);
        self.parents[one.max(other)] = one.min(other);
    }
}

/// Formats the names of nodes as `n0, n1, n7` or `n3..n6`. Only numbered names have an order, so no
/// others are abbreviated.
pub(super) fn names(nodes: &[&NodeSnapshot]) -> String {
    let names = nodes
        .chunk_by(|a, b| a.index + 1 == b.index && a.is_numbered() && b.is_numbered())
        .flat_map(|range| match range {
            [first, .., last] if range.len() > 2 => {
                vec![(format!("{}..{}", first.name, last.name), range.len())]
            }
            _ => range.iter().map(|node| (node.name.clone(), 1)).collect(),
        });
    let (names, counts): (Vec<String>, Vec<usize>) = names.take(MAX_NAMES).unzip();
    let listed: usize = counts.iter().sum();
    let more = if listed < nodes.len() {
        format!(" and {} more", nodes.len() - listed)
    } else {
        String::new()
    };
    format!("{}{more}", names.join(", "))
}

pub(super) fn split_or_fork<'a>(survey: &Survey<'a>) -> Option<Finding<'a>> {
    let snapshot = survey.snapshot;
    let Some(sides) = &survey.sides else { return minority_fork(snapshot).map(Finding::Fork) };

    // A single node without peers has a finding of its own.
    let parts =
        survey.parts.iter().filter(|nodes| nodes.len() > 1 || !has_no_peers(snapshot, nodes[0]));
    (parts.count() > 1).then(|| sides.finding(snapshot))
}

/// Returns the id of a node's block at a height, and when the node received it.
fn block_at(node: &NodeSnapshot, height: u64) -> Option<(BlockId, Duration)> {
    if node.height == height {
        return Some((node.tip.parse().ok()?, node.tip_since));
    }
    node.blocks.iter().find(|block| block.height == height).map(|block| (block.hash, block.at))
}

fn is_comparable(node: &NodeSnapshot) -> bool {
    matches!(node.state, NodeState::Ok | NodeState::Lagging)
        && node.lag <= SIMILAR_LAG
        && !node.hides_blocks()
}

/// Finds the nodes whose chain has differed from the majority's for longer than a block takes to
/// spread.
fn minority_fork(snapshot: &Snapshot) -> Option<MinorityFork<'_>> {
    let nodes = snapshot.nodes.iter().filter(|node| is_comparable(node));
    // Compare the chains at the greatest height that all these nodes have reached.
    let height = nodes.clone().map(|node| node.height).min()?;

    let mut branches: BTreeMap<BlockId, Vec<&NodeSnapshot>> = BTreeMap::new();
    for node in nodes {
        if let Some((id, since)) = block_at(node, height)
            && is_settled(snapshot, since)
        {
            branches.entry(id).or_default().push(node);
        }
    }

    // Of equally large branches, the one with the first node counts as the majority.
    let majority = branches.values().min_by_key(|nodes| (Reverse(nodes.len()), nodes[0].index))?;
    let majority_node = majority[0];
    let minority: Vec<&NodeSnapshot> = branches
        .into_values()
        .filter(|nodes| nodes[0].index != majority_node.index)
        .flatten()
        .collect();
    let minority_node = minority.first()?;

    let parent_height = height.saturating_sub(1);
    let is_deep =
        match (block_at(minority_node, parent_height), block_at(majority_node, parent_height)) {
            (Some((one, _)), Some((other, _))) => one != other,
            // A node lists no blocks from before its start, so ask the block tree where the fork
            // began.
            _ => snapshot.fork().is_some_and(|fork| fork.since < parent_height),
        };
    Some(MinorityFork { nodes: minority, height, is_deep })
}
