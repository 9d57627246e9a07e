//! The results of a study for each setting: as a table, and for the page with curves.

use super::design::{CRASHED, FAILURE_RATE, Study, THIS_VERSION};
use super::figure_style::{MAIN, is_protocol_mean, mean, title};
use super::results::{ResultsFile, foreign_file};
use crate::error::CliError;
use crate::output::align;
use rumormill_scenario::measure::Sample;
use rumormill_scenario::report::ProtocolFigures;
use rumormill_scenario::state::model::Verdict;
use std::path::Path;
use unicode_width::UnicodeWidthStr;

/// The maximum number of settings that the summary table lists.
const MAX_ROWS: usize = 100;

/// The maximum number of failed runs that the HTML report lists.
const MAX_FAILURES: usize = 100;

/// The maximum number of runs whose individual figures stay in memory, at about a kilobyte each. A
/// larger study's significance tests use only its first seeds.
const MAX_KEPT_RUNS: usize = 100_000;

/// A run whose row says that it has failed.
pub(super) struct FailedRun {
    pub run: usize,
    pub failure: String,
    pub drawn: String,
}

impl FailedRun {
    fn from_row(study: &Study, run: usize, row: &[String]) -> Self {
        // Earlier versions only named the failures of protocols, so fall back on the verdict.
        let failure = match content(study.cell(row, "failure")) {
            "" => study.cell(row, "verdict"),
            failure => failure,
        };
        let drawn = content(study.cell(row, "drawn"));
        Self { run, failure: failure.to_owned(), drawn: drawn.to_owned() }
    }
}

/// The aggregated results of all runs with one setting.
#[derive(Clone, Default)]
pub(super) struct Group {
    pub runs: u64,
    /// The number of runs that met their expectations.
    pub met: u64,
    /// The number of runs that missed an expectation.
    pub missed: u64,
    /// The number of runs that ended because of a bug in the program.
    pub crashed: u64,
    /// The number of runs that count as having met their expectations, although nothing was
    /// checked.
    pub unchecked: u64,
    /// The statistics of each of [`Study::figures`] over the runs.
    pub figures: Vec<Sample>,
    /// The figures of each run, indexed by the position of the run's seed. A run without a CSV row
    /// has an empty entry, and a figure that a run lacks is NaN.
    by_seed: Vec<Vec<f64>>,
}

impl Group {
    fn new(study: &Study) -> Self {
        Self { figures: vec![Sample::default(); study.figures.len()], ..Self::default() }
    }

    /// Counts the verdict of the run in a CSV row.
    fn count_verdict(&mut self, study: &Study, row: &[String]) {
        let verdict = study.cell(row, "verdict");
        self.met += u64::from(verdict == Verdict::Met.into_str());
        self.missed += u64::from(verdict == Verdict::Missed.into_str());
        self.crashed += u64::from(verdict == CRASHED);

        // A spreadsheet saves `true` in capitals.
        let is_unchecked = study.cell(row, "nothing_checked").eq_ignore_ascii_case("true");
        self.unchecked += u64::from(is_unchecked);
    }

    /// Adds a run with a value or NaN for each figure.
    fn add(&mut self, study: &Study, seed_position: usize, values: Vec<f64>) {
        self.runs += 1;
        for (sample, value) in self.figures.iter_mut().zip(&values) {
            if value.is_finite() {
                sample.add(*value);
            }
        }

        if seed_position < MAX_KEPT_RUNS / study.settings.len() {
            self.by_seed.resize(self.by_seed.len().max(seed_position + 1), Vec::new());
            self.by_seed[seed_position] = values;
        }
    }

    pub(super) const fn failed(&self) -> u64 {
        self.missed + self.crashed
    }

    /// Returns the values of a figure in this group and in another one, paired by seed, for each
    /// seed with which both have it.
    pub(super) fn pairs(&self, other: &Self, figure: usize) -> Vec<(f64, f64)> {
        let mut pairs = Vec::new();
        for (own, others) in self.by_seed.iter().zip(&other.by_seed) {
            if let (Some(own), Some(others)) = (own.get(figure), others.get(figure))
                && own.is_finite()
                && others.is_finite()
            {
                pairs.push((*own, *others));
            }
        }
        pairs
    }

    pub(super) fn has_negative(&self, figure: usize) -> bool {
        self.figures[figure].mean < 0.0
            || self.by_seed.iter().any(|run| run.get(figure).is_some_and(|value| *value < 0.0))
    }

    /// Returns whether the groups that have a figure differ in its mean by more than rounding
    /// errors.
    pub(super) fn differ(groups: &[Self], figure: usize) -> bool {
        const ROUNDING: f64 = 1e-12;
        let mut samples =
            groups.iter().map(|group| &group.figures[figure]).filter(|sample| sample.count > 0);
        let Some(first) = samples.next() else { return false };
        samples.any(|sample| (sample.mean - first.mean).abs() > first.mean.abs() * ROUNDING)
    }
}

/// A study's results, as read from its CSV file and aggregated by setting.
pub(super) struct Summary {
    /// The aggregated results of each setting.
    pub groups: Vec<Group>,
    /// The version of the program that wrote all rows.
    pub version: String,
    /// Whether each run has a row.
    pub is_done: Vec<bool>,
    /// The number of rows whose values or seeds aren't part of this study.
    pub others: usize,
    /// The first failed runs in the file.
    pub failures: Vec<FailedRun>,
}

/// Reads and aggregates a study's results. Fails if they are not those of this study, or come from
/// several versions of the program.
pub(super) fn read(study: &Study, results: &mut ResultsFile) -> Result<Summary, CliError> {
    let path = results.path().to_owned();
    let figure_columns = figure_columns(study);
    let mut groups = vec![Group::new(study); study.settings.len()];
    let mut first_version = None;
    let mut is_done = vec![false; study.len()];
    let mut others = 0;
    let mut failures = Vec::new();

    results.read(|row| {
        let version = study.version(row);
        if version.is_empty() {
            return Err(not_a_run(&path, row));
        }
        let first = first_version.get_or_insert_with(|| version.to_owned());
        if first != version {
            let reason =
                format!("it has results of the versions {first} and {version} of the program");
            return Err(foreign_file(&path, &reason));
        }

        let found = study.find(row).map_err(|difference| foreign_file(&path, &difference))?;
        let Some(run) = found else {
            others += 1;
            return Ok(true);
        };
        // Concatenated files may contain a run twice. Only its first row counts, and is kept.
        if is_done[run] {
            return Ok(false);
        }
        is_done[run] = true;

        if has_failed(study, row) && failures.len() < MAX_FAILURES {
            failures.push(FailedRun::from_row(study, run, row));
        }
        let group = &mut groups[study.setting(run)];
        group.count_verdict(study, row);
        group.add(study, study.seed_position(run), read_figures(study, &figure_columns, row)?);
        Ok(true)
    })?;

    let version = first_version.unwrap_or_else(|| THIS_VERSION.to_owned());
    Ok(Summary { groups, version, is_done, others, failures })
}

/// Returns the index of the CSV column of each of the study's figures, or `None` for a figure
/// without a column.
fn figure_columns(study: &Study) -> Vec<Option<usize>> {
    let index_of = |name: &String| study.columns.iter().position(|column| column == name);
    study.figures.iter().map(index_of).collect()
}

/// Returns the error for a row that the program didn't write, such as a total that was added in a
/// spreadsheet.
fn not_a_run(path: &Path, row: &[String]) -> CliError {
    let label = row.iter().find(|cell| !cell.is_empty()).map_or("", String::as_str);
    CliError::Usage(format!(
        "--out {}: the row with {label:?} is not a run. Remove it",
        path.display()
    ))
}

/// Returns whether the run in a CSV row missed an expectation or crashed.
fn has_failed(study: &Study, row: &[String]) -> bool {
    [Verdict::Missed.into_str(), CRASHED].contains(&study.cell(row, "verdict"))
}

/// Parses the value of each of the study's figures from a CSV row, with NaN for those it lacks.
fn read_figures(
    study: &Study,
    figure_columns: &[Option<usize>],
    row: &[String],
) -> Result<Vec<f64>, CliError> {
    let mut values = Vec::with_capacity(figure_columns.len());
    for (name, column) in study.figures.iter().zip(figure_columns) {
        values.push(match column {
            Some(_) if name == "duplicates" && hides_duplicates(study, row) => f64::NAN,
            Some(column) => read_figure(name, &row[*column])?,
            None if name == FAILURE_RATE => f64::from(has_failed(study, row)),
            None => f64::NAN,
        });
    }
    Ok(values)
}

/// Returns whether the run of a row has a protocol that [hides its
/// duplicates](ProtocolFigures::hides_duplicates).
fn hides_duplicates(study: &Study, row: &[String]) -> bool {
    if content(study.cell(row, "protocol_messages")).is_empty() {
        return false;
    }

    let duplicates =
        study.cell(row, "protocol_duplicates").parse::<f64>().ok().map(|count| count as u64);
    let protocol = ProtocolFigures { duplicates, ..ProtocolFigures::default() };
    study.cell(row, "duplicates").parse().is_ok_and(|count| protocol.hides_duplicates(count))
}

/// Returns the content of a CSV cell. `NA` counts as empty, because R saves empty cells that way.
fn content(cell: &str) -> &str {
    if cell == "NA" { "" } else { cell }
}

/// Parses the number in a CSV cell. An empty cell means that the run doesn't have the figure, and
/// gives NaN.
fn read_figure(column: &str, cell: &str) -> Result<f64, CliError> {
    if content(cell).is_empty() {
        return Ok(f64::NAN);
    }
    cell.parse().map_err(|_| {
        CliError::Usage(format!(
            "--out: {cell:?} in the column {column} is not a number. Remove this row: its run is \
             repeated"
        ))
    })
}

/// Formats a table with a row of means for each setting. `±` is half of the 95 % confidence
/// interval. Figures are left out until it fits into `width`, first those that are the same in all
/// rows, and then the least important.
pub(super) fn table(study: &Study, groups: &[Group], width: usize) -> String {
    let is_measured = |figure: usize| groups.iter().any(|group| group.figures[figure].count > 0);
    let shown = |name: &str| {
        study.figures.iter().position(|figure| figure == name).filter(|figure| is_measured(*figure))
    };
    let values = study.figures.iter().map(String::as_str).filter(|name| is_protocol_mean(name));
    let mut figures: Vec<_> =
        values.chain(MAIN.iter().map(|(name, _)| *name)).filter_map(shown).collect();
    loop {
        let table = table_of(study, groups, &figures);
        if figures.len() <= 1 || table.lines().all(|line| line.width() <= width) {
            return table;
        }
        let constant = figures.iter().rposition(|figure| !Group::differ(groups, *figure));
        figures.remove(constant.unwrap_or(figures.len() - 1));
    }
}

fn table_of(study: &Study, groups: &[Group], figures: &[usize]) -> String {
    let keys = study.vary.iter().map(|vary| vary.key.clone());
    let names = ["Runs", "Met"]
        .map(str::to_owned)
        .into_iter()
        .chain(figures.iter().map(|figure| title(&study.figures[*figure])));
    let mut rows = vec![keys.chain(names).collect::<Vec<_>>()];
    for (setting, group) in
        study.settings.iter().zip(groups).filter(|(_, group)| group.runs > 0).take(MAX_ROWS)
    {
        let counts = [group.runs, group.met].map(|count| count.to_string());
        let means =
            figures.iter().map(|figure| mean(&study.figures[*figure], &group.figures[*figure]));
        rows.push(setting.values.iter().cloned().chain(counts).chain(means).collect());
    }
    let varied = study.vary.len();
    let table = align(&rows, |column| column >= varied);
    let others = groups.iter().filter(|group| group.runs > 0).count().saturating_sub(MAX_ROWS);
    if others > 0 { format!("{table}and {others} more settings\n") } else { table }
}

/// Made-up results for the tests of tables, charts and findings.
#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::study) fn study(vary: &[&str]) -> Study {
        let vary: Vec<_> = vary.iter().map(|text| text.parse().unwrap()).collect();
        Study::new("stale-blocks", &[], &vary, "1..4".parse().ok()).unwrap()
    }

    #[test]
    fn cell_that_r_has_saved_as_missing_is_no_mistake() {
        assert!(read_figure("stale", "NA").unwrap().is_nan());
        assert!(read_figure("stale", "NB").is_err());
    }

    /// Builds the groups of a study from made-up figures, each with a value for every setting and
    /// seed.
    pub(in crate::study) fn groups(study: &Study, figures: &[(&str, Vec<Vec<f64>>)]) -> Vec<Group> {
        let mut groups = vec![Group::new(study); study.settings.len()];
        for (setting, group) in groups.iter_mut().enumerate() {
            for seed in 0..figures[0].1[setting].len() {
                let mut run = vec![f64::NAN; study.figures.len()];
                for (column, values) in figures {
                    run[study.figures.iter().position(|name| name == column).unwrap()] =
                        values[setting][seed];
                }
                group.add(study, seed, run);
            }
        }
        groups
    }
}
