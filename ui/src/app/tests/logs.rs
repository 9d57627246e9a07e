//! Repeats in the Logs view.

use super::*;
use rumormill_scenario::state::model::{LogLevel, LogLine};

/// Adds a warning, a second after the last one.
fn warn(snapshot: &mut Snapshot, node: u32, text: &str) {
    let number = snapshot.logs.last().map_or(0, |line| line.number + 1);
    let at = Duration::from_secs(number);
    let line = LogLine {
        number,
        at,
        level: LogLevel::Warn,
        node: Some(node),
        text: text.to_owned(),
        ..LogLine::default()
    };
    snapshot.logs.push(Arc::new(line));
}

fn empty_log() -> (App, Snapshot) {
    let mut app = app();
    press(&mut app, "8");
    (app, Snapshot { logs: Vec::new(), ..snapshots::snapshot(snapshots::TICK) })
}

fn screen(app: &mut App, snapshot: &Snapshot) -> String {
    show(app, snapshot.clone());
    text(&drawn(app, 100, 30))
}

#[test]
fn alternating_lines_of_several_nodes_are_counted() {
    let (mut app, mut snapshot) = empty_log();
    for node in (0..6).cycle().take(6 * 20) {
        warn(&mut snapshot, node, "tick");
        warn(&mut snapshot, node, "tock");
    }

    let screen = screen(&mut app, &snapshot);
    assert_eq!(screen.matches("tick").count(), 6, "{screen}");
    assert_eq!(screen.matches("20× tock  until ").count(), 6, "{screen}");
}

#[test]
fn line_that_returns_much_later_is_news() {
    let (mut app, mut snapshot) = empty_log();
    for number in (0..100).chain([0]) {
        warn(&mut snapshot, 0, &format!("line {number}."));
    }
    assert!(screen(&mut app, &snapshot).contains("line 0."));
}

#[test]
fn repeats_move_no_row_of_a_scrolled_log() {
    let (mut app, mut snapshot) = empty_log();
    for number in 0..50 {
        warn(&mut snapshot, 0, &format!("line {number}."));
    }
    screen(&mut app, &snapshot);
    press(&mut app, "kkk");
    let before =
        screen(&mut app, &snapshot).lines().position(|row| row.contains("line 40.")).unwrap();

    for text in ["line 40.", "line 49.", "news", "line 40.", "news"] {
        warn(&mut snapshot, 0, text);
        snapshot.logs.remove(0);
    }
    let after = screen(&mut app, &snapshot);
    assert_eq!(after.lines().position(|row| row.contains("3× line 40.")), Some(before), "{after}");
}
