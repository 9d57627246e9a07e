//! Small messages that a peer repeats must not cause work that grows with the node's tables.

use super::*;
use crate::chain::Header;
use crate::proto::feed::Feed;
use crate::proto::limits::{SERVED_BURST, SPAM_BURST};
use crate::proto::relay::compact::compact_block;

/// A node with one peer, and with one transaction in its mempool.
fn node_with_transaction() -> TestNode {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.handle(Input::Command(Command::Submit(Box::new(pay(0, 0, 5, 1)))));
    test.sent.clear();
    test
}

/// A first block with a transaction that the node lacks.
fn unknown_block(test: &TestNode, miner: u8) -> Arc<Block> {
    Builder::new(Arc::clone(&test.spec)).mine(vec![pay(1, 0, 5, 1)], miner)
}

fn not_found(id: BlockId) -> Message {
    Message::NotFound { ids: vec![Hash256(id.0)] }
}

impl TestNode {
    /// Uses up all but `bytes` of what the first peer may request.
    fn leave_served_budget(&mut self, bytes: u64) {
        let peer = self.node.peers.get_mut(&connection(1)).unwrap();
        assert!(!peer.requests_too_much(self.now, SERVED_BURST - bytes));
    }

    /// Removes the messages to the first peer, and counts the requests for whole blocks among them.
    fn take_block_requests(&mut self) -> usize {
        self.take_sent(1)
            .iter()
            .filter(|message| matches!(***message, Message::GetBlock { .. }))
            .count()
    }

    /// Lets the first peer offer a block without a message, so that the next scheduling shows as a
    /// request.
    fn offer_silently(&mut self, block: &Block) {
        self.node.sync.ledger.insert_header(&block.header, self.now.as_millis()).unwrap();
        self.node.peers.get_mut(&connection(1)).unwrap().sync.best_known = Some(block.id());
        self.sent.clear();
    }
}

#[test]
fn repeated_compact_block_uses_up_the_served_budget() {
    let mut test = node_with_transaction();
    let block = unknown_block(&test, 1);
    test.receive(1, compact_block(&block, 7, false));
    test.receive(1, not_found(block.id()));
    test.sent.clear();
    test.leave_served_budget(size_of::<TxId>() as u64);

    test.receive(1, compact_block(&block, 7, true));
    assert_eq!(test.take_block_requests(), 1, "within the budget");
    test.receive(1, not_found(block.id()));

    let before = test.reputation(1);
    test.receive(1, compact_block(&block, 7, true));
    assert_eq!(test.take_block_requests(), 0);
    assert_eq!(test.reputation(1), before + Misbehavior::Spam.points());
}

#[test]
fn compact_form_of_a_new_best_block_is_free() {
    for is_requested in [false, true] {
        let mut test = node_with_transaction();
        let block = unknown_block(&test, 1);
        if is_requested {
            test.receive(1, headers(&[Arc::clone(&block)], false));
            test.sent.clear();
        }
        test.leave_served_budget(0);

        test.receive(1, compact_block(&block, 7, is_requested));
        assert_eq!(test.take_block_requests(), 1);
        assert_eq!(test.reputation(1), 0);
    }
}

#[test]
fn compact_block_is_exempt_from_the_rate_limit_only_if_requested() {
    let mut test = node_with_transaction();
    let requested = unknown_block(&test, 1);
    let unrequested = unknown_block(&test, 2);
    test.receive(1, headers(&[Arc::clone(&requested)], false));
    test.node.sync.ledger.insert_header(&unrequested.header, test.now.as_millis()).unwrap();
    for _ in 0..SPAM_BURST {
        test.receive(1, Message::Heartbeat);
    }
    test.sent.clear();

    test.receive(1, compact_block(&unrequested, 7, true));
    assert_eq!(test.take_block_requests(), 0);
    test.receive(1, compact_block(&requested, 7, true));
    assert_eq!(test.take_block_requests(), 1);
}

#[test]
fn not_found_schedules_downloads_only_if_it_ends_a_request() {
    let mut test = node_with_transaction();
    let blocks = chain_of(&test, 2);
    test.complete_handshake(2);
    test.receive(2, headers(&blocks[..1], false));
    test.offer_silently(&blocks[1]);

    test.receive(1, Message::NotFound { ids: Vec::new() });
    test.receive(1, not_found(BlockId([9; 32])));
    assert_eq!(test.take_block_requests(), 0);

    test.receive(2, not_found(blocks[0].id()));
    assert_eq!(test.take_block_requests(), 1);
}

#[test]
fn unrequested_duplicate_schedules_downloads_only_if_it_clears_its_sender() {
    let mut test = node_with_transaction();
    let blocks = chain_of(&test, 2);
    test.receive(1, Message::NewBlock { block: Arc::clone(&blocks[0]) });
    test.offer_silently(&blocks[1]);

    test.receive(1, Message::Block { block: Arc::clone(&blocks[0]) });
    assert_eq!(test.take_block_requests(), 0);

    test.node.peers.get_mut(&connection(1)).unwrap().sync.withholding = true;
    test.receive(1, Message::Block { block: Arc::clone(&blocks[0]) });
    assert_eq!(test.take_block_requests(), 1);
}

/// A node that pauses its downloads for minutes after each block.
fn node_with_download_limit() -> TestNode {
    let mut config = Config::default();
    config.sync.bandwidth = Some(1);
    let mut test = TestNode::new(config);
    test.complete_handshake(1);
    test
}

#[test]
fn only_requested_blocks_pause_downloads() {
    let mut test = node_with_download_limit();
    let blocks = chain_of(&test, 3);
    test.receive(1, Message::NewBlock { block: Arc::clone(&blocks[0]) });
    test.receive(1, Message::Block { block: Arc::clone(&blocks[0]) });
    test.receive(1, headers(&blocks[1..2], false));
    assert_eq!(test.take_block_requests(), 1);

    test.receive(1, Message::Block { block: Arc::clone(&blocks[1]) });
    test.receive(1, headers(&blocks[2..], false));
    assert_eq!(test.take_block_requests(), 0);
}

#[test]
fn invalid_block_does_not_pause_downloads_through_its_compact_form() {
    let mut test = node_with_download_limit();
    let blocks = chain_of(&test, 1);
    let header = Header { state_root: Hash256([3; 32]), ..blocks[0].header };
    let invalid = Arc::new(Block { header, transactions: Vec::new() });
    test.complete_handshake(2);
    test.receive(2, Message::NewBlock { block: Arc::clone(&invalid) });
    assert!(test.node.sync.ledger.is_invalid(&invalid.id()));

    test.receive(1, compact_block(&invalid, 7, false));
    test.receive(1, headers(&blocks, false));
    assert_eq!(test.take_block_requests(), 1);
}

#[test]
fn refused_request_for_a_transaction_leaves_no_timer() {
    let mut test = node_with_transaction();
    test.complete_handshake(2);
    let id = TxId([9; 32]);
    test.receive(1, Message::Announce { ids: vec![id] });
    test.receive(2, Message::Announce { ids: vec![id] });

    test.receive(1, Message::NotFound { ids: vec![Hash256(id.0)] });
    assert_eq!(
        test.node.cx.timers.count(Timer::Fetch(Feed::Transactions)),
        1,
        "all requests share one timer"
    );
    test.receive(2, Message::NotFound { ids: vec![Hash256(id.0)] });
    test.wait(SECOND);
    assert_eq!(test.node.cx.timers.count(Timer::Fetch(Feed::Transactions)), 0);
}

#[test]
fn requested_transactions_count_as_served_data() {
    let mut test = node_with_transaction();
    test.leave_served_budget(0);
    test.receive(1, Message::GetData { ids: vec![pay(0, 0, 5, 1).id()] });
    assert_eq!(test.take_sent(1), []);
    assert_eq!(test.reputation(1), Misbehavior::Spam.points());
}

#[test]
fn range_of_headers_ends_at_its_last_block_without_copying_later_ones() {
    let mut test = node_with_transaction();
    let blocks = chain_of(&test, 8);
    let side = unknown_block(&test, 2);
    for block in blocks.iter().chain([&side]) {
        test.receive(1, Message::NewBlock { block: Arc::clone(block) });
    }
    test.sent.clear();

    let genesis = test.spec.genesis_id();
    let cases = [
        (blocks[1].id(), blocks[2].id(), 100, 2..3),
        (blocks[1].id(), blocks[5].id(), 2, 2..4),
        (blocks[1].id(), blocks[5].id(), 0, 2..2),
        (blocks[1].id(), blocks[1].id(), 100, 2..8),
        (blocks[7].id(), blocks[7].id(), 100, 8..8),
        (genesis, side.id(), 100, 0..8),
        (genesis, BlockId([9; 32]), 100, 0..8),
    ];
    for (after, last, limit, expected) in cases {
        test.receive(1, Message::GetHeadersUntil { locator: vec![after], last, limit });
        let answer = test.take_sent(1).remove(0);
        assert_eq!(*answer, headers(&blocks[expected], true));

        let Message::Headers { headers, .. } = &*answer else { unreachable!() };
        assert_eq!(headers.capacity(), headers.len());
    }
}
