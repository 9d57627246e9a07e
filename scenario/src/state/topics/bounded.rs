//! Lists and counters that stay within their limits, whatever a node reports.

use super::time::RunTime;
use crate::state::limits::UNLISTED;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Appends an item to a list, and evicts the oldest one if there are `max` already.
pub(crate) fn push_bounded<T>(list: &mut Vec<T>, item: T, max: usize) {
    if list.len() >= max {
        list.remove(0);
    }
    list.push(item);
}

pub(crate) fn saturating_u32(value: usize) -> u32 {
    u32::try_from(value).unwrap_or(u32::MAX)
}

pub(super) const fn increase(counter: &mut u64, by: u64) {
    *counter = counter.saturating_add(by);
}

/// The ids of the rows that a full list has evicted, each with the time until which it still counts
/// toward the total.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Unlisted<Id: Ord>(BTreeMap<Id, RunTime>);

impl<Id: Ord> Default for Unlisted<Id> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<Id: Ord> Unlisted<Id> {
    pub(super) fn insert(&mut self, id: Id, until: RunTime) {
        if self.0.len() < UNLISTED {
            self.0.insert(id, until);
        }
    }

    pub(super) fn remove(&mut self, id: &Id) {
        self.0.remove(id);
    }

    pub(super) fn expire(&mut self, now: RunTime) {
        self.0.retain(|_, until| *until > now);
    }

    pub(super) fn count(&self, now: RunTime) -> u64 {
        self.0.values().filter(|until| **until > now).count() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn unlisted_ids_are_bounded_and_expire() {
        let end = RunTime::new(Duration::from_secs(1));
        let mut unlisted = Unlisted::default();
        for id in 0..=UNLISTED {
            unlisted.insert(id, end);
        }
        assert_eq!(unlisted.count(RunTime::default()), UNLISTED as u64);

        unlisted.expire(end);
        assert!(unlisted.0.is_empty());
    }
}
