use super::*;
use crate::state::model::{
    self, ClockMode, ExpectationLine, FaultLine, LinkConditions, LinkEnd, NodeState, OutboxReading,
    RelayKind, TimelineLine, Verdict,
};
use crate::state::{LinkLine, RunEvent, limits};
use crate::testing::diagnosis::diagnose;
use crate::testing::run::{Run, block, id};
use rumormill_node::chain::{AccountId, NodeId};
use rumormill_node::proto::{
    BanReason, ConnectionId, Contribution, Direction, Misbehavior, NamedCount, OutboxStats,
    ReputationReason, Requested, StoredBlock, SyncPhase,
};

const SECOND: Duration = Duration::from_secs(1);
const MALFORMED: ReputationReason = ReputationReason::Misbehavior(Misbehavior::MalformedFrame);

#[test]
fn controls_appear_in_snapshots() {
    let mut run = Run::new(2);
    run.connect(10, 0, 1, 1);
    let text = "n0 killed".to_owned();
    let timeline = vec![TimelineLine {
        at: SECOND,
        text: text.clone(),
        done: false,
        ..TimelineLine::default()
    }];
    let expectations = vec![ExpectationLine::new("one tip", Verdict::Met, "3 s")];
    let fault = FaultLine {
        number: 1,
        nodes: vec![0],
        text,
        since: SECOND,
        until: Some(SECOND * 3),
        ..FaultLine::default()
    };
    let there = LinkConditions { latency: SECOND, ..LinkConditions::default() };
    let link = |from, to| LinkLine { from, to, there, ..LinkLine::default() };
    for control in [
        RunEvent::Timeline { lines: timeline.clone() },
        RunEvent::Expectations { lines: expectations.clone() },
        RunEvent::Faults { faults: vec![fault.clone()] },
        RunEvent::Clock { mode: ClockMode::Paused, speed_percent: 250 },
        RunEvent::Notice { text: "saved".to_owned() },
        // Links that do not exist are ignored.
        RunEvent::Links { links: vec![link(1, 0), link(5, 6)] },
    ] {
        run.apply(500, control);
    }
    let snapshot = run.snapshot(1_000);
    assert_eq!((&snapshot.timeline, &snapshot.expectations), (&timeline, &expectations));
    assert_eq!(snapshot.faults, [fault]);
    assert_eq!(snapshot.notice, Some((SECOND / 2, "saved".to_owned())));
    assert_eq!((snapshot.clock.mode, snapshot.clock.speed_percent), (ClockMode::Paused, 250));
    assert_eq!(snapshot.links.len(), 1);
    assert_eq!(
        snapshot.links[0].configured,
        Some((LinkConditions::default(), there)),
        "sorted like the ends of the link"
    );
}

#[test]
fn controls_are_logged() {
    let mut run = Run::new(2);
    for control in [
        RunEvent::Down { node: 1, reason: "killed manually".to_owned() },
        RunEvent::Paused { node: 0, paused: true },
        RunEvent::Lost { count: 3 },
        RunEvent::Log {
            level: LogLevel::Warn,
            node: Some(0),
            target: "net".to_owned(),
            text: "custom".to_owned(),
        },
        RunEvent::End,
    ] {
        run.apply(500, control);
    }
    let snapshot = run.snapshot(1_000);
    assert_eq!(snapshot.nodes[0].state, NodeState::Ok, "a paused node is not down");
    for text in ["down: killed manually", "paused", "3 events", "custom"] {
        let is_logged = snapshot
            .logs
            .iter()
            .any(|line| line.text.contains(text) && line.level == LogLevel::Warn);
        assert!(is_logged, "{text}: {:?}", snapshot.logs);
    }
    run.apply(1_000, RunEvent::Paused { node: 1, paused: false });
    assert_eq!(
        run.snapshot(1_000).nodes[1].reason.as_deref(),
        Some("killed manually"),
        "it is still down"
    );
}

#[test]
fn node_is_starting_until_its_first_event() {
    let run = RunInfo { nodes: vec!["a".to_owned()], ..RunInfo::default() };
    let mut run_state = RunState::new(&run);
    let snapshot = run_state.snapshot(Time(5_000_000));
    assert_eq!(snapshot.nodes[0].state, NodeState::Starting);
    assert_eq!(snapshot.problems, diagnose(&snapshot));
    assert_eq!(snapshot.clock.elapsed, Duration::from_secs(5));
    assert_eq!(run_state.snapshot(Time(5_000_000)).generation, snapshot.generation + 1);
}

#[test]
fn peer_events_update_the_connection() {
    let mut run = Run::new(2);
    run.connect(1_000, 0, 1, 4);
    run.event(
        1_500,
        0,
        Event::RoundTrip { connection: ConnectionId(4), time: Duration::from_micros(1_500) },
    );
    run.event(1_600, 0, Event::PeerHeight { connection: ConnectionId(4), height: 12 });
    run.event(
        1_700,
        0,
        Event::RequestSent { connection: ConnectionId(4), request: Requested::Block(12) },
    );
    for (delta, value) in [(200, 200), (-2_000, -1_800)] {
        run.event(
            1_800,
            0,
            Event::Reputation {
                connection: ConnectionId(4),
                peer: id(1),
                delta,
                value,
                reason: MALFORMED,
            },
        );
    }
    run.event(
        1_900,
        0,
        Event::Health { scores: vec![(ConnectionId(4), 87), (ConnectionId(5), 1)] },
    );
    run.event(
        1_900,
        0,
        Event::AddressesReceived { connection: ConnectionId(4), count: 14, known: 20 },
    );
    let counts = vec![NamedCount { name: "lookups".into(), count: 3 }];
    run.event(1_900, 0, Event::Connectivity { known: 20, tried: 9, counts });
    let address = "10.0.0.9".parse().unwrap();
    run.event(
        1_900,
        0,
        Event::AddressBanned {
            address,
            reason: BanReason::TooManyBannedIds,
            time: Duration::from_secs(9),
        },
    );
    let snapshot = run.snapshot(2_000);
    let peer = &snapshot.nodes[0].peers[0];
    assert_eq!((peer.connection, peer.node, peer.name.as_str()), (4, Some(1), "n1"));
    assert_eq!((peer.is_ready, peer.direction), (true, model::Direction::Outbound));
    assert_eq!((peer.rtt_history.as_slice(), peer.height), ([1_500].as_slice(), 12));
    assert_eq!(peer.last_request.as_deref(), Some("block 12"));
    assert_eq!(peer.last_received.as_deref(), Some("14 addresses"));
    assert_eq!(peer.connected_at, Duration::from_secs(1));
    assert_eq!(peer.reputation, -18.0);
    let newest = &peer.reputation_history[0];
    assert_eq!((newest.delta, &*newest.reason), (-20.0, "sent a malformed frame"));
    assert_eq!(peer.health, Some(87));
    let node = &snapshot.nodes[0];
    assert_eq!((node.known_addresses, node.tried_addresses), (20, 9));
    assert_eq!(node.connectivity, [("lookups".to_owned(), 3)]);
    assert_eq!(
        (node.bans[0].id.as_str(), node.bans[0].until),
        ("10.0.0.9", Duration::from_millis(10_900))
    );
    run.event(2_000, 0, Event::AddressUnbanned { address });
    assert!(run.snapshot(2_100).nodes[0].bans.is_empty());
    assert_eq!(snapshot.links.len(), 1);
    assert_eq!((snapshot.links[0].from, snapshot.links[0].to), (0, LinkEnd::Node(1)));
    assert!(snapshot.external_peers.is_empty());
}

#[test]
fn late_event_of_an_old_connection_does_not_affect_the_new_one() {
    let mut run = Run::new(2);
    run.connect(1_000, 0, 1, 4);
    run.connect(2_000, 0, 1, 5);
    run.disconnect(2_100, 0, 1, 4);
    run.disconnect(2_200, 0, 1, 4);
    run.event(
        2_300,
        0,
        Event::RoundTrip { connection: ConnectionId(4), time: Duration::from_secs(9) },
    );
    run.event(
        2_300,
        0,
        Event::Reputation {
            connection: ConnectionId(4),
            peer: id(1),
            delta: -1,
            value: -1,
            reason: MALFORMED,
        },
    );
    let snapshot = run.snapshot(3_000);
    let peers = &snapshot.nodes[0].peers;
    assert_eq!(peers.len(), 1);
    assert_eq!((peers[0].connection, peers[0].rtt, peers[0].reputation), (5, None, 0.0));
    assert_eq!(snapshot.nodes[1].peers.len(), 2, "the other end has not reported the disconnect");
}

#[test]
fn reputation_decays_between_events() {
    let mut run = Run::new(2);
    run.connect(1_000, 0, 1, 4);
    run.event(
        2_000,
        0,
        Event::Reputation {
            connection: ConnectionId(4),
            peer: id(1),
            delta: 800,
            value: 800,
            reason: ReputationReason::Contribution(Contribution::Block),
        },
    );
    for (minutes, value) in [(0, 8.0), (5, 6.0), (10, 4.0), (20, 2.0), (600, 0.0)] {
        let snapshot = run.snapshot(2_000 + minutes * 60_000);
        let peer = &snapshot.nodes[0].peers[0];
        assert_eq!(
            (peer.reputation, peer.reputation_history[0].value),
            (value, 8.0),
            "after {minutes} min"
        );
    }
}

#[test]
fn reconnecting_peer_keeps_its_reputation_until_its_ban_ends() {
    let mut run = Run::new(2);
    let misbehavior = |connection, value| Event::Reputation {
        connection: ConnectionId(connection),
        peer: id(1),
        delta: -2_000,
        value,
        reason: MALFORMED,
    };
    let reputation = |run: &mut Run, at| {
        let snapshot = run.snapshot(at);
        let peer = &snapshot.nodes[0].peers[0];
        (peer.connection, peer.reputation.round(), peer.reputation_history.len())
    };
    run.connect(1_000, 0, 1, 4);
    run.event(1_100, 0, misbehavior(4, -2_000));
    run.disconnect(1_200, 0, 1, 4);
    run.connect(2_000, 0, 1, 5);
    assert_eq!(reputation(&mut run, 2_100), (5, -20.0, 1));
    run.event(2_200, 0, misbehavior(5, -4_000));
    // One of two connections with the same peer ends.
    run.connect(2_300, 0, 1, 6);
    run.disconnect(2_400, 0, 1, 5);
    assert_eq!(reputation(&mut run, 2_500), (6, -40.0, 2));
    run.event(2_600, 0, misbehavior(6, -6_000));
    run.event(
        2_600,
        0,
        Event::Banned {
            peer: id(1),
            reason: BanReason::Misbehavior(Misbehavior::MalformedFrame),
            time: Duration::from_secs(10),
        },
    );
    run.disconnect(2_700, 0, 1, 6);
    run.event(12_700, 0, Event::Unbanned { peer: id(1) });
    run.connect(12_800, 0, 1, 7);
    assert_eq!(reputation(&mut run, 12_900), (7, 0.0, 0));
}

#[test]
fn connection_between_nodes_is_listed_once() {
    let mut run = Run::new(2);
    run.connect(1_000, 0, 1, 4);
    run.disconnect(2_000, 1, 0, 4);
    run.disconnect(2_001, 0, 1, 4);
    run.connect_end(3_000, 0, id(77), 9, Direction::Inbound);
    run.disconnect(4_000, 0, 77, 9);
    let snapshot = run.snapshot(5_000);
    let lines: Vec<_> =
        snapshot.relays.iter().map(|relay| (relay.kind, relay.path.join(">"))).collect();
    let external_peer = ":8077";
    assert_eq!(
        lines,
        [
            (RelayKind::Disconnect, format!("n0>{external_peer}")),
            (RelayKind::Connect, format!("{external_peer}>n0")),
            (RelayKind::Disconnect, "n1>n0".to_owned()),
            (RelayKind::Connect, "n0>n1".to_owned()),
        ]
    );
}

#[test]
fn disconnect_from_a_killed_node_is_listed() {
    let mut run = Run::new(2);
    run.connect(1_000, 0, 1, 4);
    run.apply(2_000, RunEvent::Down { node: 1, reason: "killed manually".to_owned() });
    run.disconnect(2_100, 0, 1, 4);
    // Late events from the killed node's tasks are ignored.
    run.connect_end(2_200, 1, id(0), 8, Direction::Inbound);
    run.event(2_300, 1, Event::Stopped);
    let snapshot = run.snapshot(3_000);
    assert_eq!(snapshot.relays[0].kind, RelayKind::Disconnect);
    let node = &snapshot.nodes[1];
    assert_eq!((node.state, node.reason.as_deref()), (NodeState::Down, Some("killed manually")));
    assert_eq!(node.state_since, Duration::from_secs(2));
    assert!(node.peers.is_empty() && snapshot.links.is_empty());
}

#[test]
fn restart_resets_the_node_but_not_the_totals() {
    let mut run = Run::new(2);
    run.connect(500, 0, 1, 4);
    run.mined(600, 0, 1, 1);
    run.traffic(1_000, 0, &[(4, 1_000)]);
    run.event(1_500, 0, Event::Stopped);
    assert_eq!(run.snapshot(1_600).nodes[0].reason.as_deref(), Some("stopped"));
    run.started(2_000, 0, 1);
    let snapshot = run.snapshot(2_100);
    let node = &snapshot.nodes[0];
    assert_eq!((node.state, node.state_since), (NodeState::Ok, Duration::from_secs(2)));
    assert_eq!((node.peers.len(), node.blocks_mined, node.height), (0, 0, 1));
    assert_eq!((node.reason.as_deref(), node.name.as_str()), (None, "n0"));
    assert!(!node.traffic.is_empty());
    assert_eq!(snapshot.totals.duplicates, 3);
}

#[test]
fn bans_are_listed_until_they_end() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 4);
    run.event(
        900,
        0,
        Event::Reputation {
            connection: ConnectionId(4),
            peer: id(1),
            delta: -9_300,
            value: -5_200,
            reason: ReputationReason::Misbehavior(Misbehavior::MalformedFrame),
        },
    );
    for (peer, seconds) in [(1, 10), (50, 60), (51, 600)] {
        let (reason, time) =
            (BanReason::Misbehavior(Misbehavior::MalformedFrame), Duration::from_secs(seconds));
        run.event(1_000, 0, Event::Banned { peer: id(peer), reason, time });
    }
    let snapshot = run.snapshot(2_000);
    assert_eq!(snapshot.nodes[0].bans.len(), 3);
    assert_eq!(snapshot.nodes[0].bans[0].name, "n1");
    assert_eq!(snapshot.nodes[0].bans[0].until, Duration::from_secs(11));
    let ban = snapshot
        .relays
        .iter()
        .find(|relay| relay.path == ["n0", "n1"] && relay.kind == RelayKind::Ban)
        .unwrap();
    assert_eq!(ban.note, "sent a malformed frame, 10 s, reputation 41 -> -52");
    run.event(3_000, 0, Event::Unbanned { peer: id(51) });
    let snapshot = run.snapshot(12_000);
    assert_eq!(
        snapshot.nodes[0].bans.iter().map(|ban| ban.name.clone()).collect::<Vec<_>>(),
        [id(50).short()]
    );
}

#[test]
fn ban_by_the_user_names_no_change_of_the_reputation() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 4);
    let reason = ReputationReason::Contribution(Contribution::Block);
    run.event(
        900,
        0,
        Event::Reputation {
            connection: ConnectionId(4),
            peer: id(1),
            delta: 100,
            value: 100,
            reason,
        },
    );
    run.event(
        1_000,
        0,
        Event::Banned { peer: id(1), reason: BanReason::UserRequest, time: SECOND * 10 },
    );
    let snapshot = run.snapshot(2_000);
    let ban = snapshot.relays.iter().find(|relay| relay.kind == RelayKind::Ban).unwrap();
    assert!(ban.note.ends_with("10 s"), "{}", ban.note);
}

#[test]
fn peer_is_at_least_as_high_as_its_own_block() {
    let mut run = Run::new(3);
    run.connect(0, 0, 1, 4);
    run.connect(0, 0, 2, 5);
    let (connection, peer, miner) = (ConnectionId(4), id(1), id(2).account());
    let (transactions, size, difficulty, stream, age) = Default::default();
    let (id, parent) = (block(7), block(6));
    let received = Event::BlockReceived {
        id,
        parent,
        height: 7,
        transactions,
        size,
        difficulty,
        stream,
        age,
        miner,
        connection,
        peer,
        header: None,
    };
    run.event(100, 0, received);
    run.event(200, 0, Event::PeerHeight { connection: ConnectionId(5), height: 6 });
    assert_eq!(run.snapshot(1_000).nodes[0].peer(5).unwrap().height, 7);
}

#[test]
fn external_peers_are_sorted_and_linked() {
    let mut run = Run::new(2);
    for (connection, peer) in [(1, 90), (2, 80), (3, 85)] {
        run.connect_end(100, 0, id(peer), connection, Direction::Outbound);
    }
    run.connect_end(100, 1, id(80), 1, Direction::Outbound);
    let snapshot = run.snapshot(200);
    let names: Vec<_> =
        snapshot.external_peers.iter().map(|external_peer| external_peer.name.clone()).collect();
    assert_eq!(names, [":8080", ":8085", ":8090"]);
    let links: Vec<_> = snapshot.links.iter().map(|link| (link.from, link.to)).collect();
    use LinkEnd::ExternalPeer;
    assert_eq!(
        links,
        [(0, ExternalPeer(0)), (0, ExternalPeer(1)), (0, ExternalPeer(2)), (1, ExternalPeer(0))]
    );
}

#[test]
fn external_peer_that_starts_as_a_node_gets_its_name() {
    let mut run = Run::new(1);
    run.connect_end(100, 0, id(1), 1, Direction::Outbound);
    assert_eq!(run.snapshot(200).external_peers.len(), 1);
    run.started(300, 1, 0);
    let snapshot = run.snapshot(400);
    assert!(snapshot.external_peers.is_empty());
    assert_eq!(snapshot.nodes[0].peers[0].name, "n1");
}

#[test]
fn cut_link_is_listed_with_and_without_a_connection() {
    let mut run = Run::new(3);
    run.connect(0, 0, 1, 4);
    run.apply(0, RunEvent::Cuts { pairs: vec![(1, 0), (2, 1)] });
    let snapshot = run.snapshot(100);
    let links: Vec<_> = snapshot.links.iter().map(|link| (link.from, link.to, link.cut)).collect();
    assert_eq!(links, [(0, LinkEnd::Node(1), true), (1, LinkEnd::Node(2), true)]);
}

#[test]
fn debug_lines_do_not_displace_warnings() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(9), 1, Direction::Outbound);
    run.event(1, 0, Event::Warning { text: "important".into() });
    for number in 0..5_000 {
        run.event(2 + number, 0, Event::Mining { height: number, difficulty: 1 });
    }
    let snapshot = run.snapshot(6_000);
    assert!(
        snapshot.logs.iter().any(|line| line.text == "important" && line.level == LogLevel::Warn)
    );
    assert!(snapshot.logs.windows(2).all(|pair| pair[0].at <= pair[1].at));
    for number in 0..5_000 {
        run.event(7_000, 0, Event::Warning { text: format!("{number}") });
    }
    let snapshot = run.snapshot(8_000);
    let count = |level| snapshot.logs.iter().filter(|line| line.level == level).count();
    assert_eq!(
        [LogLevel::Warn, LogLevel::Debug].map(count),
        [limits::LOG_LINES, limits::DEBUG_LOG_LINES]
    );
    run.run_state.log_level = LogLevel::Warn;
    run.event(9_000, 0, Event::Mining { height: 77, difficulty: 7_777 });
    assert!(!run.snapshot(9_000).logs.iter().any(|line| line.text.contains("7777")));
}

#[test]
fn generated_payments_displace_no_warning_and_no_payment_of_a_user() {
    use rumormill_node::chain::{BlockId, ChainSpec, PaymentStatus, Transfer, TxId};
    let received = |amount| {
        let transfer = Transfer {
            chain: ChainSpec::lab().chain,
            from: id(8).account(),
            to: id(9).account(),
            amount,
            fee: 1,
            nonce: 0,
        };
        let status = PaymentStatus::Confirmed { block: BlockId([1; 32]), height: 1 };
        Event::Payment {
            id: TxId([1; 32]),
            transfer,
            status,
            is_kept: false,
            is_received: true,
            age: Duration::ZERO,
        }
    };
    let mut run = Run::new(1);
    run.event(1, 0, Event::Warning { text: "important".into() });
    run.event(1, 0, received(1_250));
    (0..2 * limits::LOG_LINES).for_each(|_| run.event(2, 0, received(25)));
    let logs = &run.snapshot(3).logs;
    assert!(
        ["important", "12.50"].iter().all(|text| logs.iter().any(|line| line.text.contains(text)))
    );
}

#[test]
fn blocks_of_a_synchronization_do_not_displace_other_log_lines() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 4);
    run.sync(1_000, 0, SyncPhase::Blocks, 0, 1_000);
    run.body(2_000, 0, 5, 5, (1, 4));
    run.body(3_000, 0, 1_000, 1_000, (1, 4));
    let snapshot = run.snapshot(3_000);
    let blocks = snapshot.logs.iter().filter(|line| line.text.starts_with("received block"));
    assert_eq!(
        blocks.map(|line| line.level).collect::<Vec<_>>(),
        [LogLevel::Debug, LogLevel::Info]
    );
}

#[test]
fn dropped_events_are_logged() {
    let mut run = Run::new(1);
    run.apply(10, RunEvent::Lost { count: 3 });
    let snapshot = run.snapshot(11);
    let line = snapshot.logs.last().unwrap();
    assert!(line.level == LogLevel::Warn && line.text.starts_with("3 events"), "{}", line.text);
}

#[test]
fn events_of_unknown_nodes_and_before_the_start_are_accepted() {
    let mut run = Run::new(1);
    run.run_state.observe(&NodeEvent { at: Time(0), node: 3, event: Event::Stopped });
    run.disconnect(0, 0, 5, 77);
    run.traffic(0, 0, &[]);
    let snapshot = run.snapshot(0);
    assert_eq!(snapshot.nodes.len(), 2);
    assert_eq!((snapshot.nodes[1].index, snapshot.nodes[1].name.as_str()), (3, "n3"));
}

#[test]
fn packet_loss_covers_both_directions_and_a_recent_window() {
    let mut run = Run::new(3);
    run.connect(0, 0, 1, 4);
    run.connect(0, 1, 2, 5);
    run.connect_end(0, 2, id(9), 6, Direction::Outbound);
    let loss =
        |connection, sent, lost| Event::Loss { connection: ConnectionId(connection), sent, lost };
    run.event(1_000, 0, loss(4, 100, 10));
    run.event(1_000, 1, loss(4, 300, 90));
    run.event(2_000, 2, loss(6, 50, 0));
    let lost =
        |snapshot: &Snapshot| snapshot.links.iter().map(|link| link.lost).collect::<Vec<_>>();
    let snapshot = run.snapshot(2_000);
    assert_eq!(lost(&snapshot), [Some(250_000), None, Some(0)]);
    assert_eq!(snapshot.totals.drops, 100);
    // Older losses have left the window.
    run.event(30_000, 1, loss(4, 400, 95));
    assert_eq!(lost(&run.snapshot(32_000)), [Some(50_000), None, Some(0)]);
    assert_eq!(lost(&run.snapshot(61_000)), [None, None, None]);
    assert_eq!(run.snapshot(61_000).totals.drops, 105);
    // Unknown connections and falling counters are ignored.
    run.event(62_000, 0, loss(77, 9, 9));
    run.event(62_000, 0, loss(4, 1, 0));
    assert_eq!(
        (lost(&run.snapshot(62_000)), run.snapshot(62_000).totals.drops),
        (vec![None, None, None], 105)
    );
}

#[test]
fn dropped_messages_are_counted_over_all_connections() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 4);
    let outbox = |dropped| {
        let age = Duration::from_secs(2);
        Event::Outbox {
            connection: ConnectionId(4),
            stats: OutboxStats { messages: 1_000, bytes: 9, age, dropped },
        }
    };
    run.event(1_000, 0, outbox(3));
    run.event(2_000, 0, outbox(10));
    run.event(2_000, 1, outbox(5));
    run.disconnect(3_000, 0, 1, 4);
    run.connect_end(4_000, 0, id(1), 4, Direction::Outbound);
    run.event(5_000, 0, outbox(2));
    assert_eq!(run.snapshot(5_000).totals.drops, 17, "the counter of a new connection starts at 0");
    assert_eq!(
        run.snapshot(5_000).nodes[0].peers[0].outbox,
        OutboxReading { messages: 1_000, bytes: 9, age: Duration::from_secs(2), dropped: 2 }
    );
}

#[test]
fn stored_blocks_are_shown() {
    let mut run = Run::new(1);
    let stored = |height: u64| StoredBlock {
        id: block(3 - height),
        parent: block(4 - height),
        height,
        miner: AccountId(id(1).0),
        difficulty: 100,
        age: Duration::ZERO,
        transactions: 7,
        size: 900,
        header: None,
    };
    run.started(1_000, 0, 3);
    run.event(1_000, 0, Event::StoredBlocks { blocks: (1..=3).map(stored).collect() });
    // The miner starts later.
    run.started(1_100, 1, 0);
    let snapshot = run.snapshot(2_000);
    let heights =
        |blocks: &[model::BlockLine]| blocks.iter().map(|block| block.height).collect::<Vec<_>>();
    assert_eq!(heights(&snapshot.nodes[0].blocks), [3, 2, 1]);
    assert_eq!(snapshot.chain.iter().map(|block| &*block.miner).collect::<Vec<_>>(), ["n1"; 3]);
    assert_eq!((snapshot.chain[2].transactions, snapshot.chain[2].size), (7, 900));
}

#[test]
fn single_node_is_called_by_its_port_and_its_stored_blocks_keep_their_age() {
    use crate::state::default_name;
    use rumormill_node::chain::{AccountId, BlockId};
    let (id, tip) = (NodeId([7; 32]), BlockId([1; 32]));
    let mut state =
        RunState::new(&RunInfo { nodes: vec![default_name(&id)], ..RunInfo::default() });
    let age = Duration::from_secs(600);
    let stored = StoredBlock {
        transactions: 0,
        size: 0,
        id: tip,
        parent: BlockId::default(),
        height: 1,
        miner: AccountId(id.0),
        difficulty: 1,
        age,
        header: None,
    };
    for event in [
        Event::Started { id, height: 1, tip, balance: 0, max_peers: 8, mining: None, rules: None },
        Event::StoredBlocks { blocks: vec![stored] },
        Event::Listening { address: "0.0.0.0:8081".parse().unwrap() },
    ] {
        state.observe(&NodeEvent { at: Time::default(), node: 0, event });
    }
    let snapshot = state.snapshot(Time::default() + Duration::from_secs(3));
    let (node, block) = (&snapshot.nodes[0], &snapshot.chain[0]);
    assert_eq!((&*node.name, node.stable_name(), &*block.miner), (":8081", "70707070", ":8081"));
    assert_eq!(block.age_at(snapshot.clock.elapsed), Duration::from_secs(603));
}

#[test]
fn people_see_the_start_of_an_id_and_programs_the_same_name_as_ever() {
    let id = NodeId([7; 32]);
    let mut state = RunState::new(&RunInfo {
        nodes: vec![crate::state::default_name(&id)],
        ..RunInfo::default()
    });
    let event = Event::Started {
        id,
        height: 0,
        tip: Default::default(),
        balance: 0,
        max_peers: 8,
        mining: None,
        rules: None,
    };
    state.observe(&NodeEvent { at: Time::default(), node: 0, event });
    let node = &state.snapshot(Time::default()).nodes[0];
    assert_eq!((&*node.name, node.stable_name()), ("07070707", "70707070"));
}

#[test]
fn repeated_penalty_has_the_same_log_line() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 1);
    run.penalize(100, 0, 1, 1);

    let snapshot = run.snapshot(200);
    let [.., first, second] = &snapshot.logs[..] else { panic!("{:?}", snapshot.logs) };
    assert!(first.text.starts_with("n1 lost 5"), "{first:?}");
    assert_eq!(first.text, second.text);
}
