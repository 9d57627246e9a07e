//! Keeps a simulation at its target speed.

use crate::values::Speed;
use crate::values::format::truncate;
use std::time::Duration;
use web_time::Instant;

/// The most real time by which a simulation catches up with its target speed. One that lags further
/// continues from where it is.
const MAX_LAG: Duration = Duration::from_secs(1);

/// Returns the last instant of the microsecond that begins at `moment`.
///
/// The clock of a simulation has whole microseconds. A payment or a note can be due within one, and
/// the clock shows it at its start.
pub(super) const fn end_of_microsecond(moment: Duration) -> Duration {
    moment.saturating_add(Duration::from_nanos(999))
}

/// Computes how far a run should be at a moment of real time.
pub(super) struct Pace {
    pub(super) speed: Speed,
    pub(super) is_paused: bool,
    /// A moment of real time and the run time that it corresponds to, from which later targets are
    /// computed.
    anchor: (Instant, Duration),
    /// How far the run lagged behind its target at the last measurement, in real time. Always zero
    /// at full speed.
    pub(super) lag: Duration,
}

impl Pace {
    pub(super) fn new(speed: Speed, now: Instant) -> Self {
        Self { speed, is_paused: false, anchor: (now, Duration::ZERO), lag: Duration::ZERO }
    }

    /// Sets the speed and the paused state, and continues from the run time `elapsed`.
    pub(super) fn set(&mut self, speed: Speed, is_paused: bool, now: Instant, elapsed: Duration) {
        *self = Self { speed, is_paused, anchor: (now, elapsed), lag: Duration::ZERO };
    }

    /// Resumes pacing from the run time `elapsed` at the instant `now`, without trying to catch up
    /// on the real time that passed before.
    pub(super) fn restart(&mut self, now: Instant, elapsed: Duration) {
        self.set(self.speed, self.is_paused, now, elapsed);
    }

    /// Returns the run time that the simulation should have reached by `now`, or `None` at full
    /// speed.
    pub(super) fn target(&mut self, now: Instant, elapsed: Duration) -> Option<Duration> {
        if self.speed == Speed::FULL {
            return None;
        }
        let (anchor_instant, anchor_run_time) = self.anchor;
        let real_time = now.saturating_duration_since(anchor_instant);
        let target = anchor_run_time.saturating_add(self.speed.run_time(real_time));

        let behind = target.saturating_sub(elapsed);
        self.lag = self.speed.real_time(behind);
        if behind > self.speed.run_time(MAX_LAG) {
            self.anchor = (now, elapsed);
            return Some(elapsed);
        }
        // Whole milliseconds give the user's actions times that are easy to read in a saved run.
        // Slow motion needs finer steps.
        let is_slow = self.speed.percent() < Speed::REAL.percent();
        Some(if is_slow { target } else { truncate(target, Duration::from_millis(1)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn run_follows_its_speed_and_does_not_catch_up_after_a_long_lag() {
        let start = Instant::now();
        let second = Duration::from_secs(1);
        let mut pace = Pace::new(Speed::new(1_000), start);
        assert_eq!(pace.target(start + second, 5 * second), Some(10 * second));
        assert_eq!(pace.lag, second / 2, "five seconds of run time at ten per second");
        // Eleven seconds of run time behind: it continues from where it is.
        assert_eq!(pace.target(start + 2 * second, 9 * second), Some(9 * second));
        assert_eq!(pace.lag, 11 * second / 10);
        assert_eq!(pace.target(start + 3 * second, 10 * second), Some(19 * second));
        assert_eq!(pace.lag, 9 * second / 10);
        pace.set(Speed::FULL, false, start, second);
        assert_eq!(pace.target(start + second, second), None);
        assert_eq!(pace.lag, Duration::ZERO);
    }
}
