//! Gives each node and peer a color that it keeps in all views.

use crate::style::palette::NODE_COLORS;
use crate::style::theme::Tint;
use rumormill_scenario::state::model::{AccountId, NodeSnapshot, Snapshot};
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::net::SocketAddr;

/// The maximum size of a cluster whose nodes get individual colors. In a larger one, so many would
/// share a color that it would say nothing.
const MAX_COLORED_NODES: usize = 2 * NODE_COLORS;
/// The maximum number of real peers whose color is remembered after they have left.
const REMEMBERED_PEERS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Tints {
    /// The color of each node and peer, keyed by name because paths and sentences have only names.
    by_name: BTreeMap<String, Tint>,
    /// The real nodes that have been assigned a color, oldest first.
    known: Vec<Colored>,
}

#[derive(Debug)]
struct Colored {
    name: String,
    id: String,
    color: usize,
}

/// A real node or peer that appears in a snapshot, with what is needed to choose its color.
struct Seen<'a> {
    name: &'a str,
    id: &'a str,
    address: &'a str,
    has_left: bool,
}

impl Tints {
    pub(crate) fn get(&self, name: &str) -> Tint {
        self.by_name.get(name).copied().unwrap_or_default()
    }

    /// Assigns colors to the nodes and peers of a snapshot. `planned` is the number of nodes that
    /// the run began with, so that adding nodes does not change the colors of the others.
    pub(crate) fn update(&mut self, snapshot: &Snapshot, planned: usize) {
        let is_single = snapshot.viewpoint().is_single();
        if !is_single && !snapshot.viewpoint().is_watching() {
            self.by_name = of_cluster(&snapshot.nodes, planned);
            return;
        }

        let all = real_nodes(snapshot, is_single);
        for seen in &all {
            if !matches!(self.get(seen.name), Tint::Numbered(_)) {
                self.add(seen, &all);
            }
        }
        self.forget_oldest(&all);

        if is_single {
            self.by_name.extend(snapshot.nodes.iter().map(|node| (node.name.clone(), Tint::Own)));
        }
    }

    fn add(&mut self, seen: &Seen<'_>, all: &[Seen<'_>]) {
        let Some(favorite) = seen.favorite_color() else { return };
        let color = match self.known.iter().find(|known| known.id == seen.id) {
            Some(renamed) => renamed.color,
            None => self.rarest_color(favorite, all),
        };

        self.known.retain(|known| known.name != seen.name);
        self.known.push(Colored { name: seen.name.to_owned(), id: seen.id.to_owned(), color });
        self.by_name.insert(seen.name.to_owned(), Tint::Numbered(color));
    }

    /// Returns the least used color, preferring `favorite` in a tie. The colors of nodes that have
    /// left are avoided too, because those may return.
    fn rarest_color(&self, favorite: usize, all: &[Seen<'_>]) -> usize {
        let mut present = [0_usize; NODE_COLORS];
        for seen in all.iter().filter(|seen| !seen.has_left) {
            if let Tint::Numbered(color) = self.get(seen.name) {
                present[color % NODE_COLORS] += 1;
            }
        }

        let mut ever = [0_usize; NODE_COLORS];
        for known in &self.known {
            ever[known.color] += 1;
        }

        let colors = (favorite..NODE_COLORS).chain(0..favorite);
        colors.min_by_key(|color| (present[*color], ever[*color])).unwrap_or(favorite)
    }

    fn forget_oldest(&mut self, all: &[Seen<'_>]) {
        while self.known.len() > REMEMBERED_PEERS + all.len()
            && let Some(oldest) =
                self.known.iter().position(|known| all.iter().all(|seen| seen.name != known.name))
        {
            self.by_name.remove(&self.known.remove(oldest).name);
        }
    }
}

impl Seen<'_> {
    /// Returns a node's preferred color. It depends only on that node, so that separate dashboards
    /// use the same color unless it is already taken. A local node's color is derived from its
    /// port, so that consecutive ports differ. A remote node's is derived from its id, since remote
    /// nodes may all use the same port.
    fn favorite_color(&self) -> Option<usize> {
        let AccountId([.., last_byte]) = self.id.parse().ok()?;
        let number = match self.address.parse::<SocketAddr>() {
            Ok(address) if address.ip().is_loopback() => usize::from(address.port()),
            _ => usize::from(last_byte),
        };
        Some(number % NODE_COLORS)
    }
}

/// Lists the real nodes and peers that need a color. Peers come first, so that a node that listens
/// on all interfaces has the color that its peers give it.
fn real_nodes(snapshot: &Snapshot, is_single: bool) -> Vec<Seen<'_>> {
    let mut all = Vec::new();
    for peer in snapshot.nodes.iter().flat_map(|node| &node.peers).filter(|peer| peer.is_ready) {
        all.push(Seen { name: &peer.name, id: &peer.id, address: &peer.address, has_left: false });
    }

    if !is_single {
        for node in &snapshot.nodes {
            all.push(Seen {
                name: &node.name,
                id: &node.id,
                address: &node.address,
                has_left: false,
            });
        }
    }

    for peer in snapshot.nodes.iter().flat_map(|node| &node.absent_peers) {
        all.push(Seen {
            name: &peer.name,
            id: peer.id.as_deref().unwrap_or_default(),
            address: &peer.address,
            has_left: true,
        });
    }
    all
}

/// Returns the color of each node of a cluster, by name. With more nodes than colors, the colors go
/// to their groups.
fn of_cluster(nodes: &[NodeSnapshot], planned: usize) -> BTreeMap<String, Tint> {
    let groups: BTreeSet<&str> = nodes.iter().filter_map(|node| node.group.as_deref()).collect();
    let has_groups = planned > NODE_COLORS && groups.len() > 1;
    let tint = |node: &NodeSnapshot| match node.group.as_deref() {
        _ if node.adversary.is_some() => Some(Tint::Adversary),
        group if has_groups => {
            groups.iter().position(|known| Some(*known) == group).map(Tint::Numbered)
        }
        _ => (planned <= MAX_COLORED_NODES).then_some(Tint::Numbered(node.index as usize)),
    };
    nodes.iter().filter_map(|node| tint(node).map(|tint| (node.name.clone(), tint))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::proto::Event;
    use rumormill_scenario::state::RunKind;
    use rumormill_scenario::state::model::Direction;
    use rumormill_scenario::testing::run::{Run, id};
    use rumormill_scenario::testing::snapshots;

    #[test]
    fn peer_has_one_color_on_every_dashboard_whoever_comes_and_goes() {
        let colors = |kind, order: &[u32]| {
            let mut run = Run::of_kind(
                kind,
                if kind == RunKind::Node { &["ann"] } else { &["ann", "ben"] },
                1_700_000_000,
            );
            run.started(0, 0, 0);
            run.event(0, 0, Event::Listening { address: ([127, 0, 0, 1], 8_000).into() });
            let mut tints = Tints::default();
            for peer in order {
                run.connect_end(100, 0, id(*peer), (*peer).into(), Direction::Inbound);
                let snapshot = run.snapshot(200);
                tints.update(&snapshot, 1);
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
            let tints = Tints {
                by_name: of_cluster(&snapshot.nodes, snapshot.nodes.len()),
                ..Tints::default()
            };
            ["n0", "n1", "n5", "n99"].map(|name| tints.get(name))
        };
        assert_eq!(tints(snapshots::cluster(100, snapshots::TICK)), [Tint::Plain; 4]);
        let europe = Tint::Numbered(1);
        let america = Tint::Numbered(2);
        assert_eq!(
            tints(snapshots::regions(snapshots::TICK)),
            [europe, europe, Tint::Adversary, america]
        );
    }

    /// A single node with peers on other machines, whose ids all end with the same byte.
    fn with_peers(numbers: impl IntoIterator<Item = usize>) -> Snapshot {
        let mut snapshot = snapshots::single_node(snapshots::TICK);
        let node = &mut snapshot.nodes[0];
        let mut peer = node.peers[0].clone();
        node.peers.clear();
        node.absent_peers.clear();

        for number in numbers {
            peer.name = format!("p{number}");
            peer.id = id(number as u32).to_string();
            peer.address = "192.0.2.7:8080".to_owned();
            node.peers.push(peer.clone());
        }
        snapshot
    }

    #[test]
    fn peers_share_no_color_while_others_are_free() {
        let mut tints = Tints::default();
        tints.update(&with_peers(0..=NODE_COLORS), 1);

        let colors: Vec<Tint> =
            (0..NODE_COLORS).map(|number| tints.get(&format!("p{number}"))).collect();
        for color in 0..NODE_COLORS {
            assert!(colors.contains(&Tint::Numbered(color)), "{colors:?}");
        }
        assert!(colors.contains(&tints.get(&format!("p{NODE_COLORS}"))));
    }

    #[test]
    fn peer_keeps_its_color_through_an_absence_many_visitors_and_a_new_name() {
        let mut tints = Tints::default();
        tints.update(&with_peers([0, 1]), 1);
        let color = tints.get("p1");

        tints.update(&with_peers([0, 2]), 1);
        assert_ne!(tints.get("p2"), color);

        for visitor in 3..2 * REMEMBERED_PEERS {
            tints.update(&with_peers([visitor, 1]), 1);
            assert_eq!(tints.get("p1"), color);
            assert_ne!(tints.get(&format!("p{visitor}")), color);
        }
        assert_eq!(tints.get("p0"), Tint::Plain, "it is forgotten");

        let mut renamed = with_peers([1]);
        renamed.nodes[0].peers[0].name = "bob".to_owned();
        tints.update(&renamed, 1);
        assert_eq!(tints.get("bob"), color);
    }
}
