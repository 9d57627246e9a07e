//! Judges links. One that is silent or keeps dropping is a problem even while both its ends are in
//! sync.
//!
//! A link isn't blamed for what a known cause explains: a node at either end that is down, frozen
//! or an adversary, a restart of the other end, a ban, or a fault that cuts it.
//!
//! A late pong alone isn't reported as a network problem, because a download or a short freeze
//! delays it just as a bad network does.

use super::LinkTrouble;
use super::absence::awake_since;
use super::finding::Finding;
use crate::state::model::{BrokenLink, Link, LinkEnd, NodeSnapshot, Peer, Snapshot};
use rumormill_node::chain::NodeId;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a ping must go unanswered before its link counts as silent. A lost packet or two delay
/// the pong for less.
const SILENCE: Duration = Duration::from_secs(3);
/// The number of recent breaks at which a link counts as dropping repeatedly.
const BREAKS: u64 = 3;
/// How long a link that kept dropping must go without a break to count as recovered.
const RECOVERY: Duration = Duration::from_secs(60);
/// The most bad links that are listed as separate problems. A bad network has hundreds.
const LISTED: usize = 8;

/// The far end of a link. Between two observed nodes, that is the one with the higher index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FarEnd {
    Node(u32),
    Peer(NodeId),
}

/// An observed node, and the far end of one of its links.
type Ends = (u32, FarEnd);

pub(super) struct BadLink<'a> {
    /// The node that reported the bad link.
    pub node: &'a NodeSnapshot,
    /// The id of the node at the link's other end.
    pub peer: NodeId,
    /// The name of the node at the link's other end.
    pub name: &'a str,
    /// The index of the node at the link's other end, if it is observed.
    pub other: Option<u32>,
    pub trouble: LinkTrouble,
    /// The peer that doesn't answer, if the link is silent. `None` for a link that keeps dropping,
    /// which may have no connection.
    pub silent_peer: Option<&'a Peer>,
}

#[derive(Default)]
pub(super) struct BadLinks<'a> {
    links: BTreeMap<Ends, BadLink<'a>>,
    /// The number of bad links of each node, and how many of them have no connection at the moment.
    of_nodes: BTreeMap<u32, (usize, usize)>,
    /// The node that all bad links have in common, if there are several.
    pub hub: Option<&'a NodeSnapshot>,
}

impl<'a> BadLinks<'a> {
    pub(super) fn new(snapshot: &'a Snapshot) -> Self {
        let mut bad = Self::default();
        // Look for dropping links first, because such a link is also silent before each break.
        for node in snapshot.nodes.iter().filter(|node| is_judged(node)) {
            bad.add_dropping(snapshot, node);
        }
        for node in snapshot.nodes.iter().filter(|node| is_judged(node)) {
            bad.add_silent(snapshot, node);
        }

        bad.count_by_node(snapshot);
        if bad.count() > 1 {
            bad.hub =
                snapshot.nodes.iter().find(|node| bad.bad_and_all_links(node).0 == bad.count());
        }
        bad
    }

    /// Counts each bad link for each of its observed ends.
    fn count_by_node(&mut self, snapshot: &Snapshot) {
        let mut count = |own: u32, far: FarEnd| {
            let (bad, unconnected) = self.of_nodes.entry(own).or_default();
            *bad += 1;
            if !snapshot.node(own).is_some_and(|node| is_connected(node, far)) {
                *unconnected += 1;
            }
        };
        for (near, far) in self.links.keys() {
            count(*near, *far);
            if let FarEnd::Node(far) = far {
                count(*far, FarEnd::Node(*near));
            }
        }
    }

    fn add_dropping(&mut self, snapshot: &Snapshot, node: &'a NodeSnapshot) {
        let mut by_peer: BTreeMap<NodeId, Vec<&BrokenLink>> = BTreeMap::new();
        for broken in
            node.broken_links.iter().filter(|broken| !is_explained(snapshot, node, broken))
        {
            by_peer.entry(broken.peer).or_default().push(broken);
        }

        for (peer, breaks) in by_peer {
            let times = breaks.len() as u64;
            let Some(last) = breaks.last() else { continue };
            if times < BREAKS || snapshot.clock.elapsed.saturating_sub(last.at) >= RECOVERY {
                continue;
            }

            let ends = last
                .node
                .map_or((node.index, FarEnd::Peer(peer)), |other| between(node.index, other));
            // Keep the higher count of the two ends. One end can miss a connection that the other
            // has had for a moment.
            let known = self.links.get(&ends).map(|link| link.trouble);
            if matches!(known, Some(LinkTrouble::Dropping(known_times)) if known_times >= times) {
                continue;
            }

            let trouble = LinkTrouble::Dropping(times);
            let link = BadLink {
                node,
                peer,
                name: &last.name,
                other: last.node,
                trouble,
                silent_peer: None,
            };
            self.links.insert(ends, link);
        }
    }

    /// Adds the links on which an observed peer doesn't answer `node`. A silent peer that isn't
    /// observed may just be frozen, and gets a notice instead.
    fn add_silent(&mut self, snapshot: &Snapshot, node: &'a NodeSnapshot) {
        for peer in &node.peers {
            let Some((other, since)) = peer.node.zip(peer.silent_since) else { continue };
            let ends = between(node.index, other);
            let has_lasted = snapshot.clock.elapsed.saturating_sub(since) >= SILENCE;
            if !has_lasted || !is_open_to(snapshot, node, other) || self.links.contains_key(&ends) {
                continue;
            }

            let trouble = LinkTrouble::Silent(since);
            let id = peer.id.parse().unwrap_or_default();
            let link = BadLink {
                node,
                peer: id,
                name: &peer.name,
                other: peer.node,
                trouble,
                silent_peer: Some(peer),
            };
            self.links.insert(ends, link);
        }
    }

    pub(super) fn count(&self) -> usize {
        self.links.len()
    }

    pub(super) fn findings(&self) -> impl Iterator<Item = Finding<'_>> {
        self.links.values().take(LISTED).map(Finding::BadLink)
    }

    /// Returns what is wrong with each bad link between two observed nodes, keyed by their indices.
    pub(super) fn troubles(&self) -> BTreeMap<(u32, u32), LinkTrouble> {
        let between_nodes = self.links.iter().filter_map(|(ends, link)| match *ends {
            (near, FarEnd::Node(far)) => Some(((near, far), link.trouble)),
            _ => None,
        });
        between_nodes.collect()
    }

    /// The number of a node's bad links, and of all its links.
    fn bad_and_all_links(&self, node: &NodeSnapshot) -> (usize, usize) {
        let (bad, unconnected) = self.of_nodes.get(&node.index).copied().unwrap_or_default();
        (bad, node.peers.iter().filter(|peer| peer.is_ready).count() + unconnected)
    }

    /// Returns whether at least half of a node's links are bad. If all bad links lead to one node,
    /// its peers aren't blamed for them.
    pub(super) fn are_half_of(&self, node: &NodeSnapshot) -> bool {
        let (bad, all) = self.bad_and_all_links(node);
        bad > 0 && 2 * bad >= all && self.hub.is_none_or(|hub| hub.index == node.index)
    }

    /// Describes how many of a node's links are bad, such as `to 3 of its 4 peers`.
    pub(super) fn describe_those_of(&self, node: &NodeSnapshot) -> String {
        match self.bad_and_all_links(node) {
            (1, 1) => "to its only peer".to_owned(),
            (bad, all) => format!("to {bad} of its {all} peers"),
        }
    }
}

fn between(one: u32, other: u32) -> Ends {
    (one.min(other), FarEnd::Node(one.max(other)))
}

fn is_connected(node: &NodeSnapshot, far: FarEnd) -> bool {
    let mut peers = node.peers.iter().filter(|peer| peer.is_ready);
    match far {
        FarEnd::Node(index) => peers.any(|peer| peer.node == Some(index)),
        FarEnd::Peer(id) => peers.any(|peer| peer.id.parse() == Ok(id)),
    }
}

fn is_judged(node: &NodeSnapshot) -> bool {
    node.is_running() && !node.is_paused && node.adversary.is_none()
}

/// Returns whether `node` should be able to hear `other`: no cut or ban separates them, and `other`
/// is running, unpaused and honest.
fn is_open_to(snapshot: &Snapshot, node: &NodeSnapshot, other: u32) -> bool {
    let is_cut = snapshot.link(node.index, other).is_some_and(|link| link.cut);
    !is_cut
        && !snapshot.has_ban_between(node.index, other)
        && snapshot.node(other).is_some_and(is_judged)
}

/// Returns whether a break has a known cause other than a bad link.
fn is_explained(snapshot: &Snapshot, node: &NodeSnapshot, broken: &BrokenLink) -> bool {
    let other = broken.node.and_then(|index| snapshot.node(index));
    // A connection from before a restart or a freeze breaks only afterwards, so breaks shortly
    // after one are explained too.
    let was_away = other
        .into_iter()
        .chain([node])
        .any(|end| broken.at <= awake_since(end).saturating_add(SILENCE));
    was_away || broken.node.is_some_and(|other| !is_open_to(snapshot, node, other))
}

impl Snapshot {
    fn link(&self, one: u32, other: u32) -> Option<&Link> {
        let ends = (one.min(other), LinkEnd::Node(one.max(other)));
        let position = self.links.binary_search_by_key(&ends, |link| (link.from, link.to)).ok()?;
        self.links.get(position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::RunEvent;
    use crate::state::diagnosis::Condition;
    use crate::testing::diagnosis::{assess, diagnose};
    use crate::testing::run::Run;

    /// Three nodes, whose link n0-n1 breaks at these seconds and returns at once.
    fn with_breaks(seconds: &[u64]) -> Run {
        let mut run = Run::new(3);
        for (connection, (node, peer)) in (1..).zip([(0, 2), (1, 2), (0, 1)]) {
            run.connect(0, node, peer, connection);
        }
        for (connection, second) in (3..).zip(seconds) {
            run.disconnect(second * 1_000, 0, 1, connection);
            run.disconnect(second * 1_000, 1, 0, connection);
            run.connect(second * 1_000, 0, 1, connection + 1);
        }
        run
    }

    fn trouble(run: &mut Run, millis: u64) -> Option<LinkTrouble> {
        BadLinks::new(&run.snapshot(millis)).troubles().get(&(0, 1)).copied()
    }

    #[test]
    fn link_keeps_dropping_from_its_third_break_until_it_has_held_for_a_minute() {
        assert_eq!(trouble(&mut with_breaks(&[10, 20]), 21_000), None);
        assert_eq!(
            trouble(&mut with_breaks(&[10, 20, 309]), 309_999),
            Some(LinkTrouble::Dropping(3))
        );
        assert_eq!(trouble(&mut with_breaks(&[10, 20, 309]), 310_000), None);

        let mut run = with_breaks(&[10, 20, 30]);
        let snapshot = run.snapshot(89_999);
        let assessment = assess(&snapshot);
        let conditions: Vec<_> =
            snapshot.nodes.iter().map(|node| assessment.condition(node)).collect();
        assert_eq!(conditions, [Condition::BadLinks, Condition::BadLinks, Condition::InSync]);
        assert_eq!(assessment.status().text, "1 bad link");
        assert_eq!(assessment.problems()[0].headline, "n0 has lost n1 3 times in 5 minutes");
        assert_eq!(
            assessment.status_of(&snapshot, &snapshot.nodes[0]).text,
            "bad links to 1 of its 2 peers"
        );
        assert_eq!(trouble(&mut run, 90_000), None);
    }

    #[test]
    fn link_is_not_blamed_for_a_node_that_restarts_or_is_down() {
        let mut run = with_breaks(&[10, 20, 30]);
        run.apply(31_000, RunEvent::Down { node: 1, reason: "killed".to_owned() });
        assert_eq!(trouble(&mut run, 32_000), None);
        run.started(33_000, 1, 0);
        assert_eq!(trouble(&mut run, 34_000), None);
    }

    #[test]
    fn link_is_not_blamed_for_a_pause() {
        let mut run = with_breaks(&[10, 20, 30]);
        run.apply(30_000, RunEvent::Paused { node: 1, paused: false });
        assert_eq!(trouble(&mut run, 31_000), None);
    }

    #[test]
    fn lasting_silence_between_two_running_nodes_is_a_problem() {
        let mut snapshot = std::sync::Arc::unwrap_or_clone(with_breaks(&[]).snapshot(20_000));
        let mut texts = |silence: Duration, is_paused: bool| {
            let peer =
                snapshot.nodes[1].peers.iter_mut().find(|peer| peer.node == Some(0)).unwrap();
            peer.silent_since = Some(snapshot.clock.elapsed - silence);
            snapshot.nodes[0].is_paused = is_paused;
            diagnose(&snapshot).into_iter().map(|problem| problem.text).collect::<Vec<_>>()
        };

        assert_eq!(texts(SILENCE - Duration::from_millis(1), false), [""; 0]);
        assert_eq!(texts(SILENCE, false), ["n1 hasn't heard from n0 for 3 s"]);
        assert_eq!(texts(SILENCE, true), [""; 0]);
    }
}
