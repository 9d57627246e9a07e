//! Numbers as spreadsheets save them: with a decimal comma, or with separators between the
//! thousands.
//!
//! `50,050` can mean 50.05 or 50050. Its column decides if only one of them fits there, and
//! otherwise the file's other numbers do.

use std::borrow::Cow;

/// The thousands separators that are recognized besides the point and the comma.
const GROUPING: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

/// The names of the CSV columns that hold text, whose cells are never converted as numbers.
const TEXTS: [&str; 9] = [
    "version",
    "preset_hash",
    "preset",
    "title",
    "set",
    "trace_hash",
    "standing",
    "failure",
    "drawn",
];

/// The type of the values in a CSV column, which helps to resolve ambiguous numbers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Text,
    Whole,
    /// A fraction from 0 to 1.
    Share,
    Any,
}

impl Kind {
    fn of(name: &str, is_varied: bool) -> Self {
        if is_varied || name.starts_with("values_") {
            Self::Any
        } else if TEXTS.contains(&name) {
            Self::Text
        } else if name.ends_with("_rate") || name.ends_with("_share") {
            Self::Share
        } else {
            Self::Whole
        }
    }

    fn fits(self, number: &str) -> bool {
        let number: f64 = number.parse().unwrap_or(f64::NAN);
        match self {
            Self::Whole => number.fract() == 0.0,
            Self::Share => number <= 1.0,
            Self::Text | Self::Any => true,
        }
    }
}

/// The possible interpretations of a CSV cell as a number, each normalized to this program's
/// format.
enum Reading {
    /// A text, a plain integer, or anything else that needs no conversion.
    Unchanged,
    /// A number with a decimal point, in which any commas separate thousands.
    Point(String),
    /// A number with a decimal comma, in which any points separate thousands.
    Comma(String),
    /// A number that is valid with either decimal mark, such as `50,050`.
    Either { point: String, comma: String },
}

impl Reading {
    fn of(cell: &str, kind: Kind) -> Self {
        if kind == Kind::Text || cell.bytes().all(|byte| byte.is_ascii_digit()) {
            return Self::Unchanged;
        }
        match (plain(cell, '.', ','), plain(cell, ',', '.')) {
            (None, None) => Self::Unchanged,
            (Some(point), None) => Self::Point(point),
            (None, Some(comma)) => Self::Comma(comma),
            (Some(point), Some(comma)) => match (kind.fits(&point), kind.fits(&comma)) {
                (true, false) => Self::Point(point),
                (false, true) => Self::Comma(comma),
                _ => Self::Either { point, comma },
            },
        }
    }
}

/// Normalizes a cell to a plain number, if it is one with this decimal mark and this thousands
/// separator.
fn plain(cell: &str, mark: char, separator: char) -> Option<String> {
    let (whole, fraction) = cell.split_once(mark).unwrap_or((cell, ""));
    let groups: Vec<_> = whole.split(|c| c == separator || GROUPING.contains(&c)).collect();
    let (first, others) = groups.split_first()?;
    let first = first.trim_start_matches('-');
    let is_grouped = (1..=3).contains(&first.len())
        && !first.starts_with('0')
        && others
            .iter()
            .all(|group| group.len() == 3 && group.bytes().all(|byte| byte.is_ascii_digit()));
    if !others.is_empty() && !is_grouped {
        return None;
    }

    let mut number = groups.concat();
    if cell.contains(mark) {
        number = format!("{number}.{fraction}");
    }
    number.parse::<f64>().is_ok().then_some(number)
}

/// The number format of one CSV file, as inferred from its rows.
pub(super) struct NumberFormat<'a> {
    columns: &'a [String],
    kinds: Vec<Kind>,
    has_decimal_points: bool,
    has_decimal_commas: bool,
    /// Whether some number is formatted differently from how this program writes it.
    pub is_foreign: bool,
}

impl<'a> NumberFormat<'a> {
    pub(super) fn new(columns: &'a [String]) -> Self {
        let varied = columns.iter().take_while(|name| *name != "version").count();
        let kinds = columns
            .iter()
            .enumerate()
            .map(|(index, name)| Kind::of(name, index < varied))
            .collect();
        Self {
            columns,
            kinds,
            has_decimal_points: false,
            has_decimal_commas: false,
            is_foreign: false,
        }
    }

    /// Learns the file's decimal mark from a row. Call it for every row before [`Self::read`].
    pub(super) fn learn(&mut self, row: &[String]) {
        for (cell, kind) in row.iter().zip(&self.kinds) {
            match Reading::of(cell, *kind) {
                Reading::Unchanged => {}
                Reading::Point(number) => {
                    self.has_decimal_points = true;
                    self.is_foreign |= number != *cell;
                }
                Reading::Comma(_) => {
                    self.has_decimal_commas = true;
                    self.is_foreign = true;
                }
                Reading::Either { point, comma } => {
                    // In a column of whole numbers, even `1.000` isn't this program's format.
                    let is_own_format = point == *cell && (*kind != Kind::Whole || comma == *cell);
                    self.is_foreign |= !is_own_format;
                }
            }
        }
    }

    /// Converts a CSV cell to this program's number format. Fails if the cell is ambiguous between
    /// two numbers.
    pub(super) fn read<'c>(&self, column: usize, cell: &'c str) -> Result<Cow<'c, str>, String> {
        let kind = self.kinds[column];
        let number = match Reading::of(cell, kind) {
            Reading::Unchanged => return Ok(cell.into()),
            Reading::Point(number) | Reading::Comma(number) => number,
            Reading::Either { point, comma } => self.disambiguate(column, cell, point, comma)?,
        };

        // Drop a zero fraction from a whole number, because a seed has to parse as an integer.
        if kind == Kind::Whole
            && let Some((whole, fraction)) = number.split_once('.')
            && fraction.bytes().all(|digit| digit == b'0')
        {
            return Ok(whole.to_owned().into());
        }
        Ok(number.into())
    }

    /// Decides whether an ambiguous CSV cell has a decimal point or a decimal comma, judging by the
    /// file's other numbers. `point` and `comma` are the two interpretations.
    fn disambiguate(
        &self,
        column: usize,
        cell: &str,
        point: String,
        comma: String,
    ) -> Result<String, String> {
        if point == comma {
            return Ok(point);
        }

        // This program writes fractions with a point, but none in a column of whole numbers.
        let is_own_format = point == cell && self.kinds[column] != Kind::Whole;
        match (self.has_decimal_points, self.has_decimal_commas) {
            (true, false) => Ok(point),
            (false, true) => Ok(comma),
            (false, false) if is_own_format => Ok(point),
            _ => Err(format!(
                "{cell:?} in the column {} can mean {point} or {comma}. Save the file with decimal \
                 points, and without separators between the thousands",
                self.columns[column]
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The cells of a row, with `|` between them.
    fn read(row: &str) -> Result<String, String> {
        let columns =
            ["version", "title", "blocks_p95_us", "stale_rate", "values_x_mean"].map(str::to_owned);
        let row: Vec<_> = format!("0.1.4|{row}").split('|').map(str::to_owned).collect();
        let mut numbers = NumberFormat::new(&columns);
        numbers.learn(&row);
        let cells: Result<Vec<_>, _> =
            row.iter().enumerate().map(|(column, cell)| numbers.read(column, cell)).collect();
        Ok(cells?[1..].join("|"))
    }

    #[test]
    fn column_or_other_numbers_decide_what_a_separator_means() {
        for (saved, expected) in [
            ("1,5|50,050||", "1,5|50050||"),
            ("|50.050||", "|50050||"),
            ("|1\u{a0}250\u{a0}050||-1'234.5", "|1250050||-1234.5"),
            ("|50,050||1,234", "|50050||1234"),
            ("|50.050||1,234", "|50050||1.234"),
            ("|6,000|0,040|1.234", "|6|0.040|1234"),
            ("|6,000|0.04|1.234", "|6000|0.04|1.234"),
            ("||1,000|1.234,5", "||1.000|1234.5"),
            ("|6||1.234", "|6||1.234"),
        ] {
            assert_eq!(read(saved).as_deref(), Ok(expected), "{saved}");
        }
    }

    #[test]
    fn number_with_two_meanings_is_refused() {
        for saved in ["|6,000||", "|6.000||", "|||1,234", "|50,050|0,04|1,234"] {
            let error = read(saved).unwrap_err();
            assert!(
                error.contains("can mean") && error.contains("in the column"),
                "{saved}: {error}"
            );
        }
    }
}
