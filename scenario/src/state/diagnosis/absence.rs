//! Nodes that don't run or don't answer, and the chain that halts without them.

use super::symptom::{Symptom, report_with_keys};
use super::{in_log, time_since};
use crate::state::model::{FaultKind, Node, NodeState, Peer, ProblemKind, RunKind, Severity, Snapshot, Subject};
use crate::values::format;
use std::time::Duration;

/// The peers of a process that has ended have lost their connections after this time, and have received its last messages.
const LAST_WORDS: Duration = Duration::from_secs(2);

/// Whether the watcher has lost a node that its peers still reach.
pub(super) fn is_unreachable(snapshot: &Snapshot, node: &Node) -> bool {
    if snapshot.kind != RunKind::Watch || node.state != NodeState::Down || node.has_stopped_cleanly {
        return false;
    }

    let noticed = node.state_since.saturating_add(LAST_WORDS);
    let mut answering = connections_to(snapshot, node).filter(|peer| peer.is_ready && peer.silent_since.is_none());
    if node.is_silent {
        // A frozen node keeps its connections.
        answering.any(|peer| peer.heard_at > Some(noticed))
    } else {
        snapshot.clock.elapsed >= noticed && answering.next().is_some()
    }
}

/// A node that has never answered has no id yet, and goes by its address.
fn connections_to<'a>(snapshot: &'a Snapshot, node: &'a Node) -> impl Iterator<Item = &'a Peer> {
    let peers = snapshot.nodes.iter().flat_map(|other| &other.peers);
    peers.filter(|peer| peer.node == Some(node.index) || peer.address == node.name)
}

impl Snapshot {
    /// The nodes that have mined, if the chain has halted because none of them runs. It is empty while peers that aren't observed may mine.
    pub(super) fn lost_miners(&self) -> Vec<&Node> {
        let miners: Vec<&Node> = self.nodes.iter().filter(|node| node.mining.is_some_and(|it| it.tries_per_second > 0)).collect();
        let is_gone = |node: &&Node| node.state == NodeState::Down && !node.is_silent && !is_unreachable(self, node);
        let is_network_known = self.external_peers.is_empty() && self.nodes.iter().any(Node::is_running);
        if is_network_known && miners.iter().all(is_gone) { miners } else { Vec::new() }
    }
}

/// `bob, the only miner, is down`
pub(super) fn describe_lost_miners(miners: &[&Node]) -> Option<String> {
    Some(match miners {
        [] => return None,
        [only] if only.has_stopped_cleanly => format!("{}, the only miner, has stopped", only.name),
        [only] => format!("{}, the only miner, is down", only.name),
        _ => format!("none of the {} miners runs", miners.len()),
    })
}

pub(super) fn nodes_down(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let miners = snapshot.lost_miners();
    for node in snapshot.nodes.iter().filter(|node| node.state == NodeState::Down && !node.has_stopped_cleanly) {
        if is_unreachable(snapshot, node) {
            report_unreachable(node, problems);
        } else if node.is_silent {
            report_silent(snapshot, node, problems);
        } else {
            let symptom = report_down(snapshot, node, problems);
            if miners.iter().any(|miner| miner.index == node.index)
                && let Some(cause) = describe_lost_miners(&miners)
            {
                symptom.headline(format!("{cause}, so the chain has halted"), "Start a node that mines");
            }
        }
    }
}

fn reason(node: &Node) -> &str {
    node.reason.as_deref().unwrap_or("unknown reason")
}

fn report_unreachable(node: &Node, problems: &mut Vec<Symptom>) {
    let name = &node.name;
    let text =
        format!("{name} is unreachable from here, but its peers reach it. Check the way to its RPC port ({})", reason(node));
    report_with_keys(problems, ProblemKind::NodeDown, Severity::Warning, Subject::Node(node.index), text, "");
}

fn report_silent(snapshot: &Snapshot, node: &Node, problems: &mut Vec<Symptom>) {
    let silence = format!("{} hasn't answered for {}", node.name, time_since(snapshot, node.state_since));
    let is_linked = connections_to(snapshot, node).next().is_some();
    let text = match reason(node) {
        _ if is_linked => format!("{silence}, but its peers are still connected to it"),
        // A timeout would only say the same thing again. Recordings hold reasons as text.
        reason if reason.starts_with("no answer") => silence.clone(),
        reason => format!("{silence}: {reason}"),
    };

    let subject = Subject::Node(node.index);
    let symptom = report_with_keys(problems, ProblemKind::NodeDown, Severity::Warning, subject, text, &keys(snapshot, node));
    if is_linked {
        symptom.headline(format!("{silence}, and may be frozen"), "Its peers are still connected to it");
    }
}

fn report_down<'a>(snapshot: &Snapshot, node: &Node, problems: &'a mut Vec<Symptom>) -> &'a mut Symptom {
    let name = &node.name;
    let reason = reason(node);
    let fault = snapshot.active_fault(FaultKind::Kill, node.index);
    let back = fault.and_then(|fault| fault.time_left(snapshot.clock.elapsed));
    let back = back.map(|left| format!("; back in {}", format::duration(left))).unwrap_or_default();

    let text = if snapshot.kind == RunKind::Watch && node.id.is_empty() {
        // Nobody knows since when.
        format!("{name} is down: {reason}")
    } else {
        format!("{name} down {}: {reason}{back}", time_since(snapshot, node.state_since))
    };
    report_with_keys(problems, ProblemKind::NodeDown, Severity::Critical, Subject::Node(node.index), text, &keys(snapshot, node))
}

fn keys(snapshot: &Snapshot, node: &Node) -> String {
    // Members of a class run on other machines.
    if snapshot.controls.faults && snapshot.ranking.is_none() {
        "Press r to restart it".to_owned()
    } else if snapshot.kind == RunKind::Watch && !snapshot.is_single() {
        let dismiss = if snapshot.controls.peers && !node.is_silent { ", and D dismisses it" } else { "" };
        format!("Enter shows its last log lines{dismiss}")
    } else {
        in_log(snapshot, "its last log lines")
    }
}
