//! Directs a class: turns the topology and the faults that the teacher chooses into orders for the members, and decides which are linked.

use super::members::{Members, Tally};
use rumormill_node::chain::NodeId;
use rumormill_node::link::LinkConditions;
use rumormill_node::net::NodeClient;
use rumormill_node::proto::Time;
use rumormill_node::util::lock;
use rumormill_scenario::class::Orders;
use rumormill_scenario::preset::{Fault, TimedFault};
use rumormill_scenario::run::FaultScheduler;
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::model::{ClassTopology, LinkEnd, LogLevel, Snapshot, Standing, UserCommand};
use rumormill_scenario::values::format_duration;
use rumormill_scenario::{Action, NodeAction, Plan, Selection, Topology};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The longest fault. Nobody has to remember to undo one.
const MAX_FAULT: Duration = Duration::from_secs(600);
/// A ban without a duration.
const BAN: Duration = Duration::from_secs(60);
/// The number of the dashboard's own node.
const DASHBOARD: u32 = 0;

/// A member, or all of them, refuse another one.
struct Ban {
    by: Option<NodeId>,
    peer: NodeId,
    duration: Duration,
    until: Time,
}

/// The state of a class that the teacher has chosen. Nodes have the numbers that they have on the dashboard.
pub struct Class {
    members: Members,
    topology: ClassTopology,
    faults: FaultScheduler,
    /// What the faults do to links, by sender and receiver.
    links: BTreeMap<(u32, u32), LinkConditions>,
    /// The members that a fault keeps from mining.
    paused: BTreeSet<u32>,
    bans: Vec<Ban>,
    start: Time,
    /// The last controls about faults.
    published: Vec<RunEvent>,
    tally: Arc<Mutex<Tally>>,
}

impl Class {
    pub fn new(members: Members, topology: ClassTopology, start: Time) -> Self {
        let faults = FaultScheduler::new(&Plan::default());
        let (links, paused, bans, published, tally) = Default::default();
        Self { members, topology, faults, links, paused, bans, start, published, tally }
    }

    /// Carries out a command. Returns what was done, or why it was not; `None`: the command does not concern the members.
    pub fn run(&mut self, command: &UserCommand, snapshot: &Snapshot, now: Time) -> Option<Result<String, String>> {
        let elapsed = now.since(self.start);
        let named = |result: Result<String, String>| {
            Some(result.map(|text| with_names(&text, snapshot)).map_err(|text| with_names(&text, snapshot)))
        };
        Some(match command {
            UserCommand::Topology(topology) => {
                self.topology = *topology;
                Ok(describe(*topology).to_owned())
            }
            UserCommand::Inject(TimedFault { kind, duration }) => {
                if let Err(reason) = self.check(kind, snapshot) {
                    return Some(Err(reason));
                }
                self.add_links(snapshot);
                let duration = duration.unwrap_or(MAX_FAULT).min(MAX_FAULT);
                return named(self.faults.inject(elapsed, kind.clone(), Some(duration)));
            }
            UserCommand::Resume(node) => return named(self.faults.resume(elapsed, *node)),
            UserCommand::Undo(number) => return named(self.faults.undo(elapsed, *number)),
            UserCommand::ClearFaults => Ok(format!("undid all faults: {}", self.faults.undo_all(elapsed))),
            UserCommand::SavePreset => Err("a preset cannot contain a class".to_owned()),
            UserCommand::Ban { node, id, duration, .. } => {
                let by = self.member(*node, snapshot);
                let (Ok(peer), true) = (id.parse::<NodeId>(), by.is_some() || *node == DASHBOARD) else { return None };
                if !self.members.contains(&peer) || snapshot.node(DASHBOARD).is_some_and(|dashboard| dashboard.id == *id) {
                    return by.map(|_| Err("only members can be banned from other members".to_owned()));
                }
                let duration = duration.unwrap_or(BAN).min(MAX_FAULT);
                self.bans.push(Ban { by, peer, duration, until: now + duration });
                // The dashboard's own node bans it too.
                by?;
                Ok(format!("{} bans {} for {}", snapshot.node_name(*node), name(&peer, snapshot), format_duration(duration)))
            }
            UserCommand::Unban { node, id, .. } => {
                let by = self.member(*node, snapshot);
                let peer = id.parse::<NodeId>().ok().filter(|_| by.is_some() || *node == DASHBOARD)?;
                let before = self.bans.len();
                self.bans.retain(|ban| ban.by != by || ban.peer != peer);
                let ended = self.bans.len() < before;
                by?;
                let own = || format!("{} has banned it itself: only its user can end that", snapshot.node_name(*node));
                if ended { Ok(format!("{} unbans {}", snapshot.node_name(*node), name(&peer, snapshot))) } else { Err(own()) }
            }
            UserCommand::Connect { node, .. } | UserCommand::Disconnect { node, .. } => {
                self.member(*node, snapshot)?;
                Err("the topology decides how members are linked: type :topology ring, or cut a link with c".to_owned())
            }
            UserCommand::Pay { node, .. } | UserCommand::Publish(node) => {
                self.member(*node, snapshot)?;
                Err(format!("only its user can do that: {} runs on another machine", snapshot.node_name(*node)))
            }
            _ => return None,
        })
    }

    /// Makes the faults apply to all members and their links.
    fn add_links(&mut self, snapshot: &Snapshot) {
        self.faults.add_nodes(snapshot.nodes.last().map_or(0, |node| node.index + 1));
        for (from, to) in links(snapshot) {
            self.faults.add_link(from, to);
        }
    }

    /// The id of a node that joined.
    fn member(&self, node: u32, snapshot: &Snapshot) -> Option<NodeId> {
        let id = snapshot.node(node).filter(|node| node.index != DASHBOARD)?.id.parse().ok()?;
        self.members.contains(&id).then_some(id)
    }

    /// Whether the members can carry out a fault.
    fn check(&self, fault: &Fault, snapshot: &Snapshot) -> Result<(), String> {
        let nodes = match fault {
            Fault::Kill(_) | Fault::Restart(_) | Fault::Join(_) | Fault::Leave(_) => {
                return Err("members run on other machines: only their users can end or start them".to_owned());
            }
            Fault::DiskFull(_) | Fault::ClockSkew { .. } => return Err("only a cluster has this fault".to_owned()),
            Fault::Pause(nodes) => vec![nodes],
            Fault::Partition { groups } => groups.iter().collect(),
            Fault::Link { from, to, .. } => vec![from, to],
        };
        let connected = self.members.connected();
        let count = snapshot.nodes.last().map_or(0, |node| node.index + 1);
        for nodes in nodes.into_iter().filter(|nodes| **nodes != Selection::All) {
            let members: Vec<_> = nodes.iter(count).filter_map(|node| self.member(node, snapshot)).collect();
            let name = nodes.iter(count).next().map_or_else(String::new, |node| snapshot.node_name(node).into_owned());
            if members.is_empty() {
                return Err(format!("{name} is no member of the class: select one that joined"));
            }
            if members.iter().all(|id| !connected.contains_key(id)) {
                return Err(format!("{name} is not connected"));
            }
            if members.iter().all(|id| connected.get(id) != Some(&true)) {
                return Err(format!("{name} runs an older version, which takes no faults"));
            }
        }
        Ok(())
    }

    /// Ends faults whose time is over, and gives the members their orders. Returns what has changed for the dashboard. Call it every
    /// second, and after a command.
    pub fn update(&mut self, snapshot: &Snapshot, now: Time) -> Vec<RunEvent> {
        let elapsed = now.since(self.start);
        self.bans.retain(|ban| ban.until > now);
        if self.faults.next_due().is_some() {
            self.add_links(snapshot);
        }
        self.faults.advance(elapsed);
        let log = |text: String| RunEvent::Log { level: LogLevel::Warn, node: None, target: "faults".to_owned(), text };
        let mut controls: Vec<_> =
            std::mem::take(&mut self.faults.messages).iter().map(|text| log(with_names(text, snapshot))).collect();
        for action in std::mem::take(&mut self.faults.actions) {
            match action {
                Action::Control(from, NodeAction::SetLink { to, conditions }) if conditions.is_clear() => {
                    self.links.remove(&(from, to));
                }
                Action::Control(from, NodeAction::SetLink { to, conditions }) => drop(self.links.insert((from, to), conditions)),
                Action::Control(node, NodeAction::Pause(paused)) => {
                    if paused {
                        self.paused.insert(node)
                    } else {
                        self.paused.remove(&node)
                    };
                    controls.push(RunEvent::Paused { node, paused });
                }
                _ => {}
            }
        }
        self.members.set_orders(self.orders(snapshot));

        let mut faults = self.faults.faults();
        faults.iter_mut().for_each(|fault| fault.text = with_names(&fault.text, snapshot));
        let mut timeline = self.faults.timeline_lines(elapsed);
        timeline.iter_mut().for_each(|line| line.text = with_names(&line.text, snapshot));
        let current = vec![
            RunEvent::Faults { faults },
            RunEvent::Cuts { pairs: self.faults.cut_links().into_iter().collect() },
            RunEvent::Timeline { lines: timeline },
            RunEvent::Links { links: self.faults.link_lines() },
        ];
        controls.extend(current.iter().filter(|control| !self.published.contains(control)).cloned());
        self.published = current;
        controls
    }

    /// What each member has to do now.
    fn orders(&self, snapshot: &Snapshot) -> BTreeMap<NodeId, Orders> {
        let connected = self.members.connected();
        let ids: BTreeMap<u32, NodeId> =
            snapshot.nodes.iter().filter_map(|node| Some((node.index, self.member(node.index, snapshot)?))).collect();
        let present: BTreeMap<u32, NodeId> = ids.into_iter().filter(|(_, id)| connected.contains_key(id)).collect();
        let (numbers, followers): (Vec<u32>, Vec<NodeId>) =
            present.iter().filter(|(_, id)| connected.get(id) == Some(&true)).map(|(node, id)| (*node, *id)).unzip();
        let mut orders: BTreeMap<NodeId, Orders> = followers.iter().map(|id| (*id, Orders::default())).collect();

        // Where the dashboard's node sees them.
        let peers = snapshot.node(DASHBOARD).into_iter().flat_map(|dashboard| &dashboard.peers);
        let addresses: BTreeMap<&str, _> = peers.filter_map(|peer| Some((&*peer.id, peer.address.parse().ok()?))).collect();
        if let Some(edges) = edges(self.topology, &followers) {
            orders.values_mut().for_each(|orders| orders.neighbors = Some(BTreeMap::new()));
            for (a, b) in edges.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
                let (member, other) = (followers[a], followers[b]);
                let neighbors = orders.get_mut(&member).and_then(|orders| orders.neighbors.as_mut());
                neighbors.map(|neighbors| neighbors.insert(other, addresses.get(&*other.to_string()).copied()));
            }
        }
        let is_cut =
            |a: u32, b: u32| [(a, b), (b, a)].iter().any(|pair| self.links.get(pair).is_some_and(|conditions| conditions.cut));
        let is_restricted = self.topology != ClassTopology::Free || self.links.values().any(|conditions| conditions.cut);
        let relays = relays(&present.keys().copied().collect(), &links(snapshot).collect(), is_cut);
        for (number, id) in numbers.iter().zip(&followers) {
            let Some(orders) = orders.get_mut(id) else { continue };
            let links = self.links.range((*number, 0)..=(*number, u32::MAX));
            orders.links = links.filter_map(|((_, to), conditions)| Some((*present.get(to)?, *conditions))).collect();
            let bans = self.bans.iter().filter(|ban| ban.peer != *id && ban.by.is_none_or(|by| by == *id));
            orders.banned = bans.map(|ban| (ban.peer, ban.duration.as_secs())).collect();
            orders.mining_paused = self.paused.contains(number);
            orders.ignores_dashboard = is_restricted && !relays.contains(number);
        }
        orders
    }

    /// The ranking on the chain of the dashboard's node; `None` if that has stopped.
    pub fn ranking(&self, snapshot: &Snapshot, node: &NodeClient) -> impl Future<Output = Option<Vec<Standing>>> + use<> {
        let ids = snapshot.nodes.iter().filter_map(|node| Some((self.member(node.index, snapshot)?, node.index)));
        let (ids, tally, node): (Vec<_>, _, _) = (ids.collect(), Arc::clone(&self.tally), node.clone());
        async move { node.query(move |state| lock(&tally).ranking(state, &ids)).await.ok() }
    }
}

fn describe(topology: ClassTopology) -> &'static str {
    match topology {
        ClassTopology::Free => "members find their peers themselves",
        ClassTopology::Line => "topology line: each member is linked to the next one",
        ClassTopology::Ring => "topology ring: each member is linked to the next one, and the last one to the first",
        ClassTopology::Star => "topology star: all members are linked to the first one",
        ClassTopology::Mesh => "topology mesh: all members are linked to each other",
        ClassTopology::Random => "topology random: each member is linked to a few others",
    }
}

/// The links between nodes other than the dashboard's own that work, the smaller number first.
fn links(snapshot: &Snapshot) -> impl Iterator<Item = (u32, u32)> {
    let links = snapshot.links.iter().filter(|link| !link.cut && link.from != DASHBOARD);
    links.filter_map(|link| if let LinkEnd::Node(to) = link.to { Some((link.from, to)) } else { None })
}

fn name(id: &NodeId, snapshot: &Snapshot) -> String {
    let text = id.to_string();
    snapshot.nodes.iter().find(|node| node.id == text).map_or_else(|| id.short(), |node| node.name.clone())
}

/// Replaces numbers of nodes, as in `cut n1 <-> n2`, by their names.
pub fn with_names(text: &str, snapshot: &Snapshot) -> String {
    let is_part = |character: char| character.is_ascii_alphanumeric();
    let mut named = String::new();
    let mut rest = text;
    while let Some(start) = rest.find(is_part) {
        let end = rest[start..].find(|character| !is_part(character)).map_or(rest.len(), |length| start + length);
        let word = &rest[start..end];
        named.push_str(&rest[..start]);
        let node = word.strip_prefix('n').and_then(|number| number.parse().ok()).and_then(|number| snapshot.node(number));
        named.push_str(node.map_or(word, |node| &node.name));
        rest = &rest[end..];
    }
    named + rest
}

/// Links of each member in a mesh. A smaller class is linked completely.
const MESH: u32 = 32;
/// Links that each member makes in a random topology. With three, all are connected in practice.
const RANDOM: usize = 3;

/// The links between members as pairs of positions; `None` if they find their peers themselves.
pub fn edges(topology: ClassTopology, members: &[NodeId]) -> Option<Vec<(usize, usize)>> {
    let count = u32::try_from(members.len()).unwrap_or(u32::MAX);
    let regular = match topology {
        ClassTopology::Free => return None,
        ClassTopology::Line => Topology::Line,
        ClassTopology::Ring => Topology::Ring,
        ClassTopology::Star => Topology::Star,
        ClassTopology::Mesh => Topology::Mesh { degree: (count > MESH + 1).then_some(MESH) },
        ClassTopology::Random => return Some(random(members)),
    };
    Some(regular.edges(count, 0).into_iter().map(|(a, b)| (a as usize, b as usize)).collect())
}

/// Each member is linked with those that a hash of both ids selects. So the other links stay when a member comes or goes.
fn random(members: &[NodeId]) -> Vec<(usize, usize)> {
    let mut edges = BTreeSet::new();
    for (position, id) in members.iter().enumerate() {
        let rank = |other: &usize| {
            let mut hasher = DefaultHasher::new();
            (id, &members[*other]).hash(&mut hasher);
            hasher.finish()
        };
        let mut others: Vec<_> = (0..members.len()).filter(|other| *other != position).collect();
        others.sort_by_cached_key(rank);
        edges.extend(others.into_iter().take(RANDOM).map(|other| (position.min(other), position.max(other))));
    }
    edges.into_iter().collect()
}

/// The members that take blocks from the dashboard, although it would be a shortcut: one in each group of linked members, as far as
/// no fault separates the groups. Members whose network allows no connections between them, or with an older program, are groups of
/// their own.
fn relays(members: &BTreeSet<u32>, links: &BTreeSet<(u32, u32)>, is_cut: impl Fn(u32, u32) -> bool) -> BTreeSet<u32> {
    let mut groups: BTreeMap<u32, BTreeSet<u32>> = BTreeMap::new();
    let mut left = members.clone();
    while let Some(first) = left.pop_first() {
        let mut group = BTreeSet::from([first]);
        let mut open = vec![first];
        while let Some(member) = open.pop() {
            let linked = |other: &u32| links.contains(&(member.min(*other), member.max(*other)));
            let new: Vec<u32> = left.iter().copied().filter(linked).collect();
            left.retain(|other| !new.contains(other));
            group.extend(&new);
            open.extend(new);
        }
        groups.insert(first, group);
    }
    let Some((largest, base)) = groups.iter().max_by_key(|(first, group)| (group.len(), u32::MAX - **first)) else {
        return BTreeSet::new();
    };
    let is_separated = |group: &BTreeSet<u32>| group.iter().any(|member| base.iter().any(|other| is_cut(*member, *other)));
    let others = groups.iter().filter(|(first, group)| *first != largest && !is_separated(group));
    let mut relays: BTreeSet<u32> = others.map(|(first, _)| *first).collect();
    if !relays.is_empty() {
        relays.insert(*largest);
    }
    relays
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
        let edges: BTreeSet<_> = random(&all).into_iter().map(|(a, b)| (a as u32, b as u32)).collect();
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
        assert_eq!(relays(&members, &links, is_cut), BTreeSet::from([1, 6]), "4 and 5 are separated");
        assert!(relays(&members, &(1..6).map(|member| (member, member + 1)).collect(), |_, _| false).is_empty());
        assert!(relays(&BTreeSet::new(), &links, |_, _| false).is_empty());
    }

    #[test]
    fn large_mesh_has_a_limit() {
        let degree =
            |count: u8| edges(ClassTopology::Mesh, &members(count)).unwrap().iter().filter(|(a, b)| *a == 0 || *b == 0).count();
        assert_eq!((degree(33), degree(120)), (32, 32));
    }
}
