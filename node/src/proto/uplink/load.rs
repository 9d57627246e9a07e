//! A model of the uplink's queue, which the node can't see.

use crate::proto::Time;
use crate::proto::limits::REQUESTED_TIME;
use std::time::Duration;

#[derive(Clone, Copy, Default)]
pub(super) struct Load {
    busy_until: Time,
    /// The busy time in recent history as of `updated`, in microseconds. It decays so that it never
    /// exceeds [`MEMORY`].
    busy: u64,
    updated: Time,
}

/// The time over which the load is averaged.
const MEMORY: Duration = Duration::from_secs(1);

impl Load {
    /// Returns when everything that was sent has left.
    pub(super) fn busy_until(&self) -> Time {
        self.busy_until
    }

    /// Adds a message that takes `time` to leave.
    pub(super) fn add(&mut self, time: Duration, now: Time) {
        self.busy = self.busy_at(now);
        self.updated = now;
        // The cap keeps the error of a rate that is too low from adding up.
        self.busy_until = (self.busy_until.max(now) + time).min(now + REQUESTED_TIME);
    }

    /// Returns the share of the recent time in which the uplink was busy, in percent.
    pub(super) fn percent(&self, now: Time) -> u32 {
        (self.busy_at(now) * 100 / MEMORY.as_micros() as u64) as u32
    }

    fn busy_at(&self, now: Time) -> u64 {
        let memory = MEMORY.as_micros() as u64;
        let idle_since = self.busy_until.min(now).max(self.updated);
        let idle = decayed(memory - self.busy, idle_since.since(self.updated));
        decayed(memory - idle, now.since(idle_since))
    }
}

/// Returns what is left of `value` after `time`: about `1 / e` of it after [`MEMORY`]. It avoids
/// floating point, whose last digits depend on the platform.
fn decayed(value: u64, time: Duration) -> u64 {
    let half = MEMORY.as_micros() as u64 * 2;
    let step = |value: u64| value * half / half.saturating_add(time.as_micros() as u64);
    step(step(value))
}
