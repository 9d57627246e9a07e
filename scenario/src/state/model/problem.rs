//! The problems that [`crate::state::diagnosis`] finds.

use rumormill_node::chain::NodeId;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub kind: ProblemKind,
    pub severity: Severity,
    /// A description of the problem, such as `n2 is down (its process has ended)`.
    pub text: String,
    pub remedy: Option<Remedy>,
    /// The node or peer that the problem is about, which the dashboard opens on Enter.
    pub subject: ProblemSubject,
}

/// An action that helps with a problem while its node is selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    Restart,
    Connect,
    SlowDown,
    ShowPeers,
    ShowLog,
    ShowLastLines,
}

impl Remedy {
    pub fn with_key(self, key: &str) -> String {
        let purpose = match self {
            Self::Restart => "restart it",
            Self::Connect => "connect to one",
            Self::SlowDown => "slow down the run",
            Self::ShowPeers => "see the peers",
            Self::ShowLog => "see the log",
            Self::ShowLastLines => "see its last log lines",
        };
        format!("Press {key} to {purpose}")
    }
}

/// The kind of a problem. Together with its subject, this identifies the problem from snapshot to
/// snapshot.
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
    /// The named component of a node is failing.
    Failure(String),
    /// A node has logged a warning with the given text.
    Warned(String),
    /// The peer with the given id has been banned.
    Banned(String),
    LowReputation,
    FullOutbox,
    NoMiner,
    ChainStalled,
    Overload,
    SlowLinks,
    /// The expectation at the given position in the list was missed.
    ExpectationMissed(usize),
    /// A reorg has reversed the payment with the given id.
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

/// A node's report that it has had no new block for much longer than the block time.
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

/// How serious a problem is, ordered from mild to severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// A mild problem that resolves by itself.
    Notice,
    Warning,
    Critical,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ProblemSubject {
    #[default]
    Cluster,
    /// The problem is about the node with the given index.
    Node(u32),
    Peer {
        /// Index of the node that has the connection.
        node: u32,
        connection: u64,
    },
}
