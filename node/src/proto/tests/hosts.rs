//! Peers with host names.

use super::*;
use std::assert_matches;
use std::net::IpAddr;

const NAME: &str = "peer.test";

fn with_host(node: Option<NodeId>) -> TestNode {
    let hosts = vec![HostPeer { host: NAME.to_owned(), port: 9_000, node }];
    TestNode::new(Config { hosts, discovery: DiscoveryConfig::FIXED, ..Config::default() })
}

impl TestNode {
    fn resolve(&mut self, addresses: &[&str]) {
        let addresses: Vec<IpAddr> =
            addresses.iter().map(|address| address.parse().unwrap()).collect();
        self.handle(Input::Resolved { name: NAME.to_owned(), addresses: Ok(addresses) });
    }

    fn fail_lookup(&mut self) {
        self.handle(Input::Resolved {
            name: NAME.to_owned(),
            addresses: Err("no such name".to_owned()),
        });
    }

    /// Answers each lookup with the address of a connected peer, until there are no more. Returns
    /// their number.
    fn confirm(&mut self, address: &str, n: u8) -> usize {
        let mut lookups = 0;
        for _ in 0..3 * limits::HOST_CONFIRMATION.as_secs() {
            self.wait_with_pongs(SECOND, &[n.into()]);
            if !std::mem::take(&mut self.resolved).is_empty() {
                self.resolve(&[address]);
                lookups += 1;
            }
        }
        lookups
    }

    fn take_dialed(&mut self) -> Vec<String> {
        std::mem::take(&mut self.dialed).iter().map(ToString::to_string).collect()
    }

    fn answer_dial(&mut self, n: u8, address: &str) {
        let (address, peer) = (address.parse().unwrap(), peer_keys(n).node_id());
        self.handle(Input::Connected {
            connection: connection(n.into()),
            address,
            direction: Direction::Outbound,
            peer,
        });
        if !self.was_closed(n.into()) {
            let hello = self.hello(n, 0, 1);
            self.receive(n.into(), Message::HandshakeAck { hello, version: 1, seen: [0; 16] });
        }
    }
}

#[test]
fn all_addresses_are_dialed_until_one_ip_version_answers() {
    let mut test = with_host(None);
    test.resolve(&["::1", "10.0.0.1", "10.0.0.2"]);
    assert_eq!(test.take_dialed(), ["10.0.0.1:9000", "10.0.0.2:9000"]);
    test.wait(limits::HOST_FAMILY_DELAY);
    assert_eq!(test.take_dialed(), ["[::1]:9000"]);
    test.handle(Input::DialFailed {
        address: "[::1]:9000".parse().unwrap(),
        error: DialError::Refused,
    });
    test.answer_dial(1, "10.0.0.1:9000");
    test.handle(Input::DialFailed {
        address: "10.0.0.2:9000".parse().unwrap(),
        error: DialError::Refused,
    });
    test.wait(SECOND / 2);
    let dialed = test.take_dialed();
    assert!(
        !dialed.is_empty() && dialed.iter().all(|address| address == "10.0.0.2:9000"),
        "{dialed:?}"
    );
}

/// The pod behind the name was replaced.
#[test]
fn name_is_resolved_again_when_its_peer_is_lost() {
    let mut test = with_host(None);
    assert_eq!(std::mem::take(&mut test.resolved), [NAME]);
    test.resolve(&["10.0.0.1"]);
    test.answer_dial(1, "10.0.0.1:9000");
    assert!(test.confirm("10.0.0.1", 1) <= 10);
    test.wait_with_pongs(600 * SECOND, &[1]);
    assert_eq!(test.resolved, [""; 0], "the peer is connected");
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ClosedByPeer,
    });
    test.wait(2 * SECOND);
    assert_eq!(std::mem::take(&mut test.resolved), [NAME]);
    test.take_dialed();
    test.resolve(&["10.0.0.7"]);
    assert_eq!(test.take_dialed(), ["10.0.0.7:9000"]);
    test.answer_dial(2, "10.0.0.7:9000");
    assert_eq!(test.node.ready_peers(), [peer_keys(2).node_id()]);
}

#[test]
fn only_the_given_node_is_accepted_at_each_address() {
    let mut test = with_host(Some(peer_keys(2).node_id()));
    test.resolve(&["10.0.0.1"]);
    test.answer_dial(1, "10.0.0.1:9000");
    assert!(test.was_closed(1));
    test.wait(2 * SECOND);
    test.resolve(&["10.0.0.2"]);
    test.answer_dial(2, "10.0.0.2:9000");
    assert_eq!(test.node.ready_peers(), [peer_keys(2).node_id()]);
}

/// It may be connected from its own side too.
#[test]
fn node_that_is_refused_at_an_address_does_not_count_as_given() {
    let mut test = with_host(Some(peer_keys(2).node_id()));
    test.complete_handshake(1);
    test.resolve(&["10.0.0.1"]);
    let (address, peer) = ("10.0.0.1:9000".parse().unwrap(), peer_keys(1).node_id());
    test.handle(Input::Connected {
        connection: connection(50),
        address,
        direction: Direction::Outbound,
        peer,
    });
    assert!(test.was_closed(50));
    assert!(test.node.peers.ready().all(|(_, peer)| peer.given.is_none()));
}

#[test]
fn unknown_name_is_a_problem_until_it_resolves() {
    let mut test = with_host(None);
    test.fail_lookup();
    test.wait(2 * SECOND);
    test.fail_lookup();
    let warnings = test.events.iter().filter(
        |event| matches!(event, Event::Warning { text } if text.contains("peer.test:9000")),
    );
    assert_eq!(warnings.count(), 1);
    assert!(test.node.cx.failures[Failure::NAMES].contains("no such name"));
    test.wait(600 * SECOND);
    assert!(
        (1..400).contains(&test.resolved.len()),
        "{} lookups in ten minutes",
        test.resolved.len()
    );
    test.resolve(&["10.0.0.1"]);
    assert!(!test.node.cx.failures.contains_key(Failure::NAMES));
}

#[test]
fn name_that_has_worked_means_that_its_peer_is_away() {
    let mut test = with_host(None);
    test.resolve(&["10.0.0.1"]);
    test.answer_dial(1, "10.0.0.1:9000");
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ClosedByPeer,
    });
    test.take_dialed();
    test.wait(2 * SECOND);
    test.fail_lookup();

    assert!(!test.node.cx.failures.contains_key(Failure::NAMES));
    assert!(!test.events.iter().any(|event| matches!(event, Event::Warning { .. })));
    assert_eq!(test.take_dialed(), ["10.0.0.1:9000"], "only the name server may be down");
}

#[test]
fn node_that_takes_over_the_address_of_a_vanished_name_is_dropped() {
    let hosts = vec![HostPeer { host: NAME.to_owned(), port: 9_000, node: None }];
    let mut test = TestNode::new(Config {
        hosts,
        discovery: DiscoveryConfig::FIXED,
        dials_only_given: true,
        ..Config::default()
    });
    test.resolve(&["10.0.0.1"]);
    test.answer_dial(1, "10.0.0.1:9000");
    test.confirm("10.0.0.1", 1);
    test.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ClosedByPeer,
    });

    test.wait(2 * SECOND);
    test.answer_dial(2, "10.0.0.1:9000");
    test.fail_lookup();
    assert_eq!(test.node.ready_peers(), []);
}

/// Connects to whoever is dialed, while the name gives node 1, node 2 and so on in turn. Returns
/// the number of lookups.
fn rotate_for_ten_minutes(test: &mut TestNode, nodes: u8) -> usize {
    let mut turns = (1..=nodes).cycle();
    let mut connected = Vec::new();
    let mut lookups = 0;
    for _ in 0..600 {
        if !std::mem::take(&mut test.resolved).is_empty() {
            let node = turns.next().unwrap();
            test.resolve(&[&format!("10.0.0.{node}")]);
            lookups += 1;

            for address in test.take_dialed() {
                assert!(!connected.contains(&node.into()), "{address} is dialed again");
                test.answer_dial(node, &address);
                connected.push(node.into());
            }
        }
        test.wait_with_pongs(SECOND, &connected);
    }
    lookups
}

#[test]
fn name_that_rotates_among_healthy_nodes_costs_no_connection() {
    for nodes in [2, 5] {
        let hosts = vec![HostPeer { host: NAME.to_owned(), port: 9_000, node: None }];
        let mut test = TestNode::new(Config {
            hosts,
            discovery: DiscoveryConfig::FIXED,
            dials_only_given: true,
            ..Config::default()
        });

        let lookups = rotate_for_ten_minutes(&mut test, nodes);
        assert_eq!(test.node.ready_peers().len(), usize::from(nodes));
        assert!(lookups < 20, "{lookups} lookups with {nodes} nodes");
    }
}

#[test]
fn dead_peer_is_dialed_less_and_less_often() {
    let address = "10.0.0.1:9000".parse().unwrap();
    let mut test = TestNode::new(Config {
        bootstrap: vec![address],
        discovery: DiscoveryConfig::FIXED,
        ..Config::default()
    });
    let mut dials = Vec::new();
    for _ in 0..24 {
        for _ in 0..3_600 {
            for address in std::mem::take(&mut test.dialed) {
                dials.push(test.now);
                test.handle(Input::DialFailed { address, error: DialError::Refused });
            }
            test.wait(SECOND);
        }
    }
    let start = dials[0];
    assert!(
        dials.iter().filter(|time| time.since(start) < 60 * SECOND).count() >= 12,
        "often at first"
    );
    assert!(dials.len() < 700, "{} dials in a day", dials.len());
}

#[test]
fn dead_peer_with_a_name_is_dialed_less_and_less_often() {
    let mut test = with_host(None);
    let mut dials = 0;
    for _ in 0..24 * 3_600 {
        if !std::mem::take(&mut test.resolved).is_empty() {
            test.resolve(&["10.0.0.1"]);
        }
        for address in std::mem::take(&mut test.dialed) {
            dials += 1;
            test.handle(Input::DialFailed { address, error: DialError::Refused });
        }
        test.wait(SECOND);
    }
    assert!((12..700).contains(&dials), "{dials} dials in a day");
}

#[test]
fn peer_with_a_name_can_be_added_later() {
    let mut test = TestNode::new(Config { discovery: DiscoveryConfig::FIXED, ..Config::default() });
    test.handle(Input::Command(Command::ConnectHost(HostPeer {
        host: NAME.to_owned(),
        port: 9_000,
        node: None,
    })));
    assert_eq!(std::mem::take(&mut test.resolved), [NAME]);
    test.resolve(&["::1", "10.0.0.1"]);
    test.wait(limits::HOST_FAMILY_DELAY);
    assert_eq!(test.take_dialed(), ["10.0.0.1:9000", "[::1]:9000"]);
}

#[test]
fn later_node_id_corrects_that_of_a_name() {
    let mut test = with_host(Some(peer_keys(2).node_id()));
    test.resolve(&["10.0.0.1"]);
    let corrected =
        HostPeer { host: NAME.to_owned(), port: 9_000, node: Some(peer_keys(1).node_id()) };
    test.handle(Input::Command(Command::ConnectHost(corrected)));
    test.wait(2 * SECOND);
    test.resolve(&["10.0.0.1", "10.0.0.2"]);
    test.answer_dial(2, "10.0.0.2:9000");
    test.answer_dial(1, "10.0.0.1:9000");
    assert_eq!(test.node.ready_peers(), [peer_keys(1).node_id()]);
}

#[test]
fn forgotten_address_is_neither_dialed_nor_saved() {
    let address: SocketAddr = "10.0.0.1:9000".parse().unwrap();
    let mut test = TestNode::new(Config { bootstrap: vec![address], ..Config::default() });
    test.handle(Input::DialFailed { address, error: DialError::Refused });
    test.complete_handshake(1);
    test.handle(Input::Command(Command::Forget(address)));
    assert!(test.events.contains(&Event::AddressForgotten { address }));
    assert!(test.saved.last().is_some_and(|saved| saved.addresses.is_empty()));
    test.take_dialed();
    let addresses = vec![crate::wire::PeerAddress::new(address, peer_keys(2).node_id(), 0)];
    test.receive(1, Message::Peers { answer: true, addresses });
    test.wait_with_pongs(30 * SECOND, &[1]);
    assert_eq!(test.take_dialed(), [""; 0], "a peer does not bring it back");
    test.handle(Input::Command(Command::Connect(address)));
    assert_eq!(test.take_dialed(), ["10.0.0.1:9000"], "the user does");
}

#[test]
fn host_is_forgotten_by_its_name_or_by_an_address() {
    let by_name = Command::ForgetHost(HostPeer { host: NAME.to_owned(), port: 9_000, node: None });
    for command in [by_name, Command::Forget("10.0.0.2:9000".parse().unwrap())] {
        let mut test = with_host(Some(peer_keys(1).node_id()));
        test.resolve(&["10.0.0.1", "10.0.0.2"]);
        test.handle(Input::Command(command.clone()));
        test.resolved.clear();
        test.wait(60 * SECOND);
        assert_eq!(
            (
                test.node.address_book(test.now).len(),
                test.resolved.len(),
                test.node.cx.config.pinned.len()
            ),
            (0, 0, 0)
        );
        test.handle(Input::Command(command));
        let last = test.events.last();
        assert_matches!(last, Some(Event::Warning { text }) if text.starts_with("cannot forget"));
    }
}
