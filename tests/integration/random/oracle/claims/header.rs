//! The status in the header, read as users read it: as a sentence with names and numbers.

use super::super::truth::Fact;
use super::super::views::Viewer;
use super::{Claim, Examination, NEWS};
use rumormill_scenario::state::model::Severity;
use std::collections::BTreeSet;

pub(super) fn check(exam: &mut Examination<'_>) {
    let view = exam.view;
    let status = view.snapshot.assessment.status();
    let text = &status.text;

    let is_calm = status.severity < Some(Severity::Warning);
    let worst = view
        .snapshot
        .assessment
        .problems()
        .first()
        .filter(|group| group.problem.severity >= Severity::Warning);
    exam.expect(Claim::Header, !is_calm || worst.is_none(), || {
        format!("\"{text}\" hides {worst:?}")
    });
    // The health that `status` and RPC report must agree with the header.
    if view.viewer == Viewer::Node {
        let (severity, health) = view.snapshot.assessment.health.clone();
        let is_healthy = is_calm
            && view.snapshot.problems.iter().all(|problem| problem.severity < Severity::Warning);
        exam.expect(Claim::Header, (severity < Some(Severity::Warning)) == is_healthy, || {
            format!("\"{text}\" is {health}")
        });
    }

    if view.only.is_none() && view.snapshot.nodes.len() > 1 {
        names_the_dead(exam, text);
        agreement(exam, text);
        if is_calm {
            has_no_trouble(exam, text);
        }
    }
}

/// The honest nodes that the view shows. A double spend makes an adversary of any node.
fn honest_nodes(exam: &Examination<'_>) -> Vec<u32> {
    exam.view
        .snapshot
        .nodes
        .iter()
        .filter(|node| node.adversary.is_none())
        .map(|node| node.index)
        .collect()
}

/// Checks that the header names the nodes that are down: "n2 is down", or "3 nodes are down".
fn names_the_dead(exam: &mut Examination<'_>, text: &str) {
    let truth = exam.truth;
    let has_stopped =
        |node: &u32| exam.view.viewer == Viewer::Operator && truth.applied.shut_down.contains(node);
    let mut dead = honest_nodes(exam);
    dead.retain(|node| {
        truth.node(*node).is_none() && !truth.tape(*node).starts.is_empty() && !has_stopped(node)
    });

    let is_true = match dead[..] {
        [] => !text.contains(" down"),
        [node] => text.contains(&format!("n{node} is down")),
        _ => text.contains(&format!("{} nodes are down", dead.len())),
    };
    exam.expect(Claim::Header, is_true, || format!("the nodes {dead:?} are down: \"{text}\""));
}

/// Checks a header such as "all 8 nodes agree on block 120".
fn agreement(exam: &mut Examination<'_>, text: &str) {
    let truth = exam.truth;
    let Some((who, rest)) = text.split_once(" nodes agree on block ") else { return };
    let height: u64 = rest.split(", ").next().unwrap().replace(',', "").parse().unwrap();

    let honest = honest_nodes(exam);
    let running: Vec<_> = honest.iter().filter_map(|node| truth.node(*node)).collect();
    let all = if running.len() == 2 { "both".to_owned() } else { format!("all {}", running.len()) };
    let is_everybody =
        who.starts_with(&all) && who.contains("running") == (running.len() < honest.len());
    exam.expect(Claim::Agreement, is_everybody, || {
        format!("{} of {} nodes run: \"{text}\"", running.len(), honest.len())
    });

    let blocks: BTreeSet<_> = running.iter().map(|node| node.ledger().at_height(height)).collect();
    let is_common = blocks.len() == 1 && !blocks.contains(&None);
    exam.expect(Claim::Agreement, is_common, || format!("the nodes don't agree on block {height}"));
}

fn has_no_trouble(exam: &mut Examination<'_>, text: &str) {
    let truth = exam.truth;
    for node in honest_nodes(exam) {
        let has_had_time =
            truth.tape(node).starts.last().is_some_and(|start| truth.now().since(*start) >= NEWS);
        let is_alone = has_had_time && truth.has_held_for(Fact::Alone(node), NEWS);
        let is_fine = !is_alone && !truth.holds(Fact::Paused(node));
        exam.expect(Claim::Header, is_fine, || format!("n{node} is alone or frozen: \"{text}\""));
    }
}
