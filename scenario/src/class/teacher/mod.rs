//! The side of the teacher. The [`Collector`] runs on the dashboard's node and passes the events of
//! the [`Members`] to the [`Aggregator`]. The [`Class`] turns the topology, the faults and the bans
//! that the teacher chooses into orders for the members.

mod aggregator;
mod collector;
mod links;
mod members;
mod reach;

pub use aggregator::{Aggregator, OfflineNode, SourceName};
pub use collector::Collector;
pub use members::{MAX_NAME, MemberKind, Members, is_in_name};

use super::Orders;
use super::ranking::Ranking;
use crate::preset::{Fault, Plan, TimedFault};
use crate::run::{BackendAction, FaultScheduler, NodeAction};
use crate::state::RunEvent;
use crate::state::control::{
    Answer, Capability, ClassTopology, Host, HostCommand, NodeRequest, Receipt, Refusal,
    RunRequest, Undoable,
};
use crate::state::model::{LinkEnd, Snapshot, Standing};
use crate::values::format::enumerate;
use crate::values::{NameTable, Selection, format_duration};
use links::{edges, relays};
use reach::{Obstacle, Reach};
use rumormill_node::chain::NodeId;
use rumormill_node::link::LinkConditions;
use rumormill_node::net::NodeClient;
use rumormill_node::proto::Time;
use rumormill_node::util::lock;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The longest that a fault or ban lasts in a class, so that nobody has to remember to undo one.
const MAX_FAULT: Duration = Duration::from_secs(600);
/// How long a ban lasts in a class if the teacher gives no duration.
const DEFAULT_BAN: Duration = Duration::from_secs(60);
/// The node index of the teacher's own node on the dashboard.
const DASHBOARD: u32 = 0;

/// A ban that the teacher has ordered: one member, or all of them, must refuse another member.
struct Ban {
    /// The serial number of the ban, which lets members tell a new ban from repeated orders. See
    /// [`Orders::ban_numbers`].
    number: u64,
    /// The class member that must apply the ban, or `None` for all members.
    by: Option<NodeId>,
    peer: NodeId,
    duration: Duration,
    until: Time,
}

/// The topology, faults and bans that the teacher has chosen for a class, from which each member's
/// orders follow. Nodes are identified by their index on the dashboard.
pub struct Class {
    members: Members,
    topology: ClassTopology,
    faults: FaultScheduler,
    /// The link conditions that the active faults impose, by sending and receiving node.
    links: BTreeMap<(u32, u32), LinkConditions>,
    /// The class members whose mining is paused by a fault.
    paused: BTreeSet<u32>,
    /// The bans that the teacher has ordered, sorted by when they end.
    bans: Vec<Ban>,
    /// The serial number of the latest ban.
    last_ban: u64,
    start: Time,
    /// The events that last described the faults and links to the dashboard, kept so that only
    /// changes are sent.
    published: Vec<RunEvent>,
    ranking: Arc<Mutex<Ranking>>,
}

impl Class {
    pub fn new(members: Members, topology: ClassTopology, start: Time) -> Self {
        let faults = FaultScheduler::new(&Plan::default());
        let (links, paused, bans, published, ranking) = Default::default();
        Self {
            members,
            topology,
            faults,
            links,
            paused,
            bans,
            last_ban: 0,
            start,
            published,
            ranking,
        }
    }

    /// Carries out a command of the teacher's, or returns `None` if it does not concern the
    /// members.
    pub fn perform(
        &mut self,
        command: &HostCommand,
        snapshot: &Snapshot,
        now: Time,
    ) -> Option<Answer> {
        let elapsed = now.since(self.start);
        self.faults.names = names(snapshot);
        match command {
            HostCommand::Playback(_) => None,
            HostCommand::Node(node, request) => {
                self.perform_on_member(*node, request, snapshot, now)
            }
            HostCommand::Fault(request) => Some(self.perform_fault(request, snapshot, elapsed)),
            HostCommand::Undo(target) => Some(self.faults.undo_on_request(elapsed, *target)),
            HostCommand::Run(request) => self.perform_on_run(request, snapshot),
        }
    }

    fn perform_fault(
        &mut self,
        fault: &TimedFault,
        snapshot: &Snapshot,
        elapsed: Duration,
    ) -> Answer {
        let missing = match fault.kind {
            Fault::Heal(_) | Fault::Undo { .. } => return self.faults.perform(elapsed, fault),
            Fault::Misbehave { .. } => Capability::Misbehavior,
            Fault::Mining { .. } | Fault::HashRate { .. } => Capability::Mining,
            Fault::Add { .. } | Fault::DoubleSpend { .. } => Capability::ClusterFaults,
            _ => return self.inject(fault, snapshot, elapsed),
        };
        Err(Host::class().refusal(missing))
    }

    /// Carries out a request about the whole class, such as a new topology. Returns `None` for a
    /// request that is left to the caller, which may be able to handle it.
    fn perform_on_run(&mut self, request: &RunRequest, snapshot: &Snapshot) -> Option<Answer> {
        match *request {
            RunRequest::Topology(topology) => Some(self.set_topology(topology, snapshot)),
            RunRequest::SavePreset(_) | RunRequest::Note(_) => {
                Some(Err(Refusal::Unsupported("a preset cannot contain a class")))
            }
            RunRequest::AddNode { .. } => {
                Some(Err(Host::class().refusal(Capability::ClusterFaults)))
            }
            RunRequest::ToggleTraffic
            | RunRequest::SaveChains
            | RunRequest::RestoreChains(_)
            | RunRequest::Dismiss(_) => None,
        }
    }

    fn set_topology(&mut self, topology: ClassTopology, snapshot: &Snapshot) -> Answer {
        let name = topology.into_str();
        let reach = self.reach(&Selection::All, snapshot, &|_| true);
        let has_pair = reach.able.len() >= 2;
        let reasons = reach.reasons();

        // Giving up a topology is always possible, so that it won't apply to later members.
        if let Some(reasons) = &reasons
            && !has_pair
            && topology != ClassTopology::Free
        {
            return Err(format!("nobody can be linked: {reasons}").into());
        }
        if topology == self.topology {
            return Err(Refusal::Needless(format!("the topology is {name} already")));
        }

        self.topology = topology;
        Ok(Receipt::plain(match reasons {
            _ if !has_pair => format!("topology {name} applies once two members can be linked"),
            Some(reasons) => {
                let members = enumerate(&names_of(&reach.able, snapshot), "members");
                format!("topology {name} only for {members}: {reasons}")
            }
            None => describe(topology).to_owned(),
        }))
    }

    /// Returns the fault or change that the teacher's next undo would take back.
    pub fn next_undo(&self) -> Option<Undoable> {
        self.faults.next_undo()
    }

    fn inject(&mut self, fault: &TimedFault, snapshot: &Snapshot, elapsed: Duration) -> Answer {
        let mut kind = fault.kind.clone();
        let reasons = self.narrow(&mut kind, snapshot)?;
        self.add_links(snapshot);

        let duration = fault.duration.unwrap_or(MAX_FAULT).min(MAX_FAULT);
        let receipt =
            self.faults.perform(elapsed, &TimedFault { kind, duration: Some(duration) })?;
        Ok(match reasons {
            // With an effect to follow, the dashboard would show its progress in place of the text.
            Some(reasons) => Receipt::plain(format!("{}, but {reasons}", receipt.text)),
            None => receipt,
        })
    }

    /// Carries out or refuses a request for a member's node. Returns `None` if the request is for
    /// another node, such as the dashboard's own.
    fn perform_on_member(
        &mut self,
        node: u32,
        request: &NodeRequest,
        snapshot: &Snapshot,
        now: Time,
    ) -> Option<Answer> {
        let result = match request {
            NodeRequest::Mining { .. } => {
                return Some(Err(Host::class().refusal(Capability::Mining)));
            }
            NodeRequest::Ban { id, duration, .. } => {
                self.ban(node, id, *duration, snapshot, now)?
            }
            NodeRequest::Unban { id, name } => self.unban(node, id, name, snapshot)?,
            NodeRequest::Connect { .. }
            | NodeRequest::Forget { .. }
            | NodeRequest::Disconnect { .. } => {
                self.member(node, snapshot)?;
                let advice = "the topology decides how members are linked: type :topology ring, \
                              or cut a link with c";
                self.check_follows(node, snapshot).and_then(|()| Err(advice.to_owned()))
            }
            NodeRequest::Pay { .. }
            | NodeRequest::Replace { .. }
            | NodeRequest::Mine { .. }
            | NodeRequest::Rumor { .. }
            | NodeRequest::Publish => {
                self.member(node, snapshot)?;
                let member = snapshot.node_name(node);
                Err(format!("only its user can do that: {member} runs on another machine"))
            }
        };
        Some(result.map(Receipt::plain).map_err(Refusal::Impossible))
    }

    /// Orders the class member `node` to ban the peer `id`, or orders all members to do so if
    /// `node` is the dashboard's own node.
    ///
    /// Returns the answer for the teacher, or `None` if `node` isn't a member. In that case, the
    /// dashboard's own node still has to carry out the request, so that it bans the peer too.
    fn ban(
        &mut self,
        node: u32,
        id: &str,
        duration: Option<Duration>,
        snapshot: &Snapshot,
        now: Time,
    ) -> Option<Result<String, String>> {
        let by = self.member(node, snapshot);
        if by.is_none() && node != DASHBOARD {
            return None;
        }

        if by.is_some()
            && let Err(reason) = self.check_follows(node, snapshot)
        {
            return Some(Err(reason));
        }

        let is_dashboard = snapshot.node(DASHBOARD).is_some_and(|dashboard| dashboard.id == id);
        let peer = match id.parse::<NodeId>() {
            Ok(peer) if !is_dashboard && self.members.contains(&peer) && by != Some(peer) => peer,
            _ => return by.map(|_| Err("a member can only ban another member".to_owned())),
        };

        // As on a single node, the latest ban replaces an earlier one.
        self.remove_ban(by, peer);
        self.last_ban += 1;
        let duration = duration.unwrap_or(DEFAULT_BAN).min(MAX_FAULT);
        self.bans.push(Ban { number: self.last_ban, by, peer, duration, until: now + duration });
        self.bans.sort_by_key(|ban| ban.until);
        if node == DASHBOARD {
            return None;
        }

        let member = snapshot.node_name(node);
        let peer = name(&peer, snapshot);
        Some(Ok(format!("{member} bans {peer} for {}", format_duration(duration))))
    }

    /// Ends the ban of the peer `id` that was ordered for the class member `node`, or for all
    /// members if `node` is the dashboard's own node. Returns the answer for the teacher, or `None`
    /// if `node` isn't a member.
    fn unban(
        &mut self,
        node: u32,
        id: &str,
        name: &str,
        snapshot: &Snapshot,
    ) -> Option<Result<String, String>> {
        let by = self.member(node, snapshot);
        if by.is_none() && node != DASHBOARD {
            return None;
        }

        // The id can also be an IP address, which only a member itself bans.
        let peer = id.parse::<NodeId>().ok();
        let member = snapshot.node_name(node);
        let is_class_wide = self.bans.iter().any(|ban| ban.by.is_none() && Some(ban.peer) == peer);
        if by.is_some() && is_class_wide {
            let dashboard = snapshot.node_name(DASHBOARD);
            return Some(Err(format!("the whole class bans {name}: end that ban on {dashboard}")));
        }

        let was_ordered = peer.is_some_and(|peer| self.remove_ban(by, peer));
        if node == DASHBOARD {
            return None;
        }

        Some(if was_ordered {
            Ok(format!("{member} unbans {name}"))
        } else if snapshot.node(node)?.bans.iter().any(|ban| ban.id == id) {
            Err(format!("{member} has banned it itself: only its user can end that"))
        } else {
            Err(format!("{member} has not banned {name}"))
        })
    }

    /// Removes the ban of `peer` that the class member `by` was ordered to apply, or the class-wide
    /// ban if `by` is `None`. Returns whether there was such a ban.
    fn remove_ban(&mut self, by: Option<NodeId>, peer: NodeId) -> bool {
        let before = self.bans.len();
        self.bans.retain(|ban| ban.by != by || ban.peer != peer);
        self.bans.len() < before
    }

    /// Tells the fault scheduler about all current members and their links, so that faults apply to
    /// them.
    fn add_links(&mut self, snapshot: &Snapshot) {
        self.faults.add_nodes(snapshot.nodes.last().map_or(0, |node| node.index + 1));
        for (from, to) in links(snapshot) {
            self.faults.add_link(from, to);
        }
    }

    /// Returns the id of the node with this dashboard index, if it is a member of the class.
    fn member(&self, node: u32, snapshot: &Snapshot) -> Option<NodeId> {
        let id = snapshot.node(node).filter(|node| node.index != DASHBOARD)?.id.parse().ok()?;
        self.members.contains(&id).then_some(id)
    }

    /// Divides `nodes` into the members that can carry out an order, and the rest. `All` stands for
    /// the connected members. `mines` says whether a member mines, if the order depends on that.
    fn reach(&self, nodes: &Selection, snapshot: &Snapshot, mines: &dyn Fn(u32) -> bool) -> Reach {
        let connected = self.members.connected();
        let mut reach = Reach::default();
        for node in snapshot.nodes.iter().filter(|node| nodes.contains(node.index)) {
            let obstacle = match self.member(node.index, snapshot).map(|id| connected.get(&id)) {
                None | Some(None) if *nodes == Selection::All => continue,
                None => Some(Obstacle::NoMember),
                Some(None) => Some(Obstacle::Disconnected),
                Some(Some(kind)) => Obstacle::of(*kind),
            };
            match obstacle {
                Some(obstacle) => reach.leave_out(node.name.clone(), obstacle),
                None if mines(node.index) => reach.able.push(node.index),
                None => reach.leave_out(node.name.clone(), Obstacle::NotMining),
            }
        }
        reach
    }

    /// Checks that the member `node` carries out orders, and otherwise returns why it doesn't.
    fn check_follows(&self, node: u32, snapshot: &Snapshot) -> Result<(), String> {
        self.reach(&node.into(), snapshot, &|_| true).reasons().map_or(Ok(()), Err)
    }

    /// Restricts a fault to the members that can carry it out, so that the dashboard shows it only
    /// where it applies. Returns why it leaves out any nodes, or refuses it if it has no effect.
    fn narrow(&self, fault: &mut Fault, snapshot: &Snapshot) -> Result<Option<String>, Refusal> {
        let reach = |nodes: &Selection| self.reach(nodes, snapshot, &|_| true);
        match fault {
            Fault::Pause(nodes) => {
                let mines = |node| {
                    let is_mining = snapshot.node(node).is_some_and(|node| node.mining.is_some());
                    is_mining || self.paused.contains(&node)
                };
                let miners = self.reach(nodes, snapshot, &mines);
                *nodes = miners.selection()?;
                Ok(miners.reasons())
            }
            Fault::Partition { groups } => {
                for group in groups.iter_mut() {
                    *group = reach(group).selection()?;
                }
                let class = reach(&Selection::All);
                if let [group] = &groups[..]
                    && class.able.iter().all(|node| group.contains(*node))
                    && class.reasons().is_none()
                {
                    return Err("no member is left on the other side".to_owned().into());
                }
                // Each member is on some side, whether the fault names it or not.
                Ok(class.reasons())
            }
            Fault::Link { from: Selection::All, to: Selection::All, .. } => {
                let class = reach(&Selection::All);
                class.selection()?;
                Ok(class.reasons())
            }
            Fault::Link { from, to, .. } => {
                let mut reasons = Vec::new();
                for side in [from, to].into_iter().filter(|side| **side != Selection::All) {
                    let members = reach(side);
                    *side = members.selection()?;
                    reasons.extend(members.reasons());
                }
                Ok((!reasons.is_empty()).then(|| reasons.join("; ")))
            }
            Fault::Kill(_) | Fault::Restart(_) | Fault::Join(_) | Fault::Leave(_) => {
                let reason =
                    "members run on other machines: only their users can end or start them";
                Err(reason.to_owned().into())
            }
            _ => Err("only a cluster has this fault".to_owned().into()),
        }
    }

    /// Ends faults whose time is over, and gives the members their orders. Returns the events that
    /// tell the dashboard what has changed. Call it every second, and after a command.
    pub fn update(&mut self, snapshot: &Snapshot, now: Time) -> Vec<RunEvent> {
        let elapsed = now.since(self.start);
        self.faults.names = names(snapshot);
        self.bans.retain(|ban| ban.until > now);
        if self.faults.next_due().is_some() {
            self.add_links(snapshot);
        }
        self.faults.advance(elapsed);

        let mut events = std::mem::take(&mut self.faults.news);
        events.extend(self.faults.messages.drain(..).map(RunEvent::fault));
        self.apply_fault_actions(&mut events);
        self.members.set_orders(self.orders(snapshot));

        let current = vec![
            RunEvent::Faults { faults: self.faults.faults() },
            RunEvent::Cuts { pairs: self.faults.cut_links().iter().copied().collect() },
            RunEvent::Timeline { lines: self.faults.timeline_lines(elapsed) },
            RunEvent::Links { links: self.faults.link_lines() },
        ];
        events.extend(current.iter().filter(|event| !self.published.contains(event)).cloned());
        self.published = current;
        events
    }

    /// Applies the fault scheduler's pending actions to the link conditions and pauses from which
    /// the class members' orders are computed. Adds an event for each pause that starts or ends.
    fn apply_fault_actions(&mut self, events: &mut Vec<RunEvent>) {
        for action in std::mem::take(&mut self.faults.actions) {
            match action {
                BackendAction::UpdateLinks(_) => self.links = self.faults.impaired_pairs(),
                BackendAction::Control(node, NodeAction::Pause(paused)) => {
                    if paused {
                        self.paused.insert(node);
                    } else {
                        self.paused.remove(&node);
                    }
                    events.push(RunEvent::Paused { node, paused });
                }
                _ => {}
            }
        }
    }

    /// Computes the current orders for each connected member that follows orders.
    fn orders(&self, snapshot: &Snapshot) -> BTreeMap<NodeId, Orders> {
        let connected = self.members.connected();
        let present: BTreeMap<u32, NodeId> = snapshot
            .nodes
            .iter()
            .filter_map(|node| Some((node.index, self.member(node.index, snapshot)?)))
            .filter(|(_, id)| connected.contains_key(id))
            .collect();
        let (indexes, followers): (Vec<u32>, Vec<NodeId>) = present
            .iter()
            .filter(|(_, id)| connected.get(id) == Some(&MemberKind::Follower))
            .map(|(node, id)| (*node, *id))
            .unzip();

        let mut orders: BTreeMap<NodeId, Orders> =
            followers.iter().map(|id| (*id, Orders::default())).collect();
        self.order_neighbors(&mut orders, &followers, snapshot);

        // Unless it is ignored, the dashboard's node is a shortcut around a topology or a cut.
        let is_restricted = self.topology != ClassTopology::Free
            || self.links.values().any(|conditions| conditions.cut);
        let relays =
            relays(&present.keys().copied().collect(), &links(snapshot).collect(), |a, b| {
                self.is_cut(a, b) || self.is_cut(b, a)
            });

        for (index, id) in indexes.into_iter().zip(followers) {
            let Some(orders) = orders.get_mut(&id) else { continue };
            let links = self.links.range((index, 0)..=(index, u32::MAX));
            orders.links = links
                .filter_map(|((_, to), conditions)| Some((*present.get(to)?, *conditions)))
                .collect();
            self.order_bans(orders, id);
            orders.mining_paused = self.paused.contains(&index);
            orders.ignores_dashboard = is_restricted && !relays.contains(&index);
        }
        orders
    }

    /// Adds the neighbors that the topology gives each of `followers` (the class members that carry
    /// out orders) to its orders. Does nothing if members find their peers themselves.
    fn order_neighbors(
        &self,
        orders: &mut BTreeMap<NodeId, Orders>,
        followers: &[NodeId],
        snapshot: &Snapshot,
    ) {
        let Some(edges) = edges(self.topology, followers) else { return };

        // The address of each member, as the dashboard's node sees it.
        let peers = snapshot.node(DASHBOARD).into_iter().flat_map(|dashboard| &dashboard.peers);
        let addresses: BTreeMap<&str, _> =
            peers.filter_map(|peer| Some((&*peer.id, peer.address.parse().ok()?))).collect();

        for orders in orders.values_mut() {
            orders.neighbors = Some(BTreeMap::new());
        }
        for (a, b) in edges.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
            let other = followers[b];
            if let Some(orders) = orders.get_mut(&followers[a])
                && let Some(neighbors) = &mut orders.neighbors
            {
                neighbors.insert(other, addresses.get(&*other.to_string()).copied());
            }
        }
    }

    /// Adds to `orders` the bans that the class member `member` has to apply.
    fn order_bans(&self, orders: &mut Orders, member: NodeId) {
        // If a peer is banned both by this member and by the whole class, the ban that ends later
        // counts, because it comes later in the list.
        for ban in &self.bans {
            if ban.peer != member && ban.by.is_none_or(|by| by == member) {
                orders.banned.insert(ban.peer, ban.duration.as_secs());
                orders.ban_numbers.insert(ban.peer, ban.number);
            }
        }
    }

    fn is_cut(&self, from: u32, to: u32) -> bool {
        self.links.get(&(from, to)).is_some_and(|conditions| conditions.cut)
    }

    /// Ranks the members by their blocks on the chain of the dashboard's node. The future yields
    /// `None` if that node has stopped.
    pub fn ranking(
        &self,
        snapshot: &Snapshot,
        node: &NodeClient,
    ) -> impl Future<Output = Option<Vec<Standing>>> + use<> {
        let ids = snapshot
            .nodes
            .iter()
            .filter_map(|node| Some((self.member(node.index, snapshot)?, node.index)));
        let ids: Vec<_> = ids.collect();
        let ranking = Arc::clone(&self.ranking);
        let node = node.clone();
        async move { node.query(move |state| lock(&ranking).places(state, &ids)).await.ok() }
    }
}

fn describe(topology: ClassTopology) -> &'static str {
    match topology {
        ClassTopology::Free => "members find their peers themselves",
        ClassTopology::Line => "topology line: each member is linked to the next one",
        ClassTopology::Ring => {
            "topology ring: each member is linked to the next one, and the last one to the first"
        }
        ClassTopology::Star => "topology star: all members are linked to the first one",
        ClassTopology::Mesh => "topology mesh: all members are linked to each other",
        ClassTopology::Random => "topology random: each member is linked to a few others",
    }
}

/// Returns the links that aren't cut and don't involve the dashboard's own node, each with the
/// lower index first.
fn links(snapshot: &Snapshot) -> impl Iterator<Item = (u32, u32)> {
    let links = snapshot.links.iter().filter(|link| !link.cut && link.from != DASHBOARD);
    links.filter_map(
        |link| if let LinkEnd::Node(to) = link.to { Some((link.from, to)) } else { None },
    )
}

fn name(id: &NodeId, snapshot: &Snapshot) -> String {
    let text = id.to_string();
    snapshot
        .nodes
        .iter()
        .find(|node| node.id == text)
        .map_or_else(|| id.short(), |node| node.name.clone())
}

fn names_of(nodes: &[u32], snapshot: &Snapshot) -> Vec<String> {
    nodes.iter().map(|node| snapshot.node_name(*node).into_owned()).collect()
}

/// Returns the name that each node has on the dashboard, by index.
pub(super) fn names(snapshot: &Snapshot) -> NameTable {
    snapshot.nodes.iter().map(|node| (node.index, node.name.clone())).collect()
}

#[cfg(test)]
mod tests;
