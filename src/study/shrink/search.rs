//! The runs of `--shrink`.

use super::super::runs::{self, FinishedRun};
use super::case::Case;
use crate::error::CliError;
use crate::protocol_program::Protocols;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Plan, TimelineEntry};
use rumormill_scenario::state::model::{RunFailure, Verdict};
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The number of seeds with which an expectation is tried without the random faults, as a control.
const CONTROL_SEEDS: u64 = 8;

pub(super) struct Search<'a> {
    pub protocols: &'a Protocols,
    pub cancelled: &'a AtomicBool,
    pub jobs: Option<NonZeroUsize>,
    /// The number of runs that have completed.
    pub runs: u64,
    /// The number of completed runs in which nothing was checked.
    pub unchecked: u64,
    /// The number of completed runs that were too short to decide any expectation.
    pub pending: u64,
}

/// The result of playing a shrunk preset twice, to check that its failure is reproducible.
#[derive(PartialEq, Eq)]
pub(super) enum Replay {
    Fails,
    /// At least one of the two replays doesn't fail.
    Passes,
    /// Both replays fail, but they differ.
    Varies,
    Interrupted,
}

impl Search<'_> {
    pub(super) fn is_cancelled(&self) -> bool {
        self.cancelled.load(Ordering::Acquire)
    }

    /// Simulates one run of a preset.
    ///
    /// # Errors
    /// A protocol's program couldn't start or was killed, which must not pass for a failure or for
    /// the lack of one.
    fn simulate(
        &self,
        preset: &Preset,
        duration: Option<Duration>,
    ) -> Result<FinishedRun, CliError> {
        let run = runs::simulate_for(preset, duration, self.protocols, self.cancelled);
        self.protocols.check()?;
        match &run.kill {
            Some(kill) if !self.is_cancelled() => {
                Err(CliError::Runtime(format!("{kill}. Repeat the command")))
            }
            _ => Ok(run),
        }
    }

    /// Runs a preset with each of the `seeds` until a run has a failure that `is_wanted` accepts,
    /// and returns that run as a case. Neither the case nor the count of runs depends on how many
    /// run in parallel.
    pub(super) fn first_failing(
        &mut self,
        preset: &Preset,
        duration: Option<Duration>,
        seeds: impl Iterator<Item = u64>,
        is_wanted: impl Fn(&RunFailure) -> bool,
        progress: impl Fn(u64),
    ) -> Result<Option<Case>, CliError> {
        let threads = runs::parallel_runs(preset, self.jobs);
        let mut presets = seeds.map(|seed| preset.with_seed(seed)).peekable();
        while presets.peek().is_some() && !self.is_cancelled() {
            progress(self.runs);
            let batch = presets.by_ref().take(threads).collect::<Result<Vec<_>, _>>()?;

            // Run a batch in parallel, and then look at its results in the order of their seeds.
            let mut results = Vec::new();
            let work = |(position, preset)| (position, self.simulate(preset, duration));
            runs::for_each(
                batch.len(),
                batch.iter().enumerate(),
                self.cancelled,
                work,
                |result| results.extend(result),
            )?;
            results.sort_by_key(|(position, _)| *position);

            for (position, run) in results {
                let run = run?;
                if !run.is_complete {
                    continue;
                }
                self.runs += 1;
                self.unchecked += u64::from(run.report.nothing_checked);
                self.pending +=
                    u64::from(preset.is_judged && run.report.verdict == Verdict::Pending);
                // Prefer a protocol's failure, which is the one that `--seeds` reports.
                let wanted = run.failures.iter().filter(|failure| is_wanted(failure));
                if let Some(failure) =
                    wanted.min_by_key(|failure| !failure.is_of_protocol()).cloned()
                {
                    let case = Case::as_run(&batch[position], duration, &run, failure);
                    return self.trim(case, run.faults).map(Some);
                }
            }
        }
        Ok(None)
    }

    /// Returns a [trimmed](Case::trimmed) form of a case if one fails too, and otherwise the case
    /// itself.
    fn trim(&mut self, case: Case, faults: Vec<TimelineEntry>) -> Result<Case, CliError> {
        for trimmed in case.trimmed(faults) {
            let Ok(preset) = trimmed.as_saved() else { continue };
            let run = self.simulate(&preset, None)?;
            if !run.is_complete {
                break;
            }
            self.runs += 1;
            if let Some(failure) =
                run.failures.into_iter().find(|failure| case.is_repeated_by(failure))
            {
                return Ok(Case { failure, ..trimmed });
            }
        }
        Ok(case)
    }

    /// Returns whether a run that meets this case's expectation misses it once the random faults
    /// are removed. If so, the expectation depends on those faults, like one that asks for
    /// restarts.
    pub(super) fn needs_random_faults(
        &self,
        preset: &Preset,
        duration: Option<Duration>,
        case: &Case,
    ) -> Result<bool, CliError> {
        if case.failure.is_of_protocol() || case.optional().is_empty() {
            return Ok(false);
        }

        let fails = |preset: &Preset| -> Result<bool, CliError> {
            Ok(self
                .simulate(preset, duration)?
                .failures
                .iter()
                .any(|failure| case.is_repeated_by(failure)))
        };
        for distance in 1..=CONTROL_SEEDS {
            let whole = preset.with_seed(case.preset.seed.wrapping_add(distance))?;
            // Keep the duration of the whole preset, because the default depends on the faults.
            let duration = Some(Plan::new(&whole).default_duration());
            let calm = Preset { random_faults: Vec::new(), duration, ..whole.clone() };
            if fails(&calm)? && !fails(&whole)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Parses a case's preset from the TOML `text` and simulates it twice, to check that the user
    /// will be able to reproduce the failure.
    pub(super) fn replay(&self, case: &Case, text: &str) -> Result<Replay, CliError> {
        let preset = Preset::parse(&case.preset.name, text)?;
        let first = self.simulate(&preset, None)?;
        let second = self.simulate(&preset, None)?;
        let both_fail = [&first, &second]
            .iter()
            .all(|run| run.failures.iter().any(|failure| case.is_repeated_by(failure)));

        Ok(if !first.is_complete || !second.is_complete {
            Replay::Interrupted
        } else if !both_fail {
            Replay::Passes
        } else if first.report.trace_hash != second.report.trace_hash || first.line != second.line {
            Replay::Varies
        } else {
            Replay::Fails
        })
    }
}
