//! Sums up the changes of a reputation by their causes. All numbers are in hundredths.
//!
//! The node reports penalties, rewards and the resulting value. Decay and the cap explain the
//! difference between those as far as they can, and the rest is shown as unknown.

use super::reputation::Change;
use crate::state::limits::REPUTATION_REASONS;
use crate::state::model::{Reason, ReputationCause, ReputationTerm};
use rumormill_node::proto::decayed;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The maximum magnitude of a reputation, in hundredths of a point.
const CAP: i64 = 10_000;
/// The tolerance for rounding errors in a reputation, in hundredths of a point. The node rounds
/// each time that it applies the decay.
const ROUNDING: i64 = 2;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Sums {
    reasons: Vec<ReasonSum>,
    capped: i64,
    decayed: i64,
}

#[derive(Clone, Serialize, Deserialize)]
struct ReasonSum {
    reason: Reason,
    count: u64,
    sum: i64,
}

impl Sums {
    /// Adds a penalty or a reward to the sums. Also accounts for the decay during the time
    /// `passed`, at the start of which the reputation was `before`.
    pub(super) fn add_change(&mut self, before: i32, passed: Duration, change: &Change) {
        let delta = i64::from(change.delta);
        let value = i64::from(change.value);

        // If the value is at the cap and should be beyond it, the cap has taken the excess. The
        // decay can't be observed then, so the expected one is assumed.
        let expected = decayed(before, passed);
        let excess = i64::from(expected) + delta - value;
        let was_capped = value.abs() == CAP && excess * value.signum() > ROUNDING;
        if was_capped {
            self.capped = self.capped.saturating_sub(excess);
            self.add_decay(before, passed, expected);
        } else {
            self.add_decay(before, passed, change.value.saturating_sub(change.delta));
        }

        if let Some(known) = self.reasons.iter_mut().find(|known| known.reason == change.reason) {
            known.count = known.count.saturating_add(1);
            known.sum = known.sum.saturating_add(delta);
        } else if self.reasons.len() < REPUTATION_REASONS {
            self.reasons.push(ReasonSum { reason: change.reason.clone(), count: 1, sum: delta });
        }
    }

    /// Accounts for the decay of a reputation that went from `before` to `after` without a reported
    /// change.
    pub(super) fn add_decay(&mut self, before: i32, passed: Duration, after: i32) {
        // Allow for up to twice the expected decay. It is linear within each half-life, so it can
        // be that much faster than if it had begun at `before`.
        let most = i64::from(decayed(before, passed.saturating_mul(2))) - i64::from(before);
        let observed = i64::from(after) - i64::from(before);
        let is_plausible = (most.min(0) - ROUNDING..=most.max(0) + ROUNDING).contains(&observed);
        let decay = if is_plausible {
            observed
        } else {
            i64::from(decayed(before, passed)) - i64::from(before)
        };
        self.decayed = self.decayed.saturating_add(decay);
    }

    /// Breaks a reputation down into the terms that add up to it. It was last `reported`, and has
    /// decayed to `current` since.
    pub(super) fn terms(&self, reported: i32, current: i32) -> Vec<ReputationTerm> {
        let mut terms: Vec<ReputationTerm> = self.reasons.iter().map(ReasonSum::term).collect();
        terms.sort_by(|a, b| a.points.total_cmp(&b.points));

        let explained = self
            .reasons
            .iter()
            .map(|reason| reason.sum)
            .chain([self.capped, self.decayed])
            .fold(0, i64::saturating_add);
        let others = [
            (ReputationCause::Unknown, i64::from(reported).saturating_sub(explained)),
            (ReputationCause::Cap, self.capped),
            (
                ReputationCause::Decay,
                self.decayed.saturating_add(i64::from(current) - i64::from(reported)),
            ),
        ];
        for (cause, sum) in others {
            if sum != 0 {
                terms.push(ReputationTerm { cause, points: sum as f64 / 100.0 });
            }
        }
        terms
    }
}

impl ReasonSum {
    fn term(&self) -> ReputationTerm {
        let cause = ReputationCause::Conduct { reason: self.reason.clone(), count: self.count };
        ReputationTerm { cause, points: self.sum as f64 / 100.0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::topics::time::RunTime;

    fn change(delta: i32, value: i32, reason: &str) -> Change {
        Change { at: RunTime::default(), delta, value, reason: reason.into() }
    }

    fn terms(sums: &Sums, reported: i32, current: i32) -> Vec<(ReputationCause, f64)> {
        sums.terms(reported, current).into_iter().map(|term| (term.cause, term.points)).collect()
    }

    fn conduct(reason: &str, count: u64) -> ReputationCause {
        ReputationCause::Conduct { reason: reason.into(), count }
    }

    #[test]
    fn penalties_come_first_and_decay_last() {
        let mut sums = Sums::default();
        sums.add_change(0, Duration::ZERO, &change(200, 200, "block"));
        sums.add_change(200, Duration::from_secs(600), &change(-500, -400, "spam"));
        sums.add_change(-400, Duration::ZERO, &change(-500, -900, "spam"));
        let expected = [
            (conduct("spam", 2), -10.0),
            (conduct("block", 1), 2.0),
            (ReputationCause::Decay, -0.5),
        ];
        assert_eq!(terms(&sums, -900, -850), expected);
    }

    #[test]
    fn what_goes_beyond_the_limit_is_capped() {
        let mut sums = Sums::default();
        sums.add_change(0, Duration::ZERO, &change(9_950, 9_950, "block"));
        sums.add_change(9_950, Duration::ZERO, &change(200, 10_000, "block"));
        assert_eq!(
            terms(&sums, 10_000, 10_000),
            [(conduct("block", 2), 101.5), (ReputationCause::Cap, -1.5)]
        );
    }

    #[test]
    fn missed_change_is_not_called_decay() {
        let mut sums = Sums::default();
        sums.add_change(0, Duration::ZERO, &change(2_000, 2_000, "block"));
        sums.add_decay(2_000, Duration::ZERO, 1_500);
        assert_eq!(
            terms(&sums, 1_500, 1_500),
            [(conduct("block", 1), 20.0), (ReputationCause::Unknown, -5.0)]
        );
    }

    #[test]
    fn reasons_beyond_the_limit_still_add_up() {
        let mut sums = Sums::default();
        let count = REPUTATION_REASONS as i32 + 1;
        for reason in 0..count {
            sums.add_change(
                -100 * reason,
                Duration::ZERO,
                &change(-100, -100 * (reason + 1), &reason.to_string()),
            );
        }
        assert_eq!(
            terms(&sums, -100 * count, -100 * count)[REPUTATION_REASONS..],
            [(ReputationCause::Unknown, -1.0)]
        );
    }
}
