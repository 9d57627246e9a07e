//! Distinguishes a node's current values from stale and unknown ones.

use super::NodeSnapshot;

/// A value that a node has reported, and whether it still holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Known<T> {
    Now(T),
    /// A stale value: the last one from a node that is down or frozen.
    Old(T),
    Unknown,
}

impl<T> Known<T> {
    /// Returns the current value, or else the last known one.
    pub(crate) fn last(self) -> Option<T> {
        match self {
            Self::Now(value) | Self::Old(value) => Some(value),
            Self::Unknown => None,
        }
    }
}

/// The numbers of a [`NodeSnapshot`] are zero where nothing is known. Pass them through one of
/// these methods before you show them.
impl NodeSnapshot {
    /// Marks a value that survives a restart of the node, such as its height or balance, as
    /// current, stale or unknown.
    pub fn lasting<T>(&self, value: T) -> Known<T> {
        // A node first reports all these values with its start, so without a tip none of them is
        // known.
        if !self.is_running() && self.tip.is_empty() {
            Known::Unknown
        } else if !self.is_running() || self.is_paused || self.outdated_since.is_some() {
            Known::Old(value)
        } else {
            Known::Now(value)
        }
    }

    /// Marks a value that ends when the node stops, such as its peer count or mempool, as current,
    /// stale or unknown.
    pub fn passing<T>(&self, value: T) -> Known<T> {
        if self.is_running() { self.lasting(value) } else { Known::Unknown }
    }
}
