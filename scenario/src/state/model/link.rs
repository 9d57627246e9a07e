//! Links and their configured conditions.

use rumormill_node::chain::NodeId;
use rumormill_node::link::LinkConditions;
use std::time::Duration;

/// A connection between two nodes, or between a node and an external peer.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Link {
    /// Index of a node; the smaller one between two observed nodes.
    pub from: u32,
    pub to: LinkEnd,
    /// Bytes per second in both directions together.
    pub rate: u64,
    /// Last round-trip time, measured by either end.
    pub rtt: Option<Duration>,
    /// A fault cuts this link.
    pub cut: bool,
    /// Measured packet loss in both directions together, parts per million.
    pub lost: Option<u32>,
    /// Configured conditions: `from` to `to`, and back.
    pub configured: Option<(LinkConditions, LinkConditions)>,
    /// Whether hole punching made the connection.
    pub is_punched: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkEnd {
    /// Index of a node.
    Node(u32),
    /// Position in `external_peers` of the snapshot.
    ExternalPeer(u32),
}

impl Default for LinkEnd {
    fn default() -> Self {
        Self::Node(0)
    }
}

/// A connection to a peer that has ended although neither side chose to end it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokenLink {
    pub at: Duration,
    pub peer: NodeId,
    /// What the peer is called.
    pub name: String,
    /// The index of the peer, if it is observed.
    pub node: Option<u32>,
}
