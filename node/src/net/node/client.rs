//! Sends commands and queries to a running node.

use super::errors::{MiningError, RequestError};
use super::events::{Events, subscription};
use super::message_size;
use super::publish_limiter::PublishLimiter;
use crate::capture::{Entry, Query};
use crate::chain::{Account, AccountId, Block, BlockId, Hash256, NodeId, Tip, Transaction, TxId};
use crate::net::driver::Request;
use crate::proto::{Command, Delivery, DeliveryResult, Order, State};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// A cloneable handle that sends commands and queries to a [`Node`](super::Node), without keeping
/// the node running. A `Node` dereferences to its client, so it has all of these methods too.
#[derive(Clone, Debug)]
pub struct NodeClient {
    id: NodeId,
    target: Target,
    publish_limiter: Arc<PublishLimiter>,
}

/// The destination of a [`NodeClient`]'s requests: the driver's task, or a simulation.
#[derive(Clone, Debug)]
enum Target {
    Task(mpsc::WeakUnboundedSender<Request>),
    /// The node with this index in a simulation.
    Simulation(usize, mpsc::UnboundedSender<(usize, Request)>),
}

impl NodeClient {
    pub(in crate::net) fn of_task(id: NodeId, requests: &mpsc::UnboundedSender<Request>) -> Self {
        Self { id, target: Target::Task(requests.downgrade()), publish_limiter: Arc::default() }
    }

    /// Creates a client for the node with this index in a simulation.
    pub(super) fn of_simulation(
        id: NodeId,
        index: usize,
        requests: mpsc::UnboundedSender<(usize, Request)>,
    ) -> Self {
        Self { id, target: Target::Simulation(index, requests), publish_limiter: Arc::default() }
    }

    /// Whether the node runs in a simulation; see [`SimulatedClients`](super::SimulatedClients).
    pub fn is_simulated(&self) -> bool {
        matches!(self.target, Target::Simulation(..))
    }

    /// Returns the id by which peers know the node.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Returns a stream of all events from now on.
    /// [`NodeBuilder::event_sink`](crate::NodeBuilder::event_sink) also receives those of the
    /// start.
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
    /// node keeps it until it is deep in the chain, and reports its status with
    /// [`Event::Payment`](crate::Event::Payment).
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
    ///
    /// # Errors
    /// [`RequestError::TooLong`] if the command's message is too long to be sent.
    pub async fn execute(&self, command: Command) -> Result<(), RequestError> {
        message_size::check_command(&command)?;
        self.command(command);
        // Requests are handled in order, so the answer to an empty query shows that the command is
        // done.
        self.query(|_| ()).await
    }

    /// Publishes a message to all nodes that run the protocol `topic`, without waiting. `kind` is
    /// its name within the protocol.
    ///
    /// # Errors
    /// [`RequestError::TooLong`] if the data exceeds [`MAX_DATA`](crate::wire::limits::MAX_DATA)
    /// bytes, or a name exceeds [`MAX_TEXT`](crate::wire::limits::MAX_TEXT).
    pub fn publish(
        &self,
        topic: impl Into<String>,
        kind: impl Into<String>,
        data: impl Into<Vec<u8>>,
    ) -> Result<(), RequestError> {
        let command =
            Command::Publish { topic: topic.into(), kind: kind.into(), data: data.into() };
        message_size::check_command(&command)?;
        self.try_send(Request::Command(command))
    }

    /// Sends a message to a peer, and waits until the peer confirms it or the time is up.
    ///
    /// # Errors
    /// [`RequestError::TooLong`], as for [`Self::publish`].
    pub async fn deliver(&self, delivery: Delivery) -> Result<DeliveryResult, RequestError> {
        message_size::check(&delivery.protocol, &delivery.kind, &delivery.data)?;
        self.request(|reply| Request::Deliver(Box::new(delivery), reply)).await
    }

    /// Sends a command to the node without waiting. Does nothing if the node has stopped. Use
    /// [`Self::execute`] to learn of errors.
    pub fn command(&self, command: Command) {
        self.send(Request::Command(command));
    }

    /// Sends an [`Order`] to the node's wrapper without waiting for it to be handled.
    #[doc(hidden)]
    pub fn order(&self, order: Order) {
        self.send(Request::Order(order));
    }

    /// Runs a command, and returns the id of the payment or message that it has created, if any.
    /// Doesn't wait for the store.
    #[doc(hidden)]
    pub async fn originate(&self, command: Command) -> Result<Option<Hash256>, RequestError> {
        message_size::check_command(&command)?;
        Ok(self.request(|reply| Request::Originate(command, reply)).await??)
    }

    /// Waits until peers would accept another published message with this many bytes of data. All
    /// clones of a client share that rate.
    #[doc(hidden)]
    pub async fn pace_publishing(&self, bytes: usize) {
        self.publish_limiter.wait(bytes).await;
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
        self.try_send(request(reply))?;
        // A node that has stopped drops its requests.
        replied.await.map_err(|_| RequestError::Stopped)
    }

    /// Passes a request to the node, unless the node has stopped.
    fn send(&self, request: Request) {
        let _ = self.try_send(request);
    }

    fn try_send(&self, request: Request) -> Result<(), RequestError> {
        let is_sent = match &self.target {
            Target::Task(requests) => {
                requests.upgrade().is_some_and(|requests| requests.send(request).is_ok())
            }
            Target::Simulation(index, requests) => requests.send((*index, request)).is_ok(),
        };
        if is_sent { Ok(()) } else { Err(RequestError::Stopped) }
    }
}
