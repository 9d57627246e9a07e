//! How many of the cases behind a time or a rate have completed, and when that needs saying.

use super::formulas::ratio;
use super::histogram::percentile;
use crate::values::format::exact;

/// The share of completed cases from which a figure is shown without that share.
pub(crate) const NEARLY_ALL: f64 = 0.95;

/// The largest share of open cases with which a rate is given. However they end, they move the rate
/// by no more than that.
const MAX_OPEN_SHARE: f64 = 0.1;

/// Returns whether a figure that covers this share (0 to 1) of its cases may be shown without it.
pub fn is_nearly_all(share: f64) -> bool {
    share >= NEARLY_ALL
}

/// Returns whether a rate can be given: it has decided cases, and the open ones can't change it
/// much. Failures often take longer than successes, so the open cases are no fair sample.
pub fn is_rate_settled(decided: u64, open: u64) -> bool {
    ratio(open, decided.saturating_add(open)).is_some_and(|share| share <= MAX_OPEN_SHARE)
}

/// The cases behind a time or a rate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Cases {
    pub completed: u64,
    /// The number of overdue items of a time, or of undecided cases of a rate.
    pub open: u64,
}

impl Cases {
    pub(crate) const fn new(completed: u64, open: u64) -> Self {
        Self { completed, open }
    }

    /// Returns the share of the cases that have completed, or `None` if there are no cases.
    pub(crate) fn share(self) -> Option<f64> {
        ratio(self.completed, self.total())
    }

    pub(crate) const fn total(self) -> u64 {
        self.completed.saturating_add(self.open)
    }

    /// Returns whether so many cases are open that a figure mustn't be shown without saying so.
    pub(crate) fn has_gap(self) -> bool {
        self.share().is_some_and(|share| !is_nearly_all(share))
    }

    /// Says how many cases are open, as in `59 of 62 overdue`, or returns `None` if nearly all have
    /// completed.
    pub(crate) fn gap(self, adjective: &str) -> Option<String> {
        self.has_gap()
            .then(|| format!("{} of {} {adjective}", exact(self.open), exact(self.total())))
    }
}

/// The successes among some attempts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rate {
    pub successes: u64,
    pub cases: Cases,
}

impl Rate {
    /// Returns the share of the decided attempts that succeeded, or `None` while the open ones
    /// could change it much.
    pub(super) fn share(self) -> Option<f64> {
        let Cases { completed, open } = self.cases;
        if is_rate_settled(completed, open) { ratio(self.successes, completed) } else { None }
    }
}

/// A statistic in which overdue items count with their wait so far.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Estimate<T> {
    pub value: T,
    /// The value that the statistic would have if the overdue items never arrived, or `None` if it
    /// would grow without limit.
    pub at_most: Option<T>,
    pub cases: Cases,
}

impl<T: Copy + Ord> Estimate<T> {
    /// Computes a percentile by the nearest-rank method. Both iterators yield values in ascending
    /// order, each with its number of occurrences.
    pub(super) fn percentile(
        percent: u64,
        cases: Cases,
        completed: impl Iterator<Item = (T, u64)>,
        overdue: impl Iterator<Item = (T, u64)>,
    ) -> Option<Self> {
        let mut values: Vec<_> = completed.collect();
        let at_most = percentile(cases.total(), percent, values.iter().copied());
        values.extend(overdue);
        values.sort();
        Some(Self { value: percentile(cases.total(), percent, values)?, at_most, cases })
    }

    pub(crate) fn is_lower_bound(&self) -> bool {
        self.at_most != Some(self.value)
    }

    pub(crate) fn caveat(&self) -> Caveat {
        Caveat { is_lower_bound: self.is_lower_bound(), gap: self.cases.gap("overdue") }
    }

    /// Adds the [caveat](Self::caveat) to the formatted value.
    pub(crate) fn describe(&self, value: &str) -> String {
        self.caveat().describe(value)
    }
}

/// What has to be said wherever a time or a rate is shown. Usually that is nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Caveat {
    pub is_lower_bound: bool,
    /// The number of open cases in words, unless nearly all have completed.
    pub gap: Option<String>,
}

impl Caveat {
    /// Adds the caveat to a formatted value: `at least 2 s (59 of 62 overdue)`.
    pub(crate) fn describe(&self, value: &str) -> String {
        let bound = if self.is_lower_bound { "at least " } else { "" };
        match &self.gap {
            Some(gap) => format!("{bound}{value} ({gap})"),
            None => format!("{bound}{value}"),
        }
    }

    /// Returns the caveat as a caption for a value that stands alone, or `None` if there is nothing
    /// to say.
    pub(crate) fn caption(self) -> Option<String> {
        match (self.is_lower_bound, self.gap) {
            (true, Some(gap)) => Some(format!("lower bound, {gap}")),
            (true, None) => Some("lower bound".to_owned()),
            (false, gap) => gap,
        }
    }
}
