//! `cluster --seeds`: one preset with several seeds, and the mean of the results.

use super::compare::{self, Column};
use super::runs::{self, FinishedRun};
use super::seed_list::Seeds;
use super::seeds_summary;
use crate::error::CliError;
use crate::output::file::Output;
use crate::output::progress::replace_line;
use crate::output::{is_stdout_closed, report, write_stderr, write_stdout};
use crate::session::cluster::{ClusterPlan, ClusterSettings, INTERRUPTED, backend_for_seed};
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_scenario::report::{NOTHING_CHECKED, RunReport, junit_suite_without_result};
use rumormill_scenario::run::RunListener;
use rumormill_scenario::state::Format;
use rumormill_scenario::values::format::plural;
use rumormill_scenario::{Outcome, Preset};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Which seeds to run, and how.
#[derive(Clone, Copy)]
pub(crate) struct SeedSearch<'a> {
    pub seeds: &'a Seeds,
    pub jobs: Option<NonZeroUsize>,
    /// Whether to stop at the lowest seed that fails, however many run at a time.
    pub stops_at_failure: bool,
}

/// Runs a preset once for each seed, using all cores if it is a simulation. If the search ends
/// early, the completed runs are reported.
pub(crate) fn run(
    cluster: &ClusterSettings<'_>,
    preset: &Preset,
    search: SeedSearch<'_>,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    let SeedSearch { seeds, jobs, stops_at_failure } = search;
    let seeds = seeds.all();
    let count = seeds.len() as u64;
    let progress = Arc::new(AtomicU64::new(0));
    let work = |seed: u64| {
        run_seed(cluster, preset.with_seed(seed)?, &progress, shutdown).map(|run| (seed, run))
    };

    let mut results = Results::new(cluster, preset, stops_at_failure, shutdown);
    // Runs are shown in the order of their seeds, so one that ends early waits for those before it.
    let mut waiting = BTreeMap::new();
    let mut next = 0;
    let on_result = |result: Option<Result<(u64, FinishedRun), CliError>>| match result {
        Some(Ok((seed, run))) if is_reportable(&run, shutdown) => {
            waiting.insert(seed, run);
            while let Some(seed) = seeds.get(next)
                && let Some(run) = waiting.remove(seed)
            {
                results.add(*seed, run);
                next += 1;
            }
        }
        Some(Err(error)) => results.fail(error),
        Some(Ok(_)) | None => {
            let percent = progress.load(Ordering::Relaxed) / count;
            replace_line(&format!("{percent}% of {count} runs"));
        }
    };
    let threads = runs::parallel_runs(preset, jobs);
    runs::for_each(threads, seeds.iter().copied(), &shutdown.flag, work, on_result)?;
    replace_line("");
    cluster.protocols.check()?;

    // After an interruption, some runs are still waiting for an earlier seed.
    for (seed, run) in waiting {
        results.add(seed, run);
    }
    results.finish(count)
}

/// Returns whether a run gets a line: it has reached its end, or its protocol's program was killed
/// by something other than the shutdown.
fn is_reportable(run: &FinishedRun, shutdown: &Shutdown) -> bool {
    run.is_complete || (run.kill.is_some() && !shutdown.is_triggered())
}

fn run_seed(
    cluster: &ClusterSettings<'_>,
    preset: Preset,
    progress: &Arc<AtomicU64>,
    shutdown: &Shutdown,
) -> Result<FinishedRun, CliError> {
    let _context = cluster.runtime.enter();
    let protocols = cluster.protocols.for_one_of_many();
    let settings = ClusterSettings { protocols: &protocols, ..*cluster };
    let plan = ClusterPlan::for_seed(&settings, preset);
    let mut backend = backend_for_seed(&settings, &plan.preset)?;

    let listener = Arc::new(SeedProgress { all: Arc::clone(progress), own: AtomicU64::new(0) });
    let run = runs::finish(
        backend.as_mut(),
        &plan.preset,
        &plan.scenario,
        plan.run_settings,
        listener.clone(),
        &shutdown.flag,
    );
    listener.set(100);
    cluster.protocols.check()?;
    Ok(run.unless_killed(&protocols))
}

/// Prints the runs that have ended, and collects them for the table and the files.
struct Results<'a> {
    cluster: &'a ClusterSettings<'a>,
    preset: &'a Preset,
    shutdown: &'a Shutdown,
    stops_at_failure: bool,
    reports: Vec<RunReport>,
    junit_suites: Vec<String>,
    arrivals: Option<Output>,
    /// The number of runs without a result, because their protocol's program was killed.
    killed: u64,
    failed_seeds: Vec<u64>,
    /// The number of runs that deviated from their scripted story.
    departures: u64,
    error: Option<CliError>,
}

impl<'a> Results<'a> {
    fn new(
        cluster: &'a ClusterSettings<'a>,
        preset: &'a Preset,
        stops_at_failure: bool,
        shutdown: &'a Shutdown,
    ) -> Self {
        Self {
            cluster,
            preset,
            shutdown,
            stops_at_failure,
            reports: Vec::new(),
            junit_suites: Vec::new(),
            arrivals: None,
            killed: 0,
            failed_seeds: Vec::new(),
            departures: 0,
            error: None,
        }
    }

    fn is_json(&self) -> bool {
        self.cluster.session.format == Some(Format::Json)
    }

    fn has_stopped_at_failure(&self) -> bool {
        self.stops_at_failure && !self.failed_seeds.is_empty()
    }

    fn add(&mut self, seed: u64, run: FinishedRun) {
        if self.has_stopped_at_failure() {
            return;
        }
        replace_line("");
        if let Some(kill) = &run.kill {
            write_stderr(format_args!("seed {seed}: no result; {kill}"));
            self.junit_suites
                .push(junit_suite_without_result(&runs::suite_name(self.preset, seed), kill));
            self.killed += 1;
            return;
        }

        let line =
            if self.is_json() { serde_json::json!(run.report).to_string() } else { run.line };
        write_stdout(&format!("{line}\n"));
        if run.has_failed && !run.report.drawn.is_empty() && !self.is_json() {
            write_stdout(&format!("  drawn: {}\n", run.report.drawn.join(", ")));
        }
        if let Some(departure) = &run.departure {
            write_stderr(format_args!("warning: with seed {seed}, {departure}"));
            self.departures += 1;
        }
        self.cluster.protocols.print_warnings();
        // Print the details of only the first error, because later ones are usually the same.
        if self.reports.iter().all(|earlier| earlier.failure_details.is_empty()) {
            report::print_error(&run.report.failure_details.join("\n"));
        }

        if let Err(error) = self
            .cluster
            .reports
            .write_arrivals(&mut self.arrivals, |out| out.write_all(&run.arrivals))
        {
            self.fail(error);
        }
        if run.has_failed {
            self.failed_seeds.push(seed);
        }
        self.junit_suites.push(run.junit_suite);
        self.reports.push(run.report);
        if self.has_stopped_at_failure() {
            self.shutdown.flag.store(true, Ordering::Release);
        }
        if is_stdout_closed() {
            self.shutdown.trigger(ShutdownReason::OutputClosed);
        }
    }

    /// Records an error, and cancels the remaining runs.
    fn fail(&mut self, error: CliError) {
        self.error.get_or_insert(error);
        self.shutdown.flag.store(true, Ordering::Release);
    }

    /// Prints the table of the completed runs and which of them failed. `planned` is how many were
    /// to run.
    fn print_summary(&self, runs: &Column, planned: u64) {
        if !self.is_json() {
            write_stdout(&format!("\n{}", compare::side_by_side(std::slice::from_ref(runs))));
        }

        if report::is_for_people(self.cluster.session.format) {
            write_stdout(&format!("\n{}\n", seeds_summary::text(&runs.reports, planned)));
        } else if !self.failed_seeds.is_empty() {
            // List the failed seeds again, because in a long search their lines have scrolled away.
            let seeds: Vec<_> = self.failed_seeds.iter().map(u64::to_string).collect();
            write_stderr(format_args!("failed seeds: {}", seeds.join(",")));
        }
    }

    fn print_warnings(&self, runs: &[RunReport]) {
        let completed = runs.len();
        if let unchecked @ 1.. = runs.iter().filter(|run| run.nothing_checked).count() {
            write_stderr(format_args!(
                "warning: in {unchecked} of {completed} runs, {NOTHING_CHECKED}"
            ));
        }
        if self.departures > 0 {
            write_stderr(format_args!(
                "warning: in {} of {completed} runs, the story left its script",
                self.departures
            ));
        }
    }

    /// Prints the table of results and writes the report files. `count` is the number of runs that
    /// were planned.
    fn finish(mut self, count: u64) -> Result<ExitCode, CliError> {
        self.arrivals = None;
        let completed = self.reports.len() as u64;
        let is_incomplete = completed < count;
        if is_incomplete && self.has_stopped_at_failure() {
            write_stderr(format_args!(
                "stopped at the first failure, after {completed} of {count} runs"
            ));
        } else if completed + self.killed < count {
            let text = format!("ended after {completed} of {count} runs");
            write_stderr(format_args!("{text}"));
            self.junit_suites.push(junit_suite_without_result(&self.preset.name, &text));
        }
        let junit = self.cluster.reports.write_junit_suites(&self.junit_suites);

        if completed > 0 {
            let name = if is_incomplete {
                format!("{completed} of {count} runs")
            } else {
                plural(count, "run", "runs")
            };
            let runs = Column { name, reports: std::mem::take(&mut self.reports) };
            self.print_summary(&runs, count);
            self.print_warnings(&runs.reports);
            self.cluster.reports.write_runs(&runs.reports)?;
        }
        junit?;

        match self.error {
            Some(error) => Err(error),
            None if self.killed > 0 => Err(CliError::Runtime(format!(
                "{} of {count} runs have no result. Repeat them",
                self.killed
            ))),
            None if !self.failed_seeds.is_empty() || self.shutdown.failure().is_some() => {
                Ok(ExitCode::FAILURE)
            }
            None if is_incomplete => Ok(ExitCode::from(INTERRUPTED)),
            None => Ok(ExitCode::SUCCESS),
        }
    }
}

/// Measures the progress of one of several runs.
struct SeedProgress {
    /// The sum of the progress of all runs, in percent.
    all: Arc<AtomicU64>,
    own: AtomicU64,
}

impl SeedProgress {
    fn set(&self, percent: u64) {
        let before = self.own.fetch_max(percent, Ordering::Relaxed);
        self.all.fetch_add(percent.saturating_sub(before), Ordering::Relaxed);
    }
}

impl RunListener for SeedProgress {
    fn follows_expectations(&self) -> bool {
        false
    }

    fn follows_faults(&self) -> bool {
        false
    }

    fn progress(&self, so_far: &Outcome, end: Option<Duration>) {
        let part =
            end.map_or(0.0, |end| so_far.elapsed.as_secs_f64() / end.as_secs_f64().max(0.001));
        self.set(((part * 100.0) as u64).min(100));
    }
}
