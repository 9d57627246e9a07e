//! A restart, a split and a lossy node are each told once, with the right nodes, and every problem has a headline that fits.

use super::super::situations::{BAN_TIME, LOSS, LOSSY_NODE, Situation};
use super::super::views::Viewer;
use super::{Claim, Examination, NEWS};
use rumormill_scenario::state::diagnosis::{Condition, ProblemGroup};
use rumormill_scenario::state::model::{ProblemKind, RecentEvent, Severity, Subject};
use std::time::Duration;

/// What 80 columns have room for, beside a symbol and a key hint.
const HEADLINE: usize = 68;
/// The first links have come up by this time.
const SETTING_UP: Duration = Duration::from_secs(5);
/// The length of a ban.
const BAN: Duration = Duration::from_secs(10);
/// A split is an event once a view has seen it for two seconds, at the oracle's pace.
const LASTING: Duration = Duration::from_secs(4);
/// Until the links of a lossy node have shown enough late pongs.
const NOTICING: Duration = Duration::from_secs(40);

pub(super) fn check(exam: &mut Examination<'_>) {
    nothing_is_lost(exam);
    headlines(exam);

    let sees_all = exam.view.only.is_none();
    match exam.truth.scenario.situation {
        Situation::RollingRestart if exam.view.viewer != Viewer::Watcher => restarts(exam),
        Situation::Bans if sees_all && exam.truth.scenario.nodes > 3 => split(exam),
        Situation::LossyNode if sees_all => lossy_node(exam),
        _ => {}
    }
}

fn events<'a>(exam: &Examination<'a>) -> Vec<&'a RecentEvent> {
    exam.view.past.events.iter().map(|group| &*group.event).collect()
}

/// Miners race at any time, and a cluster lists what its timeline does.
fn is_aside(event: &str) -> bool {
    event.contains("reorg") || event.starts_with("fault #")
}

fn warnings<'a>(exam: &Examination<'a>) -> Vec<&'a ProblemGroup> {
    exam.view.assessment.problems().iter().filter(|group| group.problem.severity >= Severity::Warning).collect()
}

/// Each problem of the snapshot is in exactly one group.
fn nothing_is_lost(exam: &mut Examination<'_>) {
    let view = exam.view;
    let groups = view.assessment.problems();
    for problem in &view.snapshot.problems {
        let holders = groups.iter().filter(|group| group.problem == *problem || group.parts.contains(problem)).count();
        let copies = view.snapshot.problems.iter().filter(|other| *other == problem).count();
        exam.expect(Claim::Grouping, (1..=copies).contains(&holders), || format!("{problem:?} is in {holders} groups"));
    }
}

fn headlines(exam: &mut Examination<'_>) {
    use ProblemKind::{Banned, Failure, LowReputation, PaymentReversed, Warned};
    for group in exam.view.assessment.problems() {
        // These quote a node's own words.
        if !matches!(group.problem.kind, Failure(_) | Warned(_) | Banned(_) | LowReputation | PaymentReversed(_)) {
            let fits = group.headline.chars().count() <= HEADLINE;
            exam.expect(Claim::Headline, fits, || format!("{:?} is too long", group.headline));
        }
    }
}

fn restarts(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let events = events(exam);
    let starts = |node| &truth.tape(node).starts;
    // Until all have found the last one again, its links may be missing.
    let is_over = (0..truth.scenario.nodes).all(|node| starts(node).len() == 2 && truth.now().since(starts(node)[1]) >= NEWS);
    if !is_over {
        return;
    }

    let began = starts(0)[0];
    let texts: Vec<&str> = events.iter().filter(|event| event.time > began + SETTING_UP).map(|event| &*event.text).collect();
    let about_nodes: Vec<&str> = texts.iter().copied().filter(|text| !is_aside(text)).collect();
    let is_one_each = about_nodes.len() == truth.scenario.nodes as usize
        && about_nodes.iter().all(|text| text.contains("restarted, and was back in "));
    exam.expect(Claim::RestartOnce, is_one_each, || format!("each node has restarted once: {texts:#?}"));

    if exam.view.only.is_none() {
        let named = about_nodes.iter().rev().map(|text| text.split(' ').next().unwrap_or_default());
        let is_in_order = named.eq((0..truth.scenario.nodes).map(|node| format!("n{node}")));
        exam.expect(Claim::RestartOnce, is_in_order, || format!("the nodes have restarted in order: {texts:#?}"));
    }
}

/// `n0` and `n1` have banned all others.
fn split(exam: &mut Examination<'_>) {
    if !(BAN_TIME + LASTING..BAN_TIME + BAN).contains(&exam.elapsed) || exam.view.snapshot.clock.position() < LASTING {
        return;
    }
    let others = exam.truth.scenario.nodes - 2;

    let problems: Vec<&str> = warnings(exam).iter().map(|group| &*group.headline).collect();
    let expected = format!("bans split the network: {others} nodes are banned by n0, n1");
    exam.expect(Claim::SplitOnce, problems == [expected], || format!("the problems are {problems:#?}"));

    let began = exam.truth.tape(0).starts[0];
    let later = events(exam).into_iter().filter(|event| event.time >= began + BAN_TIME && !is_aside(&event.text));
    let texts: Vec<&str> = later.map(|event| &*event.text).collect();
    let expected = format!("the network split: {others} nodes were banned by n0, n1");
    exam.expect(Claim::SplitOnce, texts == [expected], || format!("the events are {texts:#?}"));
}

fn lossy_node(exam: &mut Examination<'_>) {
    let view = exam.view;
    let name = format!("n{LOSSY_NODE}");
    let mut blamed = view.snapshot.nodes.iter().filter(|node| view.assessment.condition(node) == Condition::BadLinks);
    let is_fair = blamed.all(|node| node.index == LOSSY_NODE);
    exam.expect(Claim::LossyNodeOnce, is_fair, || "another node is blamed for its links".to_owned());

    if !(LOSS.start + NOTICING..LOSS.end).contains(&exam.elapsed) || view.snapshot.clock.position() < NEWS {
        return;
    }

    // In a cluster, the list of faults tells it until there is a problem.
    let problems = warnings(exam);
    let is_about_it =
        |group: &&ProblemGroup| group.problem.subject == Subject::Node(LOSSY_NODE) && group.headline.contains(&name);
    let is_once =
        problems.iter().all(is_about_it) && (problems.len() == 1 || view.viewer == Viewer::Cluster && problems.is_empty());
    exam.expect(Claim::LossyNodeOnce, is_once, || format!("the problems are {problems:#?}"));

    let began = exam.truth.tape(0).starts[0];
    let later = events(exam).into_iter().filter(|event| event.time >= began + LOSS.start);
    let texts: Vec<&str> = later.map(|event| &*event.text).filter(|text| !is_aside(text)).collect();
    let is_once = matches!(texts[..], [only] if only.starts_with(&format!("{name} has bad links")));
    exam.expect(Claim::LossyNodeOnce, is_once, || format!("the events are {texts:#?}"));
}
