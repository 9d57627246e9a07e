//! Speed and progress of a synchronization, as text.

use crate::state::topics::sync::Progress;
use crate::state::topics::time::RunTime;
use crate::values::format_duration;
use rumormill_node::proto::SyncPhase;
use std::time::Duration;

/// The minimum and maximum width of the sync progress bar, in columns.
const BAR: (usize, usize) = (8, 40);

/// The progress of a node's synchronization, to be printed as text or as a bar.
pub(super) struct SyncLine<'a> {
    pub phase: SyncPhase,
    pub height: u64,
    pub headers: u64,
    pub target: u64,
    /// Downloaded part of the state in percent.
    pub state: Option<u8>,
    pub progress: &'a Progress,
}

impl SyncLine<'_> {
    fn percent(&self) -> u64 {
        let of_target = |height: u64| {
            (u128::from(height) * 100 / u128::from(self.target.max(1))).min(100) as u64
        };
        match self.phase {
            // The number of headers to download is unknown until the first ones arrive.
            SyncPhase::Discovering | SyncPhase::Headers if self.target <= self.height => 0,
            SyncPhase::Headers => of_target(self.headers),
            SyncPhase::State => self.state.unwrap_or(0).into(),
            _ => of_target(self.height),
        }
    }

    /// Percentage, speed and remaining time, as far as they are known:
    /// `43%, 850 blocks/s, 13 s left`.
    pub(super) fn details(&self, now: RunTime) -> String {
        let mut text = format!("{}%", self.percent());
        if matches!(self.phase, SyncPhase::Blocks | SyncPhase::Validating)
            && let Some(rate) = self.progress.rate(now)
        {
            let decimals = usize::from(rate < 10.0);
            text.push_str(&format!(", {rate:.decimals$} blocks/s"));
            if let Some(left) = self.progress.eta(now, self.target.saturating_sub(self.height)) {
                let left = format_duration(Duration::from_secs(left.as_secs().max(1)));
                text.push_str(&format!(", {left} left"));
            }
        }
        text
    }

    /// Formats the sync progress as a line with a bar, for a terminal with this many columns.
    pub(super) fn bar(&self, node: &str, now: RunTime, columns: usize) -> String {
        let what = match self.phase {
            SyncPhase::Headers => "headers",
            SyncPhase::State => "state",
            _ => "blocks",
        };
        let details = self.details(now);
        let room = columns.saturating_sub(node.len() + what.len() + details.len() + 7);
        if room < BAR.0 {
            return format!("{node} {what} {details}")
                .chars()
                .take(columns.saturating_sub(1))
                .collect();
        }
        let room = room.min(BAR.1);
        format!("{node} {what} {} {details}", progress_bar(room, self.percent(), 100))
    }
}

/// Formats a text progress bar with `width` cells between brackets, filled in the proportion of
/// `done` to `all`.
pub fn progress_bar(width: usize, done: u64, all: u64) -> String {
    let filled = (done.min(all) * width as u64 / all.max(1)) as usize;
    format!("[{}{}]", "#".repeat(filled), "-".repeat(width - filled))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u64) -> RunTime {
        RunTime::new(Duration::from_secs(second))
    }

    fn status(phase: SyncPhase, progress: &Progress) -> SyncLine<'_> {
        SyncLine { phase, height: 5_000, headers: 15_000, target: 20_000, state: Some(7), progress }
    }

    fn halfway() -> Progress {
        let mut progress = Progress::new(at(0), 0);
        (1..=10).for_each(|second| progress.update(at(second), second * 500));
        progress
    }

    #[test]
    fn details_name_percentage_speed_and_remaining_time() {
        let (progress, now) = (halfway(), at(10));
        assert_eq!(
            status(SyncPhase::Blocks, &progress).details(now),
            "25%, 500 blocks/s, 30s left"
        );
        assert_eq!(status(SyncPhase::Headers, &progress).details(now), "75%");
        assert_eq!(status(SyncPhase::State, &progress).details(now), "7%");
        assert_eq!(status(SyncPhase::Blocks, &Progress::default()).details(now), "25%");
    }

    #[test]
    fn stalled_download_has_no_remaining_time() {
        let mut progress = halfway();
        (11..=12).for_each(|second| progress.update(at(second), 5_000));
        assert_eq!(status(SyncPhase::Blocks, &progress).details(at(12)), "25%");
        progress.update(at(13), 5_500);
        assert!(progress.eta(at(13), 100).is_some());
    }

    #[test]
    fn batches_have_a_steady_speed() {
        let mut progress = Progress::new(at(0), 0);
        for second in 1..=30 {
            // A batch of 15 blocks every three seconds, and reports without news in between.
            let height = second / 3 * 15;
            if second % 3 == 0 {
                progress.update(at(second), height - 14);
            }
            progress.update(at(second), height);

            let rate = progress.rate(at(second) + Duration::from_millis(900));
            assert_eq!(rate.map(f64::round), (second >= 6).then_some(5.0), "after {second} s");
        }
    }

    #[test]
    fn low_speed_has_a_decimal() {
        let mut progress = Progress::new(at(0), 0);
        (1..=10).for_each(|block| progress.update(at(2 * block), block));
        let details = status(SyncPhase::Blocks, &progress).details(at(20));
        assert!(details.contains(" 0.5 blocks/s"), "{details}");
    }

    #[test]
    fn bar_fits_the_terminal() {
        let (progress, now) = (halfway(), at(10));
        let status = status(SyncPhase::Blocks, &progress);
        let bar =
            format!("n0 blocks [{}{}] 25%, 500 blocks/s, 30s left", "#".repeat(10), "-".repeat(30));
        assert_eq!(status.bar("n0", now, 120), bar);
        for columns in 0..120 {
            assert!(status.bar("n0", now, columns).len() < columns.max(1), "{columns} columns");
        }
        assert_eq!(status.bar("n0", now, 45), "n0 blocks 25%, 500 blocks/s, 30s left");
    }
}
