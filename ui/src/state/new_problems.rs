//! Notices when a snapshot has a problem that the user hasn't been told about.

use rumormill_scenario::state::model::{Problem, ProblemSubject, Severity, Snapshot};

/// Returns whether `next` has a problem that needs attention, and that `previous` lacks or rates as
/// less severe.
pub(crate) fn has_new_problem(previous: &Snapshot, next: &Snapshot) -> bool {
    let mut problems = next.assessment.problems().iter().map(|group| &group.problem);
    problems.any(|problem| problem.severity > Severity::Notice && !is_known(previous, problem))
}

fn is_known(snapshot: &Snapshot, problem: &Problem) -> bool {
    snapshot.assessment.problems().iter().any(|group| covers(&group.problem, problem))
}

fn covers(known: &Problem, problem: &Problem) -> bool {
    let has_same_subject = match (known.subject, problem.subject) {
        // A peer that keeps being dropped has a new connection each time.
        (ProblemSubject::Peer { node: one, .. }, ProblemSubject::Peer { node: other, .. }) => {
            one == other
        }
        (one, other) => one == other,
    };
    has_same_subject && known.kind == problem.kind && known.severity >= problem.severity
}
