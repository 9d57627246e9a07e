//! The speed of a download, as an exponential moving average.
//!
//! Blocks arrive in batches, which can be seconds apart if the bandwidth is limited. So only a rise of the count is a reading, and the
//! speed is measured from one rise to the next. It is unknown before the second rise, and once the next one is overdue.

use crate::state::limits::{SYNC_SAMPLE, SYNC_SMOOTHING, SYNC_STALL, SYNC_STALL_BLOCKS, SYNC_STALL_PAUSES};
use crate::state::topics::time::RunTime;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The smoothed rate of blocks during a synchronization.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The time of the first reading.
    began: RunTime,
    last: (RunTime, u64),
    /// The count at the last update, which may have come too soon to be a reading.
    latest: Option<u64>,
    /// Blocks per second; `None` before the second reading.
    rate: Option<f64>,
    /// How long the last reading was waited for; `None` before the first.
    pause: Option<Duration>,
}

impl Progress {
    pub(crate) fn new(at: RunTime, height: u64) -> Self {
        Self { began: at, last: (at, height), latest: None, rate: None, pause: None }
    }

    pub(crate) fn update(&mut self, at: RunTime, height: u64) {
        let (last, last_height) = self.last;
        let interval = at.since(last);
        let has_risen = height > self.latest.replace(height).unwrap_or(last_height);
        if !has_risen || interval < SYNC_SAMPLE {
            return;
        }

        self.last = (at, height);
        if self.pause.replace(interval).is_none() {
            self.began = at;
            return;
        }

        let measured = height.saturating_sub(last_height) as f64 / interval.as_secs_f64();
        // At the start, smooths over the elapsed time only. Otherwise the first measurement would dominate.
        let smoothing = SYNC_SMOOTHING.min(at.since(self.began));
        let weight = (-interval.as_secs_f64() / smoothing.as_secs_f64()).exp();
        self.rate = Some(self.rate.map_or(measured, |rate| rate * weight + measured * (1.0 - weight)));
    }

    /// The next reading counts as the first.
    pub(super) const fn forget_rate(&mut self) {
        self.rate = None;
        self.pause = None;
    }

    /// Blocks per second, unless the next block is so late that the rate says nothing about the rest.
    pub(crate) fn rate(&self, now: RunTime) -> Option<f64> {
        let rate = self.rate?;
        let idle = now.since(self.last.0);
        let patience = self.pause.unwrap_or_default().saturating_mul(SYNC_STALL_PAUSES).max(SYNC_STALL);
        let has_stalled = idle >= patience && idle.as_secs_f64() * rate >= SYNC_STALL_BLOCKS;
        (!has_stalled).then_some(rate)
    }

    /// Estimated time for the missing blocks; `None` without a rate, and at less than a block in 20 seconds.
    pub(crate) fn eta(&self, now: RunTime, missing: u64) -> Option<Duration> {
        let rate = self.rate(now).filter(|rate| *rate >= 0.05)?;
        Duration::try_from_secs_f64(missing as f64 / rate).ok()
    }
}
