//! Inputs and outputs of the state machine.

use super::{
    ConnectionId, Counters, DialError, Direction, DisconnectReason, Event, HostPeer, Mining,
    SubmitError, Time,
};
use crate::chain::{
    AccountId, Block, BlockId, Hash256, MiningJob, NodeId, Transaction, TransactionError, Transfer,
    ValidationJob, ValidationResult,
};
use crate::store::{Batch, SavedAddresses};
use crate::wire::{Message, Priority, WireError};
use std::any::Any;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// How a driver closes a connection, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CloseReason {
    /// Closes the connection after sending the queued messages, within a second.
    Graceful(DisconnectReason),
    /// Closes the connection immediately, without sending the queued messages.
    Abrupt(DisconnectReason),
}

/// A command of the user or of a program.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub enum Command {
    /// Signs a transfer with the node's key and the next free nonce, and submits it. The node keeps
    /// it until it is deep in the chain, and reports its status with [`Event::Payment`].
    Transfer {
        /// The receiving account.
        to: AccountId,
        /// The amount to transfer, in the smallest unit.
        amount: u64,
        /// The miner's fee.
        fee: u64,
    },
    /// Signs and submits a transfer as generated traffic. Unlike with [`Command::Transfer`], the
    /// node doesn't write it to its store, so a kill loses it.
    SampleTransfer {
        /// The receiving account.
        to: AccountId,
        /// The amount to transfer, in the smallest unit.
        amount: u64,
        /// The miner's fee.
        fee: u64,
    },
    /// Signs the transfers of [`Command::SampleTransfer`] again after a restart, lowest nonce
    /// first. They don't count as new submissions, and any whose nonce is taken are ignored.
    RestoreSampleTransfers(Vec<Transfer>),
    /// [`Command::Transfer`] with a given nonce, to replace the waiting transfer that has it.
    ReplaceTransfer {
        /// The receiving account.
        to: AccountId,
        /// The amount to transfer, in the smallest unit.
        amount: u64,
        /// The miner's fee. See
        /// [`Mempool::replacement_fee`](crate::chain::Mempool::replacement_fee).
        fee: u64,
        /// The nonce of the transfer to replace.
        nonce: u64,
    },
    /// Submits a signed transaction, which the node keeps like one of [`Command::Transfer`].
    Submit(Box<Transaction>),
    /// Publishes a message to all nodes that run a protocol.
    Publish {
        /// The name of the custom protocol to publish the message for.
        topic: String,
        /// The name of the message within the protocol.
        kind: String,
        /// The message's payload, of at most [`MAX_DATA`](crate::wire::limits::MAX_DATA) bytes.
        data: Vec<u8>,
    },
    /// Sends a message of a protocol to a connected peer.
    Send {
        /// The peer to send the message to.
        to: NodeId,
        /// The name of the custom protocol that the message belongs to.
        protocol: String,
        /// The name of the message within the protocol.
        kind: String,
        /// The message's payload, of at most [`MAX_DATA`](crate::wire::limits::MAX_DATA) bytes.
        data: Vec<u8>,
    },
    /// Starts mining at this speed, or stops it.
    Mine(Option<Mining>),
    /// Mines one block as fast as possible, whether the node mines or not.
    /// [`State::blocks_at_once`](super::State::blocks_at_once) says how many can follow each other
    /// without raising the difficulty.
    MineBlock,
    /// Stops or continues the requests for headers and blocks. Blocks that peers send without a
    /// request are still accepted.
    PauseSync(bool),
    /// Looks a node up by its id. What is found goes into the address book; see
    /// [`super::State::looked_up`].
    LookUp(NodeId),
    /// Dials an address, and dials it again whenever the connection is lost.
    Connect(SocketAddr),
    /// Keeps the node connected to a host name, whose addresses can change: it resolves the name
    /// whenever it isn't connected, and dials all of its addresses.
    ConnectHost(HostPeer),
    /// Pins a node id to an address, so that no other node is accepted there. It replaces any
    /// earlier pin.
    Pin(SocketAddr, NodeId),
    /// Restricts the node's peers to the given nodes, which it dials where they listen, and to
    /// those at bootstrap addresses. `None` allows any node.
    Neighbors(Option<BTreeMap<NodeId, Option<SocketAddr>>>),
    /// Ignores new blocks and transactions from the given peers, replacing the previous set. The
    /// node still sends its own to them.
    Ignore(BTreeSet<NodeId>),
    /// Closes every connection with a peer. It may connect again.
    Disconnect(NodeId),
    /// Bans a peer.
    Ban {
        /// The peer to ban.
        peer: NodeId,
        /// The duration of the ban, or `None` for that of the next automatic ban.
        time: Option<Duration>,
    },
    /// Ends a peer's ban.
    Unban(NodeId),
    /// Bans an IP address, or the /64 of an IPv6 address (see `host`).
    BanAddress {
        /// The IP address to ban.
        address: IpAddr,
        /// The duration of the ban, or `None` for that of the next automatic ban.
        time: Option<Duration>,
    },
    /// Ends an IP address's ban.
    UnbanAddress(IpAddr),
    /// Shifts the node's clock. This changes header times, their checks and what is sent to peers,
    /// but no intervals.
    SkewClock {
        /// The clock offset in milliseconds: positive is forward, and negative is back.
        millis: i64,
    },
    /// Reports that a component of the program outside the state machine is failing, or with `None`
    /// that it works again. See [`Failure`](super::Failure).
    Report {
        /// The name of the component whose state is reported.
        part: Cow<'static, str>,
        /// The component's error message, or `None` if it works again.
        error: Option<String>,
    },
    /// Reports counters as events. This has no effect on what the node does.
    Read(Counters),
    /// Begins an attempt to spend coins twice. The state machine is honest and only warns: the
    /// attack is a [`NodeBehavior`](super::NodeBehavior) around the nodes of a cluster.
    DoubleSpend(DoubleSpend),
    /// Disconnects from all peers and stops. [`Event::Stopped`] is the last event.
    Shutdown,
    /// Removes an address from the address book, also one that was given, together with a host name
    /// that has led to it. A connection with it stays open.
    Forget(SocketAddr),
    /// Removes a host name and all of its addresses from the address book. The node id doesn't
    /// matter.
    ForgetHost(HostPeer),
    /// Makes a block and its ancestors final; see
    /// [`ProtocolContext::finalize`](super::ProtocolContext::finalize).
    Finalize(BlockId),
    /// Asks the node to build a block; see
    /// [`ProtocolContext::request_block`](super::ProtocolContext::request_block).
    RequestBlock(Option<BlockId>),
    /// Downloads and validates a block; see
    /// [`ProtocolContext::fetch_block`](super::ProtocolContext::fetch_block).
    FetchBlock(BlockId),
    /// Sends a message to a peer, and again until the peer confirms it. The peer gets it at most
    /// once.
    Deliver {
        /// An id chosen by the caller, which [`Event::Delivery`] repeats together with the result.
        request: u64,
        /// The message to deliver, with its recipient.
        delivery: Box<super::Delivery>,
    },
    /// Forgets a peer's penalties, and lifts any ban that they have led to. A ban by the user
    /// stays. [`Event::Pardoned`] follows.
    Pardon(NodeId),
    /// Goes offline (`true`), leaving all peers and neither dialing nor accepting any, or comes
    /// back (`false`). Unlike a cut link, this leaves no timeouts or backoffs to wait for.
    Offline(bool),
}

/// An instruction for whichever [wrapper](super::BehaviorWrapper) of the node recognizes the type
/// of its content. Unlike a [`Command`], it can't be serialized.
#[derive(Debug)]
pub struct Order(pub Box<dyn Any + Send>);

/// The parameters of an attempt to spend coins twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct DoubleSpend {
    /// The account of the double spend's victim, which receives the first payment.
    pub victim: AccountId,
    /// The amount to spend twice, in the smallest unit.
    pub amount: u64,
    /// The confirmations that the victim waits for.
    pub confirmations: u64,
    /// How long the attacker waits after the victim's last confirmation.
    pub wait: Duration,
    /// The attacker gives up when its branch is this many blocks shorter than the public one.
    pub give_up: u64,
}

/// Which inbound connections the listener accepts, decided before any cryptography. Until the first
/// [`Output::Admit`] it accepts all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Admission {
    /// Whether no inbound slot is free and no peer can be evicted. The listener then sends a
    /// refusal and closes new connections.
    pub full: bool,
    /// Banned addresses in the form of `host`, sorted. The listener closes their
    /// connections without an answer.
    pub banned: Arc<[IpAddr]>,
    /// Limit of connections from one address (`host`), pending ones included;
    /// `None`: no limit.
    pub per_ip: Option<usize>,
}

/// An input of the state machine.
pub enum Input {
    /// A connection is established and encrypted.
    Connected {
        /// The id of the new connection.
        connection: ConnectionId,
        /// The address of the remote end of the connection.
        address: SocketAddr,
        /// Which side dialed the connection.
        direction: Direction,
        /// The remote node id, authenticated.
        peer: NodeId,
    },
    /// A message arrived.
    Received {
        /// The connection on which the message arrived.
        connection: ConnectionId,
        /// The received message.
        message: Arc<Message>,
        /// The size of the message's frame in bytes.
        bytes: usize,
    },
    /// A part of a long message arrived, but not the last.
    ReceivedChunk {
        /// The connection on which the chunk arrived.
        connection: ConnectionId,
    },
    /// The driver sent a [shorter](super::shortened) message in place of the one that the node
    /// asked for, because the peer's send queue was long.
    Shortened {
        /// The connection on which the shorter message was sent.
        connection: ConnectionId,
        /// The original message, which was replaced by a shorter one.
        message: Arc<Message>,
    },
    /// A frame arrived that is not a message. The driver reads no more from this connection.
    Malformed {
        /// The connection on which the malformed frame arrived.
        connection: ConnectionId,
        /// What is wrong with the frame.
        error: WireError,
    },
    /// A message of unknown type arrived and was skipped.
    Unknown {
        /// The connection on which the unknown message arrived.
        connection: ConnectionId,
        /// The type code of the unknown message.
        code: u8,
        /// The size of the message's frame in bytes.
        bytes: usize,
    },
    /// A connection ended. Comes exactly once for each `Connected`, even after [`Output::Close`].
    Disconnected {
        /// The connection that ended.
        connection: ConnectionId,
        /// Why the connection ended.
        reason: DisconnectReason,
    },
    /// A dial failed.
    DialFailed {
        /// The address that couldn't be reached.
        address: SocketAddr,
        /// Why the dial failed.
        error: DialError,
    },
    /// The result of the DNS lookup that [`Output::Resolve`] requested.
    Resolved {
        /// The host name that was looked up.
        name: String,
        /// The IP addresses that the name resolved to, or an error message.
        addresses: Result<Vec<IpAddr>, String>,
    },
    /// A gateway forwards a port to this node.
    Mapped {
        /// The external address that the gateway forwards to this node.
        address: SocketAddr,
    },
    /// The gateway no longer forwards the port.
    Unmapped,
    /// No gateway forwards a port, with an error message. The driver tries again.
    MappingFailed(String),
    /// The result of saving the address book for [`Output::SaveAddresses`], with an error message
    /// if it failed.
    AddressesSaved(Result<(), String>),
    /// The time of [`super::NodeBehavior::next_deadline`] has come.
    Deadline,
    /// A command of the user or of a program.
    Command(Command),
    /// An order for a wrapper of the node. The state machine itself ignores it.
    Order(Order),
    /// The verdict on a block that [`Output::Validate`] submitted for validation.
    Validated(Arc<ValidationResult>),
    /// The results of the signature checks that [`Output::CheckTransactions`] requested.
    TransactionsChecked {
        /// The id of the request for signature checks that this answers.
        request: u64,
        /// The transactions in the request's order, each with the result of its check.
        results: Vec<(Transaction, Result<(), TransactionError>)>,
    },
    /// The miner found a block.
    Mined(Arc<Block>),
    /// A user or a program submits a block, on any branch.
    Submitted(Arc<Block>),
    /// The blocks that [`Output::Load`] requested from the store.
    Loaded {
        /// The id of the request to load blocks that this answers.
        request: u64,
        /// The blocks in the request's order; `None` for one that is not in the store.
        blocks: Vec<(BlockId, Option<Arc<Block>>)>,
    },
    /// The listed blocks have been written to the store.
    Stored(Vec<BlockId>),
    /// The store could not write blocks, with an error message. The node continues in memory and
    /// warns.
    StoreFailed(String),
    /// The store could not read a block, with an error message. It comes before the `Loaded` that
    /// holds `None` for the block, which the node reads again later.
    ReadFailed(String),
    /// The driver knows that it will find the block of the last [`Output::Mine`] at this time, as a
    /// simulation does. From then on, the node selects transactions only shortly before such a
    /// time.
    BlockDue(Time),
    /// The local address from which this machine dialed a connection. This input may follow
    /// `Connected`. If the peer sees a different address, there is a router in between.
    LocalAddress {
        /// The outbound connection whose local address is reported.
        connection: ConnectionId,
        /// The IP address of this machine.
        ip: IpAddr,
    },
    /// Confirms that all batches before the [`Output::Confirm`] with the same number are durable.
    Confirmed(u64),
}

/// An output of the state machine.
pub enum Output {
    /// Dial an address. Answered by `Connected` or `DialFailed`.
    Dial(SocketAddr),
    /// Resolve a name. Answered by `Resolved`.
    Resolve(String),
    /// Replace the rules by which the listener accepts inbound connections.
    Admit(Admission),
    /// Send a message. It is encoded once for all receivers.
    Send {
        /// The connections to send the message on.
        to: Vec<ConnectionId>,
        /// The message to send.
        message: Arc<Message>,
        /// The message's priority in the send queues.
        priority: Priority,
    },
    /// Close a connection. Answered by `Disconnected`.
    Close {
        /// The connection to close.
        connection: ConnectionId,
        /// Why the connection is closed, and whether its queued messages are sent first.
        reason: CloseReason,
    },
    /// Validate a block. Answered by `Validated`.
    Validate(ValidationJob),
    /// Check the signatures of transactions. Answered by `TransactionsChecked`.
    CheckTransactions {
        /// The request id, which the driver repeats in its answer.
        request: u64,
        /// The transactions whose signatures are to be checked.
        transactions: Vec<Transaction>,
    },
    /// Mine on this template instead of any before; `None`: stop mining. Answered by `Mined` when a
    /// block is found.
    Mine(Option<Box<MiningJob>>),
    /// Store blocks and payments. Answered by `Stored` or `StoreFailed`. After a failure, the node
    /// sends the blocks again, and the driver adds the payments and the data of protocols to the
    /// next batch.
    Store(Batch),
    /// Save the address book in place of the one before. Answered by `AddressesSaved`.
    SaveAddresses(Box<SavedAddresses>),
    /// Read blocks from the store. Answered by `Loaded`.
    Load {
        /// The request id, which the driver repeats in its answer.
        request: u64,
        /// The blocks to read from the store.
        ids: Vec<BlockId>,
    },
    /// Report an event to the node's observers.
    Event(Event),
    /// Dial an address from the listening port, as hole punching needs it. `Connected` follows if a
    /// connection results.
    DialFromPort {
        /// The address to dial.
        address: SocketAddr,
        /// The node's role in the handshakes. An outbound dial uses another port if the system
        /// doesn't allow the listening one, and `DialFailed` reports its failure. An inbound one
        /// fails silently.
        direction: Direction,
    },
    /// Send a message that the conditions of the link may lose, duplicate or reorder, and that a
    /// cut link drops. On the wire it's an ordinary message, so older peers can receive it too.
    SendDatagram {
        /// The connection to send the datagram on.
        to: ConnectionId,
        /// The message to send as a datagram.
        message: Arc<Message>,
        /// The trace id under which the driver reports that the datagram was lost or duplicated, if
        /// it is traced.
        traced: Option<u64>,
    },
    /// Confirm that all earlier batches are durable. Answered by `Confirmed` with the same number,
    /// or not at all if storing them fails.
    Confirm(u64),
}

/// An event with its time and node.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct NodeEvent {
    /// When the event happened.
    pub at: Time,
    /// The node's index in its cluster.
    pub node: u32,
    /// The event that the node emitted.
    pub event: Event,
}

/// Receives a driver's events. It is called from the node's own thread or task and must return
/// quickly.
pub type EventSink = Arc<dyn Fn(NodeEvent) + Send + Sync>;

/// Decides whether an event is reported. It is called from the node's own thread.
pub type EventFilter = Arc<dyn Fn(&NodeEvent) -> bool + Send + Sync>;

impl Output {
    /// Returns the id of the payment or published message that a command's `outputs` report as
    /// created, or the error if the payment was rejected.
    pub(crate) fn originated(outputs: &[Self]) -> Result<Option<Hash256>, SubmitError> {
        for output in outputs {
            let Self::Event(event) = output else { continue };
            if let Event::Published { id, from: None, .. } = event {
                return Ok(Some(*id));
            }
            if let Some((id, result)) = event.submission() {
                return result.map(|()| Some(Hash256(id.0)));
            }
        }
        Ok(None)
    }
}
