//! Which nodes can reach each other in a network where any two may connect.

use crate::run::backend::LinkResolver;
use crate::topology::lowest_reachable;
use std::collections::BTreeMap;

/// Returns the connected component of each node, named by its lowest node, if all responsive nodes
/// connect wherever no cut prevents it.
///
/// A large network has too many pairs to try. But nodes that every cut treats alike form a class,
/// and two members can stand for the whole class.
pub(super) fn groups_of_all_pairs(
    links: &LinkResolver,
    is_responsive: &dyn Fn(u32) -> bool,
) -> Vec<u32> {
    let classes = classes(links, is_responsive);
    let representatives = classes.iter().flat_map(|members| members.iter().take(2));
    let mut edges = spanning_forest(links, representatives.copied().collect());

    let groups = lowest_reachable(&edges, links.count());
    for members in &classes {
        if let [first, second, ref others @ ..] = members[..]
            && groups[first as usize] == groups[second as usize]
        {
            edges.extend(others.iter().map(|other| (first, *other)));
        }
    }
    lowest_reachable(&edges, links.count())
}

/// Divides the responsive nodes into classes whose members every cut treats alike.
fn classes(links: &LinkResolver, is_responsive: &dyn Fn(u32) -> bool) -> Vec<Vec<u32>> {
    let mut class_of = vec![0_usize; links.count() as usize];
    let mut last_class = 0;
    for selection in links.cut_selections() {
        // The selected members of each class move to a new one.
        let mut new_classes = BTreeMap::new();
        for node in selection.iter(links.count()) {
            let class = &mut class_of[node as usize];
            *class = *new_classes.entry(*class).or_insert_with(|| {
                last_class += 1;
                last_class
            });
        }
    }

    let mut members: BTreeMap<usize, Vec<u32>> = BTreeMap::new();
    for (node, class) in (0..).zip(class_of).filter(|(node, _)| is_responsive(*node)) {
        members.entry(class).or_default().push(node);
    }
    members.into_values().collect()
}

/// Returns enough uncut links between these nodes to join all that can reach each other.
fn spanning_forest(links: &LinkResolver, mut unvisited: Vec<u32>) -> Vec<(u32, u32)> {
    let mut edges = Vec::new();
    let mut reached = Vec::new();
    while let Some(node) = reached.pop().or_else(|| unvisited.pop()) {
        for other in unvisited.extract_if(.., |other| !links.is_cut(node, *other)) {
            edges.push((node, other));
            reached.push(other);
        }
    }
    edges
}
