//! Whether the nodes can reach each other, and whether they agree on the chain.

use super::isolation::ban_cause;
use super::symptom::{HEADLINE, Symptom};
use super::{WARM_UP, behind, fault_label, has_no_peers, is_settled, report, report_with_keys, time_since, undo_keys};
use crate::state::model::{
    FaultKind, FaultLine, Link, LinkEnd, Node, NodeState, ProblemKind, Severity, Snapshot, Subject, branch_letter,
};
use crate::values::format;
use rumormill_node::chain::BlockId;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use std::cmp::Reverse;
use std::time::Duration;

/// Only nodes this close to the best tip are compared; the others are reported as lagging.
const SIMILAR_LAG: u64 = 2;
/// Shallower forks are usually resolved by the next block.
const DEEP_FORK: u64 = 2;
/// Names listed in a set of nodes.
const MAX_NAMES: usize = 6;
/// Sets of nodes listed in a problem.
const MAX_SETS: usize = 3;

/// The running nodes that can reach each other. A single node is a partition if a fault cuts its links.
pub(crate) fn partitions(snapshot: &Snapshot) -> Vec<Vec<&Node>> {
    fn find(parents: &mut [usize], mut node: usize) -> usize {
        while parents[node] != node {
            parents[node] = parents[parents[node]];
            node = parents[node];
        }
        node
    }
    let mut parents: Vec<usize> = (0..snapshot.nodes.len()).collect();
    // In a class, the dashboard gets the blocks of all members, but does not pass them on between those that a fault separates.
    let is_class_with_cuts = snapshot.ranking.is_some() && snapshot.links.iter().any(|link| link.cut);
    let connects = |link: &&Link| !(link.cut || is_class_with_cuts && link.from == 0);
    for link in snapshot.links.iter().filter(connects) {
        let LinkEnd::Node(to) = link.to else { continue };
        if let (Some(from), Some(to)) = (snapshot.position(link.from), snapshot.position(to))
            && snapshot.nodes[from].is_running()
            && snapshot.nodes[to].is_running()
            && !snapshot.has_ban_between(link.from, snapshot.nodes[to].index)
        {
            let (a, b) = (find(&mut parents, from), find(&mut parents, to));
            parents[a.max(b)] = a.min(b);
        }
    }
    let mut partitions: SmallMap<usize, Vec<&Node>> = SmallMap::new();
    for (position, node) in snapshot.nodes.iter().enumerate().filter(|(_, node)| node.is_running()) {
        partitions.get_or_default(find(&mut parents, position)).push(node);
    }
    let partitions = partitions.into_values().filter(|nodes| nodes.len() > 1 || snapshot.has_cut_link(nodes[0].index));
    // At the start, only faults separate nodes: the others still connect.
    let is_partition =
        |nodes: &Vec<&Node>| snapshot.clock.elapsed >= WARM_UP || nodes.iter().any(|node| snapshot.has_cut_link(node.index));
    partitions.filter(is_partition).collect()
}

/// How far the best of some nodes is behind the best of all.
pub(super) fn blocks_behind(snapshot: &Snapshot, nodes: &[&Node]) -> u64 {
    let best = snapshot.nodes.iter().filter(|node| node.is_running()).map(|node| node.height).max();
    let own = nodes.iter().map(|node| node.height).max();
    best.unwrap_or(0).saturating_sub(own.unwrap_or(0))
}

/// `n0, n1, n7` or `n3..n6`. Other names than these have no order, so they are not abbreviated.
pub(super) fn names(nodes: &[&Node]) -> String {
    first_names(nodes, MAX_NAMES)
}

/// Continues a headline with as many names as it has room for.
pub(super) fn ending_with_names(beginning: &str, nodes: &[&Node]) -> String {
    let mut sentences = (1..=MAX_NAMES).rev().map(|most| format!("{beginning}{}", first_names(nodes, most)));
    match sentences.find(|sentence| sentence.chars().count() <= HEADLINE) {
        Some(sentence) => sentence,
        None if nodes.len() == 1 => format!("{beginning}{}", names(nodes)),
        None => format!("{beginning}{} nodes", nodes.len()),
    }
}

fn first_names(nodes: &[&Node], most: usize) -> String {
    let names =
        nodes.chunk_by(|a, b| a.index + 1 == b.index && a.is_numbered() && b.is_numbered()).flat_map(|range| match range {
            [first, .., last] if range.len() > 2 => vec![(format!("{}..{}", first.name, last.name), range.len())],
            _ => range.iter().map(|node| (node.name.clone(), 1)).collect(),
        });
    let (names, counts): (Vec<String>, Vec<usize>) = names.take(most).unzip();
    let listed: usize = counts.iter().sum();
    let more = if listed < nodes.len() { format!(" and {} more", nodes.len() - listed) } else { String::new() };
    format!("{}{more}", names.join(", "))
}

/// The faults that cut links, of one node or any.
pub(super) fn cutting_faults<'a>(snapshot: &'a Snapshot, node: Option<&Node>) -> Vec<&'a FaultLine> {
    let is_cut = |fault: &&FaultLine| matches!(fault.kind, FaultKind::Partition | FaultKind::Cut);
    let mut faults: Vec<&FaultLine> = snapshot.faults.iter().filter(is_cut).collect();
    // A fault of other nodes is not the cause. Recordings of earlier versions do not have its nodes.
    let may_name = |fault: &&FaultLine| fault.nodes.is_empty() || node.is_none_or(|node| fault.nodes.contains(&node.index));
    if faults.iter().any(may_name) {
        faults.retain(may_name);
    }
    faults
}

/// Those faults, as in `links cut by fault #2, 17 s left`, and the keys that undo them.
pub(super) fn cut_cause(snapshot: &Snapshot, node: Option<&Node>) -> Option<(String, &'static str)> {
    Some(match &cutting_faults(snapshot, node)[..] {
        [] => return None,
        [fault] => (format!("links cut by {}", fault_label(snapshot, fault)), undo_keys(snapshot)),
        faults => {
            let numbers: Vec<_> = faults.iter().map(|fault| format!("#{}", fault.number)).collect();
            let keys = if snapshot.controls.faults { "To undo one: 7, then Enter on it" } else { "" };
            (format!("links cut by faults {}", numbers.join(", ")), keys)
        }
    })
}

pub(super) fn partitioned(snapshot: &Snapshot, partitions: &[Vec<&Node>], problems: &mut Vec<Symptom>) {
    // A single node without peers is a problem of its own.
    let is_reported = |nodes: &&Vec<&Node>| nodes.len() > 1 || !has_no_peers(snapshot, nodes[0]);
    if partitions.iter().filter(is_reported).count() < 2 {
        return;
    }

    let numbered = partitions.iter().enumerate();
    let parts: SmallMap<u32, usize> =
        numbered.flat_map(|(part, nodes)| nodes.iter().map(move |node| (node.index, part))).collect();
    let are_apart = |one: &Node, other: &Node| parts.get(&one.index).zip(parts.get(&other.index)).is_some_and(|(a, b)| a != b);
    let (cause, keys) = match cut_cause(snapshot, None) {
        Some(cause) => cause,
        None if snapshot.links.iter().any(|link| link.cut) => ("links were cut".to_owned(), ""),
        None if let Some(cause) = ban_cause(snapshot, are_apart) => (cause, ""),
        None => ("no link connects them, until one side dials the other".to_owned(), ""),
    };
    let text = format!("{}: {cause}", who_is_cut_off(snapshot, partitions));
    report_with_keys(problems, ProblemKind::Partition, Severity::Warning, Subject::Cluster, text, keys);
}

/// `n2, n3 (4 blocks behind) are cut off from n0, n1`. Of two parts, the smaller one is cut off.
fn who_is_cut_off(snapshot: &Snapshot, partitions: &[Vec<&Node>]) -> String {
    if let [first, second] = partitions {
        let (few, many) = if first.len() < second.len() { (first, second) } else { (second, first) };
        let verb = if few.len() == 1 { "is" } else { "are" };
        return format!("{} {verb} cut off from {}", part_label(snapshot, few), part_label(snapshot, many));
    }

    let mut labels: Vec<_> = partitions.iter().take(MAX_SETS).map(|nodes| part_label(snapshot, nodes)).collect();
    if partitions.len() > MAX_SETS {
        labels.push(format!("{} more", partitions.len() - MAX_SETS));
    }
    format!("{} parts are cut off from each other ({})", partitions.len(), labels.join("; "))
}

fn part_label(snapshot: &Snapshot, nodes: &[&Node]) -> String {
    match blocks_behind(snapshot, nodes) {
        0 => names(nodes),
        // It misses nothing of its own branch.
        blocks if snapshot.fork().is_some() => {
            format!("{} ({} shorter)", names(nodes), format::plural(blocks, "block", "blocks"))
        }
        blocks => format!("{} ({})", names(nodes), behind(blocks)),
    }
}

/// A node's block at a height, and when the node received it.
fn block_at(node: &Node, height: u64) -> Option<(BlockId, Duration)> {
    if node.height == height {
        return Some((node.tip.parse().ok()?, node.tip_since));
    }
    node.blocks.iter().find(|block| block.height == height).map(|block| (block.hash, block.at))
}

/// Nodes with the same block at the compared height.
struct Branch<'a> {
    id: BlockId,
    nodes: Vec<&'a Node>,
    /// When the first of them received the block.
    since: Duration,
}

pub(super) fn disagreement(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let is_comparable = |node: &&Node| {
        matches!(node.state, NodeState::Ok | NodeState::Lagging) && node.lag <= SIMILAR_LAG && !node.hides_blocks()
    };
    let nodes: Vec<_> = snapshot.nodes.iter().filter(is_comparable).collect();
    // The highest block that all of them have.
    let Some(height) = nodes.iter().map(|node| node.height).min() else { return };
    let mut branches: Vec<Branch<'_>> = Vec::new();
    for node in nodes {
        let Some((id, since)) = block_at(node, height).filter(|(_, since)| is_settled(snapshot, *since)) else {
            continue;
        };
        match branches.iter_mut().find(|branch| branch.id == id) {
            Some(branch) => {
                branch.nodes.push(node);
                branch.since = branch.since.min(since);
            }
            None => branches.push(Branch { id, nodes: vec![node], since }),
        }
    }
    if branches.len() < 2 {
        return;
    }
    branches.shared_sort_by_key(|branch| (Reverse(branch.nodes.len()), branch.nodes[0].index));
    let depth = fork_depth(snapshot, branches[0].nodes[0], branches[1].nodes[0], height);
    let since = branches.iter().map(|branch| branch.since).max().unwrap_or_default();
    // The same names as everywhere else.
    let name = |branch: &Branch<'_>| match branch.nodes[0].branch {
        Some(number) => branch_letter(number).to_owned(),
        None => branch.id.short().chars().take(4).collect(),
    };
    // The work decides which one stays.
    let work = |branch: &Branch<'_>| {
        let tips = snapshot.chain.iter().filter(|block| branch.nodes.iter().any(|node| block.tip_of.contains(&node.index)));
        let work = tips.filter_map(|tip| snapshot.branch_work(tip)).max().filter(|work| *work > 0);
        work.map_or_else(String::new, |work| format!(" with work {}", format::exact(work)))
    };
    let side = |branch: &Branch<'_>| format!("branch {} ({}){}", name(branch), names(&branch.nodes), work(branch));
    let sides = branches.iter().take(MAX_SETS).map(side).collect::<Vec<_>>().join(", ");
    let (severity, advice) = if depth >= DEEP_FORK {
        (Severity::Critical, "the branch with more work should have replaced the other")
    } else {
        (Severity::Warning, "two blocks at once; the next block decides")
    };
    let last_common = snapshot.fork().map_or(height.saturating_sub(depth), |fork| fork.since);
    let depth = format::plural(depth, "block", "blocks");
    let text = format!("fork since block {last_common} for {}, {depth} deep: {sides}; {advice}", time_since(snapshot, since));
    let headline = format!("fork since block {last_common}, {depth} deep; on branch {}: ", name(&branches[1]));
    let advice = format!("{}{}", advice[..1].to_uppercase(), &advice[1..]);
    report(problems, ProblemKind::TipsDisagree, severity, Subject::Cluster, text)
        .headline(ending_with_names(&headline, &branches[1].nodes), &advice);
}

/// The number of blocks up to `height` in which two nodes differ.
fn fork_depth(snapshot: &Snapshot, a: &Node, b: &Node, height: u64) -> u64 {
    for depth in 1..height {
        match block_at(a, height - depth).zip(block_at(b, height - depth)) {
            Some(((a, _), (b, _))) if a != b => {}
            Some(_) => return depth,
            // The fork is older than the blocks that the nodes list.
            None => return last_common_height(snapshot, a, b).map_or(depth, |common| height.saturating_sub(common).max(depth)),
        }
    }
    height.max(1)
}

fn last_common_height(snapshot: &Snapshot, a: &Node, b: &Node) -> Option<u64> {
    let ancestry = |node: &Node| {
        let tip = snapshot.chain.iter().position(|block| block.tip_of.contains(&node.index));
        std::iter::successors(tip, |position| snapshot.chain.get(*position)?.parent)
    };
    let of_a: Vec<usize> = ancestry(a).collect();
    match ancestry(b).find(|position| of_a.contains(position)) {
        Some(common) => snapshot.chain.get(common).map(|block| block.height),
        None => snapshot.fork().map(|fork| fork.since),
    }
}
