//! Peers that make false claims, flood or do not deliver.

use super::*;
use crate::chain::Header;
use crate::proto::peers::{Allowance, Peer, Peers};
use crate::proto::testing::Fixture;
use crate::wire::limits::MAX_HEADERS;

/// The timeout is a multiple of the round-trip time, which need not be a whole number of
/// microseconds, as the clock is.
#[test]
fn late_body_is_requested_from_another_peer() {
    for micros in [20_001, 20_003, 33_333, 100_007] {
        let mut test = TestNode::new(Config::default());
        let blocks = chain_of(&test, 1);
        (1..=2).for_each(|n| test.complete_handshake(n));
        for round_trip in [micros, micros + 5, micros + 11] {
            for n in [1, 2] {
                let pings = test.take_sent(n);
                let ping = pings.iter().find_map(|message| match &**message {
                    Message::Ping { nonce, .. } => Some(*nonce),
                    _ => None,
                });
                test.now = test.now + Duration::from_micros(round_trip);
                test.receive(n, Message::Pong { nonce: ping.unwrap(), time: 0 });
            }
            test.wait(3 * SECOND);
        }
        test.sent.clear();
        (1..=2).for_each(|n| test.receive(n, headers(&blocks, false)));
        test.wait(5 * SECOND);
        let asked: Vec<_> = test
            .sent
            .iter()
            .filter(|(_, m)| matches!(**m, Message::GetBlock { .. }))
            .map(|(to, _)| *to)
            .collect();
        assert!(
            asked.contains(&connection(1)) && asked.contains(&connection(2)),
            "{micros} us: {asked:?}"
        );
    }
}

#[test]
fn announced_branch_of_low_work_is_penalized() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.complete_handshake(2);
    for block in chain_of(&test, 60) {
        test.receive(1, Message::NewBlock { block });
    }
    assert_eq!(test.node.sync.ledger.tip().height, 60);
    let mut weak = Builder::new(Arc::clone(&test.spec));
    weak.grow(40, 9);
    let before = test.node.sync.ledger.headers();
    // One header of a weak tip is allowed, many are not.
    test.receive(2, headers(&weak.blocks[1..2], false));
    assert_eq!(test.reputation(2), 0);
    test.receive(2, Message::NewBlock { block: Arc::clone(&weak.blocks[1]) });
    test.receive(2, headers(&weak.blocks[1..], false));
    assert!(test.was_closed(2));
    assert_eq!(test.node.sync.ledger.headers(), before, "no header is stored");
}

#[test]
fn messages_beyond_the_limit_are_ignored_and_then_cost_reputation() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    for _ in 0..limits::SPAM_BURST - 10 {
        test.receive(1, Message::Heartbeat);
    }
    let pongs = |test: &mut TestNode| {
        test.sent.clear();
        (0..100).for_each(|nonce| test.receive(1, Message::Ping { nonce, time: 0 }));
        test.sent.iter().filter(|(_, message)| matches!(**message, Message::Pong { .. })).count()
    };
    assert!(pongs(&mut test) < 15);
    assert_eq!(test.reputation(1), 0, "a burst costs nothing");
    for _ in 0..limits::SPAM_RATE {
        test.receive(1, Message::Heartbeat);
    }
    assert_eq!(test.reputation(1), -500);
    let counts = test.node.cx.metrics.messages.counts();
    let heartbeats = counts.iter().find(|kind| kind.kind == "heartbeat").unwrap();
    assert_eq!(heartbeats.dropped, [(DropReason::RateLimited, limits::SPAM_RATE)].into());
    test.wait(SECOND);
    assert_eq!(pongs(&mut test), 100);
}

#[test]
fn message_rate_and_burst_can_be_set() {
    let mut config = Config::default();
    config.limits.message_rate = 10;
    config.limits.message_burst = 30;
    let mut fixture = Fixture::new(config);
    let connection = fixture.add_peer(1, Direction::Inbound);
    let Fixture { cx, peers } = &mut fixture;
    let peer = peers.get_mut(&connection).unwrap();

    let burst: Vec<_> = (0..40).map(|_| peer.check_rate(cx, &Message::Heartbeat)).collect();
    assert!(burst[..30].iter().all(|allowance| *allowance == Allowance::Within));
    assert!(burst[30..39].iter().all(|allowance| *allowance == Allowance::Exceeded));
    assert!(burst[39] == Allowance::Spam, "a second's worth of ignored messages is penalized");

    cx.now = cx.now + SECOND;
    assert_eq!(
        (0..20).filter(|_| peer.check_rate(cx, &Message::Heartbeat) == Allowance::Within).count(),
        10
    );
}

#[test]
fn peer_with_a_good_reputation_may_send_four_times_as_much() {
    let mut fixture = Fixture::new(Config::default());
    let connection = fixture.add_peer(1, Direction::Inbound);
    let Fixture { cx, peers } = &mut fixture;
    let allowed = |peers: &mut Peers| {
        let peer = peers.get_mut(&connection).unwrap();
        (0..100_000)
            .take_while(|_| peer.check_rate(cx, &Message::Heartbeat) == Allowance::Within)
            .count() as u64
    };
    assert_eq!(allowed(peers), limits::SPAM_BURST);
    peers.get_mut(&connection).unwrap().set_reputation(10_000);
    assert_eq!(allowed(peers), 3 * limits::SPAM_BURST);
    peers.get_mut(&connection).unwrap().set_reputation(-10_000);
    assert_eq!(allowed(peers), 0);
}

#[test]
fn a_good_reputation_raises_every_limit_four_times() {
    let mut fixture = Fixture::new(Config::default());
    let connection = fixture.add_peer(1, Direction::Inbound);
    let peer = fixture.peers.get_mut(&connection).unwrap();
    let limits: [fn(&mut Peer) -> bool; 3] = [
        |peer| peer.may_ping(Time(0)),
        |peer| peer.may_find_node(Time(0)),
        |peer| !peer.requests_too_much(Time(0), limits::SERVED_BURST / 10),
    ];
    for is_allowed in limits {
        let mut allowed = |reputation| {
            peer.set_reputation(reputation);
            (0..10_000).take_while(|_| is_allowed(peer)).count()
        };
        let normal = allowed(0);
        assert!(normal > 0);
        // Requests beyond the limit for bytes cost reputation, and the count starts again.
        assert!([3 * normal, 4 * normal].contains(&allowed(10_000)));
    }
}

/// Case 23: only a few of the announced transactions are remembered, and another peer is asked for
/// them.
#[test]
fn announcements_without_transactions_are_limited() {
    let mut test = TestNode::new(Config::default());
    (1..=2).for_each(|n| test.complete_handshake(n));
    let ids: Vec<_> =
        (0..50_000u32).map(|n| TxId([n.to_le_bytes(); 8].concat().try_into().unwrap())).collect();
    ids.chunks(1_000).for_each(|ids| test.receive(1, Message::Announce { ids: ids.to_vec() }));
    assert_eq!(test.node.exceeded_limit(), None);
    let requested = |test: &TestNode, n| {
        let sent = test.sent.iter().filter(|(to, _)| *to == connection(n));
        sent.map(
            |(_, message)| if let Message::GetData { ids } = &**message { ids.len() } else { 0 },
        )
        .sum::<usize>()
    };
    assert_eq!(requested(&test, 1), limits::TRANSACTIONS_IN_FLIGHT);
    test.receive(2, Message::Announce { ids: ids[..50].to_vec() });
    test.wait(3 * SECOND);
    assert_eq!(requested(&test, 2), 50);
}

/// A node on another chain or version is redialed late, and not banned.
#[test]
fn peer_on_another_chain_is_redialed_late() {
    let address = SocketAddr::from(([127, 0, 0, 50], 9_000));
    let refusals: [fn(Hello) -> Message; 4] = [
        |_| Message::Error { code: ErrorCode::WrongChain, text: "another genesis".to_owned() },
        |_| Message::Error { code: ErrorCode::NoCommonVersion, text: "another version".to_owned() },
        |hello| Message::HandshakeAck {
            hello: Hello { genesis: BlockId([9; 32]), ..hello },
            version: 1,
            seen: [0; 16],
        },
        |hello| Message::HandshakeAck { hello, version: 2, seen: [0; 16] },
    ];
    for refusal in refusals {
        let mut test = TestNode::new(Config { bootstrap: vec![address], ..Config::default() });
        let dials = |test: &TestNode| {
            test.events.iter().filter(|event| matches!(event, Event::Connecting { .. })).count()
        };
        assert_eq!(dials(&test), 1);
        let peer = peer_keys(1).node_id();
        test.handle(Input::Connected {
            connection: connection(1),
            address,
            direction: Direction::Outbound,
            peer,
        });
        let hello = test.hello(1, 0, 0);
        test.receive(1, refusal(hello));
        assert!(test.was_closed(1));
        assert_eq!(test.reputation(1), 0);
        test.wait(Timing::LAB.refused - SECOND);
        assert_eq!(dials(&test), 1, "dialed again too early");
        test.wait(2 * SECOND);
        assert_eq!(dials(&test), 2, "not dialed again");
        assert!(!test.is_banned(1));
    }
}

/// Endless headers with almost no work. The node stores only their total work, and ends the
/// connection.
#[test]
fn endless_chain_of_low_work_takes_constant_memory_and_is_penalized() {
    let spec = ChainSpec { initial_difficulty: 1_000, ..(*easy_spec()).clone() };
    let mut test = TestNode::on(Arc::new(spec), Config::default());
    test.complete_handshake(1);
    let honest = chain_of(&test, 60);
    for block in &honest {
        test.receive(1, Message::NewBlock { block: Arc::clone(block) });
    }
    let tip = test.tip();
    assert_eq!(test.node.sync.ledger.tip().height, 60);
    test.connect(2);
    let hello = test.hello(2, 10_000_000, u128::MAX);
    test.receive(2, Message::Handshake { hello });
    let before = test.node.sync.ledger.headers();
    let mut last = Header { height: 0, ..honest[0].header };
    let mut parent = test.spec.genesis_id();
    let mut sent = 0;
    while !test.was_closed(2) && sent < 10_000_000 {
        let asked = test.take_sent(2);
        assert!(
            asked.iter().any(|message| matches!(&**message, Message::GetHeaders { .. })),
            "after {sent}: {asked:?}"
        );
        let headers: Vec<_> = (0..MAX_HEADERS)
            .map(|_| {
                // Any hash meets this difficulty.
                last = Header {
                    parent,
                    height: last.height + 1,
                    time: last.time + 1,
                    difficulty: 1,
                    ..last
                };
                parent = last.id();
                last
            })
            .collect();
        sent += headers.len() as u64;
        test.receive(2, Message::Headers { answer: true, headers });
        assert_eq!(test.node.sync.ledger.headers(), before, "after {sent} headers some are stored");
    }
    assert!(
        sent <= 2 * 60 + limits::LOW_WORK_HEADERS + 2 * MAX_HEADERS as u64,
        "{sent} headers were accepted"
    );
    assert_eq!(test.reputation(2), -2_000);
    assert_eq!(test.tip(), tip);
    assert!(!test.was_closed(1));
}

#[test]
fn excess_pings_are_ignored() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    for nonce in 0..1_100 {
        test.receive(1, Message::Ping { nonce, time: 0 });
    }
    // The peer starts to read after it has sent all of them.
    let mut outbox = Outbox::new();
    for message in test.take_sent(1) {
        outbox.push(message, 21, Priority::Critical, Time(0)).unwrap();
    }
    let pongs = std::iter::from_fn(|| outbox.pop(usize::MAX))
        .filter(|part| matches!(*part.message, Message::Pong { .. }));
    assert_eq!(pongs.count() as u64, limits::PING_BURST);
    assert!(!test.was_closed(1));
    test.now = test.now + SECOND;
    test.receive(1, Message::Ping { nonce: 7, time: 0 });
    assert!(
        test.take_sent(1).iter().any(|message| matches!(**message, Message::Pong { nonce: 7, .. }))
    );
}
