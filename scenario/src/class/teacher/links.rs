//! Which members are linked with each other, and which of them take blocks from the dashboard.
//!
//! Random links are chosen by rendezvous hashing.

use crate::state::control::ClassTopology;
use crate::topology::Topology;
use rumormill_node::chain::NodeId;
use rumormill_node::util::FixedHasher;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

/// The number of links of each class member in a mesh topology. In a smaller class, every member is
/// linked to every other.
const MESH_DEGREE: u32 = 32;
/// The number of links that each class member makes in a random topology. With three, the network
/// is connected in practice.
const RANDOM_LINKS: usize = 3;

/// Returns the links of a topology as pairs of positions in `members`, or `None` if members find
/// their peers themselves.
pub(super) fn edges(topology: ClassTopology, members: &[NodeId]) -> Option<Vec<(usize, usize)>> {
    let count = u32::try_from(members.len()).unwrap_or(u32::MAX);
    let regular = match topology {
        ClassTopology::Free => return None,
        ClassTopology::Line => Topology::Line,
        ClassTopology::Ring => Topology::Ring,
        ClassTopology::Star => Topology::Star,
        ClassTopology::Mesh => {
            Topology::Mesh { degree: (count > MESH_DEGREE + 1).then_some(MESH_DEGREE) }
        }
        ClassTopology::Random => return Some(random(members)),
    };
    Some(regular.edges(count, 0).into_iter().map(|(a, b)| (a as usize, b as usize)).collect())
}

/// Returns random links, as pairs of positions in `members`. A hash of both ids selects each
/// member's neighbors (rendezvous hashing), so the other links stay when a member comes or goes.
fn random(members: &[NodeId]) -> Vec<(usize, usize)> {
    let mut edges = BTreeSet::new();
    for (position, id) in members.iter().enumerate() {
        let rank = |other: &usize| {
            let mut hasher = FixedHasher::default();
            (id, &members[*other]).hash(&mut hasher);
            hasher.finish()
        };
        let mut others: Vec<_> = (0..members.len()).filter(|other| *other != position).collect();
        others.sort_by_cached_key(rank);
        edges.extend(
            others
                .into_iter()
                .take(RANDOM_LINKS)
                .map(|other| (position.min(other), position.max(other))),
        );
    }
    edges.into_iter().collect()
}

/// Returns the *relays*: the class members that accept blocks from the dashboard's node. The others
/// don't, because that node would be a shortcut around the topology.
///
/// If the members fall into several linked groups, the first member of each is a relay, unless a
/// fault separates its group from the largest one. A member forms a group of its own if its network
/// allows no connections to others, or if it is in a browser or on an older version.
pub(super) fn relays(
    members: &BTreeSet<u32>,
    links: &BTreeSet<(u32, u32)>,
    is_cut: impl Fn(u32, u32) -> bool,
) -> BTreeSet<u32> {
    let groups = linked_groups(members, links);
    // Of equally large groups, the one with the lowest member wins.
    let largest = groups.iter().max_by_key(|(first, group)| (group.len(), u32::MAX - **first));
    let Some((first_of_largest, largest)) = largest else { return BTreeSet::new() };

    let is_separated = |group: &BTreeSet<u32>| {
        group.iter().any(|member| largest.iter().any(|other| is_cut(*member, *other)))
    };
    let mut relays = BTreeSet::new();
    for (first, group) in groups.iter() {
        if first != first_of_largest && !is_separated(group) {
            relays.insert(*first);
        }
    }

    // The largest group needs a relay only if there is another group to reach.
    if !relays.is_empty() {
        relays.insert(*first_of_largest);
    }
    relays
}

/// Returns the connected components of the class members' links, each keyed by its lowest member
/// index.
fn linked_groups(
    members: &BTreeSet<u32>,
    links: &BTreeSet<(u32, u32)>,
) -> BTreeMap<u32, BTreeSet<u32>> {
    let mut groups = BTreeMap::new();
    let mut ungrouped = members.clone();
    while let Some(first) = ungrouped.pop_first() {
        let mut group = BTreeSet::from([first]);
        let mut to_visit = vec![first];
        while let Some(member) = to_visit.pop() {
            let is_linked = |other: &u32| links.contains(&(member.min(*other), member.max(*other)));
            let neighbors: Vec<u32> = ungrouped.iter().copied().filter(is_linked).collect();
            ungrouped.retain(|other| !neighbors.contains(other));
            group.extend(&neighbors);
            to_visit.extend(neighbors);
        }
        groups.insert(first, group);
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(count: u8) -> Vec<NodeId> {
        (0..count).map(|number| NodeId([number; 32])).collect()
    }

    #[test]
    fn random_links_connect_all_and_stay_when_a_member_leaves() {
        let all = members(60);
        let links = |members: &[NodeId]| -> BTreeSet<(NodeId, NodeId)> {
            let edges = edges(ClassTopology::Random, members).unwrap();
            edges.into_iter().map(|(a, b)| (members[a], members[b])).collect()
        };
        let edges: BTreeSet<_> =
            random(&all).into_iter().map(|(a, b)| (a as u32, b as u32)).collect();
        assert!(relays(&(0..60).collect(), &edges, |_, _| false).is_empty(), "one group");
        let (before, after) = (links(&all), links(&all[1..]));
        let kept = before.intersection(&after).count();
        assert!(kept + 12 > before.len(), "{kept} of {}", before.len());
    }

    #[test]
    fn groups_without_a_link_are_joined_by_the_dashboard_unless_a_fault_separates_them() {
        let members: BTreeSet<u32> = (1..=6).collect();
        let links = BTreeSet::from([(1, 2), (2, 3), (4, 5)]);
        assert_eq!(relays(&members, &links, |_, _| false), BTreeSet::from([1, 4, 6]));
        let is_cut = |a: u32, b: u32| (a.min(b) <= 3) != (a.max(b) <= 3) && a.max(b) <= 5;
        assert_eq!(
            relays(&members, &links, is_cut),
            BTreeSet::from([1, 6]),
            "4 and 5 are separated"
        );
        assert!(
            relays(&members, &(1..6).map(|member| (member, member + 1)).collect(), |_, _| false)
                .is_empty()
        );
        assert!(relays(&BTreeSet::new(), &links, |_, _| false).is_empty());
    }

    #[test]
    fn large_mesh_has_a_limit() {
        let degree = |count: u8| {
            edges(ClassTopology::Mesh, &members(count))
                .unwrap()
                .iter()
                .filter(|(a, b)| *a == 0 || *b == 0)
                .count()
        };
        assert_eq!((degree(33), degree(120)), (32, 32));
    }
}
