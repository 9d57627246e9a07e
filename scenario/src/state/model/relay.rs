//! Relayed messages, and the paths that they took.

use serde::{Deserialize, Serialize};
use std::time::Duration;
use strum::{IntoStaticStr, VariantArray};

/// A relayed message, or an event shown beside them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Relay {
    /// When it was first seen, or when a double spender published it.
    pub at: Duration,
    pub kind: RelayKind,
    /// Short id; empty if there is none.
    pub id: String,
    /// Height of a block.
    pub height: Option<u64>,
    /// Names of the nodes from the origin to the last receiver. [`Relay::GAP`] stands for those
    /// that are unknown.
    pub path: Vec<String>,
    /// Time from the first arrival until half of the nodes that have it had it.
    pub p50: Duration,
    /// The same for 95% of them.
    pub p95: Duration,
    /// Time from the first to the last arrival so far.
    pub took: Duration,
    /// Nodes that have it, and running nodes.
    pub seen: (u32, u32),
    /// Arrivals in order; only for blocks and transactions.
    pub hops: Vec<Hop>,
    /// Names of the peers that it was passed on to. Nodes of a cluster do not report them.
    pub sent_to: Vec<String>,
    /// Copies that nodes did not relay, by reason.
    pub drops: Vec<(String, u64)>,
    /// Details such as `14 addresses` or `depth 2`.
    pub note: String,
    /// Its times are not counted from its creation: it came from a node that is not observed, or
    /// was not when it sent it.
    pub has_unknown_start: bool,
    /// The copies that arrived after the first one.
    pub duplicates: u64,
    /// Further peers that [`sent_to`](Self::sent_to) has no room for.
    pub unlisted_receivers: u64,
    /// The [`id_prefix`](rumormill_node::util::id_prefix) of the block, transaction or message;
    /// `None` for other entries.
    pub key: Option<u64>,
}

impl Relay {
    /// An unknown part of a path.
    pub const GAP: &str = "...";

    /// Shorter times are errors of measurement: the clocks of several machines are too imprecise
    /// for a fast network.
    pub const SHORTEST_TIME: Duration = Duration::from_micros(100);

    /// Whether it is known how long it took from its origin to the nodes.
    pub fn is_timed(&self) -> bool {
        !self.has_unknown_start && self.took >= Self::SHORTEST_TIME
    }
}

/// The first arrival of a block or transaction at a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hop {
    pub node: u32,
    /// The node that sent it; `None` if it was made here or came from an external peer.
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
    /// A published message.
    #[strum(serialize = "MSG")]
    Message,
    /// Peer addresses.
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
