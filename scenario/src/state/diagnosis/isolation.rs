//! Finds the nodes without peers, and what keeps nodes apart.

use super::agreement::{blocks_behind, cut_cause};
use super::readiness::{RECENT, is_alone, needs_peers};
use super::symptom::{Headline, Symptom};
use super::{WARM_UP, behind, in_log, in_peers, report_with_keys};
use crate::state::model::{Absence, Ban, Node, ProblemKind, Severity, Snapshot, Subject};
use crate::values::format;
use rumormill_node::proto::host_name;
use std::net::SocketAddr;
use std::time::Duration;

/// How a node's warning about another one with its key begins.
pub(super) const DUPLICATE_KEY: &str = "duplicate node key";
pub(super) const OWN_KEY: &str = "Stop one, or start it with an empty --data-dir";

/// Why a node has no peers.
struct Cause {
    /// Follows the statement that it has none.
    text: String,
    /// Comes before that statement, and names the node.
    headline: Headline,
    keys: String,
}

impl Cause {
    fn new(text: String, headline: String, advice: &str, keys: &str) -> Self {
        Self { text, headline: Headline::new(headline, advice), keys: keys.to_owned() }
    }
}

/// Whether a node has found no peer although it had enough time.
pub fn has_no_peers(snapshot: &Snapshot, node: &Node) -> bool {
    is_alone(node) && snapshot.clock.elapsed.saturating_sub(node.started_at) >= WARM_UP
}

pub(super) fn no_peers(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    for node in snapshot.nodes.iter().filter(|node| node.adversary.is_none() && has_no_peers(snapshot, node)) {
        let Cause { text: cause, headline, keys } = why_alone(snapshot, node);
        // Its own branch may be complete, and still be behind the best one.
        let lag = node.lag.max(blocks_behind(snapshot, &[node]));
        let lag = if lag > 0 { format!(" and is {}", behind(lag)) } else { String::new() };

        let text = format!("{} has no peers{lag}: {cause}", node.name);
        let severity = if needs_peers(snapshot, node) { Severity::Warning } else { Severity::Notice };
        report_with_keys(problems, ProblemKind::NoPeers, severity, Subject::Node(node.index), text, &keys)
            .headline(format!("{}, so it has no peers", headline.cause), &headline.advice);
    }
}

fn why_alone(snapshot: &Snapshot, node: &Node) -> Cause {
    let name = &node.name;
    if node.is_first && node.peers.is_empty() && node.known_addresses == 0 {
        let advice = "Connect to it from another node, or start it with an address";
        return Cause::new(format!("it has no known addresses. {advice}"), format!("{name} knows no address"), advice, "");
    }
    if snapshot.has_cut_link(node.index)
        && let Some((cause, keys)) = cut_cause(snapshot, Some(node))
    {
        return Cause::new(cause, format!("a fault cuts off {name}"), "", keys);
    }
    if let Some(cause) = ban_cause(snapshot, |one, other| one.index == node.index || other.index == node.index) {
        return Cause::new(cause.clone(), format!("bans cut off {name}"), &cause, &in_peers("the bans"));
    }
    if let Some(ban) = node.bans.iter().find(|ban| node.absent_peers.iter().any(|peer| peer.id.as_ref() == Some(&ban.id))) {
        let left = time_left(snapshot, ban);
        let text = format!("it has banned {} for another {left}", ban.name);
        let advice = format!("The ban ends in {left}");
        return Cause::new(text, format!("{name} has banned {}", ban.name), &advice, &in_peers("the bans"));
    }
    if has_twin(node) {
        return Cause::new(format!("another node has its key. {OWN_KEY}"), format!("another node has {name}'s key"), OWN_KEY, "");
    }

    let known = match (node.peers.len(), node.known_addresses) {
        (0, _) if snapshot.is_single() && node.absent_peers.is_empty() => {
            let keys = if snapshot.controls.peers { "Press a to connect to one" } else { "" };
            return Cause::new("it knows no address of another node".to_owned(), format!("{name} knows no address"), "", keys);
        }
        (0, 0) => "known addresses".to_owned(),
        (0, known) => format::plural(known.into(), "known address", "known addresses"),
        (handshakes, _) => {
            let text = format!("incomplete handshakes: {handshakes}");
            return Cause::new(text, format!("{name} completes no handshake"), "", &in_peers("them"));
        }
    };
    let headline = format!("{name} reaches no known address");
    Cause::new(format!("no connection to its {known}"), headline, &latest_refusal(node), &in_log(snapshot, "what it tried"))
}

/// `bob: it shut down`
fn latest_refusal(node: &Node) -> String {
    let mut reasons = node.absent_peers.iter().filter_map(|peer| match &peer.absence {
        Absence::Dialing => None,
        Absence::Refused(reason) | Absence::Left(reason) => Some(format!("{}: {reason}", peer.name)),
    });
    reasons.next().unwrap_or_default()
}

/// Whether a node has warned of another one with its key, and has had no peer for long since. It seldom repeats that warning.
fn has_twin(node: &Node) -> bool {
    node.warnings.iter().any(|(at, text)| text.starts_with(DUPLICATE_KEY) && at.saturating_add(RECENT) >= node.alone_since)
}

/// Whether a warning is about a duplicate key, and the node has since got the peers that the other one kept from it.
pub(super) fn is_rid_of_twin(node: &Node, at: Duration, warning: &str) -> bool {
    let mut peers = node.peers.iter().filter(|peer| peer.is_ready);
    warning.starts_with(DUPLICATE_KEY) && !is_alone(node) && peers.all(|peer| peer.connected_at > at)
}

/// The bans between running nodes that `are_apart`, in the order of the nodes that have made them: each with that node first, and the
/// banned one last.
pub(super) fn bans_between(snapshot: &Snapshot, are_apart: impl Fn(&Node, &Node) -> bool) -> Vec<(&Node, &Ban, &Node)> {
    let running = || snapshot.nodes.iter().filter(|node| node.is_running());
    let mut bans = Vec::new();
    for node in running() {
        for ban in &node.bans {
            let banned = running().find(|other| other.index != node.index && are_apart(node, other) && applies_to(ban, other));
            bans.extend(banned.map(|banned| (node, ban, banned)));
        }
    }
    bans
}

/// Names those bans: `n1 has banned n4 for another 9m 12s, with 2 more bans`
pub(super) fn ban_cause(snapshot: &Snapshot, are_apart: impl Fn(&Node, &Node) -> bool) -> Option<String> {
    let bans = bans_between(snapshot, are_apart);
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
