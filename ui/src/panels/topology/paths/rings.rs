//! Where each node stands in the picture of a block's paths: on a ring for its hops, within the
//! sector of its sender.

use crate::widgets::dots::Dots;
use rumormill_scenario::state::model::{Hop, NodeSnapshot};
use std::collections::BTreeMap;
use std::f64::consts::{GOLDEN_RATIO, TAU};

/// The number of nodes from which a ring is drawn as a band, so that they stay apart.
const CROWDED: usize = 60;
/// The width of a crowded ring's band, as a fraction of the mean distance between two rings.
const BAND: f64 = 0.5;

/// The radius of the ring of peers in a [`Disk::neighborhood`], as a fraction of the disk's.
const PEERS_RADIUS: f64 = 0.45;
/// The radius at which the other nodes of a [`Disk::neighborhood`] begin.
const CROWD_RADIUS: f64 = 0.62;

pub(super) type Dot = (i32, i32);

/// The ellipse that holds the nodes, in dots. It is at most twice as wide as high.
#[derive(Clone, Copy)]
pub(super) struct Disk {
    center: Dot,
}

impl Disk {
    pub(super) fn of(dots: &Dots) -> Self {
        let (width, height) = dots.size();
        Self { center: ((width - 1) / 2, (height - 1) / 2) }
    }

    /// Converts polar coordinates to a dot: a fraction of the radius, and a fraction of a turn
    /// clockwise from the top.
    fn dot(self, radius: f64, turn: f64) -> Dot {
        let (x, y) = self.center;
        let (sine, cosine) = (turn * TAU).sin_cos();
        (
            x + (radius * sine * f64::from(x.min(2 * y))) as i32,
            y - (radius * cosine * f64::from(y)) as i32,
        )
    }

    /// Returns `count` dots that cover the disk evenly, like the seeds of a sunflower.
    pub(super) fn scatter(self, count: usize) -> impl Iterator<Item = Dot> {
        self.scatter_outside(0.0, count)
    }

    /// Returns `count` dots that evenly cover the part of the disk beyond the radius `inner`.
    fn scatter_outside(self, inner: f64, count: usize) -> impl Iterator<Item = Dot> {
        let hole = inner * inner;
        (0..count).map(move |index| {
            let area = hole + (1.0 - hole) * index as f64 / count as f64;
            self.dot(area.sqrt(), index as f64 * GOLDEN_RATIO)
        })
    }

    /// Places the node `center` in the middle, its peers on a ring around it, and all other nodes
    /// farther out, so that no line to a peer runs through the crowd.
    pub(super) fn neighborhood(
        self,
        center: &NodeSnapshot,
        nodes: &[NodeSnapshot],
    ) -> BTreeMap<u32, Dot> {
        let mut places = BTreeMap::from([(center.index, self.center)]);

        let peers: Vec<u32> = center.peers.iter().filter_map(|peer| peer.node).collect();
        for (rank, peer) in peers.iter().enumerate() {
            let turn = (rank as f64 + 0.5) / peers.len() as f64;
            places.insert(*peer, self.dot(PEERS_RADIUS, turn));
        }

        let indices = nodes.iter().map(|node| node.index);
        let crowd: Vec<u32> = indices.filter(|index| !places.contains_key(index)).collect();
        let dots = self.scatter_outside(CROWD_RADIUS, crowd.len());
        places.extend(crowd.into_iter().zip(dots));
        places
    }
}

#[derive(Clone, Copy, Default)]
struct Place {
    ring: usize,
    /// The node's angle on its ring, as a fraction of a full turn.
    turn: f64,
}

/// The positions of all nodes on concentric rings, one for each hop from a block's origin. Nodes
/// that the block hasn't reached stand on an extra outer ring.
pub(super) struct Rings {
    places: BTreeMap<u32, Place>,
    /// The number of nodes on each concentric ring, from the origin outwards.
    sizes: Vec<usize>,
    /// The largest number of hops from the origin to any node.
    pub depth: usize,
}

impl Rings {
    /// Places the nodes on rings by the hops over which a block reached them. `hops` must list each
    /// sender before its receivers.
    pub(super) fn new(hops: &[Hop], nodes: &[NodeSnapshot]) -> Self {
        let mut places = tree(hops);
        let depth = places.values().map(|place| place.ring).max().unwrap_or(0);

        let unreached: Vec<_> =
            nodes.iter().filter(|node| !places.contains_key(&node.index)).collect();
        for (rank, node) in unreached.iter().enumerate() {
            places.insert(
                node.index,
                Place { ring: depth + 1, turn: (rank as f64 + 0.25) / unreached.len() as f64 },
            );
        }

        let mut sizes = vec![0; depth + 1 + usize::from(!unreached.is_empty())];
        for place in places.values() {
            sizes[place.ring] += 1;
        }
        Self { places, sizes, depth }
    }

    /// Returns the number of hops from the origin to a node, if the block has reached it.
    pub(super) fn hops(&self, node: u32) -> Option<usize> {
        self.places.get(&node).map(|place| place.ring).filter(|ring| *ring <= self.depth)
    }

    pub(super) fn dots(&self, disk: Disk) -> BTreeMap<u32, Dot> {
        let radii = self.radii();
        let band = BAND / self.sizes.len() as f64;
        let mut dots = BTreeMap::new();
        for (node, Place { ring, turn }) in self.places.iter() {
            let is_band = self.sizes[*ring] >= CROWDED;
            // Scatter a crowded ring's nodes across its band. The fractional parts of the golden
            // ratio's multiples are spread evenly, however many there are.
            let inset =
                if is_band { (f64::from(*node) * GOLDEN_RATIO).fract() * band } else { 0.0 };
            dots.insert(*node, disk.dot(radii[*ring] - inset, *turn));
        }
        dots
    }

    /// Returns the radius of each ring, from 0 to 1. It is halfway between equal spacing and equal
    /// area for each node, so that a few late nodes don't squeeze all the others.
    fn radii(&self) -> Vec<f64> {
        let last = (self.sizes.len() - 1).max(1) as f64;
        let others = self.places.len().saturating_sub(1).max(1) as f64;
        let mut radii = vec![0.0];
        let mut within = 0;
        for (ring, size) in self.sizes.iter().enumerate().skip(1) {
            within += size;
            radii.push(f64::midpoint(ring as f64 / last, (within as f64 / others).sqrt()));
        }
        radii
    }

    /// Returns the number of inner rings that together hold no more than `most` nodes.
    pub(super) fn holding(&self, most: usize) -> usize {
        let mut nodes = 0;
        for (ring, size) in self.sizes.iter().enumerate() {
            nodes += size;
            if nodes > most {
                return ring;
            }
        }
        self.sizes.len()
    }
}

/// Computes a radial tree layout. Each node gets a sector as wide as the number of paths that end
/// below it, so that no two paths cross. A node whose sender isn't known hangs from the origin.
fn tree(hops: &[Hop]) -> BTreeMap<u32, Place> {
    // Find the position in `hops` of each hop's sender. The origin is at position 0.
    let mut positions = BTreeMap::new();
    let mut senders = Vec::new();
    for (position, hop) in hops.iter().enumerate() {
        senders.push(hop.from.and_then(|from| positions.get(&from).copied()).unwrap_or(0));
        positions.insert(hop.node, position);
    }

    // Count the leaves below each node, from the outside in. A leaf counts itself.
    let mut leaves = vec![0_usize; hops.len()];
    for position in (1..hops.len()).rev() {
        leaves[position] = leaves[position].max(1);
        leaves[senders[position]] += leaves[position];
    }

    // Divide each sender's sector among its receivers, from the inside out. Sectors are measured in
    // leaves, and `next_free` holds the start of the unassigned part of each.
    let mut places = vec![Place::default(); hops.len()];
    let mut next_free = vec![0; hops.len()];
    for position in 1..hops.len() {
        let sender = senders[position];
        let start = next_free[sender];
        next_free[sender] += leaves[position];
        next_free[position] = start;

        let middle = start as f64 + leaves[position] as f64 / 2.0;
        places[position] = Place { ring: places[sender].ring + 1, turn: middle / leaves[0] as f64 };
    }
    hops.iter().map(|hop| hop.node).zip(places).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ratatui::layout::Rect;
    use rumormill_scenario::state::model::Peer;
    use std::collections::BTreeSet;

    #[test]
    fn wide_disk_is_twice_as_wide_as_high() {
        let disk = Disk { center: (100, 20) };
        assert_eq!(
            [disk.dot(0.0, 0.3), disk.dot(1.0, 0.0), disk.dot(1.0, 0.25)],
            [(100, 20), (100, 0), (140, 20)]
        );
    }

    #[test]
    fn thousand_waiting_nodes_have_a_dot_each_on_a_projector() {
        let dots = Dots::new(Rect::new(0, 0, 48, 16));
        let (width, height) = dots.size();
        let scattered: BTreeSet<_> = Disk::of(&dots).scatter(1_000).collect();

        assert!(scattered.len() >= 980, "{}", scattered.len());
        assert!(scattered.iter().all(|(x, y)| (0..width).contains(x) && (0..height).contains(y)));
    }

    #[test]
    fn neighborhood_keeps_the_crowd_away_from_a_node_and_its_peers() {
        let mut nodes: Vec<_> =
            (0..100).map(|index| NodeSnapshot { index, ..NodeSnapshot::default() }).collect();
        nodes[7].peers = [3, 50].map(|peer| Peer { node: Some(peer), ..Peer::default() }).into();
        let places = Disk { center: (100, 100) }.neighborhood(&nodes[7], &nodes);
        assert_eq!(places.len(), nodes.len());

        let is_inside = |(x, y): Dot| f64::from(x - 100).hypot(f64::from(y - 100)) < 55.0;
        let inner = places.iter().filter(|(_, dot)| is_inside(**dot)).map(|(node, _)| *node);
        assert_eq!(inner.collect::<Vec<_>>(), [3, 7, 50]);
        assert_eq!(places[&7], (100, 100));
    }

    #[test]
    fn receivers_stand_in_the_sector_of_their_sender_and_the_unreached_outside() {
        // The sender of n6 isn't observed, and n7 lacks the block.
        let hops = [
            (0, None),
            (1, Some(0)),
            (2, Some(0)),
            (3, Some(1)),
            (4, Some(2)),
            (5, Some(1)),
            (6, None),
        ];
        let hops = hops.map(|(node, from)| Hop { node, from, ..Hop::default() });
        let nodes: Vec<_> =
            (0..8).map(|index| NodeSnapshot { index, ..NodeSnapshot::default() }).collect();
        let rings = Rings::new(&hops, &nodes);

        let eighths: Vec<_> =
            rings.places.values().map(|place| (place.ring, (place.turn * 8.0) as u8)).collect();
        assert_eq!(eighths, [(0, 0), (1, 2), (1, 5), (2, 1), (2, 5), (2, 3), (1, 7), (3, 2)]);
        assert_eq!([rings.hops(5), rings.hops(7)], [Some(2), None]);
        assert_eq!([3, 4, 8].map(|most| rings.holding(most)), [1, 2, 4]);
    }
}
