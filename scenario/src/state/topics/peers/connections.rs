//! The open connections of a node, and what it knows about the peer of each.

use super::drops::Drops;
use super::reputation::{Change, Reputation};
use crate::state::limits::{DOWNLOAD_BLOCKS, REMEMBERED_PEERS, RTT_SAMPLES};
use crate::state::model::{Direction, NodeSnapshot, Peer};
use crate::state::records::NamedPeer;
use crate::state::topics::bounded::{push_bounded, saturating_u32};
use crate::state::topics::context::Context;
use crate::state::topics::names::{Names, split_agent};
use crate::state::topics::output::Formatted;
use crate::state::topics::time::RunTime;
use crate::values::format::plural;
use rumormill_node::chain::{AccountId, NodeId};
use rumormill_node::proto::{ConnectionId, Event, Obstacle, PeerCondition, PeerTraffic};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Connections {
    /// The open connections. They are keyed by connection rather than by peer, so that a late event
    /// of an old connection can't affect a newer one.
    open: BTreeMap<ConnectionId, Connection>,
    /// The reputations of disconnected peers, oldest first. The node remembers them too.
    remembered: Vec<(NodeId, Reputation)>,
    max_peers: u32,
    alone_since: RunTime,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Connection {
    id: Formatted<NodeId>,
    name: String,
    /// The index of the peer, if it is observed. Each watcher has its own indices.
    #[serde(skip)]
    node: Option<u32>,
    #[serde(skip)]
    has_given_name: bool,
    address: Formatted<SocketAddr>,
    direction: Direction,
    connected_at: RunTime,
    facts: PeerFacts,
    reputation: Reputation,
}

/// What a node has learned about a peer since their connection was made. [`Peer`] describes the
/// fields.
///
/// Make a new field an `Option`, so that the histories of earlier releases stay readable.
#[derive(Clone, Default, Serialize, Deserialize)]
struct PeerFacts {
    is_ready: bool,
    is_punched: bool,
    agent: String,
    version: u32,
    balance: Option<u64>,
    height: u64,
    /// Whether the peer's height may be too low. `None` if the node is too old to emit
    /// [`Event::PeerTip`], in which case the height is inferred from other events.
    is_height_lower_bound: Option<bool>,
    /// The height of the highest block that the peer has mined, for inferring its height. The
    /// height that the node reports omits such a block if another peer sent it first.
    mined: u64,
    /// A height that the peer has reported and the node hasn't reached, and since when.
    lead: Option<(u64, RunTime)>,
    /// When the peer's height last jumped, which shows a download. It isn't saved, because it
    /// matters for only a few seconds.
    #[serde(skip)]
    downloaded_at: Option<RunTime>,
    silent_since: Option<RunTime>,
    clock_offset: Option<i64>,
    obstacle: Option<Obstacle>,
    rtt: Option<Duration>,
    rtt_history: Vec<u64>,
    health: Option<u8>,
    last_request: Option<String>,
    last_received: Option<String>,
    drops: Drops,
}

impl PeerFacts {
    fn complete_handshake(&mut self, agent: &str, version: u32, height: u64) {
        let (agent, _) = split_agent(agent);
        self.is_ready = true;
        agent.clone_into(&mut self.agent);
        self.version = version;
        self.height = height;
    }

    /// Records the height of a peer's tip. A jump of [`DOWNLOAD_BLOCKS`] or more shows that the
    /// peer is downloading the chain.
    fn set_tip(&mut self, at: RunTime, height: u64, is_lower_bound: bool) {
        if height.saturating_sub(self.height) >= DOWNLOAD_BLOCKS {
            self.downloaded_at = Some(at);
        }
        self.height = height;
        self.is_height_lower_bound = Some(is_lower_bound);
    }

    /// Infers a peer's height from the one that it announced, unless the node reports its tip.
    fn infer_height(&mut self, announced: u64) {
        if self.is_height_inferred() {
            self.height = self.mined.max(announced);
        }
    }

    fn add_round_trip(&mut self, time: Duration) {
        self.rtt = Some(time);
        self.silent_since = None;

        let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        push_bounded(&mut self.rtt_history, micros, RTT_SAMPLES);
    }

    const fn is_height_inferred(&self) -> bool {
        self.is_height_lower_bound.is_none()
    }

    /// Returns why the node refuses the peer's chain, if that chain has more work than its own.
    fn better_chain(&self) -> Option<Obstacle> {
        self.obstacle.filter(|obstacle| {
            !matches!(obstacle, Obstacle::FinalBlock { has_more_work: false, .. })
        })
    }
}

impl Connections {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event) {
        match event {
            Event::Started { max_peers, .. } => {
                *self = Self { max_peers: saturating_u32(*max_peers), ..Self::default() }
            }
            Event::Connected { connection, address, direction, peer } => {
                self.connect(context, *connection, *peer, *address, *direction);
            }
            Event::NewPeer { connection, address, agent, version, height, .. }
                if let Some(open) = self.open.get_mut(connection) =>
            {
                open.address = Formatted::new(*address);
                open.facts.complete_handshake(agent, u32::from(*version), *height);
            }
            Event::Disconnected { connection, .. } => self.close(context.at, *connection),

            Event::Reputation { connection, peer, delta, value, reason } => {
                let change =
                    Change { at: context.at, delta: *delta, value: *value, reason: reason.into() };
                self.change_reputation(*connection, *peer, change);
            }
            // When a ban ends, the node forgets the peer's reputation too.
            Event::Unbanned { peer } => self.forget_reputation(*peer),
            Event::Pardoned { peer } => self.pardon(*peer),

            Event::TrafficStats { peers, condition, .. } => {
                self.set_reputations(context.at, peers);
                self.set_conditions(context.at, &condition.peers);
            }
            Event::BlockReceived { connection, height, miner, .. } => {
                if let Some(facts) = self.facts(*connection) {
                    facts.last_received = Some(format!("block {height}"));
                }
                self.infer_miner_height(*miner, *height);
            }
            Event::Health { scores } => self.set_health(scores),
            Event::Balances { peers } => self.set_balances(peers),
            _ => self.update_facts(context.at, event),
        }
    }

    /// Applies an event that only changes what is known about the peer of one connection.
    fn update_facts(&mut self, at: RunTime, event: &Event) {
        match event {
            Event::Punched { connection, .. } if let Some(facts) = self.facts(*connection) => {
                facts.is_punched = true;
            }
            Event::PeerTip { connection, height, is_lower_bound }
                if let Some(facts) = self.facts(*connection) =>
            {
                facts.set_tip(at, *height, *is_lower_bound);
            }
            Event::PeerHeight { connection, height }
                if let Some(facts) = self.facts(*connection) =>
            {
                facts.infer_height(*height);
            }
            Event::RoundTrip { connection, time } if let Some(facts) = self.facts(*connection) => {
                facts.add_round_trip(*time);
            }
            Event::RequestSent { connection, request }
                if let Some(facts) = self.facts(*connection) =>
            {
                facts.last_request = Some(request.to_string());
            }
            Event::AddressesReceived { connection, count, .. }
                if let Some(facts) = self.facts(*connection) =>
            {
                facts.last_received = Some(plural(*count as u64, "address", "addresses"));
            }
            Event::TransactionAccepted { id, from: Some(connection) }
                if let Some(facts) = self.facts(*connection) =>
            {
                facts.last_received = Some(format!("transaction {}", id.short()));
            }
            Event::Dropped { connection, reason, .. }
                if let Some(facts) = self.facts(*connection) =>
            {
                facts.drops.add(*reason);
            }
            _ => {}
        }
    }

    /// Adds a connection whose handshake is still to come.
    fn connect(
        &mut self,
        context: &Context<'_>,
        connection: ConnectionId,
        peer: NodeId,
        address: SocketAddr,
        direction: Direction,
    ) {
        let opened = Connection {
            id: Formatted::new(peer),
            name: context.names.peer(&peer),
            node: context.names.index_of(&peer),
            has_given_name: context.names.is_given(&peer),
            address: Formatted::new(address),
            direction,
            connected_at: context.at,
            facts: PeerFacts::default(),
            reputation: self.recall_reputation(peer),
        };
        self.open.insert(connection, opened);
    }

    fn forget_reputation(&mut self, peer: NodeId) {
        self.remembered.retain(|(id, _)| *id != peer);
    }

    /// Resets the reputation of a peer, whether it is connected or not.
    fn pardon(&mut self, peer: NodeId) {
        self.forget_reputation(peer);
        for open in self.open.values_mut().filter(|open| open.id() == peer) {
            open.reputation = Reputation::default();
        }
    }

    /// Raises the inferred height of the peer that mined a block. A miner has its own block,
    /// whoever relayed it first.
    fn infer_miner_height(&mut self, miner: AccountId, height: u64) {
        for open in self.open.values_mut() {
            if open.facts.is_height_inferred() && open.id().account() == miner {
                open.facts.mined = open.facts.mined.max(height);
                open.facts.height = open.facts.height.max(height);
            }
        }
    }

    fn set_health(&mut self, scores: &[(ConnectionId, u8)]) {
        for (connection, score) in scores {
            if let Some(facts) = self.facts(*connection) {
                facts.health = Some((*score).min(100));
            }
        }
    }

    /// Replaces the balances of all peers. The balance of a peer that isn't listed becomes unknown.
    fn set_balances(&mut self, balances: &[(NodeId, u64)]) {
        for open in self.open.values_mut() {
            let listed = balances.iter().find(|(id, _)| *id == open.id());
            open.facts.balance = listed.map(|(_, balance)| *balance);
        }
    }

    fn facts(&mut self, connection: ConnectionId) -> Option<&mut PeerFacts> {
        self.open.get_mut(&connection).map(|open| &mut open.facts)
    }

    /// Applies a change to a peer's reputation, even if it has disconnected: a block or a payment
    /// can turn out to be invalid after its sender has left.
    fn change_reputation(&mut self, connection: ConnectionId, peer: NodeId, change: Change) {
        let open = self.open.get_mut(&connection).map(|open| &mut open.reputation);
        let remembered = self
            .remembered
            .iter_mut()
            .find(|(id, _)| *id == peer)
            .map(|(_, reputation)| reputation);
        if let Some(reputation) = open.or(remembered) {
            reputation.add(change);
        }
    }

    fn set_reputations(&mut self, at: RunTime, peers: &[PeerTraffic]) {
        for peer in peers {
            if let Some((open, value)) =
                self.open.get_mut(&ConnectionId(peer.connection)).zip(peer.reputation)
            {
                open.reputation.set(at, value);
            }
        }
    }

    /// Updates the silence, clock offset and refused chain of every peer. Nothing is wrong with the
    /// peers that aren't listed.
    fn set_conditions(&mut self, at: RunTime, conditions: &[PeerCondition]) {
        for (connection, Connection { facts, .. }) in &mut self.open {
            let condition = conditions.iter().find(|condition| condition.connection == *connection);
            facts.silent_since = condition.and_then(|condition| Some(at - condition.silence?));
            facts.clock_offset = condition.and_then(|condition| condition.clock_offset);
            facts.obstacle = condition.and_then(|condition| condition.obstacle);
        }
    }

    pub(crate) fn has_peer(&self, id: NodeId) -> bool {
        self.ready_with(id).is_some()
    }

    pub(crate) fn ready_with(&self, id: NodeId) -> Option<&Connection> {
        self.open.values().find(|open| open.is_ready() && open.id() == id)
    }

    pub(crate) fn has_peer_at(&self, address: SocketAddr) -> bool {
        self.open.values().any(|open| open.is_ready() && open.address() == address)
    }

    /// Updates since when each peer has claimed to be ahead. `height` is that of the node's own
    /// tip.
    pub(crate) fn tick(&mut self, now: RunTime, height: u64) {
        for Connection { facts, .. } in self.open.values_mut() {
            // A lead ends when the node reaches the claimed height, or the peer falls back to its
            // own.
            if facts.lead.is_some_and(|(claimed, _)| facts.height.min(claimed) <= height) {
                facts.lead = None;
            }
            if facts.lead.is_none() && facts.height > height && !facts.is_height_inferred() {
                facts.lead = Some((facts.height, now));
            }
        }
    }

    /// Returns why the node can't follow its peers' chain. That requires that a peer has proved a
    /// better chain which the node refuses, and that more than half of the peers are on that peer's
    /// side.
    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        let obstacle = self.open.values().find_map(|open| open.facts.better_chain())?;
        let is_clock = matches!(obstacle, Obstacle::Clock { .. });
        // A peer whose clock is ahead counts too. If it only gets blocks through this node, it has
        // no better chain to show, but its clock says who is wrong.
        let is_opposed = |facts: &PeerFacts| {
            facts.better_chain().is_some() || (is_clock && facts.clock_offset > Some(0))
        };

        let peers = || self.open.values().filter(|open| open.is_ready());
        let opposed = peers().filter(|open| is_opposed(&open.facts)).count();
        (2 * opposed > peers().count()).then_some(obstacle)
    }

    /// Returns the reputation with which a peer starts a new connection. A known peer keeps its
    /// earlier one.
    fn recall_reputation(&mut self, peer: NodeId) -> Reputation {
        match self.remembered.iter().position(|(id, _)| *id == peer) {
            Some(position) => self.remembered.remove(position).1,
            None => self.with_peer(peer).map(|other| other.reputation.clone()).unwrap_or_default(),
        }
    }

    fn close(&mut self, at: RunTime, connection: ConnectionId) {
        let Some(closed) = self.open.remove(&connection) else { return };
        if closed.is_ready() && !self.open.values().any(Connection::is_ready) {
            self.alone_since = at;
        }
        if closed.reputation.last_change().is_some() && self.with_peer(closed.id()).is_none() {
            push_bounded(&mut self.remembered, (closed.id(), closed.reputation), REMEMBERED_PEERS);
        }
    }

    pub(crate) fn stop(&mut self) {
        self.open.clear();
        self.remembered.clear();
    }

    pub(crate) fn rename(&mut self, ids: &BTreeSet<NodeId>, names: &Names) {
        for open in self.open.values_mut().filter(|open| ids.contains(&open.id())) {
            open.name = names.peer(&open.id());
            open.node = names.index_of(&open.id());
            open.has_given_name = names.is_given(&open.id());
        }
    }

    pub(crate) fn get(&self, connection: ConnectionId) -> Option<&Connection> {
        self.open.get(&connection)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (ConnectionId, &Connection)> {
        self.open.iter().map(|(connection, open)| (*connection, open))
    }

    pub(crate) fn with_peer(&self, peer: NodeId) -> Option<&Connection> {
        self.open.values().find(|open| open.id() == peer)
    }

    /// Whether the node has another ready connection to the same peer. One of the two is then
    /// closed, and no peer has come or gone.
    pub(crate) fn is_duplicate(&self, connection: ConnectionId) -> bool {
        let Some(this) = self.get(connection) else { return false };
        self.iter()
            .any(|(other, open)| other != connection && open.id() == this.id() && open.is_ready())
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot, now: RunTime) {
        node.peers = self.iter().map(|(connection, open)| open.output(connection, now)).collect();
        node.max_peers = self.max_peers;
        node.alone_since = self.alone_since.output();
    }
}

impl Connection {
    pub(crate) const fn id(&self) -> NodeId {
        self.id.get()
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn named(&self) -> NamedPeer {
        NamedPeer { id: self.id(), name: self.name.clone() }
    }

    pub(crate) const fn node(&self) -> Option<u32> {
        self.node
    }

    pub(crate) const fn address(&self) -> SocketAddr {
        self.address.get()
    }

    pub(crate) fn is_outbound(&self) -> bool {
        self.direction == Direction::Outbound
    }

    pub(crate) const fn is_ready(&self) -> bool {
        self.facts.is_ready
    }

    pub(crate) fn agent(&self) -> &str {
        &self.facts.agent
    }

    pub(crate) const fn is_punched(&self) -> bool {
        self.facts.is_punched
    }

    pub(crate) const fn height(&self) -> u64 {
        self.facts.height
    }

    pub(crate) const fn rtt(&self) -> Option<Duration> {
        if self.is_silent() { None } else { self.facts.rtt }
    }

    pub(crate) const fn is_silent(&self) -> bool {
        self.facts.silent_since.is_some()
    }

    pub(crate) fn last_reputation_change(&self) -> Option<&Change> {
        self.reputation.last_change()
    }

    pub(crate) fn output(&self, connection: ConnectionId, now: RunTime) -> Peer {
        let facts = &self.facts;
        let mut peer = Peer {
            connection: connection.0,
            node: self.node,
            id: self.id.output(),
            name: self.name.clone(),
            has_given_name: self.has_given_name,
            address: self.address.output(),
            direction: self.direction,
            connected_at: self.connected_at.output(),
            is_ready: facts.is_ready,
            is_punched: facts.is_punched,
            agent: facts.agent.clone(),
            version: facts.version,
            balance: facts.balance,
            height: facts.height,
            is_height_lower_bound: facts.is_height_lower_bound == Some(true),
            ahead_since: facts.lead.map(|(_, since)| since.output()),
            downloaded_at: facts.downloaded_at.map(RunTime::output),
            silent_since: facts.silent_since.map(RunTime::output),
            clock_offset: facts.clock_offset,
            obstacle: facts.obstacle,
            rtt: self.rtt(),
            rtt_history: facts.rtt_history.clone(),
            // A silent peer's score is out of date, so it isn't shown.
            health: if self.is_silent() { None } else { facts.health },
            last_request: facts.last_request.clone(),
            last_received: facts.last_received.clone(),
            drops: facts.drops.output(),
            ..Peer::default()
        };
        self.reputation.fill(&mut peer, now);
        peer
    }
}
