//! The data that the dashboard draws.
//!
//! The state of a run (a cluster, a single node or a replay) gives immutable [`Snapshot`]s, and the
//! dashboard only reads them. All times are run times: durations since the start of the run,
//! virtual in a simulation. Watched nodes have started before their dashboard, so its run times are
//! counted from the Unix epoch; see [`Clock::began`].

use crate::preset::{Moment, Stage, StageFigure};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use strum::{EnumString, IntoStaticStr};

mod absent_peer;
mod answer;
pub(super) mod assessment;
mod blocks;
mod class;
mod command;
pub(super) mod condition;
mod conversation;
mod curve;
mod discovery;
mod failure;
mod host;
mod host_status;
mod ids;
mod known;
mod link;
mod lookup;
mod misconduct;
mod past;
mod payment;
mod peer;
mod peer_trouble;
mod problem;
mod recent_event;
mod relay;
mod reputation;
mod run_snapshot;
mod sequence;
mod sync_details;
mod sync_status;

pub use crate::compat::commands::{RunCommand, UserCommand};
pub use crate::topology::Layout;
pub use absent_peer::{Absence, AbsentPeer, EndedBy};
pub use answer::{Answer, Began, Receipt, Refusal, Sent, answer_text};
pub use assessment::Remedy;
pub use blocks::{
    BlockLine, BlockPlace, Branch, ChainBlock, EarlierBlocks, RefusedCopy, Reorg, branch_letter,
};
pub use class::{ClassTopology, Standing};
pub use command::{
    EntryId, FaultRequest, HostCommand, NodeRequest, PlaybackRequest, RunRequest, UndoTarget,
};
pub use conversation::{Conversation, ConversationFilter, ConversationLine, FieldLine, Glossary};
pub use curve::Curve;
pub use discovery::{AddressBook, Dials, KnownAddress};
pub use failure::{FailureKind, FailureMark, RunFailure};
pub use host::{Abilities, Capability, CommandSet, Host, HostKind};
pub use host_status::{Directions, HostReport, HostStatus, Undoable};
pub(crate) use ids::{replace_ids, with_short_ids};
pub use known::Known;
pub use link::{BrokenLink, Link, LinkEnd};
pub use lookup::{Fork, total_blocks, total_work};
pub use misconduct::Misconduct;
pub use past::{EventGroup, Past};
pub use payment::{Involvement, Payment, PaymentStep};
pub use peer::{Ban, ExternalPeer, Outbox, Peer, Penalties, ReputationChange};
pub use peer_trouble::PeerTrouble;
pub use problem::{Problem, ProblemKind, Severity, Stall, Subject};
pub use recent_event::{RecentEvent, TrackRecord, Trouble};
pub use relay::{Hop, Relay, RelayKind};
pub use reputation::{ReputationCause, ReputationTerm};
pub use rumormill_node::capture::Frame;
pub use rumormill_node::chain::{AccountId, ChainId, PaymentStatus, Rival, Transfer, TxId};
pub use rumormill_node::link::LinkConditions;
pub use rumormill_node::proto::{
    DialState, Direction, KindTraffic, Obstacle, ProtocolValue, Reachability, SyncPhase, Time,
};
pub use run_snapshot::RunSnapshot;
pub use sequence::{
    Delivery, Mark, NodeValues, Sequence, SequenceEntry, SequenceMessage, SequenceRow,
};
pub use sync_details::{AwaitedBlock, FinishedCatchUp, Senders, SyncDetails};
pub use sync_status::SyncStatus;

/// The state of a run at one moment.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Snapshot {
    /// A counter that rises with each snapshot.
    pub generation: u64,
    /// The preset's title, or the node's name.
    pub title: String,
    /// The preset's description; may be empty.
    pub about: String,
    /// The line that the preset shows during the whole run; may be empty.
    pub headline: String,
    pub layout: Layout,
    pub seed: Option<u64>,
    pub clock: Clock,
    /// The observed nodes, sorted by index.
    pub nodes: Vec<Node>,
    /// The links between the nodes, and to external peers, sorted by their ends.
    pub links: Vec<Link>,
    /// Peers that are not observed themselves, sorted by id.
    pub external_peers: Vec<ExternalPeer>,
    /// The problems that the [diagnosis](super::diagnosis) has found, worst first.
    pub problems: Vec<Problem>,
    /// Recently relayed messages, newest first. Snapshots share those that have not changed.
    pub relays: Vec<Arc<Relay>>,
    /// The blocks of the last 100 heights on all branches, sorted by height and then by time.
    pub chain: Vec<ChainBlock>,
    /// Recent payments, and older ones that [need attention](Payment::needs_attention), newest
    /// first.
    pub payments: Vec<Arc<Payment>>,
    /// Recent reorgs, newest first.
    pub reorgs: Vec<Arc<Reorg>>,
    /// Traffic of all nodes together, one sample a second, oldest first, at most 120. The last one
    /// is the sum of those of the nodes.
    pub traffic: Vec<TrafficSample>,
    pub totals: Totals,
    pub faults: Vec<FaultLine>,
    /// Past and future events of the scenario, in order of time.
    pub timeline: Vec<TimelineLine>,
    /// The scenes of the story so far; of a very long one, the latest.
    pub story: Vec<Moment>,
    pub expectations: Vec<ExpectationLine>,
    /// Names and ids of nodes elsewhere: the other members of a class.
    pub others: Vec<(String, String)>,
    /// The members of a class, the best first; `None` in other runs.
    pub ranking: Option<Vec<Standing>>,
    /// The message counters of all nodes together, sorted by message kind.
    pub messages: Vec<MessageCount>,
    /// The commands that this run accepts from the user.
    pub controls: Abilities,
    /// The recording that is being replayed, or `None` in a live run.
    pub recording: Option<Recording>,
    /// The result of the last command, and when it was carried out.
    pub notice: Option<(Duration, String)>,
    /// The recent log lines, oldest first.
    pub logs: Vec<Arc<LogLine>>,
    pub load: Load,
    /// The notable recent events that the dashboard lists, newest first.
    pub events: Vec<Arc<RecentEvent>>,
    pub kind: RunKind,
    /// The recent messages and actions of custom protocols, as a sequence diagram. `None` if the
    /// run has no custom protocol.
    pub sequence: Option<Sequence>,
    /// The captured messages of the links that a demo or lesson shows, and of the link that the
    /// user looked at last.
    pub conversations: Vec<Arc<Conversation>>,
    /// Why the run has failed, oldest first.
    pub failures: Vec<Arc<RunFailure>>,
    /// Whether the run is a cluster that doesn't use the chain: no node has a block or mines.
    pub is_chainless: bool,
    /// What a demo or lesson shows in place of the usual views, or `None` if the run has no such
    /// stage.
    pub stage: Option<Arc<Stage>>,
    /// The time series of each figure that a demo or lesson plots.
    pub curves: BTreeMap<StageFigure, Arc<Curve>>,
    /// The number of payments that wait for a block, whether [`payments`](Self::payments) lists
    /// them or not; `None` if it is unknown.
    pub waiting_payments: Option<u64>,
    /// The number of recently reversed payments that [`payments`](Self::payments) has no room for.
    pub unlisted_reversals: u64,
    /// The number of earlier scenes that [`story`](Self::story) has no room for.
    pub unlisted_scenes: usize,
    /// The payments that a miner has selected for its next block, in order; `None` unless the stage
    /// shows them.
    pub next_block: Option<Arc<[TxId]>>,
    /// The name of the watched nodes' network, if they report it.
    pub network: Option<String>,
    /// A snapshot for each other network that has watched nodes. Each has its own chain.
    pub other_networks: Vec<Arc<Snapshot>>,
    /// Whether the single node sends small sample payments to its peers.
    pub sends_sample_payments: bool,
    /// The number of notes so far. Each note is a slide, which a presenter can return to.
    pub slide: u32,
    /// The highest index of a removed node.
    pub last_removed: Option<u32>,
}

/// The kind of a run, by the nodes that it observes: its own, remote ones, or a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunKind {
    /// The run observes one node in this process, including that node's earlier runs.
    Node,
    /// The run watches nodes in other processes, which may have been running for a long time.
    Watch,
    /// The nodes start with the run: a cluster or a class. Recordings of earlier versions have no
    /// other kind.
    #[default]
    #[serde(other)]
    Experiment,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Clock {
    pub elapsed: Duration,
    pub mode: ClockMode,
    /// Target speed in percent of real time, or [`Clock::FULL_SPEED`].
    pub speed_percent: u32,
    /// The speed of the last seconds in percent of real time; `None` before it is measured.
    pub measured_percent: Option<u32>,
    /// The run time at which the dashboard or the recording began.
    pub began: Duration,
    /// The time of day at the run time zero; `None` in an experiment, where only run times matter.
    pub origin: Option<Time>,
}

impl Clock {
    /// The time since the dashboard or the recording began.
    pub const fn position(&self) -> Duration {
        self.elapsed.saturating_sub(self.began)
    }

    /// Returns the target speed in percent of real time, or `None` while the run is paused or has
    /// ended.
    pub fn live_speed(&self) -> Option<u32> {
        (self.mode == ClockMode::Live).then_some(self.speed_percent)
    }

    /// The speed that means "as fast as the machine can go". [`UserCommand::Speed`] accepts it too.
    pub const FULL_SPEED: u32 = u32::MAX;
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClockMode {
    #[default]
    Live,
    Paused,
    Ended,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Node {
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
    pub reason: Option<String>,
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
    pub sync: Sync,
    /// The size of the node's mempool: the number of transactions, and their bytes.
    pub mempool: (u64, u64),
    /// The most bytes per second that the node sends to one peer.
    pub peer_bandwidth: Option<u64>,
    /// The balance of the node's account, in hundredths of a coin.
    pub balance: u64,
    /// The node's hash rate and difficulty, or `None` if it doesn't mine.
    pub mining: Option<Mining>,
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
    pub bans: Vec<Ban>,
    /// The node's traffic, one sample a second, oldest first, at most 120. The last one is the sum
    /// of the rates of its peers.
    pub traffic: Vec<TrafficSample>,
    /// Whether the traffic rates of the node and its peers are still unknown, because they take two
    /// readings of its counters.
    pub lacks_rates: bool,
    /// The last blocks of the node's main chain, newest first, at most 32.
    pub blocks: Vec<BlockLine>,
    /// Size of the address book.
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
    /// The node's recent outages and troubles. Only watched nodes have a record, and other nodes
    /// that run after a sleep or a freeze.
    #[serde(skip)]
    pub record: Option<TrackRecord>,
    pub dials: Dials,
    /// The node's address book, if it reports one. The nodes of a cluster don't.
    pub address_book: Option<Arc<AddressBook>>,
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
pub struct Sync {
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
    /// The speed of the sync in blocks per second, or 0 if it is unknown. See [`Sync::speed`].
    pub blocks_per_second: f64,
    /// Estimated time until the target is reached, rounded to one or two digits.
    pub eta: Option<Duration>,
    /// Name of the peer that headers are downloaded from.
    pub from: Option<String>,
    /// Downloaded part of the state in percent, while the node starts from a snapshot.
    pub state: Option<u8>,
    /// The number of blocks still missing from before the state snapshot that the node started
    /// from.
    pub history: u64,
    /// Height at which the synchronization began.
    pub start: u64,
    /// Blocks above the tip that are requested or waiting for validation, in order and without gaps
    /// between equal states.
    pub ranges: Vec<BlockRange>,
    /// When the download last made progress, if that was too long ago.
    pub stalled_since: Option<Duration>,
    /// Why the node can't follow the chain of most of its peers.
    pub obstacle: Option<Obstacle>,
}

impl Sync {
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
pub struct Mining {
    pub tries_per_second: u64,
    /// The expected number of hashes needed to mine a block.
    pub difficulty: u64,
}

/// An entry of the preset's timeline, as the dashboard lists it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineLine {
    pub at: Duration,
    pub text: String,
    pub done: bool,
    /// The number of further timeline entries that this line stands for, in an excerpt of a long
    /// timeline.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub more: usize,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

/// An expectation of the preset, with its verdict and measured value so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectationLine {
    pub text: String,
    pub verdict: Verdict,
    /// The value that has been measured for the expectation so far, as text.
    pub measured: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum Verdict {
    #[default]
    Pending,
    Met,
    Missed,
    /// The expectation wasn't met, but the user has changed the run. The preset promises nothing
    /// about such a run.
    Ungraded,
}

/// The counters for one kind of message, summed over all nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageCount {
    pub kind: String,
    /// The number of messages received since the start.
    pub count: u64,
    /// The number of messages received per second.
    pub rate: u64,
    /// Bytes received since the start.
    pub bytes: u64,
    /// Messages sent since the start, each receiver counted. Those that a full outbox dropped later
    /// are included.
    pub sent: u64,
    /// The number of received items since the start that their receiver already had.
    pub duplicates: u64,
    /// The number of received items dropped since the start for reasons other than being
    /// duplicates, by reason.
    pub dropped: BTreeMap<String, u64>,
}

/// The recording that is replayed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recording {
    pub length: Duration,
    /// Notable moments to jump to, in order.
    pub marks: Vec<(Duration, String)>,
    /// Whether the recording's file ends in the middle of a line.
    pub truncated: bool,
    /// The times of the notes in the recording's story.
    pub notes: Vec<Duration>,
    /// The number of recorded events that are skipped, because only a newer version knows their
    /// kind.
    pub unknown_events: u64,
}

/// Bytes and messages per second, in and out. Like all traffic rates, they are averaged over about
/// 5 seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TrafficSample {
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub messages_in: u64,
    pub messages_out: u64,
}

/// Counters of all nodes together, since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Totals {
    /// The number of reorgs, counting each node that switches branches.
    pub reorgs: u64,
    /// The number of reorgs, counting nodes that switch branches together as one.
    pub combined_reorgs: u64,
    pub bytes_in: u64,
    pub messages_in: u64,
    /// The number of received copies and announced payments that their receiver already knew. One
    /// message can contain many.
    pub duplicates: u64,
    /// Packets lost on links, which are sent again, and messages dropped from full outboxes, which
    /// are not.
    pub drops: u64,
}

/// An active fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultLine {
    /// The fault's number, which is shown to the user and is unique within a run.
    pub number: u32,
    pub kind: FaultKind,
    /// The nodes that the fault kills, pauses, cuts off or makes misbehave. Empty for other kinds
    /// of fault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<u32>,
    /// A description of the fault, such as `loss 20% n5 -> n6`.
    pub text: String,
    /// The entry of a preset's timeline that injects this fault:
    /// `{ at = "5s", fault = { kill = "n2", for = "3s" } }`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub preset: String,
    pub since: Duration,
    /// When the fault ends by itself, if it does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Duration>,
}

impl FaultLine {
    /// Returns the time left until the fault ends, or `None` if it doesn't end by itself.
    pub fn time_left(&self, now: Duration) -> Option<Duration> {
        self.until.map(|until| until.saturating_sub(now))
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum FaultKind {
    Kill,
    Pause,
    Partition,
    /// A fault that cuts individual links.
    Cut,
    Latency,
    Loss,
    Bandwidth,
    /// Any other kind of fault, including the kinds of later versions.
    #[default]
    #[serde(other)]
    Other,
}

/// The level of a log line, ordered from severe to verbose.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    EnumString,
    IntoStaticStr,
)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum LogLevel {
    Error,
    Warn,
    #[default]
    Info,
    Debug,
    Trace,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LogLine {
    /// A sequence number that rises with each log line of the run.
    pub number: u64,
    pub at: Duration,
    pub level: LogLevel,
    /// Index of the node that the line is about.
    pub node: Option<u32>,
    /// The subsystem that the log line is about, such as `sync`, `peers` or `mining`.
    pub target: String,
    pub text: String,
    /// How long before this run the log line was written, if it is from the node's previous run.
    /// [`at`](Self::at) is then zero.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before_start: Option<Duration>,
}

/// Resource usage of this process.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Load {
    /// The CPU usage of this process in percent of one core, or `None` if it is unknown.
    pub cpu_percent: Option<f64>,
    /// How far the run is behind its clock. It grows when the machine is overloaded.
    pub lag: Duration,
}
