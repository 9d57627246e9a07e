//! What network files add to the parser of units: units in any case, default units, and numbers as
//! spreadsheets write them.

use crate::values::decimal::Decimal;
use crate::values::parse::{share_unit, size_unit, time_unit};

/// What a number measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quantity {
    /// In nanoseconds.
    Time,
    /// In parts per million.
    Share,
    /// In bytes per second.
    Bandwidth,
    /// Without a unit, or in one that all nodes share.
    Relative,
}

impl Quantity {
    /// The factor of a unit; `None` if it is not one of this quantity.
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

    /// The same for the unit of a value, where a prefix alone stands for bits per second, as in
    /// `10G`.
    pub(crate) fn value_factor(self, unit: &str) -> Option<Decimal> {
        let is_prefix = self == Self::Bandwidth && matches!(unit, "k" | "K" | "M" | "G" | "T");
        if is_prefix { size_unit(&format!("{unit}bit")) } else { self.factor(unit) }
    }

    /// The name of the unit with this factor, if it is a usual one.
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

    /// Formats a value in the basic unit.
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

    /// The factor of numbers without a unit, which are milliseconds, fractions, or Mbit/s.
    pub(crate) fn default_factor(self) -> Decimal {
        match self {
            Self::Time | Self::Share => Decimal::new(1, 6),
            Self::Bandwidth => Decimal::new(125, 3),
            Self::Relative => Decimal::new(1, 0),
        }
    }
}

/// `Mbit/s`, `Mbps`, `MB/s`, `megabit`, `KiB/s`, `bytes_per_second`, `MBs`: a lower-case b is a
/// bit.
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

/// Whether a text is what spreadsheets, R, pandas, NetworkX or igraph write for a number that is
/// missing.
pub(super) fn is_missing(text: &str) -> bool {
    let words =
        ["", "-", "na", "n/a", "#n/a", "<na>", "nan", "+nan", "-nan", "nat", "null", "none"];
    words.iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Whether a text begins as a number does.
pub(super) fn begins_with_number(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_digit() || first == '.')
}

/// Whether a text is what they write for infinity.
pub(super) fn is_infinite(text: &str) -> bool {
    ["inf", "+inf", "infinity"].iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// The number in `np.float64(1.5)`, which NetworkX writes for the values of NumPy. Other texts
/// stay.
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

/// Reads the numbers of a file, and notices which decimal mark it has.
#[derive(Debug, Default)]
pub(super) struct Numbers {
    /// What separates the cells of a table. Spreadsheets use semicolons where a comma is the
    /// decimal mark.
    pub delimiter: Option<u8>,
    /// The first number that certainly has a decimal comma, and the first with a decimal point.
    comma: Option<usize>,
    point: Option<usize>,
    /// The first number such as `1,234` or `1.234`, which can be 1234 or less than 2.
    unclear_comma: Option<(usize, String)>,
    unclear_point: Option<(usize, String)>,
}

impl Numbers {
    /// The value of a number at a position in the file; `None` if it is not a finite number.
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

    /// A number that can mean two things, where the others do not tell which.
    pub(super) fn unclear(self) -> Option<Unclear> {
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
        number.map(|(at, text)| Unclear { at, text, is_probably_decimal })
    }
}

/// A number such as `50,050`.
pub(super) struct Unclear {
    pub at: usize,
    pub text: String,
    /// The delimiter leaves room for this reading, and no other number contradicts it.
    pub is_probably_decimal: bool,
}

/// Notes whether a number with one mark shows that it is a decimal one.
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
