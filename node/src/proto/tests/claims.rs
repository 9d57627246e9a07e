//! What peers claim counts once it is proven, and what is proven counts until it is disproven.

use super::*;
use crate::proto::limits::{CLAIM_TIMEOUT, HEADERS_PATIENCE};
use crate::wire::limits::MAX_HEADERS;
use std::assert_matches;

impl TestNode {
    /// Connects a peer that claims a chain of a billion blocks.
    pub(super) fn connect_with_claim(&mut self, n: u8) {
        self.connect(n);
        let hello = Hello { tip: BlockId([9; 32]), ..self.hello(n, 1_000_000_000, u128::MAX) };
        self.receive(n.into(), Message::Handshake { hello });
    }

    /// Connects a peer that has these blocks.
    pub(super) fn connect_with_chain(&mut self, n: u8, blocks: &[Arc<Block>]) {
        self.connect(n);
        let tip = &blocks[blocks.len() - 1].header;
        let hello = Hello {
            tip: tip.id(),
            capabilities: Capabilities::PEER,
            ..self.hello(n, tip.height, 1 + u128::from(tip.height))
        };
        self.receive(n.into(), Message::Handshake { hello });
    }

    fn disconnect(&mut self, n: u8) {
        self.handle(Input::Disconnected {
            connection: connection(n.into()),
            reason: DisconnectReason::ConnectionReset,
        });
    }

    /// Lets a peer with these blocks answer the requests for headers and bodies. Returns its other
    /// messages.
    pub(super) fn serve(&mut self, n: u8, blocks: &[Arc<Block>]) -> Vec<Arc<Message>> {
        let mut others = Vec::new();
        while let sent = self.take_sent(n.into())
            && !sent.is_empty()
        {
            for message in sent {
                match &*message {
                    Message::GetHeaders { locator } => {
                        let first = blocks
                            .iter()
                            .rposition(|block| locator.contains(&block.id()))
                            .map_or(0, |known| known + 1);
                        self.receive(
                            n.into(),
                            headers(&blocks[first..blocks.len().min(first + MAX_HEADERS)], true),
                        );
                    }
                    Message::GetBlock { id } => {
                        let block = blocks.iter().find(|block| block.id() == *id).unwrap();
                        self.receive(n.into(), Message::Block { block: Arc::clone(block) });
                    }
                    _ => others.push(message),
                }
            }
        }
        others
    }

    /// The last reported phase, and the height to reach.
    pub(super) fn sync(&self) -> (SyncPhase, u64) {
        let reports = self.events.iter().rev();
        let mut reports = reports.filter_map(|event| match event {
            Event::Sync { phase, target, .. } => Some((*phase, *target)),
            _ => None,
        });
        reports.next().expect("the node reports its phase")
    }

    /// Answers all pings for a while, and nothing else.
    pub(super) fn stay_connected(&mut self, time: Duration) {
        let end = self.now + time;
        while self.now < end {
            self.wait(SECOND.min(end.since(self.now)));
            for (connection, message) in std::mem::take(&mut self.sent) {
                if let Message::Ping { nonce, .. } = *message {
                    self.receive(connection.0, Message::Pong { nonce, time: 0 });
                }
            }
        }
    }
}

fn node_that_takes_a_snapshot() -> TestNode {
    let sync = config::SyncConfig { mode: SyncMode::Snapshot, ..config::SyncConfig::default() };
    TestNode::new(Config { sync, ..Config::default() })
}

fn requests_state(messages: &[Arc<Message>]) -> bool {
    messages.iter().any(|message| matches!(**message, Message::GetStatePart { .. }))
}

#[test]
fn synced_node_ignores_a_claim_without_proof() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, 3);
    test.complete_handshake(1);
    for block in &blocks {
        test.receive(1, Message::NewBlock { block: Arc::clone(block) });
    }
    assert_eq!(test.sync().0, SyncPhase::Synced);
    for n in 2..6 {
        test.events.clear();
        test.connect_with_claim(n);
        test.stay_connected(10 * SECOND);
        let phases: Vec<_> =
            test.events.iter().filter(|event| matches!(event, Event::Sync { .. })).collect();
        assert!(phases.is_empty(), "{phases:?}");
        test.disconnect(n);
    }
}

#[test]
fn new_node_waits_only_once_for_proof_of_a_claim() {
    let mut test = TestNode::new(Config::default());
    let start = test.now;
    test.connect_with_claim(1);
    assert_eq!(test.sync(), (SyncPhase::Headers, 0), "the claim is being checked");
    let mut waited = None;
    for round in 0..10 {
        // The same node, then others, renew the claim before it is given up.
        for _ in 0..15 {
            test.stay_connected(SECOND);
            let (phase, target) = test.sync();
            assert_eq!(target, 0);
            match (phase, waited) {
                (SyncPhase::Synced, None) => waited = Some(test.now.since(start)),
                (SyncPhase::Synced | SyncPhase::Idle, Some(_))
                | (SyncPhase::Headers | SyncPhase::Discovering, None) => {}
                _ => panic!(
                    "{phase:?} after {:?}, at the tip since {waited:?}",
                    test.now.since(start)
                ),
            }
        }
        let n = 1 + round / 4;
        test.disconnect(n);
        test.connect_with_claim(1 + (round + 1) / 4);
    }
    assert!(waited.is_some_and(|waited| waited <= CLAIM_TIMEOUT + 2 * SECOND), "{waited:?}");
}

#[test]
fn peer_without_blocks_does_not_end_the_check_of_claims() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    assert_eq!(test.sync().0, SyncPhase::Synced, "no peer has a better chain");
    test.connect_with_claim(2);
    assert_eq!(test.sync().0, SyncPhase::Headers);
    test.stay_connected(CLAIM_TIMEOUT);
    assert_eq!(test.sync().0, SyncPhase::Synced);
}

#[test]
fn proof_of_one_peer_counts_for_all_that_claim_the_same_tip() {
    let mut test = node_that_takes_a_snapshot();
    let blocks = chain_of(&test, 2 * MAX_HEADERS + 1);
    let tip = &blocks[blocks.len() - 1].header;
    for n in 1..=2 {
        test.connect(n);
        let hello =
            Hello { tip: tip.id(), ..test.hello(n, tip.height, 1 + u128::from(tip.height)) };
        test.receive(n.into(), Message::Handshake { hello });
    }
    // An announcement on an unknown chain leads to a request for its headers.
    test.receive(2, headers(&blocks[blocks.len() - 1..], false));
    let mut answers = 0;
    while let Some((connection, locator)) =
        test.sent.iter().find_map(|(connection, message)| match &**message {
            Message::GetHeaders { locator } => Some((*connection, locator.clone())),
            _ => None,
        })
    {
        test.take_sent(connection.0);
        let first = blocks
            .iter()
            .rposition(|block| locator.contains(&block.id()))
            .map_or(0, |known| known + 1);
        test.receive(
            connection.0,
            headers(&blocks[first..blocks.len().min(first + MAX_HEADERS)], true),
        );
        answers += 1;
    }
    assert_eq!(test.node.sync.ledger.best_header().id, tip.id());
    assert_eq!(answers, 3, "only one peer sends them");
}

#[test]
fn proven_chain_counts_until_one_of_its_blocks_is_invalid() {
    let mut test = TestNode::new(Config::default());
    (1..=2).for_each(|n| test.complete_handshake(n));
    let mut builder = Builder::new(Arc::clone(&test.spec));
    builder.grow(2, 1);
    builder.blocks[1..]
        .iter()
        .for_each(|block| test.receive(1, Message::NewBlock { block: Arc::clone(block) }));
    assert_eq!(test.sync().0, SyncPhase::Synced);
    // The first block of the better chain has a wrong state.
    builder.grow(8, 2);
    let mut better: Vec<Block> =
        builder.blocks[3..].iter().map(|block| (**block).clone()).collect();
    better[0].header.state_root = Hash256([3; 32]);
    for index in 1..better.len() {
        better[index].header.parent = better[index - 1].id();
    }
    let headers = better.iter().map(|block| block.header).collect();
    test.receive(2, Message::Headers { answer: false, headers });
    // Over a slow line, its first block takes long.
    for _ in 0..90 {
        assert_matches!(test.sync(), (SyncPhase::Blocks, 10));
        test.handle(Input::ReceivedChunk { connection: connection(2) });
        test.stay_connected(SECOND);
    }
    assert!(test.reputation(2) >= 0 && !test.was_closed(2));
    test.receive(2, Message::Block { block: Arc::new(better.remove(0)) });
    assert!(test.is_banned(2));
    assert_eq!(test.sync(), (SyncPhase::Synced, 2));
}

#[test]
fn height_to_reach_is_one_that_the_chain_had_time_for() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, MAX_HEADERS);
    let tip = &blocks[blocks.len() - 1].header;
    let possible = tip.height + (test.now.as_millis() - tip.time) / test.spec.block_time_ms;
    test.connect_with_claim(1);
    test.receive(1, headers(&blocks, true));
    assert_eq!(test.sync().1, possible);
    // An honest peer's chain is shorter than that.
    let mut test = TestNode::new(Config::default());
    test.connect(1);
    let hello = Hello {
        tip: BlockId([9; 32]),
        ..test.hello(1, tip.height + 500, u128::from(tip.height) + 501)
    };
    test.receive(1, Message::Handshake { hello });
    test.receive(1, headers(&blocks, true));
    assert_eq!(test.sync().1, tip.height + 500);
}

#[test]
fn claim_does_not_delay_the_snapshot_of_a_proven_chain() {
    let mut test = node_that_takes_a_snapshot();
    let blocks = chain_of(&test, MAX_HEADERS + 300);
    // Of equal peers, the oldest one would get the first request.
    test.connect(1);
    test.connect_with_chain(2, &blocks);
    let hello = Hello {
        tip: BlockId([9; 32]),
        capabilities: Capabilities::PEER,
        ..test.hello(1, 1_000_000_000, u128::MAX)
    };
    test.receive(1, Message::Handshake { hello });
    test.serve(2, &blocks);
    test.wait(HEADERS_PATIENCE);
    assert!(requests_state(&test.serve(2, &blocks)));
    assert!(!requests_state(&test.take_sent(1)));
}

#[test]
fn blocks_of_a_short_chain_do_not_wait_for_a_claim_or_end_the_search_for_a_snapshot() {
    let mut test = node_that_takes_a_snapshot();
    let blocks = chain_of(&test, 300);
    test.connect_with_chain(1, &blocks[..5]);
    test.connect_with_chain(2, &blocks);
    test.receive(1, headers(&blocks[..5], true));
    blocks[..5]
        .iter()
        .for_each(|block| test.receive(1, Message::NewBlock { block: Arc::clone(block) }));
    assert_eq!(test.tip(), blocks[4].id());
    assert!(requests_state(&[test.serve(2, &blocks), test.take_sent(1)].concat()));

    let mut test = node_that_takes_a_snapshot();
    test.connect_with_claim(2);
    test.connect_with_chain(1, &blocks[..5]);
    test.wait(HEADERS_PATIENCE);
    test.serve(1, &blocks[..5]);
    assert_eq!(test.tip(), blocks[4].id());
}

#[test]
fn unproven_peers_that_take_turns_delay_a_node_only_once() {
    for mut test in [TestNode::new(Config::default()), node_that_takes_a_snapshot()] {
        let blocks = chain_of(&test, 50);
        test.connect_with_claim(10);
        test.connect_with_chain(1, &blocks[..40]);
        // Each unproven peer connects before the request to the previous one ends.
        for n in 11..14 {
            test.wait(SECOND);
            test.connect_with_claim(n);
            test.disconnect(n - 1);
            test.serve(1, &blocks[..40]);
            assert_eq!(test.tip(), blocks[39].id());
            assert!(!test.node.sync.is_active(), "it is at the tip");
        }
        // A block on an unknown chain needs headers and bodies.
        test.receive(1, headers(&blocks[49..], false));
        test.serve(1, &blocks);
        assert_eq!(test.tip(), blocks[49].id());
    }
}
