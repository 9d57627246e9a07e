//! Prints rounded numbers and times for people. Formats for tables have a maximum width, so that
//! columns do not move while values change.

use super::{Speed, exact};
use rumormill_node::proto::{Direction, SyncPhase};
use std::time::Duration;

/// The maximum width, in columns, of a number that [`count`] formats.
pub const COUNT_WIDTH: usize = 5;
/// The maximum width, in columns, of a size that [`bytes`] formats.
pub const BYTES_WIDTH: usize = 6;
/// The maximum width, in columns, of a transfer rate that [`rate`] formats.
pub const RATE_WIDTH: usize = 8;
/// The maximum width, in columns, of a time below 100 days that [`duration`] formats.
pub const DURATION_WIDTH: usize = 7;
/// The maximum width, in columns, of a time that [`millis`] formats.
pub const MILLIS_WIDTH: usize = 6;

/// Formats an amount that is given in hundredths of a coin, as in `12.50`.
pub fn coins(hundredths: u64) -> String {
    rumormill_node::chain::Coins(hundredths).to_string()
}

/// Formats a value in the largest fitting one of `units`, each a thousand times the previous. The
/// result has one decimal if it is less than `max_tenths` tenths of that unit.
fn scaled(value: u64, gap: &str, max_tenths: u128, units: [&str; 6]) -> String {
    if value < 1000 {
        return format!("{value}{gap}{}", units[0]);
    }

    // The next unit begins at 999.5, which would otherwise be rounded to four digits.
    let mut scale = 1000_u64;
    let mut position = 1;
    while position < units.len() - 1 && value >= scale.saturating_mul(1000) - scale / 2 {
        scale = scale.saturating_mul(1000);
        position += 1;
    }
    let unit = units[position];

    let value = u128::from(value);
    let scale = u128::from(scale);
    let tenths = ((value * 10 + scale / 2) / scale).max(10);
    if tenths < max_tenths {
        format!("{}.{}{gap}{unit}", tenths / 10, tenths % 10)
    } else {
        format!("{}{gap}{unit}", (value + scale / 2) / scale)
    }
}

/// Formats a count compactly, as in `0`, `999`, `12.4k`, `124k` or `1.2M`.
pub fn count(value: u64) -> String {
    scaled(value, "", 1000, ["", "k", "M", "G", "T", "P"])
}

/// Formats an integer in full, with thousands separators, as in `12,011`.
pub fn exact(value: u64) -> String {
    let mut text = value.to_string();
    for place in (1..text.len().saturating_sub(2)).rev().step_by(3) {
        text.insert(place, ',');
    }
    text
}

/// Formats a number with one decimal if it is below 100, and otherwise as an integer: `2.4` or
/// `1,970`.
pub fn decimal(value: f64) -> String {
    if value < 99.95 { format!("{value:.1}") } else { exact(value.round() as u64) }
}

/// Formats a size compactly, as in `0 B`, `388 kB` or `1.2 MB`. A kB is 1000 bytes.
pub fn bytes(value: u64) -> String {
    scaled(value, " ", 100, ["B", "kB", "MB", "GB", "TB", "PB"])
}

/// Formats a transfer rate compactly, as in `388 kB/s` or `1.2 MB/s`.
pub fn rate(bytes_per_second: u64) -> String {
    let mut text = bytes(bytes_per_second);
    text.push_str("/s");
    text
}

/// Formats a duration for a sentence, as `1m 30s` or `80ms`. From 10 ms on it is cut to whole
/// milliseconds.
pub fn format_duration(duration: Duration) -> String {
    let unit = if duration >= Duration::from_millis(10) {
        Duration::from_millis(1)
    } else {
        Duration::from_micros(1)
    };
    exact::duration(truncate(duration, unit))
}

/// Formats a measured time with three significant digits, as in `2.19 ms`, `233 ms` or `2.04 s`.
pub(crate) fn measured(time: Duration) -> String {
    let seconds = time.as_secs_f64();
    let (number, unit) = if seconds < 0.999_5 { (seconds * 1e3, "ms") } else { (seconds, "s") };
    if number >= 99.95 {
        return format!("{number:.0} {unit}");
    }

    let decimals = if number < 9.995 { 2 } else { 1 };
    let text = format!("{number:.decimals$}");
    format!("{} {unit}", text.trim_end_matches('0').trim_end_matches('.'))
}

/// Cuts a duration to a whole number of `unit`, a fraction of a second.
pub(crate) fn truncate(duration: Duration, unit: Duration) -> Duration {
    duration - Duration::from_nanos((duration.subsec_nanos() % unit.subsec_nanos()).into())
}

/// Formats a duration compactly, with at most two units, as in `41 s`, `3m 41s`, `2h 05m` or
/// `4d 03h`.
pub fn duration(value: Duration) -> String {
    let seconds = value.as_secs();
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{}m {:02}s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{}h {:02}m", seconds / 3600, seconds / 60 % 60),
        _ => format!("{}d {:02}h", seconds / 86_400, seconds / 3600 % 24),
    }
}

/// Rounds an estimated duration to a coarse step, so that it doesn't look more precise than it is.
pub(crate) fn round_estimate(time: Duration) -> Duration {
    let seconds = time.as_secs().max(1);
    let step = match seconds {
        0..5 => 1,
        5..=30 => 5,
        31..=100 => 10,
        101..=900 => 60,
        901..=6_000 => 300,
        _ => 3_600,
    };
    Duration::from_secs(seconds.saturating_add(step / 2) / step * step)
}

/// Formats an estimate of the remaining time, as in `about 40 s left` or `about 15 minutes left`.
pub fn time_left(time: Duration) -> String {
    match round_estimate(time).as_secs() {
        0..5 => "a few seconds left".to_owned(),
        60 => "about a minute left".to_owned(),
        seconds @ ..=100 => format!("about {seconds} s left"),
        seconds @ ..=6_000 => format!("about {} minutes left", seconds / 60),
        seconds => format!("about {} hours left", exact(seconds / 3_600)),
    }
}

/// Formats a short duration such as a latency, as in `0.4 ms`, `84 ms`, `1.2 s` or `41 s`.
pub fn millis(value: Duration) -> String {
    let micros = value.as_micros();
    match micros {
        0..9_950 => format!("{}.{} ms", micros / 1000, micros / 100 % 10),
        9_950..999_500 => format!("{} ms", (micros + 500) / 1000),
        999_500..1_000_000 => "1.0 s".to_owned(),
        1_000_000..99_950_000 => format!("{}.{} s", micros / 1_000_000, micros / 100_000 % 10),
        _ => format!("{} s", micros / 1_000_000),
    }
}

/// Formats a duration as seconds with three decimals and no unit, as in `4.318`.
pub fn seconds(value: Duration) -> String {
    format!("{}.{:03}", value.as_secs(), value.subsec_millis())
}

/// Formats a duration as hours, minutes and seconds, as in `00:03:41`.
pub fn clock(value: Duration) -> String {
    let seconds = value.as_secs();
    format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// Formats the time of day, as in `14:32:07`, from a local time that is counted from the Unix
/// epoch.
pub fn time_of_day(local: Duration) -> String {
    clock(Duration::from_secs(local.as_secs() % 86_400))
}

/// Formats a local time as the time of day if it was within 12 hours before `now`, and otherwise
/// with month and day, as in `12-26 14:32`.
pub fn date_and_time(local: Duration, now: Duration) -> String {
    // RFC 3339 ends with the year 9999.
    const LAST: Duration = Duration::from_secs(253_402_300_799);
    if now.saturating_sub(local) < Duration::from_secs(12 * 3_600) {
        return time_of_day(local);
    }
    humantime::format_rfc3339_seconds(std::time::UNIX_EPOCH + local.min(LAST)).to_string()[5..16]
        .replace('T', " ")
}

/// Formats a duration as minutes and seconds, with hours if needed: `0:41`, `12:05` or `1:02:03`.
pub fn minutes(value: Duration) -> String {
    let seconds = value.as_secs();
    if seconds < 3600 {
        format!("{}:{:02}", seconds / 60, seconds % 60)
    } else {
        format!("{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
    }
}

/// Formats parts per million as a short percentage, such as `20%`, `0.5%` or `0.02%`.
pub fn share(parts: u32) -> String {
    if parts.is_multiple_of(10_000) {
        format!("{}%", parts / 10_000)
    } else if parts >= 1_000 {
        format!("{}.{}%", parts / 10_000, parts / 1_000 % 10)
    } else {
        format!("0.{:02}%", parts / 100)
    }
}

/// Formats a time in a run, with tenths of a second if they fit into eight columns: `41.2s`,
/// `3:41.2` or `2:03:41`.
pub fn moment(value: Duration) -> String {
    let tenths = value.as_millis() / 100;
    let seconds = tenths / 10;
    match seconds {
        0..60 => format!("{seconds}.{}s", tenths % 10),
        60..3600 => format!("{}:{:02}.{}", seconds / 60, seconds % 60, tenths % 10),
        _ => minutes(value),
    }
}

/// Formats a playback speed that is given in percent of real time, as in `1.0x`, `0.25x`, `20x` or
/// `max`.
pub fn speed(percent: u32) -> String {
    if percent == Speed::FULL.percent() {
        "max".to_owned()
    } else if percent >= 1000 {
        format!("{}x", percent / 100)
    } else if percent.is_multiple_of(10) {
        format!("{}.{}x", percent / 100, percent / 10 % 10)
    } else {
        format!("{}.{:02}x", percent / 100, percent % 100)
    }
}

/// Returns `part` as a percentage of `whole`, from 0 to 100, or 100 if `whole` is zero.
pub fn percent(part: u64, whole: u64) -> u64 {
    if whole == 0 {
        100
    } else {
        u64::try_from(u128::from(part.min(whole)) * 100 / u128::from(whole)).unwrap_or(100)
    }
}

/// Returns a percentile of sorted values by the nearest-rank method, or `None` if there are no
/// values.
pub fn percentile<T: Copy>(sorted: &[T], percent: usize) -> Option<T> {
    sorted.get((sorted.len() * percent).div_ceil(100).saturating_sub(1)).copied()
}

/// Formats a count with the singular or plural of a noun, as in `1 block` or `2 blocks`.
pub fn plural(count: u64, one: &str, many: &str) -> String {
    [exact(count).as_str(), if count == 1 { one } else { many }].join(" ")
}

pub fn phase(phase: SyncPhase) -> &'static str {
    match phase {
        SyncPhase::Idle => "idle",
        SyncPhase::Discovering => "searching",
        SyncPhase::Headers => "headers",
        SyncPhase::State => "state",
        SyncPhase::Blocks => "blocks",
        SyncPhase::Validating => "validating",
        SyncPhase::Synced => "synced",
        SyncPhase::Paused => "paused",
    }
}

pub fn direction(direction: Direction) -> &'static str {
    match direction {
        Direction::Inbound => "inbound",
        Direction::Outbound => "outbound",
    }
}

/// The first eight digits of the id of a node, an account or a payment.
pub fn id_prefix(id: &str) -> &str {
    id.get(..8).unwrap_or(id)
}

/// Returns eight digits of a block's id, starting with the first one that is not zero.
pub fn short_id(id: &str) -> &str {
    let zeros = id.len() - id.trim_start_matches('0').len();
    let start = zeros.min(id.len().saturating_sub(8));
    id.get(start..start + 8).unwrap_or(id)
}

/// The most names that [`enumerate`] lists.
pub const MAX_LISTED_NAMES: usize = 3;

/// Lists up to three names, as in `alice, bob and carol`. For more, gives their number followed by
/// `plural`.
pub fn enumerate(names: &[String], plural: &str) -> String {
    match names {
        [name] => name.clone(),
        [first @ .., last] if names.len() <= MAX_LISTED_NAMES => {
            format!("{} and {last}", first.join(", "))
        }
        _ => format!("{} {plural}", names.len()),
    }
}

/// Formats how often something has happened: `once`, `twice` or `3 times`.
pub fn times(count: u64) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{} times", exact(count)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_left_has_no_more_digits_than_can_be_right() {
        let texts = [0, 4, 7, 34, 64, 99, 101, 1_000, 6_001]
            .map(|seconds| time_left(Duration::from_secs(seconds)));
        let expected = [
            "a few seconds",
            "a few seconds",
            "about 5 s",
            "about 30 s",
            "about a minute",
            "about 100 s",
            "about 2 minutes",
            "about 15 minutes",
            "about 2 hours",
        ];
        assert_eq!(texts, expected.map(|text| format!("{text} left")));
        assert!(time_left(Duration::MAX).ends_with("hours left"));
    }

    #[test]
    fn values_are_formatted_for_people() {
        assert_eq!(bytes(0), "0 B");
        assert_eq!(bytes(999), "999 B");
        assert_eq!(bytes(388_000), "388 kB");
        assert_eq!(bytes(999_600), "1.0 MB");
        assert_eq!(rate(1_234_567), "1.2 MB/s");
        assert_eq!(count(12_400), "12.4k");
        assert_eq!(count(1_240), "1.2k");
        assert_eq!([count(1_288_644), count(99_950), bytes(9_960)], ["1.3M", "100k", "10 kB"]);
        assert_eq!(exact(1_234_567), "1,234,567");
        assert_eq!([0, 999, 1_000, 999_999].map(exact), ["0", "999", "1,000", "999,999"]);
        assert_eq!(duration(Duration::from_secs(221)), "3m 41s");
        assert_eq!(clock(Duration::from_secs(221)), "00:03:41");
        assert_eq!(moment(Duration::from_millis(41_250)), "41.2s");
        assert_eq!(moment(Duration::from_millis(221_250)), "3:41.2");
        assert_eq!(millis(Duration::from_micros(400)), "0.4 ms");
        assert_eq!(millis(Duration::from_micros(84_400)), "84 ms");
        assert_eq!(millis(Duration::from_millis(1_250)), "1.2 s");
        assert_eq!(speed(100), "1.0x");
        assert_eq!(speed(25), "0.25x");
        assert_eq!(speed(2000), "20x");
        assert_eq!(speed(crate::state::model::Clock::FULL_SPEED), "max");
        assert_eq!(minutes(Duration::from_secs(41)), "0:41");
        assert_eq!(minutes(Duration::from_secs(725)), "12:05");
        assert_eq!(minutes(Duration::from_secs(3_723)), "1:02:03");
        assert_eq!(share(200_000), "20%");
        assert_eq!(share(187_300), "18.7%");
        assert_eq!(share(5_000), "0.5%");
        assert_eq!(share(240), "0.02%");
        assert_eq!(share(0), "0%");
        assert_eq!(percentile::<u64>(&[], 50), None);
        let values: Vec<u64> = (1..=7).collect();
        assert_eq!(
            [0, 50, 95, 100].map(|percent| percentile(&values, percent)),
            [1, 4, 7, 7].map(Some)
        );
        assert_eq!(percent(1, 0), 100);
        assert_eq!(percent(7, 10), 70);
        assert_eq!(percent(u64::MAX, u64::MAX), 100);
    }

    #[test]
    fn maximum_widths_hold_for_any_value() {
        let mut value = 0_u64;
        for step in 0..4000_u64 {
            assert!(count(value).len() <= COUNT_WIDTH, "{value}");
            assert!(bytes(value).len() <= BYTES_WIDTH, "{value}");
            assert!(rate(value).len() <= RATE_WIDTH, "{value}");
            assert!(
                millis(Duration::from_micros(value.min(9_000_000_000))).len() <= MILLIS_WIDTH,
                "{value}"
            );
            assert!(
                duration(Duration::from_secs(value.min(8_000_000))).len() <= DURATION_WIDTH,
                "{value}"
            );
            value = value + value / 97 + step % 7 + 1;
            if value > 900_000_000_000_000_000 {
                break;
            }
        }
    }

    #[test]
    fn short_id_omits_leading_zeros() {
        let ids =
            ["0123456789", "0000a0b0c0d0e0", "0000000000abc", "ab", "", "漢字漢字漢"].map(short_id);
        assert_eq!(ids, ["12345678", "a0b0c0d0", "00000abc", "ab", "", "漢字漢字漢"]);
    }
}
