//! `--vary`: the values that a study gives to a key of the preset, as a list or a range.

use rumormill_scenario::report::text_cell;
use rumormill_scenario::values::{parse_bandwidth, parse_duration, parse_share, parse_size};
use std::collections::HashSet;
use std::str::FromStr;

/// The maximum number of values in a range without an explicit count. `50ms..200ms` rarely means
/// 151 values.
const MAX_STEPS: f64 = 20.0;

/// The maximum number of values in a range of `--vary`.
const MAX_VALUES: usize = 10_000;

#[derive(Clone, Debug)]
pub(crate) struct Vary {
    pub key: String,
    /// The values of the varied key, as they would be written in a preset file, without quotes.
    pub values: Vec<String>,
    /// The unit of all values, and their numbers in it. `None` if some are not numbers, or have
    /// other units.
    pub numbers: Option<(&'static str, Vec<f64>)>,
    /// The whole `--vary` argument, as the user wrote it.
    pub text: String,
    /// Whether values are told apart by their spelling. To a protocol, the parameters `1.1` and
    /// `1.10` can be different strings.
    is_literal: bool,
}

impl Vary {
    /// Returns the canonical form of a value, which is the same whether it comes from the command
    /// line or from a cell of the results.
    pub(crate) fn identity(&self, value: &str) -> String {
        if self.is_literal { text_cell(value) } else { normalize(value) }
    }

    /// Returns the indices of this key's values, in ascending order if the values are numbers, and
    /// otherwise in the order that the user wrote them.
    pub(super) fn order(&self) -> Vec<usize> {
        let mut positions: Vec<_> = (0..self.values.len()).collect();
        if let Some((_, numbers)) = &self.numbers {
            positions.sort_by(|a, b| numbers[*a].total_cmp(&numbers[*b]));
        }
        positions
    }
}

fn is_param(key: &str) -> bool {
    key.trim().split('.').any(|part| part == "params")
}

impl FromStr for Vary {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (key, list) =
            text.split_once('=').ok_or("write KEY=VALUES, as in links.latency=50ms,200ms")?;
        let mut values = read_values(list, is_param(key))?;

        for (index, value) in values.iter().enumerate() {
            if values[..index].contains(value) {
                return Err(format!("{value} is there twice"));
            }
        }
        if values.is_empty() || values.iter().any(|value| value.is_empty()) {
            return Err(
                "a value is missing: write KEY=VALUES, as in links.latency=50ms,200ms".to_owned()
            );
        }

        // Of several spellings of one value, such as `1s` and `1000ms`, keep only the first. The
        // parameters of a protocol keep them all, because it may tell them apart.
        let mut unseen: HashSet<_> = values.iter().map(|value| normalize(value)).collect();
        let is_literal = is_param(key) && unseen.len() < values.len();
        if !is_literal {
            values.retain(|value| unseen.remove(&normalize(value)));
        }

        let key = key.trim().to_owned();
        let numbers = numbers(&values);
        Ok(Self { key, values, numbers, text: text.to_owned(), is_literal })
    }
}

/// Normalizes a value to a text that is the same for all its spellings, such as `1s` and `1000ms`,
/// and for its cell in the results.
fn normalize(value: &str) -> String {
    match quantity(value) {
        // A share can also be written as a fraction.
        Some(("percent", percent)) => ((percent * 1e4).round() / 1e6).to_string(),
        Some((unit, number)) => format!("{number}{unit}"),
        None => text_cell(value),
    }
}

fn numbers(values: &[String]) -> Option<(&'static str, Vec<f64>)> {
    let (units, numbers): (Vec<_>, Vec<_>) =
        values.iter().map(|value| quantity(value)).collect::<Option<Vec<_>>>()?.into_iter().unzip();
    let unit = *units.first()?;
    units.iter().all(|other| *other == unit).then_some((unit, numbers))
}

/// Parses a value as a number, and returns it with its unit as a report's column names spell it.
fn quantity(text: &str) -> Option<(&'static str, f64)> {
    if let Some(plain) = text.trim().parse().ok().filter(|number: &f64| number.is_finite()) {
        Some(("", plain))
    } else if let Some(parts) = parse_share(text) {
        Some(("percent", f64::from(parts) / 1e4))
    } else if let Some(duration) = parse_duration(text) {
        Some(("us", duration.as_nanos() as f64 / 1e3))
    } else if let Some(rate) = parse_bandwidth(text) {
        Some(("bytes_per_s", rate as f64))
    } else {
        Some(("bytes", parse_size(text)? as f64))
    }
}

fn read_values(list: &str, keeps_spelling: bool) -> Result<Vec<String>, String> {
    // Try to read the list as TOML first, because quoted values and nested lists may contain
    // commas.
    if let Ok(table) = toml::from_str::<toml::Table>(&format!("list = [{list}]"))
        && let Some(toml::Value::Array(values)) = table.get("list")
    {
        if keeps_spelling && values.iter().all(|value| value.is_integer() || value.is_float()) {
            return Ok(list
                .split(',')
                .take(values.len())
                .map(|number| number.trim().to_owned())
                .collect());
        }
        return Ok(values
            .iter()
            .map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned))
            .collect());
    }
    let mut values = Vec::new();
    for value in list.split(',').map(str::trim) {
        match Range::read(value) {
            Some(range) => values.extend(range.values()?),
            None if !keeps_spelling && is_range_with_dash(value) => {
                return Err(format!(
                    "write a range with two dots and a number of values, as in {}/4",
                    value.replace('-', "..")
                ));
            }
            None => values.push(value.to_owned()),
        }
    }
    Ok(values)
}

/// Returns whether a value looks like a range written with a dash, as in `50ms-200ms`. Both ends
/// need units, because otherwise it can be a name or a list of nodes.
fn is_range_with_dash(value: &str) -> bool {
    let Some((first, last)) = value.split_once('-') else { return false };
    [first, last].iter().all(|end| quantity(end).is_some_and(|(unit, _)| !unit.is_empty()))
}

/// A range of values in `--vary`: `1s..10s`, or `1s..10s/4` for four values.
struct Range<'t> {
    text: &'t str,
    ends: [Number<'t>; 2],
    count: Option<usize>,
}

struct Number<'t> {
    value: f64,
    /// The number of digits after the decimal point.
    decimals: usize,
    unit: &'t str,
}

impl<'t> Number<'t> {
    fn read(text: &'t str) -> Option<Self> {
        let text = text.trim();
        let end = text
            .find(|c: char| !c.is_ascii_digit() && !matches!(c, '.' | '-'))
            .unwrap_or(text.len());
        let (number, unit) = text.split_at(end);
        let decimals = number.split_once('.').map_or(0, |(_, digits)| digits.len());
        Some(Self { value: number.parse().ok()?, decimals, unit: unit.trim() })
    }
}

impl<'t> Range<'t> {
    /// Parses a range of numbers. Returns `None` if the text is something else, such as the nodes
    /// `n0..n3`.
    fn read(text: &'t str) -> Option<Self> {
        let (first, rest) = text.split_once("..")?;
        // The text after the last slash is a count only if it is a number, because the unit of a
        // bandwidth contains a slash too.
        let counted = rest
            .rsplit_once('/')
            .and_then(|(last, count)| Some((last, count.trim().parse().ok()?)));
        let (last, count) = counted.map_or((rest, None), |(last, count)| (last, Some(count)));
        Some(Self { text, ends: [Number::read(first)?, Number::read(last)?], count })
    }

    /// Returns the range's values at equal distances, each with its unit.
    fn values(&self) -> Result<Vec<String>, String> {
        let text = self.text;
        let [first, last] = &self.ends;
        if first.unit != last.unit {
            return Err(format!(
                "{text}: write both ends with the same unit, as in 500ms..2000ms/4"
            ));
        }
        if first.value > last.value {
            return Err(format!(
                "the range {text} is empty: its first value is larger than the last one"
            ));
        }

        // Without a count, the range goes in steps of its last digit: 0.1..0.3 has three values.
        let length = last.value - first.value;
        let decimals = first.decimals.max(last.decimals);
        let steps = (length * 10_f64.powi(i32::try_from(decimals).unwrap_or(i32::MAX))).round();
        let count = match self.count {
            None if steps < MAX_STEPS => steps as usize + 1,
            None => {
                let count = steps + 1.0;
                return Err(format!(
                    "the range {text} has {count} values: write how many of them you want, as in \
                     {text}/4"
                ));
            }
            Some(count @ 2..=MAX_VALUES) => count,
            Some(count) => {
                return Err(format!(
                    "{text}: {count} values are not possible, choose 2 to {MAX_VALUES}"
                ));
            }
        };

        let value = |index: usize| {
            let value = first.value + length * index as f64 / (count - 1).max(1) as f64;
            // Allow more digits than the ends have, for steps such as a third.
            let digits = format!("{value:.*}", decimals + 6);
            format!("{}{}", digits.trim_end_matches('0').trim_end_matches('.'), first.unit)
        };
        Ok((0..count).map(value).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(text: &str) -> Vec<String> {
        text.parse::<Vary>().unwrap_or_else(|error| panic!("{text}: {error}")).values
    }

    #[test]
    fn lists_and_ranges() {
        for (text, expected) in [
            ("links.latency=50ms,200ms", &["50ms", "200ms"][..]),
            ("a=1, 2", &["1", "2"]),
            ("a=true,false", &["true", "false"]),
            ("a=0.10", &["0.1"]),
            ("a=1s,2s,1000ms", &["1s", "2s"]),
            ("a=0.57%,0.0057", &["0.57%"]),
            ("a=1..4", &["1", "2", "3", "4"]),
            ("a=7..7", &["7"]),
            ("a=1..3,8", &["1", "2", "3", "8"]),
            ("a=0.1..0.4", &["0.1", "0.2", "0.3", "0.4"]),
            ("a=-1..1", &["-1", "0", "1"]),
            ("a=1s..10s/4", &["1s", "4s", "7s", "10s"]),
            ("a=1s..2s/4", &["1s", "1.333333s", "1.666667s", "2s"]),
            ("a=10%..30%/3", &["10%", "20%", "30%"]),
            ("a=10 MB/s..50 MB/s/3", &["10MB/s", "30MB/s", "50MB/s"]),
            ("a=n0..n3", &["n0..n3"]),
            (r#"a="n0, n4","n2""#, &["n0, n4", "n2"]),
            ("a=[1, 2],[3]", &["[1, 2]", "[3]"]),
        ] {
            assert_eq!(values(text), expected, "{text}");
        }
    }

    #[test]
    fn mistakes_are_explained() {
        for (text, words) in [
            ("links.latency", "write KEY=VALUES"),
            ("a=", "a value is missing"),
            ("a=x,,y", "a value is missing"),
            ("a=1s,1s", "1s is there twice"),
            ("a=5..1", "the range 5..1 is empty"),
            ("a=50ms..200ms", "151 values: write how many of them you want, as in 50ms..200ms/4"),
            ("a=500ms..2s/4", "the same unit"),
            ("a=50ms-200ms", "as in 50ms..200ms/4"),
            ("a=1..5/1", "choose 2 to"),
            ("a=1..5/99999999", "choose 2 to"),
        ] {
            let error = text.parse::<Vary>().unwrap_err();
            assert!(error.contains(words), "{text}: {error}");
        }
    }

    #[test]
    fn numbers_have_the_unit_of_their_key() {
        let quantities = |text: &str| text.parse::<Vary>().unwrap().numbers;
        assert_eq!(quantities("a=50ms,1s"), Some(("us", vec![50_000.0, 1_000_000.0])));
        assert_eq!(quantities("a=1%,2.5%,0.57%"), Some(("percent", vec![1.0, 2.5, 0.57])));
        assert_eq!(quantities("a=1 MB/s,16 Mbit/s"), Some(("bytes_per_s", vec![1e6, 2e6])));
        assert_eq!(quantities("a=1,2"), Some(("", vec![1.0, 2.0])));
        assert_eq!(quantities("a=1 kB"), Some(("bytes", vec![1_000.0])));
        assert_eq!(quantities("a=ring,line"), None);
        assert_eq!(quantities("a=1,2s"), None, "no common unit");
    }

    #[test]
    fn parameters_keep_their_spelling() {
        let vary: Vary = "params.version=1.10,1.1,2".parse().unwrap();
        assert_eq!(vary.values, ["1.10", "1.1", "2"]);
        assert_ne!(vary.identity("1.10"), vary.identity("1.1"));
    }
}
