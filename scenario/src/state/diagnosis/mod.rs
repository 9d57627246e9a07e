//! Judges a snapshot. Nothing else does: the dashboard, `status` and RPC only show the results.
//!
//! `examine` does it once, in these steps:
//!
//! 1. The detectors make a typed `Finding` of each symptom. Scripts get all of those, as the
//!    [`Problem`](super::model::Problem)s of the snapshot.
//! 2. `groups` keeps those that are wrong now, and puts the ones of one incident under their cause.
//!    The dashboard gets each group that the user hasn't asked for, as a [`ProblemGroup`].
//! 3. Each node gets its worst [`Condition`], and `status` and `health` sum up the run.
//! 4. `sentences` puts the findings into words, which nothing reads again.
//!
//! A `CauseHistory` remembers when the causes began and ended, and `episodes` groups the events
//! under them.
//!
//! To avoid false alarms, changes within `SETTLED` do not count as disagreement, and two blocks
//! found at the same time are a race until the next block, not a split.

use crate::state::model::{ExpectationLine, NodeSnapshot, PaymentStatus, Snapshot, Verdict};
use crate::values::format;
use finding::Finding;
use links::BadLinks;
use split::Sides;
use std::cmp::Reverse;
use std::time::Duration;

mod absence;
mod agreement;
mod assessment;
mod block_time;
mod complaints;
mod condition;
pub(super) mod episodes;
mod finding;
mod fork;
mod groups;
mod health;
mod history;
mod isolation;
mod link_states;
mod links;
mod own_sanctions;
pub(super) mod payment_status;
pub(super) mod payment_warnings;
mod peers;
mod progress;
mod readiness;
mod sentences;
mod split;
mod status;
mod sync;
mod sync_progress;

pub use crate::state::model::assessment::{
    Assessment, LinkTrouble, ProblemGroup, Sanctions, Status,
};
pub use crate::state::model::condition::Condition;
pub(crate) use agreement::partitions;
pub(crate) use assessment::examine;
pub use block_time::block_time;
pub(super) use history::{Cause, CauseHistory};
pub(crate) use isolation::has_no_peers;
pub use link_states::{LinkState, LinkStates, slow_latency};
pub(super) use own_sanctions::OwnSanctions;
pub use readiness::{CONFIGURATION, CatchUp, OPEN_FILES, RPC_PORT, disabling_failure, unready};
pub use sentences::explain_obstacle;
pub use sync::describe_sync;
pub use sync_progress::{Download, SyncProgress};

/// How long a change takes to settle. A more recent one may not have reached all nodes yet.
pub(crate) const SETTLED: Duration = Duration::from_secs(10);
/// How long nodes get to connect after the start of a run or a fault, before it counts as a
/// problem.
const WARM_UP: Duration = Duration::from_secs(5);
/// The most reversed payments that are listed as separate problems. A deep reorg can cause
/// hundreds.
const LISTED_REVERSALS: usize = 5;

/// A snapshot, with the facts about its network that several steps of the diagnosis need.
struct Survey<'a> {
    snapshot: &'a Snapshot,
    parts: Vec<Vec<&'a NodeSnapshot>>,
    /// The sides of a split network, or `None` if the network is in one piece.
    sides: Option<Sides>,
    links: BadLinks<'a>,
}

impl<'a> Survey<'a> {
    fn new(snapshot: &'a Snapshot) -> Self {
        let parts = partitions(snapshot);
        Self { snapshot, sides: Sides::of(&parts), parts, links: BadLinks::new(snapshot) }
    }

    /// Runs every detector on the snapshot, and returns the findings, worst first.
    fn findings(&self) -> Vec<Finding<'_>> {
        let snapshot = self.snapshot;
        let mut findings = Vec::new();

        findings.extend(agreement::split_or_fork(self));
        findings.extend(progress::slowness(snapshot));
        for node in &snapshot.nodes {
            findings.extend(absence::find(snapshot, node));
            findings.extend(sync::download(node));
            findings.extend(sync::lag(self, node));
            findings.extend(isolation::no_peers(snapshot, node));
            sync::odd_peers(snapshot, node, &mut findings);
        }
        findings.extend(self.links.findings());
        readiness::failures(snapshot, &mut findings);
        reversals(snapshot, &mut findings);
        peers::bans(snapshot, &mut findings);
        peers::complaints(snapshot, &mut findings);
        findings.extend(progress::stalled_chain(self));
        findings.extend(
            missed_expectations(snapshot).map(|(position, line)| Finding::Missed(position, line)),
        );
        readiness::warnings(snapshot, &mut findings);

        // The sort is stable, so that equally severe problems keep their order between snapshots.
        findings.sort_by_key(|finding| Reverse(finding.severity(snapshot)));
        findings
    }
}

/// Adds findings for the payments that a reorg has recently reversed, starting with those that the
/// nodes sent or received themselves.
fn reversals<'a>(snapshot: &'a Snapshot, findings: &mut Vec<Finding<'a>>) {
    let mut payments: Vec<_> = snapshot
        .payments
        .iter()
        .filter(|it| it.warns_until > Some(snapshot.clock.elapsed))
        .collect();
    payments.retain(|payment| {
        payment.steps.iter().any(|step| matches!(step.status, PaymentStatus::Reversed { .. }))
    });
    payments.sort_by_key(|payment| !(payment.is_received || payment.is_kept));

    let (listed, others) = payments.split_at(payments.len().min(LISTED_REVERSALS));
    let Some((last, first)) = listed.split_last() else { return };
    findings.extend(first.iter().map(|payment| Finding::Reversed(payment, 0)));
    findings.push(Finding::Reversed(
        last,
        snapshot.unlisted_reversals.saturating_add(others.len() as u64),
    ));
}

fn is_settled(snapshot: &Snapshot, since: Duration) -> bool {
    since.saturating_add(SETTLED) <= snapshot.clock.elapsed
}

/// Formats a lag in blocks, such as `1 block behind`.
fn behind(blocks: u64) -> String {
    format!("{} behind", format::plural(blocks, "block", "blocks"))
}

/// Formats the time between `since` and the snapshot.
fn time_since(snapshot: &Snapshot, since: Duration) -> String {
    format::duration(snapshot.clock.elapsed.saturating_sub(since))
}

/// Returns the missed expectations, each with its position in the list of all expectations.
fn missed_expectations(snapshot: &Snapshot) -> impl Iterator<Item = (usize, &ExpectationLine)> {
    snapshot.expectations.iter().enumerate().filter(|(_, line)| line.verdict == Verdict::Missed)
}

#[cfg(test)]
mod tests;
