//! Links as adjacency lists, to find and add some without going through all.

use super::{AdditionalLinks, random};
use crate::values::Selection;
use rand::seq::index::sample;
use rumormill_node::util::derived_seed;
use std::ops::Range;

/// Adds the entries of `[[topology.link]]` to the sorted `edges` of `count` nodes. Returns how many
/// links each entry has added.
pub(crate) fn add_links(
    edges: &mut Vec<(u32, u32)>,
    entries: &[AdditionalLinks],
    count: u32,
    seed: u64,
) -> Vec<usize> {
    if entries.is_empty() {
        return Vec::new();
    }

    let mut neighbors = Neighbors::new(edges, count);
    let mut added = Vec::new();
    for (position, links) in (0..).zip(entries) {
        added.push(neighbors.add(links, derived_seed(seed, position)));
    }
    *edges = neighbors.edges();
    added
}

/// A graph as adjacency lists: the sorted neighbors of each node.
pub(crate) struct Neighbors(Vec<Vec<u32>>);

impl Neighbors {
    /// Builds adjacency lists from the `edges` of `count` nodes, leaving out self-loops and links
    /// to missing nodes.
    pub(crate) fn new(edges: &[(u32, u32)], count: u32) -> Self {
        let mut neighbors = Self(vec![Vec::new(); count as usize]);
        for &(a, b) in edges {
            if a.max(b) < count {
                neighbors.link(a, b);
            }
        }
        neighbors
    }

    fn count(&self) -> u32 {
        self.0.len() as u32
    }

    /// Returns the links in sorted order, each with the smaller index first.
    pub(super) fn edges(&self) -> Vec<(u32, u32)> {
        let mut edges = Vec::new();
        for (node, neighbors) in (0..).zip(&self.0) {
            edges.extend(
                neighbors.iter().filter(|other| node < **other).map(|other| (node, *other)),
            );
        }
        edges
    }

    /// Returns whether any node in `a` is linked to one in `b`.
    pub(crate) fn has_link(&self, a: &Selection, b: &Selection) -> bool {
        let count = self.count();
        let (fewer, more) = if a.size(count) <= b.size(count) { (a, b) } else { (b, a) };
        fewer
            .iter(count)
            .any(|node| more.ranges(count).any(|others| self.has_neighbor_in(node, others)))
    }

    fn has_neighbor_in(&self, node: u32, others: Range<u32>) -> bool {
        let neighbors = &self.0[node as usize];
        let first = neighbors.partition_point(|neighbor| *neighbor < others.start);
        neighbors.get(first).is_some_and(|neighbor| *neighbor < others.end)
    }

    /// Links two nodes. Returns false if they are the same node, or are already linked.
    fn link(&mut self, a: u32, b: u32) -> bool {
        if a == b {
            return false;
        }
        for (node, other) in [(a, b), (b, a)] {
            let neighbors = &mut self.0[node as usize];
            let Err(position) = neighbors.binary_search(&other) else { return false };
            neighbors.insert(position, other);
        }
        true
    }

    /// Adds the links that one `[[topology.link]]` entry describes, and returns how many are new.
    pub(super) fn add(&mut self, links: &AdditionalLinks, seed: u64) -> usize {
        let count = self.count();
        let targets = SelectionIndex::new(&links.to, count);
        let mut rng = random::generator(seed);
        let mut added = 0;
        for from in links.from.iter(count) {
            let Some(degree) = links.degree else {
                added += self.link_to_first(from, links.to.iter(count).collect(), targets.len);
                continue;
            };
            // Draw enough that `degree` are left without the node itself and its current neighbors.
            let tried = (degree as usize + self.0[from as usize].len() + 1).min(targets.len);
            let others = sample(&mut rng, targets.len, tried)
                .into_iter()
                .map(|position| targets.node_at(position));
            added += self.link_to_first(from, others.collect(), degree as usize);
        }
        added
    }

    /// Links a node to up to `most` of the others that it isn't linked to yet, and returns their
    /// number.
    fn link_to_first(&mut self, node: u32, others: Vec<u32>, most: usize) -> usize {
        let mut added = 0;
        for other in others {
            if added < most && self.link(node, other) {
                added += 1;
            }
        }
        added
    }
}

/// An index that finds the nodes of a selection by their position in it, without listing them all.
struct SelectionIndex {
    /// The start of each contiguous range of the selection: its position in the selection, and its
    /// first node.
    starts: Vec<(usize, u32)>,
    len: usize,
}

impl SelectionIndex {
    fn new(selection: &Selection, count: u32) -> Self {
        let mut numbered = Self { starts: Vec::new(), len: 0 };
        for range in selection.ranges(count) {
            numbered.starts.push((numbered.len, range.start));
            numbered.len += range.len();
        }
        numbered
    }

    fn node_at(&self, position: usize) -> u32 {
        let (start, first) =
            self.starts[self.starts.partition_point(|(start, _)| *start <= position) - 1];
        first + (position - start) as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::connects;
    use proptest::collection::vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn link_is_found_as_in_a_look_at_each(
            edges in vec((0_u32..12, 0_u32..12), 0..8),
            a in vec(0_u32..14, 0..5),
            b in vec(0_u32..14, 0..9),
        ) {
            let [a, b] = [a, b].map(Selection::of_nodes);
            let expected =
                edges.iter().any(|pair| pair.0 != pair.1 && connects(&a, &b, false, *pair));
            prop_assert_eq!(Neighbors::new(&edges, 12).has_link(&a, &b), expected);
        }
    }

    #[test]
    fn nodes_are_found_by_their_position() {
        let numbered = SelectionIndex::new(&"n1..n2, n5, n8..n11, n20".parse().unwrap(), 10);
        let nodes: Vec<_> = (0..numbered.len).map(|position| numbered.node_at(position)).collect();
        assert_eq!(nodes, [1, 2, 5, 8, 9]);
    }
}
