//! The mean of a figure over several runs, along with how much of the runs and their cases it
//! covers.
//!
//! A *case* is an item behind a time or a rate, such as a block or a double-spend race. It's *open*
//! if it hadn't completed by the end of its run. Failures tend to take longer than successes, so
//! neither the completed cases nor the runs that have a figure are a fair sample.

use rumormill_scenario::catalogue::{CaseFigures, Figure, Unit};
use rumormill_scenario::measure::Sample;
use rumormill_scenario::report::{is_nearly_all, is_rate_settled};

/// What one run says about a figure. `completed` is the share of its cases that have completed, or
/// `None` if an earlier release didn't count them.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Reading {
    /// The run doesn't show the figure, which could have any value.
    Unknown,
    /// There was nothing to measure, as with the stale rate of a run without blocks.
    NoCases,
    /// A figure without open cases.
    Exact(f64),
    /// A time or a number of hops, which is a lower bound if open cases could raise it.
    Time { value: f64, completed: Option<f64>, is_lower_bound: bool },
    /// The share of successes among the completed cases, if there are any.
    Rate { value: Option<f64>, completed: Option<f64> },
}

impl Reading {
    /// Reads a figure from the results of a run, which a report or a row of a sweep holds. `value`
    /// looks up any figure in there.
    pub(super) fn of(
        figure: Figure,
        value: impl Fn(Figure) -> Option<f64>,
        is_lower_bound: bool,
        method: u32,
    ) -> Self {
        match figure.cases() {
            CaseFigures::Completed(share) => {
                Self::time(value(figure), value(share), is_lower_bound, method)
            }
            CaseFigures::Rate { successes, decided, open } => {
                let count = |figure| value(figure).map(|count| count as u64);
                match count(successes).zip(count(decided)) {
                    Some((successes, decided)) => Self::rate(successes, decided, count(open)),
                    None => Self::absent(method),
                }
            }
            CaseFigures::Complete if figure.unit() == Unit::Share => Self::share(value(figure)),
            CaseFigures::Complete => Self::total(value(figure)),
        }
    }

    /// Returns the reading of a time or a rate that a report with this `method` doesn't mention.
    pub(super) const fn absent(method: u32) -> Self {
        // The first method also left out a figure whose cases were all open.
        if method == 0 { Self::Unknown } else { Self::NoCases }
    }

    /// Returns the reading of a count or another figure that every run should have.
    pub(super) fn total(value: Option<f64>) -> Self {
        value.map_or(Self::Unknown, Self::Exact)
    }

    /// Returns the reading of a share, which a run lacks if its whole is zero.
    pub(super) fn share(value: Option<f64>) -> Self {
        value.map_or(Self::NoCases, Self::Exact)
    }

    pub(super) const fn time(
        value: Option<f64>,
        completed: Option<f64>,
        is_lower_bound: bool,
        method: u32,
    ) -> Self {
        match (value, completed) {
            (Some(value), _) => Self::Time { value, completed, is_lower_bound },
            (None, Some(_)) => Self::Unknown,
            (None, None) => Self::absent(method),
        }
    }

    /// Returns the reading of a rate from its counts. A run's own rate is missing if it has many
    /// open cases, but those may be few among all runs.
    pub(super) fn rate(successes: u64, decided: u64, open: Option<u64>) -> Self {
        let value = (decided > 0).then(|| successes as f64 / decided as f64);
        match (decided, open) {
            (0, None) => Self::Unknown,
            (0, Some(0)) => Self::NoCases,
            _ => {
                let completed = open.map(|open| decided as f64 / (decided as f64 + open as f64));
                Self::Rate { value, completed }
            }
        }
    }

    pub(super) const fn value(self) -> Option<f64> {
        match self {
            Self::Unknown | Self::NoCases => None,
            Self::Exact(value) | Self::Time { value, .. } => Some(value),
            Self::Rate { value, .. } => value,
        }
    }

    pub(super) const fn completed(self) -> Option<f64> {
        match self {
            Self::Unknown | Self::NoCases | Self::Exact(_) => None,
            Self::Time { completed, .. } | Self::Rate { completed, .. } => completed,
        }
    }

    /// Returns how much of the figure is known, from 0 to 1, or `None` if there is nothing to know.
    fn known_share(self) -> Option<f64> {
        match self {
            Self::NoCases => None,
            Self::Unknown | Self::Time { is_lower_bound: true, .. } => Some(0.0),
            Self::Exact(_) | Self::Time { .. } => Some(1.0),
            Self::Rate { completed, .. } => Some(completed.unwrap_or(1.0)),
        }
    }
}

/// The readings of one figure in several runs with the same settings.
#[derive(Clone, Debug, Default)]
pub(super) struct Estimate {
    runs: u32,
    values: Sample,
    /// The share of completed cases in each run that states it.
    completed: Sample,
    /// The [known share](Reading::known_share) of each run.
    known: Sample,
    is_rate: bool,
    is_lower_bound: bool,
}

impl Estimate {
    pub(super) fn add(&mut self, reading: Reading) {
        self.runs += 1;
        self.is_rate |= matches!(reading, Reading::Rate { .. });
        self.is_lower_bound |= matches!(reading, Reading::Time { is_lower_bound: true, .. });

        if let Some(value) = reading.value() {
            self.values.add(value);
        }
        if let Some(share) = reading.completed() {
            self.completed.add(share);
        }
        if let Some(share) = reading.known_share() {
            self.known.add(share);
        }
    }

    /// Returns whether any run has a value or an open case.
    pub(super) const fn has_cases(&self) -> bool {
        self.values.count > 0 || self.completed.count > 0
    }

    /// Returns whether open cases and unknown runs are too few to change the mean much.
    pub(super) fn is_settled(&self) -> bool {
        const PARTS: u64 = 1_000_000;

        if self.known.count == 0 {
            return self.runs > 0;
        }
        if !self.is_rate {
            return is_nearly_all(self.known.mean);
        }
        // Each run has the same weight in the mean, however many cases it has.
        let known = (self.known.mean * PARTS as f64).round() as u64;
        is_rate_settled(known, PARTS.saturating_sub(known))
    }

    /// Returns whether the mean can show that an effect is present, or that it's absent.
    pub(super) fn is_comparable(&self) -> bool {
        self.values.count > 0 && self.is_settled()
    }

    /// Returns the statistics of the values, unless there are none, or they're those of a rate that
    /// isn't settled.
    pub(super) fn sample(&self) -> Option<&Sample> {
        let is_withheld = self.is_rate && !self.is_settled();
        (self.values.count > 0 && !is_withheld).then_some(&self.values)
    }

    pub(super) fn mean(&self) -> Option<f64> {
        self.sample().map(|sample| sample.mean)
    }

    /// Returns the sign that goes before the mean: `≥` for a lower bound, and otherwise nothing.
    pub(super) const fn bound_sign(&self) -> &'static str {
        if self.is_lower_bound { "≥" } else { "" }
    }

    /// Says how many runs have a value, as in `in 3 of 5 runs`, unless that's nearly all.
    pub(super) fn describe_runs(&self) -> Option<String> {
        let Self { runs, values: Sample { count, .. }, .. } = *self;
        if runs == 0 || is_nearly_all(f64::from(count) / f64::from(runs)) {
            return None;
        }
        Some(format!("in {count} of {runs} {}", if runs == 1 { "run" } else { "runs" }))
    }

    /// Returns the mean share of the cases that have completed, unless that's nearly all.
    pub(super) fn low_completion(&self) -> Option<f64> {
        let Sample { count, mean, .. } = self.completed;
        (count > 0 && !is_nearly_all(mean)).then_some(mean)
    }

    /// Returns whether the figure was measured, but needs a caveat about what it covers.
    pub(super) fn is_partial(&self) -> bool {
        let has_gaps = self.describe_runs().is_some() || self.low_completion().is_some();
        self.has_cases() && (has_gaps || self.is_lower_bound)
    }
}

impl FromIterator<Reading> for Estimate {
    fn from_iter<I: IntoIterator<Item = Reading>>(readings: I) -> Self {
        let mut estimate = Self::default();
        for reading in readings {
            estimate.add(reading);
        }
        estimate
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The estimate of `count` runs with each reading.
    fn estimate(readings: &[(usize, Reading)]) -> Estimate {
        readings.iter().flat_map(|(count, reading)| vec![*reading; *count]).collect()
    }

    #[test]
    fn rate_of_only_the_runs_that_have_one_is_withheld() {
        let won = Reading::rate(1, 1, Some(0));
        let still_racing = Reading::rate(0, 0, Some(1));
        for others in [still_racing, Reading::Unknown] {
            assert_eq!(estimate(&[(3, won), (7, others)]).mean(), None, "{others:?}");
        }
    }

    #[test]
    fn run_with_many_open_cases_counts_among_many_with_few() {
        let long = Reading::rate(0, 99, Some(1));
        let short = Reading::rate(1, 1, Some(1));

        let mean = estimate(&[(9, long), (1, short)]).mean().unwrap();
        assert!((mean - 0.1).abs() < 1e-9, "{mean}");
    }

    #[test]
    fn runs_without_a_race_are_counted_but_withhold_nothing() {
        let no_race = Reading::rate(0, 0, Some(0));
        let estimate = estimate(&[(2, Reading::rate(1, 2, Some(0))), (3, no_race)]);

        assert_eq!(estimate.mean(), Some(0.5));
        assert_eq!(estimate.describe_runs().as_deref(), Some("in 2 of 5 runs"));
    }
}
