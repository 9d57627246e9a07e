//! Judges links. One that is silent or keeps dropping is a problem even while both its ends are in sync.
//!
//! A link isn't blamed for what a known cause explains: a node at either end that is down, frozen or an adversary, a restart of the
//! other end, a ban, or a fault that cuts it.

use super::bad_network::has_late_pongs;
use super::symptom::Symptom;
use super::{in_peers, report_with_keys, time_since};
use crate::state::limits::BREAKS_WINDOW;
use crate::state::model::{BrokenLink, Link, LinkEnd, Node, Peer, ProblemKind, Severity, Snapshot, Subject};
use crate::values::format::{self, exact, plural};
use rumormill_node::chain::NodeId;
use rumormill_node::small_map::SmallMap;
use std::time::Duration;

/// How long a ping has to go unanswered. A lost packet or two delay its pong for less.
const SILENCE: Duration = Duration::from_secs(3);
/// A link keeps dropping once it has broken this often within [`BREAKS_WINDOW`].
const BREAKS: u64 = 3;
/// It has recovered if it hasn't broken for this long.
const RECOVERY: Duration = Duration::from_secs(60);
/// Until then, it is said to have held once it has been connected and quick for this long.
const HOLDING: Duration = Duration::from_secs(20);
/// Bad links that are listed one by one. A bad network has hundreds.
const LISTED: usize = 8;
/// Measured packet loss that is worth naming as a cause, in parts per million.
const NOTABLE_LOSS: u32 = 10_000;

/// What is wrong with a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LinkTrouble {
    /// It has broken this often in the last five minutes.
    Dropping(u64),
    /// One end has waited for a pong since then, and nothing else has arrived.
    Silent(Duration),
}

/// The far end of a link. Between two observed nodes, that is the one with the higher index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FarEnd {
    Node(u32),
    Peer(NodeId),
}

/// An observed node, and the far end of one of its links.
pub(super) type Ends = (u32, FarEnd);

#[derive(Debug)]
struct BadLink {
    /// The names of the node that has reported it, and of its peer.
    names: [String; 2],
    trouble: LinkTrouble,
    kind: ProblemKind,
    subject: Subject,
}

#[derive(Debug, Default)]
pub(super) struct BadLinks {
    links: SmallMap<Ends, BadLink>,
    /// The number of bad links of each node, and how many of them have no connection at the moment.
    of_nodes: SmallMap<u32, (usize, usize)>,
}

impl BadLinks {
    pub(super) fn new(snapshot: &Snapshot) -> Self {
        let mut bad = Self::default();
        // Dropping comes first, because such a link is silent before each break.
        for node in snapshot.nodes.iter().filter(|node| is_judged(node)) {
            bad.add_dropping(snapshot, node);
        }
        for node in snapshot.nodes.iter().filter(|node| is_judged(node)) {
            bad.add_silent(snapshot, node);
        }

        for (near, far) in bad.links.keys() {
            let mut count = |own: u32, far: FarEnd| {
                let (all, unconnected) = bad.of_nodes.get_or_default(own);
                *all += 1;
                *unconnected += usize::from(!snapshot.node(own).is_some_and(|node| is_connected(node, far)));
            };
            count(*near, *far);
            if let FarEnd::Node(far) = far {
                count(*far, FarEnd::Node(*near));
            }
        }
        bad
    }

    fn add_dropping(&mut self, snapshot: &Snapshot, node: &Node) {
        let mut by_peer: SmallMap<NodeId, Vec<&BrokenLink>> = SmallMap::new();
        for broken in node.broken_links.iter().filter(|broken| !is_explained(snapshot, node, broken)) {
            by_peer.get_or_default(broken.peer).push(broken);
        }

        for (peer, breaks) in by_peer {
            let times = breaks.len() as u64;
            let Some(last) = breaks.last() else { continue };
            if times < BREAKS || snapshot.clock.elapsed.saturating_sub(last.at) >= RECOVERY {
                continue;
            }

            let ends = last.node.map_or((node.index, FarEnd::Peer(peer)), |other| between(node.index, other));
            // One end can miss a connection that the other has had for a moment.
            if matches!(self.links.get(&ends), Some(BadLink { trouble: LinkTrouble::Dropping(known), .. }) if *known >= times) {
                continue;
            }
            let link = BadLink {
                names: [node.name.clone(), last.name.clone()],
                trouble: LinkTrouble::Dropping(times),
                kind: ProblemKind::LinkDropping(peer),
                subject: Subject::Node(node.index),
            };
            self.links.insert(ends, link);
        }
    }

    /// A silent peer that isn't observed may just be frozen, and gets a notice instead.
    fn add_silent(&mut self, snapshot: &Snapshot, node: &Node) {
        for peer in &node.peers {
            let Some((other, since)) = peer.node.zip(peer.silent_since) else { continue };
            let ends = between(node.index, other);
            let has_lasted = snapshot.clock.elapsed.saturating_sub(since) >= SILENCE;
            if !has_lasted || !is_open_to(snapshot, node, other) || self.links.contains_key(&ends) {
                continue;
            }

            let link = BadLink {
                names: [node.name.clone(), peer.name.clone()],
                trouble: LinkTrouble::Silent(since),
                kind: ProblemKind::PeerSilent,
                subject: Subject::Peer { node: node.index, connection: peer.connection },
            };
            self.links.insert(ends, link);
        }
    }

    pub(super) fn ends(&self) -> impl Iterator<Item = Ends> {
        self.links.keys().copied()
    }

    /// For how long all bad links have been well again, if that is long enough to suggest that their cause is gone.
    pub(super) fn held_for(&self, snapshot: &Snapshot) -> Option<Duration> {
        let mut shortest = None;
        for (ends, link) in self.links.iter() {
            let node = snapshot.node(ends.0)?;
            let peer = node.peers.iter().find(|peer| peer.is_ready && ends_of(node, peer) == Some(*ends))?;
            let held = snapshot.clock.elapsed.saturating_sub(peer.connected_at);
            let is_well =
                matches!(link.trouble, LinkTrouble::Dropping(_)) && peer.silent_since.is_none() && !has_late_pongs(peer);
            if !is_well || held < HOLDING {
                return None;
            }
            shortest = Some(held.min(shortest.unwrap_or(held)));
        }
        shortest
    }

    /// All of them in one sentence, if there are any: `2 links keep dropping`
    pub(super) fn summary(&self, snapshot: &Snapshot) -> Option<String> {
        let first = self.links.values().next()?.names.join("-");
        let count = self.links.len() as u64;
        let silent = self.links.values().filter(|link| matches!(link.trouble, LinkTrouble::Silent(_))).count() as u64;

        Some(match (count, silent, self.held_for(snapshot).map(format::duration)) {
            (1, _, Some(time)) => format!("link {first} dropped {time} ago"),
            (_, _, Some(time)) => format!("{} links dropped until {time} ago", exact(count)),
            (1, 1, _) => format!("link {first} is silent"),
            (1, ..) => format!("link {first} keeps dropping"),
            (_, 0, _) => format!("{} links keep dropping", exact(count)),
            _ if silent == count => format!("{} links are silent", exact(count)),
            _ => format!("{} links are bad", exact(count)),
        })
    }

    pub(super) fn between(&self, one: u32, other: u32) -> Option<LinkTrouble> {
        self.links.get(&between(one, other)).map(|link| link.trouble)
    }

    /// The number of a node's bad links, and of all its links.
    fn share(&self, node: &Node) -> (usize, usize) {
        let (bad, unconnected) = self.of_nodes.get(&node.index).copied().unwrap_or_default();
        (bad, node.peers.iter().filter(|peer| peer.is_ready).count() + unconnected)
    }

    pub(super) fn are_half_of(&self, node: &Node) -> bool {
        let (bad, all) = self.share(node);
        bad > 0 && 2 * bad >= all
    }

    /// `to 3 of its 4 peers`
    pub(super) fn describe_those_of(&self, node: &Node) -> String {
        match self.share(node) {
            (1, 1) => "to its only peer".to_owned(),
            (bad, all) => format!("to {bad} of its {all} peers"),
        }
    }
}

pub(super) fn between(one: u32, other: u32) -> Ends {
    (one.min(other), FarEnd::Node(one.max(other)))
}

pub(super) fn ends_of(node: &Node, peer: &Peer) -> Option<Ends> {
    Some(match peer.node {
        Some(other) => between(node.index, other),
        None => (node.index, FarEnd::Peer(peer.id.parse().ok()?)),
    })
}

fn is_connected(node: &Node, far: FarEnd) -> bool {
    let mut peers = node.peers.iter().filter(|peer| peer.is_ready);
    match far {
        FarEnd::Node(index) => peers.any(|peer| peer.node == Some(index)),
        FarEnd::Peer(id) => peers.any(|peer| peer.id.parse() == Ok(id)),
    }
}

pub(super) fn is_judged(node: &Node) -> bool {
    node.is_running() && !node.is_paused && node.adversary.is_none()
}

/// Whether nothing that is known keeps a node from hearing another.
fn is_open_to(snapshot: &Snapshot, node: &Node, other: u32) -> bool {
    let is_cut = snapshot.link(node.index, other).is_some_and(|link| link.cut);
    !is_cut && !snapshot.has_ban_between(node.index, other) && snapshot.node(other).is_some_and(is_judged)
}

pub(super) fn is_explained(snapshot: &Snapshot, node: &Node, broken: &BrokenLink) -> bool {
    let Some(other) = broken.node else { return false };
    // The connection to its last run can outlive the start of the next one.
    let has_restarted = snapshot.node(other).is_some_and(|other| broken.at <= other.started_at.saturating_add(SILENCE));
    has_restarted || !is_open_to(snapshot, node, other)
}

impl Snapshot {
    fn link(&self, one: u32, other: u32) -> Option<&Link> {
        let ends = (one.min(other), LinkEnd::Node(one.max(other)));
        let position = self.links.binary_search_by_key(&ends, |link| (link.from, link.to)).ok()?;
        self.links.get(position)
    }
}

pub(super) fn report_bad(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let bad = BadLinks::new(snapshot);
    let unlisted = bad.links.len().saturating_sub(LISTED);
    let held = bad.held_for(snapshot);

    for (position, ((near, far), link)) in bad.links.iter().take(LISTED).enumerate() {
        let [one, other] = &link.names;
        let mut text = match link.trouble {
            LinkTrouble::Dropping(times) => {
                let minutes = BREAKS_WINDOW.as_secs() / 60;
                format!("the link between {one} and {other} keeps dropping: {times} times in {minutes} minutes")
            }
            LinkTrouble::Silent(since) => {
                format!(
                    "the link between {one} and {other} is silent: {one} has waited {} for an answer",
                    time_since(snapshot, since)
                )
            }
        };

        if let FarEnd::Node(far) = far
            && let Some(lost) = snapshot.link(*near, *far).and_then(|link| link.lost)
            && lost >= NOTABLE_LOSS
        {
            text.push_str(&format!("; it loses {} of its packets", format::share(lost)));
        }
        if position + 1 == LISTED && unlisted > 0 {
            text.push_str(&format!("; {} too", plural(unlisted as u64, "other link is bad", "other links are bad")));
        }

        let state = match (link.trouble, held) {
            (LinkTrouble::Silent(since), _) => format!("has been silent for {}", time_since(snapshot, since)),
            (LinkTrouble::Dropping(_), Some(held)) => format!("has held again for {}", format::duration(held)),
            (LinkTrouble::Dropping(times), None) => format!("keeps dropping: {times} times so far"),
        };
        report_with_keys(problems, link.kind.clone(), Severity::Warning, link.subject, text, &in_peers("the peers"))
            .headline(format!("the link {one}-{other} {state}"), "");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::RunEvent;
    use crate::state::diagnosis::{Assessment, Condition, diagnose};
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
        BadLinks::new(&run.snapshot(millis)).between(0, 1)
    }

    #[test]
    fn link_keeps_dropping_from_its_third_break_until_it_has_held_for_a_minute() {
        assert_eq!(trouble(&mut with_breaks(&[10, 20]), 21_000), None);
        assert_eq!(trouble(&mut with_breaks(&[10, 20, 309]), 309_999), Some(LinkTrouble::Dropping(3)));
        assert_eq!(trouble(&mut with_breaks(&[10, 20, 309]), 310_000), None);

        let mut run = with_breaks(&[10, 20, 30]);
        assert_eq!(Assessment::new(&run.snapshot(49_999)).status().text, "link n0-n1 keeps dropping");
        assert_eq!(Assessment::new(&run.snapshot(50_000)).status().text, "link n0-n1 dropped 20 s ago");
        let snapshot = run.snapshot(89_999);
        let assessment = Assessment::new(&snapshot);
        let conditions: Vec<_> = snapshot.nodes.iter().map(|node| assessment.condition(node)).collect();
        assert_eq!(conditions, [Condition::BadLinks, Condition::BadLinks, Condition::InSync]);
        assert_eq!(assessment.status().text, "link n0-n1 dropped 59 s ago");
        assert_eq!(assessment.status_of(&snapshot, &snapshot.nodes[0]).text, "bad links to 1 of its 2 peers");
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
    fn lasting_silence_between_two_running_nodes_is_a_problem() {
        let mut snapshot = std::sync::Arc::unwrap_or_clone(with_breaks(&[]).snapshot(20_000));
        let mut texts = |silence: Duration, is_paused: bool| {
            let peer = snapshot.nodes[1].peers.iter_mut().find(|peer| peer.node == Some(0)).unwrap();
            peer.silent_since = Some(snapshot.clock.elapsed - silence);
            snapshot.nodes[0].is_paused = is_paused;
            diagnose(&snapshot).into_iter().map(|problem| problem.text).collect::<Vec<_>>()
        };

        assert_eq!(texts(SILENCE - Duration::from_millis(1), false), [""; 0]);
        assert_eq!(texts(SILENCE, false), ["the link between n1 and n0 is silent: n1 has waited 3 s for an answer"]);
        assert_eq!(texts(SILENCE, true), [""; 0]);
    }
}
