mod incidents;

use super::agreement::names;
use super::progress::MIN_RUN_LAG;
use super::*;
use crate::state::control::Host;
use crate::state::model::{
    Ban, BlockLine, BlockPlace, ChainBlock, Clock, FaultKind, Fork, Link, LinkEnd, Load,
    NodeMining, NodeState, NodeSync, OutboxReading, Peer, Problem, ProblemKind, ProblemSubject,
    ReputationChange, Severity, Stall, SyncPhase,
};
use crate::testing::diagnosis::{assess, diagnose};
use crate::testing::snapshots;

const NOW: u64 = 1000;

fn seconds(value: u64) -> Duration {
    Duration::from_secs(value)
}

/// Four healthy nodes in a ring.
fn healthy() -> Snapshot {
    let mut snapshot = Snapshot {
        clock: Clock { elapsed: seconds(NOW), speed_percent: 100, ..Clock::default() },
        ..Snapshot::default()
    };
    for index in 0..4_u32 {
        let peers = [1, 3].map(|by| (index + by) % 4).map(|to| Peer {
            connection: u64::from(index * 10 + to),
            node: Some(to),
            id: format!("{to:064}"),
            name: format!("n{to}"),
            is_ready: true,
            height: 100,
            reputation: 50.0,
            ..Peer::default()
        });
        snapshot.nodes.push(NodeSnapshot {
            index,
            name: format!("n{index}"),
            id: format!("{index:064}"),
            state: NodeState::Ok,
            state_since: seconds(NOW - 100),
            height: 100,
            tip: format!("{:064}", 100),
            tip_since: seconds(NOW - 20),
            sync: NodeSync { phase: SyncPhase::Synced, target: 100, ..NodeSync::default() },
            mining: Some(NodeMining { tries_per_second: 10, difficulty: 100 }),
            peers: peers.into(),
            max_peers: 8,
            blocks: (0..10)
                .map(|back| BlockLine {
                    height: 100 - back,
                    id: format!("{:08}", 100 - back),
                    hash: format!("{:064}", 100 - back).parse().unwrap(),
                    at: seconds(NOW - 20 - back * 10),
                    ..BlockLine::default()
                })
                .collect(),
            ..NodeSnapshot::default()
        });
    }
    for (from, to) in [(0, 1), (0, 3), (1, 2), (2, 3)] {
        snapshot.links.push(Link {
            from,
            to: LinkEnd::Node(to),
            rtt: Some(Duration::from_millis(20)),
            ..Link::default()
        });
    }
    snapshot
}

/// The only problem.
#[track_caller]
fn problem(snapshot: &Snapshot) -> Problem {
    let mut problems = diagnose(snapshot);
    assert_eq!(problems.len(), 1, "{problems:#?}");
    problems.remove(0)
}

#[track_caller]
fn assert_no_problems(snapshot: &Snapshot) {
    assert_eq!(diagnose(snapshot), []);
}

/// What the dashboard lists.
fn headlines(snapshot: &Snapshot) -> Vec<String> {
    examine(snapshot, None)
        .assessment
        .problems()
        .iter()
        .map(|group| group.headline.clone())
        .collect()
}

#[test]
fn healthy_network_has_no_problems() {
    assert_no_problems(&healthy());
    assert_eq!(assess(&healthy()).health, (None, "HEALTHY".to_owned()));
    assert_no_problems(&Snapshot::default());
}

#[test]
fn node_down_is_reported_with_its_reason() {
    let mut snapshot = healthy();
    let node = &mut snapshot.nodes[2];
    (node.state, node.state_since, node.reason) =
        (NodeState::Down, seconds(NOW - 12), Some("killed manually".into()));
    node.peers.clear();
    let found = problem(&snapshot);
    assert_eq!(
        (found.kind, found.severity, found.subject),
        (ProblemKind::NodeDown, Severity::Critical, ProblemSubject::Node(2))
    );
    assert!(found.text.starts_with("n2 is down (killed manually)"), "{}", found.text);
    assert_eq!(assess(&snapshot).health, (Some(Severity::Critical), "DEGRADED 1 down".to_owned()));
    assert_eq!(headlines(&snapshot), ["n2 is down"]);

    snapshot.faults =
        vec![snapshots::fault(3, FaultKind::Kill, &[0, 2], "", NOW - 12, Some(NOW + 17))];
    assert_eq!(headlines(&snapshot), [""; 0], "the user has asked for it");
    assert_eq!(problem(&snapshot).kind, ProblemKind::NodeDown, "scripts are still told");
    assert_eq!(assess(&snapshot).health.1, "DEGRADED 1 down");
}

#[test]
fn half_of_the_nodes_down_is_critical() {
    let mut snapshot = healthy();
    snapshot.nodes[0].state = NodeState::Down;
    snapshot.nodes[1].state = NodeState::Down;
    assert_eq!(assess(&snapshot).health, (Some(Severity::Critical), "BROKEN 2 down".to_owned()));
}

#[test]
fn missed_expectations_are_reported() {
    let mut snapshot = healthy();
    let line = |verdict| ExpectationLine::new("the height is at least 3", verdict, "2, n1");
    snapshot.expectations = vec![line(Verdict::Pending), line(Verdict::Met)];
    assert_no_problems(&snapshot);
    snapshot.expectations.push(line(Verdict::Missed));
    let found = problem(&snapshot);
    assert_eq!(
        (found.kind, found.severity),
        (ProblemKind::ExpectationMissed(2), Severity::Warning)
    );
    assert_eq!(
        assess(&snapshot).health,
        (Some(Severity::Warning), "DEGRADED 1 expectation missed".to_owned())
    );
}

#[test]
fn health_counts_the_problems_that_are_listed() {
    let mut snapshot = healthy();
    snapshot.load.lag = MIN_RUN_LAG;
    snapshot.nodes[1].state = NodeState::Syncing;
    snapshot.nodes[1].sync.blocks_per_second = 10.0;
    let severities: Vec<_> = diagnose(&snapshot).iter().map(|problem| problem.severity).collect();
    assert_eq!(
        (severities, assess(&snapshot).health.1),
        (vec![Severity::Warning, Severity::Notice], "DEGRADED 2 problems".to_owned())
    );
}

#[test]
fn starting_and_syncing_nodes_are_healthy() {
    let mut snapshot = healthy();
    snapshot.nodes[1].state = NodeState::Starting;
    assert_no_problems(&snapshot);
    assert_eq!(assess(&snapshot).health, (None, "HEALTHY 1 to start".to_owned()));
    snapshot.nodes[2].state = NodeState::Starting;
    assert_eq!(
        assess(&snapshot).health,
        (Some(Severity::Notice), "STARTING 2 of 4 nodes".to_owned())
    );
    snapshot.nodes[2].state = NodeState::Ok;
    snapshot.nodes[1].state = NodeState::Syncing;
    snapshot.nodes[1].sync.blocks_per_second = 5.0;
    assert_eq!(assess(&snapshot).health, (None, "HEALTHY 1 syncing".to_owned()));
}

/// The healthy network with the links n0-n3 and n1-n2 cut.
fn partitioned() -> Snapshot {
    let mut snapshot = healthy();
    snapshot.links[1].cut = true;
    snapshot.links[2].cut = true;
    snapshot
}

#[test]
fn partition_is_reported_with_groups_and_fault() {
    let mut snapshot = partitioned();
    snapshot.faults = vec![snapshots::fault(2, FaultKind::Partition, &[], "", 1, Some(NOW + 41))];
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.subject), (ProblemKind::Partition, ProblemSubject::Cluster));
    assert_eq!(found.text, "n2 and n3 are cut off by a fault");
    assert_eq!(headlines(&snapshot), [""; 0]);
    assert_eq!(assess(&snapshot).health.1, "SPLIT n0, n1 | n2, n3");
    snapshot.links[1].cut = false;
    assert_no_problems(&snapshot);
}

#[test]
fn nodes_that_still_connect_are_not_split() {
    let mut snapshot = partitioned();
    let health_at = |snapshot: &mut Snapshot, elapsed| {
        snapshot.clock.elapsed = elapsed;
        assess(snapshot).health.1
    };
    assert_eq!(health_at(&mut snapshot, seconds(1)), "SPLIT n0, n1 | n2, n3");
    snapshot.links.retain(|link| !link.cut);
    assert_eq!(health_at(&mut snapshot, seconds(1)), "HEALTHY");
    assert_eq!(health_at(&mut snapshot, WARM_UP), "SPLIT n0, n1 | n2, n3");
}

#[test]
fn dashboard_of_a_class_does_not_connect_members_that_are_separated() {
    let mut snapshot = partitioned();
    snapshot.host = Host::class();
    snapshot.links = [(0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3)]
        .map(|(from, to)| Link { from, to: LinkEnd::Node(to), cut: from == 1, ..Link::default() })
        .to_vec();
    assert_eq!(assess(&snapshot).health.1, "SPLIT n1 | n2, n3");
    snapshot.links.iter_mut().for_each(|link| link.cut = false);
    assert_eq!(assess(&snapshot).health.1, "HEALTHY");
}

#[test]
fn consecutive_nodes_are_abbreviated() {
    let mut snapshot = snapshots::cluster(40, 100);
    let all: Vec<&NodeSnapshot> = snapshot.nodes.iter().collect();
    assert_eq!(names(&all), "n0..n39");
    let even: Vec<&NodeSnapshot> = snapshot.nodes.iter().step_by(2).collect();
    assert_eq!(names(&even), "n0, n2, n4, n6, n8, n10 and 14 more");
    assert_eq!(names(&all[3..5]), "n3, n4");
    for (node, name) in snapshot.nodes.iter_mut().zip(["bob", "dora", "ada", "cem"]) {
        node.name = name.to_owned();
    }
    let some: Vec<&NodeSnapshot> = snapshot.nodes.iter().take(8).collect();
    assert_eq!(names(&some), "bob, dora, ada, cem, n4..n7");
}

/// Gives a node other blocks from a height on.
fn fork(snapshot: &mut Snapshot, position: usize, from: u64) {
    let node = &mut snapshot.nodes[position];
    for block in node.blocks.iter_mut().filter(|block| block.height >= from) {
        block.id = format!("ff{:06}", block.height);
        block.hash = format!("ff{:06}{:056}", block.height, 0).parse().unwrap();
    }
    node.tip = format!("ff{:06}{:056}", node.height, 0);
}

#[test]
fn recent_tips_do_not_disagree() {
    let mut snapshot = healthy();
    fork(&mut snapshot, 1, 100);
    snapshot.nodes[1].tip_since = seconds(NOW - 3);
    assert_no_problems(&snapshot);
    // One block behind on the same branch.
    let mut snapshot = healthy();
    let node = &mut snapshot.nodes[1];
    (node.height, node.lag, node.tip) = (99, 1, format!("{:064}", 99));
    assert_no_problems(&snapshot);
}

#[test]
fn deep_forks_are_critical_and_shallow_ones_are_not() {
    let mut snapshot = healthy();
    fork(&mut snapshot, 1, 100);
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.severity), (ProblemKind::TipsDisagree, Severity::Warning));
    let expected = "n1 disagrees with the others on block 100. The next block will decide";
    assert!(found.text.starts_with(expected), "{}", found.text);
    fork(&mut snapshot, 1, 97);
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.severity), (ProblemKind::TipsDisagree, Severity::Critical));
    assert!(found.text.ends_with("on block 100"), "{}", found.text);
    assert_eq!(
        assess(&snapshot).health,
        (Some(Severity::Critical), "FORK tips disagree".to_owned())
    );
}

#[test]
fn fork_is_more_than_two_blocks_at_once() {
    let fork = |lengths: [u64; 2], age: u64| {
        let mut snapshot = healthy();
        let place = |height, place| ChainBlock {
            height,
            place,
            at: seconds(NOW - age),
            ..ChainBlock::default()
        };
        snapshot.chain = vec![
            place(100, BlockPlace::Shared),
            place(101, BlockPlace::Branch(0)),
            place(101, BlockPlace::Branch(1)),
        ];
        for (node, branch) in [(0, 0), (1, 1), (2, 1), (3, 0)] {
            snapshot.nodes[node].branch = Some(branch as u8);
            snapshot.nodes[node].height = 100 + lengths[branch];
        }
        snapshot.fork()
    };
    assert_eq!(fork([3, 1], 2), None, "the next block decides");
    let expected = Some(Fork { branches: 2, since: 100 });
    assert_eq!((fork([3, 2], 2), fork([3, 1], 60)), (expected, expected));
}

#[test]
fn first_blocks_on_both_sides_of_a_partition_are_a_fork() {
    let mut snapshot = partitioned();
    let block = |number| ChainBlock {
        height: 101,
        place: BlockPlace::Branch(number),
        at: seconds(NOW - 1),
        ..ChainBlock::default()
    };
    snapshot.chain = vec![block(0), block(1)];
    let mut health_with = |branches: [Option<u8>; 4]| {
        for (node, branch) in snapshot.nodes.iter_mut().zip(branches) {
            (node.branch, node.height) = (branch, if branch.is_some() { 101 } else { 100 });
        }
        assess(&snapshot).health.1
    };
    assert_eq!(
        health_with([Some(0), Some(0), Some(1), Some(1)]),
        "SPLIT n0, n1 | n2, n3, fork since block 100"
    );
    // Rival blocks within one side are no fork, because that side's next block decides.
    assert_eq!(health_with([Some(0), Some(1), None, None]), "SPLIT n0, n1 | n2, n3");
}

#[test]
fn fork_is_reported_while_both_branches_grow() {
    let mut snapshot = healthy();
    for node in &mut snapshot.nodes {
        node.tip_since = seconds(NOW - 1);
    }
    let node = &mut snapshot.nodes[1];
    (node.height, node.lag, node.tip_since) = (99, 1, seconds(NOW - 11));
    fork(&mut snapshot, 1, 95);
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.severity), (ProblemKind::TipsDisagree, Severity::Critical));
    assert!(found.text.contains("on block 99"), "{}", found.text);
}

#[test]
fn lagging_node_is_reported_with_the_state_of_its_peers() {
    let mut snapshot = healthy();
    let node = &mut snapshot.nodes[1];
    (node.state, node.lag, node.height, node.state_since) =
        (NodeState::Lagging, 6, 94, seconds(NOW - 30));
    let found = problem(&snapshot);
    assert_eq!(
        (found.kind, found.severity, found.subject),
        (ProblemKind::Lagging, Severity::Warning, ProblemSubject::Node(1))
    );
    assert!(found.text.ends_with("n1 is 6 blocks behind"), "{}", found.text);
    snapshot.nodes[1].peers[0].height = 94;
    assert!(problem(&snapshot).text.ends_with("behind"));
    snapshot.nodes[1].peers.iter_mut().for_each(|peer| peer.height = 94);
    assert!(problem(&snapshot).text.contains("no peer reports a newer one"));
}

#[test]
fn watcher_names_a_paused_download_and_not_how_long_it_has_seen_the_lag() {
    let mut snapshot = Snapshot { host: Host::watch(true), ..healthy() };
    let node = &mut snapshot.nodes[1];
    node.state = NodeState::Lagging;
    node.lag = 6;
    node.height = 94;
    assert!(problem(&snapshot).text.ends_with("n1 is 6 blocks behind"));

    snapshot.nodes[1].sync.phase = SyncPhase::Paused;
    assert!(problem(&snapshot).text.starts_with("n1 has its sync paused. "));
    snapshot.nodes[1].state = NodeState::Ok;
    snapshot.nodes[1].lag = 0;
    assert_eq!(assess(&snapshot).status().text, "n1 has its sync paused");
}

#[test]
fn flood_is_reported_once() {
    let mut snapshot = healthy();
    let flooder = Peer {
        connection: 99,
        id: "ab".repeat(32),
        name: "dave".to_owned(),
        node: None,
        ..snapshot.nodes[0].peers[0].clone()
    };
    let flooder = Peer { message_rate: 1_500, ..flooder };
    for node in &mut snapshot.nodes {
        node.peers.push(flooder.clone());
    }
    assert_no_problems(&snapshot);

    snapshot.host = Host::watch(true);
    let found = problem(&snapshot);
    assert_eq!(found.text, "dave floods n0 with 1,500 messages a second");
    assert_eq!(found.subject, ProblemSubject::Peer { node: 0, connection: 99 });
}

#[test]
fn paused_node_is_not_reported_as_lagging() {
    let mut snapshot = healthy();
    snapshot.faults = vec![snapshots::fault(7, FaultKind::Pause, &[1], "", 1, Some(NOW + 17))];
    (snapshot.nodes[1].state, snapshot.nodes[1].lag) = (NodeState::Lagging, 2);
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.subject), (ProblemKind::NodePaused, ProblemSubject::Node(1)));
    assert_eq!(found.text, "n1 is paused");
}

#[test]
fn stalled_sync_is_a_warning() {
    let mut snapshot = healthy();
    let node = &mut snapshot.nodes[1];
    (node.state, node.lag, node.height, node.state_since) =
        (NodeState::Syncing, 40, 60, seconds(NOW - 30));
    node.tip_since = seconds(NOW - 15);
    node.sync = NodeSync {
        phase: SyncPhase::Blocks,
        target: 100,
        blocks_per_second: 12.0,
        eta: Some(seconds(4)),
        from: Some("n2".into()),
        ..NodeSync::default()
    };
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.severity), (ProblemKind::Syncing, Severity::Notice));
    assert_eq!(found.text, "n1 is syncing, with 40 blocks to go (a few seconds left)");
    assert_eq!(headlines(&snapshot), [""; 0]);
    snapshot.nodes[1].sync.stalled_since = Some(seconds(NOW - 15));
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.severity), (ProblemKind::SyncStalled, Severity::Warning));
    assert_eq!(found.text, "n1's sync has stalled at block 60 for 15 s");
}

#[test]
fn blocks_that_are_not_stored_are_a_problem() {
    let mut snapshot = healthy();
    snapshot.nodes[1].unstored_blocks = 3;
    assert_eq!(problem(&snapshot).text, "n1 can't save 3 blocks");
}

#[test]
fn node_without_peers_is_reported_once() {
    let mut snapshot = healthy();
    snapshot.nodes[1].peers.clear();
    assert_eq!(problem(&snapshot).kind, ProblemKind::NoPeers);
    assert!(problem(&snapshot).text.ends_with("n1 has no peers"), "{}", problem(&snapshot).text);
    snapshot.nodes[1].is_first = true;
    assert!(problem(&snapshot).text.contains("start it with an address"));
    snapshot.nodes[1].known_addresses = 12;
    assert!(problem(&snapshot).text.ends_with("n1 has no peers"));
    snapshot.links = vec![Link { from: 0, to: LinkEnd::Node(1), cut: true, ..Link::default() }];
    snapshot.faults = vec![snapshots::fault(7, FaultKind::Partition, &[], "", 1, Some(NOW + 17))];
    assert!(problem(&snapshot).text.contains("a fault cuts it off"), "{}", problem(&snapshot).text);
    assert!(
        assess(&snapshot).health.1.starts_with("SPLIT n0 | n1"),
        "{}",
        assess(&snapshot).health.1
    );
    snapshot.links.clear();
    snapshot.faults.clear();
    (snapshot.nodes[1].state, snapshot.nodes[1].lag) = (NodeState::Lagging, 7);
    assert_eq!(problem(&snapshot).kind, ProblemKind::NoPeers);
    (snapshot.nodes[1].state, snapshot.nodes[1].lag) = (NodeState::Ok, 0);
    snapshot.nodes[1].started_at = seconds(NOW - 2);
    assert_no_problems(&snapshot);
}

#[test]
fn bans_of_the_same_peer_are_reported_once() {
    let mut snapshot = healthy();
    let ban = Ban {
        name: "n1".into(),
        id: "1".into(),
        reason: "malformed frame".into(),
        until: seconds(NOW + 600),
        is_by_user: false,
    };
    for position in [0, 2, 3] {
        snapshot.nodes[position].bans.push(ban.clone());
    }
    let found = problem(&snapshot);
    assert_eq!(found.kind, ProblemKind::Banned("1".to_owned()));
    assert!(
        found
            .text
            .starts_with("n0, n2 and n3 have banned n1 (malformed frame). The ban ends in 10m 00s"),
        "{}",
        found.text
    );
    snapshot.clock.elapsed = seconds(NOW + 600);
    assert!(
        diagnose(&snapshot).iter().all(|problem| !matches!(problem.kind, ProblemKind::Banned(_)))
    );
}

#[test]
fn falling_reputation_is_reported_with_reasons() {
    let mut snapshot = healthy();
    let peer = &mut snapshot.nodes[0].peers[0];
    let change = |at: u64, delta: f64, reason: &str| ReputationChange {
        at: seconds(at),
        delta,
        value: 0.0,
        reason: reason.into(),
    };
    peer.reputation = -28.0;
    peer.reputation_history = vec![
        change(NOW - 5, -12.0, "answered late"),
        change(NOW - 6, -12.0, "late block"),
        change(NOW - 7, -4.0, "malformed frame"),
    ];
    let subject = ProblemSubject::Peer { node: 0, connection: peer.connection };
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.subject), (ProblemKind::LowReputation, subject));
    assert_eq!(
        found.text,
        "n1 is losing reputation for answering late (28 points at n0 in the last minute)"
    );

    snapshot.clock.elapsed = seconds(NOW + 4);
    assert_eq!(headlines(&snapshot), ["n1 is losing reputation for answering late"]);
    snapshot.clock.elapsed = seconds(NOW + 5);
    assert_eq!(headlines(&snapshot), [""; 0]);
    assert_eq!(
        assess(&snapshot).health.0,
        Some(Severity::Warning),
        "scripts are told for a minute"
    );

    snapshot.nodes[0].peers[0]
        .reputation_history
        .iter_mut()
        .for_each(|change| change.at = seconds(NOW - 200));
    assert_no_problems(&snapshot);
}

#[test]
fn full_outbox_is_reported() {
    let mut snapshot = healthy();
    snapshot.nodes[0].peers[0].outbox =
        OutboxReading { messages: 1_200, bytes: 900, ..OutboxReading::default() };
    assert_eq!(problem(&snapshot).kind, ProblemKind::FullOutbox);
    snapshot.nodes[0].peers[0].outbox =
        OutboxReading { messages: 20, bytes: 90_000, ..OutboxReading::default() };
    assert_no_problems(&snapshot);
}

#[test]
fn missing_miner_is_reported_when_no_tip_moves() {
    let mut snapshot = healthy();
    snapshot.nodes.iter_mut().for_each(|node| node.mining = None);
    assert_no_problems(&snapshot);
    snapshot.nodes.iter_mut().for_each(|node| node.tip_since = seconds(NOW - 45));
    assert_eq!(problem(&snapshot).kind, ProblemKind::NoMiner);
    snapshot.nodes[3].mining = Some(NodeMining { tries_per_second: 1, ..NodeMining::default() });
    assert_no_problems(&snapshot);
}

#[test]
fn chain_of_a_protocol_is_not_told_to_mine() {
    let mut snapshot = healthy();
    for node in &mut snapshot.nodes {
        node.mining = None;
        node.tip_since = seconds(NOW - 45);
    }
    assert!(problem(&snapshot).text.ends_with("Start a node that mines"));

    snapshot.nodes[2].has_built_blocks = true;
    let text = problem(&snapshot).text;
    assert!(
        text.contains("The protocol has built no new block") && !text.contains("mine"),
        "{text}"
    );
}

#[test]
fn stalled_chain_is_reported_with_its_cause() {
    let mut snapshot = healthy();
    let stall =
        Stall { block_time: Duration::from_millis(3_879), hashes: Some(60_000), ahead: None };
    snapshot
        .nodes
        .iter_mut()
        .for_each(|node| (node.stall, node.tip_since) = (Some(stall), seconds(NOW - 120)));
    let found = problem(&snapshot);
    assert_eq!((found.kind, found.severity), (ProblemKind::ChainStalled, Severity::Warning));
    // Four nodes with 10 hashes per second each.
    assert!(
        found
            .text
            .starts_with("There has been no new block for 2m 00s (the miners need 25m 00s for one"),
        "{}",
        found.text
    );
    assert_eq!(assess(&snapshot).health.0, Some(Severity::Warning));

    let mut changed = snapshot.clone();
    changed.nodes[0].stall = None;
    assert_no_problems(&changed);
    let cause = |stall, tries_per_second| {
        let mut snapshot = snapshot.clone();
        snapshot.external_peers.push(Default::default());
        let mining = Some(NodeMining { tries_per_second, difficulty: 1 });
        snapshot
            .nodes
            .iter_mut()
            .for_each(|node| (node.stall, node.mining) = (Some(stall), mining));
        problem(&snapshot).text
    };
    assert!(
        cause(Stall { ahead: Some(seconds(3_600)), ..stall }, 10)
            .contains("1h 00m ahead of the clock")
    );
    assert!(cause(stall, 0).contains("Is any node mining?"));
    assert!(cause(Stall { hashes: None, ..stall }, 10).contains("Is any node mining?"));
}

#[test]
fn overloaded_machine_is_reported() {
    let mut snapshot = healthy();
    snapshot.load = Load { lag: Duration::from_millis(1_200), cpu_percent: Some(380.0) };
    let found = problem(&snapshot);
    assert_eq!(found.kind, ProblemKind::Overload);
    assert!(found.text.contains("1.2 s late"), "{}", found.text);
    snapshot.load = Load { lag: Duration::from_millis(50), ..Load::default() };
    assert_no_problems(&snapshot);
    snapshot.links.iter_mut().for_each(|link| link.rtt = Some(seconds(3)));
    assert_eq!(problem(&snapshot).kind, ProblemKind::SlowLinks);
    let mut configured = snapshot.clone();
    let delayed = rumormill_node::link::LinkConditions {
        latency: Duration::from_millis(1_500),
        ..Default::default()
    };
    configured.links.iter_mut().for_each(|link| link.configured = Some((delayed, delayed)));
    assert_no_problems(&configured);
    snapshot.links[0].rtt = Some(Duration::from_millis(30));
    assert_no_problems(&snapshot);
}

#[test]
fn problems_are_sorted_by_severity() {
    let problems = diagnose(&snapshots::snapshot(snapshots::TICK));
    assert!(problems.is_sorted_by_key(|problem| Reverse(problem.severity)));
    let texts: Vec<_> = problems
        .into_iter()
        .map(|problem| match problem.remedy {
            Some(remedy) => format!("{} ({remedy:?})", problem.text),
            None => problem.text,
        })
        .collect();
    insta::assert_snapshot!(texts.join("\n"));
}
