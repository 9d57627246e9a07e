//! Numbers with units, as people, programs and spreadsheets write them.

/// What a number measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantity {
    /// In seconds.
    Time,
    /// As a fraction.
    Share,
    /// In bytes per second.
    Bandwidth,
    /// Without a unit, or in one that all nodes share.
    Relative,
}

impl Quantity {
    /// The factor of a unit; `None` if it is not one of this quantity.
    pub fn factor(self, unit: &str) -> Option<f64> {
        match self {
            Self::Time => Some(match &*unit.to_lowercase() {
                "ns" | "nanosecond" | "nanoseconds" => 1e-9,
                // The micro sign, and the Greek letter.
                "us" | "\u{b5}s" | "\u{3bc}s" | "usec" | "micros" | "microsecond" | "microseconds" => 1e-6,
                "ms" | "msec" | "msecs" | "millis" | "millisecond" | "milliseconds" => 1e-3,
                "s" | "sec" | "secs" | "second" | "seconds" => 1.0,
                _ => return None,
            }),
            Self::Share => match &*unit.to_lowercase() {
                "%" | "percent" | "pct" => Some(0.01),
                "ppm" => Some(1e-6),
                "fraction" | "ratio" => Some(1.0),
                _ => None,
            },
            Self::Bandwidth => bandwidth_factor(unit),
            Self::Relative => ["%", "percent", "share"].contains(&unit).then_some(1.0),
        }
    }

    /// The factor of numbers without a unit.
    pub fn default_factor(self) -> f64 {
        match self {
            Self::Time => 1e-3,
            Self::Bandwidth => 125_000.0,
            Self::Share | Self::Relative => 1.0,
        }
    }
}

/// `Mbit/s`, `Mbps`, `MB/s`, `megabit`, `KiB/s`, `bytes_per_second`: a lower-case b is a bit.
fn bandwidth_factor(unit: &str) -> Option<f64> {
    let unit = unit.replace('_', " ");
    let lower = unit.to_ascii_lowercase();
    let per_second = ["/second", "/sec", "/s", " per second", " per sec", " s", "ps"];
    let lower = per_second.into_iter().find_map(|end| lower.strip_suffix(end)).unwrap_or(&lower).trim_end();
    // In capital letters, as in a header, the case says nothing, and bits are usual.
    let is_byte = unit.get(..lower.len()).is_some_and(|amount| amount.ends_with('B')) && !unit.ends_with("PS");
    let ends = [("bits", 0.125), ("bit", 0.125), ("bytes", 1.0), ("byte", 1.0), ("b", if is_byte { 1.0 } else { 0.125 })];
    let (prefix, bytes) = ends.into_iter().find_map(|(end, bytes)| Some((lower.strip_suffix(end)?, bytes)))?;
    Some(match prefix {
        "" => bytes,
        "k" | "kilo" => 1e3 * bytes,
        "m" | "mega" => 1e6 * bytes,
        "g" | "giga" => 1e9 * bytes,
        "t" | "tera" => 1e12 * bytes,
        "ki" | "kibi" => 1024.0 * bytes,
        "mi" | "mebi" => 1_048_576.0 * bytes,
        "gi" | "gibi" => 1_073_741_824.0 * bytes,
        _ => return None,
    })
}

/// A number and its unit: `12.5 ms`, `1e-3`, `100Mbit`.
pub fn split_unit(text: &str) -> (&str, &str) {
    let bytes = text.as_bytes();
    let is_exponent = |at: usize| {
        matches!(bytes[at], b'e' | b'E')
            && at > 0
            && bytes[at - 1].is_ascii_digit()
            && matches!(bytes.get(at + 1), Some(b'0'..=b'9' | b'+' | b'-'))
    };
    let end = text.char_indices().find(|(at, c)| (c.is_alphabetic() || matches!(c, '%' | '\u{b5}')) && !is_exponent(*at));
    let (number, unit) = text.split_at(end.map_or(text.len(), |(at, _)| at));
    (number.trim(), unit.trim())
}

/// Reads the numbers of a file, and notices which decimal mark it has.
#[derive(Debug, Default)]
pub struct Numbers {
    /// The file separates its cells with something other than commas, so a comma is a decimal mark.
    pub has_decimal_commas: bool,
    /// The first number that certainly has a decimal comma, and the first with a decimal point.
    comma: Option<usize>,
    point: Option<usize>,
    /// The first number such as `1,234` or `1.234`, which can be 1234 or less than 2.
    unclear_comma: Option<(usize, String)>,
    unclear_point: Option<(usize, String)>,
}

impl Numbers {
    /// The value of a number at a position in the file; `None` if it is not a finite number.
    pub fn parse(&mut self, text: &str, at: usize) -> Option<f64> {
        let is_plain = |text: &str| text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'-' | b'+' | b'e' | b'E'));
        let finite = |text: &str| text.parse::<f64>().ok().filter(|number| is_plain(text) && number.is_finite());
        let (points, commas) = (text.matches('.').count(), text.matches(',').count());
        // Spaces and apostrophes between the digits of large numbers.
        let is_space = |c: char| matches!(c, ' ' | '\u{a0}' | '\u{202f}' | '\'' | '\u{2019}');
        if commas == 0 && points <= 1 && !text.contains(is_space) {
            if points == 1 {
                note(text, '.', at, &mut self.point, &mut self.unclear_point);
            }
            return finite(text);
        }
        // The last mark is the decimal one, unless it occurs twice.
        let mark = text.rfind(['.', ',']).map(|at| if text.as_bytes()[at] == b',' { ',' } else { '.' });
        let mark = mark.filter(|mark| text.matches(*mark).count() == 1);
        let (whole, decimals) = mark.and_then(|mark| text.split_once(mark)).unwrap_or((text, ""));
        match mark {
            Some(',') if points == 0 => note(text, ',', at, &mut self.comma, &mut self.unclear_comma),
            Some(',') => drop(self.comma.get_or_insert(at)),
            Some(_) => drop(self.point.get_or_insert(at)),
            None => {}
        }
        let groups: Vec<_> = whole.split(|c: char| is_space(c) || matches!(c, '.' | ',')).collect();
        let in_threes = groups.len() == 1 || groups[1..].iter().all(|group| group.len() == 3);
        in_threes.then(|| finite(&format!("{}.{decimals}", groups.concat())))?
    }

    /// A number that can mean two things, where the others do not tell which.
    pub fn unclear(self) -> Option<(usize, String)> {
        let comma = self.unclear_comma.filter(|_| self.comma.is_none() && !self.has_decimal_commas);
        comma.or_else(|| self.unclear_point.filter(|_| self.comma.is_some() && self.point.is_none()))
    }
}

/// Notes whether a number with one mark shows that it is a decimal one.
fn note(text: &str, mark: char, at: usize, certain: &mut Option<usize>, unclear: &mut Option<(usize, String)>) {
    let (whole, decimals) = text.split_once(mark).unwrap_or((text, ""));
    let is_unclear = decimals.len() == 3 && (1..=3).contains(&whole.len()) && !whole.starts_with(['0', '-']);
    if !is_unclear {
        certain.get_or_insert(at);
    } else if unclear.is_none() {
        *unclear = Some((at, text.to_owned()));
    }
}
