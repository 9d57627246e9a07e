//! What a single node and `watch` end with when they have printed a log for lack of a terminal: a
//! table, and the dashboard's sentences.

use super::LiveRun;
use crate::output::node_table;
use rumormill_node::util::sanitize;
use rumormill_scenario::measure::NodeRow;
use rumormill_scenario::state::diagnosis::Assessment;
use rumormill_scenario::state::model::{NodeSnapshot, Peer, Snapshot};
use rumormill_scenario::values::format::{coins, exact, format_duration, plural};
use std::time::Duration;

/// The maximum number of problems that a summary lists. Further ones are only counted.
const LISTED_PROBLEMS: usize = 3;

/// Sums up a single node, with its peers below it in the table. Call it while they are still
/// connected. `end` says why it stops.
pub(super) fn of_node(run: &LiveRun, end: &str) -> Option<String> {
    let snapshot = run.snapshot();
    let assessment = &snapshot.assessment;
    let node = snapshot.nodes.first()?;

    let mut rows = vec![NodeRow {
        remark: "this node, with its total traffic".to_owned(),
        ..node_row(&snapshot, node)
    }];
    for peer in node.peers.iter().filter(|peer| peer.is_ready) {
        rows.push(peer_row(peer, "peer"));
    }
    for absent in &node.absent_peers {
        rows.extend(absent.last_seen.as_deref().map(|peer| peer_row(peer, "former peer")));
    }

    let mut lines = vec![
        format!("The node {} ran for {}, until {end}.", node.name, run_time(&snapshot)),
        format!(
            "It mined {}, and received {} from its peers.",
            plural(node.blocks_mined, "block", "blocks"),
            exact(node.blocks_received)
        ),
        format!("Its balance is {} coins.", coins(node.balance)),
    ];
    lines.extend(final_state(assessment));
    Some(below_table(&rows, &lines))
}

/// Sums up the nodes that `watch` has followed. `None` if it has found none.
#[cfg(feature = "rpc")]
pub(crate) fn of_watch(run: &LiveRun) -> Option<String> {
    let snapshot = run.snapshot();
    let assessment = &snapshot.assessment;
    if snapshot.nodes.is_empty() {
        return None;
    }

    let mut rows = Vec::new();
    for node in &snapshot.nodes {
        let condition = assessment.condition(node);
        let remark = if condition.severity().is_some() { condition.word() } else { "" };
        rows.push(NodeRow { remark: remark.to_owned(), ..node_row(&snapshot, node) });
    }

    let nodes = plural(rows.len() as u64, "node", "nodes");
    let mut lines = vec![format!("Watched {nodes} for {}.", run_time(&snapshot))];
    if !snapshot.other_networks.is_empty() {
        let networks =
            plural(snapshot.other_networks.len() as u64, "other network", "other networks");
        lines.push(format!("This summary leaves out your nodes on {networks}."));
    }
    lines.extend(final_state(assessment));
    Some(below_table(&rows, &lines))
}

/// Formats how long the run has lasted, in whole seconds as in the summary of a cluster.
fn run_time(snapshot: &Snapshot) -> String {
    format_duration(Duration::from_secs(snapshot.clock.position().as_secs()))
}

fn below_table(rows: &[NodeRow], lines: &[String]) -> String {
    let lines: Vec<String> = lines.iter().map(|line| sanitize(line)).collect();
    format!("{}\n{}", node_table::text(rows), lines.join("\n"))
}

fn node_row(snapshot: &Snapshot, node: &NodeSnapshot) -> NodeRow {
    let all_peers = snapshot.nodes.iter().flat_map(|judge| &judge.peers);
    let reputations: Vec<f64> = all_peers
        .filter(|peer| peer.node == Some(node.index))
        .map(|peer| peer.reputation)
        .collect();
    let peers = node.peers.iter().filter(|peer| peer.is_ready).count() as u64;
    let has_reported = !node.tip.is_empty();

    NodeRow {
        name: node.name.clone(),
        height: has_reported.then_some(node.height),
        peers: node.is_running().then_some(peers),
        reputation: (!reputations.is_empty())
            .then(|| reputations.iter().sum::<f64>() / reputations.len() as f64),
        bytes_received: has_reported.then_some(node.bytes.0),
        bytes_sent: has_reported.then_some(node.bytes.1),
        remark: String::new(),
        is_adversary: node.adversary.is_some(),
    }
}

/// Builds the summary table's row for a peer. Its traffic is what the node has received from this
/// peer and sent to it, so that the rows add up to the node's own.
fn peer_row(peer: &Peer, remark: &str) -> NodeRow {
    let (received, sent) = peer.bytes;
    NodeRow {
        name: format!("  {}", peer.name),
        height: Some(peer.height),
        peers: None,
        reputation: Some(peer.reputation),
        bytes_received: Some(received),
        bytes_sent: Some(sent),
        remark: remark.to_owned(),
        is_adversary: false,
    }
}

/// Returns the status in the dashboard's header, and its worst problems with their advice.
fn final_state(assessment: &Assessment) -> Vec<String> {
    let mut lines = vec![format!("Final state: {}.", assessment.status().text)];

    let problems = assessment.problems();
    for group in problems.iter().take(LISTED_PROBLEMS) {
        lines.push(format!("  {}", group.problem.text));
    }
    if let more @ 1.. = problems.len().saturating_sub(LISTED_PROBLEMS) {
        lines.push(format!("  and {}", plural(more as u64, "more problem", "more problems")));
    }
    lines
}
