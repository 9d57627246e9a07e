//! How many of the cases behind a time or a rate have completed, and when that needs saying.

use super::formulas::ratio;

/// The share of completed cases from which a figure is shown without that share.
const NEARLY_ALL: f64 = 0.95;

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
        ratio(self.completed, self.completed.saturating_add(self.open))
    }
}
