//! Upper limits far above the usual times. Run with `--nocapture` to see the measured ones.

use super::model::RelayKind;
use crate::testing::run::{Run, transaction};
use rumormill_node::proto::Event;
use std::time::{Duration, Instant};

#[test]
fn snapshot_of_a_thousand_nodes_takes_less_than_a_second() {
    const NODES: u32 = 1_000;
    let mut run = Run::new(NODES);
    for node in 0..NODES {
        for step in 1..=4 {
            run.connect(10, node, (node + step * 7) % NODES, u64::from(node * 4 + step));
        }
    }
    let start = Instant::now();
    for height in 1..=10 {
        let at = height * 1_000;
        run.mined(at, 0, height, height);
        for node in 1..NODES {
            run.received(at + 100, node, height, height, (node - 1, u64::from(node)));
        }
        for node in 0..NODES {
            let counts: Vec<_> = (1..=4).map(|step| (u64::from(node * 4 + step), at * 10)).collect();
            run.traffic(at + 500, node, &counts);
        }
    }
    let events = start.elapsed();
    let start = Instant::now();
    for round in 0..4 {
        run.snapshot(11_000 + round);
    }
    let snapshots = start.elapsed() / 4;
    let snapshot = run.snapshot(11_100);
    assert_eq!((snapshot.nodes.len(), snapshot.links.len()), (1_000, 4_000));
    assert!(snapshot.nodes.iter().all(|node| node.lag == 0 && node.peers.len() == 8));
    let newest = snapshot.relays.iter().find(|relay| relay.kind == RelayKind::Block).unwrap();
    assert_eq!(newest.seen, (1_000, 1_000));
    println!("1,000 nodes: 29,990 events in {events:?}, a snapshot in {snapshots:?}");
    assert!(snapshots < Duration::from_secs(1), "{snapshots:?}");
}

#[test]
fn snapshot_of_eight_nodes_takes_less_than_20_ms() {
    let mut run = Run::new(8);
    for node in 0..8 {
        for step in 1..=3 {
            run.connect(10, node, (node + step) % 8, u64::from(node * 4 + step));
        }
    }
    for number in 0..2_000 {
        let (id, from) = (transaction(number), None);
        run.event(100 + number, (number % 8) as u32, Event::TransactionAccepted { id, from });
    }
    for height in 1..=200 {
        run.mined(3_000 + height, 0, height, height);
    }
    let start = Instant::now();
    for round in 0..40 {
        run.snapshot(4_000 + round);
    }
    let each = start.elapsed() / 40;
    println!("8 nodes: a snapshot in {each:?}");
    assert!(each < Duration::from_millis(20), "{each:?}");
}
