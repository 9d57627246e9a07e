//! A histogram of durations in bounded memory, after HdrHistogram by Gil Tene.
//!
//! Values below two milliseconds are exact to the microsecond. Above, a bucket is a thousandth of
//! its values wide.
//!
//! The `hdrhistogram` crate would give other figures: it reports the edge of a bucket, whereas this
//! one reports the mean of the bucket's values, so a value that is alone in its bucket stays exact.
//! It also allocates every bucket up to the largest value, and this one only those that are in use.

use std::collections::BTreeMap;
use std::time::Duration;

/// The number of histogram buckets for each doubling of the value.
const BUCKETS: u64 = 1_024;

#[derive(Clone, Copy, Default)]
struct Bucket {
    count: u64,
    /// The sum of the bucket's values, each minus the bucket's lower bound, in microseconds.
    offsets: u64,
}

impl Bucket {
    /// Returns the mean of the bucket's values, given its lower bound in microseconds.
    fn mean(&self, lower: u64) -> Duration {
        Duration::from_micros(lower.saturating_add(self.offsets / self.count))
    }
}

/// A log-linear histogram of durations, which uses bounded memory.
#[derive(Clone, Default)]
pub(super) struct Histogram {
    /// The buckets that hold any values, keyed by their lower bounds in microseconds.
    buckets: BTreeMap<u64, Bucket>,
    pub count: u64,
    max: Duration,
    pub(super) sum: Duration,
}

impl Histogram {
    pub(super) fn add(&mut self, value: Duration) {
        self.add_many(value, 1);
    }

    pub(super) fn add_many(&mut self, value: Duration, count: u64) {
        let micros = u64::try_from(value.as_micros()).unwrap_or(u64::MAX);
        let width = (micros / BUCKETS).checked_ilog2().map_or(1, |log| 1 << log);
        let offset = micros % width;
        let bucket = self.buckets.entry(micros - offset).or_default();
        bucket.count += count;
        bucket.offsets = bucket.offsets.saturating_add(offset.saturating_mul(count));
        self.count += count;
        self.max = self.max.max(value);
        self.sum =
            self.sum.saturating_add(value.saturating_mul(count.try_into().unwrap_or(u32::MAX)));
    }

    pub(super) fn max(&self) -> Option<Duration> {
        (self.count > 0).then_some(self.max)
    }

    /// Returns the lower median, approximated by the mean of the values in its bucket.
    pub(super) fn median(&self) -> Option<Duration> {
        percentile(self.count, 50, self.values())
    }

    /// Iterates over the buckets in ascending order, with the mean and the number of their values.
    pub(super) fn values(&self) -> impl Iterator<Item = (Duration, u64)> {
        self.buckets.iter().map(|(lower, bucket)| (bucket.mean(*lower), bucket.count))
    }
}

/// Returns a percentile of `total` values by the nearest-rank method. `counts` lists them in
/// ascending order, each with its number of occurrences. If it ends before that rank, the result is
/// `None`.
pub(super) fn percentile<T>(
    total: u64,
    percent: u64,
    counts: impl IntoIterator<Item = (T, u64)>,
) -> Option<T> {
    if total == 0 {
        return None;
    }

    let rank = (u128::from(total) * u128::from(percent.min(100))).div_ceil(100);
    let rank = u64::try_from(rank).unwrap_or(u64::MAX).clamp(1, total);
    let mut values_to_skip = rank - 1;
    for (value, count) in counts {
        if values_to_skip < count {
            return Some(value);
        }
        values_to_skip -= count;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn few_values_are_exact_and_extremes_fit() {
        let mut histogram = Histogram::default();
        assert_eq!((histogram.median(), histogram.max()), (None, None));
        for millis in [700, 100, 900] {
            histogram.add(Duration::from_millis(millis));
        }
        assert_eq!(histogram.median(), Some(Duration::from_millis(700)));
        for extreme in [Duration::ZERO, Duration::MAX] {
            histogram.add(extreme);
        }
        assert_eq!(
            (histogram.median(), histogram.max()),
            (Some(Duration::from_millis(700)), Some(Duration::MAX))
        );
    }

    #[test]
    fn memory_does_not_grow_with_the_number_of_values() {
        let mut histogram = Histogram::default();
        for micros in 0..1_000_000 {
            histogram.add(Duration::from_micros(micros));
        }
        // A million different values below one second take less than eleven octaves.
        assert!(histogram.buckets.len() < 11 * 1_024);
        assert_eq!(histogram.count, 1_000_000);
    }

    proptest! {
        #[test]
        fn median_is_exact_to_a_thousandth(
            values in proptest::collection::vec(0_u64..10_000_000_000, 1..200),
        ) {
            let mut histogram = Histogram::default();
            values.iter().for_each(|value| histogram.add(Duration::from_micros(*value)));
            let mut sorted = values;
            sorted.sort_unstable();
            let exact = sorted[(sorted.len() - 1) / 2];
            let median = u64::try_from(histogram.median().unwrap().as_micros()).unwrap();
            prop_assert!(median.abs_diff(exact) <= exact / 1_000, "{} for {}", median, exact);
            let max = sorted.last().map(|value| Duration::from_micros(*value));
            prop_assert_eq!(histogram.max(), max);
        }
    }

    #[test]
    fn percentiles_cover_all_values() {
        let mut histogram = Histogram::default();
        (1..=1_000).for_each(|micros| histogram.add(Duration::from_micros(micros)));
        let percentiles = [0, 10, 50, 90, 99, 100]
            .map(|percent| percentile(1_000, percent, histogram.values()).unwrap().as_micros());
        assert_eq!(percentiles, [1, 100, 500, 900, 990, 1_000]);
    }
}
