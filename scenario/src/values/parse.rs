//! The parser of values with units. It rounds once, to the smallest unit: a nanosecond, a byte, or
//! a part per million.

use super::decimal::Decimal;
use rumormill_node::link::MILLION;
use std::time::Duration;

const NANOS_PER_SECOND: u128 = 1_000_000_000;

/// The largest size in bytes that is parsed. It is below 2^53, so that sizes are exact as JSON
/// numbers.
const MAX_SIZE: u64 = (1 << 53) - 1;

/// Splits a text such as `12.5 ms` or `100Mbit` into the number and the rest, from the first unit
/// on. An exponent, as in `1e-3`, isn't a unit.
pub(crate) fn split_unit(text: &str) -> (&str, &str) {
    let is_exponent = |at: usize| {
        matches!(
            text.as_bytes().get(at.wrapping_sub(1)..at + 2),
            Some([b'0'..=b'9' | b'.', b'e' | b'E', b'0'..=b'9' | b'+' | b'-'])
        )
    };
    let end =
        text.char_indices().find(|(at, c)| (c.is_alphabetic() || *c == '%') && !is_exponent(*at));
    let (number, unit) = text.split_at(end.map_or(text.len(), |(at, _)| at));
    (number.trim(), unit.trim())
}

/// Returns the number of nanoseconds in the time unit `name`. The names are those of `humantime`,
/// which prints durations, and some longer ones. Months and years aren't units, because their
/// length varies, and `1M` is almost always meant as a minute.
pub(crate) fn time_unit(name: &str) -> Option<Decimal> {
    let seconds = |count| Decimal::new(count, 9);
    Some(match name {
        "ns" | "nsec" | "nanos" | "nanosecond" | "nanoseconds" => Decimal::new(1, 0),
        // Both the micro sign and the Greek letter mu are accepted.
        "us" | "\u{b5}s" | "\u{3bc}s" | "usec" | "micros" | "microsecond" | "microseconds" => {
            Decimal::new(1, 3)
        }
        "ms" | "msec" | "msecs" | "millis" | "millisecond" | "milliseconds" => Decimal::new(1, 6),
        "s" | "sec" | "secs" | "second" | "seconds" => seconds(1),
        "m" | "min" | "mins" | "minute" | "minutes" => seconds(60),
        "h" | "hr" | "hrs" | "hour" | "hours" => seconds(3_600),
        "d" | "day" | "days" => seconds(86_400),
        "w" | "wk" | "wks" | "week" | "weeks" => seconds(7 * 86_400),
        _ => return None,
    })
}

/// Returns the number of bytes in the size unit `name`, such as `kB`, `MiB` or `megabit`. A
/// lower-case `b` isn't accepted, because it stands for bits in some places and for bytes in
/// others.
pub(crate) fn size_unit(name: &str) -> Option<Decimal> {
    let lower = name.to_ascii_lowercase();
    let singular = lower.trim_suffix('s');
    let (prefix, bytes) = match singular.strip_suffix("bit") {
        Some(prefix) => (prefix, Decimal::new(125, -3)),
        None if name.ends_with('B') => (lower.strip_suffix('b')?, Decimal::new(1, 0)),
        None => (singular.strip_suffix("byte")?, Decimal::new(1, 0)),
    };
    Some(bytes.times(match prefix {
        "" => Decimal::new(1, 0),
        "k" | "kilo" => Decimal::new(1, 3),
        "m" | "mega" => Decimal::new(1, 6),
        "g" | "giga" => Decimal::new(1, 9),
        "t" | "tera" => Decimal::new(1, 12),
        "ki" | "kibi" => Decimal::new(1 << 10, 0),
        "mi" | "mebi" => Decimal::new(1 << 20, 0),
        "gi" | "gibi" => Decimal::new(1 << 30, 0),
        _ => return None,
    }))
}

/// Returns the number of parts per million in the unit `name`, such as `%` or `ppm`.
pub(crate) fn share_unit(name: &str) -> Option<Decimal> {
    match name {
        "" | "fraction" | "ratio" => Some(Decimal::new(1, 6)),
        "%" | "percent" | "pct" => Some(Decimal::new(1, 4)),
        "ppm" => Some(Decimal::new(1, 0)),
        _ => None,
    }
}

/// Parses a number with a unit, and multiplies it by the `factor` for that unit.
fn parse_quantity<T: TryFrom<u128>>(text: &str, factor: fn(&str) -> Option<Decimal>) -> Option<T> {
    let (number, unit) = split_unit(text);
    Decimal::parse(number)?.times(factor(unit)?).round()
}

/// Parses a duration such as `250ms` or `1m 30s`.
pub fn parse_duration(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }

    let (mut nanos, mut rest) = parse_duration_part(text)?;
    while !rest.is_empty() {
        let (more, after) = parse_duration_part(rest)?;
        nanos = nanos.checked_add(more)?;
        rest = after;
    }

    let seconds = u64::try_from(nanos / NANOS_PER_SECOND).ok()?;
    Some(Duration::new(seconds, (nanos % NANOS_PER_SECOND) as u32))
}

/// Parses the first number and unit of a duration. Returns their nanoseconds, and the remaining
/// text.
fn parse_duration_part(text: &str) -> Option<(u128, &str)> {
    let (number, rest) = split_unit(text);
    let unit_length = rest.find(|c: char| !c.is_alphabetic()).unwrap_or(rest.len());
    let (unit, rest) = rest.split_at(unit_length);

    // Spaces may group the digits, as in "1 500 ms".
    let number = Decimal::parse(&number.replace(char::is_whitespace, ""))?;
    Some((number.times(time_unit(unit)?).round()?, rest))
}

/// Parses a time in a run, such as `1:10`, `1:10.25`, `1:02:03` or `70s`.
pub fn parse_moment(text: &str) -> Option<Duration> {
    const MAX_DECIMALS: usize = 6;

    if !text.contains(':') {
        return parse_duration(text);
    }
    let (clock, fraction) = text.split_once('.').unwrap_or((text, "0"));
    if clock.matches(':').count() > 2 || fraction.len() > MAX_DECIMALS {
        return None;
    }

    // Only the first part may be 60 or more.
    let mut parts = clock.split(':');
    let mut seconds = parse_digits(parts.next()?)?;
    for part in parts {
        let part = parse_digits(part).filter(|part| *part < 60)?;
        seconds = seconds.checked_mul(60)?.checked_add(part)?;
    }

    let micros = parse_digits(fraction)? * 10_u64.pow((MAX_DECIMALS - fraction.len()) as u32);
    Some(Duration::from_secs(seconds).saturating_add(Duration::from_micros(micros)))
}

/// Parses an integer that consists only of digits, without a sign.
fn parse_digits(text: &str) -> Option<u64> {
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

/// Parses a size such as `64 MB` or `1.5 MiB` into bytes.
pub fn parse_size(text: &str) -> Option<u64> {
    parse_quantity(text, size_unit).filter(|bytes| *bytes <= MAX_SIZE)
}

/// Parses a bandwidth such as `10 MB/s` or `1 Mbit/s` into bytes per second.
pub fn parse_bandwidth(text: &str) -> Option<u64> {
    parse_size(text.trim().strip_suffix("/s")?)
}

/// Parses a share of up to 100%, such as `2%` or `0.02`, into parts per million.
pub fn parse_share(text: &str) -> Option<u32> {
    parse_quantity(text, share_unit).filter(|parts| *parts <= MILLION)
}

/// Parses an amount with up to two decimals into hundredths of a coin. Money is never rounded.
///
/// # Errors
/// If the text isn't such an amount, or the amount is too large.
pub fn parse_coins(text: &str) -> Result<u64, &'static str> {
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let is_number = |text: &str| text.bytes().all(|digit| digit.is_ascii_digit());
    if whole.is_empty() || part.len() > 2 || !is_number(whole) || !is_number(part) {
        return Err("write an amount with up to two decimals, such as 12.50");
    }
    Decimal::parse(text)
        .and_then(|coins| coins.times(Decimal::new(1, 2)).round())
        .ok_or("the amount is too large")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn durations_are_read() {
        for (text, nanos) in [
            ("1m 30s", 90_000_000_000),
            ("1m30s", 90_000_000_000),
            ("45.24048611111111ms", 45_240_486),
            ("1e2ms", 100_000_000),
            ("1.5E-05 s", 15_000),
            (" .5s ", 500_000_000),
            ("1 500 ms", 1_500_000_000),
            ("100\u{3bc}s", 100_000),
            ("1m 0.33333333333333 s", 60_333_333_333),
            ("0.0011h", 3_960_000_000),
            ("1.000000001e8 s", 100_000_000_100_000_000),
            ("0ms", 0),
            ("0", 0),
        ] {
            assert_eq!(parse_duration(text), Some(Duration::from_nanos(nanos)), "{text}");
        }
        for wrong in [
            "",
            "3",
            "1m 3",
            "1.2.3ms",
            "4.5.ms",
            ".ms",
            "1.00000000000001 parsecs",
            "99999999999999999999999 days",
            "1M",
            "0.1M",
            "1h 1month",
            "1y",
            "2 years",
            "18446744073709551615s 1000ms",
            "-1ms",
        ] {
            assert_eq!(parse_duration(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn moments_are_read() {
        let seconds = |text| parse_moment(text).map(|moment| moment.as_secs());
        for (text, expected) in [
            ("1:10", 70),
            ("0:05", 5),
            ("1:02:03", 3_723),
            ("70s", 70),
            ("2m 5s", 125),
            ("100:00", 6_000),
        ] {
            assert_eq!(seconds(text), Some(expected), "{text}");
        }
        for text in [
            "",
            ":",
            "1:",
            ":10",
            "1:60",
            "1:-5",
            "+1:10",
            "1:2:3:4",
            "10",
            "n3:1",
            "99999999999999999999:00",
            "18446744073709551615:00",
        ] {
            assert_eq!(seconds(text), None, "{text}");
        }
    }

    #[test]
    fn sizes_and_bandwidths_are_read() {
        assert_eq!(
            ["1.5 MiB", "2KB", "2 kilobytes", "12 bit"].map(parse_size),
            [1_572_864, 2_000, 2_000, 2].map(Some)
        );
        assert_eq!(
            ["10 MB/s", "1 Mbit/s", "56kbit/s"].map(parse_bandwidth),
            [10_000_000, 125_000, 7_000].map(Some)
        );
        for wrong in [
            "10 MB",
            "10/s",
            "MB/s",
            "1.2.3 MB/s",
            "-1 MB/s",
            "99999999999999999999 GB/s",
            "1 mb/s",
            "1 MBs/s",
        ] {
            assert_eq!(parse_bandwidth(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn shares_are_read() {
        assert_eq!(
            ["2%", "0.02", "0.05 %", "0.57%", "1"].map(parse_share),
            [20_000, 20_000, 500, 5_700, MILLION].map(Some)
        );
        // As an `f64`, this product is below the half.
        assert_eq!(parse_share("0.0001245"), Some(125));
        for wrong in ["", "%", "-1%", "101%", "1e3%", "inf", "NaN%", "two%", "2"] {
            assert_eq!(parse_share(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn coins_are_never_rounded() {
        assert_eq!(
            ["12.50", "12.5", "3", "184467440737095516.15"].map(parse_coins),
            [1_250, 1_250, 300, u64::MAX].map(Ok)
        );
        assert_eq!(parse_coins("184467440737095516.16"), Err("the amount is too large"));
        for wrong in ["", ".5", "0.005", "1e2", "-1", "1,50"] {
            assert!(
                parse_coins(wrong).is_err_and(|error| error.contains("two decimals")),
                "{wrong:?}"
            );
        }
    }

    proptest! {
        #[test]
        fn durations_of_humantime_keep_their_value(
            text in "( ?[0-9]{1,4}( [0-9]{3})?(\\.[0-9]{1,3})? ?\
                     (nanos|nsec|ns|usec|[uµ]s|millis|msec|ms|s|secs?|seconds?|m|mins?|minutes?\
                     |h|hrs?|hours?|d|days?|w|wks?|weeks?)){1,3} ?",
        ) {
            if let Ok(duration) = humantime::parse_duration(&text) {
                prop_assert_eq!(parse_duration(&text), Some(duration));
            }
        }

        #[test]
        fn arbitrary_text_does_not_panic(text in "\\PC*|[0-9.eE+ %:µmsB-]{0,30}") {
            let _ = parse_moment(&text);
            let _ = parse_bandwidth(&text);
            let _ = parse_size(&text);
            let _ = parse_share(&text);
            let _ = parse_coins(&text);
        }
    }
}
