//! The speed of a download, as an exponential moving average.

use crate::state::limits::{SYNC_SAMPLE, SYNC_SMOOTHING, SYNC_STALL, SYNC_STALL_BLOCKS};
use crate::state::topics::time::RunTime;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The smoothed rate of blocks during a synchronization.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    began: RunTime,
    last: (RunTime, u64),
    /// Blocks per second; `None` before the first measurement.
    rate: Option<f64>,
    /// When blocks last arrived, and the rate then.
    advanced: Option<(RunTime, f64)>,
}

impl Progress {
    pub(crate) fn new(at: RunTime, height: u64) -> Self {
        Self { began: at, last: (at, height), rate: None, advanced: None }
    }

    pub(crate) fn update(&mut self, at: RunTime, height: u64) {
        let (last, last_height) = self.last;
        let interval = at.since(last);
        if interval < SYNC_SAMPLE {
            return;
        }
        let measured = height.saturating_sub(last_height) as f64 / interval.as_secs_f64();
        // At the start, smooths over the elapsed time only. Otherwise the first measurement would dominate.
        let smoothing = SYNC_SMOOTHING.min(at.since(self.began));
        let weight = (-interval.as_secs_f64() / smoothing.as_secs_f64()).exp();
        self.rate = Some(self.rate.map_or(measured, |rate| rate * weight + measured * (1.0 - weight)));
        self.last = (at, height);
        if height > last_height {
            self.advanced = self.rate.map(|rate| (at, rate));
        }
    }

    /// Whether the next block is so late that the rate says nothing about the rest.
    fn has_stalled(&self, now: RunTime) -> bool {
        self.advanced.is_some_and(|(at, rate)| {
            let idle = now.since(at);
            idle >= SYNC_STALL && idle.as_secs_f64() * rate >= SYNC_STALL_BLOCKS
        })
    }

    /// Blocks per second. After a second without progress the rate falls, and it is zero once the next block is overdue.
    pub(crate) fn rate(&self, now: RunTime) -> f64 {
        if self.has_stalled(now) {
            return 0.0;
        }
        let idle = now.since(self.last.0).saturating_sub(Duration::from_secs(1));
        self.rate.unwrap_or(0.0) * (-idle.as_secs_f64() / SYNC_SMOOTHING.as_secs_f64()).exp()
    }

    /// Estimated time for the missing blocks; `None` at less than a block in 20 seconds, and while none arrive.
    pub(crate) fn eta(&self, now: RunTime, missing: u64) -> Option<Duration> {
        let rate = Some(self.rate(now)).filter(|rate| *rate >= 0.05)?;
        Duration::try_from_secs_f64(missing as f64 / rate).ok()
    }
}
