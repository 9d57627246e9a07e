//! Sums up the health of a network in a few words, for `status` and RPC.

use super::status::{Issue, shortened};
use super::{Assessment, Condition, Survey};
use crate::state::model::{NodeSnapshot, NodeState, Problem, Severity, Snapshot};
use crate::values::format::plural;

/// Returns the health of the network in a few words, such as `DEGRADED 1 down, 2 behind`, with its
/// severity. Nodes that start or synchronize are healthy. Unlike the dashboard's status, this also
/// counts the `problems` that only scripts get.
pub(super) fn for_scripts(
    survey: &Survey<'_>,
    assessment: &Assessment,
    issues: &[Issue],
    problems: &[Problem],
) -> (Option<Severity>, String) {
    let snapshot = survey.snapshot;
    // A problem can raise the severity of the status to a warning, but no further.
    let worst_problem = problems.first().map(|worst| worst.severity.min(Severity::Warning));
    let severity = assessment.status().severity.max(worst_problem);
    if severity < Some(Severity::Warning) {
        return good_health(snapshot, assessment);
    }

    let troubles = issues.iter().filter(|issue| issue.severity() >= Some(Severity::Warning));
    let details: Vec<String> = troubles.map(|issue| issue.brief(survey)).collect();
    let details = match (&details[..], snapshot.failures.last()) {
        ([], Some(failure)) if problems.is_empty() => shortened(&failure.title),
        ([], _) => plural(problems.len() as u64, "problem", "problems"),
        _ => details.join(", "),
    };
    (severity, format!("{} {details}", bad_health_word(snapshot, issues)))
}

/// Returns the word with which the summary of an unhealthy network begins.
fn bad_health_word(snapshot: &Snapshot, issues: &[Issue]) -> &'static str {
    let has_failed = |node: &&NodeSnapshot| {
        node.state == NodeState::Down && node.adversary.is_none() && !node.has_stopped_cleanly
    };
    let failed = snapshot.nodes.iter().filter(has_failed).count();

    if failed > 0 && failed * 2 >= snapshot.nodes.len() {
        "BROKEN"
    } else if issues.contains(&Issue::Split) {
        "SPLIT"
    } else if issues.iter().any(|issue| matches!(issue, Issue::Fork(_))) {
        "FORK"
    } else {
        "DEGRADED"
    }
}

fn good_health(snapshot: &Snapshot, assessment: &Assessment) -> (Option<Severity>, String) {
    let count = |condition| {
        snapshot.nodes.iter().filter(|node| assessment.condition(node) == condition).count()
    };
    let connecting = count(Condition::Connecting);
    let starting = count(Condition::Starting);
    let to_start = count(Condition::ToStart);
    let all = snapshot.nodes.len();

    if connecting > 0 {
        return (Some(Severity::Notice), format!("CONNECTING to {connecting} of {all}"));
    }
    // Nodes that are yet to start count only if they are at least half of all, because a few may be
    // meant to join later.
    if starting > 0 || (to_start > 0 && to_start * 2 >= all) {
        let text = if all == 1 {
            "STARTING".to_owned()
        } else {
            format!("STARTING {} of {all} nodes", starting + to_start)
        };
        return (Some(Severity::Notice), text);
    }
    let syncing = snapshot
        .nodes
        .iter()
        .filter(|node| node.state == NodeState::Syncing && node.adversary.is_none())
        .count();
    match (to_start, syncing) {
        (0, 0) => (None, "HEALTHY".to_owned()),
        (0, _) => (None, format!("HEALTHY {}", Condition::Syncing.counted(syncing as u64))),
        _ => (None, format!("HEALTHY {}", Condition::ToStart.counted(to_start as u64))),
    }
}
