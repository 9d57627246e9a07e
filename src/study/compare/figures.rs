//! The rows of the comparison table that show figures.

use super::table::{Cell, MISSING, Row};
use super::{Column, Read};
use crate::study::estimate::{Estimate, Reading};
use rumormill_node::proto::ProtocolValue;
use rumormill_node::util::sanitize;
use rumormill_scenario::preset::Figure;
use rumormill_scenario::report::RunReport;
use std::collections::BTreeSet;
use strum::VariantArray;

/// Formats a figure for people.
type Format = fn(f64) -> String;

/// Returns whether a figure is a detail, whose row is indented below that of the preceding main
/// figure.
const fn is_detail(figure: Figure) -> bool {
    use Figure::{
        Blocks, BytesSent, Deliveries, DoubleSpendAttempts, Duplicates, FirstBan, LowestHeight,
        MessagesSent, PunchAttempts, ReachableShare, Reorgs, Transactions,
    };
    !matches!(
        figure,
        Blocks
            | Reorgs
            | LowestHeight
            | Transactions
            | DoubleSpendAttempts
            | MessagesSent
            | BytesSent
            | Deliveries
            | Duplicates
            | ReachableShare
            | PunchAttempts
            | FirstBan
    )
}

/// Returns the title of a figure's row. That of a detail is indented, and only makes sense below
/// the title of its group.
const fn title(figure: Figure) -> &'static str {
    match figure {
        Figure::Blocks => "blocks",
        Figure::ChainGrowth => "  on the main chain",
        Figure::AdversaryShare => "    mined by adversaries",
        Figure::StaleBlocks => "  stale",
        Figure::StaleRate => "  stale rate",
        Figure::BlockTimeToHalf => "  reached 50% of nodes",
        Figure::BlockTimeToMost => "  reached 95% of nodes",
        Figure::BlockTimeToAll => "  reached all nodes",
        Figure::Reorgs => "reorgs (all nodes)",
        Figure::ReorgDepth => "  deepest, in blocks",
        Figure::LowestHeight => "lowest height of a node",
        Figure::Transactions => "transactions",
        Figure::TransactionTimeToHalf => "  reached 50% of nodes",
        Figure::TransactionTimeToMost => "  reached 95% of nodes",
        Figure::TransactionTimeToAll => "  reached all nodes",
        Figure::HighFeeWait => "  waited with a high fee",
        Figure::LowFeeWait => "  waited with a low fee",
        Figure::DoubleSpendAttempts => "double-spend attempts",
        Figure::DoubleSpends => "  successful",
        Figure::DoubleSpendRate => "  success rate",
        Figure::MessagesSent => "messages sent",
        Figure::BytesSent => "bytes sent",
        Figure::Deliveries => "deliveries",
        Figure::Duplicates => "duplicates",
        Figure::ReachableShare => "reachable nodes",
        Figure::PunchAttempts => "attempts at hole punching",
        Figure::PunchRate => "  success rate",
        Figure::FirstBan => "first ban of an adversary",
    }
}

/// What a figure depends on, besides the settings that are compared.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A count, which grows with the length of a run.
    Total,
    /// A time or a share, which depends on the method that computed it.
    Statistic,
}

const fn kind(figure: Figure) -> Kind {
    match figure {
        Figure::Blocks
        | Figure::ChainGrowth
        | Figure::StaleBlocks
        | Figure::Reorgs
        | Figure::ReorgDepth
        | Figure::LowestHeight
        | Figure::Transactions
        | Figure::DoubleSpendAttempts
        | Figure::DoubleSpends
        | Figure::MessagesSent
        | Figure::BytesSent
        | Figure::Deliveries
        | Figure::Duplicates
        | Figure::PunchAttempts => Kind::Total,
        Figure::AdversaryShare
        | Figure::StaleRate
        | Figure::BlockTimeToHalf
        | Figure::BlockTimeToMost
        | Figure::BlockTimeToAll
        | Figure::TransactionTimeToHalf
        | Figure::TransactionTimeToMost
        | Figure::TransactionTimeToAll
        | Figure::HighFeeWait
        | Figure::LowFeeWait
        | Figure::DoubleSpendRate
        | Figure::ReachableShare
        | Figure::PunchRate
        | Figure::FirstBan => Kind::Statistic,
    }
}

/// Returns what the report of a run says about a figure.
fn reading(run: &RunReport, figure: Figure) -> Reading {
    let figures = &run.figures;
    let value = run.figure(figure);
    match figure {
        Figure::DoubleSpendRate => match figures.double_spend {
            Some(totals) => Reading::rate(totals.successes, totals.attempts, totals.open),
            None => Reading::absent(run.method),
        },
        Figure::PunchRate => match figures.nat {
            Some(nat) => Reading::rate(nat.punch_successes, nat.punch_attempts, nat.punch_open),
            None => Reading::NoCases,
        },
        // A report leaves out these counts if its run had no race.
        Figure::DoubleSpendAttempts | Figure::DoubleSpends => Reading::Exact(value.unwrap_or(0.0)),
        Figure::AdversaryShare | Figure::StaleRate | Figure::ReachableShare => {
            Reading::share(value)
        }
        _ if kind(figure) == Kind::Total => Reading::total(value),
        _ => Reading::time(
            value,
            figures.covered_share(figure),
            figures.is_lower_bound(figure),
            run.method,
        ),
    }
}

/// Returns the rows of the figures in `shown` that some run has. An indented row gets the title of
/// its group as a heading if that has no row of its own.
pub(super) fn rows(columns: &[Column], shown: &[Figure]) -> Vec<Row> {
    let runs = || columns.iter().flat_map(|column| &column.reports);
    let is_reported = |figure| {
        runs()
            .any(|run| run.figure(figure).is_some() || run.figures.covered_share(figure).is_some())
    };

    let mut rows = Vec::new();
    let mut heading = None;
    for &figure in Figure::VARIANTS {
        let title = title(figure);
        let own_rows = if shown.contains(&figure) && is_reported(figure) {
            let read = |run: &RunReport| reading(run, figure);
            figure_rows(columns, title, figure.formatter(), kind(figure), &read)
        } else {
            Vec::new()
        };

        if !is_detail(figure) {
            let blanks = columns.iter().map(|_| String::new());
            heading = own_rows.is_empty().then(|| Row::plain(title, blanks));
        }
        if !own_rows.is_empty() {
            rows.extend(heading.take());
            rows.extend(own_rows);
        }
    }
    rows
}

/// Returns the rows about custom protocols: their traffic, and how their published messages and
/// rumors spread.
pub(super) fn protocol_rows(columns: &[Column]) -> Vec<Row> {
    let count = Figure::MessagesSent.formatter();
    let time = Figure::BlockTimeToMost.formatter();
    let total = |count: Option<u64>| Reading::total(count.map(|count| count as f64));
    let has_published = columns
        .iter()
        .flat_map(|column| &column.reports)
        .any(|run| run.figures.published.count > Some(0));

    let figures: [(&str, Format, Kind, Read<'_>); 9] = [
        ("protocol messages", count, Kind::Total, &|run| {
            total(run.protocol.map(|protocol| protocol.messages))
        }),
        ("protocol bytes", Figure::BytesSent.formatter(), Kind::Total, &|run| {
            total(run.protocol.map(|protocol| protocol.bytes))
        }),
        ("published messages", count, Kind::Total, &|run| {
            total(run.figures.published.count.filter(|_| has_published))
        }),
        ("  coverage", Figure::StaleRate.formatter(), Kind::Statistic, &|run| {
            Reading::share(run.protocol.and_then(|protocol| protocol.coverage))
        }),
        ("  reached 50% of nodes", time, Kind::Statistic, &|run| {
            let times = &run.figures.published;
            published(run, "published_p50_us", times.p50_us, times.p50_share)
        }),
        ("  reached 95% of nodes", time, Kind::Statistic, &|run| {
            let times = &run.figures.published;
            published(run, "published_p95_us", times.p95_us, times.p95_share)
        }),
        ("  reached all nodes", time, Kind::Statistic, &|run| {
            let times = &run.figures.published;
            published(run, "published_all_us", times.all_us, times.all_share)
        }),
        ("  hops", count, Kind::Statistic, &|run| {
            let times = &run.figures.published;
            published(run, "published_hops", times.hops.map(u64::from), times.all_share)
        }),
        ("  duplicates", count, Kind::Total, &|run| {
            total(run.protocol.and_then(|protocol| protocol.duplicates))
        }),
    ];
    figures
        .into_iter()
        .flat_map(|(title, format, kind, read)| figure_rows(columns, title, format, kind, read))
        .collect()
}

/// Returns the reading of a median about published messages. `name` is its CSV column.
fn published(run: &RunReport, name: &str, median: Option<u64>, completed: Option<f64>) -> Reading {
    let is_lower_bound = run.figures.lower_bounds.iter().any(|listed| listed == name);
    Reading::time(median.map(|median| median as f64), completed, is_lower_bound, run.method)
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
