//! Finds the machines whose network is bad: most of their links are poor, while those between the others are fine.
//!
//! A lossy link is silent only now and then, and rarely drops. So it is also *poor* if its pongs are often late, which is how TCP's
//! retransmissions show. That is too weak a sign to blame one link, but not when the links of one node have it in common.

use super::links::{BadLinks, Ends, FarEnd, between, ends_of, is_explained, is_judged};
use super::symptom::Headline;
use super::{fault_label, undo_keys};
use crate::state::model::{FaultKind, Link, LinkEnd, Node, NodeState, Peer, RunKind, Snapshot};
use crate::values::format;
use std::net::SocketAddr;
use std::time::Duration;

/// A pong is late if it takes this many microseconds more than the quickest one. TCP waits 200 ms before it sends a packet again.
const LATE: u64 = 150_000;
/// This many of the latest pongs must be late. A process that stands still for a moment delays only one.
const LATE_PONGS: usize = 2;
const LATEST_PONGS: usize = 10;
/// A link that has broken is poor for this long. By then, its new connection has pongs to tell.
const AFTER_BREAK: Duration = Duration::from_secs(20);
/// A fault that drops this many packets in a million makes a link poor.
const HEAVY_LOSS: u32 = 100_000;

/// A node with at least two poor links, which are at least two thirds of all its links.
#[derive(Clone, Copy, Debug)]
pub(super) struct BadNetwork {
    pub node: u32,
    pub poor: usize,
    pub all: usize,
    /// There are links between other nodes, and none of them is poor.
    is_only_one: bool,
}

/// Whether late pongs are enough for a warning. That takes the links of other machines to compare with, and keeps the health that
/// scripts ask a node or a cluster for independent of them.
pub(super) fn compares_machines(snapshot: &Snapshot) -> bool {
    snapshot.kind == RunKind::Watch && !snapshot.is_single()
}

pub(super) fn find(snapshot: &Snapshot, bad: &BadLinks) -> Vec<BadNetwork> {
    let poor = poor_links(snapshot, bad);
    if poor.len() < 2 {
        return Vec::new();
    }
    let all = all_links(snapshot, &poor);

    let mut found = Vec::new();
    for node in snapshot.nodes.iter().filter(|node| is_judged(node)) {
        let own = count_of(node.index, &poor);
        if own >= 2 && 3 * own >= 2 * count_of(node.index, &all) {
            found.push(BadNetwork { node: node.index, poor: own, all: count_of(node.index, &all), is_only_one: false });
        }
    }

    // If the other links are poor too, no machine stands out.
    let poor_elsewhere = count_elsewhere(&found, &poor);
    let all_elsewhere = count_elsewhere(&found, &all);
    let running = snapshot.nodes.iter().filter(|node| node.is_running()).count();
    if 2 * found.len() > running.max(2) || 4 * poor_elsewhere > all_elsewhere {
        return Vec::new();
    }

    if let [only] = &mut found[..] {
        only.is_only_one = all_elsewhere > 0 && poor_elsewhere == 0;
    }
    found
}

/// Sorted, and each once.
fn poor_links(snapshot: &Snapshot, bad: &BadLinks) -> Vec<Ends> {
    let mut poor: Vec<Ends> = bad.ends().collect();
    if snapshot.kind == RunKind::Experiment {
        // Its preset may ask for jitter and loss, so late pongs mean nothing.
        if snapshot.faults.iter().any(|fault| fault.kind == FaultKind::Loss) {
            poor.extend(snapshot.links.iter().filter_map(heavily_lossy));
        }
    } else {
        for node in snapshot.nodes.iter().filter(|node| is_judged(node)) {
            add_observed(snapshot, node, &mut poor);
        }
    }

    poor.sort_unstable();
    poor.dedup();
    poor
}

fn heavily_lossy(link: &Link) -> Option<Ends> {
    let LinkEnd::Node(to) = link.to else { return None };
    let (there, back) = link.configured?;
    (there.loss.max(back.loss) >= HEAVY_LOSS).then_some((link.from, FarEnd::Node(to)))
}

fn add_observed(snapshot: &Snapshot, node: &Node, poor: &mut Vec<Ends>) {
    for peer in node.peers.iter().filter(|peer| peer.is_ready) {
        let other = peer.node.and_then(|index| snapshot.node(index));
        // Pongs wait behind the blocks of a download.
        let is_download = node.state == NodeState::Syncing || other.is_some_and(|other| other.state == NodeState::Syncing);
        let is_unheard = peer.node.is_none() && peer.silent_since.is_some();
        if is_unheard || has_late_pongs(peer) && !is_download && other.is_none_or(is_judged) {
            poor.extend(ends_of(node, peer));
        }
    }

    for broken in &node.broken_links {
        // A peer that isn't observed may just have been killed.
        if let Some(other) = broken.node
            && snapshot.clock.elapsed.saturating_sub(broken.at) < AFTER_BREAK
            && !is_explained(snapshot, node, broken)
        {
            poor.push(between(node.index, other));
        }
    }
}

pub(super) fn has_late_pongs(peer: &Peer) -> bool {
    let Some(quickest) = peer.rtt_history.iter().min() else { return false };
    let latest = peer.rtt_history.iter().rev().take(LATEST_PONGS);
    latest.filter(|rtt| *rtt - quickest >= LATE).count() >= LATE_PONGS
}

/// The connected links, and the poor ones that have no connection at the moment.
fn all_links(snapshot: &Snapshot, poor: &[Ends]) -> Vec<Ends> {
    let mut all = poor.to_vec();
    for node in &snapshot.nodes {
        all.extend(node.peers.iter().filter(|peer| peer.is_ready).filter_map(|peer| ends_of(node, peer)));
    }
    all.sort_unstable();
    all.dedup();
    all
}

fn touches(node: u32, (near, far): Ends) -> bool {
    near == node || far == FarEnd::Node(node)
}

fn count_of(node: u32, links: &[Ends]) -> usize {
    links.iter().filter(|ends| touches(node, **ends)).count()
}

fn count_elsewhere(found: &[BadNetwork], links: &[Ends]) -> usize {
    links.iter().filter(|ends| !found.iter().any(|bad| touches(bad.node, **ends))).count()
}

impl BadNetwork {
    /// The headline, and the keys that help. `held` is the time for which its links have been well again.
    pub(super) fn headline(&self, snapshot: &Snapshot, held: Option<Duration>) -> (Headline, &'static str) {
        let name = snapshot.node_name(self.node);
        let links = if self.poor == self.all {
            format!("all of {name}'s links")
        } else {
            format!("{} of {name}'s {} links", self.poor, self.all)
        };

        if let Some(fault) = snapshot.active_fault(FaultKind::Loss, self.node) {
            let cause = format!("{links} lose packets by {}", fault_label(snapshot, fault));
            return (Headline::new(cause, ""), undo_keys(snapshot));
        }
        if let Some(held) = held {
            let cause = format!("{name}'s links kept dropping, but have held for {}", format::duration(held));
            return (Headline::new(cause, ""), "");
        }

        let others = if self.is_only_one { ", and nobody else's" } else { "" };
        let machine = self.host(snapshot).unwrap_or_else(|| "its machine".to_owned());
        (Headline::new(format!("{links} are slow or lost{others}"), &format!("Check the network of {machine}")), "")
    }

    /// The IP address at which its peers see it, which says more than the one that it listens on.
    fn host(&self, snapshot: &Snapshot) -> Option<String> {
        let mut peers = snapshot.nodes.iter().flat_map(|node| &node.peers);
        let seen = peers.find(|peer| peer.node == Some(self.node)).map(|peer| &peer.address);
        let address: SocketAddr = seen.or(snapshot.node(self.node).map(|node| &node.address))?.parse().ok()?;
        (!address.ip().is_unspecified()).then(|| address.ip().to_string())
    }
}
