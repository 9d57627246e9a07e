//! The results of a study for each setting: as a table, and for the page with curves.

use super::design::{CRASHED, FAILURE_RATE, Study, THIS_VERSION};
use super::figure_style::{MAIN, is_protocol_mean, mean, title};
use super::results::{Results, foreign_file};
use crate::error::CliError;
use crate::output::align;
use rumormill_scenario::measure::Sample;
use rumormill_scenario::report::ProtocolFigures;
use rumormill_scenario::state::model::Verdict;

/// Longest table, in rows.
const MAX_ROWS: usize = 100;

/// Failed runs that the page lists.
const MAX_FAILURES: usize = 100;

/// Runs whose single figures stay in memory, at about a kilobyte each. A larger study is tested
/// with its first seeds.
const MAX_KEPT_RUNS: usize = 100_000;

/// A run whose row says that it has failed.
pub(super) struct FailedRun {
    pub run: usize,
    pub failure: String,
    pub drawn: String,
}

/// The runs of a setting.
#[derive(Clone, Default)]
pub(super) struct Group {
    pub runs: u64,
    /// Runs with this verdict.
    pub met: u64,
    pub missed: u64,
    pub crashed: u64,
    /// Runs that are met, although nothing was checked.
    pub unchecked: u64,
    /// One for each of [`Study::figures`].
    pub figures: Vec<Sample>,
    /// The figures of each run, by the position of its seed. Empty for a run without a row, and NaN
    /// for a figure that it lacks.
    by_seed: Vec<Vec<f64>>,
}

impl Group {
    fn new(study: &Study) -> Self {
        Self { figures: vec![Sample::default(); study.figures.len()], ..Self::default() }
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

    /// A figure here and in another group, for each seed with which both have it.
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

    /// Whether the groups that have a figure differ in its mean by more than the order of their
    /// rows explains.
    pub(super) fn differ(groups: &[Self], figure: usize) -> bool {
        const ROUNDING: f64 = 1e-12;
        let mut samples =
            groups.iter().map(|group| &group.figures[figure]).filter(|sample| sample.count > 0);
        let Some(first) = samples.next() else { return false };
        samples.any(|sample| (sample.mean - first.mean).abs() > first.mean.abs() * ROUNDING)
    }
}

/// What the results have of a study.
pub(super) struct Summary {
    /// One for each setting.
    pub groups: Vec<Group>,
    /// The version of the program that wrote all rows.
    pub version: String,
    /// Whether each run has a row.
    pub is_done: Vec<bool>,
    /// The number of rows with other values or seeds.
    pub others: usize,
    /// The first ones in the file.
    pub failures: Vec<FailedRun>,
}

/// Reads the results. Fails if they are not those of this study, or come from several versions of
/// the program.
pub(super) fn read(study: &Study, results: &mut Results) -> Result<Summary, CliError> {
    let mut groups = vec![Group::new(study); study.settings.len()];
    let (mut version, mut is_done, mut others) = (None, vec![false; study.len()], 0);
    let position = |name: &String| study.columns.iter().position(|column| column == name);
    let positions: Vec<_> = study.figures.iter().map(position).collect();
    let mut failures = Vec::new();
    let path = results.path().to_owned();
    results.read(|row| {
        if study.version(row).is_empty() {
            let label = row.iter().find(|cell| !cell.is_empty()).map_or("", String::as_str);
            return Err(CliError::Usage(format!(
                "--out {}: the row with {label:?} is not a run. Remove it",
                path.display()
            )));
        }
        let (first, this) =
            (version.get_or_insert_with(|| study.version(row).to_owned()), study.version(row));
        if first != this {
            return Err(foreign_file(
                &path,
                &format!("it has results of the versions {first} and {this} of the program"),
            ));
        }
        let Some(run) = study.find(row).map_err(|difference| foreign_file(&path, &difference))?
        else {
            others += 1;
            return Ok(true);
        };
        // Joined files may have a run twice.
        if std::mem::replace(&mut is_done[run], true) {
            return Ok(false);
        }
        let group = &mut groups[study.setting(run)];
        let verdict = study.cell(row, "verdict");
        group.met += u64::from(verdict == Verdict::Met.into_str());
        group.missed += u64::from(verdict == Verdict::Missed.into_str());
        group.crashed += u64::from(verdict == CRASHED);
        // A spreadsheet saves it in capitals.
        group.unchecked +=
            u64::from(study.cell(row, "nothing_checked").eq_ignore_ascii_case("true"));
        let has_failed = [Verdict::Missed.into_str(), CRASHED].contains(&verdict);
        if has_failed && failures.len() < MAX_FAILURES {
            // Earlier versions only named the failures of protocols.
            let failure = Some(content(study.cell(row, "failure")))
                .filter(|failure| !failure.is_empty())
                .unwrap_or(verdict);
            failures.push(FailedRun {
                run,
                failure: failure.to_owned(),
                drawn: content(study.cell(row, "drawn")).to_owned(),
            });
        }

        let mut values = Vec::with_capacity(positions.len());
        for (name, position) in study.figures.iter().zip(&positions) {
            values.push(match position {
                Some(_) if name == "duplicates" && hides_duplicates(study, row) => f64::NAN,
                Some(position) => read_figure(name, &row[*position])?,
                None if name == FAILURE_RATE => f64::from(has_failed),
                None => f64::NAN,
            });
        }
        group.add(study, study.seed_position(run), values);
        Ok(true)
    })?;
    Ok(Summary {
        groups,
        version: version.unwrap_or_else(|| THIS_VERSION.to_owned()),
        is_done,
        others,
        failures,
    })
}

/// Whether the run of a row has a protocol that [hides its
/// duplicates](ProtocolFigures::hides_duplicates).
fn hides_duplicates(study: &Study, row: &[String]) -> bool {
    if content(study.cell(row, "protocol_messages")).is_empty() {
        return false;
    }

    let mut protocol = ProtocolFigures::default();
    protocol.duplicates =
        study.cell(row, "protocol_duplicates").parse::<f64>().ok().map(|count| count as u64);
    study.cell(row, "duplicates").parse().is_ok_and(|count| protocol.hides_duplicates(count))
}

/// R saves an empty cell as `NA`.
fn content(cell: &str) -> &str {
    if cell == "NA" { "" } else { cell }
}

/// The number in a cell. That of a figure which the run does not have is empty, and gives NaN.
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

/// A row for each setting with its means. `±` is half of the 95 % confidence interval. Figures are
/// left out until it fits into `width`, first those that are the same in all rows, and then the
/// least important.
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
        if figures.len() <= 1 || table.lines().all(|line| line.chars().count() <= width) {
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

/// Made-up results for the tests of what shows them.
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

    /// Each figure has a value for each setting and seed.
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
