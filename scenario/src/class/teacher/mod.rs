//! The side of the teacher. The [`Collector`] runs on the dashboard's node and passes the events of
//! the [`Members`] to the [`Aggregator`]. The [`Class`] turns the topology, the faults and the bans
//! that the teacher chooses into orders for the members.

mod aggregator;
mod collector;
mod links;
mod members;

pub use aggregator::{Aggregator, OfflineNode, SourceName};
pub use collector::Collector;
pub use members::{MAX_NAME, Members, is_in_name};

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
use crate::values::{NameTable, Selection, format_duration};
use links::{edges, relays};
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
            HostCommand::Run(request) => self.perform_on_run(request),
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
    fn perform_on_run(&mut self, request: &RunRequest) -> Option<Answer> {
        match *request {
            RunRequest::Topology(topology) => {
                self.topology = topology;
                Some(Ok(Receipt::plain(describe(topology))))
            }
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

    /// Returns the fault or change that the teacher's next undo would take back.
    pub fn next_undo(&self) -> Option<Undoable> {
        self.faults.next_undo()
    }

    fn inject(&mut self, fault: &TimedFault, snapshot: &Snapshot, elapsed: Duration) -> Answer {
        self.check(&fault.kind, snapshot)?;
        self.add_links(snapshot);

        let duration = fault.duration.unwrap_or(MAX_FAULT).min(MAX_FAULT);
        self.faults
            .perform(elapsed, &TimedFault { kind: fault.kind.clone(), duration: Some(duration) })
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
            NodeRequest::Unban { id, .. } => self.unban(node, id, snapshot)?,
            NodeRequest::Connect { .. }
            | NodeRequest::Forget { .. }
            | NodeRequest::Disconnect { .. } => {
                self.member(node, snapshot)?;
                Err("the topology decides how members are linked: type :topology ring, or cut a \
                     link with c"
                    .to_owned())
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

        let peer = id.parse::<NodeId>().ok()?;
        let is_dashboard = snapshot.node(DASHBOARD).is_some_and(|dashboard| dashboard.id == id);
        if is_dashboard || !self.members.contains(&peer) {
            return by.map(|_| Err("only members can be banned from other members".to_owned()));
        }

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
        snapshot: &Snapshot,
    ) -> Option<Result<String, String>> {
        let by = self.member(node, snapshot);
        if by.is_none() && node != DASHBOARD {
            return None;
        }

        let peer = id.parse::<NodeId>().ok()?;
        let was_ordered = self.remove_ban(by, peer);
        if node == DASHBOARD {
            return None;
        }

        let member = snapshot.node_name(node);
        Some(if was_ordered {
            Ok(format!("{member} unbans {}", name(&peer, snapshot)))
        } else {
            Err(format!("{member} has banned it itself: only its user can end that"))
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

    /// Checks that the class's members can carry out a fault, and otherwise returns the reason for
    /// the user.
    fn check(&self, fault: &Fault, snapshot: &Snapshot) -> Result<(), String> {
        let nodes = match fault {
            Fault::Kill(_) | Fault::Restart(_) | Fault::Join(_) | Fault::Leave(_) => {
                return Err("members run on other machines: only their users can end or start \
                            them"
                    .to_owned());
            }
            Fault::Pause(nodes) => vec![nodes],
            Fault::Partition { groups } => groups.iter().collect(),
            Fault::Link { from, to, .. } => vec![from, to],
            _ => return Err("only a cluster has this fault".to_owned()),
        };
        let connected = self.members.connected();
        let count = snapshot.nodes.last().map_or(0, |node| node.index + 1);
        for nodes in nodes.into_iter().filter(|nodes| **nodes != Selection::All) {
            let members: Vec<_> =
                nodes.iter(count).filter_map(|node| self.member(node, snapshot)).collect();
            let name = nodes
                .iter(count)
                .next()
                .map_or_else(String::new, |node| snapshot.node_name(node).into_owned());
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
            .filter(|(_, id)| connected.get(id) == Some(&true))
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

/// Returns the name that each node has on the dashboard, by index.
pub(super) fn names(snapshot: &Snapshot) -> NameTable {
    snapshot.nodes.iter().map(|node| (node.index, node.name.clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::control::{HostCommand, NodeRequest, UndoTarget};
    use crate::state::model::NodeSnapshot;

    const START: Time = Time(1_000_000);

    fn id(node: u32) -> NodeId {
        NodeId([node as u8 + 1; 32])
    }

    /// A class whose members carry out orders.
    fn class(names: [&str; 3]) -> (Class, Snapshot) {
        let members = Members::default();
        members.reserve(id(DASHBOARD), names[0]);
        for (node, name) in (0..).zip(names).skip(1) {
            members.join(id(node), name);
            members.set_follows(&id(node), true);
        }
        let node = |(index, name): (u32, &str)| NodeSnapshot {
            index,
            id: id(index).to_string(),
            name: name.to_owned(),
            ..NodeSnapshot::default()
        };
        let snapshot =
            Snapshot { nodes: (0..).zip(names).map(node).collect(), ..Snapshot::default() };
        (Class::new(members, ClassTopology::Free, START), snapshot)
    }

    #[test]
    fn ban_that_is_given_again_begins_again() {
        let (mut class, snapshot) = class(["dashboard", "anna", "ben"]);
        let mut orders_at = |second, ban: Option<u64>| {
            let now = START + Duration::from_secs(second);
            if let Some(duration) = ban.map(Duration::from_secs) {
                let ban = HostCommand::Node(
                    1,
                    NodeRequest::Ban {
                        id: id(2).to_string(),
                        name: "ben".to_owned(),
                        duration: Some(duration),
                    },
                );
                class.perform(&ban, &snapshot, now).unwrap().unwrap();
            }
            class.update(&snapshot, now);
            // As the member gets them.
            serde_json::from_str::<Orders>(
                &serde_json::to_string(&class.members.orders(&id(1))).unwrap(),
            )
            .unwrap()
        };
        let mut before = Orders::default();
        for (second, ban) in
            [(0, Some(30)), (10, None), (20, Some(30)), (40, None), (45, Some(300)), (50, Some(10))]
        {
            let orders = orders_at(second, ban);
            let expected = Vec::from_iter(ban.map(|seconds| (id(2), Duration::from_secs(seconds))));
            assert_eq!(orders.new_bans(&before).collect::<Vec<_>>(), expected, "at {second} s");
            assert!(orders.banned.contains_key(&id(2)), "at {second} s");
            before = orders;
        }
        assert_eq!(orders_at(60, None), Orders::default(), "the last ban replaced the longer one");
    }

    #[test]
    fn sentences_about_faults_name_the_members() {
        let (mut class, snapshot) = class(["dashboard", "anna", "ben"]);
        let pause = HostCommand::inject(Fault::Pause(2.into()), Some(Duration::from_secs(5)));
        assert_eq!(
            class
                .perform(&pause, &snapshot, START)
                .and_then(Result::ok)
                .map(|receipt| receipt.text),
            Some("fault #1: pause ben for 5s".to_owned())
        );
        assert_eq!(
            class
                .perform(&HostCommand::Undo(UndoTarget::Pause(1)), &snapshot, START)
                .and_then(Result::err)
                .map(|refusal| refusal.to_string()),
            Some("anna is not paused".to_owned())
        );
        let mut texts = Vec::new();
        for event in [0, 5]
            .into_iter()
            .flat_map(|second| class.update(&snapshot, START + Duration::from_secs(second)))
        {
            match event {
                RunEvent::Faults { faults } => {
                    texts.extend(faults.into_iter().map(|fault| fault.text))
                }
                RunEvent::Timeline { lines } => {
                    texts.extend(lines.into_iter().map(|line| line.text))
                }
                RunEvent::Log { text, .. } => texts.push(text),
                _ => {}
            }
        }
        assert_eq!(
            texts,
            [
                "You paused ben",
                "pause ben",
                "pause ben for 5s, manual",
                "ben is back",
                "fault #1 ended: pause ben"
            ]
        );
    }
}
