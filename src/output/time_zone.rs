//! The time of day on this machine.

use rumormill_node::proto::Time;
use rumormill_scenario::run::{clock_lead, system_time};
use rumormill_ui::TimeZone;
use std::sync::LazyLock;
use std::time::Duration;
use time::{OffsetDateTime, UtcOffset};

/// The local time zone. It shows times as the system clock does, even after that was set back.
pub(crate) const LOCAL: TimeZone =
    TimeZone(|at| zone_offset(at).saturating_sub(excess(at, *START, clock_lead())));

static START: LazyLock<Time> = LazyLock::new(system_time);

/// Records when this process started. Call it before the process takes any timestamp.
pub(crate) fn note_start() {
    LazyLock::force(&START);
}

/// Returns the local time zone's offset from UTC at a given time, in seconds, or 0 if the system
/// doesn't report it.
fn zone_offset(at: Time) -> i32 {
    let at = OffsetDateTime::from_unix_timestamp_nanos(i128::from(at.0) * 1_000).ok();
    at.and_then(|at| UtcOffset::local_offset_at(at).ok()).map_or(0, UtcOffset::whole_seconds)
}

/// Returns how many seconds the timestamp `at` is ahead of the system clock. Timestamps from before
/// the `start` of this process were taken by another one, so they aren't ahead.
fn excess(at: Time, start: Time, lead: Duration) -> i32 {
    if at < start { 0 } else { lead.as_secs_f64().round() as i32 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_times_of_this_process_follow_a_clock_that_was_set_back() {
        let lead = Duration::from_millis(3_599_999);
        assert_eq!(excess(Time(100), Time(100), lead), 3_600);
        assert_eq!(excess(Time(99), Time(100), lead), 0);
    }
}
