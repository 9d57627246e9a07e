//! Speed and progress of a synchronization, as text.

use super::history::Shift;
use super::limits::{SYNC_SAMPLE, SYNC_SMOOTHING, SYNC_STALL, SYNC_STALL_BLOCKS};
use crate::values::format_duration;
use rumormill_node::proto::SyncPhase;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Lowest and highest width of the bar, in columns.
const BAR: (usize, usize) = (8, 40);

/// The smoothed rate of blocks during a synchronization.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Progress {
    began: Duration,
    last: (Duration, u64),
    /// Blocks per second; `None` before the first measurement.
    rate: Option<f64>,
    /// When blocks last arrived, and the rate then.
    advanced: Option<(Duration, f64)>,
}

impl Progress {
    pub(super) fn new(at: Duration, height: u64) -> Self {
        Self { began: at, last: (at, height), rate: None, advanced: None }
    }

    pub(super) fn update(&mut self, at: Duration, height: u64) {
        let (last, last_height) = self.last;
        let interval = at.saturating_sub(last);
        if interval < SYNC_SAMPLE {
            return;
        }
        let measured = height.saturating_sub(last_height) as f64 / interval.as_secs_f64();
        // At the start, smooths over the elapsed time only. Otherwise the first measurement would dominate.
        let smoothing = SYNC_SMOOTHING.min(at.saturating_sub(self.began));
        let weight = (-interval.as_secs_f64() / smoothing.as_secs_f64()).exp();
        self.rate = Some(self.rate.map_or(measured, |rate| rate * weight + measured * (1.0 - weight)));
        self.last = (at, height);
        if height > last_height {
            self.advanced = self.rate.map(|rate| (at, rate));
        }
    }

    /// Moves all its moments.
    pub(super) fn shift(&mut self, shift: Shift<'_>) {
        [&mut self.began, &mut self.last.0].into_iter().chain(self.advanced.iter_mut().map(|(at, _)| at)).for_each(shift);
    }

    /// Whether the next block is so late that the rate says nothing about the rest.
    fn has_stalled(&self, now: Duration) -> bool {
        self.advanced.is_some_and(|(at, rate)| {
            let idle = now.saturating_sub(at);
            idle >= SYNC_STALL && idle.as_secs_f64() * rate >= SYNC_STALL_BLOCKS
        })
    }

    /// Blocks per second. After a second without progress the rate falls.
    pub(super) fn rate(&self, now: Duration) -> f64 {
        let idle = now.saturating_sub(self.last.0).saturating_sub(Duration::from_secs(1));
        self.rate.unwrap_or(0.0) * (-idle.as_secs_f64() / SYNC_SMOOTHING.as_secs_f64()).exp()
    }

    /// Estimated time for the missing blocks; `None` at less than a block in 20 seconds, and while none arrive.
    pub(super) fn eta(&self, now: Duration, missing: u64) -> Option<Duration> {
        let rate = Some(self.rate(now)).filter(|rate| *rate >= 0.05 && !self.has_stalled(now))?;
        Duration::try_from_secs_f64(missing as f64 / rate).ok()
    }
}

/// How far a node's synchronization is.
pub(super) struct SyncStatus<'a> {
    pub phase: SyncPhase,
    pub height: u64,
    pub headers: u64,
    pub target: u64,
    /// Downloaded part of the state in percent.
    pub state: Option<u8>,
    pub progress: &'a Progress,
}

impl SyncStatus<'_> {
    fn percent(&self) -> u64 {
        let of_target = |height: u64| (u128::from(height) * 100 / u128::from(self.target.max(1))).min(100) as u64;
        match self.phase {
            // How many there are is unknown until the first ones arrive.
            SyncPhase::Discovering | SyncPhase::Headers if self.target <= self.height => 0,
            SyncPhase::Headers => of_target(self.headers),
            SyncPhase::State => self.state.unwrap_or(0).into(),
            _ => of_target(self.height),
        }
    }

    /// Percentage, speed and remaining time, as far as they are known: `43%, 850 blocks/s, 13 s left`.
    pub(super) fn details(&self, now: Duration) -> String {
        let mut text = format!("{}%", self.percent());
        if matches!(self.phase, SyncPhase::Blocks | SyncPhase::Validating)
            && let Some(left) = self.progress.eta(now, self.target.saturating_sub(self.height))
        {
            let left = format_duration(Duration::from_secs(left.as_secs().max(1)));
            let rate = self.progress.rate(now);
            let decimals = usize::from(rate < 10.0);
            text.push_str(&format!(", {rate:.decimals$} blocks/s, {left} left"));
        }
        text
    }

    /// A bar for a terminal with this many columns.
    pub(super) fn bar(&self, node: &str, now: Duration, columns: usize) -> String {
        let what = match self.phase {
            SyncPhase::Headers => "headers",
            SyncPhase::State => "state",
            _ => "blocks",
        };
        let details = self.details(now);
        let room = columns.saturating_sub(node.len() + what.len() + details.len() + 7);
        if room < BAR.0 {
            return format!("{node} {what} {details}").chars().take(columns.saturating_sub(1)).collect();
        }
        let room = room.min(BAR.1);
        format!("{node} {what} {} {details}", progress_bar(room, self.percent(), 100))
    }
}

/// A bar of this width between brackets, filled for the part `done` of `all`.
pub fn progress_bar(width: usize, done: u64, all: u64) -> String {
    let filled = (done.min(all) * width as u64 / all.max(1)) as usize;
    format!("[{}{}]", "#".repeat(filled), "-".repeat(width - filled))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(phase: SyncPhase, progress: &Progress) -> SyncStatus<'_> {
        SyncStatus { phase, height: 5_000, headers: 15_000, target: 20_000, state: Some(7), progress }
    }

    fn halfway() -> Progress {
        let mut progress = Progress::new(Duration::ZERO, 0);
        (1..=10).for_each(|second| progress.update(Duration::from_secs(second), second * 500));
        progress
    }

    #[test]
    fn details_name_percentage_speed_and_remaining_time() {
        let (progress, now) = (halfway(), Duration::from_secs(10));
        assert_eq!(status(SyncPhase::Blocks, &progress).details(now), "25%, 500 blocks/s, 30s left");
        assert_eq!(status(SyncPhase::Headers, &progress).details(now), "75%");
        assert_eq!(status(SyncPhase::State, &progress).details(now), "7%");
        assert_eq!(status(SyncPhase::Blocks, &Progress::default()).details(now), "25%");
    }

    #[test]
    fn stalled_download_has_no_remaining_time() {
        let mut progress = halfway();
        (11..=12).for_each(|second| progress.update(Duration::from_secs(second), 5_000));
        assert_eq!(status(SyncPhase::Blocks, &progress).details(Duration::from_secs(12)), "25%");
        progress.update(Duration::from_secs(13), 5_500);
        assert!(progress.eta(Duration::from_secs(13), 100).is_some());
    }

    #[test]
    fn low_speed_has_a_decimal() {
        let mut progress = Progress::new(Duration::ZERO, 0);
        (1..=10).for_each(|block| progress.update(Duration::from_secs(2 * block), block));
        let details = status(SyncPhase::Blocks, &progress).details(Duration::from_secs(20));
        assert!(details.contains(" 0.5 blocks/s"), "{details}");
    }

    #[test]
    fn bar_fits_the_terminal() {
        let (progress, now) = (halfway(), Duration::from_secs(10));
        let status = status(SyncPhase::Blocks, &progress);
        let bar = format!("n0 blocks [{}{}] 25%, 500 blocks/s, 30s left", "#".repeat(10), "-".repeat(30));
        assert_eq!(status.bar("n0", now, 120), bar);
        for columns in 0..120 {
            assert!(status.bar("n0", now, columns).len() < columns.max(1), "{columns} columns");
        }
        assert_eq!(status.bar("n0", now, 45), "n0 blocks 25%, 500 blocks/s, 30s left");
    }
}
