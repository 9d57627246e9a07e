use super::*;
use crate::state::limits::HISTORY_LOG_BYTES;
use crate::state::model::{
    Direction, NodeState, PaymentStatus, RelayKind, RelayTrace, Snapshot, Transfer,
};
use crate::state::records::RunKind;
use crate::state::{Happening, RunEvent};
use crate::testing::run::{Run, block, id, transaction};
use rumormill_node::chain::ChainId;
use rumormill_node::proto::{BanReason, ConnectionId, Event, Misbehavior, ReputationReason};
use std::time::Duration;

/// When the nodes start, in seconds. Their watchers count from the same moment here, although they
/// begin later.
const START: u64 = 1_700_000_000;

fn node() -> Run {
    let mut run = Run::of_kind(RunKind::Node, &["alice"], START);
    run.started(0, 0, 0);
    run.connect_end(0, 0, id(7), 1, Direction::Outbound);
    run
}

fn watcher(names: &[&str], second: u64) -> Run {
    Run { start: START * 1_000_000, ..Run::of_kind(RunKind::Watch, names, START + second) }
}

/// A second of a busy node: a block every four seconds, payments, a restless peer, and now and then
/// a reorg and a ban.
fn live(run: &mut Run, second: u64) {
    live_with(run, second, 5);
}

/// The same with a number of payments, which cost most of the time.
fn live_with(run: &mut Run, second: u64, payments: u64) {
    let (at, visitor) = (second * 1_000, 8 + (second / 10 % 2_000) as u32);
    run.traffic(at, 0, &[(1, second * 700)]);
    for number in second * payments..(second + 1) * payments {
        let transfer = Transfer {
            chain: ChainId(1),
            from: id(7).account(),
            to: id(0).account(),
            amount: 900,
            fee: 1,
            nonce: number,
        };
        let (id, status, age) = (transaction(number), PaymentStatus::Pending, Duration::ZERO);
        run.event(
            at,
            0,
            Event::Payment { id, transfer, status, is_kept: false, is_received: true, age },
        );
        run.event(at, 0, Event::TransactionAccepted { id, from: Some(ConnectionId(1)) });
    }
    if second.is_multiple_of(4) {
        run.received(at, 0, second / 4, second / 4, (7, 1));
        let transfer = Transfer {
            chain: ChainId(1),
            from: id(7).account(),
            to: id(0).account(),
            amount: 9,
            fee: 1,
            nonce: second,
        };
        run.event(at, 0, Event::Transfers { id: block(second / 4), transfers: vec![transfer; 20] });
    }
    match second % 10 {
        1 => run.connect_end(at, 0, id(visitor), second, Direction::Inbound),
        2 => {
            let reason = ReputationReason::Misbehavior(Misbehavior::Spam);
            run.event(
                at,
                0,
                Event::Reputation {
                    connection: ConnectionId(second - 1),
                    peer: id(visitor),
                    delta: -900,
                    value: -900,
                    reason,
                },
            );
        }
        5 => run.disconnect(at, 0, visitor, second - 4),
        _ => {}
    }
    if second % 60 == 8 {
        let (tip, time) = (block(second / 4), Duration::from_secs(600));
        run.event(
            at,
            0,
            Event::Reorg { depth: 2, fork_height: second / 4 - 2, old_tip: tip, new_tip: tip },
        );
        run.event(at, 0, Event::Banned { peer: id(visitor), reason: BanReason::UserRequest, time });
    }
}

/// Attaches a node with a peer and some traffic, as a subscription does.
fn attach(watcher: &mut Run, second: u64, index: u32, history: Value) {
    watcher.apply(second * 1_000, RunEvent::Attached { node: index });
    watcher.started(0, index, 0);
    watcher.connect_end(0, index, id(7), 1, Direction::Outbound);
    watcher.traffic(second * 1_000, index, &[(1, second * 700)]);
    watcher.apply(second * 1_000, RunEvent::History { node: index, history });
}

fn history(run: &mut Run, second: u64) -> Value {
    serde_json::from_str(run.run_state.history(run.now(second * 1_000)).unwrap().get()).unwrap()
}

fn texts(snapshot: &Snapshot) -> Vec<&str> {
    snapshot.events.iter().rev().map(|event| event.text.as_str()).collect()
}

#[test]
fn watcher_goes_on_as_the_node_does() {
    let (mut node, mut watcher) = (node(), watcher(&["alice"], 200));
    (1..=200).for_each(|second| live(&mut node, second));
    attach(&mut watcher, 200, 0, history(&mut node, 200));
    for second in 201..=215 {
        [&mut node, &mut watcher].into_iter().for_each(|run| live(run, second));
    }
    let (own, watched) = (node.snapshot(215_000), watcher.snapshot(215_000));
    assert_eq!(
        (&own.nodes[0].traffic, own.totals, texts(&own)),
        (&watched.nodes[0].traffic, watched.totals, texts(&watched))
    );
    let counts = |it: &Snapshot| {
        (
            it.nodes[0].blocks_received,
            it.nodes[0].reorgs,
            it.relays.len(),
            it.payments.len(),
            it.logs.len(),
        )
    };
    assert_eq!(counts(&own), counts(&watched));
    assert_eq!(watched.clock.elapsed - watched.nodes[0].started_at, Duration::from_secs(215));
    assert_eq!(watched.clock.position(), Duration::from_secs(15));
}

#[test]
fn node_without_a_history_has_its_ages_and_no_traffic_that_never_flowed() {
    let mut watcher = watcher(&["alice"], 600);
    attach(&mut watcher, 600, 0, Value::Null);
    watcher.traffic(601_000, 0, &[(1, 601 * 700)]);
    let snapshot = watcher.snapshot(601_000);
    let node = &snapshot.nodes[0];
    assert_eq!(node.traffic.iter().map(|sample| sample.bytes_in).collect::<Vec<_>>(), [700]);
    assert_eq!(
        [node.started_at, node.peers[0].connected_at]
            .map(|at| (snapshot.clock.elapsed - at).as_secs()),
        [601; 2]
    );
    assert!(node.lacks_history && snapshot.relays.is_empty());
}

#[test]
fn watcher_that_returns_counts_nothing_twice() {
    let mut watcher = watcher(&["alice"], 600);
    attach(&mut watcher, 600, 0, Value::Null);
    let before = watcher.snapshot(600_000);
    watcher.apply(603_500, RunEvent::Silent { node: 0, reason: "no answer".to_owned() });
    let silent = watcher.snapshot(604_000);
    assert!(
        silent.nodes[0].is_silent && silent.problems[0].text == "alice hasn't answered for 4 s",
        "{:?}",
        silent.problems
    );
    attach(&mut watcher, 620, 0, Value::Null);
    let after = watcher.snapshot(620_000);
    assert_eq!(texts(&after), ["started", ":8007 joined", "did not answer for 20 s"]);
    assert_eq!(
        (after.totals, after.logs.len(), after.nodes[0].state),
        (before.totals, before.logs.len() + 1, NodeState::Ok)
    );
}

#[test]
fn events_of_several_nodes_are_listed_in_the_order_in_which_they_happened() {
    let mut watcher = watcher(&["alice", "bob", "carol"], 300);
    for index in 0..3 {
        let mut node = Run::of_kind(RunKind::Node, &["own"], START);
        let start = Event::Started {
            id: id(index),
            height: 0,
            tip: block(0),
            balance: 0,
            max_peers: 8,
            mining: None,
            rules: None,
        };
        if index == 2 {
            let earlier = [(0, Happening::Started), (99_000, Happening::Crashed)]
                .map(|(at, what)| Incident { at: node.now(at), what });
            node.apply(0, RunEvent::Incidents { node: 0, incidents: earlier.into() });
            node.event(184_000, 0, start);
        } else {
            node.event(0, 0, start);
            node.connect_end(10_000, 0, id(2), 1, Direction::Inbound);
            node.disconnect(100_000, 0, 2, 1);
        }
        attach(&mut watcher, 300, index, history(&mut node, 300));
    }
    let snapshot = watcher.snapshot(300_000);
    let expected = [
        "alice, bob and carol started",
        "carol connected to 2 peers",
        "carol crashed or was killed",
        "carol left alice and bob: closed by the peer",
        "carol started again after 1m 25s",
    ];
    assert_eq!(texts(&snapshot), expected);
    assert_eq!(
        snapshot
            .nodes
            .iter()
            .map(|node| node.record.as_ref().unwrap().restarts)
            .collect::<Vec<_>>(),
        [0, 0, 1]
    );
}

#[test]
fn block_of_a_miner_that_is_not_watched_has_no_time_and_a_gap_in_its_path() {
    let mut watcher = watcher(&["alice", "bob"], 0);
    (0..2).for_each(|index| watcher.started(0, index, 0));
    // The miner is 9, and its block comes through 7.
    let mut receive = |millis, node, peer| {
        let (miner, connection, age) = (id(9).account(), ConnectionId(1), Duration::ZERO);
        let (id, parent, peer) = (block(1), block(0), id(peer));
        let event = Event::BlockReceived {
            id,
            parent,
            height: 1,
            transactions: 0,
            size: 1,
            difficulty: 1,
            stream: 0,
            age,
            miner,
            connection,
            peer,
            header: None,
        };
        watcher.event(millis, node, event);
    };
    receive(1_000, 0, 7);
    receive(1_004, 1, 0);
    // The event of the miner arrives after that of its peer.
    watcher.body(2_003, 1, 2, 2, (0, 1));
    watcher.mined(2_000, 0, 2, 2);
    let snapshot = watcher.snapshot(3_000);
    let [own, other] =
        &snapshot.relays.iter().filter(|relay| relay.kind == RelayKind::Block).collect::<Vec<_>>()
            [..]
    else {
        panic!()
    };
    assert_eq!(
        other.path,
        [id(9).short().as_str(), RelayTrace::GAP, &id(7).short(), "alice", "bob"]
    );
    assert!(!other.is_timed() && own.is_timed());
    assert_eq!((own.took, own.path.join(" ")), (Duration::from_millis(3), "alice bob".to_owned()));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn history_of_a_day_is_as_small_as_that_of_an_hour() {
    let mut node = node();
    let mut size_after = |seconds: std::ops::RangeInclusive<u64>| {
        let end = *seconds.end();
        seconds.for_each(|second| live_with(&mut node, second, 1));
        node.run_state.history(node.now(end * 1_000)).unwrap().get().len()
    };
    let (hours, day) = (size_after(1..=3 * 3_600), size_after(3 * 3_600 + 1..=86_400));
    assert!(day < hours * 5 / 4 && day < 3 << 20, "{hours} bytes, then {day}");
}

/// Calls `visit` with the path of each number and text, in the first and the last item of each
/// list.
fn leaves(value: &Value, path: &str, visit: &mut dyn FnMut(&str, &Value)) {
    match value {
        Value::Array(items) => {
            let ends = items
                .iter()
                .enumerate()
                .filter(|(position, _)| [0, items.len() - 1].contains(position));
            ends.for_each(|(position, item)| leaves(item, &format!("{path}/{position}"), visit));
        }
        Value::Object(fields) => {
            // A map keyed by ids is treated like a list: only its first and last entries count.
            let is_list = fields.keys().all(|name| name.len() == 64);
            for (position, (name, field)) in fields.iter().enumerate() {
                if !is_list || [0, fields.len() - 1].contains(&position) {
                    leaves(field, &format!("{path}/{name}"), visit);
                }
            }
        }
        leaf => visit(path, leaf),
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn history_can_contain_anything() {
    let mut node = node();
    (1..=12).for_each(|second| live_with(&mut node, second, 1));
    let good = history(&mut node, 12);
    leaves(&good, "", &mut |path, leaf| {
        let odd: Vec<Value> = if leaf.is_string() {
            vec!["\u{1b}[2J".into()]
        } else {
            vec![0.into(), u32::MAX.into(), u64::MAX.into()]
        };
        for value in odd {
            let (mut history, mut watcher) = (good.clone(), watcher(&["alice"], 12));
            *history.pointer_mut(path).unwrap() = value;
            attach(&mut watcher, 12, 0, history);
            (13..=16).for_each(|second| live_with(&mut watcher, second, 1));
            let shown = format!("{:?}", watcher.snapshot(16_000));
            assert!(!shown.contains("\\u{1b}"), "{path}");
        }
    });
}

#[test]
fn history_is_limited_in_bytes() {
    let mut node = node();
    for (letter, length) in [
        ("a", HISTORY_LOG_BYTES / 2 + 1),
        ("b", HISTORY_LOG_BYTES / 2),
        ("c", HISTORY_LOG_BYTES + 1),
    ] {
        node.run_state.log(
            node.now(1_000),
            crate::state::model::LogLevel::Info,
            Some(0),
            "test",
            &letter.repeat(length),
        );
    }
    let mut watcher = watcher(&["alice"], 2);
    attach(&mut watcher, 2, 0, history(&mut node, 2));
    let logs = watcher.snapshot(2_000).logs.clone();
    assert_eq!(
        logs.iter()
            .filter(|line| line.target == "test")
            .map(|line| &line.text[..1])
            .collect::<String>(),
        "b"
    );

    node.event(3_000, 0, Event::Warning { text: "x".repeat(HISTORY_BYTES) });
    assert!(history(&mut node, 3).is_null());
}

/// The history of a node that starts a day into its run, so that its timestamps are larger than any
/// of its durations.
fn late_history() -> Value {
    const DAY: u64 = 86_400;
    let at = (DAY + 12) * 1_000;
    let mut node = Run::of_kind(RunKind::Node, &["alice"], START);
    node.started(DAY * 1_000, 0, 0);
    node.connect_end(DAY * 1_000, 0, id(7), 1, Direction::Outbound);
    node.sync(DAY * 1_000, 0, crate::state::model::SyncPhase::Blocks, 0, 9);
    for second in DAY..=DAY + 12 {
        live(&mut node, second);
    }
    node.event(at, 0, Event::Warning { text: "disk".to_owned() });
    node.event(at, 0, Event::Loss { connection: ConnectionId(1), sent: 9, lost: 1 });
    node.event(at, 0, Event::AddressBook { entries: Vec::new() });
    history(&mut node, DAY + 12)
}

#[test]
fn no_timestamp_is_saved_as_a_plain_duration() {
    let mut timestamps = 0;
    leaves(&late_history(), "", &mut |path, leaf| {
        if path.ends_with("/secs") && leaf.as_u64() > Some(3_600) {
            assert!(
                path.ends_with("/run_time/secs"),
                "{path} isn't moved to a watcher's clock: make it a RunTime"
            );
            timestamps += 1;
        }
    });
    assert!(timestamps > 20, "{timestamps}");
}

/// Nodes and watchers of different releases exchange these fields. Read the rule at [`VERSION`]
/// before you approve a change.
#[test]
fn saved_fields_belong_to_a_version() {
    let mut objects =
        std::collections::BTreeMap::<String, std::collections::BTreeSet<String>>::new();
    leaves(&late_history(), "", &mut |path, _| {
        let path = path.replace("/run_time", "@").replace("/secs", "").replace("/nanos", "");
        let mut names: Vec<_> =
            path.split('/').filter(|name| !name.contains(char::is_numeric)).collect();
        let field = names.pop().unwrap().to_owned();
        objects.entry(names.join("/")).or_default().insert(field);
    });
    let lines: Vec<_> = objects
        .into_iter()
        .map(|(path, fields)| format!("{path}/ {}", Vec::from_iter(fields).join(" ")))
        .collect();
    insta::assert_snapshot!(format!("version_{VERSION}"), lines.join("\n"));
}

#[test]
fn history_that_cannot_be_read_whole_is_not_used() {
    let good = history(&mut node(), 1);
    assert!(good.get("view").is_none(), "an old watcher would take it for version 1");
    let mut newer = good.clone();
    newer["version"] = (VERSION + 1).into();
    let mut incomplete = good.clone();
    incomplete["node"]["chain"].as_object_mut().unwrap().remove("blocks_mined").unwrap();
    let incomplete_version_1 =
        serde_json::json!({ "now": [Duration::ZERO, 0], "view": { "id": id(0) } });

    for (history, is_used) in
        [(good, true), (newer, false), (incomplete, false), (incomplete_version_1, false)]
    {
        let mut watcher = watcher(&["alice"], 1);
        attach(&mut watcher, 1, 0, history);
        assert_eq!(watcher.snapshot(1_000).nodes[0].lacks_history, !is_used);
    }
}

#[test]
fn watcher_gets_the_count_of_unlisted_bans() {
    let mut node = node();
    let time = Duration::from_secs(60);
    for number in 0..=u8::MAX {
        node.event(
            0,
            0,
            Event::Banned { peer: id(number.into()), reason: BanReason::UserRequest, time },
        );
        node.event(
            0,
            0,
            Event::AddressBanned {
                address: [192, 0, 2, number].into(),
                reason: BanReason::UserRequest,
                time,
            },
        );
    }
    let mut watcher = watcher(&["alice"], 1);
    attach(&mut watcher, 1, 0, history(&mut node, 1));
    assert_eq!(watcher.snapshot(1_000).nodes[0].ban_count(), 512);
}
