//! A node whose neighbors the user names.

use super::*;

/// A node that was dialed answers.
fn answer(test: &mut TestNode, n: u8, address: SocketAddr) {
    let (id, peer) = (connection(n.into()), peer_keys(n).node_id());
    test.handle(Input::Connected { connection: id, address, direction: Direction::Outbound, peer });
    let hello = test.hello(n, 0, 1);
    test.receive(n.into(), Message::HandshakeAck { hello, version: 1, seen: [0; 16] });
}

#[test]
fn only_neighbors_and_given_peers_are_linked() {
    let [given, neighbor] =
        ["10.0.0.9:9000", "10.0.0.2:9000"].map(|address| address.parse().unwrap());
    let mut test = TestNode::new(Config { bootstrap: vec![given], ..Config::default() });
    answer(&mut test, 9, given);
    test.complete_handshake(1);
    test.dialed.clear();
    let id = |n| peer_keys(n).node_id();
    test.handle(Input::Command(Command::Neighbors(Some(
        [(id(2), Some(neighbor)), (id(3), None)].into(),
    ))));
    assert!(test.was_closed(1) && !test.was_closed(9));
    assert_eq!(test.dialed, [neighbor]);
    answer(&mut test, 2, neighbor);
    test.complete_handshake(3);
    test.connect(4);
    let hello = test.hello(4, 0, 0);
    test.receive(4, Message::Handshake { hello });
    let mut linked = [id(2), id(3), id(9)];
    linked.sort_unstable();
    assert_eq!(test.node.ready_peers(), linked);
    test.handle(Input::Command(Command::Neighbors(None)));
    test.complete_handshake(5);
}

#[test]
fn news_of_ignored_peers_are_not_taken() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, 2);
    [1, 2].into_iter().for_each(|n| test.complete_handshake(n));
    test.handle(Input::Command(Command::Ignore([peer_keys(1).node_id()].into())));
    test.receive(1, Message::NewBlock { block: Arc::clone(&blocks[0]) });
    assert_eq!(test.tip(), test.spec.genesis_id());
    test.receive(2, Message::NewBlock { block: Arc::clone(&blocks[0]) });
    assert_eq!(test.tip(), blocks[0].id());
    test.handle(Input::Command(Command::Ignore([].into())));
    test.receive(1, Message::NewBlock { block: Arc::clone(&blocks[1]) });
    assert_eq!(test.tip(), blocks[1].id());
}

#[test]
fn offline_node_has_no_neighbors_and_dials_as_soon_as_it_returns() {
    let given = "10.0.0.9:9000".parse().unwrap();
    let mut test = TestNode::new(Config {
        bootstrap: vec![given],
        timing: Timing::PUBLIC,
        ..Config::default()
    });
    answer(&mut test, 9, given);
    test.dialed.clear();

    test.handle(Input::Command(Command::Offline(true)));
    test.connect(1);
    assert!(test.was_closed(9));
    assert!(test.was_closed(1));
    test.wait(Duration::from_secs(3_600));
    assert_eq!(test.dialed, []);

    test.handle(Input::Command(Command::Offline(false)));
    assert_eq!(test.dialed, [given]);
}

#[test]
fn peer_that_was_ignored_when_it_connected_is_later_asked_for_many_blocks_at_once() {
    let mut test =
        TestNode::new(Config { ignored: [peer_keys(1).node_id()].into(), ..Config::default() });
    test.complete_handshake(1);
    test.handle(Input::Command(Command::Ignore([].into())));

    let blocks = chain_of(&test, 10);
    test.receive(1, headers(&blocks, false));
    test.take_sent(1);
    test.receive(1, Message::Block { block: Arc::clone(&blocks[0]) });
    let requests = test
        .take_sent(1)
        .iter()
        .filter(|message| matches!(***message, Message::GetBlock { .. }))
        .count();
    assert_eq!(requests, 9);
}
