//! Checks of addresses and hole punching, with peers that lie.

use super::*;
use crate::wire::{Introduction, mapped};
use std::net::IpAddr;

pub(super) const OWN: ([u8; 4], u16) = ([30, 0, 0, 1], 8_080);
const ALL: Capabilities =
    Capabilities(Capabilities::RELAY.0 | Capabilities::ADDRESS_CHECKS.0 | Capabilities::PUNCHING.0);

pub(super) fn public(n: u8, port: u16) -> SocketAddr {
    SocketAddr::from(([40, n, 0, 1], port))
}

fn node() -> TestNode {
    TestNode::new(Config {
        port: OWN.1,
        traversal: NatTraversal::Punching,
        discovery: DiscoveryConfig::FIXED,
        ..Config::default()
    })
}

impl TestNode {
    fn dial_public(&mut self, n: u8) {
        self.dial_from(n, public(n, 8_080), None, ALL);
    }

    /// Dials a peer from the address `local` of this machine. The peer sees the node at [`OWN`].
    pub(super) fn dial_from(
        &mut self,
        n: u8,
        address: SocketAddr,
        local: Option<IpAddr>,
        capabilities: Capabilities,
    ) {
        let (connection, peer) = (connection(n.into()), peer_keys(n).node_id());
        self.handle(Input::Command(Command::Connect(address)));
        self.handle(Input::Connected { connection, address, direction: Direction::Outbound, peer });
        local.into_iter().for_each(|ip| self.handle(Input::LocalAddress { connection, ip }));
        let hello = Hello { capabilities, ..self.hello(n, 0, 0) };
        self.receive(
            n.into(),
            Message::HandshakeAck { hello, version: 1, seen: mapped(OWN.0.into()) },
        );
        self.dialed.clear();
    }

    fn accept_public(&mut self, n: u8, number: u64) {
        let (address, peer) = (public(n, 7_000), peer_keys(n).node_id());
        self.handle(Input::Connected {
            connection: connection(number),
            address,
            direction: Direction::Inbound,
            peer,
        });
    }

    fn accept_unchecked(&mut self, n: u8) {
        self.accept_public(n, n.into());
        let capabilities = Capabilities(ALL.0 | Capabilities::UNCHECKED_PORT.0);
        let hello = Hello { capabilities, port: 7_000, ..self.hello(n, 0, 0) };
        self.receive(n.into(), Message::Handshake { hello });
    }

    fn report_check(&mut self, from: u64, reachable: bool) {
        self.receive(
            from,
            Message::AddressChecked { ip: mapped(OWN.0.into()), port: OWN.1, reachable },
        );
    }

    fn introduce(&mut self, from: u64, node: u8, address: SocketAddr, initiator: bool) {
        let (node, ip, port) = (peer_keys(node).node_id(), mapped(address.ip()), address.port());
        self.receive(
            from,
            Message::Introduce {
                introduction: Introduction {
                    node,
                    ip,
                    port,
                    keeps_port: true,
                    initiator,
                    delay: 0,
                },
            },
        );
        self.wait(Duration::from_millis(1));
    }
}

#[test]
fn reported_success_needs_a_connection_and_outweighs_reported_failures() {
    let mut test = node();
    (1..=3).for_each(|n| test.dial_public(n));
    test.report_check(1, true);
    test.report_check(2, false);
    assert_eq!(
        test.node.reachability(),
        Reachability::Unknown,
        "one has not dialed, and one may still do so"
    );
    assert_eq!(test.own_record(), None);
    test.accept_public(3, 100);
    test.report_check(3, true);
    assert_eq!(test.node.reachability(), Reachability::Reachable { address: OWN.into() });
    assert!(test.own_record().is_some());
}

#[test]
fn node_behind_a_router_names_no_port() {
    let mut test = node();
    test.dial_public(1);
    test.report_check(1, false);
    assert!(test.node.reachability().is_behind_router());
    test.dial_public(2);
    assert!(
        test.take_sent(2)
            .iter()
            .any(|message| matches!(&**message, Message::Handshake { hello } if hello.port == 0))
    );
    assert_eq!(test.own_record(), None);
}

#[test]
fn check_dials_only_the_address_of_the_requester_and_not_often() {
    let mut test = node();
    test.accept_unchecked(1);
    (1..100).for_each(|port| test.receive(1, Message::CheckAddress { port }));
    assert_eq!(test.dialed, [public(1, 1), public(1, 2)]);
    assert_eq!(test.node.addresses().count(), 0, "no address is stored before it has answered");
}

#[test]
fn introduction_has_the_addresses_that_the_common_peer_sees() {
    let mut test = node();
    for n in [1, 2] {
        test.accept_unchecked(n);
        test.receive(n.into(), Message::CheckAddress { port: 9_999 });
        test.handle(Input::DialFailed { address: public(n, 9_999), error: DialError::TimedOut });
    }
    test.sent.clear();
    (0..10).for_each(|_| test.receive(1, Message::GetIntroduction { except: Vec::new() }));
    for (to, other) in [(1, 2), (2, 1)] {
        let sent = test.take_sent(to);
        let [message] = &sent[..] else { panic!("{sent:?}") };
        let Message::Introduce { introduction } = **message else { panic!("{message:?}") };
        assert_eq!(
            (introduction.socket(), introduction.initiator),
            (public(other, 7_000), to == 1)
        );
    }
}

#[test]
fn common_peers_that_lie_cause_only_a_few_dials() {
    let mut test = node();
    test.dial_public(1);
    test.introduce(1, 50, public(50, 25), false);
    assert_eq!(test.dialed, [], "the node does not know yet that it is behind a router");
    test.report_check(1, false);

    for address in [([127, 0, 0, 1], 22), ([192, 168, 1, 1], 80), ([40, 1, 1, 1], 0)] {
        test.introduce(1, 50, address.into(), false);
    }
    test.introduce(1, 50, public(50, 25), true);
    assert_eq!(
        test.dialed,
        [],
        "these addresses are not dialed, and nobody has asked to be an initiator"
    );

    let mut dials = Vec::new();
    for liar in 1..=6 {
        if liar > 1 {
            test.dial_public(liar);
        }
        (0..30).for_each(|victim| {
            test.introduce(
                liar.into(),
                10 + liar * 30 + victim,
                public(10 + liar * 30 + victim, 25),
                false,
            )
        });
        dials.push(std::mem::take(&mut test.dialed).len() as u64);
    }
    assert_eq!(
        (dials[0], dials.iter().sum()),
        (limits::PUNCH_BUDGET_OF_PEER, limits::PUNCH_BUDGET)
    );
}

#[test]
fn punched_connection_with_another_node_is_closed() {
    let mut test = node();
    test.dial_public(1);
    test.report_check(1, false);
    test.wait(3 * SECOND);
    test.introduce(1, 2, public(2, 8_080), true);
    assert_eq!(test.dialed, [public(2, 8_080)]);
    let (address, peer) = (public(2, 8_080), peer_keys(3).node_id());
    test.handle(Input::Connected {
        connection: connection(2),
        address,
        direction: Direction::Outbound,
        peer,
    });
    assert_eq!(
        test.closed,
        [(connection(2), CloseReason::Abrupt(DisconnectReason::UnexpectedNode))]
    );
}

#[test]
fn router_is_blamed_only_if_peers_see_another_address() {
    for (local, state) in [([192, 168, 1, 2], "behind-router"), (OWN.0, "blocked")] {
        let mut test = node();
        test.dial_from(1, public(1, 8_080), Some(local.into()), ALL);
        test.report_check(1, false);
        assert_eq!(test.node.reachability().name(), state);
    }
}

#[test]
fn node_is_told_that_it_listens_on_the_wrong_address_family() {
    for (listen, state, port) in [("0.0.0.0", "wrong-family", 0), ("::", "unknown", OWN.1)] {
        let listen = listen.parse().ok();
        let mut test = TestNode::new(Config {
            port: OWN.1,
            listen,
            traversal: NatTraversal::Checks,
            ..Config::default()
        });
        test.dial_from(1, "[2a00::1]:8080".parse().unwrap(), None, ALL);
        assert_eq!(test.node.reachability().name(), state);
        assert!(test.take_sent(1).iter().any(
            |message| matches!(&**message, Message::Handshake { hello } if hello.port == port)
        ));
    }
}

#[test]
fn failure_behind_one_router_is_not_blamed_on_its_ports() {
    let mut test = node();
    test.dial_public(1);
    test.receive(
        1,
        Message::AddressChecked { ip: mapped(OWN.0.into()), port: 61_000, reachable: false },
    );
    test.introduce(1, 2, OWN.into(), false);
    test.wait_with_pongs(7 * SECOND, &[1]);
    assert!(
        test.events.iter().any(|event| matches!(
            event,
            Event::PunchFailed { reason: PunchError::SameRouter, .. }
        ))
    );
}

#[test]
fn announced_port_is_named_only_outside_and_a_name_follows_its_address() {
    let announce = Some(("home.test".to_owned(), 9_000));
    let mut test = TestNode::new(Config {
        port: OWN.1,
        announce,
        traversal: NatTraversal::Checks,
        ..Config::default()
    });
    let resolve = |test: &mut TestNode, addresses| {
        test.handle(Input::Resolved { name: "home.test".to_owned(), addresses })
    };
    resolve(&mut test, Err("no such name".to_owned()));
    assert!(test.node.cx.failures[Failure::ANNOUNCE].contains("home.test: no such name"));
    for (n, address, port) in
        [(1, public(1, 8_080), 9_000), (2, ([192, 168, 1, 3], 8_080).into(), OWN.1)]
    {
        test.dial_from(n, address, None, ALL);
        assert!(
            test.sent.contains(&(connection(n.into()), Arc::new(Message::CheckAddress { port }))),
            "{address}"
        );
    }
    for ip in [OWN.0, [30, 0, 0, 2]] {
        test.resolved.clear();
        test.wait_with_pongs(Timing::LAB.check_interval(), &[1, 2]);
        assert!(!test.resolved.is_empty());
        resolve(&mut test, Ok(vec![ip.into()]));
        assert_eq!(test.node.own_address(), Some((ip, 9_000).into()));
    }
    assert!(test.node.cx.failures.is_empty());
    // No check finds an IP address other than that of the connection.
    test.wait_with_pongs(Timing::LAB.gossip.0 * 2, &[1, 2]);
    let is_own = |message: &Message| match message {
        Message::Peers { addresses, .. } => addresses[0].socket() == ([30, 0, 0, 2], 9_000).into(),
        _ => false,
    };
    assert!(test.take_sent(1).iter().any(|message| is_own(message)));
}
