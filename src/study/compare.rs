//! Reports side by side: the mean of each figure, its change relative to the first column, and
//! whether chance explains that.

use crate::error::CliError;
use crate::output::file_kind::{self, ExpectedFile};
use crate::output::report::seed_name;
use crate::output::result_file::ResultFile;
use crate::output::{align, write_stdout};
use rumormill_node::proto::ProtocolValue;
use rumormill_node::store::text_file::read_text;
use rumormill_node::util::sanitize;
use rumormill_scenario::measure::{Sample, may_be_chance, may_be_chance_in_pairs};
use rumormill_scenario::preset::Figure;
use rumormill_scenario::report::{RunReport, from_json, to_html};
use rumormill_scenario::state::model::Verdict;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use strum::VariantArray;

const ONE_RUN: &str = "
One run cannot show whether a difference is more than chance. For several runs in each column, use \
--seeds 1..5.
";

/// The maximum size of a report file that is read, in bytes. It is enough for the reports of ten
/// thousand runs.
const MAX_REPORT: u64 = 1 << 30;

/// Reads a figure from the report of a run.
type Read<'a> = &'a dyn Fn(&RunReport) -> Option<f64>;

/// The reports of runs with the same settings, which form one column of a comparison table.
pub struct Column {
    pub name: String,
    pub reports: Vec<RunReport>,
}

impl Column {
    /// Reads a JSON report, and names it after its file.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        Self::read_with(path, |report| report)
    }

    /// Reads a JSON report, but keeps only what the comparison table shows, which is a small part
    /// of it.
    fn read_figures(path: &Path) -> Result<Self, CliError> {
        Self::read_with(path, |report| RunReport {
            preset: report.preset,
            seed: report.seed,
            set: report.set,
            verdict: report.verdict,
            figures: report.figures,
            nothing_checked: report.nothing_checked,
            protocol: report.protocol,
            ..RunReport::default()
        })
    }

    fn read_with(path: &Path, keep: fn(RunReport) -> RunReport) -> Result<Self, CliError> {
        let text = read_text(path, MAX_REPORT)
            .map_err(|error| invalid_report(path, format!("cannot be read: {error}")))?;
        let reports =
            from_json(&text, keep).map_err(|error| invalid_report(path, error.to_string()))?;
        Ok(Self {
            name: sanitize(&path.file_stem().unwrap_or_default().to_string_lossy()),
            reports,
        })
    }

    /// Returns the value of a figure in each run that has it.
    fn values(&self, figure: Read<'_>) -> Vec<f64> {
        self.reports.iter().filter_map(figure).collect()
    }

    /// Returns the values of a figure by seed, or `None` if a run has no seed or two have the same.
    fn values_by_seed(&self, figure: Read<'_>) -> Option<BTreeMap<u64, f64>> {
        let values: BTreeMap<_, _> =
            self.reports.iter().filter_map(|run| run.seed.zip(figure(run))).collect();
        (values.len() == self.values(figure).len()).then_some(values)
    }

    /// Returns whether a figure's difference from another column is statistically insignificant. If
    /// both have the same seeds, it uses a paired t-test, because runs with the same seed resemble
    /// each other.
    fn may_differ_by_chance(&self, other: &Self, figure: Read<'_>) -> Option<bool> {
        match self.values_by_seed(figure).zip(other.values_by_seed(figure)) {
            Some((own, others)) if own.keys().eq(others.keys()) => may_be_chance_in_pairs(
                &own.into_values().zip(others.into_values()).collect::<Vec<_>>(),
            ),
            _ => may_be_chance(&self.values(figure), &other.values(figure)),
        }
    }
}

fn invalid_report(path: &Path, error: String) -> CliError {
    let reason = file_kind::explain(path, ExpectedFile::Report).unwrap_or(error);
    CliError::Usage(format!("REPORT: {}: {reason}", path.display()))
}

/// Prints the table of the reports in these files, and writes a page with their charts.
pub(crate) fn run(paths: &[PathBuf], page: Option<ResultFile<'_>>) -> Result<(), CliError> {
    let read = if page.is_some() { Column::read } else { Column::read_figures };
    let mut columns = paths.iter().map(|path| read(path)).collect::<Result<Vec<_>, _>>()?;

    // Columns whose files have the same name are told apart by their whole paths.
    let names: Vec<_> = columns.iter().map(|column| column.name.clone()).collect();
    for (column, path) in columns.iter_mut().zip(paths) {
        if names.iter().filter(|name| **name == column.name).count() > 1 {
            column.name = sanitize(&path.display().to_string());
        }
    }

    write_stdout(&side_by_side(&columns));
    if columns.len() > 1 && columns.iter().any(|column| column.reports.len() == 1) {
        write_stdout(ONE_RUN);
    }

    let Some(page) = page else { return Ok(()) };
    let name = |column: &Column, run: &RunReport| match &*changes(run) {
        "" => format!("{}, {}", column.name, seed_name(run)),
        changes => format!("{}: {changes}, {}", column.name, seed_name(run)),
    };
    let runs: Vec<_> = columns
        .iter()
        .flat_map(|column| column.reports.iter().map(|run| (name(column, run), run)))
        .collect();
    page.write(&to_html(&runs))
}

/// Returns the settings that differ from the preset.
fn changes(run: &RunReport) -> String {
    run.set.join(", ")
}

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

/// Formats a comparison table: a description of the runs, and all their figures with the change
/// relative to the first column.
pub fn side_by_side(columns: &[Column]) -> String {
    let values = |figure| {
        columns
            .iter()
            .flat_map(|column| &column.reports)
            .filter_map(move |run| run.figures.get(figure))
    };
    let is_zero = |figure: &Figure| values(*figure).all(|value| value == 0.0);
    // For runs without a chain, leave out the figures that are zero throughout.
    let is_chainless = [Figure::Blocks, Figure::LowestHeight].iter().all(is_zero);
    let shown: Vec<_> = Figure::VARIANTS
        .iter()
        .copied()
        .filter(|figure| !is_chainless || !is_zero(figure))
        .collect();
    let rows = [
        properties(columns),
        protocol_values(columns),
        protocol_figures(columns),
        figures(columns, &shown),
    ];
    format_rows(columns, rows.concat())
}

/// Formats a comparison table with only the figures in `shown`.
pub(crate) fn figures_side_by_side(columns: &[Column], shown: &[Figure]) -> String {
    format_rows(columns, figures(columns, shown))
}

/// The text of a cell without a value.
const MISSING: &str = "--";

/// A row of the comparison table, with a cell for each [`Column`].
#[derive(Clone)]
struct Row {
    title: String,
    cells: Vec<Cell>,
}

impl Row {
    /// Creates a row whose cells have only a text.
    fn plain(title: &str, texts: impl IntoIterator<Item = String>) -> Self {
        Self { title: title.to_owned(), cells: texts.into_iter().map(Cell::plain).collect() }
    }
}

/// A cell of the comparison table. Each of its parts is aligned separately.
#[derive(Clone, Default)]
struct Cell {
    value: String,
    /// The relative change from the first column, such as `+12%`.
    change: String,
    /// A caveat about the change from the first column, if that isn't significant.
    remark: &'static str,
}

impl Cell {
    const PARTS: usize = 3;

    fn plain(value: String) -> Self {
        Self { value, ..Self::default() }
    }

    fn parts(&self) -> [&str; Self::PARTS] {
        [&self.value, &self.change, self.remark]
    }
}

/// Returns the rows that describe the runs: their presets, overrides and seeds where those differ,
/// and their verdicts.
fn properties(columns: &[Column]) -> Vec<Row> {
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

    rows.push(Row::plain("verdict", columns.iter().map(describe_verdicts)));

    if columns.iter().any(|column| count_unchecked(column) > 0) {
        let counts = columns.iter().map(|column| format!("in {}", count_unchecked(column)));
        rows.push(Row::plain("  nothing checked", counts));
    }
    rows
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

/// Returns the rows of the figures in `shown` that some run has. An indented row gets the title of
/// its group as a heading if that has no row of its own.
fn figures(columns: &[Column], shown: &[Figure]) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut heading = None;
    for &figure in Figure::VARIANTS {
        let title = title(figure);
        let format: Format = figure.formatter();
        let row = if shown.contains(&figure) {
            figure_row(columns, title, format, &|run| run.figure(figure))
        } else {
            None
        };

        if !is_detail(figure) {
            let blanks = columns.iter().map(|_| String::new());
            heading = row.is_none().then(|| Row::plain(title, blanks));
        }
        if let Some(row) = row {
            rows.extend(heading.take());
            rows.push(row);
        }
    }
    rows
}

/// Returns the rows about custom protocols: their traffic, and how their published messages and
/// rumors spread.
fn protocol_figures(columns: &[Column]) -> Vec<Row> {
    let count = Figure::MessagesSent.formatter();
    let time = Figure::BlockTimeToMost.formatter();
    let figures: [(&str, Format, Read<'_>); 9] = [
        ("protocol messages", count, &|run| Some(run.protocol?.messages as f64)),
        ("protocol bytes", Figure::BytesSent.formatter(), &|run| Some(run.protocol?.bytes as f64)),
        ("published messages", count, &|run| {
            run.figures.published.count.filter(|count| *count > 0).map(|count| count as f64)
        }),
        ("  coverage", Figure::StaleRate.formatter(), &|run| run.protocol?.coverage),
        ("  reached 50% of nodes", time, &|run| Some(run.figures.published.p50_us? as f64)),
        ("  reached 95% of nodes", time, &|run| Some(run.figures.published.p95_us? as f64)),
        ("  reached all nodes", time, &|run| Some(run.figures.published.all_us? as f64)),
        ("  hops", count, &|run| run.figures.published.hops.map(f64::from)),
        ("  duplicates", count, &|run| Some(run.protocol?.duplicates? as f64)),
    ];
    figures
        .into_iter()
        .filter_map(|(title, format, read)| figure_row(columns, title, format, read))
        .collect()
}

/// Returns a row for each value that protocols have set, as the mean of the nodes.
fn protocol_values(columns: &[Column]) -> Vec<Row> {
    let names: BTreeSet<_> = columns
        .iter()
        .flat_map(|column| &column.reports)
        .flat_map(|run| run.figures.values.keys())
        .collect();
    let format: Format = |number| ProtocolValue::from(number).to_string();
    let row = |name: &String| {
        figure_row(columns, &sanitize(name), format, &|run| run.figures.values.get(name)?.mean)
    };
    names.into_iter().filter_map(row).collect()
}

/// Returns the row of a figure, or `None` if no run has it.
fn figure_row(columns: &[Column], title: &str, format: Format, figure: Read<'_>) -> Option<Row> {
    let samples: Vec<Sample> =
        columns.iter().map(|column| column.values(figure).into_iter().collect()).collect();
    if samples.iter().all(|sample| sample.count == 0) {
        return None;
    }

    let reference = &samples[0];
    let mut cells = Vec::new();
    for (index, sample) in samples.iter().enumerate() {
        let mut cell = Cell::plain(format_sample(sample, format));
        if index > 0 && sample.count > 0 && reference.count > 0 {
            if reference.mean > 0.0 {
                cell.change = format!("{:+.0}%", (sample.mean / reference.mean - 1.0) * 100.0);
            }
            if sample.mean != reference.mean
                && columns[0].may_differ_by_chance(&columns[index], figure) == Some(true)
            {
                cell.remark = "may be chance";
            }
        }
        cells.push(cell);
    }
    Some(Row { title: title.to_owned(), cells })
}

/// Formats a mean, along with its confidence interval and standard deviation if there are several
/// values.
fn format_sample(sample: &Sample, format: Format) -> String {
    if sample.count == 0 {
        return MISSING.to_owned();
    }

    let mean = format(sample.mean);
    match (sample.confidence(), sample.standard_deviation()) {
        (Some(confidence), Some(deviation)) => {
            format!("{mean} ±{} ({})", format(confidence), format(deviation))
        }
        _ => mean,
    }
}

/// Aligns the rows below the names of the columns.
fn format_rows(columns: &[Column], mut rows: Vec<Row>) -> String {
    let has_means = columns.iter().any(|column| column.reports.len() > 1);
    let legend = if has_means { "mean ±95% CI (SD)" } else { "" };
    rows.insert(0, Row::plain(legend, columns.iter().map(|column| column.name.clone())));

    let mut lines: Vec<_> = rows.iter().map(|row| vec![row.title.clone()]).collect();
    for column in 0..columns.len() {
        for part in 0..Cell::PARTS {
            let texts: Vec<_> = rows.iter().map(|row| row.cells[column].parts()[part]).collect();
            // Skip a part that no row uses, because it would only leave a gap.
            if texts.iter().all(|text| text.is_empty()) {
                continue;
            }
            for (line, text) in lines.iter_mut().zip(texts) {
                line.push(text.to_owned());
            }
        }
    }
    align(&lines, |column| column > 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn report(fields: Value) -> RunReport {
        serde_json::from_value(fields).unwrap()
    }

    fn run(p95: u64, bytes: u64) -> RunReport {
        let figures = json!({ "blocks": { "count": 40, "p95_us": p95 }, "bytes_sent": bytes });
        report(json!({ "verdict": "met", "figures": figures }))
    }

    #[test]
    fn runs_are_shown_side_by_side() {
        let one = Column { name: "a".to_owned(), reports: vec![run(80_000, 1_000_000)] };
        let several = Column {
            name: "b".to_owned(),
            reports: vec![run(90_000, 500_000), run(110_000, 500_000)],
        };
        let table = side_by_side(&[one, several]);
        let line = |title: &str| {
            let line = table.lines().find(|line| line.trim_start().starts_with(title)).unwrap();
            line.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        assert_eq!(line("reached 95%"), "reached 95% of nodes 80 ms 100 ms ±127 ms (14 ms) +25%");
        assert_eq!(line("bytes sent"), "bytes sent 1.0 MB 500 kB ±0 B (0 B) -50%");
        assert_eq!(line("verdict"), "verdict met met in 2 of 2");
        assert!(!table.contains("duplicates"), "no run has it: {table}");
        let end = |part: &str| {
            table
                .lines()
                .find_map(|line| Some(line[..line.rfind(part)? + part.len()].chars().count()))
        };
        assert_eq!(
            [end(" b"), end("2 of 2")],
            [end("(14 ms)"); 2],
            "a name stands above its values: {table}"
        );
    }

    #[test]
    fn selected_figures_have_the_columns_that_they_need() {
        let columns = [[80_000, 81_000, 82_000], [80_000, 3_100_000, 81_000]].map(|times| Column {
            name: "a long name".to_owned(),
            reports: times.map(|time| run(time, 1_000_000)).into(),
        });
        assert!(
            side_by_side(&columns).contains("verdict")
                && side_by_side(&columns).contains("may be chance")
        );
        let selected = figures_side_by_side(&columns, &[Figure::BytesSent]);
        let expected = [
            "mean ±95% CI (SD)        a long name        a long name\n",
            "bytes sent         1.0 MB ±0 B (0 B)  1.0 MB ±0 B (0 B)  +0%\n",
        ];
        assert_eq!(selected, expected.concat());
        let indented = figures_side_by_side(&columns, &[Figure::BlockTimeToMost]);
        assert!(indented.contains("\nblocks\n  reached 95% of nodes "), "{indented}");
    }

    /// The cells of the row `bytes sent`, for columns with these values.
    fn compared(columns: &[&[Value]]) -> String {
        let run = |bytes: &Value| report(json!({ "figures": { "bytes_sent": bytes } }));
        let column = |values: &&[Value]| Column {
            name: "a".to_owned(),
            reports: values.iter().map(run).collect(),
        };
        let table = side_by_side(&columns.iter().map(column).collect::<Vec<_>>());
        let row = table.lines().find(|line| line.starts_with("bytes sent")).unwrap();
        row.split_whitespace().skip(2).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn differences_within_the_variation_are_marked() {
        let [low, high, wide] =
            [[10, 12, 11], [20, 22, 21], [2, 40, 21]].map(|values| values.map(Value::from));
        assert_eq!(compared(&[&low, &high]), "11 B ±2 B (1 B) 21 B ±2 B (1 B) +91%");
        assert_eq!(
            compared(&[&low, &wide]),
            "11 B ±2 B (1 B) 21 B ±47 B (19 B) +91% may be chance"
        );
        assert_eq!(
            compared(&[&low, &wide, &high]),
            "11 B ±2 B (1 B) 21 B ±47 B (19 B) +91% may be chance 21 B ±2 B (1 B) +91%"
        );
        assert_eq!(
            compared(&[&low, &low]),
            "11 B ±2 B (1 B) 11 B ±2 B (1 B) +0%",
            "there is no difference"
        );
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
    fn runs_with_the_same_seeds_are_compared_in_pairs() {
        let blocks = [55, 70, 61, 58, 66, 73, 52, 64, 60, 68];
        let column = |first_seed: u64, loss: fn(u64) -> u64| {
            let run = |(seed, blocks): (u64, u64)| {
                report(json!({ "seed": seed, "figures": { "chain_growth": blocks - loss(seed) } }))
            };
            Column { name: "a".to_owned(), reports: (first_seed..).zip(blocks).map(run).collect() }
        };
        let is_chance = |first_seed| {
            side_by_side(&[column(1, |_| 0), column(first_seed, |seed| 2 + seed % 2)])
                .contains("chance")
        };
        assert_eq!((is_chance(1), is_chance(11)), (false, true));
    }

    #[test]
    fn texts_of_a_report_cannot_control_the_terminal() {
        let reports = vec![report(json!({ "set": ["\u{1b}[2J"] }))];
        let table = side_by_side(&[Column { name: "a".to_owned(), reports }]);
        assert!(table.contains("[2J") && !table.contains('\u{1b}'), "{table}");
    }

    #[test]
    fn files_without_a_run_are_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("x.json");
        for (text, error) in [
            ("{}", "not a report of a run"),
            ("[]", "not a report of a run"),
            ("{", "not a report"),
        ] {
            std::fs::write(&path, text).unwrap();
            let Err(found) = Column::read(&path) else { panic!("{text} is accepted") };
            assert!(found.to_string().contains(error), "{found}");
        }
        assert!(Column::read(&directory.path().join("missing.json")).is_err());
    }
}
