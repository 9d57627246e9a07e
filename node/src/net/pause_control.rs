//! Pausing and killing a node, and slow writes: state that all tasks of the node check.

use crate::util::lock;
use std::future::Future;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum RunMode {
    #[default]
    Running,
    /// The node is paused: none of its tasks makes progress, as in a stopped process.
    Paused,
    /// The node ends without another step, as after `kill -9`. This mode is final.
    Killed,
}

/// The switch that pauses, resumes or kills a node. All of the node's tasks share it.
#[derive(Default)]
pub(super) struct PauseControl {
    mode: watch::Sender<RunMode>,
    paused: Mutex<PausedTime>,
    slow_writes: AtomicBool,
}

#[derive(Default)]
struct PausedTime {
    /// The total duration of the pauses that have ended.
    earlier: Duration,
    /// When the current pause began, if the node is paused.
    since: Option<Instant>,
}

/// A deadline that is extended by the time for which the node is paused.
#[derive(Clone)]
pub struct Deadline {
    control: Arc<PauseControl>,
    due: Instant,
    /// Total paused time when the deadline was set.
    paused: Duration,
}

impl PauseControl {
    /// Changes the mode, unless the node was killed.
    pub(super) fn set(&self, mode: RunMode) {
        self.mode.send_if_modified(|current| {
            let changes = *current != RunMode::Killed && *current != mode;
            if changes {
                let mut paused = lock(&self.paused);
                paused.earlier = paused.total();
                paused.since = (mode != RunMode::Running).then(Instant::now);
                *current = mode;
            }
            changes
        });
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<RunMode> {
        self.mode.subscribe()
    }

    /// Whether the node is paused or killed.
    pub(super) fn is_suspended(&self) -> bool {
        *self.mode.borrow() != RunMode::Running
    }

    /// How long the node was paused so far.
    pub(super) fn paused(&self) -> Duration {
        lock(&self.paused).total()
    }

    pub(super) fn is_killed(&self) -> bool {
        *self.mode.borrow() == RunMode::Killed
    }

    /// Waits until the node runs: forever, if it was killed.
    pub(super) async fn running(&self) {
        // The sender lives as long as `self`.
        let _ = self.subscribe().wait_for(|mode| *mode == RunMode::Running).await;
    }

    /// Runs `future`, but does not poll it while the node is suspended.
    pub(super) async fn while_running<F: Future>(&self, future: F) -> F::Output {
        let mut future = pin!(future);
        let mut mode = self.subscribe();
        loop {
            self.running().await;
            tokio::select! {
                biased;
                _ = mode.wait_for(|mode| *mode != RunMode::Running) => {}
                output = &mut future => return output,
            }
        }
    }

    pub(super) fn deadline(self: &Arc<Self>, timeout: Duration) -> Deadline {
        Deadline { control: Arc::clone(self), due: Instant::now() + timeout, paused: self.paused() }
    }

    /// Sets whether the node writes its frames at one byte per second.
    pub(super) fn set_slow_writes(&self, on: bool) {
        self.slow_writes.store(on, Ordering::Relaxed);
    }

    pub(super) fn has_slow_writes(&self) -> bool {
        self.slow_writes.load(Ordering::Relaxed)
    }
}

impl PausedTime {
    fn total(&self) -> Duration {
        self.earlier + self.since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

impl Deadline {
    /// Returns when the deadline passes, if the node isn't paused again.
    pub(crate) fn due(&self) -> Instant {
        self.due + lock(&self.control.paused).total().saturating_sub(self.paused)
    }

    /// Waits until the deadline has passed. Never ready while the node is suspended.
    pub(crate) async fn passed(&self) {
        loop {
            self.control.running().await;
            let due = self.due();
            if due <= Instant::now() {
                return;
            }
            sleep_until(due).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::{sleep, timeout};

    #[tokio::test(start_paused = true)]
    async fn pauses_extend_deadlines() {
        let pause = Arc::new(PauseControl::default());
        let second = Duration::from_secs(1);
        let began = Instant::now();
        let first = pause.deadline(second * 3);
        let control = async {
            sleep(second).await;
            pause.set(RunMode::Paused);
            sleep(second * 10).await;
            // A deadline set during a pause has its full time afterwards.
            let during_pause = pause.deadline(second * 3);
            sleep(second * 100).await;
            assert_eq!(
                (first.due(), during_pause.due()),
                (began + second * 113, began + second * 114)
            );
            pause.set(RunMode::Running);
            sleep(second / 2).await;
            // Pauses add up.
            pause.set(RunMode::Paused);
            sleep(second).await;
            pause.set(RunMode::Running);
            during_pause.passed().await;
            assert_eq!(began.elapsed(), second * 115);
        };
        let passed = async {
            first.passed().await;
            assert_eq!(began.elapsed(), second * 114);
        };
        tokio::join!(control, passed);
    }

    #[tokio::test(start_paused = true)]
    async fn futures_are_not_polled_during_a_pause() {
        let pause = PauseControl::default();
        let began = Instant::now();
        let steps = pause.while_running(async {
            for _ in 0..10 {
                sleep(Duration::from_secs(1)).await;
            }
        });
        let control = async {
            sleep(Duration::from_millis(2_500)).await;
            pause.set(RunMode::Paused);
            assert!(pause.is_suspended() && !pause.is_killed());
            sleep(Duration::from_secs(100)).await;
            pause.set(RunMode::Running);
        };
        tokio::join!(steps, control);
        // The third step was due during the pause and runs after it.
        assert_eq!(began.elapsed(), Duration::from_millis(102_500) + Duration::from_secs(7));
    }

    #[tokio::test(start_paused = true)]
    async fn killed_nodes_cannot_be_resumed() {
        let pause = PauseControl::default();
        pause.set(RunMode::Killed);
        pause.set(RunMode::Running);
        assert!(pause.is_killed() && pause.is_suspended());
        assert!(timeout(Duration::from_secs(1_000), pause.while_running(async {})).await.is_err());
    }
}
