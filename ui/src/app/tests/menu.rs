//! The menu, and the actions that only it offers.

use super::*;
use rumormill_scenario::preset::{Fault, Misconduct};
use rumormill_scenario::state::control::{Host, HostCommand};
use rumormill_scenario::state::model::{
    FaultKind, FaultLine, Link, LinkConditions, LinkEnd, NodeState,
};
use rumormill_scenario::values::Selection;
use std::sync::LazyLock;
use std::time::Duration;

fn ring() -> Arc<Snapshot> {
    static RUN: LazyLock<Arc<Snapshot>> =
        LazyLock::new(|| played("ring-8", Duration::from_secs(40)));
    RUN.clone()
}

fn app_of(snapshot: Arc<Snapshot>) -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, snapshot)
}

fn key(app: &mut App, code: KeyCode) -> Option<HostCommand> {
    drawn(app, 130, 40);
    press_code(app, code)
}

/// Presses keys, with a line feed for Enter, and returns the command of the last one.
pub(super) fn keys(app: &mut App, keys: &str) -> Option<HostCommand> {
    let code =
        |character| if character == '\n' { KeyCode::Enter } else { KeyCode::Char(character) };
    keys.chars().map(|character| key(app, code(character))).last().flatten()
}

fn screen(app: &mut App) -> String {
    text(&drawn(app, 130, 40))
}

/// Where a text first appears on the screen.
fn find(app: &mut App, wanted: &str) -> (u16, u16) {
    let screen = screen(app);
    for (row, line) in screen.lines().enumerate() {
        if let Some(start) = line.find(wanted) {
            return (line[..start].chars().count() as u16, row as u16);
        }
    }
    panic!("no {wanted:?} in\n{screen}");
}

fn click(app: &mut App, wanted: &str) -> Option<HostCommand> {
    let (column, row) = find(app, wanted);
    app.command_for(&Input::Click { column, row })
}

#[test]
fn menus_match_snapshots() {
    let ring = ring();
    let mut watch = ring.clone();
    edit(&mut watch).host = Host { viewpoint: Viewpoint::WatchedNodes, ..Host::watch(false) };
    edit(&mut watch).sends_sample_payments = false;
    let single = snapshots::single_node(snapshots::TICK).into_run();

    let mut pages = String::new();
    for (snapshot, typed) in
        [(&ring, "jjjf"), (&ring, "of"), (&ring, "3f"), (&single, "f"), (&watch, "f")]
    {
        for (width, height) in [(130, 40), (80, 24), (40, 14)] {
            let mut app = app_of(snapshot.clone());
            keys(&mut app, typed);
            let _ = writeln!(
                pages,
                "{typed} at {width}x{height}\n{}",
                text(&drawn(&mut app, width, height))
            );
        }
    }
    insta::assert_snapshot!("menus", pages);
}

#[test]
fn every_entry_shows_its_whole_label_and_sentence_on_a_small_screen() {
    for (snapshot, typed) in
        [(ring(), "f"), (ring(), "3f"), (snapshots::single_node(snapshots::TICK).into_run(), "f")]
    {
        let mut app = app_of(snapshot);
        keys(&mut app, typed);
        for _ in crate::panels::frame::menu::entries(&app.keys, &app.ui) {
            let page = text(&drawn(&mut app, 80, 24));
            let menu: Vec<&str> = page
                .lines()
                .filter_map(|line| line.split_once('│'))
                .map(|(_, inside)| inside)
                .collect();
            assert!(!menu.concat().contains('…'), "{page}");
            assert!(
                menu.iter()
                    .rev()
                    .take(2)
                    .any(|line| line.trim_end_matches([' ', '│']).ends_with('.')),
                "{page}"
            );
            keys(&mut app, "j");
        }
    }
}

#[test]
fn menu_is_drawn_at_every_size() {
    let mut app = app_of(ring());
    keys(&mut app, "fG");
    for width in (1..30).chain([59, 60, 99, 100]) {
        for height in (1..12).chain([14, 15, 29, 30]) {
            drawn(&mut app, width, height);
        }
    }
    assert!(
        text(&drawn(&mut app, 40, 14)).contains("Mark the node"),
        "it scrolls to the selected entry"
    );
}

#[test]
fn entry_does_what_its_key_does_with_enter_the_key_or_a_click() {
    let mine = Some(HostCommand::Node(1, NodeRequest::Mine { blocks: 1 }));
    assert_eq!(keys(&mut app_of(ring()), "jfj\n"), mine);
    assert_eq!(keys(&mut app_of(ring()), "jfN"), mine);

    let mut app = app_of(ring());
    keys(&mut app, "jf");
    assert_eq!(click(&mut app, "Mine a block now"), mine);
    assert!(!screen(&mut app).contains("What should"));
}

fn offered(app: &App) -> Vec<Action> {
    crate::panels::frame::menu::entries(&app.keys, &app.ui)
        .iter()
        .map(|entry| entry.action)
        .collect()
}

#[test]
fn menu_of_a_dead_node_opens_on_restart() {
    let mut run = ring();
    edit(&mut run).nodes[0].state = NodeState::Down;
    let mut app = app_of(run);

    assert_eq!(
        offered(&app),
        [Action::Traffic, Action::AllMining, Action::Restart, Action::RemoveNode, Action::Mark]
    );
    assert_eq!(keys(&mut app, "f\n"), Some(HostCommand::inject(Fault::Restart(0.into()), None)));
}

#[test]
fn menu_of_a_paused_node_opens_on_resume() {
    let mut run = ring();
    edit(&mut run).faults.push(FaultLine {
        number: 1,
        kind: FaultKind::Pause,
        nodes: vec![0],
        ..FaultLine::default()
    });
    let mut app = app_of(run);

    assert!(!offered(&app).contains(&Action::Spam));
    assert_eq!(keys(&mut app, "f\n"), Some(HostCommand::Undo(UndoTarget::Pause(0))));
}

#[test]
fn menu_offers_no_fault_on_a_link_that_is_gone() {
    let mut app = app_of(ring());
    keys(&mut app, "o");
    assert!(offered(&app).contains(&Action::Cut));

    let mut run = ring();
    edit(&mut run).links.retain(|link| link.from != 0 || link.to != LinkEnd::Node(1));
    show(&mut app, run);
    assert!(!offered(&app).contains(&Action::Cut));
}

#[test]
fn menu_offers_no_hashes_on_a_chain_without_proof_of_work() {
    let mut run = ring();
    edit(&mut run).host.has_proof_of_work = false;
    let remaining = offered(&app_of(run));

    let mut gone = offered(&app_of(ring()));
    gone.retain(|action| !remaining.contains(action));
    assert_eq!(gone, [Action::Mine, Action::HashPower, Action::InvalidBlocks]);
}

#[test]
fn arrows_go_from_column_to_column() {
    let mut app = app_of(ring());
    keys(&mut app, "fj");
    key(&mut app, KeyCode::Right);
    key(&mut app, KeyCode::Right);
    assert_eq!(keys(&mut app, "\n"), Some(HostCommand::inject(Fault::Restart(0.into()), None)));
}

#[test]
fn right_click_opens_the_menu_of_a_node_or_a_link_and_a_click_beside_it_closes_it() {
    let mut app = app_of(ring());
    let (column, row) = find(&mut app, "n7 ");
    app.command_for(&Input::RightClick { column, row });
    assert!(screen(&mut app).contains("What should n7 do?"));

    app.command_for(&Input::RightClick { column: column + 10, row });
    assert!(screen(&mut app).contains("What should happen to the link n0-n7?"));

    assert_eq!(click(&mut app, "Ring of eight"), None);
    assert!(!screen(&mut app).contains("What should"));
}

fn spam(seconds: u64) -> Option<HostCommand> {
    let duration = Duration::from_secs(seconds);
    Some(HostCommand::inject(
        Fault::Misbehave { node: 0, behavior: Misconduct::Spam },
        Some(duration),
    ))
}

#[test]
fn misbehavior_asks_for_its_length_and_the_same_entry_ends_it() {
    let mut app = app_of(ring());
    keys(&mut app, "f");
    click(&mut app, "Spam its peers");
    assert_eq!(keys(&mut app, &format!("{}\n", "+".repeat(20))), spam(3_600));
    assert_eq!(keys(&mut app, ":misbehave spam\n"), spam(30));
    assert_eq!(keys(&mut app, ":misbehave 5s spam n0\n"), spam(5));

    let mut spamming = ring();
    edit(&mut spamming).nodes[0].adversary = Some("spam".to_owned());
    edit(&mut spamming).faults.push(FaultLine {
        number: 1,
        nodes: vec![0],
        ..FaultLine::default()
    });
    show(&mut app, spamming);
    keys(&mut app, "f");
    assert_eq!(
        click(&mut app, "Stop spamming"),
        Some(HostCommand::Undo(UndoTarget::Misbehavior(0)))
    );
}

#[test]
fn commands_name_their_words_and_their_other_names() {
    let mut app = app_of(ring());
    assert_eq!(
        keys(&mut app, ":mining all off\n"),
        Some(HostCommand::inject(Fault::Mining { is_on: false, nodes: Selection::All }, None))
    );
    assert_eq!(
        keys(&mut app, ":mining on n2\n"),
        Some(HostCommand::Node(2, NodeRequest::Mining { is_on: true }))
    );
    assert_eq!(
        keys(&mut app, ":save demo\n"),
        Some(HostCommand::Run(RunRequest::SavePreset(Some("demo".to_owned()))))
    );

    for (typed, answer) in [
        (
            "misbehave n3 lie",
            "lie is unknown; misbehave needs one of spam, invalid-blocks, forged-payments",
        ),
        ("mining n3", "mining needs on or off"),
        ("split n0 n1", "'partition' cuts"),
    ] {
        assert_eq!(keys(&mut app, &format!(":{typed}\n")), None);
        assert!(screen(&mut app).contains(answer), "{}", screen(&mut app));
    }
}

#[test]
fn double_spend_offers_enough_hash_power() {
    let mut app = app_of(ring());
    keys(&mut app, "!");
    assert!(
        text(&drawn(&mut app, 80, 24))
            .contains("More power helps, but even 30% often beats a wait of 1 block")
    );
    assert!(matches!(
        keys(&mut app, "\n"),
        Some(HostCommand::Fault(rumormill_scenario::preset::TimedFault {
            kind: Fault::DoubleSpend { attacker: 0, borrow: Some(750_000), .. },
            ..
        }))
    ));
}

#[test]
fn selected_link_shows_that_it_is_slowed_or_cut() {
    let mut app = app_of(ring());
    keys(&mut app, "to");
    let is_selected = |link: &&mut Link| (link.from, link.to) == (0, LinkEnd::Node(1));

    let mut slowed = ring();
    let slow = LinkConditions { latency: Duration::from_millis(200), ..LinkConditions::default() };
    edit(&mut slowed).links.iter_mut().find(is_selected).unwrap().configured = Some((slow, slow));
    edit(&mut slowed).faults.push(FaultLine { kind: FaultKind::Latency, ..FaultLine::default() });
    show(&mut app, slowed);
    assert!(screen(&mut app).contains("+200 ms"));
    assert!(screen(&mut app).contains("·· slowed"));

    let mut cut = ring();
    edit(&mut cut).links.iter_mut().find(is_selected).unwrap().cut = true;
    show(&mut app, cut);
    assert!(screen(&mut app).contains("╌╌ cut"));
}

#[test]
fn default_cluster_lists_all_its_nodes_on_a_small_screen() {
    let page = text(&drawn(&mut app_of(ring()), 80, 24));
    assert_eq!(page.matches("in sync").count(), 8, "{page}");
}

#[test]
fn cluster_has_no_empty_address_book() {
    let mut app = app_of(ring());
    keys(&mut app, "3");
    assert!(screen(&mut app).contains("Peers of n0"));
    assert!(!screen(&mut app).contains("Address book"));
}

#[test]
fn each_action_without_a_key_sends_its_command() {
    let misbehave = |how| {
        HostCommand::inject(
            Fault::Misbehave { node: 0, behavior: how },
            Some(Duration::from_secs(30)),
        )
    };
    let commands = [
        ("mining", HostCommand::Node(0, NodeRequest::Mining { is_on: false })),
        (
            "all-mining",
            HostCommand::inject(Fault::Mining { is_on: false, nodes: Selection::All }, None),
        ),
        ("spam", misbehave(Misconduct::Spam)),
        ("invalid-blocks", misbehave(Misconduct::InvalidBlocks)),
        ("forged-payments", misbehave(Misconduct::ForgedPayments)),
    ];

    let mut app = app_of(ring());
    for (name, command) in commands {
        let sent = app
            .command_for(&Input::Action(name.to_owned()))
            .or_else(|| key(&mut app, KeyCode::Enter));
        assert_eq!(sent, Some(command));
    }
}

#[test]
fn problems_close_with_a_click_on_their_hint() {
    let mut app = app();
    keys(&mut app, "E");
    assert_eq!(click(&mut app, "Esc closes"), None);
    assert!(!screen(&mut app).contains("Esc closes"));
}
