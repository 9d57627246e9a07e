//! Units in the JSON schema of presets. A file has values as text ("3m", "2%", "10 MB/s"), and
//! serde reads them as plain numbers.

use rumormill_node::link::MILLION;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use toml::de::DeValue;

use super::toml_errors::number;
use super::{exact, parse_bandwidth, parse_coins, parse_duration, parse_share, parse_size};
use crate::limits::{
    MAX_BANDWIDTH, MAX_CLOCK_SKEW, MAX_COINS, MAX_DURATION, MIN_BANDWIDTH, MIN_CLOCK_SKEW,
};

/// The unit of a value in a preset, which the JSON schema records under [`Unit::KEY`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Unit {
    Count,
    Number,
    /// A length of time that is read as a [`Duration`].
    Duration,
    /// A duration as a number of seconds.
    Seconds,
    /// A duration with a sign, in milliseconds.
    ClockSkew,
    /// A fraction in parts per million.
    Share,
    /// Bytes per second.
    Bandwidth,
    /// Bytes per second, or [`UNLIMITED`].
    BandwidthLimit,
    /// A size in bytes.
    Size,
    /// Hundredths of a coin.
    Coins,
    /// A selection of nodes.
    Nodes,
    /// The index of one node.
    Node,
}

/// The value of a bandwidth limit that stands for no limit.
pub(crate) const UNLIMITED: u64 = u64::MAX;

impl Unit {
    pub(crate) const KEY: &str = "x-unit";

    /// Returns the JSON schema for a value of this unit as a file has it. `minimum` and `maximum`
    /// are in seconds, bytes per second, or a fraction.
    pub(crate) fn schema(self) -> Schema {
        const DURATION: &str = "([0-9]+(\\.[0-9]+)? *[a-zµ]+ *)+$";
        let text = |pattern: &str, minimum: f64, maximum: f64| {
            json_schema!({
                "type": "string",
                "pattern": pattern,
                "minimum": minimum,
                "maximum": maximum,
            })
        };
        let mut schema = match self {
            Self::Count => return json_schema!({ "type": "integer", "minimum": 0 }),
            Self::Number => return json_schema!({ "type": "number" }),
            Self::Duration | Self::Seconds => {
                text(&format!("^{DURATION}"), 0.0, MAX_DURATION.as_secs_f64())
            }
            Self::ClockSkew => text(
                &format!("^-?{DURATION}"),
                MIN_CLOCK_SKEW.as_secs_f64(),
                MAX_CLOCK_SKEW.as_secs_f64(),
            ),
            Self::Bandwidth => text(
                "^[0-9.]+ *([kMG]?B|KB|[KMG]iB|[kMG]?bit)/s$",
                MIN_BANDWIDTH as f64,
                MAX_BANDWIDTH as f64,
            ),
            Self::BandwidthLimit => text(
                "^([0-9.]+ *([kMG]?B|KB|[KMG]iB|[kMG]?bit)/s|unlimited)$",
                MIN_BANDWIDTH as f64,
                MAX_BANDWIDTH as f64,
            ),
            Self::Size => json_schema!({
                "type": "string",
                "pattern": "^[0-9.]+ *([kMG]?B|KB|[KMG]iB|[kMG]?bit)$",
            }),
            Self::Share => json_schema!({
                "type": ["string", "number"],
                "pattern": "^[0-9.]+ *%?$",
                "minimum": 0,
                "maximum": 1,
            }),
            Self::Coins => json_schema!({
                "type": ["string", "number"],
                "pattern": "^[0-9]+(\\.[0-9]{0,2})?$",
                "minimum": 0.01,
                "maximum": MAX_COINS,
            }),
            Self::Nodes => json_schema!({
                "type": ["string", "array"],
                "minLength": 1,
                "minItems": 1,
                "items": { "type": "string" },
            }),
            Self::Node => json_schema!({ "type": "string", "minLength": 1 }),
        };
        schema.insert(Self::KEY.to_owned(), json!(self));
        schema
    }

    /// The unit of the values that a schema describes, if they are text with a unit.
    pub(crate) fn of(schema: &Value) -> Option<Self> {
        schema.get(Self::KEY).and_then(|unit| Self::deserialize(unit).ok())
    }

    /// Describes what to write for this unit, with an example, for error messages.
    pub(crate) fn example(self) -> &'static str {
        match self {
            Self::Count => "an integer such as 3",
            Self::Number => "a number such as 1.5",
            Self::Duration | Self::Seconds => "a duration such as \"250ms\" or \"3m\"",
            Self::ClockSkew => "a duration such as \"5m\" or \"-5m\"",
            Self::Share => "a share such as \"2%\" or 0.02",
            Self::Bandwidth => "a bandwidth such as \"10 MB/s\" or \"1 Mbit/s\"",
            Self::BandwidthLimit => {
                "a bandwidth such as \"10 MB/s\" or \"1 Mbit/s\", or \"unlimited\""
            }
            Self::Size => "a size such as \"10 kB\" or \"1.5 MiB\"",
            Self::Coins => "coins such as 12.50",
            Self::Nodes => "nodes such as \"all\", \"n2\", \"n0..n3\" or \"n0, n4\"",
            Self::Node => "a node such as \"n2\"",
        }
    }

    /// Parses a TOML value with this unit. Returns the plain JSON value for serde, and the
    /// magnitude to which the schema's `minimum` and `maximum` apply.
    pub(crate) fn parse(self, written: &DeValue<'_>) -> Option<(Value, f64)> {
        let text = written.as_str();
        match self {
            Self::Duration => {
                let time = parse_duration(text?)?;
                Some((json!(time), time.as_secs_f64()))
            }
            Self::Seconds => {
                let seconds = parse_duration(text?)?.as_secs_f64();
                Some((json!(seconds), seconds))
            }
            Self::ClockSkew => {
                let text = text?;
                let (sign, unsigned) = match text.trim().strip_prefix('-') {
                    Some(rest) => (-1, rest),
                    None => (1, text),
                };
                let time = parse_duration(unsigned)?;
                let millis = i64::try_from(time.as_millis()).ok()?;
                Some((json!(sign * millis), time.as_secs_f64()))
            }
            Self::Share => {
                let parts = match text {
                    Some(text) => parse_share(text)?,
                    // Adding zero removes the sign of -0.0.
                    None => parse_share(&(number(written)? + 0.0).to_string())?,
                };
                Some((json!(parts), f64::from(parts) / f64::from(MILLION)))
            }
            Self::BandwidthLimit if text == Some("unlimited") => {
                Some((json!(UNLIMITED), MAX_BANDWIDTH as f64))
            }
            Self::Bandwidth | Self::BandwidthLimit => {
                let rate = parse_bandwidth(text?)?;
                Some((json!(rate), rate as f64))
            }
            Self::Size => {
                let bytes = parse_size(text?)?;
                Some((json!(bytes), bytes as f64))
            }
            Self::Coins => {
                let hundredths = match text {
                    Some(text) => parse_coins(text).ok()?,
                    None => parse_coins(&number(written)?.to_string()).ok()?,
                };
                Some((json!(hundredths), hundredths as f64 / 100.0))
            }
            Self::Count | Self::Number | Self::Nodes | Self::Node => None,
        }
    }

    /// Formats a plain JSON value with this unit, as it is written in a file. This is the inverse
    /// of [`Unit::parse`].
    pub(crate) fn text(self, value: &Value) -> String {
        let whole = value.as_f64().unwrap_or_default().abs() as u64;
        match self {
            Self::Duration => exact::duration(Duration::deserialize(value).unwrap_or_default()),
            Self::Seconds => exact::duration(
                Duration::try_from_secs_f64(value.as_f64().unwrap_or_default()).unwrap_or_default(),
            ),
            Self::ClockSkew => {
                let sign = if value.as_i64() < Some(0) { "-" } else { "" };
                format!("{sign}{}", exact::duration(Duration::from_millis(whole)))
            }
            Self::Share => exact::share(whole),
            Self::BandwidthLimit if value.as_u64() == Some(UNLIMITED) => "unlimited".to_owned(),
            Self::Bandwidth | Self::BandwidthLimit => exact::bandwidth(whole),
            Self::Size => exact::size(whole),
            Self::Coins => format!("{}.{:02}", whole / 100, whole % 100),
            Self::Node => format!("n{whole}"),
            Self::Nodes | Self::Count | Self::Number => {
                value.as_str().map_or_else(|| value.to_string(), str::to_owned)
            }
        }
    }

    /// Formats a `minimum` or `maximum` of the schema with this unit, for error messages.
    pub(crate) fn magnitude_text(self, magnitude: f64) -> String {
        match self {
            Self::Duration | Self::ClockSkew => Self::Seconds.text(&json!(magnitude)),
            Self::Share => self.text(&json!(magnitude * f64::from(MILLION))),
            Self::Coins => magnitude.to_string(),
            // The limits of sizes are powers of two, so they are shown in binary units.
            Self::Size if magnitude >= 1024.0 && magnitude % 1024.0 == 0.0 => {
                match magnitude / 1024.0 {
                    kib if kib % 1024.0 == 0.0 => format!("{} MiB", kib / 1024.0),
                    kib => format!("{kib} KiB"),
                }
            }
            _ => self.text(&json!(magnitude)),
        }
    }
}

/// Returns the JSON schema of a duration, for use with `#[schemars(schema_with)]`.
pub(crate) fn duration(_: &mut SchemaGenerator) -> Schema {
    Unit::Duration.schema()
}

pub(crate) fn clock_skew(_: &mut SchemaGenerator) -> Schema {
    Unit::ClockSkew.schema()
}

pub(crate) fn share(_: &mut SchemaGenerator) -> Schema {
    Unit::Share.schema()
}

pub(crate) fn bandwidth(_: &mut SchemaGenerator) -> Schema {
    Unit::Bandwidth.schema()
}

pub(crate) fn bandwidth_limit(_: &mut SchemaGenerator) -> Schema {
    Unit::BandwidthLimit.schema()
}

pub(crate) fn coins(_: &mut SchemaGenerator) -> Schema {
    Unit::Coins.schema()
}

pub(crate) fn node(_: &mut SchemaGenerator) -> Schema {
    Unit::Node.schema()
}

pub(crate) fn size(_: &mut SchemaGenerator) -> Schema {
    Unit::Size.schema()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn parse(unit: Unit, text: &str) -> Option<Value> {
        unit.parse(&DeValue::String(text.into())).map(|(value, _)| value)
    }

    #[test]
    fn values_are_converted_to_their_plain_unit() {
        assert_eq!(parse(Unit::Share, "2%"), Some(json!(20_000)));
        assert_eq!(parse(Unit::Bandwidth, "1 Mbit/s"), Some(json!(125_000)));
        assert_eq!(parse(Unit::Size, "1.5 MiB"), Some(json!(1_572_864)));
        assert_eq!(parse(Unit::Seconds, "300ms"), Some(json!(0.3)));
        assert_eq!(parse(Unit::ClockSkew, "-5m"), Some(json!(-300_000)));
        assert_eq!(Unit::Share.text(&json!(500)), "0.05%");
        assert_eq!(Unit::Bandwidth.text(&json!(125_000)), "125 kB/s");
    }

    #[test]
    fn share_can_be_a_number() {
        let share = |text| {
            Unit::Share.parse(DeValue::parse(text).unwrap().get_ref()).map(|(parts, _)| parts)
        };
        assert_eq!(
            ["0.0057", "+1", "-0.0"].map(share),
            [5_700, MILLION, 0].map(|parts| Some(json!(parts)))
        );
        assert_eq!(["-0.1", "1.1", "nan"].map(share), [None, None, None]);
    }

    proptest! {
        #[test]
        fn text_and_value_round_trip(
            share in 0_u32..=MILLION,
            bytes in 0_u64..1 << 50,
            nanos in 0_u64..1 << 60,
            skew in -1_i64 << 40..1 << 40,
        ) {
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
            let units = [
                Unit::Duration,
                Unit::Seconds,
                Unit::ClockSkew,
                Unit::Share,
                Unit::Bandwidth,
                Unit::Size,
            ];
            for unit in units {
                let _ = parse(unit, &text);
            }
        }
    }
}
