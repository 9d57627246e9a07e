//! Compares the blocks that the dashboard calls invalid with the ledgers of the nodes.

use super::table::{FRAME, Table, play};
use std::time::Duration;

/// A ledger doesn't always keep a block that it has refused. Without forks, it has validated all
/// others.
fn check(table: &Table<'_>) {
    let truth = table.truth.borrow();
    for block in &table.shown.chain {
        let id = block.hashes.0;
        let is_valid = truth.simulation().nodes().any(|node| node.ledger().is_valid(&id));
        assert_eq!(
            table.shown.flaws.contains_key(&id),
            !is_valid,
            "block {} {}",
            block.height,
            block.id
        );
    }
}

#[test]
fn invalid_block_is_not_called_stale() {
    play(1, (130, 40), |table| {
        table.type_in(":mining all off\n");
        table.pass(FRAME);
        table.type_in(":misbehave n3 invalid-blocks\n");
        table.await_line(20, "banned it");
        table.type_in(":mine n0 2\n");
        table.pass(Duration::from_secs(5));

        check(table);
        table.assert_shows("╰ invalid ");
        assert!(!table.screen().contains("stale"), "{}", table.screen());
    });
}
