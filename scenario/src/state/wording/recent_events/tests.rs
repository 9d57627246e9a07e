use crate::state::model::{Direction, RelayKind, SyncPhase, Viewpoint};
use crate::state::records::RunKind;
use crate::state::{Incident, RunEvent};
use crate::testing::run::{Run, block, id};
use rumormill_node::proto::{BanReason, ConnectionId, DisconnectReason, Event, PeerTraffic};
use rumormill_node::wire::GoodbyeReason;
use std::time::Duration;

fn texts(run: &mut Run, millis: u64) -> Vec<String> {
    run.snapshot(millis).events.iter().map(|event| event.text.clone()).collect()
}

fn alice() -> Run {
    let mut run = Run::of_kind(RunKind::Node, &["alice"], 1_700_000_000);
    run.started(0, 0, 0);
    run
}

fn close(
    run: &mut Run,
    millis: u64,
    (node, peer): (u32, u32),
    connection: u64,
    reason: DisconnectReason,
) {
    let connection = ConnectionId(connection);
    let address = ([127, 0, 0, 1], 8_080).into();
    let traffic = PeerTraffic::default();
    run.event(
        millis,
        node,
        Event::Disconnected { connection, peer: id(peer), address, reason, query: false, traffic },
    );
}

const TIMEOUT: DisconnectReason = DisconnectReason::PingTimeout(Duration::from_secs(42));

fn single_node() -> Run {
    let mut run = Run::new(1);
    run.run_state.base.seed = None;
    run.run_state.base.host.viewpoint = Viewpoint::OwnNode;
    run
}

#[test]
fn links_that_change_together_are_one_event() {
    let mut run = Run::new(4);
    run.connect(100, 0, 1, 1);
    run.connect(100, 2, 3, 2);
    // A link that comes up again counts once.
    [(0, 3), (1, 4), (1, 5)]
        .into_iter()
        .for_each(|(peer, connection)| run.connect(10_000, 3, peer, connection));
    run.connect(20_000, 1, 2, 9);
    assert_eq!(
        texts(&mut run, 21_000),
        ["n1 and n2 connected", "n3 connected to 2 peers", "2 links came up"]
    );
    run.disconnect(30_000, 1, 2, 9);
    run.disconnect(30_010, 2, 1, 9);
    let events = texts(&mut run, 31_000);
    assert!(events.len() == 4 && events[0].starts_with("n2 left n1: "), "{events:?}");
}

#[test]
fn same_event_on_many_nodes_is_one_row() {
    let mut run = Run::of_kind(RunKind::Watch, &["ann", "ben", "cyd", "dee", "eve"], 1_700_000_000);
    for node in 0..5 {
        run.started(0, node, 0);
    }
    for node in 1..5 {
        run.connect(100, node, 0, node.into());
        run.disconnect(10_000 + 2_000 * u64::from(node), node, 0, node.into());
    }
    for (node, millis) in [(1, 60_000), (2, 62_999), (3, 63_000)] {
        run.event(millis, node, Event::Stopped);
    }

    let expected = ["dee stopped", "ben and cyd stopped", "ann left 4 peers: closed by the peer"];
    assert_eq!(texts(&mut run, 64_000)[..3], expected);
}

#[test]
fn watched_node_has_only_its_own_events() {
    let mut run = Run::of_kind(RunKind::Watch, &["ann", "ben", "cyd"], 1_700_000_000);
    for node in 0..3 {
        run.started(0, node, 0);
    }
    run.connect(100, 0, 1, 1);
    run.connect(100, 1, 2, 2);

    let own = run.snapshot(1_000).nodes[0].events.clone().unwrap();
    assert_eq!(
        own.iter().map(|event| event.text.as_str()).collect::<Vec<_>>(),
        ["ben joined", "started"]
    );
}

#[test]
fn faults_and_their_effects_are_listed() {
    let mut run = Run::new(2);
    run.apply(10_000, RunEvent::fault("fault #1: kill n1".to_owned()));
    run.apply(10_000, RunEvent::Down { node: 1, reason: "killed".to_owned() });
    run.started(20_000, 1, 0);
    assert_eq!(texts(&mut run, 21_000), ["n1 started", "n1 is down: killed", "fault #1: kill n1"]);
}

#[test]
fn node_that_runs_again_is_not_listed_as_down() {
    let mut run = Run::new(2);
    for (node, down, up) in [(0, 100, 1_200), (1, 1_500, 2_600), (1, 3_000, 3_010)] {
        run.apply(down, RunEvent::Down { node, reason: "killed".to_owned() });
        run.started(up, node, 0);
    }
    assert_eq!(
        texts(&mut run, 4_000),
        [
            "n1 started (2 times in 0 s)",
            "n1 went down (2 times in 1 s)",
            "n0 started",
            "n0 is down: killed"
        ]
    );
}

#[test]
fn neither_traffic_nor_restless_peers_displace_a_ban() {
    let mut run = single_node();
    run.event(
        100,
        0,
        Event::Banned {
            peer: id(9),
            reason: BanReason::UserRequest,
            time: Duration::from_secs(600),
        },
    );
    for round in 1..=300 {
        run.mined(round * 1_000, 0, round, round);
        run.connect_end(round * 1_000, 0, id(7), round, Direction::Inbound);
        run.disconnect(round * 1_000 + 500, 0, 7, round);
    }
    let events = texts(&mut run, 301_000);
    assert!(
        events[0].starts_with(":8007 disconnected 300 times") && events[1] == ":8007 joined",
        "{events:?}"
    );
    assert_eq!(
        events.last(),
        Some(&format!("{} was banned: requested by the user", id(9).short()))
    );
}

#[test]
fn peers_that_come_and_go_together_are_one_event() {
    let mut run = Run::of_kind(RunKind::Node, &["alice"], 1_700_000_000);
    run.started(0, 0, 0);
    (1..=4).for_each(|peer| run.connect_end(100, 0, id(peer), peer.into(), Direction::Inbound));
    (1..=2).for_each(|peer| run.disconnect(10_000, 0, peer, peer.into()));
    run.connect_end(94_000, 0, id(2), 5, Direction::Inbound);
    let expected = [
        ":8002 is back after 1m 24s",
        ":8001 and :8002 left: closed by the peer",
        "4 peers joined",
        "started",
    ];
    assert_eq!(texts(&mut run, 95_000), expected);
}

#[test]
fn row_is_dated_when_it_has_happened_to_all_that_it_names() {
    let mut run = alice();
    run.connect_end(10_000, 0, id(1), 1, Direction::Inbound);
    run.connect_end(12_000, 0, id(2), 2, Direction::Inbound);

    let snapshot = run.snapshot(13_000);
    assert_eq!(snapshot.events[0].text, ":8001 and :8002 joined");
    assert_eq!(snapshot.events[0].at, Duration::from_secs(12));
}

#[test]
fn row_does_not_move_past_a_later_event_of_its_peer() {
    let mut run = alice();
    run.connect_end(10_000, 0, id(1), 1, Direction::Inbound);
    run.disconnect(11_000, 0, 1, 1);
    run.connect_end(12_000, 0, id(2), 2, Direction::Inbound);

    let expected = [":8002 joined", ":8001 left: closed by the peer", ":8001 joined", "started"];
    assert_eq!(texts(&mut run, 13_000), expected);
}

#[test]
fn only_a_long_download_is_an_event() {
    let mut run = single_node();
    run.connect_end(500, 0, id(7), 7, Direction::Outbound);
    for (start, from, to) in [(1_000, 0, 2_000), (20_000, 2_000, 2_002)] {
        run.sync(start, 0, SyncPhase::Headers, from, to);
        run.sync(start + 1_000, 0, SyncPhase::Blocks, from, to);
        for height in from + 1..=to {
            run.received(start + 2_000, 0, height, height, (7, 7));
        }
        run.sync(start + 11_000, 0, SyncPhase::Synced, to, to);
    }
    assert_eq!(downloads(&mut run), ["downloaded 2,000 blocks in 11.0 s"]);
}

#[test]
fn own_blocks_are_no_download() {
    let mut run = single_node();
    run.sync(0, 0, SyncPhase::Idle, 0, 0);
    for height in 1..=16 {
        run.mined(1_000 * height, 0, height, height);
    }
    run.connect_end(20_000, 0, id(7), 7, Direction::Inbound);
    run.sync(20_000, 0, SyncPhase::Synced, 16, 16);
    assert_eq!(downloads(&mut run), [""; 0]);
}

fn downloads(run: &mut Run) -> Vec<String> {
    texts(run, 40_000).into_iter().filter(|text| text.starts_with("downloaded")).collect()
}

#[test]
fn departure_says_who_ended_the_connection() {
    let reasons = [
        (TIMEOUT, "dropped :8001: no pong within 42 s"),
        (DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown), ":8001 left: it shut down"),
        (DisconnectReason::ConnectionReset, "lost :8001: connection reset"),
    ];
    for (reason, expected) in reasons {
        let mut run = alice();
        run.connect_end(100, 0, id(1), 1, Direction::Inbound);
        run.event(200, 0, Event::Health { scores: vec![(ConnectionId(1), 100)] });
        close(&mut run, 1_000, (0, 1), 1, reason);
        assert_eq!(texts(&mut run, 2_000)[0], expected);

        let snapshot = run.snapshot(2_000);
        let absent = &snapshot.nodes[0].absent_peers[0];
        assert!(expected.contains(absent.ended_by.unwrap().verb()));
        assert_eq!(absent.last_seen.as_ref().unwrap().health, None);
    }
}

#[test]
fn departure_in_an_earlier_journal_blames_nobody() {
    let mut run = alice();
    let peer = format!(r#"{{"id":"{}","name":"erin"}}"#, id(1));
    let line = format!(r#"{{"at":5,"what":"left","peer":{peer},"reason":"no pong within 42 s"}}"#);
    let incident: Incident = serde_json::from_str(&line).unwrap();
    run.apply(0, RunEvent::Incidents { node: 0, incidents: vec![incident] });
    assert_eq!(texts(&mut run, 1_000), ["started", "lost erin: no pong within 42 s"]);
}

#[test]
fn link_that_keeps_dropping_is_one_row_although_both_ends_report_it() {
    let mut watcher = Run::of_kind(RunKind::Watch, &["n0", "n1"], 1_700_000_000);
    for node in 0..2 {
        watcher.started(0, node, 0);
    }

    for mut run in [watcher, Run::new(2)] {
        run.connect(100, 0, 1, 0);
        for round in 1..=20 {
            close(&mut run, round * 10_000, (1, 0), round - 1, TIMEOUT);
            run.disconnect(round * 10_000 + 4_000, 0, 1, round - 1);
            run.connect(round * 10_000 + 5_000, 0, 1, round);
        }
        let folded = "n0 and n1 disconnected 20 times in 3m 15s and are back; last: n1 dropped \
                      n0: no pong within 42 s";
        assert_eq!(texts(&mut run, 206_000)[..2], [folded, "n0 and n1 connected"]);
    }
}

#[test]
fn repeat_after_a_long_calm_is_news() {
    let mut run = alice();
    for minute in [1, 2, 40] {
        run.connect_end(minute * 60_000, 0, id(1), minute, Direction::Inbound);
        close(&mut run, minute * 60_000 + 5_000, (0, 1), minute, TIMEOUT);
    }
    let events = texts(&mut run, 41 * 60_000);
    assert_eq!(events[..2], ["dropped :8001: no pong within 42 s", ":8001 is back after 37m 55s"]);
    assert!(events[2].starts_with(":8001 disconnected 2 times in 1m"), "{events:?}");
}

#[test]
fn closing_a_duplicate_is_a_departure_only_if_no_connection_takes_over() {
    for reason in [DisconnectReason::Duplicate, DisconnectReason::Goodbye(GoodbyeReason::Duplicate)]
    {
        let mut run = alice();
        run.connect_end(100, 0, id(1), 1, Direction::Inbound);
        close(&mut run, 1_000, (0, 1), 1, reason.clone());
        assert_eq!(run.snapshot(1_100).nodes[0].absent_peers, []);
        run.connect_end(1_200, 0, id(1), 2, Direction::Outbound);
        assert_eq!(texts(&mut run, 10_000), [":8001 joined", "started"]);
        assert_eq!(
            run.snapshot(10_000).relays.iter().map(|row| row.kind).collect::<Vec<_>>(),
            [RelayKind::Connect]
        );

        close(&mut run, 20_000, (0, 1), 2, reason);
        let snapshot = run.snapshot(25_000);
        assert!(snapshot.events[0].text.contains("another connection"), "{:?}", snapshot.events);
        assert_eq!(
            (snapshot.events[0].at.as_secs(), snapshot.nodes[0].absent_peers.len()),
            (20, 1)
        );
        assert_eq!(snapshot.relays[0].kind, RelayKind::Disconnect);
    }
}

#[test]
fn node_with_a_new_identity_has_not_restarted() {
    let mut run = Run::of_kind(RunKind::Watch, &["dave"], 1_700_000_000);
    run.started(0, 0, 0);
    run.event(5_000, 0, Event::Stopped);
    let started = Event::Started {
        id: id(9),
        height: 0,
        tip: block(0),
        balance: 0,
        max_peers: 8,
        mining: None,
        rules: None,
    };
    run.event(9_000, 0, started);

    assert_eq!(texts(&mut run, 10_000), ["started with a new identity", "stopped", "started"]);
    assert_eq!(run.snapshot(10_000).nodes[0].record.as_ref().unwrap().restarts, 0);
}
