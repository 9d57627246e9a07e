//! The results of a run as plain data. The names and the order of the fields are those of the JSON
//! report. This comment specifies its top-level fields, and `docs/reference/reports.md` describes
//! `figures` and `protocol`. A test compares both with a real report.
//!
//! Fields that end with `_us` are in microseconds and those with `_ms` in milliseconds. A field
//! that a file lacks, for example because an earlier release wrote it, is `None` or empty.
//!
//! # Fields of a report
//!
//! - `preset`, `title`, `seed`, `engine`, `nodes`: what ran, and on how many nodes.
//! - `set`, `drawn`: the `--set` changes, and the values that the seed drew.
//! - `version`, `commit`: the build of Rumormill.
//! - `method`: the revision of how the figures were computed, or 0 if the file doesn't say.
//! - `preset_file`, `preset_hash`, `trace_hash`: the lines of the whole preset, its hash without
//!   the seed, and the hash of everything that happened in a simulation.
//! - `elapsed_us`, `measure_from_us`: the length of the run and of its warm-up.
//! - `verdict`, `judged`: `met`, `missed` or `pending`, and whether the run was judged. It isn't if
//!   it was stopped early, or if its verdict was waived.
//! - `failure`: why the run failed. A protocol's traceback is in `failure_details`.
//! - `nothing_checked`: whether the run passed only because nothing was checked.
//! - `expectations`: the `text`, `verdict` and `measured` value of each. After manual changes, a
//!   missed expectation is `ungraded`.
//! - `counts`: how many expectations are `met`, `missed` or `pending`, which includes ungraded
//!   ones.
//! - `skipped_expectations`: the expectations that didn't fit `--set`.
//! - `pending_entries`: the entries of the timeline that a shortened or changed run didn't get to.
//! - `standing`, `heights`: whether the nodes agree, as a sentence, and each node's height.
//! - `load_limits`: why there was less traffic than the preset asks for.
//! - `figures`: the measurements of the whole network.
//! - `protocol`: the measurements of custom protocols.
//! - `miners`: for each `node`: its `blocks`, how many are `on_main_chain`, its `share` of that
//!   chain, and its `revenue`.
//! - `arrivals`: block delays for all `nodes` and for each region: `count`, `mean_us`, `p10_us`,
//!   `p50_us`, `p90_us`, `p99_us` and `max_us`. They include the `overdue` arrivals, and
//!   `lower_bounds` names the times that those decide.
//! - `messages`: for each `kind`: how many were `sent` and `received`, and the `bytes` received.
//! - `links`: round trips `from` one node `to` another: `rtt_configured_us`,
//!   `jitter_configured_us`, and `rtt_measured_us` with the `mean`, `least` and `most` of all
//!   `samples`.
//! - `faults`: each fault's `number`, `text`, `at_ms` and `end_ms`, and whether it was `manual`.
//! - `headings`: the `text` and `at_ms` of each note that the story reached.
//! - `series`: chart data. `at_ms`, `height`, `tips`, `bytes` and `messages` are parallel arrays.
//!   `propagation` pairs a percentage of nodes with a median time, and `lower_bounds` lists the
//!   percentages that overdue blocks decide. `blocks` and `transactions` trace the latest ones.
//! - `spread`: the block closest to the median: `id`, `height`, `at_ms`, `took_us`, `median_us`,
//!   `nodes`, and `arrivals` as node, delay and sender.
//! - `tree`: blocks with their `height`, `id`, `parent`, `miner`, `at_ms` and `place`. In a long
//!   run, a row with `first` and `last` replaces a range of heights, and counts its `lost` blocks.
//!
//! If the nodes have names, `names` lists them, and sentences such as `standing` use them. A class
//! has a `ranking` and no seed. A failed run may have the last rows of its diagram in `sequence`.
//!
//! # Details of the figures
//!
//! In `figures.wait`, overdue payments count with their wait so far. Its `by_fee` lists each
//! quarter's `min_fee`, `max_fee`, `confirmed`, `waiting`, `overdue` and `median_us`, and
//! whether that median `is_lower_bound`.
//!
//! With routers, `figures.nat` gives the `reachable_share` of nodes, and the `punch_attempts`,
//! `punch_successes` and `punch_rate` of hole punching. `punch_open` estimates how many attempts
//! were still under way.

use crate::measure::{Cases, Charts, ItemSpread, TreeRow, ValueTotals};
use crate::preset::{EngineKind, Figure};
use crate::state::model::Verdict;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The revision of how figures are computed, which new reports carry in [`RunReport::method`].
/// Raise it whenever the same run would get different figures.
pub const METHOD: u32 = 1;

/// The results of a run, or of a class.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunReport {
    /// The name of the preset.
    pub preset: String,
    pub title: String,
    /// The random seed of the run, or `None` for a classroom session.
    pub seed: Option<u64>,
    /// The settings that were overridden for this run, and so differ from the preset.
    pub set: Vec<String>,
    pub engine: EngineKind,
    /// The version of the program that wrote the report.
    pub version: Option<String>,
    /// The commit of the program that wrote the report, if its build knew it.
    pub commit: Option<String>,
    /// The revision of how the figures were computed: [`METHOD`], or 0 if the file doesn't say.
    /// Revision 0 leaves out whatever never arrived.
    pub method: u32,
    /// The hash of the preset without its seed, which is equal for runs with the same settings. See
    /// [`preset_hash`](super::preset_hash).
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
    /// A sentence that says whether the nodes agree on a block at the end.
    pub standing: String,
    pub expectations: Vec<ExpectationResult>,
    /// The reasons why the run had less traffic than its preset asks for.
    pub load_limits: Vec<String>,
    pub figures: Figures,
    pub miners: Vec<MinerTotals>,
    pub arrivals: Vec<ArrivalTimes>,
    pub messages: Vec<MessageTotals>,
    /// The height of each node's chain at the end of the run.
    pub heights: Vec<u64>,
    pub links: Vec<LinkTimes>,
    pub series: Charts,
    pub headings: Vec<Heading>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub faults: Option<Vec<FaultPeriod>>,
    /// The propagation of the block whose time to reach all nodes is closest to the median, if any
    /// has reached them all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spread: Option<Vec<ItemSpread>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tree: Option<Vec<TreeRow>>,
    /// The lines of a preset file that reproduces the run.
    pub preset_file: Option<Vec<String>>,
    /// The members of a class in ranking order, from first place to last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ranking: Option<Vec<RankedMember>>,
    /// The name of each node, in a class or if the preset names any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub names: Option<Vec<String>>,
    /// Why the run has failed: the violation or the error that has ended it, or else the first
    /// missed expectation, a departure from its plan or the disagreement.
    pub failure: Option<String>,
    /// Further lines about the error that failed the run, such as its traceback.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failure_details: Vec<String>,
    /// The rows of a sequence diagram of the protocol messages that led up to the run's failure, if
    /// its plan [keeps them](crate::preset::Plan::keeps_sequence).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence: Option<Vec<super::DiagramRow>>,
    /// The expectations of a built-in preset that were skipped, because overridden settings left
    /// them no nodes or time to check.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skipped_expectations: Vec<String>,
    /// Describes the entries of the timeline that didn't happen because the run was shortened or
    /// changed. The first one is named, and the others are counted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pending_entries: Vec<String>,
    /// Whether the run passed only because nothing could have failed it.
    pub nothing_checked: bool,
    /// The random values that the seed drew for the preset's `[draw]` table, as text.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub drawn: Vec<String>,
    /// The figures of the run's custom protocols, if any has sent or published anything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<super::ProtocolFigures>,
}

/// The serialized form of a [`Verdict`] in reports, which write it in lowercase, unlike recordings.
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

/// The metrics of the whole network over a run. A field is `None` if the run didn't measure it, or
/// its report file lacks it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Figures {
    pub blocks: PropagationTimes,
    /// The propagation of the payments that were submitted to honest nodes.
    pub transactions: PropagationTimes,
    pub published: PropagationTimes,
    /// The number of blocks added to the main chain.
    pub chain_growth: Option<u64>,
    /// The number of stale blocks, which were mined but are not on the main chain.
    pub stale: Option<u64>,
    pub stale_rate: Option<f64>,
    /// The number of blocks that the deepest reorg of an honest node replaced.
    pub reorg_depth: Option<u64>,
    /// The height of the honest node with the fewest blocks.
    pub lowest_height: Option<u64>,
    /// The adversaries' share of the longest mined chain, even if it is secret.
    pub adversary_share: Option<f64>,
    pub transfers_planned: Option<u64>,
    /// The number of payments that any node has accepted from its user, including adversaries.
    pub transfers_submitted: Option<u64>,
    /// The number of payments that reached the main chain. It's capped at `transfers_submitted`,
    /// since blocks may also confirm payments from the warm-up or from guests.
    pub transfers_on_chain: Option<u64>,
    pub messages_sent: Option<u64>,
    pub bytes_sent: Option<u64>,
    /// The number of received messages whose content the receiver knew already. A message with
    /// several payments or payment ids counts once for each known one.
    pub duplicates: Option<u64>,
    /// The number of received blocks and transactions that were new to their receiver.
    pub deliveries: Option<u64>,
    pub memory_bytes: Option<u64>,
    /// The double-spend attempts and their results, if a node has tried to spend coins twice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub double_spend: Option<DoubleSpendTotals>,
    /// How long payments waited for confirmation, by fee, if the preset sets the fees of its
    /// traffic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<WaitingTimes>,
    /// The results of NAT traversal, if any node is behind a router.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nat: Option<TraversalTotals>,
    /// The values that custom protocols have set on the running nodes, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, ValueTotals>,
    /// The number of events of each kind that occurred. Periodic readings, such as `health`, are
    /// always 0.
    pub events: BTreeMap<String, u64>,
    /// How soon an adversary was banned, if the run has adversaries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bans: Option<BanTimes>,
    /// The figures that are only lower bounds, because overdue items decide them. Each is named as
    /// its CSV column, such as `blocks_p95_us`.
    pub lower_bounds: Vec<String>,
}

impl Figures {
    /// Returns the value of a figure, in the unit of its field, or `None` if the report lacks it.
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

    /// Returns the share (0 to 1) of the cases behind a time or a rate that completed. It's `None`
    /// if the figure has no cases, or the report doesn't say.
    ///
    /// A sweep derives the same share from these CSV columns:
    ///
    /// | Figure | Share |
    /// |---|---|
    /// | A time in a column `X_us` | `X_share`, such as `blocks_p95_share` |
    /// | `double_spend_rate` | `double_spend_attempts`, of those plus `double_spend_open` |
    /// | `nat_punch_rate` | `nat_punch_attempts`, of those plus `nat_punch_open` |
    ///
    /// The rates' numerators are `double_spend_successes` and `nat_punch_successes`.
    pub fn covered_share(&self, figure: Figure) -> Option<f64> {
        let decided = |completed, open| Cases::new(completed, open).share();
        match figure {
            Figure::BlockTimeToHalf => self.blocks.p50_share,
            Figure::BlockTimeToMost => self.blocks.p95_share,
            Figure::BlockTimeToAll => self.blocks.all_share,
            Figure::TransactionTimeToHalf => self.transactions.p50_share,
            Figure::TransactionTimeToMost => self.transactions.p95_share,
            Figure::TransactionTimeToAll => self.transactions.all_share,
            Figure::HighFeeWait => self.wait.as_ref()?.high_fee_share,
            Figure::LowFeeWait => self.wait.as_ref()?.low_fee_share,
            Figure::FirstBan => self.bans?.first_share,
            Figure::DoubleSpendRate => {
                decided(self.double_spend?.attempts, self.double_spend?.open?)
            }
            Figure::PunchRate => decided(self.nat?.punch_attempts, self.nat?.punch_open?),
            _ => None,
        }
    }

    /// Returns whether a time is only a lower bound, because overdue items decide it.
    pub fn is_lower_bound(&self, figure: Figure) -> bool {
        let column = match figure {
            Figure::BlockTimeToHalf => "blocks_p50_us",
            Figure::BlockTimeToMost => "blocks_p95_us",
            Figure::BlockTimeToAll => "blocks_all_us",
            Figure::TransactionTimeToHalf => "transactions_p50_us",
            Figure::TransactionTimeToMost => "transactions_p95_us",
            Figure::TransactionTimeToAll => "transactions_all_us",
            Figure::HighFeeWait => "wait_high_fee_us",
            Figure::LowFeeWait => "wait_low_fee_us",
            _ => return false,
        };
        self.lower_bounds.iter().any(|listed| listed == column)
    }
}

/// How quickly blocks, transactions or published messages propagated through the network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PropagationTimes {
    pub count: Option<u64>,
    /// The number of items (blocks, transactions or messages) that reached 95 % of the running
    /// nodes.
    pub arrived: Option<u64>,
    /// The number of items behind `p95_us`, including the overdue ones. Blocks that race another
    /// block aren't timed, nor are those of adversaries.
    pub timed: Option<u64>,
    /// The median time for an item to reach 50 % of the running nodes, in microseconds.
    pub p50_us: Option<u64>,
    /// The median time for an item to reach 95 % of the running nodes, in microseconds.
    pub p95_us: Option<u64>,
    /// The median time for an item to reach all running nodes, in microseconds.
    pub all_us: Option<u64>,
    /// The longest time that any item took to reach 95 % of the running nodes, in microseconds.
    pub worst_us: Option<u64>,
    /// The median number of hops that an item took to reach its most distant node.
    pub hops: Option<u8>,
    /// The number of timed items that are overdue at 95 % of the running nodes. They count with
    /// their wait so far.
    pub overdue: Option<u64>,
    /// The share of the items behind `p50_us` that got there. The others are overdue.
    pub p50_share: Option<f64>,
    /// The share of the items behind `p95_us` and `worst_us` that got there.
    pub p95_share: Option<f64>,
    /// The share of the items behind `all_us` and `hops` that got there.
    pub all_share: Option<f64>,
}

/// The results of NAT traversal in a run: how many nodes can be dialed, and the attempts at hole
/// punching.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TraversalTotals {
    /// The share of the nodes that have proved reachable, because a peer has dialed them.
    pub reachable_share: Option<f64>,
    pub punch_attempts: u64,
    pub punch_successes: u64,
    /// The share of the finished attempts that succeeded, or `None` while open ones could change it
    /// much.
    pub punch_rate: Option<f64>,
    /// An estimate of the attempts that were still under way, since nodes report only their ends.
    pub punch_open: Option<u64>,
}

/// How long the adversaries of a run lasted before they were banned.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BanTimes {
    /// The time from the start of the run until an honest node first banned an adversary, in
    /// microseconds, if any did.
    pub first_us: Option<u64>,
    /// 1 if there was a ban, and 0 if not. Its mean over several runs is the share of them that
    /// `first_us` covers.
    pub first_share: Option<f64>,
}

/// The number of double-spend attempts in a run, and how many succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DoubleSpendTotals {
    /// The number of double-spend attempts that are decided.
    pub attempts: u64,
    /// The number of double spends whose victim saw the payment confirmed, and then lost it.
    pub successes: u64,
    /// The share of the attempts that succeeded, or `None` while open ones could change it much.
    pub rate: Option<f64>,
    /// The number of races that were still undecided at the end of the run.
    pub open: Option<u64>,
}

/// The median times from the submission of a payment to its first confirmation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WaitingTimes {
    /// The median wait for confirmation of payments in the highest quarter of the range of fees, in
    /// microseconds.
    pub high_fee_us: Option<u64>,
    /// The median wait for confirmation of payments in the lowest quarter of the range of fees, in
    /// microseconds.
    pub low_fee_us: Option<u64>,
    /// The share of the payments behind `high_fee_us` that were confirmed. The others are overdue.
    pub high_fee_share: Option<f64>,
    /// The share of the payments behind `low_fee_us` that were confirmed.
    pub low_fee_share: Option<f64>,
    /// The waiting times for each quarter of the range of fees, the lowest first.
    pub(crate) by_fee: Vec<FeeTimes>,
}

/// The counts and the median confirmation time of the payments whose fees lie in one range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FeeTimes {
    /// The lowest fee of the range, in hundredths of a coin.
    pub min_fee: u64,
    /// The highest fee of the range, in hundredths of a coin.
    pub max_fee: u64,
    pub confirmed: u64,
    /// The number of payments that were still unconfirmed at the end of the run.
    pub waiting: u64,
    pub median_us: Option<u64>,
    /// The number of payments that were overdue or dropped. The median includes them with their
    /// wait so far.
    pub overdue: Option<u64>,
    /// Whether the median is only a lower bound.
    #[serde(default)]
    pub is_lower_bound: bool,
}

/// The blocks that one miner found in a run, and what it earned with them.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct MinerTotals {
    pub node: u32,
    pub blocks: u64,
    pub on_main_chain: u64,
    /// The miner's share of the blocks on the main chain, from 0 to 1.
    pub share: Option<f64>,
    /// The miner's income from rewards and fees, in hundredths of a coin.
    pub revenue: u64,
}

/// The distribution of the times that blocks took from their miner to the other nodes, of the
/// network or of one region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArrivalTimes {
    /// The receiving nodes that these times cover: `all nodes`, or the name of a region.
    pub nodes: String,
    /// The number of arrivals behind the times, including the overdue ones.
    pub count: u64,
    pub mean_us: Option<u64>,
    pub p10_us: Option<u64>,
    pub p50_us: Option<u64>,
    pub p90_us: Option<u64>,
    pub p99_us: Option<u64>,
    pub max_us: Option<u64>,
    /// The number of arrivals that are overdue. They count with their wait so far.
    pub overdue: Option<u64>,
    /// The names of the fields whose times are only lower bounds.
    #[serde(default)]
    pub lower_bounds: Vec<String>,
}

/// The totals for one kind of message, summed over all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageTotals {
    pub kind: String,
    pub sent: u64,
    pub received: u64,
    /// The total size of the received messages of this kind, in bytes.
    pub bytes: u64,
}

/// The round-trip times from one node to another, as configured and as measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTimes {
    pub from: u32,
    pub to: u32,
    pub rtt_configured_us: u64,
    pub jitter_configured_us: u64,
    pub(crate) rtt_measured_us: RoundTripTimes,
    /// The number of round trips that were measured on the link.
    pub samples: u64,
}

/// The mean, minimum and maximum of a link's measured round-trip times, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RoundTripTimes {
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

/// A fault that occurred in a run, with when it began and ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultPeriod {
    /// The number under which the fault was listed while active, or `None` for an instantaneous
    /// one, such as a restart.
    pub number: Option<u32>,
    pub text: String,
    pub at_ms: u64,
    /// When the fault ended, in milliseconds of run time, or `None` if it lasted to the end.
    pub end_ms: Option<u64>,
    /// Whether a user injected the fault, rather than the preset.
    pub manual: bool,
}

/// A member in the ranking of a class.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RankedMember {
    pub place: u32,
    pub name: String,
    /// The number of blocks on the main chain that the class member mined.
    pub blocks: u64,
    /// The class member's share of the main-chain blocks that all members mined, from 0 to 1.
    pub share: Option<f64>,
    /// The class member's balance in coins, formatted like `12.50`.
    pub coins: String,
}
