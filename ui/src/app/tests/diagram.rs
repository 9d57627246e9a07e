//! The sequence diagram, the first view of a cluster without blocks, and the stop at a failure.

use super::*;
use rumormill_scenario::state::model::{ClockMode, FailureKind, LogLevel, RunFailure};
use rumormill_scenario::state::{RunEvent, RunInfo, RunState};
use rumormill_scenario::testing::run::Run;
use std::time::Duration;

/// Two elections of one term, among the first three of these nodes.
fn elections(count: u32) -> Run {
    let mut run = Run::without_miners(count);
    let exchange = |run: &mut Run, at: u64, nodes, kind, data| {
        run.sent(at, nodes, at, kind, data);
        run.arrived(at + 20, nodes, kind, data);
    };
    for node in 0..3 {
        run.value(1, node, "role", "follower");
        run.value(1, node, "epoch", 1);
    }
    run.value(100, 0, "role", "candidate");
    exchange(&mut run, 100, (0, 1), "request_vote", r#"{"term":2}"#);
    exchange(&mut run, 120, (1, 0), "vote", r#"{"term":2,"granted":true}"#);
    run.value(140, 0, "role", "leader");
    run.report(140, 0, "leads term 2");
    [200, 300, 400].into_iter().for_each(|at| {
        exchange(
            &mut run,
            at,
            (0, 1),
            "heartbeat",
            r#"{"term":2,"entries":[],"a_long_name":12345678}"#,
        )
    });
    run.sent(440, (0, 1), 440, "append", "[1]");
    run.apply(
        450,
        RunEvent::Log {
            level: LogLevel::Warn,
            node: None,
            target: "faults".to_owned(),
            text: "kill n1".to_owned(),
        },
    );
    run.apply(450, RunEvent::Down { node: 1, reason: "killed".to_owned() });
    run.started_without_mining(500, 1);
    run.value(500, 1, "role", "follower");
    run.value(500, 1, "epoch", 0);
    exchange(&mut run, 600, (2, 1), "request_vote", r#"{"term":2}"#);
    exchange(&mut run, 620, (1, 2), "vote", r#"{"term":2,"granted":true}"#);
    run.value(640, 2, "role", "leader");
    run.sent(640, (2, 0), 640, "heartbeat", "null");
    run
}

fn simulated(run: &mut Run, millis: u64) -> Arc<Snapshot> {
    let mut snapshot = run.snapshot(millis);
    edit(&mut snapshot).host.abilities = Abilities { pause: true, ..Abilities::default() };
    snapshot
}

fn diagram(run: &mut Run) -> App {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, simulated(run, 650));
    press(&mut app, "4");
    drawn(&mut app, 120, 36);
    app
}

pub(super) fn check_switch(action: Action) {
    let mut app = diagram(&mut elections(3));
    for title in ["Relayed messages", "Messages of raft"] {
        act(&mut app, action);
        assert!(page(&mut app).contains(title), "{title}");
    }
}

pub(super) fn check_next_cause(action: Action) {
    let mut run = elections(3);
    run.violation(650, [(140, 0), (640, 2)]);
    let mut app = diagram(&mut run);
    for title in ["Key moment of n2", "Key moment of n0", "─ Fault ─", "Key moment of n2"] {
        act(&mut app, action);
        assert!(page(&mut app).contains(title), "{title}: {}", page(&mut app));
    }
}

fn page(app: &mut App) -> String {
    text(&drawn(app, 120, 36))
}

#[test]
fn diagram_matches_snapshots() {
    let mut run = elections(3);
    assert_pages("cluster_protocol", &simulated(&mut run, 650), "");
    run.violation(650, [(140, 0), (640, 2)]);
    run.apply(650, RunEvent::Clock { mode: ClockMode::Paused, speed_percent: 100 });
    let failed = simulated(&mut run, 650);
    let draw = |glyphs, keys| pages(ThemeName::Default, glyphs, &failed, keys, text);
    insta::assert_snapshot!(
        "diagram",
        [draw(GlyphSet::Unicode, ""), draw(GlyphSet::Ascii, "kkkk\n")].concat()
    );
}

#[test]
fn cluster_without_blocks_says_nothing_about_them() {
    let mut app =
        app_with(ThemeName::Default, GlyphSet::Unicode, simulated(&mut elections(3), 60_000));
    for keys in ["1", "2"] {
        press(&mut app, keys);
        let page = page(&mut app).replace("6 Chain", "").to_lowercase();
        assert!(
            ["block", "chain", "min", "sync "]
                .iter()
                .all(|word| !page.replace("5 sync", "").replace("minute", "").contains(word)),
            "{page}"
        );
        assert!(page.find("role") < page.find("epoch") && page.contains("role"), "{page}");
    }
}

#[test]
fn selected_message_has_the_values_of_its_moment_and_stays_in_place() {
    let mut run = elections(3);
    let mut app = diagram(&mut run);
    press(&mut app, "gjjjjj");
    let before = page(&mut app);
    for part in [
        "vote, from n1 to n0",
        r#"{"term": 2, "granted": true}"#,
        "took 20 ms",
        "Values at 0.120",
        "n0    candidate",
    ] {
        assert!(before.contains(part), "{part}: {before}");
    }
    (700..800).for_each(|at| run.value(at, 2, "epoch", at));
    show(&mut app, simulated(&mut run, 800));
    let place = |page: &str| {
        page.lines().position(|line| line.contains("0.120") && line.contains("granted=true"))
    };
    assert_eq!(place(&page(&mut app)), place(&before));
    press(&mut app, "G");
    assert!(page(&mut app).contains("Values at 0.799"));
}

#[test]
fn repeats_and_kinds_can_be_hidden() {
    let mut app = diagram(&mut elections(3));
    let heartbeats = |app: &mut App| page(app).matches("a_long_name=").count();
    assert!(heartbeats(&mut app) == 1 && page(&mut app).contains("2 repeats hidden"));
    // The fields are four kinds, of which heartbeat is the most frequent, and the repeats.
    press(&mut app, "f");
    (0..4).for_each(|_| _ = press_code(&mut app, KeyCode::Down));
    press(&mut app, "+\n");
    assert_eq!(heartbeats(&mut app), 3);
    press(&mut app, "f");
    press(&mut app, "-\n");
    assert!(heartbeats(&mut app) == 0 && page(&mut app).contains("4 messages hidden"));
    press(&mut app, "/granted\n");
    assert!(
        !page(&mut app).contains("request_vote")
            && page(&mut app).contains("vote term=2 granted=true")
    );
}

#[test]
fn nodes_of_a_large_cluster_can_be_chosen() {
    let mut app = diagram(&mut elections(40));
    assert!(page(&mut app).contains("9 of 40 nodes"));
    let choose = |app: &mut App, text: &str| {
        press(app, "|");
        app.command_for(&Input::Key(Key { code: KeyCode::Char('u'), control: true }));
        press(app, &format!("{text}\n"));
        page(app)
    };
    assert!(choose(&mut app, "n2,n99").contains("there is no node n99"));
    press_code(&mut app, KeyCode::Esc);
    let page = choose(&mut app, "n2,n30..n31");
    assert!(
        ["3 of 40 nodes", "request_vote to n1", "vote from n1"]
            .iter()
            .all(|part| page.contains(part)),
        "{page}"
    );
    assert!(!page.contains("candidate"), "{page}");
}

#[test]
fn failure_among_real_nodes_freezes_the_screen() {
    let mut run = elections(3);
    run.violation(650, [(140, 0), (640, 2)]);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, run.snapshot(650));
    assert!(!show(&mut app, run.snapshot(900)) && page(&mut app).contains("Space continues"));
    press(&mut app, " ");
    assert!(show(&mut app, run.snapshot(1_200)));
}

#[test]
fn missed_expectation_without_a_protocol_opens_the_expectations() {
    let mut state = RunState::new(&RunInfo {
        nodes: vec!["n0".to_owned(), "n1".to_owned()],
        ..RunInfo::default()
    });
    let failure = RunFailure::new(
        Duration::ZERO,
        FailureKind::Expectation("a".to_owned()),
        "it is missed".to_owned(),
        String::new(),
    );
    state.apply(Default::default(), &RunEvent::Failure { failure });
    for (pause, view) in [(true, ViewId::Faults), (false, ViewId::Cluster)] {
        state.base.host.abilities = Abilities { pause, ..Abilities::default() };
        let snapshot = state.run_snapshot(Default::default());
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
        assert!(
            app.ui.view() == view
                && !app.playback.is_frozen()
                && page(&mut app).contains("it is missed")
        );
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn diagram_fits_any_screen() {
    for count in [1, 3, 40] {
        let mut run = elections(3.max(count));
        run.sent(645, (1, 77), 645, &"漢".repeat(80), &"\u{1b}[31m".repeat(300));
        run.arrived(646, (1, 1), "own", "");
        let mut snapshot = simulated(&mut run, 650);
        edit(&mut snapshot).nodes.truncate(count as usize);
        for keys in ["1", "4", "4k\n", "4ww"] {
            let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone());
            press(&mut app, keys);
            for (width, height) in (1..130)
                .step_by(3)
                .flat_map(|width| [1, 2, 5, 16, 31].map(|height| (width, height)))
            {
                assert!(!text(&drawn(&mut app, width, height)).contains('\u{1b}'));
            }
        }
    }
}
