//! The line for the worst problem, and the list of all.

use super::*;
use rumormill_scenario::preset::Fault;
use rumormill_scenario::state::model::Remedy;

/// n2 is down, which is the worst of several problems.
fn line(app: &mut App) -> String {
    page(app).lines().nth(34).unwrap().to_owned()
}

#[test]
fn line_names_keys_only_while_they_apply_to_its_node() {
    let mut app = app();
    let elsewhere = line(&mut app);
    assert!(
        elsewhere.contains("n2 is down")
            && !elsewhere.contains("Press r")
            && elsewhere.ends_with(" problems"),
        "{elsewhere}"
    );
    press(&mut app, "jj");
    assert!(line(&mut app).contains("Press r to restart it"));
    press(&mut app, "6");
    assert!(!line(&mut app).contains("Press r"), "it has no effect in this view");
}

#[test]
fn remedy_has_the_users_own_key_or_none() {
    let mut app = app();
    press(&mut app, "jj");
    app.keys.set("restart", &["F5".parse().unwrap()]);
    assert!(line(&mut app).contains("Press F5 to restart it"));
    app.keys.set("restart", &[]);
    assert!(!line(&mut app).contains("Press"));
}

#[test]
fn keys_in_the_list_apply_to_the_node_of_the_problem() {
    let mut app = app();
    press(&mut app, "6E");
    assert!(page(&mut app).contains("Press r to restart it"));
    assert_eq!(press(&mut app, "r"), Some(HostCommand::inject(Fault::Restart(2.into()), None)));

    let ban = app
        .ui
        .snapshot
        .assessment
        .problems()
        .iter()
        .position(|it| it.headline.contains("n3 has banned"))
        .unwrap();
    assert_eq!(app.ui.snapshot.assessment.problems()[ban].problem.remedy, Some(Remedy::ShowPeers));
    press(&mut app, &format!("E{}3", "j".repeat(ban)));
    assert!(
        page(&mut app).contains("Peers of n3") && page(&mut app).contains("banned for another")
    );
}

#[test]
fn selected_problem_is_complete_however_many_there_are() {
    let mut snapshot = snapshots::snapshot(snapshots::TICK);
    snapshot.problems = vec![snapshot.problems[0].clone(); 40];
    snapshot.problems[39].text = "a long story ".repeat(20) + "and its end";
    snapshot.problems[39].kind = rumormill_scenario::state::model::ProblemKind::Overload;
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    assert!(line(&mut app).ends_with("E 40 problems"));
    press(&mut app, "EG");
    let shown = text(&drawn(&mut app, 80, 24));
    assert!(
        shown.contains("40 of 40") && shown.contains("and its end") && shown.contains("restart it"),
        "{shown}"
    );
    press_code(&mut app, KeyCode::Esc);
    assert!(!page(&mut app).contains("40 of 40"));
}
