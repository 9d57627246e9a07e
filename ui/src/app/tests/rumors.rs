//! Typing rumors, and keeping them in sight.

use super::dozen::{node_with_peers, screen, showing};
use super::*;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::rumor::MAX_LENGTH;
use rumormill_node::proto::{ConnectionId, Event};
use rumormill_scenario::state::limits::RELAYS;
use rumormill_scenario::testing::run::{Run, id, transaction};

const SMALL: (u16, u16) = (80, 24);

/// A message arrives from the first peer.
fn publish(run: &mut Run, millis: u64) -> Hash256 {
    let id = Hash256(transaction(millis).0);
    run.event(millis, 0, Event::Published { id, topic: "a".into(), kind: "b".into(), bytes: 1, from: Some(ConnectionId(1)) });
    id
}

fn hear(run: &mut Run, millis: u64, origin: u32, text: &str) {
    let message = publish(run, millis);
    run.event(millis, 0, Event::Rumor { id: message, origin: id(origin), text: text.to_owned() });
}

fn rumor(node: u32, text: &str) -> Option<HostCommand> {
    Some(HostCommand::Node(node, NodeRequest::Rumor { text: text.to_owned() }))
}

#[test]
fn rumor_stays_above_blocks_and_other_messages_for_two_minutes() {
    let mut run = node_with_peers(2);
    hear(&mut run, 1_000, 2, "can you hear me?");
    for number in 1..=RELAYS[3] as u64 {
        publish(&mut run, 2_000 + number);
        run.mined(2_000 + number, 0, number, number);
    }

    let page = screen(&mut showing(run.run_snapshot(120_999)), SMALL);
    let row = page.lines().find(|row| row.contains("★ :8002 \"can you hear me?\""));
    assert!(row.is_some_and(|row| row.ends_with("via :8001")), "{page}");

    let mut app = showing(run.run_snapshot(121_000));
    assert!(!screen(&mut app, SMALL).contains("hear me"));
    press(&mut app, "4/hear\n");
    assert!(screen(&mut app, SMALL).contains("can you hear me?"));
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
        let page = screen(&mut showing(run.run_snapshot(3_000)), size);
        for part in ["\"hello\"", "buy now", "■ block 1", "■ block 2"] {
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

    let snapshot = run.run_snapshot(3_000);
    assert_eq!(snapshot.rumor_senders.len(), 72);
    assert_eq!(screen(&mut showing(snapshot), (200, 55)).matches("buy now").count(), 4);
}

#[test]
fn longest_rumor_fits_a_small_screen() {
    let mut run = node_with_peers(1);
    hear(&mut run, 1_000, 1, &"word ".repeat(MAX_LENGTH / 5));

    let page = screen(&mut showing(run.run_snapshot(2_000)), SMALL);
    assert_eq!(page.matches("word").count(), MAX_LENGTH / 5, "{page}");
    assert!(page.contains("via :8001"), "{page}");
}

#[test]
fn rumor_neither_controls_the_terminal_nor_speaks_for_the_user() {
    let mut run = node_with_peers(1);
    hear(&mut run, 1_000, 0, "a\x1b[2J\nb");

    let page = screen(&mut showing(run.run_snapshot(2_000)), SMALL);
    assert!(page.contains("★ someone \"a\u{fffd}[2J\u{fffd}b\""), "{page}");
}

#[test]
fn command_takes_a_sender_only_from_its_first_word() {
    let mut cluster = app();
    assert_eq!(press(&mut cluster, ":publish\n"), Some(HostCommand::Node(0, NodeRequest::Publish)));
    assert_eq!(press(&mut cluster, ":publish n3\n"), Some(HostCommand::Node(3, NodeRequest::Publish)));
    assert_eq!(press(&mut cluster, ":publish n3 is n2 down?\n"), rumor(3, "is n2 down?"));
    assert_eq!(press(&mut cluster, ":publish is n2 down?\n"), rumor(0, "is n2 down?"));
    assert_eq!(press(&mut cluster, ":publish n99\n"), None);

    let mut single = showing(node_with_peers(1).run_snapshot(1_000));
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
