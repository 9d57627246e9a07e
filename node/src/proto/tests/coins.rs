//! What a node reports about its lost rewards and its earlier payments.

use super::*;
use crate::chain::limits::LOAD_BATCH;
use crate::chain::{Payment, PaymentStatus, Stored, StoredPayments, Transfer, ValidationJob};
use crate::proto::limits::{
    EARLIER_PAYMENTS, REPORTED_BLOCKS, SEARCHED_BLOCKS, SEARCHED_PAYMENTS, SMALL_PAYMENT,
};
use crate::testing::chain::{BLOCK_TIME, keys};

/// The keys of the node. Account 0 pays it, and it pays account 2.
const OWN: u8 = 1;
const STRANGER: u8 = 5;

/// A node that has restarted, with all bodies still on its disk.
struct Restarted {
    node: State,
    disk: Vec<Arc<Block>>,
    events: Vec<Event>,
}

const NOW: Time = Time(2_000_000_000_000);

impl Restarted {
    fn on(chain: &Builder) -> Self {
        Self::with(
            chain,
            StoredPayments::default(),
            Config { reports_transfers: true, ..Config::default() },
        )
    }

    fn with(chain: &Builder, payments: StoredPayments, config: Config) -> Self {
        let headers = chain.blocks[1..].iter().map(|block| block.header).collect();
        let ledger =
            Ledger::restore(easy_spec(), Stored::new(headers, chain.tip(), chain.state.clone()))
                .unwrap();
        let mut node = State::new(config, keys(OWN), ledger, 1, NOW);
        node.restore_payments(payments);

        let mut out = Vec::new();
        node.start(NOW, &mut out);
        let mut test = Self { node, disk: chain.blocks.clone(), events: Vec::new() };
        test.execute(out);
        test
    }

    fn execute(&mut self, mut out: Vec<Output>) {
        while !out.is_empty() {
            match out.remove(0) {
                Output::Event(event) => self.events.push(event),
                Output::Validate(job) => {
                    self.node.handle(NOW, Input::Validated(Arc::new(job.run())), &mut out)
                }
                Output::Load { request, ids } => {
                    let blocks = ids
                        .iter()
                        .map(|id| (*id, self.disk.iter().find(|block| block.id() == *id).cloned()))
                        .collect();
                    self.node.handle(NOW, Input::Loaded { request, blocks }, &mut out);
                }
                _ => {}
            }
        }
    }

    fn adopt(&mut self, chain: &Builder) {
        self.disk.extend_from_slice(&chain.blocks);
        for block in &chain.blocks[1..] {
            let mut out = Vec::new();
            self.node.handle(NOW, Input::Submitted(Arc::clone(block)), &mut out);
            self.execute(out);
        }
        assert_eq!(self.node.ledger().tip().id, chain.tip());
    }

    fn losses(&self) -> Vec<Event> {
        self.events
            .iter()
            .filter(|event| matches!(event, Event::RewardsLost { .. }))
            .cloned()
            .collect()
    }

    fn earlier_amounts(&self) -> Vec<u64> {
        let amounts = self.events.iter().filter_map(|event| match event {
            Event::EarlierPayment { transfer: Transfer { amount, .. }, .. } => Some(*amount),
            _ => None,
        });
        amounts.collect()
    }
}

fn mine_own(chain: &mut Builder, transactions: Vec<Transaction>) {
    let mut job = chain.job(transactions, 0);
    job.miner = keys(OWN).account_id();
    let block = Arc::new(job.build(job.parent.time + BLOCK_TIME).search(0, u64::MAX).unwrap());
    let validation = ValidationJob {
        spec: easy_spec(),
        id: block.id(),
        block: Arc::clone(&block),
        parent_state: chain.state.clone(),
        check_signatures: false,
        following: Vec::new(),
    };
    chain.state = validation.run().result.unwrap();
    chain.blocks.push(block);
}

fn foreign_chain(blocks: usize) -> Builder {
    let mut chain = Builder::new(easy_spec());
    chain.grow(blocks, 9);
    chain
}

/// Three of its 20 blocks are the node's, with fees of 7 and 4. They take more than one read from
/// the store.
fn chain_with_rewards() -> Builder {
    let mut chain = Builder::new(easy_spec());
    mine_own(&mut chain, vec![pay(STRANGER, 0, 1, 7)]);
    mine_own(&mut chain, Vec::new());
    chain.mine(vec![pay(STRANGER, 1, 1, 100)], 2);
    chain.grow(LOAD_BATCH, 2);
    mine_own(&mut chain, vec![pay(STRANGER, 2, 1, 4)]);
    chain
}

const fn loss(amount: u64, is_lower_bound: bool) -> Event {
    Event::RewardsLost {
        depth: 20,
        fork_height: 0,
        blocks: 3,
        amount,
        is_lower_bound,
        has_more_work: true,
    }
}

#[test]
fn lost_rewards_are_those_of_own_blocks_with_their_fees() {
    let mut test = Restarted::on(&foreign_chain(1));
    test.adopt(&chain_with_rewards());
    assert_eq!(test.losses(), []);

    test.adopt(&foreign_chain(25));
    assert_eq!(test.losses(), [loss(161, false)]);
}

#[test]
fn fees_from_before_a_restart_are_read_from_the_store() {
    let mut test = Restarted::on(&chain_with_rewards());
    test.adopt(&foreign_chain(25));
    assert_eq!(test.losses(), [loss(161, false)]);
}

#[test]
fn unreadable_block_makes_the_loss_a_lower_bound() {
    let mut test = Restarted::on(&chain_with_rewards());
    test.disk.remove(1);
    test.adopt(&foreign_chain(25));
    assert_eq!(test.losses(), [loss(154, true)]);
}

#[test]
fn node_of_a_cluster_reports_neither() {
    let mut chain = chain_with_rewards();
    chain.mine(vec![pay(OWN, 0, 900, 1)], 2);
    let mut test = Restarted::with(&chain, StoredPayments::default(), Config::default());
    test.adopt(&foreign_chain(25));

    assert_eq!(test.losses(), []);
    assert!(test.earlier_amounts().is_empty());
}

#[test]
fn own_payments_are_found_below_any_number_of_empty_blocks() {
    let mut chain = foreign_chain(0);
    chain.mine(vec![pay(OWN, 0, 1_250, 1), pay(STRANGER, 0, 77, 1)], 2);
    chain.mine(vec![pay(0, 0, 300, 1)], 2);
    for _ in 0..=SEARCHED_BLOCKS {
        mine_own(&mut chain, Vec::new());
    }

    let test = Restarted::on(&chain);
    assert_eq!(test.earlier_amounts(), [300, 1_250]);
    assert!(
        !test.events.iter().any(|event| matches!(event, Event::Payment { .. })),
        "protocols would take it for news"
    );
}

#[test]
fn small_payments_leave_room_for_the_others() {
    let count = EARLIER_PAYMENTS as u64 + 1;
    let mut chain = foreign_chain(0);
    chain.mine((0..count).map(|nonce| pay(OWN, nonce, SMALL_PAYMENT + 1, 1)).collect(), 2);
    chain.mine((0..count).map(|nonce| pay(0, nonce, SMALL_PAYMENT, 1)).collect(), 2);

    let expected =
        [[SMALL_PAYMENT; EARLIER_PAYMENTS], [SMALL_PAYMENT + 1; EARLIER_PAYMENTS]].concat();
    assert_eq!(Restarted::on(&chain).earlier_amounts(), expected);
}

#[test]
fn search_ends_after_enough_blocks_or_payments() {
    let mut chain = foreign_chain(0);
    for nonce in 0..=SEARCHED_BLOCKS as u64 {
        chain.mine(vec![pay(OWN, nonce, 100, 1)], 2);
    }
    assert_eq!(Restarted::on(&chain).earlier_amounts().len(), SEARCHED_BLOCKS);

    chain.mine((0..SEARCHED_PAYMENTS as u64).map(|nonce| pay(STRANGER, nonce, 1, 1)).collect(), 2);
    assert_eq!(Restarted::on(&chain).earlier_amounts().len(), LOAD_BATCH - 1);
}

#[test]
fn kept_payment_of_a_wallet_is_reported_again() {
    let transaction = pay(STRANGER, 0, 77, 1);
    let mut chain = foreign_chain(0);
    let status =
        PaymentStatus::Confirmed { block: chain.mine(vec![transaction], 2).id(), height: 1 };
    let mut stored = StoredPayments::default();
    stored.payments.insert(
        transaction.id(),
        Payment { transaction, status, since: 0, is_kept: true, dropped_at: None },
    );

    let test =
        Restarted::with(&chain, stored, Config { reports_transfers: true, ..Config::default() });
    assert_eq!(test.earlier_amounts(), [77]);
}

#[test]
fn payment_from_a_long_absence_is_found_in_the_download() {
    let mut test = TestNode::new(Config { reports_transfers: true, ..Config::default() });
    let payment =
        Transfer { to: test.node.id().account(), ..pay(0, 0, 300, 1).transfer }.sign(&keys(0));
    let mut chain = foreign_chain(0);
    let block = chain.mine(vec![payment], 2);
    chain.grow(REPORTED_BLOCKS as usize + 1, 2);

    test.connect(1);
    let hello = test.hello(1, REPORTED_BLOCKS + 2, chain.blocks.len() as u128);
    test.receive(1, Message::Handshake { hello });
    test.receive(1, headers(&chain.blocks[1..], true));
    test.receive(1, Message::Block { block });
    assert!(
        test.events
            .iter()
            .any(|event| matches!(event, Event::EarlierPayment { id, .. } if *id == payment.id()))
    );
}
