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
pub struct Histogram {
    /// The buckets that hold any values, keyed by their lower bounds in microseconds.
    buckets: BTreeMap<u64, Bucket>,
    pub count: u64,
    max: Duration,
    sum: Duration,
}

impl Histogram {
    pub(crate) fn add(&mut self, value: Duration) {
        let micros = u64::try_from(value.as_micros()).unwrap_or(u64::MAX);
        let width = (micros / BUCKETS).checked_ilog2().map_or(1, |log| 1 << log);
        let offset = micros % width;
        let bucket = self.buckets.entry(micros - offset).or_default();
        bucket.count += 1;
        bucket.offsets = bucket.offsets.saturating_add(offset);
        self.count += 1;
        self.max = self.max.max(value);
        self.sum = self.sum.saturating_add(value);
    }

    pub(crate) fn max(&self) -> Option<Duration> {
        (self.count > 0).then_some(self.max)
    }

    pub(crate) fn mean(&self) -> Option<Duration> {
        Duration::try_from_secs_f64(self.sum.as_secs_f64() / self.count as f64).ok()
    }

    /// Returns the lower median, approximated by the mean of the values in its bucket.
    pub(crate) fn median(&self) -> Option<Duration> {
        self.percentile(50)
    }

    /// Returns the median of the histogram's values together with the values in `others`.
    pub(super) fn median_with(&self, mut others: Vec<Duration>) -> Option<Duration> {
        others.sort();
        let total = self.count + others.len() as u64;

        // Merge the two ascending lists, in which each value comes with its number of occurrences.
        let buckets = self.buckets.iter();
        let mut own = buckets.map(|(lower, bucket)| (bucket.mean(*lower), bucket.count)).peekable();
        let mut others = others.into_iter().map(|value| (value, 1)).peekable();
        let next_lowest = || {
            own.next_if(|own| others.peek().is_none_or(|other| own <= other))
                .or_else(|| others.next())
        };
        lower_median(total, std::iter::from_fn(next_lowest))
    }

    /// Returns the given percentile by the nearest-rank method, approximated by the mean of the
    /// values in its bucket.
    pub(crate) fn percentile(&self, percent: u64) -> Option<Duration> {
        let buckets = self.buckets.iter().map(|(lower, bucket)| ((lower, bucket), bucket.count));
        let (lower, bucket) = percentile(self.count, percent, buckets)?;
        Some(bucket.mean(*lower))
    }
}

/// Returns the lower median of `total` values. `counts` lists them in ascending order, each with
/// its number of occurrences.
pub(super) fn lower_median<T>(total: u64, counts: impl IntoIterator<Item = (T, u64)>) -> Option<T> {
    percentile(total, 50, counts)
}

fn percentile<T>(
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
    fn percentiles_and_mean_cover_all_values() {
        let mut histogram = Histogram::default();
        assert_eq!((histogram.mean(), histogram.percentile(90)), (None, None));
        (1..=1_000).for_each(|micros| histogram.add(Duration::from_micros(micros)));
        let percentiles = [0, 10, 50, 90, 99, 100]
            .map(|percent| histogram.percentile(percent).unwrap().as_micros());
        assert_eq!(percentiles, [1, 100, 500, 900, 990, 1_000]);
        assert_eq!(histogram.mean(), Some(Duration::from_nanos(500_500)));
    }
}
