use super::MAX_TRACES;
use crate::measure::{Cases, RunFacts};
use crate::preset::Plan;
use rumormill_node::chain::{
    AccountId, BlockId, ChainId, Hash256, NodeId, PaymentStatus, Rival, Transfer, TxId,
};
use rumormill_node::proto::{ConnectionId, Event, NodeEvent, Time};
use std::time::Duration;

const S: Duration = Duration::from_secs(1);
const MS: Duration = Duration::from_millis(1);
const NODES: u32 = 4;

/// The facts of a run with four nodes, of which the last two are in a region.
struct Run(RunFacts);

fn bytes(number: u32) -> [u8; 32] {
    let mut id = [0; 32];
    id[..4].copy_from_slice(&number.to_le_bytes());
    id
}

fn transfer(number: u32) -> Transfer {
    let account = AccountId([1; 32]);
    Transfer {
        chain: ChainId(1),
        from: account,
        to: account,
        amount: 5,
        fee: 1,
        nonce: number.into(),
    }
}

/// A block, whose id is its number. The genesis block is number 0.
#[derive(Clone, Copy)]
struct Block {
    number: u32,
    parent: u32,
    height: u64,
}

impl Block {
    const GENESIS: Self = Self { number: 0, parent: 0, height: 0 };

    fn child(self, number: u32) -> Self {
        Self { number, parent: self.number, height: self.height + 1 }
    }

    fn id(self) -> BlockId {
        BlockId(bytes(self.number))
    }
}

impl Run {
    fn new() -> Self {
        let plan = Plan { count: NODES, region_of: vec![0, 0, 1, 1], ..Plan::default() };
        let mut run = Self(RunFacts::new(&plan, Time(0)));
        for node in 0..NODES {
            run.start(node);
        }
        run
    }

    fn wait(&mut self, time: Duration) {
        self.0.advance(self.0.now.since(Time(0)) + time);
    }

    fn event(&mut self, node: u32, event: Event) {
        self.0.on_event(&NodeEvent { at: self.0.now, node, event });
    }

    fn start(&mut self, node: u32) {
        let id = NodeId(bytes(node));
        let tip = BlockId::default();
        self.event(
            node,
            Event::Started {
                id,
                height: 0,
                tip,
                balance: 0,
                max_peers: 8,
                mining: None,
                rules: None,
            },
        );
    }

    fn adopt(&mut self, node: u32, block: Block) {
        let Block { height, .. } = block;
        self.event(node, Event::TipChanged { id: block.id(), height, balance: 0, transactions: 0 });
    }

    fn mine(&mut self, node: u32, block: Block) {
        let mined = Event::BlockMined {
            id: block.id(),
            parent: BlockId(bytes(block.parent)),
            height: block.height,
            transactions: 0,
            size: 1,
            difficulty: 1,
            stream: 0,
            reward: 0,
            header: None,
        };
        self.event(node, mined);
        self.adopt(node, block);
    }

    /// Lets a block arrive at these nodes, 100 ms after each other.
    fn deliver(&mut self, block: Block, nodes: &[u32]) {
        for &node in nodes {
            self.wait(100 * MS);
            let received = Event::BlockReceived {
                id: block.id(),
                parent: BlockId(bytes(block.parent)),
                height: block.height,
                transactions: 0,
                size: 1,
                difficulty: 1,
                stream: 0,
                age: Duration::ZERO,
                miner: AccountId([0; 32]),
                connection: ConnectionId(1),
                peer: NodeId(bytes(0)),
                header: None,
            };
            self.event(node, received);
            self.adopt(node, block);
        }
    }

    /// Starts a run whose first block has reached all nodes in 300 ms.
    fn with_block() -> (Self, Block) {
        let mut run = Self::new();
        let block = Block::GENESIS.child(1);
        run.mine(0, block);
        run.deliver(block, &[1, 2, 3]);
        (run, block)
    }

    fn report_status(&mut self, number: u32, status: PaymentStatus) {
        let id = TxId(bytes(number));
        let transfer = transfer(number);
        let age = Duration::ZERO;
        self.event(
            0,
            Event::Payment { id, transfer, status, is_kept: false, is_received: false, age },
        );
    }

    fn pay(&mut self, number: u32) {
        self.report_status(number, PaymentStatus::Pending);
        self.event(0, Event::TransactionAccepted { id: TxId(bytes(number)), from: None });
    }

    /// Lets a node hear a rumor. n0 is the one that starts it.
    fn hear(&mut self, node: u32, number: u32) {
        let from = (node > 0).then_some(ConnectionId(1));
        let id = Hash256(bytes(number));
        let event =
            Event::Published { id, topic: String::new(), kind: String::new(), bytes: 0, from };
        self.event(node, event);
    }

    fn blocks(&self) -> Cases {
        self.0.blocks.waits(100).cases()
    }

    fn payments(&self) -> Cases {
        self.0.transactions.waits(100).cases()
    }
}

#[test]
fn block_counts_in_every_time_once_it_is_overdue() {
    let (mut run, mut block) = Run::with_block();
    for number in [2, 3] {
        block = block.child(number);
        run.mine(0, block);
        run.deliver(block, &[1]);
    }
    assert_eq!(run.blocks(), Cases::new(1, 0), "the blocks are on their way");

    run.wait(60 * S);
    let blocks = &run.0.blocks;
    assert_eq!(blocks.median(50).unwrap().value, 100 * MS);
    let region = blocks.arrivals()[1].median();
    for time in [blocks.median(95), blocks.median(100), blocks.waits(95).max(), region] {
        assert!(time.unwrap().value > 59 * S, "{time:?}");
        assert!(time.unwrap().is_lower_bound(), "{time:?}");
    }
    assert!(blocks.median_hops().unwrap().is_lower_bound());
    assert_eq!(blocks.arrivals()[0].cases(), Cases::new(5, 4));

    let charts = run.0.charts();
    assert_eq!(charts.propagation[10], (50, 100_000));
    assert_eq!(charts.lower_bounds.first(), Some(&55));
}

#[test]
fn block_stops_waiting_at_a_node_that_goes_down() {
    let mut run = Run::new();
    let block = Block::GENESIS.child(1);
    run.mine(0, block);
    run.deliver(block, &[1, 2]);
    run.wait(500 * MS);
    run.0.set_down(3);
    run.wait(60 * S);
    assert_eq!(run.0.blocks.median(100).unwrap().value, 200 * MS);
    assert_eq!(run.blocks(), Cases::new(1, 0));
}

#[test]
fn killing_a_starved_node_ends_the_wait_but_keeps_it_on_record() {
    let mut run = Run::new();
    let block = Block::GENESIS.child(1);
    run.mine(0, block);
    run.deliver(block, &[1, 2]);
    run.wait(9_800 * MS);
    run.0.set_down(3);
    run.wait(60 * S);
    assert_eq!(run.0.blocks.median(100).unwrap().value, 10 * S);
    assert_eq!(run.blocks(), Cases::new(0, 1));
}

#[test]
fn dead_node_does_not_stand_in_for_one_that_lacks_the_block() {
    let mut run = Run::new();
    let block = Block::GENESIS.child(1);
    run.mine(0, block);
    run.deliver(block, &[1]);
    run.0.set_down(1);
    run.deliver(block, &[2]);
    run.wait(60 * S);
    assert_eq!(run.blocks(), Cases::new(0, 1));
}

#[test]
fn split_in_which_both_sides_mine_shows_until_after_it_has_healed() {
    let (mut run, fork) = Run::with_block();
    let mut left = vec![fork];
    let mut right = fork;
    for number in 0..10 {
        let block = left[number as usize].child(10 + number);
        left.push(block);
        run.mine(0, block);
        run.deliver(block, &[1]);
        right = right.child(50 + number);
        run.mine(2, right);
        run.deliver(right, &[3]);
    }
    run.wait(60 * S);
    // The first three heights look like a race, and one side's blocks are stale.
    assert_eq!(run.blocks(), Cases::new(1, 7));

    for block in &left[1..] {
        run.deliver(*block, &[2, 3]);
    }
    assert_eq!(run.blocks(), Cases::new(8, 0));
    assert!(run.0.blocks.median(95).unwrap().value > 60 * S);
}

#[test]
fn node_that_jumps_to_a_snapshot_no_longer_waits_for_the_blocks_below() {
    let (mut run, mut block) = Run::with_block();
    for number in 2..6 {
        block = block.child(number);
        run.mine(0, block);
        run.deliver(block, &[1, 2]);
    }
    run.adopt(3, block);
    run.wait(60 * S);
    assert_eq!(run.blocks(), Cases::new(5, 0));
}

#[test]
fn payment_arrives_inside_a_block() {
    let mut run = Run::new();
    let block = Block::GENESIS.child(1);
    run.pay(1);
    run.pay(2);
    run.mine(0, block);
    run.event(0, Event::Transfers { id: block.id(), transfers: vec![transfer(1)] });
    run.deliver(block, &[1]);
    // The miner hasn't listed the second payment, as in a very large block.
    run.report_status(2, PaymentStatus::Confirmed { block: block.id(), height: 1 });
    run.deliver(block, &[2, 3]);
    run.wait(60 * S);
    assert_eq!(run.payments(), Cases::new(2, 0));
    assert_eq!(run.0.transactions.median(100).unwrap().value, 300 * MS);
}

#[test]
fn replaced_and_invalid_payments_stop_waiting() {
    let mut run = Run::new();
    for number in 1..=4 {
        run.pay(number);
    }
    let by = Rival { id: TxId(bytes(9)), to: AccountId([2; 32]) };
    run.report_status(1, PaymentStatus::Replaced { by });
    run.report_status(2, PaymentStatus::Unaffordable);
    let rival = Transfer { amount: 6, ..transfer(3) };
    run.event(1, Event::Transfers { id: BlockId(bytes(1)), transfers: vec![rival] });
    run.wait(60 * S);
    assert_eq!(run.payments(), Cases::new(0, 1));
}

#[test]
fn items_beyond_the_limit_of_traces_still_count() {
    let mut run = Run::new();
    let limit = MAX_TRACES as u32;
    for number in 0..limit + 10 {
        run.pay(number);
    }
    run.wait(60 * S);
    assert_eq!(run.payments(), Cases::new(0, limit.into()), "a burst is sampled");

    for number in 0..10 {
        run.pay(2 * limit + number);
    }
    run.wait(60 * S);
    assert_eq!(run.payments(), Cases::new(0, u64::from(limit) + 10));
    assert_eq!(run.0.transactions.traces.len(), MAX_TRACES);
}

#[test]
fn arrival_that_overtakes_the_creation_counts() {
    let mut run = Run::new();
    for node in [1, 0, 2, 3] {
        run.hear(node, 1);
    }
    run.wait(60 * S);
    assert_eq!(run.0.published.waits(100).cases(), Cases::new(1, 0));
}

#[test]
fn coverage_counts_a_message_once_it_is_overdue() {
    let mut run = Run::new();
    for node in 0..NODES {
        run.hear(node, 1);
    }
    run.hear(0, 2);
    assert_eq!(run.0.published.coverage(), Some(1.0));
    run.wait(60 * S);
    assert_eq!(run.0.published.coverage(), Some(5.0 / 8.0));
}

#[test]
fn restarted_node_does_not_stand_in_for_one_that_never_heard_a_rumor() {
    let mut run = Run::new();
    run.0.set_down(2);
    run.0.set_down(3);
    run.hear(0, 1);
    run.start(2);
    run.hear(2, 1);
    run.wait(60 * S);
    assert_eq!(run.0.published.coverage(), Some(0.5));
}
