//! The topologies of the scorecard.

use rand::rngs::ChaCha8Rng;
use rand::seq::{SliceRandom, index};
use rand::{RngExt, SeedableRng};
use rumormill_node::testing::gossip::Link;
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

/// The one-way delays of a wide-area network, in milliseconds.
const WIDE_AREA_MS: RangeInclusive<u64> = 10..=110;

#[derive(Clone, Default)]
pub(crate) struct Graph {
    pub(crate) nodes: usize,
    pub(crate) links: Vec<Link>,
}

/// Returns a random number generator for graphs only, so that traffic with the same seed draws
/// different numbers.
fn generator(seed: u64) -> ChaCha8Rng {
    ChaCha8Rng::seed_from_u64(seed ^ u64::from_le_bytes(*b"topology"))
}

impl Graph {
    /// Builds a wide-area network in which each node dials `dials` random earlier ones.
    pub(crate) fn wide_area(nodes: usize, dials: usize, seed: u64) -> Self {
        let mut random = generator(seed);
        let mut graph = Self::default();
        for node in 1..nodes {
            for peer in index::sample(&mut random, node, dials.min(node)) {
                graph.link(node, peer, random.random_range(WIDE_AREA_MS));
            }
        }
        graph
    }

    /// Builds a wide-area network in which each node dials only the first `hubs` nodes.
    pub(crate) fn hubs(nodes: usize, hubs: usize, seed: u64) -> Self {
        let mut random = generator(seed);
        let mut graph = Self::default();
        for node in 1..nodes {
            for hub in 0..hubs.min(node) {
                graph.link(node, hub, random.random_range(WIDE_AREA_MS));
            }
        }
        graph
    }

    /// Builds a graph from random cycles through all nodes, which give each node up to `degree`
    /// peers, like a preset's `random` topology.
    pub(crate) fn random(nodes: usize, degree: usize, delay_ms: u64, seed: u64) -> Self {
        let mut random = generator(seed);
        let mut graph = Self::default();
        let mut order: Vec<_> = (0..nodes).collect();
        for _ in 0..degree / 2 {
            order.shuffle(&mut random);
            for position in 0..nodes {
                graph.link(order[position], order[(position + 1) % nodes], delay_ms);
            }
        }
        graph
    }

    pub(crate) fn mesh(nodes: usize, delay_ms: u64) -> Self {
        (1..nodes).fold(Self::default(), |graph, node| graph.with_node(node, 0..node, delay_ms))
    }

    /// Builds a star topology around node 0.
    pub(crate) fn star(nodes: usize, delay_ms: u64) -> Self {
        Self::default().with_node(0, 1..nodes, delay_ms)
    }

    /// Links `node` with each of `peers`.
    pub(crate) fn with_node(mut self, node: usize, peers: Range<usize>, delay_ms: u64) -> Self {
        for peer in peers {
            self.link(node, peer, delay_ms);
        }
        self
    }

    /// Links two nodes, unless they are linked already. As in a preset, the one with the higher
    /// index dials.
    fn link(&mut self, one: usize, other: usize, delay_ms: u64) {
        if self.links.iter().any(|link| link.has_end(one) && link.has_end(other)) {
            return;
        }

        let dialer = one.max(other);
        self.links.push(Link {
            dialer,
            listener: one.min(other),
            delay: Duration::from_millis(delay_ms),
        });
        self.nodes = self.nodes.max(dialer + 1);
    }

    pub(crate) fn shortest_delay(&self) -> Duration {
        self.links.iter().map(|link| link.delay).min().unwrap_or_default()
    }
}
