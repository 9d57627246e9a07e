//! Numbers as spreadsheets save them, with a decimal point or a decimal comma.
//!
//! A file has one decimal mark. Thousands separators are refused, because `50,050` can mean 50.05
//! or 50050.

use super::figure_style::is_share;
use std::borrow::Cow;

/// The characters with which spreadsheets separate thousands.
const SEPARATORS: [char; 7] = ['.', ',', ' ', '\u{a0}', '\u{202f}', '\'', '’'];

/// The names of the CSV columns that hold text, whose cells are never converted as numbers.
const TEXTS: [&str; 11] = [
    "version",
    "build",
    "preset_hash",
    "preset",
    "title",
    "set",
    "trace_hash",
    "standing",
    "failure",
    "drawn",
    "lower_bounds",
];

/// The type of the values in a CSV column.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Text,
    Whole,
    /// Fractions, or the values of a varied key, which can also be texts.
    Any,
}

impl Kind {
    fn of(name: &str, is_varied: bool) -> Self {
        if is_varied || name.starts_with("values_") || is_share(name) {
            Self::Any
        } else if TEXTS.contains(&name) {
            Self::Text
        } else {
            Self::Whole
        }
    }
}

#[derive(Clone, Copy)]
enum DecimalMark {
    Point,
    Comma,
}

impl DecimalMark {
    fn other(self) -> Self {
        match self {
            Self::Point => Self::Comma,
            Self::Comma => Self::Point,
        }
    }

    /// Returns a cell with a decimal point, if it is a number with this mark or without any.
    fn read(self, cell: &str) -> Option<Cow<'_, str>> {
        let number = match self {
            Self::Point => Cow::Borrowed(cell),
            Self::Comma if cell.contains('.') => return None,
            Self::Comma => Cow::Owned(cell.replace(',', ".")),
        };
        number.parse::<f64>().is_ok().then_some(number)
    }
}

/// Returns whether a cell could be a number with a thousands separator, as `1.250` and `1 250` are.
fn may_have_thousands(cell: &str) -> bool {
    let groups: Vec<_> = cell.trim_start_matches('-').split(SEPARATORS).collect();
    let [first, second, ..] = groups[..] else { return false };

    let is_numeric = groups.iter().all(|group| group.bytes().all(|byte| byte.is_ascii_digit()));
    is_numeric && (1..=3).contains(&first.len()) && !first.starts_with('0') && second.len() == 3
}

/// Converts a cell to this program's number format, or says what keeps it from being a number with
/// this decimal mark. A text stays as it is.
fn convert(cell: &str, kind: Kind, mark: DecimalMark) -> Result<Cow<'_, str>, &'static str> {
    if kind == Kind::Text || cell.bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok(cell.into());
    }

    // Among whole numbers, even the file's decimal mark is more likely to separate thousands.
    let number = mark.read(cell);
    if (number.is_none() || kind == Kind::Whole) && may_have_thousands(cell) {
        return Err("may have a thousands separator");
    }

    let Some(number) = number else {
        return match mark.other().read(cell) {
            Some(_) => Err("has a different decimal mark from the rest of the file"),
            None => Ok(cell.into()),
        };
    };

    // Drop a zero fraction from a whole number, because a seed has to parse as an integer.
    if kind == Kind::Whole
        && let Some((whole, fraction)) = number.split_once('.')
        && fraction.bytes().all(|digit| digit == b'0')
    {
        return Ok(whole.to_owned().into());
    }
    Ok(number)
}

/// The number format of one CSV file.
pub(super) struct NumberFormat<'a> {
    columns: &'a [String],
    kinds: Vec<Kind>,
    /// The file's decimal mark: a point, unless some number has a comma that can only be one.
    mark: DecimalMark,
    /// Whether some number is one that this program can't have written.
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
        Self { columns, kinds, mark: DecimalMark::Point, is_foreign: false }
    }

    /// Learns the file's decimal mark from a row. Call it for every row before [`Self::read`].
    pub(super) fn learn(&mut self, row: &[String]) {
        for (cell, kind) in row.iter().zip(&self.kinds) {
            if convert(cell, *kind, DecimalMark::Point).is_ok() {
                continue;
            }
            self.is_foreign = true;
            if !may_have_thousands(cell) {
                self.mark = DecimalMark::Comma;
            }
        }
    }

    /// Converts a CSV cell to this program's number format. Fails if the cell is ambiguous.
    pub(super) fn read<'c>(&self, column: usize, cell: &'c str) -> Result<Cow<'c, str>, String> {
        convert(cell, self.kinds[column], self.mark).map_err(|cause| {
            format!(
                "{cell:?} in the column {} {cause}. Save the file with decimal points, and without \
                 separators between the thousands",
                self.columns[column]
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLUMNS: [&str; 6] =
        ["params.x", "version", "title", "blocks_p95_us", "stale_rate", "values_x_mean"];

    /// Converts a file of one row, which has `|` between its cells.
    fn read(row: &str) -> Result<String, String> {
        let columns = COLUMNS.map(str::to_owned);
        let row: Vec<_> = row.split('|').map(str::to_owned).collect();
        let mut numbers = NumberFormat::new(&columns);
        numbers.learn(&row);
        let cells: Result<Vec<_>, _> =
            row.iter().enumerate().map(|(column, cell)| numbers.read(column, cell)).collect();
        Ok(cells?.join("|"))
    }

    #[test]
    fn own_numbers_and_texts_stay_as_they_are() {
        for row in ["1.250|0.1.7|1,5|50050|0.125|-1.234", "1.2.3||1,000|6|1e-5|", "1.250 s|||NA||"]
        {
            assert_eq!(read(row).as_deref(), Ok(row));
        }
    }

    #[test]
    fn file_has_decimal_points_or_decimal_commas() {
        for (saved, expected) in [
            ("0,5||1,5|6,00|0,040|1,234", "0.5||1,5|6|0.040|1.234"),
            ("|||||-1234,5", "|||||-1234.5"),
            ("|||6.0|1.000|", "|||6|1.000|"),
        ] {
            assert_eq!(read(saved).as_deref(), Ok(expected), "{saved}");
        }
    }

    #[test]
    fn ambiguous_number_is_refused_by_name() {
        let thousands = "may have a thousands separator";
        for (saved, cell, column, cause) in [
            ("|||50,050|0.04|", "50,050", "blocks_p95_us", thousands),
            ("|||50,050|0,04|", "50,050", "blocks_p95_us", thousands),
            ("|||50.050||", "50.050", "blocks_p95_us", thousands),
            ("|||1 250 050||", "1 250 050", "blocks_p95_us", thousands),
            ("1,000|||||", "1,000", "params.x", thousands),
            ("|||||-1'234.5", "-1'234.5", "values_x_mean", thousands),
            ("||||0,04|1.234", "1.234", "values_x_mean", thousands),
            ("||||0,04|1.234,5", "1.234,5", "values_x_mean", thousands),
            ("||||0.04|1,5", "0.04", "stale_rate", "has a different decimal mark"),
        ] {
            let error = read(saved).unwrap_err();
            let expected = format!("{cell:?} in the column {column} {cause}");
            assert!(error.starts_with(&expected), "{saved}: {error}");
        }
    }
}
