//! One incident is one problem and one event.

use super::headlines;
use crate::state::diagnosis::{Condition, ProblemGroup};
use crate::state::limits::{ACTIONS, GROUPED_REPORTS};
use crate::state::model::{Direction, EventGroup, Severity, Snapshot};
use crate::state::records::RunKind;
use crate::state::{Happening, Incident, RunEvent};
use crate::testing::diagnosis::assess;
use crate::testing::run::{Run, block, id};
use rumormill_node::proto::{
    BanReason, ConnectionId, DialError, DisconnectReason, Event, PeerTraffic, Time,
};
use rumormill_node::wire::GoodbyeReason;
use std::sync::Arc;
use std::time::Duration;

const NAMES: [&str; 5] = ["ann", "ben", "cyd", "dee", "eve"];

/// The number of the first connection between two nodes.
fn connection(one: u32, other: u32) -> u64 {
    u64::from(10 * one.min(other) + one.max(other))
}

/// Five watched nodes in a mesh, of which only `ben` mines.
fn mesh() -> Run {
    let mut run = Run::of_kind(RunKind::Watch, &NAMES, 1_700_000_000);
    for node in 0..5 {
        if node == 1 {
            run.started(0, node, 0);
        } else {
            run.started_without_mining(0, node);
        }
    }
    for node in 0..5 {
        for peer in 0..node {
            run.connect(100, node, peer, connection(node, peer));
        }
    }
    run
}

fn look(run: &mut Run, millis: u64) -> Arc<Snapshot> {
    let now = run.now(millis);
    run.run_state.run_snapshot(now)
}

fn events(run: &mut Run, millis: u64) -> Vec<EventGroup> {
    look(run, millis).past.events.to_vec()
}

fn texts(run: &mut Run, millis: u64) -> Vec<String> {
    events(run, millis).iter().map(|group| group.event.text.clone()).collect()
}

fn problems(snapshot: &Snapshot) -> Vec<ProblemGroup> {
    assess(snapshot).problems().to_vec()
}

fn see_shutdown(run: &mut Run, millis: u64, node: u32, peer: u32, connection: u64) {
    let event = Event::Disconnected {
        connection: ConnectionId(connection),
        peer: id(peer),
        address: ([127, 0, 0, 1], 8_080).into(),
        reason: DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown),
        query: false,
        traffic: PeerTraffic::default(),
    };
    run.event(millis, node, event);
}

/// `eve` stops at second 100, and is back after some time.
fn with_restart(away: u64) -> Run {
    let mut run = mesh();
    for peer in 0..4 {
        see_shutdown(&mut run, 99_990, peer, 4, connection(peer, 4));
    }
    run.event(100_000, 4, Event::Stopped);
    run.started(100_000 + away, 4, 0);
    for peer in 0..4 {
        run.connect(100_000 + away + 4_000 * u64::from(peer), 4, peer, 100 + u64::from(peer));
    }
    run
}

#[test]
fn restart_is_one_event_with_its_links_as_parts() {
    let events = events(&mut with_restart(2_000), 200_000);
    assert_eq!(events[0].event.text, "eve restarted, and was back in 2 s");
    assert_eq!(events[1].event.text, "5 nodes started");
    assert_eq!(events.len(), 2);

    let parts: Vec<&str> = events[0].parts.iter().rev().map(|part| &*part.text).collect();
    assert_eq!(parts[..2], ["eve left 4 peers: it shut down", "eve stopped"]);
    assert_eq!(parts.iter().filter(|part| part.contains("connected")).count(), 4);
}

#[test]
fn absence_of_over_a_minute_is_a_stop_and_a_start() {
    assert_eq!(
        texts(&mut with_restart(60_000), 200_000)[0],
        "eve restarted, and was back in 1m 00s"
    );
    assert_eq!(
        texts(&mut with_restart(60_001), 200_000)[..2],
        ["eve started again after 1m 00s", "eve stopped"]
    );
}

#[test]
fn node_tells_the_restart_of_a_peer_but_does_not_hide_a_newcomer() {
    let mut run = Run::of_kind(RunKind::Node, &["ann"], 1_700_000_000);
    run.started(0, 0, 0);
    run.connect_end(100, 0, id(1), 1, Direction::Inbound);
    see_shutdown(&mut run, 10_000, 0, 1, 1);
    run.connect_end(13_000, 0, id(1), 2, Direction::Inbound);
    assert_eq!(
        texts(&mut run, 14_000),
        [":8001 restarted, and was back in 3 s", ":8001 joined", "started"]
    );
}

#[test]
fn experiment_keeps_the_count_of_more_reports_than_it_groups() {
    let mut run = Run::new(2);
    let rounds = GROUPED_REPORTS as u64;
    for round in 0..rounds {
        run.connect_end(round * 100, 0, id(7), round, Direction::Inbound);
        run.disconnect(round * 100 + 50, 0, 7, round);
    }
    let latest = texts(&mut run, rounds * 100).remove(0);
    assert!(latest.contains(&format!("disconnected {rounds} times")), "{latest}");
}

/// `dee` and `eve` ban the other three at second 100.
fn with_split() -> Run {
    let mut run = mesh();
    for node in 3..5 {
        for peer in 0..3 {
            let time = Duration::from_secs(600);
            run.event(
                100_000,
                node,
                Event::Banned { peer: id(peer), reason: BanReason::UserRequest, time },
            );
            run.disconnect(100_001, node, peer, connection(node, peer));
            run.disconnect(100_002, peer, node, connection(node, peer));
        }
    }
    run
}

#[test]
fn split_is_one_problem_and_one_event_once_it_has_lasted() {
    let mut run = with_split();
    let snapshot = look(&mut run, 101_000);
    assert_eq!(headlines(&snapshot), ["dee and eve are cut off by bans"]);
    assert_eq!(problems(&snapshot)[0].parts, snapshot.problems[1..]);

    assert!(!texts(&mut run, 102_999).concat().contains("cut off"));
    assert_eq!(
        texts(&mut run, 103_000),
        ["dee and eve were cut off from the others", "5 nodes started"]
    );
}

#[test]
fn end_of_a_split_tells_the_reorgs_that_follow() {
    let mut run = with_split();
    for millis in [101_000, 104_000] {
        look(&mut run, millis);
    }
    run.event(280_000, 4, Event::Unbanned { peer: id(0) });
    run.connect(280_000, 4, 0, 100);
    look(&mut run, 280_000);
    let incident = Incident { at: run.now(281_000), what: Happening::Reorg { depth: 36 } };
    run.run_state.fold.add_to_journal(4, incident);

    let texts = texts(&mut run, 282_000);
    assert_eq!(texts[..2], ["eve dropped 36 blocks in a reorg", "dee and eve are back"]);
    assert_eq!(texts.len(), 4);
}

#[test]
fn split_without_reports_is_not_dated_to_the_start_of_its_watcher() {
    let mut run = Run::of_kind(RunKind::Watch, &NAMES[..4], 1_700_000_000);
    for node in 0..4 {
        run.started(0, node, 0);
    }
    run.connect(0, 0, 1, 1);
    run.connect(0, 2, 3, 2);
    look(&mut run, 1_000);
    assert_eq!(texts(&mut run, 3_000)[0], "cyd and dee were cut off before you began watching");
}

#[test]
fn late_pongs_blame_nobody() {
    let mut run = mesh();
    for peer in 0..4 {
        for millis in [900, 900, 900, 1] {
            let time = Duration::from_millis(millis);
            run.event(
                10_000,
                peer,
                Event::RoundTrip { connection: ConnectionId(connection(peer, 4)), time },
            );
        }
    }
    assert_eq!(headlines(&look(&mut run, 11_000)), [""; 0]);
}

#[test]
fn bad_links_of_one_node_are_one_problem_and_one_event_and_show_in_its_strip() {
    let mut run = mesh();
    for millis in [6_000, 8_000, 10_000] {
        for peer in 0..3 {
            run.disconnect(millis, peer, 4, connection(peer, 4));
            run.disconnect(millis, 4, peer, connection(peer, 4));
            run.connect(millis + 100, 4, peer, connection(peer, 4));
        }
    }
    let first = look(&mut run, 11_000);
    assert_eq!(assess(&first).status().text, "eve has bad links");
    assert_eq!(headlines(&first), ["3 of eve's links are silent or keep dropping"]);

    let later = look(&mut run, 15_000);
    let troubles = &later.past.records[&4].troubles;
    assert_eq!(troubles.len(), 1);
    assert_eq!(troubles[0].until - troubles[0].from, Duration::from_secs(4));
    assert_eq!(later.past.records[&0].troubles, []);
    assert_eq!(
        texts(&mut run, 70_000),
        ["eve's links recovered", "eve's links began to fail", "5 nodes started"]
    );
}

#[test]
fn watcher_does_not_vouch_for_the_time_before_it_began() {
    let mut run = mesh();
    let incident = Incident { at: Time(run.now(0).0 - 600_000_000), what: Happening::Started };
    run.apply(0, RunEvent::Incidents { node: 0, incidents: vec![incident] });
    let snapshot = look(&mut run, 1_000);
    assert_eq!(snapshot.past.records[&0].since, snapshot.clock.began);
}

fn condition(run: &mut Run, millis: u64, node: usize) -> Condition {
    let snapshot = look(run, millis);
    assess(&snapshot).condition(&snapshot.nodes[node])
}

#[test]
fn node_is_unreachable_while_its_peers_keep_their_connections() {
    let mut run = mesh();
    run.apply(10_000, RunEvent::Down { node: 1, reason: "connection refused".to_owned() });
    assert_eq!(condition(&mut run, 11_999, 1), Condition::Down);
    assert_eq!(condition(&mut run, 12_000, 1), Condition::Unreachable);

    let snapshot = look(&mut run, 12_000);
    assert_eq!(headlines(&snapshot), ["ben is unreachable from here, but its peers reach it"]);
    assert_eq!(snapshot.past.events[0].event.text, "ben stopped answering");
    assert_eq!(snapshot.past.records[&1].troubles[0].severity, Severity::Warning);
}

#[test]
fn nodes_that_are_lost_for_one_reason_are_one_problem() {
    let mut run = mesh();
    for node in 2..5 {
        run.apply(10_000, RunEvent::Silent { node, reason: "no route to host".to_owned() });
    }
    assert_eq!(headlines(&look(&mut run, 11_000)), ["cyd, dee and eve haven't answered for 1 s"]);
}

#[test]
fn death_of_the_only_miner_is_one_problem_and_one_event() {
    let mut run = mesh();
    run.apply(9_000, RunEvent::Silent { node: 1, reason: "the connection was reset".to_owned() });
    run.apply(10_000, RunEvent::Down { node: 1, reason: "its process has ended".to_owned() });
    for peer in [0, 2, 3, 4] {
        run.disconnect(10_000, peer, 1, connection(peer, 1));
    }

    for (millis, parts) in [(11_000, 0), (60_000, 1)] {
        let snapshot = look(&mut run, millis);
        assert_eq!(headlines(&snapshot), ["ben, the only miner, is down, so the chain has halted"]);
        assert_eq!(problems(&snapshot)[0].parts.len(), parts);
    }
    assert_eq!(texts(&mut run, 60_000), ["ben is down", "5 nodes started"]);
}

#[test]
fn watcher_names_both_nodes_with_one_key() {
    let mut run = Run::of_kind(RunKind::Watch, &NAMES[..2], 1_700_000_000);
    for node in 0..2 {
        run.event(
            0,
            node,
            Event::Started {
                id: id(0),
                height: 0,
                tip: block(0),
                balance: 0,
                max_peers: 8,
                mining: Some(9),
                rules: None,
            },
        );
    }
    assert_eq!(headlines(&look(&mut run, 10_000)), ["ann and ben have the same key"]);
    assert!(
        assess(&look(&mut run, 10_000)).status().text.starts_with("two nodes have the same key")
    );

    run.started(11_000, 1, 0);
    run.connect(12_000, 1, 0, 1);
    let snapshot = look(&mut run, 13_000);
    assert_eq!(headlines(&snapshot), [""; 0]);
    assert_eq!(snapshot.nodes[1].peers[0].node, Some(0));
}

#[test]
fn duplicate_key_explains_a_node_for_as_long_as_it_is_alone() {
    let mut run = Run::of_kind(RunKind::Node, &["ann"], 1_700_000_000);
    run.started(0, 0, 0);
    run.event(
        1_000,
        0,
        Event::Warning {
            text: "duplicate node key: another node with this node's key runs at ::1".to_owned(),
        },
    );
    assert_eq!(
        headlines(&look(&mut run, 3_600_000)),
        ["ann has no peers, because another node has its key"]
    );

    let mut run = Run::of_kind(RunKind::Node, &["ann"], 1_700_000_000);
    run.started(0, 0, 0);
    run.event(
        1_000,
        0,
        Event::Warning {
            text: "duplicate node key: another node with this node's key runs at ::1".to_owned(),
        },
    );
    run.connect_end(20_000, 0, id(1), 1, Direction::Outbound);
    assert_eq!(headlines(&look(&mut run, 21_000)), [""; 0]);
}

#[test]
fn warning_is_only_listed_for_scripts() {
    let mut run = mesh();
    run.event(1_000, 0, Event::Warning { text: "a message is too long to be sent".to_owned() });
    let snapshot = look(&mut run, 2_000);
    assert_eq!(headlines(&snapshot), [""; 0]);
    assert_eq!(snapshot.problems[0].text, "ann, 1 s ago: a message is too long to be sent");
}

/// Whether `ann` is in a crash loop at a time, if its runs have ended in these ways every ten
/// seconds.
fn keeps_crashing(ends: &[Happening], millis: u64) -> bool {
    let mut run = Run::of_kind(RunKind::Node, &["ann"], 1_700_000_000);
    run.started(0, 0, 0);
    for (at, what) in (10_000..).step_by(10_000).zip(ends.iter().cloned()) {
        run.apply(
            at,
            RunEvent::Incidents {
                node: 0,
                incidents: vec![Incident { at: run.now(at - 1), what }],
            },
        );
        run.started(at, 0, 0);
    }
    headlines(&look(&mut run, millis)).contains(&"ann keeps crashing".to_owned())
}

#[test]
fn crash_loop_lasts_from_the_third_crash_until_a_run_of_a_minute_or_an_orderly_stop() {
    use Happening::{Crashed, Stopped};
    assert!(!keeps_crashing(&[Crashed, Crashed], 21_000));
    assert!(keeps_crashing(&[Crashed, Crashed, Crashed], 89_999));
    assert!(!keeps_crashing(&[Crashed, Crashed, Crashed], 90_000));
    assert!(!keeps_crashing(&[Crashed, Crashed, Crashed, Stopped], 41_000));
}

#[test]
fn faults_of_an_earlier_recording_keep_their_log_lines() {
    let mut run = Run::new(2);
    run.apply(10_000, RunEvent::fault("fault #1: pause n0".to_owned()));
    run.apply(10_000, RunEvent::fault("fault #2: kill n1".to_owned()));
    run.apply(10_000, RunEvent::Down { node: 1, reason: "killed".to_owned() });
    assert_eq!(texts(&mut run, 11_000), ["fault #2: kill n1", "fault #1: pause n0"]);
}

#[test]
fn repeated_action_is_counted_as_far_as_it_is_remembered() {
    let mut run = Run::new(2);
    for second in 0..=ACTIONS as u64 {
        run.apply(second * 1_000, RunEvent::action(Some(1), "You paused n1".to_owned()));
        run.apply(second * 1_000, RunEvent::fault(format!("fault #{second}: pause n1")));
    }
    assert_eq!(texts(&mut run, 100_000), ["You paused n1 (96 times in 1m 35s)"]);
}

#[test]
fn nodes_get_five_seconds_to_find_each_other_after_a_fault() {
    let mut run = Run::new(2);
    run.apply(10_000, RunEvent::action(Some(1), "n1 is back".to_owned()));
    for (millis, problems) in [(14_999, 0), (15_000, 2)] {
        assert_eq!(run.snapshot(millis).assessment.problems().len(), problems);
    }
}

#[test]
fn only_an_address_that_does_not_answer_may_have_no_node() {
    let advice = [
        (DialError::Refused, "Is that node running?"),
        (DialError::TimedOut, "Is that node running?"),
        (DialError::Full, ""),
    ];
    for (reason, advice) in advice {
        let mut run = Run::of_kind(RunKind::Node, &["ann"], 1_700_000_000);
        run.started(0, 0, 0);
        run.event(
            100,
            0,
            Event::DialFailed {
                address: ([127, 0, 0, 1], 8_080).into(),
                reason,
                retry_in: Duration::from_secs(9),
            },
        );

        let snapshot = look(&mut run, 6_000);
        assert_eq!(problems(&snapshot)[0].advice, advice);
        assert_eq!(snapshot.assessment.health.1, "DEGRADED no peers");
    }
}
