//! Combines the connections that the nodes report into the links of a snapshot.

use super::RunState;
use crate::state::LinkLine;
use crate::state::model::{ExternalPeer, Link, LinkEnd, TrafficSample};
use rumormill_node::chain::NodeId;
use std::collections::BTreeMap;

impl RunState {
    /// The links between nodes and to external peers, and these peers.
    pub(super) fn links(&self) -> (Vec<Link>, Vec<ExternalPeer>) {
        let connections =
            || self.nodes.iter().flat_map(|(index, node)| node.connections.list.iter().map(|connection| (*index, connection)));
        let mut external_peers: BTreeMap<NodeId, ExternalPeer> = BTreeMap::new();
        for (_, connection) in connections().filter(|(_, connection)| connection.peer.node.is_none()) {
            let external_peer = external_peers.entry(connection.id).or_default();
            external_peer.name.clone_from(&connection.peer.name);
            external_peer.height = external_peer.height.max(connection.peer.height);
        }
        let positions: BTreeMap<NodeId, u32> = external_peers.keys().copied().zip(0..).collect();

        struct CountedLink {
            link: Link,
            /// The end whose traffic counters are used.
            counted_by: u32,
            packets_sent: u64,
            packets_lost: u64,
        }
        let mut links: BTreeMap<(u32, LinkEnd), CountedLink> = BTreeMap::new();
        let new_link = |from: u32, to: LinkEnd, counted_by: u32| CountedLink {
            link: Link { from, to, ..Link::default() },
            counted_by,
            packets_sent: 0,
            packets_lost: 0,
        };
        for (index, connection) in connections() {
            let (from, to) = match connection.peer.node {
                Some(other) => (index.min(other), LinkEnd::Node(index.max(other))),
                None => (index, LinkEnd::ExternalPeer(positions[&connection.id])),
            };
            let CountedLink { link, counted_by, packets_sent, packets_lost } =
                links.entry((from, to)).or_insert_with(|| new_link(from, to, index));
            if *counted_by == index {
                let TrafficSample { bytes_in, bytes_out, .. } = connection.rate;
                link.rate = link.rate.saturating_add(bytes_in).saturating_add(bytes_out);
            }
            link.rtt = link.rtt.or(connection.peer.rtt);
            link.is_punched |= connection.peer.is_punched;
            // Losses are counted by the sender, so both ends are added.
            if let Some((sent, lost)) = connection.losses.recent() {
                *packets_sent = packets_sent.saturating_add(sent);
                *packets_lost = packets_lost.saturating_add(lost);
                link.lost = Some(parts_per_million(*packets_lost, *packets_sent));
            }
        }
        for &(from, to) in &self.cuts {
            let to = LinkEnd::Node(to);
            links.entry((from, to)).or_insert_with(|| new_link(from, to, from)).link.cut = true;
        }
        for LinkLine { from, to, there, back } in &self.link_conditions {
            if let Some(CountedLink { link, .. }) = links.get_mut(&(*from.min(to), LinkEnd::Node(*from.max(to)))) {
                link.configured = Some(if from <= to { (*there, *back) } else { (*back, *there) });
            }
        }
        (links.into_values().map(|counted| counted.link).collect(), external_peers.into_values().collect())
    }
}

fn parts_per_million(part: u64, whole: u64) -> u32 {
    const MILLION: u32 = 1_000_000;
    let parts = u128::from(part) * u128::from(MILLION) / u128::from(whole.max(1));
    u32::try_from(parts).unwrap_or(MILLION).min(MILLION)
}
