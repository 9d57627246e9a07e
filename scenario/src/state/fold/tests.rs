use crate::state::limits;
use crate::state::model::{self, BlockRange, DownloadState, NodeState, Snapshot, TrafficSample};
use crate::testing::run::{Run, block, id};
use rumormill_node::proto::{
    ConnectionId, Direction, Event, KindCount, NodeCondition, PeerDownloads, SyncPhase,
};
use std::time::Duration;

#[test]
fn rates_are_averages_over_five_seconds() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 4);
    run.traffic(1_000, 0, &[(4, 1_000)]);
    assert_eq!(run.snapshot(1_000).nodes[0].peers[0].rate, (1_000, 2_000), "of the seconds so far");
    run.traffic(1_000, 1, &[(4, 1_000)]);
    // A late report.
    run.traffic(3_000, 0, &[(4, 6_000), (999, 70)]);
    let snapshot = run.snapshot(3_000);
    let peer = &snapshot.nodes[0].peers[0];
    assert_eq!(
        (peer.rate, peer.bytes, peer.messages),
        ((2_000, 4_000), (6_000, 12_000), (60, 120))
    );
    let sample =
        TrafficSample { bytes_in: 2_000, bytes_out: 4_000, messages_in: 20, messages_out: 40 };
    assert_eq!(snapshot.nodes[0].traffic.last(), Some(&sample));
    assert_eq!(snapshot.totals.bytes_in, 7_000);
    assert_eq!(snapshot.links[0].rate, 6_000, "counted at one end");
    assert_eq!(snapshot.nodes[0].mempool, (4, 624));
    // Falling counters are accepted.
    for second in 4..=7 {
        run.traffic(second * 1_000, 0, &[(4, 10)]);
    }
    assert_eq!(run.snapshot(7_000).nodes[0].peers[0].rate, (1_000, 2_000));
    run.traffic(8_000, 0, &[(4, 10)]);
    assert_eq!(run.snapshot(8_000).nodes[0].peers[0].rate, (0, 0));
}

#[test]
fn rates_of_peers_add_up_to_those_of_nodes_and_of_the_network() {
    let mut run = Run::new(3);
    run.connect(0, 0, 1, 4);
    run.connect(0, 0, 2, 5);
    run.connect(2_500, 1, 2, 6);
    for second in 1..=20 {
        // The nodes report at different times.
        run.traffic(second * 1_000, 0, &[(4, second * second * 997), (5, second * 101)]);
        run.traffic(second * 1_000 + 300, 1, &[(4, second * 1_009), (6, second * 7_001)]);
        run.traffic(second * 1_000 + 700, 2, &[(5, second * 13), (6, second * second)]);
        if second == 12 {
            run.disconnect(12_800, 0, 2, 5);
            run.disconnect(12_800, 2, 0, 5);
        }
        if second == 16 {
            run.event(16_900, 1, Event::Stopped);
        }
        for millis in [0, 350, 950] {
            let snapshot = run.snapshot(second * 1_000 + 710 + millis / 4);
            let mut total = (0, 0);
            for node in &snapshot.nodes {
                let sum = node
                    .peers
                    .iter()
                    .fold((0, 0), |sum, peer| (sum.0 + peer.rate.0, sum.1 + peer.rate.1));
                let last = node.traffic.last().copied().unwrap_or_default();
                // A closed connection counts until it has left the window of five seconds.
                if node.index != 1 && (12..=16).contains(&second) {
                    assert!(last.bytes_in > sum.0, "{} in second {second}", node.name);
                } else {
                    assert_eq!(node.rate(), sum, "{} in second {second}", node.name);
                }
                total = (total.0 + last.bytes_in, total.1 + last.bytes_out);
            }
            let last = snapshot.traffic.last().unwrap();
            assert_eq!((last.bytes_in, last.bytes_out), total, "second {second}");
            assert!(total.0 > 0);
        }
    }
}

#[test]
fn seconds_without_a_traffic_report_count_as_zero() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(9), 1, Direction::Outbound);
    for second in 1..=300 {
        run.traffic(second * 1_000, 0, &[(1, second * 1_000)]);
    }
    let snapshot = run.snapshot(300_100);
    assert_eq!(snapshot.nodes[0].traffic.len(), limits::TRAFFIC_SAMPLES);
    assert_eq!(snapshot.traffic.len(), limits::TRAFFIC_SAMPLES);
    assert_eq!(snapshot.traffic[0].bytes_in, 1_000);
    let snapshot = run.snapshot(310_100);
    let zeros = snapshot.traffic.iter().rev().take_while(|sample| sample.bytes_in == 0).count();
    // The rate only reaches zero once the averaging window has emptied.
    assert!((4..=6).contains(&zeros), "{zeros}");
    assert_eq!(snapshot.nodes[0].peers[0].rate, (0, 0));
}

#[test]
fn node_is_lagging_after_a_grace_period_until_it_has_the_tip() {
    let mut run = Run::new(3);
    run.tip(1_000, 0, 5, 5);
    run.tip(1_000, 1, 4, 4);
    let states =
        |snapshot: &Snapshot| snapshot.nodes.iter().map(|node| node.state).collect::<Vec<_>>();
    use NodeState::{Lagging, Ok, Syncing};
    let snapshot = run.snapshot(1_100);
    assert_eq!(snapshot.nodes.iter().map(|node| node.lag).collect::<Vec<_>>(), [0, 1, 5]);
    assert_eq!(states(&snapshot), [Ok, Ok, Ok]);
    let snapshot = run.snapshot(5_000);
    assert_eq!(states(&snapshot), [Ok, Ok, Lagging]);
    // The state changes at a tick, whenever the snapshots are taken.
    assert_eq!(snapshot.nodes[2].state_since, Duration::from_millis(4_250));
    run.sync(6_000, 2, SyncPhase::Blocks, 0, 5);
    assert_eq!(states(&run.snapshot(6_100)), [Ok, Ok, Syncing]);
    run.tip(7_000, 2, 5, 5);
    run.sync(7_000, 2, SyncPhase::Synced, 5, 5);
    assert_eq!(states(&run.snapshot(7_100)), [Ok, Ok, Ok]);
    assert_eq!(run.snapshot(7_100).nodes[2].tip_since, Duration::from_secs(7));
    // The height of a node that is down does not count.
    run.tip(8_000, 0, 50, 50);
    run.event(8_100, 0, Event::Stopped);
    assert_eq!(run.snapshot(20_000).nodes[1].lag, 1);
}

#[test]
fn node_alone_on_a_branch_is_behind_the_others() {
    let mut run = Run::new(3);
    for number in 1..=5 {
        run.mined(number * 100, 0, number, number);
        run.received(number * 100, 1, number, number, (0, 1));
    }
    run.mined(600, 2, 1_001, 1);
    let snapshot = run.snapshot(20_000);
    assert_eq!(snapshot.nodes.iter().map(|node| node.lag).collect::<Vec<_>>(), [0, 0, 4]);
    assert_eq!(snapshot.nodes[2].state, NodeState::Ok, "a fork is not slowness");
}

#[test]
fn synchronization_has_a_rate_and_an_eta() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(9), 1, Direction::Outbound);
    run.sync(1_000, 0, SyncPhase::Headers, 0, 1_000);
    assert_eq!(run.snapshot(1_000).nodes[0].sync.eta, None);
    for step in 1..=40 {
        let (millis, height) = (1_000 + step * 100, step * 10);
        run.tip(millis, 0, height, height);
        run.sync(millis, 0, SyncPhase::Blocks, height, 1_000);
    }
    let snapshot = run.snapshot(5_000);
    let sync = &snapshot.nodes[0].sync;
    assert_eq!(snapshot.nodes[0].state, NodeState::Syncing);
    assert_eq!((sync.phase, sync.validated, sync.target), (model::SyncPhase::Blocks, 400, 1_000));
    assert_eq!(sync.from.as_deref(), Some(":8009"));
    assert!((sync.blocks_per_second - 100.0).abs() < 1.0, "{}", sync.blocks_per_second);
    assert_eq!(sync.eta, Some(Duration::from_secs(5)), "six seconds, rounded");
    assert_eq!(snapshot.nodes[0].lag, 600, "the height of its peers counts for a single node");
    assert_eq!(run.snapshot(12_000).nodes[0].sync.speed(), None, "the next block is overdue");
    assert_eq!(run.snapshot(60_000).nodes[0].sync.eta, None);
}

#[test]
fn steps_of_a_synchronization_have_one_time_together() {
    let mut run = Run::new(1);
    use SyncPhase::{Blocks, Headers, Idle, Paused, Synced};
    let phases = [
        (Idle, 0),
        (Headers, 2),
        (Blocks, 2),
        (Paused, 4),
        (Headers, 5),
        (Blocks, 5),
        (Synced, 7),
        (Synced, 7),
    ];
    for (second, (phase, since)) in (1..).zip(phases) {
        run.sync(second * 1_000, 0, phase, 0, 9_000);
        assert_eq!(
            run.snapshot(second * 1_000).nodes[0].sync.since,
            Duration::from_secs(since),
            "{phase:?}"
        );
    }
}

#[test]
fn unknown_speed_is_not_called_zero() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(9), 1, Direction::Outbound);
    run.sync(0, 0, SyncPhase::Blocks, 0, 9_000);
    let snapshot = run.snapshot(1_000);
    let texts: Vec<&str> = snapshot.problems.iter().map(|problem| problem.text.as_str()).collect();
    assert!(texts.iter().any(|text| text.ends_with("blocks to go")), "{texts:?}");
}

#[test]
fn traffic_of_a_long_gap_is_not_a_rate() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(9), 1, Direction::Outbound);
    let mut rate_after = |second: u64| {
        run.traffic(second * 1_000, 0, &[(1, second * 700)]);
        let snapshot = run.snapshot(second * 1_000);
        (!snapshot.nodes[0].lacks_rates).then(|| snapshot.nodes[0].rate().0)
    };
    assert_eq!(
        [600, 601, 603, 900, 901].map(&mut rate_after),
        [None, Some(700), Some(700), None, Some(700)]
    );
}

#[test]
fn extra_readings_do_not_lower_a_rate() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(9), 1, Direction::Outbound);
    for millis in (1..=10).flat_map(|second| [0, 0, 300, 600].map(|extra| second * 1_000 + extra)) {
        run.traffic(millis, 0, &[(1, millis)]);
        assert_eq!(run.snapshot(millis).nodes[0].rate().0, 1_000, "at {millis} ms");
    }
}

#[test]
fn slow_first_blocks_do_not_lower_the_rate_for_long() {
    let mut run = Run::new(1);
    run.sync(0, 0, SyncPhase::Blocks, 0, 9_000);
    // 40 blocks per second, then 400.
    for step in 1..=8 {
        run.sync(step * 250, 0, SyncPhase::Blocks, 10 + (step - 1) * 100, 9_000);
    }
    let rate = run.snapshot(2_000).nodes[0].sync.blocks_per_second;
    assert!(rate > 300.0, "{rate}");
}

#[test]
fn downloads_are_shown_until_the_node_is_synchronized() {
    let mut run = Run::new(3);
    run.connect(0, 0, 1, 4);
    run.connect(0, 0, 2, 5);
    run.sync(1_000, 0, SyncPhase::Headers, 10, 1_000);
    let download = |connection, requested| PeerDownloads {
        connection: ConnectionId(connection),
        requested,
        window: 16,
    };
    let downloads = Event::Downloads {
        peers: vec![download(4, 3), download(99, 1)],
        requested: vec![(11, 12), (14, 14)],
        downloaded: vec![(13, 13)],
    };
    // 10 blocks per second, after ten seconds with headers only.
    for step in 1..=50 {
        let millis = 11_000 + step * 100;
        run.body(millis, 0, step, 10 + step, (1, 4));
        run.sync(millis, 0, SyncPhase::Blocks, 10 + step, 1_000);
    }
    run.event(16_000, 0, downloads.clone());
    let snapshot = run.snapshot(16_000);
    let node = &snapshot.nodes[0];
    use DownloadState::{Downloaded, Requested};
    let range = |first, last, state| BlockRange { first, last, state };
    assert_eq!(
        node.sync.ranges,
        [range(11, 12, Requested), range(13, 13, Downloaded), range(14, 14, Requested)]
    );
    assert_eq!((node.sync.start, node.sync.validated), (10, 50));
    assert!((node.sync.blocks_per_second - 10.0).abs() < 1.0, "{}", node.sync.blocks_per_second);
    let (peer, other) = (&node.peers[0], &node.peers[1]);
    assert_eq!((peer.requested_blocks, peer.received_blocks), ((3, 16), 50));
    assert!((peer.blocks_per_second - 10.0).abs() < 1.0, "{}", peer.blocks_per_second);
    assert_eq!(
        (other.requested_blocks, other.received_blocks, other.blocks_per_second),
        ((0, 0), 0, 0.0)
    );
    // The same catch-up continues after a time without peers.
    run.sync(16_020, 0, SyncPhase::Idle, 60, 1_000);
    run.sync(16_040, 0, SyncPhase::Blocks, 61, 1_000);
    let sync = &run.snapshot(16_040).nodes[0].sync;
    assert_eq!((sync.start, sync.validated), (10, 51));
    run.sync(16_100, 0, SyncPhase::Synced, 1_000, 1_000);
    run.body(17_000, 0, 1_001, 1_001, (1, 4));
    let snapshot = run.snapshot(17_000);
    let (sync, peer) = (&snapshot.nodes[0].sync, &snapshot.nodes[0].peers[0]);
    assert_eq!((sync.ranges.len(), sync.blocks_per_second), (0, 0.0));
    assert_eq!(
        (peer.requested_blocks, peer.received_blocks, peer.blocks_per_second),
        ((0, 0), 50, 0.0)
    );
    run.sync(18_000, 0, SyncPhase::Blocks, 1_001, 2_000);
    run.event(18_000, 0, downloads);
    let sync = &run.snapshot(18_000).nodes[0].sync;
    assert_eq!((sync.start, sync.ranges.len()), (1_001, 3));
    run.event(18_100, 0, Event::Stopped);
    assert_eq!(run.snapshot(18_100).nodes[0].sync.ranges, []);
}

#[test]
fn block_list_shows_where_blocks_came_from() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 4);
    run.mined(1_000, 0, 11, 1);
    run.received(2_000, 0, 12, 2, (1, 4));
    run.event(
        3_000,
        0,
        Event::Reorg { depth: 2, fork_height: 1, old_tip: block(13), new_tip: block(24) },
    );
    let snapshot = run.snapshot(5_000);
    let [received, mined] = &snapshot.nodes[0].blocks[..] else {
        panic!("{:?}", snapshot.nodes[0].blocks)
    };
    assert_eq!((&*mined.id, mined.from.as_deref(), &*mined.miner), ("b000000b", None, "n0"));
    assert_eq!(
        (&*received.id, received.from.as_deref(), &*received.miner),
        ("b000000c", Some("n1"), "n1")
    );
    assert_eq!(snapshot.nodes[0].reorgs, (1, 2));
    assert_eq!((snapshot.nodes[0].blocks_mined, snapshot.nodes[0].blocks_received), (1, 1));
}

#[test]
fn blocks_that_arrive_before_their_parents_are_listed() {
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 4);
    run.body(500, 0, 501, 501, (1, 4));
    run.body(500, 0, 502, 502, (1, 4));
    for height in 1..=500 {
        run.received(1_000 + height, 0, height, height, (1, 4));
    }
    run.tip(2_000, 0, 502, 502);
    let heights: Vec<_> =
        run.snapshot(3_000).nodes[0].blocks.iter().map(|line| line.height).collect();
    assert_eq!(heights, (471..=502).rev().collect::<Vec<_>>());
}

#[test]
fn node_events_update_the_node() {
    let mut run = Run::new(1);
    run.event(100, 0, Event::Listening { address: "127.0.0.1:8081".parse().unwrap() });
    run.event(100, 0, Event::Mining { height: 8, difficulty: 9_000 });
    run.event(
        200,
        0,
        Event::Statistics {
            blocks: 7,
            transactions: 30,
            balance: 77,
            peers: 0,
            mempool: 0,
            unstored: 0,
        },
    );
    let snapshot = run.snapshot(300);
    let node = &snapshot.nodes[0];
    assert_eq!(
        (node.address.as_str(), node.balance, node.transactions),
        ("127.0.0.1:8081", 77, 30)
    );
    assert_eq!((node.max_peers, node.id.as_str()), (40, id(0).to_string().as_str()));
    let mining = node.mining.unwrap();
    assert_eq!((mining.tries_per_second, mining.difficulty), (2_000, 9_000));
}

#[test]
fn chain_is_stalled_until_the_next_block() {
    let mut run = Run::new(1);
    run.tip(100, 0, 3, 3);
    run.event(
        60_000,
        0,
        Event::ChainStalled { block_time: Duration::from_secs(4), hashes: Some(9), ahead: None },
    );
    assert_eq!(run.snapshot(61_000).nodes[0].stall.unwrap().hashes, Some(9));
    run.tip(62_000, 0, 4, 4);
    assert_eq!(run.snapshot(63_000).nodes[0].stall, None);
}

#[test]
fn sync_heights_follow_the_tip_and_the_peers() {
    let mut run = Run::new(2);
    run.connect(10, 0, 1, 1);
    let view = |run: &mut Run, at| {
        let snapshot = run.snapshot(at);
        (snapshot.nodes[0].sync.headers, snapshot.nodes[0].sync.target, snapshot.nodes[0].height)
    };
    run.tip(1_000, 0, 3, 3);
    assert_eq!(view(&mut run, 1_000), (3, 3, 3));
    run.event(1_100, 0, Event::PeerHeight { connection: ConnectionId(1), height: 9 });
    assert_eq!(view(&mut run, 1_200), (3, 9, 3));
    run.sync(1_300, 0, SyncPhase::Blocks, 3, 8);
    run.tip(1_400, 0, 4, 4);
    assert_eq!(view(&mut run, 1_400), (8, 8, 4));
    run.tip(1_500, 0, 9, 9);
    assert_eq!(view(&mut run, 1_500), (9, 9, 9));
    run.sync(1_600, 0, SyncPhase::Synced, 9, 9);
    run.tip(2_000, 0, 10, 10);
    assert_eq!(view(&mut run, 2_000), (10, 10, 10));
    run.started(3_000, 0, 7);
    assert_eq!(view(&mut run, 3_000), (7, 7, 7));
}

#[test]
fn messages_are_counted_by_kind_across_nodes_and_restarts() {
    let mut run = Run::new(2);
    count_messages(&mut run, 1_000, 0, 4, 1);
    count_messages(&mut run, 1_000, 1, 2, 0);
    let counts = |run: &mut Run, at| -> Vec<(String, u64, u64, u64)> {
        let snapshot = run.snapshot(at);
        snapshot
            .messages
            .iter()
            .map(|line| (line.kind.clone(), line.count, line.rate, line.bytes))
            .collect()
    };
    let line = |kind: &str, count, rate| (kind.to_owned(), count, rate, count * 10);
    assert_eq!(counts(&mut run, 1_000), [line("block", 1, 1), line("ping", 6, 6)]);
    count_messages(&mut run, 3_000, 0, 10, 1);
    assert_eq!(counts(&mut run, 3_100), [line("block", 1, 0), line("ping", 12, 3 + 2)]);
    // Without reports the rates fall, but the counts stay.
    assert_eq!(counts(&mut run, 9_000), [line("block", 1, 0), line("ping", 12, 1)]);
    run.event(9_100, 0, Event::Stopped);
    assert_eq!(counts(&mut run, 9_200), [line("block", 1, 0), line("ping", 12, 0)]);
    // A node's counters start at 0 again after each start, even after a crash.
    run.started(10_000, 0, 0);
    count_messages(&mut run, 11_000, 0, 5, 0);
    run.started(12_000, 0, 0);
    assert_eq!(counts(&mut run, 12_000), [line("block", 1, 0), line("ping", 17, 0)]);
}

fn count_messages(run: &mut Run, millis: u64, node: u32, pings: u64, blocks: u64) {
    let kind = |kind: &'static str, count: u64| KindCount {
        kind: kind.into(),
        count,
        bytes: count * 10,
        ..KindCount::default()
    };
    let messages = vec![kind("ping", pings), kind("block", blocks)];
    let (peers, duplicates, mempool, mempool_bytes) = (Vec::new(), 0, 0, 0);
    let (peer_bandwidth, condition) = (None, NodeCondition::default());
    let stats = Event::TrafficStats {
        peers,
        duplicates,
        mempool,
        mempool_bytes,
        messages,
        peer_bandwidth,
        condition,
        next_block: None,
    };
    run.event(millis, node, stats);
}
