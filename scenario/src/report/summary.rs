//! The end of a run in plain words, for a person at a terminal. Scripts get the lines of
//! [`Report::text`], which must not change.

use super::text::protocol_values;
use super::{NOTHING_CHECKED, Report, RunReport, format_expectation};
use crate::catalogue::Figure;
use crate::measure::{Cases, Caveat, PastFault, Propagation, is_nearly_all};
use crate::state::model::{ExpectationLine, Snapshot, Verdict};
use crate::values::format::{bytes, coins, exact, format_duration, id_prefix, millis, plural};
use rumormill_node::util::sanitize;
use std::time::Duration;

/// How soon after its verdict a run must end to count as having ended with it. Nodes on sockets
/// take a moment to report their counters.
const SAME_END: Duration = Duration::from_secs(1);

/// The most nodes for which the summary lists which node has which tip. With more, it only counts
/// them.
const LISTED_NODES: u32 = 24;

/// The most faults that the summary lists. Further ones are only counted.
const LISTED_FAULTS: usize = 3;

impl Report<'_> {
    /// Returns the summary for people: what happened, the main figures and the verdict, in several
    /// lines. `length` is how long the nodes ran, which on a dashboard can be far beyond the
    /// verdict.
    pub fn summary(&self, length: Duration) -> String {
        let has_gone_on = length > self.outcome.elapsed + SAME_END;

        let shown_length = if has_gone_on { length } else { self.outcome.elapsed };
        let mut lines = vec![self.introduction(shown_length, self.ending())];
        lines.extend(self.fault_and_figure_lines(length));

        lines.push(String::new());
        if has_gone_on {
            lines.push(format!(
                "The run was judged after {}, and went on from there.",
                run_time(self.outcome.elapsed)
            ));
        }
        if !self.is_chainless() && self.facts.verdicts.failures().next().is_none() {
            lines.push(if has_gone_on {
                self.standing("State at that point")
            } else {
                self.final_state()
            });
        }
        lines.push(self.verdict());
        lines.extend(unmet(&self.outcome.lines));
        if let Some(entries) = &self.outcome.pending_entries {
            lines.push(format!("  pending: {entries}"));
        }
        if let Some(nodes) = &self.outcome.skipped_nodes {
            lines.push(format!("  not checked while stopped: {nodes}"));
        }
        lines.extend(
            self.preset
                .skipped_expectations
                .iter()
                .map(|expectation| format!("  skipped: {expectation}")),
        );
        lines.join("\n")
    }

    /// Describes what has gone wrong in a failed run, in the words of the [summary](Self::summary).
    pub fn failure(&self) -> String {
        let mut lines = vec![self.verdict()];
        lines.extend(listed(&self.outcome.lines, Verdict::Missed));
        if self.outcome.count(Verdict::Missed) == 0 {
            lines.push(self.final_state());
        }
        lines.join("\n")
    }

    /// Describes what happened in the run, without a verdict, for somebody who has only played with
    /// it or watched it.
    pub fn account(&self, length: Duration) -> String {
        let mut lines = vec![self.introduction(length, "")];
        lines.extend(self.fault_and_figure_lines(length));
        lines.join("\n")
    }

    /// Returns the lines of the summary that list the run's faults and main figures.
    fn fault_and_figure_lines(&self, length: Duration) -> Vec<String> {
        let data = &self.data();
        let mut lines = faults(&self.facts.faults);
        match self.preset.measure_from {
            Some(from) if from >= length => {
                lines.push(format!(
                    "It ended during its warm-up of {}, before the measurements began.",
                    format_duration(from)
                ));
            }
            Some(from) => {
                lines.push(format!("The figures leave out the first {}.", format_duration(from)));
                lines.extend(self.figures(data));
            }
            None => lines.extend(self.figures(data)),
        }
        lines
    }

    /// Returns the words that say why the run ended early, or nothing if it reached its end.
    pub(super) fn ending(&self) -> &'static str {
        if self.facts.verdicts.failures().next().is_some() {
            ", until its protocol failed"
        } else if self.outcome.is_complete {
            ""
        } else {
            ", until it was stopped"
        }
    }

    fn introduction(&self, length: Duration, end: &str) -> String {
        let nodes = plural(self.facts.node_count() as u64, "node", "nodes");
        let mut setting = format!("{}, seed {}", self.preset.engine.into_str(), self.preset.seed);
        if let Some(hash) = self.outcome.trace_hash {
            // The start of the hash is enough to see that a run has repeated another.
            setting = format!("{setting}, trace {}", id_prefix(&hash.to_string()));
        }
        format!("{}: {nodes} ran for {}{end} ({setting}).", self.preset.title, run_time(length))
    }

    fn figures(&self, data: &RunReport) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.is_chainless() {
            lines.push(self.blocks(data));
            if let Some(depth @ 1..) = data.whole(Figure::ReorgDepth) {
                lines.push(format!(
                    "The deepest reorg replaced {}.",
                    plural(depth, "block", "blocks")
                ));
            }
            lines.extend(self.spread("block", &self.facts.blocks));
        }
        lines.extend(payments(data));
        lines.extend(data.load_limits.iter().map(|limit| format!("{limit}.")));

        if let Some(count @ 1..) = data.whole(Figure::PublishedCount) {
            lines.push(format!("{} published.", plural(count, "message was", "messages were")));
            lines.extend(coverage(data));
            lines.extend(self.spread("message", &self.facts.published));
        }
        if let Some((attempts @ 1.., successes)) =
            pair(data, Figure::PunchAttempts, Figure::NatPunchSuccesses)
        {
            let attempts = plural(attempts, "attempt", "attempts");
            let is_open = data.figure(Figure::PunchRate).is_none();
            let caveat = if is_open { ", but others may yet fail" } else { "" };
            lines.push(format!(
                "Hole punching succeeded in {} of {attempts}{caveat}.",
                exact(successes)
            ));
        }
        if let Some((count @ 1.., size)) = pair(data, Figure::Messages, Figure::Bytes) {
            lines.push(format!(
                "The nodes sent {} ({}).",
                plural(count, "message", "messages"),
                bytes(size)
            ));
        }
        if let Some((count @ 1.., size)) =
            pair(data, Figure::ProtocolMessages, Figure::ProtocolBytes)
            && data.has_own_protocol()
        {
            lines.push(format!(
                "The protocol accounts for {} of them ({}).",
                exact(count),
                bytes(size)
            ));
        }

        let values = protocol_values(self.facts);
        if !values.is_empty() {
            lines.push("The protocol's values at the end:".to_owned());
            lines.extend(values.iter().map(|value| format!("  {value}")));
        }
        lines
    }

    fn blocks(&self, data: &RunReport) -> String {
        let verb = if self.plan.mines { "mined" } else { "built" };
        let count = data.whole(Figure::Mined).unwrap_or(0);
        if count == 0 {
            return format!("No blocks were {verb}.");
        }

        let blocks = plural(count, "block was", "blocks were");
        match data.whole(Figure::Stale) {
            Some(stale @ 1..) => {
                format!("{blocks} {verb}, and {} ended up off the main chain.", exact(stale))
            }
            _ => format!("{blocks} {verb}."),
        }
    }

    /// Describes the median propagation times of `items`, or returns `None` if no item was timed.
    /// The times are called typical only if most items were timed, and nearly all of those arrived.
    fn spread(&self, noun: &str, items: &Propagation) -> Option<String> {
        let all = items.median(100)?;
        let to_all = Caveat { gap: None, ..all.caveat() }.describe(&travel_time(all.value));
        let timed = all.cases.total();
        let has_adversaries = self.facts.network.conduct.has_adversaries();
        let nodes = match (has_adversaries, self.facts.faults.is_empty()) {
            (true, _) => "honest nodes",
            (false, true) => "nodes",
            (false, false) => "running nodes",
        };

        if all.cases.has_gap() {
            let arrived = exact(all.cases.completed);
            let timed = plural(timed, noun, &format!("{noun}s"));
            return Some(format!(
                "Of {timed} that could be timed, {arrived} reached all the {nodes}. Counting the \
                 rest with their wait so far, the median is {to_all}."
            ));
        }
        if timed == 1 {
            return Some(format!(
                "The only {noun} that could be timed reached all the {nodes} in {to_all}."
            ));
        }
        if timed <= items.created / 2 {
            let timed = exact(timed);
            return Some(format!(
                "The {timed} {noun}s that could be timed reached all the {nodes} in a median of \
                 {to_all}."
            ));
        }
        let half = items.median(50)?;
        let to_half = half.describe(&travel_time(half.value));
        let basis = if is_nearly_all(timed as f64 / items.created as f64) {
            "medians".to_owned()
        } else {
            format!("medians of the {} that could be timed", exact(timed))
        };
        Some(format!(
            "A typical {noun} reached half the {nodes} in {to_half}, and all of them in {to_all} \
             ({basis})."
        ))
    }

    fn final_state(&self) -> String {
        self.standing("Final state")
    }

    fn standing(&self, label: &str) -> String {
        let tips = &self.outcome.tips;
        let text = if self.plan.count > LISTED_NODES && tips.groups.len() > 1 {
            format!("the nodes disagree: {}", tips.summary())
        } else {
            tips.describe(&self.plan.names)
        };
        format!("{label}: {text}.")
    }

    fn verdict(&self) -> String {
        let lines = &self.outcome.lines;
        if self.is_unjudged() && self.outcome.is_complete {
            return "No verdict: this run is not judged.".to_owned();
        }
        if self.outcome.count(Verdict::Ungraded) > 0 && self.outcome.count(Verdict::Missed) == 0 {
            return UNGRADED.to_owned();
        }

        let of_plan = self.facts.failures.iter().find(|failure| failure.is_of_plan());
        match self.outcome.verdict() {
            Verdict::Missed if let Some(failure) = of_plan => format!("Failed: {}.", failure.title),
            Verdict::Missed if self.outcome.count(Verdict::Missed) > 0 => {
                format!("Failed: {}.", tally(lines, Verdict::Missed))
            }
            Verdict::Missed if lines.is_empty() => {
                "Failed: without expectations, the nodes must agree on a block.".to_owned()
            }
            Verdict::Missed => "Failed: while an expectation is undecided, the nodes must agree \
                                on a block."
                .to_owned(),
            Verdict::Met if self.has_checked_nothing() => format!("Passed, but {NOTHING_CHECKED}."),
            Verdict::Met if lines.is_empty() => match self.facts.verdicts.compared_blocks() {
                Some(compared) => format!("Passed, with no expectations to check ({compared})."),
                None => "Passed, with no expectations to check.".to_owned(),
            },
            Verdict::Met if self.outcome.count(Verdict::Pending) > 0 => {
                format!("Passed: {}, and none was missed.", tally(lines, Verdict::Met))
            }
            Verdict::Met => format!("Passed: {}.", tally(lines, Verdict::Met)),
            _ if self.outcome.has_verdict => {
                "No verdict: the run was too short to decide any expectation.".to_owned()
            }
            _ if lines.is_empty() => {
                "No verdict: the run was stopped, and had no expectations.".to_owned()
            }
            _ if self.outcome.count(Verdict::Pending) > 0 => {
                format!("No verdict: when the run stopped, {}.", tally(lines, Verdict::Pending))
            }
            _ => format!("No verdict: when the run stopped, {}.", tally(lines, Verdict::Met)),
        }
    }
}

/// Formats a propagation time in milliseconds. Links without latency take microseconds, which would
/// otherwise read "0.0 ms".
fn travel_time(time: Duration) -> String {
    if time < Duration::from_micros(100) { "under 0.1 ms".to_owned() } else { millis(time) }
}

/// Formats the length of a run, without the milliseconds by which a real one overshoots.
fn run_time(length: Duration) -> String {
    format_duration(if length.as_secs() > 0 {
        Duration::from_secs(length.as_secs())
    } else {
        length
    })
}

const UNGRADED: &str = "No verdict, because the run was changed by hand.";

/// Returns the summary of a replay, as far as it has been played: the chain, the reorgs and the
/// verdict, in several lines.
pub fn replay_summary(last: &Snapshot) -> String {
    let nodes = plural(last.nodes.len() as u64, "node", "nodes");
    let mut lines = vec![format!(
        "{}: replayed {nodes} up to {}.",
        sanitize(&last.title),
        format_duration(last.clock.position())
    )];

    // Adversaries are left out, because one can have a higher chain that no other node accepts.
    let honest = last.nodes.iter().filter(|node| node.adversary.is_none());
    if let Some(height @ 1..) = honest.map(|node| node.height).max() {
        let has_adversary = last.nodes.iter().any(|node| node.adversary.is_some());
        let node = if has_adversary { "honest node" } else { "node" };
        lines.push(format!(
            "At that point, the longest chain of any {node} had {}.",
            plural(height, "block", "blocks")
        ));
    }
    if let reorgs @ 1.. = last.totals.reorgs {
        lines.push(format!(
            "Nodes switched to another branch {} in all.",
            plural(reorgs, "time", "times")
        ));
    }

    let expectations = &last.expectations;
    let verdict = if count(expectations, Verdict::Missed) > 0 {
        format!("Failed: {}.", tally(expectations, Verdict::Missed))
    } else if count(expectations, Verdict::Ungraded) > 0 {
        UNGRADED.to_owned()
    } else if let Some(failure) = last.failures.first() {
        format!("Failed: {}.", sanitize(&failure.text))
    } else if expectations.is_empty() {
        "No expectations were checked.".to_owned()
    } else {
        // This doesn't say "Passed", because a recording doesn't say whether the run was judged,
        // and a protocol can still fail later.
        format!("No failures: {}.", tally(expectations, Verdict::Met))
    };
    lines.extend([String::new(), verdict]);
    lines.extend(unmet(expectations));
    lines.join("\n")
}

fn faults(faults: &[PastFault]) -> Vec<String> {
    let mut lines = Vec::new();
    for fault in faults.iter().take(LISTED_FAULTS) {
        let start = run_time(fault.at);
        let when = match fault.end {
            Some(end) if end > fault.at => format!("From {start} to {}", run_time(end)),
            Some(_) => format!("At {start}"),
            None => format!("From {start} on"),
        };
        lines.push(format!("  {when}: {}", sanitize(&fault.text)));
    }
    if let more @ 1.. = faults.len().saturating_sub(LISTED_FAULTS) {
        lines.push(format!("  {} followed.", plural(more as u64, "more fault", "more faults")));
    }
    lines
}

/// Returns two whole figures, if the report has both.
fn pair(data: &RunReport, first: Figure, second: Figure) -> Option<(u64, u64)> {
    data.whole(first).zip(data.whole(second))
}

fn coverage(data: &RunReport) -> Option<String> {
    // Rounding up would claim that all were reached.
    let percent = (data.figure(Figure::ProtocolCoverage)? * 100.0).floor();
    let duplicates = plural(data.whole(Figure::ProtocolDuplicates)?, "duplicate", "duplicates");
    Some(format!(
        "On average, a message reached {percent}% of the nodes, with {duplicates} in the whole \
         run."
    ))
}

fn payments(data: &RunReport) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some((submitted @ 1.., on_chain)) =
        pair(data, Figure::TransfersSubmitted, Figure::TransfersOnChain)
    {
        let payments = plural(submitted, "payment was", "payments were");
        // Nodes only count the payments on their chain, where a successful double spend has left
        // its own in place of the victim's.
        let reversed = data.whole(Figure::Successes).unwrap_or(0);
        let kept = on_chain.saturating_sub(reversed);
        lines
            .push(format!("{payments} submitted, and {} ended up on the main chain.", exact(kept)));
    }
    if let [lowest, .., highest] = data.figures.by_fee.as_slice() {
        for band in [lowest, highest] {
            let Some(median) = band.median_us else { continue };
            let fees = format!("{} to {}", coins(band.min_fee), coins(band.max_fee));
            let gap = Cases::new(band.confirmed, band.overdue.unwrap_or(0)).gap("overdue");
            let caveat = Caveat { is_lower_bound: band.is_lower_bound, gap };
            let wait = caveat.describe(&millis(Duration::from_micros(median)));
            lines.push(format!(
                "With a fee of {fees}, the median wait was {wait}, with {} still pending.",
                exact(band.waiting)
            ));
        }
    }
    if let Some((attempts, successes)) = pair(data, Figure::DoubleSpendAttempts, Figure::Successes)
    {
        let attempts = plural(attempts, "double spend", "double spends");
        let open = match data.whole(Figure::DoubleSpendOpen).unwrap_or(0) {
            0 => String::new(),
            count => format!(", and {} still undecided", plural(count, "more was", "more were")),
        };
        lines.push(format!("{} of {attempts} succeeded{open}.", exact(successes)));
    }
    lines
}

fn count(lines: &[ExpectationLine], verdict: Verdict) -> usize {
    lines.iter().filter(|line| line.verdict == verdict).count()
}

/// Phrases how many expectations have this verdict: `2 of 5 expectations were missed`.
fn tally(lines: &[ExpectationLine], verdict: Verdict) -> String {
    let word = verdict.into_str();
    match (count(lines, verdict), lines.len()) {
        (1, 1) => format!("the only expectation was {word}"),
        (_, 1) => "the only expectation was undecided".to_owned(),
        (2, 2) => format!("both expectations were {word}"),
        (1, all) => format!("1 of {all} expectations was {word}"),
        (some, all) if some == all => format!("all {all} expectations were {word}"),
        (some, all) => format!("{some} of {all} expectations were {word}"),
    }
}

/// Returns a line for each expectation that wasn't met, the missed ones first.
fn unmet(lines: &[ExpectationLine]) -> Vec<String> {
    [Verdict::Missed, Verdict::Ungraded, Verdict::Pending]
        .into_iter()
        .flat_map(|verdict| listed(lines, verdict))
        .collect()
}

fn listed(lines: &[ExpectationLine], verdict: Verdict) -> Vec<String> {
    let mut texts = Vec::new();
    for line in lines.iter().filter(|line| line.verdict == verdict) {
        let text = match verdict {
            Verdict::Missed => format!("missed: {} (actual: {})", line.text, line.measured),
            Verdict::Pending => format!("not decided: {} (so far: {})", line.text, line.measured),
            _ => format_expectation(line),
        };
        texts.push(format!("  {}", sanitize(&text)));
    }
    texts
}
