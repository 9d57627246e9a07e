//! A restart, a split and a lossy node are each told once, with the right nodes, and every problem
//! has a headline that fits.

use super::super::situations::{BAN_TIME, LOSS, LOSSY_NODE, Situation};
use super::super::views::Viewer;
use super::{Claim, Examination, NEWS};
use rumormill_scenario::state::diagnosis::{Condition, ProblemGroup};
use rumormill_scenario::state::model::{ProblemKind, RecentEvent, Severity};
use std::time::Duration;

/// The most characters in a headline: what 80 columns have room for, beside a symbol and a key
/// hint.
const HEADLINE: usize = 68;
/// The first links have come up by this time.
const SETTING_UP: Duration = Duration::from_secs(5);
/// The length of a ban.
const BAN: Duration = Duration::from_secs(10);
/// A split is an event once a view has seen it for two seconds, at the oracle's pace.
const LASTING: Duration = Duration::from_secs(4);

pub(super) fn check(exam: &mut Examination<'_>) {
    nothing_is_lost(exam);
    headlines(exam);
    short_events(exam);
    sanctions(exam);

    let sees_all = exam.view.only.is_none();
    match exam.truth.scenario.situation {
        Situation::RollingRestart if exam.view.viewer != Viewer::Watcher => restarts(exam),
        Situation::Bans if sees_all && exam.truth.scenario.nodes > 3 => split(exam),
        Situation::LossyNode if sees_all => lossy_node(exam),
        _ => {}
    }
}

fn events<'a>(exam: &Examination<'a>) -> Vec<&'a RecentEvent> {
    exam.view.snapshot.past.events.iter().map(|group| &*group.event).collect()
}

/// Returns whether an event is unrelated to the incident under test: miners race and nodes pay at
/// any time, and a cluster lists what its timeline does.
fn is_aside(event: &str) -> bool {
    ["reorg", " in rewards", " paid you "].iter().any(|words| event.contains(words))
        || event.starts_with("The preset ")
}

fn warnings<'a>(exam: &Examination<'a>) -> Vec<&'a ProblemGroup> {
    exam.view
        .snapshot
        .assessment
        .problems()
        .iter()
        .filter(|group| group.problem.severity >= Severity::Warning)
        .collect()
}

/// Each problem of the snapshot that is wrong now is in exactly one group. A cluster also leaves
/// out what its faults do.
fn nothing_is_lost(exam: &mut Examination<'_>) {
    use ProblemKind::{Banned, LowReputation, PaymentReversed, Syncing, Warned};
    let view = exam.view;
    let groups = view.snapshot.assessment.problems();
    let may_be_intended = view.viewer == Viewer::Cluster
        || view.snapshot.nodes.iter().any(|node| node.adversary.is_some());

    for problem in &view.snapshot.problems {
        let is_optional = match problem.kind {
            Syncing | Warned(_) | PaymentReversed(_) | LowReputation => true,
            Banned(_) if problem.severity == Severity::Notice => true,
            _ => may_be_intended,
        };
        let holders = groups
            .iter()
            .filter(|group| group.problem.text == problem.text || group.parts.contains(problem))
            .count();
        let copies =
            view.snapshot.problems.iter().filter(|other| other.text == problem.text).count();
        let is_true = (usize::from(!is_optional)..=copies).contains(&holders);
        exam.expect(Claim::Grouping, is_true, || format!("{problem:?} is in {holders} groups"));
    }
}

fn short_events(exam: &mut Examination<'_>) {
    for RecentEvent { text, .. } in events(exam) {
        let is_short =
            text.matches(": ").count() <= 1 && !text.contains("; ") && !text.contains("fault #");
        exam.expect(Claim::ShortEvent, is_short, || format!("{text:?} isn't one short sentence"));
    }
}

/// Checks events such as "n2 and n4 banned n3 for spamming".
fn sanctions(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    for event in events(exam) {
        let Some((judges, rest)) =
            event.text.split_once(" banned ").filter(|(_, rest)| rest.contains(" for "))
        else {
            continue;
        };
        // The culprit can be unknown, because a single node calls its peers by their addresses.
        let culprit = numbered(rest).next().map(|node| truth.ids[node as usize]);
        for judge in numbered(judges) {
            let mut bans = truth.tape(judge).diary.bans.iter();
            let is_true = bans.any(|(at, peer)| {
                *at >= event.since && culprit.is_none_or(|culprit| culprit == *peer)
            });
            exam.expect(Claim::Sanction, is_true, || {
                format!("n{judge} has made no such ban: {}", event.text)
            });
        }
    }
}

fn numbered(words: &str) -> impl Iterator<Item = u32> {
    words.split([' ', ',']).filter_map(|word| word.strip_prefix('n')?.parse().ok())
}

fn headlines(exam: &mut Examination<'_>) {
    for group in exam.view.snapshot.assessment.problems() {
        // The headline of a failure may be longer, because it quotes the node's own words.
        if !matches!(group.problem.kind, ProblemKind::Failure(_)) {
            let fits = group.headline.chars().count() <= HEADLINE;
            exam.expect(Claim::Headline, fits, || format!("{:?} is too long", group.headline));
        }
    }
}

fn restarts(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let events = events(exam);
    let starts = |node| &truth.tape(node).starts;
    // The check waits until all nodes have found the last restarted one again.
    let is_over = (0..truth.scenario.nodes)
        .all(|node| starts(node).len() == 2 && truth.now().since(starts(node)[1]) >= NEWS);
    if !is_over {
        return;
    }

    let began = starts(0)[0];
    let texts: Vec<&str> = events
        .iter()
        .filter(|event| event.time > began + SETTING_UP)
        .map(|event| &*event.text)
        .collect();
    let about_nodes: Vec<&str> = texts.iter().copied().filter(|text| !is_aside(text)).collect();
    let sentence = if exam.view.viewer == Viewer::Cluster {
        " is back"
    } else {
        "restarted, and was back in "
    };
    let is_one_each = about_nodes.len() == truth.scenario.nodes as usize
        && about_nodes.iter().all(|text| text.contains(sentence));
    exam.expect(Claim::RestartOnce, is_one_each, || {
        format!("each node has restarted once: {texts:#?}")
    });

    if exam.view.only.is_none() {
        let named = about_nodes.iter().rev().map(|text| text.split(' ').next().unwrap_or_default());
        let is_in_order = named.eq((0..truth.scenario.nodes).map(|node| format!("n{node}")));
        exam.expect(Claim::RestartOnce, is_in_order, || {
            format!("the nodes have restarted in order: {texts:#?}")
        });
    }
}

/// Checks that the split is told once, after `n0` and `n1` have banned all others.
fn split(exam: &mut Examination<'_>) {
    if !(BAN_TIME + LASTING..BAN_TIME + BAN).contains(&exam.elapsed)
        || exam.view.snapshot.clock.position() < LASTING
    {
        return;
    }
    let smaller_side = if exam.truth.scenario.nodes == 4 { "n2 and n3" } else { "n0 and n1" };

    let problems: Vec<&str> = warnings(exam).iter().map(|group| &*group.headline).collect();
    let expected = format!("{smaller_side} are cut off by bans");
    exam.expect(Claim::SplitOnce, problems == [expected], || {
        format!("the problems are {problems:#?}")
    });

    let began = exam.truth.tape(0).starts[0];
    let later = events(exam)
        .into_iter()
        .filter(|event| event.time >= began + BAN_TIME && !is_aside(&event.text));
    let texts: Vec<&str> = later.map(|event| &*event.text).collect();
    let expected = format!("{smaller_side} were cut off from the others");
    exam.expect(Claim::SplitOnce, texts == [expected], || format!("the events are {texts:#?}"));
}

fn lossy_node(exam: &mut Examination<'_>) {
    let view = exam.view;
    let name = format!("n{LOSSY_NODE}");
    let mut blamed = view
        .snapshot
        .nodes
        .iter()
        .filter(|node| view.snapshot.assessment.condition(node) == Condition::BadLinks);
    let is_fair = blamed.all(|node| node.index == LOSSY_NODE);
    exam.expect(Claim::LossyNodeOnce, is_fair, || {
        "another node is blamed for its links".to_owned()
    });

    // A lossy link is silent only now and then, and nothing is said in between.
    let mut problems = warnings(exam);
    problems.retain(|group| {
        matches!(
            group.problem.kind,
            ProblemKind::PeerSilent | ProblemKind::LinkDropping(_) | ProblemKind::SlowLinks
        )
    });
    if LOSS.contains(&exam.elapsed) && !problems.is_empty() {
        let is_once = matches!(problems[..], [only] if only.headline.contains(&name));
        exam.expect(Claim::LossyNodeOnce, is_once, || format!("the problems are {problems:#?}"));
    }
}
