//! Runs without a dashboard, several at the same time.

use crate::error::CliError;
use crate::protocol_program::Protocols;
use rumormill_node::util::lock;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{EngineKind, Plan, TimelineEntry};
use rumormill_scenario::report::{Report, RunReport};
use rumormill_scenario::run::{RunListener, RunSettings};
use rumormill_scenario::state::model::{RunFailure, Verdict};
use rumormill_scenario::{Backend, Preset, RunResult, Scenario};
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

/// How long [`for_each`] waits for a result before it calls back without one, so that progress can
/// be shown.
const TICK: Duration = Duration::from_secs(1);

pub(crate) struct FinishedRun {
    /// Whether the run lasted until its end.
    pub is_complete: bool,
    /// A description of how a protocol's program was killed from outside, if it was. That leaves
    /// the run incomplete.
    pub kill: Option<String>,
    pub has_failed: bool,
    pub report: RunReport,
    /// The verdict in one line.
    pub line: String,
    pub junit_suite: String,
    /// The run's block arrival times as CSV lines from [`Report::write_arrivals`], if the plan
    /// keeps them.
    pub arrivals: Vec<u8>,
    pub failures: Vec<RunFailure>,
    /// Why the run deviated from its scripted story, if it did.
    pub departure: Option<String>,
    /// All faults that have begun, with fixed times and nodes.
    pub faults: Vec<TimelineEntry>,
    /// The start times of the faults that are scripted rather than random.
    pub scripted_times: BTreeSet<Duration>,
    /// When each entry of the timeline occurred that an expectation follows.
    pub entry_times: BTreeMap<String, Duration>,
}

/// Simulates a preset up to its verdict.
pub(crate) fn simulate(
    preset: &Preset,
    protocols: &Protocols,
    cancelled: &AtomicBool,
) -> FinishedRun {
    simulate_for(preset, None, protocols, cancelled)
}

/// Simulates a preset for the `duration` of `--duration`, or else up to its verdict. A duration
/// that is too short leaves expectations undecided.
pub(super) fn simulate_for(
    preset: &Preset,
    duration: Option<Duration>,
    protocols: &Protocols,
    cancelled: &AtomicBool,
) -> FinishedRun {
    let plan = Plan::new(preset);
    let duration = duration.or(Some(plan.default_duration()));
    let settings = RunSettings { duration, reports_memory: false, ..RunSettings::default() };
    let protocols = protocols.for_one_of_many();
    let mut backend = protocols.simulation(preset);
    // Use a single thread, because other runs take place at the same time.
    backend.set_threads(1);
    finish(&mut backend, preset, &plan, settings, Arc::new(()), cancelled).unless_killed(&protocols)
}

impl FinishedRun {
    /// Marks this run as incomplete if the program of one of the `protocols` was killed. No other
    /// run may have used these protocols.
    pub(super) fn unless_killed(self, protocols: &Protocols) -> Self {
        let kill = protocols.kill().cloned();
        Self { is_complete: self.is_complete && kill.is_none(), kill, ..self }
    }
}

/// Returns the name of the JUnit test suite for the run with a seed.
pub(super) fn suite_name(preset: &Preset, seed: u64) -> String {
    format!("{}.seed-{seed}", preset.name)
}

/// Runs the nodes of a backend until the run ends by itself.
pub(crate) fn finish(
    backend: &mut dyn Backend,
    preset: &Preset,
    plan: &Plan,
    settings: RunSettings,
    observer: Arc<dyn RunListener>,
    cancelled: &AtomicBool,
) -> FinishedRun {
    let RunResult { outcome, checker, faults, .. } =
        Scenario::new(backend, plan).settings(settings).listener(observer).run_until(cancelled);
    backend.stop();
    let report = Report { preset, plan, outcome: &outcome, facts: checker.facts() };
    let mut arrivals = Vec::new();
    if plan.keeps_arrivals {
        // Writing to memory cannot fail.
        let _ = report.write_arrivals(&mut arrivals);
    }
    FinishedRun {
        is_complete: outcome.is_complete,
        kill: None,
        has_failed: outcome.verdict() == Verdict::Missed,
        report: report.data(),
        line: report.line(),
        junit_suite: report.junit_suite(&suite_name(preset, preset.seed)),
        arrivals,
        failures: checker.facts().failures.clone(),
        departure: checker.facts().departure.as_ref().map(ToString::to_string),
        entry_times: checker.entry_times().clone(),
        scripted_times: faults.scripted_times(),
        faults: faults.into_timeline(),
    }
}

/// Returns how many runs of a preset can take place in parallel without affecting their results, up
/// to the user's limit `jobs`. That is 1 on sockets, where runs would slow each other down, and if
/// an expectation measures memory, which is that of the whole process.
pub(crate) fn parallel_runs(preset: &Preset, jobs: Option<NonZeroUsize>) -> usize {
    let measures_memory =
        preset.expectations.iter().any(|expectation| expectation.what == Figure::Memory.into());
    if preset.engine == EngineKind::Sockets || measures_memory {
        return 1;
    }
    let cores = thread::available_parallelism().map_or(1, NonZeroUsize::get);
    jobs.map_or(cores, |jobs| jobs.get().min(cores))
}

/// Does `work` for each item on a pool of threads. `on_result` is called on this thread with each
/// result in order of completion, and with `None` after each second without one. After `cancelled`
/// is set, no further work begins.
pub(crate) fn for_each<I: Send, R: Send>(
    threads: usize,
    items: impl Iterator<Item = I> + Send,
    cancelled: &AtomicBool,
    work: impl Fn(I) -> R + Sync,
    mut on_result: impl FnMut(Option<R>),
) -> Result<(), CliError> {
    let items = Mutex::new(items);
    // The channel is bounded, so that results do not fill the memory.
    let (sender, results) = mpsc::sync_channel(threads);
    thread::scope(|scope| {
        let mut workers = Vec::new();
        let mut spawn_error = None;
        for _ in 0..threads {
            let sender = sender.clone();
            let items = &items;
            let work = &work;
            let run = move || {
                while !cancelled.load(Ordering::Acquire) {
                    let Some(item) = lock(items).next() else { return };
                    if sender.send(work(item)).is_err() {
                        return;
                    }
                }
            };
            match thread::Builder::new().name("run".into()).spawn_scoped(scope, run) {
                Ok(worker) => workers.push(worker),
                Err(error) => spawn_error = Some(error),
            }
        }

        drop(sender);
        loop {
            match results.recv_timeout(TICK) {
                Ok(result) => on_result(Some(result)),
                Err(RecvTimeoutError::Timeout) => on_result(None),
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }

        // If only some threads couldn't be spawned, the others have done all the work.
        if workers.is_empty()
            && let Some(error) = spawn_error
        {
            return Err(CliError::thread(error));
        }
        for worker in workers {
            // The panic hook has already reported any panic.
            let _ = worker.join();
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_items_are_processed_on_several_threads() {
        let seen = Mutex::new(BTreeSet::new());
        let idle = AtomicBool::new(false);
        // Each of the first two items waits for the other, so both threads must run.
        let barrier = std::sync::Barrier::new(2);
        let work = |item: u32| {
            if item < 2 {
                barrier.wait();
            }
            item * 2
        };
        for_each(2, 0..100, &idle, work, |result| lock(&seen).extend(result)).unwrap();
        assert_eq!(*lock(&seen), (0..100).map(|item| item * 2).collect());
    }

    #[test]
    fn cancelled_work_ends() {
        let cancelled = AtomicBool::new(false);
        let mut count = 0;
        for_each(
            2,
            0..,
            &cancelled,
            |item: u64| item,
            |result| {
                count += usize::from(result.is_some());
                cancelled.store(count >= 10, Ordering::Release);
            },
        )
        .unwrap();
        assert!((10..20).contains(&count), "{count}");
    }
}
