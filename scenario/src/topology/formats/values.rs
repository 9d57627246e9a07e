//! What network files add to the parser of units: units in any case, default units, and numbers as
//! spreadsheets write them.

use crate::values::decimal::Decimal;
use crate::values::parse::{share_unit, size_unit, time_unit};

/// The kind of quantity that a number in a network file measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quantity {
    /// A time, whose base unit is nanoseconds.
    Time,
    /// A proportion, whose base unit is parts per million.
    Share,
    /// A bandwidth, whose base unit is bytes per second.
    Bandwidth,
    /// A relative weight such as hash power, without a unit or in one that all nodes share.
    Relative,
}

impl Quantity {
    /// Returns the factor that converts `unit` to the base unit, or `None` if it is not a unit of
    /// this quantity.
    pub(crate) fn factor(self, unit: &str) -> Option<Decimal> {
        match self {
            // Units end at the second: `latency_min` is the lowest latency, and not one in minutes.
            Self::Time => time_unit(&unit.to_lowercase())
                .filter(|nanos| nanos.round() <= Some(1_000_000_000_u64)),
            Self::Share => share_unit(&unit.to_lowercase()),
            Self::Bandwidth => bandwidth_factor(unit),
            Self::Relative => {
                ["%", "percent", "share"].contains(&unit).then_some(self.default_factor())
            }
        }
    }

    /// Returns the factor to the base unit for a unit that is written after a number, where a
    /// prefix alone stands for bits per second, as in `10G`.
    pub(crate) fn value_factor(self, unit: &str) -> Option<Decimal> {
        let is_prefix = self == Self::Bandwidth && matches!(unit, "k" | "K" | "M" | "G" | "T");
        if is_prefix { size_unit(&format!("{unit}bit")) } else { self.factor(unit) }
    }

    /// Returns the name of the unit with this conversion factor, if it is a common one.
    pub(crate) fn unit_name(self, factor: Decimal) -> Option<&'static str> {
        let names: &[_] = match self {
            Self::Time => &["ns", "µs", "ms", "s"],
            Self::Share => &["percent", "fraction"],
            Self::Bandwidth => &[
                "bit/s", "kbit/s", "Mbit/s", "Gbit/s", "B/s", "kB/s", "MB/s", "GB/s", "KiB/s",
                "MiB/s",
            ],
            Self::Relative => &[],
        };
        let name = names.iter().find(|name| {
            self.factor(name).is_some_and(|known| known.to_f64() == factor.to_f64())
        })?;
        Some(if *name == "fraction" { "fractions of 1" } else { name })
    }

    /// Formats a value that is given in the base unit, as milliseconds, a percentage, or Mbit/s or
    /// Gbit/s.
    pub(crate) fn format(self, value: f64) -> String {
        let (number, unit) = match self {
            Self::Time => (value / 1e6, " ms"),
            Self::Share => (value / 1e4, "%"),
            Self::Bandwidth if value >= 125e6 => (value / 125e6, " Gbit/s"),
            Self::Bandwidth => (value / 125e3, " Mbit/s"),
            Self::Relative => (value, ""),
        };
        format!("{}{unit}", (number * 1e6).round() / 1e6)
    }

    /// Returns the conversion factor for numbers without a unit, which are taken as milliseconds,
    /// fractions, or Mbit/s.
    pub(crate) fn default_factor(self) -> Decimal {
        match self {
            Self::Time | Self::Share => Decimal::new(1, 6),
            Self::Bandwidth => Decimal::new(125, 3),
            Self::Relative => Decimal::new(1, 0),
        }
    }
}

/// Returns the bytes per second of a bandwidth unit such as `Mbit/s`, `Mbps`, `MB/s`, `megabit`,
/// `KiB/s`, `bytes_per_second` or `MBs`. A lower-case b is a bit.
fn bandwidth_factor(unit: &str) -> Option<Decimal> {
    let unit = unit.replace(['_', '-', '.', ' '], "");
    let lower = unit.to_ascii_lowercase();
    let rest = ["second", "sec", "s"].into_iter().find_map(|end| lower.strip_suffix(end));
    let rest = rest.map(|rest| {
        ["/", "per", "p"].into_iter().find_map(|end| rest.strip_suffix(end)).unwrap_or(rest)
    });
    let size = &unit[..rest.unwrap_or(&lower).len()];
    // In capital letters, as in a header, the case says nothing, and bits are usual.
    match size.strip_suffix('b').or_else(|| size.strip_suffix('B').filter(|_| unit.ends_with("PS")))
    {
        Some(prefix) => size_unit(&format!("{prefix}bit")),
        None => size_unit(size),
    }
}

/// Returns whether a text is what spreadsheets, R, pandas, NetworkX or igraph write for a missing
/// number.
pub(super) fn is_missing(text: &str) -> bool {
    let words =
        ["", "-", "na", "n/a", "#n/a", "<na>", "nan", "+nan", "-nan", "nat", "null", "none"];
    words.iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Returns whether a text begins with a digit or a decimal point.
pub(super) fn begins_with_number(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_digit() || first == '.')
}

/// Returns whether a text is one of the usual spellings of infinity, such as `inf`.
pub(super) fn is_infinite(text: &str) -> bool {
    ["inf", "+inf", "infinity"].iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Unwraps the number in `np.float64(1.5)`, which NetworkX writes for NumPy values. Other texts are
/// returned unchanged.
pub(super) fn without_numpy(text: &str) -> &str {
    let is_wrapped = text.get(..3).is_some_and(|start| start.eq_ignore_ascii_case("np."));
    text.strip_suffix(')')
        .filter(|_| is_wrapped)
        .and_then(|text| text.split_once('('))
        .map_or(text, |(_, number)| number)
}

/// A number with its sign.
pub(super) struct Signed {
    pub is_negative: bool,
    pub magnitude: Decimal,
}

impl Signed {
    fn parse(text: &str) -> Option<Self> {
        let magnitude = Decimal::parse(text.strip_prefix(['+', '-']).unwrap_or(text))?;
        Some(Self { is_negative: text.starts_with('-') && !magnitude.is_zero(), magnitude })
    }
}

/// A parser for the numbers of one file, which works out whether the file uses a decimal point or a
/// decimal comma.
#[derive(Debug, Default)]
pub(super) struct NumberParser {
    /// The character that separates the cells of the table. Spreadsheets use semicolons where a
    /// comma is the decimal mark.
    pub delimiter: Option<u8>,
    /// The byte offset of the first number that certainly has a decimal comma.
    comma: Option<usize>,
    /// The byte offset of the first number that certainly has a decimal point.
    point: Option<usize>,
    /// The byte offset and text of the first number such as `1,234`, whose comma may be a decimal
    /// mark or a thousands separator.
    unclear_comma: Option<(usize, String)>,
    /// The byte offset and text of the first number such as `1.234`, whose point may be a decimal
    /// mark or a thousands separator.
    unclear_point: Option<(usize, String)>,
}

impl NumberParser {
    /// Parses the number at byte offset `at` of the file, and notes its decimal mark. Returns
    /// `None` if it is not a finite number.
    pub(super) fn parse(&mut self, text: &str, at: usize) -> Option<Signed> {
        let (points, commas) = (text.matches('.').count(), text.matches(',').count());
        // Spaces and apostrophes between the digits of large numbers.
        let is_space = |c: char| matches!(c, ' ' | '\u{a0}' | '\u{202f}' | '\'' | '\u{2019}');
        if commas == 0 && points <= 1 && !text.contains(is_space) {
            if points == 1 {
                note(text, '.', at, &mut self.point, &mut self.unclear_point);
            }
            return Signed::parse(text);
        }
        // The last mark is the decimal one, unless it occurs twice.
        let mark =
            text.rfind(['.', ',']).map(|at| if text.as_bytes()[at] == b',' { ',' } else { '.' });
        let mark = mark.filter(|mark| text.matches(*mark).count() == 1);
        let (whole, decimals) = mark.and_then(|mark| text.split_once(mark)).unwrap_or((text, ""));
        match mark {
            Some(',') if points == 0 => {
                note(text, ',', at, &mut self.comma, &mut self.unclear_comma)
            }
            Some(',') => drop(self.comma.get_or_insert(at)),
            Some(_) => drop(self.point.get_or_insert(at)),
            // A mark that occurs twice separates thousands, which leaves the other one for
            // decimals.
            None if commas > 1 => drop(self.point.get_or_insert(at)),
            None if points > 1 => drop(self.comma.get_or_insert(at)),
            None => {}
        }
        let groups: Vec<_> = whole.split(|c: char| is_space(c) || matches!(c, '.' | ',')).collect();
        let in_threes = groups.len() == 1 || groups[1..].iter().all(|group| group.len() == 3);
        in_threes.then(|| Signed::parse(&format!("{}.{decimals}", groups.concat())))?
    }

    /// Returns the first number whose separator is ambiguous, if the file's other numbers do not
    /// settle it.
    pub(super) fn unclear(self) -> Option<AmbiguousNumber> {
        let has_semicolons = self.delimiter == Some(b';');
        let comma = self.unclear_comma;
        let point = self.unclear_point;
        let (number, is_probably_decimal) = match (self.comma, self.point) {
            (Some(_), Some(_)) => return None,
            (Some(_), None) => (point, false),
            (None, None) if has_semicolons && comma.is_some() && point.is_some() => (point, false),
            (None, None) if has_semicolons => (comma.or(point), true),
            (None, None) if matches!(self.delimiter, Some(b'\t' | b'|')) && point.is_none() => {
                (comma, true)
            }
            (None, _) => (comma, false),
        };
        number.map(|(at, text)| AmbiguousNumber { at, text, is_probably_decimal })
    }
}

/// An ambiguous number such as `50,050`, whose separator may mark decimals or thousands.
pub(super) struct AmbiguousNumber {
    pub at: usize,
    pub text: String,
    /// Whether the separator probably marks decimals: the cell delimiter leaves room for that
    /// reading, and no other number contradicts it.
    pub is_probably_decimal: bool,
}

/// Records a number with a single comma or point, either as proof that this is the decimal mark, or
/// as ambiguous.
fn note(
    text: &str,
    mark: char,
    at: usize,
    certain: &mut Option<usize>,
    unclear: &mut Option<(usize, String)>,
) {
    let (whole, decimals) = text.split_once(mark).unwrap_or((text, ""));
    let is_unclear = decimals.len() == 3
        && !decimals.contains(['e', 'E'])
        && (1..=3).contains(&whole.len())
        && !whole.starts_with(['0', '-']);
    if !is_unclear {
        certain.get_or_insert(at);
    } else if unclear.is_none() {
        *unclear = Some((at, text.to_owned()));
    }
}
