//! Reads the figures of a run from its row in a sweep's results.

use super::design::{CRASHED, FAILURE_RATE, LOWER_BOUNDS, Study};
use super::estimate::Reading;
use crate::error::CliError;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::report::ProtocolFigures;
use rumormill_scenario::state::model::Verdict;
use std::collections::{BTreeMap, HashMap};

pub(super) struct RowReader<'a> {
    study: &'a Study,
    /// The position of each CSV column by its name.
    positions: HashMap<&'a str, usize>,
    /// The catalogue's figure in each column that has one, and the reverse.
    figures: HashMap<&'a str, Figure>,
    columns: BTreeMap<Figure, &'a str>,
}

impl<'a> RowReader<'a> {
    pub(super) fn new(study: &'a Study) -> Self {
        let columns = || study.columns.iter().map(String::as_str);
        let figures: HashMap<_, _> =
            columns().filter_map(|column| Some((column, Figure::of_column(column)?))).collect();
        Self {
            study,
            positions: columns().zip(0..).collect(),
            columns: figures.iter().map(|(column, figure)| (*figure, *column)).collect(),
            figures,
        }
    }

    /// Returns the revision of the method that computed a row's figures, or `None` if its run
    /// crashed, and so has none.
    pub(super) fn method(&self, row: &[String]) -> Result<Option<u32>, CliError> {
        if self.cell(row, "verdict") == CRASHED {
            return Ok(None);
        }
        Ok(Some(self.number(row, "method")?.map_or(0, |method| method as u32)))
    }

    /// Returns a row's reading of each of the study's figures.
    pub(super) fn readings(&self, row: &[String]) -> Result<Vec<Reading>, CliError> {
        let method = self.method(row)?;
        let mut readings = Vec::with_capacity(self.study.figures.len());
        for column in &self.study.figures {
            readings.push(match method {
                _ if column == FAILURE_RATE => self.failure(row)?,
                Some(method) => self.reading(row, column, method)?,
                None => Reading::Unknown,
            });
        }
        Ok(readings)
    }

    fn failure(&self, row: &[String]) -> Result<Reading, CliError> {
        match self.cell(row, "verdict") {
            _ if has_failed(self.study, row) => Ok(Reading::Exact(1.0)),
            verdict if verdict == Verdict::Met.into_str() => Ok(Reading::Exact(0.0)),
            verdict if verdict == Verdict::Pending.into_str() => Ok(Reading::Unknown),
            verdict => Err(wrong_cell("verdict", verdict, "a verdict")),
        }
    }

    fn reading(&self, row: &[String], column: &str, method: u32) -> Result<Reading, CliError> {
        let value = self.number(row, column)?;
        // The counts of events and the values of protocols aren't in the catalogue.
        let Some(&figure) = self.figures.get(column) else { return Ok(Reading::total(value)) };

        // A cell that isn't a number is reported when its own column is read.
        let other = |figure| self.number(row, self.columns.get(&figure)?).ok()?;
        let is_meaningless = match figure {
            Figure::Duplicates if other(Figure::ProtocolMessages).is_some() => {
                let reported = other(Figure::ProtocolDuplicates);
                value.is_some_and(|count| ProtocolFigures::hides_duplicates(count, reported))
            }
            // Releases up to 0.1.7 wrote 0 for a run without fees or without adversaries.
            Figure::HighFeeWait | Figure::LowFeeWait | Figure::FirstBan => {
                method == 0 && value == Some(0.0)
            }
            _ => false,
        };

        let value = value.filter(|_| !is_meaningless);
        let lookup = |wanted| if wanted == figure { value } else { other(wanted) };
        let is_lower_bound = self.cell(row, LOWER_BOUNDS).split("; ").any(|name| name == column);
        Ok(Reading::of(figure, lookup, is_lower_bound, method))
    }

    /// Parses the number in a column, which is `None` if the cell is empty or the file lacks it.
    fn number(&self, row: &[String], column: &str) -> Result<Option<f64>, CliError> {
        match self.cell(row, column) {
            "" => Ok(None),
            cell => match cell.parse::<f64>() {
                Ok(number) if number.is_finite() => Ok(Some(number)),
                _ => Err(wrong_cell(column, cell, "a number")),
            },
        }
    }

    fn cell<'r>(&self, row: &'r [String], column: &str) -> &'r str {
        self.positions.get(column).map_or("", |position| content(&row[*position]))
    }
}

/// Returns whether the run in a CSV row failed or crashed.
pub(super) fn has_failed(study: &Study, row: &[String]) -> bool {
    [Verdict::Missed.into_str(), CRASHED].contains(&study.cell(row, "verdict"))
}

/// Returns the content of a CSV cell. `NA` counts as empty, because R saves empty cells that way.
pub(super) fn content(cell: &str) -> &str {
    if cell == "NA" { "" } else { cell }
}

fn wrong_cell(column: &str, cell: &str, expected: &str) -> CliError {
    CliError::Usage(format!(
        "--out: {cell:?} in the column {column} is not {expected}. Remove this row: its run is \
         repeated"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a figure from a row with these cells. Its run has passed, unless they say otherwise.
    fn read(figure: &str, cells: &[(&str, &str)]) -> Result<Reading, CliError> {
        let study = Study::new("double-spend", &[], &[], None).unwrap();
        let reader = RowReader::new(&study);
        let mut row = vec![String::new(); study.columns.len()];
        for (column, cell) in [("verdict", "met"), ("method", "1")].iter().chain(cells) {
            row[reader.positions[column]] = (*cell).to_owned();
        }

        let position = study.figures.iter().position(|name| name == figure).unwrap();
        Ok(reader.readings(&row)?[position])
    }

    #[test]
    fn cell_that_r_has_saved_as_missing_is_no_mistake() {
        assert_eq!(read("stale", &[("stale", "NA")]).unwrap(), Reading::Unknown);
    }

    #[test]
    fn cell_that_no_run_can_have_is_refused() {
        for (column, cell) in
            [("stale", "NB"), ("stale_rate", "inf"), ("stale_rate", "NaN"), ("verdict", "")]
        {
            let error = read("stale", &[(column, cell)]).unwrap_err().to_string();
            assert!(error.contains(&format!("{cell:?} in the column {column} is not")), "{error}");
        }
    }

    #[test]
    fn zero_that_an_earlier_release_wrote_for_a_missing_figure_is_no_value() {
        let cells = [
            ("method", ""),
            ("double_spend_attempts", "0"),
            ("double_spend_successes", "0"),
            ("double_spend_rate", "0"),
            ("bans_first_us", "0"),
        ];
        for figure in ["double_spend_rate", "bans_first_us"] {
            assert_eq!(read(figure, &cells).unwrap(), Reading::Unknown, "{figure}");
        }
    }

    #[test]
    fn time_comes_with_what_it_covers() {
        let cells = [
            ("blocks_p95_us", "9"),
            ("blocks_p95_share", "0.05"),
            ("lower_bounds", "blocks_all_us; blocks_p95_us"),
        ];
        assert_eq!(
            read("blocks_p95_us", &cells).unwrap(),
            Reading::Time { value: 9.0, completed: Some(0.05), is_lower_bound: true }
        );
    }

    #[test]
    fn pending_run_is_neither_a_failure_nor_a_pass() {
        assert_eq!(read(FAILURE_RATE, &[("verdict", "pending")]).unwrap(), Reading::Unknown);
    }

    #[test]
    fn crashed_run_leaves_its_figures_unknown() {
        assert_eq!(read("stale_rate", &[("verdict", "crashed")]).unwrap(), Reading::Unknown);
    }
}
