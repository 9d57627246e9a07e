//! Random topologies.

use super::{DegreeShare, components, normalize};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::link::MILLION;
use std::collections::BTreeSet;

/// Returns a random number generator for links only, so that other users of the same seed draw
/// different numbers.
pub(super) fn generator(seed: u64) -> ChaCha8Rng {
    ChaCha8Rng::seed_from_u64(seed ^ u64::from_le_bytes(*b"topology"))
}

/// Returns the links of `degree / 2` random cycles through these nodes, plus random pairs if the
/// degree is odd. The first cycle connects all nodes, and each node gets 2 to `degree` links.
pub(super) fn random_cycles(nodes: &[u32], degree: u32, rng: &mut ChaCha8Rng) -> Vec<(u32, u32)> {
    let degree = degree.max(2) as usize;
    if nodes.len() <= degree {
        // So few nodes form a full mesh.
        return nodes
            .iter()
            .enumerate()
            .flat_map(|(at, a)| nodes[at + 1..].iter().map(move |b| (*a, *b)))
            .collect();
    }
    let mut edges = Vec::with_capacity(nodes.len() * degree / 2);
    let mut order = nodes.to_vec();
    for _ in 0..degree / 2 {
        shuffle(&mut order, rng);
        edges.extend(order.windows(2).map(|pair| (pair[0], pair[1])));
        edges.push((order[order.len() - 1], order[0]));
    }
    if degree % 2 == 1 {
        shuffle(&mut order, rng);
        edges.extend(order.as_chunks().0.iter().map(|&[a, b]| (a, b)));
    }
    edges
}

/// Shuffles a slice in place with the Fisher-Yates algorithm.
fn shuffle(order: &mut [u32], rng: &mut ChaCha8Rng) {
    for last in (1..order.len()).rev() {
        order.swap(last, rng.random_range(0..=last));
    }
}

/// Generates a small-world graph (Watts and Strogatz, 1998) from a ring in which each node is
/// linked to its `degree` nearest ones.
///
/// With probability `rewire`, in parts per million, the far end of a link moves to a random node.
/// Components that this separates are connected again.
pub(super) fn small_world(count: u32, degree: u32, rewire: u32, seed: u64) -> Vec<(u32, u32)> {
    let mut rng = generator(seed);
    let side = (degree / 2).clamp(1, (count.saturating_sub(1) / 2).max(1));
    let mut edges: BTreeSet<_> =
        normalize(super::circle(count, side * 2), count).into_iter().collect();
    for step in 1..=side {
        for node in 0..count {
            let neighbor = (node + step) % count;
            if rng.random_range(0..MILLION) >= rewire {
                continue;
            }
            // A node with many links may find no new one within a few tries. It then keeps its
            // neighbor.
            let is_new = |other: &u32| {
                *other != node && !edges.contains(&(node.min(*other), node.max(*other)))
            };
            let other = (0..8).map(|_| rng.random_range(0..count)).find(is_new);
            if let Some(other) = other
                && edges.remove(&(node.min(neighbor), node.max(neighbor)))
            {
                edges.insert((node.min(other), node.max(other)));
            }
        }
    }
    connect_components(edges.into_iter().collect(), count, &mut rng)
}

/// Generates a scale-free graph (Barabási and Albert, 1999), starting with a full mesh of
/// `degree + 1` nodes. Each further node is linked to `degree` others, with a probability
/// proportional to their number of links.
pub(super) fn scale_free(count: u32, degree: u32, seed: u64) -> Vec<(u32, u32)> {
    let mut rng = generator(seed);
    let degree = degree.clamp(1, count.saturating_sub(1).max(1));
    let mut edges = super::full(count.min(degree + 1));
    // `ends` lists each node once per link, so that a uniform choice favors nodes with many links.
    let mut ends: Vec<u32> = edges.iter().flat_map(|(a, b)| [*a, *b]).collect();
    for new_node in degree + 1..count {
        let mut chosen = BTreeSet::new();
        while chosen.len() < degree as usize {
            chosen.insert(ends[rng.random_range(0..ends.len())]);
        }
        for other in chosen {
            edges.push((other, new_node));
            ends.extend([other, new_node]);
        }
    }
    edges
}

/// Generates a graph with a given degree distribution by the configuration model: each node gets a
/// number of link ends, and the ends are paired at random. Separate components are then connected.
pub(super) fn with_degrees(count: u32, degrees: &[DegreeShare], seed: u64) -> Vec<(u32, u32)> {
    let mut rng = generator(seed);
    let mut nodes: Vec<u32> = (0..count).collect();
    shuffle(&mut nodes, &mut rng);

    // Each entry takes the next nodes. Rounding the running sum of the shares leaves no node out.
    let total: u64 = degrees.iter().map(|entry| u64::from(entry.share)).sum::<u64>().max(1);
    let mut ends = Vec::new();
    let mut shares_so_far = 0;
    let mut start = 0;
    for entry in degrees {
        shares_so_far += u64::from(entry.share);
        let end = (u64::from(count) * shares_so_far / total) as usize;
        for node in &nodes[start..end] {
            ends.extend(std::iter::repeat_n(*node, entry.degree as usize));
        }
        start = end;
    }

    shuffle(&mut ends, &mut rng);
    let edges = ends.as_chunks().0.iter().map(|&[a, b]| (a, b)).collect();
    connect_components(edges, count, &mut rng)
}

/// Makes a graph connected, by linking the lowest node of each further component to a random lower
/// node.
fn connect_components(edges: Vec<(u32, u32)>, count: u32, rng: &mut ChaCha8Rng) -> Vec<(u32, u32)> {
    let mut edges = normalize(edges, count);
    for lowest in components(&edges, count).into_iter().skip(1) {
        // All lower nodes are in earlier components.
        edges.push((rng.random_range(0..lowest), lowest));
    }
    edges
}
