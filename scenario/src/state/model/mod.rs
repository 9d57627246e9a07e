//! The data that the dashboard draws.
//!
//! The state of a run (a cluster, a single node or a replay) gives immutable [`Snapshot`]s, and the
//! dashboard only reads them. All times are run times: durations since the start of the run,
//! virtual in a simulation. Watched nodes have started before their dashboard, so its run times are
//! counted from the Unix epoch; see [`Clock::began`].

use crate::preset::{Moment, Stage, StageFigure};
use crate::state::control::{Host, HostStatus, Undoable};
use assessment::Assessment;
use rumormill_node::chain::BlockId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use strum::{EnumString, IntoStaticStr};

mod absent_peer;
pub(super) mod assessment;
mod blocks;
mod class;
pub(super) mod condition;
mod conversation;
mod curve;
mod discovery;
mod failure;
mod ids;
mod known;
mod link;
mod lookup;
mod node;
mod past;
mod payment;
mod peer;
mod peer_trouble;
mod problem;
mod reason;
mod recent_event;
mod relay;
mod reputation;
mod sequence;
mod sync_details;
mod sync_status;

pub use crate::state::control::Viewpoint;
pub use crate::topology::Layout;
pub use absent_peer::{Absence, AbsentPeer, EndedBy};
pub use blocks::{
    BlockLine, BlockPlace, ChainBlock, EarlierBlocks, ObservedReorg, RefusedCopy, ReorgSide,
    branch_letter,
};
pub use class::Standing;
pub use conversation::{Conversation, ConversationFilter, ConversationLine, FieldLine, Glossary};
pub use curve::Curve;
pub use discovery::{AddressBookExcerpt, Dials, KnownAddress};
pub use failure::{FailureKind, FailureMark, RunFailure};
pub(crate) use ids::{replace_ids, with_short_ids};
pub use known::Known;
pub use link::{BrokenLink, Link, LinkEnd};
pub use lookup::{Fork, total_blocks, total_work};
pub use node::{BlockRange, DownloadState, NodeMining, NodeSnapshot, NodeState, NodeSync};
pub use past::{EventGroup, Past};
pub use payment::{Involvement, ObservedPayment, PaymentStep};
pub use peer::{Ban, ExternalPeer, OutboxReading, Peer, Penalties, ReputationChange};
pub use peer_trouble::PeerTrouble;
pub use problem::{Problem, ProblemKind, ProblemSubject, Remedy, Severity, Stall};
pub use reason::Reason;
pub(crate) use reason::ReasonKind;
pub use recent_event::{EventKind, RecentEvent, TrackRecord, Trouble};
pub use relay::{Hop, RelayKind, RelayTrace};
pub use reputation::{ReputationCause, ReputationTerm};
pub use rumormill_node::capture::FrameSample;
pub use rumormill_node::chain::{AccountId, ChainId, PaymentStatus, Rival, Transfer, TxId};
pub use rumormill_node::link::LinkConditions;
pub use rumormill_node::proto::{
    DialState, Direction, KindTraffic, Obstacle, ProtocolValue, Reachability, ReputationRules,
    SyncPhase, Time,
};
pub use sequence::{
    DeliveryStatus, Mark, NodeValues, Sequence, SequenceEntry, SequenceMessage, SequenceRow,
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
    pub nodes: Vec<NodeSnapshot>,
    /// The links between the nodes, and to external peers, sorted by their ends.
    pub links: Vec<Link>,
    /// Peers that are not observed themselves, sorted by id.
    pub external_peers: Vec<ExternalPeer>,
    /// The problems that the [diagnosis](super::diagnosis) has found, worst first.
    pub problems: Vec<Problem>,
    /// Recently relayed messages, newest first. Snapshots share those that have not changed.
    pub relays: Vec<Arc<RelayTrace>>,
    /// The blocks of the last 100 heights on all branches, sorted by height and then by time.
    pub chain: Vec<ChainBlock>,
    /// Recent payments, and older ones that [need attention](ObservedPayment::needs_attention),
    /// newest first.
    pub payments: Vec<Arc<ObservedPayment>>,
    /// Recent reorgs, newest first.
    pub reorgs: Vec<Arc<ObservedReorg>>,
    /// Traffic of all nodes together, one sample a second, oldest first, at most 120. The last one
    /// is the sum of those of the nodes.
    pub traffic: Vec<TrafficSample>,
    pub totals: Totals,
    pub faults: Vec<FaultLine>,
    /// Past and future events of the scenario, in order of time.
    pub timeline: Vec<TimelineLine>,
    /// The scenes of a demo or lesson so far. If there are very many, only the latest are listed.
    pub story: Vec<Moment>,
    pub expectations: Vec<ExpectationLine>,
    /// The names and ids of nodes that aren't observed here: those of the other students in a
    /// class.
    pub others: Vec<(String, String)>,
    /// The ranking of the students in a class, the best first. `None` in other runs.
    pub ranking: Option<Vec<Standing>>,
    /// The message counters of all nodes together, sorted by message kind.
    pub messages: Vec<MessageCount>,
    /// The program that runs the nodes, and what it lets the user do.
    pub host: Host,
    pub host_status: Arc<HostStatus>,
    /// The recording that is being replayed, or `None` in a live run.
    pub recording: Option<Recording>,
    /// The result of the last command, and when it was carried out.
    pub notice: Option<(Duration, String)>,
    /// The recent log lines, oldest first.
    pub logs: Vec<Arc<LogLine>>,
    pub load: Load,
    /// The notable recent events that the dashboard lists, newest first.
    pub events: Vec<Arc<RecentEvent>>,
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
    /// The [`steps`](Self::steps) of a demo that is told in the views, wholly or in part.
    pub view_steps: Option<(u32, u32)>,
    /// The time series of each figure that a demo or lesson plots.
    pub curves: BTreeMap<StageFigure, Arc<Curve>>,
    /// The number of payments that wait for a block, whether [`payments`](Self::payments) lists
    /// them or not; `None` if it is unknown.
    pub waiting_payments: Option<u64>,
    /// The number of recently reversed payments that [`payments`](Self::payments) has no room for.
    pub unlisted_reversals: u64,
    /// The number of earlier scenes of a demo or lesson that [`story`](Self::story) has no room
    /// for.
    pub unlisted_scenes: usize,
    /// The payments that a miner has selected for its next block, in order. `None` unless a demo or
    /// lesson shows them.
    pub next_block: Option<Arc<[TxId]>>,
    /// The name of the watched nodes' network, if they report it.
    pub network: Option<String>,
    /// A snapshot for each other network that has watched nodes. Each has its own chain.
    pub other_networks: Vec<Arc<Snapshot>>,
    /// Whether the single node sends small sample payments to its peers.
    pub sends_sample_payments: bool,
    /// The number of explanatory notes that a demo or lesson has shown so far. Each note counts as
    /// a slide, which a presenter can return to.
    pub slide: u32,
    /// The highest index of a removed node.
    pub last_removed: Option<u32>,
    /// What the [diagnosis](super::diagnosis) has concluded from the other fields.
    pub assessment: Arc<Assessment>,
    pub past: Past,
    /// The details of each running node's sync, by node index.
    pub sync_details: BTreeMap<u32, SyncDetails>,
    /// The reason why each invalid block is invalid, by block id. A block's `place` only says that
    /// it is on no main chain.
    pub flaws: BTreeMap<BlockId, String>,
    /// The name of each chat message's sender, by the [key](RelayTrace::key) of the message's entry
    /// in the feed of relayed messages. That entry's `note` holds the message's text.
    pub rumor_senders: BTreeMap<u64, String>,
}

impl Snapshot {
    /// Returns whose nodes the snapshot shows.
    pub const fn viewpoint(&self) -> Viewpoint {
        self.host.viewpoint
    }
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
    /// The time of day at which the run time was zero. `None` for a cluster or a class, where only
    /// run times matter.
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

    /// The speed that means "as fast as the machine can go". A request for a speed accepts it too.
    pub const FULL_SPEED: u32 = u32::MAX;
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClockMode {
    #[default]
    Live,
    Paused,
    Ended,
}

/// An entry of the preset's timeline, as the dashboard lists it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineLine {
    pub at: Duration,
    pub text: String,
    /// Whether the entry's time has come.
    pub done: bool,
    /// Whether the entry's fault was refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_skipped: bool,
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
    /// How far the expectation has got, if it follows an entry of the timeline and is undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<StepProgress>,
}

impl ExpectationLine {
    pub fn new(text: impl Into<String>, verdict: Verdict, measured: impl Into<String>) -> Self {
        Self { text: text.into(), verdict, measured: measured.into(), step: None }
    }
}

/// The progress of an undecided expectation that follows an entry of the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepProgress {
    /// The entry hasn't occurred.
    Waiting,
    /// The window is open, `until` this time of the run if its end is known.
    Running { until: Option<Duration> },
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
    /// The notable moments of a recording that the user can jump to, each with its time and label,
    /// in order.
    pub marks: Vec<(Duration, String)>,
    /// Whether the recording's file ends in the middle of a line.
    pub truncated: bool,
    /// The times at which the preset's explanatory notes appear in the recording.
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
    pub bytes_out: u64,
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

impl From<&FaultLine> for Undoable {
    fn from(fault: &FaultLine) -> Self {
        let name = fault.kind.undo_name(fault.number, &fault.text);
        Self { id: None, fault: Some(fault.number), name, text: fault.text.clone() }
    }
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

impl FaultKind {
    /// Returns the [short name](Undoable::name) of a fault of this kind, which the list of faults
    /// describes with `text`.
    pub(crate) fn undo_name(self, number: u32, text: &str) -> String {
        /// The most characters of a description that fit beside the undo key in the footer.
        const SHORT_TEXT: usize = 12;

        match self {
            Self::Kill | Self::Pause | Self::Other if text.chars().count() <= SHORT_TEXT => {
                text.to_owned()
            }
            Self::Other => format!("fault #{number}"),
            kind => kind.into_str().to_owned(),
        }
    }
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
