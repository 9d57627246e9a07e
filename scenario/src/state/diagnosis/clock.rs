//! Nodes whose clock is behind their own chain.

use super::report;
use super::symptom::Symptom;
use crate::state::model::{Node, ProblemKind, Severity, Snapshot, Subject};
use rumormill_node::proto::Failure;

/// What a running node says about it, if its clock is behind.
pub(super) fn clock_failure(node: &Node) -> Option<&str> {
    if !node.is_running() {
        return None;
    }
    let (_, error) = node.failures.iter().find(|(part, _)| part == Failure::CLOCK)?;
    Some(error)
}

/// Reports them together, because the nodes of a cluster share one clock.
pub(super) fn behind_chain(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let mut affected = snapshot.nodes.iter().filter_map(|node| Some((node, clock_failure(node)?)));
    let Some((first, error)) = affected.next() else { return };

    let text = match affected.count() {
        0 => format!("{}: {error}", first.name),
        others => format!("{} and {others} more: {error}", first.name),
    };
    let kind = ProblemKind::Failure(Failure::CLOCK.to_owned());
    report(problems, kind, Severity::Warning, Subject::Node(first.index), text);
}
