//! The times that a report lists by fee and by region.

use super::ArrivalTimes;
use crate::catalogue::micros;
use crate::measure::{Estimate, FeeWaits, WaitsSoFar};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The counts and the median confirmation time of the payments whose fees lie in one range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FeeTimes {
    /// The lowest fee of the range, in hundredths of a coin.
    pub min_fee: u64,
    /// The highest fee of the range, in hundredths of a coin.
    pub max_fee: u64,
    pub confirmed: u64,
    /// The number of payments that were still unconfirmed at the end of the run.
    pub waiting: u64,
    pub median_us: Option<u64>,
    /// The number of payments that were overdue or dropped. The median includes them with their
    /// wait so far.
    pub overdue: Option<u64>,
    /// Whether the median is only a lower bound.
    #[serde(default)]
    pub is_lower_bound: bool,
}

/// Returns how long payments waited for a block in each range of fees, the lowest first.
pub(super) fn fee_times(waits: &FeeWaits) -> Vec<FeeTimes> {
    let mut times = Vec::new();
    for (index, band) in waits.bands.iter().enumerate() {
        let median = waits.median(index);
        times.push(FeeTimes {
            min_fee: band.fees.0,
            max_fee: band.fees.1,
            confirmed: band.confirmed(),
            waiting: band.waiting,
            median_us: median.map(|median| micros(median.value)),
            overdue: Some(median.map_or(0, |median| median.cases.open)),
            is_lower_bound: median.is_some_and(|median| median.is_lower_bound()),
        });
    }
    times
}

/// Returns the times that blocks took to the nodes called `name`.
pub(super) fn arrivals(name: &str, times: &WaitsSoFar<'_>) -> ArrivalTimes {
    let mut lower_bounds = Vec::new();
    let mut field = |name: &str, time: Option<Estimate<Duration>>| {
        let time = time?;
        if time.is_lower_bound() {
            lower_bounds.push(name.to_owned());
        }
        Some(micros(time.value))
    };

    ArrivalTimes {
        nodes: name.to_owned(),
        count: times.cases().total(),
        mean_us: field("mean_us", times.mean()),
        p10_us: field("p10_us", times.percentile(10)),
        p50_us: field("p50_us", times.percentile(50)),
        p90_us: field("p90_us", times.percentile(90)),
        p99_us: field("p99_us", times.percentile(99)),
        max_us: field("max_us", times.max()),
        overdue: Some(times.cases().open),
        lower_bounds,
    }
}
