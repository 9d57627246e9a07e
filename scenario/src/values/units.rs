//! Values with units. A preset file has them as text ("3m", "2%", "10 MB/s"), the types that serde reads as plain numbers.

use rumormill_node::link::MILLION;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use toml::de::DeValue;

use super::toml_errors::number;
use crate::limits::{MAX_BANDWIDTH, MAX_CLOCK_SKEW, MAX_DURATION, MIN_BANDWIDTH};

/// The unit of a value, in the schema under [`Unit::KEY`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unit {
    Count,
    Number,
    /// A [`Duration`].
    Duration,
    /// A duration as a number of seconds.
    Seconds,
    /// A duration with a sign, in milliseconds.
    ClockSkew,
    /// Parts of a million.
    Share,
    /// Bytes per second.
    Bandwidth,
    /// Bytes per second, or [`UNLIMITED`].
    BandwidthLimit,
    /// Bytes.
    Size,
    /// A selection of nodes.
    Nodes,
    /// The index of one node.
    Node,
}

/// The value of a limit that is none.
pub const UNLIMITED: u64 = u64::MAX;

impl Unit {
    pub const KEY: &str = "x-unit";

    /// The schema of a value as it is written. `minimum` and `maximum` are in seconds, bytes per second, or a fraction.
    pub fn schema(self) -> Schema {
        const DURATION: &str = "([0-9]+(\\.[0-9]+)? *[a-zµ]+ *)+$";
        let text = |pattern: &str, minimum: f64, maximum: f64| json_schema!({ "type": "string", "pattern": pattern, "minimum": minimum, "maximum": maximum });
        let mut schema = match self {
            Self::Count => return json_schema!({ "type": "integer", "minimum": 0 }),
            Self::Number => return json_schema!({ "type": "number" }),
            Self::Duration | Self::Seconds => text(&format!("^{DURATION}"), 0.0, MAX_DURATION.as_secs_f64()),
            Self::ClockSkew => text(&format!("^-?{DURATION}"), 0.001, MAX_CLOCK_SKEW.as_secs_f64()),
            Self::Bandwidth => text("^[0-9.]+ *([kMG]?B|KB|[KMG]iB|[kMG]?bit)/s$", MIN_BANDWIDTH as f64, MAX_BANDWIDTH as f64),
            Self::BandwidthLimit => {
                text("^([0-9.]+ *([kMG]?B|KB|[KMG]iB|[kMG]?bit)/s|unlimited)$", MIN_BANDWIDTH as f64, MAX_BANDWIDTH as f64)
            }
            Self::Size => json_schema!({ "type": "string", "pattern": "^[0-9.]+ *([kMG]?B|KB|[KMG]iB|[kMG]?bit)$" }),
            Self::Share => json_schema!({ "type": ["string", "number"], "pattern": "^[0-9.]+ *%?$", "minimum": 0, "maximum": 1 }),
            Self::Nodes => {
                json_schema!({ "type": ["string", "array"], "minLength": 1, "minItems": 1, "items": { "type": "string" } })
            }
            Self::Node => json_schema!({ "type": "string", "minLength": 1 }),
        };
        schema.insert(Self::KEY.to_owned(), json!(self));
        schema
    }

    /// The unit of the values that a schema describes, if they are text with a unit.
    pub fn of(schema: &Value) -> Option<Self> {
        schema.get(Self::KEY).and_then(|unit| Self::deserialize(unit).ok())
    }

    /// What can be written, for error messages.
    pub fn example(self) -> &'static str {
        match self {
            Self::Count => "a whole number such as 3",
            Self::Number => "a number such as 1.5",
            Self::Duration | Self::Seconds => "a duration such as \"250ms\" or \"3m\"",
            Self::ClockSkew => "a duration such as \"5m\" or \"-5m\"",
            Self::Share => "a share such as \"2%\" or 0.02",
            Self::Bandwidth => "a bandwidth such as \"10 MB/s\" or \"1 Mbit/s\"",
            Self::BandwidthLimit => "a bandwidth such as \"10 MB/s\" or \"1 Mbit/s\", or \"unlimited\"",
            Self::Size => "a size such as \"10 kB\" or \"1.5 MiB\"",
            Self::Nodes => "nodes such as \"all\", \"n2\", \"n0..n3\" or \"n0, n4\"",
            Self::Node => "a node such as \"n2\"",
        }
    }

    /// The plain value of a written one, and its magnitude: what `minimum` and `maximum` of the schema apply to.
    pub fn parse(self, written: &DeValue<'_>) -> Option<(Value, f64)> {
        let text = || written.as_str();
        Some(match self {
            Self::Duration => parse_duration(text()?).map(|time| (json!(time), time.as_secs_f64()))?,
            Self::Seconds => parse_duration(text()?).map(|time| (json!(time.as_secs_f64()), time.as_secs_f64()))?,
            Self::ClockSkew => {
                let (sign, text) = text()?.trim().strip_prefix('-').map_or((1, text()?), |behind| (-1, behind));
                let time = parse_duration(text)?;
                (json!(sign * i64::try_from(time.as_millis()).ok()?), time.as_secs_f64())
            }
            Self::Share => {
                let parts = text().map_or_else(|| share_of(number(written)?), share_in)?;
                (json!(parts), f64::from(parts) / f64::from(MILLION))
            }
            Self::BandwidthLimit if text()? == "unlimited" => (json!(UNLIMITED), MAX_BANDWIDTH as f64),
            Self::Bandwidth | Self::BandwidthLimit => parse_bandwidth(text()?).map(|rate| (json!(rate), rate as f64))?,
            Self::Size => parse_size(text()?).map(|bytes| (json!(bytes), bytes as f64))?,
            Self::Count | Self::Number | Self::Nodes | Self::Node => return None,
        })
    }

    /// A plain value as it is written: the inverse of [`Unit::parse`].
    pub fn text(self, value: &Value) -> String {
        let whole = value.as_f64().unwrap_or_default().abs() as u64;
        match self {
            Self::Duration => duration_text(Duration::deserialize(value).unwrap_or_default()),
            Self::Seconds => duration_text(Duration::try_from_secs_f64(value.as_f64().unwrap_or_default()).unwrap_or_default()),
            Self::ClockSkew => {
                let sign = if value.as_i64() < Some(0) { "-" } else { "" };
                format!("{sign}{}", duration_text(Duration::from_millis(whole)))
            }
            Self::Share => share_text(whole as u32),
            Self::BandwidthLimit if value.as_u64() == Some(UNLIMITED) => "unlimited".to_owned(),
            Self::Bandwidth | Self::BandwidthLimit => format!("{}/s", size_text(whole)),
            Self::Size => size_text(whole),
            Self::Node => format!("n{whole}"),
            Self::Nodes | Self::Count | Self::Number => value.as_str().map_or_else(|| value.to_string(), str::to_owned),
        }
    }

    /// A magnitude as text, for error messages.
    pub fn magnitude_text(self, magnitude: f64) -> String {
        match self {
            Self::Duration | Self::ClockSkew => Self::Seconds.text(&json!(magnitude)),
            Self::Share => self.text(&json!(magnitude * f64::from(MILLION))),
            // Limits of sizes are powers of two.
            Self::Size if magnitude >= 1024.0 && magnitude % 1024.0 == 0.0 => match magnitude / 1024.0 {
                kib if kib % 1024.0 == 0.0 => format!("{} MiB", kib / 1024.0),
                kib => format!("{kib} KiB"),
            },
            _ => self.text(&json!(magnitude)),
        }
    }
}

/// For `schema_with`, as the functions below.
pub fn duration(_: &mut SchemaGenerator) -> Schema {
    Unit::Duration.schema()
}

pub fn clock_skew(_: &mut SchemaGenerator) -> Schema {
    Unit::ClockSkew.schema()
}

pub fn share(_: &mut SchemaGenerator) -> Schema {
    Unit::Share.schema()
}

pub fn bandwidth(_: &mut SchemaGenerator) -> Schema {
    Unit::Bandwidth.schema()
}

pub fn bandwidth_limit(_: &mut SchemaGenerator) -> Schema {
    Unit::BandwidthLimit.schema()
}

pub fn node(_: &mut SchemaGenerator) -> Schema {
    Unit::Node.schema()
}

pub fn size(_: &mut SchemaGenerator) -> Schema {
    Unit::Size.schema()
}

/// The bytes per second of "10 MB/s" or "1 Mbit/s".
pub fn parse_bandwidth(text: &str) -> Option<u64> {
    parse_size(text.trim().strip_suffix("/s")?)
}

/// The duration of "250ms" or "1m 30s".
pub fn parse_duration(text: &str) -> Option<Duration> {
    if let Ok(exact) = humantime::parse_duration(text) {
        return Some(exact);
    }
    // `humantime` rejects decimals below a nanosecond, as in measured latencies, and exponents, as in small numbers of programs.
    let (mut sum, mut rest) = (Duration::ZERO, text.trim());
    while !rest.is_empty() {
        let is_exponent =
            |at| rest[at..].trim_start_matches(['e', 'E']).starts_with(|c: char| c.is_ascii_digit() || "+-".contains(c));
        let end = rest.char_indices().find(|(at, c)| !c.is_ascii_digit() && !"+-.".contains(*c) && !is_exponent(*at))?.0;
        let (number, behind) = rest.split_at(end);
        let behind = behind.trim_start();
        let (unit, behind) = behind.split_at(behind.find(|c: char| !c.is_alphabetic()).unwrap_or(behind.len()));
        // The Greek letter in place of the micro sign.
        let unit = humantime::parse_duration(&format!("1{}", unit.replace('\u{3bc}', "\u{b5}"))).ok()?;
        sum = sum.checked_add(Duration::try_from_secs_f64(unit.as_secs_f64() * decimal(number)?).ok()?)?;
        rest = behind.trim_start();
    }
    Some(sum).filter(|sum| !sum.is_zero())
}

pub fn duration_text(duration: Duration) -> String {
    humantime::format_duration(duration).to_string()
}

/// Formats a duration as `1m 30s` or `80ms`. From 10 ms on it is cut to whole milliseconds.
pub fn format_duration(duration: Duration) -> String {
    let unit = if duration >= Duration::from_millis(10) { Duration::from_millis(1) } else { Duration::from_micros(1) };
    duration_text(truncate(duration, unit))
}

/// Cuts a duration to a whole number of `unit`, a fraction of a second.
pub fn truncate(duration: Duration, unit: Duration) -> Duration {
    duration - Duration::from_nanos((duration.subsec_nanos() % unit.subsec_nanos()).into())
}

/// The parts of a million of "2%" or "0.02".
fn share_in(text: &str) -> Option<u32> {
    match text.strip_suffix('%') {
        Some(percent) => share_of(decimal(percent.trim())? / 100.0),
        None => share_of(decimal(text.trim())?),
    }
}

fn share_of(fraction: f64) -> Option<u32> {
    (0.0..=1.0).contains(&fraction).then(|| (fraction * f64::from(MILLION)).round() as u32)
}

pub fn share_text(millionths: u32) -> String {
    let (whole, rest) = (millionths / 10_000, millionths % 10_000);
    if rest == 0 { format!("{whole}%") } else { format!("{}%", format!("{whole}.{rest:04}").trim_end_matches('0')) }
}

/// Units of sizes and bandwidths, in bits.
const UNITS: &[(&str, f64)] = &[
    ("B", 8.0),
    ("kB", 8e3),
    ("KB", 8e3),
    ("MB", 8e6),
    ("GB", 8e9),
    ("KiB", 8.0 * 1024.0),
    ("MiB", 8.0 * 1_048_576.0),
    ("GiB", 8.0 * 1_073_741_824.0),
    ("bit", 1.0),
    ("kbit", 1e3),
    ("Mbit", 1e6),
    ("Gbit", 1e9),
];

/// The bytes of "64 MB" or "1.5 MiB".
pub fn parse_size(text: &str) -> Option<u64> {
    let text = text.trim();
    let split = text.find(|c: char| !c.is_ascii_digit() && c != '.')?;
    let (number, unit) = text.split_at(split);
    let (_, bits) = UNITS.iter().find(|(name, _)| *name == unit.trim())?;
    let bytes = (decimal(number)? * bits / 8.0).round();
    // Below 2^53 every whole number is exact.
    (bytes < 9e15).then_some(bytes as u64)
}

/// A size in the largest unit that represents it exactly.
fn size_text(bytes: u64) -> String {
    let units = [(1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(unit, _)| bytes > 0 && bytes.is_multiple_of(*unit)) {
        Some((unit, name)) => format!("{} {name}", bytes / unit),
        None => format!("{bytes} B"),
    }
}

/// Parses a number such as "12.5" or "1e-3". Rejects "inf" and "-1", which `f64` accepts.
fn decimal(text: &str) -> Option<f64> {
    text.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        .then(|| text.parse().ok().filter(|number: &f64| number.is_finite()))?
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn parse(unit: Unit, text: &str) -> Option<Value> {
        unit.parse(&DeValue::String(text.into())).map(|(value, _)| value)
    }

    #[test]
    fn text_with_units_is_parsed() {
        assert_eq!(parse(Unit::Share, "2%"), Some(json!(20_000)));
        assert_eq!(parse(Unit::Share, "0.02"), Some(json!(20_000)));
        assert_eq!(parse(Unit::Share, "0.05 %"), Some(json!(500)));
        assert_eq!(parse(Unit::Bandwidth, "10 MB/s"), Some(json!(10_000_000)));
        assert_eq!(parse(Unit::Bandwidth, "1 Mbit/s"), Some(json!(125_000)));
        assert_eq!(parse(Unit::Bandwidth, "56kbit/s"), Some(json!(7_000)));
        assert_eq!(parse(Unit::Size, "1.5 MiB"), Some(json!(1_572_864)));
        assert_eq!(parse(Unit::Seconds, "300ms"), Some(json!(0.3)));
        assert_eq!(parse(Unit::ClockSkew, "-5m"), Some(json!(-300_000)));
        for (text, nanos) in [
            ("1m 30s", 90_000_000_000),
            ("45.24048611111111ms", 45_240_486),
            ("1e2ms", 100_000_000),
            ("1.5E-05 s", 15_000),
            ("100\u{3bc}s", 100_000),
            ("1m 0.33333333333333 s", 60_333_333_333),
            ("0.0011h", 3_960_000_000),
            ("0ms", 0),
        ] {
            assert_eq!(parse_duration(text), Some(Duration::from_nanos(nanos)), "{text}");
        }
        for wrong in ["", "3", "1.2.3ms", "4.5.ms", ".ms", "1.00000000000001 parsecs", "99999999999999999999999 years", "-1ms"] {
            assert_eq!(parse_duration(wrong), None, "{wrong:?}");
        }
        assert_eq!(Unit::Share.text(&json!(500)), "0.05%");
        assert_eq!(Unit::Bandwidth.text(&json!(125_000)), "125 kB/s");
        for wrong in ["", "%", "-1%", "101%", "1e3%", "inf", "NaN%", "two%"] {
            assert_eq!(parse(Unit::Share, wrong), None, "{wrong:?}");
        }
        for wrong in ["10 MB", "10/s", "MB/s", "1.2.3 MB/s", "-1 MB/s", "99999999999999999999 GB/s", "1 mb/s"] {
            assert_eq!(parse(Unit::Bandwidth, wrong), None, "{wrong:?}");
        }
    }

    proptest! {
        #[test]
        fn text_and_value_round_trip(share in 0_u32..=MILLION, bytes in 0_u64..1 << 50, nanos in 0_u64..1 << 60, skew in -1_i64 << 40..1 << 40) {
            let values = [
                (Unit::Share, json!(share)),
                (Unit::Size, json!(bytes)),
                (Unit::Bandwidth, json!(bytes)),
                (Unit::Duration, json!(Duration::from_nanos(nanos))),
                (Unit::ClockSkew, json!(skew)),
            ];
            for (unit, value) in values {
                prop_assert_eq!(parse(unit, &unit.text(&value)), Some(value));
            }
        }

        #[test]
        fn arbitrary_text_does_not_panic(text: String) {
            for unit in [Unit::Duration, Unit::Seconds, Unit::ClockSkew, Unit::Share, Unit::Bandwidth, Unit::Size] {
                let _ = parse(unit, &text);
            }
        }
    }
}
