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
    /// Rises with each snapshot.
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
    /// Sorted by their ends.
    pub links: Vec<Link>,
    /// Peers that are not observed themselves, sorted by id.
    pub external_peers: Vec<ExternalPeer>,
    /// Worst first; see [`super::diagnosis`].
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
    /// Sorted by kind.
    pub messages: Vec<MessageCount>,
    /// What can be done to this run.
    pub controls: Abilities,
    /// Set in a replay.
    pub recording: Option<Recording>,
    /// The result of the last command, and when it was carried out.
    pub notice: Option<(Duration, String)>,
    /// Oldest first.
    pub logs: Vec<Arc<LogLine>>,
    pub load: Load,
    /// Newest first.
    pub events: Vec<Arc<RecentEvent>>,
    pub kind: RunKind,
    /// What custom protocols have done lately; `None` if the run has none.
    pub sequence: Option<Sequence>,
    /// The messages on the links that are on the stage, and on the one that the user has looked at
    /// last.
    pub conversations: Vec<Arc<Conversation>>,
    /// Why the run has failed, oldest first.
    pub failures: Vec<Arc<RunFailure>>,
    /// It is a cluster in which no node has a block or mines.
    pub is_chainless: bool,
    /// `None` while the run has no stage.
    pub stage: Option<Arc<Stage>>,
    /// The numbers of the stage over time.
    pub curves: BTreeMap<StageFigure, Arc<Curve>>,
    /// The number of payments that wait for a block, whether [`payments`](Self::payments) lists
    /// them or not; `None` if it is unknown.
    pub waiting_payments: Option<u64>,
    /// Recently reversed payments that [`payments`](Self::payments) has no room for.
    pub unlisted_reversals: u64,
    /// Earlier scenes that [`story`](Self::story) has no room for.
    pub unlisted_scenes: usize,
    /// The payments that a miner has selected for its next block, in order; `None` unless the stage
    /// shows them.
    pub next_block: Option<Arc<[TxId]>>,
    /// The network of the watched nodes, if they tell it.
    pub network: Option<String>,
    /// The watched nodes of other networks, which have their own chains.
    pub other_networks: Vec<Arc<Snapshot>>,
    /// The single node sends small payments to its peers.
    pub sends_sample_payments: bool,
    /// The number of notes so far. Each note is a slide, which a presenter can return to.
    pub slide: u32,
    /// The highest index of a removed node.
    pub last_removed: Option<u32>,
}

/// What a run observes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunKind {
    /// One node in this process, with its earlier runs.
    Node,
    /// Nodes in other processes, which may have run for long.
    Watch,
    /// Nodes that begin with the run: a cluster or a class. Recordings of earlier versions have no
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

    /// The target speed while time passes.
    pub fn live_speed(&self) -> Option<u32> {
        (self.mode == ClockMode::Live).then_some(self.speed_percent)
    }

    /// As fast as the machine can; also in [`UserCommand::Speed`].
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
    /// Its number in the cluster.
    pub index: u32,
    /// `n0`, or a configured name. A single node without one is called by its port, such as
    /// `:8081`.
    pub name: String,
    /// 64 hex digits.
    pub id: String,
    /// The address that it listens on.
    pub address: String,
    /// The group or region that the preset puts it in.
    pub group: Option<String>,
    /// How it misbehaves, such as `spam`; `None` for an honest node.
    pub adversary: Option<String>,
    pub state: NodeState,
    pub state_since: Duration,
    /// When its last connection to a peer ended.
    pub alone_since: Duration,
    /// Why the node is down.
    pub reason: Option<String>,
    /// A fault pauses it.
    pub is_paused: bool,
    /// Height of its tip; see [`lasting`](Self::lasting).
    pub height: u64,
    /// Id of its tip, 64 hex digits.
    pub tip: String,
    /// The branch that its tip is on, while the tips of the running nodes are on different ones.
    pub branch: Option<u8>,
    /// Blocks behind the best tip of all nodes.
    pub lag: u64,
    pub tip_since: Duration,
    /// The chain has stalled since then.
    pub stall: Option<Stall>,
    pub sync: Sync,
    /// Number of transactions, and their bytes.
    pub mempool: (u64, u64),
    /// The most bytes per second that the node sends to one peer.
    pub peer_bandwidth: Option<u64>,
    /// In hundredths of a coin.
    pub balance: u64,
    /// `None` if the node does not mine.
    pub mining: Option<Mining>,
    /// Mined blocks that became the tip.
    pub blocks_mined: u64,
    pub blocks_received: u64,
    /// Transactions on its main chain.
    pub transactions: u64,
    /// Number of reorgs, and the depth of the deepest.
    pub reorgs: (u64, u64),
    pub peers: Vec<Peer>,
    /// Peers that it dials or that have left, the latest first. Snapshots share those that have not
    /// changed.
    pub absent_peers: Vec<Arc<AbsentPeer>>,
    /// Limit of inbound and outbound connections together.
    pub max_peers: u32,
    /// Blocks that the node could not store.
    pub unstored_blocks: u64,
    /// Parts of the node that fail at the moment, with what fails and why.
    pub failures: Vec<(String, String)>,
    /// The last warnings and when they were given, oldest first, at most 4.
    pub warnings: Vec<(Duration, String)>,
    /// Warnings since the node started.
    pub warning_count: u64,
    /// The node knows no address and never had a peer. It is the first of its network, and needs no
    /// peers.
    pub is_first: bool,
    pub bans: Vec<Ban>,
    /// One sample a second, oldest first, at most 120. The last one is the sum of the rates of the
    /// peers.
    pub traffic: Vec<TrafficSample>,
    /// Its rates of traffic and those of its peers are unknown, because they take two readings of
    /// its counters.
    pub lacks_rates: bool,
    /// The last blocks of its main chain, newest first, at most 32.
    pub blocks: Vec<BlockLine>,
    /// Size of the address book.
    pub known_addresses: u32,
    /// Known addresses that the node was connected to at least once.
    pub tried_addresses: u32,
    /// Counters of peer discovery by name: `exchange addresses`, `links recovered`.
    pub connectivity: Vec<(String, u64)>,
    /// Whether others can dial it.
    pub reachability: Reachability,
    /// What its custom protocols have set, by name. The ids of nodes are replaced by their names.
    pub values: BTreeMap<String, ProtocolValue>,
    /// When it last started.
    pub started_at: Duration,
    /// Transactions that blocks have taken since the node reported its [`mempool`](Self::mempool),
    /// which it does once a second.
    pub left_mempool: u64,
    /// It is down because it does not answer, so it may still run.
    pub is_silent: bool,
    /// It is watched, and does not tell what happened before: its numbers of blocks and reorgs are
    /// too low.
    pub lacks_history: bool,
    /// Only watched nodes have one, and others that run after a sleep or a freeze.
    #[serde(skip)]
    pub record: Option<TrackRecord>,
    pub dials: Dials,
    /// Nodes of a cluster do not report it.
    pub address_book: Option<Arc<AddressBook>>,
    /// Height of the last block that a protocol has made final.
    #[serde(default)]
    pub final_height: Option<u64>,
    /// It has no name of its own, so [`name`](Self::name) is its port or its short id.
    pub is_unnamed: bool,
    /// Further bans that [`bans`](Self::bans) has no room for.
    pub unlisted_bans: u64,
    /// How many payments it would put into its next block, as of its last report; `None` if it
    /// doesn't tell.
    pub next_block: Option<u64>,
    /// A protocol has had it build a block.
    pub has_built_blocks: bool,
    /// It is watched, and is down because it was asked to stop.
    pub has_stopped_cleanly: bool,
    /// The events that its own dashboard lists, if it is one of several watched nodes.
    #[serde(skip)]
    pub events: Option<Arc<[Arc<RecentEvent>]>>,
    /// The connections to peers that have broken in the last minutes, oldest first.
    #[serde(skip)]
    pub broken_links: Vec<BrokenLink>,
    /// Since when nothing new is known about its chain, because its machine or that of its watcher
    /// has been asleep or frozen.
    #[serde(skip)]
    pub outdated_since: Option<Duration>,
}

/// Ordered from good to bad.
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
    /// No event received yet.
    #[default]
    Starting,
    Ok,
    /// Behind, and downloading blocks.
    Syncing,
    /// Behind, and not downloading.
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
    /// Height to reach.
    pub target: u64,
    /// Height of the best known header.
    pub headers: u64,
    /// Blocks downloaded since synchronization began.
    pub downloaded: u64,
    /// Blocks validated since synchronization began.
    pub validated: u64,
    /// 0 if the speed is unknown; see [`Sync::speed`].
    pub blocks_per_second: f64,
    /// Estimated time until the target is reached, rounded to one or two digits.
    pub eta: Option<Duration>,
    /// Name of the peer that headers are downloaded from.
    pub from: Option<String>,
    /// Downloaded part of the state in percent, while the node starts from a snapshot.
    pub state: Option<u8>,
    /// Missing blocks from before the snapshot that the node started from.
    pub history: u64,
    /// Height at which the synchronization began.
    pub start: u64,
    /// Blocks above the tip that are requested or waiting for validation, in order and without gaps
    /// between equal states.
    pub ranges: Vec<BlockRange>,
    /// When the download last made progress, if that was too long ago.
    pub stalled_since: Option<Duration>,
    /// Why it cannot follow most of its peers.
    pub obstacle: Option<Obstacle>,
}

impl Sync {
    /// Blocks per second; `None` until two batches have arrived, and while none arrive.
    pub fn speed(&self) -> Option<f64> {
        (self.blocks_per_second > 0.0).then_some(self.blocks_per_second)
    }
}

/// Blocks of successive heights in the same state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BlockRange {
    pub first: u64,
    pub last: u64,
    pub state: DownloadState,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DownloadState {
    /// Requested from a peer.
    #[default]
    Requested,
    /// Downloaded, and waiting for validation.
    Downloaded,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Mining {
    pub tries_per_second: u64,
    /// Expected number of tries for a block.
    pub difficulty: u64,
}

/// An event of the scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineLine {
    pub at: Duration,
    pub text: String,
    pub done: bool,
    /// The number of further entries that it stands for, in an excerpt of a long timeline.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub more: usize,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

/// An expectation of the scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectationLine {
    pub text: String,
    pub verdict: Verdict,
    /// The measured value so far.
    pub measured: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum Verdict {
    #[default]
    Pending,
    Met,
    Missed,
    /// It was not met, in a run that the user has changed. The preset promises nothing about such a
    /// run.
    Ungraded,
}

/// Messages of one kind, of all nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageCount {
    pub kind: String,
    /// Messages received since the start.
    pub count: u64,
    /// The same per second.
    pub rate: u64,
    /// Bytes received since the start.
    pub bytes: u64,
    /// Messages sent since the start, each receiver counted. Those that a full outbox dropped later
    /// are included.
    pub sent: u64,
    /// What was received since the start and was not new.
    pub duplicates: u64,
    /// What was dropped since the start for other reasons, by reason.
    pub dropped: BTreeMap<String, u64>,
}

/// The recording that is replayed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recording {
    pub length: Duration,
    /// Notable moments to jump to, in order.
    pub marks: Vec<(Duration, String)>,
    /// The file ends in the middle of a line.
    pub truncated: bool,
    /// The times of the notes of its story.
    pub notes: Vec<Duration>,
    /// How many events are skipped, because only a newer version knows their kind.
    pub unknown_events: u64,
}

/// Traffic a second. Like all rates of traffic, it is an average over about 5 seconds.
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
    /// Each node that switches counts.
    pub reorgs: u64,
    /// Nodes that switch together count as one.
    pub combined_reorgs: u64,
    pub bytes_in: u64,
    pub messages_in: u64,
    /// Copies and announced payments that their receiver knew already. One message can contain
    /// many.
    pub duplicates: u64,
    /// Packets lost on links, which are sent again, and messages dropped from full outboxes, which
    /// are not.
    pub drops: u64,
}

/// An active fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultLine {
    /// Shown to the user; unique within a run.
    pub number: u32,
    pub kind: FaultKind,
    /// The nodes that it kills, pauses, cuts off from others, or has misbehave; empty for other
    /// kinds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<u32>,
    /// `loss 20% n5 -> n6`
    pub text: String,
    /// The entry of a preset's timeline that injects this fault:
    /// `{ at = "5s", fault = { kill = "n2", for = "3s" } }`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub preset: String,
    pub since: Duration,
    /// When it ends by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Duration>,
}

impl FaultLine {
    /// The time left at a moment of the run; `None` if the fault does not end by itself.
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
    /// Cuts single links.
    Cut,
    Latency,
    Loss,
    Bandwidth,
    /// Also kinds of later versions.
    #[default]
    #[serde(other)]
    Other,
}

/// Ordered from severe to verbose.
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
    /// Rises with each line of the run.
    pub number: u64,
    pub at: Duration,
    pub level: LogLevel,
    /// Index of the node that the line is about.
    pub node: Option<u32>,
    /// `sync`, `peers`, `mining`…
    pub target: String,
    pub text: String,
    /// For a line of the node's previous run, how long before this run it was written.
    /// [`at`](Self::at) is then zero.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before_start: Option<Duration>,
}

/// Resource usage of this process.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Load {
    /// Percent of one core; `None` if unknown.
    pub cpu_percent: Option<f64>,
    /// How far the run is behind its clock. It grows when the machine is overloaded.
    pub lag: Duration,
}
