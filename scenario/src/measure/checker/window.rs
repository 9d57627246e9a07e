//! When an expectation has to hold, and when it did.

use crate::preset::expectation::Expectation;
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Window {
    /// When the run ends.
    AtEnd,
    /// At this deadline.
    By(Duration),
    /// At every moment from this time on.
    From(Duration),
}

impl Window {
    pub(super) const fn of(expectation: &Expectation) -> Self {
        match (expectation.by, expectation.from) {
            (Some(deadline), _) => Self::By(deadline),
            (None, Some(start)) => Self::From(start),
            (None, None) => Self::AtEnd,
        }
    }

    /// Whether a run that ends now has reached it.
    pub(super) fn is_reached(self, now: Duration) -> bool {
        match self {
            Self::AtEnd => true,
            Self::By(time) | Self::From(time) => time <= now,
        }
    }
}

/// The latest period in which a probe has held.
#[derive(Clone, Copy)]
pub(super) enum Streak {
    /// There is none that counts.
    None,
    Since(Duration),
    Until(Duration),
}

impl Streak {
    pub(super) const fn record(&mut self, holds: bool, now: Duration) {
        match (*self, holds) {
            (Self::None | Self::Until(_), true) => *self = Self::Since(now),
            (Self::Since(_), false) => *self = Self::Until(now),
            _ => {}
        }
    }

    pub(super) const fn forget_if_ended(&mut self) {
        if let Self::Until(_) = self {
            *self = Self::None;
        }
    }

    /// When a streak that has ended stops counting.
    pub(super) const fn expiry(self, tolerance: Duration) -> Option<Duration> {
        match self {
            Self::Until(end) => Some(end.saturating_add(tolerance)),
            Self::None | Self::Since(_) => None,
        }
    }

    /// Whether it lasts, or has ended within the tolerance.
    pub(super) fn covers(self, now: Duration, tolerance: Duration) -> bool {
        matches!(self, Self::Since(_)) || self.expiry(tolerance).is_some_and(|expiry| now < expiry)
    }
}
