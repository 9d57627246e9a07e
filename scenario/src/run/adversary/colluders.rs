//! Attacks by colluding nodes that spread each other's addresses: `eclipse` and `sybil`.

use super::ColluderIds;
use super::adversarial_node::{Attack, BehaviorContext};
use super::limits::{
    DIAL_INTERVAL, DIALS_AT_ONCE, GOSSIP_ADDRESSES, GOSSIP_INTERVAL, MAX_ADDRESSES, MAX_TARGETS,
};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Event, Input, Output, Time};
use rumormill_node::wire::limits::MAX_RECORDS;
use rumormill_node::wire::{Message, NodeRecord, PeerAddress};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

/// What one of several colluding attackers knows of the others: their ids, addresses and signed
/// records.
#[derive(Default)]
pub(super) struct Colluders {
    ids: ColluderIds,
    addresses: BTreeMap<NodeId, SocketAddr>,
    /// The newest signed node record of each colluder.
    records: BTreeMap<NodeId, NodeRecord>,
    peers: BTreeMap<ConnectionId, NodeId>,
    /// The lookup target of the `FindNode` request that the wrapped node is answering.
    target: Option<NodeId>,
    /// The last colluder whose address was gossiped, after which the next round continues.
    last_gossiped: Option<NodeId>,
}

impl Colluders {
    pub(super) fn new(ids: &ColluderIds) -> Self {
        Self { ids: Arc::clone(ids), ..Self::default() }
    }

    fn is_colluder(&self, connection: ConnectionId) -> bool {
        self.peers.get(&connection).is_some_and(|peer| self.ids.contains(peer))
    }

    /// Learns peers and colluders from an output of the wrapped node, and replaces the node records
    /// in its lookup answers with those of colluders.
    pub(super) fn on_output(&mut self, output: &mut Output) {
        match output {
            Output::Event(Event::Connected { connection, peer, .. }) => {
                self.peers.insert(*connection, *peer);
            }
            Output::Event(Event::NewPeer { connection, peer, address, .. }) => {
                self.peers.insert(*connection, *peer);
                self.add_address(*peer, *address);
            }
            Output::Event(Event::Disconnected { connection, .. }) => {
                self.peers.remove(connection);
            }
            Output::Send { to, message, .. } => match Arc::make_mut(message) {
                Message::FindNode { own: Some(record), .. } => self.add_record(record),
                Message::Nodes { own, records, .. } => {
                    if let Some(record) = own {
                        self.add_record(record);
                    }
                    let receiver =
                        to.first().and_then(|connection| self.peers.get(connection)).copied();
                    *records = self.closest_records(receiver);
                }
                _ => {}
            },
            _ => {}
        }
    }

    /// Learns about colluders from a received message. Their addresses are accepted from colluders
    /// only, and their signed records from any node.
    pub(super) fn on_input(&mut self, input: &Input) {
        let Input::Received { connection, message, .. } = input else { return };
        if let Message::FindNode { target, .. } = &**message {
            self.target = Some(*target);
        }
        match &**message {
            Message::FindNode { own: Some(record), .. } => self.add_record(record),
            Message::Nodes { own, records, .. } if self.is_colluder(*connection) => {
                for record in own.iter().chain(records) {
                    self.add_record(record);
                }
            }
            Message::Peers { addresses, .. } if self.is_colluder(*connection) => {
                for entry in addresses {
                    self.add_address(entry.node, entry.socket());
                }
            }
            _ => {}
        }
    }

    fn add_address(&mut self, peer: NodeId, address: SocketAddr) {
        if self.ids.contains(&peer) {
            self.addresses.insert(peer, address);
        }
    }

    fn add_record(&mut self, record: &NodeRecord) {
        let is_newer =
            self.records.get(&record.node).is_none_or(|known| known.sequence < record.sequence);
        if is_newer && self.ids.contains(&record.node) {
            self.records.insert(record.node, *record);
            self.addresses.insert(record.node, record.socket());
        }
    }

    /// Returns the colluders' records that are closest to the current lookup target, without the
    /// receiver's own.
    fn closest_records(&mut self, receiver: Option<NodeId>) -> Vec<NodeRecord> {
        let target = self.target.take().unwrap_or_default();
        let mut records: Vec<_> =
            self.records.values().filter(|record| Some(record.node) != receiver).copied().collect();
        let distance = |record: &NodeRecord| -> [u8; 32] {
            std::array::from_fn(|at| record.node.0[at] ^ target.0[at])
        };
        records.sort_by_cached_key(distance);
        records.truncate(MAX_RECORDS);
        records
    }

    /// Returns the colluders' addresses, for an answer to `GetPeers`.
    pub(super) fn addresses(&self) -> Vec<PeerAddress> {
        self.addresses
            .iter()
            .take(MAX_ADDRESSES)
            .map(|(peer, address)| PeerAddress::new(*address, *peer, 0))
            .collect()
    }

    /// Sends the next few colluders' addresses to all peers, unsolicited.
    fn gossip(&mut self, context: &mut BehaviorContext<'_>) {
        let addresses = self.next_addresses();
        if !addresses.is_empty() {
            context.broadcast(Message::Peers { answer: false, addresses });
        }
    }

    /// Returns the next few colluders' addresses to gossip, taking all of them in turn.
    pub(super) fn next_addresses(&mut self) -> Vec<PeerAddress> {
        let count = self.addresses.len().min(GOSSIP_ADDRESSES);
        let next: Vec<_> = all_after(&self.addresses, self.last_gossiped).take(count).collect();
        self.last_gossiped = next.last().map(|(peer, _)| *peer);
        next.into_iter().map(|(peer, address)| PeerAddress::new(address, peer, 0)).collect()
    }
}

/// Iterates over the addresses that follow that of `last`, and then over all from the beginning,
/// for a round robin.
fn all_after(
    addresses: &BTreeMap<NodeId, SocketAddr>,
    last: Option<NodeId>,
) -> impl Iterator<Item = (NodeId, SocketAddr)> {
    let after = last.map_or(Bound::Unbounded, Bound::Excluded);
    addresses
        .range((after, Bound::Unbounded))
        .chain(addresses)
        .map(|(node, address)| (*node, *address))
}

/// The eclipse attack, which tries to connect honest nodes only to the attacker and its colluders
/// by sending only their addresses, solicited or not.
///
/// After Heilman et al., "Eclipse Attacks on Bitcoin's Peer-to-Peer Network" (2015). Otherwise it
/// serves its peers well, so that only their selection of addresses protects them.
pub(super) struct Eclipse {
    colluders: Colluders,
    /// The node from which the attacker withholds all blocks and transactions, and how long after
    /// the start that begins.
    victim: Option<(NodeId, Duration)>,
    started: Time,
}

impl Eclipse {
    pub(super) fn new(colluders: &ColluderIds, victim: Option<(NodeId, Duration)>) -> Self {
        Self { colluders: Colluders::new(colluders), victim, started: Time::default() }
    }
}

/// Removes the tip's height from a pong, because the height would reveal that there are newer
/// blocks.
fn hide_tip(message: &mut Arc<Message>) {
    if let Message::TipPong { nonce, .. } = **message {
        *message = Arc::new(Message::Pong { nonce, time: 0 });
    }
}

/// Returns whether a message tells its receiver about blocks or transactions. Handshakes and pongs
/// don't count, because they keep connections open.
fn is_about_the_chain(message: &Message) -> bool {
    use Message::{Announce, Block, Headers, NewBlock, Transactions};
    matches!(
        message,
        NewBlock { .. } | Block { .. } | Headers { .. } | Announce { .. } | Transactions { .. }
    )
}

impl Attack for Eclipse {
    fn on_start(&mut self, context: &mut BehaviorContext<'_>) {
        self.started = context.now;
        context.wake_at(context.now);
    }

    fn on_input(&mut self, context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        self.colluders.on_input(input);
        match input {
            Input::Received { connection, message, .. }
                if matches!(**message, Message::GetPeers) =>
            {
                let addresses = self.colluders.addresses();
                if !addresses.is_empty() {
                    context.send(vec![*connection], Message::Peers { answer: true, addresses });
                }
                false
            }
            _ => true,
        }
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        self.colluders.on_output(output);
        let Output::Send { to, message, .. } = output else { return true };
        hide_tip(message);
        if let Some((victim, delay)) = self.victim
            && context.now.since(self.started) >= delay
            && (is_about_the_chain(message) || matches!(**message, Message::CompactBlock { .. }))
        {
            to.retain(|connection| self.colluders.peers.get(connection) != Some(&victim));
        }
        // The wrapped node's own `Peers` messages are dropped, because they have addresses of
        // honest nodes.
        !to.is_empty() && !matches!(**message, Message::Peers { .. })
    }

    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + GOSSIP_INTERVAL);
        self.colluders.gossip(context);
    }
}

/// The Sybil attack, as one of many identities of a single operator: it takes every connection slot
/// that it can get, spreads its colluders' addresses, and relays nothing.
///
/// After Douceur, "The Sybil Attack" (2002): identities cost nothing, so their number must not
/// matter.
#[derive(Default)]
pub(super) struct Sybil {
    colluders: Colluders,
    /// The nodes that the attacker dials in order to fill their connection slots.
    targets: BTreeMap<NodeId, SocketAddr>,
    connected: BTreeSet<NodeId>,
    last_dialed: Option<NodeId>,
    next_gossip: Time,
}

impl Sybil {
    pub(super) fn new(colluders: &ColluderIds) -> Self {
        Self { colluders: Colluders::new(colluders), ..Self::default() }
    }

    fn add_target(&mut self, context: &BehaviorContext<'_>, peer: NodeId, address: SocketAddr) {
        if peer != context.node.id() && self.targets.len() < MAX_TARGETS {
            self.targets.insert(peer, address);
        }
    }
}

impl Attack for Sybil {
    fn on_input(&mut self, context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        self.colluders.on_input(input);
        if let Input::Received { connection, message, .. } = input {
            match &**message {
                Message::Peers { addresses, .. } => {
                    for entry in addresses {
                        self.add_target(context, entry.node, entry.socket());
                    }
                }
                Message::GetPeers => {
                    let addresses = self.colluders.addresses();
                    context.send(vec![*connection], Message::Peers { answer: true, addresses });
                    return false;
                }
                _ => {}
            }
        }
        true
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        self.colluders.on_output(output);
        match output {
            Output::Event(Event::NewPeer { peer, address, .. }) => {
                self.connected.insert(*peer);
                self.add_target(context, *peer, *address);
            }
            Output::Event(Event::Disconnected { peer, .. }) => {
                self.connected.remove(peer);
            }
            Output::Send { message, .. } => {
                hide_tip(message);
                return !is_about_the_chain(message) && !matches!(**message, Message::Peers { .. });
            }
            _ => {}
        }
        true
    }

    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        context.wake_at(context.now + DIAL_INTERVAL);
        if self.next_gossip <= context.now {
            self.next_gossip = context.now + GOSSIP_INTERVAL;
            self.colluders.gossip(context);
        }
        let unconnected = all_after(&self.targets, self.last_dialed)
            .filter(|(id, _)| !self.connected.contains(id));
        for (target, address) in unconnected.take(DIALS_AT_ONCE) {
            self.last_dialed = Some(target);
            context.out.push(Output::Dial(address));
        }
    }
}
