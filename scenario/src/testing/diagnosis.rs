//! Diagnoses the snapshots that tests make up or edit, which no run has examined.

use crate::state::diagnosis::{Assessment, ProblemGroup, examine};
use crate::state::model::{EventGroup, Past, Problem, Snapshot, SyncDetails};
use std::sync::Arc;

/// Returns all problems in a snapshot, worst first and ungrouped, as scripts get them.
pub fn diagnose(snapshot: &Snapshot) -> Vec<Problem> {
    examine(snapshot, None).problems
}

/// Assesses a snapshot. If a test has put problems of its own into the snapshot, they are listed
/// unchanged and ungrouped.
pub(crate) fn assess(snapshot: &Snapshot) -> Assessment {
    let diagnosis = examine(snapshot, None);
    let mut assessment = diagnosis.assessment;
    if snapshot.problems != diagnosis.problems {
        assessment.problems = snapshot.problems.iter().map(ungrouped).collect();
    }
    assessment
}

/// Fills in the fields of a made-up snapshot that a run derives from the others.
pub fn completed(mut snapshot: Snapshot) -> Arc<Snapshot> {
    snapshot.assessment = Arc::new(assess(&snapshot));

    let events = snapshot.events.iter().cloned().map(EventGroup::from).collect();
    snapshot.past = Past { events, ..Past::default() };

    let running = snapshot.nodes.iter().filter(|node| node.is_running());
    snapshot.sync_details = running.map(|node| (node.index, SyncDetails::default())).collect();

    for network in &mut snapshot.other_networks {
        *network = completed(Snapshot::clone(network));
    }
    Arc::new(snapshot)
}

fn ungrouped(problem: &Problem) -> ProblemGroup {
    ProblemGroup {
        headline: problem.text.clone(),
        advice: String::new(),
        problem: problem.clone(),
        parts: Vec::new(),
    }
}
