//! An incident takes one line, and its parts are a key away.

use super::dozen::{screen, thirteen_nodes};
use super::*;
use rumormill_node::proto::{BanReason, Event};
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::testing::run::{Run, id};
use std::time::Duration;

const SMALL: (u16, u16) = (80, 24);
const LARGE: (u16, u16) = (130, 40);

fn watching(run: &mut Run, millis: u64) -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, run.snapshot(millis))
}

/// `node0` and `node1` have banned all others.
fn split() -> Run {
    let mut run = thirteen_nodes();
    for node in 0..2 {
        for peer in 2..13 {
            let time = Duration::from_secs(600);
            run.event(
                10_000,
                node,
                Event::Banned { peer: id(peer), reason: BanReason::UserRequest, time },
            );
        }
    }
    run
}

#[test]
fn enter_shows_and_hides_the_parts_of_a_problem() {
    let mut app = watching(&mut split(), 11_000);
    let page = screen(&mut app, SMALL);
    assert!(page.contains("▲ node0 and node1 are cut off by bans"), "{page}");

    let part = "node0 and node1 have banned";
    for (keys, is_shown) in [("E", false), ("\n", true), ("\n", false)] {
        press(&mut app, keys);
        let page = screen(&mut app, SMALL);
        assert_eq!(page.contains("Enter shows details"), !is_shown, "{page}");
        assert_eq!(page.contains(part), is_shown, "{page}");
    }
}

#[test]
fn enter_shows_the_parts_of_an_event_and_then_opens_their_log() {
    let mut run = thirteen_nodes();
    run.apply(10_000, RunEvent::Down { node: 12, reason: "its process has ended".to_owned() });
    run.started(12_000, 12, 0);
    let mut app = watching(&mut run, 13_000);
    let page = screen(&mut app, LARGE);
    assert!(page.contains("node12 went down, and was back in 2 s  "), "{page}");
    assert!(!page.contains("started again"), "{page}");

    press(&mut app, "w\n");
    let page = screen(&mut app, LARGE);
    assert!(page.contains("    node12 started again after 2 s"), "{page}");

    press(&mut app, "jj\n");
    let page = screen(&mut app, LARGE);
    assert!(page.contains("[8 Logs]"), "{page}");
}

#[test]
fn links_view_explains_the_selected_link() {
    let mut app = watching(&mut split(), 11_000);
    press(&mut app, "7");
    let page = screen(&mut app, SMALL);
    assert!(
        page.contains("node0 and node2 are kept apart by a ban"),
        "the worst link comes first:\n{page}"
    );
    assert!(page.contains("node0 has banned node2 for another 9m 59s"), "{page}");
    assert!(page.contains("←→ column"), "{page}");

    press(&mut app, "ljjjj");
    let page = screen(&mut app, SMALL);
    assert!(page.contains("node4 and node3 are connected"), "{page}");
}

#[test]
fn logs_leave_out_blocks_until_the_user_asks() {
    let mut run = thirteen_nodes();
    run.mined(10_000, 3, 1, 1);

    for (keys, is_shown) in [("8", false), ("8v", true), ("8/mined\n", true)] {
        let mut app = watching(&mut run, 11_000);
        press(&mut app, keys);
        let page = screen(&mut app, LARGE);
        assert_eq!(page.contains("mined block 1"), is_shown, "{page}");
    }
}
