//! `rumormill sweep`: runs a preset with many settings and seeds, and writes a row for each run.

use super::cluster::{INTERRUPTED, seed_range};
use crate::error::CliError;
#[cfg(feature = "export")]
use crate::export;
use crate::output::progress::{Progress, replace_line};
use crate::output::report::write_error;
use crate::output::{self, write_stderr, write_stdout};
use crate::session::shutdown::{Reason, Shutdown};
use crate::session::{signals, start_runtime};
use crate::study::design::{Shard, Study};
use crate::study::results::Results;
use crate::study::summary::Group;
use crate::study::vary::Vary;
use crate::study::{page, runs, summary};
use rumormill_node::proto::ProtocolFactories;
use rumormill_node::util::catch_panic;
use rumormill_scenario::preset_change;
use std::num::NonZeroUsize;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::Ordering;
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct SweepArguments {
    /// Name of a built-in preset (see `rumormill preset list`), or path of a preset file
    #[arg(value_name = "PRESET")]
    preset: String,
    /// Values of a key of the preset: a list such as links.latency=50ms,200ms, or a range such as links.latency=50ms..200ms/4 for four
    /// values. Repeat it for more keys: all combinations run
    #[arg(long, value_name = "KEY=VALUES")]
    vary: Vec<Vary>,
    /// Run each setting once for each seed from the first to the last, such as 1..20 [default: the preset's seed]
    #[arg(long, value_name = "RANGE", value_parser = seed_range)]
    seeds: Option<RangeInclusive<u64>>,
    /// Change a value of the preset for all runs, such as duration=10m; can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = preset_change)]
    set: Vec<String>,
    /// File for the results, with a row for each run. If it has some already, only the others run
    #[arg(long, value_name = "FILE", default_value = "runs.csv")]
    out: PathBuf,
    /// Write a page with curves: the mean of each figure with its 95% confidence interval
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Run only one part of several, such as 3/16: each machine runs another one, with its own --out
    #[arg(long, value_name = "I/N", default_value = "1/1", hide_default_value = true)]
    shard: Shard,
    /// Number of runs at the same time [default: one for each core]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// Print the manifests of a Job that runs the study, instead of running it
    #[cfg(feature = "export")]
    #[arg(long, value_enum, value_name = "TARGET", conflicts_with_all = ["out", "report", "shard", "jobs"])]
    to: Option<Target>,
    /// Number of pods of the Job, each with a part of the study
    #[cfg(feature = "export")]
    #[arg(long, value_name = "N", requires = "to", default_value = "8", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pods: u32,
}

#[cfg(feature = "export")]
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Target {
    Kubernetes,
}

const EXAMPLES: &str = "\
Examples:
  rumormill sweep mesh-16 --vary relay.fan_out=0,4 --seeds 1..20        40 runs, with a row each
  rumormill sweep study.toml --vary links.latency=50ms..200ms/4         four values
  rumormill sweep study.toml --seeds 1..100 --report study.html         a page with curves
  rumormill sweep study.toml --seeds 1..100 --shard 3/16 --out 3.csv    the third of 16 parts
  rumormill sweep study.toml --seeds 1..100 --to kubernetes > job.yaml  a Job with a pod for each part

To continue after an interruption, run the same command again. docs/studies.md describes a study from the start to the plot.

Exit codes:
  0    all runs are complete
  1    a run missed an expectation, or a runtime error
  130  the study was interrupted: its complete runs are in the file";

pub fn run(arguments: &SweepArguments, protocols: &ProtocolFactories, shutdown: &Shutdown) -> Result<ExitCode, CliError> {
    let study = Study::new(&arguments.preset, &arguments.set, &arguments.vary, arguments.seeds.clone())?;
    study.base.warnings.iter().for_each(|warning| write_stderr(format_args!("{warning}\n")));
    #[cfg(feature = "export")]
    if let Some(Target::Kubernetes) = arguments.to {
        return print_job(arguments, &study);
    }
    let page = arguments.report.as_deref().map(check_page).transpose()?;
    // Only for signals.
    let runtime = start_runtime(1)?;
    let _context = runtime.enter();
    signals::listen(shutdown.clone())?;

    let mut results = Results::open(&arguments.out, &study.columns, |found| study.difference(found))?;
    let is_complete = run_missing(arguments, &study, &mut results, protocols, shutdown)?;
    let groups = summary::read(&study, &mut results)?;
    write_stdout(&summary::table(&study, &groups));
    if let Some(path) = page {
        let text = page::html(&study, &groups);
        output::file::write(path, text).map_err(|error| write_error("--report", path, &error))?;
    }
    let sum = |count: fn(&Group) -> u64| groups.iter().map(count).sum::<u64>();
    let (all, missed, crashed) = (sum(|group| group.runs), sum(|group| group.missed), sum(|group| group.crashed));
    for (count, what) in [(missed, "missed an expectation, or ended without agreement"), (crashed, "crashed")] {
        if count > 0 {
            write_stderr(format_args!("{count} of {all} runs {what}"));
        }
    }
    Ok(match shutdown.reason() {
        Some(Reason::Signal) if !is_complete => ExitCode::from(INTERRUPTED),
        _ if missed + crashed > 0 || !is_complete => ExitCode::FAILURE,
        _ => ExitCode::SUCCESS,
    })
}

/// Interval between two lines of progress without a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(30);

/// `60 of 180 runs, 2.5 per second`
fn describe_progress(done: u64, all: u64, rate: Option<f64>) -> String {
    let text = format!("{done} of {all} runs");
    let Some(rate) = rate else { return text };
    let units = [(1.0, "second"), (60.0, "minute"), (3_600.0, "hour")];
    let (seconds, unit) = units.into_iter().find(|(seconds, _)| rate * seconds >= 1.0).unwrap_or(units[2]);
    format!("{text}, {:.1} per {unit}", rate * seconds)
}

/// Runs what the results do not have yet. Returns whether they are complete then.
fn run_missing(
    arguments: &SweepArguments,
    study: &Study,
    results: &mut Results,
    protocols: &ProtocolFactories,
    shutdown: &Shutdown,
) -> Result<bool, CliError> {
    let path = arguments.out.display();
    let (mut is_done, mut others) = (vec![false; study.len()], 0);
    results.read(|row| match study.find(row) {
        // Joined files may have a run twice.
        Ok(Some(run)) => Ok(!std::mem::replace(&mut is_done[run], true)),
        Ok(None) => {
            others += 1;
            Ok(true)
        }
        Err(difference) => Err(CliError::Usage(format!("--out {path}: {difference}. Choose another file"))),
    })?;
    if others > 0 {
        write_stderr(format_args!("{path} also has {others} runs with other values or seeds, which stay in it"));
    }
    let all = study.runs(arguments.shard).count();
    let before = study.runs(arguments.shard).filter(|run| is_done[*run]).count();
    let most = study.settings.iter().map(|setting| runs::parallel_runs(&setting.preset)).min().unwrap_or(1);
    let threads = arguments.jobs.map_or(most, |jobs| jobs.get().min(most));
    let plural = |count: usize, one: &str| format!("{count} {one}{}", if count == 1 { "" } else { "s" });
    let (settings, seeds) = (plural(study.settings.len(), "setting"), plural(study.len() / study.settings.len().max(1), "seed"));
    let continued = if before > 0 { format!("; {before} are in {path} already") } else { String::new() };
    let part = if all < study.len() { format!("{all} of {} runs", study.len()) } else { format!("{all} runs") };
    write_stderr(format_args!("{part}: {settings} with {seeds}, {threads} at a time{continued}"));

    let missing = study.runs(arguments.shard).filter(|run| !is_done[*run]);
    let (mut done, mut error, mut progress) =
        (before, None, Progress::new(before as u64, all as u64, LINE_INTERVAL, describe_progress));
    let work = |run: usize| (run, catch_panic(|| runs::simulate(&study.preset(run), protocols, &shutdown.flag)));
    runs::for_each(threads, missing, &shutdown.flag, work, |result| {
        if let Some((run, finished)) = result
            && error.is_none()
            && finished.as_ref().is_none_or(|finished| finished.is_complete)
        {
            if finished.is_none() {
                replace_line("");
                write_stderr(format_args!("a run crashed. To see why: {}", repeat(&arguments.preset, study, run)));
            }
            match results.append(&study.row(run, finished.as_ref().map(|finished| &finished.report))) {
                Ok(()) => done += 1,
                Err(failed) => {
                    error = Some(failed);
                    shutdown.flag.store(true, Ordering::Release);
                }
            }
        }
        progress.show(done as u64);
    })?;
    replace_line("");
    error.map_or_else(|| results.sync(), Err)?;
    if done < all {
        write_stderr(format_args!("ended after {done} of {all} runs. To continue, run the same command again"));
    }
    Ok(done == all)
}

/// The command that repeats a run.
fn repeat(preset: &str, study: &Study, run: usize) -> String {
    let rumormill_scenario::Preset { changes, seed, .. } = study.preset(run);
    let changes: String = changes.iter().map(|change| format!(" --set '{change}'")).collect();
    format!("rumormill cluster {preset} --headless --seed {seed}{changes}")
}

/// Checks before the runs that the page can be written.
fn check_page(path: &Path) -> Result<&Path, CliError> {
    if !path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("html")) {
        let path = path.display();
        return Err(CliError::Usage(format!(
            "--report {path}: this is a page, so end its name with .html. --out has the results as CSV"
        )));
    }
    crate::output::report::ReportArguments::of_class(Some(path.to_owned())).check()?;
    Ok(path)
}

#[cfg(feature = "export")]
fn print_job(arguments: &SweepArguments, study: &Study) -> Result<ExitCode, CliError> {
    let text = rumormill_scenario::Preset::text(&arguments.preset)?;
    if let Some(vary) = arguments.vary.iter().find(|vary| vary.key == "topology.file") {
        return Err(CliError::Usage(format!("--vary {}: the Job has one network. Use --shard on each machine", vary.text)));
    }
    let vary = arguments.vary.iter().flat_map(|vary| ["--vary".to_owned(), vary.text.clone()]);
    let set = arguments.set.iter().flat_map(|set| ["--set".to_owned(), set.clone()]);
    let seeds = ["--seeds".to_owned(), format!("{}..{}", study.seeds.start(), study.seeds.end())];
    let options = vary.chain(set).chain(seeds).collect();
    output::write_document(&export::sweep_job(&study.base, &text, options, arguments.pods)?);
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;
    use rumormill_node::proto::{Protocol, ProtocolContext};

    #[derive(Parser)]
    struct Program {
        #[command(flatten)]
        arguments: SweepArguments,
    }

    struct Broken;

    impl Protocol for Broken {
        fn name(&self) -> &'static str {
            "broken"
        }

        fn on_start(&mut self, _: &mut ProtocolContext<'_>) {
            panic!("for a test");
        }
    }

    #[test]
    fn study_has_the_hash_of_its_reports() {
        let study = Study::new("hello", &["engine = \"simulation\"".to_owned()], &[], Some(3..=3)).unwrap();
        let run = runs::simulate(&study.preset(0), &ProtocolFactories::default(), &true.into());
        assert_eq!(run.report["preset_hash"], study.hash);
    }

    #[test]
    fn crashed_run_is_a_row() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        let out = path.to_str().unwrap();
        let Program { arguments } =
            Program::parse_from(["sweep", "hello", "--set", "engine=simulation", "--seeds", "1..2", "--out", out]);
        let study = Study::new(&arguments.preset, &arguments.set, &arguments.vary, arguments.seeds.clone()).unwrap();
        let broken = ProtocolFactories::default().with(|| Broken);
        for protocols in [broken, ProtocolFactories::default()] {
            let mut results = Results::open(&path, &study.columns, |found| study.difference(found)).unwrap();
            assert!(run_missing(&arguments, &study, &mut results, &protocols, &Shutdown::new()).unwrap());
            let groups = summary::read(&study, &mut results).unwrap();
            assert_eq!((groups[0].runs, groups[0].crashed), (2, 2), "a crash is a result, and does not run again");
        }
    }

    #[test]
    fn estimate_ignores_earlier_runs() {
        let progress = Progress::new(50, 180, Duration::ZERO, describe_progress);
        assert_eq!(progress.text(50, Duration::from_secs(9)), "50 of 180 runs");
        assert_eq!(progress.text(60, Duration::from_secs(4)), "60 of 180 runs, 2.5 per second, 48s left");
        assert_eq!(progress.text(60, Duration::from_secs(600)), "60 of 180 runs, 1.0 per minute, 2h left");
        assert_eq!(progress.text(180, Duration::from_secs(10)), "180 of 180 runs, 13.0 per second, 0s left");
    }
}
