//! The results of a study for each setting: as a table, and for the page with curves.

use super::design::{CRASHED, Study, THIS_VERSION};
use super::estimate::{Estimate, Reading};
use super::figure_style::{MAIN, describe, is_protocol_mean, title};
use super::results::{ResultsFile, foreign_file};
use super::row_reader::{RowReader, content, has_failed};
use crate::error::CliError;
use crate::output::align;
use rumormill_scenario::report::METHOD;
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

/// The caveat for results whose figures weren't computed by today's method.
pub(super) const OTHER_METHOD: &str = "These figures were computed differently from today's, and \
                                       may leave out whatever never arrived or ended.";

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
    /// The number of runs that missed an expectation, or failed in another way.
    pub missed: u64,
    /// The number of runs that ended because of a bug in the program.
    pub crashed: u64,
    /// The number of runs that count as having met their expectations, although nothing was
    /// checked.
    pub unchecked: u64,
    /// The statistics of each of [`Study::figures`] over the runs.
    pub figures: Vec<Estimate>,
    /// The figures of each run, indexed by the position of the run's seed. A run without a CSV row
    /// has an empty entry, and a figure that a run lacks is NaN.
    by_seed: Vec<Vec<f64>>,
}

impl Group {
    fn new(study: &Study) -> Self {
        Self { figures: vec![Estimate::default(); study.figures.len()], ..Self::default() }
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

    /// Adds a run with a reading for each figure.
    fn add(&mut self, study: &Study, seed_position: usize, readings: &[Reading]) {
        self.runs += 1;
        for (estimate, reading) in self.figures.iter_mut().zip(readings) {
            estimate.add(*reading);
        }

        if seed_position < MAX_KEPT_RUNS / study.settings.len() {
            self.by_seed.resize(self.by_seed.len().max(seed_position + 1), Vec::new());
            self.by_seed[seed_position] =
                readings.iter().map(|reading| reading.value().unwrap_or(f64::NAN)).collect();
        }
    }

    pub(super) const fn failed(&self) -> u64 {
        self.missed + self.crashed
    }

    /// Returns the number of runs that were too short for a verdict, or not judged.
    pub(super) const fn pending(&self) -> u64 {
        self.runs - self.met - self.failed()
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
        self.figures[figure].mean().is_some_and(|mean| mean < 0.0)
            || self.by_seed.iter().any(|run| run.get(figure).is_some_and(|value| *value < 0.0))
    }

    /// Returns whether the groups that have a figure differ in its mean by more than rounding
    /// errors.
    pub(super) fn differ(groups: &[Self], figure: usize) -> bool {
        const ROUNDING: f64 = 1e-12;
        let mut means = groups.iter().filter_map(|group| group.figures[figure].mean());
        let Some(first) = means.next() else { return false };
        means.any(|mean| (mean - first).abs() > first.abs() * ROUNDING)
    }

    /// Returns whether all groups with runs have the same mean of a figure, and no open or missing
    /// cases could change that.
    pub(super) fn agree(groups: &[Self], figure: usize) -> bool {
        let mut estimates =
            groups.iter().filter(|group| group.runs > 0).map(|group| &group.figures[figure]);
        estimates.all(Estimate::is_comparable) && !Self::differ(groups, figure)
    }

    /// Returns whether any run of the groups has a value or an open case of a figure.
    pub(super) fn have_cases(groups: &[Self], figure: usize) -> bool {
        groups.iter().any(|group| group.figures[figure].has_cases())
    }
}

/// The code that produced all rows of a results file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// This build and these protocols. Only such results can be continued.
    ThisCode,
    /// The version of the program with this number.
    OtherVersion(String),
    /// This version, compiled from other source code or with other Rust protocols.
    OtherBuild,
    /// Protocols with the same hash, which now give the study's first run another result.
    OtherBehavior,
}

impl Origin {
    fn of_row(study: &Study, row: &[String]) -> Self {
        match study.version(row) {
            THIS_VERSION if study.build(row) == study.fingerprint.build => Self::ThisCode,
            THIS_VERSION => Self::OtherBuild,
            version => Self::OtherVersion(version.to_owned()),
        }
    }
}

/// A study's results, as read from its CSV file and aggregated by setting.
pub(super) struct Summary {
    /// The aggregated results of each setting.
    pub groups: Vec<Group>,
    pub origin: Origin,
    /// Whether the rows' figures were computed with an earlier or later method.
    pub has_other_method: bool,
    /// Whether each run has a row.
    pub is_done: Vec<bool>,
    /// The number of rows whose values or seeds aren't part of this study.
    pub others: usize,
    /// The first failed runs in the file.
    pub failures: Vec<FailedRun>,
}

/// Reads and aggregates a study's results. Fails if they are not those of this study, or come from
/// several builds of the program.
pub(super) fn read(study: &Study, results: &mut ResultsFile) -> Result<Summary, CliError> {
    let path = results.path().to_owned();
    let reader = RowReader::new(study);
    let mut groups = vec![Group::new(study); study.settings.len()];
    let mut first_row = None;
    let mut is_contradicted = false;
    let mut has_other_method = false;
    let mut is_done = vec![false; study.len()];
    let mut others = 0;
    let mut failures = Vec::new();

    results.read(|row| {
        if study.version(row).is_empty() {
            return Err(not_a_run(&path, row));
        }
        let first = first_row.get_or_insert_with(|| row.to_vec());
        check_same_build(study, first, row).map_err(|reason| foreign_file(&path, &reason))?;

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
        is_contradicted |= study.is_contradicted(run, row);

        if has_failed(study, row) && failures.len() < MAX_FAILURES {
            failures.push(FailedRun::from_row(study, run, row));
        }
        has_other_method |= reader.method(row)?.is_some_and(|method| method != METHOD);

        let group = &mut groups[study.setting(run)];
        group.count_verdict(study, row);
        group.add(study, study.seed_position(run), &reader.readings(row)?);
        Ok(true)
    })?;

    let origin = match first_row.map_or(Origin::ThisCode, |row| Origin::of_row(study, &row)) {
        Origin::ThisCode if is_contradicted => Origin::OtherBehavior,
        origin => origin,
    };
    Ok(Summary { groups, origin, has_other_method, is_done, others, failures })
}

/// Checks that the same build of the program wrote two rows, because another one may simulate or
/// measure differently.
fn check_same_build(study: &Study, first: &[String], row: &[String]) -> Result<(), String> {
    let [earlier, version] = [first, row].map(|row| study.version(row));
    if earlier != version {
        return Err(format!(
            "it has results of the versions {earlier} and {version} of the program"
        ));
    }
    if study.build(first) != study.build(row) {
        return Err(format!(
            "it has results of several builds of version {version} of the program, as its column \
             `build` shows"
        ));
    }
    Ok(())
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

/// Formats a table with a row of means for each setting. `±` is half of the 95 % confidence
/// interval. Figures are left out until it fits into `width`, first those that are settled and the
/// same in all rows, and then the least important.
pub(super) fn table(study: &Study, groups: &[Group], width: usize) -> String {
    let shown = |name: &str| {
        study
            .figures
            .iter()
            .position(|figure| figure == name)
            .filter(|figure| Group::have_cases(groups, *figure))
    };
    let values = study.figures.iter().map(String::as_str).filter(|name| is_protocol_mean(name));
    let main: Vec<_> = MAIN.iter().filter_map(|figure| figure.column()).collect();
    let mut figures: Vec<_> =
        values.chain(main.iter().map(String::as_str)).filter_map(shown).collect();
    loop {
        let table = table_of(study, groups, &figures);
        if figures.len() <= 1 || table.lines().all(|line| line.width() <= width) {
            return table;
        }
        let constant = figures.iter().rposition(|figure| Group::agree(groups, *figure));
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
            figures.iter().map(|figure| describe(&study.figures[*figure], &group.figures[*figure]));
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

    /// Builds the groups of a study from made-up figures, each with a value for every setting and
    /// seed.
    pub(in crate::study) fn groups(study: &Study, figures: &[(&str, Vec<Vec<f64>>)]) -> Vec<Group> {
        let exact = |values: &Vec<f64>| values.iter().copied().map(Reading::Exact).collect();
        let readings: Vec<_> = figures
            .iter()
            .map(|(column, settings)| (*column, settings.iter().map(exact).collect()))
            .collect();
        groups_of_readings(study, &readings)
    }

    /// Builds the groups of a study whose runs have passed, from a reading of each figure for every
    /// setting and seed.
    pub(in crate::study) fn groups_of_readings(
        study: &Study,
        figures: &[(&str, Vec<Vec<Reading>>)],
    ) -> Vec<Group> {
        let mut groups = vec![Group::new(study); study.settings.len()];
        for (setting, group) in groups.iter_mut().enumerate() {
            for seed in 0..figures[0].1[setting].len() {
                let mut run = vec![Reading::Unknown; study.figures.len()];
                for (column, readings) in figures {
                    run[study.figures.iter().position(|name| name == column).unwrap()] =
                        readings[setting][seed];
                }
                group.add(study, seed, &run);
                group.met += 1;
            }
        }
        groups
    }
}
