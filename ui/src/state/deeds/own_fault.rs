//! Follows a fault of a single node. It only learns what its peers think of it when they drop or ban it.

use super::progress::{Progress, Tone};
use rumormill_scenario::state::diagnosis::{Assessment, Condition};
use rumormill_scenario::state::model::{FaultKind, FaultLine, Node};
use rumormill_scenario::values::format;

pub(super) fn during(node: &Node, fault: &FaultLine) -> Progress {
    let (tone, text) = match (fault.kind, bans(node)) {
        (FaultKind::Partition, _) => (Tone::Busy, "You are offline".to_owned()),
        // The time left would be taken for that of the ban.
        (FaultKind::Other, Some(bans)) => return Progress::ongoing(Tone::Hostile, format!("You are {}, and {bans}", fault.text)),
        (FaultKind::Other, None) => (Tone::Hostile, format!("You are {}", fault.text)),
        _ => (Tone::Busy, format!("Your links are slow: {}", fault.text)),
    };
    Progress::ongoing(tone, text).during(Some(fault))
}

/// `None` while the header and the problems say why the node isn't in sync, which may have nothing to do with the fault.
pub(super) fn after(node: &Node, assessment: &Assessment) -> Option<Progress> {
    if let Some(bans) = bans(node) {
        return Some(Progress::ongoing(Tone::Busy, format!("{bans}. You can reconnect once the ban is over")));
    }

    let peers = node.peers.iter().filter(|peer| peer.is_ready).count() as u64;
    let text = format!("You are back in sync with {}", format::plural(peers, "peer", "peers"));
    (assessment.condition(node) == Condition::InSync).then(|| Progress::outcome(Tone::Good, text))
}

fn bans(node: &Node) -> Option<String> {
    let names: Vec<String> =
        node.absent_peers.iter().filter(|peer| peer.has_banned_node()).map(|peer| peer.name.clone()).collect();
    (!names.is_empty()).then(|| format!("{} banned you", format::enumerate(&names, "peers")))
}
