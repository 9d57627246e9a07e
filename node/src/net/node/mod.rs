//! The handle to a running node.
//!
//! A [`Node`] sends commands and requests to the node's task, and stops it. [`Events`] receives
//! what happens in the node.

mod publish_pace;
mod simulated;

pub use simulated::SimulatedClients;

use super::builder::NodeBuilder;
use super::driver::Request;
use super::limits::EVENT_BUFFER;
use super::limits::SNAPSHOT_SHUTDOWN;
use super::links::LinkTable;
use super::pause_control::{PauseControl, RunMode};
use super::tap::SharedCapture;
use crate::capture::{Entry, Query};
use crate::chain::{
    Account, AccountId, Block, BlockId, ChainSpec, Hash256, NodeId, Tip, Transaction, TxId,
};
use crate::link::LinkConditions;
use crate::proto::{
    Command, Delivery, DeliveryResult, Event, EventSink, NodeEvent, Order, State, SubmitError, Time,
};
use publish_pace::PublishPace;
use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

/// How long [`Node::stop`] may take. The limits of its steps add up to less.
const STOP_TIMEOUT: Duration = SNAPSHOT_SHUTDOWN.saturating_add(Duration::from_secs(5));

/// A running node.
///
/// Create one with [`Node::builder`]. Commands and queries run in the node's task, in the order of
/// their calls.
///
/// Dropping the handle shuts the node down in the background, as long as the runtime lives. Use
/// [`Node::stop`] to wait until everything is stored.
///
/// # Example
///
/// Alice mines a block, and Bob syncs it from her:
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use rumormill_node::{ChainSpec, Node};
///
/// let alice = Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).spawn().await?;
/// let block = alice.mine_block().await?;
///
/// let bob = Node::builder(ChainSpec::lab()).bootstrap(alice.address()).spawn().await?;
/// let mut events = bob.events();
/// while bob.tip().await?.height == 0 {
///     events.next().await;
/// }
/// assert_eq!(bob.tip().await?.id, block);
///
/// bob.stop().await?;
/// alice.stop().await?;
/// # Ok(())
/// # }
/// ```
pub struct Node {
    pub(super) client: NodeClient,
    pub(super) address: Option<SocketAddr>,
    /// Keeps the driver's request channel open. The node shuts down once this is dropped.
    pub(super) _requests: mpsc::UnboundedSender<Request>,
    pub(super) pause: Arc<PauseControl>,
    pub(super) links: Arc<LinkTable>,
    pub(super) capture: Option<SharedCapture>,
    pub(super) task: JoinHandle<Result<(), StopError>>,
}

/// A cloneable handle that sends commands and queries to a [`Node`], without keeping the node
/// running. A `Node` dereferences to its client, so it has all of these methods too.
#[derive(Clone, Debug)]
pub struct NodeClient {
    id: NodeId,
    target: Target,
    publish_pace: Arc<PublishPace>,
}

/// The destination of a [`NodeClient`]'s requests: the driver's task, or a simulation.
#[derive(Clone, Debug)]
enum Target {
    Task(mpsc::WeakUnboundedSender<Request>),
    /// The node with this index in a simulation.
    Simulation(usize, mpsc::UnboundedSender<(usize, Request)>),
}

impl Deref for Node {
    type Target = NodeClient;

    fn deref(&self) -> &NodeClient {
        &self.client
    }
}

/// Why a request to a [`Node`] failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The node has stopped, or stopped before it answered.
    #[error("the node has stopped")]
    Stopped,
    /// The node rejected the transaction.
    #[error("the transaction was rejected: {0}")]
    Rejected(#[from] SubmitError),
    /// The node has accepted and relayed the transaction, but its store has just failed.
    #[error(
        "the node has sent the transaction {0}, but cannot store it, and would lose it in a \
         crash. Do not pay again: see the problems in its status"
    )]
    Unstored(TxId),
}

/// Why [`NodeClient::mine_block`] failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MiningError {
    /// The node has stopped, or stopped before it answered.
    #[error("the node has stopped")]
    Stopped,
    /// The chain doesn't use proof of work, so hashing faster can't produce a block sooner.
    #[error("only a block with proof of work can be mined on request")]
    NoProofOfWork,
    /// The next block would be too far in the future to be valid.
    #[error("the node's clock is behind the chain, so no block can follow yet: correct the clock")]
    ClockBehind,
    /// The node has mined and relayed the block, but its store fails.
    #[error(
        "the node has mined the block {0}, but cannot store it, and would lose it in a crash: see \
         the problems in its status"
    )]
    Unstored(BlockId),
}

/// The last blocks could not be stored when the node stopped. Everything that was stored before is
/// intact.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the last blocks are not stored: {0}. Everything that was stored before is intact")]
pub struct StopError(String);

impl StopError {
    /// Creates an error that says why the node's last blocks weren't stored.
    pub fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}

impl Node {
    /// Returns a builder for a node on the chain that `spec` describes.
    pub fn builder(spec: impl Into<Arc<ChainSpec>>) -> NodeBuilder {
        NodeBuilder::new(spec.into())
    }

    /// The address that the node listens on, if it listens.
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    /// Returns the captured messages of the node's connections, if the node was built with
    /// [`NodeBuilder::capture`].
    pub fn capture(&self) -> Option<&SharedCapture> {
        self.capture.as_ref()
    }

    /// Whether the node has stopped, for example after [`Command::Shutdown`].
    pub fn has_stopped(&self) -> bool {
        self.task.is_finished()
    }

    /// Sets the conditions of what this node sends to `peer`, over current and future connections.
    /// The peer's side is set at the peer.
    ///
    /// A cut link delivers nothing: messages wait in the outbox until the connection times out, and
    /// new connections fail. The transport's handshake is not delayed, because the peer is not
    /// known before it.
    pub fn set_link(&self, peer: NodeId, conditions: LinkConditions) {
        self.links.set(peer, conditions);
    }

    /// Sets the default conditions of what this node sends, for all peers that have none of their
    /// own.
    #[doc(hidden)]
    pub fn set_other_links(&self, conditions: LinkConditions) {
        self.links.set_general(conditions);
    }

    /// Pauses or resumes the node. A paused node behaves like a stopped process: its connections
    /// stay open, but it neither reads, writes nor mines, and requests wait. Peers are not
    /// penalized for the time.
    pub fn set_paused(&self, paused: bool) {
        self.pause.set(if paused { RunMode::Paused } else { RunMode::Running });
    }

    /// Makes the node misbehave: it writes one byte per second after the handshake.
    pub fn set_slow_writes(&self, on: bool) {
        self.pause.set_slow_writes(on);
    }

    /// Shuts the node down: disconnects from all peers, stores everything, and frees the port.
    /// Takes at most 5 s, or 55 s if it is still storing the snapshot that it has started from. A
    /// paused node resumes first.
    ///
    /// # Errors
    /// Fails if the last blocks could not be stored.
    pub async fn stop(mut self) -> Result<(), StopError> {
        self.set_paused(false);
        self.command(Command::Shutdown);
        self.finished().await
    }

    /// Ends the node like `kill -9`: connections are reset, and what is not stored is lost. Returns
    /// when the port is free and the store closed, which takes at most 5 s.
    pub async fn kill(mut self) {
        self.pause.set(RunMode::Killed);
        // Lost blocks are intended.
        let _ = self.finished().await;
    }

    async fn finished(&mut self) -> Result<(), StopError> {
        match tokio::time::timeout(STOP_TIMEOUT, &mut self.task).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(StopError::new("the node panicked")),
            Err(_) => {
                tracing::error!("the node did not stop in time: this is a bug");
                self.task.abort();
                Err(StopError::new("the node did not stop in time"))
            }
        }
    }
}

impl NodeClient {
    pub(super) fn of_task(id: NodeId, requests: &mpsc::UnboundedSender<Request>) -> Self {
        Self { id, target: Target::Task(requests.downgrade()), publish_pace: Arc::default() }
    }

    /// Whether the node runs in a simulation; see [`SimulatedClients`].
    pub fn is_simulated(&self) -> bool {
        matches!(self.target, Target::Simulation(..))
    }

    /// Returns the id by which peers know the node.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Returns a stream of all events from now on. [`NodeBuilder::event_sink`] also receives those
    /// of the start.
    pub fn events(&self) -> Events {
        let (subscriber, events) = subscription();
        self.send(Request::Subscribe(subscriber));
        events
    }

    /// Returns the node ids of all peers, in order.
    pub async fn peers(&self) -> Result<Vec<NodeId>, RequestError> {
        self.query(State::ready_peers).await
    }

    /// Returns the last block of the main chain.
    pub async fn tip(&self) -> Result<Tip, RequestError> {
        self.query(|state| state.ledger().tip()).await
    }

    /// Returns a block, from memory or the store. `None` if the node does not have it.
    pub async fn block(&self, id: BlockId) -> Result<Option<Arc<Block>>, RequestError> {
        self.request(|reply| Request::Block(id, reply)).await
    }

    /// Returns captured messages, or `None` if the node captures none.
    pub async fn captured(&self, query: Query) -> Result<Option<Vec<Entry>>, RequestError> {
        self.request(|reply| Request::Captured(query, reply)).await
    }

    /// Adds a block of any branch to the chain, after its parent. The node validates and relays it.
    pub fn add_block(&self, block: Arc<Block>) {
        self.send(Request::AddBlock(block));
    }

    /// Mines a block as fast as possible, whether the node mines or not. Returns its id once it is
    /// on the main chain and in the store.
    ///
    /// Each call gets a block of its own, whose transactions are selected after the call. See also
    /// [`Command::MineBlock`].
    ///
    /// # Errors
    /// [`MiningError`] lists the reasons.
    pub async fn mine_block(&self) -> Result<BlockId, MiningError> {
        self.request(Request::MineBlock).await.unwrap_or(Err(MiningError::Stopped))
    }

    /// Waits until the store has the chain as it is now. Returns false if the store fails.
    pub async fn confirm_stored(&self) -> Result<bool, RequestError> {
        self.request(Request::ConfirmStored).await
    }

    /// Returns an account's balance and nonce at the tip. Both are zero for an unknown account.
    pub async fn account(&self, id: AccountId) -> Result<Account, RequestError> {
        self.query(move |state| state.ledger().state().get(&id).unwrap_or_default()).await
    }

    /// Returns all transactions in the mempool.
    pub async fn mempool(&self) -> Result<Vec<Transaction>, RequestError> {
        self.query(|state| state.mempool().transactions().copied().collect()).await
    }

    /// Submits a signed transaction, and waits until it is in the mempool and in the store. The
    /// node keeps it until it is deep in the chain, and reports its status with [`Event::Payment`].
    ///
    /// # Errors
    /// [`RequestError::Rejected`] contains the reason why the node did not accept it.
    pub async fn submit(&self, transaction: Transaction) -> Result<TxId, RequestError> {
        let id = transaction.id();
        self.request(|reply| {
            Request::Submit(Command::Submit(Box::new(transaction)), Some(id), reply)
        })
        .await?
    }

    /// Pays `amount` from the node's own account. `fee` goes to the miner.
    ///
    /// # Errors
    /// [`RequestError::Rejected`] contains the reason why the node did not accept the transaction.
    pub async fn transfer(
        &self,
        to: AccountId,
        amount: u64,
        fee: u64,
    ) -> Result<TxId, RequestError> {
        self.request(|reply| Request::Submit(Command::Transfer { to, amount, fee }, None, reply))
            .await?
    }

    /// Replaces the waiting transfer of the node's own account that has this nonce.
    ///
    /// # Errors
    /// [`RequestError::Rejected`] contains the reason why the node did not accept the transaction.
    pub async fn replace_transfer(
        &self,
        to: AccountId,
        amount: u64,
        fee: u64,
        nonce: u64,
    ) -> Result<TxId, RequestError> {
        self.request(|reply| {
            Request::Submit(Command::ReplaceTransfer { to, amount, fee, nonce }, None, reply)
        })
        .await?
    }

    /// Connects to a node, and reconnects when the connection is lost.
    /// [`Event::NewPeer`](crate::proto::Event::NewPeer) reports success.
    pub async fn connect(&self, address: SocketAddr) -> Result<(), RequestError> {
        self.execute(Command::Connect(address)).await
    }

    /// Disconnects a peer and rejects its connections. Without a duration, the ban lasts as long as
    /// an automatic one.
    pub async fn ban(&self, peer: NodeId, duration: Option<Duration>) -> Result<(), RequestError> {
        self.execute(Command::Ban { peer, time: duration }).await
    }

    /// Ends the ban of a peer.
    pub async fn unban(&self, peer: NodeId) -> Result<(), RequestError> {
        self.execute(Command::Unban(peer)).await
    }

    /// Closes every connection with a peer. It may connect again.
    pub async fn disconnect(&self, peer: NodeId) -> Result<(), RequestError> {
        self.execute(Command::Disconnect(peer)).await
    }

    /// Runs a command, and waits until the node has handled it.
    pub async fn execute(&self, command: Command) -> Result<(), RequestError> {
        self.command(command);
        // Requests are handled in order.
        self.query(|_| ()).await
    }

    /// Publishes a message to all nodes that run the protocol `topic`. `kind` is its name within
    /// the protocol. The data can have [`MAX_DATA`](crate::wire::limits::MAX_DATA) bytes; longer
    /// messages are not sent, and the node warns.
    pub fn publish(
        &self,
        topic: impl Into<String>,
        kind: impl Into<String>,
        data: impl Into<Vec<u8>>,
    ) {
        self.command(Command::Publish {
            topic: topic.into(),
            kind: kind.into(),
            data: data.into(),
        });
    }

    /// Sends a message to a peer, and waits until the peer confirms it or the time is up.
    pub async fn deliver(&self, delivery: Delivery) -> Result<DeliveryResult, RequestError> {
        self.request(|reply| Request::Deliver(Box::new(delivery), reply)).await
    }

    /// Sends a command to the node without waiting. Does nothing if the node has stopped.
    pub fn command(&self, command: Command) {
        self.send(Request::Command(command));
    }

    /// Sends an [`Order`] to the node without waiting for it to be handled.
    #[doc(hidden)]
    pub fn order(&self, order: Order) {
        self.send(Request::Order(order));
    }

    /// Runs a command, and returns the id of the payment or message that it has created, if any.
    /// Doesn't wait for the store.
    #[doc(hidden)]
    pub async fn originate(&self, command: Command) -> Result<Option<Hash256>, RequestError> {
        Ok(self.request(|reply| Request::Originate(command, reply)).await??)
    }

    /// Waits until peers would accept another published message with this many bytes of data. All
    /// clones of a client share that rate.
    #[doc(hidden)]
    pub async fn pace_publishing(&self, bytes: usize) {
        self.publish_pace.wait(bytes).await;
    }

    /// Runs a function on the node's state. The node waits for it, so it should be fast.
    pub async fn query<T: Send + 'static>(
        &self,
        query: impl FnOnce(&State) -> T + Send + 'static,
    ) -> Result<T, RequestError> {
        self.request(|reply| {
            Request::Query(Box::new(move |state| {
                // The caller may have given up.
                let _ = reply.send(query(state));
            }))
        })
        .await
    }

    async fn request<T>(
        &self,
        request: impl FnOnce(oneshot::Sender<T>) -> Request,
    ) -> Result<T, RequestError> {
        let (reply, replied) = oneshot::channel();
        self.send(request(reply));
        // A node that has stopped drops its requests.
        replied.await.map_err(|_| RequestError::Stopped)
    }

    fn send(&self, request: Request) {
        // Fails if the node has stopped.
        match &self.target {
            Target::Task(requests) => {
                if let Some(requests) = requests.upgrade() {
                    drop(requests.send(request));
                }
            }
            Target::Simulation(index, requests) => drop(requests.send((*index, request))),
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // The driver shuts down once all senders of requests are gone, but not while it is paused.
        self.set_paused(false);
    }
}

/// The events of a node, from the call of [`NodeClient::events`](super::NodeClient::events) on.
///
/// The node does not wait for slow readers. A stream buffers [`EVENT_BUFFER`] events; while its
/// buffer is full, new events are dropped and [`Events::missed`] counts them.
#[derive(Debug)]
pub struct Events {
    buffer: mpsc::Receiver<Event>,
    missed: Arc<AtomicU64>,
}

impl Events {
    /// Waits for the next event. Returns `None` after the node has stopped.
    ///
    /// This method is cancel safe: no event is lost if another branch of a `select!` completes
    /// first.
    pub async fn next(&mut self) -> Option<Event> {
        self.buffer.recv().await
    }

    /// Returns how many events were dropped because this reader was too slow.
    pub fn missed(&self) -> u64 {
        self.missed.load(Ordering::Relaxed)
    }
}

/// The driver's end of an [`Events`] stream.
pub(super) struct Subscriber {
    buffer: mpsc::Sender<Event>,
    missed: Arc<AtomicU64>,
}

fn subscription() -> (Subscriber, Events) {
    let (sender, receiver) = mpsc::channel(EVENT_BUFFER);
    let missed = Arc::<AtomicU64>::default();
    (
        Subscriber { buffer: sender, missed: Arc::clone(&missed) },
        Events { buffer: receiver, missed },
    )
}

/// Passes events to the event sink and the subscribers.
pub(super) struct EventPublisher {
    sink: Option<(u32, EventSink)>,
    pub subscribers: Vec<Subscriber>,
}

impl EventPublisher {
    pub(super) fn new(sink: Option<(u32, EventSink)>) -> Self {
        Self { sink, subscribers: Vec::new() }
    }

    pub(super) fn publish(&mut self, at: Time, event: Event) {
        self.subscribers.retain(|subscriber| match subscriber.buffer.try_send(event.clone()) {
            Ok(()) => true,
            Err(TrySendError::Full(_)) => {
                subscriber.missed.fetch_add(1, Ordering::Relaxed);
                true
            }
            Err(TrySendError::Closed(_)) => false,
        });
        if let Some((node, sink)) = &self.sink {
            sink(NodeEvent { at, node: *node, event });
        }
    }
}

#[cfg(test)]
mod tests;
