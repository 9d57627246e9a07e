//! Notices about peers that are in trouble while the node that observes them is healthy.

use super::symptom::Symptom;
use super::{report, time_since};
use crate::state::model::{Peer, PeerTrouble, ProblemKind, RunKind, Severity, Snapshot, Subject};
use crate::values::format;
use std::collections::BTreeSet;

/// Reports each silent peer once. If it is observed, either it or the link has a problem of its own.
pub(super) fn silent(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let mut reported = BTreeSet::new();
    for node in &snapshot.nodes {
        for peer in node.peers.iter().filter(|peer| peer.node.is_none()) {
            if let Some(since) = peer.silent_since
                && reported.insert(&peer.id)
            {
                let text = format!("{} has been silent for {}", peer.name, time_since(snapshot, since));
                let subject = Subject::Peer { node: node.index, connection: peer.connection };
                // The node itself is healthy, and drops the peer if that goes on.
                report(problems, ProblemKind::PeerSilent, Severity::Notice, subject, text);
            }
        }
    }
}

/// Reports each flooding peer once. An experiment floods its nodes on purpose.
pub(super) fn flooding(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    if snapshot.kind == RunKind::Experiment {
        return;
    }

    let mut reported = BTreeSet::new();
    for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
        for peer in &node.peers {
            if let Some(PeerTrouble::Flooding(rate)) = snapshot.peer_trouble(node, peer)
                && reported.insert(&peer.id)
            {
                let kind = commonest_kind(peer).map(|kind| format!("; most of its messages were of the kind \"{kind}\""));
                let rate = format::exact(rate);
                let headline = format!("{} floods {} with {rate} messages a second", peer.name, node.name);
                let text = format!("{headline}{}", kind.unwrap_or_default());
                let subject = Subject::Peer { node: node.index, connection: peer.connection };
                report(problems, ProblemKind::PeerFlooding, Severity::Notice, subject, text).headline(headline, "");
            }
        }
    }
}

/// The kind of more than half of the messages that a peer has sent.
fn commonest_kind(peer: &Peer) -> Option<&str> {
    let kinds = peer.kinds.as_deref()?;
    let all = kinds.iter().fold(0, |sum: u64, kind| sum.saturating_add(kind.messages.0));
    kinds.iter().find(|kind| kind.messages.0 > all / 2).map(|kind| kind.kind.as_ref())
}
