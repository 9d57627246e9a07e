//! Penalties: for the right peer, once, and not for faults of others.

use super::*;
use crate::wire::limits::MAX_HEADERS;

impl TestNode {
    /// Handles an input without running its outputs, as with slow workers.
    fn handle_only(&mut self, input: Input) -> Vec<Output> {
        let mut out = Vec::new();
        self.node.handle(self.now, input, &mut out);
        out
    }

    fn handle_message_only(&mut self, from: u8, message: Message) -> Vec<Output> {
        self.handle_only(Input::Received {
            connection: connection(from.into()),
            message: Arc::new(message),
            bytes: 1,
        })
    }

    fn bans_of(&self, n: u8) -> Vec<Duration> {
        let id = peer_keys(n).node_id();
        let time = |event: &Event| match event {
            Event::Banned { peer, time, .. } if *peer == id => Some(*time),
            _ => None,
        };
        self.events.iter().filter_map(time).collect()
    }
}

fn forged(n: u64) -> Transaction {
    let mut transaction = pay(1, 0, 5, 1);
    transaction.transfer.amount = 10 + n;
    transaction
}

#[test]
fn many_violations_in_one_message_lead_to_one_ban() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.receive(1, Message::Transactions { transactions: (0..100).map(forged).collect() });
    assert_eq!(test.bans_of(1), [Timing::LAB.bans[0]]);
    let falls =
        test.events.iter().filter(|event| matches!(event, Event::Reputation { .. })).count();
    assert_eq!(falls, 5, "-10 each, and a ban at -50");
}

#[test]
fn sender_of_invalid_transactions_is_banned_after_disconnecting() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let out = test.handle_message_only(
        1,
        Message::Transactions { transactions: (0..10).map(forged).collect() },
    );
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ConnectionReset,
    });
    assert!(test.bans_of(1).is_empty());
    test.execute(out);
    assert_eq!(test.bans_of(1).len(), 1);
    // The banned peer cannot connect again.
    test.closed.clear();
    test.handle(Input::Connected {
        connection: connection(51),
        address: SocketAddr::from(([127, 0, 0, 1], 9_001)),
        direction: Direction::Inbound,
        peer: peer_keys(1).node_id(),
    });
    assert!(test.was_closed(51));
}

#[test]
fn sender_of_an_invalid_block_is_banned_after_disconnecting() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let good = chain_of(&test, 1).remove(0);
    let mut mutated = Block::clone(&good);
    mutated.transactions.push(pay(0, 0, 5, 1));
    let out = test.handle_message_only(1, Message::NewBlock { block: Arc::new(mutated) });
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ConnectionReset,
    });
    test.execute(out);
    assert_eq!(test.bans_of(1).len(), 1);
    // The valid block of another peer is accepted.
    test.complete_handshake(2);
    test.receive(2, Message::NewBlock { block: good.clone() });
    test.wait(limits::ANSWER_TIMEOUT);
    test.receive(2, Message::Block { block: good.clone() });
    assert_eq!((test.tip(), test.bans_of(2).len()), (good.id(), 0));
}

/// This node's clock is hours slow, so new blocks seem to come from the future. That is not the
/// peers' fault.
#[test]
fn slow_clock_closes_no_connection() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let blocks = chain_of(&test, MAX_HEADERS + 5);
    // The clock shows the time of a block in the middle of the first answer.
    let middle = blocks[MAX_HEADERS / 2].header.time;
    test.handle(Input::Command(Command::SkewClock {
        millis: middle as i64 - test.now.as_millis() as i64,
    }));
    test.receive(1, headers(&blocks[MAX_HEADERS..], false));
    test.take_sent(1);
    test.receive(1, headers(&blocks[..MAX_HEADERS], true));
    let height = test.node.sync.ledger.best_header().height as usize;
    assert!((1..MAX_HEADERS).contains(&height), "{height}: later headers are rejected for now");
    let asked_on = |message: &Arc<Message>| match &**message {
        Message::GetHeaders { locator } => locator.first() == Some(&blocks[MAX_HEADERS - 1].id()),
        _ => false,
    };
    assert!(!test.take_sent(1).iter().any(asked_on), "no request after a header that was rejected");
    assert_eq!((test.reputation(1), test.was_closed(1)), (0, false));
}

#[test]
fn excessive_requests_for_bytes_are_penalized() {
    let mut test = TestNode::new(Config::default());
    for block in chain_of(&test, 3) {
        test.complete_handshake(block.header.height as u8);
        test.receive(block.header.height, Message::NewBlock { block });
    }
    test.complete_handshake(9);
    let size = crate::wire::encoded_len(&Message::Headers {
        answer: true,
        headers: test.node.sync.ledger.headers_after(&[test.spec.genesis_id()], MAX_HEADERS),
    }) as u64;
    let chain_request = || Message::GetHeaders { locator: vec![] };
    // The number of messages is within its limit, so only the bytes count.
    let peer = test.node.peers.get_mut(&connection(9)).unwrap();
    assert!(!peer.requests_too_much(test.now, limits::SERVED_BURST - size));
    test.take_sent(9);
    test.receive(9, chain_request());
    assert_eq!((test.take_sent(9).len(), test.reputation(9)), (1, 0), "the last of the burst");
    test.receive(9, chain_request());
    assert_eq!((test.take_sent(9).len(), test.reputation(9)), (0, -500), "the limit is exceeded");
}

/// Any node can connect and claim any amount of work.
#[test]
fn headers_are_requested_from_outbound_peers_first() {
    let mut test = TestNode::new(Config {
        timing: Timing { pong: 600 * SECOND, ..Timing::LAB },
        ..Config::default()
    });
    let hello = |test: &TestNode, n, work| test.hello(n, 1, work);
    for n in 1..=3 {
        test.connect(n);
        let hello = hello(&test, n, u128::MAX);
        test.receive(n.into(), Message::Handshake { hello });
    }
    let address = SocketAddr::from(([127, 0, 0, 9], 9_000));
    let peer = peer_keys(9).node_id();
    test.handle(Input::Connected {
        connection: connection(9),
        address,
        direction: Direction::Outbound,
        peer,
    });
    let hello = hello(&test, 9, test.node.sync.ledger.best_header().work + 1);
    test.receive(9, Message::HandshakeAck { hello, version: 1, seen: [0; 16] });
    // After the first inbound peer does not answer, the outbound one is next.
    test.sent.clear();
    test.wait(limits::LONGEST_ANSWER_TIMEOUT + limits::ANSWER_TIMEOUT);
    let asked: Vec<_> = test
        .sent
        .iter()
        .filter(|(_, m)| matches!(**m, Message::GetHeaders { .. }))
        .map(|(to, _)| *to)
        .collect();
    assert_eq!(asked.first(), Some(&connection(9)), "{asked:?}");
}

/// A peer that claims the most work and was asked for headers.
fn asked_for_headers(timing: Timing) -> (TestNode, Vec<Arc<Block>>) {
    let mut test = TestNode::new(Config { timing, ..Config::default() });
    let blocks = chain_of(&test, 3);
    // Another peer answers everything, so this node's own connection works.
    test.complete_handshake(2);
    test.connect(1);
    let hello = test.hello(1, 3, 1_000_000);
    test.receive(1, Message::Handshake { hello });
    assert!(
        test.sent
            .iter()
            .any(|(to, message)| to.0 == 1 && matches!(**message, Message::GetHeaders { .. }))
    );
    (test, blocks)
}

impl TestNode {
    /// Lets time pass while these peers answer pings, and the second one also requests, so that
    /// this node's own connection works.
    pub(super) fn wait_with_pongs(&mut self, time: Duration, peers: &[u64]) {
        let end = self.now + time;
        while self.now < end {
            self.wait(SECOND / 2);
            if let Some(peer) = self.node.peers.get_mut(&connection(2)) {
                peer.note_answer(self.now);
            }
            for (to, message) in std::mem::take(&mut self.sent) {
                match *message {
                    Message::Ping { nonce, .. } if peers.contains(&to.0) => {
                        self.receive(to.0, Message::Pong { nonce, time: 0 })
                    }
                    _ => self.sent.push((to, message)),
                }
            }
        }
    }
}

#[test]
fn peer_that_pongs_but_does_not_answer_is_penalized() {
    let (mut test, _) = asked_for_headers(Timing::LAB);
    test.wait_with_pongs(limits::ANSWER_TIMEOUT - SECOND, &[1, 2]);
    assert_eq!(test.reputation(1), 0);
    test.wait_with_pongs(4 * SECOND, &[1, 2]);
    assert_eq!(test.bans_of(1).len(), 0);
    assert!((-500..-490).contains(&test.reputation(1)), "{}", test.reputation(1));
}

/// The peer sends nothing at all, not even pongs, as when packets are lost again and again.
#[test]
fn dead_connection_costs_no_reputation() {
    let timing = Timing { pong: 90 * SECOND, ..Timing::LAB };
    let (mut test, _) = asked_for_headers(timing);
    test.wait_with_pongs(80 * SECOND, &[2]);
    assert_eq!((test.reputation(1), test.was_closed(1)), (0, false));
    test.wait_with_pongs(20 * SECOND, &[2]);
    assert_eq!(
        (test.reputation(1), test.was_closed(1)),
        (0, true),
        "the dead connection is closed"
    );
}

#[test]
fn late_answer_costs_no_reputation() {
    let timing = Timing { pong: 90 * SECOND, ..Timing::LAB };
    let (mut test, blocks) = asked_for_headers(timing);
    test.wait_with_pongs(limits::ANSWER_TIMEOUT + 10 * SECOND, &[2]);
    // The connection recovers, and everything arrives in order.
    test.receive(1, headers(&blocks, true));
    test.wait_with_pongs(5 * SECOND, &[1, 2]);
    assert_eq!((test.reputation(1), test.was_closed(1)), (0, false));
    assert_eq!(test.node.sync.ledger.best_header().height, 3, "the answer is accepted");
    // A second answer is unexpected.
    test.receive(1, headers(&blocks, true));
    assert_eq!(test.reputation(1), -100);
}
