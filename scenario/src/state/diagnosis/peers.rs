//! What nodes have observed about their peers. A peer has each finding once, however many nodes
//! agree on it.

use super::finding::{Finding, Loss};
use crate::state::limits::REPUTATION_WINDOW;
use crate::state::model::{Ban, NodeSnapshot, Peer, PeerTrouble, Snapshot};
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// The smallest recent loss of reputation, in points, that is reported as a problem.
const REPUTATION_LOSS: f64 = 10.0;
/// The number of messages queued for a peer at which its outbox is reported as full. It is far more
/// than one block causes.
const OUTBOX_MESSAGES: u64 = 500;
/// The number of bytes queued for a peer at which its outbox is reported as full: several full
/// blocks.
const OUTBOX_BYTES: u64 = 4_000_000;

pub(super) fn bans<'a>(snapshot: &'a Snapshot, findings: &mut Vec<Finding<'a>>) {
    let mut bans: BTreeMap<&str, Vec<(&NodeSnapshot, &Ban)>> = BTreeMap::new();
    for node in &snapshot.nodes {
        for ban in node.bans.iter().filter(|ban| ban.until > snapshot.clock.elapsed) {
            bans.entry(&ban.id).or_default().push((node, ban));
        }
    }
    findings.extend(bans.into_values().map(Finding::Banned));
}

pub(super) fn complaints<'a>(snapshot: &'a Snapshot, findings: &mut Vec<Finding<'a>>) {
    let mut penalized: BTreeMap<&str, (&NodeSnapshot, &Peer, Loss<'_>)> = BTreeMap::new();
    let mut troubled = BTreeSet::new();

    for node in &snapshot.nodes {
        for peer in &node.peers {
            if let Some(loss) = recent_loss(snapshot, peer)
                && penalized
                    .get(&peer.id.as_str())
                    .is_none_or(|(_, known, _)| peer.reputation < known.reputation)
            {
                penalized.insert(&peer.id, (node, peer, loss));
            }
            if peer.outbox.messages >= OUTBOX_MESSAGES || peer.outbox.bytes >= OUTBOX_BYTES {
                findings.push(Finding::FullOutbox(node, peer));
            }
            // Only the first node to report a peer's trouble gets a finding.
            if let Some(finding) = trouble(snapshot, node, peer)
                && troubled.insert(&peer.id)
            {
                findings.push(finding);
            }
        }
    }
    findings.extend(
        penalized.into_values().map(|(node, peer, loss)| Finding::Penalized(node, peer, loss)),
    );
}

fn trouble<'a>(snapshot: &Snapshot, node: &'a NodeSnapshot, peer: &'a Peer) -> Option<Finding<'a>> {
    // Report silence only for an external peer. If the peer is observed, either it or the link has
    // a finding of its own.
    if let Some(since) = peer.silent_since {
        return peer.node.is_none().then_some(Finding::PeerSilent(node, peer, since));
    }
    // An experiment floods its nodes on purpose.
    if snapshot.viewpoint().is_experiment() {
        return None;
    }
    matches!(snapshot.peer_trouble(node, peer)?, PeerTrouble::Flooding(_))
        .then_some(Finding::Flooding(node, peer))
}

fn recent_loss<'a>(snapshot: &Snapshot, peer: &'a Peer) -> Option<Loss<'a>> {
    let since = snapshot.clock.elapsed.saturating_sub(REPUTATION_WINDOW);
    let listed = peer.reputation_history.iter().map(|it| Loss {
        points: -it.delta,
        reason: &it.reason,
        at: it.at,
    });
    let unlisted = peer.unlisted_penalties.iter().map(|it| Loss {
        points: it.loss,
        reason: &it.reason,
        at: it.at,
    });

    // Both lists are newest first, so the sum keeps the reason and time of its first penalty.
    let recent = listed.chain(unlisted).filter(|loss| loss.points > 0.0 && loss.at >= since);
    let sum = recent
        .reduce(|latest, earlier| Loss { points: latest.points + earlier.points, ..latest })?;
    (sum.points >= REPUTATION_LOSS).then_some(sum)
}
