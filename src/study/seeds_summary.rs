//! What the runs of `--seeds` come to, in plain words for a person at a terminal.

use crate::output::report::seed_name;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::measure::Sample;
use rumormill_scenario::report::RunReport;
use rumormill_scenario::state::model::Verdict;
use rumormill_scenario::values::format::{decimal, exact, plural};
use std::collections::BTreeMap;

/// The most failures other than missed expectations that the summary lists.
const LISTED_FAILURES: usize = 5;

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
    if let Some(blocks) = mean(runs, Figure::Mined).filter(|blocks| *blocks > 0.0) {
        let stale = decimal(mean(runs, Figure::Stale).unwrap_or(0.0));
        lines.push(format!(
            "On average, a run produced {} blocks, and {stale} ended up off the main chain.",
            decimal(blocks)
        ));
    }
    if let Some(sent) = mean(runs, Figure::Bytes).filter(|sent| *sent > 0.0) {
        lines.push(format!(
            "The nodes sent an average of {} per run.",
            Figure::Bytes.formatter()(sent)
        ));
    }
    if runs.iter().any(RunReport::has_own_protocol) {
        // A run without protocol figures has sent nothing.
        let own: Sample =
            runs.iter().map(|run| run.figure(Figure::ProtocolBytes).unwrap_or(0.0)).collect();
        lines.push(format!(
            "The protocol accounts for {} of that.",
            Figure::Bytes.formatter()(own.mean)
        ));
    }
    lines
}

fn mean(runs: &[RunReport], figure: Figure) -> Option<f64> {
    let sample: Sample = runs.iter().filter_map(|run| run.figure(figure)).collect();
    (sample.count > 0).then_some(sample.mean)
}

fn verdict(runs: &[RunReport]) -> Vec<String> {
    let all = plural(runs.len() as u64, "run", "runs");
    let failed: Vec<_> = runs.iter().filter(|run| run.verdict == Verdict::Missed).collect();
    // All of these runs have reached their end, so only their preset can have waived the verdict.
    let is_judged = runs.iter().any(|run| run.judged);
    if failed.is_empty() && !is_judged {
        return vec![format!("No verdict for {all}: this preset is not judged.")];
    }
    if failed.is_empty() {
        let passed = runs.iter().filter(|run| run.verdict == Verdict::Met).count();
        let rest = if passed < runs.len() { " The rest were too short for a verdict." } else { "" };
        return vec![format!("{} of {all} passed.{rest}", exact(passed as u64))];
    }

    let seeds: Vec<_> =
        failed.iter().filter_map(|run| run.seed).map(|seed| seed.to_string()).collect();
    let label = if seeds.len() == 1 { "seed" } else { "seeds" };
    let mut lines = vec![format!(
        "{} of {all} failed, with {label} {}",
        exact(failed.len() as u64),
        seeds.join(",")
    )];
    lines.extend(causes(&failed));

    if is_judged
        && let pending @ 1.. = runs.iter().filter(|run| run.verdict == Verdict::Pending).count()
    {
        lines.push(format!(
            "{} too short for a verdict.",
            plural(pending as u64, "run was", "runs were")
        ));
    }
    lines
}

/// Returns a line for each expectation that the `failed` runs have missed, and for the first runs
/// that failed without missing one.
fn causes(failed: &[&RunReport]) -> Vec<String> {
    let mut missed = BTreeMap::<&str, u64>::new();
    let mut others = Vec::new();
    for run in failed {
        let mut expectations = run
            .expectations
            .iter()
            .filter(|expectation| expectation.verdict == Verdict::Missed)
            .peekable();
        if expectations.peek().is_none()
            && let Some(failure) = &run.failure
        {
            others.push(format!("  {}: {failure}", seed_name(run)));
        }
        for expectation in expectations {
            *missed.entry(&expectation.text).or_default() += 1;
        }
    }

    let mut lines = Vec::new();
    for (expectation, count) in missed {
        lines.push(format!("  missed in {}: {expectation}", plural(count, "run", "runs")));
    }
    let unlisted = others.len().saturating_sub(LISTED_FAILURES) as u64;
    lines.extend(others.into_iter().take(LISTED_FAILURES));
    if unlisted > 0 {
        lines.push(format!("  and {}", plural(unlisted, "more run", "more runs")));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_that_are_not_judged_are_not_called_too_short() {
        let run = RunReport { verdict: Verdict::Pending, judged: false, ..RunReport::default() };
        assert_eq!(verdict(&[run]), ["No verdict for 1 run: this preset is not judged."]);
    }

    #[test]
    fn run_that_missed_no_expectation_is_listed_with_its_failure() {
        let died = RunReport {
            seed: Some(7),
            verdict: Verdict::Missed,
            failure: Some("n1 died".to_owned()),
            ..RunReport::default()
        };
        let pending = RunReport { verdict: Verdict::Pending, judged: true, ..RunReport::default() };

        assert_eq!(
            verdict(&[died, pending]),
            [
                "1 of 2 runs failed, with seed 7",
                "  seed 7: n1 died",
                "1 run was too short for a verdict."
            ]
        );
    }
}
