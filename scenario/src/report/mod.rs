//! A run's report as text, JSON, and JUnit XML for continuous integration; the arrivals of its blocks as CSV, and the block tree as a
//! graph.

mod version;

pub use crate::compat::moved_from_report::*;
pub use version::COMMIT;

use crate::measure::student_t;
use crate::measure::{Arrival, Histogram, Outcome, PastFault, Propagation, RunFacts, Traffic};
use crate::preset::{Plan, Preset};
use crate::state::model::{ExpectationLine, Verdict};
use crate::topology::Topology;
use crate::values::format_duration;
use rumormill_node::chain::Hash256;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::fmt::Write as _;
use std::io;
use std::time::Duration;

/// Links listed in a text report. A JSON report has all.
const MAX_TEXT_LINKS: usize = 12;

pub struct Report<'a> {
    pub preset: &'a Preset,
    pub plan: &'a Plan,
    pub outcome: &'a Outcome,
    pub facts: &'a RunFacts,
}

/// The page that draws reports, and its scripts.
const PAGE: &str = include_str!("page.html");
const SCRIPTS: &str = concat!(include_str!("course.js"), include_str!("spread.js"), include_str!("block_tree.js"));
/// Lists that the page does not show. In a large network, they are most of a report.
const NOT_ON_PAGE: [&str; 2] = ["links", "heights"];

/// One or more reports as a page without references to other files. `runs` has a name for each report.
pub fn html(runs: &[(String, &Value)]) -> String {
    let shown = |report: &Value| {
        let mut report = report.clone();
        if let Value::Object(fields) = &mut report {
            fields.retain(|name, _| !NOT_ON_PAGE.contains(&name.as_str()));
        }
        for_browser(report)
    };
    let runs: Vec<_> = runs.iter().map(|(name, report)| json!({ "name": name, "report": shown(report) })).collect();
    // A title could contain the end of the script.
    let data = json!(runs).to_string().replace('<', "\\u003c");
    let student: Vec<_> = (1..runs.len()).map(|freedom| student_t(freedom as f64)).collect();
    PAGE.replace("\"SCRIPTS\";\n", SCRIPTS).replace("\"STUDENT\"", &json!(student).to_string()).replace("\"RUNS\"", &data)
}

/// Turns the whole numbers that JavaScript cannot represent, such as large seeds, into text.
fn for_browser(mut value: Value) -> Value {
    const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;
    match &mut value {
        Value::Number(number) if number.as_u64().is_some_and(|number| number > MAX_SAFE_INTEGER) => {
            return number.to_string().into();
        }
        Value::Array(items) => items.iter_mut().for_each(|item| *item = for_browser(item.take())),
        Value::Object(fields) => fields.values_mut().for_each(|field| *field = for_browser(field.take())),
        _ => {}
    }
    value
}

/// One expectation as a line of text.
pub fn format_expectation(line: &ExpectationLine) -> String {
    let verdict = match line.verdict {
        Verdict::Met => "met",
        Verdict::Missed => "MISSED",
        Verdict::Pending => "not decided",
    };
    format!("{verdict}: {} ({})", line.text, line.measured)
}

impl Report<'_> {
    /// The configured round-trip time and jitter of a link without faults: both directions together.
    fn configured(&self, (from, to): (u32, u32)) -> (Duration, Duration) {
        let (there, back) = (self.plan.link(from, to), self.plan.link(to, from));
        (there.latency.saturating_add(back.latency), there.jitter.saturating_add(back.jitter))
    }

    pub fn text(&self) -> String {
        let mut text = String::new();
        // Writing to a string cannot fail.
        for line in &self.outcome.lines {
            let _ = writeln!(text, "{}", format_expectation(line));
        }
        let Traffic { messages, bytes, duplicates, deliveries } = self.facts.traffic;
        let nodes = match self.plan.count {
            1 => "one node".to_owned(),
            count => format!("{count} nodes"),
        };
        let end = if self.outcome.has_verdict { "" } else { ", until it was stopped" };
        let _ = writeln!(text, "{} with {nodes} ran for {}{end}", self.preset.title, format_duration(self.outcome.elapsed));
        if let Some(from) = self.preset.measure_from {
            let reached = if from < self.outcome.elapsed { "" } else { ", which this run did not reach" };
            let _ = writeln!(text, "measured from {} on{reached}", format_duration(from));
        }
        let _ = writeln!(text, "blocks: {}", format_propagation(&self.facts.blocks));
        if let Some(rate) = self.facts.miners.stale_rate() {
            let _ = writeln!(text, "stale blocks, which are not on the main chain: {:.1}%", rate * 100.0);
        }
        for (name, arrivals) in self.arrivals().filter(|(_, arrivals)| arrivals.count > 0) {
            let _ = writeln!(text, "{}", format_arrivals(name, arrivals));
        }
        let _ = writeln!(text, "transactions: {}", format_propagation(&self.facts.transactions));
        if self.facts.published.created > 0 {
            let _ = writeln!(text, "published messages: {}", format_propagation(&self.facts.published));
        }
        for limit in load_limits(self.preset, self.facts) {
            let _ = writeln!(text, "load not reached: {limit}");
        }
        let _ = writeln!(text, "sent: {messages} messages, {bytes} bytes; {duplicates} duplicates, {deliveries} deliveries");
        let mut links = self.facts.round_trips();
        links.retain(|(from, to), _| from < to);
        for ((from, to), measured) in links.iter().take(MAX_TEXT_LINKS) {
            let measured = format_duration(measured.mean());
            let configured = format_duration(self.configured((*from, *to)).0);
            let _ = writeln!(text, "n{from} - n{to}: round trip {measured} measured, {configured} configured");
        }
        if let more @ 1.. = links.len().saturating_sub(MAX_TEXT_LINKS) {
            let _ = writeln!(text, "and {more} more links, which a report lists");
        }
        let _ = write!(text, "seed {}, {}", self.preset.seed, self.preset.engine.into_str());
        if let Some(hash) = self.outcome.trace_hash {
            let _ = write!(text, ", trace {hash}");
        }
        text
    }

    /// Times of blocks to all nodes, and to those of each region.
    fn arrivals(&self) -> impl Iterator<Item = (&str, &Histogram)> {
        std::iter::once("all nodes").chain(self.plan.regions.iter().map(String::as_str)).zip(&self.facts.blocks.arrivals)
    }

    /// The verdict in one line: `seed 3: met, 4 of 5 expectations met, 1 not decided; all 16 nodes agree on block 42 (2385cc5e)`.
    pub fn line(&self) -> String {
        let (met, all) = (self.outcome.count(Verdict::Met), self.outcome.lines.len());
        let pending = match self.outcome.count(Verdict::Pending) {
            0 => String::new(),
            count => format!(", {count} not decided"),
        };
        let verdict = self.verdict().into_str();
        format!("seed {}: {verdict}, {met} of {all} expectations met{pending}; {}", self.preset.seed, self.outcome.tips)
    }

    /// The verdict of the whole run: that of the expectations that it could decide. If there are none, the nodes' agreement decides.
    fn verdict(&self) -> Verdict {
        if self.outcome.has_failed() || self.outcome.count(Verdict::Missed) > 0 {
            Verdict::Missed
        } else if !self.outcome.has_verdict || self.outcome.count(Verdict::Pending) == self.outcome.lines.len().max(1) {
            Verdict::Pending
        } else {
            Verdict::Met
        }
    }

    pub fn json(&self) -> Value {
        let outcome = self.outcome;
        let count = |verdict| outcome.count(verdict);
        let Traffic { messages, bytes, duplicates, deliveries } = self.facts.traffic;
        let (submitted, mined) = self.facts.measured_transfers();
        let links = self.facts.round_trips().into_iter().map(|(link, measured)| {
            let (rtt, jitter) = self.configured(link);
            json!({
                "from": link.0,
                "to": link.1,
                "rtt_configured_us": micros(rtt),
                "jitter_configured_us": micros(jitter),
                "rtt_measured_us": {
                    "mean": micros(measured.mean()),
                    "least": micros(measured.min),
                    "most": micros(measured.max),
                },
                "samples": measured.count,
            })
        });
        let chain_length = self.facts.miners.chain_length();
        let miners = self.facts.miners.counts.iter().map(|(node, blocks)| {
            let share = (chain_length > 0).then(|| blocks.on_main_chain as f64 / chain_length as f64);
            json!({
                "node": node,
                "blocks": blocks.all,
                "on_main_chain": blocks.on_main_chain,
                "share": share,
                "revenue": blocks.revenue,
            })
        });
        let arrivals = self.arrivals().map(|(name, times)| {
            let percentile = |percent| times.percentile(percent).map(micros);
            json!({
                "nodes": name,
                "count": times.count,
                "mean_us": times.mean().map(micros),
                "p10_us": percentile(10),
                "p50_us": percentile(50),
                "p90_us": percentile(90),
                "p99_us": percentile(99),
                "max_us": times.max().map(micros),
            })
        });
        let kinds = self.facts.messages.iter().map(
            |(kind, totals)| json!({ "kind": kind, "sent": totals.sent, "received": totals.received, "bytes": totals.bytes }),
        );
        let expectations = outcome
            .lines
            .iter()
            .map(|line| json!({ "text": line.text, "verdict": line.verdict.into_str(), "measured": line.measured }));
        json!({
            "preset": self.preset.name,
            "title": self.preset.title,
            "seed": self.preset.seed,
            "set": self.preset.changes,
            "engine": self.preset.engine.into_str(),
            "version": env!("CARGO_PKG_VERSION"),
            "preset_hash": preset_hash(self.preset),
            "trace_hash": outcome.trace_hash.map(|hash| hash.to_string()),
            "nodes": self.plan.count,
            "elapsed_us": micros(outcome.elapsed),
            "measure_from_us": micros(self.preset.measure_from.unwrap_or_default()),
            "judged": outcome.has_verdict,
            "verdict": self.verdict().into_str(),
            "counts": { "met": count(Verdict::Met), "missed": count(Verdict::Missed), "pending": count(Verdict::Pending) },
            "standing": outcome.tips.to_string(),
            "expectations": expectations.collect::<Vec<_>>(),
            "load_limits": load_limits(self.preset, self.facts),
            "figures": {
                "blocks": propagation_json(&self.facts.blocks),
                "transactions": propagation_json(&self.facts.transactions),
                "published": propagation_json(&self.facts.published),
                "chain_growth": self.facts.chain_growth(),
                "stale": self.facts.blocks.created.saturating_sub(self.facts.chain_growth()),
                "stale_rate": self.facts.miners.stale_rate(),
                "reorg_depth": self.facts.reorg_depth,
                "lowest_height": self.facts.lowest_height(),
                "adversary_share": self.facts.adversary_share(),
                "transfers_planned": self.facts.planned_transfers.count,
                "transfers_submitted": submitted,
                "transfers_on_chain": mined,
                "messages_sent": messages,
                "bytes_sent": bytes,
                "duplicates": duplicates,
                "deliveries": deliveries,
                "memory_bytes": self.facts.memory,
                "events": self.facts.event_counts(),
            },
            "miners": miners.collect::<Vec<_>>(),
            "arrivals": arrivals.collect::<Vec<_>>(),
            "messages": kinds.collect::<Vec<_>>(),
            "heights": self.facts.heights().collect::<Vec<_>>(),
            "links": links.collect::<Vec<_>>(),
            "series": self.facts.series_json(),
            "headings": headings_json(&headings(self.preset), outcome.elapsed),
            "faults": faults_json(&self.facts.faults),
            "spread": self.facts.typical_spread().into_iter().collect::<Vec<_>>(),
            "tree": self.facts.block_history.json(&self.facts.tips()),
            "preset_file": portable_text(self.preset).lines().collect::<Vec<_>>(),
        })
    }

    /// A test suite with a case for each expectation, and one for the nodes' agreement if that decides.
    pub fn junit(&self) -> String {
        let outcome = self.outcome;
        let agreement = ExpectationLine {
            text: "the nodes agree at the end".to_owned(),
            verdict: self.verdict(),
            measured: outcome.tips.to_string(),
        };
        let is_missed = outcome.count(Verdict::Missed) == 0 && outcome.has_failed();
        let agreement = Some(agreement).filter(|_| is_missed || outcome.lines.is_empty());
        let lines: Vec<_> = outcome.lines.iter().chain(&agreement).collect();
        let count = |verdict| lines.iter().filter(|line| line.verdict == verdict).count();
        let (tests, failures, skipped) = (lines.len(), count(Verdict::Missed), count(Verdict::Pending));
        let name = escape_xml(&self.preset.name);
        let time = outcome.elapsed.as_secs_f64();
        // An expectation takes as long as its verdict.
        let times = outcome.decided.iter().map(|at| at.unwrap_or(outcome.elapsed)).chain(std::iter::repeat(outcome.elapsed));
        let trace = outcome.trace_hash.map(|hash| ("trace", hash.to_string()));
        let properties = [("seed", self.preset.seed.to_string()), ("engine", self.preset.engine.into_str().to_owned())];
        let property =
            |(key, value): (&str, String)| format!("    <property name=\"{key}\" value=\"{}\"/>\n", escape_xml(&value));
        let properties: String = properties.into_iter().chain(trace).map(property).collect();
        let case = |(line, time): (&ExpectationLine, Duration)| {
            let time = time.as_secs_f64();
            let (text, measured) = (escape_xml(&line.text), escape_xml(&line.measured));
            let result = match line.verdict {
                Verdict::Met => format!("<system-out>{measured}</system-out>"),
                Verdict::Missed => format!("<failure message=\"{measured}\"/>"),
                Verdict::Pending => format!("<skipped message=\"not decided: {measured}\"/>"),
            };
            format!("  <testcase classname=\"rumormill.{name}\" name=\"{text}\" time=\"{time:.3}\">{result}</testcase>\n")
        };
        let cases: String = lines.iter().copied().zip(times).map(case).collect();
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
             <testsuite name=\"{name}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"0\" skipped=\"{skipped}\" time=\"{time:.3}\">\n  \
             <properties>\n{properties}  </properties>\n{cases}</testsuite>\n"
        )
    }

    /// Writes a line for each node that got a block, and one for its miner. It needs [`Plan::keeps_arrivals`](crate::preset::Plan), and leaves
    /// out the blocks from before the measures began.
    ///
    /// # Errors
    /// Those of `out`.
    pub fn write_arrivals(&self, out: &mut impl io::Write) -> io::Result<()> {
        let seed = self.preset.seed;
        let begin = self.plan.measure_from;
        for (height, id, place, block) in self.facts.block_history.blocks(&self.outcome.tips) {
            if begin.is_some_and(|begin| block.at <= begin) {
                continue;
            }
            let (id, parent, miner, mined) = (id.short(), block.parent.short(), block.miner, block.at.as_micros());
            let first = Arrival { node: miner, from: None, delay: 0 };
            for Arrival { node, from, delay } in std::iter::once(&first).chain(&block.arrivals) {
                let from = from.map_or_else(String::new, |from| from.to_string());
                writeln!(out, "{seed},{height},{id},{place},{miner},{mined},{node},{from},{delay},{parent}")?;
            }
        }
        Ok(())
    }
}

/// The text of a preset, which is the same on all machines. A file with the network has to be beside it.
fn portable_text(preset: &Preset) -> String {
    let mut preset = preset.clone();
    if let Topology::File { file, .. } = &mut preset.topology {
        *file = file.without_directory();
    }
    preset.to_toml()
}

/// The hash of a preset without its seed, so that runs with the same settings have the same one.
pub fn preset_hash(preset: &Preset) -> String {
    let text = portable_text(preset);
    let settings = text.lines().filter(|line| !line.starts_with("seed = "));
    let hash = settings.fold(Sha256::new(), |hash, line| hash.chain_update(line).chain_update("\n")).finalize();
    Hash256(hash.into()).to_string()
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

fn format_propagation(items: &Propagation) -> String {
    let [half, most, all] = &items.times;
    let mut text = format!("{} created, {} reached 95% of the nodes", items.created, items.reached_95_percent);
    for (name, time) in [("median p50", half.median()), ("p95", most.median()), ("all", all.median()), ("worst p95", most.max())]
    {
        if let Some(time) = time {
            let _ = write!(text, ", {name} {}", format_duration(time));
        }
    }
    if let Some(hops) = items.median_hops() {
        let _ = write!(text, ", {hops} {}", if hops == 1 { "hop" } else { "hops" });
    }
    // Blocks that compete are not timed.
    if (1..items.created).contains(&most.count) {
        let _ = write!(text, " (times of {})", most.count);
    }
    text
}

/// `to all nodes: mean 40 ms, p10 12 ms, p50 38 ms, p90 71 ms, p99 95 ms`
fn format_arrivals(name: &str, times: &Histogram) -> String {
    let named = [10, 50, 90, 99].map(|percent| (format!("p{percent}"), times.percentile(percent)));
    let figures = std::iter::once(("mean".to_owned(), times.mean())).chain(named);
    let figures = figures.filter_map(|(name, time)| Some(format!("{name} {}", format_duration(time?))));
    format!("blocks to {name}: {}", figures.collect::<Vec<_>>().join(", "))
}

fn propagation_json(items: &Propagation) -> Value {
    let [half, most, all] = &items.times;
    json!({
        "count": items.created,
        "arrived": items.reached_95_percent,
        "timed": most.count,
        "p50_us": half.median().map(micros),
        "p95_us": most.median().map(micros),
        "all_us": all.median().map(micros),
        "worst_us": most.max().map(micros),
        "hops": items.median_hops(),
    })
}

/// Escapes text for XML 1.0. Characters that XML does not allow at all become question marks.
fn escape_xml(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&apos;"),
            '\n' | '\t' | '\r' => {
                let _ = write!(escaped, "&#{};", u32::from(c));
            }
            c if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') => escaped.push('?'),
            c => escaped.push(c),
        }
    }
    escaped
}

/// The headings of a run: when each begins, in order of time, and its text.
fn headings(preset: &Preset) -> Vec<(Duration, String)> {
    preset.story.iter().filter_map(|moment| Some((moment.at, moment.scene.note.clone()?))).collect()
}

/// The headings that the run has reached.
fn headings_json(headings: &[(Duration, String)], elapsed: Duration) -> Vec<Value> {
    let reached = headings.iter().filter(|(at, _)| *at <= elapsed);
    reached.map(|(at, text)| json!({ "at_ms": millis(*at), "text": text })).collect()
}

fn faults_json(faults: &[PastFault]) -> Vec<Value> {
    let fault = |fault: &PastFault| {
        json!({
            "number": fault.number,
            "text": fault.text,
            "at_ms": millis(fault.at),
            "end_ms": fault.end.map(millis),
            "manual": fault.is_manual,
        })
    };
    faults.iter().map(fault).collect()
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Why a run had fewer transfers and messages than its preset requires; empty if it had all.
pub fn load_limits(preset: &Preset, facts: &RunFacts) -> Vec<String> {
    let planned = &facts.planned_transfers;
    let missing = planned.missing.iter();
    let mut limits: Vec<_> =
        missing.map(|(reason, count)| format!("{count} of {} transfers were not submitted: {reason}", planned.count)).collect();
    let (messages, unpublished) = facts.planned_messages;
    if unpublished > 0 {
        limits.push(format!("{unpublished} of {messages} messages were not published: their node was down"));
    }
    let (rate, capacity) = (preset.traffic.transactions_per_second, capacity(preset));
    let (submitted, mined) = facts.transfers();
    if planned.count > 0 && capacity < rate && mined < submitted {
        limits.push(format!(
            "{mined} of {submitted} submitted transfers are on the main chain: with its max_transactions and block_time, it has room for \
             {capacity:.1} per second, not for {rate}"
        ));
    } else if planned.count > 0 {
        limits.extend(delayed_transfers(preset, facts));
    }
    limits
}

/// Says how many transfers are not on the main chain if these are more than the latest ones, and blocks had room for them.
fn delayed_transfers(preset: &Preset, facts: &RunFacts) -> Option<String> {
    let ((submitted, mined), due) = (facts.measured_transfers(), facts.due_transfers());
    let streams = preset.chain.streams.iter().map(|stream| stream.max_transactions);
    let room = streams.fold(preset.chain.max_transactions, u32::min);
    let had_room = facts.chain_growth().saturating_mul(room.into()) >= due;
    (had_room && mined < due - due / 10).then(|| {
        format!(
            "{} of {submitted} submitted transfers are not on the main chain, although blocks had room for them: the likely cause is \
             links that are slow, lossy or cut",
            submitted - mined
        )
    })
}

/// The number of transactions per second for which the blocks have room.
fn capacity(preset: &Preset) -> f64 {
    let chain = &preset.chain;
    let Some(mining) = &preset.nodes.mining else { return 0.0 };
    let more = chain.streams.iter().map(|stream| (stream.max_transactions, stream.block_time));
    let streams = std::iter::once((chain.max_transactions, mining.block_time)).chain(more);
    streams.map(|(transactions, time)| f64::from(transactions) / time.as_secs_f64()).sum()
}

/// The columns of [`Report::write_arrivals`].
pub const ARRIVAL_COLUMNS: &str = "seed,height,block,place,miner,mined_us,node,from,delay_us,parent";

/// The block trees of reports in the DOT language of Graphviz, one graph for each run. Every block points to the one before it. Reports
/// have the whole tree with [`Plan::keeps_tree`](crate::preset::Plan).
pub fn dot(runs: &[Value]) -> String {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut graphs = String::new();
    for run in runs {
        // Writing to a string cannot fail.
        let title = format!("{}, seed {}", text(&run["title"]), run["seed"]);
        let origin = format!("rumormill {}, preset_hash {}", text(&run["version"]), text(&run["preset_hash"]));
        let _ = writeln!(graphs, "digraph {} {{\n  // {origin}\n  rankdir=RL;\n  node [shape=box];", quote(&title));
        for block in run["tree"].as_array().into_iter().flatten() {
            let Some(height) = block["height"].as_u64() else { continue };
            let (id, parent, at) =
                (text(&block["id"]), text(&block["parent"]), block["at_ms"].as_f64().unwrap_or_default() / 1e3);
            let style = match block["place"].as_str() {
                Some("main") => "",
                Some("open") => ", color=orange",
                _ => ", style=dashed",
            };
            let label = format!("{height} {id}\nn{}, {at} s", block["miner"]);
            let _ = writeln!(graphs, "  \"{height} {id}\" [label={}{style}];", quote(&label));
            let _ = writeln!(graphs, "  \"{height} {id}\" -> \"{} {parent}\";", height.saturating_sub(1));
        }
        graphs.push_str("}\n");
    }
    graphs
}

/// A text in quotes, for DOT.
fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

#[cfg(test)]
mod tests;
