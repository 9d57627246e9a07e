//! Query connections, outbound and inbound.

use super::discovery::QUERY;
use super::*;
use crate::proto::limits::INBOUND_QUERIES;
use crate::wire::{NodeRecord, PeerAddress};

/// A peer that relays and answers lookups.
const RELAY_AND_DHT: Capabilities = Capabilities(Capabilities::RELAY.0 | Capabilities::DHT.0);

/// A node that dials only for lookups.
fn lookups_only() -> Config {
    Config { max_outbound: 0, min_peers: 1, ..Config::default() }
}

fn at(n: u8) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, n], 9_000))
}

impl TestNode {
    /// Looks up a node that no peer knows.
    fn look_up_unknown_node(&mut self) {
        self.handle(Input::Command(Command::LookUp(peer_keys(50).node_id())));
    }

    /// Removes and returns the queries sent over a connection.
    fn take_queries(&mut self, to: u64) -> Vec<u64> {
        let asked = |message: &Arc<Message>| {
            if let Message::FindNode { nonce, .. } = **message { Some(nonce) } else { None }
        };
        self.take_sent(to).iter().filter_map(asked).collect()
    }

    fn answer(&mut self, from: u64, nonce: u64, records: Vec<NodeRecord>) {
        self.receive(from, Message::Nodes { nonce, own: None, records });
    }

    /// A peer answers a lookup with other nodes, which are then queried.
    fn answer_with_dialed_nodes(&mut self, others: &[u8]) {
        self.answer_with_nodes(others);
        let mut dialed = std::mem::take(&mut self.dialed);
        dialed.sort();
        assert_eq!(dialed, others.iter().map(|n| at(*n)).collect::<Vec<_>>());
    }

    /// A peer answers a lookup with other nodes.
    fn answer_with_nodes(&mut self, others: &[u8]) {
        self.complete_handshake_with(1, RELAY_AND_DHT);
        self.look_up_unknown_node();
        let [nonce] = self.take_queries(1)[..] else { panic!("one query to the only peer") };
        let records = others.iter().map(|n| self.record(*n, [127, 0, 0, *n])).collect();
        self.answer(1, nonce, records);
    }

    /// A query connection is established.
    fn query_connected(&mut self, connection: u64, n: u8) {
        let peer = peer_keys(n).node_id();
        let connection = super::connection(connection);
        self.handle(Input::Connected {
            connection,
            address: at(n),
            direction: Direction::Outbound,
            peer,
        });
    }

    /// The handshake of a query connection completes.
    fn acknowledge_query(&mut self, connection: u64, n: u8) {
        let hello = Hello { capabilities: RELAY_AND_DHT, ..self.hello(n, 0, 0) };
        self.receive(connection, Message::HandshakeAck { hello, version: 1, seen: [0; 16] });
    }
}

impl TestNode {
    /// Opens an inbound query connection from an IP address. Returns whether it is accepted.
    fn query_from(&mut self, connection: u64, n: u8, ip: [u8; 4]) -> bool {
        let address = SocketAddr::from((ip, 50_000 + connection as u16));
        let (id, peer) = (super::connection(connection), peer_keys(n).node_id());
        self.handle(Input::Connected {
            connection: id,
            address,
            direction: Direction::Inbound,
            peer,
        });
        let hello = Hello { capabilities: QUERY, ..self.hello(n, 0, 0) };
        self.receive(connection, Message::Handshake { hello });
        !self.was_closed(connection)
    }

    fn send_query(&mut self, connection: u64) {
        self.receive(
            connection,
            Message::FindNode { nonce: 7, target: peer_keys(50).node_id(), own: None },
        );
    }
}

/// A refused query still shows that the node is alive.
#[test]
fn busy_node_stays_in_the_routing_table() {
    let mut test = TestNode::new(lookups_only());
    // Node 2 queries this node and so enters the routing table. Later this node queries node 2.
    assert!(test.query_from(20, 2, [127, 0, 0, 2]));
    let own = Some(test.record(2, [127, 0, 0, 2]));
    test.receive(20, Message::FindNode { nonce: 7, target: peer_keys(50).node_id(), own });
    test.receive(20, Message::Goodbye { reason: GoodbyeReason::Idle });
    test.look_up_unknown_node();
    assert_eq!(std::mem::take(&mut test.dialed), [at(2)]);
    test.query_connected(22, 2);
    test.acknowledge_query(22, 2);
    assert_eq!(test.take_queries(22).len(), 1);
    test.receive(22, Message::Goodbye { reason: GoodbyeReason::Full });
    assert!(test.was_closed(22));
    // Others get its record.
    test.complete_handshake_with(1, RELAY_AND_DHT);
    test.find(1, None);
    assert_eq!(test.nodes_sent(1), [vec![test.record(2, [127, 0, 0, 2])]]);
}

#[test]
fn many_inbound_queries_do_not_block_others() {
    let mut test = TestNode::new(Config::default());
    // One node and one small network have their own limits.
    assert!(test.query_from(10, 1, [81, 1, 1, 1]));
    assert!(!test.query_from(11, 1, [82, 1, 1, 1]), "one for each node");
    assert!(test.query_from(12, 2, [81, 1, 1, 2]));
    assert!(!test.query_from(13, 3, [81, 1, 1, 3]), "two for each subnet");
    for n in 0..INBOUND_QUERIES as u8 - 2 {
        assert!(test.query_from(20 + u64::from(n), 10 + n, [90 + n, 1, 1, 1]));
    }
    assert!(!test.query_from(30, 30, [120, 1, 1, 1]), "no query is answered yet");
    // A connection with an answered query is closed first.
    test.send_query(12);
    test.send_query(25);
    assert!(test.query_from(31, 31, [121, 1, 1, 1]));
    assert!(test.was_closed(12) && !test.was_closed(25), "the oldest answered query");
    let goodbye = Message::Goodbye { reason: GoodbyeReason::Idle };
    assert!(test.take_sent(12).iter().any(|message| **message == goodbye));
    assert!(
        test.query_from(32, 15, [122, 1, 1, 1]) && test.was_closed(25),
        "a node replaces its own query connection"
    );
    test.send_query(20);
    assert!(
        test.query_from(33, 33, [81, 1, 1, 3]) && test.was_closed(20),
        "its subnet has room again"
    );
    // A connection that has sent no query in time makes room too.
    test.wait(SECOND * 3);
    assert!(test.query_from(34, 34, [123, 1, 1, 1]));
    assert!(test.was_closed(10));
    assert_eq!(test.node.exceeded_limit(), None);
}

/// Over a slow connection both take most of their time.
#[test]
fn answer_time_of_a_query_starts_after_the_handshake() {
    let mut test = TestNode::new(lookups_only());
    test.answer_with_dialed_nodes(&[2, 3]);
    for (connection, n) in [(22, 2), (33, 3)] {
        test.query_connected(connection, n);
    }
    test.wait(2 * SECOND);
    for (connection, n) in [(22, 2), (33, 3)] {
        test.acknowledge_query(connection, n);
    }
    let [nonce] = test.take_queries(22)[..] else { panic!("the node is queried") };
    test.wait(2 * SECOND);
    assert!(!test.was_closed(22));
    let answered = test.node.cx.metrics.get(Metric::LookupAnswers);
    test.answer(22, nonce, Vec::new());
    assert_eq!(test.node.cx.metrics.get(Metric::LookupAnswers), answered + 1);
    // A node that does not answer at all is given up.
    assert!(!test.was_closed(33));
    test.wait(SECOND);
    assert!(test.was_closed(33));
}

#[test]
fn banned_address_is_not_queried() {
    let mut test = TestNode::new(lookups_only());
    test.complete_handshake_with(1, RELAY_AND_DHT);
    test.handle(Input::Command(Command::BanAddress { address: at(2).ip(), time: None }));
    test.look_up_unknown_node();
    let [nonce] = test.take_queries(1)[..] else { panic!("one query to the only peer") };
    let records = [2, 3].map(|n| test.record(n, [127, 0, 0, n])).to_vec();
    test.answer(1, nonce, records);
    assert_eq!(test.dialed, [at(3)]);
}

/// It could not be dialed during the query.
#[test]
fn failed_query_connection_frees_the_address() {
    let mut test = TestNode::new(Config { max_outbound: 1, ..lookups_only() });
    test.answer_with_dialed_nodes(&[2]);
    test.handle(Input::DialFailed { address: at(2), error: DialError::TimedOut });
    test.wait(Timing::LAB.redial.0);
    assert_eq!(test.dialed, [at(2)]);
}

/// Other connections with the same node do not prevent the query.
#[test]
fn peer_is_queried_over_its_permanent_connection() {
    let mut test = TestNode::new(lookups_only());
    // The inbound query connection comes first.
    assert!(test.query_from(1, 2, [127, 0, 0, 2]));
    test.complete_handshake_with(2, RELAY_AND_DHT);
    test.look_up_unknown_node();
    assert_eq!((test.take_queries(1).len(), test.take_queries(2).len()), (0, 1));
}

#[test]
fn query_waits_for_a_pending_connection() {
    // A dial for a peer: the query follows when the handshake completes, or over a query connection
    // if the dial fails.
    for succeeds in [true, false] {
        let mut test =
            TestNode::new(Config { max_outbound: 1, bootstrap: vec![at(2)], ..lookups_only() });
        assert_eq!(std::mem::take(&mut test.dialed), [at(2)]);
        test.answer_with_nodes(&[2]);
        assert_eq!(test.dialed, [], "a dial is pending");
        if succeeds {
            test.query_connected(22, 2);
            assert_eq!(test.node.cx.metrics.get(Metric::LookupQueries), 1);
            test.acknowledge_query(22, 2);
            assert_eq!(test.take_queries(22).len(), 1);
        } else {
            test.handle(Input::DialFailed { address: at(2), error: DialError::TimedOut });
            assert_eq!(test.dialed, [at(2)]);
            test.query_connected(22, 2);
            assert!(!test.events.iter().any(
                |event| matches!(event, Event::Connected { address, .. } if *address == at(2))
            ));
        }
    }
    // A query connection of another lookup: this lookup opens another one.
    let mut test = TestNode::new(lookups_only());
    test.answer_with_dialed_nodes(&[2]);
    test.handle(Input::Command(Command::LookUp(peer_keys(51).node_id())));
    let [nonce] = test.take_queries(1)[..] else {
        panic!("the peer is queried for this lookup too")
    };
    test.answer(1, nonce, vec![test.record(2, [127, 0, 0, 2])]);
    assert_eq!(test.dialed, []);
    test.query_connected(22, 2);
    test.acknowledge_query(22, 2);
    let [nonce] = test.take_queries(22)[..] else { panic!("the node is queried") };
    test.answer(22, nonce, Vec::new());
    assert_eq!(test.dialed, [at(2)]);
}

/// The connection with the other node stays, and the lookup does not wait for it.
#[test]
fn lookup_ends_although_another_node_uses_the_address() {
    let mut test =
        TestNode::new(Config { max_outbound: 1, bootstrap: vec![at(2)], ..lookups_only() });
    let (connection, peer) = (connection(22), peer_keys(3).node_id());
    test.handle(Input::Connected {
        connection,
        address: at(2),
        direction: Direction::Outbound,
        peer,
    });
    test.acknowledge_query(22, 3);
    test.dialed.clear();
    test.answer_with_nodes(&[2]);
    let [nonce] = test.take_queries(22)[..] else { panic!("the other peer is queried too") };
    test.answer(22, nonce, Vec::new());
    assert_eq!((test.dialed.len(), test.node.looked_up().map(|looked| looked.asked)), (0, Some(2)));
}

/// Neither do feelers.
#[test]
fn inbound_queries_do_not_count_as_peers() {
    let mut test = TestNode::new(Config::default());
    (2..=5).for_each(|n| assert!(test.query_from(20 + u64::from(n), n, [127, 0, 0, n])));
    test.complete_handshake(1);
    let one_network = (1..=40).map(|n| {
        PeerAddress::new(SocketAddr::from(([81, 2, n, 1], 8_080)), peer_keys(50).node_id(), 0)
    });
    test.receive(1, Message::Peers { answer: true, addresses: one_network.collect() });
    assert_eq!(test.dialed.len(), 2, "three peers are wanted, one is there");
}

#[test]
fn answer_is_ignored_after_an_invalid_record() {
    let mut test = TestNode::new(lookups_only());
    test.complete_handshake_with(1, RELAY_AND_DHT);
    test.look_up_unknown_node();
    let [nonce] = test.take_queries(1)[..] else { panic!("one query to the only peer") };
    let [own, true_one, mut forged] = [1, 2, 3].map(|n| test.record(n, [127, 0, 0, n]));
    forged.port += 1;
    let known = test.node.discovery.book.len();
    let own = NodeRecord { port: own.port + 1, ..own };
    test.receive(1, Message::Nodes { nonce, own: Some(own), records: vec![true_one, forged] });
    assert_eq!(
        (test.reputation(1), test.node.discovery.book.len()),
        (-1_000, known),
        "one penalty, and no address is learned"
    );
}
