//! Combines the connections that the nodes report into the links of a snapshot.

use super::node::NodeTopics;
use crate::state::model::{ExternalPeer, Link, LinkEnd, Snapshot};
use crate::state::records::LinkLine;
use crate::state::topics::messages::Packets;
use rumormill_node::chain::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// What the runner says about links, beyond what the nodes can see.
#[derive(Clone, Default)]
pub(crate) struct Links {
    /// Pairs of nodes whose link is cut by a fault, the smaller index first.
    cuts: BTreeSet<(u32, u32)>,
    conditions: Vec<LinkLine>,
}

struct MeasuredLink {
    link: Link,
    /// The end whose traffic counters are used.
    counted_by: u32,
    packets: Packets,
}

impl MeasuredLink {
    fn new((from, to): (u32, LinkEnd), counted_by: u32) -> Self {
        Self { link: Link { from, to, ..Link::default() }, counted_by, packets: Packets::default() }
    }
}

impl Links {
    pub(crate) fn set_cuts(&mut self, pairs: &[(u32, u32)]) {
        self.cuts = pairs.iter().map(|(a, b)| (*a.min(b), *a.max(b))).collect();
    }

    pub(crate) fn set_conditions(&mut self, conditions: &[LinkLine]) {
        self.conditions = conditions.to_vec();
    }

    pub(super) fn fill(&self, snapshot: &mut Snapshot, nodes: &BTreeMap<u32, NodeTopics>) {
        let external_peers = external_peers(nodes);
        let mut links = measure(nodes, &external_peers.keys().copied().zip(0..).collect());

        for &(from, to) in &self.cuts {
            let ends = between(from, to);
            links.entry(ends).or_insert_with(|| MeasuredLink::new(ends, from)).link.cut = true;
        }
        for &LinkLine { from, to, there, back } in &self.conditions {
            if let Some(measured) = links.get_mut(&between(from, to)) {
                measured.link.configured = Some(if from <= to { (there, back) } else { (back, there) });
            }
        }

        snapshot.links = links.into_values().map(|measured| measured.link).collect();
        snapshot.external_peers = external_peers.into_values().collect();
    }
}

fn between(one: u32, other: u32) -> (u32, LinkEnd) {
    (one.min(other), LinkEnd::Node(one.max(other)))
}

fn external_peers(nodes: &BTreeMap<u32, NodeTopics>) -> BTreeMap<NodeId, ExternalPeer> {
    let mut peers: BTreeMap<NodeId, ExternalPeer> = BTreeMap::new();
    for (_, open) in nodes.values().flat_map(|node| node.connections.iter()) {
        if open.node().is_none() {
            let peer = peers.entry(open.id()).or_default();
            open.name().clone_into(&mut peer.name);
            peer.height = peer.height.max(open.height());
        }
    }
    peers
}

/// `positions` has the position of each external peer in the snapshot.
fn measure(nodes: &BTreeMap<u32, NodeTopics>, positions: &BTreeMap<NodeId, u32>) -> BTreeMap<(u32, LinkEnd), MeasuredLink> {
    let mut links = BTreeMap::new();
    for (&index, node) in nodes {
        for (connection, open) in node.connections.iter() {
            let ends = match open.node() {
                Some(other) => between(index, other),
                None => (index, LinkEnd::ExternalPeer(positions[&open.id()])),
            };
            let MeasuredLink { link, counted_by, packets } = links.entry(ends).or_insert_with(|| MeasuredLink::new(ends, index));
            link.rtt = link.rtt.or(open.rtt());
            link.is_punched |= open.is_punched();

            let Some(traffic) = node.traffic.link(connection) else { continue };
            if *counted_by == index {
                link.rate = link.rate.saturating_add(traffic.bytes_per_second());
            }
            // Losses are counted by the sender, so both ends are added.
            if let Some(recent) = traffic.recent_packets() {
                *packets = packets.plus(recent);
                link.lost = Some(parts_per_million(packets.lost, packets.sent));
            }
        }
    }
    links
}

fn parts_per_million(part: u64, whole: u64) -> u32 {
    const MILLION: u32 = 1_000_000;
    let parts = u128::from(part) * u128::from(MILLION) / u128::from(whole.max(1));
    u32::try_from(parts).unwrap_or(MILLION).min(MILLION)
}
