//! The problems that [`crate::state::diagnosis`] finds.

use rumormill_node::chain::NodeId;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub kind: ProblemKind,
    pub severity: Severity,
    /// `n2 is down (its process has ended)`
    pub text: String,
    /// The keys of the dashboard that help while the subject is selected: `Press r to restart it`.
    /// May be empty.
    pub keys: String,
    /// What Enter opens.
    pub subject: Subject,
}

impl Problem {
    /// The text and the keys, for the dashboard.
    pub fn text_with_keys(&self) -> String {
        if self.keys.is_empty() {
            self.text.clone()
        } else {
            format!("{}. {}", self.text, self.keys)
        }
    }
}

/// Together with the subject, this identifies a problem from snapshot to snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ProblemKind {
    #[default]
    NodeDown,
    NodePaused,
    Partition,
    TipsDisagree,
    Syncing,
    SyncStalled,
    Lagging,
    NoPeers,
    Unstored,
    /// The part that fails.
    Failure(String),
    /// The text of a warning.
    Warned(String),
    /// The id of the banned peer.
    Banned(String),
    LowReputation,
    FullOutbox,
    NoMiner,
    ChainStalled,
    Overload,
    SlowLinks,
    /// Position of the expectation.
    ExpectationMissed(usize),
    /// The id of the payment.
    PaymentReversed(super::TxId),
    CannotFollow,
    /// The node cannot follow some of its peers, but most are fine.
    PeerNotFollowed,
    ClockDiffers,
    UnprovenHeight,
    PeerSilent,
    PeerFlooding,
    /// The link to the peer with this id keeps dropping.
    LinkDropping(NodeId),
    SyncPaused,
}

/// What a node reports when it has had no new block for much longer than the block time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Stall {
    /// Target time between blocks.
    pub block_time: Duration,
    /// Expected number of hashes for the next block, if each block takes hashes.
    pub hashes: Option<u64>,
    /// How far the last blocks are ahead of the node's clock, if no valid block can follow yet.
    pub ahead: Option<Duration>,
}

/// Ordered from mild to severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Resolves by itself.
    Notice,
    Warning,
    Critical,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Subject {
    #[default]
    Cluster,
    /// Index of a node.
    Node(u32),
    Peer {
        /// Index of the node that has the connection.
        node: u32,
        connection: u64,
    },
}
