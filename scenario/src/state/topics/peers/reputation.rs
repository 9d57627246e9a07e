//! The reputation of a peer, and how it came about.

use super::reputation_sums::Sums;
use crate::state::limits::{PENALTY_SUMS, REPUTATION_CHANGES, REPUTATION_WINDOW};
use crate::state::model::{self, Peer, Reason, ReputationChange};
use crate::state::topics::bounded::{increase, push_bounded};
use crate::state::topics::time::RunTime;
use rumormill_node::proto::decayed;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Reputation {
    /// The latest changes of the reputation, newest first.
    changes: Vec<Change>,
    /// Recent penalties that `changes` has no room for, oldest first.
    unlisted: Vec<Penalties>,
    /// The time and value of the reputation in the node's last periodic report, unless it has
    /// changed since.
    reading: Option<(RunTime, i32)>,
    sums: Option<Sums>,
}

/// A change of a peer's reputation, with its reason. The numbers are in hundredths of a point.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Change {
    pub at: RunTime,
    pub delta: i32,
    pub value: i32,
    pub reason: Reason,
}

/// The sum of the penalties for one reason within a second.
#[derive(Clone, Serialize, Deserialize)]
struct Penalties {
    at: RunTime,
    reason: Reason,
    count: u64,
    /// The reputation that the penalties have cost together, in hundredths of a point.
    loss: u64,
}

impl Reputation {
    pub(super) fn add(&mut self, change: Change) {
        let now = change.at;
        let (then, before) = self.last_known().unwrap_or((now, 0));
        self.sums.get_or_insert_default().add_change(before, now.since(then), &change);

        if self.changes.len() >= REPUTATION_CHANGES
            && let Some(oldest) = self.changes.pop()
            && oldest.delta < 0
        {
            self.sum_up(oldest);
        }
        self.changes.insert(0, change);
        self.reading = None;
        self.unlisted.retain(|penalties| now.since(penalties.at) <= REPUTATION_WINDOW);
    }

    pub(super) fn set(&mut self, at: RunTime, value: i32) {
        if let Some((then, before)) = self.last_known() {
            self.sums.get_or_insert_default().add_decay(before, at.since(then), value);
        }
        self.reading = Some((at, value));
    }

    /// Returns the last reputation value that the node has reported, and when it did.
    fn last_known(&self) -> Option<(RunTime, i32)> {
        self.reading.or(self.last_change().map(|last| (last.at, last.value)))
    }

    /// Adds a penalty that was evicted from `changes` to the per-second sums in `unlisted`.
    fn sum_up(&mut self, Change { at, delta, reason, .. }: Change) {
        let loss = u64::from(delta.unsigned_abs());
        match self
            .unlisted
            .iter_mut()
            .rfind(|sum| sum.reason == reason && at.since(sum.at) < Duration::from_secs(1))
        {
            Some(sum) => {
                increase(&mut sum.count, 1);
                increase(&mut sum.loss, loss);
            }
            None => push_bounded(
                &mut self.unlisted,
                Penalties { at, reason, count: 1, loss },
                PENALTY_SUMS,
            ),
        }
    }

    pub(super) fn last_change(&self) -> Option<&Change> {
        self.changes.first()
    }

    pub(super) fn fill(&self, peer: &mut Peer, now: RunTime) {
        let Some((at, value)) = self.last_known() else { return };
        // Apply the decay since the last report.
        let current = decayed(value, now.since(at));
        peer.reputation = points(current);
        peer.reputation_terms =
            self.sums.as_ref().unwrap_or(&Sums::default()).terms(value, current);
        peer.reputation_history = self.changes.iter().map(Change::output).collect();
        peer.unlisted_penalties = self.unlisted.iter().rev().map(Penalties::output).collect();
    }
}

impl Change {
    fn output(&self) -> ReputationChange {
        ReputationChange {
            at: self.at.output(),
            delta: points(self.delta),
            value: points(self.value),
            reason: self.reason.clone(),
        }
    }
}

impl Penalties {
    fn output(&self) -> model::Penalties {
        model::Penalties {
            at: self.at.output(),
            reason: self.reason.clone(),
            count: self.count,
            loss: self.loss as f64 / 100.0,
        }
    }
}

fn points(hundredths: i32) -> f64 {
    f64::from(hundredths) / 100.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_of_penalties_are_bounded() {
        let mut reputation = Reputation::default();
        for reason in 0..=REPUTATION_CHANGES + PENALTY_SUMS {
            reputation.add(Change {
                at: RunTime::default(),
                delta: -1,
                value: -1,
                reason: reason.to_string().into(),
            });
        }
        assert_eq!(reputation.unlisted.len(), PENALTY_SUMS);
    }
}
