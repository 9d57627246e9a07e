//! Claims about when a node drops or bans a peer, and for how long.

use super::super::situations::{STRICT_RULES, Situation};
use super::{Claim, Examination, Subject};
use rumormill_node::proto::ReputationRules;
use std::time::Duration;

/// The rules that the manual gives for a node without settings.
const DEFAULT_RULES: ReputationRules = ReputationRules {
    disconnect: -2_000,
    ban: -5_000,
    ban_lengths: [Duration::from_secs(10), Duration::from_mins(1), Duration::from_mins(10)],
};

pub(super) fn check(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    let is_strict = exam.truth.scenario.situation == Situation::DroppedSpammer;
    let real = if is_strict { STRICT_RULES } else { DEFAULT_RULES };
    exam.expect_eq(Claim::Rules, index, "the rules", shown.rules, Some(real));

    let [.., longest] = real.ban_lengths;
    for ban in shown.bans.iter().filter(|ban| !ban.is_by_user) {
        let left = ban.until.saturating_sub(exam.view.snapshot.clock.elapsed);
        exam.expect(Claim::BanLength, left <= longest, || {
            format!("n{index} bans for at most {longest:?}, but shows {ban:?} with {left:?} left")
        });
    }
}
