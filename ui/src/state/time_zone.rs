//! Times as the dashboard shows them: the time of day for real nodes, and run times in an
//! experiment.

use super::UiState;
use rumormill_scenario::state::model::{LogLine, RecentEvent, Time};
use rumormill_scenario::values::format;
use std::time::Duration;

/// A time zone, as a function that returns how many seconds local time is ahead of UTC at a given
/// moment. The default is UTC.
#[derive(Clone, Copy, Debug)]
pub struct TimeZone(pub fn(Time) -> i32);

impl Default for TimeZone {
    fn default() -> Self {
        Self(|_| 0)
    }
}

impl TimeZone {
    fn local(self, at: Time) -> Duration {
        Duration::from_secs(at.since(Time(0)).as_secs().saturating_add_signed(self.0(at).into()))
    }

    /// Formats a moment as the local time of day, with its date unless it was shortly before `now`.
    pub fn date_and_time(self, at: Time, now: Time) -> String {
        format::date_and_time(self.local(at), self.local(now))
    }
}

impl UiState {
    fn time_of_day(&self, at: Duration) -> Option<String> {
        self.snapshot
            .clock
            .origin
            .map(|origin| format::time_of_day(self.time_zone.local(origin + at)))
    }

    /// Formats a time of the run in whole seconds, as the time of day for real nodes.
    pub(crate) fn time(&self, at: Duration) -> String {
        self.time_of_day(at).unwrap_or_else(|| format::minutes(at))
    }

    /// Formats a time of the run as precisely as eight columns allow.
    pub(crate) fn moment(&self, at: Duration) -> String {
        self.time_of_day(at).unwrap_or_else(|| format::moment(at))
    }

    /// Formats a time of the run with milliseconds.
    pub(crate) fn exact_time(&self, at: Duration) -> String {
        let millis = |origin: Time| (origin + at).as_millis() % 1_000;
        let of_day = self.time_of_day(at).zip(self.snapshot.clock.origin);
        of_day.map_or_else(
            || format::seconds(at),
            |(time, origin)| format!("{time}.{:03}", millis(origin)),
        )
    }

    /// Formats a time of the run that can be days ago, with its date if necessary.
    pub(crate) fn date_and_time(&self, at: Duration) -> String {
        let clock = self.snapshot.clock;
        clock.origin.map_or_else(
            || format::minutes(at),
            |origin| self.time_zone.date_and_time(origin + at, origin + clock.elapsed),
        )
    }

    /// Formats the time of a log line, which can be from the previous run.
    pub(crate) fn log_time(&self, line: &LogLine) -> String {
        let Some((before, origin)) = line.before_start.zip(self.snapshot.clock.origin) else {
            return self.moment(line.at);
        };
        format::time_of_day(self.time_zone.local(Time(0) + origin.since(Time(0) + before)))
    }

    /// Formats the time of an event, with its date if necessary, since events can be days old.
    pub(crate) fn event_time(&self, event: &RecentEvent) -> String {
        let clock = self.snapshot.clock;
        clock.origin.map_or_else(
            || format::minutes(event.at),
            |origin| self.time_zone.date_and_time(event.time, origin + clock.elapsed),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_moment_has_its_local_date() {
        // 2023-11-14 22:13:20 UTC
        let zone = TimeZone(|_| 2 * 3_600);
        let at = Time::from_millis(1_700_000_000_000);
        assert_eq!(zone.date_and_time(at, at + Duration::from_secs(3_600)), "00:13:20");
        assert_eq!(zone.date_and_time(at, at + Duration::from_secs(86_400)), "11-15 00:13");
        assert_eq!(TimeZone(|_| -3_600).date_and_time(Time::MAX, Time::MAX).len(), 8);
    }
}
