//! Reports side by side: the mean of each figure, its change relative to the first column, and
//! whether chance explains that.

mod figures;
mod properties;
mod table;
#[cfg(test)]
mod tests;

use super::estimate::{Estimate, Reading};
use crate::error::CliError;
use crate::output::file_kind::{self, ExpectedFile};
use crate::output::report::seed_name;
use crate::output::result_file::ResultFile;
use crate::output::write_stdout;
use rumormill_node::store::text_file::read_text;
use rumormill_node::util::sanitize;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::measure::{may_be_chance, may_be_chance_in_pairs};
use rumormill_scenario::report::{METHOD, RunReport, compared_figures, from_json, to_html};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use table::format_rows;

const ONE_RUN: &str = "
One run cannot show whether a difference is more than chance. For several runs in each column, use \
--seeds 1..5.
";

const OTHER_LENGTH: &str = "
The runs differ in length, so their totals aren't compared.
";

/// The largest relative difference in length at which the totals of runs are compared. Runs with
/// the same duration differ a little, because each goes on for a while if its nodes don't agree.
const LENGTH_TOLERANCE: f64 = 0.05;

/// The maximum size of a report file that is read, in bytes. It is enough for the reports of ten
/// thousand runs.
const MAX_REPORT: u64 = 1 << 30;

/// Reads a figure from the report of a run.
type Read<'a> = &'a dyn Fn(&RunReport) -> Reading;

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
            engine: report.engine,
            method: report.method,
            elapsed_us: report.elapsed_us,
            measure_from_us: report.measure_from_us,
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

    fn estimate(&self, figure: Read<'_>) -> Estimate {
        self.reports.iter().map(figure).collect()
    }

    /// Returns whether the runs of both columns were measured for about equally long, on average.
    fn has_same_length(&self, other: &Self) -> bool {
        let measured = |run: &RunReport| {
            Reading::Exact(run.elapsed_us.saturating_sub(run.measure_from_us) as f64)
        };
        let [own, others] =
            [self, other].map(|column| column.estimate(&measured).mean().unwrap_or_default());
        (own - others).abs() <= own.max(others) * LENGTH_TOLERANCE
    }

    /// Returns whether the same method computed the figures of all runs in both columns.
    fn has_same_method(&self, other: &Self) -> bool {
        let mut methods = self.reports.iter().chain(&other.reports).map(|run| run.method);
        let first = methods.next();
        methods.all(|method| Some(method) == first)
    }

    /// Returns the value of a figure in each run that has it.
    fn values(&self, figure: Read<'_>) -> Vec<f64> {
        self.reports.iter().filter_map(|run| figure(run).value()).collect()
    }

    /// Returns the values of a figure by seed, or `None` if a run has no seed or two have the same.
    fn values_by_seed(&self, figure: Read<'_>) -> Option<BTreeMap<u64, f64>> {
        let values: BTreeMap<_, _> =
            self.reports.iter().filter_map(|run| run.seed.zip(figure(run).value())).collect();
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
    write_stdout(&notes(&columns));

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

/// Returns the paragraphs below the table, which say what it can't show.
fn notes(columns: &[Column]) -> String {
    let mut notes = String::new();
    for column in columns {
        if column.reports.iter().any(|run| run.method != METHOD) {
            notes += &format!(
                "\nThe times and rates of {} were computed differently from today's, and may leave \
                 out whatever never arrived or ended.\n",
                column.name
            );
        }
    }

    if columns.iter().any(|column| !column.has_same_length(&columns[0])) {
        notes += OTHER_LENGTH;
    }
    if columns.len() > 1 && columns.iter().any(|column| column.reports.len() == 1) {
        notes += ONE_RUN;
    }
    notes
}

/// Returns the settings that differ from the preset.
fn changes(run: &RunReport) -> String {
    run.set.join(", ")
}

/// Formats a comparison table: a description of the runs, and all their figures with the change
/// relative to the first column.
pub fn side_by_side(columns: &[Column]) -> String {
    let runs: Vec<_> = columns.iter().flat_map(|column| &column.reports).collect();
    let shown = compared_figures(&runs);
    let rows = [
        properties::rows(columns),
        figures::protocol_values(columns),
        figures::rows(columns, &shown),
    ];
    format_rows(columns, rows.concat())
}

/// Formats a comparison table with only the figures in `shown`.
pub(crate) fn figures_side_by_side(columns: &[Column], shown: &[Figure]) -> String {
    format_rows(columns, figures::rows(columns, shown))
}
