use super::*;
use crate::testing::run::{block, id, transaction};
use rumormill_node::chain::{BlockError, PoolError};
use rumormill_node::proto::{
    BanReason, Contribution, DialError, Direction, DisconnectReason, Misbehavior, NodeCondition,
    PeerTraffic, ReputationReason, Requested, SubmitError, SyncPhase,
};
use std::io::Error;

/// 2026-11-20T18:10:08.123Z
const AT: Time = Time(1_795_198_208_123_000);

fn names() -> Names {
    let mut names = Names::new(&["n0", "n1", "n2", "alice"].map(str::to_owned));
    names.set_id(3, id(3));
    names
}

fn node_event(event: Event) -> NodeEvent {
    NodeEvent { at: AT, node: 0, event }
}

/// Events with the text of their plain line, and whether they have a JSON line.
fn events_with_lines() -> Vec<(Event, Option<&'static str>, bool)> {
    let address: std::net::SocketAddr = "127.0.0.1:8080".parse().unwrap();
    let connection = ConnectionId(5);
    let (peer, external_peer) = (id(3), id(9));
    let reason = || DisconnectReason::ConnectionReset;
    vec![
        (
            Event::Started {
                id: peer,
                height: 7,
                tip: block(1),
                balance: 100,
                max_peers: 40,
                mining: Some(2_000),
                rules: None,
            },
            Some("started as 00000003 at height 7, mining at 2000 hashes per second"),
            true,
        ),
        (Event::Listening { address }, Some("listening on 127.0.0.1:8080"), true),
        (Event::Mapped { address }, Some("reachable from outside at 127.0.0.1:8080"), true),
        (
            Event::Unmapped { address },
            Some("no longer reachable from outside at 127.0.0.1:8080"),
            true,
        ),
        (Event::Connecting { address }, Some("connecting to 127.0.0.1:8080"), true),
        (
            Event::DialFailed {
                address,
                reason: DialError::Refused,
                retry_in: Duration::from_millis(1_630),
            },
            Some("cannot connect to 127.0.0.1:8080: connection refused; trying again in 1.6 s"),
            true,
        ),
        (
            Event::Connected { connection, address, direction: Direction::Outbound, peer },
            Some("connected to 127.0.0.1:8080 (alice)"),
            true,
        ),
        (
            Event::Connected {
                connection,
                address,
                direction: Direction::Inbound,
                peer: external_peer,
            },
            None,
            true,
        ),
        (
            Event::NewPeer {
                connection,
                peer: external_peer,
                address,
                agent: "x/1\u{1b}[31m".into(),
                version: 1,
                height: 12,
            },
            Some("new peer 00000009 at 127.0.0.1:8080: x/1\u{fffd}[31m, protocol 1, height 12"),
            true,
        ),
        (
            Event::Disconnected {
                connection,
                peer,
                address,
                reason: reason(),
                query: false,
                traffic: PeerTraffic::default(),
            },
            Some("disconnected from alice (127.0.0.1:8080): connection reset"),
            true,
        ),
        (
            Event::Disconnected {
                connection,
                peer,
                address,
                reason: reason(),
                query: true,
                traffic: PeerTraffic::default(),
            },
            None,
            true,
        ),
        (Event::RoundTrip { connection, time: Duration::from_micros(1_234) }, None, false),
        (Event::PeerHeight { connection, height: 3 }, None, false),
        (
            Event::Reputation {
                connection,
                peer,
                delta: -2_000,
                value: -1_990,
                reason: ReputationReason::Misbehavior(Misbehavior::MalformedFrame),
            },
            Some("reputation of alice: 0.1 -> -19.9: sent a malformed frame"),
            true,
        ),
        (
            Event::Reputation {
                connection,
                peer,
                delta: 200,
                value: 200,
                reason: ReputationReason::Contribution(Contribution::Block),
            },
            None,
            true,
        ),
        (
            Event::Banned {
                peer,
                reason: BanReason::Misbehavior(Misbehavior::InvalidBlock),
                time: Duration::from_secs(600),
            },
            Some("banned alice for 10 min: sent an invalid block"),
            true,
        ),
        (Event::Unbanned { peer }, Some("the ban of alice has ended"), true),
        (
            Event::AddressBanned {
                address: address.ip(),
                reason: BanReason::UserRequest,
                time: Duration::from_secs(600),
            },
            Some("banned the address 127.0.0.1 for 10 min: requested by the user"),
            true,
        ),
        (
            Event::AddressUnbanned { address: address.ip() },
            Some("the ban of the address 127.0.0.1 has ended"),
            true,
        ),
        (Event::Health { scores: vec![(connection, 87)] }, None, true),
        (Event::Connectivity { known: 3, tried: 2, counts: Vec::new() }, None, true),
        (Event::AddressesReceived { connection, count: 14, known: 25 }, None, true),
        (
            Event::BlockMined {
                id: block(5),
                parent: block(4),
                height: 12,
                transactions: 3,
                size: 900,
                difficulty: 100,
                reward: 5_003,
                stream: 0,
                header: None,
            },
            Some("mined block 12 (b0000005): 3 transactions, reward 50.03"),
            true,
        ),
        (
            Event::BlockReceived {
                id: block(5),
                parent: block(4),
                height: 12,
                transactions: 1,
                size: 900,
                difficulty: 100,
                miner: peer.account(),
                connection,
                peer,
                stream: 0,
                age: Duration::ZERO,
                header: None,
            },
            Some("received block 12 (b0000005) from alice: 1 transaction"),
            true,
        ),
        (Event::TipChanged { id: block(5), height: 12, balance: 1, transactions: 2 }, None, true),
        (
            Event::Reorg { depth: 2, fork_height: 10, old_tip: block(5), new_tip: block(6) },
            Some("reorg: left 2 blocks above 10, tip b0000005 -> b0000006"),
            true,
        ),
        (
            Event::BlockInvalid { id: block(5), reason: BlockError::WrongStateRoot, changed: None },
            Some("block b0000005 is invalid: wrong state root"),
            true,
        ),
        (Event::TransactionAccepted { id: transaction(1), from: Some(connection) }, None, true),
        (
            Event::TransactionAccepted { id: transaction(1), from: None },
            Some("submitted transaction 01000000"),
            true,
        ),
        (
            Event::TransactionRejected {
                id: transaction(1),
                reason: SubmitError::Mempool(PoolError::Known),
            },
            Some("transaction 01000000 rejected: already in the mempool"),
            true,
        ),
        (Event::RequestSent { connection, request: Requested::Headers }, None, false),
        (Event::Mining { height: 13, difficulty: 9 }, None, false),
        (
            Event::Sync {
                phase: SyncPhase::Headers,
                height: 1,
                headers: 20,
                target: 40,
                downloaded: 0,
                from: Some(connection),
                state: None,
                history: 0,
            },
            Some("sync: headers 20 of 40 from connection 5"),
            true,
        ),
        (
            Event::Downloads { peers: Vec::new(), requested: vec![(1, 2)], downloaded: Vec::new() },
            None,
            false,
        ),
        (
            Event::TrafficStats {
                peers: vec![PeerTraffic::default()],
                duplicates: 0,
                mempool: 0,
                mempool_bytes: 0,
                messages: vec![],
                peer_bandwidth: None,
                next_block: None,
                condition: NodeCondition::default(),
            },
            None,
            false,
        ),
        (
            Event::Statistics {
                blocks: 1,
                transactions: 30,
                balance: 55_000,
                peers: 3,
                mempool: 2,
                unstored: 0,
            },
            Some("1 block, 30 transactions, balance 550.00, 3 peers, 2 in the mempool"),
            true,
        ),
        (
            Event::Warning { text: "the store failed\r\n2026 n0 forged".into() },
            Some("warning: the store failed\u{fffd}\u{fffd}2026 n0 forged"),
            true,
        ),
        (Event::Stopped, Some("stopped"), true),
    ]
}

#[test]
fn plain_lines_describe_events() {
    for (event, line, _) in events_with_lines() {
        let want = line.map(|line| format!("n0 {line}"));
        assert_eq!(
            plain_line(&node_event(event), &names(), &connection_name, LogLevel::Info),
            want
        );
    }
}

#[test]
fn json_lines_are_objects_with_time_node_and_event() {
    for (event, _, printed) in events_with_lines() {
        let name = serde_json::to_value(&event).unwrap()["event"].as_str().unwrap().to_owned();
        let line = json_line(&node_event(event), &names());
        assert_eq!(line.is_some(), printed, "{name}");
        let Some(line) = line else { continue };
        let begin =
            format!("{{\"at\":\"2026-11-20T18:10:08.123Z\",\"node\":\"n0\",\"event\":\"{name}\"");
        assert!(line.starts_with(&begin), "{line}");
        assert!(!line.contains('\n') && !line.contains("nanos"), "{line}");
        assert!(serde_json::from_str::<serde_json::Value>(&line).unwrap().is_object());
    }
}

#[test]
fn json_fields_have_stable_names() {
    let line = |event| json_line(&node_event(event), &names()).unwrap();
    let address = "127.0.0.1:8080".parse().unwrap();
    let retry_in = Duration::from_micros(1_630_500);
    let failed =
        line(Event::DialFailed { address, reason: DialError::Failed("a \"b\"".into()), retry_in });
    let ending = concat!(
        r#""event":"dial-failed","address":"127.0.0.1:8080","#,
        r#""reason":"a \"b\"","retry_in_ms":1630.5}"#,
    );
    assert!(failed.ends_with(ending), "{failed}");
    let banned = line(Event::Banned {
        peer: id(3),
        reason: BanReason::UserRequest,
        time: Duration::from_secs(10),
    });
    let want = format!(
        r#""event":"banned","peer":"{}","reason":"requested by the user","time_ms":10000}}"#,
        id(3)
    );
    assert!(banned.ends_with(&want), "{banned}");
}

#[test]
fn times_have_the_chosen_form_and_end_with_the_year_9999() {
    for (form, at, time) in [
        (LineTime::Seconds, AT, "2026-11-20T18:10:08Z"),
        (LineTime::Seconds, Time::MAX, "9999-12-31T23:59:59Z"),
        (LineTime::Millis, AT, "2026-11-20T18:10:08.123Z"),
        (LineTime::Elapsed, AT + Duration::from_millis(4_018), "  4.018"),
    ] {
        let mut out = Vec::new();
        let mut lines = Lines::new(&mut out, Format::Plain, names()).with_time(form, AT);
        lines.write(&NodeEvent { at, node: 0, event: Event::Stopped }).unwrap();
        lines
            .line(&Record::Control { at, control: RunEvent::fault("restart n0".to_owned()) })
            .unwrap();
        lines.flush().unwrap();
        assert_eq!(
            String::from_utf8(out).unwrap(),
            format!("{time} n0 stopped\n{time} restart n0\n")
        );
    }
}

fn connection_name(connection: ConnectionId) -> String {
    format!("connection {}", connection.0)
}

fn lines(format: Format, events: Vec<(u64, Event)>) -> Vec<String> {
    let mut out = Vec::new();
    let mut lines = Lines::new(&mut out, format, names());
    for (millis, event) in events {
        let at = AT + Duration::from_millis(millis);
        lines.write(&NodeEvent { at, node: 0, event }).unwrap();
    }
    lines.flush().unwrap();
    assert!(!lines.is_closed);
    let text = String::from_utf8(out).unwrap();
    text.lines()
        .map(|line| line.split_once(" n0 ").map_or(line, |parts| parts.1).to_owned())
        .collect()
}

#[test]
fn progress_is_printed_instead_of_blocks_during_synchronization() {
    let connection = ConnectionId(5);
    let (peer, address) = (id(3), "127.0.0.1:8080".parse().unwrap());
    let sync = |phase, height| Event::Sync {
        phase,
        height,
        headers: 500,
        target: 500,
        downloaded: height,
        from: Some(connection),
        state: None,
        history: 0,
    };
    let received = |height| Event::BlockReceived {
        id: block(height),
        parent: block(height - 1),
        height,
        transactions: 0,
        size: 1,
        difficulty: 100,
        miner: peer.account(),
        connection,
        peer,
        stream: 0,
        age: Duration::ZERO,
        header: None,
    };
    let mut events = vec![
        (0, Event::Connected { connection, address, direction: Direction::Outbound, peer }),
        (1, sync(SyncPhase::Headers, 0)),
    ];
    for height in 1..=500 {
        events.push((height * 10, received(height)));
        events.push((height * 10, sync(SyncPhase::Blocks, height)));
    }
    events.push((5_010, sync(SyncPhase::Synced, 500)));
    events.push((5_011, sync(SyncPhase::Synced, 500)));
    events.push((9_000, received(501)));
    let lines = lines(Format::Plain, events);
    let begins = ["connected", "sync: headers 500 of 500 from alice", "sync: blocks 1 of 500"];
    for (line, begin) in lines.iter().zip(begins) {
        assert!(line.starts_with(begin), "{line}");
    }
    assert_eq!(lines.iter().filter(|line| line.starts_with("sync: blocks")).count(), 3);
    assert!(lines.iter().filter(|line| line.starts_with("received block 4")).count() <= 8);
    assert_eq!(lines.iter().filter(|line| line.starts_with("sync: at the tip")).count(), 1);
    assert!(lines.last().unwrap().starts_with("received block 501"));
}

#[test]
fn text_lines_have_at_most_the_chosen_level() {
    let count = |level| {
        let mut out = Vec::new();
        let mut lines = Lines::new(&mut out, Format::Plain, names()).with_level(level);
        for event in [
            Event::Warning { text: "full".into() },
            Event::Stopped,
            Event::Mining { height: 1, difficulty: 1 },
        ] {
            lines.write(&node_event(event)).unwrap();
        }
        lines
            .line(&Record::Control {
                at: AT,
                control: RunEvent::Down { node: 0, reason: "killed".into() },
            })
            .unwrap();
        drop(lines);
        String::from_utf8(out).unwrap().lines().count()
    };
    assert_eq!(
        [LogLevel::Error, LogLevel::Warn, LogLevel::Info, LogLevel::Debug].map(count),
        [0, 2, 3, 4]
    );
}

#[test]
fn events_without_a_json_line_are_omitted() {
    let lines = lines(
        Format::Json,
        vec![(0, Event::Stopped), (1, Event::Mining { height: 1, difficulty: 1 })],
    );
    assert_eq!(lines.len(), 1);
    assert!(lines[0].starts_with('{') && lines[0].ends_with('}'));
}

struct Broken(ErrorKind);

impl Write for Broken {
    fn write(&mut self, _: &[u8]) -> std::io::Result<usize> {
        Err(Error::from(self.0))
    }
    fn flush(&mut self) -> std::io::Result<()> {
        Err(Error::from(self.0))
    }
}

#[test]
fn closed_pipe_is_not_an_error_but_a_full_disk_is() {
    let mut lines = Lines::new(Broken(ErrorKind::BrokenPipe), Format::Plain, names());
    lines.write(&node_event(Event::Stopped)).unwrap();
    lines.flush().unwrap();
    assert!(lines.is_closed);
    let mut lines = Lines::new(Broken(ErrorKind::StorageFull), Format::Json, names());
    assert!(lines.write(&node_event(Event::Stopped)).is_err());
}

#[test]
fn lines_have_the_time_of_the_system_clock_after_it_was_set_back() {
    let queue = EventQueue::new();
    queue.push(NodeEvent { at: Time(7_200_000_000), node: 0, event: Event::Stopped });
    let mut out = Vec::new();
    Lines::new(&mut out, Format::Plain, names()).drain(&queue, Duration::from_secs(3_600)).unwrap();
    let text = String::from_utf8(out).unwrap();
    assert!(text.starts_with("1970-01-01T01:00:00Z "), "{text}");
}

#[test]
fn number_of_dropped_events_is_printed() {
    let queue = EventQueue::with_capacity(1);
    queue.push(node_event(Event::Stopped));
    queue.push(node_event(Event::Stopped));
    for (format, want) in [(Format::Plain, "warning: 1 events"), (Format::Json, "\"count\":1}")] {
        let mut out = Vec::new();
        let mut lines = Lines::new(&mut out, format, names());
        lines.drain(&queue, Duration::ZERO).unwrap();
        let text = String::from_utf8(out).unwrap();
        assert_eq!(text.lines().count(), 2);
        assert!(text.contains(want), "{text}");
        queue.push(node_event(Event::Stopped));
        queue.push(node_event(Event::Stopped));
    }
}

#[test]
fn dropped_lines_are_counted_where_they_are_missing() {
    let queue = EventQueue::new();
    let warning = |text: &str| NodeEvent {
        at: Time(0),
        node: 0,
        event: Event::Warning { text: text.to_owned() },
    };
    let mut out = Vec::new();
    let mut lines = Lines::new(&mut out, Format::Json, Names::of_run(&RunInfo::default()));

    queue.push(warning("one"));
    queue.push(NodeEvent {
        event: Event::Mining { height: 1, difficulty: 1 },
        ..warning("has no line")
    });
    queue.push(warning("two"));
    lines.discard(&queue, Duration::ZERO);
    queue.push(warning("three"));
    lines.drain(&queue, Duration::ZERO).unwrap();
    assert_eq!(lines.dropped(), 2);

    let text = String::from_utf8(out).unwrap();
    let [gap, last] = text.lines().collect::<Vec<_>>()[..] else { panic!("{text}") };
    assert!(gap.ends_with(r#""event":"events-lost","count":2}"#), "{gap}");
    assert!(last.contains("three"), "{last}");
}

#[test]
fn flood_of_rumors_is_cut_off_in_text_but_not_in_json() {
    let rumor = node_event(Event::Rumor {
        id: rumormill_node::chain::Hash256([1; 32]),
        origin: id(3),
        text: "spam".to_owned(),
    });
    for (format, level, expected) in [
        (Format::Plain, LogLevel::Info, 20),
        (Format::Plain, LogLevel::Debug, 100),
        (Format::Json, LogLevel::Info, 100),
    ] {
        let mut lines = Lines::new(Vec::new(), format, names()).with_level(level);
        for _ in 0..100 {
            lines.write(&rumor).unwrap();
        }
        assert_eq!(
            String::from_utf8(lines.out).unwrap().lines().count(),
            expected,
            "{format:?} {level:?}"
        );
    }
}
