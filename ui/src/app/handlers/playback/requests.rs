//! The commands for another speed, or another position in a replay.

use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::{Clock, Recording, Snapshot};
use std::time::Duration;

/// Speeds that `+` and `-` step through, in percent of real time.
const SPEEDS: [u32; 11] =
    [10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, Clock::FULL_SPEED];
/// The distance that one key press seeks in a replay.
const SEEK: Duration = Duration::from_secs(5);
/// The time after a replay's mark during which "previous mark" skips to the mark before it, as in
/// music players.
const MARK_GRACE: Duration = Duration::from_secs(1);
/// The number of snapshots after which a requested speed or position is dropped if the run has not
/// adopted it.
const REQUEST_SNAPSHOTS: u8 = 3;

/// The playback speed and position that the user has requested, remembered until snapshots show
/// them so that several quick key presses add up.
#[derive(Debug, Default)]
pub(super) struct Requests {
    speed: Request<u32>,
    position: Request<Duration>,
}

/// A playback speed or position that the user has requested, and the number of further snapshots
/// for which the request stays valid.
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

impl Requests {
    pub(super) fn snapshot_received(&mut self) {
        self.speed.age();
        self.position.age();
    }

    /// Returns the command for the next higher or lower playback speed, or `None` at the end of the
    /// range.
    pub(super) fn change_speed(&mut self, snapshot: &Snapshot, up: bool) -> Option<HostCommand> {
        let now = self.speed.get().unwrap_or(snapshot.clock.speed_percent);
        let next = if up {
            SPEEDS.iter().find(|speed| **speed > now)
        } else {
            SPEEDS.iter().rev().find(|speed| **speed < now)
        };
        let next = *next?;
        self.speed.set(next);
        Some(HostCommand::Playback(PlaybackRequest::Speed(next)))
    }

    fn position(&self, snapshot: &Snapshot) -> Duration {
        self.position.get().unwrap_or(snapshot.clock.position())
    }

    fn seek_to(&mut self, to: Duration) -> HostCommand {
        self.position.set(to);
        HostCommand::Playback(PlaybackRequest::Seek(to))
    }

    /// Returns the command to seek a few seconds within the recording, or `None` if the run is
    /// live.
    pub(super) fn seek(&mut self, snapshot: &Snapshot, forward: bool) -> Option<HostCommand> {
        let recording = snapshot.recording.as_ref()?;
        let now = self.position(snapshot);
        Some(self.seek_to(if forward {
            now.saturating_add(SEEK).min(recording.length)
        } else {
            now.saturating_sub(SEEK)
        }))
    }

    /// Returns the command to seek to the end of the recording if `last`, and otherwise to its
    /// start.
    pub(super) fn seek_to_end(&mut self, recording: &Recording, last: bool) -> HostCommand {
        self.seek_to(if last { recording.length } else { Duration::ZERO })
    }

    /// Returns the command to seek to the recording's next or previous mark, if there is one.
    pub(super) fn seek_mark(&mut self, snapshot: &Snapshot, next: bool) -> Option<HostCommand> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::testing::snapshots;

    fn seek(seconds: u64) -> Option<HostCommand> {
        Some(HostCommand::Playback(PlaybackRequest::Seek(Duration::from_secs(seconds))))
    }

    #[test]
    fn speed_steps_up_and_down() {
        let mut snapshot = snapshots::snapshot(snapshots::TICK);
        let mut requests = Requests::default();
        assert_eq!(
            requests.change_speed(&snapshot, true),
            Some(HostCommand::Playback(PlaybackRequest::Speed(200)))
        );
        assert_eq!(
            requests.change_speed(&snapshot, true),
            Some(HostCommand::Playback(PlaybackRequest::Speed(500))),
            "no snapshot shows the first step yet"
        );
        snapshot.clock.speed_percent = 100;
        (0..REQUEST_SNAPSHOTS).for_each(|_| requests.snapshot_received());
        assert_eq!(
            requests.change_speed(&snapshot, false),
            Some(HostCommand::Playback(PlaybackRequest::Speed(50))),
            "the run did not adopt the speed"
        );
        let mut requests = Requests::default();
        let all: Vec<_> = std::iter::from_fn(|| requests.change_speed(&snapshot, true)).collect();
        assert_eq!(
            all.last(),
            Some(&HostCommand::Playback(PlaybackRequest::Speed(Clock::FULL_SPEED)))
        );
        let all: Vec<_> = std::iter::from_fn(|| requests.change_speed(&snapshot, false)).collect();
        assert_eq!(all.last(), Some(&HostCommand::Playback(PlaybackRequest::Speed(10))));
        snapshot.clock.speed_percent = 130;
        assert_eq!(
            Requests::default().change_speed(&snapshot, true),
            Some(HostCommand::Playback(PlaybackRequest::Speed(200)))
        );
    }

    #[test]
    fn seeks_add_up_and_stay_within_the_recording() {
        let mut snapshot = snapshots::replay(221);
        let mut requests = Requests::default();
        assert_eq!(requests.seek(&snapshot, true), seek(226));
        assert_eq!(requests.seek(&snapshot, true), seek(231));
        assert_eq!(requests.seek(&snapshot, false), seek(226));
        snapshot.clock.elapsed = Duration::from_secs(598);
        assert_eq!(Requests::default().seek(&snapshot, true), seek(600));
        snapshot.clock.elapsed = Duration::from_secs(2);
        assert_eq!(Requests::default().seek(&snapshot, false), seek(0));
        assert_eq!(Requests::default().seek(&snapshots::snapshot(221), true), None);
    }

    #[test]
    fn seek_finds_the_next_and_previous_mark() {
        let mut snapshot = snapshots::replay(221);
        let mut requests = Requests::default();
        assert_eq!(requests.seek_mark(&snapshot, true), seek(262));
        assert_eq!(requests.seek_mark(&snapshot, true), seek(269));
        assert_eq!(requests.seek_mark(&snapshot, false), seek(262));
        assert_eq!(Requests::default().seek_mark(&snapshot, false), seek(209));
        snapshot.clock.elapsed = Duration::from_secs(599);
        assert_eq!(Requests::default().seek_mark(&snapshot, true), None);
        // Half a second after a mark, the previous one is the one before it.
        snapshot.clock.elapsed = Duration::from_millis(209_500);
        assert_eq!(Requests::default().seek_mark(&snapshot, false), seek(202));
    }
}
