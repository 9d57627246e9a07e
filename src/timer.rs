//! Timers that repeat.

use std::time::Duration;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at};

/// Returns a timer that fires at `start` and then every `period`. After the process was stopped or
/// the machine slept, it fires once, and not for each period that it missed.
pub(crate) fn every(period: Duration, start: Instant) -> Interval {
    let mut timer = interval_at(start, period);
    timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
    timer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn missed_periods_fire_once() {
        let period = Duration::from_millis(20);
        let now = Instant::now();
        let mut timer = every(period, now - 50 * period);
        timer.tick().await;
        assert!(timer.tick().await >= now + period);
    }
}
