//! What the runs of `--seeds` come to, in plain words for a person at a terminal.

use rumormill_scenario::measure::Sample;
use rumormill_scenario::preset::Figure;
use rumormill_scenario::report::RunReport;
use rumormill_scenario::state::model::Verdict;
use rumormill_scenario::values::format::{decimal, exact, plural};
use std::collections::BTreeMap;

/// Sums up the completed runs of `--seeds` in a few sentences. `planned` is how many were to run.
pub(super) fn text(runs: &[RunReport], planned: u64) -> String {
    let Some(first) = runs.first() else { return String::new() };
    let all = runs.len() as u64;
    let seeds = plural(planned, "seed", "seeds");
    let done = if all < planned { format!("{} of {seeds}", exact(all)) } else { seeds };

    let mut lines = vec![format!("{} ran with {done}.", first.title)];
    lines.extend(figures(runs));
    lines.push(String::new());
    lines.extend(verdict(runs));
    lines.join("\n")
}

fn figures(runs: &[RunReport]) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(blocks) = mean(runs, Figure::Blocks).filter(|blocks| *blocks > 0.0) {
        let stale = decimal(mean(runs, Figure::StaleBlocks).unwrap_or(0.0));
        lines.push(format!(
            "On average, a run produced {} blocks, and {stale} ended up off the main chain.",
            decimal(blocks)
        ));
    }
    if let Some(sent) = mean(runs, Figure::BytesSent).filter(|sent| *sent > 0.0) {
        lines.push(format!(
            "The nodes sent an average of {} per run.",
            Figure::BytesSent.formatter()(sent)
        ));
    }
    let own: Sample = runs.iter().filter_map(|run| Some(run.protocol?.bytes as f64)).collect();
    if own.count > 0 && runs.iter().any(|run| run.has_own_protocol()) {
        lines.push(format!(
            "The protocol accounts for {} of that.",
            Figure::BytesSent.formatter()(own.mean)
        ));
    }
    lines
}

fn mean(runs: &[RunReport], figure: Figure) -> Option<f64> {
    let sample: Sample = runs.iter().filter_map(|run| run.figures.get(figure)).collect();
    (sample.count > 0).then_some(sample.mean)
}

fn verdict(runs: &[RunReport]) -> Vec<String> {
    let all = plural(runs.len() as u64, "run", "runs");
    let failed: Vec<_> = runs.iter().filter(|run| run.verdict == Verdict::Missed).collect();
    if failed.is_empty() {
        let passed = runs.iter().filter(|run| run.verdict == Verdict::Met).count();
        let rest = if passed < runs.len() { " The rest were too short for a verdict." } else { "" };
        return vec![format!("{} of {all} passed.{rest}", exact(passed as u64))];
    }

    let mut seeds = Vec::new();
    let mut causes = BTreeMap::<String, u64>::new();
    for run in &failed {
        seeds.extend(run.seed.map(|seed| seed.to_string()));
        let mut missed = run
            .expectations
            .iter()
            .filter(|expectation| expectation.verdict == Verdict::Missed)
            .peekable();
        if missed.peek().is_none() {
            *causes.entry("the nodes agree on a block".to_owned()).or_default() += 1;
        }
        for expectation in missed {
            *causes.entry(expectation.text.clone()).or_default() += 1;
        }
    }

    let label = if seeds.len() == 1 { "seed" } else { "seeds" };
    let mut lines = vec![format!(
        "{} of {all} failed, with {label} {}",
        exact(failed.len() as u64),
        seeds.join(",")
    )];
    for (cause, count) in causes.iter() {
        lines.push(format!("  missed in {}: {cause}", plural(*count, "run", "runs")));
    }
    lines
}
