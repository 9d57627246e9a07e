//! What a node knows about its peers.

use super::{Direction, KindTraffic, NodeSnapshot, Obstacle, Reason, ReputationTerm};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// A connection of a node, as that node sees it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Peer {
    /// Number of the connection. A new connection to the same peer has a new number.
    pub connection: u64,
    /// Index of the peer, if it is an observed node.
    pub node: Option<u32>,
    /// The peer's id, as 64 hex digits.
    pub id: String,
    /// The peer's name, such as `n3`, or its short id.
    pub name: String,
    pub address: String,
    pub direction: Direction,
    /// Whether the handshake with the peer has completed.
    pub is_ready: bool,
    /// User agent, such as `rumormill/0.1.0`.
    pub agent: String,
    /// The version of the wire protocol that the connection uses.
    pub version: u32,
    /// The balance of the peer's account at this node's tip, in hundredths of a coin. Nodes of a
    /// cluster do not report it.
    pub balance: Option<u64>,
    /// The height of the peer's tip, as it last reported or revealed it. It is only for display.
    pub height: u64,
    /// Last round-trip time; `None` before the first pong, and while the peer is silent.
    pub rtt: Option<Duration>,
    /// The latest round-trip times to the peer in microseconds, oldest first, at most 32.
    pub rtt_history: Vec<u64>,
    /// The peer's traffic in bytes per second, in and out, including its previous connections.
    pub rate: (u64, u64),
    /// Bytes in and out since the connection was made.
    pub bytes: (u64, u64),
    /// Messages in and out since the connection was made.
    pub messages: (u64, u64),
    /// The peer's reputation score, from -100 to 100.
    pub reputation: f64,
    /// The latest changes of the peer's reputation, newest first, at most 16.
    pub reputation_history: Vec<ReputationChange>,
    /// Blocks requested from the peer, and how many may be requested at a time.
    pub requested_blocks: (u32, u32),
    /// The blocks that the peer has sent in the node's current download, or else in its last long
    /// one. Without either, those since the connection was made.
    pub received_blocks: u64,
    /// The download speed from the peer in blocks per second, or 0 if it is unknown. See
    /// [`Peer::speed`].
    pub blocks_per_second: f64,
    /// The last request sent to the peer, such as `block 12010`.
    pub last_request: Option<String>,
    /// The last thing received from the peer, such as `block 12011`.
    pub last_received: Option<String>,
    pub connected_at: Duration,
    pub outbox: OutboxReading,
    /// Blocks, transactions and published messages from the peer that the node did not relay, by
    /// reason.
    pub drops: Vec<(String, u64)>,
    /// How long the peer took to confirm the last message with a receipt.
    pub receipt: Option<Duration>,
    /// The node's health score for the peer, in percent.
    pub health: Option<u8>,
    /// How much of its rate limit for unrequested messages the peer has used, in percent.
    pub rate_used: u8,
    /// Whether hole punching made the connection.
    pub is_punched: bool,
    /// The peer's traffic in bytes per second, both directions together: a sample for each
    /// five seconds of the last minute, oldest first.
    pub rate_history: Vec<u64>,
    /// Penalties of about the last minute that [`reputation_history`](Self::reputation_history) has
    /// no room for, newest first.
    pub unlisted_penalties: Vec<Penalties>,
    /// Whether the peer's [`name`](Self::name) comes from the cluster or class. Otherwise it is the
    /// peer's own claim, its address or its short id.
    pub has_given_name: bool,
    /// Whether the peer's [`height`](Self::height) may be too low, because it doesn't report its
    /// tip.
    pub is_height_lower_bound: bool,
    /// Since when the peer has reported a height that the node hasn't reached.
    pub ahead_since: Option<Duration>,
    /// Since when the peer has sent nothing, if a pong is overdue.
    pub silent_since: Option<Duration>,
    /// How many seconds the peer's clock is ahead, if the clocks differ enough for one side to
    /// refuse the other's blocks.
    pub clock_offset: Option<i64>,
    /// Why the node can't follow the peer's chain.
    pub obstacle: Option<Obstacle>,
    /// When anything last arrived from the peer, as of the node's last report. `None` if the node
    /// doesn't report that.
    pub heard_at: Option<Duration>,
    /// The traffic on the connection by message kind, since it was made. `None` if the node doesn't
    /// count that.
    pub kinds: Option<Arc<[KindTraffic]>>,
    /// The number of requests that the peer has answered in time, and the number that it has
    /// answered or missed. `None` if the node doesn't count them.
    pub requests: Option<(u64, u64)>,
    /// The terms that add up to the peer's [`reputation`](Self::reputation), the penalties first.
    pub reputation_terms: Vec<ReputationTerm>,
    /// The number of messages per second that the peer sends.
    pub message_rate: u64,
    /// When the peer's reported height last rose by so many blocks that it must have downloaded
    /// them.
    pub downloaded_at: Option<Duration>,
}

impl Peer {
    /// The prefix of a practice peer's user agent.
    pub(crate) const PRACTICE_PROGRAM: &str = "practice/";

    /// Returns the download speed from the peer in blocks per second. It is `None` until two
    /// batches have arrived, and while none arrive.
    pub fn speed(&self) -> Option<f64> {
        (self.blocks_per_second > 0.0).then_some(self.blocks_per_second)
    }

    /// Whether this is a practice peer of `node`. Anybody can claim that, so it also has to connect
    /// from the node's own machine.
    pub fn is_practice_peer_of(&self, node: &NodeSnapshot) -> bool {
        if !self.agent.starts_with(Self::PRACTICE_PROGRAM) {
            return false;
        }

        let Some(ip) = ip_of(&self.address) else { return false };
        ip.is_loopback() || ip_of(&node.address) == Some(ip)
    }
}

fn ip_of(address: &str) -> Option<IpAddr> {
    Some(address.parse::<SocketAddr>().ok()?.ip())
}

/// The queue of messages that are waiting to be sent to a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OutboxReading {
    pub messages: u64,
    pub bytes: u64,
    /// How long the oldest queued message has waited.
    pub age: Duration,
    /// The number of messages dropped from the queue so far, because there was no room or they were
    /// too old.
    pub dropped: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReputationChange {
    pub at: Duration,
    pub delta: f64,
    /// The reputation after the change.
    pub value: f64,
    pub reason: Reason,
}

/// The sum of a peer's penalties for one reason within a second.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Penalties {
    pub at: Duration,
    pub reason: Reason,
    pub count: u64,
    /// The reputation points that the penalties have cost together.
    pub loss: f64,
}

/// A ban of a peer or of an IP address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ban {
    /// The peer's name or short id, or the IP address.
    pub name: String,
    /// The peer's id, 64 hex digits, or the IP address.
    pub id: String,
    pub reason: Reason,
    pub until: Duration,
    /// Whether the user asked for the ban.
    pub is_by_user: bool,
}

/// A peer of an observed node that isn't observed itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExternalPeer {
    /// The peer's name, or else its short id.
    pub name: String,
    /// The last known height of the peer's tip.
    pub height: u64,
}
