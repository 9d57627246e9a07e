//! Waiting times that count what hasn't happened yet.
//!
//! A wait that is still open is right-censored: all we know is that it lasts longer than it has so
//! far. While it's within the normal pace, that says nothing, so it is left out. Once it is
//! *overdue*, it counts with its length so far. An overdue wait is longer than the median of the
//! completed ones, so it can't pull that median down.

use super::cases::{Cases, Estimate};
use super::histogram::Histogram;
use rumormill_node::proto::Time;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

/// The least time by which a wait must exceed the median to be overdue. It covers the jitter of
/// fast networks.
const MIN_GRACE: Duration = Duration::from_secs(1);

/// The most time by which a wait must exceed the median to be overdue, so that a few very late
/// arrivals don't excuse everything that is still missing.
const MAX_GRACE: Duration = Duration::from_secs(10);

/// The time after which a wait is overdue while none has completed, so that the pace is unknown.
pub(super) const DEFAULT_PATIENCE: Duration = Duration::from_secs(5);

/// The precision in microseconds to which the starts of open waits are rounded up. It bounds the
/// cost of a query, however many items are stuck.
const SLOT: u64 = 100_000;

/// The completed and the open waits for one kind of event.
#[derive(Clone, Default)]
pub(super) struct Waits {
    completed: Histogram,
    /// The overdue waits that are no longer followed, with the lengths that they had reached.
    abandoned: Histogram,
    /// The number of open waits that began in each slot.
    open: BTreeMap<Time, u64>,
}

fn slot(start: Time) -> Time {
    Time(start.0.div_ceil(SLOT).saturating_mul(SLOT))
}

impl Waits {
    pub(super) fn open(&mut self, start: Time) {
        *self.open.entry(slot(start)).or_default() += 1;
    }

    /// Removes an open wait. It counts for nothing, unless it's added as completed or abandoned.
    pub(super) fn close(&mut self, start: Time) {
        let slot = slot(start);
        match self.open.get_mut(&slot) {
            Some(count @ 2..) => *count -= 1,
            _ => _ = self.open.remove(&slot),
        }
    }

    pub(super) fn add_completed(&mut self, wait: Duration) {
        self.completed.add(wait);
    }

    pub(super) fn add_abandoned(&mut self, wait: Duration) {
        self.abandoned.add(wait);
    }

    pub(super) const fn completed(&self) -> u64 {
        self.completed.count
    }

    /// Returns the time after which a wait is overdue: about twice the median of the completed
    /// ones, or `None` if there are none.
    pub(super) fn patience(&self) -> Option<Duration> {
        let median = self.completed.median()?;
        Some(median.saturating_add(median.clamp(MIN_GRACE, MAX_GRACE)))
    }

    /// Returns the completed and the abandoned waits.
    pub(super) fn ended(&self) -> WaitsSoFar<'_> {
        WaitsSoFar { completed: Cow::Borrowed(&self.completed), overdue: self.abandoned.clone() }
    }

    /// Returns the waits that count at `now`, including the open ones longer than `patience`.
    pub(super) fn so_far(&self, now: Time, patience: Duration) -> WaitsSoFar<'_> {
        let mut waits = self.ended();
        let open = self.open.iter().map(|(start, count)| (now.since(*start), *count));
        for (wait, count) in open.take_while(|(wait, _)| *wait > patience) {
            waits.overdue.add_many(wait, count);
        }
        waits
    }
}

/// The distribution of the completed and the overdue waits at one moment.
#[derive(Default)]
pub(crate) struct WaitsSoFar<'a> {
    pub(super) completed: Cow<'a, Histogram>,
    pub(super) overdue: Histogram,
}

impl WaitsSoFar<'_> {
    pub(crate) fn cases(&self) -> Cases {
        Cases::new(self.completed.count, self.overdue.count)
    }

    pub(crate) fn median(&self) -> Option<Estimate<Duration>> {
        self.percentile(50)
    }

    pub(crate) fn percentile(&self, percent: u64) -> Option<Estimate<Duration>> {
        Estimate::percentile(percent, self.cases(), self.completed.values(), self.overdue.values())
    }

    pub(crate) fn max(&self) -> Option<Estimate<Duration>> {
        Some(self.over_all_waits(self.completed.max().max(self.overdue.max())?))
    }

    pub(crate) fn mean(&self) -> Option<Estimate<Duration>> {
        let sum = self.completed.sum.saturating_add(self.overdue.sum);
        let seconds = sum.as_secs_f64() / self.cases().total() as f64;
        Some(self.over_all_waits(Duration::try_from_secs_f64(seconds).ok()?))
    }

    /// Wraps a statistic that any one overdue wait could raise without limit.
    fn over_all_waits(&self, value: Duration) -> Estimate<Duration> {
        let at_most = (self.overdue.count == 0).then_some(value);
        Estimate { value, at_most, cases: self.cases() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: Duration = Duration::from_secs(1);

    /// Returns the median after 100 s, of waits that took 4 s and of others that began at `starts`.
    fn median(completed: u32, starts: &[u32]) -> Estimate<Duration> {
        let mut waits = Waits::default();
        for _ in 0..completed {
            waits.add_completed(4 * S);
        }
        for start in starts {
            waits.open(Time(0) + *start * S);
        }
        waits.so_far(Time(0) + 100 * S, waits.patience().unwrap()).median().unwrap()
    }

    #[test]
    fn waits_at_the_normal_pace_are_left_out() {
        let median = median(1, &[93, 98, 99]);
        assert_eq!(median.value, 4 * S);
        assert_eq!(median.cases, Cases::new(1, 0));
    }

    #[test]
    fn overdue_minority_leaves_the_median_exact() {
        let median = median(3, &[10]);
        assert_eq!((median.value, median.at_most), (4 * S, Some(4 * S)));
        assert_eq!(median.describe("4 s"), "4 s (1 of 4 overdue)");
    }

    #[test]
    fn overdue_majority_makes_the_median_a_lower_bound() {
        let median = median(1, &[10, 30]);
        assert_eq!((median.value, median.at_most), (70 * S, None));
        assert_eq!(median.describe("70 s"), "at least 70 s (2 of 3 overdue)");
    }
}
