//! Custom protocols: users' own state machines, which run over sockets and in the simulation.
//!
//! This file calls a node's protocols. Most of the others add methods to [`ProtocolContext`]:
//!
//! | File | Topic |
//! |---|---|
//! | `protocol` | the [`Protocol`] trait |
//! | `sending` | sending a message to one peer, or publishing it to all nodes |
//! | `publish` | the gossip of published messages |
//! | `receipts` | resending a message until the peer confirms it |
//! | `chain`, `situation` | what a protocol sees of the chain, its cluster and its parameters |
//! | `stable_storage` | the data that survives restarts |
//! | `observation` | the values and verdicts that a protocol reports to observers |
//! | `rumors` | letting observers follow the rumors that a protocol spreads by itself |
//! | `trace` | reporting each of a protocol's messages to observers |

mod chain;
mod observation;
mod protocol;
mod publish;
mod receipts;
mod rumors;
mod sending;
mod situation;
mod stable_storage;
mod trace;

pub use chain::ChainReorg;
pub use protocol::{Protocol, ProtocolFactories};
pub(super) use publish::Reader;
#[cfg(test)]
pub(super) use publish::publication_id;
pub use receipts::{Delivery, DeliveryResult};
pub use situation::Situation;
pub use stable_storage::StorageError;
pub use trace::{MessageCause, MessageContent, MessageLoss, MessageStep};

use super::context::Context;
use super::feed::AnnouncementStage;
use super::gossip::{Deliveries, Gossip};
use super::peers::Peers;
use super::timers::Timer;
use super::{Command, ConnectionId, Event, HostPeer, ProtocolValue, Time};
use crate::chain::{Ledger, NodeId};
use crate::util::RecentIds;
use crate::wire::limits::MAX_TEXT;
use crate::wire::{Message, MessageKind};
use bytes::Bytes;
use publish::PublishRelay;
use rand::Rng;
use receipts::{Receipts, Settled, Waiter};
use stable_storage::StableStorage;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;
use trace::Tracer;

/// A [`Protocol`]'s access to its node. Through it, the protocol sends messages, sets timers,
/// stores data and reads the chain.
pub struct ProtocolContext<'a> {
    protocol: &'static str,
    /// The protocol's position in the node's list of protocols, which identifies the owner of its
    /// timers.
    index: usize,
    cx: &'a mut Context,
    peers: &'a mut Peers,
    relay: &'a mut PublishRelay,
    receipts: &'a mut Receipts,
    rumors: &'a mut RecentIds,
    ledger: &'a Ledger,
    requests: &'a mut Vec<Command>,
    values: &'a mut BTreeMap<String, ProtocolValue>,
    stable: &'a mut StableStorage,
    own_messages: &'a mut Vec<OwnMessage>,
    /// Records the protocol's messages for observers, or `None` if the protocol is not traced.
    tracer: Option<Tracer<'a>>,
}

/// A message that a protocol has sent to its own node: the protocol's position in the list, the
/// message's kind, and its data.
type OwnMessage = (usize, String, Bytes);

impl ProtocolContext<'_> {
    /// Returns the node's current time, which is virtual in a simulation.
    pub fn now(&self) -> Time {
        self.cx.now
    }

    /// The id of this node.
    pub fn id(&self) -> NodeId {
        self.cx.id
    }

    /// The connected peers that support custom protocols.
    pub fn peers(&self) -> Vec<NodeId> {
        self.relay.neighbors(self.peers).map(|(_, id)| id).collect()
    }

    /// Returns whether this node dialed the peer at an address that the user supplied. Any other
    /// peer may have found this node by itself.
    pub fn is_given(&self, peer: &NodeId) -> bool {
        self.given_address(peer).is_some()
    }

    /// Returns the user-supplied address at which this node dialed the peer, if [`Self::is_given`]
    /// is true.
    pub fn given_address(&self, peer: &NodeId) -> Option<SocketAddr> {
        self.peers.values().filter(|known| known.id == *peer).find_map(|known| known.given)
    }

    /// Returns the user-supplied host names through which this node reached the peer.
    pub fn given_hosts(&self, peer: &NodeId) -> impl Iterator<Item = &HostPeer> {
        self.peers.values().filter(|known| known.id == *peer).flat_map(|known| &known.given_hosts)
    }

    /// A random number from 0 to `end` - 1, or 0 if `end` is 0.
    pub fn random(&mut self, end: usize) -> usize {
        (self.cx.rng.next_u64() % end.max(1) as u64) as usize
    }

    /// Calls [`Protocol::on_timer`] with the number `timer` after some time.
    pub fn set_timer(&mut self, after: Duration, timer: u64) {
        self.cx.set_timer(after, Timer::Protocol(self.index, timer));
    }

    /// Cancels all timers with this number.
    pub fn cancel_timer(&mut self, timer: u64) {
        self.cx.timers.cancel_all(Timer::Protocol(self.index, timer));
    }
}

/// The protocols that a callback is invoked on.
#[derive(Clone, Copy)]
enum Recipients<'a> {
    All,
    /// The protocol at this position in the node's list.
    At(usize),
    Named(&'a str),
}

impl Recipients<'_> {
    fn includes(self, index: usize, protocol: &dyn Protocol) -> bool {
        match self {
            Self::All => true,
            Self::At(position) => index == position,
            Self::Named(name) => protocol.name() == name,
        }
    }
}

/// The protocols of a node, and the relay of published messages.
#[derive(Default)]
pub(super) struct Protocols {
    list: Vec<Box<dyn Protocol>>,
    relay: PublishRelay,
    receipts: Receipts,
    /// The ids of the rumors that the protocols have [heard](ProtocolContext::heard).
    rumors: RecentIds,
    /// Commands that the protocols have issued, which the node executes once their callbacks have
    /// returned.
    requests: Vec<Command>,
    values: BTreeMap<String, ProtocolValue>,
    stable: StableStorage,
    own_messages: Vec<OwnMessage>,
    /// The positions in `list` of the protocols whose messages are traced.
    traced: Vec<usize>,
    /// The sequence number of the last traced message.
    last_traced: u64,
}

impl Protocols {
    pub(super) fn add(&mut self, protocol: Box<dyn Protocol>, is_traced: bool) {
        if is_traced {
            self.traced.push(self.list.len());
        }
        self.list.push(protocol);
    }

    /// Invokes the callback `method` on each of the protocols that `recipients` selects.
    fn call(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        recipients: Recipients<'_>,
        method: impl Fn(&mut dyn Protocol, &mut ProtocolContext<'_>),
    ) {
        let Self {
            list,
            relay,
            receipts,
            rumors,
            requests,
            values,
            stable,
            own_messages,
            traced,
            last_traced,
        } = self;
        for (index, protocol) in list.iter_mut().enumerate() {
            if recipients.includes(index, protocol.as_ref()) {
                let name = protocol.name();
                let mut cx = ProtocolContext {
                    protocol: name,
                    index,
                    cx,
                    peers,
                    relay,
                    receipts,
                    rumors,
                    ledger,
                    requests,
                    values,
                    stable,
                    own_messages,
                    tracer: traced.contains(&index).then_some(Tracer {
                        last_number: last_traced,
                        cause: None,
                        has_decided: false,
                    }),
                };
                method(protocol.as_mut(), &mut cx);
            }
        }
    }

    pub(super) fn start(&mut self, cx: &mut Context, peers: &mut Peers, ledger: &Ledger) {
        self.call(cx, peers, ledger, Recipients::All, |protocol, cx| protocol.on_start(cx));
    }

    /// Tells the relay and the protocols that a peer which supports custom protocols has completed
    /// its handshake.
    pub(super) fn on_new_peer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        reader: Reader,
    ) {
        self.relay.add_neighbor(cx, peers, connection);
        self.relay.offer_own_chat(cx, peers, connection, reader);
        self.call(cx, peers, ledger, Recipients::All, |protocol, cx| {
            protocol.on_peer_connected(cx, reader.id)
        });
    }

    /// Tells the relay and the protocols that a connection has closed. Calling it more than once is
    /// harmless.
    pub(super) fn on_closed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
    ) {
        if let Some(id) = self.relay.remove_neighbor(cx, peers, connection) {
            self.call(cx, peers, ledger, Recipients::All, |protocol, cx| {
                protocol.on_peer_disconnected(cx, id)
            });
        }
    }

    pub(super) fn on_timer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        index: usize,
        timer: u64,
    ) {
        self.call(cx, peers, ledger, Recipients::At(index), |protocol, cx| {
            cx.trace_timer(protocol, timer);
            protocol.on_timer(cx, timer);
        });
        // Duplicate rumors that the timer's handler has reported are counted now, or they would be
        // blamed on the next message.
        cx.metrics.assign_drops_to(MessageKind::Custom);
    }

    pub(super) fn deliver_own_messages(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
    ) {
        let own_id = cx.id;
        for (index, kind, data) in std::mem::take(&mut self.own_messages) {
            self.call(cx, peers, ledger, Recipients::At(index), |protocol, cx| {
                cx.trace_received(own_id, None, &kind, &data);
                protocol.on_message(cx, own_id, &kind, &data);
            });
        }
    }

    /// Handles an overdue receipt: sends the message again, or reports that its delivery has
    /// failed.
    pub(super) fn on_receipt_timer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        number: u64,
    ) {
        if let Some(settled) = self.receipts.retry(cx, peers, &self.relay, number) {
            self.report_delivery(cx, peers, ledger, &settled);
        }
    }

    /// Reports the outcome of a delivery to its sender, which is a protocol or the user.
    fn report_delivery(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        settled: &Settled,
    ) {
        let &Settled { waiter, number, to, result } = settled;
        let is_delivered = result.confirmed_after.is_some();
        match waiter {
            Waiter::Protocol(index) => {
                self.call(cx, peers, ledger, Recipients::At(index), |protocol, cx| {
                    protocol.on_delivery(cx, number, is_delivered)
                });
            }
            Waiter::Request(request) => cx.event(Event::Delivery { request, peer: to, result }),
        }
    }

    /// Returns the gossip state of published messages.
    pub(super) fn gossip(&self) -> &Gossip {
        &self.relay.gossip
    }

    pub(super) fn gossip_mut(&mut self) -> &mut Gossip {
        &mut self.relay.gossip
    }

    pub(super) fn announce_late(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        stage: AnnouncementStage,
    ) {
        self.relay.announce_late(cx, peers, stage);
    }

    pub(super) fn send_repeats(&mut self, cx: &mut Context, peers: &mut Peers, to: ConnectionId) {
        self.relay.send_repeats(cx, peers, to);
    }

    pub(super) fn expire_pieces(&mut self, cx: &mut Context) {
        self.relay.expire_pieces(cx);
    }

    /// Returns the name, current size and limit of each bounded collection.
    pub(super) fn sizes(&self) -> impl Iterator<Item = (&'static str, usize, usize)> {
        self.relay.sizes()
    }

    /// Sends the queued published messages that gossip has chosen.
    pub(super) fn deliver_published(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        deliveries: Deliveries,
    ) {
        self.relay.deliver(cx, peers, deliveries);
    }

    /// Tells the relay that a peer's outbox has dropped a message.
    pub(super) fn on_dropped(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
        message: &Message,
    ) {
        self.relay.on_dropped(cx, peers, to, message);
    }

    /// Sends a message to a peer at the user's request. `names` holds the name of the protocol and
    /// the kind of the message.
    pub(super) fn send(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        to: NodeId,
        names: (String, String),
        data: Bytes,
    ) {
        let (protocol, kind) = names;
        match self.relay.connection(peers, &to) {
            Some(_) if !publish::fits(&kind, &data) => {
                cx.warn("a message is too long to be sent".to_owned())
            }
            Some(connection) => {
                peers.send(cx, connection, Message::Custom { receipt: 0, protocol, kind, data })
            }
            None => {
                cx.warn(format!("a message to {} was not sent: it is not connected", to.short()))
            }
        }
    }

    /// Sends a message to a peer at the user's request, and asks for a receipt. An
    /// [`Event::Delivery`] always follows.
    pub(super) fn deliver(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        request: u64,
        delivery: Delivery,
    ) {
        let obstacle = if !publish::fits(&delivery.kind, &delivery.data)
            || delivery.protocol.len() > MAX_TEXT
        {
            "it is too long"
        } else if !self.receipts.have_room() {
            "too many others are waiting for their receipts"
        } else {
            self.receipts.send(cx, peers, &self.relay, Waiter::Request(request), delivery);
            return;
        };

        cx.warn(format!("a message to {} was not sent: {obstacle}", delivery.to.short()));
        cx.event(Event::Delivery { request, peer: delivery.to, result: DeliveryResult::default() });
    }

    /// Publishes a message at the request of a user.
    pub(super) fn publish(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        topic: String,
        kind: String,
        data: Bytes,
    ) {
        match publish::nonce(cx, &topic, &kind, &data) {
            Some(nonce) => self.relay.publish(cx, peers, nonce, (topic, kind), data),
            None => cx.warn("a message is too long to be published".to_owned()),
        }
    }

    /// Returns whether this node accepts, and so confirms, messages for the protocol `name`. A
    /// message with an empty name is for the node itself.
    fn accepts(&self, name: &str) -> bool {
        name.is_empty() || self.list.iter().any(|protocol| protocol.name() == name)
    }

    /// Handles a message of custom protocols or of their relay.
    pub(super) fn on_message(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        message: &Message,
    ) {
        let Some(from) = self.relay.check_rate(cx, peers, connection) else { return };
        match message {
            Message::Custom { receipt, protocol, kind, data } if self.accepts(protocol) => {
                // A repeated message is confirmed again, but reaches its protocol only once.
                let wants_receipt = *receipt != 0;
                let is_new = !wants_receipt || self.receipts.note_received(from, *receipt);
                if is_new {
                    self.call(cx, peers, ledger, Recipients::Named(protocol), |protocol, cx| {
                        cx.trace_received(from, None, kind, data);
                        protocol.on_message(cx, from, kind, data);
                    });
                }
                if wants_receipt {
                    peers.send(cx, connection, Message::Receipt { number: *receipt });
                }
            }
            Message::Receipt { number } => {
                let Some(settled) = self.receipts.on_receipt(&from, *number, cx.now) else {
                    return;
                };
                peers.note_receipt(connection, settled.result.confirmed_after.unwrap_or_default());
                self.report_delivery(cx, peers, ledger, &settled);
            }
            Message::Publish { .. } | Message::Piece { .. } => {
                let new = self.relay.on_published(cx, peers, connection, message);
                if let Some(Message::Publish { origin, nonce, topic, kind, data }) = &new {
                    self.call(cx, peers, ledger, Recipients::Named(topic), |protocol, cx| {
                        cx.trace_received(*origin, Some(*nonce), kind, data);
                        protocol.on_published(cx, *origin, kind, data);
                    });
                }
            }
            Message::AnnouncePublished { ids } => {
                self.relay.on_announced(cx, peers, connection, ids)
            }
            Message::GetPublished { ids } => self.relay.on_request(cx, peers, connection, ids),
            Message::Prune => publish::stop_pushing(peers, connection),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
