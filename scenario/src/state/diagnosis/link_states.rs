//! Gives each link between two observed nodes one state, including the links that have no
//! connection at the moment.

use super::{Assessment, Condition, LinkTrouble};
use crate::state::model::{Link, LinkEnd, NodeSnapshot, PeerTrouble, Snapshot};
use std::collections::BTreeMap;
use std::time::Duration;

/// The lowest latency at which a link can count as slow. It must also be more than twice the
/// median.
const SLOW: Duration = Duration::from_millis(25);

/// The state of a link between two observed nodes, ordered from healthy to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkState {
    Open,
    Slow,
    /// One end of the link gets no answer from the other.
    Silent,
    /// The link is connected now, but keeps dropping.
    Unsteady,
    /// The link's connection broke recently, and there is no new one.
    Lost,
    /// One end of the link has banned the other.
    Banned,
    /// A fault cuts the link.
    Cut,
}

impl LinkState {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Slow => "slow",
            Self::Silent => "silent",
            Self::Unsteady => "unsteady",
            Self::Lost => "lost",
            Self::Banned => "banned",
            Self::Cut => "cut",
        }
    }

    /// Returns whether the link's ends are connected, as far as is known.
    pub fn is_connected(self) -> bool {
        self < Self::Lost
    }
}

/// The states of all links, by the indices of their nodes.
#[derive(Debug, Default)]
pub struct LinkStates(BTreeMap<(u32, u32), LinkState>);

impl LinkStates {
    pub fn new(snapshot: &Snapshot, assessment: &Assessment) -> Self {
        let mut states = Self::default();
        let slow = slow_latency(snapshot);
        for link in &snapshot.links {
            let LinkEnd::Node(to) = link.to else { continue };
            if let Some((one, other)) = snapshot.node(link.from).zip(snapshot.node(to)) {
                states.0.insert(
                    (link.from, to),
                    listed_link_state(snapshot, assessment, link, [one, other], slow),
                );
            }
        }

        let running: Vec<&NodeSnapshot> =
            snapshot.nodes.iter().filter(|node| node.is_running()).collect();
        for node in &running {
            for other in running.iter().filter(|other| other.index != node.index) {
                if let Some(state) = missing_link_state(snapshot, node, other) {
                    states.add_missing(ends(node.index, other.index), state);
                }
            }
        }
        states
    }

    /// Records why two nodes have no connection, keeping the worst reason. It is ignored if the
    /// link is connected again.
    fn add_missing(&mut self, ends: (u32, u32), state: LinkState) {
        let known = self.0.entry(ends).or_insert_with(|| state);
        if !known.is_connected() {
            *known = state.max(*known);
        }
    }

    pub fn between(&self, one: u32, other: u32) -> Option<LinkState> {
        self.0.get(&ends(one, other)).copied()
    }

    /// Iterates over the links and their states. Each link appears once, with its lower node index
    /// first.
    pub fn iter(&self) -> impl Iterator<Item = ((u32, u32), LinkState)> {
        self.0.iter().map(|(ends, state)| (*ends, *state))
    }
}

fn ends(one: u32, other: u32) -> (u32, u32) {
    (one.min(other), one.max(other))
}

fn listed_link_state(
    snapshot: &Snapshot,
    assessment: &Assessment,
    link: &Link,
    [one, other]: [&NodeSnapshot; 2],
    slow: Duration,
) -> LinkState {
    if link.cut {
        return LinkState::Cut;
    }
    if snapshot.has_ban_between(one.index, other.index) {
        return LinkState::Banned;
    }

    // A link is still listed after one end has gone if the other end hasn't noticed yet. An end
    // that only the watcher can't reach hasn't gone.
    let has_absent_end = [one, other]
        .iter()
        .any(|end| !end.is_running() && assessment.condition(end) != Condition::Unreachable);
    match assessment.link_trouble(link) {
        Some(LinkTrouble::Dropping(_)) => LinkState::Unsteady,
        Some(_) => LinkState::Silent,
        None if finds_silent(snapshot, one, other) || finds_silent(snapshot, other, one) => {
            LinkState::Silent
        }
        None if has_absent_end && !one.is_silent && !other.is_silent => LinkState::Lost,
        None if link.latency().is_some_and(|latency| latency > slow) => LinkState::Slow,
        None => LinkState::Open,
    }
}

fn finds_silent(snapshot: &Snapshot, node: &NodeSnapshot, other: &NodeSnapshot) -> bool {
    let mut connections = node.peers.iter().filter(|peer| peer.node == Some(other.index));
    connections
        .any(|peer| matches!(snapshot.peer_trouble(node, peer), Some(PeerTrouble::Silent(_))))
}

/// Returns why `node` has no connection to `other`, if it knows a reason: a ban or a broken link.
fn missing_link_state(
    snapshot: &Snapshot,
    node: &NodeSnapshot,
    other: &NodeSnapshot,
) -> Option<LinkState> {
    if snapshot.has_ban_between(node.index, other.index) {
        return Some(LinkState::Banned);
    }
    // A link that broke because the other node went down was no fault of the link.
    let has_broken = node
        .broken_links
        .iter()
        .any(|broken| broken.node == Some(other.index) && broken.at > other.started_at);
    has_broken.then_some(LinkState::Lost)
}

/// The latency above which a link of this network counts as slow.
pub fn slow_latency(snapshot: &Snapshot) -> Duration {
    let mut latencies: Vec<Duration> = snapshot.links.iter().filter_map(Link::latency).collect();
    latencies.sort_unstable();
    latencies.get(latencies.len() / 2).map_or(SLOW, |usual| usual.saturating_mul(2).max(SLOW))
}

impl Link {
    /// Returns the link's one-way latency: the configured one, because that is stable, or else half
    /// the measured round trip.
    pub fn latency(&self) -> Option<Duration> {
        self.configured
            .map(|(there, back)| there.latency.max(back.latency))
            .or(self.rtt.map(|rtt| rtt / 2))
    }
}
