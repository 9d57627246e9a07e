//! Inputs and outputs of the state machine.

use super::{
    ConnectionId, Counters, DialError, Direction, DisconnectReason, Event, HostPeer, Mining,
    SubmitError, Time,
};
use crate::chain::{
    AccountId, Block, BlockId, Hash256, MiningJob, NodeId, Transaction, TransactionError,
    ValidationJob, Verdict,
};
use crate::store::{Batch, SavedAddresses};
use crate::wire::{Message, Priority, WireError};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// How a driver closes a connection, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CloseReason {
    /// Messages that wait are sent first, within a second.
    Graceful(DisconnectReason),
    /// Immediately.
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
        /// The amount, in the smallest unit.
        amount: u64,
        /// The miner's fee.
        fee: u64,
    },
    /// The same for generated traffic, which the node does not keep.
    SampleTransfer {
        /// The receiving account.
        to: AccountId,
        /// The amount, in the smallest unit.
        amount: u64,
        /// The miner's fee.
        fee: u64,
    },
    /// [`Command::Transfer`] with a given nonce, to replace the waiting transfer that has it.
    ReplaceTransfer {
        /// The receiving account.
        to: AccountId,
        /// The amount, in the smallest unit.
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
        /// The name of the protocol.
        topic: String,
        /// The name of the message within the protocol.
        kind: String,
        /// At most [`MAX_DATA`](crate::wire::limits::MAX_DATA) bytes.
        data: Vec<u8>,
    },
    /// Sends a message of a protocol to a connected peer.
    Send {
        /// The peer.
        to: NodeId,
        /// The name of the protocol.
        protocol: String,
        /// The name of the message within the protocol.
        kind: String,
        /// At most [`MAX_DATA`](crate::wire::limits::MAX_DATA) bytes.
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
    /// The same for a host name, whose addresses can change: the node looks it up whenever it is
    /// not connected, and dials all of them.
    ConnectHost(HostPeer),
    /// Accepts only this node at an address. It replaces any node that was pinned there before.
    Pin(SocketAddr, NodeId),
    /// Links this node only with these nodes, which it dials where they listen, and with those at
    /// bootstrap addresses; `None`: with any.
    Neighbors(Option<BTreeMap<NodeId, Option<SocketAddr>>>),
    /// Takes no new blocks and transactions from these peers, in place of the ones before. It still
    /// sends its own to them.
    Ignore(BTreeSet<NodeId>),
    /// Closes every connection with a peer. It may connect again.
    Disconnect(NodeId),
    /// Bans a peer.
    Ban {
        /// The peer.
        peer: NodeId,
        /// How long; `None`: as long as the next automatic ban.
        time: Option<Duration>,
    },
    /// Ends a peer's ban.
    Unban(NodeId),
    /// Bans an IP address, or the /64 of an IPv6 address (see [`host`](super::host)).
    BanAddress {
        /// The address.
        address: IpAddr,
        /// How long; `None`: as long as the next automatic ban.
        time: Option<Duration>,
    },
    /// Ends an IP address's ban.
    UnbanAddress(IpAddr),
    /// Shifts the node's clock. This changes header times, their checks and what is sent to peers,
    /// but no intervals.
    SkewClock {
        /// The shift in milliseconds, forward or (negative) back.
        millis: i64,
    },
    /// Reports that a part of the program around the node fails, or with `None` that it works
    /// again. See [`Failure`](super::Failure).
    Report {
        /// The name of the part.
        part: Cow<'static, str>,
        /// What fails, and why.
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
    /// The same for a host name and all of its addresses. The node id does not matter.
    ForgetHost(HostPeer),
    /// See [`ProtocolContext::finalize`](super::ProtocolContext::finalize).
    Finalize(BlockId),
    /// See [`ProtocolContext::request_block`](super::ProtocolContext::request_block).
    RequestBlock(Option<BlockId>),
    /// See [`ProtocolContext::fetch_block`](super::ProtocolContext::fetch_block).
    FetchBlock(BlockId),
    /// Sends a message to a peer, and again until the peer confirms it. The peer gets it at most
    /// once.
    Deliver {
        /// Any number, which [`Event::Delivery`] repeats together with the result.
        request: u64,
        /// The message.
        delivery: Box<super::Delivery>,
    },
}

/// The parameters of an attempt to spend coins twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct DoubleSpend {
    /// The account that is paid.
    pub victim: AccountId,
    /// The amount, in the smallest unit.
    pub amount: u64,
    /// The confirmations that the victim waits for.
    pub confirmations: u64,
    /// How long the attacker waits after the last of them.
    pub wait: Duration,
    /// The attacker gives up when its branch is this many blocks shorter than the public one.
    pub give_up: u64,
}

/// Which inbound connections the listener accepts, decided before any cryptography. Until the first
/// [`Output::Admit`] it accepts all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Admission {
    /// No inbound slot is free, and no peer can be evicted: the listener sends a refusal and closes
    /// new connections.
    pub full: bool,
    /// Banned addresses in the form of [`host`](super::host), sorted. The listener closes their
    /// connections without an answer.
    pub banned: Arc<[IpAddr]>,
    /// Limit of connections from one address ([`host`](super::host)), pending ones included;
    /// `None`: no limit.
    pub per_ip: Option<usize>,
}

/// An input of the state machine.
pub enum Input {
    /// A connection is established and encrypted.
    Connected {
        /// The connection.
        connection: ConnectionId,
        /// The remote address.
        address: SocketAddr,
        /// Which side dialed.
        direction: Direction,
        /// The remote node id, authenticated.
        peer: NodeId,
    },
    /// A message arrived.
    Received {
        /// The connection.
        connection: ConnectionId,
        /// The message.
        message: Arc<Message>,
        /// Bytes of its frame.
        bytes: usize,
    },
    /// A part of a long message arrived, but not the last.
    ReceivedChunk {
        /// The connection.
        connection: ConnectionId,
    },
    /// In place of this message, the driver sent a [shorter](super::shortened) one, because much
    /// waited for the peer.
    Shortened {
        /// The connection.
        connection: ConnectionId,
        /// The message.
        message: Arc<Message>,
    },
    /// A frame arrived that is not a message. The driver reads no more from this connection.
    Malformed {
        /// The connection.
        connection: ConnectionId,
        /// What is wrong with the frame.
        error: WireError,
    },
    /// A message of unknown type arrived and was skipped.
    Unknown {
        /// The connection.
        connection: ConnectionId,
        /// The message's code.
        code: u8,
        /// Bytes of its frame.
        bytes: usize,
    },
    /// A connection ended. Comes exactly once for each `Connected`, also after [`Output::Close`].
    Disconnected {
        /// The connection.
        connection: ConnectionId,
        /// Why it ended.
        reason: DisconnectReason,
    },
    /// A dial failed.
    DialFailed {
        /// The address.
        address: SocketAddr,
        /// Why.
        error: DialError,
    },
    /// Answers [`Output::Resolve`].
    Resolved {
        /// The name.
        name: String,
        /// Its addresses, or an error message.
        addresses: Result<Vec<IpAddr>, String>,
    },
    /// A gateway forwards a port to this node.
    Mapped {
        /// The external address.
        address: SocketAddr,
    },
    /// The gateway no longer forwards the port.
    Unmapped,
    /// No gateway forwards a port, with an error message. The driver tries again.
    MappingFailed(String),
    /// Answers [`Output::SaveAddresses`], with an error message if it failed.
    AddressesSaved(Result<(), String>),
    /// The time of [`super::NodeBehavior::next_deadline`] has come.
    Deadline,
    /// A command of the user or of a program.
    Command(Command),
    /// Answers [`Output::Validate`].
    Validated(Arc<Verdict>),
    /// Answers [`Output::CheckTransactions`].
    TransactionsChecked {
        /// The request's number.
        request: u64,
        /// The transactions in the request's order, each with the result of its check.
        results: Vec<(Transaction, Result<(), TransactionError>)>,
    },
    /// The miner found a block.
    Mined(Arc<Block>),
    /// A user or a program submits a block, on any branch.
    Submitted(Arc<Block>),
    /// Answers [`Output::Load`].
    Loaded {
        /// The request's number.
        request: u64,
        /// The blocks in the request's order; `None` for one that is not in the store.
        blocks: Vec<(BlockId, Option<Arc<Block>>)>,
    },
    /// These blocks are written to the store.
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
    /// The address from which this machine has dialed a connection. It may follow `Connected`. If
    /// the peer sees another one, a router is in between.
    LocalAddress {
        /// The connection.
        connection: ConnectionId,
        /// The IP address of this machine.
        ip: IpAddr,
    },
    /// Answers [`Output::Confirm`] with its number.
    Confirmed(u64),
}

/// An output of the state machine.
pub enum Output {
    /// Dial an address. Answered by `Connected` or `DialFailed`.
    Dial(SocketAddr),
    /// Resolve a name. Answered by `Resolved`.
    Resolve(String),
    /// From now on the listener accepts these connections.
    Admit(Admission),
    /// Send a message. It is encoded once for all receivers.
    Send {
        /// The receivers.
        to: Vec<ConnectionId>,
        /// The message.
        message: Arc<Message>,
        /// Its priority.
        priority: Priority,
    },
    /// Close a connection. Answered by `Disconnected`.
    Close {
        /// The connection.
        connection: ConnectionId,
        /// How and why.
        reason: CloseReason,
    },
    /// Validate a block. Answered by `Validated`.
    Validate(ValidationJob),
    /// Check the signatures of transactions. Answered by `TransactionsChecked`.
    CheckTransactions {
        /// The request's number.
        request: u64,
        /// The transactions.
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
        /// The request's number.
        request: u64,
        /// The blocks.
        ids: Vec<BlockId>,
    },
    /// Something happened.
    Event(Event),
    /// Dial an address from the listening port, as hole punching needs it. `Connected` follows if a
    /// connection results.
    DialFromPort {
        /// The address.
        address: SocketAddr,
        /// The role in the handshakes. An outbound dial uses another port if the system does not
        /// allow this one, and `DialFailed` reports its failure. An inbound one fails silently.
        direction: Direction,
    },
    /// Send a message that the conditions of the link may lose, duplicate or reorder, and that a
    /// cut link drops.
    SendDatagram {
        /// The receiver.
        to: ConnectionId,
        /// The message.
        message: Arc<Message>,
        /// The number under which the driver reports that it is lost or duplicated, if it is
        /// traced.
        traced: Option<u64>,
    },
    /// Answered by `Confirmed` with this number once all batches before it are durable, and not at
    /// all if that fails.
    Confirm(u64),
}

/// An event with its time and node.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct NodeEvent {
    /// When it happened.
    pub at: Time,
    /// The node's index in its cluster.
    pub node: u32,
    /// The event.
    pub event: Event,
}

/// Receives a driver's events. It is called from the node's own thread or task and must return
/// quickly.
pub type EventSink = Arc<dyn Fn(NodeEvent) + Send + Sync>;

/// Decides whether an event is reported. It is called from the node's own thread.
pub type EventFilter = Arc<dyn Fn(&NodeEvent) -> bool + Send + Sync>;

impl Output {
    /// The id of the payment or message that a command has just created, or why there is none.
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
