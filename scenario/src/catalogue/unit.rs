//! The units of figures, and their values.

use crate::values::format;
use std::time::Duration;

/// The unit of a figure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Count,
    /// One count divided by another.
    Ratio,
    /// A fraction of a whole, shown as a percentage.
    Share,
    Time,
    Bytes,
    /// Bytes per second.
    ByteRate,
    /// Hundredths of a coin.
    Coins,
    /// The name of a node.
    Node,
}

/// The value of a figure. There is one variant for each [`Unit`], with the same name.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Value {
    Count(u64),
    Ratio(f64),
    /// A fraction from 0 to 1.
    Share(f64),
    Time(Duration),
    Bytes(f64),
    ByteRate(u64),
    Coins(u64),
    /// The index of a node.
    Node(u32),
}

pub(crate) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

impl Value {
    /// Rounds the value to an integer, as the stage uses it: shares in parts per million, and times
    /// in microseconds.
    pub(crate) fn whole(self) -> u64 {
        match self {
            Self::Count(number) | Self::ByteRate(number) | Self::Coins(number) => number,
            Self::Ratio(number) | Self::Bytes(number) => number.round() as u64,
            Self::Share(share) => (share * 1e6).round() as u64,
            Self::Time(time) => micros(time),
            Self::Node(index) => index.into(),
        }
    }

    /// Returns the value as a float, as reports use it: shares from 0 to 1, and times in
    /// microseconds.
    pub(crate) fn real(self) -> f64 {
        match self {
            Self::Ratio(number) | Self::Bytes(number) | Self::Share(number) => number,
            _ => self.whole() as f64,
        }
    }
}

impl Unit {
    /// Formats an integer from [`Value::whole`] in this unit.
    pub(crate) fn format(self, value: u64) -> String {
        match self {
            Self::Count | Self::Ratio | Self::Node => format::exact(value),
            // Shares below 10% get a decimal, since the smallest would all round to 0% or 1%.
            Self::Share if (1..99_500).contains(&value) => format!("{:.1}%", value as f64 / 1e4),
            Self::Share => format!("{:.0}%", value as f64 / 1e4),
            Self::Time => format::millis(Duration::from_micros(value)),
            Self::Bytes => format::bytes(value),
            Self::ByteRate => format::rate(value),
            Self::Coins => format::coins(value),
        }
    }

    /// Returns the function that formats a float from [`Value::real`], or the mean of several.
    pub(crate) const fn real_format(self) -> fn(f64) -> String {
        match self {
            Self::Count | Self::Node => format_mean_count,
            Self::Ratio => |ratio| format!("{ratio:.2}"),
            Self::Share => |share| format!("{:.1}%", share * 100.0),
            Self::Time => |micros| Self::Time.format(micros as u64),
            Self::Bytes => |bytes| Self::Bytes.format(bytes as u64),
            Self::ByteRate => |rate| Self::ByteRate.format(rate as u64),
            Self::Coins => |hundredths| Self::Coins.format(hundredths.round() as u64),
        }
    }
}

fn format_mean_count(count: f64) -> String {
    // The mean count of a rare event would otherwise round to 0 or 1.
    if count < 1.0 && count.fract() != 0.0 {
        format!("{count:.1}")
    } else {
        format::exact(count.round() as u64)
    }
}
