//! Runs a sweep: simulates the runs that its results file doesn't have yet, and shows the results.

use super::design::{Shard, Study, THIS_VERSION};
use super::finding::Finding;
use super::page;
use super::results::ResultsFile;
use super::runs::{self, FinishedRun};
use super::summary::{self, Group, OTHER_METHOD, Origin, Summary};
use crate::error::CliError;
use crate::output::progress::{Progress, replace_line};
use crate::output::report::print_error;
use crate::output::result_file::ResultFile;
use crate::output::{self, write_stderr, write_stdout};
use crate::protocol_program::Protocols;
use rumormill_node::util::catch_panic;
use rumormill_scenario::Preset;
use rumormill_scenario::recording::destination::is_stream;
use rumormill_scenario::report::NOTHING_CHECKED;
use rumormill_scenario::values::shell;
use std::io::{self, IsTerminal};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Interval between two lines of progress without a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(30);

/// The maximum number of failures that a sweep prints. Its results file has all of them.
const SHOWN_FAILURES: usize = 5;

/// A sweep to run: its study, the shard of the study that runs on this machine, and its output
/// files.
pub(crate) struct Sweep<'a> {
    pub study: &'a Study,
    /// The name or path of the sweep's preset, as the user wrote it.
    pub preset: &'a str,
    /// The file with a row for each run.
    pub out: &'a Path,
    /// The file for the HTML report, if one is wanted.
    pub page: Option<ResultFile<'a>>,
    pub shard: Shard,
    /// The highest number of runs at the same time.
    pub jobs: Option<NonZeroUsize>,
    /// The arguments of the command that started the sweep, including the program's name.
    pub command_line: &'a [String],
}

/// The outcome of a parameter sweep: whether it finished, and whether any of its runs failed.
pub(crate) struct SweepEnd {
    /// Whether all runs of the shard have a row.
    pub is_complete: bool,
    /// Whether a run failed or crashed.
    pub has_failed: bool,
    /// Whether a run has no row because its program was killed, or because the reader of the
    /// results closed the pipe.
    pub was_cut_short: bool,
}

impl Sweep<'_> {
    /// Simulates the missing runs until they are done or `cancelled` is set, prints the table of
    /// results, and writes the HTML report.
    pub(crate) fn run(
        &self,
        protocols: &Protocols,
        cancelled: &AtomicBool,
    ) -> Result<SweepEnd, CliError> {
        let study = self.study;
        self.check_file_names()?;

        let mut results =
            ResultsFile::open(self.out, &study.columns, |found| study.difference(found))?;
        let mut summary = summary::read(study, &mut results)?;
        if summary.others > 0 {
            write_stderr(format_args!(
                "{} also has {} runs with other values or seeds, which stay in it",
                self.out.display(),
                summary.others
            ));
        }

        let mut killed = 0;
        if summary.origin == Origin::ThisCode {
            results.repair()?;
            killed = self.run_missing(&summary, &mut results, protocols, cancelled)?;
            // The new rows are of this code even if its runs don't repeat.
            summary = Summary { origin: Origin::ThisCode, ..summary::read(study, &mut results)? };
        }

        self.present(&summary)?;
        if summary.has_other_method {
            write_stderr(format_args!("{OTHER_METHOD}"));
        }
        self.check_origin(&summary)?;
        self.print_file_names();
        print_failure_counts(&summary.groups);

        let is_complete = self.missing(&summary).next().is_none();
        Ok(SweepEnd {
            is_complete,
            has_failed: summary.groups.iter().any(|group| group.failed() > 0),
            was_cut_short: killed > 0 || (results.is_stream_closed() && !is_complete),
        })
    }

    /// Checks that the extensions of the output files suit their formats.
    fn check_file_names(&self) -> Result<(), CliError> {
        if let Some(page) = self.page {
            check_page(page.path)?;
        }
        if self.out.extension().is_some_and(|extension| extension == "json" || extension == "html")
        {
            let path = self.out.display();
            write_stderr(format_args!(
                "warning: --out {path}: the results are always CSV. For a page with charts, use \
                 --report"
            ));
        }
        Ok(())
    }

    /// Prints the table of results and the finding, and writes the HTML report if one is wanted.
    fn present(&self, summary: &Summary) -> Result<(), CliError> {
        let groups = &summary.groups;

        // Scripts get the table with all its columns, and nothing else.
        let is_terminal = io::stdout().is_terminal();
        let width = if is_terminal { rumormill_ui::terminal::terminal_columns() } else { None };
        let width = width.filter(|width| *width > 0).unwrap_or(usize::MAX);
        write_stdout(&summary::table(self.study, groups, width));

        let finding = Finding::new(self.study, groups);
        if finding.key.is_some() && is_terminal {
            let sentences = finding.sentences.iter();
            let lines: Vec<_> = sentences.flat_map(|text| output::wrap(text, width)).collect();
            write_stdout(&format!("\n{}\n\n", lines.join("\n")));
        }

        let Some(file) = self.page else { return Ok(()) };
        file.write(&page::html(self.study, summary, &finding))
    }

    fn print_file_names(&self) {
        let report = match self.page {
            Some(page) => format!(", and the report is {}", page.path.display()),
            None => String::new(),
        };
        write_stderr(format_args!("the results are in {}{report}", self.out.display()));
    }

    /// Returns the runs of the shard that have no row.
    fn missing(&self, summary: &Summary) -> impl Iterator<Item = usize> + Send {
        self.study.runs(self.shard).filter(|run| !summary.is_done[*run])
    }

    /// Fails if the results could be mistaken for those of today's code. A complete sweep of
    /// another version passes, because a release's results have to stay readable.
    fn check_origin(&self, summary: &Summary) -> Result<(), CliError> {
        let out = self.out.display();
        let missing = self.missing(summary).count();
        let problem = match &summary.origin {
            Origin::ThisCode => return Ok(()),
            Origin::OtherVersion(version) if missing == 0 => {
                write_stderr(format_args!(
                    "all runs are in {out} already, as results of version {version} of the program"
                ));
                return Ok(());
            }
            Origin::OtherVersion(version) => format!(
                "it has results of version {version} of the program, and this is version \
                 {THIS_VERSION}, which cannot add the missing {missing} of {} runs",
                self.study.runs(self.shard).count()
            ),
            Origin::OtherBuild => "its results are from another build of the program: Rumormill's \
                                   code or a Rust protocol has changed since"
                .to_owned(),
            Origin::OtherBehavior => "its first run now gives another result: the protocol has \
                                      changed since, or it isn't deterministic"
                .to_owned(),
        };
        Err(CliError::Usage(format!(
            "--out {out}: {problem}. To run the sweep in a new file: {}",
            with_out(self.command_line, &new_file(self.out))
        )))
    }

    /// Adds the missing runs to the results. Returns how many of them were killed, and are still
    /// missing.
    fn run_missing(
        &self,
        summary: &Summary,
        results: &mut ResultsFile,
        protocols: &Protocols,
        cancelled: &AtomicBool,
    ) -> Result<usize, CliError> {
        let study = self.study;
        let all = study.runs(self.shard).count();
        let before = all - self.missing(summary).count();
        let presets = study.settings.iter().map(|setting| &setting.preset);
        let threads =
            presets.map(|preset| runs::parallel_runs(preset, self.jobs)).min().unwrap_or(1);
        self.print_plan(all, before, threads);

        let mut progress =
            Progress::new(before as u64, all as u64, LINE_INTERVAL, describe_progress);
        let mut counts = Counts { done: before, printed_failures: 0, killed: 0 };
        let mut error = None;
        let work = |run: usize| -> Result<_, CliError> {
            let preset = study.preset(run)?;
            Ok((run, catch_panic(|| runs::simulate(&preset, protocols, cancelled))))
        };
        runs::for_each(threads, self.missing(summary), cancelled, work, |result| {
            // After an error, the runs that were still in progress are discarded.
            if let Some(result) = result
                && error.is_none()
                && protocols.check().is_ok()
            {
                let added = result.and_then(|(run, finished)| {
                    self.add(run, finished, results, protocols, &mut counts)
                });
                if let Err(failed) = added {
                    error = Some(failed);
                }
                if error.is_some() || results.is_stream_closed() {
                    cancelled.store(true, Ordering::Release);
                }
            }
            progress.show(counts.done as u64);
        })?;
        replace_line("");

        if let Some(error) = error {
            return Err(error);
        }
        results.sync()?;
        protocols.check()?;
        if counts.done < all {
            write_stderr(format_args!(
                "ended after {} of {all} runs. To continue, run the same command again",
                counts.done
            ));
        }
        Ok(counts.killed)
    }

    /// Announces the size of the sweep. The shard has `all` runs, of which `done` have a row.
    fn print_plan(&self, all: usize, done: usize, threads: usize) {
        let study = self.study;
        let size = if all < study.len() {
            format!("{all} of {} runs", study.len())
        } else {
            counted(all, "run")
        };
        let settings = counted(study.settings.len(), "setting");
        let seeds = counted(study.len() / study.settings.len().max(1), "seed");
        let continued = if done > 0 {
            format!("; {done} are in {} already", self.out.display())
        } else {
            String::new()
        };
        write_stderr(format_args!(
            "{size}: {settings} with {seeds}, {threads} at a time{continued}"
        ));
    }

    /// Adds a run's row to the results file if the run has a result, and tells the user about
    /// anything that went wrong. `finished` is `None` if the run crashed.
    fn add(
        &self,
        run: usize,
        finished: Option<FinishedRun>,
        results: &mut ResultsFile,
        protocols: &Protocols,
        counts: &mut Counts,
    ) -> Result<(), CliError> {
        let say = |text: String| {
            replace_line("");
            write_stderr(format_args!("{text}"));
        };
        protocols.print_warnings();

        match &finished {
            None => say(format!("a run crashed. To see why: {}", self.command(run, protocols))),
            Some(FinishedRun { kill: Some(kill), .. }) => {
                say(format!("a run with the seed {} has no result: {kill}", self.study.seed(run)));
                counts.killed += 1;
                return Ok(());
            }
            Some(FinishedRun { is_complete: false, .. }) => return Ok(()),
            Some(FinishedRun { report, .. }) => {
                if let Some(failure) = &report.failure
                    && counts.printed_failures < SHOWN_FAILURES
                {
                    say(format!(
                        "a run failed: {failure}\n  To repeat it: {}",
                        self.command(run, protocols)
                    ));
                    if counts.printed_failures == 0 {
                        print_error(&report.failure_details.join("\n"));
                    }
                    counts.printed_failures += 1;
                }
            }
        }

        results.append(&self.study.row(run, finished.as_ref().map(|finished| &finished.report)))?;
        counts.done += 1;
        Ok(())
    }

    /// Returns the command that repeats a run.
    fn command(&self, run: usize, protocols: &Protocols) -> String {
        let Preset { changes, .. } = &self.study.settings[self.study.setting(run)].preset;
        let changes: String =
            changes.iter().map(|change| format!(" --set {}", shell::quote(change))).collect();
        let preset = shell::quote(self.preset);
        let program = shell::program();
        format!(
            "{program} cluster {preset} --headless --seed {}{changes}{}",
            self.study.seed(run),
            protocols.arguments()
        )
    }
}

/// Counters of how a sweep's runs have ended so far.
struct Counts {
    /// The number of runs that have a row in the results, including those from earlier starts.
    done: usize,
    /// The number of failures that have been printed.
    printed_failures: usize,
    killed: usize,
}

/// Formats a count with its noun, without grouping the digits: `1 run` or `2000 runs`.
fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Prints how many runs have failed or crashed, and how many have no verdict or checked nothing.
fn print_failure_counts(groups: &[Group]) {
    let sum = |count: fn(&Group) -> u64| groups.iter().map(count).sum::<u64>();
    let all = sum(|group| group.runs);

    if let missed @ 1.. = sum(|group| group.missed) {
        write_stderr(format_args!(
            "{missed} of {all} runs missed an expectation or failed otherwise: see the column \
             `failure`"
        ));
    }
    if let pending @ 1.. = sum(Group::pending) {
        write_stderr(format_args!(
            "{pending} of {all} runs were too short for a verdict, or not judged"
        ));
    }
    if let crashed @ 1.. = sum(|group| group.crashed) {
        write_stderr(format_args!("{crashed} of {all} runs crashed"));
    }
    if let unchecked @ 1.. = sum(|group| group.unchecked) {
        write_stderr(format_args!("warning: in {unchecked} of {all} runs, {NOTHING_CHECKED}"));
    }
}

/// Returns a path beside `old` that names this version and does not exist: `runs-0.1.2.csv`.
fn new_file(old: &Path) -> PathBuf {
    let stem = old.file_stem().unwrap_or_default().to_string_lossy();
    let extension =
        old.extension().map(|extension| format!(".{}", extension.display())).unwrap_or_default();
    let suffixes =
        std::iter::once(String::new()).chain((2_u64..).map(|number| format!("-{number}")));
    let mut paths = suffixes
        .map(|suffix| old.with_file_name(format!("{stem}-{THIS_VERSION}{suffix}{extension}")));
    paths.find(|path| !path.exists()).unwrap_or_default()
}

/// Returns a command with another `--out`, quoted for a shell.
fn with_out(command_line: &[String], out: &Path) -> String {
    // The words from a `--` on are not options.
    let option_count = command_line.iter().take_while(|word| *word != "--").count();
    let (options, rest) = command_line.split_at(option_count);
    let mut options = options.to_vec();
    options.retain(|word| !word.starts_with("--out="));

    // Replace `--out FILE`, or append it if there is none.
    let start = options.iter().take_while(|word| *word != "--out").count();
    let end = options.len().min(start + 2);
    options.splice(start..end, ["--out".to_owned(), out.display().to_string()]);

    options.extend_from_slice(rest);
    shell::join(&options)
}

/// Formats a sweep's progress, as in `60 of 180 runs, 2.5 per second`.
fn describe_progress(done: u64, all: u64, rate: Option<f64>) -> String {
    let text = format!("{done} of {all} runs");
    let Some(rate) = rate else { return text };
    let units = [(1.0, "second"), (60.0, "minute"), (3_600.0, "hour")];
    let (seconds, unit) =
        units.into_iter().find(|(seconds, _)| rate * seconds >= 1.0).unwrap_or(units[2]);
    format!("{text}, {:.1} per {unit}", rate * seconds)
}

/// Checks that the path of the HTML report ends in `.html`, unless it is a stream.
fn check_page(path: &Path) -> Result<(), CliError> {
    if !is_stream(path)
        && !path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("html"))
    {
        let path = path.display();
        return Err(CliError::Usage(format!(
            "--report {path}: the report is HTML, so end its name with .html. --out has the \
             results as CSV"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::proto::{Protocol, ProtocolContext, ProtocolFactories};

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
        let study =
            Study::new("hello", &["engine = \"simulation\"".to_owned()], &[], Some(3.into()))
                .unwrap();
        let run = runs::simulate(
            &study.preset(0).unwrap(),
            &Protocols::of(ProtocolFactories::default()),
            &true.into(),
        );
        assert_eq!(run.report.preset_hash, Some(study.fingerprint.to_string()));
    }

    #[test]
    fn crashed_run_is_a_row() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("runs.csv");
        let study =
            Study::new("hello", &["engine = \"simulation\"".to_owned()], &[], "1..2".parse().ok())
                .unwrap();
        let sweep = Sweep {
            study: &study,
            preset: "hello",
            out: &path,
            page: None,
            shard: "1/1".parse().unwrap(),
            jobs: None,
            command_line: &[],
        };
        let broken = ProtocolFactories::default().with(|| Broken);
        for protocols in [broken, ProtocolFactories::default()].map(Protocols::of) {
            let end = sweep.run(&protocols, &false.into()).unwrap();
            assert!(end.is_complete && end.has_failed);
            let mut results =
                ResultsFile::open(&path, &study.columns, |found| study.difference(found)).unwrap();
            let groups = summary::read(&study, &mut results).unwrap().groups;
            assert_eq!(
                (groups[0].runs, groups[0].crashed),
                (2, 2),
                "a crash is a result, and does not run again"
            );
        }
    }

    #[test]
    fn command_gets_another_file() {
        for (line, expected) in [
            ("r sweep p", "r sweep p --out 'new file'"),
            ("r sweep --out old p --seeds 1..3", "r sweep --out 'new file' p --seeds 1..3"),
            ("r sweep --out=old -- p", "r sweep --out 'new file' -- p"),
        ] {
            assert_eq!(
                with_out(&shell_words::split(line).unwrap(), Path::new("new file")),
                expected
            );
        }
    }

    #[test]
    fn estimate_ignores_earlier_runs() {
        let progress = Progress::new(50, 180, Duration::ZERO, describe_progress);
        assert_eq!(progress.text(50, Duration::from_secs(9)), "50 of 180 runs");
        assert_eq!(
            progress.text(60, Duration::from_secs(4)),
            "60 of 180 runs, 2.5 per second, 48s left"
        );
        assert_eq!(
            progress.text(60, Duration::from_secs(600)),
            "60 of 180 runs, 1.0 per minute, 2h left"
        );
        assert_eq!(
            progress.text(180, Duration::from_secs(10)),
            "180 of 180 runs, 13.0 per second, 0s left"
        );
    }
}
