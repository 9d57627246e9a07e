//! Inbound slots, bans of ids and of addresses, idle connections.

use super::*;
use crate::wire::MessageKind;
use std::net::IpAddr;

impl TestNode {
    /// Connects a peer from an IP address, and completes the handshake if it is accepted.
    fn connect_from(&mut self, n: u8, ip: &str) -> bool {
        self.connect_with_direction(
            n,
            SocketAddr::new(ip.parse().unwrap(), 40_000 + u16::from(n)),
            Direction::Inbound,
        );
        if !self.was_closed(n.into()) {
            let hello = self.hello(n, 0, 0);
            self.receive(n.into(), Message::Handshake { hello });
        }
        self.node.ready_peers().contains(&peer_keys(n).node_id())
    }

    fn connect_with_direction(&mut self, n: u8, address: SocketAddr, direction: Direction) {
        let peer = peer_keys(n).node_id();
        self.handle(Input::Connected {
            connection: connection(n.into()),
            address,
            direction,
            peer,
        });
    }

    fn goodbyes(&mut self, n: u64) -> Vec<GoodbyeReason> {
        let goodbye = |message: &Arc<Message>| {
            if let Message::Goodbye { reason } = **message { Some(reason) } else { None }
        };
        self.take_sent(n).iter().filter_map(goodbye).collect()
    }

    fn admission(&self) -> Admission {
        self.admitted.last().cloned().unwrap_or_default()
    }

    /// Lets time pass while all peers answer pings.
    fn wait_with_pongs_from_all(&mut self, time: Duration) {
        let end = self.now + time;
        while self.now < end {
            self.wait(SECOND);
            for (to, message) in std::mem::take(&mut self.sent) {
                match *message {
                    Message::Ping { nonce, .. } => {
                        self.receive(to.0, Message::Pong { nonce, time: 0 })
                    }
                    _ => self.sent.push((to, message)),
                }
            }
        }
    }

    fn ready(&self, n: u8) -> bool {
        self.node.ready_peers().contains(&peer_keys(n).node_id())
    }
}

fn slots(max_inbound: usize) -> Config {
    Config { max_inbound, min_peers: 1, ..Config::default() }
}

#[test]
fn listener_is_full_until_a_peer_can_be_evicted() {
    let mut test = TestNode::new(slots(8));
    assert_eq!(test.admitted, [], "no limit applies yet");
    (1..=8).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    assert!(test.admission().full, "all peers are within the grace period");
    assert!(!test.connect_from(9, "203.0.113.1"));
    assert_eq!(test.goodbyes(9), [GoodbyeReason::Full]);
    test.wait_with_pongs_from_all(limits::EVICTION_GRACE + SECOND);
    assert!(!test.admission().full);
    assert!(test.connect_from(10, "203.0.113.1"), "a peer is evicted");
    assert_eq!(test.goodbyes(8), [GoodbyeReason::Full], "the youngest peer");
    assert_eq!(test.node.ready_peers().len(), 8);
    // A disconnected peer frees its slot.
    test.receive(1, Message::Goodbye { reason: GoodbyeReason::ShuttingDown });
    assert!(!test.admission().full);
    assert_eq!(
        (test.node.cx.metrics.get(Metric::Evicted), test.node.cx.metrics.get(Metric::Refused)),
        (1, 1)
    );
}

/// A silent connection is closed after three seconds. No peer is evicted or refused for it.
#[test]
fn pending_connections_take_no_slots() {
    let mut test = TestNode::new(slots(8));
    (1..=6).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    test.wait_with_pongs_from_all(limits::EVICTION_GRACE + SECOND);
    for n in 20..50 {
        test.connect_with_direction(
            n,
            SocketAddr::new("203.0.113.9".parse().unwrap(), 50_000 + u16::from(n)),
            Direction::Inbound,
        );
    }
    assert!(!test.admission().full);
    assert!(
        test.connect_from(7, "203.0.113.1") && test.connect_from(8, "203.0.113.1"),
        "two slots are free"
    );
    assert!((1..=8).all(|n| test.ready(n)));
    assert_eq!(
        (test.node.cx.metrics.get(Metric::Evicted), test.node.cx.metrics.get(Metric::Refused)),
        (0, 0)
    );
}

/// The peer restarted after a crash. No other peer is evicted.
#[test]
fn reconnecting_peer_replaces_its_old_connection() {
    let mut test = TestNode::new(slots(8));
    (1..=8).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    test.wait(test.node.cx.config.timing.ping + SECOND);
    let (address, peer) = ("203.0.113.1:50000".parse().unwrap(), peer_keys(3).node_id());
    test.handle(Input::Connected {
        connection: connection(50),
        address,
        direction: Direction::Inbound,
        peer,
    });
    let hello = test.hello(3, 0, 0);
    test.receive(50, Message::Handshake { hello });
    assert_eq!((test.goodbyes(3), test.goodbyes(50)), (vec![GoodbyeReason::Duplicate], vec![]));
    assert_eq!(
        (
            test.node.ready_peers().len(),
            test.node.cx.metrics.get(Metric::Evicted),
            test.node.cx.metrics.get(Metric::Refused)
        ),
        (8, 0, 0)
    );
}

#[test]
fn node_without_inbound_slots_refuses_at_once() {
    let test = TestNode::new(slots(0));
    assert!(test.admission().full);
    let test = TestNode::new(Config { max_per_ip: Some(3), ..slots(8) });
    assert_eq!(test.admission().per_ip, Some(3));
}

#[test]
fn negative_reputation_cannot_evict() {
    let mut test = TestNode::new(slots(8));
    test.connect_from(9, "203.0.113.1");
    test.receive(9, Message::Block { block: chain_of(&test, 2).remove(1) });
    test.receive(9, Message::Headers { answer: true, headers: vec![] });
    test.receive(9, Message::Goodbye { reason: GoodbyeReason::ShuttingDown });
    assert!(test.reputation(9) < 0);
    (1..=8).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    test.wait_with_pongs_from_all(limits::EVICTION_GRACE + SECOND);
    test.closed.clear();
    assert!(!test.connect_from(9, "203.0.113.1"));
    assert_eq!(test.goodbyes(9), [GoodbyeReason::Full]);
    assert!((1..=8).all(|n| test.ready(n)));
}

#[test]
fn connections_per_address_are_limited_including_mapped_ipv4() {
    let mut test = TestNode::new(Config { max_per_ip: Some(2), ..slots(8) });
    assert!(test.connect_from(1, "203.0.113.1"));
    assert!(test.connect_from(2, "::ffff:203.0.113.1"));
    assert!(!test.connect_from(3, "203.0.113.1"));
    assert_eq!(test.goodbyes(3), [GoodbyeReason::Full]);
    assert!(!test.connect_from(4, "::ffff:203.0.113.1"));
    assert!(test.connect_from(5, "203.0.113.2"));
    // The same node id from both forms is one peer.
    let address = "[::ffff:203.0.113.2]:5".parse().unwrap();
    let peer = peer_keys(5).node_id();
    test.handle(Input::Connected {
        connection: connection(50),
        address,
        direction: Direction::Inbound,
        peer,
    });
    let hello = test.hello(5, 0, 0);
    test.receive(50, Message::Handshake { hello });
    assert_eq!(test.goodbyes(50), [GoodbyeReason::Duplicate]);
    assert!(test.ready(5));
}

/// IPv6 addresses in one /64 count together, and a ban covers all of them.
#[test]
fn ipv6_host_is_counted_and_banned_at_all_of_its_addresses() {
    let mut test = TestNode::new(Config { max_per_ip: Some(2), ..slots(8) });
    assert!(
        test.connect_from(1, "2001:db8:1:2::1") && test.connect_from(2, "2001:db8:1:2:ffff::1")
    );
    assert!(!test.connect_from(3, "2001:db8:1:2::3"));
    assert_eq!(test.goodbyes(3), [GoodbyeReason::Full]);
    assert!(test.connect_from(4, "2001:db8:1:3::1"));
    let address = "2001:db8:1:2::77".parse().unwrap();
    test.handle(Input::Command(Command::BanAddress { address, time: None }));
    assert_eq!(
        (test.goodbyes(1), test.goodbyes(2)),
        (vec![GoodbyeReason::Banned], vec![GoodbyeReason::Banned])
    );
    assert!(test.ready(4));
    let network: IpAddr = "2001:db8:1:2::".parse().unwrap();
    assert_eq!(*test.admission().banned, [network]);
    // The ban ends by its timer, or by a command that names any of the addresses.
    test.wait_with_pongs_from_all(Timing::LAB.bans[0] + SECOND);
    assert!(test.admission().banned.is_empty());
    test.handle(Input::Command(Command::BanAddress { address, time: None }));
    test.handle(Input::Command(Command::UnbanAddress("2001:db8:1:2::5".parse().unwrap())));
    assert!(test.admission().banned.is_empty());
}

#[test]
fn address_with_more_than_five_banned_ids_is_banned() {
    let mut test = TestNode::new(slots(32));
    let ip: IpAddr = "203.0.113.1".parse().unwrap();
    assert!(test.connect_from(50, "203.0.113.1") && test.connect_from(51, "203.0.113.2"));
    let mut bad = chain_of(&test, 1)[0].header;
    bad.difficulty = 77;
    for n in 1..=6 {
        assert!(!test.node.peers.is_address_banned(&ip, test.now), "{n}");
        assert!(test.connect_from(n, "203.0.113.1"));
        test.receive(n.into(), Message::Headers { answer: false, headers: vec![bad] });
        assert!(test.is_banned(n));
    }
    assert!(
        test.events
            .iter()
            .any(|event| matches!(event, Event::AddressBanned { address, .. } if *address == ip))
    );
    assert_eq!(*test.admission().banned, [ip]);
    assert_eq!(test.goodbyes(50), [GoodbyeReason::Banned], "its connections are closed");
    assert!(test.ready(51));
    assert!(!test.connect_from(52, "::ffff:203.0.113.1"));
    assert_eq!(test.goodbyes(52), [GoodbyeReason::Banned]);
    test.wait_with_pongs_from_all(Timing::LAB.bans[0] + SECOND);
    assert!(
        test.events
            .iter()
            .any(|event| matches!(event, Event::AddressUnbanned { address } if *address == ip))
    );
    assert!(test.admission().banned.is_empty());
    assert!(test.connect_from(53, "203.0.113.1"));
}

#[test]
fn loopback_is_never_banned_automatically() {
    let mut test = TestNode::new(slots(64));
    assert!(test.connect_from(50, "127.0.0.1"));
    let mut bad = chain_of(&test, 1)[0].header;
    bad.difficulty = 77;
    for n in 1..=20 {
        assert!(test.connect_from(n, "127.0.0.1"));
        test.receive(n.into(), Message::Headers { answer: false, headers: vec![bad] });
        assert!(test.is_banned(n));
    }
    assert!(test.ready(50));
    assert!(test.admission().banned.is_empty());
}

#[test]
fn user_can_ban_and_unban_an_address() {
    let mut test = TestNode::new(slots(8));
    let ip: IpAddr = "203.0.113.1".parse().unwrap();
    let minute = Some(60 * SECOND);
    assert!(test.connect_from(1, "203.0.113.1") && test.connect_from(2, "203.0.113.2"));
    test.connect_with_direction(3, "203.0.113.1:9000".parse().unwrap(), Direction::Outbound);
    let mapped = "::ffff:203.0.113.1".parse().unwrap();
    test.handle(Input::Command(Command::BanAddress { address: mapped, time: minute }));
    assert_eq!(
        (test.goodbyes(1), test.goodbyes(3)),
        (vec![GoodbyeReason::Banned], vec![GoodbyeReason::Banned])
    );
    assert!(test.ready(2));
    let reported = test.events.iter().any(|event| match event {
        Event::AddressBanned { address, time, .. } => *address == ip && *time == 60 * SECOND,
        _ => false,
    });
    assert!(reported, "{:?}", test.events);
    test.wait(30 * SECOND);
    test.handle(Input::Command(Command::UnbanAddress(ip)));
    assert!(test.events.iter().any(|event| matches!(event, Event::AddressUnbanned { .. })));
    assert!(test.admission().banned.is_empty());
    assert!(test.connect_from(4, "203.0.113.1"));
    // A missing ban cannot be lifted, and the timer of a lifted ban does nothing.
    let before = test.events.len();
    test.handle(Input::Command(Command::UnbanAddress(ip)));
    test.handle(Input::Command(Command::Unban(peer_keys(4).node_id())));
    assert_eq!(test.events.len(), before);
    test.handle(Input::Command(Command::BanAddress { address: ip, time: Some(600 * SECOND) }));
    test.wait(40 * SECOND);
    assert!(test.node.peers.is_address_banned(&ip, test.now));
}

#[test]
fn ban_by_the_user_lasts_as_long_as_requested() {
    let mut test = TestNode::new(slots(8));
    assert!(test.connect_from(1, "203.0.113.1"));
    let peer = peer_keys(1).node_id();
    test.handle(Input::Command(Command::Ban { peer, time: Some(3_600 * SECOND) }));
    assert_eq!(test.goodbyes(1), [GoodbyeReason::Banned]);
    test.wait(700 * SECOND);
    test.closed.clear();
    assert!(!test.connect_from(1, "203.0.113.1"));
    test.handle(Input::Command(Command::Unban(peer)));
    test.closed.clear();
    assert!(test.connect_from(1, "203.0.113.1"));
    test.handle(Input::Command(Command::Disconnect(peer)));
    assert!(!test.ready(1));
    test.closed.clear();
    assert!(test.connect_from(1, "203.0.113.1"), "a disconnected peer may connect again");
}

#[test]
fn fatal_misbehavior_bans_despite_good_reputation() {
    let mut test = TestNode::new(slots(8));
    test.complete_handshake(1);
    for block in chain_of(&test, 60) {
        test.receive(1, Message::NewBlock { block });
    }
    assert_eq!(test.reputation(1), 10_000);
    let mut bad = chain_of(&test, 1)[0].header;
    bad.difficulty = 77;
    bad.parent = test.tip();
    bad.height = 61;
    test.receive(1, Message::Headers { answer: false, headers: vec![bad] });
    assert!(test.is_banned(1));
}

/// A request for a part of the chain, which counts as use.
fn chain_request() -> Message {
    Message::GetHeaders { locator: vec![] }
}

impl TestNode {
    /// A peer that this node dialed.
    fn connect_outbound(&mut self, n: u8) {
        self.connect_with_direction(
            n,
            SocketAddr::new([203, 0, 113, n].into(), 9_000),
            Direction::Outbound,
        );
        let hello = self.hello(n, 0, 0);
        self.receive(n.into(), Message::HandshakeAck { hello, version: 1, seen: [0; 16] });
    }

    /// Lets time pass while some peers send requests, twice within the time after which a
    /// connection is idle.
    fn wait_with_requests_from(&mut self, busy: &[u8], time: Duration) {
        let end = self.now + time;
        while self.now < end {
            busy.iter().for_each(|n| self.receive((*n).into(), chain_request()));
            self.wait_with_pongs_from_all(Timing::LAB.idle / 2);
        }
    }
}

#[test]
fn idle_peer_is_disconnected_when_slots_are_scarce() {
    let mut test = TestNode::new(slots(10));
    test.connect_outbound(20);
    (1..=8).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    test.wait_with_requests_from(&[20], Timing::LAB.idle * 2);
    assert!((1..=8).all(|n| test.ready(n)), "two of ten slots are free");
    assert!(test.connect_from(9, "203.0.113.1"));
    test.receive(3, chain_request());
    test.wait_with_pongs_from_all(2 * SECOND);
    let gone: Vec<_> = (1..=9).filter(|n| !test.ready(*n)).collect();
    assert_eq!(gone, [1], "only the longest idle peer");
    assert_eq!(test.goodbyes(1), [GoodbyeReason::Idle]);
    assert_eq!(test.node.cx.metrics.get(Metric::EvictedIdle), 1);
    // Peers that send requests are not idle, and outbound ones take no inbound slot.
    for n in 10..=12 {
        test.connect_from(n, "203.0.113.1");
    }
    test.wait_with_pongs_from_all(5 * SECOND);
    assert!(test.ready(3) && test.ready(20) && !test.ready(2));
}

#[test]
fn idle_peers_stay_while_there_are_few() {
    let mut test = TestNode::new(Config { min_peers: 3, ..slots(3) });
    (1..=3).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    test.wait_with_requests_from(&[1, 2], Timing::LAB.idle * 2);
    assert!((1..=3).all(|n| test.ready(n)));
}

#[test]
fn idle_peers_stay_in_a_quiet_network() {
    let mut test = TestNode::new(slots(10));
    (20..=23).for_each(|n| test.connect_outbound(n));
    (1..=10).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    // Inbound peers do not count, however many there are, and one of four outbound ones is not
    // enough.
    test.wait_with_requests_from(&[1, 2, 3, 4, 5, 6, 20], Timing::LAB.idle * 5);
    assert!((1..=10).all(|n| test.ready(n)), "the network is quiet");
    // Two of the four outbound peers are enough.
    test.wait_with_requests_from(&[1, 2, 3, 4, 5, 6, 20, 21], Timing::LAB.idle);
    assert_eq!((7..=10).filter(|n| test.ready(*n)).count(), 2, "until slots are no longer scarce");
}

#[test]
fn node_without_outbound_peers_measures_idleness_by_inbound_ones() {
    let mut test = TestNode::new(slots(10));
    (1..=10).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    // New peers have not been useful yet.
    test.wait_with_requests_from(&[1, 2, 3, 4], Timing::LAB.idle * 5);
    assert!((1..=10).all(|n| test.ready(n)));
    test.wait_with_requests_from(&[1, 2, 3, 4, 5], Timing::LAB.idle);
    assert_eq!((6..=10).filter(|n| test.ready(*n)).count(), 3);
}

#[test]
fn announcements_count_as_use_even_if_not_first() {
    let relay = RelayConfig { fan_out: Some(3), ..RelayConfig::default() };
    let mut test = TestNode::new(Config { relay, ..slots(10) });
    test.connect_outbound(20);
    (1..=10).for_each(|n| assert!(test.connect_from(n, "203.0.113.1")));
    test.wait_with_pongs_from_all(Timing::LAB.idle / 2);
    // The second of two blocks at one height is not announced; a transaction is announced once.
    let announced = chain_of(&test, 1).remove(0);
    let not_announced = Builder::new(Arc::clone(&test.spec)).mine(Vec::new(), 2);
    let transaction = pay(0, 0, 5, 1);
    test.receive(20, Message::NewBlock { block: Arc::clone(&announced) });
    test.receive(20, Message::NewBlock { block: Arc::clone(&not_announced) });
    test.receive(20, Message::Announce { ids: vec![transaction.id()] });
    // Three peers got the first block in full, which was useful to them. Three of the others send
    // what is known already.
    let whole = |n: &u8| {
        test.sent.iter().any(|(to, sent)| {
            *to == connection((*n).into()) && sent.kind() == MessageKind::NewBlock
        })
    };
    let others: Vec<u8> = (1..=10).filter(|n| !whole(n)).collect();
    let [a, b, c, idle @ ..] = &others[..] else { panic!("{others:?}") };
    test.receive((*a).into(), Message::NewBlock { block: Arc::clone(&not_announced) });
    test.receive((*b).into(), headers(&[not_announced], false));
    test.receive((*c).into(), Message::Announce { ids: vec![transaction.id()] });
    test.receive(20, Message::Transactions { transactions: vec![transaction] });
    // A peer that announces what this node announced to it is not useful.
    test.receive(idle[0].into(), Message::NewBlock { block: Arc::clone(&announced) });
    test.receive(idle[0].into(), headers(&[announced], false));
    test.receive(idle[1].into(), Message::Announce { ids: vec![transaction.id()] });
    test.wait_with_pongs_from_all(Timing::LAB.idle / 2);
    test.receive(20, chain_request());
    test.wait_with_pongs_from_all(5 * SECOND);
    let gone: Vec<_> = (1..=10).filter(|n| !test.ready(*n)).collect();
    assert_eq!(gone, idle[..2], "the first two that sent nothing new");
}

#[test]
fn version_mismatch_is_reported_on_both_sides() {
    // As the listener: the dialer gets the reason, and so does the log.
    let mut test = TestNode::new(slots(8));
    let hello = Hello { version_lowest: 7, version_highest: 9, ..test.hello(1, 0, 0) };
    test.connect_with_direction(1, "203.0.113.1:5000".parse().unwrap(), Direction::Inbound);
    test.receive(1, Message::Handshake { hello });
    let sent = test.take_sent(1);
    let explanation = sent.iter().find_map(|message| match &**message {
        Message::Error { code: ErrorCode::NoCommonVersion, text } => Some(text.clone()),
        _ => None,
    });
    let explanation = explanation.unwrap();
    assert!(explanation.contains("versions 1 to 1, you 7 to 9"), "{explanation}");
    let last_reason = |test: &TestNode| {
        let disconnected = test.events.iter().rev().find_map(|event| match event {
            Event::Disconnected { reason, .. } => Some(reason.clone()),
            _ => None,
        });
        disconnected.unwrap()
    };
    let reason = last_reason(&test);
    assert_eq!(reason, DisconnectReason::NoCommonVersion { lowest: 7, highest: 9 });
    assert!(reason.to_string().ends_with("update this node's program"), "{reason}");
    assert!(!test.is_banned(1));
    // As the dialer, which receives the reason.
    let there: SocketAddr = "203.0.113.2:9000".parse().unwrap();
    let mut test = TestNode::new(Config { bootstrap: vec![there], ..slots(8) });
    test.connect_with_direction(2, there, Direction::Outbound);
    test.receive(2, Message::Error { code: ErrorCode::NoCommonVersion, text: explanation.clone() });
    assert_eq!(
        last_reason(&test),
        DisconnectReason::Refused { code: ErrorCode::NoCommonVersion, text: explanation }
    );
    assert!(!test.is_banned(2));
    test.events.clear();
    let dials = |test: &TestNode| {
        test.events.iter().filter(|event| matches!(event, Event::Connecting { .. })).count()
    };
    test.wait(Timing::LAB.refused - SECOND);
    assert_eq!(dials(&test), 0);
    test.wait(2 * SECOND);
    assert_eq!(dials(&test), 1);
}

/// Peer A announces blocks far ahead, and peer B serves them. Everything that B sends was
/// requested.
#[test]
fn not_found_without_an_announcement_costs_nothing() {
    let mut test = TestNode::new(slots(8));
    (1..=2).for_each(|n| test.complete_handshake(n));
    let blocks = chain_of(&test, 40);
    // A's announcements do not connect, and A does not answer the request for headers.
    test.receive(1, headers(&blocks[39..], false));
    test.receive(2, headers(&blocks[39..], false));
    // B serves requested and announced blocks late and in any order.
    let mut served = 0;
    for _ in 0..60 {
        test.wait_with_pongs_from_all(SECOND / 2);
        for message in test.take_sent(2) {
            match &*message {
                Message::GetHeaders { .. } => test.receive(2, headers(&blocks, true)),
                Message::GetBlock { id } => {
                    let block = blocks.iter().find(|block| block.id() == *id).unwrap();
                    test.receive(2, Message::Block { block: Arc::clone(block) });
                    served += 1;
                }
                _ => {}
            }
        }
    }
    assert_eq!(test.tip(), blocks[39].id());
    assert!(served >= 40, "{served}");
    let lost = test.events.iter().filter(|event| match event {
        Event::Reputation { peer, delta, .. } => *peer == peer_keys(2).node_id() && *delta < 0,
        _ => false,
    });
    assert_eq!(lost.count(), 0);
    assert!(test.ready(2));
}

fn referrals(test: &mut TestNode, n: u64) -> Vec<SocketAddr> {
    let sent = test.take_sent(n);
    let addresses = sent.iter().filter_map(|message| {
        if let Message::Peers { addresses, .. } = &**message { Some(addresses) } else { None }
    });
    addresses.flatten().map(crate::wire::PeerAddress::socket).collect()
}

/// Otherwise, the nodes that a full node turns away would know nobody else.
#[test]
fn full_node_names_others() {
    let mut test = TestNode::new(slots(2));
    (1..=2).for_each(|n| test.complete_handshake_with(n, Capabilities::PEER));
    test.connect(3);
    let hello = Hello { capabilities: Capabilities::PEER, ..test.hello(3, 0, 0) };
    test.receive(3, Message::Handshake { hello });
    assert!(test.was_closed(3));
    assert_eq!(referrals(&mut test, 3).len(), 2);
    // Nodes of earlier versions get no referrals, because they do not expect any.
    test.connect(4);
    let hello = test.hello(4, 0, 0);
    test.receive(4, Message::Handshake { hello });
    assert!(test.was_closed(4));
    assert_eq!(referrals(&mut test, 4), []);
}

#[test]
fn addresses_of_others_fit_into_a_handshake_and_precede_the_goodbye() {
    let mut test = TestNode::new(slots(30));
    (1..=30).for_each(|n| test.complete_handshake_with(n, Capabilities::PEER));
    test.connect(31);
    let hello = Hello { capabilities: Capabilities::PEER, ..test.hello(31, 0, 0) };
    let (mut out, bytes) = (Vec::new(), 100);
    let message = Arc::new(Message::Handshake { hello });
    test.node.handle(
        test.now,
        Input::Received { connection: connection(31), message, bytes },
        &mut out,
    );
    let sent = out.iter().filter_map(|output| {
        if let Output::Send { message, priority, .. } = output {
            Some((message, *priority))
        } else {
            None
        }
    });
    let sent: Vec<_> = sent.collect();
    let [(addresses, first), (goodbye, last)] = sent[..] else { panic!("{} messages", sent.len()) };
    assert!(matches!(**goodbye, Message::Goodbye { .. }) && first == last);
    assert!(crate::wire::encoded_len(addresses) <= crate::wire::limits::MAX_HANDSHAKE_PAYLOAD);
}

#[test]
fn refused_node_dials_the_others() {
    let hub: SocketAddr = "10.0.0.1:9000".parse().unwrap();
    let mut test = TestNode::new(Config { bootstrap: vec![hub], ..Config::default() });
    let peer = peer_keys(1).node_id();
    test.handle(Input::Connected {
        connection: connection(1),
        address: hub,
        direction: Direction::Outbound,
        peer,
    });
    let other: SocketAddr = "10.0.0.2:9000".parse().unwrap();
    let addresses = vec![crate::wire::PeerAddress::new(other, peer_keys(2).node_id(), 1)];
    test.receive(1, Message::Peers { answer: true, addresses: addresses.clone() });
    test.receive(1, Message::Goodbye { reason: GoodbyeReason::Full });
    assert!(test.dialed.contains(&other) && test.reputation(1) == 0);
    // A second referral on one connection costs reputation.
    test.handle(Input::Connected {
        connection: connection(5),
        address: hub,
        direction: Direction::Outbound,
        peer,
    });
    test.receive(5, Message::Peers { answer: true, addresses: addresses.clone() });
    test.receive(5, Message::Peers { answer: true, addresses });
    assert!(test.reputation(1) < 0);
}

#[test]
fn bans_by_the_user_survive_a_restart() {
    let (id, ip) = (peer_keys(1).node_id(), "203.0.113.7".parse().unwrap());
    let mut test = TestNode::new(slots(8));
    test.handle(Input::Command(Command::Ban { peer: id, time: Some(600 * SECOND) }));
    test.handle(Input::Command(Command::BanAddress { address: ip, time: Some(600 * SECOND) }));
    let saved = test.saved.pop().unwrap();
    let restart = |now: Time| {
        let ledger = Ledger::new(Arc::clone(&test.spec));
        let mut node = State::new(slots(8), KeyPair::from_seed([1; 32]), ledger, 1, now);
        node.restore_addresses(&saved, now);
        node.start(now, &mut Vec::new());
        (node.peers.is_banned(&id, now), node.peers.is_address_banned(&ip, now))
    };
    assert_eq!(restart(test.now + 60 * SECOND), (true, true));
    assert_eq!(restart(test.now + 700 * SECOND), (false, false), "they have ended meanwhile");
    test.handle(Input::Command(Command::Unban(id)));
    assert_eq!(test.saved.pop().unwrap().bans.len(), 1);
}
