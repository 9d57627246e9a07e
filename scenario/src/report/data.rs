//! The results of a run as plain data. The names and the order of the fields are those of the JSON
//! report. This comment specifies its top-level fields, and a test compares it with a real report.
//! The catalogue describes the numbers in `figures` and `protocol`.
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

use super::{Figures, ProtocolFigures};
use crate::measure::{Charts, ItemSpread, TreeRow};
use crate::preset::EngineKind;
use crate::state::model::Verdict;
use serde::{Deserialize, Serialize};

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
    pub protocol: Option<ProtocolFigures>,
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
