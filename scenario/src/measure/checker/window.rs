//! When an expectation has to hold, and when it did.

use crate::preset::Expectation;
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Window {
    /// The expectation must hold when the run ends.
    AtEnd,
    /// The expectation must hold by this deadline.
    By(Duration),
    /// The expectation must hold at every moment from this time on.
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

    /// Returns whether the expectation is being checked continuously at `now`.
    pub(super) fn is_open(self, now: Duration) -> bool {
        matches!(self, Self::From(start) if start <= now)
    }

    /// Returns whether a run that ends at `now` has reached the expectation's deadline, or the time
    /// from which it must hold.
    pub(super) fn is_reached(self, now: Duration) -> bool {
        match self {
            Self::AtEnd => true,
            Self::By(time) | Self::From(time) => time <= now,
        }
    }
}

/// The latest period in which an expectation's condition has held.
#[derive(Clone, Copy)]
pub(super) enum Streak {
    /// The condition hasn't held in any period that counts.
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

    /// Returns when the grace period runs out, `tolerance` after the condition stopped holding.
    /// Returns `None` if it still holds, or never has.
    pub(super) const fn expiry(self, tolerance: Duration) -> Option<Duration> {
        match self {
            Self::Until(end) => Some(end.saturating_add(tolerance)),
            Self::None | Self::Since(_) => None,
        }
    }

    /// Returns whether the condition still holds, or stopped holding less than `tolerance` ago.
    pub(super) fn covers(self, now: Duration, tolerance: Duration) -> bool {
        matches!(self, Self::Since(_)) || self.expiry(tolerance).is_some_and(|expiry| now < expiry)
    }
}
