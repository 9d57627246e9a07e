//! Run control: the next speed, the position in a replay, and the last moments of a live run.

use super::footprint::Scale;
use rumormill_scenario::state::model::{Clock, ClockMode, Recording, Snapshot, UserCommand};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// Speeds that `+` and `-` step through, in percent of real time.
const SPEEDS: [u32; 11] = [10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, Clock::FULL_SPEED];
/// Distance of a seek.
const SEEK: Duration = Duration::from_secs(5);
/// Within this time after a mark, the previous mark is the one before it, as in music players.
const MARK_GRACE: Duration = Duration::from_secs(1);
/// Snapshots after which a requested value is dropped if the run has not adopted it.
const REQUEST_SNAPSHOTS: u8 = 3;

/// Remembers requested values until snapshots show them, so that several quick key presses add up.
#[derive(Debug, Default)]
pub(crate) struct PlaybackControl {
    speed: Request<u32>,
    position: Request<Duration>,
}

/// A requested value, and for how many more snapshots it is valid.
#[derive(Debug, Default)]
struct Request<T>(Option<(T, u8)>);

impl<T: Copy> Request<T> {
    fn set(&mut self, value: T) {
        self.0 = Some((value, REQUEST_SNAPSHOTS));
    }

    fn get(&self) -> Option<T> {
        self.0.map(|(value, _)| value)
    }

    fn age(&mut self) {
        self.0 = self.0.filter(|(_, left)| *left > 1).map(|(value, left)| (value, left - 1));
    }
}

impl PlaybackControl {
    pub(crate) fn snapshot_received(&mut self) {
        self.speed.age();
        self.position.age();
    }

    /// Returns `None` at the lowest and the highest speed.
    pub(crate) fn change_speed(&mut self, snapshot: &Snapshot, up: bool) -> Option<UserCommand> {
        let now = self.speed.get().unwrap_or(snapshot.clock.speed_percent);
        let next = if up { SPEEDS.iter().find(|speed| **speed > now) } else { SPEEDS.iter().rev().find(|speed| **speed < now) };
        let next = *next?;
        self.speed.set(next);
        Some(UserCommand::Speed(next))
    }

    fn position(&self, snapshot: &Snapshot) -> Duration {
        self.position.get().unwrap_or(snapshot.clock.position())
    }

    fn seek_to(&mut self, to: Duration) -> UserCommand {
        self.position.set(to);
        UserCommand::Seek(to)
    }

    /// Seeks a few seconds, within the recording.
    pub(crate) fn seek(&mut self, snapshot: &Snapshot, forward: bool) -> Option<UserCommand> {
        let recording = snapshot.recording.as_ref()?;
        let now = self.position(snapshot);
        Some(self.seek_to(if forward { now.saturating_add(SEEK).min(recording.length) } else { now.saturating_sub(SEEK) }))
    }

    /// Seeks to the start or the end.
    pub(crate) fn seek_to_end(&mut self, recording: &Recording, last: bool) -> UserCommand {
        self.seek_to(if last { recording.length } else { Duration::ZERO })
    }

    /// Seeks to the next or the previous mark, if there is one.
    pub(crate) fn seek_mark(&mut self, snapshot: &Snapshot, next: bool) -> Option<UserCommand> {
        let marks = &snapshot.recording.as_ref()?.marks;
        let now = self.position(snapshot);
        let (at, _) = if next {
            marks.iter().find(|(at, _)| *at > now)
        } else {
            marks.iter().rev().find(|(at, _)| at.saturating_add(MARK_GRACE) < now)
        }?;
        Some(self.seek_to(*at))
    }
}

/// Bytes of all snapshots that are kept: a minute of twelve busy nodes, with a frame every few seconds.
const BUDGET: usize = 16 << 20;
/// How many snapshots back the history goes: a minute at four snapshots a second.
const SPAN: usize = 240;
/// How far one step goes back: five seconds at four snapshots a second, whatever the speed of the run is.
const STEP: usize = 20;
/// The fewest snapshots that are kept, however large they are: enough for one whole step.
const MIN_SNAPSHOTS: usize = 2;

struct Kept {
    number: usize,
    /// What it adds to the one before.
    bytes: usize,
    snapshot: Arc<Snapshot>,
}

/// The last minute of a run, within [`BUDGET`]. The larger the snapshots, the fewer frames the past has, down to one for each step.
/// Beyond that, it gets shorter.
#[derive(Default)]
pub(crate) struct History {
    /// Oldest first.
    kept: VecDeque<Kept>,
    scale: Scale,
    latest: Option<Arc<Snapshot>>,
    /// The number of the latest one.
    count: usize,
    /// How many snapshots the shown one is behind the latest.
    behind: usize,
}

impl History {
    /// Keeps a snapshot. Returns the one to show.
    pub(crate) fn add(&mut self, snapshot: Arc<Snapshot>) -> Arc<Snapshot> {
        if snapshot.recording.is_some() {
            // A recording can be played from any moment.
            return snapshot;
        }
        let is_paused = snapshot.clock.mode == ClockMode::Paused;
        let previous = self.latest.replace(Arc::clone(&snapshot));
        if is_paused && previous.is_some_and(|previous| previous.clock.elapsed == snapshot.clock.elapsed) {
            // A long pause would push out everything that has happened.
            return self.shown().cloned().unwrap_or(snapshot);
        }
        self.count += 1;

        if self.is_next_due() {
            let bytes = self.scale.weigh(&snapshot);
            self.kept.push_back(Kept { number: self.count, bytes, snapshot: Arc::clone(&snapshot) });
        }
        while self.reach() >= SPAN || (self.bytes() > BUDGET && self.kept.len() > MIN_SNAPSHOTS) {
            self.kept.pop_front();
        }

        self.behind = self.behind.min(self.reach());
        self.shown().cloned().unwrap_or(snapshot)
    }

    /// Each snapshot has to last for its share of the budget.
    fn is_next_due(&self) -> bool {
        let Some(last) = self.kept.back() else { return true };
        let interval = last.bytes.div_ceil(BUDGET / SPAN).min(STEP);
        self.count - last.number >= interval
    }

    fn bytes(&self) -> usize {
        self.kept.iter().map(|kept| kept.bytes).sum()
    }

    /// How many snapshots the oldest one is behind the latest.
    fn reach(&self) -> usize {
        self.kept.front().map_or(0, |oldest| self.count - oldest.number)
    }

    fn shown(&self) -> Option<&Arc<Snapshot>> {
        if self.behind == 0 {
            return self.latest.as_ref();
        }
        self.kept.iter().rfind(|kept| kept.number + self.behind <= self.count).map(|kept| &kept.snapshot)
    }

    /// Goes back or towards the present. Returns what to show then; `None` if it cannot go further.
    pub(crate) fn step(&mut self, back: bool) -> Option<Arc<Snapshot>> {
        let behind = if back { (self.behind + STEP).min(self.reach()) } else { self.behind.saturating_sub(STEP) };
        if behind == self.behind {
            return None;
        }
        self.behind = behind;
        self.shown().cloned()
    }

    /// Returns to the present, with what to show then; `None` if it is shown already.
    pub(crate) fn end(&mut self) -> Option<Arc<Snapshot>> {
        if std::mem::take(&mut self.behind) > 0 { self.latest.clone() } else { None }
    }

    /// How long ago that happened which is shown, in time of the run; `None` for the present.
    pub(crate) fn age(&self) -> Option<Duration> {
        let (latest, shown) = self.latest.as_ref().zip(self.shown())?;
        (self.behind > 0).then(|| latest.clock.elapsed.saturating_sub(shown.clock.elapsed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::{Clock, LogLine};
    use rumormill_scenario::testing::snapshots;

    fn seek(seconds: u64) -> Option<UserCommand> {
        Some(UserCommand::Seek(Duration::from_secs(seconds)))
    }

    #[test]
    fn speed_steps_up_and_down() {
        let mut snapshot = snapshots::snapshot(snapshots::TICK);
        let mut playback = PlaybackControl::default();
        assert_eq!(playback.change_speed(&snapshot, true), Some(UserCommand::Speed(200)));
        assert_eq!(playback.change_speed(&snapshot, true), Some(UserCommand::Speed(500)), "no snapshot shows the first step yet");
        snapshot.clock.speed_percent = 100;
        (0..REQUEST_SNAPSHOTS).for_each(|_| playback.snapshot_received());
        assert_eq!(playback.change_speed(&snapshot, false), Some(UserCommand::Speed(50)), "the run did not adopt the speed");
        let mut playback = PlaybackControl::default();
        let all: Vec<_> = std::iter::from_fn(|| playback.change_speed(&snapshot, true)).collect();
        assert_eq!(all.last(), Some(&UserCommand::Speed(Clock::FULL_SPEED)));
        let all: Vec<_> = std::iter::from_fn(|| playback.change_speed(&snapshot, false)).collect();
        assert_eq!(all.last(), Some(&UserCommand::Speed(10)));
        snapshot.clock.speed_percent = 130;
        assert_eq!(PlaybackControl::default().change_speed(&snapshot, true), Some(UserCommand::Speed(200)));
    }

    #[test]
    fn seeks_add_up_and_stay_within_the_recording() {
        let mut snapshot = snapshots::replay(221);
        let mut playback = PlaybackControl::default();
        assert_eq!(playback.seek(&snapshot, true), seek(226));
        assert_eq!(playback.seek(&snapshot, true), seek(231));
        assert_eq!(playback.seek(&snapshot, false), seek(226));
        snapshot.clock.elapsed = Duration::from_secs(598);
        assert_eq!(PlaybackControl::default().seek(&snapshot, true), seek(600));
        snapshot.clock.elapsed = Duration::from_secs(2);
        assert_eq!(PlaybackControl::default().seek(&snapshot, false), seek(0));
        assert_eq!(PlaybackControl::default().seek(&snapshots::snapshot(221), true), None);
    }

    #[test]
    fn seek_finds_the_next_and_previous_mark() {
        let mut snapshot = snapshots::replay(221);
        let mut playback = PlaybackControl::default();
        assert_eq!(playback.seek_mark(&snapshot, true), seek(262));
        assert_eq!(playback.seek_mark(&snapshot, true), seek(269));
        assert_eq!(playback.seek_mark(&snapshot, false), seek(262));
        assert_eq!(PlaybackControl::default().seek_mark(&snapshot, false), seek(209));
        snapshot.clock.elapsed = Duration::from_secs(599);
        assert_eq!(PlaybackControl::default().seek_mark(&snapshot, true), None);
        // Half a second after a mark, the previous one is the one before it.
        snapshot.clock.elapsed = Duration::from_millis(209_500);
        assert_eq!(PlaybackControl::default().seek_mark(&snapshot, false), seek(202));
    }

    fn snapshot_at(seconds: u64) -> Arc<Snapshot> {
        let clock = Clock { elapsed: Duration::from_secs(seconds), ..Clock::default() };
        Arc::new(Snapshot { generation: seconds, clock, ..Snapshot::default() })
    }

    #[test]
    fn last_moments_are_shown_again_while_the_run_goes_on() {
        let mut history = History::default();
        for now in 0..=100 {
            assert_eq!(history.add(snapshot_at(now)).generation, now);
        }
        assert_eq!(history.age(), None);
        assert_eq!(history.step(true).unwrap().generation, 80);
        assert_eq!(history.add(snapshot_at(101)).generation, 81);
        assert_eq!(history.age(), Some(Duration::from_secs(20)));
        assert_eq!(history.step(false).unwrap().generation, 101);
        assert!(history.step(false).is_none());
        assert_eq!(history.age(), None);
    }

    /// Adds snapshots that each have a new text of this size. Returns the bytes that stay in memory, and how far back they reach.
    fn keep_large_snapshots(bytes: usize) -> (usize, u64) {
        let mut history = History::default();
        let mut lines = Vec::new();
        for now in 0..1_000 {
            let line = Arc::new(LogLine { text: String::with_capacity(bytes), ..LogLine::default() });
            lines.push(Arc::downgrade(&line));
            let snapshot = Snapshot { logs: vec![line], ..Snapshot::clone(&snapshot_at(now)) };
            assert_eq!(history.add(Arc::new(snapshot)).generation, now);
        }

        let earlier = lines[..999].iter().filter(|line| line.strong_count() > 0).count();
        let oldest = std::iter::from_fn(|| history.step(true)).last().unwrap();
        (earlier * bytes, 999 - oldest.generation)
    }

    #[test]
    fn large_snapshots_reach_as_far_back_with_fewer_frames() {
        let (bytes, reach) = keep_large_snapshots(500_000);
        assert!(bytes <= BUDGET && (230..240).contains(&reach), "{bytes} bytes reach {reach} snapshots back");
    }

    #[test]
    fn huge_snapshots_reach_less_far_but_at_least_one_step() {
        let (bytes, reach) = keep_large_snapshots(4_000_000);
        assert!(bytes <= BUDGET && reach >= 60, "{bytes} bytes reach {reach} snapshots back");

        let (bytes, reach) = keep_large_snapshots(2 * BUDGET);
        assert!(bytes <= MIN_SNAPSHOTS * 2 * BUDGET && reach >= STEP as u64, "{bytes} bytes reach {reach} snapshots back");
    }

    #[test]
    fn pause_forgets_nothing() {
        let mut history = History::default();
        for now in 0..=100 {
            history.add(snapshot_at(now));
        }
        let mut paused = Snapshot::clone(&snapshot_at(100));
        paused.clock.mode = ClockMode::Paused;
        for _ in 0..=SPAN {
            history.add(Arc::new(paused.clone()));
        }
        assert_eq!(history.step(true).unwrap().generation, 80);
    }

    #[test]
    fn old_moments_are_forgotten() {
        let mut history = History::default();
        (0..1_000).for_each(|now| drop(history.add(snapshot_at(now))));
        let oldest = std::iter::from_fn(|| history.step(true)).last().unwrap();
        assert_eq!(oldest.generation, 760);
        // It is kept as long as it is shown.
        assert_eq!(history.add(snapshot_at(1_000)).generation, 761);
    }
}
