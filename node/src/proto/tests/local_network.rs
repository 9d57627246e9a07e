//! Two nodes behind one router, and where private addresses travel.

use super::traversal::{OWN, public};
use super::*;
use crate::wire::{PeerAddress, mapped};

const ALL: Capabilities = Capabilities(
    Capabilities::RELAY.0
        | Capabilities::DHT.0
        | Capabilities::ADDRESS_CHECKS.0
        | Capabilities::LOCAL_ADDRESSES.0,
);

fn home(n: u8) -> SocketAddr {
    SocketAddr::from(([192, 168, 1, n], 8_080))
}

fn local_address(node: u8, address: SocketAddr) -> Message {
    Message::LocalAddress {
        node: peer_keys(node).node_id(),
        ip: mapped(address.ip()),
        port: address.port(),
    }
}

fn config() -> Config {
    Config {
        port: OWN.1,
        traversal: NatTraversal::Checks,
        address_scope: AddressScope::Routable,
        ..Config::default()
    }
}

/// A node at `home(2)` that has dialed peer 1.
fn at_home(config: Config) -> TestNode {
    let mut test = TestNode::new(config);
    test.dial_from(1, public(1, 8_080), Some(home(2).ip()), ALL);
    test
}

impl TestNode {
    fn accept_from(&mut self, n: u8, address: SocketAddr, capabilities: Capabilities) {
        let peer = peer_keys(n).node_id();
        self.handle(Input::Connected {
            connection: connection(n.into()),
            address,
            direction: Direction::Inbound,
            peer,
        });
        let hello = Hello { capabilities, port: address.port(), ..self.hello(n, 0, 0) };
        self.receive(n.into(), Message::Handshake { hello });
    }

    /// Removes what was sent to a peer, and returns the messages of local introductions.
    fn take_local(&mut self, n: u64) -> Vec<Message> {
        let is_local = |message: &&Message| {
            matches!(message, Message::GetLocalAddress { .. } | Message::LocalAddress { .. })
        };
        self.take_sent(n).iter().map(|message| &**message).filter(is_local).cloned().collect()
    }
}

#[test]
fn common_peer_passes_one_address_each_way_between_nodes_at_one_address() {
    let mut test = TestNode::new(config());
    test.accept_from(1, public(1, 7_001), ALL);
    test.accept_from(2, public(2, 7_002), ALL);
    test.accept_from(3, public(1, 7_003), Capabilities::RELAY);
    test.accept_from(4, public(1, 7_004), ALL);
    assert_eq!(test.take_local(1), [Message::GetLocalAddress { node: peer_keys(4).node_id() }]);
    for (from, to) in [(1, 2), (2, 1), (1, 3), (1, 4), (1, 4), (4, 1)] {
        test.receive(from.into(), local_address(to, home(from)));
    }
    let received = [1, 2, 3, 4].map(|n| test.take_local(n));
    assert_eq!(
        received,
        [vec![local_address(4, home(4))], vec![], vec![], vec![local_address(1, home(1))]]
    );
}

#[test]
fn local_address_is_told_only_to_a_dialed_peer_beyond_a_router() {
    let answer = |mut test: TestNode| {
        test.receive(1, Message::GetLocalAddress { node: peer_keys(5).node_id() });
        test.take_local(1)
    };
    assert_eq!(answer(at_home(config())), [local_address(5, home(2))]);
    let on_loopback = Config { listen: Some([127, 0, 0, 1].into()), ..config() };
    assert_eq!(answer(at_home(on_loopback)), [local_address(5, ([0; 4], 0).into())]);
    assert_eq!(answer(at_home(Config { discovery: DiscoveryConfig::FIXED, ..config() })), []);

    let mut without_router = TestNode::new(config());
    without_router.dial_from(1, public(1, 8_080), Some(OWN.0.into()), ALL);
    assert_eq!(answer(without_router), []);
    let mut dialed = TestNode::new(config());
    dialed.accept_from(1, public(1, 7_000), ALL);
    assert_eq!(answer(dialed), []);
}

#[test]
fn local_dial_expects_the_node_and_else_offers_the_other_direction() {
    let mut test = at_home(config());
    for (number, found) in [(10, 6), (11, 5)] {
        test.receive(1, local_address(5, home(3)));
        assert_eq!(std::mem::take(&mut test.dialed), [home(3)]);
        let peer = peer_keys(found).node_id();
        test.handle(Input::Connected {
            connection: connection(number),
            address: home(3),
            direction: Direction::Outbound,
            peer,
        });
    }
    assert_eq!(
        test.closed,
        [(connection(10), CloseReason::Abrupt(DisconnectReason::UnexpectedNode))]
    );
    assert_eq!(test.take_local(1), [local_address(5, home(2))]);
}

#[test]
fn common_peer_that_lies_causes_only_a_few_local_dials() {
    let mut test = at_home(config());
    for address in [
        "127.0.0.1:22",
        "[::1]:22",
        "169.254.169.254:80",
        "[fe80::1]:80",
        "40.9.9.9:80",
        "192.168.1.3:0",
    ] {
        test.receive(1, local_address(5, address.parse().unwrap()));
    }
    assert_eq!(test.dialed, []);
    for n in 10..40 {
        test.receive(1, local_address(n, home(n)));
        if test.dialed.contains(&home(n)) {
            test.handle(Input::DialFailed { address: home(n), error: DialError::Refused });
        }
    }
    assert_eq!(test.dialed.len() as u64, limits::PUNCH_BUDGET_OF_PEER);

    let mut full = at_home(Config { max_outbound: 1, ..config() });
    full.receive(1, local_address(5, home(3)));
    assert_eq!(full.dialed, []);
}

#[test]
fn private_addresses_travel_only_over_private_connections() {
    let mut test = TestNode::new(Config { max_outbound: 0, ..Config::default() });
    test.accept_from(1, public(1, 8_080), ALL);
    test.accept_from(2, home(2), ALL);
    test.accept_from(3, SocketAddr::from(([192, 168, 1, 3], 9_000)), ALL);
    test.accept_from(4, ([127, 0, 0, 1], 8_080).into(), ALL);
    let addresses = vec![PeerAddress::new(home(9), peer_keys(9).node_id(), 0)];
    test.receive(1, Message::Peers { answer: true, addresses });
    assert!(
        test.node.addresses().all(|(address, ..)| address != home(9)),
        "it has come over the Internet"
    );

    test.wait_with_pongs(Timing::LAB.gossip.0 * 2, &[1, 2, 3, 4]);
    test.find(3, Some(test.record(3, [192, 168, 1, 3])));
    let mut sent_to = |n: u8| {
        test.receive(n.into(), Message::GetPeers);
        test.find(n, None);
        let ips = test.take_sent(n.into()).into_iter().flat_map(|message| match &*message {
            Message::Peers { addresses, .. } => {
                addresses.iter().map(|address| address.socket().ip().to_string()).collect()
            }
            Message::Nodes { records, .. } => {
                records.iter().map(|record| format!("record {}", record.socket().ip())).collect()
            }
            _ => Vec::new(),
        });
        ips.collect::<std::collections::BTreeSet<_>>().into_iter().collect::<Vec<_>>()
    };
    assert_eq!(sent_to(1), [""; 0]);
    assert_eq!(sent_to(2), ["192.168.1.3", "40.1.0.1", "record 192.168.1.3"]);
}
