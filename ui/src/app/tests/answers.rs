//! The line that answers the user's latest action.

use super::menu::keys;
use super::*;
use rumormill_scenario::state::control::{
    Answer, CommandEffect, EntryId, Receipt, Refusal, Undoable,
};
use rumormill_scenario::state::model::{Problem, ProblemKind, ProblemSubject, Severity};

const PROBLEM: &str = "alice has no peers";
const OUTCOME: &str = "isn't mining";

fn mining_node() -> Snapshot {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    snapshot.host.viewpoint = Viewpoint::WatchedNode;
    snapshot.host.abilities.peers = true;
    snapshot.problems.clear();
    snapshot
}

fn stopped_miner() -> Snapshot {
    let mut snapshot = mining_node();
    snapshot.nodes[0].mining = None;
    snapshot
}

fn with_problem(mut snapshot: Snapshot) -> Snapshot {
    snapshot.problems.push(Problem {
        kind: ProblemKind::NoPeers,
        severity: Severity::Warning,
        text: PROBLEM.to_owned(),
        remedy: None,
        subject: ProblemSubject::Node(0),
    });
    snapshot
}

fn with_answers(snapshot: Snapshot, answers: impl IntoIterator<Item = Answer>) -> Arc<Snapshot> {
    let mut run = snapshot.into_run();
    for answer in answers {
        Arc::make_mut(&mut edit(&mut run).host_status).add_answer(answer);
    }
    run
}

fn stop_receipt() -> Receipt {
    Receipt { text: "alice stops mining".to_owned(), effect: CommandEffect::Mining(vec![(0, 0)]) }
}

fn last_lines(app: &mut App, snapshot: &Arc<Snapshot>) -> String {
    show(app, snapshot.clone());
    text(&drawn(app, 120, 36)).lines().skip(34).collect()
}

#[test]
fn outcome_is_shown_for_six_seconds_before_an_urgent_problem_takes_the_line() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":mining off\n");

    let snapshot = with_answers(with_problem(stopped_miner()), [Ok(stop_receipt())]);
    for _ in 0..24 {
        let lines = last_lines(&mut app, &snapshot);
        assert!(lines.contains(OUTCOME), "{lines}");
    }

    let lines = last_lines(&mut app, &snapshot);
    assert!(lines.contains(PROBLEM), "{lines}");
}

#[test]
fn refused_command_gives_way_to_a_new_problem() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":frobnicate\n");
    let lines = last_lines(&mut app, &mining_node().into_run());
    assert!(lines.contains("no command"), "{lines}");

    let lines = last_lines(&mut app, &with_problem(mining_node()).into_run());
    assert!(lines.contains(PROBLEM), "{lines}");
}

#[test]
fn refused_command_hides_a_known_problem_only_for_a_while() {
    let snapshot = with_problem(mining_node()).into_run();
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone());
    keys(&mut app, ":frobnicate\n");
    let lines = last_lines(&mut app, &snapshot);
    assert!(lines.contains("no command"), "{lines}");

    let snapshots_in_a_minute = 240;
    for _ in 0..snapshots_in_a_minute {
        show(&mut app, snapshot.clone());
    }
    let lines = last_lines(&mut app, &snapshot);
    assert!(lines.contains(PROBLEM), "{lines}");
}

#[test]
fn outcome_gives_way_to_a_later_problem() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":mining off\n");
    show(&mut app, with_answers(stopped_miner(), [Ok(stop_receipt())]));

    let later = with_answers(with_problem(stopped_miner()), [Ok(stop_receipt())]);
    let lines = last_lines(&mut app, &later);
    assert!(lines.contains(PROBLEM), "{lines}");
}

#[test]
fn outcome_of_an_earlier_action_leaves_the_answer_to_a_later_one() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":mining off\n");
    keys(&mut app, ":connect 127.0.0.1:9000\n");

    let snapshot = with_answers(
        stopped_miner(),
        [Ok(stop_receipt()), Ok(Receipt::plain("connecting to 127.0.0.1:9000"))],
    );
    let lines = last_lines(&mut app, &snapshot);
    assert!(lines.contains("connecting to"), "{lines}");
}

#[test]
fn line_starts_with_the_receipt_and_goes_on_with_what_the_node_reports() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":mining off\n");

    let lines = last_lines(&mut app, &with_answers(mining_node(), [Ok(stop_receipt())]));
    assert!(lines.contains("alice stops mining"), "{lines}");
    let lines = last_lines(&mut app, &with_answers(stopped_miner(), [Ok(stop_receipt())]));
    assert!(lines.contains(OUTCOME), "{lines}");
}

#[test]
fn refusal_stays_although_something_else_has_the_same_effect() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, mining_node());
    keys(&mut app, ":mining off\n");

    let mut snapshot = stopped_miner();
    snapshot.notice = Some((snapshot.clock.elapsed, "another client has stopped it".to_owned()));
    let lines = last_lines(
        &mut app,
        &with_answers(snapshot, [Err(Refusal::Unsupported("this run is read-only (--readonly)"))]),
    );
    assert!(lines.contains("this run is read-only"), "{lines}");
}

#[test]
fn undo_names_what_the_screen_offers_unless_the_user_is_ahead_of_it() {
    let id = Some(EntryId(7));
    let offer = Undoable {
        id,
        fault: None,
        name: "hash power".to_owned(),
        text: "n0 gets 30% of the hash power".to_owned(),
    };
    let mut run = snapshots::snapshot(snapshots::TICK).into_run();
    Arc::make_mut(&mut edit(&mut run).host_status).next_undo = Some(offer);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, run);

    let screen = text(&drawn(&mut app, 80, 24));
    assert!(screen.contains("u undo hash power"), "{screen}");
    assert_eq!(keys(&mut app, "u"), Some(HostCommand::Undo(UndoTarget::Latest(id))));
    assert_eq!(keys(&mut app, "u"), Some(HostCommand::Undo(UndoTarget::Latest(None))));
}

#[test]
fn undo_works_in_every_view() {
    for view in ViewId::ALL {
        let mut app = app();
        press(&mut app, &view.digit().to_string());
        own_node::assert_shows(&mut app, &["u undo "]);

        let undo = app.ui.undo_command();
        assert_eq!(press(&mut app, "u"), Some(undo), "{view:?}");
    }
}
