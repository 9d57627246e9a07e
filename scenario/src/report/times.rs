//! Collects the times of a report, each with the share that it covers.

use super::{ArrivalTimes, FeeTimes, PropagationTimes, WaitingTimes};
use crate::catalogue::micros;
use crate::measure::{Estimate, FeeBand, FeeWaits, Propagation, WaitsSoFar};
use std::time::Duration;

/// The names of the figures that are only lower bounds.
#[derive(Default)]
pub(super) struct LowerBounds(pub Vec<String>);

impl LowerBounds {
    /// Returns the value of a figure, and lists its name if it is only a lower bound.
    fn value<T: Copy + Ord>(&mut self, name: &str, figure: Option<Estimate<T>>) -> Option<T> {
        let figure = figure?;
        if figure.is_lower_bound() {
            self.0.push(name.to_owned());
        }
        Some(figure.value)
    }

    fn micros(&mut self, name: &str, time: Option<Estimate<Duration>>) -> Option<u64> {
        self.value(name, time).map(micros)
    }
}

/// Returns the propagation times of the items whose field in a report is called `name`.
pub(super) fn propagation(
    name: &str,
    items: &Propagation,
    bounds: &mut LowerBounds,
) -> PropagationTimes {
    let [half, most, all] = [50, 95, 100].map(|percent| items.waits(percent));
    PropagationTimes {
        count: Some(items.created),
        arrived: Some(items.reached_95_percent()),
        timed: Some(most.cases().total()),
        p50_us: bounds.micros(&format!("{name}_p50_us"), half.median()),
        p95_us: bounds.micros(&format!("{name}_p95_us"), most.median()),
        all_us: bounds.micros(&format!("{name}_all_us"), all.median()),
        worst_us: bounds.micros(&format!("{name}_worst_us"), most.max()),
        hops: bounds.value(&format!("{name}_hops"), items.median_hops()),
        overdue: Some(most.cases().open),
        p50_share: half.cases().share(),
        p95_share: most.cases().share(),
        all_share: all.cases().share(),
    }
}

/// Returns how long payments waited for a block, or `None` if the preset sets no fees.
pub(super) fn waiting_times(waits: &FeeWaits, bounds: &mut LowerBounds) -> Option<WaitingTimes> {
    if waits.bands.is_empty() {
        return None;
    }

    let high = waits.of_high_fees();
    let low = waits.of_low_fees();
    let bands = waits.bands.iter().enumerate();
    Some(WaitingTimes {
        high_fee_us: bounds.micros("wait_high_fee_us", high),
        low_fee_us: bounds.micros("wait_low_fee_us", low),
        high_fee_share: high.and_then(|wait| wait.cases.share()),
        low_fee_share: low.and_then(|wait| wait.cases.share()),
        by_fee: bands.map(|(index, band)| fee_times(band, waits.median(index))).collect(),
    })
}

fn fee_times(band: &FeeBand, median: Option<Estimate<Duration>>) -> FeeTimes {
    FeeTimes {
        min_fee: band.fees.0,
        max_fee: band.fees.1,
        confirmed: band.confirmed(),
        waiting: band.waiting,
        median_us: median.map(|median| micros(median.value)),
        overdue: Some(median.map_or(0, |median| median.cases.open)),
        is_lower_bound: median.is_some_and(|median| median.is_lower_bound()),
    }
}

/// Returns the times that blocks took to the nodes called `name`.
pub(super) fn arrivals(name: &str, times: &WaitsSoFar<'_>) -> ArrivalTimes {
    let mut bounds = LowerBounds::default();
    ArrivalTimes {
        nodes: name.to_owned(),
        count: times.cases().total(),
        mean_us: bounds.micros("mean_us", times.mean()),
        p10_us: bounds.micros("p10_us", times.percentile(10)),
        p50_us: bounds.micros("p50_us", times.percentile(50)),
        p90_us: bounds.micros("p90_us", times.percentile(90)),
        p99_us: bounds.micros("p99_us", times.percentile(99)),
        max_us: bounds.micros("max_us", times.max()),
        overdue: Some(times.cases().open),
        lower_bounds: bounds.0,
    }
}
