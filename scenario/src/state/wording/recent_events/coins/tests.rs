use crate::limits::MAX_SAMPLE_PAYMENT;
use crate::state::RunEvent;
use crate::state::limits::{INCOME_ROWS, LATEST_PAYMENTS, PAYMENTS};
use crate::state::model::{ChainId, Direction, PaymentStatus, Transfer};
use crate::state::records::RunKind;
use crate::testing::run::{Run, block, id, transaction};
use rumormill_node::proto::Event;
use std::time::Duration;

const START: u64 = 1_700_000_000;
const LOST_THREE: &str =
    "You lost 150.00 in rewards: a chain with more work replaced 3 of your blocks";
const LOST_ONE: &str =
    "You lost 50.00 in rewards: a chain with more work replaced 1 of your blocks";

fn node() -> Run {
    let mut run = Run::of_kind(RunKind::Node, &["alice"], START);
    run.started(0, 0, 0);
    run.connect_end(0, 0, id(80), 1, Direction::Outbound);
    run
}

/// The dashboard's events since the node has started and found its peer.
fn texts(run: &mut Run, millis: u64) -> Vec<String> {
    let snapshot = run.snapshot(millis);
    let later = snapshot.past.events.iter().filter(|group| group.event.time > run.now(0));
    later.map(|group| group.event.text.clone()).collect()
}

fn reorg(run: &mut Run, millis: u64, fork_height: u64, depth: u64) {
    run.event(
        millis,
        0,
        Event::Reorg { depth, fork_height, old_tip: block(millis), new_tip: block(millis + 1) },
    );
}

const fn loss(fork_height: u64, depth: u64, blocks: u64) -> Event {
    Event::RewardsLost {
        depth,
        fork_height,
        blocks,
        amount: blocks.saturating_mul(5_000),
        is_lower_bound: false,
        has_more_work: true,
    }
}

fn lose(run: &mut Run, millis: u64, fork_height: u64, blocks: u64) {
    reorg(run, millis, fork_height, blocks);
    run.event(millis, 0, loss(fork_height, blocks, blocks));
}

fn transfer(from: u32, to: u32, amount: u64, nonce: u64) -> Transfer {
    Transfer {
        chain: ChainId(1),
        from: id(from).account(),
        to: id(to).account(),
        amount,
        fee: 1,
        nonce,
    }
}

fn confirmed(height: u64) -> PaymentStatus {
    PaymentStatus::Confirmed { block: block(height), height }
}

fn report(run: &mut Run, millis: u64, transfer: Transfer, status: PaymentStatus) {
    let is_received = transfer.to == id(0).account();
    let id = transaction(transfer.nonce);
    run.event(
        millis,
        0,
        Event::Payment { id, transfer, status, is_kept: false, is_received, age: Duration::ZERO },
    );
}

#[test]
fn loss_takes_the_place_of_its_reorg() {
    let mut run = node();
    reorg(&mut run, 1_000, 2, 500);
    reorg(&mut run, 1_500, 600, 500);
    assert_eq!(texts(&mut run, 2_000).len(), 1);

    run.event(9_000, 0, loss(600, 500, 3));
    assert_eq!(texts(&mut run, 9_000), [LOST_THREE, "dropped 500 blocks in a reorg"]);

    lose(&mut run, 60_000, 2_000, 1);
    assert_eq!(texts(&mut run, 60_000), [LOST_ONE, LOST_THREE, "dropped 500 blocks in a reorg"]);
    assert_eq!(run.snapshot(60_000).past.events[0].event.reorg.as_ref().unwrap().fork, 2_000);
    assert_eq!(
        run.snapshot(60_000).events[0].text,
        "dropped 1 block in a reorg",
        "scripts get what they always got"
    );
}

#[test]
fn steps_of_a_reorg_are_added_up() {
    let mut run = node();
    lose(&mut run, 1_000, 5, 2);
    lose(&mut run, 30_999, 9, 1);
    lose(&mut run, 60_999, 20, 1);
    assert_eq!(texts(&mut run, 61_000), [LOST_ONE, &LOST_THREE.replace(":", " in all:")]);
}

#[test]
fn blocks_that_may_have_returned_meanwhile_are_not_added_up() {
    let mut run = node();
    lose(&mut run, 1_000, 5, 1);
    lose(&mut run, 2_000, 5, 3);
    reorg(&mut run, 3_000, 5, 4);
    lose(&mut run, 4_000, 7, 1);
    assert_eq!(
        texts(&mut run, 5_000),
        [LOST_ONE, "dropped 4 blocks in a reorg", LOST_THREE, LOST_ONE]
    );
}

#[test]
fn loss_claims_only_what_is_known() {
    let mut run = node();
    reorg(&mut run, 1_000, 5, 2);
    run.event(
        1_000,
        0,
        Event::RewardsLost {
            depth: 2,
            fork_height: 5,
            blocks: 2,
            amount: 10_003,
            is_lower_bound: true,
            has_more_work: false,
        },
    );
    assert_eq!(
        texts(&mut run, 2_000),
        ["You lost at least 100.03 in rewards: the chain that your protocol chose replaced 2 of \
          your blocks"]
    );
}

#[test]
fn any_numbers_can_be_added_up() {
    let mut run = node();
    for number in 1..3 {
        lose(&mut run, number, number, u64::MAX);
        report(&mut run, number, transfer(80, 0, u64::MAX, number), confirmed(1));
    }
    assert_eq!(texts(&mut run, 1_000).len(), 2);
}

#[test]
fn late_watcher_sees_the_same() {
    let mut run = node();
    lose(&mut run, 1_000, 5, 3);
    report(&mut run, 2_000, transfer(80, 0, 1_250, 0), confirmed(9));
    let history =
        serde_json::from_str(run.run_state.history(run.now(9_000)).unwrap().get()).unwrap();

    let mut watcher =
        Run { start: run.start, ..Run::of_kind(RunKind::Watch, &["alice"], START + 9) };
    watcher.apply(9_000, RunEvent::Attached { node: 0 });
    watcher.started(0, 0, 0);
    watcher.apply(9_000, RunEvent::History { node: 0, history });
    assert_eq!(texts(&mut watcher, 9_000), [":8080 paid you 12.50", LOST_THREE]);
}

#[test]
fn you_are_paid_while_the_payment_is_in_a_block() {
    let mut run = node();
    let payment = transfer(80, 0, 1_250, 0);
    report(&mut run, 1_000, payment, PaymentStatus::Pending);
    assert!(texts(&mut run, 1_000).is_empty());

    report(&mut run, 2_000, payment, confirmed(1));
    assert_eq!(texts(&mut run, 2_000), [":8080 paid you 12.50"]);

    report(&mut run, 3_000, payment, PaymentStatus::Returned);
    assert!(texts(&mut run, 3_000).is_empty());
}

#[test]
fn payments_do_not_flood_the_events() {
    let mut run = node();
    report(&mut run, 500, transfer(80, 0, MAX_SAMPLE_PAYMENT, 0), confirmed(1));
    for millis in [1_000, 30_999, 60_999] {
        report(&mut run, millis, transfer(80, 0, MAX_SAMPLE_PAYMENT + 1, millis), confirmed(1));
    }
    assert_eq!(
        texts(&mut run, 61_000),
        [":8080 paid you 0.26", ":8080 paid you 0.52 in 2 payments"]
    );

    for payer in 1..INCOME_ROWS as u32 {
        report(&mut run, 62_000, transfer(payer, 0, 100, payer.into()), confirmed(2));
    }
    assert_eq!(texts(&mut run, 62_000).len(), INCOME_ROWS);
}

#[test]
fn earlier_payments_are_listed_by_their_blocks_and_are_no_events() {
    let mut run = node();
    report(&mut run, 10, transfer(0, 80, 100, 9), PaymentStatus::Pending);
    for height in [2, 1, 3] {
        let transfer = transfer(80, 0, 1_250, height);
        run.event(
            20,
            0,
            Event::EarlierPayment {
                id: transaction(height),
                transfer,
                status: confirmed(height),
                is_kept: false,
            },
        );
    }

    let nonces: Vec<u64> =
        run.snapshot(30).payments.iter().map(|payment| payment.transfer.nonce).collect();
    assert_eq!(nonces, [9, 3, 2, 1]);
    assert!(!run.snapshot(30).past.events.iter().any(|group| group.event.text.contains("paid")));
}

#[test]
fn own_payments_outlast_automatic_ones_which_outlast_those_of_others() {
    let flood = 2 * PAYMENTS as u64;
    let mut run = node();
    report(&mut run, 1, transfer(0, 80, 1_250, 0), confirmed(1));
    report(&mut run, 1, transfer(80, 0, 1_250, 1), confirmed(1));
    for nonce in 2..flood {
        report(&mut run, 2, transfer(80, 0, 1, nonce), confirmed(2));
    }
    // The last of these fills the list again.
    let end = flood + PAYMENTS as u64;
    for nonce in flood..end {
        report(&mut run, 3, transfer(80, 81, 900, nonce), confirmed(3));
    }

    let nonces: Vec<u64> =
        run.snapshot(4).payments.iter().map(|payment| payment.transfer.nonce).collect();
    assert_eq!(nonces[nonces.len() - 2..], [1, 0]);
    assert!(nonces.contains(&(flood - 1)));
    assert!(nonces.contains(&(end - LATEST_PAYMENTS)));
    assert!(!nonces.contains(&(end - LATEST_PAYMENTS - 1)));
}
