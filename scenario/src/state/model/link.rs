//! Links and their configured conditions.

use rumormill_node::chain::NodeId;
use rumormill_node::link::LinkConditions;
use std::time::Duration;

/// A connection between two nodes, or between a node and an external peer.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Link {
    /// The index of the node at one end of the link. Between two observed nodes, it is the smaller
    /// one.
    pub from: u32,
    pub to: LinkEnd,
    /// The link's traffic in bytes per second, in both directions together.
    pub rate: u64,
    /// Last round-trip time, measured by either end.
    pub rtt: Option<Duration>,
    /// Whether a fault cuts this link.
    pub cut: bool,
    /// Measured packet loss in both directions together, parts per million.
    pub lost: Option<u32>,
    /// The link's configured conditions, such as latency and loss: from `from` to `to`, and back.
    pub configured: Option<(LinkConditions, LinkConditions)>,
    /// Whether hole punching made the connection.
    pub is_punched: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkEnd {
    /// The link ends at the observed node with the given index.
    Node(u32),
    /// A peer that isn't observed, by its position in the snapshot's `external_peers`.
    ExternalPeer(u32),
}

impl Default for LinkEnd {
    fn default() -> Self {
        Self::Node(0)
    }
}

/// A connection to a peer that has ended although neither side chose to end it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenLink {
    pub at: Duration,
    pub peer: NodeId,
    /// The peer's name.
    pub name: String,
    /// The index of the peer, if it is observed.
    pub node: Option<u32>,
}
