//! The dialer.

use super::*;
use crate::proto::scope::group;
use crate::wire::PeerAddress;
use std::collections::BTreeSet;

fn public(a: u8, b: u8, n: u8) -> SocketAddr {
    SocketAddr::from(([a, b, 7, n], 8_080))
}

fn peer_address(address: SocketAddr, n: u8) -> PeerAddress {
    PeerAddress::new(address, peer_keys(n).node_id(), 0)
}

impl TestNode {
    /// A peer sends addresses, as the answer to the request that each new peer gets.
    fn receive_addresses(&mut self, from: u8, addresses: Vec<PeerAddress>) {
        self.complete_handshake(from);
        self.receive(from.into(), Message::Peers { answer: true, addresses });
    }

    /// Removes and returns the dials since the last call.
    fn dials(&mut self) -> Vec<SocketAddr> {
        std::mem::take(&mut self.dialed)
    }

    fn on_dialed(&mut self, connection: u64, address: SocketAddr, peer: NodeId) {
        self.handle(Input::Connected {
            connection: super::connection(connection),
            address,
            direction: Direction::Outbound,
            peer,
        });
    }

    /// Completes the handshake of a dialed connection.
    fn acknowledge(&mut self, connection: u64, n: u8) {
        let hello = self.hello(n, 0, 0);
        self.receive(connection, Message::HandshakeAck { hello, version: 1, seen: [0; 16] });
    }

    fn failures(&self) -> usize {
        self.events.iter().filter(|event| matches!(event, Event::DialFailed { .. })).count()
    }
}

#[test]
fn outbound_connections_go_to_different_networks() {
    let mut test = TestNode::new(Config::default());
    (1..=3).for_each(|n| test.complete_handshake(n));
    // Forty addresses in one /16, and one in each of five others.
    let one_network = (1..=40).map(|n| peer_address(SocketAddr::from(([81, 2, n, 1], 8_080)), 4));
    let others = (1..=5).map(|n| peer_address(public(90 + n, 1, 1), 4));
    test.receive(
        1,
        Message::Peers { answer: true, addresses: one_network.chain(others).collect() },
    );
    let dials = test.dials();
    let groups: BTreeSet<_> = dials.iter().map(|address| group(address.ip())).collect();
    assert_eq!((dials.len(), groups.len()), (6, 6), "{dials:?}");
    // A free slot does not change that.
    for address in dials {
        test.handle(Input::DialFailed { address, error: DialError::TimedOut });
    }
    test.dials();
    test.wait(60 * SECOND);
    let dialed = test.dials();
    assert!(!dialed.is_empty() && dialed.len() < 200, "{}", dialed.len());
}

#[test]
fn node_with_too_few_peers_accepts_one_network() {
    let mut test = TestNode::new(Config::default());
    test.receive_addresses(
        1,
        (1..=40).map(|n| peer_address(SocketAddr::from(([81, 2, n, 1], 8_080)), 4)).collect(),
    );
    assert_eq!(test.dials().len(), 2, "three peers are wanted, one is there");
}

/// Without a network, every dial fails immediately.
#[test]
fn outage_removes_no_addresses_and_slows_dialing() {
    let mut test = TestNode::new(Config::default());
    (1..=3).for_each(|n| test.complete_handshake(n));
    test.receive(
        1,
        Message::Peers {
            answer: true,
            addresses: (1..=200).map(|n| peer_address(public(n, 1, 1), 4)).collect(),
        },
    );
    let known = test.node.discovery.book.len();
    assert!(known >= 190, "{known}");
    let mut most = 0;
    let end = test.now + 120 * SECOND;
    while test.now < end {
        let before = most;
        let mut round = 0;
        while let Some(address) = test.dialed.pop() {
            round += 1;
            test.handle(Input::DialFailed {
                address,
                error: DialError::Failed("the network is unreachable".to_owned()),
            });
        }
        most = before.max(round);
        test.wait(Timing::LAB.redial.0 / 2);
    }
    assert_eq!(test.node.ready_peers(), [], "all peers are lost");
    assert_eq!(test.node.discovery.book.len(), known);
    assert!((1..=16).contains(&most), "{most} dials at once");
}

#[test]
fn alias_of_own_address_is_dialed_once() {
    let alias = public(80, 80, 80);
    let mut test = TestNode::new(Config { bootstrap: vec![alias], ..Config::default() });
    assert_eq!(test.dials(), [alias]);
    let own = test.node.id();
    test.on_dialed(90, alias, own);
    let inbound = Input::Connected {
        connection: connection(91),
        address: alias,
        direction: Direction::Inbound,
        peer: own,
    };
    test.handle(inbound);
    assert!(test.was_closed(90) && test.was_closed(91));
    // The peer that sends the address and its form do not matter.
    let mapped =
        SocketAddr::new(std::net::Ipv4Addr::new(80, 80, 7, 80).to_ipv6_mapped().into(), 8_080);
    test.receive_addresses(1, vec![peer_address(alias, 5), peer_address(mapped, 6)]);
    test.handle(Input::Command(Command::Connect(alias)));
    test.wait(SECOND / 2);
    assert_eq!(test.dials(), []);
}

/// A command is executed immediately, or a warning contains the reason.
#[test]
fn connect_command_needs_no_free_slot() {
    let bootstrap = public(80, 80, 80);
    let mut test =
        TestNode::new(Config { bootstrap: vec![bootstrap], max_outbound: 1, ..Config::default() });
    test.on_dialed(90, bootstrap, peer_keys(9).node_id());
    test.acknowledge(90, 9);
    assert_eq!(test.dials(), [bootstrap]);
    let there: Vec<_> =
        (1..=limits::USER_CONNECTIONS as u8 + 1).map(|n| public(81, n, n)).collect();
    for (number, address) in (100..).zip(&there) {
        test.events.clear();
        test.handle(Input::Command(Command::Connect(*address)));
        let warned = test.events.iter().any(
            |event| matches!(event, Event::Warning { text } if text.contains("slots are taken")),
        );
        let room = number < 100 + limits::USER_CONNECTIONS as u64;
        assert_eq!(
            (test.dials(), warned),
            if room { (vec![*address], false) } else { (vec![], true) }
        );
        if room {
            let peer = number as u8 - 90;
            test.on_dialed(number, *address, peer_keys(peer).node_id());
            test.acknowledge(number, peer);
        }
    }
    // A connected node is not dialed twice, and a banned one not at all.
    test.handle(Input::Command(Command::Connect(bootstrap)));
    assert_eq!(test.dials(), []);
    let banned = public(82, 1, 1);
    test.handle(Input::Command(Command::BanAddress { address: banned.ip(), time: None }));
    test.events.clear();
    test.handle(Input::Command(Command::Connect(banned)));
    assert_eq!(test.dials(), []);
    assert!(test.events.iter().any(
        |event| matches!(event, Event::Warning { text } if text.contains("end the ban first"))
    ));
    assert_eq!(test.node.exceeded_limit(), None);
}

#[test]
fn feeler_tests_an_address_without_a_slot() {
    let timing = Timing { feeler: Some(SECOND), ..Timing::LAB };
    let mut test = TestNode::new(Config { max_outbound: 0, timing, ..Config::default() });
    test.receive_addresses(
        1,
        vec![peer_address(public(80, 1, 1), 5), peer_address(public(81, 1, 1), 6)],
    );
    assert_eq!(test.dials(), [], "there is no outbound slot");
    test.wait(2 * SECOND);
    let feeler_succeeded = test.dials();
    let [address] = feeler_succeeded[..] else {
        panic!("one feeler at a time: {feeler_succeeded:?}")
    };
    let n = if address == public(80, 1, 1) { 5 } else { 6 };
    test.on_dialed(90, address, peer_keys(n).node_id());
    let sent = test.take_sent(90);
    let [Message::Handshake { hello }] =
        &sent.iter().map(|message| &**message).collect::<Vec<_>>()[..]
    else {
        panic!("{sent:?}")
    };
    assert!(hello.capabilities.has(Capabilities::QUERY), "it must not take a slot there");
    test.acknowledge(90, n);
    let goodbye = Message::Goodbye { reason: GoodbyeReason::Idle };
    assert!(test.sent.iter().any(|(to, message)| *to == connection(90) && **message == goodbye));
    assert_eq!(
        (test.node.discovery.book.tried(), test.node.cx.metrics.get(Metric::FeelersAnswered)),
        (1, 1)
    );
    // The other address does not answer, which is not reported.
    test.wait(2 * SECOND);
    let feeler_succeeded = test.dials();
    assert_eq!(feeler_succeeded.len(), 1);
    test.handle(Input::DialFailed { address: feeler_succeeded[0], error: DialError::Refused });
    assert_eq!((test.failures(), test.node.discovery.book.tried()), (0, 1));
    assert_eq!(test.node.exceeded_limit(), None);
}

#[test]
fn feeler_to_a_connected_peer_closes_only_itself() {
    let timing = Timing { feeler: Some(SECOND), ..Timing::LAB };
    for n in 1..=10 {
        let mut test = TestNode::new(Config { max_outbound: 0, timing, ..Config::default() });
        test.complete_handshake(n);
        // Another node is expected there.
        test.receive_addresses(n + 10, vec![peer_address(public(80, 1, 1), 50 - n)]);
        test.wait(2 * SECOND);
        assert_eq!(test.dials(), [public(80, 1, 1)]);
        test.on_dialed(90, public(80, 1, 1), peer_keys(n).node_id());
        test.acknowledge(90, n);
        assert!(
            test.node.ready_peers().contains(&peer_keys(n).node_id()),
            "the peer stays connected"
        );
        assert_eq!(
            (test.closed.len(), test.node.cx.metrics.get(Metric::FeelersAnswered)),
            (1, 1),
            "only the feeler is closed"
        );
    }
}

/// Otherwise two nodes would evict each other from a third node's slots again and again.
#[test]
fn evicted_node_redials_late() {
    let (full, other) = (public(70, 1, 1), public(80, 1, 1));
    let timing = Timing {
        redial: (SECOND, 300 * SECOND),
        refused: 600 * SECOND,
        pong: 600 * SECOND,
        ..Timing::LAB
    };
    for reason in [GoodbyeReason::Full, GoodbyeReason::Idle] {
        let mut test = TestNode::new(Config {
            bootstrap: vec![full],
            max_outbound: 1,
            timing,
            ..Config::default()
        });
        assert_eq!(test.dials(), [full]);
        test.on_dialed(5, full, peer_keys(5).node_id());
        test.acknowledge(5, 5);
        test.receive_addresses(1, vec![peer_address(other, 6)]);
        test.wait(2 * limits::HEALTHY_CONNECTION);
        test.receive(5, Message::Goodbye { reason });
        test.handle(Input::Disconnected {
            connection: connection(5),
            reason: DisconnectReason::ClosedByPeer,
        });
        assert_eq!(test.dials(), [other], "the other known address");
        test.handle(Input::DialFailed {
            address: other,
            error: DialError::Incompatible("another chain".to_owned()),
        });
        test.wait(15 * SECOND);
        assert!(!test.dials().contains(&full), "dialed before 16 s");
        test.wait(18 * SECOND);
        assert!(test.dials().contains(&full), "not dialed after 32 s");
    }
}

#[test]
fn bootstrap_address_is_not_dialed_when_slots_are_full() {
    let down = public(70, 1, 1);
    let mut test =
        TestNode::new(Config { bootstrap: vec![down], max_outbound: 2, ..Config::default() });
    assert_eq!(test.dials(), [down]);
    // These peers show that the network works.
    (2..=3).for_each(|n| test.complete_handshake(n));
    test.handle(Input::DialFailed { address: down, error: DialError::Refused });
    test.receive_addresses(
        1,
        vec![peer_address(public(80, 1, 1), 5), peer_address(public(81, 1, 1), 6)],
    );
    let mut dials = test.dials();
    dials.sort();
    assert_eq!(dials, [public(80, 1, 1), public(81, 1, 1)]);
    for (n, address) in (5..).zip(dials) {
        test.on_dialed(u64::from(n), address, peer_keys(n).node_id());
        test.acknowledge(n.into(), n);
    }
    test.now = test.now + 600 * SECOND;
    test.dial_due();
    assert_eq!(test.dials(), []);
}

#[test]
fn banned_bootstrap_address_does_not_block_others() {
    let (banned, other) = (public(70, 1, 1), public(80, 1, 1));
    let mut test = TestNode::new(Config {
        bootstrap: vec![banned, other],
        max_outbound: 1,
        ..Config::default()
    });
    assert_eq!(test.dials(), [banned]);
    let hour = Some(3_600 * SECOND);
    test.handle(Input::Command(Command::BanAddress { address: banned.ip(), time: hour }));
    test.handle(Input::DialFailed { address: banned, error: DialError::Refused });
    // From its second failure on, the other address has failed more often than the banned one.
    for _ in 0..3 {
        test.wait(Timing::LAB.redial.1);
        assert_eq!(test.dials(), [other]);
        test.handle(Input::DialFailed { address: other, error: DialError::Refused });
    }
}

/// More addresses than one search checks, and none of them is suitable.
#[test]
fn failed_searches_set_one_timer() {
    let mut test = TestNode::new(Config { max_outbound: 3, min_peers: 1, ..Config::default() });
    let one_network = |b: u8| {
        (0..200).map(move |n| peer_address(SocketAddr::from(([81, b, n, 1], 8_080)), 50 + b))
    };
    test.receive_addresses(1, one_network(2).chain(one_network(3)).collect());
    let dials = test.dials();
    assert_eq!(dials.len(), 2, "one in each network");
    for (n, address) in (5..).zip(dials) {
        test.on_dialed(u64::from(n), address, peer_keys(n).node_id());
        test.acknowledge(n.into(), n);
    }
    for _ in 0..20 {
        test.now = test.now + SECOND / 100;
        test.dial_due();
        assert_eq!(test.node.cx.timers.count(Timer::Dial), 1);
    }
    test.wait(3 * SECOND);
    assert_eq!((test.node.cx.timers.count(Timer::Dial), test.dials()), (1, vec![]));
    // A pause of this node postpones it like all other timers.
    test.now = test.now + 20 * SECOND;
    test.handle(Input::Deadline);
    test.wait(SECOND);
    assert!(test.node.cx.timers.count(Timer::Dial) <= 1);
}

#[test]
fn healthy_connection_resets_the_back_off() {
    let address = public(70, 1, 1);
    let mut test = TestNode::new(Config { bootstrap: vec![address], ..Config::default() });
    for _ in 0..8 {
        assert_eq!(test.dials(), [address]);
        test.handle(Input::DialFailed { address, error: DialError::Refused });
        test.wait(Timing::LAB.redial.1);
    }
    assert_eq!(test.dials(), [address]);
    test.on_dialed(9, address, peer_keys(9).node_id());
    test.acknowledge(9, 9);
    for _ in 0..61 {
        test.wait(SECOND);
        let pings = test.sent.drain(..).filter_map(|(to, message)| match *message {
            Message::Ping { nonce, .. } if to == connection(9) => Some(nonce),
            _ => None,
        });
        for nonce in pings.collect::<Vec<_>>() {
            test.receive(9, Message::Pong { nonce, time: 0 });
        }
    }
    // The peer sends `Goodbye`, like a node that restarts.
    test.receive(9, Message::Goodbye { reason: GoodbyeReason::ShuttingDown });
    test.wait(Timing::LAB.redial.0);
    assert_eq!(test.dials(), [address], "after the first pause, not the longest");
}

#[test]
fn changed_address_book_is_saved_and_retried_on_failure() {
    let mut test = TestNode::new(Config::default());
    test.wait(60 * SECOND);
    assert_eq!(test.saved, [], "nothing changed");
    test.receive_addresses(1, vec![peer_address(public(80, 1, 1), 5)]);
    test.store_fails = true;
    test.wait(30 * SECOND);
    let warnings = |test: &TestNode| {
        test.events.iter().filter(|event| matches!(event, Event::Warning { .. })).count()
    };
    assert_eq!((test.saved.len(), warnings(&test)), (0, 1), "one warning");
    assert!(test.node.cx.metrics.get(Metric::AddressBooksFailed) >= 2);
    test.store_fails = false;
    test.wait(12 * SECOND);
    assert_eq!(test.saved.len(), 1);
    assert_eq!(test.saved[0].addresses[0].address, public(80, 1, 1));
    let before = test.saved.len();
    test.receive_addresses(2, vec![peer_address(public(81, 1, 1), 6)]);
    test.handle(Input::Command(Command::Shutdown));
    assert_eq!(test.saved.len(), before + 1, "saved at shutdown");
}

/// Otherwise the node would know no address after a month, if it restarted then.
#[test]
fn address_book_is_saved_hourly_for_last_seen_times() {
    let timing = Timing { pong: 1_000_000 * SECOND, ..Timing::PUBLIC };
    let mut test = TestNode::new(Config { min_peers: 0, timing, ..Config::default() });
    let hello = Hello { port: 8_080, ..test.hello(5, 0, 0) };
    let peer = peer_keys(5).node_id();
    let address = public(80, 1, 1);
    test.handle(Input::Connected {
        connection: connection(5),
        address,
        direction: Direction::Inbound,
        peer,
    });
    test.receive(5, Message::Handshake { hello });
    test.wait(1_800 * SECOND);
    let before = test.saved.len();
    assert_eq!(before, 1, "saved once, because it is new");
    test.wait(10 * 3_600 * SECOND);
    assert!((8..=11).contains(&(test.saved.len() - before)), "{}", test.saved.len());
    let seen = test.saved.last().and_then(|saved| saved.addresses.first()).map(|saved| saved.seen);
    assert!(seen.is_some_and(|seen| test.now.as_millis() / 1_000 - seen <= 2 * 3_600), "{seen:?}");
}
