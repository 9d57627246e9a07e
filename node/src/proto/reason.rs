//! Why connections end, peers are banned, reputations change and dials fail.
//!
//! Code and tests match these variants. Their `Display` text is for people and may change.

use super::limits::KEPT_PAYMENTS;
use crate::chain::{BlockId, ChainId, NodeId, PoolError, TransactionError, TxId};
use crate::wire::limits::{VERSION_HIGHEST, VERSION_LOWEST};
use crate::wire::{ErrorCode, GoodbyeReason};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// Why a connection ended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DisconnectReason {
    /// This node shuts down.
    #[error("this node is shutting down")]
    ShuttingDown,
    /// The user asked to disconnect, with [`Command::Disconnect`](super::Command::Disconnect).
    #[error("disconnected by the user")]
    UserRequest,
    /// The peer isn't in the allowlist set by [`Command::Neighbors`](super::Command::Neighbors).
    #[error("it is not a neighbor in the topology")]
    NotNeighbor,
    /// Every inbound slot is taken, and no peer can be evicted.
    #[error("no inbound slot is free")]
    NoFreeSlot,
    /// More connections from one IP address than [`Config::max_per_ip`](super::Config::max_per_ip).
    #[error("too many connections from its address")]
    AddressLimit,
    /// The peer was evicted to give its slot to a new one.
    #[error("evicted for another peer")]
    Evicted,
    /// The connection was idle while inbound slots were scarce.
    #[error("idle while inbound slots were scarce")]
    Idle,
    /// There are two connections to the same peer, and the other one is kept.
    #[error("another connection with the same peer is kept")]
    Duplicate,
    /// The peer is banned.
    #[error("banned: {0}")]
    Banned(BanReason),
    /// The peer's IP address is banned.
    #[error("its address is banned: {0}")]
    AddressBanned(BanReason),
    /// The given misbehavior lowered the peer's reputation to the threshold for disconnecting.
    #[error("reputation too low: {0}")]
    LowReputation(Misbehavior),
    /// The connection was closed because the rest of the stream can't be read after the given
    /// misbehavior.
    #[error("{0}")]
    Misbehavior(Misbehavior),
    /// The handshake took too long.
    #[error("the handshake timed out")]
    HandshakeTimeout,
    /// The peer didn't answer a ping within the given time.
    #[error("no pong within {} s", .0.as_secs())]
    PingTimeout(Duration),
    /// The handshake names another node id than the one that the encryption proved.
    #[error("its handshake names another node id than the one it proved")]
    WrongIdentity,
    /// Another node than the expected one is at the address.
    #[error("another node answers at this address")]
    UnexpectedNode,
    /// The address is pinned to another node; see `Config::pinned`.
    #[error("expected node {}, but another node answers at this address", .0.short())]
    NotPinned(NodeId),
    /// The peer is on another chain.
    #[error(
        "it uses a different --network or --chain, or another copy of a cluster ({theirs}, not \
         {ours})"
    )]
    WrongChain {
        /// The peer's chain.
        theirs: ChainTag,
        /// This node's chain.
        ours: ChainTag,
    },
    /// The peer speaks none of this node's protocol versions.
    #[error(
        "it speaks protocol versions {lowest} to {highest}, this node {VERSION_LOWEST} to \
         {VERSION_HIGHEST}: update {} program",
        if *highest < VERSION_LOWEST { "its" } else { "this node's" }
    )]
    NoCommonVersion {
        /// The lowest protocol version that the peer supports.
        lowest: u16,
        /// The highest protocol version that the peer supports.
        highest: u16,
    },
    /// The peer did not choose the highest common protocol version.
    #[error("it chose protocol version {chosen}, the highest common version is {highest}")]
    WrongVersion {
        /// The protocol version that the peer chose.
        chosen: u16,
        /// The highest protocol version that both nodes support.
        highest: u16,
    },
    /// The node connected to itself.
    #[error("the address is this node's own")]
    OwnAddress,
    /// Another node runs with a copy of this node's key.
    #[error("it has the same key as this node")]
    DuplicateKey,
    /// A feeler connection, which only tests whether an address answers, has served its purpose.
    #[error("feeler: the address answers")]
    FeelerAnswered,
    /// A connection opened for one query has received its answer.
    #[error("the query is answered")]
    QueryAnswered,
    /// Too many inbound queries at the same time.
    #[error("too many inbound queries")]
    TooManyQueries,
    /// An inbound query connection was evicted to make room for another.
    #[error("evicted for another inbound query")]
    QueryEvicted,
    /// An inbound query took too long.
    #[error("the inbound query timed out")]
    QueryTimeout,
    /// The peer closed the connection and sent a reason.
    #[error("closed by the peer: {}", goodbye(*.0))]
    Goodbye(GoodbyeReason),
    /// The peer refused this node.
    #[error("refused by the peer: {text}")]
    Refused {
        /// The error code with which the peer refused this node.
        code: ErrorCode,
        /// The peer's explanation, without control characters.
        text: String,
    },
    /// The peer closed the connection without a reason.
    #[error("closed by the peer")]
    ClosedByPeer,
    /// The connection was reset: the peer's process or machine may have crashed.
    #[error("connection reset")]
    ConnectionReset,
    /// A network error that no other variant covers, with its message.
    #[error("network error: {0}")]
    Network(String),
    /// A record could not be encrypted or decrypted.
    #[error("{0}")]
    Encryption(String),
    /// The peer isn't reading what is sent to it.
    #[error("the peer does not read")]
    NotReading,
    /// Urgent messages waited too long for the peer to read them.
    #[error("the peer reads too slowly: urgent messages waited too long")]
    ReadsTooSlowly,
    /// The peer's outbox is full, and nothing in it can be dropped.
    #[error("the outbox of the peer is full")]
    OutboxFull,
    /// A frame took too long to arrive.
    #[error("a frame took too long to arrive")]
    FrameTimeout,
    /// The connection's task ended early, by a panic or with the runtime.
    #[error("the connection was aborted")]
    Aborted,
}

impl DisconnectReason {
    /// Returns the misbehavior that caused the disconnection, if any.
    pub const fn misbehavior(&self) -> Option<Misbehavior> {
        match self {
            Self::LowReputation(misbehavior)
            | Self::Misbehavior(misbehavior)
            | Self::Banned(BanReason::Misbehavior(misbehavior)) => Some(*misbehavior),
            _ => None,
        }
    }

    /// Returns whether one side ended the connection as the protocol intends, with nothing wrong on
    /// either side.
    pub const fn is_orderly(&self) -> bool {
        matches!(
            self,
            Self::Goodbye(_)
                | Self::ShuttingDown
                | Self::Duplicate
                | Self::OwnAddress
                | Self::FeelerAnswered
                | Self::QueryAnswered
                | Self::Idle
        )
    }
}

fn goodbye(reason: GoodbyeReason) -> &'static str {
    match reason {
        GoodbyeReason::ShuttingDown => "it is shutting down",
        GoodbyeReason::Full => "it has no free slot",
        GoodbyeReason::Duplicate => "it keeps another connection with this node",
        GoodbyeReason::Reputation => "this node's reputation is too low",
        GoodbyeReason::Banned => "it banned this node",
        // A node also gives this reason when its user ends the connection, or takes it offline.
        GoodbyeReason::Idle => "it chose to disconnect",
    }
}

/// A chain and its genesis block: nodes that differ in one of them cannot be peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainTag {
    /// The chain id.
    pub chain: ChainId,
    /// The genesis block.
    pub genesis: BlockId,
}

impl fmt::Display for ChainTag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "chain {} with genesis {}", self.chain.0, self.genesis.short())
    }
}

/// Why a node id or an IP address is banned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BanReason {
    /// Misbehavior lowered the reputation to the limit for a ban.
    #[error("{0}")]
    Misbehavior(Misbehavior),
    /// The user imposed the ban.
    #[error("requested by the user")]
    UserRequest,
    /// Too many banned node ids came from this IP address.
    #[error("too many banned node ids came from it")]
    TooManyBannedIds,
}

/// Why a reputation changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReputationReason {
    /// The reputation fell because of the given misbehavior.
    #[error("{0}")]
    Misbehavior(Misbehavior),
    /// The reputation rose because of the given contribution.
    #[error("{0}")]
    Contribution(Contribution),
}

/// An offense that lowers a peer's reputation. It covers only what the sender could have known; a
/// duplicate costs nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Misbehavior {
    /// The peer didn't have an item that it had announced.
    #[error("did not have what it announced")]
    NotFound,
    /// The peer sent an answer that wasn't expected, such as one that came too late.
    #[error("answered late")]
    LateAnswer,
    /// The peer didn't answer a request at all.
    #[error("did not answer a request")]
    NoAnswer,
    /// The peer exceeded the rate limit for unsolicited messages.
    #[error("sent too many unsolicited messages")]
    Spam,
    /// The peer sent a node record with an invalid signature, or another node's record as its own.
    #[error("sent an address with an invalid signature")]
    InvalidRecord,
    /// The peer sent a transaction that is invalid in any state.
    #[error("sent an invalid transaction")]
    InvalidTransaction,
    /// The peer sent a frame that can't be decoded as a message.
    #[error("sent a malformed frame")]
    MalformedFrame,
    /// The peer sent a message that isn't allowed at this point.
    #[error("sent an unexpected message")]
    UnexpectedMessage,
    /// The peer sent too many messages of unknown types.
    #[error("sent too many messages of unknown types")]
    UnknownMessages,
    /// The peer sent headers that don't form a chain.
    #[error("sent headers that do not connect")]
    UnconnectedHeaders,
    /// The peer sent a long chain with almost no work.
    #[error("sent headers of low work")]
    LowWork,
    /// The peer sent a header that breaks a consensus rule, which gets it banned at once.
    #[error("sent an invalid header")]
    InvalidHeader,
    /// The peer sent a block that breaks a consensus rule, which gets it banned at once.
    #[error("sent an invalid block")]
    InvalidBlock,
    /// The peer sent a part of a state snapshot that doesn't match the state root, which gets it
    /// banned at once.
    #[error("sent an invalid part of a state")]
    InvalidState,
    /// The peer sent a piece of a published message that fails its proof.
    #[error("sent an invalid piece of a message")]
    InvalidPiece,
}

/// A useful act that raises a peer's reputation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Contribution {
    /// The peer was the first to send a valid block.
    #[error("first to send a valid block")]
    Block,
    /// The peer was the first to send the given number of valid transactions.
    #[error("first to send valid transactions")]
    Transactions(usize),
}

/// Why a dial failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DialError {
    /// Nothing listens at the address.
    #[error("connection refused")]
    Refused,
    /// The dial timed out.
    #[error("no answer in time")]
    TimedOut,
    /// The listener has no free slot.
    #[error("it has no free slot")]
    Full,
    /// The connection was reset during the handshake.
    #[error("connection reset")]
    ConnectionReset,
    /// The other side speaks another transport or protocol. The address is not dialed again for a
    /// long time.
    #[error("{0}")]
    Incompatible(String),
    /// The transport's handshake or something else failed.
    #[error("{0}")]
    Failed(String),
    /// The dial used QUIC, which can fail where TCP works.
    #[error("over QUIC (UDP): {0}")]
    OverQuic(Box<DialError>),
}

/// Why an attempt at hole punching failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PunchError {
    /// The peer that introduces the two nodes sees a different port than the one that this node
    /// dials from.
    #[error(
        "this node's router changes the port of each connection: forward a port to this node, or \
         use --upnp"
    )]
    OwnPortChanges,
    /// The other node's router changes the port of each connection, so the peer that introduces the
    /// two nodes sees a different port than the one that the other node dials from.
    #[error("its router changes the port of each connection")]
    OtherPortChanges,
    /// The dial failed even though neither node's router changes the port. A refused connection
    /// means that a router rejects unexpected packets instead of dropping them.
    #[error("{0}")]
    Dial(DialError),
    /// The peer that introduces the two nodes sees both at the same IP address.
    #[error(
        "it is behind the same router, which does not loop traffic back: connect to its address \
         in the local network"
    )]
    SameRouter,
}

/// What a custom protocol has asked its node to do with a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Decision {
    /// The protocol asked the node to finalize the block.
    Finalize,
    /// The protocol asked the node to build on the block. This is also reported for the newly built
    /// block itself, if it came to conflict with a finalized block before it was validated.
    Build,
    /// The protocol asked the node to download and validate the block.
    Fetch,
}

/// A node's refusal to carry out a custom protocol's decision about a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DecisionRefusal {
    /// The block that the refused decision was about.
    pub id: crate::chain::BlockId,
    /// What the protocol asked the node to do with the block.
    pub decision: Decision,
    /// Why the node refused the protocol's decision.
    pub reason: crate::chain::RefusalReason,
}

impl std::fmt::Display for DecisionRefusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let id = self.id.short();
        let reason = self.reason;
        match self.decision {
            Decision::Finalize => write!(f, "refused to make block {id} final: {reason}"),
            Decision::Build => write!(f, "refused to build on block {id}: {reason}"),
            Decision::Fetch => write!(f, "refused to fetch block {id}: {reason}"),
        }
    }
}

/// Why a submitted transaction was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SubmitError {
    /// The transaction is invalid in any state.
    #[error(transparent)]
    Invalid(#[from] TransactionError),
    /// The mempool didn't accept the transaction.
    #[error(transparent)]
    Mempool(#[from] PoolError),
    /// The node can't keep the payment, because its store is failing.
    #[error("the node cannot store it: see the problems in its status, or use another node")]
    StoreFails,
    /// The node already keeps the maximum number of submitted payments.
    #[error(
        "the node keeps {KEPT_PAYMENTS} payments already: wait until some are deep in the chain, \
         or use another node"
    )]
    TooManyKept,
    /// Too many signatures wait to be checked.
    #[error("the node is overloaded with signature checks: try again")]
    Overloaded,
}

/// Why a node ignored a message from a peer, or did not relay a block, transaction or published
/// message.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum DropReason {
    /// The node already had the item.
    #[error("duplicate")]
    Duplicate,
    /// The transaction is invalid in any state, or the piece of a message fails its proof.
    #[error("invalid")]
    Invalid,
    /// The mempool did not accept the transaction.
    #[error("rejected by the mempool")]
    Mempool,
    /// The sender exceeded its rate limit.
    #[error("rate limit exceeded")]
    RateLimited,
    /// Too many signatures wait to be checked.
    #[error("too many signature checks")]
    Overloaded,
}

impl From<SubmitError> for DropReason {
    fn from(error: SubmitError) -> Self {
        match error {
            SubmitError::Invalid(_) => Self::Invalid,
            SubmitError::Mempool(_) | SubmitError::StoreFails | SubmitError::TooManyKept => {
                Self::Mempool
            }
            SubmitError::Overloaded => Self::Overloaded,
        }
    }
}

/// What a node requested from a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Requested {
    /// A request for the headers after the best known ones.
    Headers,
    /// A request for the body of the block at the given height.
    Block(u64),
    /// A request for a part of the state after the block at the given height.
    State(u64),
    /// A request for one transaction.
    Transaction(TxId),
    /// A request for the given number of transactions.
    Transactions(usize),
}

impl fmt::Display for Requested {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Headers => f.write_str("headers"),
            Self::Block(height) => write!(f, "block {height}"),
            Self::State(height) => write!(f, "a part of the state at block {height}"),
            Self::Transaction(id) => write!(f, "transaction {}", id.short()),
            Self::Transactions(count) => write!(f, "{count} transactions"),
        }
    }
}
