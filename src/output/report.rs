//! The result of a run, on standard output and in files, also as CSV for spreadsheets and data analysis.

use super::{file, write_stdout};
use crate::error::CliError;
use rumormill_scenario::report::{ARRIVAL_COLUMNS, Report, dot, html};
use rumormill_scenario::state::Format;
use rumormill_scenario::state::model::{Snapshot, Verdict};
use rumormill_scenario::values::format::short_id;
use rumormill_scenario::{Outcome, Plan};
use serde_json::Value;
use std::cmp::Reverse;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Reports")]
pub struct ReportArguments {
    /// Write a report after the run: JSON, a page with charts if the name ends with .html, a line for each run if it ends with .csv, or
    /// the block tree for Graphviz if it ends with .dot
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Write the expectations as JUnit XML after the run
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write when each node got each block as CSV
    #[arg(long, value_name = "FILE")]
    arrivals: Option<PathBuf>,
}

impl ReportArguments {
    /// A class has no expectations.
    pub fn of_class(report: Option<PathBuf>) -> Self {
        Self { report, junit: None, arrivals: None }
    }

    /// Checks before the run that the files can be written, and that the format of the report is known.
    pub fn check(&self) -> Result<(), CliError> {
        self.report.as_deref().map(ReportFormat::of).transpose()?;
        for (name, path) in [("--report", &self.report), ("--junit", &self.junit), (ARRIVALS, &self.arrivals)] {
            let Some(path) = path else { continue };
            let is_new = path.symlink_metadata().is_err();
            let opened = std::fs::File::options().create(true).append(true).open(path);
            // A run that is killed leaves no empty report.
            let checked = opened.and_then(|_| if is_new { std::fs::remove_file(path) } else { Ok(()) });
            checked.map_err(|error| write_error(name, path, &error))?;
        }
        Ok(())
    }

    /// Whether a report with charts is written.
    pub fn has_charts(&self) -> bool {
        self.report.is_some()
    }

    /// Has a run keep what its files need.
    pub fn prepare(&self, plan: &mut Plan) {
        let format = self.report.as_deref().and_then(|path| ReportFormat::of(path).ok());
        plan.keeps_tree = matches!(format, Some(ReportFormat::Dot));
        plan.keeps_arrivals = self.arrivals.is_some();
    }

    /// Writes all files, as far as possible. Returns the first error.
    pub fn write(&self, report: &Report<'_>) -> Result<(), CliError> {
        let junit = self
            .junit
            .as_ref()
            .map_or(Ok(()), |path| file::write(path, report.junit()).map_err(|error| write_error("--junit", path, &error)));
        let json = if self.report.is_some() { self.write_json(&report.json()) } else { Ok(()) };
        json.and(junit).and(self.write_arrivals(true, |mut out| report.write_arrivals(&mut out)))
    }

    /// Writes the arrivals of a run, or adds them to those of earlier ones.
    pub fn write_arrivals(
        &self,
        is_first: bool,
        write_run: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), CliError> {
        let Some(path) = &self.arrivals else { return Ok(()) };
        let write = |file: &mut File| {
            let mut file = BufWriter::new(file);
            if is_first {
                writeln!(file, "{ARRIVAL_COLUMNS}")?;
            }
            write_run(&mut file)?;
            file.flush()
        };
        let written = match is_first {
            true => file::write_with(path, write),
            false => File::options().append(true).open(path).and_then(|mut file| write(&mut file)),
        };
        written.map_err(|error| write_error(ARRIVALS, path, &error))
    }

    /// Writes a report, or a list of reports.
    pub fn write_json(&self, report: &Value) -> Result<(), CliError> {
        let Some(path) = &self.report else { return Ok(()) };
        let runs = report.as_array().map_or_else(|| std::slice::from_ref(report), Vec::as_slice);
        let text = match ReportFormat::of(path)? {
            ReportFormat::Json => format!("{report:#}\n"),
            ReportFormat::Html => page(runs),
            ReportFormat::Dot => dot(runs),
            // That of a class has a line for each member.
            ReportFormat::Csv => csv(report["ranking"].as_array().map_or(runs, Vec::as_slice)),
        };
        file::write(path, text).map_err(|error| write_error("--report", path, &error))
    }
}

enum ReportFormat {
    Json,
    Html,
    Csv,
    Dot,
}

const ARRIVALS: &str = "--arrivals";

impl ReportFormat {
    /// The format that the extension of a file names. Without one it is JSON, also for names such as `latency-0.5`.
    fn of(path: &Path) -> Result<Self, CliError> {
        let extension = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
        match &*extension {
            "json" => Ok(Self::Json),
            "html" | "htm" => Ok(Self::Html),
            "csv" => Ok(Self::Csv),
            "dot" | "gv" => Ok(Self::Dot),
            other if !other.starts_with(char::is_alphabetic) => Ok(Self::Json),
            _ => Err(CliError::Usage(format!(
                "--report {}: there is no format .{extension}. Choose .json, .html (a page with charts), .csv or .dot (the block tree)",
                path.display()
            ))),
        }
    }
}

/// The page of reports with different seeds.
fn page(runs: &[Value]) -> String {
    let named: Vec<_> = runs.iter().map(|run| (format!("seed {}", run["seed"]), run)).collect();
    html(&named)
}

pub fn write_error(name: &str, path: &Path, error: &std::io::Error) -> CliError {
    CliError::Runtime(format!("{name} {}: cannot write: {error}", path.display()))
}

/// Prints the result after the last line of a run, or after the dashboard (no format), whose summary contains a common tip.
pub fn print(format: Option<Format>, report: &Report<'_>) {
    write_stdout(&match format {
        None if report.outcome.nodes_agree() => format!("{}\n", report.text()),
        Some(Format::Json) => format!("{}\n", json(report)),
        _ => format!("{}\n{}{}\n", report.text(), report.outcome.tips, disagreement_note(report.outcome)),
    });
}

/// Prints a line when the dashboard has closed, with the last state that it has shown.
pub fn print_summary(last: &Snapshot, log: Option<&Path>, recording: Option<&Path>) {
    write_stdout(&format!("{}\n", summary(last, log, recording)));
}

/// `142 blocks; tip 00a4f1c2; expectations: 3 met, 1 missed; recording run.jsonl`
fn summary(last: &Snapshot, log: Option<&Path>, recording: Option<&Path>) -> String {
    let mut parts = Vec::new();
    // An adversary can have a higher chain that no other node accepts.
    let honest = last.nodes.iter().filter(|node| node.adversary.is_none());
    if let Some(best) = honest.max_by_key(|node| (node.height, Reverse(node.tip_since))) {
        parts.push(format!("{} block{}", best.height, if best.height == 1 { "" } else { "s" }));
        parts.extend(Some(short_id(&best.tip)).filter(|tip| !tip.is_empty()).map(|tip| format!("tip {tip}")));
    }
    let counts = [(Verdict::Met, "met"), (Verdict::Missed, "missed"), (Verdict::Pending, "pending")].map(|(verdict, word)| {
        let count = last.expectations.iter().filter(|line| line.verdict == verdict).count();
        (count > 0).then(|| format!("{count} {word}"))
    });
    let counts: Vec<_> = counts.into_iter().flatten().collect();
    if !counts.is_empty() {
        parts.push(format!("expectations: {}", counts.join(", ")));
    }
    parts.extend(log.map(|path| format!("log in {}", path.display())));
    parts.extend(recording.map(|path| format!("recording {}", path.display())));
    parts.join("; ")
}

/// A run that met its expectations may end just after a new block, before all nodes have it.
fn disagreement_note(outcome: &Outcome) -> &'static str {
    let succeeded = outcome.has_verdict && !outcome.has_failed();
    if succeeded && !outcome.nodes_agree() { " at the end of the run; no expectation depends on it" } else { "" }
}

fn json(report: &Report<'_>) -> Value {
    let tips = &report.outcome.tips;
    let mut verdict = report.json();
    verdict["event"] = "verdict".into();
    verdict["agreed"] = report.outcome.nodes_agree().into();
    verdict["text"] = tips.to_string().into();
    if let Some((tip, height, _)) = tips.agreed() {
        verdict["height"] = (*height).into();
        verdict["tip"] = tip.to_string().into();
    }
    verdict
}

/// The reports of runs, with a column for each value that is not a list.
pub fn csv(runs: &[Value]) -> String {
    let rows: Vec<Vec<(String, String)>> = runs.iter().map(cells).collect();
    let mut columns: Vec<&str> = Vec::new();
    for (name, _) in rows.iter().flatten() {
        if !columns.contains(&name.as_str()) {
            columns.push(name);
        }
    }
    let cell = |row: &[(String, String)], column: &str| match row.iter().find(|(name, _)| name == column) {
        Some((_, cell)) => cell.clone(),
        None => MISSING.to_owned(),
    };
    let head = columns.join(",");
    let lines = rows.iter().map(|row| columns.iter().map(|column| cell(row, column)).collect::<Vec<_>>().join(","));
    std::iter::once(head).chain(lines).map(|line| line + "\n").collect()
}

/// The cell of a value that a report does not have: it lists only the events that occurred.
pub const MISSING: &str = "0";

/// The names and cells of a report. A nested value has the names of both: `blocks_p95_us`.
pub fn cells(run: &Value) -> Vec<(String, String)> {
    let mut cells = Vec::new();
    let mut open: Vec<(String, &Value)> = vec![(String::new(), run)];
    while let Some((name, value)) = open.pop() {
        match value {
            Value::Object(fields) => open.extend(fields.iter().rev().map(|(field, value)| {
                let prefix = if name.is_empty() || name == "figures" { String::new() } else { format!("{name}_") };
                (prefix + &field.replace('-', "_"), value)
            })),
            Value::Array(changes) if name == "set" => {
                cells.push((name, text_cell(&changes.iter().filter_map(Value::as_str).collect::<Vec<_>>().join("; "))));
            }
            Value::Array(_) => {}
            Value::Null => cells.push((name, String::new())),
            Value::String(text) => cells.push((name, text_cell(text))),
            value => cells.push((name, value.to_string())),
        }
    }
    cells
}

/// A text as a cell, quoted if necessary, as RFC 4180 describes.
pub fn text_cell(text: &str) -> String {
    // A row is one line, so that programs that read lines can join files.
    let mut text = text.replace(['\r', '\n'], " ");
    // A spreadsheet would take such a text for a formula.
    if text.starts_with(['=', '+', '-', '@', '\t']) && !text.parse().is_ok_and(f64::is_finite) {
        text.insert(0, '\'');
    }
    if text.contains([',', '"']) { format!("\"{}\"", text.replace('"', "\"\"")) } else { text }
}

/// The contents of the cells of a line.
pub fn split(line: &str) -> Vec<String> {
    split_at(line, ',')
}

/// The same with another separator.
pub fn split_at(line: &str, separator: char) -> Vec<String> {
    let (mut cells, mut cell, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' if is_quoted && chars.next_if_eq(&'"').is_some() => cell.push('"'),
            '"' => is_quoted = !is_quoted,
            c if c == separator && !is_quoted => cells.push(std::mem::take(&mut cell)),
            c => cell.push(c),
        }
    }
    cells.push(cell);
    cells
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::BlockId;
    use rumormill_scenario::measure::TipStatus;
    use rumormill_scenario::state::model::ExpectationLine;
    use serde_json::json;
    use std::time::Duration;

    #[test]
    fn disagreement_after_met_expectations_is_explained() {
        let groups = vec![(BlockId([1; 32]), 24, vec![1, 2]), (BlockId([2; 32]), 25, vec![0])];
        let lines = |verdict, count| vec![ExpectationLine { verdict, ..ExpectationLine::default() }; count];
        let outcome = |(met, missed, pending), has_verdict| Outcome {
            elapsed: Duration::from_secs(20),
            has_verdict,
            decided: Vec::new(),
            lines: [lines(Verdict::Met, met), lines(Verdict::Missed, missed), lines(Verdict::Pending, pending)].concat(),
            tips: TipStatus { groups: groups.clone(), missing: Vec::new() },
            min_height: 1,
            trace_hash: None,
        };
        assert!(disagreement_note(&outcome((3, 0, 0), true)).contains("no expectation depends on it"));
        for (counts, has_verdict) in [((0, 0, 0), true), ((3, 1, 0), true), ((3, 0, 1), true), ((3, 0, 0), false)] {
            assert_eq!(disagreement_note(&outcome(counts, has_verdict)), "", "{counts:?}");
        }
        let agreed = TipStatus { groups: vec![(BlockId([1; 32]), 24, vec![0, 1, 2])], missing: Vec::new() };
        assert_eq!(disagreement_note(&Outcome { tips: agreed, ..outcome((3, 0, 0), true) }), "");
    }

    #[test]
    fn each_run_is_a_line() {
        let run = |seed: u64, events: Value| {
            json!({
                "title": "A \"ring\", small", "seed": seed, "set": ["a = 1", "b = 2"], "trace_hash": null,
                "figures": { "blocks": { "p95_us": 12 }, "stale_rate": 0.5, "events": events },
                "heights": [1, 2],
            })
        };
        let text = csv(&[run(1, json!({ "block-mined": 3 })), run(2, json!({ "block-mined": 4, "reorg": 1 }))]);
        assert_eq!(
            text,
            "title,seed,set,trace_hash,blocks_p95_us,stale_rate,events_block_mined,events_reorg\n\
             \"A \"\"ring\"\", small\",1,a = 1; b = 2,,12,0.5,3,0\n\
             \"A \"\"ring\"\", small\",2,a = 1; b = 2,,12,0.5,4,1\n"
        );
    }

    #[test]
    fn text_stays_text_and_numbers_stay_numbers() {
        for (text, cell) in [
            ("=1+1", "'=1+1"),
            ("+a", "'+a"),
            ("-5m", "'-5m"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("\t=1", "'\t=1"),
            ("=A1,\"b\"", "\"'=A1,\"\"b\"\"\""),
            ("-0.5", "-0.5"),
            ("+5", "+5"),
            ("-inf", "'-inf"),
            ("a=b", "a=b"),
            ("two\r\nlines", "two  lines"),
        ] {
            assert_eq!(text_cell(text), cell, "{text:?}");
        }
        let text = csv(&[json!({ "title": "=cmd", "change": -0.5, "count": -3 })]);
        assert_eq!(text, "title,change,count\n'=cmd,-0.5,-3\n");
    }

    #[test]
    fn line_has_the_cells_that_were_written() {
        let texts = ["", "a", "b,c", "say \"d\"", "\"", "e;f", ""];
        let line = texts.map(text_cell).join(",");
        assert_eq!(split(&line), texts);
        assert_eq!(split(""), [""]);
    }
}
