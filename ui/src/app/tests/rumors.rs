//! Typing rumors, and keeping them in sight.

use super::dozen::{node_with_peers, screen, showing};
use super::*;
use crate::keys::CONTROL_C;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::chat::MAX_LENGTH;
use rumormill_node::proto::{ConnectionId, Event};
use rumormill_scenario::state::control::{Answer, CommandEffect, Receipt, Refusal, Sent};
use rumormill_scenario::state::limits::RELAYS;
use rumormill_scenario::state::model::Direction;
use rumormill_scenario::testing::run::{Run, id, transaction};

const SMALL: (u16, u16) = (80, 24);

/// A message arrives from the first peer.
fn publish(run: &mut Run, millis: u64) -> Hash256 {
    let id = Hash256(transaction(millis).0);
    run.event(
        millis,
        0,
        Event::Published {
            id,
            topic: "a".into(),
            kind: "b".into(),
            bytes: 1,
            from: Some(ConnectionId(1)),
        },
    );
    id
}

fn hear(run: &mut Run, millis: u64, origin: u32, text: &str) {
    let message = publish(run, millis);
    run.event(millis, 0, Event::Rumor { id: message, origin: id(origin), text: text.to_owned() });
}

/// The node publishes a rumor of its own.
fn say(run: &mut Run, millis: u64, text: &str) -> Hash256 {
    let message = Hash256(transaction(millis).0);
    run.event(
        millis,
        0,
        Event::Published { id: message, topic: "a".into(), kind: "b".into(), bytes: 1, from: None },
    );
    run.event(millis, 0, Event::Rumor { id: message, origin: id(0), text: text.to_owned() });
    message
}

/// Shows a snapshot that brings the host's next answer.
fn answer(app: &mut App, mut snapshot: Arc<Snapshot>, answer: Answer) {
    edit(&mut snapshot).host_status = Arc::clone(&app.ui.snapshot.host_status);
    Arc::make_mut(&mut edit(&mut snapshot).host_status).add_answer(answer);
    show(app, snapshot);
}

/// The dashboard of a node whose user has pressed `M`.
fn chatting(run: &mut Run) -> App {
    let mut app = showing(run.snapshot(60_000));
    press(&mut app, "M");
    app
}

fn typed(app: &App) -> &str {
    app.typing.rumor_line().expect("the line is open").text()
}

fn rumor(node: u32, text: &str) -> Option<HostCommand> {
    Some(HostCommand::Node(node, NodeRequest::Rumor { text: text.to_owned() }))
}

#[test]
fn rumor_stays_above_blocks_and_other_messages() {
    let mut run = node_with_peers(2);
    hear(&mut run, 1_000, 2, "can you hear me?");
    for number in 1..=RELAYS[3] as u64 {
        publish(&mut run, 2_000 + number);
        run.mined(2_000 + number, 0, number, number);
    }

    let mut app = showing(run.snapshot(600_000));
    let page = screen(&mut app, SMALL);
    let row = page.lines().find(|row| row.contains("★ :8002  can you hear me?"));
    assert!(row.is_some_and(|row| row.ends_with(":8001 → you")), "{page}");

    press(&mut app, "4/hear\n");
    assert!(screen(&mut app, SMALL).contains("\"can you hear me?\""));
}

#[test]
fn flood_leaves_the_blocks_and_the_rumors_of_others() {
    let mut run = node_with_peers(2);
    run.mined(400, 0, 1, 1);
    run.mined(500, 0, 2, 2);
    hear(&mut run, 1_000, 2, "hello");
    for number in 0..500 {
        hear(&mut run, 2_000 + number, 1, &"buy now ".repeat(50));
    }

    for size in [SMALL, (130, 40), (200, 55)] {
        let page = screen(&mut showing(run.snapshot(3_000)), size);
        for part in ["hello", "buy now", "■ block 1", "■ block 2"] {
            assert!(page.contains(part), "{part} in\n{page}");
        }
    }
}

#[test]
fn flood_in_many_names_is_bounded_too() {
    let mut run = node_with_peers(1);
    run.mined(400, 0, 1, 1);
    for origin in 1..200 {
        hear(&mut run, 1_000 + u64::from(origin), origin, "buy now");
    }

    let snapshot = run.snapshot(3_000);
    assert_eq!(snapshot.rumor_senders.len(), 72);
    assert_eq!(screen(&mut showing(snapshot), (200, 55)).matches("buy now").count(), 11);
}

#[test]
fn longest_rumor_fits_a_small_screen() {
    let mut run = node_with_peers(1);
    hear(&mut run, 1_000, 1, &"word ".repeat(MAX_LENGTH / 5));

    let page = screen(&mut showing(run.snapshot(2_000)), SMALL);
    assert_eq!(page.matches("word").count(), MAX_LENGTH / 5, "{page}");
    assert!(page.contains(":8001 → you"), "{page}");
}

#[test]
fn rumor_neither_controls_the_terminal_nor_speaks_for_the_user() {
    let mut run = node_with_peers(1);
    hear(&mut run, 1_000, 0, "a\x1b[2J\nb");

    let page = screen(&mut showing(run.snapshot(2_000)), SMALL);
    assert!(page.contains("★ someone  a\u{fffd}[2J\u{fffd}b"), "{page}");
}

#[test]
fn command_takes_a_sender_only_from_its_first_word() {
    let mut cluster = app();
    assert_eq!(press(&mut cluster, ":publish\n"), Some(HostCommand::Node(0, NodeRequest::Publish)));
    assert_eq!(
        press(&mut cluster, ":publish n3\n"),
        Some(HostCommand::Node(3, NodeRequest::Publish))
    );
    assert_eq!(press(&mut cluster, ":publish n3 is n2 down?\n"), rumor(3, "is n2 down?"));
    assert_eq!(press(&mut cluster, ":publish is n2 down?\n"), rumor(0, "is n2 down?"));
    assert_eq!(press(&mut cluster, ":publish n99\n"), None);

    let mut single = showing(node_with_peers(1).snapshot(1_000));
    assert_eq!(press(&mut single, ":publish you there?\n"), rumor(0, "you there?"));
}

#[test]
fn text_that_is_too_long_can_be_shortened() {
    let longest = "é".repeat(MAX_LENGTH);
    let mut app = app();
    assert_eq!(press(&mut app, &format!("M{longest}q\n")), None);
    assert!(screen(&mut app, SMALL).contains("this one has 81"));

    press_code(&mut app, KeyCode::Backspace);
    assert_eq!(press(&mut app, "\n"), rumor(0, &longest));
    assert_eq!(press(&mut app, &format!(":publish {longest}q\n")), None);
}

#[test]
fn second_line_is_a_rumor_too() {
    let mut app = showing(node_with_peers(1).snapshot(1_000));
    assert_eq!(press(&mut app, "Mhello there\n"), rumor(0, "hello there"));
    assert_eq!(press(&mut app, "one more q"), None);
    assert_eq!(press(&mut app, "uestion\n"), rumor(0, "one more question"));

    press_code(&mut app, KeyCode::Esc);
    assert_eq!(press(&mut app, "q"), Some(HostCommand::Playback(PlaybackRequest::Quit)));
}

#[test]
fn chat_is_above_the_line_and_the_other_messages_are_below_it() {
    let mut run = node_with_peers(2);
    run.mined(400, 0, 1, 1);
    hear(&mut run, 1_000, 1, "is this thing on?");
    hear(
        &mut run,
        2_000,
        2,
        "a longer line, which goes on until it has no more room beside its route at all",
    );
    hear(&mut run, 3_000, 1, "loud and clear");
    run.mined(4_000, 0, 2, 2);

    let mut app = chatting(&mut run);
    press(&mut app, "that is what a reorg does");
    let mut pages = [(130, 40), SMALL, (40, 8)].map(|size| screen(&mut app, size)).concat();
    press_code(&mut app, KeyCode::Esc);
    pages.push_str(&screen(&mut app, SMALL));
    insta::assert_snapshot!("chat", pages);
}

#[test]
fn line_opens_in_sight_from_anywhere() {
    for keys in ["6", "?", "E", "f", "Z", "w/nothing\n"] {
        let mut app = showing(node_with_peers(1).snapshot(1_000));
        press(&mut app, &format!("{keys}Mhello"));
        for size in [(130, 40), SMALL, (60, 15), (20, 4)] {
            let page = screen(&mut app, size);
            assert!(page.contains("› hello"), "after {keys:?}:\n{page}");
        }
    }
}

#[test]
fn clicks_leave_the_line_open_and_ctrl_c_closes_it() {
    let mut app = chatting(&mut node_with_peers(1));
    let focus = app.ui.focus();
    press(&mut app, "half a thought");
    screen(&mut app, SMALL);
    for row in 0..SMALL.1 - 1 {
        app.command_for(&Input::Click { column: 22, row });
    }

    assert_eq!(typed(&app), "half a thought");
    assert_eq!(app.ui.focus(), focus);
    assert_eq!(app.command_for(&Input::Key(CONTROL_C)), None);
    assert!(app.typing.rumor_line().is_none());
}

#[test]
fn line_sends_neither_nothing_nor_too_much() {
    let mut app = chatting(&mut node_with_peers(1));
    assert_eq!(press(&mut app, "\n"), None);
    assert_eq!(press(&mut app, "  \n"), None);

    let longest = "漢".repeat(MAX_LENGTH);
    assert_eq!(press(&mut app, &format!("{longest}q\n")), None);
    let page = screen(&mut app, SMALL);
    assert!(page.contains("81/80 characters"), "{page}");
    assert!(page.contains("this one has 81"), "{page}");

    press_code(&mut app, KeyCode::Backspace);
    assert_eq!(press(&mut app, "\n"), rumor(0, &longest));
}

#[test]
fn pasted_lines_wait_for_enter() {
    let mut app = chatting(&mut node_with_peers(1));
    assert_eq!(app.command_for(&Input::Paste("one\nquestion\n".to_owned())), None);
    assert_eq!(press(&mut app, "\n"), rumor(0, "one question"));
}

#[test]
fn refused_rumor_returns_to_an_empty_line() {
    let refusal = || Err(Refusal::Impossible("the node is busy".to_owned()));
    let mut run = node_with_peers(1);
    let mut app = chatting(&mut run);
    press(&mut app, "first\nsecond\n");

    answer(&mut app, run.snapshot(61_000), Ok(Receipt::plain("sent")));
    assert_eq!(typed(&app), "");
    answer(&mut app, run.snapshot(62_000), refusal());
    assert_eq!(typed(&app), "second");
    assert!(screen(&mut app, SMALL).contains("the node is busy"));

    press(&mut app, "\nthird");
    answer(&mut app, run.snapshot(63_000), refusal());
    assert_eq!(typed(&app), "third");
}

#[test]
fn longest_rumor_of_wide_characters_can_be_read_on_a_small_screen() {
    let mut run = node_with_peers(1);
    hear(&mut run, 1_000, 1, &"漢".repeat(MAX_LENGTH));

    let page = screen(&mut showing(run.snapshot(2_000)), SMALL);
    assert_eq!(page.matches('漢').count(), MAX_LENGTH, "{page}");
}

#[test]
fn own_rumor_waits_until_a_peer_gets_it_or_its_time_is_up() {
    let row_at = |run: &mut Run, millis| {
        let page = screen(&mut showing(run.snapshot(millis)), SMALL);
        page.lines().find(|row| row.contains("anybody there?")).unwrap().to_owned()
    };
    let mut lonely = node_with_peers(0);
    let mut visited = node_with_peers(0);
    say(&mut lonely, 1_000, "anybody there?");
    let message = say(&mut visited, 1_000, "anybody there?");
    visited.connect_end(2_000, 0, id(1), 1, Direction::Inbound);
    visited.event(2_000, 0, Event::Relayed { id: message, to: vec![ConnectionId(1)] });

    assert!(row_at(&mut visited, 3_000).ends_with("you → :8001"));
    assert!(row_at(&mut lonely, 301_000).ends_with("waiting"));
    assert!(row_at(&mut lonely, 301_001).ends_with("expired"));
}

#[test]
fn rumors_without_room_are_counted_and_an_enlarged_panel_has_more() {
    let mut run = node_with_peers(1);
    for number in 0..12 {
        hear(&mut run, 1_000 + number, 1, &format!("line {number}"));
    }

    let mut app = chatting(&mut run);
    let page = screen(&mut app, SMALL);
    let hidden = 12 - page.matches(" line ").count();
    assert!(page.contains(&format!("{hidden} more rumors in Messages")), "{page}");

    press_code(&mut app, KeyCode::Esc);
    press(&mut app, "Z");
    let page = screen(&mut app, SMALL);
    assert_eq!(page.matches(" line ").count(), 12, "{page}");
    assert!(!page.contains("more rumor"), "{page}");
}

#[test]
fn long_chat_leaves_no_rows_without_text() {
    let mut run = node_with_peers(1);
    let mut app = chatting(&mut run);
    for number in 0..12 {
        let millis = 61_000 + number;
        let message = say(&mut run, millis, &format!("line {number}"));

        let effect = CommandEffect::Sent(Sent::Message(message));
        answer(&mut app, run.snapshot(millis), Ok(Receipt { text: String::new(), effect }));
    }

    let page = screen(&mut app, (130, 40));
    assert!(page.contains("you  line 11"), "{page}");
    assert!(!page.contains("★ your rumor"), "{page}");
}

#[test]
fn selection_goes_from_the_chat_to_the_other_messages() {
    let mut run = node_with_peers(1);
    hear(&mut run, 1_000, 1, "first");
    hear(&mut run, 2_000, 1, "second");
    for height in 1..=30 {
        run.mined(2_000 + height, 0, height, height);
    }

    let mut app = showing(run.snapshot(3_000));
    screen(&mut app, SMALL);
    for (keys, expected) in
        [("w", "first"), ("j", "second"), ("j", "block 30"), ("G", "block 1 "), ("g", "first")]
    {
        press(&mut app, keys);
        let page = screen(&mut app, SMALL);
        assert!(
            page.lines().any(|row| row.starts_with('▎') && row.contains(expected)),
            "{expected}:\n{page}"
        );
        assert!(page.contains("second"), "{page}");
    }
}
