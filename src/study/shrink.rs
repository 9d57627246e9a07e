//! `cluster --shrink`: finds a seed that fails, and saves a preset with few faults that fails in the same way.

use super::runs;
use crate::error::CliError;
use crate::output::progress::replace_line;
use crate::output::{write_stderr, write_stdout};
use crate::program::Protocols;
use crate::session::cluster::INTERRUPTED;
use rumormill_scenario::preset::{Expectation, TimelineEntry};
use rumormill_scenario::run::{save_as_new, shrink};
use rumormill_scenario::state::model::{FailureKind, RunFailure};
use rumormill_scenario::values::format::plural;
use rumormill_scenario::values::format_duration;
use rumormill_scenario::{Plan, Preset};
use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Runs that the search for a smaller preset may take. It is no time, so that the result does not depend on the machine.
const BUDGET: u64 = 3_000;
/// The seeds that are tried for a smaller preset, as distances from its own.
const SEEDS: [Range<u64>; 3] = [0..2, 2..8, 8..24];
/// When the first fault begins after the earlier ones were dropped. The nodes need that long to connect and begin their work.
const LEAD: Duration = Duration::from_secs(2);
/// How much later than before a smaller preset may fail.
const SLACK: Duration = Duration::from_secs(2);
/// Faults are not made shorter than this.
const SHORTEST_FAULT: Duration = Duration::from_millis(250);
/// What the title of a saved preset gets before its number of faults.
const SHRUNK: &str = " (shrunk to ";

/// A preset that fails, whose faults all have a fixed time.
#[derive(Clone)]
struct Case {
    preset: Preset,
    failure: RunFailure,
}

struct Search<'a> {
    protocols: &'a Protocols,
    cancelled: &'a AtomicBool,
    runs: u64,
}

/// Shrinks the run with the first of these seeds that fails.
pub(crate) fn run(preset: &Preset, seeds: &[u64], protocols: &Protocols, cancelled: &AtomicBool) -> Result<ExitCode, CliError> {
    let mut search = Search { protocols, cancelled, runs: 0 };
    let progress = |runs| replace_line(&format!("looking for a failure: {runs} of {} seeds", seeds.len()));
    let found = search.first_failing(preset, seeds.iter().copied(), |_| true, progress)?;
    replace_line("");
    protocols.print_warnings();
    let Some(first) = found else {
        if cancelled.load(Ordering::Acquire) {
            return Ok(ExitCode::from(INTERRUPTED));
        }
        write_stdout(&format!("{} without a failure, so there is nothing to shrink\n", plural(search.runs, "run", "runs")));
        return Ok(ExitCode::SUCCESS);
    };
    write_stdout(&format!("seed {} fails after {}: {}\n", first.preset.seed, first.faults(), first.failure.text));

    let (began, longest, mut error) = (Instant::now(), Plan::new(preset).default_duration(), None);
    let mut size = first.size();
    search.runs = 0;
    let failing = |case: &Case, distances: Range<u64>| {
        if search.runs >= BUDGET || cancelled.load(Ordering::Acquire) {
            return ControlFlow::Break(());
        }
        // Without a fault, another one may have become a mistake.
        let Ok(preset) = Preset::parse(&preset.name, &case.preset.to_toml()) else { return ControlFlow::Continue(None) };
        let seeds = distances.map(|distance| preset.seed.wrapping_add(distance));
        let progress = |runs| replace_line(&format!("shrinking: {size}; {runs} of at most {BUDGET} runs"));
        match search.first_failing(&preset, seeds, |failure| failure.kind == case.failure.kind, progress) {
            Ok(found) => ControlFlow::Continue(found.inspect(|found| size = found.size())),
            Err(failed) => {
                error = Some(failed);
                ControlFlow::Break(())
            }
        }
    };
    let (Case { preset: mut saved, failure }, is_minimal) = shrink(first.clone(), &SEEDS, |case| case.smaller(longest), failing);
    replace_line("");
    error.map_or(Ok(()), Err)?;

    let end = match is_minimal {
        _ if cancelled.load(Ordering::Acquire) => "It was interrupted, so a smaller preset may exist".to_owned(),
        true if saved.timeline.is_empty() => "It is minimal: it fails without any fault".to_owned(),
        true => format!("It is minimal: with one fault less, none of {} seeds fails in this way", SEEDS[SEEDS.len() - 1].end),
        false => "The budget of runs is used up, so a smaller preset may exist: shrink the saved one again".to_owned(),
    };
    let took = format_duration(Duration::from_secs(began.elapsed().as_secs().max(1)));
    write_stdout(&format!(
        "shrunk from {} to {size}, in {} and {took}. {end}\n",
        first.size(),
        plural(search.runs, "run", "runs")
    ));
    saved.timeline.iter().for_each(|entry| write_stdout(&format!("  {}\n", describe(entry))));
    write_stdout(&format!("  {}\n", failure.text));
    let title = saved.title.rsplit_once(SHRUNK).map_or(saved.title.as_str(), |(title, _)| title);
    saved.title = format!("{title}{SHRUNK}{})", plural(saved.timeline.len() as u64, "fault", "faults"));
    saved.about = format!("This run fails: {}", failure.text);
    let path = save_as_new(Path::new(""), &format!("{}-shrunk", preset.name.trim_end_matches("-shrunk")), &saved.to_toml());
    let path = path.inspect_err(|_| write_stderr(format_args!("{}", saved.to_toml()))).map_err(CliError::Runtime)?;
    let path = path.to_string_lossy();
    write_stdout(&format!("To play it:\n  rumormill cluster {}{}\n", shell_words::quote(&path), protocols.arguments()));
    Ok(ExitCode::FAILURE)
}

/// `at 2s 150ms: kill n1 for 1s`
fn describe(TimelineEntry { at, fault }: &TimelineEntry) -> String {
    let duration = fault.duration.map(|duration| format!(" for {}", format_duration(duration))).unwrap_or_default();
    format!("at {}: {}{duration}", format_duration(*at), fault.kind)
}

impl Search<'_> {
    /// Runs a preset with these seeds, until one has a failure that `is_wanted`. Neither the result nor the count of runs depends on how
    /// many take place at a time.
    fn first_failing(
        &mut self,
        preset: &Preset,
        seeds: impl Iterator<Item = u64>,
        is_wanted: impl Fn(&RunFailure) -> bool,
        progress: impl Fn(u64),
    ) -> Result<Option<Case>, CliError> {
        let (threads, mut presets) =
            (runs::parallel_runs(preset), seeds.map(|seed| Preset { seed, ..preset.clone() }).peekable());
        while presets.peek().is_some() && !self.cancelled.load(Ordering::Acquire) {
            progress(self.runs);
            let (batch, mut results) = (presets.by_ref().take(threads).collect::<Vec<_>>(), Vec::new());
            let work = |(position, preset)| (position, runs::simulate(preset, self.protocols, self.cancelled));
            runs::for_each(batch.len(), batch.iter().enumerate(), self.cancelled, work, |result| results.extend(result))?;
            self.protocols.check()?;
            results.sort_by_key(|(position, _)| *position);
            for (position, run) in results.into_iter().filter(|(_, run)| run.is_complete) {
                self.runs += 1;
                // That of a protocol is the one that `--seeds` names.
                if let Some(failure) = run.failures.into_iter().filter(&is_wanted).min_by_key(|failure| !failure.is_of_protocol())
                {
                    return Ok(Some(Case::new(&batch[position], run.faults, failure)));
                }
            }
        }
        Ok(None)
    }
}

impl Case {
    /// The run of a preset up to its failure, with the faults that it has had, and without its story and its other expectations.
    fn new(preset: &Preset, mut timeline: Vec<TimelineEntry>, failure: RunFailure) -> Self {
        let is_missed = |expectation: &Expectation| failure.kind == FailureKind::Expectation(expectation.to_string());
        let expectations: Vec<_> = preset.expectations.iter().find(|it| is_missed(it)).cloned().into_iter().collect();
        // What is expected of the end of a run would mean something else in a shorter one.
        let has_moment = failure.is_of_protocol() || expectations.iter().any(|expectation| expectation.time().is_some());
        let whole = Plan::new(preset).default_duration();
        let duration = if has_moment { whole.min(Duration::from_secs(failure.at.as_secs() + 1)) } else { whole };
        timeline.retain(|entry| entry.at <= failure.at);
        let (random_faults, story, triggers) = Default::default();
        let measure_from = preset.measure_from.filter(|from| *from < duration);
        let preset = Preset {
            timeline,
            expectations,
            random_faults,
            story,
            triggers,
            measure_from,
            headline: None,
            stage: Vec::new(),
            ..preset.clone()
        };
        Self { preset, failure }.ending_at(duration)
    }

    /// A fault that would end after the run lasts to its end.
    fn ending_at(mut self, duration: Duration) -> Self {
        self.preset.duration = Some(duration);
        let late = self.preset.timeline.iter_mut().filter(|entry| entry.end().is_some_and(|end| end > duration));
        late.for_each(|entry| entry.fault.duration = None);
        self
    }

    fn faults(&self) -> String {
        plural(self.preset.timeline.len() as u64, "fault", "faults")
    }

    /// `5 faults in 9s`
    fn size(&self) -> String {
        format!("{} in {}", self.faults(), format_duration(self.preset.duration.unwrap_or_default()))
    }

    /// The cases with fewer, earlier or shorter faults, the largest steps first. None runs for more than `longest`.
    fn smaller(&self, longest: Duration) -> Vec<Self> {
        let (timeline, duration) = (&self.preset.timeline, self.preset.duration.unwrap_or(longest));
        let with = |timeline: Vec<TimelineEntry>, earlier: Duration| {
            let case = Self { preset: Preset { timeline, ..self.preset.clone() }, failure: self.failure.clone() };
            case.ending_at(longest.min(duration.saturating_sub(earlier) + SLACK))
        };
        let mut cases = Vec::new();
        // The cause is usually among the last faults. An expectation has its own times, against which they cannot move.
        if self.failure.is_of_protocol() {
            let counts = std::iter::successors(Some(1), |count| Some(count + 1 + count / 3));
            for kept in counts.take_while(|count| *count < timeline.len()).chain([timeline.len()]) {
                let last = &timeline[timeline.len() - kept..];
                if let Some(earlier) = last.first().and_then(|first| first.at.checked_sub(LEAD)).filter(|time| !time.is_zero()) {
                    cases.push(with(
                        last.iter().map(|entry| TimelineEntry { at: entry.at - earlier, ..entry.clone() }).collect(),
                        earlier,
                    ));
                }
            }
        }
        for length in std::iter::successors(Some(timeline.len()), |length| Some(length / 2)).take_while(|length| *length > 0) {
            let without = |start: usize| [&timeline[..start], &timeline[timeline.len().min(start + length)..]].concat();
            cases.extend((0..timeline.len()).step_by(length).map(|start| with(without(start), Duration::ZERO)));
        }
        for (index, entry) in timeline.iter().enumerate() {
            let half = entry.fault.duration.map(|duration| Duration::from_millis(duration.as_millis() as u64 / 2));
            if let Some(half) = half.filter(|half| *half >= SHORTEST_FAULT) {
                let mut shorter = timeline.clone();
                shorter[index].fault.duration = Some(half);
                cases.push(with(shorter, Duration::ZERO));
            }
        }
        cases
    }
}
