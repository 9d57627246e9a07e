//! The results of a study for each setting: as a table, and for the page with curves.

use super::design::{CRASHED, Study, THIS_VERSION};
use super::figure_style::{MAIN, mean, title};
use super::results::{Results, foreign_file};
use crate::error::CliError;
use crate::output::align;
use rumormill_scenario::measure::Sample;
use rumormill_scenario::state::model::Verdict;

/// Longest table, in rows.
const MAX_ROWS: usize = 100;

/// Failed runs that the page lists.
const MAX_FAILURES: usize = 100;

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

/// Reads the results. Fails if they are not those of this study, or come from several versions of the program.
pub(super) fn read(study: &Study, results: &mut Results) -> Result<Summary, CliError> {
    let empty = Group { figures: vec![Sample::default(); study.figures.len()], ..Group::default() };
    let mut groups = vec![empty; study.settings.len()];
    let (mut version, mut is_done, mut others) = (None, vec![false; study.len()], 0);
    let position = |name: &String| study.columns.iter().position(|column| column == name);
    let positions: Vec<_> = study.figures.iter().map(position).collect();
    let mut failures = Vec::new();
    let path = results.path().to_owned();
    results.read(|row| {
        let (first, this) = (version.get_or_insert_with(|| study.version(row).to_owned()), study.version(row));
        if first != this {
            return Err(foreign_file(&path, &format!("it has results of the versions {first} and {this} of the program")));
        }
        let Some(run) = study.find(row).map_err(|difference| foreign_file(&path, &difference))? else {
            others += 1;
            return Ok(true);
        };
        // Joined files may have a run twice.
        if std::mem::replace(&mut is_done[run], true) {
            return Ok(false);
        }
        let group = &mut groups[study.setting(run)];
        group.runs += 1;
        let verdict = study.cell(row, "verdict");
        group.met += u64::from(verdict == Verdict::Met.into_str());
        group.missed += u64::from(verdict == Verdict::Missed.into_str());
        group.crashed += u64::from(verdict == CRASHED);
        // A spreadsheet saves it in capitals.
        group.unchecked += u64::from(study.cell(row, "nothing_checked").eq_ignore_ascii_case("true"));
        if [Verdict::Missed.into_str(), CRASHED].contains(&verdict) && failures.len() < MAX_FAILURES {
            // Earlier versions only named the failures of protocols.
            let failure = Some(study.cell(row, "failure")).filter(|failure| !failure.is_empty()).unwrap_or(verdict);
            failures.push(FailedRun { run, failure: failure.to_owned(), drawn: study.cell(row, "drawn").to_owned() });
        }
        for (sample, position) in group.figures.iter_mut().zip(&positions) {
            // A figure that a run does not have is an empty cell.
            let Some(position) = position.filter(|position| !row[*position].is_empty()) else { continue };
            let invalid = |_| {
                CliError::Usage(format!(
                    "--out: {:?} in the column {} is not a number. Remove this row: its run is repeated",
                    row[position], study.columns[position]
                ))
            };
            sample.add(row[position].parse().map_err(invalid)?);
        }
        Ok(true)
    })?;
    Ok(Summary { groups, version: version.unwrap_or_else(|| THIS_VERSION.to_owned()), is_done, others, failures })
}

/// A row for each setting with its means. `±` is half of the 95 % confidence interval.
pub(super) fn table(study: &Study, groups: &[Group]) -> String {
    let is_measured = |figure: usize| groups.iter().any(|group| group.figures[figure].count > 0);
    let shown = |name: &str| study.figures.iter().position(|figure| figure == name).filter(|figure| is_measured(*figure));
    let values = study.figures.iter().map(String::as_str).filter(|name| name.starts_with("values_") && name.ends_with("_mean"));
    let figures: Vec<_> = values.chain(MAIN.iter().map(|(name, _)| *name)).filter_map(shown).collect();
    let keys = study.vary.iter().map(|vary| vary.key.clone());
    let names = ["Runs", "Met"].map(str::to_owned).into_iter().chain(figures.iter().map(|figure| title(&study.figures[*figure])));
    let mut rows = vec![keys.chain(names).collect::<Vec<_>>()];
    for (setting, group) in study.settings.iter().zip(groups).filter(|(_, group)| group.runs > 0).take(MAX_ROWS) {
        let counts = [group.runs, group.met].map(|count| count.to_string());
        let means = figures.iter().map(|figure| mean(&study.figures[*figure], &group.figures[*figure]));
        rows.push(setting.values.iter().cloned().chain(counts).chain(means).collect());
    }
    let varied = study.vary.len();
    let table = align(&rows, |column| column >= varied);
    let others = groups.iter().filter(|group| group.runs > 0).count().saturating_sub(MAX_ROWS);
    if others > 0 { format!("{table}and {others} more settings\n") } else { table }
}
