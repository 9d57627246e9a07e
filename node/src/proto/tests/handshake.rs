//! The handshake, and connections that do not complete it.

use super::*;

#[test]
fn silent_connection_takes_no_slot_and_is_closed() {
    let mut test = TestNode::new(Config { max_inbound: 1, ..Config::default() });
    test.connect(1);
    test.complete_handshake(2);
    test.connect(3);
    let hello = test.hello(3, 0, 0);
    test.receive(3, Message::Handshake { hello });
    assert!(test.was_closed(3), "the only slot is taken");
    assert!(!test.was_closed(1));
    test.wait(3 * SECOND);
    assert!(test.was_closed(1));
}

#[test]
fn other_messages_are_rejected_before_the_handshake() {
    let mut test = TestNode::new(Config::default());
    test.connect(1);
    test.receive(1, Message::GetHeaders { locator: vec![] });
    assert!(test.was_closed(1));
    assert_eq!(test.reputation(1), -2_000);
}

#[test]
fn duplicate_connection_is_closed() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let peer = peer_keys(1).node_id();
    let address = SocketAddr::from(([127, 0, 0, 99], 9_000));
    let again = |test: &mut TestNode, n: u64| {
        test.handle(Input::Connected {
            connection: connection(n),
            address,
            direction: Direction::Inbound,
            peer,
        });
        assert!(!test.was_closed(n) && !test.was_closed(1), "it may be a query connection");
        let hello = test.hello(1, 0, 1);
        test.receive(n, Message::Handshake { hello });
    };
    again(&mut test, 50);
    assert!(test.was_closed(50));
    assert!(!test.was_closed(1));
    // The old connection has an overdue pong and is replaced: its node may have restarted after a
    // crash.
    test.wait(test.node.cx.config.timing.ping + SECOND);
    again(&mut test, 51);
    assert!(test.was_closed(1));
    assert!(!test.was_closed(51));
}

/// A node that restarts after a crash must not wait for the next regular ping on its old
/// connection.
#[test]
fn connection_is_pinged_when_its_peer_connects_again() {
    let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..Config::default() });
    test.complete_handshake(1);
    let ping = |test: &mut TestNode| {
        test.take_sent(1).iter().find_map(|message| match **message {
            Message::Ping { nonce, time } => Some(Message::Pong { nonce, time }),
            _ => None,
        })
    };
    let pong = ping(&mut test).unwrap();
    test.receive(1, pong);
    test.handle(Input::Connected {
        connection: connection(50),
        address: SocketAddr::from(([127, 0, 0, 99], 9_000)),
        direction: Direction::Inbound,
        peer: peer_keys(1).node_id(),
    });
    let hello = test.hello(1, 0, 1);
    test.receive(50, Message::Handshake { hello });
    assert!(test.was_closed(50) && !test.was_closed(1));
    assert!(ping(&mut test).is_some());
    test.wait(Timing::PUBLIC.pong + SECOND);
    assert!(test.was_closed(1));
}

#[test]
fn malformed_frame_costs_reputation_and_closes_the_connection() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.handle(Input::Malformed { connection: connection(1), error: WireError::Empty });
    assert!(test.was_closed(1));
    assert_eq!(test.reputation(1), -2_000);
    let sent = test.take_sent(1);
    assert!(
        sent.iter().any(|message| matches!(
            &**message,
            Message::Error { code: ErrorCode::BadMessage, .. }
        ))
    );
}

#[test]
fn unknown_messages_are_ignored_up_to_a_limit() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    for _ in 0..limits::UNKNOWN_MESSAGES {
        test.handle(Input::Unknown { connection: connection(1), code: 0xee, bytes: 9 });
    }
    assert!(!test.was_closed(1));
    test.handle(Input::Unknown { connection: connection(1), code: 0xee, bytes: 9 });
    assert!(test.was_closed(1));
}
