//! What a watcher makes of nodes that stop, start afresh, or belong to another network.

use crate::state::limits::NETWORKS;
use crate::state::model::{NodeState, ProblemKind};
use crate::state::records::RunKind;
use crate::state::{Happening, Incident, RunEvent};
use crate::testing::run::{Run, block, id};
use rumormill_node::proto::Event;

fn watched(names: &[&str]) -> Run {
    let mut run = Run::of_kind(RunKind::Watch, names, 1_700_000_000);
    run.run_state.base.host.abilities.joining = true;
    run
}

fn join(run: &mut Run, millis: u64, node: u32, network: &str) {
    run.apply(millis, RunEvent::Network { node, name: network.to_owned() });
    run.started(millis, node, 0);
}

#[test]
fn networks_are_not_compared() {
    let mut run = watched(&["ann", "ben", "cyd", "dee"]);
    for (node, network) in [(0, "lab"), (1, "lab"), (2, "trial"), (3, "trial")] {
        join(&mut run, 0, node, network);
    }
    run.connect(100, 0, 1, 1);
    run.connect(100, 2, 3, 2);
    for height in 1..=5 {
        run.mined(1_000 * height, 0, height, height);
        run.received(1_000 * height, 1, height, height, (0, 1));
        run.mined(1_000 * height, 2, 100 + height, height);
        run.received(1_000 * height, 3, 100 + height, height, (2, 2));
    }

    let snapshot = run.snapshot(20_000);
    let mut names = Vec::new();
    for network in snapshot.networks() {
        assert_eq!((network.fork(), network.parts(), network.chain.len()), (None, 1, 5));
        names.push(network.nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>());
    }
    assert_eq!(names, [["ann", "ben"], ["cyd", "dee"]]);

    join(&mut run, 21_000, 3, "lab");
    let sizes: Vec<usize> =
        run.snapshot(22_000).networks().map(|network| network.nodes.len()).collect();
    assert_eq!(sizes, [3, 1]);
}

#[test]
fn number_of_networks_is_limited() {
    let mut run = watched(&[]);
    for node in 0..=NETWORKS as u32 {
        join(&mut run, 0, node, &node.to_string());
    }
    let snapshot = run.snapshot(100);
    assert_eq!((snapshot.networks().count(), snapshot.nodes.len()), (NETWORKS, 2));
}

#[test]
fn chain_that_was_reset_replaces_the_old_one() {
    for (old_height, is_overlapping) in [(10, false), (300, false), (300, true)] {
        let mut run = watched(&["ann", "ben"]);
        run.started(0, 0, 0);
        for height in 1..=old_height {
            run.mined(height, 0, height, height);
        }

        if is_overlapping {
            run.started(1_000, 1, 0);
            run.event(2_000, 0, Event::Stopped);
        } else {
            run.event(1_000, 0, Event::Stopped);
            run.started(2_000, 1, 0);
        }
        run.mined(3_000, 1, 1_001, 1);

        let heights: Vec<u64> =
            run.snapshot(4_000).chain.iter().map(|block| block.height).collect();
        assert_eq!(heights, [1], "after {old_height} blocks");
    }
}

#[test]
fn chain_stays_while_its_nodes_restart() {
    let mut run = watched(&["ann", "ben"]);
    run.started(0, 0, 0);
    for height in 1..=10 {
        run.mined(height, 0, height, height);
    }
    run.started(500, 1, 0);
    assert_eq!(run.snapshot(600).chain.len(), 10);

    run.event(700, 1, Event::Stopped);
    run.event(1_000, 0, Event::Stopped);
    run.event(
        2_000,
        0,
        Event::Started {
            id: id(0),
            height: 10,
            tip: block(10),
            balance: 0,
            max_peers: 40,
            mining: None,
            rules: None,
        },
    );
    assert_eq!(run.snapshot(3_000).chain.len(), 10);
}

#[test]
fn only_a_crash_is_an_alarm_and_it_has_the_time_of_the_journal() {
    for (what, is_alarm) in [(Happening::Crashed, true), (Happening::Stopped, false)] {
        let mut run = watched(&["ann"]);
        let incidents = vec![
            Incident { at: run.now(0), what: Happening::Started },
            Incident { at: run.now(5_000), what },
        ];
        run.apply(
            60_000,
            RunEvent::Offline {
                node: 0,
                id: id(0),
                address: ([127, 0, 0, 1], 8080).into(),
                incidents,
            },
        );

        let snapshot = run.snapshot(61_000);
        let node = &snapshot.nodes[0];
        assert_eq!(
            (node.state, (snapshot.clock.elapsed - node.state_since).as_secs()),
            (NodeState::Down, 56)
        );
        assert_eq!(
            snapshot.problems.iter().any(|problem| problem.kind == ProblemKind::NodeDown),
            is_alarm
        );
    }
}
