//! The trait that a custom protocol implements, and the factories that add protocols to nodes.

use super::{ChainReorg, ProtocolContext};
use crate::chain::{BlockId, NodeId, PaymentStatus, Transfer, TxId};
use crate::proto::{BehaviorWrapper, DecisionRefusal, State};
use std::sync::Arc;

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
    fn on_refused(&mut self, cx: &mut ProtocolContext<'_>, refusal: DecisionRefusal) {}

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
