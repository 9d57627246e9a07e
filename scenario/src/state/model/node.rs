//! An observed node: its state, its chain, its sync and its mining.

use super::{
    AbsentPeer, AddressBookExcerpt, Ban, BlockLine, BrokenLink, Dials, Obstacle, Peer,
    ProtocolValue, Reachability, Reason, RecentEvent, ReputationRules, Stall, SyncPhase,
    TrackRecord, TrafficSample,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use strum::IntoStaticStr;

/// The state of one observed node in a snapshot.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeSnapshot {
    /// The node's index in the cluster.
    pub index: u32,
    /// The node's name: `n0`, or a configured one. A single node without a name is called by its
    /// port, such as `:8081`.
    pub name: String,
    /// The node's id, as 64 hex digits.
    pub id: String,
    /// The address that the node listens on.
    pub address: String,
    /// The group or region that the preset puts the node in.
    pub group: Option<String>,
    /// The node's kind of misbehavior, such as `spam`, or `None` for an honest node.
    pub adversary: Option<String>,
    pub state: NodeState,
    pub state_since: Duration,
    /// When the node lost its last connection to a peer.
    pub alone_since: Duration,
    /// Why the node is down.
    pub reason: Option<Reason>,
    /// Whether a fault has paused the node.
    pub is_paused: bool,
    /// The height of the node's tip. See [`lasting`](Self::lasting) for a node that isn't running.
    pub height: u64,
    /// The id of the node's tip, as 64 hex digits.
    pub tip: String,
    /// The number of the branch that the node's tip is on, while the running nodes' tips are on
    /// different branches.
    pub branch: Option<u8>,
    /// The number of blocks by which the node is behind the best tip of all nodes.
    pub lag: u64,
    pub tip_since: Duration,
    /// The node's report that its chain has stopped growing at the current tip, if it has.
    pub stall: Option<Stall>,
    pub sync: NodeSync,
    /// The size of the node's mempool: the number of transactions, and their bytes.
    pub mempool: (u64, u64),
    /// The most bytes per second that the node sends to one peer.
    pub peer_bandwidth: Option<u64>,
    /// What the running node has measured of its uplink, if it has found a limit.
    pub uplink: Option<rumormill_node::proto::UplinkReading>,
    /// The balance of the node's account, in hundredths of a coin.
    pub balance: u64,
    /// The node's hash rate and difficulty, or `None` if it doesn't mine.
    pub mining: Option<NodeMining>,
    /// The number of blocks that the node mined and that became its tip.
    pub blocks_mined: u64,
    pub blocks_received: u64,
    /// The number of transactions on the node's main chain.
    pub transactions: u64,
    /// Number of reorgs, and the depth of the deepest.
    pub reorgs: (u64, u64),
    pub peers: Vec<Peer>,
    /// The peers that the node is dialing or that have left, the latest first. Snapshots share
    /// those that have not changed.
    pub absent_peers: Vec<Arc<AbsentPeer>>,
    /// Limit of inbound and outbound connections together.
    pub max_peers: u32,
    /// The number of blocks that the node could not store.
    pub unstored_blocks: u64,
    /// The node's components that are failing now, each with its name and error message.
    pub failures: Vec<(String, String)>,
    /// The last warnings and when they were given, oldest first, at most 4.
    pub warnings: Vec<(Duration, String)>,
    /// The number of warnings since the node started.
    pub warning_count: u64,
    /// Whether the node is the first of its network, and so needs no peers: it knows no address and
    /// never had a peer.
    pub is_first: bool,
    /// Whether the node's last report said that its user has taken it offline. Ask
    /// [`Snapshot::is_offline`](super::Snapshot::is_offline), which may know sooner.
    pub is_offline: bool,
    /// When the node drops or bans a peer, and for how long. `None` if it doesn't report that.
    pub rules: Option<ReputationRules>,
    pub bans: Vec<Ban>,
    /// The node's traffic, one sample a second, oldest first, at most 120. It includes the
    /// connections that have closed.
    pub traffic: Vec<TrafficSample>,
    /// The bytes that the node has received and sent since it started. They are too low if it
    /// [`lacks_history`](Self::lacks_history).
    pub bytes: (u64, u64),
    /// Whether the traffic rates of the node and its peers are still unknown, because they take two
    /// readings of its counters.
    pub lacks_rates: bool,
    /// The last blocks of the node's main chain, newest first, at most 32.
    pub blocks: Vec<BlockLine>,
    /// The number of addresses in the node's address book.
    pub known_addresses: u32,
    /// The number of known addresses that the node has connected to at least once.
    pub tried_addresses: u32,
    /// Counters of peer discovery by name: `exchange addresses`, `links recovered`.
    pub connectivity: Vec<(String, u64)>,
    /// Whether other nodes can dial this node.
    pub reachability: Reachability,
    /// The values that the node's custom protocols have set, by name. Node ids in them are replaced
    /// by names.
    pub values: BTreeMap<String, ProtocolValue>,
    /// When the node last started.
    pub started_at: Duration,
    /// The number of transactions that blocks have taken since the node last reported its
    /// [`mempool`](Self::mempool), which it does once a second.
    pub left_mempool: u64,
    /// Whether the node counts as down only because it doesn't answer, so that it may still be
    /// running.
    pub is_silent: bool,
    /// Whether this is a watched node that hasn't sent its history, so that its counts of blocks
    /// and reorgs are too low.
    pub lacks_history: bool,
    /// The node's recent outages and troubles. Watched nodes have such a record. Other nodes only
    /// have one if they are running after a sleep or a freeze.
    #[serde(skip)]
    pub record: Option<TrackRecord>,
    pub dials: Dials,
    /// The node's address book, if it reports one. The nodes of a cluster don't.
    pub address_book: Option<Arc<AddressBookExcerpt>>,
    /// Height of the last block that a protocol has made final.
    #[serde(default)]
    pub final_height: Option<u64>,
    /// Whether the node has no name of its own, so that [`name`](Self::name) is its port or its
    /// short id.
    pub is_unnamed: bool,
    /// The number of further bans that [`bans`](Self::bans) has no room for.
    pub unlisted_bans: u64,
    /// The number of payments that the node would put into its next block, as of its last report.
    /// `None` if it doesn't report that.
    pub next_block: Option<u64>,
    /// Whether a custom protocol has had the node build a block.
    pub has_built_blocks: bool,
    /// Whether this is a watched node that is down because it was asked to stop.
    pub has_stopped_cleanly: bool,
    /// The events that the node's own dashboard lists, if it is one of several watched nodes.
    #[serde(skip)]
    pub events: Option<Arc<[Arc<RecentEvent>]>>,
    /// The connections to peers that have broken in the last minutes, oldest first.
    #[serde(skip)]
    pub broken_links: Vec<BrokenLink>,
    /// Since when the information about the node's chain is stale, because its machine or its
    /// watcher's has been asleep or frozen.
    #[serde(skip)]
    pub outdated_since: Option<Duration>,
}

/// The overall state of a node, ordered from good to bad.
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
    Serialize,
    Deserialize,
)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum NodeState {
    /// The node hasn't reported any event yet.
    #[default]
    Starting,
    Ok,
    /// The node is behind, and is downloading blocks.
    Syncing,
    /// The node is behind, but isn't downloading blocks.
    Lagging,
    Down,
}

impl NodeState {
    pub(crate) const fn is_running(self) -> bool {
        !matches!(self, Self::Down | Self::Starting)
    }
}

/// Chain synchronization of a node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeSync {
    pub phase: SyncPhase,
    /// Whether the node had the whole chain, and has only asked for headers since.
    pub was_complete: bool,
    /// When the synchronization began, or when it was completed.
    pub since: Duration,
    /// The height that the sync is trying to reach.
    pub target: u64,
    /// Height of the best known header.
    pub headers: u64,
    /// Blocks downloaded since synchronization began.
    pub downloaded: u64,
    /// Blocks validated since synchronization began.
    pub validated: u64,
    /// The speed of the sync in blocks per second, or 0 if it is unknown. See [`NodeSync::speed`].
    pub blocks_per_second: f64,
    /// Estimated time until the target is reached, rounded to one or two digits.
    pub eta: Option<Duration>,
    /// Name of the peer that headers are downloaded from.
    pub from: Option<String>,
    /// Downloaded part of the state in percent, while the node starts from a snapshot.
    pub state: Option<u8>,
    /// The number of old blocks that the node lacks, because it has pruned them, skipped them for a
    /// snapshot, or lost them.
    pub history: u64,
    /// Height at which the synchronization began.
    pub start: u64,
    /// The ranges of blocks above the tip that are requested or waiting for validation, in order.
    /// Adjacent blocks in the same state form one range.
    pub ranges: Vec<BlockRange>,
    /// When the download last made progress, if that was too long ago.
    pub stalled_since: Option<Duration>,
    /// Why the node can't follow the chain of most of its peers.
    pub obstacle: Option<Obstacle>,
}

impl NodeSync {
    /// Returns the speed of the sync in blocks per second. It is `None` until two batches have
    /// arrived, and while none arrive.
    pub fn speed(&self) -> Option<f64> {
        (self.blocks_per_second > 0.0).then_some(self.blocks_per_second)
    }
}

/// A range of consecutive block heights that are in the same download state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BlockRange {
    pub first: u64,
    pub last: u64,
    pub state: DownloadState,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DownloadState {
    /// The blocks have been requested from a peer.
    #[default]
    Requested,
    /// The blocks have been downloaded, and are waiting for validation.
    Downloaded,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeMining {
    pub tries_per_second: u64,
    /// The expected number of hashes needed to mine a block.
    pub difficulty: u64,
}
