//! Follows a fault of a single node. It only learns what its peers think of it when they drop or ban it.

use super::progress::{Progress, Tone};
use rumormill_scenario::state::diagnosis::{Assessment, Condition};
use rumormill_scenario::state::model::{FaultKind, FaultLine, Node};
use rumormill_scenario::values::format;

pub(super) fn during(node: &Node, fault: &FaultLine) -> Progress {
    let (tone, text) = match (fault.kind, bans(node)) {
        (FaultKind::Partition, _) => (Tone::Busy, "You are offline".to_owned()),
        (FaultKind::Other, Some(bans)) => (Tone::Hostile, format!("You are {}, and {bans}", fault.text)),
        (FaultKind::Other, None) => (Tone::Hostile, format!("You are {}", fault.text)),
        _ => (Tone::Busy, format!("Your links are slow: {}", fault.text)),
    };
    Progress::ongoing(tone, text).during(Some(fault))
}

pub(super) fn after(node: &Node, assessment: &Assessment) -> Progress {
    if let Some(bans) = bans(node) {
        return Progress::ongoing(Tone::Busy, format!("{bans}. You can reconnect when that ends"));
    }
    if assessment.condition(node) != Condition::InSync {
        return Progress::ongoing(Tone::Busy, "The fault is over, but you aren't back in sync yet".to_owned());
    }

    let peers = node.peers.iter().filter(|peer| peer.is_ready).count() as u64;
    Progress::outcome(
        Tone::Good,
        format!("The fault is over, and you are in sync with {}", format::plural(peers, "peer", "peers")),
    )
}

fn bans(node: &Node) -> Option<String> {
    let names: Vec<String> =
        node.absent_peers.iter().filter(|peer| peer.has_banned_node()).map(|peer| peer.name.clone()).collect();
    (!names.is_empty()).then(|| format!("{} banned you", format::enumerate(&names, "peers")))
}
