//! `cluster --seeds`: one preset with several seeds, and the mean of the results.

use super::compare::{self, Runs};
use super::runs::{self, FinishedRun};
use super::seed_list::Seeds;
use crate::error::CliError;
use crate::output::progress::replace_line;
use crate::output::{report, write_stderr, write_stdout};
use crate::session::cluster::{Cluster, exit_code};
use crate::shutdown::{Reason, Shutdown};
use rumormill_scenario::report::RunReport;
use rumormill_scenario::state::Format;
use rumormill_scenario::{Outcome, Plan, Preset, Readers, RunListener};
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Runs a preset with several seeds, in a simulation on all cores. If it is ended early, it reports the runs that are complete.
pub(crate) fn run(cluster: &Cluster<'_>, preset: &Preset, seeds: &Seeds, shutdown: &Shutdown) -> Result<ExitCode, CliError> {
    let is_json = cluster.display.format() == Some(Format::Json);
    let count = seeds.all().len() as u64;
    let readers = Readers { charts: cluster.reports.has_charts(), ..Readers::default() };
    let progress = Arc::new(AtomicU64::new(0));
    let work = |seed: u64| {
        let _context = cluster.runtime.enter();
        let preset = Preset { seed, ..preset.clone() };
        let mut plan = Plan::new(&preset);
        cluster.reports.prepare(&mut plan, !cluster.protocols.is_empty());
        let settings = cluster.run_settings(&preset, &plan, true, readers);
        let mut backend = cluster.create_backend(&preset)?;
        let listener = Arc::new(SeedProgress { all: Arc::clone(&progress), own: AtomicU64::new(0) });
        let run = runs::finish(backend.as_mut(), &preset, &plan, settings, listener.clone(), &shutdown.flag);
        listener.set(100);
        cluster.protocols.check().map(|()| (seed, run))
    };
    let (mut reports, mut has_failed, mut error) = (Vec::new(), false, None);
    let mut arrivals = None;
    let mut show = |run: FinishedRun| {
        replace_line("");
        write_stdout(&if is_json { format!("{}\n", serde_json::json!(run.report)) } else { format!("{}\n", run.line) });
        cluster.protocols.print_warnings();
        // Later errors are usually the same one.
        if reports.iter().all(|earlier: &RunReport| earlier.failure_details.is_empty()) {
            report::print_error(&run.report.failure_details.join("\n"));
        }
        has_failed |= run.has_failed;
        let written = cluster.reports.write_arrivals(&mut arrivals, |out| out.write_all(&run.arrivals));
        reports.push(run.report);
        written
    };
    let fail = |error: &mut Option<CliError>, failed| {
        error.get_or_insert(failed);
        shutdown.flag.store(true, Ordering::Release);
    };
    // Runs are shown in the order of their seeds, and wait for earlier ones.
    let (mut waiting, mut next) = (BTreeMap::new(), 0);
    runs::for_each(runs::parallel_runs(preset), seeds.all().iter().copied(), &shutdown.flag, work, |result| match result {
        Some(Ok((seed, run))) if run.is_complete => {
            waiting.insert(seed, run);
            while let Some(run) = seeds.all().get(next).and_then(|seed| waiting.remove(seed)) {
                show(run).unwrap_or_else(|failed| fail(&mut error, failed));
                next += 1;
            }
        }
        Some(Err(failed)) => fail(&mut error, failed),
        _ => replace_line(&format!("{}% of {count} runs", progress.load(Ordering::Relaxed) / count)),
    })?;
    replace_line("");
    cluster.protocols.check()?;
    waiting.into_values().for_each(|run| show(run).unwrap_or_else(|failed| fail(&mut error, failed)));
    drop(arrivals);
    let completed = reports.len() as u64;
    let is_missing = completed < count;
    if is_missing {
        write_stderr(format_args!("ended after {completed} of {count} runs"));
    }
    if completed > 0 {
        let name = if is_missing { format!("{completed} of {count} runs") } else { format!("{count} runs") };
        let runs = Runs { name, reports };
        if !is_json {
            write_stdout(&format!("\n{}", compare::side_by_side(std::slice::from_ref(&runs))));
        }
        cluster.reports.write_runs(&runs.reports)?;
    }
    error.map_or_else(|| Ok(exit_code(has_failed, is_missing, shutdown.reason().unwrap_or(Reason::TimeUp))), Err)
}

/// Measures the progress of one of several runs.
struct SeedProgress {
    /// The percentages of all runs, added up.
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
        let part = end.map_or(0.0, |end| so_far.elapsed.as_secs_f64() / end.as_secs_f64().max(0.001));
        self.set(((part * 100.0) as u64).min(100));
    }
}
