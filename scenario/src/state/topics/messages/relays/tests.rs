use super::*;
use crate::state::RunEvent;
use crate::state::limits::*;
use crate::state::model::{RelayKind, Snapshot};
use crate::testing::run::{Run, block, id, transaction};
use rumormill_node::chain::{AccountId, ChainId, Hash256, Transfer};
use rumormill_node::proto::{
    ConnectionId, Direction, DisconnectReason, Event, PeerTraffic, StoredBlock, SyncPhase,
};
use std::time::Duration;

/// The number of the block that most tests follow.
const BLOCK: u64 = 7;
/// The height of [`BLOCK`].
const HEIGHT: u64 = 1;

/// One step of [`BLOCK`] between two neighbors in the [`row`].
struct Hop {
    from: u32,
    to: u32,
    at_millis: u64,
}

fn pass_block(run: &mut Run, hop: Hop) {
    let connection = u64::from(hop.from.min(hop.to));
    run.received(hop.at_millis, hop.to, BLOCK, HEIGHT, (hop.from, connection));
}

/// Five nodes in a row. The connection of a node to the next one has its index.
fn row() -> Run {
    let mut run = Run::new(5);
    for node in 0..4 {
        run.connect(0, node, node + 1, u64::from(node));
    }
    run
}

fn blocks(run: &mut Run, millis: u64) -> Vec<Arc<RelayTrace>> {
    let snapshot = run.snapshot(millis);
    snapshot.relays.iter().filter(|relay| relay.kind == RelayKind::Block).cloned().collect()
}

#[test]
fn path_leads_from_the_miner_to_the_last_receiver() {
    let mut run = row();
    run.mined(1_000, 2, BLOCK, HEIGHT);
    pass_block(&mut run, Hop { from: 2, to: 1, at_millis: 1_030 });
    pass_block(&mut run, Hop { from: 2, to: 3, at_millis: 1_040 });
    pass_block(&mut run, Hop { from: 1, to: 0, at_millis: 1_084 });
    let relay = &blocks(&mut run, 2_000)[0];
    assert_eq!(relay.path, ["n2", "n1", "n0"]);
    assert_eq!(relay.took, Duration::from_millis(84));
    assert_eq!(relay.seen, (4, 5));
    assert_eq!((relay.height, relay.at), (Some(1), Duration::from_secs(1)));
    assert_eq!(relay.id, block(BLOCK).short());
    pass_block(&mut run, Hop { from: 3, to: 4, at_millis: 1_090 });
    // Duplicates are ignored.
    run.body(1_200, 0, BLOCK, HEIGHT, (1, 0));
    let relay = &blocks(&mut run, 2_100)[0];
    assert_eq!(relay.path, ["n2", "n3", "n4"]);
    assert_eq!((relay.seen, relay.took), ((5, 5), Duration::from_millis(90)));
}

#[test]
fn pieces_of_the_last_node_are_counted_by_sender() {
    let mut run = Run::new(1);
    for peer in 1..=2 {
        run.connect_end(0, 0, id(peer), peer.into(), Direction::Inbound);
    }
    let message = Hash256([7; 32]);
    let from = [1, 2, 2, 2, 9].map(ConnectionId).to_vec();
    let topic = "files".to_owned();
    let kind = "data".to_owned();
    run.event(10, 0, Event::Published { id: message, topic, kind, bytes: 1, from: Some(from[0]) });
    run.event(10, 0, Event::Assembled { id: message, from });

    let snapshot = run.snapshot(20);
    let relay = snapshot.relays.iter().find(|relay| relay.kind == RelayKind::Message).unwrap();
    let counts: Vec<_> = relay.piece_senders.iter().map(|(_, count)| *count).collect();
    assert_eq!(counts, [3, 1, 1]);
    assert!(relay.piece_senders.contains(&(relay.path[0].clone(), 1)));
    assert!(relay.piece_senders.contains(&("a former peer".to_owned(), 1)));
}

#[test]
fn rumor_written_after_a_peer_fell_silent_has_not_reached_it() {
    let mut run = Run::new(1);
    let connection = ConnectionId(1);
    run.connect_end(0, 0, id(1), connection.0, Direction::Inbound);
    for (millis, text) in [(1_000, "heard"), (3_000, "queued")] {
        let message = Hash256(transaction(millis).0);
        run.event(
            millis,
            0,
            Event::Published {
                id: message,
                topic: "rumor".into(),
                kind: "text".into(),
                bytes: 1,
                from: None,
            },
        );
        run.event(millis, 0, Event::Rumor { id: message, origin: id(0), text: text.to_owned() });
        run.event(millis, 0, Event::Relayed { id: message, to: vec![connection] });
    }

    let traffic = PeerTraffic { quiet_ms: Some(8_000), ..PeerTraffic::default() };
    let reason = DisconnectReason::PingTimeout(Duration::from_secs(6));
    let address = "127.0.0.1:8080".parse().unwrap();
    run.event(
        10_000,
        0,
        Event::Disconnected { connection, peer: id(1), address, reason, query: false, traffic },
    );

    let snapshot = run.snapshot(11_000);
    let rumors = snapshot.relays.iter().filter(|relay| relay.kind == RelayKind::Message);
    let mut receivers: Vec<_> =
        rumors.map(|relay| (relay.note.as_str(), relay.sent_to.len())).collect();
    receivers.sort_unstable();
    assert_eq!(receivers, [("heard", 1), ("queued", 0)]);
}

#[test]
fn snapshots_share_what_has_not_changed() {
    let mut run = row();
    run.mined(1_000, 2, BLOCK, HEIGHT);
    run.mined(2_000, 2, 8, 2);
    let before = run.snapshot(3_000);
    run.received(3_010, 1, 8, 2, (2, 1));
    let after = run.snapshot(4_000);
    let is_shared = |height| {
        let relay = |snapshot: &Snapshot| {
            Arc::clone(snapshot.relays.iter().find(|relay| relay.height == Some(height)).unwrap())
        };
        Arc::ptr_eq(&relay(&before), &relay(&after))
    };
    assert!(is_shared(1));
    assert!(!is_shared(2), "it reached another node");
    assert!(before.logs.iter().zip(&after.logs).all(|(old, new)| Arc::ptr_eq(old, new)));
}

#[test]
fn node_that_restarts_later_does_not_prolong_the_spread() {
    let mut run = row();
    run.event(500, 4, Event::Stopped);
    run.mined(1_000, 0, BLOCK, HEIGHT);
    for node in 1..4 {
        run.received(
            1_000 + 10 * u64::from(node),
            node,
            BLOCK,
            HEIGHT,
            (node - 1, u64::from(node) - 1),
        );
    }
    run.started(5_000, 4, 0);
    run.connect(5_000, 3, 4, 9);
    run.received(6_000, 4, BLOCK, HEIGHT, (3, 9));
    let relay = &blocks(&mut run, 7_000)[0];
    assert_eq!(
        (relay.took, relay.p95, relay.seen.0),
        (Duration::from_millis(30), Duration::from_millis(30), 5)
    );
    assert_eq!(relay.path.last().unwrap(), "n3");
}

#[test]
fn stored_blocks_are_no_news() {
    let mut run = row();
    let stored = StoredBlock {
        id: block(BLOCK),
        parent: block(6),
        height: 1,
        difficulty: 1,
        miner: AccountId([0; 32]),
        age: Duration::ZERO,
        transactions: 0,
        size: 0,
        header: None,
    };
    run.event(10, 0, Event::StoredBlocks { blocks: vec![stored] });
    pass_block(&mut run, Hop { from: 0, to: 1, at_millis: 1_000 });
    assert!(blocks(&mut run, 2_000).is_empty());
}

/// In a class, the events of each member arrive on their own.
#[test]
fn events_that_arrive_late_complete_the_path() {
    let mut run = row();
    pass_block(&mut run, Hop { from: 1, to: 2, at_millis: 1_020 });
    pass_block(&mut run, Hop { from: 0, to: 1, at_millis: 1_010 });
    run.mined(1_000, 0, BLOCK, HEIGHT);
    let relay = &blocks(&mut run, 2_000)[0];
    assert_eq!((&relay.path[..], relay.seen), (&["n0", "n1", "n2"].map(String::from)[..], (3, 5)));
    let hops: Vec<_> = relay.hops.iter().map(|hop| (hop.node, hop.from)).collect();
    assert_eq!(hops, [(1, Some(0)), (2, Some(1)), (0, None)]);
}

#[test]
fn first_arrivals_are_recorded_as_hops() {
    let mut run = Run::new(4);
    for (connection, (a, b)) in (1..).zip([(0, 1), (1, 2), (0, 3)]) {
        run.connect(10, a, b, connection);
    }
    run.mined(1_000, 0, BLOCK, HEIGHT);
    run.received(1_040, 3, BLOCK, HEIGHT, (0, 3));
    run.received(1_050, 1, BLOCK, HEIGHT, (0, 1));
    run.event(1_060, 3, Event::Stopped);
    run.received(1_090, 2, BLOCK, HEIGHT, (1, 2));
    // Duplicates are ignored.
    run.body(1_200, 2, BLOCK, HEIGHT, (1, 2));
    let snapshot = run.snapshot(1_300);
    let relay = snapshot.relays.iter().find(|relay| relay.height == Some(1)).unwrap();
    let hops: Vec<_> =
        relay.hops.iter().map(|hop| (hop.node, hop.from, hop.after.as_millis())).collect();
    assert_eq!(hops, [(0, None, 0), (3, Some(0), 40), (1, Some(0), 50), (2, Some(1), 90)]);
    assert_eq!(relay.seen, (4, 4));
    // From an external peer.
    run.connect_end(1_300, 1, id(99), 9, Direction::Inbound);
    run.received(1_400, 1, 8, 2, (99, 9));
    let snapshot = run.snapshot(1_500);
    let relay = snapshot.relays.iter().find(|relay| relay.height == Some(2)).unwrap();
    assert_eq!(relay.hops.iter().map(|hop| hop.from).collect::<Vec<_>>(), [None]);
}

#[test]
fn only_running_nodes_are_expected_to_receive_a_block() {
    let mut run = row();
    run.apply(500, RunEvent::Down { node: 4, reason: "killed manually".to_owned() });
    run.mined(1_000, 0, BLOCK, HEIGHT);
    pass_block(&mut run, Hop { from: 0, to: 1, at_millis: 1_010 });
    assert_eq!(blocks(&mut run, 2_000)[0].seen, (2, 4));
}

#[test]
fn transaction_is_traced_by_its_connections() {
    let mut run = row();
    for (millis, node, from) in
        [(10, 1, None), (20, 2, Some(1)), (30, 3, Some(2)), (40, 4, Some(99))]
    {
        let from = from.map(ConnectionId);
        run.event(millis, node, Event::TransactionAccepted { id: transaction(3), from });
    }
    let snapshot = run.snapshot(100);
    let relay = snapshot.relays.iter().find(|relay| relay.kind == RelayKind::Transaction).unwrap();
    assert_eq!((relay.seen, relay.took), ((4, 5), Duration::from_millis(30)));
    assert_eq!(relay.path, ["n4"], "the source of an unknown connection is unknown");
}

#[test]
fn path_starts_at_an_external_peer() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(70), 1, Direction::Outbound);
    run.received(1_000, 0, BLOCK, HEIGHT, (70, 1));
    let from = Some(ConnectionId(1));
    run.event(1_100, 0, Event::TransactionAccepted { id: transaction(3), from });
    let snapshot = run.snapshot(2_000);
    assert_eq!(snapshot.relays[0].path, [":8070", "n0"]);
    assert_eq!(snapshot.relays[1].path, [":8070", "n0"]);
    assert_eq!(snapshot.relays[1].seen, (1, 1));
    assert_eq!(
        snapshot.nodes[0].peers[0].last_received,
        Some(format!("transaction {}", transaction(3).short()))
    );
    // The path uses the peer's name once that is known.
    run.apply(3_000, RunEvent::PeerNames { names: vec![(id(70), "bob".to_owned())] });
    assert_eq!(run.snapshot(3_000).relays[0].path, ["bob", "n0"]);
}

#[test]
fn each_receiver_of_a_relayed_payment_is_listed_once() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(71), 2, Direction::Inbound);
    run.event(1_100, 0, Event::TransactionAccepted { id: transaction(3), from: None });
    for _ in 0..2 {
        run.event(
            1_300,
            0,
            Event::Relayed { id: Hash256(transaction(3).0), to: vec![ConnectionId(2)] },
        );
    }
    assert_eq!(run.snapshot(2_000).relays[0].sent_to, [":8071"]);
}

#[test]
fn transactions_do_not_displace_blocks() {
    let mut run = row();
    run.mined(1, 0, BLOCK, HEIGHT);
    for _ in 0..1_000 {
        let connection = ConnectionId(0);
        let (count, known) = (3, 5);
        let event = Event::AddressesReceived { connection, count, known };
        run.event(1, 0, event);
    }
    for number in 0..5_000 {
        let (id, from) = (transaction(number), None);
        run.event(2 + number, 0, Event::TransactionAccepted { id, from });
    }
    let snapshot = run.snapshot(6_000);
    let transactions = snapshot.relays.iter().filter(|relay| relay.kind == RelayKind::Transaction);
    assert_eq!(transactions.count(), RELAYS[1]);
    assert_eq!(blocks(&mut run, 6_000).len(), 1);
    assert!(snapshot.relays.windows(2).all(|pair| pair[0].at >= pair[1].at), "newest first");
    for number in 10..1_010 {
        run.mined(7_000 + number, 0, number, number);
    }
    let snapshot = run.snapshot(9_000);
    assert!(snapshot.relays.len() <= RELAYS.iter().sum());
    // A late arrival does not start a new trace.
    run.received(9_100, 3, 10, 10, (2, 2));
    let snapshot = run.snapshot(9_200);
    assert!(snapshot.relays[0].at < Duration::from_secs(9));
}

#[test]
fn blocks_downloaded_during_synchronization_are_not_listed() {
    let mut run = Run::new(1);
    run.connect_end(0, 0, id(70), 1, Direction::Outbound);
    let (headers, target, downloaded, from) = (500, 500, 0, None);
    let phase = SyncPhase::Blocks;
    run.event(
        1,
        0,
        Event::Sync {
            phase,
            height: 0,
            headers,
            target,
            downloaded,
            from,
            state: None,
            history: 0,
        },
    );
    for height in 1..=500 {
        run.received(height, 0, height, height, (70, 1));
    }
    let lines = blocks(&mut run, 600);
    assert!(lines.len() < 12, "{}", lines.len());
}

#[test]
fn reorg_is_listed() {
    let mut run = row();
    let (old_tip, new_tip) = (block(1), block(2));
    run.event(5, 3, Event::Reorg { depth: 2, fork_height: 9, old_tip, new_tip });
    let snapshot = run.snapshot(10);
    let relay = &snapshot.relays[0];
    assert_eq!(
        (relay.kind, relay.path.as_slice()),
        (RelayKind::Reorg, ["n3".to_owned()].as_slice())
    );
    // Without the blocks, the ids of the tips name the branches.
    assert_eq!(relay.note, "dropped 2 blocks after block 9");
    assert_eq!(snapshot.totals.reorgs, 1);
}

#[test]
fn percentiles_count_all_arrivals() {
    let nodes = BLOCK_HOPS as u32 + 100;
    let mut run = Run::new(nodes);
    (1..nodes).for_each(|node| run.connect(900, 0, node, node.into()));
    run.mined(1_000, 0, BLOCK, HEIGHT);
    for node in 1..nodes {
        run.received(1_000 + u64::from(node), node, BLOCK, HEIGHT, (0, node.into()));
    }
    let relay = &blocks(&mut run, 2_200)[0];
    let last = u64::from(nodes - 1);
    assert_eq!((relay.hops.len(), relay.took), (BLOCK_HOPS, Duration::from_millis(last)));
    assert_eq!([relay.p50, relay.p95], [last / 2, 1_044].map(Duration::from_millis));
}

/// Mines a branch of `count` blocks on `node` above the genesis block. Its first block has the
/// number `first`.
fn branch(run: &mut Run, node: u32, first: u64, count: u64) {
    for height in 1..=count {
        let (id, parent) =
            (block(first + height), block(if height == 1 { 0 } else { first + height - 1 }));
        let mined = Event::BlockMined {
            id,
            parent,
            height,
            transactions: 1,
            size: 700,
            difficulty: 100,
            reward: 5_000,
            stream: 0,
            header: None,
        };
        run.event(1_000 + height, node, mined);
        run.tip(1_000 + height, node, first + height, height);
    }
}

/// A node that is `depth` blocks up the branch of `n0` follows that of `n5`.
fn switch(run: &mut Run, at: u64, node: u32, depth: u64) {
    run.event(
        at,
        node,
        Event::Reorg { depth, fork_height: 0, old_tip: block(100 + depth), new_tip: block(205) },
    );
}

#[test]
fn nodes_that_switch_together_are_one_reorg() {
    let mut run = Run::new(6);
    branch(&mut run, 0, 100, 4);
    branch(&mut run, 5, 200, 5);
    run.snapshot(2_000);
    for (at, node, depth) in [(3_000, 2, 3), (3_010, 0, 4), (3_400, 1, 4)] {
        switch(&mut run, at, node, depth);
    }
    let snapshot = run.snapshot(4_000);
    let [reorg] = &snapshot.reorgs[..] else { panic!("{:?}", snapshot.reorgs) };
    assert_eq!((&reorg.nodes[..], reorg.deepest, reorg.fork), ([2, 0, 1].as_slice(), 4, 0));
    let heights = |blocks: &[crate::state::model::ChainBlock]| {
        blocks.iter().map(|block| block.height).collect::<Vec<_>>()
    };
    assert_eq!(
        (heights(&reorg.old.blocks), heights(&reorg.new.blocks)),
        (vec![1, 2, 3, 4], vec![1, 2, 3, 4, 5])
    );
    let rows: Vec<_> =
        snapshot.relays.iter().filter(|relay| relay.kind == RelayKind::Reorg).collect();
    assert_eq!(
        (rows.len(), &*rows[0].path[0], &*rows[0].note),
        (1, "3 nodes", "dropped up to 4 blocks of A for B")
    );
    assert_eq!((snapshot.totals.reorgs, snapshot.totals.combined_reorgs), (3, 1));
}

#[test]
fn reorg_names_branches_by_id_once_its_letters_are_reused() {
    let mut run = Run::new(6);
    branch(&mut run, 0, 100, 4);
    branch(&mut run, 5, 200, 5);
    run.snapshot(2_000);
    switch(&mut run, 3_000, 0, 4);
    run.tip(3_000, 0, 205, 5);
    assert_eq!(run.snapshot(4_000).reorgs[0].names(), ["A", "B"]);
    run.mined(5_000, 0, 206, 6);
    run.mined(5_000, 5, 306, 6);
    assert_eq!(run.snapshot(6_000).reorgs[0].names(), ["b0000065", "b00000c9"]);
}

#[test]
fn a_switch_back_and_a_late_one_are_other_reorgs() {
    let mut run = Run::new(6);
    branch(&mut run, 0, 100, 4);
    branch(&mut run, 5, 200, 5);
    switch(&mut run, 3_000, 0, 4);
    run.event(
        4_000,
        0,
        Event::Reorg { depth: 5, fork_height: 0, old_tip: block(205), new_tip: block(104) },
    );
    switch(&mut run, 5_000, 0, 4);
    assert_eq!(run.snapshot(5_000).reorgs.len(), 3);
    switch(&mut run, 60_000, 1, 4);
    assert_eq!(run.snapshot(60_000).reorgs.len(), 4);
}

#[test]
fn blocks_have_their_transfers() {
    let mut run = Run::new(2);
    run.mined(1_000, 0, 1, 1);
    run.mined(2_000, 0, 2, 2);
    let transfer = Transfer {
        chain: ChainId(1),
        from: id(0).account(),
        to: id(1).account(),
        amount: 1_250,
        fee: 1,
        nonce: 0,
    };
    // In another program's run, every node may report a block's transfers.
    for node in 0..2 {
        run.event(2_001, node, Event::Transfers { id: block(2), transfers: vec![transfer] });
    }
    let snapshot = run.snapshot(3_000);
    assert_eq!(snapshot.chain[0].transfers, None, "unknown in recordings of earlier releases");
    assert_eq!(snapshot.chain[1].transfers.as_deref(), Some([transfer].as_slice()));
}
