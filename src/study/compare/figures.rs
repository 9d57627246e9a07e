//! The rows of the comparison table that show figures.

use super::table::{Cell, MISSING, Row};
use super::{Column, Read};
use crate::study::estimate::{Estimate, Reading};
use rumormill_node::proto::ProtocolValue;
use rumormill_node::util::sanitize;
use rumormill_scenario::catalogue::{self, CaseFigures, Figure};
use rumormill_scenario::report::{RunReport, absent_cell};
use std::collections::BTreeSet;

/// Formats a figure for people.
type Format = fn(f64) -> String;

/// What a figure depends on, besides the settings that are compared.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A count, which grows with the length of a run.
    Total,
    /// A time or a share, which depends on the method that computed it.
    Statistic,
}

/// Returns what the report of a run says about a figure.
fn reading(run: &RunReport, figure: Figure) -> Reading {
    let is_zero_if_absent = || figure.column().is_some_and(|column| absent_cell(&column) == "0");
    if run.figure(figure).is_none() && is_zero_if_absent() {
        return Reading::Exact(0.0);
    }
    Reading::of(figure, |figure| run.figure(figure), run.is_lower_bound(figure), run.method)
}

/// Returns the rows of the figures in `shown` that some run has. An indented row gets the title of
/// its group as a heading if that has no row of its own.
pub(super) fn rows(columns: &[Column], shown: &[Figure]) -> Vec<Row> {
    let runs = || columns.iter().flat_map(|column| &column.reports);
    // A time or a rate is missing if its cases are all open, which its row has to say.
    let is_reported =
        |figure| runs().any(|run| run.figure(figure).is_some() || has_cases(run, figure));

    let mut rows = Vec::new();
    let mut heading = None;
    for catalogue::Row { figure, title, depth } in catalogue::rows() {
        let title = "  ".repeat(depth) + title;
        let own_rows = if shown.contains(&figure) && is_reported(figure) {
            let kind = if figure.is_total() { Kind::Total } else { Kind::Statistic };
            figure_rows(columns, &title, figure.formatter(), kind, &|run| reading(run, figure))
        } else {
            Vec::new()
        };

        if depth == 0 {
            let blanks = columns.iter().map(|_| String::new());
            heading = own_rows.is_empty().then(|| Row::plain(&title, blanks));
        }
        if !own_rows.is_empty() {
            rows.extend(heading.take());
            rows.extend(own_rows);
        }
    }
    rows
}

/// Returns whether a run has counted any cases behind a time or a rate.
fn has_cases(run: &RunReport, figure: Figure) -> bool {
    match figure.cases() {
        CaseFigures::Complete => false,
        CaseFigures::Completed(share) => run.figure(share).is_some(),
        CaseFigures::Rate { .. } => reading(run, figure).completed().is_some(),
    }
}

/// Returns a row for each value that protocols have set, as the mean of the nodes.
pub(super) fn protocol_values(columns: &[Column]) -> Vec<Row> {
    let names: BTreeSet<_> = columns
        .iter()
        .flat_map(|column| &column.reports)
        .flat_map(|run| run.figures.values.keys())
        .collect();
    let format: Format = |number| ProtocolValue::from(number).to_string();

    let mut rows = Vec::new();
    for name in names {
        let read = |run: &RunReport| {
            Reading::total(run.figures.values.get(name).and_then(|totals| totals.mean))
        };
        // Many values grow as a run goes on, such as a term or the length of a log.
        rows.extend(figure_rows(columns, &sanitize(name), format, Kind::Total, &read));
    }
    rows
}

/// Returns the row of a figure, unless no run has it. A row with the share of its cases that have
/// completed follows, unless that's nearly all in every column.
fn figure_rows(
    columns: &[Column],
    title: &str,
    format: Format,
    kind: Kind,
    read: Read<'_>,
) -> Vec<Row> {
    let estimates: Vec<_> = columns.iter().map(|column| column.estimate(read)).collect();
    if !estimates.iter().any(Estimate::has_cases) {
        return Vec::new();
    }

    let mut cells = Vec::new();
    for (index, estimate) in estimates.iter().enumerate() {
        let mut cell = Cell::plain(format_estimate(estimate, format));
        let mut remarks = Vec::new();
        if estimate.has_cases() {
            remarks.extend(estimate.describe_runs());
        }
        if index > 0 {
            let change = Change::between([&columns[0], &columns[index]], kind, read);
            cell.change = change.percent;
            remarks.extend(change.remark.map(str::to_owned));
        }
        cell.remark = remarks.join(", ");
        cells.push(cell);
    }
    let mut rows = vec![Row { title: title.to_owned(), cells }];

    if estimates.iter().any(|estimate| estimate.low_completion().is_some()) {
        let completed = |run: &RunReport| Reading::share(read(run).completed());
        let format = Figure::StaleRate.formatter();
        rows.extend(figure_rows(columns, "    completed", format, Kind::Statistic, &completed));
    }
    rows
}

/// The difference of a figure in one column from that in the first.
#[derive(Default)]
struct Change {
    /// The relative change, such as `+12%`. It's empty if there is none to give.
    percent: String,
    remark: Option<&'static str>,
}

impl Change {
    fn between([first, other]: [&Column; 2], kind: Kind, read: Read<'_>) -> Self {
        let estimates = [first, other].map(|column| column.estimate(read));
        let [Some(reference), Some(mean)] = estimates.each_ref().map(Estimate::mean) else {
            return Self::default();
        };

        let withheld = |reason| Self { percent: String::new(), remark: Some(reason) };
        if kind == Kind::Total && !first.has_same_length(other) {
            return withheld("other length");
        }
        if kind == Kind::Statistic && !first.has_same_method(other) {
            return withheld("other method");
        }
        if !estimates.iter().all(Estimate::is_settled) {
            return withheld("can't be compared");
        }

        let mut change = Self::default();
        if reference > 0.0 {
            change.percent = format!("{:+.0}%", (mean / reference - 1.0) * 100.0);
        }

        // A column of one run gets a note below the table instead. With several runs, a test is
        // impossible if only one has the figure.
        let have_several_runs = first.reports.len() > 1 && other.reports.len() > 1;
        if mean != reference && first.may_differ_by_chance(other, read).unwrap_or(have_several_runs)
        {
            change.remark = Some("may be chance");
        }
        change
    }
}

/// Formats a mean, along with its confidence interval and standard deviation if there are several
/// values.
fn format_estimate(estimate: &Estimate, format: Format) -> String {
    let Some(sample) = estimate.sample() else { return MISSING.to_owned() };

    let mean = format!("{}{}", estimate.bound_sign(), format(sample.mean));
    match (sample.confidence(), sample.standard_deviation()) {
        (Some(confidence), Some(deviation)) => {
            format!("{mean} ±{} ({})", format(confidence), format(deviation))
        }
        _ => mean,
    }
}
