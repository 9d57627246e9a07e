//! The speed of a download, as an exponential moving average.
//!
//! Blocks arrive in batches, which can be seconds apart if the bandwidth is limited. So only a rise
//! of the count is a reading, and the speed is measured from one rise to the next. It is unknown
//! before the second rise, and once the next one is overdue.
//!
//! The time left would swing with that speed. It goes by a longer average instead, and follows even
//! that only once it has clearly changed. A download starts slowly, so there is no time left until
//! that average has settled.

use crate::state::limits::{
    ESTIMATE_EVIDENCE, ESTIMATE_OUTRUN, ESTIMATE_REACH, ESTIMATE_SMOOTHING, ESTIMATE_TOLERANCE,
    SYNC_SAMPLE, SYNC_SMOOTHING, SYNC_STALL, SYNC_STALL_BLOCKS, SYNC_STALL_PAUSES,
};
use crate::state::topics::time::RunTime;
use crate::values::format;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The smoothed rate of blocks during a synchronization.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The time of the first reading of the block count.
    began: RunTime,
    /// The time and the block count of the last reading.
    last: (RunTime, u64),
    /// The block count at the last update, even if that update came too soon after the previous one
    /// to be used for measuring the speed.
    latest: Option<u64>,
    /// The smoothed speed in blocks per second, or `None` before the second reading.
    rate: Option<f64>,
    /// The interval between the last two readings of the block count, or `None` before the first.
    pause: Option<Duration>,
    /// The long-term speed, from which the time left is estimated. `None` before the second
    /// reading, and in the histories of earlier releases.
    pace: Option<Pace>,
}

/// The long-term average speed of a download, in blocks per second.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Pace {
    average: f64,
    /// The average speed at its last significant change, from which the time left is estimated.
    held: f64,
    /// Since when the average speed has been steady. Once the average covers its full smoothing
    /// time, only a large increase resets this, because the time left would otherwise flicker.
    /// `None` in the histories of earlier releases.
    steady_since: Option<RunTime>,
}

impl Pace {
    fn new(average: f64, at: RunTime) -> Self {
        Self { average, held: average, steady_since: Some(at) }
    }

    /// Returns this pace updated with a new average speed. The `held` speed, from which the time
    /// left is estimated, changes only if the average differs from it by more than the tolerance.
    fn follow(self, average: f64, elapsed: Duration, at: RunTime) -> Self {
        let Some(steady_since) = self.steady_since else { return Self::new(average, at) };
        if (self.held / ESTIMATE_TOLERANCE..=self.held * ESTIMATE_TOLERANCE).contains(&average) {
            return Self { average, ..self };
        }

        let has_settled = elapsed >= ESTIMATE_SMOOTHING && average < self.held * ESTIMATE_OUTRUN;
        Self::new(average, if has_settled { steady_since } else { at })
    }
}

impl Progress {
    pub(crate) fn new(at: RunTime, height: u64) -> Self {
        Self { began: at, last: (at, height), latest: None, rate: None, pause: None, pace: None }
    }

    /// Records that the count of blocks is `height`. Updates the speeds if the count has risen and
    /// enough time has passed since the last measurement.
    pub(crate) fn update(&mut self, at: RunTime, height: u64) {
        let (last_at, last_height) = self.last;
        let interval = at.since(last_at);
        let has_risen = height > self.latest.unwrap_or(last_height);
        self.latest = Some(height);
        if !has_risen || interval < SYNC_SAMPLE {
            return;
        }

        let is_first_reading = self.pause.is_none();
        self.last = (at, height);
        self.pause = Some(interval);
        if is_first_reading {
            self.began = at;
            return;
        }

        let measured = height.saturating_sub(last_height) as f64 / interval.as_secs_f64();
        let elapsed = at.since(self.began);
        let smooth = |earlier: Option<f64>, smoothing: Duration| {
            // At the start, smooth over the elapsed time only, so that the first measurement
            // doesn't dominate.
            let weight = (-interval.as_secs_f64() / smoothing.min(elapsed).as_secs_f64()).exp();
            earlier.map_or(measured, |earlier| earlier * weight + measured * (1.0 - weight))
        };
        self.rate = Some(smooth(self.rate, SYNC_SMOOTHING));

        let average = smooth(self.pace.map(|pace| pace.average), ESTIMATE_SMOOTHING);
        self.pace = Some(match self.pace {
            Some(pace) => pace.follow(average, elapsed, at),
            None => Pace::new(average, at),
        });
    }

    /// Discards the measured speed, so that the next reading counts as the first.
    pub(super) const fn forget_rate(&mut self) {
        self.rate = None;
        self.pause = None;
        self.pace = None;
    }

    /// Returns the download speed in blocks per second, unless the next block is so late that the
    /// rate says nothing about the rest.
    pub(crate) fn rate(&self, now: RunTime) -> Option<f64> {
        let rate = self.rate?;
        let idle = now.since(self.last.0);
        let patience =
            self.pause.unwrap_or_default().saturating_mul(SYNC_STALL_PAUSES).max(SYNC_STALL);
        let has_stalled = idle >= patience && idle.as_secs_f64() * rate >= SYNC_STALL_BLOCKS;
        (!has_stalled).then_some(rate)
    }

    /// Estimated time for the missing blocks; `None` without a steady rate, and at less than a
    /// block in 20 seconds.
    pub(crate) fn eta(&self, now: RunTime, missing: u64) -> Option<Duration> {
        let rate = self.rate(now).filter(|rate| *rate >= 0.05)?;
        // The long-term speed is out of date if the current one has left it far behind.
        let pace = self.pace.filter(|pace| rate < pace.held * ESTIMATE_OUTRUN)?;
        let left = Duration::try_from_secs_f64(missing as f64 / pace.held).ok()?;

        // The longer the estimate, the longer the speed must have been steady.
        let (shortest, longest) = ESTIMATE_EVIDENCE;
        let (last_at, _) = self.last;
        let steady_for = last_at.since(pace.steady_since?);
        let needed = (left / ESTIMATE_REACH).clamp(shortest, longest);
        (steady_for >= needed).then(|| format::round_estimate(left))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u64) -> RunTime {
        RunTime::new(Duration::from_secs(second))
    }

    /// The seconds left after each second of a download of 20,000 blocks.
    fn estimates(blocks_in: impl Fn(u64) -> u64) -> Vec<u64> {
        let (mut progress, mut height) = (Progress::new(at(0), 0), 0);
        let mut estimates = Vec::new();
        for second in 1.. {
            height += blocks_in(second);
            if height >= 20_000 {
                break;
            }
            progress.update(at(second), height);
            estimates.extend(progress.eta(at(second), 20_000 - height).map(|left| left.as_secs()));
        }
        estimates
    }

    #[test]
    fn time_left_does_not_swing_with_the_speed() {
        let estimates = estimates(|second| if second % 10 < 5 { 60 } else { 140 });
        assert!(estimates[20..].is_sorted_by(|earlier, later| earlier >= later), "{estimates:?}");
        assert!((80..=120).contains(&estimates[estimates.len() - 100]), "{estimates:?}");
    }

    #[test]
    fn time_left_waits_for_the_speed_to_settle() {
        let estimates = estimates(|second| (1 << second.min(10)).min(400));
        assert!(estimates.len() >= 30, "{estimates:?}");
        assert!(estimates.iter().all(|left| *left <= 90), "{estimates:?}");
    }

    #[test]
    fn slow_start_does_not_promise_most_of_an_hour() {
        let estimates = estimates(|second| if second <= 8 { 7 } else { 3_000 });
        assert!(estimates.iter().all(|left| *left <= 30), "{estimates:?}");
    }

    #[test]
    fn pauses_for_headers_do_not_make_the_time_left_flicker() {
        let mut progress = Progress::new(at(0), 0);
        let mut height = 0;
        for second in (1..200).filter(|second| second % 20 < 10) {
            height += 200;
            progress.update(at(second), height);
            assert!(
                second < 60 || progress.eta(at(second), 30_000 - height).is_some(),
                "after {second} s"
            );
        }
    }

    #[test]
    fn time_left_follows_a_lasting_change() {
        let estimates = estimates(|second| if second < 50 { 200 } else { 20 });
        assert!((240..=360).contains(&estimates[estimates.len() - 300]), "{estimates:?}");
    }
}
