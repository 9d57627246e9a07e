//! Relayed messages, and the paths that they took.

use serde::{Deserialize, Serialize};
use std::time::Duration;
use strum::{IntoStaticStr, VariantArray};

/// The trace of a gossiped block, transaction or message through the network, or an event that is
/// listed beside those.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RelayTrace {
    /// When the message was first seen, or when a double spender published it.
    pub at: Duration,
    pub kind: RelayKind,
    /// The short id of the block, transaction or message. Empty if there is none.
    pub id: String,
    /// The height of the relayed block, or `None` for other kinds of entry.
    pub height: Option<u64>,
    /// Names of the nodes from the origin to the last receiver. [`RelayTrace::GAP`] stands for
    /// those that are unknown.
    pub path: Vec<String>,
    /// The median propagation time: from the first arrival until half of the nodes reached so far
    /// had the message.
    pub p50: Duration,
    /// The 95th percentile of the propagation time: from the first arrival until 95% of the nodes
    /// reached so far had the message.
    pub p95: Duration,
    /// Time from the first to the last arrival so far.
    pub took: Duration,
    /// The number of nodes that have the message, and the number of running nodes.
    pub seen: (u32, u32),
    /// The first arrival at each node, in order. Only blocks and transactions have them.
    pub hops: Vec<Hop>,
    /// The names of the peers that the message was forwarded to. Nodes of a cluster do not report
    /// them.
    pub sent_to: Vec<String>,
    /// The number of copies that nodes dropped instead of relaying, by reason.
    pub drops: Vec<(String, u64)>,
    /// Details such as `14 addresses` or `depth 2`.
    pub note: String,
    /// Whether the message's times aren't counted from its creation, because it came from a node
    /// that wasn't observed when it sent it.
    pub has_unknown_start: bool,
    /// The number of copies of the message that arrived after the first one.
    pub duplicates: u64,
    /// The number of further peers that [`sent_to`](Self::sent_to) has no room for.
    pub unlisted_receivers: u64,
    /// The [`id_prefix`](rumormill_node::util::id_prefix) of the block, transaction or message;
    /// `None` for other entries.
    pub key: Option<u64>,
    /// If the last node of the [`path`](Self::path) got the message in pieces, the names of the
    /// peers that were the first to send some, and how many. The largest number comes first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub piece_senders: Vec<(String, u32)>,
}

impl RelayTrace {
    /// The placeholder for an unknown part of a message's path.
    pub const GAP: &str = "...";

    /// The shortest propagation time that is trusted. Shorter ones are measurement errors: the
    /// clocks of several machines are too imprecise for a fast network.
    pub const SHORTEST_TIME: Duration = Duration::from_micros(100);

    /// Returns whether the message's propagation time from its origin is known and long enough to
    /// be trusted. A watcher knows that time only if it also watches the origin, such as a block's
    /// miner.
    pub fn is_timed(&self) -> bool {
        !self.has_unknown_start && self.took >= Self::SHORTEST_TIME
    }
}

/// The first arrival of a block or transaction at a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hop {
    pub node: u32,
    /// The node that sent the message, or `None` if the receiver created it or got it from an
    /// external peer.
    pub from: Option<u32>,
    /// Time since the first arrival at any node.
    pub after: Duration,
}

#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    IntoStaticStr,
    VariantArray,
    Serialize,
    Deserialize,
)]
#[strum(serialize_all = "UPPERCASE", const_into_str)]
pub enum RelayKind {
    #[default]
    Block,
    #[strum(serialize = "TX")]
    Transaction,
    /// A message that a node has published on a gossip topic.
    #[strum(serialize = "MSG")]
    Message,
    /// A message with the addresses of peers.
    Peers,
    Ban,
    Reorg,
    #[strum(serialize = "JOIN")]
    Connect,
    #[strum(serialize = "LEAVE")]
    Disconnect,
    /// A stage of a double spend.
    Attack,
}
