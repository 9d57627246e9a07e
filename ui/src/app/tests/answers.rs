//! The line that answers the user's latest action.

use super::menu::keys;
use super::*;
use rumormill_scenario::state::model::{Problem, ProblemKind, RunKind, Severity, Subject};

const PROBLEM: &str = "alice has no peers";
const OUTCOME: &str = "isn't mining";

fn mining_node() -> Snapshot {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    snapshot.kind = RunKind::Watch;
    snapshot.controls.peers = true;
    snapshot.problems.clear();
    snapshot
}

fn stopped_miner() -> Snapshot {
    let mut snapshot = mining_node();
    snapshot.nodes[0].mining = None;
    snapshot
}

fn last_lines(app: &mut App, snapshot: &Snapshot) -> String {
    show(app, snapshot.clone());
    text(&drawn(app, 120, 36)).lines().skip(34).collect()
}

#[test]
fn outcome_is_shown_for_six_seconds_before_an_urgent_problem_takes_the_line() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":mining off\n");

    let mut snapshot = stopped_miner();
    snapshot.problems.push(Problem {
        kind: ProblemKind::NoPeers,
        severity: Severity::Warning,
        text: PROBLEM.to_owned(),
        keys: String::new(),
        subject: Subject::Node(0),
    });
    for _ in 0..24 {
        let lines = last_lines(&mut app, &snapshot);
        assert!(lines.contains(OUTCOME), "{lines}");
    }

    let lines = last_lines(&mut app, &snapshot);
    assert!(lines.contains(PROBLEM), "{lines}");
}

#[test]
fn outcome_of_an_earlier_action_leaves_the_answer_to_a_later_one() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":mining off\n");
    keys(&mut app, ":connect 127.0.0.1:9000\n");

    let mut snapshot = stopped_miner();
    snapshot.notice = Some((snapshot.clock.elapsed, "connecting to 127.0.0.1:9000".to_owned()));
    let lines = last_lines(&mut app, &snapshot);
    assert!(lines.contains("connecting to"), "{lines}");
}
