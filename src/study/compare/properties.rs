//! The rows of the comparison table that describe the runs themselves.

use super::table::{MISSING, Row};
use super::{Column, changes};
use rumormill_node::util::sanitize;
use rumormill_scenario::report::RunReport;
use rumormill_scenario::state::model::Verdict;
use rumormill_scenario::values::format_duration;
use std::collections::BTreeSet;
use std::time::Duration;

/// Returns the rows that describe the runs: their overrides, whatever else differs between them,
/// and their verdicts.
pub(super) fn rows(columns: &[Column]) -> Vec<Row> {
    let mut rows = Vec::new();

    let presets = texts_of_first_runs(columns, |run| run.preset.clone());
    if differ(&presets) {
        rows.push(Row::plain("preset", presets));
    }

    let mut first_runs = columns.iter().filter_map(|column| column.reports.first());
    if first_runs.any(|run| !changes(run).is_empty()) {
        rows.push(Row::plain("changed", texts_of_first_runs(columns, changes)));
    }

    let seeds: Vec<_> = columns.iter().map(describe_seeds).collect();
    if differ(&seeds) {
        rows.push(Row::plain("seed", seeds));
    }

    rows.extend(row_if_different(columns, "engine", |run| run.engine.into_str().to_owned()));
    rows.extend(length_row(columns));
    rows.extend(row_if_different(columns, "warm-up", |run| format_micros(run.measure_from_us)));
    rows.extend(row_if_different(columns, "method", |run| run.method.to_string()));

    rows.push(Row::plain("verdict", columns.iter().map(describe_verdicts)));

    if columns.iter().any(|column| count_unchecked(column) > 0) {
        let counts = columns.iter().map(|column| format!("in {}", count_unchecked(column)));
        rows.push(Row::plain("  nothing checked", counts));
    }
    rows
}

/// Returns a row that lists the values of a property in each column, unless all runs have the same.
fn row_if_different(
    columns: &[Column],
    title: &str,
    text_of: fn(&RunReport) -> String,
) -> Option<Row> {
    let values: Vec<BTreeSet<_>> =
        columns.iter().map(|column| column.reports.iter().map(text_of).collect()).collect();
    let distinct: BTreeSet<_> = values.iter().flatten().collect();
    if distinct.len() < 2 {
        return None;
    }
    Some(Row::plain(title, values.into_iter().map(|texts| Vec::from_iter(texts).join(", "))))
}

/// Returns a row with the length of each column's runs, unless all runs have the same.
fn length_row(columns: &[Column]) -> Option<Row> {
    let runs = columns.iter().flat_map(|column| &column.reports);
    let [shortest, longest] = length_range(runs);
    if is_same_length(shortest, longest) {
        return None;
    }

    let mut texts = Vec::new();
    for column in columns {
        let [shortest, longest] = length_range(column.reports.iter());
        texts.push(if is_same_length(shortest, longest) {
            format_micros(shortest)
        } else {
            format!("{} to {}", format_micros(shortest), format_micros(longest))
        });
    }
    Some(Row::plain("length", texts))
}

/// Returns whether two lengths differ by at most 1%. On sockets, a run ends a little late.
const fn is_same_length(shortest: u64, longest: u64) -> bool {
    longest - shortest <= longest / 100
}

/// Returns the lengths of the shortest and the longest run, in microseconds.
fn length_range<'a>(runs: impl Iterator<Item = &'a RunReport> + Clone) -> [u64; 2] {
    let lengths = runs.map(|run| run.elapsed_us);
    [lengths.clone().min(), lengths.max()].map(Option::unwrap_or_default)
}

/// Formats a time in microseconds as a duration in whole milliseconds.
fn format_micros(micros: u64) -> String {
    format_duration(Duration::from_millis(micros / 1_000))
}

/// Returns a text about the first run of each column, or [`MISSING`] where that is empty.
fn texts_of_first_runs(columns: &[Column], text_of: fn(&RunReport) -> String) -> Vec<String> {
    let mut texts = Vec::new();
    for column in columns {
        let text = column.reports.first().map(&text_of).unwrap_or_default();
        texts.push(if text.is_empty() { MISSING.to_owned() } else { sanitize(&text) });
    }
    texts
}

fn differ(texts: &[String]) -> bool {
    texts.windows(2).any(|pair| pair[0] != pair[1])
}

fn describe_seeds(column: &Column) -> String {
    match &column.reports[..] {
        [run] => run.seed.map_or_else(|| MISSING.to_owned(), |seed| seed.to_string()),
        runs => format!("{} seeds", runs.len()),
    }
}

fn describe_verdicts(column: &Column) -> String {
    match &column.reports[..] {
        [run] => run.verdict.into_str().to_owned(),
        runs => {
            let met = runs.iter().filter(|run| run.verdict == Verdict::Met).count();
            format!("met in {met} of {}", runs.len())
        }
    }
}

fn count_unchecked(column: &Column) -> usize {
    column.reports.iter().filter(|run| run.nothing_checked).count()
}
