//! What a node does while it is behind, and when it counts as caught up.

use super::*;
use crate::proto::limits::{
    ANSWER_TIMEOUT, CATCH_UP_TIMEOUT, CLAIM_TIMEOUT, INITIAL_DOWNLOAD, STEADY_LAG,
    WITHHELD_PATIENCE,
};
use crate::wire::limits::MAX_HEADERS;
use std::assert_matches;

/// A node that was given an address, so it expects a network.
fn newcomer() -> TestNode {
    let bootstrap = vec![SocketAddr::from(([127, 0, 0, 200], 9_000))];
    TestNode::new(Config {
        bootstrap,
        mining: Some(Mining { tries_per_second: 1 }),
        ..Config::default()
    })
}

/// Connects a peer that has these blocks, and can be asked to hold back transactions.
fn connect_relaying(test: &mut TestNode, n: u8, blocks: &[Arc<Block>]) {
    let (height, tip) =
        (blocks.len() as u64, blocks.last().map_or(test.spec.genesis_id(), |block| block.id()));
    let capabilities = Capabilities(
        Capabilities::PEER.0 | Capabilities::ANNOUNCE_ONLY.0 | Capabilities::TIP_PONGS.0,
    );
    test.connect(n);
    let hello = Hello { tip, capabilities, ..test.hello(n, height, 1 + u128::from(height)) };
    test.receive(n.into(), Message::Handshake { hello });
}

fn count_sent(test: &TestNode, is_it: impl Fn(&Message) -> bool) -> usize {
    test.sent.iter().filter(|(_, message)| is_it(message)).count()
}

fn announce(test: &mut TestNode, blocks: &[Arc<Block>]) {
    for block in blocks {
        test.receive(1, Message::NewBlock { block: Arc::clone(block) });
    }
}

#[test]
fn node_that_never_gets_what_all_peers_report_is_not_synced_but_mines() {
    let mut test = newcomer();
    let blocks = chain_of(&test, 100);
    for n in 1..=6 {
        // Each peer is dropped for its silence in the end.
        test.connect_with_chain(n, &blocks);
        test.stay_connected(CLAIM_TIMEOUT / 2);
    }

    assert!(
        !test
            .events
            .iter()
            .any(|event| matches!(event, Event::Sync { phase: SyncPhase::Synced, .. }))
    );
    assert!(
        test.events.iter().any(|event| matches!(event, Event::Sync { height: 0, target: 100, .. }))
    );
    assert!(test.events.iter().any(|event| matches!(event, Event::Mining { .. })));
}

#[test]
fn claims_change_nothing_once_the_node_has_caught_up() {
    let mut test = newcomer();
    let blocks = chain_of(&test, 5);
    test.connect_with_chain(1, &blocks);
    test.serve(1, &blocks);
    assert_eq!(test.tip(), blocks[4].id());

    test.connect_with_claim(2);
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ConnectionReset,
    });
    test.stay_connected(5 * SECOND);
    assert!(!test.node.sync.is_active() && !test.node.sync.is_catching_up());
}

#[test]
fn one_peer_that_withholds_blocks_does_not_keep_a_node_from_being_synced() {
    let mut test = newcomer();
    let blocks = chain_of(&test, 30);
    (1..=2).for_each(|n| test.complete_handshake(n));
    announce(&mut test, &blocks[..5]);
    test.stay_connected(CATCH_UP_TIMEOUT);

    test.receive(2, headers(&blocks[5..], false));
    test.stay_connected(WITHHELD_PATIENCE - SECOND);
    assert_eq!(test.sync(), (SyncPhase::Blocks, 30));
    test.stay_connected(2 * SECOND);
    assert_eq!(test.sync(), (SyncPhase::Synced, 5));

    // Without the other peer, nothing speaks against that chain.
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ConnectionReset,
    });
    test.stay_connected(2 * SECOND);
    assert_eq!(test.sync(), (SyncPhase::Blocks, 30));
}

#[test]
fn payments_wait_only_if_the_node_is_far_behind() {
    for (lag, waits) in [(INITIAL_DOWNLOAD, false), (INITIAL_DOWNLOAD + 1, true)] {
        let mut test = newcomer();
        let blocks = chain_of(&test, lag as usize);
        connect_relaying(&mut test, 1, &blocks);
        test.receive(1, Message::Transactions { transactions: vec![pay(0, 0, 5, 1)] });
        assert_eq!(test.node.mempool().is_empty(), waits);

        let others = test.serve(1, &blocks);
        let has_sent = |is_it: fn(&Message) -> bool| others.iter().any(|message| is_it(message));
        assert_eq!(has_sent(|message| matches!(message, Message::AnnounceOnly)), waits);
        assert_eq!(has_sent(|message| matches!(message, Message::GetMempool { .. })), waits);
    }
}

#[test]
fn peer_that_catches_up_gets_only_headers_until_it_is_near_the_tip() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, INITIAL_DOWNLOAD as usize + 2);
    let [earlier @ .., newest] = &blocks[..] else { unreachable!() };
    test.complete_handshake(1);
    announce(&mut test, earlier);

    connect_relaying(&mut test, 2, &[]);
    test.receive(2, Message::AnnounceOnly);
    test.take_sent(2);
    let submit = |test: &mut TestNode, nonce| {
        test.handle(Input::Command(Command::Submit(Box::new(pay(0, nonce, 5, 1)))));
        test.wait(SECOND);
        test.take_sent(2).iter().any(|message| {
            matches!(**message, Message::Transactions { .. } | Message::Announce { .. })
        })
    };
    assert!(!submit(&mut test, 0));

    announce(&mut test, std::slice::from_ref(newest));
    let sent = test.take_sent(2);
    let [only] = &sent[..] else { panic!("{sent:?}") };
    assert_matches!(**only, Message::Headers { answer: false, .. });

    let near = earlier.len() - STEADY_LAG as usize;
    test.receive(2, headers(&blocks[near - 2..near - 1], false));
    assert!(!submit(&mut test, 1));
    test.receive(2, headers(&blocks[near - 1..near], false));
    assert!(submit(&mut test, 2));
}

#[test]
fn peer_that_only_seems_far_behind_is_asked_for_its_height() {
    let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..Config::default() });
    let blocks = chain_of(&test, INITIAL_DOWNLOAD as usize + 1);
    test.complete_handshake(1);
    connect_relaying(&mut test, 2, &[]);
    report_height(&mut test, 2, 0);
    announce(&mut test, &blocks);

    test.receive(2, Message::AnnounceOnly);
    report_height(&mut test, 2, blocks.len() as u64);

    test.handle(Input::Command(Command::Submit(Box::new(pay(0, 0, 5, 1)))));
    assert!(
        test.take_sent(2).iter().any(|message| matches!(**message, Message::Transactions { .. }))
    );
}

/// Answers the pings to a peer.
fn report_height(test: &mut TestNode, n: u64, height: u64) {
    for message in test.take_sent(n) {
        if let Message::Ping { nonce, .. } = *message {
            test.receive(n, Message::TipPong { nonce, height });
        }
    }
}

#[test]
fn slow_headers_are_requested_once_and_cost_no_other_peer_its_connection() {
    let mut test = newcomer();
    let blocks = chain_of(&test, 100);
    (1..=3).for_each(|n| test.connect_with_chain(n, &blocks));

    // The pongs of all peers are stuck behind the answer.
    for _ in 0..ANSWER_TIMEOUT.as_secs() {
        test.handle(Input::ReceivedChunk { connection: connection(1) });
        test.wait(2 * SECOND);
    }
    assert_eq!(count_sent(&test, |message| matches!(message, Message::GetHeaders { .. })), 1);
    assert_eq!(test.closed, []);

    test.wait(ANSWER_TIMEOUT);
    assert!(test.was_closed(2) && test.was_closed(3), "an idle line excuses nobody");
}

#[test]
fn second_peer_continues_the_headers_of_the_first() {
    let mut test = newcomer();
    let blocks = chain_of(&test, MAX_HEADERS + 10);
    (1..=2).for_each(|n| test.connect_with_chain(n, &blocks));
    test.sent.clear();
    test.receive(1, headers(&blocks[..MAX_HEADERS], true));

    let starts = test.sent.iter().filter_map(|(_, message)| match &**message {
        Message::GetHeaders { locator } => Some(locator[0]),
        _ => None,
    });
    assert_eq!(starts.collect::<Vec<_>>(), [blocks[MAX_HEADERS - 2].id()]);
}

#[test]
fn peer_is_not_blamed_for_continuing_headers_that_were_dropped() {
    let mut test = newcomer();
    let blocks = chain_of(&test, 20);
    test.connect_with_chain(1, &blocks[..10]);
    test.receive(1, headers(&blocks[..10], true));
    test.connect(2);
    let hello = Hello { tip: blocks[19].id(), ..test.hello(2, 20, 21) };
    test.receive(2, Message::Handshake { hello });

    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ConnectionReset,
    });
    test.stay_connected(2 * SECOND);
    assert_eq!(test.node.sync.ledger.unvalidated_headers(), 0);

    test.receive(2, headers(&blocks[9..], true));
    assert_eq!(test.reputation(2), 0);
    assert_eq!(
        count_sent(&test, |message| matches!(message, Message::GetHeaders { .. })),
        1,
        "it is asked again"
    );
}

#[test]
fn peer_that_downloads_a_long_chain_gets_more_time_for_its_pong() {
    for (length, is_excused) in [(INITIAL_DOWNLOAD, false), (INITIAL_DOWNLOAD + 1, true)] {
        let mut test = TestNode::new(Config::default());
        test.complete_handshake(1);
        let blocks = chain_of(&test, length as usize);
        announce(&mut test, &blocks);

        test.complete_handshake(2);
        test.receive(2, Message::GetHeaders { locator: vec![test.spec.genesis_id()] });
        test.wait(ANSWER_TIMEOUT - SECOND);
        assert_eq!(test.was_closed(2), !is_excused);
        test.wait(ANSWER_TIMEOUT);
        assert!(test.was_closed(2));
    }
}

/// With only the tip, a peer on another branch would have to send its headers from genesis.
#[test]
fn request_for_headers_names_the_blocks_below_the_tip() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, 20);
    let known = &blocks[..5];
    test.connect_with_chain(1, known);
    test.serve(1, known);

    test.connect_with_chain(2, &blocks);
    let mut locator: Vec<_> = known.iter().rev().map(|block| block.id()).collect();
    locator.push(test.spec.genesis_id());

    let sent = test.take_sent(2);
    assert!(sent.contains(&Arc::new(Message::GetHeaders { locator })), "{sent:?}");
}
