//! Gives each node and peer a color that it keeps in all views.

use crate::style::palette::NODE_COLORS;
use crate::style::theme::Tint;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::state::model::{AccountId, Node, RunKind, Snapshot};
use std::collections::BTreeSet;
use std::net::SocketAddr;

/// In larger clusters, so many nodes would share a color that it tells nothing.
const MAX_COLORED_NODES: usize = 2 * NODE_COLORS;
/// Real peers whose color is remembered after they have left.
const REMEMBERED_PEERS: usize = 256;

/// The colors by name, because paths and sentences have only names.
#[derive(Debug, Default)]
pub(crate) struct Tints(SmallMap<String, Tint>);

impl Tints {
    pub(crate) fn get(&self, name: &str) -> Tint {
        self.0.get(name).copied().unwrap_or_default()
    }

    /// `planned` is the number of nodes that the run began with. Nodes that are added do not change the colors of the others.
    pub(crate) fn update(&mut self, snapshot: &Snapshot, planned: usize) {
        if !snapshot.is_single() && snapshot.kind != RunKind::Watch {
            self.0 = of_cluster(&snapshot.nodes, planned);
            return;
        }

        if self.0.len() > REMEMBERED_PEERS + snapshot.nodes.iter().map(|node| node.peers.len() + 1).sum::<usize>() {
            self.0.clear();
        }
        for node in &snapshot.nodes {
            self.add(&node.name, &node.id, &node.address);
        }
        // A node that listens on all interfaces has the color that its peers give it.
        for node in &snapshot.nodes {
            for peer in node.peers.iter().filter(|peer| peer.is_ready) {
                self.add(&peer.name, &peer.id, &peer.address);
            }
            for peer in &node.absent_peers {
                self.add(&peer.name, peer.id.as_deref().unwrap_or_default(), &peer.address);
            }
        }
        if snapshot.is_single() {
            self.0.extend(snapshot.nodes.iter().map(|node| (node.name.clone(), Tint::Own)));
        }
    }

    /// The color of a real node depends only on that node, so that it is the same on every dashboard. On this machine it comes from
    /// the port, which keeps neighbors apart. Elsewhere all nodes may have the same port.
    fn add(&mut self, name: &str, id: &str, address: &str) {
        let Ok(id) = id.parse::<AccountId>() else { return };
        let number = match address.parse::<SocketAddr>() {
            Ok(address) if address.ip().is_loopback() => usize::from(address.port()),
            Ok(address) if address.ip().is_unspecified() && self.0.contains_key(name) => return,
            _ => usize::from(id.0[id.0.len() - 1]),
        };
        self.0.insert(name.to_owned(), Tint::Numbered(number % NODE_COLORS));
    }
}

/// With more nodes than colors, the colors go to their groups.
fn of_cluster(nodes: &[Node], planned: usize) -> SmallMap<String, Tint> {
    let groups: BTreeSet<&str> = nodes.iter().filter_map(|node| node.group.as_deref()).collect();
    let has_groups = planned > NODE_COLORS && groups.len() > 1;
    let tint = |node: &Node| match node.group.as_deref() {
        _ if node.adversary.is_some() => Some(Tint::Adversary),
        group if has_groups => groups.iter().position(|known| Some(*known) == group).map(Tint::Numbered),
        _ => (planned <= MAX_COLORED_NODES).then_some(Tint::Numbered(node.index as usize)),
    };
    nodes.iter().filter_map(|node| tint(node).map(|tint| (node.name.clone(), tint))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::Direction;
    use rumormill_scenario::testing::run::{Run, id};
    use rumormill_scenario::testing::snapshots;

    #[test]
    fn peer_has_one_color_on_every_dashboard_whoever_comes_and_goes() {
        let colors = |kind, order: &[u32]| {
            let mut run = Run::of_kind(kind, if kind == RunKind::Node { &["ann"] } else { &["ann", "ben"] }, 1_700_000_000);
            run.started(0, 0, 0);
            let mut tints = Tints::default();
            for peer in order {
                run.connect_end(100, 0, id(*peer), (*peer).into(), Direction::Inbound);
                tints.update(&run.snapshot(200), 1);
            }
            [":8003", ":8004"].map(|name| tints.get(name))
        };

        let on_own_screen = colors(RunKind::Node, &[3, 4]);
        assert_ne!(on_own_screen[0], on_own_screen[1]);
        assert_eq!(colors(RunKind::Node, &[7, 4, 3]), on_own_screen);
        assert_eq!(colors(RunKind::Watch, &[4, 3]), on_own_screen);
    }

    #[test]
    fn colors_of_a_large_cluster_go_to_its_groups() {
        let tints = |snapshot: Snapshot| {
            let tints = Tints(of_cluster(&snapshot.nodes, snapshot.nodes.len()));
            ["n0", "n1", "n5", "n99"].map(|name| tints.get(name))
        };
        assert_eq!(tints(snapshots::cluster(100, snapshots::TICK)), [Tint::Plain; 4]);
        let (europe, america) = (Tint::Numbered(1), Tint::Numbered(2));
        assert_eq!(tints(snapshots::regions(snapshots::TICK)), [europe, europe, Tint::Adversary, america]);
    }
}
