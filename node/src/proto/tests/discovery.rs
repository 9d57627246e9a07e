//! Addresses: exchange, gossip, records and this node's own address.

use super::*;
use crate::proto::discovery::address_book::Source;
use crate::proto::limits::{
    FIND_NODE_BURST, GOSSIP_ADDRESSES, INBOUND_QUERIES, INBOUND_QUERY_TIMEOUT,
};
use crate::wire::{NodeRecord, PeerAddress, mapped};
use std::collections::BTreeSet;

pub(super) const QUERY: Capabilities = Capabilities(Capabilities::QUERY.0 | Capabilities::DHT.0);

impl TestNode {
    /// Completes the handshake with a peer of these capabilities that listens on port 9000.
    pub(super) fn complete_handshake_with(&mut self, n: u8, capabilities: Capabilities) {
        self.connect(n);
        let hello = Hello { capabilities, port: 9_000, ..self.hello(n, 0, 1) };
        self.receive(n.into(), Message::Handshake { hello });
    }

    /// Connects to a peer that observes this node at `seen`.
    fn dialed(&mut self, n: u8, seen: [u8; 4]) {
        let address = SocketAddr::from(([127, 0, 0, n], 9_000));
        let (connection, peer) = (connection(n.into()), peer_keys(n).node_id());
        self.handle(Input::Connected { connection, address, direction: Direction::Outbound, peer });
        let hello = self.hello(n, 0, 1);
        self.receive(
            n.into(),
            Message::HandshakeAck { hello, version: 1, seen: mapped(seen.into()) },
        );
    }

    pub(super) fn record(&self, n: u8, ip: [u8; 4]) -> NodeRecord {
        let address = SocketAddr::from((ip, 9_000));
        NodeRecord::sign(
            &peer_keys(n),
            self.spec.chain,
            &self.spec.genesis_id(),
            address,
            self.now.as_millis() / 1_000,
        )
    }

    pub(super) fn find(&mut self, n: u8, own: Option<NodeRecord>) {
        self.receive(n.into(), Message::FindNode { nonce: 7, target: peer_keys(n).node_id(), own });
    }

    /// The answers to lookups that were sent to a peer.
    pub(super) fn nodes_sent(&self, n: u8) -> Vec<Vec<NodeRecord>> {
        let to = connection(n.into());
        let nodes =
            self.sent.iter().filter(|(receiver, _)| *receiver == to).filter_map(|(_, message)| {
                match &**message {
                    Message::Nodes { records, .. } => Some(records.clone()),
                    _ => None,
                }
            });
        nodes.collect()
    }

    fn value(&self, n: u8) -> i32 {
        self.node.reputation(&peer_keys(n).node_id(), self.now)
    }
}

#[test]
fn inbound_query_is_answered_but_is_no_peer() {
    let mut test = TestNode::new(Config { max_inbound: 1, ..Config::default() });
    test.complete_handshake_with(1, QUERY);
    test.find(1, Some(test.record(1, [127, 0, 0, 1])));
    assert_eq!(test.nodes_sent(1), [vec![]], "the answer leaves out the peer itself");
    assert_eq!((test.node.ready_peers().len(), test.node.routing_table_len()), (0, 1));
    assert!(!test.events.iter().any(|event| matches!(event, Event::NewPeer { .. })));
    // The query connection takes no slot, and the next peer learns its node's address.
    test.complete_handshake_with(2, Capabilities::RELAY);
    test.find(2, None);
    assert_eq!(test.nodes_sent(2), [vec![test.record(1, [127, 0, 0, 1])]]);
    assert_eq!(test.node.ready_peers().len(), 1);
    test.wait(INBOUND_QUERY_TIMEOUT - SECOND);
    assert!(!test.was_closed(1), "it may send another query");
    test.wait(SECOND);
    assert!(test.was_closed(1), "its time is over");
    let goodbye = Message::Goodbye { reason: GoodbyeReason::Idle };
    assert!(test.take_sent(1).iter().any(|message| **message == goodbye), "with a goodbye");
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ClosedByPeer,
    });
    let queries = test
        .events
        .iter()
        .filter(|event| matches!(event, Event::Disconnected { query: true, .. }))
        .count();
    assert_eq!(queries, 1, "marked as a query, not as a lost peer");
}

/// A full node answers lookups without evicting a peer.
#[test]
fn inbound_query_evicts_no_peer() {
    let mut test = TestNode::new(Config { max_inbound: 4, ..Config::default() });
    (1..=4).for_each(|n| test.complete_handshake_with(n, Capabilities::RELAY));
    test.complete_handshake_with(5, QUERY);
    assert_eq!((test.node.ready_peers().len(), test.node.cx.metrics.get(Metric::Evicted)), (4, 0));
}

/// The query connection may have been opened before the other one, or its sender does not know
/// which node it reaches.
#[test]
fn query_connection_and_peer_connection_coexist() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake_with(1, Capabilities::RELAY);
    let address = SocketAddr::from(([127, 0, 0, 1], 50_000));
    let (second, peer) = (connection(50), peer_keys(1).node_id());
    test.handle(Input::Connected {
        connection: second,
        address,
        direction: Direction::Inbound,
        peer,
    });
    let hello = Hello { capabilities: QUERY, ..test.hello(1, 0, 1) };
    test.receive(50, Message::Handshake { hello });
    test.receive(50, Message::FindNode { nonce: 7, target: peer, own: None });
    assert!(
        test.take_sent(50).iter().any(|message| matches!(**message, Message::Nodes { .. })),
        "the query is answered"
    );
    assert_eq!((&test.closed[..], test.node.ready_peers().len()), (&[][..], 1));
}

#[test]
fn number_of_inbound_queries_is_limited() {
    let mut test = TestNode::new(Config::default());
    (1..=INBOUND_QUERIES as u8 + 1).for_each(|n| test.complete_handshake_with(n, QUERY));
    let turned_away: Vec<_> = test.closed.iter().map(|(id, _)| id.0).collect();
    assert_eq!(turned_away, [INBOUND_QUERIES as u64 + 1]);
}

#[test]
fn record_with_invalid_signature_is_ignored_and_penalized() {
    let mut test = TestNode::new(Config::default());
    (1..=4).for_each(|n| test.complete_handshake_with(n, Capabilities::RELAY));
    let mut forged = test.record(1, [127, 0, 0, 1]);
    forged.port += 1;
    test.find(1, Some(forged));
    test.find(2, Some(test.record(1, [127, 0, 0, 2])));
    assert_eq!(
        (test.value(1), test.value(2)),
        (-1_000, -1_000),
        "a forged record, and the record of another node"
    );
    // A valid record with another address, or one too old or too new, is no misbehavior.
    test.find(3, Some(test.record(3, [127, 9, 9, 9])));
    let clock = test.now.as_millis() / 1_000;
    for (n, sequence) in [(3, clock - 100_000), (4, clock + 1_000)] {
        let address = SocketAddr::from(([127, 0, 0, n], 9_000));
        let record = NodeRecord::sign(
            &peer_keys(n),
            test.spec.chain,
            &test.spec.genesis_id(),
            address,
            sequence,
        );
        test.find(n, Some(record));
    }
    assert_eq!((test.value(3), test.value(4)), (0, 0));
    assert_eq!(test.node.routing_table_len(), 0);
    // A record for another chain is invalid.
    let elsewhere = NodeRecord::sign(
        &peer_keys(4),
        crate::chain::ChainId(99),
        &test.spec.genesis_id(),
        "127.0.0.4:9000".parse().unwrap(),
        clock,
    );
    test.find(4, Some(elsewhere));
    assert_eq!((test.value(4), test.node.routing_table_len()), (-1_000, 0));
}

#[test]
fn excess_queries_and_unrequested_answers_are_ignored() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake_with(1, Capabilities::RELAY);
    (0..FIND_NODE_BURST * 3).for_each(|_| test.find(1, None));
    assert_eq!(test.nodes_sent(1).len(), FIND_NODE_BURST as usize);
    let answer = Message::Nodes {
        nonce: 1,
        own: Some(test.record(1, [127, 0, 0, 1])),
        records: vec![test.record(2, [127, 0, 0, 2])],
    };
    test.receive(1, answer);
    assert_eq!((test.value(1), test.node.routing_table_len()), (0, 0));
    let mut deaf = TestNode::new(Config { discovery: DiscoveryConfig::FIXED, ..Config::default() });
    deaf.complete_handshake_with(1, Capabilities::RELAY);
    deaf.find(1, None);
    assert_eq!(deaf.nodes_sent(1).len(), 0, "Kademlia is off");
}

#[test]
fn public_node_ignores_private_addresses_and_counts_networks_once() {
    let config = Config { port: 8_080, address_scope: AddressScope::Routable, ..Config::default() };
    let mut public = TestNode::new(config);
    (1..=4).for_each(|n| public.dialed(n, [1, 2, 3, 4]));
    assert_eq!(public.node.own_address(), None);
    public.handle(Input::Mapped { address: "192.168.1.1:1000".parse().unwrap() });
    assert_eq!(public.node.own_address(), None);
}

#[test]
fn lost_port_mapping_is_no_longer_announced() {
    let agreed: SocketAddr = "1.2.3.4:8080".parse().unwrap();
    let mapped: SocketAddr = "9.9.9.9:1000".parse().unwrap();
    let announced = |test: &mut TestNode| {
        (test.node.own_address(), test.own_record().map(|record| record.socket()))
    };
    let mut test = TestNode::new(Config { port: 8_080, ..Config::default() });
    test.handle(Input::Unmapped);
    assert_eq!(announced(&mut test), (None, None), "there is no mapping");
    test.handle(Input::Mapped { address: mapped });
    assert_eq!(
        (
            announced(&mut test),
            test.node.discovery.port(&test.node.cx, crate::proto::scope::AddressReach::Internet)
        ),
        ((Some(mapped), Some(mapped)), 1_000)
    );
    let first = test.own_record().unwrap();
    test.handle(Input::Unmapped);
    assert_eq!(
        (
            announced(&mut test),
            test.node.discovery.port(&test.node.cx, crate::proto::scope::AddressReach::Internet)
        ),
        ((None, None), 8_080)
    );
    // The observed address counts again.
    test.handle(Input::Mapped { address: mapped });
    (1..=2).for_each(|n| test.dialed(n, [1, 2, 3, 4]));
    assert_eq!(announced(&mut test), (Some(mapped), Some(mapped)));
    test.handle(Input::Unmapped);
    assert_eq!(announced(&mut test), (Some(agreed), Some(agreed)));
    assert!(
        test.own_record().unwrap().sequence > first.sequence,
        "the new record replaces the old one"
    );
    // Another node at this address is no longer mistaken for this one.
    let there = PeerAddress::new(mapped, peer_keys(9).node_id(), 0);
    test.receive(1, Message::Peers { answer: true, addresses: vec![there] });
    assert!(test.node.discovery.book.known_at(&mapped).is_some());
    let unmapped = test
        .events
        .iter()
        .filter(|event| matches!(event, Event::Unmapped { address } if *address == mapped));
    assert_eq!(unmapped.count(), 2);
    // A configured address comes second. A gateway that reports a useless address maps nothing.
    let config = Config {
        address: Some(agreed),
        port: 8_080,
        address_scope: AddressScope::Routable,
        ..Config::default()
    };
    let mut test = TestNode::new(config);
    test.handle(Input::Mapped { address: mapped });
    test.handle(Input::Mapped { address: "192.168.1.1:1000".parse().unwrap() });
    assert_eq!(announced(&mut test), (Some(agreed), Some(agreed)));
}

#[test]
fn new_peer_is_announced_to_two_others_once() {
    // No peer here answers pings.
    let timing = Timing { pong: SECOND * 1_000, ..Timing::LAB };
    let mut test = TestNode::new(Config { timing, ..Config::default() });
    (1..=6).for_each(|n| test.complete_handshake_with(n, Capabilities::RELAY));
    // The new peers are announced to each other first.
    test.wait(SECOND * 6);
    test.sent.clear();
    test.complete_handshake_with(7, Capabilities::RELAY);
    test.wait(SECOND * 6);
    let new_peer = SocketAddr::from(([127, 0, 0, 7], 9_000));
    let answer = test.sent.iter().filter(|(_, message)| match &**message {
        Message::Peers { addresses, .. } => {
            addresses.iter().any(|entry| entry.socket() == new_peer)
        }
        _ => false,
    });
    assert_eq!(answer.map(|(to, _)| *to).filter(|to| *to != connection(7)).count(), 2);
    test.sent.clear();
    test.wait(SECOND * 20);
    assert!(
        !test.sent.iter().any(|(_, message)| matches!(&**message, Message::Peers { .. })),
        "it is announced once"
    );
}

/// Five hundred addresses, beginning with number `first`.
fn addresses_from(first: u16) -> Vec<PeerAddress> {
    let address = |n: u16| SocketAddr::from(([10, 0, (n >> 8) as u8, n as u8], 1));
    (first..first + 500).map(|n| PeerAddress::new(address(n), peer_keys(9).node_id(), 0)).collect()
}

#[test]
fn announced_addresses_are_rate_limited() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake_with(1, Capabilities::RELAY);
    let before = test.node.discovery.book.len();
    test.receive(1, Message::Peers { answer: false, addresses: addresses_from(0) });
    assert_eq!(test.node.discovery.book.len() - before, GOSSIP_ADDRESSES);
    test.receive(1, Message::Peers { answer: false, addresses: addresses_from(500) });
    assert_eq!((test.node.discovery.book.len() - before, test.value(1)), (GOSSIP_ADDRESSES, 0));
}

#[test]
fn announcement_is_not_mistaken_for_a_requested_answer() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake_with(1, Capabilities::RELAY);
    assert!(
        test.take_sent(1).iter().any(|message| **message == Message::GetPeers),
        "addresses are requested"
    );
    let before = test.node.discovery.book.len();
    test.receive(1, Message::Peers { answer: false, addresses: addresses_from(0) });
    assert_eq!(
        (
            test.node.discovery.book.len() - before,
            test.node.cx.metrics.get(Metric::ExchangeAnswers)
        ),
        (GOSSIP_ADDRESSES, 0)
    );
    // The answer itself is accepted in full. A second one was not requested and counts as gossip.
    test.receive(1, Message::Peers { answer: true, addresses: addresses_from(500) });
    assert_eq!(
        (
            test.node.discovery.book.len() - before,
            test.node.cx.metrics.get(Metric::ExchangeAnswers)
        ),
        (GOSSIP_ADDRESSES + 500, 1)
    );
    test.receive(1, Message::Peers { answer: true, addresses: addresses_from(1_000) });
    assert_eq!(
        (
            test.node.discovery.book.len() - before,
            test.node.cx.metrics.get(Metric::ExchangeAnswers)
        ),
        (GOSSIP_ADDRESSES + 500, 1)
    );
    assert_eq!(test.value(1), 0);
}

impl TestNode {
    /// Connects from an IP address, requests addresses and returns the answer.
    fn request_addresses_from(&mut self, n: u8, ip: &str) -> BTreeSet<SocketAddr> {
        let address = SocketAddr::new(ip.parse().unwrap(), 40_000);
        let peer = peer_keys(n).node_id();
        self.handle(Input::Connected {
            connection: connection(n.into()),
            address,
            direction: Direction::Inbound,
            peer,
        });
        let hello = self.hello(n, 0, 1);
        self.receive(n.into(), Message::Handshake { hello });
        self.receive(n.into(), Message::GetPeers);
        let answer = self.take_sent(n.into()).iter().find_map(|message| match &**message {
            Message::Peers { answer: true, addresses } => {
                Some(addresses.iter().map(PeerAddress::socket).collect())
            }
            _ => None,
        });
        self.handle(Input::Disconnected {
            connection: connection(n.into()),
            reason: DisconnectReason::ClosedByPeer,
        });
        answer.unwrap()
    }

    /// Adds `count` addresses to the address book, beginning with number `first`.
    fn add_known_addresses(&mut self, first: u16, count: u16) {
        for n in first..first + count {
            let address = SocketAddr::from(([11 + (n >> 8) as u8, n as u8, 0, 1], 1));
            let node = Some(peer_keys(50).node_id());
            assert!(self.node.discovery.book.learn(
                &Source::Bootstrap,
                address,
                node,
                self.now,
                self.now
            ));
        }
    }
}

#[test]
fn repeated_requests_get_the_same_addresses() {
    let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..Config::default() });
    test.add_known_addresses(0, 900);
    let answer = test.request_addresses_from(1, "1.2.3.4");
    assert_eq!(answer.len(), 207);
    // For a day, all node ids and all addresses in this kind of network get the same answer.
    for n in 2..=23 {
        test.now = test.now + SECOND * 3_600;
        test.add_known_addresses(900 + u16::from(n), 1);
        assert!(
            test.request_addresses_from(n, &format!("{}.2.3.4", 60 + n)) == answer,
            "after {} hours",
            n - 1
        );
    }
    // Other kinds of networks get other answers, so that two addresses of this node cannot be
    // linked.
    let elsewhere = test.request_addresses_from(30, "2a00::1");
    assert_eq!(
        (elsewhere.len(), test.request_addresses_from(31, "2a01::1") == elsewhere),
        (212, true)
    );
    assert!(elsewhere.intersection(&answer).count() < 100);
    assert!(test.request_addresses_from(32, "192.168.1.1") != answer);
    test.now = test.now + SECOND * 5 * 3_600;
    let later = test.request_addresses_from(24, "1.2.3.4");
    assert!(later.intersection(&answer).count() < 100, "the answer changes every day");
    assert_eq!(test.node.exceeded_limit(), None);
}

#[test]
fn cached_answer_is_replaced_when_the_address_book_doubles() {
    let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..Config::default() });
    assert_eq!(test.request_addresses_from(1, "1.2.3.4").len(), 0);
    test.add_known_addresses(0, 40);
    let answer = test.request_addresses_from(2, "1.2.3.4");
    assert_eq!(answer.len(), 20);
    test.add_known_addresses(40, 39);
    assert_eq!(test.request_addresses_from(3, "1.2.3.4"), answer);
    test.add_known_addresses(79, 1);
    assert_ne!(test.request_addresses_from(4, "1.2.3.4"), answer, "the address book has doubled");
}

#[test]
fn removed_address_disappears_from_answers() {
    let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..Config::default() });
    test.add_known_addresses(0, 40);
    let mut answer = test.request_addresses_from(1, "1.2.3.4");
    let gone = *answer.iter().next().unwrap();
    test.node.discovery.book.add_own(&gone);
    answer.remove(&gone);
    assert_eq!(test.request_addresses_from(2, "1.2.3.4"), answer);
}
