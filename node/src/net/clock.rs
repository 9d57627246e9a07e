//! The clock of the nodes in this process.

use super::limits::{CLOCK_TOLERANCE, MAX_TIMER};
use crate::proto::Time;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::Instant;

/// A function that returns the system time since the Unix epoch.
type SystemClock = Arc<dyn Fn() -> Duration + Send + Sync>;

/// Unix time that never goes back, for intervals. Clones share one clock.
///
/// The system time is read at the start; from then on the monotonic clock counts. That clock stops
/// while the machine is suspended, so this one catches up when the system time is ahead. If the
/// system clock is set back, [`Clock::lead`] tells by how much, for the times of blocks.
#[derive(Clone)]
pub(super) struct Clock {
    start: Time,
    anchor: Instant,
    /// The microseconds that the monotonic clock has missed, for example while the machine was
    /// suspended. It only grows.
    missed: Arc<AtomicU64>,
    system: SystemClock,
}

/// The clock that all nodes of this process share, so that nodes that start after the system clock
/// was set back aren't behind the others and their observers.
static PROCESS: LazyLock<Clock> = LazyLock::new(|| {
    Clock::with_system(Arc::new(|| {
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
    }))
});

/// The time of all nodes in this process, as in their events: Unix time that never goes back,
/// unlike that of the system clock.
pub fn node_time() -> Time {
    PROCESS.now()
}

/// Advances [`node_time`] to `time`, the node time of another process of the same run. That process
/// may be ahead if it started before the system clock was set back.
pub fn catch_up_with(time: Time) {
    PROCESS.catch_up(time);
}

impl Clock {
    /// The clock that all nodes of this process share.
    pub(super) fn of_process() -> Self {
        PROCESS.clone()
    }

    pub(super) fn with_system(system: SystemClock) -> Self {
        Self {
            start: Time::default() + system(),
            anchor: Instant::now(),
            missed: Arc::default(),
            system,
        }
    }

    pub(super) fn now(&self) -> Time {
        let counted = self.start + self.anchor.elapsed();
        let now = counted + Duration::from_micros(self.missed.load(Ordering::Relaxed));
        let system = Time::default() + (self.system)();
        if system.since(now) <= CLOCK_TOLERANCE {
            return now;
        }
        self.catch_up(system);
        counted + Duration::from_micros(self.missed.load(Ordering::Relaxed))
    }

    fn catch_up(&self, time: Time) {
        let missed = time.since(self.start + self.anchor.elapsed());
        self.missed
            .fetch_max(u64::try_from(missed.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Returns how far this clock is ahead of the system time, which happens when the system clock
    /// is set back.
    pub(super) fn lead(&self) -> Duration {
        self.now().since(Time::default() + (self.system)())
    }

    /// Converts a time to the runtime's clock: at most [`MAX_TIMER`] from now.
    pub(super) fn instant(&self, at: Time) -> Instant {
        Instant::now() + at.since(self.now()).min(MAX_TIMER)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    const HOUR: Duration = Duration::from_secs(3_600);
    const SECOND: Duration = Duration::from_secs(1);

    /// A clock whose system time is set by the test, in microseconds.
    fn clock() -> (Arc<AtomicU64>, Clock) {
        let system = Arc::new(AtomicU64::new(1_800_000_000_000_000));
        let read = Arc::clone(&system);
        let clock = Clock::with_system(Arc::new(move || {
            Duration::from_micros(read.load(Ordering::Relaxed))
        }));
        (system, clock)
    }

    fn pass(system: &AtomicU64, time: Duration) {
        system.fetch_add(time.as_micros() as u64, Ordering::Relaxed);
    }

    #[tokio::test(start_paused = true)]
    async fn clock_catches_up_after_the_machine_was_suspended() {
        let (system, clock) = clock();
        let begin = clock.now();
        advance(10 * SECOND).await;
        pass(&system, 10 * SECOND);
        assert_eq!(clock.now(), begin + 10 * SECOND);
        // While the machine is suspended, only the system time advances.
        pass(&system, 8 * HOUR);
        let other = clock.clone();
        assert_eq!(clock.now(), begin + 8 * HOUR + 10 * SECOND);
        assert_eq!(other.now(), clock.now(), "clones share one clock");
        advance(SECOND).await;
        pass(&system, SECOND);
        assert_eq!(clock.now(), begin + 8 * HOUR + 11 * SECOND);
        let soon = clock.now() + 5 * SECOND;
        assert_eq!(clock.instant(soon), Instant::now() + 5 * SECOND);
        assert_eq!(clock.instant(Time::MAX), Instant::now() + MAX_TIMER);
        pass(&system, 8 * HOUR);
        assert_eq!(clock.now(), begin + 16 * HOUR + 11 * SECOND, "a second time");
    }

    #[tokio::test(start_paused = true)]
    async fn clock_never_goes_back_or_stops() {
        let (system, clock) = clock();
        let begin = clock.now();
        pass(&system, HOUR);
        assert_eq!(clock.now(), begin + HOUR);
        system.fetch_sub(2 * HOUR.as_micros() as u64, Ordering::Relaxed);
        assert_eq!(clock.now(), begin + HOUR);
        advance(5 * SECOND).await;
        assert_eq!(clock.now(), begin + HOUR + 5 * SECOND);
        system.store(u64::MAX, Ordering::Relaxed);
        assert!(clock.now() > begin, "the largest system time saturates");
    }

    #[tokio::test(start_paused = true)]
    async fn small_corrections_of_the_system_time_are_ignored() {
        let (system, clock) = clock();
        let begin = clock.now();
        pass(&system, CLOCK_TOLERANCE);
        assert_eq!(clock.now(), begin);
    }

    #[tokio::test(start_paused = true)]
    async fn clock_leads_after_the_system_time_was_set_back() {
        let (system, clock) = clock();
        assert_eq!(clock.lead(), Duration::ZERO);
        system.fetch_sub(HOUR.as_micros() as u64, Ordering::Relaxed);
        assert_eq!(clock.lead(), HOUR);
        advance(5 * SECOND).await;
        pass(&system, 5 * SECOND);
        assert_eq!(clock.lead(), HOUR);
        pass(&system, HOUR);
        assert_eq!(clock.lead(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn clock_that_starts_after_the_system_time_was_set_back_catches_up() {
        let (system, first) = clock();
        system.fetch_sub(HOUR.as_micros() as u64, Ordering::Relaxed);
        let second = Clock::with_system(Arc::clone(&first.system));
        assert_eq!(first.now().since(second.now()), HOUR);
        second.catch_up(first.now());
        assert_eq!((second.now(), second.lead()), (first.now(), HOUR));
        second.catch_up(Time::default());
        assert_eq!(second.now(), first.now(), "it does not go back");
    }
}
