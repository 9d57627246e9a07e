//! Where each node stands at the end of a run, for the table before its summary.
//!
//! The rows come from the facts that every run collects anyway. The dashboard's state has them too,
//! but would triple the cost of a large run.

use super::RunFacts;
use super::network::Network;
use super::node_facts::NodeFacts;
use crate::values::format::plural;

/// One node in the table at the end of a run. Figures that aren't known are `None`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeRow {
    pub name: String,
    pub height: Option<u64>,
    pub peers: Option<u64>,
    /// The mean reputation that the node's peers give it, in points.
    pub reputation: Option<f64>,
    pub bytes_received: Option<u64>,
    pub bytes_sent: Option<u64>,
    /// A remark on what is unusual about the node, such as `not running`. Usually empty.
    pub remark: String,
    pub is_adversary: bool,
}

/// The reputations and bans that the running nodes have given one node. Reputations are in
/// hundredths of a point.
#[derive(Clone, Default)]
struct Reputations {
    /// The reputations that the node has with its peers, and with the nodes that have banned it.
    current: Vec<i32>,
    after_penalties: Vec<i32>,
    bans: u64,
}

impl Reputations {
    /// Returns the node's mean reputation with its peers, in points. If all peers have dropped it,
    /// this is the mean of its reputations after their last penalties.
    fn reputation(&self) -> Option<f64> {
        let values = if self.current.is_empty() { &self.after_penalties } else { &self.current };
        if values.is_empty() {
            return None;
        }

        let sum: f64 = values.iter().copied().map(f64::from).sum();
        Some(sum / values.len() as f64 / 100.0)
    }
}

impl RunFacts {
    /// Returns a row for each node, in order of index, for the table at the end of a run.
    #[doc(hidden)]
    pub fn node_rows(&self) -> Vec<NodeRow> {
        let network = &self.network;

        let mut rows = Vec::new();
        for ((index, node), reputations) in (0..).zip(&network.nodes).zip(reputations(network)) {
            let is_adversary = !network.is_honest(index);
            rows.push(NodeRow {
                name: network.names.of(index),
                height: node.has_started.then_some(node.height),
                peers: node.is_running.then(|| node.peer_count()),
                reputation: reputations.reputation(),
                bytes_received: node.has_started.then_some(node.bytes.received),
                bytes_sent: node.has_started.then_some(node.bytes.sent),
                remark: remark(node, is_adversary, reputations.bans),
                is_adversary,
            });
        }
        rows
    }
}

/// Collects the reputations and bans that each node has received, in order of its index.
fn reputations(network: &Network) -> Vec<Reputations> {
    let mut all = vec![Reputations::default(); network.nodes.len()];
    for judge in network.running_nodes() {
        for connection in judge.ready_peers() {
            if let Some(peer) = network.index(&connection.peer) {
                all[peer as usize].current.extend(connection.reputation());
            }
        }
        for (peer, reputation) in judge.penalized.iter() {
            all[*peer as usize].after_penalties.push(*reputation);
        }
        for peer in judge.banned.iter() {
            all[*peer as usize].bans += 1;
            all[*peer as usize].current.extend(judge.penalized.get(peer));
        }
    }
    all
}

fn remark(node: &NodeFacts, is_adversary: bool, bans: u64) -> String {
    let mut parts = Vec::new();
    if !node.is_running {
        parts.push(if node.has_started { "not running" } else { "not started" }.to_owned());
    }
    if is_adversary {
        parts.push("adversary".to_owned());
    }
    if bans > 0 {
        parts.push(format!("banned by {}", plural(bans, "node", "nodes")));
    }
    parts.join(", ")
}
