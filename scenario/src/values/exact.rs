//! Prints values without rounding, for files and for limits in errors. The parser reads each text
//! back as the same value.

use std::time::Duration;

/// Formats `number` divided by 10^`places`, without trailing zeros: `decimal(1_250, 3)` is `1.25`.
pub(crate) fn decimal(number: u64, places: usize) -> String {
    let digits = format!("{number:0>width$}", width = places + 1);
    let (whole, fraction) = digits.split_at(digits.len() - places);
    match fraction.trim_end_matches('0') {
        "" => whole.to_owned(),
        fraction => format!("{whole}.{fraction}"),
    }
}

/// Formats a duration without rounding, as in `1m 30s`, `1s 500ms` or `365days`.
pub(crate) fn duration(duration: Duration) -> String {
    const SECONDS_PER_DAY: u64 = 86_400;

    let days = duration.as_secs() / SECONDS_PER_DAY;
    if days <= 1 {
        return humantime::format_duration(duration).to_string();
    }

    // `humantime` would turn the days into months and years, which the parser refuses.
    match duration - Duration::from_secs(days * SECONDS_PER_DAY) {
        Duration::ZERO => format!("{days}days"),
        rest => format!("{days}days {}", humantime::format_duration(rest)),
    }
}

/// Formats parts per million as an exact percentage, such as `20%` or `0.057%`.
pub(crate) fn share(parts: impl Into<u64>) -> String {
    format!("{}%", decimal(parts.into(), 4))
}

/// Formats a size exactly, in the largest unit of which it is a whole number, such as `2 MB` or
/// `1500 kB`.
pub(crate) fn size(bytes: u64) -> String {
    let units = [(1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(unit, _)| bytes > 0 && bytes.is_multiple_of(*unit)) {
        Some((unit, name)) => format!("{} {name}", bytes / unit),
        None => format!("{bytes} B"),
    }
}

/// Formats a bandwidth without rounding, such as `125 kB/s`.
pub(crate) fn bandwidth(bytes_per_second: u64) -> String {
    format!("{}/s", size(bytes_per_second))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::{parse_bandwidth, parse_duration, parse_share, parse_size};
    use proptest::prelude::*;

    #[test]
    fn values_have_no_needless_digits() {
        assert_eq!(
            [decimal(0, 2), decimal(100, 2), decimal(5, 3), decimal(120, 0)],
            ["0", "1", "0.005", "120"]
        );
        assert_eq!([share(500_u32), size(0), bandwidth(125_000)], ["0.05%", "0 B", "125 kB/s"]);
    }

    proptest! {
        #[test]
        fn printed_values_are_read_back(
            time in any::<Duration>(),
            parts in 0_u32..=1_000_000,
            bytes in prop_oneof![
                0_u64..1 << 53,
                (0_u64..1_000, 0_u32..12).prop_map(|(count, zeros)| count * 10_u64.pow(zeros)),
            ],
        ) {
            prop_assert_eq!(parse_duration(&duration(time)), Some(time));
            prop_assert_eq!(parse_share(&share(parts)), Some(parts));
            prop_assert_eq!(parse_size(&size(bytes)), Some(bytes));
            prop_assert_eq!(parse_bandwidth(&bandwidth(bytes)), Some(bytes));
        }
    }
}
