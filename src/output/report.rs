//! The result of a run, on standard output and in the files that the options name.

use super::file_kind::FileKind;
use super::guard::Files;
use super::result_file::{Force, ResultFile};
use super::{file, write_stderr, write_stdout};
use crate::error::CliError;
use rumormill_scenario::Outcome;
use rumormill_scenario::preset::Plan;
use rumormill_scenario::report::{
    ARRIVAL_COLUMNS, Report, RunReport, junit_of_suites, to_csv, to_dot, to_html, to_json,
};
use rumormill_scenario::state::Format;
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::values::format::short_id;
use serde::Serialize;
use serde_json::json;
use std::cmp::Reverse;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Reports")]
pub(crate) struct ReportArguments {
    /// Write a report after the run: JSON, HTML with charts if the name ends with .html, a line for
    /// each run if it ends with .csv, or the block tree for Graphviz if it ends with .dot
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the expectations as JUnit XML after the run
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the time at which each node received each block, as CSV
    #[arg(long, value_name = "FILE")]
    arrivals: Option<PathBuf>,
    #[command(flatten)]
    force: Force,
}

impl ReportArguments {
    /// Returns the report options for a class session, which has no expectations and so no JUnit
    /// file.
    #[cfg(feature = "rpc")]
    pub(crate) fn of_class(report: Option<PathBuf>, force: Force) -> Self {
        Self { report, junit: None, arrivals: None, force }
    }

    pub(crate) fn has_files(&self) -> bool {
        self.report.is_some() || self.junit.is_some() || self.arrivals.is_some()
    }

    /// Returns whether `--junit` asks for a JUnit file.
    pub(crate) fn has_junit(&self) -> bool {
        self.junit.is_some()
    }

    fn report_file(&self) -> Option<ResultFile<'_>> {
        let path = self.report.as_deref()?;
        let kind = match ReportFormat::named_by(path) {
            Some(ReportFormat::Json) | None => FileKind::JsonReport,
            Some(ReportFormat::Html) => FileKind::Page,
            Some(ReportFormat::Csv) => FileKind::CsvReport,
            Some(ReportFormat::Dot) => FileKind::BlockTree,
        };
        Some(ResultFile { option: "--report", path, kind, force: self.force })
    }

    fn junit_file(&self) -> Option<ResultFile<'_>> {
        let path = self.junit.as_deref()?;
        Some(ResultFile { option: "--junit", path, kind: FileKind::Junit, force: self.force })
    }

    fn arrivals_file(&self) -> Option<ResultFile<'_>> {
        let path = self.arrivals.as_deref()?;
        Some(ResultFile { option: "--arrivals", path, kind: FileKind::Arrivals, force: self.force })
    }

    /// Checks before the run that the report files can be written without clashing with `others`,
    /// the command's other files. Also warns if the report won't have the format that its name
    /// suggests.
    pub(crate) fn check<'a>(&'a self, others: Files<'a>) -> Result<(), CliError> {
        let own = [self.report_file(), self.junit_file(), self.arrivals_file()];
        others.replaces(own.into_iter().flatten()).check(self.force)?;
        if let Some(path) =
            self.report.as_deref().filter(|path| ReportFormat::named_by(path).is_none())
        {
            write_stderr(format_args!(
                "--report {}: this extension names no format, so the report is JSON. The formats \
                 are .json, .html (with charts), .csv and .dot (the block tree)",
                path.display()
            ));
        }
        Ok(())
    }

    /// Returns whether `--report` asks for a report, for which the run must collect charts and the
    /// peak memory.
    pub(crate) fn has_report(&self) -> bool {
        self.report.is_some()
    }

    /// Returns whether the report is an HTML page, which includes the last messages of a failed
    /// protocol.
    pub(crate) fn is_page(&self) -> bool {
        matches!(self.report.as_deref().and_then(ReportFormat::named_by), Some(ReportFormat::Html))
    }

    /// Configures the plan of a run to keep the data that the requested report files need.
    pub(crate) fn prepare(&self, plan: &mut Plan, has_protocols: bool) {
        plan.keeps_sequence = has_protocols && self.is_page();
        let format = self.report.as_deref().and_then(ReportFormat::named_by);
        plan.keeps_tree = matches!(format, Some(ReportFormat::Dot));
        plan.keeps_arrivals = self.arrivals.is_some();
    }

    /// Writes all files, as far as possible. Returns the first error.
    pub(crate) fn write(&self, report: &Report<'_>) -> Result<(), CliError> {
        let junit = self.junit_file().map_or(Ok(()), |file| file.write(&report.junit()));
        let data = if self.report.is_some() { self.write_run(&report.data()) } else { Ok(()) };
        let arrivals = self.write_arrivals(&mut None, |mut out| report.write_arrivals(&mut out));
        data.and(junit).and(arrivals)
    }

    /// Writes the JUnit file of runs with different seeds.
    pub(crate) fn write_junit_suites(&self, suites: &[String]) -> Result<(), CliError> {
        self.junit_file().map_or(Ok(()), |file| file.write(&junit_of_suites(suites)))
    }

    /// Writes a run's block arrival times to the `--arrivals` file, or appends them to those of
    /// earlier runs. The caller keeps the file in `open` between runs.
    pub(crate) fn write_arrivals(
        &self,
        open: &mut Option<file::Output>,
        mut write_run: impl FnMut(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CliError> {
        let Some(arrivals) = self.arrivals_file() else { return Ok(()) };
        let header = if open.is_none() { format!("{ARRIVAL_COLUMNS}\n") } else { String::new() };
        let mut write = |file: &mut dyn Write| {
            let mut file = BufWriter::new(file);
            file::unless_closed(
                file.write_all(header.as_bytes())
                    .and_then(|()| write_run(&mut file))
                    .and_then(|()| file.flush()),
            )
        };
        match open {
            Some(file) => write(file).map_err(|error| arrivals.error(&error)),
            None => arrivals.write_with(&mut write).map(|file| *open = Some(file)),
        }
    }

    /// Writes the report of one run, or of a classroom session.
    pub(crate) fn write_run(&self, run: &RunReport) -> Result<(), CliError> {
        self.write_report(std::slice::from_ref(run), || to_json(run))
    }

    /// Writes the reports of runs with different seeds. As JSON they are a list, even if there is
    /// only one.
    pub(crate) fn write_runs(&self, runs: &[RunReport]) -> Result<(), CliError> {
        self.write_report(runs, || to_json(runs))
    }

    fn write_report(
        &self,
        runs: &[RunReport],
        json: impl FnOnce() -> String,
    ) -> Result<(), CliError> {
        let Some(file) = self.report_file() else { return Ok(()) };
        let text = match (ReportFormat::named_by(file.path), runs) {
            (Some(ReportFormat::Json) | None, _) => json(),
            (Some(ReportFormat::Html), _) => {
                to_html(&runs.iter().map(|run| (seed_name(run), run)).collect::<Vec<_>>())
            }
            (Some(ReportFormat::Dot), _) => to_dot(runs),
            (Some(ReportFormat::Csv), [run]) if let Some(members) = &run.ranking => to_csv(members),
            (Some(ReportFormat::Csv), _) => to_csv(runs),
        };
        file.write(&text)
    }
}

enum ReportFormat {
    Json,
    Html,
    Csv,
    Dot,
}

impl ReportFormat {
    /// Returns the report format for a file's extension, or `None` for an unknown one. Without an
    /// extension it is JSON, even for names such as `latency-0.5`.
    fn named_by(path: &Path) -> Option<Self> {
        match &*path.extension().unwrap_or_default().to_string_lossy().to_lowercase() {
            "json" => Some(Self::Json),
            "html" | "htm" => Some(Self::Html),
            "csv" => Some(Self::Csv),
            "dot" | "gv" => Some(Self::Dot),
            other => (!other.starts_with(char::is_alphabetic)).then_some(Self::Json),
        }
    }
}

/// Returns the label of a run among others with the same settings in an HTML report: `seed 3`, or
/// else its title.
pub(crate) fn seed_name(run: &RunReport) -> String {
    run.seed.map_or_else(|| run.title.clone(), |seed| format!("seed {seed}"))
}

pub(crate) fn write_error(name: &str, path: &Path, error: &std::io::Error) -> CliError {
    CliError::Runtime(format!("{name} {}: cannot write: {error}", path.display()))
}

/// Returns whether a person reads standard output, and so gets a summary in place of the lines for
/// scripts. `format` is `None` for a dashboard.
pub(crate) fn is_for_people(format: Option<Format>) -> bool {
    format != Some(Format::Json) && io::stdout().is_terminal()
}

/// Prints the result after the last line of a run, or after its dashboard. The nodes ran for
/// `length`.
pub(crate) fn print(
    format: Option<Format>,
    report: &Report<'_>,
    length: Duration,
    recording: Option<&Path>,
) {
    if is_for_people(format) {
        return print_for_people(&report.summary(length), recording);
    }

    write_stdout(&match format {
        Some(Format::Json) => format!("{}\n", json!(VerdictEvent::new(report))),
        // The line about the tips is left out here. After a protocol's failure, saying that the
        // nodes agree would seem to contradict the verdict.
        _ if report.facts.verdicts.failures().next().is_some() || report.is_chainless() => {
            format!("{}\n", report.text())
        }
        _ => format!(
            "{}\n{}{}\n",
            report.text(),
            report.outcome.tips.describe(&report.plan.names),
            disagreement_note(report.outcome)
        ),
    });
}

pub(crate) fn print_for_people(summary: &str, recording: Option<&Path>) {
    write_stdout(&format!("\n{}\n", with_recording(summary, recording)));
}

/// Prints a summary after a log that the user didn't ask for. Unless standard output is a terminal,
/// the summary goes to standard error, because a script may be parsing the log.
pub(crate) fn print_after_log(summary: &str, recording: Option<&Path>) {
    if io::stdout().is_terminal() {
        print_for_people(summary, recording);
    } else {
        write_stderr(format_args!("\n{}", with_recording(summary, recording)));
    }
}

fn with_recording(summary: &str, recording: Option<&Path>) -> String {
    match recording {
        Some(path) => format!("{summary}\nThe recording is in {}.", path.display()),
        None => summary.to_owned(),
    }
}

/// Prints the details about the error of a protocol, if it has any.
pub(crate) fn print_error(details: &str) {
    if !details.is_empty() {
        super::progress::replace_line("");
        write_stderr(format_args!("error: {details}"));
    }
}

/// Prints a line when the dashboard of a node or of `watch` has closed:
/// `142 blocks; tip 00a4f1c2; recording run.jsonl`.
pub(crate) fn print_summary(last: &Snapshot, log: Option<&Path>, recording: Option<&Path>) {
    let mut parts = Vec::new();
    // Adversaries are left out, since one can have a higher chain that no other node accepts.
    let honest = last.nodes.iter().filter(|node| node.adversary.is_none() && !last.is_chainless);
    if let Some(best) = honest.max_by_key(|node| (node.height, Reverse(node.tip_since))) {
        parts.push(format!("{} block{}", best.height, if best.height == 1 { "" } else { "s" }));
        parts.extend(
            Some(short_id(&best.tip)).filter(|tip| !tip.is_empty()).map(|tip| format!("tip {tip}")),
        );
    }
    parts.extend(log.map(|path| format!("log in {}", path.display())));
    parts.extend(recording.map(|path| format!("recording {}", path.display())));
    write_stdout(&format!("{}\n", parts.join("; ")));
}

/// Returns a reassuring note if a run succeeded although its nodes disagree. It may have ended just
/// after a new block, before all nodes had it.
fn disagreement_note(outcome: &Outcome) -> &'static str {
    let succeeded = outcome.has_verdict && !outcome.has_failed();
    if succeeded && !outcome.nodes_agree() {
        " at the end of the run; no expectation depends on it"
    } else {
        ""
    }
}

/// The last line of a run with `--json`.
#[derive(Serialize)]
struct VerdictEvent {
    #[serde(flatten)]
    report: RunReport,
    event: &'static str,
    agreed: bool,
    text: String,
    /// The height of the block on which all nodes agree, if they do.
    #[serde(skip_serializing_if = "Option::is_none")]
    height: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tip: Option<String>,
}

impl VerdictEvent {
    fn new(report: &Report<'_>) -> Self {
        let tips = &report.outcome.tips;
        let (height, tip) =
            tips.agreed().map(|(tip, height, _)| (*height, tip.to_string())).unzip();
        Self {
            report: report.data(),
            event: "verdict",
            agreed: report.outcome.nodes_agree(),
            text: tips.describe(&report.plan.names),
            height,
            tip,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::BlockId;
    use rumormill_scenario::measure::TipStatus;
    use rumormill_scenario::state::model::{ExpectationLine, Verdict};

    #[test]
    fn disagreement_after_met_expectations_is_explained() {
        let groups = vec![(BlockId([1; 32]), 24, vec![1, 2]), (BlockId([2; 32]), 25, vec![0])];
        let lines =
            |verdict, count| vec![ExpectationLine { verdict, ..ExpectationLine::default() }; count];
        let outcome = |(met, missed, pending), has_verdict| Outcome {
            elapsed: Duration::from_secs(20),
            has_verdict,
            is_complete: has_verdict,
            is_waived: false,
            decided: Vec::new(),
            pending_entries: None,
            skipped_nodes: None,
            lines: [
                lines(Verdict::Met, met),
                lines(Verdict::Missed, missed),
                lines(Verdict::Pending, pending),
            ]
            .concat(),
            tips: TipStatus { groups: groups.clone(), ..TipStatus::default() },
            min_height: 1,
            trace_hash: None,
        };
        assert!(
            disagreement_note(&outcome((3, 0, 0), true)).contains("no expectation depends on it")
        );
        for (counts, has_verdict) in
            [((0, 0, 0), true), ((3, 1, 0), true), ((3, 0, 1), true), ((3, 0, 0), false)]
        {
            assert_eq!(disagreement_note(&outcome(counts, has_verdict)), "", "{counts:?}");
        }
        let agreed = TipStatus {
            groups: vec![(BlockId([1; 32]), 24, vec![0, 1, 2])],
            ..TipStatus::default()
        };
        assert_eq!(disagreement_note(&Outcome { tips: agreed, ..outcome((3, 0, 0), true) }), "");
    }
}
