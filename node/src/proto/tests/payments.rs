//! What a node says and does when the chain changes under a payment.

use super::*;
use crate::chain::limits::POOL_EXPIRY_MS;
use crate::chain::{ChainId, Mempool, PaymentStatus, PoolError, Rival, Transfer};
use crate::proto::limits::{FOLLOWED_RIVALS, KEPT_CONFIRMATIONS, KEPT_PAYMENTS};
use crate::proto::payments::{Origin, Payments};
use crate::testing::chain::keys;
use PaymentStatus::{Conflict, Pending, Queued, Replaced, Returned, Reversed, Unaffordable};
use std::collections::BTreeSet;

/// The keys of an account without coins at genesis.
const POOR: u8 = 50;
const ALL: u64 = 1_000_000;

fn transfer(from: u8, to: AccountId, nonce: u64, amount: u64, fee: u64) -> Transaction {
    Transfer { chain: ChainId(1), from: keys(from).account_id(), to, amount, fee, nonce }
        .sign(&keys(from))
}

fn rival(transaction: &Transaction) -> Rival {
    Rival { id: transaction.id(), to: transaction.transfer.to }
}

fn confirmed(block: &Block) -> PaymentStatus {
    PaymentStatus::Confirmed { block: block.id(), height: block.header.height }
}

impl TestNode {
    fn submit(&mut self, transaction: Transaction) -> Result<(), SubmitError> {
        self.handle(Input::Command(Command::Submit(Box::new(transaction))));
        self.events.iter().rev().find_map(Event::submission).unwrap().1
    }

    fn relay_from_peer(&mut self, transaction: Transaction) {
        if self.node.ready_peers().is_empty() {
            self.complete_handshake(1);
        }
        self.receive(1, Message::Transactions { transactions: vec![transaction] });
        assert!(self.node.mempool().contains(&transaction.id()));
    }

    /// Gives the node all blocks of a chain that it does not have.
    fn adopt(&mut self, chain: &Builder) {
        for block in &chain.blocks[1..] {
            if !self.node.ledger().is_valid(&block.id()) {
                self.handle(Input::Submitted(Arc::clone(block)));
            }
        }
        assert_eq!(self.node.ledger().tip().id, chain.tip());
    }

    fn life(&self, transaction: &Transaction) -> Vec<PaymentStatus> {
        let status = |event: &Event| match event {
            Event::Payment { id, status, .. } if *id == transaction.id() => Some(*status),
            _ => None,
        };
        self.events.iter().filter_map(status).collect()
    }
}

fn start() -> (TestNode, Builder) {
    (TestNode::new(Config::default()), Builder::new(easy_spec()))
}

#[test]
fn payment_that_depends_on_a_returned_one_returns_after_it() {
    let (mut test, mut chain) = start();
    let mut other = chain.clone();
    let (funding, payment) = (
        transfer(0, keys(POOR).account_id(), 0, 100, 1),
        transfer(POOR, test.node.id().account(), 0, 30, 1),
    );
    chain.mine(vec![funding], 1);
    let first = chain.mine(vec![payment], 1);
    test.adopt(&chain);
    other.grow(3, 2);
    test.adopt(&other);
    assert!(
        test.node.mempool().contains(&funding.id()) && !test.node.mempool().contains(&payment.id())
    );
    other.mine(vec![funding], 2);
    test.adopt(&other);
    assert!(test.node.mempool().contains(&payment.id()));
    let second = other.mine(vec![payment], 2);
    test.adopt(&other);
    assert_eq!(test.life(&payment), [confirmed(&first), Returned, confirmed(&second)]);
    assert_eq!(test.node.payments().count(), 0, "it is not kept");
}

#[test]
fn double_spend_is_a_reversal_until_the_first_branch_wins() {
    let (mut test, mut chain) = start();
    let mut secret = chain.clone();
    let (payment, theft) = (transfer(0, test.node.id().account(), 0, 90, 1), pay(0, 0, 90, 1));
    let block = chain.mine(vec![payment], 1);
    test.adopt(&chain);
    secret.mine(vec![theft], 2);
    secret.grow(1, 2);
    test.adopt(&secret);
    assert_eq!(test.life(&payment), [confirmed(&block), Reversed { by: Some(rival(&theft)) }]);
    chain.grow(2, 1);
    test.adopt(&chain);
    assert_eq!(test.life(&payment).last(), Some(&confirmed(&block)));
}

#[test]
fn higher_fee_for_the_same_receiver_is_no_reversal() {
    let (mut test, mut chain) = start();
    let mut other = chain.clone();
    let [payment, bumped] = [1, 5].map(|fee| transfer(0, test.node.id().account(), 0, 90, fee));
    chain.mine(vec![payment], 1);
    test.adopt(&chain);
    let block = other.mine(vec![bumped], 2);
    other.grow(1, 2);
    test.adopt(&other);
    assert_eq!(test.life(&payment).last(), Some(&Replaced { by: rival(&bumped) }));
    assert_eq!(test.life(&bumped), [confirmed(&block)]);
}

#[test]
fn payment_whose_funding_is_gone_is_reversed() {
    let (mut test, mut chain) = start();
    let mut other = chain.clone();
    let payment = transfer(POOR, test.node.id().account(), 0, 30, 1);
    chain.mine(vec![transfer(0, keys(POOR).account_id(), 0, 100, 1), payment], 1);
    test.adopt(&chain);
    other.mine(vec![pay(0, 0, 1, 1)], 2);
    other.grow(1, 2);
    test.adopt(&other);
    assert_eq!(test.life(&payment).last(), Some(&Reversed { by: None }));
}

#[test]
fn kept_payment_names_what_took_its_place() {
    let (mut test, mut chain) = start();
    let (first, cancel) = (pay(0, 0, 5, 1), transfer(0, keys(0).account_id(), 0, 0, 2));
    let (second, elsewhere) = (pay(1, 0, 5, 1), transfer(1, keys(9).account_id(), 0, 5, 1));
    [first, cancel, second].into_iter().for_each(|transaction| test.submit(transaction).unwrap());
    let block = chain.mine(vec![cancel, elsewhere], 1);
    test.adopt(&chain);
    assert_eq!(test.life(&first), [Pending, Replaced { by: rival(&cancel) }]);
    assert_eq!(test.life(&cancel), [Pending, confirmed(&block)]);
    assert_eq!(test.life(&second), [Pending, Conflict { by: rival(&elsewhere) }]);
    chain.grow(KEPT_CONFIRMATIONS as usize, 1);
    test.adopt(&chain);
    let left: BTreeSet<_> = test.node.payments().map(|(id, _)| id).collect();
    assert_eq!(
        left,
        [first.id(), cancel.id(), second.id()].into(),
        "only those that failed remain, with their replacements"
    );
}

/// Where the rival of a user's payment comes from.
#[derive(Clone, Copy, Debug)]
enum Made {
    ByTheUser,
    /// It arrives in a block.
    Elsewhere,
    /// It arrives in the mempool first.
    ElsewhereAndRelayed,
}

/// The status of a user's payment of 5 after a rival is mined, in place of the payment's own block
/// if it `had_block`.
fn status_after(rival: Transaction, made: Made, had_block: bool) -> PaymentStatus {
    let (mut test, mut chain) = start();
    let (payment, mut other) = (pay(0, 0, 5, 1), chain.clone());
    test.submit(payment).unwrap();
    match made {
        Made::ByTheUser => test.submit(rival).unwrap(),
        Made::Elsewhere => {}
        Made::ElsewhereAndRelayed => test.relay_from_peer(rival),
    }
    if had_block {
        chain.mine(vec![payment], 1);
        test.adopt(&chain);
    }
    other.mine(vec![rival], 2);
    other.grow(1, 2);
    test.adopt(&other);
    *test.life(&payment).last().unwrap()
}

#[test]
fn only_a_bump_or_a_replacement_by_the_user_replaces_a_payment() {
    let (bump, larger) = (pay(0, 0, 5, 2), pay(0, 0, 6, 2));
    let cancellation = bump.transfer.cancellation().sign(&keys(0));
    for had_block in [false, true] {
        for made in [Made::ByTheUser, Made::Elsewhere, Made::ElsewhereAndRelayed] {
            assert_eq!(
                status_after(bump, made, had_block),
                Replaced { by: rival(&bump) },
                "{made:?}, {had_block}"
            );
            for other in [larger, cancellation] {
                let expected = match (made, had_block) {
                    (Made::ByTheUser, _) => Replaced { by: rival(&other) },
                    (_, true) => Reversed { by: Some(rival(&other)) },
                    (_, false) => Conflict { by: rival(&other) },
                };
                assert_eq!(status_after(other, made, had_block), expected, "{made:?}, {had_block}");
            }
        }
    }
}

#[test]
fn payment_that_beats_its_cancellation_is_no_replacement_of_it() {
    let (mut test, mut chain) = start();
    let mut other = chain.clone();
    let (payment, cancellation) = (pay(0, 0, 5, 1), transfer(0, keys(0).account_id(), 0, 0, 2));
    [payment, cancellation].into_iter().for_each(|transaction| test.submit(transaction).unwrap());
    let block = chain.mine(vec![cancellation], 1);
    test.adopt(&chain);
    other.mine(vec![payment], 2);
    other.grow(1, 2);
    test.adopt(&other);
    assert_eq!(
        test.life(&cancellation),
        [Pending, confirmed(&block), Reversed { by: Some(rival(&payment)) }]
    );
}

#[test]
fn node_knows_each_version_that_was_in_its_mempool() {
    let (mut test, mut chain) = start();
    let [first, second, third] = [10, 20, 30].map(|fee| pay(0, 0, 5, fee));
    let status = |test: &TestNode, version: Transaction| {
        test.node
            .payments()
            .find(|(id, _)| *id == version.id())
            .map(|(_, payment)| (payment.status, payment.is_kept))
    };
    [first, second].into_iter().for_each(|version| test.relay_from_peer(version));
    assert_eq!(status(&test, first), Some((Replaced { by: rival(&second) }, false)));
    assert_eq!(test.node.replacement_fee(&first.transfer), Some(22));
    test.submit(third).unwrap();
    assert_eq!(
        status(&test, second),
        Some((Replaced { by: rival(&third) }, true)),
        "the user waits for it too"
    );

    let [winner, loser] = [1, 2].map(|fee| pay(1, 0, 5, fee));
    test.relay_from_peer(loser);
    let block = chain.mine(vec![first, winner], 1);
    test.adopt(&chain);
    assert_eq!(status(&test, first), Some((confirmed(&block), true)));
    assert_eq!(status(&test, loser), Some((Replaced { by: rival(&winner) }, false)));
    assert_eq!(test.node.replacement_fee(&third.transfer), None);
}

#[test]
fn unaffordable_payment_holds_its_nonce_and_returns_with_the_coins() {
    let (mut test, mut chain) = start();
    let (payer, payment) = (keys(0).account_id(), pay(0, 1, 500, 1));
    test.submit(payment).unwrap();
    chain.grow(1, 1);
    test.adopt(&chain);
    chain.mine(vec![pay(0, 0, ALL - 100, 0)], 1);
    test.adopt(&chain);
    assert_eq!(test.life(&payment), [Pending, Queued, Unaffordable]);
    assert_eq!(test.node.next_nonce(&payer), 2);
    assert_eq!(
        test.submit(pay(0, 2, 1, 1)),
        Err(PoolError::Unaffordable.into()),
        "it would be stuck too"
    );
    assert_eq!(test.submit(pay(0, 1, 1, 1)), Err(PoolError::FeeTooLowToReplace(2).into()));
    chain.mine(vec![transfer(1, payer, 0, 1_000, 1)], 1);
    test.adopt(&chain);
    assert!(
        test.node.mempool().contains(&payment.id()) && test.life(&payment).last() == Some(&Pending)
    );
}

#[test]
fn kept_payment_does_not_expire() {
    let (mut test, mut chain) = start();
    chain.mine(vec![transfer(0, test.node.id().account(), 0, 100, 1)], 1);
    test.adopt(&chain);
    test.submit(pay(1, 0, 5, 1)).unwrap();
    test.handle(Input::Command(Command::SampleTransfer {
        to: AccountId([1; 32]),
        amount: 1,
        fee: 1,
    }));
    let own: Vec<_> = test.node.mempool().transactions().copied().collect();
    assert_eq!(own.len(), 2);

    test.relay_from_peer(pay(2, 0, 5, 1));
    test.wait(Duration::from_millis(2 * POOL_EXPIRY_MS));
    assert_eq!(test.node.mempool().transactions().copied().collect::<Vec<_>>(), own);
}

#[test]
fn failing_store_refuses_payments_until_it_works_again() {
    let (mut test, _) = start();
    test.store_fails = true;
    test.submit(pay(0, 0, 5, 1)).unwrap();
    assert_eq!(test.submit(pay(0, 1, 5, 1)), Err(SubmitError::StoreFails));
    test.store_fails = false;
    test.wait(60 * SECOND);
    assert_eq!(test.submit(pay(0, 1, 5, 1)), Ok(()));
}

#[test]
fn full_store_refuses_new_payments_but_no_replacement() {
    let mut cx = crate::proto::testing::context(Config::default());
    let (mut mempool, mut payments) = (Mempool::new(easy_spec().genesis().1), Payments::default());
    let signed: Vec<_> = (0..20).map(|from| pay(from, 0, 1, 1)).collect();
    let mut submit = |number: usize, fee| {
        // Signatures are checked before, and signing so many would take long.
        let Transaction { transfer, signature } = signed[number % signed.len()];
        let transaction = Transaction {
            transfer: Transfer { nonce: (number / signed.len()) as u64, fee, ..transfer },
            signature,
        };
        cx.out.clear();
        payments.submit(&mut cx, &mut mempool, transaction.id(), transaction, Origin::User)
    };
    (0..KEPT_PAYMENTS).for_each(|number| submit(number, 1).unwrap());
    assert_eq!(submit(KEPT_PAYMENTS, 9), Err(SubmitError::TooManyKept));
    assert_eq!(submit(0, 9), Ok(()));
}

#[test]
fn unaffordable_payment_that_fills_a_gap_evicts_nothing() {
    let (mut test, _) = start();
    let later = pay(0, 1, 5, 1);
    test.submit(later).unwrap();

    test.complete_handshake(1);
    test.receive(1, Message::Transactions { transactions: vec![pay(0, 0, ALL, 1)] });
    assert_eq!(test.node.mempool().transactions().collect::<Vec<_>>(), [&later]);
}

#[test]
fn peer_cannot_make_the_node_follow_ever_more_rivals() {
    let (mut test, _) = start();
    let mut fee = 1;
    for _ in 0..FOLLOWED_RIVALS + 2 {
        test.relay_from_peer(transfer(0, test.node.id().account(), 0, 1, fee));
        fee = Mempool::replacement_fee(fee);
    }
    assert_eq!(test.node.payments().count(), FOLLOWED_RIVALS);

    let own = pay(0, 0, 1, fee);
    test.submit(own).unwrap();
    assert!(test.node.payments().any(|(id, payment)| id == own.id() && payment.is_kept));
}

#[test]
fn unaffordable_payment_does_not_keep_its_rival_out_of_the_mempool() {
    // Rivals are reviewed in the order of their ids, so several amounts cover both orders.
    for amount in 1..=4 {
        let (mut test, mut chain) = start();
        let own = test.node.id().account();
        chain.mine(vec![transfer(0, own, 0, 100, 1)], 1);
        let mut other = chain.clone();
        chain.mine(vec![transfer(1, own, 0, 1_000, 1)], 1);
        test.adopt(&chain);

        let to = AccountId([1; 32]);
        test.handle(Input::Command(Command::SampleTransfer { to, amount: 1_000, fee: 1 }));
        chain.mine(test.node.mempool().transactions().copied().collect(), 1);
        test.adopt(&chain);

        // The new chain takes the coins for the large payment away for good.
        other.mine(vec![pay(1, 0, 5, 1)], 2);
        other.grow(3, 2);
        test.adopt(&other);
        test.handle(Input::Command(Command::SampleTransfer { to, amount, fee: 1 }));

        test.wait(Duration::from_millis(2 * POOL_EXPIRY_MS));
        let pending = test.node.mempool().with_nonce(&own, 0);
        assert_eq!(pending.map(|(_, payment)| payment.transfer.amount), Some(amount));
    }
}
