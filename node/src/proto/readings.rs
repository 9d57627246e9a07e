//! What nodes count, and the condition that they report with it.

use super::{ConnectionId, DropReason};
use crate::chain::NodeId;
use crate::store::AddressSource;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

/// A group of counters that [`Command::Read`](super::Command::Read) can report.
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

/// A node's own view of its condition: its failures and its problems with peers.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NodeCondition {
    /// Whether the node is the first of its network, and so needs no peers: it was given no
    /// address, and no other node has joined it.
    #[serde(default)]
    pub is_first: bool,
    /// Whether the node's user has taken it offline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_offline: bool,
    /// The node's components that are currently failing.
    #[serde(default)]
    pub failures: Vec<Failure>,
    /// The peers that something is wrong with.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peers: Vec<PeerCondition>,
    /// Whether a part of a long message, such as a large block, has arrived since the last report.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_receiving: bool,
    /// What the node has measured of its uplink, if it has found a limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uplink: Option<UplinkReading>,
}

/// The reputations at which a node drops or bans a peer, and the lengths of its bans.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ReputationRules {
    /// The reputation, in hundredths, at or below which a peer is disconnected.
    pub disconnect: i32,
    /// The reputation, in hundredths, at or below which a peer is banned.
    pub ban: i32,
    /// The lengths of a peer's first ban, its second, and any later ones.
    pub ban_lengths: [Duration; 3],
}

impl ReputationRules {
    /// Returns the reputation in points at or below which a peer is disconnected.
    pub fn disconnect_points(&self) -> f64 {
        f64::from(self.disconnect) / 100.0
    }

    /// Returns the reputation in points at or below which a peer is banned.
    pub fn ban_points(&self) -> f64 {
        f64::from(self.ban) / 100.0
    }
}

/// A node's estimate of the uplink that all its peers share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct UplinkReading {
    /// The upload rate in bytes per second.
    pub rate: u64,
    /// Whether the node has lately sent about as much as the uplink carries.
    pub is_full: bool,
}

/// What is wrong with a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct PeerCondition {
    /// The connection to the peer that has a problem.
    pub connection: ConnectionId,
    /// How long the peer has sent nothing, if a pong is overdue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub silence: Option<Duration>,
    /// How many seconds the peer says its clock is ahead, if the clocks differ enough for one side
    /// to refuse the other's blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_offset: Option<i64>,
    /// Why the node cannot follow the chain that the peer has proved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<Obstacle>,
}

impl PeerCondition {
    /// Creates the condition of a peer without any problems.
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
        /// The height of the last verified header on the chain that is ahead of the clock.
        height: u64,
        /// How far the chain's latest header is ahead of the node's clock.
        ahead: Duration,
    },
    /// The chain lacks the node's final block.
    FinalBlock {
        /// The height of the last block that the peer's chain shares with the node's.
        fork: u64,
        /// Whether the peer's chain was shown to have more work than the node's.
        has_more_work: bool,
    },
}

impl NodeCondition {
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// An entry of the address book.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct BookEntry {
    /// The address at which a node listens.
    pub address: SocketAddr,
    /// The node that was found at the address, or is expected there.
    pub node: Option<NodeId>,
    /// Where the address came from; `None` if the user gave it.
    pub source: Option<AddressSource>,
    /// The time since a node was last known to be at the address, including from what others say.
    pub last_seen: Option<Duration>,
    /// Whether a dial of the address has ever succeeded, including in an earlier run.
    pub has_answered: bool,
    /// The time since a connection with the address last worked in this run, whichever side dialed.
    pub last_success: Option<Duration>,
    /// The number of consecutive dials of the address that failed or led to a short-lived
    /// connection.
    pub failures: u32,
    /// Whether the address is idle, being dialed or connected.
    pub state: DialState,
}

/// Whether an address in the address book is idle, being dialed or connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DialState {
    /// The address isn't dialed for the given backoff time. After that, it is dialed when the node
    /// needs a peer.
    Idle(Duration),
    /// The address is being dialed, with no result yet.
    Dialing,
    /// The node at the address is a peer, whichever side dialed.
    Connected,
}

/// Whether others can dial a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum Reachability {
    /// No peer has tested whether the node can be dialed.
    #[default]
    Unknown,
    /// A peer has successfully dialed the node. A router that filters only by IP address can pass
    /// this test and still block strangers.
    Reachable {
        /// The address at which a peer reached the node.
        address: SocketAddr,
    },
    /// Peers have failed to dial the node, and see it at an address other than its own.
    BehindRouter {
        /// Where a peer sees the node's connection come from.
        address: SocketAddr,
        /// Whether the router keeps the port, so that peers see the one on which the node listens.
        keeps_port: bool,
    },
    /// Peers have failed to dial the node, although they see it at its own address. A firewall may
    /// be the cause.
    Blocked {
        /// Where a peer sees the node's connection come from.
        address: SocketAddr,
    },
    /// No peer can test whether the node is reachable, because it listens on IPv4 and reaches its
    /// peers over IPv6, or the other way round.
    WrongFamily {
        /// Where the node listens.
        address: SocketAddr,
    },
}

impl Reachability {
    /// Returns the name of the reachability state, as it appears in JSON.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Reachable { .. } => "reachable",
            Self::BehindRouter { .. } => "behind-router",
            Self::Blocked { .. } => "blocked",
            Self::WrongFamily { .. } => "wrong-family",
        }
    }

    /// Returns the address at which peers see the node, if known.
    pub const fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Unknown | Self::WrongFamily { .. } => None,
            Self::Reachable { address }
            | Self::Blocked { address }
            | Self::BehindRouter { address, .. } => Some(*address),
        }
    }

    /// Returns whether peers have failed to dial the node because it is behind a router.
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

/// A failing component of a node. The failure lasts until the component is reported to work again,
/// and an [`Event::Warning`](super::Event::Warning) marks both its beginning and its end.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Failure {
    /// The name of the failing component: one of the constants of [`Failure`], or a name that a
    /// program gives to a component of its own.
    pub part: Cow<'static, str>,
    /// The error message, which says what is failing and why.
    pub error: String,
}

impl Failure {
    /// The component name reported when the node can't store blocks.
    pub const STORE: &str = "store";
    /// The component name reported when the node can't synchronize because its peers have pruned
    /// the blocks that come next.
    pub const SYNC: &str = "sync";
    /// The component name reported when the node can't save the address book.
    pub const ADDRESS_BOOK: &str = "address-book";
    /// The component name reported when the node can't mine although mining is turned on.
    pub const MINING: &str = "mining";
    /// The component name reported when the node can't keep the block time because blocks mined on
    /// request have raised the difficulty.
    pub(crate) const DIFFICULTY: &str = "difficulty";
    /// The component name reported when the node can't follow the chain because its last blocks are
    /// too far ahead of the node's clock.
    pub const CLOCK: &str = "clock";
    /// The component name reported when the node can't accept connections.
    pub(crate) const LISTENER: &str = "listener";
    /// The component name reported when the node can't resolve the host names of peers.
    pub(crate) const NAMES: &str = "names";
    /// The component name reported when the node needs addresses from DNS seeds but can't get any.
    pub(crate) const SEEDS: &str = "dns-seeds";
    /// The component name reported when the node can't get a gateway to forward its port.
    pub const PORT_MAPPING: &str = "port-mapping";
    /// The component name reported when the node can't find a usable address to announce.
    pub(crate) const ANNOUNCE: &str = "announce";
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
    /// The name of the message kind.
    pub kind: Cow<'static, str>,
    /// The numbers of messages received and sent, in that order.
    pub messages: (u64, u64),
    /// The bytes received and sent, in that order, before compression.
    pub bytes: (u64, u64),
}

/// A named counter.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NamedCount {
    /// The name of the counter.
    pub name: Cow<'static, str>,
    /// The count since the node started.
    pub count: u64,
}

/// Messages of one kind since the node started.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct KindCount {
    /// The name of the message kind.
    pub kind: Cow<'static, str>,
    /// Number of received messages.
    pub count: u64,
    /// The total bytes of the received messages' frames.
    pub bytes: u64,
    /// Number of sent messages, each receiver counted. Those that a full outbox dropped later are
    /// included.
    #[serde(default)]
    pub sent: u64,
    /// The number of blocks, transactions, ids and published messages that were received but
    /// already known.
    #[serde(default)]
    pub duplicates: u64,
    /// The number of messages, blocks and transactions dropped for each reason other than being
    /// duplicates.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub dropped: BTreeMap<DropReason, u64>,
}
