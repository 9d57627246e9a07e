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
