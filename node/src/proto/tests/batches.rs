//! A catch-up stores its blocks in batches.

use super::*;
use limits::{COLLECTED_BLOCKS, COLLECTED_TIME, REPORTED_BLOCKS, STORE_RETRY};

/// A node that has validated `count` blocks, and is still far behind.
fn catching_up(count: usize) -> (TestNode, Vec<Arc<Block>>) {
    let mut test = TestNode::new(Config::default());
    let mut blocks = chain_of(&test, count + 2 * REPORTED_BLOCKS as usize);
    test.complete_handshake(1);
    test.receive(1, headers(&blocks, false));

    for block in blocks.drain(..count) {
        test.receive(1, Message::Block { block });
    }
    assert_eq!(test.node.ledger().tip().height, count as u64);
    (test, blocks)
}

#[test]
fn batch_is_stored_when_it_is_full_or_old() {
    let (mut test, _) = catching_up(COLLECTED_BLOCKS + 1);
    assert_eq!(test.stored.len(), COLLECTED_BLOCKS);

    test.wait(COLLECTED_TIME);
    assert_eq!(test.stored.len(), COLLECTED_BLOCKS + 1);
}

#[test]
fn blocks_near_the_tip_are_stored_at_once() {
    let (mut test, rest) = catching_up(10);
    for block in rest {
        test.receive(1, Message::Block { block });
    }
    assert_eq!(test.stored.len() as u64, test.node.ledger().tip().height);
}

#[test]
fn any_other_write_takes_the_collected_blocks_along() {
    let commands: [fn(BlockId) -> Command; 3] =
        [|_| Command::Shutdown, Command::Finalize, |_| Command::Submit(Box::new(pay(0, 0, 5, 1)))];
    for (number, command) in commands.into_iter().enumerate() {
        let (mut test, _) = catching_up(10);
        assert_eq!(test.stored, []);

        test.handle(Input::Command(command(test.tip())));
        assert_eq!(test.stored.len(), 10, "case {number}");
    }
}

#[test]
fn batch_outlasts_a_full_disk() {
    let (mut test, _) = catching_up(10);
    test.store_fails = true;
    test.wait(COLLECTED_TIME);

    test.store_fails = false;
    test.wait(STORE_RETRY);
    assert_eq!(test.stored.len(), 10);
}
