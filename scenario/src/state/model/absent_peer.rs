//! Peers that are not connected.

use super::{Peer, Reason};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A peer that isn't connected: the node is dialing it, or it has left.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AbsentPeer {
    pub name: String,
    /// The peer's id as 64 hex digits, or `None` if the node has never learned it.
    pub id: Option<String>,
    pub address: String,
    pub absence: Absence,
    /// When the peer left, or when the node first dialed it.
    pub since: Duration,
    /// When the node will dial the peer again, if that is known.
    pub next_attempt: Option<Duration>,
    /// Whether the peer was refused because it is on another chain.
    #[serde(default)]
    pub has_other_chain: bool,
    /// Whether the connection broke, timed out, or ended with a complaint.
    #[serde(default)]
    pub was_lost: bool,
    /// Which side ended the connection. `None` if there was no connection, or if a node of an
    /// earlier version doesn't report that.
    #[serde(default)]
    pub ended_by: Option<EndedBy>,
    /// The state of the peer at the moment when it left.
    #[serde(default)]
    pub last_seen: Option<Box<Peer>>,
}

// The fractions in a `Peer` are never NaN.
impl Eq for AbsentPeer {}

/// Why a peer is not connected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Absence {
    /// The first attempt to dial the peer has no result yet.
    Dialing,
    /// The last attempt to dial the peer failed for the given reason.
    Refused(Reason),
    /// The connection ended for this reason.
    Left(Reason),
}

/// Which side ended a connection, as one of its ends sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EndedBy {
    /// This node ended the connection, for example because the peer didn't answer.
    Node,
    Peer,
    /// Neither side ended the connection: it broke.
    #[serde(other)]
    Network,
}

impl EndedBy {
    /// Returns the verb for this way of ending a connection: `dropped`, `left` or `lost`.
    pub const fn verb(self) -> &'static str {
        match self {
            Self::Node => "dropped",
            Self::Peer => "left",
            Self::Network => "lost",
        }
    }
}
