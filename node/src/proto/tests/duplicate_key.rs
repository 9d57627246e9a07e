//! Another node runs with a copy of this node's key.

use super::*;

const OTHER: ([u8; 4], u16) = ([127, 0, 0, 9], 9_000);

fn dials_other() -> TestNode {
    TestNode::new(Config { bootstrap: vec![OTHER.into()], ..Config::default() })
}

impl TestNode {
    fn connected_to(&mut self, n: u64, direction: Direction, peer: NodeId) {
        self.handle(Input::Connected {
            connection: connection(n),
            address: OTHER.into(),
            direction,
            peer,
        });
    }

    fn duplicate_key_warnings(&self) -> usize {
        let is_one = |event: &&Event| match event {
            Event::Warning { text } => {
                text.starts_with("duplicate node key") && text.contains("Keep identity.key")
            }
            _ => false,
        };
        self.events.iter().filter(is_one).count()
    }
}

#[test]
fn self_dial_closes_both_ends_without_a_warning() {
    for order in
        [[Direction::Outbound, Direction::Inbound], [Direction::Inbound, Direction::Outbound]]
    {
        let mut test = dials_other();
        for (n, direction) in (1..).zip(order) {
            test.connected_to(n, direction, test.node.id());
        }
        assert!(test.was_closed(1) && test.was_closed(2));
        test.wait(3_600 * SECOND);
        assert_eq!((test.dialed.len(), test.duplicate_key_warnings()), (1, 0));
    }
}

#[test]
fn duplicate_key_is_reported_and_redialed_every_ten_minutes() {
    let mut test = dials_other();
    test.connected_to(1, Direction::Outbound, test.node.id());
    test.wait(Timing::LAB.handshake);
    assert!(test.was_closed(1));
    assert_eq!(test.duplicate_key_warnings(), 1);
    test.wait(limits::DUPLICATE_KEY_RETRY - 2 * SECOND);
    assert_eq!(test.dialed.len(), 1);
    test.wait(4 * SECOND);
    assert_eq!(test.dialed.len(), 2);
}

#[test]
fn dialed_node_reports_the_duplicate_key_too() {
    let mut test = TestNode::new(Config::default());
    test.connected_to(1, Direction::Inbound, test.node.id());
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ClosedByPeer,
    });
    assert_eq!(test.duplicate_key_warnings(), 1);
}

#[test]
fn refusals_as_duplicate_are_reported_once_a_dead_connection_cannot_explain_them() {
    let mut test = dials_other();
    let mut refused = 0;
    while test.duplicate_key_warnings() == 0 {
        assert!(test.dialed.len() < 100);
        if test.dialed.len() > refused {
            refused = test.dialed.len();
            test.connected_to(refused as u64, Direction::Outbound, peer_keys(1).node_id());
            test.receive(refused as u64, Message::Goodbye { reason: GoodbyeReason::Duplicate });
        } else {
            test.wait(SECOND / 10);
        }
    }
    let begin = Time::from_millis(test.spec.genesis_time + 1_000_000_000);
    assert!(test.now.since(begin) > Timing::LAB.pong * limits::DUPLICATE_KEY_PONGS);
    test.wait(limits::DUPLICATE_KEY_RETRY - 2 * SECOND);
    assert_eq!(test.dialed.len(), refused);
}

#[test]
fn refusal_as_duplicate_is_normal_with_another_connection() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    for n in 2..100 {
        test.connected_to(n, Direction::Inbound, peer_keys(1).node_id());
        test.receive(n, Message::Goodbye { reason: GoodbyeReason::Duplicate });
        test.now = test.now + SECOND;
    }
    assert_eq!(test.duplicate_key_warnings(), 0);
}

#[test]
fn peers_on_slow_lines_may_refuse_for_longer() {
    let mut test = dials_other();
    let (mut refused, begin) = (0, test.now);
    while test.now.since(begin) < 600 * SECOND {
        if test.dialed.len() == refused {
            test.wait(SECOND);
            continue;
        }
        refused = test.dialed.len();
        // A connection that the peer dialed is lost before its handshake completes.
        let inbound = 1_000 + refused as u64;
        test.connected_to(inbound, Direction::Inbound, peer_keys(1).node_id());
        test.handle(Input::Disconnected {
            connection: connection(inbound),
            reason: DisconnectReason::HandshakeTimeout,
        });
        test.connected_to(refused as u64, Direction::Outbound, peer_keys(1).node_id());
        test.now = test.now + 10 * SECOND;
        test.receive(refused as u64, Message::Goodbye { reason: GoodbyeReason::Duplicate });
    }
    assert!(refused > 10);
    assert_eq!(test.duplicate_key_warnings(), 0);
}

#[test]
fn refusal_long_after_a_slow_answer_is_the_first_one() {
    let mut test = TestNode::new(Config::default());
    test.connected_to(1, Direction::Inbound, peer_keys(1).node_id());
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::HandshakeTimeout,
    });
    test.now = test.now + 600 * SECOND;
    test.connected_to(2, Direction::Inbound, peer_keys(1).node_id());
    test.receive(2, Message::Goodbye { reason: GoodbyeReason::Duplicate });
    assert_eq!(test.duplicate_key_warnings(), 0);
}

/// Peer 1 is connected with the public profile, and has answered the first ping.
fn with_public_peer() -> TestNode {
    let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..Config::default() });
    test.complete_handshake(1);
    test.answer_ping();
    test
}

impl TestNode {
    fn answer_ping(&mut self) {
        let nonce = |message: &Arc<Message>| {
            if let Message::Ping { nonce, .. } = **message { Some(nonce) } else { None }
        };
        let nonce = self.take_sent(1).iter().find_map(nonce).unwrap();
        self.receive(1, Message::Pong { nonce, time: 0 });
    }

    /// Peer 1 connects once more. Returns whether that connection stays.
    fn connects_again(&mut self, n: u64) -> bool {
        self.connected_to(n, Direction::Inbound, peer_keys(1).node_id());
        let hello = self.hello(1, 0, 0);
        self.receive(n, Message::Handshake { hello });
        !self.was_closed(n)
    }
}

#[test]
fn silent_connection_gives_way_to_a_new_one_within_seconds() {
    let mut test = with_public_peer();
    assert!(!test.connects_again(2));
    test.wait(limits::DUPLICATE_REDIAL);
    assert!(test.connects_again(3) && test.was_closed(1));
}

#[test]
fn connection_that_answers_stays() {
    let mut test = with_public_peer();
    assert!(!test.connects_again(2));
    test.answer_ping();
    test.wait(limits::DUPLICATE_REDIAL);
    assert!(!test.connects_again(3));
    // On a slow line, the pong waits behind other messages.
    test.wait(4 * SECOND);
    test.receive(1, Message::Ping { nonce: 1, time: 0 });
    test.wait(4 * SECOND);
    assert!(!test.connects_again(4) && !test.was_closed(1));
}

#[test]
fn node_that_was_offline_for_long_dials_soon_after_a_refusal() {
    let mut test = TestNode::new(Config {
        timing: Timing::PUBLIC,
        bootstrap: vec![OTHER.into()],
        ..Config::default()
    });
    let wait_for_dial = |test: &mut TestNode, count: usize| {
        while test.dialed.len() < count {
            test.wait(SECOND);
        }
    };
    for count in 1..10 {
        wait_for_dial(&mut test, count);
        test.handle(Input::DialFailed { address: OTHER.into(), error: DialError::TimedOut });
    }
    wait_for_dial(&mut test, 10);
    test.connected_to(1, Direction::Outbound, peer_keys(1).node_id());
    test.receive(1, Message::Goodbye { reason: GoodbyeReason::Duplicate });
    test.wait(limits::DUPLICATE_REDIAL + SECOND);
    assert_eq!(test.dialed.len(), 11);
}
