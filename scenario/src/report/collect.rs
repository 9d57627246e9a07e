//! Collects the [`RunReport`] from the facts of a run.

use super::sequence::last_moments;
use super::times::arrivals;
use super::{
    COMMIT, ExpectationResult, FaultPeriod, Figures, Heading, LinkTimes, METHOD, MessageTotals,
    MinerTotals, ProtocolFigures, Report, RoundTripTimes, RunReport, VerdictCounts, load_limits,
};
use crate::catalogue::micros;
use crate::measure::{Outcome, PastFault, RunFacts, WaitsSoFar};
use crate::preset::{Moment, Plan, Preset};
use crate::state::model::{ExpectationLine, Verdict};
use crate::topology::Topology;
use rumormill_node::chain::Hash256;
use sha2::{Digest, Sha256};
use std::time::Duration;

impl Report<'_> {
    /// Collects the results of the run as plain data, which can be serialized.
    pub fn data(&self) -> RunReport {
        let &Self { preset, plan, outcome, facts } = self;
        RunReport {
            preset: preset.name.clone(),
            title: preset.title.clone(),
            seed: Some(preset.seed),
            set: preset.changes.clone(),
            engine: preset.engine,
            preset_hash: Some(preset_hash(preset)),
            measure_from_us: micros(preset.measure_from.unwrap_or_default()),
            load_limits: load_limits(preset, facts),
            headings: facts.story.iter().filter_map(heading).collect(),
            preset_file: Some(portable_text(preset).lines().map(str::to_owned).collect()),
            skipped_expectations: preset.skipped_expectations.clone(),
            nothing_checked: self.has_checked_nothing(),
            drawn: preset.draws.drawn().to_vec(),
            protocol: ProtocolFigures::of(facts),
            ..RunReport::measured(plan, outcome, facts)
        }
    }
}

impl RunReport {
    /// Builds a report with the measured results only, leaving the fields that come from a preset
    /// at their defaults.
    pub(crate) fn measured(plan: &Plan, outcome: &Outcome, facts: &RunFacts) -> Self {
        let [met, missed, pending] =
            [Verdict::Met, Verdict::Missed, Verdict::Pending].map(|verdict| outcome.count(verdict));
        let pending = pending + outcome.count(Verdict::Ungraded);
        let expectation = |ExpectationLine { text, verdict, measured, .. }| ExpectationResult {
            text,
            verdict,
            measured,
        };
        Self {
            version: Some(env!("CARGO_PKG_VERSION").to_owned()),
            commit: COMMIT.map(str::to_owned),
            method: METHOD,
            trace_hash: outcome.trace_hash.map(|hash| hash.to_string()),
            nodes: plan.count,
            elapsed_us: micros(outcome.elapsed),
            judged: outcome.has_verdict,
            verdict: outcome.verdict(),
            counts: VerdictCounts { met, missed, pending },
            standing: outcome.tips.describe(&plan.names),
            expectations: outcome.lines.iter().cloned().map(expectation).collect(),
            pending_entries: outcome.pending_entries.iter().cloned().collect(),
            figures: Figures::of(facts),
            miners: miners(facts),
            arrivals: arrival_times(plan, facts)
                .map(|(name, times)| arrivals(name, &times))
                .collect(),
            messages: messages(facts),
            heights: facts.heights().collect(),
            links: links(plan, facts),
            series: facts.charts(),
            faults: Some(facts.faults.iter().map(fault).collect()),
            spread: Some(facts.median_spread().into_iter().collect()),
            tree: Some(facts.block_history.tree(&facts.tips())),
            failure: facts
                .verdicts
                .failures()
                .chain(&facts.failures)
                .next()
                .map(|failure| failure.text.clone()),
            failure_details: facts
                .verdicts
                .failures()
                .flat_map(|failure| failure.details.lines())
                .map(str::to_owned)
                .collect(),
            sequence: facts.sequence.as_ref().map(last_moments).filter(|rows| !rows.is_empty()),
            names: has_names(plan).then(|| plan.names.clone()),
            ..Self::default()
        }
    }
}

/// Returns whether any node is called something other than `n` and its index.
fn has_names(plan: &Plan) -> bool {
    plan.names.iter().enumerate().any(|(index, name)| *name != format!("n{index}"))
}

fn miners(facts: &RunFacts) -> Vec<MinerTotals> {
    let chain_length = facts.miners.chain_length();
    let miners = facts.miners.counts.iter().map(|(node, blocks)| MinerTotals {
        node: *node,
        blocks: blocks.all,
        on_main_chain: blocks.on_main_chain,
        share: (chain_length > 0).then(|| blocks.on_main_chain as f64 / chain_length as f64),
        revenue: blocks.revenue,
    });
    miners.collect()
}

/// Returns the times that blocks took to arrive, each with its label: first for
/// all nodes, then for each region.
pub(super) fn arrival_times<'a>(
    plan: &'a Plan,
    facts: &'a RunFacts,
) -> impl Iterator<Item = (&'a str, WaitsSoFar<'a>)> {
    std::iter::once("all nodes")
        .chain(plan.regions.iter().map(String::as_str))
        .zip(facts.blocks.arrivals())
}

fn messages(facts: &RunFacts) -> Vec<MessageTotals> {
    let kinds = facts.messages.iter().map(|(kind, totals)| MessageTotals {
        kind: kind.to_string(),
        sent: totals.sent,
        received: totals.received,
        bytes: totals.bytes,
    });
    kinds.collect()
}

/// The configured latency and jitter of a link, summed over both directions.
pub(super) struct RoundTrip {
    pub(super) latency: Duration,
    pub(super) jitter: Duration,
}

/// Returns the planned round-trip latency and jitter between two nodes, without faults.
pub(super) fn configured_round_trip(plan: &Plan, from: u32, to: u32) -> RoundTrip {
    let (there, back) = (plan.link(from, to), plan.link(to, from));
    RoundTrip {
        latency: there.latency.saturating_add(back.latency),
        jitter: there.jitter.saturating_add(back.jitter),
    }
}

fn links(plan: &Plan, facts: &RunFacts) -> Vec<LinkTimes> {
    let links = facts.round_trips().into_iter().map(|((from, to), measured)| {
        let configured = configured_round_trip(plan, from, to);
        let [mean, least, most] = [measured.mean(), measured.min, measured.max].map(micros);
        LinkTimes {
            from,
            to,
            rtt_configured_us: micros(configured.latency),
            jitter_configured_us: micros(configured.jitter),
            rtt_measured_us: RoundTripTimes { mean, least, most },
            samples: measured.count,
        }
    });
    links.collect()
}

fn heading(moment: &Moment) -> Option<Heading> {
    Some(Heading { at_ms: millis(moment.at), text: moment.scene.note.clone()? })
}

fn fault(fault: &PastFault) -> FaultPeriod {
    FaultPeriod {
        number: fault.number,
        text: fault.text.clone(),
        at_ms: millis(fault.at),
        end_ms: fault.end.map(millis),
        manual: fault.is_manual,
    }
}

/// Returns a preset as TOML that is the same on all machines. A network file is named without its
/// directory, so it has to be beside the preset.
fn portable_text(preset: &Preset) -> String {
    let mut preset = preset.clone();
    if let Topology::File { file, .. } = &mut preset.topology {
        *file = file.without_directory();
    }
    preset.to_toml()
}

/// Returns the hash of a preset without its seed, so that runs with the same settings have the same
/// hash.
pub fn preset_hash(preset: &Preset) -> String {
    hash_without_seed(&portable_text(preset))
}

/// Returns the [`preset_hash`] as version 0.1.0 computed it, for recognizing that version's
/// results. It wrote the start of a random fault even if that was the default.
pub fn preset_hash_of_0_1_0(preset: &Preset) -> String {
    let with_start = |text: String, key| {
        text.replace(&format!("]]\n{key} = "), &format!("]]\nat = \"0s\"\n{key} = "))
    };
    hash_without_seed(&["every", "session"].into_iter().fold(portable_text(preset), with_start))
}

fn hash_without_seed(text: &str) -> String {
    let settings = text.lines().filter(|line| !line.starts_with("seed = "));
    let hash = settings
        .fold(Sha256::new(), |hash, line| hash.chain_update(line).chain_update("\n"))
        .finalize();
    Hash256(hash.into()).to_string()
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
