//! Collects the [`RunReport`] from the facts of a run.

use super::sequence::last_moments;
use super::{
    ArrivalTimes, BanTimes, COMMIT, DoubleSpendTotals, ExpectationResult, FaultPeriod, FeeTimes,
    Figures, Heading, LinkTimes, METHOD, MessageTotals, MinerTotals, PropagationTimes,
    ProtocolFigures, Report, RoundTripTimes, RunReport, TraversalTotals, VerdictCounts,
    WaitingTimes, load_limits,
};
use crate::catalogue::{Measure, micros};
use crate::measure::{
    FeeBand, FeeWaits, Histogram, Outcome, PastFault, Propagation, RunFacts, Scope,
};
use crate::preset::{Figure, Moment, Plan, Preset};
use crate::state::model::{ExpectationLine, Verdict};
use crate::topology::Topology;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Event;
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
        let expectation = |ExpectationLine { text, verdict, measured }| ExpectationResult {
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
            figures: figures(facts),
            miners: miners(facts),
            arrivals: arrival_times(plan, facts)
                .map(|(name, times)| arrivals(name, times))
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

fn figures(facts: &RunFacts) -> Figures {
    let (submitted, mined) = facts.measured_transfers();
    let scope = Scope::new(facts);
    let whole = |figure: Figure| scope.whole(figure.measure());
    let real = |figure: Figure| scope.real(figure.measure());

    // Readings are listed with a count of 0. Their number depends on who reads them, but programs
    // that read reports still expect their keys.
    let events = Event::READINGS
        .iter()
        .filter(|kind| **kind != Event::TRACE)
        .map(|kind| (*kind, 0))
        .chain(facts.event_counts());
    Figures {
        blocks: PropagationTimes {
            count: whole(Figure::Blocks),
            p50_us: whole(Figure::BlockTimeToHalf),
            p95_us: whole(Figure::BlockTimeToMost),
            all_us: whole(Figure::BlockTimeToAll),
            ..propagation_details(&facts.blocks)
        },
        transactions: PropagationTimes {
            count: whole(Figure::Transactions),
            p50_us: whole(Figure::TransactionTimeToHalf),
            p95_us: whole(Figure::TransactionTimeToMost),
            all_us: whole(Figure::TransactionTimeToAll),
            ..propagation_details(&facts.transactions)
        },
        published: PropagationTimes {
            count: Some(facts.published.created),
            p50_us: facts.published.median(50).map(micros),
            p95_us: facts.published.median(95).map(micros),
            all_us: facts.published.time_to_all().map(micros),
            ..propagation_details(&facts.published)
        },
        chain_growth: whole(Figure::ChainGrowth),
        stale: whole(Figure::StaleBlocks),
        stale_rate: real(Figure::StaleRate),
        reorg_depth: whole(Figure::ReorgDepth),
        lowest_height: whole(Figure::LowestHeight),
        adversary_share: real(Figure::AdversaryShare),
        transfers_planned: Some(facts.planned_transfers.count),
        transfers_submitted: Some(submitted),
        transfers_on_chain: Some(mined),
        messages_sent: whole(Figure::MessagesSent),
        bytes_sent: whole(Figure::BytesSent),
        duplicates: whole(Figure::Duplicates),
        deliveries: whole(Figure::Deliveries),
        memory_bytes: Some(scope.whole(Measure::Memory).unwrap_or(0)),
        double_spend: real(Figure::DoubleSpendRate).map(|rate| DoubleSpendTotals {
            attempts: whole(Figure::DoubleSpendAttempts).unwrap_or(0),
            successes: whole(Figure::DoubleSpends).unwrap_or(0),
            rate: Some(rate),
            open: None,
        }),
        wait: (!facts.fee_waits.bands.is_empty()).then(|| WaitingTimes {
            high_fee_us: whole(Figure::HighFeeWait),
            low_fee_us: whole(Figure::LowFeeWait),
            high_fee_share: None,
            low_fee_share: None,
            by_fee: waiting_times(&facts.fee_waits),
        }),
        nat: facts.traversal.as_ref().map(|traversal| TraversalTotals {
            reachable_share: real(Figure::ReachableShare),
            punch_attempts: whole(Figure::PunchAttempts).unwrap_or(0),
            punch_successes: traversal.successes,
            punch_rate: real(Figure::PunchRate),
            punch_open: None,
        }),
        values: facts.values.totals().map(|(name, totals, _)| (name.to_owned(), totals)).collect(),
        events: events.map(|(kind, count)| (kind.to_owned(), count)).collect(),
        bans: facts
            .network
            .has_adversaries()
            .then(|| BanTimes { first_us: whole(Figure::FirstBan), first_share: None }),
        lower_bounds: Vec::new(),
    }
}

fn waiting_times(waits: &FeeWaits) -> Vec<FeeTimes> {
    let times = |(band, FeeBand { fees, waits: times, waiting }): (usize, &FeeBand)| FeeTimes {
        min_fee: fees.0,
        max_fee: fees.1,
        confirmed: times.count,
        waiting: *waiting,
        median_us: waits.median(band).map(micros),
    };
    waits.bands.iter().enumerate().map(times).collect()
}

/// Returns propagation times with only those fields set that no [`Figure`] provides.
fn propagation_details(items: &Propagation) -> PropagationTimes {
    let [_, most, _] = &items.times;
    PropagationTimes {
        arrived: Some(items.reached_95_percent),
        timed: Some(most.count),
        worst_us: most.max().map(micros),
        hops: items.median_hops(),
        ..PropagationTimes::default()
    }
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

/// Returns the histograms of the times that blocks took to arrive, each with its label: first for
/// all nodes, then for each region.
pub(super) fn arrival_times<'a>(
    plan: &'a Plan,
    facts: &'a RunFacts,
) -> impl Iterator<Item = (&'a str, &'a Histogram)> {
    std::iter::once("all nodes")
        .chain(plan.regions.iter().map(String::as_str))
        .zip(&facts.blocks.arrivals)
}

fn arrivals(name: &str, times: &Histogram) -> ArrivalTimes {
    let percentile = |percent| times.percentile(percent).map(micros);
    ArrivalTimes {
        nodes: name.to_owned(),
        count: times.count,
        mean_us: times.mean().map(micros),
        p10_us: percentile(10),
        p50_us: percentile(50),
        p90_us: percentile(90),
        p99_us: percentile(99),
        max_us: times.max().map(micros),
    }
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
