//! Finds the nodes without peers, and what keeps nodes apart.

use super::agreement::{blocks_behind, cut_cause};
use super::readiness::{is_alone, needs_peers};
use super::{WARM_UP, behind, in_log, in_peers, report_with_keys};
use crate::state::model::{Ban, Node, Problem, ProblemKind, Severity, Snapshot, Subject};
use crate::values::format;
use rumormill_node::proto::host_name;
use std::net::SocketAddr;
use std::time::Duration;

/// Whether a node has found no peer although it had enough time.
pub fn has_no_peers(snapshot: &Snapshot, node: &Node) -> bool {
    is_alone(node) && snapshot.clock.elapsed.saturating_sub(node.started_at) >= WARM_UP
}

pub(super) fn no_peers(snapshot: &Snapshot, problems: &mut Vec<Problem>) {
    for node in snapshot.nodes.iter().filter(|node| node.adversary.is_none() && has_no_peers(snapshot, node)) {
        let (cause, keys) = why_alone(snapshot, node);
        // Its own branch may be complete, and still be behind the best one.
        let lag = node.lag.max(blocks_behind(snapshot, &[node]));
        let lag = if lag > 0 { format!(" and is {}", behind(lag)) } else { String::new() };

        let text = format!("{} has no peers{lag}: {cause}", node.name);
        let severity = if needs_peers(snapshot, node) { Severity::Warning } else { Severity::Notice };
        report_with_keys(problems, ProblemKind::NoPeers, severity, Subject::Node(node.index), text, &keys);
    }
}

/// The cause, and the keys that help.
fn why_alone(snapshot: &Snapshot, node: &Node) -> (String, String) {
    if node.is_first && node.peers.is_empty() && node.known_addresses == 0 {
        let cause = "it has no known addresses. Connect to it from another node, or start it with an address";
        return (cause.to_owned(), String::new());
    }
    if snapshot.has_cut_link(node.index)
        && let Some((cause, keys)) = cut_cause(snapshot, Some(node))
    {
        return (cause, keys.to_owned());
    }
    if let Some(cause) = ban_cause(snapshot, |one, other| one.index == node.index || other.index == node.index) {
        return (cause, in_peers("the bans"));
    }
    if let Some(ban) = node.bans.iter().find(|ban| node.absent_peers.iter().any(|peer| peer.id.as_ref() == Some(&ban.id))) {
        return (format!("it has banned {} for another {}", ban.name, time_left(snapshot, ban)), in_peers("the bans"));
    }

    match (node.peers.len(), node.known_addresses) {
        (0, _) if snapshot.is_single() && node.absent_peers.is_empty() => {
            let keys = if snapshot.controls.peers { "Press a to connect to one" } else { "" };
            ("it knows no address of another node".to_owned(), keys.to_owned())
        }
        (0, 0) => ("no connection to its known addresses".to_owned(), in_log(snapshot, "what it tried")),
        (0, known) => {
            let known = format::plural(known.into(), "known address", "known addresses");
            (format!("no connection to its {known}"), in_log(snapshot, "what it tried"))
        }
        (handshakes, _) => (format!("incomplete handshakes: {handshakes}"), in_peers("them")),
    }
}

/// Names the bans between running nodes that `are_apart`: `n1 has banned n4 for another 9m 12s, with 2 more bans`
pub(super) fn ban_cause(snapshot: &Snapshot, are_apart: impl Fn(&Node, &Node) -> bool) -> Option<String> {
    let running = || snapshot.nodes.iter().filter(|node| node.is_running());
    let mut bans = Vec::new();
    for node in running() {
        for ban in &node.bans {
            let banned = running().find(|other| other.index != node.index && are_apart(node, other) && applies_to(ban, other));
            bans.extend(banned.map(|banned| (node, ban, banned)));
        }
    }

    let (node, ban, banned) = bans.first()?;
    let first = format!("{} has banned {} for another {}", node.name, banned.name, time_left(snapshot, ban));
    Some(match bans.len() as u64 - 1 {
        0 => first,
        more => format!("{first}, with {}", format::plural(more, "more ban", "more bans")),
    })
}

fn applies_to(ban: &Ban, node: &Node) -> bool {
    ban.id == node.id || node.address.parse().is_ok_and(|address: SocketAddr| host_name(address.ip()) == ban.name)
}

pub(super) fn time_left(snapshot: &Snapshot, ban: &Ban) -> String {
    format::duration(ban.until.saturating_sub(snapshot.clock.elapsed).max(Duration::from_secs(1)))
}
