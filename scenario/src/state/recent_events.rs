//! Lists what happens to nodes, peers and links in short sentences. The sentences of a single node leave out its name.

use super::absent_peers::why_left;
use super::connections::push_bounded;
use super::labels::describe;
use super::limits::{HISTORY_BLOCKS, RECENT_EVENTS, SAME_MISBEHAVIOR, SAME_MOMENT};
use super::model::{Direction, NodeState, RecentEvent, Reorg, Severity, SyncPhase};
use super::records::{FAULTS, RunEvent};
use super::run_state::RunState;
use crate::values::format::{self, plural};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, Event, host_name};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// What events have in common that are listed as one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Topic {
    Started,
    Connected,
    Disconnected,
    Penalized(NodeId),
    Banned(NodeId),
}

#[derive(Clone)]
struct Entry {
    event: Arc<RecentEvent>,
    topic: Option<Topic>,
    /// The different events that it stands for, each by the two nodes that took part, sorted.
    parts: BTreeSet<[NodeId; 2]>,
    /// The nodes that took part in all of them.
    in_all: Vec<NodeId>,
}

/// Positions in [`RecentEvents::lists`].
const CONNECTIONS: usize = 0;
const OTHERS: usize = 1;

#[derive(Clone, Default)]
pub(super) struct RecentEvents {
    /// The oldest first, with separate limits.
    lists: [Vec<Entry>; 2],
}

impl RecentEvents {
    fn add(&mut self, list: usize, event: RecentEvent) {
        let entry = Entry { event: Arc::new(event), topic: None, parts: BTreeSet::new(), in_all: Vec::new() };
        push_bounded(&mut self.lists[list], entry, RECENT_EVENTS[list]);
    }

    /// Adds an event of two nodes to a recent one with its topic, or else lists it. `summary` returns the text for the number of
    /// different ones, and for the node that took part in all of them.
    fn combine(
        &mut self,
        topic: Topic,
        mut pair: [NodeId; 2],
        event: RecentEvent,
        summary: impl FnOnce(u64, Option<NodeId>) -> String,
    ) {
        pair.sort_unstable();
        let list = if matches!(topic, Topic::Connected | Topic::Disconnected) { CONNECTIONS } else { OTHERS };
        let within = if matches!(topic, Topic::Penalized(_)) { SAME_MISBEHAVIOR } else { SAME_MOMENT };
        let mut recent = self.lists[list].iter_mut().rev().take_while(|entry| event.at.saturating_sub(entry.event.at) < within);
        match recent.find(|entry| entry.topic == Some(topic)) {
            Some(entry) if entry.parts.contains(&pair) => {}
            Some(entry) => {
                entry.parts.insert(pair);
                entry.in_all.retain(|node| pair.contains(node));
                let combined = Arc::make_mut(&mut entry.event);
                combined.nodes.extend(event.nodes);
                combined.text = summary(entry.parts.len() as u64, entry.in_all.first().copied());
            }
            None => {
                let entry = Entry { event: Arc::new(event), topic: Some(topic), parts: [pair].into(), in_all: pair.into() };
                push_bounded(&mut self.lists[list], entry, RECENT_EVENTS[list]);
            }
        }
    }
}

impl RunState {
    fn is_single(&self) -> bool {
        self.nodes.len() == 1 && self.base.seed.is_none() && !self.base.controls.joining
    }

    /// Lists an event of a node, before it changes the state.
    pub(super) fn list_event(&mut self, at: Duration, index: u32, event: &Event) {
        let Some(view) = self.nodes.get(&index) else { return };
        let (name, is_single) = (&view.node.name, self.is_single());
        let new = |severity, other: Option<u32>, text| {
            let nodes = other.into_iter().chain([index]).collect();
            RecentEvent { at, severity, nodes, text, reorg: None }
        };
        let subject = || if is_single { String::new() } else { format!("{name} ") };
        let by = || if is_single { String::new() } else { format!(" by {name}") };
        match event {
            Event::Started { id, .. } => {
                // The nodes of a preset start at once, and watched ones may have run for long.
                let is_late = self.base.seed.is_some() && at >= SAME_MOMENT;
                if is_late || view.node.state == NodeState::Down {
                    let started = new(None, None, format!("{}started", subject()));
                    self.events
                        .combine(Topic::Started, [*id; 2], started, |count, _| plural(count, "node", "nodes") + " started");
                }
            }
            Event::Stopped => self.events.add(OTHERS, new(Some(Severity::Warning), None, format!("{}stopped", subject()))),
            Event::NewPeer { connection, peer: id, .. } => {
                let Some(peer) = view.connections.get(*connection).map(|connection| &connection.peer) else { return };
                if is_single {
                    self.events.add(CONNECTIONS, new(None, None, format!("{} joined", peer.name)));
                } else if peer.direction == Direction::Outbound || peer.node.is_none() {
                    let connected = new(None, peer.node, format!("{name} and {} connected", peer.name));
                    self.events.combine(Topic::Connected, [view.id, *id], connected, |count, node| match node {
                        Some(node) => format!("{} connected to {count} peers", self.names.peer(&node)),
                        None => plural(count, "link", "links") + " came up",
                    });
                }
            }
            Event::Disconnected { connection, peer: id, reason, .. } => {
                let peer = view.connections.get(*connection).map(|connection| &connection.peer);
                let Some(peer) = peer.filter(|peer| peer.is_ready && self.is_first_to_disconnect(index, peer)) else { return };
                let reason = why_left(reason);
                let is_banned = view.node.bans.iter().any(|ban| ban.id == peer.id);
                if is_single && !is_banned {
                    self.events.add(CONNECTIONS, new(None, None, format!("{} left: {reason}", peer.name)));
                } else if !is_single {
                    let lost = new(None, peer.node, format!("{name} lost {}: {reason}", peer.name));
                    self.events.combine(Topic::Disconnected, [view.id, *id], lost, |count, node| match node {
                        Some(node) => format!("{} lost {count} peers", self.names.peer(&node)),
                        None => plural(count, "link", "links") + " went down",
                    });
                }
            }
            // A good peer can afford a mistake.
            Event::Reputation { connection, delta: ..0, value: ..0, reason, .. } => {
                let Some(connection) = view.connections.get(*connection) else { return };
                let text = format!("{} loses reputation: {reason}", connection.peer.name);
                let penalized = new(Some(Severity::Warning), connection.peer.node, text.clone());
                self.events.combine(Topic::Penalized(connection.id), [view.id, connection.id], penalized, |_, _| text);
            }
            Event::Banned { peer, reason, .. } => {
                let banned = self.names.peer(peer);
                let event =
                    new(ban_severity(reason), self.names.index_of(peer), format!("{banned} was banned{}: {reason}", by()));
                self.events.combine(Topic::Banned(*peer), [view.id, *peer], event, |count, _| {
                    format!("{banned} was banned by {count} nodes: {reason}")
                });
            }
            Event::AddressBanned { address, reason, .. } => {
                let text = format!("{} was banned{}: {reason}", host_name(*address), by());
                self.events.add(OTHERS, new(ban_severity(reason), None, text));
            }
            Event::Unbanned { peer } => {
                let text = format!("the ban of {}{} ended", self.names.peer(peer), by());
                self.events.add(OTHERS, new(None, self.names.index_of(peer), text));
            }
            Event::Sync { phase: SyncPhase::Synced, height, .. } => {
                if let Some(blocks) = view.synchronized_blocks(*height).filter(|blocks| *blocks > HISTORY_BLOCKS) {
                    let took = format::millis(at.saturating_sub(view.node.sync.since));
                    let text = format!("{}downloaded {} in {took}", subject(), plural(blocks, "block", "blocks"));
                    self.events.add(OTHERS, new(None, None, text));
                }
            }
            Event::DoubleSpend { .. } => {
                let text = format!("{name} {}", describe(event, &self.names, &|_| String::new()));
                self.events.add(OTHERS, new(Some(Severity::Critical), None, text));
            }
            _ => {}
        }
    }

    /// Lists an event of the run.
    pub(super) fn list_run_event(&mut self, at: Duration, event: &RunEvent) {
        let (severity, text) = match event {
            RunEvent::Log { target, text, .. } if target == FAULTS => (Severity::Notice, text.clone()),
            RunEvent::Down { node, reason } => (Severity::Critical, format!("{} is down: {reason}", self.names.node(*node))),
            _ => return,
        };
        // A node that fails is logged among the faults too.
        self.events.lists[OTHERS].pop_if(|last| (last.event.at, &last.event.text) == (at, &text));
        let nodes = event.node().into_iter().collect();
        self.events.add(OTHERS, RecentEvent { at, severity: Some(severity), nodes, text, reorg: None });
    }

    /// The listed events and the reorgs, newest first.
    pub(super) fn recent_events(&self) -> Vec<Arc<RecentEvent>> {
        let listed = self.events.lists.iter().rev().flatten().map(|entry| Arc::clone(&entry.event));
        let reorgs = self.base.reorgs.iter().rev().map(|reorg| Arc::new(self.event_of(reorg)));
        let mut events: Vec<_> = listed.chain(reorgs).collect();
        events.sort_by_key(|event| event.at);
        events.reverse();
        events
    }

    fn event_of(&self, reorg: &Arc<Reorg>) -> RecentEvent {
        let who = if self.is_single() { String::new() } else { reorg.who(|node| self.names.node(node)) + " " };
        let up_to = if reorg.nodes.len() > 1 && reorg.deepest > 1 { "up to " } else { "" };
        RecentEvent {
            at: reorg.at.0,
            // Two miners often find a block at the same time.
            severity: (reorg.deepest > 1).then_some(Severity::Warning),
            nodes: reorg.nodes.iter().copied().collect(),
            text: format!("{who}dropped {up_to}{} in a reorg", plural(reorg.deepest, "block", "blocks")),
            reorg: Some(Arc::clone(reorg)),
        }
    }
}

fn ban_severity(reason: &BanReason) -> Option<Severity> {
    (*reason != BanReason::UserRequest).then_some(Severity::Critical)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::{Run, id};

    fn texts(run: &mut Run, millis: u64) -> Vec<String> {
        run.snapshot(millis).events.iter().map(|event| event.text.clone()).collect()
    }

    fn single_node() -> Run {
        let mut run = Run::new(1);
        run.run_state.base.seed = None;
        run
    }

    #[test]
    fn links_that_change_together_are_one_event() {
        let mut run = Run::new(4);
        run.connect(100, 0, 1, 1);
        run.connect(100, 2, 3, 2);
        // A link that comes up again counts once.
        [(0, 3), (1, 4), (1, 5)].into_iter().for_each(|(peer, connection)| run.connect(10_000, 3, peer, connection));
        run.connect(20_000, 1, 2, 9);
        assert_eq!(texts(&mut run, 21_000), ["n1 and n2 connected", "n3 connected to 2 peers", "2 links came up"]);
        run.disconnect(30_000, 1, 2, 9);
        run.disconnect(30_010, 2, 1, 9);
        let events = texts(&mut run, 31_000);
        assert!(events.len() == 4 && events[0].starts_with("n1 lost n2: "), "{events:?}");
    }

    #[test]
    fn faults_and_their_effects_are_listed() {
        let mut run = Run::new(2);
        run.apply(10_000, RunEvent::Down { node: 1, reason: "killed".to_owned() });
        run.apply(10_000, RunEvent::fault("fault #1: kill n1".to_owned()));
        run.started(20_000, 1, 0);
        assert_eq!(texts(&mut run, 21_000), ["n1 started", "fault #1: kill n1", "n1 is down: killed"]);
    }

    #[test]
    fn neither_traffic_nor_restless_peers_displace_a_ban() {
        let mut run = single_node();
        run.event(100, 0, Event::Banned { peer: id(9), reason: BanReason::UserRequest, time: Duration::from_secs(600) });
        for round in 1..=300 {
            run.mined(round * 1_000, 0, round, round);
            run.connect_end(round * 1_000, 0, id(7), round, Direction::Inbound);
            run.disconnect(round * 1_000 + 500, 0, 7, round);
        }
        let events = texts(&mut run, 301_000);
        assert!(events[0].starts_with(":8007 left: ") && events[1] == ":8007 joined", "{events:?}");
        assert_eq!(events.last(), Some(&format!("{} was banned: requested by the user", id(9).short())));
    }

    #[test]
    fn only_a_long_download_is_an_event() {
        let mut run = single_node();
        for (start, from, to) in [(1_000, 0, 2_000), (20_000, 2_000, 2_002)] {
            run.sync(start, 0, SyncPhase::Headers, from, to);
            run.sync(start + 1_000, 0, SyncPhase::Blocks, from, to);
            run.sync(start + 11_000, 0, SyncPhase::Synced, to, to);
        }
        assert_eq!(texts(&mut run, 40_000), ["downloaded 2,000 blocks in 11.0 s"]);
    }
}
