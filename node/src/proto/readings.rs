//! What nodes count, and the condition that they report with it.

use super::{ConnectionId, DropReason};
use crate::chain::NodeId;
use crate::store::AddressSource;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

/// What [`Command::Read`](super::Command::Read) reports.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Counters {
    /// Traffic of each connection and of all messages, and the condition of the node:
    /// [`Event::TrafficStats`](super::Event::TrafficStats).
    Traffic,
    /// A summary ([`Event::Statistics`](super::Event::Statistics)), and what has changed in
    /// [`Event::Health`](super::Event::Health) and
    /// [`Event::Connectivity`](super::Event::Connectivity).
    Statistics,
    /// What the miner would put into its next block: [`Event::NextBlock`](super::Event::NextBlock).
    NextBlock,
}

/// What a node knows of its own condition.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Condition {
    /// The node was given no address, and no other node has joined it. It is the first of its
    /// network, and needs no peers.
    #[serde(default)]
    pub is_first: bool,
    /// What fails at the moment.
    #[serde(default)]
    pub failures: Vec<Failure>,
    /// The peers that something is wrong with.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peers: Vec<PeerCondition>,
    /// Whether a part of a long message, such as a large block, has arrived since the last report.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_receiving: bool,
}

/// What is wrong with a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct PeerCondition {
    /// The connection.
    pub connection: ConnectionId,
    /// How long the peer has sent nothing, if a pong is overdue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub silence: Option<Duration>,
    /// How many seconds its clock is ahead by its own account, if the clocks differ enough for one
    /// side to refuse the other's blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_offset: Option<i64>,
    /// Why the node cannot follow the chain that the peer has proved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<Obstacle>,
}

impl PeerCondition {
    /// The condition of a peer that nothing is wrong with.
    pub const fn new(connection: ConnectionId) -> Self {
        Self { connection, silence: None, clock_offset: None, obstacle: None }
    }
}

/// Why a node cannot follow a chain whose headers it has verified.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, strum::IntoStaticStr,
)]
#[serde(tag = "cause", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[non_exhaustive]
pub enum Obstacle {
    /// The chain has more work, but its blocks are too far ahead of the node's clock.
    Clock {
        /// Height of its last verified header.
        height: u64,
        /// How far its latest header is ahead of the clock.
        ahead: Duration,
    },
    /// The chain lacks the node's final block.
    FinalBlock {
        /// Height of the last block that it shares with the node's chain.
        fork: u64,
        /// Whether it was shown to have more work than the node's chain.
        has_more_work: bool,
    },
}

impl Condition {
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// An entry of the address book.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct BookEntry {
    /// Where a node listens.
    pub address: SocketAddr,
    /// The node that was found there, or is expected.
    pub node: Option<NodeId>,
    /// Where the address came from; `None` if the user gave it.
    pub source: Option<AddressSource>,
    /// Time since a node was known to be there, also from what others say.
    pub last_seen: Option<Duration>,
    /// Whether a dial has succeeded, also in an earlier run.
    pub has_answered: bool,
    /// Time since a connection with it last worked in this run, whichever side had dialed.
    pub last_success: Option<Duration>,
    /// Failed dials and short connections in a row.
    pub failures: u32,
    /// Whether the node dials it.
    pub state: DialState,
}

/// What a node does with an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DialState {
    /// It is not dialed within this time. After that, it is dialed when the node needs a peer.
    Idle(Duration),
    /// An attempt has no result yet.
    Dialing,
    /// The node there is a peer, whichever side has dialed.
    Connected,
}

/// Whether others can dial a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum Reachability {
    /// No peer has tested it.
    #[default]
    Unknown,
    /// A peer has dialed the node.
    Reachable {
        /// Where.
        address: SocketAddr,
    },
    /// Peers have failed to dial the node, and see it at another address than its own.
    BehindRouter {
        /// Where a peer sees the node's connection come from.
        address: SocketAddr,
        /// Whether that is the port on which the node listens.
        keeps_port: bool,
    },
    /// Peers have failed to dial the node, although they see it at its own address. A firewall may
    /// be the cause.
    Blocked {
        /// Where a peer sees the node's connection come from.
        address: SocketAddr,
    },
    /// No peer can test it, because the node listens on IPv4 and reaches its peers over IPv6, or
    /// the other way round.
    WrongFamily {
        /// Where the node listens.
        address: SocketAddr,
    },
}

impl Reachability {
    /// The name of the state, as in JSON.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Reachable { .. } => "reachable",
            Self::BehindRouter { .. } => "behind-router",
            Self::Blocked { .. } => "blocked",
            Self::WrongFamily { .. } => "wrong-family",
        }
    }

    /// The address at which peers see the node.
    pub const fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Unknown | Self::WrongFamily { .. } => None,
            Self::Reachable { address }
            | Self::Blocked { address }
            | Self::BehindRouter { address, .. } => Some(*address),
        }
    }

    /// Whether peers have failed to dial the node through a router.
    pub const fn is_behind_router(&self) -> bool {
        matches!(self, Self::BehindRouter { .. })
    }
}

impl fmt::Display for Reachability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => f.write_str("unknown: no peer has tested it"),
            Self::Reachable { address } => write!(f, "reachable at {address}"),
            Self::BehindRouter { address, .. } => {
                write!(f, "behind a router or firewall at {}", address.ip())
            }
            Self::Blocked { address } => {
                write!(
                    f,
                    "peers cannot dial this node at {}: check its firewall and --listen",
                    address.ip()
                )
            }
            Self::WrongFamily { address } => {
                let (own, other) = if address.is_ipv4() { (4, 6) } else { (6, 4) };
                write!(
                    f,
                    "peers cannot dial this node: it listens on IPv{own} only, and they use \
                     IPv{other}. Use --listen :: for both"
                )
            }
        }
    }
}

/// A part of a node that fails until it is reported to work again.
/// [`Event::Warning`](super::Event::Warning) reports the beginning and the end.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Failure {
    /// The part: one of the constants below, or the name that a program gives to its own.
    pub part: Cow<'static, str>,
    /// What fails, and why.
    pub error: String,
}

impl Failure {
    /// Storing blocks.
    pub const STORE: &str = "store";
    /// Synchronizing, because the peers have dropped the blocks that come next.
    pub const SYNC: &str = "sync";
    /// Saving the address book.
    pub const ADDRESS_BOOK: &str = "address-book";
    /// Mining, although it is turned on.
    pub const MINING: &str = "mining";
    /// Keeping the block time, because blocks on request have raised the difficulty.
    pub const DIFFICULTY: &str = "difficulty";
    /// Following the chain, because its last blocks are too far ahead of the node's clock.
    pub const CLOCK: &str = "clock";
    /// Accepting connections.
    pub const LISTENER: &str = "listener";
    /// Resolving the names of peers.
    pub const NAMES: &str = "names";
    /// Getting addresses from DNS seeds, while they are needed.
    pub const SEEDS: &str = "dns-seeds";
    /// Forwarding of the port by a gateway.
    pub const PORT_MAPPING: &str = "port-mapping";
    /// Finding a usable address for what the node is to announce.
    pub const ANNOUNCE: &str = "announce";
}

/// Traffic of one connection since it was made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct PeerTraffic {
    /// The connection's number.
    pub connection: u64,
    /// Bytes received.
    pub bytes_in: u64,
    /// Bytes sent, before compression.
    pub bytes_out: u64,
    /// Messages received.
    pub messages_in: u64,
    /// Messages sent.
    pub messages_out: u64,
    /// Used percentage of the limit for unrequested messages from the peer.
    #[serde(default)]
    pub rate_used: u8,
    /// How long the peer took to confirm the last message that was sent with a receipt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receipt: Option<Duration>,
    /// The peer's reputation, in hundredths. Only in
    /// [`Event::TrafficStats`](super::Event::TrafficStats), and not in old recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reputation: Option<i32>,
    /// Milliseconds since anything arrived from the peer; `None` in old recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quiet_ms: Option<u64>,
}

/// The messages of one kind on one connection.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct KindTraffic {
    /// The kind's name.
    pub kind: Cow<'static, str>,
    /// Messages received and sent.
    pub messages: (u64, u64),
    /// Their bytes before compression.
    pub bytes: (u64, u64),
}

/// A named counter.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NamedCount {
    /// What is counted.
    pub name: Cow<'static, str>,
    /// The count since the node started.
    pub count: u64,
}

/// Messages of one kind since the node started.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct KindCount {
    /// The kind's name.
    pub kind: Cow<'static, str>,
    /// Number of received messages.
    pub count: u64,
    /// Bytes of their frames.
    pub bytes: u64,
    /// Number of sent messages, each receiver counted. Those that a full outbox dropped later are
    /// included.
    #[serde(default)]
    pub sent: u64,
    /// Blocks, transactions, ids and published messages in received messages that were not new.
    #[serde(default)]
    pub duplicates: u64,
    /// Messages, blocks and transactions that were dropped for other reasons.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub dropped: BTreeMap<DropReason, u64>,
}
