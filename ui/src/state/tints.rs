//! Gives each node and peer a color that it keeps in all views.

use crate::style::palette::NODE_COLORS;
use crate::style::theme::Tint;
use rumormill_scenario::state::model::{Node, Snapshot};
use std::collections::{BTreeMap, BTreeSet};

/// In larger clusters, so many nodes would share a color that it tells nothing.
const MAX_COLORED_NODES: usize = 2 * NODE_COLORS;
/// Peers of a single node whose color is remembered after they have left.
const REMEMBERED_PEERS: usize = 256;

/// The colors by name, because paths and sentences have only names.
#[derive(Debug, Default)]
pub(crate) struct Tints(BTreeMap<String, Tint>);

impl Tints {
    pub(crate) fn get(&self, name: &str) -> Tint {
        self.0.get(name).copied().unwrap_or_default()
    }

    /// `planned` is the number of nodes that the run began with. Nodes that are added do not change the colors of the others.
    pub(crate) fn update(&mut self, snapshot: &Snapshot, planned: usize) {
        match snapshot.nodes.first().filter(|_| snapshot.is_single()) {
            Some(node) => self.add_peers(node),
            None => self.0 = of_cluster(&snapshot.nodes, planned),
        }
    }

    /// A new peer gets the color that the fewest connected peers have, and of those the one that the fewest ever had.
    fn add_peers(&mut self, node: &Node) {
        let peers: Vec<&String> = node.peers.iter().filter(|peer| peer.is_ready).map(|peer| &peer.name).collect();
        // A replay can begin after they have left.
        let former = node.absent_peers.iter().filter(|peer| peer.id.is_some()).map(|peer| &peer.name);
        if self.0.len() > REMEMBERED_PEERS + peers.len() {
            self.0.retain(|name, _| peers.contains(&name));
        }
        self.0.insert(node.name.clone(), Tint::Own);
        for name in peers.iter().copied().chain(former) {
            if !self.0.contains_key(name) {
                let uses = |tint: &Tint| {
                    let connected = peers.iter().filter(|peer| self.get(peer) == *tint).count();
                    (connected, self.0.values().filter(|other| *other == tint).count())
                };
                let tint = (0..NODE_COLORS).map(Tint::Numbered).min_by_key(uses).unwrap_or_default();
                self.0.insert(name.clone(), tint);
            }
        }
    }
}

/// With more nodes than colors, the colors go to their groups.
fn of_cluster(nodes: &[Node], planned: usize) -> BTreeMap<String, Tint> {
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
    use rumormill_scenario::testing::snapshots;

    #[test]
    fn peer_keeps_its_color_while_others_come_and_go() {
        let (mut snapshot, mut tints) = (snapshots::single_node(snapshots::TICK), Tints::default());
        let all = snapshot.nodes[0].peers.clone();
        let mut colors = |connected: &[usize]| {
            snapshot.nodes[0].peers = connected.iter().map(|peer| all[*peer].clone()).collect();
            tints.update(&snapshot, 1);
            connected.iter().map(|peer| tints.get(&all[*peer].name)).collect::<Vec<_>>()
        };
        assert_eq!(colors(&[3, 4]), [0, 1].map(Tint::Numbered));
        assert_eq!(colors(&[0, 4]), [2, 1].map(Tint::Numbered), "the blocks of the peer that left still have its color");
        assert_eq!(colors(&[0, 3, 4]), [2, 0, 1].map(Tint::Numbered));
        assert_eq!(tints.get("n0"), Tint::Own);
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
