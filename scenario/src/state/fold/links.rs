//! Combines the connections that the nodes report into the links of a snapshot.

use super::node::NodeTopics;
use crate::state::model::{ExternalPeer, Link, LinkEnd, Snapshot};
use crate::state::records::LinkLine;
use crate::state::topics::messages::{LinkTraffic, Packets};
use crate::state::topics::peers::Connection;
use rumormill_node::chain::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// The cuts and link conditions that the runner has applied, which the nodes can't see themselves.
#[derive(Clone, Default)]
pub(crate) struct Links {
    /// Pairs of nodes whose link is cut by a fault, the smaller index first.
    cuts: BTreeSet<(u32, u32)>,
    /// The links that have conditions, by their nodes, the smaller index first.
    conditions: BTreeMap<(u32, u32), LinkLine>,
}

/// One node's view of a link: its connection and the traffic on it.
struct Report<'a> {
    ends: (u32, LinkEnd),
    node: u32,
    connection: &'a Connection,
    traffic: Option<&'a LinkTraffic>,
}

impl Links {
    pub(crate) fn set_cuts(&mut self, pairs: &[(u32, u32)]) {
        self.cuts = pairs.iter().map(|(a, b)| (*a.min(b), *a.max(b))).collect();
    }

    pub(crate) fn set_conditions(&mut self, conditions: &[LinkLine]) {
        self.conditions = conditions.iter().map(|line| (nodes_of(line), *line)).collect();
    }

    /// Replaces the conditions of some links, including whether they are cut.
    pub(crate) fn amend(&mut self, changed: &[LinkLine]) {
        for line in changed {
            let nodes = nodes_of(line);
            if line.is_clear() {
                self.conditions.remove(&nodes);
            } else {
                self.conditions.insert(nodes, *line);
            }

            if line.there.cut || line.back.cut {
                self.cuts.insert(nodes);
            } else {
                self.cuts.remove(&nodes);
            }
        }
    }

    pub(super) fn fill(&self, snapshot: &mut Snapshot, nodes: &BTreeMap<u32, NodeTopics>) {
        let external_peers = external_peers(nodes);
        let positions = external_peers.keys().copied().zip(0..).collect();
        let reports = sorted_reports(nodes, &positions);
        let mut links: Vec<Link> =
            reports.chunk_by(|one, next| one.ends == next.ends).map(combine).collect();

        // A cut link is listed even after its connection has ended.
        let connected = links.len();
        for &(from, to) in &self.cuts {
            match links[..connected].binary_search_by_key(&between(from, to), ends_of) {
                Ok(position) => links[position].cut = true,
                Err(_) => {
                    links.push(Link { from, to: LinkEnd::Node(to), cut: true, ..Link::default() })
                }
            }
        }
        links.sort_unstable_by_key(ends_of);

        for &LinkLine { from, to, there, back } in self.conditions.values() {
            if let Ok(position) = links.binary_search_by_key(&between(from, to), ends_of) {
                links[position].configured =
                    Some(if from <= to { (there, back) } else { (back, there) });
            }
        }

        snapshot.links = links;
        snapshot.external_peers = external_peers.into_values().collect();
    }
}

fn nodes_of(line: &LinkLine) -> (u32, u32) {
    (line.from.min(line.to), line.from.max(line.to))
}

const fn ends_of(link: &Link) -> (u32, LinkEnd) {
    (link.from, link.to)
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

/// Collects every node's view of each of its links, sorted by the link's ends. `positions` has the
/// position of each external peer in the snapshot.
fn sorted_reports<'a>(
    nodes: &'a BTreeMap<u32, NodeTopics>,
    positions: &BTreeMap<NodeId, u32>,
) -> Vec<Report<'a>> {
    let mut reports = Vec::new();
    for (&node, topics) in nodes {
        for (id, connection) in topics.connections.iter() {
            let ends = match connection.node() {
                Some(other) => between(node, other),
                None => (node, LinkEnd::ExternalPeer(positions[&connection.id()])),
            };
            reports.push(Report { ends, node, connection, traffic: topics.traffic.link(id) });
        }
    }
    reports.sort_by_key(|report| report.ends);
    reports
}

/// Combines the reports about one link, of which there is at least one.
fn combine(reports: &[Report<'_>]) -> Link {
    let Report { ends: (from, to), node: first, .. } = reports[0];
    let mut link = Link { from, to, ..Link::default() };
    let mut packets = Packets::default();

    for report in reports {
        link.rtt = link.rtt.or(report.connection.rtt());
        link.is_punched |= report.connection.is_punched();

        // Each end counts the bytes of both directions, but only the packets that it sends.
        let Some(traffic) = report.traffic else { continue };
        if report.node == first {
            link.rate = link.rate.saturating_add(traffic.bytes_per_second());
        }
        if let Some(recent) = traffic.recent_packets() {
            packets = packets.plus(recent);
            link.lost = Some(parts_per_million(packets.lost, packets.sent));
        }
    }

    // A silent link has no round trip, although a frozen node still reports its last one.
    if reports.iter().any(|report| report.connection.is_silent()) {
        link.rtt = None;
    }
    link
}

fn parts_per_million(part: u64, whole: u64) -> u32 {
    const MILLION: u32 = 1_000_000;
    let parts = u128::from(part) * u128::from(MILLION) / u128::from(whole.max(1));
    u32::try_from(parts).unwrap_or(MILLION).min(MILLION)
}
