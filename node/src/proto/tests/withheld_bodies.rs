//! Headers whose bodies never arrive.

use super::*;
use crate::testing::chain::BLOCK_TIME;
use crate::wire::PeerAddress;
use crate::wire::limits::MAX_HEADERS;
use std::collections::BTreeMap;

/// Answers a node's pings and requests as an honest peer with this chain does, until there are no
/// more.
fn serve(test: &mut TestNode, n: u8, chain: &[Arc<Block>]) {
    let heights: BTreeMap<BlockId, usize> =
        chain.iter().enumerate().map(|(height, block)| (block.id(), height)).collect();
    loop {
        let mut answered = false;
        for message in test.take_sent(n.into()) {
            let answer = match &*message {
                Message::GetHeaders { locator } => {
                    let after = locator
                        .iter()
                        .find_map(|id| heights.get(id))
                        .map_or(1, |height| height + 1);
                    let end = chain.len().min(after + MAX_HEADERS);
                    headers(&chain[after.min(end)..end], true)
                }
                Message::GetBlock { id } => match heights.get(id) {
                    Some(height) => Message::Block { block: Arc::clone(&chain[*height]) },
                    None => Message::NotFound { ids: vec![Hash256(id.0)] },
                },
                Message::Ping { nonce, .. } => Message::Pong { nonce: *nonce, time: 0 },
                _ => continue,
            };
            answered = true;
            test.receive(n.into(), answer);
        }
        if !answered {
            return;
        }
    }
}

fn connect_with_chain(test: &mut TestNode, n: u8, chain: &[Arc<Block>]) {
    test.connect(n);
    let hello = test.hello(n, chain.len() as u64 - 1, chain.len() as u128);
    let tip = chain[chain.len() - 1].id();
    test.receive(n.into(), Message::Handshake { hello: Hello { tip, ..hello } });
}

#[test]
fn headers_without_bodies_do_not_delay_other_blocks() {
    let mut test =
        TestNode::new(Config { mining: Some(Mining { tries_per_second: 1 }), ..Config::default() });
    (1..=3).for_each(|n| test.complete_handshake(n));
    let mut honest = Builder::new(Arc::clone(&test.spec));
    // Recent blocks: with old ones the node would be catching up.
    honest.mine_after(Vec::new(), 1, test.now.as_millis() - test.spec.genesis_time);
    honest.grow(4, 1);
    honest.blocks[1..]
        .iter()
        .for_each(|block| test.receive(1, Message::NewBlock { block: Arc::clone(block) }));
    let mut withheld = honest.clone();
    withheld.grow(30, 9);
    test.receive(2, headers(&withheld.blocks[6..], false));
    for _ in 0..20 {
        test.wait(Duration::from_millis(BLOCK_TIME));
        (1..=3).for_each(|n| serve(&mut test, n, &honest.blocks[..1]));
        test.sent.clear();
        test.events.clear();
        honest.grow(1, 1);
        let block = Arc::clone(honest.blocks.last().unwrap());
        test.receive(1, headers(std::slice::from_ref(&block), false));
        serve(&mut test, 1, &honest.blocks);
        assert_eq!(test.tip(), block.id());
        let mines_next = |event: &Event| match event {
            Event::Mining { height, .. } => *height == block.header.height + 1,
            _ => false,
        };
        assert!(test.events.iter().any(mines_next));
        let announced = test.take_sent(3).into_iter().any(|message| match &*message {
            Message::NewBlock { block: announced } => announced.id() == block.id(),
            Message::Headers { headers, .. } => {
                headers.iter().any(|header| header.id() == block.id())
            }
            _ => false,
        });
        assert!(announced, "block {} is not announced", block.header.height);
        test.receive(3, Message::GetBlock { id: block.id() });
        assert!(
            test.take_sent(3).iter().any(|message| matches!(&**message, Message::Block { .. }))
        );
    }
}

#[test]
fn withheld_branch_is_completed_by_another_peer() {
    let mut test = TestNode::new(Config::default());
    (1..=2).for_each(|n| test.complete_handshake(n));
    let mut builder = Builder::new(Arc::clone(&test.spec));
    builder.grow(30, 9);
    test.receive(1, headers(&builder.blocks[1..], false));
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ConnectionReset,
    });
    test.wait(2 * SECOND);
    assert_eq!(
        test.node.sync.ledger.unvalidated_headers(),
        0,
        "headers that no peer offers are removed"
    );
    test.receive(2, headers(&builder.blocks[30..], false));
    serve(&mut test, 2, &builder.blocks);
    assert_eq!(test.tip(), builder.tip());
}

#[test]
fn chain_longer_than_the_header_limit_is_synchronized() {
    let mut test = TestNode::new(Config::default());
    let mut builder = Builder::new(Arc::clone(&test.spec));
    builder.grow(9_000, 1);
    connect_with_chain(&mut test, 1, &builder.blocks);
    let mut most = 0;
    while test.tip() != builder.tip() {
        let before = test.tip();
        serve(&mut test, 1, &builder.blocks);
        most = most.max(test.node.sync.ledger.unvalidated_headers());
        assert_ne!(
            test.tip(),
            before,
            "the synchronization stopped at height {}",
            test.node.sync.ledger.tip().height
        );
    }
    assert!(most <= 2 * MAX_HEADERS);
}

/// The first headers of the better branch have less work than the main chain, and the fork is
/// deeper than the header window.
#[test]
fn branch_from_far_below_the_tip_becomes_the_main_chain() {
    let mut test = TestNode::new(Config::default());
    let mut ours = Builder::new(Arc::clone(&test.spec));
    ours.grow(5_000, 1);
    let mut theirs = Builder::new(Arc::clone(&test.spec));
    theirs.grow(5_100, 2);
    connect_with_chain(&mut test, 1, &ours.blocks);
    serve(&mut test, 1, &ours.blocks);
    assert_eq!(test.tip(), ours.tip());
    connect_with_chain(&mut test, 2, &theirs.blocks);
    serve(&mut test, 2, &theirs.blocks);
    assert_eq!(test.tip(), theirs.tip());
}

/// What peers can make a node store in addition to the validated chain, in bytes: the sum of all
/// limits.
const MOST_HELD: i64 = 55_000_000;

/// A new node cannot tell whether headers have enough work. Attackers send endless chains, blocks,
/// announcements and addresses.
#[test]
fn headers_from_peers_stay_within_limits_and_are_released() {
    let mut test = TestNode::new(Config::default());
    let mut honest = Builder::new(Arc::clone(&test.spec));
    honest.grow(100, 1);
    let attackers = 2..=32;
    let transactions = vec![pay(0, 0, 1, 1); 300];
    let held = allocation_counter::measure(|| {
        for n in attackers.clone() {
            test.complete_handshake(n);
            let mut builder = Builder::new(Arc::clone(&test.spec));
            builder.grow(MAX_HEADERS, n);
            test.receive(n.into(), headers(&builder.blocks[1..], false));
            // The first body is withheld, so that none of the others can be validated.
            for block in &builder.blocks[2..40] {
                let block =
                    Arc::new(Block { transactions: transactions.clone(), ..(**block).clone() });
                test.receive(n.into(), Message::NewBlock { block });
            }
            for part in 0..10u8 {
                let id = |index: usize| {
                    let mut id = [n ^ part; 32];
                    id[..8].copy_from_slice(&(index as u64).to_le_bytes());
                    id
                };
                test.receive(
                    n.into(),
                    Message::Announce { ids: (0..1_000).map(|index| TxId(id(index))).collect() },
                );
                let address = |index: usize| {
                    SocketAddr::from(([20 + n, part, (index / 10) as u8, index as u8], 8_080))
                };
                let addresses = (0..1_000)
                    .map(|index| PeerAddress::new(address(index), NodeId(id(index)), 0))
                    .collect();
                test.receive(n.into(), Message::Peers { answer: false, addresses });
            }
            test.sent.clear();
            test.events.clear();
            assert_eq!(test.node.exceeded_limit(), None);
        }
    });
    assert!((10_000_000..MOST_HELD).contains(&held.bytes_current), "{} bytes", held.bytes_current);
    connect_with_chain(&mut test, 1, &honest.blocks);
    serve(&mut test, 1, &honest.blocks);
    assert_eq!(test.node.sync.ledger.tip().height, 100);
    let released = allocation_counter::measure(|| {
        for n in attackers {
            test.handle(Input::Disconnected {
                connection: connection(n.into()),
                reason: DisconnectReason::ConnectionReset,
            });
        }
        test.wait(2 * SECOND);
    });
    assert_eq!(test.node.sync.ledger.unvalidated_headers(), 0);
    assert!(
        -released.bytes_current > held.bytes_current / 2,
        "{} of {} bytes",
        -released.bytes_current,
        held.bytes_current
    );
}

/// The second request is judged from the end of the first, which is later than the peer's last
/// answer.
#[test]
fn requests_that_queue_at_a_silent_peer_are_given_up_one_after_another() {
    let timing = Timing { pong: 3_600 * SECOND, ..Timing::PUBLIC };
    let mut test = TestNode::new(Config { timing, ..Config::default() });
    test.complete_handshake(1);
    let blocks = chain_of(&test, 3);
    test.receive(1, headers(&blocks[..2], false));
    test.wait(SECOND);
    test.receive(1, Message::Block { block: Arc::clone(&blocks[0]) });
    test.wait(30 * SECOND);
    test.receive(1, headers(&blocks[2..], false));
    test.take_sent(1);

    test.wait(3 * limits::LONGEST_ANSWER_TIMEOUT);
    let last = Message::GetBlock { id: blocks[2].id() };
    assert!(test.take_sent(1).iter().any(|message| **message == last), "it's requested again");
}

#[test]
fn peer_may_lack_the_body_of_its_tip_only_at_the_height_of_a_snapshot() {
    for (height, expected) in [(127, -100), (128, 0)] {
        let mut test = TestNode::new(Config::default());
        let blocks = chain_of(&test, height);
        for block in &blocks[..height - 1] {
            test.handle(Input::Submitted(Arc::clone(block)));
        }

        test.complete_handshake(1);
        test.receive(1, headers(&blocks[height - 1..], false));
        test.receive(1, Message::NotFound { ids: vec![Hash256(blocks[height - 1].id().0)] });
        assert_eq!(test.reputation(1), expected);
    }
}

#[test]
fn peer_may_lack_a_block_that_it_announces_after_the_request() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, 3);
    for block in &blocks {
        test.handle(Input::Submitted(Arc::clone(block)));
    }
    let lost = blocks[2].id();
    test.node.sync.ledger.forget_body(&lost);

    test.complete_handshake(1);
    assert!(test.take_sent(1).iter().any(|message| **message == Message::GetBlock { id: lost }));
    test.receive(1, headers(&blocks[2..], false));
    test.receive(1, Message::NotFound { ids: vec![Hash256(lost.0)] });
    assert_eq!(test.reputation(1), 0);
}

#[test]
fn peer_is_penalized_for_its_timeouts_unless_its_pong_was_as_late() {
    for (frozen, is_penalized) in [(Duration::ZERO, true), (2 * limits::ANSWER_TIMEOUT, false)] {
        let timing = Timing { ping: 3_600 * SECOND, pong: 3_600 * SECOND, ..Timing::PUBLIC };
        let mut test = TestNode::new(Config { timing, ..Config::default() });
        test.complete_handshake(1);
        answer_pings(&mut test, 1);
        let blocks = chain_of(&test, 1);
        test.receive(1, headers(&blocks, false));

        // The node pings the peer once its request has timed out.
        while !test.sent.iter().any(|(_, message)| matches!(**message, Message::Ping { .. })) {
            test.wait(SECOND);
            test.receive(1, Message::Heartbeat);
        }
        test.wait(frozen);
        answer_pings(&mut test, 1);
        assert_eq!(test.reputation(1) < 0, is_penalized, "after {frozen:?}");
    }
}

/// Answers a node's pings until it sends no more.
fn answer_pings(test: &mut TestNode, n: u8) {
    let pong = |message: &Arc<Message>| match **message {
        Message::Ping { nonce, time } => Some(Message::Pong { nonce, time }),
        _ => None,
    };
    while let Some(pong) = test.take_sent(n.into()).iter().find_map(pong) {
        test.receive(n.into(), pong);
    }
}
