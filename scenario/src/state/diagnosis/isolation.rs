//! Finds the nodes without peers, and what keeps nodes apart.

use super::WARM_UP;
use super::finding::{Barrier, Finding, Isolation};
use super::readiness::{RECENT, is_alone};
use crate::state::model::{Absence, AbsentPeer, Ban, NodeSnapshot, ReasonKind, Snapshot};
use rumormill_node::proto::{DUPLICATE_KEY_WARNING, host_name};
use std::net::SocketAddr;
use std::time::Duration;

impl AbsentPeer {
    fn reason(&self) -> Option<ReasonKind> {
        match &self.absence {
            Absence::Dialing => None,
            Absence::Refused(reason) | Absence::Left(reason) => Some(reason.kind()),
        }
    }

    /// Returns whether the peer's last dial or connection ended because it has banned the node.
    pub fn has_banned_node(&self) -> bool {
        self.reason() == Some(ReasonKind::Banned)
    }

    /// Returns whether no node seems to be listening at the peer's address.
    pub fn is_not_answering(&self) -> bool {
        // A former peer keeps the reason for which it left, but only a failed dial gives it a next
        // attempt.
        let has_died = self.was_lost && self.next_attempt.is_some();
        has_died || matches!(self.reason(), None | Some(ReasonKind::NoAnswer | ReasonKind::Stopped))
    }

    /// Returns whether the peer is on another machine and has never answered, which suggests that
    /// it listens only on loopback.
    pub(super) fn may_be_on_loopback(&self) -> bool {
        self.id.is_none()
            && self.address.parse().is_ok_and(|address: SocketAddr| !address.ip().is_loopback())
    }
}

/// Whether a node has found no peer although it had enough time.
pub(crate) fn has_no_peers(snapshot: &Snapshot, node: &NodeSnapshot) -> bool {
    is_alone(node) && snapshot.clock.elapsed.saturating_sub(node.started_at) >= WARM_UP
}

pub(super) fn no_peers<'a>(snapshot: &'a Snapshot, node: &'a NodeSnapshot) -> Option<Finding<'a>> {
    (node.adversary.is_none() && has_no_peers(snapshot, node))
        .then(|| Finding::NoPeers(node, why_alone(snapshot, node)))
}

fn why_alone<'a>(snapshot: &'a Snapshot, node: &'a NodeSnapshot) -> Isolation<'a> {
    if snapshot.has_cut_link(node.index) || snapshot.is_offline(node) {
        return Isolation::Barrier(Barrier::Fault);
    }

    // Look for a ban between it and another observed node, and then for its ban of a former peer.
    let involves_node = |one: u32, other: u32| one == node.index || other == node.index;
    if let Some(ban) = ban_between(snapshot, &involves_node) {
        return Isolation::Barrier(ban);
    }
    let is_of_former_peer =
        |ban: &&Ban| node.absent_peers.iter().any(|peer| peer.id.as_ref() == Some(&ban.id));
    if let Some(ban) = node.bans.iter().find(is_of_former_peer) {
        return Isolation::Barrier(Barrier::Ban(node, ban));
    }

    if has_duplicate_key(node) {
        return Isolation::SameKey;
    }
    if node.is_first && node.peers.is_empty() && node.known_addresses == 0 {
        return Isolation::NoAddress;
    }

    let absent = node.absent_peers.iter().find_map(|peer| match &peer.absence {
        Absence::Dialing => None,
        Absence::Refused(reason) | Absence::Left(reason) => Some(Isolation::Absent(peer, reason)),
    });
    absent.unwrap_or(Isolation::Unknown)
}

/// Returns whether a node has warned that another node has its key, and that warning was still
/// recent when the node lost its last peer. An old warning has to count, because it is seldom
/// repeated.
fn has_duplicate_key(node: &NodeSnapshot) -> bool {
    node.warnings.iter().any(|(at, text)| {
        text.starts_with(DUPLICATE_KEY_WARNING) && at.saturating_add(RECENT) >= node.alone_since
    })
}

/// Returns whether a warning about a duplicate key is obsolete, because all of the node's peers
/// have connected since.
pub(super) fn is_duplicate_key_resolved(node: &NodeSnapshot, at: Duration, warning: &str) -> bool {
    let mut peers = node.peers.iter().filter(|peer| peer.is_ready);
    warning.starts_with(DUPLICATE_KEY_WARNING)
        && !is_alone(node)
        && peers.all(|peer| peer.connected_at > at)
}

/// Returns the ban that ends first among those between running nodes for which `are_apart` holds.
pub(super) fn ban_between<'a>(
    snapshot: &'a Snapshot,
    are_apart: &dyn Fn(u32, u32) -> bool,
) -> Option<Barrier<'a>> {
    let running = snapshot.nodes.iter().filter(|node| node.is_running());
    let bans = running.clone().flat_map(|node| node.bans.iter().map(move |ban| (node, ban)));
    let between = bans.filter(|(node, ban)| {
        running.clone().any(|other| {
            other.index != node.index
                && are_apart(node.index, other.index)
                && applies_to(ban, other)
        })
    });
    let (node, ban) = between.min_by_key(|(_, ban)| ban.until)?;
    Some(Barrier::Ban(node, ban))
}

fn applies_to(ban: &Ban, node: &NodeSnapshot) -> bool {
    ban.id == node.id
        || node.address.parse().is_ok_and(|address: SocketAddr| host_name(address.ip()) == ban.name)
}
