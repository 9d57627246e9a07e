//! The results of a run as plain data. The names and the order of the fields are those of the JSON
//! report, which `docs/reference/reports.md` describes.
//!
//! Fields that end with `_us` are in microseconds and those with `_ms` in milliseconds. A field
//! that a file lacks, for example because an earlier release wrote it, is `None` or empty.

use crate::measure::{Charts, Spread, TreeRow, ValueTotals};
use crate::preset::{EngineKind, Figure};
use crate::state::model::Verdict;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The results of a run, or of a class.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunReport {
    /// The name of the preset.
    pub preset: String,
    pub title: String,
    /// A class has none.
    pub seed: Option<u64>,
    /// The settings that differ from the preset.
    pub set: Vec<String>,
    pub engine: EngineKind,
    /// The version of the program.
    pub version: Option<String>,
    /// The commit of the program, if its build knew it.
    pub commit: Option<String>,
    /// See [`preset_hash`](super::preset_hash).
    pub preset_hash: Option<String>,
    /// The hash of everything that happened in a simulation.
    pub trace_hash: Option<String>,
    pub nodes: u32,
    pub elapsed_us: u64,
    pub measure_from_us: u64,
    /// Whether the run lasted until its expectations were evaluated.
    pub judged: bool,
    #[serde(with = "VerdictName")]
    pub verdict: Verdict,
    pub counts: VerdictCounts,
    /// Whether the nodes agree on a block, as a sentence.
    pub standing: String,
    pub expectations: Vec<ExpectationResult>,
    /// See [`load_limits`](super::load_limits).
    pub load_limits: Vec<String>,
    pub figures: Figures,
    pub miners: Vec<MinerTotals>,
    pub arrivals: Vec<ArrivalTimes>,
    pub messages: Vec<MessageTotals>,
    /// The height of each node.
    pub heights: Vec<u64>,
    pub links: Vec<LinkTimes>,
    pub series: Charts,
    pub headings: Vec<Heading>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub faults: Option<Vec<FaultPeriod>>,
    /// The block whose time to all nodes is closest to the median, if any has reached them all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spread: Option<Vec<Spread>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tree: Option<Vec<TreeRow>>,
    /// The lines of a preset that repeats the run.
    pub preset_file: Option<Vec<String>>,
    /// The members of a class, the best one first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ranking: Option<Vec<RankedMember>>,
    /// The name of each node, in a class or if the preset names any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub names: Option<Vec<String>>,
    /// Why the run has failed: the violation or the error that has ended it, or else the first
    /// missed expectation or the disagreement.
    pub failure: Option<String>,
    /// Further lines about an error, such as its traceback.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failure_details: Vec<String>,
    /// The last moments of the protocols of a failed run, if its plan [keeps
    /// them](crate::preset::Plan::keeps_sequence).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<Vec<super::DiagramRow>>,
    /// The expectations of a built-in preset that `set` has left without any nodes or time to
    /// check.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skipped_expectations: Vec<String>,
    /// See [`Report::has_checked_nothing`](super::Report::has_checked_nothing).
    pub nothing_checked: bool,
    /// The values that the seed drew.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub drawn: Vec<String>,
}

/// Reports write verdicts in lowercase, unlike recordings.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Verdict", rename_all = "kebab-case")]
enum VerdictName {
    Pending,
    Met,
    Missed,
    Ungraded,
}

/// The number of expectations with each verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerdictCounts {
    pub met: usize,
    pub missed: usize,
    pub pending: usize,
}

/// An expectation with its verdict and the measured value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectationResult {
    pub text: String,
    #[serde(with = "VerdictName")]
    pub verdict: Verdict,
    pub measured: String,
}

/// The figures of the whole network. `None`: the run does not have this figure, or its file does
/// not.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Figures {
    pub blocks: PropagationTimes,
    pub transactions: PropagationTimes,
    pub published: PropagationTimes,
    /// Blocks added to the main chain.
    pub chain_growth: Option<u64>,
    /// Blocks that are not on it.
    pub stale: Option<u64>,
    pub stale_rate: Option<f64>,
    /// Blocks that the deepest reorg of an honest node replaced.
    pub reorg_depth: Option<u64>,
    /// The height of the honest node with the fewest blocks.
    pub lowest_height: Option<u64>,
    /// The adversaries' share of the longest mined chain, even if it is secret.
    pub adversary_share: Option<f64>,
    pub transfers_planned: Option<u64>,
    pub transfers_submitted: Option<u64>,
    pub transfers_on_chain: Option<u64>,
    pub messages_sent: Option<u64>,
    pub bytes_sent: Option<u64>,
    /// Messages whose content the receiver knew already.
    pub duplicates: Option<u64>,
    /// Blocks and transactions that were new to their receiver.
    pub deliveries: Option<u64>,
    pub memory_bytes: Option<u64>,
    /// Only if a node has tried to spend coins twice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub double_spend: Option<DoubleSpendTotals>,
    /// Only if the preset sets the fees of its traffic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<WaitingTimes>,
    /// Only if a node is behind a router.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nat: Option<TraversalTotals>,
    /// The values that custom protocols have set on the running nodes, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, ValueTotals>,
    /// The number of events of each kind that occurred.
    pub events: BTreeMap<String, u64>,
    /// Only in a run with adversaries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bans: Option<BanTimes>,
}

impl Figures {
    /// The value of a figure, in the unit of its field.
    pub fn get(&self, figure: Figure) -> Option<f64> {
        let count = match figure {
            Figure::AdversaryShare => return self.adversary_share,
            Figure::StaleRate => return self.stale_rate,
            Figure::DoubleSpendRate => return self.double_spend?.rate,
            Figure::DoubleSpendAttempts => Some(self.double_spend?.attempts),
            Figure::DoubleSpends => Some(self.double_spend?.successes),
            Figure::HighFeeWait => self.wait.as_ref()?.high_fee_us,
            Figure::LowFeeWait => self.wait.as_ref()?.low_fee_us,
            Figure::ReachableShare => return self.nat?.reachable_share,
            Figure::PunchRate => return self.nat?.punch_rate,
            Figure::PunchAttempts => Some(self.nat?.punch_attempts),
            Figure::FirstBan => self.bans?.first_us,
            Figure::Blocks => self.blocks.count,
            Figure::ChainGrowth => self.chain_growth,
            Figure::StaleBlocks => self.stale,
            Figure::BlockTimeToHalf => self.blocks.p50_us,
            Figure::BlockTimeToMost => self.blocks.p95_us,
            Figure::BlockTimeToAll => self.blocks.all_us,
            Figure::Reorgs => Some(self.events.get("reorg").copied().unwrap_or(0)),
            Figure::ReorgDepth => self.reorg_depth,
            Figure::LowestHeight => self.lowest_height,
            Figure::Transactions => self.transactions.count,
            Figure::TransactionTimeToHalf => self.transactions.p50_us,
            Figure::TransactionTimeToMost => self.transactions.p95_us,
            Figure::TransactionTimeToAll => self.transactions.all_us,
            Figure::MessagesSent => self.messages_sent,
            Figure::BytesSent => self.bytes_sent,
            Figure::Deliveries => self.deliveries,
            Figure::Duplicates => self.duplicates,
        };
        count.map(|count| count as f64)
    }
}

/// How blocks, transactions or published messages spread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PropagationTimes {
    pub count: Option<u64>,
    /// Those that reached 95 % of the running nodes.
    pub arrived: Option<u64>,
    /// Those whose times count.
    pub timed: Option<u64>,
    /// The median times to 50 %, 95 % and all of the running nodes.
    pub p50_us: Option<u64>,
    pub p95_us: Option<u64>,
    pub all_us: Option<u64>,
    /// The longest time to 95 %.
    pub worst_us: Option<u64>,
    /// The median number of hops to the most distant node.
    pub hops: Option<u8>,
}

/// Which nodes can be dialed, and the attempts at hole punching.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TraversalTotals {
    /// The share of the nodes that a peer has dialed.
    pub reachable_share: Option<f64>,
    pub punch_attempts: u64,
    pub punch_successes: u64,
    pub punch_rate: Option<f64>,
}

/// How long the adversaries lasted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BanTimes {
    /// From the start of the run until an honest node first banned one of them, if any did.
    pub first_us: Option<u64>,
}

/// Attempts to spend coins twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DoubleSpendTotals {
    /// Those that have ended.
    pub attempts: u64,
    /// Those whose victim saw the payment confirmed, and then lost it.
    pub successes: u64,
    pub rate: Option<f64>,
}

/// The median times from the submission of a payment to its first confirmation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingTimes {
    /// In the highest quarter of the range of fees.
    pub high_fee_us: Option<u64>,
    /// In the lowest quarter.
    pub low_fee_us: Option<u64>,
    /// All quarters, the lowest first.
    pub by_fee: Vec<FeeTimes>,
}

/// The payments with fees in a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeeTimes {
    /// In hundredths of a coin.
    pub min_fee: u64,
    pub max_fee: u64,
    pub confirmed: u64,
    /// Those that still waited at the end. They count with their time until then.
    pub waiting: u64,
    pub median_us: Option<u64>,
}

/// The blocks of a miner.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct MinerTotals {
    pub node: u32,
    pub blocks: u64,
    pub on_main_chain: u64,
    /// Its share of the main chain.
    pub share: Option<f64>,
    /// Rewards and fees, in hundredths of a coin.
    pub revenue: u64,
}

/// The times from the miner of a block to each other node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrivalTimes {
    /// `all nodes`, or the name of a region.
    pub nodes: String,
    pub count: u64,
    pub mean_us: Option<u64>,
    pub p10_us: Option<u64>,
    pub p50_us: Option<u64>,
    pub p90_us: Option<u64>,
    pub p99_us: Option<u64>,
    pub max_us: Option<u64>,
}

/// The messages of one kind, of all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageTotals {
    pub kind: String,
    pub sent: u64,
    pub received: u64,
    /// The size of the received ones.
    pub bytes: u64,
}

/// The round trips from one node to another, as configured and as measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTimes {
    pub from: u32,
    pub to: u32,
    pub rtt_configured_us: u64,
    pub jitter_configured_us: u64,
    pub rtt_measured_us: RoundTripTimes,
    /// The number of measurements.
    pub samples: u64,
}

/// Measured round trips, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoundTripTimes {
    pub mean: u64,
    pub least: u64,
    pub most: u64,
}

/// A note of the preset's story that the run has reached.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heading {
    pub at_ms: u64,
    pub text: String,
}

/// A fault that has begun.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultPeriod {
    /// `None`: it had no duration, such as a restart.
    pub number: Option<u32>,
    pub text: String,
    pub at_ms: u64,
    /// `None`: it lasted.
    pub end_ms: Option<u64>,
    /// Whether a user injected it.
    pub manual: bool,
}

/// A member in the ranking of a class.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RankedMember {
    pub place: u32,
    pub name: String,
    /// Its blocks on the main chain.
    pub blocks: u64,
    /// Their share of those of all members.
    pub share: Option<f64>,
    /// Its balance, such as `12.50`.
    pub coins: String,
}
