//! Totals stay exact beyond the limits of the lists.

use super::limits::{
    BANS, JOURNAL_RUNS, MAIN_BLOCKS, MAX_HOPS, PAYMENTS, REORGS, REPUTATION_CHANGES, TREE_HEIGHTS,
    WARNINGS,
};
use super::model::{
    ChainId, Direction, PaymentStatus, RelayKind, Snapshot, Transfer, total_blocks, total_work,
};
use crate::state::records::RunKind;
use crate::testing::run::{Run, block, id, transaction};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::{
    BanReason, ConnectionId, Event, Misbehavior, NodeCondition, ReputationReason,
};
use std::time::Duration;

#[test]
fn snapshot_of_a_thousand_nodes_has_all_links_and_arrivals() {
    const NODES: u32 = 1_000;
    let mut run = Run::new(NODES);
    for node in 0..NODES {
        for step in 1..=4 {
            run.connect(10, node, (node + step * 7) % NODES, u64::from(node * 4 + step));
        }
    }
    for height in 1..=10 {
        let at = height * 1_000;
        run.mined(at, 0, height, height);
        for node in 1..NODES {
            run.received(at + 100, node, height, height, (node - 1, u64::from(node)));
        }
        for node in 0..NODES {
            let counts: Vec<_> =
                (1..=4).map(|step| (u64::from(node * 4 + step), at * 10)).collect();
            run.traffic(at + 500, node, &counts);
        }
    }
    let snapshot = run.snapshot(11_100);
    assert_eq!((snapshot.nodes.len(), snapshot.links.len()), (1_000, 4_000));
    assert!(snapshot.nodes.iter().all(|node| node.lag == 0 && node.peers.len() == 8));
    let newest = snapshot.relays.iter().find(|relay| relay.kind == RelayKind::Block).unwrap();
    assert_eq!(newest.seen, (1_000, 1_000));
}

#[track_caller]
fn assert_problem(snapshot: &Snapshot, text: &str) {
    assert!(
        snapshot.problems.iter().any(|problem| problem.text.contains(text)),
        "no {text:?} in {:#?}",
        snapshot.problems
    );
}

fn report_payment(run: &mut Run, number: u64, status: PaymentStatus) {
    let transfer = Transfer {
        chain: ChainId(1),
        from: id(0).account(),
        to: id(9).account(),
        amount: 5,
        fee: 1,
        nonce: number,
    };
    let id = transaction(number);
    run.event(
        100,
        0,
        Event::Payment {
            id,
            transfer,
            status,
            is_kept: false,
            is_received: false,
            age: Duration::ZERO,
        },
    );
}

fn report_mempool(run: &mut Run, mempool: usize) {
    let stats = Event::TrafficStats {
        peers: Vec::new(),
        duplicates: 0,
        mempool,
        mempool_bytes: 0,
        messages: Vec::new(),
        peer_bandwidth: None,
        next_block: None,
        condition: NodeCondition::default(),
    };
    run.event(100, 0, stats);
}

#[test]
fn waiting_payments_are_counted_beyond_their_list() {
    let count = 2 * PAYMENTS as u64 + 1;
    let mut run = Run::new(2);
    for number in 0..count {
        report_payment(&mut run, number, PaymentStatus::Pending);
        run.event(100, 0, Event::TransactionAccepted { id: transaction(number), from: None });
    }
    let snapshot = run.snapshot(100);
    assert_eq!(
        (snapshot.waiting_payments, snapshot.unlisted_waiting()),
        (Some(count), PAYMENTS as u64)
    );

    run.event(100, 0, Event::TipChanged { id: block(1), height: 1, balance: 0, transactions: 10 });
    assert_eq!(run.snapshot(100).waiting_payments, Some(count - 10));

    report_payment(&mut run, 20, PaymentStatus::Dropped);
    report_mempool(&mut run, count as usize - 11);
    assert_eq!(
        run.snapshot(100).waiting_payments,
        Some(count - 11),
        "a payment that has expired no longer waits"
    );
}

#[test]
fn replaced_payment_stops_waiting_at_the_next_reading() {
    let mut run = Run::new(2);
    for number in 0..2 {
        run.event(100, 0, Event::TransactionAccepted { id: transaction(number), from: None });
    }
    report_mempool(&mut run, 1);
    assert_eq!(run.snapshot(100).waiting_payments, Some(1));
}

#[test]
fn payments_of_others_wait_at_a_single_node() {
    let mut run = Run::of_kind(RunKind::Node, &["alice"], 1_700_000_000);
    run.started(0, 0, 0);
    report_mempool(&mut run, 900);
    assert_eq!(run.snapshot(100).waiting_payments, Some(900));
}

#[test]
fn reversals_are_counted_once_beyond_their_list() {
    let count = 2 * PAYMENTS as u64 + 1;
    let mut run = Run::new(2);
    for number in (0..count).chain([0]) {
        report_payment(&mut run, number, PaymentStatus::Reversed { by: None });
    }
    assert_problem(&run.snapshot(200), &format!("; {} more were reversed", count - 5));
    assert_eq!(run.snapshot(3_601_000).unlisted_reversals, 0);
}

#[test]
fn bans_are_counted_beyond_their_list() {
    let mut run = Run::new(1);
    for peer in 1..=BANS as u32 + 2 {
        run.event(
            0,
            0,
            Event::Banned {
                peer: id(peer),
                reason: BanReason::UserRequest,
                time: Duration::from_secs(peer.into()),
            },
        );
    }
    assert_eq!(run.snapshot(0).nodes[0].ban_count(), BANS as u64 + 2);

    run.event(0, 0, Event::Unbanned { peer: id(2) });
    assert_eq!(run.snapshot(0).nodes[0].ban_count(), BANS as u64 + 1);
    assert_eq!(run.snapshot(1_000).nodes[0].ban_count(), BANS as u64);
}

#[test]
fn lost_reputation_is_added_up_beyond_its_list() {
    let count = REPUTATION_CHANGES as i32 + 2;
    let mut run = Run::new(2);
    run.connect(0, 0, 1, 1);
    for penalty in 1..=count {
        let reason = ReputationReason::Misbehavior(Misbehavior::Spam);
        run.event(
            100,
            0,
            Event::Reputation {
                connection: ConnectionId(1),
                peer: id(1),
                delta: -100,
                value: -100 * penalty,
                reason,
            },
        );
    }
    assert_problem(&run.snapshot(200), &format!("({count} points at"));
}

#[test]
fn restarts_are_counted_beyond_the_journal() {
    let count = JOURNAL_RUNS as u64;
    let mut run = Run::of_kind(RunKind::Watch, &["alice"], 1_700_000_000);
    for restart in 0..=count {
        run.started(restart * 10_000, 0, 0);
        run.event(restart * 10_000 + 5_000, 0, Event::Stopped);
        assert_eq!(
            run.snapshot(restart * 10_000 + 5_000).nodes[0].record.as_ref().unwrap().restarts,
            restart
        );
    }
}

#[test]
fn receivers_are_counted_beyond_their_list() {
    let peers = 1..=MAX_HOPS as u32 + 1;
    let mut run = Run::new(1);
    for peer in peers.clone() {
        run.connect_end(0, 0, id(peer), peer.into(), Direction::Inbound);
    }
    run.mined(100, 0, 1, 1);
    run.event(
        100,
        0,
        Event::Relayed {
            id: Hash256(block(1).0),
            to: peers.map(|peer| ConnectionId(peer.into())).collect(),
        },
    );

    let snapshot = run.snapshot(100);
    assert_eq!(
        (snapshot.relays[0].sent_to.len(), snapshot.relays[0].unlisted_receivers),
        (MAX_HOPS, 1)
    );
}

#[test]
fn reorgs_and_warnings_are_counted_beyond_their_lists() {
    let count = REORGS.max(WARNINGS) as u64 + 1;
    let mut run = Run::new(1);
    for fork_height in 0..count {
        run.event(
            0,
            0,
            Event::Reorg { depth: 1, fork_height, old_tip: block(1), new_tip: block(2) },
        );
        run.event(0, 0, Event::Warning { text: fork_height.to_string() });
    }
    let snapshot = run.snapshot(0);
    assert_eq!(
        [
            snapshot.totals.combined_reorgs,
            snapshot.nodes[0].reorgs.0,
            snapshot.nodes[0].warning_count
        ],
        [count; 3]
    );
}

/// Each node mines its own branch above block 5, a block a second. The blocks of `n0` are numbered
/// from 1,006, and those of `n1` from 2,006.
fn fork(nodes: u32, length: u64) -> Run {
    let mut run = Run::new(nodes);
    for height in 1..=5 + length {
        for node in 0..nodes {
            let number =
                |height| if height <= 5 { height } else { u64::from(node + 1) * 1_000 + height };
            let mined = Event::BlockMined {
                id: block(number(height)),
                parent: block(number(height - 1)),
                height,
                transactions: 2,
                size: 700,
                difficulty: 100,
                reward: 0,
                stream: 0,
                header: None,
            };
            run.event(height * 1_000, node, mined);
            run.tip(height * 1_000, node, number(height), height);
        }
    }
    run
}

#[test]
fn fork_keeps_its_start_depth_and_work_beyond_the_listed_blocks() {
    for length in [MAIN_BLOCKS as u64 + 1, TREE_HEIGHTS + 1, 2 * TREE_HEIGHTS] {
        let snapshot = fork(2, length).snapshot((length + 20) * 1_000);
        assert_eq!(snapshot.fork().unwrap().since, 5);
        assert_eq!(snapshot.branch_work(snapshot.chain.last().unwrap()), Some(length * 100));
        assert_problem(
            &snapshot,
            &format!("with the others on block {}", crate::values::format::exact(5 + length)),
        );
    }
}

#[test]
fn fork_lasts_while_a_node_is_on_a_branch_far_below_the_listed_blocks() {
    let top = 8 + 2 * TREE_HEIGHTS;
    let mut run = fork(2, 3);
    for height in 9..=top {
        run.mined(height * 1_000, 0, 1_000 + height, height);
    }
    assert_eq!(run.snapshot(top * 1_000).fork().map(|fork| fork.since), Some(5));

    // The short branch still grows.
    run.mined(top * 1_000, 1, 2_009, 9);
    run.mined((top + 1) * 1_000, 0, 1_001 + top, top + 1);
    let snapshot = run.snapshot((top + 1) * 1_000);
    assert_eq!(snapshot.fork().map(|fork| fork.since), Some(5));
    assert_eq!(snapshot.branch_work(&snapshot.chain[0]), Some(400));

    run.tip((top + 2) * 1_000, 1, 1_001 + top, top + 1);
    assert_eq!(run.snapshot((top + 3) * 1_000).fork(), None);
}

#[test]
fn blocks_with_the_same_short_id_are_told_apart() {
    let mut twin = block(1);
    twin.0[31] = 1;
    let mut run = Run::new(2);
    run.tip(0, 0, 1, 1);
    run.event(0, 1, Event::TipChanged { id: twin, height: 1, balance: 0, transactions: 0 });
    assert_problem(&run.snapshot(20_000), "disagrees with the others on block 1");
}

#[test]
fn reorg_keeps_its_totals_beyond_the_listed_blocks() {
    let depth = TREE_HEIGHTS + 1;
    let reorg = Event::Reorg {
        depth,
        fork_height: 5,
        old_tip: block(1_005 + depth),
        new_tip: block(2_005 + depth),
    };
    let dropped_by = |nodes| {
        let mut run = fork(nodes, depth);
        run.event(200_000, 0, reorg.clone());
        run.snapshot(200_000).reorgs[0].old.blocks.clone()
    };

    let dropped = dropped_by(2);
    assert_eq!((total_blocks(&dropped), total_work(&dropped)), (depth, Some(depth * 100)));
    let earlier = dropped[0].earlier.unwrap();
    assert_eq!((earlier.transactions, earlier.at), (Some(2), Some(Duration::from_secs(6))));

    // A single node didn't know that it was on a branch.
    let dropped = dropped_by(1);
    assert_eq!((total_blocks(&dropped), total_work(&dropped)), (depth, None));
}
