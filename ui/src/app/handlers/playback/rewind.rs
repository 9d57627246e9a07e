//! The rewind buffer: the recent snapshots of a live run, to which the user can go back.

use super::footprint::SizeEstimator;
use rumormill_scenario::state::model::{ClockMode, Snapshot};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// The memory budget in bytes for all snapshots in the rewind buffer: a minute of twelve busy
/// nodes, with a frame every few seconds.
const BUDGET: usize = 16 << 20;
/// The length of the rewind history in snapshots: a minute at four snapshots a second.
const SPAN: usize = 240;
/// The number of snapshots in one rewind step: five seconds at four snapshots a second, whatever
/// the speed of the run is.
const STEP: usize = 20;
/// The minimum number of snapshots in the rewind buffer, however large they are: enough for one
/// whole step.
const MIN_SNAPSHOTS: usize = 2;

struct Kept {
    number: usize,
    /// The estimated memory in bytes that this snapshot adds to the previous kept one.
    bytes: usize,
    snapshot: Arc<Snapshot>,
}

/// A buffer of the last minute of a run's snapshots, within [`BUDGET`]. The larger the snapshots,
/// the fewer are kept, down to one for each rewind step. Beyond that, the history gets shorter.
#[derive(Default)]
pub(super) struct RewindBuffer {
    /// The snapshots that the user can rewind to, oldest first.
    kept: VecDeque<Kept>,
    estimator: SizeEstimator,
    latest: Option<Arc<Snapshot>>,
    /// The number of snapshots received so far, which is also the sequence number of the latest
    /// one.
    count: usize,
    /// The number of snapshots by which the screen is rewound, or 0 for the present.
    behind: usize,
}

impl RewindBuffer {
    /// Adds the latest snapshot to the rewind buffer. Returns the snapshot to show, which is an
    /// older one while the user has rewound.
    pub(super) fn add(&mut self, snapshot: Arc<Snapshot>) -> Arc<Snapshot> {
        if snapshot.recording.is_some() {
            // A replay needs no buffer, because it can seek to any moment.
            return snapshot;
        }
        let is_paused = snapshot.clock.mode == ClockMode::Paused;
        let previous = self.latest.replace(snapshot.clone());
        if is_paused
            && previous.is_some_and(|previous| previous.clock.elapsed == snapshot.clock.elapsed)
        {
            // Don't keep the repeated snapshots of a pause, which would push out the history.
            return self.shown().cloned().unwrap_or(snapshot);
        }
        self.count += 1;

        if self.is_next_due() {
            let bytes = self.estimator.added_bytes(&snapshot);
            self.kept.push_back(Kept { number: self.count, bytes, snapshot: snapshot.clone() });
        }
        while self.reach() >= SPAN || (self.bytes() > BUDGET && self.kept.len() > MIN_SNAPSHOTS) {
            self.kept.pop_front();
        }

        self.behind = self.behind.min(self.reach());
        self.shown().cloned().unwrap_or(snapshot)
    }

    /// Returns whether the next snapshot should be kept. The larger the last kept one was, the
    /// longer the interval, so that the history stays within its memory budget.
    fn is_next_due(&self) -> bool {
        let Some(last) = self.kept.back() else { return true };
        let interval = last.bytes.div_ceil(BUDGET / SPAN).min(STEP);
        self.count - last.number >= interval
    }

    fn bytes(&self) -> usize {
        self.kept.iter().map(|kept| kept.bytes).sum()
    }

    /// Returns the number of snapshots by which the oldest kept one is behind the latest.
    fn reach(&self) -> usize {
        self.kept.front().map_or(0, |oldest| self.count - oldest.number)
    }

    fn shown(&self) -> Option<&Arc<Snapshot>> {
        if self.behind == 0 {
            return self.latest.as_ref();
        }
        self.kept
            .iter()
            .rfind(|kept| kept.number + self.behind <= self.count)
            .map(|kept| &kept.snapshot)
    }

    /// Moves one rewind step back, or towards the present. Returns the snapshot to show, or `None`
    /// if it cannot go further.
    pub(super) fn step(&mut self, back: bool) -> Option<Arc<Snapshot>> {
        let behind = if back {
            (self.behind + STEP).min(self.reach())
        } else {
            self.behind.saturating_sub(STEP)
        };
        if behind == self.behind {
            return None;
        }
        self.behind = behind;
        self.shown().cloned()
    }

    /// Stops rewinding and returns to the present. Returns the latest snapshot, or `None` if it is
    /// already shown.
    pub(super) fn end(&mut self) -> Option<Arc<Snapshot>> {
        if std::mem::take(&mut self.behind) > 0 { self.latest.clone() } else { None }
    }

    /// Returns how far the screen is rewound, in run time, or `None` if it shows the present.
    pub(super) fn age(&self) -> Option<Duration> {
        let (latest, shown) = self.latest.as_ref().zip(self.shown())?;
        (self.behind > 0).then(|| latest.clock.elapsed.saturating_sub(shown.clock.elapsed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::{Clock, LogLine, Snapshot};
    use std::sync::Arc;

    fn snapshot_at(seconds: u64) -> Arc<Snapshot> {
        let clock = Clock { elapsed: Duration::from_secs(seconds), ..Clock::default() };
        Arc::new(Snapshot { generation: seconds, clock, ..Snapshot::default() })
    }

    #[test]
    fn last_moments_are_shown_again_while_the_run_goes_on() {
        let mut rewind = RewindBuffer::default();
        for now in 0..=100 {
            assert_eq!(rewind.add(snapshot_at(now)).generation, now);
        }
        assert_eq!(rewind.age(), None);
        assert_eq!(rewind.step(true).unwrap().generation, 80);
        assert_eq!(rewind.add(snapshot_at(101)).generation, 81);
        assert_eq!(rewind.age(), Some(Duration::from_secs(20)));
        assert_eq!(rewind.step(false).unwrap().generation, 101);
        assert!(rewind.step(false).is_none());
        assert_eq!(rewind.age(), None);
    }

    /// Adds snapshots that each have a new text of this size. Returns the bytes that stay in
    /// memory, and how far back they reach.
    fn keep_large_snapshots(bytes: usize) -> (usize, u64) {
        let mut rewind = RewindBuffer::default();
        let mut lines = Vec::new();
        for now in 0..1_000 {
            let line =
                Arc::new(LogLine { text: String::with_capacity(bytes), ..LogLine::default() });
            lines.push(Arc::downgrade(&line));
            let snapshot = Snapshot { logs: vec![line], ..Snapshot::clone(&snapshot_at(now)) };
            assert_eq!(rewind.add(Arc::new(snapshot)).generation, now);
        }

        let earlier = lines[..999].iter().filter(|line| line.strong_count() > 0).count();
        let oldest = std::iter::from_fn(|| rewind.step(true)).last().unwrap();
        (earlier * bytes, 999 - oldest.generation)
    }

    #[test]
    fn large_snapshots_reach_as_far_back_with_fewer_frames() {
        let (bytes, reach) = keep_large_snapshots(500_000);
        assert!(
            bytes <= BUDGET && (230..240).contains(&reach),
            "{bytes} bytes reach {reach} snapshots back"
        );
    }

    #[test]
    fn huge_snapshots_reach_less_far_but_at_least_one_step() {
        let (bytes, reach) = keep_large_snapshots(4_000_000);
        assert!(bytes <= BUDGET && reach >= 60, "{bytes} bytes reach {reach} snapshots back");

        let (bytes, reach) = keep_large_snapshots(2 * BUDGET);
        assert!(
            bytes <= MIN_SNAPSHOTS * 2 * BUDGET && reach >= STEP as u64,
            "{bytes} bytes reach {reach} snapshots back"
        );
    }

    #[test]
    fn pause_forgets_nothing() {
        let mut rewind = RewindBuffer::default();
        for now in 0..=100 {
            rewind.add(snapshot_at(now));
        }
        let mut paused = Snapshot::clone(&snapshot_at(100));
        paused.clock.mode = ClockMode::Paused;
        for _ in 0..=SPAN {
            rewind.add(Arc::new(paused.clone()));
        }
        assert_eq!(rewind.step(true).unwrap().generation, 80);
    }

    #[test]
    fn old_moments_are_forgotten() {
        let mut rewind = RewindBuffer::default();
        (0..1_000).for_each(|now| drop(rewind.add(snapshot_at(now))));
        let oldest = std::iter::from_fn(|| rewind.step(true)).last().unwrap();
        assert_eq!(oldest.generation, 760);
        // It is kept as long as it is shown.
        assert_eq!(rewind.add(snapshot_at(1_000)).generation, 761);
    }
}
