//! The report as lines of text, which scripts depend on.

use super::collect::{arrival_times, configured_round_trip};
use super::{COMMIT, ProtocolFigures, Report, load_limits};
use crate::catalogue::Figure;
use crate::measure::{
    Caveat, Estimate, FeeBand, Propagation, RunFacts, Scope, Traffic, ValueTotals, WaitsSoFar,
};
use crate::state::model::{ExpectationLine, Verdict};
use crate::values::{format, format_duration};
use rumormill_node::proto::ProtocolValue;
use std::fmt::Write;
use std::time::Duration;

/// The most links that a text report lists. A JSON report has all.
const MAX_TEXT_LINKS: usize = 12;

/// The delay that hosts add to a round trip. A text report lists a link if its round-trip time
/// differs from the configured one by more than a tenth plus this.
const LINK_TOLERANCE: Duration = Duration::from_millis(5);

/// The warning for the user about a run that has checked nothing.
pub const NOTHING_CHECKED: &str = "nothing was checked. Add an expectation to the preset, or run \
                                   a protocol whose nodes call `agree` with the same key";

/// Formats an expectation as one line, with its verdict and the measured value.
pub(crate) fn format_expectation(line: &ExpectationLine) -> String {
    let verdict = match line.verdict {
        Verdict::Met => "met",
        Verdict::Missed => "MISSED",
        Verdict::Pending => "not decided",
        Verdict::Ungraded => "not met, after your changes",
    };
    format!("{verdict}: {} ({})", line.text, line.measured)
}

/// Formats the version and commit of the program that wrote a report: `rumormill 0.1.1 (4b1b7f4a)`.
pub(crate) fn format_build(version: &str, commit: Option<&str>) -> String {
    commit.map_or_else(
        || format!("rumormill {version}"),
        |commit| format!("rumormill {version} ({commit})"),
    )
}

impl Report<'_> {
    /// Returns the plain-text report: the expectations and the main figures, one to a line.
    pub fn text(&self) -> String {
        let mut lines = Vec::new();
        self.add_verdict_lines(&mut lines);
        self.add_duration_lines(&mut lines);
        self.add_block_lines(&mut lines);
        self.add_payment_lines(&mut lines);
        self.add_traversal_line(&mut lines);
        self.add_traffic_lines(&mut lines);
        self.add_link_lines(&mut lines);
        self.add_reproduction_lines(&mut lines);
        lines.join("\n")
    }

    fn add_verdict_lines(&self, lines: &mut Vec<String>) {
        lines.extend(self.outcome.lines.iter().map(format_expectation));
        for expectation in &self.preset.skipped_expectations {
            lines.push(format!("skipped: {expectation}"));
        }
        if let Some(entries) = &self.outcome.pending_entries {
            lines.push(format!("pending: {entries}"));
        }
        if self.is_unjudged() {
            lines.push("not judged: this run gets no verdict".to_owned());
        }
        if self.has_checked_nothing() {
            lines.push(format!("WARNING: {NOTHING_CHECKED}"));
        }

        // Without any expectation, no other line says that blocks were compared.
        if let Some(compared) = self.facts.verdicts.compared_blocks()
            && self.outcome.lines.is_empty()
        {
            lines.push(compared);
        }
    }

    fn add_duration_lines(&self, lines: &mut Vec<String>) {
        let nodes = match self.facts.node_count() {
            1 => "one node".to_owned(),
            count => format!("{count} nodes"),
        };
        let ending = self.ending();
        let elapsed = format_duration(self.outcome.elapsed);
        lines.push(format!("{} with {nodes} ran for {elapsed}{ending}", self.preset.title));

        if let Some(from) = self.preset.measure_from {
            let is_reached = from < self.outcome.elapsed;
            let remark = if is_reached { "" } else { ", which this run did not reach" };
            lines.push(format!("measured from {} on{remark}", format_duration(from)));
        }
    }

    fn add_block_lines(&self, lines: &mut Vec<String>) {
        if !self.is_chainless() {
            lines.push(format!("blocks: {}", format_items(&self.facts.blocks)));
        }
        if let Some(rate) = Scope::new(self.facts).real(Figure::StaleRate) {
            let percent = rate * 100.0;
            lines.push(format!("stale blocks, which are not on the main chain: {percent:.1}%"));
        }
        for (name, arrivals) in arrival_times(self.plan, self.facts) {
            if arrivals.cases().total() > 0 {
                lines.push(format_arrivals(name, &arrivals));
            }
        }
    }

    fn add_payment_lines(&self, lines: &mut Vec<String>) {
        let (submitted, _) = self.facts.measured_transfers();
        if !self.is_chainless() || submitted > 0 {
            let transactions = format_transactions(submitted, &self.facts.transactions);
            lines.push(format!("transactions: {transactions}"));
        }

        let fee_waits = &self.facts.fee_waits;
        for (index, band) in fee_waits.bands.iter().enumerate() {
            lines.push(format_fee_band(band, fee_waits.median(index)));
        }

        let races = self.facts.double_spends.cases(self.facts.now);
        if races.total() > 0 {
            let successes = self.facts.double_spends.successes;
            let attempts = format::plural(races.completed, "attempt", "attempts");
            let open = match races.open {
                0 => String::new(),
                count => format!(", {count} more undecided"),
            };
            lines.push(format!("double spends: {successes} of {attempts} succeeded{open}"));
        }
    }

    fn add_traversal_line(&self, lines: &mut Vec<String>) {
        let Some(traversal) = &self.facts.traversal else { return };

        let reachable = Scope::new(self.facts).real(Figure::Reachable).unwrap_or_default() * 100.0;
        let successes = traversal.successes;
        let attempts = format::plural(traversal.attempts, "attempt", "attempts");
        lines.push(format!(
            "routers: {reachable:.0}% of the nodes are reachable; hole punching: {successes} of \
             {attempts} succeeded"
        ));
    }

    fn add_traffic_lines(&self, lines: &mut Vec<String>) {
        if self.facts.published.created > 0 {
            lines.push(format!("published messages: {}", format_items(&self.facts.published)));
        }
        if ProtocolFigures::of(self.facts).is_some() {
            lines.push(format!("protocol: {}", format_protocol(&Scope::new(self.facts))));
        }
        lines.extend(protocol_values(self.facts));
        for limit in load_limits(self.preset, self.facts) {
            lines.push(format!("load not reached: {limit}"));
        }

        let Traffic { messages, bytes, duplicates, deliveries } = self.facts.traffic;
        lines.push(format!(
            "sent: {messages} messages, {bytes} bytes; {duplicates} duplicates, {deliveries} \
             deliveries"
        ));
    }

    /// Lists the links whose measured round-trip time differs from the configured one.
    fn add_link_lines(&self, lines: &mut Vec<String>) {
        let mut links = self.facts.round_trips();
        links.retain(|&(from, to), measured| {
            from < to && self.differs_from_plan(from, to, measured.mean())
        });

        for (&(from, to), measured) in links.iter().take(MAX_TEXT_LINKS) {
            let measured = format::measured(measured.mean());
            let configured = format::measured(configured_round_trip(self.plan, from, to).latency);
            let from = self.facts.network.names.of(from);
            let to = self.facts.network.names.of(to);
            lines.push(format!(
                "{from} - {to}: round trip {measured} measured, {configured} configured"
            ));
        }

        let omitted = links.len().saturating_sub(MAX_TEXT_LINKS);
        if omitted > 0 {
            lines.push(format!("and {omitted} more links that differ, which a report lists"));
        }
    }

    /// Returns whether a link's mean round-trip time is outside the range that its configured
    /// latency and jitter explain.
    fn differs_from_plan(&self, from: u32, to: u32, mean: Duration) -> bool {
        let configured = configured_round_trip(self.plan, from, to);
        let tolerance = configured.latency / 10 + LINK_TOLERANCE;
        mean + tolerance < configured.latency
            || mean > configured.latency + configured.jitter + tolerance
    }

    /// Lists what it takes to reproduce the run: the random values, the build, the seed and the
    /// engine, with the trace hash to compare.
    fn add_reproduction_lines(&self, lines: &mut Vec<String>) {
        let drawn = self.preset.draws.drawn();
        if !drawn.is_empty() {
            lines.push(format!("drawn: {}", drawn.join(", ")));
        }
        lines.push(format_build(env!("CARGO_PKG_VERSION"), COMMIT));

        let trace = match self.outcome.trace_hash {
            Some(hash) => format!(", trace {hash}"),
            None => String::new(),
        };
        lines.push(format!("seed {}, {}{trace}", self.preset.seed, self.preset.engine.into_str()));
    }

    /// Formats the verdict as one line: `seed 3: met, 4 of 5 expectations met, 1 not decided; all
    /// 16 nodes agree on block 42 (2385cc5e)`.
    pub fn line(&self) -> String {
        if let Some(failure) = self.facts.verdicts.failures().next() {
            return format!(
                "seed {}: {}; {}",
                self.preset.seed,
                Verdict::Missed.into_str(),
                failure.text
            );
        }
        if self.has_checked_nothing() {
            return format!(
                "seed {}: {}, but nothing was checked",
                self.preset.seed,
                Verdict::Met.into_str()
            );
        }

        let (met, all) = (self.outcome.count(Verdict::Met), self.outcome.lines.len());
        let pending = match self.outcome.count(Verdict::Pending) {
            0 => String::new(),
            count => format!(", {count} not decided"),
        };
        let skipped = match self.preset.skipped_expectations.len() {
            0 => String::new(),
            count => format!(", {count} more skipped"),
        };
        let verdict =
            if self.is_unjudged() { "not judged" } else { self.outcome.verdict().into_str() };
        let standing = match self.facts.failures.first() {
            _ if !self.is_chainless() => {
                format!("; {}", self.outcome.tips.describe(&self.plan.names))
            }
            Some(failure) => format!("; {}", failure.text),
            None => String::new(),
        };
        let compared = [self.facts.verdicts.compared_keys(), self.facts.verdicts.compared_blocks()];
        let compared: String = compared.iter().flatten().map(|text| format!("; {text}")).collect();
        format!(
            "seed {}: {verdict}, {met} of {all} expectations \
             met{pending}{skipped}{standing}{compared}",
            self.preset.seed
        )
    }
}

/// Returns a line for each value that a protocol has set: `round: mean 4.5, from 4 to 5 (8 nodes)`.
pub(super) fn protocol_values(facts: &RunFacts) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, totals, example) in facts.values.totals() {
        let Some(example) = example else { continue };
        let ValueTotals { nodes, distinct, min, mean, max, .. } = totals;
        let numbers = [min, mean, max].map(|number| number.map(ProtocolValue::from));
        let values = if distinct == 1 {
            facts.format_value(example)
        } else if let [Some(min), Some(mean), Some(max)] = numbers {
            format!("mean {mean}, from {min} to {max}")
        } else {
            format!("{distinct} different ones")
        };
        lines.push(format!("{name}: {values} ({})", format::plural(nodes as u64, "node", "nodes")));
    }
    lines
}

/// Formats the figures of custom protocols:
/// `76 messages, 4104 bytes; coverage 100.0%, 52 duplicates`.
fn format_protocol(scope: &Scope<'_>) -> String {
    let spread =
        match scope.real(Figure::ProtocolCoverage).zip(scope.whole(Figure::ProtocolDuplicates)) {
            Some((coverage, duplicates)) => {
                format!("coverage {:.1}%, {duplicates} duplicates", coverage * 100.0)
            }
            None => "coverage and duplicates unknown".to_owned(),
        };
    let [messages, bytes] = [Figure::ProtocolMessages, Figure::ProtocolBytes]
        .map(|figure| scope.whole(figure).unwrap_or(0));
    format!("{messages} messages, {bytes} bytes; {spread}")
}

/// Formats the payments in one range of fees: how many were confirmed, and how long that took.
fn format_fee_band(band: &FeeBand, median_wait: Option<Estimate<Duration>>) -> String {
    let lowest = format::coins(band.fees.0);
    let highest = format::coins(band.fees.1);
    let counts = format!("{} confirmed, {} still wait", band.confirmed(), band.waiting);
    let median = match median_wait {
        Some(time) => format!(", median wait {}", time.describe(&format::millis(time.value))),
        None => String::new(),
    };
    format!("fees of {lowest} to {highest}: {counts}{median}")
}

fn format_items(items: &Propagation) -> String {
    format!("{} created, {}", items.created, format_propagation(items))
}

/// Formats the number and the propagation of a run's transactions. It counts all that were
/// `submitted`, as the summary does, although only those of honest nodes are `traced`.
fn format_transactions(submitted: u64, traced: &Propagation) -> String {
    let mut text = format!("{submitted} created, {}", format_propagation(traced));
    if let untraced @ 1.. = submitted.saturating_sub(traced.created) {
        let _ = write!(text, "; {untraced} from adversaries weren't traced");
    }
    text
}

fn format_propagation(items: &Propagation) -> String {
    let most = items.waits(95);
    let mut text = format!("{} reached 95% of the nodes", items.reached_95_percent());
    for (name, time) in
        [("median p50", items.median(50)), ("p95", most.median()), ("all", items.median(100))]
    {
        if let Some(time) = time {
            let _ = write!(text, ", {name} {}", time.describe(&format::measured(time.value)));
        }
    }
    if let Some(time) = most.max() {
        let _ = write!(text, ", worst p95 {}", format_bound(&time, &format::measured(time.value)));
    }
    if let Some(hops) = items.median_hops() {
        let count = format::plural(hops.value, "hop", "hops");
        let _ = write!(text, ", {}", format_bound(&hops, &count));
    }

    // The text says how many were timed if that isn't all, as happens when blocks compete.
    let timed = most.cases().total();
    if (1..items.created).contains(&timed) {
        let _ = write!(text, " (times of {timed})");
    }
    text
}

/// Marks a formatted value if it is only a lower bound, for a line that has its share elsewhere.
fn format_bound<T: Copy + Ord>(figure: &Estimate<T>, value: &str) -> String {
    Caveat { gap: None, ..figure.caveat() }.describe(value)
}

/// Formats the arrival times of blocks at the nodes called `name`: `blocks to all nodes: mean 40
/// ms, p10 12.5 ms, p50 38 ms, p90 71 ms, p99 95 ms`.
fn format_arrivals(name: &str, times: &WaitsSoFar<'_>) -> String {
    let named = [10, 50, 90, 99].map(|percent| (format!("p{percent}"), times.percentile(percent)));
    let mut figures = Vec::new();
    for (name, time) in std::iter::once(("mean".to_owned(), times.mean())).chain(named) {
        let Some(time) = time else { continue };
        figures.push(format!("{name} {}", format_bound(&time, &format::measured(time.value))));
    }
    figures.extend(times.cases().gap("overdue"));
    format!("blocks to {name}: {}", figures.join(", "))
}
