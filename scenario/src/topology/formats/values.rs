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

    // `size` is the unit without its "per second", in the original case.
    let lower = unit.to_ascii_lowercase();
    let size_end = match strip_any_suffix(&lower, ["second", "sec", "s"]) {
        Some(rest) => strip_any_suffix(rest, ["/", "per", "p"]).unwrap_or(rest).len(),
        None => lower.len(),
    };
    let size = &unit[..size_end];

    // In a unit that is all capitals, such as `MBPS`, the case says nothing, and bits are usual.
    let bit_letters: &[char] = if unit.ends_with("PS") { &['b', 'B'] } else { &['b'] };
    match size.strip_suffix(bit_letters) {
        Some(prefix) => size_unit(&format!("{prefix}bit")),
        None => size_unit(size),
    }
}

/// Removes the first of the suffixes that `text` ends with, or returns `None` if it has none.
fn strip_any_suffix<'t>(text: &'t str, suffixes: [&str; 3]) -> Option<&'t str> {
    suffixes.into_iter().find_map(|suffix| text.strip_suffix(suffix))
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
    if text.get(..3).is_some_and(|start| start.eq_ignore_ascii_case("np."))
        && let Some(call) = text.strip_suffix(')')
        && let Some((_, number)) = call.split_once('(')
    {
        return number;
    }
    text
}

/// A number with its sign.
pub(super) struct Signed {
    pub is_negative: bool,
    pub magnitude: Decimal,
}

impl Signed {
    fn parse(text: &str) -> Option<Self> {
        let magnitude = Decimal::parse(text.trim_prefix(['+', '-']))?;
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
    comma: MarkEvidence,
    point: MarkEvidence,
}

/// What the numbers so far show about the role of one mark, the comma or the point.
#[derive(Debug, Default)]
struct MarkEvidence {
    /// Whether any number has shown that this comma or point is the decimal mark.
    is_decimal: bool,
    /// The byte offset and text of the first number such as `1,234`, in which the mark may separate
    /// either decimals or thousands.
    first_ambiguous: Option<(usize, String)>,
}

impl MarkEvidence {
    /// Records a number that contains a single comma or point, either as proof that this is the
    /// decimal mark or as ambiguous.
    fn note_only_mark(&mut self, text: &str, mark: char, at: usize) {
        let (whole, decimals) = text.split_once(mark).unwrap_or((text, ""));
        let may_be_thousands = decimals.len() == 3
            && !decimals.contains(['e', 'E'])
            && (1..=3).contains(&whole.len())
            && !whole.starts_with(['0', '-']);
        if !may_be_thousands {
            self.is_decimal = true;
        } else if self.first_ambiguous.is_none() {
            self.first_ambiguous = Some((at, text.to_owned()));
        }
    }
}

/// The spaces and apostrophes that may stand between the digits of a large number.
const DIGIT_SEPARATORS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '\u{2019}'];

impl NumberParser {
    /// Parses the number at byte offset `at` of the file, and notes its decimal mark. Returns
    /// `None` if it is not a finite number.
    pub(super) fn parse(&mut self, text: &str, at: usize) -> Option<Signed> {
        let points = text.matches('.').count();
        let commas = text.matches(',').count();
        let is_plain = commas == 0 && points <= 1 && !text.contains(DIGIT_SEPARATORS);
        if is_plain {
            if points == 1 {
                self.point.note_only_mark(text, '.', at);
            }
            return Signed::parse(text);
        }

        // The last mark is the decimal one, unless it occurs twice.
        let last_mark = text.chars().rfind(|c| matches!(c, '.' | ','));
        let decimal_mark = last_mark.filter(|mark| text.matches(*mark).count() == 1);
        match decimal_mark {
            Some(',') if points == 0 => self.comma.note_only_mark(text, ',', at),
            Some(',') => self.comma.is_decimal = true,
            Some(_) => self.point.is_decimal = true,
            // A mark that occurs twice separates thousands, which leaves the other one for
            // decimals.
            None if commas > 1 => self.point.is_decimal = true,
            None if points > 1 => self.comma.is_decimal = true,
            None => {}
        }

        // Whatever else separates digits must do so in groups of three.
        let (whole, decimals) =
            decimal_mark.and_then(|mark| text.split_once(mark)).unwrap_or((text, ""));
        let groups: Vec<_> = whole
            .split(|c: char| DIGIT_SEPARATORS.contains(&c) || matches!(c, '.' | ','))
            .collect();
        if groups[1..].iter().any(|group| group.len() != 3) {
            return None;
        }
        Signed::parse(&format!("{}.{decimals}", groups.concat()))
    }

    /// Returns the first number whose separator is ambiguous, if the file's other numbers do not
    /// settle it.
    pub(super) fn unclear(self) -> Option<AmbiguousNumber> {
        let has_semicolons = self.delimiter == Some(b';');
        let has_tabs_or_bars = matches!(self.delimiter, Some(b'\t' | b'|'));
        let comma = self.comma.first_ambiguous;
        let point = self.point.first_ambiguous;

        let (number, is_probably_decimal) = match (self.comma.is_decimal, self.point.is_decimal) {
            (true, true) => return None,
            // Beside one decimal mark, the other one is in doubt.
            (true, false) => (point, false),
            (false, true) => (comma, false),
            // No number settles it, so the delimiter is the only hint.
            _ if has_semicolons && comma.is_some() && point.is_some() => (point, false),
            _ if has_semicolons => (comma.or(point), true),
            _ if has_tabs_or_bars && point.is_none() => (comma, true),
            _ => (comma, false),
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
