//! The entries of a timeline that stand for what the user has done.

use super::{Fault, Moment, TimelineEntry};
use serde::Serialize;
use std::time::Duration;

/// An action or a note of the user, at its exact time. A file marks it with `manual = true`.
///
/// A run plays it as if the user gave the command then: after everything else of that microsecond,
/// and under the same rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum ManualEntry {
    Fault(TimelineEntry),
    Note(Box<Moment>),
}

impl ManualEntry {
    pub fn at(&self) -> Duration {
        match self {
            Self::Fault(entry) => entry.at,
            Self::Note(moment) => moment.at,
        }
    }

    pub const fn fault(&self) -> Option<&TimelineEntry> {
        match self {
            Self::Fault(entry) => Some(entry),
            Self::Note(_) => None,
        }
    }

    /// Returns whether the run has made this entry by itself, at its planned end.
    pub(crate) const fn is_settling(&self) -> bool {
        matches!(self.fault(), Some(entry) if matches!(entry.fault.kind, Fault::Settle(_)))
    }

    pub const fn note(&self) -> Option<&Moment> {
        match self {
            Self::Fault(_) => None,
            Self::Note(moment) => Some(moment),
        }
    }
}
