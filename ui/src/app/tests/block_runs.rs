//! Runs of empty blocks in the list of a single node.

use super::dozen::{node_with_peers, screen, showing};
use super::*;
use rumormill_node::proto::Event;
use rumormill_scenario::testing::run::{Run, block};
use std::ops::RangeInclusive;

const SIZE: (u16, u16) = (130, 40);

/// The node mines a block without payments. The numbers of blocks on the main chain are their
/// heights.
fn mine_empty_block(run: &mut Run, number: u64, height: u64) {
    let event = Event::BlockMined {
        id: block(number),
        parent: block(height - 1),
        height,
        transactions: 0,
        size: 200,
        difficulty: 100,
        reward: 5_000,
        stream: 0,
        header: None,
    };
    run.event(height * 1_000, 0, event);
    run.tip(height * 1_000, 0, number, height);
}

fn mine_empty_blocks(run: &mut Run, heights: RangeInclusive<u64>) {
    for height in heights {
        mine_empty_block(run, height, height);
    }
}

/// What the rows of blocks say, from the top down.
fn block_rows(app: &mut App) -> Vec<String> {
    let page = screen(app, SIZE);
    let sentences = page.lines().filter_map(|row| row.split("■ ").nth(1)?.split("  ").next());
    sentences.map(str::to_owned).collect()
}

/// Block 4 has payments, and there is a stale block at height 7.
fn mixed_chain() -> Run {
    let mut run = node_with_peers(1);
    mine_empty_blocks(&mut run, 1..=3);
    run.mined(4_000, 0, 4, 4);
    mine_empty_blocks(&mut run, 5..=6);
    mine_empty_block(&mut run, 700, 7);
    mine_empty_blocks(&mut run, 7..=9);
    run
}

#[test]
fn stale_blocks_and_blocks_with_payments_keep_their_rows() {
    let mut app = showing(mixed_chain().snapshot(10_000));
    let expected = [
        "blocks 7 to 9, empty",
        "block 7 by you, stale",
        "blocks 5 to 6, empty",
        "block 4 by you, 2 payments",
        "blocks 1 to 3, empty",
    ];
    assert_eq!(block_rows(&mut app), expected);
}

#[test]
fn blocks_that_arrive_out_of_order_are_one_run() {
    let mut run = node_with_peers(1);
    mine_empty_blocks(&mut run, 1..=5);
    let mut snapshot = run.snapshot(6_000);
    edit(&mut snapshot).relays.swap(1, 3);
    assert_eq!(block_rows(&mut showing(snapshot)), ["blocks 1 to 5, empty"]);
}

#[test]
fn filter_and_messages_view_have_each_block() {
    let mut app = showing(mixed_chain().snapshot(10_000));
    press(&mut app, "w/block\n");
    assert_eq!(block_rows(&mut app).len(), 10);

    press(&mut app, "4");
    assert_eq!(block_rows(&mut app).len(), 10);
}

#[test]
fn clicked_run_stays_selected_while_it_grows_and_opens_its_newest_block() {
    let mut run = mixed_chain();
    let mut app = showing(run.snapshot(10_000));
    let row = screen(&mut app, SIZE).lines().position(|row| row.contains("blocks 7 to 9")).unwrap();
    app.command_for(&Input::Click { column: 20, row: row as u16 });

    mine_empty_blocks(&mut run, 10..=11);
    run.mined(12_000, 0, 12, 12);
    show(&mut app, run.snapshot(13_000));
    press(&mut app, "\n");
    assert!(
        matches!(app.ui.screen(), Screen::Trace(relay) if relay.height == Some(11)),
        "{:?}",
        app.ui.screen()
    );
}

#[test]
fn blocks_that_the_chain_no_longer_has_are_not_called_empty() {
    let mut run = node_with_peers(1);
    mine_empty_blocks(&mut run, 1..=120);
    assert_eq!(
        block_rows(&mut showing(run.snapshot(121_000))),
        ["blocks 21 to 120, empty", "blocks 1 to 20"]
    );
}
