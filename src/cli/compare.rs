//! `rumormill compare`: prints the figures of runs side by side.

use crate::error::CliError;
use crate::output::report::write_error;
use crate::output::{self, align, write_stdout};
use rumormill_node::store::text_file::read_text;
use rumormill_node::util::sanitize;
use rumormill_scenario::measure::{Sample, may_be_chance};
use rumormill_scenario::report::html;
use rumormill_scenario::values::format;
use serde_json::Value;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct CompareArguments {
    /// Reports of runs, as `rumormill cluster --report` writes them
    #[arg(value_name = "REPORT", required = true)]
    reports: Vec<PathBuf>,
    /// Write a page with charts of all runs
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

const EXAMPLES: &str = "\
Examples:
  rumormill cluster mesh-16 --headless --report a.json
  rumormill cluster mesh-16 --headless --report b.json --set relay.fan_out=0
  rumormill compare a.json b.json --html compare.html

With --seeds, a report contains several runs. The table shows their mean with its 95 % confidence interval (Student's t), and the
standard deviation in parentheses.
A difference that the variation of the runs can explain \"may be chance\".";

const ONE_RUN: &str = "
One run cannot show whether a difference is more than chance. For several runs in each column, use --seeds 1..5.
";

/// Largest report that is read, in bytes: those of ten thousand runs.
const MAX_REPORT: u64 = 1 << 30;

/// Runs with the same settings.
pub struct Column {
    pub name: String,
    /// Their reports.
    pub runs: Vec<Value>,
}

pub fn run(arguments: &CompareArguments) -> Result<ExitCode, CliError> {
    let mut columns = arguments.reports.iter().map(|path| read(path)).collect::<Result<Vec<_>, _>>()?;
    let names: Vec<_> = columns.iter().map(|column| column.name.clone()).collect();
    for (column, path) in columns.iter_mut().zip(&arguments.reports) {
        if names.iter().filter(|name| **name == column.name).count() > 1 {
            column.name = sanitize(&path.display().to_string());
        }
    }
    write_stdout(&table(&columns));
    if columns.len() > 1 && columns.iter().any(|column| column.runs.len() == 1) {
        write_stdout(ONE_RUN);
    }
    if let Some(path) = &arguments.html {
        let name = |column: &Column, run: &Value| match &*changes(run) {
            "" => format!("{}, seed {}", column.name, run["seed"]),
            changes => format!("{}: {changes}, seed {}", column.name, run["seed"]),
        };
        let runs: Vec<_> = columns.iter().flat_map(|column| column.runs.iter().map(|run| (name(column, run), run))).collect();
        output::file::write(path, html(&runs)).map_err(|error| write_error("--html", path, &error))?;
    }
    Ok(ExitCode::SUCCESS)
}

pub fn read(path: &Path) -> Result<Column, CliError> {
    let invalid = |error: String| CliError::Usage(format!("REPORT: {}: {error}", path.display()));
    let text = read_text(path, MAX_REPORT).map_err(|error| invalid(format!("cannot be read: {error}")))?;
    let report: Value = serde_json::from_str(&text).map_err(|error| invalid(format!("not a report: {error}")))?;
    let runs = if let Value::Array(runs) = report { runs } else { vec![report] };
    if runs.is_empty() || runs.iter().any(|run| !run["figures"].is_object()) {
        return Err(invalid("not a report of a run; `rumormill cluster --report` writes one".to_owned()));
    }
    let name = sanitize(&path.file_stem().unwrap_or_default().to_string_lossy());
    Ok(Column { name, runs })
}

/// The settings that differ from the preset.
fn changes(run: &Value) -> String {
    let changes: Vec<_> = run["set"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    changes.join(", ")
}

/// Formats a figure for people.
type Format = fn(f64) -> String;

fn count(value: f64) -> String {
    // The mean of a rare event.
    if value < 1.0 && value.fract() != 0.0 { format!("{value:.1}") } else { format::exact(value.round() as u64) }
}

fn percent(share: f64) -> String {
    format!("{:.1}%", share * 100.0)
}

fn time(micros: f64) -> String {
    format::millis(Duration::from_micros(micros as u64))
}

fn bytes(value: f64) -> String {
    format::bytes(value as u64)
}

/// A row's title, the JSON pointer of its figure, and its format.
pub const ROWS: [(&str, &str, Format); 19] = [
    ("blocks", "/blocks/count", count),
    ("  on the main chain", "/chain_growth", count),
    ("    mined by adversaries", "/adversary_share", percent),
    ("  stale", "/stale", count),
    ("  stale rate", "/stale_rate", percent),
    ("  reached 50% of nodes", "/blocks/p50_us", time),
    ("  reached 95% of nodes", "/blocks/p95_us", time),
    ("  reached all nodes", "/blocks/all_us", time),
    ("reorgs (all nodes)", "/events/reorg", count),
    ("  deepest, in blocks", "/reorg_depth", count),
    ("lowest height of a node", "/lowest_height", count),
    ("transactions", "/transactions/count", count),
    ("  reached 50% of nodes", "/transactions/p50_us", time),
    ("  reached 95% of nodes", "/transactions/p95_us", time),
    ("  reached all nodes", "/transactions/all_us", time),
    ("messages sent", "/messages_sent", count),
    ("bytes sent", "/bytes_sent", bytes),
    ("deliveries", "/deliveries", count),
    ("duplicates", "/duplicates", count),
];

/// A figure of each run that has it.
fn values(runs: &[Value], pointer: &str) -> Vec<f64> {
    // A report lists only the events that occurred.
    let default = pointer.starts_with("/events/").then_some(0.0);
    runs.iter().filter_map(|run| run["figures"].pointer(pointer).and_then(Value::as_f64).or(default)).collect()
}

/// The runs side by side: what they are, and all their figures with the change relative to the first column.
pub fn table(columns: &[Column]) -> String {
    format_rows(columns, [properties(columns), figures(columns, |_| true)].concat())
}

/// The same with only some of the figures, which are given by the pointers of [`ROWS`].
pub fn selected_figures(columns: &[Column], pointers: &[&str]) -> String {
    format_rows(columns, figures(columns, |pointer| pointers.contains(&pointer)))
}

/// A title, and for each column a text and a remark.
type Row = (&'static str, Vec<(String, &'static str)>);

fn row(title: &'static str, texts: impl IntoIterator<Item = String>) -> Row {
    (title, texts.into_iter().map(|text| (text, "")).collect())
}

/// What the runs are, where they differ, and whether they met their expectations.
fn properties(columns: &[Column]) -> Vec<Row> {
    let preset = |run: &Value| run["preset"].as_str().unwrap_or_default().to_owned();
    let first = |text: &dyn Fn(&Value) -> String| -> Vec<String> {
        let texts = columns.iter().map(|column| column.runs.first().map(text).unwrap_or_default());
        texts.map(|text| if text.is_empty() { "--".to_owned() } else { text }).collect()
    };
    let seeds = |column: &Column| match &column.runs[..] {
        [run] => run["seed"].to_string(),
        runs => format!("{} seeds", runs.len()),
    };
    let met = |column: &Column| match &column.runs[..] {
        [run] => run["verdict"].as_str().unwrap_or("--").to_owned(),
        runs => format!("met in {} of {}", runs.iter().filter(|run| run["verdict"] == "met").count(), runs.len()),
    };
    let has_changes = columns.iter().filter_map(|column| column.runs.first()).any(|run| !changes(run).is_empty());
    let differ = |texts: &[String]| texts.windows(2).any(|pair| pair[0] != pair[1]);
    let (presets, seeds): (_, Vec<_>) = (first(&preset), columns.iter().map(seeds).collect());
    let rows = [
        differ(&presets).then(|| row("preset", presets)),
        has_changes.then(|| row("changed", first(&changes))),
        differ(&seeds).then(|| row("seed", seeds)),
        Some(row("verdict", columns.iter().map(met))),
    ];
    rows.into_iter().flatten().collect()
}

/// The figures that are shown and that a run has.
fn figures(columns: &[Column], is_shown: impl Fn(&str) -> bool) -> Vec<Row> {
    let mut rows = Vec::new();
    for (title, pointer, format) in ROWS.into_iter().filter(|(_, pointer, _)| is_shown(pointer)) {
        let values: Vec<_> = columns.iter().map(|column| values(&column.runs, pointer)).collect();
        let Some(first) = values.first().filter(|_| values.iter().any(|values| !values.is_empty())) else { continue };
        let cell = |(position, values): (usize, &Vec<f64>)| {
            let [reference, sample] = [first, values].map(|values| values.iter().copied().collect::<Sample>());
            if sample.count == 0 {
                return ("--".to_owned(), "");
            }
            let mut cell = format(sample.mean);
            if let Some((confidence, deviation)) = sample.confidence().zip(sample.standard_deviation()) {
                let _ = write!(cell, " ±{} ({})", format(confidence), format(deviation));
            }
            if position == 0 || reference.count == 0 {
                return (cell, "");
            }
            let (value, reference) = (sample.mean, reference.mean);
            if reference > 0.0 {
                let _ = write!(cell, " {:>+5.0}%", (value / reference - 1.0) * 100.0);
            }
            (cell, if value != reference && may_be_chance(first, values) == Some(true) { "may be chance" } else { "" })
        };
        rows.push((title, values.iter().enumerate().map(cell).collect()));
    }
    rows
}

/// Aligns the rows below the names of the columns.
fn format_rows(columns: &[Column], rows: Vec<Row>) -> String {
    let has_means = columns.iter().any(|column| column.runs.len() > 1);
    let names = row(if has_means { "mean ±95% CI (SD)" } else { "" }, columns.iter().map(|column| column.name.clone()));
    let rows = [vec![names], rows].concat();
    let has_remarks = |column: usize| rows.iter().any(|(_, cells)| !cells[column].1.is_empty());
    let has_remarks: Vec<bool> = (0..columns.len()).map(has_remarks).collect();
    let line = |(title, cells): &Row| {
        let texts = cells.iter().zip(&has_remarks).flat_map(|((text, remark), has_remarks)| {
            std::iter::once(text.clone()).chain(has_remarks.then(|| (*remark).to_owned()))
        });
        std::iter::once((*title).to_owned()).chain(texts).collect()
    };
    align(&rows.iter().map(line).collect::<Vec<_>>(), |column| column > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn run(p95: u64, bytes: u64) -> Value {
        json!({ "verdict": "met", "figures": { "blocks": { "count": 40, "p95_us": p95 }, "bytes_sent": bytes } })
    }

    #[test]
    fn runs_are_shown_side_by_side() {
        let one = Column { name: "a".to_owned(), runs: vec![run(80_000, 1_000_000)] };
        let several = Column { name: "b".to_owned(), runs: vec![run(90_000, 500_000), run(110_000, 500_000)] };
        let table = table(&[one, several]);
        let line = |title: &str| {
            let line = table.lines().find(|line| line.trim_start().starts_with(title)).unwrap();
            line.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        assert_eq!(line("reached 95%"), "reached 95% of nodes 80 ms 100 ms ±127 ms (14 ms) +25%");
        assert_eq!(line("bytes sent"), "bytes sent 1.0 MB 500 KB ±0 B (0 B) -50%");
        assert_eq!(line("verdict"), "verdict met met in 2 of 2");
        assert!(!table.contains("duplicates"), "no run has it: {table}");
        let widths: Vec<_> = table.lines().map(|line| line.chars().count()).collect();
        assert!(widths.iter().all(|width| *width == widths[0]), "{table}");
    }

    #[test]
    fn selected_figures_have_the_columns_that_they_need() {
        let columns = [[80_000, 81_000, 82_000], [80_000, 3_100_000, 81_000]]
            .map(|times| Column { name: "a long name".to_owned(), runs: times.map(|time| run(time, 1_000_000)).into() });
        assert!(table(&columns).contains("verdict") && table(&columns).contains("may be chance"));
        let selected = selected_figures(&columns, &["/bytes_sent"]);
        let expected = [
            "mean ±95% CI (SD)        a long name               a long name\n",
            "bytes sent         1.0 MB ±0 B (0 B)  1.0 MB ±0 B (0 B)    +0%\n",
        ];
        assert_eq!(selected, expected.concat());
    }

    /// The cells of the row `bytes sent`, for columns with these values.
    fn compared(columns: &[&[Value]]) -> String {
        let run = |bytes: &Value| json!({ "figures": { "bytes_sent": bytes } });
        let column = |values: &&[Value]| Column { name: "a".to_owned(), runs: values.iter().map(run).collect() };
        let table = table(&columns.iter().map(column).collect::<Vec<_>>());
        let row = table.lines().find(|line| line.starts_with("bytes sent")).unwrap();
        row.split_whitespace().skip(2).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn differences_within_the_variation_are_marked() {
        let [low, high, wide] = [[10, 12, 11], [20, 22, 21], [2, 40, 21]].map(|values| values.map(Value::from));
        assert_eq!(compared(&[&low, &high]), "11 B ±2 B (1 B) 21 B ±2 B (1 B) +91%");
        assert_eq!(compared(&[&low, &wide]), "11 B ±2 B (1 B) 21 B ±47 B (19 B) +91% may be chance");
        assert_eq!(compared(&[&low, &wide, &high]), "11 B ±2 B (1 B) 21 B ±47 B (19 B) +91% may be chance 21 B ±2 B (1 B) +91%");
        assert_eq!(compared(&[&low, &low]), "11 B ±2 B (1 B) 11 B ±2 B (1 B) +0%", "there is no difference");
        // One run has no variation.
        assert_eq!(compared(&[&low[..1], &high[..1]]), "10 B 20 B +100%");
        assert_eq!(compared(&[&low, &high[..1]]), "11 B ±2 B (1 B) 20 B +82%");
        let missing = [Value::Null, 20.into(), 22.into(), 21.into()];
        assert_eq!(compared(&[&low, &missing]), "11 B ±2 B (1 B) 21 B ±2 B (1 B) +91%");
        assert_eq!(compared(&[&low, &missing[..2]]), "11 B ±2 B (1 B) 20 B +82%");
        assert_eq!(compared(&[&low, &missing[..1]]), "11 B ±2 B (1 B) --");
        let huge = [u64::MAX, u64::MAX / 2].map(Value::from);
        assert!(compared(&[&huge, &huge[..1]]).ends_with("+33%"));
        assert!(compared(&[&low, &huge]).ends_with("% may be chance"));
    }

    #[test]
    fn files_without_a_run_are_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("x.json");
        for (text, error) in [("{}", "not a report of a run"), ("[]", "not a report of a run"), ("{", "not a report")] {
            std::fs::write(&path, text).unwrap();
            let Err(found) = read(&path) else { panic!("{text} is accepted") };
            assert!(found.to_string().contains(error), "{found}");
        }
        assert!(read(&directory.path().join("missing.json")).is_err());
    }
}
