//! Custom protocols: state machines of users. They run over sockets and in the simulation.
//!
//! A protocol sends messages to one peer, or publishes them to all nodes. `publish` relays those,
//! `own_rumors` keeps the user's rumors for peers that are away, and `receipts` repeats a message
//! to a peer until it is confirmed. `chain` shows the chain to protocols, `situation` their cluster
//! and parameters, `stable` keeps their data through restarts, `observation` has what they tell
//! observers, `rumors` lets observers follow what they spread by themselves, and `trace` reports
//! their messages to those observers.

mod chain;
mod observation;
mod own_rumors;
mod publish;
mod receipts;
mod rumors;
mod situation;
mod stable;
mod trace;

pub use chain::ChainReorg;
pub(super) use own_rumors::Reader;
#[cfg(test)]
pub(super) use publish::publication_id;
pub use receipts::{Delivery, DeliveryResult};
pub use situation::Situation;
pub use stable::StorageError;
pub use trace::{MessageCause, MessageContent, MessageLoss, MessageStep};

use super::context::Context;
use super::feed::Stage;
use super::gossip::{Deliveries, Gossip};
use super::limits::{HELD_MESSAGES, OWN_MESSAGE_DELAY};
use super::peers::Peers;
use super::timers::Timer;
use super::{
    BehaviorWrapper, Command, ConnectionId, Event, HostPeer, Output, ProtocolValue, Refusal, State,
    Time,
};
use crate::chain::{BlockId, Ledger, NodeId, PaymentStatus, Transfer, TxId};
use crate::util::RecentIds;
use crate::wire::limits::MAX_TEXT;
use crate::wire::{Message, MessageKind};
use bytes::Bytes;
use publish::PublishRelay;
use rand::Rng;
use receipts::{Receipts, Settled, Waiter};
use stable::StableStorage;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use trace::Tracer;

/// A custom protocol: your own state machine, which runs inside a node and talks to its peers.
///
/// The node calls the methods one at a time, and waits for them, so they must be fast. A protocol
/// that uses only the time and the randomness of its context behaves the same in every simulation
/// with the same seed.
///
/// A peer that runs no protocol with the same name ignores this one's messages.
///
/// # Example
///
/// Two simulated nodes greet each other. To run the same protocol over TCP, pass it to
/// `NodeBuilder::protocol`.
///
/// ```
/// use rumormill_node::proto::ProtocolFactories;
/// use rumormill_node::store::MemoryStore;
/// use rumormill_node::{ChainSpec, Config, KeyPair, NodeId, Protocol, ProtocolContext, Simulation};
/// use std::sync::mpsc;
/// use std::time::Duration;
///
/// struct Greeter {
///     heard: mpsc::Sender<Vec<u8>>,
/// }
///
/// impl Protocol for Greeter {
///     fn name(&self) -> &'static str {
///         "greeter"
///     }
///
///     fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
///         cx.send(peer, "greeting", "hello");
///     }
///
///     fn on_message(&mut self, _: &mut ProtocolContext<'_>, _: NodeId, _: &str, data: &[u8]) {
///         self.heard.send(data.to_vec()).unwrap();
///     }
/// }
///
/// let (heard, greetings) = mpsc::channel();
/// let protocols = ProtocolFactories::default().with(move || Greeter { heard: heard.clone() });
///
/// let mut simulation = Simulation::new(ChainSpec::lab().into(), 1);
/// for (key, bootstrap) in [(1, vec![]), (2, vec![Simulation::address(0)])] {
///     let config = Config { bootstrap, ..Config::default() };
///     let keys = KeyPair::from_seed([key; 32]);
///     let node = simulation.add_stopped(config, keys, Box::new(MemoryStore::new()));
///     simulation.set_behavior(node, protocols.behavior(None));
///     simulation.restart(node)?;
/// }
/// simulation.run_for(Duration::from_secs(1));
///
/// assert_eq!(greetings.try_iter().collect::<Vec<_>>(), [b"hello", b"hello"]);
/// # Ok::<(), rumormill_node::store::StoreError>(())
/// ```
#[allow(unused_variables, reason = "the default methods do nothing")]
pub trait Protocol: Send {
    /// Returns the name of the protocol, at most 256 bytes long. The protocol only receives
    /// messages that were sent under this name.
    fn name(&self) -> &'static str;

    /// Called when the node starts, before it has any peers.
    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {}

    /// Called when the node has a new peer.
    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {}

    /// Called when a peer has disconnected.
    fn on_peer_disconnected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {}

    /// Called when a peer, or this node itself, has sent the protocol a message; see
    /// [`ProtocolContext::send`] and [`ProtocolContext::send_datagram`].
    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {}

    /// Called when a published message arrives; see [`ProtocolContext::publish`]. Each message
    /// arrives once, unless someone repeats it minutes later. Its origin is not authenticated.
    fn on_published(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        origin: NodeId,
        kind: &str,
        data: &[u8],
    ) {
    }

    /// Called with the outcome of [`ProtocolContext::deliver`] for the message with this number. If
    /// `is_delivered` is false, no receipt arrived within 9 s, but the peer may still have received
    /// the message.
    fn on_delivery(&mut self, cx: &mut ProtocolContext<'_>, number: u64, is_delivered: bool) {}

    /// Called when a timer fires; see [`ProtocolContext::set_timer`].
    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, timer: u64) {}

    /// Called when the main chain has a new tip, which can be several blocks above the previous
    /// one.
    fn on_tip(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {}

    /// Called when the main chain has switched to another branch. [`Protocol::on_tip`] follows.
    fn on_reorg(&mut self, cx: &mut ProtocolContext<'_>, reorg: ChainReorg) {}

    /// Called when a payment from or to this node's account has a new status.
    fn on_payment(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        id: TxId,
        transfer: &Transfer,
        status: &PaymentStatus,
    ) {
    }

    /// Called when a block has become final and that is stored on disk; see
    /// [`ProtocolContext::finalize`]. After a restart, it is called with the stored final block.
    fn on_final(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {}

    /// Called when the node has built the block that [`ProtocolContext::request_block`] asked for.
    /// The block need not be on the main chain.
    fn on_block_built(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {}

    /// Called when the node has refused the protocol's request to finalize a block, to build on it,
    /// or to fetch it.
    fn on_refused(&mut self, cx: &mut ProtocolContext<'_>, refusal: Refusal) {}

    /// Called when the node has validated the block that [`ProtocolContext::fetch_block`] asked
    /// for. The block need not be on the main chain.
    fn on_block_fetched(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {}

    /// Returns the name that the dashboard shows in place of the number of a timer that is about to
    /// fire.
    fn timer_name(&self, timer: u64) -> Option<&str> {
        None
    }
}

/// Creates the protocols of a node each time it starts.
#[derive(Clone, Default)]
pub struct ProtocolFactories {
    list: Vec<Arc<dyn Fn() -> Box<dyn Protocol> + Send + Sync>>,
    /// How many protocols at the start of the list have their messages traced.
    traced: usize,
}

impl ProtocolFactories {
    /// Adds a protocol, which `create` makes anew each time a node starts.
    #[must_use]
    pub fn with<P: Protocol + 'static>(
        mut self,
        create: impl Fn() -> P + Send + Sync + 'static,
    ) -> Self {
        self.list.push(Arc::new(move || Box::new(create())));
        self
    }

    /// Makes nodes report each message of the protocols added so far as an
    /// [`Event::ProtocolMessage`](crate::Event::ProtocolMessage). Tracing takes time, but doesn't
    /// change what the protocols do.
    #[must_use]
    pub fn traced(self) -> Self {
        Self { traced: self.list.len(), ..self }
    }

    /// Whether there are no protocols.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns a wrapper that adds the protocols to a new node, and then applies `behavior`, if
    /// there is one.
    pub fn behavior(&self, behavior: Option<BehaviorWrapper>) -> Option<BehaviorWrapper> {
        if self.is_empty() {
            return behavior;
        }
        let factories = self.clone();
        Some(Arc::new(move |mut state: State| {
            for (index, create) in factories.list.iter().enumerate() {
                state.add_traced_protocol(create(), index < factories.traced);
            }
            match &behavior {
                Some(wrap) => wrap(state),
                None => Box::new(state),
            }
        }))
    }
}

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

    /// Sends a message to a peer, or to this node itself. `kind` names it on the dashboard. Returns
    /// false if the peer is not connected, or if the data is longer than
    /// [`MAX_DATA`](crate::wire::limits::MAX_DATA).
    ///
    /// While the connection lasts, these messages arrive once and in order. A bad link delays them.
    /// If the link is so slow that its [`Outbox`](crate::proto::Outbox) overflows, the oldest are
    /// lost; [`Self::deliver`] notices that.
    pub fn send(&mut self, to: NodeId, kind: &str, data: impl Into<Bytes>) -> bool {
        self.send_with(to, kind, data.into(), false)
    }

    /// Sends an unreliable message to a peer. Unlike with [`Self::send`], the link's
    /// [conditions](crate::LinkConditions) can lose, duplicate or reorder it, and a cut link drops
    /// it.
    pub fn send_datagram(&mut self, to: NodeId, kind: &str, data: impl Into<Bytes>) -> bool {
        self.send_with(to, kind, data.into(), true)
    }

    fn send_with(&mut self, to: NodeId, kind: &str, data: Bytes, is_datagram: bool) -> bool {
        if !publish::fits(kind, &data) {
            return false;
        }
        if to == self.cx.id && self.own_messages.len() < HELD_MESSAGES {
            if self.own_messages.is_empty() {
                self.cx.set_timer(OWN_MESSAGE_DELAY, Timer::OwnMessages);
            }
            self.own_messages.push((self.index, kind.to_owned(), data));
            return true;
        }
        let traced = self.trace_sent(to, kind, &data);
        let Some(connection) = self.relay.connection(self.peers, &to) else {
            traced.into_iter().for_each(|number| {
                self.cx.event(MessageStep::Lost { number, reason: MessageLoss::NoPeer }.into())
            });
            return false;
        };
        let (protocol, kind, first) =
            (self.protocol.to_owned(), kind.to_owned(), self.cx.out.len());
        // A datagram is counted like any other message.
        self.peers.send(self.cx, connection, Message::Custom { receipt: 0, protocol, kind, data });
        for output in self.cx.out[first..].iter_mut().filter(|_| is_datagram) {
            if let Output::Send { message, .. } = output {
                *output =
                    Output::SendDatagram { to: connection, message: Arc::clone(message), traced };
            }
        }
        true
    }

    /// Sends a message to a peer and asks for a receipt. Without one, the message is sent again
    /// after 3 s, up to three times in total, even over a new connection. The peer's protocol gets
    /// it at most once.
    ///
    /// Returns the message's number for [`Protocol::on_delivery`], or `None` if the data is too
    /// long or 1,024 messages are already waiting for receipts.
    pub fn deliver(&mut self, to: NodeId, kind: &str, data: impl Into<Bytes>) -> Option<u64> {
        let data = Some(data.into())
            .filter(|data| publish::fits(kind, data) && self.receipts.have_room())?;
        self.trace_sent(to, kind, &data);
        let delivery = Delivery::new(to, self.protocol, kind, data);
        Some(self.receipts.send(
            self.cx,
            self.peers,
            self.relay,
            Waiter::Protocol(self.index),
            delivery,
        ))
    }

    /// Sends a message to all other nodes that run this protocol. Nodes that do not run it pass it
    /// on. Returns false if the data is longer than [`MAX_DATA`](crate::wire::limits::MAX_DATA).
    pub fn publish(&mut self, kind: &str, data: impl Into<Bytes>) -> bool {
        let data = data.into();
        let Some(nonce) = publish::nonce(self.cx, self.protocol, kind, &data) else { return false };
        self.trace_numbered(nonce, None, kind, &data);
        self.relay.publish(
            self.cx,
            self.peers,
            nonce,
            (self.protocol.to_owned(), kind.to_owned()),
            data,
        );
        true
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
        self.traced.extend(is_traced.then_some(self.list.len()));
        self.list.push(protocol);
    }

    /// Invokes the callback `method` on each protocol for which `matches` returns true.
    fn call(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        matches: impl Fn(usize, &dyn Protocol) -> bool,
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
            if matches(index, protocol.as_ref()) {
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
        self.call(cx, peers, ledger, |_, _| true, |protocol, cx| protocol.on_start(cx));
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
        self.relay.offer_rumors(cx, peers, connection, reader);
        self.call(
            cx,
            peers,
            ledger,
            |_, _| true,
            |protocol, cx| protocol.on_peer_connected(cx, reader.id),
        );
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
            self.call(
                cx,
                peers,
                ledger,
                |_, _| true,
                |protocol, cx| protocol.on_peer_disconnected(cx, id),
            );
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
        self.call(
            cx,
            peers,
            ledger,
            |other, _| other == index,
            |protocol, cx| {
                cx.trace_timer(protocol, timer);
                protocol.on_timer(cx, timer);
            },
        );
        // A repeated rumor that is reported here would otherwise be blamed on the next message.
        cx.metrics.assign_drops_to(MessageKind::Custom);
    }

    pub(super) fn deliver_own_messages(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
    ) {
        for (index, kind, data) in std::mem::take(&mut self.own_messages) {
            let (id, is_receiver) = (cx.id, |other, _: &dyn Protocol| other == index);
            self.call(cx, peers, ledger, is_receiver, |protocol, cx| {
                protocol.on_message(cx.trace_received(id, None, &kind, &data), id, &kind, &data);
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
                self.call(
                    cx,
                    peers,
                    ledger,
                    |other, _| other == index,
                    |protocol, cx| protocol.on_delivery(cx, number, is_delivered),
                );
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

    pub(super) fn announce_late(&mut self, cx: &mut Context, peers: &mut Peers, stage: Stage) {
        self.relay.announce_late(cx, peers, stage);
    }

    /// Sends the queued published messages that gossip has chosen.
    pub(super) fn deliver_published(
        &self,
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
                if *receipt == 0 || self.receipts.is_new(from, *receipt) {
                    let is_receiver = |_, other: &dyn Protocol| other.name() == protocol;
                    self.call(cx, peers, ledger, is_receiver, |protocol, cx| {
                        protocol.on_message(
                            cx.trace_received(from, None, kind, data),
                            from,
                            kind,
                            data,
                        );
                    });
                }
                if *receipt != 0 {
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
            Message::Publish { origin, nonce, topic, kind, data }
                if self.relay.on_published(cx, peers, connection, message) =>
            {
                let is_receiver = |_, other: &dyn Protocol| other.name() == topic;
                self.call(cx, peers, ledger, is_receiver, |protocol, cx| {
                    protocol.on_published(
                        cx.trace_received(*origin, Some(*nonce), kind, data),
                        *origin,
                        kind,
                        data,
                    );
                });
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
