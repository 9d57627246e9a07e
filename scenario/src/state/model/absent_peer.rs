//! Peers that are not connected.

use super::Peer;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A peer that a node dials, or that has left.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AbsentPeer {
    pub name: String,
    /// 64 hex digits; `None` if the node was never connected to it.
    pub id: Option<String>,
    pub address: String,
    pub absence: Absence,
    /// When it left, or when the node first dialed it.
    pub since: Duration,
    /// When the node dials it again, if that is known.
    pub next_attempt: Option<Duration>,
    /// It was refused because it is on another chain.
    #[serde(default)]
    pub has_other_chain: bool,
    /// The connection broke, timed out, or ended with a complaint.
    #[serde(default)]
    pub was_lost: bool,
    /// Who ended the connection; `None` if there was none, or if a node of an earlier version
    /// doesn't tell.
    #[serde(default)]
    pub ended_by: Option<EndedBy>,
    /// The peer at the moment when it left.
    #[serde(default)]
    pub last_seen: Option<Box<Peer>>,
}

// The fractions in a `Peer` are never NaN.
impl Eq for AbsentPeer {}

/// Why a peer is not connected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Absence {
    /// The first attempt has no result yet.
    Dialing,
    /// The last attempt failed for this reason.
    Refused(String),
    /// The connection ended for this reason.
    Left(String),
}

/// Who has ended a connection, as one of its ends sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum EndedBy {
    /// This node, for example because the peer didn't answer.
    Node,
    Peer,
    /// Neither: the connection broke.
    #[serde(other)]
    Network,
}

impl EndedBy {
    /// `dropped`, `left` or `lost`.
    pub const fn verb(self) -> &'static str {
        match self {
            Self::Node => "dropped",
            Self::Peer => "left",
            Self::Network => "lost",
        }
    }
}
