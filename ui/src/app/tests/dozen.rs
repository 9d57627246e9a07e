//! With many peers, trouble stays in sight and leads to its cause.

use super::*;
use crate::state::input_line::MAX_TEXT;
use rumormill_scenario::state::model::{Direction, LogLevel};
use rumormill_scenario::state::{RunEvent, RunKind};
use rumormill_scenario::testing::run::{Run, id};

const SCREENS: [(u16, u16); 3] = [(80, 24), (130, 40), (200, 55)];

pub(super) fn showing(snapshot: impl Sample) -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, snapshot)
}

pub(super) fn screen(app: &mut App, (width, height): (u16, u16)) -> String {
    text(&drawn(app, width, height))
}

pub(super) fn node_with_peers(count: u32) -> Run {
    let mut run = Run::of_kind(RunKind::Node, &["alice"], 1_700_000_000);
    run.run_state.base.host.abilities.peers = true;
    run.started(0, 0, 0);
    for peer in 1..=count {
        run.connect_end(100, 0, id(peer), peer.into(), Direction::Inbound);
    }
    run
}

#[test]
fn last_peers_are_in_sight_when_they_are_in_trouble() {
    for (count, size) in [12, 40].into_iter().flat_map(|count| SCREENS.map(|size| (count, size))) {
        let mut run = node_with_peers(count);
        run.penalize(1_000, 0, count, count.into());
        run.disconnect(2_000, 0, count - 1, (count - 1).into());
        let mut app = showing(run.snapshot(3_000));

        for view in ["2", "3"] {
            press(&mut app, view);
            press(&mut app, "g");
            let page = screen(&mut app, size);
            for expected in [
                format!("▲ :80{count}"),
                format!("✗ :80{}", count - 1),
                "1 penalized · 1 gone".to_owned(),
            ] {
                assert!(page.contains(&expected), "{expected} in\n{page}");
            }
            let is_complete = (1..=count).all(|peer| page.contains(&format!(":{}", 8_000 + peer)));
            assert!(is_complete || page.contains(" more"), "{page}");
        }
    }
}

#[test]
fn peers_view_explains_a_peer_and_stays_on_it_when_it_leaves() {
    let mut run = node_with_peers(12);
    run.penalize(1_000, 0, 7, 7);
    let mut app = showing(run.snapshot(61_000));
    press(&mut app, "3");
    insta::assert_snapshot!(
        "twelve_peers",
        SCREENS[..2].iter().map(|size| screen(&mut app, *size)).collect::<String>()
    );

    run.disconnect(62_000, 0, 7, 7);
    show(&mut app, run.snapshot(65_000));
    let page = screen(&mut app, (130, 40));
    for expected in [
        "─ :8007 ─",
        "left 3 s ago",
        "Why its reputation was",
        "-9.5 in total",
        "-10.0 2× sent spam",
    ] {
        assert!(page.contains(expected), "{expected} in\n{page}");
    }
    assert_eq!(press(&mut app, "X"), None, "no other peer is disconnected in its place");
}

pub(super) fn thirteen_nodes() -> Run {
    let names: Vec<String> = (0..13).map(|node| format!("node{node}")).collect();
    let mut run = Run::of_kind(
        RunKind::Watch,
        &names.iter().map(String::as_str).collect::<Vec<_>>(),
        1_700_000_000,
    );
    run.run_state.base.host.abilities =
        Abilities { peers: true, joining: true, ..Abilities::default() };
    for node in 0..13 {
        run.started(0, node, 0);
    }
    for (number, (one, other)) in
        (1..).zip((0..13).flat_map(|one| (0..one).map(move |other| (one, other))))
    {
        run.connect(100, one, other, number);
    }
    run
}

#[test]
fn first_view_of_watched_nodes_has_their_peers_reputation_and_rates() {
    let page = screen(&mut showing(thirteen_nodes().snapshot(7_000)), (130, 40));
    let titles = page.lines().find(|line| line.contains(" height ")).unwrap_or_default();
    for title in ["state", "peers", "reputation", "in/s", "out/s", "last 30 minutes"] {
        assert!(titles.contains(title), "{title} in\n{page}");
    }
    assert!(!titles.contains("restarts"), "{page}");
    assert!(page.contains("─ Bandwidth ─"), "{page}");
}

#[test]
fn first_view_of_a_sparse_network_has_the_bandwidth_too() {
    let names: Vec<String> = (0..13).map(|node| format!("node{node}")).collect();
    for count in 2..=13 {
        let names: Vec<&str> = names.iter().take(count as usize).map(String::as_str).collect();
        let mut run = Run::of_kind(RunKind::Watch, &names, 1_700_000_000);
        for node in 0..count {
            run.started(0, node, 0);
        }
        for node in 1..count {
            run.connect(100, node, node - 1, node.into());
        }

        let page = screen(&mut showing(run.snapshot(7_000)), (130, 40));
        assert!(page.contains("─ Bandwidth ─"), "{page}");
    }
}

#[test]
fn dead_nodes_are_in_sight_on_any_screen() {
    let mut run = thirteen_nodes();
    run.apply(5_000, RunEvent::Down { node: 12, reason: "its process has ended".to_owned() });
    run.apply(6_000, RunEvent::Silent { node: 11, reason: "no answer".to_owned() });
    let mut app = showing(run.snapshot(6_500));

    for size in SCREENS.into_iter().chain([(60, 15)]) {
        let page = screen(&mut app, size);
        assert!(page.contains("✗ node12 down") && page.contains("▲ node11 no answer"), "{page}");
    }
    assert_eq!(press(&mut app, "GD"), Some(HostCommand::Run(RunRequest::Dismiss(12))));
}

#[test]
fn event_opens_the_log_of_its_node_at_its_time() {
    let mut run = thirteen_nodes();
    run.apply(5_000, RunEvent::Down { node: 12, reason: "its process has ended".to_owned() });
    run.started(6_000, 12, 0);
    for line in 0..200 {
        run.apply(
            10_000 + line,
            RunEvent::Log {
                level: LogLevel::Info,
                node: Some(12),
                target: String::new(),
                text: "routine".to_owned(),
            },
        );
    }
    let mut app = showing(run.snapshot(20_000));
    // The crash is the older of the two parts of the restart.
    press(&mut app, "w\njj\n");

    let page = screen(&mut app, (80, 24));
    let marked = page.lines().find(|line| line.starts_with('▎')).unwrap_or_default();
    assert!(marked.contains("node12") && marked.contains("down: its process has ended"), "{page}");
    assert!(!page.contains("node3"), "{page}");
}

#[test]
fn short_help_fits_a_small_screen_and_has_only_keys_that_work() {
    let kinds = [
        snapshots::partitioned(snapshots::TICK),
        snapshots::single_node(snapshots::TICK),
        snapshots::replay(snapshots::TICK),
    ];
    for snapshot in kinds {
        let first = showing(snapshot.clone());
        for view in ViewId::ALL.iter().filter(|view| view.applies_to(&first.ui)) {
            let mut app = showing(snapshot.clone());
            press(&mut app, &format!("{}?", view.digit()));
            let page = screen(&mut app, (80, 24));

            let has_menu = snapshot.host.abilities.peers
                && snapshot.recording.is_none()
                && "1237".contains(app.ui.view().digit());
            assert_eq!(page.contains("menu of actions"), has_menu, "{page}");
            let help: String = page.lines().skip_while(|line| !line.contains("Help")).collect();
            assert!(help.contains("q quit") && !help.contains(" more"), "{page}");

            press(&mut app, "?");
            assert!(screen(&mut app, (80, 24)).contains("/ search"));
        }
    }
}

#[test]
fn short_help_of_a_cluster_has_its_main_actions() {
    let mut app =
        showing(Snapshot { faults: Vec::new(), ..snapshots::partitioned(snapshots::TICK) });
    press(&mut app, "?");
    let page = screen(&mut app, (80, 24));
    for entry in ["M spread a rumor", "x kill the node", "u undo your action"] {
        assert!(page.contains(entry), "{entry} in\n{page}");
    }
}

#[test]
fn form_proposes_the_selected_peer_and_shows_a_mistake_at_its_field() {
    let mut app = showing(node_with_peers(3).snapshot(1_000));
    press(&mut app, "j$1,50\n");
    let page = screen(&mut app, (80, 24));
    let lines: Vec<&str> =
        page.lines().skip_while(|line| !line.contains("receiver :8002")).collect();
    assert!(
        lines[1].contains("> amount   1,50") && lines[2].contains("the amount is a number"),
        "{page}"
    );
}

#[test]
fn enter_goes_to_the_next_empty_field() {
    let mut app = showing(node_with_peers(3).snapshot(1_000));
    press(&mut app, "9$8001\n7");
    let popup = app.popup.as_ref().unwrap();
    assert_eq!((popup.text("receiver"), popup.text("amount"), popup.error()), ("8001", "7", None));
}

#[test]
fn paste_is_taken_whole_or_refused() {
    let paste = |keys: &str, pasted: &str| {
        let mut app = app();
        press(&mut app, keys);
        app.command_for(&Input::Paste(pasted.to_owned()));
        app
    };

    let fitting = paste(":", &"x".repeat(MAX_TEXT));
    assert_eq!(
        (fitting.typing.command_line.line().text().len(), fitting.notices.message),
        (MAX_TEXT, None)
    );
    let too_long = paste(":", &"x".repeat(MAX_TEXT + 1));
    assert!(
        too_long.typing.command_line.line().text().is_empty() && too_long.notices.message.is_some()
    );

    for (keys, pasted) in
        [("$", "bob 12"), ("$", &"x".repeat(MAX_TEXT + 1)), ("l", "1.5"), ("d", "101")]
    {
        let popup = paste(keys, pasted).popup.unwrap();
        assert!(popup.error().is_some_and(|error| error.contains("nothing was")), "{pasted}");
        assert_eq!(popup.fields[0].text(), paste(keys, "").popup.unwrap().fields[0].text());
    }
    assert!(paste("", "q").notices.message.is_some());
}

#[test]
fn column_chooser_scrolls_on_a_small_screen() {
    let mut app = app();
    press(&mut app, "|");
    assert!(screen(&mut app, (80, 24)).contains("more"));
    press_code(&mut app, KeyCode::Up);
    assert!(screen(&mut app, (80, 24)).contains("> restarts"));
}

#[test]
fn peer_can_be_named_wherever_an_address_is_expected() {
    let mut run = node_with_peers(2);
    run.disconnect(500, 0, 2, 2);
    let mut app = showing(run.snapshot(1_000));
    let expected =
        HostCommand::Node(0, NodeRequest::Connect { address: "127.0.0.1:8002".to_owned() });
    assert_eq!(press(&mut app, ":connect :8002\n"), Some(expected));

    assert_eq!(press(&mut app, ":pay 8001 1,50\n"), None);
    assert!(
        app.notices
            .message
            .as_ref()
            .is_some_and(|message| message.starts_with("1,50 is no amount")),
        "{:?}",
        app.notices.message
    );
}

#[test]
fn node_that_others_complain_about_says_so_on_its_own_page() {
    let mut run = thirteen_nodes();
    run.penalize(1_000, 1, 0, 1);
    let mut app = showing(run.snapshot(2_000));
    press(&mut app, "g\n");
    let page = screen(&mut app, (130, 40));
    assert!(page.lines().nth(2).unwrap().contains("penalized by node1 for spamming"), "{page}");
}

#[test]
fn sync_view_does_not_make_up_progress() {
    let mut run = thirteen_nodes();
    run.apply(500, RunEvent::Named { node: 13, name: "late".to_owned() });
    let mut snapshot = run.snapshot(1_000);
    let paused = &mut edit(&mut snapshot).nodes[1];
    paused.sync.phase = SyncPhase::Paused;
    paused.lag = 50;

    let mut app = showing(snapshot);
    press(&mut app, "5a");
    let page = screen(&mut app, (130, 40));
    let row = |name: &str| {
        page.lines()
            .skip(1)
            .find(|line| line.contains(name))
            .unwrap_or_else(|| panic!("{name} in\n{page}"))
    };
    assert!(row(" node1 ").contains(" 0% "), "{page}");
    assert!(row(" late ").contains("connecting") && !row(" late ").contains('0'), "{page}");
}
